"""What is recorded when a handler raises or times out, and an exception handler or middleware answers."""

import asyncio
from functools import partial
from typing import Any

import pytest
from fastapi import HTTPException, Request
from fastapi.responses import JSONResponse
from fastapi.testclient import TestClient
from sqlalchemy import Engine

from tests.support.fastapi_routes import KEY, Db, crash, create_order, post_all, post_twice, protect, send_twice
from tests.support.harness import Database, problem, unique
from tests.support.sessions import Order, Shop


@pytest.mark.parametrize("is_async", [False, True])
def test_response_of_a_custom_exception_handler_is_replayed(engine: Engine, is_async: bool) -> None:
    def handle(request: Request, error: Exception) -> JSONResponse:
        return JSONResponse({"incident": unique()}, 500)

    async def ahandle(request: Request, error: Exception) -> JSONResponse:
        return handle(request, error)

    app = protect(engine, crash)
    app.add_exception_handler(Exception, ahandle if is_async else handle)
    assert post_twice(app, 500).json().keys() == {"incident"}


def test_crash_is_recorded_even_if_its_exception_handler_fails(database: Database, engine: Engine) -> None:
    app = protect(engine, crash)
    app.add_exception_handler(Exception, lambda *_: 1 / 0)
    with pytest.raises(ZeroDivisionError):
        TestClient(app).post("/", headers=KEY)
    assert database.record("key") == "completed"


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


@pytest.mark.parametrize("shop", ["async"], indirect=True)
def test_handler_that_middleware_leaves_running_commits_all_its_writes_with_its_key(shop: Shop) -> None:
    has_ordered, may_finish, tasks = asyncio.Event(), asyncio.Event(), []

    @shop.app.post("/", dependencies=[shop.transactional])
    async def order_twice(db: shop.Db) -> None:
        db.add(Order())
        await db.flush()
        has_ordered.set()
        await may_finish.wait()
        db.add(Order())

    async def stop_waiting(app: Any, scope: Any, receive: Any, send: Any) -> None:
        tasks.append(asyncio.create_task(app(scope, receive, asyncio.Queue().put)))
        await has_ordered.wait()
        await JSONResponse("too slow", 504)(scope, receive, send)

    async def post_and_finish() -> None:
        assert await post_all(shop.app, ["key"]) == {504}
        may_finish.set()
        await tasks[0]

    shop.app.add_middleware(lambda app: partial(stop_waiting, app))
    asyncio.run(post_and_finish())
    assert (shop.orders(), shop.database.record("key")) == ([1, 2], "completed")


def test_outcome_that_is_raised_is_not_taken_for_a_later_failure(engine: Engine) -> None:
    def decline(session: Db) -> None:
        raise HTTPException(402, unique(), headers={"Oncekey-Outcome": "completed"})

    post_twice(protect(engine, decline), 402)
