"""The mixin and the decorator, which claim the key after a view's own access checks."""

from collections.abc import Callable, Mapping
from functools import wraps
from typing import Any, ClassVar, TypeVar, Unpack, cast

from asgiref.sync import iscoroutinefunction, sync_to_async
from django.http import HttpResponse
from django.views import View

from oncekey._attempt import Scope
from oncekey._database import run_sync
from oncekey._errors import ConfigurationError
from oncekey._http import SAFE_METHODS, Exchange, respond_without_key
from oncekey._options import RouteOptions, Settings
from oncekey.django import _conf
from oncekey.django._middleware import EXCHANGE, has_key, to_django

ViewT = TypeVar("ViewT", bound=Callable[..., Any])


# Marks a function that `idempotent` has decorated.
_IS_PROTECTED = "_oncekey_is_protected"


def _claim(request: Any, scope: Callable[[Any], Scope | None], options: Mapping[str, Any]) -> HttpResponse | None:
    """Claims the request's key. Returns None if the view may run, and otherwise what it must return instead."""
    if request.method in SAFE_METHODS:
        return None
    settings = _conf.load()[1].update(options, RouteOptions) if options else _conf.load()[1]
    route = "/" + getattr(request.resolver_match, "route", "").removeprefix("^").removesuffix("$")
    if not has_key(request, settings.key_header, or_claim=settings.gateway):
        reply = respond_without_key(request.method, settings, route)
        return None if reply is None else to_django(reply)
    exchange: Exchange | None = getattr(request, EXCHANGE, None)
    if exchange is None:
        raise ConfigurationError(
            "add oncekey.django.IdempotencyMiddleware to MIDDLEWARE; in tests, use a client, not a request factory"
        )
    if not exchange.has_claimed:
        exchange.route, exchange.settings = route, settings
    if run_sync(exchange.claim(scope(request))) == "execute":
        return None
    exchange.stop()
    return HttpResponse()  # The middleware replaces it.


def idempotent(*, scope: Callable[[Any], Scope | None], **options: Unpack[RouteOptions]) -> Callable[[ViewT], ViewT]:
    """Makes a view function execute each operation once.

    `scope` gets the request and returns the ID of the account that owns the key: a `str`, an `int` or a
    `UUID`. If it returns None, the request is refused.

    Put this decorator below those that check access, such as `login_required` and `api_view`, so that
    they also run before a replay. Apply it to a method with Django's `method_decorator`.
    """
    Settings().update(options, RouteOptions)

    def decorate(view: ViewT) -> ViewT:
        # Django's access decorators set `login_url`. Class-based views check access in `dispatch`.
        if hasattr(view, "login_url") or hasattr(view, "view_class") or getattr(view, "__name__", "") == "dispatch":
            name = getattr(view, "view_class", view).__name__
            raise ConfigurationError(
                f"@idempotent would replay responses before {name} checks access; "
                "make it the innermost decorator of the function or the `post` method that does the work"
            )

        def sync_view(request: Any, *args: Any, **kwargs: Any) -> Any:
            return _claim(request, scope, options) or view(request, *args, **kwargs)

        async def async_view(request: Any, *args: Any, **kwargs: Any) -> Any:
            return await sync_to_async(_claim)(request, scope, options) or await view(request, *args, **kwargs)

        protected = wraps(view)(async_view if iscoroutinefunction(view) else sync_view)
        setattr(protected, _IS_PROTECTED, True)
        return cast(ViewT, protected)

    return decorate


class IdempotentMixin:
    """Makes the writing methods of a REST Framework view or viewset execute each operation once.

    List it before the view class, and define `get_idempotency_scope(self, request)`. That method returns
    the ID of the account that owns the key, such as `request.user.pk`, or None to refuse the request.

    An action that has its own `idempotent` decorator uses that one's scope and options.

    Authentication, permissions and throttles also run before a replay. Object permissions do not,
    because the handler checks them.
    """

    idempotency_options: ClassVar[RouteOptions] = {}
    """Options that differ from the `ONCEKEY` setting."""

    def __init_subclass__(cls, **kwargs: Any) -> None:
        super().__init_subclass__(**kwargs)
        Settings().update(cls.idempotency_options, RouteOptions)
        if issubclass(cls, View):
            api_view = next((base for base in cls.__mro__ if base.__module__ == "rest_framework.views"), None)
            if api_view is None:
                raise ConfigurationError(f"{cls.__name__} is not a REST Framework view; use @idempotent instead")
            if cls.__mro__.index(api_view) < cls.__mro__.index(IdempotentMixin):
                raise ConfigurationError(f"list IdempotentMixin before the view class in the bases of {cls.__name__}")

    def initial(self, request: Any, *args: Any, **kwargs: Any) -> None:
        super().initial(request, *args, **kwargs)  # type: ignore[misc]
        # REST Framework looks the handler up after this method, so it follows a subclass's own checks too.
        name = request.method.lower()
        handler = getattr(self, name, None)
        if request.method not in SAFE_METHODS and handler and not hasattr(handler, _IS_PROTECTED):
            scope = getattr(self, "get_idempotency_scope", None)
            if scope is None:
                raise ConfigurationError(f"{type(self).__name__} must define get_idempotency_scope(self, request)")

            def protected_handler(*args: Any, **kwargs: Any) -> Any:
                return _claim(request, scope, self.idempotency_options) or handler(*args, **kwargs)

            setattr(self, name, protected_handler)
