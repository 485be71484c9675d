"""What the FastAPI applications have in common. See `orders.py`."""

import hashlib
import os
from contextlib import AsyncExitStack, asynccontextmanager
from typing import Annotated

from fastapi import Depends, FastAPI, Header, Request, Response
from fastapi.responses import JSONResponse
from pydantic import BaseModel

import orders
from oncekey.fastapi import Idempotency
from orders import POOL_SIZE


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


def account_of(request: Request) -> str:
    """The scope for the libraries that run before FastAPI's dependencies."""
    return request.headers["X-Account-Id"]


def created(order_id: int, fields: dict) -> Response:
    return JSONResponse({"order_id": order_id, **fields, "status": "created"}, 201, {"Location": f"/orders/{order_id}"})


async def identify(request: Request) -> tuple[str, bytes]:
    return request.headers["Idempotency-Key"], hashlib.sha256(await request.body()).digest()


def replay(request_hash: bytes, record) -> Response:
    recorded_hash, status, location, body = record
    if recorded_hash != request_hash or status is None:
        return Response(status_code=409)
    return Response(body, status, {"Location": location, "Idempotent-Replayed": "true"}, "application/json")


def create_app(database, get_db, endpoints, open_state) -> FastAPI:
    """`endpoints` has a handler for `none`, and for each value of `KEYS` that needs another one."""

    @asynccontextmanager
    async def lifespan(app):
        orders.create_tables()
        async with AsyncExitStack() as stack:
            if orders.KEYS == "fastapi-idempotency":
                from tortoise.contrib.fastapi import RegisterTortoise

                url = f"{orders.DATABASE_URL}?minsize={POOL_SIZE}&maxsize={POOL_SIZE}"
                models = {"models": [TortoiseStore.__module__]}
                await stack.enter_async_context(
                    RegisterTortoise(app, db_url=url, modules=models, generate_schemas=True)
                )
            yield await open_state(stack)

    app = FastAPI(lifespan=lifespan)
    endpoint = endpoints.get(orders.KEYS, endpoints["none"])
    dependencies = []
    match orders.KEYS:
        case "transactional" | "at-most-once":
            idempotency = Idempotency(
                database,
                scope=current_account,
                sweep_interval=None,
                store_timeout=orders.STORE_TIMEOUT,
                store_connections=min(POOL_SIZE, 5),
            )
            idempotency.init_app(app)
            dependencies = [
                Depends(
                    idempotency.at_most_once() if orders.KEYS == "at-most-once" else idempotency.transactional(get_db)
                )
            ]
        case "fastapi-idempotency":
            from fastapi_idempotency import IdempotencyMiddleware
            from fastapi_idempotency.stores.tortoise import TortoiseStore

            app.add_middleware(IdempotencyMiddleware, store=TortoiseStore(), scope=account_of)
        case "idemgate":
            import idemgate
            from idemgate.redis_store import RedisAcquirer
            from redis.asyncio import Redis

            app.state.idempotency_store = RedisAcquirer(Redis.from_url(os.environ["REDIS_URL"]))
            app.router.route_class = idemgate.IdempotencyRoute

            # It runs the route in another task, where FastAPI cannot enter a dependency that has `yield`.
            @idemgate.idempotent(namespace=account_of)
            async def endpoint(order: NewOrder, account_id: Account, request: Request) -> Response:
                async with asynccontextmanager(get_db)(request) as db:
                    return await endpoints["none"](order, account_id, db)

    app.post("/orders", dependencies=dependencies)(endpoint)
    app.get("/pid")(orders.prepare_count)
    return app
