"""Opens oncekey's transaction to joining sessions, and closes it to them before it ends."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from typing import cast
from weakref import ref

from sqlalchemy.exc import InvalidRequestError
from sqlalchemy.orm import Session, SessionTransaction

from oncekey._drivers.base import handlers_connection, unjoined_sessions
from oncekey._drivers.sqlalchemy.callbacks import DeferringConnection
from oncekey._drivers.sqlalchemy.joining.savepoints import ledger_of
from oncekey._drivers.sqlalchemy.joining.units import Unit, Units
from oncekey._drivers.sqlalchemy.objects import has_pending_changes
from oncekey._drivers.sqlalchemy.queues import Queues
from oncekey._drivers.sqlalchemy.refusals import Refusal
from oncekey._drivers.sqlalchemy.rules import Action, Caller, decide
from oncekey._drivers.sqlalchemy.state import state_of


class Host:
    """The part of an adapter through which a `JoiningSession` joins that adapter's transaction."""

    accepts_units = False
    """Whether a `JoiningSession` may join. That holds from `open` until `prepare_commit` or `close`."""

    is_leftover: Callable[[], bool] | None = None
    """Set once a route is rolling back. It returns whether the caller is a task or a thread of that route's handler."""

    _units: Units | None = None  # Set once a `JoiningSession` has joined the open transaction.
    _early_sessions: Sequence[Session] = ()  # The request's `JoiningSession`s that had connected before `open`.

    def __init__(self, adapter: DeferringConnection) -> None:
        # Refer weakly to the adapter, which holds this object. Only a garbage collection would free a cycle.
        self._adapter = ref(adapter)

    @property
    def adapter(self) -> DeferringConnection:
        return cast(DeferringConnection, self._adapter())

    def open(self) -> None:
        self.accepts_units = True
        if (sessions := unjoined_sessions.get()) and sessions.tasks and handlers_connection.get() is self.adapter:
            self._early_sessions = sessions.of_request()

    def add_unit(self, session: Session) -> None:
        """Joins the open transaction of `session` to the adapter's."""
        if self._units is None:
            self.adapter.was_joined = True
            self._units = Units(self.adapter)
            if isinstance(own := self.adapter.synchronous, Session):
                state_of(own).senders = self._units.senders
        state = state_of(session)
        state.queues = state.queues or Queues()
        state.senders = self._units.senders
        state.unit = Unit(session, self._units, state.queues)

    async def prepare_commit(self) -> None:
        """Ends the units before oncekey's commit. Refuses if that would lose a session's changes."""
        self.accepts_units = False
        if self._early_sessions or self._units is not None:
            joined = () if self._units is None else self._units.by_session
            for _, refusal in _refuse_kept_changes([*self._early_sessions, *joined]):
                self.adapter.refuse(refusal.error())
        if (units := self._units) is not None:
            await self.adapter.call(lambda: _end_units(units))

    async def abort_running_statement(self) -> None:
        """Closes the connection if another task's joined session is waiting for a statement's result on it.

        asyncpg would refuse the ROLLBACK, and the connection would return to its pool in an open transaction.
        """
        ledger = None if self._units is None else self._units.ledger
        if ledger is not None and ledger.is_busy and self.adapter.is_async:
            await self.adapter.call(ledger.connection.invalidate)

    def close(self) -> None:
        self.accepts_units = False
        if self._early_sessions:
            # A dependency could otherwise commit these changes after its `yield`, without the key.
            for session, _ in _refuse_kept_changes(self._early_sessions):
                state_of(session).has_kept_changes = True
            self._early_sessions = ()
        if (units := self._units) is not None:
            self._units = None
            if isinstance(own := self.adapter.synchronous, Session):
                state_of(own).senders = None
            units.close()


def undo_function(savepoint: SessionTransaction) -> None:
    """Rolls back the function of `once(join=True)`, together with the sessions that have joined during it."""
    ledgers = list(filter(None, map(ledger_of, state_of(savepoint.session).connections)))
    for ledger in ledgers:
        ledger.is_undoing_function = True
    try:
        savepoint.rollback()
    finally:
        for ledger in ledgers:
            ledger.is_undoing_function = False


def _end_units(units: Units) -> None:
    for session in units.prepare_commit():
        # Begin a transaction, so that the refusal ends when the application rolls back or closes the session.
        # That fails inside `with session.begin()`, where SQLAlchemy itself refuses further statements.
        with suppress(InvalidRequestError):
            session.begin()
            state_of(session).has_lost_lock = True
    units.check_queues()


def _refuse_kept_changes(sessions: Sequence[Session]) -> Iterator[tuple[Session, Refusal]]:
    """Yields each session that has unflushed changes and must not keep them, with the reason."""
    for session in sessions:
        verdict = decide(state_of(session).role, Caller.INSIDE, Action.KEEP_CHANGES)
        if isinstance(verdict, Refusal) and has_pending_changes(session):
            yield session, verdict
