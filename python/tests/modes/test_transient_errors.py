"""A 4xx that follows a transient database error is not recorded, unless writes survive (protocol rule Q11)."""

from collections.abc import Iterator

import pytest

from tests.support.harness import (
    FASTAPI_DRIVERS,
    Database,
    Route,
    Server,
    in_background,
    is_replay,
    unique,
    wait_until,
)

DJANGO_PATHS = ["/transactional", "/transactional/atomic", "/listed/atomic"]
LISTED = {"paths": ["/listed/"], "scope": "django_app.account", "mode": "atomic_requests"}

TIME_OUT = "sql SET LOCAL lock_timeout = 1, wait"
DISCONNECT = "sql SELECT pg_terminate_backend(pg_backend_pid())"


@pytest.fixture(scope="module")
def database() -> Database:
    return Database.create()


@pytest.fixture(scope="module")
def django(database: Database) -> Iterator[Server]:
    with Server.start(database, "gunicorn", **LISTED) as server:
        yield server


@pytest.fixture(scope="module", params=[*FASTAPI_DRIVERS, *(pytest.param(p, id=f"django{p}") for p in DJANGO_PATHS)])
def route(request: pytest.FixtureRequest, database: Database) -> Iterator[Route]:
    if request.param in DJANGO_PATHS:
        yield Route(request.getfixturevalue("django"), request.param)
        return
    with Server.start(database, request.param) as server:
        yield Route(server, "/transactional")


def retry_succeeds_after_a_lock_timeout(route: Route, ending: str) -> None:
    key, steps = unique(), f"on-error {ending}, insert a, {TIME_OUT}"
    with route.database.gate():
        assert route.post(key, steps).status_code == 400
    assert (route.post(key, steps).status_code, route.database.entries(key)) == (201, ["a"])


def test_retry_succeeds_after_a_lock_timeout(route: Route) -> None:
    retry_succeeds_after_a_lock_timeout(route, "raise 400")
    # With these drivers, oncekey sees an error only as the cause of an exception.
    if route.server.kind not in ("asyncpg", "psycopg", "psycopg-async"):
        retry_succeeds_after_a_lock_timeout(route, "return 400")


@pytest.mark.parametrize("ending", ["raise 400", "return 400"])
def test_4xx_after_a_lost_connection_is_not_recorded(route: Route, ending: str) -> None:
    key = unique()
    assert route.post(key, f"on-error {ending}, insert a, {DISCONNECT}").status_code >= 400
    assert (route.database.record(key), route.database.entries(key)) == (None, [])


def retry_succeeds_after_a_deadlock(route: Route) -> None:
    lock = "sql SELECT pg_advisory_xact_lock({})".format
    orders = {unique(): f"on-error raise 409, insert a, {lock(a)}, wait, {lock(b)}" for a, b in [(2, 3), (3, 2)]}
    with route.database.gate() as count_blocked:
        requests = [in_background(route.post, *order) for order in orders.items()]
        wait_until("both orders to hold their first lock", lambda: count_blocked() == 2)
    assert sorted(request.result().status_code for request in requests) == [201, 409]
    for key, steps in orders.items():
        assert (route.post(key, steps).status_code, route.database.entries(key)) == (201, ["a"])


def test_retry_succeeds_after_a_deadlock(route: Route) -> None:
    retry_succeeds_after_a_deadlock(route)


@pytest.mark.ci
@pytest.mark.parametrize("kind", ["sqlalchemy+psycopg2", "gunicorn"])
def test_retry_succeeds_behind_pgbouncer(database: Database, kind: str) -> None:
    with Server.start(database.through_pgbouncer(), kind) as server:
        route = Route(server, "/transactional")
        route.database = database
        retry_succeeds_after_a_deadlock(route)
        retry_succeeds_after_a_lock_timeout(route, "return 400")


@pytest.mark.parametrize("ending", ["raise 409", "return 409"])
def test_4xx_after_a_violated_constraint_is_recorded(route: Route, ending: str) -> None:
    key, steps = unique(), f"on-error {ending}, sql INSERT INTO taken VALUES ('taken')"
    first, retry = route.post(key, steps), route.post(key, steps)
    assert (first.status_code, retry.status_code, is_replay(retry)) == (409, 409, True)


@pytest.mark.parametrize("steps", ["cache-error, return 400", "cache-error, raise 400", "mysql-deadlock"])
def test_4xx_after_an_error_of_another_kind_of_database_is_recorded(route: Route, steps: str) -> None:
    key = unique()
    first, retry = route.post(key, steps), route.post(key, steps)
    assert (first.status_code, retry.status_code, is_replay(retry)) == (400, 400, True)


def test_returned_500_after_an_error_of_another_kind_of_database_is_recorded(django: Server) -> None:
    key = unique()
    django.post("/listed/atomic", key, "cache-error, return 500")
    assert django.database.record(key) == "completed"


@pytest.mark.parametrize("ending", ["raise 409", "return 409"])
def test_write_elsewhere_makes_a_4xx_final_only_in_atomic_requests_mode(route: Route, ending: str) -> None:
    key = unique()
    steps = f"elsewhere INSERT INTO taken VALUES (gen_random_uuid() || '{key}'), on-error {ending}, {TIME_OUT}"
    with route.database.gate():
        first, retry = route.post(key, steps), route.post(key, steps)
    # With these drivers, oncekey does not see the transient error behind a returned response.
    is_unseen = ending == "return 409" and route.server.kind in ("asyncpg", "psycopg", "psycopg-async")
    is_final = is_unseen or route.path == "/listed/atomic"
    assert (first.status_code, retry.status_code, is_replay(retry)) == (409, 409, is_final)
    assert route.database.count("taken WHERE name LIKE %s", f"%{key}") == (1 if is_final else 2)


def test_retry_runs_after_a_read_elsewhere(route: Route) -> None:
    key = unique()
    assert route.post(key, "elsewhere SELECT 1, on-error raise 409, deadlock").status_code == 409
    assert route.database.record(key) is None


@pytest.mark.parametrize("ending", ["raise 423", "return 409"])
def test_retry_succeeds_once_a_busy_resource_is_free(route: Route, ending: str) -> None:
    key, slot = unique(), unique()
    route.database.execute("INSERT INTO taken VALUES (%s)", slot)
    check = f"sql SELECT 1 / (1 - count(*)) FROM taken WHERE name = '{slot}'"
    steps = f"header Retry-After:1, on-error {ending}, {check}, insert a"
    assert route.post(key, steps).status_code == int(ending[-3:])
    route.database.execute("DELETE FROM taken WHERE name = %s", slot)
    assert (route.post(key, steps).status_code, route.database.entries(key)) == (201, ["a"])


@pytest.mark.parametrize("path", DJANGO_PATHS)
@pytest.mark.parametrize(
    ("steps", "entries"), [("insert lockout", ["lockout"]), ("task", ["task saw 0"]), ("sql SELECT 1", [])]
)
def test_django_records_a_busy_response_only_if_writes_survive(
    django: Server, path: str, steps: str, entries: list[str]
) -> None:
    key, steps = unique(), f"{steps}, header Retry-After:1, return 423"
    first, retry = django.post(path, key, steps), django.post(path, key, steps)
    assert (first.status_code, retry.status_code, is_replay(retry)) == (423, 423, bool(entries))
    assert django.database.entries(key) == entries


def test_declared_outcome_is_recorded(route: Route) -> None:
    key, steps = unique(), "header Oncekey-Outcome:completed, on-error return 409, deadlock"
    first, retry = route.post(key, steps), route.post(key, steps)
    assert (first.status_code, retry.status_code, is_replay(retry)) == (409, 409, True)


@pytest.mark.parametrize("path", DJANGO_PATHS)
@pytest.mark.parametrize(
    ("steps", "entries"),
    [
        ("caught deadlock_detected, return 400", None),
        ("insert a, caught deadlock_detected, raise 400", None),
        ("insert a, caught deadlock_detected, discard, return 400", None),
        ("insert a, caught deadlock_detected, return 400", ["a"]),
        ("caught deadlock_detected, insert a, return 400", ["a"]),
        ("task, caught deadlock_detected, return 400", ["task saw 0"]),
    ],
)
def test_django_records_a_4xx_whose_writes_survive(
    django: Server, path: str, steps: str, entries: list[str] | None
) -> None:
    key = unique()
    first, retry = django.post(path, key, steps), django.post(path, key, steps)
    assert (first.status_code, retry.status_code, is_replay(retry)) == (400, 400, entries is not None)
    assert django.database.entries(key) == (entries or [])


@pytest.mark.parametrize("path", DJANGO_PATHS)
@pytest.mark.parametrize("ending", ["raise 400", "return 400"])
def test_only_atomic_requests_mode_records_a_4xx_after_a_write_to_another_database(
    django: Server, path: str, ending: str
) -> None:
    key = unique()
    django.post(path, key, f"elsewhere DELETE FROM children, caught deadlock_detected, {ending}")
    assert django.database.record(key) == ("completed" if path == "/listed/atomic" else None)


@pytest.mark.parametrize("path", DJANGO_PATHS)
def test_write_survives_although_its_table_shares_a_schema_with_oncekey(django: Server, path: str) -> None:
    key, table = unique(), f'oncekey."{unique()}"'
    django.database.execute(f"CREATE TABLE {table} (id serial PRIMARY KEY); GRANT ALL ON {table} TO PUBLIC")
    for _ in range(2):
        django.post(path, key, f"caught deadlock_detected, sql INSERT INTO {table} VALUES (1), return 400")
    assert (django.database.record(key), django.database.execute(f"SELECT id FROM {table}")) == ("completed", [(1,)])
