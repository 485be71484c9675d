"""Listing and resolving unknown outcomes. `django/test_projects.py` has the tests for Django's connection and admin."""

import asyncio
import getpass
from collections.abc import Iterator
from contextlib import AsyncExitStack, ExitStack
from datetime import UTC, datetime, timedelta
from typing import Any
from uuid import UUID

import asyncpg
import psycopg
import pytest
from psycopg_pool import ConnectionPool
from sqlalchemy import Engine, NullPool, create_engine, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session, sessionmaker

import oncekey
from tests.support.docs import samples
from tests.support.harness import ROOT, Database, Route, Server, in_background, is_replay, problem, unique

GUIDE = ROOT / "docs/operations/unknown-outcomes.md"


@pytest.fixture
def engine(database: Database) -> Engine:
    return create_engine(database.url("postgresql+psycopg"), poolclass=NullPool)


def lose(database: Database, key: str, route: str = "/payments") -> UUID:
    """Leaves the record of a request whose process died an hour ago, and returns its ID."""
    claim = "oncekey.claim('alice', %s, sha256(''), route => %s, method => 'POST', path => '/path', lease => '5 min')"
    [(operation_id,)] = database.execute(f"SELECT operation_id FROM {claim}", key, route)
    database.pass_time(key, "1 hour")
    return operation_id


def replay(database: Database, key: str) -> tuple[Any, ...]:
    return database.execute("SELECT status, headers, body FROM oncekey.claim('alice', %s, sha256(''))", key)[0]


def operators(database: Database) -> list[tuple[str, str]]:
    columns = "entry #>> '{operator,name}', entry #>> '{operator,reason}'"
    return database.execute(f"SELECT {columns} FROM oncekey.idempotency_audit ORDER BY seq")


@pytest.fixture(scope="module", params=["sqlalchemy+asyncpg", "gunicorn"])
def server(request: pytest.FixtureRequest) -> Iterator[Server]:
    with Server.start(Database.create(), request.param) as server:
        yield server


def test_retry_after_a_crash_follows_the_resolution(server: Server) -> None:
    database, steps = server.database, "insert a, wait"
    keys = completed, failed = unique(), unique()
    with database.gate(), Server.start(database, server.kind) as doomed:
        for key in keys:
            in_background(doomed.post, "/at-most-once", key, steps)
            database.wait_for_record(key, "processing")
    route = Route(server, "/at-most-once")
    for key in keys:
        database.pass_time(key, "1 hour")
        assert problem(route.post(key, steps)) == (504, "outcome-unknown")

    first, second = oncekey.list_unknown(database.url())
    assert (first.route, first.method, first.path, first.cause) == (
        "/at-most-once",
        "POST",
        "/at-most-once",
        "owner lost",
    )
    response = {"status": 201, "body": {"id": 7}, "headers": {"Location": "/orders/7"}}
    assert oncekey.resolve(database.url(), first, "completed", **response, reason="order 7 exists")
    assert oncekey.resolve(database.url(), second, "failed", reason="no such order")

    retry = route.post(completed, steps)
    assert (retry.status_code, retry.json(), retry.headers["location"]) == (201, {"id": 7}, "/orders/7")
    assert (is_replay(retry), retry.headers["oncekey-operation-id"]) == (True, str(first.id))
    retry = route.post(failed, steps)
    assert (retry.status_code, is_replay(retry)) == (201, False)


def test_header_that_sql_has_stored_beyond_latin_1_is_percent_encoded(server: Server) -> None:
    key, route = unique(), Route(server, "/at-most-once")
    assert route.post(key, "return 500").status_code == 500
    server.database.execute(
        "SELECT oncekey.resolve(operation_id, claim_no, 'completed', 'exists', 'ada', 201, %s, '', 'default', "
        "recorded_at) FROM oncekey.list_unknown(include_errors => true)",
        '{"Location": "/заказы/7/?a=%20"}',
    )
    assert route.post(key, "return 500").headers["location"] == "/%D0%B7%D0%B0%D0%BA%D0%B0%D0%B7%D1%8B/7/?a=%20"


def test_payment_that_charged_and_then_raised_is_resolved(server: Server) -> None:
    database, key, steps = server.database, unique(), "insert charge, commit, crash"
    with Server.start(database, server.kind) as second:
        routes = Route(server, "/at-most-once"), Route(second, "/at-most-once")
        assert routes[0].post(key, steps).status_code == 500
        database.wait_for_record(key, "completed")
        retry = routes[1].post(key, steps)
        assert (retry.status_code, is_replay(retry)) == (500, True)

        assert oncekey.list_unknown(database.url()) == []
        [payment] = oncekey.list_unknown(database.url(), include_errors=True)
        assert (payment.status, payment.cause, payment.is_committed) == (500, "recorded 500", False)
        assert payment.recorded_at is not None
        assert payment.expires_at == payment.recorded_at + timedelta(hours=48)
        assert oncekey.resolve(database.url(), payment, "completed", status=201, body={"id": 7}, reason="it is paid")
        assert not oncekey.resolve(database.url(), payment, "failed", reason="another operator")
        for route in routes:
            retry = route.post(key, steps)
            assert (retry.status_code, retry.json(), is_replay(retry)) == (201, {"id": 7}, True)
    assert database.entries(key) == ["charge"]


def test_committed_error_cannot_become_failed(database: Database, engine: Engine) -> None:
    database.execute("SELECT oncekey.complete(claim, 500, '{}', '') FROM oncekey.claim('alice', 'k', sha256(''))")
    [operation] = oncekey.list_unknown(engine, include_errors=True)
    assert operation.is_committed
    with pytest.raises(ValueError, match="a retry would repeat those writes"):
        oncekey.resolve(engine, operation, "failed", reason="no such order")
    assert asyncio.run(oncekey.aresolve(database.url(), operation, "completed", status=409, reason="refunded"))
    assert replay(database, "k")[0] == 409


@pytest.mark.parametrize(
    "kind",
    [pytest.param("url", marks=pytest.mark.ci), "engine", "psycopg2", "session", "sessionmaker", "connection", "pool"],
)
def test_synchronous_database(database: Database, engine: Engine, kind: str) -> None:
    operation_id = lose(database, "k")
    with ExitStack() as stack:
        source = {
            "url": lambda: database.through_pgbouncer().url(),
            "engine": lambda: engine,
            "psycopg2": lambda: create_engine(database.url("postgresql+psycopg2"), poolclass=NullPool),
            "session": lambda: stack.enter_context(Session(engine)),
            "sessionmaker": lambda: sessionmaker(engine),
            "connection": lambda: stack.enter_context(psycopg.connect(database.url(), options="-c timezone=Japan")),
            "pool": lambda: stack.enter_context(ConnectionPool(database.url(), min_size=1)),
        }[kind]()
        [operation] = oncekey.list_unknown(source)
        assert (operation.id, operation.scope, operation.attempts) == (operation_id, "alice", 1)
        assert operation.started_at.tzinfo is UTC
        assert timedelta(hours=1) <= datetime.now(UTC) - operation.started_at < timedelta(hours=2)
        assert oncekey.resolve(source, operation, "completed", status=200, body=b"\x00", reason="it exists")
        assert replay(database, "k")[2] == b"\x00"
        assert oncekey.list_unknown(source) == []


@pytest.mark.parametrize("kind", ["url", "engine", "session", "asyncpg", "asyncpg pool", "psycopg"])
def test_asynchronous_database(database: Database, kind: str) -> None:
    async def open_source(stack: AsyncExitStack) -> Any:
        engine = create_async_engine(database.url("postgresql+asyncpg"), poolclass=NullPool)
        if kind == "session":
            return await stack.enter_async_context(AsyncSession(engine))
        if kind == "asyncpg":
            connection = await asyncpg.connect(database.url())
            stack.push_async_callback(connection.close)
            return connection
        if kind == "asyncpg pool":
            return await stack.enter_async_context(asyncpg.create_pool(database.url(), min_size=1))
        if kind == "psycopg":
            return await stack.enter_async_context(await psycopg.AsyncConnection.connect(database.url()))
        return database.url() if kind == "url" else engine

    async def check() -> None:
        async with AsyncExitStack() as stack:
            source = await open_source(stack)
            first, second = await oncekey.alist_unknown(source)
            with pytest.raises(ValueError, match=r'^the argument "status" must be between 200 and 599'):
                await oncekey.aresolve(source, first, "completed", status=99, reason="it exists")
            assert await oncekey.aresolve(source, first, "completed", status=201, body=[1], reason="it exists")
            assert await oncekey.aresolve(source, second, "failed", reason="no such order")
            assert (database.record("a"), database.record("b")) == ("completed", "failed")
            if kind != "url":
                with pytest.raises(oncekey.ConfigurationError, match=r"await oncekey\.alist_unknown"):
                    oncekey.list_unknown(source)

    lose(database, "a")
    lose(database, "b")
    asyncio.run(check())


def test_body_sets_the_default_content_type(database: Database, engine: Engine) -> None:
    for body, headers, expected_headers, expected_body in [
        (None, None, {}, b""),
        ({"id": 7}, None, {"content-type": "application/json"}, b'{"id": 7}'),
        ([], {"Link": ["</a>", "</b>"]}, {"content-type": "application/json", "link": ["</a>", "</b>"]}, b"[]"),
        ("Zoë \\x", None, {"content-type": "text/plain; charset=utf-8"}, "Zoë \\x".encode()),
        (b"\xff", None, {"content-type": "application/octet-stream"}, b"\xff"),
        ("<p>", {"Content-Type": "text/html"}, {"content-type": "text/html"}, b"<p>"),
    ]:
        key = unique()
        lose(database, key)
        [operation] = oncekey.list_unknown(engine)
        assert oncekey.resolve(engine, operation, "completed", status=201, body=body, headers=headers, reason="exists")
        assert replay(database, key) == (201, expected_headers, expected_body)


def test_invalid_resolution_changes_nothing(database: Database, engine: Engine) -> None:
    lose(database, "k")
    [operation] = oncekey.list_unknown(engine)
    for outcome, arguments, message in [
        ("completed", {}, "pass status"),
        ("failed", {"body": {"id": 7}}, "has no response"),
        ("released", {}, '"outcome" must be completed or failed'),
        ("failed", {"reason": ""}, '"reason" must be'),
        ("completed", {"status": 201, "headers": {"a": "b\nc: d"}}, '"headers" must be'),
        ("completed", {"status": 201, "headers": {"Location": "/заказы/7/"}}, "'Location' is not ASCII"),
        ("completed", {"status": 201, "body": "", "headers": {"Link": ["</a>", "</é>"]}}, "'Link' is not ASCII"),
        ("completed", {"status": 201, "headers": {"Content-Type": "a/b", "content-TYPE": "c/d"}}, "one Content-Type"),
        ("completed", {"status": 201, "body": "", "headers": {"content-type": ["a/b", "c/d"]}}, "one Content-Type"),
        ("completed", {"status": 201, "headers": {"Location": "/a", "location": ["/b"]}}, "one Location"),
        ("completed", {"status": 201, "headers": {"etag": ['"a"', '"b"']}}, "one ETag"),
    ]:
        with pytest.raises(ValueError, match=message):
            oncekey.resolve(engine, operation, outcome, **{"reason": "checked", **arguments})
    with pytest.raises(TypeError, match="not a UUID"):
        oncekey.resolve(engine, operation.id, "failed", reason="checked")
    assert (oncekey.list_unknown(engine), operators(database)) == ([operation], [])


def test_stale_resolution_changes_nothing(database: Database, engine: Engine) -> None:
    lose(database, "k")
    [stale] = oncekey.list_unknown(engine)
    assert oncekey.resolve(engine, stale, "failed", reason="first")
    assert not oncekey.resolve(engine, stale, "completed", status=200, reason="another operator")
    lose(database, "k")
    assert not oncekey.resolve(engine, stale, "failed", reason="an earlier attempt")
    [current] = oncekey.list_unknown(engine)
    assert oncekey.resolve(engine, current, "failed", reason="second", operator="ada")
    assert operators(database) == [(getpass.getuser(), "first"), ("ada", "second")]


def test_resolution_commits_with_an_open_transaction(database: Database, engine: Engine) -> None:
    lose(database, "k")
    [operation] = oncekey.list_unknown(engine)
    with Session(engine) as session:
        for end, state in [(session.rollback, "processing"), (session.commit, "failed")]:
            session.execute(text("SELECT 1"))
            assert oncekey.resolve(session, operation, "failed", reason="no such order")
            end()
            assert database.record("k") == state


def test_list_has_every_operation_in_order(database: Database, engine: Engine) -> None:
    claim = "oncekey.claim(number::text, 'k', sha256(''), lease => '1 minute')"
    database.execute(f"SELECT {claim} FROM generate_series(1, 2001) AS number")
    database.pass_time("k", "1 hour")
    database.execute("SELECT oncekey.sweep(1500)")
    assert [int(operation.scope) for operation in oncekey.list_unknown(engine)] == list(range(1, 2002))


def test_operation_remembers_its_namespace_and_schema(database: Database, engine: Engine) -> None:
    oncekey.install_schema(engine, schema="billing")
    database.execute("SELECT billing.claim('alice', 'k', sha256(''), namespace => 'shop', lease => '1 minute')")
    database.execute("UPDATE billing.idempotency_keys SET deadline = now()")
    assert oncekey.list_unknown(engine, namespace="shop") == oncekey.list_unknown(engine, schema="billing") == []
    [operation] = oncekey.list_unknown(engine, namespace="shop", schema="billing")
    assert not oncekey.resolve(engine, operation, "failed", reason="no such order", namespace="default")
    assert oncekey.resolve(engine, operation, "failed", reason="no such order")
    with pytest.raises(oncekey.ConfigurationError, match="the schema other is missing"):
        oncekey.list_unknown(engine, schema="other")


def test_role_needs_only_the_functions(database: Database) -> None:
    role = f"{database.name}_shop"
    database.execute(f"CREATE ROLE {role} LOGIN; GRANT USAGE ON SCHEMA oncekey TO {role}")
    url = database.url().replace("postgres@", f"{role}@")
    lose(database, "k")
    with pytest.raises(oncekey.ConfigurationError, match="GRANT EXECUTE"):
        oncekey.list_unknown(url)
    database.execute(f"GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA oncekey TO {role}")
    [operation] = oncekey.list_unknown(url)
    assert oncekey.resolve(url, operation, "completed", status=204, reason="it exists")
    assert len(operators(database)) == 1


def test_guide_lists_and_resolves(database: Database, engine: Engine, capsys: pytest.CaptureFixture[str]) -> None:
    operation_id = str(lose(database, "k"))
    listing, resolutions = samples(GUIDE, "In Python")
    exec(listing + resolutions.replace("ID FROM THE LOG", operation_id), {"engine": engine})
    assert capsys.readouterr().out.startswith(f"{operation_id} alice POST /path ")
    assert replay(database, "k") == (201, {"content-type": "application/json"}, b'{"id": 7}')


def test_resolve_needs_the_schema_of_this_release(database: Database, engine: Engine) -> None:
    """Version 1 would resolve a resumable operation as failed."""
    lose(database, "key")
    (operation,) = oncekey.list_unknown(engine)
    database.execute("CREATE OR REPLACE FUNCTION oncekey._schema_version() RETURNS integer RETURN 1")
    with pytest.raises(oncekey.ConfigurationError, match="missing or outdated; install it"):
        oncekey.resolve(engine, operation, "failed", reason="checked")
    assert operators(database) == []
