"""Ordinary routes: at most once, for any handler.

    claim, COMMIT │ the handler, untouched │ complete, COMMIT

The claim and the outcome are one statement each, which commits by itself. If the process dies between them,
the lease passes and the outcome is unknown.
"""

import time
from dataclasses import dataclass
from uuid import uuid4

from oncekey import _metrics
from oncekey._drivers.base import Connection
from oncekey._errors import ConfigurationError, logger
from oncekey._exchange import Exchange
from oncekey._messages import Response
from oncekey._sql import Found, Identity, Outcome
from oncekey._store import Write

# The outcomes under their names in `oncekey_requests_total`.
_METRIC_OUTCOMES = {"completed": "executed", "failed": "failed", "released": "failed", "unknown": "unknown"}


@dataclass
class Verdict:
    """What a response says about its operation."""

    outcome: Outcome
    is_success: bool  # Whether the response tells the client that the handler's writes are saved.


@dataclass
class _Attempt:
    """One try to get a claim."""

    identity: Identity
    token: str
    is_granted: bool = False
    unanswered: int = 0  # The calls that may have made the claim, or may still make it.
    is_given_up: bool = False
    is_takeover: bool = False  # Whether an earlier attempt may have taken effect.


class OrdinaryExchange(Exchange):
    _attempt: _Attempt | None = None  # The attempt that holds the claim.

    async def _begin(self, scope: object) -> Found | None:
        identity = self._identify(scope)
        if identity is None:
            return None
        attempt = _Attempt(identity, token=str(uuid4()))
        try:
            found = await self._call_store("claim", lambda connection: self._claim(connection, attempt))
            if found.result != "claimed":
                return found
            if attempt.is_takeover:
                _metrics.takeovers.inc()
            self._attempt = attempt
            return None
        finally:
            if self._attempt is not attempt:
                attempt.is_given_up = True
                if attempt.unanswered or attempt.is_granted:
                    self.store.write_later(self._abandonment(attempt))

    async def _claim(self, connection: Connection, attempt: _Attempt) -> Found:
        """If it is repeated after a lost acknowledgement, the token identifies the claim as ours."""
        # This may run in a thread. It counts first, so that the request either sees the call or prevents it.
        attempt.unanswered += 1
        if attempt.is_given_up:
            raise TimeoutError
        functions = self.store.functions
        try:
            found = await functions.claim(connection, attempt.identity, self.settings, attempt.token)
        except ConfigurationError:
            attempt.unanswered -= 1
            raise
        if found.result == "unknown" and self.settings.on_unknown == "retry":
            attempt.is_takeover = True
            found = await functions.take_over(connection, attempt.identity, self.settings, attempt.token)
        attempt.is_granted |= found.result == "claimed"
        attempt.unanswered -= 1
        return found

    def _abandonment(self, attempt: _Attempt) -> Write:
        operation_id = attempt.identity.operation_id
        functions = self.store.functions
        return Write(operation_id, lambda connection: functions.abandon(connection, operation_id, attempt.token))

    async def abandon(self) -> None:
        """Gives the claim up, for a handler that has not begun and never will."""
        self._end_execution()
        if self._attempt is not None:
            await self.store.write(self._abandonment(self._attempt))

    async def restore_claim(self) -> None:
        """Makes the claim again. In Django's `TestCase`, it can be rolled back together with the view's writes."""
        attempt = self._attempt
        if attempt is not None:
            await self.store.call("claim", lambda connection: self._claim(connection, attempt))

    def judge(self, response: Response) -> Verdict:
        """Needs only the status and the headers (protocol rules E7, E8, E13 and E14)."""
        recording = self.settings.recording
        try:
            declared = recording.declared_outcome(response.headers)
        except ValueError as error:
            logger.warning("ignoring a response header of %s: %s", self.route, error)
            declared = None
        if declared is not None:
            return Verdict(declared, is_success=declared == "completed")
        outcome = recording.classify(response.status, response.headers)
        if self._attempt is not None and self._attempt.is_takeover and not 200 <= response.status < 300:
            # The failure of this attempt does not disprove the effect of an earlier one.
            outcome = "unknown"
        return Verdict(outcome, is_success=response.status < 400)

    async def finish(self, response: Response) -> Response:
        """Never raises a database error, because the client should get the response in any case."""
        if self.is_running:
            outcome = self.judge(response).outcome
            cause = f"upstream status {response.status}" if response.status >= 400 else "reported by upstream"
            await self._record(outcome, Response(response.status, response.headers, response.body), cause)
        response.headers = self.client_headers(response.headers)
        return response

    async def abort(self) -> None:
        if self.is_running:
            await self._record("unknown", None, "handler failed")

    async def _record(self, outcome: Outcome, response: Response | None, cause: str) -> None:
        self._end_execution()
        if self._attempt is None:
            return
        token = self._attempt.token
        operation_id = self._attempt.identity.operation_id
        # The write may wait in memory for a long time, so it keeps only what it needs.
        functions = self.store.functions
        settings = self.settings

        async def write(connection: Connection) -> bool:
            if outcome == "completed" and response is not None:
                is_current = await functions.complete(connection, operation_id, response, settings, token)
            else:
                is_current = await functions.finish(connection, operation_id, outcome, token, cause)
            if not is_current and outcome != "released":
                _metrics.fenced_writes.inc()
                logger.warning("outcome rejected: the claim of operation %s was replaced or purged", operation_id)
            return True

        if outcome == "unknown":
            logger.warning("the outcome of operation %s on %s is unknown: %s", operation_id, self.route, cause)
        self._count(_METRIC_OUTCOMES[outcome])
        started = time.perf_counter()
        await self.store.write(Write(operation_id, write, size=len(response.body or b"") if response else 0))
        if self._attempt.unanswered and outcome in ("failed", "released"):
            # The key is free again, so a call on a lost connection could still claim it.
            self.store.write_later(self._abandonment(self._attempt))
        self._observe_overhead(started)
