"""Runs the example applications, and makes them fail."""

import os
import signal
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

import psycopg

from tests.support.harness import PACKAGE, ROOT, Database, Server, gunicorn, wait_until

EXAMPLES = ROOT / "examples"
TESTKIT_APPS = ROOT / "crates/testkit/apps"
IS_FULL = os.environ.get("ONCEKEYTEST_TIER") == "full"

_SESSIONS = (
    "pg_stat_activity WHERE datname = current_database() "
    "AND backend_type = 'client backend' AND application_name <> 'test'"
)


def start_example(framework: str, **environment: str) -> Server:
    """gunicorn replaces a killed worker quickly, and keeps the listening socket open meanwhile."""
    if framework == "fastapi":
        command = [*gunicorn("fastapi_example:app"), "--worker-class", "uvicorn.workers.UvicornWorker"]
    else:
        command = gunicorn("django_example:application")
    environment["PYTHONPATH"] = os.pathsep.join([str(PACKAGE), str(EXAMPLES / framework), str(TESTKIT_APPS)])
    return Server(Database.create(install=False), [*command, "--preload"], environment)


def worker_id(server: Server) -> int:
    return server.client.get("/pid").raise_for_status().json()


def kill(worker: int) -> None:
    os.kill(worker, signal.SIGKILL)


def cut_connections(database: Database) -> None:
    database.execute(f"SELECT pg_terminate_backend(pid) FROM {_SESSIONS}")


def crash_postgresql(database: Database) -> None:
    """Kills one backend, after which the server ends all others, recovers from its log and starts again."""
    with database.connect() as connection, suppress(psycopg.OperationalError):
        connection.execute(f"COPY (SELECT) TO PROGRAM 'kill -9 {connection.info.backend_pid}'")
        raise AssertionError("the backend has survived")

    def has_recovered() -> bool:
        with suppress(psycopg.OperationalError):
            # A session from before the crash may still be able to run one statement, but not this long.
            return bool(database.execute("SELECT pg_sleep(0.2)"))
        return False

    wait_until("PostgreSQL to recover", has_recovered)


@contextmanager
def holding(database: Database, lock: str, *parameters: object) -> Iterator[Callable[[], list[int]]]:
    """Holds a statement's locks. Yields a function that waits for sessions that they block, and returns their IDs."""
    with database.connect() as connection, connection.transaction():
        connection.execute(lock, parameters or None)
        blocked = f"SELECT pid FROM {_SESSIONS} AND {connection.info.backend_pid} = ANY(pg_blocking_pids(pid))"
        yield lambda: [pid for (pid,) in wait_until("a blocked statement", lambda: database.execute(blocked))]
