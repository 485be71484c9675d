"""Serves the routes of `django_hosted_checkout.py` with FastAPI and a synchronous session."""

import os
from collections.abc import Iterator
from typing import Annotated
from uuid import uuid4

import stripe
from fastapi import Depends, FastAPI, Form, Request
from sqlalchemy import NullPool, create_engine, update
from sqlmodel import Field, Session, SQLModel

import oncekey
from oncekey.fastapi import Idempotency

engine = create_engine(os.environ["DATABASE_URL"].replace("postgresql", "postgresql+psycopg", 1), poolclass=NullPool)
stripe_client = stripe.StripeClient("sk_test_example", base_addresses={"api": os.environ["PROVIDER_URL"]})


class Order(SQLModel, table=True):
    __tablename__ = "orders"
    id: int | None = Field(default=None, primary_key=True)
    cart: str
    session_id: str = ""
    status: str = "pending"


def get_db() -> Iterator[Session]:
    with Session(engine) as db:
        yield db


SQLModel.metadata.create_all(engine)
app = FastAPI()
app.get("/pid")(lambda: os.getpid())
idempotency = Idempotency(engine, scope=lambda: 7, sweep_interval=None)
idempotency.init_app(app)


@app.post("/{variant}", status_code=201, dependencies=[Depends(idempotency.transactional(get_db))])
def start_checkout(variant: str, cart: Annotated[str, Form()], db: Annotated[Session, Depends(get_db)]) -> object:
    order = Order(cart=cart)
    db.add(order)
    db.flush()
    key = oncekey.current_operation().derive_key("session") if variant == "derived-key" else str(uuid4())
    items, url = [{"price": cart, "quantity": 1}], f"https://shop.example/orders/{order.id}"
    session = stripe_client.v1.checkout.sessions.create(
        {"mode": "payment", "line_items": items, "success_url": url}, {"idempotency_key": key}
    )
    order.session_id = session.id
    db.flush()
    return {"url": session.url}


@app.post("/webhooks/{column}", status_code=204)
async def receive_event(column: str, request: Request) -> None:
    event = stripe_client.construct_event(await request.body(), request.headers["Stripe-Signature"], "whsec_example")
    session = event.data.object
    value = session["id"] if column == "session_id" else session["client_reference_id"]
    status = "cancelled" if event.type == "checkout.session.expired" else "paid"
    with engine.begin() as db:
        db.execute(update(Order).filter_by(status="pending", **{column: value}).values(status=status))
