-- What the other functions share: arguments, the settings of a transaction, and the state of a record.

-- Raises the error for an invalid argument. The message omits the value, which may be confidential.
CREATE FUNCTION oncekey._reject(argument text, requirement text) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
    RAISE invalid_parameter_value USING MESSAGE = concat('oncekey: the argument "', argument, '" must be ', requirement);
END
$$;

-- Derives the operation ID in the same way as `Identity::id`. A caller could supply it for less, but a
-- wrong ID would make the record unreadable.
CREATE FUNCTION oncekey._operation_id(namespace text, scope text, key text) RETURNS uuid LANGUAGE plpgsql AS $$
DECLARE
    -- Each field follows its length in 8 bytes. An array's binary form gives each element a length in 4
    -- bytes, so an empty one supplies the other 4. The label replaces the array's header of 20 bytes.
    hash bytea := sha256(overlay(array_send(ARRAY[
        '', convert_to(namespace, 'UTF8'), '', 'sql', '', convert_to(scope, 'UTF8'), '', convert_to(key, 'UTF8')
    ]) PLACING 'oncekey/operation/v1' FROM 1));
BEGIN
    -- Set the version to 8 and the variant to that of RFC 9562.
    RETURN encode(substr(set_byte(set_byte(hash, 6, get_byte(hash, 6) & 15 | 128), 8, get_byte(hash, 8) & 63 | 128), 1, 16), 'hex')::uuid;
END
$$;

-- Shortens the time that the caller's transaction may stay idle, unless it is shorter already. Returns true.
CREATE FUNCTION oncekey._limit_idle_time(timeout interval) RETURNS boolean LANGUAGE sql AS $$
    SELECT set_config('idle_in_transaction_session_timeout', (1000 * date_part('epoch',
        least(timeout, nullif(current_setting('idle_in_transaction_session_timeout'), '0')::interval)))::text, true) IS NOT NULL
$$;

-- Makes the caller's commit as durable as the server can, whatever the session's default is. Returns true.
CREATE FUNCTION oncekey._commit_durably() RETURNS boolean LANGUAGE sql AS $$
    SELECT CASE WHEN current_setting('synchronous_commit') IN ('on', 'remote_apply') THEN true
        ELSE set_config('synchronous_commit', 'on', true) IS NOT NULL END
$$;

-- Makes the transaction's commit wait until every record that it has seen is on the synchronous standbys.
-- A commit becomes visible without them if its wait is interrupted or the server restarts, and a failover
-- would then undo an operation whose response was replayed. Returns false if there is nothing to wait for.
CREATE FUNCTION oncekey.confirm() RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    nobody bytea := uuid_send(gen_random_uuid());
BEGIN
    IF current_setting('synchronous_standby_names') = '' THEN
        RETURN false;
    END IF;
    -- Only a commit with a write waits. This one is a lease that has expired, which the next line removes.
    INSERT INTO oncekey.idempotency_nodes (owner, alive_until) VALUES (nobody, '-infinity');
    DELETE FROM oncekey.idempotency_nodes WHERE owner = nobody;
    RETURN oncekey._commit_durably();
END
$$;

-- Returns the state of a record at the time `at`, like `effective_state`: a claim whose lease has passed
-- is `unknown`, and an expired record is `absent`.
CREATE FUNCTION oncekey._state(k oncekey.idempotency_keys, at timestamptz) RETURNS text LANGUAGE sql STABLE AS $$
    SELECT CASE
        WHEN k.expires_at IS NOT NULL AND k.completed_at IS NULL THEN 'processing'
        WHEN k.expires_at <= at THEN 'absent'
        WHEN k.state <> 'processing' OR k.deadline > at THEN k.state
        WHEN k.deadline + k.unknown_ttl_micros * interval '1 microsecond' > at THEN 'unknown'
        ELSE 'absent' END
$$;

-- Returns why the outcome of a record, or of its previous attempt, is unknown at the time `at`.
CREATE FUNCTION oncekey._cause(k oncekey.idempotency_keys, at timestamptz) RETURNS text LANGUAGE sql STABLE AS $$
    SELECT CASE WHEN k.state = 'processing' AND k.deadline <= at THEN 'owner lost' ELSE coalesce(k.cause, 'unspecified') END
$$;

-- Returns whether a record has a leased claim that still lasts at the time `at`.
CREATE FUNCTION oncekey._is_leased(k oncekey.idempotency_keys, at timestamptz) RETURNS boolean LANGUAGE sql STABLE AS $$
    SELECT k.state = 'processing' AND NOT k.transactional AND k.deadline > at
$$;

-- Returns what a record means for a request: `free`, or the result of a claim that is not granted.
CREATE FUNCTION oncekey._result(k oncekey.idempotency_keys, fingerprint bytea, at timestamptz) RETURNS text
LANGUAGE plpgsql AS $$
DECLARE
    state text := oncekey._state(k, at);
BEGIN
    RETURN CASE
        WHEN state = 'absent' THEN 'free'
        WHEN state = 'processing' AND k.transactional THEN 'in_progress'
        WHEN k.fingerprint <> fingerprint THEN 'key_reused'
        WHEN state = 'processing' THEN 'in_progress'
        WHEN state = 'failed' THEN 'free'
        ELSE state END;
END
$$;

REVOKE ALL ON FUNCTION
    oncekey._reject, oncekey._operation_id, oncekey._limit_idle_time, oncekey._commit_durably, oncekey.confirm,
    oncekey._state, oncekey._cause, oncekey._is_leased, oncekey._result
FROM PUBLIC;
