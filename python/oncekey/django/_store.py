"""oncekey's own transactions in Django."""

import atexit
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import cache
from typing import Any

from django.db import connections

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


class DjangoStore(Store):
    """Uses the request's connection, and never closes or replaces it. It may have a role or a tenant.

    Under `ATOMIC_REQUESTS`, the view's transaction is open by the time the caller is known. The view relies on
    what authentication has read, locked or set in it, so the claim goes through one of oncekey's own connections.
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
        wrapper: Any = connections[self._config.claim_alias].copy()
        # Requests may hold all connections of Django's pool while they wait for this one.
        wrapper.settings_dict["OPTIONS"].pop("pool", None)
        wrapper.settings_dict["CONN_HEALTH_CHECKS"] = False
        wrapper.inc_thread_sharing()
        return DjangoConnection(wrapper)

    async def _transact(self, work: Work[T], timeout: float) -> T:  # noqa: ASYNC109
        if threading.current_thread() is self._maintenance:
            return await self._transact_on_own_connection(work, timeout)
        connection = DjangoConnection(connections[self._config.alias])
        if not connection.in_transaction():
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
    milliseconds = max(int(timeout * 1000), 1)
    try:
        await connection.execute(f"BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL statement_timeout = {milliseconds}")
        result = await work(connection)
        await connection.execute("COMMIT")
    except BaseException:
        with suppress(Exception):
            await connection.execute("ROLLBACK")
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
