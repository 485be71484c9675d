"""Follows each tutorial: saves its files, runs its commands in one shell, and compares their output."""

import os
import re
import shlex
import signal
import socket
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest

from tests.support.harness import PACKAGE, Database

pytestmark = pytest.mark.ci

END = "-- end of the command --"

# The reader waits for a moment. This waits for the event itself, so that a busy machine changes nothing.
PRELUDE = """
sleep() {{
    python -c 'import psycopg, sys
with psycopg.connect(sys.argv[1], autocommit=True) as connection:
    while not connection.execute(sys.argv[2]).fetchall(): pass' {url} {inserted}
}}
wait_for_server() {{ until curl -o /dev/null http://127.0.0.1:{port}/ 2> /dev/null; do kill -0 $server || exit; done; }}
django-admin() {{ python -m django "$@"; }}
uvicorn() {{ exec python -m uvicorn "$@"; }}
curl() {{ command curl --no-progress-meter --noproxy '*' "$@"; }}
"""
INSERTED = (
    "SELECT FROM pg_stat_activity WHERE datname = current_database() AND state = 'idle in transaction' "
    "AND query ~ '^INSERT INTO .*order'"
)


def to_script(page: str) -> tuple[str, list[tuple[str, str]]]:
    """Returns the shell's input, and each command with its printed output."""
    script, commands = [], []
    for language, block in re.findall(r"```(python|console)\n(.*?)```", page, flags=re.DOTALL):
        if language == "python":
            name, _, place = block.partition("\n")[0].removeprefix("# ").partition(", ")
            script.append(f"cat {'>>' if place == 'at the end' else '>'} {name} <<'FILE'\n{block}FILE")
            continue
        for command, output in re.findall(r"^\$ (.*)\n((?:(?!\$ ).*\n)*)", block, flags=re.MULTILINE):
            commands.append((command, output))
            script += [command, *(["wait_for_server"] if command.endswith("server=$!") else []), f"echo '{END}'"]
    return "\n".join(script), commands


@pytest.mark.parametrize("framework", ["fastapi", "django"])
def test_tutorial_works_as_printed(framework: str, tmp_path: Path) -> None:
    database = Database.create(install=False)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
    page = (PACKAGE.parent / f"docs/python/{framework}-tutorial.md").read_text()
    values = {"8000": str(port), "5432": database.address.partition(":")[2], "tutorial:": "postgres:"}
    values |= {'"USER": "tutorial': '"USER": "postgres', 'tutorial"': f'{database.name}"'}
    script, commands = to_script(re.sub("|".join(values), lambda match: values[match[0]], page))
    prelude = PRELUDE.format(url=database.url(), inserted=shlex.quote(INSERTED), port=port)
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    with subprocess.Popen(
        ["bash", "-c", prelude + script],
        cwd=tmp_path,
        env={**os.environ, "PATH": path, "PYTHONPATH": str(PACKAGE)},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        start_new_session=True,
    ) as shell:
        try:
            printed = shell.communicate(timeout=180)[0]
        finally:
            with suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
    # The shell reports the killed server whenever it notices.
    outputs = re.sub(r"\w+: line \d+: +\d+ Killed\b.*\n", "", printed).split(f"{END}\n")[:-1]
    assert len(outputs) == len(commands) > 5, printed
    for (command, expected), output in zip(commands, outputs, strict=True):
        pattern = re.escape(expected.strip()).replace(re.escape("\n...\n"), "\n(?:.*\n)*")
        pattern = re.sub(r"^\\\.\\\.\\\.|\\\.\\\.\\\.$", "(?s:.*)", pattern)
        assert re.fullmatch(pattern, output.strip()), f"{command}\n{output}"
