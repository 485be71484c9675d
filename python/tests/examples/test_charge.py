"""The Django example's card charge places one order for one charge, and tells its client the truth."""

import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from itertools import count
from pathlib import Path
from typing import Any
from uuid import uuid4

import httpx
import pytest
import requests
import tenacity
from prometheus_client.parser import text_string_to_metric_families
from urllib3 import Retry

from tests.support.clients import Clock, documented_client
from tests.support.example_copies import copy_with_mistake, migrate
from tests.support.examples import EXAMPLES, worker_id
from tests.support.faults import commits_wait, cut_blocked_connections, holding, kill
from tests.support.harness import PACKAGE, TIMEOUT, Database, Server, gunicorn, in_background, problem, unique
from tests.support.provider import Provider, start_provider, stripe_error

pytestmark = pytest.mark.ci

EXAMPLE = EXAMPLES / "charge"
DECLINED_CARD = "pm_card_chargeDeclined"
WAITING_CARD = "pm_card_authenticationRequired"
SUCCEEDED = "payment_intent.succeeded"
FAILED = "payment_intent.payment_failed"
STOCK = 5

PENDING = (["pending"], 0, 0, STOCK - 1)
CHARGED = (["pending"], 1, 0, STOCK - 1)
PAID = (["paid"], 1, 1, STOCK - 1)
DECLINED = (["declined"], 0, 0, STOCK)


@dataclass
class Purchase:
    """One purchase of a product of its own, whose SKU is also the key. The price identifies its charges."""

    server: Server
    provider: Provider
    card: str = "pm_card_visa"
    key: str = field(default_factory=unique)
    cents: int = field(default_factory=count(1000).__next__)

    def __post_init__(self) -> None:
        self.sku, self.database = self.key, self.server.database
        self.url = str(self.server.client.base_url.join("/payments"))
        self.database.execute("INSERT INTO products VALUES (%s, %s, %s)", self.sku, self.cents, STOCK)

    def arguments(self) -> dict[str, Any]:
        headers = {"X-Account-Id": "alice", "Idempotency-Key": self.key}
        return {"json": {"sku": self.sku, "payment_method": self.card}, "headers": headers}

    def post(self) -> httpx.Response:
        return self.server.client.post(self.url, **self.arguments())

    def outcome(self, patience: int = 600) -> tuple[str, str]:
        """Returns the outcome and the reason that the book's client reports."""
        send_once = documented_client(Clock(lambda _: None))
        with direct_session() as session:
            request = requests.Request("POST", self.url, **self.arguments())
            return send_once(session, request, self.key, timeout=TIMEOUT, patience=patience)[:2]

    def lose_response(self, *, is_before: bool = False) -> None:
        """Makes one attempt, whose call fails before or after the provider has charged the card."""
        with self.provider.interrupt(is_before=is_before) as wait_for_call:
            request = in_background(self.post)
            wait_for_call()
        assert request.result().status_code == 503

    def deliver(self, event_type: str, subject: dict[str, Any]) -> int:
        body, headers = self.provider.module["signed_event"](event_type, subject)
        return self.server.client.post("/webhooks/stripe", content=body, headers=headers).status_code

    def pass_time(self, interval: str) -> None:
        older = "UPDATE payments SET created_at = created_at - %s::interval WHERE product_id = %s"
        self.database.execute(older, interval, self.sku)

    def run_task(self) -> None:
        environment = {"DATABASE_URL": self.database.url(), "PROVIDER_URL": self.provider.url}
        command = [sys.executable, "manage.py", "settle_payments"]
        subprocess.run(command, cwd=EXAMPLE, env=os.environ | environment, check=True, timeout=TIMEOUT)

    def intents(self) -> list[Any]:
        return [intent for intent in list(self.provider.module["intents"].values()) if intent["amount"] == self.cents]

    def effects(self) -> tuple[list[str], int, int, int]:
        """Returns the statuses of the payments, the numbers of charges and orders, and the stock."""
        rows = self.database.execute("SELECT status FROM payments WHERE product_id = %s ORDER BY created_at", self.sku)
        charges = sum(intent["status"] == "succeeded" for intent in self.intents())
        orders = self.database.count("orders JOIN payments ON payments.id = payment_id WHERE product_id = %s", self.sku)
        [(stock,)] = self.database.execute("SELECT stock FROM products WHERE sku = %s", self.sku)
        return [status for (status,) in rows], charges, orders, stock


def direct_session() -> requests.Session:
    session = requests.Session()
    session.trust_env = False
    return session


def start_server(folder: Path, provider: Provider) -> Server:
    database = Database.create(install=False)
    migrate(folder, database)
    environment = {"PROVIDER_URL": provider.url, "PYTHONPATH": os.pathsep.join(map(str, [PACKAGE, folder]))}
    return Server(database, [*gunicorn("django_shop:app"), "--preload"], environment, ready_path="/pid")


@pytest.fixture(scope="module")
def shop() -> Iterator[tuple[Server, Provider]]:
    with start_provider() as provider, start_server(EXAMPLE, provider) as server:
        yield server, provider


def send_webhooks_to(purchase: Purchase, path: str) -> Purchase:
    purchase.provider.module["WEBHOOK_URL"] = str(purchase.server.client.base_url.join(path))
    return purchase


@pytest.fixture
def purchase(shop: tuple[Server, Provider]) -> Purchase:
    """A purchase whose webhooks are lost, so that only its retries can place the order."""
    server, provider = shop
    provider.calls, provider.failure = 0, None
    return send_webhooks_to(Purchase(server, provider), "/nowhere")


def with_tenacity(purchase: Purchase) -> int:
    @tenacity.retry(stop=tenacity.stop_after_attempt(3), wait=tenacity.wait_exponential())
    def post() -> int:
        return purchase.post().raise_for_status().status_code

    return post()


def with_urllib3(purchase: Purchase) -> int:
    with direct_session() as session:
        retry = Retry(total=3, allowed_methods=["POST"])
        session.mount("http://", requests.adapters.HTTPAdapter(max_retries=retry))
        return session.post(purchase.url, timeout=TIMEOUT, **purchase.arguments()).status_code


# Each moment stops an attempt, and comes with the effects that the attempt has had by then.
MOMENTS: dict[str, tuple[Callable[[Purchase], Any], object]] = {
    "while saving": (lambda each: holding(each.database, "LOCK TABLE payments IN SHARE MODE"), ([], 0, 0, STOCK)),
    "before the call": (lambda each: each.provider.interrupt(is_before=True), PENDING),
    "during the call": (lambda each: each.provider.interrupt(), CHARGED),
    "after the call": (lambda each: holding(each.database, "LOCK TABLE orders IN SHARE MODE"), CHARGED),
}


@pytest.mark.parametrize("client", [with_tenacity, with_urllib3])
@pytest.mark.parametrize("moment", MOMENTS)
def test_stock_client_gets_one_order_and_one_charge_after_a_kill(purchase: Purchase, client: Any, moment: str) -> None:
    stop, effects = MOMENTS[moment]
    with stop(purchase) as wait_for_attempt:
        request = in_background(client, purchase)
        wait_for_attempt()
        assert purchase.effects() == effects
        kill(worker_id(purchase.server))
    assert (request.result(), purchase.effects()) == (201, PAID)


def test_control_that_joins_the_requests_transaction_charges_twice(tmp_path: Path) -> None:
    view, payments = EXAMPLE / "shop/views.py", "shop/payments.py"
    copy = copy_with_mistake(view, "@transaction.non_atomic_requests", "", folder=EXAMPLE, destination=tmp_path)
    with start_provider() as provider, start_server(copy, provider) as server:
        assert Purchase(server, provider).post().status_code == 500
        assert "give the view `non_atomic_requests`" in server.log()
    copy = copy_with_mistake(copy / payments, " key=", " join=True, key=", folder=copy, destination=tmp_path)
    with start_provider() as provider, start_server(copy, provider) as server:
        purchase = send_webhooks_to(Purchase(server, provider), "/nowhere")
        with provider.interrupt() as wait_for_call:
            request = in_background(with_tenacity, purchase)
            wait_for_call()
            kill(worker_id(server))
        assert (request.result(), purchase.effects()) == (201, (["paid"], 2, 1, STOCK - 1))


def test_connection_that_is_cut_during_the_commit_loses_no_order(purchase: Purchase) -> None:
    with commits_wait(purchase.database, "orders", "INSERT"), purchase.database.gate() as wait_for_commit:
        request = in_background(purchase.post)
        wait_for_commit()
        cut_blocked_connections(purchase.database)
    assert (request.result().status_code, purchase.effects()) == (503, CHARGED)
    assert (purchase.outcome(), purchase.effects()) == (("success", "status 201"), PAID)


def test_double_click_charges_once_and_keeps_no_other_customer_waiting(purchase: Purchase) -> None:
    with purchase.provider.interrupt(loses_response=False) as wait_for_call:
        first = in_background(purchase.post)
        wait_for_call()
        assert purchase.outcome(patience=0) == ("unconfirmed", "503 in-progress")
        with purchase.database.connect() as connection:
            connection.execute("SELECT FROM products, payments FOR UPDATE NOWAIT")
        second = in_background(purchase.outcome)
    assert (first.result().status_code, second.result()[0]) == (201, "success")
    assert (purchase.post().json(), purchase.effects(), purchase.provider.calls) == (first.result().json(), PAID, 1)


@pytest.mark.parametrize("card", [DECLINED_CARD, "pm_missing"])
def test_decline_is_final_and_the_customer_can_try_another_card(purchase: Purchase, card: str) -> None:
    purchase.card = card
    assert [purchase.outcome() for _ in range(2)] == [("refused", "status 402")] * 2
    assert (purchase.effects(), purchase.provider.calls) == (DECLINED, 1)

    purchase.card = "pm_card_visa"
    assert purchase.outcome() == ("unconfirmed", "409 key-reused")
    purchase.key = unique()
    assert (purchase.outcome()[0], purchase.effects()) == ("success", (["declined", "paid"], 1, 1, STOCK - 1))


@pytest.mark.parametrize("status", [401, 409, 429, 500])
def test_error_that_hides_an_earlier_charge_is_no_decline(purchase: Purchase, status: int) -> None:
    purchase.lose_response()
    purchase.provider.failure = stripe_error(status, "invalid_request_error")
    assert (purchase.post().status_code, purchase.effects()) == (503, CHARGED)
    purchase.provider.failure = None
    assert (purchase.post().status_code, purchase.effects()) == (201, PAID)


def test_webhook_during_the_call_places_the_only_order(purchase: Purchase) -> None:
    send_webhooks_to(purchase, "/webhooks/stripe")
    with purchase.provider.interrupt(loses_response=False) as wait_for_call:
        request = in_background(purchase.post)
        wait_for_call()
        assert purchase.effects() == PAID
        duplicate = purchase.post()
    assert (request.result().json(), duplicate.status_code, purchase.effects()) == (duplicate.json(), 201, PAID)


@pytest.mark.parametrize(("succeeds", "outcome", "effects"), [(True, "success", PAID), (False, "refused", DECLINED)])
def test_payment_that_waits_for_its_customer_ends_with_the_webhook(
    purchase: Purchase, succeeds: bool, outcome: str, effects: object
) -> None:
    send_webhooks_to(purchase, "/webhooks/stripe").card = WAITING_CARD
    assert (purchase.outcome(), purchase.effects()) == (("accepted", "status 202"), PENDING)
    (intent,) = purchase.intents()
    location = purchase.post().headers["Location"]
    polls = [purchase.server.client.get(location, headers={"X-Account-Id": name}) for name in ("alice", "mallory")]
    assert (polls[0].json()["client_secret"], polls[1].status_code) == (intent["client_secret"], 404)

    url = f"{purchase.provider.url}/settle/{intent['id']}"
    httpx.post(url, params={"succeeds": succeeds}, timeout=TIMEOUT, trust_env=False).raise_for_status()
    assert purchase.deliver(FAILED, intent) == 204
    assert (purchase.outcome()[0], purchase.effects()) == (outcome, effects)
    assert intent["status"] == ("succeeded" if succeeds else "canceled")


def test_task_declines_a_failed_payment_whose_webhook_was_lost(purchase: Purchase) -> None:
    purchase.card = WAITING_CARD
    purchase.post()
    url = f"{purchase.provider.url}/settle/{purchase.intents()[0]['id']}"
    httpx.post(url, params={"succeeds": False}, timeout=TIMEOUT, trust_env=False).raise_for_status()
    purchase.run_task()
    assert (purchase.outcome()[0], purchase.effects()) == ("refused", DECLINED)


def test_outdated_failure_does_not_decline_a_paid_payment(purchase: Purchase) -> None:
    purchase.lose_response()
    assert (purchase.deliver(FAILED, purchase.intents()[0]), purchase.effects()) == (204, PAID)


@pytest.mark.parametrize(("is_before", "before", "after"), [(True, PENDING, DECLINED), (False, CHARGED, PAID)])
def test_retry_after_23_hours_leaves_the_payment_to_the_task(
    purchase: Purchase, is_before: bool, before: object, after: object
) -> None:
    purchase.lose_response(is_before=is_before)
    purchase.pass_time("23 hours")
    purchase.provider.module["results"].clear()  # Stripe may forget the key within the next hour.
    assert (purchase.outcome()[0], purchase.effects(), purchase.provider.calls) == ("accepted", before, 1)
    purchase.pass_time("1 hour")
    purchase.run_task()
    assert purchase.effects() == after


@pytest.mark.parametrize("ending", ["webhook", "task"])
def test_replayed_500_is_no_decline_and_ends_the_calls(purchase: Purchase, ending: str) -> None:
    purchase.lose_response()
    results, key = purchase.provider.module["results"], purchase.intents()[0]["metadata"]["payment_id"]
    results[key] = (results[key][0], 500, {"error": {"type": "api_error"}})
    assert [purchase.outcome()[0] for _ in range(2)] == ["accepted"] * 2
    assert (purchase.effects(), purchase.provider.calls) == (CHARGED, 2)
    if ending == "webhook":
        assert purchase.deliver(SUCCEEDED, purchase.intents()[0]) == 204
    else:
        purchase.run_task()
    assert (purchase.outcome()[0], purchase.effects()) == ("success", PAID)


def test_task_cancels_only_a_payment_that_no_retry_can_charge(purchase: Purchase) -> None:
    recent, abandoned = (Purchase(purchase.server, purchase.provider, WAITING_CARD) for _ in range(2))
    for each, age in [(recent, "23 hours 30 minutes"), (abandoned, "24 hours")]:
        each.post()
        each.pass_time(age)
    purchase.run_task()
    assert (recent.effects(), abandoned.effects(), abandoned.intents()[0]["status"]) == (PENDING, DECLINED, "canceled")


def test_age_of_the_oldest_pending_payment_is_published(purchase: Purchase) -> None:
    def published_days() -> int:
        (family,) = text_string_to_metric_families(purchase.server.client.get("/metrics/payments").text)
        ((name, labels, seconds, *_),) = family.samples
        assert (name, labels) == ("oncekey_processing_oldest_age_seconds", {"table": "payments"})
        return int(seconds // 86400)

    purchase.lose_response()
    purchase.pass_time("10 days")
    assert published_days() == 10
    purchase.deliver(SUCCEEDED, purchase.intents()[0])
    assert published_days() == 0


def test_rejected_request_takes_no_stock_and_frees_its_key(purchase: Purchase) -> None:
    without_key = purchase.server.client.post(purchase.url, json={}, headers={"X-Account-Id": "alice"})
    assert problem(without_key) == (400, "key-missing")
    for sku in ("missing", "a\0"):
        arguments = purchase.arguments() | {"json": {"sku": sku, "payment_method": purchase.card}}
        assert purchase.server.client.post(purchase.url, **arguments).status_code == 400
    assert (purchase.post().status_code, purchase.effects()) == (201, PAID)


@pytest.mark.parametrize("metadata", [{}, {"payment_id": "1"}, {"payment_id": str(uuid4())}], ids=range(3))
def test_event_of_another_application_is_acknowledged(purchase: Purchase, metadata: dict[str, str]) -> None:
    assert purchase.deliver(SUCCEEDED, {"object": "payment_intent", "metadata": metadata}) == 204


def test_forged_event_places_no_order(purchase: Purchase) -> None:
    purchase.card = WAITING_CARD
    purchase.post()
    body, headers = purchase.provider.module["signed_event"](SUCCEEDED, purchase.intents()[0])
    response = purchase.server.client.post("/webhooks/stripe", content=f"{body} ", headers=headers)
    assert (response.status_code, purchase.effects()) == (400, PENDING)
