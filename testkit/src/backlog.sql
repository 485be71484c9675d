-- Adds 1,500 expired records, and cancels any statement that deletes more than 125 of them.
--
-- Deleting a response writes about its size to the WAL. So the trigger stands in for responses of 1 MB, a disk that
-- writes 125 MB/s and a time limit of one second. A real timeout would also expire on a busy machine.
CREATE FUNCTION public.cancel_large_delete()
RETURNS trigger
LANGUAGE plpgsql
AS $$
BEGIN
    IF (SELECT count(*) FROM deleted) > 125 THEN
        RAISE query_canceled USING MESSAGE = 'this batch would take too long on a slow disk';
    END IF;
    RETURN NULL;
END
$$;

CREATE TRIGGER slow_disk
AFTER DELETE ON oncekey.idempotency_keys
REFERENCING OLD TABLE AS deleted
EXECUTE FUNCTION public.cancel_large_delete();

SELECT count(oncekey.complete_text(claim, 200, '{}', ''))
FROM generate_series(1, 1500) AS n,
    oncekey.claim('old', n::text, sha256(''));

UPDATE oncekey.idempotency_keys
SET expires_at = now()
WHERE scope = 'old';
