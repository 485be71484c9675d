"""SQLAlchemy engines, synchronous and asynchronous.

The engine's pool is where sessions, `engine.begin()` and SQLModel all get their connections, so that is
where they are given a handle instead.
"""

import asyncio
from collections.abc import Awaitable, Coroutine, Iterator, Sequence
from contextlib import AbstractAsyncContextManager, closing, contextmanager
from typing import Any, TypeVar

import sqlalchemy
from sqlalchemy import Dialect, Engine, QueuePool, event
from sqlalchemy.orm import Session
from sqlalchemy.util import await_only, greenlet_spawn

from oncekey import _shared
from oncekey._database import Connection, Database, number_placeholders, run_sync
from oncekey._errors import ConfigurationError, TransactionError
from oncekey._shared import Handle, is_write, shared_connection

T = TypeVar("T")


def adapt(source: object) -> Database | None:
    engine = getattr(source, "sync_engine", source)
    if not isinstance(engine, Engine) or hasattr(source, "sync_connection"):
        return None
    if engine.dialect.name != "postgresql":
        raise ConfigurationError(f"oncekey needs PostgreSQL, but this engine uses {engine.dialect.name}")
    if not hasattr(engine, "oncekey_database"):
        vars(engine)["oncekey_database"] = _Engine(engine)
    database: Database = vars(engine)["oncekey_database"]
    return database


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
        shared = shared_connection(dialect)
        if shared is None or not shared.in_transaction:
            set_level(dbapi_connection, level)
        else:
            run_sync(shared.require_isolation_level(level))

    dialect.set_isolation_level = set_or_check_level  # type: ignore[method-assign]


def _refuse_outside_write(cursor: object, statement: str, *arguments: Any) -> None:
    """A session that got its connection before the operation began would write outside it."""
    context = arguments[-1]
    if isinstance(cursor, _Cursor) or context is None or (shared := shared_connection(context.dialect)) is None:
        return
    if shared.operation is not None and is_write(statement):
        raise shared.fail(
            "this session got its connection before the operation began, so its writes would not be part of it; "
            "open the session in a dependency or in the handler, or end its earlier transaction first"
        )


class _Engine(Database):
    def __init__(self, engine: Engine) -> None:
        # The dialect stands for the pool. `dispose` replaces the pool, and `execution_options` copies the engine.
        super().__init__(engine.dialect)
        self.engine = engine
        self.is_async = engine.dialect.is_async
        if "set_isolation_level" not in vars(engine.dialect):
            _intercept_isolation_level(engine.dialect)
            _intercept_checkouts(engine)
            event.listen(getattr(engine, "_proxied", engine), "engine_disposed", _intercept_checkouts)
            for name in ("do_execute", "do_executemany", "do_execute_no_params"):
                event.listen(engine.dialect, name, _refuse_outside_write)

    @property
    def capacity(self) -> int | None:
        pool = self.engine.pool
        if self.is_async or not isinstance(pool, QueuePool) or pool.size() == 0 or pool._max_overflow < 0:
            return None
        return pool.size() + pool._max_overflow

    async def connect(self) -> Connection:
        token = _shared.current.set(None)
        try:
            return _Connection(self.engine.connect())
        finally:
            _shared.current.reset(token)

    def create_lock(self) -> AbstractAsyncContextManager[Any]:
        return _GreenletLock() if self.is_async else super().create_lock()

    def run(self, coroutine: Coroutine[Any, Any, T]) -> Awaitable[T]:
        # SQLAlchemy makes an asynchronous driver look synchronous inside a greenlet.
        return greenlet_spawn(run_sync, coroutine) if self.is_async else coroutine


class _GreenletLock:
    def __init__(self) -> None:
        self._lock = asyncio.Lock()

    async def __aenter__(self) -> None:
        await_only(self._lock.acquire())

    async def __aexit__(self, *_: object) -> None:
        self._lock.release()


class _Connection(Connection):
    def __init__(self, connection: sqlalchemy.Connection) -> None:
        self._connection = connection
        self.native = connection.connection

    def _usable(self) -> sqlalchemy.Connection:
        # SQLAlchemy would reconnect, and carry on in a transaction that has neither the claim nor the writes.
        if not self.native.is_valid:
            raise ConnectionError("the connection to PostgreSQL was lost")
        return self._connection

    async def begin(self) -> None:
        if not self._connection.in_transaction():
            self._usable().begin()

    async def commit(self) -> None:
        await self.begin()
        self._usable().commit()

    async def rollback(self) -> None:
        if self.native.is_valid:
            await self.begin()
            try:
                self._connection.rollback()
            except BaseException:
                self._connection.invalidate()  # The pool would hand it out with the transaction still open.
                raise

    async def execute(self, *statements: str) -> None:
        if len(statements) > 1 and self._connection.dialect.driver == "asyncpg":
            # SQLAlchemy would prepare the text, which allows only one statement.
            with self._cursor():
                await_only(self.native.driver_connection.execute("; ".join(statements)))
        else:
            with self._cursor() as cursor:
                cursor.execute("; ".join(statements))

    async def fetch_row(self, statement: str, parameters: Sequence[object]) -> Sequence[Any]:
        if self._connection.dialect.paramstyle == "numeric_dollar":
            statement = number_placeholders(statement)
        with self._cursor() as cursor:
            cursor.execute(statement, parameters)
            row: Sequence[Any] = cursor.fetchone()
            return row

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

    async def close(self) -> None:
        if self.native.is_valid:
            self._connection.close()


class _PooledConnection:
    """Stands in for the DBAPI connection that the pool would have returned."""

    def __init__(self, handle: Handle) -> None:
        self._handle = handle

    def __getattr__(self, name: str) -> Any:
        return getattr(self._handle.native, name)

    def cursor(self, *args: Any, **kwargs: Any) -> "_Cursor":
        if not self._handle.native.is_valid:
            raise TransactionError("the operation's connection to PostgreSQL was lost")
        # Only server-side cursors take arguments.
        create = _ServerSideCursor if args or kwargs else _Cursor
        return create(self._handle, self._handle.native.cursor(*args, **kwargs))

    def commit(self) -> None:
        run_sync(self._handle.commit())

    def rollback(self) -> None:
        run_sync(self._handle.rollback())

    def close(self) -> None:
        run_sync(self._handle.close(is_broken=not self._handle.native.is_valid))

    def _close_special(self, transaction_reset: bool = False) -> None:
        self.close()

    def invalidate(self, e: BaseException | None = None, soft: bool = False) -> None:
        self._handle.native.invalidate(e, soft)
        if not soft:
            self.close()


class _Cursor:
    _handle: Handle
    _cursor: Any

    def __init__(self, handle: Handle, cursor: Any) -> None:
        vars(self).update(_handle=handle, _cursor=cursor)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._cursor, name)

    def __setattr__(self, name: str, value: Any) -> None:
        setattr(self._cursor, name, value)

    def __iter__(self) -> Any:
        return iter(self._cursor)

    def __enter__(self) -> "_Cursor":
        return self

    def __exit__(self, *_: object) -> None:
        self._cursor.close()

    def execute(self, statement: Any, *args: Any, **kwargs: Any) -> Any:
        return self._run(self._cursor.execute, statement, args, kwargs)

    def executemany(self, statement: Any, *args: Any, **kwargs: Any) -> Any:
        return self._run(self._cursor.executemany, statement, args, kwargs)

    def _run(self, method: Any, statement: Any, args: Any, kwargs: Any) -> Any:
        return run_sync(self._handle.execute(statement, lambda: method(statement, *args, **kwargs), autocommit=False))


class _ServerSideCursor(_Cursor):
    """Fetches through the connection, which another session may be using."""

    def __getattr__(self, name: str) -> Any:
        attribute = getattr(self._cursor, name)
        if name not in ("fetchone", "fetchmany", "fetchall", "close"):
            return attribute
        return lambda *args, **kwargs: run_sync(self._handle.fetch(lambda: attribute(*args, **kwargs)))


@event.listens_for(Session, "after_attach")
@event.listens_for(Session, "after_transaction_create")
def _watch_session(session: Session, _: object) -> None:
    """A session sends its changes when it commits. If middleware does that, they would miss the operation."""
    if session.bind is not None and (shared := shared_connection(session.bind.dialect)) is not None:
        shared.unflushed_checks[session] = lambda: bool(session.new or session.deleted or session.dirty)
