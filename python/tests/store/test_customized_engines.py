"""Q9: oncekey's own connections, on an engine that borrows from another pool or that has listeners."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from datetime import timedelta
from typing import Any
from unittest.mock import AsyncMock

import httpx
import psycopg
import psycopg2.extensions
import pytest
from fastapi import FastAPI
from psycopg_pool import AsyncConnectionPool, ConnectionPool
from sqlalchemy import Engine, NullPool, create_engine, event, text
from sqlalchemy.ext.asyncio import create_async_engine

from oncekey._coroutines import resolve, run_sync
from oncekey._drivers import adapt
from oncekey._drivers.base import Connection
from oncekey._options import Settings
from oncekey._store.stall import StallCheck, StalledError
from oncekey._store.watchdog import Watchdog
from oncekey.fastapi._store import LoopStore
from tests.support.fastapi_routes import KEY, post_twice, protect
from tests.support.faults import cut_connections
from tests.support.harness import TIMEOUT, Database, in_background, unique, wait_until
from tests.support.relay import relaying

INSERT = text("INSERT INTO entries (tag, name) VALUES ('unprotected', 'order')")


class ReturningConnection(psycopg.Connection[Any]):
    """Goes back to its pool when it is closed, as in the recipe for versions without `close_returns`."""

    def close(self) -> None:
        if pool := getattr(self, "_pool", None):
            pool.putconn(self)
        else:
            super().close()


class AsyncReturningConnection(psycopg.AsyncConnection[Any]):
    async def close(self) -> None:
        if pool := getattr(self, "_pool", None):
            await pool.putconn(self)
        else:
            await super().close()


RECIPES: dict[str, tuple[Any, dict[str, Any]]] = {
    "sync": (ConnectionPool, {"close_returns": True}),
    "sync-class": (ConnectionPool, {"connection_class": ReturningConnection}),
    "async": (AsyncConnectionPool, {"close_returns": True}),
    "async-class": (AsyncConnectionPool, {"connection_class": AsyncReturningConnection}),
}
each_recipe = pytest.mark.parametrize("recipe", RECIPES)


@asynccontextmanager
async def borrowing(database: Database, recipe: str, **options: Any) -> AsyncIterator[tuple[Any, Any]]:
    """Yields a pool of one connection, and an engine that borrows from it."""
    pool_class, recipe_options = RECIPES[recipe]
    pool = pool_class(database.url(), min_size=1, open=False, timeout=10, **recipe_options, **options)
    await resolve(pool.open(wait=True))
    try:
        if pool_class is ConnectionPool:
            yield pool, create_engine("postgresql+psycopg://", poolclass=NullPool, creator=pool.getconn)
        else:
            yield pool, create_async_engine("postgresql+psycopg://", poolclass=NullPool, async_creator=pool.getconn)
    finally:
        await resolve(pool.close())


async def describe_connection(pool: Any) -> tuple[int, bool, object]:
    """Returns the process ID and the mode of the connection that the application would get."""
    connection = await resolve(pool.getconn())
    await resolve(connection.execute("SELECT 1"))
    await resolve(connection.rollback())
    description = connection.info.backend_pid, connection.autocommit, connection.isolation_level
    await resolve(pool.putconn(connection))
    return description


def add_failing_route(app: FastAPI, engine: Any) -> None:
    @app.post("/unprotected")
    async def insert_and_fail() -> None:
        connection = await resolve(engine.connect())
        try:
            await resolve(connection.execute(INSERT))
            raise LookupError
        finally:
            await resolve(connection.close())


@each_recipe
def test_failed_request_on_an_unprotected_route_leaves_no_row(database: Database, recipe: str) -> None:
    async def scenario() -> None:
        async with borrowing(database, recipe) as (pool, engine):
            before = await describe_connection(pool)
            app = protect(engine, unique, store_connections=1)
            add_failing_route(app, engine)
            transport = httpx.ASGITransport(app, raise_app_exceptions=False)
            async with httpx.AsyncClient(transport=transport, base_url="http://shop") as client:
                assert (await client.post("/", headers=KEY)).status_code == 200
                # Wait until oncekey has closed its idle connection.
                await asyncio.to_thread(wait_until, "a free slot", lambda: pool.get_stats()["pool_available"])
                assert (await client.post("/unprotected")).status_code == 500
            assert database.entries("unprotected") == []
            assert await describe_connection(pool) == before

    asyncio.run(scenario())
    assert database.record("key") == "completed"


@each_recipe
@pytest.mark.parametrize("autocommit", [False, True])
def test_borrowed_connection_is_returned_once_in_its_mode(database: Database, recipe: str, autocommit: bool) -> None:
    async def scenario() -> None:
        async with borrowing(database, recipe, kwargs={"autocommit": autocommit}) as (pool, engine):
            connection = await resolve(pool.getconn())
            await set_serializable(connection)
            await resolve(pool.putconn(connection))
            before = await describe_connection(pool)
            own = await adapt(engine).separate().acquire()
            assert own.driver_connection().autocommit
            await own.close()
            lent = await resolve(pool.getconn())
            await own.close()  # After a stall, both the stall check and the watchdog close it.
            assert (pool.get_stats()["pool_available"], lent.closed) == (0, False)
            await resolve(pool.putconn(lent))
            assert await describe_connection(pool) == before

    async def set_serializable(connection: Any) -> None:
        if isinstance(connection, psycopg.AsyncConnection):
            await connection.set_isolation_level(psycopg.IsolationLevel.SERIALIZABLE)
        else:
            connection.isolation_level = psycopg.IsolationLevel.SERIALIZABLE

    asyncio.run(scenario())


@pytest.mark.parametrize("recipe", ["async", "async-class"])
@pytest.mark.parametrize("is_atomic", [False, True])
def test_borrowed_connection_is_returned_after_a_cancelled_statement(
    database: Database, recipe: str, is_atomic: bool
) -> None:
    async def wait_at_gate(connection: Connection) -> None:
        await connection.fetch_row("SELECT pg_advisory_xact_lock(1)")

    async def scenario(wait_until_blocked: Callable[[], None]) -> None:
        async with borrowing(database, recipe) as (pool, engine):
            before = await describe_connection(pool)
            settings = Settings().update({"store_timeout": timedelta(seconds=TIMEOUT)})
            store = LoopStore(settings, adapt(engine).separate(), has_lifespan=False)
            call = asyncio.create_task(store.call("claim", wait_at_gate, is_atomic=is_atomic))
            await asyncio.to_thread(wait_until_blocked)
            call.cancel()
            assert await describe_connection(pool) == before
            await store.close()

    with database.gate() as wait_until_blocked:
        asyncio.run(scenario(wait_until_blocked))


@each_recipe
@pytest.mark.parametrize("fault", ["in a transaction", "disconnected"])
def test_connection_whose_mode_cannot_be_restored_is_closed_for_good(
    database: Database, recipe: str, fault: str
) -> None:
    async def scenario() -> None:
        async with borrowing(database, recipe) as (_, engine):
            own_pool = adapt(engine).separate()
            own = await own_pool.acquire()
            await own.execute("BEGIN")
            if fault == "disconnected":
                cut_connections(database)
            await own_pool.release(own, has_failed=True)
            assert own.driver_connection().closed

    asyncio.run(scenario())


@pytest.mark.parametrize("recipe", ["sync", "async"])
def test_stall_does_not_return_a_connection_of_a_shared_pool_in_autocommit_mode(
    database: Database, recipe: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Here the application passes the pool itself, and `close_returns` changes what closing a connection does."""
    monkeypatch.setattr("oncekey._core.stall_query", lambda *_: "SELECT 'a standby'")
    stall_check = StallCheck("oncekey", timedelta(seconds=1))
    stall_check.note_failure()

    async def scenario() -> None:
        async with borrowing(database, recipe) as (pool, _):
            with pytest.raises(StalledError):
                await Watchdog(timedelta(seconds=1), stall_check).run(adapt(pool).separate(), AsyncMock())
            assert (await describe_connection(pool))[1] is False

    asyncio.run(scenario())


def test_psycopg2_connection_gets_its_options_back(database: Database) -> None:
    returned = []

    class Borrowed(psycopg2.extensions.connection):
        def close(self) -> None:
            returned.append((self.autocommit, self.isolation_level, self.readonly, self.deferrable))
            super().close()

    def borrow() -> Any:
        connection = psycopg2.connect(database.url(), connection_factory=Borrowed)
        connection.set_session(isolation_level="SERIALIZABLE", readonly=False, deferrable=True)
        return connection

    engine = create_engine("postgresql+psycopg2://", poolclass=NullPool, creator=borrow)
    run_sync(run_sync(adapt(engine).separate().acquire()).close())
    assert returned == [(False, psycopg2.extensions.ISOLATION_LEVEL_SERIALIZABLE, False, True)]


ENGINES: dict[str, Callable[..., Any]] = {
    "psycopg": lambda database, **options: create_engine(database.url("postgresql+psycopg"), **options),
    "psycopg2": lambda database, **options: create_engine(database.url("postgresql+psycopg2"), **options),
    "psycopg-async": lambda database, **options: create_async_engine(database.url("postgresql+psycopg"), **options),
    "asyncpg": lambda database, **options: create_async_engine(database.url("postgresql+asyncpg"), **options),
}


@pytest.mark.parametrize("driver", ["psycopg", "psycopg2", "psycopg-async"])
@pytest.mark.parametrize("in_transaction", [False, True])
def test_closing_does_not_wait_for_a_silent_server(database: Database, driver: str, in_transaction: bool) -> None:
    async def scenario() -> None:
        pool = adapt(ENGINES[driver](relay.database, isolation_level="REPEATABLE READ")).separate()
        own = await pool.acquire()
        await own.execute("BEGIN" if in_transaction else "SELECT 1")
        relay.go_silent()
        await pool.release(own, has_failed=True)
        assert own.driver_connection().closed

    with relaying(database) as relay:
        in_background(asyncio.run, scenario()).result(TIMEOUT)


@pytest.mark.parametrize("driver", ENGINES)
@pytest.mark.parametrize("name", ["connect", "checkout"])
def test_listener_may_leave_a_transaction_open(database: Database, driver: str, name: str) -> None:
    engine = ENGINES[driver](database, poolclass=NullPool)

    @event.listens_for(getattr(engine, "sync_engine", engine), name)
    def set_timeout(connection: Any, *_: object) -> None:
        connection.cursor().execute("SET statement_timeout = '30s'")

    post_twice(protect(engine, unique))
    assert database.record("key") == "completed"


@pytest.mark.parametrize("commits", [False, True])
def test_role_from_a_listener_applies_only_if_it_is_committed(database: Database, commits: bool) -> None:
    engine: Engine = ENGINES["psycopg"](database, poolclass=NullPool)

    @event.listens_for(engine, "connect")
    def set_role(connection: Any, _: object) -> None:
        connection.cursor().execute("SET ROLE pg_monitor")
        if commits:
            connection.commit()

    own = run_sync(adapt(engine).separate().acquire())
    assert run_sync(own.fetch_row("SELECT current_user")) == ("pg_monitor" if commits else "postgres",)
    run_sync(own.close())
