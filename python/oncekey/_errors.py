"""The package's exceptions, and how it reports those of drivers."""

import logging

logger = logging.getLogger("oncekey")


class OncekeyError(Exception):
    """The base class of all errors that oncekey raises."""


class ConfigurationError(OncekeyError):
    """The options, the database or the schema are unusable. Nothing was committed."""


class ResponseError(OncekeyError):
    """A handler's response is streamed or too large to be recorded. Its writes were rolled back."""


class TransactionError(OncekeyError):
    """A handler used the database in a way that one transaction cannot reproduce. Its writes were rolled back."""


class InProgressError(OncekeyError):
    """Another transaction still holds the key after `duplicate_wait`. Try again later."""


class KeyReusedError(OncekeyError):
    """The key was already used with a different payload."""


def sqlstate(error: BaseException) -> str:
    """Returns the SQLSTATE of any driver's error, or "" if the server did not report one."""
    # SQLAlchemy and Django raise their own errors from the driver's.
    for candidate in (error, error.__cause__):
        if state := getattr(candidate, "sqlstate", None) or getattr(candidate, "pgcode", None):
            return str(state)
    return ""


def describe(error: BaseException) -> str:
    """Describes a driver's error without the statement's parameters, which include the key and the response."""
    original = getattr(error, "orig", error)
    return f"{type(original).__name__}: {str(original).partition(chr(10))[0]}"
