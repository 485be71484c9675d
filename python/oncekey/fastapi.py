"""Idempotency keys for FastAPI.

```python
idempotency = Idempotency(engine, scope=current_account_id)
idempotency.init_app(app)


@app.post("/orders", dependencies=[Depends(idempotency)])
async def create_order(order: NewOrder, db: Db) -> Order: ...
```
"""

import asyncio
import copy
import functools
import inspect
from collections.abc import Awaitable, Callable, Coroutine, Iterator, Sequence
from contextlib import ExitStack
from contextvars import Context, ContextVar
from dataclasses import dataclass
from typing import Any, Self, Unpack
from urllib.parse import quote

import anyio
import fastapi.routing
from anyio.lowlevel import RunVar
from fastapi import Depends, FastAPI, HTTPException
from fastapi.dependencies.models import Dependant
from starlette.concurrency import run_in_threadpool
from starlette.requests import HTTPConnection
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from oncekey import _openapi, _shared
from oncekey._attempt import Response
from oncekey._database import T, run_sync
from oncekey._drivers import adapt
from oncekey._errors import ConfigurationError
from oncekey._http import SAFE_METHODS, Exchange, ProblemError, Request, body_too_large, respond_without_key
from oncekey._options import Options, RouteOptions, Settings
from oncekey._store import Store

__all__ = ["Idempotency"]

# The exchange of a request to a protected route, or None if the request needs none.
_exchange: ContextVar[Exchange | None] = ContextVar("oncekey_exchange")

# Keys of the ASGI scope: a mark that the route is wrapped, and the attempts that have raised an exception.
_PROTECTED = "oncekey.protected"
_UNHANDLED = "oncekey.unhandled"

_ADMISSION_TIMEOUT_SECONDS = 30
_MAX_DATABASE_THREADS = 1000


class Idempotency:
    """A dependency that makes its routes execute each operation once.

    `database` is a SQLAlchemy engine, or an asyncpg or psycopg pool. Everything that a protected request
    does through it joins one transaction, which also holds the key and the response. If the pool is
    created later, as in a lifespan, leave it out and call `bind`.

    `scope` is a dependency that authenticates the caller and returns the ID of the account that owns the
    key: a `str`, an `int` or a `UUID`. It also runs before every replay.

    Invalid options raise `oncekey.ConfigurationError`.
    """

    def __init__(self, database: object = None, *, scope: Callable[..., Any], **options: Unpack[Options]) -> None:
        if not callable(scope):
            raise ConfigurationError(f"scope must be a dependency that returns the caller's ID, not {scope!r}")
        if tuple(map(int, fastapi.__version__.split(".")[:2])) < (0, 110):
            raise ConfigurationError(f"oncekey needs FastAPI 0.110 or later, not {fastapi.__version__}")
        self._settings = Settings().update(options)
        self._root = self
        self._store: Store | None = None
        self._sweeper: asyncio.Task[None] | None = None
        # FastAPI finds the dependencies of a dependency in its signature.
        keyword = functools.partial(inspect.Parameter, kind=inspect.Parameter.KEYWORD_ONLY)
        parameters = keyword("connection", annotation=HTTPConnection), keyword("scope", default=Depends(scope))
        self.__signature__ = inspect.Signature(parameters)
        if database is not None:
            self.bind(database)

    def bind(self, database: object) -> None:
        """Sets or replaces the engine or pool."""
        if (adapted := adapt(database)).pool is None:
            raise ConfigurationError("concurrent requests cannot share one connection; pass a pool or an engine")
        self._root._store = (Store if adapted.is_async else _ThreadedStore)(adapted, self._settings)

    def with_options(self, **options: Unpack[RouteOptions]) -> Self:
        """Returns a dependency for routes that need other options."""
        other = copy.copy(self)
        other._settings = self._settings.update(options, RouteOptions)
        return other

    def init_app(self, app: FastAPI) -> None:
        """Prepares `app`, and the applications mounted in it. Call it before the application starts."""
        build_middleware_stack, openapi = app.build_middleware_stack, app.openapi

        def documented_openapi() -> dict[str, Any]:
            document = openapi()
            for route, idempotency in _protected_routes(app.routes):
                for method in set(route.methods) - SAFE_METHODS:
                    _openapi.document_operation(document, route.path_format, method, idempotency._settings)
            return document

        app.build_middleware_stack = lambda: _Application(build_middleware_stack(), app.routes, self._root)  # type: ignore[method-assign]
        app.openapi = documented_openapi  # type: ignore[method-assign]

    async def __call__(self, *, connection: HTTPConnection, scope: object) -> object:
        """Claims the request's key and returns its scope."""
        if connection.scope.get("method", "GET") not in SAFE_METHODS:
            if _PROTECTED not in connection.scope:
                raise ConfigurationError("call `idempotency.init_app(app)`, and add all routes before any request")
            if (exchange := _exchange.get()) and await exchange.claim(scope) in ("in_progress", "rejected"):
                raise _stop(exchange)
        return scope


def _stop(exchange: Exchange) -> HTTPException:
    """Returns the exception that keeps a handler from running. Dependencies do not take its type for a failure."""
    exchange.is_stopped = True
    return HTTPException(409, "The handler was skipped because of its idempotency key.")


def _guard(handler: Callable[..., Any]) -> Callable[..., Any]:
    """Keeps a handler from running for a replay. FastAPI calls it when all access checks have passed.

    The result is synchronous even if `handler` is not, because FastAPI has already decided whether to await it.
    """

    @functools.wraps(handler)
    def guarded(**arguments: Any) -> Any:
        if (exchange := _exchange.get()) and not exchange.is_executing:
            raise _stop(exchange)
        return handler(**arguments)

    return guarded


def _share_scope(route: Dependant) -> None:
    """Lets `Idempotency` supply a handler's argument that depends on the scope function.

    FastAPI would otherwise solve all of that function's dependencies again before it finds the cached
    result, which costs more than claiming the key.
    """
    for index, own in enumerate(route.dependencies):
        if isinstance(own.call, Idempotency) and own.name is None:
            (scope,) = own.dependencies
            for later in route.dependencies[index + 1 :]:
                is_plain = later.use_cache and not getattr(later, "own_oauth_scopes", None)
                if later.call is scope.call and later.name is not None and is_plain:
                    # With a copy, overriding `Idempotency` does not override the argument.
                    own.name, own.call = later.name, copy.copy(own.call)
                    route.dependencies.remove(later)
                    return


def _protected_routes(routes: Sequence[Any], *, in_mounts: bool = False) -> Iterator[tuple[Any, Idempotency]]:
    """Yields each route that depends on an `Idempotency`, as FastAPI will run it."""
    # Recent versions of FastAPI keep included routers, and give each inclusion its own copy of a route.
    for context in getattr(fastapi.routing, "iter_route_contexts", iter)(routes):
        route = getattr(context, "_effective_route", context)
        if getattr(route, "methods", None) and (dependant := getattr(route, "dependant", None)):
            # If both a router and its route have one, the route's options apply.
            if found := list(_find_idempotency(dependant)):
                yield route, found[-1]
        elif in_mounts:
            yield from _protected_routes(getattr(route, "routes", None) or (), in_mounts=True)


def _find_idempotency(dependant: Dependant) -> Iterator[Idempotency]:
    for dependency in dependant.dependencies:
        if isinstance(dependency.call, Idempotency):
            yield dependency.call
        yield from _find_idempotency(dependency)


@dataclass(eq=False)
class _Application:
    """Surrounds all middleware. It wraps the routes, sweeps, and sees the status of every response."""

    app: ASGIApp
    _unwrapped_routes: Sequence[Any]
    _idempotency: Idempotency

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        interval, sweeper = self._idempotency._settings.sweep_interval, self._idempotency._sweeper
        if interval and (sweeper is None or sweeper.done() or sweeper.get_loop().is_closed()):
            self._idempotency._sweeper = asyncio.create_task(self._sweep(interval.total_seconds()), context=Context())
        if scope["type"] == "lifespan":
            return await self.app(scope, functools.partial(self._receive_lifespan, receive), send)
        if self._unwrapped_routes:
            self._wrap_routes()
        if scope.get("method", "GET") in SAFE_METHODS or _UNHANDLED in scope:
            return await self.app(scope, receive, send)

        # Middleware may turn a route's exception into a response. Its status then decides.
        unhandled = scope[_UNHANDLED] = list[_Capture]()

        async def send_or_capture(message: Message) -> None:
            await (unhandled[0].send_handled_error(message, send) if unhandled else send(message))

        try:
            await self.app(scope, receive, send_or_capture)
        finally:
            for capture in unhandled:
                await capture.abandon()
        return None

    async def _sweep(self, interval: float) -> None:
        while True:
            await asyncio.sleep(interval)
            if (store := self._idempotency._store) is not None:
                await store.run(store.maintain())

    async def _receive_lifespan(self, receive: Receive) -> Message:
        message, sweeper = await receive(), self._idempotency._sweeper
        if message["type"] == "lifespan.shutdown" and sweeper and sweeper.get_loop() is asyncio.get_running_loop():
            sweeper.cancel()
            await asyncio.wait([sweeper])
        return message

    def _wrap_routes(self) -> None:
        for route, idempotency in _protected_routes(self._unwrapped_routes, in_mounts=True):
            if not isinstance(route.app, _Route):
                route.app = _Route(route.app, route.path_format, idempotency)
                route.dependant.call = _guard(route.dependant.call)
                _share_scope(route.dependant)
        self._unwrapped_routes = ()


@dataclass(eq=False)
class _Route:
    """Surrounds a protected route's dependencies, handler and exception handlers."""

    _app: ASGIApp
    _path: str
    _idempotency: Idempotency

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        settings, store = self._idempotency._settings, self._idempotency._root._store
        path = scope["raw_path"].decode("latin-1") if scope.get("raw_path") else quote(scope["path"])
        request = Request(scope["method"], path, scope["query_string"].decode("latin-1"), scope["headers"])
        scope[_PROTECTED], exchange = True, None
        # Tests turn a dependency off by overriding it.
        overrides = getattr(scope["app"], "dependency_overrides", ())
        if request.method in SAFE_METHODS or self._idempotency in overrides or self._idempotency._root in overrides:
            pass
        elif request.header(settings.key_header) or (settings.gateway and request.header("oncekey-claim")):
            if store is None:
                raise ConfigurationError("call `idempotency.bind(pool)` when the pool has been created")
            exchange = Exchange(store, settings, request, self._path)
        elif reply := respond_without_key(request.method, settings, self._path):
            await _send_response(reply, send)
            return
        token = _exchange.set(exchange)
        try:
            await (self._app(scope, receive, send) if exchange is None else self._serve(exchange, scope, receive, send))
        finally:
            _exchange.reset(token)

    async def _serve(self, exchange: Exchange, scope: Scope, receive: Receive, send: Send) -> None:
        while scope[_UNHANDLED]:
            # Middleware has caught the route's exception and is trying again.
            await scope[_UNHANDLED].pop().abandon()
        try:
            body = exchange.request.body = await _read_body(receive, exchange.settings.max_request_size)
            while body is not None and not await self._attempt(exchange, scope, body, send):
                exchange.restart()
        except ProblemError as problem:
            await _send_response(exchange.reject(problem), send)

    async def _attempt(self, exchange: Exchange, scope: Scope, body: bytes, send: Send) -> bool:
        """Calls the route once. Returns False if the request is a duplicate whose wait has ended."""
        capture = _Capture(exchange, scope, send)
        await capture.wait_for_admission()
        token = _shared.current.set(exchange.attempt.shared)
        is_deferred = False
        try:
            await self._app(scope, _replay_body(body), capture.send)
            if not capture.is_sent:
                return await capture.finish(send)
        except _SkipBackgroundTasks:
            pass
        except Exception:
            if is_deferred := exchange.is_executing and not capture.has_response:
                scope[_UNHANDLED].append(capture)
            raise
        finally:
            _shared.current.reset(token)
            if not is_deferred:
                await capture.abandon()
        return True


class _SkipBackgroundTasks(BaseException):
    """Ends a request that did not commit. It is no `Exception`, so that exception handlers do not see it."""


class _Capture:
    """Holds the response of one attempt back until its transaction has ended."""

    def __init__(self, exchange: Exchange, scope: Scope, send: Send) -> None:
        self.has_response = self.is_sent = False
        self._exchange, self._scope, self._send = exchange, scope, send
        self._response = Response(500, [], b"")
        self._admission = ExitStack()

    async def wait_for_admission(self) -> None:
        """Keeps a synchronous pool from deadlocking.

        A request needs a thread to make progress while it holds a connection. If all threads were waiting
        for a connection, none would be left. So requests wait here, where they hold neither.
        """
        database = self._exchange.store.database
        if (capacity := database.capacity()) is not None:
            # Leave a connection for unprotected routes, unless the pool is tiny.
            semaphore = _per_event_loop(database, lambda: anyio.Semaphore(capacity - 1 if capacity > 2 else capacity))
            with anyio.move_on_after(_ADMISSION_TIMEOUT_SECONDS):
                await semaphore.acquire()
                self._admission.callback(semaphore.release)
                return
            raise ProblemError("overloaded")

    async def send(self, message: Message) -> None:
        exchange = self._exchange
        self.has_response = True
        if exchange.state is None:
            # The request was refused before the claim, so oncekey has no part in its response.
            self.is_sent = True
            await self._send(message)
        elif self._collect(message):
            if message["type"] != "http.response.start":
                raise exchange.streaming_error()
        elif exchange.is_executing:
            # FastAPI would run the exit code of `yield` dependencies, which often commits, after sending the
            # response and running the background tasks. Both must follow the real commit instead.
            if (dependencies := self._scope.get("fastapi_inner_astack")) is not None:
                await dependencies.aclose()
            await self.finish(self._send)
            if not exchange.attempt.has_committed:
                raise _SkipBackgroundTasks

    async def send_handled_error(self, message: Message, send: Send) -> None:
        if self._collect(message):
            self._exchange.check_size(self._response)
        else:
            await self.finish(send)

    def _collect(self, message: Message) -> bool:
        """Adds a message to the response. Returns whether more are needed."""
        if message["type"] == "http.response.start":
            headers = [(name.decode("latin-1").lower(), value.decode("latin-1")) for name, value in message["headers"]]
            self._response = Response(message["status"], headers, b"")
            return True
        self._response.body += message.get("body", b"")
        return message["type"] != "http.response.body" or bool(message.get("more_body"))

    async def finish(self, send: Send) -> bool:
        """Ends the attempt and sends the reply. Returns False if there is none yet."""
        exchange = self._exchange
        if not exchange.is_executing:
            self._admission.close()
        reply = await exchange.finish(self._response)
        self._admission.close()
        if reply is None:
            return False
        self.is_sent = True
        try:
            await _send_response(reply, send)
        finally:
            await exchange.attempt.run_callbacks(run_in_threadpool)
        return True

    async def abandon(self) -> None:
        with self._admission:
            if not self._exchange.attempt.shared.is_closed:
                with anyio.CancelScope(shield=True):
                    await self._exchange.abandon()


async def _read_body(receive: Receive, limit: int) -> bytes | None:
    """Returns None if the client disconnects first."""
    body = bytearray()
    while (message := await receive())["type"] == "http.request":
        body += message.get("body", b"")
        if len(body) > limit:
            raise body_too_large(limit)
        if not message.get("more_body"):
            return bytes(body)
    return None


def _replay_body(body: bytes) -> Receive:
    """Returns a `receive` that never reports a disconnect, because the operation must finish regardless."""
    messages = [{"type": "http.request", "body": body, "more_body": False}]

    async def receive() -> Message:
        if not messages:
            await anyio.sleep_forever()
        return messages.pop()

    return receive


async def _send_response(response: Response, send: Send) -> None:
    headers = [(name.encode(), value.encode("latin-1")) for name, value in response.headers if name != "content-length"]
    if response.status not in (204, 304):
        headers.append((b"content-length", b"%d" % len(response.body)))
    await send({"type": "http.response.start", "status": response.status, "headers": headers})
    await send({"type": "http.response.body", "body": response.body})


_limits: RunVar[dict[object, Any]] = RunVar("oncekey_limits")


def _per_event_loop(name: object, create: Callable[[], Any]) -> Any:
    _limits.set(limits := _limits.get({}))
    return limits[name] if name in limits else limits.setdefault(name, create())


class _ThreadedStore(Store):
    """Runs a synchronous driver in threads."""

    def run(self, coroutine: Coroutine[Any, Any, T]) -> Awaitable[T]:
        # A commit must not queue for a thread behind handlers that are waiting for its connection.
        limiter = _per_event_loop("threads", lambda: anyio.CapacityLimiter(_MAX_DATABASE_THREADS))
        return anyio.to_thread.run_sync(run_sync, coroutine, limiter=limiter)

    async def sleep(self, seconds: float) -> None:
        await anyio.sleep(seconds)
