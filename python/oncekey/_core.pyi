"""The pure functions of the protocol, shared with the gateway. Invalid input raises `ValueError`."""

from collections.abc import Sequence
from typing import Literal, TypeAlias

_Headers: TypeAlias = Sequence[tuple[bytes, bytes]]
_Outcome: TypeAlias = Literal["completed", "failed", "released", "unknown"]
_Mismatch: TypeAlias = Literal["host", "request"]
_StatusList: TypeAlias = tuple[Sequence[int], bool]  # The codes, and whether the route has set them.

VERSION: str
SCHEMA_VERSION: int
STEP_SCOPE_PREFIX: str

class Host:
    def add_to(self, recipe: str) -> str:
        """Returns the recipe with the host's names, if it has any."""

class Request:
    def __init__(self, method: str, path: str, query: str, headers: _Headers, body: bytes, max_size: int) -> None: ...
    def host(self) -> Host: ...
    def fingerprint(self, recipe: str) -> bytes | None:
        """Returns the 32-byte fingerprint, or None if the body decompresses to more than `max_size` bytes."""

def find_mismatch(used: str, host: Host | None, recorded: str) -> _Mismatch | None:
    """Returns why a call, hashed with the recipe `used`, is not a retry of a record with the recipe `recorded`.

    Returns None if the call must be hashed again with `recorded`. Without a `host`, host names are ignored.
    """

class KeySources:
    def __init__(self, key_from: Sequence[str], key_header: str) -> None: ...
    @property
    def decisive_header(self) -> bytes | None:
        """The lower-case name of the header without which a request has no key, if there is one."""
    @property
    def is_in_body(self) -> bool: ...
    def read(self, request: Request) -> str | None:
        """Returns the key, or None if the request has none. The error's text is advice for the client."""

class Recording:
    """Classifies responses, and chooses the headers to store. Pass None for a status list to use its default."""

    def __init__(
        self,
        release_status: _StatusList | None,
        retry_status: _StatusList | None,
        unknown_status: _StatusList | None,
        store_set_cookie: bool,
        drop_headers: Sequence[str],
        key_header: str,
    ) -> None: ...
    def classify(self, status: int, headers: _Headers) -> _Outcome:
        """Returns the outcome according to the status lists."""

    def declared_outcome(self, headers: _Headers) -> _Outcome | None:
        """Returns the value of `Oncekey-Outcome`, if there is one."""

    def recorded_lines(self, headers: _Headers) -> str:
        """Returns the headers that a replay repeats, as `name:value` lines. The values are decoded as Latin-1."""

def check_key(key: str) -> None: ...
def check_namespace(namespace: str) -> None: ...
def operation_id(namespace: str, scope: str, key: str) -> str: ...
def derive_key(operation_id: str, scope: str, name: str) -> str: ...
def recipe(ignore: Sequence[str], headers: Sequence[str]) -> str:
    """Returns the stored form of the fingerprint settings."""

def decode_replay(answer: bytes) -> tuple[int, list[tuple[bytes, bytes]], bytes] | None:
    """Returns the status, header lines and body in an answer of `_claim_or_replay`, or None if it has no replay."""

def problem(
    code: str,
    detail: str | None,
    operation_id: str | None,
    original_status: int | None,
    mismatch: _Mismatch | None,
    is_recoverable: bool,
    retry_after: int,
    profile: str,
    in_progress_status: int | None,
    as_page: bool,
) -> tuple[int, list[tuple[bytes, bytes]], bytes]:
    """Returns a problem's status, header lines and body. `retry_after` is in seconds."""

def qualify(schema: str, statement: str) -> str:
    """Rewrites a statement that names its objects as `oncekey.NAME` so that it uses `schema`."""

def install_statement(schema: str) -> str: ...
def revocations_query(schema: str) -> str: ...
def stall_query(schema: str, timeout_millis: int) -> str:
    """Returns a query for what a stalled server makes statements wait for. Its value is NULL if there is no stall."""
