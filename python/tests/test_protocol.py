"""The HTTP protocol, on every framework and driver, behind real servers."""

import json
import socket

import pytest
from harness import Server, in_background, is_replay, problem, unique, wait_until


def test_retry_gets_the_final_response_and_one_row(server: Server) -> None:
    key = unique()
    first, *retries = (server.post(key, "insert order, commit") for _ in range(8))
    assert (first.status_code, is_replay(first)) == (201, False)
    assert first.json().keys() == {"id", "provider_key"}
    assert "set-cookie" in first.headers
    for retry in retries:
        assert (retry.status_code, retry.content, is_replay(retry)) == (201, first.content, True)
        for name in ("content-type", "location", "idempotency-key", "oncekey-operation-id"):
            assert retry.headers[name] == first.headers[name]
        assert "set-cookie" not in retry.headers
    assert server.database.entries(key) == ["order"]


def test_control_without_the_package_duplicates(server: Server) -> None:
    key = unique()
    assert [server.post(key, "insert order, commit", "/plain").status_code for _ in range(2)] == [201, 201]
    assert server.database.entries(key) == ["order", "order"]


def test_concurrent_duplicates_share_one_execution_on_a_small_pool(server: Server) -> None:
    keys = [unique() for _ in range(20)]
    requests = {key: [in_background(server.post, key, "insert order, commit") for _ in range(4)] for key in keys}
    for key, futures in requests.items():
        responses = [future.result() for future in futures]
        assert [response.status_code for response in responses] == [201] * 4
        assert len({response.content for response in responses}) == 1
        assert sum(not is_replay(response) for response in responses) == 1
        assert server.database.entries(key) == ["order"]


def test_scopes_have_separate_keys(server: Server) -> None:
    key = unique()
    assert not any(is_replay(server.post(key, "insert order", x_account=name)) for name in ("alice", "bob"))


@pytest.mark.parametrize(
    ("headers", "code"),
    [
        ({"idempotency_key": None}, "key-missing"),
        ({"idempotency_key": "a b"}, "key-invalid"),
        ({"idempotency_key": "k" * 256}, "key-invalid"),
        ({"x_account": None}, "scope-missing"),
        ({"x_account": "a" * 256}, "scope-invalid"),
    ],
)
def test_bad_input_gets_a_problem(server: Server, headers: dict[str, str], code: str) -> None:
    key = unique()
    response = server.post(key, "insert order", **headers)
    assert problem(response) == (400, code)
    assert (response.headers["content-type"], response.json()["code"]) == ("application/problem+json", code)
    assert server.database.entries(key) == []


def test_large_body_is_refused(server: Server) -> None:
    headers = {"x-account": "alice", "idempotency-key": unique(), "content-type": "application/json"}
    body = json.dumps({"tag": "x" * 1024 * 1024, "steps": "insert order"})
    assert problem(server.client.post("/run", headers=headers, content=body)) == (413, "body-too-large")


def test_fingerprint_ignores_formatting_but_not_values(server: Server) -> None:
    key = unique()
    server.post(key, "insert order")
    headers = {"x-account": "alice", "idempotency-key": f'"{key}"', "content-type": "application/json"}
    reordered = server.client.post("/run", headers=headers, content=f'{{ "steps": "insert order", "tag": "{key}" }}')
    assert is_replay(reordered)
    assert reordered.headers["idempotency-key"] == f'"{key}"'
    assert problem(server.post(key, "insert other")) == (409, "key-reused")
    assert problem(server.post(key, "insert order", "/run?coupon=1")) == (409, "key-reused")
    assert server.database.entries(key) == ["order"]


@pytest.mark.parametrize(("revoked", "status"), [("login", 401), ("permission", 403)])
def test_revoked_caller_gets_no_replay(server: Server, revoked: str, status: int) -> None:
    key, account = unique(), unique()
    server.post(key, "insert order", x_account=account)
    server.database.execute("INSERT INTO revoked VALUES (%s, %s)", account, revoked)
    refused = server.post(key, "insert order", x_account=account)
    assert (refused.status_code, is_replay(refused)) == (status, False)
    server.database.execute("DELETE FROM revoked WHERE account = %s", account)
    assert is_replay(server.post(key, "insert order", x_account=account))


@pytest.mark.parametrize(
    "steps",
    [
        "insert a",
        "insert a, commit, insert b, commit, insert c",
        "insert a, rollback, insert b",
        "insert a, commit, insert b, rollback, rollback, insert c",
        "insert a, nested b, insert c",
        "insert declined, commit, insert order, raise 402",
        "insert a, raise 404",
        "insert a, return 409",
        "insert a, commit, violate, rollback, insert b",
        "insert a, commit, insert b, violate, commit, insert c",
        "insert a, commit, violate, raise 409",
        "insert a, commit, violate, return 409",
    ],
)
def test_below_500_keeps_exactly_what_the_application_committed(server: Server, steps: str) -> None:
    key, plain_key = unique(), unique()
    plain, first, retry = server.post(plain_key, steps, "/plain"), server.post(key, steps), server.post(key, steps)
    assert first.status_code == plain.status_code < 500
    assert (retry.content, is_replay(retry)) == (first.content, True)
    assert server.database.entries(key) == server.database.entries(plain_key)


@pytest.mark.parametrize("status", [401, 429])
def test_release_status_keeps_the_writes_and_leaves_no_record(server: Server, status: int) -> None:
    key = unique()
    for _ in range(2):
        response = server.post(key, f"insert failed login, commit, insert b, raise {status}")
        assert (response.status_code, is_replay(response)) == (status, False)
    assert server.database.entries(key) == ["failed login"] * 2


@pytest.mark.parametrize(
    ("ending", "logged"),
    [
        ("return 500", ""),
        ("raise 503", ""),
        ("crash", "RuntimeError: crash"),
        ("stream", "streams its response"),
        ("large", "exceeds max_response_size"),
        ("orphan", "children_parent_fkey"),
        ("sql COMMIT", "cannot end its transaction in SQL"),
        ("sql SELECT pg_terminate_backend(pg_backend_pid())", ""),
    ],
)
def test_failure_commits_nothing_and_frees_the_key(server: Server, ending: str, logged: str) -> None:
    key = unique()
    assert server.post(key, f"insert a, hook, task, commit, {ending}").status_code >= 500
    wait_until("the error in the log", lambda: logged in server.log())
    assert server.post(key, "insert b").status_code == 201
    assert server.database.entries(key) == ["b"]


@pytest.mark.parametrize("step", ["hook", "task"])
def test_hooks_follow_the_commit_and_do_not_delay_the_response(server: Server, step: str) -> None:
    key = unique()
    with server.database.gate() as wait_for_hook:
        assert server.post(key, f"insert a, {step}, commit, insert b").status_code == 201
        wait_for_hook()
        assert is_replay(server.post(key, f"insert a, {step}, commit, insert b"))
    wait_until("the hook", lambda: len(server.database.entries(key)) > 2)
    assert server.database.entries(key) == ["a", "b", "hook saw 2"]


def test_waiter_holds_no_connection_and_gets_the_replay(server: Server) -> None:
    key, steps = unique(), "insert order, commit, wait"
    with server.database.gate() as wait_for_handler:
        first = in_background(server.post, key, steps)
        wait_for_handler()
        assert server.database.entries(key) == [], "the handler's own commit is not visible yet"
        # There are more waiters than connections, and other requests are still served.
        waiters = [in_background(server.post, key, steps) for _ in range(6)]
        wait_until("the waiters", lambda: server.metric("oncekey_waiters") == 6)
        wait_until("only the first transaction", lambda: server.database.open_transactions() == 1)
        assert server.post(unique(), "insert other").status_code == 201
    assert all(is_replay(waiter.result()) and waiter.result().content == first.result().content for waiter in waiters)


def test_waiter_executes_if_the_first_request_fails(server: Server) -> None:
    key = unique()
    with server.database.gate() as wait_for_handler:
        first = in_background(server.post, key, "insert first, wait, raise 500")
        wait_for_handler()
        second = in_background(server.post, key, "insert second")
        wait_until("the waiter", lambda: server.metric("oncekey_waiters") == 1)
    assert (first.result().status_code, second.result().status_code) == (500, 201)
    assert server.database.entries(key) == ["second"]


def test_client_disconnect_does_not_cancel_the_handler(server: Server) -> None:
    key, steps = unique(), "insert a, wait, sleep 0.05, insert b, hook"
    body = json.dumps({"tag": key, "steps": steps})
    head = f"POST /run HTTP/1.1\r\nHost: a\r\nX-Account: alice\r\nIdempotency-Key: {key}\r\n"
    request = f"{head}Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n{body}"
    with server.database.gate() as wait_for_handler:
        with socket.create_connection(server.address) as client:
            client.sendall(request.encode())
            wait_for_handler()
        server.client.get("/metrics")  # The server has now seen the disconnect.
    wait_until("the operation", lambda: server.database.entries(key) == ["a", "b", "hook saw 2"])
    assert is_replay(server.post(key, steps))
    wait_until("the end of all transactions", lambda: server.database.open_transactions() == 0)


def test_derived_key_survives_a_failed_attempt(server: Server) -> None:
    key = unique()
    failed, retry = server.post(key, "derive charge, return 500"), server.post(key, "derive charge, return 500")
    others = server.post(key, "derive refund, return 500"), server.post(key, "derive charge", x_account="bob")
    assert failed.json()["provider_key"] == retry.json()["provider_key"]
    assert len({response.json()["provider_key"] for response in (failed, *others)}) == 3


def test_forged_gateway_headers_are_ignored(server: Server) -> None:
    key, forged = unique(), {"oncekey_claim": f"{unique()}:1::{unique() * 2}", "oncekey_operation_id": unique()}
    first = server.post(key, "insert order", **forged)
    assert first.headers["oncekey-operation-id"] != forged["oncekey_operation_id"]
    assert is_replay(server.post(key, "insert order"))


def test_replay_passes_through_middleware(server: Server) -> None:
    key = unique()
    first = server.post(key, "insert order", accept_encoding="gzip")
    retry = server.post(key, "insert order", accept_encoding="identity")
    assert (retry.content, retry.headers.get("content-encoding")) == (first.content, None)


def test_requests_are_counted_under_the_gateways_names(server: Server) -> None:
    def counts() -> list[float]:
        outcomes = ("executed", "replayed", "key_reused", "failed", "rejected")
        return [server.metric("oncekey_requests_total", route="/run", outcome=outcome) for outcome in outcomes]

    before, key = counts(), unique()
    for steps in ("crash", "insert a", "insert a", "insert b"):
        server.post(key, steps)
    server.post(key, "insert a", idempotency_key=None)
    assert [after - earlier for after, earlier in zip(counts(), before, strict=True)] == [1, 1, 1, 1, 1]
    assert server.metric("oncekey_problems_total", route="/run", code="key-reused") >= 1
    assert server.metric("oncekey_execution_duration_seconds_count", route="/run") >= 1
    assert server.metric("oncekey_executions_in_flight") == 0
