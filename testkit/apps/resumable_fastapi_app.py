"""The FastAPI example's `POST /orders` as a resumable route, which has one step."""

import os
from datetime import timedelta

from fastapi import Depends, FastAPI, Request, Response

import main
import oncekey
import preloaded_app  # noqa: F401
from database import Db
from dependencies import Account, idempotency

LEASE = timedelta(seconds=int(os.environ.get("LEASE_SECONDS", "30")))

app = FastAPI(lifespan=main.lifespan)
idempotency.init_app(app)


@app.post("/orders", dependencies=[Depends(idempotency.resumable(lease=LEASE))])
async def place_order(request: Request, account_id: Account, db: Db) -> Response:
    body = await oncekey.current_operation().astep("order", db, save_order, request, account_id)
    return Response(body, 201, media_type="application/json")


async def save_order(db: Db, request: Request, account_id: str) -> str:
    response = await main.place_order(request, account_id, db)
    return response.body.decode()
