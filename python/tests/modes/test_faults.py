"""What each mode leaves behind when a worker is killed or frozen, or a commit is held or lost."""

import itertools
import signal
from typing import Any

import httpx
import pytest
from fastapi import Depends, FastAPI
from fastapi.testclient import TestClient

from oncekey._store.functions import Found, Functions
from oncekey.fastapi import Idempotency
from tests.support.faults import BLOCKED, commits_wait, cut_blocked_connections
from tests.support.harness import Database, Route, Server, in_background, is_replay, problem, unique, wait_until


def test_killed_worker_leaves_an_at_most_once_key_unknown_and_a_transactional_one_free(
    database: Database, kind: str
) -> None:
    requests = {
        "/at-most-once": ("held", "insert order, commit, wait"),
        "/transactional": ("free", "insert order, wait"),
    }
    with Server.start(database, kind, fingerprint_ignore=["query:sent_at"]) as server:
        done = server.post("/transactional?sent_at=1", "done", "insert order")
        with database.gate():
            futures = [in_background(server.post, path, *request) for path, request in requests.items()]
            wait_until("both handlers", lambda: database.count(BLOCKED) == 2)
            server.signal(signal.SIGKILL)
            assert all(isinstance(future.exception(), httpx.TransportError) for future in futures)
    wait_until("the end of all transactions", lambda: database.open_transactions() == 0)

    with Server.start(database, kind, duplicate_wait=0, sweep_interval=0.1) as server:
        # The record keeps the fingerprint settings with which it was made.
        assert server.post("/transactional?sent_at=2", "done", "insert order").content == done.content
        assert problem(server.post("/transactional", "done", "insert other")) == (409, "key-reused")

        retry = server.post("/transactional", *requests["/transactional"])
        assert (retry.status_code, is_replay(retry)) == (201, False)

        assert problem(server.post("/at-most-once", *requests["/at-most-once"])) == (503, "in-progress")
        database.pass_time("held", "5 minutes")
        wait_until("the gauge", lambda: server.metric("oncekey_records", state="unknown") == 1)
        assert problem(server.post("/at-most-once", *requests["/at-most-once"])) == (504, "outcome-unknown")
    assert [database.entries(key) for key in ("done", "held", "free")] == [["order"]] * 3


def test_frozen_worker_is_reported_and_loses_its_transaction(tuned: Server, kind: str) -> None:
    database, key, steps = tuned.database, unique(), "insert order, wait"
    with Server.start(database, kind, idle_timeout=2) as frozen:
        with database.gate() as wait_for_handler:
            request = in_background(frozen.post, "/transactional", key, steps)
            wait_for_handler()
            frozen.signal(signal.SIGSTOP)
            wait_until("the gauge", lambda: tuned.metric("oncekey_processing_oldest_age_seconds") > 0)
        wait_until("a success", lambda: tuned.post("/transactional", key, steps).status_code == 201)
        frozen.signal(signal.SIGCONT)
        assert request.result().status_code >= 500
        wait_until("the gauge to clear", lambda: tuned.metric("oncekey_processing_oldest_age_seconds") == 0)
    assert database.entries(key) == ["order"]


def test_transactional_commit_precedes_the_response(tuned: Server) -> None:
    route, database, key = Route(tuned, "/transactional"), tuned.database, unique()
    with commits_wait(database, "entries", "INSERT"), database.gate() as wait_for_commit:
        request = in_background(route.post, key, "insert order")
        wait_for_commit()
        assert not request.done()
        cut_blocked_connections(database)
        assert problem(request.result()) == (503, "store-unavailable")
    assert (route.post(key, "insert order").status_code, database.entries(key)) == (201, ["order"])


def test_retry_resumes_if_a_failover_loses_the_response_that_it_was_about_to_replay(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Simulates the failover, because it must come between a claim and the lookup that confirms its result."""
    key, claim, attempts = unique(), Functions.claim, itertools.count(1)

    async def claim_and_fail_over(*arguments: Any) -> Found:
        found = await claim(*arguments)
        if found.result == "completed":
            found.is_unconfirmed = True
            database.execute(
                "UPDATE oncekey.idempotency_keys SET state = 'processing', completed_at = NULL, expires_at = NULL, "
                "response_status = NULL, response_head = NULL, response_body = NULL WHERE idempotency_key = %s",
                key,
            )
            database.pass_time(key, "10 minutes")
        return found

    monkeypatch.setattr(Functions, "claim", claim_and_fail_over)
    # Turn sweeps off, and keep the record too young to be reported. If either had it locked, the retry would get a 503.
    idempotency = Idempotency(database.url("postgresql+psycopg"), scope=lambda: "alice", sweep_interval=None)
    app = FastAPI()
    idempotency.init_app(app)
    app.post("/", dependencies=[Depends(idempotency.resumable())])(lambda: next(attempts))
    with TestClient(app, headers={"Idempotency-Key": key}) as client:
        assert client.post("/").json() == 1
        database.wait_for_record(key, "completed")
        assert problem(client.post("/")) == (503, "not-committed")
        retry = client.post("/")
    assert (retry.status_code, retry.json(), database.record(key)) == (200, 2, "completed")
