from collections.abc import Callable
from dataclasses import dataclass

from django.contrib.auth.models import AnonymousUser
from django.http import HttpRequest, HttpResponse

from payouts.models import Wallet

View = Callable[[HttpRequest], HttpResponse]


@dataclass
class Account:
    pk: int
    wallet: Wallet
    is_authenticated = True


def authenticate(get_response: View) -> View:
    """Trusts the `X-Wallet-Id` header. A real API would use a session or a token."""

    def middleware(request: HttpRequest) -> HttpResponse:
        wallet_id = request.headers.get("X-Wallet-Id", "")
        wallets = Wallet._base_manager  # noqa: SLF001, because it is public in Django
        wallet = wallets.filter(id=wallet_id).first() if wallet_id.isdecimal() else None
        request.user = Account(wallet.id, wallet) if wallet else AnonymousUser()
        return get_response(request)

    return middleware
