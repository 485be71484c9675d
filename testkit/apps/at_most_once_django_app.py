"""The Django example's `POST /orders` as an at-most-once route."""

import os
from datetime import timedelta

# This import sets Django up, so it comes first.
from shop.wsgi import application as app  # noqa: F401

from django.conf import settings
from django.http import HttpResponse
from django.urls import path
from prometheus_client import CONTENT_TYPE_LATEST, generate_latest

from oncekey.django import ViewOptions
from shop.views import OrderViewSet

LEASE = timedelta(seconds=int(os.environ.get("LEASE_SECONDS", "300")))


class AtMostOnceOrderViewSet(OrderViewSet):
    idempotency_options = ViewOptions(mode="at_most_once", lease=LEASE)


settings.ROOT_URLCONF = __name__
urlpatterns = [
    path("orders", AtMostOnceOrderViewSet.as_view({"post": "create"})),
    path("metrics", lambda request: HttpResponse(generate_latest(), content_type=CONTENT_TYPE_LATEST)),
]
