"""Closes the connections of database calls that get no answer, as after a network failure."""

import socket
import threading
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from datetime import timedelta
from typing import Any

from oncekey._coroutines import T
from oncekey._drivers.base import Connection
from oncekey._drivers.pool import Pool
from oncekey._store.stall import StallCheck

_MAX_DOUBLINGS = 5


class Watchdog:
    """Cuts the connection of an overdue call, which would otherwise keep its thread and its pool slot forever.

    A server that is only stalled keeps a process for each connection that was cut. `StallCheck` keeps those from piling
    up. In case it cannot see the stall, the timeout doubles after each round of cuts, up to a limit. A successful call
    resets it.
    """

    def __init__(self, store_timeout: timedelta, stall_check: StallCheck) -> None:
        self._stall_check = stall_check
        # Wait for twice `store_timeout`, so that an asynchronous driver has time to cancel its statement first.
        self._least_patience = self._patience = 2 * store_timeout.total_seconds()
        self._calls: dict[Connection, tuple[Any, float]] = {}
        self._lock = threading.Lock()

    async def run(self, pool: Pool, work: Callable[[Connection], Awaitable[T]]) -> T:
        """Calls `work` with one of the pool's connections, or raises `StalledError`."""
        self._stall_check.refuse_if_paused()
        connection = await pool.acquire()
        has_failed = True
        try:
            self._calls[connection] = (connection.driver_connection(), time.monotonic())
            await self._stall_check.refuse_if_stalled(connection)
            result = await work(connection)
            has_failed = False
            self._patience = self._least_patience
            return result
        finally:
            with self._lock:
                has_failed |= self._calls.pop(connection, None) is None
            if has_failed:
                self._stall_check.note_failure()
            await pool.release(connection, has_failed=has_failed)

    def cut_overdue_calls(self) -> None:
        earliest_start = time.monotonic() - self._patience
        with self._lock:
            overdue = [connection for connection, (_, start) in self._calls.copy().items() if start < earliest_start]
            for connection in overdue:
                with suppress(Exception):  # The driver may have closed the connection in the meantime.
                    _cut(self._calls.pop(connection)[0])
        if overdue:
            self._patience = min(2 * self._patience, self._least_patience * 2**_MAX_DOUBLINGS)


def _cut(driver_connection: Any) -> None:
    if hasattr(driver_connection, "terminate"):
        driver_connection.terminate()  # asyncpg
        return
    # Shut the socket down instead of closing the connection. A shutdown is safe while another thread waits on the
    # socket, and it wakes that thread.
    descriptor = driver_connection.fileno()
    with socket.socket(fileno=socket.dup(descriptor)) as duplicate:
        # Check that the driver still owns the descriptor. If it closed the descriptor before `dup`, the number could
        # have been reused, and we would shut down an unrelated socket.
        if driver_connection.fileno() == descriptor:
            duplicate.shutdown(socket.SHUT_RDWR)
