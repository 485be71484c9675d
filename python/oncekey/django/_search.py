"""The search on the admin's page. PostgreSQL filters the operations, and sends only one page of them."""

import json
import re
from collections.abc import Sequence
from typing import Any

from django.db import connections

from oncekey._coroutines import run_sync
from oncekey._errors import ConfigurationError
from oncekey._store.databases import transaction_on
from oncekey._store.functions import Functions
from oncekey._store.unknown import ALL_ROWS, UnknownOperation, decode_operation
from oncekey.django._settings import configuration

PAGE_SIZE = 100

# Whether an operation matches the search `term`. The term must be one of these:
#
# 1. Empty.
# 2. The scope, or whole parts of a scope such as `["acme","7"]`. Letter case, spaces, quotes and brackets are ignored.
# 3. At least the first eight characters of the operation ID, or any text with the whole ID, such as a line of a log.
# 4. Whole segments of the path or the route, with a slash. The method may come first.
#
# A search for any substring could not select the customer `7`, because most IDs and many paths have that digit.
_MATCHES = """term = ''
    OR strpos(',' || translate(lower(scope), ' "[]', '') || ',', ',' || translate(lower(term), ' "[]', '') || ',') > 0
    OR length(term) > 36 AND strpos(lower(term), operation_id::text) > 0
    OR length(term) >= 8 AND starts_with(operation_id::text, translate(lower(term), '"', ''))
    OR strpos(term, '/') > 0 AND strpos(concat(method, ' ', path, '/ /', route, '/'), rtrim(term, '/') || '/') > 0"""

# If the term is exactly a scope or an ID, `chosen` drops the looser matches, so that one customer can be selected.
# A page past the end gives the last page, for example after its only operation has been resolved.
_PAGE = f"""WITH found AS (
    SELECT listed.*, term IN (scope, operation_id::text) AS is_exact
    FROM oncekey.list_unknown(%s::text, {ALL_ROWS}, NULL, %s::boolean) AS listed, (SELECT %s::text) AS search (term)
    WHERE {_MATCHES}
), chosen AS (SELECT * FROM found WHERE is_exact OR NOT EXISTS (SELECT FROM found WHERE is_exact))
SELECT (SELECT count(*) FROM chosen), json_agg(page ORDER BY claim_no)::text FROM (
    SELECT * FROM chosen ORDER BY claim_no LIMIT {PAGE_SIZE}
    OFFSET {PAGE_SIZE} * least(%s::bigint - 1, (SELECT count(*) - 1 FROM chosen) / {PAGE_SIZE})
) AS page"""

# Reads only the record with a given ID and the running claims, because indexes find those.
_RECORDS = f"""SELECT json_agg(found)::text FROM (
    SELECT id, scope, method, path, deadline, response_status, oncekey._effective_state(k, clock_timestamp()) AS state
    FROM (SELECT %s::text, %s::text, %s::text::uuid) AS search (own_namespace, term, wanted_id),
        oncekey.idempotency_keys AS k, LATERAL (SELECT id AS operation_id) AS renamed
    WHERE namespace = own_namespace AND scope_source = 'sql' AND ({_MATCHES})
        AND (id = wanted_id OR state = 'processing' AND expires_at IS NULL AND deadline > statement_timestamp())
    ORDER BY scope <> term, claim_no LIMIT 10
) AS found"""


class _Functions(Functions):
    async def fetch(self, statement: str, *parameters: object) -> Sequence[Any]:
        async with transaction_on(connections[configuration().alias]) as connection:
            return await self._call(connection, statement, configuration().settings.namespace, *parameters)


def find_page(term: str, number: int, include_errors: bool) -> tuple[int, list[UnknownOperation]]:
    """Returns how many operations of `list_unknown` match, and one page of them."""
    settings = configuration().settings
    count, rows = run_sync(_Functions(settings.schema).fetch(_PAGE, include_errors, term, number))
    return count, [decode_operation(row, settings.namespace, settings.schema) for row in json.loads(rows or "[]")]


def find_records(term: str) -> list[dict[str, Any]]:
    """Returns a few matching records that tell why something is not listed, if the role may read the table."""
    found = re.search(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", term.lower())
    try:
        (rows,) = run_sync(_Functions(configuration().settings.schema).fetch(_RECORDS, term, found and found[0]))
    except ConfigurationError:
        return []
    return list(json.loads(rows or "[]"))


def readable(text: str) -> str:
    """Escapes the characters that are invisible or reorder their neighbors, including a space at either end."""
    # Escape a backslash too if it looks like the start of an escape, so that `parse_query` can reverse this.
    text = re.sub(r"^ | $|\\(?=u\{)", lambda found: f"\\u{{{ord(found[0]):x}}}", text)
    return "".join(each if each.isprintable() else f"\\u{{{ord(each):x}}}" for each in text)


def parse_query(query: str) -> str:
    """Trims a query and reverses `readable`, so that a scope can be pasted from the page."""
    term = re.sub(r"\\u\{(10[0-9a-f]{4}|[0-9a-f]{1,5})\}", lambda found: chr(int(found[1], 16)), query.strip())
    return re.sub("[\0\ud800-\udfff]", "\ufffd", term)  # PostgreSQL rejects these characters.
