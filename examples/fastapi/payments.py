"""A card payment that a retry resumes after a crash at any point, with one charge and one order."""

import os
from datetime import timedelta
from decimal import Decimal
from typing import Annotated

import stripe
from fastapi import APIRouter, Depends, Header, HTTPException, Request
from pydantic import BaseModel, Field

import oncekey
from database import Db, OrderRow, PaymentRow
from dependencies import Account, idempotency
from schemas import Item, Order

# These defaults are those of the stand-in, provider.py.
PROVIDER_URL = os.environ.get("PROVIDER_URL", "http://127.0.0.1:12111")
API_KEY = os.environ.get("STRIPE_API_KEY", "sk_test_example")
WEBHOOK_SECRET = os.environ.get("STRIPE_WEBHOOK_SECRET", "whsec_example")

# A retry can resume the payment this long after a crash. It must exceed the time that a charge takes.
LEASE = timedelta(seconds=float(os.environ.get("PAYMENT_LEASE_SECONDS", "30")))

provider = stripe.StripeClient(
    API_KEY, base_addresses={"api": PROVIDER_URL}, http_client=stripe.HTTPXClient(timeout=20)
)
resumable = idempotency.resumable(lease=LEASE)
router = APIRouter()


class NewPayment(BaseModel):
    sku: Annotated[str, Field(min_length=1)]
    cents: Annotated[int, Field(gt=0, le=99_999_999)]
    payment_method: str


@router.post("/payments", status_code=201, dependencies=[Depends(resumable)])
async def pay(payment: NewPayment, account_id: Account, db: Db) -> dict[str, int | str]:
    operation = oncekey.current_operation()
    await db.commit()  # Ends the transaction that real authentication may have begun.

    # 1. Save the payment. A retry gets the same ID, so the provider sees the same parameters.
    async with oncekey.once(db, scope=account_id, key=operation.derive_key("save"), payload=payment) as save:
        if not save.is_replay:
            row = PaymentRow(
                account_id=account_id, operation_id=str(operation.id), sku=payment.sku, cents=payment.cents
            )
            db.add(row)
            await db.flush()
            save.result = row.payment_id
    payment_id = save.result

    # 2. Charge the card, while no connection is held. The provider replays the result for a retry.
    try:
        await provider.v1.payment_intents.create_async(
            {
                "amount": payment.cents,
                "currency": "eur",
                "payment_method": payment.payment_method,
                "confirm": True,
                "metadata": {"payment_id": str(payment_id)},
            },
            {"idempotency_key": operation.derive_key("charge")},
        )
    except stripe.CardError as error:
        await mark_declined(db, payment_id)
        # After a crash, only a success or this header ends the operation.
        raise HTTPException(402, error.user_message, headers={"Oncekey-Outcome": "completed"}) from None

    # 3. Mark it paid, unless the webhook has already done so.
    return {"payment_id": payment_id, "order_id": await mark_paid(db, payment_id)}


@router.post("/webhooks/stripe", status_code=204)
async def receive_event(request: Request, stripe_signature: Annotated[str, Header()], db: Db) -> None:
    try:
        event = provider.construct_event(await request.body(), stripe_signature, WEBHOOK_SECRET)
    except (ValueError, stripe.SignatureVerificationError):
        raise HTTPException(400, "invalid signature") from None
    if event.type == "payment_intent.succeeded":
        await mark_paid(db, int(event.data.object["metadata"]["payment_id"]))


async def mark_paid(db: Db, payment_id: int) -> str:
    """Places the payment's order and returns its ID. The record outlasts the provider's redeliveries."""
    async with oncekey.once(db, scope="paid", key=payment_id, ttl=timedelta(days=60)) as job:
        if not job.is_replay:
            payment = await db.get_one(PaymentRow, payment_id)
            payment.status = "paid"
            items = [Item(sku=payment.sku, qty=1)]
            content = Order(items=items, amount=Decimal(payment.cents) / 100, currency="EUR").to_json()
            order = OrderRow(account_id=payment.account_id, operation_id=payment.operation_id, content=content)
            db.add(order)
            await db.flush()
            job.result = order.order_id
    return job.result


async def mark_declined(db: Db, payment_id: int) -> None:
    """Repeating this changes nothing, so it needs no key."""
    async with db.begin():
        payment = await db.get_one(PaymentRow, payment_id)
        payment.status = "declined"
