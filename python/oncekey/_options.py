"""Options, their defaults and their validation."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import timedelta
from typing import Any, Literal, Self, TypedDict

from oncekey import _core
from oncekey._errors import ConfigurationError


class RouteOptions(TypedDict, total=False):
    """The options that can differ between routes."""

    ttl: timedelta
    """How long a response is replayed. The default is 48 hours."""
    require_key: bool
    """Whether a POST or PATCH without a key gets 400, which is the default, or runs unprotected."""
    duplicate_wait: timedelta
    """How long a duplicate waits for the first request before it gets 202. The default is 10 seconds."""
    idle_timeout: timedelta
    """How long a handler may leave its transaction idle before PostgreSQL ends it. The default is 10 minutes."""
    fingerprint_ignore: Sequence[str]
    """Values that may differ in a retry: JSON pointers, `query:NAME` and `form:NAME`."""
    fingerprint_headers: Sequence[str]
    """Request headers that must be equal in a retry."""
    release_status: Collection[int]
    """Statuses below 500 that leave no record. The default is 308, 401, 403, 408, 425 and 429."""
    max_response_size: int
    """The largest response body, in bytes. The default is 1 MiB."""
    gateway: bool
    """Whether to complete the claim in a gateway's `Oncekey-Claim` header instead of claiming the key."""


class Options(RouteOptions, total=False):
    """The options of an application. They include the defaults for its routes."""

    namespace: str
    """Separates the keys of services that share a database. The default is `default`."""
    schema: str
    """The PostgreSQL schema of oncekey's objects. The default is `oncekey`."""
    key_header: str
    """The default is `Idempotency-Key`."""
    profile: Literal["default", "ietf"]
    """`ietf` follows the IETF draft: 409 for a request in progress, and 422 for a reused key."""
    max_request_size: int
    """The largest request body, in bytes. The default is 1 MiB."""
    max_waiters_per_key: int
    """The most duplicates of one request that may wait in a process. The default is 64."""
    max_waiters_total: int
    """The most duplicates that may wait in a process. The default is 256."""
    sweep_interval: timedelta | None
    """How often to delete expired records and refresh the gauges. The default is 30 seconds. None means never."""


@dataclass(frozen=True)
class Settings:
    """Validated `Options`, with their defaults."""

    ttl: timedelta = timedelta(hours=48)
    require_key: bool = True
    # Shorter than the gateway's, because gunicorn kills a synchronous worker that waits for 30 seconds.
    duplicate_wait: timedelta = timedelta(seconds=10)
    idle_timeout: timedelta = timedelta(minutes=10)
    fingerprint_ignore: Sequence[str] = ()
    fingerprint_headers: Sequence[str] = ()
    release_status: Collection[int] = frozenset(_core.unrecorded_statuses())
    max_response_size: int = 1024 * 1024
    gateway: bool = False
    namespace: str = "default"
    schema: str = "oncekey"
    key_header: str = "Idempotency-Key"
    profile: str = "default"
    max_request_size: int = 1024 * 1024
    max_waiters_per_key: int = 64
    max_waiters_total: int = 256
    sweep_interval: timedelta | None = timedelta(seconds=30)
    recipe: str = field(init=False)

    def __post_init__(self) -> None:
        for name in Options.__annotations__:
            if name != "sweep_interval" or self.sweep_interval is not None:
                _check(name, getattr(self, name), getattr(Settings, name))
        if self.profile not in ("default", "ietf"):
            raise ConfigurationError(f'profile must be "default" or "ietf", not {self.profile!r}')
        try:
            _core.check_namespace(self.namespace)
            _core.qualify(self.schema, "")
            vars(self)["recipe"] = _core.recipe(list(self.fingerprint_ignore), list(self.fingerprint_headers))
        except (TypeError, ValueError) as error:
            raise ConfigurationError(f"invalid option: {error}") from None

    def requires_key(self, method: str) -> bool:
        # PUT and DELETE are idempotent by definition, so clients need not send a key with them.
        return self.require_key and method in ("POST", "PATCH")

    def update(self, options: Mapping[str, Any], allowed: type = Options) -> Self:
        """Returns a copy with `options`, which must be among those of the class `allowed`."""
        for name in options:
            if name not in Options.__annotations__:
                raise ConfigurationError(f"unknown option {name!r}; use one of {', '.join(allowed.__annotations__)}")
            if name not in allowed.__annotations__:
                raise ConfigurationError(f"{name} cannot differ between routes; set it for the whole application")
        return replace(self, **options) if options else self


def _check(name: str, value: object, default: object) -> None:
    """Checks that an option's value is of the same kind as its default."""
    match default:
        case timedelta():
            least = timedelta(0) if name == "duplicate_wait" else timedelta(milliseconds=1)
            days = 36000 if name == "ttl" else 24  # The limits of `oncekey.claim`.
            is_valid = isinstance(value, timedelta) and least <= value <= timedelta(days)
            expected = f"a positive datetime.timedelta of at most {days} days"
        case bool():
            is_valid, expected = isinstance(value, bool), "True or False"
        case int():
            is_valid, expected = isinstance(value, int) and value >= 0, "an integer of at least 0"
        case str():
            is_valid, expected = isinstance(value, str) and value != "", "a string"
        case _:
            item = int if name == "release_status" else str
            is_list = isinstance(value, Collection) and not isinstance(value, str)
            is_valid = is_list and all(isinstance(entry, item) for entry in value)  # type: ignore[attr-defined]
            expected = f"a list of {item.__name__}"
    if not is_valid:
        raise ConfigurationError(f"{name} must be {expected}, not {value!r}")
