-- The tables of oncekey. Durations are in microseconds. All times come from the server's clock.

-- The marker that `oncekey copy` leaves. The table is empty until the store takes part in a copy.
CREATE TABLE oncekey.idempotency_copy (
    one BOOLEAN NOT NULL PRIMARY KEY DEFAULT TRUE CHECK (one),
    marker TEXT
);

-- This view holds the schema's version, and the oldest version whose processes can still use the schema. It also
-- identifies the tables as oncekey's. A row in a table would be lost by TRUNCATE, or by a dump without data.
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
    -- The end of processing and the expiry of the record. Both are NULL while it is `processing`.
    -- A record that has only an expiry is the uncommitted claim of a transaction (see `_insert_claim`).
    completed_at TIMESTAMPTZ,
    expires_at TIMESTAMPTZ,
    -- The route's lifetimes, so that any process can expire the record without knowing its route.
    claim_ttl_micros BIGINT NOT NULL,
    ttl_micros BIGINT NOT NULL,
    unknown_ttl_micros BIGINT NOT NULL,

    -- NULL means 0 and takes no space. Most records are never replayed.
    replays BIGINT,
    attempts INTEGER NOT NULL,
    response_status SMALLINT,
    -- Whether the current attempt commits through `oncekey.complete`, together with the application's writes.
    transactional BOOLEAN NOT NULL DEFAULT FALSE,
    -- One of `processing`, `completed`, `failed` and `unknown`.
    state TEXT COLLATE "C" NOT NULL,
    -- The current claim and the node that made it. Every later write checks the token. For a claim of
    -- `oncekey.claim`, the owner is 16 zero bytes, which stand for the application.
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

    -- The recorded response, with its head in oncekey's encoding. A NULL body with a status means
    -- that the body was streamed and not stored, which differs from an empty body.
    response_head BYTEA,
    response_body BYTEA,

    -- NULL unless the operation is resumable. It is the token of the first attempt, and later attempts keep it.
    first_token UUID,
    -- TRUE once `oncekey._report_unknown` has returned the operation, and NULL until then.
    reported BOOLEAN
) WITH (
    -- Without free space in reserve, a page could have room for a claim but not for its outcome. The
    -- outcome would move to another page, vacuum would offer the gap to the next claim, and each reuse
    -- would write the whole page to the WAL. With the reserve, a small outcome stays on its page.
    fillfactor = 90,
    -- Each operation leaves two dead rows, its claim and its swept record. Every vacuum rewrites most
    -- of the primary key, so running it more often would mainly add WAL.
    autovacuum_vacuum_scale_factor = 0.1,
    autovacuum_vacuum_insert_scale_factor = 0.05,
    autovacuum_analyze_scale_factor = 0.05
);

-- Bodies are often compressed already, so compression would cost more than it saves.
ALTER TABLE oncekey.idempotency_keys ALTER COLUMN response_body SET STORAGE EXTERNAL;

CREATE SEQUENCE oncekey.idempotency_claims OWNED BY oncekey.idempotency_keys.claim_no;

-- The indexes are partial, so that a claim adds an entry to the first one and its outcome to the
-- next two. A query can use them only if it repeats their conditions.

-- Running claims, for sweeps, gauges and listings. The second condition follows from the first. It keeps the
-- planner from choosing this index for statements that look up a running claim by its ID.
CREATE INDEX idempotency_keys_running ON oncekey.idempotency_keys (deadline)
    WHERE state = 'processing' AND expires_at IS NULL;
-- All other records, in the order of listings.
CREATE INDEX idempotency_keys_not_running ON oncekey.idempotency_keys (claim_no) WHERE state <> 'processing';
-- Finished records, in the order in which sweeps delete them.
CREATE INDEX idempotency_keys_expiry ON oncekey.idempotency_keys (expires_at) WHERE expires_at IS NOT NULL;
-- The few records that need an operator's attention. The second column lets `oncekey._report_unknown` skip
-- reported ones without reading their rows. An index of its own would slow down every claim.
CREATE INDEX idempotency_keys_unknown ON oncekey.idempotency_keys (claim_no, reported) WHERE state = 'unknown';

-- Node leases. A missing row is equivalent to an expired lease.
CREATE TABLE oncekey.idempotency_nodes (
    owner BYTEA NOT NULL PRIMARY KEY CHECK (octet_length(owner) = 16),
    alive_until TIMESTAMPTZ NOT NULL
) WITH (fillfactor = 50);

-- The claims passed to `oncekey._abandon`. They are not granted if they arrive later.
CREATE TABLE oncekey.idempotency_abandoned (
    id UUID NOT NULL,
    token UUID NOT NULL,
    expires_at TIMESTAMPTZ NOT NULL,
    PRIMARY KEY (id, token)
);

CREATE INDEX idempotency_abandoned_expiry ON oncekey.idempotency_abandoned (expires_at);

-- The records that are steps of a resumable operation. Resolutions and retries can prolong that operation without
-- limit, so a step does not expire by itself. A sweep deletes it once the operation's record is gone.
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
