"""A FastAPI route that calls the guide's `queue_receipt`, with the session and the driver that `DRIVER` names."""

import os
from collections.abc import AsyncIterator, Iterator
from inspect import isawaitable
from typing import Annotated

from fastapi import Depends, FastAPI, Header, HTTPException
from jobs_context import DATABASE_URL
from jobs_tasks import install, queue_receipt
from sqlalchemy import create_engine, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from oncekey.fastapi import Idempotency
from oncekey.sqlalchemy import acommit_or_flush, commit_or_flush

DRIVER = os.environ["DRIVER"]
IS_ASYNC = "async" in DRIVER
INSERT_ORDER = text("INSERT INTO orders DEFAULT VALUES RETURNING id")
Flag = Annotated[bool, Header()]

url = DATABASE_URL.replace("postgresql", f"postgresql+{DRIVER}", 1)
engine = create_async_engine(url) if IS_ASYNC else create_engine(url)
app = FastAPI()
idempotency = Idempotency(engine, scope=lambda: "alice")
idempotency.init_app(app)
app.add_api_route("/install", install)
app.add_api_route("/health", lambda: None)

if IS_ASYNC:

    async def get_db() -> AsyncIterator[AsyncSession]:
        async with AsyncSession(engine) as db:
            yield db

    @app.post("/orders", dependencies=[Depends(idempotency.transactional(get_db))])
    async def create_order(db: Annotated[AsyncSession, Depends(get_db)], x_fail: Flag = False) -> int:
        order_id = await db.scalar(INSERT_ORDER)
        if isawaitable(queued := queue_receipt(db, order_id)):
            await queued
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
        queue_receipt(db, order_id)
        commit_or_flush(db)
        if x_fail:
            raise HTTPException(503)
        return order_id
