"""Idempotency keys for Django and Django REST Framework.

Add `oncekey.django` to `INSTALLED_APPS` and `oncekey.django.IdempotencyMiddleware` to the end of
`MIDDLEWARE`, run `migrate`, and mark the views with `IdempotentMixin` or `idempotent`.

The setting `ONCEKEY` is a dictionary of `oncekey.Options` in upper case. It can also have `DATABASE`, the
alias of the database to use.
"""

import asyncio
import os
import threading
import time
from collections.abc import Callable, Mapping
from functools import cache, wraps
from io import BytesIO
from typing import Any, ClassVar, TypeVar, Unpack, cast

from asgiref.sync import iscoroutinefunction, markcoroutinefunction, sync_to_async
from django.conf import settings as django_settings
from django.core.exceptions import RequestDataTooBig
from django.core.signals import request_finished, setting_changed
from django.db import DEFAULT_DB_ALIAS, close_old_connections, connections
from django.dispatch import receiver
from django.http import HttpRequest, HttpResponse, HttpResponseBase, RawPostDataException
from django.utils.encoding import escape_uri_path
from django.views import View

from oncekey import _shared
from oncekey._attempt import Attempt, Response, Scope
from oncekey._database import T, run_sync
from oncekey._drivers.django import database
from oncekey._errors import ConfigurationError
from oncekey._http import SAFE_METHODS, Exchange, Request, respond_without_key
from oncekey._options import RouteOptions, Settings
from oncekey._store import Store

__all__ = ["IdempotencyMiddleware", "IdempotentMixin", "idempotent"]

ViewT = TypeVar("ViewT", bound=Callable[..., Any])

# The attribute of a request that holds its `Exchange`, and the one that marks a function of `idempotent`.
_EXCHANGE = "_oncekey_exchange"
_IS_PROTECTED = "_oncekey_is_protected"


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
        handler = getattr(self, request.method.lower(), None)
        if request.method not in SAFE_METHODS and handler and not hasattr(handler, _IS_PROTECTED):
            if (scope := getattr(self, "get_idempotency_scope", None)) is None:
                raise ConfigurationError(f"{type(self).__name__} must define get_idempotency_scope(self, request)")

            def protected_handler(*args: Any, **kwargs: Any) -> Any:
                return _claim(request, scope, self.idempotency_options) or handler(*args, **kwargs)

            setattr(self, request.method.lower(), protected_handler)


def _claim(request: Any, scope: Callable[[Any], Scope | None], options: Mapping[str, Any]) -> HttpResponse | None:
    """Claims the request's key. Returns None if the view may run, and otherwise what it must return instead."""
    if request.method in SAFE_METHODS:
        return None
    settings = _configuration()[1].update(options, RouteOptions)
    route = "/" + getattr(request.resolver_match, "route", "").removeprefix("^").removesuffix("$")
    if not _has_key(request, settings.key_header, or_claim=settings.gateway):
        return _to_django(reply) if (reply := respond_without_key(request.method, settings, route)) else None
    if (exchange := getattr(request, _EXCHANGE, None)) is None:
        raise ConfigurationError(
            "add oncekey.django.IdempotencyMiddleware to MIDDLEWARE; in tests, use a client, not a request factory"
        )
    if exchange.state is None:
        exchange.route, exchange.settings = route, settings
    if run_sync(exchange.claim(scope(request))) == "claimed":
        return None
    exchange.is_stopped = True
    return HttpResponse()  # The middleware replaces it.


class IdempotencyMiddleware:
    """Commits a protected view's writes together with its rendered response. It belongs last in `MIDDLEWARE`."""

    sync_capable = async_capable = True

    def __init__(self, get_response: Callable[[HttpRequest], Any]) -> None:
        self.get_response = get_response
        self._is_async = iscoroutinefunction(get_response)
        if self._is_async:
            markcoroutinefunction(self)

    def __call__(self, request: HttpRequest) -> Any:
        _start_sweeper()
        # A single view may have the `gateway` option.
        if request.method in SAFE_METHODS or not _has_key(request, _configuration()[1].key_header, or_claim=True):
            return self.get_response(request)
        return self._handle_to_the_end(request) if self._is_async else run_sync(self._handle(request))

    async def _handle_to_the_end(self, request: HttpRequest) -> HttpResponseBase:
        """Django cancels a request whose client has disconnected, but the operation must finish."""
        task = asyncio.ensure_future(self._handle(request))
        try:
            return await asyncio.shield(task)
        except asyncio.CancelledError:
            await asyncio.wait([task])
            raise

    async def _handle(self, request: HttpRequest) -> HttpResponseBase:
        exchange = await self._in_thread(_create_exchange, request)
        pristine = vars(request).copy()
        while True:
            token = _shared.current.set(exchange.attempt.shared)
            try:
                await self._in_thread(_begin_if_enclosed, exchange.attempt)
                response = await self.get_response(request) if self._is_async else self.get_response(request)
                reply = await self._in_thread(_finish, exchange, request, response)
            except BaseException:
                await self._in_thread(run_sync, exchange.abandon())
                raise
            finally:
                _shared.current.reset(token)
            if reply is not None:
                return reply
            exchange.restart()
            _rewind(request, pristine)

    async def _in_thread(self, function: Callable[..., T], *args: object) -> T:
        """Calls a function in the thread that has the request's database connection."""
        return await sync_to_async(function)(*args) if self._is_async else function(*args)


@cache
def _configuration() -> tuple[str, Settings]:
    """Returns the database's alias and the settings. Raises `ConfigurationError`."""
    options = {name.lower(): value for name, value in getattr(django_settings, "ONCEKEY", {}).items()}
    return options.pop("database", DEFAULT_DB_ALIAS), Settings().update(options)


setting_changed.connect(lambda **_: _configuration.cache_clear(), weak=False)


def _has_key(request: HttpRequest, key_header: str, *, or_claim: bool) -> bool:
    return key_header in request.headers or (or_claim and "Oncekey-Claim" in request.headers)


def _create_exchange(request: HttpRequest) -> Exchange:
    alias, settings = _configuration()
    store = Store(database(alias, adopts_atomic_blocks=not connections[alias].in_atomic_block), settings)
    target = request.method or "", escape_uri_path(request.path), request.META.get("QUERY_STRING", "")
    headers = [(name.lower().encode(), value.encode("latin-1", "replace")) for name, value in request.headers.items()]
    # Other middleware may parse a form before the view runs, after which the body cannot be read.
    exchange = Exchange(store, settings, Request(*target, headers, _read_body(request, settings.max_request_size)), "")
    setattr(request, _EXCHANGE, exchange)
    return exchange


def _begin_if_enclosed(attempt: Attempt) -> None:
    """Only before the view can the atomic blocks of a `TestCase` or of other middleware be told from the view's."""
    if connections[_configuration()[0]].in_atomic_block:
        run_sync(attempt.shared.begin())


def _rewind(request: HttpRequest, pristine: dict[str, Any]) -> None:
    """Undoes a view's changes to a request. REST Framework would take the `user` that it set for a session's."""
    vars(request).clear()
    vars(request).update(pristine)
    if "_body" in pristine:
        pristine["_stream"].seek(0)


def _read_body(request: HttpRequest, limit: int) -> bytes | None:
    """Returns None if the body is too large. That is an error only if the view turns out to be protected."""
    length = request.META.get("CONTENT_LENGTH") or "0"
    if length.isdecimal() and int(length) > limit:
        return None
    try:
        return request.body if len(request.body) <= limit else None
    except RequestDataTooBig:
        if request.content_type != "multipart/form-data" or length == "0":
            return None
        # Django's limit does not apply to uploaded files, unless the whole body is read. Ours has been checked.
        body = request.read(limit)
        vars(request).update(_body=body, _stream=BytesIO(body))
        return body
    except RawPostDataException:
        return _parsed_form(request)


def _parsed_form(request: HttpRequest) -> bytes:
    """Encodes a multipart form that earlier middleware has already consumed."""
    boundary = (request.content_params or {}).get("boundary", "").encode()
    parts = [(f'name="{name}"', value.encode()) for name, values in request.POST.lists() for value in values]
    for name, files in request.FILES.lists():
        for file in files:
            parts.append((f'name="{name}"; filename="{file.name}"', file.read()))
            file.seek(0)
    template = b"--%s\r\nContent-Disposition: form-data; %s\r\n\r\n%s\r\n"
    return b"".join(template % (boundary, names.encode(), content) for names, content in parts) + b"--%s--" % boundary


def _finish(exchange: Exchange, request: HttpRequest, response: HttpResponseBase) -> HttpResponseBase | None:
    """Returns the response to send, or None if the view must be called again."""
    if exchange.state is None:
        if exchange.attempt.shared.in_transaction:
            run_sync(exchange.attempt.commit(None, is_success=False))
        run_sync(exchange.close())
    elif not isinstance(response, HttpResponse):
        raise exchange.streaming_error()
    else:
        headers = [(name.lower(), value) for name, value in response.items()]
        original = Response(response.status_code, headers, response.content)
        if (reply := run_sync(exchange.finish(original))) is None:
            return None
        response = _to_django(reply, response if reply is original else None)
    if exchange.attempt.has_committed and exchange.attempt.shared.callbacks:
        _run_callbacks_after_response(request, exchange.attempt)
    return response


def _to_django(reply: Response, response: HttpResponse | None = None) -> HttpResponse:
    """Adds the reply's headers to the view's own response, or to a new one."""
    if response is None:
        response = HttpResponse(reply.body, status=reply.status)
        del response["Content-Type"]
    for name, value in reply.headers:
        if response.get(name) != value:
            response[name] = value
    return response


# The attempt of this thread's request, while its callbacks have yet to run.
_pending = threading.local()


def _run_callbacks_after_response(request: HttpRequest, attempt: Attempt) -> None:
    """Django closes a request after the server has sent its response, and before it closes the connections."""
    _pending.attempt, close = attempt, request.close

    def run_callbacks_and_close() -> None:
        run_sync(attempt.run_callbacks())
        close()

    request.close = run_callbacks_and_close  # type: ignore[method-assign]


@receiver(request_finished)
def _run_remaining_callbacks(**_: object) -> None:
    """A request that is cancelled by a disconnect is never closed."""
    if (attempt := vars(_pending).pop("attempt", None)) and attempt.shared.callbacks:
        run_sync(attempt.run_callbacks())
        close_old_connections()


# The sweeper of each worker process. A thread started before the fork would not survive it.
_sweepers: dict[int, threading.Thread] = {}


def _start_sweeper() -> None:
    if os.getpid() not in _sweepers:
        # A request that starts in an atomic block belongs to a `TestCase`.
        is_test = connections[_configuration()[0]].in_atomic_block
        thread = threading.Thread(target=_sweep, args=_configuration(), name="oncekey-sweeper", daemon=True)
        if _sweepers.setdefault(os.getpid(), thread) is thread and not is_test:
            thread.start()


def _sweep(alias: str, settings: Settings) -> None:
    while settings.sweep_interval:
        time.sleep(settings.sweep_interval.total_seconds())
        store = Store(database(alias, adopts_atomic_blocks=False), settings)
        run_sync(store.maintain())
        store.database.rest()
