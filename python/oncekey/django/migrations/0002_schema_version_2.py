"""Does nothing, like the first migration. It makes Django ask for `migrate`, which upgrades the schema."""

from django.db import migrations


class Migration(migrations.Migration):
    dependencies = (("oncekey", "0001_initial"),)
