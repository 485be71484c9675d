"""Which of oncekey's responses Django mails to `ADMINS` (protocol rule W2)."""

import pytest

from tests.support.harness import Database
from tests.support.processes import run

# For a problem that only a duplicate gets, the view sends its own request again from another thread.
SCRIPT = """
import asyncio, logging, os
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import django
from django.conf import settings
from django.core import mail
from django.db import connection
from django.http import HttpResponse
from django.test import AsyncClient, Client
from django.urls import path
from psycopg.conninfo import conninfo_to_dict

options = conninfo_to_dict(os.environ["DATABASE_URL"])
database = {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}
problem = os.environ["PROBLEM"]
needs_duplicate = problem in ("in-progress", "overloaded")
settings.configure(
    ROOT_URLCONF=__name__,
    SECRET_KEY="test",
    ALLOWED_HOSTS=["*"],
    ADMINS=["admin@shop.example"] if django.VERSION >= (6, 0) else [("Admin", "admin@shop.example")],
    EMAIL_BACKEND="django.core.mail.backends.locmem.EmailBackend",
    INSTALLED_APPS=["oncekey.django"],
    MIDDLEWARE=["__main__.reformat_errors", "oncekey.django.IdempotencyMiddleware"],
    DATABASES={"default": database},
    ONCEKEY={"DUPLICATE_WAIT": timedelta(seconds=problem == "overloaded"), "MAX_WAITERS_PER_KEY": 0},
)
django.setup()
from oncekey.django import idempotent

mail.outbox, levels, responses = [], [], []
handler = logging.Handler()
handler.emit = lambda record: levels.append(record.levelname)
logging.getLogger("django.request").addHandler(handler)

def reformat_errors(get_response):
    def middleware(request):
        response = get_response(request)
        if "Oncekey-Problem" in response:
            return HttpResponse(response["Oncekey-Problem"], status=response.status_code)
        return response

    return middleware

def post(interface):
    arguments = {"path": "/", "data": {"card": "4242"}, "headers": {"Idempotency-Key": "key"}}
    is_async = interface == "asgi"
    responses.append(asyncio.run(AsyncClient().post(**arguments)) if is_async else Client().post(**arguments))

@idempotent(scope=lambda request: "alice", mode="transactional")
def view(request):
    if needs_duplicate:
        ThreadPoolExecutor().submit(post, os.environ["INTERFACE"]).result()
    return HttpResponse()

urlpatterns = [path("", view)]
post("wsgi" if needs_duplicate else os.environ["INTERFACE"])
found = responses[0].status_code, responses[0].content.decode(), levels, len(mail.outbox)
expected = (503, problem, ["ERROR"], 1) if problem == "store-unavailable" else (503, problem, ["WARNING"], 0)
assert found == expected, found
"""

FAIL_THE_COMMIT = """
CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE {}; END $$;
CREATE CONSTRAINT TRIGGER fail AFTER INSERT ON oncekey.idempotency_keys INITIALLY DEFERRED
    FOR EACH ROW EXECUTE FUNCTION fail()
"""

CONDITIONS = {"not-committed": "serialization_failure", "store-unavailable": "admin_shutdown"}


@pytest.mark.parametrize("interface", ["wsgi", "asgi"])
@pytest.mark.parametrize("problem", ["in-progress", "overloaded", "not-committed", "store-unavailable"])
def test_only_an_outage_is_mailed(database: Database, interface: str, problem: str) -> None:
    if problem in CONDITIONS:
        database.execute(FAIL_THE_COMMIT.format(CONDITIONS[problem]))
    run(SCRIPT, database, PROBLEM=problem, INTERFACE=interface)
