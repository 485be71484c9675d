"""Fixtures for the applications that run in the test's own process."""

from collections.abc import Iterator

import pytest
from sqlalchemy import Engine, create_engine

from tests.support.harness import Database


@pytest.fixture(scope="module")
def shared_database() -> Database:
    return Database.create()


@pytest.fixture
def database(shared_database: Database) -> Database:
    """The module's database, emptied, which is quicker than a new one."""
    for table in ("entries", "oncekey.idempotency_keys", "oncekey.idempotency_steps"):
        shared_database.execute(f"DELETE FROM {table}")
    return shared_database


@pytest.fixture
def engine(database: Database) -> Iterator[Engine]:
    """It has a single connection, so a request fails if oncekey takes one too."""
    engine = create_engine(database.url("postgresql+psycopg"), pool_size=1, max_overflow=0)
    yield engine
    engine.dispose()
