from uuid import uuid4

from django.db import models


class Wallet(models.Model):
    """A customer's balance.

    `save()` writes the balance unless you pass `update_fields` and leave `cents` out of that list. Saving a wallet that
    was loaded without a lock can therefore erase a concurrent debit (a lost update).
    """

    id = models.AutoField(primary_key=True)
    cents = models.BigIntegerField()

    class Meta:
        db_table = "wallets"


class Payout(models.Model):
    id = models.UUIDField(primary_key=True, default=uuid4)
    wallet = models.ForeignKey(Wallet, models.PROTECT)
    iban = models.TextField()
    cents = models.PositiveBigIntegerField()
    status = models.TextField(default="pending")  # Later "paid", "refunded" or "returned"
    calls = models.IntegerField(default=0)  # How many calls to the bank may have been sent
    created_at = models.DateTimeField()

    class Meta:
        db_table = "payouts"
