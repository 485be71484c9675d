"""The FastAPI example's `POST /orders` without oncekey, for a negative control."""

from fastapi import FastAPI, Request, Response

import preloaded_app  # noqa: F401
from database import Db, OrderRow
from main import Account, lifespan
from schemas import Order, order_json

app = FastAPI(lifespan=lifespan)


@app.post("/orders")
async def place_order(request: Request, account_id: Account, db: Db):
    row = OrderRow(account_id=account_id, operation_id="", content=Order.parse(await request.body()).to_json())
    db.add(row)
    await db.commit()
    return Response(order_json(row), 201, media_type="application/json")
