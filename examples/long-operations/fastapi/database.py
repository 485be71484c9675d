"""The engine, the tables and each request's session."""

import os
from collections.abc import AsyncIterator
from typing import Annotated
from uuid import UUID

from fastapi import Depends
from sqlalchemy import ForeignKey, make_url
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

DATABASE_URL = os.environ["DATABASE_URL"]

# procrastinate can queue a job on a connection of psycopg, but not of asyncpg.
engine = create_async_engine(make_url(DATABASE_URL).set(drivername="postgresql+psycopg"), pool_pre_ping=True)
new_session = async_sessionmaker(engine, expire_on_commit=False)


class Base(DeclarativeBase):
    pass


class Report(Base):
    __tablename__ = "reports"

    id: Mapped[UUID] = mapped_column(primary_key=True)
    account_id: Mapped[str]
    topic: Mapped[str]
    status: Mapped[str] = mapped_column(default="pending")  # Later `succeeded` or `failed`.
    content: Mapped[str | None]


class Charge(Base):
    """A line on the account's next invoice. No unique constraint prevents a second one for a report. oncekey does."""

    __tablename__ = "charges"

    id: Mapped[int] = mapped_column(primary_key=True)
    report_id: Mapped[UUID] = mapped_column(ForeignKey("reports.id"))
    cents: Mapped[int]


async def get_session() -> AsyncIterator[AsyncSession]:
    async with new_session() as session:
        yield session


Db = Annotated[AsyncSession, Depends(get_session)]
