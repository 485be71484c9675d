--
-- PostgreSQL database dump
--

\restrict rNo0q6rMXct0AhhbZipzjoNgitlj5TXrJZoz8CATplfM4H6dcE6zCxeAlHWziqx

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
    ELSIF oncekey._is_abandoned(operation_id, token) THEN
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
27380c4f-3e79-8563-be0a-d0e392813d47	1	2024-01-01 00:00:01.652705+00	2024-01-01 00:00:01.652705+00	2273-11-01 00:00:01.652705+00	\N	\N	630000000	172800000000	2592000000000	\N	0	\N	f	processing	\\x43cb43dd186e09bd0122a42f1b37c2c5	\N	default	header:X-Account-Id	acc-1	queued	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\N	\N
42084474-97ab-8541-b302-00487cf31b00	2	2024-01-01 00:00:01.693016+00	2024-01-01 00:00:01.693016+00	2024-01-01 00:10:31.693016+00	2024-01-01 00:00:01.726108+00	2024-01-03 00:00:01.726108+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x5986c8c0ea886394340d6087f644510a	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	failed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203432392073746f7265640a782d73657269616c3a310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226661696c6564222c2273636f7065223a226163632d31222c2273657269616c223a317d
64796f64-4ed7-89db-9b22-c3f9ab7c787c	3	2024-01-01 00:00:01.746844+00	2024-01-01 00:00:01.746844+00	2024-01-01 00:10:31.746844+00	2024-01-01 00:00:01.781923+00	2024-01-31 00:00:01.781923+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\xf338a7fa776462ac64d3970ba61d9c5d	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	unknown	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	upstream status 502	\N	\N
273fd428-81ce-87a8-9baf-339aef04309a	4	2024-01-01 00:00:01.849082+00	2024-01-01 00:00:01.849082+00	2024-01-01 00:10:31.849082+00	2024-01-01 00:00:01.890829+00	2024-01-03 00:00:01.890829+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa1baf7167ba197cb539913fee146fa42	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	too-large	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x3120323031206e6f742d73746f7265640a782d73657269616c3a330a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\N
6feccad7-becc-884d-9633-16c83401a462	5	2024-01-01 00:00:01.898404+00	2024-01-01 00:00:01.898404+00	2024-01-01 00:10:31.898404+00	2024-01-01 00:00:01.937175+00	2024-01-03 00:00:01.937175+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4f4c03d212f8862c78bb04e4a2ff5907	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	json	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a347d
6c8eae25-c603-80de-bdf7-468a2a923bb0	6	2024-01-01 00:00:01.967371+00	2024-01-01 00:00:01.967371+00	2024-01-01 00:10:31.967371+00	2024-01-01 00:00:02.007484+00	2024-01-03 00:00:02.007484+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\xb2d8884cc706b9f8557d3d4f5053e911	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	server-error	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203530302073746f7265640a782d73657269616c3a350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365727665722d6572726f72222c2273636f7065223a226163632d31222c2273657269616c223a357d
1f537646-7988-83e0-a935-80fb9643c075	7	2024-01-01 00:00:02.058314+00	2024-01-01 00:00:02.058314+00	2024-01-01 00:10:32.058314+00	2024-01-01 00:00:02.092522+00	2024-01-03 00:00:02.092522+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x624dbd0243c57259844184b46f68132b	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	binary	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a360a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\\x000000060405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c
b790a84f-5c4a-868f-8242-8a8b91fce074	8	2024-01-01 00:00:02.103178+00	2024-01-01 00:00:02.103178+00	2024-01-01 00:10:32.103178+00	2024-01-01 00:00:02.148441+00	2024-01-03 00:00:02.148441+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf1e0e491d92500129109140cb76944b2	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	empty	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a370a7669613a312e31206f6e63656b65790a0a	\\x
7b378bb9-6b20-82b3-8aa5-e94de05c085d	9	2024-01-01 00:00:02.166269+00	2024-01-01 00:00:02.166269+00	2024-01-01 00:10:32.166269+00	2024-01-01 00:00:02.17659+00	2024-01-03 00:00:02.17659+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xb8ee8dbff63220198d138cfa4992f7eb	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	no-content	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230342073746f7265640a782d73657269616c3a380a7669613a312e31206f6e63656b65790a0a	\\x
c125ca7b-43c6-84c1-8cfb-813fe062b4d8	10	2024-01-01 00:00:02.185575+00	2024-01-01 00:00:02.185575+00	2024-01-01 00:10:32.185575+00	2024-01-01 00:00:02.197855+00	2024-01-03 00:00:02.197855+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x49831559c99465eae0bba0ba4cbc1826	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	repeated-headers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e3b207469746c653dc3a90a782d656d7074793a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a2272657065617465642d68656164657273222c2273636f7065223a226163632d31222c2273657269616c223a397d
ed12a203-18a0-8375-b4ab-62110e796045	11	2024-01-01 00:00:02.232933+00	2024-01-01 00:00:02.232933+00	2024-01-01 00:10:32.232933+00	2024-01-01 00:00:02.293684+00	2024-01-03 00:00:02.293684+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x305918aa890f332ab207c6e443445c6f	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	trailers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x32203230312073746f7265640a782d73657269616c3a31300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a782d636865636b73756d3a310a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261696c657273222c2273636f7065223a226163632d31222c2273657269616c223a31307d
c8de5694-4fbf-8226-bd30-43f634e1dc13	12	2024-01-01 00:00:02.346974+00	2024-01-01 00:00:02.346974+00	2024-01-01 00:10:32.346974+00	2024-01-01 00:00:02.381858+00	2024-01-03 00:00:02.381858+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x52f9264fc52323013df7fc805d1c1c9d	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	traced	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x33203230312073746f7265642031313131313131313131313131313131313131313131313131313131313131312d386239386462363637393537633534660a782d73657269616c3a31310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261636564222c2273636f7065223a226163632d31222c2273657269616c223a31317d
c9fa99c0-44ab-8692-9215-5916178d7f58	13	2024-01-01 00:00:02.437157+00	2024-01-01 00:00:02.437157+00	2024-01-01 00:10:32.437157+00	2024-01-01 00:00:02.476131+00	2024-01-03 00:00:02.476131+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8e790fe35b1ef2cebdd77452401e0b9f	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	compressed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31320a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a636f6e74656e742d656e636f64696e673a677a69700a0a	\\x1f8b08000000000000ff15cc310e80201044d1ab6ca646b36aa59de7100b4c88858889b015e1ee2ce5bc647e417a041b61b7c2ec5718827b3f8959711a67f68b4a7677d27d4409c150fec51b2ab89406ee871eb011f5ac0d31f0bcf550000000
be231067-70e1-848a-a988-cb1790595043	14	2024-01-01 00:00:02.54007+00	2024-01-01 00:00:02.54007+00	2024-01-01 00:10:32.54007+00	2024-01-01 00:00:02.641596+00	2024-01-03 00:00:02.641596+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xcb80af40b29679ca912b712dfff55a3e	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	query	\\x7ace7dec8720f45fad43537ed9302c2835190f768f5f0f3b58152a00a59df363	v3	/orders	POST	/Orders/	\N	\\x31203230312073746f7265640a782d73657269616c3a31330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227175657279222c2273636f7065223a226163632d31222c2273657269616c223a31337d
f8912922-df75-8b06-828d-a91a193c9969	15	2024-01-01 00:00:02.713493+00	2024-01-01 00:00:02.713493+00	2024-01-01 00:10:32.713493+00	2024-01-01 00:00:02.732982+00	2024-01-03 00:00:02.732982+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6b8c4655b9174a06a4bef2b0282486e1	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	form	\\x62bd0ba298025d96d708e4c269a72bae210284173a86c99253663e6f6e2f168c	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31347d
eae8e5eb-1e45-822c-b5e1-75ed797e9a7a	16	2024-01-01 00:00:02.751504+00	2024-01-01 00:00:02.751504+00	2024-01-01 00:10:32.751504+00	2024-01-01 00:00:02.793094+00	2024-01-03 00:00:02.793094+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xed613d06ef9a520af750ac64666d9c20	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	multipart	\\x012678edc07b36257ba48e02aeed7bc8b790088938bdd4c70dd4066ef3bda3fc	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d756c746970617274222c2273636f7065223a226163632d31222c2273657269616c223a31357d
46224a5f-0c54-8453-a9a3-bee8b2d0f368	17	2024-01-01 00:00:02.841473+00	2024-01-01 00:00:02.841473+00	2024-01-01 00:10:32.841473+00	2024-01-01 00:00:02.869535+00	2024-01-03 00:00:02.869535+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf206a75688031aafa89b7fc567a8a365	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	invalid-json	\\x05da7e92657eb028416645871eeb5cd561f8152470f25fe48a050d410331bef9	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31360a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22696e76616c69642d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31367d
4c5865a2-75f2-80b1-9b34-f4e9b1b086ef	18	2024-01-01 00:00:02.896281+00	2024-01-01 00:00:02.896281+00	2024-01-01 00:10:32.896281+00	2024-01-01 00:00:02.916755+00	2024-01-03 00:00:02.916755+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd3cb8ff961153ccc41cf350494451239	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	method-override	\\xaa1df34906573f03e333b735da955a83134a230a52d251b8d8b60f76be428c8a	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d6574686f642d6f76657272696465222c2273636f7065223a226163632d31222c2273657269616c223a31377d
d0156199-2a5d-86a6-ac98-6a2d01eaeb54	19	2024-01-01 00:00:02.949512+00	2024-01-01 00:00:02.949512+00	2024-01-01 00:10:32.949512+00	2024-01-01 00:00:03.006334+00	2024-01-03 00:00:03.006334+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xecc40eb220d26e57908713e9f125294f	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	recipe-json	\\x9a5bbe1876a6ebb117027ee5c862ad02398d30be7151f1315ccb82ea3ba64d91	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31387d
243bcd39-0784-8cde-89ed-89016dc2fc12	20	2024-01-01 00:00:03.032411+00	2024-01-01 00:00:03.032411+00	2024-01-01 00:10:33.032411+00	2024-01-01 00:00:03.10928+00	2024-01-03 00:00:03.10928+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x05448a603312f7a77949fb1ea85a2c2f	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	recipe-form	\\xd6a1f806fa6b21c0ee521af09bef97f42f8304b3dfda6cafff4ba0bd66bec2d8	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31397d
c96f6806-a1ed-8385-bfa3-5001610efd44	21	2024-01-01 00:00:03.131428+00	2024-01-01 00:00:03.131428+00	2024-01-01 00:10:33.131428+00	2024-01-01 00:00:03.144652+00	2024-01-03 00:00:03.144652+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa6f8a994dfa0084188b72ebe6df0b6d0	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	quoted,"key"	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a225c2271756f7465642c5c5c5c226b65795c5c5c225c22222c2273636f7065223a226163632d31222c2273657269616c223a32307d
6b35e308-75f2-86fd-8d9d-ed42ed651859	22	2024-01-01 00:00:03.20203+00	2024-01-01 00:00:03.20203+00	2024-01-01 00:10:33.20203+00	2024-01-01 00:00:03.263398+00	2024-01-03 00:00:03.263398+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2198efb6fefaf2c54096b6308c86faa0	\\x40f74e277507bcba39f62691c6d83507	default	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0c09500be867825779fc3ef8b4d0ceca34b07c7bb66d1948ee7c3452b0dc5721	v3	/composite	POST	/composite	\N	\\x31203230312073746f7265640a782d73657269616c3a32310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6d706f73697465222c2273636f7065223a226163632d31222c2273657269616c223a32317d
86f89f70-fcad-89c7-8569-d0c5c87ea4a5	23	2024-01-01 00:00:03.286476+00	2024-01-01 00:00:03.286476+00	2024-01-01 00:10:33.286476+00	2024-01-01 00:00:03.297928+00	2024-01-03 00:00:03.297928+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf0a01a3406e2523fbbf85e3d67f65171	\\x40f74e277507bcba39f62691c6d83507	default	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x264a9a46b3fbd0766f35067f1a23441e8d01dd750c31a7f38e3546a018edcd44	v3-no-payload	/webhook	POST	/Webhook/	\N	\\x31203230312073746f7265640a782d73657269616c3a32320a7669613a312e31206f6e63656b65790a6f6e63656b65792d726571756573742d6469676573743a343039393363363339666662356631336130613265663563393363393635663130623430356632623837613337393237323338316461326462633135386466610a0a	\\x
1497765b-864d-8055-a793-06c64d2049c4	24	2024-01-01 00:00:03.317887+00	2024-01-01 00:00:03.317887+00	2024-01-01 00:10:33.317887+00	2024-01-01 00:00:03.363617+00	2024-01-03 00:00:03.363617+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xad4fba3c3a48ce3e630a03ff1708ba87	\\x40f74e277507bcba39f62691c6d83507	default	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22617574686f72697a6174696f6e222c2273636f7065223a22222c2273657269616c223a32337d
405cdef4-54e9-8d74-84fb-b72b36f835b0	25	2024-01-01 00:00:03.386504+00	2024-01-01 00:00:03.386504+00	2024-01-01 00:10:33.386504+00	2024-01-01 00:00:03.493597+00	2024-01-03 00:00:03.493597+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x938cd0eb86ee02b4ae1f8fed4c0263bf	\\x40f74e277507bcba39f62691c6d83507	default	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6f6b6965222c2273636f7065223a22222c2273657269616c223a32347d
1e16e6de-b62a-8a06-ae5f-f6f639a41c1f	26	2024-01-01 00:00:03.528011+00	2024-01-01 00:00:03.528011+00	2024-01-01 00:10:33.528011+00	2024-01-01 00:00:03.546847+00	2024-01-03 00:00:03.546847+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfbad38762e369ae0f3af6737624f4979	\\x40f74e277507bcba39f62691c6d83507	default	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365637265742d686561646572222c2273636f7065223a22222c2273657269616c223a32357d
4412d929-ec7e-83b1-ba8b-335d6dc5a46a	27	2024-01-01 00:00:04.617711+00	2024-01-01 00:00:04.617711+00	2273-11-01 00:00:04.617711+00	\N	\N	630000000	172800000000	2592000000000	\N	0	\N	f	processing	\\x3af25ca09aae8d4619b104b98c71a7e5	\N	encrypted	header:X-Account-Id	acc-1	queued	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127558fa8909aab8cee05c72d1a515bca710d9eecc123fac121d1632562f547239617933334c788c72d426eea83094bf29080be7c539d6e317b99c815f1ff39f1cf974d3a77b8640c3cdbb83ec9d23700ff0260	/orders	POST	/orders	\N	\N	\N
d7a8aff7-554f-8854-8458-0939cdff4f0a	28	2024-01-01 00:00:04.691497+00	2024-01-01 00:00:04.691497+00	2024-01-01 00:10:34.691497+00	2024-01-01 00:00:04.743887+00	2024-01-03 00:00:04.743887+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x13e15750e6ec898c64abc140082ae4be	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	failed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f513751faa0db2d13d84d2b5a5ff767acbb05855542c3be1036e1551b05796ab4869ee74d5d27a7bdc267c80248a3e72860daec6880651c2d149e5f8c6a3bdd68182c1f3a6a8da6f6512819a4149835e7628	/orders	POST	/orders	\N	\\x3420343239207365616c65640a0a	\\x01e5299fea6bf8c1271363e56c1ef8d63879d6226a6b6436ff47b72c95a4cb514240bffe7219fab35f3b7e9c2180c562ba289dc42d95b51deb6052ad352296bad3d2c3b61d763cae11236e41531f6265f7f80eb74d5f484cddf8c6773a5cab2eeb1e7fdcde906f9d92098c491d93a6e201cd8b8de872dfb113a57ff4de4f91ae811e7b9001247e5c2515fb0510ed54692d6dbbbc0c58d539bdbd82d2f6bbeb4180374652f026bd83bfdde27b1590e416e0533b801d1ecbe82abff303e30f61e2db
08bc744a-fff2-8102-b2eb-d951f7f32170	29	2024-01-01 00:00:04.798817+00	2024-01-01 00:00:04.798817+00	2024-01-01 00:10:34.798817+00	2024-01-01 00:00:04.861047+00	2024-01-31 00:00:04.861047+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x17b49321be37bc5fa0de7dc3d5a9b1b8	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	unknown	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1277a16264d14aaabc1797cfd407c890c64745330d03065da75ca70e11d33e3bc16f602831a1bdd812f89ba22378f709f3af79a49efee8393ed1d07a22a3a2c38aec3dc822c2deb79af523ec08a01e3a94f9098	/orders	POST	/orders	upstream status 502	\N	\N
b5dfabd4-f905-80e4-b7a9-13f42f66c015	30	2024-01-01 00:00:04.904092+00	2024-01-01 00:00:04.904092+00	2024-01-01 00:10:34.904092+00	2024-01-01 00:00:04.954625+00	2024-01-03 00:00:04.954625+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc8bb53a21f1da47838c5b0245335687c	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	too-large	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d673cb9cade88094ccc4d5cba1e65fd39151c9fa9c98a2f957efbfce3175fe711aca43a88b9d333d2d2093e85cc10bb8261d85f5833266a16ac161f1a962c4a18ba601a1fe13208196e15facab52ddb329bb	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1279f8ce8458bbba1f3140a8d06de9a20b8556b7ddb7e8c2d272c83db84546c1a0a6cde99fa90798fd521884421fdf5e0fb41fbe7f4b03b497254765d44b1da738de21f6d6f97e5c33cfd0e355b7996b893cbfaa57dfc1d2a6675eacba323b6e768584d9c6d1dacff9c4bdac69f4cf5140c07e57852acb05ee14c95f11e038165cb563c0645ad75caa8f41baa
91f47bf5-760b-8759-9bab-ea2f10b0fa9e	31	2024-01-01 00:00:04.98888+00	2024-01-01 00:00:04.98888+00	2024-01-01 00:10:34.98888+00	2024-01-01 00:00:05.020793+00	2024-01-03 00:00:05.020793+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8631e32a96f24c235a486f38a3b57747	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c5e92fe647ce0d946eba405eeaa27b93f8c18b0ad20e584d625a6127d95d8d60e921023ca12ff3f76d6d4129599d6303ad268e22b4f6dbcb8e2528a90961b38c6d540d2c8698b95f47640584cee7e5d54fad	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1272a48daf8f749ee725a3ecb8b93597187173f8ea50d4872e845371ee4d40c3ee41d212014f85b6ec3e862984136cac6342db35c22e8b091f235b22120884c7c2e0d65a91ec79f180a5bbafe2de4b732984bbd65e3742ba3a04a32f8c86d9bebdb4d66975e196126fbe4f357bec6ab9cca48f75bc65713de60317091bc54c9b323a23eae759d8202da528941bab6f028de8a3fe987017f2ac011e604859a81cd46f51f2c1a7c958bcc916384c2c6ac16a4c5cd1c07b217
066acb87-45f3-80a6-b98f-27897e57e08a	32	2024-01-01 00:00:05.031104+00	2024-01-01 00:00:05.031104+00	2024-01-01 00:10:35.031104+00	2024-01-01 00:00:05.058559+00	2024-01-03 00:00:05.058559+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x5fbba14937cb2676f1cfe46bb9c319bb	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	server-error	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127b815a7f34cdff7f475babb9c15641cd2f5f49d3d3bd3054c989e18a09ac102ce1f62dcd775229cb78e6b8e303c5807280bb9096a310bea68041ed6f7cea09fb3bf53efb713c35433a02574746acac86e2644	/orders	POST	/orders	\N	\\x3420353030207365616c65640a0a	\\x01e5299fea6bf8c12710c9bd14280b15b007a4e3cbe8e8e322fe327783e2557f3f1cdf88edbcf16fed7a87ebcf1b7b8095cf6422975cbe21464b56f38fc87d486f26dd5c26c5b2910b63478a8db16c879167eecc9670746c6d1b6c11e71e997a01c7117874b00f1299eb37696779282ba35fe4532d9b8c912439dcf7caf4fc94db6951e9adf0d4b4cd82f7933518a503c5563d63377edd2254bc613c7aad04ce745a662cfafa74cee8d2d458c892ab3bbdf53fb53684c4cfbaec43bfab542ac8abbd59b911af76
9e455e45-c860-8e44-86a5-b0c27a15a3ad	33	2024-01-01 00:00:05.076431+00	2024-01-01 00:00:05.076431+00	2024-01-01 00:10:35.076431+00	2024-01-01 00:00:05.099992+00	2024-01-03 00:00:05.099992+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x82b70165ef70700532e47b153b6fcdb5	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	binary	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12713e6cb855fec3a32875d72e8987a349a7a98664c4f648330e9ffbc107d376f6470c75c038bc86bb28422e39a4b8e3155aa38af4b2c554ce9d729ba9d2dc0635ffa6c9f5176bf5716afe70de759130a7637cd	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1273db546ce573dd67d5eb04db881d1fc81b429d8e54491ff2d2d630aa01f53dfe6392882897c305e8ea5a531855474c142956a5a8a70c5636726066cf3d5732fbbb1a2ab27d040b2d82d68ae82df771f8949f215a79d59692143d6557aece9a2981460a4bd72ea8daadfe1a11bd83e3164fa6c2b6ea5ac3f54cc5783668909e6b9256407981c0263d38f0fc12a41613891830803d0848cfe310457f73445fb2dc4e91d363051080ba4b4b6bd8bcf7ab86b3f03566c74d0d76ef66de98e2a0c651532129e64726258d1034a26fdc801ec3d7402f3b7139a7318320cfef7972677b35628c8d7445ca4970c950b921e55fbbed1d476ae67249db6b8a1d8f9c68ff4f923da9bb3f64a469c20d7b51d90b2bef0782095fe0fcb6b5a221b0d862342fca60c2a2359523aa589cdc82c67ca631cf2784e8875347ff633065aadd2d6501750e266e24d5b9fe3bfbf50d4a919a1db28434eae8d7621d04caf7646372a3d90d714f835cd4a6d3f1d5f3695d8b63e444450f7a59557cf136d6f1df4b90a91040da6897a99b64244e93afa2dff214d6e3658c9ca85251de89a2ea0ae0709eb4f550d8600d8e44a4a4ff3339737dc29d4e3d9a48e
de9d186b-a74c-8e9a-87c1-0c1f7be30259	34	2024-01-01 00:00:05.13746+00	2024-01-01 00:00:05.13746+00	2024-01-01 00:10:35.13746+00	2024-01-01 00:00:05.182731+00	2024-01-03 00:00:05.182731+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x49cfddfb63d54ac1d9abe5e84c8c8c05	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	empty	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1277391fc6004f2abbd2cb2628aa685d3750a768d6b7e105d248db2cd5a26c0914395545900a1e45b65f451923790b1dab2e886bbba0a01bf36624cec05265b26effafb2732e0c48e67deef30d4df33149f0bf7	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1275866da52f6ad2ec9d52420b86c9728d2e535a3c2e4baa240700dbf94816e85dfe1fa66bb7073b78d10d1ca5d68e74e3f3ede650004dccc03fed79fb103b6472c630e0c38ad19157588dd480ea402da8bc223f5b104e23ba6fdc981c1ac7df0cc51
c67ce43d-117e-8c70-8844-db15a81e76c0	35	2024-01-01 00:00:05.240995+00	2024-01-01 00:00:05.240995+00	2024-01-01 00:10:35.240995+00	2024-01-01 00:00:05.277733+00	2024-01-03 00:00:05.277733+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xccffed8bbf73fe77e9054b00c9b924e3	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	no-content	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1270d7abda1ec38ca07bfd2715751485f7e948a9accb2caef7410879b8b8a1104d0a782d1ac4bbab389a159093c0c727fd03a0881aa721e35c1ba590bbd121c45b4934e4ee8226303223d25968d1e8ad9369045	/orders	POST	/orders	\N	\\x3420323034207365616c65640a0a	\\x01e5299fea6bf8c1275385b182c9baca89de24fe3a22c99b084591a9a72b5e2262d7dda91966a01175afc90dcdedd90a0ea8bd98ca2d6d31b10c5e7f2aef33c0c539f296e54cdfd8a622fc67423046eee1f1f50b2a6c6edcee93b0393e2086543c747b96665d10989eb8
568526bd-7da4-877d-8881-183b3ebe276d	36	2024-01-01 00:00:05.282483+00	2024-01-01 00:00:05.282483+00	2024-01-01 00:10:35.282483+00	2024-01-01 00:00:05.287914+00	2024-01-03 00:00:05.287914+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x21bf80a786a7a32e0fb743544f897ff3	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	repeated-headers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1275bb8e45e7fd6ddf486610cc1e3995637a5041e7baa43a20e320af9c655ceb9d1a447feb70182fcb535a17dd7619f5e32f64178d8a5cfb12d7ae72ba0d421f48b1280252bbee64c94cfa10aff198662051a04	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127e5e905fe1aee90b9d18747a13f94f1a32011f73f82179f9f66216cfbcf60c74b37c028c8569f42ffcb87fec7190e7ed9d3c339aae7f604bbb0f7abc6775e653f6cc0e0d5a8fad32aead200a0d8dc0470b34a5d056ec2194d9eb860d10e2454dfac9ace2030c3dc96cfba89197c7a862651c3fda903f87754320d512a3155b76875e512a60dcbb8282ec3840e826551d9769ccd28e1cc5a2869b821e309ca4ca9933f96811b8c54f1cd31ee819947822ef6a6ca06b97176fe7d253add53bee0d5e8c7770c554aac9e20927c276f863fc53e453e24bf44edbb42312220ee5905a210a220e1222594e558
325c14f7-1f12-84d6-aa0b-d6e7631dad04	37	2024-01-01 00:00:05.296372+00	2024-01-01 00:00:05.296372+00	2024-01-01 00:10:35.296372+00	2024-01-01 00:00:05.305381+00	2024-01-03 00:00:05.305381+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xabe9e89d8a52d89a31308fcd7298adaa	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	trailers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127a824c7a98eb2c15e765563e385133c50550e74524c6c56202be2866c63f0bdc5dfe31a34587d6df90b1e74bd388874953413cd5469d4c5a84e2d00a8c150337a735e94c013c0bbb4a8b927ec4dcc683b3613	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12759e5025b3ce4aa84af7b7de0b149220389169fc24cd599a8dcbbbb5f6b69e8e84bf461497f9c702ced2f60e21c58166e3f38f8d26725b21530b6b5999a49ca085def078c7f411021c28693896a80f7b3526e1fd84952c74a1a235128cf586dbcbfbbde123a1004564223a522965d604b9d0003669f15aa07cfe4f7b9357b12e2c8e06a166aa3ec9f72fc59d1608408f527683a1d958798f98469be9c2430441c14380569adf3498fc9e604bdd71916e2f6310030e4053746df390ee4040890a5f3399b8ae359b4b5b473
3778ec08-95cc-8c2f-99bb-91a2246cfbd1	38	2024-01-01 00:00:05.309879+00	2024-01-01 00:00:05.309879+00	2024-01-01 00:10:35.309879+00	2024-01-01 00:00:05.317784+00	2024-01-03 00:00:05.317784+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd050136d7293c9dfd1f554299727bcf6	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	traced	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1277bfabc9b7312384b9682df39279fd04a12e639935d62fc0fdfb5066c42799b19b5d6ebd27004ce7c14706385d07c67eac7eef6c7add2e10cf80d7d810b8f5aa28cd58a4662f5a0ed96eb06b5ff974de51284	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127a8a2ca1c0f6ee58ceacb1753205623176653dbf656ac47f28b6ad2a05173f283ee67119c30299ab37a2756ee3b76163ca5a16af2726d7f3cf27d5b5b81f366d9092eefd6e2a360b9091dc7df5b8a45bb62d32ea66d34d216fa2c0ff51ba38eb02c60d2f625f42cea1b822286ccc696ccab81bc4e42073dd39d27623ac8757f45f6f7804adf79a27ddcd18b6a9185c1ce31fa854aa57fef168e833c68d100c7f66434101ac5198a26b44887f94efeace56f8de6960e7de72cb79d53095380d5ebd3e8dced23bf1e4dcaae8a16ef4d990b4d169373c607cd7890c1f715f69d8c8af652e1524dd233828d496b9940
80e756c7-3495-896a-9253-d663b76e64c4	39	2024-01-01 00:00:05.325187+00	2024-01-01 00:00:05.325187+00	2024-01-01 00:10:35.325187+00	2024-01-01 00:00:05.33732+00	2024-01-03 00:00:05.33732+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x52aeacf694316751f09e2203eeaf2404	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	compressed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1271913d63b2432e7d03dad4d2f7e2e248011a578495b681a9b501c302d68a96dfca473bb5a02ae8f0e31806de484fe35b3edf6eca8a75ece8a532af57e902fbf8499913ab3080be335e9c1bc24d3e911d202a5	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1271bcc5f269af294462c490702b88092eff2b0f6b065f8042a455c0c3d7fcd248fee7545e7965d58866f0c58c965d5fb8f4bed774d1e6c2c510aecdcdcd5271983fee8b3fd3368d0774b0961df6ad2dec2f011c09bcfba67e241d476af2d60d017e4a82d458722d7742c51dfbf1cb20a5b5e5bfa0980e3f537a5e12c4bdf505521d6c91b41581db6424b53e16a13d30558ddcf7dd4af055088526e1682a8357b470a7c7320222103ad6d6a2abc3a48bc89e824cc6dd77017e0d649d01c8b103556bf9e762b4893c1e40771bc5d47da6c226831e766acd649d84558df146428012e97b6b1dc230126d386a9de837fdbd43573b303413535b30dbf1a265c7abb
4b941da2-52be-80e9-a0ce-6d1758317ba1	40	2024-01-01 00:00:05.357594+00	2024-01-01 00:00:05.357594+00	2024-01-01 00:10:35.357594+00	2024-01-01 00:00:05.369003+00	2024-01-03 00:00:05.369003+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xffd8fa2a49ca76c59ea5b95994a17d64	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	query	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12736b16c9819585cfaa8366adf0f54f69b08534ee96970b669bf705a2d2b709acf73d6629fd19a36f83d8431dce04d6cb507532924294060a882f04e284d8f1f24b1b595074688edbe415b0e6735f552e4fc04	/orders	POST	/Orders/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127a0412cf997ff9b32c6a536bfe8d01a62031824309ea5229ea3f9eee2fd2470e3ccd8afaaed7150e6687e49cf394ce76c96f65231a1e7cdb48c8d3bee62bb45b78989079eb56587afee6f1aa7097e923b65b1ae8d900cab6d8cd4eb32a99d264e37c0e2f39dbb3ce3891d834ee72e134574aae905e47558afa87f5a52ca117a692d4784c39d3b48a08122bff03e906324639a913d6ccd091788e95c7fb3f9ddbf37cdeb18a7871e3e84201cd81db1b9d183afbb885e7f820f77
c711e0af-ba27-8cfb-a477-dc06dad4b287	41	2024-01-01 00:00:05.378023+00	2024-01-01 00:00:05.378023+00	2024-01-01 00:10:35.378023+00	2024-01-01 00:00:05.399733+00	2024-01-03 00:00:05.399733+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7e506b1a30a05e8402babb539ac33c5f	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127472db13a915f923db6b90ddd4f30a8b55668736aca80ec8f5c066b7df5da82792ae9f873f84c3c6ba29b360f933f7cdada15c2664738d1513a9e3bdcdb295b228f2a9fe91233ce43ea40bd7751d39411eced	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12742302796c5f0dc7dd31d2bf206c88aa216c428b27356bc7a917d6e69b0178a5359d693ef2a029033a0677ad0884154b4adf45d805e92d46bbc03b7513a3d20227b93e7720819c72e1d8c90c824591b02f71a8ab61d6b567934d61b37a86f452e38748ad8362e27e5d8378b0824f4d3170592428fbba667c7067cf748565294d9b1e8058e89d151e9171f9748865011598c3d42f526be64289c1e8fba3b7ea0e07611d9030d20ae35615fe8841be85a0acc4318a36c2bcb10
8812a293-f421-8c65-99d3-1ad05b848c0f	42	2024-01-01 00:00:05.404804+00	2024-01-01 00:00:05.404804+00	2024-01-01 00:10:35.404804+00	2024-01-01 00:00:05.440005+00	2024-01-03 00:00:05.440005+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x28ae9f9570995750c879093171a33c9d	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	multipart	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127887fb8fec80605666de4fdc506b2a9061e9dcea812edff9381fd709bd27d54cf0b7eaf5a1f03278ca31045ae5441db31efe0d4cca9c92351589c168e239e0a58d7bfa4002929914043855ffd558b1389a67a	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1272fe2437f4a86b0bd1189d3b6a3bb7c31b1df910f42208a79c1555be2bade368d916f066b25812e7c5a26fc7b5f900e373f26ae0c04969a05518115a7ae70fbcd83a7fc5d32bd912cd7e2ebaf425372b354cc237fcf0a2f63d78dad8fb37775160423b1a200edef59db93a7b8f3bc9536403c11b21d6695d171c88b7fbf29b86dd6fcaabf3a66da2e48bd274c4278aebb8d2cb22973647e21457f91082bfe7ea88047a6014da51180a2eb2e9b11396b8ed13145ab38b42439cf210f08fb
1e2aec87-9564-850a-904d-fb4cf91da49a	43	2024-01-01 00:00:05.454355+00	2024-01-01 00:00:05.454355+00	2024-01-01 00:10:35.454355+00	2024-01-01 00:00:05.474895+00	2024-01-03 00:00:05.474895+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd9069547ee0bcfcd5863dc0351ce388d	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	invalid-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12744f9633b8958aa2354762f5dcdf38b089c7a7d4219df8cefcc32604edbfc5df112933fdb882741f6ca3f33e513445a0b84d85b3dbc486fccb01258609fe91e1acdbff5734671962be79644bb30013f25df45	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12702775396a1cd1b12385e0d41b67cba1b3729c4ea456c57a7ad83c136ac9b1ea0a3e860d7d71fbdc45003725524f98e34c6a720b9a285e138b4ff7f43f721e5a6a8910008f9fc77ccf4bb56fc30a55ac757de9d8680d77b542c071aee1b55a01c85212165386ce92ad2fcad059cb0a6e1d0e42f3ad61f3a8ce3c251fb846c4f9ebc99eb8a574538db243f60b3a8ccef26e6417d36b2cb9e360a23f6acbea89bfbae0f2f96e50a0a7590ed3f5958bdcf51fa64a7f46160107bff24a88362aeb597
12756b0c-5286-8590-bfd8-07be15e565ac	44	2024-01-01 00:00:05.488174+00	2024-01-01 00:00:05.488174+00	2024-01-01 00:10:35.488174+00	2024-01-01 00:00:05.511378+00	2024-01-03 00:00:05.511378+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2dc8b57bc28562881a29fcaf93eb2d09	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	method-override	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12765cd3164e62f7ccc79176adca24f426a48349654126031f7efdba50febc81c8cba6d34d414615bea4963744d3f76f5f82c39c1189c2e26961b189abe4dbb390d09cc3cca8c66b75750be8f0f14f5849c6361	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127849460fa754bac6e869cb79bdec5b076d5d3856f01747a75b7db84df9e680477aedb4deab6605e08f91aa89658c3ca4fed2ca65b5b0fc7143870811825b78ef097c37c9f565775f1e47821a0334780fa366f5eb77cd07fe3f1cd5a9875d3ef0dea17e981a0577dbf6f6d9e013cc145c2466833db6e1eddc8e6604c24b7f382300db7255cb14f630a1cbcdf7c6eec397a5c155ae07f17ae276f1dc0aa6c75976e33c160a523fc2dcf72aef78884377b162f84626616c3fa44b519675bfbf5e832ecb70e
8c7bd95f-97eb-89de-a3ca-8b1c8eec7c6c	45	2024-01-01 00:00:05.547548+00	2024-01-01 00:00:05.547548+00	2024-01-01 00:10:35.547548+00	2024-01-01 00:00:05.607634+00	2024-01-03 00:00:05.607634+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa06be55a0544f748aa74fdd08aa42488	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	recipe-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f9a3fdeba52ccd4eec688a3a298af7d1fae175ff7f90ff6f588579d8ae9eee5ea71444a267575a25cd32a165dcce10f212ba4367d143bc389b5ee3880fdeebe7bdcb76b8e04246edcd00667234d8eb6b9464d16d77563bcab214e732ab1509f278e180ecff695abbf1476dad9e71366a3b55640293f0744ced763a243f7aca288d8fe28b7ec3e9831738443dc7	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12718e97c2911a4bef6da0922a8ed4eba4b51a1bfba018137795c83151708e3014a808141323f82731f184d3e255932f1b1e2ae9f25c620df106692b2a1f76f1c2a4c1637ad180439cd5e012f65ef3e295d92e967549c9ef500ea3bc2d98d72cb6a32ad71b716dab320166ef8a5b9dc457b09c78b7470ddbc62a029757f4b45ca3e6dcf9b6d05d8422cc698f9e95b140d199f6496205b12e45c041b768653b7cabed1ade4ca98dec7c50a18104259e8428eb10852a16d089a6af0848e64b5d89e
b74ea7e3-5462-8f58-a4f8-c7db1ee843a2	46	2024-01-01 00:00:05.66086+00	2024-01-01 00:00:05.66086+00	2024-01-01 00:10:35.66086+00	2024-01-01 00:00:05.689456+00	2024-01-03 00:00:05.689456+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd293aa7c6f04208cd07fab918f68066c	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	recipe-form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127cfb9f644cdb0b1bfa01effd2b933218505bd7ad5f1adb75f1568097d4d35622b2576e6d0e967c6df0d58f6d59c1bfb0632a1c032cb609849b2b3798c1f48a2d70f59e11297a2ce879f56f457bd11b5914027f01207d783aaa2a4b4d4dce06c052e338f30ae0fe467e07f3cd114cc3c92733f0afbfcf14d6e673e11a7d9b1a29e7baf8206d7688b408319e1bad6	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127b3297a5ca952fc26b0abd399f8be0f2070a9ad83d1186bdbd6acc95c794080098ff0c93f80a3da08db94ec44e852b15cfd51bc7e4ae773a7c8ee82aacfcbf108d9e85937c2e8ce3fdbed9cffe5c9be6cf7a1908f4073ce285db0426fa61588c2abe53551213c827da52052b2e6b953270893ee3d1b1b98df8e962c6c498411fbd147563138f7604907d226cf6db7aa6d6b4c5e9ea85e950bdf0a0c3b499e25b9d1c41dd98e2afaf62f4c2c1a4815e60ca1281e060b9cdae0dd853e235e1889
84c9bbbf-51bf-81dd-b7d7-0d967010b77e	47	2024-01-01 00:00:05.748192+00	2024-01-01 00:00:05.748192+00	2024-01-01 00:10:35.748192+00	2024-01-01 00:00:05.784881+00	2024-01-03 00:00:05.784881+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6380f8a061c37dae864128f4c36320ad	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	quoted,"key"	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e8880a93f912e44413eb6ba9a174f40750f491693fe7e0be55a3801e748163b5143c48955b1ed67a15ed30f3de95b3f4fb2f4476d99fa9e7c050b50f781d5dc93afa9494c1869969b2b348fba2ce92bf963e	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1270ed7a52fb425bff34e610bcdf4bcd44a445e29754590222fb68be28646d912a8cbbc786bab0f4d6d34e7a85ec8d454cec904929cd8df1cec6cc97f772300912867600b60735f14a538abf8cb23dc367528ad1e3d8827aa2a6f647dd242691e55b38c8ba326bec88d997491d3d4efa6ed322c2bd36d12917981e2cb7a5f92ff9e4e01d611869e3a9cd09c3a38f150649e8bd72a732de09285ec87557b126cb00be8e3d6431b23c57f0ffb6c0ab29dfee08446ab8fe7665e7f1f6f7116f4b6092ca598f6b1a179840d4543
3f469ca2-9e0f-8f2a-9593-cdac1b6ef8fb	48	2024-01-01 00:00:05.799408+00	2024-01-01 00:00:05.799408+00	2024-01-01 00:10:35.799408+00	2024-01-01 00:00:05.815355+00	2024-01-03 00:00:05.815355+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0d0383a79f0efaa7d4132f2ba9be1d9e	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12776c89d3c08ba184a1f830e3bceaf50cf3aa665627b4f6763df398cf70a229180933a7a9a6e337dd501fd9215781def0aeec4e14cecb1386b717c1c63a74bc967f3ec6541c553294ac8b91d0ffdc4ac33dab3	/composite	POST	/composite	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127afbc7270f265720327d30934bb83b93f473b96f23c328e9db370cd1978926c19bb4703143ce203d1fe6effe2a8234a4464d919907be22a76fee9ceec9877a639422c98afdcb71f139a1c8dc84a15fa53a961ddd5d48a75fae49ab13ce974da9bfcbccb598917c9c3db5741a000786083a2da25783f93dc06f5185b21fa92ffeada0406e9fc36524d5cda49d78a39fceb0eb592b571e41c18f3d9130eb479c6235f9d44de3f86efebea55e78b53c9f65dd039747f240139d803ecc63cc1
bb706bca-c217-81fe-b6be-78ded006a023	49	2024-01-01 00:00:05.838369+00	2024-01-01 00:00:05.838369+00	2024-01-01 00:10:35.838369+00	2024-01-01 00:00:05.850115+00	2024-01-03 00:00:05.850115+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xcf3fd8ee621a1ea9c5fff91c16037d54	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12753b025df3ee506ac700b3685a87f620c0f3862e34fe2f0248755f12ae45d3ae65acd376c9d8599c07b41ed3fae6e32ac1215e0f5acb13a55531639cdd6cfcc24704797842804ed7f96f291f67655a2fa34c7eaf2509440fc8be800a3a8	/webhook	POST	/Webhook/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d5ae5ea5ff32e72a582b1c91aa32353259f5a0f7d5a8555668c78d697fab5ac82798583b92c9ba98364154a9ba8c732bfda67def9267b1497fd1b506fa6d701f8592d5a013368595ab88a52b7695e758c008fed7279da2c4aa3ed10e1fb592a2e74fc9aaf97ca72567fe5fa4710b83e14799680432e631419b34ad28725fabcf5c16a2f452c36e4288d2ac69fc3ceb53d03d25d40bd262b2030c3cf0b9fcd0c97531127a2cb40399faa618ac51003ab550ff90ec86cdf06e2fcc
0a5d143a-02a9-8b5b-88cd-161f531775b4	50	2024-01-01 00:00:05.876315+00	2024-01-01 00:00:05.876315+00	2024-01-01 00:10:35.876315+00	2024-01-01 00:00:05.927392+00	2024-01-03 00:00:05.927392+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe78e61c6b352f606aeb595403976a4ff	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1279d51a55e983da2822e4c20c5bbdb1258080f33ba10f09f6af6fba04cf3a2f3b89aa8c0f96b1d8f8447e54cc9c9f53b4779fb951f93595d64f1e8db706a17d4af8d40461d413b86d41a815d3422ecc09a62ab	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f7a3212fa603b307648c7a09a9b363b125b7b42eacadd28a21a4cfbfd67f754010d7334dbdc0b1b2250973cd4604800f5da9ebb999ce0e678e77a8e4e348dd99c0b087c125fb683fc50c9ba273aa56aa2ed58bcadafba0a6d0d40a178ba501f7b7d4a7e5356740f94a7bd5fc28d977ba1b6765dc20fcb3b9140e5e4a3b3da06d1b39221c30811f195163794466ee5b93276aa9746d79d4c7b648eda50fce82def97eb0ca05976d8ae671a67ad6991d7b5783a1b03455fc7f0085925b
a36eaf54-85af-89c4-b623-19b9d21ff4fe	51	2024-01-01 00:00:05.958003+00	2024-01-01 00:00:05.958003+00	2024-01-01 00:10:35.958003+00	2024-01-01 00:00:06.017073+00	2024-01-03 00:00:06.017073+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x29b3bcd8bf5d37e1ff5c77049b487ada	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e7816b364e124b4bcf572d9debd1170b8f435182a7b40f6d844720a77ce5c3e71f202011ed2ceee1e403dd75f4e5dfecd6632eea8fb48ff03b3f66a45949d670309c359df122e9306e2233f977b2e513dc00	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1271d3aed8841264d9fcdbb15a761bf4881ff12c2d1b242fc199e41ae709ad7f7d05deeed7ed490689d17e292106b2b4a038b0daf922b12a0f5505a1a7ba0056a63ab00a1bd841fc6df3a0754d62c27faf434eadacc388ffaf3304e1b5e9716baee578006a8e2393dd28f225dd2cde70a21cc99e456de794ce5f5e7dd2c8ee3f77134f0981ea068b298477d2028838d743fa8888bd2115de42e0bd4460cd199a15145a570dab45c8bfc54e7137b75350bd1d4baeb9cbe
516e798e-ce91-84bd-a2d9-f01973999c79	52	2024-01-01 00:00:06.037204+00	2024-01-01 00:00:06.037204+00	2024-01-01 00:10:36.037204+00	2024-01-01 00:00:06.09407+00	2024-01-03 00:00:06.09407+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x1454c579b3aeb7ea11047176df1ca19f	\\x6b9b8595fd10d318cceeb56c9370f83b	encrypted	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e4817853af468b46b3c0e0e9fdc8aef4474b225aecad87ad87cf86f55421706f441132fc7515f54a34bd257965e3dc9fbf19b20ba376c6c0136b50e86d332ffd19af6da5ed8616bb155ce472627ea748985c	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d46974b07ccd596c663249cd0c594eeb72abc40267105d72757f49136623853b250436d904de56f9b5cde4370a05e5216ac0785c0907fac614589ee1181fece2e5f94f526a70a3e001a4f23f631c5b9f819f0b2a7c34513da128e09acde89fe51e4708182196ef1d09e7e6783e689189fef5f612060cf7d99e36011df42c3c3de66fc1e2a7760f0a9d2490cf389347c84d33c0173cd16f17d4131936a1da3fd7a42b4a12c8506acb52cc6c512627ce61ddbb9f1fb7ea1398192e9849
697a878d-893a-82b0-8c69-30d7e267bef7	53	2024-01-01 00:00:06.306258+00	2024-01-01 00:00:06.306258+00	2024-01-01 00:00:06.306258+00	2024-01-01 00:00:06.310855+00	2024-01-03 00:00:07.306258+00	0	172800000000	2592000000000	\N	1	201	t	completed	\\x8e98dc171002430197f61538e70fd814	\\x00000000000000000000000000000000	default	sql	acc-1	sql-interface	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\\x31203230312073746f7265640a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e0a0a	\\x6f72646572
13e535f5-1c1b-8e34-9222-ca5e996d6e67	54	2024-01-01 00:00:06.33012+00	2024-01-01 00:00:06.33012+00	2024-01-01 00:05:06.33012+00	\N	\N	300000000	172800000000	2592000000000	\N	1	\N	f	processing	\\x395f22c022b74005bb038ca883ae9424	\\x00000000000000000000000000000000	default	sql	acc-1	leased	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\N	\N
\.


--
-- Data for Name: idempotency_nodes; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_nodes (owner, alive_until) FROM stdin;
\\x6b9b8595fd10d318cceeb56c9370f83b	-infinity
\.


--
-- Data for Name: idempotency_queue; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_queue (id, token, request, enqueued_at, scope_hash, due_at, namespace) FROM stdin;
27380c4f-3e79-8563-be0a-d0e392813d47	\\x43cb43dd186e09bd0122a42f1b37c2c5	\\x010100000004504f5354000000072f6f72646572730000000a00000004686f73740000000b6170692e6578616d706c650000000f6964656d706f74656e63792d6b6579000000067175657565640000000c782d6163636f756e742d6964000000056163632d310000000c636f6e74656e742d74797065000000106170706c69636174696f6e2f6a736f6e0000000d617574686f72697a6174696f6e0000000d426561726572207175657565640000000b782d746573742d626f6479000000046563686f0000000e636f6e74656e742d6c656e6774680000000238300000000f782d666f727761726465642d666f72000000093132372e302e302e3100000011782d666f727761726465642d70726f746f000000046874747000000010782d666f727761726465642d686f73740000000b6170692e6578616d706c657b22736b75223a2022415c7530306539222c2022616d6f756e74223a20312e323065332c202274616773223a205b6e756c6c2c20747275652c207b2262223a202d302c202261223a20225c6e227d5d7d	2024-01-01 00:00:01.652705+00	9159785888781486379	\N	default
4412d929-ec7e-83b1-ba8b-335d6dc5a46a	\\x3af25ca09aae8d4619b104b98c71a7e5	\\x01e5299fea6bf8c1273f81a9f79fb832d221864ca6aa4b2cc0fb219598c85396db0a3ce691d597e5468d072a2d78d115ec205d692d11eb55925f7b7a52854cbe52725bc7bf2115916c7b96929b0116a783eb4b4fd2f032a53bd5b50093bdc3c917bfe891c9982caa9d9fe0b82744f78761f3c3d5bfad24b195e39d55b34e104a578bdc40b2b643c4eb307eff298c4aa4221214d97435e81f67e1052d20be934a5f1aaa59077e4eea0d960a6a8dca6e152a25a429ef4085d5f9e91531fb844bbff1fdf0e3bc34b9b259ec7e645e9a1feb650e16758b1f380e803caf6bf39076f820e8844e49641803a4a2e0683c356520ad894c62cc1074b48328814afbc5333b15daea54969d6044911c24737bbe5e90c106dccaba59e4d6c2eef599ea054df678d36220f35b527f6d7ac61d750468a8c6eacf7bd937a07be26b2a73e628a118fbf0bf237683532620c5b4adb203e4b2e85443fabfc478a608d092fa167ddf35f09c184217ad03cfba7656f1b5f86bcad9fffaba151d48869fe432fb3700c5cd6925c22e03d47ae8aceb4b6854565ae9968c691467922a15811a1365c2bf4e903355a2fc66f45b46e2179ae860f8ed1f3d853c8d7b14df3b56121a5b1eb3f4f28bd7e183	2024-01-01 00:00:04.617711+00	-1027002988059785800	\N	encrypted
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
-- Name: FUNCTION _is_abandoned(id uuid, token uuid); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._is_abandoned(id uuid, token uuid) FROM PUBLIC;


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

\unrestrict rNo0q6rMXct0AhhbZipzjoNgitlj5TXrJZoz8CATplfM4H6dcE6zCxeAlHWziqx

