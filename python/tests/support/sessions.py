"""Runs one test on both kinds of SQLAlchemy session.

The test is written for a synchronous session. For an asynchronous one, `Shop` runs it through `run_sync`.
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import contextmanager
from typing import Annotated, Any

import pytest
from fastapi import BackgroundTasks, Depends, FastAPI
from fastapi.testclient import TestClient
from sqlalchemy import ForeignKey, NullPool, create_engine
from sqlalchemy.ext.asyncio import async_session, async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column, relationship, sessionmaker
from sqlalchemy.util import await_only

import oncekey
from oncekey.fastapi import Idempotency
from tests.support.harness import Database

KEY = {"Idempotency-Key": "key"}

Work = Callable[[Session], Any]


class Base(DeclarativeBase):
    pass


class Order(Base):
    __tablename__ = "orders"
    id: Mapped[int] = mapped_column(primary_key=True)
    wallet_id: Mapped[int | None] = mapped_column(ForeignKey("wallets.id"))


class Wallet(Base):
    __tablename__ = "wallets"
    id: Mapped[int] = mapped_column(primary_key=True)
    balance: Mapped[int]
    orders: Mapped[list[Order]] = relationship()


class Shop:
    """An application with no orders, and with wallet 1, whose balance is 1,000."""

    def __init__(self, database: Database, *, is_async: bool) -> None:
        database.execute(
            "DELETE FROM oncekey.idempotency_steps; DELETE FROM oncekey.idempotency_keys;"
            "DROP TABLE IF EXISTS orders, wallets;"
            "CREATE TABLE wallets (id int PRIMARY KEY, balance int); INSERT INTO wallets VALUES (1, 1000);"
            "CREATE TABLE orders (id serial PRIMARY KEY, wallet_id int REFERENCES wallets INITIALLY DEFERRED)"
        )
        self.database, self.is_async = database, is_async
        if is_async:
            self.engine: Any = create_async_engine(database.url("postgresql+asyncpg"), poolclass=NullPool)
            self.sessions: Any = async_sessionmaker(self.engine)
        else:
            self.engine = create_engine(database.url("postgresql+psycopg"), poolclass=NullPool)
            self.sessions = sessionmaker(self.engine)

        def get_db() -> Iterator[Any]:
            with self.sessions() as db:
                yield db

        async def get_async_db() -> AsyncIterator[Any]:
            async with self.sessions() as db:
                yield db

        self.get_db = get_async_db if is_async else get_db
        self.Db: Any = Annotated[Any, Depends(self.get_db)]
        self.app = FastAPI()
        self.idempotency = Idempotency(self.engine, scope=lambda: "alice", require_key=False)
        self.idempotency.init_app(self.app)
        self.transactional = Depends(self.idempotency.transactional(self.get_db))
        self.client = TestClient(self.app, follow_redirects=False)

    def adapt(self, work: Work) -> Any:
        """Returns a handler, a dependency or a task that gives its session to `work`."""

        def call(db: self.Db) -> Any:
            return work(db)

        async def call_async(db: self.Db) -> Any:
            return await db.run_sync(work)

        return call_async if self.is_async else call

    def dependency(self, generator: Callable[[Session], Iterator[None]]) -> Any:
        """Returns a dependency with `yield`."""

        def around(db: self.Db) -> Iterator[None]:
            yield from generator(db)

        async def around_async(db: self.Db) -> AsyncIterator[None]:
            block = contextmanager(generator)(db.sync_session)
            await db.run_sync(lambda _: block.__enter__())
            try:
                yield
            except Exception as error:
                await db.run_sync(lambda _, error: block.__exit__(type(error), error, None), error)
                raise
            await db.run_sync(lambda _: block.__exit__(None, None, None))

        return Depends(around_async if self.is_async else around)

    def background_task(self, work: Work) -> Any:
        """Returns a dependency that adds a background task on the handler's session."""

        async def add(db: self.Db, tasks: BackgroundTasks) -> None:
            tasks.add_task(self.adapt(work), db)

        return Depends(add)

    def serve(self, handler: Work, *dependencies: Any) -> None:
        """Puts `handler` at `POST /`. Without `dependencies`, the route is transactional."""
        self.app.post("/", dependencies=dependencies or [self.transactional])(self.adapt(handler))

    def post(self, headers: dict[str, str] = KEY) -> Any:
        return self.client.post("/", headers=headers)

    def run_job(self, work: Work) -> Any:
        """Calls `work` outside any request."""

        async def run_async() -> Any:
            async with self.sessions() as db:
                return await db.run_sync(work)

        if self.is_async:
            return asyncio.run(run_async())
        with self.sessions() as db:
            return work(db)

    def run_in(self, caller: str, work: Work) -> None:
        """Calls `work` in a transactional `route`, in `once` or in a `step`. A `control` runs without oncekey."""

        def function(db: Any) -> Any:
            return db.run_sync(call_work) if self.is_async else call_work(db)

        def call_work(db: Session) -> None:
            work(db)

        def call_oncekey(db: Session) -> None:
            # `aonce` and `astep` need the asynchronous session, whose `run_sync` has called this function.
            source = async_session(db) or db
            if caller == "once":
                result = (oncekey.aonce if self.is_async else oncekey.once)(source, function, scope="a", key="key")
            else:
                operation = oncekey.current_operation()
                result = (operation.astep if self.is_async else operation.step)("step", source, function)
            if self.is_async:
                await_only(result)

        if caller in ("control", "once"):
            self.run_job(work if caller == "control" else call_oncekey)
            return
        if caller == "route":
            self.serve(call_work)
        else:
            self.serve(call_oncekey, Depends(self.idempotency.resumable()))
        self.post().raise_for_status()

    def orders(self) -> list[int]:
        return [order_id for (order_id,) in self.database.execute("SELECT id FROM orders ORDER BY id")]

    def balance(self) -> int:
        return self.database.execute("SELECT balance FROM wallets")[0][0]


with_and_without_oncekey = pytest.mark.parametrize("is_protected", [True, False], ids=["protected", "control"])
in_each_caller = pytest.mark.parametrize("caller", ["route", "once", "step"])
in_each_caller_and_control = pytest.mark.parametrize("caller", ["route", "once", "step", "control"])


def run_service(shop: Shop, units: Callable[[], Session], service: Work, *, is_protected: bool) -> None:
    """Gives `service` a session of its own, in a transactional route or in a job without oncekey."""

    def handler(_: Session) -> None:
        with units() as unit:
            service(unit)

    if is_protected:
        shop.serve(handler)
        shop.post().raise_for_status()
    else:
        shop.run_job(handler)
