"""Builds a project from the guide's Django samples, which are its arguments after the database's URL."""

import sys
from typing import Any

import django
from django.conf import settings
from django.core.management import call_command
from django.http import HttpResponse
from django.test import Client
from django.urls import path
from psycopg.conninfo import conninfo_to_dict

url, settings_sample, *view_samples = sys.argv[1:]
parameters = conninfo_to_dict(url)
project: dict[str, Any] = {
    "INSTALLED_APPS": [f"django.contrib.{name}" for name in ("auth", "contenttypes", "sessions")],
    "MIDDLEWARE": [
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
    ],
}
exec(settings_sample, {}, project)
database = {"ENGINE": "django.db.backends.postgresql", "NAME": parameters.pop("dbname"), "OPTIONS": parameters}
settings.configure(
    ROOT_URLCONF=__name__, SECRET_KEY="test", ALLOWED_HOSTS=["*"], DATABASES={"default": database}, **project
)
django.setup()
call_command("migrate", verbosity=0)

from django.contrib.auth.decorators import login_required  # noqa: E402
from django.contrib.auth.models import Group, User  # noqa: E402
from rest_framework.serializers import ModelSerializer  # noqa: E402
from rest_framework.viewsets import ModelViewSet  # noqa: E402


class GroupSerializer(ModelSerializer):
    """Groups stand in for orders. Their names are unique, so a second execution would get 400."""

    class Meta:
        model = Group
        fields = ("name",)


views: dict[str, Any] = {"ModelViewSet": ModelViewSet, "login_required": login_required, "HttpResponse": HttpResponse}
views["__name__"] = __name__
exec("\n".join(view_samples).replace(": ...", ": return HttpResponse(status=201)"), views)
urlpatterns = [
    path("orders", views["OrderViewSet"].as_view({"post": "create"}, serializer_class=GroupSerializer)),
    path("orders/<order_id>/pay", views["pay"]),
]

client = Client()
client.force_login(User.objects.create(username="alice"))
for target in ("/orders", "/orders/1/pay"):
    for replayed in (None, "true"):
        response = client.post(target, {"name": "tea"}, headers={"Idempotency-Key": target})
        assert (response.status_code, response.get("Idempotent-Replayed")) == (201, replayed), response.content
