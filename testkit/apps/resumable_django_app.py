"""The Django example's `POST /orders` as a resumable route, which has one step."""

import os
from datetime import timedelta

# This import sets Django up, so it comes first.
from shop.wsgi import application as app  # noqa: F401

from django.conf import settings
from django.db import connection, transaction
from django.urls import path
from rest_framework.response import Response

import oncekey
from oncekey.django import ViewOptions
from shop.views import OrderViewSet

LEASE = timedelta(seconds=int(os.environ.get("LEASE_SECONDS", "30")))


class ResumableOrderViewSet(OrderViewSet):
    idempotency_options = ViewOptions(mode="resumable", lease=LEASE)

    def create(self, request):
        create = super().create
        return Response(oncekey.current_operation().step("order", connection, lambda _: create(request).data), 201)


place_order = transaction.non_atomic_requests(ResumableOrderViewSet.as_view({"post": "create"}))

settings.ROOT_URLCONF = __name__
urlpatterns = [path("orders", place_order)]
