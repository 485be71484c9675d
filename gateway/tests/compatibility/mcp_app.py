"""An MCP server with one tool, built on the official SDK.

The bearer token selects the protocol revision and the kind of response; see `MODES`. A key that starts
with `slow` waits for the test, and one that starts with `confirm` asks the user first.
"""

import contextlib
import uuid
from typing import Annotated

import anyio
from mcp.server.mcpserver import Context, Elicit, MCPServer, Resolve
from mcp.server.streamable_http import EventMessage, EventStore
from pydantic import BaseModel
from starlette.applications import Starlette
from starlette.datastructures import Headers
from starlette.responses import Response
from starlette.routing import Mount, Route

from orders import STATE

# The sessions that have opened their GET stream.
listening = set()


class Events(EventStore):
    """Makes the server send priming events and event IDs, with which a client resumes a stream."""

    def __init__(self):
        self.events = []

    async def store_event(self, stream_id, message):
        self.events.append((stream_id, message))
        return str(len(self.events))

    async def replay_events_after(self, last_event_id, send_callback):
        resumed, _ = self.events[int(last_event_id) - 1]
        for number, (stream_id, message) in enumerate(self.events, 1):
            if number > int(last_event_id) and stream_id == resumed and message:
                await send_callback(EventMessage(message, str(number)))
        return resumed


class Confirmation(BaseModel):
    confirmed: bool


async def confirm(context: Context, idempotency_key: str) -> Confirmation | Elicit[Confirmation]:
    if idempotency_key.startswith("confirm"):
        if context.headers["authorization"] != "Bearer session-json":
            return Elicit("Place the order?", Confirmation)
        # A JSON response cannot carry a question in a session, so this one uses the GET stream.
        while context.headers["mcp-session-id"] not in listening:
            await anyio.sleep(0.02)
        await context.session.elicit_form("Place the order?", Confirmation.model_json_schema())
    return Confirmation(confirmed=True)


async def create_order(
    amount: int, context: Context, answer: Annotated[Confirmation, Resolve(confirm)], idempotency_key: str = ""
) -> str:
    # Without a notification, the server would respond with JSON in every mode that has no session.
    await context.report_progress(1, 2)
    with open(STATE / "executions", "a") as log:
        log.write(f"{idempotency_key}\n")
    while idempotency_key.startswith("slow") and not (STATE / idempotency_key).exists():
        await anyio.sleep(0.02)
    return str(uuid.uuid4())


def create_server(**options):
    server = MCPServer("orders")
    server.add_tool(create_order)
    return server.streamable_http_app(**options)


MODES = {
    "json": create_server(json_response=True),
    "stream": create_server(),
    "session-json": create_server(json_response=True),
    "session-stream": create_server(),
    "session-resumable": create_server(event_store=Events(), retry_interval=100),
}


async def dispatch(scope, receive, send):
    headers = Headers(scope=scope)
    mode = headers["authorization"].removeprefix("Bearer ")
    # Like an older server, which makes the client fall back to `initialize`.
    if mode.startswith("session") and headers.get("mcp-method") == "server/discover":
        return await Response(status_code=400)(scope, receive, send)

    async def watch(message):
        await send(message)
        if scope["method"] == "GET":
            listening.add(headers.get("mcp-session-id"))

    await MODES[mode](scope, receive, watch)


@contextlib.asynccontextmanager
async def lifespan(_):
    async with contextlib.AsyncExitStack() as stack:
        for server in MODES.values():
            await stack.enter_async_context(server.router.lifespan_context(server))
        yield


app = Starlette(routes=[Route("/health", Response()), Mount("", dispatch)], lifespan=lifespan)
