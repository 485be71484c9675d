"""Resumable routes, which a retry runs again until they have succeeded."""

from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import ExitStack
from typing import Any

import pytest

from tests.support.harness import Database, Route, Server, in_background, is_replay, problem, unique, wait_until

# The first attempt waits at the gate 1, the second at the gate 2, and so on.
TURN = "sql SELECT pg_advisory_xact_lock_shared(count(*)) FROM entries WHERE tag = '{}'"
BLOCKED = "pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'"


@pytest.fixture(scope="module", params=["sqlalchemy+asyncpg", "sqlalchemy+psycopg2", "gunicorn"])
def route(request: pytest.FixtureRequest) -> Iterator[Route]:
    with Server.start(Database.create(), request.param, sweep_interval=0.2) as server:
        yield Route(server, "/resumable")


class Attempts(ExitStack):
    """Starts overlapping attempts of one operation, and lets them end in any order."""

    def __init__(self, route: Route, ending: str) -> None:
        super().__init__()
        self.route, self.key = route, unique()
        self.steps = f"insert attempt, commit, derive charge, {TURN.format(self.key)}, {ending}"
        self._gates = self.enter_context(route.database.connect())
        self._requests: list[Future[Any]] = []

    def start(self) -> None:
        self._gates.execute("SELECT pg_advisory_lock(%s)", [len(self._requests) + 1])
        blocked = self.route.database.count(BLOCKED)
        self._requests.append(in_background(self.route.post_past_locks, self.key, self.steps))
        wait_until("the attempt", lambda: self.route.database.count(BLOCKED) > blocked)

    def start_after_the_lease(self) -> None:
        self.route.database.pass_time(self.key, "30 seconds")
        self.start()

    def end(self, number: int) -> Any:
        self._gates.execute("SELECT pg_advisory_unlock(%s)", [number])
        return self._requests[number - 1].result()

    def end_too_late(self, number: int) -> None:
        rejected = self.route.server.metric("oncekey_fenced_writes_total")
        self.end(number)
        wait_until("the rejection", lambda: self.route.server.metric("oncekey_fenced_writes_total") > rejected)


@pytest.mark.parametrize("ending", ["crash", "return 500", "raise 503", "return 429"])
def test_failure_leaves_the_operation_open_for_any_number_of_retries(route: Route, ending: str) -> None:
    key, steps = unique(), f"insert attempt, commit, {ending}"
    responses = [route.post(key, steps) for _ in range(7)]
    assert not any(is_replay(response) or "oncekey-problem" in response.headers for response in responses)
    assert (route.database.record(key), len(route.database.entries(key))) == ("unknown", 7)


def test_only_the_retry_window_limits_the_attempts(route: Route) -> None:
    key = unique()
    route.post(key, "return 502")
    route.database.pass_time(key, "22 hours")
    assert problem(route.post_past_locks(key, "return 502")) == (502, None)
    route.database.pass_time(key, "1 hour")
    assert problem(route.post_past_locks(key, "return 502")) == (504, "outcome-unknown")


def test_rejection_of_a_first_attempt_is_final(route: Route) -> None:
    key = unique()
    assert [is_replay(route.post(key, "raise 402")) for _ in range(2)] == [False, True]


def test_rejection_after_a_derived_key_is_final_only_if_it_says_so(route: Route) -> None:
    key = unique()
    responses = [route.post(key, "derive charge, raise 404") for _ in range(2)]
    assert [(response.status_code, is_replay(response)) for response in responses] == [(404, False)] * 2
    operation_id = responses[0].headers["oncekey-operation-id"]
    lines = route.server.log().splitlines()
    assert any(operation_id in line and "Oncekey-Outcome: completed" in line for line in lines)
    key, steps = unique(), "derive charge, header Oncekey-Outcome:completed, return 404"
    assert [is_replay(route.post(key, steps)) for _ in range(2)] == [False, True]


@pytest.mark.parametrize(("steps", "other"), [("", (201, None)), ("derive charge, ", (409, "key-reused"))])
def test_refusal_frees_the_key_for_another_request_only_before_a_step(route: Route, steps: str, other: object) -> None:
    key = unique()
    assert not any(is_replay(route.post(key, f"{steps}return 403")) for _ in range(2))
    assert problem(route.post(key, "return 201")) == other


@pytest.mark.parametrize(
    ("ending", "state"),
    [
        ("return 402", "unknown"),
        ("return 401", "unknown"),
        ("return 303", "completed"),
        ("header Oncekey-Outcome:completed, return 402", "completed"),
    ],
)
def test_later_attempt_is_final_only_if_it_succeeds_or_says_so(route: Route, ending: str, state: str) -> None:
    with Attempts(route, ending) as attempts:
        attempts.start()
        attempts.start_after_the_lease()
        assert attempts.end(2).status_code == int(ending[-3:])
        route.database.wait_for_record(attempts.key, state)
        attempts.end(1)


@pytest.mark.parametrize(("winner", "loser"), [(1, 2), (2, 1)])
def test_first_success_of_any_attempt_is_the_response(route: Route, winner: int, loser: int) -> None:
    takeovers, rejected = (route.server.metric(f"oncekey_{name}_total") for name in ("takeovers", "fenced_writes"))
    with Attempts(route, "return 201") as attempts:
        attempts.start()
        attempts.start_after_the_lease()
        success = attempts.end(winner)
        route.database.wait_for_record(attempts.key, "completed")
        finished = route.server.metric("oncekey_overhead_duration_seconds_count")
        assert attempts.end(loser).json()["provider_key"] == success.json()["provider_key"]
        wait_until("the write", lambda: route.server.metric("oncekey_overhead_duration_seconds_count") > finished)
    assert route.post(attempts.key, attempts.steps).content == success.content
    assert route.server.metric("oncekey_takeovers_total") == takeovers + 1
    assert route.server.metric("oncekey_fenced_writes_total") == rejected


@pytest.mark.parametrize("is_used_again", [False, True])
def test_late_success_changes_neither_a_resolution_nor_a_later_use(route: Route, is_used_again: bool) -> None:
    with Attempts(route, "return 201") as attempts:
        attempts.start()
        route.database.pass_time(attempts.key, "30 seconds")
        resolve = "SELECT oncekey.resolve(id, claim_no, 'completed', 'test', 'test', 409) FROM oncekey.idempotency_keys"
        assert route.database.execute(f"{resolve} WHERE idempotency_key = %s", attempts.key) == [(True,)]
        if is_used_again:
            route.database.pass_time(attempts.key, "49 hours")
            attempts.start()
        attempts.end_too_late(1)
        assert route.database.record(attempts.key) == ("processing" if is_used_again else "completed")


def test_waiter_goes_on_where_a_failed_attempt_stopped(route: Route) -> None:
    key, steps = unique(), "insert attempt, commit, wait, return 502"
    with route.database.gate() as wait_for_handler:
        first = in_background(route.post, key, steps)
        wait_for_handler()
        second = in_background(route.post, key, steps)
        wait_until("the waiter", lambda: route.server.metric("oncekey_waiters") == 1)
    assert problem(first.result()) == problem(route.retry_if_fastapi(second.result())) == (502, None)
    assert len(route.database.entries(key)) == 2


def test_unknown_outcome_of_an_at_most_once_attempt_is_not_resumed(route: Route) -> None:
    """The route has changed its mode since the first request, whose handler may not have been safe to repeat."""
    key = unique()
    route.post(key, "return 502")
    route.database.execute("UPDATE oncekey.idempotency_keys SET first_token = NULL WHERE idempotency_key = %s", key)
    assert problem(route.post_past_locks(key, "return 502")) == (504, "outcome-unknown")


def test_open_operation_is_reported_only_after_15_minutes(route: Route) -> None:
    young, old = keys = unique(), unique()
    ids = [route.post(key, "return 502").headers["oncekey-operation-id"] for key in keys]
    route.database.pass_time(young, "14 minutes")
    route.database.pass_time(old, "15 minutes")
    wait_until("the error", lambda: f"operation {ids[1]} on /resumable has an unknown" in route.server.log())
    assert ids[0] not in route.server.log()
