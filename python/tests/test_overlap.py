"""Random interleavings of three connections in one operation, compared with what separate transactions would keep."""

import random
from collections import Counter
from contextlib import ExitStack, suppress

from harness import Database
from sqlalchemy import Engine, create_engine, exc

import oncekey

STEPS = ["insert", "insert", "function", "read", "read", "error", "commit", "commit", "rollback", "savepoint", "undo"]
INSERT = "INSERT INTO entries (tag, name) VALUES (%s, %s)"
SEEDS = 600


def run_random_steps(engine: Engine, tag: str, steps: random.Random) -> set[str]:
    """Returns the rows that were committed."""
    committed: set[str] = set()
    with ExitStack() as stack:
        connections = [stack.enter_context(engine.connect()) for _ in range(3)]
        pending = {connection: [set()] for connection in connections}  # One set for each open savepoint.
        for number in range(12):
            connection, step = steps.choice(connections), steps.choice(STEPS)
            rows = pending[connection]
            match step:
                case "insert" | "function":
                    name = f"{step} {number}"
                    connection.exec_driver_sql(INSERT if step == "insert" else "SELECT add(%s, %s)", (tag, name))
                    rows[-1].add(name)
                case "read":
                    connection.exec_driver_sql("SELECT count(*) FROM taken")
                case "savepoint":
                    connection.begin_nested()
                    rows.append(set())
                case "undo" if len(rows) > 1:
                    connection.get_nested_transaction().rollback()
                    rows.pop()
                case "commit":
                    connection.commit()
                    committed.update(*rows)
                    pending[connection] = [set()]
                case "rollback" | "error":
                    if step == "error":
                        with suppress(exc.DataError):
                            connection.exec_driver_sql("SELECT 1 / 0")
                    connection.rollback()
                    pending[connection] = [set()]
    return committed


def test_operation_keeps_what_was_committed_or_fails(database: Database) -> None:
    database.execute(
        "CREATE FUNCTION add(text, text) RETURNS int LANGUAGE sql AS "
        "$$ INSERT INTO entries (tag, name) VALUES ($1, $2) RETURNING id $$"
    )
    engine, outcomes = create_engine(database.url("postgresql+psycopg")), Counter()
    with database.connect() as observer:
        for seed in range(SEEDS):
            tag, expected = str(seed), set()
            try:
                with oncekey.once(engine, scope="test", key=tag):
                    committed = run_random_steps(engine, tag, random.Random(seed))
                expected = committed
                outcomes["committed"] += 1
            except (oncekey.TransactionError, exc.DBAPIError):
                outcomes["failed"] += 1
            actual = {name for (name,) in observer.execute("SELECT name FROM entries WHERE tag = %s", [tag])}
            assert actual == expected, f"seed {seed}"
            assert engine.pool.checkedout() == 0
    engine.dispose()
    assert min(outcomes["committed"], outcomes["failed"]) > SEEDS / 10
