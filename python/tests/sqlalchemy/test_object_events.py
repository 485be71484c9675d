"""An `after_commit` listener finds the events that wait on objects, which stay no longer than without oncekey."""

import gc
from collections import deque
from contextlib import suppress

import pytest
from sqlalchemy import event, text
from sqlalchemy.orm import Session, object_session

from oncekey.sqlalchemy import commit_or_flush
from tests.support.sessions import Order, Shop, Wallet, Work, in_each_caller_and_control


def run_with_listener(shop: Shop, caller: str, work: Work) -> list[tuple[int, object]]:
    """Returns each event that was sent, with the ID of its object."""

    def send_events(db: Session) -> None:
        sent.extend((each.id, name) for each in db.identity_map.values() for name in vars(each).pop("events", ()))

    def listen_and_work(db: Session) -> None:
        event.listen(db, "after_commit", send_events)
        work(db)
        gc.collect()

    sent: list[tuple[int, object]] = []
    shop.run_in(caller, listen_and_work)
    return sent


def deposit(db: Session, cents: int) -> int:
    wallet = db.get_one(Wallet, 1)
    wallet.balance += cents
    vars(wallet).setdefault("events", []).append(cents)
    commit_or_flush(db)
    return wallet.balance


@in_each_caller_and_control
@pytest.mark.parametrize("queue", [list, set, deque, dict.fromkeys], ids=["list", "set", "deque", "dict"])
def test_events_of_dropped_objects_are_sent(shop: Shop, caller: str, queue: type) -> None:
    def place(db: Session, order_id: int) -> None:
        db.add(order := Order(id=order_id))
        order.events = queue(["placed"])
        commit_or_flush(db)

    def work(db: Session) -> None:
        for order_id in (1, 2):
            place(db, order_id)
        gc.collect()
        assert len(db.identity_map) == 0  # Each commit goes through that map, so a loop would take quadratic time.

    assert run_with_listener(shop, caller, work) == [(1, "placed"), (2, "placed")]


@in_each_caller_and_control
def test_row_that_is_loaded_again_has_new_values_and_loses_no_event(shop: Shop, caller: str) -> None:
    def work(db: Session) -> None:
        deposit(db, 10)
        db.execute(text("UPDATE wallets SET balance = balance + 500"))
        deposit(db, 20)
        held.append(db.get_one(Wallet, 1))

    held: list[Wallet] = []
    assert (run_with_listener(shop, caller, work), shop.balance()) == ([(1, 10), (1, 20)], 1530)


@in_each_caller_and_control
def test_events_of_a_savepoint_that_rolls_back_are_not_sent(shop: Shop, caller: str) -> None:
    def withdraw_and_fail(db: Session) -> None:
        wallet = db.get_one(Wallet, 1)
        vars(wallet).setdefault("events", []).append("withdrawn")
        if caller != "control":  # A real commit would end the savepoint.
            commit_or_flush(db)
        raise LookupError

    def work(db: Session) -> None:
        deposit(db, 10)
        with suppress(LookupError), db.begin_nested():
            withdraw_and_fail(db)
        gc.collect()
        deposit(db, 20)

    assert run_with_listener(shop, caller, work) == [(1, 10), (1, 20)]


@pytest.mark.parametrize("caller", ["route", "once"])
def test_event_that_the_handler_takes_itself_is_not_sent_again(shop: Shop, caller: str) -> None:
    def work(db: Session) -> None:
        wallet = db.get_one(Wallet, 1)
        wallet.events = ["opened"]
        commit_or_flush(db)
        wallet.events = []

    assert run_with_listener(shop, caller, work) == []


@in_each_caller_and_control
def test_listener_reads_a_dropped_object_and_its_relatives(shop: Shop, caller: str) -> None:
    def describe(db: Session) -> None:
        wallets = [each for each in db.identity_map.values() if isinstance(each, Wallet)]
        seen.extend((each.balance, each.orders[0].id, each.channel, each.events) for each in wallets)

    def work(db: Session) -> None:
        event.listen(db, "after_commit", describe)
        db.add(wallet := Wallet(id=2, balance=5, orders=[Order(id=7)]))
        wallet.events, wallet.channel = ["opened"], "email"
        commit_or_flush(db)
        db.refresh(wallet)

    seen: list[object] = []
    shop.run_in(caller, work)
    assert seen == [(5, 7, "email", ["opened"])]


@in_each_caller_and_control
def test_cached_list_of_objects_keeps_none_in_the_session(shop: Shop, caller: str) -> None:
    def place(db: Session) -> None:
        db.add(order := Order(id=1))
        order.cached_wallets = [db.get_one(Wallet, 1)]
        commit_or_flush(db)

    def work(db: Session) -> None:
        place(db)
        gc.collect()
        assert len(db.identity_map) == 0

    assert run_with_listener(shop, caller, work) == []


@in_each_caller_and_control
def test_event_that_follows_the_last_commit_of_its_object_is_not_sent(shop: Shop, caller: str) -> None:
    def deposit_and_fail_to_withdraw(db: Session) -> None:
        wallet = db.get_one(Wallet, 1)
        wallet.events = ["deposited"]
        commit_or_flush(db)
        with suppress(LookupError), db.begin_nested():
            vars(wallet).setdefault("events", []).append("withdrawn")
            raise LookupError

    def work(db: Session) -> None:
        deposit_and_fail_to_withdraw(db)
        gc.collect()
        commit_or_flush(db)

    assert run_with_listener(shop, caller, work) == [(1, "deposited")]


@in_each_caller_and_control
def test_events_of_one_row_keep_their_order(shop: Shop, caller: str) -> None:
    def work(db: Session) -> None:
        deposit(db, 10)
        held.append(db.get_one(Wallet, 1))
        deposit(db, 20)

    held: list[Wallet] = []
    assert run_with_listener(shop, caller, work) == [(1, 10), (1, 20)]


@in_each_caller_and_control
def test_dropped_object_belongs_to_the_session(shop: Shop, caller: str) -> None:
    def expunge_all(db: Session) -> None:
        for each in db.identity_map.values():
            seen.append(object_session(each) is db)
            db.expunge(each)

    def work(db: Session) -> None:
        event.listen(db, "after_commit", expunge_all)
        db.add(order := Order(id=1))
        order.events = ["placed"]
        commit_or_flush(db)

    seen: list[bool] = []
    shop.run_in(caller, work)
    assert seen == [True]
