"""The FastAPI example of payouts, with routes for its operators' functions. The worker imports `queue`."""

from typing import Annotated, Any

from fastapi import Depends, Form, Response
from sqlalchemy import event, select
from sqlalchemy.orm import Mapped, ORMExecuteState, Session, mapped_column, with_loader_criteria

from database import Base, Wallet, get_db
from main import Db, NewPayout, WalletId, app, idempotency, queue_payout, withdraw
from operations import report_old_payouts, return_payout, settle_payout
from tasks import queue  # noqa: F401


class Customer(Base):
    __tablename__ = "customers"
    wallet_id: Mapped[int] = mapped_column(primary_key=True)
    is_closed: Mapped[bool]


@event.listens_for(Session, "do_orm_execute")
def hide_closed_wallets(state: ORMExecuteState) -> None:
    if state.is_orm_statement:
        is_open = Wallet.id.in_(select(Customer.wallet_id).filter_by(is_closed=False))
        state.statement = state.statement.options(with_loader_criteria(Wallet, is_open))


app.get("/health")(lambda: None)
app.post("/report")(report_old_payouts)
app.post("/settle")(settle_payout)
app.post("/return")(return_payout)


@app.post("/form", status_code=202, dependencies=[Depends(idempotency.transactional(get_db))])
def withdraw_by_form(new: Annotated[NewPayout, Form()], wallet_id: WalletId, db: Db, response: Response) -> Any:
    return withdraw(new, wallet_id, db, response)


@app.post("/sellers", status_code=202, dependencies=[Depends(idempotency.transactional(get_db))])
def pay_three_sellers(new: dict[str, Any], wallet_id: WalletId, db: Db) -> None:
    for _ in range(3):
        queue_payout(db, wallet_id, new["iban"], new["cents"])
