"""Protected requests share FastAPI's threads without a deadlock. `test_contention.py` has such tests under uvicorn."""

import asyncio
import inspect
from datetime import timedelta
from typing import Annotated, Any

import anyio
import httpx
import pytest
from fastapi import Depends, FastAPI
from fastapi.testclient import TestClient
from sqlalchemy import Engine, text
from sqlmodel import Session

import oncekey
from tests.support.fastapi_routes import Db, account, create_order, dependency, get_session, post_all, protect
from tests.support.harness import Database, Server, in_background, unique, wait_until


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
