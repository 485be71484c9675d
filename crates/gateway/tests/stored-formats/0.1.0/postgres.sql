--
-- PostgreSQL database dump
--

\restrict nmc33NzAmdcReuftfXqM37aMpWF56LtZao4kZSwathyx3SxEQpL2oj30BEdbGJ9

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
DECLARE
    kind text := split_part(claim, ':', 1);
    is_from_gateway boolean := kind NOT IN ('sql', 'lease');
    finished timestamptz := clock_timestamp();
    head bytea;
BEGIN
    IF status IS NULL OR status NOT BETWEEN 200 AND 599 THEN
        PERFORM oncekey._reject('status', 'between 200 and 599');
    ELSIF jsonb_typeof(headers) IS DISTINCT FROM 'object' THEN
        PERFORM oncekey._reject('headers', 'a JSON object');
    ELSIF status IN (204, 304) THEN
        body := '';
    END IF;
    IF NOT is_from_gateway THEN
        head := oncekey._encode_head(status, headers, body IS NOT NULL, dropped);
    ELSE
        -- The gateway's route decides what is recorded.
        IF octet_length(body) > split_part(claim, ':', 2)::numeric THEN
            body := NULL;
        END IF;
        head := oncekey._encode_head(status, headers, body IS NOT NULL, string_to_array(split_part(claim, ':', 3), '/'));
        IF split_part(claim, ':', 5) <> '' THEN
            -- Add a header before the empty line that ends the head.
            head := substr(head, 1, length(head) - 1)
                || convert_to('oncekey-request-digest:' || split_part(claim, ':', 4) || E'\n\n', 'UTF8');
        END IF;
    END IF;

    -- The row lock orders this update and a gateway's write that ends the attempt. A claim with a lease
    -- can be completed late, as long as it has not been replaced, because that tells what really happened.
    UPDATE oncekey.idempotency_keys AS k
    SET status = 'completed', completed_at = finished, expires_at = finished + k.ttl_micros * interval '1 microsecond',
        response_status = status, response_headers = head, response_body = body, cause = NULL
    WHERE k.id = id AND CASE kind
        WHEN 'sql' THEN k.scope_source = 'sql' AND k.transactional AND k.status = 'processing'
        WHEN 'lease' THEN k.scope_source = 'sql' AND k.token = uuid_send(right(claim, 36)::uuid) AND k.status <> 'completed'
        ELSE k.transactional AND k.status = 'processing'
            AND sha256(k.token || convert_to(left(claim, -64), 'UTF8')) = decode(right(claim, 64), 'hex') END;
    IF NOT FOUND THEN
        RETURN false;
    ELSIF is_from_gateway THEN
        PERFORM oncekey._limit_idle_time('30 seconds');
    END IF;
    RETURN oncekey._commit_durably();
END
$$;


ALTER FUNCTION oncekey._complete(id uuid, claim text, status integer, headers jsonb, body bytea, dropped text[]) OWNER TO postgres;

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
-- Name: _encode_head(integer, jsonb, boolean, text[]); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._encode_head(status integer, headers jsonb, has_body boolean, dropped text[]) RETURNS bytea
    LANGUAGE plpgsql
    AS $_$
DECLARE
    head text := '1 ' || status::text || CASE WHEN has_body THEN E' stored\n' ELSE E' not-stored\n' END;
    header record;
BEGIN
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
        head := head || header.name || ':' || btrim(header.value, E' \t') || E'\n';
        IF octet_length(head) > 65536 THEN
            PERFORM oncekey._reject('headers', 'at most 64 KiB');
        END IF;
    END LOOP;
    RETURN convert_to(head || E'\n', 'UTF8');
END
$_$;


ALTER FUNCTION oncekey._encode_head(status integer, headers jsonb, has_body boolean, dropped text[]) OWNER TO postgres;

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
    status text NOT NULL COLLATE pg_catalog."C",
    token bytea NOT NULL,
    owner bytea NOT NULL,
    namespace text NOT NULL COLLATE pg_catalog."C",
    scope_source text NOT NULL COLLATE pg_catalog."C",
    account_id text NOT NULL COLLATE pg_catalog."C",
    idempotency_key text NOT NULL COLLATE pg_catalog."C",
    request_hash bytea NOT NULL,
    recipe text NOT NULL,
    route text NOT NULL,
    method text NOT NULL,
    path text NOT NULL,
    cause text,
    response_headers bytea,
    response_body bytea
)
WITH (fillfactor='90', autovacuum_vacuum_scale_factor='0.1', autovacuum_vacuum_insert_scale_factor='0.05', autovacuum_analyze_scale_factor='0.05');
ALTER TABLE ONLY oncekey.idempotency_keys ALTER COLUMN response_body SET STORAGE EXTERNAL;


ALTER TABLE oncekey.idempotency_keys OWNER TO postgres;

--
-- Name: _insert_claim(uuid, oncekey.idempotency_keys, text, text, text, bytea, text, interval, text, text, text, interval, uuid, interval); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._insert_claim(id uuid, replaced oncekey.idempotency_keys, namespace text, scope text, key text, fingerprint bytea, recipe text, ttl interval, route text, method text, path text, lease interval, token uuid, unknown_ttl interval) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
#variable_conflict use_variable
DECLARE
    started timestamptz := clock_timestamp();
    run_micros bigint := coalesce(date_part('epoch', lease) * 1e6, 0);
    created timestamptz := started;
    attempt integer := 1;
BEGIN
    -- The insert would wait for another transaction's insert. This lock detects one without waiting.
    IF NOT pg_try_advisory_xact_lock(uuid_hash_extended(id, 0)) THEN
        RETURN false;
    END IF;
    IF replaced.id IS NOT NULL THEN
        DELETE FROM oncekey.idempotency_keys AS k WHERE k.id = (
            SELECT unchanged.id FROM oncekey.idempotency_keys AS unchanged
            WHERE unchanged.id = id AND unchanged.token = replaced.token AND unchanged.status = replaced.status
            FOR UPDATE SKIP LOCKED);
        IF NOT FOUND THEN
            RETURN false;
        ELSIF oncekey._state(replaced, started) = 'failed' THEN
            created := replaced.created_at;
            attempt := replaced.attempts + 1;
        END IF;
    END IF;
    INSERT INTO oncekey.idempotency_keys (
        id, claim_no, created_at, started_at, deadline, claim_ttl_micros, ttl_micros, unknown_ttl_micros, attempts,
        transactional, status, token, owner, namespace, scope_source, account_id, idempotency_key, request_hash, recipe,
        route, method, path
    ) VALUES (
        id, nextval('oncekey.idempotency_claims'), created, started, started + run_micros * interval '1 microsecond',
        run_micros, date_part('epoch', ttl) * 1e6, date_part('epoch', unknown_ttl) * 1e6, attempt,
        lease IS NULL, 'processing', uuid_send(token), '\x00000000000000000000000000000000', namespace, 'sql', scope,
        key, fingerprint, recipe, route, method, path
    ) ON CONFLICT DO NOTHING;
    IF NOT FOUND THEN
        RETURN false;
    ELSIF lease IS NOT NULL THEN
        RETURN oncekey._commit_durably();
    END IF;
    -- Other transactions cannot see the row, but they can see locks. This one blocks nobody. It only
    -- tells `stats` when the claim was made.
    RETURN pg_try_advisory_xact_lock_shared(
        hashtext('oncekey.' || namespace), date_part('epoch', started - timestamptz '2026-01-01Z')::integer) IS NOT NULL;
END
$$;


ALTER FUNCTION oncekey._insert_claim(id uuid, replaced oncekey.idempotency_keys, namespace text, scope text, key text, fingerprint bytea, recipe text, ttl interval, route text, method text, path text, lease interval, token uuid, unknown_ttl interval) OWNER TO postgres;

--
-- Name: _limit_idle_time(interval); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._limit_idle_time(timeout interval) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
BEGIN
    IF current_setting('idle_in_transaction_session_timeout')::interval BETWEEN '1ms' AND timeout THEN
        RETURN false;
    END IF;
    RETURN set_config('idle_in_transaction_session_timeout', ceil(date_part('epoch', timeout) * 1000)::text, true) IS NOT NULL;
END
$$;


ALTER FUNCTION oncekey._limit_idle_time(timeout interval) OWNER TO postgres;

--
-- Name: _operation_id(text, text, text); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._operation_id(namespace text, scope text, key text) RETURNS uuid
    LANGUAGE plpgsql
    AS $$
DECLARE
    scope_bytes bytea := convert_to(scope, 'UTF8');
    hash bytea := sha256('oncekey/operation/v1'::bytea
        || int8send(length(namespace)) || convert_to(namespace, 'UTF8') || int8send(3) || 'sql'::bytea
        || int8send(length(scope_bytes)) || scope_bytes || int8send(length(key)) || convert_to(key, 'UTF8'));
BEGIN
    -- Set the version to 8 and the variant to that of RFC 9562.
    hash := set_byte(set_byte(hash, 6, get_byte(hash, 6) & 15 | 128), 8, get_byte(hash, 8) & 63 | 128);
    RETURN encode(substr(hash, 1, 16), 'hex')::uuid;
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
    PERFORM FROM oncekey.idempotency_keys AS k WHERE k.ctid = NEW.ctid AND k.status = 'processing';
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
        WHEN k.request_hash <> fingerprint THEN 'key_reused'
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
        WHEN k.expires_at <= at THEN 'absent'
        WHEN k.status <> 'processing' OR k.transactional OR k.deadline > at THEN k.status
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
    -- A sweep may have marked the claim as unknown. In a first attempt, nothing else can have run.
    DELETE FROM oncekey.idempotency_keys AS k
    WHERE k.id = operation_id AND k.scope_source = 'sql' AND k.token = uuid_send(token)
        AND (k.status = 'processing' AND k.cause IS NULL OR k.status = 'unknown' AND k.attempts = 1 AND k.cause = 'owner lost');
    -- A takeover makes the record unknown again, and does not count as an attempt. The new token ends the claim.
    UPDATE oncekey.idempotency_keys AS k
    SET status = 'unknown', attempts = k.attempts - 1, token = uuid_send(gen_random_uuid()), completed_at = finished,
        expires_at = finished + k.unknown_ttl_micros * interval '1 microsecond'
    WHERE k.id = operation_id AND k.scope_source = 'sql' AND k.token = uuid_send(token) AND k.status = 'processing';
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
    is_limited boolean; -- Unused, but an assignment is faster than PERFORM.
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
                route, method, path, lease, token, unknown_ttl);
        ELSE
            -- The snapshot may be too old to show the record. The caller's next transaction will see it.
            -- Catching an error takes a subtransaction, which is why the other branch does without.
            BEGIN
                is_claimed := oncekey._insert_claim(operation_id, existing, namespace, scope, key, fingerprint, recipe,
                    ttl, route, method, path, lease, token, unknown_ttl);
            EXCEPTION WHEN serialization_failure THEN
                RETURN;
            END;
        END IF;
        EXIT WHEN is_claimed;
    END LOOP;

    IF is_claimed THEN
        -- A frozen client would otherwise hold the key for as long as its connection lasts.
        is_limited := oncekey._limit_idle_time(least(idle_timeout, lease));
    ELSIF result = 'in_progress' AND lease IS NOT NULL AND existing.token = uuid_send(token)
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
        headers := oncekey._decode_headers(existing.response_headers);
        body := existing.response_body;
    END IF;
END
$_$;


ALTER FUNCTION oncekey.claim(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, lease interval, token uuid, unknown_ttl interval, OUT result text, OUT claim text, OUT operation_id uuid, OUT status integer, OUT headers jsonb, OUT body bytea) OWNER TO postgres;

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
    token bytea := CASE WHEN claim ^@ 'lease:' THEN uuid_send(right(claim, 36)::uuid) END;
    finished timestamptz := clock_timestamp();
    is_finished boolean;
BEGIN
    IF outcome = 'completed' THEN
        is_finished := oncekey._complete(id, claim, status, headers, body, '{}');
    ELSIF outcome = 'released' THEN
        DELETE FROM oncekey.idempotency_keys AS k
        WHERE k.id = id AND k.scope_source = 'sql' AND (
            claim ^@ 'sql:' AND k.transactional AND k.status = 'processing'
            OR k.token = token AND k.status IN ('processing', 'unknown'));
        RETURN FOUND;
    ELSIF (outcome IN ('failed', 'unknown') AND token IS NOT NULL) IS NOT TRUE THEN
        PERFORM oncekey._reject('outcome', 'completed or released, or for a claim with a lease also failed or unknown');
    ELSIF (length(cause) <= 255) IS NOT TRUE THEN
        PERFORM oncekey._reject('cause', 'at most 255 characters');
    ELSE
        UPDATE oncekey.idempotency_keys AS k
        SET status = outcome, cause = CASE WHEN outcome = 'unknown' THEN cause END, completed_at = finished,
            expires_at = finished
                + CASE WHEN outcome = 'unknown' THEN k.unknown_ttl_micros ELSE k.ttl_micros END * interval '1 microsecond'
        WHERE k.id = id AND k.scope_source = 'sql' AND k.token = token AND k.status IN ('processing', 'unknown');
        is_finished := FOUND;
    END IF;
    IF is_finished THEN
        RETURN true;
    END IF;
    RETURN EXISTS (SELECT FROM oncekey.idempotency_keys AS k WHERE k.id = id AND k.token = token AND k.status = outcome);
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
        headers := oncekey._decode_headers(existing.response_headers);
        body := existing.response_body;
    END IF;
END
$$;


ALTER FUNCTION oncekey.lookup(operation_id uuid, fingerprint bytea, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea) OWNER TO postgres;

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
    WHERE k.status = 'processing' AND k.owner <> 'accepted, queued'
        AND k.namespace = namespace AND k.scope_source = 'sql' AND NOT k.transactional;
    -- `IS TRUE` keeps the planner on the index of unknown records.
    SELECT unknown_records + count(*) INTO unknown_records
    FROM oncekey.idempotency_keys AS k WHERE k.status = 'unknown' AND (k.namespace = namespace) IS TRUE;
    SELECT count(*) FILTER (WHERE k.status = 'completed') / sampled_share,
        count(*) FILTER (WHERE k.status = 'failed') / sampled_share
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
    SET status = 'unknown', cause = 'owner lost', completed_at = deadline,
        expires_at = deadline + unknown_ttl_micros * interval '1 microsecond'
    WHERE id = ANY (ARRAY(SELECT id FROM oncekey.idempotency_keys
        WHERE status = 'processing' AND owner <> 'accepted, queued' AND deadline <= started
            AND scope_source = 'sql' AND NOT transactional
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
        SET status = 'processing', token = uuid_send(token), transactional = false, attempts = k.attempts + 1,
            cause = CASE WHEN k.status = 'unknown' THEN coalesce(k.cause, 'unspecified') ELSE 'owner lost' END,
            claim_no = nextval('oncekey.idempotency_claims'), started_at = started, claim_ttl_micros = run_micros,
            deadline = started + run_micros * interval '1 microsecond', completed_at = NULL, expires_at = NULL,
            response_status = NULL, response_headers = NULL, response_body = NULL
        WHERE k.id = operation_id;
    END IF;
    PERFORM oncekey._commit_durably(), oncekey._limit_idle_time(lease);
    result := 'claimed';
    claim := 'lease:' || operation_id || ':' || token;
END
$$;


ALTER FUNCTION oncekey.take_over(operation_id uuid, fingerprint bytea, lease interval, token uuid, max_attempts integer, retry_window interval, OUT result text, OUT claim text) OWNER TO postgres;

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
    scope bigint NOT NULL,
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
    copy_marker text,
    CONSTRAINT oncekey_schema_one_check CHECK (one)
);


ALTER TABLE oncekey.oncekey_schema OWNER TO postgres;

--
-- Data for Name: idempotency_audit; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_audit (seq, created_at, id, namespace, entry) FROM stdin;
\.


--
-- Data for Name: idempotency_keys; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_keys (id, claim_no, created_at, started_at, deadline, completed_at, expires_at, claim_ttl_micros, ttl_micros, unknown_ttl_micros, replays, attempts, response_status, transactional, status, token, owner, namespace, scope_source, account_id, idempotency_key, request_hash, recipe, route, method, path, cause, response_headers, response_body) FROM stdin;
27380c4f-3e79-8563-be0a-d0e392813d47	1	2024-01-01 00:00:02.17969+00	2024-01-01 00:00:02.17969+00	2273-11-01 00:00:02.17969+00	\N	\N	630000000	172800000000	2592000000000	\N	0	\N	f	processing	\\xdaf9cafa3ccaef36eeb1af7c7af26227	\\x61636365707465642c20717565756564	default	header:X-Account-Id	acc-1	queued	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\N	\N
42084474-97ab-8541-b302-00487cf31b00	2	2024-01-01 00:00:02.26105+00	2024-01-01 00:00:02.26105+00	2024-01-01 00:10:32.26105+00	2024-01-01 00:00:02.303035+00	2024-01-03 00:00:02.303035+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x309b0b14c3dcde89659f8be8d14bffc5	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	failed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203432392073746f7265640a782d73657269616c3a310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226661696c6564222c2273636f7065223a226163632d31222c2273657269616c223a317d
64796f64-4ed7-89db-9b22-c3f9ab7c787c	3	2024-01-01 00:00:02.320306+00	2024-01-01 00:00:02.320306+00	2024-01-01 00:10:32.320306+00	2024-01-01 00:00:02.334049+00	2024-01-31 00:00:02.334049+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\xd3ac0a616e6bdb2eee4de07df6bb4da7	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	unknown	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	upstream status 502	\N	\N
273fd428-81ce-87a8-9baf-339aef04309a	4	2024-01-01 00:00:02.343425+00	2024-01-01 00:00:02.343425+00	2024-01-01 00:10:32.343425+00	2024-01-01 00:00:02.355039+00	2024-01-03 00:00:02.355039+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7e5337f20f3539adc20eaae20051ac31	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	too-large	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x3120323031206e6f742d73746f7265640a782d73657269616c3a330a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\N
6feccad7-becc-884d-9633-16c83401a462	5	2024-01-01 00:00:02.370313+00	2024-01-01 00:00:02.370313+00	2024-01-01 00:10:32.370313+00	2024-01-01 00:00:02.388715+00	2024-01-03 00:00:02.388715+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x15f4f84f853adfd69c4324c74c126188	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	json	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a347d
6c8eae25-c603-80de-bdf7-468a2a923bb0	6	2024-01-01 00:00:02.417207+00	2024-01-01 00:00:02.417207+00	2024-01-01 00:10:32.417207+00	2024-01-01 00:00:02.436726+00	2024-01-03 00:00:02.436726+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\xcee7cd32f002fbd9fc454ee8c3879753	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	server-error	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203530302073746f7265640a782d73657269616c3a350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365727665722d6572726f72222c2273636f7065223a226163632d31222c2273657269616c223a357d
1f537646-7988-83e0-a935-80fb9643c075	7	2024-01-01 00:00:02.463057+00	2024-01-01 00:00:02.463057+00	2024-01-01 00:10:32.463057+00	2024-01-01 00:00:02.470731+00	2024-01-03 00:00:02.470731+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd4bf38cf991d7f89f71a3207729c0764	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	binary	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a360a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\\x000000060405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c
b790a84f-5c4a-868f-8242-8a8b91fce074	8	2024-01-01 00:00:02.502882+00	2024-01-01 00:00:02.502882+00	2024-01-01 00:10:32.502882+00	2024-01-01 00:00:02.538865+00	2024-01-03 00:00:02.538865+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0a1a1b74a62b51a32eec8e093e72679e	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	empty	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a370a7669613a312e31206f6e63656b65790a0a	\\x
7b378bb9-6b20-82b3-8aa5-e94de05c085d	9	2024-01-01 00:00:02.564054+00	2024-01-01 00:00:02.564054+00	2024-01-01 00:10:32.564054+00	2024-01-01 00:00:02.590068+00	2024-01-03 00:00:02.590068+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xc006e0ee699f24445c8dd221a3e4621b	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	no-content	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230342073746f7265640a782d73657269616c3a380a7669613a312e31206f6e63656b65790a0a	\\x
c125ca7b-43c6-84c1-8cfb-813fe062b4d8	10	2024-01-01 00:00:02.602383+00	2024-01-01 00:00:02.602383+00	2024-01-01 00:10:32.602383+00	2024-01-01 00:00:02.621304+00	2024-01-03 00:00:02.621304+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7a45d326f01f86a14d803d2b96c6ec82	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	repeated-headers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e3b207469746c653dc3a90a782d656d7074793a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a2272657065617465642d68656164657273222c2273636f7065223a226163632d31222c2273657269616c223a397d
ed12a203-18a0-8375-b4ab-62110e796045	11	2024-01-01 00:00:02.639402+00	2024-01-01 00:00:02.639402+00	2024-01-01 00:10:32.639402+00	2024-01-01 00:00:02.667421+00	2024-01-03 00:00:02.667421+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe92fc5217a81379cc6f7cc959a1be914	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	trailers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x32203230312073746f7265640a782d73657269616c3a31300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a782d636865636b73756d3a310a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261696c657273222c2273636f7065223a226163632d31222c2273657269616c223a31307d
c8de5694-4fbf-8226-bd30-43f634e1dc13	12	2024-01-01 00:00:02.688692+00	2024-01-01 00:00:02.688692+00	2024-01-01 00:10:32.688692+00	2024-01-01 00:00:02.704858+00	2024-01-03 00:00:02.704858+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x71ca03a4e324d9f38f2b4d47bad5b22a	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	traced	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x33203230312073746f7265642031313131313131313131313131313131313131313131313131313131313131312d666263636639356438346266363131350a782d73657269616c3a31310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261636564222c2273636f7065223a226163632d31222c2273657269616c223a31317d
c9fa99c0-44ab-8692-9215-5916178d7f58	13	2024-01-01 00:00:02.737425+00	2024-01-01 00:00:02.737425+00	2024-01-01 00:10:32.737425+00	2024-01-01 00:00:02.746209+00	2024-01-03 00:00:02.746209+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa194e092cb23dc8f9f2ff09c9bdd5f0e	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	compressed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31320a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a636f6e74656e742d656e636f64696e673a677a69700a0a	\\x1f8b08000000000000ff15cc310e80201044d1ab6ca646b36aa59de7100b4c88858889b015e1ee2ce5bc647e417a041b61b7c2ec5718827b3f8959711a67f68b4a7677d27d4409c150fec51b2ab89406ee871eb011f5ac0d31f0bcf550000000
be231067-70e1-848a-a988-cb1790595043	14	2024-01-01 00:00:02.757076+00	2024-01-01 00:00:02.757076+00	2024-01-01 00:10:32.757076+00	2024-01-01 00:00:02.767426+00	2024-01-03 00:00:02.767426+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa6be04ac22ef174aef652459a2368184	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	query	\\x7ace7dec8720f45fad43537ed9302c2835190f768f5f0f3b58152a00a59df363	v3	/orders	POST	/Orders/	\N	\\x31203230312073746f7265640a782d73657269616c3a31330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227175657279222c2273636f7065223a226163632d31222c2273657269616c223a31337d
f8912922-df75-8b06-828d-a91a193c9969	15	2024-01-01 00:00:02.775394+00	2024-01-01 00:00:02.775394+00	2024-01-01 00:10:32.775394+00	2024-01-01 00:00:02.787548+00	2024-01-03 00:00:02.787548+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb12ef9f4f5bc18f00bb4544bca9bc1b8	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	form	\\x62bd0ba298025d96d708e4c269a72bae210284173a86c99253663e6f6e2f168c	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31347d
eae8e5eb-1e45-822c-b5e1-75ed797e9a7a	16	2024-01-01 00:00:02.799905+00	2024-01-01 00:00:02.799905+00	2024-01-01 00:10:32.799905+00	2024-01-01 00:00:02.808561+00	2024-01-03 00:00:02.808561+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfc252e49fc6935e350757a5735544ec8	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	multipart	\\x012678edc07b36257ba48e02aeed7bc8b790088938bdd4c70dd4066ef3bda3fc	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d756c746970617274222c2273636f7065223a226163632d31222c2273657269616c223a31357d
46224a5f-0c54-8453-a9a3-bee8b2d0f368	17	2024-01-01 00:00:02.816668+00	2024-01-01 00:00:02.816668+00	2024-01-01 00:10:32.816668+00	2024-01-01 00:00:02.823546+00	2024-01-03 00:00:02.823546+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3cdaa0efad4502056157e117eb828408	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	invalid-json	\\x05da7e92657eb028416645871eeb5cd561f8152470f25fe48a050d410331bef9	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31360a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22696e76616c69642d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31367d
4c5865a2-75f2-80b1-9b34-f4e9b1b086ef	18	2024-01-01 00:00:02.831395+00	2024-01-01 00:00:02.831395+00	2024-01-01 00:10:32.831395+00	2024-01-01 00:00:02.855335+00	2024-01-03 00:00:02.855335+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa5ea5140dc67450fa595b136d3856b94	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	method-override	\\xaa1df34906573f03e333b735da955a83134a230a52d251b8d8b60f76be428c8a	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d6574686f642d6f76657272696465222c2273636f7065223a226163632d31222c2273657269616c223a31377d
d0156199-2a5d-86a6-ac98-6a2d01eaeb54	19	2024-01-01 00:00:02.864816+00	2024-01-01 00:00:02.864816+00	2024-01-01 00:10:32.864816+00	2024-01-01 00:00:02.884376+00	2024-01-03 00:00:02.884376+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x87379120e7003e73983f24b5a0ed3d82	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	recipe-json	\\x9a5bbe1876a6ebb117027ee5c862ad02398d30be7151f1315ccb82ea3ba64d91	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31387d
243bcd39-0784-8cde-89ed-89016dc2fc12	20	2024-01-01 00:00:02.89141+00	2024-01-01 00:00:02.89141+00	2024-01-01 00:10:32.89141+00	2024-01-01 00:00:02.912757+00	2024-01-03 00:00:02.912757+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x98a955826b391e4812788eacf4ad694a	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	recipe-form	\\xd6a1f806fa6b21c0ee521af09bef97f42f8304b3dfda6cafff4ba0bd66bec2d8	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31397d
c96f6806-a1ed-8385-bfa3-5001610efd44	21	2024-01-01 00:00:02.926048+00	2024-01-01 00:00:02.926048+00	2024-01-01 00:10:32.926048+00	2024-01-01 00:00:02.934149+00	2024-01-03 00:00:02.934149+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xae217ff2554789b21070e0d8181b1115	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	quoted,"key"	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a225c2271756f7465642c5c5c5c226b65795c5c5c225c22222c2273636f7065223a226163632d31222c2273657269616c223a32307d
6b35e308-75f2-86fd-8d9d-ed42ed651859	22	2024-01-01 00:00:02.942137+00	2024-01-01 00:00:02.942137+00	2024-01-01 00:10:32.942137+00	2024-01-01 00:00:02.949184+00	2024-01-03 00:00:02.949184+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xad2355bad83abbe8ffd33af478f2fdff	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0c09500be867825779fc3ef8b4d0ceca34b07c7bb66d1948ee7c3452b0dc5721	v3	/composite	POST	/composite	\N	\\x31203230312073746f7265640a782d73657269616c3a32310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6d706f73697465222c2273636f7065223a226163632d31222c2273657269616c223a32317d
86f89f70-fcad-89c7-8569-d0c5c87ea4a5	23	2024-01-01 00:00:02.967577+00	2024-01-01 00:00:02.967577+00	2024-01-01 00:10:32.967577+00	2024-01-01 00:00:02.974106+00	2024-01-03 00:00:02.974106+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe8550f2a484e41e945bb69d26924cda4	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x264a9a46b3fbd0766f35067f1a23441e8d01dd750c31a7f38e3546a018edcd44	v3-no-payload	/webhook	POST	/Webhook/	\N	\\x31203230312073746f7265640a782d73657269616c3a32320a7669613a312e31206f6e63656b65790a6f6e63656b65792d726571756573742d6469676573743a343039393363363339666662356631336130613265663563393363393635663130623430356632623837613337393237323338316461326462633135386466610a0a	\\x
1497765b-864d-8055-a793-06c64d2049c4	24	2024-01-01 00:00:02.985938+00	2024-01-01 00:00:02.985938+00	2024-01-01 00:10:32.985938+00	2024-01-01 00:00:02.99892+00	2024-01-03 00:00:02.99892+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xaa7dc15028d82695e6cc5012afcfd514	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22617574686f72697a6174696f6e222c2273636f7065223a22222c2273657269616c223a32337d
405cdef4-54e9-8d74-84fb-b72b36f835b0	25	2024-01-01 00:00:03.002006+00	2024-01-01 00:00:03.002006+00	2024-01-01 00:10:33.002006+00	2024-01-01 00:00:03.026962+00	2024-01-03 00:00:03.026962+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x828fd9ca82f2aa00ea5dc2575b242689	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6f6b6965222c2273636f7065223a22222c2273657269616c223a32347d
1e16e6de-b62a-8a06-ae5f-f6f639a41c1f	26	2024-01-01 00:00:03.039597+00	2024-01-01 00:00:03.039597+00	2024-01-01 00:10:33.039597+00	2024-01-01 00:00:03.048886+00	2024-01-03 00:00:03.048886+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x52fc33f6f8ec962effb272d8e4fda18c	\\x32d3ac56c7e9183bf18390c8e94ccc38	default	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365637265742d686561646572222c2273636f7065223a22222c2273657269616c223a32357d
4412d929-ec7e-83b1-ba8b-335d6dc5a46a	27	2024-01-01 00:00:03.950617+00	2024-01-01 00:00:03.950617+00	2273-11-01 00:00:03.950617+00	\N	\N	630000000	172800000000	2592000000000	\N	0	\N	f	processing	\\x0708c90ebd6dd269acab0d5fe43b7c64	\\x61636365707465642c20717565756564	encrypted	header:X-Account-Id	acc-1	queued	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12759673f8cbe342cef609c6cf862a7ffaf85deefb266f1757f1bc6006724e883295ab6ee49d641c4f1e25be8afd3d5a321ba911c17588fe3c7a4eec7663676319d7dbe40da9adb06fe842a16bc3786cac29d44	/orders	POST	/orders	\N	\N	\N
d7a8aff7-554f-8854-8458-0939cdff4f0a	28	2024-01-01 00:00:03.971949+00	2024-01-01 00:00:03.971949+00	2024-01-01 00:10:33.971949+00	2024-01-01 00:00:03.987431+00	2024-01-03 00:00:03.987431+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\xfc3bbd4cc4750f22283fad3d45cc341f	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	failed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127095ed3505fb1f19544f53436ffac0cf1343509ac19f3532761cb58e3edfa938184b50677639861f6cfa3313d83e91f7ab7323cfa5a44d986f3621aa13cd0aa96b9b4562f786800b1ee53d29da60abf65c30b	/orders	POST	/orders	\N	\\x3420343239207365616c65640a0a	\\x01e5299fea6bf8c127189a3c7e7030aa4f1a5d9058b4b1bc06a55b057e8b787ae6e9bc762fbf71dde0d01dda5a43770dcb5153d9b0cae2059caf6c174b8b8eb794798ceabb1095bc445384603ba501dd63401f4a14a845f074b78f6565f1d4bd2bfe34f87ef9a73b6e9eab7612dd4e2baf3297cce6a1eb23bc572402ed9c61d61fee5241b82a4b0e048bc0c89c1c6b6ea496b0ebd54099371c80ddb88cf2df71a9ec2713a650dfef98d4da0d2a211cbbc25b66703ad6c0621eded0f43c4dfe7bda
08bc744a-fff2-8102-b2eb-d951f7f32170	29	2024-01-01 00:00:03.998083+00	2024-01-01 00:00:03.998083+00	2024-01-01 00:10:33.998083+00	2024-01-01 00:00:04.021553+00	2024-01-31 00:00:04.021553+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\xb668b4c38e17b75f922001ba3fee360c	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	unknown	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127698a80875849c1d162b7cf95bee56e9de100674c3c9f81582d7dca02fc52858a8f8169c0f1acd151f734548d6016c013a481d07aace9e0f7371eedebbb6c9342fe4d31505b1c4309ac73c7aec66bc7a702ce	/orders	POST	/orders	upstream status 502	\N	\N
b5dfabd4-f905-80e4-b7a9-13f42f66c015	30	2024-01-01 00:00:04.028673+00	2024-01-01 00:00:04.028673+00	2024-01-01 00:10:34.028673+00	2024-01-01 00:00:04.033007+00	2024-01-03 00:00:04.033007+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xab3ccf9c04c6c8e852e64dbda46c7399	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	too-large	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1279246bc60b2619358c3d6558ebb2d2309403be84a1ce4e1b3ea8968bfa37f47022ab2463a3428cfa0e416598b693d4421036fcf33350ef7e02e217aa1875b3a3d1498b2b05f662baf09e0d9d5c4ee973b5508	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12701030a6f3dde7569894bfb3ad9e108a395d2061b076c89154d755cb04593a1c512311171c826e35f34657583449c6fecb37bb4e163c7ca3bd0c6d734d25ca97e7ae00c5ef781a62b0eb706a7b43c2e9f970fc384a57e8b3c5d9c20dd95a3e7f670b82a126b01b76a577b5f25f4877df2ac91190f39920da1c2428a5d8b3253d88cb8832ec6c44f427da96f
91f47bf5-760b-8759-9bab-ea2f10b0fa9e	31	2024-01-01 00:00:04.037905+00	2024-01-01 00:00:04.037905+00	2024-01-01 00:10:34.037905+00	2024-01-01 00:00:04.051141+00	2024-01-03 00:00:04.051141+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4b9f42e267150780dd31ae5cd544b3d2	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f4a660c479997407f8731a01e07f244dec15be98194bc7389ca3147e1d55bd6f3125706f728e17e8b25357908f1d2ec9b80e08e48af71eaf703bc2f80428496bc290481f916f13bb75841ddd2f69024c9594	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12711ba8edf37934035e662d4938b492a92750c504889d2c450e528026a40543fd82b2258d5e63d37a32a8cd4103cececbdf0b2164e8a2c5796dd1169c5d5f42802ee3d68e3442ebac25d489268855fe93993a59b7130330839b7777b4fecf06a3c60070b0bd327d63e88af2516073124dc03a18592555b77942b2c2126ef22e794e5db60452ae8cfa2b0f3e9004cbdeb669824ccc6d56bbc151bd27ba4274e9598cc16c0c16c786427fadfdd262e7fce17cae6d84f8fd5
066acb87-45f3-80a6-b98f-27897e57e08a	32	2024-01-01 00:00:04.063647+00	2024-01-01 00:00:04.063647+00	2024-01-01 00:10:34.063647+00	2024-01-01 00:00:04.086753+00	2024-01-03 00:00:04.086753+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\xe806638c16f8cecdcd9291447dbb1ab5	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	server-error	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12727f82c16ffd4c5bb377d6e4f417284dce2a3764a129b7211a8828a67f7b358cea7d41f8678340b5bb37ba630aa9a711259016e6ac0b37613444bfe5d024f01559ef96ffa59824aeebc1f8d51ff5d0b2f3915	/orders	POST	/orders	\N	\\x3420353030207365616c65640a0a	\\x01e5299fea6bf8c127ce31509b36edd133bb146593c79add4ebf4f1824813c228864026d88311770a1deb10cb63e87f1059fbfd0bddf59a5cb7607345f92482a419abd690b8fe21c676c8ca7335de406d20d8564566d8afc06913b90a020745770f39028c15b30a155a01fca1011b9c02e67dbffb769526be39131835334643545e283138428648dd5357724932e88b8ae51b9c1721953baf4ee6bf81de464cc1791c6cbd969fddaf812f0d0a9728585933b2d8c0c24ec15482a094742ed784584ec8bfb7d03aa
9e455e45-c860-8e44-86a5-b0c27a15a3ad	33	2024-01-01 00:00:04.101388+00	2024-01-01 00:00:04.101388+00	2024-01-01 00:10:34.101388+00	2024-01-01 00:00:04.116682+00	2024-01-03 00:00:04.116682+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8bb1dc0a589aa7b4e6a614d9c2480c34	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	binary	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1275015d1d3c7752d0500b05a973c010b44af24a50b5ccd1a8948fd308e35a3773e5d837a97bd113e261d1a9922a2ecb26854d81ddb836d3f142deb0e573c5e02f0479f7fb517f0cb147da30159c596fc8133ce	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127a1ff8479eb3db567a580f926e9a69b87493e7946f925c41ef3551cb66582b95c08d60759d47446b0b7f6b9d8ede279abf89b911d664a41c301b6f70f100b7a1ca5649113d32a806130e0bfdbe30010c654ed3adea7dd59d199c04e964b6cad6b2b333f73888e768b2c91de1e04df73339a39c0963701886a85a57f850555da5515da37a8e823c0ecf4d0f72472c87fb447647207e1a84fd19edba020a3a2269cb3d626609fa15ad76dd228a517f494abc7dae4b1f97ae3011b6cc17e914333cddc4aa09e17ab33f9bcf7a3463806dfcf96e3fcc1e4a8cf625cf8028e781e3ae9c2ac2d7c1202abf641a50ef9c5ceaf9c306d5c4f07ce1248fcd4290bd26807aba4e16acb738720ceb30381ae15d19446d8014d069588fd253e45daaae56f329b6b727432d9caab2e06f2b293c126d98c440d1f5a56a76390011163397d355de17455dd80a530d1d7d432cbd14de218a64e65b2a6fde7fec97e0846e670bdc0e606ed46d70c2cbff5cd47616e2150c51d0781c27e08561b9a5f39a6ed5621f007cfd46ddcc6b152f75e802dea1018e880aba4b5dcb8dd051fc82509dbbcd3c56eb0e118a2d81c630e27eb0a764ebc1e1cce0b53
de9d186b-a74c-8e9a-87c1-0c1f7be30259	34	2024-01-01 00:00:04.12631+00	2024-01-01 00:00:04.12631+00	2024-01-01 00:10:34.12631+00	2024-01-01 00:00:04.139473+00	2024-01-03 00:00:04.139473+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7dbf2f0b60ea708ee95f066c9262c0a2	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	empty	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c4876359e7f0ce447850e2f22c23d100c89a47db3a795e39600cad7b2c77bf066241055a563fe1183a78f46e0fab55495fe76b7c6cae7eed5485470d95b4515eba80116b62ac03f7c0db93b314544e17ed22	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12713e93fbe40ad6f8f8213d24574e3beabcf24ed6b317499b0350b648728d8ae2391fa88f35cda22eeaab10778fbdf15831d0291e623b61ec519ccf8e01fb9ecbcbdecbf8d3af539cf9365e3d06c645563029c1e7f9afc6f264925d1ed84a5b14cbd
c67ce43d-117e-8c70-8844-db15a81e76c0	35	2024-01-01 00:00:04.159296+00	2024-01-01 00:00:04.159296+00	2024-01-01 00:10:34.159296+00	2024-01-01 00:00:04.174992+00	2024-01-03 00:00:04.174992+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\x163fadff43c2fa81322a0e3f832b0f9d	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	no-content	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12753ab5e6f2410e1e35be7dcc440d1ecb8009b74760c75580bd9465f7556619d36b56265645efc05c32c61d883e6da3d960361a595345c4bd6ba958800ed92d773420871b87af20b1b8170882e5868ca6c61ca	/orders	POST	/orders	\N	\\x3420323034207365616c65640a0a	\\x01e5299fea6bf8c127bee6b3e898e573dcb76f091131eecc738292fa2c040fbc0772247923eb368dc9d80128102a2dc9f9f19d2fab73a3dd84fdf6d6cd90ca5096b33900ccb3ed95c8f1fa44f245f36ef4408f997fe523717f5f2421ddb65e3adb0efdc0c2d76ee934f2
568526bd-7da4-877d-8881-183b3ebe276d	36	2024-01-01 00:00:04.180294+00	2024-01-01 00:00:04.180294+00	2024-01-01 00:10:34.180294+00	2024-01-01 00:00:04.206294+00	2024-01-03 00:00:04.206294+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xec537e60dba7275d8c327f1a5cbcd452	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	repeated-headers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127b629643c1cfa87a3726f5da3c3355e9bf0825737962b1c2d04a6ed1ae5a1f32c38618fc40a89dc6b4f17fadf82313c860613169cde923423c2205f5cd60af5f4064b6e604fc08d990597a5fd78f11c3eb6fc	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1277bcd1e0a677711bf2d74b244f3b5cb554ad361b291b1a879952b70727147f76ebfc46f286e79500fd53b388dcb2d40002d39567bd5d53d3d3b11f9d17140f19412d4b0caae5db65fb4c2bd0caa3ebacf64ec148388dc12f04538f20304f8d6472560bfd778196935de3879c9fe6013d7909be5c22c44df679cfa84a0c236a9a09c4ca231605f0e754b0a9a1f3c51e1d26dda12b0220ab53250b917790eeb5319064e20cafb910f77c72f29e9b4a16e76f02410972e5fe77bfd4d1f9efa2191db0f0edb3edc0d9cd0383332e5a9354df6b5095211f910b47708db5e072519e9835d4c5cb7e4a81bab5e
325c14f7-1f12-84d6-aa0b-d6e7631dad04	37	2024-01-01 00:00:04.214808+00	2024-01-01 00:00:04.214808+00	2024-01-01 00:10:34.214808+00	2024-01-01 00:00:04.23003+00	2024-01-03 00:00:04.23003+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xbb9bc05672b209b5c607e00467e0c3d7	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	trailers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e931c524cb4294aa8ba5b04138373ceab675a7ec8ea63a7765148384f76b290bb8c5acb80875575e3542cf1a966cc42ab3cf6fd40f50036a48d3c4e80ac419a920754604cdfcd6976298dd7fdace3fec3bd4	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1273745f8760032af86eec53e74539abcc98827e0f3555e0df1957e8b84349c7b9868530b709cbc09b02ce1601dd54f3dda8d7aa1a12e5307b694764cadc369ac2d57d9b3bb96b66ae7900548b5b6623f400d123ea8a98dc1b087474439ec0104d544eb9128c6678bc6de8ed48f572aa36594efa5957141a240d45510bf870c91a255b3a032a04138486c4a9e4bc0ba6ad4e37fe67d1f88316f344f9655a56e79e574a459b68f4577f40077bafa5c98e2160eacf988014388e13429e0f8369ba244a801e99d3248e0d256b0
3778ec08-95cc-8c2f-99bb-91a2246cfbd1	38	2024-01-01 00:00:04.269462+00	2024-01-01 00:00:04.269462+00	2024-01-01 00:10:34.269462+00	2024-01-01 00:00:04.297775+00	2024-01-03 00:00:04.297775+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe837ea5e7fdf661c511e4bddfe1cd803	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	traced	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127eb45b80d809a7be3958be14307d8d39c69176780751781e5c0a528ca07f54380e710ccf35632432375a5245a2c7c68ec4b447acba97c8bed80274905421cdd6dce661297e1bc98abc6b9c6a2c913e03d74b9	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12729638c5b62246fe07737d28b149b9799745dd36dc01abcbf3d4d148f4586ea9bc0317c824039a204a1069f8d1386ab18890a28e7b555d974b95c49b1a61e090211ae4e5d6e6e60bd1d46bf1f62657c6dc2bf4f3880aed862f5d3ce06e52f66233335146b7c8d5dc2281d9713072cc1bb877035a3fb36b9a80fc1a93d185e697de4c0bd93111ad2b6cb0398ad824f2e300a19c0c9e57ada465c28df8154b78820d1cef92d9a5ec08fdff573b7a39a789bd61e26b616d9aea987d7e76f71f711e30f1b7b2d025d32ba637374a5549d0c558c9ca8e6cdb6c350e2f9f782bbf58c833f0e570eaf2227ef761123774c
80e756c7-3495-896a-9253-d663b76e64c4	39	2024-01-01 00:00:04.348415+00	2024-01-01 00:00:04.348415+00	2024-01-01 00:10:34.348415+00	2024-01-01 00:00:04.374239+00	2024-01-03 00:00:04.374239+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xaf514fd3bd539d588426203deeb49ff5	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	compressed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127b86429eea6169b2872722d43078fb877bed81792f4902ef28b2d74890a8183516740847f3f31ccaa56b2a9725bb9f96a3d282fb65c92bede0204ae8072a8ed17cc2c4fb62b182e24d4231d5424513548ffa9	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1270bf7766afa173aea738dcb59838b6c94f294dfa5ecaeeff09c61576837fcae6718101f8e9c5ab5998f2a90968826f30a6078c003b24427786ff7fc2f21022794c96fa66b0d1fa72bceb0208c8b5b0aa192113ad397501c4af0d812a3069e483b60500456a3a07f351621306b8c41afd4627ccf0d0e3203385ab318d140e5dd70830a6c42c677ce97e5d39a4823a5d7f35d2ccadbf67d900bed1b871d8a2d3af2865b256f79a32659534d649891d3f7f571f38bff02d8637d464526d0fdc19b96def99ec25fac312d7f257b19c4c00e0742dcf253a0f911046cffd691e3f36b9e68e833ca6291bcfbe8adc900f5b7a289fa93f964a61766f6a1969ed3accb
4b941da2-52be-80e9-a0ce-6d1758317ba1	40	2024-01-01 00:00:04.395858+00	2024-01-01 00:00:04.395858+00	2024-01-01 00:10:34.395858+00	2024-01-01 00:00:04.443549+00	2024-01-03 00:00:04.443549+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xec8f267c844cf206d54751dddc0cedf1	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	query	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12711ff838f11215d9f645a45d2a84d9ab397c96cc6a4ee89c1e8f8172349fbb7fc89c213d3ecd5c978c55fe7e809cefd33740579061c07081e94777c934d4fb766ca3951a0c91d31695510ee44d790be04bc7d	/orders	POST	/Orders/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127370943190b8f553d15d4b8c6f4e69cc92a929872d2f4104603a3d6b84c85bf31b5185ee65949097cd7aecad16657629183ad4998286cb46bf2475d3955c1c8833a94d61bcf5fc843d840a0f400dc7dc07e72841a528611c9001ca4ca8cd74a0a3e21868282db04451127359613ff14d93872121b1ac26a117a7cd39d2ea12ce11eb2aa3e83d295456bc5dff567dddf88471fb760c47f6b331bef894bcd4a02eb908bddd78772f0c4154388242e5416591bf468d802ea88ed2c
c711e0af-ba27-8cfb-a477-dc06dad4b287	41	2024-01-01 00:00:04.472245+00	2024-01-01 00:00:04.472245+00	2024-01-01 00:10:34.472245+00	2024-01-01 00:00:04.481623+00	2024-01-03 00:00:04.481623+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8b62be9188c9cf25450ec5f74af66847	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f1935d11e6432824175786c857ecb9293d806fa891adb423a7aa4857571ac633a7a1e2368c9b90ff9117e73545a651f6dc2cad5371a7118ed4ae759f76fd7e1cf085aa4c4c1be9b19d1402c78607f0e5d3d5	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127feaa1f22f171d03ce96108ad5856418f91524d5a405e1e8f3b6c460c572a6f5599b8d922cf472664582de76087a27528e7b447bc42435e189aed7a892ba9f4fc8d7927d2ed7159a1824c0b9180aeaf85a1dd75ca0a9dd48ce47f0a905acaca1827c817797a658955caf9e7b0026f108a4aa0353cbf8a5793a8c61596de3e8ac4c15b6d03c459a78173000ff41a9610208d63d04e7e84f700a4be05b1350545b103cd4f8ab4a0fc6364f3b7b04ac87061dfed7042202e7d27
8812a293-f421-8c65-99d3-1ad05b848c0f	42	2024-01-01 00:00:04.495068+00	2024-01-01 00:00:04.495068+00	2024-01-01 00:10:34.495068+00	2024-01-01 00:00:04.517257+00	2024-01-03 00:00:04.517257+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x018031e3ad5914263f26760185f80e63	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	multipart	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e7d693fb715b337397c88d93d6e3a49e552686236869fd71a20d3563882f8c9cd3969c088b8d752e0ba99f03bf5dac680a05a758e032758e5cf27ec66ff318f4b6a998ec7c686efbeeb6e2c588cbdbeb687e	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278061bd740adf4ea4b29549c232fcd1de9d5d747fc4b4b1fb7251a031f5c460c6173742d036fa63dcec92b927d07733cd1b7684bcb9a2d836635c4221e87aecb786f4e25f2e11ab862cd541c739a595c1ab2d975f95cd971ad5bef154adb2732b44af889dfee6a775a0e51444cd410dd24af060f27a78165db199ff639e77e49fee5c0c1faec566ac27e8869974f93fed1345ec841de13bfe3af85c8cfc0686aee1d5c1e6e13f816cf8623b7ffa1b2b5189e2dd00c163b6f74faaf78d03
1e2aec87-9564-850a-904d-fb4cf91da49a	43	2024-01-01 00:00:04.522863+00	2024-01-01 00:00:04.522863+00	2024-01-01 00:10:34.522863+00	2024-01-01 00:00:04.533915+00	2024-01-03 00:00:04.533915+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9c2bdbbf3348d9e7d98a1f8d945be08c	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	invalid-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1272a17088b1c74a0f61ff2587aeba4c1856a12aa183cebcae5bed9da6eb37392d818323d5175a460d3f755006d205149f7e83a0ec7b3c768e5c7762443e00256f85e3a86202e5812711185ac92439956914604	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127cb2bd35940f243cb8d23b5a4986c6e2bc3213a306df3d9d4059ef228df700c272209e20bee983ee76e087cf6387b9b7042f4cf08d84fefcbb88465a4578dedc7dfa3e1e93a34b362e5da1c9457dd8d342b5bdd5aefed1d01e3a8c42f46a5b5953d4aa4a14df10278ef991d274bd6af6ecfe43e716a963930961ece1e015f9fc8c1dd6ecc8a4cc042626f7c2f937194d70c09a6fca4250d4d03991d46003e4d0c0118f6653e962d599a590c0ad2e3491f26708a8202a7b97a6fa15d34efb207df
12756b0c-5286-8590-bfd8-07be15e565ac	44	2024-01-01 00:00:04.537338+00	2024-01-01 00:00:04.537338+00	2024-01-01 00:10:34.537338+00	2024-01-01 00:00:04.541778+00	2024-01-03 00:00:04.541778+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xeda0834588741540a9fb552d5e4f0e10	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	method-override	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127722d38c5addc20175ec175add59ffc255af73c07ebea25ef2a2acd71790062b3874e03dee5825478c21abfada6e4067ae755a6bd52bd3a5eb3ff0f571c59c3751b9cfbbb5c42abd605b36d5e56d38b436be1	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d9b79c536286f18ed2fd9285e09a8b4c26f6c6426cca018e51c63da2cac61408d7c616c84f36ef8ff851c2effeeff575587c1d9f792d969f0038abadbedb9d1a03f09b0df23377f0d9ab4334b5e6e5af1fe313b6e78708dc1ccbe84167a361f0f622f473c10fa527ddd81e5764ca5c7a14ed5e72a38e9dcefe5e322770a09dd350b8fcc6879b10a564d168dae73b7939759807f23087c25882355fa714e60b7000c2769f4b9316df3b8fc1f7038d07b788247d1f47990c259b27468e79b5a59970e275
8c7bd95f-97eb-89de-a3ca-8b1c8eec7c6c	45	2024-01-01 00:00:04.546732+00	2024-01-01 00:00:04.546732+00	2024-01-01 00:10:34.546732+00	2024-01-01 00:00:04.552651+00	2024-01-03 00:00:04.552651+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x777cfc46f647ccf2c28c8d6c7894a8df	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	recipe-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12780032b68cf0e5d8b114dae2cf82b8776bc321eb5abaacae75273ac0aedceea909222dfbd64fa3d3fefa1270ca2dbd82e95ac36daaac3f6105fc8d5f4cc10f7e3db402606c65036326c4a64bb692b2c77509454a6b0ac4b525808f637aeb90e8baa6b57c8739cf2c62290e2ee4b6343ea705c48c1cd97de6957fe458eade25fe2231a2a9980599a117e07155ae1	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12760260b1c5199da88e722907e47ab8a007003b5a17c157139688df13041ec4f04bb7109a15ed5ec46cd1e78f7596df840b136dbe65cfba5c2dcf7863afb71c7c8c99081ae7a046869fa1eec4b658a940e41266c87e1faf4f1cced8a002034a732603b2ba4b9218d4632f5223189ba5522d8da6bda2af9ab69ec26008a210424141d17a003e027410d13166feaac497c83641c28074d20f3120a5f2fba5e2c8fa36950a88851b33668bc9f28055e30273c8732e525bd2cde87524622126d3226
b74ea7e3-5462-8f58-a4f8-c7db1ee843a2	46	2024-01-01 00:00:04.575888+00	2024-01-01 00:00:04.575888+00	2024-01-01 00:10:34.575888+00	2024-01-01 00:00:04.603547+00	2024-01-03 00:00:04.603547+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3ac1fb107d157925a854f85c8aaee80c	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	recipe-form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12776227c7e2856787845f36c3179e4a81839e118a23616236a1461910cf228e098c7f1ebd3aa54d0463130ebdaca7eeab9b8e2f055356606ab430285f80e0d53afd2f8206b30e0de9af4193fbb7a055519a139683024141eef7e8330a7408c65d320a6ca3c557a7d5578367eb5a12fee09d9b19742b522875fe4320691c5a6c49121de0831de36b3b4f7bde23818	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f026cf199bbc238779e579f458bc884f3dd2094c547465353d888d78db457e1108b4bd2038719697b1c03bf7b02fd1c71a4b16e1e22aed9f6ee7b4d69641e09fb3bc452c17d86cb49bb53cd453c8959bea851db963a57aebd0e9943db147c3dcfe3bf83556b10fd66d787d39b2ef9255507b940661e97aa715b7ad0434fdece88d4833f99e76c2eef4d0d6b5e150505f93c420f8744480dc3403398555cbce1474c321168ec1d6e654e966e1a71fba2c1773232a150fa9edc936c9976673a8
84c9bbbf-51bf-81dd-b7d7-0d967010b77e	47	2024-01-01 00:00:04.611053+00	2024-01-01 00:00:04.611053+00	2024-01-01 00:10:34.611053+00	2024-01-01 00:00:04.632054+00	2024-01-03 00:00:04.632054+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc07d3b2f57b69eb08640eaccf3efbffb	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	quoted,"key"	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1278a78919f82f7609253ea28ca0cfec025c78cf70e51a97be423ad61d3f18956a0ed4eb577fc20b26cc84fa023853debd97b8445f475439f06fd98267e45095db3cc001b7a16b98ea04be63df058c1edf0524e	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127dbb3ca4a57a818b312019290a87479d6e800235f6443672a9a8d59d1cb76b23e8c5e55be7dae116c97653160ff794c5ef0e7ee255c7dc6756104b8943a66bad4c360fa5a4690fb723c147c3568e08eb19c907d63c30f859e9c77768a0c07695ee4c797443d79f21c40c6940ce52c0f4ed6699290afadb0ce6fb79a940532b2b41ddc1c4827139ad64f3756eff4fb65b33e52f5efeba5a0c58fc66896466dd89c830819bf23110e8ee2a745001c38021dc1ba47114dfd3f2a3aa35cb6f03771a79d3a065691eb9d8d97c3
3f469ca2-9e0f-8f2a-9593-cdac1b6ef8fb	48	2024-01-01 00:00:04.654476+00	2024-01-01 00:00:04.654476+00	2024-01-01 00:10:34.654476+00	2024-01-01 00:00:04.675574+00	2024-01-03 00:00:04.675574+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfcbf6ddab0abbe7b54401d850d3a31f0	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1272288338f9405c60b6632ed42c62306256f2c66056dfc1ef369954d5f15c5814d2cb05aa25d9f204adf902ec1659e2259d9c1a60ce49b121561150a11b918d97cf2f134ba37a520a9751b4c62cbeeedd90f7e	/composite	POST	/composite	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1276d602dcb964d48ec4d1f85fdbde556d78a17f01720c02af4d86390cb2c17d9ec1ac31763ebc16e35ba6fb7e5de1c79ae6c17ff1a7b6a361ec8c504cacfb406ce46a611ebada221b140a761ce6097a2961325ebb7ab4965d0ab847e063fb7aab4371ae3950ca8314c7528538bd6b251a79c2259e3a9fb28237d93a7182663f842e5f0f46970de2a65c50724a55e6ef4dc8921d45cb2a2d6f5a6dda1d6155f9c8fa234b788487482a6d66415f141af075ac983c3c4966afdb4650549386f
bb706bca-c217-81fe-b6be-78ded006a023	49	2024-01-01 00:00:04.728643+00	2024-01-01 00:00:04.728643+00	2024-01-01 00:10:34.728643+00	2024-01-01 00:00:04.781947+00	2024-01-03 00:00:04.781947+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf3a9854ea8d1ac91f1a1b23870b3d6b8	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12795c76cdcfb010e191b6abf3cecc3e3cc347ce01eb52fd2abeb7b3e950b81086af82b050baf02835c116633599f7354d762df28c0f3621f1a63fee6e361450857db2dc344ec7fddc067b3b1ac821c647ce9bff50cb180b9eb1c08a9b734	/webhook	POST	/Webhook/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127156c2ffffee88b47b19943115820b4f4663d032f8527b848711de55bce140b4ef034fe4032b9eee8433d1f3587d592d44a4d54376abe90283d907d9369463b3983dcd9e731bb55e8eec0b989aee8a088bb88866958f4e1bdb845511a6fdab860a9b9f19bccdb43332bc3d2b8af92729b322ce731acbe0bed58089f28c35924774a06d52857f927278235d3bf204bc08fc0008a79f8e5feb794a876e80d1187d6b99a8b42e72bb78fe4576b92c6540a535fdacb88c6b355df0726
0a5d143a-02a9-8b5b-88cd-161f531775b4	50	2024-01-01 00:00:04.804913+00	2024-01-01 00:00:04.804913+00	2024-01-01 00:10:34.804913+00	2024-01-01 00:00:04.83795+00	2024-01-03 00:00:04.83795+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xcc3e8f7ac1a06913e39a6ac41a84b740	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12791793c6b675a4987ca663e0b112197ccbb625848c9e443c0b83f2bf10f21c49d7ef4930f2086489ecc3739936bf5e31c52e6774d0174837a624b9fb0fc13484954b04bc54fd430c3b0addef4a0d51eee3baa	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1271e839de7d5b80703aa98ab1f7af75e1d5aa1d0cbff13f312f275e7d9e7ffae05da2f4bed3ea669b887c4c372eb26f76638f18551d1680da12d90756dd5952a98607bc9d5421af9d98c815e3f2a4da5fbc32b9ae452765bf16f4ee8371caad3d371c8eab86da3241f6cb43046320108f45d223d22370d41e972566f60c09c7364d18a4605056489926a8853a949ff04ed49b48597ea4ee4805b61c0ccd7d45e8c6579b20294ed9639ecea5309753605b62b1d5d46b8a388f8e3a9d4ec
a36eaf54-85af-89c4-b623-19b9d21ff4fe	51	2024-01-01 00:00:04.853206+00	2024-01-01 00:00:04.853206+00	2024-01-01 00:10:34.853206+00	2024-01-01 00:00:04.879079+00	2024-01-03 00:00:04.879079+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd628afc7b763c60bade982d706122460	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1274dd85cb94f24610a18d5c36637b3e82155f84bb21401238c6ee677d28c14f27e3a6b6de26eb50dd7c6ac6487b3060e51cc551f4629315fb19622b99d5a98dfebe54fcf7f053c53f47ee5e3343b86e931e6cf	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d91b2d68773c2c4bc05bc5411d9ed0de3db2b3f843008549abcf638cfe3be5345839a4399415ad966a51620ca2681f9e0264827b670758bf3c9243d1d20f53e4ab58f8b8e83d188af0586767cf8610b91e72bd2d76ebb9fb0a81ea0cf5b17c3643d49f2b17d5ae4f536ca8a1aee5b1fb5c43094293a0f858bf402c97c284094554d173ada99854c84f57a0f979b29e3c9d4d92233fb94ae3948b6dbe2ac0ef0de1ceb1d97b35e0983d9ceb81d36f03e80e1b1b4ef0
516e798e-ce91-84bd-a2d9-f01973999c79	52	2024-01-01 00:00:04.910618+00	2024-01-01 00:00:04.910618+00	2024-01-01 00:10:34.910618+00	2024-01-01 00:00:04.929727+00	2024-01-03 00:00:04.929727+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfcf95f2278a9dcf67c299d011d1c1261	\\x026418e7f01aea2263d70622c3f7e33a	encrypted	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d9b982af1253c696c190bf7d2f6c51150419d9da9bd371605c3fa5e653622a7d40d34817f58506f8e69862884f7d3c518a9366d0ff932fd7e1be389d63618704938803237ec833b934f1525bd3f95f387a77	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1270fb56f644f61f67e920eb3a872643ec31d1e10b8bf1f58e0d5ca59be212ebec58670adf8943a2ccc44f22fd92ce6e3a5410ea8fd2f766bd5215f3a8a2f4d18d0310ab7696cf0af6c37683bfd260acce1ee529f5cbb7449888a2d1c0cffa8df7dacfead76159c3d8901a817ba375eda68ff9d173504aa85f4efe42b260b93ab74f4d542879ecad8e40fb44b32e5cd86f7a0f7f6a20f0d93407531cb03b8a3470c3b97be90ca5a09fd0d0ca59ca07d70909b560b0a4edf8017beb9fb9c
697a878d-893a-82b0-8c69-30d7e267bef7	53	2024-01-01 00:00:05.022704+00	2024-01-01 00:00:05.022704+00	2024-01-01 00:00:05.022704+00	2024-01-01 00:00:05.02553+00	2024-01-03 00:00:05.02553+00	0	172800000000	2592000000000	\N	1	201	t	completed	\\x5d52aae5ea9d4ad48ccdf0e40b4a248b	\\x00000000000000000000000000000000	default	sql	acc-1	sql-interface	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\\x31203230312073746f7265640a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e0a0a	\\x6f72646572
13e535f5-1c1b-8e34-9222-ca5e996d6e67	54	2024-01-01 00:00:05.046329+00	2024-01-01 00:00:05.046329+00	2024-01-01 00:05:05.046329+00	\N	\N	300000000	172800000000	2592000000000	\N	1	\N	f	processing	\\xa35bd68e9d1544caaa7dbe5f3dfb2cff	\\x00000000000000000000000000000000	default	sql	acc-1	leased	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\N	\N
\.


--
-- Data for Name: idempotency_nodes; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_nodes (owner, alive_until) FROM stdin;
\\x026418e7f01aea2263d70622c3f7e33a	-infinity
\.


--
-- Data for Name: idempotency_queue; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_queue (id, token, request, enqueued_at, scope, due_at, namespace) FROM stdin;
27380c4f-3e79-8563-be0a-d0e392813d47	\\xdaf9cafa3ccaef36eeb1af7c7af26227	\\x010100000004504f5354000000072f6f72646572730000000a00000004686f73740000000b6170692e6578616d706c650000000f6964656d706f74656e63792d6b6579000000067175657565640000000c782d6163636f756e742d6964000000056163632d310000000c636f6e74656e742d74797065000000106170706c69636174696f6e2f6a736f6e0000000d617574686f72697a6174696f6e0000000d426561726572207175657565640000000b782d746573742d626f6479000000046563686f0000000e636f6e74656e742d6c656e6774680000000238300000000f782d666f727761726465642d666f72000000093132372e302e302e3100000011782d666f727761726465642d70726f746f000000046874747000000010782d666f727761726465642d686f73740000000b6170692e6578616d706c657b22736b75223a2022415c7530306539222c2022616d6f756e74223a20312e323065332c202274616773223a205b6e756c6c2c20747275652c207b2262223a202d302c202261223a20225c6e227d5d7d	2024-01-01 00:00:02.17969+00	9159785888781486379	\N	default
4412d929-ec7e-83b1-ba8b-335d6dc5a46a	\\x0708c90ebd6dd269acab0d5fe43b7c64	\\x01e5299fea6bf8c12786c1fd427196b9ed052815ca2e946b61e9423182088d56afff3625c3213a4aab98668f188eec38752699001c6884964e5aa3d53a15323b95f2f7627d34604f1d3afaa27d2edc7d0d93357f5996b0b0ef88a3e33c4d39926dcd7144a0047aff93d067152d61fb17d4ce04f3f60cc9983c13d897077df9547d6df75a440e75e5b852337b66e1630b85c099e0dab10eb49a5c3cd43f4a696f24f7d6fc94831d35286b003751b7a6be21883b04d38a8beb8b11cb9fdb288ce9ef4bb86bbd8e7d1f9dba45fa7dbaea7caa662da43700ff54e14d3cf396f005da6dab8f8d26447625ff7fa74902b4a1469441e3e3aa28b1d56138b7600a35558e39ae1b1f3ba6d8efafd3e85eceff38549de55735d14315fe03fd20f7f0eb165107ca9f47945bab84a592f5312812efa3fe2696be23cfa680cc1ef15a49ebf50a2f36ae976c782579bf8fe933b8d991c778617e71d9534c69396b692a3990981ee1755ad4ce06c4184c4ba09bc872f45f53a6556a494846ca4e213cf59029e05f4063339ccd7a3a42db16efddaf7fb970cb9732d1936213222376a5b812facc5c6a9a614c012e40c0173f8aa681c042ab3a7ab5caa8feea435e8700c15c002f5e574cd6eb	2024-01-01 00:00:03.950617+00	-1027002988059785800	\N	encrypted
\.


--
-- Data for Name: oncekey_schema; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.oncekey_schema (one, version, copy_marker) FROM stdin;
t	13	\N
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

CREATE INDEX idempotency_keys_not_running ON oncekey.idempotency_keys USING btree (claim_no) WHERE ((status <> 'processing'::text) OR (owner = '\x61636365707465642c20717565756564'::bytea));


--
-- Name: idempotency_keys_running; Type: INDEX; Schema: oncekey; Owner: postgres
--

CREATE INDEX idempotency_keys_running ON oncekey.idempotency_keys USING btree (deadline) WHERE ((status = 'processing'::text) AND (owner <> '\x61636365707465642c20717565756564'::bytea));


--
-- Name: idempotency_keys_unknown; Type: INDEX; Schema: oncekey; Owner: postgres
--

CREATE INDEX idempotency_keys_unknown ON oncekey.idempotency_keys USING btree (claim_no) WHERE (status = 'unknown'::text);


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

CREATE INDEX idempotency_queue_scope ON oncekey.idempotency_queue USING btree (scope, enqueued_at) WHERE (due_at IS NULL);


--
-- Name: idempotency_keys require_outcome; Type: TRIGGER; Schema: oncekey; Owner: postgres
--

CREATE CONSTRAINT TRIGGER require_outcome AFTER INSERT ON oncekey.idempotency_keys DEFERRABLE INITIALLY DEFERRED FOR EACH ROW WHEN (((new.scope_source = 'sql'::text) AND new.transactional)) EXECUTE FUNCTION oncekey._require_outcome();


--
-- Name: FUNCTION _claimed_id(claim text); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._claimed_id(claim text) FROM PUBLIC;


--
-- Name: FUNCTION _commit_durably(); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._commit_durably() FROM PUBLIC;


--
-- Name: FUNCTION _complete(id uuid, claim text, status integer, headers jsonb, body bytea, dropped text[]); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._complete(id uuid, claim text, status integer, headers jsonb, body bytea, dropped text[]) FROM PUBLIC;


--
-- Name: FUNCTION _decode_headers(head bytea); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._decode_headers(head bytea) FROM PUBLIC;


--
-- Name: FUNCTION _encode_head(status integer, headers jsonb, has_body boolean, dropped text[]); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._encode_head(status integer, headers jsonb, has_body boolean, dropped text[]) FROM PUBLIC;


--
-- Name: FUNCTION _insert_claim(id uuid, replaced oncekey.idempotency_keys, namespace text, scope text, key text, fingerprint bytea, recipe text, ttl interval, route text, method text, path text, lease interval, token uuid, unknown_ttl interval); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._insert_claim(id uuid, replaced oncekey.idempotency_keys, namespace text, scope text, key text, fingerprint bytea, recipe text, ttl interval, route text, method text, path text, lease interval, token uuid, unknown_ttl interval) FROM PUBLIC;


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
-- Name: FUNCTION lookup(operation_id uuid, fingerprint bytea, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.lookup(operation_id uuid, fingerprint bytea, OUT result text, OUT status integer, OUT headers jsonb, OUT body bytea) FROM PUBLIC;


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

\unrestrict nmc33NzAmdcReuftfXqM37aMpWF56LtZao4kZSwathyx3SxEQpL2oj30BEdbGJ9

