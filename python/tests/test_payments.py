"""The FastAPI example's payment charges once and places one order, wherever it is interrupted.

With `ONCEKEYTEST_TIER=full`, one test kills the worker in the middle of payments 200 times.
"""

import asyncio
import importlib.util
import random
import socket
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from itertools import count
from types import ModuleType
from typing import Any

import httpx
import pytest
import uvicorn
from examples import EXAMPLES, IS_FULL, holding, kill, start_example, worker_id
from fastapi.responses import JSONResponse
from harness import TIMEOUT, Server, in_background, is_replay, problem, unique, wait_until

DECLINED_CARD = "pm_card_chargeDeclined"
PAST_THE_LEASE = "1 minute"
KILLS = 200 if IS_FULL else 2
CLIENTS = 4


def import_provider() -> ModuleType:
    spec = importlib.util.spec_from_file_location("provider", EXAMPLES / "fastapi/provider.py")
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


@dataclass
class Interruption:
    """Stops one call of the provider, before or after it takes effect."""

    is_before: bool
    loses_response: bool
    reached: threading.Event = field(default_factory=threading.Event)
    over: threading.Event = field(default_factory=threading.Event)

    async def wait(self) -> None:
        self.reached.set()
        await asyncio.to_thread(self.over.wait)


class Provider:
    """Wraps the example's stand-in as an ASGI application."""

    def __init__(self) -> None:
        self.module = vars(import_provider())
        self.calls = 0
        self._interruption: Interruption | None = None

    async def __call__(self, scope: Any, receive: Any, send: Any) -> None:
        self.calls += 1
        interruption, self._interruption = self._interruption, None
        if interruption is None:
            await self.module["app"](scope, receive, send)
            return
        messages: list[Any] = []

        async def hold(message: Any) -> None:
            messages.append(message)

        if not interruption.is_before:
            await self.module["app"](scope, receive, hold)
        await interruption.wait()
        if interruption.loses_response:
            error = JSONResponse({"error": {"type": "api_error"}}, 504, {"Stripe-Should-Retry": "false"})
            await error(scope, receive, send)
        else:
            for message in messages:
                await send(message)

    @contextmanager
    def interrupt(self, *, is_before: bool = False, loses_response: bool = True) -> Iterator[Callable[[], None]]:
        """Holds the next call until the block ends. Yields a function that returns once it is held."""
        interruption = self._interruption = Interruption(is_before, loses_response)
        try:
            yield lambda: wait_until("a call of the provider", interruption.reached.is_set)
        finally:
            interruption.over.set()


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
        return self.post()

    def effects(self) -> tuple[list[str], int, int]:
        """Returns the statuses of the payment's rows, and the numbers of charges and orders."""
        rows = self.server.database.execute("SELECT status FROM payments WHERE sku = %s", self.key)
        return [status for (status,) in rows], len(self.charges()), len(self.orders())

    def charges(self) -> list[Any]:
        return [charge for charge in self.provider.module["charges"] if charge["amount"] == self.cents]

    def orders(self) -> list[Any]:
        return self.server.database.execute("SELECT order_id FROM orders WHERE strpos(content, %s) > 0", self.key)

    def assert_paid_once(self, response: httpx.Response) -> None:
        assert response.status_code == 201, response.text
        retry = self.post()
        assert (retry.content, is_replay(retry)) == (response.content, True)
        assert self.effects() == (["paid"], 1, 1)
        assert self.orders() == [(response.json()["order_id"],)]
        assert self.charges()[0]["metadata"] == {"payment_id": str(response.json()["payment_id"])}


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
    provider = Provider()
    with socket.create_server(("127.0.0.1", 0)) as listener:
        provider_server = uvicorn.Server(uvicorn.Config(provider, interface="asgi3", ws="none", log_config=None))
        serving = in_background(provider_server.run, [listener])
        try:
            with start_example("fastapi", PROVIDER_URL=f"http://127.0.0.1:{listener.getsockname()[1]}") as server:
                wait_until("the provider", lambda: provider_server.started)
                yield server, provider
        finally:
            provider_server.should_exit = True
            serving.result()


@pytest.fixture
def payment(shop: tuple[Server, Provider]) -> Payment:
    server, provider = shop
    provider.module["WEBHOOK_URL"] = str(server.client.base_url.join("/webhooks/stripe"))
    provider.calls = 0
    return Payment(server, provider)


def test_webhook_that_arrives_before_the_providers_response_places_the_only_order(payment: Payment) -> None:
    with payment.provider.interrupt(loses_response=False) as wait_for_call:
        request = in_background(payment.post)
        wait_for_call()
        assert payment.effects() == (["paid"], 1, 1)
    payment.assert_paid_once(request.result())
    assert payment.provider.calls == 1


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
    assert (request.result().status_code, payment.effects()) == (500, (["pending"], 1, 0))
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


def test_decline_after_a_crash_is_final(payment: Payment) -> None:
    payment.card = DECLINED_CARD
    payment.crash_in_provider_call()
    declined, retry = payment.retry_after(PAST_THE_LEASE), payment.retry_after(PAST_THE_LEASE)
    assert (declined.status_code, "oncekey-outcome" in declined.headers) == (402, False)
    assert (retry.status_code, retry.content, is_replay(retry)) == (402, declined.content, True)
    assert (payment.effects(), payment.provider.calls) == ((["declined"], 0, 0), 2)


def test_retry_after_the_provider_has_forgotten_its_key_charges_nothing(payment: Payment) -> None:
    payment.lose_webhooks()
    payment.crash_in_provider_call()
    payment.provider.module["results"].clear()
    assert problem(payment.retry_after("25 hours")) == (504, "outcome-unknown")
    assert (payment.effects(), payment.provider.calls) == ((["pending"], 1, 0), 1)


def test_checker_sees_the_second_charge_of_a_provider_without_keys(payment: Payment) -> None:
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
