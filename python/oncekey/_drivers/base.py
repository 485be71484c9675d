"""What oncekey needs from a database driver."""

import asyncio
import time
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from enum import Enum, auto
from functools import lru_cache
from typing import Any

from oncekey._errors import TransactionError, is_transient
from oncekey._options import Settings

COMMIT_ADVICE = (
    "oncekey commits this transaction together with its key, so a transactional route, `once` or a step must not "
    "end it. Remove the commit (to get generated IDs, flush instead) and any close, or make the route at-most-once."
)

_HAS_WRITE_LOCKS = """
SELECT EXISTS (
    SELECT FROM pg_catalog.pg_locks l
    LEFT JOIN pg_catalog.pg_class c ON c.oid = l.relation
    LEFT JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
    WHERE l.pid = pg_backend_pid() AND l.locktype = 'relation' AND n.nspname IS DISTINCT FROM %s
        AND c.relkind IS DISTINCT FROM 'S' -- A sequence stays locked after its insert has been rolled back.
        AND l.mode NOT IN ('AccessShareLock', 'RowShareLock', 'SIReadLock')
)
"""


class TransactionState(Enum):
    """What the application has done to a transaction that oncekey began."""

    INTACT = auto()
    RESTARTED = auto()  # It rolled back. Its later statements are in a new transaction, which has no claim.
    ABORTED = auto()  # It caught a database error, so the transaction can only be rolled back.


class Connection(ABC):
    """A driver's connection or session, on which oncekey runs one transaction at a time."""

    is_async: bool

    usage_error: TransactionError | None = None
    """An error that was raised in the application, and that fails the operation even if it was caught."""

    has_outer_transaction = False
    """Whether a transaction that is already open belongs to someone else, who will commit it."""

    def __init__(self, native: Any) -> None:
        self.native = native

    @abstractmethod
    def in_transaction(self) -> bool:
        """Returns whether the application has a transaction open."""

    @abstractmethod
    async def begin(self, *, nested: bool = False) -> None:
        """Begins a transaction. If one is open, takes charge of it, or with `nested` sets a savepoint in it."""

    async def has_only_read(self) -> bool:
        """Returns whether the open transaction began without being asked for, and has nothing to commit."""
        return False

    async def has_writes(self, own_schema: str) -> bool:
        """Returns whether the open transaction has run a write on a table outside oncekey's schema.

        It looks for the lock that such a statement keeps, so a write that matched no row counts too.
        """
        (has_locks,) = await self.fetch_row(_HAS_WRITE_LOCKS, own_schema)
        return bool(has_locks)

    def guard_writes(self) -> None:  # noqa: B027, because only a session can have several connections
        """Until the transaction ends, raises `TransactionError` for a write that would not commit with it."""

    def keep_loaded_objects(self) -> None:  # noqa: B027, because only a session has objects
        """Keeps the objects that are loaded now readable after `rollback`."""

    @abstractmethod
    async def prepare_commit(self) -> TransactionState:
        """Sends any pending changes. Raises `TransactionError` if the application has ended the transaction."""

    async def restart_if_broken(self) -> None:  # noqa: B027, because only Django renders after its handler
        """Replaces a transaction that can only roll back, and so refuses queries. `prepare_commit` reports that."""

    @abstractmethod
    async def commit(self) -> None: ...

    @abstractmethod
    async def rollback(self) -> None:
        """Rolls back unless the transaction has ended. It raises nothing, because a lost connection rolls back too."""

    async def end_unclaimed(self) -> None:
        """Ends a transaction in which a claim was refused."""
        await self.rollback()

    @abstractmethod
    async def execute(self, statement: str) -> None: ...

    @abstractmethod
    def fetch_row(self, statement: str, *parameters: object) -> Awaitable[Sequence[Any]]:
        """Runs a statement whose placeholders are `%s`, and returns its only row."""

    @abstractmethod
    async def close(self) -> None: ...

    def driver_connection(self) -> Any:
        """Returns the asyncpg or psycopg connection behind one that a `Pool.separate` has provided."""
        return self.native

    def explain(self, error: BaseException) -> None:  # noqa: B027, because most drivers need not
        """Adds the fix to an error with which the driver refused to end the transaction."""

    def is_transient(self, error: BaseException) -> bool:
        """Returns whether an error of the claim or the commit is the database's, and a retry may overcome it."""
        return is_transient(error)

    def tenant(self) -> str | None:
        """Returns the schema that django-tenants has selected. All tenants share oncekey's records."""
        return None

    def default_settings(self) -> Settings:
        """Returns the settings that the connection's framework has for oncekey."""
        return Settings()


class Pool(ABC):
    """A source of connections: an engine, a sessionmaker or a driver's pool."""

    is_async: bool

    @abstractmethod
    async def acquire(self) -> Connection: ...

    @abstractmethod
    async def release(self, connection: Connection, *, has_failed: bool = False) -> None: ...

    def separate(self) -> "Pool":
        """Returns a pool with the same settings, in autocommit mode. It has its own connections if it can."""
        return self

    def has_idle(self, seconds: float) -> bool:
        """Returns whether oncekey has opened a connection that it has not used for that long."""
        return False

    async def close_idle(self, seconds: float) -> None:  # noqa: B027, because most pools are not ours to close
        """Closes those connections."""


class OwnPool(Pool):
    """Keeps oncekey's own connections between calls. The caller limits how many are in use."""

    def __init__(self, connect: Callable[[], Awaitable[Connection]], *, is_async: bool) -> None:
        self.is_async = is_async
        self._connect = connect
        # The most recently used connection is last. Several threads can use a deque without a lock.
        self._idle: deque[tuple[Connection, float]] = deque()

    async def acquire(self) -> Connection:
        with suppress(IndexError):
            return self._idle.pop()[0]
        return await self._connect()

    async def release(self, connection: Connection, *, has_failed: bool = False) -> None:
        if has_failed:
            await _discard(connection)
        else:
            self._idle.append((connection, time.monotonic()))

    def separate(self) -> Pool:
        return OwnPool(self._connect, is_async=self.is_async)

    def has_idle(self, seconds: float) -> bool:
        with suppress(IndexError):
            return self._idle[0][1] + seconds <= time.monotonic()
        return False

    async def close_idle(self, seconds: float) -> None:
        with suppress(IndexError):
            while self.has_idle(seconds):
                await _discard(self._idle.popleft()[0])


async def _discard(connection: Connection) -> None:
    with suppress(Exception):
        # asyncpg waits for the server, which may never answer.
        await (asyncio.wait_for(connection.close(), 1) if connection.is_async else connection.close())


@asynccontextmanager
async def borrow(source: Connection | Pool) -> AsyncIterator[Connection]:
    """Yields the connection itself, or one of the pool's."""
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


def ended_by_application() -> TransactionError:
    return TransactionError(f"the transaction was ended or closed too early. {COMMIT_ADVICE}")


@lru_cache(maxsize=1024)
def number_placeholders(statement: str) -> str:
    """Replaces each `%s` with `$1`, `$2` and so on."""
    return statement % tuple(f"${number + 1}" for number in range(statement.count("%s")))
