"""A stand-in for Stripe Checkout, which keeps its sessions in memory.

Like Stripe, it replays the response for a known key, and rejects that key with other parameters.
"""

import hmac
import json
import os
import time
from typing import Annotated, Any
from urllib.parse import parse_qsl
from uuid import uuid4

import httpx
import uvicorn
from fastapi import FastAPI, Header, Request
from fastapi.responses import JSONResponse

WEBHOOK_URL = os.environ.get("WEBHOOK_URL", "http://127.0.0.1:8000/webhooks/stripe")
WEBHOOK_SECRET = b"whsec_example"

# The parameters and the session for each key.
results: dict[str, tuple[dict[str, str], dict[str, Any]]] = {}

app = FastAPI(title="Payment provider")


@app.post("/v1/checkout/sessions")
async def create_session(request: Request, idempotency_key: Annotated[str, Header()]) -> JSONResponse:
    parameters = dict(parse_qsl((await request.body()).decode()))
    if idempotency_key not in results:
        session_id = f"cs_{uuid4().hex}"
        session = {
            "id": session_id,
            "object": "checkout.session",
            "url": str(request.url_for("pay", session_id=session_id)),
            "success_url": parameters["success_url"],
            "item": parameters["line_items[0][price]"],
        }
        results[idempotency_key] = (parameters, session)
    first_parameters, session = results[idempotency_key]
    if parameters != first_parameters:
        error = {"type": "idempotency_error", "message": "This key was used with other parameters."}
        return JSONResponse({"error": error}, 400)
    return JSONResponse(session)


@app.post("/pay/{session_id}", status_code=204)
def pay(session_id: str) -> None:
    """Plays the customer who pays at a session's URL. Each call sends the webhook again."""
    send_event("checkout.session.completed", {"id": session_id, "payment_status": "paid"})


@app.post("/events/{event_type}", status_code=204)
def send_event(event_type: str, subject: dict[str, Any]) -> None:
    """Sends a new event about the object in the request's body. Stripe has no such endpoint."""
    body, headers = signed_event(event_type, subject)
    httpx.post(WEBHOOK_URL, content=body, headers=headers, trust_env=False).raise_for_status()


def signed_event(event_type: str, subject: dict[str, Any]) -> tuple[str, dict[str, str]]:
    event = {"id": f"evt_{uuid4().hex}", "object": "event", "type": event_type}
    body = json.dumps({**event, "data": {"object": subject}})
    timestamp = int(time.time())
    signature = hmac.digest(WEBHOOK_SECRET, f"{timestamp}.{body}".encode(), "sha256").hex()
    return body, {"Stripe-Signature": f"t={timestamp},v1={signature}"}


if __name__ == "__main__":
    uvicorn.run(app, port=int(os.environ.get("PORT", "12111")))
