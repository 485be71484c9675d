import logging
from datetime import timedelta

from django.core.management.base import BaseCommand
from django.utils import timezone

from shop.models import Payment
from shop.payments import SEND_FOR, close
from shop.stripe_api import stripe_client

logger = logging.getLogger(__name__)

# After this long, the last call has ended, and Stripe's search can find its intent.
CLOSE_AFTER = SEND_FOR + timedelta(hours=1)
FINAL_STATUSES = ("succeeded", "canceled", "requires_payment_method")  # The last one follows a failed attempt to pay.


class Command(BaseCommand):
    help = "Settles the payments that no retry and no webhook has ended. Run it every five minutes."

    def handle(self, *args: object, **options: object) -> None:
        for payment in Payment.objects.filter(status="pending"):
            try:
                reconcile(payment)
            except Exception:
                logger.exception("payment %s is left for the next run, or for an operator", payment.id)


def reconcile(payment: Payment) -> None:
    """Settles a payment that has succeeded or failed at Stripe. It declines any other once no retry can charge it."""
    is_abandoned = timezone.now() > payment.created_at + CLOSE_AFTER
    # Search by our own ID, because the response with the intent's ID may have been lost.
    intents = stripe_client.v1.payment_intents.search({"query": f"metadata['payment_id']:'{payment.id}'"}).data
    if is_abandoned or any(intent.status in FINAL_STATUSES for intent in intents):
        close(payment.id, intents)
