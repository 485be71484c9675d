"""A stand-in for Stripe's payment intents, which keeps its charges in memory.

Like Stripe, it replays the response for a known key, and refuses that key with other parameters. It sends its
webhook at the earliest moment that Stripe could: before it responds.
"""

import hmac
import json
import os
import time
from contextlib import asynccontextmanager, suppress
from typing import Annotated, Any
from urllib.parse import parse_qsl

import httpx
import uvicorn
from fastapi import FastAPI, Header, Request
from fastapi.responses import JSONResponse

WEBHOOK_URL = os.environ.get("WEBHOOK_URL", "http://127.0.0.1:8080/webhooks/stripe")
WEBHOOK_SECRET = b"whsec_example"
DECLINED_CARD = "pm_card_chargeDeclined"

charges: list[dict[str, Any]] = []
# The parameters, the status and the body for each key.
results: dict[str, tuple[dict[str, str], int, dict[str, Any]]] = {}


@asynccontextmanager
async def lifespan(app: FastAPI):
    async with httpx.AsyncClient(trust_env=False) as client:
        yield {"client": client}


app = FastAPI(title="Payment provider", lifespan=lifespan)


@app.post("/v1/payment_intents")
async def create_payment_intent(request: Request, idempotency_key: Annotated[str, Header()]) -> JSONResponse:
    parameters = dict(parse_qsl((await request.body()).decode()))
    is_new = idempotency_key not in results
    if is_new:
        results[idempotency_key] = (parameters, *charge(parameters))
    first_parameters, status, body = results[idempotency_key]
    if parameters != first_parameters:
        error = {"type": "idempotency_error", "message": "This key was used with other parameters."}
        return JSONResponse({"error": error}, 400)
    if is_new and status == 200:
        await send_webhook(request.state.client, body)
    return JSONResponse(body, status)


@app.get("/v1/payment_intents")
async def list_payment_intents() -> dict[str, Any]:
    return {"object": "list", "data": charges, "has_more": False}


def charge(parameters: dict[str, str]) -> tuple[int, dict[str, Any]]:
    if parameters["payment_method"] == DECLINED_CARD:
        return 402, {"error": {"type": "card_error", "code": "card_declined", "message": "The card was declined."}}
    intent = {
        "id": f"pi_{len(charges) + 1}",
        "object": "payment_intent",
        "amount": int(parameters["amount"]),
        "status": "succeeded",
        "metadata": {"payment_id": parameters["metadata[payment_id]"]},
    }
    charges.append(intent)
    return 200, intent


async def send_webhook(client: httpx.AsyncClient, intent: dict[str, Any]) -> None:
    event = {"id": f"evt_{intent['id']}", "object": "event", "type": "payment_intent.succeeded"}
    body = json.dumps({**event, "data": {"object": intent}})
    timestamp = int(time.time())
    signature = hmac.digest(WEBHOOK_SECRET, f"{timestamp}.{body}".encode(), "sha256").hex()
    # Stripe would deliver it again later. The example must not depend on that.
    with suppress(httpx.HTTPError):
        await client.post(WEBHOOK_URL, content=body, headers={"Stripe-Signature": f"t={timestamp},v1={signature}"})


if __name__ == "__main__":
    uvicorn.run(app, port=int(os.environ.get("PORT", "12111")))
