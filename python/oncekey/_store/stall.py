"""Keeps oncekey's own connections from piling up on a stalled server (protocol rule D7)."""

import time
from datetime import timedelta

from oncekey import _core
from oncekey._drivers.base import Connection
from oncekey._errors import sqlstate

_MAX_PAUSE_SECONDS = 1

# The starts of the SQLSTATEs that end a connection: a connection exception, and a shutdown of the server's process.
_DISCONNECTED_STATES = ("08", "57P")


class StalledError(Exception):
    """A call was not sent, because the server is stalled."""


class StallCheck:
    """Asks PostgreSQL after a failure whether it is stalled, and refuses calls while it is.

    A stalled server keeps the process of each call that we give up, so further calls would use up its connections.
    """

    def __init__(self, schema: str, store_timeout: timedelta) -> None:
        self._query = _core.stall_query(schema, store_timeout // timedelta(milliseconds=1))
        self._pause_seconds = min(store_timeout.total_seconds(), _MAX_PAUSE_SECONDS)
        self._paused_until = 0.0
        self._message = ""
        # Count the failures instead of setting a flag. Otherwise an answer could clear the flag of a call that failed
        # after the server had given that answer.
        self._failures = 0
        self._checked_failures = 0

    def note_failure(self) -> None:
        self._failures += 1

    def refuse_if_paused(self) -> None:
        """Raises `StalledError` if a stall was found a moment ago. Otherwise each request would connect and ask."""
        if time.monotonic() < self._paused_until:
            raise StalledError(self._message)

    def end_pause(self) -> None:
        self._paused_until = 0

    async def refuse_if_stalled(self, connection: Connection) -> None:
        """Raises `StalledError` if the server is stalled. Asks only if a call has failed since the last check."""
        failures = self._failures
        if failures == self._checked_failures:
            return
        cause = await self._find_stall(connection)
        if cause is None:
            self._checked_failures = failures
            return
        self._message = f"PostgreSQL is stalled: statements are waiting for {cause}"
        self._paused_until = time.monotonic() + self._pause_seconds
        # Close the connection, even if it is from the application's pool. Otherwise we would keep asking this server
        # after its address has moved to another.
        await connection.close()
        raise StalledError(self._message)

    async def _find_stall(self, connection: Connection) -> str | None:
        """Returns what statements are waiting for, if the server is stalled."""
        try:
            (cause,) = await connection.fetch_row(self._query)
        except Exception as error:
            state = sqlstate(error)
            if not state or state.startswith(_DISCONNECTED_STATES):
                raise
            # Assume no stall if the server rejects the query. A role that may not see the locks would otherwise
            # never recover from a failure.
            return None
        return None if cause is None else str(cause)
