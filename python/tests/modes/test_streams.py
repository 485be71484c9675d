"""Streamed responses, whose pieces may be where the work is done."""

import json
import signal
import socket
from collections.abc import Iterator

import django
import httpx
import pytest
from h2.connection import H2Connection

from tests.support.harness import Database, Route, Server, is_replay, problem, unique, wait_until

KINDS = ["sqlalchemy+asyncpg", "gunicorn", "uvicorn"]


@pytest.fixture(scope="module", params=KINDS)
def server(request: pytest.FixtureRequest) -> Iterator[Server]:
    with Server.start(Database.create(), request.param) as server:
        yield server


def leave_after_the_first_piece(route: Route, key: str, steps: str) -> None:
    with route.send(key, steps) as client:
        received = b""
        while b"\r\na\r\n" not in received:
            piece = client.recv(1000)
            assert piece, received
            received += piece


@pytest.mark.parametrize("path", ["/at-most-once", "/resumable"])
def test_stream_outlives_its_client_and_is_replayed(server: Server, path: str) -> None:
    route, key = Route(server, path), unique()
    with route.database.gate():
        leave_after_the_first_piece(route, key, "stream save")
        assert route.database.record(key) == "processing"
    retry = route.post(key, "stream save")
    assert (is_replay(retry), retry.content) == (True, b"a.....b")
    assert route.database.entries(key) == [retry.headers["oncekey-operation-id"]]


def test_stream_runs_if_its_client_disconnected_before_the_response(server: Server) -> None:
    route, key, steps = Route(server, "/at-most-once"), unique(), "wait, stream save"
    with route.database.gate() as wait_for_handler:
        with route.send(key, steps):
            wait_for_handler()
        server.client.get("/metrics")  # The server has now seen the disconnect.
    assert (route.post(key, steps).content, len(route.database.entries(key))) == (b"a.....b", 1)


def test_stream_of_a_transactional_route_has_its_operation(server: Server) -> None:
    key = unique()
    response = server.post("/transactional", key, "stream save")
    assert server.database.entries(key) == [response.headers["oncekey-operation-id"]]


def test_stream_that_raises_is_unknown(server: Server) -> None:
    key = unique()
    with pytest.raises(httpx.TransportError):
        server.post("/at-most-once", key, "stream crash")
    assert problem(server.post("/at-most-once", key, "stream crash")) == (504, "outcome-unknown")


def test_feed_that_declares_its_outcome_stops_with_its_client(server: Server) -> None:
    route, key, steps = Route(server, "/at-most-once"), unique(), "header Oncekey-Outcome:completed, stream endless"
    leave_after_the_first_piece(route, key, steps)
    assert problem(route.post(key, steps)) == (409, "response-not-stored")


@pytest.mark.parametrize("kind", KINDS)
def test_stream_that_goes_on_too_long_without_its_client_is_unknown(database: Database, kind: str) -> None:
    if kind == "uvicorn" and django.VERSION < (5, 0):
        pytest.skip("Django does not notice a disconnect yet")
    with Server.start(database, kind, stream_grace=0.2) as server:
        leave_after_the_first_piece(Route(server, "/at-most-once"), "key", "stream endless")
        database.wait_for_record("key", "unknown")
        wait_until("the end of the execution", lambda: server.metric("oncekey_executions_in_flight") == 0)


@pytest.mark.parametrize("kind", ["gunicorn", "uvicorn"])
def test_stream_that_middleware_drops_still_runs(database: Database, kind: str) -> None:
    with Server.start(database, kind, drop_responses=True) as server:
        assert server.post("/at-most-once", "key", "stream save", x_drop="yes").status_code == 500
        assert server.post("/at-most-once", "key", "stream save").content == b"a.....b"
        assert len(database.entries("key")) == 1


def test_stream_runs_if_its_client_leaves_while_middleware_has_it(database: Database) -> None:
    if django.VERSION < (5, 0):
        pytest.skip("Django does not notice a disconnect yet")
    with Server.start(database, "uvicorn") as server:
        with Route(server, "/at-most-once").send("key", "stream save", "X-Stall: 1\r\n"):
            wait_until("the middleware", lambda: "stalled" in server.log())
        database.wait_for_record("key", "completed")


def test_slow_success_is_recorded_however_long_ago_its_client_disconnected(database: Database) -> None:
    with Server.start(database, "sqlalchemy+asyncpg", stream_grace=0) as server:
        with Route(server, "/at-most-once/outlive").send("key", ""):
            database.wait_for_record("key", "processing")
        database.wait_for_record("key", "completed")


def test_stream_can_have_a_step(database: Database) -> None:
    with Server.start(database, "gunicorn") as server:
        assert server.post("/resumable", "key", "stream step").content == b"ab"
    assert database.entries("key") == ["a"]


def test_stream_that_a_shutdown_ends_early_is_unknown(database: Database) -> None:
    with Server.start(database, "asyncpg") as server:
        assert [is_replay(server.post("/at-most-once/events", "whole", "")) for _ in range(2)] == [False, True]
        with Route(server, "/at-most-once/events").send("key", "endless") as client:
            assert client.recv(1)
            server.signal(signal.SIGTERM)
            database.wait_for_record("key", "unknown")


@pytest.mark.parametrize(("ending", "middleware"), [("insert order", ""), ("large", ""), ("large", "yes")])
def test_response_is_recorded_if_its_http_2_connection_has_closed(
    database: Database, ending: str, middleware: str
) -> None:
    command = ["hypercorn", "fastapi_app:app", "--bind", "fd://{fd}", "--workers", "0"]
    with Server(database, command, {"DRIVER": "asyncpg", "OPTIONS": "{}", "HTTP_MIDDLEWARE": middleware}) as server:
        with database.gate() as wait_for_handler, send_over_http_2(server, f"wait, sleep 0.2, {ending}") as client:
            wait_for_handler()
            client.close()
        database.wait_for_record("key", "completed")


def send_over_http_2(server: Server, steps: str) -> socket.socket:
    """Unlike httpx, this keeps the default window of 64 KiB, which a large response fills."""
    head = {":method": "POST", ":scheme": "http", ":authority": "a", ":path": "/at-most-once"}
    head |= {"x-account": "alice", "idempotency-key": "key", "content-type": "application/json"}
    connection = H2Connection()
    connection.initiate_connection()
    connection.send_headers(1, list(head.items()))
    connection.send_data(1, json.dumps({"tag": "key", "steps": steps}).encode(), end_stream=True)
    client = socket.create_connection(server.address)
    client.sendall(connection.data_to_send())
    return client
