"""Echoes a large body in each mode. The query's `ending` is a status to return, or `raise` or `stream`."""

import json
import os
from typing import Any

import django
import memory
from django.conf import settings
from django.core.exceptions import BadRequest
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse, JsonResponse, StreamingHttpResponse
from django.urls import path
from psycopg.conninfo import conninfo_to_dict

options = conninfo_to_dict(os.environ["DATABASE_URL"])
settings.configure(
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["*"],
    INSTALLED_APPS=["oncekey.django"],
    MIDDLEWARE=["oncekey.django.IdempotencyMiddleware"],
    DATABASES={
        "default": {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}
    },
)
django.setup()

from oncekey.django import idempotent  # noqa: E402


def echo(request: Any) -> Any:
    text, ending = json.loads(request.body)["text"], request.GET["ending"]
    if ending == "raise":
        raise BadRequest
    return StreamingHttpResponse([text]) if ending == "stream" else HttpResponse(text, status=int(ending))


urlpatterns = [
    path("at-most-once", idempotent(mode="at_most_once", scope=lambda request: "alice")(echo)),
    path("transactional", idempotent(mode="transactional", scope=lambda request: "alice")(echo)),
    path("report", lambda request: JsonResponse(memory.report())),
]
wsgi = get_wsgi_application()
