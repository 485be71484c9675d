"""D7: oncekey does not use up the connections of a stalled PostgreSQL, and takes nothing else for a stall."""

import os
import signal
from collections.abc import Callable, Iterator
from concurrent.futures import Future, wait
from contextlib import ExitStack, contextmanager
from datetime import timedelta
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest
from fastapi import Depends, FastAPI
from fastapi.testclient import TestClient

import oncekey
from oncekey import _core
from oncekey._coroutines import run_sync
from oncekey._store.stall import StallCheck, StalledError
from oncekey.fastapi import Idempotency
from tests.support.faults import cut_connections, holding
from tests.support.harness import Database, Server, in_background, problem, unique, wait_until
from tests.support.postgres import start_server

pytestmark = pytest.mark.ci

SESSIONS = "pg_stat_activity WHERE datname = current_database() AND backend_type = 'client backend'"
IS_WAITING = "(wait_event_type = 'Lock' OR wait_event IN ('SyncRep', 'WALWrite'))"
CLAIM = "SELECT oncekey.claim('alice', gen_random_uuid()::text, sha256(''), lease => '1 hour')"
ORDER = "INSERT INTO entries (tag, name) VALUES ('mentions oncekey.claim', '')"
ADD_NODE = "INSERT INTO oncekey.idempotency_nodes VALUES (uuid_send(gen_random_uuid()), now())"


@pytest.fixture(scope="module")
def private_server() -> Iterator[str]:
    with start_server("POSTGRES_15") as address:
        yield address


@pytest.fixture
def database(private_server: str, monkeypatch: pytest.MonkeyPatch) -> Database:
    """A new database on this module's own server, because a stall affects all of a server's databases."""
    monkeypatch.setenv("ONCEKEYTEST_POSTGRES_15", private_server)
    return Database.create()


@contextmanager
def configured(database: Database, name: str, value: str) -> Iterator[None]:
    def apply(command: str, *, is_set: bool) -> None:
        database.execute(f"ALTER SYSTEM {command}")
        database.execute("SELECT pg_reload_conf()")
        wait_until("the setting", lambda: (database.execute(f"SHOW {name}") == [(value,)]) == is_set)

    apply(f"SET {name} = '{value}'", is_set=True)
    try:
        yield
    finally:
        apply(f"RESET {name}", is_set=False)


@contextmanager
def absent_standby(database: Database) -> Iterator[None]:
    with configured(database, "synchronous_standby_names", "absent"):
        database.execute("CHECKPOINT")  # Commits wait only once the checkpointer has read the setting.
        yield


@contextmanager
def stalled_wal(database: Database) -> Iterator[None]:
    """Freezes a process while it holds the lock for writing the WAL, as a disk that hangs does."""
    is_stuck = "wait_event = 'WALWrite' AND query_start < now() - interval '0.5 s'"
    nobody_syncs = "NOT EXISTS (SELECT FROM pg_stat_activity WHERE wait_event_type = 'IO')"

    def freeze() -> bool:
        os.kill(pid, signal.SIGSTOP)
        probe = in_background(database.execute, ORDER)
        wait_until("the probe", lambda: probe.done() or database.count(f"{SESSIONS} AND {is_stuck} AND {nobody_syncs}"))
        if probe.done():
            os.kill(pid, signal.SIGCONT)
            return False
        return True

    with configured(database, "fsync", "on"), database.connect() as holder:
        pid = holder.info.backend_pid
        # With these settings and `fsync`, each commit sleeps for 100 ms while it holds the lock.
        holder.execute("SET commit_delay = 100000; SET commit_siblings = 0")
        commits = in_background(holder.execute, f"DO $$ BEGIN LOOP {ORDER}; COMMIT; END LOOP; END $$")
        try:
            wait_until("the first commit", lambda: database.count("entries"))
            wait_until("the WAL to stall", freeze)
            yield
        finally:
            os.kill(pid, signal.SIGCONT)
            os.kill(pid, signal.SIGTERM)
            wait([commits])


def locked_table(database: Database) -> Any:
    return holding(database, "LOCK oncekey.idempotency_keys")


@pytest.fixture
def block(database: Database) -> Iterator[Callable[..., None]]:
    """A function that runs statements in a new session, and returns once the last one waits."""
    running: list[Future[Any]] = []

    def run(*statements: str) -> None:
        connection = connections.enter_context(database.connect())
        session = f"{SESSIONS} AND pid = {connection.info.backend_pid}"
        for statement in statements[:-1]:
            connection.execute(statement)
        running.append(in_background(connection.execute, statements[-1]))
        wait_until(f"{statements} to wait", lambda: database.count(f"{session} AND {IS_WAITING}"))

    with ExitStack() as connections:
        yield run
        wait(running)


def find_stall(database: Database, schema: str = "oncekey", timeout_millis: int = 0) -> str | None:
    return database.execute(_core.stall_query(schema, timeout_millis))[0][0]


@pytest.mark.parametrize(
    ("kind", "path", "stall", "is_pooled"),
    [
        ("sqlalchemy+psycopg2", "/at-most-once", absent_standby, False),
        ("sqlalchemy+psycopg2", "/resumable", locked_table, True),
        ("sqlalchemy+asyncpg", "/at-most-once", stalled_wal, False),
        ("asyncpg", "/at-most-once", stalled_wal, False),
        ("psycopg", "/at-most-once", absent_standby, False),
        ("gunicorn", "/at-most-once/atomic", absent_standby, False),
    ],
)
def test_stalled_server_gets_no_more_statements(
    database: Database, kind: str, path: str, stall: Any, is_pooled: bool
) -> None:
    def order() -> tuple[int, str | None]:
        return problem(server.post(path, unique(), "return 201"))

    def refusals() -> int:
        assert order() == (503, "store-unavailable")
        assert database.count(f"{SESSIONS} AND application_name <> 'test' AND {IS_WAITING}") <= 4
        return server.log().count("PostgreSQL is stalled")

    target = database.through_pgbouncer() if is_pooled else database
    with Server.start(target, kind, store_timeout=1, store_connections=2) as server:
        wait_until("a first success", lambda: order() == (201, None))
        with stall(database):
            wait_until("ten refusals", lambda: refusals() >= 10)
        wait_until("the service to return", lambda: order() == (201, None))


@pytest.mark.parametrize(("stall", "cause"), [(absent_standby, "a standby"), (stalled_wal, "the WAL")])
@pytest.mark.parametrize("own", [[CLAIM], [f"/* a tracer */ {CLAIM}"], ["BEGIN", CLAIM, "COMMIT"]])
def test_only_our_own_overdue_write_shows_a_stall(
    database: Database, block: Callable[..., None], stall: Any, cause: str, own: list[str]
) -> None:
    """On a healthy server, the other statements can be long, and have the same waits for a moment."""
    installer = f"DO $install$ BEGIN {ADD_NODE}; END $install$"
    database.execute(CLAIM)
    with stall(database):
        block("SELECT FROM oncekey.idempotency_keys FOR UPDATE")
        block("BEGIN", CLAIM, ORDER, "COMMIT")
        block(f"{CLAIM}; {ORDER}")
        block(ADD_NODE)
        block(f"SELECT 'a client wrote oncekey.claim('; {ADD_NODE}")
        block(installer)
        block(f"/*NO LOAD BALANCE*/ {installer}")
        assert find_stall(database) is None
        block(*own)
        assert find_stall(database) == cause
        assert find_stall(database, timeout_millis=3_600_000) is None


def test_stall_is_found_after_the_wals_buffers_have_filled(database: Database) -> None:
    """Another writer then waits for the WAL while it holds a page, so our statement waits only for that page."""

    def block_on(connection: Any, statement: str, event: str) -> None:
        pid = connection.info.backend_pid
        running.append(in_background(connection.execute, statement))
        wait_until(f"{statement} to wait", lambda: watcher.execute(is_waiting, [event, pid]).fetchone()[0])

    is_waiting = "SELECT wait_event ~ %s FROM pg_stat_get_activity(%s)"
    update = "UPDATE oncekey.idempotency_keys SET replays = 1"
    bulk_insert = "INSERT INTO revoked SELECT repeat('x', 1000) FROM generate_series(1, 20000)"
    replay = "SELECT oncekey.claim('alice', 'key', sha256(''), lease => '1 hour')"
    check = _core.stall_query("oncekey", 0)
    running: list[Future[Any]] = []
    with ExitStack() as stack:
        watcher, importer, handler, own = (stack.enter_context(database.connect()) for _ in range(4))
        stack.callback(wait, running)
        # Fill the sessions' caches, or they could wait for a page of the catalog instead.
        for connection, statement in [(own, replay), (own, replay), (handler, update), (watcher, check)]:
            connection.execute(statement)
        with stalled_wal(database):
            block_on(importer, bulk_insert, "WALWrite")
            block_on(handler, update, "WAL")
            assert watcher.execute(check).fetchone() == (None,)
            block_on(own, replay, "BufferContent")
            assert watcher.execute(check).fetchone() == ("the WAL",)


def test_check_reads_no_table(database: Database) -> None:
    """Once the WAL's buffers are full, a read can hang while it cleans up a page, even in the catalog."""

    def reads_a_table(query: str) -> bool:
        return "Relation Name" in str(database.execute(f"EXPLAIN (FORMAT JSON) {query}"))

    assert reads_a_table("TABLE pg_stat_activity")
    assert not reads_a_table(_core.stall_query("oncekey", 0))


def test_own_write_is_recognized_in_another_schema(database: Database, block: Callable[..., None]) -> None:
    oncekey.install_schema(database.url(), schema="order")
    with absent_standby(database):
        block(_core.qualify("order", CLAIM))
        assert (find_stall(database, "order"), find_stall(database)) == ("a standby", None)


def test_locked_row_and_waiting_maintenance_are_no_stall(database: Database, block: Callable[..., None]) -> None:
    database.execute(CLAIM)
    with holding(database, "DELETE FROM oncekey.idempotency_keys"):
        block("UPDATE oncekey.idempotency_keys SET replays = 1")
        # A row's second waiter asks for a lock that names the table, in the mode of an ordinary read.
        block("SELECT FROM oncekey.idempotency_keys FOR SHARE")
        block("ALTER TABLE oncekey.idempotency_keys ADD note text")
        assert find_stall(database) is None
        block(CLAIM)
        assert wait_until("the stall", lambda: find_stall(database)) == "a table lock"


def test_long_statement_that_has_just_met_a_lock_is_no_stall(database: Database, block: Callable[..., None]) -> None:
    with locked_table(database):
        block(f"SELECT pg_sleep(1); {CLAIM}")
        wait_until("the stall", lambda: find_stall(database))
        # Use one transaction, in which `now()` stands still.
        with database.connect() as connection, connection.transaction():
            age = "SELECT now() - waitstart FROM pg_locks WHERE NOT granted"
            millis = connection.execute(age).fetchone()[0] // timedelta(milliseconds=1)
            assert connection.execute(_core.stall_query("oncekey", millis + 1)).fetchone() == (None,)


def test_stall_is_confined_to_its_schema_and_database(database: Database, block: Callable[..., None]) -> None:
    oncekey.install_schema(database.url(), schema="order")
    copy = Database(f"copy_{unique()}", database.address)  # Its tables have the same OIDs.
    database.execute(f"CREATE DATABASE {copy.name} TEMPLATE {database.name}")
    with holding(database, 'LOCK "order".idempotency_keys'):
        block('TABLE "order".idempotency_keys')
        wait_until("the stall", lambda: find_stall(database, "order"))
        assert (find_stall(database), find_stall(copy, "order")) == (None, None)


@pytest.mark.parametrize("may_ask", [True, False])
def test_server_is_asked_only_after_a_failure(
    database: Database, may_ask: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    questions, ask = [], StallCheck._find_stall  # noqa: SLF001
    monkeypatch.setattr(StallCheck, "_find_stall", lambda *arguments: questions.append(1) or ask(*arguments))
    monkeypatch.setattr("oncekey._store.base._TICK_SECONDS", 3600)  # The background work would ask too.
    role = f"role_{unique()}"
    database.execute(
        f"CREATE ROLE {role} LOGIN; GRANT USAGE ON SCHEMA oncekey TO {role};"
        f"GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA oncekey TO {role}"
    )
    if not may_ask:
        database.execute("REVOKE ALL ON FUNCTION pg_lock_status FROM PUBLIC")
    url = database.url().replace("postgres@", f"{role}@")
    app, idempotency = FastAPI(), Idempotency(url, scope=lambda: "alice", sweep_interval=None)
    idempotency.init_app(app)
    app.post("/", dependencies=[Depends(idempotency.at_most_once())])(unique)
    with TestClient(app) as client:
        for failures in (0, 1):
            for _ in range(3):
                client.post("/", headers={"Idempotency-Key": unique()}).raise_for_status()
            assert len(questions) == failures
            cut_connections(database)


def test_failure_during_a_check_needs_another_and_a_stall_closes_the_connection() -> None:
    check = StallCheck("oncekey", timedelta(seconds=5))
    check.note_failure()
    run_sync(check.refuse_if_stalled(Mock(fetch_row=AsyncMock(side_effect=lambda _: [check.note_failure()]))))
    stalled = AsyncMock(fetch_row=AsyncMock(return_value=["the WAL"]))
    for _ in range(2):
        with pytest.raises(StalledError, match="waiting for the WAL"):
            run_sync(check.refuse_if_stalled(stalled))
    assert stalled.close.await_count == 2
