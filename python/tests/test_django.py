"""What is particular to Django. `apps/django_tests.py` has the tests that run under its own test runner."""

import json
import os
import socket
import subprocess
import sys

import pytest
from harness import APPS, PACKAGE, Database, Server, is_replay, problem, unique, wait_until


@pytest.mark.parametrize(
    ("path", "steps", "status", "entries"),
    [
        ("/atomic", "insert a", 201, ["a"]),
        ("/atomic", "insert a, nested b, insert c", 201, ["a", "c"]),
        # REST Framework calls `set_rollback` for an exception, but not for a returned error.
        ("/atomic", "insert a, raise 402", 402, []),
        ("/atomic", "insert a, return 402", 402, ["a"]),
        ("/atomic", "insert a, violate, raise 409", 409, []),
        ("/atomic", "copy a, raise 400", 400, []),
        ("/atomic?charge", "insert a", 201, ["credit used", "a"]),
        ("/atomic?charge", "insert a, raise 400", 400, []),
        ("/autocommit", "insert a, close, call int4, copy b", 201, ["a", "b"]),
        ("/autocommit", "insert a, violate, insert b, nested c, return 409", 409, ["a", "b"]),
        ("/async", "insert a, violate, insert b", 201, ["a", "b"]),
    ],
)
def test_views_keep_their_transaction_semantics(
    django_server: Server, path: str, steps: str, status: int, entries: list[str]
) -> None:
    key = unique()
    first, retry = django_server.post(key, steps, path), django_server.post(key, steps, path)
    assert (first.status_code, retry.status_code, retry.content, is_replay(retry)) == (
        status,
        status,
        first.content,
        True,
    )
    assert django_server.database.entries(key) == entries


@pytest.mark.parametrize("path", ["/atomic", "/autocommit", "/async"])
def test_error_undoes_what_the_view_committed(django_server: Server, path: str) -> None:
    key = unique()
    assert django_server.post(key, "insert a, return 500", path).status_code == 500
    assert django_server.database.entries(key) == []


def test_action_with_its_own_decorator_uses_its_own_scope(django_server: Server) -> None:
    key = unique()
    responses = [django_server.post(key, "insert a", "/personal", x_user=user) for user in "aba"]
    assert [is_replay(response) for response in responses] == [False, False, True]


def test_hooks_run_if_the_client_disconnects_after_the_commit(database: Database) -> None:
    body = json.dumps({"tag": "key", "steps": "insert a, task"})
    head = "POST /run HTTP/1.1\r\nHost: a\r\nX-Account: alice\r\nIdempotency-Key: key\r\nX-Stall: 1\r\n"
    with Server.django(database, "uvicorn") as server:
        with socket.create_connection(server.address) as client:
            client.sendall(
                f"{head}Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()
            )
            wait_until("the commit", lambda: database.entries("key") == ["a"])
        wait_until("the hook", lambda: database.entries("key") == ["a", "hook saw 1"])


def test_reads_on_a_viewset_keep_atomic_requests(django_server: Server) -> None:
    assert django_server.client.get("/atomic").json() == {"in_atomic_block": True}


def test_forms_are_compared_by_their_fields(django_server: Server) -> None:
    headers = {"X-Account": "alice", "Idempotency-Key": unique()}
    first, retry, other = (
        django_server.client.post(
            "/autocommit", headers=headers, data={"tag": tag, "steps": "insert a"}, files={"f": bytes(200_000)}
        )
        for tag in "aab"
    )
    assert (first.status_code, is_replay(retry), problem(other)) == (201, True, (409, "key-reused"))


def test_djangos_test_runner_migrates_and_replays() -> None:
    database = Database.create(install=False)
    environment = {**os.environ, "PYTHONPATH": str(PACKAGE), "DATABASE_URL": database.url()}
    result = subprocess.run(
        [sys.executable, "django_tests.py"], cwd=APPS, env=environment, capture_output=True, text=True
    )
    assert result.returncode == 0, result.stderr
    assert "Ran 0 tests" not in result.stderr
