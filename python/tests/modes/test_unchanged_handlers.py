"""A handler that is correct without oncekey stays correct on a protected route.

Most tests run twice, and expect the same of the unprotected route as of the at-most-once one.
"""

from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Annotated, Any

import httpx
import pytest
from fastapi import Depends, FastAPI
from fastapi.testclient import TestClient
from sqlalchemy import create_engine
from sqlalchemy.orm import Session

import oncekey
from oncekey.fastapi import Idempotency
from tests.support.harness import (
    TIMEOUT,
    Database,
    Server,
    gunicorn,
    in_background,
    is_replay,
    unique,
    uvicorn,
    wait_until,
)

on_fastapi = pytest.mark.parametrize("framework", ["fastapi"])
on_django = pytest.mark.parametrize("framework", ["django"])
on_both = pytest.mark.parametrize("framework", ["fastapi", "django"])


def start(command: list[str], **environment: str) -> Server:
    database = Database.create()
    database.execute(
        "CREATE TABLE accounts (name text PRIMARY KEY, balance int NOT NULL DEFAULT 100);"
        "CREATE SCHEMA acme; CREATE TABLE acme.entries (tag text, name text);"
        "CREATE TABLE secrets (value text); INSERT INTO secrets VALUES ('secret');"
        "ALTER TABLE secrets ENABLE ROW LEVEL SECURITY"
    )
    return Server(database, command, environment)


@pytest.fixture(scope="module")
def fastapi_handlers() -> Iterator[Server]:
    with start(uvicorn("fastapi_handlers:app")) as server:
        yield server


@pytest.fixture(scope="module")
def django_handlers() -> Iterator[Server]:
    with start(gunicorn("django_handlers:wsgi")) as server:
        yield server


@pytest.fixture(scope="module")
def committing_middleware() -> Iterator[Server]:
    with start(uvicorn("fastapi_handlers:committing_app")) as server:
        yield server


@pytest.fixture(scope="module")
def atomic_middleware() -> Iterator[Server]:
    with start(gunicorn("django_handlers:wsgi"), ATOMIC_MIDDLEWARE="1") as server:
        yield server


@dataclass
class Handlers:
    """The handlers under one prefix. `tag` names the test's rows and its handlers' meetings."""

    server: Server
    prefix: str
    tag: str = field(default_factory=unique)

    def post(self, name: str, key: str = "", headers: dict[str, str] | None = None, **query: Any) -> httpx.Response:
        """Uses a new key by default."""
        headers = {"X-Account": "alice", "Idempotency-Key": key or unique(), **(headers or {})}
        response = self.server.client.post(f"/{self.prefix}/{name}", params={"tag": self.tag, **query}, headers=headers)
        if response.is_success:
            assert ("oncekey-operation-id" in response.headers) == (self.prefix != "plain")
        return response

    def start(self, name: str, **query: Any) -> Future[httpx.Response]:
        return in_background(self.post, name, **query)

    def open_account(self, suffix: str = "") -> None:
        self.server.database.execute("INSERT INTO accounts VALUES (%s)", self.tag + suffix)

    def balances(self) -> list[int]:
        rows = self.server.database.execute("SELECT balance FROM accounts WHERE starts_with(name, %s)", self.tag)
        return [balance for (balance,) in rows]

    def entries(self) -> list[str]:
        return self.server.database.entries(self.tag)

    @contextmanager
    def waiting_for_provider(self, count: int) -> Iterator[None]:
        """During the block, `count` handlers have committed and are waiting."""

        def meet(name: str) -> None:
            query = {"name": f"{self.tag}-{name}", "parties": count + 1}
            self.server.client.get("/meet", params=query).raise_for_status()

        requests = [self.start("provider", parties=count + 1) for _ in range(count)]
        meet("paused")
        try:
            yield
        finally:
            meet("resumed")
        results(requests)


@pytest.fixture(params=["plain", "at-most-once"])
def handlers(request: pytest.FixtureRequest, framework: str) -> Handlers:
    return Handlers(request.getfixturevalue(f"{framework}_handlers"), request.param)


def result(response: httpx.Response) -> Any:
    return response.raise_for_status().json()


def results(requests: list[Future[httpx.Response]]) -> list[Any]:
    return [result(request.result()) for request in requests]


@on_both
@pytest.mark.parametrize("lock", ["advisory", "thread"])
def test_lock_released_after_the_commit_prevents_double_spending(handlers: Handlers, lock: str) -> None:
    handlers.open_account()
    assert sorted(results([handlers.start("spend", lock=lock) for _ in range(2)])) == [False, True]
    assert handlers.balances() == [40]


@on_fastapi
def test_concurrent_transactions_of_one_handler_exclude_each_other(handlers: Handlers) -> None:
    handlers.open_account()
    assert result(handlers.post("gather")) == [False, True]
    assert handlers.balances() == [40]


@on_both
def test_autocommit_updates_in_different_orders_do_not_deadlock(handlers: Handlers) -> None:
    for row in "abc":
        handlers.open_account(row)
    results([handlers.start("autocommit", rows=rows) for rows in ("abc", "bca", "cab")])
    assert handlers.balances() == [97, 97, 97]


@on_fastapi
def test_async_handlers_with_synchronous_sessions_do_not_freeze_the_worker(handlers: Handlers) -> None:
    handlers.open_account()
    results([handlers.start("blocking") for _ in range(2)])
    assert handlers.balances() == [98]


def test_transactional_async_handler_with_a_synchronous_session_is_refused_at_startup(database: Database) -> None:
    engine = create_engine(database.url("postgresql+psycopg"))

    def get_db() -> Iterator[Session]:
        with Session(engine) as session:
            yield session

    app, idempotency = FastAPI(), Idempotency(engine, scope=lambda: "alice")
    idempotency.init_app(app)

    @app.post("/orders", dependencies=[Depends(idempotency.transactional(get_db))])
    async def create_order(db: Annotated[Session, Depends(get_db)]) -> None: ...

    with pytest.raises(oncekey.ConfigurationError, match="`def` instead of `async def`"), TestClient(app):
        pass


@on_both
def test_committed_order_is_visible_while_the_handler_calls_a_provider(handlers: Handlers) -> None:
    with handlers.waiting_for_provider(1):
        assert handlers.entries() == ["order"]


@on_fastapi
def test_handlers_that_wait_after_their_commit_leave_the_pool_free(handlers: Handlers) -> None:
    with handlers.waiting_for_provider(15):  # SQLAlchemy's default pool has 15 connections.
        assert result(handlers.server.client.get("/entries", params={"tag": handlers.tag})) == 15


@on_django
def test_waiting_duplicates_keep_the_role_that_middleware_has_set(handlers: Handlers) -> None:
    role = f"tenant_{unique()}"
    handlers.server.database.execute(
        f"CREATE ROLE {role} IN ROLE pg_read_all_data, pg_write_all_data;"
        f"GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA oncekey TO {role}"
    )
    waiters = 0 if handlers.prefix == "plain" else 3
    copies = [handlers.start("secret", key=handlers.tag, headers={"X-Role": role}, waiters=waiters) for _ in range(4)]
    assert [copy.result().status_code for copy in copies] == [403] * 4
    assert result(handlers.post("secret")) == "secret"


@on_fastapi
def test_two_sessions_keep_their_own_local_settings(handlers: Handlers) -> None:
    assert result(handlers.post("two-tenants")) == ["acme", "globex"]


@on_fastapi
def test_search_path_from_a_checkout_listener_applies_to_every_transaction(handlers: Handlers) -> None:
    result(handlers.post("search-path"))
    assert handlers.server.database.count("acme.entries WHERE tag = %s", handlers.tag) == 2
    assert handlers.entries() == []


@on_fastapi
def test_dependency_resets_its_setting_after_an_execution_and_after_a_replay(handlers: Handlers) -> None:
    for is_retry in (False, True):
        response = handlers.post("tenant", key=handlers.tag)
        assert (result(response), is_replay(response)) == ("acme", is_retry and handlers.prefix == "at-most-once")
        assert result(handlers.server.client.get("/tenant")) == ""


@on_django
def test_commit_hook_runs_in_the_context_of_its_block(handlers: Handlers) -> None:
    result(handlers.post("hook"))
    assert handlers.entries() == ["de"]


@on_fastapi
def test_security_scopes_are_checked_although_oncekey_has_called_the_same_function(handlers: Handlers) -> None:
    assert handlers.post("admin").status_code == 403
    assert result(handlers.post("admin", headers={"X-Account": "admin"})) == "admin"


@on_fastapi
def test_route_in_nested_routers_is_served(handlers: Handlers) -> None:
    assert result(handlers.post("nested/orders")) == "orders"


@on_fastapi
def test_next_request_on_a_connection_does_not_inherit_the_operation(handlers: Handlers) -> None:
    with httpx.Client(base_url=handlers.server.client.base_url, timeout=TIMEOUT, trust_env=False) as client:
        for account in ("alice", "bob"):
            headers = {"X-Account": account, "Idempotency-Key": handlers.tag}
            # uvicorn pauses reading for a large body, and resumes in the context of that request.
            response = client.post(f"/{handlers.prefix}/operation", headers=headers, content=bytes(200_000))
            assert result(response) == response.headers.get("oncekey-operation-id")
            assert result(client.get("/operation")) is None


@on_fastapi
def test_rollback_undoes_a_copy_on_the_drivers_cursor(handlers: Handlers) -> None:
    result(handlers.post("copy"))
    assert handlers.entries() == ["order"]


@on_both
def test_retry_after_a_serialization_failure_gets_a_new_snapshot(handlers: Handlers) -> None:
    handlers.open_account()
    assert sorted(results([handlers.start("retry-loop") for _ in range(2)])) == [1, 2]
    assert handlers.balances() == [98]


@on_fastapi
def test_instrumentation_added_after_init_app_traces_requests(handlers: Handlers) -> None:
    assert result(handlers.post("span")) == "SERVER"


@pytest.mark.parametrize("commit", ["before", "after"])
def test_success_is_replayed_once_middleware_has_committed(
    committing_middleware: Server, mode: str, commit: str
) -> None:
    handlers = Handlers(committing_middleware, mode)
    first, retry = (handlers.post("write", handlers.tag, commit=commit, parent="taken") for _ in range(2))
    assert (first.status_code, retry.status_code, is_replay(retry)) == (200, 200, True)
    assert handlers.entries() == ["order"]


@pytest.mark.parametrize(("commit", "status"), [("before", 500), ("caught", 409), ("after", 200)])
def test_success_is_never_replayed_if_middleware_fails_to_commit(
    committing_middleware: Server, commit: str, status: int
) -> None:
    plain, at_most_once = Handlers(committing_middleware, "plain"), Handlers(committing_middleware, "at-most-once")
    for handlers in (plain, at_most_once):
        assert handlers.post("write", handlers.tag, commit=commit, parent="missing").status_code == status
    retry = at_most_once.post("write", at_most_once.tag, commit=commit, parent="missing")
    assert (retry.status_code, retry.headers.get("oncekey-problem")) == (504, "outcome-unknown")
    assert plain.entries() == at_most_once.entries() == []


@pytest.mark.parametrize("commit", ["before", "after"])
def test_failed_commit_of_a_middlewares_session_frees_a_transactional_key(
    committing_middleware: Server, commit: str
) -> None:
    handlers = Handlers(committing_middleware, "transactional")
    assert handlers.post("write", handlers.tag, commit=commit, parent="missing").status_code == 500
    assert (handlers.entries(), committing_middleware.database.record(handlers.tag)) == ([], None)


def test_at_most_once_route_inside_atomic_middleware_fails_and_names_the_fix(atomic_middleware: Server) -> None:
    handlers = Handlers(atomic_middleware, "at-most-once")
    assert handlers.post("write", handlers.tag, parent="taken").status_code == 500
    assert "Use ATOMIC_REQUESTS instead of middleware" in atomic_middleware.log()
    assert (handlers.entries(), atomic_middleware.database.record(handlers.tag)) == ([], None)


def test_transactional_route_inside_atomic_middleware_is_replayed_and_swept(atomic_middleware: Server) -> None:
    handlers, database = Handlers(atomic_middleware, "transactional"), atomic_middleware.database
    first, retry = (handlers.post("write", handlers.tag, parent="taken") for _ in range(2))
    assert (first.status_code, retry.status_code, is_replay(retry)) == (200, 200, True)
    assert handlers.entries() == ["order", "hook"]
    database.pass_time(handlers.tag, "49 hours")
    wait_until("the sweep", lambda: database.record(handlers.tag) is None)


@pytest.mark.parametrize("prefix", ["plain", "transactional"])
def test_failed_commit_of_atomic_middleware_leaves_no_record_and_runs_no_hook(
    atomic_middleware: Server, prefix: str
) -> None:
    handlers = Handlers(atomic_middleware, prefix)
    assert [handlers.post("write", handlers.tag, parent="missing").status_code for _ in range(2)] == [500, 500]
    assert (handlers.entries(), atomic_middleware.database.record(handlers.tag)) == ([], None)
