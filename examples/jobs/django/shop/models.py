from django.db import models


class Order(models.Model):
    account_id = models.TextField()

    class Meta:
        db_table = "orders"
