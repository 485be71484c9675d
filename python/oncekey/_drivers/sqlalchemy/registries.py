"""Finds the session behind a `scoped_session`, and recognizes the sessions that a thread-local one holds.

It recognizes only those that a registry has handed out since this module was imported.
"""

import os
from contextlib import suppress
from contextvars import Context
from threading import current_thread
from typing import Any, TypeGuard

from sqlalchemy.orm import Session
from sqlalchemy.util import ScopedRegistry, ThreadLocalRegistry

# An attribute of a session, which is set once a registry has handed the session out. It holds the result of
# `_find_slot`. A key of `Session.info` would be visible to the application, and would fail on a test's mock.
_SLOT = "_oncekey_registry_slot"


def unwrap(source: Any) -> Session | None:
    """Returns the synchronous session behind a registry, an asynchronous session or a proxy, or None for a mock."""
    if _is_real(source):
        return source
    if isinstance(registry := getattr(source, "registry", None), ScopedRegistry):
        source = registry()
    session = getattr(source, "sync_session", source)
    if not _is_real(session):
        # A proxy passes this lookup on, and returns a method that is bound to its session, or a wrapper of that method.
        method = getattr(session, "in_transaction", None)
        session = getattr(getattr(method, "__wrapped__", method), "__self__", None)
    return session if _is_real(session) else None


def _is_real(session: object) -> TypeGuard[Session]:
    """Unlike `isinstance`, this is false for a mock or a proxy that only claims the class."""
    return issubclass(type(session), Session)


def is_thread_local(session: Session) -> bool:
    """Returns whether a registry holds `session` for a thread, so that the thread's next request would get it too."""
    slot = vars(session).get(_SLOT)
    if slot is None:
        return False
    sessions, key = slot
    return sessions.get(key) is session


def _find_slot(registry: Any) -> tuple[dict[Any, Any], object] | None:
    """Returns the dictionary and the key under which `registry` keeps this thread's session.

    Any thread can look there later, whereas the registry's methods answer only for the calling thread. Returns None if
    the registry is not keyed by thread.
    """
    if isinstance(registry, ThreadLocalRegistry):
        return vars(registry.registry), "value"
    scope = registry.scopefunc()
    return (registry.registry, scope) if _is_keyed_by_thread(registry, scope) else None


def _is_keyed_by_thread(registry: Any, scope: object) -> bool:
    thread = current_thread()
    shared = (thread, id(thread), thread.ident, thread.native_id, thread.name, os.getpid())
    # A greenlet without a parent is a thread's main one, in which all of that thread's requests run.
    if all(key in shared or getattr(key, "parent", 0) is None for key in (scope if type(scope) is tuple else [scope])):
        # Ask again without the request's context variables, because a request's number can equal a thread's ID.
        with suppress(Exception):
            return bool(Context().run(registry.scopefunc) == scope)
    return False


def _mark_sessions(registry_class: Any) -> None:
    """Wraps a registry's lookup, because a session does not know its registry, and SQLAlchemy has no event for this."""
    look_up = registry_class.__call__

    def look_up_and_mark(registry: Any) -> Any:
        found = look_up(registry)
        if isinstance(found, Session):
            # Mark the session again if it has left its slot, because the application has put it into another.
            has_moved = vars(found).get(_SLOT) is not None and not is_thread_local(found)
            if has_moved or _SLOT not in vars(found):
                vars(found)[_SLOT] = _find_slot(registry)
        return found

    registry_class.__call__ = look_up_and_mark


_mark_sessions(ThreadLocalRegistry)
_mark_sessions(ScopedRegistry)
