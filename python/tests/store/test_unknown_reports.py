"""When a process looks for unknown outcomes, and whom it tells."""

import logging
import signal
from contextlib import suppress
from types import SimpleNamespace
from typing import Any

import pytest

from oncekey._coroutines import run_sync
from oncekey._messages import Request
from oncekey._modes.at_most_once import AtMostOnceExecution
from oncekey._modes.settle import Ending
from oncekey._options import Settings
from oncekey._store import base
from tests.support.harness import Database, Server, in_background, wait_until

pytestmark = pytest.mark.ci


class TimeIsUpError(Exception):
    pass


class SimulatedStore(base.Store):
    """Has a clock of its own, and answers every query with one unknown outcome."""

    now = 0.0
    _end = 0.0

    def __init__(self, events: dict[float, Any]) -> None:
        super().__init__(Settings(sweep_interval=None, require_key=False))
        self.events = events
        self.queries: list[float] = []

    def run_for(self, seconds: float, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(base, "time", SimpleNamespace(monotonic=lambda: self.now))
        self._end = seconds
        with suppress(TimeIsUpError):
            run_sync(self.maintain())

    async def sleep(self, seconds: float) -> None:
        self.now += seconds
        if self.now > self._end:
            raise TimeIsUpError
        if self.now in self.events:
            await self.events[self.now]()

    async def _run(self, op: str, work: Any, timeout: float) -> Any:  # noqa: ASYNC109
        self.queries.append(self.now)
        return [{"operation_id": "7", "route": "/refunds", "cause": "owner lost"}]

    async def _close_idle_connections(self) -> None:
        pass


def test_process_without_sweeps_queries_only_at_startup_and_after_requests(monkeypatch: pytest.MonkeyPatch) -> None:
    async def start() -> None:
        assert await execution.start("alice")

    async def finish() -> None:
        await execution.finish(None, Ending.INTERRUPTED)

    store = SimulatedStore({100: start, 400: finish})
    execution = AtMostOnceExecution(store, store.settings, "/refunds", Request("POST", "/refunds", "", []))
    store.run_for(600, monkeypatch)
    assert [int(seconds) for seconds in store.queries] == [0, 120, 420]


@pytest.mark.parametrize("setting", ["none", "disable_existing_loggers", "level"])
def test_unknown_outcome_is_logged_although_the_logger_is_off(
    setting: str, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(logging.getLogger("oncekey"), "disabled", setting == "disable_existing_loggers")
    if setting == "level":
        caplog.set_level(logging.CRITICAL, "oncekey")
        caplog.handler.setLevel(logging.NOTSET)
    SimulatedStore({}).run_for(1, monkeypatch)
    [record] = caplog.records
    assert (record.name, record.levelname) == ("oncekey", "ERROR")
    assert record.getMessage().startswith("operation 7 on /refunds has an unknown outcome")


def test_unknown_outcome_of_a_killed_worker_is_logged_once(database: Database, kind: str) -> None:
    """The other namespace sweeps the record first, and the processes that report it do not sweep at all."""
    with Server.start(database, kind) as server, database.gate() as wait_for_handler:
        in_background(server.post, "/at-most-once", "key", "wait")
        wait_for_handler()
        server.signal(signal.SIGKILL)
    database.pass_time("key", "5 minutes")
    ((operation_id,),) = database.execute("SELECT id FROM oncekey.idempotency_keys")
    cause = "the process crashed, or the request took too long"
    message = f"operation {operation_id} on /at-most-once has an unknown outcome ({cause})"
    with Server.start(database, kind, namespace="other") as other:
        other.start_background_work()
        database.wait_for_record("key", "unknown")  # The first sweep does not wait for its interval.
        with Server.start(database, kind, sweep_interval=None, sentry=True) as first:
            first.start_background_work()
            wait_until("the error", lambda: f"Sentry got: {message}" in first.log())
        with Server.start(database, kind, sweep_interval=0.1) as second:
            second.start_background_work()
            database.execute("SELECT oncekey.claim('alice', 'later', sha256(''), lease => '1 millisecond')")
            wait_until("a later error", lambda: "has an unknown outcome" in second.log())
            assert message not in second.log() + other.log()
