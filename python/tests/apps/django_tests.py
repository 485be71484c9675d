"""Tests as a Django project would write them. The runner creates its database with oncekey's migration."""

import sys
from contextlib import suppress

import django_app  # It configures the settings, which REST Framework reads on import.

# isort: split
from django.contrib.auth.decorators import login_required
from django.core.checks import run_checks
from django.db import connection, transaction
from django.test import TestCase, TransactionTestCase, modify_settings, override_settings
from django.test.runner import DiscoverRunner
from django.views import View
from rest_framework.decorators import api_view
from rest_framework.views import APIView

import oncekey
from oncekey.django import IdempotentMixin, idempotent

TABLES = """
    CREATE TABLE entries (id serial, tag text, name text); CREATE TABLE revoked (account text, what text);
    CREATE TABLE taken (name text PRIMARY KEY); INSERT INTO taken VALUES ('taken')
"""


def entries() -> list[str]:
    return [name for (name,) in django_app.execute("SELECT name FROM entries ORDER BY id")]


def insert(name: str) -> None:
    django_app.execute(f"INSERT INTO entries (name) VALUES ('{name}')")


def request(steps: str, key: str = "key") -> dict:
    headers = {"X-Account": "alice", "Idempotency-Key": key}
    return {"data": {"tag": key, "steps": steps}, "content_type": "application/json", "headers": headers}


class InTestCase(TestCase):
    def setUp(self) -> None:
        django_app.execute(TABLES)

    def check_retry(self, path: str, steps: str, status: int, expected: list[str]) -> None:
        """Every test uses the same key, so this also shows that records are rolled back with the test."""
        first, retry = (self.client.post(path, **request(steps)) for _ in range(2))
        assert (first.status_code, first.has_header("Idempotent-Replayed")) == (status, False)
        assert (retry.status_code, retry["Idempotent-Replayed"], retry.content) == (status, "true", first.content)
        assert entries() == expected

    def test_durable_blocks(self) -> None:
        self.check_retry("/run", "insert a, commit, insert b, raise 402", 402, ["a"])

    def test_set_rollback(self) -> None:
        self.check_retry("/atomic", "insert a, raise 402", 402, [])

    def test_rollback_includes_the_writes_of_permissions(self) -> None:
        self.check_retry("/atomic?charge", "insert a, raise 402", 402, [])

    def test_caught_integrity_error(self) -> None:
        self.check_retry("/autocommit", "insert a, violate, insert b", 201, ["a", "b"])

    async def test_async_client(self) -> None:
        first, retry = [await self.async_client.post("/async", **request("insert a")) for _ in range(2)]
        assert (retry["Idempotent-Replayed"], retry.content) == ("true", first.content)

    def test_error_rolls_back_only_the_request(self) -> None:
        insert("fixture")
        with suppress(RuntimeError), self.assertLogs("django.request"):
            self.client.post("/run", **request("insert a, commit, crash"))
        assert entries() == ["fixture"]

    def test_callback_of_a_failed_request_is_dropped(self) -> None:
        with self.assertLogs("django.request"), self.captureOnCommitCallbacks() as callbacks:
            self.client.post("/run", **request("insert a, task, commit, return 500"))
        assert (callbacks, entries()) == ([], [])

    def test_unprotected_view_is_unaffected(self) -> None:
        with self.assertLogs("django.request"):
            self.client.post("/plain", **request("insert a, commit, return 500"))
        assert entries() == ["a"]

    def test_on_commit_callbacks_can_be_captured(self) -> None:
        with self.captureOnCommitCallbacks() as callbacks:
            for _ in range(2):
                self.client.post("/run", **request("task, commit, task, rollback"))
        assert len(callbacks) == 1

    def test_once(self) -> None:
        for _ in range(2):
            with oncekey.once(connection, scope="billing", key=1), transaction.atomic(durable=True):
                insert("invoice")
        assert entries() == ["invoice"]

    @modify_settings(MIDDLEWARE={"remove": "oncekey.django.IdempotencyMiddleware"})
    def test_missing_middleware_is_reported(self) -> None:
        with self.assertRaisesMessage(oncekey.ConfigurationError, "to MIDDLEWARE"), self.assertLogs("django.request"):
            self.client.post("/run", **request("insert a"))

    @override_settings(ONCEKEY={"TTL": 48})
    def test_invalid_setting_fails_the_system_check(self) -> None:
        assert [error.id for error in run_checks()] == ["oncekey.E001"]

    def test_order_that_would_skip_protection_or_access_checks_is_refused(self) -> None:
        for bases in [(APIView, IdempotentMixin), (IdempotentMixin, View)]:
            with self.assertRaisesMessage(oncekey.ConfigurationError, "Orders"):
                type("Orders", bases, {})
        for check in (login_required, api_view(["POST"])):
            with self.assertRaisesMessage(oncekey.ConfigurationError, "innermost"):
                idempotent(scope=str)(check(lambda request: None))
        with self.assertRaisesMessage(oncekey.ConfigurationError, "innermost"):
            idempotent(scope=str)(View.dispatch)


class OutsideTestCase(TransactionTestCase):
    def test_once_defers_on_commit_until_the_real_commit(self) -> None:
        django_app.execute(TABLES)
        calls = []
        for fails in (True, False, False):
            with suppress(LookupError), oncekey.once(connection, scope="billing", key="a") as job:
                insert("invoice")
                transaction.on_commit(lambda: calls.append(connection.connection.info.transaction_status.name))
                job.result = job.result or len(calls) + 10
                if fails:
                    raise LookupError
        assert (entries(), calls, job.is_replay, job.result) == (["invoice"], ["IDLE"], True, 10)


if __name__ == "__main__":
    sys.exit(DiscoverRunner(interactive=False).run_tests(["django_tests"]))
