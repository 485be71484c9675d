--
-- PostgreSQL database dump
--

\restrict mNIBp3Hh4DmrzxBwz0nKqDdThr0oR9XQIhid2tVHKS7WQPIazJFNn9YqXEDChnQ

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
    finished timestamptz := clock_timestamp();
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
    id uuid := oncekey._operation_id(namespace, scope, key);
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
    current_token uuid;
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
    id uuid := left(claim, 32)::uuid;
    finished timestamptz := clock_timestamp();
    header_lines text := oncekey._encode_headers(headers, string_to_array(split_part(claim, ':', 3), '/'));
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
    finished timestamptz := clock_timestamp();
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
    started timestamptz := clock_timestamp();
    created timestamptz;
    attempts integer;
    deadline timestamptz;
    lease_micros bigint;
    expires timestamptz;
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
    checked timestamptz;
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
    hash bytea := sha256(overlay(array_send(ARRAY[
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
    finished timestamptz := clock_timestamp();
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
    checked timestamptz := clock_timestamp();
    due uuid[];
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
    due uuid[] := ARRAY(SELECT id FROM oncekey.idempotency_steps WHERE check_at <= at
        ORDER BY check_at LIMIT batch_size FOR UPDATE SKIP LOCKED);
    orphans uuid[];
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
    id uuid := oncekey._claimed_id(claim);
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
    nobody bytea := uuid_send(gen_random_uuid());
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
    checked timestamptz := clock_timestamp();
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
42084474-97ab-8541-b302-00487cf31b00	1	2024-01-01 00:00:00.671948+00	2024-01-01 00:00:00.671948+00	2024-01-01 00:10:30.671948+00	2024-01-01 00:00:00.677444+00	2024-01-03 00:00:00.677444+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x7cdf469c4f34eea01cf48366d764ab4a	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	failed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203432392073746f7265640a782d73657269616c3a310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226661696c6564222c2273636f7065223a226163632d31222c2273657269616c223a317d	\N	\N
64796f64-4ed7-89db-9b22-c3f9ab7c787c	2	2024-01-01 00:00:00.679869+00	2024-01-01 00:00:00.679869+00	2024-01-01 00:10:30.679869+00	2024-01-01 00:00:00.685077+00	2024-01-31 00:00:00.685077+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x2d4017da1fea3c0b2152c512f2c37c05	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	unknown	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
273fd428-81ce-87a8-9baf-339aef04309a	3	2024-01-01 00:00:00.687447+00	2024-01-01 00:00:00.687447+00	2024-01-01 00:10:30.687447+00	2024-01-01 00:00:00.6903+00	2024-01-03 00:00:00.6903+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x796245a7e58bb2423a5bed58bc3d8a81	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	too-large	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x3120323031206e6f742d73746f7265640a782d73657269616c3a330a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\N	\N	\N
6feccad7-becc-884d-9633-16c83401a462	4	2024-01-01 00:00:00.692292+00	2024-01-01 00:00:00.692292+00	2024-01-01 00:10:30.692292+00	2024-01-01 00:00:00.695241+00	2024-01-03 00:00:00.695241+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe5463452c508f1d841d2b8f1070a7132	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	json	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a347d	\N	\N
6c8eae25-c603-80de-bdf7-468a2a923bb0	5	2024-01-01 00:00:00.697383+00	2024-01-01 00:00:00.697383+00	2024-01-01 00:10:30.697383+00	2024-01-01 00:00:00.700135+00	2024-01-03 00:00:00.700135+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\xb4f7f538964423c0dcceacaf218df3a8	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	server-error	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203530302073746f7265640a782d73657269616c3a350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365727665722d6572726f72222c2273636f7065223a226163632d31222c2273657269616c223a357d	\N	\N
1f537646-7988-83e0-a935-80fb9643c075	6	2024-01-01 00:00:00.701887+00	2024-01-01 00:00:00.701887+00	2024-01-01 00:10:30.701887+00	2024-01-01 00:00:00.704561+00	2024-01-03 00:00:00.704561+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9ef718ba42811215c19e7bf09aecfc61	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	binary	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a360a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\\x000000060405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c	\N	\N
b790a84f-5c4a-868f-8242-8a8b91fce074	7	2024-01-01 00:00:00.706178+00	2024-01-01 00:00:00.706178+00	2024-01-01 00:10:30.706178+00	2024-01-01 00:00:00.708764+00	2024-01-03 00:00:00.708764+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2307a8d37fbbf5844a1d64956c338b89	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	empty	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a370a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
7b378bb9-6b20-82b3-8aa5-e94de05c085d	8	2024-01-01 00:00:00.710607+00	2024-01-01 00:00:00.710607+00	2024-01-01 00:10:30.710607+00	2024-01-01 00:00:00.713053+00	2024-01-03 00:00:00.713053+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\x264c404422580f6043fd1164f8a8f4c0	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	no-content	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230342073746f7265640a782d73657269616c3a380a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
c125ca7b-43c6-84c1-8cfb-813fe062b4d8	9	2024-01-01 00:00:00.71468+00	2024-01-01 00:00:00.71468+00	2024-01-01 00:10:30.71468+00	2024-01-01 00:00:00.717288+00	2024-01-03 00:00:00.717288+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x31fb827cc00ced9ab321be2fd987086d	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	repeated-headers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e3b207469746c653dc3a90a782d656d7074793a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a2272657065617465642d68656164657273222c2273636f7065223a226163632d31222c2273657269616c223a397d	\N	\N
ed12a203-18a0-8375-b4ab-62110e796045	10	2024-01-01 00:00:00.719008+00	2024-01-01 00:00:00.719008+00	2024-01-01 00:10:30.719008+00	2024-01-01 00:00:00.721833+00	2024-01-03 00:00:00.721833+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9dae908c04ffac46c02a029f69aab176	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	trailers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x32203230312073746f7265640a782d73657269616c3a31300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a782d636865636b73756d3a310a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261696c657273222c2273636f7065223a226163632d31222c2273657269616c223a31307d	\N	\N
c8de5694-4fbf-8226-bd30-43f634e1dc13	11	2024-01-01 00:00:00.723675+00	2024-01-01 00:00:00.723675+00	2024-01-01 00:10:30.723675+00	2024-01-01 00:00:00.726186+00	2024-01-03 00:00:00.726186+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7f6d0d6149adfcf0701297efdd42cd63	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	traced	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x33203230312073746f7265642031313131313131313131313131313131313131313131313131313131313131312d303831326534363862623866386563370a782d73657269616c3a31310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261636564222c2273636f7065223a226163632d31222c2273657269616c223a31317d	\N	\N
c9fa99c0-44ab-8692-9215-5916178d7f58	12	2024-01-01 00:00:00.728038+00	2024-01-01 00:00:00.728038+00	2024-01-01 00:10:30.728038+00	2024-01-01 00:00:00.73083+00	2024-01-03 00:00:00.73083+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5a567ff7349b7a2ef3ec98857a6915e0	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	compressed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31320a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a636f6e74656e742d656e636f64696e673a677a69700a0a	\\x1f8b08000000000000ff15cc310e80201044d1ab6ca646b36aa59de7100b4c88858889b015e1ee2ce5bc647e417a041b61b7c2ec5718827b3f8959711a67f68b4a7677d27d4409c150fec51b2ab89406ee871eb011f5ac0d31f0bcf550000000	\N	\N
be231067-70e1-848a-a988-cb1790595043	13	2024-01-01 00:00:00.732376+00	2024-01-01 00:00:00.732376+00	2024-01-01 00:10:30.732376+00	2024-01-01 00:00:00.734849+00	2024-01-03 00:00:00.734849+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7772d8472b459e29347ed01ad6204a3d	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	query	\\x7ace7dec8720f45fad43537ed9302c2835190f768f5f0f3b58152a00a59df363	v3	/orders	POST	/Orders/	\N	\\x31203230312073746f7265640a782d73657269616c3a31330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227175657279222c2273636f7065223a226163632d31222c2273657269616c223a31337d	\N	\N
f8912922-df75-8b06-828d-a91a193c9969	14	2024-01-01 00:00:00.736352+00	2024-01-01 00:00:00.736352+00	2024-01-01 00:10:30.736352+00	2024-01-01 00:00:00.738793+00	2024-01-03 00:00:00.738793+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9b845753896646563483dbfda9cfd77a	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	form	\\x62bd0ba298025d96d708e4c269a72bae210284173a86c99253663e6f6e2f168c	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31347d	\N	\N
eae8e5eb-1e45-822c-b5e1-75ed797e9a7a	15	2024-01-01 00:00:00.740335+00	2024-01-01 00:00:00.740335+00	2024-01-01 00:10:30.740335+00	2024-01-01 00:00:00.742821+00	2024-01-03 00:00:00.742821+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x989c3f4f0d5bb2801092a6cec04770f5	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	multipart	\\x012678edc07b36257ba48e02aeed7bc8b790088938bdd4c70dd4066ef3bda3fc	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d756c746970617274222c2273636f7065223a226163632d31222c2273657269616c223a31357d	\N	\N
46224a5f-0c54-8453-a9a3-bee8b2d0f368	16	2024-01-01 00:00:00.744356+00	2024-01-01 00:00:00.744356+00	2024-01-01 00:10:30.744356+00	2024-01-01 00:00:00.746837+00	2024-01-03 00:00:00.746837+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7db35b2276c7c4f21c94579927c5fb0b	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	invalid-json	\\x05da7e92657eb028416645871eeb5cd561f8152470f25fe48a050d410331bef9	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31360a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22696e76616c69642d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31367d	\N	\N
4c5865a2-75f2-80b1-9b34-f4e9b1b086ef	17	2024-01-01 00:00:00.74839+00	2024-01-01 00:00:00.74839+00	2024-01-01 00:10:30.74839+00	2024-01-01 00:00:00.75084+00	2024-01-03 00:00:00.75084+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xaedc91cb2457d1c6c369a623c2746b63	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	method-override	\\xaa1df34906573f03e333b735da955a83134a230a52d251b8d8b60f76be428c8a	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d6574686f642d6f76657272696465222c2273636f7065223a226163632d31222c2273657269616c223a31377d	\N	\N
d0156199-2a5d-86a6-ac98-6a2d01eaeb54	18	2024-01-01 00:00:00.75246+00	2024-01-01 00:00:00.75246+00	2024-01-01 00:10:30.75246+00	2024-01-01 00:00:00.754943+00	2024-01-03 00:00:00.754943+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x45fbcb5f27ac9270698462f3e34028fb	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	recipe-json	\\x9a5bbe1876a6ebb117027ee5c862ad02398d30be7151f1315ccb82ea3ba64d91	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31387d	\N	\N
243bcd39-0784-8cde-89ed-89016dc2fc12	19	2024-01-01 00:00:00.756422+00	2024-01-01 00:00:00.756422+00	2024-01-01 00:10:30.756422+00	2024-01-01 00:00:00.758835+00	2024-01-03 00:00:00.758835+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc9b96d11558d4d66542d199385bc6436	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	recipe-form	\\xd6a1f806fa6b21c0ee521af09bef97f42f8304b3dfda6cafff4ba0bd66bec2d8	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31397d	\N	\N
c96f6806-a1ed-8385-bfa3-5001610efd44	20	2024-01-01 00:00:00.760353+00	2024-01-01 00:00:00.760353+00	2024-01-01 00:10:30.760353+00	2024-01-01 00:00:00.762867+00	2024-01-03 00:00:00.762867+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x808370ca73de69a6f74483a3c55b324b	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	quoted,"key"	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a225c2271756f7465642c5c5c5c226b65795c5c5c225c22222c2273636f7065223a226163632d31222c2273657269616c223a32307d	\N	\N
6b35e308-75f2-86fd-8d9d-ed42ed651859	21	2024-01-01 00:00:00.76445+00	2024-01-01 00:00:00.76445+00	2024-01-01 00:10:30.76445+00	2024-01-01 00:00:00.766928+00	2024-01-03 00:00:00.766928+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc20c5748bd24913b98e1c4dd30e0b664	\\x96fc8713703d2f8d7dd8e604de765ad5	default	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0c09500be867825779fc3ef8b4d0ceca34b07c7bb66d1948ee7c3452b0dc5721	v3	/composite	POST	/composite	\N	\\x31203230312073746f7265640a782d73657269616c3a32310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6d706f73697465222c2273636f7065223a226163632d31222c2273657269616c223a32317d	\N	\N
86f89f70-fcad-89c7-8569-d0c5c87ea4a5	22	2024-01-01 00:00:00.768518+00	2024-01-01 00:00:00.768518+00	2024-01-01 00:10:30.768518+00	2024-01-01 00:00:00.771118+00	2024-01-03 00:00:00.771118+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x679aef2cec0c2c36a3fec6d8e5357dc7	\\x96fc8713703d2f8d7dd8e604de765ad5	default	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x264a9a46b3fbd0766f35067f1a23441e8d01dd750c31a7f38e3546a018edcd44	v3-no-payload	/webhook	POST	/Webhook/	\N	\\x31203230312073746f7265640a782d73657269616c3a32320a7669613a312e31206f6e63656b65790a6f6e63656b65792d726571756573742d6469676573743a343039393363363339666662356631336130613265663563393363393635663130623430356632623837613337393237323338316461326462633135386466610a0a	\\x	\N	\N
1497765b-864d-8055-a793-06c64d2049c4	23	2024-01-01 00:00:00.772695+00	2024-01-01 00:00:00.772695+00	2024-01-01 00:10:30.772695+00	2024-01-01 00:00:00.775189+00	2024-01-03 00:00:00.775189+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc12a9336a8dae99046f67bb24439976b	\\x96fc8713703d2f8d7dd8e604de765ad5	default	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22617574686f72697a6174696f6e222c2273636f7065223a22222c2273657269616c223a32337d	\N	\N
405cdef4-54e9-8d74-84fb-b72b36f835b0	24	2024-01-01 00:00:00.776639+00	2024-01-01 00:00:00.776639+00	2024-01-01 00:10:30.776639+00	2024-01-01 00:00:00.779133+00	2024-01-03 00:00:00.779133+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x815c13fcb3eccf641dabc9304e451c46	\\x96fc8713703d2f8d7dd8e604de765ad5	default	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6f6b6965222c2273636f7065223a22222c2273657269616c223a32347d	\N	\N
1e16e6de-b62a-8a06-ae5f-f6f639a41c1f	25	2024-01-01 00:00:00.780812+00	2024-01-01 00:00:00.780812+00	2024-01-01 00:10:30.780812+00	2024-01-01 00:00:00.783388+00	2024-01-03 00:00:00.783388+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xffd9349bae0655031b1746f5fe5bbf4d	\\x96fc8713703d2f8d7dd8e604de765ad5	default	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365637265742d686561646572222c2273636f7065223a22222c2273657269616c223a32357d	\N	\N
d7a8aff7-554f-8854-8458-0939cdff4f0a	26	2024-01-01 00:00:01.117682+00	2024-01-01 00:00:01.117682+00	2024-01-01 00:10:31.117682+00	2024-01-01 00:00:01.122693+00	2024-01-03 00:00:01.122693+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\xae09dcac7dd96f9bfc86ff54555caf31	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	failed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12736fb29a9893f7003161ba6fd0b170cda4e9f08355a9eccb08a829b8ae7cf7beff70da06a63ba4dbf301831a5c4535cac5cafb283f2f3b000152884ea35f073dc76bc60c4234e164b4491611d1fca03fa2a1b	/orders	POST	/orders	\N	\\x3420343239207365616c65640a0a	\\x01e5299fea6bf8c1275c7922d3e7696f17bf5add1d4241fa71712f6da63b53ee88fde569466d3f7cc0da00318a0d6192098d92d8be3477580d399db6bbe2f5d043fc41f34013242e75cc504e56ad729801957efd0267e9da5578ad8bdbea334aacdfc0e797dd01c493b04c4d36d181d7708b54e7a9986e54276a7d4b056eb7ef910cb9dc98098a611a6569f3624cde2081b2cf64d3396695c279fc10fc1d73140f5ede17ed0529d03b9281aa27a0855223f5e3b107d480980f8dbd28e91bbfb13a	\N	\N
08bc744a-fff2-8102-b2eb-d951f7f32170	27	2024-01-01 00:00:01.124722+00	2024-01-01 00:00:01.124722+00	2024-01-01 00:10:31.124722+00	2024-01-01 00:00:01.129209+00	2024-01-31 00:00:01.129209+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\xf226d52c4d8882137f56313aa7e211e6	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	unknown	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1273b61e203f32d0d09f7665cccfc5ea8f3eb014a557b809fbc3b5c08230f413cee0554b3ee8cbf521d9cc485aacb3283738f6ea279c88c016323532a1c9f89e19878029bd86100562d30193e83c0248be905d1	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
b5dfabd4-f905-80e4-b7a9-13f42f66c015	28	2024-01-01 00:00:01.13165+00	2024-01-01 00:00:01.13165+00	2024-01-01 00:10:31.13165+00	2024-01-01 00:00:01.13428+00	2024-01-03 00:00:01.13428+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfa4a0a370db9f20d37705d19f6c0e360	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	too-large	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127b940d47d79f933a046abf50e8d04a0a987a5ad57bb726f483f9d7c307fd843242348a2fd774a89ee710a8750c8aad996ba116adb14d1f791dfae8efc7197957fa34280c1d12609a6f82f621d235ccc912714	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12748dd82ae8b40a2fed29a9555a2f634bd4a705124ace661eed7bae2fc329d4cfb61fe8445d48a28ad47192461fd82505c40d605809424c71a12b9b4192cd3942338a3277188ad5fcf9a9b975835dccb5f0ded80c83ddc3ae7f776159da40bc32a962ade394bac59ca584b4913cca20273f6418ac8dd0a860314a1eb8c5fefb1e28ccd1a7aa1aa9c097473a5	\N	\N
91f47bf5-760b-8759-9bab-ea2f10b0fa9e	29	2024-01-01 00:00:01.135974+00	2024-01-01 00:00:01.135974+00	2024-01-01 00:10:31.135974+00	2024-01-01 00:00:01.138519+00	2024-01-03 00:00:01.138519+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x1d166af83e7f79b10adf5a598b2e4ba3	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127164075be9b3e55d93e374c3f04317b75cae49a216ad0943dc46cfe280e4dd6e9f04a26d19a235ce8d7d80ac4af66cc55ec5ca480666d267451e924a854890c47f27a88f0efdc0df6e5544c4e263d3af1d3d8	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f02d2ac2d82dab4518f0a93d7f4b9f6548ca334d724b68af138ee6e87fe828dfbe40b69751ace06d8c4f938a06e8cb0858c86f4075e9bede374394cd35b1a8173966c37d02778b189a7523ac2e78363f2769ef22182e40f9554ed218329b4c1c899f88fa4b24ddd6a03f2862023540f025a852a499db0861e99a3be2c8ad40c69046cbb30c5ba369d8daf6767227d66f81a0bf29b69de9a440acb90bf6f129845c4bb9e24d774edc4e6e0fd959e6d3cebc4637cb731a	\N	\N
066acb87-45f3-80a6-b98f-27897e57e08a	30	2024-01-01 00:00:01.140101+00	2024-01-01 00:00:01.140101+00	2024-01-01 00:10:31.140101+00	2024-01-01 00:00:01.142982+00	2024-01-03 00:00:01.142982+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\xda6e6bfc1963ffeb2d10971a6160a261	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	server-error	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1279a145f1739016ffb23980eec7c1df120b84d5c6923089ff4b4177b687a06befc3e97bd179deaee65d85764dd10f474252501ebe013d2404d996f0faff11855fd4ded427fe297c191ca322ebcf98b2b68a99e	/orders	POST	/orders	\N	\\x3420353030207365616c65640a0a	\\x01e5299fea6bf8c1273b1405aadcea260b75ee45fcd46e1436eef0b7f05a588029b1e18e267205c36deede653401de9775f3cd69f66230abebe482237ba1eba3bbebcbb1fbdfeaaad81de3caf0c81bf248ccee07c1c103e9b99c382a0441973792673e8207e802278d125b5e37c986f5375069fcd254cb02adbdf10ade63e5dab088c2d89b0015be1bb28e938f75fde2ee5de58dd9de0e5784d539398f0d502ab3017f93f0bfe5b600fc1b8c7ed4e249205a8b1d1bdecd8bdff3a2a032b6d448a4b56784a2fd08	\N	\N
9e455e45-c860-8e44-86a5-b0c27a15a3ad	31	2024-01-01 00:00:01.14501+00	2024-01-01 00:00:01.14501+00	2024-01-01 00:10:31.14501+00	2024-01-01 00:00:01.147834+00	2024-01-03 00:00:01.147834+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x75d8391e1753e36599f70cb63e5b55f5	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	binary	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1273d1427d375eeb212dbee8ef09d9cbb148610710d4bba79ae235c13b257cf8c82a43dbca5fe7227e6ceee824f76f011675ec4e1b2be47cad4b4360ad1b31a316824a4293dfda84ab10a68c7d7ec5cba9ebafa	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127bbc08a761fc7092f47630c7ff1c1e178ad680bf5143e415c41406da9360a1a3feef76dbbe539b8f4a7f7bbf82605f8a80acdfc67686c292aea0ed9169f90cc8ea83de7d869cf18823118d1b045e5c5d37a679a8eb90c16c29335a65324e59f750d6eba647239c619738c5dca2c21b290d2d291a4f3289b85925ccbf1fb4cc1cd60536e5defce8f891199878fbbed62d09fac5a08a248a7b0b738c626c77248aeeb878eef1e0fbd0cc1cb6c262abdc112ba9f1a3b061e5db29b041db80e42d868eddff59e8a9bd42329fd417cf30c688a7ab92743e9a94ee583989811e467eb45c62dda596ddb01bff57c1ba68f8ac565e4260b1b4aec4f3953299b82e76b8479e222e8a8c7749e7e25e3581bbac29537c2854461c62adbffc8053f8a9f482415deed314c94c30c44029eed2ba11f2ba040688ac167c579eef31c36eec6b14d4aa40c63b8a0ab8cea5fd7262fe1dc0554407c9a11ee75c7584af287a71a26bdc031d75d826924e962e4304f2871482e06670e30f9ad1fbb7c07ff9b371c2419cff7e909b4508be1510f1bc0049e854c7b0a001fd15f4792671efdbc4ee1a73c3568c703cce58c1fd112dbfeab6422c7a464462a	\N	\N
de9d186b-a74c-8e9a-87c1-0c1f7be30259	32	2024-01-01 00:00:01.149598+00	2024-01-01 00:00:01.149598+00	2024-01-01 00:10:31.149598+00	2024-01-01 00:00:01.152351+00	2024-01-03 00:00:01.152351+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xaeb1969b5c890f229f8f1ac9a1506b54	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	empty	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127eeebf2057445488bb238b224a1e9a5a97277665314583571cee84ca54c66af98186eb97aedcc61f335f465482eef55a5851fc4245bfd5704492491203d0f1802baaf6fe307e542fcb64e26707b7074ad57eb	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12796b03584679c9c8f7be178af47baffc00388b7444065e716c05df8cabd943d8ee0798e00aebd4d30b51b4f8cd4e3a23a403f151aed212436ac32c5760938826689b08b5237260bb422bce0fdc3860ae1a1506e76979f3015d88665bd291a15596c	\N	\N
c67ce43d-117e-8c70-8844-db15a81e76c0	33	2024-01-01 00:00:01.154361+00	2024-01-01 00:00:01.154361+00	2024-01-01 00:10:31.154361+00	2024-01-01 00:00:01.156877+00	2024-01-03 00:00:01.156877+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\x8fc6fe6077a0f70fc17998248c1c4330	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	no-content	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12766296d0e0b79b1befed1918711c242576f924718c5559aa6ada56fadfe361337ea5fd3024c256ab28fcc1101653e56a8bf6c3eebc3f89c8adbdcc3d2757d89624ae94282e61c1f8f4bf43376531751206bbb	/orders	POST	/orders	\N	\\x3420323034207365616c65640a0a	\\x01e5299fea6bf8c127dd537a8529fe22d6e09d4651b565e0479a8f5277f2ed0a06fefc804558f10c7cbfc3b63717ceed70fd8546241265417e3a58b881eebe4a417fa492587dd38ca8c09e27bce8eb11f298eeb009ffd1bbf9d7b3cdd412409bba8d3af6bfdc4cf0ff8b	\N	\N
568526bd-7da4-877d-8881-183b3ebe276d	34	2024-01-01 00:00:01.158392+00	2024-01-01 00:00:01.158392+00	2024-01-01 00:10:31.158392+00	2024-01-01 00:00:01.161065+00	2024-01-03 00:00:01.161065+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x88e815b31b05a05325e760e24f8b2ebe	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	repeated-headers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127354083309aee31dee66633a8d72975ef2dfb10e6530ceee4e4414c6db583230cef2af3e9d244b2f1bedf60a706d599d091019bb9fe54f73ae30abdc495f44046a246b26328de410a4e7e94ef2812eda33204	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127e7ad36ee9244921eaf8e9b6b97aed1d7defc368e44d69077d38e4081a1cd98702525c2c049ed6ffb51808b403627238cd8ce3421883000379180e16837742dfb25eb4b8ee5ca7cdfcb003b8d5383081e0cf80c27a4dc72d899b968ba81158a01e1e399b54ed2e54fb47be978554071a47811516a3721440fb029b56e7eefe7cbf47b7bff3d420ec9f98f542431e366b90225cdd8392cacb0f82bcb6e4ce5f4ddee554e20c5383bf2667d7ea701ba85cc0b1670f332268ce90f1585cf53fc1c2ca9eb5bd20fe3fbda8761fd8784b95d07fc4b6158bdd0c466ba042e470329ac3b246d1aea549ba73359	\N	\N
325c14f7-1f12-84d6-aa0b-d6e7631dad04	35	2024-01-01 00:00:01.16265+00	2024-01-01 00:00:01.16265+00	2024-01-01 00:10:31.16265+00	2024-01-01 00:00:01.164428+00	2024-01-03 00:00:01.164428+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa802e185053521029655854560e74c71	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	trailers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127ca3e4b5d897e36953d49df0f621f28b1b7b0892a09cd56cb6c5bc389999df356def624da812c3e07ffabe71d5f9ddca1539ce40fea7a66edeb6d48221b0d8e340fbfda168e1b7f29e1219ec65e760eccda3d	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278e81fdd44c5a57f5dc7010263c56677457feca0bc58f9c4495b51e2931c9f5dd031a6c8862a137760eea117045cde904e647da7686719dfe70f05abd96284076e35dfdb8d75c812808e667374b56cd26a60f006ce49e32a7059637a1ab5aeba14c1a964d56499238e5ae156ab8d307b36edd3d8e3df8aaebdbd621418cc2ee6472310679b4c4165ff2d64ac657a4b9cf3a753ddb9390bc47150ff46d645aa2d110592c65afd9b9f40f44ca92b47e7a056daeb17452290e4839fbc1d89ec4285758524362e4379a728106	\N	\N
3778ec08-95cc-8c2f-99bb-91a2246cfbd1	36	2024-01-01 00:00:01.166268+00	2024-01-01 00:00:01.166268+00	2024-01-01 00:10:31.166268+00	2024-01-01 00:00:01.169077+00	2024-01-03 00:00:01.169077+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x90a4594630ef8a206e94637e27707f5b	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	traced	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e68eeee61938a1815e1a0686d29b5a15a2f611f1dfd0b6cc8ea85ca739c031ddf47c9b5dc8df9ff3e7f77238a59dcd3e24062cbbca5115dc2786dd0da185a2586186dee1f75e98cd7efd38ac5fbb7179822f	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1274083f87694c285f05d1a5e87c0b6612717f8e0d980eda70c4ce01296056ba3c4b2df5a421105bf60771f7ecfa561e15261e67d1058d27960089023b203a42587895893b4426b1bd262af21147eb7b9d8596b26e60064963d0ccb6f40739750333a1f7308d39e56701fd9a3e919302648768afc4073f7ca3ae863aad302e2a5a40e7dfa936826763eb055c4e2011af0479ea516017050ae64bba5f3ce41e8ddb76fe38ce0f16a5910cb5eea45755afecd1215dac9862ee1b4358b58ac176e213854b4ddf6b1c2791140be6683ef9cb772c44ab4b9db3f13efb23a69456e5267203c8bd6efba42d16acdf024e165	\N	\N
80e756c7-3495-896a-9253-d663b76e64c4	37	2024-01-01 00:00:01.170989+00	2024-01-01 00:00:01.170989+00	2024-01-01 00:10:31.170989+00	2024-01-01 00:00:01.173728+00	2024-01-03 00:00:01.173728+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x04c13a1c67931af087fd1bdf41ca2724	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	compressed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c971b10235f69c931562bc234f96846214ff662ae584ab1e9bd664ddfa78e758d63558277de9fa0747507aed601e08b1c7256312b67517d5fad1c1211058bde2606a07f0ca0f864b2d57bca924763d4fd2d5	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127494bf123896afe35299c40a9c605f5dd5c51735db69188cd63b471703541640b4efaeb396b9caf59678ae75a50d31e8ed7202ad92597fd490f57650be3d099d8db26309e47d1ad2a0444e23a7c48edbd8811e56fe11920a81a6264c55cd8f18c9374777caf43ceff62c93efcd48863eaafc04d840dbfa4e91bb2d36055d6ba605cefa1d9b4c9e55931fd99cba36138c0ad3c0e485d176fb48603212d8ccf4a1a58f87319239eabe2d64f28d032e924c9d8c4493aa8745ff361a20ba303191ce5cac997837cca6597ff1e97898e64d5f9ecab51ca186e5bbab7110593e025ea3d8a60eb8c645cb6b9b1bb2a375a470cd7817b2f782ed6e1c929294038fc32	\N	\N
4b941da2-52be-80e9-a0ce-6d1758317ba1	38	2024-01-01 00:00:01.175378+00	2024-01-01 00:00:01.175378+00	2024-01-01 00:10:31.175378+00	2024-01-01 00:00:01.178072+00	2024-01-03 00:00:01.178072+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xbf08c6d69f775442ae2589e6620e5dca	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	query	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127892e07ad4ffdb110ec0e528d147a7af4d7d52ef0da87da9957df35e0d54bf2ddae1b6441a61217a6a4e6861b74e6a77cde2cc0b75e57aef6cee71d5cd2577d31fe552602701dc9af843c37c36820efb6bb24	/orders	POST	/Orders/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1273ab7bbeb645a27c9f0b2e26c30adde96a2b390ddc64eb5f2a8d5d586215e63db66eb347ff7913a92f4208264a4e5319ae919156a5009ef7b1bb923d684ceb9a8cc53324e23ed573466eb777abe2b9960ef7cb318d737afbb0e5b6b2c65f5bd7cd9740fad5a9c3de89ca85b6ca0402c19a2e0f4a435e99a937d560d07d5273752a5cc8e2addacb27575b99b350d2bf180618ab6f5a371d9cc8d4e9bad6761af732504a88dd6e49ab9edbf76016f72d6cb72f1e7f19e699404b9	\N	\N
c711e0af-ba27-8cfb-a477-dc06dad4b287	39	2024-01-01 00:00:01.179698+00	2024-01-01 00:00:01.179698+00	2024-01-01 00:10:31.179698+00	2024-01-01 00:00:01.182436+00	2024-01-03 00:00:01.182436+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb6c08e90d3cf9f4b23f4d10c59796aff	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12769a46d9eb6cf11b685cf49658129b1e58970a80ecd0fa698ec459131ab56a735915b8c0196ad917a05046498157e5ba6ee7f8800a9460d919df3fbd8cc55f0757e5180c2690a6795dd5c18d12251d381f371	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d2ea32d05f770ae1603760ef731cb61f76f6f5eacc253d635cbb7c543a6e15e86f6e577425319c39c89ef446c8de1769f3bd72c0fc1ae0e388be890237eed217f6638d7a162829dbf871d4390c624c20d7ec9f98184bf55eb15586545f36519546fc01993f610f0470055b257d81b04ad7d5e3d6ed2502aa8e78c12b846622cd52497f1ec2eb0684810105905454d56da4cfbc6485f43157fea436ddc8e96996cdda9bf06400d77ef93e502fc047e5b5124aec82d770586c	\N	\N
8812a293-f421-8c65-99d3-1ad05b848c0f	40	2024-01-01 00:00:01.18429+00	2024-01-01 00:00:01.18429+00	2024-01-01 00:10:31.18429+00	2024-01-01 00:00:01.187555+00	2024-01-03 00:00:01.187555+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x198b1dd78cf062420db1c0c0af845b76	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	multipart	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127cbf740e52494499e99becffcba37577ec565259fbb484fa5b492fbb599f4aaf21cec2ed8e5add5773d5e7adeca8f28841d45068f2419de7568e52741cd8ad126bce6cd7fe1d5ae57d584dfbf70d02967bd05	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1274325d8577a3a8eaf0639e69db4fa18404ce45e372e5d9e6cca4c03113e38102f29aed6c93347b5be7ce1a55090d5d25ca2bddd58c75a43f644a216dd069ed0f2d5b5fd1cf186fbd68ce457085bbfd2d7d0f0767ce20ef1e523be0172e4771dabeebcc2c019652308a9870c46395f29c5c319009db37ca0ad08ab29fc459fa583e257bb71d7244f1848a1e1a7ac265cbe13c08882e453f6b0fddca8ca7728dd19e89967a3ecb9cd1f46eaf13c19020a6121b1360cad1d9c304bfd0f8206	\N	\N
1e2aec87-9564-850a-904d-fb4cf91da49a	41	2024-01-01 00:00:01.189325+00	2024-01-01 00:00:01.189325+00	2024-01-01 00:10:31.189325+00	2024-01-01 00:00:01.191963+00	2024-01-03 00:00:01.191963+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2a24d4899d46fa4ff894bdd84159d379	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	invalid-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127be1f2d33f096959ea25eb245b148891cfc8e59327829157cb646c46125b4d42f0d9b98f1f36ef8686f2271d823ff7e628c6f1c63394b02b7f249c16dc029ea9238310677bbdc5dd23e02a5eb1355347098a5	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278ebe94c5465f2bef61c8d6de238babd584b6290a4d2a3b7fd523cb605e1a491171db83cc7937253fe3a1a2a5fe5c037a50334aa68a444704cab1c6395a51078555fb0e14726032c5cdb0531019e99da9c7e163c7d5f3194437a69343a838a78d4fec5ee8f9733751365014d5019f51f400fd8df9e294dbe58b4a434b2d96bdfb109157833e77c4090d7ea684495892446ae5368b039ebc5691f6ff6a060ae47030b47bdeb09365bf5797384c409ed5f877e19fa5f418639079e642b6e558d7f9	\N	\N
12756b0c-5286-8590-bfd8-07be15e565ac	42	2024-01-01 00:00:01.19358+00	2024-01-01 00:00:01.19358+00	2024-01-01 00:10:31.19358+00	2024-01-01 00:00:01.195205+00	2024-01-03 00:00:01.195205+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xdb2108a5f8c953d48b8285f6669dced8	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	method-override	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1275a8aec874e415a72e1ff7f573dcab9caf4b56bd25ea90cee9fdd75d3cb27861aa07ea0a849ea5f3d23286e659db288b814828e188e42d24231f709d468f89a26aadcf9b3e1b8a62437b4a3b3083be45f13fc	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1275e41c57cc95d5a53abcd8c20beff02ebcd559e4951d7f1501c4622b0594f9748ba3052c7dc520698205d7d872188b05cfc9f5b4bd1cb85c73278388ba5bf518a799d3803087544a9b3ba94bf1784540437b61abb01331a8603d27b46825483b75322b377951646bf52f531f5009f64c4ce3b178a93e3cc448adc2378cd30bf9b4d6839345b9ccb189259cc9b668f29cda3339c243e6bb3bbba2d1713ab8c5057d96ae75cacc37cdf4aa6c3535ba4e99c174ad8d7dcef132ae79abc910bd191a498a8c1	\N	\N
8c7bd95f-97eb-89de-a3ca-8b1c8eec7c6c	43	2024-01-01 00:00:01.196886+00	2024-01-01 00:00:01.196886+00	2024-01-01 00:10:31.196886+00	2024-01-01 00:00:01.199487+00	2024-01-03 00:00:01.199487+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc0eb6513ff7ad1ad57461874b6b7b418	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	recipe-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1276c64c7ab0ed9f9950a17511913e94698025d8f8166cf069f4b6fb9e0525ab49326aabda3f82e4fb10dce4d1a0a7e193cf5355c227ea54cc3f260e77e78f810d417f587d02a43aafe7a9c504f53edca359b495abcdefafa25b28757fb7553eb9eb5d6acdf34832b7ed60a8b08ba189aa26b41dd3086e1eb811c734c39983085e8e1457556c27ec050b07ece1821	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278a88b6bcccf0c03f119e1f3db16258b5d800878d7d0a46fc08a3bf9d97ac35ff3fc73f467bf8f1dfe273901071ebf37d0c089dba47e71a9291fae52df4f2af08b0932e94f97ceed5db96a167c7c05c55baa93041b0d50c168f69b96a147a23c18a2e6ba239b8dd1024a840743a3646b253354b3062bde7a09256c254fc6261dcae7baab8191d09304f21bffd66a7f27aaf91c6ac885707dd962afcace26cbce082bba14e37d54b9ad2529c361c7f79d1a52dd173a33f05a153b46027773e88	\N	\N
b74ea7e3-5462-8f58-a4f8-c7db1ee843a2	44	2024-01-01 00:00:01.20108+00	2024-01-01 00:00:01.20108+00	2024-01-01 00:10:31.20108+00	2024-01-01 00:00:01.203721+00	2024-01-03 00:00:01.203721+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8ae57fcc8f619e1edc12acbef5dc003f	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	recipe-form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12717dcdc540fbd8f392a228a93707c779561a278296b44545c63c9396e6038fbeb99d7cfdbade6817a87ce68724fdd3c8e491f6c1b90ea03021e410e857f5cd135b77448195ceca7e2f7c503a794915a0e48bba5d8f5b66575fa5e1dc231226208890c9c413dbbdbbb199dcfdf56f5da12c56df587ada2fd88d2be87f13b960f223248b816daea9520bd1e7b0633	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12734f57b000fbb6892c172bade2cf249b6029c0eb88670f67f6f5308d4d32024f437b8e04b5f481346ab3443c3f840023a35a7a0acfdfcd85062440c1cd1daf44f4737bbb36697d39598dd4d135368955ff1d0fcbd0911a9d73b73d83390424a2389169ff031a2cabdfc577ce376e7b9ff4e1c37aab78285cce6e60eb39908d1c6128ea0eee90560aa2c5318efeb1fac1fac3c04f5e2c34aa7f2b102c1e2f3b7f677fc766f41e76131a77b04d565d6cf43d74ad1e0903c15b5223592793c8465	\N	\N
84c9bbbf-51bf-81dd-b7d7-0d967010b77e	45	2024-01-01 00:00:01.205299+00	2024-01-01 00:00:01.205299+00	2024-01-01 00:10:31.205299+00	2024-01-01 00:00:01.207881+00	2024-01-03 00:00:01.207881+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5fecd0b0ee5797598909779df0c884fe	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	quoted,"key"	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1276966fbde764b205b5922a3cf7c3c9d8b6d656900834f74c8526c9874f9d4edfd653288a0ab091ae4c2bf0c104e2452a919ebc3d807308a96d14b8bdf9bfe4eddd0e71d6d22332452ac0867595404cea41122	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127cf30ed84861735bf1602f9bc6ca2fb115f37fd2c573513b94198d2957f182e6b7900027907fb21574ba677fc7257f60941fe0103882e32598b73d82148542a30e23d724a9074fd680b7027ac0c1ad0f51906c5710990005beb734c25adc42ee5c4808d8d516d76714a9596e0eea37e86ad0ecd2dcc5168789d095926e2092493bbb05ae5b9a6b675ac8a9a1b232666f235e582b85d8ecabb25dfaac1761e36561a3002a306ad7525efb68f86b3ec4b47188bb7579c30b4dc7c56e7627d4af62d8a59c52df9db10afd3b2	\N	\N
3f469ca2-9e0f-8f2a-9593-cdac1b6ef8fb	46	2024-01-01 00:00:01.20952+00	2024-01-01 00:00:01.20952+00	2024-01-01 00:10:31.20952+00	2024-01-01 00:00:01.21216+00	2024-01-03 00:00:01.21216+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5f27ec32341e56249f98b8c2b2e016f5	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1277cfc9c57cc4a581a3dc20612816cca5bb2f0a85a636b59f12b6b4b53fe2f76ec83a6a51dac0c3989e84c91ba6a2b2d1f67fbc911ed45a6675fea72c2530c006ff51ba12caa248ca0631d843c95cc87a35161	/composite	POST	/composite	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1276937d9618d15cfc033ad8937231aedc83a249ddc5727a1469499dad99086c0ede4ae7e803b9f339b966cb1ada48083dc054131192d97c8f2b33946bfd5fb7dfe98937855fa45facad866887de09b0089d7a4da1abbd336a689f56bc9e3bf4f4a8ba520da45590ca043e32106cd6254645916c51b3f7520c0f710e88ea7d1cc9408e9d15971851d62240ef78295feabbf3bc0d19860e3e29c876f4d3c4dd178d0ba0a9f1350b227c4d2667db91a130b0cb8abf92f068e4c1f8eb757d9b4	\N	\N
bb706bca-c217-81fe-b6be-78ded006a023	47	2024-01-01 00:00:01.214031+00	2024-01-01 00:00:01.214031+00	2024-01-01 00:10:31.214031+00	2024-01-01 00:00:01.216674+00	2024-01-03 00:00:01.216674+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2e29f713906f15dc09f2e85c9e65c754	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127ecd111148f20c824e5f92ab8e8b464b32d34a57c6e0fbe88f9ad91cdd5a2525a0c7fb5a8fb14cb48b745be44eed73f8ea74b1b1dcd1fa42b2bd611f0319c63986eeae1e1c8246b7a7b4c5a417966baa646c2cbfa467bcb67e8e9512b99	/webhook	POST	/Webhook/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f260169fbc53116457e8995c8c081938c55f8b3313e4df15445dce322ff63404efd895ac893125625a112245e474162cf94c679f999fe4792afb36998b254c7c28b67838c1546d12334fa1d38225a19cda2408cd789d8e65b323d6072c37f45ce446c1bd72a202b44a77508503bbd254c5af61b1c4b6b57e8d3aa6e71ed1c2d27408cd1235b88f81e3bbcc6f7ef7da0af6aba77ee1c7f546f6868bb09f1a69daa95b7612e0baaab926706617a667ed4dec223c3a94f32053d9ac	\N	\N
0a5d143a-02a9-8b5b-88cd-161f531775b4	48	2024-01-01 00:00:01.218257+00	2024-01-01 00:00:01.218257+00	2024-01-01 00:10:31.218257+00	2024-01-01 00:00:01.22094+00	2024-01-03 00:00:01.22094+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x1caef01c351514ed4163c5820f2bfb5f	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127ae483924b15de9b3549ad58e781cb1319031c502a6bdac1d815cf86e39d68bf66deb8ab0a574e46cd3e9e4c88bcb00ccddd20f8940baaf43e2ad90948d7610e441f2324bebfdb00c62bb0e5813ace24322a2	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f2146112e3d2b00d2353380106192bc01bd96b1c42c65474baf122ac19ee500004405cf00d8adadde192528178623e22622047287f0517474d8c570b3dfbc7368d7edd12ad0f1414f1c8699120a37171f9733aa759be68deabe71c39bd03fce1799fc075c5090552ef198fcd34cd07ec052f4993a146ecb300f2692cca1e914ce962c6fc1c80a59112e4d486c21db6565cee9e646b1fe9ea8c933f8791d12e8bea8b6d6c897d42176b30eb7b529eaa9cf1f9cb4847ca44e25ff123c8	\N	\N
a36eaf54-85af-89c4-b623-19b9d21ff4fe	49	2024-01-01 00:00:01.222554+00	2024-01-01 00:00:01.222554+00	2024-01-01 00:10:31.222554+00	2024-01-01 00:00:01.225066+00	2024-01-03 00:00:01.225066+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x449a8ca5f85fbd9f4a6824c48f6176a3	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f77e96a705683b9767fb9004d03013051bfac39559b42b8d08eac7cc5dc25f5ed63c8958fad6eea2d8bc692ae5d6c1a769f83a81e039a7b3a05a9b107bcafad2189ccb7927d56c57a653544579d55b8638b2	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d9741eb38533990b8ffa0ac662b2516458972b52457a7fc927f43f59f4f12f1fd0573bf868d6677c5f64b471055dbb6fba8b3f30a79157ec17973873c28324608865eac932ec3e6c5b573556388fb285c3edf4b38948bad4931096e11fa356d9a29e034a9e6715d96e828758e52cc5cd3f0b616611b04b48f404fd12adb54425f896ab968ff7983ccf8627e63016a389895c07cb2ddb5c4f7f2f1d93bd909aca475479790cd713eab743445304402e286ac2cee5fd	\N	\N
516e798e-ce91-84bd-a2d9-f01973999c79	50	2024-01-01 00:00:01.226643+00	2024-01-01 00:00:01.226643+00	2024-01-01 00:10:31.226643+00	2024-01-01 00:00:01.229196+00	2024-01-03 00:00:01.229196+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2f295384ee98d183ef776349973fc795	\\x000131bb32f0cd1f13a631f32de97ddf	encrypted	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12788c6894628f0e232a05f837cee6dad448f7f018a002887723f8e11fc3795a650d1b7a19859b80045bf70d26fe39d0899f3671054d0fa7c9538b9798076c039ae5db2022dee1af4c248af76ecb994d538f4c2	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12771e2a39d347fdba17d2290c4f7b45c77dc9ea4d13f896115d5a28f7ee5dbc95b5b3774e59bb414f463d5cdb415a8219cbfd8815d72712cc288327fce9df0d1f5aa448397fe9dbf28cec92845ac6adfd3fd16655915bb34f1f8c0fe1cec8afa9bdd78496c89db6478caa375d1b750611279f048212fa249f4ea4db433bacc1688c883782faf77df37cede104ef6c5c065bed029b46ab85f93a7c83805666684178d55465b489ffeb81ff5bbccaa8204b35656863b41f76c198e7fdba1	\N	\N
697a878d-893a-82b0-8c69-30d7e267bef7	51	2024-01-01 00:00:01.254452+00	2024-01-01 00:00:01.254452+00	2024-01-01 00:00:01.254452+00	2024-01-01 00:00:01.257822+00	2024-01-03 00:00:02.254452+00	0	172800000000	2592000000000	\N	1	201	t	completed	\\x11210fecc86b474d87bfc9bea0e5f49f	\\x00000000000000000000000000000000	default	sql	acc-1	sql-interface	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\\x31203230312073746f7265640a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e0a0a	\\x6f72646572	\N	\N
13e535f5-1c1b-8e34-9222-ca5e996d6e67	52	2024-01-01 00:00:01.266965+00	2024-01-01 00:00:01.266965+00	2024-01-01 00:05:01.266965+00	\N	\N	300000000	172800000000	2592000000000	\N	1	\N	f	processing	\\x0656e26f019e424aafd58bfeb3c9a34c	\\x00000000000000000000000000000000	default	sql	acc-1	leased	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\N	\N	\N	\N
\.


--
-- Data for Name: idempotency_nodes; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_nodes (owner, alive_until) FROM stdin;
\\x000131bb32f0cd1f13a631f32de97ddf	-infinity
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

\unrestrict mNIBp3Hh4DmrzxBwz0nKqDdThr0oR9XQIhid2tVHKS7WQPIazJFNn9YqXEDChnQ

