"""One attempt at an operation: a transaction that holds the claim, the application's writes and the response."""

import inspect
import json
import threading
import time
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from typing import Any, Literal, NamedTuple, cast
from uuid import UUID

from oncekey import _core, _metrics
from oncekey._database import Callback
from oncekey._errors import OncekeyError, describe, logger
from oncekey._options import Settings
from oncekey._shared import SharedConnection, current
from oncekey._store import Store

Scope = str | int | UUID
"""Who owns a key: the ID of an account, a tenant or a user."""

ClaimResult = Literal["claimed", "completed", "in_progress", "key_reused"]

# JSON and UUIDs travel as text, so that the application's own type adapters do not apply to them.
_CLAIM = (
    "SELECT result, claim, operation_id::text, status, headers::text, body, "
    "current_setting('synchronous_standby_names') <> '' FROM oncekey.claim("
    "%s::text, %s::text, %s::bytea, %s::interval, %s::text, %s::text, %s::text, %s::text, %s::text, %s::interval)"
)
_COMPLETE = "SELECT oncekey.complete(%s::text, %s::integer, %s::text::jsonb, %s::bytea, true)"

_MAX_LABEL_LENGTH = 1024
_FIRST_POLL_SECONDS = 0.01
_LONGEST_POLL_SECONDS = 0.5


@dataclass
class Response:
    status: int
    headers: list[tuple[str, str]]  # Names are in lower case.
    body: bytes


class Identity(NamedTuple):
    """The arguments of `oncekey.claim` that describe a request."""

    scope: str
    key: str
    fingerprint: bytes
    recipe: str
    route: str
    method: str = ""
    path: str = ""


class Operation:
    """One operation, which a scope and a key identify."""

    def __init__(self, operation_id: str, scope: str) -> None:
        self._id, self._scope = operation_id, scope

    @property
    def id(self) -> UUID:
        """The ID in the `Oncekey-Operation-Id` header, logs and the dashboard. It is the same for every attempt."""
        return UUID(self._id)

    def derive_key(self, name: str) -> str:
        """Returns an idempotency key for a call to another service, such as a payment provider.

        The key is a UUID. It is the same for every attempt of the operation, and differs for each `name`.
        """
        return _core.derive_key(self._id, f"{self._scope}\n{name}")


def current_operation() -> Operation:
    """Returns the operation that the calling handler or `once` block executes.

    Raises `OncekeyError` if there is none, as in a request without a key.
    """
    if (shared := current.get()) is None or not isinstance(shared.operation, Operation):
        raise OncekeyError("no operation is running; the request has no key, or its route is not protected")
    return shared.operation


def after_commit(callback: Callback) -> None:
    """Calls `callback` after the running operation has really committed and its response has been sent.

    Use it to enqueue a task that reads the operation's rows. It is not called if the operation is rolled back or
    replayed, or if the process dies first. Its errors are logged. Outside an operation it is called at once, so it
    must be synchronous. Raises `TransactionError` if `once` runs in an open asyncpg or psycopg transaction.
    """
    if (shared := current.get()) is not None and shared.in_transaction:
        if shared.database.is_enclosed:
            raise shared.fail("after_commit cannot wait for the transaction that was already open when `once` began")
        shared.callbacks.append(callback)
    elif inspect.iscoroutinefunction(callback):
        raise OncekeyError("after_commit cannot await a coroutine function outside an operation")
    else:
        callback()


def to_text(name: str, value: object) -> str:
    """Converts a scope or a key. Other types are refused, because `str` may give many objects the same text."""
    if isinstance(value, bool) or not isinstance(value, Scope):
        raise TypeError(f"the {name} must be a str, an int or a UUID, not {type(value).__name__}")
    return str(value)


class Attempt:
    """Its coroutines, apart from `run_callbacks`, use the database, so callers pass them to `Store.run`."""

    def __init__(self, store: Store, operation_id: str = "") -> None:
        self.store, self.shared, self.operation_id = store, SharedConnection(store.database), operation_id
        self.claim: str | None = None
        self.replay: Response | None = None  # The recorded response, if the operation is completed.
        self.has_sync_standbys = False  # If so, a replay needs `confirm`.
        self.has_committed = False

    async def try_claim(
        self, identity: Identity, settings: Settings, fingerprint: Callable[[str], bytes] | None = None
    ) -> ClaimResult:
        """Begins the transaction and claims the key. `fingerprint` hashes the request with another recipe."""

        def claim() -> Awaitable[Sequence[Any]]:
            scope, key, digest, recipe, route, method, path = identity
            labels = settings.namespace, route[:_MAX_LABEL_LENGTH], method, path[:_MAX_LABEL_LENGTH]
            return self._call(_CLAIM, scope, key, digest, settings.ttl, *labels, recipe, settings.idle_timeout)

        async def claim_again() -> bool:
            return bool((await claim())[0] == "claimed")

        async with self.shared.lock:
            await self.store.check_version(await self.shared.begin())
            row = await claim()
            if row[0] == "key_reused" and fingerprint is not None:
                # The settings may have changed since the first request (protocol rule F9).
                (recipe,) = await self._call("SELECT oncekey.recipe(%s::text::uuid)", row[2])
                if recipe and recipe != identity.recipe:
                    identity = identity._replace(fingerprint=fingerprint(recipe), recipe=recipe)
                    row = await claim()
            _, token, self.operation_id, status, headers, body, self.has_sync_standbys = row
            self.replay = None if status is None else Response(status, _decode_headers(headers), bytes(body))
            self.shared.claim_again = None if token is None else claim_again
            self._start(token, identity.scope)
        return cast(ClaimResult, row[0])

    async def adopt_claim(self, claim: str, scope: str) -> None:
        """Begins the transaction for a claim that a gateway has made. The caller sets `operation_id` first."""
        async with self.shared.lock:
            await self.store.check_version(await self.shared.begin())
            self._start(claim, scope)

    def _start(self, claim: str | None, scope: str) -> None:
        self.claim, self.shared.operation = claim, Operation(self.operation_id, scope)
        if claim is not None:
            _metrics.executions_in_flight.inc()

    def _call(self, statement: str, *parameters: object) -> Awaitable[Sequence[Any]]:
        return self.store.call(self.shared.connection, statement, *parameters)

    async def commit(self, record: Response | None, is_success: bool, can_wait: bool = False) -> bool:
        """Commits what the application has committed, together with `record` or with no record, and closes.

        With `can_wait`, it does nothing and returns False while the application has uncommitted writes.
        After an error, the transaction may or may not have committed.
        """
        async with self.shared.lock:
            if can_wait and self.shared.has_uncommitted_writes():
                return False
            try:
                await self.shared.settle(is_success=is_success)
                if self.claim is not None and record is not None:
                    await self._call(_COMPLETE, self.claim, record.status, _encode_headers(record.headers), record.body)
                elif self.claim is not None:
                    await self._call("SELECT oncekey.release(%s::text)", self.claim)
                await self.shared.commit()
                self.has_committed = True
            finally:
                await self._close()
        return True

    async def confirm(self) -> None:
        """Rolls back, and waits until the synchronous standbys have the record that is about to be replayed."""
        async with self.shared.lock:
            # Another connection could lead to a promoted standby, which may not have the record.
            await self.shared.connection.restart()
            await self._call("SELECT oncekey.confirm()")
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
        """Runs the `after_commit` callbacks if the attempt has committed, through `call` if it is given."""
        while self.has_committed and self.shared.callbacks:
            callback = self.shared.callbacks.pop(0)
            try:
                result = (call or self.store.database.after_commit)(callback)
                while inspect.iscoroutine(result):
                    result = await result
            except Exception:
                logger.exception("the after-commit callback %r failed", callback)


def _encode_headers(headers: list[tuple[str, str]]) -> str:
    lines: dict[str, list[str]] = {}
    for name, value in headers:
        if name != "content-length":  # PostgreSQL would drop it too, but more slowly.
            lines.setdefault(name, []).append(value)
    return json.dumps(lines)


def _decode_headers(text: str) -> list[tuple[str, str]]:
    members = json.loads(text).items()
    return [(name, line) for name, lines in members for line in ([lines] if isinstance(lines, str) else lines)]


# The scope and key of each duplicate that waits in this process.
_waiters: list[tuple[str, str]] = []
_waiters_lock = threading.Lock()


async def wait_for_key(store: Store, identity: Identity, settings: Settings, deadline: float) -> str:
    """Polls until no transaction holds the key, and holds no connection in between.

    Returns "free" then, or else the code of a problem. `deadline` is a value of `time.monotonic()`.
    """

    async def is_held(probe: Attempt) -> bool:
        try:
            return await probe.try_claim(identity, settings) == "in_progress"
        finally:
            await probe.close()

    if time.monotonic() >= deadline:
        return "in-progress"
    waiter, delay = (identity.scope, identity.key), _FIRST_POLL_SECONDS
    with _waiters_lock:
        # One scope may take half of the places, so that it cannot keep all others from waiting.
        taken = max(len(_waiters), 2 * sum(scope == identity.scope for scope, _ in _waiters))
        if taken >= settings.max_waiters_total or _waiters.count(waiter) >= settings.max_waiters_per_key:
            return "overloaded"
        _waiters.append(waiter)
    try:
        with _metrics.waiters.track_inprogress(), _metrics.wait_duration.labels(identity.route).time():
            while (remaining := deadline - time.monotonic()) > 0:
                store.database.rest()
                await store.sleep(min(delay, remaining))
                if not await store.run(is_held(Attempt(store))):
                    return "free"
                delay = min(delay * 1.5, _LONGEST_POLL_SECONDS)
        return "in-progress"
    finally:
        with _waiters_lock:
            _waiters.remove(waiter)
