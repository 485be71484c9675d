"""The API, which accepts a withdrawal and later reports its result."""

from uuid import UUID

from django import forms
from django.contrib.auth.decorators import login_required
from django.core.exceptions import BadRequest
from django.db import transaction
from django.db.models import F
from django.db.models.functions import Now
from django.http import HttpRequest, JsonResponse
from django.shortcuts import get_object_or_404

from oncekey.django import idempotent
from payouts.models import Payout, Wallet
from payouts.tasks import send_payout


class PayoutForm(forms.Form):
    iban = forms.CharField(max_length=34)
    cents = forms.IntegerField(min_value=1, max_value=100_000_000)


@login_required
@idempotent(mode="transactional", scope=lambda request: request.user.pk)
def withdraw(request: HttpRequest) -> JsonResponse:
    form = PayoutForm(request.POST)
    if not form.is_valid():
        return JsonResponse(form.errors, status=400)
    payout_id = queue_payout(request.user.wallet.id, **form.cleaned_data)
    return JsonResponse({"id": payout_id}, status=202, headers={"Location": f"/payouts/{payout_id}"})


@login_required
def find_payout(request: HttpRequest, payout_id: UUID) -> JsonResponse:
    """Returns the payout's status. The client polls this view, because a retry of `withdraw` gets the same 202."""
    payout = get_object_or_404(Payout, id=payout_id, wallet=request.user.wallet)
    return JsonResponse({"status": payout.status})


@transaction.atomic
def queue_payout(wallet_id: int, iban: str, cents: int) -> UUID:
    """Debits the wallet, saves a pending payout and queues its job.

    To pay several recipients, call this once for each of them in the same request. If the balance does not cover all
    of them, the exception rolls back the whole request.
    """
    # Lock the wallet, so that concurrent withdrawals cannot overdraw it. Without the lock, the check below
    # can use a stale balance if your manager or filter joins another table.
    Wallet._base_manager.select_for_update(no_key=True).get(id=wallet_id)  # noqa: SLF001
    if not Wallet.objects.filter(id=wallet_id, cents__gte=cents).update(cents=F("cents") - cents):
        raise BadRequest("the balance is too low")
    payout = Payout.objects.create(wallet_id=wallet_id, iban=iban, cents=cents, created_at=Now())
    send_payout.defer(payout_id=str(payout.id))  # Do not use on_commit: the job must commit with the debit.
    return payout.id
