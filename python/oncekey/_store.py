"""Calls to the SQL interface, and the periodic sweep."""

import json
import logging
import time
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from typing import Any, Literal, NamedTuple

from oncekey import _core, _metrics
from oncekey._database import Connection, Database
from oncekey._errors import ConfigurationError, sqlstate
from oncekey._options import Settings

logger = logging.getLogger("oncekey")

# JSON and UUIDs travel as text, so that the application's own type adapters do not apply to them.
_CLAIM = (
    "SELECT result, claim, operation_id::text, status, headers::text, body, "
    "current_setting('synchronous_standby_names') <> '' FROM oncekey.claim("
    "%s::text, %s::text, %s::bytea, %s::interval, %s::text, %s::text, %s::text, %s::text, %s::text, %s::interval)"
)
_COMPLETE = "SELECT oncekey.complete(%s::text, %s::integer, %s::text::jsonb, %s::bytea, true)"
_RELEASE = "SELECT oncekey.release(%s::text)"
_CONFIRM = "SELECT oncekey.confirm()"
_RECIPE = "SELECT oncekey.recipe(%s::text::uuid)"
_VERSION = "SELECT oncekey.schema_version()"
_SWEEP = "SELECT oncekey.sweep(%s::integer)"
_STATS = (
    "SELECT oldest_claim_age_seconds, completed_records, size_bytes, sweep_lag_seconds FROM oncekey.stats(%s::text)"
)

_SWEEP_BATCH_SIZE = 1000
_MAX_SWEEP_BATCHES = 100
_MAX_LABEL_LENGTH = 1024

_INSTALL = (
    "the schema {schema} is missing or outdated; install it with Django's `migrate`, "
    "`oncekey.alembic.install_schema()` in a migration, or `oncekey.install_schema(engine)`"
)
_CONFIGURATION_ERRORS = {
    "3F000": _INSTALL,  # invalid_schema_name
    "42883": _INSTALL,  # undefined_function
    "42501": (  # insufficient_privilege
        "this role cannot call oncekey's functions; run `GRANT USAGE ON SCHEMA {schema} TO role; "
        "GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA {schema} TO role`"
    ),
    "2D000": "the connection is in autocommit mode, which neither the engine nor the scope function's session may use",
}

_qualify = cache(_core.qualify)


@dataclass
class Response:
    """An HTTP response. Header names are in lower case."""

    status: int
    headers: list[tuple[str, str]]
    body: bytes


class Identity(NamedTuple):
    """The arguments of `oncekey.claim` that describe a request."""

    scope: str
    key: str
    fingerprint: bytes
    recipe: str
    route: str
    method: str
    path: str


class ClaimResult(NamedTuple):
    result: Literal["claimed", "completed", "in_progress", "key_reused"]
    claim: str | None
    operation_id: str
    response: Response | None
    has_sync_standbys: bool


class Store:
    """oncekey's schema in one database."""

    def __init__(self, database: Database, settings: Settings) -> None:
        self.database = database
        self._schema = settings.schema
        self._namespace = settings.namespace

    async def _call(self, connection: Connection, statement: str, *parameters: object) -> Sequence[Any]:
        try:
            return await connection.fetch_row(_qualify(self._schema, statement), parameters)
        except Exception as error:
            if message := _CONFIGURATION_ERRORS.get(sqlstate(error)):
                raise ConfigurationError(message.format(schema=self._schema)) from error
            raise

    async def check_version(self, connection: Connection) -> None:
        """Raises `ConfigurationError` unless the schema has our version. After one success, does nothing."""
        if self._schema in self.database.checked_schemas:
            return
        (version,) = await self._call(connection, _VERSION)
        if version != _core.SCHEMA_VERSION:
            raise ConfigurationError(
                f"the schema {self._schema} has version {version}, but this release of oncekey needs version "
                f"{_core.SCHEMA_VERSION}; use the release that installed the schema"
            )
        self.database.checked_schemas.add(self._schema)

    async def claim(self, connection: Connection, identity: Identity, settings: Settings) -> ClaimResult:
        scope, key, fingerprint, recipe, route, method, path = identity
        labels = route[:_MAX_LABEL_LENGTH], method, path[:_MAX_LABEL_LENGTH]
        arguments = scope, key, fingerprint, settings.ttl, self._namespace, *labels, recipe, settings.idle_timeout
        row = await self._call(connection, _CLAIM, *arguments)
        result, claim, operation_id, status, headers, body, has_sync_standbys = row
        response = None if status is None else Response(status, _decode_headers(headers), bytes(body))
        return ClaimResult(result, claim, operation_id, response, has_sync_standbys)

    async def can_claim(self, connection: Connection, identity: Identity, settings: Settings) -> bool:
        return (await self.claim(connection, identity, settings)).result == "claimed"

    async def recipe(self, connection: Connection, operation_id: str) -> str | None:
        """Returns the fingerprint settings with which a record was created."""
        recipe: str | None = (await self._call(connection, _RECIPE, operation_id))[0]
        return recipe

    async def complete(self, connection: Connection, claim: str, response: Response) -> None:
        headers = _encode_headers(response.headers)
        await self._call(connection, _COMPLETE, claim, response.status, headers, response.body)

    async def release(self, connection: Connection, claim: str) -> None:
        await self._call(connection, _RELEASE, claim)

    async def confirm(self, connection: Connection) -> None:
        await self._call(connection, _CONFIRM)

    async def maintain(self) -> None:
        """Deletes expired records and refreshes the gauges. Errors are logged."""
        is_up = _metrics.store_gauge("oncekey_store_up", "1 if the last sweep succeeded.")
        started = time.perf_counter()
        try:
            for _ in range(_MAX_SWEEP_BATCHES):
                (deleted,) = await self._call_and_commit(_SWEEP, _SWEEP_BATCH_SIZE)
                _metrics.records_deleted.inc(deleted)
                if deleted < _SWEEP_BATCH_SIZE:
                    break
            _metrics.child(_metrics.store_duration, "sweep").observe(time.perf_counter() - started)
            oldest_age, records, size, sweep_lag = await self._call_and_commit(_STATS, self._namespace)
        except Exception as error:
            # Above READ COMMITTED, the sweeps of two workers can conflict. The other one did the work.
            if not sqlstate(error).startswith("40"):
                logger.warning("cannot sweep expired records: %s", describe(error))
                _metrics.store_errors.inc()
                is_up.set(0)
            return
        is_up.set(1)
        _metrics.store_gauge("oncekey_processing_oldest_age_seconds", "Age of the oldest claim.").set(oldest_age)
        _metrics.store_gauge("oncekey_records", "Records by state.", "state").labels("completed").set(records)
        _metrics.store_gauge("oncekey_store_size_bytes", "Size of the records table.").set(size)
        _metrics.store_gauge("oncekey_sweep_lag_seconds", "Time since the oldest record expired.").set(sweep_lag)

    async def _call_and_commit(self, statement: str, *parameters: object) -> Sequence[Any]:
        async with self.database.transaction() as connection:
            return await self._call(connection, statement, *parameters)


def describe(error: BaseException) -> str:
    """Describes a driver's error without the statement's parameters, which include the key and the response."""
    original = getattr(error, "orig", error)
    return f"{type(original).__name__}: {str(original).partition(chr(10))[0]}"


def _encode_headers(headers: list[tuple[str, str]]) -> str:
    lines: dict[str, list[str]] = {}
    for name, value in headers:
        if name != "content-length":  # PostgreSQL would drop it too, but more slowly.
            lines.setdefault(name, []).append(value)
    return json.dumps(lines)


def _decode_headers(text: str) -> list[tuple[str, str]]:
    members = json.loads(text).items()
    return [(name, line) for name, lines in members for line in ([lines] if isinstance(lines, str) else lines)]
