"""Serves an example's stand-in for Stripe, and interrupts its calls."""

import asyncio
import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

import uvicorn
from fastapi.responses import JSONResponse

from tests.support.example_copies import import_file
from tests.support.examples import EXAMPLES
from tests.support.harness import in_background, wait_until


def stripe_error(status: int, kind: str = "api_error") -> JSONResponse:
    return JSONResponse({"error": {"type": kind}}, status, {"Stripe-Should-Retry": "false"})


@dataclass
class Interruption:
    """Stops one call of the provider, before or after it takes effect."""

    is_before: bool
    loses_response: bool
    reached: threading.Event = field(default_factory=threading.Event)
    over: threading.Event = field(default_factory=threading.Event)

    async def wait(self) -> None:
        self.reached.set()
        await asyncio.to_thread(self.over.wait)


class Provider:
    """Wraps the example's stand-in as an ASGI application."""

    def __init__(self, example: str) -> None:
        self.module = vars(import_file(EXAMPLES / example / "provider.py"))
        self.url = ""
        self.calls = 0
        self.failure: JSONResponse | None = None  # While it is set, every call gets it.
        self._interruption: Interruption | None = None

    async def __call__(self, scope: Any, receive: Any, send: Any) -> None:
        self.calls += 1
        if self.failure:
            await self.failure(scope, receive, send)
            return
        interruption, self._interruption = self._interruption, None
        if interruption is None:
            await self.module["app"](scope, receive, send)
            return
        messages: list[Any] = []

        async def hold(message: Any) -> None:
            messages.append(message)

        if not interruption.is_before:
            await self.module["app"](scope, receive, hold)
        await interruption.wait()
        if interruption.loses_response:
            await stripe_error(504)(scope, receive, send)
        elif interruption.is_before:
            await self.module["app"](scope, receive, send)
        else:
            for message in messages:
                await send(message)

    @contextmanager
    def interrupt(self, *, is_before: bool = False, loses_response: bool = True) -> Iterator[Callable[[], None]]:
        """Holds the next call until the block ends. Yields a function that returns once it is held."""
        interruption = self._interruption = Interruption(is_before, loses_response)
        try:
            yield lambda: wait_until("a call of the provider", interruption.reached.is_set)
        finally:
            interruption.over.set()


@contextmanager
def start_provider(example: str = "fastapi") -> Iterator[Provider]:
    provider = Provider(example)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        server = uvicorn.Server(uvicorn.Config(provider, interface="asgi3", ws="none", log_config=None))
        serving = in_background(server.run, [listener])
        provider.url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        try:
            wait_until("the provider", lambda: server.started)
            yield provider
        finally:
            server.should_exit = True
            serving.result()
