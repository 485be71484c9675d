"""Serves the guide's view for a hosted checkout, a variant that derives the provider's key, and their webhook."""

import os
from collections.abc import Callable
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

stripe_client = stripe.StripeClient("sk_test_example", base_addresses={"api": os.environ["PROVIDER_URL"]})


class Order(models.Model):
    cart = models.TextField()
    session_id = models.TextField()
    status = models.TextField(default="pending")

    class Meta:
        app_label = "shop"
        db_table = "orders"

    def line_items(self) -> list[dict[str, object]]:
        return [{"price": self.cart, "quantity": 1}]

    def url(self) -> str:
        return f"https://shop.example/orders/{self.pk}"


def receive_event(request: HttpRequest, column: str) -> HttpResponse:
    """Finds the order by `session_id`, as the guide advises, or by `cart`, which all attempts share."""
    event = stripe_client.construct_event(request.body, request.headers["Stripe-Signature"], "whsec_example")
    session = event.data.object
    value = session["id"] if column == "session_id" else session["client_reference_id"]
    status = "cancelled" if event.type == "checkout.session.expired" else "paid"
    Order.objects.filter(status="pending", **{column: value}).update(status=status)
    return HttpResponse(status=204)


def load_view(sample: str) -> Any:
    names: dict[str, Any] = {"login_required": login_required, "idempotent": idempotent, "JsonResponse": JsonResponse}
    names |= {"__name__": __name__, "oncekey": oncekey, "stripe_client": stripe_client}
    names["save_order"] = lambda request: Order.objects.create(cart=request.POST["cart"])
    exec(sample, names)
    return names["start_checkout"]


(SAMPLE,) = samples(DOCS / "python/modes.md", "Hosted checkouts")
urlpatterns = [
    path("pid", lambda request: HttpResponse(str(os.getpid()))),
    path("checkout", load_view(SAMPLE)),
    path("derived-key", load_view(SAMPLE.replace("str(uuid4())", "oncekey.current_operation().derive_key('session')"))),
    path("webhooks/<column>", receive_event),
]

with connection.schema_editor() as editor:
    editor.create_model(Order)
connection.close()
