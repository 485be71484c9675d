from django.apps.registry import Apps
from django.db import migrations
from django.db.backends.base.schema import BaseDatabaseSchemaEditor

from oncekey import _core
from oncekey._drivers.django import check_database
from oncekey.django import _conf


def install_schema(apps: Apps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    alias, settings = _conf.load()
    if schema_editor.connection.alias == alias:
        check_database(schema_editor.connection)
        schema_editor.execute(_core.install_statement(settings.schema), params=None)


class Migration(migrations.Migration):
    initial = True
    # Reversing keeps the schema, because without its records retries would execute again.
    operations = (migrations.RunPython(install_schema, migrations.RunPython.noop),)
