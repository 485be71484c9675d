"""oncekey's own statements, and the background work that repeats those that failed."""

import math
import threading
import time
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Any

from oncekey import _metrics
from oncekey._coroutines import T
from oncekey._drivers.base import Connection
from oncekey._errors import ConfigurationError, describe, is_transient, logger, sqlstate
from oncekey._options import Settings
from oncekey._store.functions import Functions
from oncekey._store.sweep import report_unknown, sweep
from oncekey._store.watchdog import Watchdog

Work = Callable[[Connection], Coroutine[Any, Any, T]]

# DROP DATABASE waits five seconds for other connections, so a test suite is never kept from dropping its own.
IDLE_SECONDS = 3

_TICK_SECONDS = 0.25
_REPORT_SECONDS = 30
_MAX_BACKLOG_WRITES = 10_000
_MAX_BACKLOG_BYTES = 64 * 1024 * 1024


class StoreError(Exception):
    """A call failed or timed out. It may have committed nevertheless, or may still do so."""


@dataclass(eq=False)
class Write:
    """A write that can be repeated until it succeeds."""

    operation_id: str
    work: Work[bool]  # Returns False if it must be repeated.
    size: int = 0  # The bytes that it keeps in memory.
    deadline: float = 0


class Store(ABC):
    """oncekey's schema in one database, as one process or event loop uses it."""

    may_lose_claims = False
    """Whether a claim can be rolled back together with the handler's writes, as in Django's `TestCase`."""

    was_active = True
    """Whether the process has started, or has served a protected route, since it last looked for unknown outcomes."""

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self.functions = Functions(settings.schema)
        self._watchdog = Watchdog(settings.store_timeout)
        self._backlog: deque[Write] = deque()
        self._backlog_bytes = 0
        self._backlog_lock = threading.Lock()

    @abstractmethod
    async def _run(self, op: str, work: Work[T], timeout: float) -> T:  # noqa: ASYNC109
        """Runs `work` with autocommit. Raises `TimeoutError` after `timeout` seconds, even if it still runs."""

    @abstractmethod
    async def _close_idle_connections(self) -> None: ...

    @abstractmethod
    async def sleep(self, seconds: float) -> None: ...

    def run_on(self, connection: Connection, step: Coroutine[Any, Any, T]) -> Awaitable[T]:
        """Runs a coroutine that uses the application's connection, in the way that its driver needs."""
        return step

    def is_blocking_others(self) -> bool:
        """Returns whether the current request holds a connection of a pool for which another one is waiting."""
        return False

    async def call(self, op: str, work: Work[T], *, is_atomic: bool = False) -> T:
        """Runs `work`, and repeats it after a lost connection or a conflict.

        Each statement commits by itself, in one round trip. With `is_atomic`, they share a READ COMMITTED
        transaction. Raises `StoreError` or `ConfigurationError`.
        """
        started = time.monotonic()
        deadline = started + self.settings.store_timeout.total_seconds()
        # After a restart of PostgreSQL, each idle connection fails once.
        retries = self.settings.max_connections
        try:
            while True:
                try:
                    attempt = partial(self._transact, work) if is_atomic else work
                    return await self._run(op, attempt, deadline - time.monotonic())
                except ConfigurationError:
                    raise
                except Exception as error:
                    is_late = isinstance(error, TimeoutError) or time.monotonic() >= deadline
                    if is_late or retries == 0 or not is_transient(error):
                        _metrics.store_errors.inc()
                        raise StoreError(self._describe(error)) from error
                    # The database's default isolation level may be stricter.
                    is_atomic |= sqlstate(error).startswith("40")
                    retries -= 1
        finally:
            _metrics.histogram(_metrics.store_duration, op).observe(time.monotonic() - started)

    async def _transact(self, work: Work[T], connection: Connection) -> T:
        """Does without the driver's block. Django's would replace a lost connection with one that lacks its role."""
        try:
            await connection.execute("BEGIN ISOLATION LEVEL READ COMMITTED")
            # Otherwise each repetition of a blocked write could leave a process waiting in the server.
            await connection.execute(f"SET LOCAL lock_timeout = '{self.settings.store_timeout.total_seconds():f}s'")
            result = await work(connection)
            await connection.execute("COMMIT")
        except BaseException:
            with suppress(Exception):
                await connection.execute("ROLLBACK")
            raise
        return result

    def _describe(self, error: Exception) -> str:
        if isinstance(error, TimeoutError):
            return (
                "no answer within store_timeout; if PostgreSQL is healthy, the application's requests may hold "
                "every connection of a pool or a PgBouncer that oncekey shares with them, so give oncekey another "
                '(in Django, ONCEKEY["CLAIM_DATABASE"])'
            )
        return describe(error)

    async def write(self, write: Write) -> None:
        """Makes a write now if possible, and otherwise in the background. It raises only a cancellation."""
        is_done = False
        try:
            is_done = await self.call("complete", write.work)
        except (StoreError, ConfigurationError) as error:
            logger.warning("cannot record operation %s yet: %s", write.operation_id, error)
        finally:
            if not is_done:
                self.write_later(write)

    def write_later(self, write: Write) -> None:
        """Keeps trying a write in the background, for `record_retry_timeout`."""
        write.deadline = time.monotonic() + self.settings.record_retry_timeout.total_seconds()
        with self._backlog_lock:
            if len(self._backlog) >= _MAX_BACKLOG_WRITES or self._backlog_bytes >= _MAX_BACKLOG_BYTES:
                _log_lost(write, "too many writes are waiting")
                return
            self._backlog.append(write)
            self._backlog_bytes += write.size

    async def check(self) -> None:
        """Logs an error if requests would fail. The application still starts, because the database may yet come up."""
        try:
            await self.call("check", self.functions.check_version)
        except ConfigurationError as error:
            logger.error("requests with a key will fail: %s", error)
        except StoreError as error:
            logger.error(
                "requests with a key will fail until oncekey can reach its database; check the URL or the "
                "connection settings, and that PostgreSQL is running: %s",
                error,
            )

    async def maintain(self, first_sweep_seconds: float = 0) -> None:
        """Repeats failed writes, sweeps, reports unknown outcomes, and closes idle and silent connections.

        The first sweep does not wait for `sweep_interval`, because a server may replace its workers more often.
        """
        interval = self.settings.sweep_interval.total_seconds() if self.settings.sweep_interval else math.inf
        transact = partial(self.call, "sweep")
        next_sweep = next_report = time.monotonic() + min(first_sweep_seconds, interval)
        while True:
            await self.sleep(min(_TICK_SECONDS, interval))
            self._watchdog.cut_overdue_calls()
            await self.flush_backlog()
            now = time.monotonic()
            if self.settings.sweep_interval and now >= next_sweep:
                next_sweep = now + interval
                await sweep(transact, self.functions, self.settings.namespace)
            if now >= next_report:
                next_report = now + min(interval, _REPORT_SECONDS)
                _metrics.forget_dead_workers()
                # Without sweeps, an idle process sends no queries. They would keep a serverless database awake.
                if self.settings.sweep_interval or self.was_active:
                    self.was_active = False
                    await report_unknown(transact, self.functions, self.settings.namespace)
            await self._close_idle_connections()

    async def flush_backlog(self) -> None:
        """Tries each waiting write once, and stops at the first error."""
        for write in list(self._backlog):
            if time.monotonic() >= write.deadline:
                _log_lost(write, "record_retry_timeout has passed")
                self._remove(write)
                continue
            try:
                # `abandon` must see the latest commit, whatever the default isolation level is.
                if await self.call("complete", write.work, is_atomic=True):
                    self._remove(write)
            except (StoreError, ConfigurationError):
                # This write itself may cause the error, so the others go first next time.
                with self._backlog_lock:
                    self._backlog.rotate(-1)
                return

    async def shut_down(self) -> None:
        """Tries the waiting writes for the last time."""
        try:
            await self.flush_backlog()
        finally:
            for write in list(self._backlog):
                _log_lost(write, "the process is stopping")
                self._remove(write)

    def _remove(self, write: Write) -> None:
        with self._backlog_lock:
            if write in self._backlog:
                self._backlog.remove(write)
                self._backlog_bytes -= write.size


def _log_lost(write: Write, reason: str) -> None:
    logger.error("operation %s was not recorded, so its outcome will be unknown: %s", write.operation_id, reason)
