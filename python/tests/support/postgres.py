"""Starts the database servers. It imports no driver, so that `conftest.py` can explain a missing one."""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

SET_UP = "run `cargo xtask setup python`, and use the environment python/.venv"


@contextmanager
def start_servers() -> Iterator[dict[str, str]]:
    """Starts PostgreSQL and PgBouncer, and yields an environment with their addresses."""
    target = Path(__file__).parents[3] / "target"
    starter = target / "test-tools/with-servers"
    if not starter.exists():
        pytest.exit(f"{starter} is missing; {SET_UP}", pytest.ExitCode.USAGE_ERROR)
    # The servers live as long as this program, which ends when its input is closed, even if pytest is killed.
    program = "import json, os, sys; print(json.dumps(dict(os.environ)), flush=True); sys.stdin.read()"
    command = [starter, "--postgres-only", target / "python/server-logs", sys.executable, "-c", program]
    # Hide the addresses of running servers, or the starter would use those.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("ONCEKEYTEST_")}
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=environment) as servers:
        variables = servers.stdout.readline()
        assert variables, f"the servers did not start; {SET_UP}"
        yield json.loads(variables)
