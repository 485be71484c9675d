"""The worker's tasks."""

import logging
from datetime import timedelta

from django.db import transaction
from django.db.models import F
from django.db.models.functions import Now
from procrastinate import JobContext, RetryStrategy
from procrastinate.contrib.django import app as queue

import bank
from payouts.models import Payout, Wallet

logger = logging.getLogger(__name__)

# How long after a payout's creation the job may send it. Keep this well below the time for which YOUR bank remembers a
# key, because a worker can freeze between checking this limit and calling the bank.
SEND_FOR = timedelta(hours=23)


@queue.task(name="send_payout", retry=RetryStrategy(linear_wait=10))
def send_payout(payout_id: str) -> None:
    """Sends a pending payout, and refunds the wallet if the bank declines the only call that was ever made.

    Do not run this inside a transaction or `oncekey.once`. A crash would then roll back the count of calls, although
    the bank has received the call.
    """
    pending = Payout.objects.filter(id=payout_id, status="pending")

    # Count the call, and commit before making it. `durable` raises an error inside another transaction.
    with transaction.atomic(durable=True):
        if not pending.filter(created_at__gt=Now() - SEND_FOR).update(calls=F("calls") + 1):
            return  # The payout is finished, or is too old to send and needs an operator.
        payout = pending.get()

    try:
        bank.pay_out(payout.iban, payout.cents, idempotency_key=payout_id, reference=payout_id, timeout=20, retries=0)
    except bank.Declined:
        with transaction.atomic():
            if not pending.filter(calls=1).update(status="refunded"):
                raise  # Another call may have paid, so retry the job instead of refunding.
            # `_base_manager` also finds a wallet that your own manager hides, such as a closed one.
            Wallet._base_manager.filter(id=payout.wallet_id).update(cents=F("cents") + payout.cents)  # noqa: SLF001
    else:
        pending.update(status="paid")
        if Payout.objects.filter(id=payout_id, status="refunded").exists():
            logger.error("payout %s was both paid and refunded; recover the money", payout_id)


# Without this task, the payouts of a killed worker stay pending. It has no lock, because a worker can die in this task
# too, and the lock could then keep the next run from recovering it.
@queue.periodic(cron="* * * * *")
@queue.task(pass_context=True)
async def retry_stalled_jobs(context: JobContext, timestamp: int) -> None:
    for job in await context.app.job_manager.get_stalled_jobs():
        await context.app.job_manager.retry_job(job)
