"""Installs oncekey's schema."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

from oncekey import _core
from oncekey._coroutines import run_sync
from oncekey._drivers import adapt, pool_for_url
from oncekey._drivers.base import Pool, transaction
from oncekey._errors import ConfigurationError, describe, sqlstate
from oncekey._options import Settings

# The installer's own refusal, and a missing privilege.
_REFUSALS = ("55000", "42501")


def install_schema(database: object, *, schema: str = "oncekey") -> None:
    """Creates or upgrades oncekey's tables and functions. Several processes can call it at once.

    `database` is a PostgreSQL URL, or a synchronous engine, pool, session or connection. If it has a transaction
    open, the schema commits with that. Raises `ConfigurationError` if it is not PostgreSQL, if the schema no longer
    supports this release, if the role lacks a privilege, or if another role that is no superuser controls the schema.
    """
    if isinstance(database, str):
        with ThreadPoolExecutor(1) as thread:  # This one may have a running loop.
            thread.submit(asyncio.run, ainstall_schema(database, schema=schema)).result()
    elif adapt(database).is_async:
        raise ConfigurationError("this database is asynchronous; use `await oncekey.ainstall_schema(...)`")
    else:
        run_sync(ainstall_schema(database, schema=schema))


async def ainstall_schema(database: object, *, schema: str = "oncekey") -> None:
    """Like `install_schema`, for a URL or an asynchronous engine, pool, session or connection."""
    settings = Settings().update({"schema": schema})
    source = pool_for_url(database) if isinstance(database, str) else adapt(database)
    try:
        async with transaction(source) as connection:
            await connection.execute(_core.install_statement(settings.schema))
    except Exception as error:
        if sqlstate(error) in _REFUSALS:
            raise ConfigurationError(describe(error)) from None
        raise
    finally:
        if isinstance(source, Pool):
            await source.close_idle(0)
