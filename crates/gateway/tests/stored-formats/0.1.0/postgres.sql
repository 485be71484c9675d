--
-- PostgreSQL database dump
--

\restrict Efg8vS1mto5OVJD0IcqNck1A9FVJ5VPNFa30B3qjxndhFXnHbzeb78caMwihJg8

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
    owner bytea,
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
            ~ E'^[^\\x01-\\x1f\\x7f-\\x9f]+\n[!-~]+\n[A-Za-z0-9._-]+\nv3(?: (?:headers|ignore)=[!-~]+)*$'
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
    RETURN oncekey._complete_for_gateway(id, claim, status, headers, body);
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
-- Name: _complete_for_gateway(uuid, text, integer, jsonb, bytea); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._complete_for_gateway(id uuid, claim text, status integer, headers jsonb, body bytea) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
#variable_conflict use_variable
DECLARE
    header_lines text := oncekey._encode_headers(headers, string_to_array(split_part(claim, ':', 3), '/'));
    finished timestamptz := clock_timestamp();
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
    -- The row lock orders this update and a gateway's write that ends the attempt.
    UPDATE oncekey.idempotency_keys AS k
    SET state = 'completed', completed_at = finished, cause = NULL,
        expires_at = finished + k.ttl_micros * interval '1 microsecond',
        response_status = status, response_head = oncekey._encode_head(status, header_lines, body), response_body = body
    WHERE k.id = id AND k.transactional AND k.state = 'processing'
        AND sha256(k.token || convert_to(left(claim, -64), 'UTF8')) = decode(right(claim, 64), 'hex');
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    PERFORM oncekey._limit_idle_time(interval '30 seconds');
    RETURN oncekey._commit_durably();
END
$$;


ALTER FUNCTION oncekey._complete_for_gateway(id uuid, claim text, status integer, headers jsonb, body bytea) OWNER TO postgres;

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
        AND header_lines ~ E'^(?:[-!#$%&''*+.^_`|~0-9a-z]+:[^\\x01-\\x08\\x0a-\\x1f\\x7f]*\n)*$') IS NOT TRUE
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
    SELECT convert_to(format(CASE WHEN body IS NULL THEN E'1 %s not-stored\n%s\n' ELSE E'1 %s stored\n%s\n' END, status, header_lines), 'UTF8')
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
        IF header.name !~ '^[-!#$%&''*+.^_`|~0-9a-z]+$' OR header.type <> 'string'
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
    RAISE invalid_parameter_value USING MESSAGE = format('oncekey: the argument "%s" must be %s', argument, requirement);
END
$$;


ALTER FUNCTION oncekey._reject(argument text, requirement text) OWNER TO postgres;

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
        WHERE k.state = 'processing' AND k.owner IS NOT NULL AND k.reported IS NULL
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
    WHERE k.state = 'processing' AND k.owner IS NOT NULL AND k.namespace = namespace AND k.scope_source = 'sql';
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
        RAISE object_not_in_prerequisite_state USING MESSAGE = 'oncekey: the claim is no longer current',
            HINT = 'Roll back. If every request fails like this, check that you complete a claim in the transaction '
                'that made it, or that the gateway uses this database and schema.';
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
        WHERE k.state = 'processing' AND k.owner IS NOT NULL AND k.deadline <= checked AND k.claim_no >= first_no
            AND (k.namespace = namespace AND k.scope_source = 'sql' AND oncekey._state(k, checked) = 'unknown') IS TRUE
    ) UNION ALL (
        SELECT k.id, k.scope, k.route, k.method, k.path, k.started_at, k.attempts, 'recorded ' || k.response_status,
            k.claim_no, k.expires_at, k.response_status, k.completed_at, k.transactional
        FROM oncekey.idempotency_keys AS k
        WHERE include_errors AND (k.state <> 'processing' OR k.owner IS NULL) AND k.claim_no >= first_no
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
        WHERE state = 'processing' AND owner IS NOT NULL AND deadline <= started AND scope_source = 'sql'
        ORDER BY deadline LIMIT batch_size FOR UPDATE SKIP LOCKED));
    expired := ARRAY(SELECT id FROM oncekey.idempotency_keys WHERE expires_at <= started
        ORDER BY expires_at LIMIT batch_size FOR UPDATE SKIP LOCKED);
    DELETE FROM oncekey.idempotency_queue WHERE id = ANY (expired);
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
-- Name: idempotency_queue; Type: TABLE; Schema: oncekey; Owner: postgres
--

CREATE TABLE oncekey.idempotency_queue (
    id uuid NOT NULL,
    token bytea NOT NULL,
    request bytea NOT NULL,
    enqueued_at timestamp with time zone NOT NULL,
    scope_hash bigint NOT NULL,
    due_at timestamp with time zone,
    namespace text NOT NULL COLLATE pg_catalog."C",
    CONSTRAINT idempotency_queue_token_check CHECK ((octet_length(token) = 16))
)
WITH (autovacuum_vacuum_scale_factor='0.01', autovacuum_vacuum_threshold='1000', autovacuum_vacuum_insert_scale_factor='0.05', autovacuum_analyze_scale_factor='0.2', toast.autovacuum_vacuum_scale_factor='0.01', toast.autovacuum_vacuum_threshold='1000');
ALTER TABLE ONLY oncekey.idempotency_queue ALTER COLUMN request SET STORAGE EXTERNAL;


ALTER TABLE oncekey.idempotency_queue OWNER TO postgres;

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
-- Name: oncekey_schema; Type: TABLE; Schema: oncekey; Owner: postgres
--

CREATE TABLE oncekey.oncekey_schema (
    one boolean DEFAULT true NOT NULL,
    version integer NOT NULL,
    oldest_supported_version integer NOT NULL,
    copy_marker text,
    CONSTRAINT oncekey_schema_one_check CHECK (one)
);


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
-- Data for Name: idempotency_keys; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_keys (id, claim_no, created_at, started_at, deadline, completed_at, expires_at, claim_ttl_micros, ttl_micros, unknown_ttl_micros, replays, attempts, response_status, transactional, state, token, owner, namespace, scope_source, scope, idempotency_key, fingerprint, recipe, route, method, path, cause, response_head, response_body, first_token, reported) FROM stdin;
27380c4f-3e79-8563-be0a-d0e392813d47	1	2024-01-01 00:00:02.072891+00	2024-01-01 00:00:02.072891+00	2273-11-01 00:00:02.072891+00	\N	\N	630000000	172800000000	2592000000000	\N	0	\N	f	processing	\\xd69f54f2b2cce7a51d80ea7c8c787b68	\N	default	header:X-Account-Id	acc-1	queued	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\N	\N	\N	\N
42084474-97ab-8541-b302-00487cf31b00	2	2024-01-01 00:00:02.103931+00	2024-01-01 00:00:02.103931+00	2024-01-01 00:10:32.103931+00	2024-01-01 00:00:02.115438+00	2024-01-03 00:00:02.115438+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x2e546677f413bc86e36747bbbc2eacbc	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	failed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203432392073746f7265640a782d73657269616c3a310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226661696c6564222c2273636f7065223a226163632d31222c2273657269616c223a317d	\N	\N
64796f64-4ed7-89db-9b22-c3f9ab7c787c	3	2024-01-01 00:00:02.124068+00	2024-01-01 00:00:02.124068+00	2024-01-01 00:10:32.124068+00	2024-01-01 00:00:02.141582+00	2024-01-31 00:00:02.141582+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x0825fc5b0701f5afd3ff1a5bd09daad3	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	unknown	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
273fd428-81ce-87a8-9baf-339aef04309a	4	2024-01-01 00:00:02.154949+00	2024-01-01 00:00:02.154949+00	2024-01-01 00:10:32.154949+00	2024-01-01 00:00:02.165868+00	2024-01-03 00:00:02.165868+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0555f86849b5bb8075f0b829e5a3b0b1	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	too-large	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x3120323031206e6f742d73746f7265640a782d73657269616c3a330a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\N	\N	\N
6feccad7-becc-884d-9633-16c83401a462	5	2024-01-01 00:00:02.170998+00	2024-01-01 00:00:02.170998+00	2024-01-01 00:10:32.170998+00	2024-01-01 00:00:02.184005+00	2024-01-03 00:00:02.184005+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x574e3e4f438e27369152ee4c76271aac	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	json	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a347d	\N	\N
6c8eae25-c603-80de-bdf7-468a2a923bb0	6	2024-01-01 00:00:02.193066+00	2024-01-01 00:00:02.193066+00	2024-01-01 00:10:32.193066+00	2024-01-01 00:00:02.203677+00	2024-01-03 00:00:02.203677+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x4339e7cb00d9d27de11b39f0cc40a62a	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	server-error	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203530302073746f7265640a782d73657269616c3a350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365727665722d6572726f72222c2273636f7065223a226163632d31222c2273657269616c223a357d	\N	\N
1f537646-7988-83e0-a935-80fb9643c075	7	2024-01-01 00:00:02.213858+00	2024-01-01 00:00:02.213858+00	2024-01-01 00:10:32.213858+00	2024-01-01 00:00:02.219565+00	2024-01-03 00:00:02.219565+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3957571c571807e0cefb6881e179d40e	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	binary	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a360a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\\x000000060405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c	\N	\N
b790a84f-5c4a-868f-8242-8a8b91fce074	8	2024-01-01 00:00:02.224291+00	2024-01-01 00:00:02.224291+00	2024-01-01 00:10:32.224291+00	2024-01-01 00:00:02.229757+00	2024-01-03 00:00:02.229757+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x006a566a7d16c70c2c74779219e37922	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	empty	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a370a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
7b378bb9-6b20-82b3-8aa5-e94de05c085d	9	2024-01-01 00:00:02.235861+00	2024-01-01 00:00:02.235861+00	2024-01-01 00:10:32.235861+00	2024-01-01 00:00:02.245713+00	2024-01-03 00:00:02.245713+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\x77b1a89b0b9e74a9b94ee1f910c4f59d	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	no-content	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230342073746f7265640a782d73657269616c3a380a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
c125ca7b-43c6-84c1-8cfb-813fe062b4d8	10	2024-01-01 00:00:02.250506+00	2024-01-01 00:00:02.250506+00	2024-01-01 00:10:32.250506+00	2024-01-01 00:00:02.256908+00	2024-01-03 00:00:02.256908+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x05136a788942371fc0f2002737c7446e	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	repeated-headers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e3b207469746c653dc3a90a782d656d7074793a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a2272657065617465642d68656164657273222c2273636f7065223a226163632d31222c2273657269616c223a397d	\N	\N
ed12a203-18a0-8375-b4ab-62110e796045	11	2024-01-01 00:00:02.262862+00	2024-01-01 00:00:02.262862+00	2024-01-01 00:10:32.262862+00	2024-01-01 00:00:02.276073+00	2024-01-03 00:00:02.276073+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf424dd4afc7522c31384864595d08004	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	trailers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x32203230312073746f7265640a782d73657269616c3a31300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a782d636865636b73756d3a310a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261696c657273222c2273636f7065223a226163632d31222c2273657269616c223a31307d	\N	\N
c8de5694-4fbf-8226-bd30-43f634e1dc13	12	2024-01-01 00:00:02.282788+00	2024-01-01 00:00:02.282788+00	2024-01-01 00:10:32.282788+00	2024-01-01 00:00:02.290646+00	2024-01-03 00:00:02.290646+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd8e804f87c514d5a358367d06a73314b	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	traced	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x33203230312073746f7265642031313131313131313131313131313131313131313131313131313131313131312d633039333261313136393835323666300a782d73657269616c3a31310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261636564222c2273636f7065223a226163632d31222c2273657269616c223a31317d	\N	\N
c9fa99c0-44ab-8692-9215-5916178d7f58	13	2024-01-01 00:00:02.297338+00	2024-01-01 00:00:02.297338+00	2024-01-01 00:10:32.297338+00	2024-01-01 00:00:02.305485+00	2024-01-03 00:00:02.305485+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc74aa5333614a670ce1c670185963d7a	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	compressed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31320a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a636f6e74656e742d656e636f64696e673a677a69700a0a	\\x1f8b08000000000000ff15cc310e80201044d1ab6ca646b36aa59de7100b4c88858889b015e1ee2ce5bc647e417a041b61b7c2ec5718827b3f8959711a67f68b4a7677d27d4409c150fec51b2ab89406ee871eb011f5ac0d31f0bcf550000000	\N	\N
be231067-70e1-848a-a988-cb1790595043	14	2024-01-01 00:00:02.312815+00	2024-01-01 00:00:02.312815+00	2024-01-01 00:10:32.312815+00	2024-01-01 00:00:02.32656+00	2024-01-03 00:00:02.32656+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7bd9658c64c56b525d0d12e752e867df	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	query	\\x7ace7dec8720f45fad43537ed9302c2835190f768f5f0f3b58152a00a59df363	v3	/orders	POST	/Orders/	\N	\\x31203230312073746f7265640a782d73657269616c3a31330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227175657279222c2273636f7065223a226163632d31222c2273657269616c223a31337d	\N	\N
f8912922-df75-8b06-828d-a91a193c9969	15	2024-01-01 00:00:02.331393+00	2024-01-01 00:00:02.331393+00	2024-01-01 00:10:32.331393+00	2024-01-01 00:00:02.342059+00	2024-01-03 00:00:02.342059+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc9d35c552677167491b6eba5581bcdcb	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	form	\\x62bd0ba298025d96d708e4c269a72bae210284173a86c99253663e6f6e2f168c	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31347d	\N	\N
eae8e5eb-1e45-822c-b5e1-75ed797e9a7a	16	2024-01-01 00:00:02.349295+00	2024-01-01 00:00:02.349295+00	2024-01-01 00:10:32.349295+00	2024-01-01 00:00:02.355874+00	2024-01-03 00:00:02.355874+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x336ed9dc45f73a9dff3a9d10b2e3374b	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	multipart	\\x012678edc07b36257ba48e02aeed7bc8b790088938bdd4c70dd4066ef3bda3fc	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d756c746970617274222c2273636f7065223a226163632d31222c2273657269616c223a31357d	\N	\N
46224a5f-0c54-8453-a9a3-bee8b2d0f368	17	2024-01-01 00:00:02.360787+00	2024-01-01 00:00:02.360787+00	2024-01-01 00:10:32.360787+00	2024-01-01 00:00:02.36886+00	2024-01-03 00:00:02.36886+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2e125510aad06735ee2f4ecf9ce6d278	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	invalid-json	\\x05da7e92657eb028416645871eeb5cd561f8152470f25fe48a050d410331bef9	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31360a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22696e76616c69642d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31367d	\N	\N
4c5865a2-75f2-80b1-9b34-f4e9b1b086ef	18	2024-01-01 00:00:02.377381+00	2024-01-01 00:00:02.377381+00	2024-01-01 00:10:32.377381+00	2024-01-01 00:00:02.387935+00	2024-01-03 00:00:02.387935+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x38d9e950ca91cdef61ea94876f1fa158	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	method-override	\\xaa1df34906573f03e333b735da955a83134a230a52d251b8d8b60f76be428c8a	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d6574686f642d6f76657272696465222c2273636f7065223a226163632d31222c2273657269616c223a31377d	\N	\N
d0156199-2a5d-86a6-ac98-6a2d01eaeb54	19	2024-01-01 00:00:02.402522+00	2024-01-01 00:00:02.402522+00	2024-01-01 00:10:32.402522+00	2024-01-01 00:00:02.40845+00	2024-01-03 00:00:02.40845+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4b4a4be65417f2158083bfc5d681d8e2	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	recipe-json	\\x9a5bbe1876a6ebb117027ee5c862ad02398d30be7151f1315ccb82ea3ba64d91	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31387d	\N	\N
243bcd39-0784-8cde-89ed-89016dc2fc12	20	2024-01-01 00:00:02.415637+00	2024-01-01 00:00:02.415637+00	2024-01-01 00:10:32.415637+00	2024-01-01 00:00:02.428121+00	2024-01-03 00:00:02.428121+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xac068b7f8fecf2b5cc88f101722c20a9	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	recipe-form	\\xd6a1f806fa6b21c0ee521af09bef97f42f8304b3dfda6cafff4ba0bd66bec2d8	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31397d	\N	\N
c96f6806-a1ed-8385-bfa3-5001610efd44	21	2024-01-01 00:00:02.43676+00	2024-01-01 00:00:02.43676+00	2024-01-01 00:10:32.43676+00	2024-01-01 00:00:02.447669+00	2024-01-03 00:00:02.447669+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xea5c3ac1da1e9cf9c91dfed449c7a148	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	quoted,"key"	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a225c2271756f7465642c5c5c5c226b65795c5c5c225c22222c2273636f7065223a226163632d31222c2273657269616c223a32307d	\N	\N
6b35e308-75f2-86fd-8d9d-ed42ed651859	22	2024-01-01 00:00:02.452505+00	2024-01-01 00:00:02.452505+00	2024-01-01 00:10:32.452505+00	2024-01-01 00:00:02.462308+00	2024-01-03 00:00:02.462308+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4d33edd7dc42fdb41aaeafd1c4f62aad	\\x6f54494c8673816fef7e8a1203138d6f	default	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0c09500be867825779fc3ef8b4d0ceca34b07c7bb66d1948ee7c3452b0dc5721	v3	/composite	POST	/composite	\N	\\x31203230312073746f7265640a782d73657269616c3a32310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6d706f73697465222c2273636f7065223a226163632d31222c2273657269616c223a32317d	\N	\N
86f89f70-fcad-89c7-8569-d0c5c87ea4a5	23	2024-01-01 00:00:02.468833+00	2024-01-01 00:00:02.468833+00	2024-01-01 00:10:32.468833+00	2024-01-01 00:00:02.478437+00	2024-01-03 00:00:02.478437+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x70d6a03e994a76e4d88eeeba020fc3c3	\\x6f54494c8673816fef7e8a1203138d6f	default	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x264a9a46b3fbd0766f35067f1a23441e8d01dd750c31a7f38e3546a018edcd44	v3-no-payload	/webhook	POST	/Webhook/	\N	\\x31203230312073746f7265640a782d73657269616c3a32320a7669613a312e31206f6e63656b65790a6f6e63656b65792d726571756573742d6469676573743a343039393363363339666662356631336130613265663563393363393635663130623430356632623837613337393237323338316461326462633135386466610a0a	\\x	\N	\N
1497765b-864d-8055-a793-06c64d2049c4	24	2024-01-01 00:00:02.484734+00	2024-01-01 00:00:02.484734+00	2024-01-01 00:10:32.484734+00	2024-01-01 00:00:02.492248+00	2024-01-03 00:00:02.492248+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd2c1135d707b5b07b8f9e2fb76ccb658	\\x6f54494c8673816fef7e8a1203138d6f	default	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22617574686f72697a6174696f6e222c2273636f7065223a22222c2273657269616c223a32337d	\N	\N
405cdef4-54e9-8d74-84fb-b72b36f835b0	25	2024-01-01 00:00:02.49958+00	2024-01-01 00:00:02.49958+00	2024-01-01 00:10:32.49958+00	2024-01-01 00:00:02.512241+00	2024-01-03 00:00:02.512241+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc67fc31c4e6cb1bfd79e876c6365b621	\\x6f54494c8673816fef7e8a1203138d6f	default	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6f6b6965222c2273636f7065223a22222c2273657269616c223a32347d	\N	\N
1e16e6de-b62a-8a06-ae5f-f6f639a41c1f	26	2024-01-01 00:00:02.525055+00	2024-01-01 00:00:02.525055+00	2024-01-01 00:10:32.525055+00	2024-01-01 00:00:02.532251+00	2024-01-03 00:00:02.532251+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa746d480f7959f3ae8de5e1d03f67193	\\x6f54494c8673816fef7e8a1203138d6f	default	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365637265742d686561646572222c2273636f7065223a22222c2273657269616c223a32357d	\N	\N
4412d929-ec7e-83b1-ba8b-335d6dc5a46a	27	2024-01-01 00:00:03.02829+00	2024-01-01 00:00:03.02829+00	2273-11-01 00:00:03.02829+00	\N	\N	630000000	172800000000	2592000000000	\N	0	\N	f	processing	\\x45d65a1c8f9c2c3a5dce8104d65e29f0	\N	encrypted	header:X-Account-Id	acc-1	queued	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127df453018ebea84a019500b2dcf088d077c5cbf6a17690ba6ec26feca6baa22f9f4c9d197df57843e63c29bf6b18e2321a9339ca022c35ec36750f1e6bcf6b2dcbd3efcf661033ea40735081c0f77d6bd1b60	/orders	POST	/orders	\N	\N	\N	\N	\N
d7a8aff7-554f-8854-8458-0939cdff4f0a	28	2024-01-01 00:00:03.052863+00	2024-01-01 00:00:03.052863+00	2024-01-01 00:10:33.052863+00	2024-01-01 00:00:03.061845+00	2024-01-03 00:00:03.061845+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\xc67bce3b35850188c85d07e223c2dd47	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	failed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127b71ef2a574c7042e750a9583f2d744c275c4141a4c0d8b0b736fa20cb3fa87b760892f24efeea117461377fa673b81cbf424442addf1138b26b5184c1b5306ff63b064f60a0ef12f722a963bb48e566c5ca9	/orders	POST	/orders	\N	\\x3420343239207365616c65640a0a	\\x01e5299fea6bf8c127815d95b238fb3b29ee5cdd4dfe6a877f848425340b3d085059aa8ac9cb5ed169ed6e63fb27290a332148ad7b4c17ab44a55058aa9a24965f0c54e05a04877fc3fbf5f914c9ebece17c3251b1023dee16a0426b2f16305e2882abf29488392637e36c06357360163ca9356ccb1da46f7980f6f3c74cb803b4514ec72e053942dee2f46ddba5dfc3c7aed7029285484f73a5d1c32434263d6c677ba0b4f7ed58501547017a68a5c916ea877df89f28f17156a2f8624e3a56d0	\N	\N
08bc744a-fff2-8102-b2eb-d951f7f32170	29	2024-01-01 00:00:03.066497+00	2024-01-01 00:00:03.066497+00	2024-01-01 00:10:33.066497+00	2024-01-01 00:00:03.075875+00	2024-01-31 00:00:03.075875+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x8d438ebe6997e1e238904a53c5f08219	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	unknown	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12798813c3551a36f5d4af719367674c3786d92ef17792acff4974079ca518900e4baca0d380fb3861d68529444c4916ed2d775648763af508184b3ab99e6cab26135d9b4b86186920cc9a761da6546f60a5763	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
b5dfabd4-f905-80e4-b7a9-13f42f66c015	30	2024-01-01 00:00:03.081352+00	2024-01-01 00:00:03.081352+00	2024-01-01 00:10:33.081352+00	2024-01-01 00:00:03.086761+00	2024-01-03 00:00:03.086761+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x1583f06ef7ec1f1c623361b3a477635e	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	too-large	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1275558722c4f8e64726429272081db9383de63e9bdbc8e2c61272bc04a245ba4e935138279cb7cd3867197599d8058f1624d0b99800997e636b3af3e0a64aa5a0e13038cd47f986c54286bc73b6c3202a93e79	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d26db98008ed2d966aed86a3b052328528a293aa48ddabd759c5498b02f5b43df28f7268501a027be188a31076322092b21123c13f6ceb1d29db6fa7f846e16ef89a0a24a45d2d52af07948a6c5454c19da4329f77eef8e2b3766295fdc5bf3fa56f68c44ff52765bfbb47ffdfbe8fb90f5318b17d60355c5d314206133766362572f85ea870ee36e00515	\N	\N
91f47bf5-760b-8759-9bab-ea2f10b0fa9e	31	2024-01-01 00:00:03.091534+00	2024-01-01 00:00:03.091534+00	2024-01-01 00:10:33.091534+00	2024-01-01 00:00:03.096653+00	2024-01-03 00:00:03.096653+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd806dc6bf16053ade27137667f22f190	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127266be3967b335fd668a44812496859de43f98b931f9d328c8ab753fcc8f3ab91ddc6ad7dddd43eaf9affad482d3ab62e38481e64ba029f93d26a69bc35a5d51c1a661a3ad2d174a8d9afd279090d287fc434	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127654883de5012c75c311ff09983047644e180811248ad3e92f4d50d8de943ade0d5abc5c0eff96db9399d71c921336a350f564fbee3ae613714e47691679ba97897618b237d2799f14d0acabe1df63fb4fbf0870c6c909d6e20affea01a9f4a90beea9472866c540d5eb83e0d408b4b6ba0303cb038a92ab735f9f9f094741060f854428d90f6dd129ee06c3a4f93a690c88c99b65e1a954debf969e8f90e55a55fdd5c01c4822e6d3e4dd5020917fa88fdc855286b91	\N	\N
066acb87-45f3-80a6-b98f-27897e57e08a	32	2024-01-01 00:00:03.101157+00	2024-01-01 00:00:03.101157+00	2024-01-01 00:10:33.101157+00	2024-01-01 00:00:03.106303+00	2024-01-03 00:00:03.106303+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x4e844fcd6c9bbdb838d53931b13120c8	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	server-error	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1274569c4586bf401afad647f9dd5eea5cce03d7b51f4be91013d85c9e83d6b07ff38399d3e239943b5b2b4e6d5aeb636fa57b71dd2764cc17e5f53e6b4d0631d460354a4fbdad4c15b07ff41291a714823a496	/orders	POST	/orders	\N	\\x3420353030207365616c65640a0a	\\x01e5299fea6bf8c1272342eb0a6e696b180e06c16ab3eaf7f7f24a53cb047f00715a6399188fb59a5ae828a0b55d7bf2e8f15648b53cdebf49d62d45108f5f7305e4dc13ea29f737dcdf97b8c1b38c8990d914033fbb064d9f9136a6babf615c4da01b2a0fcb5f0bbcff1d4908899a47dd4bc7266076b9917e7d8a480ff2b50a9117e8905638694f1b3bbad921f5db991e9cf6f9381d7e24dcafc895f014a944b5debf98bc426aa3475b3d620e09dccc2e79d6fea8fd0e8e02f93a23c7257b2c6146ff67ac0358	\N	\N
9e455e45-c860-8e44-86a5-b0c27a15a3ad	33	2024-01-01 00:00:03.110578+00	2024-01-01 00:00:03.110578+00	2024-01-01 00:10:33.110578+00	2024-01-01 00:00:03.115408+00	2024-01-03 00:00:03.115408+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe5f07b72bcdf61157bf16525696eac52	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	binary	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127ed5c68f8c5948ca91632a8ed56917f870c8dcea5a8af21ffc1e053731f230dac7a37e271ab1dc05fbe897713fc4ebf79a42799879c8d903eb8f5410e5d3d15f831715e57ccce2f230d3b904054707df0edbe	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12713815531f6d06b98b2d6e673c7e948d4a42e4a8d7c3f95695e9c0e573dbf2c00fd2d7cf493f098c6955cb3e5f7d8b286090a4b47ea1d69480aa62a3d0fef906907d24807f459bf761515b2357b8d20ebee814ecdfc39dcd240af3fde34d708ebbfa2ba31355382ebbdcf3288ebc8d1b05ae3375b6afac1acc8e46d4b1e4e681fd9f18d0f7d8bae9549535214376cc7ebb0e2f5f30eb1cfa4c0d7b2372db867fca895cccf0646b1cc13fce52c403cd2af605a9441c593f7c8619f517ec9c6353a844cf0c336366be3288e0f7138e3468a7025eb94c8e5ab9c1c65001a57b3f6e6b5076ccec56139df3cec8bdc4ec7c389be38c1ae865caba1bb62fe0131f290c78e27c4a5fcd83d3356f53458381ac0acd4d899ff3ad4f7164ce68f09020785e3075a05a69242a0259dd8a58e0d8d29d598e46ca1d10f6af50e3e8e37255154a5a8f029ee8fbba6fbcba4f9671455629aea13f75175029be43fa50dc5b385c4f81992b6857af091c5836825c038fa28e0ab4975568f18bf88d22135c2b0a689c2c603a803a8525ef3579cb12cf3fa4606ef570a7cfaaacd228110d9687d0492fd7189feaf818599c32f2e2cfecf7a94730ded42	\N	\N
de9d186b-a74c-8e9a-87c1-0c1f7be30259	34	2024-01-01 00:00:03.119714+00	2024-01-01 00:00:03.119714+00	2024-01-01 00:10:33.119714+00	2024-01-01 00:00:03.124464+00	2024-01-03 00:00:03.124464+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xccb9f7bbfc38f31e94dfffed1e627712	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	empty	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1277def56dc0d8987730d518f89514d795ab96d55112bc73e0d00ed67a454bdccdbb3d6e3134b20ecb6defe642be1ab7a65f801ae5bc7a7bd93456cc4bd458013d39f0aaadb2ff1a0e8e754adb9b7f622a1676e	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127a6dae222f8ec17220b5fb4ad72de09afdac6360fffab6642da4f4f787a4b49a706afc170cbe03f850ab14e7a6bd4b7808c578e94fbd21d93006ee8fc168059df42895f838e1d2806586808e931b1ac7ef3ec9c1852c34f087a61c428838011fd59	\N	\N
c67ce43d-117e-8c70-8844-db15a81e76c0	35	2024-01-01 00:00:03.128637+00	2024-01-01 00:00:03.128637+00	2024-01-01 00:10:33.128637+00	2024-01-01 00:00:03.133503+00	2024-01-03 00:00:03.133503+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xf08a6be6c04c4bc945452afde24054c6	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	no-content	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1275483f0ca645268d120897ca216858e0684ff213724174c5007f37df7de82c419c9672bcb1fd177b70c27b9f1c39b2d2e8a9a265e3067d0ff8693c9bfe233652e0b9d2c7584295c4dd30f9c4dd684f26429fe	/orders	POST	/orders	\N	\\x3420323034207365616c65640a0a	\\x01e5299fea6bf8c127f119ad51ebd0673504412b10554760ca7af34a87f3a25bb41a1c8255f403658b8b059b7b67c4901cc01429e93869c4294d64e4e38f406619fc59b00711a12db14ce86de0384a3c3932f59df9f6aad8b9a202726709dcfd7747d888ae9d266500df	\N	\N
568526bd-7da4-877d-8881-183b3ebe276d	36	2024-01-01 00:00:03.138009+00	2024-01-01 00:00:03.138009+00	2024-01-01 00:10:33.138009+00	2024-01-01 00:00:03.143149+00	2024-01-03 00:00:03.143149+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x42c5fde9469155c24c5191c44b0a3f2d	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	repeated-headers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127a6fbf90d28837010b5ee72ae74874b4bc32da2b5c504739f8e818f0cc2c4197084de05f3971c6a7d04e99c3544ea578003caa175dc8117f5bf01dd7bfae2baada1a077bd15f95eefe7ae08582ac0018259e1	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127cc9513015b61d330cda90de0810e3e6b19df39d465b47ba728f0286f5fcd459f1570dc089e421b888f34a8aa07e8a4c13851ddb2d07a7081e1ca0fb9f76fe069c36b6d02a48a0339ce59aa211ca0c196159f2fcbe0ac43250f2fd1472d6af463947bf12dd1018740c63d119cc1a6e5b88adbcaf928edc8ad3c83b81488ff0ba3ff5ea0081c53e873c1b76f4b5d0fc4387eeee50d6d81af5276be04b9a6bece79681ab10c8e85f3f4f7a57e200e1c56204c52bb7ae36124359c32490c75148aae9b0d80211e6bc60d3189f4d6b4262e5faed0f180da82709ffd852f2ad051af9c979d6985b89067cf34	\N	\N
325c14f7-1f12-84d6-aa0b-d6e7631dad04	37	2024-01-01 00:00:03.148084+00	2024-01-01 00:00:03.148084+00	2024-01-01 00:10:33.148084+00	2024-01-01 00:00:03.153486+00	2024-01-03 00:00:03.153486+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0a9f9474011c727055d27ebc061a622e	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	trailers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127997714f74874bdef6de06f77409be702f431b9b8a905a7e5e45e638c6878b8affc2ed7c33bbfabbaacc0f1fa72e9463e0efcc066934a0905760f3c94d10918f821aefb2555ff2680b64b1fb5ccf92978788d	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1275b9bdfd6a524f6fe2f565d6b8d8f43935aacdfd188b0287f6a7de5a37f81bcf047f692f1e24e29a957a9df395ba3c204dc546376847b00d08091489e68a9d2d217870a34b7cb6d16163bd39bedcfcfb404d438b0d3d157d916d3779c3bd3964bf1ba7c939137bcb93173a65a4b1097fc6d55aa97553c5fd48664d70fd8a8dd8cdd6e563ccd6b53552d98056cb7c635715cfa27f4dcbfbf47a25c3400ae24f801f243459f2d3797308ff0a0ad95275de8850f39d68c6b9f734fed7628c5cbc396df379f8f289cf3b4032c	\N	\N
3778ec08-95cc-8c2f-99bb-91a2246cfbd1	38	2024-01-01 00:00:03.159261+00	2024-01-01 00:00:03.159261+00	2024-01-01 00:10:33.159261+00	2024-01-01 00:00:03.164351+00	2024-01-03 00:00:03.164351+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x971aa84f9245838d404503d8381002aa	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	traced	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f0068cab2a38ad068d156c2bd2157717e93b73f5e3abce3a1de4f6d7d57aad66a1cc5a743be54916d617cdbf7b62eebb8936cede261695ba19aafa5edf75195d1c97de649ca5fc84c98818167c9424338a9f	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1276c52edd893668b414ea3acfea1240f145b02001666e62047cc7178f400ef3c23e0ab585d242e1900dd60d233bdf1b0b868db7eceaef60daa8684198d0452b949d864fe00d0d1589bbc1d2c38a5be38ce31e1b5d320b85353fbbb46764ab4de361fd02b1917bcee4b20379e522c31d01454c6d03425e83f6384fe0e009e7b3774793bbafdefa080e56c324bea05d40ef3a8b6d8a8e667969677fc5960d0a9523607cd609742ef047ba3348126f4ba9c2ce0bac2b57d18f2921e2c8f0d3607d18d8a6b06f638e85ec4d5710bacaa85e0f742a5f0da454b9cb0115d4ed0bcca2a571416be1667c47cb9007c41bad7	\N	\N
80e756c7-3495-896a-9253-d663b76e64c4	39	2024-01-01 00:00:03.169395+00	2024-01-01 00:00:03.169395+00	2024-01-01 00:10:33.169395+00	2024-01-01 00:00:03.174351+00	2024-01-03 00:00:03.174351+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xdc8239929693007ef051e12dba6f8f43	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	compressed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127a771b59f1d594776f7743ef731c7263f11e3e9fa153ba3beb1537dcce46ec37c02d3c0d097a29442ee13f93b030ce89709981652478c4e52e314012ffe250630acf1b867a1b26e27afca935c1c9d4561186e	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1276f28cb4c986657ebff706c329dec59b95cc718c7e33b9479bfb69d7f7f43dd17a5b05a07e0e5768a4d7a7d6f00a4221ed652ca496db8d63e6136611af7893ac2d5db27e27610ee39c45a28290726b8cc04a384a27ba868fbbfbd06f996533fdb96ad0b43247bc2ec7bb409132ca1e5a04ea717d186ff2180b187fa485e51c6f6ec26e71ced5c3cabcdf4e6b3b6e5cf319e6adae5de1b229020b832067cf25eb00d9a348e8dbd539d81162b167723c3252419cc7fa83d79716ea9c194e6cb21102a6c0cb6311910527d51de4ea444eb7b7c2a3eb8333fa853f848c734a07ade4ead1c12fa8b249e7dc1eba98ffafca3eb868e1c92a0679fdac8b6fc4926ab	\N	\N
4b941da2-52be-80e9-a0ce-6d1758317ba1	40	2024-01-01 00:00:03.178789+00	2024-01-01 00:00:03.178789+00	2024-01-01 00:10:33.178789+00	2024-01-01 00:00:03.186262+00	2024-01-03 00:00:03.186262+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x05d13d80468f7996990e11a56181c4c3	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	query	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127896addb5bfe2e2fb4ef3d041017e2710aab8f17e87c8de9bd6b2d3b86f4dd2b6803e9dbd28e3402ca2e5d170dae75e9827420ad5f9af1ee9562abbc950245bf04ab54d5edf4e18229a68da8d549049147de5	/orders	POST	/Orders/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127878f488bbc3be72747054000cb94e30d3d868ff722f4428eca6191cb9bae49e7ef7a7017bbbe0b200850310895d5cc64dabeac454365866a2514075173aa430bd81da2b7e48afd197527c26cfcb834eb93c5d3cc969d59b21155f3cbb8212ca7e3b52ab0cf8241463a07ef9c8d0c66927e763b03709042453ceed9cd468dcc3151eb4785ef21feb54037e2e9c3c9007a81f1a44161262b7168dce4c0b57c6ee7aef0d2a20555026103284038aa3b834e7709e8a08ad18921d2	\N	\N
c711e0af-ba27-8cfb-a477-dc06dad4b287	41	2024-01-01 00:00:03.190592+00	2024-01-01 00:00:03.190592+00	2024-01-01 00:10:33.190592+00	2024-01-01 00:00:03.19578+00	2024-01-03 00:00:03.19578+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9166e1315449b00dc5c4a26828aed978	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12748ee0dc8549d4a50e9056cd4ac1758cc276d16851e4e4ce070b64d84f4ccc4c17cf58b32222046fc285cd8df95cc321977c862b641d72c595626e4bb0f4ab21de9011feb1d78f2f181a5ddfa4644e57a0096	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1273de5a69c9a30080f56858afd2cf6886bb1833410281f4ec3eb4393838e6c278a4ed6769866753196ca9ee6a655128b46202492368fa8fb9adb0325dde9da5ae27afc411f7c7cfdf67b518900c3a1f91004b99ac2fa7ada0cd6614acef8278964b9b334c3b874a619ad25d0868fddb475e94a8e502540288dd1f52476712b18fb2dcbbc2add49b7e7e7460a8545d1d0c0f421714bcd202a25952ae6ef94e77ae30410de4b3c4a6379047d6ce4631e3bee1b119c6c0e014ac9	\N	\N
8812a293-f421-8c65-99d3-1ad05b848c0f	42	2024-01-01 00:00:03.200188+00	2024-01-01 00:00:03.200188+00	2024-01-01 00:10:33.200188+00	2024-01-01 00:00:03.205075+00	2024-01-03 00:00:03.205075+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x35d497343602b5007dfa7af195d7f0c8	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	multipart	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1275d0d701f55a9209ec3317a0e1d1aa6ae93a94d0255307d2a501d60c22f80da5ef5ff7baa87f55c78a49808268f16a891fbe2c347d53a375a8ded33e28db78c8e49018fa702eafac7a75c8b724e7087556369	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127ebac5bd032b8fb0b39964b7c714b1aa53e31cf93331decf1bce3d3de7debe4b13c8f4a942374ffd7634104944105cc55eb1911bb6009ec484a61625547821c12960edf6abd54a27beb21f0766e55eae964377f5434f5dd12a4de15dc2c8bbb12cd97e27bf02db7d399b3175480ad334cf186ee11d5cf98fdd7d94199cfb3a94e5be44f251aa7c8083d587191aa3478755a5ad039d9a880eaa0ff882d434db8fbfe700277b7b8847761d1c5c8a4e468c3f69eebcddc87a523bbb95c3ba6	\N	\N
1e2aec87-9564-850a-904d-fb4cf91da49a	43	2024-01-01 00:00:03.209614+00	2024-01-01 00:00:03.209614+00	2024-01-01 00:10:33.209614+00	2024-01-01 00:00:03.214848+00	2024-01-03 00:00:03.214848+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x448ad5752e8c8f414230e1f351518798	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	invalid-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d4b172c5813576ff0ddcda7fb2088b002c1e404d2e9ed2ebcca363f55062f7befd98a7fbf9f3fb47aa8d42f21186b696c455fa39d77027c51591285d9b65753ab7a0935728ea98fcf81c20ebce3b2daaae16	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1277fe8f465e77301bc06f5012a40806dc0c64a9fd360a6661d0978dd0d80022af3564941f2ac36997289bdbb92f8d6899d34c25a714c39e2bd69b859fc4823364e4b23fe18e2c08c64fde913a23cb40ab903f9ddd60aebfc73c232a33aba9346ac4cea5d7f971cbfc613dfc5c85e605922b6073bdeb716509de0909ab8f576c77ed2ddc046f216f8a1f641691657d8f302b5fc32a26a9d3fe274bf1aa848d8740775b906d4443e91e993b59999e854ca91976b0ec7a815633eb4e2ad818eeeba18	\N	\N
12756b0c-5286-8590-bfd8-07be15e565ac	44	2024-01-01 00:00:03.219399+00	2024-01-01 00:00:03.219399+00	2024-01-01 00:10:33.219399+00	2024-01-01 00:00:03.224421+00	2024-01-03 00:00:03.224421+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xff492849978ba0528c936d361e33b1c9	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	method-override	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127556023d72eb65ff885df9f2e0a03c825a62af987867806f9fc8752d7fdde76a01e05e0b95c3a288078d40e387b56fb39c4e3964c8a3a20b95c0d650b4a45f7e5d1183f4c4f00e63c8b99c6c73403226722bb	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12738fd2a1b28349ca5bdce66761f0748ec437d4d12ecf66b7c61c5479919555caa43bee3518ca01374e4324493a97e1294e7a3ac1debe1bbb5e35fa74ac36564dbeb0addc23d63755b22081ec5425522f21991af3a8ca19fa9b3dbc045f38729350296d4119f9e80166fe63e292b775cf9c508fe8d7a2c9514a6b8451cf43706f264df65ca99366aab82ea076482f2ede61da0c84aba57844386cc5b60c7e29e96d463472607fd6f913728a49b83dc805ac626f2cceadc6f95fe9133f615326563d30637	\N	\N
8c7bd95f-97eb-89de-a3ca-8b1c8eec7c6c	45	2024-01-01 00:00:03.228863+00	2024-01-01 00:00:03.228863+00	2024-01-01 00:10:33.228863+00	2024-01-01 00:00:03.233938+00	2024-01-03 00:00:03.233938+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8edd77ee80d111fa0fada402f283bc9e	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	recipe-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c48a2e50f4f103621090a9ebab56679f84a660bf36edf2b1a53d97cb8eaf7686bcccc0f6dbacab4dca73f647d396d52c1753932e805827bc4bf2773d4aaad58bfbc793ec6bb20d7b957ce35db4b691515e055c9e8d4b425787c6151fa6e3abd52c1698a9ea354ac1fc61840b8caa33fd9fc6ece1879571387492db47d9bb07bbfdca14a9de604f8b66e8210400	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127af9c2dd489599da3f8f7811bbc9c59612ad9b8ebb30f298c7a9e95fecb8d1a9efccbfe2bc9acd47ca40cae278d835f2583bc1a5ccb05a1080faabac25c2ab49faf54b04dab9c6928ae95c3bd6c28fcb247b9dc3a68c0c72ef5bf12d24ac618e8058e69cab2810e9bd3979a9338401520ffaa46810da4faca093b94a5f32796be2a44497adab080c41fea610c8463a99878c42a74dd123660edac6702a95550c87cb1bc8d6fa57e8ea76830c7e5b08c8a3324f623d09f874b9c6a58a809a0fc	\N	\N
b74ea7e3-5462-8f58-a4f8-c7db1ee843a2	46	2024-01-01 00:00:03.238291+00	2024-01-01 00:00:03.238291+00	2024-01-01 00:10:33.238291+00	2024-01-01 00:00:03.243186+00	2024-01-03 00:00:03.243186+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5c63869c35d846c2488ad77a8d9f290c	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	recipe-form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12733448765c99ea14853c3658b2944153ab12b7b855122a6e2476ff7a977bf15c69c59697d61daa4832546cbf90402393410c2b6c4c6a6a87534f3b7a0c1a349f5aa7a1d7712905facf18416075bcb30bf05ed387bc28c6c6dcc4dec66447cf7afff4d7ca017a506a67bc07e0a3ab6b673493161bde05e4834476b312f41b15ad08311df761a9072cc438993223d	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127114ed474c0405bb210318ae303a24b7a26cdd9a5f147f9a8d8189245742a9f3f3eb7d7cd738c29aa0e1ecfe7874a9d18dfbb89ce76df0b7e536cb72431f54d125a22645922107cbb9af83cfa12e678e5de21d566b933b98a9d25b36af9e7dd15d8656d9634f67ff1b188ba8f266871dbf92a04f99aad0cd6d1fc2d4e45e4fa2d136a579eaad363a1c300600b32e8e6c486b12ed7f5ab8f77421e9e96b51397e054aef47daa3cc6c750d851e85c14334264c1023f5f8ba5974b924aea718142	\N	\N
84c9bbbf-51bf-81dd-b7d7-0d967010b77e	47	2024-01-01 00:00:03.248032+00	2024-01-01 00:00:03.248032+00	2024-01-01 00:10:33.248032+00	2024-01-01 00:00:03.253025+00	2024-01-03 00:00:03.253025+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x21442c2bd82cab0b7f5bf799fccd0c84	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	quoted,"key"	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d6b3aa006262c0f1831ae96980e71a0dbec9c18b44e9c21fe3ec8b296d1ac0783f99532787ada50ab64df3625d786b125b05e9bc31d447f677029f3d8e155c53fc1daafccaef077c1d91274ba21ba7105247	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127bc28f2739eaa940cf37fc70ef924a0faaf9b65d24812fc62fde525811a5b8e2da183e67cdcd23c6509686463e086421d58c7cb0951a6ca05e1bb1d99fd99f41566c853002a36b1651f8181b06ff119426e205920339d41ecbbb0949e1a2cb9c65c12aaf242d23dae222d7f342d627400a901a0f36f2e508009decf948ef4103433c93c0d3aa9b55e3fedf778e1b337e5bbfa56312128a4189259eb0d931d5480343724891f8cb510ee2fb79b89771c6ef702634069bacde895f0a56ee5bc4835e65e1e5f3c09f945912d	\N	\N
3f469ca2-9e0f-8f2a-9593-cdac1b6ef8fb	48	2024-01-01 00:00:03.257768+00	2024-01-01 00:00:03.257768+00	2024-01-01 00:10:33.257768+00	2024-01-01 00:00:03.263706+00	2024-01-03 00:00:03.263706+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x338b06f78e25fa5065a0303cce63f9f4	\\x6df50c422ccdf595630752d852d8b291	encrypted	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127bd4929054b6e3191aeb19dbeeab9a085113da1c2aa4be7ba74376f276d18b7da81d15ea76b0c4d633a5a8beb66fdae412a8644dd5b031693d722e8ec3385f47ed0ad82055dca44629e5fc82d4eec48d05cd8	/composite	POST	/composite	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12735498dd5c2eeff28b08a459e6ace60f4ae3700861f14a6f20d6aeeee8f3240e071cd648c08b98065b122896863b8db10f5421609bec677e262e46ef1617007adb6d649ca348699768b892f68e022eee168b8e8a51b14e79ba3ea4e10e977df360b42281f1f3847a31ed127a813750661253efd3b845d0a3f32006692821a0d4f258b6228ea76e7883f84062ec96aee01bf1fe9e11d08ac8fe170ab5c469754ce474c36d4c055e88906b5b202b2c00e7db420e45a704eaaa43c25a15e2b	\N	\N
bb706bca-c217-81fe-b6be-78ded006a023	49	2024-01-01 00:00:03.268208+00	2024-01-01 00:00:03.268208+00	2024-01-01 00:10:33.268208+00	2024-01-01 00:00:03.273037+00	2024-01-03 00:00:03.273037+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc399b91adec7c6ee9f12d06e16b61728	\\x6df50c422ccdf595630752d852d8b291	encrypted	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127681e08fa70aff12e5dcfb143ffb9633dfdb7e52d276836e64a9147c50cc17020033b65ac98d0f3b96fc03bc7e82a3a8a3b421860b999a217a888ce9218eae6d1d161c8542823eb0a6ebb661aa638dc49871fcd5138a3d3f935d6c6540b	/webhook	POST	/Webhook/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1272f0962591fc95f9d77c85bc88604393723f17b40dd6b0ca04e412f325475407bd57d6040821d7da129ac46a961385baf4c19b7d03692d582b8f1d786ea2be24c62911bca6e570a84ba6a9f832d59a6857655e8635a52ba078e73ed5ef0c34fcca44d678f6ac96f129d95a8158857e23461c30132cee725a73fb770567979a3db7a92949260a450ff6162d884a4d503b2c82d9003e9af7e76e2158ece6f0ba37f10bde64e8cc57d0ba6cd1d3fe753fe3c6e6d03e56775042ad77b	\N	\N
0a5d143a-02a9-8b5b-88cd-161f531775b4	50	2024-01-01 00:00:03.277202+00	2024-01-01 00:00:03.277202+00	2024-01-01 00:10:33.277202+00	2024-01-01 00:00:03.282417+00	2024-01-03 00:00:03.282417+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2a1591da9f98b7678418e412b5997894	\\x6df50c422ccdf595630752d852d8b291	encrypted	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1279afb27a3e3de6138901b4e872c546912665aae0beed581e58c041f43e88f9e4b08e923e3bdad8bc8c094c8f02ec90e3447c82cb9a19459116b50a7529be8592b542ce6a02bd4e4e21270572a883adb9968cf	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278bd15f48b1ee26e1719d617cfbec58837129431feddd1a9df162bbd113bc65db6f46c8be576adc3c8d8a3386c93dc4b4a3c9beacfa46e2f3be62f0c2001f9c1ce0c3e99729ccdfde1aa07eafdf86e040a94e2c42f848ff4d396b5953da01e2ebb32095e35373c132a9de61b350b7afe11bc5fcea815782fe187096084bad58d898be49ff1e944b1fbf86e60a5dbe481e1b10fc97d4bdbd08f67f2c598682aa880a9496057c65738cc24ef24cba541e902b7e271f197fcadba01244b7	\N	\N
a36eaf54-85af-89c4-b623-19b9d21ff4fe	51	2024-01-01 00:00:03.286999+00	2024-01-01 00:00:03.286999+00	2024-01-01 00:10:33.286999+00	2024-01-01 00:00:03.292477+00	2024-01-03 00:00:03.292477+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x220ba0eaef32279755eca5911759d882	\\x6df50c422ccdf595630752d852d8b291	encrypted	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1274c48cb121afee7831e37c03bad59b48db9b6ae72f16631ebe20a3fcd2c86b879ebc694643cc10eacc2aea44e896e0dfc6af72d62d08053565180624dc41c895755c8d6b4ba055bae8d1b5d505ca617001cca	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1272665b019b252669e9f9b8a9d41dec0893d2203d47cd3fe5b4d02596b22a8ed54b960c74c38208e4053defcb62629721d1d60b7cc4f648141fe7fc5884b53751d9db5eaff84a57e541c2512ae5b17074e0c1b81fe384adbc9bfe0f042707d52ee39d8f00a28773c84fa71016a992c17837eea73554a7e1d9602c13abab18a02696128ec66926505ac685c492b6d6505f3679dffeb89e6caf8322bebb39159be23404e0a70af850c5fd26a949dae45038e9b5d3151be	\N	\N
516e798e-ce91-84bd-a2d9-f01973999c79	52	2024-01-01 00:00:03.296757+00	2024-01-01 00:00:03.296757+00	2024-01-01 00:10:33.296757+00	2024-01-01 00:00:03.302687+00	2024-01-03 00:00:03.302687+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9169f4eba81d9670032cf17dd6c9505b	\\x6df50c422ccdf595630752d852d8b291	encrypted	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1272fe93ab8a9698792cd3a6b1e0f2c4d7020c8c7b10938143120f7fedf71065d3fc955f820498de8fa067bccecebc066aeb0e246a5b22c4ac0bedf7da427ff101768a3f9648f8ae2b8e752020d1fb8e15519bb	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127b88b1d2d0d9eaa169fe820f9804b0b155e07eafe1aa52313b1215123eedcc57b51d35791c91c4b1b2e51ce8c0f89a4b52a83304006c2d5614a0ee90b888bd6bb59e20924dc4cb11e5b213cca3b66349a4aac73d6adb17bcd492aa431b8b3ca5f625eb2c7a434511ddb6ff3baccd02a978bcb9ddd569477cde4f5ff5e9aa176bffe2a685a90858ea07a78524a2984afab1503a6dfcca2bea7591a1c2d53b83b52ca607e6818696318be39b450ef2da781c6eb5c8ca63e087b3a258151	\N	\N
697a878d-893a-82b0-8c69-30d7e267bef7	53	2024-01-01 00:00:03.363715+00	2024-01-01 00:00:03.363715+00	2024-01-01 00:00:03.363715+00	2024-01-01 00:00:03.370812+00	2024-01-03 00:00:04.363715+00	0	172800000000	2592000000000	\N	1	201	t	completed	\\xe79c0e6f0f0d448f919241a67a0372ca	\\x00000000000000000000000000000000	default	sql	acc-1	sql-interface	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\\x31203230312073746f7265640a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e0a0a	\\x6f72646572	\N	\N
13e535f5-1c1b-8e34-9222-ca5e996d6e67	54	2024-01-01 00:00:03.422153+00	2024-01-01 00:00:03.422153+00	2024-01-01 00:05:03.422153+00	\N	\N	300000000	172800000000	2592000000000	\N	1	\N	f	processing	\\x32c670a77d3149b4b368d8804a099eca	\\x00000000000000000000000000000000	default	sql	acc-1	leased	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\N	\N	\N	\N
\.


--
-- Data for Name: idempotency_nodes; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_nodes (owner, alive_until) FROM stdin;
\\x6df50c422ccdf595630752d852d8b291	-infinity
\.


--
-- Data for Name: idempotency_queue; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_queue (id, token, request, enqueued_at, scope_hash, due_at, namespace) FROM stdin;
27380c4f-3e79-8563-be0a-d0e392813d47	\\xd69f54f2b2cce7a51d80ea7c8c787b68	\\x010100000004504f5354000000072f6f72646572730000000a00000004686f73740000000b6170692e6578616d706c650000000f6964656d706f74656e63792d6b6579000000067175657565640000000c782d6163636f756e742d6964000000056163632d310000000c636f6e74656e742d74797065000000106170706c69636174696f6e2f6a736f6e0000000d617574686f72697a6174696f6e0000000d426561726572207175657565640000000b782d746573742d626f6479000000046563686f0000000e636f6e74656e742d6c656e6774680000000238300000000f782d666f727761726465642d666f72000000093132372e302e302e3100000011782d666f727761726465642d70726f746f000000046874747000000010782d666f727761726465642d686f73740000000b6170692e6578616d706c657b22736b75223a2022415c7530306539222c2022616d6f756e74223a20312e323065332c202274616773223a205b6e756c6c2c20747275652c207b2262223a202d302c202261223a20225c6e227d5d7d	2024-01-01 00:00:02.072891+00	9159785888781486379	\N	default
4412d929-ec7e-83b1-ba8b-335d6dc5a46a	\\x45d65a1c8f9c2c3a5dce8104d65e29f0	\\x01e5299fea6bf8c12751deb6a9494ca5f156b67f051f08f9754d01cdac684c133b126dd9bfdbdb6b88c001daad6ac9d74479b3e082668372ab6fc9855a9a081c3f7098a832fa7f6aea7595e80f79d3362c211e59b7d13868af416bbb3eba3094b4d7fa1f35f1e001960644f25c7597fe8f3ad366b019fc9fafbe7383b62e37d2a2404d04d6ca64dffae7e7f271fcac40aab1a95df1bda7a479a187aec52da0110b3ae631b7fa9eca651f66962e0c7e27590118c3173cba7701adb5a3e814b4f7ff45262976562313736c1af2ba768b2d2c461fb63b561029a9567433ca80e8ab6ab905add4649576ac7538d7286fafcfb5c82dda1385c92be032b691fce50bd8ab43f327187091b4c553207dcd1c2b013fc37bfb8b0a92b45b308e15c45a940a7585be970e7fe4a3e29784e8a2d043d249ffa68dece28e619f07d72929c1daa5f0ca417c968a1dbbb158c62759bded0b786e8110e307c8e262ab4d62546ab0327e176f166ede23c75726d3b24984eadcd3fe46b554ac788eaa070c985bab72d69f9fe88480c057291e0ebecf9ab00b694ec3d23552691a5e5fd71c904192743cf20275fa1c1949c6ef536950bcea7a9fb9dbaa9508a7cd8ffbfde075cda980f1724081fb	2024-01-01 00:00:03.02829+00	-1027002988059785800	\N	encrypted
\.


--
-- Data for Name: idempotency_steps; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_steps (id, operation_id, check_at) FROM stdin;
\.


--
-- Data for Name: oncekey_schema; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.oncekey_schema (one, version, oldest_supported_version, copy_marker) FROM stdin;
t	1	1	\N
\.


--
-- Name: idempotency_audit_seq_seq; Type: SEQUENCE SET; Schema: oncekey; Owner: postgres
--

SELECT pg_catalog.setval('oncekey.idempotency_audit_seq_seq', 1, false);


--
-- Name: idempotency_claims; Type: SEQUENCE SET; Schema: oncekey; Owner: postgres
--

SELECT pg_catalog.setval('oncekey.idempotency_claims', 54, true);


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
-- Name: idempotency_queue idempotency_queue_pkey; Type: CONSTRAINT; Schema: oncekey; Owner: postgres
--

ALTER TABLE ONLY oncekey.idempotency_queue
    ADD CONSTRAINT idempotency_queue_pkey PRIMARY KEY (id);


--
-- Name: idempotency_steps idempotency_steps_pkey; Type: CONSTRAINT; Schema: oncekey; Owner: postgres
--

ALTER TABLE ONLY oncekey.idempotency_steps
    ADD CONSTRAINT idempotency_steps_pkey PRIMARY KEY (id);


--
-- Name: oncekey_schema oncekey_schema_pkey; Type: CONSTRAINT; Schema: oncekey; Owner: postgres
--

ALTER TABLE ONLY oncekey.oncekey_schema
    ADD CONSTRAINT oncekey_schema_pkey PRIMARY KEY (one);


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

CREATE INDEX idempotency_keys_not_running ON oncekey.idempotency_keys USING btree (claim_no) WHERE ((state <> 'processing'::text) OR (owner IS NULL));


--
-- Name: idempotency_keys_running; Type: INDEX; Schema: oncekey; Owner: postgres
--

CREATE INDEX idempotency_keys_running ON oncekey.idempotency_keys USING btree (deadline) WHERE ((state = 'processing'::text) AND (owner IS NOT NULL));


--
-- Name: idempotency_keys_unknown; Type: INDEX; Schema: oncekey; Owner: postgres
--

CREATE INDEX idempotency_keys_unknown ON oncekey.idempotency_keys USING btree (claim_no, reported) WHERE (state = 'unknown'::text);


--
-- Name: idempotency_queue_due; Type: INDEX; Schema: oncekey; Owner: postgres
--

CREATE INDEX idempotency_queue_due ON oncekey.idempotency_queue USING btree (namespace, due_at) WITH (deduplicate_items=off) WHERE (due_at IS NOT NULL);


--
-- Name: idempotency_queue_new; Type: INDEX; Schema: oncekey; Owner: postgres
--

CREATE INDEX idempotency_queue_new ON oncekey.idempotency_queue USING btree (namespace, enqueued_at) WITH (deduplicate_items=off) WHERE (due_at IS NULL);


--
-- Name: idempotency_queue_scope; Type: INDEX; Schema: oncekey; Owner: postgres
--

CREATE INDEX idempotency_queue_scope ON oncekey.idempotency_queue USING btree (scope_hash, enqueued_at) WHERE (due_at IS NULL);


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
-- Name: FUNCTION _complete_for_gateway(id uuid, claim text, status integer, headers jsonb, body bytea); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._complete_for_gateway(id uuid, claim text, status integer, headers jsonb, body bytea) FROM PUBLIC;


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

\unrestrict Efg8vS1mto5OVJD0IcqNck1A9FVJ5VPNFa30B3qjxndhFXnHbzeb78caMwihJg8

