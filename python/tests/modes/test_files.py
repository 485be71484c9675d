"""File responses, which are recorded with their body if it is small enough."""

from collections.abc import Iterator
from contextlib import suppress

import httpx
import pytest

from tests.apps.files import CONTENT
from tests.support.harness import DJANGO_SERVERS, Database, Route, Server, is_replay, problem, unique

PATHS = ["/at-most-once", "/resumable", "/transactional"]
NOT_STORED = (409, "response-not-stored")


@pytest.fixture(scope="module", params=["sqlalchemy+asyncpg", "sqlalchemy+psycopg", *DJANGO_SERVERS])
def server(request: pytest.FixtureRequest) -> Iterator[Server]:
    options: dict[str, object] = {"max_response_size": len(CONTENT)}
    if request.param in DJANGO_SERVERS:
        options |= {"paths": ["/listed/"], "scope": "django_app.account", "mode": "atomic_requests"}
    with Server.start(Database.create(), request.param, **options) as server:
        yield server


in_django = pytest.mark.parametrize("server", DJANGO_SERVERS, indirect=True)


def post_twice(server: Server, path: str, kind: str) -> list[httpx.Response]:
    """Turns compression off, because Django's middleware for it would keep gunicorn from using `sendfile`."""
    key = unique()
    responses = [server.post(path, key, f"insert order, file {kind}", accept_encoding="identity") for _ in range(2)]
    assert server.database.entries(key) == ["order"]
    return responses


def assert_replayed(first: httpx.Response, retry: httpx.Response, content: bytes) -> None:
    assert (first.status_code, first.content) == (200, content)
    assert (retry.status_code, retry.content, is_replay(retry)) == (200, content, True)
    assert "receipt.pdf" in retry.headers["content-disposition"]
    for name in ("content-type", "content-disposition", "etag", "last-modified"):
        assert retry.headers.get(name) == first.headers.get(name)


@pytest.mark.parametrize("path", PATHS)
@pytest.mark.parametrize(
    ("kind", "content"), [("full", CONTENT), ("short", CONTENT[:1000]), ("empty", b"")], ids=["full", "short", "empty"]
)
def test_temporary_file_is_replayed(server: Server, path: str, kind: str, content: bytes) -> None:
    assert_replayed(*post_twice(server, path, kind), content)


@pytest.mark.parametrize("path", PATHS)
def test_large_file_is_sent_but_not_recorded(server: Server, path: str) -> None:
    first, retry = post_twice(server, path, "large")
    assert (first.content, problem(retry)) == (CONTENT + b"!", NOT_STORED)


@pytest.mark.parametrize("path", ["/at-most-once", "/resumable"])
def test_file_is_recorded_if_its_client_disconnected_before_the_response(server: Server, path: str) -> None:
    route, key, steps = Route(server, path), unique(), "wait, file full"
    with route.database.gate() as wait_for_handler:
        with route.send(key, steps):
            wait_for_handler()
        server.client.get("/metrics")  # The server has now seen the disconnect.
    retry = route.post(key, steps)
    assert (is_replay(retry), retry.content) == (True, CONTENT)


@in_django
@pytest.mark.parametrize(("kind", "content"), [("full", CONTENT), ("rest", CONTENT[10:])], ids=["full", "rest"])
def test_django_replays_what_it_sent_of_any_file(server: Server, kind: str, content: bytes) -> None:
    assert_replayed(*post_twice(server, "/listed/atomic", kind), content)


@in_django
@pytest.mark.parametrize("kind", ["pipe", "sized-pipe"])
def test_pipe_is_sent_but_not_recorded(server: Server, kind: str) -> None:
    first, retry = post_twice(server, "/transactional", kind)
    assert (first.content, problem(retry)) == (CONTENT[:1000], NOT_STORED)


@in_django
def test_middleware_can_read_the_responses_file(server: Server) -> None:
    key = unique()
    first = server.post("/transactional", key, "file full", x_describe_file="yes")
    assert (first.status_code, first.headers["x-file-position"], first.content) == (200, "0", CONTENT)
    assert server.post("/transactional", key, "file full").content == CONTENT


@pytest.mark.parametrize("server", ["gunicorn"], indirect=True)
def test_file_in_text_mode_is_left_to_the_server(server: Server) -> None:
    key = unique()
    with suppress(httpx.RemoteProtocolError):  # Not every server can send such a file.
        server.post("/transactional", key, "file text", accept_encoding="identity")
    assert problem(server.post("/transactional", key, "file text")) == NOT_STORED


@in_django
@pytest.mark.parametrize("path", ["/at-most-once", "/transactional"])
def test_file_that_cannot_be_read_leaves_the_operation_completed(server: Server, path: str) -> None:
    key, steps = unique(), "insert order, file closed"
    with pytest.raises(httpx.HTTPError):
        server.post(path, key, steps).raise_for_status()
    assert (problem(server.post(path, key, steps)), server.database.entries(key)) == (NOT_STORED, ["order"])
