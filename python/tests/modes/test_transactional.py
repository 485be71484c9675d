"""Transactional routes, on every framework and driver."""

import hashlib
import uuid

import pytest

from tests.support.harness import (
    DJANGO_SERVERS,
    FASTAPI_DRIVERS,
    Database,
    Route,
    Server,
    in_background,
    is_replay,
    problem,
    unique,
    wait_until,
)


def test_response_decides_what_commits_and_what_is_recorded(transactional: Route) -> None:
    is_django = transactional.server.kind in ("gunicorn", "uvicorn")
    for ending, commits, is_recorded in [
        ("nested b", True, True),
        ("return 303", True, True),
        ("return 409", is_django, True),
        ("return 403", is_django, False),
        ("return 408", False, False),
        ("return 500", False, False),
        ("return 502", False, False),
        ("return 429", False, False),
        ("raise 409", False, True),
        ("raise 403", False, False),
        ("raise 503", False, False),
        ("crash", False, False),
        ("violate, return 409", False, True),
        ("violate, raise 409", False, True),
        ("header Oncekey-Outcome:completed, return 503", True, True),
        ("header Oncekey-Outcome:completed, return 402", True, True),
        ("header Oncekey-Outcome:completed, raise 402", False, True),
        ("header Oncekey-Outcome:failed, return 200", False, False),
        ("header Oncekey-Outcome:released, return 200", False, False),
    ]:
        key = unique()
        first = transactional.post(key, f"insert a, {ending}")
        assert transactional.database.entries(key) == (["a"] if commits else []), ending
        assert transactional.database.record(key) == ("completed" if is_recorded else None), ending
        retry = transactional.post(key, f"insert a, {ending}")
        assert (retry.status_code, is_replay(retry)) == (first.status_code, is_recorded), ending
    assert transactional.server.log().count("so its writes were rolled back") == (0 if is_django else 1)


@pytest.mark.parametrize(
    ("ending", "logged"),
    [
        ("commit", "make the route at-most-once"),
        ("sql COMMIT", "make the route at-most-once"),
        ("violate", "Put a savepoint around"),
        ("orphan", "children_parent_fkey"),
        ("header Oncekey-Outcome:unknown, return 200", "its outcome cannot be unknown"),
        ("header Oncekey-Outcome:done, return 200", "must have a single value"),
        ("sql SELECT pg_terminate_backend(pg_backend_pid())", ""),
    ],
)
def test_misuse_or_failure_commits_nothing_and_frees_the_key(transactional: Route, ending: str, logged: str) -> None:
    key, log_size = unique(), len(transactional.server.log())
    assert transactional.post(key, f"insert a, task, {ending}").status_code >= 500
    wait_until("the error in the log", lambda: logged in transactional.server.log()[log_size:])
    assert transactional.post(key, "insert b").status_code == 201
    assert transactional.database.entries(key) == ["b"]


@pytest.mark.parametrize("kind", FASTAPI_DRIVERS + DJANGO_SERVERS)
def test_success_after_losing_the_transaction_is_an_error(database: Database, kind: str) -> None:
    endings = ["violate", "rollback", "violate, rollback, insert b", "rollback, return 303"]
    endings += ["rollback, header Oncekey-Outcome:completed, return 200"]
    if kind in DJANGO_SERVERS:
        endings += ["discard", "discard, lazy 200", "unsendable"]
    with Server.start(database, kind, require_key=False) as server:

        def check(ending: str, **headers: None) -> None:
            key, log_size = unique(), len(server.log())
            response = server.post("/transactional", key, f"insert a, task, {ending}", **headers)
            assert (response.status_code, database.entries(key), database.record(key)) == (500, [], None), ending
            advice = ["begin_nested()", "atomic()", "Oncekey-Outcome: released"]
            wait_until("the advice", lambda: all(text in server.log()[log_size:] for text in advice))

        for ending in endings:
            check(ending)
            check(ending, idempotency_key=None)
        assert server.post("/transactional", "kept", "insert a, nested b", idempotency_key=None).status_code == 201
        assert database.entries("kept") == ["a"]


@pytest.mark.parametrize("server", ["sqlalchemy+asyncpg", "gunicorn"], indirect=True)
def test_error_or_preview_can_follow_a_rollback(transactional: Route) -> None:
    rollback = "discard" if transactional.server.kind == "gunicorn" else "rollback"
    for ending, status, record in [
        ("return 409", 409, "completed"),
        ("header Oncekey-Outcome:completed, return 400", 400, "completed"),
        ("header Oncekey-Outcome:released, return 200", 200, None),
    ]:
        key = unique()
        assert transactional.post(key, f"insert a, {rollback}, {ending}").status_code == status
        assert (transactional.database.entries(key), transactional.database.record(key)) == ([], record)


def test_commit_after_a_rollback_is_an_error(transactional: Route) -> None:
    key = unique()
    assert transactional.post(key, "insert a, rollback, insert b, commit").status_code == 500
    assert transactional.database.record(key) is None
    # asyncpg has no way to refuse the statements that follow a rollback. The guide says so.
    assert transactional.database.entries(key) == (["b"] if transactional.server.kind == "asyncpg" else [])


def test_nothing_is_visible_before_the_commit_and_tasks_follow_it(transactional: Route) -> None:
    key, steps = unique(), "insert a, task, wait, insert b"
    with transactional.database.gate() as wait_for_handler:
        request = in_background(transactional.post, key, steps)
        wait_for_handler()
        assert (transactional.database.entries(key), transactional.database.record(key)) == ([], None)
    assert request.result().status_code == 201
    assert is_replay(transactional.post(key, steps))
    wait_until("the task", lambda: transactional.database.entries(key) == ["a", "b", "task saw 2"])


def test_waiter_with_another_request_executes_after_a_rollback(transactional: Route) -> None:
    key = unique()
    with transactional.database.gate() as wait_for_handler:
        first = in_background(transactional.post, key, "insert first, wait, raise 500")
        wait_for_handler()
        second = in_background(transactional.post, key, "insert second")
        wait_until("the waiter", lambda: transactional.server.metric("oncekey_waiters") == 1)
    assert (first.result().status_code, transactional.retry_if_fastapi(second.result()).status_code) == (500, 201)
    assert transactional.database.entries(key) == ["second"]


def test_concurrent_rejections_have_one_outcome(transactional: Route) -> None:
    """Each rollback frees the key, so a duplicate may take it before the rejection is recorded."""
    for _ in range(4):
        key = unique()
        requests = [in_background(transactional.post, key, "insert a, raise 409") for _ in range(6)]
        responses = [request.result() for request in requests]
        # On a busy machine, the record can come too late for a waiter's second look.
        responses = [transactional.retry_if_fastapi(each) if each.status_code == 503 else each for each in responses]
        assert len({(response.status_code, response.content) for response in responses}) == 1
        assert sum(not is_replay(response) for response in responses) == 1


def test_records_of_an_at_most_once_route_are_honored(transactional: Route) -> None:
    """The route has changed its mode since the first request, for which the test makes a record."""
    database, steps = transactional.database, "insert order"
    for state, expected in [
        ("unknown", (504, "outcome-unknown")),
        ("processing", (504, "outcome-unknown")),
        ("failed", (201, None)),
    ]:
        key = unique()
        transactional.post(key, steps)
        database.execute(
            "UPDATE oncekey.idempotency_keys SET state = %s, transactional = false, response_status = NULL, "
            "expires_at = CASE WHEN %s <> 'processing' THEN expires_at END WHERE idempotency_key = %s",
            *(state, state, key),
        )
        assert problem(transactional.post(key, steps)) == expected
        assert len(database.entries(key)) == (2 if state == "failed" else 1)


def test_gateway_option_completes_the_gateways_claim(database: Database, kind: str) -> None:
    """The claim is made by hand here. The examples' tests use a real gateway."""
    operation, token = uuid.uuid4(), unique()[:16].encode()
    database.execute(
        "INSERT INTO oncekey.idempotency_keys VALUES (%s, 1, now(), now(), now() + '1h', NULL, NULL, 1, 1e9, 1, NULL, "
        "1, NULL, true, 'processing', %s, %s, 'default', 'static', 'a', 'k', '', 'v3', '', '', '')",
        *(operation, token, token),
    )
    prefix = f"{operation.hex}:1024::"
    claim = prefix + hashlib.sha256(token + prefix.encode()).hexdigest()
    with Server.start(database, kind, gateway=True) as server:
        route = Route(server, "/transactional")
        assert route.post("direct", "insert order").status_code == 500
        wait_until("the error", lambda: "has no valid Oncekey-Claim header" in server.log())
        failed = "insert order, header Oncekey-Outcome:failed, return 200"
        assert route.post("key", failed, oncekey_claim=claim).status_code == 500
        first = route.post("key", "insert order, header Oncekey-Outcome:completed, return 402", oncekey_claim=claim)
        assert (first.status_code, "oncekey-outcome" in first.headers) == (402, False)
        assert problem(route.post("key", "insert order", oncekey_claim=claim)) == (503, "not-committed")
    assert database.execute("SELECT response_body FROM oncekey.idempotency_keys") == [(first.content,)]
    assert (database.entries("direct"), database.entries("key")) == ([], ["order"])
