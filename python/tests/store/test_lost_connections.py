"""oncekey's own connections are slow, cut or silent, also in the middle of a claim."""

import asyncio
import time
from typing import Any
from unittest.mock import Mock

import pytest
from fastapi import Depends, FastAPI, Response
from fastapi.testclient import TestClient

from oncekey._drivers import adapt
from oncekey._store.functions import Found, Functions
from oncekey.fastapi import Idempotency
from tests.support.fastapi_routes import KEY, protect
from tests.support.faults import commits_wait, cut_blocked_connections
from tests.support.harness import (
    MODE_PATHS,
    Database,
    Route,
    Server,
    in_background,
    is_replay,
    problem,
    unique,
    wait_until,
)
from tests.support.relay import relaying

pytestmark = pytest.mark.ci


@pytest.mark.parametrize("driver", ["sqlalchemy+asyncpg", "sqlalchemy+psycopg"])
def test_slow_claim_gets_503_and_is_abandoned(database: Database, driver: str) -> None:
    with Server.start(database, driver, store_timeout=1) as server:
        route = Route(server, "/at-most-once")
        wait_until("a first success", lambda: route.post(unique(), "return 200").is_success)
        with commits_wait(database, "oncekey.idempotency_keys", "INSERT"), database.gate():
            assert problem(route.post("key", "insert order")) == (503, "store-unavailable")
        assert database.entries("key") == []
        wait_until("a success", lambda: route.post("key", "insert order").status_code == 201)
        wait_until("one row", lambda: database.entries("key") == ["order"])


def test_blocked_claim_in_django_gets_503(database: Database) -> None:
    """With `?charge`, the claim goes through a connection of oncekey's own."""
    paths = ["/at-most-once", "/at-most-once/atomic", "/at-most-once/atomic?charge"]
    with Server.start(database, "gunicorn", store_timeout=1) as server:
        with database.connect() as connection, connection.transaction():
            connection.execute("LOCK oncekey.idempotency_keys")
            requests = [in_background(server.post, path, path, "insert order") for path in paths]
            assert [problem(request.result()) for request in requests] == [(503, "store-unavailable")] * 3
        assert database.count("entries") == 0
        for path in paths:
            wait_until("a success", lambda path=path: server.post(path, path, "insert order").status_code == 201)


def test_claim_is_made_again_after_a_lost_connection(tuned: Server) -> None:
    """Django never replaces the request's connection, so it leaves the retry to the client."""
    route, database, key = Route(tuned, "/at-most-once"), tuned.database, unique()
    with commits_wait(database, "oncekey.idempotency_keys", "INSERT"), database.gate() as wait_for_commit:
        request = in_background(route.post_past_locks, key, "insert order")
        wait_for_commit()
        cut_blocked_connections(database)
    if tuned.kind == "gunicorn":
        assert problem(request.result()) == (503, "store-unavailable")
        request = in_background(route.post, key, "insert order")
    assert (request.result().status_code, is_replay(request.result())) == (201, False)
    wait_until("one row", lambda: database.entries(key) == ["order"])
    database.wait_for_record(key, "completed")


@pytest.mark.parametrize(
    ("server_kind", "path", "first_status"),
    [
        ("sqlalchemy+asyncpg", "/at-most-once", 201),
        ("psycopg", "/at-most-once", 201),
        ("gunicorn", "/at-most-once/atomic", 201),
        # This claim uses the request's connection, which is never replaced. It is abandoned in the background.
        ("gunicorn", "/at-most-once", 503),
    ],
)
def test_handler_runs_once_after_the_acknowledgement_of_its_claim_is_lost(
    database: Database, server_kind: str, path: str, first_status: int
) -> None:
    key = unique()
    with relaying(database, key) as relay, Server.start(relay.database, server_kind) as server:
        first = server.post(path, key, "insert order")
        assert (first.status_code, relay.record_at_loss) == (first_status, "processing")
        if first.is_success:
            database.wait_for_record(key, "completed")  # The dependency commits after the response.
        assert database.entries(key) == (["order"] if first.is_success else [])
        retry = server.post(path, key, "insert order")
        assert (retry.status_code, is_replay(retry)) == (201, first.is_success)
    assert database.entries(key) == ["order"]


def test_delayed_claim_cannot_block_a_key_that_its_request_has_freed(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Simulates a claim that is delayed in the network, and reaches PostgreSQL after its request has ended."""
    claim, delayed = Functions.claim, []

    async def delay_first_claim(functions: Functions, connection: Any, *arguments: Any) -> Found:
        if not delayed:
            delayed.append(lambda late_connection: claim(functions, late_connection, *arguments))
            raise ConnectionResetError
        return await claim(functions, connection, *arguments)

    monkeypatch.setattr(Functions, "claim", delay_first_claim)
    with TestClient(protect(database.url(), lambda: Response(status_code=401), sweep_interval=None)) as client:
        assert client.post("/", headers=KEY).status_code == 401
        wait_until("the claim to be abandoned", lambda: database.count("oncekey.idempotency_abandoned"))
    with database.connect() as connection:
        asyncio.run(delayed[0](adapt(connection)))
    assert database.record("key") is None


@pytest.mark.parametrize("server_kind", ["sqlalchemy+asyncpg", "psycopg"])
def test_resumable_claim_that_expires_unacknowledged_is_not_unknown(database: Database, server_kind: str) -> None:
    key = unique()
    # Turn sweeps off, and keep the record too young to be reported. If either had it locked, the request would wait,
    # and then get another problem.
    with relaying(database, key) as relay, Server.start(relay.database, server_kind, sweep_interval=None) as server:
        relay.before_loss = lambda: database.pass_time(key, "10 minutes")
        assert problem(server.post("/resumable", key, "insert order")) == (503, "store-unavailable")
        assert relay.record_at_loss == "processing"
        assert Route(server, "/resumable").post_past_locks(key, "insert order").status_code == 201
        database.wait_for_record(key, "completed")
    assert database.entries(key) == ["order"]


@pytest.mark.parametrize("server_kind", ["sqlalchemy+asyncpg", "sqlalchemy+psycopg2", "psycopg", "gunicorn"])
def test_silent_connection_is_replaced(database: Database, server_kind: str) -> None:
    """Only the sweeps use a connection here, so they never let it become idle."""
    options = {"store_connections": 1, "store_timeout": 0.5, "sweep_interval": 0.1}
    with relaying(database) as relay, Server.start(relay.database, server_kind, **options) as server:
        server.start_background_work()
        wait_until("a sweep", lambda: server.metric("oncekey_store_up") == 1)
        relay.go_silent()
        database.execute("SELECT oncekey.claim('alice', 'key', sha256(''), lease => '1 millisecond')")
        database.wait_for_record("key", "unknown")
        assert server.metric("oncekey_store_errors_total") >= 1


@pytest.mark.parametrize("driver", ["asyncpg", "psycopg"])
def test_request_succeeds_after_a_freeze_in_which_connections_were_forgotten(
    database: Database, driver: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Keep the background work asleep. After a real freeze, it races with the request for the idle connections.
    monkeypatch.setattr("oncekey._store.base._TICK_SECONDS", 3600)
    with relaying(database) as relay:
        url = relay.database.url(f"postgresql+{driver}")
        app, idempotency = FastAPI(), Idempotency(url, scope=lambda: "alice", sweep_interval=None)
        idempotency.init_app(app)
        app.post("/", dependencies=[Depends(idempotency.at_most_once())])(lambda: None)
        with TestClient(app) as client:
            assert client.post("/", headers={"Idempotency-Key": "before"}).status_code == 200
            relay.go_silent()
            monkeypatch.setattr("oncekey._drivers.pool.time", Mock(wraps=time, time=lambda: time.time() + 600))
            assert client.post("/", headers={"Idempotency-Key": "after"}).status_code == 200
    assert database.record("after") == "completed"


@pytest.mark.parametrize("path", MODE_PATHS)
def test_lost_connections_are_replaced(tuned: Server, path: str) -> None:
    key = unique()
    tuned.post(path, unique(), "insert order")
    tuned.database.execute(
        "SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity "
        "WHERE datname = current_database() AND pid <> pg_backend_pid()"
    )
    wait_until("a success", lambda: tuned.post(path, key, "insert order").status_code == 201)
    wait_until("one row", lambda: tuned.database.entries(key) == ["order"])
