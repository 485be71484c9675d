"""Calls an application's routes for one request, and answers in the handler's place if that must not run."""

import asyncio
from collections.abc import Awaitable
from contextlib import suppress
from enum import Enum, auto

from fastapi import HTTPException
from starlette.requests import ClientDisconnect
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from oncekey._errors import logger
from oncekey._messages import ProblemError, Request, Response, body_too_large
from oncekey._modes.base import Execution
from oncekey.fastapi._request import RequestBody, to_request
from oncekey.fastapi._response import discard, send_response
from oncekey.fastapi._routes import ProtectedRoute, RouteTable
from oncekey.fastapi._state import RequestState

CALL = "oncekey.call"  # A key of the ASGI scope.


class Skipped(HTTPException):
    """Keeps a handler from running. Its response is replaced, and dependencies do not take its type for a failure."""

    def __init__(self) -> None:
        super().__init__(409, "Not a failure: oncekey answers in place of the handler, as with a replay.")


class HandlerDecision(Enum):
    """What oncekey has decided about the handler."""

    UNDECIDED = auto()  # The dependency has not been reached. On a route without one, it never is.
    RUNS = auto()
    SKIPPED = auto()


class RouteCall:
    """One pass of a request through the routes. Middleware can cause several for one `RequestState`."""

    handler_decision = HandlerDecision.UNDECIDED

    _execution: Execution | None = None
    _problem: ProblemError | None = None  # Why the request was refused before authentication.
    _admission: asyncio.Semaphore | None = None  # Held from the end of the body until the claim.
    _request: Request | None = None
    _keyed_route: ProtectedRoute | None = None
    _has_received = False

    def __init__(self, state: RequestState, routes: RouteTable, scope: Scope, receive: Receive, send: Send) -> None:
        self.state = state
        self.routes = routes
        self._scope = scope
        self._body = RequestBody(receive)
        self._send = send

    async def run(self, app: ASGIApp) -> None:
        unrouted_scope = dict(self._scope)
        try:
            route = self.routes.find_admission(self._scope)
            if route is not None and self._may_have_key(route):
                with suppress(ClientDisconnect):
                    # The body comes first, so that slow uploads cannot use up the admissions.
                    await self._body.read_all(route.settings.max_request_size)
                    self._admission = await route.database.store().admit()
            await self._call(app)
            while self.handler_decision is HandlerDecision.SKIPPED:
                # The dependencies have exited, so a duplicate holds none of the application's connections.
                reply = await self._decide()
                if reply is not None:
                    await send_response(reply, self._send)
                    return
                # The duplicate has waited, and its key is free again.
                self.handler_decision = HandlerDecision.UNDECIDED
                self._body.rewind()
                self._scope.clear()
                self._scope.update(unrouted_scope)
                await self._call(app)
        finally:
            self._leave_admission()
            self._scope.pop(CALL, None)  # They refer to each other.
            if self.handler_decision is HandlerDecision.RUNS:
                self.state.leave_route()

    async def start(self, route: ProtectedRoute, scope: object, db: object) -> None:
        """Claims the key for the caller `scope`. Raises `Skipped` unless the handler may run."""
        try:
            # A duplicate that has waited comes here a second time, with its execution.
            if self._execution is None:
                request = self._read_request()
                self._execution = route.create_execution(request)
                if route is self._keyed_route or self._may_have_key(route):
                    request.body = await self._body.read_all(route.settings.max_request_size)
            connection = route.adapt(db)
            may_commit_late = route.may_commit_late or self.routes.may_commit_late
            may_run = await self.state.start(
                self._execution, scope, connection, may_commit_late=may_commit_late, is_generator=route.is_generator
            )
        finally:
            self._leave_admission()
        self.handler_decision = HandlerDecision.RUNS if may_run else HandlerDecision.SKIPPED
        if not may_run:
            raise Skipped

    async def _call(self, app: ASGIApp) -> None:
        try:
            await app(self._scope, self._receive, self._send_own)
        except BaseException as error:
            if self.handler_decision is HandlerDecision.RUNS:
                if isinstance(error, Exception) and self.state.has_commit_failed:
                    return
                self.state.note_error(error)
            if self.handler_decision is not HandlerDecision.SKIPPED or not isinstance(error, Exception):
                raise
            # The route is only unwinding, and the client must get the recorded response.
            logger.warning("a dependency failed while its handler was being skipped", exc_info=True)

    async def _decide(self) -> Response | None:
        assert self._execution is not None
        if self._problem is not None:
            return self._execution.reject(self._problem)
        try:
            return await self._execution.decide(self._body.is_disconnected)
        finally:
            self._body.stop_watching()

    async def _receive(self) -> Message:
        if not self._has_received:
            # The router has chosen a route by now. The bodies of other requests are not copied or limited.
            self._has_received = True
            route = self.routes.find(self._scope)
            if route is not None and self._may_have_key(route):
                self._keyed_route = route
        route = self._keyed_route
        message = await self._body.receive(None if route is None else route.settings.max_request_size)
        if message is not None:
            return message
        assert route is not None
        self._execution = route.create_execution(self._read_request())
        self._problem = body_too_large(route.settings)
        self.handler_decision = HandlerDecision.SKIPPED
        raise Skipped

    def _send_own(self, message: Message) -> Awaitable[None]:
        if self.handler_decision is HandlerDecision.RUNS:
            return self.state.relay(message, self._send)
        return self._send(message) if self.handler_decision is HandlerDecision.UNDECIDED else discard(message)

    def _may_have_key(self, route: ProtectedRoute) -> bool:
        return self._read_request().may_have_key(route.current_settings())

    def _read_request(self) -> Request:
        self._request = self._request or to_request(self._scope)
        return self._request

    def _leave_admission(self) -> None:
        if self._admission is not None:
            self._admission.release()
            self._admission = None
