"""The page in Django's admin. Its browser test is `gateway/tests/it/exactly_once/django_admin.rs`."""

import os
import subprocess
import sys

import pytest

from tests.support.harness import APPS, PACKAGE, Database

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
    result = subprocess.run([sys.executable, *arguments], cwd=APPS, env=environment, capture_output=True, text=True)
    assert result.returncode == 0, result.stderr
    return result.stderr


@pytest.mark.parametrize(
    "command",
    ["django_admin.py", "-m django test --settings tenants.admin_settings tenants.admin_tests"],
    ids=["plain", "django-tenants"],
)
def test_project_with_the_admin_passes(command: str) -> None:
    assert "Ran 0 tests" not in run_python(*command.split())


def test_project_without_the_admin_never_loads_it() -> None:
    run_python("-c", WITHOUT_ADMIN)
