"""The orders API on FastAPI, with a route that raises, and an error tracker that reports it after the 500."""

import asyncio

import fastapi_app
from starlette.types import Receive, Scope, Send

has_received_order = asyncio.Event()


@fastapi_app.app.api_route("/broken", methods=["GET", "POST"])
async def broken() -> None:
    raise RuntimeError("broken")


async def app(scope: Scope, receive: Receive, send: Send) -> None:
    """Reports an exception until the next order arrives, or for two seconds. uvicorn then closes the connection."""
    if scope.get("path") == "/orders":
        has_received_order.set()
    try:
        await fastapi_app.app(scope, receive, send)
    except RuntimeError:
        has_received_order.clear()
        await asyncio.wait([asyncio.create_task(has_received_order.wait())], timeout=2)
        raise
