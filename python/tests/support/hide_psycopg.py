"""Makes Django use psycopg2, by failing Django's own imports of psycopg 3.

Django prefers psycopg 3 if it can import it. It cannot be uninstalled, because the tests and their applications use it
to inspect the database. `cargo xtask test --only psycopg2` installs this file as the `sitecustomize` module of a
separate environment, so that it also applies to every server that a test starts.
"""

import builtins
from typing import Any

_import = builtins.__import__


def _import_unless_hidden(name: str, globals: Any = None, *args: Any, **kwargs: Any) -> Any:
    if name.partition(".")[0] == "psycopg" and (globals or {}).get("__name__", "").startswith("django."):
        raise ModuleNotFoundError("psycopg 3 is hidden from Django", name=name)
    return _import(name, globals, *args, **kwargs)


builtins.__import__ = _import_unless_hidden
