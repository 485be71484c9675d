"""Keeps the values that objects had at `commit_or_flush`, for the code that waits for oncekey's commit.

A snapshot keeps an object alive only if another object refers to it, and a copy could not replace it. Each object would
otherwise stay in its session's identity map, which every commit goes through, and a loop of commits would take
quadratic time. A later query would also return that object with its old values.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import partial
from operator import is_
from typing import Any
from weakref import WeakKeyDictionary, WeakValueDictionary, ref

from sqlalchemy.ext.mutable import MutableBase
from sqlalchemy.orm import InstanceState, Session, SessionTransaction, make_transient_to_detached, object_session
from sqlalchemy.orm.attributes import instance_state, set_committed_value

from oncekey._drivers.sqlalchemy.objects import loaded_columns, loaded_relationships
from oncekey._drivers.sqlalchemy.unmapped import UnmappedAttributes, has_own_queue


class _Row:
    """One object's values in each snapshot. The row outlasts the object only while another row refers to it."""

    def __init__(self, instance: object) -> None:
        state = instance_state(instance)
        self._mapper, self._primary_key = state.mapper, state.identity or ()
        self.identity_key = state.identity_key
        self.original = ref(instance)
        self.stand_in: object = None  # The original if the row keeps it alive, or else its copy.
        self.unmapped: UnmappedAttributes | None = None  # Set once the object has had a queue of its own.
        # The columns and the relationships in each snapshot, by its number. The latter hold rows instead of objects.
        self.values: dict[int, tuple[dict[str, object], dict[str, object]]] = {}

    def instance(self) -> object:
        """Returns the row's object, or a detached copy if the application has dropped that object."""
        if (original := self.original()) is not None:
            return original
        if self.stand_in is None:
            self.stand_in = self.new_copy()
        return self.stand_in

    def new_copy(self, identity_token: object = None) -> object:
        """Returns a detached object that has only the row's primary key."""
        copy = self._mapper.class_manager.new_instance()
        for column, value in zip(self._mapper.primary_key, self._primary_key, strict=True):
            set_committed_value(copy, self._mapper.get_property_by_column(column).key, value)
        instance_state(copy).identity_token = identity_token
        make_transient_to_detached(copy)
        return copy


class _Snapshots:
    """A series of snapshots of loaded attributes, which are numbered from 0."""

    def __init__(self) -> None:
        self.taken: list[list[ref[_Row]]] = []  # The rows that have values in each snapshot.
        self._by_object: WeakKeyDictionary[InstanceState[Any], _Row] = WeakKeyDictionary()
        self._related: WeakValueDictionary[object, _Row] = WeakValueDictionary()  # By identity key
        self._changed: dict[object, object] = {}  # By identity key

    def note_flush(self, session: Session) -> None:
        """Keeps a changed object alive until the next snapshot, if its copy would otherwise have old values."""
        for instance in session.dirty if self._related else ():
            if (identity := instance_state(instance).identity_key) in self._related:
                self._changed[identity] = instance

    def take(self, instances: Iterable[object]) -> None:
        number, rows = len(self.taken), []
        for instance in instances:
            columns, relationships = loaded_columns(instance), loaded_relationships(instance)
            if columns or relationships:
                row = self.row_of(instance)
                row.values[number] = columns, _map_related(self._row_of_related, relationships)
                rows.append(ref(row))
        self.taken.append(rows)
        self._changed = {}

    def row_of(self, instance: object) -> _Row:
        state = instance_state(instance)
        if (row := self._by_object.get(state)) is None:
            # Continue the row of a dropped object that was loaded again, or its copy would miss the later changes.
            row = self._related.get(state.identity_key) if self._related else None
            if row is None or row.original() is not None or row.unmapped is not None:
                row = _Row(instance)
            row.original = ref(instance)
            self._by_object[state] = row
        return row

    def _row_of_related(self, instance: object) -> _Row:
        row = self._related[instance_state(instance).identity_key] = self.row_of(instance)
        if not _can_be_copied(instance):
            row.stand_in = instance
        return row

    def is_original(self, instance: object) -> bool:
        return instance_state(instance) in self._by_object

    def entries(self, numbers: Iterable[int]) -> Iterator[tuple[object, str, object]]:
        """Yields the (object, attribute name, value) entries of some snapshots."""
        for number in numbers:
            rows = [row for weak in self.taken[number] if (row := weak()) is not None]
            # Yield the columns first, because a collection can need them, for example as the keys of its members.
            for row in rows:
                columns, _ = row.values[number]
                for name, value in columns.items():
                    yield row.instance(), name, value
            for row in rows:
                _, relationships = row.values[number]
                for name, value in _map_related(_Row.instance, relationships).items():
                    yield row.instance(), name, value


def _can_be_copied(instance: object) -> bool:
    """Returns whether a copy from the snapshots would behave as `instance` does.

    Snapshots have only the mapped attributes of objects in the session. A mutable value reports its changes only to
    the object that has loaded it.
    """
    state = instance_state(instance)
    values = {name: value for name, value in vars(instance).items() if value is not state}
    is_mapped = values.keys() <= state.manager.keys()
    return state.persistent and is_mapped and not any(isinstance(value, MutableBase) for value in values.values())


def _map_related(function: Callable[[Any], object], relationships: dict[str, object]) -> dict[str, object]:
    """Returns `relationships` with the result of `function` in place of each related object."""
    mapped = dict(relationships)
    for name, value in relationships.items():
        if value is not None:
            mapped[name] = list(map(function, value)) if type(value) is list else function(value)
    return mapped


def _set(instance: object, name: str, value: object) -> None:
    with suppress(Exception):  # A collection that rejects its members stays expired.
        set_committed_value(instance, name, value)


class CommittedObjects:
    """Keeps the objects of joined sessions readable for the callbacks that wait for oncekey's commit.

    A session has usually closed by then, so it cannot reload what its commit or a later rollback has expired.
    """

    def __init__(self) -> None:
        self._snapshots = _Snapshots()
        self._seen: dict[int, list[object]] = {}  # The values of each object, by its `id`, at the last snapshot.
        self._restored: set[tuple[InstanceState[Any], str]] = set()
        self._next_to_restore = 0

    def note_commit(self, session: Session) -> Callable[[], None]:
        """Returns a function that gives the expired attributes of detached objects the values that they have now."""
        # Copy only what has changed. A loop of commits would otherwise copy each object again and again.
        self._snapshots.take(filter(self._is_new, session.identity_map.values()))
        return partial(self._restore, len(self._snapshots.taken))

    def note_flush(self, session: Session) -> None:
        """Makes the next snapshot copy the flushed objects, whose collections may have changed in place."""
        self._snapshots.note_flush(session)
        for instance in session.dirty if self._seen else ():
            self._seen.pop(id(instance), None)

    def _is_new(self, instance: object) -> bool:
        # Refer weakly to every value that allows it, which includes related objects and collections.
        new = [ref(value) if type(value).__weakrefoffset__ else value for value in vars(instance).values()]
        old = self._seen.get(id(instance), ())
        self._seen[id(instance)] = new
        return len(old) != len(new) or not all(map(is_, old, new))

    def _restore(self, end: int) -> None:
        numbers, self._next_to_restore = range(self._next_to_restore, end), end
        for instance, name, value in self._snapshots.entries(numbers):
            attribute = instance_state(instance), name
            has_own_value = name in vars(instance) and attribute not in self._restored
            if not has_own_value and object_session(instance) is None:
                _set(instance, name, value)
                self._restored.add(attribute)


class ExpiredValues:
    """Lends the values that `commit_or_flush` has expired on oncekey's own session to its `after_commit` listeners.

    Those listeners cannot query. Without oncekey they need not, because a commit expires the objects only after them.
    """

    def __init__(self) -> None:
        self._snapshots = _Snapshots()
        self._first: dict[SessionTransaction | None, int] = {}  # The first snapshot that each open savepoint holds.
        self._next_to_lend = 0
        self._lent: dict[InstanceState[Any], set[str]] = {}
        self._wholly_expired: set[InstanceState[Any]] = set()
        # Each object that has had a queue of its own, with the number of the first snapshot that found the queue.
        self._with_queues: list[tuple[int, _Row]] = []

    def note_commit(self, session: Session) -> None:
        """Keeps the values that `session` is about to expire, and the events that wait on its objects."""
        number, instances = len(self._snapshots.taken), session.identity_map.values()
        self._first.setdefault(session.get_nested_transaction(), number)
        self._snapshots.take(instances)
        for instance in filter(has_own_queue, instances):
            if (row := self._snapshots.row_of(instance)).unmapped is None:
                row.unmapped = UnmappedAttributes(instance)
                self._with_queues.append((number, row))
            row.unmapped.note_commit()

    def _add_copies_with_queues(self, session: Session) -> None:
        """Puts a copy of each dropped object with a queue into the identity map, where listeners look for events."""
        for _, row in self._with_queues:
            if row.unmapped is not None and row.original() is None:
                # Give the copy an identity of its own, because the session may have loaded the same row again. Do not
                # call `Session.add`, whose listeners could need a query, which is no longer possible.
                row.stand_in = row.new_copy(identity_token=object())
                row.unmapped.copy_to(row.stand_in)
                state = instance_state(row.stand_in)
                state.session_id = session.hash_key
                session.identity_map.add(state)
                # Move the row's current object behind the copy, or a listener would end with the row's older values.
                if row.identity_key and (current := session.identity_map.get(row.identity_key)) is not None:
                    session.identity_map.safe_discard(instance_state(current))
                    session.identity_map.add(instance_state(current))

    def note_flush(self, session: Session) -> None:
        self._snapshots.note_flush(session)

    def lend(self, session: Session) -> None:
        """Gives each expired attribute its last value. Call it before the listeners hear of a commit or a release."""
        savepoint = session.get_nested_transaction()
        if savepoint is None:
            self._add_copies_with_queues(session)
        # Lend each snapshot to only one savepoint's release, or a loop of savepoints would take quadratic time.
        numbers = range(0 if savepoint is None else self._next_to_lend, len(self._snapshots.taken))
        self._next_to_lend = numbers.stop
        if savepoint is not None and savepoint in self._first:
            self._first.setdefault(savepoint.parent, self._first.pop(savepoint))
        for instance, name, value in self._snapshots.entries(numbers):
            if savepoint is not None and self._snapshots.is_original(instance) and instance not in session:
                continue  # `end` could not expire this object again, and the handler would go on with old values.
            state = instance_state(instance)
            if state.expired:
                self._wholly_expired.add(state)
            if name not in vars(instance) or name in self._lent.get(state, ()):
                _set(instance, name, value)
                self._lent.setdefault(state, set()).add(name)

    def end(self, session: Session, transaction: SessionTransaction) -> None:
        """Expires the lent values again, and forgets the snapshots of a savepoint that was not released."""
        for state, names in self._lent.items():
            if (instance := state.object) is not None and instance in session:
                session.expire(instance, names)
                # Restore this flag, or `Session.get` would return the object without loading it.
                state.expired |= state in self._wholly_expired
        self._lent, self._wholly_expired = {}, set()
        if transaction in self._first:
            del self._snapshots.taken[self._first.pop(transaction) :]
            self._next_to_lend = min(self._next_to_lend, len(self._snapshots.taken))
            while self._with_queues and self._with_queues[-1][0] >= len(self._snapshots.taken):
                _, row = self._with_queues.pop()
                row.unmapped = None
