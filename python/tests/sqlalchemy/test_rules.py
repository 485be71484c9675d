"""What a session may do: `decide` and real sessions agree with the table in the docstring of `rules.py`."""

import asyncio
import re
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextlib import ExitStack, suppress
from contextvars import Context, copy_context
from functools import partial
from itertools import product
from typing import Any
from unittest.mock import Mock

import anyio
import psycopg
import pytest
from fastapi import Depends, HTTPException
from sqlalchemy import func, insert, select
from sqlalchemy.ext.asyncio import async_session
from sqlalchemy.orm import Session

import oncekey
from oncekey import TransactionError
from oncekey._drivers.sqlalchemy import rules
from oncekey._drivers.sqlalchemy.rules import FATAL, Action, Caller, Permission, Role, decide
from oncekey._drivers.sqlalchemy.state import state_of
from oncekey.sqlalchemy import JoiningSession, commit_or_flush
from tests.support.fastapi_routes import post_all
from tests.support.harness import TIMEOUT, Database, unique
from tests.support.sessions import Order, Shop, Wallet

# The table tells this caller from other leftovers. `decide` need not, because a plain session has no other leftovers.
ROUTES_LEFTOVER = "LEFTOVER_OF_ITS_ROUTE"

BACKEND = select(func.pg_backend_pid())


def read_table() -> list[dict[str, str]]:
    lines = [line for line in rules.__doc__.splitlines() if line.startswith("|")]
    head, _, *rows = ([cell.strip() for cell in line.strip("|").split("|")] for line in lines)
    return [dict(zip(map(to_name, head), row, strict=True)) for row in rows]


def to_name(words: str) -> str:
    return words.upper().replace(" ", "_")


ROWS = read_table()


def matches(cell: str, name: str) -> bool:
    return cell == "Any" or name in map(to_name, re.split(", | or ", cell))


def first_row(role: str, caller: str) -> dict[str, str]:
    return next(row for row in ROWS if matches(row["ROLE"], role) and matches(row["CALLER"], caller))


# Without a database


def describe(role: Role, caller: Caller, action: Action) -> str:
    verdict = decide(role, caller, action)
    if isinstance(verdict, Permission):
        return verdict.name.capitalize()
    return "Fail" if verdict in FATAL else "Refuse"


@pytest.mark.parametrize("caller", Caller)
@pytest.mark.parametrize("role", Role)
def test_table_says_what_decide_returns(role: Role, caller: Caller) -> None:
    row = first_row(role.name, ROUTES_LEFTOVER if (role, caller) == (Role.PLAIN, Caller.LEFTOVER) else caller.name)
    found = {action: describe(role, caller, action) for action in Action}
    assert found == {action: row[action.name] for action in Action}


def test_table_has_every_action_and_each_row_has_a_real_session() -> None:
    reached = [first_row(*case) for case in [*CASES, ("PLAIN", ROUTES_LEFTOVER), ("PLAIN", "ABANDONED")]]
    assert [row for row in ROWS if row not in reached] == []
    assert list(ROWS[0]) == ["ROLE", "CALLER", *Action.__members__]


# On real sessions


class Scene:
    """Brings a session into a role, uses it from a caller, and reports the result in the table's words."""

    def __init__(self, shop: Shop, stack: ExitStack) -> None:
        self.shop, self._stack = shop, stack
        self._backends: list[int] = []  # Of oncekey's transactions
        self._failures: list[TransactionError] = []  # The errors with which operations have failed.
        self._refusal: TransactionError | None = None
        self._has_joined: bool | None = None

    def open(self, kind: type[Session] = JoiningSession) -> Session:
        return self._stack.enter_context(kind(self.shop.engine))

    def once(self, source: object, work: Callable[[], object]) -> None:
        """Calls `work` in an operation, which may fail."""

        def function(db: object) -> None:
            if not isinstance(db, psycopg.Connection):
                self._backends.append(db.scalar(BACKEND))
            work()

        try:
            oncekey.once(source, function, scope="rules", key=unique())
        except TransactionError as error:
            self._failures.append(error)

    def prepare(self, role: str) -> Session:
        """Returns a session in one of the roles that need no open operation."""
        session = self.open(Session if role == "PLAIN" else JoiningSession)
        if role == "REFUSED":
            self.once(self.shop.engine, lambda: session.get(Wallet, 1, with_for_update=True))
        if role in ("EARLY", "REFUSED"):
            session.scalar(BACKEND)
        return session

    def outlive(self, db: Session) -> Session:
        """Returns a session whose write the rollback of `db`, the open operation's session, has undone."""
        session = self.open()
        session.execute(insert(Order))
        db.rollback()
        return session

    def in_role(self, role: str, use: Callable[[Session], object]) -> None:
        db = self.open(Session)
        if role == "OWN":
            self.once(db, lambda: use(db))
        elif role == "JOINED":
            session = self.open()
            self.once(db, lambda: (session.scalar(BACKEND), use(session)))
        elif role == "OUTLIVED":
            self.once(db, lambda: use(self.outlive(db)))
        else:
            use(self.prepare(role))

    def from_caller(self, caller: str, work: Callable[[], object]) -> None:
        """Calls `work` from a caller that has nothing to do with the session's operation, if that has one."""
        if caller == "OUTSIDE":
            work()
        elif caller == "OTHER_DRIVER":
            with psycopg.connect(self.shop.database.url()) as connection:
                self.once(connection, work)
        elif caller == "LEFTOVER":
            contexts = []
            with suppress(ZeroDivisionError):
                self.once(self.shop.engine, lambda: (contexts.append(copy_context()), 1 / 0))
            contexts[0].run(work)
        else:
            self.once(self.shop.engine, work)

    def act(self, session: Session, action: Action) -> None:
        """Catches a refusal, as an application might."""
        try:
            self._has_joined = self._act(session, action)
        except TransactionError as error:
            self._refusal = error

    def _act(self, session: Session, action: Action) -> bool:
        """Returns whether the session has acted in oncekey's transaction."""
        match action:
            case Action.READ:
                return session.scalar(BACKEND) in self._backends
            case Action.CHANGE:
                session.add(Order())  # This sends nothing, so only the role shows where the object will go.
                return state_of(session).role in (Role.OWN, Role.JOINED)
            case Action.WRITE:
                return session.scalar(insert(Order).returning(func.pg_backend_pid())) in self._backends
            case Action.COMMIT:
                session.commit()
                return False
            case _:
                commit_or_flush(session, then=(callback := Mock()))
                return not callback.called

    def result(self) -> str:
        if self._refusal is None:
            return {True: "Join", False: "Allow"}[self._has_joined]
        return "Fail" if self._refusal in self._failures else "Refuse"


@pytest.fixture
def scene(shop_database: Database) -> Iterator[Scene]:
    with ExitStack() as stack:
        yield Scene(Shop(shop_database, is_async=False), stack)


IN_OPERATION = ("OWN", "JOINED", "OUTLIVED")
CASES = [
    *product(Role.__members__, ["OUTSIDE", "INSIDE", "OTHER_DRIVER", "LEFTOVER"]),
    *product(IN_OPERATION, ["OTHER_OPERATION"]),
]
with_each_call = pytest.mark.parametrize("action", [action for action in Action if action is not Action.KEEP_CHANGES])


@with_each_call
@pytest.mark.parametrize(("role", "caller"), CASES)
def test_session_does_what_the_table_says(scene: Scene, role: str, caller: str, action: Action) -> None:
    def use(session: Session) -> None:
        assert state_of(session).role is Role[role]
        if role in IN_OPERATION and caller == "INSIDE":
            scene.act(session, action)
        else:
            Context().run(scene.from_caller, caller, lambda: scene.act(session, action))

    scene.in_role(role, use)
    expected = first_row(role, caller)[action.name]
    if expected == "Fail" and role not in IN_OPERATION and caller == "OUTSIDE":
        expected = "Refuse"  # There is no operation that could fail.
    assert scene.result() == expected


@with_each_call
def test_session_that_has_outlived_its_operation_fails_no_other(scene: Scene, action: Action) -> None:
    session = scene.open()
    with pytest.raises(ZeroDivisionError):
        scene.once(scene.shop.engine, lambda: (session.execute(insert(Order)), 1 / 0))
    scene.once(scene.shop.engine, lambda: scene.act(session, action))
    assert scene.result() == first_row("OUTLIVED", "INSIDE")[action.name].replace("Fail", "Refuse")


@pytest.mark.parametrize("role", Role.__members__)
def test_changes_that_are_kept_until_the_commit_do_what_the_table_says(scene: Scene, role: str) -> None:
    shop, sessions = scene.shop, []

    def authenticate() -> None:
        session = scene.prepare("EARLY" if role == "IDLE" else role)
        if role == "IDLE":
            session.rollback()
        session.add(Order(id=100))
        sessions.append(session)

    def handler(db: Session) -> None:
        if role in IN_OPERATION:
            session = {"OWN": lambda _: db, "JOINED": lambda _: scene.open(), "OUTLIVED": scene.outlive}[role](db)
            session.add(Order(id=100))
            sessions.append(session)
        assert state_of(sessions[0]).role is Role[role]

    shop.serve(handler, *([] if role in IN_OPERATION else [Depends(authenticate)]), shop.transactional)
    try:
        shop.post().raise_for_status()
        result = "Join" if shop.orders() == [100] else "Allow"
    except TransactionError:
        result = "Fail"
    assert result == first_row(role, "INSIDE")["KEEP_CHANGES"]


@with_each_call
def test_routes_session_in_a_leftover_task_does_what_the_table_says(shop_database: Database, action: Action) -> None:
    shop = Shop(shop_database, is_async=True)
    scene = Scene(shop, ExitStack())
    context, session = fail_route(shop)

    async def go_on() -> None:
        async with session:
            await session.run_sync(scene.act, action)

    context.run(asyncio.run, go_on())
    assert scene.result() == first_row("PLAIN", ROUTES_LEFTOVER)[action.name]


def fail_route(shop: Shop) -> tuple[Context, Any]:
    """Returns the context and the session of a handler whose transaction has rolled back."""
    left = []

    def handler(db: Session) -> None:
        left.append((copy_context(), async_session(db) or db))
        raise HTTPException(500)

    shop.serve(handler)
    assert shop.post().status_code == 500
    return left[0]


@with_each_call
def test_abandoned_handler_does_what_the_table_says(
    scene: Scene, action: Action, monkeypatch: pytest.MonkeyPatch
) -> None:
    has_started, has_request_ended, handled = threading.Event(), threading.Event(), Future()

    def handler(db: Session) -> None:
        has_started.set()
        has_request_ended.wait(TIMEOUT)
        try:
            scene.act(db, action)
        finally:
            handled.set_result(None)

    async def time_out() -> None:
        request = asyncio.create_task(post_all(scene.shop.app, ["key"]))
        await asyncio.to_thread(has_started.wait, TIMEOUT)
        request.cancel()
        await asyncio.wait([request])
        has_request_ended.set()
        await asyncio.wrap_future(handled)

    # Since anyio 4.17, a cancelled request would otherwise wait for the thread.
    monkeypatch.setattr(anyio.to_thread, "run_sync", partial(anyio.to_thread.run_sync, abandon_on_cancel=True))
    scene.shop.serve(handler)
    asyncio.run(time_out())
    assert scene.result() == first_row("PLAIN", "ABANDONED")[action.name]


# Plain sessions that commit although their caller's operation has rolled back


def place(session: Session) -> None:
    with session:
        session.add(Order(id=1))
        commit_or_flush(session)


def test_second_plain_session_commits_in_a_routes_leftover(shop: Shop) -> None:
    context, _ = fail_route(shop)
    context.run(shop.run_job, place)
    assert shop.orders() == [1]


def test_session_of_a_failed_def_handler_commits_in_its_thread(scene: Scene) -> None:
    context, session = fail_route(scene.shop)
    context.run(place, session)
    assert scene.shop.orders() == [1]


def test_session_of_a_failed_once_commits_in_its_leftover(scene: Scene) -> None:
    session, contexts = scene.open(Session), []
    with pytest.raises(ZeroDivisionError):
        scene.once(session, lambda: (contexts.append(copy_context()), 1 / 0))
    contexts[0].run(place, session)
    assert scene.shop.orders() == [1]
