-- Schema version 4.

-- The requests and schedule of unfinished queued operations. This table is only a hint: the record
-- is authoritative. A queued record is `processing` with no owner assigned.
CREATE TABLE idempotency_accepted (
    -- The operation ID and the token of the claim that enqueued it.
    id BYTEA NOT NULL PRIMARY KEY CHECK (octet_length(id) = 16),
    token BYTEA NOT NULL CHECK (octet_length(token) = 16),
    -- Includes credentials. Encrypted if encryption is configured.
    request BYTEA NOT NULL,
    -- Never before the record's `created_at`. A newer record means that the key was reused.
    since TIMESTAMPTZ NOT NULL,
    -- A hash of namespace and scope. Colliding scopes share their turns.
    scope BIGINT NOT NULL,
    -- A new operation has a turn. A reserved or rescheduled one has a due time.
    turn BIGINT,
    due_at TIMESTAMPTZ,
    CHECK ((turn IS NULL) <> (due_at IS NULL))
) WITH (
    -- Rows are short-lived but the backlog can be large, so vacuum should depend mostly on the
    -- number of dead rows and little on the table size.
    autovacuum_vacuum_scale_factor = 0.01,
    autovacuum_vacuum_threshold = 1000,
    autovacuum_vacuum_insert_scale_factor = 0.05,
    autovacuum_analyze_scale_factor = 0.2,
    toast.autovacuum_vacuum_scale_factor = 0.01,
    toast.autovacuum_vacuum_threshold = 1000
);

-- Requests are often compressed or encrypted, and are read once.
ALTER TABLE idempotency_accepted ALTER COLUMN request SET STORAGE EXTERNAL;

-- Queue order: by turn, then by age. Deduplication is off because scans reread a posting list until
-- all its entries are dead, and here they die one at a time.
CREATE INDEX idempotency_accepted_turn ON idempotency_accepted (turn, since) WITH (deduplicate_items = off) WHERE turn IS NOT NULL;
-- The last turn of a scope.
CREATE INDEX idempotency_accepted_scope ON idempotency_accepted (scope, turn) WHERE turn IS NOT NULL;
-- Reserved and rescheduled operations.
CREATE INDEX idempotency_accepted_due ON idempotency_accepted (due_at) WITH (deduplicate_items = off) WHERE due_at IS NOT NULL;

-- The turn for a scope with nothing queued: one after the last reserved turn. It is a sequence
-- because it changes constantly and small errors affect only fairness.
CREATE SEQUENCE idempotency_turns MINVALUE 0 OWNED BY idempotency_accepted.turn;
