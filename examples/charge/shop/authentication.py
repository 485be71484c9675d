from dataclasses import dataclass

from rest_framework.authentication import BaseAuthentication
from rest_framework.request import Request


@dataclass
class Account:
    pk: str
    is_authenticated = True


class AccountAuthentication(BaseAuthentication):
    """Trusts the `X-Account-Id` header. A real API would use a session or a token."""

    def authenticate(self, request: Request) -> tuple[Account, None] | None:
        account_id = request.headers.get("X-Account-Id")
        return (Account(account_id), None) if account_id else None
