--
-- PostgreSQL database dump
--

\restrict mHeLPvcCS9iJ8waQbnaVmbK7z4v0S4XRtbguEQ3SMtf9YHDItz3Axv1Pul0qoiG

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
    series uuid,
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
BEGIN
    IF split_part(claim, ':', 1) IN ('sql', 'lease') THEN
        RETURN oncekey.complete_raw(id, oncekey._claimed_token(claim), status, oncekey._encode_headers(headers, dropped), body);
    END IF;
    RETURN oncekey._complete_for_gateway(id, claim, status, headers, body);
END
$$;


ALTER FUNCTION oncekey._complete(id uuid, claim text, status integer, headers jsonb, body bytea, dropped text[]) OWNER TO postgres;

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
        -- The margin is for the work. If that takes longer, `complete_raw` moves the expiry.
        expires := started + ttl + least(ttl / 1000, '1 second');
    ELSIF oncekey._is_abandoned(id, token) THEN
        RETURN false;
    ELSE
        deadline := started + lease;
        lease_micros := date_part('epoch', lease) * 1e6;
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
    -- lock blocks nobody. It tells `stats`, which cannot see the row, when the claim was made.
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
        RETURN EXISTS (SELECT FROM oncekey.idempotency_abandoned AS a WHERE a.id = id AND a.token = token);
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
-- Name: _needs_attention(oncekey.idempotency_keys, timestamp with time zone); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._needs_attention(k oncekey.idempotency_keys, at timestamp with time zone) RETURNS boolean
    LANGUAGE sql STABLE
    AS $$
    SELECT (k.series IS NULL OR k.created_at + interval '15 minutes' <= at) AND CASE oncekey._state(k, at)
        WHEN 'unknown' THEN true
        WHEN 'processing' THEN k.series IS NOT NULL AND k.cause IS NOT NULL
        ELSE false END
$$;


ALTER FUNCTION oncekey._needs_attention(k oncekey.idempotency_keys, at timestamp with time zone) OWNER TO postgres;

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
    RETURN encode(substr(set_byte(set_byte(hash, 6, get_byte(hash, 6) & 15 | 128), 8, get_byte(hash, 8) & 63 | 128), 1, 16), 'hex');
END
$$;


ALTER FUNCTION oncekey._operation_id(namespace text, scope text, key text) OWNER TO postgres;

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
                'On a transactional route, remove the commit from the handler, or make the route ordinary.';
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
-- Name: abandon(uuid, uuid); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.abandon(operation_id uuid, token uuid) RETURNS boolean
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


ALTER FUNCTION oncekey.abandon(operation_id uuid, token uuid) OWNER TO postgres;

--
-- Name: claim(text, text, bytea, interval, text, text, text, text, text, interval, interval, uuid, interval, boolean); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.claim(scope text, key text, fingerprint bytea, ttl interval DEFAULT '48:00:00'::interval, namespace text DEFAULT 'default'::text, route text DEFAULT ''::text, method text DEFAULT ''::text, path text DEFAULT ''::text, recipe text DEFAULT 'v3'::text, idle_timeout interval DEFAULT '00:10:00'::interval, lease interval DEFAULT NULL::interval, token uuid DEFAULT gen_random_uuid(), unknown_ttl interval DEFAULT '30 days'::interval, resumable boolean DEFAULT false, OUT result text, OUT claim text, OUT operation_id uuid, OUT status integer, OUT headers jsonb, OUT body bytea, OUT claim_age_seconds double precision, OUT lease_left_seconds double precision, OUT series uuid) RETURNS record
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
        -- `_insert_claim` leaves this out, so that other claims do not pay for it. A new series inherits nothing
        -- from a failed record, whose age would shorten its retry window.
        series := token;
        UPDATE oncekey.idempotency_keys AS k SET series = token, created_at = k.started_at, attempts = 1
        WHERE k.id = operation_id;
    ELSIF result = 'in_progress' AND oncekey._is_leased(existing, checked) THEN
        IF lease IS NOT NULL AND existing.token = uuid_send(token) THEN
            -- The caller never learned that its claim was committed. The standbys may not have it yet.
            is_claimed := oncekey.confirm() IS NOT NULL;
            series := existing.series;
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


ALTER FUNCTION oncekey.claim(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval, resumable boolean, OUT result text, OUT claim text, OUT operation_id uuid, OUT status integer, OUT headers jsonb, OUT body bytea, OUT claim_age_seconds double precision, OUT lease_left_seconds double precision, OUT series uuid) OWNER TO postgres;

--
-- Name: claim_new(text, text, bytea, interval, text, text, text, text, text, interval, interval, uuid, interval); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.claim_new(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval) RETURNS boolean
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
        AND greatest(length(scope), length(key)) <= 255 AND length(namespace) <= 64 AND length(fingerprint) = 32
        AND length(route || method || path) <= 1024
        AND least(ttl, unknown_ttl, lease, idle_timeout) >= '1 millisecond'
        AND greatest(ttl, unknown_ttl) <= '100 years' AND greatest(lease, idle_timeout) <= '24 days'
    THEN
        RETURN oncekey._insert_claim(id, NULL::oncekey.idempotency_keys, namespace, scope, key, fingerprint, recipe, ttl,
            route, method, path, idle_timeout, lease, token, unknown_ttl);
    END IF;
    RETURN false;
END
$_$;


ALTER FUNCTION oncekey.claim_new(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval) OWNER TO postgres;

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
-- Name: complete_raw(uuid, uuid, integer, text, bytea); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.complete_raw(operation_id uuid, token uuid, status integer, header_lines text, body bytea) RETURNS boolean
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
    -- A claim with a lease can be completed late, as long as it has not been replaced, because that tells
    -- what really happened. A resumable operation can safely run again, so an operator's `failed` stands.
    UPDATE oncekey.idempotency_keys AS k
    SET state = 'completed', completed_at = finished, cause = NULL,
        expires_at = greatest(CASE WHEN token IS NULL THEN k.expires_at END, finished + k.ttl_micros * interval '1 microsecond'),
        response_status = status, response_head = oncekey._encode_head(status, header_lines, body), response_body = body
    WHERE k.id = operation_id AND CASE WHEN token IS NULL THEN k.expires_at IS NOT NULL AND k.completed_at IS NULL
        ELSE k.scope_source = 'sql' AND k.token = uuid_send(token) AND k.state <> 'completed'
            AND (k.series IS NULL OR k.state <> 'failed') END;
    RETURN FOUND AND oncekey._commit_durably();
END
$_$;


ALTER FUNCTION oncekey.complete_raw(operation_id uuid, token uuid, status integer, header_lines text, body bytea) OWNER TO postgres;

--
-- Name: complete_series(uuid, uuid, integer, text, bytea); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.complete_series(operation_id uuid, series uuid, status integer, header_lines text, body bytea) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
    current_token uuid;
BEGIN
    IF series IS NULL THEN
        PERFORM oncekey._reject('series', 'the series from oncekey.claim or oncekey.resume');
    END IF;
    SELECT encode(k.token, 'hex')::uuid INTO current_token FROM oncekey.idempotency_keys AS k
    WHERE k.id = operation_id AND k.series = series AND k.state IN ('processing', 'unknown') FOR UPDATE;
    -- A random token matches no record, but the other arguments are still checked.
    RETURN oncekey.complete_raw(operation_id, coalesce(current_token, gen_random_uuid()), status, header_lines, body);
END
$$;


ALTER FUNCTION oncekey.complete_series(operation_id uuid, series uuid, status integer, header_lines text, body bytea) OWNER TO postgres;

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
-- Name: list_unknown(text, integer, bigint); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.list_unknown(namespace text DEFAULT 'default'::text, max_rows integer DEFAULT 1000, after bigint DEFAULT NULL::bigint) RETURNS TABLE(operation_id uuid, scope text, route text, method text, path text, started_at timestamp with time zone, attempts integer, cause text, claim_no bigint)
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
    END IF;
    -- Each branch has its own index. The second finds the passed leases that no sweep has marked.
    RETURN QUERY (
        SELECT k.id, k.scope, k.route, k.method, k.path, k.started_at, k.attempts, oncekey._cause(k, checked), k.claim_no
        FROM oncekey.idempotency_keys AS k
        WHERE k.state = 'unknown' AND k.claim_no >= first_no
            AND (k.namespace = namespace AND k.scope_source = 'sql' AND oncekey._state(k, checked) = 'unknown') IS TRUE
        ORDER BY k.claim_no LIMIT max_rows
    ) UNION ALL (
        SELECT k.id, k.scope, k.route, k.method, k.path, k.started_at, k.attempts, oncekey._cause(k, checked), k.claim_no
        FROM oncekey.idempotency_keys AS k
        WHERE k.state = 'processing' AND k.owner IS NOT NULL AND k.deadline <= checked AND k.claim_no >= first_no
            AND (k.namespace = namespace AND k.scope_source = 'sql' AND oncekey._state(k, checked) = 'unknown') IS TRUE
    ) ORDER BY 9 LIMIT max_rows;
END
$$;


ALTER FUNCTION oncekey.list_unknown(namespace text, max_rows integer, after bigint) OWNER TO postgres;

--
-- Name: lookup(uuid, bytea); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.lookup(operation_id uuid, fingerprint bytea, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea, OUT claim_age_seconds double precision, OUT lease_left_seconds double precision) RETURNS record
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


ALTER FUNCTION oncekey.lookup(operation_id uuid, fingerprint bytea, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea, OUT claim_age_seconds double precision, OUT lease_left_seconds double precision) OWNER TO postgres;

--
-- Name: oldest_supported_version(); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.oldest_supported_version() RETURNS integer
    LANGUAGE sql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
    SELECT oldest_supported_version FROM oncekey.oncekey_schema
$$;


ALTER FUNCTION oncekey.oldest_supported_version() OWNER TO postgres;

--
-- Name: recipe(uuid); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.recipe(operation_id uuid) RETURNS text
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


ALTER FUNCTION oncekey.recipe(operation_id uuid) OWNER TO postgres;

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
-- Name: report_unknown(text, integer); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.report_unknown(namespace text, batch_size integer DEFAULT 100) RETURNS TABLE(operation_id uuid, route text, cause text)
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


ALTER FUNCTION oncekey.report_unknown(namespace text, batch_size integer) OWNER TO postgres;

--
-- Name: resolve(uuid, bigint, text, text, text, integer, jsonb, bytea, text); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.resolve(operation_id uuid, claim_no bigint, outcome text, reason text, operator_name text, status integer DEFAULT NULL::integer, headers jsonb DEFAULT '{}'::jsonb, body bytea DEFAULT '\x'::bytea, namespace text DEFAULT 'default'::text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
    finished timestamptz := clock_timestamp();
    head bytea;
    subject jsonb;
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
        AND oncekey._state(k, finished) = 'unknown'
    RETURNING jsonb_build_object('id', k.id, 'namespace', k.namespace, 'scope_source', k.scope_source, 'scope', k.scope,
        'key', k.idempotency_key, 'route', k.route)
    INTO subject;
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    -- This is the form of `AuditEntry::encode`. Its time equals the record's, which lets an operator correct it.
    INSERT INTO oncekey.idempotency_audit (created_at, id, namespace, entry)
    VALUES (finished, operation_id, namespace, jsonb_build_object(
        'operator', jsonb_build_object('name', operator_name, 'via', 'sql', 'address', NULL, 'reason', reason,
            'call_id', left(encode(sha256(uuid_send(gen_random_uuid())), 'hex'), 16)),
        'change', jsonb_build_object('kind', 'record', 'subject', subject, 'before', 'unknown', 'after', outcome,
            'response_status', status)));
    RETURN oncekey._commit_durably();
END
$$;


ALTER FUNCTION oncekey.resolve(operation_id uuid, claim_no bigint, outcome text, reason text, operator_name text, status integer, headers jsonb, body bytea, namespace text) OWNER TO postgres;

--
-- Name: resume(uuid, bytea, interval, uuid, interval); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.resume(operation_id uuid, fingerprint bytea, lease interval, token uuid DEFAULT gen_random_uuid(), retry_window interval DEFAULT '23:00:00'::interval, OUT result text, OUT claim text, OUT series uuid) RETURNS record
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
    IF found_result = 'in_progress' AND existing.token = uuid_send(token) AND existing.series IS NOT NULL THEN
        -- The caller never learned that its claim was committed. The standbys may not have it yet.
        PERFORM oncekey.confirm();
    ELSIF found_result <> 'unknown' THEN
        RETURN;
    ELSIF existing.series IS NULL -- The first attempt never promised that its work is safe to repeat.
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
    series := existing.series;
END
$$;


ALTER FUNCTION oncekey.resume(operation_id uuid, fingerprint bytea, lease interval, token uuid, retry_window interval, OUT result text, OUT claim text, OUT series uuid) OWNER TO postgres;

--
-- Name: schema_version(); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.schema_version() RETURNS integer
    LANGUAGE sql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
    SELECT version FROM oncekey.oncekey_schema
$$;


ALTER FUNCTION oncekey.schema_version() OWNER TO postgres;

--
-- Name: stats(text); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.stats(namespace text DEFAULT 'default'::text, OUT open_claims bigint, OUT oldest_claim_age_seconds double precision, OUT completed_records bigint, OUT size_bytes bigint, OUT sweep_lag_seconds double precision, OUT unknown_records bigint, OUT failed_records bigint) RETURNS record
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


ALTER FUNCTION oncekey.stats(namespace text, OUT open_claims bigint, OUT oldest_claim_age_seconds double precision, OUT completed_records bigint, OUT size_bytes bigint, OUT sweep_lag_seconds double precision, OUT unknown_records bigint, OUT failed_records bigint) OWNER TO postgres;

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
    RETURN cardinality(expired);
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

COPY oncekey.idempotency_keys (id, claim_no, created_at, started_at, deadline, completed_at, expires_at, claim_ttl_micros, ttl_micros, unknown_ttl_micros, replays, attempts, response_status, transactional, state, token, owner, namespace, scope_source, scope, idempotency_key, fingerprint, recipe, route, method, path, cause, response_head, response_body, series, reported) FROM stdin;
27380c4f-3e79-8563-be0a-d0e392813d47	1	2024-01-01 00:00:03.317637+00	2024-01-01 00:00:03.317637+00	2273-11-01 00:00:03.317637+00	\N	\N	630000000	172800000000	2592000000000	\N	0	\N	f	processing	\\x797269c1d8324391126952c260ac98c9	\N	default	header:X-Account-Id	acc-1	queued	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\N	\N	\N	\N
42084474-97ab-8541-b302-00487cf31b00	2	2024-01-01 00:00:03.401767+00	2024-01-01 00:00:03.401767+00	2024-01-01 00:10:33.401767+00	2024-01-01 00:00:03.435935+00	2024-01-03 00:00:03.435935+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x09c4e617eceb7c8189ec669bd446c832	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	failed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203432392073746f7265640a782d73657269616c3a310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226661696c6564222c2273636f7065223a226163632d31222c2273657269616c223a317d	\N	\N
64796f64-4ed7-89db-9b22-c3f9ab7c787c	3	2024-01-01 00:00:03.472744+00	2024-01-01 00:00:03.472744+00	2024-01-01 00:10:33.472744+00	2024-01-01 00:00:03.504101+00	2024-01-31 00:00:03.504101+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x7244af0095b723ae6385d2c1659387df	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	unknown	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
273fd428-81ce-87a8-9baf-339aef04309a	4	2024-01-01 00:00:03.518256+00	2024-01-01 00:00:03.518256+00	2024-01-01 00:10:33.518256+00	2024-01-01 00:00:03.540829+00	2024-01-03 00:00:03.540829+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x39228f4dc3efa520d4e79a9b957eac34	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	too-large	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x3120323031206e6f742d73746f7265640a782d73657269616c3a330a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\N	\N	\N
6feccad7-becc-884d-9633-16c83401a462	5	2024-01-01 00:00:03.564713+00	2024-01-01 00:00:03.564713+00	2024-01-01 00:10:33.564713+00	2024-01-01 00:00:03.595351+00	2024-01-03 00:00:03.595351+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x03508d18dbd20790672fea4fef8b396f	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	json	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a347d	\N	\N
6c8eae25-c603-80de-bdf7-468a2a923bb0	6	2024-01-01 00:00:03.695915+00	2024-01-01 00:00:03.695915+00	2024-01-01 00:10:33.695915+00	2024-01-01 00:00:03.719106+00	2024-01-03 00:00:03.719106+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x27b4c99d5b647b081944804b7877040c	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	server-error	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203530302073746f7265640a782d73657269616c3a350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365727665722d6572726f72222c2273636f7065223a226163632d31222c2273657269616c223a357d	\N	\N
1f537646-7988-83e0-a935-80fb9643c075	7	2024-01-01 00:00:03.734263+00	2024-01-01 00:00:03.734263+00	2024-01-01 00:10:33.734263+00	2024-01-01 00:00:03.770639+00	2024-01-03 00:00:03.770639+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xaecf311c294cbf9f9edc0a97e08f8df8	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	binary	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a360a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\\x000000060405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c	\N	\N
b790a84f-5c4a-868f-8242-8a8b91fce074	8	2024-01-01 00:00:03.814919+00	2024-01-01 00:00:03.814919+00	2024-01-01 00:10:33.814919+00	2024-01-01 00:00:03.851127+00	2024-01-03 00:00:03.851127+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xdbf139bac5ce3621f60cf7c6265ebb04	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	empty	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a370a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
7b378bb9-6b20-82b3-8aa5-e94de05c085d	9	2024-01-01 00:00:03.877376+00	2024-01-01 00:00:03.877376+00	2024-01-01 00:10:33.877376+00	2024-01-01 00:00:03.892623+00	2024-01-03 00:00:03.892623+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\x5498a861a92b9f778b47451223f5ed73	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	no-content	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230342073746f7265640a782d73657269616c3a380a7669613a312e31206f6e63656b65790a0a	\\x	\N	\N
c125ca7b-43c6-84c1-8cfb-813fe062b4d8	10	2024-01-01 00:00:03.909539+00	2024-01-01 00:00:03.909539+00	2024-01-01 00:10:33.909539+00	2024-01-01 00:00:03.932038+00	2024-01-03 00:00:03.932038+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9dda9b48265a40398f6619583faf4bc0	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	repeated-headers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e3b207469746c653dc3a90a782d656d7074793a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a2272657065617465642d68656164657273222c2273636f7065223a226163632d31222c2273657269616c223a397d	\N	\N
ed12a203-18a0-8375-b4ab-62110e796045	11	2024-01-01 00:00:03.948799+00	2024-01-01 00:00:03.948799+00	2024-01-01 00:10:33.948799+00	2024-01-01 00:00:03.996641+00	2024-01-03 00:00:03.996641+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x084502a68cd1c17cb7204773290ae142	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	trailers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x32203230312073746f7265640a782d73657269616c3a31300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a782d636865636b73756d3a310a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261696c657273222c2273636f7065223a226163632d31222c2273657269616c223a31307d	\N	\N
c8de5694-4fbf-8226-bd30-43f634e1dc13	12	2024-01-01 00:00:04.028809+00	2024-01-01 00:00:04.028809+00	2024-01-01 00:10:34.028809+00	2024-01-01 00:00:04.052372+00	2024-01-03 00:00:04.052372+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x488b56f582451a24cf557164ccef9649	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	traced	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x33203230312073746f7265642031313131313131313131313131313131313131313131313131313131313131312d653732636362306561343332386636360a782d73657269616c3a31310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261636564222c2273636f7065223a226163632d31222c2273657269616c223a31317d	\N	\N
c9fa99c0-44ab-8692-9215-5916178d7f58	13	2024-01-01 00:00:04.075521+00	2024-01-01 00:00:04.075521+00	2024-01-01 00:10:34.075521+00	2024-01-01 00:00:04.113345+00	2024-01-03 00:00:04.113345+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x226d20d236d29d7637fcd268727b0106	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	compressed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31320a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a636f6e74656e742d656e636f64696e673a677a69700a0a	\\x1f8b08000000000000ff15cc310e80201044d1ab6ca646b36aa59de7100b4c88858889b015e1ee2ce5bc647e417a041b61b7c2ec5718827b3f8959711a67f68b4a7677d27d4409c150fec51b2ab89406ee871eb011f5ac0d31f0bcf550000000	\N	\N
be231067-70e1-848a-a988-cb1790595043	14	2024-01-01 00:00:04.14078+00	2024-01-01 00:00:04.14078+00	2024-01-01 00:10:34.14078+00	2024-01-01 00:00:04.156118+00	2024-01-03 00:00:04.156118+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x59ebe7582963069b736867b8964250f2	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	query	\\x7ace7dec8720f45fad43537ed9302c2835190f768f5f0f3b58152a00a59df363	v3	/orders	POST	/Orders/	\N	\\x31203230312073746f7265640a782d73657269616c3a31330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227175657279222c2273636f7065223a226163632d31222c2273657269616c223a31337d	\N	\N
f8912922-df75-8b06-828d-a91a193c9969	15	2024-01-01 00:00:04.172402+00	2024-01-01 00:00:04.172402+00	2024-01-01 00:10:34.172402+00	2024-01-01 00:00:04.190469+00	2024-01-03 00:00:04.190469+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb8c6ec893ec4371cc938aeb82185e382	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	form	\\x62bd0ba298025d96d708e4c269a72bae210284173a86c99253663e6f6e2f168c	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31347d	\N	\N
eae8e5eb-1e45-822c-b5e1-75ed797e9a7a	16	2024-01-01 00:00:04.209202+00	2024-01-01 00:00:04.209202+00	2024-01-01 00:10:34.209202+00	2024-01-01 00:00:04.230397+00	2024-01-03 00:00:04.230397+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3000d120de6a156c8fe106e410c7a516	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	multipart	\\x012678edc07b36257ba48e02aeed7bc8b790088938bdd4c70dd4066ef3bda3fc	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d756c746970617274222c2273636f7065223a226163632d31222c2273657269616c223a31357d	\N	\N
46224a5f-0c54-8453-a9a3-bee8b2d0f368	17	2024-01-01 00:00:04.24419+00	2024-01-01 00:00:04.24419+00	2024-01-01 00:10:34.24419+00	2024-01-01 00:00:04.257433+00	2024-01-03 00:00:04.257433+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4738300adec4da948827ef6e0596c7d3	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	invalid-json	\\x05da7e92657eb028416645871eeb5cd561f8152470f25fe48a050d410331bef9	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31360a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22696e76616c69642d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31367d	\N	\N
4c5865a2-75f2-80b1-9b34-f4e9b1b086ef	18	2024-01-01 00:00:04.271714+00	2024-01-01 00:00:04.271714+00	2024-01-01 00:10:34.271714+00	2024-01-01 00:00:04.299222+00	2024-01-03 00:00:04.299222+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xea1b11936a3d826551d969a3cc9c71f5	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	method-override	\\xaa1df34906573f03e333b735da955a83134a230a52d251b8d8b60f76be428c8a	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d6574686f642d6f76657272696465222c2273636f7065223a226163632d31222c2273657269616c223a31377d	\N	\N
d0156199-2a5d-86a6-ac98-6a2d01eaeb54	19	2024-01-01 00:00:04.306443+00	2024-01-01 00:00:04.306443+00	2024-01-01 00:10:34.306443+00	2024-01-01 00:00:04.333377+00	2024-01-03 00:00:04.333377+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xea7da457dc73173637eb051a94b76065	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	recipe-json	\\x9a5bbe1876a6ebb117027ee5c862ad02398d30be7151f1315ccb82ea3ba64d91	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31387d	\N	\N
243bcd39-0784-8cde-89ed-89016dc2fc12	20	2024-01-01 00:00:04.347534+00	2024-01-01 00:00:04.347534+00	2024-01-01 00:10:34.347534+00	2024-01-01 00:00:04.396373+00	2024-01-03 00:00:04.396373+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xcf7ea6ea30fbec69bbd681192579bd20	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	recipe-form	\\xd6a1f806fa6b21c0ee521af09bef97f42f8304b3dfda6cafff4ba0bd66bec2d8	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31397d	\N	\N
c96f6806-a1ed-8385-bfa3-5001610efd44	21	2024-01-01 00:00:04.420464+00	2024-01-01 00:00:04.420464+00	2024-01-01 00:10:34.420464+00	2024-01-01 00:00:04.450161+00	2024-01-03 00:00:04.450161+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2623e442426f27ec4b18392c496c3066	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	quoted,"key"	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a225c2271756f7465642c5c5c5c226b65795c5c5c225c22222c2273636f7065223a226163632d31222c2273657269616c223a32307d	\N	\N
6b35e308-75f2-86fd-8d9d-ed42ed651859	22	2024-01-01 00:00:04.460766+00	2024-01-01 00:00:04.460766+00	2024-01-01 00:10:34.460766+00	2024-01-01 00:00:04.485552+00	2024-01-03 00:00:04.485552+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x701156431838e5843dea9a8a45ec2b8e	\\xaed1503091ce3137819a19afd0f36347	default	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0c09500be867825779fc3ef8b4d0ceca34b07c7bb66d1948ee7c3452b0dc5721	v3	/composite	POST	/composite	\N	\\x31203230312073746f7265640a782d73657269616c3a32310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6d706f73697465222c2273636f7065223a226163632d31222c2273657269616c223a32317d	\N	\N
86f89f70-fcad-89c7-8569-d0c5c87ea4a5	23	2024-01-01 00:00:04.508887+00	2024-01-01 00:00:04.508887+00	2024-01-01 00:10:34.508887+00	2024-01-01 00:00:04.53728+00	2024-01-03 00:00:04.53728+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7e46aafbe6ac4f5c65b75417643dfa4b	\\xaed1503091ce3137819a19afd0f36347	default	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x264a9a46b3fbd0766f35067f1a23441e8d01dd750c31a7f38e3546a018edcd44	v3-no-payload	/webhook	POST	/Webhook/	\N	\\x31203230312073746f7265640a782d73657269616c3a32320a7669613a312e31206f6e63656b65790a6f6e63656b65792d726571756573742d6469676573743a343039393363363339666662356631336130613265663563393363393635663130623430356632623837613337393237323338316461326462633135386466610a0a	\\x	\N	\N
1497765b-864d-8055-a793-06c64d2049c4	24	2024-01-01 00:00:04.546415+00	2024-01-01 00:00:04.546415+00	2024-01-01 00:10:34.546415+00	2024-01-01 00:00:04.576839+00	2024-01-03 00:00:04.576839+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x702cd3769e0b034316553ef96dc5a097	\\xaed1503091ce3137819a19afd0f36347	default	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22617574686f72697a6174696f6e222c2273636f7065223a22222c2273657269616c223a32337d	\N	\N
405cdef4-54e9-8d74-84fb-b72b36f835b0	25	2024-01-01 00:00:04.589198+00	2024-01-01 00:00:04.589198+00	2024-01-01 00:10:34.589198+00	2024-01-01 00:00:04.602381+00	2024-01-03 00:00:04.602381+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x1e2781e2aced6ece5131e8476f0573df	\\xaed1503091ce3137819a19afd0f36347	default	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6f6b6965222c2273636f7065223a22222c2273657269616c223a32347d	\N	\N
1e16e6de-b62a-8a06-ae5f-f6f639a41c1f	26	2024-01-01 00:00:04.624654+00	2024-01-01 00:00:04.624654+00	2024-01-01 00:10:34.624654+00	2024-01-01 00:00:04.641202+00	2024-01-03 00:00:04.641202+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x46473ef1f140c8cb74484c4188732208	\\xaed1503091ce3137819a19afd0f36347	default	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365637265742d686561646572222c2273636f7065223a22222c2273657269616c223a32357d	\N	\N
4412d929-ec7e-83b1-ba8b-335d6dc5a46a	27	2024-01-01 00:00:05.763504+00	2024-01-01 00:00:05.763504+00	2273-11-01 00:00:05.763504+00	\N	\N	630000000	172800000000	2592000000000	\N	0	\N	f	processing	\\xecd7749c0664e6f9515a3e7f622a5296	\N	encrypted	header:X-Account-Id	acc-1	queued	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1277bd47fc8b23ffeb7cf619f8df5b9be4190d1635083ee422d8e350d5c3a763b2f6f5da64984bf7da39b2bc6030bbd864fc9e7922865a3a400e35eed18f7d4d51c689049c0748fe1ce86f130fd5eff9f2307b1	/orders	POST	/orders	\N	\N	\N	\N	\N
d7a8aff7-554f-8854-8458-0939cdff4f0a	28	2024-01-01 00:00:05.860215+00	2024-01-01 00:00:05.860215+00	2024-01-01 00:10:35.860215+00	2024-01-01 00:00:05.906357+00	2024-01-03 00:00:05.906357+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x01a536611cf195737be91d2d1ff112be	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	failed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127697cc12843b0efa28e144a5793ee441c378c74d16ea2c2753fcf31a19ebcbd935219d8b50fce011da2c66c6067b2b418593311fb91f613bb84fa4a8783cefa1f837bee85d96c3cd8ad8679668133890b67ee	/orders	POST	/orders	\N	\\x3420343239207365616c65640a0a	\\x01e5299fea6bf8c127cb10d78287c8e3f680e27cb92cfa4b816a44b38cdf4a5f980f69762df275c2da29b45a1f8ceb4b1cc8b06a1a39ffae48ddd9f8b943a3359f2dbe6f423fa6508646096a0b97391e86e0a6534690fd8a808b15212ab8d2841e91d51565085d83c5d8e6324ade3e48d93b210ee410be1b6f77111951ecc56e267c6eb360accb7fa250be038523909262e7d2c467b0ef50f19f9550dca26466a8ad30208600ec1c374b50f619669ae4af66c3ec7be9cca078ce2180ad7655771a	\N	\N
08bc744a-fff2-8102-b2eb-d951f7f32170	29	2024-01-01 00:00:05.929533+00	2024-01-01 00:00:05.929533+00	2024-01-01 00:10:35.929533+00	2024-01-01 00:00:05.954526+00	2024-01-31 00:00:05.954526+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x67e13f83e5a8e10d34e8c54fcf330501	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	unknown	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12729517ad4bd24e36efd528ff16c716290cba11c70b32235add6f89cc01200c5bcde9478c4a80f7655a928d85da5bc71191a64c61063d327bf322ce0f0f58f155b2bbd2771e4699393fc44d6cda6c01237804b	/orders	POST	/orders	upstream status 502	\N	\N	\N	\N
b5dfabd4-f905-80e4-b7a9-13f42f66c015	30	2024-01-01 00:00:05.974147+00	2024-01-01 00:00:05.974147+00	2024-01-01 00:10:35.974147+00	2024-01-01 00:00:05.989453+00	2024-01-03 00:00:05.989453+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x202c2dbc20782720f183e0df82302b9f	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	too-large	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12727735da1ca43f32eabf8f6979f09a8760e40a8e30b90cf6b0e3cb4c006a1167c859f9acff5f25800f5e469e80072ce96568e1f5bd8b85637573687d4f5fd943decc60146309937ab4e4e23ba09336c1e32e7	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1270eabbf105913de7b34eaa372587888dfa07ce1afdd22a7a0b1ff965dd7d4d8a67f234c11f3f802a11b6b99545f37f8e48566d3da91544e6faa379d78e848dc94b7217ad64ed23d70ddbc5c3b33d4ff38775ef73f092572eebb93ef71d676fc96f5c75ca876a64052c14fff433d015c1c936e10006852a8bd95c34251e132fc08f74b64ddda568e1e5ccff6	\N	\N
91f47bf5-760b-8759-9bab-ea2f10b0fa9e	31	2024-01-01 00:00:06.004072+00	2024-01-01 00:00:06.004072+00	2024-01-01 00:10:36.004072+00	2024-01-01 00:00:06.021093+00	2024-01-03 00:00:06.021093+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa4c64f323307384a309d99d732e47c5f	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127fc6f7e75f176b9efe14d66f9159f08292ee5ab133e37ce5d2adddabe2ecb5fc5f44f10e3d6fc4f4ea1cb22e9b7016c5e5c2ef28d634d9a6dcea9ec2a326ad40eb3fc4c0c10c2ac4b51c85ac36baa12b8f5be	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1275718d7e544b4da0aed92626160a783cc693506ab3382bf248752f9346e6dd872c7a86885dbaeec5ecc8fd7fa4345e5593ed7019c1dd6af7026dab6bad85c87ec21d15f31e129f53ce103183815cf8efde16a95179f124b0122a406fb8f6699c9d029bdc71c22b420eecce0cad90bd10af2b0eefc4a3139d70fcdcafb707bc818f5709e8c67f0797cadeef4a2cf4d72bcb4756fb6fa8a646a48342f35d0420db1d2066e905b36e36aabc3a48a1d775c5b266f59c27933	\N	\N
066acb87-45f3-80a6-b98f-27897e57e08a	32	2024-01-01 00:00:06.037169+00	2024-01-01 00:00:06.037169+00	2024-01-01 00:10:36.037169+00	2024-01-01 00:00:06.050735+00	2024-01-03 00:00:06.050735+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x51b901a08add2eb0d16f0c3855683a4e	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	server-error	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c017a1c8c3486561e65dbe1c9565ad5f06b3d704a88a735bdfa823d1daf357ec0620be3acd276d69cd2dd3a88aac7249d5cb7172ccc39031dde4848f248e9fb2a655f2c191dc224e3f4568e031c9f2aaed42	/orders	POST	/orders	\N	\\x3420353030207365616c65640a0a	\\x01e5299fea6bf8c127ed0f47e6b74e44fcb134312a1e49d2949347468610f31b597ea49329176ff1006b3b5416c2760892ba101e3cc432cf1bfaca5e038d4e6ca42c269fcc33d1bec09b71d760151f60a097b8de87484741ea45a2fac58bfe98ae93f7fc73664f81ab320cd21d2f5fc9e25b2c01082dbd41e18e7dcaa9d6f91aa35f985520d90f6e3583006771a543c38cfaa7d95aa8fe5064054b722ed681e6fc0120228aaedeb7f156d3fe73212bbba08e349cb483fefbe43f7c80db36ba6999843c9fb87bcc	\N	\N
9e455e45-c860-8e44-86a5-b0c27a15a3ad	33	2024-01-01 00:00:06.06768+00	2024-01-01 00:00:06.06768+00	2024-01-01 00:10:36.06768+00	2024-01-01 00:00:06.080259+00	2024-01-03 00:00:06.080259+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb2d4c9138f02950b74b405b553aae140	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	binary	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12746e87be9c6e96a3cc03381d148e6b09200e009ca426a73f3a0c4972a35caae56180e9fa99548fa59d73c8acef5e56ca1731c6912bfafd2ca2d4b4c151c86fbf0e33372c0743bf247251a44f7f2cc89a3b9cc	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127ee0adf95f8795648f867175b427e98c9c6407c24860b651678c6b9e5c794cf6504ff58145c86a4314349c7e1533d10445d59f1243f86c3ba19da40617a294b9e3c54fff5627b81f00e4f2f968f035f91e32ba64208f2b7064f375bbc213c9e970b2d26ceb16e65d194a1a3c6b42d9d71da6e4d5deff115ee7f74783f2fb6c07a78bca208f261f6567961ad111557ff3d619573b0a74d7bf286d32c6ab28cd15635e6ab9fb91fdf9e984cc01f1d7e8c99070972f2fd95ba236ba2369a2782f165ac3a3627b615e51e5680a90f63a6098c587f9dfe7c083ba4c1bf1eb2d3ee47af79d35b01fb68092f72b9d75286c455554342f7bc1b157a31644159d5ac89cc6fa6305bea33c45d78e79a5ecf401d4401659032121722e07e88c09ba5425df94767da17d524f040f9326dbb37aa1f59d7ebde1b8844d158f80411feda5bb4a8aed50174a854f5dfd8d8f11b44019da0f0c529fc34d2752c9f8b36e8dafad9611ee601c3fb07e6b96061bee3078a091956d201ab3558146673494c7ab3eadbd28c2ae2615908283184875910e04bd03e522e26af2d56d0348bfa8731aa5ff4829b501f907c8819b10bd86587094281d8df9ecb72	\N	\N
de9d186b-a74c-8e9a-87c1-0c1f7be30259	34	2024-01-01 00:00:06.095521+00	2024-01-01 00:00:06.095521+00	2024-01-01 00:10:36.095521+00	2024-01-01 00:00:06.108856+00	2024-01-03 00:00:06.108856+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x037d0bee088d46827215cb46df8aa484	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	empty	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1270e6c0df44e7af29e1740abc7b62868aac9d3fc142fe3fd92625c0a266fd308aff0b8909eb409673be5f287aa793241a5fedd07b502fbaaa69bac829372a22605dbbe1722df45e752b6a6e48bb880253ca4da	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12716ee6c9649f67a9ae6bd5b7a3db8ae3240be42a13b968eb076ca88239e234e6adea64ee8df3a7b8564fd15f2a3eca40408ca1c59a4af15aa391628b1a09f438b85397e17a1f1c6d1ea3e260add6ca46a6c0bf25029baf05b63d435e1cc72c4c6cf	\N	\N
c67ce43d-117e-8c70-8844-db15a81e76c0	35	2024-01-01 00:00:06.12699+00	2024-01-01 00:00:06.12699+00	2024-01-01 00:10:36.12699+00	2024-01-01 00:00:06.138649+00	2024-01-03 00:00:06.138649+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\x982260191278056dbec7f0158cf01346	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	no-content	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e78117f87405a31e24de09312c3377cda6bf16bdcf414f0ea2aae7fcfc1b9f97f38672bcda4fd36d2d4a418694517d7e2419e8fd84ddbc30e81f0a0da52a54722cf72a4e3343ee5ea66a979c50022e73831f	/orders	POST	/orders	\N	\\x3420323034207365616c65640a0a	\\x01e5299fea6bf8c127d1ea38340694cf0a3eab861a0caf3e0b449b6ff8f11ab77c96fc779465d7e95cfc8b06270486d58e4acb38494e1988c74085a19554d37cb279d458be8ce68b77b8ea356e53ff7aab1bd0de2d4678c906199d24559f7b43fddfdd8f131bdecd2274	\N	\N
568526bd-7da4-877d-8881-183b3ebe276d	36	2024-01-01 00:00:06.156786+00	2024-01-01 00:00:06.156786+00	2024-01-01 00:10:36.156786+00	2024-01-01 00:00:06.17923+00	2024-01-03 00:00:06.17923+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2bcf669d73fa133af1e3275a384184b6	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	repeated-headers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1276bc7ed432eccdd37e344de751ad72604e323a6d40eb6cf230e9d3d0acded70a30285f7912863c0da55dd55fe980e2b8af1d87ab38eee46832f623ead326262ef1c7d4ab10931e4ee2e1d51b59d9d45a27918	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12768bb8c7501bfb959ccb83a3dfc576a958f51e647862d9a6057057f616dbd160eb961e09669f3234addf48f284304519ccbbd0879dae30fb53bc9f927a90f28bb835e4937da4b5fb9d68c47696703a6a0c6b3e0bb8dceefd226db2a9efe7a09bbc03cd0f6fa08b5a1d10cdc5647f955ce2234378b988e143983cd3613775c22c9569b8ba03f944eeb7e31714e183cb6c342f105ecc5fd02d0b2195bbe411b89cde7172418c10c518cef4de95e061a130dcfeeb590eb66a11a8614184f7224c5ac185ba35f8b4641b535c240e357a867cd4bc817ac800b55a1c1616d5d3492f9082ad8f1b47727700114	\N	\N
325c14f7-1f12-84d6-aa0b-d6e7631dad04	37	2024-01-01 00:00:06.18773+00	2024-01-01 00:00:06.18773+00	2024-01-01 00:10:36.18773+00	2024-01-01 00:00:06.207929+00	2024-01-03 00:00:06.207929+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc947a9b9ee611ee9146edc3b59f4b6f5	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	trailers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127813741d1aa409979969ed4b3fbba661ab91d07ac9beaa102d3e02b4aafa61d2691670c3b0fc9140ddb522f95297f711cab2cfd50efb7d7393355d59905c945b0d63884caf2b2a109105a91667df7c484643d	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1273703d08b4533c01cbeb8ed7252b1399942a9876632a1aca524de28efc10159d1d6461be1a51f092e6997883d6ab14c67b2bc48572ec0ddac8d34506624774d8ec3ca83ef3c9ecf9866575a2740a86491a6c05ce6b6b7eea7c0df07c708c65676c5290133c18372cf7c9163d7bab04016799de5248c3c0446184fc99b68fb9a092bb15d15005bc0edee324cf6e2f53736cfcb99fa5084f8653a20a5fcbfad776387990a19fa02f35333f3b66534f928e8876a5ca114755902e537b96660fd1af8730aa348345b0aae32df	\N	\N
3778ec08-95cc-8c2f-99bb-91a2246cfbd1	38	2024-01-01 00:00:06.232742+00	2024-01-01 00:00:06.232742+00	2024-01-01 00:10:36.232742+00	2024-01-01 00:00:06.248859+00	2024-01-03 00:00:06.248859+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa089d82f162d0a57314f7885b5b38b59	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	traced	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1273fa657d03a616c70419c3196115a54fdac15e513cb6403da061a13be1150ec69fad13393903c0b534a2cfbd4c55702f15027f2e15f2e835a106c7318c83e38b00e9939294ada8dd813113f484742071a7245	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1277147806db8867917a3401adb7f1a99d437ce33534223f07692ffdfb3fd7639e8cde57a2f9a4db5fe2d7a54cc5446043746fecb836296754af09c8a6b9e66cc834579ead6d3b21764f641288043294b336ec9ea412ab25ed6c2167e6cecb0f76c091bf1c6fd882391d9d1f7961bcffb796ba90479fc63c896900cb69291fb5c82638e1a5c774879da79ba230cf74828db28aa88d51af1c2cbcf1283ad2017290da25627996751475c25bb2955f2fc261e0bc7805f02956f068f57b5c0702a7b32cf8075391a2c7956650f164ba3e8b6ec2c27d8444f1a1dcdd8596726cbfcd9b652932c8f68a59d4599aa87b1a8	\N	\N
80e756c7-3495-896a-9253-d663b76e64c4	39	2024-01-01 00:00:06.26497+00	2024-01-01 00:00:06.26497+00	2024-01-01 00:10:36.26497+00	2024-01-01 00:00:06.276957+00	2024-01-03 00:00:06.276957+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x153b54298f01966ca9bb7668f58472be	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	compressed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1271ae570fd1f457595a0005ed6a00cc2fa3a504480a8c5533f3e7085081ae8da40a2cd425de1d75b2390d0e5fa8869ba63bd2bc2373558c3ec220293c830c5dc5e098900964c9668051266de2e0c1dcc6ee585	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12752aedde6ccd3f2a2052567b8fc9feab347d085121c868ab9db82cbd5a4758b9933e82ee84684c2c697df491e3076039ac2bf8b33ee862efb5443ad43eca82b0cc2ab1acc3ea6a4ea59dc81b0984f4117e315f1769a02baf2f0f53dbe551967aa5c3e8f48ac1c71e311a54a55c24eb7637da8340e4cad9a28508a61335c8fe45469513141cf5c59ead4619413508d036bd8768d2f36413d9c2ae7b4cc8c264a58ffdaa234682941f1305a31cb1704a793f5877f35a9def6c0277cf4184fddc729c00c39634e66a1c4215121eb88c0dbaab2aeffb6226701cb8bb9e53cb84d88d74a03614ffd59959d525f4e22f714782131b7bb1991ae6cf785525d5e3674	\N	\N
4b941da2-52be-80e9-a0ce-6d1758317ba1	40	2024-01-01 00:00:06.296219+00	2024-01-01 00:00:06.296219+00	2024-01-01 00:10:36.296219+00	2024-01-01 00:00:06.312388+00	2024-01-03 00:00:06.312388+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x76f2e1be1c1efcdbe1937132320812bb	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	query	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12782c9a95bd297da7730e7ac5658a798593ebe6b26ae737baff1e08ad88e25e32b737be1974c135aac74dcd5186274bb8220f54419f8666a2788ba379263bf62e430ba9612fc4c771a3d62de6d4f8b1671df38	/orders	POST	/Orders/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d12f33a7fa94df15c00e849aa16ef35a3819e498221ed4e07a57756ffb51c3f4c41d1162c9a18852520dd25b7a3efda3c1e43ae3edb2ee72f4d3dbbd4f513daf10fc27c9130038e56c40b109881a02871f8e7428758e55076ee146f68ec0b50c665b664ed3df999e21636b6b94392514347c5e541d5c33e37834ad657a805570ccf938ac515d94ec81062a9d84ea39e35e094e210997bcc4f866635a9a33c07ac15dde4e5c54107d53ed14df77debd8b1eeeb42a0973bf7bf9	\N	\N
c711e0af-ba27-8cfb-a477-dc06dad4b287	41	2024-01-01 00:00:06.325285+00	2024-01-01 00:00:06.325285+00	2024-01-01 00:10:36.325285+00	2024-01-01 00:00:06.345119+00	2024-01-03 00:00:06.345119+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x323db736f236c2ed8deb1059c5b83104	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12735419e43a62f20bca33389ef69345a2731483ee0083c7b355138fad7f1c804a556669110a75120c7c76fe53df383011b618a866b1e0993f58d913b520ea57a90fa621002d93fe7cf3a9aec979c19d74a270a	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d0071df4e5ac1e8dbacb7823e612eadfd3e2d06451145a6f8c4c4b7732be36127e2226f8600c3d84ec2854ac838a6e9600a641a25dc7b0102940f842fe3c244a49c3957c562627c8c0f3282ab3a84105e33b28d4c3d3cdcc78d86d02af831a346b7dba5c6bbaf992330f9bd2c603bf72e738b03b238483f12c0f910c855b01840001307051cbe888fca71116f7b4bd8823b4497ba7f942d9cddfb0e6b512196674c096d688b31267b1064d88a61688e123d6c523a948fb10	\N	\N
8812a293-f421-8c65-99d3-1ad05b848c0f	42	2024-01-01 00:00:06.364764+00	2024-01-01 00:00:06.364764+00	2024-01-01 00:10:36.364764+00	2024-01-01 00:00:06.378953+00	2024-01-03 00:00:06.378953+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc29b43de343701224e6532b6c0339992	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	multipart	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127ffe47671d5dcc6837295ef95c6b581c817a083f2117407022956aebb23d078c011495c1e2c160a5df173a2996b38cf6432e9f68f98c768617a76f7aa8b0c58e6a985c65ecb5d9c3ccb55ce690f8835d9ef0a	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12791f89101c92369264639dc88100281e8995b1b3177d44aa2328c99779a035fdd8f6a24bf45c24efde417078e964ce3218fd6d37c350f57bfd1d628a843a56e9a1b7cec9a85b444c7499359809a461e6f655d4c10517f33019b66256260e286efeca6e0fac610a4039c0b20668639af91fe80dfe4d2289858ee50126f30d166ae8cd0b54ebfc1ccbb02759e98493be0849a6b3723d7382514fb590079262f87b4ce31af5f55f72c446071ec8cd977f827be8ac6d7904e9704b7b673186d	\N	\N
1e2aec87-9564-850a-904d-fb4cf91da49a	43	2024-01-01 00:00:06.389758+00	2024-01-01 00:00:06.389758+00	2024-01-01 00:10:36.389758+00	2024-01-01 00:00:06.397424+00	2024-01-03 00:00:06.397424+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3fefecf1356bc90c0178aa293dd1f577	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	invalid-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1276796f781b7cadaf5f15ff1eb785e44c1ec4ded7dc3e2202cf1c6b469a98e6d8a817292a0c83c995ae709b463c942058e1d13cabcf4db056f0380ee689b79387820761bd5b9c9695f19d9d73aec1763e9e97b	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127b47785260fc70a50a7208916ec3521668d93383c0873a54b7528183fa89065ea9b3e1634956a483674325e46a7ee943af77655179469b11f74e8ea57ac64d77744824fd28a1f3bcf8e9d2941f6835715a92437dfa1752d80e666da574c3ca5fbfacbc3b2af88515cf2f7b6b84ff6c468df05bbf1018dcf3d7bb02fc815b95bb45c972d9635b861009e33e31b68f58b3775d6d706d979bc76c66de52019faf26e009350e8ea4bacc21ae18ec0140a7758412f7f4cbecd0e9cc1a970dd23b90eb7	\N	\N
12756b0c-5286-8590-bfd8-07be15e565ac	44	2024-01-01 00:00:06.428237+00	2024-01-01 00:00:06.428237+00	2024-01-01 00:10:36.428237+00	2024-01-01 00:00:06.458327+00	2024-01-03 00:00:06.458327+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3371bf0dcc80e7408f7640180149ba6c	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	method-override	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1277dd0e01096c965d66691d997b0195b9a1394f3b6c91223ff02b16e26e444895eda55b288da000653370a367f45b6512319267ff04259c21208ffeea40e9388b07db5c83c768d9e34d0f00d6a51cc99a131ea	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127cf42eee472d7e342338660ae8108168acedc48cc157f70dc5b78ec3df588ba63614c64580f88d8aabcb893aadc21bd8fc12171848eaa6febab63c9bb0326b2c1ff7460cf30daebbed4b9ebc97dc256383f9c1dc34a4e6d23b3815d31c665929652c11f66488a9889d3ddc1bc286a63e0e33c82f6b08947866134d4c6fd5b8043a3988c32906ebcde2b42632a579b2a1c772cb9d436084fa59d706bb6a1d2c9b180ca313494413f1feb579657aecbaf7ba9fcbc1c66064559052b39904aba5119d4a77a	\N	\N
8c7bd95f-97eb-89de-a3ca-8b1c8eec7c6c	45	2024-01-01 00:00:06.460759+00	2024-01-01 00:00:06.460759+00	2024-01-01 00:10:36.460759+00	2024-01-01 00:00:06.483979+00	2024-01-03 00:00:06.483979+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x631f84d4c799f9594e883b1447cbf46a	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	recipe-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127942dfa259751a9461aae9775099b5f4fd2c7c6b88c1a7c7dcdc82365c7f0b6b7411281e7ff8ba514b61807318e7ec461dc2d787e749e9a250d9e92a035f1f81758a1553003853170d91b6a60ebe62b70e17ff752f73b30d7f3eb0e29349d8b4951e9e3f54a4dd1ed901069680f85b8b72fb2de0adef1cabea32183fa884d0704cc539b4c9aef06df6783636008	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127634a32ce0ca63f6d1b645a12e03c6266cd8149c911a63006603151a63285f537ff692dbaa009019a1310980f9561ff7194f333c8a9ea9e5a5b832f750305c8c0f2b3fdb14dae2152f645fe6911b3454199997ccd04b9c31f11503c00675e895f2ed74bcf214ac049b6bda49a1d97447080ddb48d9b0507acfd0377883bf9d82b21112b53d93e5989480d9c8832ac797c084730228aeabb74352eee789c387ea5711397990de843648193095102cc50d654992b1c6d6769dab394e271a9780d	\N	\N
b74ea7e3-5462-8f58-a4f8-c7db1ee843a2	46	2024-01-01 00:00:06.49925+00	2024-01-01 00:00:06.49925+00	2024-01-01 00:10:36.49925+00	2024-01-01 00:00:06.512826+00	2024-01-03 00:00:06.512826+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xec3a348659fd662f7104141354bb8e9f	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	recipe-form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1277f1e0dc23f25e224e30cfd6dfdb53bfa3332ac6526c1a7d20a3bc937f810a7bb59a5be4a46a63a44887804c70726e76e248792fe202e526f0255c1e1fe6b3f6ce1f08d9b11e9275a0906c24cfdd4f8be7ab4d99b7a09be8cf91a4a196d588f2bee86448a3ee96de0cd5a67fe72cfc3e71902855beeb64815c2f9ab525d69322d498fafab3c6f2a101b54fb4eaa	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1277c6e084d9fad1589de45ba01f2c5e3ca54e2ec1e26477fdcd215a18c8e5155a45ca36e36de018722b92ff787e3e84d5e9409693a4ec1f3b38e8a3885fdc7fcccda49254109e73a802a816f5d5608d5dec37b102e4646771fdc4e8cb70f0109eb64905c900658e6d49ccc346901401ab5577e6b607ae4cc765610d92a33aca82f23dc142bb5717886c8ddd5f32781127f036e22b987ececf4428355397f4a4c8ea7be039eaa4212fa01a266788cf7d7c8c41472a8aa1e5e84313bcabda6a58d	\N	\N
84c9bbbf-51bf-81dd-b7d7-0d967010b77e	47	2024-01-01 00:00:06.532753+00	2024-01-01 00:00:06.532753+00	2024-01-01 00:10:36.532753+00	2024-01-01 00:00:06.548866+00	2024-01-03 00:00:06.548866+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xceef80f0da5308bbd39a1427d2c224fa	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	quoted,"key"	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1272f31545be6ac35a5a38771043051bbccbd68767c6fae2a8e9534c2d6cf34d2f065a26ef5c23927ec068702649b9b6008dd745d12122edd791c348a1abd47f8b7e6a71aa1c79f2a5d098b3a7b82904c061c57	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f2172609eee6edc42a58dbf61ed623f5a57bf526994fb92786bd6dc06b2c471c467694b307a01ce270615769f6a22d4f3ed062ec07bad3d746b0ac7ee4d86f13b5a074ff08b003d072d7e2bf3e8a31090a9ed41c7d6834bb96542fce443682c8665dd8709b6a2779c194078df343c3207c4e00df254132ac8949ab5d2db3f828ffbaa6c809a475470116082091612cfb21216b2fc58c65feeaa27972b42a70b1c1c808b68db58baa65128241feccecd144627bc49ae7929e2300c0f5bf99b0d4c5833154dd63414eceae	\N	\N
3f469ca2-9e0f-8f2a-9593-cdac1b6ef8fb	48	2024-01-01 00:00:06.56663+00	2024-01-01 00:00:06.56663+00	2024-01-01 00:10:36.56663+00	2024-01-01 00:00:06.578398+00	2024-01-03 00:00:06.578398+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe2ad593b25e6bbac4436b7c8b2e64e1e	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12739acd1bc5822626ac1807bab32f123b7e1f4d284a90de354ffdc16aeaec467bc60301d2e769eadb7a90401c8da162ca5f269a3c0ea8c0d41964049ab7ce7de708ff9b5bc020def175f71e732e2df3218def4	/composite	POST	/composite	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1275715aba38b552d2fe862bc553a3028f9bd4a332955d6e9a325e02c04348546495b544a36838a9c0aa4245d76668028fcdf781ae1d3d0328746d10efae291af732939829ee7f682f58a6be1eec2ebcd6b731e57f913fd9f370385cff0ab331c5eb100656ad2d8a38a2ae7a24e7e01e7a04007791c4e12fae9c29b658ca09f1baa6a0416d7e189f5f6ba38ef4c477d288a27e62224227dd93338b55a09ccb0bb925d7943013d9fe545e06039043cc832957196a0f44034e0f568eb2d5279	\N	\N
bb706bca-c217-81fe-b6be-78ded006a023	49	2024-01-01 00:00:06.592952+00	2024-01-01 00:00:06.592952+00	2024-01-01 00:10:36.592952+00	2024-01-01 00:00:06.61338+00	2024-01-03 00:00:06.61338+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xcb21511ea28de20fcddc68871b78a127	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d0fd55a3cdbe84b00517da780f0b7da7322418819b9fab45ee33bb289dcc80e1ddfa5e3f0ac2c2969ca6ca54070c61eea236f41cacf5b538087fa30c8dc8e3c4455226154a77cd1a98eb66e6aa8e7248d982559078a79081f34219dee7	/webhook	POST	/Webhook/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12799f06310b502eea9babf34108ecde8910b2ae303c16599e65ed7cc3b6b3442ec4dcc02f42e3c77373ad9b6aa830aaf335969962c3d63099156e3d14c82606fde280aae9641c9a5f69755fc503cef63a6cb0321d142b0be0cfc45588ae8d2f7e9a689d7aa508282eae57ec0043e881cd718cb194618a29ad4e2ab9f59f9b2557564696d7fc9dedc5b7a38dacd2056132428f6790bb500decca6d2a4a6eb5183abec844047a7105047c06510859c056759f1810286cdd5e8d8181c	\N	\N
0a5d143a-02a9-8b5b-88cd-161f531775b4	50	2024-01-01 00:00:06.621156+00	2024-01-01 00:00:06.621156+00	2024-01-01 00:10:36.621156+00	2024-01-01 00:00:06.643438+00	2024-01-03 00:00:06.643438+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x18eabb8479e6ec775493c4d04c0f173f	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127425ae7950af8ffec3e0bf57087613e41e47933eb5d196f8c1c5513657ad5b7990f451dbc478b1c4570b45a83f06d6678e32c1886c55dd3180ba287783df21408c8d47989816a09f466e163c61410b992b577	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127a5547f68d7b47d42fd40e3a660cbf1a265df1b5c5c080741d238f59e5ef94b7931cd2f74fb9a6b7b2e9facf7b9502c77f45d7ec0fd8f627e7fbd9c0e7a358a76033ed02fc7e9dae91552020d8ef21bc3417544815d20df4da048008ae6e8f484e25c375f73fa990ae19a4f617d45e922579379bb808d7cf530aee5d98861e962f5ce32f5f800b5e0ea0cabc31d59eda825cb4aaddc3fbc54fa3e6b31da3ffdbc6c866834636344d05b4aa5253fef316e2bb1a753a1a95c5e8a7bee39	\N	\N
a36eaf54-85af-89c4-b623-19b9d21ff4fe	51	2024-01-01 00:00:06.664776+00	2024-01-01 00:00:06.664776+00	2024-01-01 00:10:36.664776+00	2024-01-01 00:00:06.671546+00	2024-01-03 00:00:06.671546+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd3131a94c1889f727129b48dac71c4e3	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127bf376213456801493c648e7704a565e705f48fafb5a597563c52b38552fe582f9838cbd6c1a636a30c866cb7bbf6ea6b94ad033476a2d339b3ad98a93b6895c5632a4ac4976f50f45e4215f03a7c270a5838	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f7f65870284cdc588295f5ada1a86e1cabf61166686a2d817fa08493314e7d3ed791687a39e2b372943696d425bf30a30d3a15ba5a5ce31b1d1254c1bacde4614cd03fa4d35ad92079e82ccd7b3ee0b5e97f0f8c54ec30e45058235e6e94e344d78b7a231a89fadb28569b22d34f1e04054638d5a40199a70d6db29de7bf470b0bc247c446657f6c06f95ca22776d2809404c8f0cae03e735f762ad87b7202611f9a58a7147763a01426a36d135172fe5cf29b154a	\N	\N
516e798e-ce91-84bd-a2d9-f01973999c79	52	2024-01-01 00:00:06.681494+00	2024-01-01 00:00:06.681494+00	2024-01-01 00:10:36.681494+00	2024-01-01 00:00:06.714074+00	2024-01-03 00:00:06.714074+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x84118f2a20f168f50b13efe4edc973d3	\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	encrypted	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12767a3ac6a947c210f1ad83b56747802d59df00320e4104c30d7a4ee0354e51057ac0f8971cdc65f13739a83c98538b743aa358f522ed08dd38d3c301f1eae649c45480fee6f9b244a3db2d26748206972c99a	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f72d18f9146eedeae4ef760304661ad10a8e5527f02336f11142fb0bd45bc17b4a0a519f01f7028b8c3bccb48d3254af149eef989c445bcf0fee1f3273b21264599739efbc263d8e268c968af7f317b18d82e5b8ebc503e862ce4c0a3c9ef0ef65da7e99680bac909762ddc47e52bb55bd7f84fec3a37c10c755135ca500c90dd73c0d7f93d3bf148899c925b700644726c984d24b7a8ccbf26200ea121abc065a41a88ecaa9a72ec735e7c208c17df2b4d28397b3021ad0cb563764	\N	\N
697a878d-893a-82b0-8c69-30d7e267bef7	53	2024-01-01 00:00:06.903302+00	2024-01-01 00:00:06.903302+00	2024-01-01 00:00:06.903302+00	2024-01-01 00:00:06.957175+00	2024-01-03 00:00:07.903302+00	0	172800000000	2592000000000	\N	1	201	t	completed	\\xa0842f0654a74103ac7b7c9e84f83280	\\x00000000000000000000000000000000	default	sql	acc-1	sql-interface	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\\x31203230312073746f7265640a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e0a0a	\\x6f72646572	\N	\N
13e535f5-1c1b-8e34-9222-ca5e996d6e67	54	2024-01-01 00:00:07.076504+00	2024-01-01 00:00:07.076504+00	2024-01-01 00:05:07.076504+00	\N	\N	300000000	172800000000	2592000000000	\N	1	\N	f	processing	\\x99b814ee59af4c31a805d807203ecce2	\\x00000000000000000000000000000000	default	sql	acc-1	leased	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\N	\N	\N	\N
\.


--
-- Data for Name: idempotency_nodes; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_nodes (owner, alive_until) FROM stdin;
\\xe058c1ffad5f5e9e88ba5a69e8e2f11b	-infinity
\.


--
-- Data for Name: idempotency_queue; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_queue (id, token, request, enqueued_at, scope_hash, due_at, namespace) FROM stdin;
27380c4f-3e79-8563-be0a-d0e392813d47	\\x797269c1d8324391126952c260ac98c9	\\x010100000004504f5354000000072f6f72646572730000000a00000004686f73740000000b6170692e6578616d706c650000000f6964656d706f74656e63792d6b6579000000067175657565640000000c782d6163636f756e742d6964000000056163632d310000000c636f6e74656e742d74797065000000106170706c69636174696f6e2f6a736f6e0000000d617574686f72697a6174696f6e0000000d426561726572207175657565640000000b782d746573742d626f6479000000046563686f0000000e636f6e74656e742d6c656e6774680000000238300000000f782d666f727761726465642d666f72000000093132372e302e302e3100000011782d666f727761726465642d70726f746f000000046874747000000010782d666f727761726465642d686f73740000000b6170692e6578616d706c657b22736b75223a2022415c7530306539222c2022616d6f756e74223a20312e323065332c202274616773223a205b6e756c6c2c20747275652c207b2262223a202d302c202261223a20225c6e227d5d7d	2024-01-01 00:00:03.317637+00	9159785888781486379	\N	default
4412d929-ec7e-83b1-ba8b-335d6dc5a46a	\\xecd7749c0664e6f9515a3e7f622a5296	\\x01e5299fea6bf8c127020e4a54c373bf1e3c49d6dd76f69717a21e37e7efba067f9f23dafed01c5c5e6c77e27c56e91c3e18bd87146c3c64374b5b94e119cce8448de788413bf445d9aa5c352049bff223bded3815831919acc183bc9d10f2c7c14c5b3edca97305ba7e7e7135e4780eb3c99e6566fb0bf1b669c53359c9db88ba02b2a4bb50da11a3765964fd8c57b5ec0d573f2b9521ef9cbcc37e1fbd52157aa706bdd4d974b498ff0b01ef1d19b74622a0f0109acb4fe90a12778f3c1179096e78200e4b4fcf5ceb17f1dbe993db2714e2f640dc2dd5f3ca9596b346f14223664f77be76ccbb6ef488bb9d107729948b2142c9540b34608e1f89698bb5469678decbf70f8e62fdf8e03d9bb6d3b99ad51048566ad8f6eabc7d44334f63e7403841224116a512c63d373c07f235d0c0cc8128e19272195e55fb83c3cb639d7f5697eab1a141bf2adf8e89cc82ec18f513b574aaa4f4e903f177490ecf35a4e248c4fdd751a654e5472d3df684cf27be2d07fa2b038f33e985d84a82142bb16690da0e2572c6adeda74801f9dee61ac840538896ba41388fa09b12f52bb8e32909221fe203080e6473f14f84930d27d76cae15e1dade8439b441c100be67688ae2a655	2024-01-01 00:00:05.763504+00	-1027002988059785800	\N	encrypted
\.


--
-- Data for Name: oncekey_schema; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.oncekey_schema (one, version, oldest_supported_version, copy_marker) FROM stdin;
t	14	14	\N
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
-- Name: idempotency_keys require_outcome; Type: TRIGGER; Schema: oncekey; Owner: postgres
--

CREATE CONSTRAINT TRIGGER require_outcome AFTER INSERT ON oncekey.idempotency_keys DEFERRABLE INITIALLY DEFERRED FOR EACH ROW WHEN (((new.expires_at IS NOT NULL) AND (new.completed_at IS NULL))) EXECUTE FUNCTION oncekey._require_outcome();


--
-- Name: FUNCTION _cause(k oncekey.idempotency_keys, at timestamp with time zone); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._cause(k oncekey.idempotency_keys, at timestamp with time zone) FROM PUBLIC;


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
-- Name: FUNCTION _complete_for_gateway(id uuid, claim text, status integer, headers jsonb, body bytea); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._complete_for_gateway(id uuid, claim text, status integer, headers jsonb, body bytea) FROM PUBLIC;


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
-- Name: FUNCTION _needs_attention(k oncekey.idempotency_keys, at timestamp with time zone); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._needs_attention(k oncekey.idempotency_keys, at timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION _operation_id(namespace text, scope text, key text); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._operation_id(namespace text, scope text, key text) FROM PUBLIC;


--
-- Name: FUNCTION _reject(argument text, requirement text); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._reject(argument text, requirement text) FROM PUBLIC;


--
-- Name: FUNCTION _require_outcome(); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._require_outcome() FROM PUBLIC;


--
-- Name: FUNCTION _result(k oncekey.idempotency_keys, fingerprint bytea, at timestamp with time zone); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._result(k oncekey.idempotency_keys, fingerprint bytea, at timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION _state(k oncekey.idempotency_keys, at timestamp with time zone); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._state(k oncekey.idempotency_keys, at timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION abandon(operation_id uuid, token uuid); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.abandon(operation_id uuid, token uuid) FROM PUBLIC;


--
-- Name: FUNCTION claim(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval, resumable boolean, OUT result text, OUT claim text, OUT operation_id uuid, OUT status integer, OUT headers jsonb, OUT body bytea, OUT claim_age_seconds double precision, OUT lease_left_seconds double precision, OUT series uuid); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.claim(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval, resumable boolean, OUT result text, OUT claim text, OUT operation_id uuid, OUT status integer, OUT headers jsonb, OUT body bytea, OUT claim_age_seconds double precision, OUT lease_left_seconds double precision, OUT series uuid) FROM PUBLIC;


--
-- Name: FUNCTION claim_new(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.claim_new(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval) FROM PUBLIC;


--
-- Name: FUNCTION complete(claim text, status integer, headers jsonb, body bytea, allow_empty boolean); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.complete(claim text, status integer, headers jsonb, body bytea, allow_empty boolean) FROM PUBLIC;


--
-- Name: FUNCTION complete_raw(operation_id uuid, token uuid, status integer, header_lines text, body bytea); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.complete_raw(operation_id uuid, token uuid, status integer, header_lines text, body bytea) FROM PUBLIC;


--
-- Name: FUNCTION complete_series(operation_id uuid, series uuid, status integer, header_lines text, body bytea); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.complete_series(operation_id uuid, series uuid, status integer, header_lines text, body bytea) FROM PUBLIC;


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
-- Name: FUNCTION list_unknown(namespace text, max_rows integer, after bigint); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.list_unknown(namespace text, max_rows integer, after bigint) FROM PUBLIC;


--
-- Name: FUNCTION lookup(operation_id uuid, fingerprint bytea, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea, OUT claim_age_seconds double precision, OUT lease_left_seconds double precision); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.lookup(operation_id uuid, fingerprint bytea, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea, OUT claim_age_seconds double precision, OUT lease_left_seconds double precision) FROM PUBLIC;


--
-- Name: FUNCTION oldest_supported_version(); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.oldest_supported_version() FROM PUBLIC;


--
-- Name: FUNCTION recipe(operation_id uuid); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.recipe(operation_id uuid) FROM PUBLIC;


--
-- Name: FUNCTION release(claim text); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.release(claim text) FROM PUBLIC;


--
-- Name: FUNCTION report_unknown(namespace text, batch_size integer); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.report_unknown(namespace text, batch_size integer) FROM PUBLIC;


--
-- Name: FUNCTION resolve(operation_id uuid, claim_no bigint, outcome text, reason text, operator_name text, status integer, headers jsonb, body bytea, namespace text); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.resolve(operation_id uuid, claim_no bigint, outcome text, reason text, operator_name text, status integer, headers jsonb, body bytea, namespace text) FROM PUBLIC;


--
-- Name: FUNCTION resume(operation_id uuid, fingerprint bytea, lease interval, token uuid, retry_window interval, OUT result text, OUT claim text, OUT series uuid); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.resume(operation_id uuid, fingerprint bytea, lease interval, token uuid, retry_window interval, OUT result text, OUT claim text, OUT series uuid) FROM PUBLIC;


--
-- Name: FUNCTION schema_version(); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.schema_version() FROM PUBLIC;


--
-- Name: FUNCTION stats(namespace text, OUT open_claims bigint, OUT oldest_claim_age_seconds double precision, OUT completed_records bigint, OUT size_bytes bigint, OUT sweep_lag_seconds double precision, OUT unknown_records bigint, OUT failed_records bigint); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.stats(namespace text, OUT open_claims bigint, OUT oldest_claim_age_seconds double precision, OUT completed_records bigint, OUT size_bytes bigint, OUT sweep_lag_seconds double precision, OUT unknown_records bigint, OUT failed_records bigint) FROM PUBLIC;


--
-- Name: FUNCTION sweep(batch_size integer); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.sweep(batch_size integer) FROM PUBLIC;


--
-- PostgreSQL database dump complete
--

\unrestrict mHeLPvcCS9iJ8waQbnaVmbK7z4v0S4XRtbguEQ3SMtf9YHDItz3Axv1Pul0qoiG

