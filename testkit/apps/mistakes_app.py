"""Endpoints behind a gateway that use `oncekey.complete_text` incorrectly."""

import os
from contextlib import asynccontextmanager, suppress

import asyncpg
from fastapi import FastAPI, Request, Response

INSERT = "INSERT INTO orders DEFAULT VALUES"


@asynccontextmanager
async def lifespan(app):
    async with asyncpg.create_pool(os.environ["DATABASE_URL"], min_size=0) as pool:
        await pool.execute("CREATE TABLE orders (order_id serial)")
        yield {"pool": pool}


app = FastAPI(lifespan=lifespan)


async def complete(connection, request, headers="{}"):
    claim = request.headers["Oncekey-Claim"]
    await connection.execute("SELECT oncekey.complete_text($1, 201, $2, '')", claim, headers)


# There is no transaction, so the order commits before the record is completed.
@app.post("/autocommit", status_code=201)
async def autocommit(request: Request):
    async with request.state.pool.acquire() as connection:
        await connection.execute(INSERT)
        await complete(connection, request)


# The headers argument must be a JSON object, so "[]" fails and aborts the transaction. The handler
# ignores the error and still reports success.
@app.post("/swallowed-completion-error", status_code=201)
async def swallowed_completion_error(request: Request):
    async with request.state.pool.acquire() as connection, connection.transaction():
        await connection.execute(INSERT)
        with suppress(asyncpg.PostgresError):
            await complete(connection, request, headers="[]")


# A failed query aborts the transaction, but the handler ignores the error.
@app.post("/swallowed-query-error", status_code=201)
async def swallowed_query_error(request: Request):
    async with request.state.pool.acquire() as connection, connection.transaction():
        await connection.execute(INSERT)
        with suppress(asyncpg.PostgresError):
            await connection.execute("SELECT 1 / 0")
        await complete(connection, request)


# The handler inserts an order, rolls back and responds with 500.
@app.post("/error-after-write")
async def error_after_write(request: Request):
    async with request.state.pool.acquire() as connection:
        await connection.execute(f"BEGIN; {INSERT}; ROLLBACK")
    return Response(status_code=500)
