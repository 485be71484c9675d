"""A Django view on psycopg. Each thread keeps one connection. See `orders.py`."""

import hashlib
import json

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import connection, models, transaction
from django.http import HttpResponse, JsonResponse
from django.urls import path
from psycopg.conninfo import conninfo_to_dict

import orders
from oncekey.django import idempotent

CLAIM, RECORD, FIND = orders.handwritten_statements(
    "%(account)s", "%(key)s", "%(hash)s", "201", "%(location)s", "%(body)s"
)

orders.create_tables()
options = conninfo_to_dict(orders.DATABASE_URL)
settings.configure(
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["*"],
    MIDDLEWARE=[
        "django.middleware.common.CommonMiddleware",
        *(["oncekey.django.IdempotencyMiddleware"] if orders.KEYS in ("transactional", "at-most-once") else []),
    ],
    DATABASES={
        "default": {
            "ENGINE": "django.db.backends.postgresql",
            "NAME": options.pop("dbname"),
            "OPTIONS": options,
            "CONN_MAX_AGE": None,
        }
    },
    ONCEKEY={"SWEEP_INTERVAL": None, "STORE_TIMEOUT": orders.STORE_TIMEOUT},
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


def with_handwritten_keys(view):
    def protected(request):
        request_hash = hashlib.sha256(request.body).digest()
        identity = {"account": current_account(request), "key": request.headers["Idempotency-Key"]}
        with connection.cursor() as cursor:
            cursor.execute(CLAIM, {**identity, "hash": request_hash})
            if cursor.fetchone():
                response = view(request)
                cursor.execute(RECORD, {**identity, "location": response["Location"], "body": response.content})
                return response
            cursor.execute(FIND, identity)
            recorded_hash, status, location, body = cursor.fetchone()
        if recorded_hash != request_hash or status is None:
            return HttpResponse(status=409)
        headers = {"Location": location, "Idempotent-Replayed": "true"}
        return HttpResponse(body, "application/json", status, headers=headers)

    return protected


commit_order = transaction.atomic(create_order)
views = {
    "none": commit_order,
    "transactional": idempotent(mode="transactional", scope=current_account)(create_order),
    "at-most-once": idempotent(mode="at_most_once", scope=current_account)(commit_order),
    "handwritten-transactional": transaction.atomic(with_handwritten_keys(create_order)),
    "handwritten-at-most-once": with_handwritten_keys(commit_order),
}
urlpatterns = [path("orders", views[orders.KEYS]), path("pid", lambda request: HttpResponse(orders.prepare_count()))]
