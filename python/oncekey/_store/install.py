"""Installs oncekey's schema."""

from oncekey import _core
from oncekey._errors import ConfigurationError, describe, sqlstate
from oncekey._options import Settings
from oncekey._store.databases import call_sync, transaction_on

# The SQLSTATEs that become a `ConfigurationError`: the installer refused the schema, the role lacks a privilege, or the
# tables stayed locked. SQLAlchemy's own error would bury that message under the text of the whole installer.
_REFUSALS = ("55000", "42501", "55P03")


def install_schema(database: object, *, schema: str = "oncekey") -> None:
    """Creates or upgrades oncekey's tables and functions. Several processes can call it at once.

    Call this function in every deployment. A migration runs only once, so a call from there would miss later upgrades.
    If an upgrade cannot lock oncekey's tables in about 40 seconds, it changes nothing, and raises `ConfigurationError`.

    `database` is a PostgreSQL URL, or a synchronous engine, pool, session or connection. If it has an open transaction,
    the schema changes commit with that transaction.

    Raises `ConfigurationError` if the database is not PostgreSQL, if the installed schema is too new for this release,
    if your role lacks a privilege, or if the schema is controlled by another role that is not a superuser.

    The function leaves no connection in an engine's pool, so a server can fork afterwards. It never closes a pool, a
    session or a connection that you pass.
    """
    call_sync(ainstall_schema, database, schema=schema)


async def ainstall_schema(database: object, *, schema: str = "oncekey") -> None:
    """Like `install_schema`, for a URL or an asynchronous engine, pool, session or connection."""
    settings = Settings().update({"schema": schema})
    try:
        async with transaction_on(database) as connection:
            # Leave no connection in the pool. A server may fork next, and workers that inherit the same connection get
            # each other's rows.
            await connection.keep_out_of_pool()
            await connection.execute(_core.install_statement(settings.schema))
    except Exception as error:
        if sqlstate(error) in _REFUSALS:
            raise ConfigurationError(describe(error)) from None
        raise
