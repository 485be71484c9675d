"""What a protected request does with Django's session."""

import hashlib
from functools import cache
from typing import Any

from django.conf import settings as django_settings
from django.contrib.sessions.backends.base import SessionBase
from django.contrib.sessions.middleware import SessionMiddleware
from django.http import HttpRequest
from django.utils.module_loading import import_string

from oncekey._errors import logger


def hide_session_key(request: HttpRequest, scope: object) -> object:
    """Replaces a session key in a scope with its hash.

    Django accepts any cookie value as a session key, so a stranger could otherwise set the cookie to a user's ID and
    share that user's scope. Also, a real session key is a credential, and operators can see scopes.
    """
    session_key = request.COOKIES.get(django_settings.SESSION_COOKIE_NAME)
    parts = scope if isinstance(scope, tuple) else (scope,)
    if not session_key or session_key not in parts:
        return scope
    _report_session_scope()
    digest = hashlib.sha256(session_key.encode()).hexdigest()
    return tuple(f"[session] {digest}" if part == session_key else part for part in parts)


@cache
def _report_session_scope() -> None:
    logger.error(
        "a scope contains the session key, which changes when a view signs its caller in or out, so a retry would "
        "execute again; use the scope oncekey.django.visitor for guests"
    )


def save_session(request: HttpRequest, response: Any) -> None:
    """Saves the session now, and sets its cookie on `response`.

    Otherwise SessionMiddleware would do that only after oncekey has recorded the response.
    """
    if hasattr(request, "session"):
        for cls in _session_middleware(tuple(django_settings.MIDDLEWARE)):
            cls(lambda _: response).process_response(request, response)


@cache
def _session_middleware(paths: tuple[str, ...]) -> list[type[SessionMiddleware]]:
    classes = map(import_string, paths)
    return [cls for cls in classes if isinstance(cls, type) and issubclass(cls, SessionMiddleware)]


def discard_session(request: Any) -> None:
    """Keeps SessionMiddleware from saving the session or changing its cookie, when oncekey answers for the view.

    A duplicate may have loaded its session before the first request changed it. Under `SESSION_SAVE_EVERY_REQUEST`, it
    would save that stale copy, and for example bring back a cart that has already been ordered.
    """
    if isinstance(getattr(request, "session", None), SessionBase):
        request.session = _UnsavedSession(request.session)
        # Hide the session cookie from SessionMiddleware. `_UnsavedSession` reports itself as empty, so the middleware
        # would otherwise delete the browser's cookie.
        request.COOKIES = {**request.COOKIES}
        request.COOKIES.pop(django_settings.SESSION_COOKIE_NAME, None)


class _UnsavedSession(SessionBase):
    """A copy of a session that is never saved. Other middleware can still read and change it."""

    def __init__(self, original: SessionBase) -> None:
        super().__init__(original.session_key)
        self.accessed = original.accessed
        self._original = original

    def load(self) -> dict[str, Any]:
        return dict(self._original.items())

    def is_empty(self) -> bool:
        return True  # SessionMiddleware does not save a session that is empty.

    def exists(self, session_key: str) -> bool:
        return False

    def create(self) -> None: ...

    def save(self, must_create: bool = False) -> None: ...

    def delete(self, session_key: str | None = None) -> None: ...
