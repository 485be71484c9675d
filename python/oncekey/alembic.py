"""Installs oncekey's schema in an Alembic migration."""

from alembic import op
from sqlalchemy import text

from oncekey import _core
from oncekey._errors import ConfigurationError

__all__ = ["include_name", "install_schema"]


def install_schema(schema: str = "oncekey") -> None:
    """Creates oncekey's tables and functions, unless they exist. Call it in a migration's `upgrade`."""
    if (dialect := op.get_context().dialect.name) != "postgresql":
        raise ConfigurationError(f"oncekey needs PostgreSQL, but this migration runs on {dialect}")
    # `text` would take a colon for the start of a parameter.
    op.execute(text(_core.install_statement(schema).replace(":", r"\:")))


def include_name(name: str | None, type_: str, parent_names: object) -> bool:
    """Hides the schema `oncekey` from autogenerate. Pass it to `context.configure` if you set `include_schemas`."""
    return not (type_ == "schema" and name == "oncekey")
