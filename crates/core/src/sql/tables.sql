-- === tables.sql ===
--
-- The tables of oncekey. Durations are in microseconds. All times come from the server's clock.

-- Holds this store's status in `oncekey copy`, the command that moves records between stores. For example, the marker
-- says that the store has been replaced, or is still being filled. The table has at most one row, and is empty until
-- the store takes part in a copy.
CREATE TABLE oncekey.idempotency_copy (
    one BOOLEAN NOT NULL PRIMARY KEY DEFAULT TRUE CHECK (one),
    marker TEXT
);

-- Creates the view `oncekey_schema`. It returns the installed schema version, and the oldest version that a client may
-- have been built for and still work. The versions are in a view because a row in a table would be lost by TRUNCATE, or
-- by a dump without data.
{VERSION_VIEW}

-- One row per operation.
--
-- The columns are ordered by the alignment of their types, so that PostgreSQL adds no padding between them.
--
-- The table has no CHECK constraints, because PostgreSQL would prepare them again for every statement. The Rust store
-- validates each row when it reads the row instead.
CREATE TABLE oncekey.idempotency_keys (
    -- The operation ID. It is derived from the namespace, scope and key, which the gateway verifies on every read.
    id UUID NOT NULL PRIMARY KEY,
    -- The sequence number of the current claim. Lists of records are sorted by this column. It is negative if
    -- `oncekey copy` imported the record from another store.
    claim_no BIGINT NOT NULL,

    -- When the first claim was made, when the current claim was made, and when that claim expires.
    created_at TIMESTAMPTZ NOT NULL,
    started_at TIMESTAMPTZ NOT NULL,
    deadline TIMESTAMPTZ NOT NULL,
    -- When the attempt ended, and when the record expires. Both are NULL while the record is `processing`. A row with
    -- `expires_at` but no `completed_at` is an in-transaction claim that has no response yet (see `_insert_claim`).
    completed_at TIMESTAMPTZ,
    expires_at TIMESTAMPTZ,
    -- How long a claim stays valid, how long a finished record is kept, and how long an unknown record is kept. They
    -- are copied from the route's settings, so that any process can expire the record without knowing those settings.
    claim_ttl_micros BIGINT NOT NULL,
    ttl_micros BIGINT NOT NULL,
    unknown_ttl_micros BIGINT NOT NULL,

    -- How often the response was replayed. NULL means 0 and takes no space, which helps because most records are never
    -- replayed.
    replays BIGINT,
    attempts INTEGER NOT NULL,
    response_status SMALLINT,
    -- Whether the response commits together with the application's writes. The meaning depends on the kind of claim:
    --
    -- - For an in-transaction claim, or a claim on a gateway's transactional route, it is true from the start.
    -- - For a leased claim, it is false while the work runs. It becomes true only if `oncekey.complete` or
    --   `oncekey.finish` records a 5xx in a transaction that has already written. `oncekey.resolve` then refuses the
    --   outcome `failed`, because a retry would repeat those writes.
    transactional BOOLEAN NOT NULL DEFAULT FALSE,
    -- One of `processing`, `completed`, `failed` and `unknown`.
    state TEXT COLLATE "C" NOT NULL,
    -- Identifies the current claim. The holder of a leased claim or of a gateway's claim needs it to record an outcome,
    -- so an attempt that has been replaced cannot overwrite its successor. Other writes do not check it. For example,
    -- only its own transaction can see an in-transaction claim, `oncekey._complete_any_attempt` checks `first_token`,
    -- `oncekey.resolve` checks `claim_no`, and a sweep checks the time.
    token BYTEA NOT NULL,
    -- The node that made the claim, or 16 zero bytes if an application made it through the functions of this schema.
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
    -- Why the outcome is unknown. If the state is `processing`, this is why the outcome of an earlier attempt is
    -- unknown.
    cause TEXT,

    -- The recorded response. The head holds the status and headers, in the format of `_encode_head`. A NULL body in a
    -- row that has a status means that the body was not stored, for example because it was too large.
    response_head BYTEA,
    response_body BYTEA,

    -- The token of the first attempt of a resumable operation, or NULL for any other operation. Later attempts leave it
    -- unchanged. It distinguishes this operation from a new one that uses the same key after this record is gone.
    first_token UUID,
    -- TRUE once `oncekey._report_unknown` has returned the operation, and NULL until then.
    reported BOOLEAN
) WITH (
    -- Keep a tenth of each page free, so that a row can stay on its page when a small response is added to it. A row
    -- that moves leaves a gap, which a later claim fills. That is costly, because PostgreSQL then often writes the
    -- whole old page to the write-ahead log (WAL).
    fillfactor = 90,
    -- Vacuum when about a tenth of the rows are dead. Each operation leaves up to two dead rows: one when its
    -- claim is updated, and one when its record is deleted. Vacuuming more often would mainly add writes, because every
    -- vacuum rewrites most of the primary key index.
    autovacuum_vacuum_scale_factor = 0.1,
    autovacuum_vacuum_insert_scale_factor = 0.05,
    autovacuum_analyze_scale_factor = 0.05
);

-- Do not compress bodies. They are often compressed already, so compression would cost more than it saves.
ALTER TABLE oncekey.idempotency_keys ALTER COLUMN response_body SET STORAGE EXTERNAL;

CREATE SEQUENCE oncekey.idempotency_claims OWNED BY oncekey.idempotency_keys.claim_no;

-- The indexes are partial, so that each write updates few of them. A `processing` row is only in the first index, and a
-- finished row is in the next two. A query can use a partial index only if it repeats the WHERE condition.

-- Finds running claims, for sweeps, metrics and lists of records. `expires_at IS NULL` is true of every `processing`
-- row. It is here so that only queries that repeat it can use this index. Queries that look up a running claim by its
-- ID omit it, and so use the primary key.
CREATE INDEX idempotency_keys_running ON oncekey.idempotency_keys (deadline)
    WHERE state = 'processing' AND expires_at IS NULL;
-- Finds the records that are not `processing`, sorted by `claim_no`, which is the order in which operators list them.
CREATE INDEX idempotency_keys_not_running ON oncekey.idempotency_keys (claim_no) WHERE state <> 'processing';
-- Finished records, in the order in which sweeps delete them.
CREATE INDEX idempotency_keys_expiry ON oncekey.idempotency_keys (expires_at) WHERE expires_at IS NOT NULL;
-- Finds unknown records, which are few and need an operator. The index includes `reported`, so that
-- `oncekey._report_unknown` can skip the records that it has already returned without reading their rows.
CREATE INDEX idempotency_keys_unknown ON oncekey.idempotency_keys (claim_no, reported) WHERE state = 'unknown';

-- The lease of each node. The node's heartbeats move `alive_until` forward. A node without a row counts as dead.
CREATE TABLE oncekey.idempotency_nodes (
    owner BYTEA NOT NULL PRIMARY KEY CHECK (octet_length(owner) = 16),
    alive_until TIMESTAMPTZ NOT NULL
) WITH (fillfactor = 50);

-- The tokens of the claims that `oncekey._abandon` has undone. A delayed call that tries to claim with one of these
-- tokens is refused.
CREATE TABLE oncekey.idempotency_abandoned (
    id UUID NOT NULL,
    token UUID NOT NULL,
    expires_at TIMESTAMPTZ NOT NULL,
    PRIMARY KEY (id, token)
);

CREATE INDEX idempotency_abandoned_expiry ON oncekey.idempotency_abandoned (expires_at);

-- Links the record of each step to the resumable operation that ran the step. A sweep deletes the step's record once
-- the operation's record is gone. Steps cannot have a fixed expiry, because retries and operators can extend the life
-- of the operation without limit.
CREATE TABLE oncekey.idempotency_steps (
    id UUID NOT NULL PRIMARY KEY,
    operation_id UUID NOT NULL,
    -- When a sweep next looks for the operation's record.
    check_at TIMESTAMPTZ NOT NULL
);

CREATE INDEX idempotency_steps_due ON oncekey.idempotency_steps (check_at);

-- The audit log of the changes that operators make. Each entry commits together with its change. The entry includes the
-- record's scope and key, because the record itself may be deleted.
CREATE TABLE oncekey.idempotency_audit (
    -- The sequence number of the entry. The log is listed in the order of this column.
    seq BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    -- When the change was made.
    created_at TIMESTAMPTZ NOT NULL,
    -- The operation ID of the changed record, or NULL if the entry is for a sweep that an operator started.
    id UUID,
    -- The record's namespace. For a sweep, the namespace of the operator who started it.
    namespace TEXT COLLATE "C" NOT NULL,
    -- Who made the change, and what changed.
    entry JSONB NOT NULL
);

-- Finds the audit entries of one record.
CREATE INDEX idempotency_audit_record ON oncekey.idempotency_audit (id) WHERE id IS NOT NULL;
