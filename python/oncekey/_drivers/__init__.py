"""Adapts the application's engine, pool or connection. A driver is imported only when it is used."""

from importlib import import_module

from oncekey._database import Database
from oncekey._errors import ConfigurationError

# The package that defines the application's object, and the module that adapts it.
_ADAPTERS = {
    "asyncpg": "oncekey._drivers.asyncpg",
    "django": "oncekey._drivers.django",
    "psycopg": "oncekey._drivers.psycopg",
    "psycopg_pool": "oncekey._drivers.psycopg",
    "sqlalchemy": "oncekey._drivers.sqlalchemy",
}


def adapt(source: object) -> Database:
    """Returns the `Database` for `source`. From then on, checkouts from `source` join the running operation."""
    for base in type(source).__mro__:
        if module := _ADAPTERS.get(base.__module__.partition(".")[0]):
            database: Database | None = import_module(module).adapt(source)
            if database is not None:
                return database
    raise ConfigurationError(
        "oncekey needs a SQLAlchemy engine, an asyncpg or psycopg pool or connection, or a Django connection, "
        f"not {type(source).__module__}.{type(source).__qualname__}"
    )
