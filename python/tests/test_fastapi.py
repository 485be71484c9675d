"""What is particular to FastAPI and its drivers."""

import asyncio
import contextvars
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, suppress
from datetime import timedelta
from typing import Annotated, Any

import asyncpg
import psycopg
import pytest
from fastapi import APIRouter, Depends, FastAPI, Header, HTTPException, Request, Response, UploadFile
from fastapi.responses import JSONResponse
from fastapi.testclient import TestClient
from harness import Database, Server, in_background, is_replay, problem, unique
from psycopg.rows import dict_row
from psycopg_pool import ConnectionPool
from sqlalchemy import Engine, NullPool, create_engine, text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlmodel import Field, Session, SQLModel
from starlette.background import BackgroundTask

import oncekey
from oncekey.fastapi import Idempotency

KEY = {"Idempotency-Key": "key"}


class Entry(SQLModel, table=True):
    __tablename__ = "entries"
    id: int | None = Field(default=None, primary_key=True)
    tag: str = "key"
    name: str


def account(x_account: Annotated[str, Header()] = "alice") -> str:
    return x_account


@pytest.fixture
def engine(database: Database) -> Iterator[Engine]:
    engine = create_engine(database.url("postgresql+psycopg"), pool_size=1, max_overflow=0, pool_timeout=5)
    yield engine
    engine.dispose()


def protect(source: object, handler: Callable[..., Any], **options: Any) -> FastAPI:
    """Returns an application that has `handler` at `POST /`."""
    app, idempotency = FastAPI(), Idempotency(source, scope=account, **options)
    idempotency.init_app(app)
    app.post("/", dependencies=[Depends(idempotency)])(handler)
    return app


def post_twice(app: FastAPI, status: int = 200) -> Any:
    client = TestClient(app)
    first, retry = client.post("/", headers=KEY), client.post("/", headers=KEY)
    assert (first.status_code, retry.status_code, retry.content, is_replay(retry)) == (
        status,
        status,
        first.content,
        True,
    )
    return first


def add(engine: Engine, name: str) -> None:
    with Session(engine) as session:
        session.add(Entry(name=name))
        session.commit()


def test_sqlmodel_handler_is_unchanged(database: Database, engine: Engine) -> None:
    def get_session() -> Iterator[Session]:
        with Session(engine) as session:
            yield session

    def create(session: Annotated[Session, Depends(get_session)]) -> Entry:
        entry = Entry(name="order")
        session.add(entry)
        session.commit()
        session.refresh(entry)
        return entry

    assert post_twice(protect(engine, create)).json() == {"id": 1, "tag": "key", "name": "order"}
    assert database.entries("key") == ["order"]


def test_commit_in_exit_code_is_part_of_the_operation(database: Database) -> None:
    engine = create_async_engine(database.url("postgresql+psycopg"), poolclass=NullPool)

    async def get_session() -> AsyncIterator[Any]:
        async with async_sessionmaker(engine)() as session:
            yield session
            await session.commit()

    seen = []

    async def create(session: Annotated[Any, Depends(get_session)]) -> Response:
        session.add(Entry(name="order"))
        return Response(background=BackgroundTask(lambda: seen.extend(database.entries("key"))))

    post_twice(protect(engine, create))
    assert seen == database.entries("key") == ["order"]


def test_sessions_and_connections_of_the_handlers_own_join(database: Database, engine: Engine) -> None:
    def create() -> None:
        with Session(engine) as reader:
            reader.exec(text("SELECT 1"))
            add(engine, "session")
            with engine.begin() as connection:
                connection.execute(text("INSERT INTO entries (tag, name) VALUES ('key', 'core')"))
        with Session(engine) as writer:
            writer.add(Entry(name="outer"))
            writer.flush()
            with Session(engine) as reader:
                reader.exec(text("SELECT 1"))
            add(engine, "inner")
            writer.commit()
        assert database.entries("key") == []

    post_twice(protect(engine, create))
    assert database.entries("key") == ["session", "core", "outer", "inner"]


def test_overlapping_sessions_commit_and_roll_back_independently(database: Database, engine: Engine) -> None:
    database.execute(
        "CREATE FUNCTION add(text) RETURNS int LANGUAGE sql AS "
        "$$ INSERT INTO entries (tag, name) VALUES ('key', $1) RETURNING id $$"
    )
    insert = "INSERT INTO entries (tag, name) VALUES ('key', 'rolled back')"

    def create() -> None:
        with Session(engine) as reader, Session(engine) as writer:
            # A SELECT can write, and a WITH can be a read.
            reader.exec(text("WITH one AS (SELECT 1) SELECT * FROM one"))
            writer.exec(text("SELECT add('function')"))
            writer.commit()
            reader.rollback()
            # Reads of another session, even failed ones, do not keep a session from rolling back.
            for statement in (insert, insert):
                writer.exec(text(statement))
                reader.exec(text("SELECT count(*) FROM entries"))
            with suppress(Exception):
                reader.exec(text("SELECT 1 / 0"))
            reader.rollback()
            reader.exec(text("SELECT 1"))
            writer.rollback()
            # The later of two writers can roll back.
            writer.exec(text(insert.replace("rolled back", "first")))
            reader.exec(text(insert))
            reader.rollback()
            writer.commit()

    post_twice(protect(engine, create))
    assert database.entries("key") == ["function", "first"]


def test_write_through_a_function_is_never_undone_by_another_session(database: Database, engine: Engine) -> None:
    database.execute(
        "CREATE FUNCTION add() RETURNS int LANGUAGE sql AS $$ INSERT INTO taken VALUES ('a') RETURNING 1 $$"
    )

    def create() -> None:
        with Session(engine) as first, Session(engine) as second:
            first.exec(text("DELETE FROM entries"))
            second.exec(text("SELECT add()"))
            second.commit()

    with pytest.raises(oncekey.TransactionError, match="precede those of another session"):
        TestClient(protect(engine, create)).post("/", headers=KEY)
    assert engine.pool.checkedout() == 0


def test_rollback_includes_the_uncommitted_writes_of_authentication(database: Database, engine: Engine) -> None:
    def get_session() -> Iterator[Session]:
        with Session(engine) as session:
            yield session
            session.commit()

    def authenticate(session: Annotated[Session, Depends(get_session)]) -> str:
        session.add(Entry(name="credit used"))
        session.flush()
        return "alice"

    def create() -> None:
        raise HTTPException(400, unique())

    app, idempotency = FastAPI(), Idempotency(engine, scope=authenticate)
    idempotency.init_app(app)
    app.post("/", dependencies=[Depends(idempotency)])(create)
    post_twice(app, 400)
    assert database.entries("key") == []


def test_session_that_connected_before_the_operation_cannot_write(database: Database) -> None:
    engine = create_engine(database.url("postgresql+psycopg"), poolclass=NullPool)
    with Session(engine) as session:
        session.exec(text("SELECT 1"))

        def create() -> None:
            session.add(Entry(name="order"))
            session.commit()

        with pytest.raises(oncekey.TransactionError, match="before the operation began"):
            TestClient(protect(engine, create)).post("/", headers=KEY)
    assert database.entries("key") == []


def test_connection_that_middleware_holds_is_refused(database: Database) -> None:
    with ConnectionPool(database.url(), min_size=2) as pool:

        def create(request: Request) -> None:
            request.state.connection.execute("SELECT 1")

        app = protect(pool, create)

        @app.middleware("http")
        async def connection_per_request(request: Request, call_next: Any) -> Any:
            with pool.connection() as request.state.connection:
                return await call_next(request)

        with pytest.raises(oncekey.TransactionError, match="before the operation began"):
            TestClient(app).post("/", headers=KEY)


def test_tasks_share_the_connection(database: Database) -> None:
    engine = create_async_engine(database.url("postgresql+asyncpg"), poolclass=NullPool)
    sessions, tasks = async_sessionmaker(engine), []

    async def total() -> int:
        async with sessions() as session:
            return sum(
                [number async for number in await session.stream_scalars(text("SELECT generate_series(1, 500)"))]
            )

    async def audit(has_written: asyncio.Event) -> None:
        async with sessions.begin() as session:
            await session.execute(text("INSERT INTO entries (tag, name) VALUES ('key', 'audit')"))
            has_written.set()
            await asyncio.sleep(0.01)

    async def create() -> list[int]:
        totals, has_written = await asyncio.gather(total(), total(), total()), asyncio.Event()
        tasks.append(asyncio.create_task(audit(has_written)))
        await has_written.wait()
        return list(totals)

    assert post_twice(protect(engine, create)).json() == [125250] * 3
    assert database.entries("key") == ["audit"]


@pytest.mark.parametrize("to_savepoint", [False, True])
def test_rollback_across_another_sessions_commit_is_an_error(
    database: Database, engine: Engine, to_savepoint: bool
) -> None:
    def create() -> None:
        with suppress(Exception), Session(engine) as session:
            transaction = session.begin_nested() if to_savepoint else session.begin()
            session.add(Entry(name="order"))
            session.flush()
            add(engine, "audit")
            transaction.rollback()
            session.commit()

    with pytest.raises(oncekey.TransactionError, match="precede those of another session"):
        TestClient(protect(engine, create)).post("/", headers=KEY)
    assert database.entries("key") == []


def test_work_that_outlives_a_failed_handler_cannot_commit(database: Database, engine: Engine) -> None:
    contexts = []

    def create() -> None:
        contexts.append(contextvars.copy_context())  # As a task or `asyncio.to_thread` does.
        raise HTTPException(504)

    assert TestClient(protect(engine, create)).post("/", headers=KEY).status_code == 504
    with pytest.raises(oncekey.TransactionError, match="was rolled back"):
        contexts[0].run(add, engine, "late")
    assert database.entries("key") == []


@pytest.mark.parametrize("flush", [False, True])
def test_commit_in_middleware_is_an_error(database: Database, engine: Engine, flush: bool) -> None:
    def create(request: Request) -> None:
        request.state.session.add(Entry(name="order"))
        if flush:
            request.state.session.flush()

    app = protect(engine, create)

    @app.middleware("http")
    async def session_per_request(request: Request, call_next: Any) -> Any:
        with Session(engine) as request.state.session:
            response = await call_next(request)
            request.state.session.commit()
        return response

    with pytest.raises(oncekey.TransactionError, match="uncommitted writes"):
        TestClient(app).post("/", headers=KEY)
    assert database.entries("key") == []


def test_exception_that_middleware_handles_is_recorded(database: Database, engine: Engine) -> None:
    def create() -> None:
        add(engine, "declined")
        raise LookupError

    app = protect(engine, create)

    @app.middleware("http")
    async def handle_errors(request: Request, call_next: Any) -> Any:
        try:
            return await call_next(request)
        except LookupError:
            return JSONResponse({"error": unique()}, 402)

    post_twice(app, 402)
    assert database.entries("key") == ["declined"]


def test_middleware_can_retry_after_an_exception(database: Database, engine: Engine) -> None:
    attempts = iter(["failed", "order"])

    def create() -> None:
        add(engine, name := next(attempts))
        if name == "failed":
            raise LookupError

    def retry(route: Any) -> Any:
        async def middleware(scope: Any, receive: Any, send: Any) -> None:
            async def no_body() -> dict[str, str]:
                return {"type": "http.request"}

            try:
                await route(scope, no_body, send)
            except LookupError:
                await route(scope, no_body, send)

        return middleware

    app = protect(engine, create)
    app.add_middleware(retry)
    post_twice(app)
    assert database.entries("key") == ["order"]


def test_dependencies_neither_repeat_their_writes_nor_hide_the_replay(database: Database, engine: Engine) -> None:
    def charge_quota() -> None:
        add(engine, "quota")

    def require_unpaid() -> None:
        if "paid" in database.entries("key"):
            raise HTTPException(409)

    def pay(quota: Annotated[None, Depends(charge_quota)], unpaid: Annotated[None, Depends(require_unpaid)]) -> None:
        add(engine, "paid")

    post_twice(protect(engine, pay))
    assert database.entries("key") == ["quota", "paid"]


def test_refusal_keeps_what_authentication_committed(database: Database, engine: Engine) -> None:
    def refuse() -> str:
        add(engine, "failed login")
        raise HTTPException(400)

    app, idempotency = FastAPI(), Idempotency(engine, scope=refuse)
    idempotency.init_app(app)
    app.post("/", dependencies=[Depends(idempotency)])(lambda: None)
    assert [TestClient(app).post("/", headers=KEY).status_code for _ in range(2)] == [400, 400]
    assert database.entries("key") == ["failed login"] * 2


def test_scope_is_also_an_argument_and_can_be_overridden(engine: Engine) -> None:
    def create(caller: Annotated[str, Depends(account)]) -> str:
        return caller

    app = protect(engine, create)
    assert post_twice(app).json() == "alice"
    app.dependency_overrides[account] = lambda: "bob"
    assert post_twice(app).json() == "bob"


def test_overriding_the_dependency_turns_it_off() -> None:
    app, idempotency = FastAPI(), Idempotency(scope=account)
    idempotency.init_app(app)

    @app.post("/", dependencies=[Depends(idempotency)])
    def create(caller: Annotated[str, Depends(account)]) -> str:
        return caller

    app.dependency_overrides[idempotency] = lambda: None
    assert [TestClient(app).post("/", headers=headers).json() for headers in ({}, KEY)] == ["alice", "alice"]


def test_routers_mounts_and_route_options(database: Database, engine: Engine) -> None:
    idempotency = Idempotency(engine, scope=account)
    router = APIRouter(dependencies=[Depends(idempotency)])
    router.api_route("/orders/{id}", methods=["GET", "POST", "DELETE"])(lambda id: unique())
    optional = idempotency.with_options(require_key=False, ttl=timedelta(hours=1))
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
    lifetimes = "SELECT expires_at - completed_at FROM oncekey.idempotency_keys WHERE route = '/v1/notes'"
    assert database.execute(lifetimes) == [(timedelta(hours=1),)]


def test_upload_is_compared_without_its_boundary(engine: Engine) -> None:
    def upload(file: UploadFile) -> int:
        return len(file.file.read())

    client = TestClient(protect(engine, upload, profile="ietf"))
    responses = [client.post("/", headers=KEY, files={"file": content}) for content in (b"abc", b"abc", b"abd")]
    assert (responses[0].json(), is_replay(responses[1]), problem(responses[2])) == (3, True, (422, "key-reused"))


def test_openapi_has_the_key_and_the_problems(engine: Engine) -> None:
    app = protect(engine, lambda: None)
    app.post("/plain")(lambda: None)
    app.openapi()
    paths = app.openapi()["paths"]
    headers = [(header["name"], header["required"]) for header in paths["/"]["post"]["parameters"]]
    assert headers == [("x-account", False), ("Idempotency-Key", True)]
    responses = paths["/"]["post"]["responses"]
    assert responses.keys() == {"200", "202", "400", "409", "413", "422", "503"}
    assert responses["409"]["description"].count("key-reused") == 1
    assert responses["409"]["content"]["application/problem+json"]["example"]["code"] == "key-reused"
    assert paths["/plain"]["post"]["responses"].keys() == {"200"}


def test_misuse_is_reported(engine: Engine) -> None:
    with pytest.raises(oncekey.ConfigurationError, match="needs PostgreSQL, but this engine uses sqlite"):
        Idempotency(create_engine("sqlite://"), scope=account)
    with pytest.raises(oncekey.ConfigurationError, match=r"ttl must be a positive datetime\.timedelta .*, not 48"):
        Idempotency(engine, scope=account, ttl=48)
    with pytest.raises(oncekey.ConfigurationError, match="unknown option 'wait'"):
        Idempotency(engine, scope=account, wait=1)
    with pytest.raises(oncekey.ConfigurationError, match="max_request_size cannot differ between routes"):
        Idempotency(engine, scope=account).with_options(max_request_size=1)
    with pytest.raises(oncekey.ConfigurationError, match=r"idempotency\.bind"):
        TestClient(protect(None, lambda: None)).post("/", headers=KEY)

    app, idempotency = FastAPI(), Idempotency(engine, scope=lambda: object())
    app.post("/", dependencies=[Depends(idempotency)])(lambda: None)
    with pytest.raises(oncekey.ConfigurationError, match="init_app"):
        TestClient(app).post("/", headers=KEY)
    app = FastAPI(routes=app.routes)
    idempotency.init_app(app)
    with pytest.raises(TypeError, match="the scope must be a str, an int or a UUID, not object"):
        TestClient(app).post("/", headers=KEY)


def test_engine_in_autocommit_mode_commits_nothing(database: Database) -> None:
    engine = create_engine(database.url("postgresql+psycopg"), isolation_level="AUTOCOMMIT", poolclass=NullPool)
    with pytest.raises(oncekey.ConfigurationError, match="autocommit"):
        TestClient(protect(engine, lambda: add(engine, "order"))).post("/", headers=KEY)
    assert database.entries("key") == []


def test_isolation_level_is_never_silently_lowered(database: Database, engine: Engine) -> None:
    serializable = engine.execution_options(isolation_level="SERIALIZABLE")

    def create() -> str:
        with serializable.begin() as connection:
            return connection.scalar(text("SHOW transaction_isolation"))

    with pytest.raises(oncekey.TransactionError, match="isolation level SERIALIZABLE"):
        TestClient(protect(engine, create)).post("/", headers=KEY)
    assert post_twice(protect(serializable, create)).json() == "serializable"


def test_asyncpg_statements_commit_by_themselves(database: Database) -> None:
    idempotency = Idempotency(scope=account)

    @asynccontextmanager
    async def lifespan(app: FastAPI) -> AsyncIterator[dict[str, Any]]:
        async with asyncpg.create_pool(database.url(), min_size=1, max_size=1) as pool:
            idempotency.bind(pool)
            yield {"pool": pool}

    app = FastAPI(lifespan=lifespan)
    idempotency.init_app(app)

    @app.post("/", dependencies=[Depends(idempotency)])
    async def create(request: Request) -> None:
        pool, insert = request.state.pool, "INSERT INTO entries (tag, name) VALUES ('key', $1)"
        await asyncio.gather(pool.execute(insert, "a"), pool.execute(insert, "a"))
        with suppress(asyncpg.UniqueViolationError):
            await pool.execute("INSERT INTO taken VALUES ('taken')")
        async with pool.acquire() as connection:
            await connection.copy_records_to_table("entries", records=[("key", "b")], columns=["tag", "name"])
            with suppress(LookupError):
                async with connection.transaction():
                    await (await connection.prepare(insert)).fetch("rolled back")
                    assert [row async for row in connection.cursor("SELECT 1")]
                    raise LookupError
        raise HTTPException(402)

    with TestClient(app) as client:
        assert [is_replay(client.post("/", headers=KEY)) for _ in range(2)] == [False, True]
    assert database.entries("key") == ["a", "a", "b"]


@pytest.mark.parametrize("autocommit", [False, True])
def test_psycopg_idioms_keep_their_meaning(database: Database, autocommit: bool) -> None:
    def create() -> None:
        with pool.connection() as connection:
            with connection.transaction(), connection.cursor() as cursor:
                cursor.executemany("INSERT INTO entries (tag, name) VALUES ('key', %s)", [["a"], ["b"]])
                with cursor.copy("COPY entries (tag, name) FROM STDIN") as copy:
                    copy.write_row(("key", "c"))
                assert list(cursor.execute("SELECT 1 AS one")) == [{"one": 1}]
            with connection.transaction():
                connection.execute("DELETE FROM entries")
                raise psycopg.Rollback
            raise HTTPException(402)

    with ConnectionPool(database.url(), min_size=1, kwargs={"autocommit": autocommit, "row_factory": dict_row}) as pool:
        post_twice(protect(pool, create), 402)
    assert database.entries("key") == ["a", "b", "c"]


def test_more_requests_than_threads_do_not_deadlock_a_synchronous_pool(database: Database) -> None:
    with Server.fastapi(database, "sqlalchemy+psycopg") as server:
        requests = [in_background(server.post, unique(), "insert order, commit") for _ in range(120)]
        assert {request.result().status_code for request in requests} == {201}


@pytest.mark.parametrize("kind", ["sqlalchemy+psycopg2", "gunicorn"])
def test_pgbouncer_in_transaction_mode_works(database: Database, kind: str) -> None:
    with Server.start(database.through_pgbouncer(), kind) as server:
        requests = [in_background(server.post, key, "insert order, commit") for key in "ab" * 8]
        assert len({request.result().content for request in requests}) == 2
    assert database.entries("a") == database.entries("b") == ["order"]


def test_replay_gets_cors_headers_for_its_own_origin(database: Database) -> None:
    with Server.fastapi(database, "asyncpg") as server:
        server.post("key", "insert order")
        retry = server.post("key", "insert order", origin="https://shop.example")
    assert (is_replay(retry), retry.headers["access-control-allow-origin"]) == (True, "https://shop.example")
