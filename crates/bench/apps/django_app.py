"""A Django view on psycopg, under `ATOMIC_REQUESTS`. Each thread keeps one connection. See `orders.py`."""

import json

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import models
from django.http import HttpResponse, JsonResponse
from django.urls import path
from psycopg.conninfo import conninfo_to_dict

import orders
from oncekey.django import idempotent

orders.create_tables()
options = conninfo_to_dict(orders.DATABASE_URL)
settings.configure(
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["*"],
    MIDDLEWARE=[
        "django.middleware.common.CommonMiddleware",
        *(["oncekey.django.IdempotencyMiddleware"] if orders.KEYS == "oncekey" else []),
    ],
    DATABASES={
        "default": {
            "ENGINE": "django.db.backends.postgresql",
            "NAME": options.pop("dbname"),
            "OPTIONS": options,
            "ATOMIC_REQUESTS": True,
            "CONN_MAX_AGE": None,
        }
    },
    LOGGING_CONFIG=None,  # Python then prints errors to stderr.
)
app = get_wsgi_application()


class Order(models.Model):
    account_id = models.TextField()
    items = models.JSONField()
    amount = models.BigIntegerField()
    currency = models.TextField()

    class Meta:
        app_label = "shop"
        db_table = "orders"


def current_account(request):
    return request.headers["X-Account-Id"]


def create_order(request):
    fields = json.loads(request.body)
    order = Order.objects.create(account_id=current_account(request), **fields)
    return JsonResponse(
        {"order_id": order.pk, **fields, "status": "created"},
        status=201,
        headers={"Location": f"/orders/{order.pk}"},
        json_dumps_params={"separators": (",", ":")},
    )


view = idempotent(scope=current_account, transactional=True)(create_order) if orders.KEYS == "oncekey" else create_order
urlpatterns = [path("orders", view), path("health", lambda request: HttpResponse())]
