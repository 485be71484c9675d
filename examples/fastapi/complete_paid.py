"""Completes the paid checkouts that nobody has retried, so that they raise no alert. Run it every five minutes."""

import asyncio

from sqlalchemy import select

import oncekey
from database import PaymentRow, engine, new_session


async def complete_paid_orders() -> None:
    """Resolves each unfinished payment whose order exists, with the response that the handler would have returned.

    The handler never runs again after the resolution, so placing the order must be its last write. Never let such a
    task declare an operation failed: a missing order proves nothing, because the handler may have charged the card
    before it crashed, or may still be running.
    """
    for operation in await oncekey.alist_unknown(engine):
        if operation.route != "/payments":
            continue
        async with new_session() as db:
            payments = (await db.scalars(select(PaymentRow).filter_by(operation_id=str(operation.id)))).all()
        # A client that reuses an expired key gets the same operation ID again. Skip an operation that has several
        # payments, or whose last attempt has not marked its payment, or we could report an earlier checkout's order.
        if len(payments) == 1 and payments[0].order_id and payments[0].attempted_at >= operation.started_at:
            body = {"payment_id": str(payments[0].payment_id), "order_id": payments[0].order_id}
            await oncekey.aresolve(engine, operation, "completed", status=201, body=body, reason="the order is placed")


if __name__ == "__main__":
    asyncio.run(complete_paid_orders())
