"""Calls the tool of mcp_app.py in a new session, and repeats the call if the connection is lost."""

import asyncio

from mcp import Client, ConnectionClosedError
from mcp.client.oauth import BearerAuth
from mcp.types import ElicitResult


async def accept(context, question):
    return ElicitResult(action="accept", content={"confirmed": True})


async def ignore_progress(progress, total, message):
    pass


async def call(url, token, arguments, timeout, retries):
    async with Client(url, auth=BearerAuth(token), elicitation_callback=accept, keep_open_on_network_error=True) as client:
        for remaining in range(retries, -1, -1):
            try:
                result = await client.call_tool("create_order", arguments, timeout, ignore_progress)
                return result.structured_content["result"]
            except ConnectionClosedError:
                if not remaining:
                    raise


def create_order(base_url, token, key, amount, timeout, retries):
    arguments = {"amount": amount} | ({"idempotency_key": key} if key else {})
    try:
        return asyncio.run(call(f"{base_url}/mcp", token, arguments, timeout, retries))
    except ExceptionGroup as error:
        while isinstance(error, ExceptionGroup):
            error = error.exceptions[0]
        raise error
