"""A transactional outbox. The handler only adds a row, and a periodic Celery task does the work and deletes the row."""

import logging
import os
import time
from datetime import datetime, timedelta

from celery import Celery
from sqlalchemy import BigInteger, DateTime, Index, create_engine, delete, func, make_url, select
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Mapped, Session, mapped_column

from database import DATABASE_URL, Base
from receipts import email_receipt

logger = logging.getLogger(__name__)
celery = Celery(broker=os.environ["BROKER_URL"])

# The worker needs a synchronous engine, even if the handler's session is asynchronous. `pool_recycle` renews its
# connections, or the worker would stay on a database server that a failover has made read-only.
engine = create_engine(make_url(DATABASE_URL).set(drivername="postgresql+psycopg"), pool_recycle=60)


class DueReceipt(Base):
    __tablename__ = "due_receipts"
    __table_args__ = (Index("due_receipts_next", "attempts", "due_at"),)

    order_id: Mapped[int] = mapped_column(BigInteger, primary_key=True, autoincrement=False)
    attempts: Mapped[int] = mapped_column(default=0)
    due_at: Mapped[datetime] = mapped_column(DateTime(timezone=True), default=func.now())


def queue_receipt(db: Session, order_id: int) -> None:
    db.add(DueReceipt(order_id=order_id))


async def aqueue_receipt(db: AsyncSession, order_id: int) -> None:
    db.add(DueReceipt(order_id=order_id))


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
    due = select(DueReceipt).where(DueReceipt.attempts < 10, DueReceipt.due_at <= func.now())
    with Session(engine) as db, db.begin():
        receipt = db.scalar(due.order_by("attempts", "due_at").with_for_update(skip_locked=True).limit(1))
        if receipt is None:
            return None
        receipt.due_at = func.now() + timedelta(minutes=5 * 2**receipt.attempts)
        receipt.attempts += 1
        return receipt.order_id


def delete_receipt(order_id: int) -> None:
    with engine.begin() as db:
        db.execute(delete(DueReceipt).filter_by(order_id=order_id))


async def create_tables() -> None:
    DueReceipt.metadata.create_all(engine)
