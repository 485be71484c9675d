"""Creates the tables of the application, oncekey and procrastinate. A real application would use Alembic."""

import asyncio

import oncekey
from database import Base, engine
from tasks import queue


async def migrate() -> None:
    async with engine.begin() as connection:
        await connection.run_sync(Base.metadata.create_all)
    await oncekey.ainstall_schema(engine)
    await engine.dispose()
    async with queue.open_async():
        if not await queue.check_connection_async():  # False means that its tables are missing.
            await queue.schema_manager.apply_schema_async()


if __name__ == "__main__":
    asyncio.run(migrate())
