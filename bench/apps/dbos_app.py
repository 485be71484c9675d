"""The application of `sqlalchemy_app.py`, protected by DBOS. See `orders.py`.

It follows DBOS's documentation: the key is the ID of a workflow, whose only step is a datasource's transaction. DBOS
keeps its own tables in the application's database, so the benchmark counts all of its statements.
"""

import json
from contextlib import AsyncExitStack
from typing import Any

from dbos import DBOS, AsyncSQLAlchemyDatasource, SetWorkflowID
from fastapi import Request, Response

import orders
from fastapi_orders import Account, NewOrder, create_app, created
from sqlalchemy_app import Order, engine, get_session

Fields = dict[str, Any]


async def open_state(stack: AsyncExitStack) -> dict[str, object]:
    """Registers the workflow and launches DBOS. Without a Conductor key or OTLP, it connects only to PostgreSQL."""
    stack.push_async_callback(engine.dispose)
    datasource = await AsyncSQLAlchemyDatasource.create(orders.DATABASE_URL, engine=engine)

    # DBOS defaults to SERIALIZABLE, which costs more than the READ COMMITTED of the other variants.
    @datasource.transaction(isolation_level="READ COMMITTED")
    async def insert_order(account_id: str, fields: Fields) -> tuple[int, Fields]:
        session = datasource.sql_session()
        row = Order(account_id=account_id, **fields)
        session.add(row)
        await session.flush()
        return row.id, fields

    @DBOS.workflow()
    async def place_order(account_id: str, fields: Fields) -> tuple[int, Fields]:
        return await insert_order(account_id, fields)

    dbos = DBOS(
        config={
            "name": "orders",
            "system_database_url": orders.DATABASE_URL,
            # DBOS's migrations need two connections at once.
            "sys_db_pool_size": max(orders.POOL_SIZE, 2),
            # Limit the thread pool. It would otherwise keep growing under Valgrind, which aborts at 500 threads.
            "max_executor_threads": 16,
            "enable_otlp": False,
        }
    )
    DBOS.launch()
    stack.callback(DBOS.destroy)
    stop_polling(dbos)
    return {"place_order": place_order}


def stop_polling(dbos: DBOS) -> None:
    """Stops the threads that poll for queued, delayed, overdue and scheduled workflows. No request needs them.

    They poll every second, however few requests arrive. Valgrind slows the requests down, so each would otherwise be
    charged for many more polls than in production. DBOS has no setting that turns them off.
    """
    for event in (*dbos.background_thread_stop_events, dbos._background_jobs_stop_event):  # noqa: SLF001
        event.set()


async def create_order(order: NewOrder, account_id: Account, request: Request) -> Response:
    with SetWorkflowID(json.dumps([account_id, request.headers["Idempotency-Key"]])):
        order_id, fields = await request.state.place_order(account_id, order.model_dump())
    return created(order_id, fields)


app = create_app(engine, get_session, {"none": create_order}, open_state)
