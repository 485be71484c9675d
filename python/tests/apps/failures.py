"""Makes an order of `django_recovery.py` or `fastapi_recovery.py` fail as the table `failures` says.

The variable `MODE` says how these applications protect `POST /orders`. They leave oncekey's options alone.
"""

import os
import resource
import signal
import threading
import time
from collections.abc import Callable
from typing import Any

import psycopg

DATABASE_URL = os.environ["DATABASE_URL"]
MODE = os.environ["MODE"]

INSERT = "INSERT INTO entries (tag, name) VALUES ('{}', 'order') RETURNING id"

_SESSIONS = "pg_stat_activity WHERE datname = current_database() AND backend_type = 'client backend'"

resource.setrlimit(resource.RLIMIT_CORE, (0, 0))  # An aborted worker would leave a file behind.


def _connect() -> psycopg.Connection[Any]:
    return psycopg.connect(DATABASE_URL, autocommit=True, application_name="test")


def _execute(statement: Any, *parameters: object) -> list[Any]:
    with _connect() as connection:
        return connection.execute(statement, parameters or None).fetchall()


def _take(key: str, name: str) -> bool:
    first = "SELECT min(id) FROM failures WHERE key = %s AND name = %s"
    return bool(_execute(f"DELETE FROM failures WHERE id = ({first}) RETURNING name", key, name))


def before_commit(key: str, error: Callable[[int], Exception]) -> str:
    """Fails a handler that has inserted its order, or returns the statement that it must run next.

    `error` makes the framework's exception for a status. Each attempt meets the next of its key's failures.
    """
    names = _execute("SELECT name FROM failures WHERE key = %s ORDER BY id", key)
    name = names[0][0] if names else None
    if name == "outage":
        raise error(503)
    if name is None or name == "kill_after_commit" or not _take(key, name):
        return "SELECT 1"
    match name:
        case "kill_before_commit":
            os.kill(os.getpid(), signal.SIGKILL)
        case "worker_timeout":
            if os.environ.get("ONCEKEYTEST_TIER") != "full":
                os.kill(os.getpid(), signal.SIGABRT)  # gunicorn would send this after its timeout.
            time.sleep(600)
        case "lost_connection":
            _execute(f"SELECT pg_terminate_backend(pid, 60000) FROM {_SESSIONS} AND application_name <> 'test'")
        case "deadlock":
            _start_rival()
            return "SELECT pg_advisory_xact_lock(2)"
        case "exception":
            raise RuntimeError("the handler failed")
        case status if status.isdigit():
            raise error(int(status))
        case "client_timeout":
            return "SELECT pg_advisory_xact_lock_shared(1)"
    return "SELECT 1"


def after_commit(key: str) -> None:
    """Runs before the client has a response."""
    if _execute("SELECT id FROM entries WHERE tag = %s", key) and _take(key, "kill_after_commit"):
        os.kill(os.getpid(), signal.SIGKILL)


def _start_rival() -> None:
    """Returns once another transaction holds the advisory lock 2 and waits for the handler's."""
    rival = _connect()
    pid = rival.info.backend_pid
    rival.execute("SET deadlock_timeout = '1h'")  # The victim is whoever looks first.

    def lock() -> None:
        with rival, rival.transaction():
            rival.execute("SELECT pg_advisory_xact_lock(2)")
            rival.execute("LOCK TABLE entries IN SHARE MODE")

    threading.Thread(target=lock, daemon=True).start()
    while not _execute("SELECT pg_blocking_pids(%s)", pid)[0][0]:
        time.sleep(0.01)
