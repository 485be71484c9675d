"""The state of one request, which the two middlewares and the dependency share through the ASGI scope."""

import asyncio
from collections import deque
from dataclasses import dataclass
from urllib.parse import quote

from fastapi import FastAPI, HTTPException
from starlette.requests import ClientDisconnect
from starlette.types import Message, Receive, Scope

from oncekey._exchange import Exchange
from oncekey._messages import Request
from oncekey._operation import Slot
from oncekey._ordinary import OrdinaryExchange
from oncekey.fastapi._delivery import Delivery

VISIT = "oncekey.visit"


class Skipped(HTTPException):
    """Keeps a handler from running. Its response is replaced, and dependencies do not take its type for a failure."""

    def __init__(self) -> None:
        super().__init__(409, "Not a failure: oncekey answers in place of the handler, as with a replay.")


def to_request(scope: Scope) -> Request:
    raw_path = scope.get("raw_path")
    path = raw_path.decode("latin-1").partition("?")[0] if raw_path else quote(scope["path"])
    headers = [(name.lower(), value) for name, value in scope["headers"]]
    return Request(scope["method"], path, scope["query_string"].decode("latin-1"), headers)


class Body:
    """Keeps a copy of the request's body as the application reads it, to fingerprint it and to read it again."""

    def __init__(self, receive: Receive) -> None:
        self._receive = receive
        self._messages: list[Message] = []
        self._unread: deque[Message] = deque()
        self._size = 0
        self._is_complete = False

    async def receive(self, limit: int | None) -> Message | None:
        """Returns the next message, or None if the body exceeds `limit`. Without a limit, it keeps no copy."""
        if self._unread:
            message = self._unread.popleft()
        else:
            message = await (self._receive() if limit is None or self._is_complete else self._receive_and_keep())
        return message if limit is None or self._size <= limit else None

    async def read_all(self, limit: int) -> bytes | None:
        """Returns the whole body without taking it from the application, or None if it exceeds `limit`."""
        while not self._is_complete and self._size <= limit:
            message = await self._receive_and_keep()
            if message["type"] == "http.disconnect":
                raise ClientDisconnect
            self._unread.append(message)
        return b"".join([message.get("body", b"") for message in self._messages]) if self._size <= limit else None

    def rewind(self) -> None:
        self._unread = deque(self._messages)

    async def _receive_and_keep(self) -> Message:
        message = await self._receive()
        if message["type"] == "http.request":
            self._size += len(message.get("body", b""))
            self._is_complete = not message.get("more_body", False)
            # Empty messages would otherwise take memory without counting toward the limit.
            if message.get("body") or self._is_complete:
                self._messages.append(message)
        return message


@dataclass(eq=False)
class Call:
    """One request, as the server sees it."""

    slot: Slot
    visit: "Visit | None" = None  # The visit whose handler was allowed to run.


@dataclass(eq=False)
class Visit:
    """One pass of a request through an application's routes. Middleware can cause several for one call."""

    call: Call
    app: FastAPI
    body: Body
    exchange: Exchange | None = None
    scope: object = None
    is_skipped: bool = False  # Whether the handler was kept from running.
    is_over: bool = False
    has_exit_code: bool = False  # Whether the route has other `yield` dependencies than oncekey's.
    error: BaseException | None = None  # An exception that the route raised instead of a response, or after it.
    delivery: Delivery | None = None
    admission: asyncio.Semaphore | None = None  # Held from the end of the body until the claim.

    def leave_admission(self) -> None:
        if self.admission is not None:
            self.admission.release()
            self.admission = None

    def is_retried_by(self, other: Exchange, scope: object) -> bool:
        """Returns whether middleware is repeating this request after an error, which is still one execution."""
        if not isinstance(self.exchange, OrdinaryExchange) or not self.exchange.is_running or not self.is_over:
            return False
        response = self.delivery.response if self.delivery else None
        has_failed = response is None or response.status >= 400
        return has_failed and other.request == self.exchange.request and scope == self.scope
