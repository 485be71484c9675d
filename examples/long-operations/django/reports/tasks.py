import logging
import time
from uuid import UUID

from django.db import connection
from procrastinate import JobContext, RetryStrategy
from procrastinate.contrib.django import app as queue

import oncekey
from reports.models import Charge, Report

MAX_ATTEMPTS = 10
PRICE_CENTS = 500

logger = logging.getLogger(__name__)


# The strategy has no `max_attempts`, because the job must run until the report has a final status.
@queue.task(retry=RetryStrategy(linear_wait=10), pass_context=True)
def run_report(context: JobContext, report_id: str) -> None:
    report = Report.objects.get(id=report_id)
    if report.status != Report.Status.PENDING:
        return

    # Success and failure use the same key, so only the first of them commits. `payload=None` stops oncekey from
    # comparing their arguments, which differ.
    if context.job.attempts < MAX_ATTEMPTS:
        content = write_report(report.topic)  # Slow, so it runs outside the transaction.
        oncekey.once(connection, save_result, report.id, content, scope="report", key=report.id, payload=None)
    else:
        oncekey.once(connection, save_failure, report.id, scope="report", key=report.id, payload=None)


def save_result(db: object, report_id: UUID, content: str) -> None:
    Report.objects.filter(id=report_id).update(status=Report.Status.SUCCEEDED, content=content)
    Charge.objects.create(report_id=report_id, cents=PRICE_CENTS)


def save_failure(db: object, report_id: UUID) -> None:
    logger.error("report %s failed %d times", report_id, MAX_ATTEMPTS)
    Report.objects.filter(id=report_id).update(status=Report.Status.FAILED)


# It has no lock. A worker can die in this task too, and the lock could then keep the next run from recovering it.
@queue.periodic(cron="* * * * *")
@queue.task(pass_context=True)
async def retry_stalled_jobs(context: JobContext, timestamp: int) -> None:
    for job in await context.app.job_manager.get_stalled_jobs():
        await context.app.job_manager.retry_job(job)


def write_report(topic: str) -> str:
    """Stands in for the slow work. It can run more than once for a report."""
    time.sleep(10)
    return f"All about {topic}"
