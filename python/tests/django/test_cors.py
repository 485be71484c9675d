"""The system check for django-cors-headers, compared with that package's responses to a preflight."""

import json
from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.processes import run

SITE = """
import django_host
from django.core.checks import run_checks
from django.test import Client, override_settings
from django.urls import path
from oncekey.django import idempotent

def cors_warnings():
    return [each for each in run_checks() if each.id == "oncekey.W007"]

def preflight(name):
    headers = {"Origin": "https://shop.example", "Access-Control-Request-Method": "POST"}
    response = Client().options("/listed", headers={**headers, "Access-Control-Request-Headers": name})
    assert response.status_code == 200
    return set(response.get("Access-Control-Allow-Headers", "").lower().split(", "))
"""
CORS = {"MIDDLEWARE": ["corsheaders.middleware.CorsMiddleware"], "CORS_ALLOWED_ORIGINS": ["https://shop.example"]}


def run_site(database: Database, settings: dict[str, Any], script: str) -> None:
    run(SITE + script, database, SETTINGS=json.dumps({"INSTALLED_APPS": ["corsheaders"], **settings}))


@pytest.mark.parametrize("settings", [{}, {"CORS_ALLOW_HEADERS": ["content-type", "x-shop"]}], ids=["default", "own"])
def test_preflight_allows_the_key_after_following_the_hint(database: Database, settings: dict[str, Any]) -> None:
    script = """
before = preflight("idempotency-key")
assert "content-type" in before and "idempotency-key" not in before
(warning,) = cors_warnings()
assert not warning.is_serious()
cure = {}
exec(warning.hint.partition("set:")[2], {}, cure)
with override_settings(**cure):
    assert preflight("idempotency-key") == before | {"idempotency-key"}
    response = Client().get("/missing", headers={"Origin": "https://shop.example"})
    assert "Oncekey-Operation-Id" in response["Access-Control-Expose-Headers"]
    assert cors_warnings() == []
"""
    run_site(database, CORS | settings, script)


def test_check_warns_only_if_an_allowed_origin_cannot_send_the_key(database: Database) -> None:
    script = """
from corsheaders.signals import check_request_enabled

own_header = {**django_host.settings.ONCEKEY, "KEY_HEADER": "X-Request-Key"}
for settings, missing in [
    ({"CORS_ALLOW_HEADERS": ["Idempotency-Key"]}, None),
    ({"CORS_ALLOW_HEADERS": ["accept, idempotency-key"]}, None),
    ({"CORS_ALLOW_HEADERS": ["x-idempotency-key"]}, "idempotency-key"),
    ({"CORS_ALLOW_HEADERS": []}, "idempotency-key"),
    ({"CORS_ALLOW_HEADERS": ["*"]}, None),
    ({"CORS_ALLOW_HEADERS": None}, None),
    ({"CORS_ALLOW_HEADERS": "*", "CORS_ALLOW_CREDENTIALS": True}, "idempotency-key"),
    ({"CORS_ALLOW_HEADERS": [("accept",), "idempotency-key"]}, None),
    ({"CORS_EXPOSE_HEADERS": None}, None),
    ({"CORS_ALLOW_HEADERS": ["*"], "CORS_ALLOW_CREDENTIALS": True}, "idempotency-key"),
    ({"CORS_ALLOW_HEADERS": ["idempotency-key"], "ONCEKEY": own_header}, "x-request-key"),
    ({"CORS_ALLOW_HEADERS": ["x-request-key"], "ONCEKEY": own_header}, None),
    ({"MIDDLEWARE": ["oncekey.django.IdempotencyMiddleware"]}, None),
    ({"CORS_ALLOWED_ORIGINS": []}, None),
    ({"CORS_ALLOWED_ORIGINS": [], "CORS_ALLOW_ALL_ORIGINS": True}, "idempotency-key"),
    ({"CORS_ALLOWED_ORIGINS": [], "CORS_ORIGIN_ALLOW_ALL": True}, "idempotency-key"),
    ({"CORS_ALLOWED_ORIGINS": [], "CORS_ALLOWED_ORIGIN_REGEXES": ["https://shop"]}, "idempotency-key"),
]:
    with override_settings(**settings):
        assert [f"allow {missing}," in each.msg for each in cors_warnings()] == ([True] if missing else []), settings

check_request_enabled.connect(lambda **_: True, weak=False)
with override_settings(CORS_ALLOWED_ORIGINS=[]):
    assert len(cors_warnings()) == 1
"""
    run_site(database, CORS, script)


def test_check_asks_only_for_the_headers_that_views_read(database: Database) -> None:
    script = """
for sources, missing in [(["form:key"], None), (["header:X-Order", "query:line"], "x-order")]:
    view = idempotent(mode="transactional", scope=lambda request: "alice", key_from=sources)(django_host.deposit)
    django_host.urlpatterns[:] = [path("order", view)]
    with override_settings(ONCEKEY={}):
        assert [f"allow {missing}," in each.msg for each in cors_warnings()] == ([True] if missing else []), sources
"""
    run_site(database, CORS, script)
