"""A `JoiningSession` commits with the key, and its rollback undoes only its own writes (protocol rule Q16)."""

import asyncio
import sys
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext, suppress
from contextvars import copy_context
from functools import partial, wraps
from typing import Annotated, Any
from unittest.mock import Mock

import anyio
import httpx
import psycopg
import pytest
import sqlmodel
from fastapi import Depends, Header, HTTPException, Response
from sqlalchemy import Connection, Engine, event, func, insert, select, text
from sqlalchemy.exc import DBAPIError, IntegrityError
from sqlalchemy.ext.asyncio import async_scoped_session, async_sessionmaker, create_async_engine
from sqlalchemy.orm import Session, scoped_session, sessionmaker

import oncekey
from oncekey import TransactionError
from oncekey.sqlalchemy import JoiningSession, acommit_or_flush, commit_or_flush
from tests.support.fastapi_routes import post_all
from tests.support.harness import TIMEOUT, Database, is_replay, unique, wait_until
from tests.support.sessions import Order, Shop, Wallet

Factory = Callable[[], Session]

COUNT = select(func.count(Order.id))


def engine_of(shop: Shop) -> Engine:
    return getattr(shop.engine, "sync_engine", shop.engine)


@pytest.fixture
def sync_shop(shop_database: Database) -> Shop:
    return Shop(shop_database, is_async=False)


@pytest.fixture
def async_shop(shop_database: Database) -> Shop:
    return Shop(shop_database, is_async=True)


def place(units: Factory, order_id: int | None = None, **then: Any) -> None:
    with units() as unit:
        unit.add(Order(id=order_id))
        commit_or_flush(unit, **then)


async def aplace(shop: Shop, order_id: int | None = None) -> None:
    async with async_sessionmaker(shop.engine, sync_session_class=JoiningSession)() as unit:
        unit.add(Order(id=order_id))
        await acommit_or_flush(unit)


def assert_refused(shop: Shop, message: str) -> None:
    with pytest.raises(TransactionError, match=message):
        shop.post()
    assert (shop.orders(), shop.database.record("key")) == ([], None)


# Committing with the key


@pytest.mark.parametrize("failure", ["exception", "lost connection"])
def test_retry_after_a_failure_places_one_order(shop: Shop, units: Factory, failure: str) -> None:
    failures = [failure]

    def handler(db: Session) -> None:
        place(units)
        if failures and failures.pop() == "exception":
            raise HTTPException(500)
        if failure == "lost connection" and not killed:
            event.listen(db.connection(), "commit", kill)

    def kill(connection: Connection) -> None:
        killed.append(connection.scalar(text("SELECT pg_backend_pid()")))
        shop.database.execute("SELECT pg_terminate_backend(%s, 60000)", killed[0])

    killed: list[int] = []
    shop.serve(handler)
    assert (shop.post().status_code >= 500, shop.orders()) == (True, [])
    assert (shop.post().status_code, is_replay(shop.post()), len(shop.orders())) == (200, True, 1)


def test_session_is_plain_outside_the_transaction(shop: Shop, units: Factory) -> None:
    shop.run_job(lambda _: place(units, 1))
    task = shop.background_task(lambda _: place(units, 3))
    before = Depends(shop.adapt(lambda _: place(units, 2)))
    shop.serve(lambda _: (place(units, 4), Response(status_code=402))[1], before, task, shop.transactional)
    assert (shop.post().status_code, shop.orders()) == (402, [1, 2, 3])


def test_sqlmodel_session_can_join(shop: Shop) -> None:
    class Joining(JoiningSession, sqlmodel.Session):
        pass

    def handler(_: Session) -> Response:
        with Joining(engine_of(shop)) as unit:
            unit.exec(sqlmodel.select(Wallet)).one().balance = 0
            commit_or_flush(unit)
        return Response(status_code=402)

    shop.serve(handler)
    assert (shop.post().status_code, shop.balance()) == (402, 1000)


def test_get_db_can_use_the_same_factory(shop: Shop, units: Factory) -> None:
    shop.sessions = async_sessionmaker(shop.engine, sync_session_class=JoiningSession) if shop.is_async else units
    shop.serve(lambda db: (db.add(Order(id=1)), commit_or_flush(db), place(units, 2))[2])
    assert (shop.post().status_code, shop.orders()) == (200, [1, 2])


def test_concurrent_withdrawals_see_the_locked_balance(shop: Shop, units: Factory) -> None:
    """Authentication has loaded the wallet into the route's session, where `FOR UPDATE` would not refresh it."""

    def withdraw(_: Session) -> None:
        with units() as unit:
            unit.get_one(Wallet, 1, with_for_update=True).balance -= 10
            commit_or_flush(unit)

    shop.serve(withdraw, Depends(shop.adapt(lambda db: db.get_one(Wallet, 1))), shop.transactional)
    assert (asyncio.run(post_all(shop.app, [unique() for _ in range(10)])), shop.balance()) == ({200}, 900)


def test_route_may_change_its_objects_after_a_units_commit(shop: Shop, units: Factory) -> None:
    def handler(db: Session) -> None:
        place(units, 1)
        db.get_one(Wallet, 1).balance = 5

    shop.serve(handler)
    assert (shop.post().status_code, shop.orders(), shop.balance()) == (200, [1], 5)


@pytest.mark.parametrize("source", ["engine", "sessionmaker", "joining sessionmaker"])
def test_session_joins_once(sync_shop: Shop, source: str) -> None:
    units, sent = sessionmaker(sync_shop.engine, class_=JoiningSession), Mock()
    database = {"engine": sync_shop.engine, "sessionmaker": sync_shop.sessions, "joining sessionmaker": units}[source]
    attempt = Mock(side_effect=[LookupError, None])
    for _ in range(3):
        with suppress(LookupError):
            oncekey.once(database, lambda _: (place(units, then=sent), attempt()), scope="a", key="b")
    assert (len(sync_shop.orders()), sent.call_count) == (1, 1)


def test_session_joins_a_step(sync_shop: Shop) -> None:
    units, attempt = sessionmaker(sync_shop.engine, class_=JoiningSession), Mock(side_effect=[HTTPException(500), None])

    def handler(db: Session) -> None:
        oncekey.current_operation().step("order", db, lambda _: (place(units), attempt()))

    sync_shop.serve(handler, Depends(sync_shop.idempotency.resumable()))
    assert ([sync_shop.post().status_code for _ in range(2)], len(sync_shop.orders())) == ([500, 200], 1)


def test_failed_once_in_a_route_undoes_its_units(sync_shop: Shop) -> None:
    units, sent = sessionmaker(sync_shop.engine, class_=JoiningSession), Mock()

    def handler(db: Session) -> None:
        place(units, 1)
        with suppress(ZeroDivisionError):
            oncekey.once(db, lambda _: (place(units, 2, then=sent), 1 / 0), scope="a", key="b", join=True)
        oncekey.once(db, lambda _: place(units, 3), scope="a", key="c", join=True)

    sync_shop.serve(handler)
    assert (sync_shop.post().status_code, sync_shop.orders(), sent.call_count) == (200, [1, 3], 0)


def test_once_on_the_same_factory_commits_with_its_own_key(sync_shop: Shop) -> None:
    units = sessionmaker(sync_shop.engine, class_=JoiningSession)

    def handler(_: Session) -> None:
        place(units, 1)
        oncekey.once(units, lambda db: (db.add(Order(id=2)), place(units, 3)), scope="a", key="b")
        raise HTTPException(500)

    sync_shop.serve(handler)
    assert ([sync_shop.post().status_code for _ in range(2)], sync_shop.orders()) == ([500, 500], [2, 3])


def test_asynchronous_registry_joins(async_shop: Shop) -> None:
    factory = async_sessionmaker(async_shop.engine, sync_session_class=JoiningSession)
    registry = async_scoped_session(factory, asyncio.current_task)

    @async_shop.app.post("/", dependencies=[async_shop.transactional])
    async def handler(status: int) -> Response:
        registry.add(Order(id=status))
        await acommit_or_flush(registry)
        await registry.remove()
        return Response(status_code=status)

    for status in (201, 402):
        assert async_shop.client.post(f"/?status={status}").status_code == status
    assert async_shop.orders() == [201]


@pytest.mark.parametrize("write", ["object", "statement", "change"])
@pytest.mark.parametrize(("is_thread_local", "is_protected"), [(True, True), (True, False), (False, True)])
def test_requests_that_write_through_one_open_session_both_fail(
    async_shop: Shop, write: str, is_thread_local: bool, is_protected: bool
) -> None:
    """Either request could otherwise get a 200 for a write that the other one undoes."""
    shop, has_written, may_commit = async_shop, asyncio.Event(), asyncio.Event()
    units = sessionmaker(engine_of(shop), class_=JoiningSession)
    registry = scoped_session(units)
    unit = registry() if is_thread_local else units()

    @shop.app.post("/first", dependencies=[shop.transactional])
    async def first(db: shop.Db) -> None:
        await db.run_sync(lambda _: unit.execute(insert(Order)))
        has_written.set()
        await may_commit.wait()
        await db.run_sync(lambda _: commit_or_flush(unit))

    def second(_: Session) -> None:
        with unit:
            if write == "object":
                unit.add(Order())
            elif write == "statement":
                unit.execute(insert(Order))
            else:
                unit.get_one(Wallet, 1).balance -= 1
            commit_or_flush(unit)

    async def post_both() -> None:
        async with httpx.AsyncClient(transport=httpx.ASGITransport(shop.app), base_url="http://shop") as client:
            request = asyncio.create_task(client.post("/first"))
            await has_written.wait()
            results = await asyncio.gather(client.post("/"), return_exceptions=True)
            may_commit.set()
            results += await asyncio.gather(request, return_exceptions=True)
        assert ["another request" in str(result) for result in results] == [True, True], results

    shop.serve(second, shop.transactional if is_protected else Depends(lambda: None))
    asyncio.run(post_both())
    assert (shop.orders(), shop.balance()) == ([], 1000)


def test_session_that_has_only_read_in_a_failed_operation_can_add_in_the_next(sync_shop: Shop) -> None:
    unit = JoiningSession(sync_shop.engine)

    def work(_: object, order_id: int) -> None:
        unit.add(Order(id=order_id))
        commit_or_flush(unit)
        unit.scalar(COUNT)
        if order_id == 1:
            raise ZeroDivisionError

    with pytest.raises(ZeroDivisionError):
        oncekey.once(sync_shop.engine, work, 1, scope="jobs", key="a")
    oncekey.once(sync_shop.engine, work, 2, scope="jobs", key="b")
    assert sync_shop.orders() == [2]


def test_thread_without_the_context_may_read_through_a_thread_local_session(sync_shop: Shop) -> None:
    registry = scoped_session(sessionmaker(sync_shop.engine, class_=JoiningSession))

    def handler(_: Session) -> int:
        with registry() as unit, ThreadPoolExecutor() as threads:
            unit.add(order := Order(id=7))
            commit_or_flush(unit)
            unit.scalar(COUNT)
            return threads.submit(lambda: order.id).result()

    sync_shop.serve(handler)
    assert (sync_shop.post().json(), sync_shop.orders()) == (7, [7])


def test_thread_local_session_that_each_service_closes_joins(sync_shop: Shop) -> None:
    registry = scoped_session(sessionmaker(sync_shop.engine, class_=JoiningSession))
    sync_shop.serve(lambda _: place(registry))
    assert [is_replay(sync_shop.post()) for _ in range(2)] == [False, True]
    assert sync_shop.orders() == [1]


def test_joined_session_may_be_passed_to_a_thread_without_the_context(sync_shop: Shop) -> None:
    def handler(_: Session) -> None:
        with JoiningSession(sync_shop.engine) as unit, ThreadPoolExecutor() as threads:
            unit.scalar(COUNT)
            threads.submit(unit.execute, insert(Order)).result()
            commit_or_flush(unit)

    sync_shop.serve(handler)
    assert (sync_shop.post().status_code, sync_shop.orders()) == (200, [1])


def test_session_still_joins_after_the_handler_has_called_another_route(async_shop: Shop) -> None:
    async_shop.app.post("/inner", dependencies=[async_shop.transactional])(async_shop.adapt(lambda _: None))

    @async_shop.app.post("/", dependencies=[async_shop.transactional])
    async def handler() -> None:
        async with httpx.AsyncClient(transport=httpx.ASGITransport(async_shop.app), base_url="http://shop") as client:
            (await client.post("/inner")).raise_for_status()
        await aplace(async_shop)
        raise HTTPException(500)

    assert (async_shop.post().status_code, async_shop.orders()) == (500, [])


@pytest.mark.parametrize("kind", [JoiningSession, Session])
def test_session_may_copy_the_info_of_the_routes_session(shop: Shop, kind: type[Session]) -> None:
    def handler(db: Session) -> None:
        db.info["tenant"] = "acme"
        with kind(engine_of(shop)) as unit:
            unit.info.update(db.info)
            unit.add(Order(id=1))
            commit_or_flush(unit)
            assert unit.info == {"tenant": "acme"}

    shop.serve(handler)
    assert (shop.post().status_code, shop.orders()) == (200, [1])


def test_sessions_may_clear_their_info(shop: Shop, units: Factory) -> None:
    def handler(db: Session) -> None:
        with units() as unit:
            for order_id, session in enumerate([unit, db]):
                session.execute(insert(Order).values(id=order_id))
                session.info.clear()
                commit_or_flush(session)

    shop.serve(handler)
    assert (shop.post().status_code, is_replay(shop.post()), shop.orders()) == (200, True, [0, 1])


# Rollbacks, and nested units


def test_rollback_undoes_only_the_units_writes(shop: Shop, units: Factory) -> None:
    def handler(db: Session) -> None:
        db.execute(insert(Order).values(id=1))
        with units() as unit:
            unit.execute(insert(Order).values(id=2))
            assert db.scalar(COUNT) == 2
        with pytest.raises(IntegrityError):
            place(units, 1)
        place(units, 3)

    shop.serve(handler)
    assert (shop.post().status_code, shop.orders()) == (200, [1, 3])


@pytest.mark.parametrize(("commits", "orders"), [(True, [1, 2, 3]), (False, [1, 2])])
@pytest.mark.parametrize("is_locking", [True, False])
def test_unit_that_has_only_read_can_call_others(
    shop: Shop, units: Factory, is_locking: bool, commits: bool, orders: list[int]
) -> None:
    def handler(db: Session) -> None:
        with units() as outer:
            outer.get_one(Wallet, 1, with_for_update=is_locking or None)
            place(units, 1)
            db.execute(insert(Order).values(id=2))
            outer.execute(insert(Order).values(id=3))
            if commits:
                commit_or_flush(outer)

    shop.serve(handler)
    assert (shop.post().status_code, shop.orders()) == (200, orders)


@pytest.mark.parametrize("write", ["INSERT INTO orders VALUES (1)", "SELECT add_first_order()"])
@pytest.mark.parametrize("is_outer", [True, False])
def test_rollback_that_cannot_separate_two_writes_fails(shop: Shop, units: Factory, write: str, is_outer: bool) -> None:
    shop.database.execute(
        "CREATE OR REPLACE FUNCTION add_first_order() RETURNS void LANGUAGE sql AS 'INSERT INTO orders VALUES (1)'"
    )
    first, second = [write, "INSERT INTO orders VALUES (2)"][:: 1 if is_outer else -1]

    def handler(db: Session) -> None:
        with units() as outer:
            outer.execute(text(first))
            db.execute(text(second))

    shop.serve(handler)
    assert_refused(shop, "a rollback would have undone")


def test_rollback_does_not_silently_release_the_routes_lock(shop: Shop, units: Factory) -> None:
    def handler(db: Session) -> None:
        with units() as unit:
            unit.execute(insert(Order))
            db.get_one(Wallet, 1, with_for_update=True)

    shop.serve(handler)
    assert_refused(shop, "a rollback would have undone")


def test_write_on_the_raw_connection_is_not_lost_with_a_unit(shop: Shop, units: Factory) -> None:
    def handler(db: Session) -> None:
        connection = db.connection()
        with units() as unit:
            unit.scalar(COUNT)
            connection.execute(insert(Order))

    shop.serve(handler)
    assert_refused(shop, "raw `connection")


def test_many_units_do_not_nest_the_transaction(shop: Shop, units: Factory) -> None:
    def handler(db: Session) -> int:
        with units() as outer:
            for _ in range(10):
                outer.scalar(COUNT)
                with units() as reader:
                    reader.scalar(COUNT)
                place(units)
        query = "SELECT count(*) FROM pg_locks WHERE pid = pg_backend_pid() AND locktype = 'transactionid'"
        return db.scalar(text(query))

    shop.serve(handler)
    assert (shop.post().json(), len(shop.orders())) == (1, 10)


def test_exception_through_nested_units_keeps_its_status(shop: Shop, units: Factory) -> None:
    def handler(_: Session) -> None:
        with units() as outer:
            outer.execute(insert(Order))
            place(units)
            raise HTTPException(409)

    shop.serve(handler)
    assert (shop.post().status_code, is_replay(shop.post()), shop.orders()) == (409, True, [])


@pytest.mark.parametrize("swallows", [True, False])
def test_concurrent_units_fail(async_shop: Shop, swallows: bool) -> None:
    @async_shop.app.post("/", dependencies=[async_shop.transactional])
    async def handler() -> None:
        await asyncio.gather(*(aplace(async_shop) for _ in range(3)), return_exceptions=swallows)

    with async_shop.client:
        assert_refused(async_shop, "strictly nested")


def test_outer_unit_cannot_end_before_an_inner_one(shop: Shop, units: Factory) -> None:
    def handler(_: Session) -> None:
        with units() as first, units() as second:
            first.execute(insert(Order))
            second.execute(insert(Order))
            with suppress(TransactionError):
                commit_or_flush(first)

    shop.serve(handler)
    assert_refused(shop, "strictly nested")


# Sessions from dependencies


def held_by_dependency(shop: Shop, units: Factory, held: list[Session]) -> Any:
    """Returns a dependency whose session reads before the handler, and commits after the response."""

    def provide(_: Session) -> Iterator[None]:
        with units() as unit:
            unit.scalar(COUNT)
            held.append(unit)
            yield
            commit_or_flush(unit)

    return shop.dependency(provide)


@pytest.mark.parametrize(("status", "orders"), [(201, [1, 2]), (402, [])])
def test_unit_that_has_only_read_may_stay_open(shop: Shop, units: Factory, status: int, orders: list[int]) -> None:
    """With a synchronous session, the key is claimed inside the unit's savepoint, and must survive its rollback."""
    held: list[Session] = []

    def handler(db: Session) -> Response:
        held[0].execute(insert(Order).values(id=3))
        held[0].rollback()
        held[0].add(order := Order(id=1))
        commit_or_flush(held[0])
        held[0].refresh(order)
        db.add(Order(id=2))
        return Response(status_code=status)

    shop.serve(handler, shop.transactional, held_by_dependency(shop, units, held))
    assert (shop.post().status_code, is_replay(shop.post()), shop.orders()) == (status, True, orders)


@pytest.mark.parametrize("words", ["auto-update", "a; b", "wait for update"])
def test_words_in_a_literal_are_neither_a_write_nor_a_lock(shop: Shop, units: Factory, words: str) -> None:
    held: list[Session] = []
    query = text(f"SELECT '{words}'")

    def handler(db: Session) -> None:
        with units() as abandoned:
            abandoned.execute(insert(Order).values(id=2))
            db.execute(query)
        place(units, 1)
        held[0].execute(query)

    shop.serve(handler, shop.transactional, held_by_dependency(shop, units, held))
    assert (shop.post().status_code, shop.orders()) == (200, [1])


@pytest.mark.parametrize("is_flushed", [True, False])
@pytest.mark.parametrize("is_early", [True, False])
def test_commit_after_the_response_is_refused(shop: Shop, units: Factory, is_early: bool, is_flushed: bool) -> None:
    held: list[Session] = []
    dependencies = [shop.transactional, held_by_dependency(shop, units, held)][:: -1 if is_early else 1]

    def handler(_: Session) -> None:
        held[0].scalar(COUNT)
        held[0].execute(insert(Order)) if is_flushed else held[0].add(Order())

    shop.serve(handler, *dependencies)
    assert_refused(shop, "before oncekey did" if is_early else "neither committed nor rolled back")


# Mistakes


def test_plain_commit_is_refused(shop: Shop, units: sessionmaker[JoiningSession]) -> None:
    def handler(_: Session) -> None:
        with suppress(TransactionError), units.begin() as unit:
            unit.add(Order())

    shop.serve(handler)
    assert_refused(shop, "commit_or_flush")


def test_refusal_of_a_begin_block_names_the_edit(shop: Shop, units: sessionmaker[JoiningSession]) -> None:
    def handler(_: Session) -> None:
        with units.begin() as unit:
            unit.add(Order())

    shop.serve(handler)
    assert_refused(shop, r"`begin\(\)` block.*the last statement of the block")


def test_begin_block_may_end_with_commit_or_flush(shop: Shop, units: sessionmaker[JoiningSession]) -> None:
    def handler(_: Session) -> None:
        with units.begin() as unit:
            unit.add(Order(id=1))
            commit_or_flush(unit)

    shop.serve(handler)
    assert (shop.post().status_code, shop.orders()) == (200, [1])


def test_transaction_of_another_driver_is_refused(sync_shop: Shop) -> None:
    units = sessionmaker(sync_shop.engine, class_=JoiningSession)
    with psycopg.connect(sync_shop.database.url()) as connection:
        with pytest.raises(TransactionError, match="only a session or a connection of SQLAlchemy"):
            oncekey.once(connection, lambda _: place(units), scope="a", key="b")
        assert (sync_shop.orders(), oncekey.once(connection, lambda _: "ran", scope="a", key="b")) == ([], "ran")


def test_other_engine_is_refused(shop: Shop) -> None:
    other = engine_of(shop).execution_options(schema_translate_map={None: "tenant"})
    shop.serve(lambda _: place(lambda: JoiningSession(other)))
    assert_refused(shop, "the same engine")


def test_other_schema_is_refused(shop: Shop, units: Factory) -> None:
    shop.serve(lambda _: units().connection(execution_options={"schema_translate_map": {None: "tenant"}}))
    assert_refused(shop, "the same schema_translate_map")


def test_get_bind_that_bypasses_joining_is_refused(shop: Shop) -> None:
    class Routing(JoiningSession):
        def get_bind(self, *_: Any, **__: Any) -> Engine:
            return engine_of(shop)

    shop.serve(lambda _: place(Routing))
    assert_refused(shop, "its own connection")


# Callbacks, listeners and settings


@pytest.mark.parametrize("status", [201, 402])
def test_then_and_after_commit_wait_for_the_real_commit(shop: Shop, units: Any, status: int) -> None:
    order, seen = Order(id=1), []
    event.listen(units, "before_commit", lambda unit: unit.add(Order(id=2)))
    event.listen(units, "after_commit", lambda _: seen.append(("listener", order.id, shop.orders())))

    def handler(_: Session) -> Response:
        with units() as unit:
            unit.add(order)
            commit_or_flush(unit, then=lambda: seen.append(("then", order.id, shop.orders())))
        return Response(status_code=status)

    shop.serve(handler)
    assert shop.post().status_code == status
    assert seen == ([("listener", 1, [1, 2]), ("then", 1, [1, 2])] if status == 201 else [])


@pytest.mark.parametrize("expires", [True, False])
@pytest.mark.parametrize("last_step", ["read", "abandoned write", "failed write"])
def test_callbacks_read_what_was_committed_despite_a_rollback(
    shop: Shop, units: Any, expires: bool, last_step: str
) -> None:
    def handler(_: Session) -> None:
        with units(expire_on_commit=expires) as unit:
            wallet = unit.get_one(Wallet, 1)
            for balance in (900, 800, 800):
                wallet.balance = balance
                commit_or_flush(unit, then=lambda: seen.append((wallet.id, wallet.balance)))
            unit.refresh(wallet)
            if last_step != "read":
                wallet.balance = 1 if last_step == "abandoned write" else None
                with suppress(IntegrityError):
                    unit.flush()
            unit.rollback()

    seen = []
    shop.serve(handler)
    assert (shop.post().status_code, shop.balance(), seen) == (200, 800, [(1, 900), (1, 800), (1, 800)])


def test_callback_reads_a_collection_that_has_grown_since_an_earlier_commit(shop: Shop, units: Any) -> None:
    def handler(_: Session) -> None:
        with units(expire_on_commit=False) as unit:
            wallet = unit.get_one(Wallet, 1)
            for order_id in (1, 2):
                wallet.orders.append(Order(id=order_id))
                commit_or_flush(unit, then=lambda: seen.append(len(wallet.orders)))
            unit.scalar(COUNT)
            unit.rollback()

    seen = []
    shop.serve(handler)
    assert (shop.post().status_code, seen) == (200, [1, 2])


@pytest.mark.parametrize(("commits", "tenant"), [(True, "unit"), (False, "route")])
def test_set_local_outlasts_only_a_unit_that_commits(shop: Shop, units: Any, commits: bool, tenant: str) -> None:
    select_tenant = "SELECT set_config('app.tenant', 'unit', true)"
    event.listen(units, "after_begin", lambda _, __, connection: connection.exec_driver_sql(select_tenant))

    def handler(db: Session) -> str:
        db.execute(text("SET LOCAL app.tenant = 'route'"))
        with units() as unit:
            unit.execute(insert(Order))
            if commits:
                commit_or_flush(unit)
        return db.scalar(text("SHOW app.tenant"))

    shop.serve(handler)
    assert shop.post().json() == tenant


# Faults


def test_deadlock_victims_conflict_is_not_replayed(sync_shop: Shop) -> None:
    """Its earlier unit has called `commit_or_flush`, but that write does not survive."""
    shop, units = sync_shop, sessionmaker(sync_shop.engine, class_=JoiningSession)
    shop.database.execute("INSERT INTO wallets VALUES (2, 1000)")
    both_locked, first_attempts = threading.Barrier(2), {1, 2}

    @shop.app.post("/", dependencies=[shop.transactional])
    def transfer(db: shop.Db, idempotency_key: Annotated[int, Header()]) -> None:
        db.execute(text("SET LOCAL deadlock_timeout = '10ms'"))
        with units() as unit:
            unit.get_one(Wallet, idempotency_key).balance -= 10
            commit_or_flush(unit)
        if idempotency_key in first_attempts:
            first_attempts.remove(idempotency_key)
            both_locked.wait(TIMEOUT)
        try:
            with units() as unit:
                unit.execute(text("UPDATE wallets SET balance = balance + 1 WHERE id <> :id"), {"id": idempotency_key})
                commit_or_flush(unit)
        except DBAPIError:
            raise HTTPException(409) from None

    assert asyncio.run(post_all(shop.app, ["1", "2"])) == {200, 409}
    assert [shop.post({"Idempotency-Key": key}).status_code for key in "12"] == [200, 200]
    assert shop.database.execute("SELECT balance FROM wallets") == [(991,), (991,)]


def test_def_handler_that_outlives_its_request_commits_nothing(
    sync_shop: Shop, monkeypatch: pytest.MonkeyPatch
) -> None:
    shop, units = sync_shop, sessionmaker(sync_shop.engine, class_=JoiningSession)
    has_written, has_timed_out, errors = threading.Event(), threading.Event(), []

    def handler(_: Session) -> None:
        with units() as unit:
            unit.execute(insert(Order))
            has_written.set()
            has_timed_out.wait(TIMEOUT)
            for work in (lambda: unit.execute(insert(Order)), lambda: commit_or_flush(unit), lambda: place(units)):
                try:
                    work()
                    errors.append(None)
                except Exception as error:
                    errors.append(type(error))

    async def time_out() -> None:
        request = asyncio.create_task(post_all(shop.app, ["key"]))
        await asyncio.to_thread(has_written.wait, TIMEOUT)
        request.cancel()
        await asyncio.wait([request])
        has_timed_out.set()
        await asyncio.to_thread(wait_until, "the handler to end", lambda: len(errors) == 3)

    # Since anyio 4.17, a cancelled request would otherwise wait for the thread.
    monkeypatch.setattr(anyio.to_thread, "run_sync", partial(anyio.to_thread.run_sync, abandon_on_cancel=True))
    shop.serve(handler)
    asyncio.run(time_out())
    assert errors == [TransactionError] * 3
    assert (shop.orders(), shop.database.record("key"), shop.database.open_transactions()) == ([], None, 0)


@pytest.mark.parametrize("is_route", [True, False])
@pytest.mark.parametrize("has_child", [False, True])
def test_leftover_task_cannot_commit_half_an_operation(async_shop: Shop, is_route: bool, has_child: bool) -> None:
    tasks, has_failed = [], asyncio.Event()

    async def place_later() -> None:
        await has_failed.wait()
        await (asyncio.shield(aplace(async_shop)) if has_child else aplace(async_shop))

    async def fail(_: object = None) -> None:
        tasks.append(asyncio.create_task(place_later()))
        raise LookupError

    async def run() -> None:
        call_once = partial(oncekey.aonce, async_shop.engine, fail, scope="a", key="b")
        with pytest.raises(LookupError):
            await (post_all(async_shop.app, ["key"]) if is_route else call_once())
        has_failed.set()
        with pytest.raises(TransactionError, match="rolled back"):
            await tasks[0]

    async def handler() -> None:
        await fail()

    async_shop.app.post("/", dependencies=[async_shop.transactional])(handler)
    asyncio.run(run())
    assert async_shop.orders() == []


@pytest.mark.skipif(sys.version_info < (3, 12), reason="oncekey needs `Task.get_context` to tell the tasks apart")
def test_scheduler_that_inherits_a_failed_handlers_context_still_writes(async_shop: Shop) -> None:
    contexts = []

    @async_shop.app.post("/", dependencies=[async_shop.transactional])
    async def fail() -> None:
        await aplace(async_shop, 1)
        contexts.append(copy_context())
        raise HTTPException(402)

    async def run() -> None:
        await post_all(async_shop.app, ["key"])
        await asyncio.create_task(aplace(async_shop, 2), context=contexts[0])

    asyncio.run(run())
    assert async_shop.orders() == [2]


def test_leftover_task_cannot_write_after_it_has_lost_its_lock(async_shop: Shop) -> None:
    tasks, has_locked, has_committed = [], asyncio.Event(), asyncio.Event()

    async def charge() -> None:
        async with async_sessionmaker(async_shop.engine, sync_session_class=JoiningSession)() as unit:
            wallet = await unit.get_one(Wallet, 1, with_for_update=True)
            has_locked.set()
            await has_committed.wait()
            wallet.balance -= 10
            with pytest.raises(TransactionError, match="lost its lock"):
                await acommit_or_flush(unit)
            await unit.rollback()
            unit.add(Order(id=1))
            await acommit_or_flush(unit)

    @async_shop.app.post("/", dependencies=[async_shop.transactional])
    async def handler() -> None:
        tasks.append(asyncio.create_task(charge()))
        await has_locked.wait()

    async def run() -> None:
        await post_all(async_shop.app, ["key"])
        has_committed.set()
        await tasks[0]

    asyncio.run(run())
    assert (async_shop.balance(), async_shop.orders()) == (1000, [1])


def test_rollback_during_another_tasks_statement_leaves_the_pool_usable(async_shop: Shop) -> None:
    engine = create_async_engine(async_shop.engine.url, pool_size=1, max_overflow=0)
    async_shop.sessions = async_sessionmaker(engine, sync_session_class=JoiningSession)

    async def read() -> None:
        async with async_shop.sessions() as unit:
            await unit.get(Wallet, 1)

    @async_shop.app.post("/", dependencies=[async_shop.transactional])
    async def handler(db: async_shop.Db) -> None:
        await db.execute(insert(Order).values(id=1))
        await asyncio.gather(read(), read())

    async def run() -> None:
        with pytest.raises(TransactionError, match="strictly nested"):
            await post_all(async_shop.app, ["key"])
        async with async_shop.sessions() as db:
            db.add(Order(id=2))
            await db.commit()

    async def run_and_disconnect() -> None:
        try:
            await run()
        finally:
            await engine.dispose()

    asyncio.run(run_and_disconnect())
    assert async_shop.orders() == [2]


@pytest.mark.parametrize("status", [200, 503])
@pytest.mark.parametrize("write", ["attribute", "delete", "bulk", "connection", "none"])
def test_session_of_the_authentication_commits_nothing_after_its_yield(
    sync_shop: Shop, write: str, status: int
) -> None:
    def authenticate() -> Iterator[tuple[Session, Wallet]]:
        with sessionmaker(sync_shop.engine, class_=JoiningSession)() as session:
            yield session, session.get_one(Wallet, 1)
            session.commit()

    @sync_shop.app.post("/", dependencies=[Depends(authenticate), sync_shop.transactional])
    def handler(user: Annotated[Any, Depends(authenticate)]) -> Response:
        session, wallet = user
        if write == "attribute":
            wallet.balance -= 10
        elif write == "delete":
            session.delete(wallet)
        elif write == "bulk":
            session.bulk_save_objects([Order(id=1)])
        elif write == "connection":
            session.connection().execute(insert(Order))
        else:
            session.scalar(COUNT)
        return Response(status_code=status)

    with nullcontext() if write == "none" else pytest.raises(TransactionError, match="before oncekey did"):
        assert sync_shop.post().status_code == status
    assert (sync_shop.balance(), sync_shop.orders()) == (1000, [])


def test_synchronous_session_of_an_async_dependency_commits_no_change(sync_shop: Shop) -> None:
    async def authenticate() -> Any:
        with sessionmaker(sync_shop.engine, class_=JoiningSession)() as session:
            yield session.get_one(Wallet, 1)
            session.commit()

    @sync_shop.app.post("/", dependencies=[Depends(authenticate), sync_shop.transactional])
    def handler(wallet: Annotated[Any, Depends(authenticate)]) -> None:
        wallet.balance -= 10

    assert_refused(sync_shop, "before oncekey did")
    assert sync_shop.balance() == 1000


def test_session_of_a_middleware_commits_no_change(async_shop: Shop) -> None:
    wallets = []

    @async_shop.app.middleware("http")
    async def authenticate(request: Any, call_next: Any) -> Any:
        async with async_sessionmaker(async_shop.engine, sync_session_class=JoiningSession)() as session:
            wallets.append(await session.get_one(Wallet, 1))
            response = await call_next(request)
            await session.commit()
            return response

    @async_shop.app.post("/", dependencies=[async_shop.transactional])
    async def handler() -> None:
        wallets[0].balance -= 10

    assert_refused(async_shop, "before oncekey did")
    assert async_shop.balance() == 1000


def test_task_that_the_authentication_starts_commits_by_itself(async_shop: Shop) -> None:
    tasks, has_changed, has_responded = [], asyncio.Event(), asyncio.Event()

    async def note_visit() -> None:
        async with async_sessionmaker(async_shop.engine, sync_session_class=JoiningSession)() as session:
            (await session.get_one(Wallet, 1)).balance += 1
            has_changed.set()
            await has_responded.wait()
            await session.commit()

    async def authenticate() -> None:
        tasks.append(asyncio.create_task(note_visit()))
        await has_changed.wait()

    @async_shop.app.post("/", dependencies=[Depends(authenticate), async_shop.transactional])
    async def handler() -> None:
        await aplace(async_shop, 1)

    async def run() -> None:
        await post_all(async_shop.app, ["key"])
        has_responded.set()
        await tasks[0]

    asyncio.run(run())
    assert (async_shop.orders(), async_shop.balance()) == ([1], 1001)


def test_dependency_may_hold_a_lock_in_a_begin_block(sync_shop: Shop) -> None:
    units = sessionmaker(sync_shop.engine, class_=JoiningSession)

    def lock() -> Iterator[None]:
        with units.begin() as unit:
            unit.get_one(Wallet, 1, with_for_update=True)
            yield

    sync_shop.serve(lambda _: place(units, 1), sync_shop.transactional, Depends(lock))
    assert (sync_shop.post().status_code, sync_shop.orders()) == (200, [1])


def test_earlier_session_may_read_in_a_savepoint_and_name_a_command(sync_shop: Shop) -> None:
    with sessionmaker(sync_shop.engine, class_=JoiningSession)() as earlier:
        earlier.scalar(COUNT)

        def read(db: Session) -> None:
            with earlier.begin_nested():
                earlier.execute(text("""SELECT p.update FROM (SELECT 'delete' AS "update") AS p"""))
            db.add(Order(id=1))

        sync_shop.serve(read)
        assert (sync_shop.post().status_code, sync_shop.orders()) == (200, [1])


@pytest.mark.parametrize("write", ["earlier connection", "statement", "statement in a savepoint"])
def test_earlier_session_cannot_write_during_once(sync_shop: Shop, write: str) -> None:
    with JoiningSession(sync_shop.engine) as earlier:
        if write == "statement in a savepoint":
            earlier.begin_nested()
        earlier.scalar(COUNT)
        sender = earlier.connection() if write == "earlier connection" else earlier
        with pytest.raises(TransactionError, match="before oncekey did"):
            oncekey.once(sync_shop.engine, lambda _: sender.execute(insert(Order)).close(), scope="a", key="b")
        earlier.commit()
    assert sync_shop.orders() == []


def test_earlier_session_that_routes_by_itself_cannot_write_in_bulk(sync_shop: Shop) -> None:
    class Routing(JoiningSession):
        def get_bind(self, *_: object, **__: object) -> Engine:
            return sync_shop.engine

    with Routing() as earlier:
        earlier.scalar(COUNT)
        with pytest.raises(TransactionError, match="before oncekey did"):
            oncekey.once(sync_shop.engine, lambda _: earlier.bulk_save_objects([Order(id=1)]), scope="a", key="b")
    assert sync_shop.orders() == []


def test_request_in_a_copy_of_a_failed_requests_context_is_no_leftover(async_shop: Shop) -> None:
    """uvicorn can start the next request of a connection in such a copy."""
    contexts = []

    @async_shop.app.post("/", dependencies=[async_shop.transactional])
    async def fail() -> None:
        contexts.append(copy_context())
        raise HTTPException(500)

    @async_shop.app.get("/")
    async def unprotected() -> None:
        await aplace(async_shop, 1)

    async def run() -> None:
        async with httpx.AsyncClient(transport=httpx.ASGITransport(async_shop.app), base_url="http://shop") as client:
            await client.post("/")
            await asyncio.create_task(client.get("/"), context=contexts[0])

    asyncio.run(run())
    assert async_shop.orders() == [1]


# Plain second sessions


def test_retry_runs_after_an_audit_row_and_a_missed_lock(shop: Shop) -> None:
    def checkout(db: Session) -> None:
        with Session(engine_of(shop)) as audit, audit.begin():
            audit.execute(text("INSERT INTO entries (tag, name) VALUES (:tag, 'audit')"), {"tag": tag})
        try:
            db.get_one(Wallet, 1, with_for_update={"nowait": True})
        except DBAPIError:
            raise HTTPException(409) from None
        db.add(Order(id=1))

    tag = unique()
    shop.serve(checkout)
    with shop.database.connect() as rival, rival.transaction():
        rival.execute("SELECT FROM wallets FOR UPDATE")
        assert shop.post().status_code == 409
    assert (shop.post().status_code, shop.orders(), shop.database.entries(tag)) == (200, [1], ["audit", "audit"])


def test_second_session_may_commit_in_pipeline_mode(sync_shop: Shop) -> None:
    def handler(_: Session) -> None:
        with sync_shop.engine.connect() as connection, Session(connection) as second:
            driver = connection.connection.driver_connection
            with driver.pipeline():
                second.execute(text("INSERT INTO orders VALUES (1)"))
                second.commit()

    sync_shop.serve(handler)
    assert (sync_shop.post().status_code, sync_shop.orders()) == (200, [1])


@pytest.mark.parametrize("kind", [Session, JoiningSession])
def test_second_session_may_send_composed_sql(sync_shop: Shop, kind: type[Session]) -> None:
    statement: Any = psycopg.sql.SQL("INSERT INTO {} VALUES (1)").format(psycopg.sql.Identifier("orders"))

    def handler(_: Session) -> None:
        with kind(sync_shop.engine) as second:
            second.connection().exec_driver_sql(statement)
            commit_or_flush(second)

    sync_shop.serve(handler)
    assert (sync_shop.post().status_code, sync_shop.orders()) == (200, [1])


def test_session_joins_through_a_proxy_that_claims_its_class_and_wraps_its_methods(shop: Shop, units: Factory) -> None:
    class Traced:
        __class__ = JoiningSession

        def __init__(self, session: Session) -> None:
            self.session = session

        def __getattr__(self, name: str) -> Any:
            found = getattr(self.session, name)
            return wraps(found)(partial(found)) if callable(found) else found

    def handler(_: Session) -> Response:
        with units() as unit:
            unit.add(Order(id=1))
            commit_or_flush(Traced(unit))
        return Response(status_code=statuses.pop(0))

    statuses = [503, 201]
    shop.serve(handler)
    assert [(shop.post().status_code, shop.orders()) for _ in range(2)] == [(503, []), (201, [1])]


# Routes that protect nothing


@pytest.mark.parametrize(
    ("writers", "warnings"), [("plain", 1), ("joined", 0), ("plain route", 0), ("plain joined", 0)]
)
def test_route_that_writes_only_in_a_plain_session_is_logged_once(
    shop: Shop, units: Factory, caplog: pytest.LogCaptureFixture, writers: str, warnings: int
) -> None:
    def handler(db: Session) -> None:
        factories = {"plain": lambda: Session(engine_of(shop)), "joined": units, "route": lambda: nullcontext(db)}
        for writer in writers.split():
            place(factories[writer])

    shop.serve(handler)
    for _ in range(2):
        shop.post({"Idempotency-Key": unique()}).raise_for_status()
    assert sum("protects nothing" in message and "JoiningSession" in message for message in caplog.messages) == warnings


def test_handler_that_joins_need_not_depend_on_get_db(async_shop: Shop, caplog: pytest.LogCaptureFixture) -> None:
    @async_shop.app.post("/", dependencies=[async_shop.transactional])
    async def handler() -> None:
        await aplace(async_shop, 1)

    with async_shop.client:
        assert (async_shop.post().status_code, async_shop.orders(), caplog.messages) == (200, [1], [])
