"""Runs the samples of the SQL interface and of the reference for error responses."""

import re
from typing import Any

import psycopg
import pytest
from fastapi import Depends, FastAPI
from fastapi.testclient import TestClient
from sqlalchemy import NullPool, create_engine

from oncekey.fastapi import Idempotency
from tests.support.docs import DOCS, samples
from tests.support.harness import Database, is_replay, problem

INTERFACE = (DOCS / "sql/interface.md").read_text()


def sql_sample(heading: str) -> Any:
    return re.findall(r"```sql\n(.*?)```", INTERFACE.split(f"# {heading}\n")[1], flags=re.DOTALL)[0]


def record(database: Database, scope: str, count: int) -> None:
    claim = "oncekey.claim(%s, n::text, sha256(''))"
    complete = "oncekey.complete_text(claim, 204, '{}', '')"
    database.execute(f"SELECT {complete} FROM generate_series(1, %s) AS n, {claim}", count, scope)


@pytest.mark.parametrize(("condition", "is_backlog_left"), [(">= 10", False), ("= 100", True)])
def test_scheduled_sweep_continues_past_steps_that_must_stay(
    database: Database, condition: str, is_backlog_left: bool
) -> None:
    record(database, "expired", 150)
    database.execute("UPDATE oncekey.idempotency_keys SET expires_at = now() - interval '1 hour'")
    record(database, "step", 300)
    # Every fifth step names itself as its operation, so that its operation has a record and the step must stay.
    database.execute("""
        INSERT INTO oncekey.idempotency_steps
        SELECT id, CASE WHEN mod(claim_no, 5) = 0 THEN id ELSE gen_random_uuid() END, created_at
        FROM oncekey.idempotency_keys WHERE expires_at > now() ORDER BY claim_no
    """)
    database.execute(sql_sample("Delete expired records").replace(">= 10", condition))
    assert (database.count("oncekey.idempotency_keys") > 60) == is_backlog_left


@pytest.mark.parametrize(("function", "is_intact"), [("complete_text", True), ("complete", False)])
def test_wrapper_keeps_a_body_that_is_bound_as_text(database: Database, function: str, is_intact: bool) -> None:
    (call,) = re.findall(r"call `(oncekey\.complete_text\(\$1.*?)`", INTERFACE)
    body = rb'{"path":"C:\\temp"}'
    with database.connect() as connection, connection.transaction():
        (claim,) = connection.execute("SELECT claim FROM oncekey.claim('alice', 'k', sha256(''))").fetchall()[0]
        statement = f"SELECT {call.replace('complete_text', function)}"
        psycopg.RawCursor(connection).execute(statement.encode(), [claim, 201, "{}", body.decode()])
    assert (database.execute("SELECT body FROM oncekey.claim('alice', 'k', sha256(''))") == [(body,)]) == is_intact


def test_webhook_function_applies_an_event_once(database: Database) -> None:
    deliver = "SELECT credit_payment('evt_1', 'alice', 100)"
    with database.connect() as connection:
        connection.execute("CREATE TABLE credits (account text, cents integer)")
        connection.execute(sql_sample("In a single call"))
        with connection.transaction():
            connection.execute(deliver)
            with pytest.raises(psycopg.errors.RaiseException, match="in_progress"):
                database.execute(deliver)
    database.execute(deliver)
    assert database.execute("TABLE credits") == [("alice", 100)]


def test_middleware_changes_only_the_body_of_a_problem(database: Database) -> None:
    engine = create_engine(database.url("postgresql+psycopg"), poolclass=NullPool)
    app, idempotency = FastAPI(), Idempotency(engine, scope=lambda: "alice")
    idempotency.init_app(app)
    (middleware,) = samples(DOCS / "reference/problems.md")
    exec(middleware, {"app": app})

    @app.post("/orders", dependencies=[Depends(idempotency.at_most_once())])
    def place_order() -> dict[str, int]:
        return {"id": 1}

    with TestClient(app) as client:
        missing = client.post("/orders")
        first, retry, reused = (client.post("/orders", json=body, headers={"Idempotency-Key": "k"}) for body in "aab")
    assert (first.json(), retry.json(), is_replay(retry)) == ({"id": 1}, {"id": 1}, True)
    for response, status, code in [(missing, 400, "key-missing"), (reused, 409, "key-reused")]:
        assert (problem(response), response.json()) == ((status, code), {"error": {"code": code}})
        assert response.headers["Content-Type"] == "application/json"
