"""FastAPI with SQLAlchemy's ORM on asyncpg. See `orders.py`."""

from typing import Annotated

from fastapi import Depends, Request, Response
from sqlalchemy import BigInteger, text
from sqlalchemy.dialects.postgresql import JSONB
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

import orders
from fastapi_orders import Account, NewOrder, create_app, created, identify, replay
from orders import POOL_SIZE

CLAIM, RECORD, FIND = map(text, orders.handwritten_statements(":account", ":key", ":hash", "201", ":location", ":body"))

engine = create_async_engine(
    orders.DATABASE_URL.replace("postgres:", "postgresql+asyncpg:", 1), pool_size=POOL_SIZE, max_overflow=0
)
create_session = async_sessionmaker(engine, expire_on_commit=False)


class Base(DeclarativeBase):
    pass


class Order(Base):
    __tablename__ = "orders"

    id: Mapped[int] = mapped_column(BigInteger, primary_key=True)
    account_id: Mapped[str]
    items: Mapped[list] = mapped_column(JSONB)
    amount: Mapped[int] = mapped_column(BigInteger)
    currency: Mapped[str]


async def open_state(stack):
    stack.push_async_callback(engine.dispose)


async def get_session(request: Request):
    async with create_session() as session:
        yield session


Db = Annotated[AsyncSession, Depends(get_session)]


async def create_order(order: NewOrder, account_id: Account, db: Db) -> Response:
    fields = order.model_dump()
    row = Order(account_id=account_id, **fields)
    db.add(row)
    await db.flush()
    return created(row.id, fields)


async def commit_order(order: NewOrder, account_id: Account, db: Db) -> Response:
    response = await create_order(order, account_id, db)
    await db.commit()
    return response


async def with_handwritten_keys(order: NewOrder, account_id: Account, db: Db, request: Request) -> Response:
    key, request_hash = await identify(request)
    identity = {"account": account_id, "key": key}
    if not await db.scalar(CLAIM, {**identity, "hash": request_hash}):
        return replay(request_hash, (await db.execute(FIND, identity)).one())
    if orders.KEYS == "handwritten-at-most-once":
        await db.commit()
        response = await commit_order(order, account_id, db)
    else:
        response = await create_order(order, account_id, db)
    await db.execute(RECORD, {**identity, "location": response.headers["Location"], "body": response.body})
    await db.commit()
    return response


endpoints = {
    "none": commit_order,
    "transactional": create_order,
    "handwritten-transactional": with_handwritten_keys,
    "handwritten-at-most-once": with_handwritten_keys,
}
app = create_app(engine, get_session, endpoints, open_state)
