"""The HTTP protocol for one request, independent of the framework.

A framework integration drives an `Exchange`:

1. It calls the application, which authenticates the caller and then calls `claim`.
2. If `claim` does not return "execute", it keeps the handler from running.
3. It passes the application's response to `finish` and sends the result.
4. If the result is None, the request is a duplicate whose wait has ended. It calls `restart` and returns to step 1.
"""

import logging
import time
from collections.abc import Coroutine, Sequence
from dataclasses import dataclass
from typing import Any, Literal, TypeVar
from uuid import UUID

from oncekey import _core, _metrics
from oncekey._attempt import Attempt, Runtime, TooManyWaitersError, check_scope, wait_for_key
from oncekey._errors import ConfigurationError, OncekeyError, ResponseError, sqlstate
from oncekey._options import Settings
from oncekey._store import Identity, Response, Store, describe

logger = logging.getLogger("oncekey")

T = TypeVar("T")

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
    """A request as it was sent. Header names are in lower case."""

    method: str
    path: str
    query: str
    headers: Sequence[tuple[bytes, bytes]]
    body: bytes | None = b""
    """None if the body exceeds `max_request_size`."""

    def header(self, name: str) -> list[bytes]:
        wanted = name.lower().encode()
        return [value for candidate, value in self.headers if candidate == wanted]


def respond_without_key(method: str, settings: Settings, route: str) -> Response | None:
    """Returns the response for a write that has no key, or None if it may run unprotected."""
    if not settings.requires_key(method):
        _metrics.request_counter(route, "no_key").inc()
        return None
    _count_problem(route, "key-missing")
    detail = f"Send a unique key in the {settings.key_header} header, and reuse it for every retry."
    return problem_response("key-missing", settings.profile, detail)


def _count_problem(route: str, code: str) -> None:
    _metrics.request_counter(route, _OUTCOMES.get(code, "rejected")).inc()
    _metrics.problems.labels(route, code).inc()


def problem_response(code: str, profile: str, detail: str | None = None, operation_id: str | None = None) -> Response:
    status, media_type, body, is_transient = _core.problem(code, profile, detail, operation_id)
    headers = [("content-type", media_type), ("cache-control", "no-store"), ("oncekey-problem", code)]
    if is_transient:
        headers.append(("retry-after", _RETRY_AFTER_SECONDS))
    return Response(status, headers, body)


class ProblemError(Exception):
    def __init__(self, code: str, detail: str | None = None) -> None:
        self.code, self.detail = code, detail


class Exchange:
    """One request and the attempts that it makes. The caller must call `close` in the end."""

    def __init__(self, store: Store, settings: Settings, runtime: Runtime, request: Request, route: str) -> None:
        self.settings = settings
        self.route = route
        self.attempt = Attempt(store)
        self._runtime = runtime
        self._key_lines = request.header(settings.key_header)
        self.request = request
        self._state: Literal["new", "execute", "replay", "wait", "reject"] = "new"
        self._scope: object = None
        self._reply: Response | None = None
        self._is_stopped = False
        self._identity: Identity | None = None
        self._operation_id: str | None = None
        self._wait_deadline: float | None = None
        self._claimed_at = self._claim_duration = 0.0

    @property
    def has_claimed(self) -> bool:
        """Whether `claim` has been called for the current attempt."""
        return self._state != "new"

    @property
    def is_closed(self) -> bool:
        return self.attempt.shared.is_closed

    @property
    def is_executing(self) -> bool:
        """Whether the attempt holds the claim and has not ended."""
        return self._state == "execute" and not self.is_closed

    async def claim(self, scope: object) -> Literal["execute", "replay", "wait", "reject"]:
        """Claims the key for the authenticated caller.

        Unless it returns "execute", the handler must not run. After "replay", the application may first
        make further access checks.
        """
        if self._state != "new":
            if scope != self._scope:
                raise ConfigurationError(f"{self.route} is protected twice, with different scopes; keep one of them")
            return self._state
        self._scope, started = scope, time.perf_counter()
        try:
            await self._claim(scope)
        except ProblemError as problem:
            self._state, self._reply = "reject", self.reject(problem)
        self._claimed_at = time.perf_counter()
        self._claim_duration = self._claimed_at - started
        assert self._state != "new"
        return self._state

    async def _claim(self, scope: object) -> None:
        settings, request = self.settings, self.request
        if scope is None or scope == "":
            raise ProblemError("scope-missing")
        try:
            scope = check_scope(scope)
        except ValueError as error:
            raise ProblemError("scope-invalid", f"Identify the caller with a valid scope: {error}.") from None
        if settings.gateway:
            claim, self._operation_id = self._gateway_claim()
            await self._call_store("claim", self.attempt.adopt_claim(claim, self._operation_id, scope))
            self._state = "execute"
            return

        key, fingerprint = self._key(), self._fingerprint(settings.recipe)
        self._identity = Identity(scope, key, fingerprint, settings.recipe, self.route, request.method, request.path)
        found = await self._call_store("claim", self.attempt.try_claim(self._identity, settings, self._fingerprint))
        self._operation_id = found.operation_id
        match found.result:
            case "claimed":
                self._state = "execute"
            case "completed":
                self._state, self._reply = "replay", found.response
            case "in_progress":
                self._state = "wait"
            case "key_reused":
                raise ProblemError("key-reused")

    def _key(self) -> str:
        try:
            return _core.parse_key(self._key_lines)
        except ValueError as error:
            raise ProblemError("key-invalid", f"Send a valid key: {error}.") from None

    def _fingerprint(self, recipe: str) -> bytes:
        request, limit = self.request, self.settings.max_request_size
        fingerprint = None
        if request.body is not None:
            try:
                parts = request.method, request.path, request.query, request.headers, request.body
                fingerprint = _core.fingerprint(recipe, *parts, limit)
            except ValueError as error:
                raise ProblemError("request-invalid", f"Send a well-formed request: {error}.") from None
        if fingerprint is None:
            raise body_too_large(limit)
        return fingerprint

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

    def stop(self) -> None:
        """Notes that the handler was kept from running. `finish` then ignores the application's response."""
        self._is_stopped = True

    async def finish(self, response: Response) -> Response | None:
        """Ends the attempt according to the application's response, and returns the response to send.

        Returns None if the application must be called again. After an error, nothing was committed.
        """
        try:
            if self._state == "execute":
                return await self._finish_execution(response)
            if self._state == "replay" and not self._is_stopped and not self._is_recorded(response.status):
                # An access check has refused the caller or has failed. Any other error may only mean that
                # the first request has changed something, such as a 404 for what it deleted.
                return await self._finish_execution(response)
            if self._state == "replay" and self.attempt.has_sync_standbys:
                await self._call_store("lookup", self.attempt.confirm())
            await self.close()
            if self._state == "wait":
                await self._wait()
                return None
        except ProblemError as problem:
            await self.close()
            return self.reject(problem)
        if self._reply is None:
            return response  # The application refused the request before the claim.
        if self._state == "replay":
            self._count("replayed" if self._wait_deadline is None else "waited")
            self._reply.headers.append(("idempotent-replayed", "true"))
            return self._add_headers(self._reply)
        return self._reply

    def _is_recorded(self, status: int) -> bool:
        return status < 500 and status not in self.settings.release_status

    async def _finish_execution(self, response: Response) -> Response:
        started = time.perf_counter()
        _metrics.child(_metrics.execution_duration, self.route).observe(started - self._claimed_at)
        record = response if self._is_recorded(response.status) else None
        if response.status >= 500:
            await self.close()
        else:
            if record is not None:
                self.check_size(len(record.body))
            # A task that the handler has started, but not awaited, may be in the middle of a transaction.
            is_success = response.status < 400
            while True:
                can_wait = is_success and time.perf_counter() - started < _UNCOMMITTED_GRACE_SECONDS
                commit = self.attempt.commit(record, is_success=is_success, can_wait=can_wait)
                if await self._call_store("complete", commit):
                    break
                await self._runtime.sleep(0.005)
        overhead = self._claim_duration + time.perf_counter() - started
        _metrics.child(_metrics.overhead_duration, self.route).observe(overhead)
        self._count("failed" if record is None else "executed")
        if response.status < 300 and not self.attempt.shared.was_used and self.route not in _routes_without_statements:
            _routes_without_statements.add(self.route)
            logger.warning(
                "%s succeeded without using the database that oncekey was given; "
                "writes through another engine or pool are not part of the operation",
                self.route,
            )
        return self._add_headers(response)

    def check_size(self, size: int) -> None:
        """Raises `ResponseError` if a body of `size` bytes cannot be recorded."""
        if size > (limit := self.settings.max_response_size):
            raise ResponseError(
                f"the response of {self.route} exceeds max_response_size ({limit} bytes), so its writes were "
                "rolled back; return less or raise the limit"
            )

    def streaming_error(self) -> ResponseError:
        return ResponseError(
            f"{self.route} streams its response, which cannot be recorded, so its writes were rolled back; "
            "return the whole body, or a link to it"
        )

    async def _wait(self) -> None:
        assert self._identity is not None
        store = self.attempt.store
        self._wait_deadline = self._wait_deadline or time.monotonic() + self.settings.duplicate_wait.total_seconds()
        try:
            is_free = await wait_for_key(store, self._identity, self.settings, self._runtime, self._wait_deadline)
        except TooManyWaitersError:
            raise ProblemError("overloaded") from None
        except Exception as error:
            self._raise_problem("claim", error)
            raise
        if not is_free:
            raise ProblemError("in-progress")

    def restart(self) -> None:
        """Begins another attempt, after `finish` has returned None."""
        self.attempt, self._state, self._is_stopped = Attempt(self.attempt.store), "new", False

    async def close(self) -> None:
        """Rolls back the current attempt unless it has ended."""
        if not self.is_closed:
            await self._runtime.run(self.attempt.store.database, self.attempt.close())

    async def abandon(self) -> None:
        """Closes after an error or a cancellation."""
        if self.is_executing:
            self._count("failed")
        await self.close()

    async def _call_store(self, op: str, call: Coroutine[Any, Any, T]) -> T:
        started = time.perf_counter()
        try:
            return await self._runtime.run(self.attempt.store.database, call)
        except Exception as error:
            self._raise_problem(op, error)
            raise
        finally:
            _metrics.child(_metrics.store_duration, op).observe(time.perf_counter() - started)

    def _raise_problem(self, op: str, error: Exception) -> None:
        """Raises the problem for a failure that a retry may overcome. Other errors are the application's to fix."""
        state = sqlstate(error)
        # Invalid data, a violated deferred constraint, an aborted transaction, or an error raised by a trigger.
        if isinstance(error, OncekeyError) or state.startswith(("22", "23", "25P02", "42", "P0")):
            return
        logger.warning("cannot %s operation %s on %s: %s", op, self._operation_id, self.route, describe(error))
        # A serialization failure, a deadlock, or a gateway's claim that has ended.
        if state.startswith(("40", "55000")):
            raise ProblemError("not-committed")
        _metrics.store_errors.inc()
        raise ProblemError("store-unavailable", _UNCONFIRMED if op == "complete" else None)

    def reject(self, problem: ProblemError) -> Response:
        """Counts a problem and returns its response."""
        _count_problem(self.route, problem.code)
        response = problem_response(problem.code, self.settings.profile, problem.detail, self._operation_id)
        return self._add_headers(response)

    def _count(self, outcome: str) -> None:
        _metrics.request_counter(self.route, outcome).inc()

    def _add_headers(self, response: Response) -> Response:
        """Echoes the key and adds the operation ID, unless a gateway will."""
        if not self.settings.gateway and self._identity is not None:
            name = self.settings.key_header.lower()
            response.headers = [line for line in response.headers if line[0] != name]
            response.headers.append((name, self._key_lines[0].decode("latin-1")))
            if self._operation_id is not None:
                response.headers.append(("oncekey-operation-id", self._operation_id))
        return response


def body_too_large(limit: int) -> ProblemError:
    return ProblemError("body-too-large", f"Send a body of at most {limit} bytes, with a new key.")
