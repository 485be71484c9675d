"""The API. No route is protected, so it sends the headers that oncekey's clients look for itself."""

import logging
from uuid import UUID

import stripe
from django.db import InterfaceError, InternalError, OperationalError, transaction
from django.shortcuts import get_object_or_404
from rest_framework import serializers
from rest_framework.decorators import api_view
from rest_framework.request import Request
from rest_framework.response import Response

import oncekey
from shop.models import Order, Payment
from shop.payments import pay
from shop.stripe_api import stripe_client

logger = logging.getLogger(__name__)

STATUSES = {"paid": 201, "pending": 202, "declined": 402}


class PurchaseSerializer(serializers.Serializer):
    sku = serializers.CharField(max_length=64)
    payment_method = serializers.RegexField(r"^\w+$", max_length=255)


@transaction.non_atomic_requests  # `once` opens its own transaction, which it cannot do under ATOMIC_REQUESTS.
@api_view(["POST"])
def create_payment(request: Request) -> Response:
    if not (key := request.headers.get("Idempotency-Key")):
        return Response({"detail": "Send an Idempotency-Key."}, 400, headers={"Oncekey-Problem": "key-missing"})
    purchase = PurchaseSerializer(data=request.data)
    purchase.is_valid(raise_exception=True)
    try:
        payment = pay(request.user.pk, key, **purchase.validated_data)
    except oncekey.KeyReusedError:
        return Response({"detail": "This key is for another purchase."}, 409, headers={"Oncekey-Problem": "key-reused"})
    except oncekey.InProgressError:
        return ask_for_retry({"Oncekey-Problem": "in-progress"})
    except (stripe.StripeError, OperationalError, InterfaceError, InternalError):
        logger.exception("a payment is left for a retry, and its card may have been charged")
        return ask_for_retry({})

    headers = {"Oncekey-Operation-Id": str(payment.operation_id), "Location": f"/payments/{payment.id}"}
    if payment.status == "declined":
        headers["Idempotent-Replayed"] = "true"  # Only this header lets a client try another card, with a new key.
    return Response(describe(payment), STATUSES[payment.status], headers=headers)


def ask_for_retry(headers: dict[str, str]) -> Response:
    return Response({"detail": "Retry with the same key."}, 503, headers={"Retry-After": "2", **headers})


@transaction.non_atomic_requests
@api_view(["GET"])
def find_payment(request: Request, payment_id: UUID) -> Response:
    """Tells a client what to do after a 202. With 3-D Secure, Stripe's script in the browser needs the secret."""
    payment = get_object_or_404(Payment, id=payment_id, account_id=request.user.pk)
    body = describe(payment)
    if payment.status == "pending" and payment.intent_id:
        intent = stripe_client.v1.payment_intents.retrieve(payment.intent_id)
        if intent.status == "requires_action":
            body["client_secret"] = intent.client_secret
    return Response(body, headers={"Cache-Control": "no-store"})


def describe(payment: Payment) -> dict[str, object]:
    order_id = Order.objects.get(payment=payment).id if payment.status == "paid" else None
    return {"payment_id": payment.id, "status": payment.status, "order_id": order_id}
