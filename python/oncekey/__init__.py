"""Executes each operation once, with its idempotency key in the application's own PostgreSQL database.

`oncekey.fastapi` and `oncekey.django` protect HTTP endpoints. `once` protects one transaction anywhere
else, such as in a queue consumer.
"""

from oncekey._errors import ConfigurationError, InProgressError, KeyReusedError, OncekeyError, TransactionError
from oncekey._once.api import OnceOptions, aonce, once
from oncekey._once.operation import Operation, Scope, current_operation
from oncekey._options import Options, RouteOptions
from oncekey._store.install import ainstall_schema, install_schema
from oncekey._store.unknown import UnknownOperation, alist_unknown, aresolve, list_unknown, resolve

__all__ = [
    "ConfigurationError",
    "InProgressError",
    "KeyReusedError",
    "OnceOptions",
    "OncekeyError",
    "Operation",
    "Options",
    "RouteOptions",
    "Scope",
    "TransactionError",
    "UnknownOperation",
    "ainstall_schema",
    "alist_unknown",
    "aonce",
    "aresolve",
    "current_operation",
    "install_schema",
    "list_unknown",
    "once",
    "resolve",
]
