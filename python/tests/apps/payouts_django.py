"""Serves the Django samples of the guide to payouts, which are in `SAMPLES`. As a program, it is `manage.py`."""
# ruff: noqa: F821

import os
import sys
from types import SimpleNamespace
from typing import Any

import bank  # noqa: F401
from django.conf import settings
from django.core.management import call_command, execute_from_command_line
from django.core.wsgi import get_wsgi_application
from django.db import connection, models
from django.http import HttpResponse
from django.urls import path
from psycopg.conninfo import conninfo_to_dict


def authenticate(get_response: Any) -> Any:
    def middleware(request: Any) -> Any:
        wallet = Wallet(id=int(request.headers.get("X-Wallet", 0)))
        request.user = SimpleNamespace(pk=wallet.id, is_authenticated=True, wallet=wallet)
        return get_response(request)

    return middleware


parameters = conninfo_to_dict(os.environ["DATABASE_URL"])
database = {"ENGINE": "django.db.backends.postgresql", "NAME": parameters.pop("dbname"), "OPTIONS": parameters}
settings.configure(
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["*"],
    USE_TZ=True,
    DATABASES={"default": database},
    INSTALLED_APPS=[__name__, "oncekey.django", "procrastinate.contrib.django"],
    MIDDLEWARE=[f"{__name__}.authenticate", "oncekey.django.IdempotencyMiddleware"],
    LOGGING_CONFIG=None,  # Python then prints errors to stderr.
)
app = get_wsgi_application()


class Customer(models.Model):
    id = models.AutoField(primary_key=True)
    is_closed = models.BooleanField()

    class Meta:
        db_table = "customers"


class OpenWallets(models.Manager):
    """Hides the wallets of closed accounts, which takes a join."""

    def get_queryset(self) -> Any:
        return super().get_queryset().filter(customer__is_closed=False)


class Wallet(models.Model):
    id = models.AutoField(primary_key=True)
    cents = models.BigIntegerField()
    customer = models.ForeignKey(Customer, models.PROTECT)
    objects = OpenWallets()

    class Meta:
        db_table = "wallets"


exec(os.environ["SAMPLES"])
Payout._meta.db_table = "payouts"  # noqa: SLF001, because `_meta` is public in Django


def install(request: Any) -> HttpResponse:
    call_command("migrate", "procrastinate")
    with connection.schema_editor() as editor:
        editor.create_model(Customer)
        editor.create_model(Wallet)
        editor.create_model(Payout)
    return HttpResponse()


@idempotent(mode="transactional", scope=lambda request: request.user.pk)
def pay_three_sellers(request: Any) -> HttpResponse:
    for _ in range(3):
        queue_payout(request.user.wallet.id, request.POST["iban"], int(request.POST["cents"]))
    return HttpResponse(status=202)


def settle(request: Any) -> HttpResponse:
    return HttpResponse(settle_payout(request.GET["payout_id"], was_paid=request.GET["was_paid"] == "true"))


urlpatterns = [
    path("install", install),
    path("payouts", withdraw),
    path("payouts/<uuid:payout_id>", find_payout),
    path("form", withdraw),
    path("sellers", pay_three_sellers),
    path("report", lambda request: HttpResponse(report_old_payouts())),
    path("settle", settle),
    path("return", lambda request: HttpResponse(return_payout(request.GET["payout_id"]))),
]

if __name__ == "__main__":
    execute_from_command_line(sys.argv)
