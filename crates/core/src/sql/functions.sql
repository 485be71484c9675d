-- The SQL interface: the functions with which applications claim keys and record responses in their
-- own transactions. Their signatures and SQLSTATE codes are public; see docs/reference/sql.md.
--
-- The public functions run with their owner's privileges, so their search path has no schema that
-- another role can write to. They disable sequential scans, because a plan that was cached while the
-- table was small would scan it forever. Functions whose names start with an underscore are
-- internal. They run with their caller's privileges and settings, so granting them gives nothing away.

-- Raises the error for an invalid argument. The message omits the value, which may be confidential.
CREATE FUNCTION oncekey._reject(argument text, requirement text) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
    RAISE invalid_parameter_value USING MESSAGE = format('oncekey: the argument "%s" must be %s', argument, requirement);
END
$$;

-- Derives the operation ID in the same way as `Identity::id`.
CREATE FUNCTION oncekey._operation_id(namespace text, scope text, key text) RETURNS uuid LANGUAGE plpgsql AS $$
DECLARE
    scope_bytes bytea := convert_to(scope, 'UTF8');
    hash bytea := sha256('oncekey/operation/v1'::bytea
        || int8send(length(namespace)) || convert_to(namespace, 'UTF8') || int8send(3) || 'sql'::bytea
        || int8send(length(scope_bytes)) || scope_bytes || int8send(length(key)) || convert_to(key, 'UTF8'));
BEGIN
    -- Set the version to 8 and the variant to that of RFC 9562.
    hash := set_byte(set_byte(hash, 6, get_byte(hash, 6) & 15 | 128), 8, get_byte(hash, 8) & 63 | 128);
    RETURN encode(substr(hash, 1, 16), 'hex')::uuid;
END
$$;

-- Converts a JSON object of headers to the stored form of a response's head, without the headers
-- that are never recorded and those in `dropped`.
CREATE FUNCTION oncekey._encode_head(status integer, headers jsonb, dropped text[]) RETURNS bytea LANGUAGE plpgsql AS $$
DECLARE
    head text := '1 ' || status::text || E' stored\n';
    header record;
BEGIN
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
        head := head || header.name || ':' || btrim(header.value, E' \t') || E'\n';
        IF octet_length(head) > 65536 THEN
            PERFORM oncekey._reject('headers', 'at most 64 KiB');
        END IF;
    END LOOP;
    RETURN convert_to(head || E'\n', 'UTF8');
END
$$;

-- The inverse of `_encode_head`. A repeated header becomes an array.
CREATE FUNCTION oncekey._decode_headers(head bytea) RETURNS jsonb LANGUAGE plpgsql AS $$
BEGIN
    RETURN (
        SELECT coalesce(jsonb_object_agg(name, CASE WHEN jsonb_array_length(lines) = 1 THEN lines -> 0 ELSE lines END), '{}')
        FROM (
            SELECT split_part(line, ':', 1) AS name, jsonb_agg(substr(line, strpos(line, ':') + 1) ORDER BY position) AS lines
            FROM string_to_table(convert_from(head, 'UTF8'), E'\n') WITH ORDINALITY AS head_lines (line, position)
            WHERE position > 1 AND line <> ''
            GROUP BY 1
        ) AS headers
    );
END
$$;

-- Shortens the time that the caller's transaction may stay idle. Returns false if it is already shorter.
CREATE FUNCTION oncekey._limit_idle_time(timeout interval) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
    IF current_setting('idle_in_transaction_session_timeout')::interval BETWEEN '1ms' AND timeout THEN
        RETURN false;
    END IF;
    RETURN set_config('idle_in_transaction_session_timeout', ceil(date_part('epoch', timeout) * 1000)::text, true) IS NOT NULL;
END
$$;

-- Inserts the record of a new claim, replacing an expired one. Returns false instead of waiting if
-- another transaction is using the record.
CREATE FUNCTION oncekey._insert_claim(
    id uuid, replaces_expired boolean, namespace text, scope text, key text, fingerprint bytea, recipe text,
    ttl interval, route text, method text, path text
) RETURNS boolean LANGUAGE plpgsql AS $$
#variable_conflict use_variable
DECLARE
    started timestamptz := clock_timestamp();
    ttl_micros bigint := date_part('epoch', ttl) * 1e6;
BEGIN
    -- The insert would wait for another transaction's insert. This lock detects one without waiting.
    IF NOT pg_try_advisory_xact_lock(uuid_hash_extended(id, 0)) THEN
        RETURN false;
    END IF;
    IF replaces_expired THEN
        DELETE FROM oncekey.idempotency_keys AS k WHERE k.id = (
            SELECT expired.id FROM oncekey.idempotency_keys AS expired
            WHERE expired.id = id AND expired.expires_at <= started FOR UPDATE SKIP LOCKED);
        IF NOT FOUND THEN
            RETURN false;
        END IF;
    END IF;
    INSERT INTO oncekey.idempotency_keys (
        id, claim_no, created_at, started_at, deadline, claim_ttl_micros, ttl_micros, unknown_ttl_micros, attempts,
        transactional, status, token, owner, namespace, scope_source, account_id, idempotency_key, request_hash, recipe,
        route, method, path
    ) VALUES (
        id, nextval('oncekey.idempotency_claims'), started, started, started, 0, ttl_micros, ttl_micros, 1,
        true, 'processing', uuid_send(gen_random_uuid()), '\x00000000000000000000000000000000', namespace, 'sql', scope,
        key, fingerprint, recipe, route, method, path
    ) ON CONFLICT DO NOTHING;
    -- Other transactions cannot see the row, but they can see locks. This one blocks nobody. It only
    -- tells `stats` when the claim was made.
    RETURN FOUND AND pg_try_advisory_xact_lock_shared(
        hashtext('oncekey.' || namespace), date_part('epoch', started - timestamptz '2026-01-01Z')::integer) IS NOT NULL;
END
$$;

-- Claims a key for the caller's transaction, or returns the reason why it cannot be claimed.
CREATE FUNCTION oncekey.claim(
    scope text, key text, fingerprint bytea, ttl interval DEFAULT '48 hours', namespace text DEFAULT 'default',
    route text DEFAULT '', method text DEFAULT '', path text DEFAULT '', recipe text DEFAULT 'v3',
    idle_timeout interval DEFAULT '10 minutes',
    OUT result text, OUT claim text, OUT operation_id uuid, OUT status integer, OUT headers jsonb, OUT body bytea
) LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
#variable_conflict use_variable
DECLARE
    existing record;
    is_claimed boolean;
    is_limited boolean; -- Unused, but an assignment is faster than PERFORM.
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
    END IF;
    operation_id := oncekey._operation_id(namespace, scope, key);

    -- If the insert fails, the record may have been committed after the first read, so read it again.
    FOR pass IN 1..2 LOOP
        SELECT k.expires_at <= clock_timestamp() AS is_expired, k.status, k.request_hash, k.response_status,
            k.response_headers, k.response_body
        INTO existing FROM oncekey.idempotency_keys AS k WHERE k.id = operation_id;
        EXIT WHEN FOUND AND existing.is_expired IS NOT TRUE;

        IF current_setting('transaction_isolation') = 'read committed' THEN
            is_claimed := oncekey._insert_claim(operation_id, FOUND, namespace, scope, key, fingerprint, recipe, ttl,
                route, method, path);
        ELSE
            -- The snapshot may be too old to show the record. The caller's next transaction will see it.
            -- Catching an error takes a subtransaction, which is why the other branch does without.
            BEGIN
                is_claimed := oncekey._insert_claim(operation_id, FOUND, namespace, scope, key, fingerprint, recipe, ttl,
                    route, method, path);
            EXCEPTION WHEN serialization_failure THEN
                EXIT;
            END;
        END IF;
        IF is_claimed THEN
            -- A frozen client would otherwise hold the key for as long as its connection lasts.
            is_limited := oncekey._limit_idle_time(idle_timeout);
            result := 'claimed';
            claim := 'sql:' || operation_id::text;
            RETURN;
        END IF;
    END LOOP;

    IF existing.is_expired IS NOT FALSE OR existing.status <> 'completed' THEN
        result := 'in_progress';
    ELSIF existing.request_hash <> fingerprint THEN
        result := 'key_reused';
    ELSE
        result := 'completed';
        status := existing.response_status;
        headers := oncekey._decode_headers(existing.response_headers);
        body := existing.response_body;
    END IF;
END
$$;

-- Keeps a transaction from committing a claim that it has neither completed nor released.
CREATE FUNCTION oncekey._require_outcome() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
BEGIN
    PERFORM FROM oncekey.idempotency_keys AS k WHERE k.ctid = NEW.ctid AND k.status = 'processing';
    IF FOUND THEN
        RAISE invalid_transaction_termination
            USING MESSAGE = 'oncekey: a transaction that holds a claim cannot commit until it has called oncekey.complete or oncekey.release',
            HINT = 'Call oncekey.claim in an explicit transaction, and commit once, after oncekey.complete.';
    END IF;
    RETURN NULL;
END
$$;

CREATE CONSTRAINT TRIGGER require_outcome AFTER INSERT ON oncekey.idempotency_keys DEFERRABLE INITIALLY DEFERRED
    FOR EACH ROW WHEN (NEW.scope_source = 'sql') EXECUTE FUNCTION oncekey._require_outcome();

-- Returns the operation ID of a claim, which has one of two forms:
--
-- - `sql:ID`, from `claim`. It needs no secret, because only its own transaction can see the record.
-- - `ID:MAX_RESPONSE_SIZE:DROPPED_HEADERS:PROOF`, from a gateway. The proof is the SHA-256 hash of the
--   fencing token followed by everything before the proof. For a webhook, the hash of the request's
--   body precedes the proof.
CREATE FUNCTION oncekey._claimed_id(claim text) RETURNS uuid LANGUAGE plpgsql AS $$
BEGIN
    IF claim ~ '^sql:[0-9a-f-]+$' AND claim LIKE 'sql:________-____-____-____-____________'
        AND length(replace(claim, '-', '')) = 36
    THEN
        RETURN substr(claim, 5)::uuid;
    ELSIF claim ~ '^[0-9a-f]+:[0-9]+:[^:]*(:[0-9a-f]+){1,2}$' AND strpos(claim, ':') = 33 AND length(split_part(claim, ':', -1)) = 64 THEN
        RETURN left(claim, 32)::uuid;
    END IF;
    PERFORM oncekey._reject('claim', 'the unchanged claim from oncekey.claim, or the Oncekey-Claim header '
        'that a gateway sends on a route with transactional = true');
END
$$;

-- Records the response of a claimed operation. Returns true.
CREATE FUNCTION oncekey.complete(
    claim text, status integer, headers jsonb, body bytea, allow_empty boolean DEFAULT false
) RETURNS boolean LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
#variable_conflict use_variable
DECLARE
    id uuid := oncekey._claimed_id(claim);
    is_from_gateway boolean := NOT claim ^@ 'sql:';
    finished timestamptz := clock_timestamp();
    head bytea;
BEGIN
    IF status IS NULL OR status NOT BETWEEN 200 AND 599 THEN
        PERFORM oncekey._reject('status', 'between 200 and 599');
    ELSIF jsonb_typeof(headers) IS DISTINCT FROM 'object' THEN
        PERFORM oncekey._reject('headers', 'a JSON object');
    ELSIF body IS NULL THEN
        PERFORM oncekey._reject('body', 'empty instead of null');
    ELSIF allow_empty IS NULL THEN
        PERFORM oncekey._reject('allow_empty', 'true or false');
    ELSIF NOT is_from_gateway THEN
        head := oncekey._encode_head(status, headers, '{set-cookie}');
    ELSIF octet_length(body) > split_part(claim, ':', 2)::numeric THEN
        PERFORM oncekey._reject('body', 'at most ' || split_part(claim, ':', 2) || ' bytes, the route''s max_response_size');
    ELSIF NOT allow_empty AND pg_current_xact_id_if_assigned() IS NULL THEN
        RAISE invalid_transaction_state USING MESSAGE = 'oncekey: this transaction has written nothing',
            HINT = 'Call oncekey.complete in the same transaction as your writes, with autocommit off. '
                'If the request needs no writes, pass allow_empty => true.';
    ELSE
        head := oncekey._encode_head(status, headers, string_to_array(split_part(claim, ':', 3), '/'));
        IF split_part(claim, ':', 5) <> '' THEN
            -- Add a header before the empty line that ends the head.
            head := substr(head, 1, length(head) - 1)
                || convert_to('oncekey-request-digest:' || split_part(claim, ':', 4) || E'\n\n', 'UTF8');
        END IF;
    END IF;

    -- The row lock orders this update and a gateway's write that ends the attempt.
    UPDATE oncekey.idempotency_keys AS k
    SET status = 'completed', completed_at = finished, expires_at = finished + k.ttl_micros * interval '1 microsecond',
        response_status = status, response_headers = head, cause = NULL,
        response_body = CASE WHEN status IN (204, 304) THEN '' ELSE body END
    WHERE k.id = id AND k.transactional AND k.status = 'processing' AND CASE
        WHEN is_from_gateway THEN sha256(k.token || convert_to(left(claim, -64), 'UTF8')) = decode(right(claim, 64), 'hex')
        ELSE k.scope_source = 'sql' END;
    IF NOT FOUND THEN
        RAISE object_not_in_prerequisite_state USING MESSAGE = 'oncekey: the claim is no longer current',
            HINT = 'Roll back. If every request fails like this, check that you complete a claim in the transaction '
                'that made it, or that the gateway uses this database and schema.';
    END IF;

    -- Both settings last until the caller's transaction ends.
    IF current_setting('synchronous_commit') NOT IN ('on', 'remote_apply') THEN
        SET LOCAL synchronous_commit = on;
    END IF;
    IF is_from_gateway THEN
        PERFORM oncekey._limit_idle_time('30 seconds');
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

-- Gives up a claim, so that the transaction can commit without a record, and returns true. For a
-- gateway's claim it does nothing and returns false, because the gateway goes by the response's status.
CREATE FUNCTION oncekey.release(claim text) RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
DECLARE
    claimed_id uuid := oncekey._claimed_id(claim);
BEGIN
    IF NOT claim ^@ 'sql:' THEN
        RETURN false;
    END IF;
    DELETE FROM oncekey.idempotency_keys WHERE id = claimed_id AND scope_source = 'sql' AND status = 'processing';
    IF NOT FOUND THEN
        RAISE object_not_in_prerequisite_state USING MESSAGE = 'oncekey: the claim is no longer current',
            HINT = 'Release a claim in the transaction that made it, instead of completing it.';
    END IF;
    RETURN true;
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
    ELSIF current_setting('synchronous_commit') NOT IN ('on', 'remote_apply') THEN
        SET LOCAL synchronous_commit = on;
    END IF;
    -- Only a commit with a write waits. This one is a lease that has expired, which the next line removes.
    INSERT INTO oncekey.idempotency_nodes (owner, alive_until) VALUES (nobody, '-infinity');
    DELETE FROM oncekey.idempotency_nodes WHERE owner = nobody;
    RETURN true;
END
$$;

-- Deletes up to `batch_size` expired records of any namespace and returns their number.
CREATE FUNCTION oncekey.sweep(batch_size integer DEFAULT 1000) RETURNS integer
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
DECLARE
    started timestamptz := clock_timestamp();
    expired uuid[];
BEGIN
    IF batch_size IS NULL OR batch_size < 1 THEN
        PERFORM oncekey._reject('batch_size', 'at least 1');
    END IF;
    expired := ARRAY(SELECT id FROM oncekey.idempotency_keys WHERE expires_at <= started
        ORDER BY expires_at LIMIT batch_size FOR UPDATE SKIP LOCKED);
    DELETE FROM oncekey.idempotency_queue WHERE id = ANY (expired);
    DELETE FROM oncekey.idempotency_keys WHERE id = ANY (expired);
    RETURN cardinality(expired);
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

-- Returns the figures for a namespace's gauges. It reads at most about 500 pages of the table, so
-- `completed_records` is an estimate for a larger one.
CREATE FUNCTION oncekey.stats(
    namespace text DEFAULT 'default',
    OUT open_claims bigint, OUT oldest_claim_age_seconds float8, OUT completed_records bigint, OUT size_bytes bigint,
    OUT sweep_lag_seconds float8
) LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET jit = off AS $$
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
    SELECT count(*) / sampled_share INTO completed_records
    FROM oncekey.idempotency_keys AS k TABLESAMPLE SYSTEM (100 * sampled_share)
    WHERE k.namespace = namespace AND k.status = 'completed';
    SELECT greatest(date_part('epoch', checked - min(expires_at)), 0) INTO sweep_lag_seconds FROM oncekey.idempotency_keys;
    size_bytes := pg_total_relation_size(records);
END
$$;

-- Returns the version of the schema, for clients that cannot read its tables.
CREATE FUNCTION oncekey.schema_version() RETURNS integer
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
    SELECT version FROM oncekey.oncekey_schema
$$;

REVOKE ALL ON FUNCTION
    oncekey._reject, oncekey._operation_id, oncekey._encode_head, oncekey._decode_headers, oncekey._limit_idle_time,
    oncekey._insert_claim, oncekey._require_outcome, oncekey._claimed_id,
    oncekey.claim, oncekey.complete, oncekey.complete_text, oncekey.release, oncekey.confirm, oncekey.sweep,
    oncekey.recipe, oncekey.stats, oncekey.schema_version
FROM PUBLIC;
