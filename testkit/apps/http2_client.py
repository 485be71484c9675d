"""Sends requests with httpx over HTTP/2 (prior knowledge) and prints the responses as JSON."""

import asyncio
import json
import sys

import httpx

BASE = sys.argv[1]


async def order(client, key, delay_ms):
    """Places an order that the test upstream answers after `delay_ms`."""
    headers = {"X-Account-Id": "acc-1", "Idempotency-Key": key, "X-Test-Delay-Ms": str(delay_ms)}
    response = await client.post(f"{BASE}/orders", headers=headers, json={"amount": 1200})
    return {
        "version": response.http_version,
        "status": response.status_code,
        "replayed": response.headers.get("Idempotent-Replayed"),
        "body": response.text,
    }


async def main():
    async with httpx.AsyncClient(http1=False, http2=True, timeout=50) as client:
        # Send 20 duplicates at once. The delay makes them overlap.
        duplicates = await asyncio.gather(*(order(client, "duplicates", delay_ms=300) for _ in range(20)))
        # Cancel a running request, which resets its stream, and then retry it.
        try:
            await asyncio.wait_for(order(client, "cancelled", delay_ms=4000), timeout=2)
            raise SystemExit("the response arrived before the request was cancelled")
        except asyncio.TimeoutError:
            pass
        cancelled = await order(client, "cancelled", delay_ms=4000)
        print(json.dumps({"duplicates": duplicates, "cancelled": cancelled}))


asyncio.run(main())
