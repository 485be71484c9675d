"""The search on the admin's page. PostgreSQL filters the operations, and sends only one page of them."""

import json
import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

from django.db import connections

from oncekey._coroutines import run_sync
from oncekey._errors import ConfigurationError
from oncekey._store.databases import transaction_on
from oncekey._store.functions import Functions
from oncekey._store.unknown import ALL_ROWS, UnknownOperation, decode_operation
from oncekey.django._settings import configuration

PAGE_SIZE = 100

# Matches an operation ID in any text, such as a line of a log, unless the ID is a segment of a path.
_ID = re.compile(r"(?<!/)[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")

# How closely an operation matches the search, or NULL if it does not. `term` is `typed` without surrounding spaces.
#
# 1. The search is empty, or is exactly the scope.
# 2. It is at least the first eight characters of the operation ID, or any text with the whole ID. Or it is whole
#    segments of the path or the route, with a slash. The method may come first.
# 3. It is similar to the scope, or to whole parts of a scope such as `["acme","7"]`. Letter case, spaces, quotes and
#    brackets are ignored, so this can be another caller.
#
# A search for any substring could not select the customer `7`, because most IDs and many paths have that digit.
_DISTANCE = """CASE
    WHEN term = '' OR typed = scope THEN 1
    WHEN length(term) > 36 AND strpos(lower(term), operation_id::text) > 0
        OR length(term) >= 8 AND starts_with(operation_id::text, translate(lower(term), '"', ''))
        OR strpos(term, '/') > 0 AND strpos(concat(method, ' ', path, '/ /', route, '/'), rtrim(term, '/') || '/') > 0
        THEN 2
    WHEN strpos(',' || translate(lower(scope), ' "[]', '') || ',', ',' || translate(lower(term), ' "[]', '') || ',') > 0
        THEN 3
END"""

# `chosen` keeps only the closest matches, so that one customer can be selected. It keeps similar scopes only on
# request. Otherwise another customer's operations would take the place of the last one that was resolved.
#
# A page starts after a `claim_no`. If it started at a position, it would skip an operation for each earlier one that
# has been resolved since. If nothing follows, for example because the last page's only operation has been resolved,
# the result is the end of the list.
_PAGE = f"""WITH found AS (
    SELECT listed.*, {_DISTANCE} AS distance
    FROM oncekey.list_unknown(%s::text, {ALL_ROWS}, NULL, %s::boolean) AS listed,
        (SELECT %s::text, %s::text) AS search (typed, term)
), chosen AS (
    SELECT * FROM found
    WHERE distance <= CASE WHEN %s::boolean THEN 3 ELSE (SELECT least(min(distance), 2) FROM found) END
), counts AS (
    SELECT count(*) AS total, count(*) FILTER (WHERE claim_no <= %s::bigint) AS earlier FROM chosen
), start AS (
    SELECT total, CASE WHEN earlier < total THEN earlier ELSE greatest(total - {PAGE_SIZE}, 0) END AS skipped
    FROM counts
), numbered AS (
    SELECT *, row_number() OVER (ORDER BY claim_no) AS position FROM chosen
)
SELECT total,
    (SELECT count(distance) FROM found),
    skipped,
    (SELECT claim_no FROM numbered WHERE position = skipped - {PAGE_SIZE}),
    (
        SELECT json_agg(page ORDER BY position)::text FROM numbered AS page
        WHERE position - skipped BETWEEN 1 AND {PAGE_SIZE}
    )
FROM start"""

_RECORD_COLUMNS = """id, claim_no, scope, method, path, deadline, response_status,
    response_body IS NOT NULL AS is_stored, oncekey._effective_state(k, clock_timestamp()) AS state"""

_RECORD = f"""SELECT json_agg(found)::text FROM (
    SELECT {_RECORD_COLUMNS} FROM oncekey.idempotency_keys AS k
    WHERE namespace = %s::text AND scope_source = 'sql' AND id = %s::text::uuid
) AS found"""

# Starts the list at a known `claim_no` and takes one row, so that PostgreSQL reads no other finished record.
_LISTED = """SELECT json_agg(listed)::text FROM oncekey.list_unknown(%s::text, 1, %s::bigint - 1, %s::boolean) AS listed
WHERE operation_id = %s::text::uuid"""

# Returns a few running operations, and how many it has left out because their scopes are only similar.
_RUNNING = f"""WITH found AS (
    SELECT {_RECORD_COLUMNS}, {_DISTANCE} AS distance
    FROM (SELECT %s::text, %s::text, %s::text) AS search (own_namespace, typed, term),
        oncekey.idempotency_keys AS k,
        LATERAL (SELECT id AS operation_id) AS renamed
    WHERE namespace = own_namespace
        AND scope_source = 'sql'
        AND state = 'processing' AND expires_at IS NULL AND deadline > statement_timestamp()
), chosen AS (
    SELECT * FROM found WHERE distance <= CASE WHEN %s::boolean THEN 3 ELSE 2 END
)
SELECT (SELECT count(distance) FROM found) - (SELECT count(*) FROM chosen), json_agg(page)::text
FROM (SELECT * FROM chosen ORDER BY distance, claim_no LIMIT 10) AS page"""


@dataclass(repr=False)
class Result:
    """What a search has found."""

    operations: list[UnknownOperation] = field(default_factory=list)  # One page of those that can be resolved.
    count: int = 0  # How many there are on all pages.
    skipped: int = 0  # How many of them come before this page.
    previous_after: int | None = None  # The `claim_no` after which the previous page starts, unless that is the first.
    similar_count: int = 0  # How many looser matches were left out.
    unlisted: list[dict[str, Any]] = field(default_factory=list)  # A few matching records that cannot be resolved.
    lookup_id: str | None = None  # The ID by which the search named a record, so that nothing else was searched.
    can_read_table: bool = True  # A role without that privilege finds only what `list_unknown` returns.

    @property
    def end(self) -> int:
        """The position of this page's last operation in the whole list, counted from 1."""
        return self.skipped + len(self.operations)


class _Functions(Functions):
    async def fetch(self, statement: str, *parameters: object) -> Sequence[Any]:
        async with transaction_on(connections[configuration().alias]) as connection:
            return await self._call(connection, statement, configuration().settings.namespace, *parameters)


def search(typed: str, *, include_errors: bool, include_similar: bool = False, after: int | None = None) -> Result:
    """Finds operations by their ID, scope or path. Only `include_errors` makes it read all finished records."""
    term, result = typed.strip(), Result()
    try:
        if (found := _ID.search(term.lower())) and (records := _decode(*_fetch(_RECORD, found[0]))):
            return _describe_one(records[0])
        if term:
            result.similar_count, running = _fetch(_RUNNING, typed, term, include_similar)
            result.unlisted = _decode(running)
    except ConfigurationError:
        result.can_read_table = False
    page = _fetch(_PAGE, include_errors, typed, term, include_similar, after)
    result.count, matches, result.skipped, result.previous_after, rows = page
    result.operations = _decode_operations(rows)
    result.similar_count += matches - result.count
    return result


def _describe_one(record: dict[str, Any]) -> Result:
    is_error = record["state"] == "completed" and record["response_status"] >= 500
    if is_error or record["state"] == "unknown":
        operations = _decode_operations(*_fetch(_LISTED, record["claim_no"], is_error, record["id"]))
        if operations:
            return Result(operations, count=1, lookup_id=record["id"])
    return Result(unlisted=[record], lookup_id=record["id"])


def _fetch(statement: str, *parameters: object) -> Sequence[Any]:
    """Returns the row of a statement whose first parameter is the namespace."""
    return run_sync(_Functions(configuration().settings.schema).fetch(statement, *parameters))


def _decode(rows: str | None) -> list[dict[str, Any]]:
    return list(json.loads(rows or "[]"))


def _decode_operations(rows: str | None) -> list[UnknownOperation]:
    settings = configuration().settings
    return [decode_operation(row, settings.namespace, settings.schema) for row in _decode(rows)]


def readable(text: str) -> str:
    """Escapes the characters that are invisible or reorder their neighbors, including a space at either end."""
    # Escape a backslash too if it looks like the start of an escape, so that `parse_query` can reverse this.
    text = re.sub(r"^ | $|\\(?=u\{)", lambda found: f"\\u{{{ord(found[0]):x}}}", text)
    return "".join(each if each.isprintable() else f"\\u{{{ord(each):x}}}" for each in text)


def parse_query(query: str) -> str:
    """Reverses `readable`, so that a scope can be pasted from the page."""
    term = re.sub(r"\\u\{(10[0-9a-f]{4}|[0-9a-f]{1,5})\}", lambda found: chr(int(found[1], 16)), query)
    return re.sub("[\0\ud800-\udfff]", "\ufffd", term)  # PostgreSQL rejects these characters.
