"""The threads that run statements on oncekey's own connections."""

import threading
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

from oncekey._coroutines import T


class DaemonThreads:
    """Runs calls in up to `limit` daemon threads, which start when they are needed and end when they are idle.

    A `ThreadPoolExecutor` would refuse calls once the main thread has ended, although other threads may still serve
    requests. Python would also wait for its threads at exit, which hangs a uWSGI worker that has inherited them.
    """

    def __init__(self, limit: int, idle_seconds: float) -> None:
        self._limit = limit
        self._idle_seconds = idle_seconds
        self._condition = threading.Condition()  # Guards the fields below.
        self._calls: deque[tuple[Callable[[], Any], Future[Any]]] = deque()
        self._threads = 0
        self._idle_threads = 0

    def call(self, function: Callable[[], T], timeout: float) -> T:
        """Returns the function's result. Raises `TimeoutError` after `timeout` seconds, but the function may go on."""
        future: Future[T] = Future()
        with self._condition:
            if len(self._calls) >= self._idle_threads and self._threads < self._limit:
                threading.Thread(target=self._serve, name="oncekey", daemon=True).start()
                self._threads += 1
            self._calls.append((function, future))
            self._condition.notify()
        try:
            return future.result(timeout)
        finally:
            future.cancel()

    def _serve(self) -> None:
        while self._run_next():
            pass

    def _run_next(self) -> bool:
        """Waits for a call and runs it. Returns False if none came, so that the thread must end."""
        with self._condition:
            self._idle_threads += 1
            self._condition.wait_for(lambda: self._calls, self._idle_seconds)
            self._idle_threads -= 1
            if not self._calls:
                self._threads -= 1
                return False
            function, future = self._calls.popleft()
        if future.set_running_or_notify_cancel():
            try:
                future.set_result(function())
            except BaseException as error:
                future.set_exception(error)
        return True
