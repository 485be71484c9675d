"""`commit_or_flush` and `acommit_or_flush` (protocol rule Q16).

`support/sessions.py` runs a test on both kinds of session.
"""

import asyncio
import sys
import threading
from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import nullcontext, suppress
from contextvars import ContextVar, copy_context
from functools import partial
from typing import Annotated, Any
from unittest import mock

import anyio
import anyio.to_thread
import httpx
import pytest
from fastapi import Depends, HTTPException, Request, Response
from fastapi.responses import StreamingResponse
from fastapi.routing import APIRoute
from sqlalchemy import event, inspect, text
from sqlalchemy.exc import IntegrityError
from sqlalchemy.ext.asyncio import AsyncSession, async_scoped_session, async_session
from sqlalchemy.orm import Session, scoped_session
from sqlalchemy.util import await_only

import oncekey
from oncekey import TransactionError
from oncekey._coroutines import resolve
from oncekey.sqlalchemy import acommit_or_flush, commit_or_flush
from tests.support.harness import TIMEOUT, Database, in_background, is_replay, problem
from tests.support.relay import relaying
from tests.support.sessions import KEY, Order, Shop, Wallet, Work
from tests.support.transactional_route import count_warnings

only_async = pytest.mark.parametrize("shop", ["async"], indirect=True)
only_sync = pytest.mark.parametrize("shop", ["sync"], indirect=True)


def commit(db: Session, **options: Any) -> None:
    """Calls the function that suits the application's session."""
    if proxy := async_session(db):
        await_only(acommit_or_flush(proxy, **options))
    else:
        commit_or_flush(db, **options)


def place_order(db: Session, **options: Any) -> None:
    db.add(Order())
    commit(db, **options)


def once(db: Session, work: Work, key: str = "key", **options: Any) -> None:
    if proxy := async_session(db):
        await_only(oncekey.aonce(proxy, lambda _: proxy.run_sync(work), scope="jobs", key=key, **options))
    else:
        oncekey.once(db, work, scope="jobs", key=key, **options)


def step(db: Session, work: Work) -> None:
    if proxy := async_session(db):
        await_only(oncekey.current_operation().astep("save", proxy, lambda _: proxy.run_sync(work)))
    else:
        oncekey.current_operation().step("save", db, work)


@pytest.fixture(params=["route", "route without a key", "overridden route", "once", "step"])
def inside(request: pytest.FixtureRequest, shop: Shop) -> Any:
    """A function that runs some work in each kind of oncekey's transactions in turn."""

    def run(work: Work) -> None:
        if request.param == "once":
            shop.run_job(partial(once, work=work))
            return
        if request.param == "step":
            shop.serve(partial(step, work=work), Depends(shop.idempotency.resumable()))
        else:
            shop.serve(work)
        if request.param == "overridden route":
            shop.app.dependency_overrides[shop.idempotency] = lambda: None
        shop.post({} if request.param == "route without a key" else KEY).raise_for_status()

    return run


# Outside oncekey's transaction


@pytest.mark.parametrize("caller", ["job", "unprotected route", "at-most-once route"])
def test_outside_it_commits_and_then_calls(shop: Shop, caller: str) -> None:
    def work(db: Session) -> None:
        place_order(db, then=lambda: events.append(shop.orders()))
        events.append("returned")

    events: list[object] = []
    if caller == "job":
        shop.run_job(work)
    else:
        shop.serve(work, Depends(shop.idempotency.at_most_once() if caller == "at-most-once route" else lambda: None))
        shop.post()
    assert events == [[1], "returned"]


def test_outside_the_callbacks_exception_reaches_the_caller(shop: Shop) -> None:
    with pytest.raises(ZeroDivisionError):
        shop.run_job(partial(place_order, then=lambda: 1 / 0))
    assert shop.orders() == [1]


@pytest.mark.parametrize("has_spec", [True, False])
def test_mock_session_is_committed(has_spec: bool) -> None:
    db = mock.MagicMock(spec=Session) if has_spec else mock.MagicMock()
    async_db = mock.MagicMock(spec=AsyncSession) if has_spec else mock.AsyncMock()
    send, send_async = mock.Mock(), mock.AsyncMock()
    commit_or_flush(db, then=send)
    asyncio.run(acommit_or_flush(async_db, then=send_async))
    assert [db.commit.call_count, send.call_count, async_db.commit.await_count, send_async.await_count] == [1] * 4


def test_session_with_a_method_named_remove_is_no_registry(shop: Shop) -> None:
    class Repository(Session):
        def remove(self, row: object) -> None:
            self.delete(row)

    def work(db: Session) -> None:
        with Repository(db.get_bind()) as repository:
            repository.add(Order(id=1))
            commit_or_flush(repository)

    shop.run_job(work)
    assert shop.orders() == [1]


def test_proxy_stands_for_its_session(shop: Shop) -> None:
    class Proxy:
        def __init__(self, session: Session) -> None:
            self.session = session

        def __getattr__(self, name: str) -> Any:
            return getattr(self.session, name)

    shop.serve(lambda db: (db.add(Order(id=1)), commit_or_flush(Proxy(db)))[1])
    assert (shop.post().status_code, shop.orders()) == (200, [1])


def test_scoped_session_works_inside_and_outside(shop: Shop) -> None:
    def work(db: Session) -> None:
        def then() -> None:
            events.append(shop.orders())

        db.add(Order())
        if proxy := async_session(db):
            await_only(acommit_or_flush(async_scoped_session(lambda: proxy, asyncio.current_task), then=then))
        else:
            commit_or_flush(scoped_session(lambda: db, scopefunc=lambda: "request"), then=then)
        events.append("returned")

    events: list[object] = []
    shop.serve(work)
    shop.post()
    shop.run_job(work)
    assert events == ["returned", [1], [1, 2], "returned"]


@only_sync
@pytest.mark.parametrize("headers", [KEY, {}])
@pytest.mark.parametrize("is_caught", [False, True])
@pytest.mark.parametrize("holds_routes_session", [False, True])
def test_handler_may_not_use_a_thread_local_registry(
    shop: Shop, headers: dict[str, str], is_caught: bool, holds_routes_session: bool
) -> None:
    def work(db: Session) -> None:
        registry = scoped_session(lambda: db) if holds_routes_session else scoped_session(shop.sessions)
        registry.add(Order())
        with suppress(TransactionError) if is_caught else nullcontext():
            commit_or_flush(registry)

    shop.serve(work)
    with pytest.raises(TransactionError, match="thread-local `scoped_session`"):
        shop.post(headers)
    assert (shop.orders(), shop.database.record("key")) == ([], None)


@only_sync
@pytest.mark.parametrize("flushes", [False, True])
def test_refused_registry_keeps_no_writes_for_the_threads_next_request(shop: Shop, flushes: bool) -> None:
    def work(_: Session) -> None:
        sessions.append(registry())
        registry.add(Order())
        if flushes:
            registry.flush()
        commit_or_flush(registry)

    sessions: list[Session] = []
    registry = scoped_session(shop.sessions)
    shop.serve(work)
    with pytest.raises(TransactionError):
        shop.post()
    sessions[0].commit()
    assert shop.orders() == []


@only_sync
def test_thread_local_registry_works_outside_the_handler(shop: Shop) -> None:
    def save(_: object = None) -> None:
        registry.add(Order())
        commit_or_flush(registry)

    def work(db: Session) -> None:
        commit_or_flush(db, then=save)
        in_background(copy_context().run, save).result()

    def fail(db: Session) -> None:
        raise LookupError

    registry = scoped_session(shop.sessions)
    shop.serve(work, shop.transactional, shop.background_task(save))
    shop.app.post("/failing", dependencies=[shop.transactional])(shop.adapt(fail))
    shop.app.post("/unprotected")(shop.adapt(save))
    with shop.client:  # Keep the event loop, so that the requests share its threads.
        shop.post().raise_for_status()
        with pytest.raises(LookupError):
            shop.client.post("/failing")
        shop.client.post("/unprotected").raise_for_status()
    oncekey.once(registry(), save, scope="alice", key="job")
    assert shop.orders() == [1, 2, 3, 4, 5]


# Inside


def test_inside_it_flushes_and_calls_in_order_after_the_commit(shop: Shop, inside: Any) -> None:
    def work(db: Session) -> None:
        for order in (Order(), Order()):
            db.add(order)
            commit(db, then=lambda order=order: events.append((order.id, shop.orders())))
        events.append((db.connection().scalar(text("SELECT count(*) FROM orders")), shop.orders()))

    events: list[object] = []
    inside(work)
    assert events == [(2, []), (1, [1, 2]), (2, [1, 2])]


@pytest.mark.parametrize("expires", [True, False])
def test_objects_expire_as_the_sessions_commit_would(shop: Shop, inside: Any, expires: bool) -> None:
    def work(db: Session) -> None:
        wallet = db.get_one(Wallet, 1)
        commit(db)
        assert inspect(wallet).expired == expires

    shop.sessions.configure(expire_on_commit=expires)
    inside(work)


def test_change_by_a_flush_listener_is_saved(shop: Shop) -> None:
    def work(db: Session) -> None:
        wallet = db.get_one(Wallet, 1)
        event.listen(db, "after_flush_postexec", lambda *_: setattr(wallet, "balance", 990), once=True)
        place_order(db)

    shop.serve(work)
    assert (shop.post().status_code, shop.balance()) == (200, 990)


@only_sync
def test_listener_that_never_stops_making_changes_commits_nothing(shop: Shop) -> None:
    def handler(db: Session) -> None:
        event.listen(db, "after_flush_postexec", lambda *_: db.add(Order()))
        place_order(db)

    shop.serve(handler)
    with pytest.raises(TransactionError, match="check its listeners"):
        shop.post()
    assert shop.orders() == []


def test_plain_commit_is_refused_with_the_replacement(inside: Any) -> None:
    with pytest.raises(TransactionError, match=r"commit_or_flush.* must not queue a task.* release a lock"):
        inside(Session.commit)


def test_callback_precedes_the_response_and_skips_a_replay(shop: Shop) -> None:
    @shop.app.middleware("http")
    async def note_response(request: Request, call_next: Any) -> Response:
        response = await call_next(request)
        events.append("response")
        return response

    events: list[str] = []
    work = partial(place_order, then=lambda: events.append("then"))
    shop.serve(work)
    assert [is_replay(shop.post()) for _ in range(2)] == [False, True]
    for _ in range(2):
        shop.run_job(partial(once, work=work))
    assert events == ["then", "response", "response", "then"]


@pytest.mark.parametrize("failure", ["exception", "rollback", "deferred constraint"])
def test_failure_skips_the_callback(shop: Shop, inside: Any, failure: str) -> None:
    def work(db: Session) -> None:
        db.add(Order(wallet_id=404 if failure == "deferred constraint" else 1))
        commit(db, then=send)
        if failure == "rollback":
            db.rollback()
        if failure == "exception":
            raise LookupError

    send = mock.Mock()
    with pytest.raises((LookupError, TransactionError, IntegrityError)):
        inside(work)
    assert (shop.orders(), send.call_count) == ([], 0)


@pytest.mark.parametrize(
    ("status", "outcome", "rolls_back", "commits"),
    [(409, None, False, 0), (200, "released", False, 0), (402, "completed", False, 1), (402, "completed", True, 0)],
)
def test_callback_shares_the_fate_of_its_rows(
    shop: Shop, status: int, outcome: str | None, rolls_back: bool, commits: int
) -> None:
    def handler(db: Session) -> Response:
        place_order(db, then=send)
        if rolls_back:
            db.rollback()
        return Response(status_code=status, headers=outcome and {"Oncekey-Outcome": outcome})

    send = mock.Mock()
    shop.serve(handler, shop.transactional, shop.background_task(Session.commit))
    assert (shop.post().status_code, len(shop.orders()), send.call_count) == (status, commits, commits)


@pytest.mark.parametrize("is_async", [False, True])
def test_unconfirmed_commit_loses_the_callback(database: Database, is_async: bool) -> None:
    send, key = mock.Mock(), {"Idempotency-Key": "unconfirmed-order"}
    with relaying(database, "unconfirmed-order") as relay:
        shop = Shop(relay.database, is_async=is_async)
        shop.serve(partial(place_order, then=send))
        assert problem(shop.post(key)) == (503, "store-unavailable")
        assert (is_replay(shop.post(key)), shop.orders(), send.call_count) == (True, [1], 0)


def test_savepoints_rollback_drops_only_its_own_callbacks(shop: Shop, inside: Any) -> None:
    def work(db: Session) -> None:
        def announce(name: str) -> None:
            place_order(db, then=lambda: sent.append(name))

        with db.begin_nested():
            announce("released")
        announce("outside")
        with suppress(LookupError), db.begin_nested():
            with db.begin_nested():
                announce("released into a savepoint that fails")
            raise LookupError
        with suppress(IntegrityError), db.begin_nested():
            announce("before a flush that fails")
            db.add(Wallet(id=1, balance=0))
            db.flush()
        db.begin_nested()
        announce("left open")

    sent: list[str] = []
    inside(work)
    assert (sent, len(shop.orders())) == (["released", "outside", "left open"], 3)


def test_each_callback_must_commit_its_own_writes(shop: Shop, inside: Any, caplog: pytest.LogCaptureFixture) -> None:
    def work(db: Session) -> None:
        def write(order_id: int, end: Work) -> None:
            db.add(Order(id=order_id))
            db.flush()
            end(db)

        commit(db, then=lambda: write(1, lambda db: 1 / 0))
        commit(db, then=lambda: write(2, lambda db: None))
        commit(db, then=lambda: write(3, commit))

    inside(work)
    failed, uncommitted = (record for record in caplog.records if record.levelname == "ERROR")
    assert (shop.orders(), failed.exc_info[0]) == ([3], ZeroDivisionError)
    assert "did not commit its own writes" in uncommitted.message


@only_sync
def test_exit_during_a_callback_stops_the_worker_and_keeps_the_commit(shop: Shop) -> None:
    with pytest.raises(SystemExit):
        shop.run_job(lambda db: once(db, partial(place_order, then=sys.exit)))
    assert (shop.orders(), shop.database.record("key")) == ([1], "completed")


def test_callback_that_reads_leaves_no_transaction_for_the_next_once(shop: Shop) -> None:
    def work(db: Session) -> None:
        db.add(order := Order())
        commit(db, then=lambda: sent.append(order.id))

    sent: list[int] = []
    shop.run_job(lambda db: [once(db, work, key) for key in "ab"])
    assert sent == [1, 2]


@only_async
def test_asynchronous_callback_is_awaited_despite_an_anyio_timeout(shop: Shop) -> None:
    async def send() -> None:
        timeouts[0].cancel()
        await anyio.lowlevel.checkpoint()
        sent.append(shop.orders())

    async def post() -> None:
        async with httpx.AsyncClient(transport=httpx.ASGITransport(shop.app)) as client:
            with anyio.CancelScope() as timeout:
                timeouts.append(timeout)
                await client.post("http://shop/", headers=KEY)

    timeouts, sent = [], []
    shop.serve(partial(place_order, then=send))
    asyncio.run(post())
    assert sent == [[1]]


def test_joined_call_hands_its_callback_to_oncekeys_transaction(shop: Shop, inside: Any) -> None:
    def work(db: Session) -> None:
        once(db, partial(place_order, then=lambda: sent.append(shop.orders())), "inner", join=True)

    sent: list[object] = []
    inside(work)
    assert sent == [[1]]


def test_joined_call_in_the_applications_transaction_refuses_a_callback(shop: Shop) -> None:
    def job(db: Session) -> None:
        with db.begin():
            once(db, place_order, "a", join=True)
            with pytest.raises(TransactionError, match="join=True"):
                once(db, partial(place_order, then=print), "b", join=True)

    shop.run_job(job)
    assert shop.orders() == [1]


@pytest.mark.parametrize("then", [None, "a task's result"])
def test_callback_must_be_callable(shop: Shop, then: object) -> None:
    work = partial(place_order, then=then)
    shop.serve(work)
    for call in (shop.post, partial(shop.run_job, work)):
        with pytest.raises(TypeError, match="needs a function"):
            call()
    assert shop.orders() == []


def test_synchronous_and_asynchronous_forms_cannot_be_mixed() -> None:
    async def send() -> None: ...

    db = mock.Mock(spec=Session)
    with pytest.raises(TypeError, match="only `acommit_or_flush`"):
        commit_or_flush(db, then=send)
    with pytest.raises(TypeError, match="is synchronous"):
        asyncio.run(acommit_or_flush(db))
    with pytest.raises(TypeError, match="await acommit_or_flush"):
        commit_or_flush(AsyncSession())
    db.commit.assert_not_called()
    with pytest.raises(TypeError, match="only `acommit_or_flush`"):
        commit_or_flush(db, then=lambda: send())


# Mistakes after the call


@pytest.mark.parametrize(("name", "value"), [("balance", 0), ("orders", [])])
@pytest.mark.parametrize("flushes", [True, False])
def test_change_for_the_response_is_refused(shop: Shop, inside: Any, name: str, value: object, flushes: bool) -> None:
    def work(db: Session) -> None:
        db.add(Order(wallet_id=1))
        commit(db)
        setattr(db.get_one(Wallet, 1), name, value)
        if flushes:
            db.flush()

    with pytest.raises(TransactionError, match="was changed after the last `commit_or_flush`"):
        inside(work)
    assert (shop.orders(), shop.balance()) == ([], 1000)


@pytest.mark.parametrize("calls", [0, 2])
def test_change_is_saved_by_a_second_call_or_without_any(shop: Shop, inside: Any, calls: int) -> None:
    def work(db: Session) -> None:
        for _ in range(2):
            db.get_one(Wallet, 1).balance -= 10
            db.flush()
            if calls:
                commit(db)

    inside(work)
    assert shop.balance() == 980


def test_adding_deleting_and_setting_the_same_value_are_no_changes(shop: Shop, inside: Any) -> None:
    def work(db: Session) -> None:
        place_order(db)
        db.delete(db.get_one(Order, 1))
        db.add(Order())
        db.get_one(Wallet, 1).balance = 1000

    inside(work)
    assert shop.orders() == [2]


def order_and_raise(error: Exception, db: Session) -> None:
    place_order(db)
    raise error


@pytest.mark.parametrize("headers", [KEY, {}])
@pytest.mark.parametrize(
    "error", [HTTPException(303), HTTPException(303, headers={"Oncekey-Outcome": "completed"}), LookupError()]
)
def test_raised_success_is_refused(shop: Shop, error: Exception, headers: dict[str, str]) -> None:
    shop.app.add_exception_handler(LookupError, lambda *_: Response(status_code=200))
    shop.serve(partial(order_and_raise, error))
    with pytest.raises(TransactionError, match="Return the response instead"):
        shop.post(headers)
    assert (shop.orders(), shop.database.record("key")) == ([], None)


@pytest.mark.parametrize(
    ("status", "outcome", "warnings"),
    [
        (303, "released", 0),
        (303, "failed", 0),
        (400, None, 1),
        (400, "completed", 1),
        (400, "failed", 0),
        (503, None, 0),
    ],
)
def test_raised_error_rolls_back(
    shop: Shop, status: int, outcome: str | None, warnings: int, caplog: pytest.LogCaptureFixture
) -> None:
    shop.serve(partial(order_and_raise, HTTPException(status, headers=outcome and {"Oncekey-Outcome": outcome})))
    assert [shop.post(headers).status_code for headers in (KEY, {})] == [status] * 2
    assert (shop.orders(), count_warnings(caplog)) == ([], warnings)


# After a rollback


@only_async
@pytest.mark.parametrize("cause", ["shield", "gather", "route class"])
def test_leftover_task_cannot_commit_half_an_operation(shop: Shop, cause: str) -> None:
    has_ordered, may_debit, tasks = asyncio.Event(), asyncio.Event(), []

    async def order_and_debit(db: AsyncSession) -> None:
        tasks.append(asyncio.current_task())
        db.add(Order())
        await acommit_or_flush(db)
        has_ordered.set()
        await may_debit.wait()
        async with db:
            await db.execute(text("UPDATE wallets SET balance = 990"))
            await acommit_or_flush(db)

    async def time_out() -> None:
        await has_ordered.wait()
        raise HTTPException(504)

    async def give_up_on(work: Any) -> None:
        shielded = asyncio.shield(work)
        try:
            await time_out()
        finally:
            shielded.cancel()

    class ImpatientRoute(APIRoute):
        def get_route_handler(self) -> Any:
            handle = super().get_route_handler()

            async def handle_briefly(request: Request) -> None:
                await give_up_on(handle(request))

            return handle_briefly

    async def get_db() -> AsyncSession:
        return shop.sessions()

    async def handler(db: Annotated[AsyncSession, Depends(get_db)]) -> None:
        if cause == "gather":
            await asyncio.gather(order_and_debit(db), time_out())
        elif cause == "shield":
            await give_up_on(order_and_debit(db))
        else:
            await order_and_debit(db)

    async def post() -> None:
        async with httpx.AsyncClient(transport=httpx.ASGITransport(shop.app)) as client:
            assert (await client.post("http://shop/", headers=KEY)).status_code == 504
        may_debit.set()
        with pytest.raises(TransactionError, match="would save only part of the operation"):
            await tasks[0]

    shop.app.router.route_class = ImpatientRoute if cause == "route class" else APIRoute
    shop.app.post("/", dependencies=[Depends(shop.idempotency.transactional(get_db))])(handler)
    asyncio.run(post())
    assert (shop.orders(), shop.balance()) == ([], 1000)


@only_sync
def test_handler_that_outlives_its_request_cannot_commit(shop: Shop, monkeypatch: pytest.MonkeyPatch) -> None:
    has_ordered, may_commit, error, send = threading.Event(), threading.Event(), Future(), mock.Mock()

    def handler(db: Session) -> None:
        place_order(db, then=send)
        has_ordered.set()
        may_commit.wait(TIMEOUT)
        try:
            commit_or_flush(db, then=send)
        finally:
            error.set_result(sys.exception())

    async def post_and_cancel() -> None:
        async with httpx.AsyncClient(transport=httpx.ASGITransport(shop.app)) as client:
            request = asyncio.create_task(client.post("http://shop/", headers=KEY))
            await asyncio.to_thread(has_ordered.wait, TIMEOUT)
            request.cancel()
            await asyncio.wait([request])
        may_commit.set()
        assert "would save only part of the operation" in str(await asyncio.wrap_future(error))

    # Since anyio 4.17, a cancelled request would otherwise wait for the thread.
    monkeypatch.setattr(anyio.to_thread, "run_sync", partial(anyio.to_thread.run_sync, abandon_on_cancel=True))
    shop.serve(handler)
    asyncio.run(post_and_cancel())
    assert (shop.orders(), send.call_count) == ([], 0)


def test_later_dependency_cannot_refund_what_was_rolled_back(shop: Shop) -> None:
    def take_credit(db: Session) -> Iterator[None]:
        db.get_one(Wallet, 1).balance -= 1
        commit(db)
        try:
            yield
        except LookupError:
            db.get_one(Wallet, 1).balance += 1
            commit(db)
            raise

    shop.serve(partial(order_and_raise, LookupError()), shop.transactional, shop.dependency(take_credit))
    # An asynchronous session rolls back only after that dependency, so its refund is undone too.
    with pytest.raises(LookupError if shop.is_async else TransactionError):
        shop.post()
    assert shop.balance() == 1000


@pytest.mark.parametrize(
    "place", ["exception handler", "task", "task of a stream", "earlier dependency", "after yield", "second session"]
)
def test_code_around_a_failed_handler_really_commits(shop: Shop, place: str) -> None:
    def take_fee(db: Session) -> None:
        db.get_one(Wallet, 1).balance -= 1
        commit(db)

    def on_exit(db: Session) -> Iterator[None]:
        yield
        take_fee(db)

    async def on_exception(request: Request, error: Exception) -> Response:
        await resolve(shop.adapt(take_fee)(error.args[0]))
        return Response(status_code=409)

    def handler(db: Session) -> Response:
        place_order(db)
        if place == "second session":
            with Session(db.bind) as second:
                take_fee(second)
        if place == "exception handler":
            raise LookupError(async_session(db) or db)
        return StreamingResponse([b"no"], 409) if place == "task of a stream" else Response(status_code=409)

    dependencies = {
        "task": [shop.transactional, shop.background_task(take_fee)],
        "task of a stream": [shop.transactional, shop.background_task(take_fee)],
        "earlier dependency": [Depends(shop.adapt(take_fee)), shop.transactional],
        "after yield": [shop.transactional, shop.dependency(on_exit)],
    }
    shop.app.add_exception_handler(LookupError, on_exception)
    shop.serve(handler, *dependencies.get(place, ()))
    assert (shop.post().status_code, shop.orders(), shop.balance()) == (409, [], 999)


@pytest.mark.parametrize("place", ["outside", "route", "once", "step"])
def test_then_gets_the_context_variables_of_its_call(shop: Shop, place: str) -> None:
    tenant, seen = ContextVar("tenant"), []

    def note() -> None:
        seen.append(tenant.get("unset"))

    async def note_after_a_pause() -> None:
        await asyncio.sleep(0.001)
        note()

    def work(db: Session) -> None:
        for then in (note, note_after_a_pause if shop.is_async else note):
            commit(db, then=then)
            token = tenant.set("acme")
            commit(db, then=then)
            tenant.reset(token)
        tenant.set("later")

    if place == "step":
        shop.serve(partial(step, work=work), Depends(shop.idempotency.resumable()))
    elif place == "route":
        shop.serve(work)
    else:
        shop.serve(partial(once, work=work) if place == "once" else work, Depends(shop.idempotency.exempt))
    assert (shop.post().status_code, seen) == (200, ["unset", "acme"] * 2)


@only_async
def test_asynchronous_then_keeps_its_task_and_can_time_out(shop: Shop) -> None:
    """In another task, an `async_scoped_session` would open another session."""
    tenant, seen = ContextVar("tenant"), []

    async def then() -> None:
        token = tenant.set("own")
        with suppress(TimeoutError):
            async with asyncio.timeout(0.001):
                await asyncio.Event().wait()
        tenant.reset(token)
        seen.append((asyncio.current_task(), tenant.get()))

    def handler(db: Session) -> None:
        seen.append((asyncio.current_task(), "acme"))
        tenant.set("acme")
        commit(db, then=then)
        tenant.set("later")

    shop.serve(handler)
    shop.post().raise_for_status()
    assert seen[1] == seen[0]
