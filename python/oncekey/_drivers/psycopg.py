"""Adapts psycopg 3 connections and pools. One class serves both the synchronous and the asynchronous kind."""

import inspect
from collections.abc import Sequence
from contextlib import AsyncExitStack, suppress
from typing import Any

import psycopg
from psycopg.pq import TransactionStatus
from psycopg.rows import tuple_row

from oncekey._coroutines import resolve
from oncekey._drivers.advice import COMMIT_ADVICE, ROLLBACK_ADVICE, ended_by_application
from oncekey._drivers.base import Connection, TransactionState
from oncekey._drivers.pool import OwnPool, Pool


def adapt(source: object) -> Connection | Pool | None:
    if isinstance(source, psycopg.Connection | psycopg.AsyncConnection):
        return PsycopgConnection(source)
    if hasattr(source, "getconn"):
        return PsycopgPool(source)
    return None


def pool_for_url(url: str) -> Pool:
    async def connect() -> Connection:
        # Turn prepared statements off, because some PgBouncer versions and configurations do not support them.
        return PsycopgConnection(await psycopg.AsyncConnection.connect(url, autocommit=True, prepare_threshold=None))

    return OwnPool(connect, is_async=True)


class PsycopgConnection(Connection):
    """Adapts a psycopg connection.

    The transaction is a `transaction()` block, inside which psycopg refuses the application's `commit()` and
    `rollback()`.
    """

    # Whether the application began the transaction, and oncekey has taken over ending it. `_block` is then only a
    # savepoint.
    _is_adopted = False

    def __init__(self, native: Any) -> None:
        super().__init__(native)
        self.is_async = isinstance(native, psycopg.AsyncConnection)
        self._block = AsyncExitStack()

    def in_transaction(self) -> bool:
        return self.native.info.transaction_status in (TransactionStatus.INTRANS, TransactionStatus.INERROR)

    async def begin(self, *, nested: bool = False) -> None:
        self._is_adopted = self.in_transaction() and not nested
        if self.is_async:
            await self._block.enter_async_context(self.native.transaction())
        else:
            self._block.enter_context(self.native.transaction())

    async def prepare_commit(self) -> TransactionState:
        status = self.native.info.transaction_status
        if status == TransactionStatus.IDLE:
            raise ended_by_application()
        if status == TransactionStatus.UNKNOWN:
            # Raise, because on a closed connection psycopg's block exits without committing and without an error.
            raise psycopg.OperationalError("the connection is closed")
        return TransactionState.ABORTED if status == TransactionStatus.INERROR else TransactionState.INTACT

    async def commit(self) -> None:
        await self._block.aclose()
        await self._end_adopted("COMMIT")

    async def rollback(self) -> None:
        self.had_transient_error |= self.native.closed
        with suppress(Exception):
            async with self._block:
                raise psycopg.Rollback
        with suppress(Exception):
            await self._end_adopted("ROLLBACK")

    async def _end_adopted(self, command: str) -> None:
        if self._is_adopted:
            self._is_adopted = False
            # AND CHAIN starts a new, empty transaction. The application may still be inside its own `transaction()`
            # block, which needs a transaction to end when it exits.
            await self.execute(f"{command} AND CHAIN")

    async def execute(self, statement: str) -> None:
        await resolve(self._cursor().execute(statement, prepare=False))

    async def fetch_row(self, statement: str, *parameters: object) -> Sequence[Any]:
        cursor = await resolve(self._cursor().execute(statement, parameters))
        return tuple(await resolve(cursor.fetchone()))

    def _cursor(self) -> Any:
        """Returns a cursor that ignores the application's cursor and row factories."""
        if self.is_async:
            return psycopg.AsyncCursor(self.native, row_factory=tuple_row)
        return psycopg.Cursor(self.native, row_factory=tuple_row)

    async def close(self) -> None:
        # End the session itself. With the pool option `close_returns`, `close()` would give the connection back to the
        # application while it is still in autocommit mode.
        self.native.pgconn.finish()

    def explain(self, error: BaseException) -> None:
        if isinstance(error, psycopg.ProgrammingError) and "forbidden within a Transaction" in str(error):
            error.add_note(f"{COMMIT_ADVICE} {ROLLBACK_ADVICE}")


class PsycopgPool(Pool):
    def __init__(self, pool: Any) -> None:
        self.is_async = inspect.iscoroutinefunction(pool.getconn)
        self._pool = pool

    async def acquire(self) -> Connection:
        return PsycopgConnection(await resolve(self._pool.getconn()))

    async def release(self, connection: Connection, *, has_failed: bool = False) -> None:
        await resolve(self._pool.putconn(connection.native))

    def separate(self) -> Pool:
        return _AutocommitPool(self._pool)


class _AutocommitPool(PsycopgPool):
    """Borrows connections from the application's pool in autocommit mode, and restores their mode on release."""

    def __init__(self, pool: Any) -> None:
        super().__init__(pool)
        self._changed: set[Connection] = set()

    async def acquire(self) -> Connection:
        connection = await super().acquire()
        if not connection.native.autocommit:
            await self._set_autocommit(connection, True)
            self._changed.add(connection)
        return connection

    async def release(self, connection: Connection, *, has_failed: bool = False) -> None:
        if connection in self._changed:
            self._changed.remove(connection)
            try:
                await self._set_autocommit(connection, False)
            except psycopg.Error:
                await connection.close()
        await super().release(connection)

    async def _set_autocommit(self, connection: Connection, value: bool) -> None:
        if self.is_async:
            await connection.native.set_autocommit(value)
        else:
            connection.native.autocommit = value
