"""Executes each operation once, by committing its idempotency key in the application's own transaction.

`oncekey.fastapi` and `oncekey.django` protect HTTP endpoints. `once` protects any other block of code,
such as a queue consumer.
"""

from oncekey._errors import (
    ConfigurationError,
    InProgressError,
    KeyReusedError,
    OncekeyError,
    ResponseError,
    TransactionError,
)
from oncekey._once import Job, once
from oncekey._operation import Operation, after_commit, current_operation
from oncekey._options import Options, RouteOptions
from oncekey._schema import ainstall_schema, install_schema

__all__ = [
    "ConfigurationError",
    "InProgressError",
    "Job",
    "KeyReusedError",
    "OncekeyError",
    "Operation",
    "Options",
    "ResponseError",
    "RouteOptions",
    "TransactionError",
    "after_commit",
    "ainstall_schema",
    "current_operation",
    "install_schema",
    "once",
]
