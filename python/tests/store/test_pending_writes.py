"""A response that cannot be recorded at once is recorded later, or is given up with a warning."""

import asyncio
import os
import subprocess
import sys
from unittest.mock import AsyncMock

import pytest

from oncekey._options import Settings
from oncekey._store.base import Write
from oncekey.fastapi._store import LoopStore
from tests.support.faults import commits_wait, cut_blocked_connections
from tests.support.harness import APPS, PACKAGE, Database, Route, Server, in_background, problem, unique, wait_until
from tests.support.processes import run


def test_record_is_written_again_after_a_lost_connection(tuned: Server) -> None:
    route, database, key = Route(tuned, "/at-most-once"), tuned.database, unique()
    with commits_wait(database, "oncekey.idempotency_keys", "UPDATE"), database.gate() as wait_for_commit:
        request = in_background(route.post, key, "insert order")
        wait_for_commit()
        cut_blocked_connections(database)
        wait_for_commit()
        assert database.record(key) == "processing"
    database.wait_for_record(key, "completed")
    assert (request.result().status_code, route.post(key, "insert order").content) == (201, request.result().content)
    assert database.entries(key) == ["order"]


def test_client_gets_its_response_while_the_record_cannot_be_written(tuned: Server) -> None:
    route, database, key = Route(tuned, "/at-most-once"), tuned.database, unique()
    database.execute(
        f"ALTER TABLE oncekey.idempotency_keys ADD CONSTRAINT fault CHECK (idempotency_key <> '{key}' "
        "OR state = 'processing')"
    )
    errors = tuned.metric("oncekey_store_errors_total")
    first = route.post(key, "insert order")
    wait_until("two failed writes", lambda: tuned.metric("oncekey_store_errors_total") >= errors + 2)
    database.execute("ALTER TABLE oncekey.idempotency_keys DROP CONSTRAINT fault")
    database.wait_for_record(key, "completed")
    assert (first.status_code, route.post(key, "insert order").content) == (201, first.content)


def test_record_is_given_up_after_record_retry_timeout(database: Database, kind: str) -> None:
    database.execute("ALTER TABLE oncekey.idempotency_keys ADD CONSTRAINT fault CHECK (state = 'processing')")
    with Server.start(database, kind, record_retry_timeout=0.5, sweep_interval=0.1) as server:
        assert server.post("/at-most-once", "key", "insert order").status_code == 201
        wait_until("the error", lambda: "record_retry_timeout has passed" in server.log())
        database.execute("ALTER TABLE oncekey.idempotency_keys DROP CONSTRAINT fault")
        # Waiting writes are tried before each sweep, so one that had been kept would complete the record.
        database.pass_time("key", "5 minutes")
        database.wait_for_record("key", "unknown")
        assert problem(server.post("/at-most-once", "key", "insert order")) == (504, "outcome-unknown")
    assert database.entries("key") == ["order"]


def test_record_that_a_shutdown_gives_up_is_logged(database: Database, kind: str) -> None:
    database.execute("ALTER TABLE oncekey.idempotency_keys ADD CONSTRAINT fault CHECK (state = 'processing')")
    with Server.start(database, kind) as server:
        operation_id = server.post("/at-most-once", "key", "insert order").headers["oncekey-operation-id"]
        server.process.terminate()
        wait_until("the error", lambda: f"operation {operation_id} was not recorded" in server.log())


def flush_backlog(writes: list[Write], times: int) -> None:
    """Queues the writes in a store that has no database and no background work, and flushes its backlog."""

    async def flush() -> None:
        store = LoopStore(Settings(), None, has_lifespan=False)
        store.call = lambda op, work, **_: work(None)
        for write in writes:
            store.write_later(write)
        for _ in range(times):
            await store.flush_backlog()

    asyncio.run(flush())


def test_write_is_repeated_until_it_says_that_it_is_done() -> None:
    """For example, a claim cannot be abandoned while its key is locked. Dropping that write would block the key."""
    work = AsyncMock(side_effect=[False, True])
    flush_backlog([Write("operation", work)], times=3)
    assert work.await_count == 2


def test_write_that_a_full_backlog_drops_is_logged(caplog: pytest.LogCaptureFixture) -> None:
    kept, dropped = AsyncMock(), AsyncMock()
    flush_backlog([Write("kept", kept, size=2**30), Write("dropped", dropped)], times=1)
    assert (kept.await_count, dropped.await_count) == (1, 0)
    assert "operation dropped was not recorded" in caplog.text


def test_pending_write_is_made_when_the_process_exits(database: Database) -> None:
    script = """
import django_app
from oncekey._store.base import Write
from oncekey.django._store import DjangoStore, get_store

async def insert(connection):
    await connection.execute("INSERT INTO entries (tag, name) VALUES ('exit', 'written')")
    return True

DjangoStore._maintain = lambda _: None  # Otherwise it could make the write first.
get_store(is_in_test_case=False).write_later(Write("operation", insert))
"""
    environment = {**os.environ, "PYTHONPATH": str(PACKAGE), "DATABASE_URL": database.url(), "OPTIONS": "{}"}
    subprocess.run([sys.executable, "-c", script], cwd=APPS, env=environment, check=True)
    assert database.entries("exit") == ["written"]


def test_forked_child_leaves_pending_writes_to_its_parent(database: Database) -> None:
    script = """
import os, django_host
from oncekey._store.base import Write
from oncekey.django._store import DjangoStore, get_store

async def insert(connection):
    await connection.execute("INSERT INTO entries (tag, name) VALUES ('exit', 'written')")
    return True

DjangoStore._maintain = lambda _: None  # Otherwise it could make the write first.
store = get_store(is_in_test_case=False)
store._maintenance.join()
store.write_later(Write("operation", insert))
if os.fork():
    os.wait()
"""
    run(script, database)
    assert database.entries("exit") == ["written"]
