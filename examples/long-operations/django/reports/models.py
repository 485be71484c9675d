import uuid

from django.db import models


class Report(models.Model):
    class Status(models.TextChoices):
        PENDING = "pending"
        SUCCEEDED = "succeeded"
        FAILED = "failed"

    id = models.UUIDField(primary_key=True, default=uuid.uuid4, editable=False)
    account_id = models.TextField(editable=False)
    topic = models.TextField()
    status = models.TextField(choices=Status.choices, default=Status.PENDING, editable=False)
    content = models.TextField(null=True, editable=False)

    class Meta:
        db_table = "reports"


class Charge(models.Model):
    """A line on the account's next invoice. No unique constraint prevents a second one for a report. oncekey does."""

    id = models.BigAutoField(primary_key=True)
    report = models.ForeignKey(Report, on_delete=models.PROTECT)
    cents = models.IntegerField()

    class Meta:
        db_table = "charges"
