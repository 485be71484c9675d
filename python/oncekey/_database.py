"""What oncekey needs from a database driver.

The package's logic is written once, as coroutines. A synchronous driver implements them without ever
suspending, so `run_sync` can run the same logic without an event loop.
"""

import asyncio
import inspect
import threading
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass, field
from functools import cache
from typing import Any, TypeVar

T = TypeVar("T")

Callback = Callable[[], object]


def run_sync(coroutine: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that never suspends."""
    try:
        coroutine.send(None)
    except StopIteration as stop:
        return stop.value  # type: ignore[no-any-return]
    coroutine.close()
    raise RuntimeError("an asynchronous driver was called from synchronous code")


async def resolve(value: Any) -> Any:
    """Returns the result of a call that may have been synchronous or asynchronous."""
    return await value if inspect.iscoroutine(value) else value


@dataclass(eq=False)
class Connection(ABC):
    """A connection that oncekey has checked out."""

    native: Any  # The driver's own connection, on which the application's statements run.
    is_awaited: bool = False  # Whether the methods of `native` are coroutines.

    @abstractmethod
    async def begin(self) -> None:
        """Starts a transaction unless one is open."""

    @abstractmethod
    async def end(self, *, commit: bool) -> None:
        """Commits or rolls back the open transaction, if any. Rolling back a lost connection is not an error."""

    @abstractmethod
    async def execute(self, *statements: str) -> None:
        """Runs statements that have no parameters, in one round trip if possible."""

    @abstractmethod
    async def fetch_row(self, statement: str, *parameters: object) -> Sequence[Any]:
        """Runs a statement whose placeholders are `%s` and returns its only row."""

    def is_lost(self) -> bool:
        return bool(self.native.closed)

    async def restart(self) -> None:
        await self.end(commit=False)
        await self.begin()

    async def intercept(self, shared: Any) -> None:  # noqa: B027
        """Gets the `SharedConnection` once its transaction has begun, for a driver without checkouts to intercept."""


@dataclass(eq=False)
class Database(ABC):
    """The application's source of connections: an engine, a pool, a single connection or a Django database."""

    pool: object = None  # Identifies the pool whose checkouts are intercepted.
    is_async: bool = False
    capacity: Callable[[], int | None] = lambda: None  # The current size of a pool for which threads wait.
    source_pool: object = None  # The asyncpg or psycopg pool, whose other connections the operation must not use.
    is_enclosed: bool = False  # Whether the caller had a transaction open, whose commit oncekey cannot observe.
    checked_schemas: set[str] = field(default_factory=set)

    @abstractmethod
    async def connect(self) -> Connection: ...

    async def release(self, connection: Any) -> None:  # noqa: B027
        """Takes back what `connect` has returned."""

    def create_lock(self) -> AbstractAsyncContextManager[Any]:
        return asyncio.Lock() if self.is_async else BlockingLock(threading.Lock())

    def run(self, coroutine: Coroutine[Any, Any, T]) -> Awaitable[T]:
        """Runs a coroutine that uses this database, in the calling task or thread."""
        return coroutine

    def rest(self) -> None:  # noqa: B027
        """Called before a waiter sleeps, for a driver that would otherwise keep its connection."""

    def after_commit(self, callback: Callback) -> object:
        """Calls `callback` once oncekey's commit is real. It is not yet if a caller's transaction encloses it."""
        return callback()


@dataclass
class BlockingLock:
    """A lock for coroutines that never suspend."""

    lock: Any
    wait: Callable[[Any], object] = lambda _: None  # Blocks until the result of `acquire` is ready.

    async def __aenter__(self) -> None:
        self.wait(self.lock.acquire())

    async def __aexit__(self, *_: object) -> None:
        self.lock.release()


@cache
def number_placeholders(statement: str) -> str:
    """Replaces each `%s` with `$1`, `$2` and so on."""
    return statement % tuple(f"${number + 1}" for number in range(statement.count("%s")))
