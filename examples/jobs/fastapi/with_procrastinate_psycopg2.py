"""Replaces `queue_receipt` of `with_procrastinate.py` for a session on psycopg2. The worker stays the same."""

from procrastinate import App
from procrastinate.contrib.sqlalchemy import SQLAlchemyPsycopg2Connector
from sqlalchemy.orm import Session

# The API needs a separate app, because the worker's connector cannot write on a psycopg2 connection.
api_queue = App(connector=SQLAlchemyPsycopg2Connector())


def queue_receipt(db: Session, order_id: int) -> None:
    api_queue.configure_task("send_receipt", connection=db.connection()).defer(order_id=order_id)
