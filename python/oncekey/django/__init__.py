"""Idempotency keys for Django and Django REST Framework.

Add `oncekey.django` to `INSTALLED_APPS` and `oncekey.django.IdempotencyMiddleware` to the end of
`MIDDLEWARE`, run `migrate`, and mark the views with `IdempotentMixin` or `idempotent`.

The setting `ONCEKEY` is a dictionary of `oncekey.Options` in upper case. It can also have `DATABASE`, the
alias of the database to use.
"""

from oncekey.django._middleware import IdempotencyMiddleware
from oncekey.django._views import IdempotentMixin, idempotent

__all__ = ["IdempotencyMiddleware", "IdempotentMixin", "idempotent"]
