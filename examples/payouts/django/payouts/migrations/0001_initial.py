import uuid

import django.db.models.deletion
from django.db import migrations, models


class Migration(migrations.Migration):
    initial = True

    operations = (
        migrations.CreateModel(
            name="Wallet",
            fields=[
                ("id", models.AutoField(primary_key=True, serialize=False)),
                ("cents", models.BigIntegerField()),
            ],
            options={"db_table": "wallets"},
        ),
        migrations.CreateModel(
            name="Payout",
            fields=[
                ("id", models.UUIDField(default=uuid.uuid4, primary_key=True, serialize=False)),
                ("wallet", models.ForeignKey(on_delete=django.db.models.deletion.PROTECT, to="payouts.wallet")),
                ("iban", models.TextField()),
                ("cents", models.PositiveBigIntegerField()),
                ("status", models.TextField(default="pending")),
                ("calls", models.IntegerField(default=0)),
                ("created_at", models.DateTimeField()),
            ],
            options={"db_table": "payouts"},
        ),
    )
