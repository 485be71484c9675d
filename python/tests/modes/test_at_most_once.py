"""At-most-once routes, on every framework and driver."""

import pytest

from tests.support.harness import Route, in_background, is_replay, problem, unique, wait_until


def test_handler_keeps_exactly_what_it_would_without_oncekey(at_most_once: Route) -> None:
    for steps in [
        "insert a, commit, insert b, commit, insert c",
        "insert a, rollback, insert b",
        "insert a, nested b, insert c",
        "insert declined, commit, insert order, raise 402",
        "insert a, return 409",
        "insert a, commit, violate, rollback, insert b",
        "insert a, commit, violate, raise 409",
        "insert a, commit, insert b, return 500",
        "insert a, commit, insert b, crash",
    ]:
        key, plain_key = unique(), unique()
        plain = at_most_once.server.post("/plain", plain_key, steps)
        first, retry = at_most_once.post(key, steps), at_most_once.post(key, steps)
        assert (first.status_code, retry.status_code) == (plain.status_code, plain.status_code), steps
        assert (retry.content, is_replay(retry)) == (first.content, True), steps
        wait_until("the end of all transactions", lambda: at_most_once.database.open_transactions() == 0)
        assert at_most_once.database.entries(key) == at_most_once.database.entries(plain_key), steps


def test_claim_and_commits_are_visible_while_the_handler_runs(at_most_once: Route) -> None:
    key = unique()
    with at_most_once.database.gate() as wait_for_handler:
        request = in_background(at_most_once.post, key, "insert order, commit, wait")
        wait_for_handler()
        assert (at_most_once.database.record(key), at_most_once.database.entries(key)) == ("processing", ["order"])
        assert problem(at_most_once.post(key, "insert other")) == (409, "key-reused")
    assert request.result().status_code == 201


@pytest.mark.parametrize("ending", ["return 502", "return 503", "header Oncekey-Outcome:unknown, return 200"])
def test_unknown_outcome_is_delivered_and_then_held(at_most_once: Route, ending: str) -> None:
    key, steps = unique(), f"insert order, commit, {ending}"
    first, retry = at_most_once.post(key, steps), at_most_once.post(key, steps)
    assert problem(first) == (int(ending[-3:]), None)
    assert (problem(retry), retry.headers.get("retry-after")) == ((504, "outcome-unknown"), None)
    assert (at_most_once.database.record(key), at_most_once.database.entries(key)) == ("unknown", ["order"])


def test_failed_record_keeps_its_fingerprint_but_a_released_one_does_not(at_most_once: Route) -> None:
    failed, released = unique(), unique()
    at_most_once.post(failed, "return 429")
    at_most_once.post(released, "return 401")
    assert problem(at_most_once.post(failed, "insert order")) == (409, "key-reused")
    assert at_most_once.post(released, "insert order").status_code == 201


def test_handler_that_outlives_its_lease_still_records_its_response(at_most_once: Route) -> None:
    key, steps = unique(), "insert order, wait"
    with at_most_once.database.gate() as wait_for_handler:
        first = in_background(at_most_once.post, key, steps)
        wait_for_handler()
        at_most_once.database.pass_time(key, "5 minutes")
        assert problem(at_most_once.post(key, steps)) == (504, "outcome-unknown")
    at_most_once.database.wait_for_record(key, "completed")
    assert at_most_once.post(key, steps).content == first.result().content


def test_handler_whose_claim_was_replaced_responds_but_records_nothing(at_most_once: Route) -> None:
    key, before = unique(), at_most_once.server.metric("oncekey_fenced_writes_total")
    with at_most_once.database.gate() as wait_for_handler:
        first = in_background(at_most_once.post, key, "wait")
        wait_for_handler()
        replace = "UPDATE oncekey.idempotency_keys SET token = uuid_send(gen_random_uuid()) WHERE idempotency_key = %s"
        at_most_once.database.execute(replace, key)
    assert first.result().status_code == 201
    wait_until("the fenced write", lambda: at_most_once.server.metric("oncekey_fenced_writes_total") == before + 1)
    assert at_most_once.database.record(key) == "processing"


def test_commit_that_fails_after_the_handler_is_never_replayed_as_a_success(at_most_once: Route) -> None:
    """FastAPI's dependency commits after the response, and Django's view before it (P13)."""
    key, steps = unique(), "insert order, orphan"
    at_most_once.post(key, steps)
    assert at_most_once.post(key, steps).status_code in (500, 504)
    assert at_most_once.database.entries(key) == []
