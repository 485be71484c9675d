--
-- PostgreSQL database dump
--

\restrict CIDkhccadJCBkBm04ECnsUJic4VhdjVKffeD4Et3nVKWUNyib8m0DkPH3RF8Ol0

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
            expires_at = greatest(k.expires_at, finished + k.ttl_micros::float8 * interval '1 microsecond'),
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
            expires_at = finished + k.ttl_micros::float8 * interval '1 microsecond',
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
        expires := started + ttl + least(ttl / 1000::float8, '1 second');
    ELSE
        is_abandoned := oncekey._is_abandoned(id, token);
        IF is_abandoned THEN
            RETURN false;
        END IF;
        deadline := started + lease;
        lease_micros := (date_part('epoch', lease) * 1e6::float8)::bigint;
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
        nextval('oncekey.idempotency_claims'),           -- claim_no
        coalesce(created, started),                      -- created_at
        started,                                         -- started_at
        coalesce(deadline, started),                     -- deadline
        expires,                                         -- expires_at
        coalesce(lease_micros, 0),                       -- claim_ttl_micros
        date_part('epoch', ttl) * 1e6::float8,           -- ttl_micros
        date_part('epoch', unknown_ttl) * 1e6::float8,   -- unknown_ttl_micros
        coalesce(attempts, 1),                           -- attempts
        lease IS NULL,                                   -- transactional
        CASE                                             -- state
            WHEN lease IS NULL THEN 'completed'
            ELSE 'processing'
        END,
        uuid_send(token),                                -- token
        E'\\x00000000000000000000000000000000',          -- owner, which is no node
        namespace,
        'sql',                                           -- scope_source
        scope,
        key,                                             -- idempotency_key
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
        nextval('oncekey.idempotency_claims'),                 -- claim_no
        now(),                                                 -- created_at
        now(),                                                 -- started_at
        now(),                                                 -- deadline
        statement_timestamp(),                                 -- completed_at
        statement_timestamp() + ttl,                           -- expires_at
        0,                                                     -- claim_ttl_micros
        date_part('epoch', ttl) * 1e6::float8,                 -- ttl_micros
        date_part('epoch', interval '30 days') * 1e6::float8,  -- unknown_ttl_micros
        1,                                                     -- attempts
        true,                                                  -- transactional
        'completed',                                           -- state
        uuid_send(gen_random_uuid()),                          -- token
        E'\\x00000000000000000000000000000000',                -- owner, which is no node
        namespace,
        'sql',                                                 -- scope_source
        scope,
        key,                                                   -- idempotency_key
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
    IF TG_RELID <> 'oncekey.idempotency_keys'::regclass::oid THEN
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
    repeated_header pg_catalog.text;
    head pg_catalog.bytea;
    subject pg_catalog.jsonb;
    is_committed boolean;
    is_resumable boolean;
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

        -- Reject a second value of the `SINGLE_VALUED_HEADERS` in Rust. Clients differ in which value they would use.
        SELECT name INTO repeated_header
        FROM unnest(ARRAY[
            'Access-Control-Allow-Credentials', 'Access-Control-Allow-Origin', 'Access-Control-Max-Age',
            'Content-Disposition', 'Content-Location', 'Content-Range', 'Content-Type', 'ETag', 'Expires',
            'Last-Modified', 'Location', 'Retry-After'
        ]) AS name
        JOIN string_to_table(header_lines, E'\n') AS line ON split_part(line, ':', 1) = lower(name COLLATE "C")
        GROUP BY name
        HAVING count(*) > 1;
        IF FOUND THEN
            PERFORM oncekey._reject('headers', 'an object with only one ' || repeated_header || '; keep one of them');
        END IF;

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
        k.transactional,
        k.first_token IS NOT NULL
    INTO subject, is_committed, is_resumable;
    IF NOT FOUND THEN
        RETURN false;
    ELSIF is_committed AND outcome = 'failed' THEN
        -- Raising this error rolls back the UPDATE above.
        PERFORM oncekey._reject('outcome', 'completed, since the application committed this response in its own '
            'transaction and a retry would repeat those writes; give a 4xx if you have undone them');
    ELSIF is_resumable AND outcome = 'failed' THEN
        PERFORM oncekey._reject('outcome', 'completed, since the operation is resumable and a retry would repeat its '
            'steps and payments; give a 4xx, and undo them afterwards');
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
 SELECT 2 AS version,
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
42084474-97ab-8541-b302-00487cf31b00	1	2024-01-01 00:00:00.877555+00	2024-01-01 00:00:00.877555+00	2024-01-01 00:10:30.877555+00	2024-01-01 00:00:00.887287+00	2024-01-03 00:00:00.887287+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\xecaeef3b7bd3b6c367807a47fb257001	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	failed	\\x9310d93d7c2c35e9cc701acb4c30070967e4d782dfe8e79a23551a60198c88f7	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/orders	\N	\\x31203432392073746f7265640a782d73657269616c3a310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226661696c6564222c2273636f7065223a226163632d31222c2273657269616c223a317d	\N	\N
64796f64-4ed7-89db-9b22-c3f9ab7c787c	2	2024-01-01 00:00:00.89192+00	2024-01-01 00:00:00.89192+00	2024-01-01 00:10:30.89192+00	2024-01-01 00:00:00.89976+00	2024-01-31 00:00:00.89976+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x233cc551186d25937a00cb9cc052941b	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	unknown	\\x9310d93d7c2c35e9cc701acb4c30070967e4d782dfe8e79a23551a60198c88f7	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
273fd428-81ce-87a8-9baf-339aef04309a	3	2024-01-01 00:00:00.904397+00	2024-01-01 00:00:00.904397+00	2024-01-01 00:10:30.904397+00	2024-01-01 00:00:00.90874+00	2024-01-03 00:00:00.90874+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd710347fdf778b7ef46542c027251043	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	too-large	\\x9310d93d7c2c35e9cc701acb4c30070967e4d782dfe8e79a23551a60198c88f7	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/orders	\N	\\x3120323031206e6f742d73746f7265640a782d73657269616c3a330a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\N	\N	\N
6feccad7-becc-884d-9633-16c83401a462	4	2024-01-01 00:00:00.912466+00	2024-01-01 00:00:00.912466+00	2024-01-01 00:10:30.912466+00	2024-01-01 00:00:00.916608+00	2024-01-03 00:00:00.916608+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x672878ccd7baad464cf54d6723b166a5	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	json	\\x9310d93d7c2c35e9cc701acb4c30070967e4d782dfe8e79a23551a60198c88f7	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a347d	\N	\N
6c8eae25-c603-80de-bdf7-468a2a923bb0	5	2024-01-01 00:00:00.920131+00	2024-01-01 00:00:00.920131+00	2024-01-01 00:10:30.920131+00	2024-01-01 00:00:00.924195+00	2024-01-03 00:00:00.924195+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x9bc163fbb778cf0f27985839d13c3305	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	server-error	\\x9310d93d7c2c35e9cc701acb4c30070967e4d782dfe8e79a23551a60198c88f7	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/orders	\N	\\x31203530302073746f7265640a782d73657269616c3a350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365727665722d6572726f72222c2273636f7065223a226163632d31222c2273657269616c223a357d	\N	\N
1f537646-7988-83e0-a935-80fb9643c075	6	2024-01-01 00:00:00.930569+00	2024-01-01 00:00:00.930569+00	2024-01-01 00:10:30.930569+00	2024-01-01 00:00:00.935626+00	2024-01-03 00:00:00.935626+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xab3ac69c06050a1c936f5b01eb062609	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	binary	\\x9310d93d7c2c35e9cc701acb4c30070967e4d782dfe8e79a23551a60198c88f7	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a360a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\\x000000060405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c	\N	\N
b790a84f-5c4a-868f-8242-8a8b91fce074	7	2024-01-01 00:00:00.939999+00	2024-01-01 00:00:00.939999+00	2024-01-01 00:10:30.939999+00	2024-01-01 00:00:00.944847+00	2024-01-03 00:00:00.944847+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf6cd460dc7d1585bacfbd14f3047c35c	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	empty	\\x9310d93d7c2c35e9cc701acb4c30070967e4d782dfe8e79a23551a60198c88f7	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a370a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
7b378bb9-6b20-82b3-8aa5-e94de05c085d	8	2024-01-01 00:00:00.948747+00	2024-01-01 00:00:00.948747+00	2024-01-01 00:10:30.948747+00	2024-01-01 00:00:00.952903+00	2024-01-03 00:00:00.952903+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xad0151172617046292454da2b31d6458	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	no-content	\\x9310d93d7c2c35e9cc701acb4c30070967e4d782dfe8e79a23551a60198c88f7	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/orders	\N	\\x31203230342073746f7265640a782d73657269616c3a380a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
c125ca7b-43c6-84c1-8cfb-813fe062b4d8	9	2024-01-01 00:00:00.956676+00	2024-01-01 00:00:00.956676+00	2024-01-01 00:10:30.956676+00	2024-01-01 00:00:00.96296+00	2024-01-03 00:00:00.96296+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb9ba937a2bf723b64b6906856d2c0e73	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	repeated-headers	\\x9310d93d7c2c35e9cc701acb4c30070967e4d782dfe8e79a23551a60198c88f7	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e3b207469746c653dc3a90a782d656d7074793a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a2272657065617465642d68656164657273222c2273636f7065223a226163632d31222c2273657269616c223a397d	\N	\N
ed12a203-18a0-8375-b4ab-62110e796045	10	2024-01-01 00:00:00.967151+00	2024-01-01 00:00:00.967151+00	2024-01-01 00:10:30.967151+00	2024-01-01 00:00:00.972345+00	2024-01-03 00:00:00.972345+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa863642a0cdf527aab00c1452a4853e3	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	trailers	\\x9310d93d7c2c35e9cc701acb4c30070967e4d782dfe8e79a23551a60198c88f7	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/orders	\N	\\x32203230312073746f7265640a782d73657269616c3a31300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a782d636865636b73756d3a310a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261696c657273222c2273636f7065223a226163632d31222c2273657269616c223a31307d	\N	\N
c8de5694-4fbf-8226-bd30-43f634e1dc13	11	2024-01-01 00:00:00.976169+00	2024-01-01 00:00:00.976169+00	2024-01-01 00:10:30.976169+00	2024-01-01 00:00:00.980941+00	2024-01-03 00:00:00.980941+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2f65ad63385b05eb5877dc6b843b4bc3	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	traced	\\x9310d93d7c2c35e9cc701acb4c30070967e4d782dfe8e79a23551a60198c88f7	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/orders	\N	\\x33203230312073746f7265642031313131313131313131313131313131313131313131313131313131313131312d663263613462323164353165666337350a782d73657269616c3a31310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261636564222c2273636f7065223a226163632d31222c2273657269616c223a31317d	\N	\N
c9fa99c0-44ab-8692-9215-5916178d7f58	12	2024-01-01 00:00:00.985047+00	2024-01-01 00:00:00.985047+00	2024-01-01 00:10:30.985047+00	2024-01-01 00:00:00.989161+00	2024-01-03 00:00:00.989161+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2c1c4e9afbcff6ab6bdc1d1877ce716f	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	compressed	\\x9310d93d7c2c35e9cc701acb4c30070967e4d782dfe8e79a23551a60198c88f7	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31320a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a636f6e74656e742d656e636f64696e673a677a69700a0a	\\x1f8b08000000000000ff15cc310e80201044d1ab6ca646b36aa59de7100b4c88858889b015e1ee2ce5bc647e417a041b61b7c2ec5718827b3f8959711a67f68b4a7677d27d4409c150fec51b2ab89406ee871eb011f5ac0d31f0bcf550000000	\N	\N
be231067-70e1-848a-a988-cb1790595043	13	2024-01-01 00:00:00.992097+00	2024-01-01 00:00:00.992097+00	2024-01-01 00:10:30.992097+00	2024-01-01 00:00:00.996054+00	2024-01-03 00:00:00.996054+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x844af48c54aefa3cada3cd4bfec60d96	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	query	\\xb41933bfd0664803dd867b84c4321030915fef20acee088f1dda355e6985e2c6	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/Orders/	\N	\\x31203230312073746f7265640a782d73657269616c3a31330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227175657279222c2273636f7065223a226163632d31222c2273657269616c223a31337d	\N	\N
f8912922-df75-8b06-828d-a91a193c9969	14	2024-01-01 00:00:00.999918+00	2024-01-01 00:00:00.999918+00	2024-01-01 00:10:30.999918+00	2024-01-01 00:00:01.00418+00	2024-01-03 00:00:01.00418+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x58b407c98ff698c8b50ab943485a86d5	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	form	\\x4ed1a004d58eda432c3904684b380fc50ca66527c5d94f23782ea490a4741e3d	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31347d	\N	\N
eae8e5eb-1e45-822c-b5e1-75ed797e9a7a	15	2024-01-01 00:00:01.007938+00	2024-01-01 00:00:01.007938+00	2024-01-01 00:10:31.007938+00	2024-01-01 00:00:01.012942+00	2024-01-03 00:00:01.012942+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3c9e46ec6adee2406d52548b12f8ef9f	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	multipart	\\x7b2ff56222e8f1893fd2fab4cb1ef2c372720a7b9b59a21fd8f3f7fb5a04e7d5	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d756c746970617274222c2273636f7065223a226163632d31222c2273657269616c223a31357d	\N	\N
46224a5f-0c54-8453-a9a3-bee8b2d0f368	16	2024-01-01 00:00:01.017611+00	2024-01-01 00:00:01.017611+00	2024-01-01 00:10:31.017611+00	2024-01-01 00:00:01.022843+00	2024-01-03 00:00:01.022843+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd65744fa872e306cf8ed5f11d63d19e4	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	invalid-json	\\xfec97dbc9ae6fc5ab9165fe3d67344fb2511343273ae864b0abbbefc302e639f	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31360a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22696e76616c69642d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31367d	\N	\N
4c5865a2-75f2-80b1-9b34-f4e9b1b086ef	17	2024-01-01 00:00:01.027181+00	2024-01-01 00:00:01.027181+00	2024-01-01 00:10:31.027181+00	2024-01-01 00:00:01.031667+00	2024-01-03 00:00:01.031667+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x21d78933fb64f09b73ff20495869321b	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	method-override	\\xea277747e9a54ca59f79aa70ece59483336976d2c61162574594e0cdf7e442cd	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d6574686f642d6f76657272696465222c2273636f7065223a226163632d31222c2273657269616c223a31377d	\N	\N
d0156199-2a5d-86a6-ac98-6a2d01eaeb54	18	2024-01-01 00:00:01.035411+00	2024-01-01 00:00:01.035411+00	2024-01-01 00:10:31.035411+00	2024-01-01 00:00:01.039852+00	2024-01-03 00:00:01.039852+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf39af030e0eda80e17a74ded3930b742	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	recipe-json	\\x98e7ae6e59a642d4cf9bfbbfbbf3bbf9b4c755eaa9fa66e923837fb7d71416fb	v3 headers=host3+b759d973e46ce638f9258aa8140500d2,x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31387d	\N	\N
243bcd39-0784-8cde-89ed-89016dc2fc12	19	2024-01-01 00:00:01.043808+00	2024-01-01 00:00:01.043808+00	2024-01-01 00:10:31.043808+00	2024-01-01 00:00:01.048226+00	2024-01-03 00:00:01.048226+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x89a619596de619ada62e46a7cb8fb5f8	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	recipe-form	\\xb70cde2be080abf3a18cb5d0ac71b3e75158c82cecfa493098640c3352ac2eeb	v3 headers=host3+b759d973e46ce638f9258aa8140500d2,x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31397d	\N	\N
a22b24fe-4c06-86a1-9ba2-a02fb679dcab	20	2024-01-01 00:00:01.05165+00	2024-01-01 00:00:01.05165+00	2024-01-01 00:10:31.05165+00	2024-01-01 00:00:01.056046+00	2024-01-03 00:00:01.056046+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xac7036c7ec4ef2f639aded7ab5ccf623	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	undotted	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22756e646f74746564222c2273636f7065223a226163632d31222c2273657269616c223a32307d	\N	\N
ae5ab8fe-98ca-8e30-9ef2-aa45d28fb611	21	2024-01-01 00:00:01.05978+00	2024-01-01 00:00:01.05978+00	2024-01-01 00:10:31.05978+00	2024-01-01 00:00:01.06413+00	2024-01-03 00:00:01.06413+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7352444c62278d2b46112af5fe303a12	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	undotted-and-dotted	\\x3ce4d99ad018de1c199d519f07fbcfc1c4e53d9081d1965469cd99f5550f3017	v3 headers=host3+8456bda483332e6b050327d3a16d98eb	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22756e646f747465642d616e642d646f74746564222c2273636f7065223a226163632d31222c2273657269616c223a32317d	\N	\N
1677ccbd-d3ab-86d9-a154-6e51cd1a78d7	22	2024-01-01 00:00:01.067411+00	2024-01-01 00:00:01.067411+00	2024-01-01 00:10:31.067411+00	2024-01-01 00:00:01.072529+00	2024-01-03 00:00:01.072529+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x81099dfe02ba2cf7b725bda33552fb23	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	forwarded	\\x45cb31612b3b4d3e5da1619591a9116ca7f61c485b1d5f0c976d7ac9e5e41922	v3 headers=host3+066ddcb87360f3ca3f6b536ea6b287be	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32320a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f72776172646564222c2273636f7065223a226163632d31222c2273657269616c223a32327d	\N	\N
ffd8254e-2f5d-8b56-91c4-a1a512a35d77	23	2024-01-01 00:00:01.076331+00	2024-01-01 00:00:01.076331+00	2024-01-01 00:10:31.076331+00	2024-01-01 00:00:01.080594+00	2024-01-03 00:00:01.080594+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe04635f0ee7daf08516e5c582fa1af8f	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	address-and-forwarded	\\x7a85c37cfbc8795d283231ce7f7a2a95a419cf7f79313ff39c50372399839c9a	v3 headers=host3+561404b87cf3ab0422bc96915b763c1e	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22616464726573732d616e642d666f72776172646564222c2273636f7065223a226163632d31222c2273657269616c223a32337d	\N	\N
c96f6806-a1ed-8385-bfa3-5001610efd44	24	2024-01-01 00:00:01.084305+00	2024-01-01 00:00:01.084305+00	2024-01-01 00:10:31.084305+00	2024-01-01 00:00:01.089765+00	2024-01-03 00:00:01.089765+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9df2d754cde85f9b229c9b9a6813df59	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	quoted,"key"	\\x9310d93d7c2c35e9cc701acb4c30070967e4d782dfe8e79a23551a60198c88f7	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a225c2271756f7465642c5c5c5c226b65795c5c5c225c22222c2273636f7065223a226163632d31222c2273657269616c223a32347d	\N	\N
6b35e308-75f2-86fd-8d9d-ed42ed651859	25	2024-01-01 00:00:01.093856+00	2024-01-01 00:00:01.093856+00	2024-01-01 00:10:31.093856+00	2024-01-01 00:00:01.098332+00	2024-01-03 00:00:01.098332+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x09b2d1306765a4a57eb60893bc315f3e	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0a67c0b0ac169c8ce6b17bec3a41cf2e95fa17fd9bbd9f78073e88e47483e90a	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/composite	POST	/composite	\N	\\x31203230312073746f7265640a782d73657269616c3a32350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6d706f73697465222c2273636f7065223a226163632d31222c2273657269616c223a32357d	\N	\N
86f89f70-fcad-89c7-8569-d0c5c87ea4a5	26	2024-01-01 00:00:01.101804+00	2024-01-01 00:00:01.101804+00	2024-01-01 00:10:31.101804+00	2024-01-01 00:00:01.106226+00	2024-02-15 00:00:01.106226+00	630000000	3888000000000	2592000000000	\N	1	201	f	completed	\\xd45e8a06643f04de049f086568924e4c	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\xa5382734ac055d04a0590a7eeb816158fd5271160374ce35c7e71480a2496766	v3-no-payload headers=host3+b759d973e46ce638f9258aa8140500d2	/webhook	POST	/Webhook/	\N	\\x31203230312073746f7265640a782d73657269616c3a32360a7669613a312e31206f6e63656b65790a6f6e63656b65792d726571756573742d6469676573743a343039393363363339666662356631336130613265663563393363393635663130623430356632623837613337393237323338316461326462633135386466610a0a	\\x	\N	\N
1497765b-864d-8055-a793-06c64d2049c4	27	2024-01-01 00:00:01.109392+00	2024-01-01 00:00:01.109392+00	2024-01-01 00:10:31.109392+00	2024-01-01 00:00:01.114192+00	2024-01-03 00:00:01.114192+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf3b489cbeb121623ff71aea8aa44926c	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0975a5c94e54ae39e251fe917f1b63e8ead94d58f3b8b197bfb646ebbf364c24	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22617574686f72697a6174696f6e222c2273636f7065223a22222c2273657269616c223a32377d	\N	\N
405cdef4-54e9-8d74-84fb-b72b36f835b0	28	2024-01-01 00:00:01.117677+00	2024-01-01 00:00:01.117677+00	2024-01-01 00:10:31.117677+00	2024-01-01 00:00:01.121624+00	2024-01-03 00:00:01.121624+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc1d41b60c6dbf5666b7eb191f8f6e17d	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0975a5c94e54ae39e251fe917f1b63e8ead94d58f3b8b197bfb646ebbf364c24	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6f6b6965222c2273636f7065223a22222c2273657269616c223a32387d	\N	\N
1e16e6de-b62a-8a06-ae5f-f6f639a41c1f	29	2024-01-01 00:00:01.125062+00	2024-01-01 00:00:01.125062+00	2024-01-01 00:10:31.125062+00	2024-01-01 00:00:01.129361+00	2024-01-03 00:00:01.129361+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x28373b78612452caa2e8f2b963c75962	\\x38b92b7d4e313fc3a8d48ed4ab5cd93e	default	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0975a5c94e54ae39e251fe917f1b63e8ead94d58f3b8b197bfb646ebbf364c24	v3 headers=host3+b759d973e46ce638f9258aa8140500d2	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365637265742d686561646572222c2273636f7065223a22222c2273657269616c223a32397d	\N	\N
d7a8aff7-554f-8854-8458-0939cdff4f0a	30	2024-01-01 00:00:01.417887+00	2024-01-01 00:00:01.417887+00	2024-01-01 00:10:31.417887+00	2024-01-01 00:00:01.427804+00	2024-01-03 00:00:01.427804+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\xcac3173e3a21302c42cbfd048cda1549	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	failed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127b94088d53af2fc5d94e82f0fe012aacd828a4a82ce04d5db6922d32c4f7540ce8a7ecaed7fb0b9b4a85ea8fb51a253940b45f5ef9c8f66d000926f00fbf165bbb1c854d4f0b6c3c19335434af0f1783a676b6ca97050bcecf859459ae9e32ee5cbecb31b9b1acf54671ed077f617de1831d3b7ca6d455682df929ecbaf8dc018de	/orders	POST	/orders	\N	\\x3420343239207365616c65640a0a	\\x01e5299fea6bf8c12731b639655ab34d0abd68f0b027fb790f2d783b45a02c3d66f4be3b1e454994ac8acf0689455ce0e6d3ed32141a4830aa2b8a7dd2b2be3f76ab46633ef8a46a277b48ca123fe8320b6b3276ea441c29c30d5726494e8bebc767c8a379e40bdcae725b723283c400462dd8777ae6944152874b3ebf5c2c2c820de3b0575b3cf3823bf924dd232fc406c1ae47b64ed3cec0bbd224e105c19db2c18402a05ebb819c781a6240255d6d371e40767b225f2f1b4f1e54ae0150ec5c	\N	\N
08bc744a-fff2-8102-b2eb-d951f7f32170	31	2024-01-01 00:00:01.432754+00	2024-01-01 00:00:01.432754+00	2024-01-01 00:10:31.432754+00	2024-01-01 00:00:01.441143+00	2024-01-31 00:00:01.441143+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x32e5716e23c8aa51eecb972c2822c8a2	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	unknown	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12794f0933c7199d5fa291ce2aa88bf094bcbd90942bc315b3584f439b0aef98f6269a5d977de37d6484d60468ca8134ba4ca290f832f36be50cb5978894fb537e490fdd89eb4890e543e230ef940a1cbe80b4893b2ba6e80ee3053b2108051411f97186c62665c6a632169b3770f1b26331bf3b5dfc73dc39e55c1b20f47faca43aa	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
b5dfabd4-f905-80e4-b7a9-13f42f66c015	32	2024-01-01 00:00:01.445966+00	2024-01-01 00:00:01.445966+00	2024-01-01 00:10:31.445966+00	2024-01-01 00:00:01.450484+00	2024-01-03 00:00:01.450484+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x067a592b82d41f1ab16592f22f209a78	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	too-large	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127543011c6d0b3ee4944c9f74d249b7524e3732cae43d1e39e9dfe1fefbca8d18fb77ef3d7f0bd6e008b2bb9f8fc46bd3bc322a2ad0fc4ebbae75cd0ce6c7cad1811df9a8a3af3d63a0b663c39fa91963eaf62cf87ff553d2b6b33af10d417f899ab38a81b289386613aa141db0476554d346de25f8d7909dcbb4622cc99aa561aa3	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127b8c1e0c47a2d356f1bbd4672e3de229113b8c075a5ef95f619108d6429ebedb467cb27503195403355a2e2e1f64fc208bc79df41379a1825087278e2db8828d3dc884cf9570c543827300f1aacc5d59e525e19937943faad311f93fc0cd593f1eaa179d82a672f8f8c02c803febd92b5df2bdad6a5e556144483bc338a8536fcd190ff90cc5c86804a1a7a	\N	\N
91f47bf5-760b-8759-9bab-ea2f10b0fa9e	33	2024-01-01 00:00:01.453964+00	2024-01-01 00:00:01.453964+00	2024-01-01 00:10:31.453964+00	2024-01-01 00:00:01.458413+00	2024-01-03 00:00:01.458413+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2c1f9b8343d91b22e37e3b533657eeee	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12791548859afafbd64453483f29d9bcfef999d16b7048494f189dbde787bd7fbabcc12153de7aba829d153033a279092eab56b76a7539e2804355b61da8e0b83037493e41793405eb7f96ec1ba996862797de89d04545f823e3aaf62bd35885ef98e07e9dc6bb1a46049314081c493436aa44c574f28ba1da307bf7c2d09d5b0fa3b	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1270db7342aa9fb99485c31d2ec68b238f46eacc05ddab4c07c70a9364ec44b486a4f9b464247a25c7ca4ccbd8cec7dafa662a7149af740ecd2909a6a4f067d20c600324b2fad40dc4cb394d88ddcbadb3fd92ac5db7ffc8c708b78a5c20d241a7a2e052f5ca5fd80053cbdb9cb6595a450d0a537665304676ec31b1a859df4510faa8bfe6d15c0ba07e8f00c7d6e84ea381227025b4630e8f562915683b3c89dd7a975487ab5c95819ecc5039b97dd4e3cba9d7f4cce45	\N	\N
066acb87-45f3-80a6-b98f-27897e57e08a	34	2024-01-01 00:00:01.461846+00	2024-01-01 00:00:01.461846+00	2024-01-01 00:10:31.461846+00	2024-01-01 00:00:01.466357+00	2024-01-03 00:00:01.466357+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\xe074090374187aafcbb1def274785e12	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	server-error	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127a6199074b14f8f133f3294aca075e7160e92c9cbdfbeab7800b76a95773d95ac9fabcfeb0e52afc37e318e084de6c92d040a552eb5ffcc7df18cccabe0f68cf5cd733916818449aa8a348af5022c745856d5c9caa9fc62149bc231e565dabaee0e7fcce77d4a3edb802bad57a8d15bb2e7f9a820ec302933fb5e07280a7d11b809	/orders	POST	/orders	\N	\\x3420353030207365616c65640a0a	\\x01e5299fea6bf8c1276f4ec3fdaa113accc8b5e76bdcc8979d06d90691ed6193e6d52593a10ffb5b81d99af55efe629bddb781b36b128beaf239f98005ab73f680c9048159cd27e5f46e1bcfa85ed0bb4440ad84544ecfd038a1bf1d7f1fc5b2f5a01ccd4181b52095adf735b6b91ecd834ccfff0eeb5107645da60249420367ca5b9b60e89ccbd9805fab68d33c6461bd03399577a127b09f3c6d1ad80c810fe3dde1571fc05fbbcec918040a89939470b514d08baa45d3822517b0487012f0a90b9341118151	\N	\N
9e455e45-c860-8e44-86a5-b0c27a15a3ad	35	2024-01-01 00:00:01.47011+00	2024-01-01 00:00:01.47011+00	2024-01-01 00:10:31.47011+00	2024-01-01 00:00:01.474795+00	2024-01-03 00:00:01.474795+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x86432e73d2bd57d4aeea8a0be11ebe4f	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	binary	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1272397949ba9a9bb41d64fabcc8c69072ab9f5bde97cba558fa8fd123931cc46beacc2e0a23c4a1ca30fdab08869d2edeaf207417d48993f37dcd1ffe2c8f16274b8d7e8de0fb85964ab3f833f05a6eb9b78271a669d3e5f0ebc600299563a13724a9ea434a3db26df6ec1e514e8bb556c5045a566968c66270cc1619955ef0fdfac	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127873b38fe6ef1046aad6b0f0e42cec67a554953faac5ef12281f94fe9eeb01419cf556e398955f4a8751bed809792d703ccc0d2ff6f9511e584998f2f88e6a390fcdfdb26876f77e9d3f4d10593649b6b0cf673e49a08e3a365658e9ac9cbc7ffbc82ec7a4d16b2b456fb2725f26a00c505916ffb7f5c99bfb9e2b8d8f35e50b05be7c6b664eeca6542acf4e9d0455bdcad90c8bb97f3bb2f86cd4c21b1bfb711715ded6efed26acf751b20de2a251bf9a761db44c8678989815be67dfd2788c21e756e3a743052a621bd1db38224b438978dc54888197276e86ad45557496eae6e23b662679460b7eed9efe49c57bef7b86262af3b4986b22b7279d0e4e2909494af6eb00c6b0dc90b306c239e124cbaf5705dd6f74eb6b8ab8dcc059b720e4e9f780e91b0d12837723ac0f449b6023a0e36a75431fce16124a4c377337c443c417f00bd961ca87a595455b8b2a56624397adffe66645a86601559a1a10618e556ef04e76e7ba14ac8e8b8f4edf229c55ccf6a129120293d68cb679a87dc78adabdb5393478a0e42818b0399756ff5f93606d2998071587c982c78426e9936ae8912dcf8bc2c1715e5560e6bdd9c622b3bf0f9	\N	\N
de9d186b-a74c-8e9a-87c1-0c1f7be30259	36	2024-01-01 00:00:01.478604+00	2024-01-01 00:00:01.478604+00	2024-01-01 00:10:31.478604+00	2024-01-01 00:00:01.483161+00	2024-01-03 00:00:01.483161+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb9530622d5516e74bd5619a2b3bf0483	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	empty	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127760bdbcc27f3dda91a46887d4434a0446bfbfdc11532ab1215709b0745d27fb6a301ca04dfb9cbd744c8ce201455cb042efd37363545be635374dc0190dca4d1ea27cd862dff67aea9411021908f939c624e25affe3bd4f0d4873f9eaa08d268c0497875a561f54a99507df5df09e16962a597d564dc771eb6dba5ac274e653591	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127cb1a3c6a0bb8cc8b0fadf37cbe6d1c850f98543395bf498b32ac5b7db0d568c45e9c3eed34ddf5ef6fb27aa2fa89a08e0193445e1b63798e6a7981220439e87a1b893679bc72165907dbbd220c75ef5a743591ab998d930c48f605b0c57131e1cc	\N	\N
c67ce43d-117e-8c70-8844-db15a81e76c0	37	2024-01-01 00:00:01.486989+00	2024-01-01 00:00:01.486989+00	2024-01-01 00:10:31.486989+00	2024-01-01 00:00:01.491435+00	2024-01-03 00:00:01.491435+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\x5264f4182f7b26b35aaf6a9f93caf761	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	no-content	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1276e831a83c150dea3163a6d379083183a97e1ac358e0e39f21d474c407ae906f6edc98a95c5d1953954e2e2afe9c69a120f78bef1b3f80ecee0a045bc4cdb4d4bdbff3aa595a2d10f23aeef524c5444543ac9ee1451ac95084e11c69d959be96f0875b87b35a0cdf37f2f6636dcf65515bf127018904247e933cebbfb33e8dbce24	/orders	POST	/orders	\N	\\x3420323034207365616c65640a0a	\\x01e5299fea6bf8c12701d29a353f6001ad44ca1a30d556a39166f214291dda0bec9b885389cac72afb056c7fb9957aa982e8c068b72d039b70af0d61d1d9151e04d72f50d4f6326bb4fb93ae8a9f7a07a70345cef39653645fa60d77a3fb07eb67e5aadf15ebc256a039	\N	\N
568526bd-7da4-877d-8881-183b3ebe276d	38	2024-01-01 00:00:01.49535+00	2024-01-01 00:00:01.49535+00	2024-01-01 00:10:31.49535+00	2024-01-01 00:00:01.499963+00	2024-01-03 00:00:01.499963+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xadd350a4e78d6b78ea90087d86a73a20	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	repeated-headers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12719223b76058d0592923bf23bc75fe0bcb86035a944fb23f7e3b09232f7ed75039155be958c11b8b4f8675839ae1fdf4be8b37cf20cbc580fe20b6b3e4addf1e8316199900245b80477992ba1c2e497e31c7942cb414853270256cf102c4b6adcdc89ec11048af31328cf3275e0af6c3888d676c813ed85059cbfda447478c05b40	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1274aa3cc64697954f0a67e276d392c9fd03d8083d88e97b90388d057d1687eb1568eee58477767d76aa1928b4a7b8f698e021074097a5def3d9b7bb2524f0c57be726d646fc7f7b2765fa283a93cef764613a7401578449e68f4f805dfbc1c53dff5548552548abe593830dedf767fce9a01ab804b4a4d0f8d5dca85813e50f3aaa5a922c69932994b272cbec188e7fd9d4e45df102f4e04ce3b6a5c18820d5c42949d04e8a1a1dabceb5b10f37a6e8dd74c6bfa92552e40bbe1c282cebca8094c9b23b91135b9f3605a2931c430c5d6400077bb5fba6b7a62592b273885d936fb8fb415ed38c0b8911c	\N	\N
325c14f7-1f12-84d6-aa0b-d6e7631dad04	39	2024-01-01 00:00:01.504059+00	2024-01-01 00:00:01.504059+00	2024-01-01 00:10:31.504059+00	2024-01-01 00:00:01.508982+00	2024-01-03 00:00:01.508982+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2ae81e11aa3362ab59c7f4972ffdc278	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	trailers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1277c4719d390814d3145e33962bb5f90364fd0699fb760a756b19535727f247d2e6605aa010a3cb7b20a0b3da8791fe415e2dbb3855a93e2672f6d0a05ecc50563771c91db00a97d642be80ee7f7dbcd5118435789e84eee754d48eda2c13659524f6ec40b41189be2a6d6ad6294f2e5cd09cb7e99a37b792b6202242b2dc97d1451	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12736bc017683efeeff52b96e07373cd4b51368eb2dc08ec8416942bb2868890e5b9f3281acbea42cbfbd7aa3bdd372f670e8a0e6665164fbc558516a21c1a9ea094863c71ff150d668be1745ecae88e08cbd1f21866538983ca9d4b2edf440170a8c258d4064bf8c38c332a8dc49e309ead128e4bcccf13853044a61c57477280984bf23256d13ab1b47c205a9e2953b1f91b67aa03e56feb2072383919a2ca91a21d36ead945338fc25c3b44625fb646a011abc0b0d31cebcdb7e2396f6cc549937417082031cda13f7ff	\N	\N
3778ec08-95cc-8c2f-99bb-91a2246cfbd1	40	2024-01-01 00:00:01.512745+00	2024-01-01 00:00:01.512745+00	2024-01-01 00:10:31.512745+00	2024-01-01 00:00:01.51712+00	2024-01-03 00:00:01.51712+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfc1483e4e1062da5815e1d22b6b21f02	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	traced	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1277e7ef1982a1af61b935984aacba647ef55000659e19103cce6f305829ee691d249223dd0551045a27b57843b566db8d236e3b3a74fd4c63457433147265006957ac649bd66952614cbda81c0727a8cec40ba78e57c2d1a1219fe8fb431940ba401e2b9589b609b0aa94c1e524918b9875988ca97d62a19c1a8434d91c1b6d22ad7	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127aaa8b450c8281784303849bce5d92819f947de200bd98c58643ca9c5e358eb751ba8dca86fa9f6200fa702c762e523fd134d53634d8b733386738d27beb3675c0b2b5a31e3b8fcc40c35a33179422c995b9b6ddf609354e39d8b89f2ab8aae6e51f344456803cc7def362778be0f9c8b89da2ecae742db1cd062798a71fdf4002d4e428f66c5a26bd4812d1692e55d588eb4e36e788c382abd248cf1f6efc688cfa408ed6d8438b999c2011b0745de5377611ee0ef08eddd571fa8a915a77ee59e096ae083a4a11035185fedb4170af55bc085e9a92106d408ed6cf4b1e04d2a143fbfe6764523c8b280cd5bac	\N	\N
80e756c7-3495-896a-9253-d663b76e64c4	41	2024-01-01 00:00:01.520793+00	2024-01-01 00:00:01.520793+00	2024-01-01 00:10:31.520793+00	2024-01-01 00:00:01.525054+00	2024-01-03 00:00:01.525054+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xae99202ed8b53f2aa29584d00a7a0dd4	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	compressed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1273f586c40dec9579c4dd2828e9ea6c9b26fb42f1ef2118dff3db3bb4449d4065e8835df4c81efdafb8fee1944c44815c240cc327a75099622b1560a0aedd703f98c47e690b329ef5dd3e425a9bb7f248a33ef9053a9aac05ee45fc75fde8a904b4ce1ff8f67739b3ad67128bc2762648fd262ac45de33497e53c0fdcc12375c40ce	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1272922e0e48857c97da08a5dd6645317fdbbcf50f4dd1e66ecd96b19bb8a5abdce8cba19ae731c607f8c74c2d67adcacb073707633800c650199d0648e2ad8c83e5071f142672ae251b517c6d0066df5115ca396fe2d1915ca306a9f023e6a2bb711eb69c7242b2c99d5c530a0de3311acadb312397ed15fe07e779e8bde8c7cf8447b45e2fd350aacda7c18eab08615dd61aaa829b98c05fe1daf2e4dba3fe807626a04031032e7c55370a037a008af373729e31b30016ff521786fe1f6f6f09cfc1169f78af22ead38d866fa22694e7693829051a18939063303e3099fcca57f018de0446b258f25f7d1add6d74eaa9be9d1afe665a6b85ec1570b43b4a6	\N	\N
4b941da2-52be-80e9-a0ce-6d1758317ba1	42	2024-01-01 00:00:01.531519+00	2024-01-01 00:00:01.531519+00	2024-01-01 00:10:31.531519+00	2024-01-01 00:00:01.536302+00	2024-01-03 00:00:01.536302+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x16aa848589a27cd8308e569d06a82be3	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	query	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127478e07a1549637c150bf0688eda14c3e33b324ec1d343be02af1dced89960054f69777ff92001baabaf3d6398c1e81ee02c3cb473097bb9a0db65d018a4f6aff60adccfbd2c6cf90abd6982b52a53488d9fbfcc14534d78e2a40bc6a82610329fca509c198e461d45ee8b4d76fe75d32e3f3dcd48e59791b096acbf3fa651f5ce9	/orders	POST	/Orders/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1275a2baab963f689474f90846ce1067a75e729eb88b766c97284352cd01e33e511af8fe2ed7d0c5a996ac817a44cc52898a12283ad5a5d9c12ca311a1f496c4bf86ac4db6eb4bfcabd46bed606b2dc492711bca2aefcc3e3977c4f70b295b02276fb68f97e189762cd504c5d78372ff0f7049a4936f5be8435834967616e9f4f37036cffc41a621c35e8515badfa98239c1892d087d2abb2f69bc393b3b371afc749daa2f3e28c93aedf845efee32425077447940837a618b825	\N	\N
c711e0af-ba27-8cfb-a477-dc06dad4b287	43	2024-01-01 00:00:01.541236+00	2024-01-01 00:00:01.541236+00	2024-01-01 00:10:31.541236+00	2024-01-01 00:00:01.549791+00	2024-01-03 00:00:01.549791+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5cd8c2668da2c231373ac324291a23b9	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f374a14419f2854ad78cfa6feef64d834c0e693109f5e7351805b1e207cbf4f84eb730e7e0961b593a626499daac5cdb1636ae559c26f2525ccc667cb25ceb439809dc14ce796617b025489a0843b9743c30fa8bd74487bdfc4a60bf29d6c7a4865237ba7ec0db8aaaa41e86a7e9a6265f4d584d5ab16b4389f0963a5ba637a6ff	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1270a845e1ba08aa9bdec598d355ade238f822aa4ab36fc219014164fc45adb566f5ada6e6d0ead781d8056c5fb31e64adbc75da3cc53f9d1ca52d6cc2c0c1565ffbb16b47db2e62fa54ec7e5833e72c6ecaec6b32caa1b6de380bf25d034759f5f172a878e912e2bd43a7238155afde232a6456fd25045b6be7ff729a736a67d810e28e2a4f15bd8030980f14b7a73e35f51132a282b63719ce7d5f302e241dfe2d0514dc8e24fb1eedda4bd7c330a3bbe818d46b4bd24863f	\N	\N
8812a293-f421-8c65-99d3-1ad05b848c0f	44	2024-01-01 00:00:01.554267+00	2024-01-01 00:00:01.554267+00	2024-01-01 00:10:31.554267+00	2024-01-01 00:00:01.558997+00	2024-01-03 00:00:01.558997+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x90a11ac619f5146cdc3a1a97ee1064eb	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	multipart	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1271ea0a698e24dabda5690c534ace9bc19e6cbaf15400b301eaf1257f50ab1e068047770dd1dad145d51c1f87b918502f872a42b1d51df7f0d7397badb6a064acf91952923b68f57d709f07e74bfaf0dbdd2c08792768621b7436957b07356c91ddcbfc0baf015dfaedbe026b5da054ef4daeb55402a22e657631c8a2212e5cc1027	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12731c78639932b5fcc1d81b1247079d0d4fdc624178a3add18666cda2b076b6abc1003a48405ede1de017500240d194a028955d06554373f04e9bab98e94d9a8f18e765e2cc4784c6411b7d8212d8052aa4531f43baac83ce5377f58025c3de0a825df3a11d51a097c93af53182f7600e5532e6d6c047ef2a2f61b2c654c13febcd4a3f48888e47082901d96755aec59accf7515d74323b156a7a2d2143ceb0f25682f8ad566d07c3811c16892b32afde6df3b678cd9517c7daca50b3f23	\N	\N
1e2aec87-9564-850a-904d-fb4cf91da49a	45	2024-01-01 00:00:01.566065+00	2024-01-01 00:00:01.566065+00	2024-01-01 00:10:31.566065+00	2024-01-01 00:00:01.570567+00	2024-01-03 00:00:01.570567+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf7abab1086cd97f3b2907df6e4af790e	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	invalid-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1272cdc7e55fa1b1bd283580fa901a89925c015a6c635fdb88cd21e0831ed3b2c9e4dc88e6069f578bf6dad5d09c2c8405823a2cc051815ed5735162f22571f572412fe30fb9b6799d6b7b33d7d33414780f1be4f72433cedab75b7f92f72a9d9be82e61f573f5cd6cf38ec8c9dc3dad4a01b62a9874184ef34fd6bef4c44855690c6	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12714c5d32c283f480a756458e5d6f96634d9a8ba7e2754317ef7be4a81318e294f2324a0c26a04e0dab788053cf40c3313fc7219e09135e4e5b0ef35309bd79689682629b125bb3b1bfeea57e63e0669a0c2a92d74b614dbc5d07655231f446c108c52d0b0fee4d9b129ee01e330a8aaf2426fb1ee63140213559359c50fcbc3141e3a56ded4d294d7e6a5988773f33d2cd81ad83758cf6e1f3e8efdf24b4ed24287b871a7d46e01f417874de122c3162f344e63837a14d496d35aa5f85973146a	\N	\N
12756b0c-5286-8590-bfd8-07be15e565ac	46	2024-01-01 00:00:01.574364+00	2024-01-01 00:00:01.574364+00	2024-01-01 00:10:31.574364+00	2024-01-01 00:00:01.57906+00	2024-01-03 00:00:01.57906+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe3c51e4d7cbfaf35407d6c2909aa26bb	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	method-override	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c9fa75b7a48a6532268ca11c79ac505cdbb13b1a7b25f5d87d4e2d318cc331dc87bf57658cf9044cca42a30bbeb5fccae80b23561c10710b9c27f8a7292c3e14eb0d934adbc7aa6665dcbcd188fe5149ac84ade85a273b2c8397875c95888b4e8e2edb57db6e8e9b366f665eb38c31b803c454a61ff05496f68481458f04ce2230	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127cf03b07b3f8e7455a82a5bc064a8a1fd40c6d8f4068b8881a3edf925dbc7ad5da3dc849839574e15c567d212fa08354366c28c06f5344d32c509795644af5cbaa25ca41bed091948a9cad5fc5834ae3f27dfbd0e606b6cf498fce4f737f74ed18401021777d0b0663f264f1f5a33ee82c5b9995a262aa7b2baa32f78943f4a409acc8ee3614d935c734ea2a456ab2918be110dc9e0ea54d5ae69e9cee5686dccaf41d85e57b275a73e7242d4284e07ee641898faad17930c206d8f05dbc2c443b8f82a	\N	\N
8c7bd95f-97eb-89de-a3ca-8b1c8eec7c6c	47	2024-01-01 00:00:01.58316+00	2024-01-01 00:00:01.58316+00	2024-01-01 00:10:31.58316+00	2024-01-01 00:00:01.587781+00	2024-01-03 00:00:01.587781+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x994f064fb7d7831f9bddbd98eeba69f6	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	recipe-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127da82600a4838a737ac8c8cea1d13fff3c67aea0dc5d744c1ec6d0c8c8d77382a5a628c670b6b102562ce897252777b6fd3297001d1f4cd508e9ceb4b33ef0abad0cc8b6ba2b065bbe0181a2b0d3f04311769fdedc18f512518164063a1c2e3bc6ad091ff5181f047995013e610bc83d1a998e999c7e39b687ab8ef7dc39540ab63dd3ea041375da61e75c5b9e6f101f4f1e870e3257ca80880ff852877dfe83ddf0118cdefa95752ed4646310665e628bdb125f7	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127260eb0de4b182f6561a4794c93b71646b8b8f8d09306ba54618309d398fd5794cd8a8caaed098e1f3a6c3d0a9bb4c5df5657bbe2ab391aee1cdc57ae3e43e339f8a4fe87d14d1689fe9c38ff94519f4d20f28cd634de46f54ee49b750af77f5d298173b8d2c33b8ee25b458aa2707dbe42f212ffe49b6c76c13c972596959aafa2f82fb369663a843dc88f3812bea407065884e0f9ff42d3ec24ee306d46bf55285db8b89f17fb71b57365ce70857dd5ce541726feb62e9f88ce6981be758a	\N	\N
b74ea7e3-5462-8f58-a4f8-c7db1ee843a2	48	2024-01-01 00:00:01.591723+00	2024-01-01 00:00:01.591723+00	2024-01-01 00:10:31.591723+00	2024-01-01 00:00:01.596154+00	2024-01-03 00:00:01.596154+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd4db5835089231af5d25f64bc145c0ba	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	recipe-form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12781a387eef98e6de3ccb68daa21dc2d7bd7e33c97e71b27fba6f0dda95eb3a353d40c25a27976de2aa548ab2114a3e681addadc2096fe0a7f73b75ffbddc07a6ff721e0edb7ac40c8491ae30cac35dfcdb14f1f003c7c9f160a39d1f09bfaf4c6d14fc6c8adfcd9bf33030e2afc7de18b0ebf698ced395f570430befdb8cc482db4d31794ac6770c641f03527457fd601325a4d55014766544f023874c6b98ee46969191a7b704440f19c2fd5cbf1280bdc8673f9	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1279164f84659cfdaf3a99193cc25593167aae4e41347ac3062496999f6ce6c842f71a300457d75b16ab33a2c87873799e581f63da8e5948de03509c04351bbdff39dbbc59fd2ace4755a4e086b4bf3c2ecbfd488ce5567b29bd85b6b1aa9cf19decb865445734bf8fa4ce4d8d23e872672ed8ad56e1e8f8ed103f27cb89ffacf3be11f5d7cbae63bb4a3663e0b988e97a5b837ebfb9505401dcc734d84c25bca41e62c7fa2b359d33d5ec93c4313d83bb1921137beab140660cea88b058c2ab3	\N	\N
9c471c4e-bfaa-8080-a9ea-45c1a46dadf7	49	2024-01-01 00:00:01.600447+00	2024-01-01 00:00:01.600447+00	2024-01-01 00:10:31.600447+00	2024-01-01 00:00:01.604791+00	2024-01-03 00:00:01.604791+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x1674706744faad42a5e4afb08fa9a64d	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	undotted	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1272f2e49c0a073f7cd04bab737423999e289048953fce5f4aaa2a4e3ca56aada694b071cf502369eb6aad0ec31ff3864173c0cb155a0c6a0b7f9aea872f72832b75c4b34865ede959e0ac71ca34d07bfd80b2d	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127be29e630f44723a2c535b2df740e15516cb08da163a9ac9916821b4419e2370f427faa10b605b71bfda2a4f09f12c33ac4f35c07acb3f9d36c3ee0b49fec98b7abc553460903a61e9014f2355ef34d6bfa7ede6b11d9ea7739455e4f06851643c7c08494ba54e0f5fc05ba1ebe8fafa63b56136c4673eb9b412790837d95f1eeafa33ff16d2b3f9ed621319638f182796a765a043060031abf79ac554d3886132adacd4e05251882331e102c96f114257cb35bdcda9f3c97f0473fc8	\N	\N
d0933358-9724-8d5c-9219-df64333d96fa	50	2024-01-01 00:00:01.608685+00	2024-01-01 00:00:01.608685+00	2024-01-01 00:10:31.608685+00	2024-01-01 00:00:01.613134+00	2024-01-03 00:00:01.613134+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xece35a77794063de329914a64fe7db40	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	undotted-and-dotted	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1272824a11cafa14548a838519fc2abce3e67f074e231eadf191c7084adbe033d855be67c14cb396b4287be1c97bc00620baf4ca46172af33e050e9cdbcf6b6d6a941ccb635a5f4fc42f7bc0fe70f83ce143a81b1195b8b8700e550c47d65ad0c005cdef0477c21617f128c1f23b112f54da559ea0c1893723eecdfcc290a952d55ba	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127a788589c32a44217d4b38aab11e1e505712dd1a3751cb2f7801781a7019f11fb8d868cc5fb79ab9b115efb8f09e9870163f8522db5d9308285b29adf42bfb26b0ea8c17d83c4d8e9eaa5ddfa2eb2c7d1d60941ef929c90d3ff0b7c12f92cf0cf4e902e5cb702e47bd2566f973f4226fd9b003fbe71b3ad92f3caa5e621802c89fab2bf3ab2572e3da95bfa1af1285423e74c0341725c1d535c15e5d13a8dcaa454e17b013eaf953d60e0c6ed8e5ee3a559e7a7ae130ca642a49141277d10fff4746e034422da27	\N	\N
10afa458-8ce0-8fab-8cf2-3a5c93d76c54	51	2024-01-01 00:00:01.617233+00	2024-01-01 00:00:01.617233+00	2024-01-01 00:10:31.617233+00	2024-01-01 00:00:01.622054+00	2024-01-03 00:00:01.622054+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xaed4f2edabe54fe69737116045422bc7	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	forwarded	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127bbfaeeb031a7d1a84f5c8b916c0c774f490e9d1b891fa86917d1a0874b34a0fd3c507a2da26017fecee610a9d888b34e2fc9febb6f5e136a6a74b7b1ec15432be47f0923ecbeb623d4e7192bbd0da384ea249ea0888a365bfd8290fbb62db7a985ada15e06188d5934b12fd31505141ae6cc4ca731fcf391b0ed83091a8e9690c2	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127641985c0063393ed737eaca0fb1f4fd8245096c63eb5607abaa913922c6c8c98eca0e250759d62a8f207a48ee5146c4370c35060b84fdbc2128c14dacf69801b595601a09afae88b5b8415d014db5f9125b0a58d0074c17865750c0cdbb4e66e9e964d8b6a51073d9addfd31983308f8f6dcf625c0e232e4150edb28d32081ee8b1058420f5eb57518e27e3c8dea510ad79eec66b68b858d8f680918df62b576d1f22a3c3db3ee5110ea9bb734a96bd62163ab676840f79f21c27205a7	\N	\N
0fe8edac-48dc-8a7d-b151-a00b1d20bb36	52	2024-01-01 00:00:01.627145+00	2024-01-01 00:00:01.627145+00	2024-01-01 00:10:31.627145+00	2024-01-01 00:00:01.632028+00	2024-01-03 00:00:01.632028+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x1efc865debe6d6c1d467b50189e4a770	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	address-and-forwarded	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1272b18d2b17f843bdbf61b016028901a7c5a403a7e09f6f8dd7ad3ec7562864a2ad6b0e1b909cdde3f1d54bc2421c431ba724a0f2102269aad4353c32602b5671e48e5d5122ddf0ce91aec8e6cbef5e8d135cf4ac31f9217f9f99722e3d753630dd09ae099fa568e97e232300927d435986067a78a0c29096879c21def8a7202ac48	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1276c4622de37bca77bd5f9f876ad9e6be2983bdc4a760b22f1aba6321eccfbf1f997bd9e74ed144a8e7e9238bb89225b0e1864d72ea4963b6d3684cc9fac6da561d5790ddffe4a9c9c8dfa7ba60524a3a32622f33d12d5caceffd23fd674f93f1ec9172bb22648ba7962e01202bbced7e53b70a7763aadad9960288ceac8035b52e9b20f25330dbb705f8cd463d19258e4024da4fd1d21655a12eda27677a14afe9f82970d8761db016344e44b8b1dccdedae3e2977f7668d2abf7bd863e5cf374c3c79d662d9f6ed99f	\N	\N
84c9bbbf-51bf-81dd-b7d7-0d967010b77e	53	2024-01-01 00:00:01.636263+00	2024-01-01 00:00:01.636263+00	2024-01-01 00:10:31.636263+00	2024-01-01 00:00:01.640903+00	2024-01-03 00:00:01.640903+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x90f12febc3e6e265426f0d79f0280b5d	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	quoted,"key"	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127029df0ab85bb37a0a1fdd56735f46855721b3fe3ff9ee288c3d49bc2be07e6ae4e7241d5be6736b9e24706ec3410d61dceb5c9980e32d4ed8a17525d90567c4b84fbd1901dfe337c0cc7e12b0fcc8170af133ce223016689e504215eef61eac319b872e98a00f0a9509d12a430b860d781a2ab51b025dfda6df47cf785a923ee4d	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1279e274235e8b013884f9751a586416c977ec2aaee08b81d3d70ad78917fc71747f9128f3d59403a9dd10ccf6078165f5025aacb3dd003e582507a8221f16e5d9de2e451a0713a0d018c0e267f6a5bedd1bf2390631f2f05981df2c3f9f65f58cd950bd747a19b6db48380cb8979302984164b10628ac4faba6c88d26c9a097ec0eae388e967110ffea17408f1f38ab3d018229d203602d859884757961931f96461f5d22d786704aad4307080bf02f5f4dd97ab730c9520a9e46b594d3c5178728e303bfa6a96f822d951	\N	\N
3f469ca2-9e0f-8f2a-9593-cdac1b6ef8fb	54	2024-01-01 00:00:01.644525+00	2024-01-01 00:00:01.644525+00	2024-01-01 00:10:31.644525+00	2024-01-01 00:00:01.648974+00	2024-01-03 00:00:01.648974+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xecc987a398f48cda611e239b1c587a89	\\xc1338eb2d73710829647335ef636542a	encrypted	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12733ad9329ebe3b659df39099c518a4bba7db2b221239457272ae2a2f12925eb720411f67c85000c092308b5ff63eeeddfa95a03cb7569d965858a7cf30b01e46c35ca28e57010873404b18f7d1a5f52f1b8ce0654e58d72b0266adcc6c68fc0df49d435dd6db148aac950bc1a87b463beda5529c87811a4f76875af8e8bb53b0c16	/composite	POST	/composite	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127554a0ddbe4b559899ce95a39b8af22e7320407451f1d3849f4430435584eb719be7043b4e4304d3ab2632c405741114eb18c4893a69f344373b2933acf780ff81d097b3f5a303b10aaba0e37a3fc6dc544334992aec9ff3d4ef964477b7ec3ed44dc7aefa17e2e22bbdf43ad5e1a39ac8cff4e6eb799867c767678bc9ab8dcd9de0d886f2fc7ff28b6348afb9b90920fc96b7ff7ab78f9607cc06c0a544de8f56ca68447c6457ef73d31a6fad5dacc40629ff9eab7c0a73c8c144ea472	\N	\N
bb706bca-c217-81fe-b6be-78ded006a023	55	2024-01-01 00:00:01.652478+00	2024-01-01 00:00:01.652478+00	2024-01-01 00:10:31.652478+00	2024-01-01 00:00:01.656723+00	2024-02-15 00:00:01.656723+00	630000000	3888000000000	2592000000000	\N	1	201	f	completed	\\xc636291ba0f82b7cff93e233ef42e131	\\xc1338eb2d73710829647335ef636542a	encrypted	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1273634994cfa6833f8373b9d204721657dd8e5eb475e35044ae2bc89be0dcddc5b8df04d3475816db370722b5c262749c622202560b259b2e1df48beb40dea86794d63301bce431f549a6b505544263c4c4031cd2bdab65bc986c4996131d4cb8eaa5a7183e4d7feeffeee3066a4b1feec4cc70d54af127316cf0c27d05f5b7092828c7f83311c5fab615a64b2	/webhook	POST	/Webhook/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f7a1745911706f2d7adda4df73e041ca160d47f94cc23aef3c938861293f3a7ff9a8bce6a702013d3be63fd4cdd0f797e39da4ec030e45caf33c96d99f05f6cf6e79e18f8a970139e09817949afa158370231563b42d744ab17748963d20f879ae720e1d2945bcc3512583c94075687ce2c1df2718eccaba4759d45b9319650a2b11b096664f919d2466575e654fdd1d96544baf5376ac3c73a57ed7e9f8f387d819bf684f4274074ef619cf2bd407a01d4c7b2f598f161a7373	\N	\N
0a5d143a-02a9-8b5b-88cd-161f531775b4	56	2024-01-01 00:00:01.660297+00	2024-01-01 00:00:01.660297+00	2024-01-01 00:10:31.660297+00	2024-01-01 00:00:01.664638+00	2024-01-03 00:00:01.664638+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4e01a4fd33129bde85a63b793e1df382	\\xc1338eb2d73710829647335ef636542a	encrypted	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f7fbf33207e7ce75da5f97fcf429a9e5f41f592df3a950ecab3e063b9a066f00683e7eb3db5c9e4ffd04be4ef822c59be31f42be53cea656da59bc1db18ae0c715e0309a285aa06e5cbbbc45eb949e84030eae526592e68813fc70152614c5968fc68ebd30e41484479d379cb86aa61794c83e2088a2438bdf6263d21a24d12a83	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1274ce701a73d8902b5ddd1579827dc5659bb5515cc36171da1fb3f38b74d4359207c673ed25c635eb0f346453a0b2e7f06c456f1210354da7dda9d0cb8902aae143079cc06acb79dd0cf73fd2d4a0f011f6a7ecc062f65c48cdf226b33956fc2c7d06af49658437f66bd77cf8e15604b4d1ba8f909c77f85af14ef359c85b77143a61de3dce92f814f583b81c698a589651b30d2b9c4e368a718ceace1fbba68c40a8537c158eb2b0b4efebb04dcd01301628249a4862b5c6b76ad4b38	\N	\N
a36eaf54-85af-89c4-b623-19b9d21ff4fe	57	2024-01-01 00:00:01.668065+00	2024-01-01 00:00:01.668065+00	2024-01-01 00:10:31.668065+00	2024-01-01 00:00:01.672545+00	2024-01-03 00:00:01.672545+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x08923e82f270f316433ad37611ed4a74	\\xc1338eb2d73710829647335ef636542a	encrypted	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d1219373b46b3fbed021be0fb2c4101c606aeae5602f3fb45093f0d0fbd9c3e0e72441a58167ff13438979755eeb7490765bd9167a6b8f2a1d4b34fd010fc7e6630f0350e668709fb39b2a4c9cf1e3b663920d0e84b3c6937649cafa601ff9693dbd24a96720f642df5e5eebdfec6e2ae04f77d608162747684c0e0d6faea3f0e3	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f384f000a6289aab1266931c9aa309549267ca3b0558efe695f5545f7e4517292095ec6c50ee0348995bfb0ca80ee578afaffed9bc92fd92701b0afda78f1890a64f1cfe90430343b616ea68b8ab5d19ca9ee624fa320a09544277f48faa098601a3f72d531901ab7f1bdd72fe6a80eb194a106a05ebfc303e3c45bb8d85310d7108baa6630e1ad4353a5339cc676f18b7c02d821f3928607f997be685b6a01c4d47d31c00ac0d75a2e76f813276a02dc06f5e6033	\N	\N
516e798e-ce91-84bd-a2d9-f01973999c79	58	2024-01-01 00:00:01.675897+00	2024-01-01 00:00:01.675897+00	2024-01-01 00:10:31.675897+00	2024-01-01 00:00:01.680226+00	2024-01-03 00:00:01.680226+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x667dd13caf604101517e73b62d75cc94	\\xc1338eb2d73710829647335ef636542a	encrypted	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12710e2042a1183c48e0489ee79580079b9024192859de86831fbbfbd694d00320ccbc583860ae976971040a4cb8325ca04cfa3e677193e325ec2823887423211968121d4c7f678183c787338382411dc0df1dd56bf6956ada41658ef6a5f56c01720d1368f098356262d0fb28cf55c55136d57781887bd43077abd848fa2d37377a0	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1275cdae59d8ae9c6d5ab170ef2423977b82ea20a14645d753db434d2bb037f3774e1a8d7d0f304fbfc6488fdafef18354a32c750ee7dec4d69a39d3327b9b563a8e8f5d86b1027b498e123f67eb1bd270ba615639905c583f557adef4c77b753fd810302307787f9d5bc65ae22d426678963550f495812613a45ecf08145567f75387f6314ab3ccee35ee0a7d2dbdd395a2c50cf94ac25b40862b88917a5c1f384ea2636d4df2ed078041ba258dda866a8db4e0f1f31f2c6bed89a6a9f	\N	\N
697a878d-893a-82b0-8c69-30d7e267bef7	59	2024-01-01 00:00:01.725004+00	2024-01-01 00:00:01.725004+00	2024-01-01 00:00:01.725004+00	2024-01-01 00:00:01.731385+00	2024-01-03 00:00:02.725004+00	0	172800000000	2592000000000	\N	1	201	t	completed	\\x26bc5ab4d0c1477da514e25ed3dcf40d	\\x00000000000000000000000000000000	default	sql	acc-1	sql-interface	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\\x31203230312073746f7265640a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e0a0a	\\x6f72646572	\N	\N
13e535f5-1c1b-8e34-9222-ca5e996d6e67	60	2024-01-01 00:00:01.750571+00	2024-01-01 00:00:01.750571+00	2024-01-01 00:05:01.750571+00	\N	\N	300000000	172800000000	2592000000000	\N	1	\N	f	processing	\\x926cf77aee074b2fa802c30a0b811cb1	\\x00000000000000000000000000000000	default	sql	acc-1	leased	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\N	\N	\N	\N
\.


--
-- Data for Name: idempotency_nodes; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_nodes (owner, alive_until) FROM stdin;
\\xc1338eb2d73710829647335ef636542a	-infinity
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

\unrestrict CIDkhccadJCBkBm04ECnsUJic4VhdjVKffeD4Et3nVKWUNyib8m0DkPH3RF8Ol0

