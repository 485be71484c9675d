"""The API, which fills a cart and starts its checkout."""

from uuid import uuid4

from django.contrib.auth.decorators import login_required
from django.core.exceptions import BadRequest
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.views.decorators.http import require_POST

from oncekey.django import idempotent
from shop.models import Cart, Checkout, Order
from shop.stripe_api import stripe_client


@require_POST
@login_required
def fill_cart(request: HttpRequest) -> HttpResponse:
    if not request.POST.get("item"):
        raise BadRequest("the item is missing")
    Cart.objects.update_or_create(account_id=request.user.pk, defaults={"item": request.POST["item"]})
    return HttpResponse(status=204)


@require_POST
@login_required
@idempotent(mode="transactional", scope=lambda request: request.user.pk)
def start_checkout(request: HttpRequest) -> JsonResponse:
    """Creates a new, unconfirmed session. If the order rolls back, nobody gets its URL, so it is never paid."""
    order = save_order(request)
    items = order.line_items()
    session = stripe_client.v1.checkout.sessions.create(
        {"mode": "payment", "line_items": items, "success_url": order.url()},
        # Send a fresh key in each attempt. After a rollback, the retry's order has a new ID, and the provider would
        # reject a reused key whose parameters have changed.
        {"idempotency_key": str(uuid4())},
    )
    Checkout.objects.create(session_id=session.id, order=order, items=items)
    return JsonResponse({"url": session.url}, status=201)


def save_order(request: HttpRequest) -> Order:
    """Copies the cart into the customer's unpaid order. The lock keeps two tabs from each creating an order."""
    cart = Cart.objects.select_for_update().filter(account_id=request.user.pk).first()
    if cart is None:
        raise BadRequest("the cart is empty")
    order, _ = Order.objects.update_or_create(account_id=cart.pk, status="pending", defaults={"item": cart.item})
    return order
