--
-- PostgreSQL database dump
--

\restrict tBQvx8osAnrsxvhtZBH3MgBPXjPCshOKowUQVGPqP77PvMzPCda8ZcjY23nUvAp

-- Dumped from database version 15.18
-- Dumped by pg_dump version 15.18

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: oncekey; Type: SCHEMA; Schema: -; Owner: postgres
--

CREATE SCHEMA oncekey;


ALTER SCHEMA oncekey OWNER TO postgres;

--
-- Name: _abandon(uuid, uuid); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._abandon(operation_id uuid, token uuid) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
    finished pg_catalog.timestamptz := clock_timestamp();
    has_lock boolean;
BEGIN
    IF operation_id IS NULL THEN
        PERFORM oncekey._reject('operation_id', 'the operation ID from oncekey.claim');
    ELSIF token IS NULL THEN
        PERFORM oncekey._reject('token', 'the token that was passed to oncekey.claim');
    END IF;

    has_lock := pg_try_advisory_xact_lock(oncekey._lock_key(operation_id));
    IF NOT has_lock THEN
        RETURN false;
    END IF;

    -- Remember the token for a day. A delayed call may still try to claim with this token, and must be refused.
    INSERT INTO oncekey.idempotency_abandoned
    VALUES (operation_id, token, finished + interval '1 day')
    ON CONFLICT DO NOTHING;

    -- Forget up to 100 tokens that have expired. No sweep visits this table, so it would otherwise grow forever.
    DELETE FROM oncekey.idempotency_abandoned AS a
    WHERE a.ctid = ANY (ARRAY(
        SELECT expired.ctid
        FROM oncekey.idempotency_abandoned AS expired
        WHERE expired.expires_at <= finished
        ORDER BY expired.expires_at
        LIMIT 100
        FOR UPDATE SKIP LOCKED
    ));

    -- Delete the record, unless an earlier attempt may have taken effect. If this was the first attempt, delete the
    -- record even if a sweep has marked it `unknown`, because the caller knows that the work never started.
    DELETE FROM oncekey.idempotency_keys AS k
    WHERE k.id = operation_id
        AND k.scope_source = 'sql'
        AND k.token = uuid_send(token)
        AND (
            k.state = 'processing' AND k.cause IS NULL
            OR k.state = 'unknown' AND k.attempts = 1 AND k.cause = 'owner lost'
        );

    -- If the claim resumed an unknown operation, make the record unknown again and do not count the attempt. Replace
    -- the token, so that the abandoned claim can no longer write.
    UPDATE oncekey.idempotency_keys AS k
    SET state = 'unknown',
        attempts = k.attempts - 1,
        token = uuid_send(gen_random_uuid()),
        completed_at = finished,
        expires_at = finished + k.unknown_ttl_micros * interval '1 microsecond'
    WHERE k.id = operation_id
        AND k.scope_source = 'sql'
        AND k.token = uuid_send(token)
        AND k.state = 'processing';
    RETURN true;
END
$$;


ALTER FUNCTION oncekey._abandon(operation_id uuid, token uuid) OWNER TO postgres;

--
-- Name: _announce_claim(text, timestamp with time zone); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._announce_claim(namespace text, started timestamp with time zone) RETURNS boolean
    LANGUAGE sql
    RETURN (pg_try_advisory_xact_lock_shared(hashtext(('oncekey.'::text || namespace)), (date_part('epoch'::text, (started - '2026-01-01 00:00:00+00'::timestamp with time zone)))::integer) IS NOT NULL);


ALTER FUNCTION oncekey._announce_claim(namespace text, started timestamp with time zone) OWNER TO postgres;

--
-- Name: _are_header_lines(text); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._are_header_lines(header_lines text) RETURNS boolean
    LANGUAGE sql IMMUTABLE
    RETURN ((octet_length(header_lines) <= 65536) AND (header_lines ~ '^([-!#-''*+.^_`|~0-9a-z]+:[^\x01-\x08\x0a-\x1f\x7f]*
)*$'::text));


ALTER FUNCTION oncekey._are_header_lines(header_lines text) OWNER TO postgres;

SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: idempotency_keys; Type: TABLE; Schema: oncekey; Owner: postgres
--

CREATE TABLE oncekey.idempotency_keys (
    id uuid NOT NULL,
    claim_no bigint NOT NULL,
    created_at timestamp with time zone NOT NULL,
    started_at timestamp with time zone NOT NULL,
    deadline timestamp with time zone NOT NULL,
    completed_at timestamp with time zone,
    expires_at timestamp with time zone,
    claim_ttl_micros bigint NOT NULL,
    ttl_micros bigint NOT NULL,
    unknown_ttl_micros bigint NOT NULL,
    replays bigint,
    attempts integer NOT NULL,
    response_status smallint,
    transactional boolean DEFAULT false NOT NULL,
    state text NOT NULL COLLATE pg_catalog."C",
    token bytea NOT NULL,
    owner bytea NOT NULL,
    namespace text NOT NULL COLLATE pg_catalog."C",
    scope_source text NOT NULL COLLATE pg_catalog."C",
    scope text NOT NULL COLLATE pg_catalog."C",
    idempotency_key text NOT NULL COLLATE pg_catalog."C",
    fingerprint bytea NOT NULL,
    recipe text NOT NULL,
    route text NOT NULL,
    method text NOT NULL,
    path text NOT NULL,
    cause text,
    response_head bytea,
    response_body bytea,
    first_token uuid,
    reported boolean
)
WITH (fillfactor='90', autovacuum_vacuum_scale_factor='0.1', autovacuum_vacuum_insert_scale_factor='0.05', autovacuum_analyze_scale_factor='0.05');
ALTER TABLE ONLY oncekey.idempotency_keys ALTER COLUMN response_body SET STORAGE EXTERNAL;


ALTER TABLE oncekey.idempotency_keys OWNER TO postgres;

--
-- Name: _awaits_response(oncekey.idempotency_keys); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._awaits_response(k oncekey.idempotency_keys) RETURNS boolean
    LANGUAGE sql IMMUTABLE
    RETURN (((k).expires_at IS NOT NULL) AND ((k).completed_at IS NULL));


ALTER FUNCTION oncekey._awaits_response(k oncekey.idempotency_keys) OWNER TO postgres;

--
-- Name: _bind_step(uuid, uuid, interval); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._bind_step(step_id uuid, operation_id uuid, fallback_ttl interval) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
    ttl interval := (
        SELECT k.ttl_micros * interval '1 microsecond'
        FROM oncekey.idempotency_keys AS k
        WHERE k.id = operation_id
    );
BEGIN
    IF step_id IS NULL THEN
        PERFORM oncekey._reject('step_id', 'the operation ID from oncekey.claim');
    ELSIF operation_id IS NULL THEN
        PERFORM oncekey._reject('operation_id', 'the operation ID from oncekey.claim');
    ELSIF (fallback_ttl BETWEEN '1 millisecond' AND '100 years') IS NOT TRUE THEN
        PERFORM oncekey._reject('fallback_ttl', 'between 1 millisecond and 100 years');
    END IF;

    PERFORM FROM oncekey.idempotency_keys AS k
    WHERE k.id = step_id AND oncekey._without_index(oncekey._awaits_response(k));
    IF NOT FOUND THEN
        RETURN false;
    END IF;

    INSERT INTO oncekey.idempotency_steps
    VALUES (step_id, operation_id, clock_timestamp() + coalesce(ttl, fallback_ttl))
    ON CONFLICT (id) DO UPDATE SET check_at = excluded.check_at;
    RETURN true;
END
$$;


ALTER FUNCTION oncekey._bind_step(step_id uuid, operation_id uuid, fallback_ttl interval) OWNER TO postgres;

--
-- Name: _cause(oncekey.idempotency_keys, timestamp with time zone); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._cause(k oncekey.idempotency_keys, at timestamp with time zone) RETURNS text
    LANGUAGE sql STABLE
    RETURN CASE WHEN (((k).state = 'processing'::text) AND ((k).deadline <= at)) THEN 'owner lost'::text ELSE COALESCE((k).cause, 'unspecified'::text) END;


ALTER FUNCTION oncekey._cause(k oncekey.idempotency_keys, at timestamp with time zone) OWNER TO postgres;

--
-- Name: _claim_new(text, text, bytea, interval, text, text, text, text, text, interval, interval, uuid, interval); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._claim_new(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
    id pg_catalog.uuid := oncekey._operation_id(namespace, scope, key);
BEGIN
    PERFORM FROM oncekey.idempotency_keys AS k WHERE k.id = id;
    IF FOUND OR current_setting('transaction_isolation') <> 'read committed' THEN
        RETURN false;
    ELSIF oncekey._invalid_claim_argument(
        scope, key, fingerprint, ttl, namespace, route, method, path,
        recipe, idle_timeout, lease, token, unknown_ttl, resumable => false
    ) IS NOT NULL THEN
        RETURN false;
    END IF;

    RETURN oncekey._insert_claim(
        id, NULL::oncekey.idempotency_keys, namespace, scope, key, fingerprint, recipe, ttl,
        route, method, path, idle_timeout, lease, token, unknown_ttl
    );
END
$$;


ALTER FUNCTION oncekey._claim_new(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval) OWNER TO postgres;

--
-- Name: _claim_result(oncekey.idempotency_keys, bytea, timestamp with time zone); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._claim_result(k oncekey.idempotency_keys, fingerprint bytea, at timestamp with time zone) RETURNS text
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    state pg_catalog.text := oncekey._effective_state(k, at);
BEGIN
    RETURN CASE
        WHEN state = 'absent' THEN 'free'
        WHEN state = 'processing' AND k.transactional THEN 'in_progress'
        WHEN k.fingerprint <> fingerprint THEN 'key_reused'
        WHEN state = 'processing' THEN 'in_progress'
        WHEN state = 'failed' THEN 'free'
        ELSE state
    END;
END
$$;


ALTER FUNCTION oncekey._claim_result(k oncekey.idempotency_keys, fingerprint bytea, at timestamp with time zone) OWNER TO postgres;

--
-- Name: _claimed_token(text); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._claimed_token(claim text) RETURNS uuid
    LANGUAGE sql IMMUTABLE
    RETURN CASE WHEN (claim ^@ 'lease:'::text) THEN ("right"(claim, 36))::uuid ELSE NULL::uuid END;


ALTER FUNCTION oncekey._claimed_token(claim text) OWNER TO postgres;

--
-- Name: _commit_durably(); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._commit_durably() RETURNS boolean
    LANGUAGE sql
    RETURN CASE WHEN (current_setting('synchronous_commit'::text) = ANY (ARRAY['on'::text, 'remote_apply'::text])) THEN true ELSE (set_config('synchronous_commit'::text, 'on'::text, true) IS NOT NULL) END;


ALTER FUNCTION oncekey._commit_durably() OWNER TO postgres;

--
-- Name: _complete_any_attempt(uuid, uuid, integer, text, bytea); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._complete_any_attempt(operation_id uuid, first_token uuid, status integer, header_lines text, body bytea) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
    current_token pg_catalog.uuid;
BEGIN
    IF first_token IS NULL THEN
        PERFORM oncekey._reject('first_token', 'the first_token from oncekey.claim or oncekey._resume');
    END IF;

    SELECT encode(k.token, 'hex')::uuid INTO current_token
    FROM oncekey.idempotency_keys AS k
    WHERE k.id = operation_id
        AND k.first_token = first_token
        AND k.state IN ('processing', 'unknown')
    FOR UPDATE;

    -- If the operation has ended, `current_token` is null. Pass a random token instead, which matches no record, so
    -- that `_complete_raw` still validates the arguments and then returns false.
    RETURN oncekey._complete_raw(
        operation_id, coalesce(current_token, gen_random_uuid()), status, header_lines, body
    );
END
$$;


ALTER FUNCTION oncekey._complete_any_attempt(operation_id uuid, first_token uuid, status integer, header_lines text, body bytea) OWNER TO postgres;

--
-- Name: _complete_any_claim(uuid, text, integer, jsonb, bytea, text[]); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._complete_any_claim(id uuid, claim text, status integer, headers jsonb, body bytea, dropped text[]) RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
#variable_conflict use_variable
DECLARE
    -- Find this out first, because recording the response is a write too.
    is_error_with_writes boolean := status >= 500
        AND claim ^@ 'lease:'
        AND pg_current_xact_id_if_assigned() IS NOT NULL;
    header_lines pg_catalog.text;
    is_current boolean;
BEGIN
    IF oncekey._is_gateway_claim(claim) THEN
        RETURN oncekey._complete_for_gateway(claim, status, headers, body);
    END IF;

    header_lines := oncekey._encode_headers(headers, dropped);
    is_current := oncekey._complete_raw(id, oncekey._claimed_token(claim), status, header_lines, body);
    IF is_current AND is_error_with_writes THEN
        -- This 5xx commits together with the application's writes. Set `transactional`, which stops operators from
        -- resolving the record as `failed`. A retry would then repeat the writes.
        UPDATE oncekey.idempotency_keys AS k SET transactional = true WHERE k.id = id;
    END IF;
    RETURN is_current;
END
$$;


ALTER FUNCTION oncekey._complete_any_claim(id uuid, claim text, status integer, headers jsonb, body bytea, dropped text[]) OWNER TO postgres;

--
-- Name: _complete_for_gateway(text, integer, jsonb, bytea); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._complete_for_gateway(claim text, status integer, headers jsonb, body bytea) RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
#variable_conflict use_variable
DECLARE
    -- The claim string is `ID:MAX_RESPONSE_SIZE:DROPPED_HEADERS:PROOF`.
    id pg_catalog.uuid := left(claim, 32)::uuid;
    max_response_size numeric := split_part(claim, ':', 2)::numeric;
    dropped_headers pg_catalog.text[] := string_to_array(split_part(claim, ':', 3), '/');
    proof pg_catalog.bytea := decode(right(claim, 64), 'hex');
    signed_part pg_catalog.bytea := convert_to(left(claim, -64), 'UTF8');
    finished pg_catalog.timestamptz := clock_timestamp();
    header_lines pg_catalog.text;
    ignored boolean; -- Assigning a result to this variable costs less than PERFORM.
BEGIN
    header_lines := oncekey._encode_headers(headers, dropped_headers);
    IF (status BETWEEN 200 AND 599) IS NOT TRUE THEN
        PERFORM oncekey._reject('status', 'between 200 and 599');
    END IF;

    IF status IN (204, 304) THEN
        body := '';
    ELSIF octet_length(body) > max_response_size THEN
        body := NULL;
    END IF;

    -- Record the response, if the record is still `processing` and the hash at the end of the claim string is valid.
    -- The gateway may try to end the same attempt concurrently. Its write also requires `processing`, so only one of
    -- the two writes succeeds.
    UPDATE oncekey.idempotency_keys AS k
    SET state = 'completed',
        completed_at = finished,
        cause = NULL,
        expires_at = finished + k.ttl_micros * interval '1 microsecond',
        response_status = status,
        response_head = oncekey._encode_head(status, header_lines, body),
        response_body = body
    WHERE k.id = id
        AND k.transactional
        AND k.state = 'processing'
        AND sha256(k.token || signed_part) = proof;
    IF NOT FOUND THEN
        RETURN false;
    END IF;

    -- Limit how long this transaction may be idle. A frozen handler would otherwise keep the row locked, and the
    -- gateway could not end the attempt.
    ignored := oncekey._limit_idle_time(interval '30 seconds');
    ignored := oncekey._commit_durably();
    RETURN true;
END
$$;


ALTER FUNCTION oncekey._complete_for_gateway(claim text, status integer, headers jsonb, body bytea) OWNER TO postgres;

--
-- Name: _complete_raw(uuid, uuid, integer, text, bytea); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._complete_raw(operation_id uuid, token uuid, status integer, header_lines text, body bytea) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
    finished pg_catalog.timestamptz := clock_timestamp();
    ignored boolean; -- Assigning a result to this variable costs less than PERFORM.
BEGIN
    IF operation_id IS NULL THEN
        PERFORM oncekey._reject('operation_id', 'the operation ID from oncekey.claim');
    ELSIF (status BETWEEN 200 AND 599) IS NOT TRUE THEN
        PERFORM oncekey._reject('status', 'between 200 and 599');
    ELSIF oncekey._are_header_lines(header_lines) IS NOT TRUE THEN
        PERFORM oncekey._reject('header_lines', 'at most 64 KiB of lines, each with a lower-case name, a colon, '
            'a value without control characters and a line feed');
    END IF;

    IF status IN (204, 304) THEN
        body := '';
    END IF;

    IF token IS NULL THEN
        -- Add the response to an in-transaction claim. The row was inserted as `completed`, so its state stays the
        -- same. Its expiry changes only if the response would otherwise be kept for less than `ttl`.
        UPDATE oncekey.idempotency_keys AS k
        SET completed_at = finished,
            expires_at = greatest(k.expires_at, finished + k.ttl_micros * interval '1 microsecond'),
            response_status = status,
            response_head = oncekey._encode_head(status, header_lines, body),
            response_body = body
        WHERE k.id = operation_id AND oncekey._without_index(oncekey._awaits_response(k));
    ELSE
        -- Complete a leased claim if the record still has its token, even if the lease has expired. Recording a late
        -- response prevents a second execution.
        UPDATE oncekey.idempotency_keys AS k
        SET state = 'completed',
            cause = NULL,
            completed_at = finished,
            expires_at = finished + k.ttl_micros * interval '1 microsecond',
            response_status = status,
            response_head = oncekey._encode_head(status, header_lines, body),
            response_body = body
        WHERE k.id = operation_id
            AND k.scope_source = 'sql'
            AND k.token = uuid_send(token)
            AND k.state <> 'completed'
            AND (k.first_token IS NULL OR k.state <> 'failed');
    END IF;
    IF NOT FOUND THEN
        RETURN false;
    END IF;

    ignored := oncekey._commit_durably();
    RETURN true;
END
$$;


ALTER FUNCTION oncekey._complete_raw(operation_id uuid, token uuid, status integer, header_lines text, body bytea) OWNER TO postgres;

--
-- Name: _decode_headers(bytea); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._decode_headers(head bytea) RETURNS jsonb
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN (
        SELECT coalesce(
            jsonb_object_agg(name, CASE WHEN jsonb_array_length(lines) = 1 THEN lines -> 0 ELSE lines END),
            '{}'
        )
        FROM (
            SELECT split_part(line, ':', 1) AS name,
                jsonb_agg(substr(line, strpos(line, ':') + 1) ORDER BY position) AS lines
            FROM string_to_table(split_part(convert_from(head, 'UTF8'), E'\n\n', 1), E'\n')
                WITH ORDINALITY AS head_lines (line, position)
            WHERE position > 1
            GROUP BY 1
        ) AS headers
    );
END
$$;


ALTER FUNCTION oncekey._decode_headers(head bytea) OWNER TO postgres;

--
-- Name: _effective_state(oncekey.idempotency_keys, timestamp with time zone); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._effective_state(k oncekey.idempotency_keys, at timestamp with time zone) RETURNS text
    LANGUAGE sql STABLE
    RETURN CASE WHEN oncekey._awaits_response(k) THEN 'processing'::text WHEN ((k).expires_at <= at) THEN 'absent'::text WHEN (((k).state <> 'processing'::text) OR ((k).deadline > at)) THEN (k).state WHEN (((k).deadline + (((k).unknown_ttl_micros)::double precision * '00:00:00.000001'::interval)) > at) THEN 'unknown'::text ELSE 'absent'::text END;


ALTER FUNCTION oncekey._effective_state(k oncekey.idempotency_keys, at timestamp with time zone) OWNER TO postgres;

--
-- Name: _encode_head(integer, text, bytea); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._encode_head(status integer, header_lines text, body bytea) RETURNS bytea
    LANGUAGE sql STABLE
    RETURN convert_to(concat('1 ', status, CASE WHEN (body IS NULL) THEN ' not-stored
'::text ELSE ' stored
'::text END, header_lines, '
'), 'UTF8'::name);


ALTER FUNCTION oncekey._encode_head(status integer, header_lines text, body bytea) OWNER TO postgres;

--
-- Name: _encode_headers(jsonb, text[]); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._encode_headers(headers jsonb, dropped text[]) RETURNS text
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
DECLARE
    lines pg_catalog.text := '';
    header pg_catalog.record;
BEGIN
    IF jsonb_typeof(headers) IS DISTINCT FROM 'object' THEN
        PERFORM oncekey._reject('headers', 'a JSON object');
    END IF;

    FOR header IN
        SELECT lower(member.key COLLATE "C") AS name,
            jsonb_typeof(line) AS type,
            line #>> '{}' AS value
        FROM jsonb_each(headers) AS member,
            jsonb_array_elements('[]'::jsonb || member.value) AS line
    LOOP
        IF header.name !~ '^[-!#-''*+.^_`|~0-9a-z]+$'
            OR header.type <> 'string'
            OR header.value ~ E'[\\x01-\\x08\\x0a-\\x1f\\x7f]'
        THEN
            PERFORM oncekey._reject('headers', 'an object of HTTP header names and strings or arrays of strings '
                'without control characters, but it has the invalid header ' || to_json(header.name)::text);
        END IF;
        -- Skip the headers that are never recorded. The gateway omits the same headers when it records a response.
        CONTINUE WHEN header.name ^@ 'oncekey-'
            OR header.name ^@ 'proxy-'
            OR header.name = ANY (dropped)
            OR header.name IN (
                'age', 'alt-svc', 'authentication-info', 'connection', 'content-length', 'date',
                'idempotent-replayed', 'keep-alive', 'te', 'trailer', 'transfer-encoding',
                'upgrade', 'www-authenticate'
            );
        lines := lines || header.name || ':' || btrim(header.value, E' \t') || E'\n';
        IF octet_length(lines) > 65536 THEN
            PERFORM oncekey._reject('headers', 'at most 64 KiB');
        END IF;
    END LOOP;
    RETURN lines;
END
$_$;


ALTER FUNCTION oncekey._encode_headers(headers jsonb, dropped text[]) OWNER TO postgres;

--
-- Name: _insert_claim(uuid, oncekey.idempotency_keys, text, text, text, bytea, text, interval, text, text, text, interval, interval, uuid, interval); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._insert_claim(id uuid, replaced oncekey.idempotency_keys, namespace text, scope text, key text, fingerprint bytea, recipe text, ttl interval, route text, method text, path text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval) RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
#variable_conflict use_variable
DECLARE
    started pg_catalog.timestamptz := clock_timestamp();
    created pg_catalog.timestamptz;
    attempts integer;
    deadline pg_catalog.timestamptz;
    lease_micros bigint;
    expires pg_catalog.timestamptz;
    has_lock boolean;
    is_abandoned boolean;
    ignored boolean; -- Assigning a result to this variable costs less than PERFORM.
BEGIN
    -- Try the advisory lock first. Otherwise the INSERT below would wait for a concurrent claim to commit.
    has_lock := pg_try_advisory_xact_lock(oncekey._lock_key(id));
    IF NOT has_lock THEN
        RETURN false;
    END IF;

    IF lease IS NULL THEN
        -- Set the expiry slightly later than `ttl` from now. If the response is recorded within that margin,
        -- `_complete_raw` can leave the expiry unchanged, which saves an index update.
        expires := started + ttl + least(ttl / 1000, '1 second');
    ELSE
        is_abandoned := oncekey._is_abandoned(id, token);
        IF is_abandoned THEN
            RETURN false;
        END IF;
        deadline := started + lease;
        lease_micros := (date_part('epoch', lease) * 1e6)::bigint;
    END IF;

    -- Delete the old record, unless it has changed. A failed one passes on its age and its number of attempts.
    IF replaced.id IS NOT NULL THEN
        DELETE FROM oncekey.idempotency_keys AS k
        WHERE k.id = (
            SELECT unchanged.id
            FROM oncekey.idempotency_keys AS unchanged
            WHERE unchanged.id = id
                AND unchanged.token = replaced.token
                AND unchanged.state = replaced.state
            FOR UPDATE SKIP LOCKED
        );
        IF NOT FOUND THEN
            RETURN false;
        ELSIF oncekey._effective_state(replaced, started) = 'failed' THEN
            created := replaced.created_at;
            attempts := replaced.attempts + 1;
        END IF;
    END IF;

    INSERT INTO oncekey.idempotency_keys (
        id, claim_no, created_at, started_at, deadline, expires_at,
        claim_ttl_micros, ttl_micros, unknown_ttl_micros,
        attempts, transactional, state, token, owner,
        namespace, scope_source, scope, idempotency_key, fingerprint, recipe, route, method, path
    ) VALUES (
        id,
        nextval('oncekey.idempotency_claims'),   -- claim_no
        coalesce(created, started),              -- created_at
        started,                                 -- started_at
        coalesce(deadline, started),             -- deadline
        expires,                                 -- expires_at
        coalesce(lease_micros, 0),               -- claim_ttl_micros
        date_part('epoch', ttl) * 1e6,           -- ttl_micros
        date_part('epoch', unknown_ttl) * 1e6,   -- unknown_ttl_micros
        coalesce(attempts, 1),                   -- attempts
        lease IS NULL,                           -- transactional
        CASE                                     -- state
            WHEN lease IS NULL THEN 'completed'
            ELSE 'processing'
        END,
        uuid_send(token),                        -- token
        E'\\x00000000000000000000000000000000',  -- owner, which is no node
        namespace,
        'sql',                                   -- scope_source
        scope,
        key,                                     -- idempotency_key
        fingerprint,
        recipe,
        route,
        method,
        path
    )
    ON CONFLICT DO NOTHING;
    IF NOT FOUND THEN
        RETURN false;
    END IF;

    -- Limit how long this transaction may be idle, so that a frozen client cannot hold the key indefinitely. `least`
    -- ignores a null lease.
    ignored := oncekey._limit_idle_time(least(idle_timeout, lease));
    IF lease IS NULL THEN
        ignored := oncekey._announce_claim(namespace, started);
    ELSE
        -- Make the claim survive a crash. A retry could otherwise start the work a second time.
        ignored := oncekey._commit_durably();
    END IF;
    RETURN true;
END
$$;


ALTER FUNCTION oncekey._insert_claim(id uuid, replaced oncekey.idempotency_keys, namespace text, scope text, key text, fingerprint bytea, recipe text, ttl interval, route text, method text, path text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval) OWNER TO postgres;

--
-- Name: _invalid_claim_argument(text, text, bytea, interval, text, text, text, text, text, interval, interval, uuid, interval, boolean); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._invalid_claim_argument(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval, resumable boolean) RETURNS text
    LANGUAGE sql IMMUTABLE
    RETURN CASE WHEN (((length(scope) <= 255) AND (scope ~ '^[^\x01-\x1f\x7f-\x9f]+$'::text)) IS NOT TRUE) THEN '"scope" must be 1 to 255 characters, without control characters'::text WHEN (((length(key) <= 255) AND (key ~ '^[!-~]+$'::text)) IS NOT TRUE) THEN '"key" must be 1 to 255 visible ASCII characters'::text WHEN ((length(fingerprint) = 32) IS NOT TRUE) THEN '"fingerprint" must be 32 bytes, such as a SHA-256 hash'::text WHEN (((ttl >= '00:00:00.001'::interval) AND (ttl <= '100 years'::interval)) IS NOT TRUE) THEN '"ttl" must be between 1 millisecond and 100 years'::text WHEN (((length(namespace) <= 64) AND (namespace ~ '^[A-Za-z0-9._-]+$'::text)) IS NOT TRUE) THEN '"namespace" must be 1 to 64 characters from A-Z a-z 0-9 . _ -'::text WHEN ((length(route) <= 1024) IS NOT TRUE) THEN '"route" must be at most 1,024 characters'::text WHEN ((length(method) <= 1024) IS NOT TRUE) THEN '"method" must be at most 1,024 characters'::text WHEN ((length(path) <= 1024) IS NOT TRUE) THEN '"path" must be at most 1,024 characters'::text WHEN (((recipe = 'v3'::text) OR (recipe ~ '^v3( (headers|ignore)=[!-~]+)+$'::text)) IS NOT TRUE) THEN '"recipe" must be a fingerprint recipe, such as v3'::text WHEN (((idle_timeout >= '00:00:00.001'::interval) AND (idle_timeout <= '24 days'::interval)) IS NOT TRUE) THEN '"idle_timeout" must be between 1 millisecond and 24 days'::text WHEN ((lease < '00:00:00.001'::interval) OR (lease > '24 days'::interval)) THEN '"lease" must be between 1 millisecond and 24 days'::text WHEN (token IS NULL) THEN '"token" must be a random UUID'::text WHEN (((unknown_ttl >= '00:00:00.001'::interval) AND (unknown_ttl <= '100 years'::interval)) IS NOT TRUE) THEN '"unknown_ttl" must be between 1 millisecond and 100 years'::text WHEN ((resumable IS NULL) OR (resumable AND (lease IS NULL))) THEN '"resumable" must be false, or true for a claim with a lease'::text ELSE NULL::text END;


ALTER FUNCTION oncekey._invalid_claim_argument(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval, resumable boolean) OWNER TO postgres;

--
-- Name: _is_abandoned(uuid, uuid); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._is_abandoned(id uuid, token uuid) RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
#variable_conflict use_variable
BEGIN
    IF current_setting('transaction_isolation') = 'read committed' THEN
        PERFORM FROM oncekey.idempotency_abandoned AS a WHERE a.id = id AND a.token = token;
        RETURN FOUND;
    END IF;

    -- Find out whether the row exists by trying to insert it. At this isolation level, a SELECT would miss a row that
    -- was committed after this transaction took its snapshot.
    INSERT INTO oncekey.idempotency_abandoned VALUES (id, token, 'infinity') ON CONFLICT DO NOTHING;
    IF NOT FOUND THEN
        RETURN true;
    END IF;

    DELETE FROM oncekey.idempotency_abandoned AS a WHERE a.id = id AND a.token = token;
    RETURN false;
END
$$;


ALTER FUNCTION oncekey._is_abandoned(id uuid, token uuid) OWNER TO postgres;

--
-- Name: _is_gateway_claim(text); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._is_gateway_claim(claim text) RETURNS boolean
    LANGUAGE sql IMMUTABLE
    RETURN (split_part(claim, ':'::text, 1) <> ALL (ARRAY['sql'::text, 'lease'::text]));


ALTER FUNCTION oncekey._is_gateway_claim(claim text) OWNER TO postgres;

--
-- Name: _is_leased(oncekey.idempotency_keys, timestamp with time zone); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._is_leased(k oncekey.idempotency_keys, at timestamp with time zone) RETURNS boolean
    LANGUAGE sql STABLE
    RETURN (((k).state = 'processing'::text) AND (NOT (k).transactional) AND ((k).deadline > at));


ALTER FUNCTION oncekey._is_leased(k oncekey.idempotency_keys, at timestamp with time zone) OWNER TO postgres;

--
-- Name: _limit_idle_time(interval); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._limit_idle_time(timeout interval) RETURNS boolean
    LANGUAGE sql
    RETURN (set_config('idle_in_transaction_session_timeout'::text, (((1000)::double precision * date_part('epoch'::text, LEAST(timeout, (NULLIF(current_setting('idle_in_transaction_session_timeout'::text), '0'::text))::interval))))::text, true) IS NOT NULL);


ALTER FUNCTION oncekey._limit_idle_time(timeout interval) OWNER TO postgres;

--
-- Name: _lock_key(uuid); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._lock_key(id uuid) RETURNS bigint
    LANGUAGE sql IMMUTABLE
    RETURN uuid_hash_extended(id, (0)::bigint);


ALTER FUNCTION oncekey._lock_key(id uuid) OWNER TO postgres;

--
-- Name: _lookup(uuid, bytea); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._lookup(operation_id uuid, fingerprint bytea, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea, OUT claim_age_seconds double precision, OUT lease_left_seconds double precision) RETURNS record
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    existing oncekey.idempotency_keys;
    checked pg_catalog.timestamptz;
    has_lock boolean;
BEGIN
    IF operation_id IS NULL THEN
        PERFORM oncekey._reject('operation_id', 'the operation ID from oncekey.claim');
    ELSIF (length(fingerprint) = 32) IS NOT TRUE THEN
        PERFORM oncekey._reject('fingerprint', '32 bytes, such as a SHA-256 hash');
    END IF;

    -- If the key looks free, take the lock and read again. A claim may have committed after the first read.
    FOR try IN 1..2 LOOP
        SELECT * INTO existing FROM oncekey.idempotency_keys AS k WHERE k.id = operation_id;
        checked := clock_timestamp();
        result := CASE WHEN FOUND THEN oncekey._claim_result(existing, fingerprint, checked) ELSE 'free' END;
        EXIT WHEN result <> 'free';

        has_lock := pg_try_advisory_xact_lock_shared(oncekey._lock_key(operation_id));
        IF NOT has_lock THEN
            result := 'in_progress';
            RETURN;
        END IF;
    END LOOP;

    IF result = 'completed' THEN
        status := existing.response_status;
        headers := oncekey._decode_headers(existing.response_head);
        body := existing.response_body;
        -- Report a value of the Rust library as `in_progress`, as `claim` does.
        IF headers -> 'oncekey-value' IS NOT NULL THEN
            result := 'in_progress';
        END IF;
    ELSIF result = 'in_progress' AND oncekey._is_leased(existing, checked) THEN
        claim_age_seconds := date_part('epoch', checked - existing.started_at);
        lease_left_seconds := date_part('epoch', existing.deadline - checked);
    END IF;
END
$$;


ALTER FUNCTION oncekey._lookup(operation_id uuid, fingerprint bytea, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea, OUT claim_age_seconds double precision, OUT lease_left_seconds double precision) OWNER TO postgres;

--
-- Name: _needs_attention(oncekey.idempotency_keys, timestamp with time zone); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._needs_attention(k oncekey.idempotency_keys, at timestamp with time zone) RETURNS boolean
    LANGUAGE sql STABLE
    RETURN ((((k).first_token IS NULL) OR (((k).created_at + '00:15:00'::interval) <= at)) AND CASE oncekey._effective_state(k, at) WHEN 'unknown'::text THEN true WHEN 'processing'::text THEN (((k).first_token IS NOT NULL) AND ((k).cause IS NOT NULL)) ELSE false END);


ALTER FUNCTION oncekey._needs_attention(k oncekey.idempotency_keys, at timestamp with time zone) OWNER TO postgres;

--
-- Name: _oldest_supported_version(); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._oldest_supported_version() RETURNS integer
    LANGUAGE sql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
    SELECT oldest_supported_version FROM oncekey.oncekey_schema
$$;


ALTER FUNCTION oncekey._oldest_supported_version() OWNER TO postgres;

--
-- Name: _operation_id(text, text, text); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._operation_id(namespace text, scope text, key text) RETURNS uuid
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    -- Build the input of the hash. `array_send` writes a header, and then each element after its length in 4 bytes. An
    -- empty element adds 4 zero bytes, which widen the next length to 8 bytes. `overlay` replaces the header with the
    -- label. Both are 20 bytes long.
    hash pg_catalog.bytea := sha256(overlay(
        array_send(ARRAY[
            '', convert_to(namespace, 'UTF8'),
            '', 'sql',
            '', convert_to(scope, 'UTF8'),
            '', convert_to(key, 'UTF8')
        ])
        PLACING 'oncekey/operation/v1' FROM 1
    ));
BEGIN
    -- Turn the first 16 bytes into a version 8 UUID, by setting the version and variant bits (RFC 9562).
    RETURN encode(
        substr(
            set_byte(set_byte(hash, 6, get_byte(hash, 6) & 15 | 128), 8, get_byte(hash, 8) & 63 | 128),
            1, 16
        ),
        'hex'
    )::uuid;
END
$$;


ALTER FUNCTION oncekey._operation_id(namespace text, scope text, key text) OWNER TO postgres;

--
-- Name: _parse_claim(text); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._parse_claim(claim text) RETURNS uuid
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
BEGIN
    IF claim ~ '^sql:[0-9a-f-]+$'
        AND claim LIKE 'sql:________-____-____-____-____________'
        AND length(replace(claim, '-', '')) = 36
    THEN
        RETURN substr(claim, 5)::uuid;
    ELSIF claim ~ '^lease(:[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}){2}$' THEN
        RETURN split_part(claim, ':', 2)::uuid;
    ELSIF claim ~ '^[0-9a-f]+:[0-9]+:[^:]*:[0-9a-f]+$'
        AND strpos(claim, ':') = 33
        AND length(split_part(claim, ':', -1)) = 64
    THEN
        RETURN left(claim, 32)::uuid;
    END IF;

    PERFORM oncekey._reject('claim', 'the unchanged claim from oncekey.claim, or the Oncekey-Claim header '
        'that a gateway sends on a route with transactional = true');
END
$_$;


ALTER FUNCTION oncekey._parse_claim(claim text) OWNER TO postgres;

--
-- Name: _recipe(uuid); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._recipe(operation_id uuid) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    IF operation_id IS NULL THEN
        PERFORM oncekey._reject('operation_id', 'the operation ID from oncekey.claim');
    END IF;
    RETURN (
        SELECT k.recipe
        FROM oncekey.idempotency_keys AS k
        WHERE k.id = operation_id AND k.scope_source = 'sql'
    );
END
$$;


ALTER FUNCTION oncekey._recipe(operation_id uuid) OWNER TO postgres;

--
-- Name: _record(uuid, integer, text, bytea, text, text, bytea, text, text, text, text, text, interval); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._record(id uuid, status integer, header_lines text, body bytea, scope text, key text, fingerprint bytea, route text, method text, path text, recipe text, namespace text, ttl interval) RETURNS bytea
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
#variable_conflict use_variable
DECLARE
    reservation pg_catalog.refcursor := 'oncekey_reservation';
    ignored boolean; -- Assigning a result to this variable costs less than PERFORM.
BEGIN
    CLOSE reservation;
    INSERT INTO oncekey.idempotency_keys (
        id, claim_no, created_at, started_at, deadline, completed_at, expires_at,
        claim_ttl_micros, ttl_micros, unknown_ttl_micros,
        attempts, transactional, state, token, owner,
        namespace, scope_source, scope, idempotency_key, fingerprint, recipe, route, method, path,
        response_status, response_head, response_body
    ) VALUES (
        id,
        nextval('oncekey.idempotency_claims'),         -- claim_no
        now(),                                         -- created_at
        now(),                                         -- started_at
        now(),                                         -- deadline
        statement_timestamp(),                         -- completed_at
        statement_timestamp() + ttl,                   -- expires_at
        0,                                             -- claim_ttl_micros
        date_part('epoch', ttl) * 1e6,                 -- ttl_micros
        date_part('epoch', interval '30 days') * 1e6,  -- unknown_ttl_micros
        1,                                             -- attempts
        true,                                          -- transactional
        'completed',                                   -- state
        uuid_send(gen_random_uuid()),                  -- token
        E'\\x00000000000000000000000000000000',        -- owner, which is no node
        namespace,
        'sql',                                         -- scope_source
        scope,
        key,                                           -- idempotency_key
        fingerprint,
        recipe,
        route,
        method,
        path,
        status,
        oncekey._encode_head(status, header_lines, body),
        body
    );
    IF NOT FOUND THEN
        -- Fail if a trigger has skipped the row. The writes of the application would otherwise commit without a record.
        PERFORM oncekey._reject_stale_claim();
    END IF;

    ignored := oncekey._commit_durably();
    RETURN boolsend(true);
END
$$;


ALTER FUNCTION oncekey._record(id uuid, status integer, header_lines text, body bytea, scope text, key text, fingerprint bytea, route text, method text, path text, recipe text, namespace text, ttl interval) OWNER TO postgres;

--
-- Name: _reject(text, text); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._reject(argument text, requirement text) RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RAISE invalid_parameter_value USING
        MESSAGE = concat('oncekey: the argument "', argument, '" must be ', requirement);
END
$$;


ALTER FUNCTION oncekey._reject(argument text, requirement text) OWNER TO postgres;

--
-- Name: _reject_commit(); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._reject_commit() RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RAISE invalid_transaction_termination USING
        MESSAGE = 'oncekey: a transaction that holds a claim cannot commit until it has called '
            'oncekey.complete or oncekey.release',
        HINT = 'Call oncekey.claim in an explicit transaction, and commit once, after oncekey.complete. '
            'On a transactional route, remove the commit from the handler, or make the route at-most-once.';
END
$$;


ALTER FUNCTION oncekey._reject_commit() OWNER TO postgres;

--
-- Name: _reject_stale_claim(); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._reject_stale_claim() RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RAISE object_not_in_prerequisite_state USING
        MESSAGE = 'oncekey: the claim is no longer current',
        HINT = 'Roll back. If every request fails like this, check that you complete a claim in the transaction '
            'that made it, or that the gateway uses this database and schema.';
END
$$;


ALTER FUNCTION oncekey._reject_stale_claim() OWNER TO postgres;

--
-- Name: _replace_value(uuid, uuid, integer, text, bytea, interval); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._replace_value(operation_id uuid, nonce uuid, final_status integer, header_lines text, final_body bytea, ttl interval, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea) RETURNS record
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
    finished pg_catalog.timestamptz := clock_timestamp();
BEGIN
    IF operation_id IS NULL THEN
        PERFORM oncekey._reject('operation_id', 'the operation ID from oncekey.claim');
    ELSIF nonce IS NULL THEN
        PERFORM oncekey._reject('nonce', 'the nonce of the value');
    ELSIF (final_status BETWEEN 200 AND 599) IS NOT TRUE THEN
        PERFORM oncekey._reject('final_status', 'between 200 and 599');
    ELSIF oncekey._are_header_lines(header_lines) IS NOT TRUE THEN
        PERFORM oncekey._reject('header_lines', 'as for oncekey._complete_raw');
    ELSIF (ttl BETWEEN '1 millisecond' AND '100 years') IS NOT TRUE THEN
        PERFORM oncekey._reject('ttl', 'between 1 millisecond and 100 years');
    END IF;

    -- Record the response, and keep the nonce as the token. An attempt that comes later can then tell this response
    -- from that of a new operation with the same key.
    UPDATE oncekey.idempotency_keys AS k
    SET token = uuid_send(nonce),
        completed_at = finished,
        expires_at = finished + ttl,
        ttl_micros = date_part('epoch', ttl) * 1e6,
        response_status = final_status,
        response_head = oncekey._encode_head(final_status, header_lines, final_body),
        response_body = final_body
    WHERE k.id = operation_id
        AND k.scope_source = 'sql'
        AND oncekey._without_index(k.expires_at > finished)
        AND k.response_head = oncekey._encode_head(202, concat('oncekey-value:', nonce, E'\n'), ''::bytea);
    IF FOUND THEN
        result := 'replaced';
        PERFORM oncekey._commit_durably();
        RETURN;
    END IF;

    SELECT k.response_status, oncekey._decode_headers(k.response_head), k.response_body
    INTO status, headers, body
    FROM oncekey.idempotency_keys AS k
    WHERE k.id = operation_id
        AND k.scope_source = 'sql'
        AND k.token = uuid_send(nonce)
        AND k.response_status IS NOT NULL;
    result := CASE WHEN FOUND THEN 'completed' ELSE 'gone' END;
END
$$;


ALTER FUNCTION oncekey._replace_value(operation_id uuid, nonce uuid, final_status integer, header_lines text, final_body bytea, ttl interval, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea) OWNER TO postgres;

--
-- Name: _report_unknown(text, integer); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._report_unknown(namespace text, batch_size integer DEFAULT 100) RETURNS TABLE(operation_id uuid, route text, cause text)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET jit TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
    checked pg_catalog.timestamptz := clock_timestamp();
    due pg_catalog.uuid[];
BEGIN
    IF namespace IS NULL THEN
        PERFORM oncekey._reject('namespace', 'the name of a namespace');
    ELSIF (batch_size >= 1) IS NOT TRUE THEN
        PERFORM oncekey._reject('batch_size', 'at least 1');
    END IF;

    -- Read `processing` records before `unknown` ones. In the opposite order, both statements would miss a record that
    -- a sweep marks as unknown between them.
    due := ARRAY(
        SELECT k.id
        FROM oncekey.idempotency_keys AS k
        WHERE k.state = 'processing'
            AND k.expires_at IS NULL
            AND k.reported IS NULL
            AND oncekey._without_index(
                k.namespace = namespace
                AND k.scope_source = 'sql'
                AND oncekey._needs_attention(k, checked)
            )
        ORDER BY k.deadline
        LIMIT batch_size
        FOR UPDATE SKIP LOCKED
    );
    due := due || ARRAY(
        SELECT k.id
        FROM oncekey.idempotency_keys AS k
        WHERE k.state = 'unknown'
            AND k.reported IS NULL
            AND oncekey._without_index(
                k.namespace = namespace
                AND k.scope_source = 'sql'
                AND oncekey._needs_attention(k, checked)
            )
        ORDER BY k.claim_no
        LIMIT batch_size - cardinality(due)
        FOR UPDATE SKIP LOCKED
    );

    IF cardinality(due) > 0 THEN
        RETURN QUERY
            UPDATE oncekey.idempotency_keys AS k
            SET reported = true
            WHERE k.id = ANY (due)
            RETURNING k.id, k.route, oncekey._cause(k, checked);
    END IF;
END
$$;


ALTER FUNCTION oncekey._report_unknown(namespace text, batch_size integer) OWNER TO postgres;

--
-- Name: _require_outcome(); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._require_outcome() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    -- Refuse to run for another table. Any role that can execute this function can attach it to a view of its own. The
    -- column `ctid` of that view could have a cast, which the query below would run with the privileges of our owner.
    IF TG_RELID <> 'oncekey.idempotency_keys'::regclass THEN
        RAISE insufficient_privilege USING
            MESSAGE = 'oncekey: this trigger is only for the table idempotency_keys';
    END IF;

    -- Check whether the row is still exactly as the claim inserted it. `ctid` identifies one version of a row.
    -- Completing the claim replaces that version and releasing the claim deletes it, so it is found only if neither
    -- happened.
    PERFORM FROM oncekey.idempotency_keys AS k WHERE k.ctid = NEW.ctid;
    IF FOUND THEN
        PERFORM oncekey._reject_commit();
    END IF;
    RETURN NULL;
END
$$;


ALTER FUNCTION oncekey._require_outcome() OWNER TO postgres;

--
-- Name: _reserve(uuid, bytea, text, interval); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._reserve(id uuid, fingerprint bytea, namespace text, idle_timeout interval) RETURNS bytea
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
    has_lock boolean := false;
    is_announced boolean;
    response pg_catalog.bytea;
    ignored boolean; -- Assigning a result to this variable costs less than PERFORM.
BEGIN
    -- Take the lock before reading. Otherwise another transaction could commit a record between the two.
    IF current_setting('transaction_isolation') = 'read committed'
        AND current_setting('transaction_read_only') = 'off'
    THEN
        has_lock := pg_try_advisory_xact_lock(oncekey._lock_key(id));
    END IF;

    -- First ask only whether there is a record. A new key would otherwise pay for the expressions of a replay.
    PERFORM FROM oncekey.idempotency_keys AS k WHERE k.id = id;
    IF has_lock AND NOT FOUND THEN
        EXECUTE 'DECLARE oncekey_reservation NO SCROLL CURSOR WITH HOLD FOR SELECT oncekey._reject_commit()';
        ignored := oncekey._limit_idle_time(idle_timeout);
        is_announced := oncekey._announce_claim(namespace, now());
        RETURN boolsend(is_announced);
    ELSIF FOUND AND current_setting('synchronous_standby_names') = '' THEN
        SELECT k.response_head || k.response_body INTO response
        FROM oncekey.idempotency_keys AS k
        WHERE k.id = id
            AND k.fingerprint = fingerprint
            AND oncekey._effective_state(k, statement_timestamp()) = 'completed';
    END IF;
    RETURN coalesce(response, '');
END
$$;


ALTER FUNCTION oncekey._reserve(id uuid, fingerprint bytea, namespace text, idle_timeout interval) OWNER TO postgres;

--
-- Name: _resume(uuid, bytea, interval, uuid, interval); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._resume(operation_id uuid, fingerprint bytea, lease interval, token uuid DEFAULT gen_random_uuid(), retry_window interval DEFAULT '23:00:00'::interval, OUT result text, OUT claim text, OUT first_token uuid) RETURNS record
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
    started pg_catalog.timestamptz := clock_timestamp();
    lease_micros bigint;
    existing oncekey.idempotency_keys;
    found_result pg_catalog.text;
    has_lock boolean;
    is_abandoned boolean;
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

    has_lock := pg_try_advisory_xact_lock(oncekey._lock_key(operation_id));
    IF NOT has_lock THEN
        result := 'in_progress';
        RETURN;
    END IF;

    is_abandoned := oncekey._is_abandoned(operation_id, token);
    IF is_abandoned THEN
        result := 'in_progress';
        RETURN;
    END IF;

    SELECT * INTO existing
    FROM oncekey.idempotency_keys AS k
    WHERE k.id = operation_id AND k.scope_source = 'sql'
    FOR UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        result := 'in_progress';
        RETURN;
    END IF;

    found_result := oncekey._claim_result(existing, fingerprint, started);
    IF found_result = 'in_progress'
        AND existing.token = uuid_send(token)
        AND existing.first_token IS NOT NULL
    THEN
        -- The record has the caller's token, so the caller is repeating a claim whose commit was not acknowledged.
        -- Grant the claim again. `confirm` makes this commit wait for the standbys, which may not have the claim yet.
        PERFORM oncekey.confirm();
    ELSIF found_result <> 'unknown' THEN
        result := 'in_progress';
        RETURN;
    ELSIF existing.first_token IS NULL -- The first attempt did not declare the operation resumable.
        OR existing.created_at + retry_window <= started
        OR existing.token = uuid_send(token) -- This is a delayed repeat of a claim whose attempt has ended.
    THEN
        result := 'unknown';
        RETURN;
    ELSE
        lease_micros := date_part('epoch', lease) * 1e6;
        UPDATE oncekey.idempotency_keys AS k
        SET state = 'processing',
            token = uuid_send(token),
            transactional = false,
            attempts = k.attempts + 1,
            cause = oncekey._cause(k, started),
            claim_no = nextval('oncekey.idempotency_claims'),
            started_at = started,
            claim_ttl_micros = lease_micros,
            deadline = started + lease_micros * interval '1 microsecond',
            completed_at = NULL,
            expires_at = NULL,
            response_status = NULL,
            response_head = NULL,
            response_body = NULL
        WHERE k.id = operation_id;
    END IF;

    PERFORM oncekey._commit_durably();
    PERFORM oncekey._limit_idle_time(lease);
    result := 'claimed';
    claim := 'lease:' || operation_id || ':' || token;
    first_token := existing.first_token;
END
$$;


ALTER FUNCTION oncekey._resume(operation_id uuid, fingerprint bytea, lease interval, token uuid, retry_window interval, OUT result text, OUT claim text, OUT first_token uuid) OWNER TO postgres;

--
-- Name: _schema_version(); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._schema_version() RETURNS integer
    LANGUAGE sql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
    SELECT version FROM oncekey.oncekey_schema
$$;


ALTER FUNCTION oncekey._schema_version() OWNER TO postgres;

--
-- Name: _stats(text); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._stats(namespace text DEFAULT 'default'::text, OUT open_claims bigint, OUT oldest_claim_age_seconds double precision, OUT completed_records bigint, OUT size_bytes bigint, OUT sweep_lag_seconds double precision, OUT unknown_records bigint, OUT failed_records bigint) RETURNS record
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
    records pg_catalog.regclass := 'oncekey.idempotency_keys';
    sampled_share pg_catalog.float8 := least(1, 500.0 * 8192 / greatest(pg_relation_size(records), 1));
    checked pg_catalog.timestamptz := clock_timestamp();
BEGIN
    IF namespace IS NULL THEN
        PERFORM oncekey._reject('namespace', 'the name of a namespace');
    END IF;

    -- Count the locks of `_announce_claim`.
    SELECT count(*),
        greatest(date_part('epoch', checked - timestamptz '2026-01-01Z') - min(objid::integer), 0)
    INTO open_claims, oldest_claim_age_seconds
    FROM pg_locks
    WHERE locktype = 'advisory'
        AND classid = hashtext('oncekey.' || namespace)::oid
        AND objsubid = 2 -- The lock has two 32-bit keys, `classid` and `objid`.
        AND database = (SELECT oid FROM pg_database WHERE datname = current_database());

    -- Add the leased claims, which are in the table. A claim whose lease has passed counts as unknown, even if no sweep
    -- has marked it yet.
    SELECT open_claims + count(*) FILTER (WHERE k.deadline > checked),
        count(*) FILTER (WHERE oncekey._needs_attention(k, checked)),
        greatest(
            oldest_claim_age_seconds,
            date_part('epoch', checked - min(k.started_at) FILTER (WHERE k.deadline > checked))
        )
    INTO open_claims, unknown_records, oldest_claim_age_seconds
    FROM oncekey.idempotency_keys AS k
    WHERE k.state = 'processing'
        AND k.expires_at IS NULL
        AND k.namespace = namespace
        AND k.scope_source = 'sql';

    -- Add the records that are stored as `unknown`, through their small index.
    SELECT unknown_records + count(*) INTO unknown_records
    FROM oncekey.idempotency_keys AS k
    WHERE k.state = 'unknown'
        AND oncekey._without_index(k.namespace = namespace AND oncekey._needs_attention(k, checked));

    -- Estimate the finished records from a sample. An exact count would read the whole table.
    SELECT count(*) FILTER (WHERE k.state = 'completed') / sampled_share,
        count(*) FILTER (WHERE k.state = 'failed') / sampled_share
    INTO completed_records, failed_records
    FROM oncekey.idempotency_keys AS k TABLESAMPLE SYSTEM (100 * sampled_share)
    WHERE k.namespace = namespace;

    SELECT greatest(date_part('epoch', checked - min(expires_at)), 0)
    INTO sweep_lag_seconds
    FROM oncekey.idempotency_keys;

    size_bytes := pg_total_relation_size(records);
END
$$;


ALTER FUNCTION oncekey._stats(namespace text, OUT open_claims bigint, OUT oldest_claim_age_seconds double precision, OUT completed_records bigint, OUT size_bytes bigint, OUT sweep_lag_seconds double precision, OUT unknown_records bigint, OUT failed_records bigint) OWNER TO postgres;

--
-- Name: _sweep_steps(integer, timestamp with time zone); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._sweep_steps(batch_size integer, at timestamp with time zone) RETURNS integer
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    due pg_catalog.uuid[];
    orphans pg_catalog.uuid[];
BEGIN
    due := ARRAY(
        SELECT id
        FROM oncekey.idempotency_steps
        WHERE check_at <= at
        ORDER BY check_at
        LIMIT batch_size
        FOR UPDATE SKIP LOCKED
    );

    -- Schedule the next check of each step whose operation still has a record. Use the expiry of that record, or one
    -- `ttl` from now if that is sooner. An unfinished operation could complete now, and would then expire after one
    -- `ttl`.
    UPDATE oncekey.idempotency_steps AS s
    SET check_at = least(k.expires_at, at + k.ttl_micros * interval '1 microsecond')
    FROM oncekey.idempotency_keys AS k
    WHERE s.id = ANY (due) AND k.id = s.operation_id;

    orphans := ARRAY(
        SELECT s.id
        FROM oncekey.idempotency_steps AS s
        WHERE s.id = ANY (due)
            AND NOT EXISTS (SELECT FROM oncekey.idempotency_keys AS k WHERE k.id = s.operation_id)
    );
    DELETE FROM oncekey.idempotency_steps WHERE id = ANY (orphans);
    DELETE FROM oncekey.idempotency_keys WHERE id = ANY (orphans);
    RETURN cardinality(orphans);
END
$$;


ALTER FUNCTION oncekey._sweep_steps(batch_size integer, at timestamp with time zone) OWNER TO postgres;

--
-- Name: _take_free_key(uuid, oncekey.idempotency_keys, text, text, text, bytea, text, interval, text, text, text, interval, interval, uuid, interval); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._take_free_key(id uuid, replaced oncekey.idempotency_keys, namespace text, scope text, key text, fingerprint bytea, recipe text, ttl interval, route text, method text, path text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval) RETURNS text
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    is_inserted boolean;
BEGIN
    -- Leave out the EXCEPTION block at READ COMMITTED, which has no such failures. The block costs a subtransaction.
    IF current_setting('transaction_isolation') = 'read committed' THEN
        is_inserted := oncekey._insert_claim(
            id, replaced, namespace, scope, key, fingerprint, recipe, ttl,
            route, method, path, idle_timeout, lease, token, unknown_ttl
        );
    ELSE
        BEGIN
            is_inserted := oncekey._insert_claim(
                id, replaced, namespace, scope, key, fingerprint, recipe, ttl,
                route, method, path, idle_timeout, lease, token, unknown_ttl
            );
        EXCEPTION WHEN serialization_failure THEN
            RETURN 'stale_snapshot';
        END;
    END IF;
    RETURN CASE WHEN is_inserted THEN 'claimed' ELSE 'refused' END;
END
$$;


ALTER FUNCTION oncekey._take_free_key(id uuid, replaced oncekey.idempotency_keys, namespace text, scope text, key text, fingerprint bytea, recipe text, ttl interval, route text, method text, path text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval) OWNER TO postgres;

--
-- Name: _without_index(boolean); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._without_index(condition boolean) RETURNS boolean
    LANGUAGE sql IMMUTABLE
    RETURN (condition IS TRUE);


ALTER FUNCTION oncekey._without_index(condition boolean) OWNER TO postgres;

--
-- Name: claim(text, text, bytea, interval, text, text, text, text, text, interval, interval, uuid, interval, boolean); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.claim(scope text, key text, fingerprint bytea, ttl interval DEFAULT '48:00:00'::interval, namespace text DEFAULT 'default'::text, route text DEFAULT ''::text, method text DEFAULT ''::text, path text DEFAULT ''::text, recipe text DEFAULT 'v3'::text, idle_timeout interval DEFAULT '00:10:00'::interval, lease interval DEFAULT NULL::interval, token uuid DEFAULT gen_random_uuid(), unknown_ttl interval DEFAULT '30 days'::interval, resumable boolean DEFAULT false, OUT result text, OUT claim text, OUT operation_id uuid, OUT status integer, OUT headers jsonb, OUT body bytea, OUT claim_age_seconds double precision, OUT lease_left_seconds double precision, OUT first_token uuid) RETURNS record
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
    problem pg_catalog.text;
    existing oncekey.idempotency_keys;
    checked pg_catalog.timestamptz;
BEGIN
    -- Step 1: check the arguments.
    problem := oncekey._invalid_claim_argument(
        scope, key, fingerprint, ttl, namespace, route, method, path,
        recipe, idle_timeout, lease, token, unknown_ttl, resumable
    );
    IF problem IS NOT NULL THEN
        RAISE invalid_parameter_value USING MESSAGE = concat('oncekey: the argument ', problem);
    END IF;

    -- Step 2: read the record, and take the key if it is free. If that is refused, try once more. Another transaction
    -- may have committed since the read, and the caller would otherwise wait for an operation that has ended.
    operation_id := oncekey._operation_id(namespace, scope, key);
    FOR try IN 1..2 LOOP
        SELECT * INTO existing FROM oncekey.idempotency_keys AS k WHERE k.id = operation_id;
        checked := clock_timestamp();
        result := CASE WHEN FOUND THEN oncekey._claim_result(existing, fingerprint, checked) ELSE 'free' END;
        EXIT WHEN result <> 'free';

        result := oncekey._take_free_key(
            operation_id, existing, namespace, scope, key, fingerprint, recipe, ttl,
            route, method, path, idle_timeout, lease, token, unknown_ttl
        );
        EXIT WHEN result <> 'refused';
    END LOOP;

    IF lease IS NOT NULL THEN
        -- Step 3: mark a new operation as resumable, by setting `first_token`. Also reset `created_at` and `attempts`,
        -- which may come from a failed record that this claim replaced. The time allowed for retries would otherwise
        -- be counted from the creation of that record.
        IF result = 'claimed' AND resumable THEN
            UPDATE oncekey.idempotency_keys AS k
            SET first_token = token,
                created_at = k.started_at,
                attempts = 1
            WHERE k.id = operation_id;
            first_token := token;
        END IF;

        -- Step 4: grant a lease again if it has the caller's token. The caller is repeating a claim whose commit was
        -- not acknowledged, and would otherwise wait for itself. `confirm` makes this commit wait for the standbys,
        -- which may not have the claim yet.
        IF result = 'in_progress'
            AND oncekey._is_leased(existing, checked)
            AND existing.token = uuid_send(token)
        THEN
            PERFORM oncekey.confirm();
            result := 'claimed';
            first_token := existing.first_token;
        END IF;
    END IF;

    -- Step 5: fill in the answer.
    IF result = 'claimed' THEN
        claim := CASE
            WHEN lease IS NULL THEN 'sql:' || operation_id
            ELSE 'lease:' || operation_id || ':' || token
        END;
    ELSIF result = 'completed' THEN
        status := existing.response_status;
        headers := oncekey._decode_headers(existing.response_head);
        body := existing.response_body;
        -- Report a value of the Rust library (see `_replace_value`) as `in_progress`. It is no response, and another
        -- caller would otherwise replay it to a client. The library recognizes it by its headers.
        IF headers -> 'oncekey-value' IS NOT NULL THEN
            result := 'in_progress';
        END IF;
    ELSIF result = 'in_progress' AND oncekey._is_leased(existing, checked) THEN
        claim_age_seconds := date_part('epoch', checked - existing.started_at);
        lease_left_seconds := date_part('epoch', existing.deadline - checked);
    ELSIF result IN ('refused', 'stale_snapshot') THEN
        result := 'in_progress';
    END IF;
END
$$;


ALTER FUNCTION oncekey.claim(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval, resumable boolean, OUT result text, OUT claim text, OUT operation_id uuid, OUT status integer, OUT headers jsonb, OUT body bytea, OUT claim_age_seconds double precision, OUT lease_left_seconds double precision, OUT first_token uuid) OWNER TO postgres;

--
-- Name: complete(text, integer, jsonb, bytea, boolean); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.complete(claim text, status integer, headers jsonb, body bytea, allow_empty boolean DEFAULT false) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    id pg_catalog.uuid;
    is_current boolean;
BEGIN
    id := oncekey._parse_claim(claim);
    IF body IS NULL THEN
        PERFORM oncekey._reject('body', 'empty instead of null');
    ELSIF allow_empty IS NULL THEN
        PERFORM oncekey._reject('allow_empty', 'true or false');
    END IF;

    -- For the claim of a gateway, enforce the route's limit on the body, and require a write in this transaction. A
    -- handler in autocommit mode would otherwise commit its writes and its response separately.
    IF oncekey._is_gateway_claim(claim) THEN
        IF octet_length(body) > split_part(claim, ':', 2)::numeric THEN
            PERFORM oncekey._reject(
                'body', 'at most ' || split_part(claim, ':', 2) || ' bytes, the route''s max_response_size'
            );
        ELSIF NOT allow_empty AND pg_current_xact_id_if_assigned() IS NULL THEN
            RAISE invalid_transaction_state USING
                MESSAGE = 'oncekey: this transaction has written nothing',
                HINT = 'Call oncekey.complete in the same transaction as your writes, with autocommit off. '
                    'If the request needs no writes, pass allow_empty => true.';
        END IF;
    END IF;

    is_current := oncekey._complete_any_claim(id, claim, status, headers, body, ARRAY['set-cookie']);
    IF NOT is_current THEN
        PERFORM oncekey._reject_stale_claim();
    END IF;
    RETURN true;
END
$$;


ALTER FUNCTION oncekey.complete(claim text, status integer, headers jsonb, body bytea, allow_empty boolean) OWNER TO postgres;

--
-- Name: complete_text(text, integer, jsonb, text, boolean); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.complete_text(claim text, status integer, headers jsonb, body text, allow_empty boolean DEFAULT false) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN oncekey.complete(claim, status, headers, convert_to(body, 'UTF8'), allow_empty);
END
$$;


ALTER FUNCTION oncekey.complete_text(claim text, status integer, headers jsonb, body text, allow_empty boolean) OWNER TO postgres;

--
-- Name: confirm(); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.confirm() RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    nobody pg_catalog.bytea := uuid_send(gen_random_uuid());
BEGIN
    IF current_setting('synchronous_standby_names') = '' THEN
        RETURN false;
    END IF;

    -- Insert and delete a dummy row, because a commit waits for the standbys only if the transaction has written.
    INSERT INTO oncekey.idempotency_nodes (owner, alive_until) VALUES (nobody, '-infinity');
    DELETE FROM oncekey.idempotency_nodes WHERE owner = nobody;
    PERFORM oncekey._commit_durably();
    RETURN true;
END
$$;


ALTER FUNCTION oncekey.confirm() OWNER TO postgres;

--
-- Name: finish(text, text, integer, jsonb, bytea, text); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.finish(claim text, outcome text, status integer DEFAULT NULL::integer, headers jsonb DEFAULT '{}'::jsonb, body bytea DEFAULT NULL::bytea, cause text DEFAULT 'unspecified'::text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
    id pg_catalog.uuid;
    token pg_catalog.bytea;
    finished pg_catalog.timestamptz := clock_timestamp();
    is_finished boolean;
BEGIN
    id := oncekey._parse_claim(claim);
    token := uuid_send(oncekey._claimed_token(claim));

    IF outcome = 'completed' THEN
        is_finished := oncekey._complete_any_claim(id, claim, status, headers, body, ARRAY[]::text[]);
    ELSIF outcome = 'released' THEN
        DELETE FROM oncekey.idempotency_keys AS k
        WHERE k.id = id
            AND k.scope_source = 'sql'
            AND (
                claim ^@ 'sql:' AND k.completed_at IS NULL AND k.transactional
                OR k.token = token AND k.state IN ('processing', 'unknown')
            );
        RETURN FOUND;
    ELSIF outcome IN ('failed', 'unknown') AND token IS NOT NULL THEN
        IF (length(cause) <= 255) IS NOT TRUE THEN
            PERFORM oncekey._reject('cause', 'at most 255 characters');
        END IF;

        UPDATE oncekey.idempotency_keys AS k
        SET state = outcome,
            cause = CASE WHEN outcome = 'unknown' THEN cause END,
            completed_at = finished,
            expires_at = finished + CASE
                WHEN outcome = 'unknown' THEN k.unknown_ttl_micros
                ELSE k.ttl_micros
            END * interval '1 microsecond'
        WHERE k.id = id
            AND k.scope_source = 'sql'
            AND k.token = token
            AND k.state IN ('processing', 'unknown');
        is_finished := FOUND;
    ELSE
        PERFORM oncekey._reject('outcome', 'completed or released, or for a claim with a lease also failed or unknown');
    END IF;

    IF is_finished THEN
        RETURN true;
    END IF;

    -- Nothing was written. Return true if an earlier call has already written this outcome.
    RETURN EXISTS (
        SELECT FROM oncekey.idempotency_keys AS k
        WHERE k.id = id AND k.token = token AND k.state = outcome
    );
END
$$;


ALTER FUNCTION oncekey.finish(claim text, outcome text, status integer, headers jsonb, body bytea, cause text) OWNER TO postgres;

--
-- Name: list_unknown(text, integer, bigint, boolean); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.list_unknown(namespace text DEFAULT 'default'::text, max_rows integer DEFAULT 1000, after bigint DEFAULT NULL::bigint, include_errors boolean DEFAULT false) RETURNS TABLE(operation_id uuid, scope text, route text, method text, path text, started_at timestamp with time zone, attempts integer, cause text, claim_no bigint, expires_at timestamp with time zone, status integer, recorded_at timestamp with time zone, is_committed boolean)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
    checked pg_catalog.timestamptz := clock_timestamp();
    -- The first page starts below zero, because records that `oncekey copy` imported from another store have a negative
    -- `claim_no`.
    first_no bigint := coalesce(after + 1, -9223372036854775807);
BEGIN
    IF namespace IS NULL THEN
        PERFORM oncekey._reject('namespace', 'the name of a namespace');
    ELSIF (max_rows >= 1) IS NOT TRUE THEN
        PERFORM oncekey._reject('max_rows', 'at least 1');
    ELSIF include_errors IS NULL THEN
        PERFORM oncekey._reject('include_errors', 'true or false');
    END IF;

    -- Combine three queries, so that each can use its own index:
    -- 1. Records that are stored as `unknown`.
    -- 2. Records that are still stored as `processing`, although their lease has expired.
    -- 3. Recorded 5xx responses. This scans the finished records, because an index of errors would slow every request.
    RETURN QUERY (
        SELECT k.id,
            k.scope,
            k.route,
            k.method,
            k.path,
            k.started_at,
            k.attempts,
            oncekey._cause(k, checked),
            k.claim_no,
            k.expires_at,
            NULL::integer,      -- status
            NULL::timestamptz,  -- recorded_at
            false               -- is_committed
        FROM oncekey.idempotency_keys AS k
        WHERE k.state = 'unknown'
            AND k.claim_no >= first_no
            AND oncekey._without_index(
                k.namespace = namespace
                AND k.scope_source = 'sql'
                AND oncekey._effective_state(k, checked) = 'unknown'
            )
        ORDER BY k.claim_no
        LIMIT max_rows
    ) UNION ALL (
        SELECT k.id,
            k.scope,
            k.route,
            k.method,
            k.path,
            k.started_at,
            k.attempts,
            oncekey._cause(k, checked),
            k.claim_no,
            k.deadline + k.unknown_ttl_micros * interval '1 microsecond',
            NULL,
            NULL,
            false
        FROM oncekey.idempotency_keys AS k
        WHERE k.state = 'processing'
            AND k.expires_at IS NULL
            AND k.deadline <= checked
            AND k.claim_no >= first_no
            AND oncekey._without_index(
                k.namespace = namespace
                AND k.scope_source = 'sql'
                AND oncekey._effective_state(k, checked) = 'unknown'
            )
    ) UNION ALL (
        SELECT k.id,
            k.scope,
            k.route,
            k.method,
            k.path,
            k.started_at,
            k.attempts,
            'recorded ' || k.response_status,
            k.claim_no,
            k.expires_at,
            k.response_status,
            k.completed_at,
            k.transactional
        FROM oncekey.idempotency_keys AS k
        WHERE include_errors
            AND k.state <> 'processing'
            AND k.claim_no >= first_no
            AND oncekey._without_index(
                k.response_status >= 500
                AND k.namespace = namespace
                AND k.scope_source = 'sql'
                AND oncekey._effective_state(k, checked) = 'completed'
            )
        ORDER BY k.claim_no
        LIMIT max_rows
    )
    ORDER BY 9 -- claim_no
    LIMIT max_rows;
END
$$;


ALTER FUNCTION oncekey.list_unknown(namespace text, max_rows integer, after bigint, include_errors boolean) OWNER TO postgres;

--
-- Name: release(text); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.release(claim text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    is_released boolean;
BEGIN
    is_released := oncekey.finish(claim, 'released');
    IF NOT is_released AND NOT oncekey._is_gateway_claim(claim) THEN
        RAISE object_not_in_prerequisite_state USING
            MESSAGE = 'oncekey: the claim is no longer current',
            HINT = 'Release a claim instead of completing it. Without a lease, do so in the transaction that made it.';
    END IF;
    RETURN is_released;
END
$$;


ALTER FUNCTION oncekey.release(claim text) OWNER TO postgres;

--
-- Name: resolve(uuid, bigint, text, text, text, integer, jsonb, bytea, text, timestamp with time zone); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.resolve(operation_id uuid, claim_no bigint, outcome text, reason text, operator_name text, status integer DEFAULT NULL::integer, headers jsonb DEFAULT '{}'::jsonb, body bytea DEFAULT '\x'::bytea, namespace text DEFAULT 'default'::text, recorded_at timestamp with time zone DEFAULT NULL::timestamp with time zone) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
    finished pg_catalog.timestamptz := clock_timestamp();
    header_lines pg_catalog.text;
    head pg_catalog.bytea;
    subject pg_catalog.jsonb;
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
    END IF;

    -- Check and encode the response, which only the outcome `completed` has.
    IF outcome = 'failed' THEN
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
        header_lines := oncekey._encode_headers(headers, ARRAY[]::text[]);
        head := oncekey._encode_head(status, header_lines, body);
    END IF;

    -- Write the resolution, if the record is still as the operator saw it. The WHERE clause checks that.
    --
    -- For `failed`, keep the token of the claim. If the original attempt succeeds late, it can then still record its
    -- response, which prevents a second execution.
    UPDATE oncekey.idempotency_keys AS k
    SET state = outcome,
        cause = NULL,
        completed_at = finished,
        expires_at = finished + k.ttl_micros * interval '1 microsecond',
        token = CASE WHEN outcome = 'failed' THEN k.token ELSE uuid_send(gen_random_uuid()) END,
        response_status = status,
        response_head = head,
        response_body = body
    WHERE k.id = operation_id
        AND k.namespace = namespace
        AND k.scope_source = 'sql'
        AND k.claim_no = claim_no
        AND CASE
            WHEN recorded_at IS NULL THEN oncekey._effective_state(k, finished) = 'unknown'
            ELSE oncekey._effective_state(k, finished) = 'completed'
                AND k.response_status >= 500
                AND k.completed_at = recorded_at
        END
    RETURNING
        jsonb_build_object(
            'id', k.id,
            'namespace', k.namespace,
            'scope_source', k.scope_source,
            'scope', k.scope,
            'key', k.idempotency_key,
            'route', k.route
        ),
        k.transactional
    INTO subject, is_committed;
    IF NOT FOUND THEN
        RETURN false;
    ELSIF is_committed AND outcome = 'failed' THEN
        -- Raising this error rolls back the UPDATE above.
        PERFORM oncekey._reject('outcome', 'completed, since the application committed this response in its own '
            'transaction and a retry would repeat those writes; give a 4xx if you have undone them');
    END IF;

    -- Write the audit entry, in the format of `AuditEntry::encode` in Rust. Give it the same time as the record's
    -- `completed_at`. An operator can correct a resolution only while the two times are equal, which shows that the
    -- record has not changed since.
    INSERT INTO oncekey.idempotency_audit (created_at, id, namespace, entry)
    VALUES (finished, operation_id, namespace, jsonb_build_object(
        'operator', jsonb_build_object(
            'name', operator_name,
            'via', 'sql',
            'address', NULL,
            'reason', reason,
            'call_id', left(encode(sha256(uuid_send(gen_random_uuid())), 'hex'), 16)
        ),
        'change', jsonb_build_object(
            'kind', 'record',
            'subject', subject,
            'before', CASE WHEN recorded_at IS NULL THEN 'unknown' ELSE 'completed' END,
            'after', outcome,
            'response_status', status
        )
    ));

    PERFORM oncekey._commit_durably();
    RETURN true;
END
$$;


ALTER FUNCTION oncekey.resolve(operation_id uuid, claim_no bigint, outcome text, reason text, operator_name text, status integer, headers jsonb, body bytea, namespace text, recorded_at timestamp with time zone) OWNER TO postgres;

--
-- Name: sweep(integer); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.sweep(batch_size integer DEFAULT 1000) RETURNS integer
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    started pg_catalog.timestamptz := clock_timestamp();
    expired pg_catalog.uuid[];
    deleted_steps integer;
BEGIN
    IF batch_size IS NULL OR batch_size < 1 THEN
        PERFORM oncekey._reject('batch_size', 'at least 1');
    END IF;

    UPDATE oncekey.idempotency_keys
    SET state = 'unknown',
        cause = 'owner lost',
        completed_at = deadline,
        expires_at = deadline + unknown_ttl_micros * interval '1 microsecond'
    WHERE id = ANY (ARRAY(
        SELECT id
        FROM oncekey.idempotency_keys
        WHERE state = 'processing'
            AND expires_at IS NULL
            AND deadline <= started
            AND scope_source = 'sql'
        ORDER BY deadline
        LIMIT batch_size
        FOR UPDATE SKIP LOCKED
    ));

    expired := ARRAY(
        SELECT id
        FROM oncekey.idempotency_keys
        WHERE expires_at <= started
        ORDER BY expires_at
        LIMIT batch_size
        FOR UPDATE SKIP LOCKED
    );
    DELETE FROM oncekey.idempotency_keys WHERE id = ANY (expired);

    deleted_steps := oncekey._sweep_steps(batch_size - cardinality(expired), started);
    RETURN cardinality(expired) + deleted_steps;
END
$$;


ALTER FUNCTION oncekey.sweep(batch_size integer) OWNER TO postgres;

--
-- Name: idempotency_abandoned; Type: TABLE; Schema: oncekey; Owner: postgres
--

CREATE TABLE oncekey.idempotency_abandoned (
    id uuid NOT NULL,
    token uuid NOT NULL,
    expires_at timestamp with time zone NOT NULL
);


ALTER TABLE oncekey.idempotency_abandoned OWNER TO postgres;

--
-- Name: idempotency_audit; Type: TABLE; Schema: oncekey; Owner: postgres
--

CREATE TABLE oncekey.idempotency_audit (
    seq bigint NOT NULL,
    created_at timestamp with time zone NOT NULL,
    id uuid,
    namespace text NOT NULL COLLATE pg_catalog."C",
    entry jsonb NOT NULL
);


ALTER TABLE oncekey.idempotency_audit OWNER TO postgres;

--
-- Name: idempotency_audit_seq_seq; Type: SEQUENCE; Schema: oncekey; Owner: postgres
--

ALTER TABLE oncekey.idempotency_audit ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME oncekey.idempotency_audit_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: idempotency_claims; Type: SEQUENCE; Schema: oncekey; Owner: postgres
--

CREATE SEQUENCE oncekey.idempotency_claims
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


ALTER TABLE oncekey.idempotency_claims OWNER TO postgres;

--
-- Name: idempotency_claims; Type: SEQUENCE OWNED BY; Schema: oncekey; Owner: postgres
--

ALTER SEQUENCE oncekey.idempotency_claims OWNED BY oncekey.idempotency_keys.claim_no;


--
-- Name: idempotency_copy; Type: TABLE; Schema: oncekey; Owner: postgres
--

CREATE TABLE oncekey.idempotency_copy (
    one boolean DEFAULT true NOT NULL,
    marker text,
    CONSTRAINT idempotency_copy_one_check CHECK (one)
);


ALTER TABLE oncekey.idempotency_copy OWNER TO postgres;

--
-- Name: idempotency_nodes; Type: TABLE; Schema: oncekey; Owner: postgres
--

CREATE TABLE oncekey.idempotency_nodes (
    owner bytea NOT NULL,
    alive_until timestamp with time zone NOT NULL,
    CONSTRAINT idempotency_nodes_owner_check CHECK ((octet_length(owner) = 16))
)
WITH (fillfactor='50');


ALTER TABLE oncekey.idempotency_nodes OWNER TO postgres;

--
-- Name: idempotency_steps; Type: TABLE; Schema: oncekey; Owner: postgres
--

CREATE TABLE oncekey.idempotency_steps (
    id uuid NOT NULL,
    operation_id uuid NOT NULL,
    check_at timestamp with time zone NOT NULL
);


ALTER TABLE oncekey.idempotency_steps OWNER TO postgres;

--
-- Name: oncekey_schema; Type: VIEW; Schema: oncekey; Owner: postgres
--

CREATE VIEW oncekey.oncekey_schema AS
 SELECT 1 AS version,
    1 AS oldest_supported_version,
    ( SELECT idempotency_copy.marker
           FROM oncekey.idempotency_copy) AS copy_marker;


ALTER TABLE oncekey.oncekey_schema OWNER TO postgres;

--
-- Data for Name: idempotency_abandoned; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_abandoned (id, token, expires_at) FROM stdin;
\.


--
-- Data for Name: idempotency_audit; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_audit (seq, created_at, id, namespace, entry) FROM stdin;
\.


--
-- Data for Name: idempotency_copy; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_copy (one, marker) FROM stdin;
\.


--
-- Data for Name: idempotency_keys; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_keys (id, claim_no, created_at, started_at, deadline, completed_at, expires_at, claim_ttl_micros, ttl_micros, unknown_ttl_micros, replays, attempts, response_status, transactional, state, token, owner, namespace, scope_source, scope, idempotency_key, fingerprint, recipe, route, method, path, cause, response_head, response_body, first_token, reported) FROM stdin;
42084474-97ab-8541-b302-00487cf31b00	1	2024-01-01 00:00:00.682582+00	2024-01-01 00:00:00.682582+00	2024-01-01 00:10:30.682582+00	2024-01-01 00:00:00.692566+00	2024-01-03 00:00:00.692566+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\xae4aa1666c60f508bfb22c5ebf9c3434	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	failed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203432392073746f7265640a782d73657269616c3a310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226661696c6564222c2273636f7065223a226163632d31222c2273657269616c223a317d	\N	\N
64796f64-4ed7-89db-9b22-c3f9ab7c787c	2	2024-01-01 00:00:00.697447+00	2024-01-01 00:00:00.697447+00	2024-01-01 00:10:30.697447+00	2024-01-01 00:00:00.707734+00	2024-01-31 00:00:00.707734+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x48fbadd007c32106b360bc32664cdd6d	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	unknown	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
273fd428-81ce-87a8-9baf-339aef04309a	3	2024-01-01 00:00:00.712958+00	2024-01-01 00:00:00.712958+00	2024-01-01 00:10:30.712958+00	2024-01-01 00:00:00.718193+00	2024-01-03 00:00:00.718193+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9f4a84fc63c98c2180763c00bf87b2f9	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	too-large	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x3120323031206e6f742d73746f7265640a782d73657269616c3a330a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\N	\N	\N
6feccad7-becc-884d-9633-16c83401a462	4	2024-01-01 00:00:00.723188+00	2024-01-01 00:00:00.723188+00	2024-01-01 00:10:30.723188+00	2024-01-01 00:00:00.728591+00	2024-01-03 00:00:00.728591+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2a119c0ed93b87da4ccd27111359e592	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	json	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a347d	\N	\N
6c8eae25-c603-80de-bdf7-468a2a923bb0	5	2024-01-01 00:00:00.732678+00	2024-01-01 00:00:00.732678+00	2024-01-01 00:10:30.732678+00	2024-01-01 00:00:00.738248+00	2024-01-03 00:00:00.738248+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x6ffc4cfc43f21d826dd5946dcad18cd1	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	server-error	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203530302073746f7265640a782d73657269616c3a350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365727665722d6572726f72222c2273636f7065223a226163632d31222c2273657269616c223a357d	\N	\N
1f537646-7988-83e0-a935-80fb9643c075	6	2024-01-01 00:00:00.742735+00	2024-01-01 00:00:00.742735+00	2024-01-01 00:10:30.742735+00	2024-01-01 00:00:00.748127+00	2024-01-03 00:00:00.748127+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x16c64aae3e5461539548c544b17d9a03	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	binary	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a360a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\\x000000060405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c	\N	\N
b790a84f-5c4a-868f-8242-8a8b91fce074	7	2024-01-01 00:00:00.75225+00	2024-01-01 00:00:00.75225+00	2024-01-01 00:10:30.75225+00	2024-01-01 00:00:00.757386+00	2024-01-03 00:00:00.757386+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4d336ed3ac89bdb7b3de165940570f99	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	empty	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a370a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
7b378bb9-6b20-82b3-8aa5-e94de05c085d	8	2024-01-01 00:00:00.761368+00	2024-01-01 00:00:00.761368+00	2024-01-01 00:10:30.761368+00	2024-01-01 00:00:00.766431+00	2024-01-03 00:00:00.766431+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\x193b6e2b0bfec4b01556cd480a1c552d	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	no-content	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230342073746f7265640a782d73657269616c3a380a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
c125ca7b-43c6-84c1-8cfb-813fe062b4d8	9	2024-01-01 00:00:00.770467+00	2024-01-01 00:00:00.770467+00	2024-01-01 00:10:30.770467+00	2024-01-01 00:00:00.775689+00	2024-01-03 00:00:00.775689+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x71ab48f3917bde0782b7e38fd015543c	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	repeated-headers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e3b207469746c653dc3a90a782d656d7074793a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a2272657065617465642d68656164657273222c2273636f7065223a226163632d31222c2273657269616c223a397d	\N	\N
ed12a203-18a0-8375-b4ab-62110e796045	10	2024-01-01 00:00:00.779768+00	2024-01-01 00:00:00.779768+00	2024-01-01 00:10:30.779768+00	2024-01-01 00:00:00.78528+00	2024-01-03 00:00:00.78528+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xda78bbf59d720017704cbeed6bd8d09c	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	trailers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x32203230312073746f7265640a782d73657269616c3a31300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a782d636865636b73756d3a310a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261696c657273222c2273636f7065223a226163632d31222c2273657269616c223a31307d	\N	\N
c8de5694-4fbf-8226-bd30-43f634e1dc13	11	2024-01-01 00:00:00.789435+00	2024-01-01 00:00:00.789435+00	2024-01-01 00:10:30.789435+00	2024-01-01 00:00:00.795161+00	2024-01-03 00:00:00.795161+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2aef13177f9d1518a7a261cc124c42db	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	traced	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x33203230312073746f7265642031313131313131313131313131313131313131313131313131313131313131312d613130663236313439326564346263640a782d73657269616c3a31310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261636564222c2273636f7065223a226163632d31222c2273657269616c223a31317d	\N	\N
c9fa99c0-44ab-8692-9215-5916178d7f58	12	2024-01-01 00:00:00.800109+00	2024-01-01 00:00:00.800109+00	2024-01-01 00:10:30.800109+00	2024-01-01 00:00:00.806025+00	2024-01-03 00:00:00.806025+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x477209b689ba2e56bad1a2d6c01ae100	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	compressed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31320a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a636f6e74656e742d656e636f64696e673a677a69700a0a	\\x1f8b08000000000000ff15cc310e80201044d1ab6ca646b36aa59de7100b4c88858889b015e1ee2ce5bc647e417a041b61b7c2ec5718827b3f8959711a67f68b4a7677d27d4409c150fec51b2ab89406ee871eb011f5ac0d31f0bcf550000000	\N	\N
be231067-70e1-848a-a988-cb1790595043	13	2024-01-01 00:00:00.810418+00	2024-01-01 00:00:00.810418+00	2024-01-01 00:10:30.810418+00	2024-01-01 00:00:00.816004+00	2024-01-03 00:00:00.816004+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0c0b6dae657dc23305ddcb02467cf01e	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	query	\\x7ace7dec8720f45fad43537ed9302c2835190f768f5f0f3b58152a00a59df363	v3	/orders	POST	/Orders/	\N	\\x31203230312073746f7265640a782d73657269616c3a31330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227175657279222c2273636f7065223a226163632d31222c2273657269616c223a31337d	\N	\N
f8912922-df75-8b06-828d-a91a193c9969	14	2024-01-01 00:00:00.820407+00	2024-01-01 00:00:00.820407+00	2024-01-01 00:10:30.820407+00	2024-01-01 00:00:00.825777+00	2024-01-03 00:00:00.825777+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xab3e1504254572035b4fcba8a22b1bda	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	form	\\x62bd0ba298025d96d708e4c269a72bae210284173a86c99253663e6f6e2f168c	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31347d	\N	\N
eae8e5eb-1e45-822c-b5e1-75ed797e9a7a	15	2024-01-01 00:00:00.830203+00	2024-01-01 00:00:00.830203+00	2024-01-01 00:10:30.830203+00	2024-01-01 00:00:00.835638+00	2024-01-03 00:00:00.835638+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x20379506a0598b109e8fd5d0e591597f	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	multipart	\\x012678edc07b36257ba48e02aeed7bc8b790088938bdd4c70dd4066ef3bda3fc	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d756c746970617274222c2273636f7065223a226163632d31222c2273657269616c223a31357d	\N	\N
46224a5f-0c54-8453-a9a3-bee8b2d0f368	16	2024-01-01 00:00:00.839949+00	2024-01-01 00:00:00.839949+00	2024-01-01 00:10:30.839949+00	2024-01-01 00:00:00.845323+00	2024-01-03 00:00:00.845323+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2fb952d1f42ce95bf84d3c34c4186f42	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	invalid-json	\\x05da7e92657eb028416645871eeb5cd561f8152470f25fe48a050d410331bef9	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31360a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22696e76616c69642d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31367d	\N	\N
4c5865a2-75f2-80b1-9b34-f4e9b1b086ef	17	2024-01-01 00:00:00.849732+00	2024-01-01 00:00:00.849732+00	2024-01-01 00:10:30.849732+00	2024-01-01 00:00:00.855365+00	2024-01-03 00:00:00.855365+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfe8f357484cf4dde2d3f622671313f8f	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	method-override	\\xaa1df34906573f03e333b735da955a83134a230a52d251b8d8b60f76be428c8a	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d6574686f642d6f76657272696465222c2273636f7065223a226163632d31222c2273657269616c223a31377d	\N	\N
d0156199-2a5d-86a6-ac98-6a2d01eaeb54	18	2024-01-01 00:00:00.859836+00	2024-01-01 00:00:00.859836+00	2024-01-01 00:10:30.859836+00	2024-01-01 00:00:00.865249+00	2024-01-03 00:00:00.865249+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x99cd44272546a3ffdf242e6c02ae5ae6	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	recipe-json	\\x9a5bbe1876a6ebb117027ee5c862ad02398d30be7151f1315ccb82ea3ba64d91	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31387d	\N	\N
243bcd39-0784-8cde-89ed-89016dc2fc12	19	2024-01-01 00:00:00.869993+00	2024-01-01 00:00:00.869993+00	2024-01-01 00:10:30.869993+00	2024-01-01 00:00:00.875231+00	2024-01-03 00:00:00.875231+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xeae57d3ecf777145e0aaecfcb05c88a5	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	recipe-form	\\xd6a1f806fa6b21c0ee521af09bef97f42f8304b3dfda6cafff4ba0bd66bec2d8	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31397d	\N	\N
c96f6806-a1ed-8385-bfa3-5001610efd44	20	2024-01-01 00:00:00.879403+00	2024-01-01 00:00:00.879403+00	2024-01-01 00:10:30.879403+00	2024-01-01 00:00:00.884789+00	2024-01-03 00:00:00.884789+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf027fc7639a9615445ac5d17e8d22a8b	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	quoted,"key"	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a225c2271756f7465642c5c5c5c226b65795c5c5c225c22222c2273636f7065223a226163632d31222c2273657269616c223a32307d	\N	\N
6b35e308-75f2-86fd-8d9d-ed42ed651859	21	2024-01-01 00:00:00.889014+00	2024-01-01 00:00:00.889014+00	2024-01-01 00:10:30.889014+00	2024-01-01 00:00:00.89416+00	2024-01-03 00:00:00.89416+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9efb72e4d4bfc47581505f826749d4e2	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0c09500be867825779fc3ef8b4d0ceca34b07c7bb66d1948ee7c3452b0dc5721	v3	/composite	POST	/composite	\N	\\x31203230312073746f7265640a782d73657269616c3a32310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6d706f73697465222c2273636f7065223a226163632d31222c2273657269616c223a32317d	\N	\N
86f89f70-fcad-89c7-8569-d0c5c87ea4a5	22	2024-01-01 00:00:00.898406+00	2024-01-01 00:00:00.898406+00	2024-01-01 00:10:30.898406+00	2024-01-01 00:00:00.903697+00	2024-01-03 00:00:00.903697+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x609a843f213d7f5ca41fc45f27b30e53	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x264a9a46b3fbd0766f35067f1a23441e8d01dd750c31a7f38e3546a018edcd44	v3-no-payload	/webhook	POST	/Webhook/	\N	\\x31203230312073746f7265640a782d73657269616c3a32320a7669613a312e31206f6e63656b65790a6f6e63656b65792d726571756573742d6469676573743a343039393363363339666662356631336130613265663563393363393635663130623430356632623837613337393237323338316461326462633135386466610a0a	\\x	\N	\N
1497765b-864d-8055-a793-06c64d2049c4	23	2024-01-01 00:00:00.907686+00	2024-01-01 00:00:00.907686+00	2024-01-01 00:10:30.907686+00	2024-01-01 00:00:00.912884+00	2024-01-03 00:00:00.912884+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf0a0fb3198a32777de98bebbdaeb2a25	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22617574686f72697a6174696f6e222c2273636f7065223a22222c2273657269616c223a32337d	\N	\N
405cdef4-54e9-8d74-84fb-b72b36f835b0	24	2024-01-01 00:00:00.916841+00	2024-01-01 00:00:00.916841+00	2024-01-01 00:10:30.916841+00	2024-01-01 00:00:00.922259+00	2024-01-03 00:00:00.922259+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x26d78ce6e7e044aaabf535eb559e5380	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6f6b6965222c2273636f7065223a22222c2273657269616c223a32347d	\N	\N
1e16e6de-b62a-8a06-ae5f-f6f639a41c1f	25	2024-01-01 00:00:00.926299+00	2024-01-01 00:00:00.926299+00	2024-01-01 00:10:30.926299+00	2024-01-01 00:00:00.931652+00	2024-01-03 00:00:00.931652+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6d54ac7edb842d7bdff0571e95bc417e	\\x8a164bae4585bda0fd2a91dcd4b3a6e6	default	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365637265742d686561646572222c2273636f7065223a22222c2273657269616c223a32357d	\N	\N
d7a8aff7-554f-8854-8458-0939cdff4f0a	26	2024-01-01 00:00:01.21739+00	2024-01-01 00:00:01.21739+00	2024-01-01 00:10:31.21739+00	2024-01-01 00:00:01.227126+00	2024-01-03 00:00:01.227126+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\xe1f6716d8aae9abd09d98c3cada76067	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	failed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c4a79eae3ce6346a0a1ce7a3394b5a5fad4153dc524b7acef5d406be38d644d7fdd75d8b24a3b324134775a941654d3617ab5a713003b67a522c374570231a466b48311bcadfd15892ce63d487a80e484431	/orders	POST	/orders	\N	\\x3420343239207365616c65640a0a	\\x01e5299fea6bf8c127a38e657dc616924a765b5768eb1d4d52e1a5bcadc03c67e1a83225ca1e1b1649e1767a4a4dba1f7ea418ad8515ffd8c633d3a958c2f7f3c7418edef2a80d7759a3690c551fe364a2408c5725d9fb5838f1245a0e7054b54a78b52b50994b981bfb826ccfcdd992d88f065e9fb1783362d5b40e43a4e377b575f0b7f52232dedff052928f7861ec32fb8255eb7a87519c24959012fcfe374a7ccbc00410da8b5fc6553b4af1c8c1d8be9bda6118754bb54ad7416dad57ab9a	\N	\N
08bc744a-fff2-8102-b2eb-d951f7f32170	27	2024-01-01 00:00:01.231405+00	2024-01-01 00:00:01.231405+00	2024-01-01 00:10:31.231405+00	2024-01-01 00:00:01.238348+00	2024-01-31 00:00:01.238348+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x00d10499a3961ad71a66f3b951199e00	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	unknown	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127cc4d4d1d5e756ec319343c7ff94b29d1ed70b69a4931060900192189977ef3acdd507922b161da93dc2fa33509b44a5ceaba880086070c87d23e2ded7e3674ada0c78c86b6d2e8f476e69c869d13704fbc13	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
b5dfabd4-f905-80e4-b7a9-13f42f66c015	28	2024-01-01 00:00:01.243405+00	2024-01-01 00:00:01.243405+00	2024-01-01 00:10:31.243405+00	2024-01-01 00:00:01.249022+00	2024-01-03 00:00:01.249022+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x79935ee33b7d66e3ff0878ea85704a97	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	too-large	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c74c8e5efd870c71953164fa00eec8132105ea6565aad5e88b9f77b09d744cec1f3847d71c18b50be7fc6403717118b6f8f26fc487008d2954f574fd2468733f2606f6dd34753bd7d3eefa1d80eebb106f06	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127fe319157a118785e503b171be7dba91a2fcb88c959d603c23a1c88240f03bd930bff0f6ad6bf6aef0f73318ad7b0676e9593bc9fae521d98aa4cb42016b74c052ccf9e8ba2641b2206b3c1856614b4d21da4b94000fe13fc645e4a15bedbfadace2c32e753359cdbacb1722b74585a9599d914b6c4262bd93cb2d836931fab9e947a48a697c851fb2414f8	\N	\N
91f47bf5-760b-8759-9bab-ea2f10b0fa9e	29	2024-01-01 00:00:01.253668+00	2024-01-01 00:00:01.253668+00	2024-01-01 00:10:31.253668+00	2024-01-01 00:00:01.259094+00	2024-01-03 00:00:01.259094+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4472edfa030a068382bd25b8a7ec9e42	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12776336a173f5cafa13d3fdc576c85b84a9776e346a3250bee3674375cf293f22e3464f9e3910a5d65e8e155b9059cbe27c9bd563c0973d3359496b9fd8faaa96c708305bf688d77e732cb4233f59186c62725	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12764a3b4c47d6142bc05d0039c9e04c2d955686fe4f410fcf184a030dca63e30c5cfd15632c9ac203b1e0fe5c2afe13ee4a749af64d4bd07d6f114c004b7038de23e62381b9b8351b8bd98461f8a1c77af42c09fd307b1640c70d71c6d873a7d10dfefe299f2e46df8b72042f8fca455927d47461b2d57e1d31c1f91cde3bd6f8cfa24febdbb083bebb5761fac5a355dd33bf62a918283daaa36266e38c4254610cdd11f5819f026131ddf64c92401b20137cca87de0b4	\N	\N
066acb87-45f3-80a6-b98f-27897e57e08a	30	2024-01-01 00:00:01.263546+00	2024-01-01 00:00:01.263546+00	2024-01-01 00:10:31.263546+00	2024-01-01 00:00:01.269115+00	2024-01-03 00:00:01.269115+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x5affdcb8b3e50152e6edec4a8cb919af	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	server-error	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127530de76a7796c9056340abdd1232968e5f8699204589b34bcfc7ec8698cec96baa5c17735f34cdb3be6c97e26b77d87977ac235492f724506ad32ae7a5c9cd745239daa3549791bace42a0b8b76519ec54ee	/orders	POST	/orders	\N	\\x3420353030207365616c65640a0a	\\x01e5299fea6bf8c127bf50d2e7a4979272f7817796d9548b8b49373f69b50c3227569b9f564adaa0db368037ad097c4baa29e4bbd72864cb1420a0b59951278a72bf85d7d19378ca0f19ea507b910fb2e6253449292447695b784b1d80c466883bc525d6330166b052e7578b9c3f614842ed39c0ee926e17d6bf0c4b5ba425faa3a426d36c2b9238ac98410ae0e3bc3bc51acad5368e477dd6e5adacdcdbdd9ecea62d1eb10331d310cb2a82956a523ba6bb11c0a0e1b62341fde597a473b3019c1b8e95f0772e	\N	\N
9e455e45-c860-8e44-86a5-b0c27a15a3ad	31	2024-01-01 00:00:01.273839+00	2024-01-01 00:00:01.273839+00	2024-01-01 00:10:31.273839+00	2024-01-01 00:00:01.279431+00	2024-01-03 00:00:01.279431+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x77239bd1a471ffe8ab5813afe4c20bb0	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	binary	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e5ee9df59e080c34a87a1c2b3723855700668e28e53c484a8bd637e70e4d5e829e18d0652328383c4e9bca05a5228e434e0bae761c209893c65058fe725871f7a8f3aec450c8f64e8b46ec8421f6e6b17383	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12745ec9748add06324315db7d497767966efa981f3293b0304cfa818e237857c3948b074b1c54653553ef0d058065aca207088cedb2f209ae3cab8fa616c65079b7d9c8bdb1c33334e54aa708294d488df817d65c3f481caef1c6d4548dbf0ff07f6666dbe36fb06b0af16e7fc5359c5c743f66cc036b5539401118a2b0697d2128069a1c9abc81b016911ded5d7ab4787e3e4c50dca86cb690e3d87c087dc787f09b999edd97e7572b825424f127877c1a0b8cf36fcb7e40f7793acea009d8368a79abdd9aa54e724b5f5a7c0f36ea897bc9fc8cb2e2147591550aa1da7c59298f91bd722f1ee4748c65655f5f42da6edde2f16c70eaf06f10f60dc16f12e38f26946fc909a018b9fd1696d0bb3533a975e8408e822165ae12625f27fcd4e2178a116b3ec64c5c200452a889b280f73af8a7374e40b47807270691249cd876e0cad24bbb019dd276532e4e1975377b67a6b7ccdca5c5b922ad6595c082067c9d7528d7c91eb1ed4c975182d077ea1515e014acb590eed2ef0097b22235df11a375f33c649483628a2cccca88363d0bfc92aa050432f028e4dc0581db680002b31fbf560bb8bc75f118052e5cac52a3e7a008fbf	\N	\N
de9d186b-a74c-8e9a-87c1-0c1f7be30259	32	2024-01-01 00:00:01.284247+00	2024-01-01 00:00:01.284247+00	2024-01-01 00:10:31.284247+00	2024-01-01 00:00:01.289638+00	2024-01-03 00:00:01.289638+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8a882e53cd64fb70645cb6600682c316	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	empty	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f0abebb44a3750487362f7ce3d047a6b21322825a8a77545ed0a7436aa8478c752d999ba27fda9acabddfe6add516f60d023758573d9d8f52dfa5abe2b7b77d46f47db86bcf0f97ea7c5832f4571813564e2	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12751915f6dd526809ff4d208691a56c9103f2b53a4da97077c67a2ce12e3f6bb48c3d81cf842baf473bc8fd0131a97cf18b9b3ed6644fc167a9bf5fff2b6eab27741f28229089b6841a0c19a13306afe83da870377353a0526beafa0ed222b68c83d	\N	\N
c67ce43d-117e-8c70-8844-db15a81e76c0	33	2024-01-01 00:00:01.294991+00	2024-01-01 00:00:01.294991+00	2024-01-01 00:10:31.294991+00	2024-01-01 00:00:01.300635+00	2024-01-03 00:00:01.300635+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\x6f6cc3e6277ca219f37b64737ae0e76a	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	no-content	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f9804c4f78ad8ea13f49b1d14ff9364eda74826972cc0d92adb8fec09ad5262bffa36b97052d68445baf7714ce80d7a3cde2c8e51099b844e260d1aadfbdd52b61cb3f01376ecb397d2cc07e4ddfcc9d855c	/orders	POST	/orders	\N	\\x3420323034207365616c65640a0a	\\x01e5299fea6bf8c127aa97f24e936a32a00076ef9cfd8285bd21b01f21f9cbae55df5db916827ed3bc902c7b6fb1e0a31e6251fc8c936b22c8e0af52b1f88a2a708ab0bb4874b5cbbca2f242de6d3f4559b26d8fe34e100e047afd080ee55e87820efb7b70c395a51bc5	\N	\N
568526bd-7da4-877d-8881-183b3ebe276d	34	2024-01-01 00:00:01.305046+00	2024-01-01 00:00:01.305046+00	2024-01-01 00:10:31.305046+00	2024-01-01 00:00:01.311009+00	2024-01-03 00:00:01.311009+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xefde168635b465dd33dca760fee77ae7	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	repeated-headers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12731317ad4f124817b63fc734c1a5ce96d4a1a8ebee11cdb149c1f2b2718ca62406832dff5e3a0fad0616719dfa7f60b29406ba8516c197474709e22f17224d60256f2f6a486a5010d144d56c3681a21f165ab	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127836dbb46e9343a0ddbdfca65ccd5d84ce30993bbeb037c38c67406bb367b328cf1a80f8eb08918f95a3537d395ab1a6b7195b063e63ec7db52aeb6b3cfc7afec2b2870718f863bf002b51f046f10d2d150e72ac1d1f6cceb7e7b41540f417c92ae055b9e13184551e66e0fe57e3dce50c92e8444a55e842500ec27fc3b6fe7367c0548625f6270f08d176fa42d41abbc9bce8a653aa3950cf9b1eced7862da5ac881754a893b7ba68cb66502cf1c5197ad11fe6fbfd13d7967ad1ace6ea1162cd21af8852245c4cf4292b7472ba53ecbab3276dfc92bf579a2a554ff20fa387bfe19e84fe3281853e3	\N	\N
325c14f7-1f12-84d6-aa0b-d6e7631dad04	35	2024-01-01 00:00:01.315763+00	2024-01-01 00:00:01.315763+00	2024-01-01 00:10:31.315763+00	2024-01-01 00:00:01.321535+00	2024-01-03 00:00:01.321535+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5c1ee667ee774a22f0a92a6136968b97	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	trailers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127caeeeabdb174a61a8ef8a562cfee642b1311f18001756b83ce6ab19e1ff6b69f6d9bd653bb00e3c30ee4644da8ad0adb1894e3a7d74bd0fcdcb6eef3a2ed7b3dcc009181b65484bd5123df411716cdc4ae2d	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1272d6f49593886de6b04dc5f6ba75884922379ba080f17b35a1e76b2f2476b1a874d6019ab194c43f9db0813490fbc15eaca6fc9e9684738fde31fc37614c38d1a537c92989d4e136ce84a8551f7ac34ee66b12b8e3225e8dad956fd215380bbbbc843c4ff334ebde55313abd4a61188108e4c83fb0f059c3cb5d429f82c2b9b6225a3963d157bcecb69dfbba67bf9150e7981f881d434a956849e5cbcefb1f52a0871c9fcb1dc5809b8d5bbe589ae680d8789f0b2340740cc252893577ea6da47ed6bc6137c1b077d9db4	\N	\N
3778ec08-95cc-8c2f-99bb-91a2246cfbd1	36	2024-01-01 00:00:01.325316+00	2024-01-01 00:00:01.325316+00	2024-01-01 00:10:31.325316+00	2024-01-01 00:00:01.330679+00	2024-01-03 00:00:01.330679+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4dd54e6c4021577c8d898d5076f442be	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	traced	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d7ac09206f19a5b8855818ccd7818a6f7af13051bd9ffd875cf39714c629295bbc6c88793d4afe792650b1c7941febe501ff1c77501bcaa6fe9d7908348c6b082fa176a74649f91e43efc20662e4192af0d0	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1274b5f37b25db02c77631ae452d8c5a5bb8c514254fdb43ad3577b2f83fea52aa1e606325c795e9f7a8ee00338a3b9028f71d37ecb30d84e81824d29149eab92737995f69674d37b6e1db4385647bb96b1f9569476511702fc1f1fdb17cebdd8d238ccc97a3a1176e8806b08ce0c58ce556680fc28c33cc9196392542eb043f129e2078c6a3421f21a17da470f5300ab06b565b8de48dc0a3e396d19e26fe3529f3c0f37aaf0102d96b91743a8d8ecef7b46eb48deb798dcd5eb0a177129b5751eb7850ea86d5a601450c0733625a8f9b746041c2ae1cc061cbea4ce93c42de4b8d69bcdbf526788cd1dc0fb6f40	\N	\N
80e756c7-3495-896a-9253-d663b76e64c4	37	2024-01-01 00:00:01.334994+00	2024-01-01 00:00:01.334994+00	2024-01-01 00:10:31.334994+00	2024-01-01 00:00:01.339688+00	2024-01-03 00:00:01.339688+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x88029b016adeac0e92e017a42084742b	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	compressed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1279717b2978ac548d43ee4fa1af816b25729719d34d18013ccc53aa91d1548d24626ff9a6f4067812c8d70ca8d70f628d08e9c27180eec880a440b4bc6c45458964de7a3c0a72a2b0332c24a4ad46b7c9032d9	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278777ec329fb33c240650df1d2a9ab961243592f2769cd2e0b8ccdbb67503079b0894f11b07b1e3da95f22c5ed7d2b7cf0efbcbf544eccb3c8a0385a2ecc16491ac77494e460e96de131917990a6c7da30ad48e84feef93b3f621439a0b503f629b15d4e1e790eb253d87036b6a47807a7fa19734bd09212fbfc134b7eafc4efb4ba5e26aac9ed0b31ce6695c2a9b96f628c3efd79a6c0b821c3f8f436895385c79f44d06be3d2ec7eefa40406a1e6012348d984bee30b93239ebc4ceca6f432583bdef36aad7f99b322dcf9e6ab23f0836d0f028c7aced089be65768de0fcd10d398950f6c6b8aa165c35a696dae46779546789f87f5e1c37143a7544794	\N	\N
4b941da2-52be-80e9-a0ce-6d1758317ba1	38	2024-01-01 00:00:01.343176+00	2024-01-01 00:00:01.343176+00	2024-01-01 00:10:31.343176+00	2024-01-01 00:00:01.347925+00	2024-01-03 00:00:01.347925+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x536555e3d5783faee8c7fda07f126cdb	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	query	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1277a0279b3d6b56ba848304bfd1cd02fc99bb6032c4c8dce29c47ce94b8152bcd874d7cb42ce7a15f7ab5fe3e657fe39eb32f61fccba86e76ba3ca056c8c40bfecd161e476d1073e49d09096a4d218af5e0ed4	/orders	POST	/Orders/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12705b8eb5c87b231b5199afb31c6be67889fdf9cec6124f58637cdca6c97fb847930235908a8e7700e4fad5d96ea8cc53d8601464b2ffe980685117c460435230243e2686ca079e55de501c8c2a279e3deb066525749fe64ab4bf75de8b5517fc7d542615fc18789af6a3bfdb66e203ba314d4403380136c065c41e19867e41813dca86427ead5adff67258d3d6748271153c1930adf93f3dd5f7f254ea41e72de48d0570e6d9e8e8f9b3ed7a00a9cd1b9313fec7444d12c9838	\N	\N
c711e0af-ba27-8cfb-a477-dc06dad4b287	39	2024-01-01 00:00:01.352208+00	2024-01-01 00:00:01.352208+00	2024-01-01 00:10:31.352208+00	2024-01-01 00:00:01.357459+00	2024-01-03 00:00:01.357459+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9713ad20fd61a3c5e2470b5026651f0e	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127fe68aef3b8c485d672904a012aaf91d6617215a80eeab2e60fb10e29e20cd2fc2bcb31394e862913938e3c7f990521891adfdba673735ae83043510104b44d8007c4602fcc0513f572aaace7570ee9a94c71	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1279de479732b8ea92f2b77a668693a7d37df02c50a8e9827eab5b650da72317543144e96a17a9fea7b60ee3d7a680d9ffef87d783415be25ab100412e9020f006cbb8871241e7b9c5f52131cf26339608f73ce2c403987482ec4b688626dbc77cc8f0062847c7167a2c9ca41b476572f2fa274b8939f3c816e9c894872d3ae54c080658b9c2df213ad13b3e5eb9df8ca1266363ce013f4b30951b5c433c1776540332d8b34ff7741207aac6c6c5b3a772bf8b85b180f098a9b	\N	\N
8812a293-f421-8c65-99d3-1ad05b848c0f	40	2024-01-01 00:00:01.361688+00	2024-01-01 00:00:01.361688+00	2024-01-01 00:10:31.361688+00	2024-01-01 00:00:01.367314+00	2024-01-03 00:00:01.367314+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd9d3dba636c0f2cb78faafd28273a7a0	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	multipart	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1272a4b077d9fe3fa671b2478b993c2727ed7360a4409db4022444a7afadc3283a5bbedd6012c40ec6529363767ee2358e66823582bac7fee88c5752488b51ee284815c48a7260a6177547f8e1e4aaff6f2c071	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1274e1a27d9afb4f77b464ff80ce125ba1a74acf5a3db2b63cdd30ef169373ef2e561cf269cad83aaa36dc70f4b32a9f1074a7914cbee993415dbf7895905907786314759dc0a533b0cabcadc9768083016c10068b4d9f9b68aea3cb67654d089c3799341e405e1e15deba3c725bb7d5afeab4da19d802370df6256f7fba0b889519dbd6c9c44d684223ecb61d584fb39c725ff20f36002f99783818caa1e7d377db0fee35c26d6019689dcc4fbe33d7374e075823a8e03515e145c14cbb0	\N	\N
1e2aec87-9564-850a-904d-fb4cf91da49a	41	2024-01-01 00:00:01.371638+00	2024-01-01 00:00:01.371638+00	2024-01-01 00:10:31.371638+00	2024-01-01 00:00:01.377258+00	2024-01-03 00:00:01.377258+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x20f95686fd3bfc084a2c89041b742461	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	invalid-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127697f72731c9f95f0c85b035ab5af06e0797914e7239892b61d23732b7485be892ff43212dc1f29c0274104509b33d997b2d41d38564bf1fbc51517fd7f6fe52cc6ee63a46dcde4e999809cb238a6adbec389	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12790f6c5fb0e1c392b9290ae545164aeee8588bccd15010890657e9a9c59bdfb95728ecbf407d9fb8043d5323b29f354263806c35d5738a20ad138c3e3e9ca9d6e9c65e502a007ee5f52b7b0617d18f67c5660e8cede8654bf984fc57937895dc5f3ccf314aa39ab9898a93642573b11b7e2adff243f689975fa2bfc7301511cbd0b8131998c94ab0e69f82752300dacbc6f19eb71810042fe74e9def8a34e3c1947b8b3e596b4723277546027744e5888e0c5345459767feb794cba4094d63619	\N	\N
12756b0c-5286-8590-bfd8-07be15e565ac	42	2024-01-01 00:00:01.381536+00	2024-01-01 00:00:01.381536+00	2024-01-01 00:10:31.381536+00	2024-01-01 00:00:01.387416+00	2024-01-03 00:00:01.387416+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5f69ff65f51e95f57fc503122c891232	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	method-override	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127837ed91caac713c287a10fe72cfd58f4a3dca55593623e78d53c3591c39e7bccdc2ecac2534af3b121674cdc8680cdea86519b72988c507377d1152737d58c8e7956d3f81281db660cdd858cf095744db774	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12775cc6c205e6d88a45cf760f0de4c972724b2b6c215b1c23c4be5ad671b4fd9af3df1243dd961975b5be062f931f4b23bc87882d32ccc16c431291c1f0017c8ec57bcde1b1c23b495d7804607afc2ed668929bbb6a9b7b91a5e33a9ed7e5fcc68dc6ac3b0631c6b95b0ad70afd82b1e3e6b6c6ef1acd4d32f9ecbea31b3649651c8dd4e5b658b3300db3d56ce53d9b3896fbcee1609ad0d52a9f2613242ee08534216e93d9e96d9b10a1becff756fb019079332afc3edb0085c051991be7efd2b818f8c	\N	\N
8c7bd95f-97eb-89de-a3ca-8b1c8eec7c6c	43	2024-01-01 00:00:01.391679+00	2024-01-01 00:00:01.391679+00	2024-01-01 00:10:31.391679+00	2024-01-01 00:00:01.397244+00	2024-01-03 00:00:01.397244+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x946b5f549b18e577414379f206f50be2	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	recipe-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1271217347563c80bbd18c906d79f4b12ff4150f3aa57ea2767cf02a80a50db5c6942cee318365e1cf2d6a344a704eb8b92d9f956cde96490bf47f8e4521c24d6e402594f9dde11c1c76c5224daa6f0cf0773be70b0adc52892f7f6b65ae22c2f668b7f58e0e220b540592785eba2c2e981cd2bc25d13be53fb312650ef2c29afc968ca4a71746eeeac1a4bc75b31	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12701c6eb6d67db23a8f765a2f31754653324852a571f8aba6f39aaf2cbd24f9419493e0815d67a3cecd27df05bdb5c703d20d3044a292bd4ae0fd42d494846fade6da8ba8b701924eefe69f0544b21ce1b478722270dddd64d1051f4027933c73061c5e5acdc5ff6f3def860e42df5e50a3f6f6584f86dd1a46e59c620ef89cc770301528f53bd8df9361655d7bd6b0edaef9dcb293eec6e17425554696b03788cd78736e48585cca5325c0690250a58b4a5dd426cfb5fd4ef435cc1df55946b	\N	\N
b74ea7e3-5462-8f58-a4f8-c7db1ee843a2	44	2024-01-01 00:00:01.401608+00	2024-01-01 00:00:01.401608+00	2024-01-01 00:10:31.401608+00	2024-01-01 00:00:01.407276+00	2024-01-03 00:00:01.407276+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7756844c962230b03c15c2ae08656511	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	recipe-form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127ee5deb720820980976be1d9a35a47a53d3106aa2959ea18c11d870418e2dbd255ea8355a9866ecd973c2edb5a934705165fa77df40a3d965eb0d855b5c9229f51b54baf03736172848b185c7ab4f69f2915a74d00cb94bb4c13a070245ab5171fc7ae54b5135ff87ce56f81ed16901e326ebd71043e83b5612572db15df95243ae62f86fb8c0425728e440f88f	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1279f29bbdc65378c0e826e82b9ca889adbf0a7c5bf9d65de615f0bf179c2d9de2d9f947253ff5d4f020b84ed6556ddf55339616a9fc12e617dc2b157060a30ca609838a8263cb6007cb8d1bc891df4963482b117ca1cf69d514eb7f7cf16cff34eed1ae4a0bd925807e3787432d63141e87a9b26911f7702c54909fcd25f62a045691f560a0f9132a2394d902b5b49611886d14ee59b3c83db5f90035087ab14f0d5cdb4743515bcd007eb158837f0b18465c114de50a537de0a8c0912b0b97c	\N	\N
84c9bbbf-51bf-81dd-b7d7-0d967010b77e	45	2024-01-01 00:00:01.411819+00	2024-01-01 00:00:01.411819+00	2024-01-01 00:10:31.411819+00	2024-01-01 00:00:01.417622+00	2024-01-03 00:00:01.417622+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc6695a31ea2a8a8cee2dc7c6591af487	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	quoted,"key"	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127996d0370ca85da469d68c4e0a5cb333d749c91f79b2bd635fdd142a915dfad5256dbbdae826926999383d1204527e6edd33d5e37c79770de613b3a0ebdf5b7138bdc4dfd17072019751b5e8101c25f24d494	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127fd1671f3ff0fbfca1c2a2880f3dac86823589419df96c5ae6b1d3a40272a7da34b408b2a7cabd74093f95af42679defd5131943680314114d7ff56b3c9e82e200b7526006def09a99a92c85ecc82f0e23ccef04883a04ce168524d597b1faaad78454366effde0efde878476710d9c4b3a4d369c47a00197ccb83a8ac6db335f20a3789cfbda76303a89a05528929dc4ed3b33a40e327512f39635950b8334e2cdd0e7ca2ce16788b9798823acfc864a43865a407516656ba1f28b3ca98476d0c31d367dd5f09c6608b3	\N	\N
3f469ca2-9e0f-8f2a-9593-cdac1b6ef8fb	46	2024-01-01 00:00:01.422406+00	2024-01-01 00:00:01.422406+00	2024-01-01 00:10:31.422406+00	2024-01-01 00:00:01.428422+00	2024-01-03 00:00:01.428422+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6f237eaa7fa6f186657b6e7534bab2e9	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127b45ae50d56ad1a88ad4ff1bae85a6c8b2e6bba609599302fb21cd8343f3cc93fdb4db9cdd185a92d9db4b59bf0b77c38d40eb7fa7751c9c4c838c83263ff03e25defeb712ff772f3712f52438239c7008448	/composite	POST	/composite	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12786fb4c1364feeb67175fcb28c92f520b7981804c7b524734a15d7292774711fb8a58132972f3a22fd09ac6bf7ac51e2afaadb2f6054db40901443bdb6d3cc93cf609423af2a43b7d1c88bc03a34b3a61dda16ebf514d0ab2ae25d1f5454cfb5747ee86e81a62f82694b68d2d431e34ec86c065aad7b9736409e7f1773388d94d6e4a8a31aa0c663d80aa303a423032f73bf792895105f81aa68867b08bd56258841f288f99a8e68ebf79584e45a9d87eec48fa2aeb786e159213046ffa	\N	\N
bb706bca-c217-81fe-b6be-78ded006a023	47	2024-01-01 00:00:01.433506+00	2024-01-01 00:00:01.433506+00	2024-01-01 00:10:31.433506+00	2024-01-01 00:00:01.439523+00	2024-01-03 00:00:01.439523+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd5aedf4ba2208701e2ad2526b7ec5b54	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12710158d728d76a782b347caa17a551a491b622c989206dc34a2ddba656f8c7df376e4824286462c16a75d1e6c7c473b3f34c35310c2ecb6df08174bf2a455a2fd234ae5c4fde7f0bfd9d1eceb15f0450b150acd1c8cc82e6bdaa21e8285	/webhook	POST	/Webhook/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d796d88096762c1ff394ef466bdd4af2032e08eeb387de455e3c080f5f487930d1c949471608602c42aaefb0888847bd4ef72f2bec1e16d3db8d04944b7d7a34c681127b7ed47fab155fadf904545fadbea842dea9ff89664afe1d767576b1468da50119d2a8a5ff1a33f98548664063d8cc25448e2063a107af2840a0fa4689739a57aabb75cca2ca748816428edf1281d7249a0817a8b74d6abcf052ad0b26ccf9971b5a68c0830af98f9747c15a4a250397674ba0e822a54f	\N	\N
0a5d143a-02a9-8b5b-88cd-161f531775b4	48	2024-01-01 00:00:01.443202+00	2024-01-01 00:00:01.443202+00	2024-01-01 00:10:31.443202+00	2024-01-01 00:00:01.448091+00	2024-01-03 00:00:01.448091+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x351db0f920f94141cfbd0cf38e2773b8	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1270247472e89a89958d8dc0c75247b0eddfc601b23e827a91ca918daacde4343d147c863478a0f080d738ad545e52ae9bcbb018a6200b17f4da668b4e0d93307c928ea0928158a4bd4c5c41cdcddf3ef2ef99b	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1279d9e9e88423ef10ac2d68bed843f063d57ff860c6bbce47b23f754e3fbe5223f684301da8002f6c5fea9c197428db75ce09c5e47d64d08e561301e69eb60ea7fa1254c6a900706b71c73689f1f8cda2402dbee516032d2355f0e3958d061b29a347fdefbe2091b74f2e42336ffd8bec0405b5dd2367b83330d0ac5efa71fe43151e224e7c97d1bfbcc051aaf4b2166d376d375fe2024a2b5a2227288af7387b483ebc496f1887cf85244ad25569605879ae28cea4f249fd08d66f516	\N	\N
a36eaf54-85af-89c4-b623-19b9d21ff4fe	49	2024-01-01 00:00:01.451594+00	2024-01-01 00:00:01.451594+00	2024-01-01 00:10:31.451594+00	2024-01-01 00:00:01.456877+00	2024-01-03 00:00:01.456877+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfb35f379f7f4394944a00123d8b3d49f	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127fa11cb0cbea655dbe91b982a00d70ac1d4f81c46480acc271c075333a63ec798a68277f1f5e9a998fe82e9f15acfba26b7b3044de17c59af1ab55328ebfc34db2de7bb3c5930d3800d431370bf588e508397	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127ba3a7f3087ca155df1ca10529800a2e4e5effc49c77b30633790467952ea943f697770f6686ee505cf1ddd79a51ea4d957f8901f911b9ca1b3a2c89ed06dd2b7d5e59387e583987f19985e65298c1365f500d4d9a26e8c0d4b5f650f642c5ce4a3ce02c2d978484ef703c946cafd18b5edf87bc23524297bfe3901b77b1ccad19ef6b5103c2c14d36fa5a10a6d4dea7b901e30b805f3c771d76dff2841f67a638942fafde8236116695064e0142b5a328b7e69b304	\N	\N
516e798e-ce91-84bd-a2d9-f01973999c79	50	2024-01-01 00:00:01.460982+00	2024-01-01 00:00:01.460982+00	2024-01-01 00:10:31.460982+00	2024-01-01 00:00:01.466313+00	2024-01-03 00:00:01.466313+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x892b99857a8f54de89fcdd1b5913bd24	\\xec3f76a59ec920e8822e7362d208cbe7	encrypted	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1270c909e8d4abdf257ec8c3ac915e025593b0b8694e48777644882dca81f9fb6403d56cf8848cbfb2cbef29e0bf624ce4ac1d9599af41c1b01457aa61e6e44760e4f2db7d4da76d84129586ddd8a2e28375920	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12777ea03be84bfbe38e1716168f3849a703d8ae63cea9c9e9036b3124409e8a1ba805bd508d7e47f698d35c4c5de98464d0e63aa3153380f3e801d9ec31275d88b1690718b635c1ebfc56eb2e20f68d5705ebf2c5fb00b66204cda8650314dc341b4bee427431e3c247d115e6c1accd0af7bf49a91c14cd32fb2216d9774e8f51d594bf2b75e10312bba4025df379c7ec1fe33efb04f01d4e144f0d6ad8d8a745e5636314fa3076cae797da761c6902baaa1fed4e8a527e731258fc26f	\N	\N
697a878d-893a-82b0-8c69-30d7e267bef7	51	2024-01-01 00:00:01.511034+00	2024-01-01 00:00:01.511034+00	2024-01-01 00:00:01.511034+00	2024-01-01 00:00:01.518933+00	2024-01-03 00:00:02.511034+00	0	172800000000	2592000000000	\N	1	201	t	completed	\\x2820997837774dcfa12ef47c528a9616	\\x00000000000000000000000000000000	default	sql	acc-1	sql-interface	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\\x31203230312073746f7265640a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e0a0a	\\x6f72646572	\N	\N
13e535f5-1c1b-8e34-9222-ca5e996d6e67	52	2024-01-01 00:00:01.540497+00	2024-01-01 00:00:01.540497+00	2024-01-01 00:05:01.540497+00	\N	\N	300000000	172800000000	2592000000000	\N	1	\N	f	processing	\\x053fafd99a8945ed9a41af00e0275a0a	\\x00000000000000000000000000000000	default	sql	acc-1	leased	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\N	\N	\N	\N
\.


--
-- Data for Name: idempotency_nodes; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_nodes (owner, alive_until) FROM stdin;
\\xec3f76a59ec920e8822e7362d208cbe7	-infinity
\.


--
-- Data for Name: idempotency_steps; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_steps (id, operation_id, check_at) FROM stdin;
\.


--
-- Name: idempotency_audit_seq_seq; Type: SEQUENCE SET; Schema: oncekey; Owner: postgres
--

SELECT pg_catalog.setval('oncekey.idempotency_audit_seq_seq', 1, false);


--
-- Name: idempotency_claims; Type: SEQUENCE SET; Schema: oncekey; Owner: postgres
--

SELECT pg_catalog.setval('oncekey.idempotency_claims', 52, true);


--
-- Name: idempotency_abandoned idempotency_abandoned_pkey; Type: CONSTRAINT; Schema: oncekey; Owner: postgres
--

ALTER TABLE ONLY oncekey.idempotency_abandoned
    ADD CONSTRAINT idempotency_abandoned_pkey PRIMARY KEY (id, token);


--
-- Name: idempotency_audit idempotency_audit_pkey; Type: CONSTRAINT; Schema: oncekey; Owner: postgres
--

ALTER TABLE ONLY oncekey.idempotency_audit
    ADD CONSTRAINT idempotency_audit_pkey PRIMARY KEY (seq);


--
-- Name: idempotency_copy idempotency_copy_pkey; Type: CONSTRAINT; Schema: oncekey; Owner: postgres
--

ALTER TABLE ONLY oncekey.idempotency_copy
    ADD CONSTRAINT idempotency_copy_pkey PRIMARY KEY (one);


--
-- Name: idempotency_keys idempotency_keys_pkey; Type: CONSTRAINT; Schema: oncekey; Owner: postgres
--

ALTER TABLE ONLY oncekey.idempotency_keys
    ADD CONSTRAINT idempotency_keys_pkey PRIMARY KEY (id);


--
-- Name: idempotency_nodes idempotency_nodes_pkey; Type: CONSTRAINT; Schema: oncekey; Owner: postgres
--

ALTER TABLE ONLY oncekey.idempotency_nodes
    ADD CONSTRAINT idempotency_nodes_pkey PRIMARY KEY (owner);


--
-- Name: idempotency_steps idempotency_steps_pkey; Type: CONSTRAINT; Schema: oncekey; Owner: postgres
--

ALTER TABLE ONLY oncekey.idempotency_steps
    ADD CONSTRAINT idempotency_steps_pkey PRIMARY KEY (id);


--
-- Name: idempotency_abandoned_expiry; Type: INDEX; Schema: oncekey; Owner: postgres
--

CREATE INDEX idempotency_abandoned_expiry ON oncekey.idempotency_abandoned USING btree (expires_at);


--
-- Name: idempotency_audit_record; Type: INDEX; Schema: oncekey; Owner: postgres
--

CREATE INDEX idempotency_audit_record ON oncekey.idempotency_audit USING btree (id) WHERE (id IS NOT NULL);


--
-- Name: idempotency_keys_expiry; Type: INDEX; Schema: oncekey; Owner: postgres
--

CREATE INDEX idempotency_keys_expiry ON oncekey.idempotency_keys USING btree (expires_at) WHERE (expires_at IS NOT NULL);


--
-- Name: idempotency_keys_not_running; Type: INDEX; Schema: oncekey; Owner: postgres
--

CREATE INDEX idempotency_keys_not_running ON oncekey.idempotency_keys USING btree (claim_no) WHERE (state <> 'processing'::text);


--
-- Name: idempotency_keys_running; Type: INDEX; Schema: oncekey; Owner: postgres
--

CREATE INDEX idempotency_keys_running ON oncekey.idempotency_keys USING btree (deadline) WHERE ((state = 'processing'::text) AND (expires_at IS NULL));


--
-- Name: idempotency_keys_unknown; Type: INDEX; Schema: oncekey; Owner: postgres
--

CREATE INDEX idempotency_keys_unknown ON oncekey.idempotency_keys USING btree (claim_no, reported) WHERE (state = 'unknown'::text);


--
-- Name: idempotency_steps_due; Type: INDEX; Schema: oncekey; Owner: postgres
--

CREATE INDEX idempotency_steps_due ON oncekey.idempotency_steps USING btree (check_at);


--
-- Name: idempotency_keys require_outcome; Type: TRIGGER; Schema: oncekey; Owner: postgres
--

CREATE CONSTRAINT TRIGGER require_outcome AFTER INSERT ON oncekey.idempotency_keys DEFERRABLE INITIALLY DEFERRED FOR EACH ROW WHEN (((new.expires_at IS NOT NULL) AND (new.completed_at IS NULL))) EXECUTE FUNCTION oncekey._require_outcome();


--
-- Name: FUNCTION _abandon(operation_id uuid, token uuid); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._abandon(operation_id uuid, token uuid) FROM PUBLIC;


--
-- Name: FUNCTION _announce_claim(namespace text, started timestamp with time zone); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._announce_claim(namespace text, started timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION _are_header_lines(header_lines text); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._are_header_lines(header_lines text) FROM PUBLIC;


--
-- Name: FUNCTION _awaits_response(k oncekey.idempotency_keys); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._awaits_response(k oncekey.idempotency_keys) FROM PUBLIC;


--
-- Name: FUNCTION _bind_step(step_id uuid, operation_id uuid, fallback_ttl interval); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._bind_step(step_id uuid, operation_id uuid, fallback_ttl interval) FROM PUBLIC;


--
-- Name: FUNCTION _cause(k oncekey.idempotency_keys, at timestamp with time zone); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._cause(k oncekey.idempotency_keys, at timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION _claim_new(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._claim_new(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval) FROM PUBLIC;


--
-- Name: FUNCTION _claim_result(k oncekey.idempotency_keys, fingerprint bytea, at timestamp with time zone); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._claim_result(k oncekey.idempotency_keys, fingerprint bytea, at timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION _claimed_token(claim text); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._claimed_token(claim text) FROM PUBLIC;


--
-- Name: FUNCTION _commit_durably(); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._commit_durably() FROM PUBLIC;


--
-- Name: FUNCTION _complete_any_attempt(operation_id uuid, first_token uuid, status integer, header_lines text, body bytea); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._complete_any_attempt(operation_id uuid, first_token uuid, status integer, header_lines text, body bytea) FROM PUBLIC;


--
-- Name: FUNCTION _complete_any_claim(id uuid, claim text, status integer, headers jsonb, body bytea, dropped text[]); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._complete_any_claim(id uuid, claim text, status integer, headers jsonb, body bytea, dropped text[]) FROM PUBLIC;


--
-- Name: FUNCTION _complete_for_gateway(claim text, status integer, headers jsonb, body bytea); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._complete_for_gateway(claim text, status integer, headers jsonb, body bytea) FROM PUBLIC;


--
-- Name: FUNCTION _complete_raw(operation_id uuid, token uuid, status integer, header_lines text, body bytea); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._complete_raw(operation_id uuid, token uuid, status integer, header_lines text, body bytea) FROM PUBLIC;


--
-- Name: FUNCTION _decode_headers(head bytea); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._decode_headers(head bytea) FROM PUBLIC;


--
-- Name: FUNCTION _effective_state(k oncekey.idempotency_keys, at timestamp with time zone); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._effective_state(k oncekey.idempotency_keys, at timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION _encode_head(status integer, header_lines text, body bytea); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._encode_head(status integer, header_lines text, body bytea) FROM PUBLIC;


--
-- Name: FUNCTION _encode_headers(headers jsonb, dropped text[]); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._encode_headers(headers jsonb, dropped text[]) FROM PUBLIC;


--
-- Name: FUNCTION _insert_claim(id uuid, replaced oncekey.idempotency_keys, namespace text, scope text, key text, fingerprint bytea, recipe text, ttl interval, route text, method text, path text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._insert_claim(id uuid, replaced oncekey.idempotency_keys, namespace text, scope text, key text, fingerprint bytea, recipe text, ttl interval, route text, method text, path text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval) FROM PUBLIC;


--
-- Name: FUNCTION _invalid_claim_argument(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval, resumable boolean); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._invalid_claim_argument(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval, resumable boolean) FROM PUBLIC;


--
-- Name: FUNCTION _is_abandoned(id uuid, token uuid); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._is_abandoned(id uuid, token uuid) FROM PUBLIC;


--
-- Name: FUNCTION _is_gateway_claim(claim text); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._is_gateway_claim(claim text) FROM PUBLIC;


--
-- Name: FUNCTION _is_leased(k oncekey.idempotency_keys, at timestamp with time zone); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._is_leased(k oncekey.idempotency_keys, at timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION _limit_idle_time(timeout interval); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._limit_idle_time(timeout interval) FROM PUBLIC;


--
-- Name: FUNCTION _lock_key(id uuid); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._lock_key(id uuid) FROM PUBLIC;


--
-- Name: FUNCTION _lookup(operation_id uuid, fingerprint bytea, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea, OUT claim_age_seconds double precision, OUT lease_left_seconds double precision); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._lookup(operation_id uuid, fingerprint bytea, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea, OUT claim_age_seconds double precision, OUT lease_left_seconds double precision) FROM PUBLIC;


--
-- Name: FUNCTION _needs_attention(k oncekey.idempotency_keys, at timestamp with time zone); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._needs_attention(k oncekey.idempotency_keys, at timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION _oldest_supported_version(); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._oldest_supported_version() FROM PUBLIC;


--
-- Name: FUNCTION _operation_id(namespace text, scope text, key text); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._operation_id(namespace text, scope text, key text) FROM PUBLIC;


--
-- Name: FUNCTION _parse_claim(claim text); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._parse_claim(claim text) FROM PUBLIC;


--
-- Name: FUNCTION _recipe(operation_id uuid); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._recipe(operation_id uuid) FROM PUBLIC;


--
-- Name: FUNCTION _record(id uuid, status integer, header_lines text, body bytea, scope text, key text, fingerprint bytea, route text, method text, path text, recipe text, namespace text, ttl interval); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._record(id uuid, status integer, header_lines text, body bytea, scope text, key text, fingerprint bytea, route text, method text, path text, recipe text, namespace text, ttl interval) FROM PUBLIC;


--
-- Name: FUNCTION _reject(argument text, requirement text); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._reject(argument text, requirement text) FROM PUBLIC;


--
-- Name: FUNCTION _reject_commit(); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._reject_commit() FROM PUBLIC;


--
-- Name: FUNCTION _reject_stale_claim(); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._reject_stale_claim() FROM PUBLIC;


--
-- Name: FUNCTION _replace_value(operation_id uuid, nonce uuid, final_status integer, header_lines text, final_body bytea, ttl interval, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._replace_value(operation_id uuid, nonce uuid, final_status integer, header_lines text, final_body bytea, ttl interval, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea) FROM PUBLIC;


--
-- Name: FUNCTION _report_unknown(namespace text, batch_size integer); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._report_unknown(namespace text, batch_size integer) FROM PUBLIC;


--
-- Name: FUNCTION _require_outcome(); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._require_outcome() FROM PUBLIC;


--
-- Name: FUNCTION _reserve(id uuid, fingerprint bytea, namespace text, idle_timeout interval); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._reserve(id uuid, fingerprint bytea, namespace text, idle_timeout interval) FROM PUBLIC;


--
-- Name: FUNCTION _resume(operation_id uuid, fingerprint bytea, lease interval, token uuid, retry_window interval, OUT result text, OUT claim text, OUT first_token uuid); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._resume(operation_id uuid, fingerprint bytea, lease interval, token uuid, retry_window interval, OUT result text, OUT claim text, OUT first_token uuid) FROM PUBLIC;


--
-- Name: FUNCTION _schema_version(); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._schema_version() FROM PUBLIC;


--
-- Name: FUNCTION _stats(namespace text, OUT open_claims bigint, OUT oldest_claim_age_seconds double precision, OUT completed_records bigint, OUT size_bytes bigint, OUT sweep_lag_seconds double precision, OUT unknown_records bigint, OUT failed_records bigint); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._stats(namespace text, OUT open_claims bigint, OUT oldest_claim_age_seconds double precision, OUT completed_records bigint, OUT size_bytes bigint, OUT sweep_lag_seconds double precision, OUT unknown_records bigint, OUT failed_records bigint) FROM PUBLIC;


--
-- Name: FUNCTION _sweep_steps(batch_size integer, at timestamp with time zone); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._sweep_steps(batch_size integer, at timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION _take_free_key(id uuid, replaced oncekey.idempotency_keys, namespace text, scope text, key text, fingerprint bytea, recipe text, ttl interval, route text, method text, path text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._take_free_key(id uuid, replaced oncekey.idempotency_keys, namespace text, scope text, key text, fingerprint bytea, recipe text, ttl interval, route text, method text, path text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval) FROM PUBLIC;


--
-- Name: FUNCTION _without_index(condition boolean); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._without_index(condition boolean) FROM PUBLIC;


--
-- Name: FUNCTION claim(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval, resumable boolean, OUT result text, OUT claim text, OUT operation_id uuid, OUT status integer, OUT headers jsonb, OUT body bytea, OUT claim_age_seconds double precision, OUT lease_left_seconds double precision, OUT first_token uuid); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.claim(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval, resumable boolean, OUT result text, OUT claim text, OUT operation_id uuid, OUT status integer, OUT headers jsonb, OUT body bytea, OUT claim_age_seconds double precision, OUT lease_left_seconds double precision, OUT first_token uuid) FROM PUBLIC;


--
-- Name: FUNCTION complete(claim text, status integer, headers jsonb, body bytea, allow_empty boolean); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.complete(claim text, status integer, headers jsonb, body bytea, allow_empty boolean) FROM PUBLIC;


--
-- Name: FUNCTION complete_text(claim text, status integer, headers jsonb, body text, allow_empty boolean); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.complete_text(claim text, status integer, headers jsonb, body text, allow_empty boolean) FROM PUBLIC;


--
-- Name: FUNCTION confirm(); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.confirm() FROM PUBLIC;


--
-- Name: FUNCTION finish(claim text, outcome text, status integer, headers jsonb, body bytea, cause text); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.finish(claim text, outcome text, status integer, headers jsonb, body bytea, cause text) FROM PUBLIC;


--
-- Name: FUNCTION list_unknown(namespace text, max_rows integer, after bigint, include_errors boolean); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.list_unknown(namespace text, max_rows integer, after bigint, include_errors boolean) FROM PUBLIC;


--
-- Name: FUNCTION release(claim text); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.release(claim text) FROM PUBLIC;


--
-- Name: FUNCTION resolve(operation_id uuid, claim_no bigint, outcome text, reason text, operator_name text, status integer, headers jsonb, body bytea, namespace text, recorded_at timestamp with time zone); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.resolve(operation_id uuid, claim_no bigint, outcome text, reason text, operator_name text, status integer, headers jsonb, body bytea, namespace text, recorded_at timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION sweep(batch_size integer); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.sweep(batch_size integer) FROM PUBLIC;


--
-- PostgreSQL database dump complete
--

\unrestrict tBQvx8osAnrsxvhtZBH3MgBPXjPCshOKowUQVGPqP77PvMzPCda8ZcjY23nUvAp

