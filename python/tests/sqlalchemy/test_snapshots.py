"""The objects that oncekey keeps readable may have any kind of relationship, and do not slow later commits down."""

import gc
from collections.abc import Iterator
from contextlib import nullcontext
from typing import Any

import pytest
from fastapi import Depends, Response
from sqlalchemy import JSON, ForeignKey, event, inspect
from sqlalchemy.ext.mutable import MutableDict
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, attribute_keyed_dict, mapped_column, relationship
from sqlalchemy.orm.collections import collection

from oncekey.sqlalchemy import commit_or_flush
from tests.support.sessions import Shop, in_each_caller

own_and_joined = pytest.mark.parametrize("is_joined", [False, True], ids=["own", "joined"])


class Bag:
    """A collection that only SQLAlchemy's adapter can iterate."""

    def __init__(self) -> None:
        self.members: list[object] = []

    @collection.appender
    def put(self, member: object) -> None:
        self.members.append(member)

    @collection.remover
    def take(self, member: object) -> None:
        self.members.remove(member)

    @collection.iterator
    def walk(self) -> Iterator[object]:
        return iter(self.members)


def map_classes(**options: Any) -> tuple[Any, Any]:
    """Returns classes for a wallet and an order that refer to each other. `options` are those of `Wallet.orders`."""

    class Base(DeclarativeBase):
        pass

    class Order(Base):
        __tablename__ = "orders"
        id: Mapped[int] = mapped_column(primary_key=True)
        wallet_id: Mapped[int | None] = mapped_column(ForeignKey("wallets.id"))
        wallet = relationship("Wallet", back_populates="orders")

    class Wallet(Base):
        __tablename__ = "wallets"
        id: Mapped[int] = mapped_column(primary_key=True)
        balance: Mapped[int]
        orders = relationship(Order, back_populates="wallet", **options)

    return Wallet, Order


KINDS: dict[str, dict[str, Any]] = {
    "write-only": {"lazy": "write_only"},
    "dynamic": {"lazy": "dynamic"},
    "custom": {"collection_class": Bag},
}


@in_each_caller
@pytest.mark.parametrize("kind", KINDS)
def test_joined_session_commits_any_kind_of_relationship(shop: Shop, units: Any, caller: str, kind: str) -> None:
    wallet_class, order_class = map_classes(**KINDS[kind])

    def work(_: Session) -> None:
        with units(expire_on_commit=False) as unit:
            unit.add(wallet := wallet_class(id=2, balance=5))
            getattr(wallet.orders, "put" if kind == "custom" else "add")(order_class(id=1))
            commit_or_flush(unit, then=lambda: seen.append(wallet.balance))

    seen: list[int] = []
    shop.run_in(caller, work)
    assert (shop.orders(), seen) == ([1], [5])


@pytest.mark.parametrize("kind", KINDS)
def test_rollback_keeps_an_object_with_any_kind_of_relationship(shop: Shop, kind: str) -> None:
    wallet_class, order_class = map_classes(**KINDS[kind])
    wallet = wallet_class(id=2, balance=5)

    def sign_up(db: Session) -> None:
        getattr(wallet.orders, "put" if kind == "custom" else "add")(order_class(id=1))
        db.add(wallet)
        db.commit()

    shop.sessions.configure(expire_on_commit=False)
    shop.serve(lambda _: Response(status_code=402), Depends(shop.adapt(sign_up)), shop.transactional)
    assert (shop.post().status_code, wallet.balance) == (402, 5)


@own_and_joined
@pytest.mark.parametrize("collection_class", [list, set, attribute_keyed_dict("id")], ids=["list", "set", "dict"])
def test_listener_reads_related_objects_that_the_application_has_dropped(
    shop: Shop, units: Any, is_joined: bool, collection_class: Any
) -> None:
    wallet_class, order_class = map_classes(collection_class=collection_class)

    def work(own: Session) -> None:
        with units() if is_joined else nullcontext(own) as db:
            db.add(order := order_class(id=1, wallet=wallet_class(id=2, balance=5)))
            event.listen(db, "after_commit", lambda _: seen.append((order.wallet.balance, len(order.wallet.orders))))
            commit_or_flush(db)
            gc.collect()
            db.get_one(wallet_class, 2).balance = 6
            commit_or_flush(db)
            gc.collect()

    seen: list[object] = []
    shop.run_in("route", work)
    assert seen == ([(5, 1), (6, 1)] if is_joined else [(6, 1)])


@own_and_joined
def test_related_object_keeps_its_unmapped_attributes(shop: Shop, units: Any, is_joined: bool) -> None:
    wallet_class, order_class = map_classes()

    def work(own: Session) -> None:
        with units() if is_joined else nullcontext(own) as db:
            db.add(order := order_class(id=1, wallet=wallet_class(id=2, balance=5)))
            order.wallet.token = "secret"
            event.listen(db, "after_commit", lambda _: seen.append(order.wallet.token))
            commit_or_flush(db)
            gc.collect()

    seen: list[str] = []
    shop.run_in("route", work)
    assert seen == ["secret"]


def test_related_object_still_tracks_changes_in_place(shop: Shop, units: Any) -> None:
    shop.database.execute("ALTER TABLE wallets ADD COLUMN notes json")
    wallet_class, order_class = map_classes()
    wallet_class.notes = mapped_column(MutableDict.as_mutable(JSON))

    def change_notes(order: Any) -> None:
        order.wallet.notes["is_sent"] = True
        seen.append(inspect(order.wallet).modified)

    def work(_: Session) -> None:
        with units() as db:
            db.add(order := order_class(id=1, wallet=wallet_class(id=2, balance=5, notes={})))
            commit_or_flush(db, then=lambda: change_notes(order))
            gc.collect()

    seen: list[bool] = []
    shop.run_in("route", work)
    assert seen == [True]


@in_each_caller
@own_and_joined
@pytest.mark.parametrize("expires", [True, False])
@pytest.mark.parametrize("has_wallet", [False, True])
def test_loop_of_commits_keeps_no_object_in_the_session(
    shop: Shop, units: Any, caller: str, is_joined: bool, expires: bool, has_wallet: bool
) -> None:
    """Each commit goes through all the objects in its session, so keeping them would take quadratic time."""
    wallet_class, order_class = map_classes()

    def place(db: Session, number: int) -> None:
        order = order_class(id=number, wallet=wallet_class(id=number, balance=0) if has_wallet else None)
        db.add(order)
        commit_or_flush(db, then=lambda: sent.append(number))

    def work(own: Session) -> None:
        with units() if is_joined else nullcontext(own) as db:
            db.expire_on_commit = expires
            event.listen(db, "after_commit", lambda _: None)
            for number in range(2, 7):
                place(db, number)
            gc.collect()
            assert len(db.identity_map) == 0

    sent: list[int] = []
    shop.run_in(caller, work)
    assert shop.orders() == sent == [2, 3, 4, 5, 6]
