"""Describes the key header and oncekey's responses in an OpenAPI document."""

import json
from collections.abc import Iterable
from typing import Any

from oncekey._http import SAFE_METHODS, problem_response
from oncekey._options import Settings

_CODES = {
    "in-progress": "A request with this key is still running. Retry after `Retry-After` seconds.",
    "key-missing": "The request has no key.",
    "key-invalid": "The key is invalid.",
    "key-reused": "The key was used for a different request.",
    "body-too-large": "The request body is too large.",
    "store-unavailable": "The request could not be completed or confirmed. Retry with the same key.",
}

_PROBLEM_SCHEMA = {
    "title": "IdempotencyProblem",
    "description": "An RFC 9457 problem document.",
    "type": "object",
    "required": ["type", "title", "status", "detail", "code", "retry"],
    "properties": {
        "type": {"type": "string"},
        "title": {"type": "string"},
        "status": {"type": "integer"},
        "detail": {"type": "string"},
        "code": {"type": "string"},
        "retry": {"type": "string", "enum": ["same-key", "new-key", "never"]},
        "operation_id": {"type": "string", "format": "uuid"},
    },
}


def document_route(document: dict[str, Any], path: str, methods: Iterable[str], settings: Settings) -> None:
    """Adds to a route's operations, unless they already have the key header."""
    for method in set(methods) - SAFE_METHODS:
        operation = document.get("paths", {}).get(path, {}).get(method.lower())
        if operation is None:
            continue
        parameters = operation.setdefault("parameters", [])
        if not any(parameter.get("name", "").lower() == settings.key_header.lower() for parameter in parameters):
            parameters.append(
                {
                    "name": settings.key_header,
                    "in": "header",
                    "required": settings.requires_key(method),
                    "description": "A unique value, such as a UUID. Send the same value with every retry.",
                    "schema": {"type": "string", "minLength": 1, "maxLength": 255},
                }
            )
        document.setdefault("components", {}).setdefault("schemas", {})["IdempotencyProblem"] = _PROBLEM_SCHEMA
        for code, description in _CODES.items():
            _document_problem(operation.setdefault("responses", {}), code, description, settings)


def _document_problem(responses: dict[str, Any], code: str, description: str, settings: Settings) -> None:
    example = problem_response(code, settings.profile)
    media_type = dict(example.headers)["content-type"]
    response = responses.setdefault(str(example.status), {"description": ""})
    if description not in response["description"]:
        response["description"] = f"{response['description']}\n\n`{code}`: {description}".strip()
    is_problem = media_type == "application/problem+json"
    schema = {"$ref": "#/components/schemas/IdempotencyProblem"} if is_problem else {"type": "object"}
    response.setdefault("content", {}).setdefault(media_type, {"schema": schema, "example": json.loads(example.body)})
