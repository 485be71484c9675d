"""The HTTP protocol for one request: what both modes have in common.

A framework integration drives an `Exchange`:

1. Once the caller is authenticated, it calls `start`. If that returns True, the handler runs.
2. Otherwise it calls `answer`, which waits if the request is a duplicate of a running one. The result is the
   response to send, or None if the key has become free. It then returns to step 1.
3. It passes the handler's response to `finish`.
"""

import time
from abc import ABC, abstractmethod
from functools import partial

from oncekey import _core, _metrics
from oncekey._coroutines import T
from oncekey._errors import logger
from oncekey._messages import Headers, ProblemError, Request, Response, body_too_large
from oncekey._operation import Operation, encode_scope, unrecorded_operation
from oncekey._options import Settings
from oncekey._sql import Found, Identity
from oncekey._store import Store, StoreError, Work
from oncekey._waiters import TooManyWaitersError, Wait

# The outcome that a problem counts as in `oncekey_requests_total`. All others count as `rejected`.
_PROBLEM_OUTCOMES = {
    "in-progress": "in_progress",
    "key-reused": "key_reused",
    "not-committed": "failed",
    "outcome-unknown": "unknown",
    "response-not-stored": "replayed",
    "store-unavailable": "store_error",
}

# A handler cannot send these to the client.
_RESERVED_HEADERS = frozenset({b"idempotent-replayed", b"oncekey-operation-id", b"oncekey-outcome", b"oncekey-problem"})


class Exchange(ABC):
    """One request to a protected route, from its claim to its record."""

    def __init__(self, store: Store, settings: Settings, route: str, request: Request) -> None:
        self.store = store
        self.settings = settings
        self.route = route
        self.request = request
        self.operation: Operation | None = None
        self.is_running = False  # Whether the handler has been allowed to run, and its outcome is open.
        self._identity: Identity | None = None  # None if the request has no key.
        self._found: Found | ProblemError | None = None  # Why the handler must not run.
        self._wait: Wait | None = None
        self._claimed_at = 0.0
        self._claim_seconds = 0.0

    @abstractmethod
    async def _begin(self, scope: object) -> Found | None:
        """Claims the key, if there is one. Returns None if the handler may run."""

    @abstractmethod
    async def finish(self, response: Response) -> Response:
        """Ends the execution. Returns `response` with oncekey's headers, or another response to send instead."""

    @abstractmethod
    async def abort(self) -> None:
        """Ends an execution that has no response, as after a cancellation. It can be called at any time."""

    async def start(self, scope: object) -> bool:
        """Claims the request's key for the caller `scope`. Returns whether the handler may run."""
        started = time.perf_counter()
        try:
            self._found = await self._begin(scope)
        except ProblemError as problem:
            self._found = problem
        if self._found is not None:
            return False
        self.is_running = True
        self._claimed_at = time.perf_counter()
        self._claim_seconds = self._claimed_at - started
        if not self.settings.enabled:
            self.operation = unrecorded_operation()
        elif self._identity is not None:
            self.operation = Operation(self._identity.operation_id, self._identity.scope)
        if self._is_protected():
            _metrics.executions_in_flight.inc()
        return True

    async def answer(self) -> Response | None:
        """Returns the response for a request that must not run, or None if its key has become free."""
        assert self._found is not None
        try:
            if isinstance(self._found, ProblemError):
                raise self._found
            return await self._answer_from(self._found)
        except ProblemError as problem:
            return self.reject(problem)

    def reject(self, problem: ProblemError) -> Response:
        self._count(_PROBLEM_OUTCOMES.get(problem.code, "rejected"))
        _metrics.problems.labels(self.route, problem.code).inc()
        response = problem.render(self.settings, self._identity.operation_id if self._identity else None)
        response.headers += self._own_headers()
        return response

    def client_headers(self, headers: Headers) -> Headers:
        """Returns the headers of the handler's response as the client gets them."""
        if self._identity is None:
            return [line for line in headers if line[0] != b"oncekey-outcome"]
        reserved = _RESERVED_HEADERS | self.settings.key_headers
        return [line for line in headers if line[0] not in reserved] + self._own_headers()

    def _own_headers(self) -> Headers:
        """Echoes the key and adds the operation ID."""
        if self._identity is None:
            return []
        echo = [line for line in self.request.headers if line[0] in self.settings.key_headers]
        return [*echo, (b"oncekey-operation-id", self._identity.operation_id.encode())]

    def _identify(self, scope: object) -> Identity | None:
        """Returns None if the request runs unprotected. Raises `ProblemError`."""
        self._identity = None
        if not self.settings.enabled:
            return None
        parsed = self._parse() if self.request.may_have_key(self.settings) else None
        key = None if parsed is None else self._read_key(parsed)
        if parsed is None or key is None:
            if self.settings.requires_key(self.request.method):
                raise ProblemError("key-missing", _advise_on_key(self.settings))
            self._count("no_key")
            return None
        fingerprint_with = partial(_fingerprint, parsed, self.settings)
        scope_text = encode_scope(scope)
        if scope_text is None:
            raise ProblemError("scope-missing")
        try:
            operation_id = _core.operation_id(self.settings.namespace, scope_text, key)
        except ValueError as error:
            raise ProblemError("scope-invalid", f"Identify the caller with a valid scope: {error}.") from None
        self._identity = Identity(
            operation_id=operation_id,
            scope=scope_text,
            key=key,
            recipe=self.settings.recipe,
            fingerprint=fingerprint_with(self.settings.recipe),
            fingerprint_with=fingerprint_with,
            route=self.route,
            method=self.request.method,
            path=self.request.path,
        )
        return self._identity

    def _parse(self) -> _core.Request:
        request = self.request
        if request.is_truncated:
            # Its fingerprint would make the complete retry a different request.
            raise ProblemError("request-invalid", "the body ended early", is_recoverable=True)
        if request.body is None:
            raise body_too_large(self.settings)
        try:
            limit = self.settings.max_request_size
            return _core.Request(request.method, request.path, request.query, request.headers, request.body, limit)
        except ValueError as error:
            keys = [value for name, value in request.headers if name in self.settings.key_headers]
            if not all(key.decode("latin-1").isprintable() for key in keys):
                raise ProblemError("key-invalid") from None
            raise ProblemError("request-invalid", f"Send a well-formed request: {error}.") from None

    def _read_key(self, request: _core.Request) -> str | None:
        try:
            return self.settings.key_sources.read(request)
        except ValueError as error:
            raise ProblemError("key-invalid", str(error)) from None

    async def _answer_from(self, found: Found) -> Response | None:
        has_waited = found.result == "in_progress"
        if found.is_unconfirmed:
            found = await self._look_up()
            has_waited = found.result in ("in_progress", "free")
        if has_waited:
            found = await self._wait_for_outcome()
        match found.result:
            case "free":
                return None
            case "key_reused":
                raise ProblemError("key-reused")
            case "unknown":
                # A waiter only reports the outcome. Recovery is left to the client's next retry (protocol rule W4).
                may_take_over = self.settings.on_unknown == "retry" and not self.settings.transactional
                raise ProblemError("outcome-unknown", is_recoverable=has_waited and may_take_over)
        replay = found.response
        assert replay is not None
        if replay.body is None:
            raise ProblemError("response-not-stored", original_status=replay.status)
        self._count("waited" if self._wait else "replayed")
        replay.headers = [*self.client_headers(replay.headers), (b"idempotent-replayed", b"true")]
        return replay

    async def _wait_for_outcome(self) -> Found:
        """Polls until the key is no longer in progress, and holds no connection of oncekey's in between."""
        assert self._identity is not None
        wait = self._wait = self._wait or Wait(self.settings)
        if wait.is_over():
            raise ProblemError("in-progress")
        try:
            with wait.take_place(self._identity):
                while not wait.is_over():
                    await self.store.sleep(wait.next_delay())
                    found = await self._look_up()
                    if found.result != "in_progress":
                        return found
                    if wait.is_long() and self.store.is_blocking_others():
                        break
        except TooManyWaitersError:
            raise ProblemError("overloaded") from None
        raise ProblemError("in-progress")

    async def _look_up(self) -> Found:
        identity = self._identity
        assert identity is not None
        return await self._call_store("lookup", lambda connection: self.store.functions.lookup(connection, identity))

    async def _call_store(self, op: str, work: Work[T], *, is_atomic: bool = False) -> T:
        try:
            return await self.store.call(op, work, is_atomic=is_atomic)
        except StoreError as error:
            self._log_store_error(op, str(error))
            raise ProblemError("store-unavailable") from None

    def _log_store_error(self, op: str, description: str) -> None:
        operation_id = self._identity.operation_id if self._identity else "(none)"
        logger.warning("the %s of operation %s on %s failed: %s", op, operation_id, self.route, description)

    def _is_protected(self) -> bool:
        return self.settings.enabled and self.operation is not None

    def _end_execution(self) -> None:
        self.is_running = False
        if self._is_protected():
            _metrics.executions_in_flight.dec()
            duration = time.perf_counter() - self._claimed_at
            _metrics.histogram(_metrics.execution_duration, self.route).observe(duration)

    def _observe_overhead(self, finish_started: float) -> None:
        if self._is_protected():
            overhead = self._claim_seconds + time.perf_counter() - finish_started
            _metrics.histogram(_metrics.overhead_duration, self.route).observe(overhead)

    def _count(self, outcome: str) -> None:
        _metrics.counter(_metrics.requests, self.route, outcome).inc()


def _fingerprint(request: _core.Request, settings: Settings, recipe: str) -> bytes:
    fingerprint = request.fingerprint(recipe)
    if fingerprint is None:
        raise body_too_large(settings)
    return fingerprint


def _advise_on_key(settings: Settings) -> str:
    place = " and ".join(settings.key_from) or f"the {settings.key_header} header"
    return f"Send a unique key in {place}, and reuse it for every retry."
