"""The steps of a resumable route. `examples/test_payments.py` and `modes/test_recovery.py` crash them."""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import suppress
from datetime import timedelta
from typing import Annotated, Any

import pytest
from fastapi import Body, Depends, FastAPI, HTTPException, Request
from fastapi.testclient import TestClient
from sqlalchemy import Engine, NullPool, create_engine, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column, sessionmaker

import oncekey
from oncekey.fastapi import Idempotency
from tests.support.harness import Database, is_replay

KEY = {"Idempotency-Key": "key"}


class Base(DeclarativeBase):
    pass


class Entry(Base):
    __tablename__ = "entries"
    id: Mapped[int] = mapped_column(primary_key=True)
    tag: Mapped[str] = mapped_column(default="key")
    name: Mapped[str]


@pytest.fixture(scope="module")
def shared_database() -> Database:
    return Database.create()


@pytest.fixture
def database(shared_database: Database) -> Database:
    shared_database.execute("TRUNCATE entries, oncekey.idempotency_keys, oncekey.idempotency_steps RESTART IDENTITY")
    return shared_database


@pytest.fixture
def engine(database: Database) -> Engine:
    return create_engine(database.url("postgresql+psycopg"), poolclass=NullPool)


def save(db: Session, name: str = "order") -> int:
    entry = Entry(name=name)
    db.add(entry)
    db.flush()
    return entry.id


def step(name: str, db: object, function: Callable[..., Any], *args: Any) -> Any:
    return oncekey.current_operation().step(name, db, function, *args)


def serve(engine: Engine, handler: Callable[[Session, str], Any], *, resumable: bool = True, **options: Any) -> Any:
    """Returns a function that posts a name. Authentication reads in the handler's session."""

    def get_db() -> Iterator[Session]:
        with Session(engine) as session:
            yield session

    def authenticate(db: Annotated[Session, Depends(get_db)]) -> str:
        return db.scalar(text("SELECT 'alice'"))

    app, idempotency = FastAPI(), Idempotency(engine, scope=authenticate, sweep_interval=None, **options)
    idempotency.init_app(app)

    @app.post("/", dependencies=[Depends(idempotency.resumable() if resumable else idempotency.at_most_once())])
    def route(name: Annotated[str, Body()], db: Annotated[Session, Depends(get_db)]) -> Any:
        return handler(db, name)

    return lambda name="order": TestClient(app).post("/", json=name, headers=KEY)


def save_and_fail(db: Session, name: str) -> None:
    raise HTTPException(503, step("save", db, save, name))


def pass_time_and_sweep(database: Database, interval: str) -> None:
    for key in ("key", "save"):
        database.pass_time(key, interval)
    database.execute("UPDATE oncekey.idempotency_steps SET check_at = check_at - %s::interval", interval)
    database.execute("SELECT oncekey.sweep()")


@pytest.mark.parametrize("isolation_level", ["READ COMMITTED", "REPEATABLE READ"])
def test_retry_gets_the_result_whatever_the_arguments_are(
    database: Database, engine: Engine, isolation_level: str
) -> None:
    """A deploy may change a model between two attempts."""
    names = iter(["old model", "new model"])
    post = serve(
        engine.execution_options(isolation_level=isolation_level), lambda db, _: save_and_fail(db, next(names))
    )
    assert [post().json() for _ in range(2)] == [{"detail": 1}] * 2
    assert database.entries("key") == ["old model"]


@pytest.mark.parametrize("ending", ["release", "purge", "expiry"])
def test_different_request_with_the_same_key_has_its_own_steps(database: Database, engine: Engine, ending: str) -> None:
    def handle(db: Session, name: str) -> None:
        headers = {"Oncekey-Outcome": "released"} if ending == "release" else None
        raise HTTPException(503, step("save", db, save, name), headers)

    post = serve(engine, handle)
    post("first")
    if ending == "purge":
        database.execute("DELETE FROM oncekey.idempotency_keys WHERE idempotency_key = 'key'")
    elif ending == "expiry":
        database.pass_time("key", "31 days")
    assert (post("second").json(), database.entries("key")) == ({"detail": 2}, ["first", "second"])


def test_steps_and_derived_keys_outlast_a_refused_resolution(database: Database, engine: Engine) -> None:
    def handle(db: Session, name: str) -> None:
        raise HTTPException(503, [step("save", db, save), oncekey.current_operation().derive_key("charge")])

    post = serve(engine, handle, ttl=timedelta(hours=1))
    order_id, key = post().json()["detail"]
    pass_time_and_sweep(database, "22 hours")
    assert post().json()["detail"] == [order_id, key]
    (operation,) = oncekey.list_unknown(engine)
    with pytest.raises(ValueError, match=r"is resumable.*give a 4xx"):
        oncekey.resolve(engine, operation, "failed", reason="no order")
    assert post().json()["detail"] == [order_id, key]


def test_attempt_that_reaches_an_erased_step_says_that_it_was_purged(database: Database, engine: Engine) -> None:
    """The gateway's tests check that a purge makes these changes."""
    erase = "UPDATE oncekey.idempotency_keys SET response_body = '', fingerprint = sha256('purged')"
    purge = f"{erase}; DELETE FROM oncekey.idempotency_keys WHERE idempotency_key = 'key'"
    interruptions = iter(["SELECT", purge])

    def handle(db: Session, name: str) -> None:
        database.execute(next(interruptions))
        save_and_fail(db, name)

    post = serve(engine, handle)
    assert post().status_code == 503
    with pytest.raises(oncekey.OncekeyError, match=r"an operator purged operation .* its step 'save'"):
        post()
    assert database.entries("key") == ["order"]


def test_step_is_swept_with_its_operation(database: Database, engine: Engine) -> None:
    post = serve(engine, lambda db, _: step("save", db, save))
    assert post().json() == 1
    pass_time_and_sweep(database, "47 hours")
    assert database.count("oncekey.idempotency_keys") == 2
    pass_time_and_sweep(database, "1 hour")
    assert (database.count("oncekey.idempotency_keys"), database.count("oncekey.idempotency_steps")) == (0, 0)
    assert post().json() == 2


def test_key_that_is_derived_inside_once_does_not_depend_on_the_route(engine: Engine) -> None:
    def reveal_key(db: object) -> None:
        raise HTTPException(503, oncekey.current_operation().derive_key("email"))

    def send_email(*_: object) -> None:
        oncekey.once(engine, reveal_key, scope="emails", key=7)

    with pytest.raises(HTTPException) as outside:
        send_email()
    assert serve(engine, send_email)().json() == {"detail": outside.value.detail}


def release(db: object) -> None:
    raise HTTPException(409, headers={"Oncekey-Outcome": "released"})


@pytest.mark.parametrize(
    "guard",
    [
        lambda db: release(oncekey.once(db.bind, lambda _: None, scope="visits", key=7)),
        lambda db: step("check", db, release),
    ],
    ids=["after once", "in a step that rolls back"],
)
def test_guard_of_a_retry_keeps_the_earlier_steps(database: Database, engine: Engine, guard: Any) -> None:
    handlers = iter([save_and_fail, lambda db, _: guard(db), save_and_fail])
    post = serve(engine, lambda db, name: next(handlers)(db, name))
    assert ([post().status_code for _ in range(3)], database.entries("key")) == ([503, 409, 503], ["order"])


def refuse(db: Session) -> None:
    save(db)
    raise HTTPException(402)


def derive_and_refuse(db: Session) -> None:
    oncekey.current_operation().derive_key("charge")
    raise HTTPException(402)


@pytest.mark.parametrize(("function", "is_final"), [(refuse, True), (save, False), (derive_and_refuse, False)])
@pytest.mark.parametrize("how", ["step", "once"])
def test_first_refusal_is_final_unless_something_may_have_happened(
    engine: Engine, function: Any, is_final: bool, how: str
) -> None:
    def handle(db: Session, name: str) -> None:
        if how == "step":
            step("save", db, function)
        else:
            oncekey.once(sessionmaker(engine), function, scope="orders", key=name)
        raise HTTPException(402)

    post = serve(engine, handle)
    assert [(response.status_code, is_replay(response)) for response in (post(), post())] == [
        (402, False),
        (402, is_final),
    ]


@pytest.mark.parametrize("enabled", [True, False])
def test_name_cannot_return_twice_in_one_attempt(database: Database, engine: Engine, enabled: bool) -> None:
    def handle(db: Session, name: str) -> None:
        with suppress(HTTPException):
            step("save", db, refuse)
        for item in ("tea", "milk"):
            step("save", db, save, item)

    with pytest.raises(oncekey.OncekeyError, match="already run a step named 'save'"):
        serve(engine, handle, enabled=enabled)()
    assert database.entries("key") == ["tea"]


@pytest.mark.parametrize("enabled", [True, False])
def test_step_needs_a_resumable_route(database: Database, engine: Engine, enabled: bool) -> None:
    with pytest.raises(oncekey.OncekeyError, match="resumable route"):
        serve(engine, save_and_fail, resumable=False, enabled=enabled)()
    assert database.entries("key") == []


def test_disabled_step_runs_every_time_without_postgresql(tmp_path: Any) -> None:
    engine = create_engine(f"sqlite:///{tmp_path}/db", poolclass=NullPool)
    Base.metadata.create_all(engine)
    post = serve(engine, save_and_fail, enabled=False)
    assert [post().json() for _ in range(2)] == [{"detail": 1}, {"detail": 2}]


@pytest.mark.parametrize(
    "before",
    [
        save,
        lambda db: db.add(Entry(name="pending")),
        lambda db: db.execute(text("INSERT INTO entries (tag, name) VALUES ('key', 'text')")),
        lambda db: (db.commit(), db.begin()),
        lambda db: db.begin_nested(),
        lambda db: db.delete(db.get_one(Entry, -1)),
        lambda db: setattr(db.get_one(Entry, -1), "name", "changed"),
    ],
    ids=["flushed", "pending", "text", "explicit", "savepoint", "deleted", "changed"],
)
def test_step_refuses_a_transaction_that_is_in_use(database: Database, engine: Engine, before: Any) -> None:
    database.execute("INSERT INTO entries VALUES (-1, 'cart', 'tea')")
    with pytest.raises(oncekey.TransactionError, match="already open"):
        serve(engine, lambda db, name: (before(db), step("save", db, save)))()
    assert database.entries("key") == []


def test_step_refuses_the_open_transaction_of_a_plain_connection(database: Database, engine: Engine) -> None:
    with engine.connect() as connection:
        connection.execute(text("INSERT INTO entries (tag, name) VALUES ('key', 'outside')"))
        with pytest.raises(oncekey.TransactionError, match="already open"):
            serve(engine, lambda db, name: step("save", connection, lambda _: None))()
    assert database.entries("key") == []


def test_step_commits_nothing_after_a_rollback_that_the_session_did_not_see(database: Database, engine: Engine) -> None:
    def roll_back_and_save(db: Session) -> int:
        db.connection().connection.rollback()  # This is the driver's connection.
        return save(db)

    with pytest.raises(oncekey.TransactionError, match="ended or closed too early"):
        serve(engine, lambda db, name: step("save", db, roll_back_and_save))()
    assert database.entries("key") == []


def test_step_works_in_a_test_suites_transaction_that_has_written(database: Database, engine: Engine) -> None:
    with engine.connect() as connection, Session(connection, join_transaction_mode="create_savepoint") as session:
        connection.execute(text("INSERT INTO entries (tag, name) VALUES ('key', 'fixture')"))
        post = serve(engine, lambda db, name: step("save", session, save))
        session.get_one(Entry, 1)  # Begin the session's transaction, as authentication does.
        assert post().json() == 2
    assert database.entries("key") == []


def test_step_names_the_row_locks_that_are_in_its_way(database: Database, engine: Engine) -> None:
    database.execute("INSERT INTO entries (tag, name) VALUES ('wallet', 'alice')")
    with pytest.raises(oncekey.TransactionError, match=r"row locks.*FOR UPDATE"):
        serve(engine, lambda db, name: (db.execute(text("SELECT FROM entries FOR UPDATE")), step("save", db, save)))()


def serve_async(database: Database, handler: Callable[[AsyncSession], Any]) -> FastAPI:
    engine = create_async_engine(database.url("postgresql+asyncpg"), poolclass=NullPool)

    async def get_db() -> AsyncIterator[AsyncSession]:
        async with AsyncSession(engine, expire_on_commit=False) as session:
            yield session

    app, idempotency = FastAPI(), Idempotency(engine, scope=lambda: "alice")
    idempotency.init_app(app)

    @app.post("/", dependencies=[Depends(idempotency.resumable())])
    async def route(db: Annotated[AsyncSession, Depends(get_db)]) -> Any:
        return await handler(db)

    return app


async def asave(db: AsyncSession) -> int:
    return await db.run_sync(save)


def retry(inner: Any) -> Any:
    """Returns middleware that calls the route again after a `LookupError`."""

    async def call(scope: Any, receive: Any, send: Any) -> None:
        if scope["type"] == "http":
            await Request(scope, receive).body()

            async def receive() -> Any:
                return {"type": "http.request"}

        try:
            await inner(dict(scope), receive, send)
        except LookupError:
            await inner(dict(scope), receive, send)

    return call


def test_replayed_step_leaves_loaded_objects_readable_and_middleware_can_retry(database: Database) -> None:
    database.execute("INSERT INTO entries VALUES (-1, 'users', 'alice')")
    failures = [LookupError()]

    async def handle(db: AsyncSession) -> Any:
        user = await db.get_one(Entry, -1)
        order_id = await oncekey.current_operation().astep("save", db, asave)
        if failures:
            raise failures.pop()
        return [user.name, order_id]

    app = serve_async(database, handle)
    app.add_middleware(retry)
    with TestClient(app) as client:
        assert client.post("/", headers=KEY).json() == ["alice", 1]


def test_guard_keeps_the_steps_of_a_pass_that_middleware_retries(database: Database) -> None:
    passes = iter(["fails", "is refused", "succeeds"])

    async def handle(db: AsyncSession) -> Any:
        if (this_pass := next(passes)) == "is refused":
            release(db)
        await oncekey.current_operation().astep("save", db, asave)
        if this_pass == "fails":
            raise LookupError

    app = serve_async(database, handle)
    app.add_middleware(retry)
    with TestClient(app) as client:
        assert [client.post("/", headers=KEY).status_code for _ in range(2)] == [409, 200]
    assert database.entries("key") == ["order"]


def test_concurrent_steps_cannot_share_a_name(database: Database) -> None:
    async def handle(db: AsyncSession) -> Any:
        async with AsyncSession(db.bind) as other:
            steps = [oncekey.current_operation().astep("save", session, asave) for session in (db, other)]
            return [type(result).__name__ for result in await asyncio.gather(*steps, return_exceptions=True)]

    with TestClient(serve_async(database, handle)) as client:
        assert client.post("/", headers=KEY).json() == ["int", "OncekeyError"]


def test_route_may_let_a_request_without_a_key_run_every_step(database: Database, engine: Engine) -> None:
    app, idempotency = FastAPI(), Idempotency(engine, scope=lambda: "alice")
    idempotency.init_app(app)

    @app.post("/", dependencies=[Depends(idempotency.resumable(require_key=False))])
    def create() -> int:
        return step("save", sessionmaker(engine), save)

    with TestClient(app) as client:
        assert [client.post("/").json() for _ in range(2)] == [1, 2]
        assert database.count("oncekey.idempotency_keys") == 0
        assert [client.post("/", headers=KEY).json() for _ in range(2)] == [3, 3]
