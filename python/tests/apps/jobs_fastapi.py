"""A route that queues the job of `examples/jobs` with the driver that `DRIVER` names, and can then fail.

The example's own application is at `/example`.
"""

import os
from collections.abc import AsyncIterator, Iterator
from importlib import import_module
from typing import Annotated

from fastapi import Depends, FastAPI, Header, HTTPException
from sqlalchemy import create_engine, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

import main
from database import DATABASE_URL, QUEUE
from oncekey.fastapi import Idempotency
from oncekey.sqlalchemy import acommit_or_flush, commit_or_flush

DRIVER = os.environ["DRIVER"]
IS_ASYNC = "async" in DRIVER
INSERT_ORDER = text("INSERT INTO orders (account_id) VALUES ('alice') RETURNING id")
Flag = Annotated[bool, Header()]

recipe = import_module(f"with_{QUEUE}")
if (QUEUE, DRIVER) == ("procrastinate", "psycopg2"):
    recipe = import_module("with_procrastinate_psycopg2")

url = DATABASE_URL.replace("postgresql", f"postgresql+{DRIVER}", 1)
engine = create_async_engine(url) if IS_ASYNC else create_engine(url)
app = FastAPI()
idempotency = Idempotency(engine, scope=lambda: "alice")
idempotency.init_app(app)
app.mount("/example", main.app)
app.add_api_route("/health", lambda: None)

if IS_ASYNC:

    async def get_db() -> AsyncIterator[AsyncSession]:
        async with AsyncSession(engine) as db:
            yield db

    @app.post("/orders", dependencies=[Depends(idempotency.transactional(get_db))])
    async def create_order(db: Annotated[AsyncSession, Depends(get_db)], x_fail: Flag = False) -> int:
        order_id = await db.scalar(INSERT_ORDER)
        await recipe.aqueue_receipt(db, order_id)
        await acommit_or_flush(db)
        if x_fail:
            raise HTTPException(503)
        return order_id

else:

    def get_db() -> Iterator[Session]:
        with Session(engine) as db:
            yield db

    @app.post("/orders", dependencies=[Depends(idempotency.transactional(get_db))])
    def create_order(db: Annotated[Session, Depends(get_db)], x_fail: Flag = False) -> int:
        order_id = db.scalar(INSERT_ORDER)
        recipe.queue_receipt(db, order_id)
        commit_or_flush(db)
        if x_fail:
            raise HTTPException(503)
        return order_id
