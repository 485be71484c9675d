from django.apps.registry import Apps
from django.db import migrations
from django.db.backends.base.schema import BaseDatabaseSchemaEditor

import oncekey
from oncekey.django import _configuration


def install_schema(apps: Apps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    alias, settings = _configuration()
    if schema_editor.connection.alias == alias:
        oncekey.install_schema(schema_editor.connection, schema=settings.schema)


class Migration(migrations.Migration):
    initial = True
    # Reversing keeps the schema, because without its records retries would execute again.
    operations = (migrations.RunPython(install_schema, migrations.RunPython.noop),)
