-- Schema version 2: the audit log.
--
-- Each entry is written by the statement that makes the change. It copies the record's identity
-- because the record may be deleted.
CREATE TABLE idempotency_audit (
    -- The sequence number, which orders listings.
    no BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    at TIMESTAMPTZ NOT NULL,
    action TEXT COLLATE "C" NOT NULL CHECK (action IN ('resolve', 'purge', 'sweep')),

    -- The affected record. NULL for sweeps.
    id BYTEA CHECK (octet_length(id) = 16),
    namespace TEXT COLLATE "C",
    scope_source TEXT COLLATE "C",
    account_id TEXT COLLATE "C",
    idempotency_key TEXT COLLATE "C",
    route TEXT,
    -- The effective state before, the state after (NULL if purged), and the status to replay.
    before TEXT COLLATE "C",
    after TEXT COLLATE "C",
    response_status SMALLINT,

    -- Sweep counts.
    deleted BIGINT,
    lapsed BIGINT,

    -- The operator, interface, source address and reason, and the ID of the call.
    who TEXT NOT NULL,
    via TEXT NOT NULL,
    origin TEXT,
    reason TEXT,
    call TEXT NOT NULL,
    CHECK ((action = 'sweep') = (id IS NULL))
);

-- The history of one record.
CREATE INDEX idempotency_audit_record ON idempotency_audit (id) WHERE id IS NOT NULL;
