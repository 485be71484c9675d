"""What oncekey needs from a database driver.

The package's logic is written once, as coroutines. A synchronous driver implements them without ever
suspending, so `run_sync` can run the same logic without an event loop.
"""

import asyncio
import threading
from abc import ABC, abstractmethod
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from functools import cache
from typing import TYPE_CHECKING, Any, TypeVar

if TYPE_CHECKING:
    from oncekey._shared import SharedConnection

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


class Connection(ABC):
    """A connection that oncekey has checked out. `commit` and `rollback` do nothing outside a transaction."""

    native: Any
    """The driver's own connection, on which the application's statements run."""

    @abstractmethod
    async def begin(self) -> None:
        """Starts a transaction unless one is open."""

    @abstractmethod
    async def commit(self) -> None: ...

    @abstractmethod
    async def rollback(self) -> None: ...

    @abstractmethod
    async def execute(self, *statements: str) -> None:
        """Runs statements that have no parameters, in one round trip if possible."""

    @abstractmethod
    async def fetch_row(self, statement: str, parameters: Sequence[object]) -> Sequence[Any]:
        """Runs a statement whose placeholders are `%s` and returns its only row."""

    @abstractmethod
    async def close(self) -> None:
        """Gives the connection back to where it came from."""

    async def restart(self) -> None:
        """Rolls back and begins another transaction."""
        await self.rollback()
        await self.begin()

    async def intercept(self, shared: "SharedConnection") -> None:  # noqa: B027
        """Called when oncekey's transaction has begun, for a driver that has no checkouts to intercept."""


class Database(ABC):
    """The application's source of connections: an engine, a pool or a Django database."""

    is_async = False

    def __init__(self, pool: object = None) -> None:
        self.pool = pool
        """Identifies the pool whose checkouts are intercepted. None for a single connection."""
        self.checked_schemas: set[str] = set()

    @property
    def capacity(self) -> int | None:
        """The size of a pool for which threads wait, if there is one."""
        return None

    @abstractmethod
    async def connect(self) -> Connection: ...

    @asynccontextmanager
    async def transaction(self) -> AsyncIterator[Connection]:
        """Runs a block in a transaction on a connection of its own."""
        connection = await self.connect()
        try:
            await connection.begin()
            yield connection
            await connection.commit()
        except BaseException:
            await connection.rollback()
            raise
        finally:
            await connection.close()

    def create_lock(self) -> AbstractAsyncContextManager[Any]:
        """Returns a lock that suits the driver's kind of concurrency."""
        return asyncio.Lock() if self.is_async else _ThreadLock()

    def run(self, coroutine: Coroutine[Any, Any, T]) -> Awaitable[T]:
        """Runs a coroutine that uses this database, in the calling task or thread."""
        return coroutine

    def rest(self) -> None:  # noqa: B027
        """Called before a waiter sleeps, for a driver that would otherwise keep its connection."""

    def after_commit(self, callback: Callback) -> object:
        """Calls `callback` once oncekey's commit is real. It is not yet if a caller's transaction encloses it."""
        return callback()


class _ThreadLock:
    def __init__(self) -> None:
        self._lock = threading.Lock()

    async def __aenter__(self) -> None:
        self._lock.acquire()

    async def __aexit__(self, *_: object) -> None:
        self._lock.release()


@cache
def number_placeholders(statement: str) -> str:
    """Replaces each `%s` with `$1`, `$2` and so on."""
    return statement % tuple(f"${number + 1}" for number in range(statement.count("%s")))
