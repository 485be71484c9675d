"""Runs the guide to resumable routes: its pattern, and each mistake beside the code that avoids it."""
# ruff: noqa: PT009, because a plain `assert` shows no values outside pytest

import os
from contextlib import closing
from datetime import timedelta
from textwrap import indent
from typing import Any
from unittest import TestCase, main
from uuid import uuid4

import django
from django.conf import settings
from django.core.exceptions import BadRequest
from django.core.management import call_command
from django.db import connection, models, transaction
from django.http import JsonResponse
from django.shortcuts import redirect
from django.test import Client
from django.urls import path
from psycopg.conninfo import conninfo_to_dict

from tests.support.docs import DOCS, samples
from tests.support.faults import holding
from tests.support.harness import Database, in_background

url = conninfo_to_dict(os.environ["DATABASE_URL"])
database = Database(url["dbname"], f"{url['host']}:{url['port']}")
settings.configure(
    ROOT_URLCONF=__name__,
    SECRET_KEY="test",
    ALLOWED_HOSTS=["*"],
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": url.pop("dbname"), "OPTIONS": url}},
    INSTALLED_APPS=[
        __name__,
        "oncekey.django",
        *(f"django.contrib.{name}" for name in ("auth", "contenttypes", "sessions")),
    ],
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
        "oncekey.django.IdempotencyMiddleware",
    ],
    ONCEKEY={"SWEEP_INTERVAL": None},
)
django.setup()

from django.contrib.auth.decorators import login_required  # noqa: E402
from django.contrib.auth.models import User  # noqa: E402

PAGE = DOCS / "python/resumable.md"
(PATTERN,) = samples(PAGE, "The pattern")
FIRST_STEP, CHARGE = (line for line in PATTERN.splitlines(True) if line.startswith(("    order = op", "    charge_id")))
EARLY_CHECK = samples(PAGE, "Make every check in the first step")
COMPENSATION = samples(PAGE, "Compensate in the step that calls the provider")
DEBIT = """\
def debit_wallet(user, cents):
    wallet = Wallet.objects.select_for_update(no_key=True).get(user=user)
    if not 0 <= cents <= wallet.cents:
        raise BadRequest("the balance is too low, or the amount is negative")
    wallet.cents -= cents
    wallet.save()
"""
urlpatterns: list[Any] = []


class Cart(models.Model):
    user = models.OneToOneField(User, models.CASCADE)
    items = models.JSONField()  # Their prices

    def total(self) -> int:
        return sum(self.items)

    def empty(self) -> None:
        self.items = []
        self.save()


class Order(models.Model):
    user = models.ForeignKey(User, models.CASCADE)
    items = models.JSONField()
    cents = models.IntegerField()
    status = models.TextField(default="pending")


class Wallet(models.Model):
    user = models.OneToOneField(User, models.CASCADE)
    cents = models.IntegerField()

    class Meta:
        db_table = "wallets"


class Provider:
    """Executes each key once. It does not remember a key that it has declined."""

    Declined = PermissionError

    def __init__(self) -> None:
        self.fault: str | None = None
        self.keys: set[str] = set()
        self.executed: list[int] = []

    def charge(self, card: str, cents: int, idempotency_key: str) -> str:
        if self.fault in ("down", "declines"):
            raise TimeoutError if self.fault == "down" else self.Declined
        if idempotency_key not in self.keys:
            self.keys.add(idempotency_key)
            self.executed.append(cents)
        if self.fault == "lost response":
            raise TimeoutError
        return "charge"

    def buy_label(self, parcel_id: int, idempotency_key: str) -> None:
        self.charge("", parcel_id, idempotency_key)


class Checkout:
    """A new customer with 100 cents in the cart, and the pattern's view with `old` replaced by `new`."""

    def __init__(self, old: str = "", new: str = "", **names: Any) -> None:
        assert old in PATTERN
        self.key, self.provider = uuid4().hex, Provider()
        self.user = User.objects.create(username=self.key)
        self.fill_cart(100)
        self.names: dict[str, Any] = {each.__name__: each for each in (Cart, Order, JsonResponse, redirect, timedelta)}
        self.names |= {"login_required": login_required, "provider": self.provider, "carrier": self.provider}
        self.names["mark_as_paid"] = lambda db, pk, _: Order.objects.filter(pk=pk, status="pending").update(
            status="paid"
        )
        self.names["cancel_order"] = lambda db, pk: Order.objects.filter(pk=pk).update(status="cancelled")
        self.names |= {"__name__": __name__, "charge_id": None, **names}
        exec(PATTERN.replace(old, new), self.names)
        urlpatterns.append(path(self.key, self.names["checkout"]))
        self.client = Client(raise_request_exception=False, HTTP_IDEMPOTENCY_KEY=self.key)
        self.client.force_login(self.user)

    def fill_cart(self, cents: int) -> None:
        Cart.objects.update_or_create(user=self.user, defaults={"items": [cents]})

    def post(self, fault: str | None = None) -> int:
        self.provider.fault = fault
        return self.client.post(f"/{self.key}", {"card": "visa"}).status_code

    def finish(self) -> tuple[int, list[str], list[int]]:
        """Sends a last request. Returns its status, the statuses of the orders, and what the provider has executed."""
        return self.post(), [order.status for order in self.user.order_set.all()], self.provider.executed


class WalletCheckout(Checkout):
    """A checkout of 9,000 cents, whose `save_order` also passes that amount to `debit`. The wallet holds as much."""

    def __init__(self, debit: str = DEBIT, charge: str = CHARGE) -> None:
        super().__init__(CHARGE, charge)
        self.fill_cart(9000)
        Wallet.objects.create(user=self.user, cents=9000)
        self.names |= {"Wallet": Wallet, "save_cart": self.names["save_order"], "save_order": self.save_order}
        self.names["cancel_order"] = lambda db, pk: self.credit(Order.objects.get(pk=pk).cents)
        exec(debit, self.names)

    def save_order(self, db: object, request: Any) -> Any:
        order = self.names["save_cart"](db, request)
        self.names["debit_wallet"](request.user, order["cents"])
        return order

    def credit(self, cents: int) -> None:
        Wallet.objects.filter(user=self.user).update(cents=models.F("cents") + cents)

    def spend(self, cents: int) -> int:
        """Places another order with a new key, and returns the status."""
        self.fill_cart(cents)
        self.provider.fault = None
        return self.client.post(f"/{self.key}", {"card": "visa"}, HTTP_IDEMPOTENCY_KEY=uuid4().hex).status_code

    def balance(self) -> int:
        return Wallet.objects.get(user=self.user).cents


def checkouts(replaced: str, *variants: str) -> list[Checkout]:
    """Returns a checkout for each variant, whose code takes the place of `replaced` in the pattern's view."""
    return [Checkout(replaced, indent(variant, "    ")) for variant in variants]


class Rules(TestCase):
    def test_pattern_charges_the_saved_order_once(self) -> None:
        for fault in ("down", "lost response"):
            checkout = Checkout()
            assert checkout.post(fault) == 500
            checkout.fill_cart(1)
            self.assertEqual(checkout.finish(), (201, ["paid"], [100]))

    def test_check_outside_the_step_abandons_a_charged_order(self) -> None:
        wrong, right = checkouts(FIRST_STEP, *EARLY_CHECK)
        assert wrong.post("lost response") == right.post("lost response") == 500
        self.assertEqual([wrong.finish(), right.finish()], [(302, ["pending"], [100]), (201, ["paid"], [100])])

    def test_balance_that_is_only_checked_can_be_spent_before_the_retry(self) -> None:
        wrong, right = WalletCheckout(DEBIT.replace("wallet.save()", "")), WalletCheckout()
        wrong.names["mark_as_paid"] = lambda db, pk, _: wrong.credit(-Order.objects.get(pk=pk).cents)
        results = [(each.post("down"), each.spend(8999), each.post(), each.balance()) for each in (wrong, right)]
        self.assertEqual(results, [(500, 201, 201, -8999), (500, 400, 201, 0)])
        self.assertEqual([wrong.provider.executed, right.provider.executed], [[8999, 9000], [9000]])

    def test_negative_amount_is_not_credited(self) -> None:
        wrong, right = WalletCheckout(DEBIT.replace("0 <= cents", "cents")), WalletCheckout()
        for each in (wrong, right):
            each.fill_cart(-9000)
        self.assertEqual([(each.post("down"), each.balance()) for each in (wrong, right)], [(500, 18000), (400, 9000)])

    def test_debit_without_the_lock_spends_a_balance_twice(self) -> None:
        def debit_and_disconnect(checkout: Checkout) -> None:
            with closing(connection), transaction.atomic():
                checkout.names["debit_wallet"](checkout.user, 9000)

        for debit, succeeds in [(DEBIT.replace(".select_for_update(no_key=True)", ""), True), (DEBIT, False)]:
            checkout = WalletCheckout(debit)
            with holding(database, "UPDATE wallets SET cents = 0") as wait_until_blocked:
                second = in_background(debit_and_disconnect, checkout)
                wait_until_blocked()
            self.assertIsInstance(second.exception(), type(None) if succeeds else BadRequest)

    def test_balance_is_restored_once_after_a_decline_and_never_after_a_timeout(self) -> None:
        _, charge = COMPENSATION
        declined = WalletCheckout(charge=indent(charge, "    "))
        del declined.names["JsonResponse"]  # The view now crashes after the cancellation.
        assert declined.post("declines") == 500
        declined.names["JsonResponse"] = JsonResponse
        self.assertEqual((declined.post("declines"), declined.balance()), (402, 9000))

        codes = [charge.replace("provider.Declined", "OSError"), charge]  # `OSError` includes timeouts.
        wrong, right = (WalletCheckout(charge=indent(code, "    ")) for code in codes)
        results = [(each.post("lost response"), each.balance(), each.provider.executed) for each in (wrong, right)]
        self.assertEqual(results, [(402, 9000, [9000]), (500, 0, [9000])])

    def test_access_check_below_the_decorator_is_skipped_by_a_replay(self) -> None:
        def require_staff(view: Any) -> Any:
            return lambda request: view(request) if request.user.is_staff else JsonResponse({}, status=403)

        for position, status in [("def checkout", 201), ("@idempotent", 403)]:
            checkout = Checkout(position, f"@require_staff\n{position}", require_staff=require_staff)
            User.objects.filter(pk=checkout.user.pk).update(is_staff=True)
            assert checkout.post() == 201
            User.objects.filter(pk=checkout.user.pk).update(is_staff=False)
            self.assertEqual(checkout.post(), status)

    def test_reading_the_cart_again_charges_another_amount(self) -> None:
        read_cart = "    cents = request.user.cart.total()\n"
        wrong = Checkout(FIRST_STEP + CHARGE, read_cart + FIRST_STEP + CHARGE.replace('order["cents"]', "cents"))
        right = Checkout()
        for checkout in (wrong, right):
            assert checkout.post("down") == 500
            checkout.fill_cart(1)
        self.assertEqual([wrong.finish(), right.finish()], [(201, ["paid"], [1]), (201, ["paid"], [100])])

    def test_calls_that_share_a_name_are_dropped(self) -> None:
        loop = "for parcel_id in (1, 2, 3): carrier.buy_label(parcel_id, idempotency_key=operation.derive_key({}))\n"
        wrong, right = checkouts(CHARGE, loop.format('"label"'), loop.format('f"label:{parcel_id}"'))
        self.assertEqual([wrong.finish(), right.finish()], [(201, ["paid"], [1]), (201, ["paid"], [1, 2, 3])])

    def test_compensation_in_a_step_of_its_own_lets_a_retry_charge(self) -> None:
        wrong, right = checkouts(CHARGE, *COMPENSATION)
        for checkout in (wrong, right):
            del checkout.names["JsonResponse"]  # The view now crashes after the cancellation.
            assert checkout.post("declines") == 500
            checkout.names["JsonResponse"] = JsonResponse
        self.assertEqual([wrong.finish(), right.finish()], [(201, ["cancelled"], [100]), (402, ["cancelled"], [])])

    def test_field_that_a_deployment_adds_to_a_result_needs_a_fallback(self) -> None:
        results = []
        for read in ('order["currency"]', 'order.get("currency", "eur")'):
            checkout = Checkout()
            assert checkout.post("lost response") == 500
            deployed = PATTERN.replace('return {"id"', 'return {"currency": "eur", "id"')
            exec(deployed.replace(CHARGE, f"    {read}\n{CHARGE}"), checkout.names)
            urlpatterns[-1] = path(checkout.key, checkout.names["checkout"])
            results.append(checkout.finish())
        self.assertEqual(results, [(500, ["pending"], [100]), (201, ["paid"], [100])])

    def test_retry_window_must_end_before_the_provider_forgets(self) -> None:
        wrong, right = Checkout(), Checkout("mode=", "retry_window=timedelta(minutes=15), mode=")
        for checkout in (wrong, right):
            assert checkout.post("lost response") == 500
            database.pass_time(checkout.key, "1 hour")
            checkout.provider.keys.clear()
        self.assertEqual([wrong.finish(), right.finish()], [(201, ["paid"], [100, 100]), (504, ["pending"], [100])])

    def test_operation_id_as_the_providers_key_gives_a_free_order(self) -> None:
        wrong, right = Checkout('operation.derive_key("charge")', "str(operation.id)"), Checkout()
        for checkout in (wrong, right):
            assert checkout.post() == 201
            database.pass_time(checkout.key, "49 hours")
            checkout.fill_cart(100)
        self.assertEqual([wrong.finish(), right.finish()], [(201, ["paid"] * 2, [100]), (201, ["paid"] * 2, [100] * 2)])


call_command("migrate", verbosity=0)
with connection.schema_editor() as editor:
    editor.create_model(Cart)
    editor.create_model(Order)
    editor.create_model(Wallet)
main()
