"""Scope functions for Django's and REST Framework's users, and for guests."""

import hashlib
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from inspect import isawaitable
from typing import Any

from asgiref.sync import async_to_sync
from django.apps import apps
from django.contrib.auth import SESSION_KEY, get_user_model
from django.core.exceptions import PermissionDenied
from django.db import connections, transaction
from django.db.models import Model
from django.http import Http404, HttpRequest

from oncekey._coroutines import resolve
from oncekey._operation import Scope, ScopePart
from oncekey.django._messages import keep_body
from oncekey.django._settings import configuration
from oncekey.django._state import Skipped
from oncekey.django._visitors import visitor_id


def authenticated_user(request: Any) -> Scope | None:
    """Returns the ID of the signed-in user, or None. With django-tenants, it returns `(schema, ID)`.

    For a REST Framework view that `ONCEKEY["PATHS"]` protects, it runs the view's authentication classes, so a
    revoked token gets no replay. If they refuse the request, that is its answer. Otherwise the view runs them again.
    """
    return _scope_of_user(_authenticated(request))


def visitor(request: Any) -> Scope | None:
    """Returns the ID of the browser, for views that guests use too. It needs `VisitorMiddleware`.

    Unlike the user or the session, it stays the same if the view signs the caller in or out by a cookie, so a retry
    still finds its operation. That cookie must be Django's session, or one that a REST Framework authentication class
    reads, which is found out by running that class once more without cookies. Users who share a browser therefore
    share a scope.

    Other callers, such as those with a token in a header, get the scope of `authenticated_user`. If a guest becomes
    such a caller between two attempts, the retry executes again.
    """
    authenticated = _authenticated(request)
    user = _scope_of_user(authenticated)
    browser = visitor_id(request)
    if browser is None or (user is not None and not _is_signed_in_by_cookie(authenticated, user_id=user[-1])):
        return user
    # Operators can see a scope, and the cookie would let them ask for replays.
    return _in_tenant("[visitor]", hashlib.sha256(browser.encode()).hexdigest())


def _authenticated(request: Any) -> Any:
    """Returns the request with its `user`, as the view will get it, or None if the view is going to refuse it."""
    return _rest_framework_request(request) if _is_before_rest_framework(request) else request


def _scope_of_user(request: Any) -> tuple[ScopePart, ...] | None:
    user = getattr(request, "user", None)
    if user is None or not user.is_authenticated:
        return None
    user_id: ScopePart = user.pk if hasattr(user, "pk") else user.id
    parts = [user_id]
    if not apps.is_installed("django.contrib.auth") or not isinstance(user, get_user_model()):
        # Another kind of caller, such as an API key, can have the same ID as a user.
        parts.insert(0, _kind_of(user))
    return _in_tenant(*parts)


def _is_signed_in_by_cookie(request: Any, user_id: ScopePart) -> bool:
    """A cookie can arrive or expire between two attempts, whereas a client sends its token with each."""
    scheme = str(request.META.get("HTTP_AUTHORIZATION") or "").partition(" ")[0].lower()
    # Browsers send Basic credentials by themselves, as to a proxy that guards the whole site.
    if scheme not in ("", "basic"):
        return False
    return getattr(request, "session", {}).get(SESSION_KEY) == str(user_id) or _authenticator_needs_cookies(request)


def _authenticator_needs_cookies(request: Any) -> bool:
    """Tries REST Framework's authenticator again without cookies, because it does not say what it has read."""
    authenticator = getattr(request, "successful_authenticator", None)
    if authenticator is None:
        return False
    duplicate = _copy(request)
    duplicate.COOKIES = {}
    if hasattr(request, "session"):
        duplicate.session = request.session.__class__()
    try:
        with _savepoints():
            return authenticator.authenticate(duplicate) is None
    except Exception:
        return False  # It has found other credentials, or it admits no guests.


@contextmanager
def _savepoints() -> Iterator[None]:
    """Keeps a failure in the block from breaking the transactions that are open."""
    with ExitStack() as stack:
        for connection in connections.all(initialized_only=True):
            if connection.in_atomic_block:
                stack.enter_context(transaction.atomic(connection.alias))
        yield


def _copy(request: Any) -> Any:
    """`copy.copy` would drop the request's `environ` in Django 4.2.0."""
    duplicate = object.__new__(type(request))
    vars(duplicate).update(vars(request))
    return duplicate


def _in_tenant(*parts: ScopePart) -> tuple[ScopePart, ...]:
    schema = getattr(connections[configuration().alias], "schema_name", None)
    return parts if schema is None else (schema, *parts)


def _kind_of(caller: Any) -> str:
    """Two applications can have classes of the same name. A model's label stays the same if its module moves."""
    cls = caller.__class__  # Unlike `type`, it sees through a lazy object.
    return cls._meta.label if issubclass(cls, Model) else f"{cls.__module__}.{cls.__qualname__}"


def _is_before_rest_framework(request: Any) -> bool:
    if not isinstance(request, HttpRequest) or request.resolver_match is None:
        return False
    return hasattr(getattr(request.resolver_match.func, "cls", None), "get_authenticators")


def _rest_framework_request(request: Any) -> Any:
    from rest_framework.exceptions import APIException  # The package is optional.

    match = request.resolver_match
    view = match.func.cls(**match.func.initkwargs)
    view.action_map = getattr(match.func, "actions", {})
    is_body_kept = keep_body(request, configuration().settings.max_request_size)
    # Authentication sets `user` on the request, and the view's session authentication would then trust that.
    duplicate = _copy(request)
    if not is_body_kept:
        duplicate.META = {**request.META, "CONTENT_LENGTH": "0"}  # The stream can be read only once, by the view.
    view.setup(duplicate, *match.args, **match.kwargs)
    view.request = api_request = view.initialize_request(duplicate, *match.args, **match.kwargs)
    try:
        # These steps precede authentication in the view's `initial`.
        view.format_kwarg = view.get_format_suffix(**match.kwargs)
        api_request.accepted_renderer, api_request.accepted_media_type = view.perform_content_negotiation(api_request)
        version = view.determine_version(api_request, *match.args, **match.kwargs)
        api_request.version, api_request.versioning_scheme = version
        _authenticate_or_refuse(view, api_request, duplicate)
        return api_request
    except (APIException, Http404, PermissionDenied):
        return None  # The view will raise it too.


def _authenticate_or_refuse(view: Any, api_request: Any, request: Any) -> None:
    """Has the view answer a failure. If that were only temporary, a second try would succeed without a claim."""
    from rest_framework.exceptions import APIException

    try:
        view.perform_authentication(api_request)
        return
    except (APIException, Http404, PermissionDenied) as error:
        failure = error

    def fail(*_: object, **__: object) -> None:
        raise failure

    view.perform_authentication = fail
    setattr(view, request.method.lower(), fail)
    # The exception handler rolls back the innermost block, which must not be a test's.
    with _savepoints():
        response = view.dispatch(request, *view.args, **view.kwargs)
        if isawaitable(response):
            response = async_to_sync(resolve)(response)
    raise Skipped(response.render() if hasattr(response, "render") else response)
