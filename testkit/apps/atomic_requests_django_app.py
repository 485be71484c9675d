"""The Django example's `POST /orders` as a view that only the mode `atomic_requests` protects."""

import shop.settings

shop.settings.ROOT_URLCONF = __name__
shop.settings.ONCEKEY = {"PATHS": ["/orders"], "MODE": "atomic_requests", "SCOPE": "oncekey.django.authenticated_user"}

# This import sets Django up, so it comes before the others.
from shop.wsgi import application as app  # noqa: F401

from django.urls import path
from rest_framework.generics import CreateAPIView

from shop.serializers import OrderSerializer


class PlaceOrder(CreateAPIView):
    serializer_class = OrderSerializer

    def perform_create(self, serializer):
        serializer.save(account_id=self.request.user.id)


urlpatterns = [path("orders", PlaceOrder.as_view())]
