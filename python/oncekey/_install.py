"""Installs oncekey's schema."""

from oncekey import _core
from oncekey._coroutines import run_sync
from oncekey._drivers import adapt
from oncekey._drivers.base import transaction
from oncekey._errors import ConfigurationError, describe, sqlstate
from oncekey._options import Settings

_REFUSED = "55000"


def install_schema(database: object, *, schema: str = "oncekey") -> None:
    """Creates or upgrades oncekey's tables and functions. Several processes can call it at once.

    `database` is a synchronous engine, pool, session or connection. If it has a transaction open, the schema
    commits with that. Raises `ConfigurationError` if it is not PostgreSQL, if the schema no longer supports this
    release, or if another role that is no superuser controls the schema.
    """
    if adapt(database).is_async:
        raise ConfigurationError("this database is asynchronous; use `await oncekey.ainstall_schema(...)`")
    run_sync(ainstall_schema(database, schema=schema))


async def ainstall_schema(database: object, *, schema: str = "oncekey") -> None:
    """Like `install_schema`, for an asynchronous engine, pool, session or connection."""
    settings = Settings().update({"schema": schema})
    try:
        async with transaction(adapt(database)) as connection:
            await connection.execute(_core.install_statement(settings.schema))
    except Exception as error:
        if sqlstate(error) == _REFUSED:
            raise ConfigurationError(describe(error)) from None
        raise
