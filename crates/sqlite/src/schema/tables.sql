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
    -- The current claim and its owner. Every later write must match the token. A queued record has no owner.
    token BLOB NOT NULL CHECK (length(token) = 16),
    owner BLOB CHECK (length(owner) = 16),
    -- A SHA-256 digest and the settings used to compute it.
    fingerprint BLOB NOT NULL CHECK (length(fingerprint) = 32),
    recipe TEXT NOT NULL,
    -- Request details for operators.
    route TEXT NOT NULL,
    method TEXT NOT NULL,
    path TEXT NOT NULL,

    -- The lifetimes of a claim, a finished record and an unknown record. They are fixed at claim time,
    -- so that any process can expire the record without knowing its route.
    claim_ttl INTEGER NOT NULL,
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
    -- Whether the operation is waiting for a worker.
    is_queued INTEGER AS (state = 'processing' AND owner IS NULL) VIRTUAL,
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
    seq INTEGER PRIMARY KEY,
    -- When the change was made.
    created_at INTEGER NOT NULL,
    -- The record's namespace. For a sweep, the namespace of the operator who started it.
    namespace TEXT NOT NULL,
    -- The operation ID of the affected record, or NULL for a sweep.
    id BLOB CHECK (length(id) = 16),
    -- The operator and the change, as JSON (see `AuditEntry::encode`).
    entry TEXT NOT NULL
) STRICT;

-- The history of one record.
CREATE INDEX audit_record ON audit (id) WHERE id IS NOT NULL;

-- The schedule of each unfinished queued operation. A reservation is only a hint: a worker must
-- still claim the record with the same ID before it executes the operation.
CREATE TABLE queue (
    -- The row number, which is unrelated to `records.seq`.
    seq INTEGER PRIMARY KEY,
    id BLOB NOT NULL UNIQUE CHECK (length(id) = 16),
    -- The token of the claim that enqueued the operation.
    token BLOB NOT NULL CHECK (length(token) = 16),
    enqueued_at INTEGER NOT NULL,
    namespace TEXT NOT NULL,
    -- The scope's source and value, separated by a space.
    scope TEXT NOT NULL,
    -- The size of the request.
    bytes INTEGER NOT NULL,
    -- When a worker may take a reserved or rescheduled operation again. NULL for a new operation.
    due_at INTEGER
) STRICT;

-- These find the next operation, new operations outside a busy scope, and the oldest operation.
CREATE INDEX queue_order ON queue (namespace, due_at, enqueued_at);
CREATE INDEX queue_scope ON queue (namespace, scope, enqueued_at) WHERE due_at IS NULL;
CREATE INDEX queue_age ON queue (namespace, enqueued_at);

-- A separate table, because SQLite rewrites whole rows and every reservation updates `queue`.
CREATE TABLE queued_requests (
    seq INTEGER PRIMARY KEY REFERENCES queue (seq) ON DELETE CASCADE,
    request BLOB NOT NULL
) STRICT;

-- The size of each scope's queued requests. The row with an empty scope is the namespace's total.
CREATE TABLE queued_bytes (
    namespace TEXT NOT NULL,
    scope TEXT NOT NULL,
    bytes INTEGER NOT NULL,
    PRIMARY KEY (namespace, scope)
) STRICT, WITHOUT ROWID;

CREATE TRIGGER queued_bytes_insert AFTER INSERT ON queue BEGIN
    INSERT INTO queued_bytes VALUES (new.namespace, new.scope, new.bytes), (new.namespace, '', new.bytes)
        ON CONFLICT DO UPDATE SET bytes = bytes + excluded.bytes;
END;

CREATE TRIGGER queued_bytes_delete AFTER DELETE ON queue BEGIN
    UPDATE queued_bytes SET bytes = bytes - old.bytes WHERE namespace = old.namespace AND scope IN (old.scope, '');
    DELETE FROM queued_bytes WHERE namespace = old.namespace AND scope = old.scope AND bytes = 0;
END;

-- The marker that `oncekey copy` leaves. The table is empty until the store takes part in a copy.
CREATE TABLE copy_marker (marker TEXT) STRICT;

-- One row: the oldest version whose processes can still use the database. Its own is `PRAGMA user_version`.
CREATE TABLE compatibility (oldest_supported_version INTEGER NOT NULL) STRICT;
