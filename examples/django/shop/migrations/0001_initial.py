import uuid

from django.db import migrations, models


class Migration(migrations.Migration):
    initial = True

    operations = (
        migrations.CreateModel(
            name="Order",
            fields=[
                ("order_id", models.UUIDField(default=uuid.uuid4, editable=False, primary_key=True, serialize=False)),
                ("account_id", models.TextField(editable=False)),
                ("items", models.JSONField()),
                ("amount", models.DecimalField(decimal_places=2, max_digits=17)),
                ("currency", models.CharField(max_length=3)),
            ],
            options={
                "db_table": "orders",
            },
        ),
    )
