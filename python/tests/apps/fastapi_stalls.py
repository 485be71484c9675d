"""A shop with a synchronous session, whose requests compete for a row, connections, threads and the event loop.

`MODE` is the mode of its protected routes. With `plain`, it is the same application without oncekey.
"""

import asyncio
import os
from collections import Counter
from collections.abc import AsyncIterator, Iterator
from datetime import timedelta
from typing import Annotated, Any
from uuid import uuid4

import anyio
import httpx
from fastapi import APIRouter, BackgroundTasks, Depends, FastAPI, Header, HTTPException
from sqlalchemy import create_engine, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from oncekey.fastapi import Idempotency

MODE = os.environ["MODE"]
URL = os.environ["DATABASE_URL"].replace("postgresql", "postgresql+psycopg", 1)
# The pools wait for longer than a test does, so that their timeout cannot end a stall.
engine = create_engine(URL, pool_size=int(os.environ.get("POOL_SIZE", 15)), max_overflow=0, pool_timeout=600)
async_engine = create_async_engine(URL, pool_size=15, max_overflow=0, pool_timeout=600)

UPDATE = text("UPDATE stock SET changes = changes + 1")
WAIT_AT_GATE = text("SELECT pg_advisory_xact_lock_shared(1)")
ACCOUNT = text("SELECT 'alice'")

counts: Counter[str] = Counter()


def get_db() -> Iterator[Session]:
    with Session(engine) as db:
        yield db


if "GET_DB" in os.environ:  # The guide's sample replaces the function above.
    exec(os.environ["GET_DB"])


async def get_async_db() -> AsyncIterator[AsyncSession]:
    async with AsyncSession(async_engine) as db:
        yield db


Db = Annotated[Session, Depends(get_db)]
AsyncDb = Annotated[AsyncSession, Depends(get_async_db)]


async def by_header(x_account: Annotated[str, Header()] = "alice") -> str:
    counts["tokens"] += 1
    if x_account == "stranger":
        await asyncio.sleep(600)
        raise HTTPException(401)
    return x_account


def by_session(db: Db) -> str:
    return db.scalar(ACCOUNT)


async def by_session_on_the_loop(db: Db) -> str:
    return db.scalar(ACCOUNT)


async def by_async_session(db: AsyncDb) -> str:
    return await db.scalar(ACCOUNT)


app = FastAPI()
by_engine: dict[object, Idempotency] = {}


def protected(scope: Any, source: Any = engine, get_db: Any = get_db) -> list[Any]:
    if MODE == "plain":
        return [Depends(scope)]
    store_timeout = timedelta(seconds=float(os.environ.get("STORE_TIMEOUT", 600)))
    idempotency = by_engine.setdefault(
        source, Idempotency(source, scope=scope, store_timeout=store_timeout, sweep_interval=None)
    )
    idempotency.init_app(app)
    arguments = [get_db] if MODE == "transactional" else []
    return [Depends(scope), Depends(getattr(idempotency, MODE)(*arguments, scope=scope))]


def commit(db: Session) -> None:
    if MODE != "transactional":
        db.commit()


@app.post("/orders", dependencies=protected(by_header))
@app.post("/orders/by-session", dependencies=protected(by_session))
@app.post("/orders/by-session-on-the-loop", dependencies=protected(by_session_on_the_loop))
def order(db: Db) -> int:
    db.execute(UPDATE)
    db.execute(WAIT_AT_GATE)
    commit(db)
    return 1


@app.post("/bundles", dependencies=protected(by_header))
def order_through_the_api(db: Db) -> int:
    db.execute(WAIT_AT_GATE)
    client = httpx.AsyncClient(transport=httpx.ASGITransport(app), headers={"Idempotency-Key": uuid4().hex})
    anyio.from_thread.run(client.post, "http://shop/orders").raise_for_status()
    commit(db)
    return 1


carts = APIRouter()


@carts.delete("/cart", dependencies=protected(by_async_session, async_engine, get_async_db))
async def delete_cart(db: AsyncDb) -> None: ...


app.include_router(carts, prefix="/included")
app.mount("/mounted", carts)


@app.post("/restock/thread")
def restock() -> None:
    with engine.begin() as connection:
        connection.execute(UPDATE)


@app.post("/restock/handler")
async def restock_on_the_loop() -> None:
    restock()


@app.post("/restock/task")
async def restock_in_a_task(tasks: BackgroundTasks) -> None:
    tasks.add_task(restock_on_the_loop)


@app.post("/restock/middleware")
async def restock_in_middleware() -> None: ...


@app.add_middleware
def middleware(app: Any) -> Any:
    async def call(scope: Any, receive: Any, send: Any) -> None:
        counts[scope.get("method", "")] += 1
        if scope.get("path") == "/restock/middleware":
            restock()
        await app(scope, receive, send)

    return call


@app.get("/stock")
async def read_on_the_loop(db: Db) -> int:
    print("the reader has begun", flush=True)
    return db.scalar(text("SELECT changes FROM stock"))


@app.get("/counts")
async def get_counts() -> dict[str, int]:
    threads = anyio.to_thread.current_default_thread_limiter().statistics()
    return {**counts, "waiting for a thread": threads.tasks_waiting, "connections": async_engine.pool.checkedout()}
