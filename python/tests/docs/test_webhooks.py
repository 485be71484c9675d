"""Runs the guide's handler for a payment that is reported in several events."""

import re
from functools import partial
from typing import Any

import pytest
from sqlalchemy import Connection, NullPool, create_engine, text

import oncekey
from tests.support.docs import DOCS, samples
from tests.support.harness import Database, unique

(HANDLER,) = samples(DOCS / "webhooks.md", "One payment in two events")
EVENTS = [
    ("checkout.session.completed", {"mode": "payment", "payment_status": "paid", "payment_intent": "pi_1"}),
    ("payment_intent.succeeded", {"id": "pi_1"}),
    ("refund.created", {"id": "re_1", "payment_intent": "pi_1", "status": "succeeded"}),
    ("refund.created", {"id": "re_2", "payment_intent": "pi_1", "status": "pending"}),
    ("refund.updated", {"id": "re_2", "payment_intent": "pi_1", "status": "succeeded"}),
    ("refund.created", {"id": "re_3", "payment_intent": "pi_1", "status": "pending"}),
    ("checkout.session.completed", {"mode": "payment", "payment_status": "unpaid", "payment_intent": "pi_2"}),
]


def deliver_each_event_twice(database: Database, handler: str) -> tuple[int, int]:
    """Returns how many grants and refunds the handler has booked."""

    def book(tag: str, db: Connection, name: str) -> None:
        db.execute(text("INSERT INTO entries (tag, name) VALUES (:tag, :name)"), {"tag": tag, "name": name})

    engine = create_engine(database.url("postgresql+psycopg"), poolclass=NullPool)
    names: dict[str, Any] = {"oncekey": oncekey, "engine": engine}
    names |= {"grant_credits": partial(book, "grant"), "revoke_credits": partial(book, "refund")}
    exec(handler, names)
    events = [{"id": unique(), "type": kind, "data": {"object": subject}} for kind, subject in EVENTS]
    for event in events * 2:
        names["handle_event"](event)
    return len(database.entries("grant")), len(database.entries("refund"))


def test_payment_in_two_events_is_granted_once_and_keeps_both_refunds(database: Database) -> None:
    assert deliver_each_event_twice(database, HANDLER) == (1, 2)


@pytest.mark.parametrize(("ttl", "booked"), [("days=36000", (1, 2)), ("days=60", (2, 4))])
def test_payment_that_is_reported_again_years_later(database: Database, ttl: str, booked: tuple[int, int]) -> None:
    handler = HANDLER.replace("days=36000", ttl)
    deliver_each_event_twice(database, handler)
    database.execute("UPDATE oncekey.idempotency_keys SET expires_at = expires_at - interval '10 years'")
    assert deliver_each_event_twice(database, handler) == booked


@pytest.mark.parametrize(
    ("advice", "mistake", "booked"),
    [
        pytest.param('grant", .*', 'grant", event["id"])', (2, 2), id="grant under the event's ID"),
        pytest.param('revoke", .*', 'revoke", subject["payment_intent"])', (1, 1), id="refund under the payment's ID"),
        pytest.param(' and .* == "paid"', "", (2, 2), id="grant before the success"),
    ],
)
def test_control_without_the_advice_books_wrongly(
    database: Database, advice: str, mistake: str, booked: tuple[int, int]
) -> None:
    assert deliver_each_event_twice(database, re.sub(advice, mistake, HANDLER)) == booked
