--
-- PostgreSQL database dump
--

\restrict XgsxxvtTd2HIksuelvPGXczEWUEEYrmva8M3rONFaRxTmjqeQoybZLQkcVkJIAV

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
        recipe, idle_timeout, lease, token, unknown_ttl, resumable => false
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
42084474-97ab-8541-b302-00487cf31b00	1	2024-01-01 00:00:00.948033+00	2024-01-01 00:00:00.948033+00	2024-01-01 00:10:30.948033+00	2024-01-01 00:00:00.956698+00	2024-01-03 00:00:00.956698+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x25a31cf4fec093ea9dd6f889adef7f83	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	failed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203432392073746f7265640a782d73657269616c3a310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226661696c6564222c2273636f7065223a226163632d31222c2273657269616c223a317d	\N	\N
64796f64-4ed7-89db-9b22-c3f9ab7c787c	2	2024-01-01 00:00:00.961345+00	2024-01-01 00:00:00.961345+00	2024-01-01 00:10:30.961345+00	2024-01-01 00:00:00.970731+00	2024-01-31 00:00:00.970731+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x04e9444678fe95738ee6074ca659f3e7	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	unknown	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
273fd428-81ce-87a8-9baf-339aef04309a	3	2024-01-01 00:00:00.975897+00	2024-01-01 00:00:00.975897+00	2024-01-01 00:10:30.975897+00	2024-01-01 00:00:00.980994+00	2024-01-03 00:00:00.980994+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6efdcfe2268cea79aabd749a8eec6080	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	too-large	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x3120323031206e6f742d73746f7265640a782d73657269616c3a330a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\N	\N	\N
6feccad7-becc-884d-9633-16c83401a462	4	2024-01-01 00:00:00.985367+00	2024-01-01 00:00:00.985367+00	2024-01-01 00:10:30.985367+00	2024-01-01 00:00:00.990872+00	2024-01-03 00:00:00.990872+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd98898710c5d22fc2d37c5e836466191	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	json	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a347d	\N	\N
6c8eae25-c603-80de-bdf7-468a2a923bb0	5	2024-01-01 00:00:00.994502+00	2024-01-01 00:00:00.994502+00	2024-01-01 00:10:30.994502+00	2024-01-01 00:00:00.999505+00	2024-01-03 00:00:00.999505+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\xf8a20bca4fcd34dca2b722cec0118870	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	server-error	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203530302073746f7265640a782d73657269616c3a350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365727665722d6572726f72222c2273636f7065223a226163632d31222c2273657269616c223a357d	\N	\N
1f537646-7988-83e0-a935-80fb9643c075	6	2024-01-01 00:00:01.003041+00	2024-01-01 00:00:01.003041+00	2024-01-01 00:10:31.003041+00	2024-01-01 00:00:01.007805+00	2024-01-03 00:00:01.007805+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x11ce2b4949d43913fc70850ec2112f0f	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	binary	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a360a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\\x000000060405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c	\N	\N
b790a84f-5c4a-868f-8242-8a8b91fce074	7	2024-01-01 00:00:01.011594+00	2024-01-01 00:00:01.011594+00	2024-01-01 00:10:31.011594+00	2024-01-01 00:00:01.016338+00	2024-01-03 00:00:01.016338+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6c65f0749adf775baf1a4c441e7ac06b	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	empty	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a370a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
7b378bb9-6b20-82b3-8aa5-e94de05c085d	8	2024-01-01 00:00:01.020148+00	2024-01-01 00:00:01.020148+00	2024-01-01 00:10:31.020148+00	2024-01-01 00:00:01.025336+00	2024-01-03 00:00:01.025336+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\x0bf9bf0460d7a44c3cfe7ec861ac93f8	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	no-content	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230342073746f7265640a782d73657269616c3a380a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
c125ca7b-43c6-84c1-8cfb-813fe062b4d8	9	2024-01-01 00:00:01.02986+00	2024-01-01 00:00:01.02986+00	2024-01-01 00:10:31.02986+00	2024-01-01 00:00:01.03456+00	2024-01-03 00:00:01.03456+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5b3d9798ea4e77f346ccf1138026cc02	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	repeated-headers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e3b207469746c653dc3a90a782d656d7074793a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a2272657065617465642d68656164657273222c2273636f7065223a226163632d31222c2273657269616c223a397d	\N	\N
ed12a203-18a0-8375-b4ab-62110e796045	10	2024-01-01 00:00:01.038541+00	2024-01-01 00:00:01.038541+00	2024-01-01 00:10:31.038541+00	2024-01-01 00:00:01.043848+00	2024-01-03 00:00:01.043848+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x29f4a95cb9ec232a99eb27c8f8532777	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	trailers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x32203230312073746f7265640a782d73657269616c3a31300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a782d636865636b73756d3a310a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261696c657273222c2273636f7065223a226163632d31222c2273657269616c223a31307d	\N	\N
c8de5694-4fbf-8226-bd30-43f634e1dc13	11	2024-01-01 00:00:01.047873+00	2024-01-01 00:00:01.047873+00	2024-01-01 00:10:31.047873+00	2024-01-01 00:00:01.053129+00	2024-01-03 00:00:01.053129+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7ac1a905b861f137a2e2399456ab80f6	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	traced	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x33203230312073746f7265642031313131313131313131313131313131313131313131313131313131313131312d306636376265333639366166323338360a782d73657269616c3a31310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261636564222c2273636f7065223a226163632d31222c2273657269616c223a31317d	\N	\N
c9fa99c0-44ab-8692-9215-5916178d7f58	12	2024-01-01 00:00:01.057965+00	2024-01-01 00:00:01.057965+00	2024-01-01 00:10:31.057965+00	2024-01-01 00:00:01.063846+00	2024-01-03 00:00:01.063846+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x87b582ede178d0e8a2a1f85d18152e3e	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	compressed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31320a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a636f6e74656e742d656e636f64696e673a677a69700a0a	\\x1f8b08000000000000ff15cc310e80201044d1ab6ca646b36aa59de7100b4c88858889b015e1ee2ce5bc647e417a041b61b7c2ec5718827b3f8959711a67f68b4a7677d27d4409c150fec51b2ab89406ee871eb011f5ac0d31f0bcf550000000	\N	\N
be231067-70e1-848a-a988-cb1790595043	13	2024-01-01 00:00:01.067884+00	2024-01-01 00:00:01.067884+00	2024-01-01 00:10:31.067884+00	2024-01-01 00:00:01.072902+00	2024-01-03 00:00:01.072902+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5a2262c3d6e9edf1e5df3d97b220a299	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	query	\\x7ace7dec8720f45fad43537ed9302c2835190f768f5f0f3b58152a00a59df363	v3	/orders	POST	/Orders/	\N	\\x31203230312073746f7265640a782d73657269616c3a31330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227175657279222c2273636f7065223a226163632d31222c2273657269616c223a31337d	\N	\N
f8912922-df75-8b06-828d-a91a193c9969	14	2024-01-01 00:00:01.077135+00	2024-01-01 00:00:01.077135+00	2024-01-01 00:10:31.077135+00	2024-01-01 00:00:01.082332+00	2024-01-03 00:00:01.082332+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3c42e069401a66515da3adf0cb83a9a3	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	form	\\x62bd0ba298025d96d708e4c269a72bae210284173a86c99253663e6f6e2f168c	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31347d	\N	\N
eae8e5eb-1e45-822c-b5e1-75ed797e9a7a	15	2024-01-01 00:00:01.086929+00	2024-01-01 00:00:01.086929+00	2024-01-01 00:10:31.086929+00	2024-01-01 00:00:01.091878+00	2024-01-03 00:00:01.091878+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x14e87f0d3ba56c1fb1399bfa11af8241	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	multipart	\\x012678edc07b36257ba48e02aeed7bc8b790088938bdd4c70dd4066ef3bda3fc	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d756c746970617274222c2273636f7065223a226163632d31222c2273657269616c223a31357d	\N	\N
46224a5f-0c54-8453-a9a3-bee8b2d0f368	16	2024-01-01 00:00:01.095391+00	2024-01-01 00:00:01.095391+00	2024-01-01 00:10:31.095391+00	2024-01-01 00:00:01.100272+00	2024-01-03 00:00:01.100272+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2b0cc77d4d97f998ee97955c79d5dc8d	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	invalid-json	\\x05da7e92657eb028416645871eeb5cd561f8152470f25fe48a050d410331bef9	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31360a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22696e76616c69642d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31367d	\N	\N
4c5865a2-75f2-80b1-9b34-f4e9b1b086ef	17	2024-01-01 00:00:01.104607+00	2024-01-01 00:00:01.104607+00	2024-01-01 00:10:31.104607+00	2024-01-01 00:00:01.1101+00	2024-01-03 00:00:01.1101+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xee7997ca10968ae5862b49cbee5eac75	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	method-override	\\xaa1df34906573f03e333b735da955a83134a230a52d251b8d8b60f76be428c8a	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d6574686f642d6f76657272696465222c2273636f7065223a226163632d31222c2273657269616c223a31377d	\N	\N
d0156199-2a5d-86a6-ac98-6a2d01eaeb54	18	2024-01-01 00:00:01.114587+00	2024-01-01 00:00:01.114587+00	2024-01-01 00:10:31.114587+00	2024-01-01 00:00:01.119854+00	2024-01-03 00:00:01.119854+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb66222c6267134f81a778bde411dfdd8	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	recipe-json	\\x9a5bbe1876a6ebb117027ee5c862ad02398d30be7151f1315ccb82ea3ba64d91	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31387d	\N	\N
243bcd39-0784-8cde-89ed-89016dc2fc12	19	2024-01-01 00:00:01.123615+00	2024-01-01 00:00:01.123615+00	2024-01-01 00:10:31.123615+00	2024-01-01 00:00:01.128377+00	2024-01-03 00:00:01.128377+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x56fbed6da4572bb0b06fba41fb675b90	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	recipe-form	\\xd6a1f806fa6b21c0ee521af09bef97f42f8304b3dfda6cafff4ba0bd66bec2d8	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31397d	\N	\N
c96f6806-a1ed-8385-bfa3-5001610efd44	20	2024-01-01 00:00:01.132068+00	2024-01-01 00:00:01.132068+00	2024-01-01 00:10:31.132068+00	2024-01-01 00:00:01.137251+00	2024-01-03 00:00:01.137251+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x411b3fb028196f8b9db8183930567a76	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	quoted,"key"	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a225c2271756f7465642c5c5c5c226b65795c5c5c225c22222c2273636f7065223a226163632d31222c2273657269616c223a32307d	\N	\N
6b35e308-75f2-86fd-8d9d-ed42ed651859	21	2024-01-01 00:00:01.140861+00	2024-01-01 00:00:01.140861+00	2024-01-01 00:10:31.140861+00	2024-01-01 00:00:01.145616+00	2024-01-03 00:00:01.145616+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x57e1ea90cfe09fe9c242357624e64a03	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0c09500be867825779fc3ef8b4d0ceca34b07c7bb66d1948ee7c3452b0dc5721	v3	/composite	POST	/composite	\N	\\x31203230312073746f7265640a782d73657269616c3a32310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6d706f73697465222c2273636f7065223a226163632d31222c2273657269616c223a32317d	\N	\N
86f89f70-fcad-89c7-8569-d0c5c87ea4a5	22	2024-01-01 00:00:01.149206+00	2024-01-01 00:00:01.149206+00	2024-01-01 00:10:31.149206+00	2024-01-01 00:00:01.154871+00	2024-01-03 00:00:01.154871+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd02ccdfeb6e6e46777919207d38c60e5	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x264a9a46b3fbd0766f35067f1a23441e8d01dd750c31a7f38e3546a018edcd44	v3-no-payload	/webhook	POST	/Webhook/	\N	\\x31203230312073746f7265640a782d73657269616c3a32320a7669613a312e31206f6e63656b65790a6f6e63656b65792d726571756573742d6469676573743a343039393363363339666662356631336130613265663563393363393635663130623430356632623837613337393237323338316461326462633135386466610a0a	\\x	\N	\N
1497765b-864d-8055-a793-06c64d2049c4	23	2024-01-01 00:00:01.15865+00	2024-01-01 00:00:01.15865+00	2024-01-01 00:10:31.15865+00	2024-01-01 00:00:01.163566+00	2024-01-03 00:00:01.163566+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0436ac8b7608eed4bf45eeac9c669a30	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22617574686f72697a6174696f6e222c2273636f7065223a22222c2273657269616c223a32337d	\N	\N
405cdef4-54e9-8d74-84fb-b72b36f835b0	24	2024-01-01 00:00:01.167023+00	2024-01-01 00:00:01.167023+00	2024-01-01 00:10:31.167023+00	2024-01-01 00:00:01.171516+00	2024-01-03 00:00:01.171516+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8c88b0b6d5d092bc07d9042fca4fdb30	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6f6b6965222c2273636f7065223a22222c2273657269616c223a32347d	\N	\N
1e16e6de-b62a-8a06-ae5f-f6f639a41c1f	25	2024-01-01 00:00:01.174946+00	2024-01-01 00:00:01.174946+00	2024-01-01 00:10:31.174946+00	2024-01-01 00:00:01.179917+00	2024-01-03 00:00:01.179917+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x01550903fb0a8885fa169af2e142383d	\\x387be41a0d4ce3872a15f9a7a2e336dd	default	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365637265742d686561646572222c2273636f7065223a22222c2273657269616c223a32357d	\N	\N
d7a8aff7-554f-8854-8458-0939cdff4f0a	26	2024-01-01 00:00:01.433636+00	2024-01-01 00:00:01.433636+00	2024-01-01 00:10:31.433636+00	2024-01-01 00:00:01.44153+00	2024-01-03 00:00:01.44153+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x941072487e86841e8f1640b7d35812e7	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	failed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127a9f28642bcb1acfa7b461ff228f1b9226dc3ab950b05f2d6ba805d0e16a617b5f879d51ff69db698d6dcf851fe5b5eb5f1302e137220074c8a447de62a162cabd61ffd2232fc305f6d782a7b8e292c0b2eb6	/orders	POST	/orders	\N	\\x3420343239207365616c65640a0a	\\x01e5299fea6bf8c1273d74cc140411a0051679bcff5ef32f0c6902baf5ebe437bbb71113331954ba6fe31363a23ecc34893db3a92a5659edb4f2ab1d4e31f5a7a81293a03091f516817b05f52bee57a347772caa07f18776a8ca5d9130b260589edb92dd3a8f8976c62c2d8cc653068c5601bbedbacb538b1bcf2d7939133bfc51657051bc38bbad3ac8c3d04e3a09cbbb55cac9dfaf036144d250ed71c8d04a29bd303a58bebc533cf0498a0af140a719410a56b04f598ae2dfa455d519291120	\N	\N
08bc744a-fff2-8102-b2eb-d951f7f32170	27	2024-01-01 00:00:01.446048+00	2024-01-01 00:00:01.446048+00	2024-01-01 00:10:31.446048+00	2024-01-01 00:00:01.455515+00	2024-01-31 00:00:01.455515+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\xc56f1d0ae11105e6767360aa3982a41b	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	unknown	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127a0ba1949857e91e1da08ab0a9b5cef80e23af84f9529c3efcd7a5d90cbcf55c61fd2ba685fb4e3015edfe0ada68e9c6d5a3b485cbff3669a3d2dca71661db946af9a00503e6ca363d4d20158dbe42d3ba477	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
b5dfabd4-f905-80e4-b7a9-13f42f66c015	28	2024-01-01 00:00:01.460873+00	2024-01-01 00:00:01.460873+00	2024-01-01 00:10:31.460873+00	2024-01-01 00:00:01.466491+00	2024-01-03 00:00:01.466491+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2466e5cf321e05b8e0844e16ee13b479	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	too-large	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12738ae7812270653658b7ca207206df46cd4f4bc6710954522c96f758364fa06401b1e9699d93c073e802ae33fe11d2a9e0549248e5719b97ed1ff7a334e2a5031589839bc81efdc81eeb36b9fbb11ea367db8	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d876a34172a6996d2316d1af141ba192d6d5e23ffda2036bdd569382d7c111529647c68ed242eb13f0fb9f02a20bb6da8321806c7fe2253cc307b8e490c62095fa49482db99c73b53823b9ecec9415e45934cb7d5fd6873389368dfbfd8f0793454f4a72d7ab828e3a77b59538d64f681acc82074b01fae2686db47b5eb4f1d144a4d4750ac5b097f61494	\N	\N
91f47bf5-760b-8759-9bab-ea2f10b0fa9e	29	2024-01-01 00:00:01.470349+00	2024-01-01 00:00:01.470349+00	2024-01-01 00:10:31.470349+00	2024-01-01 00:00:01.47496+00	2024-01-03 00:00:01.47496+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb55bb8cf4c2b14b8f39deb300cac2fcf	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12746dc78759fb4447a17a2c59f1357678d0cac1cc2efefc147897c90c74951da0a00b14cc2a5419d6378328cd3143e151f1fd02bca74dfa9afd7f9400f2306c2a76cf329190db1aed7ec76e328c1cc2e4f1991	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1275bfde59058b27f23f794a78f90b78aa00fcb8a40b237cda76c189d7683d47f00913a9d2fcb79ff447c709390e81b1b6ca0563c1271df3ef6f84a197bd6d3fec235ec1ad6e4ab158a37b39744b96357ad362e9372aeea0bdf96bcf42611ae5a84451084838e20edb50c662bf893c939558cbc48b4dc99aaef898609f568003c6dfadefb641baeaa69ecfb57b576b87f3e865692d7610cb8b6bb55c4755802b638834dc68f293d8f13ae2dfaa5a2f7657864e1996e41b9	\N	\N
066acb87-45f3-80a6-b98f-27897e57e08a	30	2024-01-01 00:00:01.478513+00	2024-01-01 00:00:01.478513+00	2024-01-01 00:10:31.478513+00	2024-01-01 00:00:01.483382+00	2024-01-03 00:00:01.483382+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x10b26b80784673be0f8bc1256c3328d1	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	server-error	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1278f24c1b1a57136c44f0c6202976b9d4372cbf10f79503d574800eae4bfcb9ac3c6a8d3bd95d827845efd3e1ac34c6507a96238fd518f826ea8279578e3342ed45c1d9ec5262036ea0ca080797e79fddb35e7	/orders	POST	/orders	\N	\\x3420353030207365616c65640a0a	\\x01e5299fea6bf8c127ad03264026f4c7774f894f50c96c2d59cf3cf986f9a3ab1c06c858d222619deb886304ea2cc47e2139959d7579d4f9149f6e14c0f003dad2aaa0cb5ffaafd9495339a2f3e062a56f2a1a6af4b4ff7a3b8e94b9185297b8aa01c2b276d48a6e42f606895abf6f834c8c75f8a419256a52add4d29cae84513c9ba3a37d255eee51fa19ba39015bbb06b0728dc21005fcd1e26af56002267eca2536e4cfc6d2f86e8358580659308f9c40bc00ff4880e52f9077601fa58f9c53211789636e3e	\N	\N
9e455e45-c860-8e44-86a5-b0c27a15a3ad	31	2024-01-01 00:00:01.487528+00	2024-01-01 00:00:01.487528+00	2024-01-01 00:10:31.487528+00	2024-01-01 00:00:01.492631+00	2024-01-03 00:00:01.492631+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc62354d12c232e4cd4071a81d8130566	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	binary	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127553d53078a3effa91ccce3017824cc3314a6cc41d2589aae0f74e326e2538b94541487399bebf755a8dae15b01b850324e1dca2de5ac4b71ed4eb8d571f9df88454e020af7c88f0b60c492f0f77ecc6ef3bf	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127ebe3d6581d5982b186568401488fcd70878648303b14c922e7fc56c65a52a9a1f0bc24edf896096ab99a75c99c178f275e915403abd7a0e7768704f829695d437d58ee3a47949869cbee4d58061d32be34b5d14a025c1cb7e8750c9966b5adaf4453034284bdec3eeda22db7d215b5d4d65df3a16838536160f007d90e6d1c667d86d98ef56acb170ce15cad62f858a256e8ab54a9c0a7a6da9f15eb1221d1fe7b48a0ba35ba6cc24efdf9b323fbb32db28668e889bf7b44fb76a7b3b074eec6edc43442e5c8f8f0195959b9e869d3f36f577dd242e6df3ac4a0ce0e5d7edb1b4da0a20615b2d9de5a65701b429e2f3b6bf5332536bc9e921027908f72cae6e2fb5e39eea0841de9c37f530268292cf5cf45ac5fa333c97f7b00de6fcc9657449deeec28c4f6e5c52abe511426ce488d05ce238f44b563d0a8ae3cceffb53f220c2b7ab6cbeed31d2b193d60a024fe235047296309799b9436466e50e18f70d11580d24e1ce4e2c68a0446e7f98aa3999b77dd4eaa8196e473c9a8293f497035f60fe9a86fd2bf3eec485474de8ce87e413e10e5789b770fb1437e5e6af53b3c8f3e31b5500adba8090a36125ffc1a2b449c7b	\N	\N
de9d186b-a74c-8e9a-87c1-0c1f7be30259	32	2024-01-01 00:00:01.496583+00	2024-01-01 00:00:01.496583+00	2024-01-01 00:10:31.496583+00	2024-01-01 00:00:01.501518+00	2024-01-03 00:00:01.501518+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x79ddccc68b5869becf97e5e916e5d823	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	empty	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127975f838204f1e16c4dbcd745c9d2f203bba07261c3a4e743a26a1840eb26f1f328b784cc1812248340eff2d8e45e0b2d86de190b5dbd96e10d6bd04ddac8ea18b03495d449b57bcf5ee5446a3d1301f2ba53	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127648b959549f1020fde29014ccda0140a026c3f4b19b550dd50ac67174d69e921376e91c833a6416a0c01170a83ed154a210b290943a16d8d83ea188cb20fe45c5d2ba6300ebdd1ac8c92d813ae06f651d371bf656b394426eba8399ef2f50f6e52	\N	\N
c67ce43d-117e-8c70-8844-db15a81e76c0	33	2024-01-01 00:00:01.505876+00	2024-01-01 00:00:01.505876+00	2024-01-01 00:10:31.505876+00	2024-01-01 00:00:01.510865+00	2024-01-03 00:00:01.510865+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xfee2be3802aa7a40305b5fc805de24db	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	no-content	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f547db4d1d296bca273d23c3705109fc3bed1c4a5f3680762ed9b5f36cb4664161ec017658d410188ee580a0c359bea8de72635e098d1ba17f3531f58a525855d9e328c1c4980d91d2dbbff4e9f2f261fb9a	/orders	POST	/orders	\N	\\x3420323034207365616c65640a0a	\\x01e5299fea6bf8c1278d0c6b437cb8e865ba397c8e47c6f4760f1437917f3b8afad7061ffbeeab291bb216f6b2d53970ef0333be00591033b1db42211d808b054da27966863e45660a2101966982eca2eac34028dad015cdc4e4081086df0364ad0733a767148d06626e	\N	\N
568526bd-7da4-877d-8881-183b3ebe276d	34	2024-01-01 00:00:01.514868+00	2024-01-01 00:00:01.514868+00	2024-01-01 00:10:31.514868+00	2024-01-01 00:00:01.519209+00	2024-01-03 00:00:01.519209+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0dec9bbab55d4b1ea48c9996b8c9a7c8	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	repeated-headers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f11ca3c9e598c85e2f1fe90cb296126615a5500326f3dd0f08c857d8ab860da7573896e8d2d8786af4e4a72f923268f7caaddfa4e11d29d4e2f75459ef7bd08745c13c0776c738f86f358ab30f4ba259b29d	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278870bb5ab1790e9404d2dabedc97fc0f91ed078632077bdb1c7141dc37dd6428242166392acae4dbf84f9b1c766c1090c55692a9f1dafd7f731d81a59b377fbdb12e304f51a22da12299b3e9c579a4bc4abcd0c1895c9218b65d4dd6b7e82955a63bb917be2aa6d9f7b514ae3c8fa562b996b9b07df39c67331bdfd5c5d82f3a5237a48b5b28437dbf1a7707dfa56ccbd3581cd4aa870e54e86a583d32ee0de5d29605326aeb240475650288249c6b558a4dd391e573ccd233eca0d918498f64ec44ac67428fd8c1f2117459605482517e8e5d947f1bf7676873ee07eeea2a36a3e8e5b11fbd371ed5	\N	\N
325c14f7-1f12-84d6-aa0b-d6e7631dad04	35	2024-01-01 00:00:01.522542+00	2024-01-01 00:00:01.522542+00	2024-01-01 00:10:31.522542+00	2024-01-01 00:00:01.527783+00	2024-01-03 00:00:01.527783+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5dedb4322e31c1842f1d41981fe01c15	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	trailers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e5f8d08cb5c7f7491f0c98e2ce30ac8a4ef142fad2086e64fe023b2e3cf3ab6f1197996c42e86b3365d226d619ba8ae62fc15d1fa9f39badca72dbc2969884cc09f23c8dc917afb57e04d782ff54756b7f12	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1277e1d61dc39e35fa68b0241910cff3bc981cbf465be1676f3a3299d9d95ac055d514ed15597591d21e8b3d46aed28be983b68f095d99a7e607031ce72a74ae9a22837bd67a7b5853e4c44a573830f987bb28743d3af0379079443cd62496040e0e61a3da9afbed23388fff8e642fd6dc45e1c313bcf68d5c611f00f3e21c38875693a2505f36d07ac236c7e551dbf0cc22a15930730346b1eee529fce7cbbf1f4ee638c58baf7e09c22bf1b34aeda3b0a7eb5b162de3f7c9d408367d035f8201dd43eb59cfd55d5cb3be6	\N	\N
3778ec08-95cc-8c2f-99bb-91a2246cfbd1	36	2024-01-01 00:00:01.532164+00	2024-01-01 00:00:01.532164+00	2024-01-01 00:10:31.532164+00	2024-01-01 00:00:01.537536+00	2024-01-03 00:00:01.537536+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x70df2a89173462799fb16e7e7e1f1703	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	traced	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e6ddc707a874c1f8d7b94d7e6abe289a6e60836f8e73dc81220d1e9361cee366ca3a12db1a9dfda562cdf85fc6a69d37407fdf5686ad86faa307fcdc7f804a896103e62eb01ba7f7cda8e53903901a5a6ab8	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12751b97c8bd1ec031d98e50c32c78a44262320191af1aafe01277046949a2336d2468ca1af7b08ed8b0576b7cce958415644d4b1a028e9587229e39d8be8f1e32bc82905dfffa2191ce5081db69d1c1787929c20922ebcc9f237114241f7c76b8fd35b2cf071a5a6fe76cda5cea932e8483dc907e9f5629445f71e85caa76a438059c9828f68d7cb887c95e19cbc6ffb71e30e1fba69880482a1ec372495106df7001539c2cb49be3e3d87f69be05239da783ee41180ac39bf4982ddddb25d296fc9e2b4718504cbe5358c76e6d32d1de00b87ec8cf956d6acf46a15f711cec560274d77f58f513c321acdf830ca	\N	\N
80e756c7-3495-896a-9253-d663b76e64c4	37	2024-01-01 00:00:01.541724+00	2024-01-01 00:00:01.541724+00	2024-01-01 00:10:31.541724+00	2024-01-01 00:00:01.546429+00	2024-01-03 00:00:01.546429+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x32684a451bdd7eb06cc26ce743262ed3	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	compressed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12798d5365d1b669e2ae8ecc68dbe712216dad294d4efe1fe5fb26eb391c83b32a8a1874348c03fe6df1697283eba1297d3dcb0137ff6f24ea92f2cadda48193a8f72cffeb339df8cfaf092db519e483547e5b8	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127bf3b0c7d42eac323ff2c13a3b9be6678e3c7b978f20c401c6338f70baa0e0cf67ac37fca78b30141b323eda0d676df8fd8e73d235270cffae6f88d36315962a2c4fd162e65f7a61c41772e36a1d7563706e7260dc3ce5bb06e29f65a7c515e264fa95366b5723854d9873b87a6eed379e7ae838b8906cc84ee54fdb47b618fd60c96adeeac8a46270fa6309bc50b9fe95834159aee7e4303617282a3f0080d176edf32d0be68bf6d27564d5500d76a6fa27e98ba7949cdf29ac944c2cf925796af9819050bad324e65565c47e119bdf47187cf8dd62588a9f8c7931c025d073601fde7044cd0f57007953f46d1fcee961bfe263907b7e03a7bb4240d9a08	\N	\N
4b941da2-52be-80e9-a0ce-6d1758317ba1	38	2024-01-01 00:00:01.550021+00	2024-01-01 00:00:01.550021+00	2024-01-01 00:10:31.550021+00	2024-01-01 00:00:01.555154+00	2024-01-03 00:00:01.555154+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3fd35fa23b82088a67842c8695b525d9	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	query	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127765040bd8d424a8906d4a37169b6f7f302950768e3ae22de9310d4f28abe903e31ec81fb7c0fa7b6f88d530ec3ed9979589c7ada07695e86699e2a4fca16be8625746407c41f861c066a0b3369ea70b890af	/orders	POST	/Orders/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127793ad09c8c0b6c4e7109e3cf8b0f3912338e5c9e146e827284ca518fc044d4d500f3188e08bf8ad4b4986b5d1596c5c50d950c8deacd3877b8f8fdbe3f4bfdd1d9de24e39b447226ee7d3c2d1ffeddf844259332750268e5cf131d49da8c4fb196313f055adf89415efa6e6540767fd5632d7e9a9faefb3dd1a6dade440498a58c1b1c684d64b1c22b9e434a5fc86e8daa65d894006b8503ef3d4440b5270d5f6dbc5ebd731f392dc293f6f6e52e71bdd1eb81604bf833e7c1	\N	\N
c711e0af-ba27-8cfb-a477-dc06dad4b287	39	2024-01-01 00:00:01.558885+00	2024-01-01 00:00:01.558885+00	2024-01-01 00:10:31.558885+00	2024-01-01 00:00:01.563525+00	2024-01-03 00:00:01.563525+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xceee46cd310b46940cc552c172887347	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127151ea79c4e408d2312bd573e1314b3a3ed5d8a4d68d9bf848da45f98af40346ee3223365eb732d19259a484eb17f1fe2c3a0f2ff9d5a5df772a0cb31c50155199a4e06ef0e2fc3dfcb145452228691fa1d12	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278466a1c9cf5d134a6ac030a0613bf01f9c64ecef0f360c6c6b7e8f5ae2f886715691fed80e5c3c522f6d3a198006d298e3ffe215dddd8873d481014c758f1cf815461ece300d4e539dc962af11c6fb6899053f5285e95b377baeec66865af393cbb1a0b6f136831fbb3734e51bb9fdabcd99e49a9a09182b125fcc98d24d1743e4267f655b4cc217a0fb0ecaf8d0fb755817bd969dcd4d05f821a7a0465645e2c21d96a37c3246f34260272e32fd98014770a6ddf5ab2ab2	\N	\N
8812a293-f421-8c65-99d3-1ad05b848c0f	40	2024-01-01 00:00:01.567188+00	2024-01-01 00:00:01.567188+00	2024-01-01 00:10:31.567188+00	2024-01-01 00:00:01.57181+00	2024-01-03 00:00:01.57181+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8c9aae8f3aa4578603206c7c959dc251	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	multipart	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1271b6bc91826b37b8c889f3e98d9d3cca4fb082d818645b0d6a12d1d022d72ce3bcc7d70ccf5b6e3d980b752b9d93a29da898ed5fe0f77f44359e1b03539632a4081d8e6c5eaeb869488164a93546a38ce2c7f	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d1fb18b48a43d729d23cff26928dd891f1039977afd0bb4ae1a1bd25945d8af276dd15dc46874d9417f4bef557c5a42c39aa89d00b5d8a7aac3942c70405083cda16205c442804e6385e659ddb5c56dc6fbee37ad117ed555c43f8eb68c36cb37588a3a181118d3bdefc7f8786613a0b5eccd972daebd0c0226a6c9051018d7fa45e55b3449afbdbf31986a20b74b7939af04dd2969ba244ff5bc784b7dbf257fe727d3ab9c8d4edbc433667a66ee6122727cbda1ab28efa7a9e509653	\N	\N
1e2aec87-9564-850a-904d-fb4cf91da49a	41	2024-01-01 00:00:01.575324+00	2024-01-01 00:00:01.575324+00	2024-01-01 00:10:31.575324+00	2024-01-01 00:00:01.579787+00	2024-01-03 00:00:01.579787+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe8012f128b95283531ba1f8a74dc5727	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	invalid-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127306f117058e383c2cb724c3d7379faa8efe5a787ee36faa6c377fe32493e64f4f454ee59cb25441b6b467a14d9e182d664431d037d0af92881ad3661a2b15a17c44fe7b9ebff56ce429a110b8a9c5a15c350	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1274097841e61bdaea73a8ca797b1990bbd56dbe767e7b13b78e9b496b6896f003c53b62774fee8e0d7ec792110f3686068c034b9ac44ba8d0dc3d99703e7b84e5702865da10b819ac2b336a0eb404264cd7baa43639cbafc6babcfb2c1fbf6aaf2c45e12aabcab75543e791fc3c2a8b73966816fc8365cc5fcef3272f93c115447160fd43bbf82e1992de203f44f32af24fec0ade190d9c77c9e0e87900d26dbcc2910be258e4c20c2623508f22a18fa6c6831fe45dd26edec7b5b86f3ba59ca83	\N	\N
12756b0c-5286-8590-bfd8-07be15e565ac	42	2024-01-01 00:00:01.583311+00	2024-01-01 00:00:01.583311+00	2024-01-01 00:10:31.583311+00	2024-01-01 00:00:01.587805+00	2024-01-03 00:00:01.587805+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x84d0710663fa00404876a3bab8a1035d	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	method-override	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127af4a11cc531a7c26d372a8ad937e90e351ce4e0e3a1be0f0df47a63ebe6b304da403bfcdf6c5e4443534d045d88760e5cfb502a1302f42aba50a4d2464d64847e6cc256d3377344b90547a8f5e538aaafbf1	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1272216def28ea51481f5e5639d593a185f97ca8eaa187add3103156da431bf04fb0f7360a5b38f742092f1b21c61239df423a0f9c37bf8eef44a07d8b962a3654c588b0b43c348276e36c44688165a5b4588ad3da427e0efa56f7f885737088dc1b45f5b560de80dda2ccb57ccb2fe67950910ba103347e61809e7d1b4947361edf00b1b217bab5faa18816ab02f7c83bc7b79a3b8b04932ca08a1227d65d57ebedefdb0abc5927ba1496e580dd75cfd77bd69b8f9579eac45273d0048075d747dd86be4	\N	\N
8c7bd95f-97eb-89de-a3ca-8b1c8eec7c6c	43	2024-01-01 00:00:01.59159+00	2024-01-01 00:00:01.59159+00	2024-01-01 00:10:31.59159+00	2024-01-01 00:00:01.596119+00	2024-01-03 00:00:01.596119+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x083e903222ecaa437576696e7f8a0c67	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	recipe-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127efe35f224f1d07589ce85e66119a8f940358d8adee1da4b951b5e9a931c5bdf4d5cef632895beafa4562d31d800bf7724d692c6ce1feef4436956369d0d3264e49610d453c6076b882ee920a05db70d563fc2df279ad3505aca8fc3970dc426238c8a6aa5d92c40a7c78698b500b5c4f9277dd755279e0b0285503569324b581611ae0011172ff68f6f1c75cc0	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127fb3ec056d2432e28e56fcf015eef68aae9fa873b0709d4dc162c9c7be3a8d2c6ac7676669927658495aa5241ddaa9c7207cc179258be308cc677c0bc3e52290941aa85939a720f789e9a2a2ac70c703c0175133884e95cdb99c06bb6fda0e23e991a3ed3e9519db59f3a415bc4e4ccec19e0322aeb8305d313aa5d681aee40aa4d73af163d4f215c6312ba8beea03b3ae1115b92d0187c2864351e456e1be0d7fb082b520c510ceaddc20a58caeab234c1f5bd65b4ce0b81c99dbea2053d8d	\N	\N
b74ea7e3-5462-8f58-a4f8-c7db1ee843a2	44	2024-01-01 00:00:01.599655+00	2024-01-01 00:00:01.599655+00	2024-01-01 00:10:31.599655+00	2024-01-01 00:00:01.604232+00	2024-01-03 00:00:01.604232+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6fa846ae2378e20cc27ece039f9f0436	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	recipe-form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127a45692cb29965c5715aec325a7fc3f3fd1362e698feade36b89cb14b377bf9a5bec6b31e5f1fc7ae124d2b9907c173c9325ca641e0900e839e9fb863ada090d70f2defd4fb9d8371f19697effa58184dfa9f1132c07d3c743fc068c34273708b116f8609e8ccbacd55232311b22f124ee57e550c1828314954c9b87cd2afa34cc8ae86292c407bce3793d19782	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278dd6f9c061d3a0e3748b7b45d600f79f797f62ad493e6518729dbf9a79e068da1427f4b27657dc696843de909747b726e68fe2332c5952e8a5386c0fd685d8e3b6491597e5be4129372364c27b3c76fb7604e42d9f517819d1ab9a3e07d4a76d94eb1bcaaf6eee240cf4e8404ec58ae5a0de0510df307c6d3f71049bc9ba96a641acda72243e1cd54406ab01f02e2aea50e98395d2196184ebadba5ad6c384c37208c0a1fb3beb2ccd578756b652d4d9c3882d7fee08cb1e4f4c0b7c2c20fa	\N	\N
84c9bbbf-51bf-81dd-b7d7-0d967010b77e	45	2024-01-01 00:00:01.60811+00	2024-01-01 00:00:01.60811+00	2024-01-01 00:10:31.60811+00	2024-01-01 00:00:01.613551+00	2024-01-03 00:00:01.613551+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2b10c421a235e29f401d05af2720cb5f	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	quoted,"key"	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1270eca7779767045c69f116f0d74299d2d2de1ac9c16e01ebcc4bdb9bbd577c3710e2b1876caaf3ac6a295251a9024900eef4ea43892f2397c3bd989e0807f87096083357c1768e03adf4ce426317e3492242c	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1272400a7ad2496468489d1bf06a7f3469f503b1ee6f060b3876d411ca4eae02a93fb41de74696a347a490e9f29e3afed9c4c7a845df184152667612eb25c2e86fb0a9bb78b4419516d92b5f752527581ffa16d7cc1a492f62d0ed5ccaf81eba59d373551612bb97d2fc075cab700d2cc58d7e63f9f2d1612e1860d3dfb0e65a6fe2c8c913772297305db04797e7688f776649384e0cd7fe8863dfb749f667abefca4ca1cc1a594692e0904388b5dcc702b7f7ddf08158b367f52a9132f63ccef1df332b1fcd25f265ebfdf	\N	\N
3f469ca2-9e0f-8f2a-9593-cdac1b6ef8fb	46	2024-01-01 00:00:01.617815+00	2024-01-01 00:00:01.617815+00	2024-01-01 00:10:31.617815+00	2024-01-01 00:00:01.623031+00	2024-01-03 00:00:01.623031+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xbbd7336d61892ee954482b4d88740174	\\x10286b934849d75be3a7d4c792234070	encrypted	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127b7f1a70af72b56b8333cb78084e158569f965725207acc156e256550170d1d295b6523a8bf9f65e0f2febfc5f6b08c056e52a9201eaef9dbf16fbacbf02c3392ae02dc4d339869fbe34cb6348ef96888a12a	/composite	POST	/composite	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12795d308a9d3d71b81f216957993c8744d5e0c61f1d41d2d150bd95dd5d9047b49fe0cf38df2515ea44c7ca0f3cd95fafd349e771cf3b93d378128b8b0bcf46dc65a5a08913723b60b2c5cf3d71e73703e598a4856eae214ee7781880afcb4e3b13d6166b3215c63c249c2597591d7f2281cdebdee9e34999fb00329892a48f61648819a83eb91bdc80fe5a963bd66725367e5976b408e2f2c2225c68025255daf717a2bf6ec84ccfe4ac0fa9c3e66ac86d0b7e10a82d2498fdf65da817b	\N	\N
bb706bca-c217-81fe-b6be-78ded006a023	47	2024-01-01 00:00:01.626835+00	2024-01-01 00:00:01.626835+00	2024-01-01 00:10:31.626835+00	2024-01-01 00:00:01.631527+00	2024-01-03 00:00:01.631527+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfbc3fbcf2876f6a744b489a5b2bb7f75	\\x10286b934849d75be3a7d4c792234070	encrypted	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d81ddb6b21327d3c8dab298f64557cc685a1f3e74fe8e8ca069dd047dd8414278a10eb5ee289e7062fd5b8df13787162996d56d0e41c9dcbd4485691e6de3c5b4f1332d9fa40b429a554966d8073d4645201cbee7d9c2a3ceb84c9e58d	/webhook	POST	/Webhook/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1277987e4b859bb55a8538ed3e6cd5afcb503c94a14f1d73bdf0c6f5523b559a5ec5c059dd3b3302f49910ccd12810e8481939ead1ec6cb24742ebca0fbea7f8e85a7c6fdd15160e1c6cdba68dd15f57b3c3ab389acc01f7d85cd5953d34813c60db5a9e9cc47142330bbfd7dc5d0620fc7c17e5288e0ac2890011d3143c375f1ec62592fe4cbc880f9c0de8b4d9cc860dae93da6e0d4320046efca908048238ac3db12c27467d2c000d507d4ba34318a3501ead4557ceef780d906	\N	\N
0a5d143a-02a9-8b5b-88cd-161f531775b4	48	2024-01-01 00:00:01.635303+00	2024-01-01 00:00:01.635303+00	2024-01-01 00:10:31.635303+00	2024-01-01 00:00:01.640096+00	2024-01-03 00:00:01.640096+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4130f5d5bd9da83a11b22ac40120d1f5	\\x10286b934849d75be3a7d4c792234070	encrypted	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1272fe94d6c76a4c05120c654ea613fc367c2917a82a05f4cb418ac0c20fd6460c8f0cdeefe14ce96a544857d80f556882a2bc6cbc3c4b3896118fe80515ed18f157debdbe81b03a6c2f5463a3e2beca65916b6	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1274a162563117d4e1d8d7e1e73cc6c54d1b082a77062b75609d5803cf655366759918a023c93aba924ce6656c9bb223180767dd40340746d8ac2a2d3854b66080c77d888725096d787f55d35ebca85bbe4adaf8f48087181aebd2164fef3244caf754c24ac00d9c4f83ea1e5a4f45b748fd730b495817f66accb82f565858f9158d66cfc8663fedb9aa2c6895e022ad4127a45fde84b05d3732422e1463b4d65d2d88b77db666b9eba3c02ec3ff48e6e21fb43b6f631cc5a9c140e7db5	\N	\N
a36eaf54-85af-89c4-b623-19b9d21ff4fe	49	2024-01-01 00:00:01.643318+00	2024-01-01 00:00:01.643318+00	2024-01-01 00:10:31.643318+00	2024-01-01 00:00:01.647613+00	2024-01-03 00:00:01.647613+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x03f64ae35cf2beb8b4824ccb3dee64a0	\\x10286b934849d75be3a7d4c792234070	encrypted	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12746201eb7ab779ec6610129523af3d32b65c145f898d8ff0cd447df09da338a521325c797e28d50428afd64b440da7cd34a560cdc70ecd072d2594c9ec32809f4e2337cfe9bd15baa204a0ef36d2565a50c62	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127c1387b59d2fb55a67e1bdc6b71a323d061357baed0665d7963ee4b9e9cf4999969494f64e23e9eccd71cf5c8a45c4c70bcd6555b98932e8d6e8a38b1e39d802fc1f713d47105423522033b38dd19d89348f7102d9d6b51432732d20ee79f85d2775019ae1ceac31a0fca8d592b52f2607fc2286de2dd523d2f9d548aedf4ea14b8317f3bc46ac6d5dd104999eda795d5bcfa8473025a683ebe81f7d5ed59cb1750bf39a6df5151f5465ea01c2fd624358334ff61e1	\N	\N
516e798e-ce91-84bd-a2d9-f01973999c79	50	2024-01-01 00:00:01.650938+00	2024-01-01 00:00:01.650938+00	2024-01-01 00:10:31.650938+00	2024-01-01 00:00:01.65544+00	2024-01-03 00:00:01.65544+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x30731c6cf80d2df4e0cb43537c2eac37	\\x10286b934849d75be3a7d4c792234070	encrypted	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1279a6aa2c8087dabe48cf4e21df95fb3ef26506408b88dd13658f6c745ec35af967f3311349309e150230f0e20480b3770ce53b8e2ce16d1a3d5ab75dfb4aa5ccc51c2f502962af47568e33350ce1d0ddf8c94	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127cf0e20c6a3d35824b09856ffa3a5602b2ea35ea73ba7c731bb832e9596ecf76f21c408ad47a872d4c1942ce852ba2be2ae600ccc4482d5aebb2a5599ca52d7e29c2ff23c55fd39050a447829084cbc80a0e92c383f31ef26ac583d705fc90a6401533cfb89040931ffd565d456814781f8d083917aacd988ee2a8c6dd5eb6d81d980c2b2e26d795bacd00c2252805e22516a0ae6bc5d5f790d8916407002ee503c42d101839f02fdefaffd4321d475b6ec5286ab6d8282a01172ed1a	\N	\N
697a878d-893a-82b0-8c69-30d7e267bef7	51	2024-01-01 00:00:01.696725+00	2024-01-01 00:00:01.696725+00	2024-01-01 00:00:01.696725+00	2024-01-01 00:00:01.704182+00	2024-01-03 00:00:02.696725+00	0	172800000000	2592000000000	\N	1	201	t	completed	\\xf47f4d2d7c694894ab5a6a43e6489877	\\x00000000000000000000000000000000	default	sql	acc-1	sql-interface	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\\x31203230312073746f7265640a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e0a0a	\\x6f72646572	\N	\N
13e535f5-1c1b-8e34-9222-ca5e996d6e67	52	2024-01-01 00:00:01.725424+00	2024-01-01 00:00:01.725424+00	2024-01-01 00:05:01.725424+00	\N	\N	300000000	172800000000	2592000000000	\N	1	\N	f	processing	\\x8b797c69d6cb480ba5c625e5b1393f32	\\x00000000000000000000000000000000	default	sql	acc-1	leased	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\N	\N	\N	\N
\.


--
-- Data for Name: idempotency_nodes; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_nodes (owner, alive_until) FROM stdin;
\\x10286b934849d75be3a7d4c792234070	-infinity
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

\unrestrict XgsxxvtTd2HIksuelvPGXczEWUEEYrmva8M3rONFaRxTmjqeQoybZLQkcVkJIAV

