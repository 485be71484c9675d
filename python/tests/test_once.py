"""`oncekey.once`, for queue consumers."""

import asyncio
import io
from collections.abc import Iterator
from contextlib import suppress
from datetime import timedelta
from functools import partial
from typing import Any

import asyncpg
import psycopg
import pytest
from harness import Database, in_background, wait_until
from prometheus_client import REGISTRY
from psycopg_pool import ConnectionPool
from sqlalchemy import Engine, create_engine, text
from sqlalchemy.ext.asyncio import create_async_engine
from sqlalchemy.orm import Session

import oncekey

INSERT = "INSERT INTO entries (tag, name) VALUES ('key', 'invoice')"
MESSAGE = {"scope": "billing", "key": "key"}


@pytest.fixture
def engine(database: Database) -> Iterator[Engine]:
    engine = create_engine(database.url("postgresql+psycopg"))
    yield engine
    engine.dispose()


def consume(engine: Engine, **options: Any) -> tuple[bool, Any]:
    with oncekey.once(engine, **MESSAGE, **options) as job:
        if not job.is_replay:
            with Session(engine) as session:
                job.result = {"id": session.scalar(text(f"{INSERT} RETURNING id"))}
                session.commit()
    return job.is_replay, job.result


def test_redeliveries_get_the_first_result(database: Database, engine: Engine) -> None:
    deliveries = [in_background(consume, engine, payload={"a": 1, "b": 2}) for _ in range(8)]
    assert sorted(delivery.result()[0] for delivery in deliveries) == [False] + [True] * 7
    assert consume(engine, payload={"b": 2.0, "a": 1}) == (True, {"id": 1})
    with pytest.raises(oncekey.KeyReusedError):
        consume(engine, payload=b"other")
    assert database.entries("key") == ["invoice"]


def test_options_apply_and_can_change_between_deliveries(engine: Engine) -> None:
    with pytest.raises(oncekey.ResponseError, match="exceeds 2 bytes"):
        consume(engine, max_response_size=2)
    assert consume(engine, payload={"a": 1, "sent_at": 1}, fingerprint_ignore=["/sent_at"])[0] is False
    assert consume(engine, payload={"a": 1, "sent_at": 2})[0] is True


@pytest.mark.parametrize("option", ["ttl", "duplicate_wait", "idle_timeout", "sweep_interval"])
def test_durations_are_limited_to_what_works(engine: Engine, option: str) -> None:
    longest = timedelta(days=36000 if option == "ttl" else 24)
    with pytest.raises(oncekey.ConfigurationError, match=f"{option} must be .* at most {longest.days} days"):
        consume(engine, **{option: longest + timedelta(seconds=1)})
    # Another schema keeps a long `sweep_interval` from postponing the sweeps of other tests.
    oncekey.install_schema(engine, schema="limits")
    assert consume(engine, schema="limits", **{option: longest})[0] is False


def test_block_that_ignores_is_replay_still_writes_once(database: Database, engine: Engine) -> None:
    seen = []
    for _ in range(2):
        with oncekey.once(engine, **MESSAGE), engine.begin() as connection:
            connection.execute(text(INSERT))
            oncekey.after_commit(lambda: seen.append(database.entries("key")))
    assert seen == [database.entries("key")] == [["invoice"]]


def test_exception_rolls_back_and_frees_the_key(database: Database, engine: Engine) -> None:
    def fail() -> None:
        with oncekey.once(engine, **MESSAGE):
            with engine.begin() as connection:
                connection.execute(text(INSERT))
            raise LookupError

    with pytest.raises(LookupError):
        fail()
    assert consume(engine)[0] is False
    assert database.entries("key") == ["invoice"]


def test_duplicate_waits_and_then_gives_up(engine: Engine) -> None:
    with oncekey.once(engine, **MESSAGE):
        impatient = in_background(consume, engine, duplicate_wait=timedelta(milliseconds=50))
        assert isinstance(impatient.exception(), oncekey.InProgressError)
        patient = in_background(consume, engine, duplicate_wait=timedelta(minutes=1))
        wait_until("the waiter", lambda: REGISTRY.get_sample_value("oncekey_waiters") == 1)
    assert patient.result() == (True, None)


def test_single_connection_cannot_commit_early(database: Database) -> None:
    with psycopg.connect(database.url()) as connection:

        def consume(*, commit: bool) -> None:
            with oncekey.once(connection, **MESSAGE):
                connection.execute(INSERT)
                if commit:
                    connection.execute("COMMIT")

        with pytest.raises(psycopg.errors.InvalidTransactionTermination):
            consume(commit=True)
        assert database.entries("key") == []
        consume(commit=False)
        consume(commit=False)
        assert database.entries("key") == ["invoice"]


def test_other_connection_of_a_psycopg_pool_is_refused(database: Database) -> None:
    """The key would commit without the row."""
    with ConnectionPool(database.url(), min_size=2) as pool, pool.connection() as connection:
        with (
            pytest.raises(oncekey.TransactionError, match="before the operation began"),
            oncekey.once(pool, **MESSAGE),
            suppress(oncekey.TransactionError),
        ):
            connection.execute(INSERT)
        assert database.count("oncekey.idempotency_keys") == 0
        with (
            pytest.raises(oncekey.TransactionError, match="not part of the operation"),
            oncekey.once(connection, **MESSAGE),
            pool.connection() as other,
        ):
            other.execute(INSERT)
        with oncekey.once(connection, **MESSAGE):
            connection.execute(INSERT)
    assert database.entries("key") == ["invoice"]


def test_other_connection_of_an_asyncpg_pool_is_refused(database: Database) -> None:
    """The row would commit without the key."""

    async def main() -> None:
        async with asyncpg.create_pool(database.url(), min_size=2) as pool, pool.acquire() as connection:
            prepared, row = await connection.prepare(INSERT), io.BytesIO(b"1\tkey\tinvoice\n")
            for source, write in [
                (pool, partial(connection.execute, INSERT)),
                (pool, prepared.fetch),
                (pool, partial(connection.copy_to_table, "entries", source=row)),
                (connection, partial(pool.execute, INSERT)),
            ]:
                with pytest.raises(oncekey.TransactionError, match="not part of the operation"):
                    async with oncekey.once(source, **MESSAGE):
                        await write()
            assert await connection.fetchval("SELECT count(*) FROM entries") == 0

    asyncio.run(main())


def test_callback_never_runs_before_the_callers_commit(database: Database) -> None:
    seen = []
    with psycopg.connect(database.url()) as connection:

        def consume() -> None:
            with oncekey.once(connection, **MESSAGE):
                connection.execute(INSERT)
                oncekey.after_commit(lambda: seen.append(database.entries("key")))

        connection.execute("SELECT 1")
        with pytest.raises(oncekey.TransactionError, match="already open"):
            consume()
        connection.commit()
        consume()
    assert seen == [["invoice"]]


@pytest.mark.parametrize("driver", ["asyncpg connection", "asyncpg pool", "psycopg connection", "sqlalchemy"])
def test_asynchronous_drivers(driver: str) -> None:
    database = Database.create(install=False)

    async def main() -> None:
        source = await {
            "asyncpg connection": asyncpg.connect,
            "asyncpg pool": lambda url: asyncpg.create_pool(url, min_size=1),
            "psycopg connection": psycopg.AsyncConnection.connect,
            "sqlalchemy": lambda _: asyncio.sleep(0, create_async_engine(database.url("postgresql+asyncpg"))),
        }[driver](database.url())
        await oncekey.ainstall_schema(source, schema="keys")
        for is_replay in (False, True):
            async with oncekey.once(source, **MESSAGE, schema="keys") as job:
                assert job.is_replay == is_replay
                if driver == "sqlalchemy":
                    async with source.begin() as connection:
                        await connection.execute(text(INSERT))
                else:
                    await source.execute(INSERT)
        await (source.dispose() if driver == "sqlalchemy" else source.close())

    asyncio.run(main())
    assert (database.entries("key"), database.count("keys.idempotency_keys")) == (["invoice"], 1)


def test_misuse_is_reported(engine: Engine) -> None:
    with pytest.raises(oncekey.ConfigurationError, match=r"not sqlalchemy\.orm\.session\.Session"):
        oncekey.once(Session(engine), **MESSAGE)
    with pytest.raises(ValueError, match="invalid character"):
        oncekey.once(engine, scope="billing", key="a b")
    with pytest.raises(TypeError, match="the key must be"):
        oncekey.once(engine, scope="billing", key=None)
    with oncekey.once(engine, **MESSAGE), pytest.raises(oncekey.ConfigurationError, match="inside another"):
        consume(engine)
    with pytest.raises(oncekey.OncekeyError, match="no operation is running"):
        oncekey.current_operation()
