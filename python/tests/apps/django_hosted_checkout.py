"""Serves the guide's model, view and webhook for a hosted checkout, and a variant that derives the provider's key."""

import os
from collections.abc import Callable
from functools import partial
from typing import Any

import stripe
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import connection, models
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.urls import path
from psycopg.conninfo import conninfo_to_dict

import oncekey
from oncekey.django import idempotent
from tests.support.docs import DOCS, samples

parameters = conninfo_to_dict(os.environ["DATABASE_URL"])
database = {"ENGINE": "django.db.backends.postgresql", "NAME": parameters.pop("dbname"), "OPTIONS": parameters}
settings.configure(
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["*"],
    INSTALLED_APPS=["oncekey.django", "django.contrib.auth", "django.contrib.contenttypes"],
    MIDDLEWARE=[f"{__name__}.log_in", "oncekey.django.IdempotencyMiddleware"],
    DATABASES={"default": database},
    ONCEKEY={"SWEEP_INTERVAL": None},
    LOGGING_CONFIG=None,  # Python then prints errors to stderr.
)


def log_in(get_response: Callable[[HttpRequest], HttpResponse]) -> Callable[[Any], HttpResponse]:
    def middleware(request: Any) -> HttpResponse:
        request.user = User(pk=7)
        return get_response(request)

    return middleware


app = get_wsgi_application()

from django.contrib.auth.decorators import login_required  # noqa: E402
from django.contrib.auth.models import User  # noqa: E402

stripe_client = stripe.StripeClient(
    "sk_test_example", base_addresses={"api": os.environ["PROVIDER_URL"]}, http_client=stripe.RequestsClient(timeout=60)
)


class Order(models.Model):
    cart = models.TextField()
    item = models.TextField()
    status = models.TextField(default="pending")

    class Meta:
        app_label = "shop"
        db_table = "orders"

    def line_items(self) -> list[dict[str, object]]:
        return [{"price": self.item, "quantity": 1}]

    def url(self) -> str:
        return f"https://shop.example/{self.cart}/orders/{self.pk}"


def save_order(request: HttpRequest) -> Order:
    """Updates the cart's unpaid order. `X-Item` stands in for a cart on the server, which no fingerprint covers."""
    item = {"item": request.headers["X-Item"]}
    return Order.objects.update_or_create(item, cart=request.POST["cart"], status="pending")[0]


def queue(job: str, checkout: Any) -> None:
    with connection.cursor() as cursor:
        values = [checkout.order.cart, f"{job} {checkout.items[0]['price']}"]
        cursor.execute("INSERT INTO entries (tag, name) VALUES (%s, %s)", values)


def load(sample: str, name: str) -> Any:
    names = {**globals(), "queue_delivery": partial(queue, "deliver"), "queue_refund": partial(queue, "refund")}
    names |= {"login_required": login_required, "idempotent": idempotent, "JsonResponse": JsonResponse}
    names["oncekey"] = oncekey
    exec(sample, names)
    return names[name]


MODEL, VIEW, WEBHOOK = samples(DOCS / "python/modes.md", "Hosted checkouts")
Checkout = load(MODEL + "    class Meta: app_label = 'shop'", "Checkout")
VIEW_WITH_DERIVED_KEY = VIEW.replace("str(uuid4())", "oncekey.current_operation().derive_key('session')")
handle_event = load(WEBHOOK, "handle_event")


def receive_event(request: HttpRequest) -> HttpResponse:
    handle_event(stripe_client.construct_event(request.body, request.headers["Stripe-Signature"], "whsec_example"))
    return HttpResponse(status=204)


urlpatterns = [
    path("pid", lambda request: HttpResponse(str(os.getpid()))),
    path("checkout", load(VIEW, "start_checkout")),
    path("derived-key", load(VIEW_WITH_DERIVED_KEY, "start_checkout")),
    path("webhooks/stripe", receive_event),
]

with connection.schema_editor() as editor:
    editor.create_model(Order)
    editor.create_model(Checkout)
connection.close()
