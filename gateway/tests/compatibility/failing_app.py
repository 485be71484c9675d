"""The orders API on FastAPI, with routes whose exception reaches uvicorn after their response."""

import asyncio

import fastapi_app
from fastapi import BackgroundTasks, Request, Response
from starlette.types import Receive, Scope, Send

has_received_order = asyncio.Event()


@fastapi_app.app.api_route("/raises/{status}", methods=["GET", "POST"])
async def fail() -> None:
    raise RuntimeError("broken")


@fastapi_app.app.exception_handler(Exception)
async def respond_to_exception(request: Request, _: Exception) -> Response:
    return Response(status_code=int(request.path_params.get("status", 500)))


@fastapi_app.app.api_route("/background", methods=["GET", "POST"])
async def fail_in_background(tasks: BackgroundTasks) -> None:
    tasks.add_task(fail)


async def app(scope: Scope, receive: Receive, send: Send) -> None:
    """Holds an exception until the next order arrives, or for two seconds. uvicorn then closes the connection."""
    if scope.get("path") == "/orders":
        has_received_order.set()
    try:
        await fastapi_app.app(scope, receive, send)
    except RuntimeError:
        has_received_order.clear()
        await asyncio.wait([asyncio.create_task(has_received_order.wait())], timeout=2)
        raise
