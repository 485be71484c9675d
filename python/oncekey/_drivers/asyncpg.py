"""asyncpg connections and pools."""

from collections.abc import Awaitable, Sequence
from typing import Any

import asyncpg

from oncekey._drivers.advice import ended_by_application
from oncekey._drivers.base import Connection, TransactionState, number_placeholders
from oncekey._drivers.pool import OwnPool, Pool

_RESET_SECONDS = 5
_FIND_MARK = "SELECT WHERE current_setting('oncekey.watched', true) = 'on'"


def adapt(source: object) -> Connection | Pool | None:
    # The proxies that an asyncpg pool hands out also count as instances of `asyncpg.Connection`.
    if isinstance(source, asyncpg.Connection):
        return AsyncpgConnection(source)
    if isinstance(source, asyncpg.Pool):
        return AsyncpgPool(source)
    return None


def pool_for_url(url: str) -> Pool:
    async def connect() -> Connection:
        connection = await asyncpg.connect(url)
        try:
            if not await is_behind_pooler(connection):
                return AsyncpgConnection(connection)
        except BaseException:
            connection.terminate()
            raise
        await connection.close()
        return AsyncpgConnection(await asyncpg.connect(url, statement_cache_size=0))

    return OwnPool(connect, is_async=True)


async def is_behind_pooler(connection: Any) -> bool:
    """Returns whether the connection goes through a pooler, such as PgBouncer.

    A pooler reports a process ID that differs from the server's. Behind one, a prepared statement may be gone when its
    transaction ends, so callers must not cache statements.
    """
    return bool(
        await connection.execute(f"SELECT WHERE pg_backend_pid() = {connection.get_server_pid()}") == "SELECT 0"
    )


class AsyncpgConnection(Connection):
    is_async = True

    # The asyncpg transaction or savepoint that oncekey has started. While it is open, asyncpg turns the application's
    # own `transaction()` blocks into savepoints.
    _block: Any = None
    # Whether the application began the transaction, and oncekey has taken over ending it.
    _is_adopted = False
    _is_marked = False

    def in_transaction(self) -> bool:
        return bool(self.native.is_in_transaction())

    async def begin(self, *, nested: bool = False) -> None:
        self._is_adopted = self.in_transaction() and not nested
        if not self._is_adopted:
            self._block = self.native.transaction()
            await self._block.start()

    async def watch_without_claim(self) -> None:
        # Mark the transaction, because asyncpg does not tell us if the application ends it and begins another.
        await self.execute("SET LOCAL oncekey.watched = 'on'")
        self._is_marked = True

    async def prepare_commit(self) -> TransactionState:
        if not self.native.is_closed() and not self.in_transaction():
            raise ended_by_application()
        if self._is_marked and await self.native.execute(_FIND_MARK) == "SELECT 0":
            return TransactionState.RESTARTED
        return TransactionState.INTACT

    async def commit(self) -> None:
        await self._end(commit=True)

    async def rollback(self) -> None:
        try:
            await self._end(commit=False)
        except Exception as error:
            self.had_transient_error |= self.is_transient(error)

    async def _end(self, *, commit: bool) -> None:
        block = self._block
        self._block = None
        if block is not None:
            await (block.commit() if commit else block.rollback())
        elif self._is_adopted:
            self._is_adopted = False
            # AND CHAIN starts a new, empty transaction. The application's `transaction()` block is still open, and
            # needs a transaction to end when it exits.
            await self.execute("COMMIT AND CHAIN" if commit else "ROLLBACK AND CHAIN")

    async def execute(self, statement: str) -> None:
        await self.native.execute(statement)

    def fetch_row(self, statement: str, *parameters: object) -> Awaitable[Sequence[Any]]:
        row: Awaitable[Sequence[Any]] = self.native.fetchrow(number_placeholders(statement), *parameters)
        return row

    async def close(self) -> None:
        await self.native.close()

    def explain(self, error: BaseException) -> None:
        if isinstance(error, asyncpg.NoActiveSQLTransactionError):
            error.add_note(
                "oncekey has already ended this transaction. If a dependency yields inside `transaction()`, pass that "
                "dependency to `transactional`."
            )


class AsyncpgPool(Pool):
    is_async = True

    def __init__(self, pool: Any) -> None:
        self._pool = pool

    async def acquire(self) -> Connection:
        return AsyncpgConnection(await self._pool.acquire())

    async def release(self, connection: Connection, *, has_failed: bool = False) -> None:
        # Set a timeout for the reset that the pool runs on a released connection. If the server never answered the
        # reset, the pool would lose that connection permanently.
        await self._pool.release(connection.native, timeout=_RESET_SECONDS)
