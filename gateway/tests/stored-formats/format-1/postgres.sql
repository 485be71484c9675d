--
-- PostgreSQL database dump
--

\restrict Xm5KoXzxEgoRDTsJU7qIDT8HXXxL8rsB7ZQZTZnFaeerO8N82hRJ3h4rAoXMt4d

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
42084474-97ab-8541-b302-00487cf31b00	1	2024-01-01 00:00:00.812503+00	2024-01-01 00:00:00.812503+00	2024-01-01 00:10:30.812503+00	2024-01-01 00:00:00.823578+00	2024-01-03 00:00:00.823578+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x4537910dfaeb01c363f95b7b6b1623c1	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	failed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203432392073746f7265640a782d73657269616c3a310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226661696c6564222c2273636f7065223a226163632d31222c2273657269616c223a317d	\N	\N
64796f64-4ed7-89db-9b22-c3f9ab7c787c	2	2024-01-01 00:00:00.829002+00	2024-01-01 00:00:00.829002+00	2024-01-01 00:10:30.829002+00	2024-01-01 00:00:00.839258+00	2024-01-31 00:00:00.839258+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x1b629053fde7f5e849d90e0e909a5e67	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	unknown	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
273fd428-81ce-87a8-9baf-339aef04309a	3	2024-01-01 00:00:00.843939+00	2024-01-01 00:00:00.843939+00	2024-01-01 00:10:30.843939+00	2024-01-01 00:00:00.848838+00	2024-01-03 00:00:00.848838+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x12235380b1bcdfba9e0743d3bed716f4	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	too-large	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x3120323031206e6f742d73746f7265640a782d73657269616c3a330a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\N	\N	\N
6feccad7-becc-884d-9633-16c83401a462	4	2024-01-01 00:00:00.856832+00	2024-01-01 00:00:00.856832+00	2024-01-01 00:10:30.856832+00	2024-01-01 00:00:00.863049+00	2024-01-03 00:00:00.863049+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x97b580568e99f7d14f7261cdda19abbc	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	json	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a347d	\N	\N
6c8eae25-c603-80de-bdf7-468a2a923bb0	5	2024-01-01 00:00:00.868014+00	2024-01-01 00:00:00.868014+00	2024-01-01 00:10:30.868014+00	2024-01-01 00:00:00.873662+00	2024-01-03 00:00:00.873662+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x9cdd24198a5fc49b6173f23b9ae314b5	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	server-error	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203530302073746f7265640a782d73657269616c3a350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365727665722d6572726f72222c2273636f7065223a226163632d31222c2273657269616c223a357d	\N	\N
1f537646-7988-83e0-a935-80fb9643c075	6	2024-01-01 00:00:00.881256+00	2024-01-01 00:00:00.881256+00	2024-01-01 00:10:30.881256+00	2024-01-01 00:00:00.888922+00	2024-01-03 00:00:00.888922+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x30fb29fa87e967121162270265994f52	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	binary	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a360a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\\x000000060405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c	\N	\N
b790a84f-5c4a-868f-8242-8a8b91fce074	7	2024-01-01 00:00:00.895383+00	2024-01-01 00:00:00.895383+00	2024-01-01 00:10:30.895383+00	2024-01-01 00:00:00.901502+00	2024-01-03 00:00:00.901502+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x64645aff2ed8ef080d9d67e7b88ae0eb	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	empty	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a370a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
7b378bb9-6b20-82b3-8aa5-e94de05c085d	8	2024-01-01 00:00:00.906132+00	2024-01-01 00:00:00.906132+00	2024-01-01 00:10:30.906132+00	2024-01-01 00:00:00.911864+00	2024-01-03 00:00:00.911864+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xf635858301339269e1dcd224c6232741	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	no-content	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230342073746f7265640a782d73657269616c3a380a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
c125ca7b-43c6-84c1-8cfb-813fe062b4d8	9	2024-01-01 00:00:00.916992+00	2024-01-01 00:00:00.916992+00	2024-01-01 00:10:30.916992+00	2024-01-01 00:00:00.922874+00	2024-01-03 00:00:00.922874+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xda60516a98d0ea9e5d5288b994f09da1	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	repeated-headers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e3b207469746c653dc3a90a782d656d7074793a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a2272657065617465642d68656164657273222c2273636f7065223a226163632d31222c2273657269616c223a397d	\N	\N
ed12a203-18a0-8375-b4ab-62110e796045	10	2024-01-01 00:00:00.927019+00	2024-01-01 00:00:00.927019+00	2024-01-01 00:10:30.927019+00	2024-01-01 00:00:00.933155+00	2024-01-03 00:00:00.933155+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xdca7fe4f61f461beaa8ec9c17093e9c0	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	trailers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x32203230312073746f7265640a782d73657269616c3a31300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a782d636865636b73756d3a310a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261696c657273222c2273636f7065223a226163632d31222c2273657269616c223a31307d	\N	\N
c8de5694-4fbf-8226-bd30-43f634e1dc13	11	2024-01-01 00:00:00.938188+00	2024-01-01 00:00:00.938188+00	2024-01-01 00:10:30.938188+00	2024-01-01 00:00:00.944312+00	2024-01-03 00:00:00.944312+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfdc1f0898500fb66dd8bf77fafded5a7	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	traced	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x33203230312073746f7265642031313131313131313131313131313131313131313131313131313131313131312d623032316637306365356665346531660a782d73657269616c3a31310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261636564222c2273636f7065223a226163632d31222c2273657269616c223a31317d	\N	\N
c9fa99c0-44ab-8692-9215-5916178d7f58	12	2024-01-01 00:00:00.951611+00	2024-01-01 00:00:00.951611+00	2024-01-01 00:10:30.951611+00	2024-01-01 00:00:00.957694+00	2024-01-03 00:00:00.957694+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa8155b4e8e98f85f6e37931f77872f31	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	compressed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31320a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a636f6e74656e742d656e636f64696e673a677a69700a0a	\\x1f8b08000000000000ff15cc310e80201044d1ab6ca646b36aa59de7100b4c88858889b015e1ee2ce5bc647e417a041b61b7c2ec5718827b3f8959711a67f68b4a7677d27d4409c150fec51b2ab89406ee871eb011f5ac0d31f0bcf550000000	\N	\N
be231067-70e1-848a-a988-cb1790595043	13	2024-01-01 00:00:00.961771+00	2024-01-01 00:00:00.961771+00	2024-01-01 00:10:30.961771+00	2024-01-01 00:00:00.967113+00	2024-01-03 00:00:00.967113+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3d7a2374094abf2a6b13941603971417	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	query	\\x7ace7dec8720f45fad43537ed9302c2835190f768f5f0f3b58152a00a59df363	v3	/orders	POST	/Orders/	\N	\\x31203230312073746f7265640a782d73657269616c3a31330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227175657279222c2273636f7065223a226163632d31222c2273657269616c223a31337d	\N	\N
f8912922-df75-8b06-828d-a91a193c9969	14	2024-01-01 00:00:00.971309+00	2024-01-01 00:00:00.971309+00	2024-01-01 00:10:30.971309+00	2024-01-01 00:00:00.976566+00	2024-01-03 00:00:00.976566+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc4125b7dc7fa8cec8f6321647873738c	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	form	\\x62bd0ba298025d96d708e4c269a72bae210284173a86c99253663e6f6e2f168c	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31347d	\N	\N
eae8e5eb-1e45-822c-b5e1-75ed797e9a7a	15	2024-01-01 00:00:00.980731+00	2024-01-01 00:00:00.980731+00	2024-01-01 00:10:30.980731+00	2024-01-01 00:00:00.986176+00	2024-01-03 00:00:00.986176+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf6ec57586c136b35610f0349077a9685	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	multipart	\\x012678edc07b36257ba48e02aeed7bc8b790088938bdd4c70dd4066ef3bda3fc	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d756c746970617274222c2273636f7065223a226163632d31222c2273657269616c223a31357d	\N	\N
46224a5f-0c54-8453-a9a3-bee8b2d0f368	16	2024-01-01 00:00:00.990827+00	2024-01-01 00:00:00.990827+00	2024-01-01 00:10:30.990827+00	2024-01-01 00:00:00.996308+00	2024-01-03 00:00:00.996308+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9e60c009ad0cfd3d271f7e3d98b077a0	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	invalid-json	\\x05da7e92657eb028416645871eeb5cd561f8152470f25fe48a050d410331bef9	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31360a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22696e76616c69642d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31367d	\N	\N
4c5865a2-75f2-80b1-9b34-f4e9b1b086ef	17	2024-01-01 00:00:01.000345+00	2024-01-01 00:00:01.000345+00	2024-01-01 00:10:31.000345+00	2024-01-01 00:00:01.005338+00	2024-01-03 00:00:01.005338+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x43cbae8ea845ec6b0d27110d276e74e0	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	method-override	\\xaa1df34906573f03e333b735da955a83134a230a52d251b8d8b60f76be428c8a	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d6574686f642d6f76657272696465222c2273636f7065223a226163632d31222c2273657269616c223a31377d	\N	\N
d0156199-2a5d-86a6-ac98-6a2d01eaeb54	18	2024-01-01 00:00:01.009477+00	2024-01-01 00:00:01.009477+00	2024-01-01 00:10:31.009477+00	2024-01-01 00:00:01.014449+00	2024-01-03 00:00:01.014449+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5af35ac847f210fc4b7c178f01501c7e	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	recipe-json	\\x9a5bbe1876a6ebb117027ee5c862ad02398d30be7151f1315ccb82ea3ba64d91	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31387d	\N	\N
243bcd39-0784-8cde-89ed-89016dc2fc12	19	2024-01-01 00:00:01.018048+00	2024-01-01 00:00:01.018048+00	2024-01-01 00:10:31.018048+00	2024-01-01 00:00:01.023035+00	2024-01-03 00:00:01.023035+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xebf74824b9ffbc389dd0c0771992b1ba	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	recipe-form	\\xd6a1f806fa6b21c0ee521af09bef97f42f8304b3dfda6cafff4ba0bd66bec2d8	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31397d	\N	\N
c96f6806-a1ed-8385-bfa3-5001610efd44	20	2024-01-01 00:00:01.027173+00	2024-01-01 00:00:01.027173+00	2024-01-01 00:10:31.027173+00	2024-01-01 00:00:01.032753+00	2024-01-03 00:00:01.032753+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9080c07f67c41aa15365ed93647c892e	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	quoted,"key"	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a225c2271756f7465642c5c5c5c226b65795c5c5c225c22222c2273636f7065223a226163632d31222c2273657269616c223a32307d	\N	\N
6b35e308-75f2-86fd-8d9d-ed42ed651859	21	2024-01-01 00:00:01.037116+00	2024-01-01 00:00:01.037116+00	2024-01-01 00:10:31.037116+00	2024-01-01 00:00:01.042649+00	2024-01-03 00:00:01.042649+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x1df295f48af77af0c48f4618c0847209	\\xa06a3c85a4c673f070b0a53db223dda5	default	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0c09500be867825779fc3ef8b4d0ceca34b07c7bb66d1948ee7c3452b0dc5721	v3	/composite	POST	/composite	\N	\\x31203230312073746f7265640a782d73657269616c3a32310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6d706f73697465222c2273636f7065223a226163632d31222c2273657269616c223a32317d	\N	\N
86f89f70-fcad-89c7-8569-d0c5c87ea4a5	22	2024-01-01 00:00:01.047369+00	2024-01-01 00:00:01.047369+00	2024-01-01 00:10:31.047369+00	2024-01-01 00:00:01.052997+00	2024-01-03 00:00:01.052997+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf9f4ca5d00a4e47477685fa33b046b85	\\xa06a3c85a4c673f070b0a53db223dda5	default	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x264a9a46b3fbd0766f35067f1a23441e8d01dd750c31a7f38e3546a018edcd44	v3-no-payload	/webhook	POST	/Webhook/	\N	\\x31203230312073746f7265640a782d73657269616c3a32320a7669613a312e31206f6e63656b65790a6f6e63656b65792d726571756573742d6469676573743a343039393363363339666662356631336130613265663563393363393635663130623430356632623837613337393237323338316461326462633135386466610a0a	\\x	\N	\N
1497765b-864d-8055-a793-06c64d2049c4	23	2024-01-01 00:00:01.057873+00	2024-01-01 00:00:01.057873+00	2024-01-01 00:10:31.057873+00	2024-01-01 00:00:01.063179+00	2024-01-03 00:00:01.063179+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3ba5fd0fc7e67df80648955e601f8325	\\xa06a3c85a4c673f070b0a53db223dda5	default	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22617574686f72697a6174696f6e222c2273636f7065223a22222c2273657269616c223a32337d	\N	\N
405cdef4-54e9-8d74-84fb-b72b36f835b0	24	2024-01-01 00:00:01.067084+00	2024-01-01 00:00:01.067084+00	2024-01-01 00:10:31.067084+00	2024-01-01 00:00:01.072081+00	2024-01-03 00:00:01.072081+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xac3927140c5a3be440d5b455148da812	\\xa06a3c85a4c673f070b0a53db223dda5	default	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6f6b6965222c2273636f7065223a22222c2273657269616c223a32347d	\N	\N
1e16e6de-b62a-8a06-ae5f-f6f639a41c1f	25	2024-01-01 00:00:01.075918+00	2024-01-01 00:00:01.075918+00	2024-01-01 00:10:31.075918+00	2024-01-01 00:00:01.081002+00	2024-01-03 00:00:01.081002+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x39deb21c74107a78e33abb9e62413ef0	\\xa06a3c85a4c673f070b0a53db223dda5	default	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365637265742d686561646572222c2273636f7065223a22222c2273657269616c223a32357d	\N	\N
d7a8aff7-554f-8854-8458-0939cdff4f0a	26	2024-01-01 00:00:01.351897+00	2024-01-01 00:00:01.351897+00	2024-01-01 00:10:31.351897+00	2024-01-01 00:00:01.361962+00	2024-01-03 00:00:01.361962+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\xb1d61d308aad6f7575785d7cbb513d61	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	failed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12759c60312134a4b013d06e6b2e68e97cdf639c21c37a3f0a49da022742805077142ae94139b87e2536362e7ee1573c991183c6930458b163896e360712c9a2bba7c7e260c326c51d6a02d91cbafda84891873	/orders	POST	/orders	\N	\\x3420343239207365616c65640a0a	\\x01e5299fea6bf8c1274496f998b09c0b5eb26fb3e4b7e826ae6cab5b0634133f18907c27c352db3df19f0c71962d9b2134a40b7f2f4eb1776216bc78cae743a02a5a2b93cee397499d4bf5d7013c8323cf49aab5e5e04faf516a9f345aa2661bed40845ae01a521df2f0f60baf04fc3e2cae590e8504edda138dc8ef3773365bf76ffc261207f4ca88bc75d5ebfd63c33cc375d6722545228c38d7a3afbdc3986e3d6212ab32beda016afff1b54e14c9ebff40cf3ad258af10832c1bc4357c2781	\N	\N
08bc744a-fff2-8102-b2eb-d951f7f32170	27	2024-01-01 00:00:01.367468+00	2024-01-01 00:00:01.367468+00	2024-01-01 00:10:31.367468+00	2024-01-01 00:00:01.378114+00	2024-01-31 00:00:01.378114+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x78a3581c7007653ed0b65019ccf7ed54	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	unknown	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127364434986f03ada67f4ce0ae3adf0b5f9ece1270965c368e543101eab224bd9fcabc9a76a185b6744036c3768dda241b36a7ca8cfbb7782b7637b4b4456adb309c5003cf60c795e95106b910a9fb8108b7c8	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
b5dfabd4-f905-80e4-b7a9-13f42f66c015	28	2024-01-01 00:00:01.383786+00	2024-01-01 00:00:01.383786+00	2024-01-01 00:10:31.383786+00	2024-01-01 00:00:01.390113+00	2024-01-03 00:00:01.390113+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x40fea663f11625706d43b87fa450625e	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	too-large	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1278e6ea12ad8625397b1c2e3a99909b62cd30194862f1a6db6f2b90af66fc37a59115b8040bc1f30a1d68d646b9be01bc85e504862b478e859a51784d5610eebfecc3016dd4fa17c11bdf115fb1f1b964fc7a3	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1271f925cf4a54db5f70592bf61cfbad1b615d64212cc263d24dd8f6e8accd3a72db93253d4472af0c65036f24ec0ee3ef457ee326773403e0494a372399a02bfa8517621b77b43f3dc3f8ce21efd50970f9328fc25f50dacca2017ff8e8bbcb214940de4d547f7371e8c559fc9691339ca46ece2fbc2b110e7a8fd8764067300a84d0bfca94de87b2d66bb91	\N	\N
91f47bf5-760b-8759-9bab-ea2f10b0fa9e	29	2024-01-01 00:00:01.395486+00	2024-01-01 00:00:01.395486+00	2024-01-01 00:10:31.395486+00	2024-01-01 00:00:01.401836+00	2024-01-03 00:00:01.401836+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0f3c03ade7b34665f517f44f75a3fb20	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1276e9cee3c27ac487721fb4d0d7b56d73404177fa0c412b93a4f40f4dd989e02244816b482ebb2d2f2c4f1513e11434168952e70f30c4717c63f2cdc3f1670061f178d1158c714b6911ff490ecb5f025fa9f46	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127c1118cdd100351ef3714054c170437e3b627672fd0789ed5d88c5ad1fecbf0dc845ab272a97063ffd42bf2bb5f173a655ee5c9f900968e578c492458ae8a0990cd36d6e0df2a42e8164e048b03dd42283fcfa634fedc935a9d077a880a9d98b94bad9bd76dc38978769bd11d5b66cbde8ace17e1b4e13042ee277e85aa0ed83466a31a6580b21dee6da81571f4a3a8a03b447c90c71de57c7a3bdcf9edf1413fd745612040b9220745820b2c7863bea46f3c29b116ef	\N	\N
066acb87-45f3-80a6-b98f-27897e57e08a	30	2024-01-01 00:00:01.406894+00	2024-01-01 00:00:01.406894+00	2024-01-01 00:10:31.406894+00	2024-01-01 00:00:01.413389+00	2024-01-03 00:00:01.413389+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x9238f486d1514c8f96947d2aacf29fcd	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	server-error	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1276d5b40e80d0b521acb6e198a837ca23b016cb67483d0701f160b6fb0043eb0e7c3191fd4666b7e208bb0799d502e65fb595618d5ba482a93ccaf85bb8d2368c092e1c8a8ae76dc012270cf4e9cea3a047f17	/orders	POST	/orders	\N	\\x3420353030207365616c65640a0a	\\x01e5299fea6bf8c1271882b45609d8566b1ed263793ef0963ff9ad05a6ab46c8f64213b2914e33562f18d5fd0f43b3649a2b351afcdd6643f184d8b2b8bbd80656e6480ed4328d67b282616e4846ef948ece506e0790f641cdc79fc3f7faa2fa31a905f12c41f42c526fa3c7d52916e9e6d1c54762e7671bdbbb871be7c56bc1753b34e1c820325be9e84c830009cbd276d74e78908b378e79616ea5e067e11cc97ab98258c96ad19d5b1ec178cbf8207ee8ec34fa1b190e10851c759593ec84ff336f32d8410f	\N	\N
9e455e45-c860-8e44-86a5-b0c27a15a3ad	31	2024-01-01 00:00:01.41904+00	2024-01-01 00:00:01.41904+00	2024-01-01 00:10:31.41904+00	2024-01-01 00:00:01.424994+00	2024-01-03 00:00:01.424994+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x85f2f1505895113ee988df59597c935a	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	binary	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1271b48ce847ae1789f0ecf686ec4b9d49b79af80dc583eaacba41263ea087fa3967da2d5e82e820ea3305dba8e98e0ab9a6297da7df8b2785234efb152bd01bb64d85de443fa57d686f0f125f93d7ee3fea3be	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12771443caeda5b9f7612a9c91b5a5d18965f304b87e2643ed6172444af11a7363754d20d08beeae733137c048aab6a1f9e56dd256904e76d77459f605235e5b0c9fb1d1c2a53fe255539a58842e41bf155d2496e7c314c3f9732093264fc083300b4fd0e8cf385cda06731ca9c7277b674850a3e822eccb34f0136073c58772f95d42b3610265b8b2ae6d6f5aaaa9a2f3f980fb00dac36c004847e4ef54769d278eb548bf87a9ecfccd56b2362933a1edbcaa7f59ae802a447c7a63f77a9ddd01bdc9f2abb48908133fab00c9bff80300f6f55b98308cf325d5a2433a58dc81b9165ce30145adc2c343e9681396633c07ff270b3a24e4bb8363d68adae96be4127c3371d17ae4140fec0e249a19ef7dc9446e5d86658839e01b13855b02bb017d7216ac05922281155bb2467959900534b48cd5e551d552ce84df50f8754658299f7f8a3897ee1bff078a6f5379d6958d5c6f560d04de79bbc5b4316662489bb61665aecdcc4c577dcee92d50566c33998f8be1a97f3e1094c9b7d6111fa09951864ccc1980cee34227e491473c3b9bde596dcb4b84fb422ccfbef58bbe3e7a1a91ef6010c2dc2e5ba2d0d5743264e281ede4427	\N	\N
de9d186b-a74c-8e9a-87c1-0c1f7be30259	32	2024-01-01 00:00:01.429432+00	2024-01-01 00:00:01.429432+00	2024-01-01 00:10:31.429432+00	2024-01-01 00:00:01.435037+00	2024-01-03 00:00:01.435037+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x748bd566ce5777cf4554dd2e64314461	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	empty	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1273f6fd47ad6abf0427492128c318f01b7b577dbf62f42593c7262cfb50f35bc35c30ea6d59cef2ac02359fd18da81bf89c57ec64df4559c437eef492118b1fe1f4fd76cd2257e1c9705faea71d05e2e960daf	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12762f0879f408366608e768502fd8ba93f76fb8c587e8a2154a7a4c4d4c09adf6e3081783b65bb12fa886dabb583ddb11b2de6141cc698f190bae06a4f73f72bf5c4ecc3adeaa1b3f06d3bea77daf4dc16f8462580171e1138df4f17557fa1d61da3	\N	\N
c67ce43d-117e-8c70-8844-db15a81e76c0	33	2024-01-01 00:00:01.439564+00	2024-01-01 00:00:01.439564+00	2024-01-01 00:10:31.439564+00	2024-01-01 00:00:01.445606+00	2024-01-03 00:00:01.445606+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xf9b8ab7ec0b1c155118de384fd91e9c5	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	no-content	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127ceace96016e91192a0c9f17e0d93b417c3a81496ab46705c52235443721e9d125749f6b49286515d6de7b797b2b990f0750e8a1954f6f9b4d2055ae4802a343f8fed2de7b2fe9ae08772778d188c8906d42b	/orders	POST	/orders	\N	\\x3420323034207365616c65640a0a	\\x01e5299fea6bf8c127266cf393214ab3726343895960a34cf33cc44089d4eef0173f179196fa33eb7eaa9d1dd6e59941d33e20f59e25f8883f8d0ffbf9752b9eea078a4c8dff6619b4e606a8b20225dc21ed8a8a2d04f1ce7db5bdaa54d8be4add5b59a6683c3007138c	\N	\N
568526bd-7da4-877d-8881-183b3ebe276d	34	2024-01-01 00:00:01.450754+00	2024-01-01 00:00:01.450754+00	2024-01-01 00:10:31.450754+00	2024-01-01 00:00:01.456505+00	2024-01-03 00:00:01.456505+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2653c44fbc87daec3eaeafb1f8b94c57	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	repeated-headers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12743f3d108cbc042209af755d748fdd24de6081888af2359458b5e119f922239ded0a2f2578113a0d6e49d285101083626e217abde36d9b4021942aeea018071599a90ab17fa87d65f44f9eb0d698000c3ee20	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127ea5404c009f2f69d555657189cefc5271071caafe65092fa57f6a18aff6f0acba9b4795a555946c3684f633d3d816eb5113a227d1f5f27fb277d34395ed9538ab62354a1797e97b7efd1293b18f07bb61ee12cb869faa5eb9e59faef3b40f46f4edaa19cbb37835ad4a62d3dc60b06ed4fc8724ea112ff79079e4cc803e2df4709a4f868e4937a5ab1eb63736eed447eb9ee9c5f1ab41707041df764ecc179db89c211c84d70140304272c22166f3517c90e2caf82e48b409f6641e13c95100e8dceafed5b715dcac7dd5dbd07dbd70842f938d6fa0ec26b376504d946a98749017a17f1da69c2c869	\N	\N
325c14f7-1f12-84d6-aa0b-d6e7631dad04	35	2024-01-01 00:00:01.461529+00	2024-01-01 00:00:01.461529+00	2024-01-01 00:10:31.461529+00	2024-01-01 00:00:01.468073+00	2024-01-03 00:00:01.468073+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x66caf88d310b6e10e3d77510e7b65630	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	trailers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12751927bc6bc7b86aad436de84f9d44c49229c60a8787fc72fc6c00cfd062c8e6aeab1baf5e3b810dce7e219bbc3d271661abe603f384d169459556aae79edc6732b754722244e9999e4c67b9d1aa69f16dd19	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1271b43c5a23b6218d4d5ae2deef842f7f0ac74fcee61ade0d20ccfe79abf70768ff440ecc0401626f83909842afe4440df4068d103cbaa4163ccf7dd0f5211e707c65f440fe1eed74bbf13f415b9a8d0f7ddf7adca89da55d6c7e2eafa3aae1e5136e36d548835f24ad6cb31d01e1f6d15d1c46da5f30e166c44dc13fc15e42d065879e777cb8ed473a6b92c7208b18907854935a1c5f5b1a7b09c3c335ef04ac0bce02c6bb71a5dd64099589e650930f7e0763b6f37bf07ebc61747ea3e79d00ab6bbb1ab499b8e960588	\N	\N
3778ec08-95cc-8c2f-99bb-91a2246cfbd1	36	2024-01-01 00:00:01.473205+00	2024-01-01 00:00:01.473205+00	2024-01-01 00:10:31.473205+00	2024-01-01 00:00:01.479313+00	2024-01-03 00:00:01.479313+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8b6fdae416e38dafcda52df82daefc57	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	traced	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1275d518512906a21eb42d33992863c13d1be5eacd8fa5ae61588457aebb050bd93ebd919cdfb7c266358297cdc5122eb2071f0bb185c52bda83422e2766cf2911273b581f6458c6e9b7e453a75d4a5f8986257	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127de5b2fbfeaa51c9f73b989f42ad151d5bf9e4780d1f5655034bcb7386d71688cd84d06fb06f4a1b2964e7249372d314a592a9466d09cbe8b49f73da5d22af54475dc0291484a2d5df3ac043a6efe81f9db975d1f1538b254b527bc3a4356b7ca423157aa4e07c90e2d95ec9f37882cc2f97b5b6cf3259115a0c70c5a263ad0a6c9b69cef5db57ebcdc654d13c23f6dff9b16cf85fa78a38d4bbf8a729375cd7a30b20f8f0aa8ab35bfa92032272fb9fe1835d0e8854f3c4d23c2b8647bffc23a1d5d551831f02b4239de1dc32262825ec4ef91291cea6c443201b9d8b4850bf27208b9cb1a4fdeba7a5747a5ac	\N	\N
80e756c7-3495-896a-9253-d663b76e64c4	37	2024-01-01 00:00:01.48448+00	2024-01-01 00:00:01.48448+00	2024-01-01 00:10:31.48448+00	2024-01-01 00:00:01.490546+00	2024-01-03 00:00:01.490546+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3ef593404fc417f57e814509c6ccb6a8	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	compressed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d71cd08dea36f1bd20e06116c591cf96df90ccdc64def23c62caec8c31319397c0dc5e14d029f76e2c91ea89f137024f462574e0cf0ca52ae9459151b89a8fea760cfc4c1f179b6d9b9d1e45ebad70e6ba2f	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12784e2f036beb34900d8bd6780b2d873b12b776ead870c4986c2ff2fa84ea6b2c17eacba155c2cb608a62d9e4c825bb12ec3c9095ddea77b542cac9874a5549a1b267a11b25797ffb1658886cec2b6811b8fc897401fd089f32607e28d21f1b0e5aad0acdb55af270233a0c8c70bbeb06f8635f8bf763626974c1c53f79342810bf7c50d94de85be9e106db517513c483111792c065f40c6d49a76ff6c5cdf68230291a1fb771b3d9261c59975b41a722fa93e5109d7c180240cd28cfabbc2c1aca525dff0170ca923e219df0e9f4c1804ffb5808a095ced8767bd37795387aa3bc35f14099986fa9356155bc433c4d0841eb95c175173cdac43b4a21712d3	\N	\N
4b941da2-52be-80e9-a0ce-6d1758317ba1	38	2024-01-01 00:00:01.49523+00	2024-01-01 00:00:01.49523+00	2024-01-01 00:10:31.49523+00	2024-01-01 00:00:01.50088+00	2024-01-03 00:00:01.50088+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x52efa77222daf93a1e01d2b33727c2c1	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	query	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12702b4042f8a0dd1295fdebb09d91e709ad71eed74def1d1c8e34a3e79fd0a1c437c05a54da8be6c21f6bf1d0d3f8728f9d0bb4e3582e068d144d3bd9a5b02160be5a7c0362fb7b046ab9ef3ec89b0a982b14e	/orders	POST	/Orders/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1277390d734a6615f9d89762d6b6fd4c3a7fd7df984a2900aff691a9a9763f24bf7ff79ce433802cca3e98aac8cea197d3464c95932f7500cd19f5cbf07680bf3a347f8e81b0579c91574c8f3559ca291ba1105b485f3cda19d33bdeec3fcf7e3248760342fa055e7b4992fe0178110ca69dfee1fcb895f45034bbcb501c068b2ca525a807827721704adcca468901ed569a3cef354790c98f5f1d1e670b0baf56cda36803eac2c322a3fbe2faa6ab601de98955fd5d76afa69d4	\N	\N
c711e0af-ba27-8cfb-a477-dc06dad4b287	39	2024-01-01 00:00:01.505317+00	2024-01-01 00:00:01.505317+00	2024-01-01 00:10:31.505317+00	2024-01-01 00:00:01.511477+00	2024-01-03 00:00:01.511477+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x03a3ac121df25119c25f66cb78dc6752	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1276a3d955801d8540c51d66a8f0b4098fb40ebe0bc399bca693c5795352c5c269f7df203d734c64f99500f1746e4f480cb8cb2cbfcfe12f7c36acd5a72940216554719aba0cd23f3b1dcb2cd395fb2282d1ce4	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d7a6aceb4da0f0cc8cc4c65e5c37b9cd03f2f4fba2c4eac9430af364c8d118f0edae415f9c94240c1e1cf099a13c23740b28c9120712c2f73c2b44549ee5847b15e5a58f24786deba5a213083a209c46cc9b627627d224a6c5c097911744a73374c9d118c36bd808089b37930e3798524398a88ccc2bb797fb0f48b7319245f2c6f3c947e7a20ab25c3edf23e4644cf9bb181655f6b594d288d994ac16a96a6182bfe4b7067473b8b6cdf47e65f6752e2a5a92e1d74e88e0	\N	\N
8812a293-f421-8c65-99d3-1ad05b848c0f	40	2024-01-01 00:00:01.516214+00	2024-01-01 00:00:01.516214+00	2024-01-01 00:10:31.516214+00	2024-01-01 00:00:01.521871+00	2024-01-03 00:00:01.521871+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfe301ad03468d5c0823841bee7e21f18	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	multipart	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12711c8b084ed23d9d45876bf8f609efe6920551ab0bb34aac5fdc8ca6fe8e612aecc279516616ab6abfd977117e87fba23d670d595a5c9334329d5866146035e6a661a7adf217d9a2fbbac2c5c6d97474766ac	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127041f2ee3d7d16263c6425e3c6a494609c6f18c6e7e928bb5ea79ea547877e2c0b6b89d865ee5bd5992c79f84d248ac3619540aac117cc9dcaa30b6ad5db4209e1edac61bcc15dbdb33b63034c8ea1209095f342fc926f07c04dfce4a73b06983c8079b9cb7cb558129a2eb621dbfb55d7e5eebe4565722bcd6522a7fe105fcf7899c3b4e5c78493d70cfcc222dbb0d2c1d4615f9ff0cdaafa18afdb0eaa2e3045632b5af0c629f7954b31c55adf2d6eeea413239776df4381627fcddbf	\N	\N
1e2aec87-9564-850a-904d-fb4cf91da49a	41	2024-01-01 00:00:01.526365+00	2024-01-01 00:00:01.526365+00	2024-01-01 00:10:31.526365+00	2024-01-01 00:00:01.531463+00	2024-01-03 00:00:01.531463+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6ccc003d16ebd15c1681c0161548a1c2	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	invalid-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127cddc636693852b00a3a8f4469fe78828b36edff0740117f1cf3d60f9abe2d1e3d225a1ab6f3bb893696ff8d077ebec2a20d715531d8c269c342150e8251da65183c445424002d38c0d223b4a74ad248d79c0	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278a3ca5c5ead46a289b098f27ecb7699e79e210e64adf2983b8f8b1d30add31e23af644afeed3febf4816d1a18731d7022caf7043b37780bb9b5d1a518352cdd363297b9f80b2709419c14e0e9151f44e563b0ce2b41ac54d61d8173311e338249f1817b85134efaeb4a3434e0380b2003d8098cb16c8a250217cfff36bdade775f5dea334d635b741ed3a27a28711b5342cb36cd7ea5457546ff04a1e4395570a01298de0d9dc3d7be97c9e79adadaf483dea2bf2b29416a41288b9786b5d63a	\N	\N
12756b0c-5286-8590-bfd8-07be15e565ac	42	2024-01-01 00:00:01.535449+00	2024-01-01 00:00:01.535449+00	2024-01-01 00:10:31.535449+00	2024-01-01 00:00:01.540624+00	2024-01-03 00:00:01.540624+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xddba14421032fef0fd9def7f21652626	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	method-override	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f1dc8ade8f88e847d0125d45b493a346eadb3f7e2511e42612421d1d19b0ab6d108a73827636da135bb78818537b6e4c91a09a3a211fba602f9f323102d793fa60cd5ba729521ef1a182167ed8927962af2a	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1273683b7ffd65432e31bd7f76d4eef934a2c262b77ecf0bc1e43d6367c31ec53bdd4f533a04a76444b385554bda7e2430813393b534558dc422b537c8cd874a0f51f81fc446c176021c8a9494afc02c40a5bea934e65bc8ca9c47dc38e2040cc4405823b034313d0536e0d87577bf79c5f2dbe9d4efc7205221887d00487568f7de6459d944b016dfa0917b68e279589bf8c262bdd5ef37794486e06300d3d79aae868be491f42834506578ad65f20435ef56b339b2d9af35b0c68e81b75be79884b39bd	\N	\N
8c7bd95f-97eb-89de-a3ca-8b1c8eec7c6c	43	2024-01-01 00:00:01.544923+00	2024-01-01 00:00:01.544923+00	2024-01-01 00:10:31.544923+00	2024-01-01 00:00:01.550171+00	2024-01-03 00:00:01.550171+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xefb31eb53e7c49004f2d3446d3566ea8	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	recipe-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1272520da93b401942f6b7e3c4be0af3541640f2cc65c47da5e86a9563c5269a7a26969b6a36ce475819ea44589890183c0a19254dc3e96597f2c2374c82a5bdaa963bcf1da45765f0d03c31a4aabee896a346e57fc10906ee1ef680f371433dfc7b890fbd0a38777b933658b79e2593c7f616de746947481dcaab24e2df801a48003e44dde6d9ae8380752411e42	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12748b93e8732db6ba0e07020298be7f05cf0e8590e5ea59590e4ac481a62f48f2eb217c7d3024851f166f61a9d7ad90381880342ba255ef744a4ed295e7d9d2daefdfdbbb12f31c097a2a204bce1fdd809ae720c63210fe93bea7dc986c3bf8e7343036539dae80a91b80bfc9df5b28bfbbad627cad131d94d8837acfc641aea33d57b90005b52f75b48a08cf52cbff3e7bb7ce65ec8cf04b6b45634f04b11c0fe0fe85e4bf47a860ee2c45c774bf3d8feca0d0c27ed9fae9da539f96ead26ae	\N	\N
b74ea7e3-5462-8f58-a4f8-c7db1ee843a2	44	2024-01-01 00:00:01.553843+00	2024-01-01 00:00:01.553843+00	2024-01-01 00:10:31.553843+00	2024-01-01 00:00:01.559144+00	2024-01-03 00:00:01.559144+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc5a83782445c338b65f4f7315c82085f	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	recipe-form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e46a00d7168a6930baa23edff7e0e1fb22619f56ed640337da0f7bdd2c59d3befd03754708aa47127ab22feec22ffb5072c246c39f02c888b3d24b810074c296f19214802a6cc9bb62c7c452990d416f14de1b9b83b2185042befe9be53337615accbb16226491ca8b8ff9e075619679797a23fa380b07a559225c67a79555ce6d0ed7642adac1e7dfca4e2656	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127518e2506a083c4926e25110121147ae1d2f7f100a2c7923eb0aead1480bd561e666f062ea0e6814b1b0c3c2602a17e1ea4ac6732dafd763426e2a6b225c3fe0ef2fbe71fe6ec096c4856a28ac7654fccb43c38154fe62acc4d543acc5e72a73842e1599b9eca2bb9b08ba9e05b00c2eccee4de8c522790440e291cdc03f13b387069b5da5e749c346d2f872910eb33312073b92acc9dc2720b7d39d774892a4a074c539b6c87739f86e687710c176647135f2efaf1ba27ebfeb9479b25397c	\N	\N
84c9bbbf-51bf-81dd-b7d7-0d967010b77e	45	2024-01-01 00:00:01.562676+00	2024-01-01 00:00:01.562676+00	2024-01-01 00:10:31.562676+00	2024-01-01 00:00:01.5674+00	2024-01-03 00:00:01.5674+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa6f72f35160dfaa3a7918ea174af25c1	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	quoted,"key"	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1275a37cbfc02509b26e3b407af318de9c0a59ede5c2f102f1e72659b7e22b9c41fd32072ae668472bcefebcc0719c0eb430a363b983f180f825e5ee2b6797ef62e9e0a0385300c6f35f1c08c10a0dbc91cf558	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127b3c2d470be9d9316c3f68c86bc82c2f3cd88dcfe08b388ebbdeeece9e9ada577102c39a894857fc7b5f1c9906f6678026a11ad93fe8df3b68e8d2ea3e9ec868072ad345a4631b629634e3497e173af3cadc8e17ab72087f9f919e50d2799859474510829097959fc41456bd7b1d97eb5cfdfecb1026e2c4fd91272b0e61530aba1fd24901a1b5d54902b2731edc23235f293db19378d1f9dc4a706b69c651054d3e2d1b353062592b7476266a3284b2d75e7017b23fe421f752ac108d0483e0235bb7ced83e608a6eea8	\N	\N
3f469ca2-9e0f-8f2a-9593-cdac1b6ef8fb	46	2024-01-01 00:00:01.570772+00	2024-01-01 00:00:01.570772+00	2024-01-01 00:10:31.570772+00	2024-01-01 00:00:01.575529+00	2024-01-03 00:00:01.575529+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd4ab3b5fc86ce2afad6bc57c0d3d8c92	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1273609aa9aec37638d3bac3a297d18ddeb4f81a77e4fb956209e959aa3f16dc0c9363e5e5e9904d3ae534ad815dc2d902ab0bc8419784517d9794b283aed68d3402fe65227238f1ce299638b8dda72db4ffa23	/composite	POST	/composite	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127765dc5de1e093b1257eec5825d3a91ecbeba2903c7b5bc420e8a3351b9803b0bfd6480ebd8a793f91c57e8c9172ad5309e4fb64fa39a27b26558db3f3635260ea40ff531fdec7b884ceeee24722a78e04f86510e9dc505e74d4194a814b480e0123c6fcabe0b1078033ca949cc0abc1c8403a3937047be941e8cb6340e470460f3f0ce04c14c6b22ebeb746fca4162e02ac387254e63eec7ea6acf6c4540af838db09f528179d43f731884a9758cd095a1c79c3751423f06e6dd2577fd	\N	\N
bb706bca-c217-81fe-b6be-78ded006a023	47	2024-01-01 00:00:01.578778+00	2024-01-01 00:00:01.578778+00	2024-01-01 00:10:31.578778+00	2024-01-01 00:00:01.582908+00	2024-01-03 00:00:01.582908+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x11e3b86fc8bde4c85929f40f7260a01d	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127ae02634701836fd8eb844cfa341178e2d322478869bff77d4ff9876ff50e784b58a9f1361b371cea651dbe63f8e7b24e5dee4ec6ab984d0ca90b88231c7cf8de9cfe3bfcbf2db0ecd4b6dcf810ae4969cfa2dcb4da9a68c5e6bcf0c460	/webhook	POST	/Webhook/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127376bcfb5b49bb1d98bb0149093df2e94bddbd7852955909d53dc0a18ff444bebc66e756222275575e3b2e39d2e2a3ee3ded3217a6cb57a2a07b84f8c30de0f937465b9cdc91059ac005afec56e6b807deb310fdd6d184899f1c9e397b62f2f087541f50bc29842c4c179c7c969f5caacc5c8ddb309748e753bf545b68d974fb3685a70925645817e0caec6cf16cb18189d7e110becc8fb05bf9424701e81ff90aa1498a677635a74c2b1a8c32461b6e3c3288f93d3366e6d7601	\N	\N
0a5d143a-02a9-8b5b-88cd-161f531775b4	48	2024-01-01 00:00:01.585812+00	2024-01-01 00:00:01.585812+00	2024-01-01 00:10:31.585812+00	2024-01-01 00:00:01.590674+00	2024-01-03 00:00:01.590674+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2ea91cc7a675fb19fef1a01619e6c23a	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f813aea48e00f107baee9b81b7e664455c8235b99d53c4aa56acada1742a2003f68d79c6076d5d6be6daef56f759ab5e757c264f6a60dc5de34c34cd9c7ae9dce051541a508bab83454067fc31e2de6ccd49	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d7b17c4779dae26d249dc9bfdc938b3cbfdb80310f55d06b022e4aed25d9b4f2a7ec6cce01a310efff083cae76596e35716e7eacd387102d53f5f0686a61de861a0b2d268915cd873b145dda51108ec41d9d3f4b79d355c2773f183961ef83591082ec14d05f54051a1eba6e71c620a742da8ad6519787709f44f01e0a579886a08ad659831805bd375e1861157a63e72706e6d16ea1562319a090d9d804b81f775a92e014ca47727a88df88d1c51d383007da0132c86b6165cae5dd	\N	\N
a36eaf54-85af-89c4-b623-19b9d21ff4fe	49	2024-01-01 00:00:01.59412+00	2024-01-01 00:00:01.59412+00	2024-01-01 00:10:31.59412+00	2024-01-01 00:00:01.5996+00	2024-01-03 00:00:01.5996+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xeacc12e5e33acf6e075437b4e5fdbbb4	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127be14bf0a19ef4dd64a2d8d61cbf95c1c89eb7bd4544ac935c90e440e701f6da20a7d7dfbde42a4e2f4e2cbbd1123ef78bf8bd768cb41f7875399313e43d863f81ed81cbe4664908269d68127e5a03d467100	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d89f064196192f9f59d2385d281bb7e3f5e1c356dd1eb1fda76933012eae811cb2c10fb9773b1a2e540252f2972f73229ffd3f4b3e4da8db7a165a0b9d9308d46a6a5d3e3a5299f32a63f75b39218bd826dc150b6c91aa1d7cd3fa9386f988452153d460a6b5bf82cb36dd9f9cf570f4ca570957041bceb1a9197f281f70a8409e7edd704df2810851943243a1e75dc8c3f691ede0664c0add2e2ecb2aac31dbd6e83304d5e4c51fb2d2b26c6d61101aaeb6c1d546	\N	\N
516e798e-ce91-84bd-a2d9-f01973999c79	50	2024-01-01 00:00:01.604021+00	2024-01-01 00:00:01.604021+00	2024-01-01 00:10:31.604021+00	2024-01-01 00:00:01.61124+00	2024-01-03 00:00:01.61124+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd177d6534754ad541b2b106b96833bad	\\xded2e1486c8ab9d60e19f7f73b59bddc	encrypted	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127b21e93defa444b7fc36947fce91ffdd8a979749dc4609d2b7a80289c9468268ba9caa2f8a9241acca7ae5498e436009a6b568a217f96ab38beb1f1a6e0332c495b72861f30d77898f75b6610bbbc5687f91f	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127c2bdac6029d845f41c1f8c967167af5c8824f2c9ae753a1c92c0452da5a6e4d10f98810b1c9ea6cdfea4554dc5daf5d902bd022a43766f079d59aa12bb3299a3c53f3341e0e8fae6d9627fc382ad5206011547cf7b1d382aa8d26a4443a52928c848ecc507f797e2c3142550305df46b6da964994687780719a8693d29cad36800a3bd4104f315a84dc136b2d674923fb9016ff221a62666ae4bd35be0edfc90b45e0b836959a23e2a96ffb5b157fba865ec6ba014e1470a69c9d691	\N	\N
697a878d-893a-82b0-8c69-30d7e267bef7	51	2024-01-01 00:00:01.656015+00	2024-01-01 00:00:01.656015+00	2024-01-01 00:00:01.656015+00	2024-01-01 00:00:01.663153+00	2024-01-03 00:00:02.656015+00	0	172800000000	2592000000000	\N	1	201	t	completed	\\xc3bf994efcc0433988d3bca45c061357	\\x00000000000000000000000000000000	default	sql	acc-1	sql-interface	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\\x31203230312073746f7265640a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e0a0a	\\x6f72646572	\N	\N
13e535f5-1c1b-8e34-9222-ca5e996d6e67	52	2024-01-01 00:00:01.686998+00	2024-01-01 00:00:01.686998+00	2024-01-01 00:05:01.686998+00	\N	\N	300000000	172800000000	2592000000000	\N	1	\N	f	processing	\\x6bda0a94ce734c568138ed7723c4cf27	\\x00000000000000000000000000000000	default	sql	acc-1	leased	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\N	\N	\N	\N
\.


--
-- Data for Name: idempotency_nodes; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_nodes (owner, alive_until) FROM stdin;
\\xded2e1486c8ab9d60e19f7f73b59bddc	-infinity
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

\unrestrict Xm5KoXzxEgoRDTsJU7qIDT8HXXxL8rsB7ZQZTZnFaeerO8N82hRJ3h4rAoXMt4d

