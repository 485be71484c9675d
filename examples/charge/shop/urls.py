from django.urls import path

from shop.metrics import publish_oldest_age
from shop.views import create_payment, find_payment
from shop.webhook import receive_event

urlpatterns = [
    path("payments", create_payment),
    path("payments/<uuid:payment_id>", find_payment),
    path("webhooks/stripe", receive_event),
    path("metrics/payments", publish_oldest_age),  # Keep this path private.
]
