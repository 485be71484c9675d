"""Keeps the attributes of an object that SQLAlchemy does not map, such as an aggregate's list of unsent events."""

from collections import deque
from functools import partial
from typing import Any
from weakref import ref

from sqlalchemy.orm import InstanceState
from sqlalchemy.orm.attributes import instance_state

from oncekey._drivers.sqlalchemy.queues import queue_length

_EVENT_QUEUES = (list, set, deque)


def has_own_queue(instance: object) -> bool:
    """Returns whether an attribute that is not mapped holds items.

    A collection of ORM objects does not count. Keeping it would keep those in the session, with their old values.
    """
    mapped = instance_state(instance).manager
    for name, value in vars(instance).items():
        if name not in mapped and queue_length(value) and not _holds_objects(value):
            return True
    return False


def _holds_objects(collection: Any) -> bool:
    first = next(iter(collection.values() if isinstance(collection, dict) else collection))
    return hasattr(type(first), "__mapper__")


class UnmappedAttributes:
    """Keeps such attributes as they are when the application drops their object, without keeping that object alive."""

    def __init__(self, instance: object) -> None:
        # Share the object's own dictionary. A copy would still have the events that the application sends itself later.
        self._values = vars(instance)
        self._on_drop = ref(instance, partial(_remove_mapped, self._values, instance_state(instance)))
        self._committed: set[int] = set()  # The `id` of each item that was queued at the last `commit_or_flush`.

    def note_commit(self) -> None:
        self._committed = {
            id(item) for value in self._values.values() if type(value) in _EVENT_QUEUES for item in value
        }

    def copy_to(self, instance: object) -> None:
        """Call it only after the original has been dropped."""
        vars(instance).update(self._values)
        # Leave out what was queued after the object's last commit, for example in a savepoint that has rolled back.
        # Without oncekey, those events would have been dropped with the object.
        for name, value in self._values.items():
            if type(value) in _EVENT_QUEUES and not self._committed.issuperset(map(id, value)):
                vars(instance)[name] = type(value)(item for item in value if id(item) in self._committed)


def _remove_mapped(values: dict[str, object], state: InstanceState[Any], _: object) -> None:
    """Removes SQLAlchemy's entries from a dropped object's dictionary, which would keep its related objects alive."""
    for name, value in list(values.items()):
        if name in state.manager or value is state:
            del values[name]
