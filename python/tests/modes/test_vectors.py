"""Sends the vectors that the package shares with the gateway and the Rust library through a protected route."""

import asyncio
import base64
import json
from collections.abc import Iterator
from typing import Any

import pytest
from fastapi import Depends, FastAPI
from sqlalchemy import Engine, create_engine

from oncekey.fastapi import Idempotency
from tests.support.harness import ROOT, Database, Route, Server, is_replay, problem, unique

VECTORS = ROOT / "crates/core/tests/vectors"
TRANSACTIONS = json.loads((VECTORS / "transactions.json").read_text())


def cases(name: str) -> list[Any]:
    return [pytest.param(case, id=case["name"]) for case in json.loads((VECTORS / name).read_text())["cases"]]


@pytest.fixture(scope="module")
def database() -> Database:
    return Database.create()


@pytest.fixture(scope="module")
def engine(database: Database) -> Iterator[Engine]:
    engine = create_engine(database.url("postgresql+psycopg"))
    yield engine
    engine.dispose()


def send(engine: Engine, scope: object, key: str, request: dict[str, Any]) -> dict[bytes, bytes]:
    """Returns the response's headers. It calls the application directly, because clients refuse some vectors."""
    options = {
        "fingerprint_ignore": request.get("ignore", []),
        "fingerprint_headers": request.get("fingerprint_headers", []),
    }
    app, idempotency = FastAPI(), Idempotency(engine, scope=lambda: scope, **options)
    idempotency.init_app(app)
    app.api_route("/{path:path}", methods=[request["method"]], dependencies=[Depends(idempotency.at_most_once())])(
        lambda: None
    )
    headers = [("idempotency-key", key), *request.get("headers", [])]
    headers += [
        (name.replace("_", "-"), request[name]) for name in ("content_type", "content_encoding") if name in request
    ]
    asgi_scope = {
        "type": "http",
        "method": request["method"],
        "path": request["path"],
        "raw_path": request.get("raw_path", request["path"]).encode(),
        "query_string": request.get("query", "").encode(),
        "headers": [(name.lower().encode(), value.encode()) for name, value in headers],
    }
    messages = []

    async def receive() -> dict[str, Any]:
        return {"type": "http.request", "body": base64.b64decode(request.get("body_base64", ""))}

    async def record(message: Any) -> None:
        messages.append(message)

    asyncio.run(app(asgi_scope, receive, record))
    return dict(messages[0]["headers"])


@pytest.mark.parametrize("case", cases("keys.json"))
def test_key(database: Database, engine: Engine, case: dict[str, Any]) -> None:
    scope = unique()
    response = send(engine, scope, case["sent"], {"method": "POST", "path": "/"})
    stored = database.execute("SELECT idempotency_key FROM oncekey.idempotency_keys WHERE scope = %s", scope)
    expected = (b"key-invalid", []) if case["key"] is None else (None, [(case["key"],)])
    assert (response.get(b"oncekey-problem"), stored) == expected


@pytest.mark.parametrize("case", cases("fingerprint.json"))
def test_fingerprint(engine: Engine, case: dict[str, Any]) -> None:
    scope = unique()
    send(engine, scope, "key", case["same"][0])
    for request in case["same"]:
        assert send(engine, scope, "key", request).get(b"idempotent-replayed") == b"true"
    for request in case["different"]:
        assert send(engine, scope, "key", request).get(b"oncekey-problem") == b"key-reused"


@pytest.mark.parametrize(("path", "other", "query"), [("/a?b", "/a?c", ""), ("/a", "/a?", ""), ("/a", "/a?q", "q")])
def test_paths_that_differ_after_a_decoded_question_mark(engine: Engine, path: str, other: str, query: str) -> None:
    """Azure Functions decodes `%3F` even in `raw_path`."""
    scope, request = unique(), {"method": "POST", "path": path, "query": query}
    send(engine, scope, "key", request)
    assert send(engine, scope, "key", request | {"path": other}).get(b"oncekey-problem") == b"key-reused"


def test_query_in_a_test_clients_raw_path_is_not_part_of_the_path(engine: Engine) -> None:
    scope, request = unique(), {"method": "POST", "path": "/a", "query": "q=1"}
    send(engine, scope, "key", request)
    assert send(engine, scope, "key", request | {"raw_path": "/a?q=1"}).get(b"idempotent-replayed") == b"true"


@pytest.mark.parametrize("case", TRANSACTIONS["scopes"], ids=str)
def test_scope(database: Database, engine: Engine, case: dict[str, Any]) -> None:
    key = unique()
    send(engine, tuple(case["parts"]), key, {"method": "POST", "path": "/"})
    stored = database.execute("SELECT scope FROM oncekey.idempotency_keys WHERE idempotency_key = %s", key)
    assert stored == [(case["stored"],)]


@pytest.mark.parametrize("driver", ["sqlalchemy+asyncpg", "psycopg"])
def test_transactional_route(driver: str) -> None:
    database = Database.create()
    database.execute(TRANSACTIONS["setup"])
    with Server.start(database, driver) as server:
        route = Route(server, "/transactional")
        for case in TRANSACTIONS["cases"]:
            key, steps = unique(), f"insert a, {case['steps']}"
            entries = ["a"] if case["commits"] else []
            first = route.post(key, steps)
            assert (problem(first), database.entries(key)) == ((case["status"], case.get("problem")), entries), steps
            retry = route.post(key, steps)
            expected = problem(first) if case["retry"] in ("replay", "runs") else (409, case["retry"])
            assert (problem(retry), is_replay(retry)) == (expected, case["retry"] == "replay"), steps
            assert database.entries(key) == entries, steps
