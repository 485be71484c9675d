"""Lets one implementation serve synchronous and asynchronous drivers.

The package's logic is written as coroutines. With a synchronous driver they never suspend, so `run_sync`
can run them without an event loop.
"""

import inspect
from collections.abc import Coroutine
from typing import Any, TypeVar, cast

T = TypeVar("T")


def run_sync(coroutine: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that never suspends."""
    try:
        coroutine.send(None)
    except StopIteration as stop:
        return cast(T, stop.value)
    coroutine.close()
    raise RuntimeError("an asynchronous driver was called from synchronous code")


async def resolve(result: Any) -> Any:
    """Awaits `result` if it is awaitable, and otherwise returns it. This serves both kinds of driver."""
    return await result if inspect.isawaitable(result) else result
