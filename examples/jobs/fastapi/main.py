"""The API, which saves an order and queues its receipt in one transaction."""

from typing import Annotated

from fastapi import Depends, FastAPI, Header

from database import QUEUE, Db, Order, engine, get_session
from oncekey.fastapi import Idempotency
from oncekey.sqlalchemy import acommit_or_flush

if QUEUE == "celery":
    from with_celery import aqueue_receipt
elif QUEUE == "procrastinate":
    from with_procrastinate import aqueue_receipt
else:
    from with_pgqueuer import aqueue_receipt


async def current_account(x_account_id: Annotated[str, Header(min_length=1)]) -> str:
    """Trusts the `X-Account-Id` header. A real API would use a session or a token."""
    return x_account_id


Account = Annotated[str, Depends(current_account)]

app = FastAPI(title="Orders")
idempotency = Idempotency(engine, scope=current_account)
idempotency.init_app(app)


@app.post("/orders", status_code=201, dependencies=[Depends(idempotency.transactional(get_session))])
async def create_order(account_id: Account, db: Db) -> dict[str, int]:
    order = Order(account_id=account_id)
    db.add(order)
    await db.flush()  # Gets the order's ID.
    await aqueue_receipt(db, order.id)  # Not in a `then` callback: the job must commit with the order.
    await acommit_or_flush(db)
    return {"id": order.id}
