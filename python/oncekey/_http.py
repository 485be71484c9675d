"""The HTTP protocol for one request, independent of the framework.

A framework integration drives an `Exchange`:

1. It calls the application, which authenticates the caller and then calls `claim`.
2. If `claim` does not return "claimed", it sets `is_stopped` and keeps the handler from running.
3. It passes the application's response to `finish` and sends the result.
4. If the result is None, the request is a duplicate whose wait has ended. It calls `restart` and returns to step 1.
"""

import time
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from dataclasses import dataclass
from typing import Any, Literal
from uuid import UUID

from oncekey import _core, _metrics
from oncekey._attempt import Attempt, ClaimResult, Identity, Response, to_text, wait_for_key
from oncekey._database import T
from oncekey._errors import ConfigurationError, OncekeyError, ResponseError, describe, logger, sqlstate
from oncekey._options import Settings
from oncekey._store import Store

SAFE_METHODS = frozenset({"GET", "HEAD", "OPTIONS", "TRACE"})

_RETRY_AFTER_SECONDS = "2"
_UNCOMMITTED_GRACE_SECONDS = 1
_UNCONFIRMED = "The result of this request could not be confirmed; retry shortly with the same key."
# The outcome that a problem counts as in `oncekey_requests_total`. All others count as `rejected`.
_OUTCOMES = {
    "in-progress": "in_progress",
    "key-reused": "key_reused",
    "not-committed": "failed",
    "store-unavailable": "store_error",
}

_routes_without_statements: set[str] = set()


@dataclass
class Request:
    method: str
    path: str
    query: str
    headers: Sequence[tuple[bytes, bytes]]  # Names are in lower case.
    body: bytes | None = b""  # None if it exceeds `max_request_size`.

    def header(self, name: str) -> list[bytes]:
        wanted = name.lower().encode()
        return [value for candidate, value in self.headers if candidate == wanted]


@dataclass(eq=False)
class ProblemError(Exception):
    code: str
    detail: str | None = None

    def render(self, profile: str, operation_id: str = "") -> Response:
        status, media_type, body, is_transient = _core.problem(self.code, profile, self.detail, operation_id or None)
        headers = [("content-type", media_type), ("cache-control", "no-store"), ("oncekey-problem", self.code)]
        return Response(status, [*headers, ("retry-after", _RETRY_AFTER_SECONDS)] if is_transient else headers, body)

    def count_and_render(self, route: str, profile: str, operation_id: str = "") -> Response:
        _metrics.requests.labels(route, _OUTCOMES.get(self.code, "rejected")).inc()
        _metrics.problems.labels(route, self.code).inc()
        return self.render(profile, operation_id)


def body_too_large(limit: int) -> ProblemError:
    return ProblemError("body-too-large", f"Send a body of at most {limit} bytes, with a new key.")


def _call_core(code: str, advice: str, function: Callable[..., T], *arguments: object) -> T:
    """Raises the problem `code` if the core finds the arguments invalid."""
    try:
        return function(*arguments)
    except ValueError as error:
        raise ProblemError(code, f"{advice}: {error}.") from None


def respond_without_key(method: str, settings: Settings, route: str) -> Response | None:
    """Returns the response for a write that has no key, or None if it may run unprotected."""
    if not settings.requires_key(method):
        _metrics.counter(_metrics.requests, route, "no_key").inc()
        return None
    detail = f"Send a unique key in the {settings.key_header} header, and reuse it for every retry."
    return ProblemError("key-missing", detail).count_and_render(route, settings.profile)


class Exchange:
    """One request and the attempts that it makes. The caller must call `close` in the end."""

    def __init__(self, store: Store, settings: Settings, request: Request, route: str) -> None:
        self.store, self.settings, self.request, self.route = store, settings, request, route
        self.attempt = Attempt(store)
        self.state: ClaimResult | Literal["rejected"] | None = None  # None until `claim` is called.
        self.is_stopped = False  # Whether the handler was kept from running, so that its response means nothing.
        self._rejection: Response | None = None
        self._identity: Identity | None = None
        self._scope: object = None
        self._claimed_at = self._claim_duration = self._wait_deadline = 0.0

    def restart(self) -> None:
        """Begins another attempt, after `finish` has returned None."""
        self.attempt, self.state, self.is_stopped = Attempt(self.store, self.attempt.operation_id), None, False

    @property
    def is_executing(self) -> bool:
        """Whether the attempt holds the claim and has not ended."""
        return self.state == "claimed" and not self.attempt.shared.is_closed

    async def claim(self, scope: object) -> ClaimResult | Literal["rejected"]:
        """Claims the key for the authenticated caller.

        Unless it returns "claimed", the handler must not run. After "completed", the application may first
        make further access checks.
        """
        if self.state is None:
            self._scope, started = scope, time.perf_counter()
            try:
                self.state = await self._claim(scope)
            except ProblemError as problem:
                self.state, self._rejection = "rejected", self.reject(problem)
            self._claimed_at = time.perf_counter()
            self._claim_duration = self._claimed_at - started
        elif scope != self._scope:
            raise ConfigurationError(f"{self.route} is protected twice, with different scopes; keep one of them")
        return self.state

    async def _claim(self, scope: object) -> ClaimResult:
        settings, request, attempt = self.settings, self.request, self.attempt
        if scope is None or scope == "":
            raise ProblemError("scope-missing")
        scope = to_text("scope", scope)
        _call_core("scope-invalid", "Identify the caller with a valid scope", _core.check_scope, scope)
        if settings.gateway:
            claim, attempt.operation_id = self._gateway_claim()
            await self._call_store("claim", attempt.adopt_claim(claim, scope))
            return "claimed"
        key = _call_core("key-invalid", "Send a valid key", _core.parse_key, request.header(settings.key_header))
        fingerprint = self._fingerprint(settings.recipe)
        self._identity = Identity(scope, key, fingerprint, settings.recipe, self.route, request.method, request.path)
        result = await self._call_store("claim", attempt.try_claim(self._identity, settings, self._fingerprint))
        if result == "key_reused":
            raise ProblemError("key-reused")
        return result

    def _fingerprint(self, recipe: str) -> bytes:
        request, limit = self.request, self.settings.max_request_size
        if request.body is not None:
            arguments = recipe, request.method, request.path, request.query, request.headers, request.body, limit
            if digest := _call_core("request-invalid", "Send a well-formed request", _core.fingerprint, *arguments):
                return digest
        raise body_too_large(limit)

    def _gateway_claim(self) -> tuple[str, str]:
        """Returns the claim and the operation ID with which it starts."""
        try:
            (line,) = self.request.header("oncekey-claim")
            return line.decode(), str(UUID(line[:32].decode()))
        except ValueError:
            raise ConfigurationError(
                f"{self.route} has gateway=True, but the request has no valid Oncekey-Claim header; "
                "send it through a gateway route with transactional = true"
            ) from None

    async def finish(self, response: Response) -> Response | None:
        """Ends the attempt according to the application's response, and returns the response to send.

        Returns None if the application must be called again. After an error, nothing was committed.
        """
        replay = self.attempt.replay
        try:
            # An access check may refuse a replay, or fail. Any other error may only mean that the first
            # request has changed something, such as a 404 for what it deleted.
            if self.state == "claimed" or (replay and not self.is_stopped and not self._is_recorded(response)):
                return await self._finish_execution(response)
            if replay and self.attempt.has_sync_standbys:
                await self._call_store("lookup", self.attempt.confirm())
            await self.close()
            if self.state == "in_progress":
                await self._wait()
                return None
        except ProblemError as problem:
            await self.close()
            return self.reject(problem)
        if replay is None:
            return self._rejection or response  # The application may have refused the request before the claim.
        self._count("waited" if self._wait_deadline else "replayed")
        replay.headers.append(("idempotent-replayed", "true"))
        return self._add_headers(replay)

    def _is_recorded(self, response: Response) -> bool:
        return response.status < 500 and response.status not in self.settings.release_status

    async def _finish_execution(self, response: Response) -> Response:
        started = time.perf_counter()
        _metrics.histogram(_metrics.execution_duration, self.route).observe(started - self._claimed_at)
        if response.status >= 500:
            await self.close()
        else:
            await self._commit(response, started + _UNCOMMITTED_GRACE_SECONDS)
        overhead = self._claim_duration + time.perf_counter() - started
        _metrics.histogram(_metrics.overhead_duration, self.route).observe(overhead)
        self._count("executed" if self._is_recorded(response) else "failed")
        if response.status < 300 and not self.attempt.shared.was_used and self.route not in _routes_without_statements:
            _routes_without_statements.add(self.route)
            logger.warning(
                f"{self.route} succeeded without using the database that oncekey was given; "
                "writes through another engine or pool are not part of the operation"
            )
        return self._add_headers(response)

    async def _commit(self, response: Response, deadline: float) -> None:
        record, is_success = response if self._is_recorded(response) else None, response.status < 400
        if record is not None:
            self.check_size(record)
        while True:
            # A task that the handler has started, but not awaited, may be in the middle of a transaction.
            can_wait = is_success and time.perf_counter() < deadline
            if await self._call_store("complete", self.attempt.commit(record, is_success, can_wait)):
                return
            await self.store.sleep(0.005)

    def check_size(self, response: Response) -> None:
        if len(response.body) > (limit := self.settings.max_response_size):
            raise ResponseError(
                f"the response of {self.route} exceeds max_response_size ({limit} bytes), so its writes were "
                "rolled back; return less or raise the limit"
            )

    def streaming_error(self) -> ResponseError:
        return ResponseError(f"{self.route} streams its response, so its writes were rolled back; return a whole body")

    async def _wait(self) -> None:
        assert self._identity is not None
        self._wait_deadline = self._wait_deadline or time.monotonic() + self.settings.duplicate_wait.total_seconds()
        waiting = wait_for_key(self.store, self._identity, self.settings, self._wait_deadline)
        if (code := await self._classify_errors("claim", waiting)) != "free":
            raise ProblemError(code)

    async def close(self) -> None:
        """Rolls back the current attempt unless it has ended."""
        if not self.attempt.shared.is_closed:
            await self.store.run(self.attempt.close())

    async def abandon(self) -> None:
        """Closes after an error or a cancellation."""
        if self.is_executing:
            self._count("failed")
        await self.close()

    async def _call_store(self, op: str, call: Coroutine[Any, Any, T]) -> T:
        with _metrics.histogram(_metrics.store_duration, op).time():
            return await self._classify_errors(op, self.store.run(call))

    async def _classify_errors(self, op: str, call: Awaitable[T]) -> T:
        """Raises the problem for a failure that a retry may overcome. Other errors are the application's to fix."""
        try:
            return await call
        except Exception as error:
            state, operation_id = sqlstate(error), self.attempt.operation_id or "(unknown)"
            # Invalid data, a violated deferred constraint, an aborted transaction, or an error raised by a trigger.
            if isinstance(error, OncekeyError | ProblemError) or state.startswith(("22", "23", "25P02", "42", "P0")):
                raise
            logger.warning("cannot %s operation %s on %s: %s", op, operation_id, self.route, describe(error))
            # A serialization failure, a deadlock, or a gateway's claim that has ended.
            if state.startswith(("40", "55000")):
                raise ProblemError("not-committed") from error
            _metrics.store_errors.inc()
            raise ProblemError("store-unavailable", _UNCONFIRMED if op == "complete" else None) from error

    def reject(self, problem: ProblemError) -> Response:
        return self._add_headers(problem.count_and_render(self.route, self.settings.profile, self.attempt.operation_id))

    def _count(self, outcome: str) -> None:
        _metrics.counter(_metrics.requests, self.route, outcome).inc()

    def _add_headers(self, response: Response) -> Response:
        """Echoes the key and adds the operation ID, unless a gateway will."""
        if self._identity is not None:
            name = self.settings.key_header.lower()
            response.headers = [line for line in response.headers if line[0] != name]
            response.headers.append((name, self.request.header(name)[0].decode("latin-1")))
            if self.attempt.operation_id:
                response.headers.append(("oncekey-operation-id", self.attempt.operation_id))
        return response
