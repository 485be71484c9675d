"""The engine, the tables and each request's session."""

import os
from collections.abc import Iterator
from datetime import datetime
from uuid import UUID

from sqlalchemy import BigInteger, CheckConstraint, DateTime, ForeignKey, create_engine, func, make_url
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column

DATABASE_URL = os.environ["DATABASE_URL"]

engine = create_engine(
    make_url(DATABASE_URL).set(drivername="postgresql+psycopg"),
    pool_pre_ping=True,
    pool_recycle=60,  # Renew connections, or a worker stays on a server that a failover has made read-only.
)


class Base(DeclarativeBase):
    pass


class Wallet(Base):
    __tablename__ = "wallets"

    id: Mapped[int] = mapped_column(primary_key=True)
    cents: Mapped[int] = mapped_column(BigInteger)


class Payout(Base):
    __tablename__ = "payouts"
    __table_args__ = (CheckConstraint("cents > 0"),)  # A negative payout would credit the wallet.

    id: Mapped[UUID] = mapped_column(primary_key=True)
    wallet_id: Mapped[int] = mapped_column(ForeignKey("wallets.id"))
    iban: Mapped[str]
    cents: Mapped[int] = mapped_column(BigInteger)
    status: Mapped[str] = mapped_column(default="pending")  # Later "paid", "refunded" or "returned"
    calls: Mapped[int] = mapped_column(default=0)  # How many calls to the bank may have been sent
    created_at: Mapped[datetime] = mapped_column(DateTime(timezone=True), server_default=func.now())


def get_db() -> Iterator[Session]:
    with Session(engine) as db:
        yield db
