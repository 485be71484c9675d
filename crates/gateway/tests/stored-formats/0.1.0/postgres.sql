--
-- PostgreSQL database dump
--

\restrict EAHbriBiM2nT4cBEkbXYOQHTkLMewF2Q2QZtB3MEjmygQrl231pa6V0EWdXQsQz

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
BEGIN
    IF operation_id IS NULL THEN
        PERFORM oncekey._reject('operation_id', 'the operation ID from oncekey.claim');
    ELSIF token IS NULL THEN
        PERFORM oncekey._reject('token', 'the token that was passed to oncekey.claim');
    ELSIF NOT pg_try_advisory_xact_lock(uuid_hash_extended(operation_id, 0)) THEN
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
    WHERE k.id = step_id AND (k.expires_at IS NOT NULL AND k.completed_at IS NULL) IS TRUE; -- This form uses no index.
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
    AS $_$
#variable_conflict use_variable
DECLARE
    id pg_catalog.uuid := oncekey._operation_id(namespace, scope, key);
BEGIN
    PERFORM FROM oncekey.idempotency_keys AS k WHERE k.id = id;
    -- Check the arguments as `claim` does, but in one expression. An invalid argument could otherwise produce a record
    -- that cannot be read. Null arguments are left to the NOT NULL constraints of the table.
    IF NOT FOUND
        AND current_setting('transaction_isolation') = 'read committed'
        AND concat_ws(E'\n', scope, key, namespace, recipe)
            ~ E'^[^\\x01-\\x1f\\x7f-\\x9f]+\n[!-~]+\n[A-Za-z0-9._-]+\nv3( (headers|ignore)=[!-~]+)*$'
        AND greatest(length(scope), octet_length(key)) <= 255
        AND octet_length(namespace) <= 64
        AND length(fingerprint) = 32
        AND length(route || method || path) <= 1024
        AND least(ttl, unknown_ttl, lease, idle_timeout) >= '1 millisecond'
        AND greatest(ttl, unknown_ttl) <= '100 years'
        AND greatest(lease, idle_timeout) <= '24 days'
    THEN
        RETURN oncekey._insert_claim(
            id, NULL::oncekey.idempotency_keys, namespace, scope, key, fingerprint, recipe, ttl,
            route, method, path, idle_timeout, lease, token, unknown_ttl
        );
    END IF;
    RETURN false;
END
$_$;


ALTER FUNCTION oncekey._claim_new(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval) OWNER TO postgres;

--
-- Name: _claimed_id(text); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._claimed_id(claim text) RETURNS uuid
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


ALTER FUNCTION oncekey._claimed_id(claim text) OWNER TO postgres;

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
-- Name: _complete(uuid, text, integer, jsonb, bytea, text[]); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._complete(id uuid, claim text, status integer, headers jsonb, body bytea, dropped text[]) RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
#variable_conflict use_variable
BEGIN
    IF status >= 500 AND claim ^@ 'lease:' AND pg_current_xact_id_if_assigned() IS NOT NULL THEN
        IF NOT oncekey._complete_raw(id, oncekey._claimed_token(claim), status, oncekey._encode_headers(headers, dropped), body) THEN
            RETURN false;
        END IF;
        -- The transaction had already written something, so this 5xx commits together with the application's writes.
        -- Set `transactional`, which stops operators from resolving the record as `failed`. A retry would then repeat
        -- the writes.
        UPDATE oncekey.idempotency_keys AS k SET transactional = true WHERE k.id = id;
        RETURN true;
    ELSIF split_part(claim, ':', 1) IN ('sql', 'lease') THEN
        RETURN oncekey._complete_raw(id, oncekey._claimed_token(claim), status, oncekey._encode_headers(headers, dropped), body);
    END IF;
    RETURN oncekey._complete_for_gateway(claim, status, headers, body);
END
$$;


ALTER FUNCTION oncekey._complete(id uuid, claim text, status integer, headers jsonb, body bytea, dropped text[]) OWNER TO postgres;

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
    finished pg_catalog.timestamptz := clock_timestamp();
    header_lines pg_catalog.text := oncekey._encode_headers(headers, string_to_array(split_part(claim, ':', 3), '/'));
BEGIN
    IF (status BETWEEN 200 AND 599) IS NOT TRUE THEN
        PERFORM oncekey._reject('status', 'between 200 and 599');
    ELSIF status IN (204, 304) THEN
        body := '';
    ELSIF octet_length(body) > split_part(claim, ':', 2)::numeric THEN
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
        AND sha256(k.token || convert_to(left(claim, -64), 'UTF8')) = decode(right(claim, 64), 'hex');
    RETURN FOUND AND oncekey._limit_idle_time(interval '30 seconds') AND oncekey._commit_durably();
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
    AS $_$
#variable_conflict use_variable
DECLARE
    finished pg_catalog.timestamptz := clock_timestamp();
BEGIN
    IF operation_id IS NULL THEN
        PERFORM oncekey._reject('operation_id', 'the operation ID from oncekey.claim');
    ELSIF (status BETWEEN 200 AND 599) IS NOT TRUE THEN
        PERFORM oncekey._reject('status', 'between 200 and 599');
    ELSIF (octet_length(header_lines) <= 65536
        AND header_lines ~ E'^([-!#-''*+.^_`|~0-9a-z]+:[^\\x01-\\x08\\x0a-\\x1f\\x7f]*\n)*$') IS NOT TRUE
    THEN
        PERFORM oncekey._reject('header_lines', 'at most 64 KiB of lines, each with a lower-case name, a colon, '
            'a value without control characters and a line feed');
    ELSIF status IN (204, 304) THEN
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
        WHERE k.id = operation_id AND (k.expires_at IS NOT NULL AND k.completed_at IS NULL) IS TRUE; -- This form uses no index.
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
    RETURN FOUND AND oncekey._commit_durably();
END
$_$;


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
BEGIN
    -- Try the advisory lock first. Otherwise the INSERT below would wait for a concurrent claim to commit.
    IF NOT pg_try_advisory_xact_lock(uuid_hash_extended(id, 0)) THEN
        RETURN false;
    ELSIF lease IS NULL THEN
        -- Set the expiry slightly later than `ttl` from now. If the response is recorded within that margin,
        -- `_complete_raw` can leave the expiry unchanged, which saves an index update.
        expires := started + ttl + least(ttl / 1000, '1 second');
    ELSIF oncekey._is_abandoned(id, token) THEN
        RETURN false;
    ELSE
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
        ELSIF oncekey._state(replaced, started) = 'failed' THEN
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
    ELSIF lease IS NOT NULL THEN
        RETURN oncekey._commit_durably() AND oncekey._limit_idle_time(least(idle_timeout, lease));
    END IF;

    -- Limit how long this transaction may be idle, so that a frozen client cannot hold the key indefinitely.
    -- The shared lock holds the start time in its key, from which `_stats` computes the age of this claim.
    RETURN oncekey._limit_idle_time(idle_timeout) AND pg_try_advisory_xact_lock_shared(
        hashtext('oncekey.' || namespace),
        date_part('epoch', started - timestamptz '2026-01-01Z')::integer
    ) IS NOT NULL;
END
$$;


ALTER FUNCTION oncekey._insert_claim(id uuid, replaced oncekey.idempotency_keys, namespace text, scope text, key text, fingerprint bytea, recipe text, ttl interval, route text, method text, path text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval) OWNER TO postgres;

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
BEGIN
    IF operation_id IS NULL THEN
        PERFORM oncekey._reject('operation_id', 'the operation ID from oncekey.claim');
    ELSIF (length(fingerprint) = 32) IS NOT TRUE THEN
        PERFORM oncekey._reject('fingerprint', '32 bytes, such as a SHA-256 hash');
    END IF;

    -- If the key looks free, take the lock and read again. A claim may have committed after the first read.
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
-- Name: _state(oncekey.idempotency_keys, timestamp with time zone); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._state(k oncekey.idempotency_keys, at timestamp with time zone) RETURNS text
    LANGUAGE sql STABLE
    RETURN CASE WHEN (((k).expires_at IS NOT NULL) AND ((k).completed_at IS NULL)) THEN 'processing'::text WHEN ((k).expires_at <= at) THEN 'absent'::text WHEN (((k).state <> 'processing'::text) OR ((k).deadline > at)) THEN (k).state WHEN (((k).deadline + (((k).unknown_ttl_micros)::double precision * '00:00:00.000001'::interval)) > at) THEN 'unknown'::text ELSE 'absent'::text END;


ALTER FUNCTION oncekey._state(k oncekey.idempotency_keys, at timestamp with time zone) OWNER TO postgres;

--
-- Name: _needs_attention(oncekey.idempotency_keys, timestamp with time zone); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._needs_attention(k oncekey.idempotency_keys, at timestamp with time zone) RETURNS boolean
    LANGUAGE sql STABLE
    RETURN ((((k).first_token IS NULL) OR (((k).created_at + '00:15:00'::interval) <= at)) AND CASE oncekey._state(k, at) WHEN 'unknown'::text THEN true WHEN 'processing'::text THEN (((k).first_token IS NOT NULL) AND ((k).cause IS NOT NULL)) ELSE false END);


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
        PERFORM oncekey._reject_claim();
    END IF;
    RETURN boolsend(oncekey._commit_durably());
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
-- Name: _reject_claim(); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._reject_claim() RETURNS boolean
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


ALTER FUNCTION oncekey._reject_claim() OWNER TO postgres;

--
-- Name: _reject_commit(); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._reject_commit() RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RAISE invalid_transaction_termination USING
        MESSAGE = 'oncekey: a transaction that holds a claim cannot commit until it has called oncekey.complete or oncekey.release',
        HINT = 'Call oncekey.claim in an explicit transaction, and commit once, after oncekey.complete. '
            'On a transactional route, remove the commit from the handler, or make the route at-most-once.';
END
$$;


ALTER FUNCTION oncekey._reject_commit() OWNER TO postgres;

--
-- Name: _replace_value(uuid, uuid, integer, text, bytea, interval); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._replace_value(operation_id uuid, nonce uuid, final_status integer, header_lines text, final_body bytea, ttl interval, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea) RETURNS record
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $_$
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
    ELSIF (octet_length(header_lines) <= 65536
        AND header_lines ~ E'^([-!#-''*+.^_`|~0-9a-z]+:[^\\x01-\\x08\\x0a-\\x1f\\x7f]*\n)*$') IS NOT TRUE
    THEN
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
        AND (k.expires_at > finished) IS TRUE -- This form uses no index.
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
$_$;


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
            AND (
                k.namespace = namespace
                AND k.scope_source = 'sql'
                AND oncekey._needs_attention(k, checked)
            ) IS TRUE -- This form uses no index.
        ORDER BY k.deadline
        LIMIT batch_size
        FOR UPDATE SKIP LOCKED
    );
    due := due || ARRAY(
        SELECT k.id
        FROM oncekey.idempotency_keys AS k
        WHERE k.state = 'unknown'
            AND k.reported IS NULL
            AND (
                k.namespace = namespace
                AND k.scope_source = 'sql'
                AND oncekey._needs_attention(k, checked)
            ) IS TRUE -- This form uses no index.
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
    -- Take the lock before reading. Otherwise another transaction could commit a record between the two.
    has_lock boolean := current_setting('transaction_isolation') = 'read committed'
        AND current_setting('transaction_read_only') = 'off'
        AND pg_try_advisory_xact_lock(uuid_hash_extended(id, 0));
    response pg_catalog.bytea;
BEGIN
    -- First ask only whether there is a record. A new key would otherwise pay for the expressions of a replay.
    PERFORM FROM oncekey.idempotency_keys AS k WHERE k.id = id;
    IF has_lock AND NOT FOUND THEN
        EXECUTE 'DECLARE oncekey_reservation NO SCROLL CURSOR WITH HOLD FOR SELECT oncekey._reject_commit()';
        -- Limit the idle time, and show the start time to `_stats`, as `_insert_claim` does. The result is always true.
        RETURN boolsend(oncekey._limit_idle_time(idle_timeout) AND pg_try_advisory_xact_lock_shared(
            hashtext('oncekey.' || namespace),
            date_part('epoch', now() - timestamptz '2026-01-01Z')::integer
        ) IS NOT NULL);
    ELSIF FOUND AND current_setting('synchronous_standby_names') = '' THEN
        SELECT k.response_head || k.response_body INTO response
        FROM oncekey.idempotency_keys AS k
        WHERE k.id = id
            AND k.fingerprint = fingerprint
            AND oncekey._state(k, statement_timestamp()) = 'completed';
    END IF;
    RETURN coalesce(response, '');
END
$$;


ALTER FUNCTION oncekey._reserve(id uuid, fingerprint bytea, namespace text, idle_timeout interval) OWNER TO postgres;

--
-- Name: _result(oncekey.idempotency_keys, bytea, timestamp with time zone); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._result(k oncekey.idempotency_keys, fingerprint bytea, at timestamp with time zone) RETURNS text
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    state pg_catalog.text := oncekey._state(k, at);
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


ALTER FUNCTION oncekey._result(k oncekey.idempotency_keys, fingerprint bytea, at timestamp with time zone) OWNER TO postgres;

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
    run_micros bigint;
    existing oncekey.idempotency_keys;
    found_result pg_catalog.text;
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

    SELECT * INTO existing
    FROM oncekey.idempotency_keys AS k
    WHERE k.id = operation_id AND k.scope_source = 'sql'
    FOR UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        RETURN;
    END IF;

    found_result := oncekey._result(existing, fingerprint, started);
    IF found_result = 'in_progress'
        AND existing.token = uuid_send(token)
        AND existing.first_token IS NOT NULL
    THEN
        -- The record has the caller's token, so the caller is repeating a claim whose commit was not acknowledged.
        -- Grant the claim again. `confirm` makes this commit wait for the standbys, which may not have the claim yet.
        PERFORM oncekey.confirm();
    ELSIF found_result <> 'unknown' THEN
        RETURN;
    ELSIF existing.first_token IS NULL -- The first attempt did not declare the operation resumable.
        OR existing.created_at + retry_window <= started
        OR existing.token = uuid_send(token) -- This is a delayed repeat of a claim whose attempt has ended.
    THEN
        result := 'unknown';
        RETURN;
    ELSE
        run_micros := date_part('epoch', lease) * 1e6;
        UPDATE oncekey.idempotency_keys AS k
        SET state = 'processing',
            token = uuid_send(token),
            transactional = false,
            attempts = k.attempts + 1,
            cause = oncekey._cause(k, started),
            claim_no = nextval('oncekey.idempotency_claims'),
            started_at = started,
            claim_ttl_micros = run_micros,
            deadline = started + run_micros * interval '1 microsecond',
            completed_at = NULL,
            expires_at = NULL,
            response_status = NULL,
            response_head = NULL,
            response_body = NULL
        WHERE k.id = operation_id;
    END IF;

    PERFORM oncekey._commit_durably(), oncekey._limit_idle_time(lease);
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

    -- Count the shared locks of `_insert_claim` and `_reserve`.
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
        AND (k.namespace = namespace AND oncekey._needs_attention(k, checked)) IS TRUE; -- This form uses no index.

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
    due pg_catalog.uuid[] := ARRAY(
        SELECT id
        FROM oncekey.idempotency_steps
        WHERE check_at <= at
        ORDER BY check_at
        LIMIT batch_size
        FOR UPDATE SKIP LOCKED
    );
    orphans pg_catalog.uuid[];
BEGIN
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
-- Name: claim(text, text, bytea, interval, text, text, text, text, text, interval, interval, uuid, interval, boolean); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.claim(scope text, key text, fingerprint bytea, ttl interval DEFAULT '48:00:00'::interval, namespace text DEFAULT 'default'::text, route text DEFAULT ''::text, method text DEFAULT ''::text, path text DEFAULT ''::text, recipe text DEFAULT 'v3'::text, idle_timeout interval DEFAULT '00:10:00'::interval, lease interval DEFAULT NULL::interval, token uuid DEFAULT gen_random_uuid(), unknown_ttl interval DEFAULT '30 days'::interval, resumable boolean DEFAULT false, OUT result text, OUT claim text, OUT operation_id uuid, OUT status integer, OUT headers jsonb, OUT body bytea, OUT claim_age_seconds double precision, OUT lease_left_seconds double precision, OUT first_token uuid) RETURNS record
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $_$
#variable_conflict use_variable
DECLARE
    existing oncekey.idempotency_keys;
    checked pg_catalog.timestamptz;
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

    -- Read the record, and insert a claim if the key is free. If the insert is refused, another transaction may have
    -- just committed a record, so a second pass reads again.
    FOR pass IN 1..2 LOOP
        SELECT * INTO existing FROM oncekey.idempotency_keys AS k WHERE k.id = operation_id;
        IF FOUND THEN
            checked := clock_timestamp();
            result := oncekey._result(existing, fingerprint, checked);
            EXIT WHEN result <> 'free';
        END IF;
        result := 'in_progress';

        IF current_setting('transaction_isolation') = 'read committed' THEN
            is_claimed := oncekey._insert_claim(
                operation_id, existing, namespace, scope, key, fingerprint, recipe, ttl,
                route, method, path, idle_timeout, lease, token, unknown_ttl
            );
        ELSE
            -- At this isolation level, the insert raises an error if another transaction wrote the record after our
            -- snapshot. Catch it and return `in_progress`, so that the caller tries again in a new transaction. READ
            -- COMMITTED has its own branch because an EXCEPTION block costs a subtransaction.
            BEGIN
                is_claimed := oncekey._insert_claim(
                    operation_id, existing, namespace, scope, key, fingerprint, recipe, ttl,
                    route, method, path, idle_timeout, lease, token, unknown_ttl
                );
            EXCEPTION WHEN serialization_failure THEN
                RETURN;
            END;
        END IF;
        EXIT WHEN is_claimed;
    END LOOP;

    IF is_claimed AND resumable THEN
        -- Mark the operation as resumable by setting `first_token`. Also reset `created_at` and `attempts`, which may
        -- come from a failed record that this claim replaced. The time allowed for retries is counted from
        -- `created_at`.
        first_token := token;
        UPDATE oncekey.idempotency_keys AS k
        SET first_token = token,
            created_at = k.started_at,
            attempts = 1
        WHERE k.id = operation_id;
    ELSIF result = 'in_progress' AND oncekey._is_leased(existing, checked) THEN
        IF lease IS NOT NULL AND existing.token = uuid_send(token) THEN
            -- The record has the caller's token, so the caller is repeating a claim whose commit was not acknowledged.
            -- Grant the claim again. `confirm` makes this commit wait for the standbys, which may not have the claim
            -- yet.
            is_claimed := oncekey.confirm() IS NOT NULL;
            first_token := existing.first_token;
        ELSE
            claim_age_seconds := date_part('epoch', checked - existing.started_at);
            lease_left_seconds := date_part('epoch', existing.deadline - checked);
        END IF;
    END IF;

    IF is_claimed THEN
        result := 'claimed';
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
    END IF;
END
$_$;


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
    id pg_catalog.uuid := oncekey._claimed_id(claim);
BEGIN
    IF body IS NULL THEN
        PERFORM oncekey._reject('body', 'empty instead of null');
    ELSIF allow_empty IS NULL THEN
        PERFORM oncekey._reject('allow_empty', 'true or false');
    ELSIF split_part(claim, ':', 1) IN ('sql', 'lease') THEN
        NULL; -- The checks below apply only to a claim that a gateway made.
    ELSIF octet_length(body) > split_part(claim, ':', 2)::numeric THEN
        PERFORM oncekey._reject('body', 'at most ' || split_part(claim, ':', 2) || ' bytes, the route''s max_response_size');
    ELSIF NOT allow_empty AND pg_current_xact_id_if_assigned() IS NULL THEN
        RAISE invalid_transaction_state USING MESSAGE = 'oncekey: this transaction has written nothing',
            HINT = 'Call oncekey.complete in the same transaction as your writes, with autocommit off. '
                'If the request needs no writes, pass allow_empty => true.';
    END IF;

    IF NOT oncekey._complete(id, claim, status, headers, body, ARRAY['set-cookie']) THEN
        PERFORM oncekey._reject_claim();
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
    RETURN oncekey._commit_durably();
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
    id pg_catalog.uuid := oncekey._claimed_id(claim);
    token pg_catalog.bytea := uuid_send(oncekey._claimed_token(claim));
    finished pg_catalog.timestamptz := clock_timestamp();
    is_finished boolean;
BEGIN
    IF outcome = 'completed' THEN
        is_finished := oncekey._complete(id, claim, status, headers, body, ARRAY[]::text[]);
    ELSIF outcome = 'released' THEN
        DELETE FROM oncekey.idempotency_keys AS k
        WHERE k.id = id
            AND k.scope_source = 'sql'
            AND (
                claim ^@ 'sql:' AND k.completed_at IS NULL AND k.transactional
                OR k.token = token AND k.state IN ('processing', 'unknown')
            );
        RETURN FOUND;
    ELSIF (outcome IN ('failed', 'unknown') AND token IS NOT NULL) IS NOT TRUE THEN
        PERFORM oncekey._reject('outcome', 'completed or released, or for a claim with a lease also failed or unknown');
    ELSIF (length(cause) <= 255) IS NOT TRUE THEN
        PERFORM oncekey._reject('cause', 'at most 255 characters');
    ELSE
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
            AND (
                k.namespace = namespace
                AND k.scope_source = 'sql'
                AND oncekey._state(k, checked) = 'unknown'
            ) IS TRUE -- This form uses no index.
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
            AND (
                k.namespace = namespace
                AND k.scope_source = 'sql'
                AND oncekey._state(k, checked) = 'unknown'
            ) IS TRUE -- This form uses no index.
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
            AND (
                k.response_status >= 500
                AND k.namespace = namespace
                AND k.scope_source = 'sql'
                AND oncekey._state(k, checked) = 'completed'
            ) IS TRUE -- This form uses no index.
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
BEGIN
    IF oncekey.finish(claim, 'released') THEN
        RETURN true;
    ELSIF split_part(claim, ':', 1) IN ('sql', 'lease') THEN
        RAISE object_not_in_prerequisite_state USING
            MESSAGE = 'oncekey: the claim is no longer current',
            HINT = 'Release a claim instead of completing it. Without a lease, do so in the transaction that made it.';
    END IF;
    RETURN false;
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
            WHEN recorded_at IS NULL THEN oncekey._state(k, finished) = 'unknown'
            ELSE oncekey._state(k, finished) = 'completed'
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
    RETURN oncekey._commit_durably();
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
    RETURN cardinality(expired) + oncekey._sweep_steps(batch_size - cardinality(expired), started);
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
42084474-97ab-8541-b302-00487cf31b00	1	2024-01-01 00:00:01.229069+00	2024-01-01 00:00:01.229069+00	2024-01-01 00:10:31.229069+00	2024-01-01 00:00:01.240078+00	2024-01-03 00:00:01.240078+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x9abc6fe4d3982d62efab23ce8e43eb6b	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	failed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203432392073746f7265640a782d73657269616c3a310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226661696c6564222c2273636f7065223a226163632d31222c2273657269616c223a317d	\N	\N
64796f64-4ed7-89db-9b22-c3f9ab7c787c	2	2024-01-01 00:00:01.245783+00	2024-01-01 00:00:01.245783+00	2024-01-01 00:10:31.245783+00	2024-01-01 00:00:01.257139+00	2024-01-31 00:00:01.257139+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x6993c4408b1da73eab74968d0b18ae12	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	unknown	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
273fd428-81ce-87a8-9baf-339aef04309a	3	2024-01-01 00:00:01.262839+00	2024-01-01 00:00:01.262839+00	2024-01-01 00:10:31.262839+00	2024-01-01 00:00:01.26842+00	2024-01-03 00:00:01.26842+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x931c88541a7186d5e00c4d69ec62e945	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	too-large	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x3120323031206e6f742d73746f7265640a782d73657269616c3a330a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\N	\N	\N
6feccad7-becc-884d-9633-16c83401a462	4	2024-01-01 00:00:01.272138+00	2024-01-01 00:00:01.272138+00	2024-01-01 00:10:31.272138+00	2024-01-01 00:00:01.277025+00	2024-01-03 00:00:01.277025+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x391f8c51e99e67eca1f988182a85211d	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	json	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a347d	\N	\N
6c8eae25-c603-80de-bdf7-468a2a923bb0	5	2024-01-01 00:00:01.280617+00	2024-01-01 00:00:01.280617+00	2024-01-01 00:10:31.280617+00	2024-01-01 00:00:01.285481+00	2024-01-03 00:00:01.285481+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x1abe82a0fff38406214342165c9d4611	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	server-error	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203530302073746f7265640a782d73657269616c3a350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365727665722d6572726f72222c2273636f7065223a226163632d31222c2273657269616c223a357d	\N	\N
1f537646-7988-83e0-a935-80fb9643c075	6	2024-01-01 00:00:01.289377+00	2024-01-01 00:00:01.289377+00	2024-01-01 00:10:31.289377+00	2024-01-01 00:00:01.295156+00	2024-01-03 00:00:01.295156+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6b55c99016fd7d9c3fee9f68b967baf8	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	binary	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a360a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\\x000000060405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c	\N	\N
b790a84f-5c4a-868f-8242-8a8b91fce074	7	2024-01-01 00:00:01.299913+00	2024-01-01 00:00:01.299913+00	2024-01-01 00:10:31.299913+00	2024-01-01 00:00:01.305539+00	2024-01-03 00:00:01.305539+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xbf29bbb2549b1c41e2ab6f66c24cbc4d	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	empty	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a370a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
7b378bb9-6b20-82b3-8aa5-e94de05c085d	8	2024-01-01 00:00:01.309998+00	2024-01-01 00:00:01.309998+00	2024-01-01 00:10:31.309998+00	2024-01-01 00:00:01.315438+00	2024-01-03 00:00:01.315438+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\x91200c0d6ce252fddedfc295bd9deeed	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	no-content	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230342073746f7265640a782d73657269616c3a380a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
c125ca7b-43c6-84c1-8cfb-813fe062b4d8	9	2024-01-01 00:00:01.319801+00	2024-01-01 00:00:01.319801+00	2024-01-01 00:10:31.319801+00	2024-01-01 00:00:01.325473+00	2024-01-03 00:00:01.325473+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x54389f039cbe5f0c7d28fb8f4caff7c7	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	repeated-headers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e3b207469746c653dc3a90a782d656d7074793a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a2272657065617465642d68656164657273222c2273636f7065223a226163632d31222c2273657269616c223a397d	\N	\N
ed12a203-18a0-8375-b4ab-62110e796045	10	2024-01-01 00:00:01.329946+00	2024-01-01 00:00:01.329946+00	2024-01-01 00:10:31.329946+00	2024-01-01 00:00:01.335917+00	2024-01-03 00:00:01.335917+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9871886197d8fe8729537f5e5634b337	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	trailers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x32203230312073746f7265640a782d73657269616c3a31300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a782d636865636b73756d3a310a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261696c657273222c2273636f7065223a226163632d31222c2273657269616c223a31307d	\N	\N
c8de5694-4fbf-8226-bd30-43f634e1dc13	11	2024-01-01 00:00:01.340787+00	2024-01-01 00:00:01.340787+00	2024-01-01 00:10:31.340787+00	2024-01-01 00:00:01.347135+00	2024-01-03 00:00:01.347135+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc6b738fbb4bd3218019e2be3ca01980e	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	traced	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x33203230312073746f7265642031313131313131313131313131313131313131313131313131313131313131312d666364666130396538363832383864650a782d73657269616c3a31310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261636564222c2273636f7065223a226163632d31222c2273657269616c223a31317d	\N	\N
c9fa99c0-44ab-8692-9215-5916178d7f58	12	2024-01-01 00:00:01.352348+00	2024-01-01 00:00:01.352348+00	2024-01-01 00:10:31.352348+00	2024-01-01 00:00:01.358802+00	2024-01-03 00:00:01.358802+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf606e1582656593c2b1ac71b9c8959f8	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	compressed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31320a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a636f6e74656e742d656e636f64696e673a677a69700a0a	\\x1f8b08000000000000ff15cc310e80201044d1ab6ca646b36aa59de7100b4c88858889b015e1ee2ce5bc647e417a041b61b7c2ec5718827b3f8959711a67f68b4a7677d27d4409c150fec51b2ab89406ee871eb011f5ac0d31f0bcf550000000	\N	\N
be231067-70e1-848a-a988-cb1790595043	13	2024-01-01 00:00:01.363421+00	2024-01-01 00:00:01.363421+00	2024-01-01 00:10:31.363421+00	2024-01-01 00:00:01.369097+00	2024-01-03 00:00:01.369097+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb072a7cbe9dd22aeba7f9e80e9b020f5	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	query	\\x7ace7dec8720f45fad43537ed9302c2835190f768f5f0f3b58152a00a59df363	v3	/orders	POST	/Orders/	\N	\\x31203230312073746f7265640a782d73657269616c3a31330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227175657279222c2273636f7065223a226163632d31222c2273657269616c223a31337d	\N	\N
f8912922-df75-8b06-828d-a91a193c9969	14	2024-01-01 00:00:01.374068+00	2024-01-01 00:00:01.374068+00	2024-01-01 00:10:31.374068+00	2024-01-01 00:00:01.379961+00	2024-01-03 00:00:01.379961+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xed8a7603ac86d16e5cc5b6ffcbe0b7fc	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	form	\\x62bd0ba298025d96d708e4c269a72bae210284173a86c99253663e6f6e2f168c	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31347d	\N	\N
eae8e5eb-1e45-822c-b5e1-75ed797e9a7a	15	2024-01-01 00:00:01.384524+00	2024-01-01 00:00:01.384524+00	2024-01-01 00:10:31.384524+00	2024-01-01 00:00:01.388953+00	2024-01-03 00:00:01.388953+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x84869a806a61fa372775d69ac77c056d	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	multipart	\\x012678edc07b36257ba48e02aeed7bc8b790088938bdd4c70dd4066ef3bda3fc	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d756c746970617274222c2273636f7065223a226163632d31222c2273657269616c223a31357d	\N	\N
46224a5f-0c54-8453-a9a3-bee8b2d0f368	16	2024-01-01 00:00:01.393527+00	2024-01-01 00:00:01.393527+00	2024-01-01 00:10:31.393527+00	2024-01-01 00:00:01.397973+00	2024-01-03 00:00:01.397973+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x04d3f84fdcd27946de349fa40260ad55	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	invalid-json	\\x05da7e92657eb028416645871eeb5cd561f8152470f25fe48a050d410331bef9	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31360a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22696e76616c69642d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31367d	\N	\N
4c5865a2-75f2-80b1-9b34-f4e9b1b086ef	17	2024-01-01 00:00:01.402513+00	2024-01-01 00:00:01.402513+00	2024-01-01 00:10:31.402513+00	2024-01-01 00:00:01.408552+00	2024-01-03 00:00:01.408552+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3d95bdf04b3c744ed62916fa851084f9	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	method-override	\\xaa1df34906573f03e333b735da955a83134a230a52d251b8d8b60f76be428c8a	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d6574686f642d6f76657272696465222c2273636f7065223a226163632d31222c2273657269616c223a31377d	\N	\N
d0156199-2a5d-86a6-ac98-6a2d01eaeb54	18	2024-01-01 00:00:01.413534+00	2024-01-01 00:00:01.413534+00	2024-01-01 00:10:31.413534+00	2024-01-01 00:00:01.419251+00	2024-01-03 00:00:01.419251+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xbeaefa1305c2f5e9c2d41c7b9e9cbb9a	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	recipe-json	\\x9a5bbe1876a6ebb117027ee5c862ad02398d30be7151f1315ccb82ea3ba64d91	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31387d	\N	\N
243bcd39-0784-8cde-89ed-89016dc2fc12	19	2024-01-01 00:00:01.423046+00	2024-01-01 00:00:01.423046+00	2024-01-01 00:10:31.423046+00	2024-01-01 00:00:01.42738+00	2024-01-03 00:00:01.42738+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x58873274a61e2d051ad84e29944012be	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	recipe-form	\\xd6a1f806fa6b21c0ee521af09bef97f42f8304b3dfda6cafff4ba0bd66bec2d8	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31397d	\N	\N
c96f6806-a1ed-8385-bfa3-5001610efd44	20	2024-01-01 00:00:01.430543+00	2024-01-01 00:00:01.430543+00	2024-01-01 00:10:31.430543+00	2024-01-01 00:00:01.435575+00	2024-01-03 00:00:01.435575+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x84f90d7c4ce12eca649a0fa7db4d50cf	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	quoted,"key"	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a225c2271756f7465642c5c5c5c226b65795c5c5c225c22222c2273636f7065223a226163632d31222c2273657269616c223a32307d	\N	\N
6b35e308-75f2-86fd-8d9d-ed42ed651859	21	2024-01-01 00:00:01.43965+00	2024-01-01 00:00:01.43965+00	2024-01-01 00:10:31.43965+00	2024-01-01 00:00:01.444808+00	2024-01-03 00:00:01.444808+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6afd1edf35802f51e8ac9548dd885116	\\x2ae59bd97b94bc152466868bf1af2f26	default	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0c09500be867825779fc3ef8b4d0ceca34b07c7bb66d1948ee7c3452b0dc5721	v3	/composite	POST	/composite	\N	\\x31203230312073746f7265640a782d73657269616c3a32310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6d706f73697465222c2273636f7065223a226163632d31222c2273657269616c223a32317d	\N	\N
86f89f70-fcad-89c7-8569-d0c5c87ea4a5	22	2024-01-01 00:00:01.449148+00	2024-01-01 00:00:01.449148+00	2024-01-01 00:10:31.449148+00	2024-01-01 00:00:01.454094+00	2024-01-03 00:00:01.454094+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x094da4889e66f2ca70908a5c18db0640	\\x2ae59bd97b94bc152466868bf1af2f26	default	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x264a9a46b3fbd0766f35067f1a23441e8d01dd750c31a7f38e3546a018edcd44	v3-no-payload	/webhook	POST	/Webhook/	\N	\\x31203230312073746f7265640a782d73657269616c3a32320a7669613a312e31206f6e63656b65790a6f6e63656b65792d726571756573742d6469676573743a343039393363363339666662356631336130613265663563393363393635663130623430356632623837613337393237323338316461326462633135386466610a0a	\\x	\N	\N
1497765b-864d-8055-a793-06c64d2049c4	23	2024-01-01 00:00:01.45805+00	2024-01-01 00:00:01.45805+00	2024-01-01 00:10:31.45805+00	2024-01-01 00:00:01.461685+00	2024-01-03 00:00:01.461685+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x253696c0c2ec5a70e83fc6f3e03f0d9d	\\x2ae59bd97b94bc152466868bf1af2f26	default	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22617574686f72697a6174696f6e222c2273636f7065223a22222c2273657269616c223a32337d	\N	\N
405cdef4-54e9-8d74-84fb-b72b36f835b0	24	2024-01-01 00:00:01.465471+00	2024-01-01 00:00:01.465471+00	2024-01-01 00:10:31.465471+00	2024-01-01 00:00:01.470296+00	2024-01-03 00:00:01.470296+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb1c390600eda0a0640eafe6b195fbc01	\\x2ae59bd97b94bc152466868bf1af2f26	default	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6f6b6965222c2273636f7065223a22222c2273657269616c223a32347d	\N	\N
1e16e6de-b62a-8a06-ae5f-f6f639a41c1f	25	2024-01-01 00:00:01.474302+00	2024-01-01 00:00:01.474302+00	2024-01-01 00:10:31.474302+00	2024-01-01 00:00:01.478744+00	2024-01-03 00:00:01.478744+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2c53d4132b370d592b524bdd3f0f7251	\\x2ae59bd97b94bc152466868bf1af2f26	default	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365637265742d686561646572222c2273636f7065223a22222c2273657269616c223a32357d	\N	\N
d7a8aff7-554f-8854-8458-0939cdff4f0a	26	2024-01-01 00:00:01.76908+00	2024-01-01 00:00:01.76908+00	2024-01-01 00:10:31.76908+00	2024-01-01 00:00:01.779295+00	2024-01-03 00:00:01.779295+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x88275d5eb748f4434782c72daff0cccd	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	failed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12709bf1bbb0da025be39851734073180af61db2ac08541ea0d120f32abcd398a4f1bd8948e5fda782646729cbdb1df884d13a23960e93f9f115c3cd46a2eb14b5c002e409a4d8dd3d1bebcc24bf8733efc0cae	/orders	POST	/orders	\N	\\x3420343239207365616c65640a0a	\\x01e5299fea6bf8c127b09a581df25a60d2d2f9e73f572c844776d404191827af94e2dc7cae25a2bf8605f7e4612d4b1b743b295973942d34a39f9a3d7a9c8bc3472182a1baff4d70d0a1917e3ad3d5caf1ab78897060a7843661de4b3cf6c91873da936cb4674894dba70a7b5e7dccacc054faa0a66153fc93539642ba6687cccd7ba0e1e72e1b6b8c32b6b684196a6308fc4203867c94a0d982df9a28882e926a76ba4196401449234c9b7be69d856600354bf6943e7ba7320e2c7647843fe28f	\N	\N
08bc744a-fff2-8102-b2eb-d951f7f32170	27	2024-01-01 00:00:01.784229+00	2024-01-01 00:00:01.784229+00	2024-01-01 00:10:31.784229+00	2024-01-01 00:00:01.793868+00	2024-01-31 00:00:01.793868+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x87517ada5a9ccc6821cfb0e24346d70b	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	unknown	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127554abde010f000f40e6a3dcd45b78801fb5c8d331f19c7b55d086099d0618af3bbaedd4b6f0d11d920c9c3c11242a7326cddaf81c3763eff793e6400df1eb8196f9f1c635f016f871c97a59c6898af9dd5e9	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
b5dfabd4-f905-80e4-b7a9-13f42f66c015	28	2024-01-01 00:00:01.798888+00	2024-01-01 00:00:01.798888+00	2024-01-01 00:10:31.798888+00	2024-01-01 00:00:01.803769+00	2024-01-03 00:00:01.803769+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x58ccb33e458b4724a35686c3bc55ebbd	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	too-large	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127426131de2c7e08d471f7f03d2c9f0eff269a0a81703200d98e8c16abcd38348244074b668ee8732a4ba2959d9222f59bada02611a10e91eed48973f3b475123a40236f43074b7ff073b01fa1d73c5ff1d72d	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12757719527c83c7d821a71a1064d3ec7188fac3f30069f9aaa17305976dcca8ed33fefe2e2c965ea4a01947e855cac50db79daaa9f4f5983da0115495d22c5c1a391a8aed7848bcd23eeefce4f7bb018cbacaf670b8c1f9033e7845d051257e5acbb6995d77c44420f74c6714a998a31ad3d4c0b5670dfc623e3a758a9bcd0b38ce166a6ca5f8278bd581ffc	\N	\N
91f47bf5-760b-8759-9bab-ea2f10b0fa9e	29	2024-01-01 00:00:01.807759+00	2024-01-01 00:00:01.807759+00	2024-01-01 00:10:31.807759+00	2024-01-01 00:00:01.813048+00	2024-01-03 00:00:01.813048+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0cac13019d932b58d0e4ffa1ba764b68	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12780638e6d010a653bbab9c4eee3413dec5b0b56e41c1e15c16a9d1131b22390612c2ab183798ab8dada27325d1b1ffc6dc2d37348b7c77349401a5648896de9bd5ee50b8d493309aeb8d7ba0c019a45bea43f	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f3bc085454a33c651372b45473414d7b2553648f083b3defab4b9e1f0233c9216ff3a0744010cad088806b37ca7246243d78c2b9dd30e547c167490bc68129763e97aa12edbb12231b0d1e2893029dba1ff02371fad8db5335c9f3c89d566c854b0a9a661498335fcf28134a1a762519df3790b614a4d805054f78dbd64f8cb9727d3f9cda23f0aa7f1a581e8cde52718089bb8c8cf5d87fdaad70a887d12178f5111e08ace29c1494929930a204135a6d848de6bc23	\N	\N
066acb87-45f3-80a6-b98f-27897e57e08a	30	2024-01-01 00:00:01.81749+00	2024-01-01 00:00:01.81749+00	2024-01-01 00:10:31.81749+00	2024-01-01 00:00:01.823441+00	2024-01-03 00:00:01.823441+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x57605c0ceaebef41bf4907e8c1c10870	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	server-error	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1270b540c316399954e8fe37cf693b814b9c835621bd26f71f25166d3410f0e7bb9ab0d72542c6d2de3531ebdac96ec2d3c1cb52983c4b986f11b8463561ce299e86bdd1793a658718472573985d9d6c74759cf	/orders	POST	/orders	\N	\\x3420353030207365616c65640a0a	\\x01e5299fea6bf8c127322f8d9daa52e73870aa62c6b9c3cb4690fffdac67c7d778d02ab06401f72f1d5cf4b5b2b1dba3915afa51e2a4f57154480e18880a00f5ce7cb2285d2a02d454c7e39bf6b6687b5d113fbbcb414a82db05fe8182cd69a3999f3761a17cecb6b400e973f4bb4041478e4fdabf2ab7f445e419e6b1e24c1a13fc7599989fa1a06a9cd01590e44d5f846e03335f5eddda298c453373b17b68c0021b5e054330df73ada0f13b5e9a3cf9d61fce9d29e50bafc0a8e0205f61a536fa4da933f283	\N	\N
9e455e45-c860-8e44-86a5-b0c27a15a3ad	31	2024-01-01 00:00:01.827966+00	2024-01-01 00:00:01.827966+00	2024-01-01 00:10:31.827966+00	2024-01-01 00:00:01.831922+00	2024-01-03 00:00:01.831922+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7341494b7c9737add95636cc3d33b879	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	binary	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127994e076e1ca50af71d13bfc940c47dc595b7bb2aeed3aa9b1076515d68e3ce5fa0a790d57c9646c1af49ad5a509dec2524e5d169281c5d367bfb7244d59f256455c81376054c6582f69a8fce3636035a97b9	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127e959d336110db9f4276d55c23a22a86e81d5a868df9545147000be7b0aae7d8025f09bf75149a9b72be0a6344ba73c5758d51a88a682a09390a0646c9b1a93e08212a7f835fa537baca14e8db9c9ffe61edd0e778dbe2102b90008fda244db5e297f6994705bd63e32150428852fa19b9a6803793a84661fe4735984b12f2de8b146f52265d597c09812816cecfb6735e09138ffbed0a59dadfdc52364800f228cdd1c7c7a226cb8b08fb06ecf0b27d1566aed58cbc662ac2300489471be42942b4da533381019aa3bbe78d1404f48596548c311fc8b8624291d07f60753232cac3545bc5ced5c0342a8e90fd71340ba623631f543cab17347abcae1a2f7b302c1474306e7dabce32ba72d15a505ef6dcb5e2bcf1ee81ca8b016cfa696e57bf3cb30db31aba297d43299d5f5d10c0f4a58ddec5b0a07503ecaa1fda50fcca0ce8163f2c0971bbb8eb0061231fc9c497f83da3e2d6abc8bb246433a1f4c9f909eb6e03a7e8f50e13ed864074ba7ee9fe15317edef79c798f68241a2bb1b058b63a89a0432ee978bc41a27e11ecab116fdadfc0a2355b013e408d7642515d673061aa6ab9cf473e1a8e0fe79579b732102dcda5d	\N	\N
de9d186b-a74c-8e9a-87c1-0c1f7be30259	32	2024-01-01 00:00:01.836444+00	2024-01-01 00:00:01.836444+00	2024-01-01 00:10:31.836444+00	2024-01-01 00:00:01.841937+00	2024-01-03 00:00:01.841937+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xddf1fab655cefab4997cd07596e45a61	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	empty	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1274a889a6f0152820e5277a516a67b1023f12e77aff2ce2eba9580242ec4b047ee506392098cd63fdc4d1ee5231e14e33f905810684b71ceb7c93eb041442910e15376b89a5ce983ca9926a9a5ccccfc14819a	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278792fe7733d9c5477efc02fbf400c4904dc323ef689c4c6c9e08c687b35569c16abdb2c16f14d4c11566d57e376a3fb203ef7d6a9e0a3d77bd5bb15f01d9ce3d23ebdd4fa79d73b3d52732241767971414ed85dc49bacee0130b80d18ecb521b6f	\N	\N
c67ce43d-117e-8c70-8844-db15a81e76c0	33	2024-01-01 00:00:01.846413+00	2024-01-01 00:00:01.846413+00	2024-01-01 00:10:31.846413+00	2024-01-01 00:00:01.850884+00	2024-01-03 00:00:01.850884+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\x8c09c3f0fcf780b13f5a3a28eb7a6b7a	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	no-content	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127b011532a7c85ac013a9781f8d872c33776bfc12fdfcd484e4fa45684e507b28a96bef8800313faeff9623b0cc219c2da03e4a2b38e1f2d426991ef537f1055813c6a7f80b94b53895ed508ed5859eff8ff2c	/orders	POST	/orders	\N	\\x3420323034207365616c65640a0a	\\x01e5299fea6bf8c12755bb9ed59a72b1a450fd50dd327c57d5a2e250b10d16d6e5f1b9ce634306e632e63a0aafcde105fef4e9a32baf7cb185e8a718583562fa4a2d6b836a87c35a844827631d5bb93c32499af6af4f0ddedda7124a5c89827c7f603b907233b3caa2f2	\N	\N
568526bd-7da4-877d-8881-183b3ebe276d	34	2024-01-01 00:00:01.854265+00	2024-01-01 00:00:01.854265+00	2024-01-01 00:10:31.854265+00	2024-01-01 00:00:01.859031+00	2024-01-03 00:00:01.859031+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa0a518450e006644dc3ae8d0c252de0f	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	repeated-headers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127164af3a68fea442b1095f5f0e8d966d3cce4e6648dadf4bdbc327e7b390681f7c5e5909d3ded3af3f079b3594dec541253d1b1e5b255028d6e43da5ac4e959f67b88782067a122392070969ebcad8af372db	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12708ce722e7f8b3cfd8bb674a84fe53952dad1e0bc707720b25976a213b6505175e63021ec21672c3ebe4f2729c1e238eb9c29c8bec8a322f12311ee94cb6effeb1173e2fa16698e647e0b014293ee8185fbd139440cff6220fbaeee4e43319e15b1c574bf00574584d60aa694f21a781261304f7af901f08326d127939eaaea238713eccaa18d3b1674941e52c3e581cd3a01ad0788cb6870ffba3127a0240ca659c8c6a6c2f305dcac1f225dd4d4f14fa5a09449635bb35acb6b2a6f9a2f069f10e603d9d26692c2b017516d3e682c6cafbaabcbf193aecb2bbb5777b5fb536f43a0e0b3438a059eb9	\N	\N
325c14f7-1f12-84d6-aa0b-d6e7631dad04	35	2024-01-01 00:00:01.862467+00	2024-01-01 00:00:01.862467+00	2024-01-01 00:10:31.862467+00	2024-01-01 00:00:01.867257+00	2024-01-03 00:00:01.867257+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc3272342f18e2cf1209e67f1b6b4f907	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	trailers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e5f885572dd74ae2199e382217c985bb52a7e27fc268443d12cc32d8ac72c3cbc9c4d8eedb20d2823ae9d16906376795a43e0a18be70a1a89a6455fb7c9fb21c448bb0fde6af10f0fefed80f788b7a004201	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12777527972cc40c17e46925c02c0a167da6717b8a24ae74b9ed0568036102f8b7b3b4840adc86786afabc20b8ed9e1d67951c6c13d6fc0de3d8b67d31dcf29afd28992a7a14a58fcdcefa1432a8c4bd474870bded2362118d98531571229e11cf427b9d87fe2e86d2c0226e345019cd8cd5a7a941f63cff41b6f6d63489838424a10697ea4b471a21340ed3ea1881d6ceee8135b593a52f343830c6ce6b146e8c1b91068231119b4644da2a951efcaa5a518985d4e91887e120ad1f1d772d6e9e4c34b6f4edad82dab17d3	\N	\N
3778ec08-95cc-8c2f-99bb-91a2246cfbd1	36	2024-01-01 00:00:01.870724+00	2024-01-01 00:00:01.870724+00	2024-01-01 00:10:31.870724+00	2024-01-01 00:00:01.876345+00	2024-01-03 00:00:01.876345+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xbe2f5d0887e1d5fc9cd49219b78b4f41	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	traced	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1273fe49f0504907e9425de71ef1a96bf77c8736c8a6259d7f8112856d7844bd966ee5919060dc2c9b308acf193467ab21a16f56d1b7f4a0e3de9402651cfa7397ed1db1ec1603f192cf09159aaaed9cd1570ca	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278d53d90192fc165310e8f11a80d1ddcb2e28b77f7d2b42df617dd9bbd3fe3ffe40f9af4f6214838c55866b57e99c6b2dd679f2a205fc6ce7266b0695b516e03e295c050d022e32eae021e1c8f197c805634c5b23b9d4c81d6c75421b45f57dad7aab6ee475bb28e203647516209031ef95551cbde0f2fe47c5a3fc90b6d690e5a267f364c14bce8dfd1c14e2f2f8761c19b3eb014c870d362fd53b1fc9cdb3b85a5357c426ac06d7de0a79891010af1d9e03b974ff3e22914a02040b57e77f08026a0376c6d8f196b5ff019846cbe2f34aa47d666397e99d2bf5c329f5eacf948721839be00b5b05c9efbe71a6	\N	\N
80e756c7-3495-896a-9253-d663b76e64c4	37	2024-01-01 00:00:01.880931+00	2024-01-01 00:00:01.880931+00	2024-01-01 00:10:31.880931+00	2024-01-01 00:00:01.886286+00	2024-01-03 00:00:01.886286+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe699fb655e5a209cd25a8a3fd39fdb24	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	compressed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127609d94982a17aac8bf07c4d72b481f47b7b0be3c6d59b8445346d6c4b8d3c27053e8634e0588786607f93f40a13a7e3bdc6d32de021bca35af6c5394d6d6c17a0095c375e470739a3f6a06f05aae9c264739	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12744e7e8fad58f8af764f150a034df026619881cf98a86bf6577b5061c0180380eff0d7b81652587fb83d8f7d0c533bc6785ee87d8ae5480a3d1f45c73a37691668e7b6341bb4648d65f4bc2796588d706e17084581bd8abc6f627814e92c4f344796796dc86f2eea4fe8f0248874854e27edbfcdbddc87d35df88f0a1087ce8a407f91d35256316603da145b8ffccc55cee53fd3579c1329eef8343f9a1acfc56e8bc2f3f9fcc391a67b054a1adc1180f57f122ab9f13282526326d7c0f74e7549e375ca30ee9993fff65af8fd8a43b81da951c3caa955eced358d59a85f338f1530e27d915165315be0bafaed2299fbfce3c39b769722f567b2c6e95dc94	\N	\N
4b941da2-52be-80e9-a0ce-6d1758317ba1	38	2024-01-01 00:00:01.890575+00	2024-01-01 00:00:01.890575+00	2024-01-01 00:10:31.890575+00	2024-01-01 00:00:01.895943+00	2024-01-03 00:00:01.895943+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0bc007d94cd7a35871b1548203d08c3e	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	query	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1272bb20345abb2b45eb058f9bb13741ddaaeef49c98d03daedd616de6d1724f9225e431b680a89e527e0bfcceae33938695323312a77695df3b5cb6e694a3f1bcc03d18e51cbbee34d512626aedeb9c32e9928	/orders	POST	/Orders/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f11b1230d5dca0fac947f8d5594c9f828b071f65adf3c78b419cb6f1050cb9c36116ae14682354c680cd8ea04dd17b66178474253e78e3db5dc7222557a9d4f195ff71628babd8fc59edd965e9d318ae274bfca365fd78297224dcbb6a1bf630b1723bbfc705f576c7287a8bd67141b627136ab8d2d2dd60e7caafa4bb1d40ce4e4ae2a763bc79e2da8061f1927113ed783ac6940f8e4489ad62e64887e586c989e20731058a193b0b6f5d1749426273dfd869f402e8455c8c	\N	\N
c711e0af-ba27-8cfb-a477-dc06dad4b287	39	2024-01-01 00:00:01.899988+00	2024-01-01 00:00:01.899988+00	2024-01-01 00:10:31.899988+00	2024-01-01 00:00:01.905434+00	2024-01-03 00:00:01.905434+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa95f1f1205f112130a03f126e0b0b7a7	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1276132b965e2a64cd9c57057ad2b318d413c23c8bae4ea03241ef6d46903177b9beb3ee6918edc4489e30af47180a0cb1a43bcea14cb5bd951ac6134d5f6cbe5beb832ea0f6626b81b2b5e4213d8efdb49c6ad	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127db1327a3410d40eae6db2fe023ac1ae5baa6542f8281472a5f99d9d83a3eb3f07b7846f90827dff90e3aac6dbf26106e3b6c6cd65d7a681d31e1fcf55ab7af207a35fc50ca4d52bee061142b2a782dbf6314ee2ddb24b422dfad13adfd972207de50bb991a99365d6791c102a6ae4fa3e61c9137b45435db49835d4b922c976f017978bf24bf4edff55110ecebb216cb4412d7dc62b1c2354e5d8cc53ca23b78121ad18042e3c5197f1603bd0f2c6e7a26429bc28d697a51	\N	\N
8812a293-f421-8c65-99d3-1ad05b848c0f	40	2024-01-01 00:00:01.909922+00	2024-01-01 00:00:01.909922+00	2024-01-01 00:10:31.909922+00	2024-01-01 00:00:01.915789+00	2024-01-03 00:00:01.915789+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xbe62da0442f7a66f2ffd9cd5f4dceb22	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	multipart	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1276be8e9baec999da0401d8f08ce75b21bca646df3e540258a6ab2c0e64a29c8e1eff632f7c4e3fa515574a5fbc2363f844c69da06519a4bc9afe51d152ef316a1a70c84e3bec3e06a0faa723c5e650267c44c	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1270c8b9d7bd22a13f0fa428f744c2ea0dd6e74869a31ed40f8d8f810bbe641aa2b5f4379749b2859a510aca653feadf33ab7ad243dd39895567e33c555256970afd592e58dc3333ddbd6385ef53a3c5ec345ef51aa68572e060a0b127a5cde4791b85b6b32aa33cc7d8c1e2c3e075cf4d9a908f33b429779ab97a5c470b161a34fb5eb2b4598c2296f1be73885731d74c8574f167a68ba17e688e943250482b26d106f1aa7264b106b90c206f76b77944eb706dd45dd0eddb7d3efc3ba5e	\N	\N
1e2aec87-9564-850a-904d-fb4cf91da49a	41	2024-01-01 00:00:01.920067+00	2024-01-01 00:00:01.920067+00	2024-01-01 00:10:31.920067+00	2024-01-01 00:00:01.92586+00	2024-01-03 00:00:01.92586+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc9d3d47842e0ff85a0e3c36676f27b07	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	invalid-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c9128b85019055a92ed7e044539f607a8ac94b24da5d5342efb328163a49b523d6a46b651840757f3fdbf8914f776f54319327131cea120588d253a6ddd4e0403998e530b0bc6bbd8a15e47e950c5d201913	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127338a225f578ab316555243f59331235f7beb9d0c76bb2bd11b7f0eb7a2827adc396e80d036143ac5dcf183a3d65897b1644da636e7af31086a646594c667c60128c7ae9f9d8177d24307e1308b09633c09feaa0174d6a60a211fb1b885d49bb0c2804fa74fdaebd723e9b49ae057677ae61f251ae04dc4195cf1a49a0d2b8abc14b2545df71eb20bf7b0cabeae54084e553460e6392f25b70c1b292161d8ba929cdedbe7c762ff0350b3882b778976fb7418913f0a1baf33f3a13f2d073fe09b	\N	\N
12756b0c-5286-8590-bfd8-07be15e565ac	42	2024-01-01 00:00:01.930592+00	2024-01-01 00:00:01.930592+00	2024-01-01 00:10:31.930592+00	2024-01-01 00:00:01.936821+00	2024-01-03 00:00:01.936821+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2503e41b842cfabb2ed7c0c386668832	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	method-override	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12771fbd9621b617606f37704d536495e943683438710f60a5d5389e31fc8b2dbdc13eb0fe65fdc2f98431f96f104d068b438887fb10326060dec42e4c8b732c20799df109e54c951bb22f17c605bf60a5e12e2	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1273eaa362f0d7d95e07adc4e44d3b0df77c0e3a1286d8ffd9a6c52d8f81eb90787cadf22aa4cab23048785226699936cf912d12d87d8821c00b7933329aa8ebd31f9079356ba303cb461b177bb038189008fa1a527637e0e30aac1170011421a4f17eb059d0503b5a34fcbc0d4c09055dc8ad7ea374355e204f0ff8120082f2076a439927c6d7f4bee145ce9873c79ad9254de2847da6dcb8e751d7102222d6f5a658da001f65fd451eed69b3371a012b4c1356744988b695596d515c7bc3d614080eb6f	\N	\N
8c7bd95f-97eb-89de-a3ca-8b1c8eec7c6c	43	2024-01-01 00:00:01.941817+00	2024-01-01 00:00:01.941817+00	2024-01-01 00:10:31.941817+00	2024-01-01 00:00:01.946978+00	2024-01-03 00:00:01.946978+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf483962702bdeb681874906d00595bd2	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	recipe-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c2e98e2dad3f78dfad190578dd6d5626a73c89078132b899be0df3c78ec009aa166a1daa0a26a05ef077d0fb9fdca0d3c855f21b665cf73b1978f29f1c4b43b5a34da5e1832b286c00c26a6a094b7933ba0fbc02d19d769fdabe0ac88e1eaf983934c48c384b1161478189890825781b322000fe7c247f5d971cf32077d9a16ea4e26aecdbffea2c0685375c37	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1272a0d18025f12da02374e23933e929768d41698504ba4723a6df698f050ffea5cad6486f3e99900215630020fcffed36ca33f3e2946ac23c7dbdeab642f835efa2518880b4753d072628e93c2f2a38cd55aa872bcb22c56409f38aa0411ad11c43689ff6db25c58347b2bab50469db498163cdb101dcbaef7e79a624d7748022272158669d7a7a7c08cd45b49cb121163655d1f19b9fa40ff24efad0538749bd8326d7c265fe1937f7a2fb29b77fd8ef0fec6adfee02a6c668984542bc5e3e3	\N	\N
b74ea7e3-5462-8f58-a4f8-c7db1ee843a2	44	2024-01-01 00:00:01.950492+00	2024-01-01 00:00:01.950492+00	2024-01-01 00:10:31.950492+00	2024-01-01 00:00:01.954983+00	2024-01-03 00:00:01.954983+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8958fb9f9e72037c3a1e993f3a8dfe71	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	recipe-form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12791735cdfc406f90c82e5f2446bd44050402cabe986e3adcb2489db4e9164251937248e9510d3adfe562844a99f1b8bf331353e5d8776e11e810c61f55790dde00a50d93bf7895b3a05714cc8f14e7d752a6b5966699c3d7f729ec36c5a6acb00e066750ccc0834e9979d24e50d00b75d1321a0619e67735585038137ff13f121c42fe3011ddd4c2c71640c1ed9	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f686dcff7a3bdc2eebe8ba6d74a5e42829188a6bb9183901effbdad63db046930945dd9c835be9c9b6c7ef1522992420a645b63d6bb84c2c794f8e186d09902f6cd780790fb16532374602087df4b8ade3372147284f164158abb345c2b93adbbb818c7f2030bc8d4862dd4c3964064f1a06fe419f867630c1f719ce27b80bbe98feb213b2797cc6099ad927ae36c0b96d01410f9170a5bd3a14fcd61db0d7aa4a7fb15ae8c3df12b2cf0887d415b2dc83c47147e525c1a01adcc6524f59a1	\N	\N
84c9bbbf-51bf-81dd-b7d7-0d967010b77e	45	2024-01-01 00:00:01.958442+00	2024-01-01 00:00:01.958442+00	2024-01-01 00:10:31.958442+00	2024-01-01 00:00:01.963214+00	2024-01-03 00:00:01.963214+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xcc1eba7a4212eec23457bb3e1c5912b4	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	quoted,"key"	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127a0d84a48a1bec2d0309510f5ab1d3b8ff96819a43161fffbec299ccf18cc87a87c544684c090a3d17fa2b27d2b9b42255fe749257a60bdc827aff28136fba16dbaf9240e987d8edb51aa048eff1f0e2dd78b	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127a5ee5053736305fb5d98bbf89d31c3d253c37042484fcbc9ff907fabee0605123b3c0a9befe398b8e68d378d355863d61cf4d0b9d3b4ca3430c19f321017711185833ae415652d9d0e0583373548233a015706014e8d176fc263176123062c60b3a0864bc0151dbddfee5d1d3dc8614c374167d19c253040884647a8e3f8623154e9f2a259cc11403f5c90c3f4760c1f05b47742c5bf66fd003856c464f0b62942f767e7339aebfb2ab2d9d7bf0b6a45cdaab5566d8dadbba0e95087ce5ff242bf141f082d82edcf2b1b	\N	\N
3f469ca2-9e0f-8f2a-9593-cdac1b6ef8fb	46	2024-01-01 00:00:01.966633+00	2024-01-01 00:00:01.966633+00	2024-01-01 00:10:31.966633+00	2024-01-01 00:00:01.971198+00	2024-01-03 00:00:01.971198+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd64a810ed386711caf448b0969d01b12	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127887728f7b3ef299fb4b8b75ff5d11d9c1d9367b12d3216b431fb06777d0edf5b828c94c6c7bdfa5658b663e13e87b8e63c9eaf98cc810e48d4b3843685e4859ec7ed657500a26754a2dd867af0c61033d02b	/composite	POST	/composite	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1276cdbcbef02917f9e9582f085088aac69586e8ae433f38d36ac4df14f62f66fcb62b130306dc9fda34a4ad8dd32647c883973157122e8260167f0da784658a0df12c91f8a09a3dba1c0b1ff70dab963c74dd29c7502412c99bb3154c978d9ec63b5378f3dd68f2287ec043f122d383b831b999b647a5381fb8aabbeb9aa0739089ed258bdc9dd47c71ad0b8bdbfca99cde99f0c3146a9026fe22724f1a149cae3eb3cb76f199f9df8d58f304d8143aa8b5e4a1772de2f939847655f8460	\N	\N
bb706bca-c217-81fe-b6be-78ded006a023	47	2024-01-01 00:00:01.974506+00	2024-01-01 00:00:01.974506+00	2024-01-01 00:10:31.974506+00	2024-01-01 00:00:01.978535+00	2024-01-03 00:00:01.978535+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa341442ddf8ada2a387cd63771e14763	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127acd12cf2dd529ef1e0a4ec0e215c60d62f56750010f1946f30fb97cbf70004562189b9ef75fefab82d863d375319e83ccf9dab43917ccecbc0974a6a477abb61226775e7a46d8bd8409decba85dd29f82e4f48c0e12be399ac1ce33683	/webhook	POST	/Webhook/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1273f2b489a6355f66816be2f38008dd2232a074f8303ca1766fe50463eba05be0e2f5bd04825da32b8a750765235ae021f3c0fe10bb9e111ff8b198e7fa59925d4f42307ff5458ea8358834531a828aa12ba6a68b7e0a9b3a3806c8ca48ab5837cc3509a58ce98df6b849be1b06c41464d8caf77a9c701340846d449200b405154ab2dede9bbad9734a97059d39ae22fc44bdcf9dbc699722b4d526283ac8435ff0b4581b534c2869e126ba6626832e730d4497bd5d0cf2be37e6f	\N	\N
0a5d143a-02a9-8b5b-88cd-161f531775b4	48	2024-01-01 00:00:01.981497+00	2024-01-01 00:00:01.981497+00	2024-01-01 00:10:31.981497+00	2024-01-01 00:00:01.986275+00	2024-01-03 00:00:01.986275+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf2fc0362bcc5f88ca79ff5a39fe56421	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127a15321617720d1648efc2bae9cc2a9671dee96e1fe0def6be56c152f15b54ac91a0d1caf96dcc63567e489ac603058f1edb0576dd008ab82b8c89f87b71fd151f9cfe0a66a5bda0d73302afafb84f89e1ffb	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127b74de9bd069e08cb75c94c3e46ce0a7208e313343209da82003f1f84261a039c2dc0ef003a53a60ac22e91cdf852200511e9b07d5e2a88f47c310a72ef315d9ab5530f58339be3990c8295d732a5fe0ac967ed2ced0db21983ca856f16db5e61005656f274dfe10d008afd30f9080d825ddff396d54044bc78744b81261687f562baf714c15fdc4259f5ba31748501439d597541aa6707f3c6d9ab2c55ed0794a42f026659a015060c6c327fe4ae19781eb4f0d46da066337b3dee47	\N	\N
a36eaf54-85af-89c4-b623-19b9d21ff4fe	49	2024-01-01 00:00:01.989912+00	2024-01-01 00:00:01.989912+00	2024-01-01 00:10:31.989912+00	2024-01-01 00:00:01.99484+00	2024-01-03 00:00:01.99484+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x813e2dba0059e2fd701188b037fd32f6	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127bac09fee3f305654530796f457f01bf7cfa078343df7995d4d342da7755f7a9cdcfb73814f2b6234a3102f9e9ac1bf06fe2b6201a97db712dcaa2cc7cb7bd7061fb29c10bb5fe7114220926253a14ddd72ae	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1273f4471387ba4867e11d29fc3df3e176b4fe315136206df5e36c3b265ee944713cc611299f97fe1bdd4d0ec7d20bd7bfe2bed1b6a0d82548e2376af31d019fb906a485a2bda40374246a27e16f6c1f94b90b1a1bd6229401ee508e03627195c4037ce256833bf433d4a3eb94af5d66704a200ea101350104ec25cbbce6376a88ce6fbd668a6358611816ec0802ab4b76f89326da311490eed757d1df2ae1499b86ff76c8dc3e9ec25f25f2b25f2616384945b1f2569	\N	\N
516e798e-ce91-84bd-a2d9-f01973999c79	50	2024-01-01 00:00:01.998772+00	2024-01-01 00:00:01.998772+00	2024-01-01 00:10:31.998772+00	2024-01-01 00:00:02.004098+00	2024-01-03 00:00:02.004098+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xab7786d7075d06d8e52f1d242d4b446c	\\x33b38b991d177f7965dbcf0ef73d3651	encrypted	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127307e8029b6fb7fba7d3457d15e0a8c206aab56e29ef111207f6df77795230a5301abb4f346b4c366967ea720dbc87a1334982e879456322ee35c411f87d062f0c441fcd08ff77f965cf0ad1ef138bac3f1fd	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127551cdc17644b86ee6d0da7380cf672b4262de092c3872d058bf5e7ef563cbbe492aeaf41f654c3b003838ac3fe30a02bb6a4e720f50ea3a704d5e94a5150133fc4451f26dff73a1e1829cdb3c9c17540a45a525d23e01ff98ff7b5d716f089779c79c1fe556606c9c83abfc91748088e2f30bbbc702ad4cb9337d536977641f0b94cb707cc62667e34d3dd3b4f6df9f39fe349cb9b0b19313a0a88aa14658b20a6f59c35dec66a4d01f85f395813b42ec09bd842b93c1dafc6d31ef3	\N	\N
697a878d-893a-82b0-8c69-30d7e267bef7	51	2024-01-01 00:00:02.045652+00	2024-01-01 00:00:02.045652+00	2024-01-01 00:00:02.045652+00	2024-01-01 00:00:02.053178+00	2024-01-03 00:00:03.045652+00	0	172800000000	2592000000000	\N	1	201	t	completed	\\x46dcc41766364e718e8c0d24c4744d35	\\x00000000000000000000000000000000	default	sql	acc-1	sql-interface	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\\x31203230312073746f7265640a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e0a0a	\\x6f72646572	\N	\N
13e535f5-1c1b-8e34-9222-ca5e996d6e67	52	2024-01-01 00:00:02.071094+00	2024-01-01 00:00:02.071094+00	2024-01-01 00:05:02.071094+00	\N	\N	300000000	172800000000	2592000000000	\N	1	\N	f	processing	\\x1d9c646515dd458f81514accf5836696	\\x00000000000000000000000000000000	default	sql	acc-1	leased	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\N	\N	\N	\N
\.


--
-- Data for Name: idempotency_nodes; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_nodes (owner, alive_until) FROM stdin;
\\x33b38b991d177f7965dbcf0ef73d3651	-infinity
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
-- Name: FUNCTION _claimed_id(claim text); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._claimed_id(claim text) FROM PUBLIC;


--
-- Name: FUNCTION _claimed_token(claim text); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._claimed_token(claim text) FROM PUBLIC;


--
-- Name: FUNCTION _commit_durably(); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._commit_durably() FROM PUBLIC;


--
-- Name: FUNCTION _complete(id uuid, claim text, status integer, headers jsonb, body bytea, dropped text[]); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._complete(id uuid, claim text, status integer, headers jsonb, body bytea, dropped text[]) FROM PUBLIC;


--
-- Name: FUNCTION _complete_any_attempt(operation_id uuid, first_token uuid, status integer, header_lines text, body bytea); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._complete_any_attempt(operation_id uuid, first_token uuid, status integer, header_lines text, body bytea) FROM PUBLIC;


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
-- Name: FUNCTION _is_abandoned(id uuid, token uuid); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._is_abandoned(id uuid, token uuid) FROM PUBLIC;


--
-- Name: FUNCTION _is_leased(k oncekey.idempotency_keys, at timestamp with time zone); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._is_leased(k oncekey.idempotency_keys, at timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION _limit_idle_time(timeout interval); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._limit_idle_time(timeout interval) FROM PUBLIC;


--
-- Name: FUNCTION _lookup(operation_id uuid, fingerprint bytea, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea, OUT claim_age_seconds double precision, OUT lease_left_seconds double precision); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._lookup(operation_id uuid, fingerprint bytea, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea, OUT claim_age_seconds double precision, OUT lease_left_seconds double precision) FROM PUBLIC;


--
-- Name: FUNCTION _state(k oncekey.idempotency_keys, at timestamp with time zone); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._state(k oncekey.idempotency_keys, at timestamp with time zone) FROM PUBLIC;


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
-- Name: FUNCTION _reject_claim(); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._reject_claim() FROM PUBLIC;


--
-- Name: FUNCTION _reject_commit(); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._reject_commit() FROM PUBLIC;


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
-- Name: FUNCTION _result(k oncekey.idempotency_keys, fingerprint bytea, at timestamp with time zone); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._result(k oncekey.idempotency_keys, fingerprint bytea, at timestamp with time zone) FROM PUBLIC;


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

\unrestrict EAHbriBiM2nT4cBEkbXYOQHTkLMewF2Q2QZtB3MEjmygQrl231pa6V0EWdXQsQz

