"""Handles the payouts that fail later, or that the job cannot finish."""

import logging
from datetime import timedelta

from sqlalchemy import func, select, update
from sqlalchemy.orm import Session

from database import Payout, Wallet, engine
from tasks import SEND_FOR

logger = logging.getLogger(__name__)


def return_payout(payout_id: str) -> None:
    """Credits the wallet for a transfer that has failed or was returned. Call it from the bank's webhook.

    It credits once, even if the report arrives twice or while the payout is still pending. It sets a status of its own,
    so that a job that finishes afterwards does not report the payout as both paid and refunded.
    """
    with engine.begin() as db:
        payout = db.execute(select(Payout).filter_by(id=payout_id).with_for_update()).one()
        if payout.status in ("pending", "paid"):
            db.execute(update(Wallet).filter_by(id=payout.wallet_id).values(cents=Wallet.cents + payout.cents))
        db.execute(update(Payout).filter_by(id=payout_id).values(status="returned"))


def report_old_payouts() -> None:
    """Logs an error for each payout that has been pending for 15 minutes. Run it from cron every few minutes."""
    old = select(Payout).filter_by(status="pending").where(Payout.created_at < func.now() - timedelta(minutes=15))
    with Session(engine) as db:
        for payout in db.scalars(old):
            logger.error("payout %s is still pending after %d calls", payout.id, payout.calls)


def settle_payout(payout_id: str, *, was_paid: bool) -> None:
    """Records what an operator has learned from the bank. Follow "Settle a payout by hand" in the README first.

    As a safeguard, it raises an error unless the payout is pending and the job stopped sending at least an hour ago.
    """
    is_overdue = Payout.created_at < func.now() - SEND_FOR - timedelta(hours=1)
    overdue = update(Payout).filter_by(id=payout_id, status="pending").where(is_overdue)
    with engine.begin() as db:  # A session's filters could hide the wallet, for example a closed one.
        settle = overdue.values(status="paid" if was_paid else "refunded")
        payout = db.execute(settle.returning(Payout.wallet_id, Payout.cents)).one()
        if not was_paid:
            db.execute(update(Wallet).filter_by(id=payout.wallet_id).values(cents=Wallet.cents + payout.cents))
