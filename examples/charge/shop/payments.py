"""Saves a payment, charges it and settles it. A retry continues at once after a crash at any point."""

import logging
from datetime import timedelta
from uuid import UUID

import stripe
from django.db import connection, transaction
from django.db.models import F
from django.utils import timezone
from rest_framework.exceptions import ValidationError

import oncekey
from shop.models import Order, Payment, Product
from shop.stripe_api import stripe_client

logger = logging.getLogger(__name__)

SEND_FOR = timedelta(hours=23)  # Stripe remembers a key for 24 hours, so a later call could charge again.
# If a machine vanishes without closing its connections, its payments stay blocked for this long.
IDLE_TIMEOUT = timedelta(seconds=25)
DUPLICATE_WAIT = timedelta(seconds=1)  # Keep this short, because a waiting duplicate occupies a worker.


def pay(account_id: str, key: str, sku: str, payment_method: str) -> Payment:
    """Saves the purchase with this key, or finds it, and charges it if it is still pending.

    The payment must commit before the charge begins, so never pass `join=True`. After a crash, the retry would
    otherwise save a payment with another ID, and charge the card again.
    """
    payment_id = oncekey.once(
        connection, save_payment, account_id, sku, payment_method, scope=("checkout", account_id), key=key
    )
    if Payment.objects.filter(id=payment_id, status="pending").exists():
        # This call's transaction keeps two attempts apart, and ends as soon as its process dies.
        oncekey.once(
            connection,
            charge,
            payment_id,
            scope="charge",
            key=payment_id,
            idle_timeout=IDLE_TIMEOUT,
            duplicate_wait=DUPLICATE_WAIT,
        )
    return Payment.objects.get(id=payment_id)


def save_payment(db: object, account_id: str, sku: str, payment_method: str) -> UUID:
    """Makes every check, and takes what it checks, because a retry skips this function. An exception frees the key."""
    product = Product.objects.select_for_update(no_key=True).filter(sku=sku, stock__gt=0).first()
    if product is None:
        raise ValidationError({"sku": "This product is sold out, or does not exist."})
    product.stock -= 1
    product.save()
    return Payment.objects.create(
        account_id=account_id,
        operation_id=oncekey.current_operation().id,
        product=product,
        cents=product.cents,
        payment_method=payment_method,
    ).id


def charge(db: object, payment_id: UUID) -> None:
    """Calls Stripe. After this function has returned, no retry calls it again, so it raises if a retry can help."""
    # Lock no row before the call. The webhook and other customers would otherwise have to wait for Stripe.
    payment = Payment.objects.get(id=payment_id)
    if payment.status != "pending" or timezone.now() > payment.created_at + SEND_FOR:
        return
    try:
        intent = create_intent(payment)
    except (stripe.CardError, stripe.InvalidRequestError) as error:
        logger.warning("Stripe declined payment %s: %s", payment_id, error)
        settle(payment_id, "declined")
    except stripe.APIError as error:
        if error.http_status != 500 or "Idempotent-Replayed" not in (error.headers or {}):
            raise
        # Leave the payment to the webhook and the periodic task, because Stripe replays this error to every retry. The
        # card may have been charged, so never call again with a new key.
        logger.error("Stripe has no result for payment %s: %s", payment_id, error)
    else:
        Payment.objects.filter(id=payment_id).update(intent_id=intent.id)
        if intent.status == "succeeded":  # Otherwise the customer has yet to act, and the webhook reports the result.
            settle(payment_id, "paid")


def create_intent(payment: Payment) -> stripe.PaymentIntent:
    """Takes every parameter from the saved payment, because Stripe rejects a key whose parameters have changed."""
    return stripe_client.v1.payment_intents.create(
        {
            "amount": payment.cents,
            "currency": "eur",
            "payment_method": payment.payment_method,
            "confirm": True,
            "automatic_payment_methods": {"enabled": True, "allow_redirects": "never"},
            "metadata": {"payment_id": str(payment.id)},
        },
        {"idempotency_key": str(payment.id)},
    )


def close(payment_id: UUID, intents: list[stripe.PaymentIntent]) -> None:
    """Settles a payment by the state of its intents. It cancels an unfinished one, which could still be paid."""
    for intent in intents:
        if intent.status not in ("succeeded", "canceled"):
            stripe_client.v1.payment_intents.cancel(intent.id)  # This raises if the customer has just paid.
    settle(payment_id, "paid" if any(intent.status == "succeeded" for intent in intents) else "declined")


@transaction.atomic
def settle(payment_id: UUID, status: str) -> None:
    """Ends a pending payment. The view, the webhook and the periodic task all call this, and only the first acts."""
    payment = Payment.objects.select_for_update().get(id=payment_id)
    if payment.status == "declined" and status == "paid":
        logger.error("payment %s has succeeded after it was declined, so refund it", payment_id)
    if payment.status != "pending":
        return
    payment.status = status
    payment.save()
    if status == "paid":
        Order.objects.create(payment=payment)
    else:
        Product.objects.filter(sku=payment.product_id).update(stock=F("stock") + 1)
