--
-- PostgreSQL database dump
--

\restrict fl4r33OuHYSK9Op4LBBwbvZKqeEmQNPMfk2lwsbfewcrWJcHr4ChuEsXyppec6L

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
    AS $$
    SELECT CASE WHEN k.state = 'processing' AND k.deadline <= at THEN 'owner lost' ELSE coalesce(k.cause, 'unspecified') END
$$;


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
    AS $$
    SELECT CASE WHEN claim ^@ 'lease:' THEN right(claim, 36)::uuid END
$$;


ALTER FUNCTION oncekey._claimed_token(claim text) OWNER TO postgres;

--
-- Name: _commit_durably(); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._commit_durably() RETURNS boolean
    LANGUAGE sql
    AS $$
    SELECT CASE WHEN current_setting('synchronous_commit') IN ('on', 'remote_apply') THEN true
        ELSE set_config('synchronous_commit', 'on', true) IS NOT NULL END
$$;


ALTER FUNCTION oncekey._commit_durably() OWNER TO postgres;

--
-- Name: _complete(uuid, text, integer, jsonb, bytea, text[]); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._complete(id uuid, claim text, status integer, headers jsonb, body bytea, dropped text[]) RETURNS boolean
    LANGUAGE plpgsql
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
    AS $$
    SELECT convert_to(concat('1 ', status, CASE WHEN body IS NULL THEN E' not-stored\n' ELSE E' stored\n' END, header_lines, E'\n'), 'UTF8')
$$;


ALTER FUNCTION oncekey._encode_head(status integer, header_lines text, body bytea) OWNER TO postgres;

--
-- Name: _encode_headers(jsonb, text[]); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._encode_headers(headers jsonb, dropped text[]) RETURNS text
    LANGUAGE plpgsql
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
    AS $$
    SELECT k.state = 'processing' AND NOT k.transactional AND k.deadline > at
$$;


ALTER FUNCTION oncekey._is_leased(k oncekey.idempotency_keys, at timestamp with time zone) OWNER TO postgres;

--
-- Name: _limit_idle_time(interval); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._limit_idle_time(timeout interval) RETURNS boolean
    LANGUAGE sql
    AS $$
    SELECT set_config('idle_in_transaction_session_timeout', (1000 * date_part('epoch',
        least(timeout, nullif(current_setting('idle_in_transaction_session_timeout'), '0')::interval)))::text, true) IS NOT NULL
$$;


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
-- Name: _needs_attention(oncekey.idempotency_keys, timestamp with time zone); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._needs_attention(k oncekey.idempotency_keys, at timestamp with time zone) RETURNS boolean
    LANGUAGE sql STABLE
    AS $$
    SELECT (k.first_token IS NULL OR k.created_at + interval '15 minutes' <= at) AND CASE oncekey._state(k, at)
        WHEN 'unknown' THEN true
        WHEN 'processing' THEN k.first_token IS NOT NULL AND k.cause IS NOT NULL
        ELSE false END
$$;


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
-- Name: _state(oncekey.idempotency_keys, timestamp with time zone); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._state(k oncekey.idempotency_keys, at timestamp with time zone) RETURNS text
    LANGUAGE sql STABLE
    AS $$
    SELECT CASE
        WHEN k.expires_at IS NOT NULL AND k.completed_at IS NULL THEN 'processing'
        WHEN k.expires_at <= at THEN 'absent'
        WHEN k.state <> 'processing' OR k.deadline > at THEN k.state
        WHEN k.deadline + k.unknown_ttl_micros * interval '1 microsecond' > at THEN 'unknown'
        ELSE 'absent' END
$$;


ALTER FUNCTION oncekey._state(k oncekey.idempotency_keys, at timestamp with time zone) OWNER TO postgres;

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
42084474-97ab-8541-b302-00487cf31b00	1	2024-01-01 00:00:02.851779+00	2024-01-01 00:00:02.851779+00	2024-01-01 00:10:32.851779+00	2024-01-01 00:00:02.921868+00	2024-01-03 00:00:02.921868+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\xa4e83c9eea7fe006d1ce1dc7d2d80f63	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	failed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203432392073746f7265640a782d73657269616c3a310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226661696c6564222c2273636f7065223a226163632d31222c2273657269616c223a317d	\N	\N
64796f64-4ed7-89db-9b22-c3f9ab7c787c	2	2024-01-01 00:00:02.961534+00	2024-01-01 00:00:02.961534+00	2024-01-01 00:10:32.961534+00	2024-01-01 00:00:03.015308+00	2024-01-31 00:00:03.015308+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\xe62e70cc1fe75d72477d547ede84a4c0	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	unknown	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
273fd428-81ce-87a8-9baf-339aef04309a	3	2024-01-01 00:00:03.105843+00	2024-01-01 00:00:03.105843+00	2024-01-01 00:10:33.105843+00	2024-01-01 00:00:03.135306+00	2024-01-03 00:00:03.135306+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x315d5545241da91ea299d6be361009d7	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	too-large	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x3120323031206e6f742d73746f7265640a782d73657269616c3a330a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\N	\N	\N
6feccad7-becc-884d-9633-16c83401a462	4	2024-01-01 00:00:03.181568+00	2024-01-01 00:00:03.181568+00	2024-01-01 00:10:33.181568+00	2024-01-01 00:00:03.213606+00	2024-01-03 00:00:03.213606+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc423556d62abfee6ae0909f4770de765	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	json	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a347d	\N	\N
6c8eae25-c603-80de-bdf7-468a2a923bb0	5	2024-01-01 00:00:03.228242+00	2024-01-01 00:00:03.228242+00	2024-01-01 00:10:33.228242+00	2024-01-01 00:00:03.272892+00	2024-01-03 00:00:03.272892+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x317405d275723a7d21a7bacd794383a9	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	server-error	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203530302073746f7265640a782d73657269616c3a350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365727665722d6572726f72222c2273636f7065223a226163632d31222c2273657269616c223a357d	\N	\N
1f537646-7988-83e0-a935-80fb9643c075	6	2024-01-01 00:00:03.306219+00	2024-01-01 00:00:03.306219+00	2024-01-01 00:10:33.306219+00	2024-01-01 00:00:03.322642+00	2024-01-03 00:00:03.322642+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xcdf274f86d81081c1a2924172fc36a89	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	binary	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a360a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\\x000000060405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c	\N	\N
b790a84f-5c4a-868f-8242-8a8b91fce074	7	2024-01-01 00:00:03.34825+00	2024-01-01 00:00:03.34825+00	2024-01-01 00:10:33.34825+00	2024-01-01 00:00:03.376862+00	2024-01-03 00:00:03.376862+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x962de9fa68a2235378b03fdff52a99c8	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	empty	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a370a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
7b378bb9-6b20-82b3-8aa5-e94de05c085d	8	2024-01-01 00:00:03.40332+00	2024-01-01 00:00:03.40332+00	2024-01-01 00:10:33.40332+00	2024-01-01 00:00:03.439396+00	2024-01-03 00:00:03.439396+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\x5c75904276425fcf7191f9bae83b544b	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	no-content	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230342073746f7265640a782d73657269616c3a380a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
c125ca7b-43c6-84c1-8cfb-813fe062b4d8	9	2024-01-01 00:00:03.481546+00	2024-01-01 00:00:03.481546+00	2024-01-01 00:10:33.481546+00	2024-01-01 00:00:03.512859+00	2024-01-03 00:00:03.512859+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9215372a77f14f29bbcff648b2ab067f	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	repeated-headers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e3b207469746c653dc3a90a782d656d7074793a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a2272657065617465642d68656164657273222c2273636f7065223a226163632d31222c2273657269616c223a397d	\N	\N
ed12a203-18a0-8375-b4ab-62110e796045	10	2024-01-01 00:00:03.540535+00	2024-01-01 00:00:03.540535+00	2024-01-01 00:10:33.540535+00	2024-01-01 00:00:03.564638+00	2024-01-03 00:00:03.564638+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0d0e60f70664a0519a65e3ba00fd6479	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	trailers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x32203230312073746f7265640a782d73657269616c3a31300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a782d636865636b73756d3a310a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261696c657273222c2273636f7065223a226163632d31222c2273657269616c223a31307d	\N	\N
c8de5694-4fbf-8226-bd30-43f634e1dc13	11	2024-01-01 00:00:03.59734+00	2024-01-01 00:00:03.59734+00	2024-01-01 00:10:33.59734+00	2024-01-01 00:00:03.659071+00	2024-01-03 00:00:03.659071+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfe16ed00bf6e7b64457aa7ca9fe96278	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	traced	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x33203230312073746f7265642031313131313131313131313131313131313131313131313131313131313131312d346438316266306434356166633634620a782d73657269616c3a31310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261636564222c2273636f7065223a226163632d31222c2273657269616c223a31317d	\N	\N
c9fa99c0-44ab-8692-9215-5916178d7f58	12	2024-01-01 00:00:03.694954+00	2024-01-01 00:00:03.694954+00	2024-01-01 00:10:33.694954+00	2024-01-01 00:00:03.727702+00	2024-01-03 00:00:03.727702+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6a3bb00a519063c13617f8cfea8696e3	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	compressed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31320a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a636f6e74656e742d656e636f64696e673a677a69700a0a	\\x1f8b08000000000000ff15cc310e80201044d1ab6ca646b36aa59de7100b4c88858889b015e1ee2ce5bc647e417a041b61b7c2ec5718827b3f8959711a67f68b4a7677d27d4409c150fec51b2ab89406ee871eb011f5ac0d31f0bcf550000000	\N	\N
be231067-70e1-848a-a988-cb1790595043	13	2024-01-01 00:00:03.757345+00	2024-01-01 00:00:03.757345+00	2024-01-01 00:10:33.757345+00	2024-01-01 00:00:03.781414+00	2024-01-03 00:00:03.781414+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb7456ea51171b0edbc78d2e9fa34b815	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	query	\\x7ace7dec8720f45fad43537ed9302c2835190f768f5f0f3b58152a00a59df363	v3	/orders	POST	/Orders/	\N	\\x31203230312073746f7265640a782d73657269616c3a31330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227175657279222c2273636f7065223a226163632d31222c2273657269616c223a31337d	\N	\N
f8912922-df75-8b06-828d-a91a193c9969	14	2024-01-01 00:00:03.818445+00	2024-01-01 00:00:03.818445+00	2024-01-01 00:10:33.818445+00	2024-01-01 00:00:03.838178+00	2024-01-03 00:00:03.838178+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2071db1a96bb9c853e63bcda969eed57	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	form	\\x62bd0ba298025d96d708e4c269a72bae210284173a86c99253663e6f6e2f168c	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31347d	\N	\N
eae8e5eb-1e45-822c-b5e1-75ed797e9a7a	15	2024-01-01 00:00:03.881627+00	2024-01-01 00:00:03.881627+00	2024-01-01 00:10:33.881627+00	2024-01-01 00:00:03.907679+00	2024-01-03 00:00:03.907679+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd271d1071ad8e5f23f894c2d07812882	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	multipart	\\x012678edc07b36257ba48e02aeed7bc8b790088938bdd4c70dd4066ef3bda3fc	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d756c746970617274222c2273636f7065223a226163632d31222c2273657269616c223a31357d	\N	\N
46224a5f-0c54-8453-a9a3-bee8b2d0f368	16	2024-01-01 00:00:03.92421+00	2024-01-01 00:00:03.92421+00	2024-01-01 00:10:33.92421+00	2024-01-01 00:00:03.954123+00	2024-01-03 00:00:03.954123+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x072d500a3126020fd4c6bd6f40e573a5	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	invalid-json	\\x05da7e92657eb028416645871eeb5cd561f8152470f25fe48a050d410331bef9	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31360a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22696e76616c69642d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31367d	\N	\N
4c5865a2-75f2-80b1-9b34-f4e9b1b086ef	17	2024-01-01 00:00:03.972927+00	2024-01-01 00:00:03.972927+00	2024-01-01 00:10:33.972927+00	2024-01-01 00:00:03.99312+00	2024-01-03 00:00:03.99312+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8763ee5cf5ec80188a8a43b3ee125e76	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	method-override	\\xaa1df34906573f03e333b735da955a83134a230a52d251b8d8b60f76be428c8a	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d6574686f642d6f76657272696465222c2273636f7065223a226163632d31222c2273657269616c223a31377d	\N	\N
d0156199-2a5d-86a6-ac98-6a2d01eaeb54	18	2024-01-01 00:00:04.013924+00	2024-01-01 00:00:04.013924+00	2024-01-01 00:10:34.013924+00	2024-01-01 00:00:04.037159+00	2024-01-03 00:00:04.037159+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x86c91e1e43a9bd4101bd2e28a47ce069	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	recipe-json	\\x9a5bbe1876a6ebb117027ee5c862ad02398d30be7151f1315ccb82ea3ba64d91	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31387d	\N	\N
243bcd39-0784-8cde-89ed-89016dc2fc12	19	2024-01-01 00:00:04.05958+00	2024-01-01 00:00:04.05958+00	2024-01-01 00:10:34.05958+00	2024-01-01 00:00:04.084797+00	2024-01-03 00:00:04.084797+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9cc3d73ecb09d355ccefa38b90fa4f09	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	recipe-form	\\xd6a1f806fa6b21c0ee521af09bef97f42f8304b3dfda6cafff4ba0bd66bec2d8	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31397d	\N	\N
c96f6806-a1ed-8385-bfa3-5001610efd44	20	2024-01-01 00:00:04.109885+00	2024-01-01 00:00:04.109885+00	2024-01-01 00:10:34.109885+00	2024-01-01 00:00:04.133163+00	2024-01-03 00:00:04.133163+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2e6084f0396b3019902c35cda6f74587	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	quoted,"key"	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a225c2271756f7465642c5c5c5c226b65795c5c5c225c22222c2273636f7065223a226163632d31222c2273657269616c223a32307d	\N	\N
6b35e308-75f2-86fd-8d9d-ed42ed651859	21	2024-01-01 00:00:04.153474+00	2024-01-01 00:00:04.153474+00	2024-01-01 00:10:34.153474+00	2024-01-01 00:00:04.170262+00	2024-01-03 00:00:04.170262+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3c57e650a0091e9b31e46e34b69712d9	\\x796e03167322a3f51ea4e227ba8a71f8	default	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0c09500be867825779fc3ef8b4d0ceca34b07c7bb66d1948ee7c3452b0dc5721	v3	/composite	POST	/composite	\N	\\x31203230312073746f7265640a782d73657269616c3a32310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6d706f73697465222c2273636f7065223a226163632d31222c2273657269616c223a32317d	\N	\N
86f89f70-fcad-89c7-8569-d0c5c87ea4a5	22	2024-01-01 00:00:04.194423+00	2024-01-01 00:00:04.194423+00	2024-01-01 00:10:34.194423+00	2024-01-01 00:00:04.220579+00	2024-01-03 00:00:04.220579+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe8a30f61e5a02b50d65a18cca7d457ae	\\x796e03167322a3f51ea4e227ba8a71f8	default	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x264a9a46b3fbd0766f35067f1a23441e8d01dd750c31a7f38e3546a018edcd44	v3-no-payload	/webhook	POST	/Webhook/	\N	\\x31203230312073746f7265640a782d73657269616c3a32320a7669613a312e31206f6e63656b65790a6f6e63656b65792d726571756573742d6469676573743a343039393363363339666662356631336130613265663563393363393635663130623430356632623837613337393237323338316461326462633135386466610a0a	\\x	\N	\N
1497765b-864d-8055-a793-06c64d2049c4	23	2024-01-01 00:00:04.245279+00	2024-01-01 00:00:04.245279+00	2024-01-01 00:10:34.245279+00	2024-01-01 00:00:04.270414+00	2024-01-03 00:00:04.270414+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb056f9be94f97406aa467d0bb258a738	\\x796e03167322a3f51ea4e227ba8a71f8	default	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22617574686f72697a6174696f6e222c2273636f7065223a22222c2273657269616c223a32337d	\N	\N
405cdef4-54e9-8d74-84fb-b72b36f835b0	24	2024-01-01 00:00:04.289308+00	2024-01-01 00:00:04.289308+00	2024-01-01 00:10:34.289308+00	2024-01-01 00:00:04.311147+00	2024-01-03 00:00:04.311147+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7e744d9dbac84ba8cb9b146f39f61102	\\x796e03167322a3f51ea4e227ba8a71f8	default	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6f6b6965222c2273636f7065223a22222c2273657269616c223a32347d	\N	\N
1e16e6de-b62a-8a06-ae5f-f6f639a41c1f	25	2024-01-01 00:00:04.320416+00	2024-01-01 00:00:04.320416+00	2024-01-01 00:10:34.320416+00	2024-01-01 00:00:04.346124+00	2024-01-03 00:00:04.346124+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7453e06a570e2b266471d03ed7c4fb29	\\x796e03167322a3f51ea4e227ba8a71f8	default	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365637265742d686561646572222c2273636f7065223a22222c2273657269616c223a32357d	\N	\N
d7a8aff7-554f-8854-8458-0939cdff4f0a	26	2024-01-01 00:00:05.87441+00	2024-01-01 00:00:05.87441+00	2024-01-01 00:10:35.87441+00	2024-01-01 00:00:05.921487+00	2024-01-03 00:00:05.921487+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x87f277746f715a0d294aaf42cbae570f	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	failed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127aefaf1d64074e15318e0866ef391c615d5a20ef9e60d0c9bddf42d22ec2c2d34c6f51031a685307ef6f2ef04b30905c3b1c8fef3e218ca8031ca831cabb323b06ab58ea5627e51912e816a8f69c7a3a0960e	/orders	POST	/orders	\N	\\x3420343239207365616c65640a0a	\\x01e5299fea6bf8c127e30e12782810d5f97b91fe7b733efbb00b03b57bcef2bf75779349d613213201faca80ce0dcfaeb17f6ce765517831a88b3f7a961bd6f3f53d602f8854e4595421246db88916c246c794be8207526431bf7f7397c91ed932ca200cdc3aaa5c7677d51670660a08570437b0cd04c5891d2af693cb80d1746f82efc2ef96c4037ee4d89f537e4c978a93199da18ef2305d697cc050e7178620bd52000f0b568578c71bf92a6f4341ee2ca089638004a98e75d9878b01621b9c	\N	\N
08bc744a-fff2-8102-b2eb-d951f7f32170	27	2024-01-01 00:00:05.939388+00	2024-01-01 00:00:05.939388+00	2024-01-01 00:10:35.939388+00	2024-01-01 00:00:05.962934+00	2024-01-31 00:00:05.962934+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x50715da81f3ca17dc36c08b83a96e445	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	unknown	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f3ef6905583b9ab851fc0f4bff81acd4e6845eb005457ac59801692b96d3ec90641f257d8e6e3f44a45d9f72f7cbebc76b13d915ce52b870feba8c4f332843371e425f1477a7e91e3652b6a306c1123e9c6f	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
b5dfabd4-f905-80e4-b7a9-13f42f66c015	28	2024-01-01 00:00:05.98263+00	2024-01-01 00:00:05.98263+00	2024-01-01 00:10:35.98263+00	2024-01-01 00:00:06.030196+00	2024-01-03 00:00:06.030196+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xec064f0850669624f94a4de05d490f74	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	too-large	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1273340092fba1b004d3d315cf40a11ba0eb69e8ca472640facd224b7359ea8ee4ac0fa2e384fd1f4c088260065dfcce24281a4870307a1de386357b0efa57c6b8757d50d11c0ae9c32f793bd72fddee5990dbf	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1274a31a58d3de9084761b94b609fda50af147d375340ef43e7b83871e7ae368eb94599d6527ba40921fc639665c46254bbae49eeb5a81f85ce3ca4d4e94a6319bd352de92d243d86ece5825b8de1ad4ee0a933908c3e636ec7b5d643b6b12f76022746d21a7b6831e99157572e44f270f60901714b8d06e101dcae2aa3ff93521fd47028ce8aaad38a13a709	\N	\N
91f47bf5-760b-8759-9bab-ea2f10b0fa9e	29	2024-01-01 00:00:06.072845+00	2024-01-01 00:00:06.072845+00	2024-01-01 00:10:36.072845+00	2024-01-01 00:00:06.099442+00	2024-01-03 00:00:06.099442+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x08746b1b77fb5a136e8b7a2ac8918012	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127fa8dbf6049178fc6c48a21472c84f7ac4a576e68507e98f4616f34ea3639cbf01671890b97db641839eba8a489b397f79fb4714e6c54747d5d6c8bffb282657b204a64ced1b1c7ef2f791bd12d26c6d4a4f6	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12724a6e88ec75bf4db6da0ed53a8c5fabab2886565680dfb78290b632a2800089cd51a94d0a3d11b2aaa6464ee0c21d5f083e297bd4097cb254a905154688422440b22b41b1937fa430c45d6687c720f16b240268b5098378a56288770c147a49c048c8f1d2f38df47c5234c3d376fbbc2b09542911c7055a996f2dcf82785b48cd317448f206e9b3094ba23c4587ee8803c3b191aa37fb18e42bb746e0d531297d1ff2f173807a5001670d40c408676734d101afe236e	\N	\N
066acb87-45f3-80a6-b98f-27897e57e08a	30	2024-01-01 00:00:06.114423+00	2024-01-01 00:00:06.114423+00	2024-01-01 00:10:36.114423+00	2024-01-01 00:00:06.127692+00	2024-01-03 00:00:06.127692+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\xdce4b1961c1406043d6fe79defc743bc	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	server-error	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e9d6c8e3134288728eec8392bd603deb25150c2a5df18d08cc8b6b6ea20ce5eeedcce7fcf282dddb121acdce9f616b4a9fa290d2c489617156de1f6d1cc2d2b26cc29056ba7765fc1bc45a856b7fd87c5447	/orders	POST	/orders	\N	\\x3420353030207365616c65640a0a	\\x01e5299fea6bf8c127f5c08c5b62d4080b0c8035d103d092e6fb2cf02d270cce49d01f7cc29a3a45ba13df6cf113c96b9a8df657cbd4e4ae6bc895e7ade25bf22c686d98768d753344452d7b7dd02feeb026317791175f23ac0708296d2d469cadc5a3a1e9daa37ab957b237cbc270c9981dd4cc516dd5e999678c0d38bd438ac8d28126deaf5fa955391f1e3a1b40b32b04b8db3f1f21e49dfa0d493824dab9da1f11af6292edd8f14a5811f83e8dc0ef14af19151804a4bfb00f959d25b5b69dae44d2a115ed	\N	\N
9e455e45-c860-8e44-86a5-b0c27a15a3ad	31	2024-01-01 00:00:06.151948+00	2024-01-01 00:00:06.151948+00	2024-01-01 00:10:36.151948+00	2024-01-01 00:00:06.182057+00	2024-01-03 00:00:06.182057+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x99a6675adac0a5bb794901802f7eb7ab	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	binary	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e33894a17923467884ed4cb81e59ca38c00dac0ad4b4b04ca6f187937cfa8961fa3e067753c9ec039ec9ecb4628569da55e40071aa1d561fa7a8636d8dfc6f9b7e5cc2a014b33ff44271fe63330f94505f30	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127e036f82471dd6925d4332f36c7138946f32b51944d260887d78078a4dc125d77ebca688fb2a7e906a54feb37351f9ee1cead0591ca0ca53f52ef0eee50ade74268e0d695eef89c9b7fe83d59eab902633aa2e05eaf48d253669737ec68570813baa3eff6ed17d2ec62bec6456011b6e17980dcd81135931ff7b8ee2e1a92e94b3e87118e070ecb076cc7a53daf0f6818ae592daf616b2ea9a393d2553859d0e97736fc86f760a0c85dd1602eda4d780a07ac9e812106767f49db7948b333fc5c97563c6b8f4c714b9e1054b3bdf5c9af56fa052954f7e8556200958423472d5cc6edd3da46bb5d4c440dcb02021b92b5253d2e1594bc492d71e6b25add1f58ffbf745f6424f9cef78d9c60e20511c2bda34dfddf2dc67086ccde17ff976344dc91da2bb56d1091b4bab6831fb9354a06337c033e48ecf34be13e3b66b9878111388207b482e37018c3b1ac79d151a630f19f3391ee4f511b96eabf81c72604f3aa4b98554ad57cec734db49e75f85daf94e6e5c0f075be5553bc699c31e0f4a01d3f39fb35718ed58ff35d11c58c60835d1763c0450d6d79dae995a5c7469d06e5aa5a0954884bcb28caa6b78c6044b278ec6e	\N	\N
de9d186b-a74c-8e9a-87c1-0c1f7be30259	32	2024-01-01 00:00:06.20223+00	2024-01-01 00:00:06.20223+00	2024-01-01 00:10:36.20223+00	2024-01-01 00:00:06.225472+00	2024-01-03 00:00:06.225472+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2a0e2ee4d0d1e0b7b1e53103fb717e5a	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	empty	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127b64052f16dab3c1aecccac3fc2deaa15bcd3ed3247f107767cfb409f237aaf733d99ce26f63abad2f87d4fc29605fd1ac8cb1eb38b2baaa4eb6baed661854b6db7814f69964fabb6e3995f09b54e436a4703	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127bf56dbf9918711105d849714b4c4fc0941cc4f1a5193c423c28bff5061d2f6c8efe27bb43ce682d1cded0dc230d71a88f81ea3a85b0556b210947e28a3d218460447a031c67e5bc97824711c92d9d70b014282d45d9c604a733d2c843251f5105b	\N	\N
c67ce43d-117e-8c70-8844-db15a81e76c0	33	2024-01-01 00:00:06.248126+00	2024-01-01 00:00:06.248126+00	2024-01-01 00:10:36.248126+00	2024-01-01 00:00:06.266144+00	2024-01-03 00:00:06.266144+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xb977507144f4fd87590d2cd05b151ecf	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	no-content	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127ab917cd1a4111e91c47ca9f136b4ba046448a4012023b2630eb7733108548e7f8a0bd81fef5faf7a49b229731be0097514ef393f8e794b75993265e88fed15f079b403871908659625f3ef2aa29154611be2	/orders	POST	/orders	\N	\\x3420323034207365616c65640a0a	\\x01e5299fea6bf8c127ce132501a2ed4e3eec3a5e42264a6c074cfe7b527dcca47d0f378b572c95d98e7b915f32b14a2e1258769a4697ea98ab71b52880f9927d8575c44055d018bd68afb783bef1e38d03a7cc73332d7a3728e30b7d7a31fb93f1f4e87a16ebaf95372a	\N	\N
568526bd-7da4-877d-8881-183b3ebe276d	34	2024-01-01 00:00:06.287296+00	2024-01-01 00:00:06.287296+00	2024-01-01 00:10:36.287296+00	2024-01-01 00:00:06.299342+00	2024-01-03 00:00:06.299342+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb3e96d412be077f42191752b6c5b3896	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	repeated-headers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12736c7d87f69debc42a5ea53c519ecc875632955e1a251927c4235581fbf9a3612d86af61d86d009770b04d7ef24af5099b8dbfa463863374947eb19d91359c8783d7d8b89bcac18445d35cd9a11440240548f	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d126fbc1ca0fdddade135ce79d9d79a580641d5cdf88c5b95080a4d975845ed08839f3c3cb8e86a920266a29c5ac9903861a8b568d63c9312bc61930e07ba8ff72dd4b0e494381824a2e2061da27d9c5eb638560d1826ee3db50ce32afb5e9b7005d2dfa08a565235a950c3c77ecd3d815b03a8646ad0f7af761ca3df8c6b1ade213485969654015c429f39b6a37c6d9ddce2ebc58749a4801c2e89e3a354a0a7cbd2d184000c4795595677cc433d95e454d1d0bb134b7b51d9884811d20cf20afe5fbd711edc0b796b4b4b35eb11c4e7043c7af9a8b0b0961098bbe5f3a046670d26741de724f3806	\N	\N
325c14f7-1f12-84d6-aa0b-d6e7631dad04	35	2024-01-01 00:00:06.31497+00	2024-01-01 00:00:06.31497+00	2024-01-01 00:10:36.31497+00	2024-01-01 00:00:06.334416+00	2024-01-03 00:00:06.334416+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5dd426ef36698d11defd90ac97ff35fa	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	trailers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1277c2bf6b66e392404b6cdec7914ec8df50abf39e1babf1efb268d9e965827b3d576412ec4cb5e92b67dedab4306ce87df2f0e40084e6da3a1302ad50014a9313ba0a0bde3d3f172a34f8350e1401d50e6e88b	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127a4c28cf34c68aef8d8fade152b129771a8aa2516eaa00ae027ae6f3c8ee93fdbb2add752ba5f761add965d9b01842ca06d6e15c60e6ae6afb07d4715fc0e6ff04cebd9bccc81082ae950c44553b2cea22275cc2da6996376b1473d92e66a8aaaefc43a46c031f199671bc717119cc9543fe53ed36260de297990aa6dbec4fe16a8f1dede30275c6aa7e264c2e903c763d7ce528e9cf94268390002fa5c92d391a77f26494a11f8b6dc03cc72b730866879d47e4f0306968e7a7daef826249e266f026eafd506aaff58b2	\N	\N
3778ec08-95cc-8c2f-99bb-91a2246cfbd1	36	2024-01-01 00:00:06.352283+00	2024-01-01 00:00:06.352283+00	2024-01-01 00:10:36.352283+00	2024-01-01 00:00:06.364249+00	2024-01-03 00:00:06.364249+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xae65036ac27e028a9614911debe0a076	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	traced	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127ce87e2eca012d6464857676319fe198811cf0d2c7029d1041fd3f4a950edd19aaf101106f8c3c0efa5e661bad5231f051b78e7121578073cac3c8db04e9c134be14250b80df6d5f7a1e4ae0d23c39ec4bb27	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1271897b168d17edf63997d1ebf17cf3158c0dd033e20b31aa17108afff6481431650a2d9e33e241061c26e5f1fa5d54cbbe9bfb10844c6faee4b784df55b3bc153c291c5c91b513fdaf03bd0a21de4f0afc862acda6e0aa03877455ddada807d2512541b6034bee8aad2b2e094196b3bb27b2b8f78f14428f2104bfb774ae851ca015237da846da5fa4bea83498d62d6a9f75a24a83cd57c9fc158a2062d4994d007c3fdef269a2cffd491b0997060ceb87858f81c15df13d921f4e2e4545109f08f1c12ba56e87b06296df2192c5ad1a9ff2e937f92adab413f86d2871c401928e974655dc72c14c5935d1abd64	\N	\N
80e756c7-3495-896a-9253-d663b76e64c4	37	2024-01-01 00:00:06.389935+00	2024-01-01 00:00:06.389935+00	2024-01-01 00:10:36.389935+00	2024-01-01 00:00:06.407311+00	2024-01-03 00:00:06.407311+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6828eba0688a56745ba51d9151b8730a	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	compressed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127a8c8e9ce7553fc17894b6aca30716876b34a800c6b17990d5fbe852961f42895d3dab8b3c25bfad98c949748de9ba7075721badb9f826bc5a79bd229d152d4d5a26fd2ad00d0f4690729368197f22551bb09	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12794214b169c40414b84f221f8a5c07541af06787059254a8836d1ac9f72377c54b8948e75d1acdd15978a1f2d9d95ec7f5b69787184e152cd18c2ded4794792a51181092f4e9c0f373d035727569d39d97f1313dfa6feb31617e073fe7ec2e6f6346a22e77be65f9155a501f8c92acf8264c6d9bb7fc229ef56bae7083426de4d145871bb9a0d08d9b5b28c153bc9eec0f8f6786ea89dd5567404259a22f828a4f88674a16562af75c415cf5cbecd3648afc46701d2e04fae6da520ad22c92f2b191dd7b58649b203505324ad38488295aacb21206bfa2c8b6d47eaf049953690d7c6f41c92f5d4a07fe837457a1f341b78226a6b582a43fa91c53104d957	\N	\N
4b941da2-52be-80e9-a0ce-6d1758317ba1	38	2024-01-01 00:00:06.426093+00	2024-01-01 00:00:06.426093+00	2024-01-01 00:10:36.426093+00	2024-01-01 00:00:06.440582+00	2024-01-03 00:00:06.440582+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4386b40ea4275b5c64b89fb62dbb88b6	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	query	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127aa1666ae024dc372a7f026023a38977ae09f3dca6760f7661f1bf889d0ca5ef28432c4d876be70f0a0adedc19d866b6ef3be6285cffb362ce222fc6cd3412c1dc180cddba76142fa3bead5d0a292013928c9	/orders	POST	/Orders/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1272c422e4304267056afcae7b753f1bce222f7c4182f45c50760de469418324e0d9ea9e0e0de80364023e404a5de7da14ecbe3f41ad0c0b36536ad1bda950d3685785ea1b561e0486af299493474d07d95c19871baf4373adc1375760f06455f9163864956268348e8213645569577e90583bfd5ec7ca1c860278e85973bbe025ca8e32e06599f3b583d2b08d20cb56fb453a69ea365124f2a1a345f5f6a2aed9e0c5d11a2e05e34c97747d3252b2874d98758652712119dc512	\N	\N
c711e0af-ba27-8cfb-a477-dc06dad4b287	39	2024-01-01 00:00:06.463838+00	2024-01-01 00:00:06.463838+00	2024-01-01 00:10:36.463838+00	2024-01-01 00:00:06.476982+00	2024-01-03 00:00:06.476982+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa8cc13b763ab0d5998e9ee03a778cfe4	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d7720a3a7949ba4b71a1da29389ee94d0013229e78219f345e6d39fbcdd12cbaf53169edbabe92e3cc3f6f012baad987c3c4f0ec698ca53334c7dc06bea7963a2abd2cebb68ff496043e3e662b526fbb6907	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127db8e2ee291b53c0a3f97f40705c6f2f6bae7c2f79195e9face7d01d9b38baf808c2cf39a978576f4974c5cb5aa6bb6d439005e98e15c49d204e01e02e9a1f0924f901000fa1293f6aebbf4070baea345c643cd37425fc5a0fc711dca2ae835baf0697223ed74e4537dc25187ff9a60d51036a8303921d1bc38c749daed11a3c99351a23b8866dc1d7a9cf642bd5576ef7b562c07e161a98135d16694c3c71c1772779677261c8c1304e43d58c3ecfff947eca4b9dc2b0a24	\N	\N
8812a293-f421-8c65-99d3-1ad05b848c0f	40	2024-01-01 00:00:06.488425+00	2024-01-01 00:00:06.488425+00	2024-01-01 00:10:36.488425+00	2024-01-01 00:00:06.497797+00	2024-01-03 00:00:06.497797+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x02f72e83a6fd6dccaa9f810ff3f441b0	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	multipart	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127a9193e883a5fa594214523050aad5083b3ff15bdd394bbe41383696112840193ac18153ebf0fc645202236a97cbdebab258d4a55d1af569ee25b17d94e5a267481dea89cfdf080bb935cf401379beeb5c2e6	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12787f5925ac22ffa72e0edf12c52bdcd216e2ec43dfec75566f8ef1da017d79d0804997bc28f69684bee3eee6849ded4e61ef9623378a657cfd42d560c220cab395190f26178770bb52b19138329a62e532fd34e9ecd9e0bc1671f6425ce8568cae469a806081d691cf9c425c546718dbf5549329516bc8e59c2435bca3357ffac1f248d7dac9e140cdfa59b453d556bbed59e802f21c5917c523d5277fd22c5507744eb96d8096533257ba486068f1ed6327b70af1386ab3ab4b18ef194	\N	\N
1e2aec87-9564-850a-904d-fb4cf91da49a	41	2024-01-01 00:00:06.509568+00	2024-01-01 00:00:06.509568+00	2024-01-01 00:10:36.509568+00	2024-01-01 00:00:06.521962+00	2024-01-03 00:00:06.521962+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xefeb1040d2ad25229111b893dce4e5c3	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	invalid-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1275fec9410653911d3353bd9d2f9fd27180eb8252140ad0385197aeca9b60ffe0c553376b3d377e815d08abd2a1fed5621539df2cf95a61d95d89eb82ec2ceffa158fbb6d5b68bf0e4460a687b07e860f40727	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127bb99791851edb1f69be5ecc295f251f92b9266056b591fdc86b1bb0da34a57c26138fd45aac1effd0ced3af6837ba65f8efdf114a74acb6435b11e9beaf44806538125e2fccc6e8d5bbbfe2527e46629c07cebd3524dc202b6e65d98163ca6cc1fbc9a74e29a3318b6f34719cf8dfbe62ca2a6086e093b5e804d60c9805fb71abde57ba00c052c4b6efef9e8df8b5b17e7a155503cbe338885292e04b7aa4b353ed82c24aae1deb0f191ae82c392d25fc37266eda5f26b401b74e8c76a914602	\N	\N
12756b0c-5286-8590-bfd8-07be15e565ac	42	2024-01-01 00:00:06.53691+00	2024-01-01 00:00:06.53691+00	2024-01-01 00:10:36.53691+00	2024-01-01 00:00:06.550459+00	2024-01-03 00:00:06.550459+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x09368fa57636c0b35557b0291f85be99	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	method-override	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1274feb3717f5be58c046e9eb4b20c999e5ecfeb980394bfe3de909a2d4fa0843a49e45df1ec58bb7e5123c4b6f435d60e88791e28b0d4be426394c46527b1b5be1b6c049b892b8fe646541f6a7e14dd046df12	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12758edce70d1678c5d1fc4984198a579bf2d782e004c7d50207166454617d437a6a76ddf16884694afde095b84a5098be3d12c1ff7a98ef8bf0878e1d28cf4569a76a511feb8c759f0960e50fbe9f552bd64a0f86bd503eafb5ee693034ca6464e839d7598abc0fd1f107eaf811695da52f1aab59028933a4e79cb2b15b3d18293cc10eed49f75d02775f003c6fed0354bf17fee9502e74d7ed1fc095c3d139f03799527d5698a54174dc826de65b12fa2fb0978a91ea4ccc85d2cae1065f1a3d3255619	\N	\N
8c7bd95f-97eb-89de-a3ca-8b1c8eec7c6c	43	2024-01-01 00:00:06.567189+00	2024-01-01 00:00:06.567189+00	2024-01-01 00:10:36.567189+00	2024-01-01 00:00:06.582496+00	2024-01-03 00:00:06.582496+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6e39a1560405120a7968daf6afc1d2ce	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	recipe-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f7571a38a6427f7e18e392cbd55012c2b533fecb21bb01a5dc8a95268b81c10f858b46d9fed08ec5f47335bbba12df283be1cdfb499ba0f5351d6f52194fba7610c303ae4c7ed80816988a60f6ebd87c7a95adbacc9d5f838b185b156521b8ba9dcea5fa80c98793d86512dda641fbb315bb6d936b35f5f179da1e63c9d5de46ab65a51e9a62a403446dddd58c	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127689d369ccf4effc8bc6e25c64404e1deaa72ab870d06813b4bc439c5a7eacc3053ff41ac61a546530538da3d48d694e9755b2f5500c94057f7992db1f69c5231f5325c8788614b55053b73324508ba25d2111922d79553e492ab5ce7e2ccdacbae86cdf9eb11e2f05b59548fec375c2d55431e8b2755867f514856beac28148fa84f77dd2e5abe25edb1ead8033caf930305c5347f2418a528bc50cd9c2fb60a641afb16682c6177711e279b256a4583d7396f2b1ba029e0a5510cb482f09b	\N	\N
b74ea7e3-5462-8f58-a4f8-c7db1ee843a2	44	2024-01-01 00:00:06.59815+00	2024-01-01 00:00:06.59815+00	2024-01-01 00:10:36.59815+00	2024-01-01 00:00:06.614334+00	2024-01-03 00:00:06.614334+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xcaffa98a0bfcb0950113006c04a4e098	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	recipe-form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c8e731f5956aa53bba4aba1114fbc93e52d88c8942839caaebd78a18d334d3dcd498bb9d3deb893870f35b1b806fa68cfaf025ab7a9c181ac1b7736155d3db6fdb345090003925e1eb66a45d2b5c0c4a630512467b955d8f6babce3bfe8ab015cca04a3f5334d75c5d9d6047ebb7563d47f9d044c6dbeef93817649699e4622eb2341b8952f7d1889518c130d6	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f09cd2ef06001c10c9f7b77869fad458caa2d83ef2ea83e0f90ef88e407736ee7b988e4839efd4442e5181bbf7deb341e99de89e1c5736798734cdd27db6c0adc780d711209f2e2aee3658f2b540c79e3b62894e86b2e00bf32015fa62d247983e1502fa0ea60ffbefd4f8fc3a9fe6f3a34a820d4aeb4d713e8f274e169ade0669b736d286deb75552dc4790778d118e820ba059942e9e540ab58238800dcacd400c416b15ca2fa445776f071787dd60453108d8b0553123a0865040a22afe	\N	\N
84c9bbbf-51bf-81dd-b7d7-0d967010b77e	45	2024-01-01 00:00:06.62886+00	2024-01-01 00:00:06.62886+00	2024-01-01 00:10:36.62886+00	2024-01-01 00:00:06.642279+00	2024-01-03 00:00:06.642279+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8f3399cc56dde1c182eaeb48e665d4cc	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	quoted,"key"	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12747743298e256fed99d814008a38d076b9a415cf49d6a3d4b85c55175cf5f51cda25431acce84b06665edf70a98730666ce571dcda890849678c713c5bf151fc73c0785423b1ee337daafe9775fb7d370e8a9	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12709ba0bcf422f9fbe98d055cbfd87806639957e806bf8f3febbbcfdfa61aa76c11f3aa36527475339f51e6574128fb1379b3e1d69dc6f0d7b10367b6bd08d57a6321bbddf9c96ea3392b857e0e3f6904f13757599a67ad2f239c4e40cb4fa79ce73ed02131b9f1df47b736579d63cea63695cb10b6f3e556a3de3435e25ccd5b2f80f7de88613c326b1a831844016a7ec0b75ea68e8b07696d51c15f6b7427322f34bdbf01b46e2619f62e591c0f76c482ad46247cea62632052b76ca12c00deb0118e94ea39ea2375c66	\N	\N
3f469ca2-9e0f-8f2a-9593-cdac1b6ef8fb	46	2024-01-01 00:00:06.658+00	2024-01-01 00:00:06.658+00	2024-01-01 00:10:36.658+00	2024-01-01 00:00:06.673188+00	2024-01-03 00:00:06.673188+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x57a2610b5bfc59c4dbfde0a8058c2ca9	\\x3dea1829b54422ee287b417359e21506	encrypted	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e24d0b958c647c5885d26ed4ba34f385ac3acb63d1c3e93b5283da09c360e8d34a51460da51d79d61b4dbf78220d48e8e624197dcf3c5a516e259cbf77254ca981dee3966b4b1e266af4db6431849a64d229	/composite	POST	/composite	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f154cd118e17ffc01d3bb1831ecb8206e0fbf54acc80241059cc07292be43d8bc13a25bbaa0b5abffc14b4412334af3c265c1004b86872b2e7933def9482523d5716dd33115efd435288bc3ace3e6379111060af35e8c4d0c4c83df1e55809875806cc4966b887c32089ffe84243bd3461551a83cb4c55a921eeb00f18e8dde843c0bb2a44165aecb112ddab86f47c96e1b10f75a2cadb0981c1a95db28264a93494f3d562ac3275331fd3e51d58027a27bbeb66780d4b6a77631669ca	\N	\N
bb706bca-c217-81fe-b6be-78ded006a023	47	2024-01-01 00:00:06.684458+00	2024-01-01 00:00:06.684458+00	2024-01-01 00:10:36.684458+00	2024-01-01 00:00:06.697715+00	2024-01-03 00:00:06.697715+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe02be968f0c168d89759177af2f8a8c1	\\x3dea1829b54422ee287b417359e21506	encrypted	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1276a0ccc4f6a07d1d2c6935c516639b4368661a35c265208c1b01c4d01343261c712ae84132ce65ac04f888ff96d5f8e6b13ae63297d4f3f44aad9475522cd43475f86dce01b31b6f5e7ee84bc72280f7d24c5584d7dd3439aa08d56540c	/webhook	POST	/Webhook/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127a11cb7f4f2f120bf7836d89594489c5592f94e759e4eeae0ace0c1196e56895ad4c8d6325d325e2086d93d5cd7cb1064c923f99b4d343f932266bf3c7214704e376d40a38c2c519c09029585f9e2ecdbf7de4ea0dafc05f73dfa9f5084cd7f32c629513650b05c579e620605ac28fd345d5094be2a96925922a841f67e06d78628e1a6f4c25bfaff680846b3efdc8c69caf3e7ea5d948ea4d1404c8278b7f0d47fbcbb968c1d6afd1b9d1bbd34c724f4cd7505798b29c3466c3e	\N	\N
0a5d143a-02a9-8b5b-88cd-161f531775b4	48	2024-01-01 00:00:06.716854+00	2024-01-01 00:00:06.716854+00	2024-01-01 00:10:36.716854+00	2024-01-01 00:00:06.729179+00	2024-01-03 00:00:06.729179+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x48a046d9d3c1c0ec8d9f907ce3d6eb63	\\x3dea1829b54422ee287b417359e21506	encrypted	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127b8ff07858b8583bc0c574453020368f4b68b3bee0cdce46458ce9790e172d3310f7b23e0eaab27e8925322285eddecccae15d3c515ec1346ffccc560a0059af946c20ba63fa0924f6a548dca1d97626e30b3	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127409845d79d69b07d09c117f7f01045a4266a54644babbf98af81ff9f5312e3d9c7f2b8fa8049d5b94f87c186092211298c3abb3954f284f1c674cb820aaeb46a9be530edd1d4817404aab85f57a9a038fa2150eb97078bd11f5b8d68b7694574dd1666bfba5bdb08b39fc3f5b688d86350b04ccecd277b540a8a1de68acd6c5c12580f9b163a03f883ea7408f8f7995135f67e67b913f966f4710173410531ccf2446830ce28552f4ac0b262ade8e5ce84f8ddeed89dc624fcba3180	\N	\N
a36eaf54-85af-89c4-b623-19b9d21ff4fe	49	2024-01-01 00:00:06.735824+00	2024-01-01 00:00:06.735824+00	2024-01-01 00:10:36.735824+00	2024-01-01 00:00:06.746136+00	2024-01-03 00:00:06.746136+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc3c97d8592fc86cf82757a64e2daf14b	\\x3dea1829b54422ee287b417359e21506	encrypted	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1279361ff152d65419b53457735b3f8e62c048c1efea9ed438e4d48905ebfbdbea0b87adc7e263ab161cd63f291c3dc014e57929f3a3982764b962de20c863a820b3d4a67dbefd59c9c31b3818a906a35716908	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127254337438bc99f28506031a11481db4eabb26a1d4888498fffff1001908bd316b94faa403fe09f340340f1855a2726cb5b9c21ef91782e4e1f0492bbaa2c9c4d78a1c9d7561c5650195243e061ee250abe2438f4a30aba33a48225d1490310dc8e105d834dfe6820a131d3118c8dff9b62719c1ed3077a32b81f7a2cf9562e415abd73851dc5fb06e8ac3cbba9d9670cc31eb79240dae5b7e06325cc648b9204c46d7e696b2dd11b50081f7a0ca459b70763939455	\N	\N
516e798e-ce91-84bd-a2d9-f01973999c79	50	2024-01-01 00:00:06.755866+00	2024-01-01 00:00:06.755866+00	2024-01-01 00:10:36.755866+00	2024-01-01 00:00:06.769836+00	2024-01-03 00:00:06.769836+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe108a4dfdfd6e920dfc2df93068f2420	\\x3dea1829b54422ee287b417359e21506	encrypted	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1277a076de8b82c78af147cc6b27270058afd18d1c766a7af29d9ed9ffe05c2dec7880835fede7687dfd842a3f124e045054eb07ebeaf934554e66b859fa7d36ddb01e6c1de1f21369fac482fb94f21c131563d	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127a9202d57415caf59af22a314ac30527fb9ec4d5a43c7bd8c2999f55d1e9a103b2e3f21d466b9cdf742211653c1486ad54e0f838a9fd5d03db4e2cce70ca50ebfd36d14eb63cee397c20e994f8d2e1a149e8963be9880536bb008cb414cbe0bb0234d16182c724d2967d462963363c1efd2a4adb4fb94a0bee3c69a58574237c378c97cde4b84540d9fab7eebd175493bb23225d7033b28856539f9dfeea9b1b117092820835757c140b9d3c859ab5326dab83d1a0968bf671f9f4f3c	\N	\N
697a878d-893a-82b0-8c69-30d7e267bef7	51	2024-01-01 00:00:06.855149+00	2024-01-01 00:00:06.855149+00	2024-01-01 00:00:06.855149+00	2024-01-01 00:00:06.867459+00	2024-01-03 00:00:07.855149+00	0	172800000000	2592000000000	\N	1	201	t	completed	\\xbd59dd6a42d143f2abeff6b5e435dd07	\\x00000000000000000000000000000000	default	sql	acc-1	sql-interface	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\\x31203230312073746f7265640a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e0a0a	\\x6f72646572	\N	\N
13e535f5-1c1b-8e34-9222-ca5e996d6e67	52	2024-01-01 00:00:06.91626+00	2024-01-01 00:00:06.91626+00	2024-01-01 00:05:06.91626+00	\N	\N	300000000	172800000000	2592000000000	\N	1	\N	f	processing	\\x9b3e7949b019438896fb2292fd0448a3	\\x00000000000000000000000000000000	default	sql	acc-1	leased	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\N	\N	\N	\N
\.


--
-- Data for Name: idempotency_nodes; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_nodes (owner, alive_until) FROM stdin;
\\x3dea1829b54422ee287b417359e21506	-infinity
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
-- Name: FUNCTION _state(k oncekey.idempotency_keys, at timestamp with time zone); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._state(k oncekey.idempotency_keys, at timestamp with time zone) FROM PUBLIC;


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

\unrestrict fl4r33OuHYSK9Op4LBBwbvZKqeEmQNPMfk2lwsbfewcrWJcHr4ChuEsXyppec6L

