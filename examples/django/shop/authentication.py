from dataclasses import dataclass

from rest_framework.authentication import BaseAuthentication


@dataclass
class Account:
    id: str
    is_authenticated = True


class AccountAuthentication(BaseAuthentication):
    """Trusts the `X-Account-Id` header. A real API would use a session or a token."""

    def authenticate(self, request):
        account_id = request.headers.get("X-Account-Id")
        return (Account(account_id), None) if account_id else None
