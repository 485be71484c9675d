"""psycopg 3 pools and connections. The synchronous and asynchronous kinds have the same methods."""

from collections.abc import Sequence
from types import SimpleNamespace
from typing import Any

import psycopg
from psycopg.rows import tuple_row

from oncekey._database import Connection, Database, resolve, run_sync
from oncekey._drivers import DbapiConnection, DbapiCursor, Pool, SingleConnection, StandIn, refuse_other_connections

# Every cursor calls this method before it sends a statement.
refuse_other_connections(psycopg.BaseConnection, "_start_query", lambda conn: (getattr(conn, "_pool", None), conn))


def adapt(source: Any) -> Database | None:
    if isinstance(source, psycopg.Connection | psycopg.AsyncConnection):
        connection = _CallersConnection(source, is_awaited=isinstance(source, psycopg.AsyncConnection))
        return SingleConnection(connection, getattr(source, "_pool", None), is_enclosed=not connection.is_idle())
    if not hasattr(source, "getconn"):
        return None
    pool = source.oncekey_database = Pool(source, source.getconn, source.putconn, _Connection, _PooledConnection)
    pool.capacity = lambda: None if pool.is_async else source.max_size or None
    run: Any = (lambda coroutine: coroutine) if pool.is_async else run_sync
    source.getconn = lambda timeout=None: run(pool.check_out(timeout))
    source.putconn = lambda conn: run(pool.check_in(conn))
    return pool


async def _enter(manager: Any) -> Any:
    return await manager.__aenter__() if hasattr(manager, "__aenter__") else manager.__enter__()


async def _exit(manager: Any, *error: Any) -> Any:
    return await manager.__aexit__(*error) if hasattr(manager, "__aexit__") else manager.__exit__(*error)


class _Connection(Connection):
    def is_idle(self) -> bool:
        return bool(self.native.info.transaction_status == psycopg.pq.TransactionStatus.IDLE)

    async def begin(self) -> None:
        if self.native.autocommit and self.is_idle():
            level = self.native.isolation_level
            await self.execute("BEGIN" if level is None else f"BEGIN ISOLATION LEVEL {level.name.replace('_', ' ')}")

    async def end(self, *, commit: bool) -> None:
        if commit or not self.is_lost():
            await resolve(self.native.commit() if commit else self.native.rollback())

    async def execute(self, *statements: str) -> None:
        await resolve(self._cursor().execute("; ".join(statements), prepare=False))

    async def fetch_row(self, statement: str, *parameters: object) -> Sequence[Any]:
        cursor = await resolve(self._cursor().execute(statement, parameters))
        return tuple(await resolve(cursor.fetchone()))

    def _cursor(self) -> Any:
        """Returns a cursor that ignores the application's cursor and row factories."""
        return (psycopg.AsyncCursor if self.is_awaited else psycopg.Cursor)(self.native, row_factory=tuple_row)


class _CallersConnection(_Connection):
    """Uses a transaction block, which is a savepoint if the caller has a transaction open."""

    _block: Any = None

    async def begin(self) -> None:
        if self._block is None:
            await _enter(block := self.native.transaction())
            self._block = block

    async def end(self, *, commit: bool) -> None:
        block, self._block = self._block, None
        if block is not None:
            error = None if commit else psycopg.Rollback()
            await _exit(block, error and type(error), error, None)


class _PooledConnection(DbapiConnection):
    async def __aexit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        if not self._target.closed:
            await self._handle.end(commit=error_type is None)

    def cursor(self, *args: Any, **kwargs: Any) -> "_Cursor":
        return _Cursor(self._handle, self._target.cursor(*args, **kwargs))

    def execute(self, query: Any, params: Any = None, *, binary: bool = False, **options: Any) -> Any:
        return self.cursor(binary=binary).execute(query, params, **options)

    def transaction(self, savepoint_name: str | None = None, force_rollback: bool = False) -> "_Transaction":
        return _Transaction(self._handle, SimpleNamespace(connection=self, force_rollback=force_rollback))


class _Cursor(DbapiCursor):
    @property
    def _autocommit(self) -> bool:  # type: ignore[override]
        return bool(self._target.connection.autocommit)

    def __aiter__(self) -> Any:
        return aiter(self._target)

    def copy(self, *args: Any, **kwargs: Any) -> "_Copy":
        return _Copy(self._handle, self._target.copy(*args, **kwargs))


class _Copy(StandIn):
    async def __aenter__(self) -> Any:
        await self._handle.execute("COPY", lambda: None, autocommit=self._handle.connection.native.autocommit)
        return await _enter(self._target)

    async def __aexit__(self, *error: Any) -> Any:
        return await _exit(self._target, *error)


class _Transaction(StandIn):
    async def __aenter__(self) -> "_Transaction":
        self.savepoint_name = await self._handle.begin()
        return self

    async def __aexit__(self, _: object, error: BaseException | None, *__: object) -> bool:
        await self._handle.end(self.savepoint_name, commit=error is None and not self.force_rollback)
        target: object = getattr(error, "transaction", None)
        return isinstance(error, psycopg.Rollback) and (target is None or target is self)
