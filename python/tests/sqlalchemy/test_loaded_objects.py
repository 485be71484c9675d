"""The objects that oncekey keeps loaded after its commit or rollback must not undo the debits of other requests."""

from collections.abc import Iterator

import pytest
from fastapi import Depends, Response
from sqlalchemy import select, text
from sqlalchemy.orm import Session, selectinload

from tests.support.harness import in_background
from tests.support.sessions import Order, Shop, Wallet, Work

LOCKS: dict[str, Work] = {
    "select": lambda db: db.scalars(select(Wallet).with_for_update()).one(),
    "query": lambda db: db.query(Wallet).with_for_update(key_share=True).first(),
    "get": lambda db: db.get(Wallet, 1, with_for_update=True),
}


def debit(db: Session) -> None:
    # Keep a reference, as a dependency's result or a task's argument does. The session's own is weak.
    wallet = db.info["wallet"] = db.get_one(Wallet, 1, with_for_update=True, populate_existing=True)
    wallet.balance -= 10
    db.flush()


def take_fee(db: Session, lock: Work = LOCKS["select"]) -> None:
    lock(db).balance -= 1
    db.commit()


def test_concurrent_orders_and_their_retries_lose_no_fee(shop: Shop) -> None:
    def meter(db: Session) -> Iterator[None]:
        db.info["wallet"] = db.get_one(Wallet, 1)
        try:
            yield
        finally:
            take_fee(db)

    shop.serve(debit, shop.dependency(meter), shop.transactional)
    with shop.client:
        for _ in ("first attempt", "retry"):
            requests = [in_background(shop.post, {"Idempotency-Key": str(key)}) for key in range(20)]
            assert [request.result().status_code for request in requests] == [200] * 20
    assert shop.balance() == 1000 - 20 * 10 - 40 * 1


@pytest.mark.parametrize("lock", LOCKS)
@pytest.mark.parametrize(("status", "balance"), [(200, 889), (409, 899)])
@pytest.mark.parametrize("autoflush", [True, False])
def test_lock_in_a_background_task_sees_another_debit(
    shop: Shop, lock: str, status: int, balance: int, autoflush: bool
) -> None:
    def handler(db: Session) -> Response:
        db.info["wallet"] = db.get_one(Wallet, 1)
        if status == 200:
            debit(db)
        return Response(status_code=status)

    def task(db: Session) -> None:
        shop.database.execute("UPDATE wallets SET balance = balance - 100")
        take_fee(db, LOCKS[lock])

    shop.sessions.configure(autoflush=autoflush)
    shop.serve(handler, shop.transactional, shop.background_task(task))
    assert (shop.post().status_code, shop.balance()) == (status, balance)


@pytest.mark.parametrize("without_autoflush", ["neither", "session", "statement"])
def test_lock_does_not_discard_a_pending_change(shop: Shop, without_autoflush: str) -> None:
    def task(db: Session) -> None:
        db.info["wallet"].balance -= 100
        locked = select(Wallet).with_for_update().execution_options(autoflush=without_autoflush != "statement")
        take_fee(db, lambda db: db.scalars(locked).one())

    shop.sessions.configure(autoflush=without_autoflush != "session")
    shop.serve(debit, shop.transactional, shop.background_task(task))
    assert (shop.post().status_code, shop.balance()) == (200, 889)


@pytest.mark.parametrize(("expires", "balance"), [(True, 889), (False, 989)])
def test_advisory_lock_needs_the_guides_expire_all(shop: Shop, expires: bool, balance: int) -> None:
    def task(db: Session) -> None:
        shop.database.execute("UPDATE wallets SET balance = balance - 100")
        if expires:
            db.expire_all()
        db.execute(text("SELECT pg_advisory_xact_lock(1)"))
        take_fee(db, lambda db: db.get_one(Wallet, 1))

    shop.serve(debit, shop.transactional, shop.background_task(task))
    assert (shop.post().status_code, shop.balance()) == (200, balance)


def test_rolled_back_debit_is_not_saved_by_a_background_task(shop: Shop) -> None:
    """A flushed object looks unchanged. If oncekey kept it loaded, the task would start from the debited balance."""

    def debit_and_decline(db: Session) -> Response:
        debit(db)
        return Response(status_code=402)

    def task(db: Session) -> None:
        take_fee(db, lambda db: db.get_one(Wallet, 1))  # A lock would reload the balance.

    shop.serve(debit_and_decline, shop.background_task(task), shop.transactional)
    assert (shop.post().status_code, shop.balance()) == (402, 999)


def test_loaded_collection_stays_readable_without_its_rolled_back_item(shop: Shop) -> None:
    wallets = []

    def authenticate(db: Session) -> None:
        wallets.append(db.get_one(Wallet, 1, options=[selectinload(Wallet.orders)]))

    def order_and_decline(db: Session) -> Response:
        wallets[0].orders.append(Order())
        return Response(status_code=402)

    shop.serve(order_and_decline, Depends(shop.adapt(authenticate)), shop.transactional)
    assert (shop.post().status_code, wallets[0].orders) == (402, [])
