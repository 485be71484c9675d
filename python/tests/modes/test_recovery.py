"""After each kind of failure, the client guide's `requests` client ends as `docs/internals/testing.md` says.

With `ONCEKEYTEST_TIER=full`, every lease, timeout and pause takes its real time. Otherwise the client skips its
pauses, the records of dead workers age instead, and the two timeouts come early.
"""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple

import pytest
import requests
from urllib3 import Retry

from tests.support.clients import Clock, documented_client
from tests.support.docs import DOCS, samples
from tests.support.harness import IS_FULL, Database, Server, in_background, is_replay, unique, wait_until

pytestmark = pytest.mark.ci

# The names in `apps/failures.py`, and their rows in the table.
FAILURES = {
    "kill_before_commit": "`kill -9` before the commit",
    "kill_after_commit": "`kill -9` after the commit",
    "worker_timeout": "gunicorn's worker timeout",
    "lost_connection": "Lost database connections",
    "deadlock": "A deadlock",
    "exception": "An exception",
    "outage": "15 seconds of raised 503s",
    "client_timeout": "The client times out",
}
FATAL_TO_THE_WORKER = ("kill_before_commit", "kill_after_commit", "worker_timeout")
OUTAGE_SECONDS = 15

COLUMNS = {
    "at-most-once": "At-most-once",
    "resumable": "Resumable",
    "transactional": "Transactional",
    "atomic_requests": "Django's `atomic_requests`",
}


class Result(NamedTuple):
    answer: str
    """What the client ended with."""

    orders: int

    def __str__(self) -> str:
        return f"{self.answer}, {self.orders} order{'' if self.orders == 1 else 's'}"


def documented_results(mode: str) -> dict[str, str]:
    page = (DOCS / "internals/testing.md").read_text()
    section = page.split("# Recovery after a failure\n")[1].split("\n#")[0]
    head, _, *rows = [line.strip("| ").split(" | ") for line in section.splitlines() if line.startswith("|")]
    return {row[0]: row[head.index(COLUMNS[mode])] for row in rows}


def start(framework: str, mode: str, worker_timeout: int = 300) -> Server:
    """Django's workers are synchronous, so a retry that overlaps with its first attempt needs a second one."""
    database = Database.create()
    database.execute("CREATE TABLE failures (key text, name text, id serial)")
    command = ["gunicorn", f"{framework}_recovery:app", "--bind", "fd://{fd}", "--preload", "--no-control-socket"]
    command += ["--timeout", str(worker_timeout)]
    command += ["--workers", "2"] if framework == "django" else ["--worker-class", "uvicorn.workers.UvicornWorker"]
    return Server(database, command, {"MODE": mode}, ready_path="/health")


def place_order(server: Server, failure: str) -> Result:
    database, key = server.database, unique()
    database.execute("INSERT INTO failures VALUES (%s, %s)", key, failure)

    def after_pause(seconds: float) -> None:
        if failure in FATAL_TO_THE_WORKER and not IS_FULL:
            # A retry would wait in real time until the claim is 10 seconds old.
            database.pass_time(key, f"{max(seconds, 10)} seconds")
        elif failure == "outage" and sum(clock.pauses) >= OUTAGE_SECONDS:
            database.execute("DELETE FROM failures WHERE key = %s", key)
        elif failure == "client_timeout" and len(clock.pauses) >= 2 and not is_pending():
            gate.close()  # The first attempt has outlasted a retry.

    def is_pending() -> bool:
        return database.count("failures WHERE key = %s", key) > 0

    clock = Clock(after_pause)
    send_once = documented_client(clock)
    url = str(server.client.base_url.join("/orders"))
    request = requests.Request("POST", url, headers={"Authorization": "Bearer alice"}, json={"amount": 1200})
    arguments = {"timeout": 1} if failure == "client_timeout" and not IS_FULL else {}
    with database.connect() as gate, requests.Session() as session:
        gate.execute("SELECT pg_advisory_lock(1)")
        outcome, reason, response = send_once(session, request, key, **arguments)

    assert outcome in ("success", "unconfirmed"), reason
    assert response is not None, reason
    order_id, answer = (response.json()["id"], "Success") if outcome == "success" else (None, describe(response))
    assert clock.pauses, f"{failure} did not make the client retry"
    assert failure == "outage" or not is_pending(), f"{failure} did not happen"
    assert failure != "deadlock" or "deadlock detected" in server.log()
    # An attempt whose client has disconnected could still add an order. This lock waits for it.
    database.execute("BEGIN; LOCK TABLE entries IN SHARE MODE; COMMIT")
    orders = [row[0] for row in database.execute("SELECT id FROM entries WHERE tag = %s", key)]
    assert order_id is None or order_id in orders
    print(f"{failure}: {answer} after {len(clock.pauses)} retries, with {sum(clock.pauses)} seconds of pauses")
    return Result(answer, len(orders))


def describe(response: requests.Response) -> str:
    if is_replay(response):
        return f"Replayed {response.status_code}"
    return f"`{response.headers.get('Oncekey-Problem', response.status_code)}`"


def run_failures(framework: str, mode: str) -> list[Result]:
    if not IS_FULL:
        with start(framework, mode) as server:
            return [place_order(server, failure) for failure in FAILURES]

    def run_on_own_server(failure: str) -> Result:
        # The worker's timeout must come before the client's, and only where it is the failure.
        with start(framework, mode, worker_timeout=20 if failure == "worker_timeout" else 300) as server:
            result = place_order(server, failure)
            assert ("WORKER TIMEOUT" in server.log()) == (failure == "worker_timeout")
            return result

    with ThreadPoolExecutor(len(FAILURES)) as threads:
        return list(threads.map(run_on_own_server, FAILURES))


def keeps_promise(mode: str, result: Result) -> bool:
    return result.orders <= 1 if mode == "at-most-once" else result == Result("Success", 1)


@pytest.fixture(autouse=True)
def no_proxy(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("no_proxy", "127.0.0.1")


@pytest.mark.parametrize(
    ("framework", "mode"),
    [("fastapi", mode) for mode in COLUMNS if mode != "atomic_requests"] + [("django", mode) for mode in COLUMNS],
)
def test_retries_end_as_documented(framework: str, mode: str) -> None:
    results = dict(zip(FAILURES.values(), run_failures(framework, mode), strict=True))
    assert {row: result for row, result in results.items() if not keeps_promise(mode, result)} == {}
    assert {row: str(result) for row, result in results.items()} == documented_results(mode)


@pytest.mark.parametrize("framework", ["fastapi", "django"])
def test_control_without_oncekey_breaks_every_promise(framework: str) -> None:
    with start(framework, "unprotected") as server:
        result = place_order(server, "kill_after_commit")
    assert result == Result("`201`", 2)  # Without an operation ID, the client does not trust the success.
    assert not any(keeps_promise(mode, result) for mode in COLUMNS)


def post_with_urllib3(server: Server, key: str) -> Callable[[], requests.Response]:
    """Returns a function that places the order with the sample of the retry libraries' guide."""
    names: dict[str, Any] = {}
    exec(samples(DOCS / "clients/retry-libraries.md", "Retry libraries")[0], names)
    names["session"].headers["Authorization"] = "Bearer alice"
    return lambda: names["post"](str(server.client.base_url.join("/orders")), key, {"amount": 1200})


@pytest.mark.parametrize("framework", ["fastapi", "django"])
@pytest.mark.parametrize("failure", ["kill_before_commit", "kill_after_commit"])
def test_retry_library_finishes_a_resumable_order(
    framework: str, failure: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    with start(framework, "resumable") as server:
        database, key, statuses = server.database, unique(), []
        database.execute("INSERT INTO failures VALUES (%s, %s)", key, failure)

        def age_the_claim(retry: Retry, response: Any = None) -> None:
            statuses.append(response and response.status)
            database.pass_time(key, "11 seconds")

        monkeypatch.setattr(Retry, "sleep", age_the_claim)
        response = post_with_urllib3(server, key)()
        assert (response.status_code, database.entries(key)) == (201, ["order"])
        assert statuses[:2] == [None, 503]


@pytest.mark.parametrize("framework", ["fastapi", "django"])
def test_retry_library_gets_a_slow_order(framework: str, monkeypatch: pytest.MonkeyPatch) -> None:
    with start(framework, "at-most-once") as server, server.database.connect() as gate:
        database, key = server.database, unique()
        database.execute("INSERT INTO failures VALUES (%s, 'client_timeout')", key)
        gate.execute("SELECT pg_advisory_lock(1)")
        first = in_background(post_with_urllib3(server, key))
        wait_until("the handler", lambda: not database.count("failures"))
        database.pass_time(key, "11 seconds")  # The duplicate would otherwise wait for ten seconds.
        sleep = Retry.sleep
        monkeypatch.setattr(Retry, "sleep", lambda *arguments: (gate.close(), sleep(*arguments)))
        duplicate = post_with_urllib3(server, key)()
        gate.close()
        assert (duplicate.status_code, duplicate.content) == (201, first.result().content)
        assert database.entries(key) == ["order"]
