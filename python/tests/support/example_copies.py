"""Prepares an example's folder for a test: as it is, or as a copy with a mistake."""

import importlib.util
import os
import shutil
import subprocess
import sys
from pathlib import Path
from types import ModuleType

from tests.support.harness import TIMEOUT, Database, unique


def copy_with_mistake(file: Path, old: str, new: str, *, folder: Path, destination: Path) -> Path:
    """Copies `folder` into `destination`, replaces `old` in the copy of `file`, and returns the new folder."""
    code = file.read_text()
    assert old in code
    copy = shutil.copytree(folder, destination / unique(), ignore=shutil.ignore_patterns(".venv", "__pycache__"))
    (copy / file.relative_to(folder)).write_text(code.replace(old, new))
    return copy


def import_file(file: Path) -> ModuleType:
    """Imports a file anew, so that each caller gets its own variables."""
    spec = importlib.util.spec_from_file_location(file.stem, file)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def migrate(folder: Path, database: Database) -> None:
    """Runs the command with which the example's README creates the tables."""
    command = ["manage.py", "migrate"] if (folder / "manage.py").exists() else ["migrate.py"]
    environment = os.environ | {"DATABASE_URL": database.url()}
    subprocess.run([sys.executable, *command], cwd=folder, env=environment, check=True, timeout=TIMEOUT)
