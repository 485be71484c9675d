"""A view that queues the job of `examples/jobs`, and can then fail. The example's own view is under `/example`."""

from shop.wsgi import application  # noqa: F401

# isort: split
# Django is now set up, so the example's models can be imported.
from django.conf import settings
from django.http import HttpRequest, HttpResponse
from django.urls import include, path

from oncekey.django import idempotent
from shop.models import Order
from shop.views import queue_receipt


@idempotent(mode="transactional", scope=lambda request: "alice")
def create_order(request: HttpRequest) -> HttpResponse:
    order = Order.objects.create(account_id="alice")
    queue_receipt(order.id)
    return HttpResponse(str(order.id), status=503 if "X-Fail" in request.headers else 200)


settings.ROOT_URLCONF = __name__
urlpatterns = [
    path("orders", create_order),
    path("example/", include("shop.urls")),
    path("health", lambda request: HttpResponse()),
]
