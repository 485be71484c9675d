"""A project with Django's admin, and the tests of oncekey's page in it. It needs an empty database.

Without arguments, it runs the tests. With a port, it serves the admin for the browser test, with two superusers.
The variable `SCHEMA` then names oncekey's schema.
"""

import json
import os
import re
import shlex
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import timedelta
from html import unescape
from typing import Any
from unittest import mock
from urllib.parse import quote
from uuid import uuid4

import django
from django.conf import settings
from django.core.management import call_command
from prometheus_client import REGISTRY
from psycopg.conninfo import conninfo_to_dict

parameters = conninfo_to_dict(os.environ["DATABASE_URL"])
database = {"ENGINE": "django.db.backends.postgresql", "NAME": parameters.pop("dbname"), "OPTIONS": parameters}
CONTEXT_PROCESSORS = [
    "django.template.context_processors.request",
    "django.contrib.auth.context_processors.auth",
    "django.contrib.messages.context_processors.messages",
]
CONTRIB = ["admin", "auth", "contenttypes", "sessions", "messages", "staticfiles"]
settings.configure(
    ROOT_URLCONF=__name__,
    SECRET_KEY="test",
    ALLOWED_HOSTS=["*"],
    INSTALLED_APPS=[*(f"django.contrib.{name}" for name in CONTRIB), "oncekey.django"],
    # There is no CSRF middleware, because the page must protect itself.
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
        "django.contrib.messages.middleware.MessageMiddleware",
        "oncekey.django.IdempotencyMiddleware",
    ],
    TEMPLATES=[
        {
            "BACKEND": "django.template.backends.django.DjangoTemplates",
            "APP_DIRS": True,
            "OPTIONS": {"context_processors": CONTEXT_PROCESSORS},
        }
    ],
    STATIC_URL="/static/",
    USE_TZ=True,
    TIME_ZONE="UTC",
    DATABASES={"default": {**database, "ATOMIC_REQUESTS": True}},
    PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],
    ONCEKEY={"NAMESPACE": "shop", "SCHEMA": os.environ.get("SCHEMA", "oncekey"), "SWEEP_INTERVAL": None},
)
django.setup()

from django.contrib import admin  # noqa: E402
from django.contrib.auth.models import Permission, User  # noqa: E402
from django.core.checks import run_checks  # noqa: E402
from django.db import connection, connections, transaction  # noqa: E402
from django.http import HttpRequest, HttpResponse  # noqa: E402
from django.test import Client, TestCase, override_settings  # noqa: E402
from django.urls import path  # noqa: E402

import oncekey  # noqa: E402
from oncekey import _core  # noqa: E402
from oncekey.django import idempotent  # noqa: E402
from oncekey.django.admin import UnknownOperation, UnknownOperationAdmin  # noqa: E402
from tests.support.harness import wait_until  # noqa: E402


class OpenSite(admin.AdminSite):
    """Lets anyone in, so that only the page's own check applies."""

    def has_permission(self, request: Any) -> bool:
        return True


@transaction.non_atomic_requests
@idempotent(mode="at_most_once", scope=lambda request: request.headers["X-User"])
def pay(request: HttpRequest, order: int) -> HttpResponse:
    """Lets the browser test create operations with the outcome that it asks for, and see what their retries get."""
    return HttpResponse(status=201, headers={"Oncekey-Outcome": request.headers.get("X-Outcome", "completed")})


open_site = OpenSite(name="open")
open_site.register(UnknownOperation, UnknownOperationAdmin)
urlpatterns = [path("admin/", admin.site.urls), path("open/", open_site.urls), path("carts/<int:order>/pay", pay)]

LIST = "/admin/oncekey/unknownoperation/"
FAILED = {"reason": "no such order", "is_confirmed": "on"}
COMPLETED = {**FAILED, "status": "201", "headers": "Content-Type: application/json", "body": '{"id": 7}'}
NOT_SAVED = "Your resolution was not saved"
SAVED_EARLIER = "Your earlier resolution as {} was saved"


def sql(statement: str, *parameters: object) -> list[Any]:
    with connection.cursor() as cursor:
        cursor.execute(statement, parameters)
        return cursor.fetchall() if cursor.description else []


def lose(key: str, path: str = "/payments", namespace: str = "shop", scope: str = "7") -> str:
    """Leaves the record of a request whose process has died. Returns the start of the URLs that resolve it."""
    claim = "oncekey.claim(%s, %s, sha256(''), namespace => %s, method => 'POST', path => %s, lease => '1 hour')"
    [(operation_id,)] = sql(f"SELECT operation_id FROM {claim}", scope, key, namespace, path)
    end_lease = "UPDATE oncekey.idempotency_keys SET deadline = now() WHERE id = %s RETURNING claim_no"
    return f"{LIST}{operation_id}/{sql(end_lease, operation_id)[0][0]}/"


def record_error(key: str, lease: str | None) -> None:
    """Leaves a recorded 500. An in-transaction claim commits with the application's rows."""
    claim = "oncekey.claim('7', %s, sha256(''), namespace => 'shop', path => %s, lease => %s::interval, token => %s)"
    token = uuid4()
    [(operation_id,)] = sql(f"SELECT operation_id FROM {claim}", key, f"/{key}", lease, token)
    sql("SELECT oncekey._complete_raw(%s, %s, 500, '', '')", operation_id, token if lease else None)


def start(key: str, scope: str = "7") -> str:
    """Leaves the record of a request whose lease has not ended, and returns its ID."""
    claim = "oncekey.claim(%s, %s, sha256(''), namespace => 'shop', lease => '1 hour')"
    return str(sql(f"SELECT operation_id FROM {claim}", scope, key)[0][0])


def id_of(url: str) -> str:
    return url.removeprefix(LIST)[:36]


def audit_log() -> list[tuple[str, str]]:
    return sql("SELECT entry #>> '{operator,name}', entry #>> '{change,after}' FROM oncekey.idempotency_audit")


def commands(page: Any) -> list[list[str]]:
    """Returns the words that a shell finds in each of a page's commands, after `oncekey records`."""
    found = re.findall(r"<code[^>]*>oncekey records ([^<]+)</code>", page.content.decode())
    return [shlex.split(unescape(command)) for command in found]


class Page(TestCase):
    def setUp(self) -> None:
        self.client.force_login(User.objects.create_superuser("ada"))
        self.url = lose("secret-key")

    def links(self, **parameters: str) -> list[str]:
        """Returns the list's links that resolve an operation."""
        page = self.client.get(LIST, parameters).content.decode()
        return [unescape(link) for link in re.findall(r'href="([^"]+/(?:completed|failed)/[^"]*)"', page)]

    def page_link(self, url: str, label: str) -> str:
        [link] = re.findall(rf'href="([^"]+)">{label}<', self.client.get(url).content.decode())
        return LIST + unescape(link)

    def found(self, query: str, **parameters: str) -> set[str]:
        return {id_of(link) for link in self.links(q=query, **parameters)}

    def retry(self, order: int, headers: str, body: str) -> Any:
        """Resolves a request of `pay` as completed, and returns what its retry gets."""
        request = {"X-User": "8", "Idempotency-Key": str(order), "X-Outcome": "unknown"}
        self.client.post(f"/carts/{order}/pay", headers=request)
        self.client.post(self.links(q=f"/carts/{order}")[0], {**COMPLETED, "headers": headers, "body": body})
        return self.client.post(f"/carts/{order}/pay", headers=request)

    def test_project_needs_no_migration_and_gets_no_permissions(self) -> None:
        assert run_checks() == []
        call_command("makemigrations", "oncekey", check=True, dry_run=True, verbosity=0)
        assert not Permission.objects.filter(content_type__app_label="oncekey").exists()

    def test_each_version_of_the_schema_has_a_migration(self) -> None:
        assert len(sql("SELECT name FROM django_migrations WHERE app = 'oncekey'")) == _core.SCHEMA_VERSION

    def test_list_shows_the_namespace_without_keys(self) -> None:
        foreign, hostile = lose("k", namespace="default"), lose("k", "/<script>")
        self.assertContains(self.client.get("/admin/"), LIST)
        self.assertContains(self.client.get("/admin/oncekey/"), LIST)
        self.assertContains(self.client.get(LIST), f"{self.url}failed/")
        self.assertNotContains(self.client.get(LIST), foreign)
        for url in (LIST, f"{self.url}completed/", f"{hostile}failed/"):
            response = self.client.get(url)
            assert "no-store" in response["Cache-Control"]
            self.assertNotContains(response, "secret-key")
            self.assertNotContains(response, "/<script>")

    def test_causes_are_explained_without_the_gateways_terms(self) -> None:
        for url in (LIST, f"{self.url}failed/"):
            self.assertContains(self.client.get(url), "The process crashed, or the request took too long")
        explanations = {
            "upstream status 502": "The response had the status 502",
            "reported by upstream": "The response did not confirm a result",
        }
        mark_unknown = "UPDATE oncekey.idempotency_keys SET state = 'unknown', completed_at = now(), cause = %s"
        for cause, explanation in explanations.items():
            sql(f"{mark_unknown}, expires_at = now() + interval '1 day'", cause)
            self.assertContains(self.client.get(LIST), explanation)

    @override_settings(USE_THOUSAND_SEPARATOR=True)
    def test_list_has_pages_and_a_search(self) -> None:
        sql("SELECT setval('oncekey.idempotency_claims', 1000000)")
        last = [lose(str(number)) for number in range(100)][-1]
        self.assertNotContains(self.client.get(LIST), last)
        self.assertContains(self.client.get(self.page_link(LIST, "Next")), last)
        found = self.client.get(LIST, {"q": f" {last.split('/')[-3]} "})
        self.assertContains(found, last)
        self.assertNotContains(found, self.url)

    def test_search_selects_what_was_meant(self) -> None:
        guid = "8f14e45f-ceea-467f-a0e6-1c2d3e4f5a6b"
        scopes = ["17", "7 ", '["acme","7"]', '["acme","8"]', '["zeta","8"]', "a  b", "a\u202eb", r"a\u{202e}b", guid]
        ids = {scope: id_of(lose("k", "/payments", scope=scope)) for scope in scopes}
        ids |= {"7": id_of(self.url), "order 9": id_of(lose("k", "/orders/9/pay", scope="x"))}
        ids["order 91"] = id_of(lose("k", "/orders/91/pay", scope="y"))
        for query, expected in [
            ("7", ["7"]),
            ("7 ", ["7 "]),
            (r"7\u{20}", ["7 "]),
            ("1", []),
            ("9", []),
            ("%", []),
            ("\0", []),
            (r"\u{d800}", []),
            ("a\u202eb", ["a\u202eb"]),
            (r"a\u{202e}b", ["a\u202eb"]),
            (r"a\u{5c}u{202e}b", [r"a\u{202e}b"]),
            (guid, [guid]),
            (ids["17"].upper(), ["17"]),
            (f'"{ids["17"]}"', ["17"]),
            (ids["17"][:8], ["17"]),
            (f"Oncekey-Operation-Id: {ids['17']}", ["17"]),
            ("/orders/9", ["order 9"]),
            ("POST /orders/9/pay", ["order 9"]),
            ("/orders/", ["order 9", "order 91"]),
        ]:
            assert self.found(query) == {ids[name] for name in expected}, query
        sevens = ["7", "7 ", '["acme","7"]']
        for query, expected in [
            (" 7\xa0", sevens),
            ('"17"', ["17"]),
            ('["acme", 7]', ['["acme","7"]']),
            ("acme", ['["acme","7"]', '["acme","8"]']),
            ("8", ['["acme","8"]', '["zeta","8"]']),
            ("a b", ["a  b"]),
            (guid.upper(), [guid]),
        ]:
            assert self.found(query) == set(), query
            self.assertContains(self.client.get(LIST, {"q": query}), f"Include {len(expected)} similar match")
            assert self.found(query, similar="on") == {ids[name] for name in expected}, query

    def test_search_box_keeps_what_was_typed(self) -> None:
        for query in ("7 ", '"ACME"', r"\u{37}", "a\xa0b"):
            page = self.client.get(LIST, {"q": query}).content.decode()
            assert [unescape(each) for each in re.findall(r'name="q" value="([^"]*)"', page)] == [query]

    def test_similar_scope_does_not_take_the_place_of_a_resolved_one(self) -> None:
        other = id_of(lose("k", scope="acme"))
        for scope in ('"acme"', "ACME", "acme "):
            lose("k", scope=scope)
            _, failed = self.links(q=scope)
            page = self.client.post(failed, FAILED, follow=True)
            self.assertContains(page, "is resolved as failed")
            self.assertNotContains(page, other)

    def test_running_operation_of_a_similar_scope_is_shown_only_on_request(self) -> None:
        similar = start("k", scope='["other","7"]')
        page = self.client.get(LIST, {"q": "7"})
        self.assertNotContains(page, similar)
        self.assertContains(page, "Include 1 similar match")
        self.assertContains(self.client.get(LIST, {"q": "7", "similar": "on"}), similar)

    def test_recorded_error_is_found_by_its_id_or_with_its_box(self) -> None:
        record_error("charged", "1 hour")
        assert self.found("7") == {id_of(self.url)}
        self.assertContains(self.client.get(LIST, {"q": "7"}), "Recorded 5xx were not searched")
        [operation_id] = self.found("/charged", status="5xx")
        assert self.found(operation_id) == {operation_id}
        assert self.found("7", status="5xx") == {operation_id, id_of(self.url)}
        self.assertNotContains(self.client.get(LIST, {"q": operation_id}), "is not listed")

    def test_only_a_search_with_the_box_reads_the_finished_records(self) -> None:
        def rows_read(url: str) -> int:
            statement = "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables WHERE relname = %s"
            [(before,)] = sql(statement, "idempotency_keys")
            assert self.client.get(url).status_code == 200
            return sql(statement, "idempotency_keys")[0][0] - before

        record_error("charged", "1 hour")
        error_form = self.error_links("/charged")[0]
        claim = "oncekey.claim('8', number::text, sha256(''), namespace => 'shop')"
        sql(f"SELECT oncekey.complete_text(claim, 201, '{{}}', '') FROM generate_series(1, 1000) AS number, {claim}")
        sql("ANALYZE oncekey.idempotency_keys")
        [(completed,)] = sql("SELECT id FROM oncekey.idempotency_keys WHERE scope = '8' LIMIT 1")
        queries = [id_of(self.url), id_of(error_form), completed, f"{completed}&status=5xx", uuid4(), "8", "/payments"]
        for url in [error_form, *(f"{LIST}?q={query}" for query in queries)]:
            assert rows_read(url) < 20, url
        assert rows_read(f"{LIST}?q=8&status=5xx") > 1000

    def test_search_says_that_a_response_was_not_stored(self) -> None:
        operation_id = start("large")
        complete = "oncekey._complete_raw(id, encode(token, 'hex')::uuid, 201, '', NULL)"
        sql(f"SELECT {complete} FROM oncekey.idempotency_keys WHERE id = %s", operation_id)
        page = self.client.get(LIST, {"q": operation_id})
        self.assertContains(page, "had the status 201 but was not stored, so retries get 409")
        self.assertNotContains(page, "Retries get its response")

    def test_search_says_why_an_operation_is_not_listed(self) -> None:
        running, completed, failed = start("running"), lose("completed"), lose("failed")
        self.client.post(f"{completed}completed/", COMPLETED)
        self.client.post(f"{failed}failed/", FAILED)
        for query, reason in [
            (running.upper(), "its lease has not ended"),
            ("7", "its lease has not ended"),
            (id_of(completed), "has the status 201"),
            (id_of(failed), "has failed. The next retry"),
            (id_of(lose("k", namespace="default")), "No unknown operation matches"),
            ("8", "No unknown operation matches"),
        ]:
            self.assertContains(self.client.get(LIST, {"q": query}), reason, count=1)

    def test_role_needs_only_the_functions(self) -> None:
        role, running = f"shop_{uuid4().hex}", start("running")
        sql(f"CREATE ROLE {role}")
        sql(f"GRANT USAGE ON SCHEMA oncekey TO {role}")
        sql(f"GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA oncekey TO {role}")
        sql(f"GRANT ALL ON ALL TABLES IN SCHEMA public TO {role}")
        sql(f"SET LOCAL SESSION AUTHORIZATION {role}")
        assert self.found("7") == {id_of(self.url)}
        self.assertContains(self.client.get(LIST, {"q": running}), "is listed only after its lease")
        for _ in range(2):
            self.assertContains(self.client.post(f"{self.url}failed/", FAILED, follow=True), "resolved as failed")
        page = self.client.get(f"{self.url}failed/")
        self.assertContains(page, "does not have an unknown outcome now")
        self.assertContains(page, "PGUSER")
        show, audit = commands(page)
        assert (show[:2], show[2:]) == (["show", id_of(self.url)], audit[2:])
        assert "@" not in audit[3], "the commands would fail with this role"
        record_error("charged", "1 hour")
        self.assertContains(
            self.client.post(self.error_links("/charged")[1], FAILED, follow=True), "resolved as failed"
        )

    def test_list_is_as_it_was_after_a_resolution(self) -> None:
        for number in range(101):
            record_error(str(number), "1 hour")
        url = self.page_link(f"{LIST}?q=7&status=5xx", "Next")
        second_page = {"q": "7", "status": "5xx", "after": url.rpartition("=")[2]}
        _, first, _, last = self.links(**second_page)
        assert f'href="{url}">Cancel' in unescape(self.client.get(first).content.decode())
        assert self.client.post(first, FAILED).url == url
        assert f'href="{url}">Return' in unescape(self.client.get(first).content.decode())
        assert self.links(**second_page)[1:] == [last]
        self.assertContains(self.client.post(last, FAILED, follow=True), "1\u2013100 of 100")
        for page in ("0", "-1", "x", "9" * 18, "9" * 30):
            assert len(self.links(**second_page | {"after": page})) == 200

    def test_pages_skip_nothing_while_a_colleague_resolves_operations(self) -> None:
        urls = [self.url, *(lose(str(number)) for number in range(204))]

        def listed(url: str) -> list[str]:
            return re.findall(r'href="([^"]+/)failed/', self.client.get(url).content.decode())

        second = self.page_link(LIST, "Next")
        for url in urls[:3]:
            self.client.post(f"{url}failed/", FAILED)
        third = self.page_link(second, "Next")
        assert (listed(second), listed(third)) == (urls[100:200], urls[200:])
        self.assertContains(self.client.get(third), "198\u2013202 of 202")
        assert listed(self.page_link(third, "Previous")) == urls[100:200]
        assert listed(self.page_link(second, "Previous")) == urls[3:103]

    def test_invisible_characters_are_escaped(self) -> None:
        url = lose("k", "/a\u2066b", scope=" Zoë\u202e\xa01")
        for page in (LIST, f"{url}failed/"):
            response = self.client.get(page)
            self.assertContains(response, r"\u{20}Zoë\u{202e}\u{a0}1")
            self.assertContains(response, r"POST /a\u{2066}b")
            self.assertNotContains(response, "\u202e")

    def test_repeated_form_gets_its_first_result(self) -> None:
        url = f"{self.url}completed/"
        self.assertNotContains(self.client.post(url, COMPLETED, follow=True), "more than once")
        repeat = self.client.post(url, COMPLETED, follow=True)
        self.assertContains(repeat, "was resolved as completed when you first sent this form")
        self.assertContains(self.client.post(url, {**COMPLETED, "body": "8"}), SAVED_EARLIER.format("completed"))
        self.client.force_login(User.objects.create_superuser("bob"))
        self.assertContains(self.client.post(url, COMPLETED), NOT_SAVED)
        assert audit_log() == [("ada", "completed")]

    def test_repeated_form_shows_what_a_retry_has_done_since(self) -> None:
        retries = [
            (lose, "now has an unknown outcome"),
            (start, "is still running"),
            (lambda key: record_error(key, "1 hour"), "now has a recorded 500"),
        ]
        for retry, state in retries:
            key = str(uuid4())
            url = f"{lose(key)}failed/"
            self.client.post(url, FAILED, follow=True)
            retry(key)
            page = self.client.post(url, FAILED, follow=True)
            self.assertContains(page, SAVED_EARLIER.format("failed"))
            self.assertContains(page, state)

    def test_resumable_operation_cannot_become_failed(self) -> None:
        sql("UPDATE oncekey.idempotency_keys SET first_token = gen_random_uuid()")
        page = self.client.post(f"{self.url}failed/?q=7", FAILED)
        self.assertContains(page, "Nothing was changed, because the operation is resumable")
        self.assertContains(page, 'href="../completed/?q=7"')
        assert audit_log() == []
        self.client.post(f"{self.url}completed/", {**COMPLETED, "status": "409"})
        assert audit_log() == [("ada", "completed")]

    def test_rejected_form_that_is_sent_again_does_not_deny_its_correction(self) -> None:
        url = f"{self.url}completed/"
        rejected_forms = [{**COMPLETED, "body": "{"}, {**COMPLETED, "headers": "Content-Type: text/plain\nLink: é"}]
        for form in rejected_forms:
            self.assertContains(self.client.post(url, form), "Nothing was changed")
        self.client.post(f"{self.url}failed/", FAILED)
        lose("secret-key")  # A retry has changed the record since, which does not undo the resolution.
        for form in rejected_forms:
            page = self.client.post(url, form)
            self.assertContains(page, SAVED_EARLIER.format("failed"))
            self.assertNotContains(page, NOT_SAVED)
        self.client.force_login(User.objects.create_superuser("bob"))
        for form in rejected_forms:
            self.assertContains(self.client.post(url, form), NOT_SAVED)
        assert audit_log() == [("ada", "failed")]

    def test_audit_command_names_the_operation_if_the_page_is_about_one(self) -> None:
        store = "postgres://{user}@{host}:{port}/".format(**parameters) + database["NAME"]
        operation_id = id_of(self.url)
        for page, expected in [
            (self.client.get(f"{self.url}failed/"), [operation_id]),
            (self.client.post(f"{self.url}failed/", FAILED, follow=True), []),
            (self.client.get(f"{self.url}failed/"), [operation_id]),
            (self.client.get(LIST, {"q": f"ID: {operation_id.upper()}"}), [operation_id]),
            (self.client.get(LIST, {"q": "7", "status": "5xx"}), []),
        ]:
            [(*start, url, namespace)] = commands(page)
            assert (start, namespace) == (["audit", *expected, "--store"], "--namespace=shop")
            assert url.partition("?")[0] == store

    def test_database_error_keeps_the_form_and_claims_no_result(self) -> None:
        sql("ALTER TABLE oncekey.idempotency_keys RENAME TO gone")
        listing = self.client.get(LIST)
        self.assertContains(listing, "cannot be listed. ProgrammingError")
        self.assertNotContains(listing, "No operation")
        self.assertContains(self.client.get(f"{self.url}completed/"), "cannot be read")
        form = self.client.post(f"{self.url}completed/", COMPLETED)
        self.assertContains(form, "may or may not have been saved")
        self.assertContains(form, 'value="no such order"')

    def test_response_is_stored_as_it_was_typed(self) -> None:
        for key, headers, body, expected_headers in [
            ("spaces", "Content-Type: text/csv", " é\n", {"content-type": "text/csv"}),
            ("empty", "", "", {}),
        ]:
            self.client.post(f"{lose(key)}completed/", {**COMPLETED, "headers": headers, "body": body})
            claim = "oncekey.claim('7', %s, sha256(''), namespace => 'shop')"
            [(stored_headers, stored_body)] = sql(f"SELECT headers::text, convert_from(body, 'UTF8') FROM {claim}", key)
            assert (json.loads(stored_headers), stored_body) == (expected_headers, body)

    def test_retry_gets_every_line_of_a_header(self) -> None:
        retry = self.retry(1, "Link: </a>; rel=next\nX-Other: 1\nlink: </b>; rel=last", "")
        assert (retry["Link"], retry.get("Content-Type")) == ("</a>; rel=next, </b>; rel=last", None)

    def test_retry_gets_the_body_in_its_charset(self) -> None:
        for order, (parameter, body, expected) in enumerate(
            [
                ("charset=iso-8859-1", "é", b"\xe9"),
                ('format=flowed; Charset="UTF-16LE"', "é", b"\xe9\0"),
                ("charset=utf8mb4", "e", b"e"),
                ("format=flowed", "é", b"\xc3\xa9"),
            ]
        ):
            assert self.retry(order, f"Content-Type: text/plain; {parameter}", body).content == expected

    def test_resolution_records_the_response_and_who_acted(self) -> None:
        form = {
            **COMPLETED,
            "headers": "Location: https://shop.test/7\r\n\r\nContent-Type: text/plain",
            "body": "a\r\nb",
        }
        self.assertContains(self.client.post(f"{self.url}completed/", form, follow=True), "Retries get your response")
        claim = "oncekey.claim('7', 'secret-key', sha256(''), namespace => 'shop')"
        replay = sql(f"SELECT status, headers ->> 'location', convert_from(body, 'UTF8') FROM {claim}")
        assert (replay, audit_log()) == ([(201, "https://shop.test/7", "a\nb")], [("ada", "completed")])

    def error_links(self, path: str) -> list[str]:
        return self.links(q=path, status="5xx")

    def test_recorded_error_is_listed_on_request_and_resolved_as_it_was_seen(self) -> None:
        record_error("charged", "1 hour")
        self.assertNotContains(self.client.get(LIST), "/charged")
        self.assertContains(self.client.get(LIST), "Recorded 5xx were not searched")
        completed, failed = self.error_links("/charged")
        self.assertContains(self.client.get(failed), "If you have refunded")
        still_an_error = {**COMPLETED, "status": "500"}
        self.assertContains(self.client.post(completed, still_an_error, follow=True), "Retries get your response")
        self.assertContains(self.client.post(failed, FAILED), SAVED_EARLIER.format("completed"))
        self.assertContains(self.client.post(self.error_links("/charged")[1], FAILED, follow=True), "retry executes it")
        assert audit_log() == [("ada", "completed"), ("ada", "failed")]

    def test_committed_error_cannot_become_failed(self) -> None:
        record_error("committed", None)
        [completed] = self.error_links("/committed")
        refused = self.client.post(completed.replace("/completed/", "/failed/"), FAILED)
        self.assertContains(refused, "a retry would repeat those writes")
        assert audit_log() == []

    def test_only_a_valid_confirmed_post_resolves(self) -> None:
        self.assertContains(self.client.get(f"{self.url}failed/", FAILED), "it happens twice")
        for change, message in [
            ({"is_confirmed": ""}, "This field is required"),
            ({"reason": " "}, "This field is required"),
            ({"status": "99"}, "greater than or equal to 200"),
            ({"body": "{id: 7}"}, "the body is not"),
            ({"headers": "Location"}, "Name: value"),
            ({"headers": "Content-Type: text/plain\na b: c"}, "invalid header"),
            ({"headers": "Content-Type: text/plain\nLink: a\u2028b: c"}, "is not ASCII"),
            ({"headers": "Content-Type: text/plain\nSet-Cookie: a=b"}, "Remove Set-Cookie"),
            ({"headers": "Content-Type: text/plain\nContent-Encoding: gzip"}, "Remove Set-Cookie and Content-Encoding"),
            ({"headers": ""}, "needs a Content-Type"),
            ({"body": "[NaN]"}, "the body is not"),
            ({"body": "[" * 100_000 + "]" * 100_000}, "nested too deeply"),
            ({"headers": "Content-Type: text/plain; charset=iso-8859-1", "body": "€"}, "has characters that"),
            ({"headers": "Content-Type: text/plain; charset=hex", "body": "é"}, "is unknown"),
            ({"headers": "Content-Type: text/plain\nContent-Type: text/csv"}, "only one Content-Type"),
            ({"headers": "Content-Type: application/json\nCONTENT-type : a/b", "body": "a"}, "only one Content-Type"),
            ({"headers": "Content-Type: text/plain\nLocation: /a\nlocation: /b"}, "only one Location"),
            ({"status": "204"}, "has no body"),
        ]:
            page = self.client.post(f"{self.url}completed/", {**COMPLETED, **change}).content.decode()
            assert message in page.partition('id="consequence"')[0], change
        self.assertContains(self.client.post(f"{self.url}failed/", {"reason": "none"}), "This field is required")
        assert audit_log() == []

    def test_post_needs_the_csrf_token(self) -> None:
        client = Client(enforce_csrf_checks=True)
        client.force_login(User.objects.get())
        page = client.get(f"{self.url}failed/").content.decode()
        assert client.post(f"{self.url}failed/", FAILED).status_code == 403
        token = re.findall(r'name="csrfmiddlewaretoken" value="(\w+)"', page)[-1]
        assert client.post(f"{self.url}failed/", {**FAILED, "csrfmiddlewaretoken": token}).status_code == 302
        assert audit_log() == [("ada", "failed")]

    def test_stale_page_changes_nothing_and_says_so(self) -> None:
        [listed] = oncekey.list_unknown(connection)
        assert oncekey.resolve(connection, listed, "failed", reason="no such order", operator="bob")
        lose("secret-key")
        self.assertContains(self.client.post(f"{self.url}failed/", FAILED), NOT_SAVED)
        # The later attempt can also begin between the view's two statements.
        with mock.patch("oncekey.django.admin._find", return_value=listed):
            self.assertContains(self.client.post(f"{self.url}failed/", FAILED), NOT_SAVED)
        assert audit_log() == [("bob", "failed")]

    def test_outdated_form_shows_the_present_state(self) -> None:
        def assert_state(state: str) -> None:
            for page in (
                self.client.get(f"{self.url}completed/"),
                self.client.post(f"{self.url}completed/", COMPLETED),
            ):
                self.assertContains(page, state)
                self.assertContains(page, f"oncekey records audit {id_of(self.url)} --store")
                assert (NOT_SAVED.encode() in page.content) == (page.request["REQUEST_METHOD"] == "POST")

        oncekey.resolve(connection, *oncekey.list_unknown(connection), "failed", reason="no such order")
        assert_state("has failed. The next retry")
        start("secret-key")
        assert_state("is still running")
        sql("UPDATE oncekey.idempotency_keys SET deadline = now() WHERE id = %s", id_of(self.url))
        assert_state("now has an unknown outcome")
        self.client.post(self.links()[0], {**COMPLETED, "status": "503"})
        assert_state("now has a recorded 503")
        self.client.post(self.links(status="5xx")[0], COMPLETED)
        assert_state("which has the status 201")
        sql("UPDATE oncekey.idempotency_keys SET expires_at = now()")
        assert_state("has expired. The next retry")
        sql("DELETE FROM oncekey.idempotency_keys")
        assert_state("no longer has a record")

    def test_form_is_stale_once_the_attempt_reports_another_cause(self) -> None:
        def open_form() -> dict[str, str]:
            page = self.client.get(f"{self.url}failed/").content.decode()
            return FAILED | dict(re.findall(r'type="hidden" name="(\w+)" value="([^"]*)"', page))

        form = open_form()
        claim = "'lease:' || id || ':' || encode(token, 'hex')::uuid"
        finish = f"oncekey.finish({claim}, 'unknown', NULL, NULL, NULL, 'upstream status 502')"
        assert sql(f"SELECT {finish} FROM oncekey.idempotency_keys") == [(True,)]
        self.assertContains(self.client.post(f"{self.url}failed/", form), NOT_SAVED)
        self.assertContains(self.client.post(f"{self.url}failed/", open_form(), follow=True), "retry executes it")

    @override_settings(AUTHENTICATION_BACKENDS=["django.contrib.auth.backends.AllowAllUsersModelBackend"])
    def test_nobody_but_an_active_superuser_gets_in(self) -> None:
        staff = User.objects.create(username="staff", is_staff=True)
        staff.user_permissions.set(Permission.objects.all())
        inactive = User.objects.create_superuser("inactive", is_active=False)
        for user in (None, User.objects.create(username="customer"), staff, inactive):
            client = Client()
            if user is not None:
                client.force_login(user)
            for site in ("/admin/", "/open/"):
                assert b"unknownoperation" not in client.get(site).content
                for url in (LIST, f"{self.url}failed/", f"{self.url}completed/"):
                    for send in (client.get, client.post):
                        response = send(url.replace("/admin/", site), COMPLETED)
                        assert response.status_code == 403 or response.url.startswith("/admin/login/"), (user, url)
        assert audit_log() == []

    def test_page_works_on_another_site(self) -> None:
        url = f"{self.url}failed/".replace("/admin/", "/open/")
        self.assertContains(self.client.get(LIST.replace("/admin/", "/open/")), url)
        self.assertRedirects(self.client.post(url, FAILED), LIST.replace("/admin/", "/open/"))

    def test_views_of_a_model_do_not_exist(self) -> None:
        for ending in ("add/", "1/change/", "1/delete/", "1/history/"):
            assert self.client.get(LIST + ending).status_code == 404

    def test_paths_that_cover_the_admin(self) -> None:
        covering = {
            **settings.ONCEKEY,
            "PATHS": ["/"],
            "SCOPE": "oncekey.django.authenticated_user",
            "MODE": "at_most_once",
        }
        with override_settings(ONCEKEY=covering):
            self.assertContains(self.client.get(f"{self.url}failed/"), 'Add "/admin/" to ONCEKEY["EXEMPT_PATHS"]')
            assert self.client.post(f"{self.url}failed/", FAILED).status_code == 400
        for number, fix in enumerate([{"EXEMPT_PATHS": ["/admin/"]}, {"REQUIRE_KEY": False}]):
            url = f"{lose(str(number))}failed/"
            with override_settings(ONCEKEY=covering | fix):
                self.assertNotContains(self.client.get(url), "EXEMPT_PATHS")
                self.assertContains(self.client.post(url, FAILED, follow=True), "The next retry executes it")

    def test_missing_schema_is_explained(self) -> None:
        with override_settings(ONCEKEY={**settings.ONCEKEY, "SCHEMA": "other"}):
            self.assertContains(self.client.get(LIST), "the schema other is missing")


class Commit(unittest.TestCase):
    """Tests that need real commits, and therefore clean up by hand."""

    def setUp(self) -> None:
        self.addCleanup(sql, "TRUNCATE oncekey.idempotency_keys, oncekey.idempotency_audit, auth_user CASCADE")
        self.user, self.url = User.objects.create_superuser("ada"), f"{lose('secret-key')}failed/"

    def signed_in(self) -> Client:
        client = Client(raise_request_exception=False)
        client.force_login(self.user)
        return client

    def test_failed_commit_is_not_reported_as_a_success(self) -> None:
        # A deferred constraint fails only at the commit.
        sql("CREATE TABLE nothing (id uuid PRIMARY KEY)")
        self.addCleanup(sql, "DROP TABLE nothing CASCADE")
        sql("ALTER TABLE oncekey.idempotency_audit ADD FOREIGN KEY (id) REFERENCES nothing INITIALLY DEFERRED")
        client = self.signed_in()
        response = client.post(self.url, FAILED)
        assert b"is resolved" not in client.get(LIST).content
        assert b"may or may not have been saved" in response.content

    def test_audit_command_is_quoted_and_has_no_secret(self) -> None:
        role = f"o'n <b>$(id)@{uuid4().hex}"
        sql(f'CREATE ROLE "{role}" LOGIN SUPERUSER')
        self.addCleanup(sql, f'DROP ROLE "{role}"')
        tls = {"sslmode": "allow", "sslrootcert": "/a b/ca.pem", "sslpassword": "hunter2"}
        with mock.patch.dict(parameters, user=role, password="hunter2", **tls), closing(connections["default"]):
            connection.close()
            page = self.signed_in().get(LIST)
        store = f"postgres://{quote(role)}@{parameters['host']}:{parameters['port']}/{database['NAME']}"
        store += "?sslmode=allow&sslrootcert=/a%20b/ca.pem"
        assert f"oncekey records audit --store '{store}' --namespace=shop<" in unescape(page.content.decode())
        assert b"hunter2" not in page.content

    def test_overlapping_repeats_both_get_the_result(self) -> None:
        def send(client: Client) -> bytes:
            with closing(connections["default"]):
                return client.post(self.url, FAILED, follow=True).content

        clients = [self.signed_in(), self.signed_in()]
        patient = {**settings.ONCEKEY, "DUPLICATE_WAIT": timedelta(minutes=1)}
        with override_settings(ONCEKEY=patient), ThreadPoolExecutor(2) as threads, transaction.atomic():
            sql("SELECT FROM oncekey.idempotency_keys FOR UPDATE")
            pages = threads.map(send, clients)
            wait_until("the repeat to wait", lambda: REGISTRY.get_sample_value("oncekey_waiters"))
        assert [b"resolved as failed" in page for page in pages] == [True, True]
        assert audit_log() == [("ada", "failed")]


if __name__ == "__main__":
    call_command("migrate", verbosity=0)
    if len(sys.argv) > 1:
        for name in ("root", "ada"):
            User.objects.create_superuser(name, password="secret")
        call_command("runserver", sys.argv[1], use_reloader=False, insecure_serving=True)
    else:
        unittest.main()
