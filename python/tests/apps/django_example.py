"""The Django example for `gunicorn --preload`, with its view also on an ordinary route.

That route prints a line for each execution.
"""

import os
from datetime import timedelta
from typing import Any

from django.core.management import call_command
from django.db import connections, transaction
from django.http import HttpResponse
from django.urls import path

from shop.wsgi import application  # noqa: F401

# isort: split
from oncekey.django import ViewOptions
from shop.urls import urlpatterns
from shop.views import OrderViewSet


class OrdinaryOrderViewSet(OrderViewSet):
    idempotency_options = ViewOptions(duplicate_wait=timedelta(seconds=0.1))

    def create(self, request: Any) -> Any:
        os.write(1, f"executing {request.headers['Idempotency-Key']}\n".encode())
        return super().create(request)


urlpatterns += [
    path("ordinary/orders", OrdinaryOrderViewSet.as_view({"post": "create"})),
    path("pid", transaction.non_atomic_requests(lambda request: HttpResponse(str(os.getpid())))),
    path("metrics", transaction.non_atomic_requests(lambda request: HttpResponse())),
]

call_command("migrate", verbosity=0)
connections.close_all()
