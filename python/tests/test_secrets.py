"""Keys, headers, bodies and passwords stay out of error messages, and of the variables that error trackers collect."""

import dataclasses
import inspect
import json
import pkgutil
from enum import Enum
from importlib import import_module
from typing import is_typeddict

import pytest
from sqlalchemy import NullPool, create_engine, text
from sqlalchemy.orm import Session

import oncekey
from tests.support.harness import Database
from tests.support.processes import run

pytestmark = pytest.mark.ci

# What each class prints. Add a field only if it cannot hold a key, a header, a body or a password. `*` stands for all
# of a class's contents.
PRINTED = {
    "Commands": "operation_id store has_role",
    "Configuration": "alias claim_alias settings transactional_settings paths exempt_paths scope_setting",
    "Decision": "outcome commits is_conclusive cause",
    "Found": "result response claim_age lease_left first_token is_unconfirmed mismatch",
    "HiddenBytes": "*",
    "HiddenText": "*",
    "KeyUse": "operation_id id",
    "LeasedClaim": "identity token first_token started_at is_granted unanswered is_given_up",
    "ProblemError": "code detail original_status is_recoverable retry_after mismatch",
    "Settings": "*",
    "Stats": "*",
    "UnknownOperation": "id scope route method path started_at attempts cause status expires_at is_committed",
    "Write": "operation_id work size deadline",
    "_MiddlewareList": "*",
    "_Options": "*",
}


def printed_fields(cls: type) -> set[str]:
    if issubclass(cls, Enum) or is_typeddict(cls):
        return set()
    if hasattr(cls, "_fields"):
        return set(cls._fields)
    if dataclasses.is_dataclass(cls) and "__repr__" in vars(cls):
        return {field.name for field in dataclasses.fields(cls) if field.repr}
    is_container = issubclass(cls, str | bytes | tuple | list | set | dict)
    return {"*"} if is_container or vars(cls).keys() & {"__repr__", "__str__"} else set()


def check_classes() -> None:
    seen = set()
    for module in pkgutil.walk_packages(oncekey.__path__, "oncekey."):
        for name, cls in inspect.getmembers(import_module(module.name), inspect.isclass):
            if cls.__module__ == module.name or module.name == "oncekey._core":
                seen.add(name)
                allowed = set(PRINTED.get(name, "").split())
                assert "*" in allowed or printed_fields(cls) <= allowed, f"{name} prints {printed_fields(cls)}"
    assert seen >= PRINTED.keys()


def test_every_class_prints_only_reviewed_fields(database: Database) -> None:
    """It runs in another process, because some modules need Django's settings."""
    apps = [f"django.contrib.{name}" for name in ("admin", "auth", "contenttypes")]
    script = "import django_host; from tests import test_secrets; test_secrets.check_classes()"
    run(script, database, SETTINGS=json.dumps({"INSTALLED_APPS": apps}))


@pytest.mark.parametrize("failure", ["scope", "scope type", "upload", "claim", "record"])
def test_sentry_collects_no_secret_from_the_frames_of_a_django_request(database: Database, failure: str) -> None:
    script = """
import io, os, django_host, sentry_sdk
from wsgiref.util import setup_testing_defaults
from django.conf import settings
from django.http import HttpResponse
from django.test import override_settings
from django.urls import path
from sentry_sdk.integrations.django import DjangoIntegration

class Upload(io.BytesIO):
    def read(self, size):
        return 1 / 0 if failure == "upload" else super().read(size)

def scope(request):
    return 1 / 0 if failure == "scope" else object() if failure == "scope type" else "alice"

failure, events = os.environ["FAILURE"], []
options = {"integrations": [DjangoIntegration()], "auto_enabling_integrations": False}  # The others are slow to import.
sentry_sdk.init("http://key@127.0.0.1:9/1", before_send=lambda event, _: events.append(event), **options)
django_host.urlpatterns.append(path("listed/token", lambda _: HttpResponse("s3cret", headers={"Location": "/s3cret"})))
environ = {"REQUEST_METHOD": "POST", "PATH_INFO": "/listed/token", "wsgi.input": Upload(b"s3cret")}
environ |= {"CONTENT_LENGTH": "6", "HTTP_AUTHORIZATION": "Bearer s3cret", "HTTP_COOKIE": "a=s3cret"}
environ |= {"HTTP_X_KEY": "s3cret"}
setup_testing_defaults(environ)
with override_settings(ONCEKEY={**settings.ONCEKEY, "SCOPE": scope, "KEY_FROM": ["header:X-Key"]}):
    django_host.wsgi(environ, lambda *_: None).close()
frames = [frame for error in events[0]["exception"]["values"] for frame in error["stacktrace"]["frames"]]
assert any(frame["module"].startswith("oncekey") and frame["vars"] for frame in frames)
leaks = [frame["function"] for frame in frames if "s3cret" in str(frame["vars"])]
assert not leaks, leaks
"""
    database.execute(
        "CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE division_by_zero; END';"
        f"CREATE TRIGGER fail BEFORE {'INSERT' if failure == 'claim' else 'UPDATE'} ON oncekey.idempotency_keys "
        "FOR EACH ROW EXECUTE FUNCTION fail()"
    )
    run(script, database, FAILURE=failure)


@pytest.mark.parametrize("url", ["host=db password=s3cret", "mysql://shop:s3cret@db"])
def test_refused_url_is_not_quoted(url: str) -> None:
    with pytest.raises(oncekey.ConfigurationError) as error:
        oncekey.install_schema(url)
    assert "s3cret" not in str(error.value)


def test_refused_bind_is_named_without_its_password(database: Database) -> None:
    url = database.url("postgresql+psycopg") + "?password=s3cret"
    own, other = (create_engine(url, poolclass=NullPool) for _ in range(2))

    def write(db: Session) -> None:
        db.execute(text("DELETE FROM entries"), bind_arguments={"bind": other})

    with Session(own) as session, pytest.raises(oncekey.TransactionError, match=database.name) as error:
        oncekey.once(session, write, scope="a", key="b")
    assert "s3cret" not in str(error.value)
