"""Resumable routes. They claim and record like at-most-once routes, but a retry takes an unknown operation over."""

from collections.abc import Callable
from dataclasses import replace

from oncekey._drivers.base import Connection
from oncekey._errors import logger
from oncekey._messages import Response
from oncekey._modes.at_most_once import AtMostOnceExecution, LeasedClaim, report_rejection
from oncekey._modes.settle import Decision
from oncekey._store.base import Write
from oncekey._store.functions import Found


class ResumableExecution(AtMostOnceExecution):
    async def _send_claim(self, connection: Connection, claim: LeasedClaim) -> Found:
        found = await super()._send_claim(connection, claim)
        if found.result == "unknown":
            found = await self.store.functions.resume(connection, claim.identity, self.settings, claim.token)
        claim.first_token = found.first_token
        return found

    async def _wait_for_outcome(self, found: Found, is_disconnected: Callable[[], bool]) -> Found:
        """A waiter is a retry, so it goes on where the other attempt stopped."""
        found = await super()._wait_for_outcome(found, is_disconnected)
        return Found("free") if found.result == "unknown" else found

    def _record(self, claim: LeasedClaim, decision: Decision, response: Response | None) -> Write:
        """Any attempt's success counts. Otherwise a slow handler with an impatient client would never finish."""
        if response is None or claim.first_token is None or not decision.is_conclusive:
            return super()._record(claim, decision, response)
        first_token, fingerprint = claim.first_token, claim.identity.fingerprint
        identity = replace(claim.identity, fingerprint_with=lambda _: fingerprint)  # The write must not keep the body.
        functions, settings = self.store.functions, self.settings

        async def write(connection: Connection) -> bool:
            if not await functions.complete_any_attempt(
                connection, identity.operation_id, response, settings, first_token
            ):
                # It is normal for an overlapping attempt to have come to the same result first.
                recorded = (await functions.lookup(connection, identity)).response
                if recorded is None or (recorded.status < 400) != (response.status < 400):
                    report_rejection(identity.operation_id)
            return True

        return Write(identity.operation_id, write, size=len(response.body or b""))

    def _log_unknown(self, operation_id: str, reason: str, response: Response | None) -> None:
        if response is None or not 300 <= response.status < 500 or self.declared_outcome(response) is not None:
            logger.info("operation %s on %s is left open for a retry: %s", operation_id, self.route, reason)
            return
        logger.warning(
            "operation %s on %s is left open for a retry, because the status %d does not prove that it had no "
            "effect; if that response is final, give it the header `Oncekey-Outcome: completed`",
            operation_id,
            self.route,
            response.status,
        )
