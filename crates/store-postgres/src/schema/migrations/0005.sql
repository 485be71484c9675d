-- Schema version 5: records without CHECK constraints.
--
-- PostgreSQL loads and prepares the constraints for every write statement, which costs as much as
-- writing several records. The store validates each record when reading it instead.
ALTER TABLE idempotency_keys
    DROP CONSTRAINT idempotency_keys_id_check,
    DROP CONSTRAINT idempotency_keys_status_check,
    DROP CONSTRAINT idempotency_keys_token_check,
    DROP CONSTRAINT idempotency_keys_owner_check,
    DROP CONSTRAINT idempotency_keys_request_hash_check,
    DROP CONSTRAINT idempotency_keys_check,
    DROP CONSTRAINT idempotency_keys_check1,
    DROP CONSTRAINT idempotency_keys_check2,
    DROP CONSTRAINT idempotency_keys_check3;
