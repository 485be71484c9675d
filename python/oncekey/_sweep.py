"""Deletes expired records and refreshes the gauges of the whole database."""

from collections.abc import Awaitable, Callable
from typing import Any

from oncekey import _metrics
from oncekey._drivers.base import Connection
from oncekey._errors import describe, logger, sqlstate
from oncekey._sql import Functions, Stats

_BATCH_SIZE = 1000
_MAX_BATCHES = 100

Transact = Callable[[Callable[[Connection], Awaitable[Any]]], Awaitable[Any]]


async def sweep(transact: Transact, functions: Functions, namespace: str) -> None:
    """`transact` runs a function in a transaction of its own. Errors are logged."""
    try:
        for _ in range(_MAX_BATCHES):
            deleted = await transact(lambda connection: functions.sweep(connection, _BATCH_SIZE))
            _metrics.records_deleted.inc(deleted)
            if deleted < _BATCH_SIZE:
                break
        stats = await transact(lambda connection: functions.stats(connection, namespace))
    except Exception as error:
        # Above READ COMMITTED, the sweeps of two workers can conflict. The other one did the work.
        if not sqlstate(error).startswith("40"):
            logger.warning("sweep failed: %s", describe(error))
            _set_store_up(False)
    else:
        _set_store_up(True)
        _publish(stats)


def _set_store_up(is_up: bool) -> None:
    _metrics.store_gauge("oncekey_store_up", "1 if the last sweep succeeded.").set(is_up)


def _publish(stats: Stats) -> None:
    records = _metrics.store_gauge("oncekey_records", "Records by state.", "state")
    records.labels("processing").set(stats.processing)
    records.labels("completed").set(stats.completed)
    records.labels("failed").set(stats.failed)
    records.labels("unknown").set(stats.unknown)
    oldest_age = _metrics.store_gauge("oncekey_processing_oldest_age_seconds", "Age of the oldest claim.")
    oldest_age.set(stats.oldest_claim_age_seconds)
    _metrics.store_gauge("oncekey_store_size_bytes", "Size of the records table.").set(stats.size_bytes)
    sweep_lag = _metrics.store_gauge("oncekey_sweep_lag_seconds", "Time since the oldest record expired.")
    sweep_lag.set(stats.sweep_lag_seconds)
