"""Protection for code other than HTTP handlers."""

import json
import time
from contextlib import suppress
from contextvars import Token
from datetime import timedelta
from typing import Any

from oncekey import _core, _metrics, _shared
from oncekey._attempt import (
    Asyncio,
    Attempt,
    Blocking,
    Runtime,
    Scope,
    TooManyWaitersError,
    check_scope,
    to_text,
    wait_for_key,
)
from oncekey._database import run_sync
from oncekey._drivers import adapt
from oncekey._errors import ConfigurationError, InProgressError, KeyReusedError, ResponseError
from oncekey._operation import Operation
from oncekey._options import Settings
from oncekey._store import ClaimResult, Identity, Response, Store

_ROUTE = "once"
_JSON = ("content-type", "application/json")

# When this process may next sweep each schema, by `time.monotonic()`.
_next_sweep: dict[str, float] = {}


class Job(Operation):
    """The operation of a `once` block."""

    is_replay: bool
    """Whether the operation has already been done. The block must then skip its work."""
    result: Any
    """A JSON value that the block may set. In a replay, it is the first execution's. The default is None."""


def once(
    database: object,
    *,
    scope: Scope,
    key: Scope,
    payload: object = b"",
    ttl: timedelta = Settings.ttl,
    duplicate_wait: timedelta = Settings.duplicate_wait,
    idle_timeout: timedelta = Settings.idle_timeout,
    namespace: str = Settings.namespace,
    schema: str = Settings.schema,
) -> "Once":
    """Commits a block's writes at most once for each scope and key. Use it with `with` or `async with`.

    ```python
    with oncekey.once(engine, scope="billing", key=message.id, payload=message.body) as job:
        if not job.is_replay:
            job.result = create_invoice(message)
    ```

    `database` is a SQLAlchemy engine, an asyncpg or psycopg pool, or a Django connection. Everything that
    the block does through it joins one transaction, which commits when the block ends. It can also be a
    single asyncpg or psycopg connection, on which the block must not commit.

    An exception rolls the block back and frees the key. The writes of a replay are rolled back too.

    `payload` is bytes, text or a JSON value. Entering the block raises `KeyReusedError` if the key was
    used with another payload, and `InProgressError` if it is still held after `duplicate_wait`. An
    invalid scope or key raises `ValueError`. `Options` describes the other arguments.
    """
    settings = Settings(
        ttl=ttl, duplicate_wait=duplicate_wait, idle_timeout=idle_timeout, namespace=namespace, schema=schema
    )
    key = to_text("key", key)
    _core.check_key(key)
    identity = Identity(check_scope(scope), key, _fingerprint(payload, settings), settings.recipe, _ROUTE, "", "")
    return Once(Store(adapt(database), settings), identity, settings)


def _fingerprint(payload: object, settings: Settings) -> bytes:
    headers = []
    if isinstance(payload, str):
        body = payload.encode()
    elif isinstance(payload, bytes | bytearray | memoryview):
        body = bytes(payload)
    else:
        body, headers = json.dumps(payload).encode(), [(b"content-type", b"application/json")]
    fingerprint = _core.fingerprint(settings.recipe, "POST", "", "", headers, body, len(body))
    assert fingerprint is not None, "the body is not compressed"
    return fingerprint


class Once:
    """The context manager that `once` returns."""

    _attempt: Attempt
    _job: Job
    _token: Token[_shared.SharedConnection | None]

    def __init__(self, store: Store, identity: Identity, settings: Settings) -> None:
        self._store = store
        self._identity = identity
        self._settings = settings
        self._runtime: Runtime = Asyncio() if store.database.is_async else Blocking()

    def __enter__(self) -> Job:
        if self._store.database.is_async:
            raise ConfigurationError("this database is asynchronous; use `async with oncekey.once(...)`")
        return run_sync(self._enter())

    def __exit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        run_sync(self.__aexit__(error_type))

    async def __aenter__(self) -> Job:
        if not self._store.database.is_async:
            raise ConfigurationError("this database is synchronous; use `with oncekey.once(...)`")
        return await self._enter()

    async def _enter(self) -> Job:
        if (outer := _shared.current.get()) is not None and outer.operation is not None and not outer.is_closed:
            raise ConfigurationError("`once` cannot be used inside another operation, which already runs once")
        found = await self._claim()
        self._job = Job(found.operation_id, self._identity.scope)
        self._job.is_replay = found.response is not None
        self._job.result = json.loads(found.response.body) if found.response else None
        self._attempt.shared.operation = self._job
        self._token = _shared.current.set(self._attempt.shared)
        return self._job

    async def _claim(self) -> ClaimResult:
        """Returns "claimed" or "completed", with the attempt's transaction open."""
        store, identity, settings, runtime = self._store, self._identity, self._settings, self._runtime
        deadline = time.monotonic() + settings.duplicate_wait.total_seconds()
        while True:
            self._attempt, found = Attempt(store), None
            try:
                found = await runtime.run(store.database, self._attempt.try_claim(identity, settings))
            finally:
                if found is None or found.result in ("in_progress", "key_reused"):
                    await runtime.run(store.database, self._attempt.close())
            if found.result == "key_reused":
                _metrics.request_counter(_ROUTE, "key_reused").inc()
                raise KeyReusedError(f"the key of operation {found.operation_id} was used with another payload")
            if found.result != "in_progress":
                return found
            with suppress(TooManyWaitersError):
                if await wait_for_key(store, identity, settings, runtime, deadline):
                    continue
            _metrics.request_counter(_ROUTE, "in_progress").inc()
            raise InProgressError(f"operation {found.operation_id} is still running; try again later")

    async def __aexit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        attempt, database, outcome = self._attempt, self._store.database, "failed"
        try:
            if attempt.claim is None:
                if attempt.has_sync_standbys:
                    await self._runtime.run(database, attempt.confirm())
                outcome = "replayed"
            elif error_type is None:
                await self._runtime.run(database, attempt.commit(self._record(), is_success=True))
                outcome = "executed"
        finally:
            _shared.current.reset(self._token)
            _metrics.request_counter(_ROUTE, outcome).inc()
            await self._runtime.run(database, attempt.close())
        await attempt.run_callbacks()
        if outcome == "executed" and self._is_sweep_due():
            await self._runtime.run(database, self._store.maintain())

    def _record(self) -> Response:
        body = json.dumps(self._job.result).encode()
        if len(body) > (limit := self._settings.max_response_size):
            raise ResponseError(f"the result exceeds {limit} bytes, so the block's writes were rolled back")
        return Response(200, [_JSON], body)

    def _is_sweep_due(self) -> bool:
        """A consumer has no lifecycle to which a timer could be tied, so its own jobs sweep from time to time."""
        now, schema, interval = time.monotonic(), self._settings.schema, self._settings.sweep_interval
        assert interval is not None
        if now < _next_sweep.get(schema, now):
            return False
        _next_sweep[schema] = now + interval.total_seconds()
        return True
