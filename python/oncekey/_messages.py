"""Requests, responses and problems, independent of the framework."""

from dataclasses import dataclass

from oncekey import _core
from oncekey._options import Settings

Headers = list[tuple[bytes, bytes]]
"""Header lines. Their names are in lower case."""

_RETRY_AFTER_SECONDS = b"2"


@dataclass
class Request:
    method: str
    path: str
    query: str
    headers: Headers
    body: bytes | None = b""  # None if it exceeds `max_request_size`. Empty if it is not needed.
    is_truncated: bool = False  # Whether the connection ended before the body did.

    def may_have_key(self, settings: Settings) -> bool:
        """Returns whether oncekey needs the body, either to find the key or to fingerprint the request."""
        if not settings.enabled or settings.gateway:
            return False
        if settings.key_sources.is_in_body:
            return True
        if settings.key_from and self.query:
            return True
        return not settings.key_headers.isdisjoint(dict(self.headers))


@dataclass
class Response:
    status: int
    headers: Headers
    body: bytes | None  # None if it is streamed, too large or not recorded.


@dataclass(eq=False)
class ProblemError(Exception):
    """An error that the client gets as one of the problems in `docs/problems.md`."""

    code: str
    detail: str | None = None
    original_status: int | None = None
    is_recoverable: bool = False  # Whether a retry may execute, although the code is usually final.

    def render(self, settings: Settings, operation_id: str | None = None) -> Response:
        # A committed claim does not prove that its owner is alive, so clients must not take it for a success.
        may_accept = settings.transactional and settings.profile == "default"
        status, media_type, body, is_transient = _core.problem(
            self.code,
            self.detail,
            operation_id,
            self.original_status,
            self.is_recoverable,
            settings.profile,
            settings.in_progress_status or (202 if may_accept else 409),
        )
        headers = [
            (b"content-type", media_type.encode()),
            (b"cache-control", b"no-store"),
            (b"oncekey-problem", self.code.encode()),
        ]
        if is_transient:
            headers.append((b"retry-after", _RETRY_AFTER_SECONDS))
        return Response(status, headers, body)


def body_too_large(settings: Settings) -> ProblemError:
    return ProblemError("body-too-large", f"Send a body of at most {settings.max_request_size} bytes, with a new key.")
