"""oncekey's schema: installing it, calling its functions, and the periodic sweep."""

import asyncio
import time
from collections.abc import AsyncIterator, Awaitable, Coroutine, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass
from functools import cache
from typing import Any

from oncekey import _core, _metrics
from oncekey._database import Connection, Database, T, run_sync
from oncekey._drivers import adapt
from oncekey._errors import ConfigurationError, describe, logger, sqlstate
from oncekey._options import Settings

_STATS = "SELECT oldest_claim_age_seconds, completed_records, size_bytes, sweep_lag_seconds FROM oncekey.stats(%s)"
_SWEEP_BATCH_SIZE = 1000
_MAX_SWEEP_BATCHES = 100

_INSTALL = (
    "the schema {schema} is missing or outdated; install it with Django's `migrate`, "
    "`oncekey.alembic.install_schema()` in a migration, or `oncekey.install_schema(engine)`"
)
_CONFIGURATION_ERRORS = {
    "3F000": _INSTALL,  # invalid_schema_name
    "42883": _INSTALL,  # undefined_function
    "42501": "this role cannot call oncekey's functions; run `GRANT USAGE ON SCHEMA {schema} TO role; "
    "GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA {schema} TO role`",  # insufficient_privilege
    "2D000": "the connection is in autocommit mode, which neither the engine nor the scope function's session may use",
}

_qualify = cache(_core.qualify)


def install_schema(database: object, *, schema: str = "oncekey") -> None:
    """Creates oncekey's tables and functions, unless they exist. Several processes can call it at once.

    `database` is a synchronous SQLAlchemy engine, a psycopg pool or connection, or a Django connection.
    Raises `ConfigurationError` if it is not PostgreSQL or has another version of the schema.
    """
    if adapt(database).is_async:
        raise ConfigurationError("this database is asynchronous; use `await oncekey.ainstall_schema(...)`")
    run_sync(ainstall_schema(database, schema=schema))


async def ainstall_schema(database: object, *, schema: str = "oncekey") -> None:
    """Like `install_schema`, for an asynchronous SQLAlchemy engine, or an asyncpg or psycopg pool or connection."""
    store = Store(adapt(database), Settings(schema=schema))
    await store.run(store.install())


@dataclass
class Store:
    """oncekey's schema in one database. Coroutines that use the database must be passed to `run`."""

    database: Database
    settings: Settings

    def run(self, coroutine: Coroutine[Any, Any, T]) -> Awaitable[T]:
        return self.database.run(coroutine)

    async def sleep(self, seconds: float) -> None:
        return await asyncio.sleep(seconds) if self.database.is_async else time.sleep(seconds)  # noqa: ASYNC251

    async def call(self, connection: Connection, statement: str, *parameters: object) -> Sequence[Any]:
        """Runs a statement that names its functions as `oncekey.NAME`, and returns its only row."""
        try:
            return await connection.fetch_row(_qualify(self.settings.schema, statement), *parameters)
        except Exception as error:
            if message := _CONFIGURATION_ERRORS.get(sqlstate(error)):
                raise ConfigurationError(message.format(schema=self.settings.schema)) from error
            raise

    async def check_version(self, connection: Connection) -> None:
        """Raises `ConfigurationError` unless the schema has our version. After one success, does nothing."""
        if (schema := self.settings.schema) not in self.database.checked_schemas:
            (version,) = await self.call(connection, "SELECT oncekey.schema_version()")
            if version != _core.SCHEMA_VERSION:
                raise ConfigurationError(
                    f"the schema {schema} has version {version}, but this release of oncekey needs version "
                    f"{_core.SCHEMA_VERSION}; use the release that installed the schema"
                )
            self.database.checked_schemas.add(schema)

    async def install(self) -> None:
        try:
            async with self._transaction() as connection:
                await connection.execute(_core.install_statement(self.settings.schema))
        except Exception as error:
            if sqlstate(error) == "55000":  # Another version is installed.
                raise ConfigurationError(describe(error)) from None
            raise

    async def maintain(self) -> None:
        """Deletes expired records and refreshes the gauges. Errors are logged."""
        is_up = _metrics.store_gauge("oncekey_store_up", "1 if the last sweep succeeded.")
        try:
            with _metrics.store_duration.labels("sweep").time():
                for _ in range(_MAX_SWEEP_BATCHES):
                    async with self._transaction() as connection:
                        (deleted,) = await self.call(connection, f"SELECT oncekey.sweep({_SWEEP_BATCH_SIZE})")
                    _metrics.records_deleted.inc(deleted)
                    if deleted < _SWEEP_BATCH_SIZE:
                        break
            async with self._transaction() as connection:
                oldest_age, records, size, sweep_lag = await self.call(connection, _STATS, self.settings.namespace)
        except Exception as error:
            # Above READ COMMITTED, the sweeps of two workers can conflict. The other one did the work.
            if not sqlstate(error).startswith("40"):
                logger.warning("cannot sweep expired records: %s", describe(error))
                _metrics.store_errors.inc()
                is_up.set(0)
            return
        is_up.set(1)
        _metrics.store_gauge("oncekey_processing_oldest_age_seconds", "Age of the oldest claim.").set(oldest_age)
        _metrics.store_gauge("oncekey_records", "Records by state.", "state").labels("completed").set(records)
        _metrics.store_gauge("oncekey_store_size_bytes", "Size of the records table.").set(size)
        _metrics.store_gauge("oncekey_sweep_lag_seconds", "Time since the oldest record expired.").set(sweep_lag)

    @asynccontextmanager
    async def _transaction(self) -> AsyncIterator[Connection]:
        connection = await self.database.connect()
        try:
            await connection.begin()
            yield connection
            await connection.end(commit=True)
        except BaseException:
            await connection.end(commit=False)
            raise
        finally:
            await self.database.release(connection)
