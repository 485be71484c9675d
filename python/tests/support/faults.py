"""Kills processes, cuts connections, and holds statements at a chosen moment."""

import os
import signal
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

import psycopg

from tests.support.harness import Database, wait_until

BLOCKED = "pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'"
_SESSIONS = (
    "pg_stat_activity WHERE datname = current_database() "
    "AND backend_type = 'client backend' AND application_name <> 'test'"
)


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


@contextmanager
def commits_wait(database: Database, table: str, event: str) -> Iterator[None]:
    """Makes the commit of such a write wait at the gate, by means of a deferred trigger."""
    database.execute(
        "CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS "
        "'BEGIN PERFORM pg_advisory_xact_lock_shared(1); RETURN NULL; END';"
        f"CREATE CONSTRAINT TRIGGER wait AFTER {event} ON {table} INITIALLY DEFERRED "
        "FOR EACH ROW EXECUTE FUNCTION wait()"
    )
    try:
        yield
    finally:
        database.execute("DROP FUNCTION wait CASCADE")


def cut_blocked_connections(database: Database) -> None:
    database.execute(f"SELECT pg_terminate_backend(pid, 60000) FROM {BLOCKED}")
