"""The examples' orders survive concurrent duplicates, killed workers and cut database connections.

With `ONCEKEYTEST_TIER=full`, each test places 10,000 orders, kills 200 workers and crashes PostgreSQL 10 times. It
must then have the server to itself.
"""

import random
import re
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor, as_completed
from contextlib import suppress
from itertools import islice, product

import httpx
import pytest

from tests.support.examples import start_example, worker_id
from tests.support.faults import crash_postgresql, cut_connections, holding, kill
from tests.support.harness import IS_FULL, TIMEOUT, Server, is_replay, problem, unique, wait_until

pytestmark = pytest.mark.ci

ROUNDS, ORDERS_PER_ROUND = (200, 50) if IS_FULL else (3, 34)
COPIES = 2
CLIENTS = 8


class Shop:
    """One route of an example. Each order's key is also its SKU."""

    def __init__(self, server: Server, mode: str) -> None:
        self.server, self.database, self.mode = server, server.database, mode
        self.responses: dict[str, list[httpx.Response]] = {}

    def post(self, key: str) -> httpx.Response:
        order = {"items": [{"sku": key, "qty": 1}], "amount": "12.50", "currency": "EUR"}
        path = "/orders" if self.mode == "transactional" else f"/{self.mode}/orders"
        return self.server.client.post(path, json=order, headers={"X-Account-Id": "alice", "Idempotency-Key": key})

    def place(self, key: str) -> httpx.Response:
        """Retries as a client would. An at-most-once route's `in-progress` and 500 can last, so they are returned."""
        temporary = (503,) if self.mode == "at-most-once" else (500, 503)
        deadline = time.monotonic() + TIMEOUT
        while time.monotonic() < deadline:
            with suppress(httpx.TransportError):
                response = self.post(key)
                is_held = self.mode == "at-most-once" and response.headers.get("Oncekey-Problem") == "in-progress"
                if is_held or response.status_code not in temporary:
                    self.responses[key].append(response)
                    return response
            time.sleep(0.02)
        raise AssertionError(f"the key {key} is blocked")

    def place_orders_during_faults(self) -> None:
        """Each round kills the worker once, and cuts the connections once."""
        with ThreadPoolExecutor(CLIENTS) as clients:
            for number in range(ROUNDS):
                worker, keys = worker_id(self.server), [unique() for _ in range(ORDERS_PER_ROUND)]
                self.responses.update({key: [] for key in keys})
                # Some kills certainly hit a handler. The others come at random moments.
                if number % 3 == 0:
                    with holding(self.database, "LOCK TABLE orders IN SHARE MODE") as wait_for_handler:
                        requests = self._send(clients, keys)
                        wait_for_handler()
                        kill(worker)
                else:
                    requests = self._send(clients, keys)
                    wait_for_some(requests, 0.1, 0.4)
                    kill(worker)
                wait_for_some(requests, 0.5, 0.8)
                if IS_FULL and number % 20 == 1:
                    crash_postgresql(self.database)
                else:
                    cut_connections(self.database)
                for request in requests:
                    request.result()

    def _send(self, clients: ThreadPoolExecutor, keys: list[str]) -> list[Future[httpx.Response]]:
        return [clients.submit(self.place, key) for key in keys for _ in range(COPIES)]

    def retry_all(self) -> dict[str, httpx.Response]:
        with ThreadPoolExecutor(CLIENTS) as clients:
            return dict(zip(self.responses, clients.map(self.place, self.responses), strict=True))

    def stored_orders(self) -> dict[str, list[str]]:
        """Returns the order IDs of each key."""
        orders: dict[str, list[str]] = {key: [] for key in self.responses}
        for order_id, row in self.database.execute("SELECT order_id::text, orders::text FROM orders"):
            orders[re.search(r"sku\W+(\w+)", row)[1]].append(order_id)
        return orders


def wait_for_some(requests: list[Future[httpx.Response]], least: float, most: float) -> None:
    """Waits until a random share of the requests has been answered."""
    count = int(len(requests) * random.uniform(least, most))
    list(islice(as_completed(requests), count))


@pytest.fixture(params=["fastapi", "django"])
def example(request: pytest.FixtureRequest) -> Iterator[Server]:
    with start_example(request.param) as server:
        yield server


@pytest.mark.parametrize(
    ("example", "mode"),
    [*product(["fastapi", "django"], ["transactional", "resumable"]), ("django", "atomic_requests")],
    indirect=["example"],
)
def test_route_places_every_order_exactly_once(example: Server, mode: str) -> None:
    shop = Shop(example, mode)
    shop.place_orders_during_faults()
    if mode == "resumable":
        # A worker may have died between a response and its record. This retry finishes the operation.
        shop.retry_all()
        wait_until(
            "the records", lambda: shop.database.count("oncekey.idempotency_keys WHERE state <> 'completed'") == 0
        )
    retries, orders = shop.retry_all(), shop.stored_orders()
    for key, retry in retries.items():
        assert (retry.status_code, is_replay(retry)) == (201, True)
        assert {(response.status_code, response.content) for response in shop.responses[key]} == {(201, retry.content)}
        assert orders[key] == [retry.json()["order_id"]]


def test_at_most_once_route_executes_every_order_at_most_once(example: Server) -> None:
    shop = Shop(example, "at-most-once")
    shop.place_orders_during_faults()
    # A claim whose request got 503 is abandoned, so its order may not have started yet.
    shop.retry_all()
    for (key,) in shop.database.execute(
        "SELECT idempotency_key FROM oncekey.idempotency_keys WHERE state = 'processing'"
    ):
        shop.database.pass_time(key, "5 minutes")
    retries, orders = shop.retry_all(), shop.stored_orders()

    assert set(Counter(re.findall(r"executing (\w{32})", example.log())).values()) == {1}
    for key, retry in retries.items():
        # A handler that loses its connection fails, and that is an outcome too.
        assert problem(retry) in [(201, None), (500, None), (504, "outcome-unknown")]
        assert len(orders[key]) <= 1
        successes = [response for response in shop.responses[key] if response.status_code == 201]
        assert len({response.content for response in successes}) <= 1
        if successes:
            assert orders[key] == [successes[0].json()["order_id"]]
            assert retry.status_code != 500
    assert {201, 504} <= {retry.status_code for retry in retries.values()}
