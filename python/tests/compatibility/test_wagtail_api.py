"""Wagtail's API, protected by `apps/wagtail_settings.py`, passes its own tests and executes each write once.

These tests need Wagtail, so only `-m wagtail` selects them. `cargo xtask test --only wagtail` runs them.
"""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import Future
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Self

import httpx
import pytest

from tests.support.harness import APPS, PACKAGE, Database, Server, gunicorn, in_background, unique

pytestmark = pytest.mark.wagtail

PROTECTED = "wagtail_settings"
UNPROTECTED = "wagtail.test.settings"
API_TESTS = [
    "wagtail.api.v3",
    "wagtail.contrib.redirects.tests.test_v3_api",
    "wagtail.documents.tests.test_api_v3",
    "wagtail.images.tests.test_api_v3",
    "wagtail.locales.tests.test_v3_api",
    "wagtail.snippets.tests.test_api_v3",
]
CREATE_TOKEN = """
from django.contrib.auth import get_user_model
from wagtail.models import APIToken

user = get_user_model().objects.create_superuser("admin", "admin@example.com", "password")
print(APIToken.create_token(user=user, name="test")[1])
"""


@dataclass
class Project:
    database: Database
    directory: Path
    settings: str = PROTECTED

    def copy(self, settings: str) -> Self:
        """Copying a database is much faster than Wagtail's migrations."""
        database = replace(self.database, name=f"python_{unique()}")
        replace(database, name="postgres").execute(f"CREATE DATABASE {database.name} TEMPLATE {self.database.name}")
        return replace(self, database=database, settings=settings)

    def environment(self) -> dict[str, str]:
        host, port = self.database.address.split(":")
        return {
            "DJANGO_SETTINGS_MODULE": self.settings,
            "DATABASE_ENGINE": "django.db.backends.postgresql",
            "DATABASE_HOST": host,
            "DATABASE_PORT": port,
            "DATABASE_USER": "postgres",
            "DATABASE_NAME": self.database.name,
            "MEDIA_ROOT": str(self.directory / "media"),
            "REPORT": str(self.directory / "writes.json"),
        }

    def manage(self, *arguments: str) -> str:
        environment = {**os.environ, "PYTHONPATH": str(PACKAGE), **self.environment()}
        command = [sys.executable, "-m", "django", *arguments]
        result = subprocess.run(command, cwd=APPS, env=environment, capture_output=True, text=True)
        assert result.returncode == 0, result.stderr
        return result.stdout

    def run_tests(self, labels: list[str]) -> list[dict[str, Any]]:
        """Returns the writes that the tests have sent, and the runner has repeated."""
        self.manage("test", "--keepdb", "--testrunner", "repeating_runner.Runner", *labels)
        return json.loads((self.directory / "writes.json").read_text())


@dataclass
class Api:
    server: Server
    token: str
    is_protected: bool

    def start(self, path: str, key: str, body: object) -> Future[httpx.Response]:
        headers = {"Authorization": f"Bearer {self.token}", "Idempotency-Key": key}
        return in_background(self.server.client.post, f"/api/v3/{path}/", json=body, headers=headers)

    def start_advert(self, key: str, text: str) -> Future[httpx.Response]:
        return self.start("snippets/tests.Advert", key, {"text": text})

    def adverts(self, text: str) -> int:
        return self.server.database.count("tests_advert WHERE text = %s", text)


@pytest.fixture(scope="module")
def migrated(tmp_path_factory: pytest.TempPathFactory) -> Project:
    project = Project(Database.create(install=False), tmp_path_factory.mktemp("wagtail"))
    project.manage("createcachetable")
    project.manage("migrate", "--run-syncdb")
    return project


@pytest.fixture(scope="module", params=[UNPROTECTED, PROTECTED])
def api(migrated: Project, request: pytest.FixtureRequest) -> Iterator[Api]:
    project = migrated.copy(request.param)
    token = project.manage("shell", "--no-imports", "--command", CREATE_TOKEN).strip()
    command = gunicorn("django.core.wsgi:get_wsgi_application()")
    with Server(project.database, command, project.environment(), ready_path="/api/v3/pages/") as server:
        yield Api(server, token, is_protected=request.param == PROTECTED)


def test_own_tests_pass_with_keys_and_each_repeat_is_a_replay(migrated: Project) -> None:
    writes = migrated.copy(PROTECTED).run_tests(API_TESTS)
    assert [write for write in writes if write["executions"] != 1 or not write["is_equal"]] == []
    assert len(writes) > 700


def test_repeat_executes_without_oncekey(migrated: Project) -> None:
    test = "wagtail.snippets.tests.test_api_v3.test_create.TestV3SnippetCreate.test_user_with_add_permission_can_create"
    (write,) = migrated.copy(UNPROTECTED).run_tests([test])
    assert (write["status"], write["executions"], write["is_equal"]) == (201, 2, False)


def test_concurrent_requests_with_their_own_keys_all_execute(api: Api) -> None:
    text = unique()
    responses = [request.result() for request in [api.start_advert(unique(), text) for _ in range(64)]]
    assert {response.status_code for response in responses} == {201}
    assert len({response.json()["id"] for response in responses}) == api.adverts(text) == 64


def test_one_of_the_concurrent_requests_for_a_unique_name_succeeds(api: Api) -> None:
    site = {"hostname": "example.com", "port": 80, "root_page_id": 2}
    requests = [api.start("sites", unique(), site) for _ in range(16)]
    responses = [request.result() for request in requests]
    assert [response.status_code for response in responses if response.is_success] == [201]
    assert [response for response in responses if "oncekey-problem" in response.headers] == []


def test_concurrent_duplicates_execute_once_only_with_oncekey(api: Api) -> None:
    requests = {key: [api.start_advert(key, key) for _ in range(4)] for key in [unique() for _ in range(16)]}
    for key, copies in requests.items():
        assert {copy.result().status_code for copy in copies} == {201}
        assert len({copy.result().content for copy in copies}) == api.adverts(key) == (1 if api.is_protected else 4)
