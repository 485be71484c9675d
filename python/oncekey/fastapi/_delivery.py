"""Carries the handler's response to the client, and to its record."""

from abc import ABC, abstractmethod

from starlette.types import Message, Send

from oncekey._exchange import Exchange
from oncekey._messages import Response
from oncekey._ordinary import OrdinaryExchange


class ReplacedError(Exception):
    """Ends a route whose writes were rolled back and whose client got another response, before its tasks run."""


async def send_response(response: Response, send: Send) -> None:
    body = response.body or b""
    headers = list(response.headers)
    if response.status not in (204, 304):
        headers.append((b"content-length", b"%d" % len(body)))
    await send({"type": "http.response.start", "status": response.status, "headers": headers})
    await send({"type": "http.response.body", "body": body})


class Delivery(ABC):
    """Takes the place of `send` for one response."""

    response: Response | None = None
    """Set when the response starts. It gets its body when that is complete, unless it is streamed or too large."""

    is_replaced = False
    """Whether the client got another response instead. `send` has then raised `ReplacedError`."""

    def __init__(self, exchange: Exchange, send: Send) -> None:
        self._exchange = exchange
        self._send = send
        self._chunks: list[bytes] | None = None  # None unless the body is being collected.
        self._size = 0

    @abstractmethod
    async def send(self, message: Message) -> None: ...

    def _collect(self, message: Message) -> None:
        limit = self._exchange.settings.max_response_size
        if message["type"] == "http.response.start":
            headers = [(name.lower(), value) for name, value in message.get("headers", ())]
            self.response = Response(message["status"], headers, None)
            # Only a streamed response has no length, apart from one that cannot have a body.
            length = dict(headers).get(b"content-length", b"0" if message["status"] in (204, 304) else b"")
            self._chunks = [] if length.isdigit() and int(length) <= limit else None
        elif self.response is not None and self._chunks is not None:
            self._chunks.append(message.get("body", b""))
            self._size += len(self._chunks[-1])
            if message["type"] != "http.response.body" or self._size > limit:
                self._chunks = None
            elif not message.get("more_body", False):
                self.response.body = b"".join(self._chunks)
                self._chunks = None


class OrdinaryDelivery(Delivery):
    """Sends the response at once. A completed one is recorded later, when the application has returned."""

    _exchange: OrdinaryExchange

    async def send(self, message: Message) -> None:
        self._collect(message)
        if message["type"] == "http.response.start":
            assert self.response is not None
            message = {**message, "headers": self._exchange.client_headers(self.response.headers)}
            if self._exchange.judge(self.response).outcome != "completed":
                # The client may retry at once, and must then find the key free, or unknown.
                await self._exchange.finish(self.response)
        await self._send(message)


class TransactionalDelivery(Delivery):
    """Holds the response back until the transaction has ended."""

    def __init__(self, exchange: Exchange, send: Send) -> None:
        super().__init__(exchange, send)
        self._held: list[Message] = []
        self._is_released = False

    async def send(self, message: Message) -> None:
        self._collect(message)
        if self._is_released or self.response is None:
            await self._send(message)
            return
        self._held.append(message)
        if self._chunks is not None:
            return
        reply = await self._exchange.finish(self.response)
        if reply is not self.response:
            self.is_replaced = True
            await send_response(reply, self._send)
            raise ReplacedError
        self._is_released = True
        start, *rest = self._held
        await self._send({**start, "headers": reply.headers})
        for held in rest:
            await self._send(held)


def deliver(exchange: Exchange, send: Send) -> Delivery:
    if isinstance(exchange, OrdinaryExchange):
        return OrdinaryDelivery(exchange, send)
    return TransactionalDelivery(exchange, send)
