"""Executes each operation once, by committing its idempotency key in the application's own transaction.

`oncekey.fastapi` and `oncekey.django` protect HTTP endpoints. `once` protects any other block of code,
such as a queue consumer.
"""

from oncekey._attempt import Operation as Operation
from oncekey._attempt import after_commit as after_commit
from oncekey._attempt import current_operation as current_operation
from oncekey._errors import ConfigurationError as ConfigurationError
from oncekey._errors import InProgressError as InProgressError
from oncekey._errors import KeyReusedError as KeyReusedError
from oncekey._errors import OncekeyError as OncekeyError
from oncekey._errors import ResponseError as ResponseError
from oncekey._errors import TransactionError as TransactionError
from oncekey._once import Job as Job
from oncekey._once import once as once
from oncekey._options import Options as Options
from oncekey._options import RouteOptions as RouteOptions
from oncekey._store import ainstall_schema as ainstall_schema
from oncekey._store import install_schema as install_schema
