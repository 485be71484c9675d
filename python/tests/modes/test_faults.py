"""Crashes, pauses, limits and options, which need servers of their own."""

import hashlib
import itertools
import signal
import time
import uuid
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from typing import Any
from unittest.mock import Mock

import django
import httpx
import pytest
from fastapi import Depends, FastAPI
from fastapi.testclient import TestClient

from oncekey._store.functions import Found, Functions
from oncekey.fastapi import Idempotency
from tests.support.harness import (
    Database,
    Route,
    Server,
    gunicorn,
    in_background,
    is_replay,
    problem,
    unique,
    wait_until,
)
from tests.support.relay import relaying

MODES = ["/at-most-once", "/transactional"]
PGBOUNCER_POOL_SIZE = 10
BLOCKED = "pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'"


@pytest.fixture(scope="module", params=["sqlalchemy+asyncpg", "gunicorn"])
def kind(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest.fixture(scope="module")
def tuned(kind: str) -> Iterator[Server]:
    """A server with several options, for the tests that leave it alive."""
    options = {"duplicate_wait": 0.1, "sweep_interval": 0.2}
    with Server.start(Database.create(), kind, fingerprint_headers=["X-Region"], **options) as server:
        start_background_work(server)
        yield server


def start_background_work(server: Server) -> None:
    """Sends a protected request, because Django starts nothing while it loads."""
    server.post("/transactional", unique(), "return 201")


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

        assert problem(server.post("/at-most-once", *requests["/at-most-once"])) == (409, "in-progress")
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
            database.pass_time(key, "1 hour")
        return found

    monkeypatch.setattr(Functions, "claim", claim_and_fail_over)
    app, idempotency = FastAPI(), Idempotency(database.url("postgresql+psycopg"), scope=lambda: "alice")
    idempotency.init_app(app)
    app.post("/", dependencies=[Depends(idempotency.resumable())])(lambda: next(attempts))
    with TestClient(app, headers={"Idempotency-Key": key}) as client:
        assert client.post("/").json() == 1
        database.wait_for_record(key, "completed")
        assert problem(client.post("/")) == (503, "not-committed")
        retry = client.post("/")
    assert (retry.status_code, retry.json(), database.record(key)) == (200, 2, "completed")


@pytest.mark.parametrize("server_kind", ["sqlalchemy+asyncpg", "sqlalchemy+psycopg2", "psycopg", "gunicorn"])
def test_silent_connection_is_replaced(database: Database, server_kind: str) -> None:
    """Only the sweeps use a connection here, so they never let it become idle."""
    options = {"store_connections": 1, "store_timeout": 0.5, "sweep_interval": 0.1}
    with relaying(database) as relay, Server.start(relay.database, server_kind, **options) as server:
        start_background_work(server)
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
            monkeypatch.setattr("oncekey._drivers.base.time", Mock(wraps=time, time=lambda: time.time() + 600))
            assert client.post("/", headers={"Idempotency-Key": "after"}).status_code == 200
    assert database.record("after") == "completed"


@pytest.mark.parametrize("path", MODES)
def test_wait_ends_with_in_progress(tuned: Server, path: str) -> None:
    key = unique()
    with tuned.database.gate() as wait_for_handler:
        first = in_background(tuned.post, path, key, "wait")
        wait_for_handler()
        response = tuned.post(path, key, "wait")
    assert (problem(response), response.headers["retry-after"]) == ((409, "in-progress"), "2")
    assert response.json()["operation_id"] == first.result().headers["oncekey-operation-id"]


def test_chosen_header_is_part_of_the_fingerprint(tuned: Server) -> None:
    key = unique()
    responses = [tuned.post("/transactional", key, "insert order", x_region=region) for region in ("eu", "us")]
    assert problem(responses[1]) == (409, "key-reused")


def test_expired_records_are_swept_without_traffic(tuned: Server) -> None:
    key = unique()
    tuned.post("/transactional", key, "insert order")
    tuned.database.pass_time(key, "49 hours")
    tuned.database.wait_for_record(key, None)
    wait_until("the counter", lambda: tuned.metric("oncekey_records_deleted_total") >= 1)
    wait_until("the gauges", lambda: tuned.metric("oncekey_store_size_bytes") and tuned.metric("oncekey_store_up"))
    assert tuned.metric("oncekey_build_info") == 1


@pytest.mark.parametrize("path", MODES)
def test_lost_connections_are_replaced(tuned: Server, path: str) -> None:
    key = unique()
    tuned.post(path, unique(), "insert order")
    tuned.database.execute(
        "SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity "
        "WHERE datname = current_database() AND pid <> pg_backend_pid()"
    )
    wait_until("a success", lambda: tuned.post(path, key, "insert order").status_code == 201)
    wait_until("one row", lambda: tuned.database.entries(key) == ["order"])


def test_unusable_schema_gives_a_clear_error(kind: str) -> None:
    database = Database.create(install=False)
    with Server.start(database, kind) as server:
        assert [server.post(path, "key", "insert order").status_code for path in MODES] == [500, 500]
        message = "requests with a key will fail: the schema oncekey is missing or outdated; install"
        wait_until("the check", lambda: message in server.log())
    assert database.entries("key") == []


def test_serializable_transactions_work_and_waiters_are_bounded(database: Database, kind: str) -> None:
    database.execute(f"ALTER DATABASE {database.name} SET default_transaction_isolation = 'serializable'")
    with Server.start(database, kind, max_waiters_per_key=1, duplicate_wait=60) as server:

        def place(path: str, key: str) -> bytes:
            # A serialization failure is a 5xx, after which clients retry.
            steps = "insert order, commit" if path == "/at-most-once" else "insert order"
            return wait_until("a success", lambda: (r := server.post(path, key, steps)).is_success and r.content)

        keys = {unique(): path for path in MODES * 2}
        requests = {key: [in_background(place, path, key) for _ in range(3)] for key, path in keys.items()}
        for key, futures in requests.items():
            assert len({future.result() for future in futures}) == 1
            assert database.entries(key) == ["order"]

        with database.gate() as wait_for_handler:
            in_background(server.post, "/at-most-once", "key", "wait")
            wait_for_handler()
            in_background(server.post, "/at-most-once", "key", "wait")
            wait_until("the waiter", lambda: server.metric("oncekey_waiters") == 1)
            assert problem(server.post("/at-most-once", "key", "wait")) == (503, "overloaded")


@pytest.mark.parametrize("driver", ["sqlalchemy+psycopg2", "gunicorn"])
def test_pgbouncer_in_transaction_mode_works(database: Database, driver: str) -> None:
    with Server.start(database.through_pgbouncer(), driver, duplicate_wait=60) as server:
        for path in MODES:
            keys = [unique(), unique()]
            requests = [in_background(server.post, path, key, "insert order") for key in keys * 4]
            assert {request.result().status_code for request in requests} == {201}
            assert len({request.result().content for request in requests}) == 2
            assert [database.entries(key) for key in keys] == [["order"]] * 2


@pytest.mark.parametrize(("has_claim_database", "status", "entries"), [(True, 201, ["order"]), (False, 503, [])])
def test_claim_database_serves_a_request_that_has_the_last_connection_of_pgbouncer(
    database: Database, has_claim_database: bool, status: int, entries: list[str]
) -> None:
    pooled = database.through_pgbouncer()
    environment = {"CLAIM_DATABASE_URL": database.url()} if has_claim_database else {"OPTIONS": '{"store_timeout": 1}'}
    with Server(pooled, gunicorn("django_app:wsgi"), environment) as server, ExitStack() as others:
        for _ in range(PGBOUNCER_POOL_SIZE - 1):
            others.enter_context(pooled.connect()).execute("BEGIN")
        assert server.post("/at-most-once/atomic", "key", "insert order").status_code == status
    assert database.entries("key") == entries


def test_gateway_option_completes_the_gateways_claim(database: Database, kind: str) -> None:
    """The claim is made by hand here. The examples' tests use a real gateway."""
    operation, token = uuid.uuid4(), unique()[:16].encode()
    database.execute(
        "INSERT INTO oncekey.idempotency_keys VALUES (%s, 1, now(), now(), now() + '1h', NULL, NULL, 1, 1e9, 1, NULL, "
        "1, NULL, true, 'processing', %s, %s, 'default', 'static', 'a', 'k', '', 'v3', '', '', '')",
        *(operation, token, token),
    )
    prefix = f"{operation.hex}:1024::"
    claim = prefix + hashlib.sha256(token + prefix.encode()).hexdigest()
    with Server.start(database, kind, gateway=True) as server:
        route = Route(server, "/transactional")
        assert route.post("direct", "insert order").status_code == 500
        wait_until("the error", lambda: "has no valid Oncekey-Claim header" in server.log())
        failed = "insert order, header Oncekey-Outcome:failed, return 200"
        assert route.post("key", failed, oncekey_claim=claim).status_code == 500
        first = route.post("key", "insert order, header Oncekey-Outcome:completed, return 402", oncekey_claim=claim)
        assert (first.status_code, "oncekey-outcome" in first.headers) == (402, False)
        assert problem(route.post("key", "insert order", oncekey_claim=claim)) == (503, "not-committed")
    assert database.execute("SELECT response_body FROM oncekey.idempotency_keys") == [(first.content,)]
    assert (database.entries("direct"), database.entries("key")) == ([], ["order"])


@pytest.mark.parametrize(
    ("age", "retry_after"), [("20 seconds", range(10, 31)), ("2 minutes", [30]), ("280 seconds", range(1, 21))]
)
def test_nobody_waits_for_an_old_claim(server: Server, age: str, retry_after: Sequence[int]) -> None:
    key, waits = unique(), server.metric("oncekey_wait_duration_seconds_count")
    with server.database.gate() as wait_for_handler:
        first = in_background(server.post, "/at-most-once", key, "wait")
        wait_for_handler()
        server.database.pass_time(key, age)
        response = server.post("/at-most-once", key, "wait")
    assert (problem(response), first.result().status_code) == ((409, "in-progress"), 201)
    assert int(response.headers["retry-after"]) in retry_after
    assert server.metric("oncekey_wait_duration_seconds_count") == waits


@pytest.mark.parametrize("server_kind", ["sqlalchemy+asyncpg", "uvicorn"])
def test_duplicate_stops_waiting_when_its_client_leaves(database: Database, server_kind: str) -> None:
    if server_kind == "uvicorn" and django.VERSION < (5, 0):
        pytest.skip("Django does not notice a disconnect yet")
    with Server.start(database, server_kind, duplicate_wait=200) as server:
        for path in MODES:
            route, key = Route(server, path), unique()
            with database.gate() as wait_for_handler:
                first = in_background(route.post, key, "wait")
                wait_for_handler()
                with route.send(key, "wait"):
                    wait_until("the waiter", lambda: server.metric("oncekey_waiters") == 1)
                wait_until("the waiter to stop", lambda: server.metric("oncekey_waiters") == 0)
            assert first.result().status_code == 201


def test_unknown_outcome_of_a_killed_worker_is_logged_once(database: Database, kind: str) -> None:
    """The other namespace sweeps the record first, and the processes that report it do not sweep at all."""
    with Server.start(database, kind) as server, database.gate() as wait_for_handler:
        in_background(server.post, "/at-most-once", "key", "wait")
        wait_for_handler()
        server.signal(signal.SIGKILL)
    database.pass_time("key", "5 minutes")
    ((operation_id,),) = database.execute("SELECT id FROM oncekey.idempotency_keys")
    cause = "the process crashed, or the request took too long"
    message = f"operation {operation_id} on /at-most-once has an unknown outcome ({cause})"
    with Server.start(database, kind, namespace="other") as other:
        start_background_work(other)
        database.wait_for_record("key", "unknown")  # The first sweep does not wait for its interval.
        with Server.start(database, kind, sweep_interval=None, sentry=True) as first:
            start_background_work(first)
            wait_until("the error", lambda: f"Sentry got: {message}" in first.log())
        with Server.start(database, kind, sweep_interval=0.1) as second:
            start_background_work(second)
            database.execute("SELECT oncekey.claim('alice', 'later', sha256(''), lease => '1 millisecond')")
            wait_until("a later error", lambda: "has an unknown outcome" in second.log())
            assert message not in second.log() + other.log()
