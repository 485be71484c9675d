"""Serves the routes of `django_hosted_checkout.py` with FastAPI and a synchronous session."""

import os
from collections.abc import Iterator
from typing import Annotated, Any
from uuid import uuid4

import stripe
from fastapi import Depends, FastAPI, Form, Header, Request
from fastapi.concurrency import run_in_threadpool
from sqlalchemy import Connection, NullPool, create_engine, text
from sqlmodel import Field, Session, SQLModel, select

import oncekey
from oncekey.fastapi import Idempotency
from tests.support.docs import DOCS, samples

engine = create_engine(os.environ["DATABASE_URL"].replace("postgresql", "postgresql+psycopg", 1), poolclass=NullPool)
stripe_client = stripe.StripeClient("sk_test_example", base_addresses={"api": os.environ["PROVIDER_URL"]})


class Order(SQLModel, table=True):
    __tablename__ = "orders"
    id: int | None = Field(default=None, primary_key=True)
    cart: str
    status: str = "pending"


class Checkout(SQLModel, table=True):
    __tablename__ = "checkouts"
    session_id: str = Field(primary_key=True)
    order_id: int = Field(foreign_key="orders.id")
    item: str
    is_delivered: bool = False


def get_db() -> Iterator[Session]:
    with Session(engine) as db:
        yield db


SQLModel.metadata.create_all(engine)
app = FastAPI()
app.get("/pid")(lambda: os.getpid())
idempotency = Idempotency(engine, scope=lambda: 7, sweep_interval=None)
idempotency.init_app(app)


@app.post("/{variant}", status_code=201, dependencies=[Depends(idempotency.transactional(get_db))])
def start_checkout(
    variant: str,
    cart: Annotated[str, Form()],
    x_item: Annotated[str, Header()],
    db: Annotated[Session, Depends(get_db)],
) -> object:
    order = db.exec(select(Order).filter_by(cart=cart, status="pending")).first() or Order(cart=cart)
    db.add(order)
    db.flush()
    key = oncekey.current_operation().derive_key("session") if variant == "derived-key" else str(uuid4())
    items, url = [{"price": x_item, "quantity": 1}], f"https://shop.example/{cart}/orders/{order.id}"
    session = stripe_client.v1.checkout.sessions.create(
        {"mode": "payment", "line_items": items, "success_url": url}, {"idempotency_key": key}
    )
    db.add(Checkout(session_id=session.id, order_id=order.id, item=x_item))
    db.flush()
    return {"url": session.url}


def record_payment(db: Connection, session_id: str) -> None:
    find = text("SELECT id, cart, item FROM checkouts JOIN orders ON id = order_id WHERE session_id = :id")
    order = db.execute(find, {"id": session_id}).one()
    pay = text("UPDATE orders SET status = 'paid' WHERE id = :id AND status = 'pending'")
    find_delivery = text("SELECT true FROM checkouts WHERE order_id = :id AND is_delivered")
    job = "refund"
    if db.execute(pay, {"id": order.id}).rowcount and not db.scalar(find_delivery, {"id": order.id}):
        db.execute(text("UPDATE checkouts SET is_delivered = true WHERE session_id = :id"), {"id": session_id})
        job = "deliver"
    entry = {"tag": order.cart, "name": f"{job} {order.item}"}
    db.execute(text("INSERT INTO entries (tag, name) VALUES (:tag, :name)"), entry)


# Use the guide's `handle_event`, with SQLAlchemy in place of Django's ORM.
webhook: dict[str, Any] = {"oncekey": oncekey, "connection": engine}
exec(samples(DOCS / "python/modes.md", "Hosted checkouts")[-1], webhook)
webhook["record_payment"] = record_payment


@app.post("/webhooks/stripe", status_code=204)
async def receive_event(request: Request) -> None:
    event = stripe_client.construct_event(await request.body(), request.headers["Stripe-Signature"], "whsec_example")
    await run_in_threadpool(webhook["handle_event"], event)
