"""What the applications of the `python` benchmark have in common.

Each one connects to `DATABASE_URL`. With `KEYS=oncekey` it uses the package, and with `KEYS=own` it stores
its keys in the table `own_keys`. Everything else is the same.
"""

import os

import psycopg

import oncekey

DATABASE_URL = os.environ["DATABASE_URL"]
USES_PACKAGE = {"oncekey": True, "own": False}[os.environ["KEYS"]]
POOL_SIZE = 10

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

CLAIM = "INSERT INTO own_keys (account_id, key, request_hash) VALUES ({}, {}, {}) ON CONFLICT DO NOTHING RETURNING true"
RECORD = "UPDATE own_keys SET status = {}, location = {}, body = {} WHERE account_id = {} AND key = {}"
FIND = "SELECT request_hash, status, location, body FROM own_keys WHERE account_id = {} AND key = {}"


def create_tables():
    with psycopg.connect(DATABASE_URL, autocommit=True) as connection:
        connection.execute(TABLES)
        oncekey.install_schema(connection)


def replay_headers(location):
    return {"Content-Type": "application/json", "Location": location, "Idempotent-Replayed": "true"}
