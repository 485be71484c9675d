from django.db import models
from django.utils import timezone


class DueReceipt(models.Model):
    order_id = models.BigIntegerField(primary_key=True)
    attempts = models.IntegerField(default=0)
    due_at = models.DateTimeField(default=timezone.now)

    class Meta:
        db_table = "due_receipts"
        indexes = (models.Index(fields=["attempts", "due_at"], name="due_receipts_next"),)
