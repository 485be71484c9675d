"""A payment that a retry resumes after a crash at any point, with one charge and one order."""

import logging
import os
from datetime import timedelta
from decimal import Decimal
from typing import Annotated, Any
from uuid import UUID, uuid4

import stripe
from fastapi import APIRouter, Depends, Header, HTTPException, Request, Response
from pydantic import BaseModel, Field
from sqlalchemy import func, select, update

import oncekey
from database import Db, OrderRow, PaymentRow
from dependencies import Account, idempotency
from schemas import Item, Order

# These defaults are those of the stand-in, provider.py.
PROVIDER_URL = os.environ.get("PROVIDER_URL", "http://127.0.0.1:12111")
API_KEY = os.environ.get("STRIPE_API_KEY", "sk_test_example")
WEBHOOK_SECRET = os.environ.get("STRIPE_WEBHOOK_SECRET", "whsec_example")

provider = stripe.StripeClient(
    API_KEY, base_addresses={"api": PROVIDER_URL}, http_client=stripe.HTTPXClient(timeout=20)
)
logger = logging.getLogger(__name__)
router = APIRouter()


class NewPayment(BaseModel):
    sku: Annotated[str, Field(pattern=r"^[\w-]+$", max_length=64)]
    cents: Annotated[int, Field(gt=0, le=99_999_999)]  # A real shop looks the price up, and saves it in step 1.
    payment_method: Annotated[str, Field(pattern=r"^\w+$", max_length=255)]


@router.post("/payments", status_code=201, dependencies=[Depends(idempotency.resumable())])
async def pay(payment: NewPayment, account_id: Account, db: Db, response: Response) -> dict[str, Any]:
    operation = oncekey.current_operation()

    # 1. Save the payment. Later code uses only this step's result, because a crafted retry can parse differently.
    payment_id, cents, method = await operation.astep("save", db, save_payment, payment, account_id)

    # 2. Charge it, unless the webhook has reported that an earlier attempt succeeded.
    if await note_attempt(db, payment_id) != "paid":
        intent = await charge(db, payment_id, cents, method, operation.derive_key("charge"))
        if intent.status != "succeeded":
            # The customer or the bank has yet to act. The webhook will place the order.
            response.status_code = 202
            return {"payment_id": payment_id, "order_id": None}

    # 3. Place the order, or get the one that the webhook has placed.
    return {"payment_id": payment_id, "order_id": await place_order(db, payment_id)}


async def charge(db: Db, payment_id: UUID, cents: int, method: str, idempotency_key: str) -> stripe.PaymentIntent:
    try:
        intent = await provider.v1.payment_intents.create_async(
            {
                "amount": cents,
                "currency": "eur",
                "payment_method": method,
                "confirm": True,
                "automatic_payment_methods": {"enabled": True, "allow_redirects": "never"},
                "metadata": {"payment_id": str(payment_id)},
            },
            {"idempotency_key": idempotency_key},
        )
    except (stripe.CardError, stripe.InvalidRequestError) as error:
        # Nothing was charged, and a retry would be refused too. The header makes this answer final.
        logger.warning("Stripe refused payment %s: %s", payment_id, error)
        await mark_declined(db, payment_id)
        raise HTTPException(402, error.code or "refused", headers={"Oncekey-Outcome": "completed"}) from None
    except stripe.StripeError:
        # The charge may have happened. Clients retry a 503, and the retry finds out.
        logger.exception("Stripe gave no result for payment %s", payment_id)
        raise HTTPException(503, "retry with the same key") from None
    async with db.begin():
        await db.execute(update(PaymentRow).filter_by(payment_id=payment_id).values(intent_id=intent.id))
    return intent


@router.post("/webhooks/stripe", status_code=204)
async def receive_event(request: Request, stripe_signature: Annotated[str, Header()], db: Db) -> None:
    try:
        event = provider.construct_event(await request.body(), stripe_signature, WEBHOOK_SECRET)
    except (ValueError, stripe.SignatureVerificationError):
        raise HTTPException(400, "invalid signature") from None
    if event.type not in ("payment_intent.succeeded", "payment_intent.payment_failed"):
        return

    # Ignore payments that were made elsewhere. If we returned an error, Stripe would resend their events for days.
    try:
        payment_id = UUID(event.data.object["metadata"]["payment_id"])
    except (KeyError, ValueError):
        return
    if await read_status(db, payment_id) is None:
        return

    if event.type == "payment_intent.succeeded":
        await place_order(db, payment_id)
    else:
        await mark_declined(db, payment_id)


async def place_order(db: Db, payment_id: UUID) -> str | None:
    # Keep the key forever, because it names a payment, which can be reported again at any time.
    return await oncekey.aonce(db, save_order, payment_id, scope="paid", key=payment_id, ttl=timedelta(days=36000))


async def mark_declined(db: Db, payment_id: UUID) -> None:
    # Events arrive in any order, so a failure must not overwrite a later success.
    pending = update(PaymentRow).filter_by(payment_id=payment_id, status="pending")
    async with db.begin():
        await db.execute(pending.values(status="declined"))


@router.get("/payments/{payment_id}")
async def find_payment(payment_id: UUID, account_id: Account, db: Db) -> dict[str, Any]:
    """Tells a client what to do after a 202. Only this route returns the secret, so that no record stores it."""
    row = await db.get(PaymentRow, payment_id)
    await db.close()  # Frees the connection before the call to Stripe.
    if row is None or row.account_id != account_id:
        raise HTTPException(404, "no such payment")
    if row.status == "pending" and row.intent_id:
        intent = await provider.v1.payment_intents.retrieve_async(row.intent_id)
        if intent.status == "requires_action":
            return {"status": "requires_action", "client_secret": intent.client_secret}
    return {"status": row.status, "order_id": row.order_id}


async def note_attempt(db: Db, payment_id: UUID) -> str | None:
    """Marks the payment as this attempt's, for the periodic tasks. Returns its status."""
    stamp = update(PaymentRow).filter_by(payment_id=payment_id).values(attempted_at=func.now())
    async with db.begin():
        return await db.scalar(stamp.returning(PaymentRow.status))


async def read_status(db: Db, payment_id: UUID) -> str | None:
    async with db.begin():
        return await db.scalar(select(PaymentRow.status).filter_by(payment_id=payment_id))


async def save_payment(db: Db, payment: NewPayment, account_id: str) -> tuple[UUID, int, str]:
    # The ID is random, because another application on the same Stripe account may have a payment 7 too.
    payment_id = uuid4()
    db.add(
        PaymentRow(
            payment_id=payment_id,
            account_id=account_id,
            operation_id=str(oncekey.current_operation().id),
            sku=payment.sku,
            cents=payment.cents,
        )
    )
    return payment_id, payment.cents, payment.payment_method


async def save_order(db: Db, payment_id: UUID) -> str | None:
    # Leave a payment alone if an operator has finished or cancelled it. Stripe can deliver its success days later.
    payment = await db.get_one(PaymentRow, payment_id, with_for_update=True)
    if payment.status in ("paid", "cancelled"):
        return payment.order_id
    content = Order(items=[Item(sku=payment.sku, qty=1)], amount=Decimal(payment.cents) / 100, currency="EUR")
    order = OrderRow(account_id=payment.account_id, operation_id=payment.operation_id, content=content.to_json())
    db.add(order)
    await db.flush()  # Generates the ID.
    payment.status = "paid"
    payment.order_id = order.order_id
    return order.order_id
