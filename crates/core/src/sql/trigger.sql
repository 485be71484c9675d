-- === trigger.sql ===
--
-- Create the trigger that refuses an early commit, unless it exists. PostgreSQL cannot replace a constraint trigger,
-- and dropping it would wait for every open claim. An upgrade that changes its definition must drop it.
IF NOT EXISTS (
    SELECT FROM pg_trigger
    WHERE tgrelid = 'oncekey.idempotency_keys'::regclass AND tgname = 'require_outcome'
) THEN
    CREATE CONSTRAINT TRIGGER require_outcome
        AFTER INSERT ON oncekey.idempotency_keys
        DEFERRABLE INITIALLY DEFERRED
        FOR EACH ROW WHEN (NEW.expires_at IS NOT NULL AND NEW.completed_at IS NULL)
        EXECUTE FUNCTION oncekey._require_outcome();
END IF;
