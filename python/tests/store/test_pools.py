"""oncekey's own connections are few, and leave the application's pool as they found it."""

import asyncio
import gc
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import timedelta
from functools import partial

import asyncpg
import pytest
from fastapi import Depends, FastAPI
from psycopg_pool import AsyncConnectionPool
from sqlalchemy import StaticPool, create_engine, text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import Session, sessionmaker

import oncekey
from oncekey._coroutines import run_sync
from oncekey._drivers import adapt
from oncekey.fastapi import Idempotency
from tests.support.fastapi_routes import account, post_all, post_twice, protect
from tests.support.harness import (
    Database,
    Server,
    gunicorn,
    in_background,
    is_replay,
    needs_pool,
    problem,
    unique,
    wait_until,
)
from tests.support.processes import POOL, run

CONNECTIONS = (
    "pg_stat_activity WHERE datname = current_database() AND backend_type = 'client backend' "
    "AND application_name <> 'test'"
)


def start_with_patient_waiters(database: Database, **environment: str) -> Server:
    options = '{"duplicate_wait": 60, "store_connections": 1}'
    return Server(database, gunicorn("django_app:wsgi"), {"OPTIONS": options, **environment})


@needs_pool
def test_neither_a_claim_nor_a_waiter_keeps_a_connection_of_the_pool(database: Database) -> None:
    with start_with_patient_waiters(database, POOL_SIZE="1") as server:
        requests = [in_background(server.post, "/meet", "first", "") for _ in range(2)]
        wait_until("the waiter", lambda: server.metric("oncekey_waiters") == 1)
        assert server.post("/meet", "second", "").status_code == 200
        assert sorted(is_replay(request.result()) for request in requests) == [False, True]


@needs_pool
def test_waiter_gives_way_to_a_request_that_needs_its_connection(database: Database) -> None:
    with start_with_patient_waiters(database, POOL_SIZE="2") as server:
        requests = [in_background(server.post, "/meet/connected", "first", "") for _ in range(2)]
        wait_until("the waiter", lambda: server.metric("oncekey_waiters") == 1)
        assert server.post("/meet/connected", "second", "").status_code == 200
        assert sorted(problem(request.result()) for request in requests) == [(200, None), (503, "in-progress")]


def test_requests_that_need_no_connection_share_those_of_oncekey(database: Database) -> None:
    sessions = "pg_stat_activity WHERE datname = current_database() AND query LIKE '%oncekey%' AND state = 'idle'"
    with start_with_patient_waiters(database) as server:
        requests = [in_background(server.post, "/meet", "first", "") for _ in range(4)]
        wait_until("the waiters", lambda: server.metric("oncekey_waiters") == 3)
        assert database.count(sessions) <= 1
        assert server.post("/meet", "second", "").status_code == 200
        assert [request.result().status_code for request in requests] == [200] * 4


def test_own_connections_leave_nothing_in_the_pool(database: Database) -> None:
    pool = adapt(create_engine(database.url("postgresql+psycopg"), pool_size=1)).separate()

    def count_callbacks_after_reconnecting() -> int:
        for _ in range(5):
            connection = run_sync(pool.acquire())
            assert connection.driver_connection().autocommit
            run_sync(pool.release(connection, has_failed=True))
        gc.collect()
        return sum(type(each) is partial for each in gc.get_objects())

    before = count_callbacks_after_reconnecting()
    assert count_callbacks_after_reconnecting() < before + 5


@needs_pool
def test_background_work_does_not_open_djangos_pool(database: Database) -> None:
    script = """
import time, django_host
from prometheus_client import REGISTRY
from oncekey.django._store import get_store
get_store(is_in_test_case=False)
while not REGISTRY.get_sample_value("oncekey_store_up"):
    time.sleep(0.01)
assert django_host.connection.pool.closed
"""
    run(script, database, DATABASE=POOL)


@pytest.mark.parametrize("driver", ["psycopg", "psycopg2"])
def test_installer_leaves_nothing_in_an_engines_pool(driver: str) -> None:
    database = Database.create(install=False)
    engine = create_engine(database.url(f"postgresql+{driver}"), pool_size=1, max_overflow=0)
    with Session(engine) as session:
        for source in (engine, engine.execution_options(isolation_level="AUTOCOMMIT"), sessionmaker(engine), session):
            oncekey.install_schema(source)
            wait_until("no connection", lambda: database.count(CONNECTIONS) == 0)
        database.execute(f"CREATE ROLE {database.name}; CREATE SCHEMA refused AUTHORIZATION {database.name}")
        with pytest.raises(oncekey.ConfigurationError):
            oncekey.install_schema(engine, schema="refused")
        wait_until("no connection", lambda: database.count(CONNECTIONS) == 0)
        assert oncekey.once(session, lambda _: 1, scope="a", key="b") == 1
    engine.dispose()


@pytest.mark.parametrize("driver", ["asyncpg", "psycopg"])
def test_installer_leaves_nothing_in_an_asynchronous_engines_pool(driver: str) -> None:
    database = Database.create(install=False)
    engine = create_async_engine(database.url(f"postgresql+{driver}"), pool_size=1, max_overflow=0)
    for source in (engine, async_sessionmaker(engine), async_sessionmaker(engine)()):
        asyncio.run(oncekey.ainstall_schema(source))
        wait_until("no connection", lambda: database.count(CONNECTIONS) == 0)
    assert database.count("oncekey.idempotency_keys") == 0


def test_installer_closes_no_connection_of_the_application(database: Database) -> None:
    url, backend = database.url("postgresql+psycopg"), text("SELECT pg_backend_pid()")
    engine, shared = create_engine(url), create_engine(url, poolclass=StaticPool)
    with engine.connect() as connection:
        first = connection.scalar(backend)
        connection.commit()
        for source in (connection, Session(connection), sessionmaker(connection)):
            oncekey.install_schema(source)
    with Session(engine) as session, session.begin():
        oncekey.install_schema(session)
    with engine.connect() as connection:
        assert connection.scalar(backend) == first
    with shared.connect() as connection:
        oncekey.install_schema(shared)
        assert connection.scalar(backend)
    engine.dispose()
    shared.dispose()


def test_asyncpg_pool_can_be_bound_in_the_lifespan(database: Database) -> None:
    idempotency = Idempotency(scope=account)

    @asynccontextmanager
    async def lifespan(app: FastAPI) -> AsyncIterator[None]:
        async with asyncpg.create_pool(database.url(), min_size=1, max_size=1) as pool:
            idempotency.bind(pool)
            yield

    app = FastAPI(lifespan=lifespan)
    idempotency.init_app(app)
    app.post("/", dependencies=[Depends(idempotency.at_most_once())])(unique)
    post_twice(app)


def test_records_do_not_queue_behind_claims(database: Database) -> None:
    unrecorded = []

    async def count_unrecorded() -> None:
        unrecorded.append(database.count("oncekey.idempotency_keys WHERE state = 'processing'"))

    async def scope() -> str:
        return "alice"

    app = protect(
        database.url(), count_unrecorded, scope=scope, store_connections=1, store_timeout=timedelta(minutes=1)
    )
    assert asyncio.run(post_all(app, [unique() for _ in range(30)])) == {200}
    assert max(unrecorded) < 15


@pytest.mark.parametrize("autocommit", [False, True])
def test_asynchronous_psycopg_pool_gets_its_connection_back_in_its_own_mode(
    database: Database, autocommit: bool
) -> None:
    """oncekey needs autocommit. If it left the mode changed, the application's writes would commit early, or never."""

    async def post() -> None:
        pool = AsyncConnectionPool(database.url(), min_size=1, kwargs={"autocommit": autocommit}, open=False)
        async with pool:
            assert await post_all(protect(pool, unique), ["key"]) == {200}
            async with pool.connection() as connection:
                assert connection.autocommit is autocommit

    asyncio.run(post())
    assert database.record("key") == "completed"
