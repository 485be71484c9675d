"""The running operation, as handlers see it."""

import inspect
from uuid import UUID

from oncekey import _core, _shared
from oncekey._database import Callback
from oncekey._errors import OncekeyError


class Operation:
    """One operation, which a scope and a key identify."""

    def __init__(self, operation_id: str, scope: str) -> None:
        self._id = operation_id
        self._scope = scope

    @property
    def id(self) -> UUID:
        """The ID in the `Oncekey-Operation-Id` header, logs and the dashboard. It is the same for every attempt."""
        return UUID(self._id)

    def derive_key(self, name: str) -> str:
        """Returns an idempotency key for a call to another service, such as a payment provider.

        The key is a UUID. It is the same for every attempt of the operation, and differs for each `name`.
        """
        return _core.derive_key(self._id, f"{self._scope}\n{name}")


def current_operation() -> Operation:
    """Returns the operation that the calling handler or `once` block executes.

    Raises `OncekeyError` if there is none, as in a request without a key.
    """
    shared = _shared.current.get()
    if shared is None or shared.operation is None:
        raise OncekeyError("no operation is running; the request has no key, or its route is not protected")
    return shared.operation


def after_commit(callback: Callback) -> None:
    """Calls `callback` after the running operation has really committed and its response has been sent.

    Use it to enqueue a task that reads the operation's rows, which other connections cannot see until
    then. It is not called after a rollback, for a replay, or if the process dies first. Its errors are
    logged. Outside an operation it is called at once, so it must then be synchronous.
    """
    shared = _shared.current.get()
    if shared is not None and shared.in_transaction:
        shared.callbacks.append(callback)
    elif inspect.iscoroutinefunction(callback):
        raise OncekeyError("after_commit cannot await a coroutine function outside an operation")
    else:
        callback()
