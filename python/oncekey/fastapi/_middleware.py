"""The two ASGI middlewares, which surround the application's own.

The inner one sees the handler's response before other middleware changes it, and sends replays through that
middleware. The outer one sees whether a success really reached the client, and when the application is done.
"""

import inspect
from contextlib import suppress
from functools import partial
from typing import Any

import anyio
from fastapi import FastAPI
from starlette.concurrency import run_in_threadpool
from starlette.middleware import Middleware
from starlette.requests import ClientDisconnect, Request
from starlette.responses import PlainTextResponse
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from oncekey import _openapi
from oncekey._coroutines import resolve
from oncekey._errors import ConfigurationError, logger
from oncekey._messages import Response, body_too_large
from oncekey._operation import Slot
from oncekey._options import SAFE_METHODS
from oncekey._ordinary import OrdinaryExchange
from oncekey.fastapi import _internals
from oncekey.fastapi._delivery import Delivery, ReplacedError, deliver, send_response
from oncekey.fastapi._dependency import ProtectedRoute, RouteTable
from oncekey.fastapi._visit import VISIT, Body, Call, Skipped, Visit, to_request

# Keys of the ASGI scope.
_CALL = "oncekey.call"
_ENTERED_APPS = "oncekey.entered_apps"
_UNANSWERED = "oncekey.unanswered"


def install(app: FastAPI) -> None:
    """Adds the middlewares and the documentation to an application, unless it has them."""
    if hasattr(app.state, "oncekey_routes"):
        return
    _internals.check_assumptions()
    _internals.surround_middleware(app, Middleware(OuterMiddleware, owner=app), Middleware(InnerMiddleware, owner=app))
    routes = app.state.oncekey_routes = RouteTable(app)
    generate_openapi = app.openapi

    def openapi() -> dict[str, Any]:
        document = generate_openapi()
        for protected in routes.load():
            _document(document, protected)
        return document

    # This is how FastAPI's documentation says to extend the document.
    app.openapi = openapi  # type: ignore[method-assign]


def _document(document: dict[str, Any], protected: ProtectedRoute) -> None:
    settings = protected.dependency.settings
    operations = document.get("paths", {}).get(protected.route.path, {})
    for method in sorted(protected.route.methods - SAFE_METHODS):
        if method.lower() in operations:
            _openapi.document_key(operations[method.lower()], method, settings)
            _openapi.document_problems(operations[method.lower()], settings)
            schemas = document.setdefault("components", {}).setdefault("schemas", {})
            schemas[_openapi.PROBLEM_SCHEMA_NAME] = _openapi.PROBLEM_SCHEMA


class InnerMiddleware:
    """Answers the requests whose handler is skipped, and passes the other responses to a `Delivery`."""

    def __init__(self, app: ASGIApp, owner: FastAPI) -> None:
        self.app = app
        self._owner = owner

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        call: Call | None = scope.get(_CALL)
        if call is None or scope.get("method", "GET") in SAFE_METHODS:
            await self.app(scope, receive, send)
            return
        visit = scope[VISIT] = Visit(call, self._owner, Body(receive))
        unrouted_scope = dict(scope)
        try:
            route = RouteTable.of(self._owner).find_admission(scope)
            if route is not None and _may_have_key(route, self._owner, scope):
                with suppress(ClientDisconnect):
                    # The body comes first, so that slow uploads cannot use up the admissions.
                    await visit.body.read_all(route.dependency.settings.max_request_size)
                    visit.admission = await route.dependency.database.store().admit()
            while not await _Pass(self.app, visit, scope, send).run():
                visit.is_skipped = False
                visit.body.rewind()
                scope.clear()
                scope.update(unrouted_scope)
        finally:
            visit.leave_admission()
            visit.is_over = True


def _may_have_key(route: ProtectedRoute, app: FastAPI, scope: Scope) -> bool:
    dependency = route.dependency
    return dependency not in app.dependency_overrides and to_request(scope).may_have_key(dependency.settings_in(app))


class _Pass:
    """Calls the routes once."""

    def __init__(self, app: ASGIApp, visit: Visit, scope: Scope, send: Send) -> None:
        self._app = app
        self._visit = visit
        self._scope = scope
        self._send = send
        self._has_received = False
        self._keyed_route: ProtectedRoute | None = None

    async def run(self) -> bool:
        """Returns False if the request is a duplicate that has waited, and may now execute."""
        visit = self._visit
        try:
            await self._app(self._scope, self._receive, self._send_own)
        except BaseException as error:
            if isinstance(error, Exception) and visit.delivery is not None and visit.delivery.is_replaced:
                return True
            if not visit.is_skipped or not isinstance(error, Exception):
                visit.error = error
                raise
            # The route is only unwinding, and its client is owed the recorded response.
            logger.warning("a dependency failed while its handler was being skipped", exc_info=True)
        if not visit.is_skipped:
            return True
        # The dependencies have exited, so a duplicate holds none of the application's connections while it waits.
        reply = self._reject_body() if visit.exchange is None else await visit.exchange.answer()
        if reply is not None:
            await send_response(reply, self._send)
        return reply is not None

    async def _receive(self) -> Message:
        if not self._has_received:
            # The router has chosen a route by now. The bodies of other requests are not copied or limited.
            self._has_received = True
            route = RouteTable.of(self._visit.app).find(self._scope)
            if route is not None and _may_have_key(route, self._visit.app, self._scope):
                self._keyed_route = route
        limit = self._keyed_route.dependency.settings.max_request_size if self._keyed_route else None
        message = await self._visit.body.receive(limit)
        if message is None:
            self._visit.is_skipped = True
            raise Skipped
        return message

    def _reject_body(self) -> Response:
        assert self._keyed_route is not None
        dependency = self._keyed_route.dependency
        request = to_request(self._scope)
        exchange = OrdinaryExchange(
            dependency.database.store(), dependency.settings, self._keyed_route.route.path, request
        )
        return exchange.reject(body_too_large(dependency.settings))

    async def _send_own(self, message: Message) -> None:
        visit = self._visit
        if visit.is_skipped:
            return
        if visit.delivery is None and visit.call.visit is visit:
            assert visit.exchange is not None
            visit.delivery = deliver(visit.exchange, self._send)
            visit.error = None  # An exception that has become this response cannot undo it.
        await (self._send if visit.delivery is None else visit.delivery.send)(message)


class OuterMiddleware:
    """Ends each execution when the application returns, and starts and stops oncekey's background work."""

    def __init__(self, app: ASGIApp, owner: FastAPI) -> None:
        self.app = app
        self._owner = owner
        self._is_prepared = False
        self._sees_error_responses = False

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "lifespan":
            await self.app(scope, partial(self._receive_lifespan, receive), partial(self._send_lifespan, send))
            return
        if not self._is_prepared:
            self._prepare()
        enclosing: Call | None = scope.get(_CALL)
        entered_apps = scope.get(_ENTERED_APPS, ())
        scope[_ENTERED_APPS] = (*entered_apps, self._owner)
        if enclosing is not None and enclosing.visit is None and self._owner not in entered_apps:
            # This application is mounted in another one, whose outer middleware serves both. A request that enters
            # an application a second time, as from a batch endpoint, is a call of its own.
            await self.app(scope, receive, send)
            return
        with Slot() as slot:
            if scope.get("method", "GET") in SAFE_METHODS:
                await self.app(scope, receive, send)
                return
            call = scope[_CALL] = Call(slot)
            ending = _Ending(call, self._owner)
            try:
                await self.app(scope, receive, partial(ending.send, send))
            except BaseException as error:
                if isinstance(error, Exception) and ending.is_unanswered and self._sees_error_responses:
                    scope[_UNANSWERED] = ending
                else:
                    await ending.end(error)
                raise
            await ending.end()

    def _prepare(self) -> None:
        if not _internals.is_outermost(self._owner, OuterMiddleware):
            raise ConfigurationError("other middleware was put in front of oncekey's; call `init_app` after that")
        protected = _check_routes(self._owner)
        for route in protected:
            route.warn_of_unused_session()
        unprotected = RouteTable.of(self._owner).unprotected_writes()
        if unprotected and (not protected or any(route.dependency.root.has_route_class for route in protected)):
            logger.warning(
                "these routes are not protected: %s; give `route_class` to the router that declares each of them, "
                "or add `Depends(idempotency.exempt)`",
                ", ".join(unprotected),
            )
        error_middleware = _internals.find_error_middleware(self._owner)
        if error_middleware is not None and not error_middleware.debug:
            error_middleware.handler = partial(_answer_exception, error_middleware.handler)
            self._sees_error_responses = True
        self._is_prepared = True

    async def _send_lifespan(self, send: Send, message: Message) -> None:
        if message["type"] == "lifespan.startup.complete":
            # An error here fails the startup. One that came before the application's lifespan would be ignored.
            if not self._is_prepared:
                self._prepare()
            for route in _check_routes(self._owner):
                if not route.dependency.is_turned_off(self._owner):
                    route.dependency.database.check()
                    route.dependency.database.store()
        await send(message)

    async def _receive_lifespan(self, receive: Receive) -> Message:
        message = await receive()
        if message["type"] == "lifespan.shutdown":
            for route in _check_routes(self._owner):
                await route.dependency.database.close()
        return message


def _check_routes(app: FastAPI) -> list[ProtectedRoute]:
    """Returns the protected routes of an application and of those mounted in it. Raises `ConfigurationError`."""
    table = RouteTable.of(app)
    routes = table.load()
    for route in routes:
        route.check_at_startup()
    for mounted in table.mounted_apps:
        if hasattr(mounted.state, "oncekey_routes") or RouteTable(mounted).has_protected_routes():
            install(mounted)
            routes += _check_routes(mounted)
    return routes


class _Ending:
    """Watches the response that the client gets, and decides the outcome when the application has returned."""

    def __init__(self, call: Call, app: FastAPI) -> None:
        self._call = call
        self._app = app
        self._status: int | None = None
        self._delivery: Delivery | None = None  # For a response that middleware made from the handler's exception.

    @property
    def is_unanswered(self) -> bool:
        """Whether the handler has raised an exception, for which there is no response yet."""
        return self._call.visit is not None and self._lacks_answer(self._call.visit)

    def _lacks_answer(self, visit: Visit) -> bool:
        return self._status is None and visit.delivery is None and isinstance(visit.error, Exception)

    async def send(self, send: Send, message: Message) -> None:
        if message["type"] == "http.response.start":
            visit = self._call.visit
            if self.is_unanswered and visit is not None and visit.exchange is not None:
                self._delivery = deliver(visit.exchange, send)
            self._status = message["status"]
        if self._delivery is None:
            await send(message)
        elif not self._delivery.is_replaced:
            with suppress(ReplacedError):
                await self._delivery.send(message)

    async def end(self, error: BaseException | None = None) -> None:
        visit = self._call.visit
        if visit is not None and visit.is_over:
            # They refer to each other, so only the garbage collector could free the body and the response.
            self._call.visit = None
        if visit is None or visit.exchange is None or not visit.exchange.is_running:
            return
        if visit.exchange.settings.transactional and not visit.is_over:
            return  # Middleware has stopped waiting for the handler, which still ends its own transaction.
        with anyio.CancelScope(shield=True):
            response = self._response_to_record(visit, error)
            if response is None:
                await visit.exchange.abort()
            else:
                await visit.exchange.finish(response)

    def _response_to_record(self, visit: Visit, error: BaseException | None) -> Response | None:
        if not isinstance(visit.exchange, OrdinaryExchange):
            return None  # A transaction that has a response has already ended.
        if self._lacks_answer(visit):
            return Response(500, [(b"content-type", b"text/plain; charset=utf-8")], b"Internal Server Error")
        delivery = visit.delivery or self._delivery
        if delivery is None or delivery.response is None:
            return None
        if visit.exchange.judge(delivery.response).is_success and self._may_be_undone(visit, delivery.response, error):
            return None
        return delivery.response

    def _may_be_undone(self, visit: Visit, response: Response, error: BaseException | None) -> bool:
        """Many applications commit after the handler has responded, in a dependency or in middleware."""
        if self._status is None or (self._status >= 400 and self._status != response.status):
            return True
        if visit.error is None or visit.delivery is None:
            return error is not None
        # The exception may be a background task's. Whatever it passed through may have rolled back.
        return visit.has_exit_code or any(map(_internals.has_middleware_after_response, {self._app, visit.app}))


async def _answer_exception(handler: Any, request: Request, error: Exception) -> Any:
    """Wraps the application's handler of unhandled exceptions, whose response no middleware sees."""
    ending: _Ending | None = request.scope.pop(_UNANSWERED, None)
    try:
        if handler is None:
            response = PlainTextResponse("Internal Server Error", 500)
        elif inspect.iscoroutinefunction(handler):
            response = await handler(request, error)
        else:
            response = await resolve(await run_in_threadpool(handler, request, error))
    except BaseException:
        if ending is not None:
            await ending.end(error)
        raise
    if ending is None:
        return response

    async def respond(scope: Scope, receive: Receive, send: Send) -> None:
        try:
            await response(scope, receive, partial(ending.send, send))
        finally:
            await ending.end()

    return respond
