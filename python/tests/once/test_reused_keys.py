"""The money that a bank has moved equals the money in the ledger, whether a client retries or reuses its key."""

from collections.abc import Iterator
from typing import Any

import psycopg
import pytest

import oncekey
from tests.support.docs import DOCS, samples
from tests.support.harness import Database, Server, gunicorn, in_background, unique, uvicorn, wait_until

each_flow = pytest.mark.parametrize("flow", ["charge_then_credit", "order_then_charge", "debit_then_payout"])


@pytest.fixture(scope="module", params=["fastapi", "django"])
def server(request: pytest.FixtureRequest) -> Iterator[Server]:
    database = Database.create()
    database.execute(
        "CREATE TABLE transfers (account text, cents integer, key text UNIQUE, id serial);"
        "CREATE TABLE ledger (account text, cents integer, charge_id integer UNIQUE)"
    )
    _, right = samples(DOCS / "python/resumable.md", "Compensate in the step that calls the provider")
    command = uvicorn("fastapi_money:app") if request.param == "fastapi" else gunicorn("django_money:app")
    with Server(database, command, {"CHARGE_OR_CANCEL": right.split("\n\n")[0]}, ready_path="/health") as server:
        yield server


class Customer:
    """Always sends the same key, which is also the name of its account. `apps/money.py` describes the headers."""

    def __init__(self, server: Server, connection: psycopg.Connection[Any]) -> None:
        self.server, self.connection, self.key = server, connection, unique()

    def post(self, handler: str, mode: str = "resumable", **controls: str) -> int:
        """Runs a handler, and returns its status once the outcome is recorded."""
        headers = {"Idempotency-Key": self.key, "X-Account": self.key}
        headers |= {f"X-{name}": value for name, value in controls.items()}
        response = self.server.client.post(f"/{mode}/{handler}", headers=headers)
        running = "SELECT 1 FROM oncekey.idempotency_keys WHERE idempotency_key = %s AND state = 'processing'"
        wait_until("the outcome", lambda: not self.execute(running).fetchone())
        return response.status_code

    def execute(self, statement: Any) -> psycopg.Cursor[Any]:
        return self.connection.execute(statement, [self.key])

    def moved_and_booked(self) -> tuple[int, ...]:
        total = "SELECT coalesce(sum(cents), 0) FROM {} WHERE account = %s"
        return tuple(self.execute(total.format(table)).fetchone()[0] for table in ("transfers", "ledger"))

    def lose_record(self, cause: str) -> None:
        if cause == "purge":
            self.execute("DELETE FROM oncekey.idempotency_keys WHERE idempotency_key = %s")
            return
        self.server.database.pass_time(self.key, "49 hours")
        if cause == "sweep":
            self.connection.execute("UPDATE oncekey.idempotency_steps SET check_at = now()")
            self.connection.execute("SELECT oncekey.sweep()")

    def resolve(self, outcome: Any, status: int | None = None) -> None:
        (operation,) = [each for each in oncekey.list_unknown(self.connection) if each.scope == self.key]
        assert oncekey.resolve(self.connection, operation, outcome, status=status, reason="refunded")

    def undo_everything(self) -> None:
        """Refunds the transfers, whose keys the bank still remembers, and undoes the bookings."""
        self.execute("UPDATE transfers SET cents = 0 WHERE account = %s")
        self.execute("DELETE FROM ledger WHERE account = %s")

    def make_bank_forget(self) -> None:
        self.execute("UPDATE transfers SET key = NULL WHERE account = %s")


@pytest.fixture
def customer(server: Server) -> Iterator[Customer]:
    with server.database.connect() as connection:
        yield Customer(server, connection)


@each_flow
@pytest.mark.parametrize("cause", ["expiry", "sweep", "purge"])
@pytest.mark.parametrize("bank", ["remembers", "forgets"])
def test_reused_key_repeats_both_halves(customer: Customer, flow: str, cause: str, bank: str) -> None:
    assert customer.post(flow) == 201
    customer.lose_record(cause)
    if bank == "forgets":
        customer.make_bank_forget()
    assert (customer.post(flow), customer.moved_and_booked()) == (201, (200, 200))


@each_flow
@pytest.mark.parametrize("ending", ["expiry", "released", "operator"])
@pytest.mark.parametrize("bank", ["remembers", "forgets"])
def test_key_that_is_reused_after_a_refund_pays_again(customer: Customer, flow: str, ending: str, bank: str) -> None:
    assert customer.post(flow, stop="after 503") == 503
    if ending == "expiry":
        assert customer.post(flow) == 201
        customer.lose_record(ending)
    elif ending == "released":
        assert customer.post(flow, stop="after 409 released") == 409
    else:
        customer.resolve("completed", status=409)
        customer.lose_record("purge")
    customer.undo_everything()
    if bank == "forgets":
        customer.make_bank_forget()
    assert (customer.post(flow), customer.moved_and_booked()) == (201, (100, 100))


@each_flow
@pytest.mark.parametrize("answer", ["400", "401", "429", "503", "409 failed", "200 failed"])
def test_honest_retries_pay_once(customer: Customer, flow: str, answer: str) -> None:
    for place in ("between", "before", "after", "before"):
        assert customer.post(flow, stop=f"{place} {answer}") == int(answer[:3])
    assert (customer.post(flow), customer.moved_and_booked()) == (201, (100, 100))


@each_flow
def test_guard_releases_a_key_only_before_the_work_has_begun(customer: Customer, flow: str) -> None:
    assert customer.post(flow, stop="before 409 released") == 409
    assert customer.server.database.record(customer.key) is None
    assert customer.post(flow, stop="between 503") == 503
    assert [customer.post(flow, stop="before 409 released") for _ in range(2)] == [409, 409]
    assert (customer.post(flow), customer.moved_and_booked()) == (201, (100, 100))


@pytest.mark.parametrize(
    ("stops", "warnings"),
    [
        (["between 503", "before 200"], 1),
        (["between 503", "before 303"], 1),
        (["between 503", "before 200 completed"], 0),
        (["between 503", "before 404"], 0),
        (["between 503", "after 200"], 0),
        (["before 200"], 0),
    ],
    ids=str,
)
def test_retry_that_succeeds_before_any_step_is_logged(customer: Customer, stops: list[str], warnings: int) -> None:
    statuses = [customer.post("order_then_charge", stop=stop) for stop in stops]
    record = "SELECT id, state FROM oncekey.idempotency_keys WHERE idempotency_key = %s"
    operation_id, state = customer.execute(record).fetchone()
    assert state == ("completed" if statuses[-1] < 400 else "unknown")
    assert customer.server.log().count(f"a retry completed operation {operation_id}") == warnings


@pytest.mark.parametrize(("handler", "paid"), [("order_then_charge", 100), ("order_then_charge_the_current_amount", 1)])
def test_retry_must_take_the_amount_from_the_step(customer: Customer, handler: str, paid: int) -> None:
    assert customer.post(handler, stop="between 503") == 503
    assert (customer.post(handler, cents="1"), customer.moved_and_booked()) == (201, (paid, 100))


@pytest.mark.parametrize(
    ("precaution", "status", "paid_out"), [("resolve", 409, 0), ("wait", 504, 0), (None, 201, 100)]
)
def test_operator_must_stop_the_retries_before_a_refund(
    customer: Customer, precaution: str | None, status: int, paid_out: int
) -> None:
    assert customer.post("debit_then_payout", stop="between 503") == 503
    if precaution == "resolve":
        customer.resolve("completed", status=409)
    elif precaution == "wait":
        customer.server.database.pass_time(customer.key, "23 hours")
    customer.undo_everything()
    assert (customer.post("debit_then_payout"), customer.moved_and_booked()) == (status, (paid_out, 0))


with_and_without_the_guide = pytest.mark.parametrize(
    ("handler", "paid_out"), [("debit_then_payout", 0), ("debit_then_payout_outside_a_step", 100)]
)


@with_and_without_the_guide
def test_refunded_payout_is_not_sent_by_a_retry(customer: Customer, handler: str, paid_out: int) -> None:
    assert customer.post(handler, declines="yes", stop="after 504") == 504
    assert (customer.post(handler), customer.moved_and_booked()) == (201 if paid_out else 402, (paid_out, 0))


@with_and_without_the_guide
def test_payout_is_not_sent_by_a_retry_that_overtakes_its_refund(
    customer: Customer, handler: str, paid_out: int
) -> None:
    with customer.server.database.gate() as wait_for_bank:
        slow = in_background(customer.post, handler, declines="yes")
        wait_for_bank()
        customer.server.database.pass_time(customer.key, "30 seconds")
        assert customer.post(handler) == (201 if paid_out else 500)
    assert (slow.result(), customer.moved_and_booked()) == (402, (paid_out, 0))


@pytest.mark.parametrize("mode", ["at_most_once", "transactional"])
@pytest.mark.parametrize(("handler", "booked"), [("credit_each_charge_once", 100), ("credit_each_request", 200)])
def test_other_modes_need_a_unique_charge_id(customer: Customer, mode: str, handler: str, booked: int) -> None:
    assert customer.post(handler, mode) == 201
    customer.lose_record("sweep")
    assert (customer.post(handler, mode), customer.moved_and_booked()) == (201, (100, booked))


@pytest.mark.parametrize(("handler", "booked"), [("credit_each_charge_once", 100), ("credit_each_request", 9000)])
def test_transactional_route_must_book_the_providers_amount(customer: Customer, handler: str, booked: int) -> None:
    assert customer.post(handler, "transactional", stop="after 503") == 503
    assert (customer.post(handler, "transactional", cents="9000"), customer.moved_and_booked()) == (201, (100, booked))
