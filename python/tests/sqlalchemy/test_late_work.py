"""`before_commit` listeners see the work that follows the last `commit_or_flush` (protocol rule Q16)."""

from collections import deque
from contextlib import nullcontext

import pytest
from sqlalchemy import event, insert, select, text, update
from sqlalchemy.orm import Session

import oncekey
from oncekey.sqlalchemy import commit_or_flush
from tests.support.harness import Database
from tests.support.sessions import Order, Shop, Wallet, Work, in_each_caller


def reject_overdraft(db: Session) -> None:
    if db.scalar(select(Wallet.balance).filter_by(id=1)) < 0:
        raise ValueError("overdrawn")


def overdraw(db: Session) -> None:
    db.execute(update(Wallet).values(balance=-400))


def overdraw_in_a_savepoint(db: Session) -> None:
    with db.connection().begin_nested():
        overdraw(db)


OVERDRAFTS: dict[str, Work] = {
    "ORM": overdraw,
    "text": lambda db: db.execute(text("UPDATE wallets SET balance = -400")),
    "connection": lambda db: db.connection().exec_driver_sql("UPDATE wallets SET balance = -400"),
    "WITH": lambda db: db.execute(text("WITH debit AS (UPDATE wallets SET balance = -400) SELECT 1")),
    "bulk": lambda db: db.bulk_update_mappings(Wallet, [{"id": 1, "balance": -400}]),
    "savepoint": overdraw_in_a_savepoint,
}


@in_each_caller
@pytest.mark.parametrize("name", OVERDRAFTS)
def test_listener_rejects_a_later_statement(shop: Shop, caller: str, name: str) -> None:
    def work(db: Session) -> None:
        event.listen(db, "before_commit", reject_overdraft)
        db.add(Order(id=1))
        commit_or_flush(db)
        OVERDRAFTS[name](db)

    with pytest.raises(ValueError, match="overdrawn"):
        shop.run_in(caller, work)
    assert (shop.orders(), shop.balance()) == ([], 1000)


def test_listener_sees_a_write_on_a_connection_that_opens_later(shop: Shop) -> None:
    """A request without a key has no claim, so its session has not connected before the handler."""

    def handler(db: Session) -> None:
        event.listen(db, "before_commit", lambda _: calls.append(None))
        commit_or_flush(db)
        db.execute(insert(Order).values(id=1))

    calls: list[None] = []
    shop.serve(handler)
    shop.post(headers={}).raise_for_status()
    assert (shop.orders(), len(calls)) == ([1], 2)


def save_outbox(db: Session) -> None:
    """Saves the queued events, and notes them for an `after_commit` listener."""
    outbox = db.info.get("outbox", [])
    while outbox:
        db.add(Order(id=(number := outbox.pop())))
        db.info.setdefault("saved", []).append(number)


@in_each_caller
@pytest.mark.parametrize("queue", [list, deque])
@pytest.mark.parametrize("earlier_events", [[], [1]])
@pytest.mark.parametrize("info", [{}, {"roles": ["buyer"]}], ids=["alone", "beside another list"])
def test_listener_saves_a_later_event(shop: Shop, caller: str, queue: type, earlier_events: list, info: dict) -> None:
    def work(db: Session) -> None:
        event.listen(db, "before_commit", save_outbox)
        db.info.update(info)
        for number in earlier_events:
            db.info.setdefault("outbox", queue()).append(number)
        commit_or_flush(db)
        db.info.setdefault("outbox", queue()).append(2)

    shop.run_in(caller, work)
    assert shop.orders() == [*earlier_events, 2]


QUIET_ENDINGS: dict[str, Work] = {
    "query": lambda db: db.get(Wallet, 1),
    "lock": lambda db: db.get(Wallet, 1, with_for_update=True),
    "setting": lambda db: db.execute(text("SET LOCAL statement_timeout = 0")),
    "value": lambda db: db.info.update(user="alice"),
    "queue that was not emptied": lambda db: db.info["events"].append(2),
}


@in_each_caller
@pytest.mark.parametrize("name", QUIET_ENDINGS)
def test_listener_does_not_run_again_without_new_work(shop: Shop, caller: str, name: str) -> None:
    def work(db: Session) -> None:
        event.listen(db, "before_commit", lambda _: db.execute(insert(Order)))
        db.info["events"] = [1]
        commit_or_flush(db)
        QUIET_ENDINGS[name](db)

    shop.run_in(caller, work)
    assert shop.orders() == [1]


def test_listener_rejects_the_statement_of_an_overridden_commit(shop_database: Database) -> None:
    class FeeSession(Session):
        def commit(self) -> None:
            overdraw(self)
            super().commit()

    shop = Shop(shop_database, is_async=False)
    with FeeSession(shop.engine) as db:
        event.listen(db, "before_commit", reject_overdraft)
        with pytest.raises(ValueError, match="overdrawn"):
            oncekey.once(db, lambda _: None, scope="a", key="b")
    assert shop.balance() == 1000


@pytest.mark.parametrize("has_listener", [True, False])
@pytest.mark.parametrize("fails", [True, False])
def test_connection_is_watched_only_for_a_listener_and_during_its_transaction(
    shop_database: Database, has_listener: bool, fails: bool
) -> None:
    """A test suite binds its sessions to one connection, on which oncekey's listeners would otherwise pile up."""

    def work(db: Session) -> None:
        for _ in range(2):
            commit_or_flush(db)
        assert len(connection.dispatch.before_cursor_execute) == has_listener
        if fails:
            raise LookupError

    with Shop(shop_database, is_async=False).engine.connect() as connection, connection.begin():
        for key in range(3):
            with Session(connection, join_transaction_mode="create_savepoint") as db:
                if has_listener:
                    event.listen(db, "before_commit", reject_overdraft)
                with pytest.raises(LookupError) if fails else nullcontext():
                    oncekey.once(db, work, scope="a", key=key)
                assert len(connection.dispatch.before_cursor_execute) == 0
