"""Queues the receipt with procrastinate, whose Django app writes on the view's connection."""

from procrastinate import JobContext, RetryStrategy
from procrastinate.contrib.django import app as queue

from shop.receipts import email_receipt


def queue_receipt(order_id: int) -> None:
    send_receipt.defer(order_id=order_id)


# Keep `retry`, because by default procrastinate does not retry a job that fails.
@queue.task(name="send_receipt", pass_context=True, retry=RetryStrategy(max_attempts=10, exponential_wait=3))
def send_receipt(context: JobContext, order_id: int) -> None:
    # Also stop a job that keeps killing its worker. `max_attempts` applies only when a job raises.
    if context.job.attempts >= 10:
        raise RuntimeError(f"giving up on the receipt of order {order_id}")
    email_receipt(order_id)


# It has no lock. A worker can die in this task too, and the lock could then keep the next run from recovering it.
@queue.periodic(cron="* * * * *")
@queue.task(pass_context=True)
async def retry_stalled_jobs(context: JobContext, timestamp: int) -> None:
    """Retries the jobs of a worker that has sent no heartbeat for 30 seconds. Nothing else would run them again."""
    for job in await context.app.job_manager.get_stalled_jobs():
        await context.app.job_manager.retry_job(job)
