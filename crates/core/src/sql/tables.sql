-- The tables of oncekey. Durations are in microseconds. All times come from the server's clock.

-- Holds the marker with which `oncekey copy` flags this store, for example as a retired source or an incomplete
-- destination. The table has at most one row, and is empty until the store takes part in a copy.
CREATE TABLE oncekey.idempotency_copy (
    one BOOLEAN NOT NULL PRIMARY KEY DEFAULT TRUE CHECK (one),
    marker TEXT
);

-- This view returns the version of the schema, and the oldest version whose processes can still use the schema. It also
-- shows that the tables belong to oncekey. It is a view because a row in a table would be lost by TRUNCATE, or by a
-- dump without data.
{VERSION_VIEW}

-- One row per operation.
--
-- The columns are ordered by alignment, so that rows need no padding. The table has no CHECK
-- constraints, because PostgreSQL prepares them again for every statement. The store validates each
-- row when it reads it instead.
CREATE TABLE oncekey.idempotency_keys (
    -- The operation ID. It is derived from the namespace, scope and key, and verified on every read.
    id UUID NOT NULL PRIMARY KEY,
    -- The sequence number of the current claim, which orders listings. It is negative in a copied record.
    claim_no BIGINT NOT NULL,

    -- When the first claim was made, when the current claim was made, and when that claim expires.
    created_at TIMESTAMPTZ NOT NULL,
    started_at TIMESTAMPTZ NOT NULL,
    deadline TIMESTAMPTZ NOT NULL,
    -- When the attempt ended, and when the record expires. Both are NULL while the record is `processing`. A row with
    -- `expires_at` but no `completed_at` is an in-transaction claim that has no response yet (see `_insert_claim`).
    completed_at TIMESTAMPTZ,
    expires_at TIMESTAMPTZ,
    -- How long a claim, a finished record and an unknown record last. They are copied from the route, so that any
    -- process can expire the record without knowing the route.
    claim_ttl_micros BIGINT NOT NULL,
    ttl_micros BIGINT NOT NULL,
    unknown_ttl_micros BIGINT NOT NULL,

    -- How often the response was replayed. NULL means 0 and takes no space, which helps because most records are never
    -- replayed.
    replays BIGINT,
    attempts INTEGER NOT NULL,
    response_status SMALLINT,
    -- Whether the current attempt commits through `oncekey.complete`, together with the application's writes.
    transactional BOOLEAN NOT NULL DEFAULT FALSE,
    -- One of `processing`, `completed`, `failed` and `unknown`.
    state TEXT COLLATE "C" NOT NULL,
    -- The token identifies the current claim, and every later write checks it. The owner is the node that made the
    -- claim, or 16 zero bytes if an application made it with `oncekey.claim`.
    token BYTEA NOT NULL,
    owner BYTEA NOT NULL,

    namespace TEXT COLLATE "C" NOT NULL,
    scope_source TEXT COLLATE "C" NOT NULL,
    scope TEXT COLLATE "C" NOT NULL,
    idempotency_key TEXT COLLATE "C" NOT NULL,
    -- A SHA-256 hash of the request, and the recipe used to compute it.
    fingerprint BYTEA NOT NULL,
    recipe TEXT NOT NULL,
    -- Request details shown to operators.
    route TEXT NOT NULL,
    method TEXT NOT NULL,
    path TEXT NOT NULL,
    -- Why the outcome is unknown. While the record is processing, this refers to an earlier attempt.
    cause TEXT,

    -- The recorded response. `_encode_head` shows the format of the head. If there is a status but the body is NULL,
    -- the body was not stored, for example because it was too large. That differs from an empty body.
    response_head BYTEA,
    response_body BYTEA,

    -- The token of the first attempt of a resumable operation, or NULL for any other operation. It stays the same in
    -- later attempts, and so tells this operation from a later use of the same key.
    first_token UUID,
    -- TRUE once `oncekey._report_unknown` has returned the operation, and NULL until then.
    reported BOOLEAN
) WITH (
    -- Keep a tenth of each page free, so that a row can stay on its page when a small response is added to it.
    -- Otherwise the row would move to another page, and vacuum would offer the gap to the next claim. Each such reuse
    -- of a page would write the whole page to the WAL.
    fillfactor = 90,
    -- Vacuum when about a tenth of the rows are dead. Each operation leaves two dead rows: its claim and its swept
    -- record. Every vacuum rewrites most of the primary key index, so more frequent runs would mainly add WAL.
    autovacuum_vacuum_scale_factor = 0.1,
    autovacuum_vacuum_insert_scale_factor = 0.05,
    autovacuum_analyze_scale_factor = 0.05
);

-- Do not compress bodies. They are often compressed already, so compression would cost more than it saves.
ALTER TABLE oncekey.idempotency_keys ALTER COLUMN response_body SET STORAGE EXTERNAL;

CREATE SEQUENCE oncekey.idempotency_claims OWNED BY oncekey.idempotency_keys.claim_no;

-- The indexes are partial, so that each write updates few of them. A `processing` row is only in the first index, and a
-- finished row is in the next two. A query can use a partial index only if it repeats the WHERE condition.

-- Running claims, for sweeps, gauges and listings. A `processing` row never has an expiry, so the second condition
-- excludes no rows. Its purpose is to hide this index from statements that look up a running claim by its ID, which
-- should use the primary key.
CREATE INDEX idempotency_keys_running ON oncekey.idempotency_keys (deadline)
    WHERE state = 'processing' AND expires_at IS NULL;
-- All other records, in the order of listings.
CREATE INDEX idempotency_keys_not_running ON oncekey.idempotency_keys (claim_no) WHERE state <> 'processing';
-- Finished records, in the order in which sweeps delete them.
CREATE INDEX idempotency_keys_expiry ON oncekey.idempotency_keys (expires_at) WHERE expires_at IS NOT NULL;
-- Unknown records, which are few and need an operator. The column `reported` lets `oncekey._report_unknown` skip the
-- records that it has already returned, without reading their rows. A separate index for that would slow down every
-- claim.
CREATE INDEX idempotency_keys_unknown ON oncekey.idempotency_keys (claim_no, reported) WHERE state = 'unknown';

-- Node leases. A missing row is equivalent to an expired lease.
CREATE TABLE oncekey.idempotency_nodes (
    owner BYTEA NOT NULL PRIMARY KEY CHECK (octet_length(owner) = 16),
    alive_until TIMESTAMPTZ NOT NULL
) WITH (fillfactor = 50);

-- The claims that `oncekey._abandon` has undone. If a delayed call makes such a claim later, it is not granted.
CREATE TABLE oncekey.idempotency_abandoned (
    id UUID NOT NULL,
    token UUID NOT NULL,
    expires_at TIMESTAMPTZ NOT NULL,
    PRIMARY KEY (id, token)
);

CREATE INDEX idempotency_abandoned_expiry ON oncekey.idempotency_abandoned (expires_at);

-- Links the record of each step to the resumable operation that ran the step. A sweep deletes the step once the record
-- of the operation is gone. A fixed expiry would not work, because retries and resolutions can prolong the operation
-- without limit.
CREATE TABLE oncekey.idempotency_steps (
    id UUID NOT NULL PRIMARY KEY,
    operation_id UUID NOT NULL,
    -- When a sweep next looks for the operation's record.
    check_at TIMESTAMPTZ NOT NULL
);

CREATE INDEX idempotency_steps_due ON oncekey.idempotency_steps (check_at);

-- The audit log. Each entry is written by the statement that makes the change. It copies the
-- record's identity because the record may be deleted.
CREATE TABLE oncekey.idempotency_audit (
    -- The sequence number, which orders listings.
    seq BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    -- When the change was made.
    created_at TIMESTAMPTZ NOT NULL,
    -- The operation ID of the affected record, or NULL for a sweep.
    id UUID,
    -- The record's namespace. For a sweep, the namespace of the operator who started it.
    namespace TEXT COLLATE "C" NOT NULL,
    -- The operator and the change.
    entry JSONB NOT NULL
);

-- The history of one record.
CREATE INDEX idempotency_audit_record ON oncekey.idempotency_audit (id) WHERE id IS NOT NULL;
