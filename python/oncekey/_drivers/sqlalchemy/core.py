"""Begins and ends oncekey's transaction on a connection of SQLAlchemy Core."""

from collections.abc import Callable
from contextlib import suppress
from typing import Any

import sqlalchemy
from sqlalchemy import event

from oncekey._drivers.base import TransactionState
from oncekey._drivers.sqlalchemy.callbacks import Callbacks, DeferringConnection
from oncekey._drivers.sqlalchemy.callers import recognize_leftovers
from oncekey._drivers.sqlalchemy.connection import raise_if_aborted
from oncekey._drivers.sqlalchemy.joining.host import Host
from oncekey._drivers.sqlalchemy.refusals import Refusal


class CoreConnection(DeferringConnection):
    # The transaction that holds the claim: the connection's own, or a savepoint in it.
    _transaction: sqlalchemy.Transaction | None = None

    def __init__(self, native: Any, *, is_borrowed: bool = False) -> None:
        super().__init__(native)
        self._is_borrowed = is_borrowed
        self.synchronous = self._connection()
        self.callbacks = Callbacks()
        self.host = Host(self)

    @property
    def commits_for_real(self) -> bool:
        return not isinstance(self._transaction, sqlalchemy.NestedTransaction)

    async def _end_callbacks_transaction(self) -> None:
        self._transaction = self._connection().get_transaction()
        await self.rollback()

    def _is_checked_out_by_oncekey(self) -> bool:
        return self._is_borrowed

    def _connection(self) -> sqlalchemy.Connection:
        connection: sqlalchemy.Connection = self.native.sync_connection if self.is_async else self.native
        return connection

    async def begin(self, *, nested: bool = False) -> None:
        connection = self._connection()
        if nested and connection.in_transaction():
            self._transaction = await self.call(connection.begin_nested)
        else:
            self._transaction = connection.get_transaction() or await self.call(connection.begin)
        event.listen(connection, "commit", self._refuse_commit)
        self.host.open()

    def _refuse_commit(self, connection: sqlalchemy.Connection) -> None:
        self.usage_error = Refusal.COMMITTED_OWN.error()
        # Invalidate the connection, so that PostgreSQL rolls back. After a failed commit, SQLAlchemy considers the
        # transaction ended, and would not roll it back.
        connection.invalidate()
        raise self.usage_error

    async def prepare_commit(self) -> TransactionState:
        assert self._transaction is not None
        await self.host.prepare_commit()
        if not self._has_claim:
            await self.call(lambda: raise_if_aborted(self._connection()))
        return TransactionState.INTACT if self._transaction.is_active else TransactionState.RESTARTED

    async def commit(self) -> None:
        assert self._transaction is not None
        self._detach()
        await self.call(self._end_of(self._transaction).commit)
        self._transaction = None
        self.callbacks.mark_committed()

    async def rollback(self) -> None:
        transaction = self._transaction
        self._transaction = None
        if transaction is not None:
            await self.host.abort_running_statement()
            self._detach()
            self.callbacks.discard_all()
            with suppress(Exception):
                await self.call(self._end_of(transaction).rollback)

    def _end_of(self, transaction: sqlalchemy.Transaction) -> sqlalchemy.Transaction | sqlalchemy.Connection:
        """Returns the object to commit or roll back: the savepoint if oncekey set one, and otherwise the connection.

        `transaction` itself may be over, because the application may have rolled back and begun another.
        """
        return transaction if isinstance(transaction, sqlalchemy.NestedTransaction) else self._connection()

    def refuse_commits(self, is_refused: Callable[[], bool]) -> None:
        self.host.is_leftover = recognize_leftovers(self, is_refused)

    def refuse_transactions(self, is_refused: Callable[[], bool]) -> None:
        self.refuse_commits(is_refused)

    def _detach(self) -> None:
        self.host.close()
        if event.contains(self._connection(), "commit", self._refuse_commit):
            event.remove(self._connection(), "commit", self._refuse_commit)
