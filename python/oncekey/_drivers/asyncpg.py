"""asyncpg pools and connections."""

from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import Any

import asyncpg
from asyncpg.pool import PoolConnectionProxy

from oncekey import _shared
from oncekey._database import Connection, Database, number_placeholders
from oncekey._shared import Handle

# The methods of a connection that run a statement.
_QUERY_METHODS = ("execute", "executemany", "fetch", "fetchmany", "fetchrow", "fetchval", "prepare")
_COPY_METHODS = ("copy_from_query", "copy_from_table", "copy_records_to_table", "copy_to_table")


def adapt(source: object) -> Database | None:
    if isinstance(source, asyncpg.Connection | PoolConnectionProxy):
        return _SingleConnection(source)
    if not isinstance(source, asyncpg.Pool):
        return None
    if not hasattr(source, "oncekey_database"):
        _Pool(source)
    database: Database = source.oncekey_database  # type: ignore[attr-defined]
    return database


class _Pool(Database):
    is_async = True

    def __init__(self, pool: Any) -> None:
        super().__init__(pool)
        self._acquire, self._release = pool._acquire, pool.release

        async def acquire(_: object, timeout: float | None) -> Any:  # noqa: ASYNC109
            shared = _shared.shared_connection(pool)
            if shared is not None:
                return _PooledConnection(await shared.checkout())
            connection = await self._acquire(timeout)
            _shared.track_checkout(connection, is_held=True)
            return connection

        async def release(_: object, connection: Any, **options: Any) -> None:
            if isinstance(connection, _PooledConnection):
                await connection.handle.close(is_broken=_is_closed(connection.handle.native))
            else:
                _shared.track_checkout(connection, is_held=False)
                await self._release(connection, **options)

        # A pool has `__slots__`, so its methods can only be replaced through its class. Changing the pool
        # itself, instead of wrapping it, leaves no reference through which a write could escape.
        members = {"__slots__": (), "_acquire": acquire, "release": release, "oncekey_database": self}
        pool.__class__ = type(type(pool).__name__, (type(pool),), members)

    async def connect(self) -> Connection:
        return _Connection(await self._acquire(None), self._release)


class _SingleConnection(Database):
    is_async = True

    def __init__(self, connection: Any) -> None:
        super().__init__()
        self._connection = connection

    async def connect(self) -> Connection:
        return _Connection(self._connection, None)


def _is_closed(native: Any) -> bool:
    try:
        return bool(native.is_closed())
    except asyncpg.InterfaceError:  # The pool has taken a lost connection back.
        return True


class _Connection(Connection):
    def __init__(self, native: Any, release: Callable[[Any], Awaitable[None]] | None) -> None:
        self.native = native
        self._release = release
        self._transaction: Any = None

    async def begin(self) -> None:
        if self._transaction is None:
            self._transaction = self.native.transaction()
            await self._transaction.start()

    async def commit(self) -> None:
        transaction, self._transaction = self._transaction, None
        if transaction is not None:
            await transaction.commit()

    async def rollback(self) -> None:
        transaction, self._transaction = self._transaction, None
        if transaction is not None and not _is_closed(self.native):
            await transaction.rollback()

    async def execute(self, *statements: str) -> None:
        await self.native.execute("; ".join(statements))

    async def fetch_row(self, statement: str, parameters: Sequence[object]) -> Sequence[Any]:
        return tuple(await self.native.fetchrow(number_placeholders(statement), *parameters))

    async def close(self) -> None:
        if self._release is not None:
            await self._release(self.native)


class _PooledConnection:
    """Stands in for the connection that the pool would have returned."""

    def __init__(self, handle: Handle) -> None:
        self.handle = handle

    def __getattr__(self, name: str) -> Any:
        attribute = getattr(self.handle.native, name)
        return partial(self._run, attribute, name) if name in _QUERY_METHODS or name in _COPY_METHODS else attribute

    def _run(self, method: Any, name: str, /, *args: Any, **kwargs: Any) -> Awaitable[Any]:
        statement = (args[0] if args else kwargs.get("query", "")) if name in _QUERY_METHODS else "COPY"
        return self.handle.execute(statement, partial(method, *args, **kwargs), autocommit=True)

    def is_in_transaction(self) -> bool:
        return self.handle.in_transaction

    def transaction(self, *, isolation: str | None = None, **_: bool) -> "_Transaction":
        return _Transaction(self.handle, isolation)


class _Transaction:
    def __init__(self, handle: Handle, isolation: str | None) -> None:
        self._handle = handle
        self._isolation = isolation
        self._savepoint: str | None = None

    async def start(self) -> None:
        self._savepoint = await self._handle.enter_block()
        if self._isolation is not None:
            await self._handle.shared.require_isolation_level(self._isolation)

    async def commit(self) -> None:
        await self._handle.exit_block(self._savepoint, commit=True)

    async def rollback(self) -> None:
        await self._handle.exit_block(self._savepoint, commit=False)

    async def __aenter__(self) -> None:
        await self.start()

    async def __aexit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        await self._handle.exit_block(self._savepoint, commit=error_type is None)
