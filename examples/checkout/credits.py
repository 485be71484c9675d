"""A webhook that grants credits once for each payment, although Stripe reports a payment in several events.

To keep the example short, it has one customer, and each payment or refund is worth 100 credits. A real application
would look up the customer and the amount by the ID that each function gets.
"""

import os
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from datetime import timedelta
from typing import Annotated, Any

import stripe
from fastapi import FastAPI, Header, HTTPException, Request
from fastapi.concurrency import run_in_threadpool
from sqlalchemy import Connection, create_engine, make_url, text

import oncekey

WEBHOOK_SECRET = os.environ.get("STRIPE_WEBHOOK_SECRET", "whsec_example")  # The default is that of provider.py.
CREDITS = 100

engine = create_engine(make_url(os.environ["DATABASE_URL"]).set(drivername="postgresql+psycopg"), pool_pre_ping=True)


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    """Creates the tables. A real application would use Alembic."""
    oncekey.install_schema(engine)
    with engine.begin() as db:
        db.execute(text("CREATE TABLE IF NOT EXISTS balance AS SELECT 0 AS credits"))
    yield
    engine.dispose()


app = FastAPI(title="Credits", lifespan=lifespan)


@app.post("/webhooks/stripe", status_code=204)
async def receive_event(request: Request, stripe_signature: Annotated[str, Header()]) -> None:
    try:
        event = stripe.Webhook.construct_event(await request.body(), stripe_signature, WEBHOOK_SECRET)
    except (ValueError, stripe.SignatureVerificationError):
        raise HTTPException(400, "invalid signature") from None
    await run_in_threadpool(handle_event, event)


def handle_event(event: stripe.Event) -> None:
    subject = event["data"]["object"]
    match event["type"]:
        case "payment_intent.succeeded":
            apply_once(grant_credits, "stripe/grant", subject["id"])
        case "checkout.session.completed" if subject["mode"] == "payment" and subject["payment_status"] == "paid":
            apply_once(grant_credits, "stripe/grant", subject["payment_intent"])
        case "refund.created" | "refund.updated" if subject["status"] == "succeeded":
            apply_once(revoke_credits, "stripe/revoke", subject["id"])
        case "refund.failed" | "refund.updated" if subject["status"] in ("failed", "canceled"):
            # Get the saved result of `revoke_credits`. If it has not run, run it now, so that a late event cannot.
            revoked = apply_once(revoke_credits, "stripe/revoke", subject["id"])
            apply_once(restore_credits, "stripe/restore", subject["id"], revoked)


def apply_once(work: Callable[..., Any], scope: str, object_id: str, *args: object) -> Any:
    """Runs `work` once for a payment or a refund. It needs no `payload=None`, because a key's arguments never vary."""
    # Keep the key forever, because a payment or a refund can be reported again at any time. For example,
    # each change to a refund's metadata sends another `refund.updated`.
    return oncekey.once(engine, work, object_id, *args, scope=scope, key=object_id, ttl=timedelta(days=36000))


def grant_credits(db: Connection, payment_id: str) -> None:
    add_credits(db, CREDITS)


def revoke_credits(db: Connection, refund_id: str) -> int:
    """Takes a refund's credits, and returns how many it took, so that a failed refund can restore exactly those.

    The balance can become negative. If revoking stopped at zero, a refund that arrives before its payment's grant would
    take too little, and the customer would keep both the money and the credits.
    """
    add_credits(db, -CREDITS)
    return CREDITS


def restore_credits(db: Connection, refund_id: str, revoked: int) -> None:
    add_credits(db, revoked)


def add_credits(db: Connection, amount: int) -> None:
    db.execute(text("UPDATE balance SET credits = credits + :amount"), {"amount": amount})
