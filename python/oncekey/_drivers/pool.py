"""Sources of connections: the application's pools, and oncekey's own."""

import asyncio
import time
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from contextvars import ContextVar

from oncekey._drivers.base import Connection

# A function that returns whether an at-most-once handler is running, whose 500 from a closed connection would be
# recorded. It is no flag, because a server can start the next request in a copy of this one's context.
needs_ping: ContextVar[Callable[[], bool]] = ContextVar("oncekey_needs_ping", default=lambda: False)


class Pool(ABC):
    """A source of connections: an engine, a sessionmaker or a driver's pool."""

    is_async: bool

    # oncekey closes a connection of its own after it has been idle for this long. Keep the default under the five
    # seconds that DROP DATABASE waits for other connections, or a test suite could not drop its database.
    idle_seconds = 3

    @abstractmethod
    async def acquire(self) -> Connection: ...

    async def release(self, connection: Connection, *, has_failed: bool = False) -> None:
        await connection.close()

    def separate(self) -> "Pool":
        """Returns a pool for oncekey's own statements, which connects like this one but in autocommit mode.

        Where the driver allows it, the new pool opens its own connections instead of sharing the application's.
        """
        return self

    def keep_idle_for(self, seconds: int) -> None:  # noqa: B027, because most pools are not ours to close
        """Sets `idle_seconds`, unless the application has chosen to keep no idle connections."""

    def has_idle(self, seconds: float) -> bool:
        """Returns whether a connection that oncekey opened has been idle for at least `seconds`."""
        return False

    async def close_idle(self, seconds: float) -> None:  # noqa: B027, because most pools are not ours to close
        """Closes the connections that oncekey opened and that have been idle for at least `seconds`."""


class OwnPool(Pool):
    """A pool of the connections that oncekey opens for itself. It has no size limit, so the caller must enforce one."""

    def __init__(self, connect: Callable[[], Awaitable[Connection]], *, is_async: bool, may_keep: bool = True) -> None:
        self.is_async = is_async
        self._may_keep = may_keep
        self._connect = connect
        # The idle connections, each with the time of its release, oldest first. A deque's `append` and `pop` are
        # thread-safe, so no lock is needed.
        self._idle: deque[tuple[Connection, float]] = deque()

    async def acquire(self) -> Connection:
        with suppress(IndexError):
            connection, released_at = self._idle.pop()
            # Do not reuse a connection that the background work should have closed a second ago. The process was
            # frozen, as on a serverless platform, so the network may have forgotten that connection.
            if _seconds_since(released_at) < self.idle_seconds + 1:
                return connection
            # Leave it to `close_idle`. Closing a silent connection here would use up the request's time.
            self._idle.appendleft((connection, released_at))
        return await self._connect()

    async def release(self, connection: Connection, *, has_failed: bool = False) -> None:
        if has_failed:
            await discard(connection)
        else:
            self._idle.append((connection, time.time()))

    def separate(self) -> Pool:
        return OwnPool(self._connect, is_async=self.is_async, may_keep=self._may_keep)

    def keep_idle_for(self, seconds: int) -> None:
        if self._may_keep:
            self.idle_seconds = seconds

    def has_idle(self, seconds: float) -> bool:
        with suppress(IndexError):
            return _seconds_since(self._idle[0][1]) >= seconds
        return False

    async def close_idle(self, seconds: float) -> None:
        with suppress(IndexError):
            while self.has_idle(seconds):
                await discard(self._idle.popleft()[0])


def _seconds_since(moment: float) -> float:
    # Use the wall clock, because the monotonic one stops while a machine is suspended. If the clock is set to another
    # time, that only replaces the idle connections.
    return abs(time.time() - moment)


async def discard(connection: Connection) -> None:
    """Closes one of oncekey's own connections, and ignores errors."""
    with suppress(Exception):
        # Limit an asynchronous close to one second, because asyncpg waits for a server that may never answer.
        await (asyncio.wait_for(connection.close(), 1) if connection.is_async else connection.close())


@asynccontextmanager
async def borrow(source: Connection | Pool) -> AsyncIterator[Connection]:
    """Yields `source` if it is a connection.

    If it is a pool, yields one of its connections and releases it afterwards.
    """
    if isinstance(source, Connection):
        yield source
        return
    connection = await source.acquire()
    has_failed = True
    try:
        yield connection
        has_failed = False
    finally:
        await source.release(connection, has_failed=has_failed)


@asynccontextmanager
async def transaction(source: Connection | Pool) -> AsyncIterator[Connection]:
    """Runs a block in a transaction, or in a savepoint if the connection has a transaction open."""
    async with borrow(source) as connection:
        try:
            await connection.begin(nested=True)
            yield connection
            await connection.commit()
        except BaseException:
            await connection.rollback()
            raise
