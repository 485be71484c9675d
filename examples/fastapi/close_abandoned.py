"""Closes the payments whose clients have stopped retrying, as during an outage of Stripe. Run it every hour."""

import asyncio
import logging
from datetime import UTC, datetime, timedelta

from sqlalchemy import select

import oncekey
from database import Db, PaymentRow, engine, new_session
from payments import mark_declined, provider

logger = logging.getLogger(__name__)

# After this long, no retry can run, and the last attempt has ended.
RETRY_WINDOW = timedelta(hours=23)
REQUEST_TIMEOUT = timedelta(minutes=10)  # Your server must stop a request by then.


async def close_abandoned_checkouts() -> None:
    cutoff = datetime.now(UTC) - RETRY_WINDOW - REQUEST_TIMEOUT
    for operation in await oncekey.alist_unknown(engine):
        if operation.route == "/payments" and operation.started_at < cutoff:
            try:
                async with new_session() as db:
                    status, body = await end_payment(db, operation)
                await oncekey.aresolve(engine, operation, "completed", status=status, body=body, reason="abandoned")
            except Exception:
                logger.exception("operation %s is left for the next run, or for an operator", operation.id)


async def end_payment(db: Db, operation: oncekey.UnknownOperation) -> tuple[int, dict[str, str]]:
    # Find this checkout's payment by its operation ID. A client that reuses an expired key gets the same ID again, so
    # raise if the row could belong to an earlier checkout: if there are several rows, or if the last attempt has not
    # marked the row and it has a result from Stripe. We would otherwise report or cancel the wrong payment.
    async with db.begin():
        payment = (await db.scalars(select(PaymentRow).filter_by(operation_id=str(operation.id)))).one_or_none()
    if payment and payment.attempted_at < operation.started_at and (payment.intent_id or payment.status != "pending"):
        raise LookupError(f"payment {payment.payment_id} may be from an earlier use of the key")

    if payment and payment.order_id:  # The webhook has placed the order.
        return 201, {"payment_id": str(payment.payment_id), "order_id": payment.order_id}
    if payment:
        # Search by our own ID, because the response with the PaymentIntent's ID may have been lost.
        query = f"metadata['payment_id']:'{payment.payment_id}'"
        for intent in (await provider.v1.payment_intents.search_async({"query": query})).data:
            if intent.status != "canceled":
                await provider.v1.payment_intents.cancel_async(intent.id)  # Raises if the customer has paid.
        await mark_declined(db, payment.payment_id)
    return 402, {"detail": "abandoned"}


if __name__ == "__main__":
    asyncio.run(close_abandoned_checkouts())
