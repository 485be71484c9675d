-- Schema version 3.

-- Recovery points: named steps from which the next attempt resumes. A row is written only while the
-- record has the attempt's token, and is deleted with the record.
CREATE TABLE idempotency_steps (
    -- The operation id.
    id BYTEA NOT NULL CHECK (octet_length(id) = 16),
    -- The record's `created_at`, so that a key reused after expiry starts without steps.
    record_created_at TIMESTAMPTZ NOT NULL,
    name TEXT COLLATE "C" NOT NULL CHECK (octet_length(name) BETWEEN 1 AND 64),
    -- The attempt that saved the step.
    attempt INTEGER NOT NULL,
    -- JSON, stored verbatim.
    value TEXT COLLATE "C" NOT NULL CHECK (octet_length(value) <= 65536),
    created_at TIMESTAMPTZ NOT NULL,
    PRIMARY KEY (id, record_created_at, name)
);
