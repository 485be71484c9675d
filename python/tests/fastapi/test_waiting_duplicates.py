"""Q9: FastAPI's routes see a request only once, so a duplicate that has waited never runs the handler."""

import asyncio
import json
import re
import subprocess
from collections.abc import Iterator
from contextlib import suppress
from typing import Annotated, Any

import pytest
import requests
from fastapi import Body, Depends, Header, HTTPException, Request, Response
from fastapi.routing import APIRoute
from sqlalchemy import text
from sqlalchemy.orm import Session

from oncekey._modes.transactional import TransactionalExecution
from oncekey._store.functions import Functions
from oncekey.fastapi._store import LoopStore
from tests.support.clients import Clock, documented_client
from tests.support.docs import DOCS
from tests.support.harness import (
    FASTAPI_DRIVERS,
    PACKAGE,
    TIMEOUT,
    Database,
    Server,
    in_background,
    is_replay,
    problem,
    unique,
    uvicorn,
    wait_until,
)
from tests.support.sessions import Shop

PATHS = ["/at-most-once", "/resumable", "/transactional"]


@pytest.fixture(scope="module", params=FASTAPI_DRIVERS)
def tenants(request: pytest.FixtureRequest) -> Iterator[Server]:
    environment = {"DRIVER": request.param, "OPTIONS": json.dumps({"duplicate_wait": TIMEOUT})}
    with Server(Database.create(), uvicorn("fastapi_tenants:app"), environment) as server:
        yield server


def behind_a_429(server: Server, path: str, key: str, send_duplicate: Any) -> Any:
    """Returns the result of `send_duplicate`, which waits for a first request that then frees the key."""
    with server.database.gate() as wait_for_handler:
        first = in_background(server.client.post, path, headers={"Idempotency-Key": key})
        wait_for_handler()
        duplicate = in_background(send_duplicate)
        wait_until("the waiter", lambda: server.metric("oncekey_waiters") == 1)
    assert first.result().status_code == 429
    return duplicate.result()


@pytest.mark.parametrize("middleware", [{}, {"X-Retry": "unchanged"}, {"X-Retry": "numbered"}], ids=str)
@pytest.mark.parametrize("path", PATHS)
def test_waiter_is_told_to_retry_instead_of_running_without_its_tenant(
    tenants: Server, path: str, middleware: dict[str, str]
) -> None:
    def send() -> Any:
        return tenants.client.post(path, headers={"Idempotency-Key": key, **middleware})

    key = unique()
    duplicate = behind_a_429(tenants, path, key, send)
    assert tenants.database.entries(key) == ["acme"]
    assert problem(duplicate) == (503, "not-committed")
    assert "Another attempt may have taken effect" in duplicate.json()["detail"]
    assert (send().status_code, tenants.database.entries(key)) == (201, ["acme", "acme"])


def order_with_requests(url: str, key: str) -> str:
    with requests.Session() as session:
        return documented_client(Clock(lambda _: None))(session, requests.Request("POST", url), key).outcome


def order_with_fetch(url: str, key: str) -> str:
    client = re.findall(r"```js\n(.*?)```", (DOCS / "clients/write-a-client.md").read_text(), flags=re.DOTALL)[0]
    program = f"{client}sendOnce({url!r}, {key!r}).then((result) => console.log(result.outcome));"
    node = PACKAGE.parent / "target/test-tools/node/bin/node"
    return subprocess.check_output([node, "--eval", program], text=True, timeout=TIMEOUT).strip()


@pytest.mark.parametrize("tenants", FASTAPI_DRIVERS[:1], indirect=True)
@pytest.mark.parametrize("order", [order_with_requests, pytest.param(order_with_fetch, marks=pytest.mark.ci)])
@pytest.mark.parametrize("path", PATHS)
def test_books_client_finishes_its_order_after_the_503(tenants: Server, path: str, order: Any) -> None:
    key, url = unique(), str(tenants.client.base_url.join(path))
    before = tenants.metric("oncekey_problems_total", code="not-committed")
    assert behind_a_429(tenants, path, key, lambda: order(url, key)) == "success"
    assert tenants.metric("oncekey_problems_total", code="not-committed") == before + 1
    assert len(tenants.database.entries(key)) == 2


def test_waiter_that_looks_between_an_errors_rollback_and_its_record_gets_the_replay(
    shop: Shop, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The record waits until the waiter has seen a free key, and the waiter's next pause lasts until the record."""
    lookup, record, sleep = Functions.lookup, TransactionalExecution._record_alone, LoopStore.sleep  # noqa: SLF001
    seen, calls = [], []

    async def note_lookup(*arguments: Any) -> Any:
        found = await lookup(*arguments)
        seen.append(found.result)
        return found

    async def record_late(*arguments: Any) -> Any:
        await asyncio.to_thread(wait_until, "a look at the free key", lambda: "free" in seen)
        return await record(*arguments)

    async def sleep_until_recorded(*arguments: Any) -> None:
        if "free" in seen:
            await asyncio.to_thread(shop.database.wait_for_record, "key", "completed")
        await sleep(*arguments)

    def handler(db: Session) -> None:
        calls.append(db.execute(text("SELECT pg_advisory_xact_lock_shared(1)")))
        raise HTTPException(422)

    monkeypatch.setattr(Functions, "lookup", note_lookup)
    monkeypatch.setattr(TransactionalExecution, "_record_alone", record_late)
    monkeypatch.setattr(LoopStore, "sleep", sleep_until_recorded)
    shop.serve(handler)
    with shop.client:
        with shop.database.gate() as wait_for_handler:
            first = in_background(shop.post)
            wait_for_handler()
            second = in_background(shop.post)
            wait_until("the waiter", lambda: seen)
        responses = [(each.result().status_code, is_replay(each.result())) for each in (first, second)]
    assert (responses, len(calls)) == ([(422, False), (422, True)], 1)


@pytest.mark.parametrize("shop", ["async"], indirect=True)
def test_route_class_that_calls_a_skipped_request_again_cannot_claim_its_key(shop: Shop) -> None:
    class RetryingRoute(APIRoute):
        def get_route_handler(self) -> Any:
            async def call_twice(request: Request) -> Any:
                with suppress(HTTPException):
                    return await handle(request)
                shop.database.execute("DELETE FROM oncekey.idempotency_keys")
                return await handle(request)

            handle = super().get_route_handler()
            return call_twice

    shop.app.router.route_class = RetryingRoute
    shop.serve(lambda db: unique())
    assert shop.post().content == shop.post().content


@pytest.mark.parametrize("shop", ["async"], indirect=True)
@pytest.mark.parametrize(
    ("change", "expected", "passes"),
    [
        ({}, "replay", 2),
        ({"key": b"other"}, 200, 3),
        ({"account": b"bob"}, 200, 3),
        ({"body": b"2"}, 409, 3),
    ],
)
def test_middleware_gets_the_same_answer_only_for_the_same_request(
    shop: Shop, change: dict[str, bytes], expected: object, passes: int
) -> None:
    """The middleware sends a batch of three: a request, its duplicate, and that request with a change."""
    results, callers = [], []

    def authenticate(account: Annotated[str, Header()]) -> str:
        callers.append(account)
        return account

    @shop.app.post("/", dependencies=[Depends(shop.idempotency.transactional(shop.get_db, scope=authenticate))])
    async def handler(db: shop.Db, amount: Annotated[int, Body()]) -> None: ...

    async def call(app: Any, scope: Any, key: bytes = b"key", account: bytes = b"alice", body: bytes = b"1") -> None:
        async def receive() -> dict[str, Any]:
            return {"type": "http.request", "body": body}

        async def send(message: Any) -> None:
            if "status" in message:
                results.append("replay" if b"idempotent-replayed" in dict(message["headers"]) else message["status"])

        headers = [(b"idempotency-key", key), (b"account", account), (b"content-type", b"application/json")]
        await app({**scope, "headers": headers}, receive, send)

    @shop.app.add_middleware
    def batch(app: Any) -> Any:
        async def middleware(scope: Any, receive: Any, send: Any) -> None:
            for arguments in ({}, {}, change):
                await call(app, scope, **arguments)
            await Response()(scope, receive, send)

        return middleware

    shop.post()
    assert (results, len(callers)) == ([200, "replay", expected], passes)
