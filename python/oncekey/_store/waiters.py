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
    """Tracks how much longer one duplicate may wait. If it has to wait several times, they share one time limit."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._start = time.monotonic()
        self._limit = settings.duplicate_wait.total_seconds()
        self._delay = _FIRST_DELAY_SECONDS

    def seconds_left(self, found: Found) -> float:
        """Returns how much of `duplicate_wait` is left.

        For a leased claim, the time counts from the start of the claim if that is earlier, because the owner of an old
        claim may be dead. An in-transaction claim has no `claim_age`: its open transaction shows that its owner is
        alive.
        """
        return self._limit - max(time.monotonic() - self._start, found.claim_age or 0)

    def is_long(self) -> bool:
        """Returns whether the request has waited for over a second, longer than duplicates of a fast request do."""
        return time.monotonic() >= self._start + _LONG_WAIT_SECONDS

    def next_delay(self, found: Found) -> float:
        """Returns the seconds until the next poll.

        The delay grows with each call, so that a long wait causes little load.
        """
        delay = min(self._delay, self.seconds_left(found))
        self._delay = min(self._delay * 1.5, _LONGEST_DELAY_SECONDS)
        return max(delay, 0)

    @contextmanager
    def take_place(self, identity: Identity) -> Iterator[None]:
        """Counts the request as a waiter. Raises `TooManyWaitersError` at a limit."""
        with _lock:
            # Count this scope's waiters double, so that one scope can use only half of the limit. Otherwise one caller
            # could keep all others from waiting.
            taken = max(_by_scope.total(), 2 * _by_scope[identity.scope])
            if taken >= self._settings.max_waiters_total:
                raise TooManyWaitersError
            if _by_operation[identity.operation_id] >= self._settings.max_waiters_per_key:
                raise TooManyWaitersError
            _by_operation[identity.operation_id] += 1
            _by_scope[identity.scope] += 1
        started = time.perf_counter()
        _metrics.waiters.add(1)
        try:
            yield
        finally:
            _metrics.wait_duration.observe(time.perf_counter() - started, identity.route)
            _metrics.waiters.add(-1)
            with _lock:
                _decrement(_by_operation, identity.operation_id)
                _decrement(_by_scope, identity.scope)


def retry_after(found: Found) -> int:
    """Returns the `Retry-After` of an `in-progress` response, in seconds.

    It grows with the age of a leased claim, because an operation that has run for long is unlikely to end soon. It does
    not reach beyond the end of the lease.
    """
    if found.claim_age is None or found.lease_left is None:
        return _LEAST_RETRY_AFTER_SECONDS
    seconds = min(max(found.claim_age / 2, _LEAST_RETRY_AFTER_SECONDS), _LONGEST_RETRY_AFTER_SECONDS)
    return max(math.ceil(min(seconds, found.lease_left)), 1)


def _decrement(counter: Counter[str], name: str) -> None:
    counter[name] -= 1
    if counter[name] == 0:
        del counter[name]
