"""FastAPI with SQLAlchemy's asynchronous ORM on asyncpg. See `orders.py`."""

from typing import Annotated

from fastapi import Depends, FastAPI, Request, Response
from sqlalchemy import make_url, text
from sqlalchemy.dialects.postgresql import JSONB
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

import orders
from fastapi_orders import Account, NewOrder, created, current_account, key_and_hash, replay
from oncekey.fastapi import Idempotency

orders.create_tables()
url = make_url(orders.DATABASE_URL).set(drivername="postgresql+asyncpg")
engine = create_async_engine(url, pool_size=orders.POOL_SIZE, max_overflow=0)
new_session = async_sessionmaker(engine, expire_on_commit=False)
app = FastAPI()


class Base(DeclarativeBase):
    pass


class Order(Base):
    __tablename__ = "orders"

    id: Mapped[int] = mapped_column(primary_key=True)
    account_id: Mapped[str]
    items: Mapped[list] = mapped_column(JSONB)
    amount: Mapped[int]
    currency: Mapped[str]


async def get_session():
    async with new_session() as session:
        yield session


Db = Annotated[AsyncSession, Depends(get_session)]


async def create_order(db: AsyncSession, account_id: str, new_order: NewOrder) -> Response:
    fields = new_order.model_dump()
    order = Order(account_id=account_id, **fields)
    db.add(order)
    await db.flush()
    return created(order.id, fields)


if orders.USES_PACKAGE:
    idempotency = Idempotency(engine, scope=current_account)
    idempotency.init_app(app)

    @app.post("/orders", dependencies=[Depends(idempotency)])
    async def place_order(order: NewOrder, account_id: Account, db: Db):
        response = await create_order(db, account_id, order)
        await db.commit()
        return response

else:
    CLAIM = text(orders.CLAIM.format(":account_id", ":key", ":request_hash"))
    RECORD = text(orders.RECORD.format(":status", ":location", ":body", ":account_id", ":key"))
    FIND = text(orders.FIND.format(":account_id", ":key"))

    @app.post("/orders")
    async def place_order(order: NewOrder, account_id: Account, db: Db, request: Request):
        key, request_hash = await key_and_hash(request)
        identity = {"account_id": account_id, "key": key}
        if not await db.scalar(CLAIM, {**identity, "request_hash": request_hash}):
            return replay((await db.execute(FIND, identity)).one(), request_hash)
        response = await create_order(db, account_id, order)
        record = {"status": response.status_code, "location": response.headers["Location"], "body": response.body}
        await db.execute(RECORD, identity | record)
        await db.commit()
        return response
