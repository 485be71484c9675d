"""The FastAPI example's payment charges once and places one order, wherever it is interrupted.

With `ONCEKEYTEST_TIER=full`, one test kills the worker in the middle of payments 200 times.
"""

import os
import random
import subprocess
import sys
import threading
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field, replace
from itertools import count
from typing import Any
from uuid import uuid4

import httpx
import pytest

from tests.support.examples import EXAMPLES, start_example, worker_id
from tests.support.faults import holding, kill
from tests.support.harness import (
    IS_FULL,
    PACKAGE,
    TIMEOUT,
    Server,
    in_background,
    is_replay,
    problem,
    unique,
    wait_until,
)
from tests.support.processes import run
from tests.support.provider import Provider, start_provider, stripe_error

pytestmark = pytest.mark.ci

DECLINED_CARD = "pm_card_chargeDeclined"
WAITING_METHODS = ["pm_card_authenticationRequired", "pm_bank_debit"]
SUCCEEDED = "payment_intent.succeeded"
FAILED = "payment_intent.payment_failed"
PAST_THE_LEASE = "1 minute"
KILLS = 200 if IS_FULL else 2
CLIENTS = 4


@dataclass
class Payment:
    """One payment. Its key is also its SKU, and its amount identifies its charges."""

    server: Server
    provider: Provider
    card: str = "pm_card_visa"
    key: str = field(default_factory=unique)
    cents: int = field(default_factory=count(1000).__next__)

    def post(self) -> httpx.Response:
        body = {"sku": self.key, "cents": self.cents, "payment_method": self.card}
        return self.server.client.post(
            "/payments", json=body, headers={"X-Account-Id": "alice", "Idempotency-Key": self.key}
        )

    def find(self, response: httpx.Response, account: str = "alice") -> httpx.Response:
        return self.server.client.get(f"/payments/{response.json()['payment_id']}", headers={"X-Account-Id": account})

    def settle(self, *, succeeds: bool = True) -> None:
        (intent,) = self.intents()
        url = f"{self.provider.url}/settle/{intent['id']}"
        httpx.post(url, params={"succeeds": succeeds}, timeout=TIMEOUT, trust_env=False).raise_for_status()

    def deliver(self, event_type: str, subject: dict[str, Any]) -> int:
        """Sends a webhook, and returns the status of its response."""
        body, headers = self.provider.module["signed_event"](event_type, subject)
        return self.server.client.post("/webhooks/stripe", content=body, headers=headers).status_code

    def lose_webhooks(self) -> None:
        self.provider.module["WEBHOOK_URL"] = str(self.server.client.base_url.join("/nowhere"))

    def crash(self, request: Future[httpx.Response]) -> None:
        kill(worker_id(self.server))
        assert isinstance(request.exception(), httpx.TransportError)

    def end_sessions(self, sessions: list[int]) -> None:
        """A dead worker's blocked statement could otherwise still commit."""
        terminate = "SELECT pg_terminate_backend(pid, %s) FROM unnest(%s::int[]) AS pid"
        self.server.database.execute(terminate, TIMEOUT * 1000, sessions)

    def crash_in_provider_call(self, *, is_before: bool = False) -> None:
        with self.provider.interrupt(is_before=is_before) as wait_for_call:
            request = in_background(self.post)
            wait_for_call()
            self.crash(request)

    def retry_after(self, interval: str) -> httpx.Response:
        self.server.database.pass_time(self.key, interval)
        response = self.post()
        # Retry once more if a new worker's first sweep had the record locked.
        return self.post() if problem(response) == (503, "not-committed") else response

    def effects(self) -> tuple[list[str], int, int]:
        """Returns the statuses of the payment's rows, and the numbers of charges and orders."""
        rows = self.server.database.execute("SELECT status FROM payments WHERE sku = %s", self.key)
        return [status for (status,) in rows], len(self.charges()), len(self.orders())

    def intents(self) -> list[Any]:
        intents = list(self.provider.module["intents"].values())  # Another thread adds to them.
        return [intent for intent in intents if intent["amount"] == self.cents]

    def charges(self) -> list[Any]:
        return [intent for intent in self.intents() if intent["status"] == "succeeded"]

    def orders(self) -> list[Any]:
        return self.server.database.execute("SELECT order_id FROM orders WHERE strpos(content, %s) > 0", self.key)

    def assert_paid_once(self, response: httpx.Response) -> None:
        assert response.status_code == 201, response.text
        retry = self.post()
        assert (retry.content, is_replay(retry)) == (response.content, True)
        assert self.effects() == (["paid"], 1, 1)
        assert self.orders() == [(response.json()["order_id"],)]
        assert self.charges()[0]["metadata"] == {"payment_id": response.json()["payment_id"]}


class Killer:
    """Kills the worker at random moments, while clients pay and retry."""

    def __init__(self, server: Server, provider: Provider) -> None:
        self.server = server
        self.provider = provider
        self.killed: list[int] = []
        self.hits: set[int] = set()  # The numbers of the kills that interrupted a claimed payment.
        self.stages: list[str] = []  # The effects that each interrupted payment had had.
        self.paid: list[tuple[Payment, httpx.Response]] = []

    def run_round(self) -> None:
        """The second kill can hit the retries that follow the first."""
        webhook = random.choice(["/webhooks/stripe", "/nowhere"])
        self.provider.module["WEBHOOK_URL"] = str(self.server.client.base_url.join(webhook))
        is_over = threading.Event()
        clients = [in_background(self._keep_paying, is_over) for _ in range(CLIENTS)]
        try:
            self._kill()
            self._kill()
        finally:
            is_over.set()
            for client in clients:
                client.result()

    def _kill(self) -> None:
        worker = wait_until("a new worker", self._live_worker)
        calls = self.provider.calls + random.randint(1, 2 * CLIENTS)
        wait_until("calls of the provider", lambda: self.provider.calls >= calls)
        time.sleep(random.uniform(0, 0.05))  # Any moment will do, so long as it varies.
        self.killed.append(worker)
        kill(worker)

    def _live_worker(self) -> int | None:
        with suppress(httpx.TransportError):
            worker = worker_id(self.server)
            return None if worker in self.killed[-1:] else worker
        return None

    def _keep_paying(self, is_over: threading.Event) -> None:
        while not is_over.is_set():
            payment = Payment(self.server, self.provider)
            self.paid.append((payment, self._pay(payment)))

    def _pay(self, payment: Payment) -> httpx.Response:
        for _ in range(10):
            try:
                response = payment.post()
                if response.status_code == 201:
                    return response
            except httpx.TransportError:
                number = len(self.killed)
                if self.server.database.record(payment.key) == "processing":
                    self.hits.add(number)
                    self.stages.append(str(payment.effects()))
            self.server.database.pass_time(payment.key, PAST_THE_LEASE)
        raise AssertionError(f"the key {payment.key} is blocked")


@pytest.fixture(scope="module")
def shop() -> Iterator[tuple[Server, Provider]]:
    with start_provider() as provider, start_example("fastapi", PROVIDER_URL=provider.url) as server:
        yield server, provider


@pytest.fixture
def payment(shop: tuple[Server, Provider]) -> Payment:
    server, provider = shop
    provider.module["WEBHOOK_URL"] = str(server.client.base_url.join("/webhooks/stripe"))
    provider.calls = 0
    provider.failure = None
    return Payment(server, provider)


def test_webhook_that_arrives_before_the_providers_response_places_the_only_order(payment: Payment) -> None:
    with payment.provider.interrupt(loses_response=False) as wait_for_call:
        request = in_background(payment.post)
        wait_for_call()
        assert payment.effects() == (["paid"], 1, 1)
    payment.assert_paid_once(request.result())
    assert payment.provider.calls == 1


def test_retry_that_parses_differently_charges_the_saved_card(payment: Payment) -> None:
    payment.provider.failure = stripe_error(500)
    other = replace(payment, card=DECLINED_CARD)
    body = {"sku": other.key, "cents": other.cents, "payment_method": other.card}
    payment.server.client.post("/payments", json=body, headers={"X-Account-Id": "bob", "Idempotency-Key": other.key})
    assert payment.post().status_code == 503
    # Give Alice's record the fingerprint of Bob's request, as if the two bodies differed only for the framework.
    payment.server.database.execute(
        "UPDATE oncekey.idempotency_keys AS alice SET fingerprint = bob.fingerprint"
        " FROM oncekey.idempotency_keys AS bob"
        " WHERE alice.idempotency_key = %s AND bob.idempotency_key = alice.idempotency_key AND bob.scope = 'bob'",
        payment.key,
    )
    payment.provider.failure = None
    assert (other.retry_after(PAST_THE_LEASE).status_code, len(payment.charges())) == (201, 1)


def test_handler_holds_no_connection_while_it_calls_the_provider(payment: Payment) -> None:
    payment.lose_webhooks()
    with payment.provider.interrupt(loses_response=False) as wait_for_call:
        request = in_background(payment.post)
        wait_for_call()
        assert payment.server.client.get("/connections").json() == 0
        wait_until("the end of all transactions", lambda: payment.server.database.open_transactions() == 0)
    payment.assert_paid_once(request.result())


@pytest.mark.parametrize(("table", "effects"), [("payments", ([], 0, 0)), ("orders", (["pending"], 1, 0))])
def test_retry_resumes_after_a_crash_inside_a_transaction(payment: Payment, table: str, effects: object) -> None:
    payment.lose_webhooks()
    with holding(payment.server.database, f"LOCK TABLE {table} IN SHARE MODE") as wait_for_statement:
        request = in_background(payment.post)
        wait_for_statement()
        payment.crash(request)
    assert payment.effects() == effects
    payment.assert_paid_once(payment.retry_after(PAST_THE_LEASE))


def test_retry_resumes_after_a_crash_between_saving_and_charging(payment: Payment) -> None:
    payment.crash_in_provider_call(is_before=True)
    assert payment.effects() == (["pending"], 0, 0)
    payment.assert_paid_once(payment.retry_after(PAST_THE_LEASE))


@pytest.mark.parametrize("has_webhook", [False, True])
def test_retry_resumes_after_a_crash_during_the_charge(payment: Payment, has_webhook: bool) -> None:
    if not has_webhook:
        payment.lose_webhooks()
    payment.crash_in_provider_call()
    assert payment.effects() == ((["paid"], 1, 1) if has_webhook else (["pending"], 1, 0))
    payment.assert_paid_once(payment.retry_after(PAST_THE_LEASE))


def test_retry_resumes_at_once_after_the_providers_response_is_lost(payment: Payment) -> None:
    payment.lose_webhooks()
    with payment.provider.interrupt() as wait_for_call:
        request = in_background(payment.post)
        wait_for_call()
    assert (request.result().status_code, payment.effects()) == (503, (["pending"], 1, 0))
    payment.assert_paid_once(payment.post())


def test_retry_gets_the_same_order_after_a_crash_before_the_response_is_recorded(payment: Payment) -> None:
    payment.lose_webhooks()
    lock = "SELECT FROM oncekey.idempotency_keys WHERE idempotency_key = %s FOR UPDATE"
    with ExitStack() as locks:
        with payment.provider.interrupt(loses_response=False) as wait_for_call:
            request = in_background(payment.post)
            wait_for_call()
            wait_for_statement = locks.enter_context(holding(payment.server.database, lock, payment.key))
        first, sessions = request.result(), wait_for_statement()
        kill(worker_id(payment.server))
        payment.end_sessions(sessions)
    assert (payment.server.database.record(payment.key), payment.effects()) == ("processing", (["paid"], 1, 1))
    retry = payment.retry_after(PAST_THE_LEASE)
    assert (retry.content, is_replay(retry)) == (first.content, False)
    payment.assert_paid_once(retry)


@pytest.mark.parametrize("has_crashed", [False, True])
@pytest.mark.parametrize(
    ("changes", "code"),
    [
        ({"card": DECLINED_CARD}, "card_declined"),
        ({"card": "pm_missing"}, "resource_missing"),
        ({"cents": 1}, "amount_too_small"),
    ],
)
def test_refusal_is_final(payment: Payment, changes: dict[str, Any], code: str, has_crashed: bool) -> None:
    payment = replace(payment, **changes)
    if has_crashed:
        payment.crash_in_provider_call()
    refused, retry = payment.retry_after(PAST_THE_LEASE), payment.post()
    assert (refused.status_code, refused.json()) == (402, {"detail": code})
    assert "oncekey-outcome" not in refused.headers
    assert (retry.status_code, retry.content, is_replay(retry)) == (402, refused.content, True)
    assert (payment.effects(), payment.provider.calls) == ((["declined"], 0, 0), 1 + has_crashed)


@pytest.mark.parametrize("name", ["sku", "payment_method"])
def test_text_that_cannot_be_stored_is_rejected(payment: Payment, name: str) -> None:
    body = {"sku": "tea", "cents": payment.cents, "payment_method": payment.card, name: "a\0"}
    headers = {"X-Account-Id": "alice", "Idempotency-Key": payment.key}
    assert payment.server.client.post("/payments", json=body, headers=headers).status_code == 422


@pytest.mark.parametrize(
    ("status", "kind"),
    [
        (400, "idempotency_error"),  # The key was used with other parameters.
        (401, "invalid_request_error"),  # The API key was replaced.
        (409, "invalid_request_error"),  # The first call is still running.
        (429, "invalid_request_error"),
    ],
)
def test_error_that_hides_an_earlier_charge_is_not_a_refusal(payment: Payment, status: int, kind: str) -> None:
    payment.lose_webhooks()
    payment.crash_in_provider_call()
    payment.provider.failure = stripe_error(status, kind)
    assert (payment.retry_after(PAST_THE_LEASE).status_code, payment.effects()) == (503, (["pending"], 1, 0))
    payment.provider.failure = None
    payment.assert_paid_once(payment.post())


@pytest.mark.parametrize("has_charged", [False, True])
@pytest.mark.parametrize(("retries", "pause"), [(30, "1 second"), (22, "1 hour")])
def test_client_that_retries_through_an_outage_is_charged_once(
    payment: Payment, retries: int, pause: str, has_charged: bool
) -> None:
    payment.lose_webhooks()
    with payment.provider.interrupt(is_before=not has_charged) as wait_for_call:
        request = in_background(payment.post)
        wait_for_call()
        payment.provider.failure = stripe_error(503)
    responses = [request.result(), *(payment.retry_after(pause) for _ in range(retries))]
    assert {(*problem(response), is_replay(response)) for response in responses} == {(503, None, False)}
    assert (payment.effects(), payment.provider.calls) == ((["pending"], int(has_charged), 0), 1 + retries)

    payment.provider.failure = None
    payment.assert_paid_once(payment.retry_after("1 second"))


def test_retries_during_an_outage_do_not_extend_the_retry_window(payment: Payment) -> None:
    payment.provider.failure = stripe_error(503)
    assert [payment.post().status_code, payment.retry_after("12 hours").status_code] == [503, 503]
    payment.provider.failure = None
    assert problem(payment.retry_after("12 hours")) == (504, "outcome-unknown")
    assert payment.effects() == (["pending"], 0, 0)


def test_slow_attempt_that_a_retry_overtakes_gets_the_same_order(payment: Payment) -> None:
    payment.lose_webhooks()
    with payment.provider.interrupt(loses_response=False) as wait_for_call:
        slow = in_background(payment.post)
        wait_for_call()
        retry = payment.retry_after(PAST_THE_LEASE)
    assert slow.result().content == retry.content
    payment.assert_paid_once(retry)


def test_retry_gets_the_webhooks_order_although_the_provider_replays_its_500(payment: Payment) -> None:
    payment.lose_webhooks()
    payment.crash_in_provider_call()
    payment.provider.failure = stripe_error(500)
    assert payment.retry_after(PAST_THE_LEASE).status_code == 503
    assert payment.deliver(SUCCEEDED, payment.charges()[0]) == 204
    payment.assert_paid_once(payment.post())


@pytest.mark.parametrize("method", WAITING_METHODS)
def test_order_is_placed_only_when_a_waiting_payment_succeeds(payment: Payment, method: str) -> None:
    payment.card = method
    accepted = payment.post()
    assert (accepted.status_code, accepted.json()["order_id"]) == (202, None)
    assert payment.deliver("payment_intent.processing", payment.intents()[0]) == 204
    assert payment.effects() == (["pending"], 0, 0)

    payment.settle()
    assert payment.effects() == (["paid"], 1, 1)
    assert payment.find(accepted).json() == {"status": "paid", "order_id": payment.orders()[0][0]}
    retry = payment.post()
    assert (retry.content, is_replay(retry), payment.effects()) == (accepted.content, True, (["paid"], 1, 1))


def test_only_the_payer_gets_the_secret_for_authentication_and_no_record_has_it(payment: Payment) -> None:
    payment.card = "pm_card_authenticationRequired"
    accepted = payment.post()
    secret = payment.intents()[0]["client_secret"]
    assert secret not in accepted.text
    assert payment.find(accepted).json() == {"status": "requires_action", "client_secret": secret}
    assert payment.find(accepted, "mallory").status_code == 404


def test_waiting_payment_that_fails_has_no_order(payment: Payment) -> None:
    payment.card = "pm_bank_debit"
    accepted = payment.post()
    assert payment.find(accepted).json() == {"status": "pending", "order_id": None}
    payment.settle(succeeds=False)
    assert (payment.find(accepted).json()["status"], payment.effects()) == ("declined", (["declined"], 0, 0))


def test_retry_gets_the_order_of_a_waiting_payment_that_succeeded_after_a_crash(payment: Payment) -> None:
    payment.card = "pm_bank_debit"
    payment.crash_in_provider_call()
    payment.settle()
    payment.assert_paid_once(payment.retry_after(PAST_THE_LEASE))


@pytest.mark.parametrize("events", [(FAILED, SUCCEEDED, SUCCEEDED), (SUCCEEDED, FAILED, SUCCEEDED)])
def test_repeated_events_in_any_order_place_one_order(payment: Payment, events: tuple[str, ...]) -> None:
    payment.lose_webhooks()
    payment.card = "pm_card_authenticationRequired"
    payment.post()
    payment.settle()
    assert [payment.deliver(event, payment.intents()[0]) for event in events] == [204, 204, 204]
    assert payment.effects() == (["paid"], 1, 1)


@pytest.mark.parametrize(("age", "orders"), [("10 years", 1), ("100 years", 2)])
def test_resent_event_places_no_order_until_the_record_expires(payment: Payment, age: str, orders: int) -> None:
    payment.server.database.pass_time(payment.post().json()["payment_id"], age)
    # Reset the status, which would also prevent a second order.
    payment.server.database.execute("UPDATE payments SET status = 'pending' WHERE sku = %s", payment.key)
    assert payment.deliver(SUCCEEDED, payment.charges()[0]) == 204
    assert len(payment.orders()) == orders


@pytest.mark.parametrize(
    ("event_type", "subject"),
    [
        (SUCCEEDED, {"object": "payment_intent", "metadata": {}}),
        (SUCCEEDED, {"object": "payment_intent", "metadata": {"payment_id": "1"}}),
        (SUCCEEDED, {"object": "payment_intent", "metadata": {"payment_id": str(uuid4())}}),
        ("balance.available", {"object": "balance"}),
        ("invoice.created", {"object": "invoice", "metadata": None}),
    ],
    ids=["no ID", "another kind of ID", "unknown ID", "no metadata", "null metadata"],
)
def test_event_from_elsewhere_is_acknowledged(payment: Payment, event_type: str, subject: dict[str, Any]) -> None:
    orders = payment.server.database.count("orders")
    assert payment.deliver(event_type, subject) == 204
    assert payment.server.database.count("orders") == orders


@pytest.mark.parametrize("status", ["paid", "cancelled"])
def test_late_event_places_no_order_after_an_operator_has_acted(payment: Payment, status: str) -> None:
    payment.lose_webhooks()
    payment.crash_in_provider_call()
    payment.server.database.execute("UPDATE payments SET status = %s WHERE sku = %s", status, payment.key)
    assert payment.deliver(SUCCEEDED, payment.charges()[0]) == 204
    assert payment.effects() == ([status], 1, 0)


def test_forged_event_places_no_order(payment: Payment) -> None:
    payment.card = "pm_bank_debit"
    payment.post()
    _, headers = payment.provider.module["signed_event"](FAILED, payment.intents()[0])
    body, _ = payment.provider.module["signed_event"](SUCCEEDED, payment.intents()[0])
    assert payment.server.client.post("/webhooks/stripe", content=body, headers=headers).status_code == 400
    assert payment.effects() == (["pending"], 0, 0)


def test_retry_after_the_provider_has_forgotten_its_key_charges_nothing(payment: Payment) -> None:
    payment.lose_webhooks()
    payment.crash_in_provider_call()
    payment.provider.module["results"].clear()
    assert problem(payment.retry_after("25 hours")) == (504, "outcome-unknown")
    assert (payment.effects(), payment.provider.calls) == ((["pending"], 1, 0), 1)


def close_abandoned_checkouts(server: Server, provider: Provider, *, waits: bool = True) -> None:
    """Runs the example's task. As a negative control, `waits=False` makes it close recent checkouts too."""
    environment = {"DATABASE_URL": server.database.url(), "PROVIDER_URL": provider.url, "PYTHONPATH": str(PACKAGE)}
    code = (EXAMPLES / "fastapi/close_abandoned.py").read_text()
    task = [sys.executable, "-c", code if waits else code.replace(" - RETRY_WINDOW - REQUEST_TIMEOUT", "")]
    subprocess.run(task, cwd=EXAMPLES / "fastapi", env=os.environ | environment, check=True, timeout=TIMEOUT)


@pytest.mark.parametrize("has_saved_again", [False, True])
def test_tasks_leave_a_reused_key_to_an_operator(payment: Payment, has_saved_again: bool) -> None:
    database = payment.server.database
    payment.assert_paid_once(payment.post())
    database.execute("UPDATE payments SET attempted_at = now() - interval '25 hours' WHERE sku = %s", payment.key)
    payment.provider.failure = stripe_error(503)
    assert problem(payment.retry_after("48 hours")) == (503, None)
    payment.provider.failure = None
    if not has_saved_again:
        database.execute("DELETE FROM payments WHERE sku = %s AND status = 'pending'", payment.key)
    database.pass_time(payment.key, "24 hours")
    complete_paid_orders(payment.server)
    close_abandoned_checkouts(payment.server, payment.provider)
    assert database.record(payment.key) == "unknown"


def test_task_closes_abandoned_checkouts_unless_they_may_still_be_paid(payment: Payment) -> None:
    server, provider = payment.server, payment.provider

    def abandon(card: str, age: str, *, is_before: bool = False) -> Payment:
        abandoned = Payment(server, provider, card)
        with provider.interrupt(is_before=is_before) as wait_for_call:
            request = in_background(abandoned.post)
            wait_for_call()
        assert request.result().status_code == 503
        server.database.pass_time(abandoned.key, age)
        return abandoned

    ordered = abandon("pm_card_visa", "24 hours")
    payment.lose_webhooks()
    charged = abandon("pm_card_visa", "24 hours")
    unsent = abandon("pm_card_visa", "24 hours", is_before=True)
    waiting = abandon("pm_card_authenticationRequired", "24 hours")
    recent = abandon("pm_card_authenticationRequired", "23 hours 1 minute")

    # An earlier attempt has saved this one, and the last one has crashed before it could mark the row.
    server.database.execute(
        "UPDATE payments SET attempted_at = now() - interval '25 hours' WHERE sku = %s", waiting.key
    )
    close_abandoned_checkouts(server, provider)

    ordered.assert_paid_once(ordered.post())
    for closed in (unsent, waiting):
        retry = closed.post()
        assert (retry.status_code, is_replay(retry), closed.effects()) == (402, True, (["declined"], 0, 0))
    assert [problem(kept.post()) for kept in (charged, recent)] == [(504, "outcome-unknown")] * 2
    statuses = [intent["status"] for each in (waiting, charged, recent) for intent in each.intents()]
    assert statuses == ["canceled", "succeeded", "requires_action"]


@pytest.mark.parametrize(("waits", "status"), [(True, 201), (False, 402)])
def test_task_must_wait_for_an_attempt_that_is_still_running(payment: Payment, waits: bool, status: int) -> None:
    with payment.provider.interrupt(is_before=True, loses_response=False) as wait_for_call:
        request = in_background(payment.post)
        wait_for_call()
        payment.server.database.pass_time(payment.key, PAST_THE_LEASE)
        close_abandoned_checkouts(payment.server, payment.provider, waits=waits)
    request.result()
    assert (payment.post().status_code, len(payment.charges())) == (status, 1)


def complete_paid_orders(server: Server) -> None:
    run("import runpy; runpy.run_path('complete_paid.py', run_name='__main__')", server.database, EXAMPLES / "fastapi")


def test_task_completes_only_checkouts_whose_order_is_placed(payment: Payment) -> None:
    unpaid = Payment(payment.server, payment.provider, WAITING_METHODS[0])
    for each in (payment, unpaid):
        with each.provider.interrupt() as wait_for_call:
            request = in_background(each.post)
            wait_for_call()
        assert request.result().status_code == 503
        each.server.database.wait_for_record(each.key, "unknown")
    complete_paid_orders(payment.server)
    assert [each.server.database.record(each.key) for each in (payment, unpaid)] == ["completed", "unknown"]
    payment.assert_paid_once(payment.post())


@pytest.mark.parametrize("task", ["complete_paid", "close_abandoned"])
def test_tasks_complete_a_retried_checkout_whose_webhook_has_placed_the_order(payment: Payment, task: str) -> None:
    payment.lose_webhooks()
    for _ in range(2):
        with payment.provider.interrupt() as wait_for_call:
            request = in_background(payment.post)
            wait_for_call()
        assert request.result().status_code == 503
        payment.server.database.wait_for_record(payment.key, "unknown")
    assert payment.deliver(SUCCEEDED, payment.charges()[0]) == 204
    if task == "complete_paid":
        complete_paid_orders(payment.server)
    else:
        close_abandoned_checkouts(payment.server, payment.provider, waits=False)
    assert payment.server.database.record(payment.key) == "completed"
    payment.assert_paid_once(payment.post())


def test_checker_sees_the_second_charge_of_a_provider_without_keys(payment: Payment) -> None:
    payment.lose_webhooks()
    payment.crash_in_provider_call()
    payment.provider.module["results"].clear()
    retry = payment.retry_after(PAST_THE_LEASE)
    assert (retry.status_code, payment.effects()) == (201, (["paid"], 2, 1))
    with pytest.raises(AssertionError):
        payment.assert_paid_once(retry)


def test_each_payment_is_charged_and_ordered_once_despite_random_kills(shop: tuple[Server, Provider]) -> None:
    killer = Killer(*shop)
    while len(killer.hits) < KILLS:
        killer.run_round()
        misses = len(killer.killed) - len(killer.hits)
        assert misses < max(KILLS // 4, 20), "too many kills interrupt no payment"
    print(f"{len(killer.hits)} of {len(killer.killed)} kills interrupted some of {len(killer.paid)} payments")
    print(f"their rows, charges and orders at that moment: {Counter(killer.stages)}")

    for payment, response in killer.paid:
        # A kill can also come between a response and its record.
        if payment.server.database.record(payment.key) != "completed":
            assert payment.retry_after(PAST_THE_LEASE).content == response.content
        payment.assert_paid_once(response)
