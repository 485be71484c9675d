"""Serves each handler of `money.py` in each mode, as `/MODE/HANDLER`."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Annotated

import money
from fastapi import Depends, FastAPI, Header, Request, Response
from sqlalchemy import create_engine, text
from sqlalchemy.orm import Session

from oncekey.fastapi import Idempotency
from oncekey.sqlalchemy import commit_or_flush

engine = create_engine(money.DATABASE_URL.replace("postgresql", "postgresql+psycopg", 1))


def get_db() -> Iterator[Session]:
    with Session(engine) as session:
        yield session


def current_account(x_account: Annotated[str, Header()]) -> str:
    return x_account


app = FastAPI()
app.get("/health")(lambda: None)
idempotency = Idempotency(engine, scope=current_account, sweep_interval=None, duplicate_wait=timedelta(0))
idempotency.init_app(app)


@app.post("/resumable/{name}", dependencies=[Depends(idempotency.resumable())])
@app.post("/at_most_once/{name}", dependencies=[Depends(idempotency.at_most_once())])
@app.post("/transactional/{name}", dependencies=[Depends(idempotency.transactional(get_db))])
def handle(name: str, request: Request, db: Annotated[Session, Depends(get_db)]) -> Response:
    status, headers = money.Handlers(request.headers, db, lambda sql: db.execute(text(sql))).run(name)
    commit_or_flush(db)
    return Response(status_code=status, headers=headers)
