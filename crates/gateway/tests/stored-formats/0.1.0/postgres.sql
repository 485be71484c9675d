--
-- PostgreSQL database dump
--

\restrict HldHwcTkn6V5jirQlLnxytRvF7q8LuejLWBGe4qPqXaQQR2KUyoeQcgKZ7IhUA9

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
    PERFORM oncekey._limit_idle_time('30 seconds');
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
    response_body bytea
)
WITH (fillfactor='90', autovacuum_vacuum_scale_factor='0.1', autovacuum_vacuum_insert_scale_factor='0.05', autovacuum_analyze_scale_factor='0.05');
ALTER TABLE ONLY oncekey.idempotency_keys ALTER COLUMN response_body SET STORAGE EXTERNAL;


ALTER TABLE oncekey.idempotency_keys OWNER TO postgres;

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
    ELSIF EXISTS (SELECT FROM oncekey.idempotency_abandoned AS a WHERE a.id = id AND a.token = token) THEN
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
    -- A takeover makes the record unknown again, and does not count as an attempt. The new token ends the claim.
    UPDATE oncekey.idempotency_keys AS k
    SET state = 'unknown', attempts = k.attempts - 1, token = uuid_send(gen_random_uuid()), completed_at = finished,
        expires_at = finished + k.unknown_ttl_micros * interval '1 microsecond'
    WHERE k.id = operation_id AND k.scope_source = 'sql' AND k.token = uuid_send(token) AND k.state = 'processing';
    RETURN true;
END
$$;


ALTER FUNCTION oncekey.abandon(operation_id uuid, token uuid) OWNER TO postgres;

--
-- Name: claim(text, text, bytea, interval, text, text, text, text, text, interval, interval, uuid, interval); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.claim(scope text, key text, fingerprint bytea, ttl interval DEFAULT '48:00:00'::interval, namespace text DEFAULT 'default'::text, route text DEFAULT ''::text, method text DEFAULT ''::text, path text DEFAULT ''::text, recipe text DEFAULT 'v3'::text, idle_timeout interval DEFAULT '00:10:00'::interval, lease interval DEFAULT NULL::interval, token uuid DEFAULT gen_random_uuid(), unknown_ttl interval DEFAULT '30 days'::interval, OUT result text, OUT claim text, OUT operation_id uuid, OUT status integer, OUT headers jsonb, OUT body bytea) RETURNS record
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $_$
#variable_conflict use_variable
DECLARE
    existing oncekey.idempotency_keys;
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
    END IF;
    operation_id := oncekey._operation_id(namespace, scope, key);

    -- If the insert fails, the record may have been committed after the first read, so read it again.
    FOR pass IN 1..2 LOOP
        SELECT * INTO existing FROM oncekey.idempotency_keys AS k WHERE k.id = operation_id;
        IF FOUND THEN
            result := oncekey._result(existing, fingerprint, clock_timestamp());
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

    IF result = 'in_progress' AND lease IS NOT NULL AND existing.token = uuid_send(token)
        AND oncekey._state(existing, clock_timestamp()) = 'processing' AND NOT existing.transactional
    THEN
        -- The caller never learned that its claim was committed. The standbys may not have it yet.
        is_claimed := oncekey.confirm() IS NOT NULL;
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


ALTER FUNCTION oncekey.claim(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval, OUT result text, OUT claim text, OUT operation_id uuid, OUT status integer, OUT headers jsonb, OUT body bytea) OWNER TO postgres;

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
        AND least(ttl, unknown_ttl, lease) >= '1 millisecond' AND greatest(ttl, unknown_ttl, lease) <= '100 years'
    THEN
        RETURN oncekey._insert_claim(id, NULL, namespace, scope, key, fingerprint, recipe, ttl, route, method, path,
            idle_timeout, lease, token, unknown_ttl);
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
    IF NOT oncekey._complete(id, claim, status, headers, body, '{set-cookie}') THEN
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
    -- what really happened.
    UPDATE oncekey.idempotency_keys AS k
    SET state = 'completed', completed_at = finished, cause = NULL,
        expires_at = greatest(CASE WHEN token IS NULL THEN k.expires_at END, finished + k.ttl_micros * interval '1 microsecond'),
        response_status = status, response_head = oncekey._encode_head(status, header_lines, body), response_body = body
    WHERE k.id = operation_id AND CASE WHEN token IS NULL THEN k.expires_at IS NOT NULL AND k.completed_at IS NULL
        ELSE k.scope_source = 'sql' AND k.token = uuid_send(token) AND k.state <> 'completed' END;
    RETURN FOUND AND oncekey._commit_durably();
END
$_$;


ALTER FUNCTION oncekey.complete_raw(operation_id uuid, token uuid, status integer, header_lines text, body bytea) OWNER TO postgres;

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
        is_finished := oncekey._complete(id, claim, status, headers, body, '{}');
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
-- Name: lookup(uuid, bytea); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.lookup(operation_id uuid, fingerprint bytea, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea) RETURNS record
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    existing oncekey.idempotency_keys;
BEGIN
    IF operation_id IS NULL THEN
        PERFORM oncekey._reject('operation_id', 'the operation ID from oncekey.claim');
    ELSIF (length(fingerprint) = 32) IS NOT TRUE THEN
        PERFORM oncekey._reject('fingerprint', '32 bytes, such as a SHA-256 hash');
    END IF;
    -- The transaction that held the lock may have committed after the first read, so read again.
    FOR pass IN 1..2 LOOP
        SELECT * INTO existing FROM oncekey.idempotency_keys AS k WHERE k.id = operation_id;
        result := CASE WHEN FOUND THEN oncekey._result(existing, fingerprint, clock_timestamp()) ELSE 'free' END;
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
    END IF;
END
$$;


ALTER FUNCTION oncekey.lookup(operation_id uuid, fingerprint bytea, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea) OWNER TO postgres;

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
    SELECT open_claims + count(*) FILTER (WHERE k.deadline > checked), count(*) FILTER (WHERE k.deadline <= checked),
        greatest(oldest_claim_age_seconds, date_part('epoch', checked - min(k.started_at) FILTER (WHERE k.deadline > checked)))
    INTO open_claims, unknown_records, oldest_claim_age_seconds
    FROM oncekey.idempotency_keys AS k
    WHERE k.state = 'processing' AND k.owner IS NOT NULL AND k.namespace = namespace AND k.scope_source = 'sql';
    -- `IS TRUE` keeps the planner on the index of unknown records.
    SELECT unknown_records + count(*) INTO unknown_records
    FROM oncekey.idempotency_keys AS k WHERE k.state = 'unknown' AND (k.namespace = namespace) IS TRUE;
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
-- Name: take_over(uuid, bytea, interval, uuid, integer, interval); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.take_over(operation_id uuid, fingerprint bytea, lease interval, token uuid DEFAULT gen_random_uuid(), max_attempts integer DEFAULT 5, retry_window interval DEFAULT '23:00:00'::interval, OUT result text, OUT claim text) RETURNS record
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
    ELSIF (max_attempts >= 1) IS NOT TRUE THEN
        PERFORM oncekey._reject('max_attempts', 'at least 1');
    ELSIF (retry_window BETWEEN '1 millisecond' AND '100 years') IS NOT TRUE THEN
        PERFORM oncekey._reject('retry_window', 'between 1 millisecond and 100 years');
    END IF;
    result := 'in_progress';
    IF NOT pg_try_advisory_xact_lock(uuid_hash_extended(operation_id, 0)) THEN
        RETURN;
    ELSIF EXISTS (SELECT FROM oncekey.idempotency_abandoned AS a WHERE a.id = operation_id AND a.token = token) THEN
        RETURN;
    END IF;
    SELECT * INTO existing FROM oncekey.idempotency_keys AS k
    WHERE k.id = operation_id AND k.scope_source = 'sql' FOR UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        RETURN;
    END IF;

    found_result := oncekey._result(existing, fingerprint, started);
    IF found_result = 'in_progress' AND existing.token = uuid_send(token) THEN
        -- The caller never learned that its takeover was committed. The standbys may not have it yet.
        PERFORM oncekey.confirm();
    ELSIF found_result <> 'unknown' THEN
        RETURN;
    ELSIF existing.attempts >= max_attempts OR existing.created_at + retry_window <= started THEN
        result := 'unknown';
        RETURN;
    ELSE
        run_micros := date_part('epoch', lease) * 1e6;
        UPDATE oncekey.idempotency_keys AS k
        SET state = 'processing', token = uuid_send(token), transactional = false, attempts = k.attempts + 1,
            cause = CASE WHEN k.state = 'unknown' THEN coalesce(k.cause, 'unspecified') ELSE 'owner lost' END,
            claim_no = nextval('oncekey.idempotency_claims'), started_at = started, claim_ttl_micros = run_micros,
            deadline = started + run_micros * interval '1 microsecond', completed_at = NULL, expires_at = NULL,
            response_status = NULL, response_head = NULL, response_body = NULL
        WHERE k.id = operation_id;
    END IF;
    PERFORM oncekey._commit_durably(), oncekey._limit_idle_time(lease);
    result := 'claimed';
    claim := 'lease:' || operation_id || ':' || token;
END
$$;


ALTER FUNCTION oncekey.take_over(operation_id uuid, fingerprint bytea, lease interval, token uuid, max_attempts integer, retry_window interval, OUT result text, OUT claim text) OWNER TO postgres;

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

COPY oncekey.idempotency_keys (id, claim_no, created_at, started_at, deadline, completed_at, expires_at, claim_ttl_micros, ttl_micros, unknown_ttl_micros, replays, attempts, response_status, transactional, state, token, owner, namespace, scope_source, scope, idempotency_key, fingerprint, recipe, route, method, path, cause, response_head, response_body) FROM stdin;
27380c4f-3e79-8563-be0a-d0e392813d47	1	2024-01-01 00:00:00.33392+00	2024-01-01 00:00:00.33392+00	2273-11-01 00:00:00.33392+00	\N	\N	630000000	172800000000	2592000000000	\N	0	\N	f	processing	\\xafd07987dea748f08f4ffd9864b0ec47	\N	default	header:X-Account-Id	acc-1	queued	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\N	\N
42084474-97ab-8541-b302-00487cf31b00	2	2024-01-01 00:00:00.344678+00	2024-01-01 00:00:00.344678+00	2024-01-01 00:10:30.344678+00	2024-01-01 00:00:00.349585+00	2024-01-03 00:00:00.349585+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x1dfb288c1e85d2ef2084e80ce7311a06	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	failed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203432392073746f7265640a782d73657269616c3a310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226661696c6564222c2273636f7065223a226163632d31222c2273657269616c223a317d
64796f64-4ed7-89db-9b22-c3f9ab7c787c	3	2024-01-01 00:00:00.352037+00	2024-01-01 00:00:00.352037+00	2024-01-01 00:10:30.352037+00	2024-01-01 00:00:00.357115+00	2024-01-31 00:00:00.357115+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x488b841a784a882eff4e77716e1c9e17	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	unknown	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	upstream status 502	\N	\N
273fd428-81ce-87a8-9baf-339aef04309a	4	2024-01-01 00:00:00.360106+00	2024-01-01 00:00:00.360106+00	2024-01-01 00:10:30.360106+00	2024-01-01 00:00:00.363182+00	2024-01-03 00:00:00.363182+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa81ff9ca54cdf015357aff7f662b452f	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	too-large	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x3120323031206e6f742d73746f7265640a782d73657269616c3a330a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\N
6feccad7-becc-884d-9633-16c83401a462	5	2024-01-01 00:00:00.36508+00	2024-01-01 00:00:00.36508+00	2024-01-01 00:10:30.36508+00	2024-01-01 00:00:00.368478+00	2024-01-03 00:00:00.368478+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5674d95e7b8cb1f9bca89688a4543ac6	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	json	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a347d
6c8eae25-c603-80de-bdf7-468a2a923bb0	6	2024-01-01 00:00:00.370523+00	2024-01-01 00:00:00.370523+00	2024-01-01 00:10:30.370523+00	2024-01-01 00:00:00.37305+00	2024-01-03 00:00:00.37305+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x10fe2cd73edacc8bc1070d60c47bd5e3	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	server-error	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203530302073746f7265640a782d73657269616c3a350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365727665722d6572726f72222c2273636f7065223a226163632d31222c2273657269616c223a357d
1f537646-7988-83e0-a935-80fb9643c075	7	2024-01-01 00:00:00.374818+00	2024-01-01 00:00:00.374818+00	2024-01-01 00:10:30.374818+00	2024-01-01 00:00:00.377323+00	2024-01-03 00:00:00.377323+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x25038ae302e51178307db58193d96cb9	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	binary	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a360a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\\x000000060405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c
b790a84f-5c4a-868f-8242-8a8b91fce074	8	2024-01-01 00:00:00.378846+00	2024-01-01 00:00:00.378846+00	2024-01-01 00:10:30.378846+00	2024-01-01 00:00:00.381263+00	2024-01-03 00:00:00.381263+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9447c65d776767baf72699c720d618a1	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	empty	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a370a7669613a312e31206f6e63656b65790a0a	\\x
7b378bb9-6b20-82b3-8aa5-e94de05c085d	9	2024-01-01 00:00:00.382701+00	2024-01-01 00:00:00.382701+00	2024-01-01 00:10:30.382701+00	2024-01-01 00:00:00.38524+00	2024-01-03 00:00:00.38524+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xff277a168af0f89df6910cdc9324b0b7	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	no-content	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230342073746f7265640a782d73657269616c3a380a7669613a312e31206f6e63656b65790a0a	\\x
c125ca7b-43c6-84c1-8cfb-813fe062b4d8	10	2024-01-01 00:00:00.386855+00	2024-01-01 00:00:00.386855+00	2024-01-01 00:10:30.386855+00	2024-01-01 00:00:00.389376+00	2024-01-03 00:00:00.389376+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x964f7d10524f87cce6d2fc9d9aee42ce	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	repeated-headers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e3b207469746c653dc3a90a782d656d7074793a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a2272657065617465642d68656164657273222c2273636f7065223a226163632d31222c2273657269616c223a397d
ed12a203-18a0-8375-b4ab-62110e796045	11	2024-01-01 00:00:00.390832+00	2024-01-01 00:00:00.390832+00	2024-01-01 00:10:30.390832+00	2024-01-01 00:00:00.393418+00	2024-01-03 00:00:00.393418+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2aa7251a04f3f0999ef760f35a01e352	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	trailers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x32203230312073746f7265640a782d73657269616c3a31300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a782d636865636b73756d3a310a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261696c657273222c2273636f7065223a226163632d31222c2273657269616c223a31307d
c8de5694-4fbf-8226-bd30-43f634e1dc13	12	2024-01-01 00:00:00.394961+00	2024-01-01 00:00:00.394961+00	2024-01-01 00:10:30.394961+00	2024-01-01 00:00:00.397514+00	2024-01-03 00:00:00.397514+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8df846b5d357363648698cdb5ad4f0b3	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	traced	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x33203230312073746f7265642031313131313131313131313131313131313131313131313131313131313131312d663865336261383633343764626462310a782d73657269616c3a31310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261636564222c2273636f7065223a226163632d31222c2273657269616c223a31317d
c9fa99c0-44ab-8692-9215-5916178d7f58	13	2024-01-01 00:00:00.399172+00	2024-01-01 00:00:00.399172+00	2024-01-01 00:10:30.399172+00	2024-01-01 00:00:00.401803+00	2024-01-03 00:00:00.401803+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2e5b5e53bb45b811d9aec4cf27e64ae0	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	compressed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31320a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a636f6e74656e742d656e636f64696e673a677a69700a0a	\\x1f8b08000000000000ff15cc310e80201044d1ab6ca646b36aa59de7100b4c88858889b015e1ee2ce5bc647e417a041b61b7c2ec5718827b3f8959711a67f68b4a7677d27d4409c150fec51b2ab89406ee871eb011f5ac0d31f0bcf550000000
be231067-70e1-848a-a988-cb1790595043	14	2024-01-01 00:00:00.403079+00	2024-01-01 00:00:00.403079+00	2024-01-01 00:10:30.403079+00	2024-01-01 00:00:00.40545+00	2024-01-03 00:00:00.40545+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7b5822baa3f71b1dfa39cb9515ca63cc	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	query	\\x7ace7dec8720f45fad43537ed9302c2835190f768f5f0f3b58152a00a59df363	v3	/orders	POST	/Orders/	\N	\\x31203230312073746f7265640a782d73657269616c3a31330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227175657279222c2273636f7065223a226163632d31222c2273657269616c223a31337d
f8912922-df75-8b06-828d-a91a193c9969	15	2024-01-01 00:00:00.406967+00	2024-01-01 00:00:00.406967+00	2024-01-01 00:10:30.406967+00	2024-01-01 00:00:00.409494+00	2024-01-03 00:00:00.409494+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfa5d8f1477defa21024b39e4859d4798	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	form	\\x62bd0ba298025d96d708e4c269a72bae210284173a86c99253663e6f6e2f168c	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31347d
eae8e5eb-1e45-822c-b5e1-75ed797e9a7a	16	2024-01-01 00:00:00.41102+00	2024-01-01 00:00:00.41102+00	2024-01-01 00:10:30.41102+00	2024-01-01 00:00:00.413573+00	2024-01-03 00:00:00.413573+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7703fc2a7f1f1992dd941273ae5d312a	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	multipart	\\x012678edc07b36257ba48e02aeed7bc8b790088938bdd4c70dd4066ef3bda3fc	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d756c746970617274222c2273636f7065223a226163632d31222c2273657269616c223a31357d
46224a5f-0c54-8453-a9a3-bee8b2d0f368	17	2024-01-01 00:00:00.415147+00	2024-01-01 00:00:00.415147+00	2024-01-01 00:10:30.415147+00	2024-01-01 00:00:00.417796+00	2024-01-03 00:00:00.417796+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x31dde9dd51a7595d053a0da2033f2b58	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	invalid-json	\\x05da7e92657eb028416645871eeb5cd561f8152470f25fe48a050d410331bef9	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31360a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22696e76616c69642d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31367d
4c5865a2-75f2-80b1-9b34-f4e9b1b086ef	18	2024-01-01 00:00:00.419563+00	2024-01-01 00:00:00.419563+00	2024-01-01 00:10:30.419563+00	2024-01-01 00:00:00.422372+00	2024-01-03 00:00:00.422372+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8ea0e41513356c02f08ecc6f1d12f610	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	method-override	\\xaa1df34906573f03e333b735da955a83134a230a52d251b8d8b60f76be428c8a	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d6574686f642d6f76657272696465222c2273636f7065223a226163632d31222c2273657269616c223a31377d
d0156199-2a5d-86a6-ac98-6a2d01eaeb54	19	2024-01-01 00:00:00.424203+00	2024-01-01 00:00:00.424203+00	2024-01-01 00:10:30.424203+00	2024-01-01 00:00:00.427025+00	2024-01-03 00:00:00.427025+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb2580103a8de8fefb11a93789338675f	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	recipe-json	\\x9a5bbe1876a6ebb117027ee5c862ad02398d30be7151f1315ccb82ea3ba64d91	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31387d
243bcd39-0784-8cde-89ed-89016dc2fc12	20	2024-01-01 00:00:00.428744+00	2024-01-01 00:00:00.428744+00	2024-01-01 00:10:30.428744+00	2024-01-01 00:00:00.431418+00	2024-01-03 00:00:00.431418+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7b42fa25b8176ae1a63f5382674d3e63	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	recipe-form	\\xd6a1f806fa6b21c0ee521af09bef97f42f8304b3dfda6cafff4ba0bd66bec2d8	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31397d
c96f6806-a1ed-8385-bfa3-5001610efd44	21	2024-01-01 00:00:00.432976+00	2024-01-01 00:00:00.432976+00	2024-01-01 00:10:30.432976+00	2024-01-01 00:00:00.43537+00	2024-01-03 00:00:00.43537+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3f52618619023867e92220c25c84eb45	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	quoted,"key"	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a225c2271756f7465642c5c5c5c226b65795c5c5c225c22222c2273636f7065223a226163632d31222c2273657269616c223a32307d
6b35e308-75f2-86fd-8d9d-ed42ed651859	22	2024-01-01 00:00:00.436777+00	2024-01-01 00:00:00.436777+00	2024-01-01 00:10:30.436777+00	2024-01-01 00:00:00.439386+00	2024-01-03 00:00:00.439386+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x52af4895007d62b2e67d65befe7db6ea	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0c09500be867825779fc3ef8b4d0ceca34b07c7bb66d1948ee7c3452b0dc5721	v3	/composite	POST	/composite	\N	\\x31203230312073746f7265640a782d73657269616c3a32310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6d706f73697465222c2273636f7065223a226163632d31222c2273657269616c223a32317d
86f89f70-fcad-89c7-8569-d0c5c87ea4a5	23	2024-01-01 00:00:00.441357+00	2024-01-01 00:00:00.441357+00	2024-01-01 00:10:30.441357+00	2024-01-01 00:00:00.44392+00	2024-01-03 00:00:00.44392+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7bf20f683d4409277b531f4d5ecfa995	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x264a9a46b3fbd0766f35067f1a23441e8d01dd750c31a7f38e3546a018edcd44	v3-no-payload	/webhook	POST	/Webhook/	\N	\\x31203230312073746f7265640a782d73657269616c3a32320a7669613a312e31206f6e63656b65790a6f6e63656b65792d726571756573742d6469676573743a343039393363363339666662356631336130613265663563393363393635663130623430356632623837613337393237323338316461326462633135386466610a0a	\\x
1497765b-864d-8055-a793-06c64d2049c4	24	2024-01-01 00:00:00.445372+00	2024-01-01 00:00:00.445372+00	2024-01-01 00:10:30.445372+00	2024-01-01 00:00:00.447866+00	2024-01-03 00:00:00.447866+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x09a0582ebac6908ac1f0baba1ae9c23a	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22617574686f72697a6174696f6e222c2273636f7065223a22222c2273657269616c223a32337d
405cdef4-54e9-8d74-84fb-b72b36f835b0	25	2024-01-01 00:00:00.449513+00	2024-01-01 00:00:00.449513+00	2024-01-01 00:10:30.449513+00	2024-01-01 00:00:00.451906+00	2024-01-03 00:00:00.451906+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xbacc78086e3dfe9db641f1d33657ab82	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6f6b6965222c2273636f7065223a22222c2273657269616c223a32347d
1e16e6de-b62a-8a06-ae5f-f6f639a41c1f	26	2024-01-01 00:00:00.4533+00	2024-01-01 00:00:00.4533+00	2024-01-01 00:10:30.4533+00	2024-01-01 00:00:00.455732+00	2024-01-03 00:00:00.455732+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x408c6d3caedf52148c366c1ddf30e044	\\x72a602d0586a9f27ffdbfa14bde8ceb4	default	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365637265742d686561646572222c2273636f7065223a22222c2273657269616c223a32357d
4412d929-ec7e-83b1-ba8b-335d6dc5a46a	27	2024-01-01 00:00:00.581743+00	2024-01-01 00:00:00.581743+00	2273-11-01 00:00:00.581743+00	\N	\N	630000000	172800000000	2592000000000	\N	0	\N	f	processing	\\xdb8b0ef9a7db9adb2c964490dc52b751	\N	encrypted	header:X-Account-Id	acc-1	queued	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1274f795cd4ac492690866357af3a72418dcca1f8c6edd38395a98ccf0b7f4d6ad761a664b93e04aa79eb3e1dcd4fc95747912a1b604f7290f2054d6fbd0d153a95e0c7cf4a0c1af40656aff945a2841f244ccb	/orders	POST	/orders	\N	\N	\N
d7a8aff7-554f-8854-8458-0939cdff4f0a	28	2024-01-01 00:00:00.591146+00	2024-01-01 00:00:00.591146+00	2024-01-01 00:10:30.591146+00	2024-01-01 00:00:00.596772+00	2024-01-03 00:00:00.596772+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\xb3d6b78db60569d2c13617fee75b8a6b	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	failed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1278618b39ea956d696d61fd204b0f52b31d29de0b0ca764d2928c112e9a2fe8058465eff0ce38a31c1d1908ed7aa9a7a9ce7862b781fa30c2f2baa38b2229ffbe365fc5a92456bd04b5ce8936ec96610c08a89	/orders	POST	/orders	\N	\\x3420343239207365616c65640a0a	\\x01e5299fea6bf8c127ef57ca8dace50a5ff90c2a2f0a97ba26ac6811bfb4fad24b28e5072b37b2059bca59c0985383ae89837dd36a0c68e20a4c62bc9cf1a933ae253a397150ae21672dcf169ceb74edc6c3ce2390cfbdad6179f8baf75c5ca611954f6dfe52c74cac1b5578a1b00d6e5423ea06efb98a6c8f7eea7be4f883cdd97de73cab3bf1ed1c09ae0ebd09faaa8359cf53e86b1e61ce0030e84532c38a4b8ebbd0f87f72b5acfcdf1dbadd619bc0feeb75bb37c2a803db19a2c25cb03ff3
08bc744a-fff2-8102-b2eb-d951f7f32170	29	2024-01-01 00:00:00.599471+00	2024-01-01 00:00:00.599471+00	2024-01-01 00:10:30.599471+00	2024-01-01 00:00:00.60476+00	2024-01-31 00:00:00.60476+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\xaebe17bf641ad49e043760843b5b7af6	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	unknown	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1274894295aa0c9ceecbbe98df21380ceb5ff112845cea14c12e5bcc364e88c1042f7c699a503292e17df931083708ffad2e7430f638d07dafb4945208c2285f464c20c6998342f4eb9fb67b0495a954de60e20	/orders	POST	/orders	upstream status 502	\N	\N
b5dfabd4-f905-80e4-b7a9-13f42f66c015	30	2024-01-01 00:00:00.607396+00	2024-01-01 00:00:00.607396+00	2024-01-01 00:10:30.607396+00	2024-01-01 00:00:00.610326+00	2024-01-03 00:00:00.610326+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x428cd59952e93e3eddd85f5ac5babee8	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	too-large	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127adabc7f61a925f897a0bbf6ae0b505068e76ff6cfbcc8a30b9dc1543e00d527338c0e9c1c3aee6637a71a15e1a84bb9b6aecd99864dfc2d2a674349bef3f88d22552440cac043f0205f52595627782e4c708	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12701b1b59ea10b8ca6c39d63baeace4a57870fdfb4fa18064a419faf3e280acda8bc59bb3986aa1579bd36b2cb06320b7a8d07d316014ac32ed32017380d137c1cf516e8ae3bf45e00f07022e79215a2350167a16e26895fe301db097f4b89e78303c9a7fec20906d6244163c15e9e67b12f5f63179ef43057a86bb2a57948ebce8eeac93ccb6ada7257c8a0
91f47bf5-760b-8759-9bab-ea2f10b0fa9e	31	2024-01-01 00:00:00.612603+00	2024-01-01 00:00:00.612603+00	2024-01-01 00:10:30.612603+00	2024-01-01 00:00:00.615925+00	2024-01-03 00:00:00.615925+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x24557a827ab70502ee959ea595046969	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12727dee76db53d1b6637cd8d6029fb73da3cf63eb22a911083c6fe31d7965bcb4535b9dbdead7e2fafe2f803baa6baadd8056f36ee7198878c58990166d28dc9844263f26e8a0792c494b0a53838843922f2c0	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127a6b105e82cd183bfbbb0ebe79a860dd75cfd9e33edfdbb3f7607a38b893f02957e1abb05835a2152f41ef35989d97ef1818a47bedd692ab50446c6843ad0730c75cb4276b072106c28b779207e0f9c074ad7fc805ffc021397b4faa8826c4996b0ae5b8896482afda357fe20e82d943cb4df87bd737dd20705b9bea44fd1d8e7cc397d3c51a5c7d93b719b603c690d274dc41e36cc7f94044a42320f3ed589b9c9f02a69f38fc66ba7f14696f5b2621f6bcb968a288a
066acb87-45f3-80a6-b98f-27897e57e08a	32	2024-01-01 00:00:00.618467+00	2024-01-01 00:00:00.618467+00	2024-01-01 00:10:30.618467+00	2024-01-01 00:00:00.621962+00	2024-01-03 00:00:00.621962+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x87ec5459d9841710df8467b6a0b13924	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	server-error	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f4ae79adcb3d27904a7f3885b8116a9cacac5b6a68b93d58b8fb4f6f2ef577b5be30998ea2c0aa49e05831692f19a47a67fcba12f37d991920dd1ecd5e7949d65eaf75f1068ab289d2d208a3c8daf895574f	/orders	POST	/orders	\N	\\x3420353030207365616c65640a0a	\\x01e5299fea6bf8c1272ab0dd1384d1358b78351776c3860abedd758d7f840d3d780e35a026e91f6412f22553fae2b3fb7fa28b2b42a322b77a52313ff7d098b5eef0514399a2cb1e842526a64fea59af5e50bb29eb771d3ce28eefaf276f51a4f0d2c565ec25931a55757702c08a781af4f19d787e79ad9d365fce89fad50a761d6eb2b9c6ce4b39c7ab9cd7bd633ee9128bf017eacd20ac371ed85d1eaf362a7826f82f3f181ea1f4a24d34ee39b1036b235292c0df7b2ba3d8b4918981c86701313a79752225
9e455e45-c860-8e44-86a5-b0c27a15a3ad	33	2024-01-01 00:00:00.624669+00	2024-01-01 00:00:00.624669+00	2024-01-01 00:10:30.624669+00	2024-01-01 00:00:00.628337+00	2024-01-03 00:00:00.628337+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0165758534bf8730be0b95b841e41325	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	binary	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1271ae352dd27ae2f6c5613b181d626c35fb4e2da74dd93849cd7fd009b5050c21047860f56f41c184ab64157abfe02b9bb6421b56f87d97b34d2130444776e73c37d946d1df6523b2e06d861896ef33a169970	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d10a232c35846cf8af652479cdc7ec6f23c6a257d5a886bfb800371d1955a935fd1fe5a1c4af0aad38abd6bbb0f337755b1f13cf1f48612f2c2ec2da791e5263c666340f8cb5fcb00214188ceb500b48b51371e7db369e4c4affa3335db454705683765ce2a14e9aaa86dc3cb83dcd1338a7ce69655af6e2372d1079bcf4e3c582dae29e6327e100ed975fd7ddff3317585b9f2c07033671ec039fb15907f9f3ec01b51f63a10300404086695374a4e7fa8888d696cafc2cea77a0392ff81a9cf1e7baff78ed1f980962518abadba91db2e69041057010fd560260f0121cfa5d2dfe6d9cfe515d183ad0f7e6ef6535342c55fe59cad3e07db2286606495b4dceaad4344fe0d1311a926b88041f24f20e3b7228d5337404b7ba485a6362cf7ce09c8a69cc3e8283c7c9c1a31275c02096b306384f777f4d59a27adbb9978f796bf58dadf078baeaf17be9a936ddd4adf35e1198eb8cedeefda5b8adef4944216a3259be8e517f8e719db39dd9e67c07d007dbe876f719375742e88b42b8cd091862ce3f155ad21a408bfb37c83c2c0dd4e9d004c86edf9bba2fd3a880d69bcf647497f10d7b04226d6d08d45953f0c2e7ad23b2
de9d186b-a74c-8e9a-87c1-0c1f7be30259	34	2024-01-01 00:00:00.630878+00	2024-01-01 00:00:00.630878+00	2024-01-01 00:10:30.630878+00	2024-01-01 00:00:00.632979+00	2024-01-03 00:00:00.632979+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x687b4ca1e5dbbc0af33ed22c36e5bcba	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	empty	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127fbaabd3f10a4124890ce7f1ce4451f9abc81fc992e0b9890e092eedba81d649a9be70c75b18b939afa713e6792a6c5cb4c9663c69c1425b0bac48ab539531d137b9706550baeaa44b01a3761e6cc62deb928	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1273c47457c11c654a95794ff02adb046586da941b13d3745a653e41c166ac5f9bc523b1f64cc28dc837f7b57cf5f9d93f317bf69e195dc3b8586d3b7ea8f723883f8c3e6b22a1ee7901c90fa08c5b8b0e3c2d1c596c8c830a30d504ab1eee70b99d2
c67ce43d-117e-8c70-8844-db15a81e76c0	35	2024-01-01 00:00:00.635281+00	2024-01-01 00:00:00.635281+00	2024-01-01 00:10:30.635281+00	2024-01-01 00:00:00.638273+00	2024-01-03 00:00:00.638273+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xcda2809cb100f5a13707128970023700	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	no-content	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1274d661d1cacb57c3862f24ba4c188a48a46da81459305129eca24ff74b61c6e70d55778fe39bd56fd62d9ef9566a85a7789939c4c8a58aa3118a975123d465db2acf020a744b98f1f51bbd8d982613e769bb0	/orders	POST	/orders	\N	\\x3420323034207365616c65640a0a	\\x01e5299fea6bf8c1272b55c78af2aba42c77d40ce2b764c4d5a55153846b435bb36feeee45b7df97ed7bad75ec5cfa4fefe2c16f9b9e706c803ade71f7b5db02b82e7cb14fe95140c4f4b4599351ce024ae058a28bab8e9cf47454266c7d8cc6bc50ada01e9b49b1856e
568526bd-7da4-877d-8881-183b3ebe276d	36	2024-01-01 00:00:00.640906+00	2024-01-01 00:00:00.640906+00	2024-01-01 00:10:30.640906+00	2024-01-01 00:00:00.644227+00	2024-01-03 00:00:00.644227+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x599f4804a75485b2d0d09ace013dd6db	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	repeated-headers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d3bb630b69236ac7f52a79522dd4116322dee761a6d6dbff200685799c80ce8030fafde8a0f4267d25b0208b11491244d2e13fb1ee874f5ee2bae0520f3b6752291d60f0ac9e259458bd2c853ee68c0952ec	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127807eda23f2fbff8f0d02b2630a14d25a8e68c741764401edbb89438b73e21ab677aa2f8f08c7f4a8608a66429c9c17b98fa40982a6c233eb074d41639e248a34e7edb58d0e95b9ab16fbf13796d1d2a68b7085e748d9901e3da3efce78ea0e5595298544d8642e5d4220c178418c1c8002f9e83d96f210356f52a3b527c5ac827dd5be30ade38477053806091cdf951cd247f5e3c0788241c66a8e77e495e5914cdd74bf32ebb10ec0a338e6fba3663d7da43b49ae248a344fc814ad5da7797ded2709b5b3339310a0ab4d7420cd67faaaeb34c34be716dac653fcd7c0fd7fc63776355a1fb9da9b9b
325c14f7-1f12-84d6-aa0b-d6e7631dad04	37	2024-01-01 00:00:00.646408+00	2024-01-01 00:00:00.646408+00	2024-01-01 00:10:30.646408+00	2024-01-01 00:00:00.649758+00	2024-01-03 00:00:00.649758+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7ec9a4d83b21dc19e18dff0290f7752c	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	trailers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1272447c0e20452138907d962c80b4f6c62ea0969457c82a7b54e55058f4f5a009285cae01b542ce916401e5465ce4441d88d55bf23d41afe0a9d85714cef593f8099c9e9228e79550c27df50fbfac55b16efba	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1272c2cd5035aed94333e2560b779175bfbfa76667832778b4c3642b6188085f56718882c1155e24496f1f8071ea384fa8ce9f992949200a71e46ea5161cce4d0437b15bfe79c218340bedc18923c290e3f9dad822fc71704b5e3f7e1234466f5dcdec76472b99450ef3b2bc68f416eed4488a488d5a3de9299e4340002a270d12c663633d4be54faab58fd986005a722ba8513e23b3cbc25aafa38ed0fb6d5c40e583d0f2243b29940c9e84c35a1d63ffc77230bfeefc98ead91a1e06cd319a0287189c4d660779726f58d
3778ec08-95cc-8c2f-99bb-91a2246cfbd1	38	2024-01-01 00:00:00.652016+00	2024-01-01 00:00:00.652016+00	2024-01-01 00:10:30.652016+00	2024-01-01 00:00:00.655154+00	2024-01-03 00:00:00.655154+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7ad2abec01fb5e4843cd96112e4125ad	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	traced	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12789695c1bbf53ecadc325018755d3a6e4b9fbd4abd1fd0f5b1a81485f86cee77a8d553f43f765132a45cca6e250db7f02cca2714b5fa0c91728f6d314fc8dad83c88cdff4a89aa0b965cda76e73b098cbf789	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12792334c73302b8a7160522ca525221848e4c6c4bbaa850fd9718362c4d00bdecf0e69c888bc495bf3265d4bf6a55f6c2f7c7869d7fc6eb18c6f620fda141128d79f48bad0e9adaf9b5d96fbd4c3d93619fedfa2d762a044f711f445e19b5ba3f70c41a4d47886118ec6805ffdc0367eb6ea4eedb331fbe4a897d4225c330a5f2fd41c0285f3066f9bdeb5e422f4ef793308bb771601215beca84051aa9a9779e2d05f3fe19c39bccca8591a90ce16da8a3d38bc0df213d5ed66473414b30249de1c12ab1fd003e8a3c7ade9b6d8cacbb5642710fe4c41bcc8079681656f669f86ac63f880bfaa89c534eceb8d94
80e756c7-3495-896a-9253-d663b76e64c4	39	2024-01-01 00:00:00.657786+00	2024-01-01 00:00:00.657786+00	2024-01-01 00:10:30.657786+00	2024-01-01 00:00:00.661339+00	2024-01-03 00:00:00.661339+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x927485adaf647d3ac4a29153fa35c359	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	compressed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d2a83e10f8b904dabe9f3b89814cffb1a83503f81dccf2f86d5a7dee9a8bbc3a35a09b5dbc26d2702485bbc5262c167e0ee07ca0ee76ae35003cd0ce75348978de832543daaab62f2964ea486e99c12425d6	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1279f08474bb3b87a51de392636871ec9b45bf3a9c77abac2fec7b3dae071ae1786661fa885a184ecacac6e45210e481b77ff41e061f8c43b209f75349b7ce202264d8869294177042c7c555f896c6d1afeb87ed33f23063ee240119d012d1c9837a2ac7cf67aea6933ca865644b1111654b84da6a74b8ef2b66261f1fe615a7522e305b63239cbe10cc14b4ec24d13d57eb5a07e76bc33b3ed42ac81e01d4113b8d92473ca44580ad27c9a028645576dc3cd5138ad562abb97449dcc12f2a8d8b0f3140e5b49cc8599d8ef59295e9e019feed80b9f7e8aad9fd2b2a1c5101b9c80aaf765a07d04eab646c906626416f7dc9447a3ecaf3664e9b71cbd4d4497
4b941da2-52be-80e9-a0ce-6d1758317ba1	40	2024-01-01 00:00:00.663955+00	2024-01-01 00:00:00.663955+00	2024-01-01 00:10:30.663955+00	2024-01-01 00:00:00.667532+00	2024-01-03 00:00:00.667532+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x51f53bc231c4f6661abddff9d8da5788	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	query	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f01e05e67bdbf1fb8d28bb040ec711638d1060472d6ef84986594dfda7752f8145515ac5d84b849f692d0b3726be0086e488b882b8f82f0c189140f251ee550fb0bbc0b57b86498d30e550461c8cdc7af485	/orders	POST	/Orders/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12799ed36e1cbc447ec591cf2ec2c3f3a49e4f47a4806337c5ae8e82fa495db46dc83c54451f6ca75b3102c7791e5eb0e8f2dc87ebb14a5d1431ae931d2e8215cdbe8ac0d145446d563751304096c257ae7e73e113d1fdedd093171d2414f2036a6e05413cad14237b625ddd61abb15729bb9ec83503988e8d887b4e5a7078501ad1b2da61c9fb13077845ea890ad6a2a05b0e2b122aba9aab568b45eae0982dd9f7443b30f73b80850a440612396bba0fa22a1f306d5e3ad1b30
c711e0af-ba27-8cfb-a477-dc06dad4b287	41	2024-01-01 00:00:00.669831+00	2024-01-01 00:00:00.669831+00	2024-01-01 00:10:30.669831+00	2024-01-01 00:00:00.673084+00	2024-01-03 00:00:00.673084+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9d3d239777878089544fa563a47c3f72	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c9a7fbef1d5d06ece19a57ccc50096f9d45d2b47709e40e8b4f0db7ed52537d43c135f253d1ceab55d1c15c340cdbdb4a7e37d709a199149f486fea09d8f01fb6c14edb9f3bb1743a1cb2cd6739362450fb4	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127616cce9e3130f73f9d04339bccd80c5a201b0b36947240776a0f8c6fb30c18becd935ef0b7a50f9a2bad406d29c2c2ff3cd61eb023383c69f14f99e626fcb08b7b399d35d6196bea3ae1c89d8b861fd52477cfecf0a6f67237740fff01a20a83da37b948e7644caebf802a27a6f2e07736938c7560cfc759db690ab0119f5422d4046e9bfe66882f5c2f20592337befea7ecc40f2fe55454a5a3675a2e648bd1c39af12c87c6f38e1ac247b8c6fb336cf5f1f35fd5e331db
8812a293-f421-8c65-99d3-1ad05b848c0f	42	2024-01-01 00:00:00.675145+00	2024-01-01 00:00:00.675145+00	2024-01-01 00:10:30.675145+00	2024-01-01 00:00:00.678332+00	2024-01-03 00:00:00.678332+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x1fab47c253452dfbfeda02b15337a8b9	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	multipart	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127cb1651c03bfad132f6f59e655299817358f1a864672cce5c8f10d617067a725655f82fbf817e50539741fa9e4be001fd848b5575fe58d7d747169ed2ab6405b84275adafb54c50a58740ef67b7c0c1c528a7	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1274927b3ac2e0559f54ff06f85075666e77ce8e5794846e5215b086ea20386953a894eb3f9515a29f96de003572352a6392959083c583e116d8b085c2035487cad21ead658ccf52d6d58c0706557047f41e907ee4510f07c5ccf156b40214b15047f07c6235974d2837368d352ec852d8ba8d0dbec5181a3289a6034a2c5d8af5bba9167721981a5d32cb4ed89ef4263214cc5b4e7d1c7558b1c6eb1f44e412052778e59b3348977e1c28906c1fc9724f9c7db0f9c00fa66ddadec9c876e
1e2aec87-9564-850a-904d-fb4cf91da49a	43	2024-01-01 00:00:00.680699+00	2024-01-01 00:00:00.680699+00	2024-01-01 00:10:30.680699+00	2024-01-01 00:00:00.683853+00	2024-01-03 00:00:00.683853+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7dfade34b99cbbb13a19882d2dc4b6ea	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	invalid-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1270457ff7fcc208b79cdf133a26e3b3df49a64aa146019477b712a471298ffdf8ae1772e555a2048d1c8b7af79bfe3424dbc66937121216071cbdbfb33bdd8769e0eccad4db5e21dd1d11233b42a240abb8ac0	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1274e3549a3843b90399a9614f22c5b88abb71e11ed9cd89ed7461ce0bcdeb1cc43732bf9a05480e6b8117197200cc5d5fd942ae5d8e32fa3f14e7cd976f36e5ec18b3dc3bdaaa1cefe9bcc62c4406b5cf76d6771e3d1b8a7b1e5237d9f0eff96f47883f45a967d0a7d3a8d8d6f798b4023786db11cc58ae5aa3282be5cc2c5036d6b4a7e39000279f1a0589f009f648772adcd9bedd53598a3952e46b87fdb0e4fb9be1baaf96aaedb361b3ed5e2f00c5f2ea47dc4d6255dd3598755479ae9c1b7
12756b0c-5286-8590-bfd8-07be15e565ac	44	2024-01-01 00:00:00.68614+00	2024-01-01 00:00:00.68614+00	2024-01-01 00:10:30.68614+00	2024-01-01 00:00:00.689431+00	2024-01-03 00:00:00.689431+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa8d072b03012b16f3014af493bc8d5f7	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	method-override	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1274a302a72c49e7f26270a914d1474781bbd1bf80b16002c0d9eaf29190f96dc2171ebae0fdbbda67bb9037e8a87d538c4081a7a77b539c8b5f1281acdc84144a3f7f5e766036c326e1765aecce7b61c6b853a	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f7e091f1baa59fa1a45f3009133914474b92a3a00c1515e2dd49503c5fdfd8a147e45f78dc7671b6e12fe641bb1d0560b0970023379e5099897bab9ccaab76ed3f326a26d8ed1b689714987c4fc06425a3313921e86f91a635823ca84b64ed256a1bf704705bc2849770a89f9d45a51bcb72525eed8e315ff69131b95ad28dda77f850ef742f4f12b3ec4e7bd385080a81feab7b7fa2a42374a5eb2aa93fd1ab3d508e947eca788fe74a2938975e220a2a68667f71a529305a12c5949a92a012d6514e
8c7bd95f-97eb-89de-a3ca-8b1c8eec7c6c	45	2024-01-01 00:00:00.691978+00	2024-01-01 00:00:00.691978+00	2024-01-01 00:10:30.691978+00	2024-01-01 00:00:00.695664+00	2024-01-03 00:00:00.695664+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x345055400c54b16a407d14771d31e357	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	recipe-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1274a49d54c112e3baa0cd5f148c20860d5a6c5e014adac9c12613c745ff9157b8fcead5ac8ab7e99ea6547f5a507428119c3bc05a5a879f69169d8a4c9afb04227083965b8d70c0bb07065b997d121aae11afcf9c37fe798da9d8756da66bcf0208639b7dceb9eb7037ed365691ab98308d362237f56e898ca67c6901bddcf5c76831c6aca281c6095930c444c0b	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1275cb07426518c6c2b66c2ddbd8577f01ca39b9e240426c123a5a240c44a1f6fbf6414170da9cc723d6439b6d06343137a6904b6401fd67adc4f453538cc8308430afb64717f84cf42d238125a197decae8cf847bdf120c8f49e7575b78b26e3579771dad23dce37336833039bfd10f0bf2aae1e00a765b7105171fc9ba8e53f7e7dd9b210ff478f10773b73b31ea43c026b777ca75327e6169ddb64bd88faf2d1a95c6efc9cac8364f05f2917f8b171be9946f7f8a461d7291ed404c006d50c
b74ea7e3-5462-8f58-a4f8-c7db1ee843a2	46	2024-01-01 00:00:00.698268+00	2024-01-01 00:00:00.698268+00	2024-01-01 00:10:30.698268+00	2024-01-01 00:00:00.701625+00	2024-01-03 00:00:00.701625+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5b777ec80e8a7ddb69cf61d4ceef4e38	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	recipe-form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127334b8df96d892a4d6acbb55f4df7e998b4e7e4b692afaf37f0c8acc10bc91d9a519459dac38a378106967ec7fbd79307ebb1ffa12ae074089636e9be275d6b1d3298b32a8976dcc09b210602eb86b41a855e9b1720ece2c216b2c6745cf1a3d64eb1ff31801804f16a4331d5a1634e993690c2706d0beec6044bc0bc897068b87e683720d1849b45f786259cd6	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127e997f2dc2dc79e3d5076b0a7740c7fb27f40f06cabd32517771a9c6ef993fdf0ab20efe5c7b279535a1f12f8f40e607be362a79f11b3a6a4f4cf8c32578521d8aff5fc12be5bfa2b2a2f485ba8168dcca0fa7c03348db1ce72408637e65145dbc0b91d0b9fbd15f35cdca588915bc7638f24336a6e538972c12b13830a5a2ad1ab94dd5234387e85728be179e8c4da39ee1af19cd222e31d6a1faf76b48de641a1fb7fa292643b03de0aaabf82c3e77ce9ee7769dd0baeb7205b2bfad6a9e9
84c9bbbf-51bf-81dd-b7d7-0d967010b77e	47	2024-01-01 00:00:00.704301+00	2024-01-01 00:00:00.704301+00	2024-01-01 00:10:30.704301+00	2024-01-01 00:00:00.707485+00	2024-01-03 00:00:00.707485+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2db81a499286884f1a7c8eca862d8799	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	quoted,"key"	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12765575c8a58622afc8c702b1414617cf044683748922bd2c552cd4f2c66cd253004188c8049f278db2510e416835398d431cb9f09b094dff7ffc9caa397686d66048051ca1ef756d5382d8ce408044cd43fd3	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127c90aeeedf32515e61c0df9ef97917d3e35963f26be2546300d7eccc668383f4f5c887acac80e26f6debbb5bc765ab92dde1d834200b4d5cb3e732bcd3eae4c324c33b92267835590422bd5f9398adc1fd8a1008b5f1387f80a68924b691b959b5439f5c198c253725362844572bff04c9dacd7f1c606a0602e74b15e03af34db9c91fd3fb951d3f5c758b60263c3da8022903440a67b0465877563f89aead59dcc4cc59027a6eae904340c5a752cc5fe3124b5a2e73444bac7119074ca5a120bb91a540d7217f583aa2d
3f469ca2-9e0f-8f2a-9593-cdac1b6ef8fb	48	2024-01-01 00:00:00.709754+00	2024-01-01 00:00:00.709754+00	2024-01-01 00:10:30.709754+00	2024-01-01 00:00:00.7125+00	2024-01-03 00:00:00.7125+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x317f42c230b9e581041773c1d99993d3	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12798fad97a79d32d1a17a46a6bbefe3141bd6b05a47ed027c7e2ca2ff579ca3f7255c619f234afc5fd72be3a2dc63748fa361eef8a143af927f579a45bf8ab9eb4827c7299f646a78f443f4358745e94c7b62a	/composite	POST	/composite	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127e86d595f31615bfbad86546b69db5e57707cfafd09c1553f2aa24bb0a1e79ec5763d9bf9a2679b1919eb8865448e423a42619e59b1352080a27a5dbc08221a35c5a1403aab3cba1acd51f6e47a8777a7c005707a7e4ccd88b7d92e158ec381dffc04258405dace5917e31b5ab3434c8287f25478e9edcb77c88b20c70438566e612d1811ae7a2dab56f12072a793883e9cdb87eaf922e81e47a143cb5524a0c18440540368411c90488da26c5fca9d9f4bc6d80c9cd5254c064ff6f6f6
bb706bca-c217-81fe-b6be-78ded006a023	49	2024-01-01 00:00:00.714576+00	2024-01-01 00:00:00.714576+00	2024-01-01 00:10:30.714576+00	2024-01-01 00:00:00.717403+00	2024-01-03 00:00:00.717403+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe0af8f2ac26f70b95cbbc040e3fdc8cc	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127dbe974bfcb7ec84a06f343a894ec3466b76a9e4beaaabaeee47e18b85d02899dcfaa529caaa31b848423a41526c074081710e3fff1857ee4d3ca6d5ebe3030d06e14fbc351dd327b8fb018bb3882f6c63e13bc9f0547430efc43b62edc	/webhook	POST	/Webhook/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12705b7a7be1fb674c6d9000f4b9844de998b1e1114b0b1356b8dfb8298d02a36339dc532f59a3203f6bb22b65538b9797030ee45caf29aac5cb64aae7b2daab7016aa85c4e53be0586a1c5a49bd3b20e99831f9be68e9cc29dae988652c3454399c6d186de83c6aa6bfdc483eada17eb192649b4dd1229e5bbed89f4c250a98d1f84a306ac1a4dffefc43e495932d54657c4a7c114ed64a18b57165dfd256fee6bb062b1ab63ce28ec6ce8c4d687990d56f1209cb8a0872bc59787
0a5d143a-02a9-8b5b-88cd-161f531775b4	50	2024-01-01 00:00:00.719184+00	2024-01-01 00:00:00.719184+00	2024-01-01 00:10:30.719184+00	2024-01-01 00:00:00.722104+00	2024-01-03 00:00:00.722104+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa781e6f36a3028b2461f1561d66ef9a7	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127b62ed46a876dbb9e167e315033c7b82cef1dbdd14a555a0858a765d439da42991ee61512bebd8295193dbb07c98d513a1ac917414106567873faccd7ab3e7cd98b250d93e436910914211a8877f68e1545a4	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127ebb4f9e06bb94c693ab56cb8cacf846ccac6f2eac7ef65dbfe3fafc79e3b8681614a81dbb0f146cb274ec6a53667cfbf331aafa728a7a26815db9b3b9a778296089e73f0d33449085bc902f953a55f9038dc57999dc63be41a574ed3753594892728fda7baf16ee37f5266df27fc5af893df6a17f29a35a90507e4b16bd11edb58e63b00ba411c222fb649594ff234af884a575387dc84dfaee459c9a5f0f6f2bddd6866180258030a18cde08b48b9f02ff149ecccb7a20dd0e0ef8f
a36eaf54-85af-89c4-b623-19b9d21ff4fe	51	2024-01-01 00:00:00.724164+00	2024-01-01 00:00:00.724164+00	2024-01-01 00:10:30.724164+00	2024-01-01 00:00:00.727056+00	2024-01-03 00:00:00.727056+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xaa25e448830318993753de71a4c9cc03	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127ed947f3aa53004dc8e247db09719fac2ef632dac229e034a319e1a3cb29d2dd55eb71eb321d6b585dce230d493a42b29523cbf744483ebc577476b56468188c4cf157b1b93448e88ed2619c26ea8120ac130	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1277c04b2f06790f0a2ad8b5e74819d128eae48450d73be06dd8c3514f28428a8ff31871d910174707aac594b47e1de6239f05c29f44a122e3013ef993e59a7fbadffd34759e066ed1e5b0560a49550e70a74cd273082b1f9c84df25a115b8be53b320d55bde3f9b2b437326410fa25aa32d1db1d547c517ce576ef029ddab20ce17a898e0a5e3807eab3182c60a2feac735c23ea5c42391fb206656e387058e64e582db5add340834833c762327d064f76d93b9ca761
516e798e-ce91-84bd-a2d9-f01973999c79	52	2024-01-01 00:00:00.729074+00	2024-01-01 00:00:00.729074+00	2024-01-01 00:10:30.729074+00	2024-01-01 00:00:00.73203+00	2024-01-03 00:00:00.73203+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd1ac9846e23a642e29da887a76e64d91	\\xa3c54d301b892c4b6bc831c31f39f8fa	encrypted	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d47240b7f1291433679bf834e997aac7c0386a47f2668ba47070076026605ed9aa9bce9e9ed7c4253b1e054d120df54a22e12576ab37193eadca43a136dedaa6ee38fe1532260ff99cfe9207268259d83a42	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1270743c2c40b21d7073e59da81d9d2c10a63fef3a3ab64cb971b9f8c7f3ef9fa1cb2928529e50716f3c7f8bc629e01c7d360b556c1562a4335fac7cf4bb9a043fc08fef2b60ddec74bdc64c2ff8da2e0923fa5a6f6e5358227c672dc2f2bbc7a0102a5e1eb06730ed27867186b1150703067c5287cff07d891d0c52e49b50ef8e429a1f66842294ec12988acdea5ae45ad1c94d717c3f72de5b6786947f6d5d37b297b631f045fdc39ef1e37c9655df6c23be8e62e8294442c32cb868b
697a878d-893a-82b0-8c69-30d7e267bef7	53	2024-01-01 00:00:00.763503+00	2024-01-01 00:00:00.763503+00	2024-01-01 00:00:00.763503+00	2024-01-01 00:00:00.766265+00	2024-01-03 00:00:01.763503+00	0	172800000000	2592000000000	\N	1	201	t	completed	\\x9b2052ad7eb34a9da273f480aa884404	\\x00000000000000000000000000000000	default	sql	acc-1	sql-interface	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\\x31203230312073746f7265640a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e0a0a	\\x6f72646572
13e535f5-1c1b-8e34-9222-ca5e996d6e67	54	2024-01-01 00:00:00.775799+00	2024-01-01 00:00:00.775799+00	2024-01-01 00:05:00.775799+00	\N	\N	300000000	172800000000	2592000000000	\N	1	\N	f	processing	\\x4b78f21469174f30942c93fdce361555	\\x00000000000000000000000000000000	default	sql	acc-1	leased	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\N	\N
\.


--
-- Data for Name: idempotency_nodes; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_nodes (owner, alive_until) FROM stdin;
\\xa3c54d301b892c4b6bc831c31f39f8fa	-infinity
\.


--
-- Data for Name: idempotency_queue; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_queue (id, token, request, enqueued_at, scope_hash, due_at, namespace) FROM stdin;
27380c4f-3e79-8563-be0a-d0e392813d47	\\xafd07987dea748f08f4ffd9864b0ec47	\\x010100000004504f5354000000072f6f72646572730000000a00000004686f73740000000b6170692e6578616d706c650000000f6964656d706f74656e63792d6b6579000000067175657565640000000c782d6163636f756e742d6964000000056163632d310000000c636f6e74656e742d74797065000000106170706c69636174696f6e2f6a736f6e0000000d617574686f72697a6174696f6e0000000d426561726572207175657565640000000b782d746573742d626f6479000000046563686f0000000e636f6e74656e742d6c656e6774680000000238300000000f782d666f727761726465642d666f72000000093132372e302e302e3100000011782d666f727761726465642d70726f746f000000046874747000000010782d666f727761726465642d686f73740000000b6170692e6578616d706c657b22736b75223a2022415c7530306539222c2022616d6f756e74223a20312e323065332c202274616773223a205b6e756c6c2c20747275652c207b2262223a202d302c202261223a20225c6e227d5d7d	2024-01-01 00:00:00.33392+00	9159785888781486379	\N	default
4412d929-ec7e-83b1-ba8b-335d6dc5a46a	\\xdb8b0ef9a7db9adb2c964490dc52b751	\\x01e5299fea6bf8c1274f7175fac545252eb99ee79be8ba9c0061c1f633e235e9712b874b7b18aa83f4c9bfd140d6a85ef4c834a3f1499a4a13eb0cb9e4be174c5a30e24ba97acdf761d3f59cf4ed91fb1bbf595f7d7daf46e0971071a72fa35eb7a2f4dc387e6fad5f075f3f7cbd3543ab39439fa09be98cfa18ea5a3265d783a622f6a04261ae8de1b68319e7230c9f955cdd8f570fe467333ae04ac365b6f765f35a4ff027dd50f506b4bff1a2a1586d72faedbecc186142eba5e524959e953eab061136515b1c655ff61fa13dd4ddeb3e4211838da955adf383bbea40c1683cbd4d9e84f549b763dfdee776ddd1f16c1970c8a927950c3413ec242ebbf725ce59fd4574c937351a9c325a8fc1cb4fb16a801eae694d9ec67f81aa6cad55790164a9809aa0db5563cba6dccb59ac26145f6aaced9936cdfe1a22c4757bd36d12a5a022ffeecee7169d50fe11f146838d420683407eeff8ca52e5441b357a44a7da997bd6c573a2744cf78f5997560c81dba4ed5aed0373507afb8aef2428f9efbe9ef9737137c12560070f0d1aeda13f3778a5526bf0c09a267d5ca7a23d6fb7f35940a4218454eb1acca3b6b38033146925b8f078698f82b392045ce244ec3a769073	2024-01-01 00:00:00.581743+00	-1027002988059785800	\N	encrypted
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

CREATE INDEX idempotency_keys_unknown ON oncekey.idempotency_keys USING btree (claim_no) WHERE (state = 'unknown'::text);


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
-- Name: FUNCTION _limit_idle_time(timeout interval); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._limit_idle_time(timeout interval) FROM PUBLIC;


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
-- Name: FUNCTION claim(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval, OUT result text, OUT claim text, OUT operation_id uuid, OUT status integer, OUT headers jsonb, OUT body bytea); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.claim(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval, OUT result text, OUT claim text, OUT operation_id uuid, OUT status integer, OUT headers jsonb, OUT body bytea) FROM PUBLIC;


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
-- Name: FUNCTION lookup(operation_id uuid, fingerprint bytea, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.lookup(operation_id uuid, fingerprint bytea, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea) FROM PUBLIC;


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
-- Name: FUNCTION take_over(operation_id uuid, fingerprint bytea, lease interval, token uuid, max_attempts integer, retry_window interval, OUT result text, OUT claim text); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.take_over(operation_id uuid, fingerprint bytea, lease interval, token uuid, max_attempts integer, retry_window interval, OUT result text, OUT claim text) FROM PUBLIC;


--
-- PostgreSQL database dump complete
--

\unrestrict HldHwcTkn6V5jirQlLnxytRvF7q8LuejLWBGe4qPqXaQQR2KUyoeQcgKZ7IhUA9

