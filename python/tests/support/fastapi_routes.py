"""Protects one SQLModel handler in any mode, and calls it in the test's own process."""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Annotated, Any

import httpx
from fastapi import Depends, FastAPI, Header, Request
from fastapi.routing import APIRoute
from fastapi.testclient import TestClient
from sqlalchemy import NullPool
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlmodel import Field, Session, SQLModel

from oncekey.fastapi import Idempotency
from tests.support.harness import Database, is_replay

KEY = {"Idempotency-Key": "key"}


class Entry(SQLModel, table=True):
    __tablename__ = "entries"
    id: int | None = Field(default=None, primary_key=True)
    tag: str = "key"
    name: str


def account(x_account: Annotated[str, Header()] = "alice") -> str:
    return x_account


def get_session(request: Request) -> Iterator[Session]:
    with Session(request.app.state.engine) as session:
        yield session
        session.commit()


async def get_async_session(request: Request) -> AsyncIterator[AsyncSession]:
    async with AsyncSession(request.app.state.engine) as session:
        yield session
        await session.commit()


Db = Annotated[Session, Depends(get_session)]


def protect(
    engine: object, handler: Callable[..., Any], mode: str = "at-most-once", scope: Any = account, **options: Any
) -> FastAPI:
    """Returns an application that has `handler` at `POST /`."""
    app, idempotency = FastAPI(), Idempotency(engine, scope=scope, **options)
    app.state.engine, app.state.idempotency = engine, idempotency
    idempotency.init_app(app)
    app.post("/", dependencies=[Depends(dependency(app, mode))])(handler)
    return app


def dependency(app: FastAPI, mode: str) -> Callable[..., Any]:
    if mode == "resumable":
        return app.state.idempotency.resumable()
    if mode == "transactional":
        return app.state.idempotency.transactional(get_session)
    return app.state.idempotency.at_most_once()


def protect_async(
    database: Database, route_class: type[APIRoute], handler: Any, mode: str = "transactional", get_db: Any = None
) -> FastAPI:
    """Like `protect`, with the asynchronous session that a transactional route needs under a route class."""
    engine = create_async_engine(database.url("postgresql+psycopg"), poolclass=NullPool)
    app, idempotency = FastAPI(), Idempotency(engine, scope=account)
    app.state.engine, app.state.idempotency, app.router.route_class = engine, idempotency, route_class
    idempotency.init_app(app)
    get_db = get_db or get_async_session
    protection = idempotency.transactional(get_db) if mode == "transactional" else dependency(app, mode)

    @app.post("/", dependencies=[Depends(protection)])
    async def call(session: Annotated[AsyncSession, Depends(get_db)]) -> Any:
        return await session.run_sync(handler)

    return app


def send_twice(app: FastAPI, **request: Any) -> list[Any]:
    with TestClient(app, raise_server_exceptions=False) as client:
        return [client.post("/", **{"headers": KEY, **request}) for _ in range(2)]


def post_twice(app: FastAPI, status: int = 200) -> Any:
    first, retry = send_twice(app)
    assert (first.status_code, is_replay(first)) == (status, False)
    assert (retry.status_code, retry.content, is_replay(retry)) == (status, first.content, True)
    return first


def create_order(session: Db) -> Entry:
    entry = Entry(name="order")
    session.add(entry)
    session.flush()
    return entry


def crash(session: Db) -> None:
    create_order(session)
    raise LookupError


async def post_all(app: FastAPI, keys: list[str]) -> set[int]:
    async with httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://shop") as client:
        responses = await asyncio.gather(*(client.post("/", headers={"Idempotency-Key": key}) for key in keys))
    return {response.status_code for response in responses}
