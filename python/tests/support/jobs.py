"""Runs a recipe for queueing a job: its API, its workers and, for Celery, Redis.

The Python recipes run from a copy of `examples/jobs`, so that a control can change their code.
"""

import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import IO, Self

import httpx
import pytest
import redis

from tests.support.examples import EXAMPLES
from tests.support.harness import (
    APPS,
    IS_FULL,
    PACKAGE,
    TIMEOUT,
    Database,
    Server,
    gunicorn,
    in_background,
    unique,
    uvicorn,
    wait_until,
)

REDIS = str(PACKAGE.parent / "target/test-tools/redis-7/bin/redis-server")
GRAPHILE_APP = str(PACKAGE.parent / "target/jobs/debug/graphile-app")
PYTHON = [sys.executable, "-m"]
BLOCKED = "pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'"

# The longest waits are for an outbox task's time limit, and for a backlog of 10,000 rows.
JOB_TIMEOUT = 10 * TIMEOUT if IS_FULL else TIMEOUT

# `Database.gate` blocks `send_email` and `wait`. A sequence counts the failures, because it outlives their rollback.
SCHEMA = """
CREATE TABLE emails (id serial, order_id bigint);
CREATE TABLE faults (order_id bigint PRIMARY KEY, fault text);
CREATE SEQUENCE failures;

CREATE FUNCTION send_email(wanted bigint) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    planned text := (SELECT fault FROM faults WHERE order_id = wanted);
BEGIN
    PERFORM pg_advisory_xact_lock_shared(1);
    IF planned IS NULL THEN
        INSERT INTO emails (order_id) VALUES (wanted);
    ELSE
        PERFORM nextval('failures');
    END IF;
    IF planned = 'raises' THEN
        RAISE 'the email was refused';
    END IF;
    RETURN planned;
END $$;

CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    PERFORM pg_advisory_xact_lock_shared(1);
    RETURN NULL;
END $$;
"""

# These stop a request while it records its response, and once PostgreSQL has received its COMMIT.
BEFORE_COMMIT = """
CREATE TRIGGER wait
AFTER INSERT OR UPDATE ON oncekey.idempotency_keys
FOR EACH ROW
WHEN (NEW.response_status IS NOT NULL)
EXECUTE FUNCTION wait()
"""
AFTER_COMMIT = """
CREATE CONSTRAINT TRIGGER wait
AFTER INSERT ON orders
INITIALLY DEFERRED
FOR EACH ROW
EXECUTE FUNCTION wait()
"""


@dataclass(frozen=True)
class Recipe:
    queue: str
    driver: str
    changes: tuple[tuple[str, str], ...] = ()
    extra_code: str = ""
    mistake: str = ""  # A control in the Rust application, whose code a test cannot change.

    def __str__(self) -> str:
        return f"{self.queue}-{self.driver}"

    def changed(self, old: str, new: str) -> Self:
        return replace(self, changes=(*self.changes, (old, new)))

    def followed_by(self, code: str) -> Self:
        return replace(self, extra_code=self.extra_code + code)

    def copy_example(self, target: Path) -> None:
        """Copies the example, applies the changes to the queue's module, and replaces the email with the tests' own."""
        if self.driver == "django":
            framework, module, receipts = "django", f"with_{self.queue}/tasks.py", "shop/receipts.py"
        else:
            framework, module, receipts = "fastapi", f"with_{self.queue}.py", "receipts.py"
        shutil.copytree(EXAMPLES / "jobs" / framework, target, ignore=shutil.ignore_patterns("__pycache__"))
        shutil.copy(APPS / "jobs_receipts.py", target / receipts)
        code = (target / module).read_text()
        for old, new in self.changes:
            assert old in code
            code = code.replace(old, new)
        (target / module).write_text(code + self.extra_code)

    @property
    def jobs(self) -> str:
        """The rows of the receipts that the queue still means to send."""
        return {
            "celery": "due_receipts",
            "procrastinate": "procrastinate_jobs WHERE task_name = 'send_receipt' AND status IN ('todo', 'doing')",
            "pgqueuer": "pgqueuer WHERE status IN ('queued', 'picked')",
            "graphile": "graphile_worker.jobs",
        }[self.queue]


@contextmanager
def running(
    command: list[str], environment: dict[str, str], stderr: IO[bytes] | None = None
) -> Iterator[subprocess.Popen[bytes]]:
    """Starts a program, and kills it and its children with SIGKILL when the block ends."""
    with subprocess.Popen(
        command, cwd=APPS, env=os.environ | environment, stderr=stderr, start_new_session=True
    ) as process:
        try:
            yield process
        finally:
            with suppress(ProcessLookupError, PermissionError):  # macOS raises the latter if only zombies are left.
                os.killpg(process.pid, signal.SIGKILL)


class Service:
    """A recipe's API, on a new database. The test starts the broker and the workers."""

    def __init__(self, recipe: Recipe) -> None:
        self.recipe = recipe
        self.database = Database.create()
        self.database.execute(SCHEMA)
        # pytest's own directories are too deep for the path of a socket.
        self._directory = tempfile.TemporaryDirectory()
        self._socket = f"{self._directory.name}/redis"
        self._example = Path(self._directory.name, "example")
        self._server_stack = ExitStack()
        self._environment = {
            "QUEUE": recipe.queue,
            "DRIVER": recipe.driver,
            "MISTAKE": recipe.mistake,
            "BROKER_URL": f"redis+socket://{self._socket}",
            "DATABASE_URL": self.database.url(),
            "PYTHONPATH": os.pathsep.join([str(PACKAGE), str(self._example)]),
        }

    def __enter__(self) -> Self:
        if self.recipe.queue == "graphile":
            self.database.execute("CREATE TABLE orders (id bigserial PRIMARY KEY)")
        else:
            self.recipe.copy_example(self._example)
            self.migrate()
        self._start_server()
        return self

    def __exit__(self, *_: object) -> None:
        self._server_stack.close()
        self._directory.cleanup()

    def migrate(self) -> None:
        command = ["manage", "migrate"] if self.recipe.driver == "django" else ["migrate"]
        subprocess.run([*PYTHON, *command], env=os.environ | self._environment, cwd=self._example, check=True)

    def _start_server(self) -> None:
        commands = {"django": gunicorn("jobs_django:application"), "sqlx": [GRAPHILE_APP, "serve", "{fd}"]}
        command = commands.get(self.recipe.driver, uvicorn("jobs_fastapi:app"))
        self.server = Server(self.database, command, self._environment, ready_path="/health")
        self._server_stack.enter_context(self.server)

    @contextmanager
    def broker(self) -> Iterator[None]:
        """Runs an empty Redis, if the recipe needs one."""
        with ExitStack() as stack:
            if self.recipe.queue == "celery":
                socket = Path(self._socket)
                socket.unlink(missing_ok=True)
                stack.enter_context(running([REDIS, "--port", "0", "--unixsocket", self._socket, "--save", ""], {}))
                wait_until("Redis", socket.exists)
            yield

    def queued_tasks(self) -> list[str]:
        """Returns the task of each message that waits in the broker, or in a worker that has prefetched it."""
        with redis.Redis(unix_socket_path=self._socket) as broker:
            messages = [json.loads(message) for message in broker.lrange("outbox", 0, -1)]
            messages += [json.loads(delivery)[0] for delivery in broker.hvals("unacked")]
        return [message["headers"]["task"].rpartition(".")[2] for message in messages]

    @contextmanager
    def workers(self, concurrency: int = 1) -> Iterator[list[subprocess.Popen[bytes]]]:
        with ExitStack() as stack:
            commands = self._worker_commands(concurrency)
            yield [stack.enter_context(running(command, self._environment)) for command in commands]

    def _worker_commands(self, concurrency: int) -> list[list[str]]:
        match self.recipe.queue:
            case "celery":
                celery = [*PYTHON, "celery", "--app", "with_celery"]
                return [
                    [*celery, "beat", f"--schedule={self._directory.name}/{unique()}"],
                    [*celery, "worker", "--queues=outbox", f"--concurrency={concurrency}"],
                ]
            case "procrastinate":
                program = ["procrastinate", "--app=with_procrastinate.queue"]
                if self.recipe.driver == "django":
                    program = ["manage", "procrastinate"]
                return [[*PYTHON, *program, "worker", "--fetch-job-polling-interval=0.1"]]
            case "pgqueuer":
                return [[*PYTHON, "with_pgqueuer"]]
            case _:
                return [[GRAPHILE_APP, "worker"]]

    def post(self, key: str, *, fails: bool = False) -> httpx.Response:
        headers = {"Idempotency-Key": key} | ({"X-Fail": "1"} if fails else {})
        return self.server.client.post("/orders", headers=headers)

    def order(self, fault: str | None = None) -> int:
        """Places an order and returns its ID. With a fault, its email `raises`, `dies` or `hangs`."""
        order_id = self.post(unique()).raise_for_status().json()
        if fault:
            self.database.execute("INSERT INTO faults VALUES (%s, %s)", order_id, fault)
        return order_id

    def kill_server(self, moment: str) -> list[httpx.Response]:
        """Kills the server while four orders wait in the trigger `moment`. Returns the responses to their retries."""
        keys = [unique() for _ in range(4)]
        self.database.execute(moment)
        with self.database.gate():
            requests = [in_background(self.post, key) for key in keys]
            wait_until("four blocked orders", lambda: self.blocked() == len(keys))
            self.server.signal(signal.SIGKILL)
            for request in requests:
                with pytest.raises(httpx.TransportError):
                    request.result()
        self._server_stack.close()
        wait_until("the end of the dead server's transactions", lambda: self.database.open_transactions() == 0)
        table = "orders" if moment == AFTER_COMMIT else "oncekey.idempotency_keys"
        self.database.execute(f"DROP TRIGGER wait ON {table}")
        self._start_server()
        return [self.post(key).raise_for_status() for key in keys]

    def kill_worker_in_a_job(self) -> None:
        with self.database.gate() as wait_for_email:
            with self.workers():
                wait_for_email()
            # End the blocked statement, which would otherwise still send the dead worker's email.
            self.database.execute(f"SELECT pg_terminate_backend(pid, 60000) FROM {BLOCKED}")

    def blocked(self) -> int:
        return self.database.count(BLOCKED)

    def pass_time(self) -> None:
        """Makes the queue's delays, locks and heartbeats ten minutes older. Call it while no job runs."""
        columns = {
            "celery": [(self.recipe.jobs, "due_at")],
            "procrastinate": [("procrastinate_jobs", "scheduled_at"), ("procrastinate_workers", "last_heartbeat")],
            "pgqueuer": [("pgqueuer", "execute_after"), ("pgqueuer", "heartbeat")],
            "graphile": [
                ("graphile_worker._private_jobs", "run_at"),
                ("graphile_worker._private_jobs", "locked_at"),
                ("graphile_worker._private_workers", "last_heartbeat_at"),
            ],
        }
        for table, column in columns[self.recipe.queue]:
            self.database.execute(f"UPDATE {table} SET {column} = {column} - interval '10 minutes'")
        if self.recipe.queue == "procrastinate":
            self.database.execute("DELETE FROM procrastinate_periodic_defers")

    def orders(self) -> list[int]:
        return [order_id for (order_id,) in self.database.execute("SELECT id FROM orders ORDER BY id")]

    def emails(self) -> list[int]:
        """Returns the order of each email, from the first that was sent to the last."""
        return [order_id for (order_id,) in self.database.execute("SELECT order_id FROM emails ORDER BY id")]

    def failures(self) -> int:
        return self.database.execute("SELECT CASE WHEN is_called THEN last_value ELSE 0 END FROM failures")[0][0]

    def jobs(self) -> int:
        return self.database.count(self.recipe.jobs)

    def wait_for_jobs(self, left: int = 0) -> None:
        # Poll on one connection, because a new one for each query would take the CPU from the workers.
        with self.database.connect() as connection:
            count = f"SELECT count(*) FROM {self.recipe.jobs}"
            wait_until(f"{left} jobs", lambda: connection.execute(count).fetchone() == (left,), JOB_TIMEOUT)
