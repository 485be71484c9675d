"""Installs oncekey's schema in an Alembic migration."""

from alembic import op
from sqlalchemy import text

from oncekey import _core

__all__ = ["include_name", "install_schema"]


def install_schema(schema: str = "oncekey") -> None:
    """Creates or upgrades oncekey's tables and functions. Call it in a migration's `upgrade`.

    On a database other than PostgreSQL, where oncekey can only run disabled, it does nothing.
    """
    if op.get_context().dialect.name == "postgresql":
        # Escape the colons, because SQLAlchemy's `text` would read them as the start of a bind parameter.
        op.execute(text(_core.install_statement(schema).replace(":", r"\:")))


def include_name(name: str | None, type_: str, parent_names: object) -> bool:
    """Hides the schema `oncekey` from autogenerate. Pass it to `context.configure` if you set `include_schemas`."""
    return not (type_ == "schema" and name == "oncekey")
