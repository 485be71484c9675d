"""Protecting routes, routers and mounts, and refusing a setup that cannot work."""

import inspect
from datetime import timedelta
from typing import Annotated, Any

import pytest
from fastapi import APIRouter, Depends, FastAPI, Header, Security
from fastapi.testclient import TestClient
from sqlalchemy import Engine, NullPool, create_engine
from sqlalchemy.orm import sessionmaker
from sqlmodel import Session, SQLModel

import oncekey
from oncekey.fastapi import Idempotency
from tests.support.fastapi_routes import (
    KEY,
    Db,
    Entry,
    account,
    create_order,
    dependency,
    get_session,
    post_twice,
    protect,
)
from tests.support.harness import Database, is_replay, problem, unique


@pytest.mark.parametrize("method", ["resumable", "transactional", "at_most_once"])
def test_method_without_parentheses_is_refused(engine: Engine, method: str) -> None:
    app = protect(engine, create_order)
    with pytest.raises(oncekey.ConfigurationError, match=rf"Depends\(idempotency.{method}\("):
        app.post("/uncalled", dependencies=[Depends(getattr(app.state.idempotency, method))])(create_order)


def test_route_must_name_its_mode(engine: Engine) -> None:
    app = protect(engine, create_order)
    with pytest.raises(oncekey.ConfigurationError, match="name the route's mode"):
        app.post("/bare", dependencies=[Depends(app.state.idempotency)])(create_order)


def test_resumable_route_has_its_own_rules(database: Database, engine: Engine) -> None:
    def pay() -> None:
        oncekey.once(engine, lambda _: None, scope="payments", key="step", ttl=timedelta(seconds=1))

    app = protect(engine, pay, "resumable", require_key=False, lease=timedelta(hours=1))
    app.delete("/", dependencies=[Depends(dependency(app, "resumable"))])(pay)
    post_twice(app)
    assert problem(TestClient(app).delete("/")) == (400, "key-missing")
    lifetimes = "SELECT claim_ttl_micros / 1e6, ttl_micros / 3600e6 FROM oncekey.idempotency_keys ORDER BY claim_no"
    assert database.execute(lifetimes) == [(30, 48), (0, 23)]
    idempotency = app.state.idempotency
    for misuse in (
        lambda: Idempotency(engine, scope=account, resumable=True),
        lambda: idempotency.transactional(get_session, resumable=True),
    ):
        with pytest.raises(oncekey.ConfigurationError, match="resumable"):
            misuse()
    app.post("/both", dependencies=[Depends(dependency(app, mode)) for mode in ("resumable", "transactional")])(pay)
    with pytest.raises(oncekey.ConfigurationError, match="both resumable and transactional"), TestClient(app):
        pass


def test_url_that_the_driver_refuses_is_reported_at_startup(caplog: pytest.LogCaptureFixture) -> None:
    with TestClient(protect("postgresql://localhost/shop?ssl=maybe", unique)):
        # Look only at errors. The background work cannot connect either, and may already have logged its warnings.
        (error,) = (record.message for record in caplog.records if record.levelname == "ERROR")
    assert "check the URL" in error


@pytest.mark.parametrize("how", ["override", "option"])
def test_oncekey_can_be_turned_off_without_postgresql(mode: str, how: str, tmp_path: Any) -> None:
    sqlite = create_engine(f"sqlite:///{tmp_path}/db", poolclass=NullPool)
    SQLModel.metadata.create_all(sqlite, [Entry.__table__])
    app = protect(None, create_order, mode) if how == "override" else protect(sqlite, create_order, mode, enabled=False)
    app.state.engine = sqlite
    if how == "override":
        app.dependency_overrides[app.state.idempotency] = lambda: None
    with TestClient(app) as client:
        assert [client.post("/", headers=headers).json()["id"] for headers in ({}, KEY, KEY)] == [1, 2, 3]


@pytest.mark.parametrize("by_host", [False, True])
@pytest.mark.parametrize("protects_both", [True, False])
def test_router_under_two_mounts_keeps_the_checks_of_each(engine: Engine, by_host: bool, protects_both: bool) -> None:
    def require_token(x_token: Annotated[str, Header()]) -> None: ...

    app, shared = protect(engine, create_order), APIRouter()
    shared.post("/orders")(create_order)
    protection = Depends(dependency(app, "transactional"))
    for name, listed in [("public", [protection] * protects_both), ("staff", [Depends(require_token), protection])]:
        router = APIRouter()
        router.include_router(shared, dependencies=listed)
        if by_host:
            app.host(name, router)
        else:
            app.mount(f"/{name}", router)
    url = "http://staff/orders" if by_host else "/staff/orders"
    with TestClient(app, headers=KEY) as client:
        responses = [client.post(url, headers=headers) for headers in ({"X-Token": "a"}, {}, {"X-Token": "a"})]
    assert [(each.status_code, is_replay(each)) for each in responses] == [(200, False), (422, False), (200, True)]


def test_routers_mounts_and_route_options(database: Database, engine: Engine) -> None:
    idempotency = Idempotency(engine, scope=account)
    router = APIRouter(dependencies=[Depends(idempotency.at_most_once())])
    router.api_route("/orders/{id}", methods=["GET", "POST", "DELETE"])(lambda id: unique())
    optional = idempotency.at_most_once(require_key=False, ttl=timedelta(hours=1))
    router.post("/notes", dependencies=[Depends(optional)])(lambda: unique())
    app, mounted = FastAPI(), FastAPI()
    idempotency.init_app(app)
    app.include_router(router, prefix="/v1")
    mounted.include_router(router)
    app.mount("/v2", mounted)
    client = TestClient(app)

    for method, path in [("POST", "/v1/orders/1"), ("DELETE", "/v2/orders/1"), ("POST", "/v1/notes")]:
        headers = {"Idempotency-Key": unique()}
        assert [is_replay(client.request(method, path, headers=headers)) for _ in range(2)] == [False, True]
    assert problem(client.post("/v1/orders/1")) == (400, "key-missing")
    assert all(client.request(*request).is_success for request in [("DELETE", "/v1/orders/1"), ("POST", "/v1/notes")])
    assert not any(is_replay(client.get("/v1/orders/1", headers=KEY)) for _ in range(2))
    lifetimes = (
        "SELECT date_trunc('second', expires_at - completed_at) FROM oncekey.idempotency_keys WHERE route = '/v1/notes'"
    )
    assert database.execute(lifetimes) == [(timedelta(hours=1),)]


@pytest.mark.parametrize(
    "options", [{"scope": lambda: ("tenant", "alice")}, {"store_body": False}, {"drop_headers": ["X-Token"]}]
)
def test_route_cannot_silently_drop_its_routers_options(engine: Engine, options: dict[str, Any]) -> None:
    app, idempotency = FastAPI(), Idempotency(engine, scope=account)
    idempotency.init_app(app)
    router = APIRouter(dependencies=[Depends(idempotency.at_most_once(**options))])
    router.post("/", dependencies=[Depends(idempotency.at_most_once(require_key=False))])(lambda: unique())
    app.include_router(router)
    with pytest.raises(oncekey.ConfigurationError, match=f"which sets {next(iter(options))};"):
        TestClient(app).post("/", headers=KEY)


def test_route_that_repeats_its_routers_options_works(engine: Engine) -> None:
    app, idempotency = FastAPI(), Idempotency(engine, scope=account)
    idempotency.init_app(app)
    router = APIRouter(dependencies=[Depends(idempotency.at_most_once(store_body=False))])
    router.post("/", dependencies=[Depends(idempotency.at_most_once(store_body=True))])(lambda: unique())
    app.include_router(router)
    post_twice(app)


def test_openapi_has_the_key_and_no_new_responses(engine: Engine, mode: str) -> None:
    app = protect(engine, lambda: None, mode)
    app.post("/plain")(lambda: None)
    app.openapi()
    paths = app.openapi()["paths"]
    headers = [(header["name"], header["required"]) for header in paths["/"]["post"]["parameters"]]
    assert headers == [("x-account", False), ("Idempotency-Key", True)]
    assert paths["/"]["post"]["responses"].keys() == {"200", "422"}
    assert paths["/plain"]["post"]["responses"].keys() == {"200"}


def test_routes_that_cannot_work_fail_the_startup(engine: Engine) -> None:
    async def blocks_the_loop(session: Db) -> None: ...

    # Before FastAPI 0.121, a dependency cannot end early.
    early = {"scope": "function"} if "scope" in inspect.signature(Depends).parameters else {"use_cache": False}

    def closes_early(session: Annotated[Session, Depends(get_session, **early)]) -> None: ...

    def has_another_session(session: Annotated[Session, Depends(get_session, use_cache=False)]) -> None: ...

    def has_a_session_per_scope(session: Annotated[Session, Security(get_session, scopes=["orders"])]) -> None: ...

    def streams(session: Db) -> Any:
        yield 1

    for app, message in [
        (protect(engine, streams, "transactional"), "has `yield`"),
        (protect(engine, blocks_the_loop, "transactional"), "instead of `async def`"),
        (protect(engine, closes_early, "transactional"), "the same session"),
        (protect(engine, has_another_session, "transactional"), "the same session"),
        (protect(engine, has_a_session_per_scope, "transactional"), "the same session"),
        (protect(engine, create_order, gateway=True), "needs a transactional route"),
        (protect(None, create_order), "call `bind`"),
    ]:
        with pytest.raises(oncekey.ConfigurationError, match=message), TestClient(app):
            pass
    post_twice(protect(engine, blocks_the_loop))


def test_misuse_is_reported(engine: Engine) -> None:
    with pytest.raises(oncekey.ConfigurationError, match=r"the engine uses sqlite.*enabled=False"):
        Idempotency(create_engine("sqlite://"), scope=account)
    with pytest.raises(oncekey.ConfigurationError, match=r"ttl must be a positive datetime\.timedelta .*, not 48"):
        Idempotency(engine, scope=account, ttl=48)
    with pytest.raises(oncekey.ConfigurationError, match="unknown option 'wait'"):
        Idempotency(engine, scope=account, wait=1)
    with pytest.raises(oncekey.ConfigurationError, match="store_connections cannot differ between routes"):
        Idempotency(engine, scope=account).at_most_once(store_connections=1)
    with pytest.raises(oncekey.ConfigurationError, match="call `bind`"):
        TestClient(protect(None, lambda: None)).post("/", headers=KEY)

    app, idempotency = FastAPI(), Idempotency(engine, scope=lambda: object())
    app.post("/", dependencies=[Depends(idempotency.at_most_once())])(lambda: None)
    with pytest.raises(oncekey.ConfigurationError, match="init_app"):
        TestClient(app).post("/", headers=KEY)
    app = FastAPI(routes=app.routes)
    idempotency.init_app(app)
    with pytest.raises(TypeError, match="the scope must be a str, an int or a UUID, not object"):
        TestClient(app).post("/", headers=KEY)


def test_route_that_is_added_after_the_first_request_is_protected(engine: Engine) -> None:
    app = protect(engine, create_order)
    with TestClient(app, headers=KEY) as client:
        client.post("/", headers={"Idempotency-Key": "earlier"})
        app.post("/late", dependencies=[Depends(dependency(app, "at-most-once"))])(create_order)
        assert [is_replay(client.post("/late")) for _ in range(2)] == [False, True]


def test_protection_that_only_an_override_adds_is_refused(engine: Engine) -> None:
    def placeholder() -> None: ...

    app = protect(engine, create_order)
    app.post("/hidden", dependencies=[Depends(placeholder)])(create_order)
    app.dependency_overrides[placeholder] = dependency(app, "at-most-once")
    with pytest.raises(oncekey.ConfigurationError, match="among the declared dependencies"):
        TestClient(app).post("/hidden", headers=KEY)


def test_database_can_be_a_sessionmaker_but_not_a_session(engine: Engine) -> None:
    post_twice(protect(sessionmaker(engine), unique))
    with pytest.raises(oncekey.ConfigurationError, match="cannot share one connection"):
        protect(Session(engine), unique)
