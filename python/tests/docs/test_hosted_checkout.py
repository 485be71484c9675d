"""Interrupts the guide's Django view for a hosted checkout at each stage, and the same route in FastAPI."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

import httpx
import pytest

from tests.support.examples import worker_id
from tests.support.faults import commits_wait, cut_blocked_connections, kill
from tests.support.harness import Database, Server, gunicorn, in_background, is_replay, unique, wait_until
from tests.support.provider import Provider, start_provider

pytestmark = pytest.mark.ci

COMPLETED = "checkout.session.completed"
EXPIRED = "checkout.session.expired"


def create_session(parameters: dict[str, str]) -> tuple[int, dict[str, Any]]:
    session_id = f"cs_{unique()}"
    session = {"id": session_id, "object": "checkout.session", "url": f"https://checkout.example/{session_id}"}
    return 200, {**session, "client_reference_id": parameters["line_items[0][price]"]}


@dataclass
class Checkout:
    """One customer's checkout. Its key is also the name of its cart."""

    server: Server
    provider: Provider
    path: str = "/checkout"
    webhook: str = "/webhooks/session_id"
    key: str = field(default_factory=unique)

    def post(self) -> httpx.Response:
        # Let PostgreSQL roll back an interrupted attempt. FastAPI returns 503 to a retry that had to wait for that.
        wait_until("the rollback", lambda: not self.server.database.open_transactions())
        return self.server.client.post(self.path, data={"cart": self.key}, headers={"Idempotency-Key": self.key})

    def crash(self, *, is_before: bool = False) -> None:
        """Kills the worker before or after the provider has created the session."""
        with self.provider.interrupt(is_before=is_before) as wait_for_call:
            request = in_background(self.post)
            wait_for_call()
            kill(worker_id(self.server))
            assert isinstance(request.exception(), httpx.TransportError)

    def deliver(self, event_type: str, session: dict[str, Any]) -> None:
        body, headers = self.provider.module["signed_event"](event_type, session)
        self.server.client.post(self.webhook, content=body, headers=headers).raise_for_status()

    def sessions(self) -> list[Any]:
        """Returns the sessions that the provider has created for this cart, oldest first."""
        sessions = [session for _, _, session in self.provider.module["results"].values()]
        return [session for session in sessions if session["client_reference_id"] == self.key]

    def orders(self) -> list[Any]:
        return self.server.database.execute("SELECT session_id, status FROM orders WHERE cart = %s", self.key)

    def assert_retry_is_paid_once(self, unused_sessions: int) -> None:
        """Retries twice, lets the unused sessions expire, and pays at the URL that the customer got."""
        assert self.orders() == []
        response, replay = self.post(), self.post()
        *unused, session = self.sessions()
        assert (response.status_code, response.json(), len(unused)) == (201, {"url": session["url"]}, unused_sessions)
        assert (replay.content, is_replay(replay)) == (response.content, True)
        for each in unused:
            self.deliver(EXPIRED, each)
        self.deliver(COMPLETED, session)
        assert self.orders() == [(session["id"], "paid")]


@pytest.fixture(scope="module", params=["django", "fastapi"])
def shop(request: pytest.FixtureRequest) -> Iterator[tuple[Server, Provider]]:
    with start_provider() as provider:
        # Make the stand-in create sessions instead of payment intents, with the same handling of idempotency keys.
        provider.module["create"] = create_session
        provider.module["app"].post("/v1/checkout/sessions")(provider.module["create_payment_intent"])
        command = [*gunicorn(f"{request.param}_hosted_checkout:app"), "--preload"]
        if request.param == "fastapi":
            command += ["--worker-class", "uvicorn.workers.UvicornWorker"]
        with Server(Database.create(), command, {"PROVIDER_URL": provider.url}, ready_path="/pid") as server:
            yield server, provider


@pytest.fixture
def checkout(shop: tuple[Server, Provider]) -> Checkout:
    return Checkout(*shop)


@pytest.mark.parametrize(("is_before", "unused_sessions"), [(True, 0), (False, 1)])
def test_crash_around_the_call_leaves_one_order_to_pay(
    checkout: Checkout, is_before: bool, unused_sessions: int
) -> None:
    checkout.crash(is_before=is_before)
    checkout.assert_retry_is_paid_once(unused_sessions)


def test_lost_response_of_the_provider_leaves_one_order_to_pay(checkout: Checkout) -> None:
    with checkout.provider.interrupt() as wait_for_call:
        request = in_background(checkout.post)
        wait_for_call()
    assert request.result().status_code == 500
    checkout.assert_retry_is_paid_once(unused_sessions=1)


def test_failed_commit_does_not_reveal_the_url(checkout: Checkout) -> None:
    database = checkout.server.database
    with commits_wait(database, "orders", "INSERT"), database.gate() as wait_for_commit:
        request = in_background(checkout.post)
        wait_for_commit()
        cut_blocked_connections(database)
    (session,) = checkout.sessions()
    assert request.result().is_server_error
    assert session["id"] not in request.result().text
    checkout.assert_retry_is_paid_once(unused_sessions=1)


def test_control_with_a_derived_key_cannot_recover(checkout: Checkout) -> None:
    checkout.path = "/derived-key"
    checkout.crash()
    assert [checkout.post().status_code for _ in range(2)] == [500, 500]
    assert "This key was used with other parameters" in checkout.server.log()
    assert checkout.orders() == []


def test_control_that_finds_the_order_by_its_cart_cancels_an_order_that_is_then_paid(checkout: Checkout) -> None:
    checkout.webhook = "/webhooks/cart"
    checkout.crash()
    assert checkout.post().status_code == 201
    unused, session = checkout.sessions()
    checkout.deliver(EXPIRED, unused)
    checkout.deliver(COMPLETED, session)
    assert checkout.orders() == [(session["id"], "cancelled")]
