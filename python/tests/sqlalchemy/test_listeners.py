"""Work that waits for a joined session's `after_commit` listeners shares the fate of its rows (protocol rule Q16).

Each service also runs without oncekey, which shows the right result.
"""

from contextlib import nullcontext, suppress
from typing import Any

import pytest
from sqlalchemy import event, func, insert, select, text
from sqlalchemy.exc import IntegrityError
from sqlalchemy.orm import Session, sessionmaker

import oncekey
from oncekey import TransactionError
from oncekey.sqlalchemy import JoiningSession, commit_or_flush
from tests.support.harness import Database
from tests.support.sessions import (
    Order,
    Shop,
    Wallet,
    Work,
    in_each_caller,
    in_each_caller_and_control,
    run_service,
    with_and_without_oncekey,
)


def send_jobs_after_commit(units: Any, dropping_event: str | None) -> list[int]:
    """Adds the usual listeners of a job queue. Returns the list of the jobs that they send."""
    sent: list[int] = []
    event.listen(units, "after_commit", lambda unit: sent.extend(unit.info.pop("jobs", ())))
    if dropping_event is not None:
        event.listen(units, dropping_event, drop_jobs)
    return sent


def drop_jobs(unit: Session, transaction: Any = None) -> None:
    if transaction is None or transaction.parent is None:
        unit.info.pop("jobs", None)


def queue(unit: Session, job: int) -> None:
    unit.info.setdefault("jobs", []).append(job)


def place(unit: Session, order_id: int = 1) -> Order:
    unit.add(order := Order(id=order_id))
    queue(unit, order_id)
    commit_or_flush(unit)
    return order


@with_and_without_oncekey
@pytest.mark.parametrize("dropping_event", ["after_rollback", "after_soft_rollback"])
def test_rollback_after_reads_keeps_the_job(shop: Shop, units: Any, dropping_event: str, is_protected: bool) -> None:
    sent = send_jobs_after_commit(units, dropping_event)

    def service(unit: Session) -> None:
        for order_id in (1, 2):
            unit.refresh(place(unit, order_id))
            unit.info["last order"] = order_id
            unit.rollback()

    run_service(shop, units, service, is_protected=is_protected)
    assert (shop.orders(), sent) == ([1, 2], [1, 2])


@with_and_without_oncekey
def test_rollback_drops_a_job_if_no_other_waits(shop: Shop, units: Any, is_protected: bool) -> None:
    sent = send_jobs_after_commit(units, "after_rollback")

    def service(unit: Session) -> None:
        unit.add(Order(id=1))
        commit_or_flush(unit)
        unit.execute(insert(Order).values(id=2))
        queue(unit, 2)
        unit.rollback()

    run_service(shop, units, service, is_protected=is_protected)
    assert (shop.orders(), sent) == ([1], [])


@with_and_without_oncekey
def test_cache_may_grow_after_the_commit(shop: Shop, units: Any, is_protected: bool) -> None:
    sent = send_jobs_after_commit(units, "after_rollback")

    def service(unit: Session) -> None:
        place(unit)
        unit.info["cache"] = {"orders": unit.scalar(text("SELECT count(*) FROM orders"))}

    run_service(shop, units, service, is_protected=is_protected)
    assert (shop.orders(), sent) == ([1], [1])


@with_and_without_oncekey
def test_each_transaction_may_set_a_dictionary_anew(shop: Shop, units: Any, is_protected: bool) -> None:
    sent = send_jobs_after_commit(units, "after_rollback")
    event.listen(units, "after_begin", lambda unit, *_: unit.info.update(audit={"began": object()}))
    run_service(shop, units, lambda unit: (unit.refresh(place(unit)), place(unit, 2)), is_protected=is_protected)
    assert (shop.orders(), sent) == ([1, 2], [1, 2])


def test_each_flush_may_clear_a_cache_of_the_routes_own_session(shop: Shop) -> None:
    def handler(db: Session) -> None:
        event.listen(db, "after_commit", lambda _: None)
        event.listen(db, "after_transaction_end", lambda *_: db.info.pop("cache", None))
        for order_id in (1, 2):
            db.add(Order(id=order_id))
            db.flush()
            db.info["cache"] = {"price": 3}
            commit_or_flush(db)

    shop.serve(handler)
    assert (shop.post().status_code, shop.orders()) == (200, [1, 2])


@with_and_without_oncekey
def test_application_may_take_over_its_queue(shop: Shop, units: Any, is_protected: bool) -> None:
    sent = send_jobs_after_commit(units, "after_rollback")
    run_service(
        shop, units, lambda unit: (place(unit), sent.extend(unit.info.pop("jobs", ()))), is_protected=is_protected
    )
    assert (shop.orders(), sent) == ([1], [1])


def import_with_a_duplicate(db: Session) -> None:
    place(db)
    for order_id in (2, 1, 3):
        with suppress(IntegrityError), db.begin_nested():
            queue(db, order_id)
            db.execute(insert(Order).values(id=order_id))
    commit_or_flush(db)


@in_each_caller_and_control
@pytest.mark.parametrize("is_joined", [False, True], ids=["own", "joined"])
@pytest.mark.parametrize("dropping_event", ["after_rollback", "after_soft_rollback"])
def test_savepoint_may_drop_its_own_job_once_the_earlier_ones_are_sent(
    shop: Shop, units: Any, caller: str, is_joined: bool, dropping_event: str
) -> None:
    def work(own: Session) -> None:
        with units() if is_joined else nullcontext(own) as db:
            queues.append(send_jobs_after_commit(db, None))
            event.listen(db, dropping_event, lambda db, *_: drop_jobs(db))
            import_with_a_duplicate(db)

    queues: list[list[int]] = []
    shop.run_in(caller, work)
    assert (shop.orders(), queues) == ([1, 2, 3], [[1, 2, 3]])


@in_each_caller
@pytest.mark.parametrize("dropping_event", ["after_rollback", "after_soft_rollback"])
@pytest.mark.parametrize("has_inner_savepoint", [False, True])
def test_savepoint_may_undo_a_helper_together_with_its_job(
    shop: Shop, caller: str, dropping_event: str, has_inner_savepoint: bool
) -> None:
    def work(db: Session) -> None:
        queues.append(send_jobs_after_commit(db, None))
        event.listen(db, dropping_event, lambda db, *_: drop_jobs(db))
        with suppress(LookupError), db.begin_nested():
            if has_inner_savepoint:
                db.begin_nested()
            place(db, 1)
            raise LookupError
        place(db, 2)

    queues: list[list[int]] = []
    shop.run_in(caller, work)
    assert (shop.orders(), queues) == ([2], [[2]])


def place_in_a_released_savepoint(db: Session) -> None:
    with db.begin_nested():
        place(db, 1)
    db.begin_nested().rollback()


def queue_before_an_undone_helper(db: Session) -> None:
    db.add(Order(id=1))
    queue(db, 1)
    with suppress(LookupError), db.begin_nested():
        place(db, 2)
        raise LookupError


@in_each_caller
@pytest.mark.parametrize("service", [place_in_a_released_savepoint, queue_before_an_undone_helper])
def test_savepoint_may_not_drop_a_job_whose_row_stays(shop: Shop, caller: str, service: Work) -> None:
    def work(db: Session) -> None:
        event.listen(db, "after_commit", lambda _: None if db.in_nested_transaction() else drop_jobs(db))
        event.listen(db, "after_rollback", drop_jobs)
        service(db)

    with pytest.raises(TransactionError, match="jobs"):
        shop.run_in(caller, work)
    assert shop.orders() == []


def assert_fails_only_with_oncekey(shop: Shop, units: Any, service: Work, sent: list[int]) -> None:
    with pytest.raises(TransactionError, match="'jobs' has changed"):
        run_service(shop, units, service, is_protected=True)
    assert (shop.orders(), shop.database.record("key"), sent) == ([], None, [])
    run_service(shop, units, service, is_protected=False)
    assert (shop.orders(), sent) == ([1], [1])


def test_operation_fails_if_the_end_of_a_transaction_drops_its_job(shop: Shop, units: Any) -> None:
    assert_fails_only_with_oncekey(shop, units, place, send_jobs_after_commit(units, "after_transaction_end"))


@pytest.mark.parametrize("start", ["after_begin", "after_transaction_create"])
def test_operation_fails_if_the_next_transaction_resets_its_queue(shop: Shop, units: Any, start: str) -> None:
    event.listen(units, start, lambda unit, transaction, *_: None if is_first(unit) else drop_jobs(unit, transaction))

    def is_first(unit: Session) -> bool:
        return "is_placed" not in unit.info

    def service(unit: Session) -> None:
        order = place(unit)
        unit.info["is_placed"] = True
        unit.refresh(order)

    assert_fails_only_with_oncekey(shop, units, service, send_jobs_after_commit(units, None))


def test_operation_fails_if_a_rollback_drops_a_copy_of_its_queue(shop: Shop, units: Any) -> None:
    def service(unit: Session) -> None:
        place(unit)
        unit.execute(insert(Order).values(id=2))
        unit.info["jobs"] = [*unit.info.get("jobs", ()), 2]
        unit.rollback()

    assert_fails_only_with_oncekey(shop, units, service, send_jobs_after_commit(units, "after_rollback"))


def write_in_a_savepoint(unit: Session) -> None:
    with suppress(LookupError), unit.begin_nested():
        unit.execute(insert(Order).values(id=2))
        raise LookupError


ABANDONED_WRITES: dict[str, Work] = {
    "object": lambda unit: unit.add(Order(id=2)),
    "attribute": lambda unit: setattr(unit.get_one(Wallet, 1), "balance", 0),
    "statement": lambda unit: unit.execute(insert(Order).values(id=2)),
    "function": lambda unit: unit.execute(select(func.add_second_order())),
    "savepoint": write_in_a_savepoint,
}


@pytest.mark.parametrize("write", ABANDONED_WRITES)
@pytest.mark.parametrize("ending", ["close", "rollback"])
def test_operation_fails_if_an_abandoned_write_queues_a_job(shop: Shop, units: Any, write: str, ending: str) -> None:
    shop.database.execute(
        "CREATE OR REPLACE FUNCTION add_second_order() RETURNS void LANGUAGE sql AS 'INSERT INTO orders VALUES (2)'"
    )

    def service(unit: Session) -> None:
        place(unit)
        ABANDONED_WRITES[write](unit)
        queue(unit, 2)
        getattr(unit, ending)()

    assert_fails_only_with_oncekey(shop, units, service, send_jobs_after_commit(units, None))


def test_listeners_run_at_once_in_the_applications_own_transaction(shop_database: Database) -> None:
    shop = Shop(shop_database, is_async=False)
    units = sessionmaker(shop.engine, class_=JoiningSession)
    sent = send_jobs_after_commit(units, "after_transaction_end")

    def work(_: Session) -> list[int]:
        with units() as unit:
            unit.add(Order(id=1))
            queue(unit, 1)
            commit_or_flush(unit)
        return list(sent)

    with shop.sessions.begin() as db:
        sent_during_work = oncekey.once(db, work, scope="a", key="b", join=True)
    assert (sent_during_work, sent, shop.orders()) == ([1], [1], [1])
