"""A batch calls the application again for each of its items, and each item needs a claim of its own."""

import asyncio
from typing import Any

import pytest
from fastapi import Depends, FastAPI, Request, Response
from fastapi.testclient import TestClient
from sqlalchemy import Engine

from oncekey import ConfigurationError
from tests.support.fastapi_routes import protect
from tests.support.harness import unique
from tests.support.sessions import Order, Shop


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


async def send_item(app: Any, scope: Any, key: bytes, path: str = "/") -> tuple[int, bool]:
    """Turns `scope` into a request of a batch, and sends it. Returns its status, and whether it is a replay."""
    messages: asyncio.Queue[Any] = asyncio.Queue()

    async def receive() -> dict[str, Any]:
        return {"type": "http.request"}

    scope.update(path=path, raw_path=path.encode(), headers=[(b"idempotency-key", key)])
    await app(scope, receive, messages.put)
    start = messages.get_nowait()
    return start["status"], b"idempotent-replayed" in dict(start["headers"])


def protection(shop: Shop, mode: str) -> Any:
    return shop.transactional if mode == "transactional" else Depends(shop.idempotency.at_most_once())


@pytest.mark.parametrize("add", ["add_api_route", "add_route"])
@pytest.mark.parametrize("copies_scope", [True, False])
def test_batch_that_bypasses_the_middleware_is_refused(shop: Shop, mode: str, add: str, copies_scope: bool) -> None:
    """Otherwise its items would run under the key and the body of the batch, and their retries would run again."""

    async def batch(request: Request) -> Response:
        await send_item(shop.app.router, {**request.scope} if copies_scope else request.scope, b"key")
        return Response()

    getattr(shop.app, add)("/batch", batch, methods=["POST"])
    shop.serve(lambda db: None, protection(shop, mode))
    with pytest.raises(ConfigurationError, match="instead of its router"):
        shop.client.post("/batch")


@pytest.mark.parametrize("through", ["parent", "router", "child"])
def test_batch_for_a_mounted_application_has_a_claim_for_each_item(shop: Shop, mode: str, through: str) -> None:
    parent = FastAPI()
    shop.idempotency.init_app(parent)
    shop.serve(lambda db: None, protection(shop, mode))
    parent.mount("/shop", shop.app)
    app, path = {"parent": (parent, "/shop/"), "router": (parent.router, "/shop/"), "child": (shop.app, "/")}[through]

    @parent.post("/batch")
    async def batch(request: Request) -> Any:
        return await asyncio.gather(*(send_item(app, {**request.scope}, key, path) for key in (b"a", b"b")))

    with TestClient(parent) as client:
        assert [client.post("/batch").json() for _ in range(2)] == [[[200, False]] * 2, [[200, True]] * 2]


@pytest.mark.parametrize("shop", ["async"], indirect=True)
def test_middleware_cannot_claim_a_second_key_while_it_claims_the_first(shop: Shop) -> None:
    """Otherwise one item's response would commit the transaction of the other."""

    @shop.app.add_middleware
    def batch(app: Any) -> Any:
        async def middleware(scope: Any, receive: Any, send: Any) -> None:
            items = [send_item(app, {**scope}, key) for key in (b"a", b"b")]
            results.extend(await asyncio.gather(*items, return_exceptions=True))
            await Response()(scope, receive, send)

        return middleware

    async def scope_without_a_thread() -> str:
        return "alice"

    results: list[Any] = []
    transactional = shop.idempotency.transactional(shop.get_db, scope=scope_without_a_thread)
    shop.serve(lambda db: db.add(Order()), Depends(transactional))
    shop.post()
    assert (results[0], type(results[1]), shop.orders()) == ((200, False), ConfigurationError, [1])


@pytest.mark.parametrize("shop", ["async"], indirect=True)
@pytest.mark.parametrize("second", [("alice", b"other"), ("bob", b"key")], ids=["another key", "another caller"])
def test_next_item_of_a_batch_does_not_run_under_the_claim_of_a_failed_one(shop: Shop, second: Any) -> None:
    """Otherwise its retry would order again, and a retry of the failed item would get its response."""
    batches = iter([[("alice", b"key"), second], [second]])
    statuses, results = iter([402, 201, 201]), []

    @shop.app.add_middleware
    def batch(app: Any) -> Any:
        async def middleware(scope: Any, receive: Any, send: Any) -> None:
            for user, key in next(batches):
                results.append(await send_item(app, {**scope, "user": user}, key))
            await Response()(scope, receive, send)

        return middleware

    def get_user(request: Request) -> str:
        return request.user

    shop.serve(lambda db: Response(status_code=next(statuses)), Depends(shop.idempotency.at_most_once(scope=get_user)))
    shop.post()
    shop.post()
    assert results == [(402, False), (201, False), (201, True)]


@pytest.mark.parametrize("shop", ["async"], indirect=True)
def test_item_that_a_batch_repeats_after_its_success_does_not_run_again(shop: Shop) -> None:
    @shop.app.add_middleware
    def batch(app: Any) -> Any:
        async def middleware(scope: Any, receive: Any, send: Any) -> None:
            for _ in range(2):
                await send_item(app, {**scope}, b"key")
            await Response()(scope, receive, send)

        return middleware

    shop.serve(lambda db: (db.add(Order()), db.commit()), protection(shop, "at-most-once"))
    shop.post()
    assert shop.orders() == [1]
