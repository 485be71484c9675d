"""Settles a payment when Stripe reports its result, even if its client has stopped retrying."""

from uuid import UUID

import stripe
from django.core.exceptions import BadRequest
from django.db import transaction
from django.http import HttpRequest, HttpResponse
from django.views.decorators.csrf import csrf_exempt

from shop.models import Payment
from shop.payments import close, settle
from shop.stripe_api import WEBHOOK_SECRET, stripe_client


@transaction.non_atomic_requests
@csrf_exempt
def receive_event(request: HttpRequest) -> HttpResponse:
    try:
        event = stripe_client.construct_event(request.body, request.headers.get("Stripe-Signature", ""), WEBHOOK_SECRET)
    except (ValueError, stripe.SignatureVerificationError):
        raise BadRequest("invalid signature") from None
    if event.type in ("payment_intent.succeeded", "payment_intent.payment_failed"):
        handle_event(event)
    return HttpResponse(status=204)


def handle_event(event: stripe.Event) -> None:
    intent = event.data.object
    try:
        payment = Payment.objects.get(id=UUID(intent["metadata"]["payment_id"]))
    except (KeyError, ValueError, Payment.DoesNotExist):
        return  # Another application has made this payment. After an error, Stripe would resend the event for days.
    if event.type == "payment_intent.succeeded":
        settle(payment.id, "paid")
    elif payment.status == "pending":
        # Ask for the intent's current state, because events arrive in any order.
        close(payment.id, [stripe_client.v1.payment_intents.retrieve(intent["id"])])
