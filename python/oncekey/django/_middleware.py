"""The middleware, which ends the transaction that a protected view begins."""

import asyncio
import os
import threading
import time
from collections.abc import Callable
from typing import Any

from asgiref.sync import async_to_sync, iscoroutinefunction, markcoroutinefunction, sync_to_async
from django.core.exceptions import RequestDataTooBig
from django.db import connections
from django.http import HttpRequest, HttpResponse, HttpResponseBase, RawPostDataException
from django.utils.encoding import escape_uri_path

from oncekey import _shared
from oncekey._attempt import Attempt, Blocking
from oncekey._database import run_sync
from oncekey._drivers.django import database
from oncekey._http import SAFE_METHODS, Exchange, Request
from oncekey._store import Response, Store
from oncekey.django import _conf

GetResponse = Callable[[HttpRequest], HttpResponseBase]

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
        if request.method in SAFE_METHODS:
            return self.get_response(request)
        return self._call_async(request) if self._is_async else _handle(request, self.get_response)

    async def _call_async(self, request: HttpRequest) -> HttpResponseBase:
        # The ORM runs in the request's thread, so the transaction must too.
        task = asyncio.ensure_future(sync_to_async(_handle)(request, async_to_sync(self.get_response)))
        try:
            return await asyncio.shield(task)
        except asyncio.CancelledError:
            # Django cancels a request whose client has disconnected, but the operation must finish.
            await asyncio.wait([task])
            await sync_to_async(request.close)()
            raise


def _handle(request: HttpRequest, get_response: GetResponse) -> HttpResponseBase:
    alias, settings = _conf.load()
    is_enclosed = connections[alias].in_atomic_block
    store = Store(database(alias, adopts_atomic_blocks=not is_enclosed), settings)
    headers = [(name.lower().encode(), value.encode("latin-1", "replace")) for name, value in request.headers.items()]
    parts = Request(request.method or "", escape_uri_path(request.path), request.META.get("QUERY_STRING", ""), headers)
    has_key = bool(parts.header(settings.key_header) or parts.header("oncekey-claim"))
    if has_key:
        # Other middleware may parse a form before the view runs, after which the body cannot be read.
        parts.body = _read_body(request, settings.max_request_size)
    exchange = Exchange(store, settings, Blocking(), parts, route="")
    setattr(request, EXCHANGE, exchange)
    pristine = vars(request).copy()
    while True:
        token = _shared.current.set(exchange.attempt.shared)
        try:
            if is_enclosed and has_key:
                # Only here can the enclosing atomic blocks be told from those of the view.
                run_sync(exchange.attempt.shared.begin())
            response = _finish(exchange, get_response(request))
        except BaseException:
            run_sync(exchange.abandon())
            raise
        finally:
            _shared.current.reset(token)
        if response is not None:
            _run_callbacks_on_close(request, exchange.attempt)
            return response
        exchange.restart()
        _rewind(request, pristine)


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
        return None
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


def _finish(exchange: Exchange, response: HttpResponseBase) -> HttpResponseBase | None:
    """Returns the response to send, or None if the view must be called again."""
    if not exchange.has_claimed:
        if exchange.attempt.shared.in_transaction:
            run_sync(exchange.attempt.commit(None, is_success=False))
        run_sync(exchange.close())
        return response
    if not isinstance(response, HttpResponse):
        raise exchange.streaming_error()
    headers = [(name.lower(), value) for name, value in response.items()]
    original = Response(response.status_code, headers, response.content)
    reply = run_sync(exchange.finish(original))
    if reply is None:
        return None
    if reply is not original:
        response = HttpResponse(reply.body, status=reply.status)
        del response["Content-Type"]
    for name, value in reply.headers:
        if response.get(name) != value:
            response[name] = value
    return response


def _run_callbacks_on_close(request: HttpRequest, attempt: Attempt) -> None:
    """Django closes a request after the server has sent its response."""
    if attempt.callbacks:
        close = request.close

        def run_callbacks_and_close() -> None:
            run_sync(attempt.run_callbacks())
            close()

        request.close = run_callbacks_and_close  # type: ignore[method-assign]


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
