"""`_claim_or_replay` answers a retry in one statement, and never differs from `claim`."""

from collections.abc import Sequence
from typing import Any

import pytest
from sqlalchemy import NullPool, create_engine

import oncekey
from oncekey import _core
from oncekey._coroutines import run_sync
from oncekey._drivers import adapt
from oncekey._options import Settings
from oncekey._store.functions import Functions, Identity
from tests.support.harness import Database, Server, in_background, is_replay, unique, wait_until

FINGERPRINT = bytes(32)


def claim(database: Database, key: str, token: str | None, *, is_quick: bool) -> tuple[Any, int]:
    """Returns what the package finds for `key`, and how many statements that took. It then rolls back."""

    async def fetch_row(statement: str, *parameters: object) -> Sequence[Any]:
        if "_claim_or_replay" in statement and not is_quick:
            return [b""]
        statements.append(statement)
        return native.execute(statement, parameters).fetchone()

    operation_id = _core.operation_id("default", "alice", key)
    identity = Identity(operation_id, "alice", key, "v3", FINGERPRINT, lambda _: FINGERPRINT, "/")
    with database.connect() as native, native.transaction(force_rollback=True):
        connection, functions, statements = adapt(native), Functions("oncekey"), []
        run_sync(functions.check_version(connection))
        connection.fetch_row = fetch_row
        found = run_sync(functions.claim(connection, identity, Settings(), token))
    if found.response is not None:
        found.response.headers.sort(key=lambda line: line[0])  # Only the order of lines with one name matters.
    return found, len(statements)


@pytest.mark.parametrize("token", [None, "0" * 32], ids=["in-transaction", "leased"])
@pytest.mark.parametrize(
    ("lines", "body", "change", "result", "takes_one_statement"),
    [
        pytest.param("location:/7\n", b"{}", "", "completed", True, id="plain"),
        pytest.param("", b"", "", "completed", True, id="empty"),
        pytest.param("a:\n", b"\n\noncekey-value:1\n\n\x00\xff", "", "completed", True, id="body like a head"),
        pytest.param("link:b\na:1:2\nlink:a\nlink:b\n", b"{}", "", "completed", True, id="repeated headers"),
        pytest.param("a:é\x85ÿ\nb:€😀\n", b"{}", "", "completed", True, id="non-ASCII headers"),
        pytest.param("location:/7\n", None, "", "completed", False, id="unstored body"),
        pytest.param("oncekey-value:1\n", b"7", "", "in_progress", False, id="value of run_then"),
        pytest.param("", b"{}", "expires_at = now()", "claimed", False, id="expired"),
        pytest.param("", b"{}", "fingerprint = sha256('')", "key_reused", False, id="another fingerprint"),
        pytest.param("", b"{}", "state = 'failed'", "claimed", False, id="resolved as failed"),
        pytest.param("", b"{}", "state = 'unknown'", "unknown", False, id="unknown"),
    ],
)
def test_quick_replay_agrees_with_claim(
    shop_database: Database,
    token: str | None,
    lines: str,
    body: bytes | None,
    change: str,
    result: str,
    takes_one_statement: bool,
) -> None:
    database, key = shop_database, unique()
    record = "SELECT oncekey._complete_raw(operation_id, NULL, 202, %s, %s) FROM oncekey.claim('alice', %s, %s)"
    database.execute(record, lines, body, key, FINGERPRINT)
    if change:
        database.execute(f"UPDATE oncekey.idempotency_keys SET {change} WHERE idempotency_key = %s", key)
    found, statements = claim(database, key, token, is_quick=True)
    assert found == claim(database, key, token, is_quick=False)[0]
    assert (found.result, statements == 1) == (result, takes_one_statement)


def require_standby(database: Database, name: str) -> None:
    database.execute(f"ALTER SYSTEM SET synchronous_standby_names = '{name}'")
    database.execute("SELECT pg_reload_conf()")


@pytest.mark.parametrize("kind", ["asyncpg", "sqlalchemy+psycopg2", "gunicorn"])
def test_replay_waits_for_an_absent_synchronous_standby(private_database: Database, kind: str) -> None:
    database, waiting = private_database, "pg_stat_activity WHERE wait_event = 'SyncRep'"
    engine = create_engine(database.url("postgresql+psycopg"), poolclass=NullPool)

    def consume() -> str:
        return oncekey.once(engine, lambda _: unique(), scope="a", key="key", sweep_interval=None)

    def is_commit_blocked() -> bool:
        commit = in_background(database.execute, "INSERT INTO revoked DEFAULT VALUES")
        wait_until("the commit", lambda: commit.done() or database.count(waiting))
        return not commit.done()

    with Server.start(database, kind, sweep_interval=None, store_timeout=60) as server:
        paths, first_result = ["/at-most-once", "/transactional"], consume()
        for path in paths:
            server.post(path, path, "insert order")
            database.wait_for_record(path, "completed")
        require_standby(database, "absent")
        wait_until("the setting to take effect", is_commit_blocked)

        retries = [in_background(server.post, path, path, "insert order") for path in paths]
        result = in_background(consume)
        wait_until("three replays to wait", lambda: database.count(f"{waiting} AND application_name <> 'test'") == 3)
        assert not any(each.done() for each in [*retries, result])
        require_standby(database, "")
        assert ([is_replay(retry.result()) for retry in retries], result.result()) == ([True, True], first_result)
