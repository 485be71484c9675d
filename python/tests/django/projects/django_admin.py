"""A project with Django's admin, and the tests of oncekey's page in it. It needs an empty database.

Without arguments, it runs the tests. With a port, it serves the admin for the browser test, with the superuser `root`.
"""

import os
import re
import sys
import unittest
from typing import Any
from unittest import mock
from uuid import uuid4

import django
from django.conf import settings
from django.core.management import call_command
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
    ONCEKEY={"NAMESPACE": "shop", "SWEEP_INTERVAL": None},
)
django.setup()

from django.contrib import admin  # noqa: E402
from django.contrib.auth.models import Permission, User  # noqa: E402
from django.core.checks import run_checks  # noqa: E402
from django.db import connection  # noqa: E402
from django.test import Client, TestCase, override_settings  # noqa: E402
from django.urls import path  # noqa: E402

import oncekey  # noqa: E402
from oncekey.django.admin import UnknownOperation, UnknownOperationAdmin  # noqa: E402


class OpenSite(admin.AdminSite):
    """Lets anyone in, so that only the page's own check applies."""

    def has_permission(self, request: Any) -> bool:
        return True


open_site = OpenSite(name="open")
open_site.register(UnknownOperation, UnknownOperationAdmin)
urlpatterns = [path("admin/", admin.site.urls), path("open/", open_site.urls)]

LIST = "/admin/oncekey/unknownoperation/"
FAILED = {"reason": "no such order", "is_confirmed": "on"}
COMPLETED = {**FAILED, "status": "201", "headers": "Content-Type: application/json", "body": '{"id": 7}'}


def sql(statement: str, *parameters: object) -> list[Any]:
    with connection.cursor() as cursor:
        cursor.execute(statement, parameters)
        return cursor.fetchall() if cursor.description else []


def lose(key: str, path: str = "/payments", namespace: str = "shop") -> str:
    """Leaves the record of a request whose process has died. Returns the start of the URLs that resolve it."""
    claim = "oncekey.claim('7', %s, sha256(''), namespace => %s, method => 'POST', path => %s, lease => '1 hour')"
    [(operation_id,)] = sql(f"SELECT operation_id FROM {claim}", key, namespace, path)
    end_lease = "UPDATE oncekey.idempotency_keys SET deadline = now() WHERE id = %s RETURNING claim_no"
    return f"{LIST}{operation_id}/{sql(end_lease, operation_id)[0][0]}/"


def record_error(key: str, lease: str | None) -> None:
    """Leaves a recorded 500. An in-transaction claim commits with the application's rows."""
    claim = "oncekey.claim('7', %s, sha256(''), namespace => 'shop', path => %s, lease => %s::interval, token => %s)"
    token = uuid4()
    [(operation_id,)] = sql(f"SELECT operation_id FROM {claim}", key, f"/{key}", lease, token)
    sql("SELECT oncekey._complete_raw(%s, %s, 500, '', '')", operation_id, token if lease else None)


def audit_log() -> list[tuple[str, str]]:
    return sql("SELECT entry #>> '{operator,name}', entry #>> '{change,after}' FROM oncekey.idempotency_audit")


class Page(TestCase):
    def setUp(self) -> None:
        self.client.force_login(User.objects.create_superuser("ada"))
        self.url = lose("secret-key")

    def test_project_needs_no_migration_and_gets_no_permissions(self) -> None:
        assert run_checks() == []
        call_command("makemigrations", "oncekey", check=True, dry_run=True, verbosity=0)
        assert not Permission.objects.filter(content_type__app_label="oncekey").exists()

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
        self.assertContains(self.client.get(LIST, {"page": "2"}), last)
        found = self.client.get(LIST, {"q": f" {last.split('/')[-3]} "})
        self.assertContains(found, last)
        self.assertNotContains(found, self.url)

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
        page = self.client.get(LIST, {"q": path, "status": "5xx"}).content.decode()
        return re.findall(r'href="([^"]+/(?:completed|failed)/)"', page)

    def test_recorded_error_is_listed_on_request_and_resolved_as_it_was_seen(self) -> None:
        record_error("charged", "1 hour")
        self.assertNotContains(self.client.get(LIST), "/charged")
        completed, failed = self.error_links("/charged")
        self.assertContains(self.client.get(failed), "If you have refunded")
        self.assertContains(self.client.get(failed), "On a resumable route, first undo")
        still_an_error = {**COMPLETED, "status": "500"}
        self.assertContains(self.client.post(completed, still_an_error, follow=True), "Retries get your response")
        self.assertContains(self.client.post(failed, FAILED, follow=True), "Nothing was changed")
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
            ({"headers": "a b: c"}, "Nothing was changed"),
        ]:
            self.assertContains(self.client.post(f"{self.url}completed/", {**COMPLETED, **change}), message)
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
        for send in (self.client.get, self.client.post):
            self.assertContains(send(f"{self.url}failed/", FAILED, follow=True), "Nothing was changed")
        # The later attempt can also begin between the view's two statements.
        with mock.patch("oncekey.list_unknown", return_value=[listed]):
            self.assertContains(self.client.post(f"{self.url}failed/", FAILED, follow=True), "Nothing was changed")
        assert audit_log() == [("bob", "failed")]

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


if __name__ == "__main__":
    call_command("migrate", verbosity=0)
    if len(sys.argv) > 1:
        User.objects.create_superuser("root", password="secret")
        call_command("runserver", sys.argv[1], use_reloader=False, insecure_serving=True)
    else:
        unittest.main()
