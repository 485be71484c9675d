"""In FastAPI, a transactional route rolls back after an error that its handler returns, and after any exception.

`modes/test_transactional.py` checks each status on every driver. These tests check the other ways to end, such as a
raised redirect or a cancellation, and the warnings.
"""

import asyncio
import threading
from contextlib import suppress
from functools import partial, wraps
from importlib.metadata import version
from typing import Annotated, Any

import anyio.to_thread
import httpx
import pytest
from fastapi import BackgroundTasks, Depends, FastAPI, Header, HTTPException, Response
from fastapi.responses import JSONResponse
from fastapi.testclient import TestClient
from packaging.version import Version
from sqlalchemy import Engine, NullPool, create_engine, event, text
from sqlalchemy.orm import Session

from oncekey import TransactionError
from oncekey.fastapi import Idempotency
from oncekey.sqlalchemy import commit_or_flush
from tests.support.docs import DOCS, samples
from tests.support.entries import INSERT, Entry
from tests.support.harness import DJANGO_SERVERS, TIMEOUT, Database, Route, is_replay, unique
from tests.support.transactional_route import KEY, Db, count_warnings, get_db, serve


@pytest.fixture
def engine(database: Database) -> Engine:
    return create_engine(database.url("postgresql+psycopg"), poolclass=NullPool)


def debit_and_return(db: Db) -> Response:
    db.execute(text(INSERT))
    return Response(unique(), 409)


def debit_and_set_status(db: Db, response: Response) -> str:
    db.add(Entry())
    response.status_code = 409
    return unique()


def debit_and_raise(db: Db) -> Response:
    db.execute(text(INSERT))
    raise LookupError


@wraps(debit_and_raise)
def decorated(db: Db) -> Response:
    with suppress(LookupError):
        return debit_and_raise(db)
    return Response(unique(), 409)


@pytest.mark.parametrize("handler", [debit_and_return, debit_and_set_status, decorated])
@pytest.mark.parametrize("protection", ["key", "no key", "disabled"])
def test_error_rolls_back_and_warns_once(
    database: Database, engine: Engine, handler: Any, protection: str, caplog: pytest.LogCaptureFixture
) -> None:
    client = serve(engine, handler, enabled=protection != "disabled")
    keys = [{} if protection == "no key" else {"Idempotency-Key": key} for key in "aab"]
    responses = [client.post("/", headers=headers) for headers in keys]
    assert [response.status_code for response in responses] == [409] * 3
    assert [is_replay(response) for response in responses] == [False, protection == "key", False]
    assert (database.entries("key"), count_warnings(caplog)) == ([], 1)


def test_only_lost_writes_cause_the_warning_and_a_success_is_not_checked(
    engine: Engine, caplog: pytest.LogCaptureFixture
) -> None:
    def handler(db: Db, statement: str, status: int) -> Response:
        db.execute(text(statement))
        return Response(status_code=status)

    def post(statement: str, status: int) -> tuple[bool, int]:
        """Returns whether oncekey has looked for writes, and the number of warnings so far."""
        statements.clear()
        client.post("/", params={"statement": statement, "status": status}, headers={"Idempotency-Key": unique()})
        return any("pg_locks" in each for each in statements), count_warnings(caplog)

    client, statements = serve(engine, handler), []
    event.listen(engine, "before_cursor_execute", lambda *arguments: statements.append(arguments[2]))
    assert post(INSERT, 201) == (False, 0)
    assert post("SELECT FROM entries FOR UPDATE", 404) == (True, 0)
    assert post(INSERT, 401) == (True, 1)
    assert post(INSERT, 409) == (False, 1)


@pytest.mark.parametrize("protection", ["key", "no key", "disabled"])
def test_guide_keeps_the_row_of_a_declined_payment(
    database: Database, engine: Engine, protection: str, caplog: pytest.LogCaptureFixture
) -> None:
    idempotency = Idempotency(engine, scope=lambda: "alice", require_key=False, enabled=protection != "disabled")
    app = FastAPI()
    app.state.engine = engine
    idempotency.init_app(app)
    names: dict[str, Any] = {"Db": Db, "JSONResponse": JSONResponse}
    names |= {"PaymentRow": lambda cents, status: Entry(name=status), "debit_wallet": no_funds}
    names["commit_or_flush"] = commit_or_flush
    exec(samples(DOCS / "python/sqlalchemy-checklist.md", "Errors and early returns")[0], names)
    app.post("/payments", dependencies=[Depends(idempotency.transactional(get_db))])(names["create_payment"])
    response = TestClient(app).post("/payments?cents=1200", headers={} if protection == "no key" else KEY)
    assert (response.status_code, "oncekey-outcome" in response.headers) == (402, False)
    assert (database.entries("key"), count_warnings(caplog)) == (["declined"], 0)


def no_funds(db: Session, cents: int) -> bool:
    return False


def test_background_task_of_an_error_can_read_what_the_handler_has_loaded(database: Database, engine: Engine) -> None:
    """An asynchronous session cannot reload an expired attribute there. This one is closed instead."""
    database.execute("INSERT INTO entries (id, tag, name) VALUES (-1, 'users', 'alice')")

    def refuse(db: Db, tasks: BackgroundTasks) -> Response:
        db.expire_on_commit = False
        user = db.get_one(Entry, -1)
        tasks.add_task(db.close)
        tasks.add_task(lambda: notified.append(user.name))
        return Response(status_code=409)

    notified: list[str] = []
    serve(engine, refuse).post("/", headers=KEY)
    assert notified == ["alice"]


@pytest.mark.parametrize("moment", ["before the rollback", "during the rollback", "after the request"])
def test_thread_of_a_cancelled_handler_cannot_write(
    database: Database, moment: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """asyncio cannot stop a thread. Since anyio 4.17 the request waits for it, and before that it unwinds at once."""
    is_awaited = moment == "before the rollback"
    if Version(version("anyio")) >= Version("4.17"):
        if not is_awaited:
            monkeypatch.setattr(anyio.to_thread, "run_sync", partial(anyio.to_thread.run_sync, abandon_on_cancel=True))
    elif is_awaited:
        pytest.skip("this anyio does not wait for the thread")
    engine = create_engine(database.url("postgresql+psycopg"))
    has_debited, may_credit, has_ended = threading.Event(), threading.Event(), threading.Event()
    errors: list[Exception] = []

    def slow_transfer(db: Db) -> None:
        db.execute(text(INSERT))
        writer: Any = db.connection() if moment == "during the rollback" else db
        has_debited.set()
        may_credit.wait(TIMEOUT)
        try:
            writer.execute(text(INSERT))
        except Exception as error:
            errors.append(error)
        has_ended.set()

    def let_the_handler_finish(*_: object) -> None:
        if has_debited.is_set():
            may_credit.set()
            has_ended.wait(TIMEOUT)

    async def post_and_cancel() -> None:
        app = serve(engine, slow_transfer).app
        async with httpx.AsyncClient(transport=httpx.ASGITransport(app)) as client:
            request = asyncio.create_task(client.post("http://shop/", headers=KEY))
            await asyncio.to_thread(has_debited.wait, TIMEOUT)
            request.cancel()
            if is_awaited:
                may_credit.set()
            await asyncio.wait([request])
            await asyncio.to_thread(let_the_handler_finish)

    if moment == "during the rollback":
        event.listen(engine, "reset", let_the_handler_finish)
    asyncio.run(post_and_cancel())
    assert [type(error) for error in errors] == ([] if is_awaited else [TransactionError])
    # A handler that ends before the rollback commits together with its record.
    assert (database.entries("key"), database.record("key")) == (
        (["order"] * 2, "completed") if is_awaited else ([], None)
    )
    assert engine.pool.checkedout() == 0  # type: ignore[attr-defined]
    engine.dispose()


@pytest.mark.parametrize(
    ("steps", "status"),
    [
        ("raise 201", 201),
        ("insert a, raise 201", 500),
        ("insert a, header Oncekey-Outcome:completed, raise 201", 500),
        ("insert a, header Oncekey-Outcome:released, raise 201", 201),
    ],
)
def test_fastapi_refuses_a_raised_success_after_a_write(transactional: Route, steps: str, status: int) -> None:
    key, is_django = unique(), transactional.server.kind in DJANGO_SERVERS
    assert transactional.post(key, steps).status_code == (201 if is_django else status)
    assert transactional.database.entries(key) == []
    assert is_django or transactional.database.record(key) is None


@pytest.mark.parametrize("headers", [KEY, {}])
def test_raised_success_is_refused_before_a_flush(engine: Engine, headers: dict[str, str]) -> None:
    def handler(db: Db) -> None:
        db.add(Entry())
        raise HTTPException(201)

    with pytest.raises(TransactionError, match="Return the response instead"):
        serve(engine, handler).post("/", headers=headers)


def test_retry_runs_after_a_raised_redirect_to_the_login_page(database: Database, engine: Engine) -> None:
    def handler(db: Db, cookie: Annotated[str, Header()] = "") -> None:
        db.add(Entry())
        if not cookie:
            raise HTTPException(303, headers={"Location": "/login"})

    post = partial(serve(engine, handler).post, "/", follow_redirects=False)
    assert post(headers=KEY).status_code == 303
    assert post(headers={**KEY, "Cookie": "session=alice"}).status_code == 200
    assert database.entries("key") == ["order"]
