"""Lets concurrent handlers, and the test, wait for one another."""

import threading

_barriers: dict[str, threading.Barrier] = {}


def meet(name: str, parties: int = 2) -> None:
    """Returns once `parties` threads have called it with this name."""
    _barriers.setdefault(name, threading.Barrier(parties)).wait(timeout=45)


def pause(tag: str, parties: int) -> None:
    """Stops the handlers until the test has looked at them. `parties` includes the test."""
    meet(f"{tag}-paused", parties)
    meet(f"{tag}-resumed", parties)
