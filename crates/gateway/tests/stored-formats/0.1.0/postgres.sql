--
-- PostgreSQL database dump
--

\restrict xNKidzO7earQhpqd90dOfXW14bUNWYPj01gvaOpJmI3Zo0LTfJdaQxsknK539Ar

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
27380c4f-3e79-8563-be0a-d0e392813d47	1	2024-01-01 00:00:01.185201+00	2024-01-01 00:00:01.185201+00	2273-11-01 00:00:01.185201+00	\N	\N	630000000	172800000000	2592000000000	\N	0	\N	f	processing	\\xd17d2a6b17a64a480269e33cf1e0dbbe	\N	default	header:X-Account-Id	acc-1	queued	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\N	\N	\N	\N
42084474-97ab-8541-b302-00487cf31b00	2	2024-01-01 00:00:01.211912+00	2024-01-01 00:00:01.211912+00	2024-01-01 00:10:31.211912+00	2024-01-01 00:00:01.222895+00	2024-01-03 00:00:01.222895+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\xa66468db9cf8f65d66d2c393c3861a0f	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	failed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203432392073746f7265640a782d73657269616c3a310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226661696c6564222c2273636f7065223a226163632d31222c2273657269616c223a317d	\N	\N
64796f64-4ed7-89db-9b22-c3f9ab7c787c	3	2024-01-01 00:00:01.228257+00	2024-01-01 00:00:01.228257+00	2024-01-01 00:10:31.228257+00	2024-01-01 00:00:01.240622+00	2024-01-31 00:00:01.240622+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\xe13981ce19b4e625c0f03c9b64b4c9f5	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	unknown	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
273fd428-81ce-87a8-9baf-339aef04309a	4	2024-01-01 00:00:01.245503+00	2024-01-01 00:00:01.245503+00	2024-01-01 00:10:31.245503+00	2024-01-01 00:00:01.251102+00	2024-01-03 00:00:01.251102+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x140d4b9421ff957411594884e3c4068f	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	too-large	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x3120323031206e6f742d73746f7265640a782d73657269616c3a330a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\N	\N	\N
6feccad7-becc-884d-9633-16c83401a462	5	2024-01-01 00:00:01.255448+00	2024-01-01 00:00:01.255448+00	2024-01-01 00:10:31.255448+00	2024-01-01 00:00:01.262343+00	2024-01-03 00:00:01.262343+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0b7b71e31435cfcd18369c43d9cdac68	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	json	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a347d	\N	\N
6c8eae25-c603-80de-bdf7-468a2a923bb0	6	2024-01-01 00:00:01.268763+00	2024-01-01 00:00:01.268763+00	2024-01-01 00:10:31.268763+00	2024-01-01 00:00:01.275478+00	2024-01-03 00:00:01.275478+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\xe8dda0d4deb4999954d87f675bb993d6	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	server-error	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203530302073746f7265640a782d73657269616c3a350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365727665722d6572726f72222c2273636f7065223a226163632d31222c2273657269616c223a357d	\N	\N
1f537646-7988-83e0-a935-80fb9643c075	7	2024-01-01 00:00:01.281151+00	2024-01-01 00:00:01.281151+00	2024-01-01 00:10:31.281151+00	2024-01-01 00:00:01.288837+00	2024-01-03 00:00:01.288837+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe9971dcadd360cc226cf0191ebeea83f	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	binary	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a360a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\\x000000060405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c	\N	\N
b790a84f-5c4a-868f-8242-8a8b91fce074	8	2024-01-01 00:00:01.294985+00	2024-01-01 00:00:01.294985+00	2024-01-01 00:10:31.294985+00	2024-01-01 00:00:01.300862+00	2024-01-03 00:00:01.300862+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x62980c408f495b62a26d8459750d5022	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	empty	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a370a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
7b378bb9-6b20-82b3-8aa5-e94de05c085d	9	2024-01-01 00:00:01.307173+00	2024-01-01 00:00:01.307173+00	2024-01-01 00:10:31.307173+00	2024-01-01 00:00:01.313682+00	2024-01-03 00:00:01.313682+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xbf984110f9ecb54f9deea05d64047c92	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	no-content	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230342073746f7265640a782d73657269616c3a380a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
c125ca7b-43c6-84c1-8cfb-813fe062b4d8	10	2024-01-01 00:00:01.320933+00	2024-01-01 00:00:01.320933+00	2024-01-01 00:10:31.320933+00	2024-01-01 00:00:01.326665+00	2024-01-03 00:00:01.326665+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x33063ac493431afce9b0d7e11988df60	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	repeated-headers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e3b207469746c653dc3a90a782d656d7074793a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a2272657065617465642d68656164657273222c2273636f7065223a226163632d31222c2273657269616c223a397d	\N	\N
ed12a203-18a0-8375-b4ab-62110e796045	11	2024-01-01 00:00:01.330911+00	2024-01-01 00:00:01.330911+00	2024-01-01 00:10:31.330911+00	2024-01-01 00:00:01.336367+00	2024-01-03 00:00:01.336367+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xce69162f51a8eef4eaed4b06f26c04c7	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	trailers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x32203230312073746f7265640a782d73657269616c3a31300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a782d636865636b73756d3a310a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261696c657273222c2273636f7065223a226163632d31222c2273657269616c223a31307d	\N	\N
c8de5694-4fbf-8226-bd30-43f634e1dc13	12	2024-01-01 00:00:01.340944+00	2024-01-01 00:00:01.340944+00	2024-01-01 00:10:31.340944+00	2024-01-01 00:00:01.346528+00	2024-01-03 00:00:01.346528+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xee9677edfe4c05385555618b62039d81	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	traced	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x33203230312073746f7265642031313131313131313131313131313131313131313131313131313131313131312d373936636339643834323531656632390a782d73657269616c3a31310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261636564222c2273636f7065223a226163632d31222c2273657269616c223a31317d	\N	\N
c9fa99c0-44ab-8692-9215-5916178d7f58	13	2024-01-01 00:00:01.352069+00	2024-01-01 00:00:01.352069+00	2024-01-01 00:10:31.352069+00	2024-01-01 00:00:01.357895+00	2024-01-03 00:00:01.357895+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2208e6bebeae8167f680d503b0432e33	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	compressed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31320a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a636f6e74656e742d656e636f64696e673a677a69700a0a	\\x1f8b08000000000000ff15cc310e80201044d1ab6ca646b36aa59de7100b4c88858889b015e1ee2ce5bc647e417a041b61b7c2ec5718827b3f8959711a67f68b4a7677d27d4409c150fec51b2ab89406ee871eb011f5ac0d31f0bcf550000000	\N	\N
be231067-70e1-848a-a988-cb1790595043	14	2024-01-01 00:00:01.362335+00	2024-01-01 00:00:01.362335+00	2024-01-01 00:10:31.362335+00	2024-01-01 00:00:01.369121+00	2024-01-03 00:00:01.369121+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xbca13ea596b6cdffc32a310eb217b32c	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	query	\\x7ace7dec8720f45fad43537ed9302c2835190f768f5f0f3b58152a00a59df363	v3	/orders	POST	/Orders/	\N	\\x31203230312073746f7265640a782d73657269616c3a31330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227175657279222c2273636f7065223a226163632d31222c2273657269616c223a31337d	\N	\N
f8912922-df75-8b06-828d-a91a193c9969	15	2024-01-01 00:00:01.373788+00	2024-01-01 00:00:01.373788+00	2024-01-01 00:10:31.373788+00	2024-01-01 00:00:01.379451+00	2024-01-03 00:00:01.379451+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6788822dcc5827f142ad22a43913c2e3	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	form	\\x62bd0ba298025d96d708e4c269a72bae210284173a86c99253663e6f6e2f168c	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31347d	\N	\N
eae8e5eb-1e45-822c-b5e1-75ed797e9a7a	16	2024-01-01 00:00:01.385332+00	2024-01-01 00:00:01.385332+00	2024-01-01 00:10:31.385332+00	2024-01-01 00:00:01.391539+00	2024-01-03 00:00:01.391539+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x20305aff214cd9028f1089249cc68a36	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	multipart	\\x012678edc07b36257ba48e02aeed7bc8b790088938bdd4c70dd4066ef3bda3fc	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d756c746970617274222c2273636f7065223a226163632d31222c2273657269616c223a31357d	\N	\N
46224a5f-0c54-8453-a9a3-bee8b2d0f368	17	2024-01-01 00:00:01.396563+00	2024-01-01 00:00:01.396563+00	2024-01-01 00:10:31.396563+00	2024-01-01 00:00:01.402235+00	2024-01-03 00:00:01.402235+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x03fd07eee46c0af4383598ecb6f8ebe5	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	invalid-json	\\x05da7e92657eb028416645871eeb5cd561f8152470f25fe48a050d410331bef9	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31360a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22696e76616c69642d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31367d	\N	\N
4c5865a2-75f2-80b1-9b34-f4e9b1b086ef	18	2024-01-01 00:00:01.407803+00	2024-01-01 00:00:01.407803+00	2024-01-01 00:10:31.407803+00	2024-01-01 00:00:01.413727+00	2024-01-03 00:00:01.413727+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xee557c7ea4894980297faf8e807db5dd	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	method-override	\\xaa1df34906573f03e333b735da955a83134a230a52d251b8d8b60f76be428c8a	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d6574686f642d6f76657272696465222c2273636f7065223a226163632d31222c2273657269616c223a31377d	\N	\N
d0156199-2a5d-86a6-ac98-6a2d01eaeb54	19	2024-01-01 00:00:01.421107+00	2024-01-01 00:00:01.421107+00	2024-01-01 00:10:31.421107+00	2024-01-01 00:00:01.428761+00	2024-01-03 00:00:01.428761+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2e0c660edf660ed64a3525d2d38cd7ff	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	recipe-json	\\x9a5bbe1876a6ebb117027ee5c862ad02398d30be7151f1315ccb82ea3ba64d91	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31387d	\N	\N
243bcd39-0784-8cde-89ed-89016dc2fc12	20	2024-01-01 00:00:01.435588+00	2024-01-01 00:00:01.435588+00	2024-01-01 00:10:31.435588+00	2024-01-01 00:00:01.441517+00	2024-01-03 00:00:01.441517+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3b018b902a7ebefc279aedce170e4bcf	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	recipe-form	\\xd6a1f806fa6b21c0ee521af09bef97f42f8304b3dfda6cafff4ba0bd66bec2d8	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31397d	\N	\N
c96f6806-a1ed-8385-bfa3-5001610efd44	21	2024-01-01 00:00:01.447303+00	2024-01-01 00:00:01.447303+00	2024-01-01 00:10:31.447303+00	2024-01-01 00:00:01.453018+00	2024-01-03 00:00:01.453018+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7758aa7d580b4ecb2d78f582531e0c81	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	quoted,"key"	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a225c2271756f7465642c5c5c5c226b65795c5c5c225c22222c2273636f7065223a226163632d31222c2273657269616c223a32307d	\N	\N
6b35e308-75f2-86fd-8d9d-ed42ed651859	22	2024-01-01 00:00:01.458247+00	2024-01-01 00:00:01.458247+00	2024-01-01 00:10:31.458247+00	2024-01-01 00:00:01.466306+00	2024-01-03 00:00:01.466306+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x55eb3e2fcd9b237b27832bf16b4f9247	\\xcf23a2bef5719566a5ebd94897f7a850	default	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0c09500be867825779fc3ef8b4d0ceca34b07c7bb66d1948ee7c3452b0dc5721	v3	/composite	POST	/composite	\N	\\x31203230312073746f7265640a782d73657269616c3a32310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6d706f73697465222c2273636f7065223a226163632d31222c2273657269616c223a32317d	\N	\N
86f89f70-fcad-89c7-8569-d0c5c87ea4a5	23	2024-01-01 00:00:01.471337+00	2024-01-01 00:00:01.471337+00	2024-01-01 00:10:31.471337+00	2024-01-01 00:00:01.477526+00	2024-01-03 00:00:01.477526+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xda30b954f2005e4c9020ae2be89a8075	\\xcf23a2bef5719566a5ebd94897f7a850	default	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x264a9a46b3fbd0766f35067f1a23441e8d01dd750c31a7f38e3546a018edcd44	v3-no-payload	/webhook	POST	/Webhook/	\N	\\x31203230312073746f7265640a782d73657269616c3a32320a7669613a312e31206f6e63656b65790a6f6e63656b65792d726571756573742d6469676573743a343039393363363339666662356631336130613265663563393363393635663130623430356632623837613337393237323338316461326462633135386466610a0a	\\x	\N	\N
1497765b-864d-8055-a793-06c64d2049c4	24	2024-01-01 00:00:01.48445+00	2024-01-01 00:00:01.48445+00	2024-01-01 00:10:31.48445+00	2024-01-01 00:00:01.491371+00	2024-01-03 00:00:01.491371+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb35ffb41febe37b94f099cbda24ddf25	\\xcf23a2bef5719566a5ebd94897f7a850	default	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22617574686f72697a6174696f6e222c2273636f7065223a22222c2273657269616c223a32337d	\N	\N
405cdef4-54e9-8d74-84fb-b72b36f835b0	25	2024-01-01 00:00:01.499386+00	2024-01-01 00:00:01.499386+00	2024-01-01 00:10:31.499386+00	2024-01-01 00:00:01.505861+00	2024-01-03 00:00:01.505861+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa238c70e36938b83274886559c63649c	\\xcf23a2bef5719566a5ebd94897f7a850	default	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6f6b6965222c2273636f7065223a22222c2273657269616c223a32347d	\N	\N
1e16e6de-b62a-8a06-ae5f-f6f639a41c1f	26	2024-01-01 00:00:01.510451+00	2024-01-01 00:00:01.510451+00	2024-01-01 00:10:31.510451+00	2024-01-01 00:00:01.515846+00	2024-01-03 00:00:01.515846+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0aed819c75858264180b9d4e74881242	\\xcf23a2bef5719566a5ebd94897f7a850	default	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365637265742d686561646572222c2273636f7065223a22222c2273657269616c223a32357d	\N	\N
4412d929-ec7e-83b1-ba8b-335d6dc5a46a	27	2024-01-01 00:00:01.873165+00	2024-01-01 00:00:01.873165+00	2273-11-01 00:00:01.873165+00	\N	\N	630000000	172800000000	2592000000000	\N	0	\N	f	processing	\\x2d1bf40397df87c19eafd80868e195d6	\N	encrypted	header:X-Account-Id	acc-1	queued	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c2e81e25ec00239fbffe75f00096fb49be36da2de064d543e1865fe627443a034670f87981949249bbb621945912247108d39a6dc255a9bcb2a77c268ead8090631e561b1c089191b4b9cbfea2159efff147	/orders	POST	/orders	\N	\N	\N	\N	\N
d7a8aff7-554f-8854-8458-0939cdff4f0a	28	2024-01-01 00:00:01.895793+00	2024-01-01 00:00:01.895793+00	2024-01-01 00:10:31.895793+00	2024-01-01 00:00:01.905541+00	2024-01-03 00:00:01.905541+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\xabd40cfd08983f3bc632194cb94e3c94	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	failed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127cab86037f3b4b3aab07f1740e143a12761cac414fed96cce99bb332c17280989419dfef1e8612a8ce3ab0ed3182d6583a0d676445250a3e1fbed194e4deacd050d8c4f0f45bede7f157e1bd5a1a4c4857dce	/orders	POST	/orders	\N	\\x3420343239207365616c65640a0a	\\x01e5299fea6bf8c1277944157ede72bf6ab0eaeff83467d1a24376ac1f55ce1c4b3c090aefb7d006a15dd2142f03ef57a6273f01d4f0f85b9272532ebb5c08a63e53eec04bb5365eb87d5dcfbfb6c81197e356348627394cc264ef119689b7d219f227f8e5762e21ae246b41e680b13a7288ae9be40a2f2e2dfaca6a9670929271bd09c6c3bc1bb2a755779186d008ec7b89aec2a8ce40a87c48148c6718bc3652ab708a1a130045985c3633f2f43530bbbdcc9ae0d7b0b1a2424004306f02d6f7	\N	\N
08bc744a-fff2-8102-b2eb-d951f7f32170	29	2024-01-01 00:00:01.910759+00	2024-01-01 00:00:01.910759+00	2024-01-01 00:10:31.910759+00	2024-01-01 00:00:01.919872+00	2024-01-31 00:00:01.919872+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x73ba1503a9cebcc889fc3ba27d0b0dfc	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	unknown	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d0907efa3457a821cb517de0cd5a7b060292c34db1ff0ca5130886dbc41e5992cf0f717a8a98572bb0b3cdde6bea02e82a43ad63d143c190de12b3ec8b2d1689fb5383840994e2636ab3116ec71e16dfdee2	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
b5dfabd4-f905-80e4-b7a9-13f42f66c015	30	2024-01-01 00:00:01.924958+00	2024-01-01 00:00:01.924958+00	2024-01-01 00:10:31.924958+00	2024-01-01 00:00:01.929851+00	2024-01-03 00:00:01.929851+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x587e7f433441261438dd587ba1ea78b9	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	too-large	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1274e86f2beaaaf2a741b8622db8f1dba6c10251fa35181024fcc5619c124c7114a813c634fd10bc832b83fc886b376028fbfb35b3c808813f4e2ddc55a0c2acb2da0a14d05b745ebd9d9645841ead751a59cb9	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1279a1cc1b6ac5c8c7d98d3d98d082837eeae5622ec3ac522b19efe11213454ca4f7899a7952f852a6a51ed80114bf97865ec544118c60d75fde6e08c93f3283720e0bfdfb328c92bd18296d82fecce73c6b5398bbb3e9ad551e3656a97ea737b373f96bdf51c15342859efee68c5fb03716933f5d5c11374a30695c7290fd311d1a64b80be1c083180a63a39	\N	\N
91f47bf5-760b-8759-9bab-ea2f10b0fa9e	31	2024-01-01 00:00:01.934881+00	2024-01-01 00:00:01.934881+00	2024-01-01 00:10:31.934881+00	2024-01-01 00:00:01.94026+00	2024-01-03 00:00:01.94026+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x820019e01ec2062abe909795b6bf53ee	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c44a773201b4f895d52a69a7b0e09fd40597952c427211ef5a02cfe3a15d6c7a62d581ebea20e5faf7c5265c84d0735d762a38f615f5a1975f57a12f444cb9f23eead1c33b7af90b469fe724a36321e769bb	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1272be478cb62ffdb2a76b4907011fa8924bfa039f3bd30b519ab7fb91ec19a8c4f10feb1062e1f85d4eacd92693649cd76a5911033d7deab45ef56d257f1e9df0a6146a90e9ffd60e5af32757a939239843dbca9ac51c9c04ca526021c14e050a5dcf5f36a04ea967abb6410573afeb8cee6643c81c2e64c9b6af6f1383fb26f1f0b43868970adf3a93401ef55e698c311d19435368fec1971567e75112c79ba4d9f44e679fd4e09a1e376d2372ac1723996b7e0c57095	\N	\N
066acb87-45f3-80a6-b98f-27897e57e08a	32	2024-01-01 00:00:01.94572+00	2024-01-01 00:00:01.94572+00	2024-01-01 00:10:31.94572+00	2024-01-01 00:00:01.951441+00	2024-01-03 00:00:01.951441+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x9a6922fdcef4ab4553dd940aa5d601c5	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	server-error	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127a8ef5827b5589a26bf5afb068436b198f12f2f2d5988c4b1eb6c4a6ab86e785b6d46fcff386d3d8fc29fd94dd0c062887cfe7a7cd80d5ef37561989f2bad184cf54266fc87bec1666ec77be8df5b4d9ef893	/orders	POST	/orders	\N	\\x3420353030207365616c65640a0a	\\x01e5299fea6bf8c127a47aee9716bbea1c4a8248bafe82fe8f3f13dcd28d46f4401f3466da6b12a9e57f36b8ef23f22afab6acdc7e19c7dfe6e9fcd2168f55d70954d0368e68263c843d1a159c6a2c53146adcd3c945eaf62e547ec9b82dfc9a74059c4501b659d490610faba36b6b8b4f2e792c69aa5fc740f5d4cc4ed8899443871a0089e9a0aecd965d66e3875955248a73ad8ac4a2286a85b8540c7adbad60100c6c499c0dec939f11cd04eb855dc6bc611a2f34a202b18ab99a5430eadad30ef0fcbef54f	\N	\N
9e455e45-c860-8e44-86a5-b0c27a15a3ad	33	2024-01-01 00:00:01.956836+00	2024-01-01 00:00:01.956836+00	2024-01-01 00:10:31.956836+00	2024-01-01 00:00:01.964299+00	2024-01-03 00:00:01.964299+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa4e8b96469c0963418c96d52086249f8	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	binary	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1273a0ab8ba41e9991382a5b5e8a831d94f34fb8e53e9246011869bc6375b2087d54ee5e7009ab2ad62192d3015ba2f278472a4dfcfd57d4bb6f946ed70bedab63344392e55e084bfdc41cd69a68d6aeadcec5e	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12750f5f52f0bf27589cc5895c76f29390778ef243e1191b65e2cb8b173c73c3dd1e31e3d6fc1a5efa4e514d509bd7e209930a5935ef39704f7f3d3322835106b96a018e9d5876000d7fd7082516ba6ae171e36ab48a48befde27222a17ec3f7a7b893f7589131236b4592d471ab3bf5434732de59738700fac5a6984326a31692bc44b58e5bebb449318dbb9a6c4e25462cc3ee76750a6fd207effb821bc56b5fe672bc7dd23f6d2a712e05860c1d5a7fbebc51e6cff606d00a2ca210a2d6de5c706a032a54244426d8031078aa06dbf05fa4a7b787ca9423f3eea57bc3f0e284a85f9581b9ab95e9348ecb9479a01677a02c14c28192ab4403ea99047c096a80124e1f206ab6b9ace0e6fee62ad3b23145d150ca454036b30d818182432d0d427fad7fb84de8bb418e2e5826a0711f95d3eb5d7d4a769727d5289cd7dad1eb8ba4fdd681782328741e495e4eebaec34b2c4d39f66b7536adf211d5851951be15ab7aa7487d5c6fd103ea5982bfe02e3359c299ac4fd5d5ae66bbb31a6fe564aa00c17471c0758aa1e13dd684159c5e0ad8a65abf0390f5665fcfd9a41744d8c001977d378b3b162ffd26ec05b8d0d785cb97f3b	\N	\N
de9d186b-a74c-8e9a-87c1-0c1f7be30259	34	2024-01-01 00:00:01.971213+00	2024-01-01 00:00:01.971213+00	2024-01-01 00:10:31.971213+00	2024-01-01 00:00:01.977204+00	2024-01-03 00:00:01.977204+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8b8b1b7f57bfa368bf8db159eadc64c8	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	empty	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127a6d38746958404e1139b54ecb487c55588ed0d562ca2b5bd868dd5debd21a77696303eb4e4b36fd6a2cf4ea00a3b27b9e32d35ef5c7d58550205b3a7054fdd135a7313bf87ce5825271be7072678fec0faa7	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127fd44106da51351e6693eb735519257862247790128c59ee0b5bb24fb54655623437bbba4ea2046556de17dcf9c32109b987b445a0cb21370ec22129da8f926eb7a0b171d91e17aed979df06630684d0c44ff936337c81041038a66a2c8b3c05864	\N	\N
c67ce43d-117e-8c70-8844-db15a81e76c0	35	2024-01-01 00:00:01.982614+00	2024-01-01 00:00:01.982614+00	2024-01-01 00:10:31.982614+00	2024-01-01 00:00:01.988505+00	2024-01-03 00:00:01.988505+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xeb1c60458c9294ffaf63b5bea7b4e6f9	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	no-content	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f8158ba2a3ef91940cc36488eb49be149ad5812ebee027cf797ba88fdcdba7456a2041b0cf2f4740c0b53ffa4c32a260fdb4f8dd62639e767bc05c13c49886cb1373480ab10580c7f3bf2672e310394ebb0b	/orders	POST	/orders	\N	\\x3420323034207365616c65640a0a	\\x01e5299fea6bf8c127fbd9b5976b42017d7baa6c78011950d744d7b30118adb9a5b2238886bf73628616f14af3bbaff08f5ca8eb3815cd578a4c9078158bfcbbcbfadb4d9a6bd36a1bc48f675e413df8d11e3752fb047b3157b9f038e6fc15d2cf5d351b870b2870d5b8	\N	\N
568526bd-7da4-877d-8881-183b3ebe276d	36	2024-01-01 00:00:01.993179+00	2024-01-01 00:00:01.993179+00	2024-01-01 00:10:31.993179+00	2024-01-01 00:00:01.999321+00	2024-01-03 00:00:01.999321+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x60af8f1a1654ccffb99c1ae76b8d9e22	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	repeated-headers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127412e7e2d17985dd4c2d9c1dacf177ac2885b5ca8168fc0b258e0de2d9cbbc5f2eafd2f5ad75649a9f8c0d29eed09477a5d798d7d41cc4ce97cf8e80d94cf231c3f2cbdf1b69fc99326e23928fee34c69d5c9	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127eaa8a8874a339193d9d8e4ebc319d43bd224cc246c15ec587d617e58f23a38cba384aae75389d25d6bc4a01c75d0b13ae6b4eed52d6bb18cab9d368a7cf30e7d169fea307ef5ae2e255162b35a3ef8e3dee8e4ba482ac0b5d229900f9710a6fa00b93412b4fc79739f81a5165b42af5c7de704911c978d8ae271e70a2b5d446d7066de0e2bc1251c270048d888f30a8dfdddcf256d17ed35920af06a3781be9fe54c98451288fec8db3c876b26f82941b394811243dc53e94bdc852e49c3b4deac3e5c662236b9ade95203a5f5678ff46691480889fdc6feda95d8c6fa00b5c60b2054744a747fb830	\N	\N
325c14f7-1f12-84d6-aa0b-d6e7631dad04	37	2024-01-01 00:00:02.004199+00	2024-01-01 00:00:02.004199+00	2024-01-01 00:10:32.004199+00	2024-01-01 00:00:02.011112+00	2024-01-03 00:00:02.011112+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfe9a0ef63887b8785e31786241106d60	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	trailers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1279bd05bcb0147ccd05839b197590e42f7504facc535f7bee0ba2299c1ff8ac1801ff72702f286ded154c089f89f64764cf996122037b3e3e76f0eff6a31d6a3996dde039b3fff4a2425ab256b2744887622a8	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127365390a5c69198629d8745248c4223794fcc0806d0af6dde160aababe1bae643d612661fd62f07d2642264b539c1bb91a7b87b592b57d93a69a7873aa29ddece33067bfcfe64ef51d6c058528fe9f9981555d392ffff898b8ea44dd0b34bacdfad8b955bf476f8827aa4090734a8b94229d72ce1b49fa861b3e019f06e7f4a73fba047a6707e19151f280c52141f1a2da71c766a03fc6cb1a28af860dd2304825adf8f4a54ba93893fe09de637d6ae43c213ddf9d78418dec712b14f4cead4a6a9e7186fc5f016bf7fd5	\N	\N
3778ec08-95cc-8c2f-99bb-91a2246cfbd1	38	2024-01-01 00:00:02.016341+00	2024-01-01 00:00:02.016341+00	2024-01-01 00:10:32.016341+00	2024-01-01 00:00:02.022959+00	2024-01-03 00:00:02.022959+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x29ae802e68d7923a838425622c02c026	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	traced	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1273cced231901a2c1adb77e3a17202a14357335de56d11a399f8b9b3b8efd9226a22901e8910dd8b7a2ce374bf7c757c56df6858e85490f216eb614e5d0538155f2063e05cc954ef08004a5af7a4d53d7fa707	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127a089587b0259b575957ee6f62770fe5c4d37c36798d46d85fa441130fc2f5717c8539f04e03d5c41b7f89d8ffccf4e882c603bd964deedeef20df6b1880ff70cad915da5330f108d6431fcf36493d44370279be3bc15d131eb6f5189c2b43fedc6c7845870b330afbc8e9c9b0486344d5d3df9dfdb359621c660d5821fe96fb1eb0952c30cf31a81f559a92b285da47d71d380cbd96ad8cd1cc242acbc2786518535c83a821bc0c12f7364bec6cd8f3a17ae94160aa71b5dd3373ac928cb86812f2c8d44e8c8f9e94c0c18c33a689857e9804baf2de5b1faafa18aa0bed247b105266f6711f56540bbc22de02f	\N	\N
80e756c7-3495-896a-9253-d663b76e64c4	39	2024-01-01 00:00:02.056771+00	2024-01-01 00:00:02.056771+00	2024-01-01 00:10:32.056771+00	2024-01-01 00:00:02.080154+00	2024-01-03 00:00:02.080154+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xef150f273906046b51502f635fdd1a92	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	compressed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f412c376a20541106017fc8c6d39bec2c3af7e895d193a35d448421514b0841916042a66b2271e24c07051dcdbf5afd3282b18e54d85031227449d7155c7a033e14b30ef5d173eababfd4b60d3686a59aec9	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127c75a34c8cdd968b2d03436a066699eaabe1276588c2f4b4917cd9bb1d98b901afe430b61f1379128fc4ed5a5e0343682cf0424286ac1e034cc9f9edd4f4745dcd99923551f7db9acd26ead6d1db766f50e53ac2dc2d40be22f6e014a1fcdfb7c098e6f72dbf577ac943e1f39e59a22a0429a35acbcbc0ae2f25cb54975cc78292cc8193b79340705ae60992a5abf93670fc32cf050695705a6015b954fe27a599c6b31cf04bf8701a1817d04bd6c447ea6d2444bcaf7b2ed3000059f15fb9aa1d9a1d95d39288bb5f4d771e80bda2f09a9e1b6fc199af64c6814fc3906c58c9a25564ea724bb2655b96bf225b1cf68bb7c9895e7635bab5f6b2c9141ec86	\N	\N
4b941da2-52be-80e9-a0ce-6d1758317ba1	40	2024-01-01 00:00:02.097065+00	2024-01-01 00:00:02.097065+00	2024-01-01 00:10:32.097065+00	2024-01-01 00:00:02.116447+00	2024-01-03 00:00:02.116447+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0b24ec65b9e111f7b796842e705e4a54	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	query	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c0da93b29f83c4cd8f4348ff2cb7c15d307f8a1a600bb2e7b43018d8cef1d70e19a1358d421703f4501f2b6a27d8bd955bed406727c1406642d47983ab75431235c9bce7501eb0b09d1d19e05791feb6cf3e	/orders	POST	/Orders/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127853a2a25d7437bab3ba08592d1bc067fc07b7119724105ed9fa23163b77cb8040dbc2a8c5c12d803740bee77343f2bfbf653343cc2966851e33f8564a7200e9fd23363d00d61146da5bd190813d88cf9084f44bf9fc573776262b08e887e15032bcd52339dfe09432d9d9f4dbd0d2b8bd8f02a7034b3d762830edaa856e38e34ee6627f2625626b543ee4df5286511d7ca42785c9a3122f9a1768c124bc1c6a04b94c36edb1b3fac4d1863fa7fe9d924cc5fbb92f532764f00	\N	\N
c711e0af-ba27-8cfb-a477-dc06dad4b287	41	2024-01-01 00:00:02.128166+00	2024-01-01 00:00:02.128166+00	2024-01-01 00:10:32.128166+00	2024-01-01 00:00:02.136139+00	2024-01-03 00:00:02.136139+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x257a0a48e8f6fc719b0028ff3a37ee2e	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127ab6e7dfd71c997ede9f98d52bc0e7c4049e34374e9cbbb5bf4826e4233fc75c6e88e4ca95f9559cbb9e1f7b35183b5b06202ed62de23954fa81ee27ad398f1ad656b5574bd06a99829f997735dade13d3c75	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127ec0232c03c810190a4673a89dacddfdff79f45bfd0543591a2034a3880aa7ed880c9c737f2f44f907b1e4a92e32e0e58f465a5c4f0039a49d5a2068f0a4201f7abb2a64e143f2ee82648f646721edef520acb606eb68fe6f91117efdcb658ed1f62e8201857cd5eb5119717fd67731f73fdc5ad1c496245b9b69672118037afbbe6f35c154cb35a1f8820e18e5456f49777aa69b020a1ec0b4e44ce5ce13ba034c21fc88d7fc95dd4c068b306e84988921b8261da0f07f4e	\N	\N
8812a293-f421-8c65-99d3-1ad05b848c0f	42	2024-01-01 00:00:02.143165+00	2024-01-01 00:00:02.143165+00	2024-01-01 00:10:32.143165+00	2024-01-01 00:00:02.15203+00	2024-01-03 00:00:02.15203+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9a8c701709f98d3461a765dd2bb4a884	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	multipart	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e94dbd3986c2e8b0486073bc0406202b7f384173281b8cbb470720281b466c7183c84e93bc79be12452f604e4dfe996fbf15f5f03d07fcdbb0d691cc9dc807a5517231ebc417d2386d0914de40c6f73eb4ea	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127bb87677cf7e82a78f5626d248cb1bc894f5ce5cc8cbf3537d5263a346fa2a50b5376b771b7e2de3ad3256e26b0ffdb72700b384cc7c2e63245c6f87cda738810d22c531f9bfb010bdad812dd8c8e0698dd76af7a360853186bb8badd10f3b56a639c722e4c4659467d9141b6f54126dd120d4ff3a8205a5b15c03b16428b6811c8bb6ce94432f8e1b33d3b10bfcb4b54ad4c9aee8d55730e02530208792f0ef6c6f14f161d1a7cb609257debcc249f55b27b491cd3a47879518f1afa2b	\N	\N
1e2aec87-9564-850a-904d-fb4cf91da49a	43	2024-01-01 00:00:02.162652+00	2024-01-01 00:00:02.162652+00	2024-01-01 00:10:32.162652+00	2024-01-01 00:00:02.169871+00	2024-01-03 00:00:02.169871+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa1bdeafb13d40b6f522245c43ff556db	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	invalid-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12772d4523868158d598adddc4b48f79baf4778e5ad11a9c4e7d5c9d5673a6227185e0da5fb537ef67b3216c987b78cb0df2ec56337cb5392315cb305da23d70aa02a3730ffadc43a6bdc11e7690138f0289824	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12787061206ba29e2a8068157eadfd287129d00a4959a03c56e739563e1838ed42c366ceae09519d5fe39c87eeaf890050d730ffc4e7aa445fc0410d179d863e883d6993c94794b2760593f4c06b29fdfb27c5b4d22b1a1f1e21d4bfbeb6283599dd2cf0a8e91fb280d34358643d2d92852434669b1186d86f418ac6b980b8fd8e449d40b366ca15cba62ba85aaf6f7921154d69850013684198d4552a9f7e52cf6d4d355c4290ff079eae0c8371c643f75cdfdb43d0aa0118d8a532c96aa8a5001	\N	\N
12756b0c-5286-8590-bfd8-07be15e565ac	44	2024-01-01 00:00:02.174562+00	2024-01-01 00:00:02.174562+00	2024-01-01 00:10:32.174562+00	2024-01-01 00:00:02.180244+00	2024-01-03 00:00:02.180244+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8ffba0a558d0deaadfe4284290a71e41	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	method-override	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1274a597a46d257e9bab7c93415a339ad44e29fe204edf71e30f0c2f14bf6ac22fd9c5a8c26e338096494104124c851f216c317d20b5687659e7def21ded5e49e340e1241d3672e2fb74d2226beab17ee38ac9a	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127c82f99c624e5d58eb04cb440708abf064783bebdf9be15528a81f917e60e0c8c3632310e370d21ef1639c77d027f251ea05e3bd66b24e4ec6b1f81b0851d283794d7d3b5537b779afd39d35b69ab6366de88a287d0ecbe29cc53595b63f3c467b3843914a688b8e3b970d017bc09f2c62a7ed4323875d0cb8e9b93d0e54fb1feb411fbfe8311417246d65235c4330969016d34e68a36179cdad7a0b6e22f06cbf0cb84f045e8a16732a614ee531a43d88813443d80cbced9e080e1740b91c4252de5a7	\N	\N
8c7bd95f-97eb-89de-a3ca-8b1c8eec7c6c	45	2024-01-01 00:00:02.184993+00	2024-01-01 00:00:02.184993+00	2024-01-01 00:10:32.184993+00	2024-01-01 00:00:02.190773+00	2024-01-03 00:00:02.190773+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa5270dc886cbe2e35c29f79cbbe9bcb5	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	recipe-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1271c262fa66d43b33c4579d9fd08908dc1ca38c96dd4c80f1a6b21fa291a7403ea854db4b1288a0bb067c9af73e69e914c8506a9bf085f0cab5905df017de1921b5e7dab74bb8089d4b66d517700cfde82249345a5aa05e964269e01491da4fd1982050d4d2393697aef3b6676ede326e3b67d57e50647386f004392b58b7c11a5703c0ad36fce203c503daf8240	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d8c3deedc6a19142d36de52e5070f1086db101304b5648e8f833c708f6bf24329d720ae95992a532375091d51aaa7ee306426a7fd386e494cb76df01cf860e47d11116860c5ade6ef8dba64564cd8ca71f17733b165a55882c26959169b1a662a17db9107a832245a04cc27b1de6645abf7627b8bf719d450414143839acf86b8ce3ca3599b3587881a9e26279c1b7b3064f57ab01a33fb8775aa0c2508b1f282534fc6e6492ecdfa7ce632f8fbc82999fb8e3b315aafb32c9fe4a70dc37ba	\N	\N
b74ea7e3-5462-8f58-a4f8-c7db1ee843a2	46	2024-01-01 00:00:02.195405+00	2024-01-01 00:00:02.195405+00	2024-01-01 00:10:32.195405+00	2024-01-01 00:00:02.200655+00	2024-01-03 00:00:02.200655+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe0a2b22b6d3cdb7ab9119d207e16a213	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	recipe-form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127dd3c53b620953b036c5694c1cf14c862a06c1b8d5d215dcdec177671090507b5e372ba5cedeadae441e78a34d68dc093b3714c62811cca7285cea174c5447dbe708411d8b45b7023cd4cef739b07001e59f1501abe18e86a7c9fbcf21285b03f6a16b5e31283184a2bf3ecf2fb5b7d2f53e20090326040341b5a30bfc5ae7589b4b9a483b0efe06cdd59686bdd	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1270ef931e2f9eeeccb91a68a2db94697e0477d8a787a20f7b345917677ae91a324b38e2cff08280ba8f34f313581d940ff50d7f64a94b42b7a6cfaf64418b34183e9ac5b62a95496fd15013dcdb56bb2692d7fd439ddad598c988baaddbdd37e2aaa6c9cd715c022d0b42182bda024a3fa00fbf30219c2cca913bcb44bfd55ed44a69b981ca50f9fd5d99a8ae7bacf1eb091720aefa88463dde7e054eed82c3e1eaa17d37f1563d9036194339996c0f846244ba8d6476ef91fb6cf421e6ba3f3	\N	\N
84c9bbbf-51bf-81dd-b7d7-0d967010b77e	47	2024-01-01 00:00:02.205391+00	2024-01-01 00:00:02.205391+00	2024-01-01 00:10:32.205391+00	2024-01-01 00:00:02.211131+00	2024-01-03 00:00:02.211131+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4beca8c6c66fd2ca75e8c9b8a5393ffb	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	quoted,"key"	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12792300f2989ca07e56d0cabaf7c21e222fc1051c3e07d134b4cef799bc176d85a97423ad0340d5734eca14d8fba4692c6526e14b76e86f00e7d93f13af511546e96744101507925e46e9b794320d7866e903e	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127a376cc8cf3e7c0c7267c2ca47b53d4f308e985b69b908003a15c61a406e40041533ac7ec0a6f7d7ef067cd5ed57582a36c6327836eaa264cfb481ba6acac15f3a2d18db4fe0b7b585a7a2e5c4a38e394b40123935a619665ae79271b9925f99ee1833e390b019f3fe343befb17f9f3a59bf0715311892942b1c7a7c535477632efe4483c4e17cd2227e729938e98daf6bad8d5826dd53b6cb18fcdb696afa95046b00db1836a739d681e1533e2f32eeb7c23435b57c99d32b8585a73bfcb56566be4e4660d916fc04307	\N	\N
3f469ca2-9e0f-8f2a-9593-cdac1b6ef8fb	48	2024-01-01 00:00:02.216213+00	2024-01-01 00:00:02.216213+00	2024-01-01 00:10:32.216213+00	2024-01-01 00:00:02.222458+00	2024-01-03 00:00:02.222458+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7e80b34ec6ae7fb258486cc6551a99cc	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12774cfbe227f6b57b6e5e1aac70895ac92b786ffb22a642742bccd8d387cf5b7fc47bf373532cc9e8f25ff74379190519165d2e34fcf39d5f659f116b383ed88e30e5af0d4f0a560918ce4a47902b122db49f4	/composite	POST	/composite	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12759db07c77a764ac2d0aafa47c4ce8705fe6ee491293c5e3998a83b8484133716f60f63291aa3e9bc1f3fd8c4d6199390c5128551551ea619d7eb680e0bbc852d0bfa958d673dbd545f73f620cab424e5b3abc0d5f61a3c07f52e5a3ebbb42e7de4f99a7278d559254cd6e335ac6815ad7aabd0d8d71b1a3298e4dc075041b57ec4e1aa4c1d8aa902617d903017959552f7565535922cb89ffbaf933ff9c8fd54b04df01811095b90ddc06dae8962f03ffe2e4784ab2ec5e8ba7d8dc615	\N	\N
bb706bca-c217-81fe-b6be-78ded006a023	49	2024-01-01 00:00:02.227494+00	2024-01-01 00:00:02.227494+00	2024-01-01 00:10:32.227494+00	2024-01-01 00:00:02.233469+00	2024-01-03 00:00:02.233469+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc8f14b36a2a9a5389fef63a00f44d29a	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12751d8fa7d42263d1ab556fdaa858316503edac8df4f435a846a77182a327288ed4e726e7a533232737653440bc2a36aa5ea000bd6486703b756a443197619eac4ef962f6a2fc921cc781ae049a98fde8647001aabf8dbfd5b51fa293e29	/webhook	POST	/Webhook/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278779863d1cdbda782e0ba2e90a90b32e9f95425295c5712c3cc26236d9e79b85641634e00177d9ca10d51196195e2ca286c0a5790d052a02314fad6f0af210ed5a4cfaa5f95d00ece1a068db122a9605d373506431549979288d57652e2873210772e60fcadf685488b575727a017c67cd3d0f50d0e12357cd45ea44a56b0f04fa8dcf001cb25a5aaff7761acb7e70dc581335838e7bfd8a507af4dad961cb00c030048ede421891ae53d7b453ea94eccf7c1e8df7ab16116acf	\N	\N
0a5d143a-02a9-8b5b-88cd-161f531775b4	50	2024-01-01 00:00:02.237875+00	2024-01-01 00:00:02.237875+00	2024-01-01 00:10:32.237875+00	2024-01-01 00:00:02.243427+00	2024-01-03 00:00:02.243427+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x1f08f92e12f01b570ab1688ae2ffee04	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12791db128b410f8552f72115844b81ad60ae4921cf8b5b28a18182f46e4e59120e4244ea4036d3417bafcbdca71398bcc2a6370441b33fe4880a471ec27aca72948e4c7604d75bcf66f0c23d6c0f8f3ff71eb7	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1279ad65bf52a175bd08a8ce96a63d38b270d01ece8e0004af1bf374188eaf14d20825b87cbafd17c17d8afb2f2dc1535df9a0fad72afdb7e81791c27c7e62c5119588babbbc58a14045ddba41a806068b5fb8f129d64f0606ccd89c61a654ace1ab53fe225b982131fe5fed3f31a4e4f26ffd3f41d90cab955d85f252bc67fbd3009382773aa8dc7d0ad3cddfe2887ae748bc783897c0f362129178de2073c28f3dd9781486496d55c5782e343f2d555d6d6f25c88b7e7a6eb2928841a	\N	\N
a36eaf54-85af-89c4-b623-19b9d21ff4fe	51	2024-01-01 00:00:02.247648+00	2024-01-01 00:00:02.247648+00	2024-01-01 00:10:32.247648+00	2024-01-01 00:00:02.253509+00	2024-01-03 00:00:02.253509+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb9e191b2ef29908e9f4afdd4c2c7f994	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1275406f48a71d53be28bdb8900343f013615b40b148736f2c79fb2c8dff3924f4df5d13cba7af611ebc0a42fdcc6b366f7e142b5f263b66b39fb6dd2795dcf69eb7030bd2742d8d2b88b06e7c52576d4c217b2	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127e38a3b6d4a80dd61070710dfadfc612981275e102285e7a261015673d2c18772f8dcf4ae3387f2c6ee128ee03fc2b70023443214ac3ec06e87a2ec42335a5067071de48a4ad5aa567546d7f31ed75c432e89ead8203f5e890bfb57cdc71f26d60242ab1ed9c6ad1d4bd4132664dd7bfccc8d6c121c5a4a19b4b74e0e442ba73c14ad8b61d7c1b0662acc2d03dd2cdfc3e6946dbe18d0d1941926038e4196131214af35f018d58fff57d1f616e15d8d4176ff5e267f	\N	\N
516e798e-ce91-84bd-a2d9-f01973999c79	52	2024-01-01 00:00:02.259274+00	2024-01-01 00:00:02.259274+00	2024-01-01 00:10:32.259274+00	2024-01-01 00:00:02.265725+00	2024-01-03 00:00:02.265725+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7e2110b2c64cc86703811c22ff37a7a0	\\x541c6499e1f94ba3cd41f1a3d1637679	encrypted	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c4f09337a3817dba87ea436510d09507245ca2b15797339dc1a5b3c3309d55140015a0a01af48a2b0df87e37338233b91bc63ea36e563842553d427112290144b379b61165b8f5886f093a62915c015f337b	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127ed0fae41a8df53de389cabe985b7c025829d7e2bf124260aa7c531bbf88f10844e00ff8b32fe481f309c7e0c45591eabf06b7b2dd0f96f5fa549e46f9f6fb50afded389afc27f93e298acfa4153b2a312690c8be95c2ec01804f69b5ec576bb3f2582194a41da24769e825ad98f33fa25321652206f3234274adb99374e4b2160ad35708790ef6a076aafe86aa72a1057786c9d079579cd888781829e27a5dd46f94954b9e895ac1e36918f7ca0a854bf7bde1e967db86cb7cdb9485	\N	\N
697a878d-893a-82b0-8c69-30d7e267bef7	53	2024-01-01 00:00:02.317868+00	2024-01-01 00:00:02.317868+00	2024-01-01 00:00:02.317868+00	2024-01-01 00:00:02.32585+00	2024-01-03 00:00:03.317868+00	0	172800000000	2592000000000	\N	1	201	t	completed	\\xca10f4f0e23d48c3bd7b4e765a16a2d5	\\x00000000000000000000000000000000	default	sql	acc-1	sql-interface	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\\x31203230312073746f7265640a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e0a0a	\\x6f72646572	\N	\N
13e535f5-1c1b-8e34-9222-ca5e996d6e67	54	2024-01-01 00:00:02.348274+00	2024-01-01 00:00:02.348274+00	2024-01-01 00:05:02.348274+00	\N	\N	300000000	172800000000	2592000000000	\N	1	\N	f	processing	\\x6e188969252a4fe39d53607f249dbf6b	\\x00000000000000000000000000000000	default	sql	acc-1	leased	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\N	\N	\N	\N
\.


--
-- Data for Name: idempotency_nodes; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_nodes (owner, alive_until) FROM stdin;
\\x541c6499e1f94ba3cd41f1a3d1637679	-infinity
\.


--
-- Data for Name: idempotency_queue; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_queue (id, token, request, enqueued_at, scope_hash, due_at, namespace) FROM stdin;
27380c4f-3e79-8563-be0a-d0e392813d47	\\xd17d2a6b17a64a480269e33cf1e0dbbe	\\x010100000004504f5354000000072f6f72646572730000000a00000004686f73740000000b6170692e6578616d706c650000000f6964656d706f74656e63792d6b6579000000067175657565640000000c782d6163636f756e742d6964000000056163632d310000000c636f6e74656e742d74797065000000106170706c69636174696f6e2f6a736f6e0000000d617574686f72697a6174696f6e0000000d426561726572207175657565640000000b782d746573742d626f6479000000046563686f0000000e636f6e74656e742d6c656e6774680000000238300000000f782d666f727761726465642d666f72000000093132372e302e302e3100000011782d666f727761726465642d70726f746f000000046874747000000010782d666f727761726465642d686f73740000000b6170692e6578616d706c657b22736b75223a2022415c7530306539222c2022616d6f756e74223a20312e323065332c202274616773223a205b6e756c6c2c20747275652c207b2262223a202d302c202261223a20225c6e227d5d7d	2024-01-01 00:00:01.185201+00	9159785888781486379	\N	default
4412d929-ec7e-83b1-ba8b-335d6dc5a46a	\\x2d1bf40397df87c19eafd80868e195d6	\\x01e5299fea6bf8c1275bb01e9062d3f18af941c8bbe022e1b5ac54f05e3a04d714cc45b8ef0372a7ed194e6f4039340529bf7e94db88a25974e5442ff13b92e3922a5fd94df398ac0a8e179f6a48b3480c538fab8531b74cdb2a8c85d5e366554dafd41d15f7e09fcd6c0262841d8950b66e4eb089440eb7fc80d1b7fda806c0429b9a8e8a45cb6622d599b4936e5c5e7776112a5e9171e34f956b008966b37e40e72c17bcb5ed64906f4d09fb7b4da36582b214c4e156aa3a146756e2216a020976892e90b45f55c0e6eeb5a2277089618c34f6eccfa1c929848ff4c7e804846ebf2ed7599fe14ddd9500ced157df2233cf1ecf758097ed3006ff7bff178c907073fc8786320ee251e06f321ac5d4b6a44f2d634bc11a3e2877a789c9f792622837dcecc906f435ba731b02308af3f736c9212ab25458161645b3af3cba9448754192006eb9c78470c81dba2b602d300c0e7105adf97df51ccc8ac3465152c989eebef6c2f6b9e881b5bdf00bf53b177137502fab88d50f832f38e924e0897bbddeaf08b9daa82253c72f7025c90a074e25fec72bae7051ef92868d243001969d9924fb4a46e0cb33a9b614e1da4184f18b80859cc78dabfa896cc1a51070932a60d0db	2024-01-01 00:00:01.873165+00	-1027002988059785800	\N	encrypted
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

\unrestrict xNKidzO7earQhpqd90dOfXW14bUNWYPj01gvaOpJmI3Zo0LTfJdaQxsknK539Ar

