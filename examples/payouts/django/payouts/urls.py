from django.urls import path

from payouts.views import find_payout, withdraw

urlpatterns = [
    path("payouts", withdraw),
    path("payouts/<uuid:payout_id>", find_payout),
]
