"""A stand-in for Stripe's payment intents, which keeps them in memory.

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
from uuid import uuid4

import httpx
import uvicorn
from fastapi import FastAPI, Header, Request
from fastapi.responses import JSONResponse

WEBHOOK_URL = os.environ.get("WEBHOOK_URL", "http://127.0.0.1:8080/webhooks/stripe")
WEBHOOK_SECRET = b"whsec_example"
DECLINED_CARD = "pm_card_chargeDeclined"
# The status with which each other payment method starts.
STATUSES = {
    "pm_card_visa": "succeeded",
    "pm_card_authenticationRequired": "requires_action",
    "pm_bank_debit": "processing",
}

intents: dict[str, dict[str, Any]] = {}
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
        results[idempotency_key] = (parameters, *create(parameters))
    first_parameters, status, body = results[idempotency_key]
    if parameters != first_parameters:
        error = {"type": "idempotency_error", "message": "This key was used with other parameters."}
        return JSONResponse({"error": error}, 400)
    if is_new and body.get("status") == "succeeded":
        await send_webhook(request.state.client, "payment_intent.succeeded", body)
    return JSONResponse(body, status, {} if is_new else {"Idempotent-Replayed": "true"})


@app.get("/v1/payment_intents")
async def list_payment_intents() -> dict[str, Any]:
    return {"object": "list", "data": list(intents.values()), "has_more": False}


@app.get("/v1/payment_intents/search")
async def search_payment_intents(query: str) -> dict[str, Any]:
    """Understands only the query `metadata['payment_id']:'ID'`."""
    payment_id = query.removeprefix("metadata['payment_id']:").strip("'")
    found = [intent for intent in intents.values() if intent["metadata"]["payment_id"] == payment_id]
    return {"object": "search_result", "data": found, "has_more": False}


@app.post("/v1/payment_intents/{intent_id}/cancel")
async def cancel_payment_intent(intent_id: str) -> JSONResponse:
    intent = intents[intent_id]
    if intent["status"] in ("succeeded", "canceled"):
        status, body = invalid_request("payment_intent_unexpected_state", f"The payment is {intent['status']}.")
        return JSONResponse(body, status)
    intent["status"] = "canceled"
    return JSONResponse(intent)


@app.get("/v1/payment_intents/{intent_id}")
async def find_payment_intent(intent_id: str) -> dict[str, Any]:
    return intents[intent_id]


@app.post("/settle/{intent_id}", status_code=204)
async def settle(request: Request, intent_id: str, succeeds: bool = True) -> None:
    """Plays the customer or the bank for whom a payment waits. Stripe has no such endpoint."""
    intent = intents[intent_id]
    intent["status"] = "succeeded" if succeeds else "requires_payment_method"
    event_type = "payment_intent.succeeded" if succeeds else "payment_intent.payment_failed"
    await send_webhook(request.state.client, event_type, intent)


def create(parameters: dict[str, str]) -> tuple[int, dict[str, Any]]:
    method = parameters["payment_method"]
    if parameters.get("automatic_payment_methods[allow_redirects]") != "never" and "return_url" not in parameters:
        return 400, {"error": {"type": "invalid_request_error", "message": "A `return_url` must be specified."}}
    if int(parameters["amount"]) < 50:
        return invalid_request("amount_too_small", "The amount must be at least 50 cents.")
    if method == DECLINED_CARD:
        return 402, {"error": {"type": "card_error", "code": "card_declined", "message": "The card was declined."}}
    if method not in STATUSES:
        return invalid_request("resource_missing", f"No such PaymentMethod: '{method}'")
    intent_id = f"pi_{len(intents) + 1}"
    intents[intent_id] = {
        "id": intent_id,
        "object": "payment_intent",
        "amount": int(parameters["amount"]),
        "status": STATUSES[method],
        "client_secret": f"{intent_id}_secret_example",
        "metadata": {"payment_id": parameters["metadata[payment_id]"]},
    }
    return 200, dict(intents[intent_id])  # A copy, because a replay has the first status and not the current one.


def invalid_request(code: str, message: str) -> tuple[int, dict[str, Any]]:
    return 400, {"error": {"type": "invalid_request_error", "code": code, "message": message}}


async def send_webhook(client: httpx.AsyncClient, event_type: str, intent: dict[str, Any]) -> None:
    body, headers = signed_event(event_type, intent)
    # Stripe would deliver it again later.
    with suppress(httpx.HTTPError):
        await client.post(WEBHOOK_URL, content=body, headers=headers)


def signed_event(event_type: str, subject: dict[str, Any]) -> tuple[str, dict[str, str]]:
    event = {"id": f"evt_{uuid4().hex}", "object": "event", "type": event_type}
    body = json.dumps({**event, "data": {"object": subject}})
    timestamp = int(time.time())
    signature = hmac.digest(WEBHOOK_SECRET, f"{timestamp}.{body}".encode(), "sha256").hex()
    return body, {"Stripe-Signature": f"t={timestamp},v1={signature}"}


if __name__ == "__main__":
    uvicorn.run(app, port=int(os.environ.get("PORT", "12111")))
