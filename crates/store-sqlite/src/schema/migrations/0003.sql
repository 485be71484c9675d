-- Schema version 3: the operation queue.

-- Whether the operation is queued and has not started. The bytes are `OwnerId::UNASSIGNED`.
ALTER TABLE records ADD COLUMN waits INTEGER
    AS (state = 'processing' AND owner = x'61636365707465642c20717565756564') VIRTUAL;

-- Recreated so that the search for expired claims skips queued records.
DROP INDEX records_open;
CREATE INDEX records_open ON records (state, waits) WHERE state IN ('processing', 'unknown');

-- The schedule of each unfinished queued operation. A reservation is only a hint: a worker must
-- still claim the record with the same ID before it executes the operation.
CREATE TABLE accepted (
    no INTEGER PRIMARY KEY,
    id BLOB NOT NULL UNIQUE CHECK (length(id) = 16),
    -- The token of the claim that enqueued the operation.
    token BLOB NOT NULL CHECK (length(token) = 16),
    since INTEGER NOT NULL,
    namespace TEXT NOT NULL,
    scope_source TEXT NOT NULL,
    scope TEXT NOT NULL,
    -- Ready operations have a `turn`. Reserved or rescheduled ones have `not_before`.
    turn INTEGER,
    not_before INTEGER,
    CHECK ((turn IS NULL) <> (not_before IS NULL))
) STRICT;

-- These find the next operation, the last turn of a scope, and delayed operations that are due.
CREATE INDEX accepted_turn ON accepted (turn) WHERE turn IS NOT NULL;
CREATE INDEX accepted_scope ON accepted (scope, scope_source, namespace, turn) WHERE turn IS NOT NULL;
CREATE INDEX accepted_again ON accepted (not_before) WHERE not_before IS NOT NULL;

-- A separate table, because SQLite rewrites whole rows and every reservation updates `accepted`.
CREATE TABLE accepted_requests (
    no INTEGER PRIMARY KEY REFERENCES accepted (no) ON DELETE CASCADE,
    request BLOB NOT NULL
) STRICT;
