"""Marks the sessions that a thread-local `scoped_session` hands out, from the time this module is imported."""

import os
from contextlib import suppress
from contextvars import Context
from threading import current_thread
from typing import Any

from sqlalchemy.orm import Session
from sqlalchemy.util import ScopedRegistry, ThreadLocalRegistry

# An attribute of a session, which is set once a registry has handed the session out. A key of `Session.info` would be
# visible to the application, and would fail on a test's mock.
IS_THREAD_LOCAL = "_oncekey_is_thread_local"


def _is_keyed_by_thread(registry: Any) -> bool:
    if isinstance(registry, ThreadLocalRegistry):
        return True
    scope, thread = registry.scopefunc(), current_thread()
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
        if isinstance(found, Session) and IS_THREAD_LOCAL not in vars(found):
            vars(found)[IS_THREAD_LOCAL] = _is_keyed_by_thread(registry)
        return found

    registry_class.__call__ = look_up_and_mark


_mark_sessions(ThreadLocalRegistry)
_mark_sessions(ScopedRegistry)
