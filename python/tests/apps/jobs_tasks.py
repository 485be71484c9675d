"""The guide's samples for SQLAlchemy, which the API and the worker share. As a program, it is PgQueuer's worker."""

import asyncio
from datetime import timedelta
from functools import partial

import jobs_context
from jobs_context import DATABASE_URL, QUEUE, run_samples
from sqlalchemy import create_engine
from sqlalchemy.orm import DeclarativeBase


class Base(DeclarativeBase):
    pass


engine = create_engine(DATABASE_URL.replace("postgresql", "postgresql+psycopg", 1))

if QUEUE == "procrastinate":
    from procrastinate import App, PsycopgConnector

    queue = App(connector=PsycopgConnector(conninfo=DATABASE_URL))
elif QUEUE == "pgqueuer":
    import asyncpg
    from pgqueuer import PgQueuer, Queries

    queue = PgQueuer.in_memory()  # The API runs no jobs, but the samples register one.
    email_receipt = partial(asyncio.to_thread, jobs_context.email_receipt)


async def install() -> None:
    """Creates the queue's tables."""
    if QUEUE == "procrastinate":
        async with queue.open_async():
            await queue.schema_manager.apply_schema_async()
    elif QUEUE == "pgqueuer":
        async with asyncpg.create_pool(DATABASE_URL, min_size=1) as pool:
            await Queries.from_asyncpg_pool(pool).install()
    else:
        Base.metadata.create_all(engine)


async def run_pgqueuer() -> None:
    queue = PgQueuer.from_asyncpg_connection(await asyncpg.connect(DATABASE_URL))
    run_samples(globals() | {"queue": queue})
    await queue.run(dequeue_timeout=timedelta(seconds=1))


if __name__ == "__main__":
    asyncio.run(run_pgqueuer())
else:
    run_samples(globals())
