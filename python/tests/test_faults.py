"""Crashes, pauses, limits and options, which each need a server of their own."""

import hashlib
import signal
import uuid

import httpx
import pytest
from harness import Database, Server, in_background, is_replay, problem, unique, wait_until

pytestmark = pytest.mark.parametrize("kind", ["sqlalchemy+asyncpg", "gunicorn"])


def test_commit_precedes_the_response(database: Database, kind: str) -> None:
    """The handler's rows are committed by exit code, which FastAPI would run after responding."""
    key = unique()
    with Server.start(database, kind) as server:
        # Make the commit wait, by means of a deferred trigger.
        database.execute(
            "CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS "
            "'BEGIN PERFORM pg_advisory_xact_lock_shared(1); RETURN NULL; END';"
            "CREATE CONSTRAINT TRIGGER wait AFTER INSERT ON entries INITIALLY DEFERRED "
            "FOR EACH ROW EXECUTE FUNCTION wait()"
        )
        with database.gate() as wait_for_commit:
            request = in_background(server.post, key, "insert order")
            wait_for_commit()
            assert not request.done()
            # A commit that fails is never a success.
            database.execute(
                "SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
                "WHERE datname = current_database() AND wait_event = 'advisory'"
            )
            assert problem(request.result()) == (503, "store-unavailable")
        first = server.post(key, "insert order")
        server.signal(signal.SIGKILL)
    with Server.start(database, kind) as server:
        retry = server.post(key, "insert order")
    assert (first.status_code, retry.content, is_replay(retry)) == (201, first.content, True)
    assert database.entries(key) == ["order"]


def test_killed_worker_frees_its_key_and_leaves_no_row(database: Database, kind: str) -> None:
    key, steps = unique(), "insert order, commit, wait"
    with Server.start(database, kind) as server, database.gate() as wait_for_handler:
        request = in_background(server.post, key, steps)
        wait_for_handler()
        server.signal(signal.SIGKILL)
        assert isinstance(request.exception(), httpx.TransportError)
    with Server.start(database, kind) as server:
        retry = server.post(key, steps)
    assert (retry.status_code, is_replay(retry), database.entries(key)) == (201, False, ["order"])


def test_frozen_worker_is_reported_and_loses_its_key(database: Database, kind: str) -> None:
    key, steps = unique(), "insert order, commit, wait"
    with (
        Server.start(database, kind, idle_timeout=2) as frozen,
        Server.start(database, kind, sweep_interval=0.05) as other,
    ):
        with database.gate() as wait_for_handler:
            request = in_background(frozen.post, key, steps)
            wait_for_handler()
            frozen.signal(signal.SIGSTOP)
            wait_until("the gauge", lambda: other.metric("oncekey_processing_oldest_age_seconds") > 0)
        assert other.post(key, steps).status_code == 201
        frozen.signal(signal.SIGCONT)
        assert request.result().status_code >= 500
        wait_until("the gauge to clear", lambda: other.metric("oncekey_processing_oldest_age_seconds") == 0)
    assert database.entries(key) == ["order"]


def test_wait_ends_with_202(database: Database, kind: str) -> None:
    with Server.start(database, kind, duplicate_wait=0.1) as server, database.gate() as wait_for_handler:
        in_background(server.post, "key", "wait")
        wait_for_handler()
        response = server.post("key", "wait")
    assert (problem(response), response.headers["retry-after"]) == ((202, "in-progress"), "2")
    operation_id = response.headers["oncekey-operation-id"]
    assert response.json() == {"detail": "Processing", "status": "processing", "operation_id": operation_id}


def test_waiters_are_bounded(database: Database, kind: str) -> None:
    options = {"max_waiters_per_key": 1, "duplicate_wait": 60}
    with Server.start(database, kind, **options) as server, database.gate() as wait_for_handler:
        in_background(server.post, "key", "wait")
        wait_for_handler()
        in_background(server.post, "key", "wait")
        wait_until("the waiter", lambda: server.metric("oncekey_waiters") == 1)
        assert problem(server.post("key", "wait")) == (503, "overloaded")


def test_expired_records_are_swept_without_traffic(database: Database, kind: str) -> None:
    with Server.start(database, kind, ttl=0.2, sweep_interval=0.05) as server:
        server.post("key", "insert order")
        wait_until("the sweep", lambda: server.metric("oncekey_records_deleted_total") == 1)
        assert database.count("oncekey.idempotency_keys") == 0
        wait_until("the gauges", lambda: server.metric("oncekey_store_size_bytes") > 0)
        assert server.metric("oncekey_store_up") == server.metric("oncekey_build_info") == 1


def test_changed_fingerprint_settings_keep_retries_working(database: Database, kind: str) -> None:
    with Server.start(database, kind, fingerprint_ignore=["query:sent_at"]) as server:
        server.post("key", "insert order", "/run?sent_at=1", x_region="eu")
    with Server.start(database, kind, fingerprint_headers=["X-Region"]) as server:
        assert is_replay(server.post("key", "insert order", "/run?sent_at=2", x_region="us"))
        assert problem(server.post("key", "insert other")) == (409, "key-reused")


def test_unusable_schema_gives_a_clear_error(kind: str) -> None:
    database = Database.create(install=False)
    with Server.start(database, kind) as server:
        assert server.post("key", "insert order, commit").status_code == 500
        wait_until("the error", lambda: "the schema oncekey is missing or outdated; install it" in server.log())
        database.execute("CREATE SCHEMA oncekey; CREATE FUNCTION oncekey.schema_version() RETURNS int RETURN 3")
        assert server.post("key", "insert order, commit").status_code == 500
        wait_until("the error", lambda: "the schema oncekey has version 3" in server.log())
    assert database.entries("key") == []


def test_lost_connections_are_replaced(database: Database, kind: str) -> None:
    with Server.start(database, kind) as server:
        server.post("first", "insert order")
        database.execute(
            "SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity "
            "WHERE datname = current_database() AND pid <> pg_backend_pid()"
        )
        wait_until("a success", lambda: server.post("second", "insert order").status_code == 201)
    assert database.entries("second") == ["order"]


@pytest.mark.parametrize("level", ["repeatable read", "serializable"])
def test_stricter_isolation_levels_work(database: Database, kind: str, level: str) -> None:
    database.execute(f"ALTER DATABASE {database.name} SET default_transaction_isolation = '{level}'")
    with Server.start(database, kind) as server:

        def place(key: str) -> bytes:
            # A serialization failure is a 5xx, after which clients retry.
            return wait_until("a success", lambda: (r := server.post(key, "insert order")).is_success and r.content)

        requests = {key: [in_background(place, key) for _ in range(3)] for key in ("a", "b", "c")}
        for key, futures in requests.items():
            assert len({future.result() for future in futures}) == 1
            assert database.entries(key) == ["order"]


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
        assert server.post("direct", "insert order, commit").status_code == 500
        wait_until("the error", lambda: "has no valid Oncekey-Claim header" in server.log())
        first = server.post("key", "insert order, commit", oncekey_claim=claim)
        assert problem(server.post("key", "insert order, commit", oncekey_claim=claim)) == (503, "not-committed")
    assert database.execute("SELECT response_body FROM oncekey.idempotency_keys") == [(first.content,)]
    assert (database.entries("direct"), database.entries("key")) == ([], ["order"])
