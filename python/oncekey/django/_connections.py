"""oncekey's own statements in Django."""

import atexit
import math
import os
import threading
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from functools import cache, lru_cache
from typing import Any

from django.conf import settings as django_settings
from django.core import mail
from django.core.signals import request_finished
from django.db import connections
from django.db.transaction import atomic

from oncekey import _core
from oncekey._coroutines import T, run_sync
from oncekey._drivers.base import Connection, OwnPool, transaction
from oncekey._drivers.django import DjangoConnection, forget_outer_blocks, note_outer_blocks, pool_of, returning_to_pool
from oncekey._errors import ConfigurationError
from oncekey._store.base import IDLE_SECONDS, Store, Work, Write
from oncekey._store.functions import Functions
from oncekey._store.install import install_schema
from oncekey.django._settings import Configuration, configuration

# By then, a server that preloads the application has forked its workers.
_IDLE_START_SECONDS = 10

_creation_lock = threading.Lock()


def is_under_test() -> bool:
    """Returns whether `setup_test_environment` is in effect. The in-memory mail backend alone also has an outbox."""
    return hasattr(mail, "outbox") and "testserver" in django_settings.ALLOWED_HOSTS


def start_serving() -> None:
    """Logs an error if the database is unusable, and has a process report unknown outcomes even without requests."""
    if not is_under_test():
        _start_serving(configuration(), os.getpid())


@cache
def _start_serving(config: Configuration, _pid: int) -> None:
    # The caller may be in an event loop, where Django refuses queries. It may also fork next, so nothing is kept.
    with ThreadPoolExecutor(1) as thread:
        thread.submit(_check, config)
    timer = threading.Timer(_IDLE_START_SECONDS, get_store, kwargs={"is_in_test_case": False})
    timer.daemon = True
    timer.start()


def _check(config: Configuration) -> None:
    store = DjangoStore(config)
    try:
        run_sync(store.check())
    finally:
        store.close()


def install_if_needed(*, using: str, **_: object) -> None:
    """Installs or upgrades the schema at the start of each `migrate`, unless this release can use it as it is.

    A migration would run only once. Django would skip it in a database that was restored without oncekey's schema.
    """
    config, wrapper = configuration(), connections[using]
    # On any other database than PostgreSQL, oncekey can only run disabled. A system check says so.
    if using == config.alias and wrapper.vendor == "postgresql":
        try:
            with atomic(using=using):  # If the check fails, this keeps an enclosing transaction usable.
                run_sync(Functions(config.settings.schema).check_version(DjangoConnection(wrapper)))
        except ConfigurationError:
            install_schema(wrapper, schema=config.settings.schema)


def clear_test_records(*, using: str, **_: object) -> None:
    """Django sends `post_migrate` when it has set up or flushed a test database. It flushes only its own tables."""
    if not is_under_test():
        return
    config = configuration()
    if using == config.alias and connections[using].vendor == "postgresql":
        table = _core.qualify(config.settings.schema, "oncekey.idempotency_keys")
        with connections[using].cursor() as cursor:
            cursor.execute("SELECT to_regclass(%s) IS NOT NULL", [table])
            if cursor.fetchone() == (True,):
                cursor.execute(f"DELETE FROM {table} WHERE scope_source = 'sql'")


def get_store(*, is_in_test_case: bool) -> Store:
    with _creation_lock:
        # A worker that was forked needs threads of its own.
        return _create_store(TestCaseStore if is_in_test_case else DjangoStore, configuration(), os.getpid())


def note_request(sender: type) -> None:
    """Any request starts the sweeps and the gauges, unless a test sends it from inside a transaction."""
    is_from_test = getattr(sender, "__module__", "") == "django.test.client"
    if is_from_test and connections[configuration().alias].in_atomic_block:
        note_outer_blocks(connections[configuration().alias])
        request_finished.connect(_on_request_finished)
    else:
        get_store(is_in_test_case=False)


def _on_request_finished(**_: object) -> None:
    forget_outer_blocks(connections[configuration().alias])


@cache
def _create_store(cls: type["DjangoStore"], config: Configuration, _pid: int) -> Store:
    store = cls(config)
    store.start()
    return store


class DjangoStore(Store):
    """Uses the request's connection, and never closes or replaces it. It may have a role or a tenant.

    Under `ATOMIC_REQUESTS`, the view's transaction is open by the time the caller is known. The view relies on
    what authentication has read, locked or set in it, so the claim goes through one of oncekey's own connections.
    So does that of a request that has not connected, which would keep a new connection until its end.
    """

    _exiting_thread: threading.Thread | None = None

    def __init__(self, config: Configuration) -> None:
        super().__init__(config.settings)
        self._config = config
        self._pool = OwnPool(self._connect, is_async=False)
        self._threads = ThreadPoolExecutor(config.settings.max_connections, thread_name_prefix="oncekey")
        self._maintenance = threading.Thread(target=self._maintain, name="oncekey-maintenance", daemon=True)

    def start(self) -> None:
        if self.settings.enabled:
            self._maintenance.start()
            atexit.register(self._exit)

    def _exit(self) -> None:
        self._exiting_thread = threading.current_thread()
        run_sync(self.shut_down())

    def close(self) -> None:
        """Ends a store that was never started."""
        self._threads.shutdown(wait=False)
        run_sync(self._pool.close_idle(0))

    def _maintain(self) -> None:
        run_sync(self.maintain())

    async def _connect(self) -> Connection:
        timeout = self.settings.store_timeout
        wrapper: Any = connections[self._config.claim_alias].copy()
        # Requests may hold all connections of Django's pool while they wait for this one.
        wrapper.settings_dict["OPTIONS"].pop("pool", None)
        # The watchdog cannot cut a connection that is still being made.
        wrapper.settings_dict["OPTIONS"].setdefault("connect_timeout", math.ceil(2 * timeout.total_seconds()))
        wrapper.settings_dict["CONN_HEALTH_CHECKS"] = False
        wrapper.inc_thread_sharing()
        try:
            wrapper.ensure_connection()
        finally:
            # Receivers of `connection_created`, as in django.contrib.postgres, open this thread's usual connection.
            connections.close_all()
        return _TimedConnection(wrapper, timeout)

    async def _run(self, op: str, work: Work[T], timeout: float) -> T:  # noqa: ASYNC109
        if threading.current_thread() is self._exiting_thread:
            return await self._watchdog.run(self._pool, work)  # Python has already closed the pool of threads.
        if op != "check" and threading.current_thread() is not self._maintenance:
            connection = _TimedConnection(connections[self._config.alias], self.settings.store_timeout)
            is_available = connection.native.connection is not None or pool_of(connection.native) is not None
            if is_available and not connection.in_transaction():
                with returning_to_pool(connection.native):
                    return await work(connection)
        future = self._threads.submit(lambda: run_sync(self._watchdog.run(self._pool, work)))
        try:
            return future.result(timeout)
        finally:
            future.cancel()

    def is_blocking_others(self) -> bool:
        wrapper = connections[self._config.alias]
        pool = pool_of(wrapper)
        return pool is not None and wrapper.connection is not None and pool.get_stats().get("requests_waiting", 0) > 0

    async def _close_idle_connections(self) -> None:
        await self._pool.close_idle(IDLE_SECONDS)

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251, because there is no event loop


class _TimedConnection(DjangoConnection):
    """Limits how long a statement waits for a lock. A statement cannot set its own `statement_timeout`."""

    def __init__(self, native: Any, timeout: timedelta) -> None:
        super().__init__(native)
        self._timeout = timeout

    async def fetch_row(self, statement: str, *parameters: object) -> Sequence[Any]:
        return await super().fetch_row(_with_lock_timeout(statement, self._timeout), *parameters)


@lru_cache(maxsize=1024)
def _with_lock_timeout(statement: str, timeout: timedelta) -> str:
    setting = f"set_config('lock_timeout', '{int(timeout.total_seconds() * 1000)}', true)"
    # A condition runs before the select list. Only a subquery, which costs more, also runs before FROM.
    condition = f"(SELECT {setting})" if " FROM " in statement else setting
    return f"{statement} WHERE {condition} IS NOT NULL"


class TestCaseStore(DjangoStore):
    """Keeps the records in the transaction of a `TestCase`, which rolls them back with the test."""

    may_lose_claims = True

    def start(self) -> None:
        pass

    async def _run(self, op: str, work: Work[T], timeout: float) -> T:  # noqa: ASYNC109
        async with transaction(DjangoConnection(connections[self._config.alias])) as connection:
            return await work(connection)

    async def _transact(self, work: Work[T], connection: Connection) -> T:
        return await work(connection)

    def write_later(self, write: Write) -> None:
        pass
