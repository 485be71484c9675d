"""Adapts the application's engine, pool or connection. A driver's module is imported only when it is used."""

import inspect
from collections.abc import Callable, Coroutine
from functools import partial
from importlib import import_module
from typing import Any

from oncekey import _shared
from oncekey._database import Connection, Database, resolve, run_sync
from oncekey._errors import ConfigurationError


def adapt(source: object) -> Database:
    """Returns the `Database` for `source`. From then on, checkouts from `source` join the running operation."""
    database: Database | None = getattr(source, "oncekey_database", None)
    for base in type(source).__mro__:
        driver = base.__module__.partition(".")[0].removesuffix("_pool")
        if database is None and driver in ("asyncpg", "django", "psycopg", "sqlalchemy"):
            database = import_module(f"{__name__}.{driver}").adapt(source)
    if database is None:
        raise ConfigurationError(
            "oncekey needs a SQLAlchemy engine, an asyncpg or psycopg pool or connection, or a Django connection, "
            f"not {type(source).__module__}.{type(source).__qualname__}"
        )
    return database


class SingleConnection(Database):
    def __init__(self, connection: Connection, source_pool: object, *, is_enclosed: bool) -> None:
        super().__init__(is_async=connection.is_awaited, source_pool=source_pool, is_enclosed=is_enclosed)
        self._connection = connection

    async def connect(self) -> Connection:
        return self._connection


class Pool(Database):
    """A driver replaces the pool's methods `acquire` and `release` with `check_out` and `check_in`."""

    def __init__(self, pool: object, acquire: Any, release: Any, wrap: type[Connection], stand_in: Any) -> None:
        super().__init__(pool, is_async=inspect.iscoroutinefunction(acquire), source_pool=pool)
        self._acquire, self._release, self._wrap, self._stand_in = acquire, release, wrap, stand_in

    async def connect(self) -> Connection:
        return self._wrap(await resolve(self._acquire(None)), self.is_async)

    async def release(self, connection: Connection) -> None:
        await resolve(self._release(connection.native))

    async def check_out(self, timeout: float | None) -> Any:  # noqa: ASYNC109
        if (shared := _shared.shared_connection(self.pool)) is not None:
            return self._stand_in(await shared.checkout())
        return await resolve(self._acquire(timeout))

    async def check_in(self, connection: Any, **options: Any) -> None:
        if isinstance(connection, StandIn):
            await connection._handle.close()
        else:
            await resolve(self._release(connection, **options))


def refuse_other_connections(cls: type, name: str, locate: Callable[[Any], tuple[object, object]]) -> None:
    """Makes a method fail the running operation if `locate` gives the operation's pool, but another connection."""
    method = getattr(cls, name)

    def guarded(target: Any, /, *args: Any, **kwargs: Any) -> Any:
        if (shared := _shared.current.get()) and shared.operation and shared.in_transaction:
            pool, connection = locate(target)
            if pool is not None and pool is shared.database.source_pool and connection is not shared.connection.native:
                raise shared.outside_error()
        return method(target, *args, **kwargs)

    setattr(cls, name, guarded)


class StandIn:
    """Takes the place of a driver's object, by default the connection, and passes on what it does not override.

    It serves synchronous and asynchronous drivers alike, so a subclass implements `with` through `async with`.
    """

    _handle: _shared.Handle
    _target: Any

    def __init__(self, handle: _shared.Handle, target: Any = None) -> None:
        vars(self).update(_handle=handle, _target=handle.connection.native if target is None else target)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._target, name)

    def __setattr__(self, name: str, value: Any) -> None:
        setattr(self._target, name, value)

    async def __aenter__(self) -> Any:
        return self

    def __enter__(self) -> Any:
        return run_sync(self.__aenter__())

    def __exit__(self, *error: Any) -> Any:
        return run_sync(self.__aexit__(*error))

    def _run(self, coroutine: Coroutine[Any, Any, Any]) -> Any:
        """Returns what the driver's caller expects: an awaitable or the result."""
        return coroutine if self._handle.connection.is_awaited else run_sync(coroutine)


class DbapiConnection(StandIn):
    def commit(self) -> Any:
        return self._run(self._handle.end(commit=True))

    def rollback(self) -> Any:
        return self._run(self._handle.end(commit=False))


class DbapiCursor(StandIn):
    _autocommit = False

    async def __aexit__(self, *_: object) -> None:
        await resolve(self._target.close())

    def __iter__(self) -> Any:
        return iter(self._target)

    def execute(self, query: Any, *args: Any, **kwargs: Any) -> Any:
        return self._run(self._execute(query, partial(self._target.execute, query, *args, **kwargs)))

    def executemany(self, query: Any, *args: Any, **kwargs: Any) -> Any:
        return self._run(self._execute(query, partial(self._target.executemany, query, *args, **kwargs)))

    async def _execute(self, query: Any, call: Callable[[], Any]) -> Any:
        await self._handle.execute(query, call, autocommit=self._autocommit)
        return self
