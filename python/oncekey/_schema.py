"""Installing the schema without a migration tool."""

from oncekey import _core
from oncekey._database import Database, run_sync
from oncekey._drivers import adapt
from oncekey._errors import ConfigurationError, sqlstate
from oncekey._store import describe

_OTHER_VERSION = "55000"


def install_schema(database: object, *, schema: str = "oncekey") -> None:
    """Creates oncekey's tables and functions, unless they exist. Several processes can call it at once.

    `database` is a synchronous SQLAlchemy engine, a psycopg pool or connection, or a Django connection.
    Raises `ConfigurationError` if it is not PostgreSQL or has another version of the schema.
    """
    adapted = adapt(database)
    if adapted.is_async:
        raise ConfigurationError("this database is asynchronous; use `await oncekey.ainstall_schema(...)`")
    run_sync(_install(adapted, schema))


async def ainstall_schema(database: object, *, schema: str = "oncekey") -> None:
    """Like `install_schema`, for an asynchronous SQLAlchemy engine, or an asyncpg or psycopg pool or connection."""
    adapted = adapt(database)
    await adapted.run(_install(adapted, schema))


async def _install(database: Database, schema: str) -> None:
    statement = _core.install_statement(schema)
    try:
        async with database.transaction() as connection:
            await connection.execute(statement)
    except Exception as error:
        if sqlstate(error) == _OTHER_VERSION:
            raise ConfigurationError(describe(error)) from None
        raise
