--
-- PostgreSQL database dump
--

\restrict sde4tkJunejhRT07LMD3icbErjJVX90ZfojH3rtIHXQqaTA15qgwg4bQKvQOEh3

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
    ELSIF claim ~ '^[0-9a-f]+:[0-9]+:[^:]*(:[0-9a-f]+){1,2}$' AND strpos(claim, ':') = 33 AND length(split_part(claim, ':', -1)) = 64 THEN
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
        IF split_part(claim, ':', 5) <> '' THEN
            -- Add a header before the empty line that ends the head.
            head := substr(head, 1, length(head) - 1)
                || convert_to('oncekey-request-digest:' || split_part(claim, ':', 4) || E'\n\n', 'UTF8');
        END IF;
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
27380c4f-3e79-8563-be0a-d0e392813d47	1	2024-01-01 00:00:00.323615+00	2024-01-01 00:00:00.323615+00	2273-11-01 00:00:00.323615+00	\N	\N	630000000	172800000000	2592000000000	\N	0	\N	f	processing	\\x346abd5db31f2b680124d76284978764	\\x61636365707465642c20717565756564	default	header:X-Account-Id	acc-1	queued	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\N	\N
42084474-97ab-8541-b302-00487cf31b00	2	2024-01-01 00:00:00.329551+00	2024-01-01 00:00:00.329551+00	2024-01-01 00:10:30.329551+00	2024-01-01 00:00:00.333404+00	2024-01-03 00:00:00.333404+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\xf15792b2cb7103eaaa0f74669cfd6212	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	failed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203432392073746f7265640a782d73657269616c3a310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226661696c6564222c2273636f7065223a226163632d31222c2273657269616c223a317d
64796f64-4ed7-89db-9b22-c3f9ab7c787c	3	2024-01-01 00:00:00.334899+00	2024-01-01 00:00:00.334899+00	2024-01-01 00:10:30.334899+00	2024-01-01 00:00:00.338856+00	2024-01-31 00:00:00.338856+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x551eebd5bab854196871b1526fc7b4e6	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	unknown	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	upstream status 502	\N	\N
273fd428-81ce-87a8-9baf-339aef04309a	4	2024-01-01 00:00:00.34039+00	2024-01-01 00:00:00.34039+00	2024-01-01 00:10:30.34039+00	2024-01-01 00:00:00.342654+00	2024-01-03 00:00:00.342654+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x07cb49cd31f6e8fb8f9d3c661702b6be	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	too-large	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x3120323031206e6f742d73746f7265640a782d73657269616c3a330a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\N
6feccad7-becc-884d-9633-16c83401a462	5	2024-01-01 00:00:00.344014+00	2024-01-01 00:00:00.344014+00	2024-01-01 00:10:30.344014+00	2024-01-01 00:00:00.3463+00	2024-01-03 00:00:00.3463+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8154cadf24205a6c33361f75c650e18e	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	json	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a347d
6c8eae25-c603-80de-bdf7-468a2a923bb0	6	2024-01-01 00:00:00.347491+00	2024-01-01 00:00:00.347491+00	2024-01-01 00:10:30.347491+00	2024-01-01 00:00:00.349774+00	2024-01-03 00:00:00.349774+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\xc5698114328c87a401a943ae63f38c22	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	server-error	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203530302073746f7265640a782d73657269616c3a350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365727665722d6572726f72222c2273636f7065223a226163632d31222c2273657269616c223a357d
1f537646-7988-83e0-a935-80fb9643c075	7	2024-01-01 00:00:00.350974+00	2024-01-01 00:00:00.350974+00	2024-01-01 00:10:30.350974+00	2024-01-01 00:00:00.353208+00	2024-01-03 00:00:00.353208+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5625ef6fe1a20a6daeac8ba14268bc4d	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	binary	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a360a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\\x000000060405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c
b790a84f-5c4a-868f-8242-8a8b91fce074	8	2024-01-01 00:00:00.354412+00	2024-01-01 00:00:00.354412+00	2024-01-01 00:10:30.354412+00	2024-01-01 00:00:00.3566+00	2024-01-03 00:00:00.3566+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5ec4e1a79b46d67474a8cd95b164c12a	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	empty	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a370a7669613a312e31206f6e63656b65790a0a	\\x
7b378bb9-6b20-82b3-8aa5-e94de05c085d	9	2024-01-01 00:00:00.357744+00	2024-01-01 00:00:00.357744+00	2024-01-01 00:10:30.357744+00	2024-01-01 00:00:00.359915+00	2024-01-03 00:00:00.359915+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xcfcd1cf70528c60c2ba2a0cf3ab728c1	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	no-content	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230342073746f7265640a782d73657269616c3a380a7669613a312e31206f6e63656b65790a0a	\\x
c125ca7b-43c6-84c1-8cfb-813fe062b4d8	10	2024-01-01 00:00:00.36107+00	2024-01-01 00:00:00.36107+00	2024-01-01 00:10:30.36107+00	2024-01-01 00:00:00.363382+00	2024-01-03 00:00:00.363382+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x863bb928ae8bee06d3ea3c1a9659c3db	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	repeated-headers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e3b207469746c653dc3a90a782d656d7074793a0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a2272657065617465642d68656164657273222c2273636f7065223a226163632d31222c2273657269616c223a397d
ed12a203-18a0-8375-b4ab-62110e796045	11	2024-01-01 00:00:00.364664+00	2024-01-01 00:00:00.364664+00	2024-01-01 00:10:30.364664+00	2024-01-01 00:00:00.367029+00	2024-01-03 00:00:00.367029+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0f9289fac5b50c4416cf0cca77c9b0d3	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	trailers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x32203230312073746f7265640a782d73657269616c3a31300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a782d636865636b73756d3a310a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261696c657273222c2273636f7065223a226163632d31222c2273657269616c223a31307d
c8de5694-4fbf-8226-bd30-43f634e1dc13	12	2024-01-01 00:00:00.368365+00	2024-01-01 00:00:00.368365+00	2024-01-01 00:10:30.368365+00	2024-01-01 00:00:00.370601+00	2024-01-03 00:00:00.370601+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xb944696adac58d89ed73f4ec4f22f4df	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	traced	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x33203230312073746f7265642031313131313131313131313131313131313131313131313131313131313131312d616339613832353936393738366361640a782d73657269616c3a31310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261636564222c2273636f7065223a226163632d31222c2273657269616c223a31317d
c9fa99c0-44ab-8692-9215-5916178d7f58	13	2024-01-01 00:00:00.372102+00	2024-01-01 00:00:00.372102+00	2024-01-01 00:10:30.372102+00	2024-01-01 00:00:00.37442+00	2024-01-03 00:00:00.37442+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0c1e0ec38982a983a1eda7c7ac8811d3	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	compressed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31320a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a636f6e74656e742d656e636f64696e673a677a69700a7669613a312e31206f6e63656b65790a0a	\\x1f8b08000000000000ff15cc310e80201044d1ab6ca646b36aa59de7100b4c88858889b015e1ee2ce5bc647e417a041b61b7c2ec5718827b3f8959711a67f68b4a7677d27d4409c150fec51b2ab89406ee871eb011f5ac0d31f0bcf550000000
be231067-70e1-848a-a988-cb1790595043	14	2024-01-01 00:00:00.375619+00	2024-01-01 00:00:00.375619+00	2024-01-01 00:10:30.375619+00	2024-01-01 00:00:00.377814+00	2024-01-03 00:00:00.377814+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x89e3778aa9f1e7259557f6676f93ef36	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	query	\\x7ace7dec8720f45fad43537ed9302c2835190f768f5f0f3b58152a00a59df363	v3	/orders	POST	/Orders/	\N	\\x31203230312073746f7265640a782d73657269616c3a31330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227175657279222c2273636f7065223a226163632d31222c2273657269616c223a31337d
f8912922-df75-8b06-828d-a91a193c9969	15	2024-01-01 00:00:00.379027+00	2024-01-01 00:00:00.379027+00	2024-01-01 00:10:30.379027+00	2024-01-01 00:00:00.38123+00	2024-01-03 00:00:00.38123+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4c3d15543ecd8f7a62ef4942eddbc24b	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	form	\\x62bd0ba298025d96d708e4c269a72bae210284173a86c99253663e6f6e2f168c	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31347d
eae8e5eb-1e45-822c-b5e1-75ed797e9a7a	16	2024-01-01 00:00:00.382459+00	2024-01-01 00:00:00.382459+00	2024-01-01 00:10:30.382459+00	2024-01-01 00:00:00.384673+00	2024-01-03 00:00:00.384673+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x334707d1394a00fed629ef3e6c748681	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	multipart	\\x012678edc07b36257ba48e02aeed7bc8b790088938bdd4c70dd4066ef3bda3fc	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d756c746970617274222c2273636f7065223a226163632d31222c2273657269616c223a31357d
46224a5f-0c54-8453-a9a3-bee8b2d0f368	17	2024-01-01 00:00:00.385874+00	2024-01-01 00:00:00.385874+00	2024-01-01 00:10:30.385874+00	2024-01-01 00:00:00.388075+00	2024-01-03 00:00:00.388075+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3855af725f3060b4e7b754415b83f426	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	invalid-json	\\x05da7e92657eb028416645871eeb5cd561f8152470f25fe48a050d410331bef9	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31360a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22696e76616c69642d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31367d
4c5865a2-75f2-80b1-9b34-f4e9b1b086ef	18	2024-01-01 00:00:00.389318+00	2024-01-01 00:00:00.389318+00	2024-01-01 00:10:30.389318+00	2024-01-01 00:00:00.391431+00	2024-01-03 00:00:00.391431+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf60d6269660ded58ddbb6ead0e92221d	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	method-override	\\xaa1df34906573f03e333b735da955a83134a230a52d251b8d8b60f76be428c8a	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d6574686f642d6f76657272696465222c2273636f7065223a226163632d31222c2273657269616c223a31377d
d0156199-2a5d-86a6-ac98-6a2d01eaeb54	19	2024-01-01 00:00:00.392609+00	2024-01-01 00:00:00.392609+00	2024-01-01 00:10:30.392609+00	2024-01-01 00:00:00.394626+00	2024-01-03 00:00:00.394626+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa9eb71acd3cf7cc2af270dc93cb060ab	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	recipe-json	\\x9a5bbe1876a6ebb117027ee5c862ad02398d30be7151f1315ccb82ea3ba64d91	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31387d
243bcd39-0784-8cde-89ed-89016dc2fc12	20	2024-01-01 00:00:00.395772+00	2024-01-01 00:00:00.395772+00	2024-01-01 00:10:30.395772+00	2024-01-01 00:00:00.39779+00	2024-01-03 00:00:00.39779+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9168a3c679f10a890d71ffeb3583d04a	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	recipe-form	\\xd6a1f806fa6b21c0ee521af09bef97f42f8304b3dfda6cafff4ba0bd66bec2d8	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31397d
c96f6806-a1ed-8385-bfa3-5001610efd44	21	2024-01-01 00:00:00.398962+00	2024-01-01 00:00:00.398962+00	2024-01-01 00:10:30.398962+00	2024-01-01 00:00:00.401039+00	2024-01-03 00:00:00.401039+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x967b3989d284a591a9edab4f28e50ed4	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	quoted,"key"	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a225c2271756f7465642c5c5c5c226b65795c5c5c225c22222c2273636f7065223a226163632d31222c2273657269616c223a32307d
6b35e308-75f2-86fd-8d9d-ed42ed651859	22	2024-01-01 00:00:00.402238+00	2024-01-01 00:00:00.402238+00	2024-01-01 00:10:30.402238+00	2024-01-01 00:00:00.404235+00	2024-01-03 00:00:00.404235+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa5017b998587e595c8bcc80a432c0fec	\\x6c6828ecf920421ba125036e389a5ff2	default	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0c09500be867825779fc3ef8b4d0ceca34b07c7bb66d1948ee7c3452b0dc5721	v3	/composite	POST	/composite	\N	\\x31203230312073746f7265640a782d73657269616c3a32310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6d706f73697465222c2273636f7065223a226163632d31222c2273657269616c223a32317d
86f89f70-fcad-89c7-8569-d0c5c87ea4a5	23	2024-01-01 00:00:00.405465+00	2024-01-01 00:00:00.405465+00	2024-01-01 00:10:30.405465+00	2024-01-01 00:00:00.407487+00	2024-01-03 00:00:00.407487+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa90a401df9c7f13854d5a5b558899dd2	\\x6c6828ecf920421ba125036e389a5ff2	default	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x264a9a46b3fbd0766f35067f1a23441e8d01dd750c31a7f38e3546a018edcd44	v3-no-payload	/webhook	POST	/Webhook/	\N	\\x31203230312073746f7265640a782d73657269616c3a32320a7669613a312e31206f6e63656b65790a6f6e63656b65792d726571756573742d6469676573743a343039393363363339666662356631336130613265663563393363393635663130623430356632623837613337393237323338316461326462633135386466610a0a	\\x
1497765b-864d-8055-a793-06c64d2049c4	24	2024-01-01 00:00:00.408484+00	2024-01-01 00:00:00.408484+00	2024-01-01 00:10:30.408484+00	2024-01-01 00:00:00.410432+00	2024-01-03 00:00:00.410432+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7dddca2807d54eaa50899f73d0ef0291	\\x6c6828ecf920421ba125036e389a5ff2	default	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22617574686f72697a6174696f6e222c2273636f7065223a22222c2273657269616c223a32337d
405cdef4-54e9-8d74-84fb-b72b36f835b0	25	2024-01-01 00:00:00.411526+00	2024-01-01 00:00:00.411526+00	2024-01-01 00:10:30.411526+00	2024-01-01 00:00:00.413518+00	2024-01-03 00:00:00.413518+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x93af4ffde57286089ff141b5a6d62dc9	\\x6c6828ecf920421ba125036e389a5ff2	default	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6f6b6965222c2273636f7065223a22222c2273657269616c223a32347d
1e16e6de-b62a-8a06-ae5f-f6f639a41c1f	26	2024-01-01 00:00:00.414603+00	2024-01-01 00:00:00.414603+00	2024-01-01 00:10:30.414603+00	2024-01-01 00:00:00.416599+00	2024-01-03 00:00:00.416599+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf1960d6c2b6b1d849b4d3b609a0edbdb	\\x6c6828ecf920421ba125036e389a5ff2	default	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365637265742d686561646572222c2273636f7065223a22222c2273657269616c223a32357d
4412d929-ec7e-83b1-ba8b-335d6dc5a46a	27	2024-01-01 00:00:00.525092+00	2024-01-01 00:00:00.525092+00	2273-11-01 00:00:00.525092+00	\N	\N	630000000	172800000000	2592000000000	\N	0	\N	f	processing	\\xce77044508a779adf5ec07be1a57ed44	\\x61636365707465642c20717565756564	encrypted	header:X-Account-Id	acc-1	queued	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127996d91d1f97c16f549059dcae97e37756781bb5e9a5c9f5864cbe4cccfe1cc856fed395ed2a8fbd0c75a604cebdfd7ad97b450d6631e2a35846bd8b0d39d4df9e3961cb60cc3bc766429ed99c0075b17ea14	/orders	POST	/orders	\N	\N	\N
d7a8aff7-554f-8854-8458-0939cdff4f0a	28	2024-01-01 00:00:00.531193+00	2024-01-01 00:00:00.531193+00	2024-01-01 00:10:30.531193+00	2024-01-01 00:00:00.5349+00	2024-01-03 00:00:00.5349+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x5ae8072ab625fe3835e95651a0b35f30	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	failed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12784bfcbd0e126d5b77cfdfbc7bff004483de386447ef588e2a973d87d73c0df7f4f4e4d5c2c06797d0e52d97a090165eb096e2fc9b7bd15433cb61ad20addc5792ff1740a077b831d2b8288531adc1c4583e3	/orders	POST	/orders	\N	\\x3420343239207365616c65640a0a	\\x01e5299fea6bf8c1272aa42c391619df01000e19104fda2cca9f5deb2cdc18022f74799dad1f2862df3fac65fb598d361fc74d2660172db6177ccd0b3a33e9f0d4ed5538611367d5fe2626b5a627b934d1dd0665811578d079422ad8d99294d66c1a8694ccdf331166140ac69eeb5e245589acf37283d35ec0e516a609c8236239d787ca3d51566eac1d26e3635973522352b65781b0ac447429ee6dd40c4160b847af5b0aea5e620a35089c51fcff7ceab049c6c490e1f311534d513bac6ff784
08bc744a-fff2-8102-b2eb-d951f7f32170	29	2024-01-01 00:00:00.53635+00	2024-01-01 00:00:00.53635+00	2024-01-01 00:10:30.53635+00	2024-01-01 00:00:00.54012+00	2024-01-31 00:00:00.54012+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\xa6facb59a24045296bb42a647ad70fef	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	unknown	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127db5848c1e5320bd9b5dff1eaddba0c4fcff1e9ee85aa88303ba15dba89b0355ace6a7092f51b11b9291988accf77cf41d7807234340504dd698066bedf4a9b8de73af875b64fed62cbddee7f10de2d1840d2	/orders	POST	/orders	upstream status 502	\N	\N
b5dfabd4-f905-80e4-b7a9-13f42f66c015	30	2024-01-01 00:00:00.541564+00	2024-01-01 00:00:00.541564+00	2024-01-01 00:10:30.541564+00	2024-01-01 00:00:00.543833+00	2024-01-03 00:00:00.543833+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xde042e97876c3ed4e7ee1c73d41dc170	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	too-large	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127a23b573adeeffb15a4432675e7fb84832569f193e0f3ae3197694bd8d7484faaabaadf9a029698836f4d19793ef4453acf47cbe77015ecbc955a3c8f8cdeae0b4703f3f35eb341450af82845273545313e10	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127bbb57367bdd42b5255b4e285cc9911045863667606b634614387aa7172b5542b2344fa6f090efcbdf14f11c34ce03841ac91661e5839e13e94fb95b0e1a73645da01a8e2a03fd6e1b6e7ef559f6b80cb2b88687d2fd0855acff67469f7439535c627629941a0859afb2ec284ddc8ae4e32a51a40aa76e438d967221dc39d70ca1fce7de69c3019e38d4411
91f47bf5-760b-8759-9bab-ea2f10b0fa9e	31	2024-01-01 00:00:00.545125+00	2024-01-01 00:00:00.545125+00	2024-01-01 00:10:30.545125+00	2024-01-01 00:00:00.547334+00	2024-01-03 00:00:00.547334+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x18c9a0068b6aa0b82c78cf9cdae43830	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12711c43af4949749eeae166e6174d5f04d249c67653fc80acccbaf73fa32372d670a127359b9bfe4fe93055b60dac9c3c95d17f277a73b7b25f00b7080ee8d444b7ae8cacfb88aba977cb239eee454bb83bcab	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12700a7ee30ebe4edd6b98f161e5f7751461bdf5c5240345c7d4712c79dd9ecb8a59996330c1d37d17a624868080d6109e2a2122470209f3509f107bb178cb1920adbbf8f7292c0ecc00dc420e58bf03da0c029a203365ac65f724a78736a4669fe8f8aa79f7d23d06b138a783caa63b6e16f182c1dd4456523e7bb16702461821e6da667f25bb69e8c424096222d164602b38003e4541946b6f4300d9af7eb6d1ff1573afa15f1a10d8a9aace598ab13c3ab722401f9c0
066acb87-45f3-80a6-b98f-27897e57e08a	32	2024-01-01 00:00:00.548487+00	2024-01-01 00:00:00.548487+00	2024-01-01 00:10:30.548487+00	2024-01-01 00:00:00.550598+00	2024-01-03 00:00:00.550598+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x0906e71783213cc48790dbb85e32ddc0	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	server-error	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1274697d03ecae0d524ce5596108ccef2dfd9ae6af77b1a6aa3ab17e7821ce66bda69cd1362908db480f1c2e1cd3f1c1c5246d93d2d05ed7e0c018bec9c58370d03a3c45ada59c11fa5e7152950e83a7180f153	/orders	POST	/orders	\N	\\x3420353030207365616c65640a0a	\\x01e5299fea6bf8c1273ab98648d51e7a0cd93412c0d261d470aa8abaa7e50f7c16a74f384ff1a63642e5a3a06f8be12e3676fa386bcd24da58cd8c0a478c62a41c7eea68b79fc9e511906c68cc69f0029064e95c9e0dabcbfb6fa98b3fd6b9fa624b8c19193e764913f74819e570d20f0be406dbeca927612fbab3df9ab58b22f3ef68c49e3cd448ec4b5320151c784dc7491e924069f26dc530a97203a5cccc85cd4c88dc6c95e2c3cbd5a5cd314e6a0b824dc108f1df7abc7c1990600ed6390cd1f0ed74ff10
9e455e45-c860-8e44-86a5-b0c27a15a3ad	33	2024-01-01 00:00:00.551697+00	2024-01-01 00:00:00.551697+00	2024-01-01 00:10:30.551697+00	2024-01-01 00:00:00.553735+00	2024-01-03 00:00:00.553735+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x626185b363332d0a1d8ad5d753b1c240	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	binary	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127821f0eaa1f1ece3aeb7b2db510b0ad1da948c3a706ea0cf2cdd85ce687488dae7a0b29eb9d79db22fe0fcddce99b474f41c2ff77bf1f851c88e321a6c8bb7a879ac51b4ee459445c73ca38ff3ed7ffdab841	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d535aaf14b8597724dca810abbffbe7aa9e470415148a87b7574089cd5747b1a79bb1098f00575d37b9c082460ba0b9fb8d3ffff29e485ddde9e45f13c6c52f8e20de7abccf0f4abf91ae474601473d4bb5dcfcc979516ffa8afbb9ddc8ca011472c1ea83ce7aa30404d5da6f49662ed205e6f8d452ed8d49a18a0d40b27a6a1b1724c779a958dcdc84ac1e0791d87d09541aedae95ffecdd0b5ba7d0b1dc997a03bb43e589bf58faa7336a5d9575ddffc8e8c867c75a9fd503f55300b823659f9333ec2b4dba4efd73cdda32214f657a780bc84c74f676b3887527b4096470b2d7e536493198c0988660e6bb73ec9e3259783e83272c07ef4f8504c8d35ac3b0abc320508386bb7e13fd9f2b5c148e71fb92315fdf3af0f07ee680d91e9ee1995bd29e4defc2b2ec105fb692a099018990f14969b47559575b0a1636b75a89f9530bcb5fcfa50b99e701fb4bf665538ae2bb3a294750f4e1dcec6095322328f896158033fd005a574069aba0aad2ddbd8b63c4247411815cb48fbf95c76b607243e8df63d7880d1078f3bf347e7cfdad5a78a8bd124f9129bfdeeec6dc34a02a9d25ab5049dd81032a08af447fa561febb500
de9d186b-a74c-8e9a-87c1-0c1f7be30259	34	2024-01-01 00:00:00.554827+00	2024-01-01 00:00:00.554827+00	2024-01-01 00:10:30.554827+00	2024-01-01 00:00:00.556874+00	2024-01-03 00:00:00.556874+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfffe711a5313f205dca96fc1774a3814	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	empty	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12783d921d26c831389167a053845858711e45eb375340271a3c14919a078ac8f35fc5150351cbadcb2baf03fef52cbde7ddda2701d7be993979e6591c5e611743a3e2a35fb5fa34404be405e032cead2891c54	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f086079cbfef820bec2925d46672f9f03f62470b0ce099439b3fbce9f8a8b378c61e814801d45641c7b3e1b7c92344d84ac593876355b5ea39db9d6fe0e28cbf2f24997efb52430af31b3a8150e4f6a8719d3c4c946df072cecccef104f5239cac
c67ce43d-117e-8c70-8844-db15a81e76c0	35	2024-01-01 00:00:00.558042+00	2024-01-01 00:00:00.558042+00	2024-01-01 00:10:30.558042+00	2024-01-01 00:00:00.560026+00	2024-01-03 00:00:00.560026+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\x37a4b79a5ccc322d7d77930973f3cdfb	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	no-content	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127310a350eab491cfcc6971b7afe326cee33936dff3a79128b50a549ef4a92f5b18e61b298689dc5a9522d1f936729c85c5c5fca5c05e5375c91add172dc2accf4fc871db249da04a39e17ac2700f66ad00197	/orders	POST	/orders	\N	\\x3420323034207365616c65640a0a	\\x01e5299fea6bf8c127d95bdce20bfdce750935920f72568c446278d35e874dde1f9f2d5ac10f85467c289d8ddd90d80995c46cce6dca634008d9095fd292e257df9969cab3049f5c6e2f2baf17ed6b6eb7c76bdc0f4b5fb5752ad783218d89520b85953b2ee988aa12d8
568526bd-7da4-877d-8881-183b3ebe276d	36	2024-01-01 00:00:00.561077+00	2024-01-01 00:00:00.561077+00	2024-01-01 00:10:30.561077+00	2024-01-01 00:00:00.563173+00	2024-01-03 00:00:00.563173+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x346a33b241e3a9d31ef8c8915a9a580a	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	repeated-headers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d940fa729b8241c5a3d8aa615aabbba13158e6b764ece52c7a7ec50fcdc9e0b3d2cc67f302dad5165492f0d7047b564be7f94b24af4e1f1411fdfa3ccaec531cb0796975e2d9866da7ab5c9029747a263451	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127eab138b3fc1104599a689db0dc0e309d3052862b47a79ea1a22e07bf3e1cf52cc9c3402ba074a9d1f328425636ea94c9dcdcc39fa7c59499a852b165baa0de9cbf7d5023b74ee7566a06741dcebf5326363a1da77f801ef850bedd3f295fa125780ab4d1e11d50c6738a329a152b6f552e9b3ee99d145dc14860e6be4413dc44c25164e0c600cefaee358a1ab5275c8ea3454fb1ed3bf4aad924218d6cb8815f10c56b7a1cc6f00cb556d38a7420d90b198ed6357ab757381442791e2881eca0b04636f723356607cf7fab4650356ec16698fb4c883bd0286561dd9e9e29a7d618a45d5b9c27c90d15
325c14f7-1f12-84d6-aa0b-d6e7631dad04	37	2024-01-01 00:00:00.564347+00	2024-01-01 00:00:00.564347+00	2024-01-01 00:10:30.564347+00	2024-01-01 00:00:00.566536+00	2024-01-03 00:00:00.566536+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x7d67506616d3de11b05209b360ca63ee	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	trailers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12751b531f0c1b6bece480532deed15caa0397751a56c07c2ba854e10f0479ae6dc21f17b92c80bc07ec6c10e4188a0925ba2503d0306daa737d864ea381d62e0ef21d14e7351e41aadd789efd3dd1b5a108303	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1273630d5a4c0e064ef531c03a48515fd2745b8b3ed5bd012693f8ccec090e0eaf838894fb7f16b77548c2c90e9be59ee69406056f28f149db08fc1f4e071af2ad6e113910edd56a71333dd9d4c20bcff680683c73a90b9b33260789a43aeb21be6eec5d9115817a8cc12d4ddb5dd525556729e8f14ed0d469e4b2720a5ff5b734a3cd02107e5e53c6031ea36fb3d47deea07c90b1b6a2f319bcdd104ff09c7aa13a90399149378b203fa9feb42a6590541d1c2dcbcd7154e2ce5d0401d9da112716723dff5bb2739bc8888
3778ec08-95cc-8c2f-99bb-91a2246cfbd1	38	2024-01-01 00:00:00.567751+00	2024-01-01 00:00:00.567751+00	2024-01-01 00:10:30.567751+00	2024-01-01 00:00:00.569861+00	2024-01-03 00:00:00.569861+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa7a7b267a00324e62cf7297d952a8824	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	traced	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1275107b43e2b1c0a2ecab7ebb734565d83d2cceb45f537328b4a3e461f9ceb6bbc187a4c9112e9ac85a706c8723ab6f8698e45e5127d39d0ae4992cf9836c2d0f6315247d4baf23b6b982d7e12b6c9dab6fe8a	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1273748bff1929ee5f98648bd7fe79dea2b56d227a41c54bc7b6eb55eda4640d2bf8048f471c346a6b49ad6cc3383bf179be4ebe92bc3e81e8ab8b10f09947da004f708255fa4f2b58b0a3d554d90d3cc704b4f3efc3a138142172ecb9971d08f1990ea3a46f0ac7fefaa31c24c2c7bc976c643bbd502cf03e0c3ae1901180206ca1e85f7392626187ab2399be0f462607a78d3d9271602566122c7e51152d9343b0609d5df45612eb32e6464cfab33d71e9e94bacca2b02259e12bb87762bdd49077e5d14e6cd08e6df2f4329916bee903d1f1fce464c59d2aebc2d0f82f37552745a5041ca0a7d340542e7fc849
80e756c7-3495-896a-9253-d663b76e64c4	39	2024-01-01 00:00:00.571439+00	2024-01-01 00:00:00.571439+00	2024-01-01 00:10:30.571439+00	2024-01-01 00:00:00.57351+00	2024-01-03 00:00:00.57351+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3908a1edde92c50603f67d6076122562	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	compressed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12778cc9f1632aa7d1801477d1267b5a05c7b21925abd64f505e6da1a8980135b7eec640635509f2b917aed34b9c4d6bbd00f6ca852144bd7ca5ad5602be56422eb88cecc23f15a080ac7459b31874041e698c0	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127842c33c7c43831ca79e278f5d8e3b88c1d84d3cb3517336e736e49170c66cc13f0b38e8271bb310ba4fb5f87c8581b95a0e614a81729cdc9d027ed781a92ed4578ecb8a84081f989061509ece73e713c0636efd08051a5d06daa4f16ddad34e672f69dd418118e68044ed8f57b449a48aacf9897f04f0777b966fe775ed704c1f1c67c412dd78614a34b00b1bebf2a6245940a723a939c6aca62ff3f5b78791d8bda4af9339d1a404e78a36e89768e4ed857869f3cc0625e64b9ebccdf2c12f2646254028a810df70843c91d08d53fcaa60c82cabc40116e7c8f631adf838df5c95e9bb3f7394542324f7ef515fb37b5c584b99e218a662a5f584f7d99f1
4b941da2-52be-80e9-a0ce-6d1758317ba1	40	2024-01-01 00:00:00.574553+00	2024-01-01 00:00:00.574553+00	2024-01-01 00:10:30.574553+00	2024-01-01 00:00:00.576561+00	2024-01-03 00:00:00.576561+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5f0c5e1268c4b84352ac9738a5970f55	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	query	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e8e92e0c34ce58c2972823490541176fad49fdb8269025095ed752b7d595f1abc0f680e1fe8dcd602f910bbfb1f02b2c3f4c6dc79a8130d4b3de868c5815c9793f0056ceb0da7c494ecdde9440674bac96d1	/orders	POST	/Orders/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1273838ee5b6621de3fa87290d773171027072e3b7ff942766da381a021aca4bbdbd3b185b24aab94be3048de1b05d2a35704652681a4574a95cb31a8da29d6c973a1223dfc6e4ff60490b3e4c551204244269d179282bd263b525d112c36abbfa02997392a3bcbd591ef347ab7977917ee1d851609efa571d1131a03b7ce58acd0c32b77569015fca33bb63bfaaff47d990dcbeea802d5268ac70e526dd18bc0e81a1c3f955c49f99a94b96e243ca9bf04d1f6e055f388f17e4f
c711e0af-ba27-8cfb-a477-dc06dad4b287	41	2024-01-01 00:00:00.57762+00	2024-01-01 00:00:00.57762+00	2024-01-01 00:10:30.57762+00	2024-01-01 00:00:00.579678+00	2024-01-03 00:00:00.579678+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xbed3501cc94f573f002fef6a12fd88c5	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f94e437b463af23a4dd6b884a6244f3edd0337370f5daabacdeb9b98be268f4810ad9c4a46933ec45e71e260be304232a8918ad5b2ca251503102f4e5438e38e998d96c9ea68604f1dfa0c8058600338e827	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127b024378d4faf1cbfb21d535e5720074965f589eb1494cb8b953484a130604dc2eba77407ab2f05b4e07f19feba82c60d643b4beb44793d92805f98c670959bf22d0b0d0895e0914d51f9686e30ea7a1ed742325e71f6bfafd3832ea639d08f3e14fe6b64e4630e358a07684890c9762c2ebdeac050cf94b41381204180e02ac6ef3b7516e1881f84cf7d7cc360d79dc27fb2db5eddbdc7fb1fcd777f7a58aeef8285ebed2a4487f73d74590f52c76c4f9f8092e9100f5eeb
8812a293-f421-8c65-99d3-1ad05b848c0f	42	2024-01-01 00:00:00.580901+00	2024-01-01 00:00:00.580901+00	2024-01-01 00:10:30.580901+00	2024-01-01 00:00:00.583013+00	2024-01-03 00:00:00.583013+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd410379f7774e58a71ffb4718c40b303	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	multipart	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12707d156909f504e012118463afe224aff5d1f921ccd18b92b8dfa1e6678707fd1b30f1d38db0a1bb6b39203310cd9ba7de5fb882968b45a2b54b890a48298a1f70ddda9eef0cf4ba4a0971d0c283da14a82bd	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127742240fd331dc3984413ba020221fe45eb960235004bceee5a080173bc5ce5098fd8e9fdd12d5f99715bf2e2bfc91a3c15b4cd85ec938ec0453d416fe4d141e34dcd11097f1e7698b951e82a72f2f497972eb7f5ab45780c1cbd43f063949643f18c090ac716a6f77ca23d2f61d251ce552c927cc2d1fe69605c289ab18798a9adb1e27dd70bb1305612f97dc70ade1a61ccffc9bba2b51d441af64bb350d4bf5e9d3cd91534057af205bfa2a3c0e6f3b249ccebfc729f5fd9592d82bc
1e2aec87-9564-850a-904d-fb4cf91da49a	43	2024-01-01 00:00:00.584074+00	2024-01-01 00:00:00.584074+00	2024-01-01 00:10:30.584074+00	2024-01-01 00:00:00.586111+00	2024-01-03 00:00:00.586111+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5e603da501566ea50ea09b0b817e29d5	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	invalid-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127826b8a9e6a07302ca497d7a653a03675ed1d28826f54ad82dbe42bf8e7c2e9f3a466f510cc22878a4807785c8ccf22a17c492c9bd753978a57373842aa0bde92d6960e7ac4a2e5819db2562bda051cc22640	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1279b600da4343626ddbb932e8679753e8a179cddb48a542c9bda018807e2c4f8e86a49c2d97b52b610554e28e089518f9b9f6162f9db69e119efc5ce315a08e3d6d3dd0e593c9de50b8a58862515e7e816fa793713c0c1621e942b77f0a604bd0e7da7bb28e2fb2cb1b040af01add798d74d9ec564b886c057afca861e65e97c57fe40d8c6f6c367f9a57110295dfb291d7e368cb627291dae8506a2429349867f3c0f17dd293447071c49baba23119caa349132b397bfb488e98a522ec318d9cd
12756b0c-5286-8590-bfd8-07be15e565ac	44	2024-01-01 00:00:00.587194+00	2024-01-01 00:00:00.587194+00	2024-01-01 00:10:30.587194+00	2024-01-01 00:00:00.589238+00	2024-01-03 00:00:00.589238+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x37bb635c3a9373e1b62ae9b20b45d356	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	method-override	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127060a59bf64a2d293b87ca403b35fd1c436c4fb7b262f69020a089470ea45c0dd35e9e32dc56553a113e846bd7cdbddeb2ef4efbfb1acab89d13b48988d7a1b6b15729f5930e70a4a6abadfe92a6d72ab1cb7	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127a161179c9a2bbab60cb3b080b32b5a48023f9cc39159d1cc30d859d27ef2a14ba91c8c58b459e8b8c81a01a06ec425028983854b90551efbb73ac27fb72671b15003b881a7360d436f7e11dedded5e9d68f8e29211f271215ca08b70d83d7834cadb34910697e2c65a944fc2d86148be9a36f53e5adb1ca250a7de36c60ec9a5f7b5412b2f344966396fe12652143a7a949d8c0bd40d9cf34f91ea8af65fe29f12fc836d4b40d3598b60e0db27a27414950e6ac78a873515e24855c64e5420367d39de
8c7bd95f-97eb-89de-a3ca-8b1c8eec7c6c	45	2024-01-01 00:00:00.590335+00	2024-01-01 00:00:00.590335+00	2024-01-01 00:10:30.590335+00	2024-01-01 00:00:00.592387+00	2024-01-03 00:00:00.592387+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x29e24ce5d4806c4e79a5dce8d8e33f35	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	recipe-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127640149fcb72f45c0cb9ed85a44ec9f227b9974313a6930969767609da85fad40f8135b9ea06f2ead6156a1e0cc0f88777c5b2753159dc07e7de31753dadaad19b55d149c4626920bb53cf486524d49d2156b28fd435fbbccf48d7432f5a153453a6d17900e1a205b8ee121e8c8ecacb75e1579234363d8208f0129864ee15b0b2fd2f044ed0714de9a02ca8ccd	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12774cb20c2b8b5a88577c49ebbdc09228a408511d5a2617d05925eb6d9ac53ac9a17de9b0b09fff3b7cd11f5f8d62578d4075251733dedbc6649ffe823ba61d3717d28281ae059732e37b1757648e339b5d05255716ef883231f7f8e364b776fec87f3c82c97b93f19fd49fbc1bddbddc27d529e3ac18994a0cd6ff349271bb7c1fb46daa8342b42b1cf5d9b13c71ece844251bec46f4a341d2fe14dd124f4dbf0276bc95af1bb55ba7f971b919496abf2d854542769b1a81fc0812a28a7b14c
b74ea7e3-5462-8f58-a4f8-c7db1ee843a2	46	2024-01-01 00:00:00.593466+00	2024-01-01 00:00:00.593466+00	2024-01-01 00:10:30.593466+00	2024-01-01 00:00:00.595598+00	2024-01-03 00:00:00.595598+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfdbd3e3a50e5bafdfadc6d3011dd6125	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	recipe-form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1276b7fd6390bd39b0d4fd108ba66343548e51d09370fb5186a81973adb5cb2f5689cb80b6dc2f41e95d30b093b50d9fbe89ffee028717b7ecd5cd9894d7e96cc21fb7d23a26394c12bd491118ba7f62d8eacea280e27ecc62712404d608a2ac5d17832d0638f6ff999f214ba0435f21255eeabf1c290370231cf14abfb17591fb7c2bd8befdcd7fb1f351e77008a	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1270aa52e531bcf305616e28ecf847d43e78f2d20a3c314c5236834810b77d3609f92c09e0db794b0c42dfa5e9a0eb386172155e6078756f06bea9e9068b03025c042bc87f304cff6f170f53922e44d938bc919050c76b0c761dca4aef47e6bc82e0a3b728e3c17bbefe1e5e494c28797729fd695ffa3a3cd57d46bd528655213df5d0b8400603f4174a176eeeecaaddfd6abc259a0cfe1e19c6a180cdfa6d381ef9a340c7ae4ecc36caac9c7ea4020d823df8cd5d0432c1a4c5ed582d2b51a37
84c9bbbf-51bf-81dd-b7d7-0d967010b77e	47	2024-01-01 00:00:00.596689+00	2024-01-01 00:00:00.596689+00	2024-01-01 00:10:30.596689+00	2024-01-01 00:00:00.598719+00	2024-01-03 00:00:00.598719+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xac0d65048c0bb26da468ae614766a696	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	quoted,"key"	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1278edf8b3df88f8902bd790b04aebe905d2d30b55201e3c8166f7d4fa1e6b00209e8d6a9cb37d3d801c6f54e3b6330422fce68a79cdcdb0e8face3118e2c7383ca7262eaa4e3444b1b1449d88bdbb3b769d51a	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1276352559450716e44954c7375b3de2bf8c98b2d0d3635175c77f19ed0cf1fe7730c14a482e944a6900aead150a175d630c50eb888b37ee2d9ec39995a0847004c9289f5e8b653ed8aae1b029ad1b31c9ecfb19aa9e66f4b1c07aa77aed88e69ce38dda5f9d60d51d1ee68b5b7ed8a8eeeca2a1fa8c4db13c35775e43f5bdd3d95e6be512d677c8f19899dade0a67018d2a7ed24d6e2b14a79aa20ea343e2aeb6069bca6a79be48bbaf212417bf4f5b52521f553cce1165733194217e103840fd1236a7d460153512a7128
3f469ca2-9e0f-8f2a-9593-cdac1b6ef8fb	48	2024-01-01 00:00:00.599788+00	2024-01-01 00:00:00.599788+00	2024-01-01 00:10:30.599788+00	2024-01-01 00:00:00.601889+00	2024-01-03 00:00:00.601889+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9d43f70bf3e8d3629358eef549efaa69	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1273896138d629fd380689c4b2cadc88c2303924c63f6bf6708c6149f821574a91ef24decea5d3120bffcfe8b725b945d7bb7a6adc37b715f974a6c8e094092cd6898dff8e059dea0044f76597f2b65a2b1af48	/composite	POST	/composite	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1272182c0eb110c0cd78f7447a23d9c39bd6426b99b53f66c3410165b6a2db11f245f4016d23808d9dfbf8b41c0b940106acd139897a8b6fd575fe89b9cd764c0a56fc4ab4be63345b25bf405ad3487890a72bd0bd143efc53457b74d2fce55fbe342b469a6b1f4f20f0c295a9dacd3829da5dca9ec337cbca43f8d9cbe46dc44e091047c2ce502a48129a4bba011ea885103f38a8f2433e9df65260c7588ee8f72ee9632a0ae4b84ca8954e50df67cab329d07b2982c324936d4bec410fa
bb706bca-c217-81fe-b6be-78ded006a023	49	2024-01-01 00:00:00.60303+00	2024-01-01 00:00:00.60303+00	2024-01-01 00:10:30.60303+00	2024-01-01 00:00:00.605022+00	2024-01-03 00:00:00.605022+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x383be1973a5349df296f4a92f5112e46	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	path POST /Webhook/ "api.example" ""	/webhook	evt_1	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1272eaefdf15eda2746474a076a85957ba1c8100134f7a5c82f9f0ad9b0fda4122e3b22163cb32afeaf77e2b67d519d2d4434b689de17f4738f3601cea0b5518a67caab9fe77bd2b8fe776d3af7f56157751c7871e743c2ff8cc682b85c4e	/webhook	POST	/Webhook/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1274fb7627c951642e64d2f5706fadc22dc7ddb2d541391c7df6734fe935eed4c8cdc2786ca5f29595ec9621b345715dafa50aba8a5bf16438dff6f3672744406832503506cd4273a36008e842b36e5a2943dcbcb8f4eccadef6b15227a889118792f30a2a92a28ee10df15fcd78d7e0dd1279f9d135a938b2bb9841790893596c114a0388bef8f19536553a7d78ed30d776183bdf45ae716d9d45d892f952b7664f5d01978a6eca2f26961e5a2398961ea35f0f38b1141ad376a11
0a5d143a-02a9-8b5b-88cd-161f531775b4	50	2024-01-01 00:00:00.606046+00	2024-01-01 00:00:00.606046+00	2024-01-01 00:10:30.606046+00	2024-01-01 00:00:00.608067+00	2024-01-03 00:00:00.608067+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x87d690d3076faf06b178630beaf9debb	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1279f06a2eef1e8d2d5f39847a6d28ee48fc2b5dd346d696dab6e80e392c6a1bfe20e78e3b50425357645350cbd2a2afb75f83fdfe8a41b58f08317ff0b7046661e5110fe0cf8b5a2f9d765ac55e02e6320a777	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1270a34bba2d61fc74a82d2af510e1ca773224e284d25997a49c96c097cda5b056c4525101f514d8d82ccbd3cfba37f1c96fd9ed6410538a5b24e20947738a48d100d098a46d3649d131cf4f8a1b77177d7f2678c43e0ffd54540164c5614c3bf10c70aaebcb969573c1999d6ce21ebb2a685d1be74b0a4986c1c3f3d2dcf773ff33f1a334a55842bf7c766dd8e7d74f80a46020ea4cd57d1796304a881d5dc6e97524a1a1f1965c4de21020fbf2c5adf2343d9991291cb16df59f7e3b5
a36eaf54-85af-89c4-b623-19b9d21ff4fe	51	2024-01-01 00:00:00.609085+00	2024-01-01 00:00:00.609085+00	2024-01-01 00:10:30.609085+00	2024-01-01 00:00:00.61112+00	2024-01-03 00:00:00.61112+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x60e1b88d304248b6672c20e2ed7b57f7	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127add9eabaf3fec9ced3544112ffb1b34b665cca619b6c63ae8474c4617e333d8d6986da34b2274f370f4cf8bdafdac36ebb29618760d8fa763e3885dad22bcaebafbfe0c465b1a34b42f02264454c29d118dc	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1277c9d94014c94c499816cf12f001d7efacef33e605679c4cc3119fa845fc67369ecfb17bd0f209d7f454bbae24a98a2eb88bc697afe4d4ba991eaf0e611b5c44735dd9be6e7f3e1ee081dcdfb796196a3a7ab9419e2379de494fa4a50fcccfb6ef7d9e8c6fc7ccf23cced6beb218cdc08a88f8dd7287bc9581cd50162533eee206670720cacf0aefadf4a465253470235840d6c1dc222bb205d17638cae459243d9a7478297e3b7de311d31a19a6bbea7462fc95a92
516e798e-ce91-84bd-a2d9-f01973999c79	52	2024-01-01 00:00:00.612125+00	2024-01-01 00:00:00.612125+00	2024-01-01 00:10:30.612125+00	2024-01-01 00:00:00.614125+00	2024-01-03 00:00:00.614125+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x752b323fe635d5fd21287fa235564d66	\\x93afb20ddf21a18bc7e6b6eeb03e22ac	encrypted	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127487fb6abaa9340afdcd5a2054b33bebafda0019b02fe326c0b10890878267ab12ae03b8ff711e6c0de0419acf608c219017c522e059bd1fe80e559bfd583ff8f5ef597d067a7ee74b00d9eaf545f26c0082b	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1270aa05ef2704998579f3e8e4bb62f83e23818641597c1172a6a63dcf3e8367bc8d6cd1d10006e43416297d5f3d65f3334235cb28029439eeea5948038a8e3d5c4bde5638219e7a89fc911376040efd841f8e5de9d46dce0ec008fa0372c0fe4cc60638dc7bb3338d718678de3a2531c4053f12d42a3842aef1ebd591bb8494bcdbd2d69f39cb29e750cf2051af6bebfe7c680011ae02e11b5a83645d15609bf8e6dc4dc0e8244ee2a2ac4f94e09c5c5d2d6f900f23572922648140a67
697a878d-893a-82b0-8c69-30d7e267bef7	53	2024-01-01 00:00:00.627197+00	2024-01-01 00:00:00.627197+00	2024-01-01 00:00:00.627197+00	2024-01-01 00:00:00.628243+00	2024-01-03 00:00:00.628243+00	0	172800000000	172800000000	\N	1	201	t	completed	\\x35b125631851405197478fef89bb4eb0	\\x00000000000000000000000000000000	default	sql	acc-1	sql-interface	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\\x31203230312073746f7265640a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e0a0a	\\x6f72646572
\.


--
-- Data for Name: idempotency_nodes; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_nodes (owner, alive_until) FROM stdin;
\\x93afb20ddf21a18bc7e6b6eeb03e22ac	-infinity
\.


--
-- Data for Name: idempotency_queue; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_queue (id, token, request, enqueued_at, scope, due_at, namespace) FROM stdin;
27380c4f-3e79-8563-be0a-d0e392813d47	\\x346abd5db31f2b680124d76284978764	\\x010100000004504f5354000000072f6f72646572730000000a00000004686f73740000000b6170692e6578616d706c650000000f6964656d706f74656e63792d6b6579000000067175657565640000000c782d6163636f756e742d6964000000056163632d310000000c636f6e74656e742d74797065000000106170706c69636174696f6e2f6a736f6e0000000d617574686f72697a6174696f6e0000000d426561726572207175657565640000000b782d746573742d626f6479000000046563686f0000000e636f6e74656e742d6c656e6774680000000238300000000f782d666f727761726465642d666f72000000093132372e302e302e3100000011782d666f727761726465642d70726f746f000000046874747000000010782d666f727761726465642d686f73740000000b6170692e6578616d706c657b22736b75223a2022415c7530306539222c2022616d6f756e74223a20312e323065332c202274616773223a205b6e756c6c2c20747275652c207b2262223a202d302c202261223a20225c6e227d5d7d	2024-01-01 00:00:00.323615+00	9159785888781486379	\N	default
4412d929-ec7e-83b1-ba8b-335d6dc5a46a	\\xce77044508a779adf5ec07be1a57ed44	\\x01e5299fea6bf8c1276167cbcb1c3e0305b64f342219fceeafc14c3a3d42c2a34a0c264c5f4b4fa7ccd3ca2aad7c6dc9769be9fd41fc163daf5d522cde8878b35a9d1422e9a2c9a87c207e56cd6aa2d8f25504946f4ea898d868631be8e6ddcd13b92a1299acecda1b412b8219792ab15ca3260c368124602f4ed7c8173e97cb925b8c48c9815f0c38d257752290872274d329fb6243e0a122faec7eb6ffc1f375659e42f5ee87261eb96118ebff9e8bd573463392c85f4aa5ed7ef76d56a5384d1a31405ca84e08e02decca58fb666d022ad695501303cf7a77fca5b7bd9a8d47d471bd293198ce1b2ac6447b1a3dcb2f61da376563d81225f9a3ae72da2905abb4d100f20dce9c0b4272d106d177a1a80613c4ea871d9bd649ff5b8d6f81ace078c69012c4c36ffff0593800fa685d802c1f088e385dec875c4c401956622925e1019c6fb47a6d28c6c7d2d9df041ee8da8eff3eb6aaa82290ad217d8f84741dfc6e0bfa604d3560aff7b1938396d988bae48ed0cf271f375a7169ba8881b885b9973a90ed7970b9adce7a470639ceac71bb0ce259033b32c1c1a59a0bb748f32e8b82675f0e3fa116e1dcabf0f980a2a28c43dd106b8c57748adcdfbfae62ce4031b3	2024-01-01 00:00:00.525092+00	-1027002988059785800	\N	encrypted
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

\unrestrict sde4tkJunejhRT07LMD3icbErjJVX90ZfojH3rtIHXQqaTA15qgwg4bQKvQOEh3

