"""Runs the steps of `steps.py` on FastAPI, with the driver in `DRIVER` and a pool of three connections."""

import asyncio
import inspect
import os
import uuid
from contextlib import asynccontextmanager, suppress
from typing import Annotated, Any

import asyncpg
import steps
from fastapi import BackgroundTasks, Depends, FastAPI, Header, HTTPException, Request, Response
from fastapi.concurrency import run_in_threadpool
from fastapi.middleware.cors import CORSMiddleware
from fastapi.middleware.gzip import GZipMiddleware
from fastapi.responses import JSONResponse, StreamingResponse
from prometheus_client import generate_latest
from psycopg_pool import AsyncConnectionPool, ConnectionPool
from pydantic import BaseModel
from sqlalchemy import create_engine, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

import oncekey
from oncekey.fastapi import Idempotency

DRIVER = os.environ["DRIVER"]
POOL_SIZE = 3
IS_ASYNC = "async" in DRIVER


async def call(function: Any, *args: Any) -> Any:
    """Calls a synchronous driver in a thread, as FastAPI does."""
    result = function(*args) if IS_ASYNC else await run_in_threadpool(function, *args)
    return await result if inspect.isawaitable(result) else result


class SqlalchemyDb:
    @staticmethod
    async def create_pool() -> Any:
        create = create_async_engine if IS_ASYNC else create_engine
        url = steps.DATABASE_URL.replace("postgresql", DRIVER.replace("sqlalchemy", "postgresql"), 1)
        return create(url, pool_size=POOL_SIZE, max_overflow=0)

    async def open(self, pool: Any) -> None:
        self.session = (AsyncSession if IS_ASYNC else Session)(pool)

    async def execute(self, statement: str) -> list[Any]:
        result = await call(self.session.execute, text(statement))
        return result.all() if result.returns_rows else []

    async def nested(self, statement: str) -> None:
        savepoint = await call(self.session.begin_nested)
        await self.execute(statement)
        await call(savepoint.rollback)

    async def commit(self) -> None:
        await call(self.session.commit)

    async def rollback(self) -> None:
        await call(self.session.rollback)

    async def close(self) -> None:
        # Like FastAPI's exit code, this must not wait for one of the handlers' threads.
        await (self.session.close() if IS_ASYNC else asyncio.to_thread(self.session.close))


class AsyncpgDb:
    @staticmethod
    async def create_pool() -> Any:
        return await asyncpg.create_pool(steps.DATABASE_URL, min_size=1, max_size=POOL_SIZE)

    async def open(self, pool: Any) -> None:
        self.pool, self.connection, self.transaction = pool, await pool.acquire(), None

    async def execute(self, statement: str) -> list[Any]:
        if self.transaction is None:
            self.transaction = self.connection.transaction()
            await self.transaction.start()
        return await self.connection.fetch(statement)

    async def nested(self, statement: str) -> None:
        await self.execute("SELECT")
        with suppress(LookupError):
            async with self.connection.transaction():
                await self.execute(statement)
                raise LookupError

    async def commit(self) -> None:
        transaction, self.transaction = self.transaction, None
        if transaction is not None:
            await transaction.commit()

    async def rollback(self) -> None:
        transaction, self.transaction = self.transaction, None
        if transaction is not None:
            await transaction.rollback()

    async def close(self) -> None:
        try:
            await self.rollback()
        finally:
            await self.pool.release(self.connection)


class PsycopgDb:
    @staticmethod
    async def create_pool() -> Any:
        pool = (AsyncConnectionPool if IS_ASYNC else ConnectionPool)(steps.DATABASE_URL, min_size=POOL_SIZE, open=False)
        await call(pool.open)
        return pool

    async def open(self, pool: Any) -> None:
        self.pool, self.connection = pool, await call(pool.getconn)

    async def execute(self, statement: str) -> list[Any]:
        cursor = await call(self.connection.execute, statement)
        return await call(cursor.fetchall) if cursor.description else []

    async def nested(self, statement: str) -> None:
        await self.execute("SELECT")
        block = self.connection.transaction(force_rollback=True)
        await call(block.__aenter__ if IS_ASYNC else block.__enter__)
        await self.execute(statement)
        await call(block.__aexit__ if IS_ASYNC else block.__exit__, None, None, None)

    async def commit(self) -> None:
        await call(self.connection.commit)

    async def rollback(self) -> None:
        await call(self.connection.rollback)

    async def close(self) -> None:
        try:
            await self.rollback()
        finally:
            await call(self.pool.putconn, self.connection)


DbClass = SqlalchemyDb if "sqlalchemy" in DRIVER else AsyncpgDb if DRIVER == "asyncpg" else PsycopgDb


@asynccontextmanager
async def lifespan(app: FastAPI) -> Any:
    app.state.pool = await DbClass.create_pool()
    idempotency.bind(app.state.pool)
    yield


async def get_db(request: Request) -> Any:
    db = DbClass()
    await db.open(request.app.state.pool)
    try:
        yield db
        await db.commit()
    finally:
        await db.close()


Db = Annotated[Any, Depends(get_db)]


async def authenticate(db: Db, x_account: Annotated[str | None, Header()] = None) -> str | None:
    if ("login",) in map(tuple, await db.execute(steps.REVOKED.format(x_account))):
        raise HTTPException(401)
    return x_account


async def authorize(db: Db, account: Annotated[str | None, Depends(authenticate)]) -> None:
    if ("permission",) in map(tuple, await db.execute(steps.REVOKED.format(account))):
        raise HTTPException(403)


app = FastAPI(lifespan=lifespan)
app.add_middleware(CORSMiddleware, allow_origins=["https://shop.example"])
app.add_middleware(GZipMiddleware, minimum_size=1)
idempotency = Idempotency(scope=authenticate, **steps.options())
idempotency.init_app(app)


class Script(BaseModel):
    tag: str
    steps: str


class Result(BaseModel):
    id: str
    provider_key: str | None


@app.post("/run", dependencies=[Depends(idempotency), Depends(authorize)], status_code=201, response_model=Result)
@app.post("/plain", dependencies=[Depends(authorize)], status_code=201, response_model=Result)
async def run(script: Script, db: Db, response: Response, background: BackgroundTasks) -> Any:
    provider_key = None
    for step, argument in steps.parse(script.steps):
        match step:
            case "insert":
                await db.execute(steps.INSERT.format(script.tag, argument))
            case "nested":
                await db.nested(steps.INSERT.format(script.tag, argument))
            case "violate":
                with suppress(Exception):
                    await db.execute(steps.VIOLATE)
            case "commit" | "rollback":
                await getattr(db, step)()
            case "hook":
                oncekey.after_commit(lambda: steps.hook(script.tag))
            case "task":
                background.add_task(steps.hook, script.tag)
            case "derive":
                provider_key = oncekey.current_operation().derive_key(argument)
            case "sleep":
                await asyncio.sleep(float(argument))
            case "return":
                return JSONResponse({"id": uuid.uuid4().hex, "provider_key": provider_key}, int(argument))
            case "raise":
                raise HTTPException(int(argument), uuid.uuid4().hex)
            case "crash":
                raise RuntimeError("crash")
            case "stream":
                return StreamingResponse(iter([b"a", b"b"]))
            case "large":
                return Response(bytes(1024 * 1024 + 1))
            case _:
                await db.execute(argument if step == "sql" else steps.STATEMENTS[step])
    response.set_cookie("session", "secret")
    response.headers["Location"] = "/entries/1"
    return {"id": uuid.uuid4().hex, "provider_key": provider_key, "internal": "removed by the response model"}


@app.get("/metrics")
async def metrics() -> Response:
    return Response(generate_latest())
