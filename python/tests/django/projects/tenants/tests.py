"""The project's views and tests. The tests commit, and need an empty database."""

import uuid
from typing import Any
from unittest import TestCase

from django.conf import settings
from django.contrib.auth.models import Group, User
from django.core.checks import run_checks
from django.core.management import call_command
from django.db import connection
from django.http import JsonResponse
from django.test import Client, override_settings
from django.urls import path
from django_tenants.utils import schema_context

import oncekey
from oncekey.django import idempotent
from tenants.models import Domain, Tenant

TENANTS = ["acme", "globex"]


def create_group(request: Any) -> JsonResponse:
    Group.objects.create(name=f"{request.path} {uuid.uuid4()}")
    return JsonResponse({"tenant": request.tenant.schema_name, "user": request.user.pk}, status=201)


urlpatterns = [
    path("api/<name>", lambda request, name: create_group(request)),
    path("at-most-once", idempotent(mode="at_most_once")(create_group)),
    path("transactional", idempotent(mode="transactional")(create_group)),
]


def post(tenant: str, url: str) -> Any:
    """Sends the same key and body as the tenant's user 1."""
    client = Client(headers={"Host": f"{tenant}.test"})
    with schema_context(tenant):
        client.force_login(User.objects.get(pk=1))
    return client.post(url, {}, content_type="application/json", headers={"Idempotency-Key": url})


def executions(tenant: str, url: str) -> int:
    with schema_context(tenant):
        return Group.objects.filter(name__startswith=f"{url} ").count()


class Tenants(TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        with connection.schema_editor() as editor:
            editor.create_model(Tenant)
            editor.create_model(Domain)
        call_command("migrate_schemas", shared=True, verbosity=0)
        for name in TENANTS:
            tenant = Tenant(schema_name=name)
            tenant.save(verbosity=0)
            Domain.objects.create(tenant=tenant, domain=f"{name}.test")
            with schema_context(name):
                User.objects.create(username="first")

    def test_users_with_the_same_id_get_their_own_responses(self) -> None:
        assert run_checks() == []
        for url in ("/api/groups", "/at-most-once", "/transactional"):
            for replayed in (None, "true"):
                for tenant in TENANTS:
                    response = post(tenant, url)
                    assert response.json() == {"tenant": tenant, "user": 1}, url
                    assert response.get("Idempotent-Replayed") == replayed, url
            assert [executions(tenant, url) for tenant in TENANTS] == [1, 1], url

    def test_once_runs_for_each_tenant(self) -> None:
        for tenant in TENANTS * 2:
            with schema_context(tenant):
                assert oncekey.once(connection, lambda db: db.schema_name, scope="billing", key=1) == tenant

    def test_scope_without_the_tenant_gets_a_conflict_and_a_warning(self) -> None:
        with override_settings(ONCEKEY={**settings.ONCEKEY, "SCOPE": lambda request: request.user.pk}):
            assert [message.id for message in run_checks()] == ["oncekey.W002"]
            assert [post(tenant, "/api/shared").status_code for tenant in TENANTS] == [201, 409]
