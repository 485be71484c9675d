"""Holds each `then` of `commit_or_flush` until its writes have committed."""

from contextvars import copy_context
from typing import Protocol

from sqlalchemy.orm import Session, SessionTransaction

from oncekey._coroutines import resolve, run_in
from oncekey._drivers.sqlalchemy.connection import SqlalchemyConnection
from oncekey._drivers.sqlalchemy.refusals import Refusal
from oncekey._errors import logger


class Callback(Protocol):
    """A function that needs no arguments. As a `Callable`, it would make mypy reject `lambda row=row: ...`."""

    def __call__(self) -> object: ...


class Callbacks:
    """The callbacks of one transaction. Each belongs to the savepoint in which it was added, and shares its fate."""

    def __init__(self, session: Session | None = None) -> None:
        """`session` is None for a transaction on a Core connection."""
        self._session = session
        # The callbacks of the transaction and of each open savepoint, outermost first.
        self._waiting: dict[SessionTransaction | None, list[Callback]] = {}
        self.due: list[Callback] = []

    def add(self, callback: Callback) -> None:
        """Keeps `callback` with the current context variables, because the handler may reset a tenant afterwards."""
        context = copy_context()
        session = self._session
        innermost = None if session is None else session.get_nested_transaction() or session.get_transaction()
        self._waiting.setdefault(innermost, []).append(lambda: run_in(context, resolve(context.run(callback))))

    def release(self, savepoint: SessionTransaction) -> None:
        """Hands the callbacks of a released savepoint to its parent."""
        self._waiting.setdefault(savepoint.parent, []).extend(self._waiting.pop(savepoint, ()))

    def discard(self, transaction: SessionTransaction) -> None:
        """Drops the callbacks that a transaction or a savepoint still has when it ends."""
        self._waiting.pop(transaction, None)

    def discard_all(self) -> None:
        """Drops the waiting callbacks. Their contexts refer to this object, so only a collection would free them."""
        self._waiting = {}

    def mark_committed(self) -> None:
        """Makes the waiting callbacks due. Call it only when PostgreSQL has confirmed the commit."""
        self.due = [callback for callbacks in self._waiting.values() for callback in callbacks]
        self._waiting = {}

    def take_due(self) -> list[Callback]:
        """Removes and returns the callbacks whose writes have committed, in the order in which they were added."""
        due, self.due = self.due, []
        return due


class DeferringConnection(SqlalchemyConnection):
    """A session or a connection of SQLAlchemy that runs its callbacks after oncekey's commit."""

    callbacks: Callbacks

    @property
    def commits_for_real(self) -> bool:
        """Whether `commit` ends the transaction, rather than a savepoint in the application's."""
        raise NotImplementedError

    def defer(self, callback: Callback) -> None:
        """Keeps a `then` callback for `run_callbacks`."""
        if not self.commits_for_real:
            self.refuse(Refusal.CALLBACK_WITHOUT_COMMIT.error())
        self.callbacks.add(callback)

    def has_due_callbacks(self) -> bool:
        return bool(self.callbacks.due)

    async def run_callbacks(self) -> None:
        for callback in self.callbacks.take_due():
            try:
                await resolve(await self.call(callback))
                if self.in_transaction() and not await self.has_only_read():
                    logger.error(
                        "a `then` callback did not commit its own writes, so they were rolled back; commit in the "
                        "callback"
                    )
            except BaseException as error:
                logger.exception("a `then` callback failed after the commit, and will not run again")
                if not isinstance(error, Exception):
                    raise
            finally:
                if self.in_transaction():
                    await self._end_callbacks_transaction()

    async def _end_callbacks_transaction(self) -> None:
        """Rolls back the transaction that a callback has left open, as by reading an expired attribute.

        Otherwise the next commit could save half of the callback's work, and `once` would refuse to begin.
        """
        raise NotImplementedError
