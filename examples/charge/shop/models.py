from uuid import uuid4

from django.db import models


class Product(models.Model):
    sku = models.TextField(primary_key=True)
    cents = models.PositiveIntegerField()
    stock = models.PositiveIntegerField()

    class Meta:
        db_table = "products"


class Payment(models.Model):
    """Everything that the charge and the order need, because the cart or the price can change before a retry."""

    id = models.UUIDField(primary_key=True, default=uuid4)  # It is random, because it is also the key at Stripe.
    account_id = models.TextField()
    operation_id = models.UUIDField()  # The ID of oncekey's record of the client's key
    product = models.ForeignKey(Product, models.PROTECT)
    cents = models.PositiveIntegerField()
    payment_method = models.TextField()
    status = models.TextField(default="pending")  # Later "paid" or "declined"
    intent_id = models.TextField(default="")  # The payment's ID at Stripe
    created_at = models.DateTimeField(auto_now_add=True)

    class Meta:
        db_table = "payments"
        indexes = (models.Index(fields=["created_at"], condition=models.Q(status="pending"), name="pending_payments"),)


class Order(models.Model):
    id = models.BigAutoField(primary_key=True)
    payment = models.OneToOneField(Payment, models.PROTECT)

    class Meta:
        db_table = "orders"
