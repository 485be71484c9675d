"""Makes Django log a 503 that only asks for a retry as a warning (protocol rule W2).

Django would otherwise log it as an error, and mail it to `ADMINS` together with the form's fields.
"""

import logging

from django.http import HttpRequest, HttpResponse

# The problems that ordinary duplicates and retries get while nothing is broken.
_ROUTINE_PROBLEMS = ("in-progress", "overloaded", "not-committed")

_IS_ROUTINE = "oncekey_has_routine_problem"  # An attribute of a request.

_request_logger = logging.getLogger("django.request")


def note_problem(request: HttpRequest, response: HttpResponse) -> None:
    """Marks a request that gets a routine problem. A mark on the response would be lost if middleware replaced that."""
    if response.get("Oncekey-Problem") in _ROUTINE_PROBLEMS:
        setattr(request, _IS_ROUTINE, True)
        _request_logger.addFilter(_lower_level)


def _lower_level(record: logging.LogRecord) -> bool:
    is_routine = getattr(getattr(record, "request", None), _IS_ROUTINE, False)
    if not is_routine or record.exc_info or getattr(record, "status_code", None) != 503:
        return True
    record.levelno, record.levelname = logging.WARNING, "WARNING"
    return _request_logger.isEnabledFor(logging.WARNING)
