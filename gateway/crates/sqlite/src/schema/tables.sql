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
    -- `ended` and `expires` are NULL exactly while the record is processing.
    CHECK ((state = 'processing') = (ended IS NULL) AND (state = 'processing') = (expires IS NULL))
) STRICT;

-- Lets sweeps and listings skip finished records.
CREATE INDEX records_open ON records (state) WHERE state IN ('processing', 'unknown');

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

-- The marker that `oncekey copy` leaves. The table is empty until the store takes part in a copy.
CREATE TABLE copy_marker (marker TEXT) STRICT;

-- One row: the oldest version whose processes can still use the database. Its own is `PRAGMA user_version`.
CREATE TABLE compatibility (oldest_supported_version INTEGER NOT NULL) STRICT;
