"""Tracks which session has done what in each savepoint, while several sessions share oncekey's connection.

PostgreSQL's rollback undoes everything since its savepoint, whoever did it. A joined session's rollback must undo only
that session's writes (protocol rule Q16), so it has one of three results:

| Others have written since the savepoint | Its owner has | Result                                          |
|-----------------------------------------|---------------|-------------------------------------------------|
| No                                      |               | An ordinary rollback                            |
| Yes                                     | Not before    | The savepoint moves past the writes of others   |
| Yes                                     | Before        | A rollback, after which `check` fails           |
"""

from collections import defaultdict
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any
from weakref import WeakValueDictionary

from sqlalchemy import Connection, event
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session

from oncekey._drivers.sqlalchemy.connection import SqlalchemyConnection
from oncekey._drivers.sqlalchemy.joining.senders import Senders
from oncekey._drivers.sqlalchemy.joining.statements import (
    Effect,
    Effects,
    effects_of,
    may_write,
    parse_savepoint_command,
)
from oncekey._drivers.sqlalchemy.refusals import Refusal

# The execution option that marks the ledger's own statements.
_LEDGERS = "oncekey_ledger"

# The sender of a statement that is sent directly on the connection while a joined session has a savepoint. Every
# session's `connection()` returns the same object, so the statement could be from any of them.
_UNKNOWN = object()

_ledgers: WeakValueDictionary[Connection, "Ledger"] = WeakValueDictionary()


@dataclass(repr=False)
class _Savepoint:
    name: str
    owner: object
    effects: defaultdict[object, Effects] = field(default_factory=lambda: defaultdict(set))  # By their sender
    # What the owner may have done before the savepoint was moved. Its rollback no longer undoes that.
    left_behind: Effects = field(default_factory=set)

    def effects_of_owner(self) -> Effects:
        """Returns what the owner may have written. Its locks and settings may outlast it, so they are left out."""
        effects = self.effects.get(self.owner, set()) | self.effects.get(_UNKNOWN, set())
        return (effects | self.left_behind) - {Effect.LOCK, Effect.SETTING}

    def hand_effects_to(self, parent: "_Savepoint") -> None:
        for sender, effects in self.effects.items():
            parent.effects[sender] |= effects
        self.effects.clear()


class Ledger:
    """Watches the statements on `connection` until `close` is called, and reports a misuse to `adapter`."""

    def __init__(self, connection: Connection, senders: Senders, adapter: SqlalchemyConnection) -> None:
        self.connection = connection
        self.transaction = connection.get_transaction()
        self._senders = senders
        self._own = senders.own  # The session or the connection on which oncekey began the transaction.
        self._adapter = adapter
        # The open savepoints, outermost first. The first entry stands for all that are older than the ledger.
        self._savepoints = [_Savepoint("", self._own)]
        self._misplaced: Effects = set()  # What rollbacks have wrongly undone or kept.
        # What each session has done since its last `commit_or_flush`, even if that was rolled back.
        self.since_commit: defaultdict[object, Effects] = defaultdict(set)
        self._running: list[object] = []  # The execution contexts of the statements that await their results.
        # Whether a rollback may undo anyone's writes. That is right for the rollback of a failed `once(join=True)`.
        self.is_undoing_function = False
        event.listen(connection, "before_cursor_execute", self._before, named=True)
        event.listen(connection, "after_cursor_execute", self._after, named=True)
        _ledgers[connection] = self

    def close(self) -> None:
        event.remove(self.connection, "before_cursor_execute", self._before)
        event.remove(self.connection, "after_cursor_execute", self._after)

    def _sender_of(self, context: Any) -> object:
        if (sender := self._senders.find(context)) is not None:
            return sender
        return _UNKNOWN if self.owners() else self._own

    def assign_savepoint(self, session: Session) -> None:
        """Makes `session` the owner of the savepoint that was just set."""
        self._savepoints[-1].owner = session

    def owners(self) -> list[Any]:
        """Returns the joined session of each savepoint that has one, outermost first."""
        return [each.owner for each in self._savepoints if each.owner is not self._own]

    def _before(self, *, statement: str, context: Any, **_: object) -> None:
        if self._running:
            self._adapter.refuse(Refusal.NOT_NESTED.error())
        if not _is_ledgers(context):
            command, name = parse_savepoint_command(statement)
            if command is None:
                self.note(self._sender_of(context), effects_of(statement))
            elif command != "SAVEPOINT":
                self._prepare_end(command, name)
        self._running.append(context)
        if len(self._running) > 1:  # Another thread has passed the first check too.
            self._adapter.refuse(Refusal.NOT_NESTED.error())

    def _prepare_end(self, command: str, name: str) -> None:
        ended, *inner = self._savepoints[self._position_of(name) :]
        if any(each.owner is not ended.owner for each in inner):
            self._adapter.refuse(Refusal.NOT_NESTED.error())
        for each in inner:
            each.hand_effects_to(ended)
        if command == "ROLLBACK" and not self.is_undoing_function:
            self._prepare_rollback(ended)

    def _after(self, *, statement: str, context: Any, **_: object) -> None:
        self.end_statement(context)
        command, name = parse_savepoint_command(statement)
        if command is None or _is_ledgers(context):
            return
        if command == "SAVEPOINT":
            self._savepoints.append(_Savepoint(name, self._own))
            return
        position = self._position_of(name)
        ended = self._savepoints[position]
        del self._savepoints[max(position, 1) :]
        if command == "RELEASE" and position > 0:
            ended.hand_effects_to(self._savepoints[-1])
        elif ended.owner is not self._own:
            # Release the savepoint, which SQLAlchemy leaves behind. Each session that closes after a read would
            # otherwise nest the transaction deeper, and PostgreSQL needs a lock for each level.
            self._send(f"RELEASE SAVEPOINT {name}")

    def _send(self, statement: str) -> None:
        self.connection.exec_driver_sql(statement, execution_options={_LEDGERS: True})

    def end_statement(self, context: object) -> None:
        if context in self._running:
            self._running.remove(context)

    def _position_of(self, name: str) -> int:
        positions = reversed(range(len(self._savepoints)))
        return next((position for position in positions if self._savepoints[position].name == name), 0)

    def note(self, sender: object, effects: Effects) -> None:
        """Notes what `sender` is about to do in the innermost savepoint."""
        if sender is _UNKNOWN:
            # Ignore such a setting. It is usually the session's own, from an `after_begin` listener.
            effects = effects - {Effect.SETTING}
        if effects:
            self._savepoints[-1].effects[sender] |= effects
            self.since_commit[sender] |= effects

    def move_past_others(self, session: object) -> None:
        """Moves the savepoint of a joined session to the present, if it has only read while others have used it."""
        savepoint = self._savepoints[-1]
        if savepoint.owner is not session or not savepoint.effects.keys() - {session, _UNKNOWN}:
            return
        own_effects = savepoint.effects_of_owner()
        if Effect.WRITE not in own_effects:
            self._send(f"RELEASE SAVEPOINT {savepoint.name}")
            self._send(f"SAVEPOINT {savepoint.name}")
            savepoint.left_behind = own_effects
            savepoint.hand_effects_to(self._savepoints[-2])

    def _prepare_rollback(self, savepoint: _Savepoint) -> None:
        """Saves the writes of others if it can, and otherwise notes their loss.

        It does not raise, because an exception may be about to roll the whole operation back anyway.
        """
        if savepoint is self._savepoints[-1] and savepoint.owner is not self._own:
            with suppress(DBAPIError):  # An aborted transaction can only roll back.
                self.move_past_others(savepoint.owner)
        self._misplaced |= savepoint.left_behind
        for sender, effects in savepoint.effects.items():
            if sender is not savepoint.owner:
                self._misplaced |= effects

    def uncommitted_effects(self, session: Session) -> Effects:
        """Returns what `session` may have written in its open savepoints, or in those inside them."""
        effects: Effects = set()
        is_inside = False
        for savepoint in self._savepoints:
            is_inside |= savepoint.owner is session
            if savepoint.owner is session:
                effects |= savepoint.effects_of_owner()
            elif is_inside:
                effects |= savepoint.effects.get(session, set()) - {Effect.LOCK, Effect.SETTING}
        return effects

    def holds_lock(self, session: Session) -> bool:
        """Returns whether `session` has taken a lock in a savepoint that it has not ended."""
        return any(Effect.LOCK in each.effects.get(session, ()) for each in self._savepoints if each.owner is session)

    @property
    def is_busy(self) -> bool:
        """Whether a statement is waiting for its result."""
        return bool(self._running)

    def check(self) -> None:
        """Refuses to commit if a rollback has undone too much or too little."""
        if may_write(self.connection, self._misplaced):
            self._adapter.refuse(Refusal.MIXED_ROLLBACK.error())


def _is_ledgers(context: Any) -> bool:
    return context is not None and _LEDGERS in context.execution_options


def ledger_of(connection: Connection) -> Ledger | None:
    return _ledgers.get(connection)
