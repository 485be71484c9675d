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
from oncekey._http import SAFE_METHODS, Exchange, is_protected
from oncekey._options import RouteOptions, Settings
from oncekey.django._middleware import EXCHANGE

ViewT = TypeVar("ViewT", bound=Callable[..., Any])


def _may_run(request: Any, scope: Callable[[Any], Scope | None], options: Mapping[str, Any]) -> bool:
    """Claims the request's key and returns whether the view may run. If not, the middleware responds."""
    if request.method in SAFE_METHODS:
        return True
    exchange: Exchange | None = getattr(request, EXCHANGE, None)
    if exchange is None:
        raise ConfigurationError(
            "add oncekey.django.IdempotencyMiddleware to MIDDLEWARE; in tests, use a client, not a request factory"
        )
    if exchange.has_claimed:
        return exchange.is_executing
    exchange.route = "/" + request.resolver_match.route.removeprefix("^").removesuffix("$")
    if options:
        exchange.settings = exchange.settings.update(options, RouteOptions)
    if not is_protected(exchange.request, exchange.settings, exchange.route):
        return True
    if run_sync(exchange.claim(scope(request))) == "execute":
        return True
    exchange.stop()
    return False


def idempotent(*, scope: Callable[[Any], Scope | None], **options: Unpack[RouteOptions]) -> Callable[[ViewT], ViewT]:
    """Makes a view function execute each operation once.

    `scope` gets the request and returns the ID of the account that owns the key: a `str`, an `int` or a
    `UUID`. If it returns None, the request is refused.

    Put this decorator below those that check access, such as `login_required` and `api_view`, so that
    they also run before a replay. Apply it to a method with Django's `method_decorator`.
    """
    Settings().update(options, RouteOptions)

    def decorate(view: ViewT) -> ViewT:
        # Django's access decorators set `login_url`. Class-based views and `api_view` set `view_class`.
        if hasattr(view, "login_url") or hasattr(view, "view_class"):
            raise ConfigurationError(
                f"@idempotent would replay responses before {view.__name__} checks access; "
                "make it the innermost decorator of the function or method that does the work"
            )

        def sync_view(request: Any, *args: Any, **kwargs: Any) -> Any:
            return view(request, *args, **kwargs) if _may_run(request, scope, options) else HttpResponse()

        async def async_view(request: Any, *args: Any, **kwargs: Any) -> Any:
            may_run = await sync_to_async(_may_run)(request, scope, options)
            return await view(request, *args, **kwargs) if may_run else HttpResponse()

        return cast(ViewT, wraps(view)(async_view if iscoroutinefunction(view) else sync_view))

    return decorate


class IdempotentMixin:
    """Makes the writing methods of a REST Framework view or viewset execute each operation once.

    List it before the view class, and define `get_idempotency_scope(self, request)`. That method returns
    the ID of the account that owns the key, such as `request.user.pk`, or None to refuse the request.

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
        if request.method not in SAFE_METHODS and (handler := getattr(self, name, None)):
            scope = getattr(self, "get_idempotency_scope", None)
            if scope is None:
                raise ConfigurationError(f"{type(self).__name__} must define get_idempotency_scope(self, request)")

            def protected_handler(*args: Any, **kwargs: Any) -> Any:
                may_run = _may_run(request, scope, self.idempotency_options)
                return handler(*args, **kwargs) if may_run else HttpResponse()

            setattr(self, name, protected_handler)
