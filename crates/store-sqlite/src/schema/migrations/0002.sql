-- Schema version 2: the audit log.
--
-- Each entry is written in the transaction of its change. It copies the record's identity because
-- the record may be deleted.
CREATE TABLE audit (
    -- Entry number, which orders listings.
    no INTEGER PRIMARY KEY,
    at INTEGER NOT NULL,
    action TEXT NOT NULL CHECK (action IN ('resolve', 'purge', 'sweep')),

    -- The affected record. NULL for a sweep.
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
    lapsed INTEGER,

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
