"""FastAPI with asyncpg. See `orders.py`."""

import json
from contextlib import asynccontextmanager

import asyncpg
from fastapi import Depends, FastAPI, Request, Response

import orders
from fastapi_orders import Account, NewOrder, created, current_account, key_and_hash, replay
from oncekey.fastapi import Idempotency

INSERT = "INSERT INTO orders (account_id, items, amount, currency) VALUES ($1, $2, $3, $4) RETURNING id"


@asynccontextmanager
async def lifespan(app):
    orders.create_tables()
    async with asyncpg.create_pool(orders.DATABASE_URL, min_size=orders.POOL_SIZE, max_size=orders.POOL_SIZE) as pool:
        if orders.USES_PACKAGE:
            idempotency.bind(pool)
        yield {"pool": pool}


app = FastAPI(lifespan=lifespan)


async def create_order(connection, account_id: str, order: NewOrder) -> Response:
    fields = order.model_dump()
    order_id = await connection.fetchval(INSERT, account_id, json.dumps(fields["items"]), order.amount, order.currency)
    return created(order_id, fields)


if orders.USES_PACKAGE:
    idempotency = Idempotency(scope=current_account)
    idempotency.init_app(app)

    @app.post("/orders", dependencies=[Depends(idempotency)])
    async def place_order(order: NewOrder, account_id: Account, request: Request):
        async with request.state.pool.acquire() as connection, connection.transaction():
            return await create_order(connection, account_id, order)

else:
    CLAIM, RECORD, FIND = (
        statement.format("$1", "$2", "$3", "$4", "$5") for statement in (orders.CLAIM, orders.RECORD, orders.FIND)
    )

    @app.post("/orders")
    async def place_order(order: NewOrder, account_id: Account, request: Request):
        key, request_hash = await key_and_hash(request)
        async with request.state.pool.acquire() as connection, connection.transaction():
            if not await connection.fetchval(CLAIM, account_id, key, request_hash):
                return replay(await connection.fetchrow(FIND, account_id, key), request_hash)
            response = await create_order(connection, account_id, order)
            location = response.headers["Location"]
            await connection.execute(RECORD, response.status_code, location, response.body, account_id, key)
            return response
