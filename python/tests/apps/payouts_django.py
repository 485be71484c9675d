"""The Django example of payouts, with routes for its operators' functions. As a program, it is `manage.py`."""

import sys
from typing import Any

from django.core.management import execute_from_command_line
from django.db import models
from django.http import HttpResponse
from django.urls import path

from payouts.wsgi import application  # noqa: F401

# isort: split
from oncekey.django import idempotent
from payouts.models import Wallet
from payouts.operations import report_old_payouts, return_payout, settle_payout
from payouts.urls import urlpatterns
from payouts.views import queue_payout, withdraw


class Customer(models.Model):
    wallet = models.OneToOneField(Wallet, models.PROTECT, primary_key=True)
    is_closed = models.BooleanField()

    class Meta:
        app_label = "payouts"
        db_table = "customers"


# Hide the wallets of closed accounts, as an application's own manager might. That takes a join.
Wallet.objects = Wallet.objects.filter(customer__is_closed=False)


@idempotent(mode="transactional", scope=lambda request: request.user.pk)
def pay_three_sellers(request: Any) -> HttpResponse:
    for _ in range(3):
        queue_payout(request.user.wallet.id, request.POST["iban"], int(request.POST["cents"]))
    return HttpResponse(status=202)


def settle(request: Any) -> HttpResponse:
    return HttpResponse(settle_payout(request.GET["payout_id"], was_paid=request.GET["was_paid"] == "true"))


urlpatterns += [
    path("health", lambda request: HttpResponse()),
    path("form", withdraw),
    path("sellers", pay_three_sellers),
    path("report", lambda request: HttpResponse(report_old_payouts())),
    path("settle", settle),
    path("return", lambda request: HttpResponse(return_payout(request.GET["payout_id"]))),
]

if __name__ == "__main__":
    execute_from_command_line(sys.argv)
