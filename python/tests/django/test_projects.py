"""Runs the tests in `projects`, which need Django's own test runner and settings of their own.

- `projects/django_tests.py`: the middleware, the decorator, scopes, system checks and `once`.
- `projects/django_admin.py`: the admin's page. Its browser test is `gateway/tests/it/exactly_once/django_admin.rs`.
- `projects/tenants`: scopes and the admin under django-tenants.
"""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.harness import DJANGO_DRIVER, PACKAGE, Database
from tests.support.processes import run

PROJECTS = Path(__file__).parent / "projects"

WITHOUT_ADMIN = """
import sys, django
from django.conf import settings
from django.core.management import call_command
settings.configure(INSTALLED_APPS=["oncekey.django"], DATABASES={"default": {}}, ONCEKEY={"ENABLED": False})
django.setup()
call_command("makemigrations", "oncekey", check=True, dry_run=True, skip_checks=False)
assert "django.contrib.admin" not in sys.modules
"""


def run_python(*arguments: str) -> str:
    """Runs Python with an empty database, and returns its error output."""
    environment = {**os.environ, "PYTHONPATH": str(PACKAGE), "DATABASE_URL": Database.create(install=False).url()}
    result = subprocess.run([sys.executable, *arguments], cwd=PROJECTS, env=environment, capture_output=True, text=True)
    assert result.returncode == 0, result.stderr
    return result.stderr


@pytest.mark.parametrize(
    "command",
    ["django_admin.py", "-m django test --settings tenants.admin_settings tenants.admin_tests"],
    ids=["plain", "django-tenants"],
)
def test_project_with_the_admin_passes(command: str) -> None:
    assert "Ran 0 tests" not in run_python(*command.split())


def test_django_uses_the_expected_driver(database: Database) -> None:
    """Otherwise the run on psycopg2 could silently repeat the run on psycopg 3."""
    script = """
import sys, django_app
from django.db import connection

connection.ensure_connection()
print(type(connection.connection).__module__.partition(".")[0], file=sys.stderr)
"""
    assert run(script, database).splitlines()[-1] == DJANGO_DRIVER


def test_project_without_the_admin_never_loads_it() -> None:
    run_python("-c", WITHOUT_ADMIN)


@pytest.mark.parametrize("vendor", ["postgresql", "sqlite"])
def test_project_passes_under_djangos_test_runner(vendor: str) -> None:
    environment = {**os.environ, "PYTHONPATH": str(PACKAGE)}
    environment["DATABASE_URL"] = Database.create(install=False).url() if vendor == "postgresql" else ""
    result = subprocess.run(
        [sys.executable, "-m", "django_tests"], cwd=PROJECTS, env=environment, capture_output=True, text=True
    )
    assert result.returncode == 0, result.stderr
    assert "Ran 0 tests" not in result.stderr


def test_tenants_of_django_tenants_do_not_share_responses() -> None:
    environment = {**os.environ, "PYTHONPATH": str(PACKAGE), "DATABASE_URL": Database.create(install=False).url()}
    command = [sys.executable, "-m", "django", "test", "--settings", "tenants.settings", "tenants.tests"]
    result = subprocess.run(command, cwd=PROJECTS, env=environment, capture_output=True, text=True)
    assert result.returncode == 0, result.stderr
    assert "Ran 3 tests" in result.stderr
