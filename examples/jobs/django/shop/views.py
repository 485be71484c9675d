"""The API, which saves an order and queues its receipt in one transaction."""

from django.conf import settings
from django.http import HttpRequest, JsonResponse
from django.views.decorators.http import require_POST

from oncekey.django import idempotent
from shop.models import Order

if settings.QUEUE == "celery":
    from with_celery.tasks import queue_receipt
else:
    from with_procrastinate.tasks import queue_receipt


def current_account(request: HttpRequest) -> str | None:
    """Trusts the `X-Account-Id` header. A real API would use a session or a token."""
    return request.headers.get("X-Account-Id") or None


@require_POST
@idempotent(mode="transactional", scope=current_account)
def create_order(request: HttpRequest) -> JsonResponse:
    order = Order.objects.create(account_id=current_account(request))
    queue_receipt(order.id)  # Not in `on_commit`: the job must commit with the order.
    return JsonResponse({"id": order.id}, status=201)
