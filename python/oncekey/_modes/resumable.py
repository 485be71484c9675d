"""Resumable routes. They claim and record like at-most-once routes, but a retry takes an unknown operation over."""

from collections.abc import Callable

from oncekey._drivers.base import Connection
from oncekey._errors import logger
from oncekey._modes.at_most_once import AtMostOnceExecution, Claim
from oncekey._operation import Slot
from oncekey._store.functions import Found


class ResumableExecution(AtMostOnceExecution):
    async def _send_claim(self, connection: Connection, claim: Claim) -> Found:
        found = await super()._send_claim(connection, claim)
        if found.result == "unknown":
            found = await self.store.functions.resume(connection, claim.identity, self.settings, claim.token)
        claim.series = found.series
        return found

    def fill(self, slot: Slot) -> None:
        super().fill(slot)
        slot.least_ttl = self.settings.retry_window

    async def _wait_for_outcome(self, found: Found, has_client_left: Callable[[], bool]) -> Found:
        """A waiter is a retry, so it goes on where the other attempt stopped."""
        found = await super()._wait_for_outcome(found, has_client_left)
        return Found("free") if found.result == "unknown" else found

    def _log_unknown(self, operation_id: str, reason: str) -> None:
        logger.info("operation %s on %s is left open for a retry: %s", operation_id, self.route, reason)
