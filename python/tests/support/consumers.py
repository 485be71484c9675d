"""Runs the guide's Celery task in a real prefork worker."""

import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from celery import Celery

from tests.support.docs import DOCS, samples
from tests.support.faults import cut_connections, holding, kill
from tests.support.harness import PACKAGE, Database, wait_until

GUIDE = DOCS / "consumers.md"

# These only shorten the worker's waits, and log the ID of its child.
CELERY_SETTINGS = """\
import os
from celery.signals import worker_process_init

worker_process_init.connect(lambda **_: os.write(2, b"child %d started\\n" % os.getpid()), weak=False)
worker_lost_wait = 0.1
task_annotations = {"*": {"retry_backoff_max": 0}}
"""


@dataclass
class Worker:
    database: Database
    client: Celery
    process: subprocess.Popen[bytes]
    log: Path

    def bill(self, order_id: int) -> str:
        """Sends a message, and returns its task's ID."""
        return self.client.send_task("tasks.bill", [order_id, 1200]).id

    def wait_for_log(self, message: str, times: int = 1) -> None:
        wait_until(f"{message!r} in the log", lambda: self.log.read_text().count(message) >= times)

    def result(self, task: str) -> int:
        """Waits for a task to succeed."""
        success = re.compile(rf"\[{task}\] succeeded in \S+: (\d+)\n")
        return int(wait_until("the task's success", lambda: success.search(self.log.read_text()))[1])

    def invoices(self) -> list[tuple[int, int]]:
        return self.database.execute("SELECT id, order_id FROM invoices ORDER BY id")

    def kill_child(self) -> None:
        kill(int(re.findall(r"child (\d+) started", self.log.read_text())[-1]))

    def cut_connection(self) -> None:
        cut_connections(self.database)

    def interrupt_write(self, fault: str) -> str:
        """Bills order 7, and causes the fault while the task writes. Returns the task's ID."""
        with holding(self.database, "LOCK TABLE invoices IN SHARE MODE") as wait_for_statement:
            task = self.bill(7)
            wait_for_statement()
            getattr(self, fault)()
        return task


@contextmanager
def start_worker(
    database: Database,
    directory: Path,
    *,
    without: str | None = None,
    extra_code: str = "",
    errors: str = "sqlalchemy.exc",
    pool: tuple[str, ...] = ("--pool=prefork", "--concurrency=1"),
) -> Iterator[Worker]:
    """Starts the guide's `tasks.py`, with `extra_code` at its end.

    `without` names an option or an error that is left out. `errors` is the module from which the errors are imported.
    """
    (sample,) = samples(GUIDE, "In Python")
    sample = sample.replace("sqlalchemy.exc", errors, 1).replace("pool_recycle=60", "pool_recycle=2")
    lines = [line for line in sample.splitlines() if not line.startswith(f"    {without}")]
    (directory / "tasks.py").write_text("\n".join([*lines, extra_code]))
    (directory / "settings.py").write_text(CELERY_SETTINGS)
    database.execute("CREATE TABLE invoices (id serial PRIMARY KEY, order_id int NOT NULL, cents int NOT NULL)")
    # The queue is in another database, whose connections no test cuts.
    broker = Database.create(install=False).url("sqla+postgresql+psycopg")
    environment = {"BROKER_URL": broker, "DATABASE_URL": database.url("postgresql+psycopg")}
    environment |= {"CELERY_CONFIG_MODULE": "settings", "PYTHONPATH": str(PACKAGE)}
    command = ["celery", "--app", "tasks", "worker", *pool, "--loglevel=INFO"]
    log = directory / "worker.log"
    with log.open("wb") as output, Celery(broker=broker, set_as_current=False) as client:
        process = subprocess.Popen(
            [sys.executable, "-m", *command],
            cwd=directory,
            env=os.environ | environment,
            stdout=output,
            stderr=output,
            start_new_session=True,
        )
        try:
            worker = Worker(database, client, process, log)
            worker.wait_for_log(" ready.")  # Otherwise both sides would create the broker's tables at once.
            yield worker
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
            print(log.read_text()[-5000:])
