"""Runs the checkout example's webhook for a payment that is reported in several events."""

import os
from collections.abc import Iterator
from functools import partial
from itertools import permutations
from pathlib import Path
from typing import Any
from unittest.mock import Mock, patch

import pytest
from fastapi.testclient import TestClient
from sqlalchemy import Connection, text

from tests.support.example_copies import copy_with_mistake, import_file
from tests.support.examples import EXAMPLES
from tests.support.harness import Database, unique

HANDLER = EXAMPLES / "checkout/credits.py"
EVENTS = [
    ("checkout.session.completed", {"mode": "payment", "payment_status": "paid", "payment_intent": "pi_1"}),
    ("payment_intent.succeeded", {"id": "pi_1"}),
    ("refund.created", {"id": "re_1", "payment_intent": "pi_1", "status": "succeeded"}),
    ("refund.created", {"id": "re_2", "payment_intent": "pi_1", "status": "pending"}),
    ("refund.updated", {"id": "re_2", "payment_intent": "pi_1", "status": "succeeded"}),
    ("refund.created", {"id": "re_3", "payment_intent": "pi_1", "status": "pending"}),
    ("checkout.session.completed", {"mode": "payment", "payment_status": "unpaid", "payment_intent": "pi_2"}),
]


def import_handler(database: Database, handler: Path = HANDLER) -> dict[str, Any]:
    """Returns the module's variables, so that a test can replace its functions."""
    with patch.dict(os.environ, DATABASE_URL=database.url()):
        return vars(import_file(handler))


def with_mistake(old: str, new: str, directory: Path) -> Path:
    return copy_with_mistake(HANDLER, old, new, folder=HANDLER.parent, destination=directory) / HANDLER.name


def deliver_each_event_twice(database: Database, handler: Path) -> tuple[int, int]:
    """Returns how many grants and refunds the handler has booked."""

    def book(tag: str, db: Connection, name: str) -> None:
        db.execute(text("INSERT INTO entries (tag, name) VALUES (:tag, :name)"), {"tag": tag, "name": name})

    names = import_handler(database, handler)
    names |= {"grant_credits": partial(book, "grant"), "revoke_credits": partial(book, "refund")}
    events = [{"id": unique(), "type": kind, "data": {"object": subject}} for kind, subject in EVENTS]
    for event in events * 2:
        names["handle_event"](event)
    names["engine"].dispose()
    return len(database.entries("grant")), len(database.entries("refund"))


def test_payment_in_two_events_is_granted_once_and_keeps_both_refunds(database: Database) -> None:
    assert deliver_each_event_twice(database, HANDLER) == (1, 2)


@pytest.mark.parametrize(("ttl", "booked"), [("days=36000", (1, 2)), ("days=60", (2, 4))])
def test_payment_that_is_reported_again_years_later(
    database: Database, tmp_path: Path, ttl: str, booked: tuple[int, int]
) -> None:
    handler = with_mistake("days=36000", ttl, tmp_path)
    deliver_each_event_twice(database, handler)
    database.execute("UPDATE oncekey.idempotency_keys SET expires_at = expires_at - interval '10 years'")
    assert deliver_each_event_twice(database, handler) == booked


@pytest.mark.parametrize(
    ("advice", "mistake", "booked"),
    [
        pytest.param('grant", subject["id"]', 'grant", event["id"]', (2, 2), id="grant under the event's ID"),
        pytest.param(
            'revoke", subject["id"]', 'revoke", subject["payment_intent"]', (1, 1), id="refund under the payment's ID"
        ),
        pytest.param(' and subject["payment_status"] == "paid"', "", (2, 2), id="grant before the success"),
    ],
)
def test_control_without_the_advice_books_wrongly(
    database: Database, tmp_path: Path, advice: str, mistake: str, booked: tuple[int, int]
) -> None:
    assert deliver_each_event_twice(database, with_mistake(advice, mistake, tmp_path)) == booked


def test_example_applies_each_signed_event_once_and_rejects_others(database: Database) -> None:
    signed_event = import_file(HANDLER.with_name("provider.py")).signed_event
    failure = ("refund.failed", {"id": "re_1", "status": "failed"})
    balances = []
    with TestClient(import_handler(database)["app"]) as client:
        body, headers = signed_event("payment_intent.succeeded", {"id": "pi_9"})
        assert client.post("/webhooks/stripe", content=f"{body} ", headers=headers).status_code == 400
        for kind, subject in [*EVENTS, failure] * 2:
            body, headers = signed_event(kind, subject)
            client.post("/webhooks/stripe", content=body, headers=headers).raise_for_status()
            balances.append(database.execute("SELECT credits FROM balance")[0][0])
    assert balances == [100, 100, 0, 0, -100, -100, -100, 0] + [0] * 8


class Credits:
    """Runs the handler for one customer. Each payment or refund is worth 100 credits."""

    stops_at_zero = True

    def __init__(self, database: Database) -> None:
        self.names = import_handler(database)
        self.engine = self.names["engine"]
        self.names["grant_credits"] = lambda db, payment_id: self.add(db, 100)
        self.names["revoke_credits"] = lambda db, refund_id: -self.add(db, -100)
        self.names["restore_credits"] = lambda db, refund_id, revoked: self.add(db, revoked)

    def add(self, db: Connection, amount: int) -> int:
        """Changes the balance, and returns by how much."""
        balance: int = db.scalar(text("SELECT credits FROM balance FOR UPDATE"))
        change = max(amount, -balance) if self.stops_at_zero else amount
        db.execute(text("UPDATE balance SET credits = credits + :change"), {"change": change})
        return change

    def balance(self, *, change: int = 0) -> Any:
        with self.engine.begin() as db:
            self.add(db, change)
            return db.scalar(text("SELECT credits FROM balance"))

    def deliver(self, kind: str, object_id: str, status: str = "succeeded") -> None:
        self.names["handle_event"]({"type": kind, "data": {"object": {"id": object_id, "status": status}}})


@pytest.fixture
def customer(database: Database) -> Iterator[Credits]:
    database.execute("CREATE TABLE balance AS SELECT 0 AS credits")
    customer = Credits(database)
    yield customer
    customer.engine.dispose()


@pytest.mark.parametrize("balance", [130, 30, 0])
@pytest.mark.parametrize("failure", [("refund.failed", "failed"), ("refund.updated", "canceled")])
def test_failed_refund_restores_what_was_revoked_in_any_order(
    customer: Credits, failure: tuple[str, str], balance: int
) -> None:
    customer.balance(change=balance)
    for events in permutations([("refund.created", "succeeded"), ("refund.updated", "succeeded"), failure]):
        refund_id, has_failed = unique(), False
        for kind, status in events * 2:
            customer.deliver(kind, refund_id, status)
            has_failed |= status != "succeeded"
            assert customer.balance() == (balance if has_failed else max(balance - 100, 0)), events


@pytest.mark.parametrize("status", ["succeeded", "pending"])
def test_crash_while_restoring_is_repaired_by_the_redelivery(customer: Credits, status: str) -> None:
    customer.balance(change=30)
    customer.deliver("refund.created", "re_1", status)
    with patch.dict(customer.names, restore_credits=Mock(side_effect=ConnectionError)), pytest.raises(ConnectionError):
        customer.deliver("refund.failed", "re_1", "failed")
    customer.deliver("refund.failed", "re_1", "failed")
    assert customer.balance() == 30


@pytest.mark.parametrize(("stops_at_zero", "balances"), [(False, {0}), (True, {0, 100})])
def test_refund_that_replaces_a_failed_one_needs_a_negative_balance(
    customer: Credits, stops_at_zero: bool, balances: set[int]
) -> None:
    customer.stops_at_zero = stops_at_zero
    events = [
        ("payment_intent.succeeded", "payment", "succeeded"),
        ("refund.created", "first", "succeeded"),
        ("refund.failed", "first", "failed"),
        ("refund.created", "second", "succeeded"),
    ]
    results = set()
    for order in permutations(events):
        prefix = unique()
        customer.balance(change=-customer.balance())
        for kind, name, status in order:
            customer.deliver(kind, prefix + name, status)
        results.add(customer.balance())
    assert results == balances


def test_old_check_restores_a_refund_from_before_the_deployment(customer: Credits) -> None:
    revoked_earlier, revoke = {"re_1": 70}, customer.names["revoke_credits"]
    customer.names["revoke_credits"] = lambda db, refund_id: revoked_earlier.get(refund_id) or revoke(db, refund_id)
    customer.deliver("refund.failed", "re_1", "failed")
    assert customer.balance() == 70


@pytest.mark.parametrize(("restore_prefix", "balance"), [("restore/", 100), ("", 0)])
def test_old_check_needs_a_separate_key_for_restoring(customer: Credits, restore_prefix: str, balance: int) -> None:
    def add_unless_processed(db: Connection, key: str, amount: int) -> int:
        if db.execute(text("INSERT INTO taken VALUES (:key) ON CONFLICT DO NOTHING"), {"key": key}).rowcount:
            customer.add(db, amount)
        return abs(amount)

    customer.names["grant_credits"] = lambda db, key: add_unless_processed(db, key, 100)
    customer.names["revoke_credits"] = lambda db, key: add_unless_processed(db, key, -100)
    customer.names["restore_credits"] = lambda db, key, revoked: add_unless_processed(db, restore_prefix + key, revoked)
    customer.deliver("payment_intent.succeeded", "pi_1")
    customer.deliver("refund.created", "re_1")
    customer.deliver("refund.failed", "re_1", "failed")
    assert customer.balance() == balance


@pytest.mark.parametrize(("keeps_check", "balance"), [(True, 200), (False, 400)])
def test_old_check_covers_earlier_events_and_a_rolling_deployment(
    customer: Credits, keeps_check: bool, balance: int
) -> None:
    def grant_unless_processed(db: Connection, payment_id: str) -> None:
        if db.execute(text("INSERT INTO taken VALUES (:id) ON CONFLICT DO NOTHING"), {"id": payment_id}).rowcount:
            customer.add(db, 100)

    def old_worker(payment_id: str) -> None:
        with customer.engine.begin() as db:
            grant_unless_processed(db, payment_id)

    if keeps_check:
        customer.names["grant_credits"] = grant_unless_processed
    new_worker = partial(customer.deliver, "payment_intent.succeeded")
    for first, second in [(old_worker, new_worker), (new_worker, old_worker)]:
        payment_id = unique()
        first(payment_id)
        second(payment_id)
    assert customer.balance() == balance
