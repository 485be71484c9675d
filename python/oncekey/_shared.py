"""Runs all of a handler's database work in one transaction, while it believes that it has several.

During an operation, each checkout from the application's pool returns a `Handle` to the same
connection. One savepoint marks the application's last commit: a commit moves the savepoint, and a
rollback returns to it. The claim precedes the savepoint, so no rollback can lose it.

Before the transaction begins and after it ends, commits and rollbacks are real.
"""

import inspect
import re
from collections.abc import Callable
from contextvars import ContextVar
from itertools import count
from typing import TYPE_CHECKING, Any

from oncekey._database import Callback, Connection, Database
from oncekey._errors import TransactionError, sqlstate

if TYPE_CHECKING:
    from oncekey._operation import Operation

_READS = re.compile(r"[\s(]*(SELECT|SHOW|SET)\b", re.IGNORECASE)
_ROLLS_BACK_TO_SAVEPOINT = re.compile(r"\s*ROLLBACK\s+TO\b", re.IGNORECASE)
_ENDS_TRANSACTION = re.compile(r"\s*(COMMIT|END|ABORT|ROLLBACK(?!\s+TO\b))\b", re.IGNORECASE)
_IN_FAILED_TRANSACTION = "25P02"

current: ContextVar["SharedConnection | None"] = ContextVar("oncekey_connection", default=None)


def shared_connection(pool: object) -> "SharedConnection | None":
    """Returns the connection that a checkout from `pool` must use in this context, if any."""
    shared = current.get()
    return shared if shared is not None and shared.database.pool is pool and not shared.is_closed else None


class SharedConnection:
    """The one connection of an operation. It is checked out on first use."""

    def __init__(self, database: Database) -> None:
        self.database = database
        self.lock = database.create_lock()
        self.operation: Operation | None = None
        self.callbacks: list[Callback] = []
        """What to call after the real commit."""
        self.is_closed = False
        self.in_transaction = False
        """Whether oncekey's transaction is open, so that the application's commits are not real."""
        self.was_used = False
        """Whether the application has run a statement in oncekey's transaction."""
        self.unflushed_checks: list[Callable[[], bool]] = []
        """Each returns whether an ORM holds changes that it has not yet sent."""
        self._connection: Connection | None = None
        self._handles: set[Handle] = set()
        self._error: TransactionError | None = None
        self._has_savepoint = False
        # The handles that have run statements since the savepoint, those that have written, and those
        # that have not yet committed their writes. With no users, the savepoint is out of date.
        self._users: set[Handle] = set()
        self._writers: set[Handle] = set()
        self._uncommitted: set[Handle] = set()

    @property
    def connection(self) -> Connection:
        assert self._connection is not None, "the connection is not checked out"
        return self._connection

    async def checkout(self) -> "Handle":
        """Returns a new handle for the application."""
        async with self.lock:
            if self._connection is None:
                self._connection = await self.database.connect()
            return self.create_handle()

    def create_handle(self) -> "Handle":
        handle = Handle(self)
        self._handles.add(handle)
        return handle

    async def begin(self) -> None:
        """Begins oncekey's transaction. It takes over any that the application has open."""
        async with self.lock:
            if self.is_closed:
                raise TransactionError("the operation was cancelled")
            if self._connection is None:
                self._connection = await self.database.connect()
            self._forget_work()
            if not self.in_transaction:
                self.in_transaction = True
                await self._connection.begin()
                self._connection.intercept(self)

    async def require_isolation_level(self, level: str) -> None:
        """Fails the next statement unless the open transaction has this level, which can no longer be changed."""
        async with self.lock:
            (actual,) = await self.connection.fetch_row("SELECT current_setting('transaction_isolation')", ())
        if actual != level.lower().replace("_", " "):
            self._fail(
                f"the handler asks for the isolation level {level}, but its transaction has begun with {actual}; "
                "set the level on the engine or pool that oncekey was given"
            )

    async def settle(self, *, is_success: bool) -> None:
        """Rolls back what the application has not committed. After a success, such writes are an error."""
        async with self.lock:
            if self._error is not None:
                raise self._error
            if is_success and (self._uncommitted or any(check() for check in self.unflushed_checks)):
                raise TransactionError(
                    "the handler succeeded but has uncommitted writes; commit them in the handler or in a "
                    "dependency, because a commit in middleware comes too late to be part of the operation"
                )
            for handle in [handle for handle in self._users if handle in self._uncommitted or handle.has_failed]:
                await self._rollback(handle)

    async def commit(self) -> None:
        """Commits oncekey's transaction."""
        async with self.lock:
            await self.connection.commit()
            self.in_transaction = False

    async def close(self) -> None:
        """Rolls back oncekey's transaction if it is open. The connection is returned once no handle remains."""
        async with self.lock:
            self.is_closed = True
            try:
                if self.in_transaction:
                    self.in_transaction = False
                    await self.connection.rollback()
            finally:
                self._forget_work()
                await self._return_if_unused()

    async def _return_if_unused(self) -> None:
        if self._connection is not None and not self._handles and not self.in_transaction:
            connection, self._connection = self._connection, None
            await connection.close()

    def _forget_work(self) -> None:
        self._users.clear()
        self._writers.clear()
        self._uncommitted.clear()

    def _fail(self, message: str) -> TransactionError:
        """Returns an error that also prevents the commit, in case the application catches it."""
        self._error = TransactionError(message)
        return self._error

    async def _prepare(self, handle: "Handle", statement: str, *, autocommit: bool) -> None:
        if self._error is not None and not self.is_closed:
            raise self._error
        if self.in_transaction:
            if _ENDS_TRANSACTION.match(statement):
                raise self._fail("a handler cannot end its transaction in SQL; use the driver's commit or rollback")
            if not self._users:
                release = ["RELEASE oncekey"] if self._has_savepoint else []
                await self.connection.execute(*release, "SAVEPOINT oncekey")
                self._has_savepoint = self.was_used = True
        elif not autocommit:
            await self.connection.begin()
        if len(self._writers) > 1 and _ROLLS_BACK_TO_SAVEPOINT.match(statement):
            raise self._overlap()
        self._users.add(handle)
        if not _READS.match(statement):
            self._writers.add(handle)
            self._uncommitted.add(handle)

    async def _commit(self, handle: "Handle") -> None:
        if handle.has_failed and await self._is_aborted():
            # PostgreSQL, too, turns the commit of an aborted transaction into a rollback.
            await self._rollback(handle)
            return
        self._uncommitted.discard(handle)
        # The work of a handle that commits during another's transaction is kept when that one commits.
        if not self._uncommitted:
            self._forget_work()
            if not self.in_transaction:
                await self.connection.commit()

    async def _rollback(self, handle: "Handle") -> None:
        if handle not in self._users:
            # Outside oncekey's transaction, the driver may have begun one for a statement that we did not see.
            if not self.in_transaction and not self._users:
                await self.connection.rollback()
            return
        if handle in self._uncommitted and len(self._writers) > 1:
            raise self._overlap()
        has_only_read = handle not in self._uncommitted
        if has_only_read and (self._writers or (len(self._users) > 1 and not handle.has_failed)):
            self._users.discard(handle)
            return
        self._forget_work()
        if self.in_transaction:
            await self.connection.execute("ROLLBACK TO oncekey")
        else:
            await self.connection.rollback()

    async def _is_aborted(self) -> bool:
        try:
            await self.connection.execute("SELECT 1")
        except Exception as error:
            if sqlstate(error) != _IN_FAILED_TRANSACTION:
                raise
            return True
        return False

    def _overlap(self) -> TransactionError:
        return self._fail(
            "two sessions wrote at the same time and one of them rolled back, which a single transaction cannot "
            "reproduce; end the first session's transaction before the second writes, or give the second its own engine"
        )


class Handle:
    """What the application takes for a connection of its own."""

    _savepoint_numbers = count()

    def __init__(self, shared: SharedConnection) -> None:
        self.shared = shared
        self.native = shared.connection.native
        self.in_transaction = False
        """Whether the application believes that it has a transaction open."""
        self.has_failed = False
        """Whether the last statement raised an error."""

    async def execute(self, statement: object, call: Callable[[], Any], *, autocommit: bool) -> Any:
        """Returns the result of `call`, which runs `statement` on the native connection.

        `autocommit` says whether the statement commits by itself if no transaction is open.
        """
        shared = self.shared
        autocommit = autocommit and not self.in_transaction
        async with shared.lock:
            if self not in shared._handles:
                raise TransactionError("the connection was returned to the pool; a background task must take its own")
            await shared._prepare(self, statement if isinstance(statement, str) else "", autocommit=autocommit)
            self.in_transaction = not autocommit
            self.has_failed = True
            try:
                result = call()
                if inspect.iscoroutine(result):
                    result = await result
            except Exception:
                if autocommit:
                    await shared._rollback(self)
                raise
            self.has_failed = False
            if autocommit:
                await shared._commit(self)
            return result

    async def commit(self) -> None:
        await self._end(self.shared._commit)

    async def rollback(self) -> None:
        await self._end(self.shared._rollback)

    async def _end(self, end: Callable[["Handle"], Any]) -> None:
        async with self.shared.lock:
            try:
                if self in self.shared._handles:
                    await end(self)
            finally:
                self.in_transaction = self.has_failed = False

    async def close(self, *, is_broken: bool = False) -> None:
        """Rolls back and gives the handle up. A broken connection is not rolled back."""
        try:
            if not is_broken:
                await self.rollback()
        finally:
            async with self.shared.lock:
                self.shared._handles.discard(self)
                await self.shared._return_if_unused()

    async def enter_block(self) -> str | None:
        """Begins a transaction, or a savepoint if one is open. Returns the savepoint's name."""
        if not self.in_transaction:
            # Running nothing sets the savepoint, so that the block can undo statements that we do not see.
            await self.execute("SELECT", lambda: None, autocommit=False)
            return None
        savepoint = f"oncekey_{next(self._savepoint_numbers)}"
        await self._run(f"SAVEPOINT {savepoint}")
        return savepoint

    async def exit_block(self, savepoint: str | None, *, commit: bool) -> None:
        if savepoint is None:
            await (self.commit() if commit else self.rollback())
        elif commit:
            await self._run(f"RELEASE {savepoint}")
        else:
            await self._run(f"ROLLBACK TO {savepoint}", f"RELEASE {savepoint}")

    async def _run(self, *statements: str) -> None:
        await self.execute(statements[0], lambda: self.shared.connection.execute(*statements), autocommit=False)
