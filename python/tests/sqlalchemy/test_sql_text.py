"""One function tells from a statement's text whether it writes."""

import pytest

from oncekey._drivers.sql_text import is_write


@pytest.mark.parametrize(
    "statement",
    [
        "",
        "SELECT 'auto-update'",
        "select 'a; delete from orders'",
        r"SELECT E'it\'s (update ' || 'C:\'",
        "SELECT $body$ insert into orders $body$, $1",
        'SELECT p.update, "into", count(delete) FROM p',
        "SELECT 1 -- update orders",
        "/* insert into */ (SELECT 1);",
        "SELECT * FROM wallets WHERE id IN (1) FOR NO KEY UPDATE OF wallets",
        "WITH a AS (SELECT 1) TABLE a",
        "SET LOCAL lock_timeout = 1; SHOW lock_timeout",
        "ROLLBACK TO SAVEPOINT a",
    ],
)
def test_query_is_no_write(statement: str) -> None:
    assert not is_write(statement)


@pytest.mark.parametrize(
    "statement",
    [
        "INSERT INTO orders DEFAULT VALUES",
        "-- SELECT\nTRUNCATE orders",
        "CALL place_order()",
        "SELECT 1 INTO copy",
        "SELECT ';'; DROP TABLE orders",
        r"SELECT 'C:\'; DELETE FROM orders --'",
        'WITH a AS (UPDATE"wallets" SET balance = 0) SELECT 1',
        "WITH a AS (/* all */ DELETE FROM orders) SELECT 1",
        "WITH a AS (SELECT 1) UPDATE wallets SET balance = 0",
        "WITH RECURSIVE a (n) AS (SELECT 1) CYCLE n SET seen USING path DELETE FROM orders",
        "/* /* */ SELECT */ DELETE FROM orders",
    ],
)
def test_write_is_recognized(statement: str) -> None:
    assert is_write(statement)
