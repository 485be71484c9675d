"""The pure functions of the protocol, shared with the gateway. Invalid input raises `ValueError`."""

from collections.abc import Sequence

VERSION: str
SCHEMA_VERSION: int

def parse_key(lines: Sequence[bytes]) -> str:
    """Decodes the key from the lines of its header, of which there must be exactly one."""

def check_key(key: str) -> None: ...
def check_scope(scope: str) -> None: ...
def check_namespace(namespace: str) -> None: ...
def recipe(ignore: Sequence[str], headers: Sequence[str]) -> str:
    """Returns the stored form of the fingerprint settings."""

def fingerprint(
    recipe: str, method: str, path: str, query: str, headers: Sequence[tuple[bytes, bytes]], body: bytes, max_size: int
) -> bytes | None:
    """Returns a request's 32-byte fingerprint, or None if its body decompresses to more than `max_size` bytes."""

def problem(code: str, profile: str, detail: str | None, operation_id: str | None) -> tuple[int, str, bytes, bool]:
    """Returns a problem's status, media type and body, and whether the response needs `Retry-After`."""

def unrecorded_statuses() -> list[int]:
    """Returns the gateway's default `release_status` and `retry_status`."""

def derive_key(operation_id: str, name: str) -> str: ...
def qualify(schema: str, statement: str) -> str:
    """Rewrites a statement that names its objects as `oncekey.NAME` so that it uses `schema`."""

def install_statement(schema: str) -> str: ...
