"""Calls of oncekey's SQL functions, which `docs/reference/sql.md` describes.

JSON and UUIDs travel as text, so that the application's own type adapters do not apply to them.
"""

import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cache
from typing import Any, Literal

from oncekey import _core
from oncekey._drivers.base import Connection
from oncekey._errors import ConfigurationError, sqlstate
from oncekey._messages import Headers, Response
from oncekey._options import Settings

Outcome = Literal["completed", "failed", "released", "unknown"]

_CLAIM = (
    "SELECT result, status, headers::text, body, claim, "
    "result = 'completed' AND current_setting('synchronous_standby_names') <> '' "
    "FROM oncekey.claim(%s::text, %s::text, %s::bytea, %s::interval, %s::text, %s::text, %s::text, %s::text, "
    "%s::text, %s::interval, %s::interval, coalesce(%s::text::uuid, gen_random_uuid()), %s::interval)"
)
_LOOKUP = (
    "SELECT result, status, headers::text, body, CASE WHEN result = 'completed' THEN oncekey.confirm() END "
    "FROM oncekey.lookup(%s::text::uuid, %s::bytea)"
)
_TAKE_OVER = (
    "SELECT result, claim FROM oncekey.take_over("
    "%s::text::uuid, %s::bytea, %s::interval, %s::text::uuid, %s::integer, %s::interval)"
)
_FINISH = "SELECT oncekey.finish(%s::text, %s::text, %s::integer, %s::text::jsonb, %s::bytea, %s::text)"
_STATS = (
    "SELECT open_claims, completed_records, failed_records, unknown_records, oldest_claim_age_seconds, size_bytes, "
    "sweep_lag_seconds FROM oncekey.stats(%s::text)"
)

_MAX_LABEL_LENGTH = 1024
# The functions accept 64 KiB, in an encoding that is shorter than JSON.
_MAX_HEADERS_SIZE = 60_000

_NOT_INSTALLED = (
    "the schema {schema} is missing or outdated; install it with Django's `migrate`, "
    "`oncekey.alembic.install_schema()` in a migration, or `oncekey.install_schema(engine)`"
)
_NOT_GRANTED = (
    "this role cannot call oncekey's functions; run `GRANT USAGE ON SCHEMA {schema} TO role; "
    "GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA {schema} TO role`"
)
_CONFIGURATION_ERRORS = {
    "3F000": _NOT_INSTALLED,  # invalid_schema_name
    "42883": _NOT_INSTALLED,  # undefined_function
    "42501": _NOT_GRANTED,  # insufficient_privilege
    "2D000": "the connection is in autocommit mode, but a transactional route or a `once` block needs a transaction",
}

_qualify = cache(_core.qualify)


@dataclass
class Identity:
    """Identifies an operation, and tells a retry from a different request."""

    operation_id: str
    scope: str
    key: str
    recipe: str
    fingerprint: bytes
    fingerprint_with: Callable[[str], bytes]  # Computes the fingerprint with another recipe.
    route: str
    method: str = ""
    path: str = ""


@dataclass
class Found:
    """The state of a key."""

    result: Literal["claimed", "free", "in_progress", "completed", "unknown", "key_reused"]
    claim: str | None = None
    response: Response | None = None
    # Whether a failover could still undo the completed operation, until a transaction has confirmed it.
    is_unconfirmed: bool = False


@dataclass
class Stats:
    processing: int
    completed: int
    failed: int
    unknown: int
    oldest_claim_age_seconds: float
    size_bytes: int
    sweep_lag_seconds: float


class Functions:
    """The functions of one schema in one database. Each call runs in the connection's open transaction."""

    def __init__(self, schema: str) -> None:
        self._schema = schema
        self._has_our_version = False

    async def claim(
        self, connection: Connection, identity: Identity, settings: Settings, token: str | None = None
    ) -> Found:
        """Claims the key for this transaction, or with a `token` for the route's lease."""
        await self._check_version(connection)
        while True:
            result, status, headers, body, claim, is_unconfirmed = await self._call(
                connection,
                _CLAIM,
                identity.scope,
                identity.key,
                identity.fingerprint,
                settings.ttl,
                settings.namespace,
                identity.route[:_MAX_LABEL_LENGTH],
                identity.method,
                identity.path[:_MAX_LABEL_LENGTH],
                identity.recipe,
                settings.idle_timeout,
                None if token is None else settings.lease,
                token,
                settings.unknown_ttl,
            )
            if result != "key_reused" or not await self._adopt_recipe(connection, identity):
                return Found(result, claim, _decode(status, headers, body), is_unconfirmed)

    async def lookup(self, connection: Connection, identity: Identity) -> Found:
        """Reads the state of a key. If it is completed, the commit waits for the synchronous standbys."""
        while True:
            row = await self._call(connection, _LOOKUP, identity.operation_id, identity.fingerprint)
            result, status, headers, body, _ = row
            if result != "key_reused" or not await self._adopt_recipe(connection, identity):
                return Found(result, response=_decode(status, headers, body))

    async def _adopt_recipe(self, connection: Connection, identity: Identity) -> bool:
        """Fingerprints the request like the first one, if the settings have changed since (protocol rule F9)."""
        (recipe,) = await self._call(connection, "SELECT oncekey.recipe(%s::text::uuid)", identity.operation_id)
        if recipe in (None, identity.recipe):
            return False
        identity.fingerprint = identity.fingerprint_with(recipe)
        identity.recipe = recipe
        return True

    async def take_over(self, connection: Connection, identity: Identity, settings: Settings, token: str) -> Found:
        result, claim = await self._call(
            connection,
            _TAKE_OVER,
            identity.operation_id,
            identity.fingerprint,
            settings.lease,
            token,
            settings.max_attempts,
            settings.retry_window,
        )
        return Found(result, claim)

    async def abandon(self, connection: Connection, operation_id: str, token: str) -> bool:
        """Undoes a claim under which nothing has run. Returns False if the call must be repeated."""
        statement = "SELECT oncekey.abandon(%s::text::uuid, %s::text::uuid)"
        (is_done,) = await self._call(connection, statement, operation_id, token)
        return bool(is_done)

    async def complete(self, connection: Connection, claim: str, response: Response, settings: Settings) -> bool:
        """Records as much of a response as the settings allow. Returns False if the claim is no longer current."""
        await self._check_version(connection)
        headers = _encode_headers(response.headers, settings)
        body = response.body
        if not settings.store_body or len(body or b"") > settings.max_response_size:
            body = None
        if len(headers) > _MAX_HEADERS_SIZE:
            headers = "{}"
            body = None
        (is_current,) = await self._call(connection, _FINISH, claim, "completed", response.status, headers, body, None)
        return bool(is_current)

    async def finish(self, connection: Connection, claim: str, outcome: Outcome, cause: str = "") -> bool:
        """Ends a claim without a response. Returns False if it is no longer current."""
        (is_current,) = await self._call(connection, _FINISH, claim, outcome, None, None, None, cause)
        return bool(is_current)

    async def confirm(self, connection: Connection) -> None:
        await self._call(connection, "SELECT oncekey.confirm()")

    async def sweep(self, connection: Connection, batch_size: int) -> int:
        (deleted,) = await self._call(connection, "SELECT oncekey.sweep(%s::integer)", batch_size)
        return int(deleted)

    async def stats(self, connection: Connection, namespace: str) -> Stats:
        return Stats(*await self._call(connection, _STATS, namespace))

    async def _check_version(self, connection: Connection) -> None:
        if self._has_our_version:
            return
        (version,) = await self._call(connection, "SELECT oncekey.schema_version()")
        if version != _core.SCHEMA_VERSION:
            raise ConfigurationError(
                f"the schema {self._schema} has version {version}, but this release of oncekey needs version "
                f"{_core.SCHEMA_VERSION}; use the release that installed the schema"
            )
        self._has_our_version = True

    async def _call(self, connection: Connection, statement: str, *parameters: object) -> Sequence[Any]:
        try:
            return await connection.fetch_row(_qualify(self._schema, statement), *parameters)
        except Exception as error:
            message = _CONFIGURATION_ERRORS.get(sqlstate(error))
            if message is None:
                raise
            raise ConfigurationError(message.format(schema=self._schema)) from error


def _encode_headers(headers: Headers, settings: Settings) -> str:
    lines: dict[str, list[str]] = {}
    for name, value in settings.recording.recorded_headers(headers):
        lines.setdefault(name, []).append(value.decode("latin-1"))
    return json.dumps(lines)


def _decode(status: int | None, headers: str, body: bytes | None) -> Response | None:
    if status is None:
        return None
    response = Response(status, [], None if body is None else bytes(body))
    for name, lines in json.loads(headers).items():
        for line in [lines] if isinstance(lines, str) else lines:
            response.headers.append((name.encode(), line.encode("latin-1", "replace")))
    return response
