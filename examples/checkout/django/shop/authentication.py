from collections.abc import Callable
from dataclasses import dataclass

from django.contrib.auth.models import AnonymousUser
from django.http import HttpRequest, HttpResponse

View = Callable[[HttpRequest], HttpResponse]


@dataclass
class Account:
    pk: str
    is_authenticated = True


def authenticate(get_response: View) -> View:
    """Trusts the `X-Account-Id` header. A real API would use a session or a token."""

    def middleware(request: HttpRequest) -> HttpResponse:
        account_id = request.headers.get("X-Account-Id")
        request.user = Account(account_id) if account_id else AnonymousUser()
        return get_response(request)

    return middleware
