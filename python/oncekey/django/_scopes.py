"""A scope function for Django's and REST Framework's users."""

import copy
from typing import Any

from django.apps import apps
from django.contrib.auth import get_user_model
from django.db import connections
from django.http import HttpRequest

from oncekey._operation import Scope, ScopePart
from oncekey.django._settings import configuration


def authenticated_user(request: Any) -> Scope | None:
    """Returns the ID of the signed-in user, or None. With django-tenants, it returns `(schema, ID)`.

    For a REST Framework view that `ONCEKEY["PATHS"]` protects, it runs the view's authentication classes, so a
    revoked token gets no replay. The view then runs them again.
    """
    user = _rest_framework_user(request) if _is_before_rest_framework(request) else getattr(request, "user", None)
    if user is None or not user.is_authenticated:
        return None
    user_id: ScopePart = user.pk if hasattr(user, "pk") else user.id
    parts = [user_id]
    if not apps.is_installed("django.contrib.auth") or not isinstance(user, get_user_model()):
        # Another kind of caller, such as an API key, can have the same ID as a user.
        parts.insert(0, user.__class__.__name__)
    schema = getattr(connections[configuration().alias], "schema_name", None)
    if schema is not None:
        parts.insert(0, schema)
    return tuple(parts)


def _is_before_rest_framework(request: Any) -> bool:
    if not isinstance(request, HttpRequest) or request.resolver_match is None:
        return False
    return hasattr(getattr(request.resolver_match.func, "cls", None), "get_authenticators")


def _rest_framework_user(request: Any) -> Any:
    from rest_framework.exceptions import APIException  # The package is optional.

    match = request.resolver_match
    view = match.func.cls(**match.func.initkwargs)
    view.action_map = getattr(match.func, "actions", {})
    # Authentication sets `user` on the request, and the view's session authentication would then trust that.
    view.setup(copy.copy(request), *match.args, **match.kwargs)
    view.request = view.initialize_request(view.request, *match.args, **match.kwargs)
    try:
        return view.request.user
    except APIException:
        return None
