"""FastAPI with asyncpg. See `orders.py`."""

import json
from typing import Annotated

import asyncpg
from fastapi import Depends, Request, Response

import orders
from fastapi_orders import Account, NewOrder, create_app, created, identify, replay
from orders import POOL_SIZE

INSERT = "INSERT INTO orders (account_id, items, amount, currency) VALUES ($1, $2, $3, $4) RETURNING id"
CLAIM, RECORD, FIND = orders.handwritten_statements("$1", "$2", "$3", "$3", "$4", "$5")


async def open_state(stack):
    pool = asyncpg.create_pool(orders.DATABASE_URL, min_size=POOL_SIZE, max_size=POOL_SIZE)
    return {"pool": await stack.enter_async_context(pool)}


async def get_connection(request: Request):
    async with request.state.pool.acquire() as connection:
        yield connection


Db = Annotated[asyncpg.Connection, Depends(get_connection)]


async def create_order(order: NewOrder, account_id: Account, db: Db) -> Response:
    fields = order.model_dump()
    order_id = await db.fetchval(INSERT, account_id, json.dumps(fields["items"]), order.amount, order.currency)
    return created(order_id, fields)


async def commit_order(order: NewOrder, account_id: Account, db: Db) -> Response:
    async with db.transaction():
        return await create_order(order, account_id, db)


async def handwritten_transactional(order: NewOrder, account_id: Account, db: Db, request: Request) -> Response:
    key, request_hash = await identify(request)
    async with db.transaction():
        if not await db.fetchval(CLAIM, account_id, key, request_hash):
            return replay(request_hash, await db.fetchrow(FIND, account_id, key))
        response = await create_order(order, account_id, db)
        await db.execute(RECORD, account_id, key, 201, response.headers["Location"], response.body)
        return response


async def handwritten_at_most_once(order: NewOrder, account_id: Account, db: Db, request: Request) -> Response:
    key, request_hash = await identify(request)
    if not await db.fetchval(CLAIM, account_id, key, request_hash):
        return replay(request_hash, await db.fetchrow(FIND, account_id, key))
    response = await commit_order(order, account_id, db)
    await db.execute(RECORD, account_id, key, 201, response.headers["Location"], response.body)
    return response


endpoints = {
    "none": commit_order,
    "transactional": create_order,
    "handwritten-transactional": handwritten_transactional,
    "handwritten-at-most-once": handwritten_at_most_once,
}
app = create_app(orders.DATABASE_URL, get_connection, endpoints, open_state)
