"""The commit listeners of oncekey's own session see what they would see without oncekey (protocol rule Q16)."""

import asyncio
import subprocess
import sys
from contextlib import suppress

import pytest
from sqlalchemy import event, inspect, text
from sqlalchemy.exc import IntegrityError
from sqlalchemy.orm import Session, sessionmaker

import oncekey
from oncekey import TransactionError
from oncekey.sqlalchemy import commit_or_flush
from tests.support.harness import Database
from tests.support.sessions import Order, Shop, Wallet, Work, in_each_caller, in_each_caller_and_control


@pytest.fixture
def sync_shop(shop_database: Database) -> Shop:
    return Shop(shop_database, is_async=False)


def place(db: Session, order_id: int = 1) -> Order:
    db.add(order := Order(id=order_id))
    commit_or_flush(db)
    return order


# `before_commit`


def add_outbox_rows(db: Session) -> None:
    db.add_all([Order(id=order.id + 100) for order in db.new])


@in_each_caller
@pytest.mark.parametrize("target", ["class", "factory", "session"])
@pytest.mark.parametrize("calls_commit_or_flush", [True, False])
def test_before_commit_writes_an_outbox_row(shop: Shop, caller: str, target: str, calls_commit_or_flush: bool) -> None:
    class ShopSession(Session):
        pass

    def work(db: Session) -> None:
        if target == "session":
            event.listen(db, "before_commit", add_outbox_rows)
        db.add(Order(id=1))
        if calls_commit_or_flush:
            commit_or_flush(db)

    factory = sessionmaker(getattr(shop.engine, "sync_engine", shop.engine), class_=ShopSession)
    if target != "session":
        event.listen(ShopSession if target == "class" else factory, "before_commit", add_outbox_rows)
    if shop.is_async:
        shop.sessions.configure(sync_session_class=factory)
    else:
        shop.sessions = factory
    shop.run_in(caller, work)
    assert shop.orders() == [1, 101]


def undo_a_helper_and_place(db: Session) -> None:
    with suppress(LookupError), db.begin_nested():
        place(db, 2)
        raise LookupError
    place(db)


# Each handler, and the new orders that each call of the listener finds.
HANDLERS: dict[str, tuple[Work, list[list[int]]]] = {
    "nothing": (lambda _: None, [[]]),
    "one call": (lambda db: db.refresh(place(db)), [[1]]),
    "two calls": (lambda db: (place(db), place(db, 2)), [[1], [2]]),
    "later object": (lambda db: (place(db), db.add(Order(id=2))), [[1], [2]]),
    "later flush": (lambda db: (place(db), db.add(Order(id=2)), db.flush()), [[1], []]),
    "undone helper": (undo_a_helper_and_place, [[1]]),
}


@pytest.mark.parametrize("name", HANDLERS)
def test_before_commit_runs_once_before_each_commits_flush(shop: Shop, name: str) -> None:
    work, expected = HANDLERS[name]

    def handler(db: Session) -> None:
        event.listen(db, "before_commit", lambda _: calls.append([order.id for order in db.new]))
        work(db)

    calls: list[list[int]] = []
    shop.run_in("route", handler)
    assert calls == expected


def charge_for_new_orders(db: Session) -> None:
    if db.new:
        db.get_one(Wallet, 1).balance -= 10


def test_before_commit_may_change_an_object_after_the_last_call(shop: Shop) -> None:
    def handler(db: Session) -> None:
        event.listen(db, "before_commit", charge_for_new_orders)
        place(db)
        db.add(Order(id=2))

    shop.run_in("route", handler)
    assert shop.balance() == 980


def test_before_commit_does_not_hide_the_handlers_late_change(shop: Shop) -> None:
    def handler(db: Session) -> None:
        event.listen(db, "before_commit", lambda _: db.flush())
        place(db).wallet_id = 1

    with pytest.raises(TransactionError, match="changed after the last"):
        shop.run_in("route", handler)
    assert shop.orders() == []


@in_each_caller
def test_caught_error_of_before_commit_still_prevents_the_commit(shop: Shop, caller: str) -> None:
    def check_balance(db: Session) -> None:
        if db.get_one(Wallet, 1).balance < 0:
            raise ValueError("overdrawn")

    def work(db: Session) -> None:
        event.listen(db, "before_commit", check_balance)
        place(db)
        db.execute(text("UPDATE wallets SET balance = -1"))
        with suppress(ValueError):
            commit_or_flush(db)

    with pytest.raises(ValueError, match="overdrawn"):
        shop.run_in(caller, work)
    assert (shop.orders(), shop.balance()) == ([], 1000)


def test_before_commit_runs_for_a_replay_and_for_later_commits(sync_shop: Shop) -> None:
    with sync_shop.sessions() as db:
        event.listen(db, "before_commit", lambda _: db.add_all(db.info.pop("queue", ())))
        for order_id in (1, 2):
            db.info["queue"] = [Order(id=order_id)]
            oncekey.once(db, lambda _: None, scope="a", key="b")
        db.info["queue"] = [Order(id=3)]
        db.commit()
    assert sync_shop.orders() == [1, 2, 3]


@pytest.mark.parametrize("failure", ["before the event", "in the database"])
def test_before_commit_runs_again_after_a_failed_commit(sync_shop: Shop, failure: str) -> None:
    class FailingSession(Session):
        def commit(self) -> None:
            if self.info.pop("failure", None) == "before the event":
                raise LookupError
            super().commit()

    with FailingSession(sync_shop.engine, info={"failure": failure}) as db:
        event.listen(db, "before_commit", add_outbox_rows)
        with pytest.raises((LookupError, IntegrityError)):
            oncekey.once(db, lambda _: db.add(Order(id=1, wallet_id=404)), scope="a", key="b")
        place(db, 2)
    assert sync_shop.orders() == [2, 102]


def test_before_commit_sees_what_an_overridden_commit_adds(sync_shop: Shop) -> None:
    class AuditedSession(Session):
        def commit(self) -> None:
            self.add(Order(id=2))
            super().commit()

    with AuditedSession(sync_shop.engine) as db:
        event.listen(db, "before_commit", add_outbox_rows)
        oncekey.once(db, lambda _: db.add(Order(id=1)), scope="a", key="b")
    assert sync_shop.orders() == [1, 2, 101, 102]


def test_after_commit_may_add_a_before_commit_listener(sync_shop: Shop) -> None:
    with sync_shop.sessions() as db:
        event.listen(db, "before_commit", lambda _: None)
        event.listen(db, "after_commit", lambda _: event.listen(db, "before_commit", add_outbox_rows), once=True)
        oncekey.once(db, lambda _: None, scope="a", key="b")
        place(db)
    assert sync_shop.orders() == [1, 101]


# `after_commit`


@in_each_caller_and_control
def test_after_commit_reads_its_row(shop: Shop, caller: str) -> None:
    def work(db: Session) -> None:
        db.add(wallet := Wallet(id=2, balance=5, orders=[Order()]))
        event.listen(db, "after_commit", lambda _: seen.append((wallet.balance, wallet.orders[0].id)))
        commit_or_flush(db, then=lambda: seen.append("then"))

    seen: list[object] = []
    shop.run_in(caller, work)
    assert seen == [(5, 1), "then"]


def test_after_commit_of_a_class_that_is_older_than_oncekeys_import_reads_its_row(sync_shop: Shop) -> None:
    """Such a listener would precede oncekey's, unless oncekey inserts its own first."""
    program = """
import sys
from sqlalchemy import create_engine, event
from sqlalchemy.orm import Session

event.listen(Session, "after_commit", lambda db: print(db.info["order"].id))

import oncekey
from oncekey.sqlalchemy import commit_or_flush
from tests.support.sessions import Order

def work(db):
    db.add(db.info.setdefault("order", Order(id=7)))
    commit_or_flush(db)

oncekey.once(Session(create_engine(sys.argv[1])), work, scope="a", key="b")
"""
    command = [sys.executable, "-c", program, sync_shop.database.url("postgresql+psycopg")]
    assert subprocess.check_output(command, text=True) == "7\n"


def test_after_commit_reads_what_was_committed_and_a_callback_reads_afresh(shop: Shop) -> None:
    def handler(db: Session) -> None:
        wallet = db.get_one(Wallet, 1)
        event.listen(db, "after_commit", lambda _: seen.append(wallet.balance))
        for balance in (900, 800):
            wallet.balance = balance
            commit_or_flush(db)
        with suppress(LookupError), db.begin_nested():
            wallet.balance = 99
            commit_or_flush(db)
            raise LookupError
        db.execute(text("UPDATE wallets SET balance = 700"))
        commit_or_flush(db, then=lambda: seen.extend([inspect(wallet).expired, wallet.balance]))

    seen: list[object] = []
    shop.run_in("route", handler)
    assert seen == [800, True, 700]


@in_each_caller
@pytest.mark.parametrize("call", ["before the savepoint", "in the savepoint"])
def test_after_commit_reads_its_row_when_a_savepoint_is_released(shop: Shop, caller: str, call: str) -> None:
    def work(db: Session) -> None:
        wallet = db.get_one(Wallet, 1)
        event.listen(db, "after_commit", lambda _: seen.append(wallet.balance))
        if call == "before the savepoint":
            commit_or_flush(db)
        with db.begin_nested():
            if call == "in the savepoint":
                commit_or_flush(db)
        assert "balance" in inspect(wallet).expired_attributes

    seen: list[int] = []
    shop.run_in(caller, work)
    assert seen == [1000, 1000]


def test_released_savepoint_leaves_no_old_value_on_an_expunged_object(shop: Shop) -> None:
    def handler(db: Session) -> None:
        wallet = db.get_one(Wallet, 1)
        event.listen(db, "after_commit", lambda _: None)
        commit_or_flush(db)
        db.expunge(wallet)
        with db.begin_nested():
            db.execute(text("UPDATE wallets SET balance = 700"))
        db.add(wallet)
        wallet.balance -= 10
        commit_or_flush(db)

    shop.run_in("route", handler)
    assert shop.balance() == 690


def test_after_commit_forgets_a_released_savepoint_whose_parent_is_undone(shop: Shop) -> None:
    def handler(db: Session) -> None:
        wallet = db.get_one(Wallet, 1)
        event.listen(db, "after_commit", lambda _: seen.append(wallet.balance))
        commit_or_flush(db)
        with suppress(LookupError), db.begin_nested():
            with db.begin_nested():
                wallet.balance = 99
                commit_or_flush(db)
            raise LookupError

    seen: list[int] = []
    shop.run_in("route", handler)
    assert seen == [99, 1000]


def test_after_commit_reads_its_row_when_the_application_commits(sync_shop: Shop) -> None:
    order, seen = Order(id=1), []
    with sync_shop.sessions.begin() as db:
        event.listen(db, "after_commit", lambda _: seen.append(order.id))
        oncekey.once(db, lambda _: db.add(order) or commit_or_flush(db), scope="a", key="b", join=True)
    assert seen == [1, 1]


def test_failed_commit_leaves_no_value_for_a_later_one(sync_shop: Shop) -> None:
    def work(db: Session) -> None:
        wallet.balance = 99
        db.add(Order(id=1, wallet_id=404))
        commit_or_flush(db)

    seen: list[object] = []
    with sync_shop.sessions() as db:
        wallet = db.get_one(Wallet, 1)
        db.rollback()
        event.listen(db, "after_commit", lambda _: seen.append(vars(wallet).get("balance")))
        with pytest.raises(IntegrityError):
            oncekey.once(db, work, scope="a", key="b")
        place(db)
        assert (seen, wallet.balance) == ([None], 1000)


# Sweeps


@pytest.fixture
def expired_record(shop: Shop, monkeypatch: pytest.MonkeyPatch) -> str:
    """Makes a sweep due, and returns the row that it must delete."""
    monkeypatch.setattr("oncekey._once.api._next_sweep", {})
    shop.database.execute(
        "SELECT oncekey.complete_text(claim, 200, '{}', '1') FROM oncekey.claim('a', 'old', sha256(''))"
    )
    shop.database.execute("UPDATE oncekey.idempotency_keys SET expires_at = now()")
    return "oncekey.idempotency_keys WHERE idempotency_key = 'old'"


@in_each_caller
@pytest.mark.parametrize("name", ["before_commit", "after_commit"])
def test_listener_does_not_hear_of_a_sweep(shop: Shop, expired_record: str, caller: str, name: str) -> None:
    jobs: list[Session] = []
    shop.run_in(caller, lambda db: event.listen(db, name, jobs.append))
    assert len(jobs) == 1
    if caller == "once":
        assert shop.database.count(expired_record) == 0


def test_listener_of_a_sessionmaker_does_not_hear_of_a_sweep(shop: Shop, expired_record: str) -> None:
    class RoutingSession(Session):
        def get_bind(self, *_: object, **__: object) -> object:
            engine = getattr(shop.engine, "sync_engine", shop.engine)
            return engine if self.in_transaction() else engine.execution_options(postgresql_readonly=True)

    jobs: list[Session] = []
    event.listen(RoutingSession, "after_commit", jobs.append)
    if shop.is_async:
        shop.sessions.configure(bind=None, sync_session_class=RoutingSession)
        asyncio.run(oncekey.aonce(shop.sessions, lambda _: asyncio.sleep(0), scope="a", key="b"))
    else:
        oncekey.once(sessionmaker(class_=RoutingSession), lambda _: None, scope="a", key="b")
    assert (len(jobs), shop.database.count(expired_record)) == (1, 0)


@pytest.mark.parametrize("shop", ["sync"], indirect=True)
def test_sweep_stays_in_the_transaction_of_a_tests_connection(shop: Shop, expired_record: str) -> None:
    jobs: list[Session] = []
    with shop.engine.connect() as connection:
        connection.begin()
        with Session(connection, join_transaction_mode="create_savepoint") as db:
            oncekey.once(db, lambda _: event.listen(db, "after_commit", jobs.append), scope="a", key="b")
        assert (len(jobs), connection.scalar(text(f"SELECT count(*) FROM {expired_record}"))) == (1, 0)
    assert shop.database.count(expired_record) == 1
