"""Protection for code other than HTTP handlers."""

import json
import time
from functools import partial
from typing import Any, Unpack

from oncekey import _core, _metrics, _shared
from oncekey._attempt import Attempt, Identity, Operation, Response, Scope, to_text, wait_for_key
from oncekey._database import run_sync
from oncekey._drivers import adapt
from oncekey._errors import ConfigurationError, InProgressError, KeyReusedError, ResponseError
from oncekey._options import Options, Settings
from oncekey._store import Store

_ROUTE = "once"

# When this process may next sweep each schema, by `time.monotonic()`.
_next_sweep: dict[str, float] = {}


class Job(Operation):
    """The operation of a `once` block."""

    is_replay: bool
    """Whether the operation has already been done. The block must then skip its work."""
    result: Any
    """A JSON value that the block may set. In a replay, it is the first execution's. The default is None."""


class once:  # noqa: N801, because it is used like a function, as `contextlib.suppress` is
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
    invalid scope or key raises `ValueError`. Options that concern only HTTP have no effect.
    """

    def __init__(
        self, database: object, *, scope: Scope, key: Scope, payload: object = b"", **options: Unpack[Options]
    ) -> None:
        settings, self._fingerprint = Settings().update(options), partial(_fingerprint, payload)
        _core.check_key(key := to_text("key", key))
        _core.check_scope(scope := to_text("scope", scope))
        self._identity = Identity(scope, key, self._fingerprint(settings.recipe), settings.recipe, _ROUTE)
        self._store = Store(adapt(database), settings)

    def __enter__(self) -> Job:
        return run_sync(self._enter(is_async=False))

    def __exit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        run_sync(self.__aexit__(error_type))

    async def __aenter__(self) -> Job:
        return await self._enter(is_async=True)

    async def _enter(self, *, is_async: bool) -> Job:
        if self._store.database.is_async != is_async:
            raise ConfigurationError(f"this database needs `{'with' if is_async else 'async with'} oncekey.once(...)`")
        if (outer := _shared.current.get()) is not None and outer.operation is not None and not outer.is_closed:
            raise ConfigurationError("`once` cannot be used inside another operation, which already runs once")
        attempt = self._attempt = await self._claim()
        job = self._job = attempt.shared.operation = Job(attempt.operation_id, self._identity.scope)
        job.is_replay, job.result = attempt.replay is not None, attempt.replay and json.loads(attempt.replay.body)
        self._token = _shared.current.set(attempt.shared)
        return job

    async def _claim(self) -> Attempt:
        """Returns an attempt that has the claim or a replay, and whose transaction is open."""
        store, identity, settings = self._store, self._identity, self._store.settings
        deadline = time.monotonic() + settings.duplicate_wait.total_seconds()
        while True:
            attempt, result = Attempt(store), None
            try:
                result = await store.run(attempt.try_claim(identity, settings, self._fingerprint))
            finally:
                if result not in ("claimed", "completed"):
                    await store.run(attempt.close())
            if result in ("claimed", "completed"):
                return attempt
            if result == "key_reused":
                _metrics.requests.labels(_ROUTE, result).inc()
                raise KeyReusedError(f"the key of operation {attempt.operation_id} was used with another payload")
            if await wait_for_key(store, identity, settings, deadline) != "free":
                _metrics.requests.labels(_ROUTE, result).inc()
                raise InProgressError(f"operation {attempt.operation_id} is still running; try again later")

    async def __aexit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        attempt, store, outcome = self._attempt, self._store, "failed"
        try:
            if attempt.replay is not None:
                if attempt.has_sync_standbys:
                    await store.run(attempt.confirm())
                outcome = "replayed"
            elif error_type is None:
                record = Response(200, [("content-type", "application/json")], json.dumps(self._job.result).encode())
                if len(record.body) > (limit := store.settings.max_response_size):
                    raise ResponseError(f"the result exceeds {limit} bytes, so the block's writes were rolled back")
                await store.run(attempt.commit(record, is_success=True))
                outcome = "executed"
        finally:
            _shared.current.reset(self._token)
            _metrics.requests.labels(_ROUTE, outcome).inc()
            await store.run(attempt.close())
        await attempt.run_callbacks()
        # A consumer has no lifecycle to which a timer could be tied, so its own jobs sweep from time to time.
        now, schema, interval = time.monotonic(), store.settings.schema, store.settings.sweep_interval
        if outcome == "executed" and interval and now >= _next_sweep.get(schema, now):
            _next_sweep[schema] = now + interval.total_seconds()
            await store.run(store.maintain())


def _fingerprint(payload: object, recipe: str) -> bytes:
    headers = []
    if not isinstance(payload, str | bytes | bytearray | memoryview):
        payload, headers = json.dumps(payload), [(b"content-type", b"application/json")]
    body = payload.encode() if isinstance(payload, str) else bytes(payload)
    fingerprint = _core.fingerprint(recipe, "POST", "", "", headers, body, len(body))
    assert fingerprint is not None, "the body is not compressed"
    return fingerprint
