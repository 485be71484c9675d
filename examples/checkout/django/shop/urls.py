from django.urls import path

from shop.views import fill_cart, start_checkout
from shop.webhook import receive_event

urlpatterns = [
    path("cart", fill_cart),
    path("checkout", start_checkout),
    path("webhooks/stripe", receive_event),
]
