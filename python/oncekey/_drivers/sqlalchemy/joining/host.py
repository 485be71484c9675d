"""Opens oncekey's transaction to joining sessions, and closes it to them before it ends."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress

from sqlalchemy.exc import InvalidRequestError
from sqlalchemy.orm import Session

from oncekey._drivers.base import handlers_connection, unjoined_sessions
from oncekey._drivers.sqlalchemy.callbacks import DeferringConnection
from oncekey._drivers.sqlalchemy.joining.leftovers import Leftovers
from oncekey._drivers.sqlalchemy.joining.units import Unit, Units
from oncekey._drivers.sqlalchemy.objects import has_pending_changes
from oncekey._drivers.sqlalchemy.queues import Queues
from oncekey._drivers.sqlalchemy.refusals import Refusal
from oncekey._drivers.sqlalchemy.rules import Action, Caller, decide
from oncekey._drivers.sqlalchemy.state import state_of


class JoinableConnection(DeferringConnection):
    """A session or a connection of SQLAlchemy, whose transaction a `JoiningSession` can join."""

    accepts_units = False
    """Whether a `JoiningSession` may join. That holds from `begin` until oncekey prepares to commit, or rolls back."""

    leftovers: Leftovers | None = None
    """Set once a route is rolling back."""

    _units: Units | None = None  # Set once a `JoiningSession` has joined the open transaction.
    _early_sessions: Sequence[Session] = ()  # The request's `JoiningSession`s that had connected before `begin`.

    def refuse_commits(self, is_refused: Callable[[], bool]) -> None:
        self.leftovers = Leftovers(self, is_refused)

    def refuse_transactions(self, is_refused: Callable[[], bool]) -> None:
        self.refuse_commits(is_refused)

    def add_unit(self, session: Session) -> None:
        """Joins the open transaction of `session` to this one."""
        if self._units is None:
            self.was_joined = True
            self._units = Units(self)
            if isinstance(self.synchronous, Session):
                state_of(self.synchronous).senders = self._units.senders
        state = state_of(session)
        state.queues = state.queues or Queues()
        state.senders = self._units.senders
        state.unit = Unit(session, self._units, state.queues)

    def _accept_units(self) -> None:
        self.accepts_units = True
        if (sessions := unjoined_sessions.get()) and sessions.tasks and handlers_connection.get() is self:
            self._early_sessions = sessions.of_request()

    async def _prepare_units(self) -> None:
        """Ends the units before oncekey's commit. Refuses if that would lose a session's changes."""
        self.accepts_units = False
        if self._early_sessions or self._units is not None:
            joined = () if self._units is None else self._units.by_session
            for _, refusal in _refuse_kept_changes([*self._early_sessions, *joined]):
                self.refuse(refusal.error())
        if self._units is not None:
            await self.call(self._end_units)

    def _end_units(self) -> None:
        assert self._units is not None
        for session in self._units.prepare_commit():
            # Begin a transaction, so that the refusal ends when the application rolls back or closes the session.
            # That fails inside `with session.begin()`, where SQLAlchemy itself refuses further statements.
            with suppress(InvalidRequestError):
                session.begin()
                state_of(session).has_lost_lock = True
        self._units.check_queues()

    async def _abort_running_statement(self) -> None:
        """Closes the connection if another task's joined session is waiting for a statement's result on it.

        asyncpg would refuse the ROLLBACK, and the connection would return to its pool in an open transaction.
        """
        ledger = None if self._units is None else self._units.ledger
        if ledger is not None and ledger.is_busy and self.is_async:
            await self.call(ledger.connection.invalidate)

    def _close_units(self) -> None:
        self.accepts_units = False
        if self._early_sessions:
            # A dependency could otherwise commit these changes after its `yield`, without the key.
            for session, _ in _refuse_kept_changes(self._early_sessions):
                state_of(session).has_kept_changes = True
            self._early_sessions = ()
        if (units := self._units) is not None:
            self._units = None
            if isinstance(self.synchronous, Session):
                state_of(self.synchronous).senders = None
            units.close()


def _refuse_kept_changes(sessions: Sequence[Session]) -> Iterator[tuple[Session, Refusal]]:
    """Yields each session that has unflushed changes and must not keep them, with the reason."""
    for session in sessions:
        verdict = decide(state_of(session).role, Caller.INSIDE, Action.KEEP_CHANGES)
        if isinstance(verdict, Refusal) and has_pending_changes(session):
            yield session, verdict
