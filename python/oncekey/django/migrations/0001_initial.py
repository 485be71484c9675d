from django.apps.registry import Apps
from django.db import migrations
from django.db.backends.base.schema import BaseDatabaseSchemaEditor

import oncekey
from oncekey.django._settings import configuration


def install_schema(apps: Apps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    config = configuration()
    connection = schema_editor.connection
    # On any other database, oncekey can only run disabled. A system check says so.
    if connection.alias == config.alias and connection.vendor == "postgresql":
        oncekey.install_schema(connection, schema=config.settings.schema)


class Migration(migrations.Migration):
    initial = True
    # Reversing keeps the schema, because without its records retries would execute again.
    operations = (migrations.RunPython(install_schema, migrations.RunPython.noop),)
