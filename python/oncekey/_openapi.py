"""Describes the key header and oncekey's responses in an OpenAPI document."""

import json
from typing import Any

from oncekey._http import ProblemError
from oncekey._options import Settings

_CODES = ("in-progress", "key-missing", "key-invalid", "key-reused", "body-too-large", "store-unavailable")

_PROBLEM_SCHEMA = {
    "title": "IdempotencyProblem",
    "description": "An RFC 9457 problem document.",
    "type": "object",
    "required": ["type", "title", "status", "detail", "code", "retry"],
    "properties": {
        **{name: {"type": "string"} for name in ("type", "title", "detail", "code")},
        "status": {"type": "integer"},
        "retry": {"type": "string", "enum": ["same-key", "new-key", "never"]},
        "operation_id": {"type": "string", "format": "uuid"},
    },
}


def document_operation(document: dict[str, Any], path: str, method: str, settings: Settings) -> None:
    """Adds what the operation does not have yet, unless the document omits the operation."""
    if (operation := document.get("paths", {}).get(path, {}).get(method.lower())) is None:
        return
    parameters = operation.setdefault("parameters", [])
    if not any(parameter.get("name", "").lower() == settings.key_header.lower() for parameter in parameters):
        header = {"name": settings.key_header, "in": "header", "required": settings.requires_key(method)}
        header["description"] = "A unique value, such as a UUID. Send the same value with every retry."
        parameters.append({**header, "schema": {"type": "string", "minLength": 1, "maxLength": 255}})
    document.setdefault("components", {}).setdefault("schemas", {})["IdempotencyProblem"] = _PROBLEM_SCHEMA
    for code in _CODES:
        example = ProblemError(code).render(settings.profile)
        response = operation.setdefault("responses", {}).setdefault(str(example.status), {"description": ""})
        # The default profile's `in-progress` is not a problem document, and has no advice.
        line = f"`{code}`: {json.loads(ProblemError(code).render('ietf').body)['detail']}"
        if line not in response["description"]:
            response["description"] = f"{response['description']}\n\n{line}".strip()
        media_type = dict(example.headers)["content-type"]
        schema = {"$ref": "#/components/schemas/IdempotencyProblem"} if "problem" in media_type else {"type": "object"}
        content = {"schema": schema, "example": json.loads(example.body)}
        response.setdefault("content", {}).setdefault(media_type, content)
