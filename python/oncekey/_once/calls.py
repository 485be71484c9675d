"""Protects one transaction, outside the HTTP protocol."""

import asyncio
import hashlib
import re
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from dataclasses import replace
from datetime import timedelta
from functools import cache, partial
from types import TracebackType
from typing import Any, TypedDict, Unpack
from uuid import uuid4

from oncekey import _core, _metrics
from oncekey._coroutines import T, run_sync
from oncekey._drivers import adapt
from oncekey._drivers.base import Connection, Pool, TransactionState, borrow, ended_by_application, transaction
from oncekey._errors import ConfigurationError, InProgressError, KeyReusedError, OncekeyError, TransactionError
from oncekey._messages import Response
from oncekey._modes.waiters import TooManyWaitersError, Wait
from oncekey._once import values
from oncekey._operation import Operation, Scope, ScopePart, current_slot, encode_scope, to_text
from oncekey._options import Settings
from oncekey._store.functions import Found, Functions, Identity
from oncekey._store.sweep import sweep

_ROUTE = "once"

# No request has a scope that starts like this, because one that starts with a bracket is a JSON array.
_SCOPE_PREFIX = "[once] "

# A key that the table cannot store is replaced by its hash. So is one that looks like such a hash.
_PLAIN_KEY = re.compile(r"(?!sha256:)[!-~]{1,255}")

_functions = cache(Functions)

# When this process may next sweep each schema, by `time.monotonic()`.
_next_sweep: dict[str, float] = {}


class OnceOptions(TypedDict, total=False):
    """The `oncekey.Options` that apply to a `once` block."""

    enabled: bool
    """With False, no key is recorded, so the block runs every time."""
    ttl: timedelta
    """How long the key and the result are kept. After that, the block runs again. The default is 48 hours."""
    duplicate_wait: timedelta
    """How long to wait for a block that holds the key, before `InProgressError`. The default is 10 seconds."""
    idle_timeout: timedelta
    """How long the transaction may idle before PostgreSQL ends it. The default is 10 minutes."""
    fingerprint_ignore: Sequence[str]
    """JSON pointers to values in the payload that may differ in a redelivery, such as `/sent_at`."""
    max_response_size: int
    """The largest `job.result`, in bytes. A larger one raises `ValueError`. The default is 1 MiB."""
    namespace: str
    """Separates the keys of services that share a database. The default is `default`."""
    schema: str
    """The PostgreSQL schema of oncekey's objects. The default is `oncekey`."""
    max_waiters_per_key: int
    """The most blocks that may wait for one key in a process. The default is 64."""
    max_waiters_total: int
    """The most duplicates that may wait in a process. The default is 256."""
    sweep_interval: timedelta | None
    """How often a finished block also deletes expired records. The default is 30 seconds. None means never."""


class Job(Operation):
    """The operation of a `once` block."""

    is_replay: bool
    """Whether the operation has already been done. The block must then skip its work."""

    db: Any
    """The session or connection whose transaction the block covers. An engine or a pool gives a connection."""

    def __init__(self, identity: Identity, db: Any, replay: Response | None) -> None:
        super().__init__(identity.operation_id, identity.scope)
        self.is_replay = replay is not None
        self.db = db
        self._result = values.decode_result(replay.body) if replay and replay.body else None

    @property
    def result(self) -> Any:
        """A value that the block may set, and that replays get too. The default is None.

        It can contain JSON values, UUIDs, decimals, dates and times. Anything else raises `TypeError`. A tuple
        becomes a list when the block ends, for the first execution as well.
        """
        return self._result

    @result.setter
    def result(self, value: object) -> None:
        if not self.is_replay:
            values.encode_result(value)  # Fails where the mistake is.
            self._result = value


class once:  # noqa: N801, because it is used like a function, as `contextlib.suppress` is
    """Commits one transaction at most once for each scope and key. Use it with `with` or `async with`.

    ```python
    with oncekey.once(session, scope="billing", key=message.id, payload=message.body) as job:
        if not job.is_replay:
            job.result = create_invoice(session, message)
    ```

    `database` is a session or a connection of SQLAlchemy, asyncpg, psycopg 3 or Django. It can also be an engine,
    a sessionmaker or a pool, from which the block gets one as `job.db`. Only the writes made through it are
    covered. They commit with the key when the block ends, so the block must not commit. An exception or a
    cancellation rolls them back and frees the key. The writes of a replay are rolled back too.

    A transaction that is already open raises `TransactionError`, unless `join` is True. The block then commits
    only when that transaction does.

    `payload` is bytes, text, or a value made of JSON types, UUIDs, decimals, dates, dataclasses and Pydantic
    models. Entering the block raises `KeyReusedError` if the key was used with another payload, and
    `InProgressError` if it is still held after `duplicate_wait`. An invalid scope raises `ValueError`.

    `key` is an ID, or any text or bytes that are not empty. It is kept for `ttl`, which must outlast the last
    redelivery. Inside a resumable route, it is kept for at least that route's `retry_window`.

    In Django, the `ONCEKEY` setting supplies the defaults of the options.
    """

    def __init__(
        self,
        database: object,
        *,
        scope: Scope,
        key: ScopePart | bytes,
        payload: object = b"",
        join: bool = False,
        **options: Unpack[OnceOptions],
    ) -> None:
        for name in options.keys() - OnceOptions.__annotations__.keys():
            raise ConfigurationError(f"`once` has no option {name!r}; use {', '.join(OnceOptions.__annotations__)}")
        self._source = adapt(database)
        self._settings = _default_settings(self._source).update({**options, "store_body": True})
        self._functions = _functions(self._settings.schema)
        self._identity = _identify(scope, key, payload, self._settings)
        self._join = join
        self._is_joined = False
        self._block = AsyncExitStack()

    def __enter__(self) -> Job:
        if self._source.is_async:
            raise ConfigurationError("this database is asynchronous; use `async with oncekey.once(...)`")
        return run_sync(self._block.enter_async_context(self._run()))

    def __exit__(
        self, error_type: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        run_sync(self.__aexit__(error_type, error, traceback))

    async def __aenter__(self) -> Job:
        if not self._source.is_async:
            raise ConfigurationError("this database is synchronous; use `with oncekey.once(...)`")
        return await self._block.enter_async_context(self._run())

    async def __aexit__(
        self, error_type: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        await self._block.__aexit__(error_type, error, traceback)

    @asynccontextmanager
    async def _run(self) -> AsyncIterator[Job]:
        outer = current_slot()
        if outer.operation is not None:
            outer.operation._has_steps = True  # noqa: SLF001, because only applications must not use it
        if outer.least_ttl > self._settings.ttl:
            self._settings = replace(self._settings, ttl=outer.least_ttl)
        async with AsyncExitStack() as stack:
            connection, found = await self._claim_or_wait(stack)
            job = Job(self._identity, connection.native, found.response)
            try:
                with outer.copy() as slot:
                    slot.operation = job
                    yield job
                if not job.is_replay:
                    await self._commit(connection, job)
            except BaseException as error:
                connection.explain(error)
                self._count("failed")
                raise
        self._count("replayed" if job.is_replay else "executed")
        if self._settings.enabled and outer.operation is None and not job.is_replay and not self._is_joined:
            await self._sweep_if_due()

    async def _claim_or_wait(self, stack: AsyncExitStack) -> tuple[Connection, Found]:
        """Returns a connection whose open transaction has the claim or a replay. `stack` rolls it back."""
        connection, found = await self._claim(stack)
        if found.result == "in_progress":
            wait = Wait(self._settings)
            with suppress(TooManyWaitersError), wait.take_place(self._identity):
                while found.result == "in_progress" and wait.seconds_left(found) > 0:
                    await stack.aclose()
                    await self._sleep(wait.next_delay(found))
                    connection, found = await self._claim(stack)
        if found.result in ("claimed", "completed"):
            return connection, found
        self._count(found.result)
        operation = f"operation {self._identity.operation_id}"
        if found.result == "key_reused":
            raise KeyReusedError(f"the key of {operation} was used with another payload")
        if found.result == "in_progress":
            raise InProgressError(f"{operation} is still running; try again later")
        raise OncekeyError(f"the outcome of {operation} is unknown; an operator must resolve it")

    async def _claim(self, stack: AsyncExitStack) -> tuple[Connection, Found]:
        connection = await stack.enter_async_context(borrow(self._source))
        self._is_joined = connection.in_transaction()
        if self._is_joined and not self._join:
            raise TransactionError(
                "`once` commits when its block ends, but a transaction is already open. Commit that first, or pass "
                "an engine, a sessionmaker or a pool. To commit only with the open transaction, pass join=True. "
                "In SQLAlchemy, reading an attribute such as `user.id` after a commit opens the next transaction."
            )
        stack.push_async_callback(connection.rollback)
        await connection.begin(nested=True)
        if not self._settings.enabled:
            return connection, Found("claimed")
        found = await self._functions.claim(connection, self._identity, self._settings)
        if found.is_unconfirmed:
            # A failover could still undo the first execution. This commit waits for the standbys.
            await self._functions.confirm(connection)
            await connection.commit()
            await connection.begin(nested=True)
        return connection, found

    async def _commit(self, connection: Connection, job: Job) -> None:
        if connection.misuse is not None:
            raise connection.misuse
        body = values.encode_result(job.result)
        job.result = values.decode_result(body)
        if len(body) > self._settings.max_response_size:
            raise ValueError(f"the result exceeds max_response_size ({self._settings.max_response_size} bytes)")
        if await connection.prepare_commit() is not TransactionState.INTACT:
            raise TransactionError(
                "the `once` block rolled back, or caught a database error, so nothing was committed; "
                "run a statement that may fail in a nested block (a savepoint)"
            )
        record = Response(200, [(b"content-type", b"application/json")], body)
        if self._settings.enabled:
            is_current = await self._functions.complete(connection, self._identity.operation_id, record, self._settings)
            if not is_current:
                raise ended_by_application()
        await connection.commit()

    async def _sweep_if_due(self) -> None:
        """A consumer has no lifecycle to which a timer could be tied, so its own jobs sweep from time to time."""
        interval = self._settings.sweep_interval
        now = time.monotonic()
        if interval and now >= _next_sweep.get(self._settings.schema, now):
            _next_sweep[self._settings.schema] = now + interval.total_seconds()
            await sweep(self._transact, self._functions, self._settings.namespace)

    async def _transact(self, work: Callable[[Connection], Awaitable[T]]) -> T:
        async with transaction(self._source) as connection:
            return await work(connection)

    async def _sleep(self, seconds: float) -> None:
        if self._source.is_async:
            await asyncio.sleep(seconds)
        else:
            time.sleep(seconds)  # noqa: ASYNC251, because there is no event loop

    def _count(self, outcome: str) -> None:
        if self._settings.enabled:
            _metrics.counter(_metrics.requests, _ROUTE, outcome).inc()


def _default_settings(source: Connection | Pool) -> Settings:
    return source.default_settings() if isinstance(source, Connection) else Settings()


def _identify(scope: Scope, key: ScopePart | bytes, payload: object, settings: Settings) -> Identity:
    scope_text = encode_scope(scope)
    if scope_text is None:
        raise ValueError(f"the scope must not be empty or contain None, but it is {scope!r}")
    scope_text = _SCOPE_PREFIX + scope_text
    key_text = _encode_key(key)
    operation_id = _core.operation_id(settings.namespace, scope_text, key_text)
    fingerprint_with = partial(_fingerprint, _as_request(payload))
    return Identity(
        operation_id=operation_id if settings.enabled else str(uuid4()),
        scope=scope_text,
        key=key_text,
        recipe=settings.recipe,
        fingerprint=fingerprint_with(settings.recipe),
        fingerprint_with=fingerprint_with,
        route=_ROUTE,
    )


def _encode_key(key: ScopePart | bytes) -> str:
    if key in ("", b""):
        raise ValueError("the key must not be empty")
    if isinstance(key, bytes | bytearray | memoryview):
        return f"sha256:bytes:{hashlib.sha256(key).hexdigest()}"
    text = to_text("key", key)
    if _PLAIN_KEY.fullmatch(text):
        return text
    return f"sha256:text:{hashlib.sha256(text.encode(errors='surrogatepass')).hexdigest()}"


def _as_request(payload: object) -> _core.Request:
    if isinstance(payload, bytes | bytearray | memoryview):
        body = bytes(payload)
        return _core.Request("POST", "", "", [], body, len(body))
    body = values.encode_payload(payload)
    return _core.Request("POST", "", "", [(b"content-type", b"application/json")], body, len(body))


def _fingerprint(request: _core.Request, recipe: str) -> bytes:
    fingerprint = request.fingerprint(recipe)
    assert fingerprint is not None, "the body is not compressed"
    return fingerprint
