"""What is particular to FastAPI and its drivers."""

import asyncio
import gc
import inspect
import logging
import weakref
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, suppress
from datetime import timedelta
from functools import partial
from typing import Annotated, Any

import anyio
import asyncpg
import httpx
import pytest
from fastapi import (
    APIRouter,
    BackgroundTasks,
    Depends,
    FastAPI,
    Form,
    Header,
    HTTPException,
    Request,
    Security,
    UploadFile,
)
from fastapi.exceptions import RequestValidationError
from fastapi.middleware.cors import CORSMiddleware
from fastapi.responses import JSONResponse, StreamingResponse
from fastapi.routing import APIRoute
from fastapi.security import SecurityScopes
from fastapi.testclient import TestClient
from sqlalchemy import Engine, NullPool, create_engine, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlmodel import Session, SQLModel
from starlette.background import BackgroundTask

import oncekey
from oncekey.fastapi import Idempotency
from tests.support.fastapi_routes import (
    KEY,
    Db,
    Entry,
    account,
    crash,
    create_order,
    dependency,
    get_session,
    post_all,
    post_twice,
    protect,
    protect_async,
    send_twice,
)
from tests.support.harness import Database, Server, in_background, is_replay, problem, unique, wait_until


class SignUp(SQLModel):
    name: str
    password: str


@pytest.fixture(scope="module")
def shared_database() -> Database:
    return Database.create()


@pytest.fixture
def database(shared_database: Database) -> Database:
    shared_database.execute("DELETE FROM entries; DELETE FROM oncekey.idempotency_keys")
    return shared_database


@pytest.fixture
def engine(database: Database) -> Iterator[Engine]:
    """It has a single connection, so a request fails if oncekey takes one too."""
    engine = create_engine(database.url("postgresql+psycopg"), pool_size=1, max_overflow=0)
    yield engine
    engine.dispose()


def test_sqlmodel_handler_works_in_both_modes(database: Database, engine: Engine, mode: str) -> None:
    assert post_twice(protect(engine, create_order, mode)).json()["name"] == "order"
    assert database.entries("key") == ["order"]


@pytest.mark.parametrize("is_async", [False, True])
def test_response_of_a_custom_exception_handler_is_replayed(engine: Engine, is_async: bool) -> None:
    def handle(request: Request, error: Exception) -> JSONResponse:
        return JSONResponse({"incident": unique()}, 500)

    async def ahandle(request: Request, error: Exception) -> JSONResponse:
        return handle(request, error)

    app = protect(engine, crash)
    app.add_exception_handler(Exception, ahandle if is_async else handle)
    assert post_twice(app, 500).json().keys() == {"incident"}


def test_unhandled_exception_still_reaches_the_server(engine: Engine, mode: str) -> None:
    with pytest.raises(LookupError):
        TestClient(protect(engine, crash, mode)).post("/", headers=KEY)


def test_exception_that_middleware_handles_is_recorded(database: Database, engine: Engine, mode: str) -> None:
    app = protect(engine, crash, mode)

    @app.middleware("http")
    async def handle_errors(request: Request, call_next: Any) -> Any:
        try:
            return await call_next(request)
        except LookupError:
            return JSONResponse({"error": unique()}, 402)

    post_twice(app, 402)
    assert database.entries("key") == []


def test_success_that_middleware_replaces_with_an_error_is_unknown(engine: Engine) -> None:
    app = protect(engine, create_order)

    @app.middleware("http")
    async def fail_to_commit(request: Request, call_next: Any) -> Any:
        response = await call_next(request)
        return JSONResponse({}, 409) if response.status_code == 200 else response

    assert [problem(response) for response in send_twice(app)] == [(409, None), (504, "outcome-unknown")]


def test_failed_background_task_is_unknown_only_if_a_dependency_may_roll_back(
    engine: Engine, caplog: pytest.LogCaptureFixture
) -> None:
    def without_session(tasks: BackgroundTasks) -> None:
        tasks.add_task(int, "not a number")

    def with_session(tasks: BackgroundTasks, session: Db) -> None:
        without_session(tasks)

    post_twice(protect(engine, without_session))
    responses = send_twice(protect(engine, with_session), headers={"Idempotency-Key": "other"})
    assert [problem(response) for response in responses] == [(200, None), (504, "outcome-unknown")]
    assert "if nothing commits after the response, set commits_before_response=True" in caplog.text


@pytest.mark.parametrize(
    ("mode", "commits_before_response", "warns"),
    [
        ("at-most-once", False, True),
        ("resumable", False, True),
        ("resumable", True, False),
        ("transactional", False, False),
    ],
)
def test_tasks_that_delay_the_record_are_reported_at_startup(
    engine: Engine, caplog: pytest.LogCaptureFixture, mode: str, commits_before_response: bool, warns: bool
) -> None:
    def create(tasks: BackgroundTasks, session: Db) -> None: ...

    with TestClient(protect(engine, create, mode, commits_before_response=commits_before_response)):
        assert ("have BackgroundTasks: /. " in caplog.text and "commits_before_response=True" in caplog.text) == warns


def test_slow_task_of_a_response_is_reported(engine: Engine, caplog: pytest.LogCaptureFixture) -> None:
    def create() -> JSONResponse:
        task = BackgroundTask(wait_until, "the warning", lambda: "/slow goes on working after its" in caplog.text)
        return JSONResponse({}, 202, background=task)

    app = protect(engine, create)
    app.post("/slow", dependencies=[Depends(app.state.idempotency.at_most_once())])(create)
    assert TestClient(app).post("/slow", headers=KEY).status_code == 202


@pytest.mark.parametrize("method", ["resumable", "transactional", "at_most_once"])
def test_method_without_parentheses_is_refused(engine: Engine, method: str) -> None:
    app = protect(engine, create_order)
    with pytest.raises(oncekey.ConfigurationError, match=rf"Depends\(idempotency.{method}\("):
        app.post("/uncalled", dependencies=[Depends(getattr(app.state.idempotency, method))])(create_order)


def test_route_must_name_its_mode(engine: Engine) -> None:
    app = protect(engine, create_order)
    with pytest.raises(oncekey.ConfigurationError, match="name the route's mode"):
        app.post("/bare", dependencies=[Depends(app.state.idempotency)])(create_order)


def test_request_does_not_keep_the_task_of_a_stream_that_raised(engine: Engine) -> None:
    """Granian keeps a request's scope for as long as its task, so neither would ever be freed."""
    scopes, tasks = [], weakref.WeakSet()

    async def pieces() -> AsyncIterator[bytes]:
        tasks.add(asyncio.current_task())
        yield b"first"
        raise LookupError

    def create(request: Request) -> StreamingResponse:
        scopes.append(request.scope["oncekey.state"])
        return StreamingResponse(pieces())

    with TestClient(protect(engine, create), raise_server_exceptions=False) as client, suppress(LookupError):
        client.post("/", headers=KEY)
    gc.collect()
    assert (len(scopes), len(tasks)) == (1, 0)


def test_response_that_follows_the_commit_is_recorded_before_background_tasks(
    database: Database, engine: Engine
) -> None:
    seen = []

    def create(tasks: BackgroundTasks, session: Db) -> None:
        tasks.add_task(lambda: seen.append(database.record("key")))
        tasks.add_task(int, "not a number")

    post_twice(protect(engine, create, commits_before_response=True))
    assert seen == ["completed"]


@pytest.mark.parametrize("commits_before_response", [False, True])
@pytest.mark.parametrize(("fails", "record"), [(False, "completed"), (True, "unknown")])
def test_generator_of_events_is_recorded_only_if_it_did_not_raise(
    database: Database, engine: Engine, commits_before_response: bool, fails: bool, record: str
) -> None:
    """FastAPI ends the body of such a handler as if it had succeeded, and raises its exception afterwards."""
    sse = pytest.importorskip("fastapi.sse", reason="FastAPI has server-sent events since 0.135")
    idempotency = Idempotency(engine, scope=lambda: "alice", commits_before_response=commits_before_response)
    app = FastAPI()
    idempotency.init_app(app)

    @app.post("/orders", response_class=sse.EventSourceResponse, dependencies=[Depends(idempotency.at_most_once())])
    async def answer() -> AsyncIterator[int]:
        yield 1
        if fails:
            raise ValueError

    with TestClient(app, raise_server_exceptions=False) as client:
        assert client.post("/orders", headers={"Idempotency-Key": "key"}).status_code == 200
    assert database.record("key") == record


@pytest.mark.parametrize("mode", ["at-most-once", "resumable", "transactional"])
@pytest.mark.parametrize(("source", "record"), [("fastapi", None), ("dependency", None), ("handler", "completed")])
def test_validation_error_is_never_stored(
    database: Database, engine: Engine, mode: str, source: str, record: str | None
) -> None:
    def validate(step: str) -> None:
        if step == source:
            raise RequestValidationError([{"input": "secret"}])

    def sign_up(entry: SignUp, session: Db, _: Annotated[None, Depends(lambda: validate("dependency"))]) -> None:
        validate("handler")

    body = {"password": "secret"} if source == "fastapi" else {"password": "secret", "name": "alice"}
    first, retry = send_twice(protect(engine, sign_up, mode), json=body)
    assert (first.status_code, "secret" in first.text, database.record("key")) == (422, True, record)
    assert problem(retry) == ((422, None) if record is None else (409, "response-not-stored"))
    assert "secret" not in str(database.execute("SELECT response_body FROM oncekey.idempotency_keys"))


def test_422_of_a_route_class_is_recorded(engine: Engine) -> None:
    class Translating(APIRoute):
        def get_route_handler(self) -> Any:
            handle = super().get_route_handler()

            async def translate(request: Request) -> Any:
                try:
                    return await handle(request)
                except RequestValidationError:
                    raise HTTPException(422, unique()) from None

            return translate

    app, idempotency = FastAPI(), Idempotency(engine, scope=account)
    idempotency.init_app(app)
    app.router.route_class = Translating
    app.post("/", dependencies=[Depends(idempotency.at_most_once())])(lambda required: None)
    post_twice(app, 422)


def test_error_of_a_route_class_rolls_back(database: Database) -> None:
    class ConflictRoute(APIRoute):
        def get_route_handler(self) -> Any:
            handle = super().get_route_handler()

            async def answer(request: Request) -> Any:
                await handle(request)
                return JSONResponse(unique(), 409)

            return answer

    post_twice(protect_async(database, ConflictRoute, create_order), 409)
    assert database.entries("key") == []


def test_invalid_retry_does_not_release_an_open_operation(database: Database, engine: Engine) -> None:
    def charge(x_device: Annotated[str, Header()]) -> None:
        raise HTTPException(502)

    with TestClient(protect(engine, charge, "resumable")) as client:
        assert [client.post("/", headers={**KEY, **extra}).status_code for extra in ({"X-Device": "a"}, {})] == [
            502,
            422,
        ]
    assert database.record("key") == "unknown"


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


def test_stream_outlives_a_client_whose_departure_is_an_error_of_send(database: Database) -> None:
    async def send(message: Any) -> None:
        raise ConnectionResetError

    async def receive() -> dict[str, Any]:
        return {"type": "http.request"}

    app = protect(database.url(), lambda: StreamingResponse(iter([b"a", b"b"])))
    scope = {"type": "http", "asgi": {"spec_version": "2.4"}, "method": "POST", "path": "/", "query_string": b""}
    asyncio.run(app({**scope, "headers": [(b"idempotency-key", b"key")]}, receive, send))
    with TestClient(app) as client:
        retry = client.post("/", headers=KEY)
    assert (is_replay(retry), retry.content) == (True, b"ab")


def test_request_without_a_claim_has_a_random_operation(engine: Engine, mode: str) -> None:
    def show() -> str:
        return str(oncekey.current_operation().id)

    app = protect(engine, show, mode, require_key=False)
    app.get("/", dependencies=[Depends(dependency(app, mode))])(show)
    with TestClient(app) as client:
        ids = [client.request(method, "/").json() for method in ("POST", "POST", "GET")]
        app.dependency_overrides[app.state.idempotency] = lambda: None
        assert len({*ids, client.post("/").json()}) == 4


def test_check_that_a_replay_would_skip_is_reported_once(engine: Engine, caplog: pytest.LogCaptureFixture) -> None:
    def require_admin() -> None: ...

    app = protect(engine, unique)
    router = APIRouter(dependencies=[Depends(app.state.idempotency.at_most_once())])
    router.post("/unchecked", dependencies=[Depends(require_admin)])(unique)
    router.post("/authenticated", dependencies=[Depends(account)])(unique)
    app.include_router(router)
    app.post("/checked", dependencies=[Depends(require_admin), Depends(app.state.idempotency.at_most_once())])(unique)
    post_twice(app)
    (warning,) = caplog.messages
    assert "so a replay skips it: /unchecked; if it checks access" in warning


def test_url_that_the_driver_refuses_is_reported_at_startup(caplog: pytest.LogCaptureFixture) -> None:
    with TestClient(protect("postgresql://localhost/shop?ssl=maybe", unique)):
        assert [(record.levelname, "check the URL" in record.message) for record in caplog.records] == [("ERROR", True)]


def test_middleware_can_retry_after_an_exception(database: Database, engine: Engine, mode: str) -> None:
    attempts = iter([crash, create_order])

    def create(session: Db) -> Any:
        return next(attempts)(session)

    def retry(app: Any) -> Any:
        async def middleware(scope: Any, receive: Any, send: Any) -> None:
            async def no_body() -> dict[str, str]:
                return {"type": "http.request"}

            try:
                await app(scope, no_body if scope["type"] == "http" else receive, send)
            except LookupError:
                await app(scope, no_body, send)

        return middleware

    app = protect(engine, create, mode)
    app.add_middleware(retry)
    post_twice(app)
    assert database.entries("key") == ["order"]


@pytest.mark.parametrize("method", ["get_route_handler", "handle"])
@pytest.mark.parametrize("hides_error", [False, True])
def test_route_class_cannot_repeat_a_transactional_route(database: Database, method: str, hides_error: bool) -> None:
    """The second call gets a new session, which does not have the claim."""
    attempts = iter([crash, create_order])

    def create(session: Db) -> Any:
        return next(attempts)(session)

    async def call_twice(call: Any, *args: Any) -> Any:
        with suppress(LookupError):
            return await call(*args)
        with suppress(Exception if hides_error and method == "get_route_handler" else ()):
            return await call(*args)
        return JSONResponse("try again", 409)

    class RetryingRoute(APIRoute):
        def get_route_handler(self) -> Any:
            handle = super().get_route_handler()
            return partial(call_twice, handle) if method == "get_route_handler" else handle

        async def handle(self, *args: Any) -> None:
            await call_twice(super().handle, *args)

    app = protect_async(database, RetryingRoute, create)
    with pytest.raises(oncekey.TransactionError, match="called again"):
        TestClient(app).post("/", headers=KEY)
    assert (database.entries("key"), database.record("key")) == ([], None)
    assert TestClient(app).post("/", headers=KEY).status_code == 200
    assert (database.entries("key"), database.record("key")) == (["order"], "completed")


def test_route_class_cannot_repeat_a_transactional_route_after_a_rollback(database: Database) -> None:
    attempts = iter([crash, create_order])

    class RetryingRoute(APIRoute):
        def get_route_handler(self) -> Any:
            handle = super().get_route_handler()

            async def call_twice(request: Request) -> Any:
                with suppress(LookupError):
                    return await handle(request)
                await session.rollback()
                return await handle(request)

            return call_twice

    app = protect_async(database, RetryingRoute, lambda db: next(attempts)(db), get_db=lambda: session)
    session = AsyncSession(app.state.engine)
    with pytest.raises(oncekey.TransactionError, match="begin_nested"):
        TestClient(app).post("/", headers=KEY)
    assert (database.entries("key"), database.record("key")) == ([], None)


@pytest.mark.parametrize("status", [408, 503, 504])
@pytest.mark.parametrize("place", ["middleware", "decorator"])
def test_timeout_after_a_commit_blocks_the_key(database: Database, engine: Engine, place: str, status: int) -> None:
    timeouts: list[asyncio.Timeout] = []

    async def limit(work: Any) -> Any:
        """Returns None if the work has finished in time."""
        try:
            async with asyncio.timeout(None) as timeout:
                timeouts.append(timeout)
                await work
        except TimeoutError:
            return JSONResponse("too slow", status)

    async def commit_and_hang() -> None:
        database.execute("INSERT INTO entries (tag, name) VALUES ('key', 'order')")
        timeouts[-1].reschedule(0)
        await asyncio.Event().wait()

    async def limited_handler() -> Any:
        return await limit(commit_and_hang())

    async def limited_app(app: Any, scope: Any, receive: Any, send: Any) -> None:
        if response := await limit(app(scope, receive, send)):
            await response(scope, receive, send)

    app = protect(engine, limited_handler if place == "decorator" else commit_and_hang)
    if place == "middleware":
        app.add_middleware(lambda app: partial(limited_app, app))
    assert [problem(response) for response in send_twice(app)] == [(status, None), (504, "outcome-unknown")]
    assert database.entries("key") == ["order"]


def test_session_of_middleware_can_also_authenticate(database: Database, engine: Engine, mode: str) -> None:
    """R11."""

    def get_own_session(request: Request) -> Session:
        return request.state.session

    def create(request: Request) -> str:
        request.state.session.add(Entry(name="order"))
        return unique()

    app, idempotency = FastAPI(), Idempotency(engine, scope=account)
    idempotency.init_app(app)
    protection = idempotency.at_most_once() if mode == "at-most-once" else idempotency.transactional(get_own_session)
    app.post("/", dependencies=[Depends(protection)])(create)

    @app.middleware("http")
    async def session_per_request(request: Request, call_next: Any) -> Any:
        with Session(engine) as request.state.session:
            request.state.session.exec(text("SELECT 'the caller'"))
            response = await call_next(request)
            request.state.session.commit()
        return response

    post_twice(app)
    assert database.entries("key") == ["order"]


def test_earlier_access_check_without_its_header_gets_no_replay(engine: Engine, mode: str) -> None:
    """FastAPI skips a dependency whose parameters are invalid, and runs the next one."""

    def check_access(x_secret: Annotated[str, Header()]) -> None: ...

    app, router = protect(engine, create_order, mode), APIRouter()
    router.post("/orders", dependencies=[Depends(dependency(app, mode))])(create_order)
    app.include_router(router, dependencies=[Depends(check_access)])
    with TestClient(app) as client:
        responses = [client.post("/orders", headers={**KEY, **extra}) for extra in ({}, {"X-Secret": "a"}) * 2]
    assert [(r.status_code, is_replay(r)) for r in responses] == [(422, False), (200, False), (422, False), (200, True)]


def test_later_dependencies_neither_repeat_nor_hide_the_replay(database: Database, engine: Engine, mode: str) -> None:
    def require_no_order() -> None:
        if database.entries("key"):
            raise HTTPException(409)

    def create(session: Db, _: Annotated[None, Depends(require_no_order)]) -> Entry:
        return create_order(session)

    post_twice(protect(engine, create, mode))


def test_rollback_includes_the_uncommitted_writes_of_authentication(
    database: Database, engine: Engine, mode: str
) -> None:
    def authenticate(session: Db) -> str:
        session.add(Entry(name="credit used"))
        session.flush()
        return "alice"

    def create() -> None:
        raise HTTPException(400, unique())

    post_twice(protect(engine, create, mode, authenticate), 400)
    assert database.entries("key") == []


def test_scope_is_also_an_argument_and_can_be_overridden_with_a_tuple(engine: Engine) -> None:
    def create(caller: Annotated[Any, Depends(account)]) -> Any:
        return caller

    app = protect(engine, create)
    assert post_twice(app).json() == "alice"
    app.dependency_overrides[account] = lambda: ("acme", "alice")
    assert post_twice(app).json() == ["acme", "alice"]
    app.dependency_overrides[account] = lambda: ("acme", None)
    assert problem(TestClient(app).post("/", headers=KEY)) == (400, "scope-missing")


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


def test_overridden_session_carries_the_transaction(database: Database, engine: Engine) -> None:
    """A test suite binds its sessions to a transaction that it rolls back."""
    app = protect(engine, create_order, "transactional")
    with engine.connect() as connection, connection.begin() as outer:

        def get_test_session() -> Iterator[Session]:
            with Session(connection, join_transaction_mode="create_savepoint") as session:
                yield session

        app.dependency_overrides[get_session] = get_test_session
        post_twice(app)
        outer.rollback()
    assert (database.entries("key"), database.record("key")) == ([], None)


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


def test_route_class_leaves_a_public_read_alone(engine: Engine) -> None:
    """R9."""

    def signed_in(x_account: Annotated[str, Header()]) -> str:
        return x_account

    app = protect(engine, create_order, scope=signed_in)
    router = APIRouter(route_class=app.state.idempotency.at_most_once_route_class)
    router.get("/orders")(unique)
    router.post("/orders")(unique)
    router.post("/exact", dependencies=[Depends(dependency(app, "transactional"))])(create_order)
    app.include_router(router, prefix="/v1")
    with TestClient(app) as client:
        assert client.get("/v1/orders").status_code == 200
        for path in ("/v1/orders", "/v1/exact"):
            headers = {"Idempotency-Key": unique(), "X-Account": "alice"}
            assert [is_replay(client.post(path, headers=headers)) for _ in range(2)] == [False, True]


def test_route_class_reports_the_writes_that_it_does_not_reach(
    engine: Engine, caplog: pytest.LogCaptureFixture
) -> None:
    def signed_in(x_account: Annotated[str, Header()]) -> str:
        return x_account

    app, idempotency = FastAPI(), Idempotency(engine, scope=signed_in)
    idempotency.init_app(app)
    router, included = APIRouter(route_class=idempotency.at_most_once_route_class), APIRouter()
    router.post("/login", dependencies=[Depends(idempotency.exempt)])(lambda: unique())
    router.post("/", dependencies=[Depends(idempotency.at_most_once(scope=lambda: "sign-up"))])(lambda: unique())
    included.post("/missed")(lambda: unique())
    router.include_router(included)
    app.include_router(router)
    post_twice(app)
    assert "not protected: /missed;" in caplog.text
    assert TestClient(app).post("/login").status_code == 200


def test_requests_that_arrive_during_a_claim_leave_a_thread_for_its_handler(database: Database, engine: Engine) -> None:
    """The first request holds the only connection, and the others wait for it in FastAPI's threads."""

    def signed_in(session: Db) -> str:
        session.execute(text("SELECT 1"))
        return "alice"

    def handler(order: dict[str, int], session: Db) -> int:
        return order["number"]

    async def send_all(app: FastAPI) -> list[httpx.Response]:
        anyio.to_thread.current_default_thread_limiter().total_tokens = 4
        async with httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://shop") as client:
            posts = [client.post("/", json={"number": n}, headers={"Idempotency-Key": str(n)}) for n in range(12)]
            return await asyncio.gather(*posts)

    responses = asyncio.run(send_all(protect(engine, handler, scope=signed_in, store_timeout=timedelta(minutes=1))))
    assert [response.json() for response in responses] == list(range(12))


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


def test_upload_is_compared_without_its_boundary(engine: Engine) -> None:
    def upload(file: UploadFile) -> int:
        return len(file.file.read())

    client = TestClient(protect(engine, upload, profile="ietf"))
    responses = [client.post("/", headers=KEY, files={"file": content}) for content in (b"abc", b"abc", b"abd")]
    assert (responses[0].json(), is_replay(responses[1]), problem(responses[2])) == (3, True, (422, "key-reused"))


def test_form_can_carry_the_key_and_its_cookie_can_be_replayed(engine: Engine, mode: str) -> None:
    """R6."""

    def sign_up(name: Annotated[str, Form()]) -> JSONResponse:
        return JSONResponse(name, headers={"Set-Cookie": f"session={unique()}"})

    app = protect(engine, sign_up, mode, key_from=["form:key"], store_set_cookie=True)
    first, retry = send_twice(app, headers={}, data={"key": "key", "name": "alice"})
    assert (is_replay(retry), retry.headers["set-cookie"]) == (True, first.headers["set-cookie"])


def test_secrets_stay_out_of_records_and_logged_statements(
    database: Database, engine: Engine, mode: str, caplog: pytest.LogCaptureFixture
) -> None:
    """R7."""

    def issue_token() -> JSONResponse:
        return JSONResponse("secret-body", headers={"X-Token": "secret-header"})

    first, retry = send_twice(protect(engine, issue_token, mode, store_body=False, drop_headers=["X-Token"]))
    assert (first.headers["x-token"], problem(retry)) == ("secret-header", (409, "response-not-stored"))
    assert "secret" not in str(database.execute("SELECT response_head, response_body FROM oncekey.idempotency_keys"))
    with caplog.at_level(logging.INFO, "sqlalchemy.engine"):
        assert is_replay(send_twice(protect(engine, issue_token, mode), headers={"Idempotency-Key": "secret-key"})[1])
    assert "oncekey" in caplog.text
    assert "secret" not in caplog.text


def test_replay_gets_cors_headers_for_its_own_origin(engine: Engine, mode: str) -> None:
    app = protect(engine, create_order, mode)
    app.add_middleware(CORSMiddleware, allow_origins=["https://a.example", "https://b.example"])
    with TestClient(app) as client:
        _, retry = (client.post("/", headers={**KEY, "Origin": f"https://{host}.example"}) for host in "ab")
    assert (is_replay(retry), retry.headers["access-control-allow-origin"]) == (True, "https://b.example")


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


needs_limits = pytest.mark.skipif(
    "max_concurrency" not in inspect.signature(Depends).parameters, reason="FastAPI has no limits yet"
)


@needs_limits
@pytest.mark.parametrize("caller", ["transactional", "scope", "dependency of the scope", "read"])
def test_route_whose_limit_would_be_bypassed_is_refused(engine: Engine, caller: str) -> None:
    limited = account if caller == "scope" else get_session

    def handler(value: Annotated[Any, Depends(limited, max_concurrency=1)]) -> None: ...

    def query_account(session: Db) -> None: ...

    if caller == "read":
        app = protect(engine, create_order)
        app.get("/", dependencies=[Depends(dependency(app, "transactional"))])(handler)
    elif caller == "transactional":
        app = protect(engine, handler, "transactional")
    else:
        app = protect(engine, handler, scope=account if caller == "scope" else query_account)
    with pytest.raises(oncekey.ConfigurationError, match="move the limit into a wrapper"), TestClient(app):
        pass


@needs_limits
@pytest.mark.parametrize("place", ["wrapper", "scope"])
def test_limit_that_comes_first_keeps_a_burst_from_deadlocking(engine: Engine, place: str) -> None:
    limit = Depends(get_session, max_concurrency=1)

    async def limited(session: Annotated[Session, limit]) -> Session:
        return session

    def query_account(session: Annotated[Session, limit]) -> str:
        return "alice"

    def handler(session: Annotated[Session, Depends(limited) if place == "wrapper" else limit]) -> dict[str, int]:
        return {"one": session.scalar(text("SELECT 1"))}

    scope, get_db = (account, limited) if place == "wrapper" else (query_account, get_session)
    app = protect(engine, create_order, scope=scope, require_key=False)
    app.post("/limited", dependencies=[Depends(app.state.idempotency.transactional(get_db))])(handler)
    with TestClient(app) as client:
        requests = [in_background(client.post, "/limited") for _ in range(100)]
        assert {request.result().status_code for request in requests} == {200}


def test_handler_without_oncekeys_session_is_noticed(engine: Engine, caplog: pytest.LogCaptureFixture) -> None:
    def tenant_session(scopes: SecurityScopes) -> Iterator[None]:
        yield

    def service(session: Annotated[None, Depends(tenant_session)]) -> None: ...

    def under_security(orders: Annotated[None, Security(service, scopes=["orders"])]) -> None: ...

    def start(handler: Callable[..., Any]) -> None:
        app, idempotency = FastAPI(), Idempotency(engine, scope=account)
        idempotency.init_app(app)
        app.post("/", dependencies=[Depends(idempotency.transactional(tenant_session))])(handler)
        with TestClient(app):
            pass

    start(service)
    assert not caplog.text
    start(create_order)
    assert "does not depend on tenant_session" in caplog.text
    with pytest.raises(oncekey.ConfigurationError, match="the same session"):
        start(under_security)


def test_check_that_reads_an_ignored_value_of_the_body_is_refused(engine: Engine) -> None:
    def check_code(code: Annotated[str, Form()]) -> None: ...

    app, idempotency = FastAPI(), Idempotency(engine, scope=account, fingerprint_ignore=["form:code"])
    idempotency.init_app(app)
    app.post("/", dependencies=[Depends(check_code), Depends(idempotency.at_most_once())])(lambda: None)
    with pytest.raises(oncekey.ConfigurationError, match="reads the body before oncekey"), TestClient(app):
        pass


def test_route_class_yields_to_the_options_of_include_router(engine: Engine) -> None:
    app, idempotency = FastAPI(), Idempotency(engine, scope=account)
    idempotency.init_app(app)
    router = APIRouter(route_class=idempotency.at_most_once_route_class)
    router.post("/")(lambda: "secret")
    app.include_router(router, dependencies=[Depends(idempotency.at_most_once(store_body=False))])
    assert problem(send_twice(app)[1]) == (409, "response-not-stored")


def test_each_request_of_a_batch_has_its_own_claim(engine: Engine) -> None:
    app = protect(engine, lambda: unique())

    @app.post("/batch")
    async def batch(request: Request) -> list[str]:
        bodies = []

        async def receive() -> dict[str, Any]:
            return {"type": "http.request"}

        async def send(message: Any) -> None:
            bodies.extend([message["body"].decode()] if "body" in message else [])

        for key in (b"a", b"b"):
            changes = {"path": "/", "raw_path": b"/", "headers": [(b"idempotency-key", key)]}
            await app({**request.scope, **changes}, receive, send)
        return bodies

    with TestClient(app) as client:
        bodies = client.post("/batch").json()
        assert [client.post("/", headers={"Idempotency-Key": key}).text for key in "ab"] == bodies


def test_outcome_that_is_raised_is_not_taken_for_a_later_failure(engine: Engine) -> None:
    def decline(session: Db) -> None:
        raise HTTPException(402, unique(), headers={"Oncekey-Outcome": "completed"})

    post_twice(protect(engine, decline), 402)


@pytest.mark.parametrize("status", [200, 404])
@pytest.mark.parametrize("expires", [False, True])
def test_middleware_can_read_the_user_after_a_rollback(
    database: Database, engine: Engine, status: int, expires: bool
) -> None:
    database.execute("INSERT INTO entries (id, tag, name) VALUES (-1, 'users', 'alice')")

    def get_db() -> Iterator[Session]:
        with Session(engine, expire_on_commit=expires) as session:
            yield session

    def authenticate(request: Request, session: Annotated[Session, Depends(get_db)]) -> str:
        request.state.user = session.get_one(Entry, -1)
        return request.state.user.name

    app, idempotency = FastAPI(), Idempotency(engine, scope=authenticate)
    idempotency.init_app(app)

    @app.post("/", dependencies=[Depends(idempotency.transactional(get_db))])
    def create() -> None:
        if status != 200:
            raise HTTPException(status)

    @app.middleware("http")
    async def log_user(request: Request, call_next: Any) -> Any:
        response = await call_next(request)
        assert request.state.user.name == "alice"
        return response

    post_twice(app, status)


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


def test_engine_in_autocommit_mode_suits_only_an_at_most_once_route(database: Database) -> None:
    engine = create_engine(database.url("postgresql+psycopg"), isolation_level="AUTOCOMMIT", poolclass=NullPool)
    with pytest.raises(oncekey.ConfigurationError, match="autocommit"):
        TestClient(protect(engine, create_order, "transactional")).post("/", headers=KEY)
    post_twice(protect(engine, create_order))
    assert database.entries("key") == ["order"]


def test_handler_keeps_its_isolation_level(engine: Engine, mode: str) -> None:
    def show(session: Db) -> str:
        return session.scalar(text("SHOW transaction_isolation"))

    serializable = engine.execution_options(isolation_level="SERIALIZABLE")
    assert post_twice(protect(serializable, show, mode)).json() == "serializable"


@pytest.mark.filterwarnings("ignore:Connection is already established")
def test_isolation_level_is_never_silently_dropped(engine: Engine) -> None:
    def show(session: Db) -> str:
        return session.connection(execution_options={"isolation_level": "SERIALIZABLE"}).get_isolation_level()

    with pytest.raises(oncekey.TransactionError, match="isolation level"):
        TestClient(protect(engine, show, "transactional")).post("/", headers=KEY)
    serializable = engine.execution_options(isolation_level="SERIALIZABLE")
    assert post_twice(protect(serializable, show, "transactional")).json() == "SERIALIZABLE"


def test_asyncpg_pool_can_be_bound_in_the_lifespan(database: Database) -> None:
    idempotency = Idempotency(scope=account)

    @asynccontextmanager
    async def lifespan(app: FastAPI) -> AsyncIterator[None]:
        async with asyncpg.create_pool(database.url(), min_size=1, max_size=1) as pool:
            idempotency.bind(pool)
            yield

    app = FastAPI(lifespan=lifespan)
    idempotency.init_app(app)
    app.post("/", dependencies=[Depends(idempotency.at_most_once())])(unique)
    post_twice(app)


def test_more_requests_than_threads_do_not_deadlock_a_synchronous_pool(database: Database) -> None:
    with Server.start(database, "sqlalchemy+psycopg", store_timeout=60) as server:
        paths = ["/at-most-once", "/transactional"] * 50
        requests = [in_background(server.post, path, unique(), "insert order") for path in paths]
        assert {request.result().status_code for request in requests} == {201}


@pytest.mark.parametrize("synchronous", ["dependency", "engine"])
def test_requests_without_a_claim_leave_threads_to_the_others(
    database: Database, engine: Engine, synchronous: str
) -> None:
    """Either may mean a synchronous session, which middleware or an asynchronous dependency could provide."""
    entered = []

    def authenticate() -> str:
        entered.append(1)
        return "alice"

    async def aauthenticate() -> str:
        return authenticate()

    async def send_burst() -> None:
        source, scope = (engine, aauthenticate) if synchronous == "engine" else (database.url(), authenticate)
        app = protect(source, unique, scope=scope, store_timeout=timedelta(minutes=1))
        with database.connect() as connection, connection.transaction():
            connection.execute("LOCK oncekey.idempotency_keys")
            burst = asyncio.gather(post_all(app, [unique() for _ in range(50)]))
            await asyncio.to_thread(wait_until, "the first requests", lambda: len(entered) >= 30)
            await asyncio.sleep(0.1)
            assert len(entered) == 30
        assert await burst == [{200}]

    asyncio.run(send_burst())


def test_asyncpg_engine_works_through_pgbouncer(database: Database, caplog: pytest.LogCaptureFixture) -> None:
    options = {"statement_cache_size": 0, "prepared_statement_cache_size": 0, "prepared_statement_name_func": unique}
    engine = create_async_engine(database.through_pgbouncer().url("postgresql+asyncpg"), connect_args=options)
    app = protect(engine, unique, store_timeout=timedelta(minutes=1), duplicate_wait=timedelta(minutes=1))
    assert asyncio.run(post_all(app, [unique() for _ in range(20)] * 2)) == {200}
    assert not caplog.records


def test_records_do_not_queue_behind_claims(database: Database) -> None:
    unrecorded = []

    async def count_unrecorded() -> None:
        unrecorded.append(database.count("oncekey.idempotency_keys WHERE state = 'processing'"))

    async def scope() -> str:
        return "alice"

    app = protect(
        database.url(), count_unrecorded, scope=scope, store_connections=1, store_timeout=timedelta(minutes=1)
    )
    assert asyncio.run(post_all(app, [unique() for _ in range(30)])) == {200}
    assert max(unrecorded) < 15


def test_route_class_may_call_the_route_in_another_task(database: Database, mode: str) -> None:
    """Python 3.11's `asyncio.wait_for` does that, and route classes use it for timeouts."""

    class TaskRoute(APIRoute):
        def get_route_handler(self) -> Any:
            handle = super().get_route_handler()

            async def handle_in_task(request: Request) -> Any:
                return await asyncio.create_task(handle(request))

            return handle_in_task

    def open_session() -> Iterator[AsyncSession]:  # FastAPI cannot exit an `async` dependency in another task.
        session = AsyncSession(app.state.engine)
        yield session
        anyio.from_thread.run(session.commit)

    def get_db(session: Annotated[AsyncSession, Depends(open_session)]) -> AsyncSession:
        return session

    app = protect_async(database, TaskRoute, create_order, mode, get_db)
    with TestClient(app) as client:
        first, retry = (client.post("/", headers=KEY) for _ in range(2))
    assert (first.status_code, retry.content, is_replay(retry)) == (200, first.content, True)
    assert database.entries("key") == ["order"]


def test_error_from_reading_the_body_reaches_the_exception_handlers(engine: Engine, mode: str) -> None:
    async def refuse() -> Any:
        raise HTTPException(413)

    def sign_up(form: SignUp, session: Db) -> None: ...

    app = protect(engine, sign_up, mode)
    app.add_middleware(lambda app: lambda scope, receive, send: app(scope, refuse, send))
    assert TestClient(app).post("/", headers=KEY, json={}).status_code == 413


@pytest.mark.skipif("max_body_size" not in inspect.signature(FastAPI).parameters, reason="this FastAPI has no limits")
@pytest.mark.parametrize(("limit", "size", "status"), [(None, 50, 413), (100, 50, 200), (100, 150, 413), (2, 5, 413)])
def test_routes_body_limit_replaces_the_applications(engine: Engine, limit: int | None, size: int, status: int) -> None:
    async def upload(request: Request) -> None:
        await request.body()

    app, idempotency, router = FastAPI(max_body_size=10), Idempotency(engine, scope=account), APIRouter()
    idempotency.init_app(app)
    router.post("/plain")(upload)
    router.post("/protected", dependencies=[Depends(idempotency.at_most_once())])(upload)
    app.include_router(router, max_body_size=limit)
    for path in ("/plain", "/protected"):
        assert TestClient(app).post(path, headers=KEY, content=bytes(size)).status_code == status


@pytest.mark.parametrize("is_async", [False, True])
def test_commit_leaves_the_handlers_objects_loaded(database: Database, engine: Engine, is_async: bool) -> None:
    def notify(session: Session, entry: Entry) -> None:
        session.expunge(entry)  # Now no query can load it.
        seen.append((entry.name, session.expire_on_commit))

    def create(session: Db) -> JSONResponse:
        return JSONResponse(None, background=BackgroundTask(notify, session, create_order(session)))

    seen: list[tuple[str, bool]] = []
    post_twice(protect_async(database, APIRoute, create) if is_async else protect(engine, create, "transactional"))
    assert seen == [("order", True)]
