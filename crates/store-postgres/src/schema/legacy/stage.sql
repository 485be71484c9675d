-- Copies the rows of a legacy table to a temporary table and drops the original. A table with any
-- other layout is rejected and left unchanged.
DO $legacy$
DECLARE differs TEXT;
BEGIN
    IF to_regclass('idempotency_keys') IS NULL THEN
        RETURN;
    END IF;
    LOCK TABLE idempotency_keys IN ACCESS EXCLUSIVE MODE;
    -- Check the columns. `status_code` is accepted as an alias of `response_status`.
    differs := :differs;
    IF differs IS NOT NULL THEN
        RAISE EXCEPTION '%', differs USING ERRCODE = 'OKDIF';
    END IF;
    IF EXISTS (SELECT FROM pg_attribute WHERE attrelid = to_regclass('idempotency_keys') AND attname = 'status_code'
               AND NOT attisdropped) THEN
        ALTER TABLE idempotency_keys RENAME COLUMN status_code TO response_status;
    END IF;
    ALTER TABLE idempotency_keys ADD COLUMN IF NOT EXISTS updated_at TIMESTAMPTZ;
    CREATE TEMPORARY TABLE idempotency_legacy ON COMMIT DROP AS
        SELECT account_id::text, idempotency_key::text, request_hash::text, status::text, response_status,
            response_body::text, coalesce(created_at, updated_at, now()) AS created_at,
            coalesce(updated_at, created_at, now()) AS updated_at, expires_at
        FROM idempotency_keys;
    -- No CASCADE: a dependent view or foreign key must fail the migration.
    DROP TABLE idempotency_keys;
END $legacy$;

