"""Handles the payouts that fail later, or that the job cannot finish."""
# ruff: noqa: SLF001, because `_base_manager` is public in Django. It also finds a wallet that your own manager hides.

import logging
from datetime import timedelta

from django.db import transaction
from django.db.models import F
from django.db.models.functions import Now

from payouts.models import Payout, Wallet
from payouts.tasks import SEND_FOR

logger = logging.getLogger(__name__)


@transaction.atomic
def return_payout(payout_id: str) -> None:
    """Credits the wallet for a transfer that has failed or was returned. Call it from the bank's webhook.

    It credits once, even if the report arrives twice or while the payout is still pending. It sets a status of its own,
    so that a job that finishes afterwards does not report the payout as both paid and refunded.
    """
    payout = Payout.objects.select_for_update().get(id=payout_id)
    if payout.status in ("pending", "paid"):
        Wallet._base_manager.filter(id=payout.wallet_id).update(cents=F("cents") + payout.cents)
    payout.status = "returned"
    payout.save()


def report_old_payouts() -> None:
    """Logs an error for each payout that has been pending for 15 minutes. Run it from cron every few minutes."""
    for payout in Payout.objects.filter(status="pending", created_at__lt=Now() - timedelta(minutes=15)):
        logger.error("payout %s is still pending after %d calls", payout.id, payout.calls)


@transaction.atomic
def settle_payout(payout_id: str, *, was_paid: bool) -> None:
    """Records what an operator has learned from the bank. Follow "Settle a payout by hand" in the README first.

    As a safeguard, it raises an error unless the payout is pending and the job stopped sending at least an hour ago.
    """
    overdue = Payout.objects.filter(status="pending", created_at__lt=Now() - SEND_FOR - timedelta(hours=1))
    payout = overdue.select_for_update().get(id=payout_id)
    payout.status = "paid" if was_paid else "refunded"
    payout.save()
    if not was_paid:
        Wallet._base_manager.filter(id=payout.wallet_id).update(cents=F("cents") + payout.cents)
