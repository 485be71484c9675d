"""asyncpg pools and connections."""

from collections.abc import Awaitable, Sequence
from functools import partial
from typing import Any

import asyncpg

from oncekey._database import Connection, Database, number_placeholders
from oncekey._drivers import Pool, SingleConnection, StandIn, refuse_other_connections
from oncekey._shared import Handle

# The methods of a connection that run a statement.
_QUERY_METHODS = ("execute", "executemany", "fetch", "fetchmany", "fetchrow", "fetchval", "prepare")
_COPY_METHODS = ("copy_from_query", "copy_from_table", "copy_records_to_table", "copy_to_table")


def _locate(connection: Any) -> tuple[object, object]:
    return connection._proxy and connection._proxy._holder._pool, connection._proxy


# Every statement passes through one of these methods.
refuse_other_connections(asyncpg.Connection, "_check_open", _locate)
refuse_other_connections(asyncpg.Connection, "_copy_in", _locate)
refuse_other_connections(asyncpg.prepared_stmt.PreparedStatement, "_check_open", lambda stmt: _locate(stmt._connection))


def adapt(source: Any) -> Database | None:
    if isinstance(source, asyncpg.Connection | asyncpg.pool.PoolConnectionProxy):
        return SingleConnection(_Connection(source, True), _locate(source)[0], is_enclosed=source.is_in_transaction())
    if not isinstance(source, asyncpg.Pool):
        return None
    pool = Pool(source, source._acquire, source.release, _Connection, _PooledConnection)  # type: ignore[attr-defined]
    # A pool has `__slots__`, so its methods can only be replaced through its class. Changing the pool
    # itself, instead of wrapping it, leaves no reference through which a write could escape.
    members = {"__slots__": (), "_acquire": pool.check_out, "release": pool.check_in, "oncekey_database": pool}
    source.__class__ = type(type(source).__name__, (type(source),), members)
    return pool


class _Connection(Connection):
    _transaction: Any = None

    async def begin(self) -> None:
        if self._transaction is None:
            self._transaction = self.native.transaction()
            await self._transaction.start()

    async def end(self, *, commit: bool) -> None:
        transaction, self._transaction = self._transaction, None
        if transaction is not None and (commit or not self.is_lost()):
            await (transaction.commit() if commit else transaction.rollback())

    async def execute(self, *statements: str) -> None:
        await self.native.execute("; ".join(statements))

    async def fetch_row(self, statement: str, *parameters: object) -> Sequence[Any]:
        return tuple(await self.native.fetchrow(number_placeholders(statement), *parameters))

    def is_lost(self) -> bool:
        try:
            return bool(self.native.is_closed())
        except asyncpg.InterfaceError:  # The pool has taken a lost connection back.
            return True


class _PooledConnection(StandIn):
    def __getattr__(self, name: str) -> Any:
        attribute = getattr(self._target, name)
        return partial(self._query, attribute, name) if name in _QUERY_METHODS or name in _COPY_METHODS else attribute

    def _query(self, method: Any, name: str, /, *args: Any, **kwargs: Any) -> Awaitable[Any]:
        statement = (args[0] if args else kwargs.get("query", "")) if name in _QUERY_METHODS else "COPY"
        return self._handle.execute(statement, partial(method, *args, **kwargs), autocommit=True)

    def is_in_transaction(self) -> bool:
        return self._handle.in_transaction

    def transaction(self, *, isolation: str | None = None, **_: bool) -> "_Transaction":
        return _Transaction(self._handle, isolation)


class _Transaction:
    def __init__(self, handle: Handle, isolation: str | None) -> None:
        self._handle, self._isolation = handle, isolation
        self._savepoint: str | None = None

    async def start(self) -> None:
        self._savepoint = await self._handle.begin()
        if self._isolation is not None:
            await self._handle.shared.require_isolation_level(self._isolation)

    async def commit(self) -> None:
        await self._handle.end(self._savepoint, commit=True)

    async def rollback(self) -> None:
        await self._handle.end(self._savepoint, commit=False)

    __aenter__ = start

    async def __aexit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        await self._handle.end(self._savepoint, commit=error_type is None)
