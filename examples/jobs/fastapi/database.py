"""The API's engine, the table of orders, and each request's session."""

import os
from collections.abc import AsyncIterator
from typing import Annotated

from fastapi import Depends
from sqlalchemy import BigInteger, make_url
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

DATABASE_URL = os.environ["DATABASE_URL"]
QUEUE = os.environ["QUEUE"]  # celery, procrastinate or pgqueuer

# procrastinate cannot queue a job on an asyncpg connection, but PgQueuer can. The outbox works with every driver.
DRIVER = "postgresql+asyncpg" if QUEUE == "pgqueuer" else "postgresql+psycopg"
engine = create_async_engine(make_url(DATABASE_URL).set(drivername=DRIVER), pool_pre_ping=True)


class Base(DeclarativeBase):
    pass


class Order(Base):
    __tablename__ = "orders"

    id: Mapped[int] = mapped_column(BigInteger, primary_key=True)
    account_id: Mapped[str]


async def get_session() -> AsyncIterator[AsyncSession]:
    async with AsyncSession(engine, expire_on_commit=False) as session:
        yield session


Db = Annotated[AsyncSession, Depends(get_session)]
