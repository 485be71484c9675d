import django.utils.timezone
from django.db import migrations, models


class Migration(migrations.Migration):
    initial = True

    operations = (
        migrations.CreateModel(
            name="DueReceipt",
            fields=[
                ("order_id", models.BigIntegerField(primary_key=True, serialize=False)),
                ("attempts", models.IntegerField(default=0)),
                ("due_at", models.DateTimeField(default=django.utils.timezone.now)),
            ],
            options={
                "db_table": "due_receipts",
                "indexes": [models.Index(fields=["attempts", "due_at"], name="due_receipts_next")],
            },
        ),
    )
