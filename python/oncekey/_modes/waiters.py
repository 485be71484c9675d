"""Limits how many duplicates wait in this process, and for how long."""

import math
import threading
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager

from oncekey import _metrics
from oncekey._options import Settings
from oncekey._store.functions import Found, Identity

_FIRST_DELAY_SECONDS = 0.005
_LONGEST_DELAY_SECONDS = 0.5
_LONG_WAIT_SECONDS = 1
_LEAST_RETRY_AFTER_SECONDS = 2
_LONGEST_RETRY_AFTER_SECONDS = 30

_lock = threading.Lock()
_by_operation: Counter[str] = Counter()
_by_scope: Counter[str] = Counter()


class TooManyWaitersError(Exception):
    pass


class Wait:
    """The time that one request may spend waiting, in one or several stretches."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._start = time.monotonic()
        self._limit = settings.duplicate_wait.total_seconds()
        self._delay = _FIRST_DELAY_SECONDS

    def seconds_left(self, found: Found) -> float:
        """Nobody waits for an old claim, because its process may be dead. An open transaction has no age."""
        return self._limit - max(time.monotonic() - self._start, found.claim_age or 0)

    def is_long(self) -> bool:
        """Returns whether the wait has outlasted a burst of duplicates of a fast request."""
        return time.monotonic() >= self._start + _LONG_WAIT_SECONDS

    def next_delay(self, found: Found) -> float:
        """Returns the seconds until the next poll. They grow, so that a long wait causes little load."""
        delay = min(self._delay, self.seconds_left(found))
        self._delay = min(self._delay * 1.5, _LONGEST_DELAY_SECONDS)
        return max(delay, 0)

    @contextmanager
    def take_place(self, identity: Identity) -> Iterator[None]:
        """Counts the request as a waiter. Raises `TooManyWaitersError` at a limit."""
        with _lock:
            # One scope may use half of the limit, so that it cannot keep all others from waiting.
            taken = max(_by_scope.total(), 2 * _by_scope[identity.scope])
            if taken >= self._settings.max_waiters_total:
                raise TooManyWaitersError
            if _by_operation[identity.operation_id] >= self._settings.max_waiters_per_key:
                raise TooManyWaitersError
            _by_operation[identity.operation_id] += 1
            _by_scope[identity.scope] += 1
        try:
            with _metrics.waiters.track_inprogress(), _metrics.wait_duration.labels(identity.route).time():
                yield
        finally:
            with _lock:
                _decrement(_by_operation, identity.operation_id)
                _decrement(_by_scope, identity.scope)


def retry_after(found: Found) -> int:
    """Returns the seconds after which to ask about a running claim again. The older it is, the less that pays."""
    if found.claim_age is None or found.lease_left is None:
        return _LEAST_RETRY_AFTER_SECONDS
    seconds = min(max(found.claim_age / 2, _LEAST_RETRY_AFTER_SECONDS), _LONGEST_RETRY_AFTER_SECONDS)
    return max(math.ceil(min(seconds, found.lease_left)), 1)


def _decrement(counter: Counter[str], name: str) -> None:
    counter[name] -= 1
    if counter[name] == 0:
        del counter[name]
