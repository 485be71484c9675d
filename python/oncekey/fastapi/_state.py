"""Follows one request, and tells its `Execution` how the handler ended.

In FastAPI, a response is not the end. A `yield` dependency or middleware may commit after it, or fail to. So the
success of an at-most-once route is recorded only when the whole application has returned.
"""

import asyncio
import time
from collections.abc import Awaitable
from contextlib import suppress
from enum import Enum, auto
from functools import partial

import anyio
from fastapi.exceptions import RequestValidationError
from starlette.types import Message, Receive, Scope, Send

from oncekey import _messages
from oncekey._drivers.base import Connection
from oncekey._errors import ConfigurationError
from oncekey._messages import Response, server_error
from oncekey._modes.base import Execution, State
from oncekey._modes.settle import Ending
from oncekey._operation import OperationContext
from oncekey.fastapi._internals import precedes_handler
from oncekey.fastapi._response import NotCommittedError, ResponseRelay, discard

_POLL_SECONDS = 0.05


class Phase(Enum):
    BEFORE_HANDLER = auto()  # No handler has been allowed to run.
    IN_ROUTE = auto()  # The handler, its response, its tasks or its dependencies' exit code is running.
    IN_MIDDLEWARE = auto()  # The route has returned, but the application's middleware has not.


class RequestState(OperationContext):
    """One request, as the server sees it. `receive` and `send` stand between the server and all middleware."""

    phase = Phase.BEFORE_HANDLER
    execution: Execution | None = None

    _scope: object = None
    _may_commit_late = False  # Whether anything between the route and the server may commit after the response.
    _is_generator = False  # Whether the handler has `yield`.
    _error: BaseException | None = None  # What the route raised instead of a response, or after it.
    _relay: ResponseRelay | None = None
    _is_from_middleware = False  # Whether middleware made the response, from the handler's exception.
    _client_status: int | None = None
    _disconnected_at: float | None = None  # When the client was found to be gone, by `time.monotonic()`.

    def __init__(self, scope: Scope, receive: Receive) -> None:
        self._is_http_1 = scope.get("http_version", "1.1").startswith("1")
        self._receive = receive
        self._receiving = asyncio.Lock()  # A server tells only one receiver of a disconnect.

    async def start(
        self,
        execution: Execution,
        scope: object,
        connection: Connection | None,
        *,
        may_commit_late: bool,
        is_generator: bool,
    ) -> bool:
        """Claims the key for the caller `scope`. Returns whether the handler may run."""
        if self.phase is Phase.IN_ROUTE:
            raise ConfigurationError("one request cannot run two protected routes at the same time")
        if self.execution is None or not self._is_repeated(self.execution, execution, scope):
            if self.execution is not None:
                await self.execution.finish(None, Ending.INTERRUPTED)
            self.phase, self.execution = Phase.BEFORE_HANDLER, None
            if not await execution.start(scope, connection):
                return False
            self.execution = execution
            self.operation = execution.operation()
        elif self.execution.attempt is not None:
            self.execution.attempt.restart()
        self.phase = Phase.IN_ROUTE
        self._scope = scope
        self._may_commit_late, self._is_generator = may_commit_late, is_generator
        self._error = self._relay = None
        return True

    def _is_repeated(self, earlier: Execution, execution: Execution, scope: object) -> bool:
        """Returns whether middleware calls the route again after an error, which is still one execution."""
        if earlier.state is not State.RUNNING or earlier.settings.has_transaction:
            return False
        has_failed = self._relay is None or self._relay.response.status >= 400
        return has_failed and execution.request == earlier.request and scope == self._scope

    def note_error(self, error: BaseException) -> None:
        self._error = error

    def leave_route(self) -> None:
        self.phase = Phase.IN_MIDDLEWARE

    @property
    def is_unanswered(self) -> bool:
        """Whether the handler has raised an exception, for which there is no response yet."""
        return self._relay is None and self._client_status is None and isinstance(self._error, Exception)

    @property
    def has_commit_failed(self) -> bool:
        """Whether the client got another response than the handler's, because the commit failed."""
        return self._relay is not None and self._relay.has_commit_failed

    def relay(self, message: Message, send: Send) -> Awaitable[None]:
        """Takes the handler's response before middleware changes it."""
        assert self.execution is not None
        if self._relay is None and message["type"] == "http.response.start":
            error, self._error = self._error, None  # An exception that has become this response cannot undo it.
            ending = Ending.RETURNED if error is None else Ending.RAISED
            is_invalid = isinstance(error, RequestValidationError)
            if is_invalid and precedes_handler(error):
                ending = Ending.NOT_STARTED
            # The response to an invalid request echoes it, with any password.
            self._relay = ResponseRelay(
                self.execution, message, ending, stores_body=not is_invalid, is_generator=self._is_generator
            )
        return send(message) if self._relay is None else self._relay.send(message, send)

    async def send(self, send: Send, message: Message) -> None:
        """Watches the response that the client gets."""
        if message["type"] == "http.response.start":
            self._is_from_middleware = self.is_unanswered
            self._client_status = message["status"]
        if self._disconnected_at is not None and self._hides_disconnect():
            send = discard
        elif not self._is_http_1 and self._is_recording():
            send = partial(self._send_unless_client_leaves, send)
        try:
            if not self._is_from_middleware:
                await send(message)
            elif not self.has_commit_failed:
                with suppress(NotCommittedError):
                    await self.relay(message, send)
        except OSError:  # Since version 2.4 of ASGI's HTTP specification, this is how a disconnect shows.
            self._disconnected_at = self._disconnected_at or time.monotonic()
            if not self._hides_disconnect():
                self._reveal_disconnect()
                raise

    async def _send_unless_client_leaves(self, send: Send, message: Message) -> None:
        """Over HTTP/2, Hypercorn waits forever for room on a closed connection. Nothing would be recorded."""
        sending = asyncio.ensure_future(send(message))
        watching = asyncio.ensure_future(self._next_message())  # The body has been read, so this is the disconnect.
        try:
            await asyncio.wait([sending, watching], return_when=asyncio.FIRST_COMPLETED)
            if sending.done() or self._disconnected_at is None:
                await sending
        finally:
            sending.cancel()
            watching.cancel()

    async def _next_message(self) -> Message | None:
        """Returns None if the client has disconnected."""
        async with self._receiving:
            if self._disconnected_at is None:
                message = await self._receive()
                if message["type"] != "http.disconnect":
                    return message
                self._disconnected_at = time.monotonic()
        return None

    async def receive(self) -> Message:
        """Hides a disconnect until the response is complete. Starlette would stop a stream in mid-work."""
        message = await self._next_message()
        if message is not None:
            return message
        while not self._has_responded() and self._hides_disconnect():  # noqa: ASYNC110, because time ends it too
            await anyio.sleep(_POLL_SECONDS)
        self._reveal_disconnect()
        return {"type": "http.disconnect"}

    def _has_responded(self) -> bool:
        return self._relay is not None and self._relay.is_complete and self._client_status is not None

    def _is_recording(self) -> bool:
        """Returns whether a record waits for the application to return."""
        execution = self.execution
        return execution is not None and execution.has_claim and not execution.settings.has_transaction

    def _hides_disconnect(self) -> bool:
        if not self._is_recording() or (self._relay is not None and self._relay.stops_with_client()):
            return False
        return time.monotonic() < (self._disconnected_at or 0) + _messages.STREAM_GRACE_SECONDS

    def _reveal_disconnect(self) -> None:
        if self._relay is not None:
            self._relay.interrupt()  # A stream that sees the disconnect may end as if it were done.

    async def finish(self, error: BaseException | None = None) -> None:
        """Called when the application has returned, or has raised `error`."""
        execution = self.execution
        if self._relay is not None:
            self._relay.close()
        if execution is not None and execution.state is State.RUNNING:
            if execution.settings.has_transaction and self.phase is Phase.IN_ROUTE:
                return  # Middleware has stopped waiting for the handler, which still ends its own transaction.
            with anyio.CancelScope(shield=True):
                await execution.finish(*self._find_ending(execution, error))
        self._error = None  # Its traceback refers to this object, so only the garbage collector could free them.

    def _find_ending(self, execution: Execution, error: BaseException | None) -> tuple[Response | None, Ending]:
        relay = self._relay
        if relay is None or execution.settings.has_transaction:
            return (server_error(), Ending.RAISED) if self.is_unanswered else (None, Ending.INTERRUPTED)
        response = relay.response
        if relay.ending is Ending.INTERRUPTED or not (relay.is_complete or relay.stops_with_client()):
            return response, Ending.INTERRUPTED
        if relay.ending is Ending.NOT_STARTED:
            return response, Ending.NOT_STARTED
        if self._client_status is None or (self._client_status >= 400 and self._client_status != response.status):
            return response, Ending.REPLACED
        if self._error is not None and relay.may_raise_later():
            return response, Ending.INTERRUPTED
        if self._error is not None:
            # It may be a background task's, which does no harm unless it has passed through code that commits.
            return response, Ending.FAILED_LATER if self._may_commit_late else relay.ending
        # The route has not raised `error`, so middleware has, perhaps in its commit.
        return response, relay.ending if error is None else Ending.FAILED_LATER
