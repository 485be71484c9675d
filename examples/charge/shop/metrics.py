"""Publishes the age of the oldest pending payment, because no record of oncekey shows that a payment is stuck."""

from django.db.models import Min
from django.http import HttpRequest, HttpResponse
from django.utils import timezone
from django.views.decorators.cache import never_cache
from prometheus_client import CONTENT_TYPE_LATEST, CollectorRegistry, Gauge, generate_latest

from shop.models import Payment


@never_cache
def publish_oldest_age(request: HttpRequest) -> HttpResponse:
    """Feeds the alert `OncekeyProcessingTooOld`. The label keeps the series apart from oncekey's own."""
    oldest = Payment.objects.filter(status="pending").aggregate(oldest=Min("created_at"))["oldest"]
    registry = CollectorRegistry()
    gauge = Gauge(
        "oncekey_processing_oldest_age_seconds", "Age of the oldest pending row.", ["table"], registry=registry
    )
    gauge.labels("payments").set(0 if oldest is None else (timezone.now() - oldest).total_seconds())
    return HttpResponse(generate_latest(registry), content_type=CONTENT_TYPE_LATEST)
