"""What the samples for queueing a job assume that the reader has, in both frameworks."""

import logging
import os
import signal
import threading
from functools import cache
from typing import Any

import psycopg

DATABASE_URL = os.environ["DATABASE_URL"]
QUEUE = os.environ["QUEUE"]


@cache
def mail_server() -> psycopg.Connection[Any]:
    return psycopg.connect(DATABASE_URL, autocommit=True)


def email_receipt(order_id: int) -> None:
    """Stands in for an email, with a row that commits on its own connection. The table `faults` makes it fail."""
    [(fault,)] = mail_server().execute("SELECT send_email(%s)", [order_id])
    if fault == "dies":
        os.kill(os.getpid(), signal.SIGKILL)
    if fault == "hangs":
        threading.Event().wait()


def run_samples(module: dict[str, Any]) -> None:
    """Runs the guide's samples as a part of the module with these globals."""
    if QUEUE == "celery":
        from celery import Celery

        module["celery"] = Celery(broker=os.environ["BROKER_URL"])
        module["celery"].conf.worker_lost_wait = 0.1  # This only shortens the wait after a child's death.
    module.setdefault("email_receipt", email_receipt)
    module["logger"] = logging.getLogger("receipts")
    exec(os.environ["SAMPLES"], module)
