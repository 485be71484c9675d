"""The worker's tasks."""

import asyncio
import logging
from uuid import UUID

from procrastinate import App, JobContext, PsycopgConnector, RetryStrategy
from sqlalchemy.ext.asyncio import AsyncSession

import oncekey
from database import DATABASE_URL, Charge, Report, new_session

MAX_ATTEMPTS = 10
PRICE_CENTS = 500

logger = logging.getLogger(__name__)
queue = App(connector=PsycopgConnector(conninfo=DATABASE_URL))


# The strategy has no `max_attempts`, because the job must run until the report has a final status.
@queue.task(retry=RetryStrategy(linear_wait=10), pass_context=True)
async def run_report(context: JobContext, report_id: str) -> None:
    async with new_session() as db:
        report = await db.get_one(Report, UUID(report_id))
    if report.status != "pending":
        return

    # Success and failure use the same key, so only the first of them commits. `payload=None` stops oncekey from
    # comparing their arguments, which differ.
    if context.job.attempts < MAX_ATTEMPTS:
        content = await write_report(report.topic)  # Slow, so it runs outside the transaction.
        await oncekey.aonce(new_session, save_result, report.id, content, scope="report", key=report.id, payload=None)
    else:
        await oncekey.aonce(new_session, save_failure, report.id, scope="report", key=report.id, payload=None)


async def save_result(db: AsyncSession, report_id: UUID, content: str) -> None:
    report = await db.get_one(Report, report_id)
    report.status = "succeeded"
    report.content = content
    db.add(Charge(report_id=report_id, cents=PRICE_CENTS))


async def save_failure(db: AsyncSession, report_id: UUID) -> None:
    logger.error("report %s failed %d times", report_id, MAX_ATTEMPTS)
    report = await db.get_one(Report, report_id)
    report.status = "failed"


# It has no lock. A worker can die in this task too, and the lock could then keep the next run from recovering it.
@queue.periodic(cron="* * * * *")
@queue.task(pass_context=True)
async def retry_stalled_jobs(context: JobContext, timestamp: int) -> None:
    for job in await context.app.job_manager.get_stalled_jobs():
        await context.app.job_manager.retry_job(job)


async def write_report(topic: str) -> str:
    """Stands in for the slow work. It can run more than once for a report."""
    await asyncio.sleep(10)
    return f"All about {topic}"
