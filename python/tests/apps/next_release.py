"""Runs a module under a later release of oncekey, as in `python -m next_release alembic upgrade head`.

That release needs the next version of the schema, which adds a column and changes the body of a function.
"""

import re
import runpy
import sys

from oncekey import _core

CURRENT, NEXT = _core.SCHEMA_VERSION, _core.SCHEMA_VERSION + 1
UPGRADE = f"""
ALTER TABLE oncekey.idempotency_keys ADD note text;
CREATE OR REPLACE VIEW oncekey.oncekey_schema AS
    SELECT {NEXT} AS version, {CURRENT} AS oldest_supported_version, NULL AS copy_marker;
"""

installer = _core.install_statement("oncekey").replace("cannot commit until", "must wait until")
# Raise the version in each of the installer's comparisons, except those that guard the earlier upgrades.
installer = re.sub(rf"(?<!\nIF )((?:installed|oldest_supported) [<>=]+) {CURRENT}\b", rf"\1 {NEXT}", installer)
installer = installer.replace("-- === common.sql", f"{UPGRADE}-- === common.sql")
_core.SCHEMA_VERSION, _core.install_statement = NEXT, lambda schema: installer

del sys.argv[0]
runpy.run_module(sys.argv[0], run_name="__main__", alter_sys=True)
