"""Serves one handler on a transactional route, with a plain SQLAlchemy session and an optional key."""

from collections.abc import Iterator
from typing import Annotated, Any

import pytest
from fastapi import Depends, FastAPI, Request
from fastapi.testclient import TestClient
from sqlalchemy import Engine
from sqlalchemy.orm import Session

from oncekey.fastapi import Idempotency

KEY = {"Idempotency-Key": "key"}


def get_db(request: Request) -> Iterator[Session]:
    with Session(request.app.state.engine) as session:
        yield session
        session.commit()


Db = Annotated[Session, Depends(get_db)]


def serve(engine: Engine, handler: Any, **options: Any) -> TestClient:
    app, idempotency = FastAPI(), Idempotency(engine, scope=lambda: "alice", require_key=False, **options)
    app.state.engine = engine
    idempotency.init_app(app)
    app.post("/", dependencies=[Depends(idempotency.transactional(get_db))])(handler)
    return TestClient(app)


def count_warnings(caplog: pytest.LogCaptureFixture) -> int:
    return sum("Oncekey-Outcome: completed" in message for message in caplog.messages)
