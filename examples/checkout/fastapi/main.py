"""The API, which fills a cart and starts its checkout."""

from typing import Annotated
from uuid import uuid4

from fastapi import Depends, FastAPI, Form, Header, HTTPException
from sqlalchemy import select
from sqlalchemy.orm import Session

import webhook
from database import Cart, Checkout, Order, engine, get_db
from oncekey.fastapi import Idempotency
from oncekey.sqlalchemy import commit_or_flush
from stripe_api import stripe_client


def current_account(x_account_id: Annotated[str, Header(min_length=1)]) -> str:
    """Trusts the `X-Account-Id` header. A real API would use a session or a token."""
    return x_account_id


Account = Annotated[str, Depends(current_account)]
Db = Annotated[Session, Depends(get_db)]

app = FastAPI(title="Checkout")
app.include_router(webhook.router)
idempotency = Idempotency(engine, scope=current_account)
idempotency.init_app(app)


@app.post("/cart", status_code=204)
def fill_cart(item: Annotated[str, Form()], account_id: Account, db: Db) -> None:
    db.merge(Cart(account_id=account_id, item=item))
    db.commit()


@app.post("/checkout", status_code=201, dependencies=[Depends(idempotency.transactional(get_db))])
def start_checkout(account_id: Account, db: Db) -> dict[str, str | None]:
    """Creates a new, unconfirmed session. If the order rolls back, nobody gets its URL, so it is never paid."""
    order = save_order(db, account_id)
    items = order.line_items()
    session = stripe_client.v1.checkout.sessions.create(
        {"mode": "payment", "line_items": items, "success_url": order.url()},
        # Send a fresh key in each attempt. After a rollback, the retry's order has a new ID, and the provider would
        # reject a reused key whose parameters have changed.
        {"idempotency_key": str(uuid4())},
    )
    db.add(Checkout(session_id=session.id, order_id=order.id, items=items))
    commit_or_flush(db)
    return {"url": session.url}


def save_order(db: Session, account_id: str) -> Order:
    """Copies the cart into the customer's unpaid order. The lock keeps two tabs from each creating an order."""
    cart = db.get(Cart, account_id, with_for_update=True)
    if cart is None:
        raise HTTPException(400, "the cart is empty")
    unpaid = select(Order).filter_by(account_id=account_id, status="pending").with_for_update()
    order = db.scalar(unpaid) or Order(account_id=account_id)
    order.item = cart.item
    db.add(order)
    db.flush()  # Generates the ID.
    return order
