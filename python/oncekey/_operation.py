"""Operations and their scopes, as the application sees them."""

import json
from contextvars import ContextVar
from datetime import timedelta
from typing import Self
from uuid import UUID, uuid4

from oncekey import _core
from oncekey._errors import OncekeyError

ScopePart = str | int | UUID

Scope = ScopePart | tuple[ScopePart, ...]
"""Who owns a key: the ID of an account, or several IDs such as `(tenant, user)`. `7` and `"7"` are the same ID."""


class Operation:
    """One operation, which a scope and a key identify."""

    _has_steps = False  # Whether this attempt has derived a key or entered a `once` block.

    def __init__(self, operation_id: str, scope: str) -> None:
        self._id = operation_id
        self._scope = scope

    @property
    def id(self) -> UUID:
        """The ID in the `Oncekey-Operation-Id` header, logs and the dashboard. It is the same for every attempt."""
        return UUID(self._id)

    def derive_key(self, name: str) -> str:
        """Returns an idempotency key for one step of the operation, such as a call to a payment provider.

        The key is a UUID. It is the same for every attempt of the operation, and differs for each `name`.
        """
        self._has_steps = True
        return _core.derive_key(self._id, f"{self._scope}\n{name}")


def unrecorded_operation() -> Operation:
    """Returns the operation of a request that has no key. No retry shares it."""
    return Operation(str(uuid4()), "")


class Slot:
    """Holds the running operation. A request or a `once` block enters an empty slot of its own.

    Threads and tasks get a copy of the context, but share its slot.
    """

    operation: Operation | None = None

    least_ttl = timedelta(0)
    """How long the `once` blocks inside the operation must be kept, so that its retries find them."""

    def copy(self) -> "Slot":
        """Returns another slot with this operation, for code that runs after this one has been left."""
        slot = Slot()
        slot.operation, slot.least_ttl = self.operation, self.least_ttl
        return slot

    def __enter__(self) -> Self:
        self._token = _slot.set(self)
        return self

    def __exit__(self, *_: object) -> None:
        # Copies of the context can outlive the block. uvicorn may even start the next request in one.
        self.operation = None
        try:
            _slot.reset(self._token)
        except ValueError:
            return  # FastAPI enters and exits a synchronous dependency in different contexts.


class GeneratorSlot:
    """Surrounds each step of a generator, which goes on in the slot where it stopped, such as a `once` block's."""

    def __init__(self, slot: Slot) -> None:
        self._current: Slot | None = slot

    def __enter__(self) -> None:
        self._outer = _slot.get()
        _slot.set(self._current)

    def __exit__(self, *_: object) -> None:
        self._current = _slot.get()
        _slot.set(self._outer)


_slot: ContextVar[Slot | None] = ContextVar("oncekey_slot", default=None)


def current_slot() -> Slot:
    return _slot.get() or Slot()


def ensure_operation() -> None:
    """Gives a random operation to a request that passes through a protected route without a claim."""
    slot = current_slot()
    slot.operation = slot.operation or unrecorded_operation()


def current_operation() -> Operation:
    """Returns the operation of the innermost protected handler or `once` block.

    Without a key, or with `enabled=False`, each request has an operation with a random ID. Raises `OncekeyError`
    outside a protected route or a block.
    """
    operation = current_slot().operation
    if operation is None:
        raise OncekeyError("no operation is running; call it in a protected route or a `once` block")
    return operation


def to_text(name: str, value: object) -> str:
    """Converts an ID or a key. Other types are refused, because `str` may give many objects the same text."""
    if isinstance(value, bool) or not isinstance(value, ScopePart):
        raise TypeError(f"the {name} must be a str, an int or a UUID, not {type(value).__name__}")
    return str(value)


def encode_scope(scope: object) -> str | None:
    """Returns the stored form of a scope, or None if the caller or a part of the scope is missing.

    A tuple becomes a JSON array. So does a single ID that starts with a bracket, which could imitate one.
    """
    parts = scope if isinstance(scope, tuple) else (scope,)
    texts = [to_text("scope", part) for part in parts if part is not None]
    if len(texts) < len(parts) or not any(texts):
        return None
    if len(texts) == 1 and not texts[0].startswith("["):
        return texts[0]
    return json.dumps(texts, separators=(",", ":"), ensure_ascii=False)
