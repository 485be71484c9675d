"""oncekey's own transactions in Django."""

import atexit
import os
import re
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import cache
from typing import Any

from django.db import connections
from django.db.backends.base.base import BaseDatabaseWrapper

from oncekey._coroutines import T, run_sync
from oncekey._drivers.base import Connection, OwnPool, borrow, transaction
from oncekey._drivers.django import DjangoConnection
from oncekey._store import IDLE_SECONDS, Store, Work, Write
from oncekey.django._settings import Configuration, configuration

_creation_lock = threading.Lock()


def get_store(*, is_in_test_case: bool) -> Store:
    with _creation_lock:
        # A worker that was forked needs threads of its own.
        return _create_store(TestCaseStore if is_in_test_case else DjangoStore, configuration(), os.getpid())


def start_maintenance(**_: object) -> None:
    """Receives `request_started`, so that any request starts the sweeps and the gauges, except in a `TestCase`."""
    if not connections[configuration().alias].in_atomic_block:
        get_store(is_in_test_case=False)


@cache
def _create_store(cls: type["DjangoStore"], config: Configuration, _pid: int) -> Store:
    return cls(config)


# A locking clause, a second statement, or a call of a function that may change something.
_MAY_HAVE_EFFECT = re.compile(
    r"""\b(FOR|INTO)\b | ; | \b(?!(AND|COUNT|EXISTS|FROM|IN|LOWER|NOT|ON|OR|UPPER|WHERE)\b) \w+"?\s*\(""",
    re.IGNORECASE | re.VERBOSE,
)

# The connections whose transaction has only read rows, so that nothing notices if it ends and another begins.
_only_reading: set[BaseDatabaseWrapper] = set()


@contextmanager
def watch_transaction(wrapper: BaseDatabaseWrapper) -> Iterator[None]:
    """Keeps a connection in `_only_reading` until a statement in an atomic block may have had an effect."""

    def watch(execute: Callable[..., Any], statement: object, *args: Any) -> Any:
        if wrapper in _only_reading and wrapper.in_atomic_block:
            is_select = isinstance(statement, str) and statement.startswith("SELECT ")
            if not is_select or _MAY_HAVE_EFFECT.search(str(statement)):
                _only_reading.discard(wrapper)
        return execute(statement, *args)

    _only_reading.add(wrapper)
    try:
        with wrapper.execute_wrapper(watch):
            yield
    finally:
        _only_reading.discard(wrapper)


class DjangoStore(Store):
    """Uses the request's connection, and never closes or replaces it. It may have a role or a tenant.

    Under `ATOMIC_REQUESTS`, the view's transaction is open by the time the caller is known. Usually it has only
    looked the caller up, and it begins anew after the claim. But if authentication has written, locked or set
    something, the view relies on that, so the claim goes through one of oncekey's own connections.
    """

    def __init__(self, config: Configuration) -> None:
        super().__init__(config.settings)
        self._config = config
        self._pool = OwnPool(self._connect, is_async=False)
        self._threads = ThreadPoolExecutor(config.settings.max_connections, thread_name_prefix="oncekey")
        self._maintenance = threading.Thread(target=self._maintain, name="oncekey-maintenance", daemon=True)
        self._start()

    def _start(self) -> None:
        if self.settings.enabled:
            self._maintenance.start()
            atexit.register(lambda: run_sync(self.flush_backlog()))

    def _maintain(self) -> None:
        run_sync(self.maintain())

    async def _connect(self) -> Connection:
        wrapper: Any = connections[self._config.alias].copy()
        # Requests may hold all connections of Django's pool while they wait for this one.
        wrapper.settings_dict["OPTIONS"].pop("pool", None)
        wrapper.settings_dict["CONN_HEALTH_CHECKS"] = False
        wrapper.inc_thread_sharing()
        return DjangoConnection(wrapper)

    async def _transact(self, work: Work[T], timeout: float) -> T:  # noqa: ASYNC109
        if threading.current_thread() is self._maintenance:
            return await self._transact_on_own_connection(work, timeout)
        wrapper = connections[self._config.alias]
        connection = DjangoConnection(wrapper)
        if wrapper in _only_reading or not connection.in_transaction():
            return await _transact_directly(connection, work, timeout)
        future = self._threads.submit(lambda: run_sync(self._transact_on_own_connection(work, timeout)))
        try:
            return future.result(timeout)
        finally:
            future.cancel()

    async def _transact_on_own_connection(self, work: Work[T], timeout: float) -> T:  # noqa: ASYNC109
        async with borrow(self._pool) as connection:
            return await _transact_directly(connection, work, timeout)

    async def _close_idle_connections(self) -> None:
        await self._pool.close_idle(IDLE_SECONDS)

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251, because there is no event loop


async def _transact_directly(connection: Connection, work: Work[T], timeout: float) -> T:  # noqa: ASYNC109
    """Does without `atomic`, which replaces a lost connection with one that lacks the request's settings."""
    wrapper = connection.native
    begin = "SET TRANSACTION" if wrapper.in_atomic_block else "BEGIN"
    milliseconds = max(int(timeout * 1000), 1)

    async def end(*, commit: bool) -> None:
        if not wrapper.in_atomic_block:
            await connection.execute("COMMIT" if commit else "ROLLBACK")
            return
        # The driver begins the next transaction by itself, with the application's isolation level.
        with wrapper.wrap_database_errors:
            (wrapper.connection.commit if commit else wrapper.connection.rollback)()

    try:
        if wrapper.in_atomic_block:
            await end(commit=True)
        await connection.execute(
            f"{begin} ISOLATION LEVEL READ COMMITTED; SET LOCAL statement_timeout = {milliseconds}"
        )
        result = await work(connection)
        await end(commit=True)
    except BaseException:
        with suppress(Exception):
            await end(commit=False)
        raise
    return result


class TestCaseStore(DjangoStore):
    """Keeps the records in the transaction of a `TestCase`, which rolls them back with the test."""

    def _start(self) -> None:
        pass

    async def _transact(self, work: Work[T], timeout: float) -> T:  # noqa: ASYNC109
        async with transaction(DjangoConnection(connections[self._config.alias])) as connection:
            return await work(connection)

    def write_later(self, write: Write) -> None:
        pass
