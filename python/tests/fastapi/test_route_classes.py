"""oncekey's route class, and the application's own route classes around a protected route."""

import asyncio
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from typing import Annotated, Any

import anyio
import pytest
from fastapi import APIRouter, Depends, FastAPI, Header, HTTPException, Request
from fastapi.exceptions import RequestValidationError
from fastapi.responses import JSONResponse
from fastapi.routing import APIRoute
from fastapi.testclient import TestClient
from sqlalchemy import Engine
from sqlalchemy.ext.asyncio import AsyncSession

import oncekey
from oncekey.fastapi import Idempotency
from tests.support.fastapi_routes import (
    KEY,
    Db,
    account,
    crash,
    create_order,
    dependency,
    post_twice,
    protect,
    protect_async,
    send_twice,
)
from tests.support.harness import Database, is_replay, problem, unique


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


def test_route_class_yields_to_the_options_of_include_router(engine: Engine) -> None:
    app, idempotency = FastAPI(), Idempotency(engine, scope=account)
    idempotency.init_app(app)
    router = APIRouter(route_class=idempotency.at_most_once_route_class)
    router.post("/")(lambda: "secret")
    app.include_router(router, dependencies=[Depends(idempotency.at_most_once(store_body=False))])
    assert problem(send_twice(app)[1]) == (409, "response-not-stored")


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
