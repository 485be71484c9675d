"""An orders API whose pool has `POOL_SIZE` connections. With `AT_MOST_ONCE` set, the Python package protects it."""

import os

from fastapi import Depends, FastAPI
from sqlalchemy import text
from sqlalchemy.ext.asyncio import create_async_engine

from oncekey.fastapi import Idempotency

engine = create_async_engine(
    "postgresql+asyncpg://",
    connect_args={"dsn": os.environ["DATABASE_URL"]},
    pool_size=int(os.environ["POOL_SIZE"]),
    max_overflow=0,
    pool_timeout=1,
)
app = FastAPI()
dependencies = []
if "AT_MOST_ONCE" in os.environ:
    idempotency = Idempotency(engine, scope=lambda: "shop")
    idempotency.init_app(app)
    dependencies.append(Depends(idempotency.at_most_once()))


@app.post("/orders", status_code=201, dependencies=dependencies)
async def place_order() -> None:
    async with engine.begin() as db:
        await db.execute(text("INSERT INTO orders DEFAULT VALUES"))
