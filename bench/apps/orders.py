"""What the Python applications have in common.

Each one connects to `DATABASE_URL`. `KEYS` selects what protects its orders:

- `none`;
- `transactional` or `at-most-once`, the modes of oncekey;
- `handwritten-transactional` or `handwritten-at-most-once`, a table of keys with the same guarantee;
- for FastAPI, also `fastapi-idempotency` or `idemgate`;
- `dbos`, which only `dbos_app.py` has.

None of them sweeps, because no record expires during a run.
"""

import gc
import os
from datetime import timedelta

import psycopg

import oncekey

DATABASE_URL = os.environ["DATABASE_URL"]
KEYS = os.environ["KEYS"]
POOL_SIZE = int(os.environ["POOL_SIZE"])

# Give a claim more time than the default. Under Valgrind on a busy machine, it would otherwise get 503 and end the run.
STORE_TIMEOUT = timedelta(minutes=1)

TABLES = """
    CREATE TABLE IF NOT EXISTS orders (
        id BIGSERIAL PRIMARY KEY, account_id TEXT NOT NULL, items JSONB NOT NULL, amount BIGINT NOT NULL,
        currency TEXT NOT NULL
    );
    CREATE TABLE IF NOT EXISTS handwritten_keys (
        account_id TEXT, key TEXT, request_hash BYTEA NOT NULL, status INTEGER, location TEXT, body BYTEA,
        expires_at TIMESTAMPTZ NOT NULL DEFAULT now() + '48 hours', PRIMARY KEY (account_id, key)
    );
    CREATE INDEX IF NOT EXISTS handwritten_keys_expiry ON handwritten_keys (expires_at)
"""


def prepare_count():
    """Returns the worker's process ID, for a count of its instructions or its memory.

    With `COUNTS_INSTRUCTIONS`, it turns off full garbage collections. One comes every few hundred requests and costs as
    much as a dozen of them, so a short count would include it or not by chance. Those of young objects still count.
    """
    if "COUNTS_INSTRUCTIONS" in os.environ:
        gc.collect()
        gc.set_threshold(*gc.get_threshold()[:2], 1_000_000)
    return os.getpid()


def create_tables():
    with psycopg.connect(DATABASE_URL, autocommit=True) as connection:
        connection.execute(TABLES)
        oncekey.install_schema(connection)


def handwritten_statements(account, key, request_hash, status, location, body):
    """Returns the statements that claim a key, record its response and find it, given placeholders."""
    is_record = f"account_id = {account} AND key = {key}"
    return (
        f"INSERT INTO handwritten_keys (account_id, key, request_hash) VALUES ({account}, {key}, {request_hash}) "
        "ON CONFLICT DO NOTHING RETURNING true",
        f"UPDATE handwritten_keys SET status = {status}, location = {location}, body = {body} WHERE {is_record}",
        f"SELECT request_hash, status, location, body FROM handwritten_keys WHERE {is_record}",
    )
