-- The SQL interface: the functions with which applications claim keys and record responses. Their
-- signatures and SQLSTATE codes are public; see docs/reference/sql.md.
--
-- A claim without a lease lives in one transaction, together with the application's writes. A claim
-- with a lease is committed first, and is finished later by whoever has its token. Every transaction
-- that makes a claim holds an advisory lock on the operation, so that others notice it without waiting.
--
-- The public functions run with their owner's privileges, so their search path has no schema that
-- another role can write to. They disable sequential scans, because a plan that was cached while the
-- table was small would scan it forever. Functions whose names start with an underscore are
-- internal. They run with their caller's privileges and settings, so granting them gives nothing away.
-- Calls between functions have the exact argument types, so that no overload could be a better match.
--
-- PL/pgSQL prepares each operator and each call again in every transaction, which costs more than
-- evaluating them. `claim_new` and `complete_raw` serve a first request with as few as possible.

-- Raises the error for an invalid argument. The message omits the value, which may be confidential.
CREATE FUNCTION oncekey._reject(argument text, requirement text) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
    RAISE invalid_parameter_value USING MESSAGE = format('oncekey: the argument "%s" must be %s', argument, requirement);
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

-- Converts a JSON object of headers to `name:value` lines, without the headers that are never recorded
-- and those in `dropped`.
CREATE FUNCTION oncekey._encode_headers(headers jsonb, dropped text[]) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    lines text := '';
    header record;
BEGIN
    IF jsonb_typeof(headers) IS DISTINCT FROM 'object' THEN
        PERFORM oncekey._reject('headers', 'a JSON object');
    END IF;
    FOR header IN
        SELECT lower(member.key COLLATE "C") AS name, jsonb_typeof(line) AS type, line #>> '{}' AS value
        FROM jsonb_each(headers) AS member, jsonb_array_elements('[]'::jsonb || member.value) AS line
    LOOP
        IF header.name !~ '^[-!#$%&''*+.^_`|~0-9a-z]+$' OR header.type <> 'string'
            OR header.value ~ E'[\\x01-\\x08\\x0a-\\x1f\\x7f]'
        THEN
            PERFORM oncekey._reject('headers', 'an object of HTTP header names and strings or arrays of strings '
                'without control characters, but it has the invalid header ' || to_json(header.name)::text);
        END IF;
        -- The gateway omits the same headers from the responses that it records.
        CONTINUE WHEN header.name ^@ 'oncekey-' OR header.name ^@ 'proxy-' OR header.name = ANY (dropped)
            OR header.name IN ('age', 'alt-svc', 'authentication-info', 'connection', 'content-length', 'date',
                'idempotent-replayed', 'keep-alive', 'te', 'trailer', 'transfer-encoding', 'upgrade', 'www-authenticate');
        lines := lines || header.name || ':' || btrim(header.value, E' \t') || E'\n';
        IF octet_length(lines) > 65536 THEN
            PERFORM oncekey._reject('headers', 'at most 64 KiB');
        END IF;
    END LOOP;
    RETURN lines;
END
$$;

-- Returns the stored form of a response's head, like `RecordedResponse::encode_head`.
CREATE FUNCTION oncekey._encode_head(status integer, header_lines text, body bytea) RETURNS bytea LANGUAGE sql STABLE AS $$
    SELECT convert_to(format(CASE WHEN body IS NULL THEN E'1 %s not-stored\n%s\n' ELSE E'1 %s stored\n%s\n' END, status, header_lines), 'UTF8')
$$;

-- Returns the headers of a stored head as a JSON object. A repeated header becomes an array. An operator's
-- response may have trailers after the empty line, which are left out.
CREATE FUNCTION oncekey._decode_headers(head bytea) RETURNS jsonb LANGUAGE plpgsql AS $$
BEGIN
    RETURN (
        SELECT coalesce(jsonb_object_agg(name, CASE WHEN jsonb_array_length(lines) = 1 THEN lines -> 0 ELSE lines END), '{}')
        FROM (
            SELECT split_part(line, ':', 1) AS name, jsonb_agg(substr(line, strpos(line, ':') + 1) ORDER BY position) AS lines
            FROM string_to_table(split_part(convert_from(head, 'UTF8'), E'\n\n', 1), E'\n')
                WITH ORDINALITY AS head_lines (line, position)
            WHERE position > 1
            GROUP BY 1
        ) AS headers
    );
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

-- Returns whether an operator should hear of a record at the time `at`. A retry is expected to finish a resumable
-- operation, so that gets 15 minutes. It then counts during later attempts too, or constant retries would hide it.
CREATE FUNCTION oncekey._needs_attention(k oncekey.idempotency_keys, at timestamptz) RETURNS boolean
LANGUAGE sql STABLE AS $$
    SELECT (k.series IS NULL OR k.created_at + interval '15 minutes' <= at) AND CASE oncekey._state(k, at)
        WHEN 'unknown' THEN true
        WHEN 'processing' THEN k.series IS NOT NULL AND k.cause IS NOT NULL
        ELSE false END
$$;

-- Returns whether a record has a claim with a lease that still lasts at the time `at`.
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

-- Returns whether `abandon` has been called for a claim. The caller holds the operation's advisory lock.
-- Raises a serialization failure if that call is newer than the transaction's snapshot.
CREATE FUNCTION oncekey._is_abandoned(id uuid, token uuid) RETURNS boolean LANGUAGE plpgsql AS $$
#variable_conflict use_variable
BEGIN
    IF current_setting('transaction_isolation') = 'read committed' THEN
        PERFORM FROM oncekey.idempotency_abandoned AS a WHERE a.id = id AND a.token = token;
        RETURN FOUND;
    END IF;
    -- Only an insert notices a row that the snapshot does not show.
    INSERT INTO oncekey.idempotency_abandoned VALUES (id, token, 'infinity') ON CONFLICT DO NOTHING;
    IF NOT FOUND THEN
        RETURN true;
    END IF;
    DELETE FROM oncekey.idempotency_abandoned AS a WHERE a.id = id AND a.token = token;
    RETURN false;
END
$$;

-- Inserts the record of a new claim in place of `replaced`, whose ID is null if there is none. Returns
-- false instead of waiting if another transaction is using the record, or has changed it.
--
-- No other transaction ever sees a claim without a lease. So its row gets the state and the expiry that it
-- will have when it commits, and adding the response changes no index.
CREATE FUNCTION oncekey._insert_claim(
    id uuid, replaced oncekey.idempotency_keys, namespace text, scope text, key text, fingerprint bytea, recipe text,
    ttl interval, route text, method text, path text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval
) RETURNS boolean LANGUAGE plpgsql AS $$
#variable_conflict use_variable
DECLARE
    started timestamptz := clock_timestamp();
    created timestamptz;
    attempts integer;
    deadline timestamptz;
    lease_micros bigint;
    expires timestamptz;
BEGIN
    -- The insert would wait for another transaction's insert. This lock detects one without waiting.
    IF NOT pg_try_advisory_xact_lock(uuid_hash_extended(id, 0)) THEN
        RETURN false;
    ELSIF lease IS NULL THEN
        -- The margin is for the work. If that takes longer, `complete_raw` moves the expiry.
        expires := started + ttl + least(ttl / 1000, '1 second');
    ELSIF oncekey._is_abandoned(id, token) THEN
        RETURN false;
    ELSE
        deadline := started + lease;
        lease_micros := (date_part('epoch', lease) * 1e6)::bigint;
    END IF;
    IF replaced.id IS NOT NULL THEN
        DELETE FROM oncekey.idempotency_keys AS k WHERE k.id = (
            SELECT unchanged.id FROM oncekey.idempotency_keys AS unchanged
            WHERE unchanged.id = id AND unchanged.token = replaced.token AND unchanged.state = replaced.state
            FOR UPDATE SKIP LOCKED);
        IF NOT FOUND THEN
            RETURN false;
        ELSIF oncekey._state(replaced, started) = 'failed' THEN
            created := replaced.created_at;
            attempts := replaced.attempts + 1;
        END IF;
    END IF;
    INSERT INTO oncekey.idempotency_keys (
        id, claim_no, created_at, started_at, deadline, expires_at, claim_ttl_micros, ttl_micros, unknown_ttl_micros,
        attempts, transactional, state, token, owner, namespace, scope_source, scope, idempotency_key, fingerprint,
        recipe, route, method, path
    ) VALUES (
        id, nextval('oncekey.idempotency_claims'), coalesce(created, started), started, coalesce(deadline, started),
        expires, coalesce(lease_micros, 0), date_part('epoch', ttl) * 1e6, date_part('epoch', unknown_ttl) * 1e6,
        coalesce(attempts, 1), lease IS NULL, CASE WHEN lease IS NULL THEN 'completed' ELSE 'processing' END,
        uuid_send(token), '\x00000000000000000000000000000000', namespace, 'sql', scope, key, fingerprint,
        recipe, route, method, path
    ) ON CONFLICT DO NOTHING;
    IF NOT FOUND THEN
        RETURN false;
    ELSIF lease IS NOT NULL THEN
        RETURN oncekey._commit_durably() AND oncekey._limit_idle_time(least(idle_timeout, lease));
    END IF;
    -- Without the limit, a frozen client would hold the key for as long as its connection lasts. The second
    -- lock blocks nobody. It tells `stats`, which cannot see the row, when the claim was made.
    RETURN oncekey._limit_idle_time(idle_timeout) AND pg_try_advisory_xact_lock_shared(
        hashtext('oncekey.' || namespace), date_part('epoch', started - timestamptz '2026-01-01Z')::integer) IS NOT NULL;
END
$$;

-- Claims a key, or returns the reason why it cannot be claimed.
CREATE FUNCTION oncekey.claim(
    scope text, key text, fingerprint bytea, ttl interval DEFAULT '48 hours', namespace text DEFAULT 'default',
    route text DEFAULT '', method text DEFAULT '', path text DEFAULT '', recipe text DEFAULT 'v3',
    idle_timeout interval DEFAULT '10 minutes', lease interval DEFAULT NULL, token uuid DEFAULT gen_random_uuid(),
    unknown_ttl interval DEFAULT '30 days', resumable boolean DEFAULT false,
    OUT result text, OUT claim text, OUT operation_id uuid, OUT status integer, OUT headers jsonb, OUT body bytea,
    OUT claim_age_seconds float8, OUT lease_left_seconds float8, OUT series uuid
) LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
#variable_conflict use_variable
DECLARE
    existing oncekey.idempotency_keys;
    checked timestamptz;
    is_claimed boolean;
BEGIN
    -- `IS NOT TRUE` also rejects null.
    IF (length(scope) BETWEEN 1 AND 255 AND scope !~ E'[\\x01-\\x1f\\x7f-\\x9f]') IS NOT TRUE THEN
        PERFORM oncekey._reject('scope', '1 to 255 characters, without control characters');
    ELSIF (length(key) BETWEEN 1 AND 255 AND key !~ '[^!-~]') IS NOT TRUE THEN
        PERFORM oncekey._reject('key', '1 to 255 visible ASCII characters');
    ELSIF (length(fingerprint) = 32) IS NOT TRUE THEN
        PERFORM oncekey._reject('fingerprint', '32 bytes, such as a SHA-256 hash');
    ELSIF (ttl BETWEEN '1 millisecond' AND '100 years') IS NOT TRUE THEN
        PERFORM oncekey._reject('ttl', 'between 1 millisecond and 100 years');
    ELSIF (length(namespace) BETWEEN 1 AND 64 AND namespace !~ '[^A-Za-z0-9._-]') IS NOT TRUE THEN
        PERFORM oncekey._reject('namespace', '1 to 64 characters from A-Z a-z 0-9 . _ -');
    ELSIF (length(route) <= 1024) IS NOT TRUE THEN
        PERFORM oncekey._reject('route', 'at most 1,024 characters');
    ELSIF (length(method) <= 1024) IS NOT TRUE THEN
        PERFORM oncekey._reject('method', 'at most 1,024 characters');
    ELSIF (length(path) <= 1024) IS NOT TRUE THEN
        PERFORM oncekey._reject('path', 'at most 1,024 characters');
    ELSIF (recipe = 'v3' OR recipe ~ '^v3( (headers|ignore)=[!-~]+)+$') IS NOT TRUE THEN
        PERFORM oncekey._reject('recipe', 'a fingerprint recipe, such as v3');
    ELSIF (idle_timeout BETWEEN '1 millisecond' AND '24 days') IS NOT TRUE THEN
        PERFORM oncekey._reject('idle_timeout', 'between 1 millisecond and 24 days');
    ELSIF lease NOT BETWEEN '1 millisecond' AND '24 days' THEN
        PERFORM oncekey._reject('lease', 'between 1 millisecond and 24 days');
    ELSIF token IS NULL THEN
        PERFORM oncekey._reject('token', 'a random UUID');
    ELSIF (unknown_ttl BETWEEN '1 millisecond' AND '100 years') IS NOT TRUE THEN
        PERFORM oncekey._reject('unknown_ttl', 'between 1 millisecond and 100 years');
    ELSIF resumable IS NULL OR resumable AND lease IS NULL THEN
        PERFORM oncekey._reject('resumable', 'false, or true for a claim with a lease');
    END IF;
    operation_id := oncekey._operation_id(namespace, scope, key);

    -- If the insert fails, the record may have been committed after the first read, so read it again.
    FOR pass IN 1..2 LOOP
        SELECT * INTO existing FROM oncekey.idempotency_keys AS k WHERE k.id = operation_id;
        IF FOUND THEN
            checked := clock_timestamp();
            result := oncekey._result(existing, fingerprint, checked);
            EXIT WHEN result <> 'free';
        END IF;
        result := 'in_progress';

        IF current_setting('transaction_isolation') = 'read committed' THEN
            is_claimed := oncekey._insert_claim(operation_id, existing, namespace, scope, key, fingerprint, recipe, ttl,
                route, method, path, idle_timeout, lease, token, unknown_ttl);
        ELSE
            -- The snapshot may be too old to show the record. The caller's next transaction will see it.
            -- Catching an error takes a subtransaction, which is why the other branch does without.
            BEGIN
                is_claimed := oncekey._insert_claim(operation_id, existing, namespace, scope, key, fingerprint, recipe,
                    ttl, route, method, path, idle_timeout, lease, token, unknown_ttl);
            EXCEPTION WHEN serialization_failure THEN
                RETURN;
            END;
        END IF;
        EXIT WHEN is_claimed;
    END LOOP;

    IF is_claimed AND resumable THEN
        -- `_insert_claim` leaves this out, so that other claims do not pay for it. A new series inherits nothing
        -- from a failed record, whose age would shorten its retry window.
        series := token;
        UPDATE oncekey.idempotency_keys AS k SET series = token, created_at = k.started_at, attempts = 1
        WHERE k.id = operation_id;
    ELSIF result = 'in_progress' AND oncekey._is_leased(existing, checked) THEN
        IF lease IS NOT NULL AND existing.token = uuid_send(token) THEN
            -- The caller never learned that its claim was committed. The standbys may not have it yet.
            is_claimed := oncekey.confirm() IS NOT NULL;
            series := existing.series;
        ELSE
            claim_age_seconds := date_part('epoch', checked - existing.started_at);
            lease_left_seconds := date_part('epoch', existing.deadline - checked);
        END IF;
    END IF;
    IF is_claimed THEN
        result := 'claimed';
        claim := CASE WHEN lease IS NULL THEN 'sql:' || operation_id ELSE 'lease:' || operation_id || ':' || token END;
    ELSIF result = 'completed' THEN
        status := existing.response_status;
        headers := oncekey._decode_headers(existing.response_head);
        body := existing.response_body;
    END IF;
END
$$;

-- Like `claim`, but cheaper, and only for the usual case: a key that has no record, and valid arguments.
-- Returns whether it has claimed the key. If not, it has changed nothing, and `claim` tells why.
CREATE FUNCTION oncekey.claim_new(
    scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text,
    recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval
) RETURNS boolean LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
#variable_conflict use_variable
DECLARE
    id uuid := oncekey._operation_id(namespace, scope, key);
BEGIN
    PERFORM FROM oncekey.idempotency_keys AS k WHERE k.id = id;
    -- These are the checks of `claim` that keep a record readable. The table refuses nulls.
    IF NOT FOUND AND current_setting('transaction_isolation') = 'read committed'
        AND concat_ws(E'\n', scope, key, namespace, recipe)
            ~ E'^[^\\x01-\\x1f\\x7f-\\x9f]+\n[!-~]+\n[A-Za-z0-9._-]+\nv3(?: (?:headers|ignore)=[!-~]+)*$'
        AND greatest(length(scope), octet_length(key)) <= 255 AND octet_length(namespace) <= 64
        AND length(fingerprint) = 32 AND length(route || method || path) <= 1024
        AND least(ttl, unknown_ttl, lease, idle_timeout) >= '1 millisecond'
        AND greatest(ttl, unknown_ttl) <= '100 years' AND greatest(lease, idle_timeout) <= '24 days'
    THEN
        RETURN oncekey._insert_claim(id, NULL::oncekey.idempotency_keys, namespace, scope, key, fingerprint, recipe, ttl,
            route, method, path, idle_timeout, lease, token, unknown_ttl);
    END IF;
    RETURN false;
END
$$;

-- Returns what `claim` would return, but `free` instead of claiming. Its lock keeps others from claiming
-- a free key, so call it in a short transaction of its own.
CREATE FUNCTION oncekey.lookup(
    operation_id uuid, fingerprint bytea, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea,
    OUT claim_age_seconds float8, OUT lease_left_seconds float8
) LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
DECLARE
    existing oncekey.idempotency_keys;
    checked timestamptz;
BEGIN
    IF operation_id IS NULL THEN
        PERFORM oncekey._reject('operation_id', 'the operation ID from oncekey.claim');
    ELSIF (length(fingerprint) = 32) IS NOT TRUE THEN
        PERFORM oncekey._reject('fingerprint', '32 bytes, such as a SHA-256 hash');
    END IF;
    -- The transaction that held the lock may have committed after the first read, so read again.
    FOR pass IN 1..2 LOOP
        SELECT * INTO existing FROM oncekey.idempotency_keys AS k WHERE k.id = operation_id;
        checked := clock_timestamp();
        result := CASE WHEN FOUND THEN oncekey._result(existing, fingerprint, checked) ELSE 'free' END;
        EXIT WHEN result <> 'free';
        IF NOT pg_try_advisory_xact_lock_shared(uuid_hash_extended(operation_id, 0)) THEN
            result := 'in_progress';
            RETURN;
        END IF;
    END LOOP;
    IF result = 'completed' THEN
        status := existing.response_status;
        headers := oncekey._decode_headers(existing.response_head);
        body := existing.response_body;
    ELSIF result = 'in_progress' AND oncekey._is_leased(existing, checked) THEN
        claim_age_seconds := date_part('epoch', checked - existing.started_at);
        lease_left_seconds := date_part('epoch', existing.deadline - checked);
    END IF;
END
$$;

-- Claims a resumable operation whose outcome is unknown. The result is `claimed`, `unknown` if the operation
-- may not run again, or `in_progress` if the record is no longer unknown.
CREATE FUNCTION oncekey.resume(
    operation_id uuid, fingerprint bytea, lease interval, token uuid DEFAULT gen_random_uuid(),
    retry_window interval DEFAULT '23 hours', OUT result text, OUT claim text, OUT series uuid
) LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
#variable_conflict use_variable
DECLARE
    started timestamptz := clock_timestamp();
    run_micros bigint;
    existing oncekey.idempotency_keys;
    found_result text;
BEGIN
    IF operation_id IS NULL THEN
        PERFORM oncekey._reject('operation_id', 'the operation ID from oncekey.claim');
    ELSIF (length(fingerprint) = 32) IS NOT TRUE THEN
        PERFORM oncekey._reject('fingerprint', '32 bytes, such as a SHA-256 hash');
    ELSIF (lease BETWEEN '1 millisecond' AND '24 days') IS NOT TRUE THEN
        PERFORM oncekey._reject('lease', 'between 1 millisecond and 24 days');
    ELSIF token IS NULL THEN
        PERFORM oncekey._reject('token', 'a random UUID');
    ELSIF (retry_window BETWEEN '1 millisecond' AND '100 years') IS NOT TRUE THEN
        PERFORM oncekey._reject('retry_window', 'between 1 millisecond and 100 years');
    END IF;
    result := 'in_progress';
    IF NOT pg_try_advisory_xact_lock(uuid_hash_extended(operation_id, 0)) THEN
        RETURN;
    ELSIF oncekey._is_abandoned(operation_id, token) THEN
        RETURN;
    END IF;
    SELECT * INTO existing FROM oncekey.idempotency_keys AS k
    WHERE k.id = operation_id AND k.scope_source = 'sql' FOR UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        RETURN;
    END IF;

    found_result := oncekey._result(existing, fingerprint, started);
    IF found_result = 'in_progress' AND existing.token = uuid_send(token) AND existing.series IS NOT NULL THEN
        -- The caller never learned that its claim was committed. The standbys may not have it yet.
        PERFORM oncekey.confirm();
    ELSIF found_result <> 'unknown' THEN
        RETURN;
    ELSIF existing.series IS NULL -- The first attempt never promised that its work is safe to repeat.
        OR existing.created_at + retry_window <= started
        OR existing.token = uuid_send(token) -- This call was delayed, and its attempt is over.
    THEN
        result := 'unknown';
        RETURN;
    ELSE
        run_micros := date_part('epoch', lease) * 1e6;
        UPDATE oncekey.idempotency_keys AS k
        SET state = 'processing', token = uuid_send(token), transactional = false, attempts = k.attempts + 1,
            cause = oncekey._cause(k, started),
            claim_no = nextval('oncekey.idempotency_claims'), started_at = started, claim_ttl_micros = run_micros,
            deadline = started + run_micros * interval '1 microsecond', completed_at = NULL, expires_at = NULL,
            response_status = NULL, response_head = NULL, response_body = NULL
        WHERE k.id = operation_id;
    END IF;
    PERFORM oncekey._commit_durably(), oncekey._limit_idle_time(lease);
    result := 'claimed';
    claim := 'lease:' || operation_id || ':' || token;
    series := existing.series;
END
$$;

-- Undoes a claim with a lease under which nothing has run, such as one whose commit was never acknowledged.
-- Returns false if a transaction may still commit that claim, so that the call must be repeated.
CREATE FUNCTION oncekey.abandon(operation_id uuid, token uuid) RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
#variable_conflict use_variable
DECLARE
    finished timestamptz := clock_timestamp();
BEGIN
    IF operation_id IS NULL THEN
        PERFORM oncekey._reject('operation_id', 'the operation ID from oncekey.claim');
    ELSIF token IS NULL THEN
        PERFORM oncekey._reject('token', 'the token that was passed to oncekey.claim');
    ELSIF NOT pg_try_advisory_xact_lock(uuid_hash_extended(operation_id, 0)) THEN
        RETURN false;
    END IF;
    -- The call that makes the claim may still be on its way.
    INSERT INTO oncekey.idempotency_abandoned VALUES (operation_id, token, finished + interval '1 day') ON CONFLICT DO NOTHING;
    DELETE FROM oncekey.idempotency_abandoned AS a WHERE a.ctid = ANY (ARRAY(
        SELECT expired.ctid FROM oncekey.idempotency_abandoned AS expired WHERE expired.expires_at <= finished
        ORDER BY expired.expires_at LIMIT 100 FOR UPDATE SKIP LOCKED));
    -- A sweep may have marked the claim as unknown. In a first attempt, nothing else can have run.
    DELETE FROM oncekey.idempotency_keys AS k
    WHERE k.id = operation_id AND k.scope_source = 'sql' AND k.token = uuid_send(token)
        AND (k.state = 'processing' AND k.cause IS NULL OR k.state = 'unknown' AND k.attempts = 1 AND k.cause = 'owner lost');
    -- A resumed operation becomes unknown again, and the claim does not count as an attempt. The new token ends it.
    UPDATE oncekey.idempotency_keys AS k
    SET state = 'unknown', attempts = k.attempts - 1, token = uuid_send(gen_random_uuid()), completed_at = finished,
        expires_at = finished + k.unknown_ttl_micros * interval '1 microsecond'
    WHERE k.id = operation_id AND k.scope_source = 'sql' AND k.token = uuid_send(token) AND k.state = 'processing';
    RETURN true;
END
$$;

-- Keeps a transaction from committing a claim without a lease that it has neither completed nor released.
CREATE FUNCTION oncekey._require_outcome() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
BEGIN
    -- Either outcome replaces this version of the row.
    PERFORM FROM oncekey.idempotency_keys AS k WHERE k.ctid = NEW.ctid;
    IF FOUND THEN
        RAISE invalid_transaction_termination
            USING MESSAGE = 'oncekey: a transaction that holds a claim cannot commit until it has called oncekey.complete or oncekey.release',
            HINT = 'Call oncekey.claim in an explicit transaction, and commit once, after oncekey.complete. '
                'On a transactional route, remove the commit from the handler, or make the route at-most-once.';
    END IF;
    RETURN NULL;
END
$$;

CREATE CONSTRAINT TRIGGER require_outcome AFTER INSERT ON oncekey.idempotency_keys DEFERRABLE INITIALLY DEFERRED
    FOR EACH ROW WHEN (NEW.expires_at IS NOT NULL AND NEW.completed_at IS NULL) EXECUTE FUNCTION oncekey._require_outcome();

-- Returns the operation ID of a claim, which has one of three forms:
--
-- - `sql:ID`, from `claim`. It needs no secret, because only its own transaction can see the record.
-- - `lease:ID:TOKEN`, from `claim` with a lease or from `resume`.
-- - `ID:MAX_RESPONSE_SIZE:DROPPED_HEADERS:PROOF`, from a gateway. The proof is the SHA-256 hash of the
--   fencing token followed by everything before the proof. For a webhook, the hash of the request's
--   body precedes the proof.
CREATE FUNCTION oncekey._claimed_id(claim text) RETURNS uuid LANGUAGE plpgsql AS $$
BEGIN
    IF claim ~ '^sql:[0-9a-f-]+$' AND claim LIKE 'sql:________-____-____-____-____________'
        AND length(replace(claim, '-', '')) = 36
    THEN
        RETURN substr(claim, 5)::uuid;
    ELSIF claim ~ '^lease(:[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}){2}$' THEN
        RETURN split_part(claim, ':', 2)::uuid;
    ELSIF claim ~ '^[0-9a-f]+:[0-9]+:[^:]*(:[0-9a-f]+){1,2}$' AND strpos(claim, ':') = 33 AND length(split_part(claim, ':', -1)) = 64 THEN
        RETURN left(claim, 32)::uuid;
    END IF;
    PERFORM oncekey._reject('claim', 'the unchanged claim from oncekey.claim, or the Oncekey-Claim header '
        'that a gateway sends on a route with transactional = true');
END
$$;

-- Records a response whose headers the caller has already chosen and encoded. `token` is null for a claim
-- without a lease. A null body is recorded as not stored. Returns false if the claim is no longer current.
CREATE FUNCTION oncekey.complete_raw(operation_id uuid, token uuid, status integer, header_lines text, body bytea)
RETURNS boolean LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
#variable_conflict use_variable
DECLARE
    finished timestamptz := clock_timestamp();
BEGIN
    IF operation_id IS NULL THEN
        PERFORM oncekey._reject('operation_id', 'the operation ID from oncekey.claim');
    ELSIF (status BETWEEN 200 AND 599) IS NOT TRUE THEN
        PERFORM oncekey._reject('status', 'between 200 and 599');
    ELSIF (octet_length(header_lines) <= 65536
        AND header_lines ~ E'^(?:[-!#$%&''*+.^_`|~0-9a-z]+:[^\\x01-\\x08\\x0a-\\x1f\\x7f]*\n)*$') IS NOT TRUE
    THEN
        PERFORM oncekey._reject('header_lines', 'at most 64 KiB of lines, each with a lower-case name, a colon, '
            'a value without control characters and a line feed');
    ELSIF status IN (204, 304) THEN
        body := '';
    END IF;
    IF token IS NULL THEN
        -- `_insert_claim` has set the state, and an expiry that is usually late enough. `IS TRUE` keeps the
        -- planner from scanning the index of expiries, which looks as cheap while the table is empty.
        UPDATE oncekey.idempotency_keys AS k
        SET completed_at = finished, expires_at = greatest(k.expires_at, finished + k.ttl_micros * interval '1 microsecond'),
            response_status = status, response_head = oncekey._encode_head(status, header_lines, body), response_body = body
        WHERE k.id = operation_id AND (k.expires_at IS NOT NULL AND k.completed_at IS NULL) IS TRUE;
    ELSE
        -- A claim with a lease can be completed late, as long as it has not been replaced, because that tells
        -- what really happened. A resumable operation can safely run again, so an operator's `failed` stands.
        UPDATE oncekey.idempotency_keys AS k
        SET state = 'completed', cause = NULL,
            completed_at = finished, expires_at = finished + k.ttl_micros * interval '1 microsecond',
            response_status = status, response_head = oncekey._encode_head(status, header_lines, body), response_body = body
        WHERE k.id = operation_id AND k.scope_source = 'sql' AND k.token = uuid_send(token) AND k.state <> 'completed'
            AND (k.series IS NULL OR k.state <> 'failed');
    END IF;
    RETURN FOUND AND oncekey._commit_durably();
END
$$;

-- Like `complete_raw`, for the success of any attempt of a resumable operation, even if a later one has begun.
-- Returns false if the series has ended.
CREATE FUNCTION oncekey.complete_series(operation_id uuid, series uuid, status integer, header_lines text, body bytea)
RETURNS boolean LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
#variable_conflict use_variable
DECLARE
    current_token uuid;
BEGIN
    IF series IS NULL THEN
        PERFORM oncekey._reject('series', 'the series from oncekey.claim or oncekey.resume');
    END IF;
    SELECT encode(k.token, 'hex')::uuid INTO current_token FROM oncekey.idempotency_keys AS k
    WHERE k.id = operation_id AND k.series = series AND k.state IN ('processing', 'unknown') FOR UPDATE;
    -- A random token matches no record, but the other arguments are still checked.
    RETURN oncekey.complete_raw(operation_id, coalesce(current_token, gen_random_uuid()), status, header_lines, body);
END
$$;

-- Has sweeps delete the record `step_id` once that of `operation_id` is gone. If this database does not show the
-- operation, the step is kept for `fallback_ttl` first. Returns false unless the transaction has claimed the step.
CREATE FUNCTION oncekey.bind_step(step_id uuid, operation_id uuid, fallback_ttl interval) RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
#variable_conflict use_variable
DECLARE
    ttl interval := (SELECT k.ttl_micros * interval '1 microsecond' FROM oncekey.idempotency_keys AS k WHERE k.id = operation_id);
BEGIN
    IF step_id IS NULL THEN
        PERFORM oncekey._reject('step_id', 'the operation ID from oncekey.claim');
    ELSIF operation_id IS NULL THEN
        PERFORM oncekey._reject('operation_id', 'the operation ID from oncekey.claim');
    ELSIF (fallback_ttl BETWEEN '1 millisecond' AND '100 years') IS NOT TRUE THEN
        PERFORM oncekey._reject('fallback_ttl', 'between 1 millisecond and 100 years');
    END IF;
    PERFORM FROM oncekey.idempotency_keys AS k
    WHERE k.id = step_id AND (k.expires_at IS NOT NULL AND k.completed_at IS NULL) IS TRUE;
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    INSERT INTO oncekey.idempotency_steps VALUES (step_id, operation_id, clock_timestamp() + coalesce(ttl, fallback_ttl))
    ON CONFLICT (id) DO UPDATE SET check_at = excluded.check_at;
    RETURN true;
END
$$;

-- Deletes up to `batch_size` steps whose operation is gone, and returns how many. The others are checked again later.
CREATE FUNCTION oncekey._sweep_steps(batch_size integer, at timestamptz) RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
    due uuid[] := ARRAY(SELECT id FROM oncekey.idempotency_steps WHERE check_at <= at
        ORDER BY check_at LIMIT batch_size FOR UPDATE SKIP LOCKED);
    orphans uuid[];
BEGIN
    -- An operation that is still open can complete now, and then expires one `ttl` later.
    UPDATE oncekey.idempotency_steps AS s SET check_at = least(k.expires_at, at + k.ttl_micros * interval '1 microsecond')
    FROM oncekey.idempotency_keys AS k WHERE s.id = ANY (due) AND k.id = s.operation_id;
    orphans := ARRAY(SELECT s.id FROM oncekey.idempotency_steps AS s
        WHERE s.id = ANY (due) AND NOT EXISTS (SELECT FROM oncekey.idempotency_keys AS k WHERE k.id = s.operation_id));
    DELETE FROM oncekey.idempotency_steps WHERE id = ANY (orphans);
    DELETE FROM oncekey.idempotency_keys WHERE id = ANY (orphans);
    RETURN cardinality(orphans);
END
$$;

-- Records the response for a gateway's claim, whose route decides what is kept. Returns false if the claim
-- is no longer current.
CREATE FUNCTION oncekey._complete_for_gateway(id uuid, claim text, status integer, headers jsonb, body bytea)
RETURNS boolean LANGUAGE plpgsql AS $$
#variable_conflict use_variable
DECLARE
    header_lines text := oncekey._encode_headers(headers, string_to_array(split_part(claim, ':', 3), '/'));
    finished timestamptz := clock_timestamp();
BEGIN
    IF (status BETWEEN 200 AND 599) IS NOT TRUE THEN
        PERFORM oncekey._reject('status', 'between 200 and 599');
    ELSIF status IN (204, 304) THEN
        body := '';
    ELSIF octet_length(body) > split_part(claim, ':', 2)::numeric THEN
        body := NULL;
    END IF;
    IF split_part(claim, ':', 5) <> '' THEN
        header_lines := header_lines || 'oncekey-request-digest:' || split_part(claim, ':', 4) || E'\n';
    END IF;
    -- The row lock orders this update and a gateway's write that ends the attempt.
    UPDATE oncekey.idempotency_keys AS k
    SET state = 'completed', completed_at = finished, cause = NULL,
        expires_at = finished + k.ttl_micros * interval '1 microsecond',
        response_status = status, response_head = oncekey._encode_head(status, header_lines, body), response_body = body
    WHERE k.id = id AND k.transactional AND k.state = 'processing'
        AND sha256(k.token || convert_to(left(claim, -64), 'UTF8')) = decode(right(claim, 64), 'hex');
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    PERFORM oncekey._limit_idle_time(interval '30 seconds');
    RETURN oncekey._commit_durably();
END
$$;

-- Returns the token in a claim with a lease, or null for another kind of claim.
CREATE FUNCTION oncekey._claimed_token(claim text) RETURNS uuid LANGUAGE sql IMMUTABLE AS $$
    SELECT CASE WHEN claim ^@ 'lease:' THEN right(claim, 36)::uuid END
$$;

-- Records a response for any kind of claim. Returns false if the claim is no longer current.
CREATE FUNCTION oncekey._complete(id uuid, claim text, status integer, headers jsonb, body bytea, dropped text[])
RETURNS boolean LANGUAGE plpgsql AS $$
#variable_conflict use_variable
BEGIN
    IF status >= 500 AND claim ^@ 'lease:' AND pg_current_xact_id_if_assigned() IS NOT NULL THEN
        IF NOT oncekey.complete_raw(id, oncekey._claimed_token(claim), status, oncekey._encode_headers(headers, dropped), body) THEN
            RETURN false;
        END IF;
        -- This error commits together with the caller's writes, so no operator may resolve it as failed.
        UPDATE oncekey.idempotency_keys AS k SET transactional = true WHERE k.id = id;
        RETURN true;
    ELSIF split_part(claim, ':', 1) IN ('sql', 'lease') THEN
        RETURN oncekey.complete_raw(id, oncekey._claimed_token(claim), status, oncekey._encode_headers(headers, dropped), body);
    END IF;
    RETURN oncekey._complete_for_gateway(id, claim, status, headers, body);
END
$$;

-- Records the response of a claimed operation. Returns true.
CREATE FUNCTION oncekey.complete(
    claim text, status integer, headers jsonb, body bytea, allow_empty boolean DEFAULT false
) RETURNS boolean LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
DECLARE
    id uuid := oncekey._claimed_id(claim);
BEGIN
    IF body IS NULL THEN
        PERFORM oncekey._reject('body', 'empty instead of null');
    ELSIF allow_empty IS NULL THEN
        PERFORM oncekey._reject('allow_empty', 'true or false');
    ELSIF split_part(claim, ':', 1) IN ('sql', 'lease') THEN
        NULL; -- The other checks concern a gateway's claim.
    ELSIF octet_length(body) > split_part(claim, ':', 2)::numeric THEN
        PERFORM oncekey._reject('body', 'at most ' || split_part(claim, ':', 2) || ' bytes, the route''s max_response_size');
    ELSIF NOT allow_empty AND pg_current_xact_id_if_assigned() IS NULL THEN
        RAISE invalid_transaction_state USING MESSAGE = 'oncekey: this transaction has written nothing',
            HINT = 'Call oncekey.complete in the same transaction as your writes, with autocommit off. '
                'If the request needs no writes, pass allow_empty => true.';
    END IF;
    IF NOT oncekey._complete(id, claim, status, headers, body, ARRAY['set-cookie']) THEN
        RAISE object_not_in_prerequisite_state USING MESSAGE = 'oncekey: the claim is no longer current',
            HINT = 'Roll back. If every request fails like this, check that you complete a claim in the transaction '
                'that made it, or that the gateway uses this database and schema.';
    END IF;
    RETURN true;
END
$$;

-- Like `complete`, for a body that is text. Passing text as `bytea` would interpret its backslashes.
CREATE FUNCTION oncekey.complete_text(
    claim text, status integer, headers jsonb, body text, allow_empty boolean DEFAULT false
) RETURNS boolean LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    RETURN oncekey.complete(claim, status, headers, convert_to(body, 'UTF8'), allow_empty);
END
$$;

-- Ends a claim with any outcome: `completed`, `failed`, `unknown` or `released`. Returns false if the claim
-- is no longer current. With a lease, the call can be repeated if its commit was not acknowledged. It
-- then returns true, except for `released`, which leaves no record to recognize.
CREATE FUNCTION oncekey.finish(
    claim text, outcome text, status integer DEFAULT NULL, headers jsonb DEFAULT '{}', body bytea DEFAULT NULL,
    cause text DEFAULT 'unspecified'
) RETURNS boolean LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
#variable_conflict use_variable
DECLARE
    id uuid := oncekey._claimed_id(claim);
    token bytea := uuid_send(oncekey._claimed_token(claim));
    finished timestamptz := clock_timestamp();
    is_finished boolean;
BEGIN
    IF outcome = 'completed' THEN
        is_finished := oncekey._complete(id, claim, status, headers, body, ARRAY[]::text[]);
    ELSIF outcome = 'released' THEN
        DELETE FROM oncekey.idempotency_keys AS k
        WHERE k.id = id AND k.scope_source = 'sql' AND (
            claim ^@ 'sql:' AND k.completed_at IS NULL AND k.transactional
            OR k.token = token AND k.state IN ('processing', 'unknown'));
        RETURN FOUND;
    ELSIF (outcome IN ('failed', 'unknown') AND token IS NOT NULL) IS NOT TRUE THEN
        PERFORM oncekey._reject('outcome', 'completed or released, or for a claim with a lease also failed or unknown');
    ELSIF (length(cause) <= 255) IS NOT TRUE THEN
        PERFORM oncekey._reject('cause', 'at most 255 characters');
    ELSE
        UPDATE oncekey.idempotency_keys AS k
        SET state = outcome, cause = CASE WHEN outcome = 'unknown' THEN cause END, completed_at = finished,
            expires_at = finished
                + CASE WHEN outcome = 'unknown' THEN k.unknown_ttl_micros ELSE k.ttl_micros END * interval '1 microsecond'
        WHERE k.id = id AND k.scope_source = 'sql' AND k.token = token AND k.state IN ('processing', 'unknown');
        is_finished := FOUND;
    END IF;
    IF is_finished THEN
        RETURN true;
    END IF;
    RETURN EXISTS (SELECT FROM oncekey.idempotency_keys AS k WHERE k.id = id AND k.token = token AND k.state = outcome);
END
$$;

-- Gives up a claim, so that any request can use the key, and returns true. For a gateway's claim it does
-- nothing and returns false, because the gateway goes by the response's status.
CREATE FUNCTION oncekey.release(claim text) RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    IF oncekey.finish(claim, 'released') THEN
        RETURN true;
    ELSIF split_part(claim, ':', 1) IN ('sql', 'lease') THEN
        RAISE object_not_in_prerequisite_state USING MESSAGE = 'oncekey: the claim is no longer current',
            HINT = 'Release a claim instead of completing it. Without a lease, do so in the transaction that made it.';
    END IF;
    RETURN false;
END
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

-- Deletes up to `batch_size` expired records of any namespace and returns their number. It first marks
-- claims whose lease has passed as unknown, which gives them a time to expire.
CREATE FUNCTION oncekey.sweep(batch_size integer DEFAULT 1000) RETURNS integer
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
DECLARE
    started timestamptz := clock_timestamp();
    expired uuid[];
BEGIN
    IF batch_size IS NULL OR batch_size < 1 THEN
        PERFORM oncekey._reject('batch_size', 'at least 1');
    END IF;
    UPDATE oncekey.idempotency_keys
    SET state = 'unknown', cause = 'owner lost', completed_at = deadline,
        expires_at = deadline + unknown_ttl_micros * interval '1 microsecond'
    WHERE id = ANY (ARRAY(SELECT id FROM oncekey.idempotency_keys
        WHERE state = 'processing' AND owner IS NOT NULL AND deadline <= started AND scope_source = 'sql'
        ORDER BY deadline LIMIT batch_size FOR UPDATE SKIP LOCKED));
    expired := ARRAY(SELECT id FROM oncekey.idempotency_keys WHERE expires_at <= started
        ORDER BY expires_at LIMIT batch_size FOR UPDATE SKIP LOCKED);
    DELETE FROM oncekey.idempotency_queue WHERE id = ANY (expired);
    DELETE FROM oncekey.idempotency_keys WHERE id = ANY (expired);
    RETURN cardinality(expired) + oncekey._sweep_steps(batch_size - cardinality(expired), started);
END
$$;

-- Returns a page of a namespace's unknown operations, and with `include_errors` also those with a recorded 5xx, in the
-- order of their latest attempts. `after` is the last `claim_no` of the previous page.
CREATE FUNCTION oncekey.list_unknown(
    namespace text DEFAULT 'default', max_rows integer DEFAULT 1000, after bigint DEFAULT NULL,
    include_errors boolean DEFAULT false
) RETURNS TABLE (
    operation_id uuid, scope text, route text, method text, path text, started_at timestamptz, attempts integer,
    cause text, claim_no bigint, expires_at timestamptz, status integer, recorded_at timestamptz, is_committed boolean
) LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
#variable_conflict use_variable
DECLARE
    checked timestamptz := clock_timestamp();
    -- Copied records have negative numbers.
    first_no bigint := coalesce(after + 1, -9223372036854775807);
BEGIN
    IF namespace IS NULL THEN
        PERFORM oncekey._reject('namespace', 'the name of a namespace');
    ELSIF (max_rows >= 1) IS NOT TRUE THEN
        PERFORM oncekey._reject('max_rows', 'at least 1');
    ELSIF include_errors IS NULL THEN
        PERFORM oncekey._reject('include_errors', 'true or false');
    END IF;
    -- Each branch has its own index. The second finds the passed leases that no sweep has marked. The third reads all
    -- finished records, because an index of errors would slow down every request.
    RETURN QUERY (
        SELECT k.id, k.scope, k.route, k.method, k.path, k.started_at, k.attempts, oncekey._cause(k, checked), k.claim_no,
            k.expires_at, NULL::integer, NULL::timestamptz, false
        FROM oncekey.idempotency_keys AS k
        WHERE k.state = 'unknown' AND k.claim_no >= first_no
            AND (k.namespace = namespace AND k.scope_source = 'sql' AND oncekey._state(k, checked) = 'unknown') IS TRUE
        ORDER BY k.claim_no LIMIT max_rows
    ) UNION ALL (
        SELECT k.id, k.scope, k.route, k.method, k.path, k.started_at, k.attempts, oncekey._cause(k, checked), k.claim_no,
            k.deadline + k.unknown_ttl_micros * interval '1 microsecond', NULL, NULL, false
        FROM oncekey.idempotency_keys AS k
        WHERE k.state = 'processing' AND k.owner IS NOT NULL AND k.deadline <= checked AND k.claim_no >= first_no
            AND (k.namespace = namespace AND k.scope_source = 'sql' AND oncekey._state(k, checked) = 'unknown') IS TRUE
    ) UNION ALL (
        SELECT k.id, k.scope, k.route, k.method, k.path, k.started_at, k.attempts, 'recorded ' || k.response_status,
            k.claim_no, k.expires_at, k.response_status, k.completed_at, k.transactional
        FROM oncekey.idempotency_keys AS k
        WHERE include_errors AND (k.state <> 'processing' OR k.owner IS NULL) AND k.claim_no >= first_no
            AND (k.response_status >= 500 AND k.namespace = namespace AND k.scope_source = 'sql'
                AND oncekey._state(k, checked) = 'completed') IS TRUE
        ORDER BY k.claim_no LIMIT max_rows
    ) ORDER BY 9 LIMIT max_rows;
END
$$;

-- Gives an unknown operation or a recorded 5xx the outcome `completed` or `failed`, like `AdminAction::Resolve`.
-- Returns false if it has got another attempt or outcome since `list_unknown` returned `claim_no` and `recorded_at`.
CREATE FUNCTION oncekey.resolve(
    operation_id uuid, claim_no bigint, outcome text, reason text, operator_name text, status integer DEFAULT NULL,
    headers jsonb DEFAULT '{}', body bytea DEFAULT '', namespace text DEFAULT 'default', recorded_at timestamptz DEFAULT NULL
) RETURNS boolean LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
#variable_conflict use_variable
DECLARE
    finished timestamptz := clock_timestamp();
    head bytea;
    subject jsonb;
    is_committed boolean;
BEGIN
    IF operation_id IS NULL THEN
        PERFORM oncekey._reject('operation_id', 'the operation ID from oncekey.list_unknown');
    ELSIF claim_no IS NULL THEN
        PERFORM oncekey._reject('claim_no', 'the claim_no from oncekey.list_unknown');
    ELSIF (outcome IN ('completed', 'failed')) IS NOT TRUE THEN
        PERFORM oncekey._reject('outcome', 'completed or failed');
    ELSIF (length(reason) BETWEEN 1 AND 1000) IS NOT TRUE THEN
        PERFORM oncekey._reject('reason', '1 to 1,000 characters');
    ELSIF (length(operator_name) BETWEEN 1 AND 255) IS NOT TRUE THEN
        PERFORM oncekey._reject('operator_name', '1 to 255 characters');
    ELSIF namespace IS NULL THEN
        PERFORM oncekey._reject('namespace', 'the name of a namespace');
    ELSIF outcome = 'failed' THEN
        IF status IS NOT NULL THEN
            PERFORM oncekey._reject('status', 'omitted for the outcome failed, which has no response');
        END IF;
        body := NULL;
    ELSIF (status BETWEEN 200 AND 599) IS NOT TRUE THEN
        PERFORM oncekey._reject('status', 'between 200 and 599');
    ELSIF body IS NULL THEN
        PERFORM oncekey._reject('body', 'empty instead of null');
    ELSE
        body := CASE WHEN status IN (204, 304) THEN '' ELSE body END;
        head := oncekey._encode_head(status, oncekey._encode_headers(headers, ARRAY[]::text[]), body);
    END IF;

    -- If another transaction changes the record first, the conditions are checked again, or the statement fails.
    -- `failed` keeps the token, so that a late success can still prevent a second execution.
    UPDATE oncekey.idempotency_keys AS k
    SET state = outcome, cause = NULL, completed_at = finished, expires_at = finished + k.ttl_micros * interval '1 microsecond',
        token = CASE WHEN outcome = 'failed' THEN k.token ELSE uuid_send(gen_random_uuid()) END,
        response_status = status, response_head = head, response_body = body
    WHERE k.id = operation_id AND k.namespace = namespace AND k.scope_source = 'sql' AND k.claim_no = claim_no
        AND CASE WHEN recorded_at IS NULL THEN oncekey._state(k, finished) = 'unknown'
            ELSE oncekey._state(k, finished) = 'completed' AND k.response_status >= 500 AND k.completed_at = recorded_at END
    RETURNING jsonb_build_object('id', k.id, 'namespace', k.namespace, 'scope_source', k.scope_source, 'scope', k.scope,
        'key', k.idempotency_key, 'route', k.route), k.transactional
    INTO subject, is_committed;
    IF NOT FOUND THEN
        RETURN false;
    ELSIF is_committed AND outcome = 'failed' THEN
        -- The error undoes the update.
        PERFORM oncekey._reject('outcome', 'completed, since the application committed this response in its own '
            'transaction and a retry would repeat those writes; give a 4xx if you have undone them');
    END IF;
    -- This is the form of `AuditEntry::encode`. Its time equals the record's, which lets an operator correct it.
    INSERT INTO oncekey.idempotency_audit (created_at, id, namespace, entry)
    VALUES (finished, operation_id, namespace, jsonb_build_object(
        'operator', jsonb_build_object('name', operator_name, 'via', 'sql', 'address', NULL, 'reason', reason,
            'call_id', left(encode(sha256(uuid_send(gen_random_uuid())), 'hex'), 16)),
        'change', jsonb_build_object('kind', 'record', 'subject', subject,
            'before', CASE WHEN recorded_at IS NULL THEN 'unknown' ELSE 'completed' END, 'after', outcome, 'response_status', status)));
    RETURN oncekey._commit_durably();
END
$$;

-- Returns up to `batch_size` operations of a namespace that need an operator, and marks them, so that no other
-- call returns them. It neither depends on sweeps nor waits for other transactions.
--
-- Only a plain index scan marks the entries of finished claims as dead. A bitmap scan would read them all each time.
CREATE FUNCTION oncekey.report_unknown(namespace text, batch_size integer DEFAULT 100)
RETURNS TABLE (operation_id uuid, route text, cause text)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off AS $$
#variable_conflict use_variable
DECLARE
    checked timestamptz := clock_timestamp();
    due uuid[];
BEGIN
    IF namespace IS NULL THEN
        PERFORM oncekey._reject('namespace', 'the name of a namespace');
    ELSIF (batch_size >= 1) IS NOT TRUE THEN
        PERFORM oncekey._reject('batch_size', 'at least 1');
    END IF;
    -- Claims come first. A sweep between the two statements then cannot move a record out of sight.
    due := ARRAY(SELECT k.id FROM oncekey.idempotency_keys AS k
        WHERE k.state = 'processing' AND k.owner IS NOT NULL AND k.reported IS NULL
            AND (k.namespace = namespace AND k.scope_source = 'sql' AND oncekey._needs_attention(k, checked)) IS TRUE
        ORDER BY k.deadline LIMIT batch_size FOR UPDATE SKIP LOCKED);
    due := due || ARRAY(SELECT k.id FROM oncekey.idempotency_keys AS k
        WHERE k.state = 'unknown' AND k.reported IS NULL
            AND (k.namespace = namespace AND k.scope_source = 'sql' AND oncekey._needs_attention(k, checked)) IS TRUE
        ORDER BY k.claim_no LIMIT batch_size - cardinality(due) FOR UPDATE SKIP LOCKED);
    IF cardinality(due) > 0 THEN
        RETURN QUERY UPDATE oncekey.idempotency_keys AS k SET reported = true WHERE k.id = ANY (due)
            RETURNING k.id, k.route, oncekey._cause(k, checked);
    END IF;
END
$$;

-- Returns the recipe of a record's fingerprint, or null if there is no record. A client whose settings
-- have changed uses it to compute a retry's fingerprint in the same way as the first request's.
CREATE FUNCTION oncekey.recipe(operation_id uuid) RETURNS text
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
BEGIN
    IF operation_id IS NULL THEN
        PERFORM oncekey._reject('operation_id', 'the operation ID from oncekey.claim');
    END IF;
    RETURN (SELECT k.recipe FROM oncekey.idempotency_keys AS k WHERE k.id = operation_id AND k.scope_source = 'sql');
END
$$;

-- Returns the figures for a namespace's gauges. It samples about 500 pages of the table, so
-- `completed_records` and `failed_records` are estimates for a larger one.
CREATE FUNCTION oncekey.stats(
    namespace text DEFAULT 'default',
    OUT open_claims bigint, OUT oldest_claim_age_seconds float8, OUT completed_records bigint, OUT size_bytes bigint,
    OUT sweep_lag_seconds float8, OUT unknown_records bigint, OUT failed_records bigint
) LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
#variable_conflict use_variable
DECLARE
    records regclass := 'oncekey.idempotency_keys';
    sampled_share float8 := least(1, 500.0 * 8192 / greatest(pg_relation_size(records), 1));
    checked timestamptz := clock_timestamp();
BEGIN
    IF namespace IS NULL THEN
        PERFORM oncekey._reject('namespace', 'the name of a namespace');
    END IF;
    SELECT count(*), greatest(date_part('epoch', checked - timestamptz '2026-01-01Z') - min(objid::integer), 0)
    INTO open_claims, oldest_claim_age_seconds
    FROM pg_locks
    WHERE locktype = 'advisory' AND classid = hashtext('oncekey.' || namespace)::oid AND objsubid = 2
        AND database = (SELECT oid FROM pg_database WHERE datname = current_database());
    -- Claims with a lease are in the table. One whose lease has passed is unknown, even before a sweep.
    SELECT open_claims + count(*) FILTER (WHERE k.deadline > checked), count(*) FILTER (WHERE oncekey._needs_attention(k, checked)),
        greatest(oldest_claim_age_seconds, date_part('epoch', checked - min(k.started_at) FILTER (WHERE k.deadline > checked)))
    INTO open_claims, unknown_records, oldest_claim_age_seconds
    FROM oncekey.idempotency_keys AS k
    WHERE k.state = 'processing' AND k.owner IS NOT NULL AND k.namespace = namespace AND k.scope_source = 'sql';
    -- `IS TRUE` keeps the planner on the index of unknown records.
    SELECT unknown_records + count(*) INTO unknown_records
    FROM oncekey.idempotency_keys AS k
    WHERE k.state = 'unknown' AND (k.namespace = namespace AND oncekey._needs_attention(k, checked)) IS TRUE;
    SELECT count(*) FILTER (WHERE k.state = 'completed') / sampled_share,
        count(*) FILTER (WHERE k.state = 'failed') / sampled_share
    INTO completed_records, failed_records
    FROM oncekey.idempotency_keys AS k TABLESAMPLE SYSTEM (100 * sampled_share) WHERE k.namespace = namespace;
    SELECT greatest(date_part('epoch', checked - min(expires_at)), 0) INTO sweep_lag_seconds FROM oncekey.idempotency_keys;
    size_bytes := pg_total_relation_size(records);
END
$$;

-- Returns the version of the schema, for clients that cannot read its tables.
CREATE FUNCTION oncekey.schema_version() RETURNS integer
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
    SELECT version FROM oncekey.oncekey_schema
$$;

-- Returns the oldest version whose clients can still use the schema.
CREATE FUNCTION oncekey.oldest_supported_version() RETURNS integer
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
    SELECT oldest_supported_version FROM oncekey.oncekey_schema
$$;

REVOKE ALL ON FUNCTION
    oncekey._reject, oncekey._operation_id, oncekey._encode_headers, oncekey._encode_head, oncekey._decode_headers,
    oncekey._limit_idle_time, oncekey._commit_durably, oncekey._state, oncekey._result, oncekey._insert_claim,
    oncekey._is_abandoned, oncekey._require_outcome, oncekey._claimed_id, oncekey._claimed_token,
    oncekey._complete_for_gateway, oncekey._complete, oncekey._cause, oncekey._needs_attention, oncekey._is_leased,
    oncekey._sweep_steps, oncekey.bind_step,
    oncekey.claim, oncekey.claim_new, oncekey.lookup, oncekey.resume, oncekey.abandon, oncekey.complete,
    oncekey.complete_text, oncekey.complete_raw, oncekey.finish, oncekey.release, oncekey.confirm, oncekey.sweep,
    oncekey.complete_series, oncekey.list_unknown, oncekey.resolve, oncekey.report_unknown,
    oncekey.recipe, oncekey.stats, oncekey.schema_version, oncekey.oldest_supported_version
FROM PUBLIC;
