"""Q9: under FastAPI's lifespan, oncekey keeps its own idle connections for a minute after a leased claim."""

import time
from collections.abc import Callable, Iterator
from typing import Any
from unittest.mock import Mock

import pytest
from fastapi import Depends, FastAPI
from fastapi.testclient import TestClient
from sqlalchemy import NullPool, QueuePool, create_engine
from sqlalchemy.ext.asyncio import create_async_engine
from sqlalchemy.orm import Session

from oncekey._store.base import Store
from oncekey.fastapi import Idempotency
from tests.support.faults import crash_postgresql, holding
from tests.support.harness import Database, in_background, is_replay, unique, wait_until

pytestmark = pytest.mark.ci

SOURCES: dict[str, Callable[[Database], object]] = {
    "asyncpg": lambda database: database.url("postgresql+asyncpg"),
    "psycopg": lambda database: database.url("postgresql+psycopg"),
    "sqlalchemy+asyncpg": lambda database: create_async_engine(database.url("postgresql+asyncpg")),
    "sqlalchemy+psycopg": lambda database: create_engine(database.url("postgresql+psycopg")),
    "sqlalchemy+psycopg2": lambda database: create_engine(database.url("postgresql+psycopg2")),
}

each_source = pytest.mark.parametrize("source", SOURCES)


def serve(database: Database, source: str, handler: Callable[[], Any] = unique, **options: Any) -> TestClient:
    app, idempotency = FastAPI(), Idempotency(SOURCES[source](database), scope=lambda: "alice", **options)
    idempotency.init_app(app)
    app.post("/at-most-once", dependencies=[Depends(idempotency.at_most_once())])(handler)
    app.post("/resumable", dependencies=[Depends(idempotency.resumable())])(handler)
    return TestClient(app)


def post(client: TestClient, key: str, path: str = "/at-most-once") -> Any:
    return client.post(path, headers={"Idempotency-Key": key}).raise_for_status()


def backends(database: Database) -> list[Any]:
    ours = "datname = current_database() AND backend_type = 'client backend' AND application_name <> 'test'"
    return database.execute(f"SELECT pid FROM pg_stat_activity WHERE {ours}")


@each_source
def test_connection_outlasts_a_quiet_time_but_not_a_minute(
    database: Database, source: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    def set_clock_ahead(seconds: int) -> None:
        monkeypatch.setattr("oncekey._drivers.pool.time", Mock(wraps=time, time=lambda: time.time() + seconds))

    # Look for no unknown outcomes, which would use the connection at any moment.
    monkeypatch.setattr(Store, "was_active", property(lambda _: False, lambda *_: None))
    with serve(database, source, sweep_interval=None) as client:
        post(client, "first")
        (kept,) = backends(database)
        set_clock_ahead(30)
        post(client, "second")
        assert backends(database) == [kept]
        set_clock_ahead(90)
        wait_until("the connection to close", lambda: not backends(database), timeout=30)


@pytest.mark.parametrize(("pool", "path"), [(NullPool, "/at-most-once"), (QueuePool, "/transactional")])
def test_connection_is_not_kept_with_null_pool_or_without_a_leased_claim(
    database: Database, pool: Any, path: str
) -> None:
    """Behind a pooler in session mode, a kept connection can take the slot that the application's requests need."""
    engine = create_engine(database.url("postgresql+psycopg"), poolclass=pool)

    def get_session() -> Iterator[Session]:
        with Session(engine) as session:
            yield session

    app, idempotency = FastAPI(), Idempotency(engine, scope=lambda: "alice")
    idempotency.init_app(app)
    app.post("/at-most-once", dependencies=[Depends(idempotency.at_most_once())])(unique)
    app.post("/transactional", dependencies=[Depends(idempotency.transactional(get_session))])(unique)
    with TestClient(app) as client:
        post(client, "key", path)
        engine.dispose()
        # The sweeps would keep a connection with the longer limit open forever.
        wait_until("the connection to close", lambda: not backends(database))


@each_source
def test_restart_under_a_kept_connection_loses_and_repeats_nothing(private_database: Database, source: str) -> None:
    """PostgreSQL restarts before the claim, before the record and before the replay."""
    calls = []

    def handler() -> str:
        calls.append(unique())
        crash_postgresql(private_database)
        return calls[-1]

    with serve(private_database, source, handler) as client:
        for path in ("/at-most-once", "/resumable"):
            responses = []
            for _ in ("first attempt", "retry"):
                assert backends(private_database)
                crash_postgresql(private_database)
                responses.append(post(client, path, path))
            assert [(each.json(), is_replay(each)) for each in responses] == [(calls[-1], False), (calls[-1], True)]
    assert len(calls) == 2


@each_source
def test_database_can_be_dropped_after_the_lifespan(database: Database, source: str) -> None:
    with serve(database, source) as client:
        post(client, "key")
        assert backends(database)
    Database("postgres", database.address).execute(f"DROP DATABASE {database.name}")


@each_source
def test_database_can_be_dropped_if_the_lifespan_ends_during_a_sweep(
    database: Database, source: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The list keeps the store alive, so that the garbage collector cannot close a forgotten connection."""
    stopped, shut_down = [], Store.shut_down
    monkeypatch.setattr(Store, "shut_down", lambda store: stopped.append(store) or shut_down(store))

    def run_lifespan() -> None:
        with serve(database, source):
            wait_for_sweep()

    with holding(database, "LOCK TABLE oncekey.idempotency_keys") as wait_for_sweep:
        lifespan = in_background(run_lifespan)
        wait_until("the shutdown", lambda: stopped)
    lifespan.result()
    Database("postgres", database.address).execute(f"DROP DATABASE {database.name}")
