--
-- PostgreSQL database dump
--

\restrict bCNqY2i0iuygIb82nuX9XDe6QsFbRyPyfwKlHwWrLaUbpnfjn9ZlyUQjdts1eBS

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
    -- The call that makes the claim may still be on its way.
    INSERT INTO oncekey.idempotency_abandoned VALUES (operation_id, token, finished + interval '1 day') ON CONFLICT DO NOTHING;
    DELETE FROM oncekey.idempotency_abandoned AS a WHERE a.ctid = ANY (ARRAY(
        SELECT expired.ctid FROM oncekey.idempotency_abandoned AS expired WHERE expired.expires_at <= finished
        ORDER BY expired.expires_at LIMIT 100 FOR UPDATE SKIP LOCKED));
    -- A sweep may have marked the claim as unknown. In a first attempt, nothing else can have run.
    DELETE FROM oncekey.idempotency_keys AS k
    WHERE k.id = operation_id AND k.scope_source = 'sql' AND k.token = uuid_send(token)
        AND (k.state = 'processing' AND k.cause IS NULL OR k.state = 'unknown' AND k.attempts = 1 AND k.cause = 'owner lost');
    -- A resumed operation becomes unknown again, and the claim does not count as an attempt. The new token ends it.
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
    -- These are the checks of `claim` that keep a record readable. The table refuses nulls.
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
        -- This error commits together with the caller's writes, so no operator may resolve it as failed.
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
    -- A random token matches no record, but the other arguments are still checked.
    RETURN oncekey._complete_raw(operation_id, coalesce(current_token, gen_random_uuid()), status, header_lines, body);
END
$$;


ALTER FUNCTION oncekey._complete_any_attempt(operation_id uuid, first_token uuid, status integer, header_lines text, body bytea) OWNER TO postgres;

--
-- Name: _complete_attempt(text, integer, bytea, bytea); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._complete_attempt(claim text, status integer, head bytea, body bytea) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
    id uuid := left(claim, 32)::uuid;
    finished timestamptz := clock_timestamp();
BEGIN
    -- The row lock orders this update and a gateway's write that ends the attempt.
    UPDATE oncekey.idempotency_keys AS k
    SET state = 'completed', completed_at = finished, cause = NULL,
        expires_at = finished + k.ttl_micros * interval '1 microsecond',
        response_status = status, response_head = head, response_body = body
    WHERE k.id = id AND k.transactional AND k.state = 'processing'
        AND sha256(k.token || convert_to(left(claim, -64), 'UTF8')) = decode(right(claim, 64), 'hex');
    RETURN FOUND AND oncekey._limit_idle_time(interval '30 seconds') AND oncekey._commit_durably();
END
$$;


ALTER FUNCTION oncekey._complete_attempt(claim text, status integer, head bytea, body bytea) OWNER TO postgres;

--
-- Name: _complete_for_gateway(text, integer, jsonb, bytea); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._complete_for_gateway(claim text, status integer, headers jsonb, body bytea) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
#variable_conflict use_variable
DECLARE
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
    RETURN oncekey._complete_attempt(claim, status, oncekey._encode_head(status, header_lines, body), body);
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
        -- `_insert_claim` has set the state, and an expiry that is usually late enough. `IS TRUE` keeps the
        -- planner from scanning the index of expiries, which looks as cheap while the table is empty.
        UPDATE oncekey.idempotency_keys AS k
        SET completed_at = finished, expires_at = greatest(k.expires_at, finished + k.ttl_micros * interval '1 microsecond'),
            response_status = status, response_head = oncekey._encode_head(status, header_lines, body), response_body = body
        WHERE k.id = operation_id AND (k.expires_at IS NOT NULL AND k.completed_at IS NULL) IS TRUE;
    ELSE
        -- A claim with a lease can be completed late, as long as it has not been replaced, because that tells
        -- what really happened. A resumable operation can safely run again, so an operator's `failed` stands.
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
        -- The gateway omits the same headers from the responses that it records.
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
    -- The insert would wait for another transaction's insert. This lock detects one without waiting.
    IF NOT pg_try_advisory_xact_lock(uuid_hash_extended(id, 0)) THEN
        RETURN false;
    ELSIF lease IS NULL THEN
        -- The margin is for the work. If that takes longer, `_complete_raw` moves the expiry.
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
    -- Without the limit, a frozen client would hold the key for as long as its connection lasts. The second
    -- lock blocks nobody. It tells `_stats`, which cannot see the row, when the claim was made.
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
    -- Only an insert notices a row that the snapshot does not show.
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
    -- The transaction that held the lock may have committed after the first read, so read again.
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
    -- Each field follows its length in 8 bytes. An array's binary form gives each element a length in 4
    -- bytes, so an empty one supplies the other 4. The label replaces the array's header of 20 bytes.
    hash bytea := sha256(overlay(array_send(ARRAY[
        '', convert_to(namespace, 'UTF8'), '', 'sql', '', convert_to(scope, 'UTF8'), '', convert_to(key, 'UTF8')
    ]) PLACING 'oncekey/operation/v1' FROM 1));
BEGIN
    -- Set the version to 8 and the variant to that of RFC 9562.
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
    -- Claims come first. A sweep between the two statements then cannot move a record out of sight.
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
    -- Either outcome replaces this version of the row.
    PERFORM FROM oncekey.idempotency_keys AS k WHERE k.ctid = NEW.ctid;
    IF FOUND THEN
        RAISE invalid_transaction_termination
            USING MESSAGE = 'oncekey: a transaction that holds a claim cannot commit until it has called oncekey.complete or oncekey.release',
            HINT = 'Call oncekey.claim in an explicit transaction, and commit once, after oncekey.complete. '
                'On a transactional route, remove the commit from the handler, or make the route at-most-once.';
    END IF;
    RETURN NULL;
END
$$;


ALTER FUNCTION oncekey._require_outcome() OWNER TO postgres;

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
        -- The caller never learned that its claim was committed. The standbys may not have it yet.
        PERFORM oncekey.confirm();
    ELSIF found_result <> 'unknown' THEN
        RETURN;
    ELSIF existing.first_token IS NULL -- The first attempt never promised that its work is safe to repeat.
        OR existing.created_at + retry_window <= started
        OR existing.token = uuid_send(token) -- This call was delayed, and its attempt is over.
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
    -- Claims with a lease are in the table. One whose lease has passed is unknown, even before a sweep.
    SELECT open_claims + count(*) FILTER (WHERE k.deadline > checked), count(*) FILTER (WHERE oncekey._needs_attention(k, checked)),
        greatest(oldest_claim_age_seconds, date_part('epoch', checked - min(k.started_at) FILTER (WHERE k.deadline > checked)))
    INTO open_claims, unknown_records, oldest_claim_age_seconds
    FROM oncekey.idempotency_keys AS k
    WHERE k.state = 'processing' AND k.expires_at IS NULL AND k.namespace = namespace AND k.scope_source = 'sql';
    -- `IS TRUE` keeps the planner on the index of unknown records.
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
    -- An operation that is still open can complete now, and then expires one `ttl` later.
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

    -- If the insert fails, the record may have been committed after the first read, so read it again.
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
            -- The snapshot may be too old to show the record. The caller's next transaction will see it.
            -- Catching an error takes a subtransaction, which is why the other branch does without.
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
        -- `_insert_claim` leaves this out, so that other claims do not pay for it. The operation inherits nothing
        -- from a failed record, whose age would shorten its retry window.
        first_token := token;
        UPDATE oncekey.idempotency_keys AS k SET first_token = token, created_at = k.started_at, attempts = 1
        WHERE k.id = operation_id;
    ELSIF result = 'in_progress' AND oncekey._is_leased(existing, checked) THEN
        IF lease IS NOT NULL AND existing.token = uuid_send(token) THEN
            -- The caller never learned that its claim was committed. The standbys may not have it yet.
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
        NULL; -- The other checks concern a gateway's claim.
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
    -- Only a commit with a write waits. This one is a lease that has expired, which the next line removes.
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
    -- Copied records have negative numbers.
    first_no bigint := coalesce(after + 1, -9223372036854775807);
BEGIN
    IF namespace IS NULL THEN
        PERFORM oncekey._reject('namespace', 'the name of a namespace');
    ELSIF (max_rows >= 1) IS NOT TRUE THEN
        PERFORM oncekey._reject('max_rows', 'at least 1');
    ELSIF include_errors IS NULL THEN
        PERFORM oncekey._reject('include_errors', 'true or false');
    END IF;
    -- Each branch has its own index. The second finds the passed leases that no sweep has marked. The third reads all
    -- finished records, because an index of errors would slow down every request.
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

    -- If another transaction changes the record first, the conditions are checked again, or the statement fails.
    -- `failed` keeps the token, so that a late success can still prevent a second execution.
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
        -- The error undoes the update.
        PERFORM oncekey._reject('outcome', 'completed, since the application committed this response in its own '
            'transaction and a retry would repeat those writes; give a 4xx if you have undone them');
    END IF;
    -- This is the form of `AuditEntry::encode`. Its time equals the record's, which lets an operator correct it.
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
42084474-97ab-8541-b302-00487cf31b00	1	2024-01-01 00:00:01.130643+00	2024-01-01 00:00:01.130643+00	2024-01-01 00:10:31.130643+00	2024-01-01 00:00:01.142311+00	2024-01-03 00:00:01.142311+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x57679ed01eaebc68e96400453266484f	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	failed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203432392073746f7265640a782d73657269616c3a310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226661696c6564222c2273636f7065223a226163632d31222c2273657269616c223a317d	\N	\N
64796f64-4ed7-89db-9b22-c3f9ab7c787c	2	2024-01-01 00:00:01.151109+00	2024-01-01 00:00:01.151109+00	2024-01-01 00:10:31.151109+00	2024-01-01 00:00:01.161761+00	2024-01-31 00:00:01.161761+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x871414e50a5ba89fea577bfa8bb5fc4c	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	unknown	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
273fd428-81ce-87a8-9baf-339aef04309a	3	2024-01-01 00:00:01.170363+00	2024-01-01 00:00:01.170363+00	2024-01-01 00:10:31.170363+00	2024-01-01 00:00:01.177952+00	2024-01-03 00:00:01.177952+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x758b0ec8139243e58085b2bcc71e9c69	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	too-large	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x3120323031206e6f742d73746f7265640a782d73657269616c3a330a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\N	\N	\N
6feccad7-becc-884d-9633-16c83401a462	4	2024-01-01 00:00:01.186385+00	2024-01-01 00:00:01.186385+00	2024-01-01 00:10:31.186385+00	2024-01-01 00:00:01.198401+00	2024-01-03 00:00:01.198401+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7003c54da057f8d26a361ebcb4623838	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	json	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a347d	\N	\N
6c8eae25-c603-80de-bdf7-468a2a923bb0	5	2024-01-01 00:00:01.208569+00	2024-01-01 00:00:01.208569+00	2024-01-01 00:10:31.208569+00	2024-01-01 00:00:01.222082+00	2024-01-03 00:00:01.222082+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x9507b5cba3495f2c84cf97ac16c60dff	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	server-error	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203530302073746f7265640a782d73657269616c3a350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365727665722d6572726f72222c2273636f7065223a226163632d31222c2273657269616c223a357d	\N	\N
1f537646-7988-83e0-a935-80fb9643c075	6	2024-01-01 00:00:01.226016+00	2024-01-01 00:00:01.226016+00	2024-01-01 00:10:31.226016+00	2024-01-01 00:00:01.235207+00	2024-01-03 00:00:01.235207+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd616b2a468e838ae1ff1bdd16796e39a	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	binary	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a360a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\\x000000060405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c	\N	\N
b790a84f-5c4a-868f-8242-8a8b91fce074	7	2024-01-01 00:00:01.242791+00	2024-01-01 00:00:01.242791+00	2024-01-01 00:10:31.242791+00	2024-01-01 00:00:01.246067+00	2024-01-03 00:00:01.246067+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6f2308eeddebb5756929b1d19bc2f45f	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	empty	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a370a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
7b378bb9-6b20-82b3-8aa5-e94de05c085d	8	2024-01-01 00:00:01.253364+00	2024-01-01 00:00:01.253364+00	2024-01-01 00:10:31.253364+00	2024-01-01 00:00:01.261571+00	2024-01-03 00:00:01.261571+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xc978c77dc33ff8b3f7b44aa2e31a36f6	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	no-content	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230342073746f7265640a782d73657269616c3a380a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
c125ca7b-43c6-84c1-8cfb-813fe062b4d8	9	2024-01-01 00:00:01.264519+00	2024-01-01 00:00:01.264519+00	2024-01-01 00:10:31.264519+00	2024-01-01 00:00:01.271804+00	2024-01-03 00:00:01.271804+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0904279c606e49f06e71ec951db823cc	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	repeated-headers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e3b207469746c653dc3a90a782d656d7074793a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a2272657065617465642d68656164657273222c2273636f7065223a226163632d31222c2273657269616c223a397d	\N	\N
ed12a203-18a0-8375-b4ab-62110e796045	10	2024-01-01 00:00:01.278829+00	2024-01-01 00:00:01.278829+00	2024-01-01 00:10:31.278829+00	2024-01-01 00:00:01.287448+00	2024-01-03 00:00:01.287448+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x96a42b609c768b5313bd0d2b5a79e281	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	trailers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x32203230312073746f7265640a782d73657269616c3a31300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a782d636865636b73756d3a310a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261696c657273222c2273636f7065223a226163632d31222c2273657269616c223a31307d	\N	\N
c8de5694-4fbf-8226-bd30-43f634e1dc13	11	2024-01-01 00:00:01.293379+00	2024-01-01 00:00:01.293379+00	2024-01-01 00:10:31.293379+00	2024-01-01 00:00:01.299949+00	2024-01-03 00:00:01.299949+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd339004c23be47a4b0fd7ac08dde9881	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	traced	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x33203230312073746f7265642031313131313131313131313131313131313131313131313131313131313131312d386237313935326130653032333932370a782d73657269616c3a31310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261636564222c2273636f7065223a226163632d31222c2273657269616c223a31317d	\N	\N
c9fa99c0-44ab-8692-9215-5916178d7f58	12	2024-01-01 00:00:01.310305+00	2024-01-01 00:00:01.310305+00	2024-01-01 00:10:31.310305+00	2024-01-01 00:00:01.319271+00	2024-01-03 00:00:01.319271+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x62ca7aeb45593d3f86771b0515de5676	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	compressed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31320a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a636f6e74656e742d656e636f64696e673a677a69700a0a	\\x1f8b08000000000000ff15cc310e80201044d1ab6ca646b36aa59de7100b4c88858889b015e1ee2ce5bc647e417a041b61b7c2ec5718827b3f8959711a67f68b4a7677d27d4409c150fec51b2ab89406ee871eb011f5ac0d31f0bcf550000000	\N	\N
be231067-70e1-848a-a988-cb1790595043	13	2024-01-01 00:00:01.325004+00	2024-01-01 00:00:01.325004+00	2024-01-01 00:10:31.325004+00	2024-01-01 00:00:01.333044+00	2024-01-03 00:00:01.333044+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x086760829e225bd719dad8f54dec43d3	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	query	\\x7ace7dec8720f45fad43537ed9302c2835190f768f5f0f3b58152a00a59df363	v3	/orders	POST	/Orders/	\N	\\x31203230312073746f7265640a782d73657269616c3a31330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227175657279222c2273636f7065223a226163632d31222c2273657269616c223a31337d	\N	\N
f8912922-df75-8b06-828d-a91a193c9969	14	2024-01-01 00:00:01.340674+00	2024-01-01 00:00:01.340674+00	2024-01-01 00:10:31.340674+00	2024-01-01 00:00:01.345344+00	2024-01-03 00:00:01.345344+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xca998624c5840a90320dafd506c51274	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	form	\\x62bd0ba298025d96d708e4c269a72bae210284173a86c99253663e6f6e2f168c	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31347d	\N	\N
eae8e5eb-1e45-822c-b5e1-75ed797e9a7a	15	2024-01-01 00:00:01.352654+00	2024-01-01 00:00:01.352654+00	2024-01-01 00:10:31.352654+00	2024-01-01 00:00:01.356903+00	2024-01-03 00:00:01.356903+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9075944dfd72ee0b0e437e129b07e8be	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	multipart	\\x012678edc07b36257ba48e02aeed7bc8b790088938bdd4c70dd4066ef3bda3fc	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d756c746970617274222c2273636f7065223a226163632d31222c2273657269616c223a31357d	\N	\N
46224a5f-0c54-8453-a9a3-bee8b2d0f368	16	2024-01-01 00:00:01.36869+00	2024-01-01 00:00:01.36869+00	2024-01-01 00:10:31.36869+00	2024-01-01 00:00:01.37235+00	2024-01-03 00:00:01.37235+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf058081503509d70064dfd76167d6531	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	invalid-json	\\x05da7e92657eb028416645871eeb5cd561f8152470f25fe48a050d410331bef9	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31360a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22696e76616c69642d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31367d	\N	\N
4c5865a2-75f2-80b1-9b34-f4e9b1b086ef	17	2024-01-01 00:00:01.379042+00	2024-01-01 00:00:01.379042+00	2024-01-01 00:10:31.379042+00	2024-01-01 00:00:01.387664+00	2024-01-03 00:00:01.387664+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x78ef6e3ee4abe96a6838039b59794d72	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	method-override	\\xaa1df34906573f03e333b735da955a83134a230a52d251b8d8b60f76be428c8a	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d6574686f642d6f76657272696465222c2273636f7065223a226163632d31222c2273657269616c223a31377d	\N	\N
d0156199-2a5d-86a6-ac98-6a2d01eaeb54	18	2024-01-01 00:00:01.397066+00	2024-01-01 00:00:01.397066+00	2024-01-01 00:10:31.397066+00	2024-01-01 00:00:01.405693+00	2024-01-03 00:00:01.405693+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9234fbb20688b59ea1707c4918ada921	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	recipe-json	\\x9a5bbe1876a6ebb117027ee5c862ad02398d30be7151f1315ccb82ea3ba64d91	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31387d	\N	\N
243bcd39-0784-8cde-89ed-89016dc2fc12	19	2024-01-01 00:00:01.414516+00	2024-01-01 00:00:01.414516+00	2024-01-01 00:10:31.414516+00	2024-01-01 00:00:01.420653+00	2024-01-03 00:00:01.420653+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd76a4f6a204769eeffebd541ffdb8318	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	recipe-form	\\xd6a1f806fa6b21c0ee521af09bef97f42f8304b3dfda6cafff4ba0bd66bec2d8	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31397d	\N	\N
c96f6806-a1ed-8385-bfa3-5001610efd44	20	2024-01-01 00:00:01.425809+00	2024-01-01 00:00:01.425809+00	2024-01-01 00:10:31.425809+00	2024-01-01 00:00:01.433091+00	2024-01-03 00:00:01.433091+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x768ff08ae2cb030ca1e66da49f19c575	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	quoted,"key"	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a225c2271756f7465642c5c5c5c226b65795c5c5c225c22222c2273636f7065223a226163632d31222c2273657269616c223a32307d	\N	\N
6b35e308-75f2-86fd-8d9d-ed42ed651859	21	2024-01-01 00:00:01.441325+00	2024-01-01 00:00:01.441325+00	2024-01-01 00:10:31.441325+00	2024-01-01 00:00:01.448697+00	2024-01-03 00:00:01.448697+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf2b40c2b7f0302f99ce8db1311156f62	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0c09500be867825779fc3ef8b4d0ceca34b07c7bb66d1948ee7c3452b0dc5721	v3	/composite	POST	/composite	\N	\\x31203230312073746f7265640a782d73657269616c3a32310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6d706f73697465222c2273636f7065223a226163632d31222c2273657269616c223a32317d	\N	\N
86f89f70-fcad-89c7-8569-d0c5c87ea4a5	22	2024-01-01 00:00:01.456569+00	2024-01-01 00:00:01.456569+00	2024-01-01 00:10:31.456569+00	2024-01-01 00:00:01.463492+00	2024-01-03 00:00:01.463492+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa37dd2fef8d29ed899f3d042ad015944	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x264a9a46b3fbd0766f35067f1a23441e8d01dd750c31a7f38e3546a018edcd44	v3-no-payload	/webhook	POST	/Webhook/	\N	\\x31203230312073746f7265640a782d73657269616c3a32320a7669613a312e31206f6e63656b65790a6f6e63656b65792d726571756573742d6469676573743a343039393363363339666662356631336130613265663563393363393635663130623430356632623837613337393237323338316461326462633135386466610a0a	\\x	\N	\N
1497765b-864d-8055-a793-06c64d2049c4	23	2024-01-01 00:00:01.470663+00	2024-01-01 00:00:01.470663+00	2024-01-01 00:10:31.470663+00	2024-01-01 00:00:01.479794+00	2024-01-03 00:00:01.479794+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3281e007d0ecae61d65e872f15110e67	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22617574686f72697a6174696f6e222c2273636f7065223a22222c2273657269616c223a32337d	\N	\N
405cdef4-54e9-8d74-84fb-b72b36f835b0	24	2024-01-01 00:00:01.484555+00	2024-01-01 00:00:01.484555+00	2024-01-01 00:10:31.484555+00	2024-01-01 00:00:01.491362+00	2024-01-03 00:00:01.491362+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x02f5498904577e206b05b47afba48721	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6f6b6965222c2273636f7065223a22222c2273657269616c223a32347d	\N	\N
1e16e6de-b62a-8a06-ae5f-f6f639a41c1f	25	2024-01-01 00:00:01.499109+00	2024-01-01 00:00:01.499109+00	2024-01-01 00:10:31.499109+00	2024-01-01 00:00:01.505963+00	2024-01-03 00:00:01.505963+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe622518db6c506e5ba6b51d7d8a10d94	\\x4d9ae90f0d4f651f38313bbf85dac99a	default	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365637265742d686561646572222c2273636f7065223a22222c2273657269616c223a32357d	\N	\N
d7a8aff7-554f-8854-8458-0939cdff4f0a	26	2024-01-01 00:00:01.986512+00	2024-01-01 00:00:01.986512+00	2024-01-01 00:10:31.986512+00	2024-01-01 00:00:02.001494+00	2024-01-03 00:00:02.001494+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x80d175b4a258c1c1211a6cd5a60fa32e	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	failed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d894397292ef0de7d8edb9b7ed24bbc0d3fd93b10e4c55e2791247ed422f59de4faf4c724342490a4a4a7157b20ce3eca16c3f3133c00bb3eb4130869b4c0c21d81515a0f3ea7b86e2904fef4c4fcf8b29dd	/orders	POST	/orders	\N	\\x3420343239207365616c65640a0a	\\x01e5299fea6bf8c127ba5e734710f70c0c37e788cdd1a3e1e8c063def7985f30a7b35a113373912c7546bb1fd90f2f1dd357f3172e429c28fabba1ff7cc8447a137c13a27ee66b44c7d9065b0561e9edc409b2434a1dc70267958b7d9b2607e8efaed6028d34807588f5bf0bf12f3e225001360c27f42eb7ca54faeca6414c291d875746abfe4e64c2793e0b91149fe09fa103b862fa6d515de0558f2e55c17cd42202b1beaf571f012eb6c75d32f0060e7546e01f09ca743a133ceabc9b3263c8	\N	\N
08bc744a-fff2-8102-b2eb-d951f7f32170	27	2024-01-01 00:00:02.007419+00	2024-01-01 00:00:02.007419+00	2024-01-01 00:10:32.007419+00	2024-01-01 00:00:02.017853+00	2024-01-31 00:00:02.017853+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\xf2250309c7f905089af2a4c9cc35e6b2	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	unknown	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127afccb9d92c6fcecbfbc456cf706a8a2b621d7cc0d4ebcee8a545a8a71032a40008312b259d184c94c313c5f6484f36c0a737eaf160898c1ffd15f0407af9de372946c6bd8a90e80ba6e40db428d2bd79cf6e	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
b5dfabd4-f905-80e4-b7a9-13f42f66c015	28	2024-01-01 00:00:02.026022+00	2024-01-01 00:00:02.026022+00	2024-01-01 00:10:32.026022+00	2024-01-01 00:00:02.03326+00	2024-01-03 00:00:02.03326+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa166d479ce57293a8813c7a1865d44cb	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	too-large	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12705112edf100ba0e927cdbee17485f6a156f31d72870c649be3936178d6df313da065061c8aa05747a06345486590f1db7e6707e53218a8699a2f5e1c9477619bf8500c72b4e2d4b7148000d9debada235e8d	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278816770ec6e2eb70f52072ebd2152f779fc6e6fe72ff0ed2df2fdd3a04ff81cdbb52db824b3c3e486585391479a9a31003b41a3d6634b1f4a0b3078be3b0bac8331f0535f7a78d109fd0440bd4623fa4fccfc504ad8cf9402886afc0d84ab5879a622dd108513d0c6faad9c57be43596ee75407835f7ea28cdbbb7dc1e512910fce9db39c1c5a585d8e3d7	\N	\N
91f47bf5-760b-8759-9bab-ea2f10b0fa9e	29	2024-01-01 00:00:02.040546+00	2024-01-01 00:00:02.040546+00	2024-01-01 00:10:32.040546+00	2024-01-01 00:00:02.045539+00	2024-01-03 00:00:02.045539+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x11de2e9a29b6c684a32af7ed6f02063f	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12795338b675f88d50fb5673c21e7be3542e24825dd81790c6c4f7daba147a6133967b2a4a46ace555d1910ea2d46697b6d9877bf90cd64d203d3e634d80797327aba2d771fc0faec1c395e955f602409e6cbc2	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278b5644deeebbf8f6a75383cf21e17de22a2d455e2ee742a9a14c070b405a978568d8050a1dc02039281c93705873321966e47d0ab07c80b7213c843683a596ed91b10770cc536c68dfa1dc199fc72a1283845ed26104c5775ce6958fbc468fa5516d3f37960c6ca04298f2461e6f7175872f678d75a0a8886b07f4ffcd65bcd6811ef97af3f5548b6632bc05efe28b74c2037f4ad48a1176091dda2853f5bd9da14c07fc7b7f0dfed266ffb0284df3d9ac294dbe1da7	\N	\N
066acb87-45f3-80a6-b98f-27897e57e08a	30	2024-01-01 00:00:02.053184+00	2024-01-01 00:00:02.053184+00	2024-01-01 00:10:32.053184+00	2024-01-01 00:00:02.060652+00	2024-01-03 00:00:02.060652+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x4b2f54029a0333dea2c46ae808d33538	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	server-error	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127190d86fa120e74cb68b94a8e79c5866c36292b0a4711b93026dcc6fec049b813f1ff5f9d9d8c41f0e7ec1746969f7345120a0998c7a2b29c64d871e320fb6a5c0fa8b28abcff833ad77953f85209916c8b66	/orders	POST	/orders	\N	\\x3420353030207365616c65640a0a	\\x01e5299fea6bf8c127e9cf9b614555f3e7e11806cc6f26ce7ba65547b02b3642800e312df01ee3fc7482d12efbeb776efb257acf17fb17a4caddf43503b409206b10568434ca0f95a8bcd35aae2ae9f7b002353042d69d6615467064ddd429f9409301140d6b1f53fa4cdce462230cecf47bc690ac6f67479e83b0d72cb7c7e53fa5851a1ba9b0db63b9fe9f56a418c50f20e56d5031c9675c4d9b9f95e667652db7b95b4156ca83d19932bf54937bcd367aeff6bb892d4d9a124c52af6ad07b7a1da9e228437c	\N	\N
9e455e45-c860-8e44-86a5-b0c27a15a3ad	31	2024-01-01 00:00:02.067564+00	2024-01-01 00:00:02.067564+00	2024-01-01 00:10:32.067564+00	2024-01-01 00:00:02.07668+00	2024-01-03 00:00:02.07668+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2e405ed4b61f6b629c57051b548dd921	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	binary	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127fb1dfbc75ce1542b42d833b038423b492938fce358e752e79f5fea7caca32829b87cbccf765a5ef88debf5ea0576c3bfa74551e289bb047e5820c97ce84ddd7713126330654ac595eb692758cc0d96c4c27d	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12776b60b210004e8a76e17a78eb75fb97897d80fd8d99ea2544a48e18c1c05a9eedaa42e9ca786365a215618914fcd65ddd66537f409ff54769d0a1f0ee4c81967c14847477be0672b4908c79fa6245ea00fca9fe63c1f9c0d260f58fbb75183e563bae15fe23cfa2f14ed21dbed14638a66f60cc7813c4eb172bbe677f8b64c3b7f9bbbec3750e495744d6c4baa6cc6edcef22eb83cf48199f2e8c240f6f66914300393634396037d1badbe04ed5e6d25b5436085549d740ebcb9028e654830a28da8c7c0dda12bd41a84f7c90d927b526a170dc9a30450b938ceaf6d3726a9d2b57a5bf36b7fa11755e14b87e6bdf4fc136dd45d72521d131ecb49ca8b8f934edf7c50e8a9ecdf826f9244115904fc900df9b93cde2d6be213025f9e5eb4b6324ed5583f4180133f57ea1e6ff1c635ad204dfa2cb0822c4daa14f50a158aea2ed67bdc7e518efc1a05bf4e8d78de60a5c7935e2fba9c387d013ed9a5dcc5761a8739bce3326a4de0689e01a05bdc1943d42222afe4df2d01507f7197f6bd4862eae6c784250b9a55aa6a44e92269ba8b77994f7a085a608e6deb8f58aa5e54a823eebc8772b8243d337a34e0f3fb9d10c4ef8a	\N	\N
de9d186b-a74c-8e9a-87c1-0c1f7be30259	32	2024-01-01 00:00:02.079799+00	2024-01-01 00:00:02.079799+00	2024-01-01 00:10:32.079799+00	2024-01-01 00:00:02.08697+00	2024-01-03 00:00:02.08697+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5a4bb130c2107db3eb3d31e7b4ad6dc8	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	empty	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e0d8fa9bcca8de180aea0d5c9865003a676949754bcdc0e9653721084b08b75f780c8ac72d02d82b1eb87ab44a94be3807ddd10c9d03620260a0f086da6223cc6cd3533bad9cd12426bcc7cef744916143b3	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278e2ed7df4695e7239e91353d812675d86571c9c9efc9631c8b16849d7a1de30212334a8158a65ee35edba691f7b547829e0a103ad4c26fbc5a6df523c8ab61e4a5e38f21a7fa81812d29d2de0bed6fa339f213ec4b0f27ecc144c2bbe76b541503	\N	\N
c67ce43d-117e-8c70-8844-db15a81e76c0	33	2024-01-01 00:00:02.095669+00	2024-01-01 00:00:02.095669+00	2024-01-01 00:10:32.095669+00	2024-01-01 00:00:02.098883+00	2024-01-03 00:00:02.098883+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xb8703f1c89213f903df08f0aba7b8a97	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	no-content	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12724092ed531eebd83624ab92992e10efe4bd9cb947d357187b3aeb03ec58f69cfa6771866b27e1b2d5c8ccb771f0d6e14e5073bc5a348e5af7eb57732f12ac0732ec6f3547dba284af41f0b31c55b80654b17	/orders	POST	/orders	\N	\\x3420323034207365616c65640a0a	\\x01e5299fea6bf8c127883bc2d3ab087140c767729c69f576d3538d6e6840a1918739881047c998d0abe8c0ae5732858f76541dcdc5bbaf7dfade7823291137d8a7f5c614847f4819f1259cf5b80d34fc9f063fdf71232152b9693841f0d2f4e8be5201072f01ed32129a	\N	\N
568526bd-7da4-877d-8881-183b3ebe276d	34	2024-01-01 00:00:02.113673+00	2024-01-01 00:00:02.113673+00	2024-01-01 00:10:32.113673+00	2024-01-01 00:00:02.124615+00	2024-01-03 00:00:02.124615+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8f245daa26de5e45ac014377fad69538	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	repeated-headers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f80284780e8afe5f7db054971ab3e8302ddca34e1f3d4a1f30334f3cf9703aab15e0c06913238a4ee0525788389c7026069edc09ebca9b5f843331685e3af48189fac9fdfa14c1312c3c12490649beff7c3b	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12709f105a232314ff4951914e203df02db2b24879ad5d1b84cffbec36824e236e97dee17677b01551d8da888e1a52b7c0ebb27c51275d488bf696f5741b67280882fdd2ea7ba29613187a5998b7b1a76836af510a313dd3792887ef1bf173beb1ead5f54e8ee7c1b45616715c4685f77a092803b944ef4deff8259601acf241617e203ca978ca2f3dfe4881a663e151e17d477269400a98381c162e84a6483dd8b20b2c6125b865a009d3586c5342a3a56fc19191bfe7115a94ea1399e550f7de3546efe0753b33c832ebdaa5cec3d7c71fa49e35a4ffffbef34410be2b72e10295df378919e96e7a886	\N	\N
325c14f7-1f12-84d6-aa0b-d6e7631dad04	35	2024-01-01 00:00:02.135158+00	2024-01-01 00:00:02.135158+00	2024-01-01 00:10:32.135158+00	2024-01-01 00:00:02.14093+00	2024-01-03 00:00:02.14093+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x45e1b2465961a8b77f761b17a125e15b	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	trailers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1279fe4ec361c6abc04ff06e9e0f0c3c1964076eeaaee8489c17fc30e2a9d92499ba2a336c4fd39eaaee1f4d03ba4539a7bce51e763a1d2608acf19a256158587de97eb4926c67a01cfcb88d04d7d8899854e81	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127158b20eab08782716ed46337778b9f5a4e8cd865666c3ebb0f1e7c6e3f7ecc3da710f53c0a562a69478050ba1376761aeedbc8fbb317e0866d2db9c942aec1d7a207c7d30e18cdc247546102df29092cb0a47fa0df0bcacfa8b54b51319e44d30c9de08de3d454de30ad343dda56ddfc7c479099cd0af00b35546b651641c1a7878ff5a04a278199b343492ec5efee95614576748dfe33e76faac93525fac1663ec8f3cbf299bd851e5cb7bd0b170e123ea6b3016435c59ec5fca39b84fbe89de9a649e74da2af3fb9f8	\N	\N
3778ec08-95cc-8c2f-99bb-91a2246cfbd1	36	2024-01-01 00:00:02.148764+00	2024-01-01 00:00:02.148764+00	2024-01-01 00:10:32.148764+00	2024-01-01 00:00:02.164594+00	2024-01-03 00:00:02.164594+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb7abca3646583be331d8ac8a21beb922	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	traced	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f7d5764abe49ea3d1c39f085e462e15ef93146861b72b7f5ab7a270fde92a2016dc8c8b9c5e92c4eba36a5347b63abfbc7f3390fab56dd0c229bcb0a5bdf5915247f4b18b99701921ec8d7557c5b7efc5c62	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278154f3c6a369b6856eaf4fd9ea419941793020b254ebd8e34982264d6dcc26ad3ce099e732271386442e4b886da0ff3b011bf3bdcb79e9a9e0909a73704c68974db7018491f8d668e9e420abe408d06d4efee45c2faf4591c147f1090a65a305773df3653c599fb4e19fa48f054653f8891b63e0da8774462dd2ff2727599cdca06acbe5658c0decd45605d730517a2d1fb5a3cd7b31ff16adf10b3ac7ed39fdeba5681ab47898b4fa948e666b47adbd505d0f4b7f8c7dfc4bdfa25db0c82e7cc0cfc7711d3b98e51f19a3c1db7ca181528c942c3a3cd9d1abf07f696ae76b461f20bf7f8f2e52372a1e6e3038	\N	\N
80e756c7-3495-896a-9253-d663b76e64c4	37	2024-01-01 00:00:02.170849+00	2024-01-01 00:00:02.170849+00	2024-01-01 00:10:32.170849+00	2024-01-01 00:00:02.18216+00	2024-01-03 00:00:02.18216+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2c52e0167a13b29d29421634f4d345ea	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	compressed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e6762420f49aa13c73c5353ffe5df017b056152c6ff8854bb6c2485638e6fa76f6dbac7a9fbfcaf2471fc40f1f2c20f1c331af4bf4637c5892852dc60e879cf5fcd72d30399bb8068c158280fb14eaa544bd	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1272e088bdfb165cd2dc5849a5212b35bc6539af95c37ecf70156857f2c44cafe4fbf0db60a0312ff24c33ec8b93446180ace4374dedf179cd8fd00c0cb757022d51b5a24df404500589477e0811d77744d827f99873d84485bf0fc34e6fdb7d025a88d8784a1330dd62732ab508f560e0407ee7741df346536bd786439f9c58a67690ca9f70bf42c284271012bd2f11d2ee073abbefc380b0caaac7385d605fbb96db85959ea43e23c32e8ac87b99731b377f50aea3e4616e06956bd6dc66d55a0587b081086f1f6446a5ec8eb498ca96db75c86a21d27d193062e3e41eadd43cf2a240663ded747334aa786362480048eda8466815465c468335dccc68cb1	\N	\N
4b941da2-52be-80e9-a0ce-6d1758317ba1	38	2024-01-01 00:00:02.188546+00	2024-01-01 00:00:02.188546+00	2024-01-01 00:10:32.188546+00	2024-01-01 00:00:02.195886+00	2024-01-03 00:00:02.195886+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9eba26452b6fe2dd29c1438a27618ca0	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	query	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12763a569a20fca3bd93eb501fea575a7cc9f8139cf9cb7d224854f5493049647ada3d8f36adba458189261e6da69ef43f695357027f8e5872cb855741788ce5e4846661320fa30760e3b5b8deefe4a47b1fd8d	/orders	POST	/Orders/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12788a116628f3ecfa17f34c3d4314e10417ad046a6f65beaa25b43e91f4b776f2073faa6599889f69ecf49903194c09489da001c9846ecf33f05fe666718793b4cbeea794d57e74b95333721f7ae756e873e37f52c097856c41b751ec67760a07eb37ebee3dfb4681777107435d5e3c9cf8e298140805852e052da1f9d11e54541cdff6af75b2063bb436480f8951d338a22fb87c363d986e490549939078c806e55d4f8745b6865a8edfdd8c45c7eaca3d82a567338c12f6681	\N	\N
c711e0af-ba27-8cfb-a477-dc06dad4b287	39	2024-01-01 00:00:02.206269+00	2024-01-01 00:00:02.206269+00	2024-01-01 00:10:32.206269+00	2024-01-01 00:00:02.212588+00	2024-01-03 00:00:02.212588+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x50b71db57f596019c6d934835afe162c	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12759b96cab53d9ae165554f9948ad7a34310d75fc9e1eab46c05912c3d876a51867de5c3fc67ff8fdbff82f169bfe1b292b39e19290532c6d4a2ba6edf46cee19e541594d70c82dcb9e6e3f9f1270b3302a20e	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12766ae4e8dfdf452398d76d6bf22e5229c778e14d8fc23a0854a614827fc2e7c654d6a7d69d46b42961fa3fe7d581346d7a62be1f074ef450aff87feff13e12c1eebba8c478229166cc37b776441433271c7387f950ad0a6ecf915f0fd26e53844287a45cd503c7694b69e2fb37f6fbe29d18ca8b1a00340827709e002e75b82164881c99a0b4be7848415e11c990eb20b10636ed17b9f93a47ca9e0e349b6ba831f15c16d97adea0bb5a8aea2913ecca198ed8cf29b176e46	\N	\N
8812a293-f421-8c65-99d3-1ad05b848c0f	40	2024-01-01 00:00:02.215877+00	2024-01-01 00:00:02.215877+00	2024-01-01 00:10:32.215877+00	2024-01-01 00:00:02.223189+00	2024-01-03 00:00:02.223189+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb11b8696773cce2dcb4376a14f094e45	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	multipart	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12706246a53ca2d5ae5390e1002f85bfc33bede7d7a5126b1efe6bf23e639495c6c9ff479ff603ef0ebe1b6b2b32fa028ab51a45a7d9b949c93aff660d6d8248388ea4df44dbe8b7f519be8dc54d61114407966	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127ab57d990a519b43f89e5c6cc6a0ea78ae707a1935aab3c9b9688fb257ab3a9ba2d8b1cb7586067bb7ca57efa3a96b314ee56e989ca49ab0eab906ffe376f8492d768e4c085125213bfa95fa232a138e63ef7f5ed9630335e53e34f3ae7a0fff04d61c8ab3ba171e0c0052a994167effba5a6cc6c7299898c651b9754362cbf2f70fc6359242bf9697876527d0bd0a9d9f5910783be458af11b531f68ba042648d8bd9125a8fdffd2f4276a802dc58a47daf6fe097a1ea61c60b15ddcda	\N	\N
1e2aec87-9564-850a-904d-fb4cf91da49a	41	2024-01-01 00:00:02.228089+00	2024-01-01 00:00:02.228089+00	2024-01-01 00:10:32.228089+00	2024-01-01 00:00:02.233571+00	2024-01-03 00:00:02.233571+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc19b28abbe14d0b220b398b0f4591b26	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	invalid-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12715c115f26d204f18b4b665ded964acdcf9c3949a9519c9bd6bcd455c336508ebcd9d447c465a5f84c302d942069925b03ca4793d28548988eac09b43509719d4d6ba836accaba2c03e80912df749d77a8e1e	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127e47eaf24b2762ef4b7b22f3c5ece5427d70e7c5bc58305ed869a30e1680e528bafc5edbed12bbbef5ae7ed9982751ee26dc2781fbe7e661946466286a8c8dcd57cdd2f5753eb99cfb0ab41c7605eeec300fffd2cb12adb49d38d5c87cfb7fb1552994a0392999acdd583ea79c4eaca45f272b167223ab3dfb20ae67eafb471882ac24c790042eaaa5444a84df3ed0f7d07e2dceef6a1b3e93826bff7a394300e2cfc82b7a9cad78bb3884d9cc7468a63eb5e5fd00b7c4f30604cc7f046d5a3e6	\N	\N
12756b0c-5286-8590-bfd8-07be15e565ac	42	2024-01-01 00:00:02.242399+00	2024-01-01 00:00:02.242399+00	2024-01-01 00:10:32.242399+00	2024-01-01 00:00:02.24609+00	2024-01-03 00:00:02.24609+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x61eb998a01334c6485c3ad0e73076de7	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	method-override	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127b439962f7914858a6a9a0a3216106d501c9697388a36a46bb34a21e1fdd3230981277bfc078c45b6bd63550a56eee9ce5b25aeb7fd8fadce0b1e9ce5fe1c5ec579351fb53717c9eb4dbf7cfe3f793054fc6f	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1271e80f2d196821a47898dab638582254cdd187c95b7b460b679d2a14fd0349f45292b30947f660e228099069f6ccaed7212eb9d4e323a2f2ee0225b6670cd101ccbb228c66a4daad6b4e31a7a4b0abca84c567f323e4ca05b0fb8d64c5ea4e3b0502d07fc851f214c660eee0f6f8dc63b3811d23bf3f7d404ac99bd5b5fc7238f9a8c9c4d5f0cb4bbb41c8d341672a2dd509155e3212d4c12dd9949e174d779dd0163f285fd060069c2589591ac316566ebbd8ce71e30644d7edc2fed3be5f362bf2da2	\N	\N
8c7bd95f-97eb-89de-a3ca-8b1c8eec7c6c	43	2024-01-01 00:00:02.253443+00	2024-01-01 00:00:02.253443+00	2024-01-01 00:10:32.253443+00	2024-01-01 00:00:02.257969+00	2024-01-03 00:00:02.257969+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8904d9947d41cd600486460917da65f9	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	recipe-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d4d4954dc97302edcba0f307f3dfb710bd8a7b4b9cf5ac55b223fb2547fa7e509a6419f319ffeef9cb3e8e4676a0203ecb6cf4569324354d998c86d4989b2e365e8886be49480f495d198ac3a4df10f8fd468105bd84765ae6576d05f7efe05495ce7034f02917ef9eb84a359ef8db42fedb1ea4f3084a10e574889f1408fb3feb4632df7b9c6c6bde937a2a50	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127b34a343c794dc8761b00363bae306f77b875721840f1d76f63390a85aa66219b2f4b53d64a62c6282b3be7ef6a57ee30fd370b07b73639b6d135d8fae94a10eaf925d2d05af1f6272dcbeffd9daf92e7e72c0000908361a5c5e5808641b61f07b4c055adcac2c21c4b2fa34511d107396d0ccd8d45dcb671eb783982b157871cc2d670c221082882685a66e81e7eb8bce29a6d2181d59f2ff27fe3223b8375dffa2c0a5052f1ca6e8cfb91d06a0d5b80a31ae792157194de1511a9be9be61c	\N	\N
b74ea7e3-5462-8f58-a4f8-c7db1ee843a2	44	2024-01-01 00:00:02.264681+00	2024-01-01 00:00:02.264681+00	2024-01-01 00:10:32.264681+00	2024-01-01 00:00:02.271414+00	2024-01-03 00:00:02.271414+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x736d5ee26e42bcf8af3b31007e85c124	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	recipe-form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1276fc9529eec2ec3434fd04aaeabe6b433358754b676ea226a75d0840383096c1218ed022c23b5bdf606581212c86a359704c3383ffe4753a1251b58642f7a96ef20aa212d80a90c7f289a2cb684a3f70141216304d9f365df8c3effcdb6418c44014d0629cf87d61a277a232ab106f5cabd35033a33eb18b2c3966736cc15dbadbd62deac91930d4f7352f8fbad	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d161801187502c6ca5522b4e47990412fb50e4ab9baf8f2f9b91c1ff38205bf3ef7b04fed8c85f2fcc4c9b17001ec81ff2d87def66cedb0476884c1638647a5c0e709df7d530c0c5d2d10bfa93e0ea4660f9c7faa7705619698aef34ec7b99897da85db1967bb269a46b43fdabb5ea19cd8552e5ac2af7e9d4452c544ff43d7c14cb00dea7541f5d8381cca224f899a1f0e7ab66cfa200d44d5938a97cb8a6862b915f73e0d889ef4ba88ca79adb5549d6424f58633a031504e8b5ca1f3d7f	\N	\N
84c9bbbf-51bf-81dd-b7d7-0d967010b77e	45	2024-01-01 00:00:02.279152+00	2024-01-01 00:00:02.279152+00	2024-01-01 00:10:32.279152+00	2024-01-01 00:00:02.285757+00	2024-01-03 00:00:02.285757+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc1f0a66c03d21aa8ed218d5e26e377f5	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	quoted,"key"	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f26d1fb56cb3f1a716967e21b7a3c0c0d03b259996281fbe6e3ffc3ff4af2633b13aa794cff19a456f317419b3ba54a3a96f0836f5f455e3e70020552eacae198ac3d2b9020b4cee0f96548a3ba75b9e213f	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127e41b03891615ffa765a09e217a373f70f45c91592f274f0c7a9e7cf6cd1a323628d2669ae5a54e71bf5be5f84325c30f9f007d65fc747b647239d7900c1f1da3cec89c93b64e731e1de94d94fac4ebcc5e6292809087de5f130435cbd541eed754d9d176deb5de7331ace7b6857e8635ac522d535556e22f7cde40b777cde421ceedc9206614b3b1ad1f3e6c8cc7eb1fb453e02ad3cb6329dcc06e0fc82e32478d67b32514ea0c3bb17d6a39b89067abe9615def7ff0bf66f17b32270f953660eabf0c5c2e41682b372d	\N	\N
3f469ca2-9e0f-8f2a-9593-cdac1b6ef8fb	46	2024-01-01 00:00:02.289515+00	2024-01-01 00:00:02.289515+00	2024-01-01 00:10:32.289515+00	2024-01-01 00:00:02.296836+00	2024-01-03 00:00:02.296836+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0dc8d1d10e3cd9c4f7aeb1f03baac1ba	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127abe89a18e7accf250dbd55b4306b798bbdfd756354c4e192c8ebbe0d8e15401a4147042e8902bdd168287f5ab1eccf812e23172c506f411ea522a83279f998e6f3bc541860afd6eb3a213c5223841c87a312	/composite	POST	/composite	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12705a9d86be540d00edac327bd34ca7e81c58fcca639d5122a6b063dd9b54187146b94d32578fb624d6a84ff5d0f93bc3f0e5e31e1afda12e73f57f19fa2bab575c13919886e663bbcab0a246e70ad43d1a96721e78a0997f7d4bd6d830876fa8e1f784905fe9fe29de7eea1e622fe912f0ccced33447722ef63928db6df02d2fdd6f9cf85da7fc002ff2c134d61f7197fb1be643ac59ae5700ffa959c97191084564b51ba44fffead1c6efd0101eb45f2ee9f9b3c575e3dae2097953c05	\N	\N
bb706bca-c217-81fe-b6be-78ded006a023	47	2024-01-01 00:00:02.30269+00	2024-01-01 00:00:02.30269+00	2024-01-01 00:10:32.30269+00	2024-01-01 00:00:02.308768+00	2024-01-03 00:00:02.308768+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe0b817c904002302985bca9f6fd98de1	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1275b09ee850d4c431cfb9657898a4d010b3d06491a3d87d770afd23565d7399772564b1a5586ce428e5ab4732d5824054b5f560042fb0a380b19aea7e0c40bc19f76fab63c5e4c79aa90a985d2d3239c9fa1c3ec1d873ade96b5fbd29f68	/webhook	POST	/Webhook/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1270459cd0ae876d0c6ca9d80babb59d941cb4991ac37ae271b3f41fc7c066e224f8b1d57004f7e15a5d9dddf20f86fa7b79ca38134457ef5f87c4b7324b231fc0d7a23cab8f59b4f8bc24153c66fe38b8ab43d278bd78333418acf3791db41b5b10f547230023c4159857e290983558e4ad15463cc8efa7a68bfe9a265ec273ea87b2070dc2ac4ddce63e7b49363898a21ed0c0b9e10f51d8165fd9832ef9762cf01309d4eb377e3375ee437321eca7ffc5b0eaaa5fa0114ae4070	\N	\N
0a5d143a-02a9-8b5b-88cd-161f531775b4	48	2024-01-01 00:00:02.314664+00	2024-01-01 00:00:02.314664+00	2024-01-01 00:10:32.314664+00	2024-01-01 00:00:02.325073+00	2024-01-03 00:00:02.325073+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9af0c2ae75ae39f6e9f31ce34296e888	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1272a4b032b97f2c1a8d144574260e4375bbe4fc464cc4db4f0ce83cfdf59d9105fad0f028371b1ba0b6dc7bfcf1437b2f6baff46b1631be37c6e12002b9f6084230c71e0da75df1b5f57c70783704284f87897	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1276ac9b141a6e21faf1b7edb03b33fd79c36edce0d6983432729157e17ec165229f20b38f43e3f7c8d2b3c5cebd41513c187cce1aa4b3620ba3678e6b03e7bc1f86ddd747f1f4a9307dfaa6e5d1fc5e3898cf616455ae7faac5c26eb2a1d2b1be01c40f9949b6a8988e88f7fb23fd60f7d6a04d1b470a30b6f60c8fc337cdcce3e6a6652f5b1783ce863d7c4bb964bd18c6957538be3e67696e35758c16f26fa367d87fc582878f0f47f3244229f5e1380f451e71679a5b0e57b13d48f	\N	\N
a36eaf54-85af-89c4-b623-19b9d21ff4fe	49	2024-01-01 00:00:02.328336+00	2024-01-01 00:00:02.328336+00	2024-01-01 00:10:32.328336+00	2024-01-01 00:00:02.335102+00	2024-01-03 00:00:02.335102+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x33014ab05e2bd15dfcf270476119acec	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127fbf4a5ac92d00a03b9ad7e29ac3e44d3b06d1dcc2bee020bfd15c38a52bea2708a971e1ac4e7f26cbcf5b2c7927ef0d658f7c78e1863a464a194a42510cd7117649424063f6b0a8e647b493e1b6cdeb5e61e	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127b239f983557296f0c95cf2003273ef3ecb8b2fe435b88b4387a2163abaf3590ee0cc56dd8d8c2250bade8929722e3f5bb7e519c0cd52296f399b590baa3493c4d6ed7b14c8545cdebfc1ce3dff9d06f5a74b706fcf81ac8f427a1d8cf8e3bfe31056feff75882baf23b795e8a3672491cf872c331b171e3877bd62c5461cf6c8ba0e4220d1b02c5d8bc267c55ee21a726627beec91de50ca074200b197a10de2a2ffd9776b4a1bb3110892c72f6e4b1882ceecb8bf	\N	\N
516e798e-ce91-84bd-a2d9-f01973999c79	50	2024-01-01 00:00:02.341766+00	2024-01-01 00:00:02.341766+00	2024-01-01 00:10:32.341766+00	2024-01-01 00:00:02.348666+00	2024-01-03 00:00:02.348666+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x23339cc8a380a7424f863f77cc3ae90b	\\x6de752bdf70e9d94e062904b2c09a84f	encrypted	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127dddb93f0f756bb01162053df214bcbd825867db4c776f12281888a165c4aa2c36aa7523f7286a64d0c986b8976fcab307e1a879dd42e17a7d9f0a7d921a1bb290b4686adcd4f8c0f122587f6886dfe230d91	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1271ad0303cb5ba0802fb2d72c9e70e48ec46f2fefccfb60bfcc46dcd7c16736a5563c3052548c89f8a84f59c83f7f5e7cddcd63622bf23fd85a6320862f6176bcc0c9376f62c10c5b5185cd4e500c1573265a9b5ef2f50579e5d9dde6bfe5f765209a6eebaa68cb3132912546f8be7ec18447576295f198ee75ba9241f34efd15ae2fc9631d7fd1ec1465b34c5112dbce3ebbc444bfc9066fd17c4815d46ea7753faf584d7e6b31a611677c9507b47072d4e1eb668ac07a011efb9d395	\N	\N
697a878d-893a-82b0-8c69-30d7e267bef7	51	2024-01-01 00:00:02.431644+00	2024-01-01 00:00:02.431644+00	2024-01-01 00:00:02.431644+00	2024-01-01 00:00:02.440325+00	2024-01-03 00:00:03.431644+00	0	172800000000	2592000000000	\N	1	201	t	completed	\\x93c72ae1099945f494b832a6bc95c304	\\x00000000000000000000000000000000	default	sql	acc-1	sql-interface	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\\x31203230312073746f7265640a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e0a0a	\\x6f72646572	\N	\N
13e535f5-1c1b-8e34-9222-ca5e996d6e67	52	2024-01-01 00:00:02.473646+00	2024-01-01 00:00:02.473646+00	2024-01-01 00:05:02.473646+00	\N	\N	300000000	172800000000	2592000000000	\N	1	\N	f	processing	\\x368c1004adf54f709d319c46577c4b5e	\\x00000000000000000000000000000000	default	sql	acc-1	leased	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\N	\N	\N	\N
\.


--
-- Data for Name: idempotency_nodes; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_nodes (owner, alive_until) FROM stdin;
\\x6de752bdf70e9d94e062904b2c09a84f	-infinity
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
-- Name: FUNCTION _complete_attempt(claim text, status integer, head bytea, body bytea); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._complete_attempt(claim text, status integer, head bytea, body bytea) FROM PUBLIC;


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
-- Name: FUNCTION _report_unknown(namespace text, batch_size integer); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._report_unknown(namespace text, batch_size integer) FROM PUBLIC;


--
-- Name: FUNCTION _require_outcome(); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._require_outcome() FROM PUBLIC;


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

\unrestrict bCNqY2i0iuygIb82nuX9XDe6QsFbRyPyfwKlHwWrLaUbpnfjn9ZlyUQjdts1eBS

