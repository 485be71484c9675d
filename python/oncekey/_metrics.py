"""Prometheus metrics, with the gateway's names, labels and buckets. They are in the default registry."""

from functools import cache

from prometheus_client import Counter, Gauge, Histogram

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
    """Creates a gauge of the whole database on first use. `oncekey_store_up` would report an outage until then."""
    return Gauge(name, description, labels, multiprocess_mode="mostrecent")


# Like `metric.labels(...)`, but several times faster.
histogram = cache(Histogram.labels)
counter = cache(Counter.labels)
