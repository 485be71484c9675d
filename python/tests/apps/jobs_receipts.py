"""Replaces `receipts.py` in the tests' copy of `examples/jobs`."""

import os
import signal
import threading
from functools import cache
from typing import Any

import psycopg


@cache
def mail_server() -> psycopg.Connection[Any]:
    return psycopg.connect(os.environ["DATABASE_URL"], autocommit=True)


def email_receipt(order_id: int) -> None:
    """Stands in for an email, with a row that commits on its own connection. The table `faults` makes it fail."""
    [(fault,)] = mail_server().execute("SELECT send_email(%s)", [order_id])
    if fault == "dies":
        os.kill(os.getpid(), signal.SIGKILL)
    if fault == "hangs":
        threading.Event().wait()
