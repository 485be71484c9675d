"""An application whose middleware opens the session, and selects a tenant for its transaction.

Each call of the handler notes its tenant in `entries`. The first call for a key waits at the gate and answers 429,
and later calls succeed. With `X-Retry`, more middleware repeats a request after a 5xx.
"""

from typing import Annotated, Any

import anyio
import psycopg
import steps
from fastapi import Depends, FastAPI, Header, Request, Response
from fastapi_app import IS_ASYNC, DbClass, idempotency, lifespan, metrics

app = FastAPI(lifespan=lifespan)
idempotency.init_app(app)
app.get("/metrics")(metrics)


@app.add_middleware
def retry(app: Any) -> Any:
    async def middleware(scope: Any, receive: Any, send: Any) -> None:
        how = dict(scope.get("headers", ())).get(b"x-retry")
        if how is None:
            await app(scope, receive, send)
            return
        body, messages = await Request(scope, receive).body(), []

        async def repeat_body() -> dict[str, Any]:
            return {"type": "http.request", "body": body}

        async def hold(message: Any) -> None:
            messages.append(message)

        await app(scope, repeat_body, hold)
        if messages[0]["status"] >= 500:
            messages.clear()
            added = [(b"x-attempt", b"2")] if how == b"numbered" else []
            await app({**scope, "headers": [*scope["headers"], *added]}, repeat_body, hold)
        for message in messages:
            await send(message)

    return middleware


@app.middleware("http")
async def select_tenant(request: Request, call_next: Any) -> Any:
    db = request.state.db = DbClass()
    await db.open(app.state.pool)
    try:
        await db.execute("SET LOCAL app.tenant = 'acme'")
        return await call_next(request)
    finally:
        await db.close()


async def get_db(request: Request) -> Any:
    try:
        yield request.state.db.native
    except Exception:
        await request.state.db.rollback()
        raise


async def authenticate(db: Annotated[Any, Depends(get_db)]) -> str:
    return "alice"


async def order(request: Request, idempotency_key: Annotated[str, Header()]) -> Response:
    ((tenant,),) = await request.state.db.execute("SELECT current_setting('app.tenant', true)")
    async with await psycopg.AsyncConnection.connect(steps.DATABASE_URL, autocommit=True) as log:
        earlier = await log.execute("SELECT FROM entries WHERE tag = %s", [idempotency_key])
        await log.execute(steps.INSERT.format(idempotency_key, tenant))
        await log.execute(steps.STATEMENTS["wait"])
    return Response(status_code=201 if earlier.rowcount else 429)


def order_in_thread(request: Request, idempotency_key: Annotated[str, Header()]) -> Response:
    return anyio.from_thread.run(order, request, idempotency_key)


for path, protection in {
    "/at-most-once": idempotency.at_most_once(scope=authenticate),
    "/resumable": idempotency.resumable(scope=authenticate),
    "/transactional": idempotency.transactional(get_db, scope=authenticate),
}.items():
    app.post(path, dependencies=[Depends(protection)])(order if IS_ASYNC else order_in_thread)
