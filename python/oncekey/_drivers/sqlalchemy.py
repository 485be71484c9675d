"""SQLAlchemy engines, synchronous and asynchronous.

The engine's pool is where sessions, `engine.begin()` and SQLModel all get their connections, so that is
where they are given a handle instead.
"""

import asyncio
from collections.abc import Awaitable, Coroutine, Iterator, Sequence
from contextlib import AbstractAsyncContextManager, closing, contextmanager
from typing import Any

import sqlalchemy
from sqlalchemy import Dialect, Engine, QueuePool, event
from sqlalchemy.orm import Session
from sqlalchemy.util import await_only, greenlet_spawn

from oncekey._database import BlockingLock, Connection, Database, T, number_placeholders, run_sync
from oncekey._drivers import DbapiConnection, DbapiCursor
from oncekey._errors import ConfigurationError, TransactionError
from oncekey._shared import current, is_write, shared_connection


def adapt(source: object) -> Database | None:
    engine = getattr(source, "sync_engine", source)
    if not isinstance(engine, Engine) or hasattr(source, "sync_connection"):
        return None
    if engine.dialect.name != "postgresql":
        raise ConfigurationError(f"oncekey needs PostgreSQL, but this engine uses {engine.dialect.name}")
    return getattr(engine, "oncekey_database", None) or _Engine(engine)


def _intercept_checkouts(engine: Engine) -> None:
    connect = engine.pool.connect

    def checkout() -> Any:
        shared = shared_connection(engine.dialect)
        return connect() if shared is None else _PooledConnection(run_sync(shared.checkout()))

    engine.pool.connect = checkout  # type: ignore[method-assign]


def _intercept_isolation_level(dialect: Dialect) -> None:
    """Some drivers roll back when the level is set, so that must not reach a connection that holds a claim."""
    set_level = dialect.set_isolation_level

    def set_or_check_level(dbapi_connection: Any, level: Any) -> None:
        if (shared := shared_connection(dialect)) is None or not shared.in_transaction:
            set_level(dbapi_connection, level)
        else:
            run_sync(shared.require_isolation_level(level))

    dialect.set_isolation_level = set_or_check_level  # type: ignore[method-assign]


def _refuse_outside_write(cursor: object, statement: str, *arguments: Any) -> None:
    """A session that got its connection before the operation began would write outside it."""
    if isinstance(cursor, DbapiCursor) or (context := arguments[-1]) is None:
        return
    if (shared := shared_connection(context.dialect)) and shared.operation is not None and is_write(statement):
        raise shared.outside_error()


class _Engine(Database):
    def __init__(self, engine: Engine) -> None:
        # The dialect stands for the pool. `dispose` replaces the pool, and `execution_options` copies the engine.
        super().__init__(engine.dialect, engine.dialect.is_async)
        self.engine, pool = engine, engine.pool
        vars(engine)["oncekey_database"] = self
        if not self.is_async and isinstance(pool, QueuePool) and pool.size() > 0 and pool._max_overflow >= 0:
            self.capacity = lambda: pool.size() + pool._max_overflow
        if "set_isolation_level" not in vars(engine.dialect):
            _intercept_isolation_level(engine.dialect)
            _intercept_checkouts(engine)
            event.listen(getattr(engine, "_proxied", engine), "engine_disposed", _intercept_checkouts)
            for name in ("do_execute", "do_executemany", "do_execute_no_params"):
                event.listen(engine.dialect, name, _refuse_outside_write)

    async def connect(self) -> Connection:
        token = current.set(None)
        try:
            return _Connection(self.engine.connect())
        finally:
            current.reset(token)

    async def release(self, connection: "_Connection") -> None:
        if not connection.is_lost():
            connection.proxy.close()

    def create_lock(self) -> AbstractAsyncContextManager[Any]:
        return BlockingLock(asyncio.Lock(), await_only) if self.is_async else super().create_lock()

    def run(self, coroutine: Coroutine[Any, Any, T]) -> Awaitable[T]:
        # SQLAlchemy makes an asynchronous driver look synchronous inside a greenlet.
        return greenlet_spawn(run_sync, coroutine) if self.is_async else coroutine


class _Connection(Connection):
    def __init__(self, proxy: sqlalchemy.Connection) -> None:
        super().__init__(proxy.connection)
        self.proxy = proxy

    def is_lost(self) -> bool:
        return not self.native.is_valid

    def _usable(self) -> sqlalchemy.Connection:
        # SQLAlchemy would reconnect, and carry on in a transaction that has neither the claim nor the writes.
        if self.is_lost():
            raise ConnectionError("the connection to PostgreSQL was lost")
        return self.proxy

    async def begin(self) -> None:
        if not self.proxy.in_transaction():
            self._usable().begin()

    async def end(self, *, commit: bool) -> None:
        if commit:
            await self.begin()
            self._usable().commit()
        elif not self.is_lost():
            await self.begin()
            try:
                self.proxy.rollback()
            except BaseException:
                self.proxy.invalidate()  # The pool would hand it out with the transaction still open.
                raise

    async def execute(self, *statements: str) -> None:
        with self._cursor() as cursor:
            if len(statements) > 1 and self.proxy.dialect.driver == "asyncpg":
                # SQLAlchemy would prepare the text, which allows only one statement.
                await_only(self.native.driver_connection.execute("; ".join(statements)))
            else:
                cursor.execute("; ".join(statements))

    async def fetch_row(self, statement: str, *parameters: object) -> Sequence[Any]:
        is_numbered = self.proxy.dialect.paramstyle == "numeric_dollar"
        with self._cursor() as cursor:
            cursor.execute(number_placeholders(statement) if is_numbered else statement, parameters)
            return tuple(cursor.fetchone())

    @contextmanager
    def _cursor(self) -> Iterator[Any]:
        """Bypasses SQLAlchemy's execution, which is slow and would log the key and the response."""
        connection = self._usable()
        try:
            with closing(self.native.cursor()) as cursor:
                yield cursor
        except BaseException as error:
            if not isinstance(error, Exception):
                connection.invalidate(error)  # A cancelled statement leaves the connection in an unknown state.
            elif connection.dialect.is_disconnect(error, self.native.dbapi_connection, None):  # type: ignore[arg-type]
                # The server may have restarted, so replace the pool's other connections too, as SQLAlchemy does.
                connection.engine.pool._invalidate(self.native, error)
                connection.invalidate(error)
            raise


class _PooledConnection(DbapiConnection):
    async def __aexit__(self, *_: object) -> None:
        await self._handle.close()

    def cursor(self, *args: Any, **kwargs: Any) -> DbapiCursor:
        if not self._target.is_valid:
            raise TransactionError("the operation's connection to PostgreSQL was lost")
        # Only server-side cursors take arguments.
        create = _ServerSideCursor if args or kwargs else DbapiCursor
        return create(self._handle, self._target.cursor(*args, **kwargs))

    def close(self, transaction_reset: bool = False) -> None:
        run_sync(self._handle.close())

    _close_special = close

    def invalidate(self, e: BaseException | None = None, soft: bool = False) -> None:
        self._target.invalidate(e, soft)
        if not soft:
            self.close()


class _ServerSideCursor(DbapiCursor):
    """Fetches through the connection, which another session may be using."""

    def __getattr__(self, name: str) -> Any:
        attribute = getattr(self._target, name)

        async def fetch(*args: Any, **kwargs: Any) -> Any:
            async with self._handle.shared.lock:
                return attribute(*args, **kwargs)

        is_fetch = name in ("fetchone", "fetchmany", "fetchall", "close")
        return (lambda *args, **kwargs: run_sync(fetch(*args, **kwargs))) if is_fetch else attribute


@event.listens_for(Session, "after_attach")
@event.listens_for(Session, "after_transaction_create")
def _watch_session(session: Session, _: object) -> None:
    """A session sends its changes when it commits. If middleware does that, they would miss the operation."""
    if session.bind is not None and (shared := shared_connection(session.bind.dialect)) is not None:
        shared.unflushed_checks[session] = lambda: bool(session.new or session.deleted or session.dirty)
