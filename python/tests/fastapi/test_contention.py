"""Under uvicorn, a FastAPI application serves with oncekey whatever it serves without it.

Each test also runs in the mode `plain`, as its control. It has a server of its own, because a failure freezes that.
"""

import socket
from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import ExitStack, contextmanager

import httpx
import pytest

from tests.support.docs import DOCS, samples
from tests.support.faults import holding
from tests.support.harness import Database, Server, in_background, unique, uvicorn, wait_until

pytestmark = pytest.mark.ci

with_control = pytest.mark.parametrize("mode", ["plain", "transactional"])
in_every_mode = pytest.mark.parametrize("mode", ["plain", "transactional", "resumable", "at_most_once"])


class Shop(Server):
    def __init__(self, mode: str, **environment: str) -> None:
        database = Database.create()
        database.execute("CREATE TABLE stock AS SELECT 0 AS changes")
        super().__init__(database, uvicorn("fastapi_stalls:app"), {"MODE": mode, **environment}, ready_path="/counts")

    def send(self, path: str, count: int = 1, method: str = "POST") -> list[Future[httpx.Response]]:
        keys = [{"Idempotency-Key": unique()} for _ in range(count)]
        return [in_background(self.client.request, method, path, headers=key) for key in keys]

    @contextmanager
    def holding_requests(self, count: int, target: str, header: str) -> Iterator[None]:
        """Sends the heads of `count` requests, and keeps their connections open during the block."""
        with ExitStack() as clients:
            for _ in range(count):
                head = f"{target} HTTP/1.1\r\nHost: a\r\nIdempotency-Key: {unique()}\r\n{header}\r\n\r\n"
                clients.enter_context(socket.create_connection(self.address)).sendall(head.encode())
            yield

    def count(self, name: str) -> int:
        return self.client.get("/counts").json().get(name, 0)

    def wait_for_blocked_statements(self, count: int) -> None:
        blocked = "pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'"
        wait_until(f"{count} blocked statements", lambda: self.database.count(blocked) >= count)

    def check_served(self, requests: list[Future[httpx.Response]], changes: int) -> None:
        assert [request.result().status_code for request in requests] == [200] * len(requests)
        assert self.client.get("/stock").json() == changes


@with_control
@pytest.mark.parametrize("neighbor", ["handler", "middleware", "task"])
def test_order_commits_while_the_event_loop_waits_for_its_row(mode: str, neighbor: str) -> None:
    with Shop(mode) as shop:
        for path, changes in (("/orders", 2), ("/orders/by-session", 4)):
            with shop.database.gate() as wait_for_order:
                requests = shop.send(path)
                wait_for_order()
                requests += shop.send(f"/restock/{neighbor}")
                shop.wait_for_blocked_statements(2)
            shop.check_served(requests, changes)


@with_control
def test_order_commits_while_all_other_threads_wait_for_its_row(mode: str) -> None:
    with Shop(mode) as shop:
        with shop.database.gate() as wait_for_order:
            requests = shop.send("/orders")
            wait_for_order()
            requests += shop.send("/restock/thread", 45)
            wait_until("all 40 threads to be taken", lambda: shop.count("waiting for a thread") == 6)
        shop.check_served(requests, 46)


@with_control
def test_orders_return_their_connections_while_the_event_loop_waits_for_one(mode: str) -> None:
    with Shop(mode) as shop:
        with shop.database.gate():
            requests = shop.send("/orders", 30)
            wait_until("all orders", lambda: shop.count("tokens") == 30)
            shop.wait_for_blocked_statements(15)
            requests += shop.send("/stock", method="GET")
            wait_until("the reader", lambda: "the reader has begun" in shop.log())
        shop.check_served(requests, 30)


@with_control
def test_order_needs_no_event_loop_between_its_claim_and_its_handler(mode: str) -> None:
    with Shop(mode) as shop:
        with holding(shop.database, "LOCK stock, oncekey.idempotency_keys"):
            requests = shop.send("/orders/by-session", 15)
            shop.wait_for_blocked_statements(15)
            requests += shop.send("/stock", method="GET")
            wait_until("the reader", lambda: "the reader has begun" in shop.log())
        shop.check_served(requests, 15)


@with_control
def test_many_handlers_can_call_another_route_in_the_same_process(mode: str) -> None:
    with Shop(mode, POOL_SIZE="70") as shop:
        with shop.database.gate():
            requests = shop.send("/bundles", 32)
            shop.wait_for_blocked_statements(30)
        shop.check_served(requests, 32)


@with_control
def test_order_is_served_while_bad_tokens_are_being_checked(mode: str) -> None:
    with Shop(mode, STORE_TIMEOUT="1") as shop, shop.holding_requests(100, "POST /orders", "X-Account: stranger"):
        wait_until("the strangers", lambda: shop.count("POST") == 100)
        shop.check_served(shop.send("/orders"), 1)


@in_every_mode
def test_request_holds_no_connection_while_its_body_is_missing(mode: str) -> None:
    with Shop(mode) as shop:
        for path in ("/included/cart", "/mounted/cart"):
            total = shop.count("DELETE") + 15
            with shop.holding_requests(15, f"DELETE {path}", "Content-Length: 1"):
                wait_until("the requests", lambda total=total: shop.count("DELETE") == total)
                shop.check_served(shop.send(path, method="DELETE"), 0)
                wait_until("an idle pool", lambda: shop.count("connections") == 0)


@in_every_mode
@pytest.mark.parametrize("advice", ["def", "semaphore"])
def test_burst_is_served_if_authentication_follows_the_guide(mode: str, advice: str) -> None:
    if advice == "def":
        path, count, environment = "/orders/by-session", 25, {}
    else:
        (get_db,) = samples(DOCS / "python/troubleshooting.md", "A FastAPI worker freezes")
        path, count, environment = "/orders/by-session-on-the-loop", 80, {"GET_DB": get_db}
    with Shop(mode, **environment) as shop:
        with shop.database.gate():
            requests = shop.send(path, count)
            wait_until("all orders", lambda: shop.count("POST") == count)
            shop.wait_for_blocked_statements(15)
        shop.check_served(requests, count)
