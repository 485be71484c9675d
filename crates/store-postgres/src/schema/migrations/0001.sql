-- Schema version 1.
--
-- Durations are in microseconds. All times come from the server's clock.

-- One row per operation.
--
-- An outcome updates the row of its claim without changing an indexed column. The update is heap-
-- only (HOT), so each request adds just one entry to each index.
CREATE TABLE idempotency_keys (
    -- The operation ID, derived from the next four columns and verified on every read.
    id BYTEA NOT NULL PRIMARY KEY CHECK (octet_length(id) = 16),
    namespace TEXT COLLATE "C" NOT NULL,
    scope_source TEXT COLLATE "C" NOT NULL,
    account_id TEXT COLLATE "C" NOT NULL,
    idempotency_key TEXT COLLATE "C" NOT NULL,

    status TEXT COLLATE "C" NOT NULL CHECK (status IN ('processing', 'completed', 'failed', 'unknown')),
    -- The current claim and its owner. Every later write checks the token.
    token BYTEA NOT NULL CHECK (octet_length(token) = 16),
    owner BYTEA NOT NULL CHECK (octet_length(owner) = 16),
    -- The sequence number of the current claim, which orders listings.
    claim_no BIGINT NOT NULL,
    -- The fingerprint: a SHA-256 hash and the recipe used to compute it.
    request_hash BYTEA NOT NULL CHECK (octet_length(request_hash) = 32),
    recipe TEXT NOT NULL,
    -- Request details shown to operators.
    route TEXT NOT NULL,
    method TEXT NOT NULL,
    path TEXT NOT NULL,

    -- Set at claim time, so that any process can expire the record without knowing its route.
    run_micros BIGINT NOT NULL,
    ttl_micros BIGINT NOT NULL,
    unknown_ttl_micros BIGINT NOT NULL,
    -- First claim, current claim, end of processing, claim expiry and record expiry.
    created_at TIMESTAMPTZ NOT NULL,
    started_at TIMESTAMPTZ NOT NULL,
    completed_at TIMESTAMPTZ,
    deadline TIMESTAMPTZ NOT NULL,
    expires_at TIMESTAMPTZ,
    -- The earliest possible expiry, used by sweeps. It is known at claim time, so most outcomes do
    -- not change it.
    sweep_at TIMESTAMPTZ NOT NULL,
    -- Set only in state `unknown`, so that a partial index can find these records.
    unknown_since TIMESTAMPTZ,

    attempts INTEGER NOT NULL,
    replays BIGINT NOT NULL,
    -- The recorded response, with headers in oncekey's encoding. A NULL body with a status means
    -- that the body was streamed and not stored, which differs from an empty body.
    response_status SMALLINT,
    response_headers BYTEA,
    response_body BYTEA,
    CHECK ((response_status IS NULL) = (response_headers IS NULL)),
    CHECK (response_body IS NULL OR response_status IS NOT NULL),
    -- Completion and expiry times are set in every state except `processing`.
    CHECK ((status = 'processing') = (completed_at IS NULL) AND (status = 'processing') = (expires_at IS NULL)),
    CHECK ((status = 'unknown') = (unknown_since IS NOT NULL))
) WITH (
    -- Leave space in each page for outcomes, which roughly double a row's size. A higher value
    -- saves nothing: rows would move to other pages and need new index entries.
    fillfactor = 40,
    autovacuum_vacuum_scale_factor = 0.02,
    autovacuum_vacuum_insert_scale_factor = 0.05,
    autovacuum_analyze_scale_factor = 0.05
);

-- Bodies are often compressed already, so compression would cost more than it saves.
ALTER TABLE idempotency_keys ALTER COLUMN response_body SET STORAGE EXTERNAL;

CREATE SEQUENCE idempotency_claims OWNED BY idempotency_keys.claim_no;

-- Listings, newest claim first.
CREATE INDEX idempotency_keys_claim ON idempotency_keys (claim_no);
-- Records that may have expired.
CREATE INDEX idempotency_keys_sweep ON idempotency_keys (sweep_at);
-- Claims past their deadline.
CREATE INDEX idempotency_keys_deadline ON idempotency_keys (deadline);
-- Records that need an operator's attention.
CREATE INDEX idempotency_keys_unknown ON idempotency_keys (claim_no) WHERE unknown_since IS NOT NULL;

-- Node leases. A missing row is equivalent to an expired lease.
CREATE TABLE idempotency_nodes (
    owner BYTEA NOT NULL PRIMARY KEY CHECK (octet_length(owner) = 16),
    alive_until TIMESTAMPTZ NOT NULL
) WITH (fillfactor = 50);

-- The sweep position: every claim with an earlier deadline has finished or been marked unknown.
-- This is only a hint, and sweeps start slightly before it.
CREATE TABLE idempotency_sweeps (
    one BOOLEAN NOT NULL PRIMARY KEY DEFAULT TRUE CHECK (one),
    lapsed_until TIMESTAMPTZ NOT NULL
);
INSERT INTO idempotency_sweeps (lapsed_until) VALUES ('-infinity');
