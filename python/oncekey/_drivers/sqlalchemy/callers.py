"""Finds out where the code runs that uses a session: inside oncekey's transaction, outside it, or after its end."""

import sys
from asyncio import all_tasks
from collections.abc import Callable
from weakref import WeakSet

from sqlalchemy.orm import Session

from oncekey._drivers.base import Connection, enclosing_transactions, handlers_connection, running_task
from oncekey._drivers.sqlalchemy.joining.host import Host
from oncekey._drivers.sqlalchemy.registries import is_thread_local
from oncekey._drivers.sqlalchemy.rules import Action, Caller
from oncekey._drivers.sqlalchemy.state import SessionState, state_of

# The caller, and the host of the transaction that it runs in, if a session could join that.
_Found = tuple[Caller, Host | None]

has_joining_sessions = False
"""Whether this process has used a `JoiningSession`. Otherwise no rollback needs to search the tasks."""


def find_caller(session: Session, state: SessionState, action: Action) -> _Found:
    if state.is_leftover is not None and state.is_leftover():
        if state.is_abandoned:
            return Caller.ABANDONED, None
        if action is Action.COMMIT_OR_FLUSH:
            return Caller.LEFTOVER, None
    if not state.can_join:
        return Caller.OUTSIDE, None
    transactions = enclosing_transactions()
    if state.unit is not None and any(each is state.unit.units.adapter for each, _ in transactions):
        return Caller.INSIDE, None
    # Look for no further transaction if oncekey has begun one on this very session.
    is_own = state.adapters or state.is_committing
    caller, host = _find_joinable(transactions) if transactions and not is_own else (Caller.OUTSIDE, None)
    if state.unit is None:
        return caller, host
    if not state.unit.units.is_open:
        return caller, None  # The caller's operation has no part in what the session has lost.
    if caller is Caller.INSIDE or (caller is Caller.OUTSIDE and is_thread_local(session)):
        return Caller.OTHER_OPERATION, host
    return caller, None


def _find_joinable(transactions: list[tuple[Connection, bool]]) -> _Found:
    """Looks for the innermost of the caller's transactions that a session can join."""
    joinable = []
    for adapter, has_failed in transactions:
        # Recognize SQLAlchemy's adapters by their host. Their classes import this module.
        host: Host | None = getattr(adapter, "host", None)
        if host is None:
            if has_failed or adapter.in_transaction():
                return Caller.OTHER_DRIVER, None
        elif host.accepts_units:
            # Skip a session that has itself joined a transaction, which follows in this list.
            if not isinstance(own := host.adapter.synchronous, Session) or state_of(own).unit is None:
                joinable.append(host)
        elif has_failed or (host.is_leftover is not None and host.is_leftover()):
            return Caller.LEFTOVER, None
    if not joinable:
        return Caller.OUTSIDE, None
    # Take the outermost adapter of a session or a connection, because `once(join=True)` only sets a savepoint on it.
    return Caller.INSIDE, [each for each in joinable if each.adapter.synchronous is joinable[0].adapter.synchronous][-1]


def recognize_leftovers(connection: Connection, has_context: Callable[[], bool]) -> Callable[[], bool]:
    """Returns a host's `is_leftover`. `has_context` tells whether the caller has the failed handler's context."""
    if sys.version_info < (3, 12) or not connection.is_async or not has_joining_sessions:
        return has_context
    tasks = WeakSet(task for task in all_tasks() if task.get_context().get(handlers_connection) is connection)

    def is_leftover() -> bool:
        # Exempt tasks once the handler's own have ended. A scheduler's timer can inherit the handler's context, and
        # pass it to every later job.
        if running_task() and all(task.done() for task in tasks):
            return False
        return has_context()

    return is_leftover
