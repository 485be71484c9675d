"""Lets one implementation serve synchronous and asynchronous drivers.

The package's logic is written as coroutines. With a synchronous driver they never suspend, so `run_sync`
can run them without an event loop.
"""

import inspect
import types
from collections.abc import Coroutine, Generator
from contextvars import Context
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


@types.coroutine
def run_in(context: Context, coroutine: Coroutine[Any, Any, T]) -> Generator[Any, Any, T]:
    """Awaits `coroutine` in the current task, but runs each of its steps in `context`.

    A new task could take a context too, but an `async_scoped_session` would open another session for it.
    """
    resume, value = coroutine.send, None
    while True:
        try:
            awaited = context.run(resume, value)
        except StopIteration as stop:
            return cast(T, stop.value)
        try:
            resume, value = coroutine.send, (yield awaited)
        except BaseException as error:
            resume, value = coroutine.throw, error
