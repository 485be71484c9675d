"""A realistic API, with Django REST Framework and Django's usual middleware. See `orders.py`.

A request looks up its caller, is validated, reads its products, and writes an order, its lines and an event.
`NEW_CONNECTIONS` makes each request connect to PostgreSQL, as Django does by default.
"""

import hashlib
import os

import psycopg
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import connection, models, transaction
from django.http import HttpResponse
from django.urls import path
from psycopg.conninfo import conninfo_to_dict

import orders
from oncekey.django import idempotent

CLAIM, RECORD, FIND = orders.handwritten_statements(
    "%(account)s", "%(key)s", "%(hash)s", "201", "%(location)s", "%(body)s"
)

TABLES = """
    CREATE TABLE shop_account (id BIGSERIAL PRIMARY KEY, token TEXT NOT NULL UNIQUE, is_active BOOLEAN NOT NULL);
    CREATE TABLE shop_product (id BIGSERIAL PRIMARY KEY, sku TEXT NOT NULL UNIQUE, price BIGINT NOT NULL);
    CREATE TABLE shop_order (
        id BIGSERIAL PRIMARY KEY, account_id BIGINT NOT NULL REFERENCES shop_account, amount BIGINT NOT NULL,
        currency TEXT NOT NULL
    );
    CREATE TABLE shop_line (
        id BIGSERIAL PRIMARY KEY, order_id BIGINT NOT NULL REFERENCES shop_order,
        product_id BIGINT NOT NULL REFERENCES shop_product, quantity INTEGER NOT NULL, price BIGINT NOT NULL
    );
    CREATE TABLE shop_event (id BIGSERIAL PRIMARY KEY, name TEXT NOT NULL, data JSONB NOT NULL);
    CREATE INDEX ON shop_order (account_id);
    CREATE INDEX ON shop_line (order_id);
    INSERT INTO shop_account (token, is_active) SELECT 'acc-' || n, true FROM generate_series(1, 1000) AS n;
    INSERT INTO shop_product (sku, price) SELECT 'SKU-' || n, 600 FROM generate_series(1, 1000) AS n
"""

orders.create_tables()
with psycopg.connect(orders.DATABASE_URL) as setup:
    setup.execute(TABLES)
options = conninfo_to_dict(orders.DATABASE_URL)
settings.configure(
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["*"],
    SECRET_KEY="benchmark",
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes", "django.contrib.sessions"],
    MIDDLEWARE=[
        "django.middleware.security.SecurityMiddleware",
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.middleware.common.CommonMiddleware",
        "django.middleware.csrf.CsrfViewMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
        "django.contrib.messages.middleware.MessageMiddleware",
        "django.middleware.clickjacking.XFrameOptionsMiddleware",
        *(["oncekey.django.IdempotencyMiddleware"] if orders.KEYS in ("transactional", "at-most-once") else []),
    ],
    DATABASES={
        "default": {
            "ENGINE": "django.db.backends.postgresql",
            "NAME": options.pop("dbname"),
            "OPTIONS": options,
            "CONN_MAX_AGE": 0 if "NEW_CONNECTIONS" in os.environ else None,
        }
    },
    ONCEKEY={"SWEEP_INTERVAL": None, "STORE_TIMEOUT": orders.STORE_TIMEOUT},
    LOGGING_CONFIG=None,  # Python then prints errors to stderr.
)
app = get_wsgi_application()

# REST Framework reads the settings when it is imported.
from rest_framework import authentication, decorators, permissions, renderers, serializers  # noqa: E402
from rest_framework.response import Response  # noqa: E402


class Model(models.Model):
    class Meta:
        abstract = True
        app_label = "shop"


class Account(Model):
    token = models.TextField(unique=True)
    is_active = models.BooleanField()
    is_authenticated = True


class Product(Model):
    sku = models.TextField(unique=True)
    price = models.BigIntegerField()


class Order(Model):
    account = models.ForeignKey(Account, models.PROTECT)
    amount = models.BigIntegerField()
    currency = models.TextField()


class Line(Model):
    order = models.ForeignKey(Order, models.CASCADE)
    product = models.ForeignKey(Product, models.PROTECT)
    quantity = models.IntegerField()
    price = models.BigIntegerField()


class Event(Model):
    name = models.TextField()
    data = models.JSONField()


class TokenAuthentication(authentication.BaseAuthentication):
    def authenticate(self, request):
        return Account.objects.get(token=request.headers["X-Account-Id"], is_active=True), None


class ItemSerializer(serializers.Serializer):
    sku = serializers.CharField()
    qty = serializers.IntegerField(min_value=1)


class OrderSerializer(serializers.Serializer):
    items = ItemSerializer(many=True)
    amount = serializers.IntegerField(min_value=1)
    currency = serializers.ChoiceField(["EUR", "USD"])


def current_account(request):
    return str(request.user.pk)


def create_order(request):
    serializer = OrderSerializer(data=request.data)
    serializer.is_valid(raise_exception=True)
    fields = serializer.validated_data
    quantities = {item["sku"]: item["qty"] for item in fields["items"]}
    products = list(Product.objects.filter(sku__in=quantities))
    order = Order.objects.create(account=request.user, amount=fields["amount"], currency=fields["currency"])
    Line.objects.bulk_create(
        Line(order=order, product=product, quantity=quantities[product.sku], price=product.price)
        for product in products
    )
    data = {"order_id": order.pk, **serializer.data, "status": "created"}
    Event.objects.create(name="order.created", data=data)
    return Response(data, 201, headers={"Location": f"/orders/{order.pk}"})


def with_handwritten_keys(view):
    def protected(request):
        request_hash = hashlib.sha256(request.body).digest()
        identity = {"account": current_account(request), "key": request.headers["Idempotency-Key"]}
        with connection.cursor() as cursor:
            cursor.execute(CLAIM, {**identity, "hash": request_hash})
            if cursor.fetchone():
                response = view(request)
                status, location, body = 201, response["Location"], renderers.JSONRenderer().render(response.data)
                cursor.execute(RECORD, {**identity, "location": location, "body": body})
            else:
                cursor.execute(FIND, identity)
                recorded_hash, status, location, body = cursor.fetchone()
                if recorded_hash != request_hash or status is None:
                    return HttpResponse(status=409)
        return HttpResponse(body, "application/json", status, headers={"Location": location})

    return protected


commit_order = transaction.atomic(create_order)
protected_view = {
    "none": commit_order,
    "transactional": idempotent(mode="transactional", scope=current_account)(create_order),
    "at-most-once": idempotent(mode="at_most_once", scope=current_account)(commit_order),
    "handwritten-transactional": transaction.atomic(with_handwritten_keys(create_order)),
    "handwritten-at-most-once": with_handwritten_keys(commit_order),
}[orders.KEYS]


@decorators.api_view(["POST"])
@decorators.authentication_classes([TokenAuthentication])
@decorators.permission_classes([permissions.IsAuthenticated])
def orders_view(request):
    return protected_view(request)


urlpatterns = [path("orders", orders_view), path("pid", lambda request: HttpResponse(orders.prepare_count()))]
