"""Scope functions for Django's and REST Framework's users, and for guests."""

import hashlib
from contextlib import ExitStack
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
from oncekey._once.operation import Scope, ScopePart
from oncekey.django._messages import keep_body
from oncekey.django._settings import configuration
from oncekey.django._state import Skipped
from oncekey.django._visitors import visitor_id


def authenticated_user(request: Any) -> Scope | None:
    """Returns the ID of the signed-in user, or None. With django-tenants, it returns `(schema, ID)`.

    For a REST Framework view that `ONCEKEY["PATHS"]` protects, this function runs the view's authentication classes, so
    a revoked token gets no replay. If those classes reject the request, the client gets the view's usual error. If they
    accept it, they run a second time in the view.
    """
    user = _rest_framework_user(request) if _is_before_rest_framework(request) else getattr(request, "user", None)
    if user is None or not user.is_authenticated:
        return None
    user_id: ScopePart = user.pk if hasattr(user, "pk") else user.id
    parts = [user_id]
    if not apps.is_installed("django.contrib.auth") or not isinstance(user, get_user_model()):
        # Add the caller's class to the scope. A caller that is not a user, such as an API key, can have the same ID as
        # a user.
        parts.insert(0, _kind_of(user))
    return _in_tenant(*parts)


def visitor(request: Any) -> Scope | None:
    """Returns the browser's ID, as the scope for views that also serve guests. It requires `VisitorMiddleware`.

    Unlike the user's ID or the session key, this ID stays the same if the view calls Django's `login` or `logout`, so a
    retry still finds its operation. Users who share a browser therefore share a scope.

    One client can hold the tokens of many accounts, so the scope depends on how the caller is authenticated:

    - A guest, or a user who is signed in through Django's session, gets the browser's scope.
    - A user with a token in the `Authorization` header gets the scope of `authenticated_user`, even with a session.
    - So does a user who is authenticated in another way, such as a JWT cookie, unless that user is also signed in
      through the session.

    **If the scope changes between two attempts, the retry runs the view again.** Even in one browser, that happens if a
    guest receives a token and sends it with the retry, or if the session of a user with a JWT cookie begins or ends.

    If the browser has no visitor cookie yet, its ID is derived from the session cookie. For a guest with neither
    cookie, this function returns None.

    A caller whom `authenticated_user` does not find counts as a guest. If you identify users with a scope function of
    your own, call that first, as in `ninja_scope(request) or visitor(request)`.
    """
    user = authenticated_user(request)
    browser = visitor_id(request)
    if browser is None or (isinstance(user, tuple) and _has_token(request, user_id=user[-1])):
        return user
    # Use a hash of the cookie. Operators can see scopes, and with the cookie itself they could get this visitor's
    # replays.
    return _in_tenant("[visitor]", hashlib.sha256(browser.encode()).hexdigest())


def _has_token(request: Any, user_id: ScopePart) -> bool:
    """Returns whether the caller has a token, or is signed in by anything other than Django's session.

    A token counts even if the caller has a session too. That session can begin or end between two attempts, which must
    not change the scope.
    """
    scheme = str(request.META.get("HTTP_AUTHORIZATION") or "").partition(" ")[0].lower()
    # Do not count Basic credentials as a token. Browsers send them automatically, as to a proxy that guards the site.
    return scheme not in ("", "basic") or getattr(request, "session", {}).get(SESSION_KEY) != str(user_id)


def _in_tenant(*parts: ScopePart) -> Scope:
    schema = getattr(connections[configuration().alias], "schema_name", None)
    return parts if schema is None else (schema, *parts)


def _kind_of(caller: Any) -> str:
    """Returns a name for the caller's class that is unique across Django apps.

    For a model, that is its label, which stays the same if the class moves to another module.
    """
    # Unlike `type(caller)`, this gives the real class behind a lazy object such as `request.user`.
    cls = caller.__class__
    return cls._meta.label if issubclass(cls, Model) else f"{cls.__module__}.{cls.__qualname__}"


def _is_before_rest_framework(request: Any) -> bool:
    if not isinstance(request, HttpRequest) or request.resolver_match is None:
        return False
    return hasattr(getattr(request.resolver_match.func, "cls", None), "get_authenticators")


def _rest_framework_user(request: Any) -> Any:
    """Runs a REST Framework view's authentication before the view itself, and returns the user."""
    from rest_framework.exceptions import APIException  # Imported here, because REST Framework is optional.

    match = request.resolver_match
    view = match.func.cls(**match.func.initkwargs)
    view.action_map = getattr(match.func, "actions", {})
    is_body_kept = keep_body(request, configuration().settings.max_request_size)
    # Authenticate on a copy of the request. Authentication sets `request.user`, and the view's `SessionAuthentication`
    # would later trust that user. Copy by hand, because `copy.copy` drops `environ` in Django 4.2.0.
    duplicate = object.__new__(type(request))
    vars(duplicate).update(vars(request))
    if not is_body_kept:
        # Hide the body from the copy. It is not cached, so it can be read only once, and the view needs it.
        duplicate.META = {**request.META, "CONTENT_LENGTH": "0"}
    view.setup(duplicate, *match.args, **match.kwargs)
    view.request = api_request = view.initialize_request(duplicate, *match.args, **match.kwargs)
    try:
        # Repeat the steps that come before authentication in `APIView.initial`, because authentication may rely on
        # them.
        view.format_kwarg = view.get_format_suffix(**match.kwargs)
        api_request.accepted_renderer, api_request.accepted_media_type = view.perform_content_negotiation(api_request)
        version = view.determine_version(api_request, *match.args, **match.kwargs)
        api_request.version, api_request.versioning_scheme = version
        _authenticate_or_refuse(view, api_request, duplicate)
        return api_request.user
    except (APIException, Http404, PermissionDenied):
        return None  # One of those steps failed. The view will raise the same error, and answer it.


def _authenticate_or_refuse(view: Any, api_request: Any, request: Any) -> None:
    """Runs the view's authentication. If that fails, raises `Skipped` with the view's error response.

    The view must not authenticate again. If the failure was temporary, the second try would succeed, and the handler
    would run without a claim.
    """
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
    with ExitStack() as savepoints:
        # Set a savepoint in each open transaction. REST Framework's exception handler marks the innermost atomic block
        # for rollback, and that must not be an enclosing block, such as a test's.
        for connection in connections.all(initialized_only=True):
            if connection.in_atomic_block:
                savepoints.enter_context(transaction.atomic(connection.alias))
        response = view.dispatch(request, *view.args, **view.kwargs)
        if isawaitable(response):
            response = async_to_sync(resolve)(response)
    raise Skipped(response.render() if hasattr(response, "render") else response)
