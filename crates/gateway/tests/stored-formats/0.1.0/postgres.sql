--
-- PostgreSQL database dump
--

\restrict 3h7EebSMyKaGfBJchUlNTvhtcx9WjTs9UeFK9baP7cWMDi6hnS4Wac0P853rgrk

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
    -- Remember the token for a day. A delayed call may still try to claim with this token, and must be refused. The
    -- DELETE removes up to 100 remembered tokens that have expired.
    INSERT INTO oncekey.idempotency_abandoned VALUES (operation_id, token, finished + interval '1 day') ON CONFLICT DO NOTHING;
    DELETE FROM oncekey.idempotency_abandoned AS a WHERE a.ctid = ANY (ARRAY(
        SELECT expired.ctid FROM oncekey.idempotency_abandoned AS expired WHERE expired.expires_at <= finished
        ORDER BY expired.expires_at LIMIT 100 FOR UPDATE SKIP LOCKED));
    -- Delete the record, unless an earlier attempt may have taken effect. If this was the first attempt, delete the
    -- record even if a sweep has marked it `unknown`, because the caller knows that the work never started.
    DELETE FROM oncekey.idempotency_keys AS k
    WHERE k.id = operation_id AND k.scope_source = 'sql' AND k.token = uuid_send(token)
        AND (k.state = 'processing' AND k.cause IS NULL OR k.state = 'unknown' AND k.attempts = 1 AND k.cause = 'owner lost');
    -- If the claim resumed an unknown operation, make the record unknown again and do not count the attempt. Replace
    -- the token, so that the abandoned claim can no longer write.
    UPDATE oncekey.idempotency_keys AS k
    SET state = 'unknown', attempts = k.attempts - 1, token = uuid_send(gen_random_uuid()), completed_at = finished,
        expires_at = finished + k.unknown_ttl_micros * interval '1 microsecond'
    WHERE k.id = operation_id AND k.scope_source = 'sql' AND k.token = uuid_send(token) AND k.state = 'processing';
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
    IF NOT FOUND AND current_setting('transaction_isolation') = 'read committed'
        AND concat_ws(E'\n', scope, key, namespace, recipe)
            ~ E'^[^\\x01-\\x1f\\x7f-\\x9f]+\n[!-~]+\n[A-Za-z0-9._-]+\nv3( (headers|ignore)=[!-~]+)*$'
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
    SELECT encode(k.token, 'hex')::uuid INTO current_token FROM oncekey.idempotency_keys AS k
    WHERE k.id = operation_id AND k.first_token = first_token AND k.state IN ('processing', 'unknown') FOR UPDATE;
    -- If the operation has ended, `current_token` is null. Pass a random token instead, which matches no record, so
    -- that `_complete_raw` still validates the arguments and then returns false.
    RETURN oncekey._complete_raw(operation_id, coalesce(current_token, gen_random_uuid()), status, header_lines, body);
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
    IF split_part(claim, ':', 5) <> '' THEN
        header_lines := header_lines || 'oncekey-request-digest:' || split_part(claim, ':', 4) || E'\n';
    END IF;
    -- Record the response, if the record is still `processing` and the hash at the end of the claim string is valid.
    -- The gateway may try to end the same attempt concurrently. Its write also requires `processing`, so only one of
    -- the two writes succeeds.
    UPDATE oncekey.idempotency_keys AS k
    SET state = 'completed', completed_at = finished, cause = NULL,
        expires_at = finished + k.ttl_micros * interval '1 microsecond',
        response_status = status, response_head = oncekey._encode_head(status, header_lines, body), response_body = body
    WHERE k.id = id AND k.transactional AND k.state = 'processing'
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
        --
        -- `IS TRUE` stops the planner from choosing the expiry index instead of the primary key.
        UPDATE oncekey.idempotency_keys AS k
        SET completed_at = finished, expires_at = greatest(k.expires_at, finished + k.ttl_micros * interval '1 microsecond'),
            response_status = status, response_head = oncekey._encode_head(status, header_lines, body), response_body = body
        WHERE k.id = operation_id AND (k.expires_at IS NOT NULL AND k.completed_at IS NULL) IS TRUE;
    ELSE
        -- Complete a leased claim if the record still has its token, even if the lease has expired. Recording a late
        -- response prevents a second execution.
        UPDATE oncekey.idempotency_keys AS k
        SET state = 'completed', cause = NULL,
            completed_at = finished, expires_at = finished + k.ttl_micros * interval '1 microsecond',
            response_status = status, response_head = oncekey._encode_head(status, header_lines, body), response_body = body
        WHERE k.id = operation_id AND k.scope_source = 'sql' AND k.token = uuid_send(token) AND k.state <> 'completed'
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
        SELECT lower(member.key COLLATE "C") AS name, jsonb_typeof(line) AS type, line #>> '{}' AS value
        FROM jsonb_each(headers) AS member, jsonb_array_elements('[]'::jsonb || member.value) AS line
    LOOP
        IF header.name !~ '^[-!#-''*+.^_`|~0-9a-z]+$' OR header.type <> 'string'
            OR header.value ~ E'[\\x01-\\x08\\x0a-\\x1f\\x7f]'
        THEN
            PERFORM oncekey._reject('headers', 'an object of HTTP header names and strings or arrays of strings '
                'without control characters, but it has the invalid header ' || to_json(header.name)::text);
        END IF;
        -- Skip the headers that are never recorded. The gateway omits the same headers when it records a response.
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
$_$;


ALTER FUNCTION oncekey._encode_headers(headers jsonb, dropped text[]) OWNER TO postgres;

--
-- Name: _end_reservation(); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._end_reservation() RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    reservation pg_catalog.refcursor := 'oncekey_reservation';
BEGIN
    CLOSE reservation;
    RETURN true;
END
$$;


ALTER FUNCTION oncekey._end_reservation() OWNER TO postgres;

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
    -- Limit how long this transaction may be idle, so that a frozen client cannot hold the key indefinitely.
    -- The shared lock holds the start time in its key, from which `_stats` computes the age of this claim.
    RETURN oncekey._limit_idle_time(idle_timeout) AND pg_try_advisory_xact_lock_shared(
        hashtext('oncekey.' || namespace), date_part('epoch', started - timestamptz '2026-01-01Z')::integer) IS NOT NULL;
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
    hash pg_catalog.bytea := sha256(overlay(array_send(ARRAY[
        '', convert_to(namespace, 'UTF8'), '', 'sql', '', convert_to(scope, 'UTF8'), '', convert_to(key, 'UTF8')
    ]) PLACING 'oncekey/operation/v1' FROM 1));
BEGIN
    -- Turn the first 16 bytes into a version 8 UUID, by setting the version and variant bits (RFC 9562).
    RETURN encode(substr(set_byte(set_byte(hash, 6, get_byte(hash, 6) & 15 | 128), 8, get_byte(hash, 8) & 63 | 128), 1, 16), 'hex')::uuid;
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
    RETURN (SELECT k.recipe FROM oncekey.idempotency_keys AS k WHERE k.id = operation_id AND k.scope_source = 'sql');
END
$$;


ALTER FUNCTION oncekey._recipe(operation_id uuid) OWNER TO postgres;

--
-- Name: _reject(text, text); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._reject(argument text, requirement text) RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RAISE invalid_parameter_value USING MESSAGE = concat('oncekey: the argument "', argument, '" must be ', requirement);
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
    RAISE object_not_in_prerequisite_state USING MESSAGE = 'oncekey: the claim is no longer current',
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
    RAISE invalid_transaction_termination
        USING MESSAGE = 'oncekey: a transaction that holds a claim cannot commit until it has called oncekey.complete or oncekey.release',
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
    --
    -- `IS TRUE` stops the planner from choosing the expiry index instead of the primary key.
    UPDATE oncekey.idempotency_keys AS k
    SET token = uuid_send(nonce), completed_at = finished, expires_at = finished + ttl,
        ttl_micros = date_part('epoch', ttl) * 1e6, response_status = final_status,
        response_head = oncekey._encode_head(final_status, header_lines, final_body), response_body = final_body
    WHERE k.id = operation_id AND k.scope_source = 'sql' AND (k.expires_at > finished) IS TRUE
        AND k.response_head = oncekey._encode_head(202, concat('oncekey-value:', nonce, E'\n'), ''::bytea);
    IF FOUND THEN
        result := 'replaced';
        PERFORM oncekey._commit_durably();
        RETURN;
    END IF;
    SELECT k.response_status, oncekey._decode_headers(k.response_head), k.response_body INTO status, headers, body
    FROM oncekey.idempotency_keys AS k
    WHERE k.id = operation_id AND k.scope_source = 'sql' AND k.token = uuid_send(nonce) AND k.response_status IS NOT NULL;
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
    due := ARRAY(SELECT k.id FROM oncekey.idempotency_keys AS k
        WHERE k.state = 'processing' AND k.expires_at IS NULL AND k.reported IS NULL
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
        RAISE insufficient_privilege USING MESSAGE = 'oncekey: this trigger is only for the table idempotency_keys';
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
-- Name: _reserve(uuid); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._reserve(operation_id uuid) RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    PERFORM FROM oncekey.idempotency_keys AS k WHERE k.id = operation_id;
    IF FOUND THEN
        RETURN false;
    END IF;
    EXECUTE 'DECLARE oncekey_reservation NO SCROLL CURSOR WITH HOLD FOR SELECT oncekey._reject_commit()';
    RETURN true;
END
$$;


ALTER FUNCTION oncekey._reserve(operation_id uuid) OWNER TO postgres;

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
        ELSE state END;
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
    SELECT * INTO existing FROM oncekey.idempotency_keys AS k
    WHERE k.id = operation_id AND k.scope_source = 'sql' FOR UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        RETURN;
    END IF;

    found_result := oncekey._result(existing, fingerprint, started);
    IF found_result = 'in_progress' AND existing.token = uuid_send(token) AND existing.first_token IS NOT NULL THEN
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
    SELECT count(*), greatest(date_part('epoch', checked - timestamptz '2026-01-01Z') - min(objid::integer), 0)
    INTO open_claims, oldest_claim_age_seconds
    FROM pg_locks
    WHERE locktype = 'advisory' AND classid = hashtext('oncekey.' || namespace)::oid AND objsubid = 2
        AND database = (SELECT oid FROM pg_database WHERE datname = current_database());
    -- Add the leased claims, which are in the table. A claim whose lease has passed counts as unknown, even if no sweep
    -- has marked it yet.
    SELECT open_claims + count(*) FILTER (WHERE k.deadline > checked), count(*) FILTER (WHERE oncekey._needs_attention(k, checked)),
        greatest(oldest_claim_age_seconds, date_part('epoch', checked - min(k.started_at) FILTER (WHERE k.deadline > checked)))
    INTO open_claims, unknown_records, oldest_claim_age_seconds
    FROM oncekey.idempotency_keys AS k
    WHERE k.state = 'processing' AND k.expires_at IS NULL AND k.namespace = namespace AND k.scope_source = 'sql';
    -- Add the records that are stored as `unknown`. `IS TRUE` stops the planner from using an index for the conditions
    -- in parentheses, so that it chooses the small index of unknown records.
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


ALTER FUNCTION oncekey._stats(namespace text, OUT open_claims bigint, OUT oldest_claim_age_seconds double precision, OUT completed_records bigint, OUT size_bytes bigint, OUT sweep_lag_seconds double precision, OUT unknown_records bigint, OUT failed_records bigint) OWNER TO postgres;

--
-- Name: _sweep_steps(integer, timestamp with time zone); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._sweep_steps(batch_size integer, at timestamp with time zone) RETURNS integer
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    due pg_catalog.uuid[] := ARRAY(SELECT id FROM oncekey.idempotency_steps WHERE check_at <= at
        ORDER BY check_at LIMIT batch_size FOR UPDATE SKIP LOCKED);
    orphans pg_catalog.uuid[];
BEGIN
    -- Schedule the next check of each step whose operation still has a record. Use the expiry of that record, or one
    -- `ttl` from now if that is sooner. An unfinished operation could complete now, and would then expire after one
    -- `ttl`.
    UPDATE oncekey.idempotency_steps AS s SET check_at = least(k.expires_at, at + k.ttl_micros * interval '1 microsecond')
    FROM oncekey.idempotency_keys AS k WHERE s.id = ANY (due) AND k.id = s.operation_id;
    orphans := ARRAY(SELECT s.id FROM oncekey.idempotency_steps AS s
        WHERE s.id = ANY (due) AND NOT EXISTS (SELECT FROM oncekey.idempotency_keys AS k WHERE k.id = s.operation_id));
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
            is_claimed := oncekey._insert_claim(operation_id, existing, namespace, scope, key, fingerprint, recipe, ttl,
                route, method, path, idle_timeout, lease, token, unknown_ttl);
        ELSE
            -- At this isolation level, the insert raises an error if another transaction wrote the record after our
            -- snapshot. Catch it and return `in_progress`, so that the caller tries again in a new transaction. READ
            -- COMMITTED has its own branch because an EXCEPTION block costs a subtransaction.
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
        -- Mark the operation as resumable by setting `first_token`. Also reset `created_at` and `attempts`, which may
        -- come from a failed record that this claim replaced. The time allowed for retries is counted from
        -- `created_at`.
        first_token := token;
        UPDATE oncekey.idempotency_keys AS k SET first_token = token, created_at = k.started_at, attempts = 1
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
        claim := CASE WHEN lease IS NULL THEN 'sql:' || operation_id ELSE 'lease:' || operation_id || ':' || token END;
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
        WHERE k.state = 'processing' AND k.expires_at IS NULL AND k.deadline <= checked AND k.claim_no >= first_no
            AND (k.namespace = namespace AND k.scope_source = 'sql' AND oncekey._state(k, checked) = 'unknown') IS TRUE
    ) UNION ALL (
        SELECT k.id, k.scope, k.route, k.method, k.path, k.started_at, k.attempts, 'recorded ' || k.response_status,
            k.claim_no, k.expires_at, k.response_status, k.completed_at, k.transactional
        FROM oncekey.idempotency_keys AS k
        WHERE include_errors AND k.state <> 'processing' AND k.claim_no >= first_no
            AND (k.response_status >= 500 AND k.namespace = namespace AND k.scope_source = 'sql'
                AND oncekey._state(k, checked) = 'completed') IS TRUE
        ORDER BY k.claim_no LIMIT max_rows
    ) ORDER BY 9 LIMIT max_rows;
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
        RAISE object_not_in_prerequisite_state USING MESSAGE = 'oncekey: the claim is no longer current',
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
        -- Raising this error rolls back the UPDATE above.
        PERFORM oncekey._reject('outcome', 'completed, since the application committed this response in its own '
            'transaction and a retry would repeat those writes; give a 4xx if you have undone them');
    END IF;
    -- Write the audit entry, in the format of `AuditEntry::encode` in Rust. Give it the same time as the record's
    -- `completed_at`. An operator can correct a resolution only while the two times are equal, which shows that the
    -- record has not changed since.
    INSERT INTO oncekey.idempotency_audit (created_at, id, namespace, entry)
    VALUES (finished, operation_id, namespace, jsonb_build_object(
        'operator', jsonb_build_object('name', operator_name, 'via', 'sql', 'address', NULL, 'reason', reason,
            'call_id', left(encode(sha256(uuid_send(gen_random_uuid())), 'hex'), 16)),
        'change', jsonb_build_object('kind', 'record', 'subject', subject,
            'before', CASE WHEN recorded_at IS NULL THEN 'unknown' ELSE 'completed' END, 'after', outcome, 'response_status', status)));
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
    SET state = 'unknown', cause = 'owner lost', completed_at = deadline,
        expires_at = deadline + unknown_ttl_micros * interval '1 microsecond'
    WHERE id = ANY (ARRAY(SELECT id FROM oncekey.idempotency_keys
        WHERE state = 'processing' AND expires_at IS NULL AND deadline <= started AND scope_source = 'sql'
        ORDER BY deadline LIMIT batch_size FOR UPDATE SKIP LOCKED));
    expired := ARRAY(SELECT id FROM oncekey.idempotency_keys WHERE expires_at <= started
        ORDER BY expires_at LIMIT batch_size FOR UPDATE SKIP LOCKED);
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
42084474-97ab-8541-b302-00487cf31b00	1	2024-01-01 00:00:02.399001+00	2024-01-01 00:00:02.399001+00	2024-01-01 00:10:32.399001+00	2024-01-01 00:00:02.439075+00	2024-01-03 00:00:02.439075+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x59f49ed486bab4aa78e576053eab2ef4	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	failed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203432392073746f7265640a782d73657269616c3a310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226661696c6564222c2273636f7065223a226163632d31222c2273657269616c223a317d	\N	\N
64796f64-4ed7-89db-9b22-c3f9ab7c787c	2	2024-01-01 00:00:02.454539+00	2024-01-01 00:00:02.454539+00	2024-01-01 00:10:32.454539+00	2024-01-01 00:00:02.479094+00	2024-01-31 00:00:02.479094+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x51d424c7c9b96342dad304a56ce6e456	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	unknown	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
273fd428-81ce-87a8-9baf-339aef04309a	3	2024-01-01 00:00:02.509421+00	2024-01-01 00:00:02.509421+00	2024-01-01 00:10:32.509421+00	2024-01-01 00:00:02.537414+00	2024-01-03 00:00:02.537414+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xda9f82e9664e968cd6e6ec1f5f0dad76	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	too-large	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x3120323031206e6f742d73746f7265640a782d73657269616c3a330a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\N	\N	\N
6feccad7-becc-884d-9633-16c83401a462	4	2024-01-01 00:00:02.561118+00	2024-01-01 00:00:02.561118+00	2024-01-01 00:10:32.561118+00	2024-01-01 00:00:02.577704+00	2024-01-03 00:00:02.577704+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd60c02a38299e189e54597f6a7e0b3df	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	json	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a347d	\N	\N
6c8eae25-c603-80de-bdf7-468a2a923bb0	5	2024-01-01 00:00:02.592825+00	2024-01-01 00:00:02.592825+00	2024-01-01 00:10:32.592825+00	2024-01-01 00:00:02.613219+00	2024-01-03 00:00:02.613219+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\xeb15b9a27f7ddea2b58584853bd418f7	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	server-error	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203530302073746f7265640a782d73657269616c3a350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365727665722d6572726f72222c2273636f7065223a226163632d31222c2273657269616c223a357d	\N	\N
1f537646-7988-83e0-a935-80fb9643c075	6	2024-01-01 00:00:02.618469+00	2024-01-01 00:00:02.618469+00	2024-01-01 00:10:32.618469+00	2024-01-01 00:00:02.623916+00	2024-01-03 00:00:02.623916+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7cd08c1ccadd2c31e153340332367264	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	binary	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a360a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\\x000000060405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c	\N	\N
b790a84f-5c4a-868f-8242-8a8b91fce074	7	2024-01-01 00:00:02.628194+00	2024-01-01 00:00:02.628194+00	2024-01-01 00:10:32.628194+00	2024-01-01 00:00:02.633357+00	2024-01-03 00:00:02.633357+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xbc7dd50ee691d5c9a6d9828bad104583	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	empty	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a370a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
7b378bb9-6b20-82b3-8aa5-e94de05c085d	8	2024-01-01 00:00:02.637922+00	2024-01-01 00:00:02.637922+00	2024-01-01 00:10:32.637922+00	2024-01-01 00:00:02.644617+00	2024-01-03 00:00:02.644617+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\x2405eb07a4d97f2acf42251c7d01d0fb	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	no-content	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230342073746f7265640a782d73657269616c3a380a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
c125ca7b-43c6-84c1-8cfb-813fe062b4d8	9	2024-01-01 00:00:02.650739+00	2024-01-01 00:00:02.650739+00	2024-01-01 00:10:32.650739+00	2024-01-01 00:00:02.658637+00	2024-01-03 00:00:02.658637+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x91e4ead7db29499540f593ad724e6c51	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	repeated-headers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e3b207469746c653dc3a90a782d656d7074793a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a2272657065617465642d68656164657273222c2273636f7065223a226163632d31222c2273657269616c223a397d	\N	\N
ed12a203-18a0-8375-b4ab-62110e796045	10	2024-01-01 00:00:02.664898+00	2024-01-01 00:00:02.664898+00	2024-01-01 00:10:32.664898+00	2024-01-01 00:00:02.671976+00	2024-01-03 00:00:02.671976+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xdf6582dae03a349c6ae0a34c78aeeb41	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	trailers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x32203230312073746f7265640a782d73657269616c3a31300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a782d636865636b73756d3a310a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261696c657273222c2273636f7065223a226163632d31222c2273657269616c223a31307d	\N	\N
c8de5694-4fbf-8226-bd30-43f634e1dc13	11	2024-01-01 00:00:02.689301+00	2024-01-01 00:00:02.689301+00	2024-01-01 00:10:32.689301+00	2024-01-01 00:00:02.696168+00	2024-01-03 00:00:02.696168+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9332306c2b191f3526a6d2d45a900c4f	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	traced	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x33203230312073746f7265642031313131313131313131313131313131313131313131313131313131313131312d636538633737663365356666366466650a782d73657269616c3a31310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261636564222c2273636f7065223a226163632d31222c2273657269616c223a31317d	\N	\N
c9fa99c0-44ab-8692-9215-5916178d7f58	12	2024-01-01 00:00:02.703251+00	2024-01-01 00:00:02.703251+00	2024-01-01 00:10:32.703251+00	2024-01-01 00:00:02.712335+00	2024-01-03 00:00:02.712335+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9f0fd587c846a75d82b37003221cdffd	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	compressed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31320a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a636f6e74656e742d656e636f64696e673a677a69700a0a	\\x1f8b08000000000000ff15cc310e80201044d1ab6ca646b36aa59de7100b4c88858889b015e1ee2ce5bc647e417a041b61b7c2ec5718827b3f8959711a67f68b4a7677d27d4409c150fec51b2ab89406ee871eb011f5ac0d31f0bcf550000000	\N	\N
be231067-70e1-848a-a988-cb1790595043	13	2024-01-01 00:00:02.722531+00	2024-01-01 00:00:02.722531+00	2024-01-01 00:10:32.722531+00	2024-01-01 00:00:02.734459+00	2024-01-03 00:00:02.734459+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9542c6c28d059626665085a34fda0540	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	query	\\x7ace7dec8720f45fad43537ed9302c2835190f768f5f0f3b58152a00a59df363	v3	/orders	POST	/Orders/	\N	\\x31203230312073746f7265640a782d73657269616c3a31330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227175657279222c2273636f7065223a226163632d31222c2273657269616c223a31337d	\N	\N
f8912922-df75-8b06-828d-a91a193c9969	14	2024-01-01 00:00:02.74306+00	2024-01-01 00:00:02.74306+00	2024-01-01 00:10:32.74306+00	2024-01-01 00:00:02.754859+00	2024-01-03 00:00:02.754859+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xbc7315813e9e6b5bb160fe1aabce8e96	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	form	\\x62bd0ba298025d96d708e4c269a72bae210284173a86c99253663e6f6e2f168c	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31347d	\N	\N
eae8e5eb-1e45-822c-b5e1-75ed797e9a7a	15	2024-01-01 00:00:02.768306+00	2024-01-01 00:00:02.768306+00	2024-01-01 00:10:32.768306+00	2024-01-01 00:00:02.776215+00	2024-01-03 00:00:02.776215+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x35a080ddae8de6737fc8f49ce28f82bf	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	multipart	\\x012678edc07b36257ba48e02aeed7bc8b790088938bdd4c70dd4066ef3bda3fc	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d756c746970617274222c2273636f7065223a226163632d31222c2273657269616c223a31357d	\N	\N
46224a5f-0c54-8453-a9a3-bee8b2d0f368	16	2024-01-01 00:00:02.786524+00	2024-01-01 00:00:02.786524+00	2024-01-01 00:10:32.786524+00	2024-01-01 00:00:02.797114+00	2024-01-03 00:00:02.797114+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x48907e19edc7c0e8734efb0cc759906a	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	invalid-json	\\x05da7e92657eb028416645871eeb5cd561f8152470f25fe48a050d410331bef9	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31360a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22696e76616c69642d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31367d	\N	\N
4c5865a2-75f2-80b1-9b34-f4e9b1b086ef	17	2024-01-01 00:00:02.802818+00	2024-01-01 00:00:02.802818+00	2024-01-01 00:10:32.802818+00	2024-01-01 00:00:02.812854+00	2024-01-03 00:00:02.812854+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3721b554724c17247f4508dbdd894803	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	method-override	\\xaa1df34906573f03e333b735da955a83134a230a52d251b8d8b60f76be428c8a	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d6574686f642d6f76657272696465222c2273636f7065223a226163632d31222c2273657269616c223a31377d	\N	\N
d0156199-2a5d-86a6-ac98-6a2d01eaeb54	18	2024-01-01 00:00:02.82041+00	2024-01-01 00:00:02.82041+00	2024-01-01 00:10:32.82041+00	2024-01-01 00:00:02.834177+00	2024-01-03 00:00:02.834177+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x074d49f43fa65843f37b649916b960e8	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	recipe-json	\\x9a5bbe1876a6ebb117027ee5c862ad02398d30be7151f1315ccb82ea3ba64d91	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31387d	\N	\N
243bcd39-0784-8cde-89ed-89016dc2fc12	19	2024-01-01 00:00:02.845032+00	2024-01-01 00:00:02.845032+00	2024-01-01 00:10:32.845032+00	2024-01-01 00:00:02.86017+00	2024-01-03 00:00:02.86017+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0bf7d088ee189972363f871a019b1aa0	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	recipe-form	\\xd6a1f806fa6b21c0ee521af09bef97f42f8304b3dfda6cafff4ba0bd66bec2d8	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31397d	\N	\N
c96f6806-a1ed-8385-bfa3-5001610efd44	20	2024-01-01 00:00:02.873662+00	2024-01-01 00:00:02.873662+00	2024-01-01 00:10:32.873662+00	2024-01-01 00:00:02.881975+00	2024-01-03 00:00:02.881975+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9123f8b0db27f2e5c6c181918777ffd2	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	quoted,"key"	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a225c2271756f7465642c5c5c5c226b65795c5c5c225c22222c2273636f7065223a226163632d31222c2273657269616c223a32307d	\N	\N
6b35e308-75f2-86fd-8d9d-ed42ed651859	21	2024-01-01 00:00:02.896292+00	2024-01-01 00:00:02.896292+00	2024-01-01 00:10:32.896292+00	2024-01-01 00:00:02.909857+00	2024-01-03 00:00:02.909857+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6766680c2981eeee030de28b17c76586	\\x290a5e9bf7643113d0e8764a3531b577	default	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0c09500be867825779fc3ef8b4d0ceca34b07c7bb66d1948ee7c3452b0dc5721	v3	/composite	POST	/composite	\N	\\x31203230312073746f7265640a782d73657269616c3a32310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6d706f73697465222c2273636f7065223a226163632d31222c2273657269616c223a32317d	\N	\N
86f89f70-fcad-89c7-8569-d0c5c87ea4a5	22	2024-01-01 00:00:02.922579+00	2024-01-01 00:00:02.922579+00	2024-01-01 00:10:32.922579+00	2024-01-01 00:00:02.930831+00	2024-01-03 00:00:02.930831+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x14aeb4d4b54c997cbf5accde703e7bce	\\x290a5e9bf7643113d0e8764a3531b577	default	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x264a9a46b3fbd0766f35067f1a23441e8d01dd750c31a7f38e3546a018edcd44	v3-no-payload	/webhook	POST	/Webhook/	\N	\\x31203230312073746f7265640a782d73657269616c3a32320a7669613a312e31206f6e63656b65790a6f6e63656b65792d726571756573742d6469676573743a343039393363363339666662356631336130613265663563393363393635663130623430356632623837613337393237323338316461326462633135386466610a0a	\\x	\N	\N
1497765b-864d-8055-a793-06c64d2049c4	23	2024-01-01 00:00:02.941802+00	2024-01-01 00:00:02.941802+00	2024-01-01 00:10:32.941802+00	2024-01-01 00:00:02.953408+00	2024-01-03 00:00:02.953408+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd0a7e7881c445dbe9f485e7ed09fd082	\\x290a5e9bf7643113d0e8764a3531b577	default	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22617574686f72697a6174696f6e222c2273636f7065223a22222c2273657269616c223a32337d	\N	\N
405cdef4-54e9-8d74-84fb-b72b36f835b0	24	2024-01-01 00:00:02.966756+00	2024-01-01 00:00:02.966756+00	2024-01-01 00:10:32.966756+00	2024-01-01 00:00:02.981888+00	2024-01-03 00:00:02.981888+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3d6eb853909e19d9b5cd0d139ebb930a	\\x290a5e9bf7643113d0e8764a3531b577	default	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6f6b6965222c2273636f7065223a22222c2273657269616c223a32347d	\N	\N
1e16e6de-b62a-8a06-ae5f-f6f639a41c1f	25	2024-01-01 00:00:02.993703+00	2024-01-01 00:00:02.993703+00	2024-01-01 00:10:32.993703+00	2024-01-01 00:00:03.000832+00	2024-01-03 00:00:03.000832+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x494da7ec03c135ad612081ec44989c85	\\x290a5e9bf7643113d0e8764a3531b577	default	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365637265742d686561646572222c2273636f7065223a22222c2273657269616c223a32357d	\N	\N
d7a8aff7-554f-8854-8458-0939cdff4f0a	26	2024-01-01 00:00:04.472362+00	2024-01-01 00:00:04.472362+00	2024-01-01 00:10:34.472362+00	2024-01-01 00:00:04.495013+00	2024-01-03 00:00:04.495013+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x6a28c73e65f2e5a73212df2083b4c1ff	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	failed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127cef8f114946db9078af6fa5dfc424e35338f938a28c63a581f21a528c69252d4e4117160931a1873ac5b018d974467101bd10b59745a543bb75c3138c7540a2fec29bdce9ec411b5e1c8844faa0222da44a3	/orders	POST	/orders	\N	\\x3420343239207365616c65640a0a	\\x01e5299fea6bf8c127e58fd8fcce70852cf03b33a8ac5e0ae7acf9a19b41fdd82cee8cd9efeee209a7788bde3c5ac683f322ef35058f0b5b105294bb3cb0d3282e6c22e8c26f81b0871ce851bb82b3e948482fb2a9eb8713e17fbcbcb9b83bab3242e022616d5078a814c8269aa0a2fd32fee6c58638622086b1497400eca5fa0afba6a9a98028fa19e853d86ff4e6fdcceab2ca98dbbf668ce2fd7a2dad9597241f3c60a744beda695aabd37f6ae8ce5feafe7fdadabd0d3da6d5e83a95ec0a1b	\N	\N
08bc744a-fff2-8102-b2eb-d951f7f32170	27	2024-01-01 00:00:04.507177+00	2024-01-01 00:00:04.507177+00	2024-01-01 00:10:34.507177+00	2024-01-01 00:00:04.535808+00	2024-01-31 00:00:04.535808+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\xff1c483bc1f5ae243aae4cb52388c79f	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	unknown	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1276dbb9750c5a4ae327b2f0f87ca9168d14e5d5e519c748f9dea88d57a19a31079bc2a8c81db23e65c4a3b9ce032dd542f39357eebea4cab10a88eab48d39377de18af13b00876734e5060e60ffe9e556ddee3	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
b5dfabd4-f905-80e4-b7a9-13f42f66c015	28	2024-01-01 00:00:04.548618+00	2024-01-01 00:00:04.548618+00	2024-01-01 00:10:34.548618+00	2024-01-01 00:00:04.571535+00	2024-01-03 00:00:04.571535+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7e755bdfcb46fee7573c4f490fded524	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	too-large	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127bf344842a0a49d53c1358a90cf97a00c32956586e3120664509f05c87ac53f8062e25004b1cad2058d6bf1269b9fa6aab1efec07177e5b5086948f9b2549c878d1645851f003ae4a9b57086be9d4e326dd4a	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1277a149d3b9eecb266a13e108612c3fa125031c15844966f9cd337fe8a9f0c4756f86c87eb0754a335dd9cecd85d2d95ebe222098f8bb77ee12af3c59d7a8abe3940e6023c561c5788d1d41e59e5177434fbdf49b14ae523a3711f3c0d7d75a5be2b82144be9d307594aa4991c99dc3590a619328dc0aeda7fa168d9156389347466bbb89f33dacb048eb11c	\N	\N
91f47bf5-760b-8759-9bab-ea2f10b0fa9e	29	2024-01-01 00:00:04.582354+00	2024-01-01 00:00:04.582354+00	2024-01-01 00:10:34.582354+00	2024-01-01 00:00:04.593333+00	2024-01-03 00:00:04.593333+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8cd757b595c3d95179b82a58d1f75cb3	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127273dc67c11d41726d867bae7bf36e048d0012da5f12a024e9738bfb032e378d951e22fcb8f040e8db27d4c40f449ca716f85adcafc70b48b789e25ffe361b5e4b8a2b873dcf82edb939bc98f08d3411aedd5	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127302b492a6ffba12ec5ecb6e52c462343ff8edc56f12fbc2fce6e46994efaf5daa3f96b8547486aceb6acf0c978aea916ba710ee74f4d5abb2ce6c76ad4fb7bea6648ef0f7b965141983f02a6974b3d99836aa217fa42240b8932ad7eaff50a8c23ffd88eeb32f4a8df4971d42b0c3964f715f8997e91c49e6ee6b066cc05cae4a9072ccad5f5b34335faefa7a690102d708cd95e633ca329a3856b0dbd8b5cf66caac17be12f9ff0a77be75466e3d4ffa945f01be19e	\N	\N
066acb87-45f3-80a6-b98f-27897e57e08a	30	2024-01-01 00:00:04.605036+00	2024-01-01 00:00:04.605036+00	2024-01-01 00:10:34.605036+00	2024-01-01 00:00:04.615251+00	2024-01-03 00:00:04.615251+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x09926bb6c02f2dfcd5922fb50d90d0b7	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	server-error	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f5adf0913b5a1fc5f3fcdd397bc252925d0277c4aebe9263e16689bae306fce36b868d440e4c6f833af36578f3564e5555365f7055f9def8bb7ea55e3d837fd5d3e489d80a93ba5d27f6bca5f91b5d1569e6	/orders	POST	/orders	\N	\\x3420353030207365616c65640a0a	\\x01e5299fea6bf8c12712faa9a4c43fed894ba47054c5c2cd0cb0166c060870abd0eafe981f9fb5998df033ca129cddca24af6f6f30266db28613e30f61e9648cfe7f6e7c96e63f8bf3001ff0ab9ac20a15b9dbe47d2ae0d5a2b0fee13e80e6920ac135129e4a52ca809b30985545d2d832e0c08ce6211beaa727ed6c575e89f3af95679f9703d709878bf61427b7f3b7704c1af101aaeca59ef626bc32395d8d2219f46d2307d56fc7de5b94c36e936881f68855ff2ada6e28aa0b7277a1c11276031d3372b1b5	\N	\N
9e455e45-c860-8e44-86a5-b0c27a15a3ad	31	2024-01-01 00:00:04.647977+00	2024-01-01 00:00:04.647977+00	2024-01-01 00:10:34.647977+00	2024-01-01 00:00:04.664597+00	2024-01-03 00:00:04.664597+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe92e95801f9b696e2f5fd4a05351c623	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	binary	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12766d9a4ad1eaab8308b27b50cb093082d9affec8f74d4b7315d1353ca64e3d09c2f275f0894c565a3322a5dda8c58e6c8f9d16aedd4c5e287ac1a38248ec945dace2b56fb5d721520310f16d3f43c4cbd4642	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12715c78164e104f80a2f32dfd57e0e4fa2d3eba9a6a65fac5136bafc89dba309f05119faf500bee7b10d81310aaa2ec8bf08616f5052b5c14c30bdd20c044ce284c6035e9a1db7dc7142ce6d1b7eef375e691034078fb5e2155c8965ca9adcc5ae19d02d40323af2991f5635f8ef524ef4841f87be56a3ac1caceace7e572e93fea4dd3aaacbaa7608dd47961bd512f8dd6738f49fb755df25a09ae91ad901f3ad6d6421c16df647a7b5c56fb212318d8551e6794675362f5752f6e6e0c994942fd08d56e7cb3108ea53215f137436413b3767da79e279d6fa5afbcde80db61ab6325074f88ef0dffd11ede99cf95d033f619df3871b9ec26fd9f5d2bd0d52298aa721b30c3d571f5ab0fed47015f210791959f7ac9cb15131b9ddcc3daba7de60da324825f0f90b30ab5b6d77af403543cd3744ba05f8ba8c05d5b111b8f9be1f523e7fb43f0f58caff99ff1aed56584debcdf73dabbe28195cd99b586cbf00412ce68eac665c1713f1d4fa68cc6db0ed9fc57d9b1c15cef68b7c357eca4e83b55350ddac9615676a429b11a8a3045d2c75b4aa6104dd1d4da9302dfe06074c3dff04f9f3558b4274b95a153a0f8712b8cdfbd5	\N	\N
de9d186b-a74c-8e9a-87c1-0c1f7be30259	32	2024-01-01 00:00:04.685336+00	2024-01-01 00:00:04.685336+00	2024-01-01 00:10:34.685336+00	2024-01-01 00:00:04.697809+00	2024-01-03 00:00:04.697809+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x06be5420cab598998afeb38728489f8b	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	empty	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12763737ed87f0a897c168c867edaad9d612d88da07357ae843fc0a32c24841908f7ccfd7c563efd57532b5b44210dc9da04403d84dce6d88a73dd913513f4cce901372f594970e579b08c7441058b5696afa51	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1277844b8a876ae1d00e774e5cb566771ecc2526de5701176d2851e202956b0c29551d6cbf6ae8c6b84f4761ecb2d792d61360d47a454d38d0fd58727ce36371772867e8f2c3ccd102cbba10b4a7896fa24e019cfc69c37fc06f0c9b0f60ce59756b1	\N	\N
c67ce43d-117e-8c70-8844-db15a81e76c0	33	2024-01-01 00:00:04.709194+00	2024-01-01 00:00:04.709194+00	2024-01-01 00:10:34.709194+00	2024-01-01 00:00:04.719847+00	2024-01-03 00:00:04.719847+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xd2e59b774368d259f5803abb255443fd	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	no-content	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12730e883e41bf8a8e01bfa2bfa2e9ad4e561f1ac2d23cd9c2b46bca604cc79ab6a03cb68dbc6dfedd6d71230ae90b8d8d41e0ac2305f92e2e8c85ad3a6e51cdaf817f95eb9024cf0abaedc2eef22c2f6e0921a	/orders	POST	/orders	\N	\\x3420323034207365616c65640a0a	\\x01e5299fea6bf8c1272533126bfb001ffdf56166bcddfd401cc447138500620fbd22d311697931ba32c4393cb21d7cc59ff26c5186a791719d1fbf788b4587418bbd9ab9e0a9a5bb4cb0c8c6b4d2fa0c1f9361da575604ffd22df0a91ee52c0e6f78e20540ceed677e49	\N	\N
568526bd-7da4-877d-8881-183b3ebe276d	34	2024-01-01 00:00:04.731396+00	2024-01-01 00:00:04.731396+00	2024-01-01 00:10:34.731396+00	2024-01-01 00:00:04.740223+00	2024-01-03 00:00:04.740223+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf910a3e362eaf8450241d4643d84de62	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	repeated-headers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1271a0136eb4af4927cfd3655e88d0295723bdddb2c7a836c0d6df150d2d56d9e1177a4d5c1d8ba14977eccf18c1f8ea7fbedd384aefd4ee37fe3e3a9fe908f9fd35997fa9f07c99dd7cd4afb99e03be1103847	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1279dfb7b44ea5be4c4621c76de05ee17d7a2ae88059166caa18e319cdb3a0b76c69659d2e67f0ba1eb688d4529d07464d1e5b08dd54dfa666684974c144af77d6585db4ea1a9fc97b5e743b1825704780a9cc413d3cc5c0eca0d9eaaf1951f232e117fe0eabc04e04a692f92e83224d17ae4c71f3a96fe3d19ab0f6ec8dfeece54af83d56817fd520db5b5cd83ec0167898762e983b1362888555fad1025d2ea4b762b6dfdf656eb879bb22e3d93fe2ae2d17902aa667a330e1bbd1628bfbe5b305fba0cc9ff09d3555cb7befa3339fe98bcffad3a4f10c46c0aa328cd985500d74c61b8107dbd2a889e	\N	\N
325c14f7-1f12-84d6-aa0b-d6e7631dad04	35	2024-01-01 00:00:04.747374+00	2024-01-01 00:00:04.747374+00	2024-01-01 00:10:34.747374+00	2024-01-01 00:00:04.758626+00	2024-01-03 00:00:04.758626+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x65403258bd925448987639f958e998f2	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	trailers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1271fa927485b52bba4a5f21a268501be94e96f87e13a1d50f5bef7fea0f0f0c584248044ab3315172ecea754d4814fa85e8e2bd9708362cbe9afd0bdf66bbf2f25f0539ad19c4ba488ee43700d7d1f1808a9ec	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127fc7deda620c2c703d4721f9452d0c03dbec4573916b50199880e5391aa8a0597bdb933646da108e1a8c1ad1dec9487ec7a4dee65b23a471b41ba3203e0eb9406165526b4f81e8f4b5eecc5e8033b204ec18885b5ca221978ac21bb6360d3b63a9d1fabffc6a448856dd7a594a035721997f3083050a770191cfa85dd88fcb32a236be4040103c43478601f949b5ef12aa48dc284f7df7930719c9b4cd39aadbda11b6c25c2829d38baf87ba1e20c65d9f73cf6d0ba28c94fc2aa37bea9307626ceeafcd0038caa8b039b	\N	\N
3778ec08-95cc-8c2f-99bb-91a2246cfbd1	36	2024-01-01 00:00:04.770166+00	2024-01-01 00:00:04.770166+00	2024-01-01 00:10:34.770166+00	2024-01-01 00:00:04.779905+00	2024-01-03 00:00:04.779905+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x04fff3b857b42dbc1d9194abb6df992c	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	traced	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127ef5f6603efbf1f13ad302d9eda7052db573093c1bb945451703fc4e7edb8d6716eddfd8c6713859db4e84c03c948d166144c782520075e32db345194df1816ef18fb343e083de6840f2024296eab9ef590be	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12727eed58e5064204acff33c296a00b5d0e791538441f6d88cd7fdaffbcf6f505af4caeebe9cccb982a539163f3ed605ddbdc036617adbe633046f5e985d4e5742739d18f8bb0eebe3716aa4ebef4d04772cba02857d2d5df25c3aadb425407e21bde4ad222cc8a42273f05b4c837108ee2593c09c285755c86eb2eac6afecf29f0e61f4f5b83e3278d017d23456a483e4980414b12c78b29a6e628304c9d636690db129fffcf6e18808fff76dd82ee58590afea19fd9ea6ab95539057294146f6854fcf448fa4cb327ba924da1397c06069ad47b9ff8599e84fb567e0075b9d3b904cfa1147fa055a4d289b0aa2	\N	\N
80e756c7-3495-896a-9253-d663b76e64c4	37	2024-01-01 00:00:04.791254+00	2024-01-01 00:00:04.791254+00	2024-01-01 00:10:34.791254+00	2024-01-01 00:00:04.800441+00	2024-01-03 00:00:04.800441+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xac1d6b3626434b4e953a615bc1fba22e	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	compressed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1279e552914d9dcf6c8793e6e700a6f4057701579350ccf2e1854dcec4af969c5e2526333c7cd6b375a9280cdbfb5f8ac811b765c0c16df6338552f972014994301473b6cdfb962eca6fa8ccac3adfa9adb8b3c	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12773dd00b0923f630ba5eb48c9750d9f4a7fd256a99b9c01a2cbb674d5115f599efa093364a22ff8e3f43ef27e9a8be84a92357bdcfea3f32fc21ef0c69346da917eee01a1177f8cbddc73c963304ed594a4fafbb2b036f26e6499debf5336e62c3f357d893665af20735667f3e6d902d7c27f993597d54cfe6dda0349eb47ebab8c7a937f3c7fd696f53c18bce3dfcdc23fae307335cacbf7a0354e1b1423d6a72c9004226e517fb69eeefa0459b24b1f6bcb1429c5a662079b6800447ffb0f60e7b72a19696ae0d3f187b5bde99afae6148ddbb9d8b2fc2e8c0f826cc38619f3e46a9789f2e8dd2d53c3563e874b0d4aeca27265f936a578aec2a6a0eee6	\N	\N
4b941da2-52be-80e9-a0ce-6d1758317ba1	38	2024-01-01 00:00:04.811099+00	2024-01-01 00:00:04.811099+00	2024-01-01 00:10:34.811099+00	2024-01-01 00:00:04.832577+00	2024-01-03 00:00:04.832577+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7e31296d310ab95e005152ddec4d570a	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	query	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127a2f67f83caade0e15ca8e7f992f870a3694d278d422f7c5e4b8e016ee80297ed5b1b0d3f2b17df054dd7552bc2c69627bfba9a63125f09e357c9e19fe9cdc0726ddb08ac3da49d671d6fffca9fc94496fb3c	/orders	POST	/Orders/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127bc0e1490e18fd3a2524b639b7d30d82b14093764288e785156e7739d017cc9351d6635541f9517895a6ba8635fb120871b5d7f1a2d7639e6b241b85fbfc8ddcee7c1ef724ea64996f338a15e461bc9c01a55f5b20deb1ecac31fb41f634dbfbe27743c4446630295c1dfb6f0381eb83055a6af0689153e2844417d371ade910043a22fa8626dcff01c5df45a159a6e1b5ef8292d29a8579705c35414734450ee3cc48499953dce8b28f4eb9b53560fcd63287b8e4bed5d9416	\N	\N
c711e0af-ba27-8cfb-a477-dc06dad4b287	39	2024-01-01 00:00:04.843434+00	2024-01-01 00:00:04.843434+00	2024-01-01 00:10:34.843434+00	2024-01-01 00:00:04.853509+00	2024-01-03 00:00:04.853509+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb596e267bd9fd5250115bbafe2bc0d6f	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12773cfa8cb89c56a29eb5c245e84b27fdca8c30346da6e3ffb8fc33841a4b68b24995fb65e6c210dca2442d54c9f5dd7ad709cd0415d7a7c05832c9c6ed99974df3b089f928806540534a20b38f0c2655499e5	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127b79ebf0a941f6079f728c510292a062019cc65323e2422620da7cc1fd63436e8f31afcc9d1b9d27db713ea1eaa5af20fea2050a3fdefa78a30635647206e16828e756191a3f63651e9f3e3fff31949c93ed4b26cbeb7510d9143f89a8abf5a4a529a32272b17042a762420364c2cb2e147ad9532fe85d1fa60e046643edf475252f8934055d4f5ce2e9fcab90c2ccb349793cce8f102abfb06ef71878addec3d13b3f379c10df5f033a7c289c4e1a67801dfd6ddef36afbe	\N	\N
8812a293-f421-8c65-99d3-1ad05b848c0f	40	2024-01-01 00:00:04.864807+00	2024-01-01 00:00:04.864807+00	2024-01-01 00:10:34.864807+00	2024-01-01 00:00:04.875566+00	2024-01-03 00:00:04.875566+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x52babeed1120abfceea9b32a2173a5f8	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	multipart	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c7d739ecd8e19ec7a50ee9c596c11e87f5bf1f8c027a2b79effe24f4e498f59b481fc431d5cf8c21c2a9930d50e10aea6c4fdaf53d2854c1fa5105f65c8891e064dc937e31f36d2ebd3a1d18e60494756aa7	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278993229f44874d5091f08a061361b32551da3840692ddca29eeeb6a25f48a58ef1442a0a40fc3f71e012e0151507223aab614decfe80bde256be8aea890754a8890e9407852f4b9ab3622332d7bed4317c0402c296743ea393d3ebbc8e9c2736039ac7888c98920233cb254b2537b0104dceeee300967eef55b8d515b2d5deb94279f70cde53625b6089a174d4ad6f7e8c09be470a96076b888bb0e5bee3325e8f13469d0fffed23abadb93da0365c38b269be2a28a22af1a2c667c9d0	\N	\N
1e2aec87-9564-850a-904d-fb4cf91da49a	41	2024-01-01 00:00:04.886261+00	2024-01-01 00:00:04.886261+00	2024-01-01 00:10:34.886261+00	2024-01-01 00:00:04.896436+00	2024-01-03 00:00:04.896436+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe0641fe91da45395fae4c7d8bdb34009	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	invalid-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d56ffa982d66b9093d009006901423218e3684e99f1ff829a23b1fdea5cb54e6589c19de76f6b861407c1b3ecefc8a00ee2d7a71b13fa2571f7b1912020463ce70382377461d7588d445b745ba5532db2e65	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f3f5be2dff1d211e33ebe7fbed2ec8f84f059794477a02b5ff49143eda79cc5cbb39704f27f1910a804a13ce30303bc81ea5e5865dd8287e56cac6de71407791acf1ae33f498c3fc293b51050c2e1dc0546959c1a8a95fc4669cd070a55e1e3ba38bdf7a5992d48d3fc361535e4f4ef6cdbb2ad27b3aa39bd826a8074ced42480fcf68772fc2a032653b955e8c952c436eb23cde563e7f3f7e96db786ea3960f821fffb0b4b2ef8dc511759c158d854822208b64fe73fe926d65329cc0633248	\N	\N
12756b0c-5286-8590-bfd8-07be15e565ac	42	2024-01-01 00:00:04.906914+00	2024-01-01 00:00:04.906914+00	2024-01-01 00:10:34.906914+00	2024-01-01 00:00:04.932415+00	2024-01-03 00:00:04.932415+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfd701716d9b1020b66fc4fa0ff31a1c3	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	method-override	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1273794b3c28cdf70940946139f6d2fe68cef2099ccf52a2538e207ccd3e6ffc49b470c41841a9cdcf59f4bbf5861e891fdf3bba30abd851cb3dc2183f5a7fd869834396e2068b939a0c75c1dd654379909c558	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12735e051baa2fd2af052612d24265aafc68cdbf42a889644f36fe1b4d450b18b5f7d3f9c8117b1525244e7c330b0b300c6f76331cdb5e987c15ca30a89777fa4293f489ac7b795bf0c93571a92e607aa76390f2ca64855a846736e930ef843082ab3179734c8844023763f5bde11e95db0d5163ee8209b23fe202a8507b44a0fb87630a3c08ee6f5df52f8dca301bef85735eb79a4643db551c4c64c6c1894e7d13a09df345a137fd3a8dbf73c86bd03404e963447edb63a519d3a1a4a6d4df4cd692f5b	\N	\N
8c7bd95f-97eb-89de-a3ca-8b1c8eec7c6c	43	2024-01-01 00:00:04.937483+00	2024-01-01 00:00:04.937483+00	2024-01-01 00:10:34.937483+00	2024-01-01 00:00:04.943158+00	2024-01-03 00:00:04.943158+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8e88057b1ef517654dbfbb8f7246b6c0	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	recipe-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f7d451ad80d1364e654217792f1302652ccf21d5fc1e89680eafcb86af97535277f7826dc83208aa668de4047e19b186728eaeb40b74606253bafa57d85d01abf1f5172301de258e4732793ed0773cdb34302d604b0d82f78708a07111f480eca7e13669f90592880eb9a247488259c217ef37d6bdcc4747594e9362d8c948c4ea29181a1f79facfc33c0eeab8	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d135d4ec0c97405dc09d7ce4e05fb3bac92e0bde8ec9e0142a99d654da0bc6ede017df9d65d1108e63ab63b7dca7245e446ee68f6ccd0ff027ebb8d7a21c175a251f1a448c83c7300d55c1bbf30dfde3598d3b2e61009ef53042b29ca9f957fd8ab9f94e4e945ed12f3c76f0d5e9f9ebad297b565f1ae03f553ef8795127a365f4f6d11981668831a2c1edf74ff63d67e6331c6b1f8bf2e06643385ed76e6a36d8037b2f9d21bf9fe51c8fd83f656d5d4686dba79dff5788cd37af6d1124b3	\N	\N
b74ea7e3-5462-8f58-a4f8-c7db1ee843a2	44	2024-01-01 00:00:04.955251+00	2024-01-01 00:00:04.955251+00	2024-01-01 00:10:34.955251+00	2024-01-01 00:00:04.969871+00	2024-01-03 00:00:04.969871+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf9ec831a4e4de51aab1ab02da51382fc	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	recipe-form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127844943b1397b6b188b141539169b89c3143a8b954c55c10674916d16206189b42fedb39f6635bc19061c687c15b11aa81551d36daf0fcaf121095eb67c1a7d8a9d7046aef9741ba01be27186460669fc247aef06eb0436999dd4d3ddecd67b1353629c3b88c2ba723ea1abbd13dae1d2efcab6c6d8fb8b3bd7f187b7690c6c84451e71431c28e6b16e9520bbab	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12750fed9d5281b180db0b46aa35555fce71346fa83adb16d7afb2094f3c7f5ed37c45afc9a81ae0c3ccf828e8d53d32b5d239c517f7e62825cbc4e697af4856dae1fb4e8831246916b45297ceb1507a8a94a3305283bfa5dc1e7a685a316398fa573ffa5345a0794e30649a6078e008adf35e0b7f6bc9a5087d5ea2b874ca840176d0301919aadd821af2ca9d68cff7d512f2e173435dabd648b9557f9a5b1cf9f33ddc3e4a55511cc244dae63a211dabb706e9477558694e0cb35f79c4251d3	\N	\N
84c9bbbf-51bf-81dd-b7d7-0d967010b77e	45	2024-01-01 00:00:04.978339+00	2024-01-01 00:00:04.978339+00	2024-01-01 00:10:34.978339+00	2024-01-01 00:00:04.986349+00	2024-01-03 00:00:04.986349+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9539914c18742847c4572083cd685a29	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	quoted,"key"	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127ddd98a49b0f29244ccd74f18ac7fd6838d24cb2e0bc789cf9d71f9e599cff404ae7a3a4510e8069ddd6d9084605cf9a11c59499dcc464ded45736a5f723db6a7999d32e57f1d86848072ef24aea83f999777	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1275bbdc371b894f7db3a1b477aed9fbf7dea44089512285a63b298b9f672b3bb6f5807593a11a66dbcc8a95d924a17665bdddd1418808a7201f88572b8fe3cc0c914f8736cc77fff0a5026d7ccf2e998e35cc7224de94794b8b0851519d1930b2cd599b0da212dab9a0195e2f5789647d1a83639086d6f48810b085f768ffb054023ccd768be3b29019e1731d50c5d076df8b69f5b8336cb7886f24b2be86ee923f381b2c1ef678f7e92e2bc0f8f56ebf2521e017dfefd67b5fb0bb819d3350afdff73d12c224fa148c6ba	\N	\N
3f469ca2-9e0f-8f2a-9593-cdac1b6ef8fb	46	2024-01-01 00:00:04.994414+00	2024-01-01 00:00:04.994414+00	2024-01-01 00:10:34.994414+00	2024-01-01 00:00:05.003604+00	2024-01-03 00:00:05.003604+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x06a61ca2eccdc0f452a779afd92c1eaf	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12776666aa1bec954b45e1159a91be72778862dd408e8fd13c1fe0926479f05c450341ddf463dc80221782d8cd92403e79d580c5e6a8b25e2eaf822a33a87c9daa0d44f99bcbd2f70dee8fabfb0b5cb21752359	/composite	POST	/composite	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12746c5a811759b98fad7627aa3a163041a41a9dd53b2b24be239614d54c26fa5163f1e30321a429de09d0336c3f3bfa9056a554403b19cbabe2c2e3dbbd89b0dde292ab8d1abfc639d39b6e2fabff7862940367a9e9711707e6b857b296af8fd72e1f51d595bf46ea9ab7b5f205c11138dd49b33d2e52d35b7e7347d6e4a3114d178bfc3c6c05dc39de08edc8a54c3b8bf85bbd21139aec59558db4f1c5f1275c2fdbbf95858a4c02cd1d06343e2862e1bae09d603b79f112195e4a00bff	\N	\N
bb706bca-c217-81fe-b6be-78ded006a023	47	2024-01-01 00:00:05.029854+00	2024-01-01 00:00:05.029854+00	2024-01-01 00:10:35.029854+00	2024-01-01 00:00:05.037976+00	2024-01-03 00:00:05.037976+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfe00472d9ea9bd65859ad1a342e9b13e	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127ff51ded15eba98a28218d2b5f30a67bb1e4e52e079b76faf03aacc34240081eaf8a98ef133a6997ea30ddc2aa4ec8eaaf9d5284739468aff8505a75ed05653965560d8948744fe9c70e7849c7fb76e66ad9acdfc2ba84a0d8a015ab9be	/webhook	POST	/Webhook/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12704d3e1eccc8668ac1fb62895d6e2029a67b2a97f7cd31078665a4202b90ad090c30b711c563abe98e390c94c7269b0fb5043c86014ffb706483e68ed02d43ff8063cf58495606bc121eedffdaa46b05d6adc3b8f6eb58ed2ff3a9388d5dc74554eac9baa8ead8ac783395f06f2090dc4eb65b8ae91d54e3992b0a8032806d55cc351886edf7d4dcfe12130da53485288298b446f2937971d8b3d3470975f48dea867617faf203ac7d1486713feb0a5bba8e2c95586122856e1f3	\N	\N
0a5d143a-02a9-8b5b-88cd-161f531775b4	48	2024-01-01 00:00:05.044643+00	2024-01-01 00:00:05.044643+00	2024-01-01 00:10:35.044643+00	2024-01-01 00:00:05.052206+00	2024-01-03 00:00:05.052206+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8beee0f2c9ace3df7392b1862578b9ee	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127fa16316f1b0b29114f3c3bf02f6a08163ff2d78423e8da8c3f156da5e9bc6a3e32832d814f527b1a8002e84059e528b0942d3767f9fa2151a3b18e3a2e0fb677cc0b9bf8f5158b3ae4dc83a49e3c9a4ba217	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1279d332fe9c886ecfa69a9ec3b4bc20e2932efe00067a9e737cf0fc64a1988134792ec482ff7f35f5aeb36a4028a7e45451c7a9b34a3fe1dfc76947a2bde662bf4f9ef6b3a47d5c4b1fe7fe3ff7a499689501451cde307eddc6947c9c616335ddc9fb016018306ae88d171168b5a1937b34656455ec6f3db646f430190da06ebee6ef84bfe05235fd3bc2183e319856590ed35929c15aa69aeb0b50e89fbe4e930346154f770e5c32b76e8dad248f82a835e05089c407a590e6024cc6e	\N	\N
a36eaf54-85af-89c4-b623-19b9d21ff4fe	49	2024-01-01 00:00:05.060465+00	2024-01-01 00:00:05.060465+00	2024-01-01 00:10:35.060465+00	2024-01-01 00:00:05.075467+00	2024-01-03 00:00:05.075467+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x87c77a5416e4b39b20e25e72e9aabbb0	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12759c526bf36c4c2728f1fa8e9d5a1e3fd9c68816abd47ea1cceb629c44f7a477ef48b8faa114e0358808c0678fe67c6fc94cc840fb084c7ada58479884b0213792f9b1934f596850fa5ffb194bf05b57a2823	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1274b15ac8800608eb868d3cf2bfcefb565f3604489b451d26cca7c03e5404aeca47314d3fa3aa7957ccc191e571ee64fd78295ecefd670ba2d86525146600ab97ed0fda6e3d9e18ba09288dcfb556c608a39193a1759ecad4ee803d488e98503f8a7adc49402a6a206b62a864bbb4b93d3cb8897a315c856b1a0f8f13be54c00dcfe5a537fa65e0687c643ce4cefed92d8e0c837ca1fcfbc6a1fadd5ca616048a0466b99f3a3005412872da2bcf44ec0d538a759d846	\N	\N
516e798e-ce91-84bd-a2d9-f01973999c79	50	2024-01-01 00:00:05.085438+00	2024-01-01 00:00:05.085438+00	2024-01-01 00:10:35.085438+00	2024-01-01 00:00:05.099795+00	2024-01-03 00:00:05.099795+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x621c2aa9f035cba5e230285a3df2d370	\\x7fbfdb41c4f822383dec19c91b145e7f	encrypted	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1271e75d67aa42c799725b0b1b45ab88f2493054b7a3df82c473b861842e20d63ab4f97e0dec981c89e2d9fa7da434ceb332e143bfbffb7fe2313fedf91e779d9c6e251a6e7c21084008881caae55cac294ac5a	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12739eff87544f0b6073e3beb492138e733e55f605d2886bebdd5d91af429582bd8620908e8b6601e364920a91120da6ea8b8bbb8ca33d5563b88bf77dcd0c67ba5fd9983aa30c45ddb66f7cef71b258bac090e36e8b62182deb3caa1e89a723be73763c694c1aa620cdac6c30a6a23939cef979d3ba73dd0830b20fbab170136122d583fdc8fa4809a5c09a0be1708d380ff997caac2b3867c23aaf46e703a01ca0fd800971584c45f5ee7d2c91d54980dd65a0b210dafee84fdd145c0	\N	\N
697a878d-893a-82b0-8c69-30d7e267bef7	51	2024-01-01 00:00:05.29163+00	2024-01-01 00:00:05.29163+00	2024-01-01 00:00:05.29163+00	2024-01-01 00:00:05.314018+00	2024-01-03 00:00:06.29163+00	0	172800000000	2592000000000	\N	1	201	t	completed	\\x4bc1f579d70f4be78e31407ca19e31e8	\\x00000000000000000000000000000000	default	sql	acc-1	sql-interface	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\\x31203230312073746f7265640a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e0a0a	\\x6f72646572	\N	\N
13e535f5-1c1b-8e34-9222-ca5e996d6e67	52	2024-01-01 00:00:05.380125+00	2024-01-01 00:00:05.380125+00	2024-01-01 00:05:05.380125+00	\N	\N	300000000	172800000000	2592000000000	\N	1	\N	f	processing	\\x8e6178afff5d49c4ad4d0484815f9cfd	\\x00000000000000000000000000000000	default	sql	acc-1	leased	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\N	\N	\N	\N
\.


--
-- Data for Name: idempotency_nodes; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_nodes (owner, alive_until) FROM stdin;
\\x7fbfdb41c4f822383dec19c91b145e7f	-infinity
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
-- Name: FUNCTION _end_reservation(); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._end_reservation() FROM PUBLIC;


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
-- Name: FUNCTION _reserve(operation_id uuid); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._reserve(operation_id uuid) FROM PUBLIC;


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

\unrestrict 3h7EebSMyKaGfBJchUlNTvhtcx9WjTs9UeFK9baP7cWMDi6hnS4Wac0P853rgrk

