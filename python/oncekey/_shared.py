"""Runs all of a handler's database work in one transaction, while it believes that it has several.

During an operation, each checkout from the application's pool returns a `Handle` to the same
connection. Each of the application's transactions starts with a savepoint: its commit keeps the work
since then, and its rollback undoes it. The claim precedes all savepoints, so a rollback keeps it.

Before oncekey's transaction begins and after it ends, commits and rollbacks are real.
"""

import re
from collections.abc import Awaitable, Callable
from contextvars import ContextVar
from dataclasses import dataclass
from itertools import count
from typing import Any

from oncekey._database import Callback, Connection, Database, resolve
from oncekey._errors import TransactionError, sqlstate

_READS = re.compile(
    r"(\s|\(|/\*.*?\*/|--[^\n]*)*+(SELECT|SHOW|SET|WITH(?!.*\b(INSERT|(?<!FOR )UPDATE|DELETE|MERGE)\b))\b",
    re.IGNORECASE | re.DOTALL,
)
_ROLLS_BACK_TO_SAVEPOINT = re.compile(r"\s*ROLLBACK\s+TO\b", re.IGNORECASE)
_ENDS_TRANSACTION = re.compile(r"\s*(COMMIT|END|ABORT|ROLLBACK(?!\s+TO\b))\b", re.IGNORECASE)

# A savepoint gets a transaction ID when it first writes, and so does everything that encloses it.
_TRANSACTION_IDS = "SELECT count(*) FROM pg_locks WHERE pid = pg_backend_pid() AND locktype = 'transactionid'"

_savepoint_numbers = count()

current: ContextVar["SharedConnection | None"] = ContextVar("oncekey_connection", default=None)


def shared_connection(pool: object) -> "SharedConnection | None":
    """Returns the connection that a checkout from `pool` must use in this context, if any."""
    if (shared := current.get()) is None or shared.database.pool is not pool:
        return None
    return shared if not shared.is_closed or shared.error is not None else None


def is_write(statement: str) -> bool:
    """Returns whether a statement looks like a write. A SELECT can still write, by calling a function."""
    return not _READS.match(statement)


@dataclass(eq=False)
class _Segment:
    """Consecutive statements of one of the application's transactions."""

    handle: "Handle"
    savepoint: str | None  # None if the segment starts with the real transaction.
    has_written: bool = False
    is_kept: bool = False


class SharedConnection:
    """The one connection of an operation. It is checked out on first use.

    Its methods, apart from `checkout` and `require_isolation_level`, expect their caller to hold `lock`.
    """

    def __init__(self, database: Database) -> None:
        self.database = database
        self.lock = database.create_lock()
        self.operation: Any = None  # The `Operation`, once the key has been looked up.
        self.is_closed = False
        self.in_transaction = False  # Whether oncekey's transaction is open, so the application's commits are not real.
        self.was_used = False  # Whether the application has run a statement in oncekey's transaction.
        self.callbacks: list[Callback] = []  # What to call after the real commit.
        self.error: TransactionError | None = None  # Why the application can run no more statements.
        # For each ORM session, whether it holds changes that it has not yet sent.
        self.unflushed_checks: dict[object, Callable[[], bool]] = {}
        # Repeats the claim after a rollback that had to undo it. Returns whether it succeeded.
        self.claim_again: Callable[[], Awaitable[bool]] | None = None
        self.handles: set[Handle] = set()
        self._adopted: Handle | None = None
        self._connection: Connection | None = None
        # The work that can still be undone, oldest first. It has one segment unless transactions overlap.
        self._segments: list[_Segment] = []
        # The claim is in this segment if earlier writes, such as those of authentication, are uncommitted.
        self._claim_segment: _Segment | None = None

    @property
    def connection(self) -> Connection:
        assert self._connection is not None, "the connection is not checked out"
        return self._connection

    async def checkout(self) -> "Handle":
        async with self.lock:
            self.check()
            self._connection = self._connection or await self.database.connect()
            return Handle(self)

    def adopt(self, *, has_written: bool) -> "Handle":
        """Returns a handle for a connection that the application had before oncekey's transaction began."""
        handle = self._adopted = Handle(self)
        if has_written:
            self._segments.append(_Segment(handle, None, has_written=True))
        return handle

    async def begin(self) -> Connection:
        """Begins oncekey's transaction, which takes over any that the application has open."""
        if self.is_closed:
            raise TransactionError("the operation was cancelled")
        self._connection = self._connection or await self.database.connect()
        if not self.in_transaction:
            self.in_transaction = True
            await self._connection.begin()
            await self._connection.intercept(self)
        if self._open_writes():
            self._claim_segment = self._segments[-1]
        else:
            for segment in self._segments:
                segment.is_kept = True
        return self._connection

    def has_uncommitted_writes(self) -> bool:
        return bool(self._open_writes()) or any(check() for check in self.unflushed_checks.values())

    async def settle(self, *, is_success: bool) -> None:
        """Rolls back what the application has not committed, which after a success is an error."""
        self.check()
        if is_success and self.has_uncommitted_writes():
            raise TransactionError(
                "the operation succeeded but has uncommitted writes; commit them in the handler, a dependency or the "
                "`once` block, because middleware is too late, and start background work with oncekey.after_commit"
            )
        for segment in self._segments[::-1]:
            if not segment.is_kept:
                await self.rollback_handle(segment.handle)

    async def commit(self) -> None:
        await self.connection.end(commit=True)
        self.in_transaction = False
        self._segments.clear()

    async def close(self, *, holds_claim: bool) -> None:
        """Rolls back oncekey's transaction if it is open. The connection is returned once no handle remains."""
        self.is_closed = True
        self.handles.discard(self._adopted)
        try:
            if self.in_transaction:
                self.in_transaction = False
                self._segments.clear()
                if holds_claim:
                    # A task or thread that outlives its handler would commit writes that the retry repeats.
                    self.fail("the operation that started this work was rolled back")
                    self.handles.clear()
                await self.connection.end(commit=False)
        finally:
            await self.return_if_unused()

    def fail(self, message: str) -> TransactionError:
        """Returns an error that also prevents the commit, in case the application catches it."""
        self.error = TransactionError(message)
        return self.error

    def outside_error(self) -> TransactionError:
        return self.fail(
            "this session or connection is not part of the operation; give oncekey the engine or pool, and take "
            "connections from it in a dependency, the handler or the `once` block, not before the operation began"
        )

    def check(self) -> None:
        if self.error is not None:
            raise self.error

    async def require_isolation_level(self, level: str) -> None:
        """Fails the next statement unless the open transaction has this level, which can no longer be changed."""
        async with self.lock:
            (actual,) = await self.connection.fetch_row("SELECT current_setting('transaction_isolation')")
        if actual != level.lower().replace("_", " "):
            self.fail(
                f"the handler asks for the isolation level {level}, but its transaction has begun with {actual}; "
                "set the level on the engine or pool that oncekey was given"
            )

    async def prepare(self, handle: "Handle", statement: str, *, autocommit: bool) -> None:
        """Makes sure that the next statement can be undone together with the rest of its handle's transaction."""
        self.check()
        if handle not in self.handles:
            raise TransactionError("the connection was returned to the pool; a background task must take its own")
        segments = self._segments
        if self.in_transaction:
            self.was_used = True
            if _ENDS_TRANSACTION.match(statement):
                raise self.fail("a handler cannot end its transaction in SQL; use the driver's commit or rollback")
        elif not autocommit:
            await self.connection.begin()
        if not self._is_last(handle):
            await self._start_segment(handle)
        segments[-1].has_written |= is_write(statement)
        if len(segments) > 1 and len(self._open_writes(handle)) > 1 and _ROLLS_BACK_TO_SAVEPOINT.match(statement):
            raise self._overlap()

    def _is_last(self, handle: "Handle") -> bool:
        return bool(self._segments) and self._segments[-1].handle is handle and not self._segments[-1].is_kept

    def _open_writes(self, handle: "Handle | None" = None) -> list[_Segment]:
        """Returns the segments with uncommitted writes, of one handle or of all."""
        return [s for s in self._segments if s.has_written and not s.is_kept and handle in (None, s.handle)]

    async def _start_segment(self, handle: "Handle") -> None:
        segments, statements = self._segments, []
        if self._open_writes() or (self.in_transaction and segments and not segments[-1].is_kept):
            await self._drop_last_if_read_only()
            if self._is_last(handle):
                return
        if self.in_transaction and not self._open_writes():
            # Nothing needs to be undone any more.
            statements = [f"RELEASE {segment.savepoint}" for segment in segments if segment.savepoint][:1]
            segments.clear()
        savepoint = f"oncekey_{len(segments)}" if self.in_transaction or segments else None
        if savepoint is not None:
            await self.connection.execute(*statements, f"SAVEPOINT {savepoint}")
        segments.append(_Segment(handle, savepoint))

    async def _drop_last_if_read_only(self) -> bool:
        """Keeps a read from separating two parts of another transaction. Only the server knows what is a read."""
        last = self._segments[-1]
        if not last.has_written:
            (transaction_ids,) = await self.connection.fetch_row(_TRANSACTION_IDS)
            last.has_written = transaction_ids > sum(segment.savepoint is not None for segment in self._segments)
        if not last.has_written:
            await self.connection.execute(f"RELEASE {self._segments.pop().savepoint}")
        return not last.has_written

    async def commit_handle(self, handle: "Handle") -> None:
        if handle.has_failed and await self._is_aborted():
            # PostgreSQL, too, turns the commit of an aborted transaction into a rollback.
            await self.rollback_handle(handle)
            return
        for segment in self._segments:
            segment.is_kept |= segment.handle is handle
        if not self.in_transaction and not self._open_writes():
            self._segments.clear()
            await self.connection.end(commit=True)

    async def rollback_handle(self, handle: "Handle") -> None:
        while self._is_last(handle) or self._open_writes(handle):
            if self._is_last(handle):
                await self._undo_last()
            elif not await self._drop_last_if_read_only():
                raise self._overlap()
        # What remains of its transaction has only read, and lies beneath the work of others.
        handle.has_failed = False
        if self.in_transaction or self._segments:
            await self.commit_handle(handle)
        else:
            await self.connection.end(commit=False)

    async def _undo_last(self) -> None:
        last = self._segments.pop()
        if last.savepoint is not None:
            await self.connection.execute(f"ROLLBACK TO {last.savepoint}", f"RELEASE {last.savepoint}")
        elif self.in_transaction:
            await self.connection.restart()
        if last is self._claim_segment and self.in_transaction and self.claim_again is not None:
            self._claim_segment = self._segments[-1] if self._segments else None
            if not await self.claim_again():
                raise self.fail("a duplicate took the key while the application rolled back authentication's writes")

    async def return_if_unused(self) -> None:
        if self._connection is not None and not self.handles and not self.in_transaction:
            connection, self._connection = self._connection, None
            self._segments.clear()
            await self.database.release(connection)

    async def _is_aborted(self) -> bool:
        try:
            await self.connection.execute("SELECT 1")
        except Exception as error:
            if sqlstate(error) != "25P02":  # in_failed_sql_transaction
                raise
            return True
        return False

    def _overlap(self) -> TransactionError:
        return self.fail(
            "a session rolled back writes that precede those of another session, which a single transaction cannot "
            "reproduce; end the first session's transaction before the second writes, or give the second its own engine"
        )


class Handle:
    """What the application takes for a connection of its own."""

    def __init__(self, shared: SharedConnection) -> None:
        self.shared, self.connection = shared, shared.connection
        self.in_transaction = False  # Whether the application believes that it has a transaction open.
        self.has_failed = False  # Whether the last statement raised an error.
        shared.handles.add(self)

    async def execute(self, statement: object, call: Callable[[], Any], *, autocommit: bool) -> Any:
        """Returns the result of `call`, which runs `statement` on the native connection.

        `autocommit` says whether the statement commits by itself if no transaction is open.
        """
        shared, autocommit = self.shared, autocommit and not self.in_transaction
        async with shared.lock:
            await shared.prepare(self, statement if isinstance(statement, str) else "", autocommit=autocommit)
            self.in_transaction = not autocommit
            self.has_failed = True
            try:
                result = await resolve(call())
            except Exception:
                if autocommit:
                    await shared.rollback_handle(self)
                raise
            self.has_failed = False
            if autocommit:
                await shared.commit_handle(self)
            return result

    async def begin(self) -> str | None:
        """Begins a transaction, or a savepoint if one is open. Returns the savepoint's name."""
        if not self.in_transaction:
            # Running nothing starts a segment, so that the block can undo statements that we do not see.
            await self.execute("SELECT", lambda: None, autocommit=False)
            return None
        savepoint = f"oncekey_block_{next(_savepoint_numbers)}"
        await self._run(f"SAVEPOINT {savepoint}")
        return savepoint

    async def end(self, savepoint: str | None = None, *, commit: bool) -> None:
        """Ends the application's transaction, or the nested one for which `begin` has returned `savepoint`."""
        if savepoint is not None:
            undo = [] if commit else [f"ROLLBACK TO {savepoint}"]
            await self._run(*undo, f"RELEASE {savepoint}")
            return
        async with self.shared.lock:
            self.in_transaction = False
            if commit:
                self.shared.check()
            if self in self.shared.handles:
                await (self.shared.commit_handle if commit else self.shared.rollback_handle)(self)

    async def close(self) -> None:
        async with self.shared.lock:
            try:
                if self in self.shared.handles and not self.connection.is_lost():
                    await self.shared.rollback_handle(self)
            finally:
                self.shared.handles.discard(self)
                await self.shared.return_if_unused()

    async def _run(self, *statements: str) -> None:
        await self.execute(statements[0], lambda: self.connection.execute(*statements), autocommit=False)
