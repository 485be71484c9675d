import uuid

import django.db.models.deletion
from django.db import migrations, models


class Migration(migrations.Migration):
    initial = True

    operations = (
        migrations.CreateModel(
            name="Payment",
            fields=[
                ("id", models.UUIDField(default=uuid.uuid4, primary_key=True, serialize=False)),
                ("account_id", models.TextField()),
                ("operation_id", models.UUIDField()),
                ("cents", models.PositiveIntegerField()),
                ("payment_method", models.TextField()),
                ("status", models.TextField(default="pending")),
                ("intent_id", models.TextField(default="")),
                ("created_at", models.DateTimeField(auto_now_add=True)),
            ],
            options={
                "db_table": "payments",
            },
        ),
        migrations.CreateModel(
            name="Product",
            fields=[
                ("sku", models.TextField(primary_key=True, serialize=False)),
                ("cents", models.PositiveIntegerField()),
                ("stock", models.PositiveIntegerField()),
            ],
            options={
                "db_table": "products",
            },
        ),
        migrations.CreateModel(
            name="Order",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("payment", models.OneToOneField(on_delete=django.db.models.deletion.PROTECT, to="shop.payment")),
            ],
            options={
                "db_table": "orders",
            },
        ),
        migrations.AddField(
            model_name="payment",
            name="product",
            field=models.ForeignKey(on_delete=django.db.models.deletion.PROTECT, to="shop.product"),
        ),
        migrations.AddIndex(
            model_name="payment",
            index=models.Index(
                condition=models.Q(("status", "pending")), fields=["created_at"], name="pending_payments"
            ),
        ),
    )
