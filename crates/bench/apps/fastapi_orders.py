"""The models, authentication and responses of both FastAPI applications."""

import hashlib
from typing import Annotated

from fastapi import Depends, Header, Request, Response
from fastapi.responses import JSONResponse
from pydantic import BaseModel

import orders


class Item(BaseModel):
    sku: str
    qty: int


class NewOrder(BaseModel):
    items: list[Item]
    amount: int
    currency: str


async def current_account(x_account_id: Annotated[str, Header()]) -> str:
    return x_account_id


Account = Annotated[str, Depends(current_account)]


def created(order_id: int, fields: dict) -> Response:
    return JSONResponse({"order_id": order_id, **fields, "status": "created"}, 201, {"Location": f"/orders/{order_id}"})


async def key_and_hash(request: Request) -> tuple[str, bytes]:
    return request.headers["Idempotency-Key"], hashlib.sha256(await request.body()).digest()


def replay(row, request_hash: bytes) -> Response:
    recorded_hash, status, location, body = row
    if recorded_hash != request_hash:
        return Response(status_code=409)
    return Response(body, status, orders.replay_headers(location))
