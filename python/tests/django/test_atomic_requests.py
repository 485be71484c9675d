"""Django's mode `atomic_requests`, against plain `ATOMIC_REQUESTS`."""

from collections.abc import Iterator

import pytest

from tests.support.harness import Database, Route, Server, in_background, is_replay, problem, unique, wait_until


@pytest.fixture(scope="module", params=["gunicorn", "uvicorn"])
def route(request: pytest.FixtureRequest) -> Iterator[Route]:
    """Sentry wraps every view, and so changes what Django seems to do with it."""
    options = {"paths": ["/listed/"], "scope": "django_app.account", "mode": "atomic_requests", "require_key": False}
    with Server.start(Database.create(), request.param, sentry=True, comment_sql=True, **options) as server:
        yield Route(server, "/listed/atomic")


@pytest.mark.parametrize(
    ("ending", "is_recorded"),
    [
        ("nested b", True),
        ("task", True),
        ("failing-task", True),
        ("deadlocking-task", True),
        ("return 402", True),
        ("return 500", True),
        ("return 502", True),
        ("return 408", False),
        ("return 429", False),
        ("return 403", False),
        ("header Oncekey-Outcome:failed, return 200", False),
        ("header Oncekey-Outcome:unknown, return 200", True),
        ("header Oncekey-Outcome:done, return 200", True),
        ("task, raise 402", True),
        ("raise 403", False),
        ("raise 503", False),
        ("crash", False),
        ("orphan", False),
        ("discard, return 200", True),
        ("discard, return 500", False),
        ("violate, return 409", True),
        ("violate, return 201", False),
        ("violate-orm, return 409", True),
        ("violate-orm, return 201", False),
        ("violate-orm, return 302", False),
        ("unsendable, return 201", False),
        ("discard, lazy 400", True),
        ("writing-template 200", True),
        ("discard, writing-template 200", True),
        ("discard, writing-template 500", False),
        ("violate-orm, writing-template 409", True),
        ("sql SET TRANSACTION READ ONLY", True),
        ("handled 500", True),  # The project's exception handler does not call `set_rollback`.
        ("task, template", True),
        ("template SELECT 1 / 0", True),
        ("template save", True),
    ],
)
@pytest.mark.parametrize("comment", [None, "yes"])
def test_view_keeps_what_it_would_without_oncekey(
    route: Route, ending: str, is_recorded: bool, comment: str | None
) -> None:
    key, plain_key, steps = unique(), unique(), f"insert a, {ending}"
    plain = route.server.post("/plain/atomic", plain_key, steps)
    first = route.server.post(route.path, key, steps, x_comment=comment)
    assert first.status_code == plain.status_code
    assert route.database.entries(key) == route.database.entries(plain_key)
    assert route.database.record(key) == ("completed" if is_recorded else None)
    assert is_replay(route.post(key, steps)) == is_recorded


@pytest.mark.parametrize(
    ("steps", "is_recorded"),
    [
        ("return 503", False),
        ("sql SELECT FROM taken FOR UPDATE, return 503", False),
        ("nested a, return 503", False),
        ("elsewhere SELECT 1, return 503", False),
        ("elsewhere DELETE FROM children, return 503", True),
        ("insert a, return 503", True),
        ("sql CREATE TEMPORARY TABLE scratch () ON COMMIT DROP, return 503", True),
        ("task, return 503", True),
        ("writing-template 503", True),
        ("header Oncekey-Outcome:completed, return 503", True),
        ("return 502", True),
        ("return 504", True),
        ("return 500", True),
        ("caught deadlock_detected, return 500", False),
        ("caught unique_violation, return 500", True),
        ("insert a, caught deadlock_detected, return 500", True),
        ("caught deadlock_detected, insert a, return 500", True),
        ("task, caught deadlock_detected, return 500", True),
        ("elsewhere DELETE FROM children, caught deadlock_detected, return 500", True),
    ],
)
def test_returned_5xx_frees_the_key_only_if_the_view_wrote_nothing(route: Route, steps: str, is_recorded: bool) -> None:
    key, errors = unique(), route.server.metric("oncekey_recorded_errors_total")
    assert route.post(key, steps).status_code >= 500
    assert route.database.record(key) == ("completed" if is_recorded else None)
    assert route.server.metric("oncekey_recorded_errors_total") == errors + is_recorded


def test_retry_finishes_a_transfer_whose_view_caught_a_deadlock(route: Route) -> None:
    transfers = {unique(): "transfer 2 3", unique(): "transfer 3 2"}
    with route.database.gate() as count_blocked:
        requests = [in_background(route.post, *transfer) for transfer in transfers.items()]
        wait_until("both transfers to hold their first lock", lambda: count_blocked() == 2)
    assert sorted(request.result().status_code for request in requests) == [201, 500]
    for key, steps in transfers.items():
        assert (route.post(key, steps).status_code, route.database.entries(key)) == (201, ["transfer"])


@pytest.mark.parametrize("failure", ["template", "template SELECT 1 / 0"])
def test_failed_rendering_that_asks_for_a_retry_leaves_nothing_to_repeat(route: Route, failure: str) -> None:
    key = unique()
    assert route.post(key, f"insert a, task, {failure}", x_retry="later").status_code == 503
    assert (route.database.entries(key), route.database.record(key)) == ([], None)


def test_success_whose_writes_are_lost_is_unconfirmed_and_logged(route: Route) -> None:
    response = route.server.post("/listed/function", unique(), "violate-orm")
    assert (response.status_code, response.headers.get("Oncekey-Operation-Id")) == (201, None)
    wait_until("the warning", lambda: "/listed/function reported success after a database error" in route.server.log())


def test_claim_shares_the_transaction_of_the_view(route: Route) -> None:
    key, steps = unique(), "insert a, wait"
    with route.database.gate() as wait_for_handler:
        first = in_background(route.post, key, steps)
        wait_for_handler()
        assert route.database.record(key) is None
        second = in_background(route.post, key, steps)
        wait_until("the waiter", lambda: route.server.metric("oncekey_waiters") == 1)
        route.database.execute(
            "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity "
            "WHERE datname = current_database() AND wait_event = 'advisory'"
        )
    assert (first.result().status_code, second.result().status_code) == (500, 201)
    assert route.database.entries(key) == ["a"]


def test_view_that_sets_its_isolation_level_is_told_to_be_at_most_once(route: Route) -> None:
    key, steps = unique(), "sql SET TRANSACTION ISOLATION LEVEL SERIALIZABLE"
    assert route.server.post("/listed/function", key, steps).status_code == 500
    wait_until("the error", lambda: '@idempotent(mode="at_most_once")' in route.server.log())
    # A request without a key or a caller does not get oncekey's transaction.
    for headers in ({"idempotency_key": None}, {"x_account": None}):
        assert route.server.post("/listed/function", key, f"{steps}, derive a", **headers).status_code == 201


@pytest.mark.parametrize("path", ["/listed/non-atomic", "/listed/decorated"])
def test_non_atomic_or_decorated_view_stays_at_most_once(route: Route, path: str) -> None:
    key = unique()
    route.server.post(path, key, "return 502")
    assert problem(route.server.post(path, key, "return 502")) == (504, "outcome-unknown")


@pytest.mark.parametrize("path", ["/listed/function", "/transactional/function"])
def test_view_that_middleware_retries_after_a_deadlock_commits_once(route: Route, path: str) -> None:
    route, key, steps = Route(route.server, path), unique(), "insert a, deadlock"
    with route.database.gate() as wait_for_handler:
        first = in_background(lambda: route.post(key, steps, x_retry="insert b, wait"))
        wait_for_handler()
        duplicate = in_background(lambda: route.post(key, steps, x_retry="insert b"))
        wait_until("the duplicate", lambda: duplicate.done() or route.server.metric("oncekey_waiters"))
    assert (first.result().status_code, first.result().json()) == (201, duplicate.result().json())
    assert route.database.entries(key) == ["b"]


def test_deadlock_that_nobody_retries_frees_the_key_and_keeps_the_error_log(route: Route) -> None:
    key = unique()
    assert route.server.post("/listed/function", key, "insert a, deadlock", x_retry="give up").status_code == 500
    assert (route.database.entries(key), route.database.record(key)) == (["error log"], None)
