"""One attempt at an operation: a transaction that holds the claim, the application's writes and the response."""

import asyncio
import inspect
import logging
import threading
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any, Protocol, TypeVar
from uuid import UUID

from oncekey import _core, _metrics
from oncekey._database import Callback, Database
from oncekey._operation import Operation
from oncekey._options import Settings
from oncekey._shared import SharedConnection
from oncekey._store import ClaimResult, Identity, Response, Store, describe

logger = logging.getLogger("oncekey")

T = TypeVar("T")

Scope = str | int | UUID
"""Who owns a key: the ID of an account, a tenant or a user."""

_FIRST_POLL_SECONDS = 0.01
_LONGEST_POLL_SECONDS = 0.5


class Runtime(Protocol):
    """How the calling code blocks: in a thread or on an event loop."""

    def run(self, database: Database, coroutine: Coroutine[Any, Any, T]) -> Awaitable[T]: ...

    def sleep(self, seconds: float) -> Awaitable[None]: ...


class Blocking:
    """The runtime of synchronous code."""

    def run(self, database: Database, coroutine: Coroutine[Any, Any, T]) -> Awaitable[T]:
        return coroutine

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251


class Asyncio:
    """The runtime of asynchronous code with an asynchronous driver."""

    def run(self, database: Database, coroutine: Coroutine[Any, Any, T]) -> Awaitable[T]:
        return database.run(coroutine)

    def sleep(self, seconds: float) -> Awaitable[None]:
        return asyncio.sleep(seconds)


def to_text(name: str, value: object) -> str:
    """Converts a scope or a key. Other types are refused, because `str` may give many objects the same text."""
    if isinstance(value, bool) or not isinstance(value, Scope):
        raise TypeError(f"the {name} must be a str, an int or a UUID, not {type(value).__name__}")
    return str(value)


class Attempt:
    """Its coroutines use the database directly, so callers pass them to a `Runtime`."""

    def __init__(self, store: Store) -> None:
        self.store = store
        self.shared = SharedConnection(store.database)
        self.claim: str | None = None
        self.callbacks: list[Callback] = []
        """The `after_commit` callbacks, once the transaction has committed."""
        self.has_committed = False
        self.has_sync_standbys = False
        """Whether the server has synchronous standbys, so that a replay needs `confirm`."""

    async def begin(self) -> None:
        """Begins the transaction ahead of the claim."""
        async with self.shared.lock:
            await self.shared.begin()

    async def try_claim(
        self, identity: Identity, settings: Settings, fingerprint: Callable[[str], bytes] | None = None
    ) -> ClaimResult:
        """Begins the transaction and claims the key. `fingerprint` hashes the request with another recipe."""
        async with self.shared.lock:
            connection = await self.shared.begin()
            await self.store.check_version(connection)
            found = await self.store.claim(connection, identity, settings)
            if found.result == "key_reused" and fingerprint is not None:
                # The settings may have changed since the first request (protocol rule F9).
                recipe = await self.store.recipe(connection, found.operation_id) or identity.recipe
                if recipe != identity.recipe:
                    identity = identity._replace(fingerprint=fingerprint(recipe), recipe=recipe)
                    found = await self.store.claim(connection, identity, settings)
            self.has_sync_standbys = found.has_sync_standbys
            self._start(found.claim, Operation(found.operation_id, identity.scope))
            if found.claim is not None:
                self.shared.claim_again = partial(self.store.can_claim, connection, identity, settings)
        return found

    async def adopt_claim(self, claim: str, operation_id: str, scope: str) -> None:
        """Begins the transaction for a claim that a gateway has made."""
        async with self.shared.lock:
            await self.store.check_version(await self.shared.begin())
            self._start(claim, Operation(operation_id, scope))

    def _start(self, claim: str | None, operation: Operation) -> None:
        self.claim, self.shared.operation = claim, operation
        if claim is not None:
            _metrics.executions_in_flight.inc()

    async def commit(self, record: Response | None, *, is_success: bool, can_wait: bool = False) -> bool:
        """Commits what the application has committed, together with `record` or with no record, and closes.

        With `can_wait`, it does nothing and returns False while the application has uncommitted writes.
        After an error, the transaction may or may not have committed.
        """
        shared = self.shared
        async with shared.lock:
            if can_wait and shared.has_uncommitted_writes():
                return False
            try:
                await shared.settle(is_success=is_success)
                if self.claim is not None and record is not None:
                    await self.store.complete(shared.connection, self.claim, record)
                elif self.claim is not None:
                    await self.store.release(shared.connection, self.claim)
                await shared.commit()
                self.has_committed, self.callbacks = True, shared.callbacks
            finally:
                await self._close()
        return True

    async def confirm(self) -> None:
        """Rolls back, and waits until the synchronous standbys have the record that is about to be replayed."""
        async with self.shared.lock:
            # Another connection could lead to a promoted standby, which may not have the record.
            await self.shared.connection.rollback()
            await self.shared.connection.begin()
            await self.store.confirm(self.shared.connection)
            await self.shared.commit()

    async def close(self) -> None:
        """Rolls back unless the attempt has committed. It can be called again, and raises no database error."""
        async with self.shared.lock:
            await self._close()

    async def _close(self) -> None:
        if self.claim is not None and not self.shared.is_closed:
            _metrics.executions_in_flight.dec()
        try:
            await self.shared.close(holds_claim=self.claim is not None)
        except Exception as error:
            # The connection is broken, so the server rolls back.
            logger.debug("cannot roll back: %s", describe(error))

    async def run_callbacks(self, call: Callable[[Callback], object] | None = None) -> None:
        """Runs the `after_commit` callbacks in order, through `call` if it is given. Their errors are logged."""
        callbacks, self.callbacks = self.callbacks, []
        for callback in callbacks:
            try:
                result = (call or self.store.database.after_commit)(callback)
                while inspect.iscoroutine(result):
                    result = await result
            except Exception:
                logger.exception("the after-commit callback %r failed", callback)


class TooManyWaitersError(Exception):
    pass


_waiters: Counter[tuple[str, str]] = Counter()
_waiters_lock = threading.Lock()


@contextmanager
def _waiting(identity: Identity, settings: Settings) -> Iterator[None]:
    name = identity.scope, identity.key
    with _waiters_lock:
        # One scope may take half of the places, so that it cannot keep all others from waiting.
        in_scope = sum(number for (scope, _), number in _waiters.items() if scope == identity.scope)
        if (
            _waiters[name] >= settings.max_waiters_per_key
            or _waiters.total() >= settings.max_waiters_total
            or 2 * in_scope >= settings.max_waiters_total
        ):
            raise TooManyWaitersError
        _waiters[name] += 1
    try:
        with _metrics.waiters.track_inprogress(), _metrics.child(_metrics.wait_duration, identity.route).time():
            yield
    finally:
        with _waiters_lock:
            _waiters[name] -= 1
            if not _waiters[name]:
                del _waiters[name]


async def wait_for_key(store: Store, identity: Identity, settings: Settings, runtime: Runtime, deadline: float) -> bool:
    """Polls until no transaction holds the key, and holds no connection in between.

    Returns False if `time.monotonic()` reaches `deadline` first. Raises `TooManyWaitersError`.
    """

    async def is_held() -> bool:
        probe = Attempt(store)
        try:
            return (await probe.try_claim(identity, settings)).result == "in_progress"
        finally:
            await probe.close()

    if time.monotonic() >= deadline:
        return False
    with _waiting(identity, settings):
        delay = _FIRST_POLL_SECONDS
        while (remaining := deadline - time.monotonic()) > 0:
            store.database.rest()
            await runtime.sleep(min(delay, remaining))
            if not await runtime.run(store.database, is_held()):
                return True
            delay = min(delay * 1.5, _LONGEST_POLL_SECONDS)
    return False


def check_scope(scope: object) -> str:
    """Returns the scope as text. Raises `TypeError` or `ValueError`."""
    text = to_text("scope", scope)
    _core.check_scope(text)
    return text
