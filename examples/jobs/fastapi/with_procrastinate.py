"""Queues the receipt with procrastinate, on the psycopg connection of the handler's session."""

from procrastinate import App, JobContext, PsycopgConnector, RetryStrategy
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session

from database import DATABASE_URL
from receipts import email_receipt

# Do not open this app's pool in the API. A job that is queued through the pool survives the handler's rollback, and the
# retry queues a duplicate. While the pool is closed, forgetting to pass `connection` raises an error instead.
queue = App(connector=PsycopgConnector(conninfo=DATABASE_URL))


def queue_receipt(db: Session, order_id: int) -> None:
    raw = db.connection().connection
    send_receipt.configure(connection=raw.driver_connection).defer(order_id=order_id)


async def aqueue_receipt(db: AsyncSession, order_id: int) -> None:
    connection = await db.connection()
    raw = await connection.get_raw_connection()
    await send_receipt.configure(connection=raw.driver_connection).defer_async(order_id=order_id)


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


async def create_tables() -> None:
    async with queue.open_async():
        if not await queue.check_connection_async():  # False means that its tables are missing.
            await queue.schema_manager.apply_schema_async()
