"""Stands in for a joined session's commit, for `commit_or_flush`. `JoiningSession` says when its listeners run."""

from collections.abc import Callable
from functools import partial

from sqlalchemy.orm import Session

from oncekey._drivers.sqlalchemy.callbacks import Callback
from oncekey._drivers.sqlalchemy.joining.units import Unit
from oncekey._drivers.sqlalchemy.listeners import has_commit_listeners
from oncekey._drivers.sqlalchemy.objects import flush_all
from oncekey._drivers.sqlalchemy.queues import TRANSACTION_EVENTS


class UnitCommitter:
    """Does what a joined session's commit would, but keeps `then` and `after_commit` for oncekey's commit.

    It does not call `commit`, whose `after_commit` listeners could queue a task for rows that never commit.
    """

    def __init__(self, unit: Unit) -> None:
        self._unit = unit
        self._session: Session = unit.session
        self._adapter = unit.units.adapter

    async def arequest_commit(self, callback: Callback | None) -> None:
        await self._adapter.call(lambda: self.request_commit(callback))

    def request_commit(self, callback: Callback | None) -> None:
        session = self._session
        self._flush()
        callbacks = self._release(callback)
        restore = self._unit.units.objects.note_commit(session) if callbacks else None
        if session.expire_on_commit:
            session.expire_all()
        self._adapter.is_commit_requested = True
        for each in callbacks:
            self._adapter.defer(each if restore is None else partial(_call_with_objects, each, restore))

    def _flush(self) -> None:
        """Releases the session's inner savepoints, runs its `before_commit` listeners, and flushes."""
        session, unit = self._session, self._unit
        if not session.is_active:
            session.connection()  # Raises SQLAlchemy's error about the failed flush.
        # SQLAlchemy itself calls the `after_commit` listeners when it releases one of these savepoints.
        while (savepoint := session.get_nested_transaction()) is not None:
            savepoint.commit()
        unit.queues.before_listeners(session)
        unit.is_committing = True
        try:
            session.dispatch.before_commit(session)
        finally:
            unit.is_committing = False
        unit.queues.after_commit_preparation(session)
        flush_all(session)

    def _release(self, callback: Callback | None) -> list[Callback]:
        """Ends the unit, and returns the callbacks that must wait for oncekey's commit."""
        session, unit = self._session, self._unit
        callbacks = [] if callback is None else [callback]
        notify = partial(session.dispatch.after_commit, session)
        has_listeners = has_commit_listeners(session)
        if has_listeners and self._adapter.commits_for_real:
            callbacks.insert(0, notify)
            # Watch the work that waits for those listeners, which oncekey's commit then checks.
            unit.units.queues[session] = unit.queues
            unit.queues.note_commit(session, TRANSACTION_EVENTS)
        unit.note_commit(has_callbacks=bool(callbacks))
        try:
            # Keep SQLAlchemy's order. The release fires `after_transaction_end`, whose listeners may empty a queue.
            if has_listeners and not self._adapter.commits_for_real:
                notify()
        finally:
            unit.release()
        return callbacks


def _call_with_objects(callback: Callable[[], object], restore: Callable[[], None]) -> object:
    restore()
    return callback()
