"""The middleware, which ends the transaction that a protected view begins."""

import asyncio
import os
import threading
import time
from collections.abc import Callable
from io import BytesIO
from typing import Any, TypeVar

from asgiref.sync import iscoroutinefunction, markcoroutinefunction, sync_to_async
from django.core.exceptions import RequestDataTooBig
from django.core.signals import request_finished
from django.db import close_old_connections, connections
from django.dispatch import receiver
from django.http import HttpRequest, HttpResponse, HttpResponseBase, RawPostDataException
from django.utils.encoding import escape_uri_path

from oncekey import _shared
from oncekey._attempt import Attempt, Blocking
from oncekey._database import run_sync
from oncekey._drivers.django import database
from oncekey._http import SAFE_METHODS, Exchange, Request
from oncekey._store import Response, Store
from oncekey.django import _conf

T = TypeVar("T")

EXCHANGE = "_oncekey_exchange"
"""The attribute of a request that holds its `Exchange`."""


class IdempotencyMiddleware:
    """Commits a protected view's writes together with its rendered response. It belongs last in `MIDDLEWARE`."""

    sync_capable = True
    async_capable = True

    def __init__(self, get_response: Callable[[HttpRequest], Any]) -> None:
        self.get_response = get_response
        self._is_async = iscoroutinefunction(get_response)
        if self._is_async:
            markcoroutinefunction(self)

    def __call__(self, request: HttpRequest) -> Any:
        _start_sweeper()
        # A single view may have the `gateway` option.
        if request.method in SAFE_METHODS or not has_key(request, _conf.load()[1].key_header, or_claim=True):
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
                await self._in_thread(_begin_if_enclosed, exchange)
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


def has_key(request: HttpRequest, key_header: str, *, or_claim: bool) -> bool:
    return key_header in request.headers or (or_claim and "Oncekey-Claim" in request.headers)


def _describe(request: HttpRequest) -> Request:
    """Returns the request without its body."""
    headers = [(name.lower().encode(), value.encode("latin-1", "replace")) for name, value in request.headers.items()]
    return Request(request.method or "", escape_uri_path(request.path), request.META.get("QUERY_STRING", ""), headers)


def _create_exchange(request: HttpRequest) -> Exchange:
    alias, settings = _conf.load()
    store = Store(database(alias, adopts_atomic_blocks=not connections[alias].in_atomic_block), settings)
    parts = _describe(request)
    # Other middleware may parse a form before the view runs, after which the body cannot be read.
    parts.body = _read_body(request, settings.max_request_size)
    exchange = Exchange(store, settings, Blocking(), parts, route="")
    setattr(request, EXCHANGE, exchange)
    return exchange


def _begin_if_enclosed(exchange: Exchange) -> None:
    """Only before the view can the atomic blocks of a `TestCase` or of other middleware be told from the view's."""
    if connections[_conf.load()[0]].in_atomic_block:
        run_sync(exchange.attempt.begin())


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
    if not exchange.has_claimed:
        if exchange.attempt.shared.in_transaction:
            run_sync(exchange.attempt.commit(None, is_success=False))
        run_sync(exchange.close())
    elif not isinstance(response, HttpResponse):
        raise exchange.streaming_error()
    else:
        headers = [(name.lower(), value) for name, value in response.items()]
        original = Response(response.status_code, headers, response.content)
        reply = run_sync(exchange.finish(original))
        if reply is None:
            return None
        response = to_django(reply, response if reply is original else None)
    if exchange.attempt.callbacks:
        _run_callbacks_after_response(request, exchange.attempt)
    return response


def to_django(reply: Response, response: HttpResponse | None = None) -> HttpResponse:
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
    attempt: Attempt | None = vars(_pending).pop("attempt", None)
    if attempt is not None and attempt.callbacks:
        run_sync(attempt.run_callbacks())
        close_old_connections()


_sweeper_lock = threading.Lock()
_sweeper_process: int | None = None


def _start_sweeper() -> None:
    """Starts one thread in each worker process. A thread started before the fork would not survive it."""
    global _sweeper_process
    if _sweeper_process == os.getpid():
        return
    alias, settings = _conf.load()
    with _sweeper_lock:
        # A request that starts in an atomic block belongs to a `TestCase`.
        if _sweeper_process != os.getpid() and settings.sweep_interval and not connections[alias].in_atomic_block:
            store = Store(database(alias, adopts_atomic_blocks=False), settings)
            interval = settings.sweep_interval.total_seconds()
            threading.Thread(target=_sweep, args=(store, interval), name="oncekey-sweeper", daemon=True).start()
        _sweeper_process = os.getpid()


def _sweep(store: Store, interval: float) -> None:
    while True:
        time.sleep(interval)
        run_sync(store.maintain())
        store.database.rest()
