import uuid

import django.db.models.deletion
from django.db import migrations, models


class Migration(migrations.Migration):
    initial = True

    operations = (
        migrations.CreateModel(
            name="Report",
            fields=[
                ("id", models.UUIDField(default=uuid.uuid4, editable=False, primary_key=True, serialize=False)),
                ("account_id", models.TextField(editable=False)),
                ("topic", models.TextField()),
                (
                    "status",
                    models.TextField(
                        choices=[("pending", "Pending"), ("succeeded", "Succeeded"), ("failed", "Failed")],
                        default="pending",
                        editable=False,
                    ),
                ),
                ("content", models.TextField(editable=False, null=True)),
            ],
            options={
                "db_table": "reports",
            },
        ),
        migrations.CreateModel(
            name="Charge",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("cents", models.IntegerField()),
                ("report", models.ForeignKey(on_delete=django.db.models.deletion.PROTECT, to="reports.report")),
            ],
            options={
                "db_table": "charges",
            },
        ),
    )
