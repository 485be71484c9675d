"""Encodes the payloads and results of `once` as JSON."""

import dataclasses
import json
from collections.abc import Callable
from datetime import date, datetime, time
from decimal import Decimal
from enum import Enum
from typing import Any
from uuid import UUID

# A result marks the values that JSON has no type for: {"$type": "uuid", "value": "..."}.
_TYPE = "$type"

# A datetime is also a date, so it comes first.
_TYPES: dict[str, tuple[type, Callable[[str], object]]] = {
    "uuid": (UUID, UUID),
    "decimal": (Decimal, Decimal),
    "datetime": (datetime, datetime.fromisoformat),
    "date": (date, date.fromisoformat),
    "time": (time, time.fromisoformat),
}


def encode_payload(payload: object) -> bytes:
    """Equal values get equal JSON, whether they arrive parsed or as text, such as a UUID and its string."""
    return json.dumps(payload, default=_payload_value).encode()


def _payload_value(value: Any) -> object:
    if isinstance(value, Decimal):
        # `normalize` would round to the context's precision.
        text = f"{value:f}"
        return text.rstrip("0").rstrip(".") if "." in text else text
    if isinstance(value, UUID):
        return str(value)
    if isinstance(value, date | time):
        return value.isoformat()
    if isinstance(value, Enum):
        return value.value
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return dataclasses.asdict(value)
    if hasattr(value, "model_dump"):
        # A Pydantic model. A SQLModel row that has expired is empty until its fields are read.
        for name in type(value).model_fields:
            getattr(value, name)
        return value.model_dump(mode="json")
    raise TypeError(
        f"a payload cannot contain a {type(value).__name__}; use JSON values, UUIDs, decimals, dates, times, "
        "enums, dataclasses and Pydantic models"
    )


def encode_result(result: object) -> bytes:
    return json.dumps(_tag(result)).encode()


def _tag(value: object) -> object:
    if value is None or isinstance(value, str | int | float):
        return value
    if isinstance(value, list | tuple):
        return [_tag(item) for item in value]
    if isinstance(value, dict):
        if _TYPE not in value and all(isinstance(key, str) for key in value):
            return {key: _tag(item) for key, item in value.items()}
        if not any(isinstance(key, tuple) for key in value):
            return {_TYPE: "dict", "value": [[_tag(key), _tag(item)] for key, item in value.items()]}
    for name, (cls, _) in _TYPES.items():
        if isinstance(value, cls):
            return {_TYPE: name, "value": str(value)}
    raise TypeError(
        f"a result cannot contain a {type(value).__name__}; use JSON values, UUIDs, decimals, dates and times"
    )


def decode_result(body: bytes) -> Any:
    return json.loads(body, object_hook=_untag)


def _untag(members: dict[str, Any]) -> object:
    name = members.get(_TYPE)
    if name is None:
        return members
    if name == "dict":
        return dict(members["value"])
    _, parse = _TYPES[name]
    return parse(members["value"])
