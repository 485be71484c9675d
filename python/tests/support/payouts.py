"""Runs the example of payouts: its API, a real worker, and a bank whose every call the test answers by hand."""

import json
import os
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import httpx

from tests.support.example_copies import copy_with_mistake, migrate
from tests.support.examples import EXAMPLES
from tests.support.harness import APPS, PACKAGE, Database, Server, gunicorn, in_background, uvicorn, wait_until
from tests.support.jobs import running

BALANCE = 10_000
PAYOUT_JOBS = "procrastinate_jobs WHERE task_name = 'send_payout'"


def python_path(example: Path) -> str:
    """Puts the tests' applications first, so that their `bank` replaces the example's."""
    return os.pathsep.join(map(str, [APPS, PACKAGE, example]))


@dataclass
class Call:
    """A call that has reached the bank. The worker waits until the test answers it."""

    iban: str
    cents: int
    key: str
    reference: str
    status: Future[int] = field(default_factory=Future)

    def confirm(self) -> None:
        self.status.set_result(200)

    def decline(self) -> None:
        self.status.set_result(402)

    def time_out(self) -> None:
        self.status.set_result(504)


class Bank(ThreadingHTTPServer):
    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), BankHandler)
        self.calls: list[Call] = []  # Those that the test has not taken yet.
        self.keys: set[str] = set()
        self.paid: list[int] = []

    def pay(self, call: Call) -> Call:
        """Sends the money, unless the bank remembers the call's key. This does not answer the call."""
        if call.key not in self.keys:
            self.keys.add(call.key)
            self.paid.append(call.cents)
        return call

    def fail(self, call: Call) -> Call:
        """Takes back the money of a transfer that the bank has accepted. This does not report the failure."""
        self.paid.remove(call.cents)
        return call


class BankHandler(BaseHTTPRequestHandler):
    server: Bank

    def do_POST(self) -> None:
        call = Call(**json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.server.calls.append(call)
        with suppress(ConnectionError):  # The test may have killed the worker.
            self.send_response_only(call.status.result())
            self.end_headers()


class Shop(ExitStack):
    """The example for one framework, on a new database. The tests use wallet 1, and wallet 2 is someone else's."""

    def __init__(self, framework: str, directory: Path) -> None:
        super().__init__()
        self.is_django = framework == "django"
        self._example, self._directory = EXAMPLES / "payouts" / framework, directory
        self.database = Database.create(install=False)
        migrate(self._example, self.database)
        self.database.execute("CREATE TABLE customers (wallet_id integer PRIMARY KEY, is_closed boolean)")
        self.worker_log = directory / "worker.log"
        self.bank = self.enter_context(Bank())
        in_background(self.bank.serve_forever)
        self.callback(self.bank.shutdown)
        self._connection = self.enter_context(self.database.connect())
        self._worker = self.enter_context(ExitStack())
        self._environment = {
            "BANK_URL": f"http://127.0.0.1:{self.bank.server_port}",
            "DATABASE_URL": self.database.url(),
            "PYTHONPATH": python_path(self._example),
        }
        command = gunicorn("payouts_django:application") if self.is_django else uvicorn("payouts_fastapi:app")
        self.server = self.enter_context(Server(self.database, command, self._environment, ready_path="/health"))
        self.server.client.headers["X-Wallet-Id"] = "1"
        self._has_worker = False

    def reset(self) -> None:
        self.execute("DELETE FROM payouts; DELETE FROM wallets; DELETE FROM oncekey.idempotency_keys")
        self.execute("DELETE FROM customers; INSERT INTO customers VALUES (1, false)")
        self.execute(f"DELETE FROM {PAYOUT_JOBS}; INSERT INTO wallets VALUES (1, {BALANCE}), (2, 0)")
        self.bank.calls.clear()
        self.bank.paid.clear()
        if not self._has_worker:
            self.start_worker()

    def execute(self, statement: Any) -> Any:
        return self._connection.execute(statement)

    def start_worker(self, **environment: str) -> None:
        program = (
            ["payouts_django", "procrastinate"] if self.is_django else ["procrastinate", "-apayouts_fastapi.queue"]
        )
        command = [sys.executable, "-m", *program, "worker", "--concurrency=3", "--fetch-job-polling-interval=0.05"]
        with self.worker_log.open("ab") as log:
            self._worker.enter_context(running(command, self._environment | environment, stderr=log))
        self._has_worker = True

    def kill_worker(self) -> None:
        """Kills the worker with SIGKILL, and skips the time until the next worker retries its jobs."""
        self._worker.close()
        self._has_worker = False
        self.execute("UPDATE procrastinate_workers SET last_heartbeat = now() - interval '10 minutes'")
        self.execute("DELETE FROM procrastinate_periodic_defers")

    @contextmanager
    def mistake(self, old: str, new: str) -> Iterator[None]:
        """Runs a worker whose `tasks.py` is changed, as a negative control."""
        tasks = self._example / ("payouts/tasks.py" if self.is_django else "tasks.py")
        copy = copy_with_mistake(tasks, old, new, folder=self._example, destination=self._directory)
        self.kill_worker()
        self.start_worker(PYTHONPATH=python_path(copy))
        try:
            yield
        finally:
            self.kill_worker()

    def withdraw(self, cents: int = 10, key: str = "key", path: str = "/payouts") -> httpx.Response:
        body = {"data" if self.is_django else "json": {"iban": "DE1", "cents": cents}}
        return self.server.client.post(path, headers={"Idempotency-Key": key}, **body)

    def settle(self, payout_id: str, *, was_paid: bool) -> bool:
        return self.server.client.post("/settle", params={"payout_id": payout_id, "was_paid": was_paid}).is_success

    def report_failure(self, call: Call) -> None:
        """Delivers the bank's webhook for a failed transfer."""
        self.server.client.post("/return", params={"payout_id": call.reference}).raise_for_status()

    def race(self, table: str, *actions: Callable[[], Any]) -> list[Any]:
        """Starts each action once the earlier ones wait for the table's row, and then unlocks that row.

        The actions thus all begin before any of them has changed the row, and the first one changes it first.
        """
        sessions = f"pg_stat_activity WHERE datname = current_database() AND strpos(query, '{table}') > 0"
        waiting = f"{sessions} AND wait_event IN ('transactionid', 'tuple')"
        started: list[Future[Any]] = []
        with self.database.connect() as connection, connection.transaction():
            connection.execute(f"SELECT FROM {table} FOR UPDATE")
            for action in actions:
                started.append(in_background(action))
                wait_until("the action to wait for the row", lambda: self.database.count(waiting) == len(started))
        return [action.result() for action in started]

    def pass_time(self, interval: str) -> None:
        self.execute(f"UPDATE payouts SET created_at = created_at - interval '{interval}'")

    def duplicate_job(self) -> None:
        """Starts another attempt beside the running one, as happens if a paused worker is taken for dead."""
        columns = "queue_name, task_name, args"
        self.execute(f"INSERT INTO procrastinate_jobs ({columns}) SELECT {columns} FROM {PAYOUT_JOBS}")

    def next_call(self) -> Call | None:
        """Returns the next call to the bank, or None once all jobs have ended. It skips the pauses between retries."""

        def has_news() -> bool:
            self.execute("UPDATE procrastinate_jobs SET scheduled_at = NULL WHERE scheduled_at > now()")
            unfinished = self.execute(f"SELECT 1 FROM {PAYOUT_JOBS} AND status IN ('todo', 'doing')").fetchone()
            return bool(self.bank.calls) or not unfinished

        wait_until("a call to the bank, or the end of all jobs", has_news)
        return self.bank.calls.pop(0) if self.bank.calls else None

    def finish(self) -> tuple[list[str], int, int]:
        """Lets the bank pay all further calls. Returns the payouts' statuses, the net debit, and what the bank paid."""
        while call := self.next_call():
            self.bank.pay(call).confirm()
        statuses = [status for (status,) in self.execute("SELECT status FROM payouts")]
        (balance,) = self.execute("SELECT cents FROM wallets WHERE id = 1").fetchone()
        return statuses, BALANCE - balance, sum(self.bank.paid)
