import django.db.models.deletion
from django.db import migrations, models


class Migration(migrations.Migration):
    initial = True

    operations = (
        migrations.CreateModel(
            name="Cart",
            fields=[
                ("account_id", models.TextField(primary_key=True, serialize=False)),
                ("item", models.TextField()),
            ],
            options={"db_table": "carts"},
        ),
        migrations.CreateModel(
            name="Order",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("account_id", models.TextField()),
                ("item", models.TextField()),
                ("status", models.TextField(default="pending")),
            ],
            options={"db_table": "orders"},
        ),
        migrations.CreateModel(
            name="Checkout",
            fields=[
                ("session_id", models.TextField(primary_key=True, serialize=False)),
                ("order", models.ForeignKey(on_delete=django.db.models.deletion.PROTECT, to="shop.order")),
                ("items", models.JSONField()),
                ("is_delivered", models.BooleanField(default=False)),
            ],
            options={"db_table": "checkouts"},
        ),
        migrations.CreateModel(
            name="Job",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("action", models.TextField()),
                ("checkout", models.ForeignKey(on_delete=django.db.models.deletion.PROTECT, to="shop.checkout")),
            ],
            options={"db_table": "jobs"},
        ),
    )
