"""A Django view that calls the guide's `queue_receipt`. As a program, it is `manage.py`."""

import sys

import django
from django.apps import apps
from django.conf import settings
from django.core.handlers.wsgi import WSGIHandler
from django.core.management import call_command, execute_from_command_line
from django.db import connection
from django.http import HttpRequest, HttpResponse
from django.urls import path
from jobs_context import DATABASE_URL, QUEUE, run_samples
from psycopg.conninfo import conninfo_to_dict

parameters = conninfo_to_dict(DATABASE_URL)
database = {"ENGINE": "django.db.backends.postgresql", "NAME": parameters.pop("dbname"), "OPTIONS": parameters}
settings.configure(
    ROOT_URLCONF=__name__,
    SECRET_KEY="test",
    ALLOWED_HOSTS=["*"],
    USE_TZ=True,
    DATABASES={"default": database},
    INSTALLED_APPS=["oncekey.django", __name__ if QUEUE == "celery" else "procrastinate.contrib.django"],
    MIDDLEWARE=["oncekey.django.IdempotencyMiddleware"],
)
django.setup()

from oncekey.django import idempotent  # noqa: E402

if QUEUE == "procrastinate":
    from procrastinate.contrib.django import app as queue  # noqa: F401
run_samples(globals())


@idempotent(mode="transactional", scope=lambda request: "alice")
def create_order(request: HttpRequest) -> HttpResponse:
    with connection.cursor() as cursor:
        cursor.execute("INSERT INTO orders DEFAULT VALUES RETURNING id")
        (order_id,) = cursor.fetchone()
    queue_receipt(order_id)  # noqa: F821
    return HttpResponse(str(order_id), status=503 if "X-Fail" in request.headers else 200)


def install(request: HttpRequest) -> HttpResponse:
    if QUEUE == "procrastinate":
        call_command("migrate", "procrastinate")
    else:
        with connection.schema_editor() as editor:
            editor.create_model(apps.get_model(__name__, "DueReceipt"))
    return HttpResponse()


urlpatterns = [path("orders", create_order), path("install", install), path("health", lambda request: HttpResponse())]
application = WSGIHandler()

if __name__ == "__main__":
    execute_from_command_line(sys.argv)
