"""At-most-once routes, whose claim is committed before the handler runs.

    claim, COMMIT │ the handler, untouched │ complete, COMMIT

The claim and the outcome are one statement each, which commits by itself. If the process dies between them, the
lease passes and the outcome is unknown. The key is then blocked until someone resolves it.
"""

import os
from collections.abc import Awaitable
from dataclasses import dataclass

from oncekey import _metrics
from oncekey._drivers.base import Connection
from oncekey._errors import ConfigurationError, logger
from oncekey._messages import Response
from oncekey._modes.base import Execution
from oncekey._modes.settle import Decision, Ending, settle
from oncekey._store.base import Write
from oncekey._store.functions import Found, Identity

# The label of each outcome in `oncekey_requests_total`.
_METRIC_OUTCOMES = {"completed": "executed", "failed": "failed", "released": "failed", "unknown": "unknown"}


@dataclass
class LeasedClaim:
    """One try to get a claim. A thread may go on with it after the request has given up."""

    identity: Identity
    token: str  # 32 hexadecimal digits, which PostgreSQL takes as a UUID.
    is_granted: bool = False
    unanswered: int = 0  # The calls that may have made the claim, or may still make it.
    is_given_up: bool = False
    first_token: str | None = None  # The token of a resumable operation's first attempt.

    @property
    def is_takeover(self) -> bool:
        """Whether an earlier attempt may have taken effect."""
        return self.first_token is not None and self.first_token.replace("-", "") != self.token


class AtMostOnceExecution(Execution):
    _held: LeasedClaim | None = None

    async def _claim(self, scope: object, connection: Connection | None) -> Found | None:
        identity = self._identify(scope)
        if identity is None:
            return None
        claim = LeasedClaim(identity, token=os.urandom(16).hex())
        try:
            found = await self._call_store("claim", lambda own: self._try_claim(own, claim))
            if found.result != "claimed":
                return found
            if claim.is_takeover:
                _metrics.takeovers.inc()
            self._held = claim
            return None
        finally:
            if self._held is not claim:
                claim.is_given_up = True
                if claim.unanswered or claim.is_granted:
                    self.store.write_later(self._abandonment(claim))

    async def _try_claim(self, connection: Connection, claim: LeasedClaim) -> Found:
        """If it is repeated after a lost acknowledgement, the token identifies the claim as ours."""
        # This may run in a thread. It counts first, so that the request either sees the call or prevents it.
        claim.unanswered += 1
        if claim.is_given_up:
            raise TimeoutError
        try:
            found = await self._send_claim(connection, claim)
        except ConfigurationError:
            claim.unanswered -= 1
            raise
        claim.is_granted |= found.result == "claimed"
        claim.unanswered -= 1
        return found

    def _send_claim(self, connection: Connection, claim: LeasedClaim) -> Awaitable[Found]:
        return self.store.functions.claim(connection, claim.identity, self.settings, claim.token)

    def _abandonment(self, claim: LeasedClaim) -> Write:
        operation_id = claim.identity.operation_id
        functions = self.store.functions
        return Write(operation_id, lambda connection: functions.abandon(connection, operation_id, claim.token))

    async def abandon(self) -> None:
        self._stop_running()
        if self._held is not None:
            await self.store.write(self._abandonment(self._held))

    def records_body(self, response: Response, ending: Ending) -> bool:
        """Any other outcome is written before the client gets the response, because it may retry at once."""
        return self.has_claim and self._decide(response, ending).outcome == "completed"

    def _decide(self, response: Response | None, ending: Ending) -> Decision:
        assert self._held is not None
        has_progress = self._held.is_takeover or (self.attempt is not None and self.attempt.has_progress)
        return settle(self.settings, response, self.declared_outcome(response), ending, has_progress=has_progress)

    async def _settle(self, response: Response | None, ending: Ending) -> None:
        """Never raises a database error, because the client should get the response in any case."""
        claim = self._held
        if claim is None:
            return
        if self.store.may_lose_claims:
            # Only in Django's `TestCase`, where the view's rollback has undone the claim too.
            await self._call_store("claim", lambda own: self._try_claim(own, claim))
        decision = self._decide(response, ending)
        if decision.outcome == "unknown":
            reason = ending.value if response is None else f"{ending.value} (status {response.status})"
            self._log_unknown(claim.identity.operation_id, reason, response)
        self._count(_METRIC_OUTCOMES[decision.outcome])
        await self.store.write(self._record(claim, decision, response))
        if claim.unanswered and decision.outcome in ("failed", "released"):
            # The key is free again, so a call on a lost connection could still claim it.
            self.store.write_later(self._abandonment(claim))

    def _log_unknown(self, operation_id: str, reason: str, response: Response | None) -> None:
        logger.warning("the outcome of operation %s on %s is unknown: %s", operation_id, self.route, reason)

    def _record(self, claim: LeasedClaim, decision: Decision, response: Response | None) -> Write:
        # The write may wait in memory for a long time, so it keeps only what it needs.
        operation_id, token = claim.identity.operation_id, claim.token
        functions, settings = self.store.functions, self.settings
        # A resumable attempt that fails has often been replaced by the next one, so that is not reported.
        must_be_current = decision.outcome != "released" and claim.first_token is None

        async def write(connection: Connection) -> bool:
            if response is None or decision.outcome != "completed":
                is_current = await functions.finish(connection, operation_id, decision.outcome, token, decision.cause)
            else:
                is_current = await functions.complete_lease(connection, operation_id, response, settings, token)
            if must_be_current and not is_current:
                report_rejection(operation_id)
            return True

        return Write(operation_id, write, size=len(response.body or b"") if response else 0)


def report_rejection(operation_id: str) -> None:
    _metrics.fenced_writes.inc()
    logger.warning(
        "outcome rejected: operation %s was retried, resolved or purged while it ran. Check for a second effect.",
        operation_id,
    )
