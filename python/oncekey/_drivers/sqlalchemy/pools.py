"""SQLAlchemy's engines and sessionmakers, and the connections that oncekey opens with their settings."""

import os
from collections.abc import Mapping, Sequence
from contextlib import nullcontext, suppress
from functools import partial
from typing import Any
from weakref import WeakSet

import sqlalchemy
from sqlalchemy import Dialect, Engine, NullPool, event
from sqlalchemy.exc import InvalidatePoolError
from sqlalchemy.orm import Session, sessionmaker

from oncekey._coroutines import resolve
from oncekey._drivers.base import Connection
from oncekey._drivers.pool import OwnPool, Pool, discard, needs_ping
from oncekey._drivers.sqlalchemy import listeners  # noqa: F401, because the import registers them
from oncekey._drivers.sqlalchemy.connection import check_dialect
from oncekey._drivers.sqlalchemy.core import CoreConnection
from oncekey._drivers.sqlalchemy.session import OrmSession

# The attributes that put a psycopg2 connection into autocommit mode, in order. Clear the other options first. To leave
# autocommit, psycopg2 would otherwise send a SET for each, and wait for a server that may never answer.
_PSYCOPG2_AUTOCOMMIT = {"isolation_level": None, "readonly": None, "deferrable": None, "autocommit": True}

# The dialects of the engines whose pools `_ping_when_needed` has changed. Unlike a pool, a dialect outlives `dispose`.
_pinged: WeakSet[Dialect] = WeakSet()

# A key of a pooled connection's `info`. Its value is the ID of the process that last checked the connection out, or
# None if the connection is new. It is missing if the connection was last used before oncekey got its engine.
_LAST_USER = "oncekey.last_user"


def adapt(source: Any) -> Connection | Pool | None:
    # The asynchronous classes are recognized by their attributes, because importing them needs greenlet.
    if isinstance(getattr(source, "sync_session", source), Session):
        return OrmSession(source)
    if isinstance(getattr(source, "sync_connection", source), sqlalchemy.Connection):
        return CoreConnection(source)
    if isinstance(getattr(source, "sync_engine", source), Engine):
        return EnginePool(source)
    if isinstance(source, sessionmaker):
        return SessionPool(source, is_async=hasattr(source.class_, "sync_session_class"))
    if any(cls.__name__ == "async_sessionmaker" for cls in source.__class__.__mro__):
        return SessionPool(source, is_async=True)
    return None


class _OwnConnection(CoreConnection):
    """A connection for oncekey's own statements. If the engine's `creator` has borrowed it, `close` gives it back."""

    def __init__(self, native: Any) -> None:
        super().__init__(native)
        connection: Any = self._connection()
        self._dbapi = connection.connection.dbapi_connection
        self._driver = connection.dialect.get_driver_connection(self._dbapi)
        self._original_mode: dict[str, object] = {}
        self._is_closed = False

    def driver_connection(self) -> Any:
        return self._driver

    async def detach_with_autocommit(self) -> None:
        """Detaches the connection from SQLAlchemy's pool, and turns autocommit on.

        That pool is a copy of the application's, and its size limits should not apply to oncekey's connections.
        """
        self._connection().detach()
        # Roll back any transaction that a listener of the pool has left open. psycopg 3 would refuse the change.
        await self.call(self._dbapi.rollback)
        if not self._dbapi.autocommit:
            mode = _PSYCOPG2_AUTOCOMMIT if self._connection().dialect.driver == "psycopg2" else {"autocommit": True}
            self._original_mode = {name: getattr(self._dbapi, name) for name in reversed(mode)}
            await self._set_mode(mode)

    async def _set_mode(self, mode: Mapping[str, object]) -> None:
        # Set the driver's attributes directly. `execution_options` would register a reset callback with the pool, and a
        # detached connection never runs that callback.
        for name, value in mode.items():
            await self.call(partial(setattr, self._dbapi, name, value))

    async def close(self) -> None:
        """Restores the connection's mode without contacting the server, and closes the connection only once.

        It bypasses SQLAlchemy, which forgets a detached connection after a cancelled statement, without closing it.
        """
        if self._is_closed:
            return  # Its pool may have lent it to the application by now.
        self._is_closed = True
        try:
            await self._set_mode(self._original_mode)
        except BaseException:
            # End the session for good. A pool could otherwise lend it to the application in autocommit mode.
            if hasattr(self._driver, "pgconn"):
                self._driver.pgconn.finish()
            raise
        finally:
            await resolve(self._driver.close())


class _PsycopgConnection(_OwnConnection):
    async def execute(self, statement: str) -> None:
        # Bypass SQLAlchemy, which refuses to send even a ROLLBACK after a cancelled statement. psycopg 3 could not
        # restore the mode inside that transaction, so the connection would be lost to its pool.
        await resolve(self._driver.execute(statement, prepare=False))


class _PooledConnection(_OwnConnection):
    """An asyncpg connection behind a pooler, such as PgBouncer.

    SQLAlchemy prepares every statement and then executes it. Outside a transaction, the pooler could send those two
    steps to different server connections. So `fetch_row` opens a transaction, and `execute` bypasses SQLAlchemy.
    """

    async def execute(self, statement: str) -> None:
        await self.driver_connection().execute(statement)

    async def fetch_row(self, statement: str, *parameters: object) -> Sequence[Any]:
        driver = self.driver_connection()
        async with nullcontext() if driver.is_in_transaction() else driver.transaction():
            return await super().fetch_row(statement, *parameters)


def _ping(connection: Any, dialect: Dialect) -> None:
    """Pings if `needs_ping` asks for that, and makes the pool reconnect if the ping fails."""
    is_needed = needs_ping.get()
    if not is_needed():
        return
    send_ping = _ping_asyncpg if dialect.driver == "asyncpg" else dialect.do_ping
    try:
        # Skip the ping if the application has left a transaction open, in which psycopg refuses it.
        with suppress(dialect.loaded_dbapi.ProgrammingError):
            send_ping(connection)
    except Exception as error:
        if is_needed():
            raise InvalidatePoolError from error
        # Fail the handler, because its lease ended while the ping hung. A retry may have run by now, and with a new
        # connection this handler would repeat the operation.
        raise


def _ping_asyncpg(connection: Any) -> None:
    """Pings in one round trip. SQLAlchemy's ping takes three, and prepares a statement that PgBouncer can lose."""
    connection.run_async(lambda driver: driver.execute("SELECT 1"))


def _ping_when_needed(pool: sqlalchemy.Pool, dialect: Dialect) -> None:
    """Makes `pool` replace a closed connection before it lends it out, while `needs_ping` asks for that.

    A connection that another process last used is not pinged. Forked workers share its socket, so one of them could
    read the answer to another's ping, and leave that worker waiting forever.
    """
    if pool._pre_ping or dialect in _pinged:  # noqa: SLF001, because the option has no public attribute
        return
    _pinged.add(dialect)
    first_process = os.getpid()

    def mark_as_new(_: object, record: Any) -> None:
        record.info[_LAST_USER] = None

    def ping_if_ours(connection: Any, record: Any, _: object) -> None:
        process = os.getpid()
        if _LAST_USER not in record.info:
            # Attribute the connection to the process that gave oncekey the engine, unless the application has noted
            # another, as SQLAlchemy's recipe for forks does. That recipe's listener is about to discard it.
            record.info[_LAST_USER] = record.info.get("pid", first_process)
        if record.info[_LAST_USER] == process:
            _ping(connection, dialect)
        record.info[_LAST_USER] = process

    event.listen(pool, "connect", mark_as_new)
    # Ping before the application's listeners, whose statements would fail on a closed connection.
    event.listen(pool, "checkout", ping_if_ours, insert=True)


class EnginePool(Pool):
    def __init__(self, engine: Any) -> None:
        self.is_async = not isinstance(engine, Engine)
        self._engine = engine

    async def acquire(self) -> Connection:
        return CoreConnection(await resolve(self._engine.connect()), is_borrowed=True)

    def separate(self) -> Pool:
        check_dialect(self._engine.dialect)
        # Copy the engine's pool. A new engine made from the URL would lose `connect_args` and the event listeners.
        engine: Any = Engine(self._engine.pool.recreate(), self._engine.dialect, self._engine.url)
        if self.is_async:
            engine = self._engine.__class__(engine)
        _ping_when_needed(self._engine.pool, self._engine.dialect)

        async def connect() -> Connection:
            connection = await resolve(engine.connect())
            own = _PsycopgConnection(connection) if engine.dialect.driver == "psycopg" else _OwnConnection(connection)
            try:
                await own.detach_with_autocommit()
            except BaseException:
                await discard(own)
                raise
            if engine.dialect.driver != "asyncpg":
                return own
            from oncekey._drivers.asyncpg import is_behind_pooler

            try:
                return _PooledConnection(connection) if await is_behind_pooler(own.driver_connection()) else own
            except BaseException:
                own.driver_connection().terminate()
                raise

        # Keep no connection for long if the application keeps none. It may share a pooler's few slots with oncekey.
        return OwnPool(connect, is_async=self.is_async, may_keep=not isinstance(engine.pool, NullPool))


class SessionPool(Pool):
    def __init__(self, create_session: Any, *, is_async: bool) -> None:
        self.is_async = is_async
        self._create_session = create_session

    async def acquire(self) -> Connection:
        return OrmSession(self._create_session())

    def separate(self) -> Pool:
        return EnginePool(self._create_session().bind).separate()
