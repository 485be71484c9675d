"""Replaces the slow work of the long-operations example with work that a test controls."""

import os
import random
import time

import psycopg


def write_report(topic: str) -> str:
    """Records the attempt and waits for `Database.gate`. The topic `fails-N` raises in its first N attempts."""
    with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True, application_name="work") as connection:
        connection.execute("INSERT INTO entries (tag, name) VALUES (%s, 'attempt')", [topic])
        connection.execute("SELECT pg_advisory_xact_lock_shared(1)")
        (attempts,) = connection.execute("SELECT count(*) FROM entries WHERE tag = %s", [topic]).fetchone()
    if topic.startswith("fails-") and attempts <= int(topic.removeprefix("fails-")):
        raise RuntimeError("the work has failed")
    time.sleep(random.uniform(0, 0.05))  # Spreads the jobs out, so that one kill finds them at different stages.
    return f"All about {topic}"
