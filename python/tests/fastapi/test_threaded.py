"""A transactional route with a synchronous session claims and commits in its handler's thread."""

import inspect
from collections.abc import Iterator
from contextlib import suppress
from contextvars import ContextVar
from typing import Annotated, Any

import pytest
from fastapi import APIRouter, BackgroundTasks, Depends, FastAPI, HTTPException, Response
from fastapi.middleware.gzip import GZipMiddleware
from fastapi.routing import APIRoute
from fastapi.testclient import TestClient
from prometheus_client import REGISTRY
from sqlalchemy import Engine, create_engine, event, text
from sqlalchemy.exc import IntegrityError
from sqlmodel import Session
from starlette.middleware import Middleware
from starlette.routing import Mount

import oncekey
from oncekey.fastapi import Idempotency
from tests.support.fastapi_routes import (
    KEY,
    Db,
    Entry,
    account,
    create_order,
    dependency,
    post_twice,
    protect,
    send_twice,
)
from tests.support.harness import Database, is_replay, problem


@pytest.fixture
def engine(database: Database) -> Iterator[Engine]:
    engine = create_engine(database.url("postgresql+psycopg"))
    yield engine
    engine.dispose()


class MaskingRoute(APIRoute):
    def get_route_handler(self) -> Any:
        handle = super().get_route_handler()

        async def mask(request: Any) -> Response:
            await handle(request)
            return Response("****")

        return mask


class HandlingRoute(APIRoute):
    async def handle(self, *arguments: Any) -> None:
        await super().handle(*arguments)


def outbox() -> Iterator[None]:
    yield


@pytest.mark.parametrize("cause", ["MaskingRoute", "HandlingRoute", "GZipMiddleware", "outbox"])
@pytest.mark.parametrize("is_known_at_startup", [True, False])
def test_code_between_the_handler_and_its_response_is_refused(
    database: Database, engine: Engine, cause: str, is_known_at_startup: bool
) -> None:
    if cause == "outbox" and "scope" not in inspect.signature(Depends).parameters:
        pytest.skip("this FastAPI has no scopes")

    def get_db(session: Db) -> Session:
        return session

    app, idempotency = FastAPI(), Idempotency(engine if is_known_at_startup else database.url(), scope=account)
    app.state.engine = engine
    idempotency.init_app(app)
    router = APIRouter(route_class={"MaskingRoute": MaskingRoute, "HandlingRoute": HandlingRoute}.get(cause, APIRoute))
    others = [Depends(outbox, scope="function")] if cause == "outbox" else []
    router.post("/orders", dependencies=[*others, Depends(idempotency.transactional(get_db))])(create_order)
    middleware = [Middleware(GZipMiddleware)] if cause == "GZipMiddleware" else []
    app.router.routes.append(Mount("/shop", router, middleware=middleware))
    refusal = pytest.raises(oncekey.ConfigurationError, match=f"/shop/orders .* {cause}.* into the handler")
    if is_known_at_startup:
        with refusal, TestClient(app):
            pass
    else:
        with TestClient(app) as client, refusal:
            client.post("/shop/orders", headers=KEY)
    assert (database.entries("key"), database.record("key")) == ([], None)


def test_guides_last_resort_replays_what_a_route_class_has_changed(database: Database, engine: Engine) -> None:
    app, idempotency = FastAPI(), Idempotency(engine, scope=account)
    app.state.engine, app.router.route_class = engine, MaskingRoute
    idempotency.init_app(app)

    @app.post("/orders", dependencies=[Depends(idempotency.resumable())])
    def create(session: Db) -> Entry:
        order_id = oncekey.current_operation().step("save", session, lambda db: create_order(db).id)
        return session.get_one(Entry, order_id)

    with TestClient(app) as client:
        assert [client.post("/orders", headers=KEY, json={}).text for _ in range(2)] == ["****"] * 2
    assert database.entries("key") == ["order"]


def test_only_the_routes_own_async_dependencies_are_named(engine: Engine, caplog: pytest.LogCaptureFixture) -> None:
    async def authenticate(session: Db) -> None: ...

    async def neighbor(session: Db) -> None: ...

    app = protect(engine, create_order, "transactional", authenticate)
    app.delete("/", dependencies=[Depends(neighbor)])(neighbor)
    with TestClient(app):
        (warning,) = caplog.messages
    assert "synchronous session: authenticate; declare each with `def`, even if it only reads" in warning


@pytest.mark.parametrize("reads_replica", [False, True])
def test_connection_is_held_only_in_the_handlers_thread(engine: Any, reads_replica: bool) -> None:
    replica, held = create_engine(engine.url), []

    def authenticate(session: Db) -> str:
        return session.scalar(text("SELECT 'alice'"), bind_arguments={"bind": replica}) if reads_replica else "alice"

    async def count_connections() -> None:
        held.append(engine.pool.checkedout())

    def create(session: Db, _: Annotated[None, Depends(count_connections)]) -> Entry:
        return create_order(session)

    post_twice(protect(engine, create, "transactional", authenticate))
    assert held == [0]  # The replay has not reached the dependency.
    replica.dispose()


@pytest.mark.parametrize("failing", ["neither", "slow", "fast"])
@pytest.mark.parametrize("swallows_errors", [False, True])
def test_duplicate_may_overtake_in_a_later_dependency(
    database: Database, engine: Engine, failing: str, swallows_errors: bool
) -> None:
    names, responses = ["fast", "slow"], []

    def check(session: Db) -> Iterator[None]:
        session.add(Entry(name="checked"))
        session.flush()
        name = names.pop()
        if name == "slow":
            responses.append(TestClient(app).post("/", headers=KEY))
        if name == failing:
            raise HTTPException(400, headers={"Oncekey-Outcome": "completed"})
        with suppress(*[Exception] if swallows_errors else []):
            yield

    def create(session: Db, _: Annotated[None, Depends(check)]) -> Entry:
        return create_order(session)

    app = protect(engine, create, "transactional")
    in_flight = REGISTRY.get_sample_value("oncekey_executions_in_flight") or 0
    responses.append(TestClient(app).post("/", headers=KEY))
    expected = [(400, False), (200, False)] if failing == "fast" else [(200, False), (200, True)]
    assert [(response.status_code, is_replay(response)) for response in responses] == expected
    assert database.entries("key") == ["checked", "order"]
    assert REGISTRY.get_sample_value("oncekey_executions_in_flight") == in_flight


def test_error_of_a_later_dependency_is_recorded_if_authentication_has_connected(engine: Engine) -> None:
    def authenticate(session: Db) -> str:
        return session.scalar(text("SELECT 'alice'"))

    def find_cart() -> None:
        raise HTTPException(404)

    def create(session: Db, cart: Annotated[None, Depends(find_cart)]) -> None: ...

    post_twice(protect(engine, create, "transactional", authenticate), 404)


@pytest.mark.parametrize("is_retry", [True, False])
def test_failed_lookup_replaces_only_the_error_of_a_later_dependency(is_retry: bool) -> None:
    def find_cart(session: Db) -> None:
        if session.scalar(text("SELECT count(*) FROM entries")):
            raise HTTPException(400, "the cart is empty")

    def create(session: Db, cart: Annotated[None, Depends(find_cart)]) -> Entry:
        return create_order(session)

    database = Database.create()
    engine = create_engine(database.url("postgresql+psycopg"))
    client = TestClient(protect(engine, create, "transactional"), headers=KEY)
    if is_retry:
        client.post("/").raise_for_status()
    # Leave the application a connection in its pool, and let oncekey open none of its own.
    engine.connect().close()
    Database("postgres", database.address).execute(f"ALTER DATABASE {database.name} ALLOW_CONNECTIONS false")
    assert problem(client.post("/")) == ((503, "store-unavailable") if is_retry else (200, None))
    engine.dispose()


def test_failed_commit_is_answered_instead_of_the_success(database: Database, engine: Engine) -> None:
    def create(session: Db, tasks: BackgroundTasks) -> None:
        create_order(session)
        tasks.add_task(receipts.append, "receipt")
        database.execute("SELECT pg_terminate_backend(%s, 60000)", session.scalar(text("SELECT pg_backend_pid()")))

    receipts: list[str] = []
    response = TestClient(protect(engine, create, "transactional")).post("/", headers=KEY)
    assert (problem(response), receipts, database.entries("key")) == ((503, "store-unavailable"), [], [])


def test_handler_does_not_run_if_a_failover_has_made_its_database_read_only(engine: Engine) -> None:
    calls = []
    app = protect(engine, lambda: calls.append("handler"), "transactional")
    app.state.engine = engine.execution_options(postgresql_readonly=True)
    assert (problem(TestClient(app).post("/", headers=KEY)), calls) == ((503, "store-unavailable"), [])


def test_request_without_a_key_commits_the_writes_of_a_later_dependency(database: Database, engine: Engine) -> None:
    def create(session: Db, _: Annotated[Entry, Depends(create_order)]) -> None: ...

    TestClient(protect(engine, create, "transactional", require_key=False)).post("/").raise_for_status()
    assert database.entries("key") == ["order"]


def test_handler_commits_once_if_a_tracer_hides_oncekeys_wrapper(database: Database, engine: Engine) -> None:
    app = protect(engine, create_order, "transactional")
    TestClient(app).post("/", headers={"Idempotency-Key": "earlier"})  # The first request wraps the handler.
    route: Any = app.routes[-1]
    wrapped = route.dependant.call
    route.dependant.call = lambda **arguments: wrapped(**arguments)
    post_twice(app)
    assert database.entries("key") == ["order"] * 2


def test_exception_handlers_see_a_deferred_constraint(engine: Engine) -> None:
    def create(session: Db) -> None:
        session.connection().execute(text("INSERT INTO children VALUES ('nobody')"))

    app = protect(engine, create, "transactional")
    app.add_exception_handler(IntegrityError, lambda *_: Response(status_code=409))
    assert [(each.status_code, is_replay(each)) for each in send_twice(app)] == [(409, False)] * 2


def test_commit_sees_the_handlers_context_variables(engine: Engine) -> None:
    author, audit_log = ContextVar("author", default="nobody"), []

    def create(session: Db) -> None:
        event.listen(session, "before_flush", lambda *_: audit_log.append(author.get()))
        author.set("alice")
        session.add(Entry(name="order"))

    post_twice(protect(engine, create, "transactional"))
    assert audit_log == ["alice"]


def test_wrapped_handler_still_serves_reads_and_unprotected_copies(database: Database, engine: Engine) -> None:
    app, router = protect(engine, create_order), APIRouter()
    router.api_route("/orders", methods=["GET", "POST"])(create_order)
    app.include_router(router, prefix="/protected", dependencies=[Depends(dependency(app, "transactional"))])
    app.include_router(router, prefix="/plain")
    client = TestClient(app, headers=KEY)
    for method, prefix in [("POST", "protected"), ("GET", "protected"), ("POST", "plain")] * 2:
        client.request(method, f"/{prefix}/orders").raise_for_status()
    assert database.entries("key") == ["order"] * 5


def test_handler_that_returns_events_is_refused(engine: Engine) -> None:
    """FastAPI calls such a handler on the event loop, even if it is `def`."""
    events = pytest.importorskip("fastapi.sse").EventSourceResponse
    app = protect(engine, create_order)
    app.post("/events", dependencies=[Depends(dependency(app, "transactional"))], response_class=events)(lambda: [1])
    with pytest.raises(oncekey.ConfigurationError, match="sends events"), TestClient(app):
        pass


@pytest.mark.parametrize("protection", ["key", "no key", "override"])
@pytest.mark.parametrize("change", [{"status": 202}, {"body": b"****"}, {"body": b"42"}, {"body": b"42420"}])
def test_change_after_the_commit_is_reported(
    engine: Engine, change: dict[str, Any], protection: str, caplog: pytest.LogCaptureFixture
) -> None:
    def handler(session: Db) -> int:
        return 4242

    app = protect(engine, handler, "transactional", require_key=False)
    if protection == "override":
        app.dependency_overrides[app.state.idempotency] = lambda: None
    route: Any = app.routes[-1]
    inner = route.app
    route.app = lambda scope, receive, send: inner(scope, receive, lambda message: send(message | change))
    with pytest.raises(oncekey.ConfigurationError, match="changed after its commit"):
        TestClient(app).post("/", headers=KEY if protection == "key" else {})
    response = TestClient(app).post("/")  # Only the first one raises.
    assert (response.status_code, response.content) == (change.get("status", 200), change.get("body", b"4242"))
    assert [record.levelname for record in caplog.records if record.name == "oncekey"] == ["ERROR"] * 2
    assert "4242" not in caplog.text
