"""psycopg 3 pools and connections, synchronous and asynchronous.

The two kinds have the same methods, so each class here serves both. A stand-in's method returns
`self._run(coroutine)`, which is the result for a synchronous caller and an awaitable for an asynchronous one.
"""

import inspect
from collections.abc import Callable, Coroutine, Sequence
from functools import partial
from types import SimpleNamespace
from typing import Any

import psycopg
from psycopg.pq import TransactionStatus
from psycopg.rows import tuple_row

from oncekey._database import Connection, Database, run_sync
from oncekey._shared import Handle, shared_connection, track_checkout

Run = Callable[[Coroutine[Any, Any, Any]], Any]


def adapt(source: Any) -> Database | None:
    if isinstance(source, psycopg.Connection | psycopg.AsyncConnection):
        return _SingleConnection(source)
    if not hasattr(source, "getconn"):
        return None
    if not hasattr(source, "oncekey_database"):
        source.oncekey_database = _Pool(source)
    database: Database = source.oncekey_database
    return database


async def _result(value: Any) -> Any:
    """Returns the result of a call to either kind of method."""
    return await value if inspect.iscoroutine(value) else value


async def _enter(manager: Any) -> Any:
    return await manager.__aenter__() if hasattr(manager, "__aenter__") else manager.__enter__()


async def _exit(manager: Any, *error: Any) -> Any:
    return await manager.__aexit__(*error) if hasattr(manager, "__aexit__") else manager.__exit__(*error)


class _Pool(Database):
    def __init__(self, pool: Any) -> None:
        super().__init__(pool)
        self.is_async = inspect.iscoroutinefunction(pool.getconn)
        self._pool, self._getconn, self._putconn = pool, pool.getconn, pool.putconn
        run: Run = (lambda coroutine: coroutine) if self.is_async else run_sync

        async def getconn(timeout: float | None) -> Any:  # noqa: ASYNC109
            shared = shared_connection(pool)
            if shared is not None:
                return _PooledConnection(await shared.checkout(), run)
            connection = await _result(self._getconn(timeout))
            track_checkout(connection, is_held=True)
            return connection

        async def putconn(connection: Any) -> None:
            if isinstance(connection, _PooledConnection):
                await connection._handle.close(is_broken=connection.closed)
            else:
                track_checkout(connection, is_held=False)
                await _result(self._putconn(connection))

        pool.getconn = lambda timeout=None: run(getconn(timeout))
        pool.putconn = lambda conn: run(putconn(conn))

    @property
    def capacity(self) -> int | None:
        return None if self.is_async else self._pool.max_size or None

    async def connect(self) -> Connection:
        return _PoolConnection(await _result(self._getconn()), self._putconn)


class _SingleConnection(Database):
    def __init__(self, connection: Any) -> None:
        super().__init__()
        self.is_async = isinstance(connection, psycopg.AsyncConnection)
        self._connection = connection

    async def connect(self) -> Connection:
        return _CallersConnection(self._connection)


class _Connection(Connection):
    def __init__(self, native: Any) -> None:
        self.native = native
        self._is_async = isinstance(native, psycopg.AsyncConnection)

    def _cursor(self) -> Any:
        """Returns a cursor that ignores the application's cursor and row factories."""
        return (psycopg.AsyncCursor if self._is_async else psycopg.Cursor)(self.native, row_factory=tuple_row)

    async def execute(self, *statements: str) -> None:
        await _result(self._cursor().execute("; ".join(statements), prepare=False))

    async def fetch_row(self, statement: str, parameters: Sequence[object]) -> Sequence[Any]:
        cursor = await _result(self._cursor().execute(statement, parameters))
        row: Sequence[Any] = await _result(cursor.fetchone())
        return row


class _PoolConnection(_Connection):
    def __init__(self, native: Any, putconn: Callable[[Any], Any]) -> None:
        super().__init__(native)
        self._putconn = putconn

    async def begin(self) -> None:
        if self.native.autocommit and self.native.info.transaction_status == TransactionStatus.IDLE:
            level = self.native.isolation_level
            await self.execute("BEGIN" if level is None else f"BEGIN ISOLATION LEVEL {level.name.replace('_', ' ')}")

    async def commit(self) -> None:
        await _result(self.native.commit())

    async def rollback(self) -> None:
        if not self.native.closed:
            await _result(self.native.rollback())

    async def close(self) -> None:
        await _result(self._putconn(self.native))


class _CallersConnection(_Connection):
    """Uses a transaction block, which is a savepoint if the caller has a transaction open."""

    _block: Any = None

    async def begin(self) -> None:
        if self._block is None:
            block = self.native.transaction()
            await _enter(block)
            self._block = block

    async def commit(self) -> None:
        await self._end(None)

    async def rollback(self) -> None:
        await self._end(psycopg.Rollback())

    async def _end(self, error: Exception | None) -> None:
        block, self._block = self._block, None
        if block is not None:
            await _exit(block, type(error) if error else None, error, None)

    async def close(self) -> None:
        pass


class _StandIn:
    """Passes everything else on to `_target`. Subclasses implement the asynchronous context manager protocol."""

    _handle: Handle
    _run: Run
    _target: Any

    def __init__(self, handle: Handle, run: Run, target: Any) -> None:
        vars(self).update(_handle=handle, _run=run, _target=target)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._target, name)

    def __setattr__(self, name: str, value: Any) -> None:
        setattr(self._target, name, value)

    async def __aenter__(self) -> Any:
        return self

    def __enter__(self) -> Any:
        return run_sync(self.__aenter__())

    def __exit__(self, *error: Any) -> Any:
        return run_sync(self.__aexit__(*error))


class _PooledConnection(_StandIn):
    def __init__(self, handle: Handle, run: Run) -> None:
        super().__init__(handle, run, handle.native)

    async def __aexit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        if not self._target.closed:
            await (self._handle.rollback() if error_type else self._handle.commit())

    def commit(self) -> Any:
        return self._run(self._handle.commit())

    def rollback(self) -> Any:
        return self._run(self._handle.rollback())

    def cursor(self, *args: Any, **kwargs: Any) -> "_Cursor":
        return _Cursor(self._handle, self._run, self._target.cursor(*args, **kwargs))

    def execute(self, query: Any, params: Any = None, *, binary: bool = False, **options: Any) -> Any:
        return self.cursor(binary=binary).execute(query, params, **options)

    def transaction(self, savepoint_name: str | None = None, force_rollback: bool = False) -> "_Transaction":
        return _Transaction(self._handle, self._run, self, force_rollback)


class _Cursor(_StandIn):
    async def __aexit__(self, *_: object) -> None:
        await _result(self._target.close())

    def __iter__(self) -> Any:
        return iter(self._target)

    def __aiter__(self) -> Any:
        return aiter(self._target)

    def execute(self, query: Any, *args: Any, **kwargs: Any) -> Any:
        return self._run(self._execute(query, partial(self._target.execute, query, *args, **kwargs)))

    def executemany(self, query: Any, *args: Any, **kwargs: Any) -> Any:
        return self._run(self._execute(query, partial(self._target.executemany, query, *args, **kwargs)))

    def copy(self, *args: Any, **kwargs: Any) -> "_Copy":
        return _Copy(self._handle, self._run, self._target.copy(*args, **kwargs))

    async def _execute(self, query: Any, call: Callable[[], Any]) -> "_Cursor":
        await self._handle.execute(query, call, autocommit=self._handle.native.autocommit)
        return self


class _Copy(_StandIn):
    """Announces a COPY to the handle before it starts."""

    async def __aenter__(self) -> Any:
        await self._handle.execute("COPY", lambda: None, autocommit=self._handle.native.autocommit)
        return await _enter(self._target)

    async def __aexit__(self, *error: Any) -> Any:
        return await _exit(self._target, *error)


class _Transaction(_StandIn):
    def __init__(self, handle: Handle, run: Run, connection: _PooledConnection, force_rollback: bool) -> None:
        super().__init__(handle, run, SimpleNamespace(connection=connection, force_rollback=force_rollback))

    async def __aenter__(self) -> "_Transaction":
        self.savepoint_name = await self._handle.enter_block()
        return self

    async def __aexit__(self, _: object, error: BaseException | None, *__: object) -> bool:
        await self._handle.exit_block(self.savepoint_name, commit=error is None and not self.force_rollback)
        target: object = getattr(error, "transaction", None)
        return isinstance(error, psycopg.Rollback) and (target is None or target is self)
