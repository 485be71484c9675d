"""The engine, the tables and each request's session."""

import os
from collections.abc import AsyncIterator
from datetime import datetime
from typing import Annotated
from uuid import UUID

from fastapi import Depends
from sqlalchemy import DateTime, Text, func, select, text
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

engine = create_async_engine(
    "postgresql+asyncpg://",
    # asyncpg reads the URL itself, because SQLAlchemy accepts neither `postgres://` nor `sslmode`.
    connect_args={"dsn": os.environ["DATABASE_URL"].replace("postgresql+asyncpg://", "postgresql://")},
    pool_size=10,
    max_overflow=20,
    pool_pre_ping=True,  # Replaces the connections that a restart of PostgreSQL has closed.
)
new_session = async_sessionmaker(engine, expire_on_commit=False)


class Base(DeclarativeBase):
    pass


class OrderRow(Base):
    """No unique constraint prevents duplicate orders. oncekey does."""

    __tablename__ = "orders"

    order_id: Mapped[str] = mapped_column(
        Text, primary_key=True, server_default=text("replace(gen_random_uuid()::text, '-', '')")
    )
    account_id: Mapped[str] = mapped_column(Text)
    operation_id: Mapped[str] = mapped_column(Text, index=True)
    content: Mapped[str] = mapped_column(Text)  # The items, amount and currency, as JSON.


class PaymentRow(Base):
    __tablename__ = "payments"

    payment_id: Mapped[UUID] = mapped_column(primary_key=True)
    account_id: Mapped[str] = mapped_column(Text)
    operation_id: Mapped[str] = mapped_column(Text)  # Not unique, because a client can reuse an expired key.
    # Each attempt updates this time, which tells its payment from that of an earlier checkout with the same key.
    attempted_at: Mapped[datetime] = mapped_column(DateTime(timezone=True), server_default=func.now())
    sku: Mapped[str] = mapped_column(Text)
    cents: Mapped[int]
    status: Mapped[str] = mapped_column(Text, default="pending")  # Later `paid`, `declined` or `cancelled`.
    intent_id: Mapped[str | None] = mapped_column(Text)  # The payment's ID at Stripe.
    order_id: Mapped[str | None] = mapped_column(Text)


async def create_tables() -> None:
    """A real application would use Alembic."""
    async with engine.begin() as connection:
        # The lock makes instances that start at the same time take turns.
        await connection.execute(select(func.pg_advisory_xact_lock(func.hashtext("orders"))))
        await connection.run_sync(Base.metadata.create_all)


async def get_session() -> AsyncIterator[AsyncSession]:
    async with new_session() as session:
        yield session


Db = Annotated[AsyncSession, Depends(get_session)]
