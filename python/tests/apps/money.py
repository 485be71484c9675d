"""Handlers that move money at a bank and book it in a ledger. `django_money.py` and `fastapi_money.py` serve them.

Headers steer an attempt, because they may differ in a retry. `X-Stop: PLACE STATUS [OUTCOME]` ends the handler with
that response `before`, `between` or `after` its two halves. With `X-Declines`, the bank declines a new transfer, and
answers only when no test holds the advisory lock 1. `X-Cents` stands for a cart, which the customer can edit.
"""

import os
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

import psycopg

import oncekey

DATABASE_URL = os.environ["DATABASE_URL"]
CENTS = 100


class DeclinedError(Exception):
    pass


class StopError(Exception):
    def __init__(self, status: str, outcome: str | None = None) -> None:
        self.status = int(status)
        self.headers = {"Oncekey-Outcome": outcome} if outcome else {}


@dataclass
class Handlers:
    headers: Mapping[str, str]
    db: Any
    execute: Callable[[str], object]  # Runs a statement on `db`.

    Declined = DeclinedError

    def run(self, name: str) -> tuple[int, dict[str, str]]:
        """Runs a handler, and returns the status and the headers of its response."""
        try:
            self.stop_at("before")
            getattr(self, name)(oncekey.current_operation())
            self.stop_at("after")
        except StopError as stop:
            return stop.status, stop.headers
        return 201, {}

    def charge_then_credit(self, operation: oncekey.Operation) -> None:
        self.transfer(operation.derive_key("charge"))
        self.stop_at("between")
        operation.step("credit", self.db, self.book)

    def order_then_charge(self, operation: oncekey.Operation) -> None:
        cents = operation.step("order", self.db, self.book)
        self.stop_at("between")
        self.transfer(operation.derive_key("charge"), cents)

    def order_then_charge_the_current_amount(self, operation: oncekey.Operation) -> None:
        operation.step("order", self.db, self.book)
        self.stop_at("between")
        self.transfer(operation.derive_key("charge"))

    def debit_then_payout(self, operation: oncekey.Operation) -> None:
        """Calls the bank and compensates in one step, with the guide's `charge_or_cancel`."""
        guide = {"operation": operation, "provider": self, "cancel_order": self.refund}
        exec(os.environ["CHARGE_OR_CANCEL"], guide)
        operation.step("debit", self.db, self.book)
        self.stop_at("between")
        if not operation.step("send", self.db, guide["charge_or_cancel"], {"id": 7, "card": "", "cents": CENTS}):
            self.decline()

    def debit_then_payout_outside_a_step(self, operation: oncekey.Operation) -> None:
        operation.step("debit", self.db, self.book)
        try:
            self.transfer(operation.derive_key("payout"))
        except DeclinedError:
            operation.step("refund", self.db, self.refund, 7)
            self.decline()

    def credit_each_charge_once(self, operation: oncekey.Operation) -> None:
        charge_id, cents = self.transfer(operation.derive_key("charge"))
        self.execute(f"INSERT INTO ledger VALUES ('{self.account}', {cents}, {charge_id}) ON CONFLICT DO NOTHING")

    def credit_each_request(self, operation: oncekey.Operation) -> None:
        self.transfer(operation.derive_key("charge"))
        self.book(self.db)

    @property
    def account(self) -> str:
        return self.headers["X-Account"]

    @property
    def cents(self) -> int:
        return int(self.headers.get("X-Cents", CENTS))

    def stop_at(self, place: str) -> None:
        wanted, *response = self.headers.get("X-Stop", "nowhere").split()
        if wanted == place:
            raise StopError(*response)

    def decline(self) -> None:
        self.stop_at("after")
        raise StopError("402", "completed")

    def book(self, db: object) -> int:
        self.execute(f"INSERT INTO ledger VALUES ('{self.account}', {self.cents})")
        return self.cents

    def refund(self, db: object, payout_id: int) -> None:
        self.execute(f"INSERT INTO ledger VALUES ('{self.account}', {-self.cents})")

    def charge(self, card: str, cents: int, idempotency_key: str) -> Any:
        return self.transfer(idempotency_key, cents)

    def transfer(self, key: str, cents: int | None = None) -> Any:
        """Stands in for the bank, which remembers the keys of its transfers. Returns a transfer's ID and amount."""
        with psycopg.connect(DATABASE_URL, autocommit=True) as bank:
            if earlier := bank.execute("SELECT id, cents FROM transfers WHERE key = %s", [key]).fetchone():
                return earlier
            if "X-Declines" in self.headers:
                bank.execute("SELECT pg_advisory_xact_lock_shared(1)")
                raise DeclinedError
            insert = "INSERT INTO transfers VALUES (%s, %s, %s) RETURNING id, cents"
            return bank.execute(insert, [self.account, cents or self.cents, key]).fetchone()
