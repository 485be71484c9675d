"""Deleting expired records. The tests in the repository's `sql` folder check which rows a sweep deletes."""

import pytest

import oncekey
from tests.support.harness import Database, Server, unique, wait_until

EXPIRED = "oncekey.idempotency_keys WHERE expires_at <= now()"


@pytest.fixture(autouse=True)
def sweep_is_due(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("oncekey._once.api._next_sweep", {})


def add_records(database: Database, count: int, *, ttl: str = "1 millisecond") -> None:
    """Adds completed records whose keys are the numbers from 1. Each claim holds a lock, so it commits in batches."""
    claims = "generate_series(%s::int, %s::int) AS n, oncekey.claim('a', n::text, sha256(''), ttl => %s)"
    for first in range(1, count + 1, 500):
        last = min(first + 499, count)
        database.execute(f"SELECT oncekey.complete_text(claim, 200, '{{}}', '1') FROM {claims}", first, last, ttl)


def call_once(database: Database) -> None:
    with database.connect() as connection:
        oncekey.once(connection, lambda db: 1, scope="billing", key=unique())


def test_expired_records_are_swept_without_traffic(tuned: Server) -> None:
    key = unique()
    tuned.post("/transactional", key, "insert order")
    tuned.database.pass_time(key, "49 hours")
    tuned.database.wait_for_record(key, None)
    wait_until("the counter", lambda: tuned.metric("oncekey_records_deleted_total") >= 1)
    wait_until("the gauges", lambda: tuned.metric("oncekey_store_size_bytes") and tuned.metric("oncekey_store_up"))
    assert tuned.metric("oncekey_build_info") == 1


def test_each_transaction_deletes_few_enough_large_responses_for_a_slow_disk(database: Database) -> None:
    """At 125 MB/s, 100 responses of 1 MB take under a second. 1,000 would outlast `store_timeout`."""
    add_records(database, 1000)
    database.execute(
        "CREATE TABLE deletions (transaction xid8 DEFAULT pg_current_xact_id());"
        "CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS"
        " 'BEGIN INSERT INTO public.deletions DEFAULT VALUES; RETURN NULL; END';"
        "CREATE TRIGGER note AFTER DELETE ON oncekey.idempotency_keys FOR EACH ROW EXECUTE FUNCTION note()"
    )
    call_once(database)
    assert database.execute("SELECT count(*) FROM deletions GROUP BY transaction") == [(100,)] * 10


def test_calls_of_once_share_a_backlog(database: Database, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("oncekey._store.sweep._MAX_BATCHES", 2)
    add_records(database, 450)
    for left in (250, 50, 0):
        call_once(database)
        assert database.count(EXPIRED) == left
    add_records(database, 1)
    call_once(database)  # The backlog is gone, so the next sweep waits for `sweep_interval`.
    assert database.count(EXPIRED) == 1


def test_records_that_expire_during_each_batch_are_no_backlog(database: Database) -> None:
    """The trigger stands in for a busy schema, in which 20 more records expire while a batch is being deleted."""
    add_records(database, 2500, ttl="1 day")
    expire = (
        "UPDATE oncekey.idempotency_keys SET expires_at = now() WHERE id IN"
        " (SELECT id FROM oncekey.idempotency_keys WHERE scope = 'a' AND expires_at > now() LIMIT 20)"
    )
    database.execute(
        f"{expire}; CREATE TABLE batches (transaction xid8 PRIMARY KEY DEFAULT pg_current_xact_id());"
        "CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN"
        f" INSERT INTO public.batches DEFAULT VALUES ON CONFLICT DO NOTHING; IF FOUND THEN {expire}; END IF;"
        " RETURN NULL; END $$;"
        "CREATE TRIGGER note AFTER DELETE ON oncekey.idempotency_keys FOR EACH ROW EXECUTE FUNCTION note()"
    )
    call_once(database)
    batches = database.count("batches")
    call_once(database)
    assert database.count("batches") == batches <= 100
    assert database.count(EXPIRED) == 20


def test_lag_rises_while_sweeps_fail(database: Database, kind: str) -> None:
    with Server.start(database, kind, sweep_interval=0.1) as server:
        server.start_background_work()
        wait_until("a sweep", lambda: server.metric("oncekey_store_up"))
        database.execute(
            "CREATE TABLE audit (id uuid REFERENCES oncekey.idempotency_keys);"
            "INSERT INTO audit SELECT id FROM oncekey.idempotency_keys;"
            "UPDATE oncekey.idempotency_keys SET expires_at = now() - interval '1 hour'"
        )
        wait_until("the lag", lambda: server.metric("oncekey_sweep_lag_seconds") >= 3600)
        database.execute("DROP TABLE audit")
        wait_until("the end of the lag", lambda: server.metric("oncekey_sweep_lag_seconds") == 0)


def add_slow_backlog(database: Database) -> None:
    """Adds records that expired an hour ago, and makes each statement that deletes records take three seconds."""
    add_records(database, 2000)
    database.execute(
        "CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(3); RETURN NULL; END';"
        "CREATE TRIGGER wait AFTER DELETE ON oncekey.idempotency_keys EXECUTE FUNCTION wait();"
        "UPDATE oncekey.idempotency_keys SET expires_at = now() - interval '1 hour'"
    )


@pytest.mark.ci
def test_lag_rises_while_batches_time_out(database: Database, kind: str) -> None:
    add_slow_backlog(database)
    with Server.start(database, kind, sweep_interval=1, store_timeout=2) as server:
        server.start_background_work()
        wait_until("the lag", lambda: server.metric("oncekey_sweep_lag_seconds") >= 3600)
        assert server.metric("oncekey_store_up") == 0


@pytest.mark.ci
@pytest.mark.parametrize("server_kind", ["asyncpg", "gunicorn"])
def test_slow_sweep_reports_its_lag_and_continues_without_a_pause(database: Database, server_kind: str) -> None:
    add_slow_backlog(database)
    with Server.start(database, server_kind, sweep_interval=3600, store_timeout=60) as server:
        server.start_background_work()
        wait_until("the lag", lambda: server.metric("oncekey_sweep_lag_seconds") >= 3600)
        database.execute("DROP FUNCTION wait CASCADE")
        wait_until("the end of the lag", lambda: server.metric("oncekey_sweep_lag_seconds") == 0)
    assert database.count(EXPIRED) == 0


def test_background_sweep_goes_on_until_a_backlog_is_gone(database: Database) -> None:
    add_records(database, 10_500)
    with Server.start(database, "asyncpg", sweep_interval=3600):
        wait_until("the end of the backlog", lambda: database.count(EXPIRED) == 0)


def test_steps_of_unfinished_operations_do_not_end_a_sweep(database: Database) -> None:
    """Every other step belongs to an operation that still has a record, so no batch is full."""
    add_records(database, 600, ttl="1 day")
    database.execute(
        "INSERT INTO oncekey.idempotency_steps (id, operation_id, check_at)"
        " SELECT id, CASE WHEN mod(n, 2) = 0 THEN id ELSE gen_random_uuid() END, to_timestamp(n)"
        " FROM oncekey.idempotency_keys, CAST(idempotency_key AS integer) AS n"
    )
    call_once(database)
    assert database.count("oncekey.idempotency_steps") == 300
