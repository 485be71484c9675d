"""The page of unknown operations under django-tenants. The test commits, and needs an empty database."""

from unittest import TestCase

from django.contrib import admin
from django.contrib.auth.models import User
from django.core.management import call_command
from django.db import connection, connections
from django.test import Client
from django.urls import path
from django_tenants.utils import schema_context

import oncekey
from tenants.models import Domain, Tenant

urlpatterns = [path("admin/", admin.site.urls)]

LIST = "/admin/oncekey/unknownoperation/"
FAILED = {"reason": "no such order", "is_confirmed": "on"}


def superuser_of(schema: str) -> Client:
    connection.set_schema_to_public()
    tenant = Tenant(schema_name=schema)
    tenant.save(verbosity=0)
    Domain.objects.create(tenant=tenant, domain=f"{schema}.test")
    client = Client(headers={"Host": f"{schema}.test"})
    with schema_context(schema):
        client.force_login(User.objects.create_superuser("root"))
    return client


class Admin(TestCase):
    def test_page_exists_only_in_the_public_schema(self) -> None:
        with connection.schema_editor() as editor:
            editor.create_model(Tenant)
            editor.create_model(Domain)
        call_command("migrate_schemas", shared=True, verbosity=0)
        records = connections["records"]
        oncekey.install_schema(records)
        with records.cursor() as cursor:
            cursor.execute("SELECT oncekey.claim('7', 'k', sha256(''), lease => '1 hour')")
            cursor.execute("UPDATE oncekey.idempotency_keys SET deadline = now()")
        [operation] = oncekey.list_unknown(records)
        url = f"{LIST}{operation.id}/{operation.claim_no}/failed/"

        tenant = superuser_of("acme")
        index = tenant.get("/admin/")
        assert (index.status_code, LIST.encode() in index.content) == (200, False)
        responses = [tenant.get(LIST), tenant.get(url), tenant.post(url, FAILED)]
        assert [response.status_code for response in responses] == [403, 403, 403]
        assert oncekey.list_unknown(records) == [operation]

        public = superuser_of("public")
        assert LIST.encode() in public.get("/admin/").content
        assert url.encode() in public.get(LIST).content
        assert public.post(url, FAILED).url == LIST
        assert oncekey.list_unknown(records) == []
