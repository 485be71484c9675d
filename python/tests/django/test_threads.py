"""The threads in which oncekey uses its own connections under Django."""

import threading

import pytest

from oncekey.django._threads import DaemonThreads
from tests.support.harness import TIMEOUT, Database, in_background
from tests.support.processes import CREATE_WALLET, run


def test_django_serves_requests_after_the_main_thread_has_ended(database: Database) -> None:
    script = """
import threading, django_host
from django.test import Client

def serve():
    threading.main_thread().join()
    Client().post("/at-most-once", headers={"Idempotency-Key": "late"})

Client().post("/at-most-once", headers={"Idempotency-Key": "early"})
threading.Thread(target=serve).start()
"""
    database.execute(CREATE_WALLET)
    run(script, database)
    assert database.record("late") == "completed"


def test_djangos_threads_are_limited_and_end_when_idle() -> None:
    threads, barrier = DaemonThreads(limit=2, idle_seconds=0.01), threading.Barrier(2)

    def meet() -> threading.Thread:
        barrier.wait(TIMEOUT)
        return threading.current_thread()

    for call in [in_background(threads.call, meet, TIMEOUT) for _ in range(2)]:
        call.result().join(TIMEOUT)
        assert not call.result().is_alive()

    may_end, late_calls = threading.Event(), []
    for _ in range(2):
        in_background(threads.call, lambda: (meet(), may_end.wait(TIMEOUT)), TIMEOUT)
        meet()
    with pytest.raises(TimeoutError):
        threads.call(lambda: late_calls.append(1), 0.1)
    may_end.set()
    assert threads.call(late_calls.copy, TIMEOUT) == []
