"""FastAPI with asyncpg. See `orders.py`."""

import hashlib
import json
import os
from contextlib import AsyncExitStack, asynccontextmanager
from typing import Annotated

import asyncpg
import fastapi_idempotency
import idemgate
from fastapi import Depends, FastAPI, Header, Request, Response
from fastapi.responses import JSONResponse
from fastapi_idempotency.stores.tortoise import TortoiseStore
from idemgate.redis_store import RedisAcquirer
from pydantic import BaseModel
from redis.asyncio import Redis
from tortoise.contrib.fastapi import RegisterTortoise

import orders
from oncekey.fastapi import Idempotency

POOL_SIZE = 10

INSERT = "INSERT INTO orders (account_id, items, amount, currency) VALUES ($1, $2, $3, $4) RETURNING id"
CLAIM = "INSERT INTO own_keys (account_id, key, request_hash) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING RETURNING true"
RECORD = "UPDATE own_keys SET status = $3, location = $4, body = $5 WHERE account_id = $1 AND key = $2"
FIND = "SELECT request_hash, status, location, body FROM own_keys WHERE account_id = $1 AND key = $2"


class Item(BaseModel):
    sku: str
    qty: int


class NewOrder(BaseModel):
    items: list[Item]
    amount: int
    currency: str


async def current_account(x_account_id: Annotated[str, Header()]) -> str:
    return x_account_id


def account_of(request: Request) -> str:
    """The scope for the libraries that run before FastAPI's dependencies."""
    return request.headers["X-Account-Id"]


Account = Annotated[str, Depends(current_account)]


@asynccontextmanager
async def lifespan(app):
    orders.create_tables()
    async with AsyncExitStack() as stack:
        pool = asyncpg.create_pool(orders.DATABASE_URL, min_size=POOL_SIZE, max_size=POOL_SIZE)
        await stack.enter_async_context(pool)
        match orders.KEYS:
            case "fastapi-idempotency":
                url = f"{orders.DATABASE_URL}?minsize={POOL_SIZE}&maxsize={POOL_SIZE}"
                models = {"models": [TortoiseStore.__module__]}
                await stack.enter_async_context(
                    RegisterTortoise(app, db_url=url, modules=models, generate_schemas=True)
                )
            case "idemgate":
                app.state.idempotency_store = RedisAcquirer(Redis.from_url(os.environ["REDIS_URL"]))
        yield {"pool": pool}


async def create_order(connection, account_id: str, order: NewOrder) -> Response:
    fields = order.model_dump()
    order_id = await connection.fetchval(INSERT, account_id, json.dumps(fields["items"]), order.amount, order.currency)
    return JSONResponse({"order_id": order_id, **fields, "status": "created"}, 201, {"Location": f"/orders/{order_id}"})


async def place_order(order: NewOrder, account_id: Account, request: Request):
    async with request.state.pool.acquire() as connection, connection.transaction():
        return await create_order(connection, account_id, order)


async def get_connection(request: Request):
    async with request.state.pool.acquire() as connection:
        yield connection


async def place_order_with_oncekey(
    order: NewOrder, account_id: Account, connection: Annotated[asyncpg.Connection, Depends(get_connection)]
):
    """oncekey begins and commits the transaction."""
    return await create_order(connection, account_id, order)


async def place_order_with_own_keys(order: NewOrder, account_id: Account, request: Request):
    identity = account_id, request.headers["Idempotency-Key"]
    request_hash = hashlib.sha256(await request.body()).digest()
    async with request.state.pool.acquire() as connection, connection.transaction():
        if await connection.fetchval(CLAIM, *identity, request_hash):
            response = await create_order(connection, account_id, order)
            await connection.execute(RECORD, *identity, 201, response.headers["Location"], response.body)
            return response
        recorded_hash, status, location, body = await connection.fetchrow(FIND, *identity)
    if recorded_hash != request_hash:
        return Response(status_code=409)
    return Response(body, status, {"Content-Type": "application/json", "Location": location})


app = FastAPI(lifespan=lifespan)
endpoint, dependencies = place_order, []
match orders.KEYS:
    case "own":
        endpoint = place_order_with_own_keys
    case "oncekey":
        idempotency = Idempotency(orders.DATABASE_URL, scope=current_account)
        idempotency.init_app(app)
        endpoint = place_order_with_oncekey
        dependencies = [Depends(idempotency.transactional(get_connection))]
    case "fastapi-idempotency":
        app.add_middleware(fastapi_idempotency.IdempotencyMiddleware, store=TortoiseStore(), scope=account_of)
    case "idemgate":
        app.router.route_class = idemgate.IdempotencyRoute
        endpoint = idemgate.idempotent(namespace=account_of)(place_order)
app.post("/orders", dependencies=dependencies)(endpoint)
app.get("/health")(lambda: None)
