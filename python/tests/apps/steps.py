"""What the test applications have in common.

A request is `{"tag": TAG, "steps": "STEP, STEP"}`. `/run` is protected, and `/plain` runs the same steps
without oncekey. The steps run in a transaction, which a successful handler commits in the end:

- `insert NAME` adds a row to `entries`, and `wait` blocks while a test holds the advisory lock 1.
- `commit` and `rollback` end the transaction and begin another.
- `violate` catches a unique violation, and `nested NAME` inserts in a savepoint that it rolls back.
- `orphan` violates a deferred constraint, and `sql STATEMENT` runs any statement.
- `hook` inserts "hook" from another connection after the commit, once the lock 1 is free.
- `return STATUS` and `raise STATUS` end the handler. `crash` raises an unhandled error.
- `stream`, `large` and `sleep SECONDS` do as they say.
"""

import json
import os
from datetime import timedelta
from typing import Any

import psycopg

DATABASE_URL = os.environ["DATABASE_URL"]

INSERT = "INSERT INTO entries (tag, name) VALUES ('{}', '{}')"
STATEMENTS = {
    "wait": "SELECT pg_advisory_xact_lock_shared(1)",
    "orphan": "INSERT INTO children VALUES ('nobody')",
}
VIOLATE = "INSERT INTO taken VALUES ('taken')"
REVOKED = "SELECT what FROM revoked WHERE account = '{}'"


def options() -> dict[str, Any]:
    given = json.loads(os.environ.get("OPTIONS", "{}"))
    durations = ("ttl", "duplicate_wait", "idle_timeout", "sweep_interval")
    return {name: timedelta(seconds=value) if name in durations else value for name, value in given.items()}


def parse(steps: str) -> list[tuple[str, str]]:
    return [step.strip().partition(" ")[::2] for step in steps.split(",")]


def hook(tag: str) -> None:
    """Records how many of the request's rows another connection can see."""
    with psycopg.connect(DATABASE_URL, application_name="test") as connection:
        visible = connection.execute("SELECT count(*) FROM entries WHERE tag = %s", [tag]).fetchall()[0][0]
        connection.execute("SELECT pg_advisory_xact_lock_shared(1)")
        connection.execute("INSERT INTO entries (tag, name) VALUES (%s, %s)", [tag, f"hook saw {visible}"])
