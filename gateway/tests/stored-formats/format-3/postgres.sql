--
-- PostgreSQL database dump
--

\restrict K8rMxtugPC6thFtN3o6dtP25g8XXuUDGYKfU6gkiWmgJNyRlCTwFWDIbBirg4h0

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
-- Name: _claim_or_replay(text, text, bytea, interval, text, text, text, text, text, interval, interval, uuid, interval); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._claim_or_replay(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval) RETURNS bytea
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
    id pg_catalog.uuid := oncekey._operation_id(namespace, scope, key);
    response pg_catalog.bytea;
    is_claimed boolean;
BEGIN
    -- First ask only whether there is a record. A new key would otherwise pay for the expressions of a replay.
    PERFORM FROM oncekey.idempotency_keys AS k WHERE k.id = id;
    IF FOUND THEN
        -- A body that was not stored is null, and so is left to `claim`.
        SELECT k.response_head || k.response_body INTO response
        FROM oncekey.idempotency_keys AS k
        WHERE k.id = id
            AND k.fingerprint = fingerprint
            AND oncekey._effective_state(k, statement_timestamp()) = 'completed'
            AND current_setting('synchronous_standby_names') = '';
        RETURN coalesce(response, '');
    END IF;

    IF current_setting('transaction_isolation') <> 'read committed' THEN
        RETURN '';
    ELSIF oncekey._invalid_claim_argument(
        scope, key, fingerprint, ttl, namespace, route, method, path,
        'v3', idle_timeout, lease, token, unknown_ttl, resumable => false
    ) IS NOT NULL THEN
        RETURN '';
    END IF;

    is_claimed := oncekey._insert_claim(
        id, NULL::oncekey.idempotency_keys, namespace, scope, key, fingerprint, recipe, ttl,
        route, method, path, idle_timeout, lease, token, unknown_ttl
    );
    RETURN CASE WHEN is_claimed THEN boolsend(true) ELSE '' END;
END
$$;


ALTER FUNCTION oncekey._claim_or_replay(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval) OWNER TO postgres;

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
        ignored := oncekey._announce_claim(namespace, now());
        RETURN boolsend(true);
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
    PERFORM FROM oncekey.idempotency_keys AS k WHERE k.id = id AND k.token = token AND k.state = outcome;
    IF NOT FOUND THEN
        RETURN false;
    END IF;

    -- Make this commit wait for the standbys. The earlier one was not acknowledged, so they may lack its outcome, and a
    -- failover would then undo what we report as recorded.
    PERFORM oncekey.confirm();
    RETURN true;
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
42084474-97ab-8541-b302-00487cf31b00	1	2024-01-01 00:00:01.047214+00	2024-01-01 00:00:01.047214+00	2024-01-01 00:10:31.047214+00	2024-01-01 00:00:01.051328+00	2024-01-03 00:00:01.051328+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x3bc144c7b4e0a30d33bd940beb1371d6	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	failed	\\xca7d2ccde55c64904a1f9f2daa11ad63d45e9590a9b9f93ed422993b70040e8f	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/orders	\N	\\x31203432392073746f7265640a782d73657269616c3a310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226661696c6564222c2273636f7065223a226163632d31222c2273657269616c223a317d	\N	\N
64796f64-4ed7-89db-9b22-c3f9ab7c787c	2	2024-01-01 00:00:01.052586+00	2024-01-01 00:00:01.052586+00	2024-01-01 00:10:31.052586+00	2024-01-01 00:00:01.056655+00	2024-01-31 00:00:01.056655+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\xdaec6b06a374d9017f8c93278880159e	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	unknown	\\xca7d2ccde55c64904a1f9f2daa11ad63d45e9590a9b9f93ed422993b70040e8f	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
273fd428-81ce-87a8-9baf-339aef04309a	3	2024-01-01 00:00:01.058105+00	2024-01-01 00:00:01.058105+00	2024-01-01 00:10:31.058105+00	2024-01-01 00:00:01.060233+00	2024-01-03 00:00:01.060233+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6f6cebbeeed446b943f67e839f45859d	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	too-large	\\xca7d2ccde55c64904a1f9f2daa11ad63d45e9590a9b9f93ed422993b70040e8f	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/orders	\N	\\x3120323031206e6f742d73746f7265640a782d73657269616c3a330a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\N	\N	\N
6feccad7-becc-884d-9633-16c83401a462	4	2024-01-01 00:00:01.061421+00	2024-01-01 00:00:01.061421+00	2024-01-01 00:10:31.061421+00	2024-01-01 00:00:01.063525+00	2024-01-03 00:00:01.063525+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x1f865d133bfe215b17a4744162289dbc	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	json	\\xca7d2ccde55c64904a1f9f2daa11ad63d45e9590a9b9f93ed422993b70040e8f	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a347d	\N	\N
6c8eae25-c603-80de-bdf7-468a2a923bb0	5	2024-01-01 00:00:01.064598+00	2024-01-01 00:00:01.064598+00	2024-01-01 00:10:31.064598+00	2024-01-01 00:00:01.066632+00	2024-01-03 00:00:01.066632+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x4c9b5660af6c86409efff7ffa97450d8	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	server-error	\\xca7d2ccde55c64904a1f9f2daa11ad63d45e9590a9b9f93ed422993b70040e8f	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/orders	\N	\\x31203530302073746f7265640a782d73657269616c3a350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365727665722d6572726f72222c2273636f7065223a226163632d31222c2273657269616c223a357d	\N	\N
1f537646-7988-83e0-a935-80fb9643c075	6	2024-01-01 00:00:01.067538+00	2024-01-01 00:00:01.067538+00	2024-01-01 00:10:31.067538+00	2024-01-01 00:00:01.069372+00	2024-01-03 00:00:01.069372+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x863b04f94207e69b68ee60a241f5ebc7	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	binary	\\xca7d2ccde55c64904a1f9f2daa11ad63d45e9590a9b9f93ed422993b70040e8f	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a360a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\\x000000060405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c	\N	\N
b790a84f-5c4a-868f-8242-8a8b91fce074	7	2024-01-01 00:00:01.07019+00	2024-01-01 00:00:01.07019+00	2024-01-01 00:10:31.07019+00	2024-01-01 00:00:01.072108+00	2024-01-03 00:00:01.072108+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb9998943089862ab2238da50e6ab70d7	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	empty	\\xca7d2ccde55c64904a1f9f2daa11ad63d45e9590a9b9f93ed422993b70040e8f	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a370a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
7b378bb9-6b20-82b3-8aa5-e94de05c085d	8	2024-01-01 00:00:01.072918+00	2024-01-01 00:00:01.072918+00	2024-01-01 00:10:31.072918+00	2024-01-01 00:00:01.074771+00	2024-01-03 00:00:01.074771+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\x4fc15027df5e5535030efb0a8741b1ba	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	no-content	\\xca7d2ccde55c64904a1f9f2daa11ad63d45e9590a9b9f93ed422993b70040e8f	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/orders	\N	\\x31203230342073746f7265640a782d73657269616c3a380a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
c125ca7b-43c6-84c1-8cfb-813fe062b4d8	9	2024-01-01 00:00:01.075616+00	2024-01-01 00:00:01.075616+00	2024-01-01 00:10:31.075616+00	2024-01-01 00:00:01.077567+00	2024-01-03 00:00:01.077567+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9cf62c50f33e64c87a8648ec940d9850	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	repeated-headers	\\xca7d2ccde55c64904a1f9f2daa11ad63d45e9590a9b9f93ed422993b70040e8f	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e3b207469746c653dc3a90a782d656d7074793a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a2272657065617465642d68656164657273222c2273636f7065223a226163632d31222c2273657269616c223a397d	\N	\N
ed12a203-18a0-8375-b4ab-62110e796045	10	2024-01-01 00:00:01.078494+00	2024-01-01 00:00:01.078494+00	2024-01-01 00:10:31.078494+00	2024-01-01 00:00:01.080526+00	2024-01-03 00:00:01.080526+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x64649c64808f0d5b0a056524c13e1f1d	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	trailers	\\xca7d2ccde55c64904a1f9f2daa11ad63d45e9590a9b9f93ed422993b70040e8f	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/orders	\N	\\x32203230312073746f7265640a782d73657269616c3a31300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a782d636865636b73756d3a310a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261696c657273222c2273636f7065223a226163632d31222c2273657269616c223a31307d	\N	\N
c8de5694-4fbf-8226-bd30-43f634e1dc13	11	2024-01-01 00:00:01.081611+00	2024-01-01 00:00:01.081611+00	2024-01-01 00:10:31.081611+00	2024-01-01 00:00:01.084287+00	2024-01-03 00:00:01.084287+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc9a566a78412b9dd864314efeaf60f51	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	traced	\\xca7d2ccde55c64904a1f9f2daa11ad63d45e9590a9b9f93ed422993b70040e8f	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/orders	\N	\\x33203230312073746f7265642031313131313131313131313131313131313131313131313131313131313131312d373232393166373063316332333631620a782d73657269616c3a31310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261636564222c2273636f7065223a226163632d31222c2273657269616c223a31317d	\N	\N
c9fa99c0-44ab-8692-9215-5916178d7f58	12	2024-01-01 00:00:01.085309+00	2024-01-01 00:00:01.085309+00	2024-01-01 00:10:31.085309+00	2024-01-01 00:00:01.087349+00	2024-01-03 00:00:01.087349+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9080aa7c39725a6ce8af3e841a855c4d	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	compressed	\\xca7d2ccde55c64904a1f9f2daa11ad63d45e9590a9b9f93ed422993b70040e8f	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31320a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a636f6e74656e742d656e636f64696e673a677a69700a0a	\\x1f8b08000000000000ff15cc310e80201044d1ab6ca646b36aa59de7100b4c88858889b015e1ee2ce5bc647e417a041b61b7c2ec5718827b3f8959711a67f68b4a7677d27d4409c150fec51b2ab89406ee871eb011f5ac0d31f0bcf550000000	\N	\N
be231067-70e1-848a-a988-cb1790595043	13	2024-01-01 00:00:01.088415+00	2024-01-01 00:00:01.088415+00	2024-01-01 00:10:31.088415+00	2024-01-01 00:00:01.090612+00	2024-01-03 00:00:01.090612+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa18fdf1ccf75304b402be9ca54bd22c8	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	query	\\x5212330e4b390848971ecee131ab6a93038b79dec21a38d42288036d7526aba0	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/Orders/	\N	\\x31203230312073746f7265640a782d73657269616c3a31330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227175657279222c2273636f7065223a226163632d31222c2273657269616c223a31337d	\N	\N
f8912922-df75-8b06-828d-a91a193c9969	14	2024-01-01 00:00:01.091687+00	2024-01-01 00:00:01.091687+00	2024-01-01 00:10:31.091687+00	2024-01-01 00:00:01.093862+00	2024-01-03 00:00:01.093862+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7ac4bfddc69aa2a0d745fc59dc3b4b1c	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	form	\\x8dd05318d9ed88c07b6d3b5800bfe33f14b65b77b863ffe491ec8230a5f122fa	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31347d	\N	\N
eae8e5eb-1e45-822c-b5e1-75ed797e9a7a	15	2024-01-01 00:00:01.094973+00	2024-01-01 00:00:01.094973+00	2024-01-01 00:10:31.094973+00	2024-01-01 00:00:01.097205+00	2024-01-03 00:00:01.097205+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd5b02b3ce6a9df444df1063efcf0ffb0	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	multipart	\\xfedacd4ef6a07d4a87311ef18deb51b18c613a70db8276450c9aa16f670d94b1	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d756c746970617274222c2273636f7065223a226163632d31222c2273657269616c223a31357d	\N	\N
46224a5f-0c54-8453-a9a3-bee8b2d0f368	16	2024-01-01 00:00:01.098231+00	2024-01-01 00:00:01.098231+00	2024-01-01 00:10:31.098231+00	2024-01-01 00:00:01.100406+00	2024-01-03 00:00:01.100406+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x478b9ce80471ca3195c4784bdee87982	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	invalid-json	\\xab12f468b0967c6729974a6aeedee24f51e4d46ae61c0b20b3273d65248bb06d	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31360a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22696e76616c69642d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31367d	\N	\N
4c5865a2-75f2-80b1-9b34-f4e9b1b086ef	17	2024-01-01 00:00:01.101402+00	2024-01-01 00:00:01.101402+00	2024-01-01 00:10:31.101402+00	2024-01-01 00:00:01.102505+00	2024-01-03 00:00:01.102505+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf679800c6eab92abd7d0984e57ea57a3	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	method-override	\\x9313c6a21faff18d4b4b961097616c37dc43ed55e0e5b4e4119cc7036133854f	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d6574686f642d6f76657272696465222c2273636f7065223a226163632d31222c2273657269616c223a31377d	\N	\N
d0156199-2a5d-86a6-ac98-6a2d01eaeb54	18	2024-01-01 00:00:01.103385+00	2024-01-01 00:00:01.103385+00	2024-01-01 00:10:31.103385+00	2024-01-01 00:00:01.10547+00	2024-01-03 00:00:01.10547+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0d87d5b2b458202d1746e85384788e4d	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	recipe-json	\\x5a32461e63b07ced0aa461a62f2d9ea8cc515d385f70f591542d2e88131a4f2a	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+,x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31387d	\N	\N
243bcd39-0784-8cde-89ed-89016dc2fc12	19	2024-01-01 00:00:01.106361+00	2024-01-01 00:00:01.106361+00	2024-01-01 00:10:31.106361+00	2024-01-01 00:00:01.108394+00	2024-01-03 00:00:01.108394+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2ebe32976d2f6df972668092d50a59f3	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	recipe-form	\\xf55405f466ce0aa03508f1466bbfcde25e23e96172e6303230cb156a809c04ed	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+,x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31397d	\N	\N
a22b24fe-4c06-86a1-9ba2-a02fb679dcab	20	2024-01-01 00:00:01.109265+00	2024-01-01 00:00:01.109265+00	2024-01-01 00:10:31.109265+00	2024-01-01 00:00:01.117322+00	2024-01-03 00:00:01.117322+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd6bf2be2d9b280baf8086269d1eeb7e3	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	undotted	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22756e646f74746564222c2273636f7065223a226163632d31222c2273657269616c223a32307d	\N	\N
ae5ab8fe-98ca-8e30-9ef2-aa45d28fb611	21	2024-01-01 00:00:01.118953+00	2024-01-01 00:00:01.118953+00	2024-01-01 00:10:31.118953+00	2024-01-01 00:00:01.121365+00	2024-01-03 00:00:01.121365+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa5a790a94567912bb326acd3d765fe04	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	undotted-and-dotted	\\x99af6ad69c5de290ec5fb5b89611fb6486e106d477980b1c07a00f4d94017415	v3 headers=host+7dff6b38e700624e8afdcd33c7a9c7ca,host3+8456bda483332e6b050327d3a16d98eb	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22756e646f747465642d616e642d646f74746564222c2273636f7065223a226163632d31222c2273657269616c223a32317d	\N	\N
1677ccbd-d3ab-86d9-a154-6e51cd1a78d7	22	2024-01-01 00:00:01.12254+00	2024-01-01 00:00:01.12254+00	2024-01-01 00:10:31.12254+00	2024-01-01 00:00:01.124742+00	2024-01-03 00:00:01.124742+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x23e2e11e18d8a4a235f2dee6d2d0cf4d	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	forwarded	\\x97f9e67533a1ca8352cf84490cb15e32eac0dffa73cc1a0d008cb8f24876043b	v3 headers=host+6cbbade4f8e4b609bdbd20a4ec2fdff2,host3+066ddcb87360f3ca3f6b536ea6b287be	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32320a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f72776172646564222c2273636f7065223a226163632d31222c2273657269616c223a32327d	\N	\N
ffd8254e-2f5d-8b56-91c4-a1a512a35d77	23	2024-01-01 00:00:01.125856+00	2024-01-01 00:00:01.125856+00	2024-01-01 00:10:31.125856+00	2024-01-01 00:00:01.12818+00	2024-01-03 00:00:01.12818+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x77f6fabd81aaa295911961260f81cb20	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	address-and-forwarded	\\x7a85c37cfbc8795d283231ce7f7a2a95a419cf7f79313ff39c50372399839c9a	v3 headers=host3+561404b87cf3ab0422bc96915b763c1e	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22616464726573732d616e642d666f72776172646564222c2273636f7065223a226163632d31222c2273657269616c223a32337d	\N	\N
c96f6806-a1ed-8385-bfa3-5001610efd44	24	2024-01-01 00:00:01.129312+00	2024-01-01 00:00:01.129312+00	2024-01-01 00:10:31.129312+00	2024-01-01 00:00:01.131484+00	2024-01-03 00:00:01.131484+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x94021adf8f460cfbbddc1316f9fd36b6	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	quoted,"key"	\\xca7d2ccde55c64904a1f9f2daa11ad63d45e9590a9b9f93ed422993b70040e8f	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a225c2271756f7465642c5c5c5c226b65795c5c5c225c22222c2273636f7065223a226163632d31222c2273657269616c223a32347d	\N	\N
6b35e308-75f2-86fd-8d9d-ed42ed651859	25	2024-01-01 00:00:01.132497+00	2024-01-01 00:00:01.132497+00	2024-01-01 00:10:31.132497+00	2024-01-01 00:00:01.134653+00	2024-01-03 00:00:01.134653+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x553f0ecd93e0701059cec33a42980d41	\\x2edf418a0cf8f652750957715f61210f	default	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x3bec161de90e316a177a23c82fd9b8e09f5d3577fa40a51ba44d259c6c095da7	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/composite	POST	/composite	\N	\\x31203230312073746f7265640a782d73657269616c3a32350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6d706f73697465222c2273636f7065223a226163632d31222c2273657269616c223a32357d	\N	\N
86f89f70-fcad-89c7-8569-d0c5c87ea4a5	26	2024-01-01 00:00:01.135664+00	2024-01-01 00:00:01.135664+00	2024-01-01 00:10:31.135664+00	2024-01-01 00:00:01.13771+00	2024-02-15 00:00:01.13771+00	630000000	3888000000000	2592000000000	\N	1	201	f	completed	\\x586fb8c205e2e8e46f53d123be82a861	\\x2edf418a0cf8f652750957715f61210f	default	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\xbe28df05fd7770ce83f7f893e7228cf74e831da0bf1f7ca28bec5a35967536b6	v3-no-payload headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/webhook	POST	/Webhook/	\N	\\x31203230312073746f7265640a782d73657269616c3a32360a7669613a312e31206f6e63656b65790a6f6e63656b65792d726571756573742d6469676573743a343039393363363339666662356631336130613265663563393363393635663130623430356632623837613337393237323338316461326462633135386466610a0a	\\x	\N	\N
1497765b-864d-8055-a793-06c64d2049c4	27	2024-01-01 00:00:01.138745+00	2024-01-01 00:00:01.138745+00	2024-01-01 00:10:31.138745+00	2024-01-01 00:00:01.140835+00	2024-01-03 00:00:01.140835+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xed950bd7a562d1e3ea120aa407729fb5	\\x2edf418a0cf8f652750957715f61210f	default	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x9c481d00c7cd5b64f373dd8f51c87158d10b2006ff41f96caab022d39b25ede3	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22617574686f72697a6174696f6e222c2273636f7065223a22222c2273657269616c223a32377d	\N	\N
405cdef4-54e9-8d74-84fb-b72b36f835b0	28	2024-01-01 00:00:01.141851+00	2024-01-01 00:00:01.141851+00	2024-01-01 00:10:31.141851+00	2024-01-01 00:00:01.143866+00	2024-01-03 00:00:01.143866+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2a93ac6d3b29ea305fdae77c7a215969	\\x2edf418a0cf8f652750957715f61210f	default	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x9c481d00c7cd5b64f373dd8f51c87158d10b2006ff41f96caab022d39b25ede3	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6f6b6965222c2273636f7065223a22222c2273657269616c223a32387d	\N	\N
1e16e6de-b62a-8a06-ae5f-f6f639a41c1f	29	2024-01-01 00:00:01.1448+00	2024-01-01 00:00:01.1448+00	2024-01-01 00:10:31.1448+00	2024-01-01 00:00:01.146907+00	2024-01-03 00:00:01.146907+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6cbe2a396368f29b88353be9c57ec275	\\x2edf418a0cf8f652750957715f61210f	default	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x9c481d00c7cd5b64f373dd8f51c87158d10b2006ff41f96caab022d39b25ede3	v3 headers=host+b759d973e46ce638f9258aa8140500d2,host3+	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365637265742d686561646572222c2273636f7065223a22222c2273657269616c223a32397d	\N	\N
d7a8aff7-554f-8854-8458-0939cdff4f0a	30	2024-01-01 00:00:01.311767+00	2024-01-01 00:00:01.311767+00	2024-01-01 00:10:31.311767+00	2024-01-01 00:00:01.315755+00	2024-01-03 00:00:01.315755+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\xe24cdfb2b87d278bfc369f094183a355	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	failed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1273834bb677f6901321d5cef18fbcf7a050cac10f0014143538db25575d4bb39df5fab578a01a33e508f692642ef461b49771714ef7f7d1ff5cf7ae3f5d88882197f68a3556ea4989b0ef1166908bdb62dcd9c58a33f82032d0989391c3d674465c0a91ef3defec2bbb433eb84a9c8a019cb758426f840dca920589d959646ec0a8e0b816257bb2c	/orders	POST	/orders	\N	\\x3420343239207365616c65640a0a	\\x01e5299fea6bf8c1275bfcd984d4bc148d8f99f49cf1aad3571bd98d13b7db8a523f93f4d7c76909a41b408073f397914955052636ef8d20052c04f34cc9ae7c3c854621b7ea019885cc59f1e58119bac2ef15879f0b60ba1f1b5262b9eda3da91b3d17424620887158be6786dbdfc24ba59bbb4285e5d925e5017e884d8c3763360945f9867f5809fe5d3cc370322bbd3e888f7c77d7c8a549e47aa5b0c0f08b55d7c996dc0af9f2741b7659358c8ebe30db6290d8e7ccdf0ea353fd500e97f1d	\N	\N
08bc744a-fff2-8102-b2eb-d951f7f32170	31	2024-01-01 00:00:01.317029+00	2024-01-01 00:00:01.317029+00	2024-01-01 00:10:31.317029+00	2024-01-01 00:00:01.320812+00	2024-01-31 00:00:01.320812+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x61820a592c7fbae4128ddff99f2a5bc8	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	unknown	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e534fea844b32bf0f161edebe87d4cbfe40b7d6333e66227f7e56eef5c2f6ad1c4c9e2031a25b968dd43d6db8b09aadeccf1803c211f77025a9e9c220b7b7367fbce62813cf0b0d345ae354a6c5dde79ecef7fc668d4208f56f407409d409f7c9979fa484b3112ac662b2d75a426bbdcbabdaae0fb92b72a696c4606034eeafda59aa5d4f50a9d	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
b5dfabd4-f905-80e4-b7a9-13f42f66c015	32	2024-01-01 00:00:01.322027+00	2024-01-01 00:00:01.322027+00	2024-01-01 00:10:31.322027+00	2024-01-01 00:00:01.323965+00	2024-01-03 00:00:01.323965+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x558f380fb8a533037b56c5298981c5b4	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	too-large	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127820f8ccfac40d490e693db0568547bcdfbc8b71980594c0bfb742b5e70323ed204588bd368cf31b2c35db9055847145f7a76271507da7080d915a7e0c6f28279900c67754a80608472493fa013c9fcb636b8c90b6aa76cd0a138ba21423694bebdb01e4b188d27d781018169f7ff1dd0459ead5ae592050598ad5809b03e25ff4b47dab9539bb6	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12706534b1a16e1dd209cfc53b2861326c0a28a3d0d7b07fe9380b6c2ac93394ec432ebad1ce1255204e2d823b600cac5338ca85b9fda140d063e2d6b800eaf6884e6ac0f82ee533f179e70a215f95f5e055ccab67a37d9d513782e65d6cca9fd927a3270927bce039c5e8ce4f762e2c055c51fe2dbf0019cef80e32b10267a47341bbd8f5d6c29de00c9ef8f	\N	\N
91f47bf5-760b-8759-9bab-ea2f10b0fa9e	33	2024-01-01 00:00:01.324817+00	2024-01-01 00:00:01.324817+00	2024-01-01 00:10:31.324817+00	2024-01-01 00:00:01.326683+00	2024-01-03 00:00:01.326683+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa67728a0702e286ac81f3ba352450260	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127a58427f7a9bb3f872025c1cc05af9b1791fde83f4cfc4e4397e7f4c238b8ca26978584976bdf7f04c58129b260d9cb74bc514528cf79da3861f36513e751c97e71f8e7d404ada125ad67f36533271738b7803522705fb6413e85fa40c2515c9ac98c4a967fb872ed617ba8b55e4418c4db0a987ef062d2072d8458a63fd06d2b69ac5bff5dcc05	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127b8104785468e6ec82f346fe61938b91e376385d0205e4a7b7a0934d6090a6fc8a066650b1b8c18f5400487b73b1f26d469196de72482f6890685d5aa7e5dfea69f812efddd5bb48a6a52c66bd82942b78e3a385c974f65662c261794760a3fe14555c062fdcd10274bd3c91bf15fdb3db0d6648a870f02c28dcc0e62c05492d63a8462bab6ec7b04f7aba288e8845ee6d8629ba6d5214aa79aa0de051f6e9a00814cc8cac02f5b52b548bada9b3614254030a4f72323	\N	\N
066acb87-45f3-80a6-b98f-27897e57e08a	34	2024-01-01 00:00:01.327514+00	2024-01-01 00:00:01.327514+00	2024-01-01 00:10:31.327514+00	2024-01-01 00:00:01.329419+00	2024-01-03 00:00:01.329419+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x6c9d9b74658c00bf946f1646622782ad	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	server-error	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1279e6220c72928856dc0a0e36eecd3861a9ea71127a0b2bb16eb039aad37e8cb3ce3b334e607154470d571247b67338947bfee1f862b997492b61519829c48ffab1675fee45458c4f8bfdcde3f95b61c6f131fc3348459c670ded596337e94b59100bf3e215dfc5d746672c25849deb981d1d63537015e697285e4ec0ecb7e4e1dcfc56c33b28c04	/orders	POST	/orders	\N	\\x3420353030207365616c65640a0a	\\x01e5299fea6bf8c127044076fccfd910945c185f0dad56ec2ad86a3fe7ddc57f98c0e4dbd96f7132edbfb7555173be27e291bb73a55f88e31bac4a6057d53e193ccd23671e301c69da1c9668717e2aa8226e1854ef0cccfb7eb97d7ffa00caa8086504181a2d18dbcc08b800d8dacbd41a68161344ee55403f4833953e6ad81d7d71512f35472e2d163a497e280f084064010f163a4b73758621f3ad58380f0aeda662d49439b148594ac390a11a46ad204c351fc05afaa03bb1b4ef7234634924643f1b094a4e	\N	\N
9e455e45-c860-8e44-86a5-b0c27a15a3ad	35	2024-01-01 00:00:01.330471+00	2024-01-01 00:00:01.330471+00	2024-01-01 00:10:31.330471+00	2024-01-01 00:00:01.33237+00	2024-01-03 00:00:01.33237+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfb831e1d70999a1dd62d2797b5062126	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	binary	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f5c3a3c934e38e69180e54966c212cdba469aa52493777311e5d1cf778a417d498e3a5e35f011c58442c3a3b796822847b2643cdc34ddb80ea73210c27c1add65b2553d8c914de67063d42803a44374ac207f35f8783ef2dd555ff76515c54e3397369f84391a538d505a4746c2c9351c0128674d92f2b3715c25d76a6c60b0e33f119ca5b27e0	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d3120a9b84092b35a44c8e2fe2df064fb4b919200e05c0bc5e2eabe73aace4d205ca3b725be1da964e0d389e999a633115979aae5c10a0dafa8767807bb4f01b2ba2b52f8249a782304dcdf87dfa2c05fbfd18e9046a34769fe97031c7ebdbb8352d2959cfdc74203e3f007a8a8f063acc007c742f01ccb87bbec62f4195dcfe23fb9cf49dcbb20eeb14b9ece506ab0eea7d3de9b12a70da53ce205c9fef4ee556f2cf3e2676f0dd574dcf12adad320db891e2a930f092bf3f8c04adc671e8c8988da353643433d99a6c41516adef58e79599805891da29c686546969d8451f0017774b9eefbd4b230829f5ab9ff2190c357e16929400029d4fbbd6f974c91dc60c397ca976835939389df557a7cca4a73db63f5266897a6e5e8374867a0e97bfa9511b6fe308d5a63777c3661743bb4584963b94f02aef6e512de4e8e10050e1e507427bed7c88dabba7f596c0c9d9119f3010b9d080c366baef8c546d7edc2a2bce28b4cc8f482582bd74867e43925ebeb02dd7063108614c90ed956e593d745d24add76eca6d037dbd7e2151202a58da15aa005f2cbffc49c43bfdf93f30e14ea2fb07cdf99cb61b2b1bcb68069b36dcd26	\N	\N
de9d186b-a74c-8e9a-87c1-0c1f7be30259	36	2024-01-01 00:00:01.333164+00	2024-01-01 00:00:01.333164+00	2024-01-01 00:10:31.333164+00	2024-01-01 00:00:01.334887+00	2024-01-03 00:00:01.334887+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x1d175f4c44f7907950d5f09dd512ff0d	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	empty	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1273d4a42ff0f522e1bef63694b1e6b82474958f676596dba49bf00b25e0084cade4f2ef0af2336b5f95627324515b8ea7d5fba62de1ac87f0d02bb3b41d1e930cb559dfc6ac5cd2e9f0cd7ec1b4b165d612a59df40ae17cfdcd0366533c83a70a9f1adb2f2d6d2542fa37a8988b4a28914d09c05686165276a621959c30c615014becab10067776e	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1272893f55cf071d5b58d0137ee7facf05fb3e50d17127023bc0c80a6a25d4094822ba0012ca575ff4ac6339cbc8707773e2fdfc7a2b3690eb86f011a4f6604925c9d94ef73db383f814729a00d0d58f5b0b39776b3a5383c67c8846d93af53bd37ea	\N	\N
c67ce43d-117e-8c70-8844-db15a81e76c0	37	2024-01-01 00:00:01.335648+00	2024-01-01 00:00:01.335648+00	2024-01-01 00:10:31.335648+00	2024-01-01 00:00:01.337438+00	2024-01-03 00:00:01.337438+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xb5b2084959e86ee3262124f551f24ee2	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	no-content	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12746b3b61adaabee80ddb1e5e07af562f6794f6f92f95aa762066185c9049ec5f8880ac235495910523028a18021cf1aba33cdc27594278bda9cee07d02b4054f0b5b9a6496b3f3d5f2239fadadfb0194b59a1326f8758b1f853c3bfb8c087676b56c4f3853504fc6aa9f9ff9c83b5f4eb968fcbd9f0e8d57683c7e9dcec5961d0293b4a8fd3ed6d	/orders	POST	/orders	\N	\\x3420323034207365616c65640a0a	\\x01e5299fea6bf8c12781010d02c52719249307905dd4b0db58ef01234c55e38c58027cb26cfaf508621aa77e077974ec4087a707267e693b2d4ab08a71abcb5d9d28c82903f0dc23808b7e659a8ad0d039dcd24c8a17974e322dd932dbfc90817b30cff4746e5e112788	\N	\N
568526bd-7da4-877d-8881-183b3ebe276d	38	2024-01-01 00:00:01.338332+00	2024-01-01 00:00:01.338332+00	2024-01-01 00:10:31.338332+00	2024-01-01 00:00:01.340275+00	2024-01-03 00:00:01.340275+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x12f5eb25417fb97756d6a7ada38950e4	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	repeated-headers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127a663a3a37d9e2ffc52e32b1a2e019768e4b8d6a1cc56f825b70274204366bb8b2174ba1b64665986bb7d2e60abb0f3ea48cef48ddf773f73c6fa1bfb85c9b8093064b4459fd5e3d665fc848d7a834a0266cf5c4ac35327a2c50b1cc438cf10b2d3b5e27e9408adb144b1442d3e667e536ac53332ee5d652c1dcac18558b953e5fa9ec62f8ac792	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278909f8692602f393c228223bb3f03b2a27a26ff3e8137c7bf40f451d4e492907214d4ca35777bf4532af4e95fb0ad4316b13694c796090b912d2d861672533a12b2153076836b5f27ceb747d6c673a7677867af04e0bd8d5b76e627cd0651213eb4cb1170ba0f4fb95011c959502a946641959f23798fbfc6c5b0f37df585cb16ffb9a774e05db0b1f2a858d2977bbe661ad269111cd29179ffcb1de0a7bd0f6a07cc85f2de25a240196f5cd341edbbe2c47205deeaba84e3c3fb520da7b79ac183412c1f68ea8fd94f5bdf94763451d8ff650848c7c63082609f327bab073fad45dcac2ed92483e23	\N	\N
325c14f7-1f12-84d6-aa0b-d6e7631dad04	39	2024-01-01 00:00:01.341227+00	2024-01-01 00:00:01.341227+00	2024-01-01 00:10:31.341227+00	2024-01-01 00:00:01.343165+00	2024-01-03 00:00:01.343165+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7885aeb9a0ac97cbf843d1f5a8b97209	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	trailers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1274c6ff2c3b8517a9ad61178b30cb334b2d70457714814e858b1bc1f294069c6d009f0f68abbca9364b54902e55209e6058e6c47ae5a89bb2817e4b8eeb2c5c3dfcdafc55f23d3a3b809c263330069372c3d148b97f3a78417b1f0f39afe370b69a30f0e32363deb07d7fc7f4d30c4c8718c826390be3e128a6ba5f670ae4e697ebf59fc89bab3db	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127b1beceb2b36a99f1147b28b9f8cffe179f535b4a25ff4998ee49bb78adf86d90010d9312f2b49a609de199b57deb8cc375645406d8483ec97620793f26faf217b90dda1ee194c613d2c6b80c32112ebc0bb0753167c8b53ec8b3f376c561fc0c9c8b0453eceefe416cb8c78ca3af62e0e0014b0164f0350a2e9b1acaae70976c6c17e32bbb04b5032c4a9d82c999a2f18a4e51a6057c559d7781a4e9241b42e0b5d97db4c8609244b5a65a338d7ee4d30c16d52dc18835d56f79be3825906e0794c0acfc481484db60ca	\N	\N
3778ec08-95cc-8c2f-99bb-91a2246cfbd1	40	2024-01-01 00:00:01.344079+00	2024-01-01 00:00:01.344079+00	2024-01-01 00:10:31.344079+00	2024-01-01 00:00:01.345935+00	2024-01-03 00:00:01.345935+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa6abd99a6affd505f94ca00182943c69	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	traced	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127bccfe34d1725fb9f51fc6e0d53dfb0bb7e80a648c70be16bba0af685974d6dd0107de52f24d1aa9646ff0f1e4bd6a76253374c0f1393a3f0c69cb689c43101ba0f28043394a6be96d9b4091ff1e060ebeb854a9c670f8fcb2012c26f57cd25d8212725c91a7fa7ecea80c6539330a62bc0a9d6302090681fd08f69e4bfa9c5061ad6e4af637cef	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127eff58bb9743a4fa822f9c9d3703bbac712b73ecee7696b0d96b3aae24e14243827b16859be2d1d440faab7af742b598380caa79807972dd4b070dabc1baf7301b6c010690b35899bdd2dd8a2407af3996757021252400129b0657c1a2bb13c1814da4b395ba16ad6ac5a50bafa624aba77e931de761a721f8eeed199280d498283986e600a427d8fe21bfceee6a88351889d905359a4874b20fd1ffe5e2a297186006ee895ace545fb756d0830cd957900edb78213c406a649d112a6b47c44d2b5e6f5ab60a5fe5a3f360b33b5996f29050c70382429b558e120634e7c168156e0a9b2524917cd8529a00c4783	\N	\N
80e756c7-3495-896a-9253-d663b76e64c4	41	2024-01-01 00:00:01.346897+00	2024-01-01 00:00:01.346897+00	2024-01-01 00:10:31.346897+00	2024-01-01 00:00:01.348713+00	2024-01-03 00:00:01.348713+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xedfa313d6e67d6aa705f40415ac2d176	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	compressed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127fcc0cb70cc72077dc49de5c0a090248a9337d0199e3f8e9f503cab38b6800561142832e942866ed34eac70ae6863215e66cfd71b13f94c9bf44cd0c09bf78514820e182029039642c25d73f8084e5dcae1eb9e2aecf14cc13d1677a71f315c8860488f982ad60b8f76bf97b6db3eb22294c48d1e4f53aebdaf91c5c2f72ab19d1665284b613e5c	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1273b4d8549e006f2af1380ae3f79798b9f7482ede1734fd5a4e52fe6de0ee4709017773e4489c37022911f27931c5917296012590dac7314a0d378c8dbb0e4bc3260ea184fa2b4341bcd466bf6a911da53c342c7295c35125b91dc6a68cc9cfbf60c968a2fb08f1422512c5adbe9965446bec71d081dfd967aacb45959752468dccc08d4754ec5b25979845b6ab9702554c4f5cc752a6bf13cc34fc5e38dd9c0846a1aff12bfdd0fcb3f603f9dcbfeeff972c10c439725d6b6d27529cd36feaf647013f62d61339d31558697c2068913f03a5c318801a38570f24cbf1326b0d96caae42053d46a43a085c783329479c25bcc1e6b46ac688a5090178fdb8d16	\N	\N
4b941da2-52be-80e9-a0ce-6d1758317ba1	42	2024-01-01 00:00:01.349577+00	2024-01-01 00:00:01.349577+00	2024-01-01 00:10:31.349577+00	2024-01-01 00:00:01.351603+00	2024-01-03 00:00:01.351603+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe7b58e8e149dc623a1d660565e75cd61	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	query	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127bcb287ec5901a1e66cd5fa4a69b3a482779113a62dc562aae6709e92bec55535da24f3047690ea0340a0c1c7b102d946f0a0ebe6978a61b3fb04071c323d5f3c3d4caaa2e2d0d1d9f79327c5440f6306a81a53593fe50f5e6a2032958282803b5ce9505fb352103acfd4500da766e7761f295ad53292cc106d1e9f484080132bd768430b8d94e5	/orders	POST	/Orders/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127e7ab19fd8428e35fb942ebfc1492fc36d85e7f17209a3951c1a421f9692cb70449561126e1b660286c5394e0fe75dad0123390d02a37e76823028e570fc852b6c7b22010045199c074a95d0d318a275a45f9b174676b8d99bd316efb5c6ac464affadf6500b6fa44dba0ac9a61b028a4d7da8dd88b654d7606b84dac6e0173491384be18aca2e55b295dd2789ece1a49433c9c9e327fdcc6c04ab7456f51b440aa0d0028d40f85916f02cf66b18ff6fd526d197f0c5fa45857	\N	\N
c711e0af-ba27-8cfb-a477-dc06dad4b287	43	2024-01-01 00:00:01.352852+00	2024-01-01 00:00:01.352852+00	2024-01-01 00:10:31.352852+00	2024-01-01 00:00:01.355041+00	2024-01-03 00:00:01.355041+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7d1c533dbec0b6b98657019ceed474ba	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e445e54f0a8343d28d7719ed0b784db8309b7afa6ac7e6d0851991cdfcf9ea83971dbeefaccfa154670e55ec436877b193bde0102f011aaedc69ef40034ad33f4a0d6809b8d79496c38a394dc058df0ac7ccdbe7a9775f0c6a3e141ae0df4094cbd69c9c01030144622e07658abf2ad8201efb8553f07ebf85ce7df5f853bc1ba3376d37b813ab	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127a07440abd1d308857af0456f715fa7a6387f1c3fff817e95896e4b5e64a96f87133f10ba621dffc5453cb0ac5d3c11e94bbe7e7b61e81d34abc802091be257ec807da8fb0da86ae96eefa4ca8f13d982181f8ed54a9714c8fbe9249435f7de250e5583f7b75870e444747ba3c8dc334987a4fe40653eaf39dccbc221309263e6934cbf5823129fa395a4670396a57c3a8ae2bb0013231f6b0c9ba380be6ab942f16f0f96becb796d889127e8ead7a59731bbbf62a77bb11a	\N	\N
8812a293-f421-8c65-99d3-1ad05b848c0f	44	2024-01-01 00:00:01.356127+00	2024-01-01 00:00:01.356127+00	2024-01-01 00:10:31.356127+00	2024-01-01 00:00:01.358366+00	2024-01-03 00:00:01.358366+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb24ce6af66b23e7ed964cbaef1d72ee8	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	multipart	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1270c301895397d55369ccacca7c18f7d3be27c0fcdfd1cfa5dd478c038ba57278729639c1d6bfec1b0bf529a58ae42a2ab8b6d4b646ffad59b3361f1d03fa9154b86a821ffbe2d6d4bf0af3d7c7b661f04b7e590f9f41811b6f37e6208ae77b77e0cd61d5b02954f947af4a443fdc44228f4d6b59bd2158e06946996ca65a452eacbbb3a73f74c97	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1276712cc48087fdf0ba4d8694a378fb92e924870a6852b176f8c53cf0f8e4e831680a37cf9f6a49f3ae62aa1cb073ab118ef0bc49f4bb43c5f9124116e019cd6e243177ab555389da92b57c827f176732a45c9d71202dc124f3fd54657085d554543c289e7467180a6232e33b745006e836e205e0da5613022630f7631cc88053c6121f0615caa42af9722392307e3611809ced221a79c2f3cd399c02d9131b840e110f349763b2b3ce30e2e5d2c13f0f6bc56da577d006827a8bddc013a	\N	\N
1e2aec87-9564-850a-904d-fb4cf91da49a	45	2024-01-01 00:00:01.359431+00	2024-01-01 00:00:01.359431+00	2024-01-01 00:10:31.359431+00	2024-01-01 00:00:01.361686+00	2024-01-03 00:00:01.361686+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe757758e0317aef0838fbfb7df885e69	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	invalid-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c4ec76fa4f068dff78686a9777ec4bba1d658eb68aa96a2733b38d3fcfca663b7e8ed64b54e392f7e087c5407d82c1ec5c79d953672f95ceff97f405d00dbec9bf1bb77461b38dd68d424e696cbddd15404d9f23ee1e60b09bd7548f0134417fc28883daf7f4a21bde15b1675dd52e96dd6c1316196c4f944d4aaf9799414f97929fa89e754517	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127ee7f8692f18142da1aee294bdb1064338261fecc10aa0a2ea07836625b35bad7c91fa5d8f7f784285a3c36ddfe3395535e380eb6f6029aa4387e5c4abf098106b7f13eba010a12003f3c05e25ca6bf018bd38c38689ff45fd64692960552373f0530619a82f39cafbf8141e6b8610857aa36d9e671efe069c9d6a1f6398f578360143e75ada195b26c0f0a5c0ec7ce3b67aebcccb016a094d1f5fab032163064a406687b469035e82bff20b01f9cd93af0f2b3c48570bdd5c1d8841ed088a396	\N	\N
12756b0c-5286-8590-bfd8-07be15e565ac	46	2024-01-01 00:00:01.362868+00	2024-01-01 00:00:01.362868+00	2024-01-01 00:10:31.362868+00	2024-01-01 00:00:01.365243+00	2024-01-03 00:00:01.365243+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa8e1c0b48b57a423c6964208d128608d	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	method-override	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1271f386cb2da7b88696a64e78ddce087aa6692a90462ec12b67654ac67e1cae0555635df7354cab32777d8d1f99ee4dde8a902479337f8599915599bc90c873a160802b6c88f897193ead3371105aabc5ac0cbbacc58dbad48edb0d23bb7cf8b98cd5f8e9dc15fca0f7bd8447fc35c6c756695a4b8dfd82f6553a3f133cfbf36565896fb699e03fa	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12775f29a5861e0ab7074e77f4f91cfc66887811975afd788ddcfc24dd3e6256666d4d1e4112b6a6ac3f1abd1f70cd5c26d61c14b666f01ea63238afad609ce645a976fd2fe5a998281940858bfe514db26885a1402ab4268889833ebf73d8479a09cbe6ea5ea883e4129c5ba533cc803e575be7fbe9cb48e7dc8efa8035276829b01afdf2a3e37f1292fe4d2bdc813b1770ea5856aab8722c04da1dd80b0ae8fdc9aab71af30a89f896df38f8eb17fcf25581388430167acc47846febaf1557d23e8a84f	\N	\N
8c7bd95f-97eb-89de-a3ca-8b1c8eec7c6c	47	2024-01-01 00:00:01.366515+00	2024-01-01 00:00:01.366515+00	2024-01-01 00:10:31.366515+00	2024-01-01 00:00:01.368636+00	2024-01-03 00:00:01.368636+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2a510255326ea187027bae0643115b3c	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	recipe-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127cdb9e5dad3284e0e457ecc2e64be7a5a0fad47ce2886cb9b89fc12ab737bd92a8d4bf2713bd1fe0aac0e9ebec3ce3ada8c5b4b2ea0868ce21bfe19c80d7279e631c9df813f3f841890c9c3fe1ce64e215105cb51430948f9b109845848b81ef42c869679b5ae6d6be65905ddcaf80ca6cbb3b57872283f9ba87a600cd38c58e200b6547a7e4fb935f878b721b070a71756acce400c81d43888c38b636a4eba06f67a4f670e72e5761957569fc3016431bd737428ea84de66bfda	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127e20eda19cb49603a7d930ddada62936f8b66ff21a394be24bc96cdf5964f1dae4a2efeaee1ebc19416c7d4a1a822042381b13036aa172d11bd972d77a9507bcae020746019a8c0e83b9be564b0835a8141eaf97b80a58c207f124a0db10acb220edb71636f371ab055a3570ea3fa1bd96c1afa3e400187a8f53d899330282825661049e128b919c937247fb61fc992570b46c74507bd8175bbb36d1b44b3399d3ddeb4b03fc527466927e420d50fde96034de3c992bf15918fc36128d0c6b5	\N	\N
b74ea7e3-5462-8f58-a4f8-c7db1ee843a2	48	2024-01-01 00:00:01.369694+00	2024-01-01 00:00:01.369694+00	2024-01-01 00:10:31.369694+00	2024-01-01 00:00:01.371855+00	2024-01-03 00:00:01.371855+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x06bd7e6aea21f3d5665b3064164fbf09	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	recipe-form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1274eecb199c34b081e27b582e142ce1282d68b47c780dc130e93ff7cceec0439b59e9e0b4bfc269757d30620bf56f345adb2952e5a803b94c26844f1d49e4a56a5c4eb13ab57df26e45bb02982d740c5252c4b9be68e47274d736392a7c617137f451ea40191887a1b3524c78ade082217f15883b0ede3cfa9509b854d38d7f8d6f6069808e3ab81090e466f42dd7dbbce26052e4beae8bd27cabfe146e8d53b160e8de605a12e295c67e07c7eae5c4cc59b45e1ca1ec533488fe4	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12780a8004c6bf5eb15fd427df02d556faeaff99ec4316a6dd713a8d23dabd6ba772f564a7459f0ea4c4f8b8ef3635a9530baa6a158053035cdd6b3c55fae9aaf615560d824958c37cd4f1be039faff02a099251cde32856f1fb4521376690d193f01c21b0a63d57081f3698fb9d4d51588ab1688b345816000795c143337642b25913f59183b7a8e2b650045e4cd14dcc0255b89addfcd2b6eb276f0ecc8a31080ab1d8aca9fb5e104bbbdb0aafd740c5bc098fedab06ce7d776162bec32f6ed	\N	\N
9c471c4e-bfaa-8080-a9ea-45c1a46dadf7	49	2024-01-01 00:00:01.372831+00	2024-01-01 00:00:01.372831+00	2024-01-01 00:10:31.372831+00	2024-01-01 00:00:01.37488+00	2024-01-03 00:00:01.37488+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x77febc5b592e6e1e6fb00ea444ff36a2	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	undotted	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127344557b92aa7dea32e6fbdb5652dbb6783213e07932d14d8f04ef1a041280406c6dfacd446b142b83888cf29afc99c5640b955a4ad55dee884f98d4363cfeb15ce1cb726fde2022a737d325f448db3b54502	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127229762f8bfab034b3d6dc5e55ab21c87a2f7ed4ae758b6afbdcb4d0b258f087c59588fdb23f913060a3c97d89ad4cf42698bbd03adaca8cf0c98a28617c8be10c83ab9868b65170ed8abc5d2cbd6ffab91d5247629ed4e9f395a979209de36601b94244ab84430165428c54b11c1f7f0552d891c40352ac6a464461f3fbd5805f96552dbee7ae04a614c32d8ef296c763274edacb9407f804a500dbf94ffe7c113f776881a9032761153871bf9a56ff7f37779ffa18e22fa0de25243	\N	\N
d0933358-9724-8d5c-9219-df64333d96fa	50	2024-01-01 00:00:01.375821+00	2024-01-01 00:00:01.375821+00	2024-01-01 00:10:31.375821+00	2024-01-01 00:00:01.377973+00	2024-01-03 00:00:01.377973+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4d8e7d02ef76b16772c0825dbd51238c	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	undotted-and-dotted	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127ac314dc938c790743e88e2be4768ddd6c1d7d378b765e8c13522ff0a1aee118b456cd6d0a4ee1679d268348b8cbf33cc37436ba0cf491fb028edc044398124dba09862ff0945ef65f7b1e412682658757a1e7e91669d908baae07eb3330ece507acc54b0ce93dba2250a18b6de8feb565bfeb1e49f0bee0c128fe1507f8f28bbf14f379eeebcb16714c70ac68ee7b47617dfb5cdd14810958ba7436804fb6b0e388d9f04503eb6	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1277632a328e9cf3f9f84deb980686d5063b255af29f91a3b01e344842b20c5ed262e4401ff8e7a04326f9287b47d3fcf82d7d05a49c488dee9494cb208955da4546fcfad7481d105078688de48ead449aefc3e97a4ce58bd0c987a98b6120bedeebc7d64aeb7ecf3047569cbaa192603cad1c87003ef6a3ce7aae73d051a4d90bfba9cd3c8b1a06659a9f6a0218479afe4ee75bb608d959fed8faaa6be12ef447ce5e2c780e6ceec1d62b07aebef7355ab7e7459f34789bcfab1f7fc1d8305527993826a52a4c612	\N	\N
10afa458-8ce0-8fab-8cf2-3a5c93d76c54	51	2024-01-01 00:00:01.379118+00	2024-01-01 00:00:01.379118+00	2024-01-01 00:10:31.379118+00	2024-01-01 00:00:01.381248+00	2024-01-03 00:00:01.381248+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xdf0dca7459768ca393d50b098a9d86fc	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	forwarded	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1278e199166a76fead620c93c67926f7482ff6822630dd564874f2d2ef89098a36ad3689447834c7e65d022d824f562cafd936c04ba385749d70486c0cf48b92a4303f63c4cee6405ceaabab8f73ab6f1abacbb1dfacdf0b594180214a5b5e34872357ac7a0c00cfe441f8a73c1cd3a04d86981861dde07890f3042697131732bf34b96bbb311d77adf4b788b362481c1c879c675e24ba5192ecd7c4957ac59a9ddcfad61e0507c34	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127b3183cb0de025c1730101a8b4bc252cc955fb2a1d729c5f24772199f3b6102445de2145caa2bdca4c13320a1c6362c65d280919ef359f97a0c113ce848b923dbd4753561b89df429497ec3a9ef1f7df70be67d4251e2e339747880a485b924304e72f693cf766abefa2d9141052feb0f3647f15a20203ee323439d3186134430d1c8e83205ffdca0d86069ee70b6593df325381844ad4532aa6dee1e5f717e016a0ad4be40155d1dfbd50b32b55cccb08d268bb5fb8b6f94715b668972	\N	\N
0fe8edac-48dc-8a7d-b151-a00b1d20bb36	52	2024-01-01 00:00:01.382233+00	2024-01-01 00:00:01.382233+00	2024-01-01 00:10:31.382233+00	2024-01-01 00:00:01.384394+00	2024-01-03 00:00:01.384394+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x073bec37a7ebbe21757925104aa39839	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	address-and-forwarded	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127a790192c7f444ca2490d362de61896537818dcea949ac3deba66d51f471c2ed7c01d7ec37c01d8b5be304b6caa128b43719fb4f8c4437029377d06a6ada424440876d41be26f452dea4e295dc4148d6dcd2c69059bc2aed08cd35fdca1bcff7bb39f2adf48ba194ae5fb570b6d32d506579eb9df2c8a9424ce74d9ed17fd380c8d	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12770524febfd34ee2ff00702ad23440bec0256ebc1097b97e72e2dbd3b6a58b4312e360482762f68caa7d5529c90f4ea71d0cdd9b899849e325cb41528813237beafade4f0b1aa628d4dea3142d02d593cfef1b0e27fedf70e8c56120ca7a733c206996a32cf575f193f04bea22c7bd333d09bb9e1b41e22214a30582dcdec53c605c27ace384a5926e7c811aad540176eca139da7ccbde799676775225987a5a71ff8d533099daf992bdce82f080c7ee20a6c56875309d8dcf52856be29c6da96bd657b7e6c504e876d	\N	\N
84c9bbbf-51bf-81dd-b7d7-0d967010b77e	53	2024-01-01 00:00:01.38537+00	2024-01-01 00:00:01.38537+00	2024-01-01 00:10:31.38537+00	2024-01-01 00:00:01.387469+00	2024-01-03 00:00:01.387469+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x98bf39144d8425639930d5034eb6244e	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	quoted,"key"	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1277cd23239f739585868fae94114a71ff5e846440ad3ff95836834346fb320edc36b380f5dab4f2059cad47ce709149a78c64d1af63e3f6a17f00f3c65a4ec0d67e00b5d62308824bdfaa02bacc18d5e1aa18647e5fc69820e3975c28b49dea923850cff2ae27bd2d71c4854ad2ec06d648bd0a0b9afc7299ab8af0320a6b222a3fc0e8788725cb5	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1274bb34fe58b7fe1d32afe2d13309842b10c9b74b05deb23e937bd14985a6b2d8348b35471b04be691e48c904383a164be60f7e36430b96677a967529fd659b9f37e513677a7aae00c032e0a686ed4a424d24db80748bfa5b1681c9f3e30cf5e852d5ebfd71fadccd80d5b5f097429be24ff87e8524827f893e73001e27ae0c36deda71c5e7de9e81dfbfb2bcacc905fc31447ada5d60b762ce7f807f6e759ae3e7036637af49ab983189bac8553063c3565df25f836c065056657f9067a815b1d1e8ad8a409df6d64a6bf	\N	\N
3f469ca2-9e0f-8f2a-9593-cdac1b6ef8fb	54	2024-01-01 00:00:01.388458+00	2024-01-01 00:00:01.388458+00	2024-01-01 00:10:31.388458+00	2024-01-01 00:00:01.390609+00	2024-01-03 00:00:01.390609+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6644e3d13da1d222f48bf0ebfe64212a	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1279dd5bc2e9a55d4851e4c3cc4b0eeeceba1534c6a4cfb99d3e72a6179683707d91678d2d8ad7b162805f707155398de9edd0c4b2e128fecff0f173586912f0d0223a939940e17924fc69e5d35c8c6bd06beeaf7c74e0b17e94191e1330c03448a728f8f47fd0021cea27fbfbe61ee89037c65bdf08d8e01b1647383128820ddd56576778659d161	/composite	POST	/composite	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127ff1645a5cdba991fb19ac15369d0b13accc866255fecbf0b86cca3301fdeed67ce9fbeaa09e5137eff0f4979e15d5ca4cf2c8cff9a8c64d2e3c90cb5faed833a0d6526ce1d606af02b886b3b0ab8e402f1d9259a005636170facd63ddf36d3326c4f3fe22e19ebc47cb9c1a2ea562e116f33ec962db23790d2706513cee8e46a157f9f84003d37c4bd2b342fa781a910a4a9569d759fe20e67a4022bd74b2fbc47102db16eb22c7b1a5e84177f54e1a22980c67e6cf16e8c68943a6181	\N	\N
bb706bca-c217-81fe-b6be-78ded006a023	55	2024-01-01 00:00:01.391677+00	2024-01-01 00:00:01.391677+00	2024-01-01 00:10:31.391677+00	2024-01-01 00:00:01.393861+00	2024-02-15 00:00:01.393861+00	630000000	3888000000000	2592000000000	\N	1	201	f	completed	\\x2be33cb50393c42f9637c41970e3d97f	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1279a7db08c9747df905790e1ae66b8396f2136c822b926c1ffb8429f4ef6ffdad9a4d550325aa516dc418ad337521b27a8ca137ddac395e1d626473b454919a779c0abb360a28bbd551f7c5f37b3a4ec190e6dee9aac9507c35e67933e3294aa08e88b265528d7362d5efc107ba302cd065d79603c7c710ebb4dcc76021ffd3c22878c9ae0b49bd2ff36397eee678da7a2c1ae	/webhook	POST	/Webhook/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1277541e10d6ff50568215a65482a08ad9082ac1a12985f6f6d86e77a0ce30b0c6cd36675b62fd4b2da3ffb1f0cf688abe846e7697b0a556eac06e04bbd2d67112f876fe1e7c517521ebed39eaeea5b9e6fe21d54b8c5414e47cb48efb04a711b3378fa3f1f01f6f42dfe2f48bb3cbc258bf30034cf82f5d71e5cb1eabb3f8967a2fb9a9994b449bd9c96571a7feaecd3648096448c6a82b6014dfabe97626e88147425fbf85de16ebf87a7d97ef53cd49855bd7638d7022e4bdda7	\N	\N
0a5d143a-02a9-8b5b-88cd-161f531775b4	56	2024-01-01 00:00:01.394883+00	2024-01-01 00:00:01.394883+00	2024-01-01 00:10:31.394883+00	2024-01-01 00:00:01.396942+00	2024-01-03 00:00:01.396942+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x1310f40d4d45ff57317e45720c265232	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1277a3895ce3145dd9c22728e956907791847dc34dbf60e6b66d7c53f48763b0409a5de37bb0e1f2c315ead91590455de7f64ef7b789ea8ad4c0bebd9b515e8f9a070f02cdcd3badc4c02c32e59231822df023c0d11ed8034ae93fc1bfe6e2d03b13f6495c061b1ffca524ce0eb3f9212fca93d3d9bfdc960d37ebd205474c79937fae8a9dae86ae0	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1279fc483ab11cdce122287df2966e1b7a97914c806561175b02ad8eb01dcc7d825dfc550168f6447320df4b8133db913a628e15e7f865e30616aa5f3b229933e465acd7bd20ae3f260ede589ba201a75d91b845d1d38bba14572186c3d9ca98717e665c9d4da3cb1c47795d9202af70b01f1a802ec098ae0e3913bf25d7caa9b3703742c0462b8f65b21f9124063e1fde5a565e913470cb6bfb5ea4466eaa1019aaab82ef40d2c4f65e120dda63db4214e59266ff0d4f47f1bd503691b	\N	\N
a36eaf54-85af-89c4-b623-19b9d21ff4fe	57	2024-01-01 00:00:01.397935+00	2024-01-01 00:00:01.397935+00	2024-01-01 00:10:31.397935+00	2024-01-01 00:00:01.400103+00	2024-01-03 00:00:01.400103+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb12eecd8cdc8e2a57b45e3478d8f80c9	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127155e8387dada2a0f315045f789201bb09fb20b5a386a23d4190ee4a03fd8ab03b48272b0cb90b5b09679c61e299809b5215fd022db08a74606e903b4a1f1c47497985890d37400824f876e47f6a734c2551eef90a0ca35d59f96a16074f4a5c611e443eb7f3de2b800e48b966698548375c95ca71236a04fa178ced3c629e252bacb870854e944	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1277d02810eb6e8c85ec0dda62c2773f79569c1103e1d00887b050b342acf200d22479eabc23e11d47c27cbe5b143c5d164334778046b0b5a0fba872a51796556f7567424b49f042852ae7b07ddcd9053dba4c12a504d347a36e0a752349b42c5a9bfd7e10bfafee5745c51efc7ea93674366bee20136f7bd72e160ac916ad5290e4f92455aa833b51a4e9e44214af7d19d061500bc9de74d584270ab4dcf09e7489d6c56b760fdd37785e29241587e1b5c0dd1a19872	\N	\N
516e798e-ce91-84bd-a2d9-f01973999c79	58	2024-01-01 00:00:01.401082+00	2024-01-01 00:00:01.401082+00	2024-01-01 00:10:31.401082+00	2024-01-01 00:00:01.403344+00	2024-01-03 00:00:01.403344+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xad37a1e48eabc15925bf1df4b4ee1f50	\\x39ac6b32cde0aba32f54fc1bf3ebcf74	encrypted	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12727172519bda058c0185bed88c5dca56f24f6859463e17432e3df709890e9e835cd8b89443a641a31b0db48361df64bef6fbe1388fd0fcb9d3cfeebaab92a880f904995d0ed4189ca73cebde2129c9a55e1b9a9924d389677765860b4ef96284b77d8390b0bad3118dbc57cc2fe1f9c67327b1a5f93510dcfc70fcd06e6dc1e2a5be44a4659c7c0	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127db2c4cabac48e31c665ba2f44d3bb3d513bcce21c6fc7fcab76b1adbf37ad257ee8b65f84b09ff14084d08a9777511abbf448ae5e44d824fd5187250c0bba87fd69870af41f37bc279f4460bdd15e3800d84a14101a47bc702d8d9dd32311f4f31ce2e5d7f92e6d50f396bfba2b80d06acbac54072f037ef99935469cfb8cee38cae74041fed5e5fd062dd2a2dbc9a0cfb2d96e2d4b0461f9303f17ab076ce10d69904006c6d22604035154c2bdd21d6741a1bfd7f07d27af9740584	\N	\N
697a878d-893a-82b0-8c69-30d7e267bef7	59	2024-01-01 00:00:01.434722+00	2024-01-01 00:00:01.434722+00	2024-01-01 00:00:01.434722+00	2024-01-01 00:00:01.439908+00	2024-01-03 00:00:02.434722+00	0	172800000000	2592000000000	\N	1	201	t	completed	\\xf371f0cfaa254794949d16ab83bb826c	\\x00000000000000000000000000000000	default	sql	acc-1	sql-interface	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\\x31203230312073746f7265640a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e0a0a	\\x6f72646572	\N	\N
13e535f5-1c1b-8e34-9222-ca5e996d6e67	60	2024-01-01 00:00:01.458191+00	2024-01-01 00:00:01.458191+00	2024-01-01 00:05:01.458191+00	\N	\N	300000000	172800000000	2592000000000	\N	1	\N	f	processing	\\xfa24064a18694954b16dbbe03c96ec82	\\x00000000000000000000000000000000	default	sql	acc-1	leased	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\N	\N	\N	\N
\.


--
-- Data for Name: idempotency_nodes; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_nodes (owner, alive_until) FROM stdin;
\\x39ac6b32cde0aba32f54fc1bf3ebcf74	-infinity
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

SELECT pg_catalog.setval('oncekey.idempotency_claims', 60, true);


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
-- Name: FUNCTION _claim_or_replay(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._claim_or_replay(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval) FROM PUBLIC;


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

\unrestrict K8rMxtugPC6thFtN3o6dtP25g8XXuUDGYKfU6gkiWmgJNyRlCTwFWDIbBirg4h0

