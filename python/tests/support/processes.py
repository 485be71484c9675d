"""Runs a script or a Django site in a process of its own."""

import json
import os
import subprocess
import sys
from pathlib import Path

from tests.support.harness import APPS, PACKAGE, TIMEOUT, Database, Server, gunicorn

CREATE_WALLET = "CREATE TABLE IF NOT EXISTS wallets AS SELECT 1 AS id, 0 AS balance"
POOL = json.dumps({"OPTIONS": {"pool": {"min_size": 2}}})


def run(script: str, database: Database, directory: Path = APPS, **variables: str) -> str:
    """Runs a script in a new process, and returns its log."""
    environment = {**os.environ, "PYTHONPATH": str(PACKAGE), "DATABASE_URL": database.url(), **variables}
    command = [sys.executable, "-c", script]
    result = subprocess.run(command, cwd=directory, env=environment, capture_output=True, text=True, timeout=TIMEOUT)
    assert result.returncode == 0, result.stderr
    return result.stderr


def start_site(database: Database, *arguments: str, **environment: str) -> Server:
    """Starts `apps/django_host.py` with one thread for each worker, so that a request meets what the last has left."""
    database.execute(CREATE_WALLET)
    command = [*gunicorn("django_host:wsgi"), "--threads=1", *arguments]
    return Server(database, command, environment, ready_path="/health")
