"""Fixtures. `cargo xtask test --only python` starts the PostgreSQL servers that they use."""

from collections.abc import Iterator

import pytest
from harness import Database, Route, Server

FASTAPI_DRIVERS = [
    "sqlalchemy+asyncpg",
    "sqlalchemy+psycopg",
    "sqlalchemy+psycopg2",
    "asyncpg",
    "psycopg",
    "psycopg-async",
]
DJANGO_SERVERS = ["gunicorn", "uvicorn"]


@pytest.fixture
def database() -> Database:
    """A new database with oncekey's schema and the table `entries`."""
    return Database.create()


@pytest.fixture(scope="session", params=DJANGO_SERVERS)
def django_server(request: pytest.FixtureRequest) -> Iterator[Server]:
    with Server.start(Database.create(), request.param) as server:
        yield server


@pytest.fixture(scope="session", params=FASTAPI_DRIVERS + DJANGO_SERVERS)
def server(request: pytest.FixtureRequest) -> Iterator[Server]:
    """Each test application in turn."""
    with Server.start(Database.create(), request.param) as server:
        yield server


@pytest.fixture(params=["at-most-once", "transactional"])
def mode(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest.fixture
def route(server: Server, mode: str) -> Route:
    """Each mode of each test application in turn."""
    return Route(server, f"/{mode}")


@pytest.fixture
def at_most_once(server: Server) -> Route:
    return Route(server, "/at-most-once")


@pytest.fixture
def transactional(server: Server) -> Route:
    return Route(server, "/transactional")
