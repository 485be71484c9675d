"""Describes the key and oncekey's responses in an OpenAPI document."""

import json
from dataclasses import replace
from typing import Any

from oncekey._messages import ProblemError
from oncekey._options import Settings

_CODES = ["in-progress", "key-missing", "key-invalid", "key-reused", "body-too-large", "store-unavailable"]

PROBLEM_SCHEMA_NAME = "IdempotencyProblem"
PROBLEM_SCHEMA = {
    "title": PROBLEM_SCHEMA_NAME,
    "description": "An RFC 9457 problem document.",
    "type": "object",
    "required": ["type", "title", "status", "detail", "code", "retry"],
    "properties": {
        "type": {"type": "string"},
        "title": {"type": "string"},
        "status": {"type": "integer"},
        "detail": {"type": "string"},
        "code": {"type": "string"},
        "retry": {"type": "string", "enum": ["same-key", "fix-request", "never"]},
        "operation_id": {"type": "string", "format": "uuid"},
    },
}


def document_key(operation: dict[str, Any], method: str, settings: Settings) -> None:
    """Adds the headers and query parameters that carry the key, unless the operation has them."""
    for source in settings.key_locations:
        location, _, name = source.partition(":")
        if location not in ("header", "query"):
            continue
        parameters = operation.setdefault("parameters", [])
        if all(parameter.get("name", "").lower() != name.lower() for parameter in parameters):
            parameters.append(
                {
                    "name": name,
                    "in": location,
                    "required": replace(settings, enabled=True).requires_key(method),
                    "description": "A unique value, such as a UUID. Send the same value with every retry.",
                    "schema": {"type": "string", "minLength": 1, "maxLength": 255},
                }
            )


def document_problems(operation: dict[str, Any], settings: Settings) -> None:
    """Adds oncekey's responses, unless the operation has them. They refer to `PROBLEM_SCHEMA`."""
    codes = _CODES if settings.has_transaction else [*_CODES, "outcome-unknown"]
    for code in codes:
        example = ProblemError(code).render(settings)
        response = operation.setdefault("responses", {}).setdefault(str(example.status), {"description": ""})
        # Take the description from the 409 form. With the status 202, `in-progress` is not a problem document, and its
        # `detail` gives no advice.
        advice = _body(ProblemError(code), replace(settings, in_progress_status=409))["detail"]
        line = f"`{code}`: {advice}"
        if line not in response["description"]:
            response["description"] = f"{response['description']}\n\n{line}".strip()
        media_type = dict(example.headers)[b"content-type"].decode()
        is_problem = media_type == "application/problem+json"
        content = {
            "schema": {"$ref": f"#/components/schemas/{PROBLEM_SCHEMA_NAME}"} if is_problem else {"type": "object"},
            "example": _body(ProblemError(code), settings),
        }
        response.setdefault("content", {}).setdefault(media_type, content)


def _body(problem: ProblemError, settings: Settings) -> Any:
    return json.loads(problem.render(settings).body or b"")
