"""Runs the `before_commit` listeners of oncekey's own session ahead of the real commit (protocol rule Q16).

A commit runs them before it flushes, so many look for their work in `Session.new` or `Session.dirty`. oncekey flushes
long before its commit, which would leave them nothing to find.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from sqlalchemy.orm import Session

from oncekey._drivers.sqlalchemy.late_work import LateWork
from oncekey._drivers.sqlalchemy.listeners import before_commit_listeners
from oncekey._drivers.sqlalchemy.objects import flush_all, needs_flush
from oncekey._drivers.sqlalchemy.state import state_of


def prepare(session: Session) -> None:
    """Does what a commit does first: runs the application's `before_commit` listeners, and then flushes."""
    state = state_of(session)
    state.is_prepared = False  # If a listener raises and the application catches that, the listeners must run again.
    listeners = before_commit_listeners(session)
    for listener in listeners:
        listener(session)
    flush_all(session)
    state.is_prepared = not session.in_nested_transaction()
    if listeners and state.late_work is None:
        state.late_work = LateWork(state.connections)
    if state.late_work is not None:
        state.late_work.reset(session)


def needs_preparation(session: Session) -> bool:
    """Returns whether `prepare` has work to do before oncekey's commit."""
    return _has_unseen_work(session) or (not state_of(session).is_prepared and bool(before_commit_listeners(session)))


def _has_unseen_work(session: Session) -> bool:
    """Returns whether the session has changes to flush, or other work that `prepare` has not shown its listeners."""
    late_work = state_of(session).late_work
    return needs_flush(session) or (late_work is not None and late_work.exists(session))


@contextmanager
def skipping_before_commit(session: Session) -> Iterator[None]:
    """Skips the next `before_commit` event, whose listeners `prepare` has run. SQLAlchemy has no public way to do so.

    The listeners are back as soon as that event has passed, because an `after_commit` listener may add or remove one.
    """
    dispatch: Any = session.dispatch
    listeners = dispatch.before_commit

    def skip(_: Session) -> None:
        dispatch.before_commit = listeners
        if _has_unseen_work(session):  # A subclass's `commit` can add work before it calls SQLAlchemy's.
            listeners(session)

    if before_commit_listeners(session):
        dispatch.before_commit = skip
    try:
        yield
    finally:
        if dispatch.before_commit is skip:
            dispatch.before_commit = listeners
