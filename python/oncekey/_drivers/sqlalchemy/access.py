"""Asks `rules.py` what a session may do for its caller, and carries that decision out."""

from functools import partial

from sqlalchemy import Connection, event
from sqlalchemy.orm import Session

from oncekey._drivers import base
from oncekey._drivers.sql_text import is_write
from oncekey._drivers.sqlalchemy.callers import find_caller
from oncekey._drivers.sqlalchemy.refusals import Refusal
from oncekey._drivers.sqlalchemy.rules import FATAL, SEPARATE, Action, Permission, Role, decide
from oncekey._drivers.sqlalchemy.state import SessionState, state_of
from oncekey._errors import TransactionError


def check(session: Session, action: Action) -> SessionState:
    """Makes the session join oncekey's transaction if `action` needs that, and returns the session's state.

    Raises `TransactionError` if the action is refused.
    """
    state = state_of(session)
    # Leave a transaction that has ended, or a new change would count as a write that was lost with it. SQLAlchemy does
    # not let a transaction close while it commits.
    if state.unit is not None and action is not Action.COMMIT and state.unit.is_obsolete():
        state.unit.leave()
    role = state.role
    caller, host = find_caller(session, state, action)
    verdict = decide(role, caller, action, has_lost_lock=state.has_lost_lock)
    if isinstance(verdict, Refusal):
        raise _report(verdict, state, None if host is None else host.adapter) from None
    if verdict is Permission.JOIN and role is Role.IDLE and host is not None:
        if session.in_transaction():
            host.add_unit(session)
        elif session.autobegin:
            session.begin()  # `after_transaction_create` calls this function again, which then adds the unit.
    elif role in SEPARATE and decide(role, caller, Action.WRITE) is not Permission.ALLOW:
        guard_statements(session)
    return state


def _report(refusal: Refusal, state: SessionState, callers: base.Connection | None) -> TransactionError:
    """Returns the error to raise. If the refusal is fatal, it fails the session's operation and the caller's."""
    error = refusal.error()
    if refusal in FATAL:
        joined = None if state.unit is None else state.unit.units.adapter
        for adapter in (*state.adapters[-1:], joined, callers):
            if adapter is not None:
                adapter.usage_error = error
    return error


def guard_statements(session: Session) -> None:
    """Checks each statement on a `JoiningSession`'s own connections, because not every write has a session event.

    A listener slows its connection down. So this is called only once a write would be refused, or when the application
    takes the connection, on which it can then write without the session.
    """
    state = state_of(session)
    if state.role not in SEPARATE or isinstance(session.bind, Connection):
        return
    for connection in state.connections:
        if connection not in state.guarded_connections:
            event.listen(connection, "before_cursor_execute", partial(_check_statement, session))
    state.guarded_connections = state.connections


def _check_statement(session: Session, connection: Connection, _cursor: object, statement: str, *_: object) -> None:
    state = state_of(session)
    if state.role not in SEPARATE:
        return  # oncekey has taken the session's transaction over, or the connection has outlasted it.
    caller, host = find_caller(session, state, Action.WRITE)
    if decide(state.role, caller, Action.WRITE) is Permission.ALLOW:
        return
    # A test's fixture can give every session one connection.
    if host is None or connection not in host.adapter.binds():
        check(session, Action.WRITE if is_write(statement) else Action.READ)
