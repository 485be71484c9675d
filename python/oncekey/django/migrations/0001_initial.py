"""Does nothing, because `migrate` installs the schema before it runs any migration.

While this migration is unapplied, `runserver` and `migrate --check` report that `migrate` is needed.
"""

from django.db import migrations


class Migration(migrations.Migration):
    initial = True
