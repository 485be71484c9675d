"""Serves the FastAPI samples of the guide to payouts, which are in `SAMPLES`. The worker imports `queue`."""
# ruff: noqa: F821

import os
from collections.abc import Iterator
from typing import Annotated, Any

import bank  # noqa: F401
from fastapi import Depends, FastAPI, Form, Header, Response
from procrastinate import App, PsycopgConnector
from sqlalchemy import ForeignKey, create_engine, event, select
from sqlalchemy.orm import DeclarativeBase, Mapped, ORMExecuteState, Session, mapped_column, with_loader_criteria

from oncekey.fastapi import Idempotency

engine = create_engine(os.environ["DATABASE_URL"].replace("postgresql", "postgresql+psycopg", 1))
queue = App(connector=PsycopgConnector(conninfo=os.environ["DATABASE_URL"]))


class Base(DeclarativeBase):
    pass


class Customer(Base):
    __tablename__ = "customers"
    id: Mapped[int] = mapped_column(primary_key=True)
    is_closed: Mapped[bool]


class Wallet(Base):
    __tablename__ = "wallets"
    id: Mapped[int] = mapped_column(primary_key=True)
    cents: Mapped[int]
    customer_id: Mapped[int] = mapped_column(ForeignKey("customers.id"))


@event.listens_for(Session, "do_orm_execute")
def hide_closed_wallets(state: ORMExecuteState) -> None:
    if state.is_orm_statement:
        is_open = Wallet.customer_id.in_(select(Customer.id).filter_by(is_closed=False))
        state.statement = state.statement.options(with_loader_criteria(Wallet, is_open))


def get_db() -> Iterator[Session]:
    with Session(engine) as db:
        yield db


def current_wallet_id(x_wallet: Annotated[int, Header()]) -> int:
    return x_wallet


app = FastAPI()
idempotency = Idempotency(engine, scope=current_wallet_id)
idempotency.init_app(app)
exec(os.environ["SAMPLES"])
app.post("/report")(report_old_payouts)
app.post("/settle")(settle_payout)
app.post("/return")(return_payout)


@app.get("/install")
def install() -> None:
    Base.metadata.create_all(engine)


@app.post("/form", status_code=202, dependencies=[Depends(idempotency.transactional(get_db))])
def withdraw_by_form(new: Annotated[NewPayout, Form()], wallet_id: WalletId, db: Db, response: Response) -> Any:
    return withdraw(new, wallet_id, db, response)


@app.post("/sellers", status_code=202, dependencies=[Depends(idempotency.transactional(get_db))])
def pay_three_sellers(new: dict[str, Any], wallet_id: WalletId, db: Db) -> None:
    for _ in range(3):
        queue_payout(db, wallet_id, new["iban"], new["cents"])
