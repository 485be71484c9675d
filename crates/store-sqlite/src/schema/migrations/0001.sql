-- Schema version 1.
--
-- Times and durations are in microseconds. Times count from the Unix epoch, by the store's clock.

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

    state TEXT NOT NULL CHECK (state IN ('processing', 'completed', 'failed', 'unknown')),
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
    -- First claim, current claim, end of `processing`, claim expiry and record expiry.
    created INTEGER NOT NULL,
    started INTEGER NOT NULL,
    ended INTEGER,
    deadline INTEGER NOT NULL,
    expires INTEGER,

    -- Set if and only if there is a row in `responses`.
    response_status INTEGER,
    attempts INTEGER NOT NULL,
    replays INTEGER NOT NULL,
    -- `ended` and `expires` are NULL exactly while the record is processing.
    CHECK ((state = 'processing') = (ended IS NULL) AND (state = 'processing') = (expires IS NULL))
) STRICT;

-- Lets sweeps and listings skip finished records. Ordered by seq within a state.
CREATE INDEX records_open ON records (state) WHERE state IN ('processing', 'unknown');

-- Orders records for sweeping. Includes the state so that counts need only the index.
CREATE INDEX records_expiry ON records (expires, state) WHERE expires IS NOT NULL;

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
