"""Executes each operation once, with its idempotency key in the application's own PostgreSQL database.

`oncekey.fastapi` and `oncekey.django` protect HTTP endpoints. `once` protects one transaction anywhere
else, such as in a queue consumer.
"""

from oncekey._errors import ConfigurationError, InProgressError, KeyReusedError, OncekeyError, TransactionError
from oncekey._install import ainstall_schema, install_schema
from oncekey._once import Job, once
from oncekey._operation import Operation, Scope, current_operation
from oncekey._options import Options, RouteOptions

__all__ = [
    "ConfigurationError",
    "InProgressError",
    "Job",
    "KeyReusedError",
    "OncekeyError",
    "Operation",
    "Options",
    "RouteOptions",
    "Scope",
    "TransactionError",
    "ainstall_schema",
    "current_operation",
    "install_schema",
    "once",
]
