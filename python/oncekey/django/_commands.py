"""The commands of the CLI that the admin's pages offer, ready to be pasted into a shell."""

import shlex
from dataclasses import dataclass
from typing import Any
from urllib.parse import quote, urlencode

from django.db import connections

from oncekey import _core
from oncekey.django._settings import configuration

# The only parameters that a command copies from the site's connection. Others can hold a secret, as `sslpassword` does.
# Without these, the CLI could send the password to a server that it has not verified.
_TLS_PARAMETERS = ("sslmode", "sslrootcert", "sslcert", "sslkey")

# Asks about `session_user`, because the CLI only logs in. It does not switch to Django's `assume_role`.
_CAN_READ_LOG = "SELECT has_table_privilege(session_user, to_regclass('oncekey.idempotency_audit'), 'SELECT')"


@dataclass(frozen=True)
class Commands:
    """The commands for one operation, or for the whole namespace. They never contain a password."""

    operation_id: str | None
    store: str
    has_role: bool  # Whether `store` names the site's role. It does not if the commands would fail with that role.

    @property
    def audit(self) -> str:
        return self._line("audit")

    @property
    def show(self) -> str:
        return self._line("show")

    def _line(self, subcommand: str) -> str:
        ids = [self.operation_id] if self.operation_id else []
        # Join the namespace to its option, because the CLI would read a name that starts with "-" as another option.
        namespace = f"--namespace={configuration().settings.namespace}"
        return shlex.join(["oncekey", "records", subcommand, *ids, "--store", self.store, namespace])


def commands_for(operation_id: str | None) -> Commands:
    """Returns the commands for the database that the site is connected to.

    It asks the open connection, because `DATABASES` may leave the address to a service file or to `PGHOST`, and the CLI
    reads neither.
    """
    config = configuration()
    with connections[config.alias].cursor() as cursor:
        cursor.execute(_core.qualify(config.settings.schema, _CAN_READ_LOG))
        has_role = cursor.fetchone() == (True,)
        return Commands(operation_id, _store_url(cursor.connection.info, config.settings.schema, has_role), has_role)


def _store_url(info: Any, schema: str, has_role: bool) -> str:
    """Returns the URL of the connection that `info`, a `ConnectionInfo` of psycopg 3 or psycopg2, describes."""
    given = info.get_parameters() if hasattr(info, "get_parameters") else info.dsn_parameters
    parameters = {name: given[name] for name in _TLS_PARAMETERS if name in given}
    if schema != "oncekey":
        parameters["oncekey_schema"] = schema
    role = f"{quote(info.user, safe='')}@" if has_role else ""
    # Encode the host too, because it can be an IPv6 address or the directory of a Unix socket.
    url = f"postgres://{role}{quote(info.host, safe='')}:{info.port}/{quote(info.dbname, safe='')}"
    return f"{url}?{urlencode(parameters, safe='/', quote_via=quote)}".removesuffix("?")
