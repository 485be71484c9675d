"""Prometheus metrics, with the gateway's names, labels and buckets. They are in the default registry."""

import os
from contextlib import suppress
from functools import cache
from pathlib import Path

from prometheus_client import Counter, Gauge, Histogram, multiprocess

from oncekey._core import VERSION

_SHORT = (0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5)
_LONG = (0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60)
_LONGEST = (*_LONG, 120, 300, 600)

requests = Counter("oncekey_requests", "Requests by outcome.", ["route", "outcome"])
problems = Counter("oncekey_problems", "Problem responses.", ["route", "code"])
store_errors = Counter("oncekey_store_errors", "Store calls that failed.")
takeovers = Counter("oncekey_takeovers", "Executions after an unknown outcome.")
fenced_writes = Counter("oncekey_fenced_writes", "Outcomes rejected because their claim was no longer current.")
records_deleted = Counter("oncekey_records_deleted", "Expired records deleted by sweeps.")

execution_duration = Histogram("oncekey_execution_duration_seconds", "Time in handlers.", ["route"], buckets=_LONGEST)
wait_duration = Histogram("oncekey_wait_duration_seconds", "Time that duplicates waited.", ["route"], buckets=_LONG)
overhead_duration = Histogram("oncekey_overhead_duration_seconds", "Time spent in oncekey.", ["route"], buckets=_SHORT)
store_duration = Histogram("oncekey_store_duration_seconds", "Duration of store calls.", ["op"], buckets=_SHORT)

executions_in_flight = Gauge("oncekey_executions_in_flight", "Running executions.", multiprocess_mode="livesum")
waiters = Gauge("oncekey_waiters", "Duplicates that are waiting.", multiprocess_mode="livesum")
Gauge("oncekey_build_info", "Always 1.", ["version"], multiprocess_mode="livemax").labels(VERSION).set(1)


@cache
def store_gauge(name: str, description: str, *labels: str) -> Gauge:
    """Returns a gauge that describes the whole database, and creates it on first use.

    If it were created at import, `oncekey_store_up` would be 0, and report an outage, until the first sweep.
    """
    return Gauge(name, description, labels, multiprocess_mode="mostrecent")


@cache
def declare_route(route: str) -> None:
    """Initializes to zero the counters that alerts use for a route.

    Prometheus does not count the first value of a series as an increase, so an alert would otherwise miss the first
    event.
    """
    for code in ("key-reused", "in-progress"):
        problems.labels(route, code)


def forget_dead_workers() -> None:
    """Removes the gauges of dead worker processes, in the multiprocess mode of `prometheus_client`.

    A killed worker's gauges count until something calls `mark_process_dead`, and uvicorn has no hook for doing so.
    """
    directory = os.environ.get("PROMETHEUS_MULTIPROC_DIR")
    if not directory or os.name != "posix":
        return
    pids = {path.stem.rpartition("_")[2] for path in Path(directory).glob("gauge_livesum_*.db")}
    if str(os.getpid()) not in pids:
        return  # The files are not named by PID, so we cannot tell which workers are dead.
    for pid in filter(str.isdecimal, pids):
        with suppress(OSError, OverflowError):
            try:
                os.kill(int(pid), 0)
            except ProcessLookupError:
                multiprocess.mark_process_dead(int(pid), directory)  # type: ignore[no-untyped-call]


# Like `metric.labels(...)`, but several times faster.
histogram = cache(Histogram.labels)
counter = cache(Counter.labels)
