import uuid

from django.db import models


class Order(models.Model):
    """No unique constraint prevents duplicate orders. oncekey does."""

    order_id = models.UUIDField(primary_key=True, default=uuid.uuid4, editable=False)
    account_id = models.TextField(editable=False)
    items = models.JSONField()
    amount = models.DecimalField(max_digits=17, decimal_places=2)
    currency = models.CharField(max_length=3)

    class Meta:
        db_table = "orders"
