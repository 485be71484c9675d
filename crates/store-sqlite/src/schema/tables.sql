-- The tables of oncekey. Times and durations are in microseconds. Times count from the Unix epoch, by
-- the store's clock.

-- One row per operation.
CREATE TABLE records (
    -- Claim order. A claim always inserts a new row, so the newest claim has the highest number. A
    -- sequential key lets many inserts share a page. Random IDs would dirty one page each, so they
    -- have a separate, much smaller index.
    seq INTEGER PRIMARY KEY,
    -- The operation ID, derived from the next four columns and verified on every read.
    id BLOB NOT NULL UNIQUE CHECK (length(id) = 16),
    namespace TEXT NOT NULL,
    scope_source TEXT NOT NULL,
    scope TEXT NOT NULL,
    key TEXT NOT NULL,

    -- With IN instead of OR, SQLite would build a temporary table for every write.
    state TEXT NOT NULL CHECK (state = 'processing' OR state = 'completed' OR state = 'failed' OR state = 'unknown'),
    -- The current claim and its owner. Every later write must match the token.
    token BLOB NOT NULL CHECK (length(token) = 16),
    owner BLOB NOT NULL CHECK (length(owner) = 16),
    -- A SHA-256 digest and the settings used to compute it.
    fingerprint BLOB NOT NULL CHECK (length(fingerprint) = 32),
    recipe TEXT NOT NULL,
    -- Request details for operators.
    route TEXT NOT NULL,
    method TEXT NOT NULL,
    path TEXT NOT NULL,

    -- Fixed at claim time, so that any process can expire the record without knowing its route.
    run INTEGER NOT NULL,
    ttl INTEGER NOT NULL,
    unknown_ttl INTEGER NOT NULL,
    -- When the first claim was made, when the current one was made, when processing ended, when the
    -- claim expires and when the record expires.
    created INTEGER NOT NULL,
    started INTEGER NOT NULL,
    ended INTEGER,
    deadline INTEGER NOT NULL,
    expires INTEGER,

    -- Set if and only if there is a row in `responses`.
    response_status INTEGER,
    attempts INTEGER NOT NULL,
    replays INTEGER NOT NULL,
    -- Why the outcome is unknown. While the record is processing, this refers to an earlier attempt.
    cause TEXT,
    -- Whether the operation is waiting for a worker. The bytes are `OwnerId::UNASSIGNED`.
    is_queued INTEGER AS (state = 'processing' AND owner = x'61636365707465642c20717565756564') VIRTUAL,
    -- `ended` and `expires` are NULL exactly while the record is processing.
    CHECK ((state = 'processing') = (ended IS NULL) AND (state = 'processing') = (expires IS NULL))
) STRICT;

-- Lets sweeps and listings skip finished records. The search for expired claims also skips queued ones.
CREATE INDEX records_open ON records (state, is_queued) WHERE state IN ('processing', 'unknown');

-- Orders records for sweeping. Includes the state and namespace so that counts need only the index.
CREATE INDEX records_expiry ON records (expires, state, namespace) WHERE expires IS NOT NULL;

-- A separate table, so that scans of `records` do not read bodies.
CREATE TABLE responses (
    seq INTEGER PRIMARY KEY REFERENCES records (seq) ON DELETE CASCADE,
    -- Status and header lines, in the encoding of oncekey-core.
    head BLOB NOT NULL,
    -- NULL if the body was streamed and not stored, which differs from an empty body.
    body BLOB
) STRICT;

-- Owner leases. A missing row counts as an expired lease.
CREATE TABLE nodes (
    owner BLOB NOT NULL PRIMARY KEY CHECK (length(owner) = 16),
    alive_until INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

-- The audit log. Each entry is written in the transaction of its change. It copies the record's
-- identity because the record may be deleted.
CREATE TABLE audit (
    -- Entry number, which orders listings.
    no INTEGER PRIMARY KEY,
    at INTEGER NOT NULL,
    action TEXT NOT NULL CHECK (action IN ('resolve', 'purge', 'sweep')),

    -- The affected record. A sweep has only a namespace, that of the operator who started it.
    id BLOB CHECK (length(id) = 16),
    namespace TEXT,
    scope_source TEXT,
    scope TEXT,
    key TEXT,
    route TEXT,
    -- The previous effective state, the new state (NULL if purged) and the status to replay.
    before TEXT,
    after TEXT,
    response_status INTEGER,

    -- Records that a sweep deleted or marked unknown.
    deleted INTEGER,
    marked_unknown INTEGER,

    -- The operator, interface, source address, reason and an ID shared by the entries of one call.
    who TEXT NOT NULL,
    via TEXT NOT NULL,
    origin TEXT,
    reason TEXT,
    call TEXT NOT NULL,
    CHECK ((action = 'sweep') = (id IS NULL))
) STRICT;

-- The history of one record.
CREATE INDEX audit_record ON audit (id) WHERE id IS NOT NULL;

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

-- These find the next operation, the last turn of a scope, delayed operations that are due, and the
-- oldest operation.
CREATE INDEX accepted_turn ON accepted (namespace, turn) WHERE turn IS NOT NULL;
CREATE INDEX accepted_scope ON accepted (namespace, scope, scope_source, turn) WHERE turn IS NOT NULL;
CREATE INDEX accepted_delayed ON accepted (namespace, not_before) WHERE not_before IS NOT NULL;
CREATE INDEX accepted_age ON accepted (namespace, since);

-- A separate table, because SQLite rewrites whole rows and every reservation updates `accepted`.
CREATE TABLE accepted_requests (
    no INTEGER PRIMARY KEY REFERENCES accepted (no) ON DELETE CASCADE,
    request BLOB NOT NULL
) STRICT;

-- The size of each scope's queued requests. The row with an empty scope is the namespace's total.
CREATE TABLE accepted_bytes (
    namespace TEXT NOT NULL,
    scope_source TEXT NOT NULL,
    scope TEXT NOT NULL,
    bytes INTEGER NOT NULL,
    PRIMARY KEY (namespace, scope_source, scope)
) STRICT, WITHOUT ROWID;

-- Each trigger updates two rows: the scope's and the namespace's.
CREATE TRIGGER accepted_bytes_insert AFTER INSERT ON accepted_requests BEGIN
    INSERT INTO accepted_bytes
        SELECT namespace, iif(total, '', scope_source), iif(total, '', scope), length(new.request)
        FROM accepted, (SELECT TRUE AS total UNION ALL SELECT FALSE) WHERE no = new.no
        ON CONFLICT DO UPDATE SET bytes = bytes + excluded.bytes;
END;

CREATE TRIGGER accepted_bytes_update AFTER UPDATE ON accepted_requests BEGIN
    INSERT INTO accepted_bytes
        SELECT namespace, iif(total, '', scope_source), iif(total, '', scope), length(new.request) - length(old.request)
        FROM accepted, (SELECT TRUE AS total UNION ALL SELECT FALSE) WHERE no = new.no
        ON CONFLICT DO UPDATE SET bytes = bytes + excluded.bytes;
END;

CREATE TRIGGER accepted_bytes_delete BEFORE DELETE ON accepted BEGIN
    INSERT INTO accepted_bytes
        SELECT namespace, iif(total, '', scope_source), iif(total, '', scope),
            -ifnull((SELECT length(request) FROM accepted_requests WHERE no = old.no), 0)
        FROM accepted, (SELECT TRUE AS total UNION ALL SELECT FALSE) WHERE no = old.no
        ON CONFLICT DO UPDATE SET bytes = bytes + excluded.bytes;
    DELETE FROM accepted_bytes
        WHERE namespace = old.namespace AND scope_source = old.scope_source AND scope = old.scope AND bytes = 0;
END;

-- One row, whose value is NULL unless the store has taken part in `oncekey copy`.
CREATE TABLE copy_marker (marker TEXT) STRICT;
INSERT INTO copy_marker VALUES (NULL);
