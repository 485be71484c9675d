"""How long a duplicate waits for the first request. `test_pools.py` checks which connections it holds meanwhile."""

from collections.abc import Sequence

import django
import httpx
import pytest

from tests.support.harness import MODE_PATHS, Database, Route, Server, in_background, problem, unique, wait_until


@pytest.mark.parametrize("path", MODE_PATHS)
def test_wait_ends_with_in_progress(tuned: Server, path: str) -> None:
    key = unique()
    with tuned.database.gate() as wait_for_handler:
        first = in_background(tuned.post, path, key, "wait")
        wait_for_handler()
        response = tuned.post(path, key, "wait")
    assert (problem(response), response.headers["retry-after"]) == ((503, "in-progress"), "2")
    assert response.json()["operation_id"] == first.result().headers["oncekey-operation-id"]


@pytest.mark.parametrize("server_kind", ["sqlalchemy+asyncpg", "gunicorn"])
@pytest.mark.parametrize(
    ("options", "status"),
    [
        ({"profile": "ietf"}, 409),
        ({"in_progress_status": 202}, 202),
        ({"profile": "ietf", "in_progress_status": 503}, 503),
    ],
)
def test_profile_and_option_choose_the_status(database: Database, server_kind: str, options: dict, status: int) -> None:
    with Server.start(database, server_kind, duplicate_wait=0, **options) as server:
        with database.gate() as wait_for_handler:
            first = in_background(server.post, "/transactional", "key", "wait")
            wait_for_handler()
            assert problem(server.post("/transactional", "key", "wait")) == (status, "in-progress")
        assert first.result().status_code == 201


def test_serializable_transactions_work_and_waiters_are_bounded(database: Database, kind: str) -> None:
    database.execute(f"ALTER DATABASE {database.name} SET default_transaction_isolation = 'serializable'")
    with Server.start(database, kind, max_waiters_per_key=1, duplicate_wait=60) as server:

        def place(path: str, key: str) -> bytes:
            # A serialization failure is a 5xx, after which clients retry.
            steps = "insert order, commit" if path == "/at-most-once" else "insert order"
            return wait_until("a success", lambda: (r := server.post(path, key, steps)).is_success and r.content)

        keys = {unique(): path for path in MODE_PATHS * 2}
        requests = {key: [in_background(place, path, key) for _ in range(3)] for key, path in keys.items()}
        for key, futures in requests.items():
            assert len({future.result() for future in futures}) == 1
            assert database.entries(key) == ["order"]

        with database.gate() as wait_for_handler:
            in_background(server.post, "/at-most-once", "key", "wait")
            wait_for_handler()
            in_background(server.post, "/at-most-once", "key", "wait")
            wait_until("the waiter", lambda: server.metric("oncekey_waiters") == 1)
            assert problem(server.post("/at-most-once", "key", "wait")) == (503, "overloaded")


def test_max_waiters_total_limits_all_scopes_together_and_one_scope_to_half(database: Database, kind: str) -> None:
    blocked = "pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'"
    with Server.start(database, kind, max_waiters_total=3, duplicate_wait=60) as server:

        def post(account: str, key: str) -> httpx.Response:
            return server.post("/at-most-once", key, "wait", x_account=account)

        # The second round fails unless the waiters of the first one have given their places back.
        for key in ("first", "second"):
            with database.gate():
                requests = [in_background(post, account, key) for account in ("alice", "bob")]
                wait_until("both handlers", lambda: database.count(blocked) == 2)

                # One place is still free, but Alice already has her half, which is rounded up.
                requests += [in_background(post, "alice", key) for _ in range(2)]
                wait_until("Alice's waiters", lambda: server.metric("oncekey_waiters") == 2)
                assert problem(post("alice", key)) == (503, "overloaded")

                # Bob takes the last place. He has less than half, but no place is left for his next duplicate.
                requests.append(in_background(post, "bob", key))
                wait_until("Bob's waiter", lambda: server.metric("oncekey_waiters") == 3)
                assert problem(post("bob", key)) == (503, "overloaded")
            assert [request.result().status_code for request in requests] == [201] * 5


@pytest.mark.parametrize(
    ("age", "retry_after"), [("20 seconds", range(10, 31)), ("2 minutes", [30]), ("280 seconds", range(1, 21))]
)
def test_nobody_waits_for_an_old_claim(server: Server, age: str, retry_after: Sequence[int]) -> None:
    key, waits = unique(), server.metric("oncekey_wait_duration_seconds_count")
    with server.database.gate() as wait_for_handler:
        first = in_background(server.post, "/at-most-once", key, "wait")
        wait_for_handler()
        server.database.pass_time(key, age)
        response = server.post("/at-most-once", key, "wait")
    assert (problem(response), first.result().status_code) == ((503, "in-progress"), 201)
    assert int(response.headers["retry-after"]) in retry_after
    assert server.metric("oncekey_wait_duration_seconds_count") == waits


@pytest.mark.parametrize("server_kind", ["sqlalchemy+asyncpg", "uvicorn"])
def test_duplicate_stops_waiting_when_its_client_leaves(database: Database, server_kind: str) -> None:
    if server_kind == "uvicorn" and django.VERSION < (5, 0):
        pytest.skip("Django does not notice a disconnect yet")
    with Server.start(database, server_kind, duplicate_wait=200) as server:
        for path in MODE_PATHS:
            route, key = Route(server, path), unique()
            with database.gate() as wait_for_handler:
                first = in_background(route.post, key, "wait")
                wait_for_handler()
                with route.send(key, "wait"):
                    wait_until("the waiter", lambda: server.metric("oncekey_waiters") == 1)
                wait_until("the waiter to stop", lambda: server.metric("oncekey_waiters") == 0)
            assert first.result().status_code == 201
        wait_until("the counts", lambda: server.metric("oncekey_requests_total", outcome="in_progress") == 2)
        assert server.metric("oncekey_problems_total", code="in-progress") == 0
