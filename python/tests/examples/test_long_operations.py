"""The example's long operations end once, wherever the server or the worker is killed.

With `ONCEKEYTEST_TIER=full`, one test sends 100 operations and kills each process ten times. It then leaves the clock
alone, so the example must find its stalled jobs in real time.
"""

import os
import random
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import Future, as_completed
from contextlib import ExitStack, suppress
from itertools import islice

import httpx
import pytest

from tests.support.examples import EXAMPLES, worker_id
from tests.support.faults import holding, kill
from tests.support.harness import (
    APPS,
    IS_FULL,
    PACKAGE,
    TIMEOUT,
    Database,
    Server,
    gunicorn,
    in_background,
    is_replay,
    unique,
    wait_until,
)

pytestmark = pytest.mark.ci

EXAMPLE = EXAMPLES / "long-operations"
FRAMEWORKS = ["fastapi", "django"]
ROUNDS = 10 if IS_FULL else 2
REPORTS_PER_ROUND = 10
COPIES = 3
MAX_ATTEMPTS = 10  # As in the example.
RECOVERY_SECONDS = 90  # A heartbeat is old after 30 seconds, and the example checks once a minute.

REPORT_JOBS = "procrastinate_jobs WHERE task_name LIKE '%run_report'"
UNFINISHED_JOBS = f"{REPORT_JOBS} AND status IN ('todo', 'doing')"
RECOVERY_JOBS = "procrastinate_jobs WHERE task_name LIKE '%retry_stalled_jobs'"
SESSIONS = "pg_stat_activity WHERE datname = current_database()"


class Service:
    """The example's server and its workers. Each report's key is also its topic."""

    def __init__(self, server: Server, framework: str, environment: dict[str, str]) -> None:
        self.server = server
        self.database = server.database
        self._framework = framework
        self._environment = environment
        self._workers: list[subprocess.Popen[bytes]] = []

    def start_worker(self, **environment: str) -> None:
        options = ["--concurrency=4", "--fetch-job-polling-interval=0.1"]
        command = [sys.executable, "-m", f"long_{self._framework}", "worker", *options]
        environment = {**os.environ, **self._environment, "PGAPPNAME": "worker", **environment}
        self._workers.append(subprocess.Popen(command, cwd=APPS, env=environment))

    def stop_workers(self) -> None:
        """Lets the running jobs finish."""
        for worker in self._workers:
            worker.terminate()
            worker.wait(TIMEOUT)

    def kill_workers(self) -> None:
        while self._workers:
            worker = self._workers.pop()
            worker.kill()
            worker.wait()
        # A dead worker's blocked statement could otherwise still commit.
        sessions = f"{SESSIONS} AND application_name IN ('worker', 'work')"
        self.database.execute(f"SELECT pg_terminate_backend(pid) FROM {sessions}")
        wait_until("the end of the workers' sessions", lambda: self.database.count(sessions) == 0)

    def pass_a_minute(self) -> None:
        """The workers' heartbeats become old, and the next worker to start finds the periodic task due."""
        self.database.execute(
            "UPDATE procrastinate_workers SET last_heartbeat = last_heartbeat - interval '1 minute';"
            "DELETE FROM procrastinate_periodic_defers"
        )

    def post(self, key: str, account: str = "alice") -> httpx.Response:
        headers = {"X-Account-Id": account, "Idempotency-Key": key}
        return self.server.client.post("/reports", json={"topic": key}, headers=headers)

    def submit(self, key: str) -> httpx.Response:
        """Retries as a client would."""

        def attempt() -> httpx.Response | None:
            with suppress(httpx.TransportError):
                response = self.post(key)
                return None if response.status_code in (409, 503) else response
            return None

        return wait_until("an answer", attempt)

    def find(self, accepted: httpx.Response, account: str = "alice") -> httpx.Response:
        return self.server.client.get(accepted.headers["Location"], headers={"X-Account-Id": account})

    def wait_for_jobs(self) -> None:
        wait_until("the end of all jobs", lambda: self.database.count(UNFINISHED_JOBS) == 0, RECOVERY_SECONDS + TIMEOUT)

    def skip_retry_delays(self) -> None:
        def are_jobs_over() -> bool:
            self.database.execute("UPDATE procrastinate_jobs SET scheduled_at = NULL WHERE scheduled_at > now()")
            return self.database.count(UNFINISHED_JOBS) == 0

        wait_until("the end of all jobs", are_jobs_over)

    def effects(self, key: str) -> list[tuple[str, int]]:
        """Returns the status and the number of charges of each report with that topic."""
        charges = "SELECT count(*) FROM charges WHERE report_id = reports.id"
        return self.database.execute(f"SELECT status, ({charges}) FROM reports WHERE topic = %s", key)

    def attempts(self, key: str) -> int:
        """Returns how often the slow work has started."""
        return len(self.database.entries(key))

    def assert_succeeded_once(self, key: str, accepted: httpx.Response) -> None:
        assert self.effects(key) == [("succeeded", 1)]
        expected = {"id": accepted.json()["id"], "status": "succeeded", "content": f"All about {key}"}
        assert self.find(accepted).json() == expected
        retry = self.post(key)
        assert (retry.status_code, retry.content, is_replay(retry)) == (202, accepted.content, True)
        assert retry.headers["Location"] == accepted.headers["Location"]


@pytest.fixture(scope="module", params=FRAMEWORKS)
def running_service(request: pytest.FixtureRequest) -> Iterator[Service]:
    framework, database = request.param, Database.create(install=False)
    directory = EXAMPLE / framework
    environment = {"PYTHONPATH": os.pathsep.join([str(PACKAGE), str(directory)]), "DATABASE_URL": database.url()}
    if framework == "fastapi":
        migrate = ["migrate.py"]
        serve = [*gunicorn("long_fastapi:app"), "--worker-class", "uvicorn.workers.UvicornWorker"]
    else:
        migrate = ["manage.py", "migrate"]
        serve = gunicorn("long_django:application")
    subprocess.run([sys.executable, *migrate], cwd=directory, env={**os.environ, **environment}, check=True)
    with Server(database, [*serve, "--preload"], environment, ready_path="/pid") as server:
        yield Service(server, framework, environment)


@pytest.fixture
def service(running_service: Service) -> Iterator[Service]:
    """Has no reports, no jobs and no worker."""
    yield running_service
    running_service.kill_workers()
    running_service.database.execute("TRUNCATE reports, procrastinate_jobs, procrastinate_workers CASCADE")


def test_only_the_owner_gets_the_status_and_then_the_result(service: Service) -> None:
    key = unique()
    accepted = service.post(key)
    pending = {"id": accepted.json()["id"], "status": "pending", "content": None}
    assert (accepted.status_code, accepted.json()) == (202, pending)
    assert accepted.headers["Location"] == f"/reports/{pending['id']}"
    with service.database.gate() as wait_for_work:
        service.start_worker()
        wait_for_work()
        assert service.post(key).json() == service.find(accepted).json() == pending
        transactions = f"{SESSIONS} AND application_name = 'worker' AND xact_start IS NOT NULL"
        wait_until("slow work without a transaction", lambda: service.database.count(transactions) == 0)
    service.wait_for_jobs()
    service.assert_succeeded_once(key, accepted)
    assert service.find(accepted, "mallory").status_code == 404
    assert service.post(key, "mallory").json()["id"] != pending["id"]


@pytest.mark.parametrize("table", ["reports", "procrastinate_jobs"])
def test_row_job_and_key_commit_together(service: Service, table: str) -> None:
    key, database = unique(), service.database

    def saved() -> tuple[int, int, str | None]:
        return database.count("reports"), database.count(REPORT_JOBS), database.record(key)

    database.execute(
        "CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'refused'; END $$;"
        f"CREATE CONSTRAINT TRIGGER fail_commit AFTER INSERT ON {table} INITIALLY DEFERRED "
        "FOR EACH ROW EXECUTE FUNCTION refuse()"
    )
    try:
        assert service.post(key).is_server_error
    finally:
        database.execute("DROP FUNCTION refuse CASCADE")
    assert saved() == (0, 0, None)
    assert service.post(key).status_code == 202
    assert saved() == (1, 1, "completed")


def test_job_that_raises_is_retried_and_finally_reported_as_failed(service: Service) -> None:
    recovering, failing = f"fails-{MAX_ATTEMPTS - 1}", f"fails-{MAX_ATTEMPTS}"
    accepted = {key: service.post(key) for key in (recovering, failing)}
    service.start_worker()
    service.skip_retry_delays()
    service.assert_succeeded_once(recovering, accepted[recovering])
    assert (service.effects(failing), service.attempts(failing)) == ([("failed", 0)], MAX_ATTEMPTS)
    assert service.find(accepted[failing]).json()["status"] == "failed"


def test_job_that_is_killed_after_its_commit_does_nothing_even_when_its_key_has_expired(service: Service) -> None:
    key = unique()
    accepted = service.post(key)
    with ExitStack() as locks:
        with service.database.gate() as wait_for_work:
            service.start_worker()
            wait_for_work()
            wait_for_acknowledgement = locks.enter_context(
                holding(service.database, f"SELECT FROM {REPORT_JOBS} FOR UPDATE")
            )
        wait_for_acknowledgement()
        service.kill_workers()
    assert service.effects(key) == [("succeeded", 1)]
    assert service.database.count(f"{REPORT_JOBS} AND status = 'doing'") == 1
    service.database.pass_time(accepted.json()["id"], "3 days")
    service.pass_a_minute()
    service.start_worker()
    service.wait_for_jobs()
    service.assert_succeeded_once(key, accepted)
    assert service.attempts(key) == 1


@pytest.mark.parametrize(("earlier_attempts", "effects"), [(0, ("succeeded", 1)), (MAX_ATTEMPTS - 1, ("failed", 0))])
def test_attempt_that_was_taken_for_stalled_adds_no_second_ending(
    service: Service, earlier_attempts: int, effects: tuple[str, int]
) -> None:
    key, database = unique(), service.database
    service.post(key)
    database.execute("UPDATE procrastinate_jobs SET attempts = %s", earlier_attempts)
    with database.gate() as wait_for_work:
        service.start_worker()
        wait_for_work()
        database.execute(f"SELECT procrastinate_retry_job_v2(id, now(), NULL, NULL, NULL) FROM {REPORT_JOBS}")
        wait_until("the next attempt", lambda: service.attempts(key) == 2 or service.effects(key) == [effects])
    service.stop_workers()
    assert service.effects(key) == [effects]


def test_job_finishes_although_a_worker_is_also_killed_while_it_retries_stalled_jobs(service: Service) -> None:
    key, database = unique(), service.database
    accepted = service.post(key)
    with holding(database, "LOCK TABLE charges IN SHARE MODE") as wait_for_charge:
        service.start_worker()
        wait_for_charge()
        service.kill_workers()
    assert service.effects(key) == [("pending", 0)]

    service.pass_a_minute()
    # A new worker removes the dead ones when it starts, which would already wait for the lock below.
    database.execute("DELETE FROM procrastinate_workers")
    with holding(database, f"SELECT FROM {REPORT_JOBS} FOR UPDATE") as wait_for_retry:
        service.start_worker()
        wait_for_retry()
        service.kill_workers()
    assert database.count(f"{RECOVERY_JOBS} AND status = 'doing'") > 0

    service.pass_a_minute()
    service.start_worker()
    service.wait_for_jobs()
    service.assert_succeeded_once(key, accepted)
    wait_until("no stalled recovery", lambda: database.count(f"{RECOVERY_JOBS} AND status = 'doing'") == 0)


class Killer:
    """Each round sends some reports, and kills the server and the worker once.

    Even rounds certainly hit a handler and a job. The others kill at random moments.
    """

    def __init__(self, service: Service, *, has_real_clock: bool = False, **worker_environment: str) -> None:
        self.service = service
        self.database = service.database
        self.requests: dict[str, list[Future[httpx.Response]]] = {}
        self._has_real_clock = has_real_clock
        self._worker_environment = worker_environment

    def run(self, rounds: int) -> None:
        self.service.start_worker(**self._worker_environment)
        for number in range(rounds):
            is_aimed = number % 2 == 0
            with self.database.gate() as wait_for_work:
                self._send_and_kill_server(is_aimed)
                wait_for_work()
                if is_aimed:
                    self.service.kill_workers()
            if not is_aimed:
                time.sleep(random.uniform(0, 0.1))  # Any moment will do, so long as it varies.
                self.service.kill_workers()
            if not self._has_real_clock:
                self.service.pass_a_minute()
            self.service.start_worker(**self._worker_environment)

    def _send_and_kill_server(self, is_aimed: bool) -> None:
        process = worker_id(self.service.server)
        if is_aimed:
            with holding(self.database, "LOCK TABLE reports IN SHARE MODE"):
                requests = self._send()
                inserts = f"{SESSIONS} AND wait_event = 'relation' AND query LIKE 'INSERT INTO %reports%'"
                wait_until("a blocked handler", lambda: self.database.count(inserts))
                kill(process)
        else:
            requests = self._send()
            list(islice(as_completed(requests), random.randint(1, REPORTS_PER_ROUND)))
            kill(process)
        for request in requests:
            request.result()

    def _send(self) -> list[Future[httpx.Response]]:
        keys = [unique() for _ in range(REPORTS_PER_ROUND)]
        for key in keys:
            self.requests[key] = [in_background(self.service.submit, key) for _ in range(COPIES)]
        return [request for key in keys for request in self.requests[key]]

    def assert_all_succeeded_once(self) -> None:
        assert self.database.count(REPORT_JOBS) == len(self.requests)
        for key, requests in self.requests.items():
            responses = [request.result() for request in requests]
            assert {(response.status_code, response.content) for response in responses} == {(202, responses[0].content)}
            self.service.assert_succeeded_once(key, responses[0])


def test_every_operation_finishes_once_despite_kills(service: Service) -> None:
    killer = Killer(service, has_real_clock=IS_FULL)
    killer.run(ROUNDS)
    service.wait_for_jobs()
    killer.assert_all_succeeded_once()
    retried = service.database.count(f"{REPORT_JOBS} AND attempts > 1")
    print(f"{len(killer.requests)} reports, of which {retried} were retried after {ROUNDS} kills of each process")
    assert retried > 0


def test_checker_sees_unfinished_operations_if_stalled_jobs_are_not_retried(service: Service) -> None:
    killer = Killer(service, IGNORE_STALLED_JOBS="1")
    killer.run(1)
    # The new worker has removed the dead one, whose jobs now belong to nobody.
    live = f"{REPORT_JOBS} AND (status = 'todo' OR status = 'doing' AND worker_id IS NOT NULL)"
    wait_until("an idle worker", lambda: service.database.count(live) == 0)
    with pytest.raises(AssertionError, match="pending"):
        killer.assert_all_succeeded_once()


def test_samples_of_the_guide_are_the_code_of_the_example() -> None:
    guide = (EXAMPLES.parent / "docs/jobs.md").read_text()
    samples = re.findall(r"```python\n(.*?)```", guide, flags=re.DOTALL)
    example = "".join(path.read_text() for name in FRAMEWORKS for path in (EXAMPLE / name).rglob("*.py"))
    assert samples
    assert [sample for sample in samples if sample not in example] == []
