"""Creates the tables of the application, oncekey and the queue. A real application would use Alembic."""

import asyncio
from importlib import import_module

import oncekey
from database import QUEUE, Order, engine


async def migrate() -> None:
    async with engine.begin() as connection:
        await connection.run_sync(Order.metadata.create_all)
    await oncekey.ainstall_schema(engine)
    await engine.dispose()
    await import_module(f"with_{QUEUE}").create_tables()


if __name__ == "__main__":
    asyncio.run(migrate())
