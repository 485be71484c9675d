"""What at-most-once and transactional routes have in common, on every framework and driver, behind real servers."""

import json
import socket

import pytest

from tests.support.harness import Database, Route, Server, in_background, is_replay, problem, unique, wait_until


def test_retry_gets_the_final_response_and_one_row(route: Route) -> None:
    key = unique()
    first, *retries = (route.post(key, "insert order") for _ in range(8))
    assert (first.status_code, is_replay(first)) == (201, False)
    assert first.json().keys() == {"id", "provider_key"}
    assert "set-cookie" in first.headers
    for retry in retries:
        assert (retry.status_code, retry.content, is_replay(retry)) == (201, first.content, True)
        for name in ("content-type", "location", "idempotency-key", "oncekey-operation-id"):
            assert retry.headers[name] == first.headers[name]
        assert "set-cookie" not in retry.headers
    assert route.database.entries(key) == ["order"]


def test_control_without_the_package_duplicates(server: Server) -> None:
    key = unique()
    assert [server.post("/plain", key, "insert order, commit").status_code for _ in range(2)] == [201, 201]
    assert server.database.entries(key) == ["order", "order"]


def test_concurrent_duplicates_share_one_execution_on_a_small_pool(route: Route) -> None:
    keys = [unique() for _ in range(12)]
    requests = {key: [in_background(route.post, key, "insert order") for _ in range(4)] for key in keys}
    for key, futures in requests.items():
        responses = [future.result() for future in futures]
        assert [response.status_code for response in responses] == [201] * 4
        assert len({response.content for response in responses}) == 1
        assert sum(not is_replay(response) for response in responses) == 1
        assert route.database.entries(key) == ["order"]


def test_scopes_have_separate_keys(route: Route) -> None:
    key = unique()
    assert not any(is_replay(route.post(key, "insert order", x_account=name)) for name in ("alice", "bob"))


def test_bad_input_gets_a_problem(route: Route) -> None:
    key = unique()
    for headers, code in [
        ({"idempotency_key": None}, "key-missing"),
        ({"idempotency_key": "a b"}, "key-invalid"),
        ({"idempotency_key": "k" * 256}, "key-invalid"),
        ({"x_account": None}, "scope-missing"),
        ({"x_account": "a" * 256}, "scope-invalid"),
    ]:
        response = route.post(key, "insert order", **headers)
        assert problem(response) == (400, code)
        assert (response.headers["content-type"], response.json()["code"]) == ("application/problem+json", code)
    assert route.database.entries(key) == []


def test_navigation_gets_a_problem_as_a_page(route: Route) -> None:
    key = unique()
    assert route.post(key, "insert order", sec_fetch_mode="navigate").status_code == 201
    for mode, media_type in [("cors", "application/problem+json"), ("navigate", "text/html; charset=utf-8")]:
        response = route.post(key, "insert other", sec_fetch_mode=mode)
        assert (problem(response), response.headers["content-type"]) == ((409, "key-reused"), media_type)
    assert "<h1>This form was already sent</h1>" in response.text


def test_large_body_is_refused(route: Route) -> None:
    headers = {"x-account": "alice", "idempotency-key": unique(), "content-type": "application/json"}
    body = json.dumps({"tag": "x" * 1024 * 1024, "steps": "insert order"})
    assert problem(route.server.client.post(route.path, headers=headers, content=body)) == (413, "body-too-large")


def test_fingerprint_ignores_formatting_but_not_values(route: Route) -> None:
    key = unique()
    route.post(key, "insert order")
    headers = {"x-account": "alice", "idempotency-key": f'"{key}"', "content-type": "application/json"}
    body = f'{{ "steps": "insert order", "tag": "{key}" }}'
    reordered = route.server.client.post(route.path, headers=headers, content=body)
    assert is_replay(reordered)
    assert reordered.headers["idempotency-key"] == f'"{key}"'
    reused = route.post(key, "insert other")
    assert (problem(reused), reused.json()["retry"]) == ((409, "key-reused"), "never")
    assert problem(route.post(key, "insert order", "?coupon=1")) == (409, "key-reused")
    assert route.database.entries(key) == ["order"]


@pytest.mark.parametrize(("revoked", "status"), [("login", 401), ("permission", 403)])
def test_revoked_caller_gets_no_replay(route: Route, revoked: str, status: int) -> None:
    key, account = unique(), unique()
    route.post(key, "insert order", x_account=account)
    route.database.execute("INSERT INTO revoked VALUES (%s, %s)", account, revoked)
    refused = route.post(key, "insert order", x_account=account)
    assert (refused.status_code, is_replay(refused)) == (status, False)
    route.database.execute("DELETE FROM revoked WHERE account = %s", account)
    assert is_replay(route.post(key, "insert order", x_account=account))


def test_status_and_outcome_header_decide_whether_a_retry_executes(route: Route) -> None:
    for steps, is_recorded in [
        ("return 307", True),
        ("return 308", True),
        ("return 402", True),
        ("raise 404", True),
        ("raise 303", route.path != "/transactional" or route.server.kind in ("gunicorn", "uvicorn")),
        ("return 401", False),
        ("raise 403", False),
        ("return 429", False),
        ("header Retry-After:1, return 503", False),
        ("header WWW-Authenticate:Payment, return 402", False),
        ("header Payment-Required:e30, return 402", False),
        ("header Oncekey-Outcome:failed, return 200", False),
        ("header Oncekey-Outcome:released, return 200", False),
        ("header Oncekey-Outcome:completed, return 403", True),
        ("header Oncekey-Outcome:completed, return 502", True),
    ]:
        key = unique()
        first, retry = route.post(key, steps), route.post(key, steps)
        assert first.status_code == retry.status_code == int(steps[-3:]), steps
        assert (is_replay(retry), retry.content == first.content) == (is_recorded, is_recorded), steps
        assert "oncekey-outcome" not in {*first.headers, *retry.headers}


@pytest.mark.parametrize(("step", "size"), [("stream", 2), ("large", 1024 * 1024 + 1)])
def test_streamed_or_large_response_is_delivered_and_never_repeated(route: Route, step: str, size: int) -> None:
    """The first response carries the writes and the work after the commit, as it does without oncekey (P16)."""
    key, steps = unique(), f"insert order, task, {step}"
    # Older versions of Django compress each piece of an asynchronous stream by itself, and httpx reads only the first.
    first, retry = route.post(key, steps, accept_encoding="identity"), route.post(key, steps)
    assert (first.status_code, len(first.content)) == (200, size)
    if (route.path, step) == ("/at-most-once", "stream"):
        assert (is_replay(retry), retry.content) == (True, first.content)
    else:
        assert (problem(retry), retry.json()["original_status"]) == ((409, "response-not-stored"), 200)
    wait_until("the task", lambda: len(route.database.entries(key)) == 2)
    assert "order" in route.database.entries(key)


def test_waiters_leave_the_pool_to_others_and_get_the_replay(route: Route) -> None:
    key, steps = unique(), "insert order, wait"
    with route.database.gate() as wait_for_handler:
        first = in_background(route.post, key, steps)
        wait_for_handler()
        # There are more waiters than connections, and other requests are still served.
        waiters = [in_background(route.post, key, steps) for _ in range(6)]
        wait_until("the waiters", lambda: route.server.metric("oncekey_waiters") == 6)
        wait_until("only the first transaction", lambda: route.database.open_transactions() == 1)
        assert route.post(unique(), "insert other").status_code == 201
    assert all(is_replay(waiter.result()) and waiter.result().content == first.result().content for waiter in waiters)


def test_waiter_or_its_retry_executes_if_the_first_request_frees_the_key(route: Route) -> None:
    key, steps = unique(), "wait, return 429"
    with route.database.gate() as wait_for_handler:
        first = in_background(route.post, key, steps)
        wait_for_handler()
        second = in_background(route.post, key, steps)
        wait_until("the waiter", lambda: route.server.metric("oncekey_waiters") == 1)
    executed = route.retry_if_fastapi(second.result())
    assert (first.result().status_code, executed.status_code) == (429, 429)
    assert first.result().content != executed.content


def test_client_disconnect_does_not_cancel_the_handler(route: Route) -> None:
    key, steps = unique(), "insert a, wait, sleep 0.05, insert b"
    with route.database.gate() as wait_for_handler:
        with route.send(key, steps):
            wait_for_handler()
        route.server.client.get("/metrics")  # The server has now seen the disconnect.
    route.database.wait_for_record(key, "completed")
    assert is_replay(route.post(key, steps))
    assert route.database.entries(key) == ["a", "b"]
    wait_until("the end of all transactions", lambda: route.database.open_transactions() == 0)


def test_truncated_body_leaves_the_key_free(route: Route) -> None:
    key = unique()
    with route.send(key, "insert a", missing=5) as client:
        client.shutdown(socket.SHUT_WR)
        client.recv(1)
    assert route.post(key, "insert a").status_code == 201


def test_derived_key_survives_a_failed_attempt(route: Route) -> None:
    key, steps = unique(), "derive charge, return 429"
    failed, retry = route.post(key, steps), route.post(key, steps)
    others = route.post(unique(), steps), route.post(key, steps, x_account="bob")
    assert failed.json()["provider_key"] == retry.json()["provider_key"]
    assert len({response.json()["provider_key"] for response in (failed, *others)}) == 3


def test_forged_gateway_headers_are_ignored(route: Route) -> None:
    key, forged = unique(), {"oncekey_claim": f"{unique()}:1::{unique() * 2}", "oncekey_operation_id": unique()}
    first = route.post(key, "insert order", **forged)
    assert first.headers["oncekey-operation-id"] != forged["oncekey_operation_id"]
    assert is_replay(route.post(key, "insert order"))


def test_replay_passes_through_middleware(route: Route) -> None:
    key = unique()
    first = route.post(key, "insert order", accept_encoding="gzip")
    retry = route.post(key, "insert order", accept_encoding="identity")
    assert (retry.content, retry.headers.get("content-encoding")) == (first.content, None)


def test_requests_are_counted_under_the_gateways_names(route: Route) -> None:
    server = route.server

    def counts() -> list[float]:
        outcomes = ("executed", "key_reused", "failed", "rejected", "replayed")
        return [server.metric("oncekey_requests_total", route=route.path, outcome=outcome) for outcome in outcomes]

    before, key = counts(), unique()
    route.post(key, "return 401")
    route.post(key, "insert a")
    route.database.wait_for_record(key, "completed")
    for steps in ("insert a", "insert b"):
        route.post(key, steps)
    route.post(key, "insert a", idempotency_key=None)
    assert [after - earlier for after, earlier in zip(counts(), before, strict=True)] == [1, 1, 1, 1, 1]
    assert server.metric("oncekey_problems_total", route=route.path, code="key-reused") >= 1
    assert server.metric("oncekey_execution_duration_seconds_count", route=route.path) >= 1
    assert server.metric("oncekey_executions_in_flight") == 0


def test_chosen_header_is_part_of_the_fingerprint(tuned: Server) -> None:
    key = unique()
    responses = [tuned.post("/transactional", key, "insert order", x_region=region) for region in ("eu", "us")]
    assert problem(responses[1]) == (409, "key-reused")


def test_conflicts_are_logged_without_their_keys(
    database: Database, kind: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("LOG_LEVEL", "INFO")
    with Server.start(database, kind, duplicate_wait=0.1) as server:
        for path in ("/at-most-once", "/transactional"):
            key = unique()
            with database.gate() as wait_for_handler:
                first = in_background(server.post, path, key, "wait")
                wait_for_handler()
                assert problem(server.post(path, key, "wait")) == (503, "in-progress")
            operation = f"operation {first.result().headers['oncekey-operation-id']} on {path}"
            assert problem(server.post(path, key, "insert other")) == (409, "key-reused")
            lines = [line for line in server.log().splitlines() if operation in line]
            assert lines == [
                f"INFO:oncekey:{operation} got in-progress",
                f"WARNING:oncekey:{operation} got key-reused, because its key was used for a different request",
            ]
            assert key not in server.log()
