--
-- PostgreSQL database dump
--

\restrict ODdYhJoUQZZeGqslYDbDHuOFSbQTrdC2FhsNtF0Yi9XeinKKTBo6nXk2xd8T7h3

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
    ELSIF claim ~ '^[0-9a-f]+:[0-9]+:[^:]*:[0-9a-f]+$' AND strpos(claim, ':') = 33 AND length(split_part(claim, ':', 4)) = 64 THEN
        RETURN left(claim, 32)::uuid;
    END IF;
    PERFORM oncekey._reject('claim', 'the unchanged claim from oncekey.claim, or the Oncekey-Claim header '
        'that a gateway sends on a route with transactional = true');
END
$_$;


ALTER FUNCTION oncekey._claimed_id(claim text) OWNER TO postgres;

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
            FROM string_to_table(convert_from(head, 'UTF8'), E'\n') WITH ORDINALITY AS head_lines (line, position)
            WHERE position > 1 AND line <> ''
            GROUP BY 1
        ) AS headers
    );
END
$$;


ALTER FUNCTION oncekey._decode_headers(head bytea) OWNER TO postgres;

--
-- Name: _encode_head(integer, jsonb, text[]); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._encode_head(status integer, headers jsonb, dropped text[]) RETURNS bytea
    LANGUAGE plpgsql
    AS $_$
DECLARE
    head text := '1 ' || status::text || E' stored\n';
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


ALTER FUNCTION oncekey._encode_head(status integer, headers jsonb, dropped text[]) OWNER TO postgres;

--
-- Name: _insert_claim(uuid, boolean, text, text, text, bytea, text, interval, text, text, text); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey._insert_claim(id uuid, replaces_expired boolean, namespace text, scope text, key text, fingerprint bytea, recipe text, ttl interval, route text, method text, path text) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
#variable_conflict use_variable
DECLARE
    started timestamptz := clock_timestamp();
    ttl_micros bigint := date_part('epoch', ttl) * 1e6;
BEGIN
    -- The insert would wait for another transaction's insert. This lock detects one without waiting.
    IF NOT pg_try_advisory_xact_lock(uuid_hash_extended(id, 0)) THEN
        RETURN false;
    END IF;
    IF replaces_expired THEN
        DELETE FROM oncekey.idempotency_keys AS k WHERE k.id = (
            SELECT expired.id FROM oncekey.idempotency_keys AS expired
            WHERE expired.id = id AND expired.expires_at <= started FOR UPDATE SKIP LOCKED);
        IF NOT FOUND THEN
            RETURN false;
        END IF;
    END IF;
    INSERT INTO oncekey.idempotency_keys (
        id, claim_no, created_at, started_at, deadline, claim_ttl_micros, ttl_micros, unknown_ttl_micros, attempts,
        transactional, status, token, owner, namespace, scope_source, account_id, idempotency_key, request_hash, recipe,
        route, method, path
    ) VALUES (
        id, nextval('oncekey.idempotency_claims'), started, started, started, 0, ttl_micros, ttl_micros, 1,
        true, 'processing', uuid_send(gen_random_uuid()), '\x00000000000000000000000000000000', namespace, 'sql', scope,
        key, fingerprint, recipe, route, method, path
    ) ON CONFLICT DO NOTHING;
    -- Other transactions cannot see the row, but they can see locks. This one blocks nobody. It only
    -- tells `stats` when the claim was made.
    RETURN FOUND AND pg_try_advisory_xact_lock_shared(
        hashtext('oncekey.' || namespace), date_part('epoch', started - timestamptz '2026-01-01Z')::integer) IS NOT NULL;
END
$$;


ALTER FUNCTION oncekey._insert_claim(id uuid, replaces_expired boolean, namespace text, scope text, key text, fingerprint bytea, recipe text, ttl interval, route text, method text, path text) OWNER TO postgres;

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
            HINT = 'Call oncekey.claim in an explicit transaction, and commit once, after oncekey.complete.';
    END IF;
    RETURN NULL;
END
$$;


ALTER FUNCTION oncekey._require_outcome() OWNER TO postgres;

--
-- Name: claim(text, text, bytea, interval, text, text, text, text, text, interval); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.claim(scope text, key text, fingerprint bytea, ttl interval DEFAULT '48:00:00'::interval, namespace text DEFAULT 'default'::text, route text DEFAULT ''::text, method text DEFAULT ''::text, path text DEFAULT ''::text, recipe text DEFAULT 'v3'::text, idle_timeout interval DEFAULT '00:10:00'::interval, OUT result text, OUT claim text, OUT operation_id uuid, OUT status integer, OUT headers jsonb, OUT body bytea) RETURNS record
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $_$
#variable_conflict use_variable
DECLARE
    existing record;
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
    END IF;
    operation_id := oncekey._operation_id(namespace, scope, key);

    -- If the insert fails, the record may have been committed after the first read, so read it again.
    FOR pass IN 1..2 LOOP
        SELECT k.expires_at <= clock_timestamp() AS is_expired, k.status, k.request_hash, k.response_status,
            k.response_headers, k.response_body
        INTO existing FROM oncekey.idempotency_keys AS k WHERE k.id = operation_id;
        EXIT WHEN FOUND AND existing.is_expired IS NOT TRUE;

        IF current_setting('transaction_isolation') = 'read committed' THEN
            is_claimed := oncekey._insert_claim(operation_id, FOUND, namespace, scope, key, fingerprint, recipe, ttl,
                route, method, path);
        ELSE
            -- The snapshot may be too old to show the record. The caller's next transaction will see it.
            -- Catching an error takes a subtransaction, which is why the other branch does without.
            BEGIN
                is_claimed := oncekey._insert_claim(operation_id, FOUND, namespace, scope, key, fingerprint, recipe, ttl,
                    route, method, path);
            EXCEPTION WHEN serialization_failure THEN
                EXIT;
            END;
        END IF;
        IF is_claimed THEN
            -- A frozen client would otherwise hold the key for as long as its connection lasts.
            is_limited := oncekey._limit_idle_time(idle_timeout);
            result := 'claimed';
            claim := 'sql:' || operation_id::text;
            RETURN;
        END IF;
    END LOOP;

    IF existing.is_expired IS NOT FALSE OR existing.status <> 'completed' THEN
        result := 'in_progress';
    ELSIF existing.request_hash <> fingerprint THEN
        result := 'key_reused';
    ELSE
        result := 'completed';
        status := existing.response_status;
        headers := oncekey._decode_headers(existing.response_headers);
        body := existing.response_body;
    END IF;
END
$_$;


ALTER FUNCTION oncekey.claim(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, OUT result text, OUT claim text, OUT operation_id uuid, OUT status integer, OUT headers jsonb, OUT body bytea) OWNER TO postgres;

--
-- Name: complete(text, integer, jsonb, bytea, boolean); Type: FUNCTION; Schema: oncekey; Owner: postgres
--

CREATE FUNCTION oncekey.complete(claim text, status integer, headers jsonb, body bytea, allow_empty boolean DEFAULT false) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
    id uuid := oncekey._claimed_id(claim);
    is_from_gateway boolean := NOT claim ^@ 'sql:';
    finished timestamptz := clock_timestamp();
    head bytea;
BEGIN
    IF status IS NULL OR status NOT BETWEEN 200 AND 599 THEN
        PERFORM oncekey._reject('status', 'between 200 and 599');
    ELSIF jsonb_typeof(headers) IS DISTINCT FROM 'object' THEN
        PERFORM oncekey._reject('headers', 'a JSON object');
    ELSIF body IS NULL THEN
        PERFORM oncekey._reject('body', 'empty instead of null');
    ELSIF allow_empty IS NULL THEN
        PERFORM oncekey._reject('allow_empty', 'true or false');
    ELSIF NOT is_from_gateway THEN
        head := oncekey._encode_head(status, headers, '{set-cookie}');
    ELSIF octet_length(body) > split_part(claim, ':', 2)::numeric THEN
        PERFORM oncekey._reject('body', 'at most ' || split_part(claim, ':', 2) || ' bytes, the route''s max_response_size');
    ELSIF NOT allow_empty AND pg_current_xact_id_if_assigned() IS NULL THEN
        RAISE invalid_transaction_state USING MESSAGE = 'oncekey: this transaction has written nothing',
            HINT = 'Call oncekey.complete in the same transaction as your writes, with autocommit off. '
                'If the request needs no writes, pass allow_empty => true.';
    ELSE
        head := oncekey._encode_head(status, headers, string_to_array(split_part(claim, ':', 3), '/'));
    END IF;

    -- The row lock orders this update and a gateway's write that ends the attempt.
    UPDATE oncekey.idempotency_keys AS k
    SET status = 'completed', completed_at = finished, expires_at = finished + k.ttl_micros * interval '1 microsecond',
        response_status = status, response_headers = head, cause = NULL,
        response_body = CASE WHEN status IN (204, 304) THEN '' ELSE body END
    WHERE k.id = id AND k.transactional AND k.status = 'processing' AND CASE
        WHEN is_from_gateway THEN sha256(k.token || convert_to(left(claim, -64), 'UTF8')) = decode(right(claim, 64), 'hex')
        ELSE k.scope_source = 'sql' END;
    IF NOT FOUND THEN
        RAISE object_not_in_prerequisite_state USING MESSAGE = 'oncekey: the claim is no longer current',
            HINT = 'Roll back. If every request fails like this, check that you complete a claim in the transaction '
                'that made it, or that the gateway uses this database and schema.';
    END IF;

    -- Both settings last until the caller's transaction ends.
    IF current_setting('synchronous_commit') NOT IN ('on', 'remote_apply') THEN
        SET LOCAL synchronous_commit = on;
    END IF;
    IF is_from_gateway THEN
        PERFORM oncekey._limit_idle_time('30 seconds');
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
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    claimed_id uuid := oncekey._claimed_id(claim);
BEGIN
    IF NOT claim ^@ 'sql:' THEN
        RETURN false;
    END IF;
    DELETE FROM oncekey.idempotency_keys WHERE id = claimed_id AND scope_source = 'sql' AND status = 'processing';
    IF NOT FOUND THEN
        RAISE object_not_in_prerequisite_state USING MESSAGE = 'oncekey: the claim is no longer current',
            HINT = 'Release a claim in the transaction that made it, instead of completing it.';
    END IF;
    RETURN true;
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

CREATE FUNCTION oncekey.stats(namespace text DEFAULT 'default'::text, OUT open_claims bigint, OUT oldest_claim_age_seconds double precision, OUT completed_records bigint, OUT size_bytes bigint, OUT sweep_lag_seconds double precision) RETURNS record
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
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
    SELECT count(*) / sampled_share INTO completed_records
    FROM oncekey.idempotency_keys AS k TABLESAMPLE SYSTEM (100 * sampled_share)
    WHERE k.namespace = namespace AND k.status = 'completed';
    SELECT greatest(date_part('epoch', checked - min(expires_at)), 0) INTO sweep_lag_seconds FROM oncekey.idempotency_keys;
    size_bytes := pg_total_relation_size(records);
END
$$;


ALTER FUNCTION oncekey.stats(namespace text, OUT open_claims bigint, OUT oldest_claim_age_seconds double precision, OUT completed_records bigint, OUT size_bytes bigint, OUT sweep_lag_seconds double precision) OWNER TO postgres;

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
    expired := ARRAY(SELECT id FROM oncekey.idempotency_keys WHERE expires_at <= started
        ORDER BY expires_at LIMIT batch_size FOR UPDATE SKIP LOCKED);
    DELETE FROM oncekey.idempotency_queue WHERE id = ANY (expired);
    DELETE FROM oncekey.idempotency_keys WHERE id = ANY (expired);
    RETURN cardinality(expired);
END
$$;


ALTER FUNCTION oncekey.sweep(batch_size integer) OWNER TO postgres;

SET default_tablespace = '';

SET default_table_access_method = heap;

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
27380c4f-3e79-8563-be0a-d0e392813d47	1	2024-01-01 00:00:00.930084+00	2024-01-01 00:00:00.930084+00	2273-11-01 00:00:00.930084+00	\N	\N	630000000	172800000000	2592000000000	\N	0	\N	f	processing	\\xca266509da54eeb4887a006546e4fc2a	\\x61636365707465642c20717565756564	default	header:X-Account-Id	acc-1	queued	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\N	\N
42084474-97ab-8541-b302-00487cf31b00	2	2024-01-01 00:00:00.950904+00	2024-01-01 00:00:00.950904+00	2024-01-01 00:10:30.950904+00	2024-01-01 00:00:00.963588+00	2024-01-03 00:00:00.963588+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\xdb1e90c6094a30f9e21599fa7fd1dde7	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	failed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203432392073746f7265640a782d73657269616c3a310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226661696c6564222c2273636f7065223a226163632d31222c2273657269616c223a317d
64796f64-4ed7-89db-9b22-c3f9ab7c787c	3	2024-01-01 00:00:00.974084+00	2024-01-01 00:00:00.974084+00	2024-01-01 00:10:30.974084+00	2024-01-01 00:00:00.991111+00	2024-01-31 00:00:00.991111+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\xb78a3585b9c3406f4b2c11200bf03b4a	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	unknown	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	upstream status 502	\N	\N
273fd428-81ce-87a8-9baf-339aef04309a	4	2024-01-01 00:00:00.998676+00	2024-01-01 00:00:00.998676+00	2024-01-01 00:10:30.998676+00	2024-01-01 00:00:01.002357+00	2024-01-03 00:00:01.002357+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xcefe781480d00df74ec73c2f98fd83e6	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	too-large	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x3120323031206e6f742d73746f7265640a782d73657269616c3a330a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\N
6feccad7-becc-884d-9633-16c83401a462	5	2024-01-01 00:00:01.008537+00	2024-01-01 00:00:01.008537+00	2024-01-01 00:10:31.008537+00	2024-01-01 00:00:01.017869+00	2024-01-03 00:00:01.017869+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x84616005dddfa2eafaedce545a0b0bcd	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	json	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a347d
6c8eae25-c603-80de-bdf7-468a2a923bb0	6	2024-01-01 00:00:01.020278+00	2024-01-01 00:00:01.020278+00	2024-01-01 00:10:31.020278+00	2024-01-01 00:00:01.02455+00	2024-01-03 00:00:01.02455+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x06c2f08acd1cf529125cf932d4975d30	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	server-error	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203530302073746f7265640a782d73657269616c3a350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365727665722d6572726f72222c2273636f7065223a226163632d31222c2273657269616c223a357d
1f537646-7988-83e0-a935-80fb9643c075	7	2024-01-01 00:00:01.031613+00	2024-01-01 00:00:01.031613+00	2024-01-01 00:10:31.031613+00	2024-01-01 00:00:01.035581+00	2024-01-03 00:00:01.035581+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xac40c547b71b5a7f83812808ab24fdad	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	binary	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a360a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\\x000000060405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c
b790a84f-5c4a-868f-8242-8a8b91fce074	8	2024-01-01 00:00:01.039025+00	2024-01-01 00:00:01.039025+00	2024-01-01 00:10:31.039025+00	2024-01-01 00:00:01.045927+00	2024-01-03 00:00:01.045927+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xdbb908b9978d827798e94a374217c837	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	empty	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a370a7669613a312e31206f6e63656b65790a0a	\\x
7b378bb9-6b20-82b3-8aa5-e94de05c085d	9	2024-01-01 00:00:01.051135+00	2024-01-01 00:00:01.051135+00	2024-01-01 00:10:31.051135+00	2024-01-01 00:00:01.053647+00	2024-01-03 00:00:01.053647+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xff4dfc93ac8ca6d87543191bdb5645ad	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	no-content	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230342073746f7265640a782d73657269616c3a380a7669613a312e31206f6e63656b65790a0a	\\x
c125ca7b-43c6-84c1-8cfb-813fe062b4d8	10	2024-01-01 00:00:01.059346+00	2024-01-01 00:00:01.059346+00	2024-01-01 00:10:31.059346+00	2024-01-01 00:00:01.061857+00	2024-01-03 00:00:01.061857+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x84d9def50d493cf228c1caee0020add8	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	repeated-headers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e3b207469746c653dc3a90a782d656d7074793a0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a2272657065617465642d68656164657273222c2273636f7065223a226163632d31222c2273657269616c223a397d
ed12a203-18a0-8375-b4ab-62110e796045	11	2024-01-01 00:00:01.064024+00	2024-01-01 00:00:01.064024+00	2024-01-01 00:10:31.064024+00	2024-01-01 00:00:01.069763+00	2024-01-03 00:00:01.069763+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x36386e206c94478a12d40c975d2815f6	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	trailers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x32203230312073746f7265640a782d73657269616c3a31300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a782d636865636b73756d3a310a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261696c657273222c2273636f7065223a226163632d31222c2273657269616c223a31307d
c8de5694-4fbf-8226-bd30-43f634e1dc13	12	2024-01-01 00:00:01.071909+00	2024-01-01 00:00:01.071909+00	2024-01-01 00:10:31.071909+00	2024-01-01 00:00:01.075577+00	2024-01-03 00:00:01.075577+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe994261e5c685589d7bd7a74ec934fd0	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	traced	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x33203230312073746f7265642031313131313131313131313131313131313131313131313131313131313131312d613237363266343161313639353561640a782d73657269616c3a31310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261636564222c2273636f7065223a226163632d31222c2273657269616c223a31317d
c9fa99c0-44ab-8692-9215-5916178d7f58	13	2024-01-01 00:00:01.078905+00	2024-01-01 00:00:01.078905+00	2024-01-01 00:10:31.078905+00	2024-01-01 00:00:01.083577+00	2024-01-03 00:00:01.083577+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2ac960e8c5e13368564b88f76a7efa6a	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	compressed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31320a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a636f6e74656e742d656e636f64696e673a677a69700a7669613a312e31206f6e63656b65790a0a	\\x1f8b08000000000000ff15cc310e80201044d1ab6ca646b36aa59de7100b4c88858889b015e1ee2ce5bc647e417a041b61b7c2ec5718827b3f8959711a67f68b4a7677d27d4409c150fec51b2ab89406ee871eb011f5ac0d31f0bcf550000000
be231067-70e1-848a-a988-cb1790595043	14	2024-01-01 00:00:01.08607+00	2024-01-01 00:00:01.08607+00	2024-01-01 00:10:31.08607+00	2024-01-01 00:00:01.090559+00	2024-01-03 00:00:01.090559+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4dfc9800407dd990b2a8e2d449df227b	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	query	\\x428dd6b69c657c9514780128083b3c1aa2adb2558d1bb06677074d39a2c3929a	v3	/orders	POST	/Orders/	\N	\\x31203230312073746f7265640a782d73657269616c3a31330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227175657279222c2273636f7065223a226163632d31222c2273657269616c223a31337d
f8912922-df75-8b06-828d-a91a193c9969	15	2024-01-01 00:00:01.095487+00	2024-01-01 00:00:01.095487+00	2024-01-01 00:10:31.095487+00	2024-01-01 00:00:01.102677+00	2024-01-03 00:00:01.102677+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x80cf99bc26d0cf154c98c7500120eb40	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	form	\\x62bd0ba298025d96d708e4c269a72bae210284173a86c99253663e6f6e2f168c	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31347d
eae8e5eb-1e45-822c-b5e1-75ed797e9a7a	16	2024-01-01 00:00:01.104499+00	2024-01-01 00:00:01.104499+00	2024-01-01 00:10:31.104499+00	2024-01-01 00:00:01.109043+00	2024-01-03 00:00:01.109043+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9bc4b0bf7343f10e2f990904e91bd95b	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	multipart	\\x012678edc07b36257ba48e02aeed7bc8b790088938bdd4c70dd4066ef3bda3fc	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d756c746970617274222c2273636f7065223a226163632d31222c2273657269616c223a31357d
46224a5f-0c54-8453-a9a3-bee8b2d0f368	17	2024-01-01 00:00:01.113773+00	2024-01-01 00:00:01.113773+00	2024-01-01 00:10:31.113773+00	2024-01-01 00:00:01.116554+00	2024-01-03 00:00:01.116554+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc627795dda498fd1edd23280bfb93a93	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	invalid-json	\\x05da7e92657eb028416645871eeb5cd561f8152470f25fe48a050d410331bef9	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31360a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22696e76616c69642d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31367d
4c5865a2-75f2-80b1-9b34-f4e9b1b086ef	18	2024-01-01 00:00:01.122265+00	2024-01-01 00:00:01.122265+00	2024-01-01 00:10:31.122265+00	2024-01-01 00:00:01.125298+00	2024-01-03 00:00:01.125298+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4ea913b956a95fbf54d865e4e4576f8d	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	method-override	\\xaa1df34906573f03e333b735da955a83134a230a52d251b8d8b60f76be428c8a	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d6574686f642d6f76657272696465222c2273636f7065223a226163632d31222c2273657269616c223a31377d
d0156199-2a5d-86a6-ac98-6a2d01eaeb54	19	2024-01-01 00:00:01.130789+00	2024-01-01 00:00:01.130789+00	2024-01-01 00:10:31.130789+00	2024-01-01 00:00:01.138246+00	2024-01-03 00:00:01.138246+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4bac0c86aeec464949d00a8bb879bd91	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	recipe-json	\\x9a5bbe1876a6ebb117027ee5c862ad02398d30be7151f1315ccb82ea3ba64d91	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31387d
243bcd39-0784-8cde-89ed-89016dc2fc12	20	2024-01-01 00:00:01.140672+00	2024-01-01 00:00:01.140672+00	2024-01-01 00:10:31.140672+00	2024-01-01 00:00:01.146278+00	2024-01-03 00:00:01.146278+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3d21a29b4f55aadc691e65ca64646311	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	recipe-form	\\xd6a1f806fa6b21c0ee521af09bef97f42f8304b3dfda6cafff4ba0bd66bec2d8	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31397d
c96f6806-a1ed-8385-bfa3-5001610efd44	21	2024-01-01 00:00:01.150101+00	2024-01-01 00:00:01.150101+00	2024-01-01 00:10:31.150101+00	2024-01-01 00:00:01.154085+00	2024-01-03 00:00:01.154085+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xbcfba0d7545f71cdb2de5622e9aa33c7	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	quoted,"key"	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a225c2271756f7465642c5c5c5c226b65795c5c5c225c22222c2273636f7065223a226163632d31222c2273657269616c223a32307d
6b35e308-75f2-86fd-8d9d-ed42ed651859	22	2024-01-01 00:00:01.159542+00	2024-01-01 00:00:01.159542+00	2024-01-01 00:10:31.159542+00	2024-01-01 00:00:01.162525+00	2024-01-03 00:00:01.162525+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x95dd03d6ff71463279a993498060ec5e	\\x2683e7e5f7149fea38faa24f482f703a	default	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0c09500be867825779fc3ef8b4d0ceca34b07c7bb66d1948ee7c3452b0dc5721	v3	/composite	POST	/composite	\N	\\x31203230312073746f7265640a782d73657269616c3a32310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6d706f73697465222c2273636f7065223a226163632d31222c2273657269616c223a32317d
9d96cb5a-0c92-85e6-a07c-e7388c31ccee	23	2024-01-01 00:00:01.170673+00	2024-01-01 00:00:01.170673+00	2024-01-01 00:10:31.170673+00	2024-01-01 00:00:01.173646+00	2024-01-03 00:00:01.173646+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x37c5690b6ed77a11bbb0dc89d6642a88	\\x2683e7e5f7149fea38faa24f482f703a	default	path	/webhook	evt_1	\\x264a9a46b3fbd0766f35067f1a23441e8d01dd750c31a7f38e3546a018edcd44	v3-no-payload	/webhook	POST	/Webhook/	\N	\\x31203230312073746f7265640a782d73657269616c3a32320a7669613a312e31206f6e63656b65790a0a	\\x
1497765b-864d-8055-a793-06c64d2049c4	24	2024-01-01 00:00:01.177791+00	2024-01-01 00:00:01.177791+00	2024-01-01 00:10:31.177791+00	2024-01-01 00:00:01.181316+00	2024-01-03 00:00:01.181316+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x64f69a92495f8796177e1904cbca8d09	\\x2683e7e5f7149fea38faa24f482f703a	default	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22617574686f72697a6174696f6e222c2273636f7065223a22222c2273657269616c223a32337d
405cdef4-54e9-8d74-84fb-b72b36f835b0	25	2024-01-01 00:00:01.18651+00	2024-01-01 00:00:01.18651+00	2024-01-01 00:10:31.18651+00	2024-01-01 00:00:01.190009+00	2024-01-03 00:00:01.190009+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x78cb022a5724afaaebfd46118d558b7b	\\x2683e7e5f7149fea38faa24f482f703a	default	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6f6b6965222c2273636f7065223a22222c2273657269616c223a32347d
1e16e6de-b62a-8a06-ae5f-f6f639a41c1f	26	2024-01-01 00:00:01.194857+00	2024-01-01 00:00:01.194857+00	2024-01-01 00:10:31.194857+00	2024-01-01 00:00:01.201891+00	2024-01-03 00:00:01.201891+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xde45108e949f7af7b7139948412481af	\\x2683e7e5f7149fea38faa24f482f703a	default	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365637265742d686561646572222c2273636f7065223a22222c2273657269616c223a32357d
4412d929-ec7e-83b1-ba8b-335d6dc5a46a	27	2024-01-01 00:00:01.420727+00	2024-01-01 00:00:01.420727+00	2273-11-01 00:00:01.420727+00	\N	\N	630000000	172800000000	2592000000000	\N	0	\N	f	processing	\\x21a4a6bd231fbdc08652dbf254a2be66	\\x61636365707465642c20717565756564	encrypted	header:X-Account-Id	acc-1	queued	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12757b10c5abb4161b4a46684891af80bc3eded181c54b54c4d83ee94c0b84ef29f77fa04eece314e497dea6c7b438545ce4794bc19a935ccc1511670ae15ee46e42bec6b570a96f93b5397424c7d80e529d57a	/orders	POST	/orders	\N	\N	\N
d7a8aff7-554f-8854-8458-0939cdff4f0a	28	2024-01-01 00:00:01.433536+00	2024-01-01 00:00:01.433536+00	2024-01-01 00:10:31.433536+00	2024-01-01 00:00:01.44818+00	2024-01-03 00:00:01.44818+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x617cc9e8292c58a12bb6a2c3f611735b	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	failed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1275789f74e906855510eb14e83686608eecc3f467b844ebeec850ced4eab366c6c702c9b637ded40d5a8198502b402d08e8e73779850953b54efb69a34c90c8e70c60a42f6fca40e65c4764a8aa0ba77ef6c66	/orders	POST	/orders	\N	\\x3420343239207365616c65640a0a	\\x01e5299fea6bf8c1275647636b38def66978763c7ff47ea03aa765b96162a1eae5fc90bfca10e8ee3628381c2a3435e0b87ad3acee2385a07cb16e77f86b06af3e0ac478178524849ad9dc3c4f8d3adfd8fa7bfd012a893e0686393743d82dbab495eac844da9d49b440e7e675bed68be7a03c9c5f754823d4f10a8305c53e2a84b8cd62297cf6681860552e847957fd1d95db6201a5521f8f81a78029f5aa58c4fd8ad88589a6bc30b907c506d33ed033568d759d98ba5a459e071f01fd77bfcb
08bc744a-fff2-8102-b2eb-d951f7f32170	29	2024-01-01 00:00:01.451065+00	2024-01-01 00:00:01.451065+00	2024-01-01 00:10:31.451065+00	2024-01-01 00:00:01.459564+00	2024-01-31 00:00:01.459564+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x7ef81cc2ab21b0bdbce9840aa121186e	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	unknown	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1274c4920e9c894f2b063e8388284a3685f6f4201fbb0bff30c854e49fca61d1016f6ec3e72bb29634dbc5a6b04e04ea9528c1689fcf96a9de4e0e041a7cb7fd2a51949da96e023ac1978d2046f074b063ebf20	/orders	POST	/orders	upstream status 502	\N	\N
b5dfabd4-f905-80e4-b7a9-13f42f66c015	30	2024-01-01 00:00:01.467089+00	2024-01-01 00:00:01.467089+00	2024-01-01 00:10:31.467089+00	2024-01-01 00:00:01.475578+00	2024-01-03 00:00:01.475578+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xde856207a402d3246773c629c6549fc0	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	too-large	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e39bbbe76debb8b0112bfaef1bc3dafcd5871c18711be9915bb9406b6d0d0134a34884c9e26250970ccef6a3c2599456bec5f5d60c9ca421608b18df10cf437b2e6f210cb2041696dacaf7704a8b06215805	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f39891e3c7838d7c911364eaf82dfbe15b45cb62934b809463d191604355cc639a468b591fa91f489b7f0a4e743fe57cf1db9cdc99c03f16660b3e8204dd861cae18bbcbdb1ac4055685d96262239fe870ae5e2e2f673fa28ae3633598a7b0120b8e60c670ae5715dec6fda9b37e282c414e1738c5ac25c6319251bbade502754a9595e3c28471aca19347
91f47bf5-760b-8759-9bab-ea2f10b0fa9e	31	2024-01-01 00:00:01.48164+00	2024-01-01 00:00:01.48164+00	2024-01-01 00:10:31.48164+00	2024-01-01 00:00:01.490509+00	2024-01-03 00:00:01.490509+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc292c766662b6c4a18b80c513afc97fd	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127457fd0dc2ea4c8d41dc7d049e4098757a618ab947d80c458b5cf640273ae677c88a996b65b89af7cbef7dbcb3fc0c8b9011fd9b30cae6c5a54bcbc32ae9386ed951718791cffc6e6f0f7ace81f8f5c964394	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127754b9e7dd5fda78f1868fdd4384bdb6111802f4780fd567a79986bebe7e425cf5da95be765eb6c4fef834e26e7817421543c150f0bf5a00797fac31fd3e5ad52fd6e1dd3f033ba6be7b70fc3a434e14717ada1d2a56233f9734b5ec39b6be657ca1fc9f3c989a33110db9aea4caf6b0a433a7dd262eab24bb43053e7089764087c75b62ab61789024ef8bac0e8ffea353759abc743619e30d68b221269088cf01305a18be44831913e4f538051475d1101e93b056b49
066acb87-45f3-80a6-b98f-27897e57e08a	32	2024-01-01 00:00:01.492586+00	2024-01-01 00:00:01.492586+00	2024-01-01 00:10:31.492586+00	2024-01-01 00:00:01.49588+00	2024-01-03 00:00:01.49588+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x9e89e1528d87a57606d7416ad03071b7	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	server-error	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127be69f245d2281051603919486f32ec0caefc3411f299fc98f5e1cceb1787a37b37e1d73e34b7ad15a8917b8abbd898cbfbe63cfd8fa0c4bf703fa7f6d9606bca53917bd166bde23e8b06e79bda2ca9bbaf60	/orders	POST	/orders	\N	\\x3420353030207365616c65640a0a	\\x01e5299fea6bf8c12789cd455707fac6f33347fc9fadc1ff38561a35e735188e2b5c8c33a6c7fc33e2b94e9b4a8fa4deec85b09a3ec7c333efb49c224af90bbea5758a5179cc09f467039a4a39e3116cefa2dab0d2ae37bfd2caf49c22c952230ed8a74d3e046630f876c77df71fa308a900a3463f1b15eb81880cb9f1299bc3db342289805e6daaed99746252a99bc5318648b6e49ea0be809972ca3a45e8bbcb48e5aba0751c96b964e8a07acee4fcfdfdfe82cb79042f6c5c59edb3a729af3cb09c6129beef
9e455e45-c860-8e44-86a5-b0c27a15a3ad	33	2024-01-01 00:00:01.509799+00	2024-01-01 00:00:01.509799+00	2024-01-01 00:10:31.509799+00	2024-01-01 00:00:01.513463+00	2024-01-03 00:00:01.513463+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3b8c0f57c354fbf8b4ce1804f0e3c27a	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	binary	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c49ba8aae9145f198131235ef84b068eee106f27b961b92306d61324f14915e5efb34f4456b2f9266c8fdb2d1022d8cf86ce631f572e11337811a68b350613ff338eaa729266f2d8861de8177e4c718a2767	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f80f3458efb96efde63663ec2daae053952f735970e2dd4da4673d4c72059f78b816a864e6ef6de2864fcfada0509ed8b642d944008d6e058062e81ae20336e6b772fefa3c992203f4f3a97550248ec4f5cf0dadeb2f63a3f2e5f2b06344b9da81fba0f55c87690043ac6815984cab2cfb8a7d7338cc2bb8f3753c0e62d9367fa08e95e936e8d0527985ff7bf294b858fa59010e624cd0466d6b435b2ed4ffea8e217b8b365a8c1dc61d84e25decf4eab67b26063cfff217c4f6317b02227aca74b5b653c8c6147d94935380922060c3290b345fd46824b73d0dbd5edffc9d34b0703ad79f65ef9cd18ee1e26092ce564ae798070a4172a20337187669a8a2186b91bc9b0f762271c76a401f8066aacf004226515cd8fc5f9f5eb3505395a860bab5efcf1b9913a546cc264ebf73bb437f75df5cbbf9d88d22b3f0c050cbbc00100977bbbb6291eadc523fbcae9801f180992298c8e66f2e0345456e65fdcbc0c0e258e2497bc7ae299c85ec598b91814df80167856729950249e9ed89e6d0c06108c56e606475ca55d54143e9ad81707acc8a5ab4a19a4005d78b1bede612b9017ba8416d379f71ef337463b411c6b75e391b
de9d186b-a74c-8e9a-87c1-0c1f7be30259	34	2024-01-01 00:00:01.515345+00	2024-01-01 00:00:01.515345+00	2024-01-01 00:10:31.515345+00	2024-01-01 00:00:01.520543+00	2024-01-03 00:00:01.520543+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7feac1cc13dc77e013359286ee4784c8	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	empty	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1277d2f273751732f0c4389ca90dbf52e5e18d38ce121b0f5cc64207f5d008dba974e7c567c283882188768e2aaab6465c1eb3ee157fedcbce9e943b8767784e124d5053d3f00535e6f83a7951f3301930e02d6	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1270f5b1f626f789ee858054e4731850847bbf338ca3c975ec0ec916a245eac31e03ea60c264d8f6cb72e06c2c1b6bc4dc44980b8a756b97bd2514e71db9b9d7e860dca980048d2dfbdac66282c174921d5b0a476582a6aa20b8ae3c9cf9506db013e
c67ce43d-117e-8c70-8844-db15a81e76c0	35	2024-01-01 00:00:01.525596+00	2024-01-01 00:00:01.525596+00	2024-01-01 00:10:31.525596+00	2024-01-01 00:00:01.533657+00	2024-01-03 00:00:01.533657+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xef0fff2e8b70cb4f4ea50a96194a5a2a	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	no-content	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12767d9ddead22276bb3dd7381715633de77e9c75318ee2f76dcad20f90d6ff31cc40ec518526d6a59dc98478f94dc20e76f452b34fa23078a3f23a430b6d5d0d10c289b5a6ad6ef84ed42d861ba0bf77724af3	/orders	POST	/orders	\N	\\x3420323034207365616c65640a0a	\\x01e5299fea6bf8c127351cf954a478a56668069b3ca411ce3d75981134001592bf20559ae2d205c3c6d512bb1cba537b3696a70531b828528e34abfcae5792975895c370e3a2e06b0e4e201cf0e326d28dd7fc3cc74d53a2d5de121c822bff4e9fb953ac0a46ba5ed9e5
568526bd-7da4-877d-8881-183b3ebe276d	36	2024-01-01 00:00:01.538798+00	2024-01-01 00:00:01.538798+00	2024-01-01 00:10:31.538798+00	2024-01-01 00:00:01.54258+00	2024-01-03 00:00:01.54258+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4107d75b1721d403b2579d0f19de8d5a	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	repeated-headers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12730d6d7333b0eb02f573462e9d134bb058036290513cfb84a3a5c99edc6d2a5d08ae4240837d0f5a307f3a16218a9cb5e37f7684f9e460d39e3bc5eccf145d7a4b3b0a235b2f70f90c32099f758444d0bdc52	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127996cfc6b6f9096ce27074d376d100b6f37eaf92b9fc4ce1255905c5d61a7853cbb2da32ba07280b4402931dc4d05ca100455b54656e8f8642e1d07f3b44c9e80655986a6333519d947da1b9b763c312e8cccca9518a1afca6013890db40c911798ad8cb35a0bc960fb4bcff74386dcccfb0128b367e0738123cdc55035fec82784dfa448791bcb384dea19e5e1ff0c1a1186638e106a413803f8afdb26af5ab0ef61d0b1e2ba7988972fc4c6d0bef78b671c6bab719807718b885f3388cc24d27eeb9d524504f382a942edaad7f6d9ee3b66235f52b6291309dd297c8eb1895b51c22b767b126862f3
325c14f7-1f12-84d6-aa0b-d6e7631dad04	37	2024-01-01 00:00:01.550691+00	2024-01-01 00:00:01.550691+00	2024-01-01 00:10:31.550691+00	2024-01-01 00:00:01.554232+00	2024-01-03 00:00:01.554232+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa1088129b066c9868864fd9c51299ed9	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	trailers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d156179e84355538acc3af816b6543b79388e70fb6fc10d06a4c35761106ba249167cfb30579179d222d37eaf79d0852c8fac5f54a0b55889af4d02298676f2e6c6ee0928ce0dce71f6cfcae7e568d86e81b	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1271196ac94250d31850a4d000e8c1ba2fbf51a3331b20c1c690a27cc4aca091c3bc91feb0968efd4beb3f17db9f904802c323dab1868678220d6f0f8055920e70ca231db1bd4f35d8f8b827c7106cb7ebccbef425c6f05fa22a8c2b50911e5d3c9aa284217fc3b7b03f2ecd379123254378cef315a78e12f25c7edea2697075345c6e265cb63bd9399047ced0efcff1fab0d54a99d40b81d64e1b9eafbfcf10a2c4e32ebb9f8832ce4813a7923f35f0a01cefb69b58c88e50810f8e8cd3fec3bb5aa2c47ebfee4e5a6f59d
3778ec08-95cc-8c2f-99bb-91a2246cfbd1	38	2024-01-01 00:00:01.565776+00	2024-01-01 00:00:01.565776+00	2024-01-01 00:10:31.565776+00	2024-01-01 00:00:01.568921+00	2024-01-03 00:00:01.568921+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb63f0b170ef3ad1ea06c7ae5ce64b4d7	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	traced	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12705101d8a99d32b81b18ae45b854ca3704959f93237d7e8460313ed0f22a324fcbdadf818c5ef78c95b436f63e8cbb65c8dce32f0837c3d55b07582f8b973129fec760c311696fab64aae1429882bcedbbbb6	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12751e5bcf888ef84c79ce72250d3bcc670707e44b49f66d133123108ec1755ed0a713378e338d54a12f4524e60a37d58e06e5a772af9c284cb271863df3bd668ac74fd0e897e2938bb92a827af32cd7c5b29f90ee035dc922001a10df6f87a535f8cab48d785d140a67c50f03efef28ed2dd2dadc18359c6aa3f9a73551f3864dcd83b94a73df6219eee1e58b7bc79de54d3ccdfd1826e9fe6455028c4172d4f468fc934fe5b9e2df330e9bae2f4cfe9227e7960bedc6a7a450d54fa0b005f977582792a9c0bcdea020fb9619757e450db99efefb54f04aee5f677736ffeef78c1c7d00de74953d58153ad37ac33
80e756c7-3495-896a-9253-d663b76e64c4	39	2024-01-01 00:00:01.577508+00	2024-01-01 00:00:01.577508+00	2024-01-01 00:10:31.577508+00	2024-01-01 00:00:01.581297+00	2024-01-03 00:00:01.581297+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x04ea3205221400652c03bd76fd528ad4	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	compressed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127b3757007dbbd4f6ea50d10be5704f7984be3306ea52d1cfe15dc6208f861f959d5e6b1421e0bbd830042e100863f42568981fc27868e90ab28d780117369b06549b26846323a12886642e74edc176f89e91b	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12764b267da8571cc0e4345d0e36acdc9163a9958ca7e3876e34a316799cf206c672d5280e3cf7b2aba49d10c5cc07a60335acf8ac084f19b99d5f052298b939c74da73800862440e539201c95e392188fbd34bed7bb977e15391bfce306fd31d41b1744c720f9982f29509f99760e961b6740d39cddc6cba66e7c19743878e145bae06c036d28b237245870cf1241748a7ac2900d0f1da697d416fea8366b7113ce531df5c3d63634ec94994670a459ca31c8118dff5ab0636797ebc9453a02ed08e025d810310e61503fce6f8a02d2543470616a188e43770ce4876f74739cbdb244f5a5a1e2d5532a0c33ecc62afbb4b15ada1f6d02274db238fe11eb1e0
4b941da2-52be-80e9-a0ce-6d1758317ba1	40	2024-01-01 00:00:01.584282+00	2024-01-01 00:00:01.584282+00	2024-01-01 00:10:31.584282+00	2024-01-01 00:00:01.596364+00	2024-01-03 00:00:01.596364+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe23d973ec6f64d6556c774b8e80c9365	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	query	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e5d3efafce1d891c945f4cf545252ebd138d43d6de7d573bbac05a00d81c1629f2ac9401405b14efe4932330be20c65ed6c00ba4dc4767a8ef5eb11b0f5986173be584ee8791c20ed52bdd56c46acfe35345	/orders	POST	/Orders/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12764b8387f2030737c74de4f84f02ab48d903771670403d6dafa95687f5f3026c3818957261e1e1b6e95e306f3d40031301cdabb9e6a98674d571e3d339dfa3c3f7b385357a3fcc254750385b0de04483d2099da796a100904c63444e9e48e235392eaf8beda8f5f2c3ffacef31aabb4ba5a439b8bf3f003cfb2b8e834b2bb4688dba83c6e13ba7b8ba59a6aa6288c21c104a09e237834490f5dd3205e9ab406253a955ad334f07b22040f36885e8c2990234ae5e7c342ab719e
c711e0af-ba27-8cfb-a477-dc06dad4b287	41	2024-01-01 00:00:01.602487+00	2024-01-01 00:00:01.602487+00	2024-01-01 00:10:31.602487+00	2024-01-01 00:00:01.605908+00	2024-01-03 00:00:01.605908+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0e9f2f9e1b31396bb7d75830ac73b42f	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1278d96adbfe626b3bfde6ca22dce3949f1781b0e7731635808947d279a92bdb6c465cca7baff2c41b3e459b37107c7344badaf5c47db562f6ddad9ed22efe82ce41bf78fe6f98717acdf6c9a7168539382f450	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12710aba4bca9fc6f299e55c741e3359a4c88629ae85a9e3653d3267edf53730c9115e0565c2039db2035a2d356c71e06234f87456ce76c8ff105ece16fead61d9da663779b6163d648950c13985530d23d2507a783644aab869bbb0530f49ffd7112613d6c0f5cf32edf764a109312598eae41606b892bef379b6dd6861c79e88086d5c4f6cccf87da4aa6d15b0b5e6bc053db194ed234ae3550f9c05c7a3ffcb78b51dd5a3cb88a9ed268874869df9487cbcdf75aec71177c
8812a293-f421-8c65-99d3-1ad05b848c0f	42	2024-01-01 00:00:01.614498+00	2024-01-01 00:00:01.614498+00	2024-01-01 00:10:31.614498+00	2024-01-01 00:00:01.618831+00	2024-01-03 00:00:01.618831+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xca522c7abe0ca6df18e9138fea035450	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	multipart	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1271b40e9682a76cf3f44fa2b270ce926aeb118c570cbbaa1bca8575139acb986cb9f39bfb80614aa6c5d182ecadaeadb96ccc21e2469a61f5bb0536e1eb7c83b944951086811d0c427d9a28ae952d354776daa	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12788303cc3094f25f90e2f0ce26e3706d66c71e9869e1337b86b23c82be4da8c409b6a838d635fa532886ec55e483867f0cab3952ea23d4f17cf1fc6192f25da0519032b88130f0e0da912383e9b5a550830f1c2d1655837da63995240c1f024dcd241803f136d0076c977deb356ba0ec3e0ad3c5f200d0382cfe5a881bab3c65c64f978e7dde7e267c24b50f2fe79fa6a11f1f2ece11733b758747e0f0fbe4ce7d437b810b96b4d91ec886cafc55d9db103de2a438314e95a28fc1c10ab
1e2aec87-9564-850a-904d-fb4cf91da49a	43	2024-01-01 00:00:01.623404+00	2024-01-01 00:00:01.623404+00	2024-01-01 00:10:31.623404+00	2024-01-01 00:00:01.630552+00	2024-01-03 00:00:01.630552+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe041e31181ef357daa641ae7164d7024	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	invalid-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e7c2d2c842b89a556b7cfc1e97b9aaf217fe996901d7ead677790eac627ca6d0d5e54b11afd3440c56315cce58a463a540f1652eb862e629ea19ae51eb5d5477d8d49b86525833b68257b453ff964e9580ce	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127e9dbc525bfce2f2f8566541868ba152132525f2b65fd944ea29ecb8f5391cf91de2c9d715432dcefda2c908fb10d882a6c14e79ccc9984c372d532d1603e2dc29b523962980ad6bdc05c03ecc307461615c88426e28123c7279713060738763bb479e88494bb2ac3eed31aabcd6a8c85399a61d3a571aefeea934ba97b1df4697f3857fec9bc7bdf263c49b95332313cbd72c5a92d4da12563221a2162db82841b25eb148be4474d3bfc2a3d8ee6eeb98c72e2a4118152dc3cd000016dcad27a
12756b0c-5286-8590-bfd8-07be15e565ac	44	2024-01-01 00:00:01.641769+00	2024-01-01 00:00:01.641769+00	2024-01-01 00:10:31.641769+00	2024-01-01 00:00:01.646636+00	2024-01-03 00:00:01.646636+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4ecc562c6d1ee1e8355164e2ec8cd0b0	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	method-override	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1272e00e6ec54cf96bf811950b081f94b8f89ae88784b77fcef39c127f63ff179f365b7edfab13c0e023475cc0b85253dc47ff602da17308fdac19db6e14500e5500e4f9957febc8f45843c7917792c43ab6add	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278bf39d334d59c6903e8098486831618d12e07292c0f81854c988aec2d58c5675b2d5365398a675288cba4d880833f464492da680e6823da500f622866d22930be3bdcc4a4b0b06c226cfe612b2552839e9e9cafd1871841e0eb11237742b12dc123f19d4334220f6883e6051ce353211bd292ae48a402915f8fbb87f990eb8a376ca20d6b68329527b97838197ce6540eaec55a1a792f6c727feefc3c1bd05b8d7ce75941818e451772629627828fe801259b6555122e8d6e6ea5cc48fb26193728238
8c7bd95f-97eb-89de-a3ca-8b1c8eec7c6c	45	2024-01-01 00:00:01.648524+00	2024-01-01 00:00:01.648524+00	2024-01-01 00:10:31.648524+00	2024-01-01 00:00:01.65569+00	2024-01-03 00:00:01.65569+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xbdeba5aa996dc14de3b20ba9944d8a9b	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	recipe-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f82abe93ebca9981d184751fc3fcc3475c8635fe1ab6281b0a47d15e7c844de6fd22ad0fdf90f0f6651269328cc78889d18207be4cd2414d26f6d888f0318cde2674fcce11adbfa3f1db07ad392b44acf43d415a75c80644f4ec4e8c2024864d0b5f75094d6178c0977d4c883635fb8f4a39c3b7f573ea86b8b78570a76c7c908284a73765d2e7829f67bb79d5	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127950b7e613fa58cba768ebb580dee1efcf7d10843b038578b06c213a26b4af7cbda9b059d94680fb37f845f1f9e775a8bb6fbbb82ae5c9198468c6dfffbd853363b33945598931f42b2ce19c1945258904745c88af6a29fad6883ec04c2468294828891378e48e50aa6c76fa4c7a74640028630ca8217deb250c403486a8286e964592876672c007ca9ca6c1286c6d260bcc47c35f192f1fe3499ea86a053fd0316e1db0801e78d7a63a7c8c8beab18039f2a6eb843314c489dc9350ef0967f
b74ea7e3-5462-8f58-a4f8-c7db1ee843a2	46	2024-01-01 00:00:01.658536+00	2024-01-01 00:00:01.658536+00	2024-01-01 00:10:31.658536+00	2024-01-01 00:00:01.66416+00	2024-01-03 00:00:01.66416+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe7dc49fff61b54c252ee0cd17526b91c	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	recipe-form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127847d36f3319e92fc3f6b8b2361fdbdab729b4940b03309baa42dff47715a382520afcfaeda25c59369198f5f37f0e3a0d3871edd16d9d0957b6e512d3881fdc8a047af44827760463e1af60472783c122f05b2aa26160acc1e806b4ecb592dafbef4264fae3e4d4fb0d16640ff67fb329e8c8fac28875c8633e7a28c01be46fdfdc7da9b94ab6d60dd755abe28	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1271e39a264b90dd763ba110a577b8cded3de3edc33f45ff6fb9d9e97d9b122f51b0f7d1815e03f1f49bc99c4b22b5c78e80d2ae181b1ce82fb5a427b060e664ee201713be13ca67f91b95d792f0b0c52f5e46b67c3e538eb966ce07fa59b3d19c73d450b1ac94cae20d9a1427af493393ea483d78cfe31c726dc004c137ff0723ac3b6143efea6613d78f6b7d5a5cb174b43b2eda3b26ea87076e507d3f17b1b56196eaedd2a7a981d0be9449ea658987bbf893cb136ffdaeb4bc46c0c90033e
84c9bbbf-51bf-81dd-b7d7-0d967010b77e	47	2024-01-01 00:00:01.665706+00	2024-01-01 00:00:01.665706+00	2024-01-01 00:10:31.665706+00	2024-01-01 00:00:01.676337+00	2024-01-03 00:00:01.676337+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x09ce9f4c0f0a72f3214357d2e3b200fd	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	quoted,"key"	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127ae555bfac6fa525bf11c5955dc1d7b4a72b919e45d865dda72540e2757a38cc3a50dd9a86b944c6167423ec4787f16830c7c63ad8a8618b2ef0532aa6e5e4204c25427dba281bc84e4768b031221e8c04532	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127592478d075af62a0616a144ca0123019650c7e9af925dd3fa69f68c4eb857064fca75bd51d4911bf5d1a9b10e6c02d1ed4839cb131c4de74fdd336106cc4ecdd891b666428927ed05dd3c8611c4312f2e32e583c1b998cdc45e328c7cdd1b7376e18fc48a0e2dd1c2f325f453a0d571ea407f704617b933858c7afa32b61cdbaeed53851d6e9ab19a4a042fed8decf018362bf786f93674984f0e334ee5cbd9f325c0c45404e05b992b2bd49ce8ce0ef22ca81c5afe0932827c972cd4a3d8e80007d3883120a1e90d526
3f469ca2-9e0f-8f2a-9593-cdac1b6ef8fb	48	2024-01-01 00:00:01.681763+00	2024-01-01 00:00:01.681763+00	2024-01-01 00:10:31.681763+00	2024-01-01 00:00:01.684677+00	2024-01-03 00:00:01.684677+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3061167e525083a6707c2342227969fa	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e511f0b5ffa71b0fbf692e19cf4403909d8d9219f995ee9fdfd8f15c73238e563268905997e38129ef63ac60e315c7681bc8068249cc1c693ad249875506c314404482cf36a01c1e35d0bdeb5a3212e0297b	/composite	POST	/composite	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278f50703546cc4116061efe1513bf3cbdde6133a6435a3437af8d66d83b4e3ec10ca67d2244ed6632c41331e44a9025fca28b7a10d1128fe09921430cb63b0e208721538ab91d5a146a5d7ebf2e42f64a7c37385d7b7fa649262836c0f2b52007c21a6ce6abda1075587b80f9409588254fb78ba075e9c68e183d3531b88834d2a2e93235889a19edb5b4d407e6d858ca089c4f5e0c32a2ed427d9e73fb6ce691ac18db11a4badf5b916e81ff8ba54c11e031b9e78078a1bddbe874ee3a
1c433178-db59-8602-af70-c5e36de985b0	49	2024-01-01 00:00:01.691974+00	2024-01-01 00:00:01.691974+00	2024-01-01 00:10:31.691974+00	2024-01-01 00:00:01.698829+00	2024-01-03 00:00:01.698829+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xdf57526872349553dddd430f8e08c9d8	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	path	/webhook	evt_1	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c86fcafc9ce7594077faf173be716566f0623cfc2543a0c8b89f32641a169914c65f432a5082b7e4265a831fc804efeec1bd5e10daee40ae8a6efae9d566f2f601ac5fbf6bd1ada1068e911a4589dd42bbc0d493ce6868909d9e6be805	/webhook	POST	/Webhook/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127622878b0e57afa38456043a7c4ab92b20a410074a743031fb0ee662d17fb9cd1ea8b7474a4bf8f59debf0fd78dff4057a889ee2ff7b8c2397d2a0e71b1b83e9d6961c280bf211c4732f16995a2a29ca80178aeb315137effe0d8a6aeb2a36d405d75
0a5d143a-02a9-8b5b-88cd-161f531775b4	50	2024-01-01 00:00:01.70371+00	2024-01-01 00:00:01.70371+00	2024-01-01 00:10:31.70371+00	2024-01-01 00:00:01.713808+00	2024-01-03 00:00:01.713808+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc419f8174805e2a0f7394a567ce58eb7	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d9ca5815872ef127d38c64c8b22a7b5f4b228b16278d668fde0e29813d9d8a61fc9eefe07dc4dac573a0d28c6fb159d72235db2a48e32cda1e8fc1bc4de467218f8cd10aaf22494419348ed2159c69e2ab2e	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1273535bf10edf1d61125e937220e1374229e3978550132c980518ed7fcbd8bcd8bd2bfbf815cbfe6b94a33530d93899f74e926dcd2adcb0e4fcc0afad347f5d8e0190a8d5d8390a7fde44819e932a645c7df99ee7932c7f7c4928e4bcc01582a207a484f9e1e8579a61d4aea3313e7bfddd3125770ef05fba4ef7e415ad41453d06e3ec3fc04b50657c1989f414de37482fa56c3552ea801c671e533c4228107bf787674121cf4bf2c66d1a7407d29fb73d0ccfcb4ef7519d171c598a4
a36eaf54-85af-89c4-b623-19b9d21ff4fe	51	2024-01-01 00:00:01.715943+00	2024-01-01 00:00:01.715943+00	2024-01-01 00:10:31.715943+00	2024-01-01 00:00:01.720676+00	2024-01-03 00:00:01.720676+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5c848ce53e0f792487b116d4fb823bee	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127387866449e8954d78fb95ff67c0e52b0340cff1dc548c1fa8b79b000342beb1f5a64f7aca120afbd32aecdfd1e0f80e5b685c426afce619e745cdfec7183a8206dad9c49fd5c2d9f250e90d7e7ca74afd459	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127aa5313eef14a68b7417f01370489c20dabab25e497a6df69c58690960ce028313c155f5f22b521c71cbd2faadc247c74869fc40e6eead2f7178723453fdc9f9ac2b0838a47b9fd06ffb430b1f9b8f696076662cb1f922c1270e39b144abfea86a4a78239f1b91b5480e7b7418268f630ec7e029e5d9831ced329adf5b479ba1560e8cca13f2adc33d4e5b5a7fde3751d78f42ec44ad05461ac5c97618ce61e6475a904412d4f0d4805e614c3e29fdcd855cc373b1b
516e798e-ce91-84bd-a2d9-f01973999c79	52	2024-01-01 00:00:01.727211+00	2024-01-01 00:00:01.727211+00	2024-01-01 00:10:31.727211+00	2024-01-01 00:00:01.730484+00	2024-01-03 00:00:01.730484+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xdcd378903390c6e7a15795f62aac4107	\\x01be3c2793117ae1f35f2cef8ce39ca2	encrypted	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127abed988073ea65ad4fb30436ae899f1cbb96a460b11a7ad3fff20b0fe66061b814d0bc419aed3aec6330abc2f60318e4e019bde8803ded6d9609a5e753e96202a20e462d82925c5f22dcfb5e3ce83a5818df	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1274a534a0c4fb70181bf77b480016629fa3afd8dc33e077bc5896481687038640bb90658ac944df1a33b886cff950005f676d5b7fa9713ac67e7aef6b2b0eda7b2d72a39f7f8f157729631417d3f3de5929f1c700125fb6af4ad3dd016dfc90ac019d078316dcd07d7af5c331f7b92c473ac1286f149320efbcd4f0be67895edff39540e996517c6947f2bdb67bd15950270f7fee4f24d6c3d40ac9f66dda2491f852b0056403df0aa728950eab62956f7eeff4941a5477461ad9cf62b
697a878d-893a-82b0-8c69-30d7e267bef7	53	2024-01-01 00:00:01.787684+00	2024-01-01 00:00:01.787684+00	2024-01-01 00:00:01.787684+00	2024-01-01 00:00:01.789571+00	2024-01-03 00:00:01.789571+00	0	172800000000	172800000000	\N	1	201	t	completed	\\xf11fc000cfdc4a4abd5f4ef9b6286393	\\x00000000000000000000000000000000	default	sql	acc-1	sql-interface	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\\x31203230312073746f7265640a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e0a0a	\\x6f72646572
\.


--
-- Data for Name: idempotency_nodes; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_nodes (owner, alive_until) FROM stdin;
\\x01be3c2793117ae1f35f2cef8ce39ca2	-infinity
\.


--
-- Data for Name: idempotency_queue; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_queue (id, token, request, enqueued_at, scope, due_at, namespace) FROM stdin;
27380c4f-3e79-8563-be0a-d0e392813d47	\\xca266509da54eeb4887a006546e4fc2a	\\x010100000004504f5354000000072f6f72646572730000000a00000004686f73740000000b6170692e6578616d706c650000000f6964656d706f74656e63792d6b6579000000067175657565640000000c782d6163636f756e742d6964000000056163632d310000000c636f6e74656e742d74797065000000106170706c69636174696f6e2f6a736f6e0000000d617574686f72697a6174696f6e0000000d426561726572207175657565640000000b782d746573742d626f6479000000046563686f0000000e636f6e74656e742d6c656e6774680000000238300000000f782d666f727761726465642d666f72000000093132372e302e302e3100000011782d666f727761726465642d70726f746f000000046874747000000010782d666f727761726465642d686f73740000000b6170692e6578616d706c657b22736b75223a2022415c7530306539222c2022616d6f756e74223a20312e323065332c202274616773223a205b6e756c6c2c20747275652c207b2262223a202d302c202261223a20225c6e227d5d7d	2024-01-01 00:00:00.930084+00	9159785888781486379	\N	default
4412d929-ec7e-83b1-ba8b-335d6dc5a46a	\\x21a4a6bd231fbdc08652dbf254a2be66	\\x01e5299fea6bf8c12767ed9b3852019b36d9c4749e379e714d95714b071284afb61fe908ae47d57d161207d2bb1054e5462e20b7d5793e57d2cfde3829d7422f56e39db3bc64b9fc94c240aaf6a65fea1a4d7b0e69eba3897d3f29c642da87e04ce5e1cdc610ca43901b47b44e0d08c82a1eb38e8fe540c9805bb3733549dce75f01295f522cac8320b51773aa592304f9feed3746f63492fbc0234a041959faf3ae7af8711d5eecadf83666254ba0d6787422de99f73c56603d84f27da20f905deb9c37b6364203252661b4c884bfb36872f6e1684f4db08cfe9c34e62c7a1c2c3c88883829d206b558dbd3cccb84e21569ad7200825bb115916230ac975dcbd9bab57f62eae49c900f6b88451e40ae6f746b78051fe4ff197fa8825d2503655c77a85f322ba27538e4ddd9357fde8c30bcb5542831595b7a92f64b83cb00f1758c6d45b8ffe5e336b09f75cd152eff7a8843846156ab3b1c4d8b09908cc26f7ac13307836db43d26ab80533fad2da8ba36c048d680e6770dafdaf649cf56c74deb94a24a28acdf62644eb45d9e41dbeb88c4fa3efee8f47434f3e86e6a518697a382558cb6dfbfd6635467ac37b004d494ab8dab1f63b2966395dfcbd1787e21c70aa6	2024-01-01 00:00:01.420727+00	-1027002988059785800	\N	encrypted
\.


--
-- Data for Name: oncekey_schema; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.oncekey_schema (one, version, copy_marker) FROM stdin;
t	12	\N
\.


--
-- Name: idempotency_audit_seq_seq; Type: SEQUENCE SET; Schema: oncekey; Owner: postgres
--

SELECT pg_catalog.setval('oncekey.idempotency_audit_seq_seq', 1, false);


--
-- Name: idempotency_claims; Type: SEQUENCE SET; Schema: oncekey; Owner: postgres
--

SELECT pg_catalog.setval('oncekey.idempotency_claims', 53, true);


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

CREATE CONSTRAINT TRIGGER require_outcome AFTER INSERT ON oncekey.idempotency_keys DEFERRABLE INITIALLY DEFERRED FOR EACH ROW WHEN ((new.scope_source = 'sql'::text)) EXECUTE FUNCTION oncekey._require_outcome();


--
-- Name: FUNCTION _claimed_id(claim text); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._claimed_id(claim text) FROM PUBLIC;


--
-- Name: FUNCTION _decode_headers(head bytea); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._decode_headers(head bytea) FROM PUBLIC;


--
-- Name: FUNCTION _encode_head(status integer, headers jsonb, dropped text[]); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._encode_head(status integer, headers jsonb, dropped text[]) FROM PUBLIC;


--
-- Name: FUNCTION _insert_claim(id uuid, replaces_expired boolean, namespace text, scope text, key text, fingerprint bytea, recipe text, ttl interval, route text, method text, path text); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey._insert_claim(id uuid, replaces_expired boolean, namespace text, scope text, key text, fingerprint bytea, recipe text, ttl interval, route text, method text, path text) FROM PUBLIC;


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
-- Name: FUNCTION claim(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, OUT result text, OUT claim text, OUT operation_id uuid, OUT status integer, OUT headers jsonb, OUT body bytea); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.claim(scope text, key text, fingerprint bytea, ttl interval, namespace text, route text, method text, path text, recipe text, idle_timeout interval, OUT result text, OUT claim text, OUT operation_id uuid, OUT status integer, OUT headers jsonb, OUT body bytea) FROM PUBLIC;


--
-- Name: FUNCTION complete(claim text, status integer, headers jsonb, body bytea, allow_empty boolean); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.complete(claim text, status integer, headers jsonb, body bytea, allow_empty boolean) FROM PUBLIC;


--
-- Name: FUNCTION complete_text(claim text, status integer, headers jsonb, body text, allow_empty boolean); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.complete_text(claim text, status integer, headers jsonb, body text, allow_empty boolean) FROM PUBLIC;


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
-- Name: FUNCTION stats(namespace text, OUT open_claims bigint, OUT oldest_claim_age_seconds double precision, OUT completed_records bigint, OUT size_bytes bigint, OUT sweep_lag_seconds double precision); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.stats(namespace text, OUT open_claims bigint, OUT oldest_claim_age_seconds double precision, OUT completed_records bigint, OUT size_bytes bigint, OUT sweep_lag_seconds double precision) FROM PUBLIC;


--
-- Name: FUNCTION sweep(batch_size integer); Type: ACL; Schema: oncekey; Owner: postgres
--

REVOKE ALL ON FUNCTION oncekey.sweep(batch_size integer) FROM PUBLIC;


--
-- PostgreSQL database dump complete
--

\unrestrict ODdYhJoUQZZeGqslYDbDHuOFSbQTrdC2FhsNtF0Yi9XeinKKTBo6nXk2xd8T7h3

