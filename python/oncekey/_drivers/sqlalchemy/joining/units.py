"""The sessions that have joined one of oncekey's transactions. A *unit* is one transaction of such a session."""

from collections.abc import Mapping
from typing import Any

from sqlalchemy import Connection, Engine, NestedTransaction
from sqlalchemy.orm import Session

from oncekey._drivers.sqlalchemy.callbacks import DeferringConnection
from oncekey._drivers.sqlalchemy.joining.savepoints import Ledger
from oncekey._drivers.sqlalchemy.joining.senders import Senders
from oncekey._drivers.sqlalchemy.joining.statements import Effect, Effects, may_write
from oncekey._drivers.sqlalchemy.objects import has_pending_changes
from oncekey._drivers.sqlalchemy.queues import Queues
from oncekey._drivers.sqlalchemy.refusals import Refusal
from oncekey._drivers.sqlalchemy.snapshots import CommittedObjects


class Units:
    """The open units of the transaction that oncekey has begun on `adapter`."""

    ledger: Ledger | None = None  # Set once a unit has needed the connection.
    is_open = True

    def __init__(self, adapter: DeferringConnection) -> None:
        self.adapter = adapter
        self.senders = Senders(adapter.synchronous)
        adapter.own_options = self.senders.own_options
        self.by_session: dict[Session, Unit] = {}
        self.queues: dict[Session, Queues] = {}  # Of the sessions whose `after_commit` listeners wait.
        self.objects = CommittedObjects()

    def open_ledger(self) -> Ledger:
        connection = self.adapter.share_connection()
        # Start again if the application has rolled the whole transaction back.
        if self.ledger is None or self.ledger.transaction is not connection.get_transaction():
            if self.ledger is not None:
                self.ledger.close()
            self.ledger = Ledger(connection, self.senders, self.adapter)
        return self.ledger

    def _active_ledger(self) -> Ledger | None:
        """Returns the ledger, unless no unit has needed one, or the application has rolled its transaction back."""
        transaction = None if self.ledger is None else self.ledger.transaction
        return self.ledger if transaction is not None and transaction.is_active else None

    def prepare_commit(self) -> list[Session]:
        """Ends the units that have only read, and returns the sessions whose locks oncekey's commit will end.

        A session is often still open here, for example because a dependency closes it after its `yield`. This refuses
        if a write would be lost, or would commit without being asked to. A session that has only locked rows does not
        fail the operation. Until it rolls back or closes, it can then read, but a write is refused with `LOST_LOCK`.
        """
        lockers = []
        if (ledger := self._active_ledger()) is not None:
            ledger.check()
            effects: Effects = set().union(*map(ledger.uncommitted_effects, self.by_session))
            if may_write(ledger.connection, effects):
                self.adapter.refuse(Refusal.UNCOMMITTED.error())
            lockers = [session for session in self.by_session if ledger.holds_lock(session)]
            for session in reversed(ledger.owners()):
                if session in self.by_session:
                    self.by_session[session].release()
        for unit in list(self.by_session.values()):
            unit.leave()
        return lockers

    def check_queues(self) -> None:
        """Refuses to commit if a session's queue has lost committed work, or holds the work of an abandoned write."""
        for session, queues in self.queues.items():
            grown = queues.grown(session)
            if grown and not queues.has_dropped_changes and not self._has_abandoned_statement(session):
                grown = set()  # It may be a cache, which reads have filled.
            for name in queues.lost | grown:
                self.adapter.refuse(Refusal.DAMAGED_QUEUE.error(name=name))

    def _has_abandoned_statement(self, session: Session) -> bool:
        """Returns whether `session` has sent a write since its last `commit_or_flush`."""
        if (ledger := self._active_ledger()) is None:
            return False
        return may_write(ledger.connection, ledger.since_commit[session] - {Effect.LOCK, Effect.SETTING})

    def close(self) -> None:
        self.is_open = False
        self.adapter.own_options = None
        self.by_session.clear()
        while self.queues:
            self.queues.popitem()[1].reset()
        self.senders.close()
        if self.ledger is not None:
            self.ledger.close()


class Unit:
    """Joins the open transaction of `session` to oncekey's. `forget` undoes that."""

    is_committing = False  # Whether `commit_or_flush` is running the session's `before_commit` listeners.
    _savepoint: NestedTransaction | None = None  # Set by the session's first statement.
    _ledger: Ledger | None = None

    def __init__(self, session: Session, units: Units, queues: Queues) -> None:
        self.session = session
        self.units = units
        self.queues = queues
        self._usual_mode = session.join_transaction_mode
        session.join_transaction_mode = "create_savepoint"
        units.by_session[session] = self

    def forget(self) -> None:
        self.session.join_transaction_mode = self._usual_mode
        self.units.by_session.pop(self.session, None)

    @property
    def is_usable(self) -> bool:
        """Whether oncekey's transaction is still open, and so is the unit's savepoint if it has set one."""
        # Let SQLAlchemy report a failed flush, which has ended the savepoint too.
        has_lost_savepoint = self._savepoint is not None and not self._savepoint.is_active and self.session.is_active
        return self.units.is_open and not has_lost_savepoint

    def is_obsolete(self) -> bool:
        """Returns whether oncekey's transaction has ended, and this unit has lost no write by that."""
        return not self.units.is_open and self._has_only_read()

    def _has_only_read(self) -> bool:
        if has_pending_changes(self.session):
            return False
        return self._ledger is None or Effect.WRITE not in self._ledger.uncommitted_effects(self.session)

    def needs_silent_rollback(self) -> bool:
        """Returns whether `after_commit` listeners wait, and a rollback would have nothing to undo.

        Other listeners would take that rollback for the end of the committed work, and drop its jobs or its files.
        """
        if not self.queues.is_waiting or not self.session.is_active:
            return False
        return self._has_only_read() and not self.queues.grown(self.session)

    def connect(self, bind: Engine | Connection, options: Mapping[str, Any] | None = None) -> Connection:
        """Returns oncekey's connection in place of `bind`, on which the session would have set `options`."""
        # Refuse another engine, which can mean another database or another tenant's schema.
        if bind not in self.units.adapter.binds():
            self.units.adapter.refuse(Refusal.OTHER_ENGINE.error())
        ledger = self._ledger = self.units.open_ledger()
        if self._savepoint is None:
            own_options = getattr(self.session, "execution_options", {})  # New in SQLAlchemy 2.1
            self._check_options(ledger.connection, {**bind.get_execution_options(), **own_options, **(options or {})})
        ledger.move_past_others(self.session)
        return ledger.connection

    def _check_options(self, connection: Connection, wanted: Mapping[str, Any]) -> None:
        """Refuses execution options that differ from those of the shared connection.

        One of the sessions would otherwise run with the other's, and could write to another tenant's schema.
        """
        actual = connection.get_execution_options()
        for name in {*wanted, "schema_translate_map"}:
            if wanted.get(name) != actual.get(name):
                self.units.adapter.refuse(Refusal.OTHER_OPTION.error(name=name))

    def on_begin(self, connection: Connection) -> None:
        """Notes the savepoint that the session has just set on `connection`."""
        if self._ledger is None or connection is not self._ledger.connection:
            self.units.adapter.refuse(Refusal.OWN_CONNECTION.error())
        self._ledger.assign_savepoint(self.session)
        self._savepoint = self._savepoint or connection.get_nested_transaction()

    def note_commit(self, *, has_callbacks: bool) -> None:
        if (ledger := self.units.ledger) is not None:
            if has_callbacks:
                # Count a callback as a write, so that no other session's rollback drops it silently.
                ledger.note(self.session, {Effect.WRITE})
            ledger.since_commit.pop(self.session, None)

    def release(self) -> None:
        """Keeps the unit's work in oncekey's transaction, and ends the session's transaction."""
        while (savepoint := self.session.get_nested_transaction()) is not None and savepoint.is_active:
            savepoint.commit()
        if self._savepoint is not None and self._savepoint.is_active:
            self._savepoint.commit()
        self.leave()

    def leave(self) -> None:
        """Ends the session's transaction without expiring its objects, or telling its listeners of a commit."""
        session = self.session
        while (transaction := session.get_nested_transaction() or session.get_transaction()) is not None:
            transaction.close()
