"""A transactional outbox. The view only adds a row, and a periodic Celery task does the work and deletes the row."""

import logging
import time
from datetime import timedelta

from django.db import transaction
from django.utils import timezone

from shop.receipts import email_receipt
from with_celery.celery import celery
from with_celery.models import DueReceipt

logger = logging.getLogger(__name__)


def queue_receipt(order_id: int) -> None:
    DueReceipt.objects.create(order_id=order_id)


@celery.task(queue="outbox", time_limit=120, ignore_result=True)
def send_due_receipts() -> None:
    stop_at = time.monotonic() + 30  # Stop well before the time limit, which ends a job that hangs.
    while time.monotonic() < stop_at and (order_id := take_receipt()) is not None:
        try:
            email_receipt(order_id)  # Do the work here. With `.delay()`, the broker could still lose it.
        except Exception:
            logger.exception("the receipt of order %s will be tried again", order_id)
        else:
            delete_receipt(order_id)


# The messages expire, so that a worker that is behind drops old ones. The task therefore needs its own queue and
# worker. Behind a long queue of other tasks, every message would expire, and the task would never run.
celery.add_periodic_task(5, send_due_receipts.s(), expires=60)


def take_receipt() -> int | None:
    """Returns the order of a due receipt, after it has committed the time of the next attempt.

    A job that fails, hangs or kills its process therefore runs again after five minutes, and the delay then doubles.
    Keep those five minutes above the `time_limit` of the task, or two workers could run the same job at once.
    """
    # Take the fewest attempts first, so that failing jobs cannot starve the others. Stop after ten attempts, or a job
    # that always fails after sending its email would send it forever.
    due = DueReceipt.objects.filter(attempts__lt=10, due_at__lte=timezone.now()).order_by("attempts", "due_at")
    with transaction.atomic():
        receipt = due.select_for_update(skip_locked=True).first()
        if receipt is None:
            return None
        receipt.due_at = timezone.now() + timedelta(minutes=5 * 2**receipt.attempts)
        receipt.attempts += 1
        receipt.save()
        return receipt.order_id


def delete_receipt(order_id: int) -> None:
    DueReceipt.objects.filter(order_id=order_id).delete()
