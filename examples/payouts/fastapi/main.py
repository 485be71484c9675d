"""The API, which accepts a withdrawal and later reports its result."""

from typing import Annotated
from uuid import UUID, uuid4

from fastapi import Depends, FastAPI, Header, HTTPException, Response
from pydantic import BaseModel, Field
from sqlalchemy import update
from sqlalchemy.orm import Session

from database import Payout, Wallet, engine, get_db
from oncekey.fastapi import Idempotency
from oncekey.sqlalchemy import commit_or_flush
from tasks import send_payout


def current_wallet_id(x_wallet_id: Annotated[int, Header()]) -> int:
    """Trusts the `X-Wallet-Id` header. A real API would use a session or a token."""
    return x_wallet_id


Db = Annotated[Session, Depends(get_db)]
WalletId = Annotated[int, Depends(current_wallet_id)]

# The API does not open procrastinate's pool. So a job that is deferred without `connection=` raises an error,
# instead of committing by itself.
app = FastAPI(title="Payouts")
idempotency = Idempotency(engine, scope=current_wallet_id)
idempotency.init_app(app)


class NewPayout(BaseModel):
    iban: str = Field(pattern=r"^[A-Z0-9]{1,34}$")
    cents: int = Field(ge=1, le=100_000_000)


@app.post("/payouts", status_code=202, dependencies=[Depends(idempotency.transactional(get_db))])
def withdraw(new: NewPayout, wallet_id: WalletId, db: Db, response: Response) -> dict[str, UUID]:
    payout_id = queue_payout(db, wallet_id, new.iban, new.cents)
    commit_or_flush(db)
    response.headers["Location"] = f"/payouts/{payout_id}"
    return {"id": payout_id}


@app.get("/payouts/{payout_id}")
def find_payout(payout_id: UUID, wallet_id: WalletId, db: Db) -> dict[str, str]:
    """Returns the payout's status. The client polls this route, because a retry of `withdraw` gets the same 202."""
    payout = db.get(Payout, payout_id)
    if payout is None or payout.wallet_id != wallet_id:
        raise HTTPException(404, "no such payout")
    return {"status": payout.status}


def queue_payout(db: Session, wallet_id: int, iban: str, cents: int) -> UUID:
    """Debits the wallet, saves a pending payout and queues its job.

    To pay several recipients, call this once for each of them in the same request. If the balance does not cover all
    of them, the exception rolls back the whole request.
    """
    # Check and debit the balance in one statement, so that concurrent withdrawals cannot overdraw it.
    debit = update(Wallet).where(Wallet.id == wallet_id, Wallet.cents >= cents).values(cents=Wallet.cents - cents)
    if db.scalar(debit.returning(Wallet.id)) is None:
        raise HTTPException(400, "the balance is too low")
    payout_id = uuid4()
    db.add(Payout(id=payout_id, wallet_id=wallet_id, iban=iban, cents=cents))
    # Queue the job on the session's connection, so that it commits with the debit.
    raw = db.connection().connection
    send_payout.configure(connection=raw.driver_connection).defer(payout_id=str(payout_id))
    return payout_id
