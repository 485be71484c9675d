"""What the Python applications have in common.

Each one connects to `DATABASE_URL`. `KEYS` selects what protects its orders: `none`, `oncekey`, or for FastAPI also
`own` (the table `own_keys`), `fastapi-idempotency` or `idemgate`. Everything else is the same.
"""

import os

import psycopg

import oncekey

DATABASE_URL = os.environ["DATABASE_URL"]
KEYS = os.environ["KEYS"]

TABLES = """
    CREATE TABLE IF NOT EXISTS orders (
        id BIGSERIAL PRIMARY KEY, account_id TEXT NOT NULL, items JSONB NOT NULL, amount BIGINT NOT NULL,
        currency TEXT NOT NULL
    );
    CREATE TABLE IF NOT EXISTS own_keys (
        account_id TEXT, key TEXT, request_hash BYTEA NOT NULL, status INTEGER, location TEXT, body BYTEA,
        expires_at TIMESTAMPTZ NOT NULL DEFAULT now() + '48 hours', PRIMARY KEY (account_id, key)
    );
    CREATE INDEX IF NOT EXISTS own_keys_expiry ON own_keys (expires_at)
"""


def create_tables():
    with psycopg.connect(DATABASE_URL, autocommit=True) as connection:
        connection.execute(TABLES)
        oncekey.install_schema(connection)
