"""Serves each handler of `money.py` in each mode, as `/MODE/HANDLER`."""

from datetime import timedelta

import money
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import connection
from django.http import HttpRequest, HttpResponse
from django.urls import path
from psycopg.conninfo import conninfo_to_dict

from oncekey.django import idempotent

parameters = conninfo_to_dict(money.DATABASE_URL)
database = {"ENGINE": "django.db.backends.postgresql", "NAME": parameters.pop("dbname"), "OPTIONS": parameters}
settings.configure(
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["*"],
    INSTALLED_APPS=["oncekey.django"],
    MIDDLEWARE=["oncekey.django.IdempotencyMiddleware"],
    DATABASES={"default": {**database, "CONN_MAX_AGE": None}},
    ONCEKEY={
        "SCOPE": lambda request: request.headers["X-Account"],
        "SWEEP_INTERVAL": None,
        "DUPLICATE_WAIT": timedelta(0),
    },
    LOGGING_CONFIG=None,  # Python then prints errors to stderr.
)
app = get_wsgi_application()


def view(request: HttpRequest, name: str) -> HttpResponse:
    status, headers = money.Handlers(request.headers, connection, lambda sql: connection.cursor().execute(sql)).run(
        name
    )
    return HttpResponse(status=status, headers=headers)


urlpatterns = [path("health", lambda request: HttpResponse())]
for mode in ("resumable", "at_most_once", "transactional"):
    urlpatterns.append(path(f"{mode}/<name>", idempotent(mode=mode)(view)))
