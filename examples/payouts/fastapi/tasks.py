"""The worker's tasks."""

import logging
from datetime import timedelta

from procrastinate import App, JobContext, PsycopgConnector, RetryStrategy
from sqlalchemy import func, select, update

import bank
from database import DATABASE_URL, Payout, Wallet, engine

logger = logging.getLogger(__name__)
queue = App(connector=PsycopgConnector(conninfo=DATABASE_URL))

# How long after a payout's creation the job may send it. Keep this well below the time for which YOUR bank remembers a
# key, because a worker can freeze between checking this limit and calling the bank.
SEND_FOR = timedelta(hours=23)


@queue.task(name="send_payout", retry=RetryStrategy(linear_wait=10))
def send_payout(payout_id: str) -> None:
    """Sends a pending payout, and refunds the wallet if the bank declines the only call that was ever made.

    Do not run this inside a transaction or `oncekey.once`. A crash would then roll back the count of calls, although
    the bank has received the call.
    """
    pending = update(Payout).filter_by(id=payout_id, status="pending")

    # Count the call, and commit before making it.
    with engine.begin() as db:
        count = pending.where(Payout.created_at > func.now() - SEND_FOR).values(calls=Payout.calls + 1)
        payout = db.execute(count.returning(Payout.wallet_id, Payout.iban, Payout.cents)).first()
    if payout is None:
        return  # The payout is finished, or is too old to send and needs an operator.

    try:
        bank.pay_out(payout.iban, payout.cents, idempotency_key=payout_id, reference=payout_id, timeout=20, retries=0)
    except bank.Declined:
        with engine.begin() as db:
            if not db.execute(pending.filter_by(calls=1).values(status="refunded")).rowcount:
                raise  # Another call may have paid, so retry the job instead of refunding.
            db.execute(update(Wallet).filter_by(id=payout.wallet_id).values(cents=Wallet.cents + payout.cents))
    else:
        with engine.begin() as db:
            db.execute(pending.values(status="paid"))
            if db.scalar(select(Payout.status).filter_by(id=payout_id)) == "refunded":
                logger.error("payout %s was both paid and refunded; recover the money", payout_id)


# Without this task, the payouts of a killed worker stay pending. It has no lock, because a worker can die in this task
# too, and the lock could then keep the next run from recovering it.
@queue.periodic(cron="* * * * *")
@queue.task(pass_context=True)
async def retry_stalled_jobs(context: JobContext, timestamp: int) -> None:
    for job in await context.app.job_manager.get_stalled_jobs():
        await context.app.job_manager.retry_job(job)
