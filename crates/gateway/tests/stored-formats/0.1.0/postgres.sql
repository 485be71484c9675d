--
-- PostgreSQL database dump
--

\restrict Way0FeHEE4y06QUcjUoV0bXkjdXXHBdeNtlEpGW0NmwLGL72gC8fcR9gtkfJGUP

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
            PERFORM oncekey._limit_idle_time(idle_timeout);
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
        PERFORM oncekey._reject('body', 'at most ' || split_part(claim, ':', 2) || ' bytes, the route''s max_response');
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
    DELETE FROM oncekey.idempotency_steps WHERE id = ANY (expired);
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
    action text NOT NULL COLLATE pg_catalog."C",
    id uuid,
    namespace text COLLATE pg_catalog."C",
    scope_source text COLLATE pg_catalog."C",
    account_id text COLLATE pg_catalog."C",
    idempotency_key text COLLATE pg_catalog."C",
    route text,
    before text COLLATE pg_catalog."C",
    after text COLLATE pg_catalog."C",
    response_status smallint,
    deleted bigint,
    marked_unknown bigint,
    operator_name text NOT NULL,
    interface text NOT NULL,
    source_address text,
    reason text,
    call_id text NOT NULL,
    CONSTRAINT idempotency_audit_action_check CHECK ((action = ANY (ARRAY['resolve'::text, 'purge'::text, 'sweep'::text]))),
    CONSTRAINT idempotency_audit_check CHECK (((action = 'sweep'::text) = (id IS NULL)))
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
    turn bigint,
    due_at timestamp with time zone,
    namespace text NOT NULL COLLATE pg_catalog."C",
    CONSTRAINT idempotency_queue_check CHECK (((turn IS NULL) <> (due_at IS NULL))),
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
    record_created_at timestamp with time zone NOT NULL,
    name text NOT NULL COLLATE pg_catalog."C",
    attempt integer NOT NULL,
    value text NOT NULL COLLATE pg_catalog."C",
    created_at timestamp with time zone NOT NULL,
    CONSTRAINT idempotency_steps_name_check CHECK (((octet_length(name) >= 1) AND (octet_length(name) <= 64))),
    CONSTRAINT idempotency_steps_value_check CHECK ((octet_length(value) <= 65536))
);


ALTER TABLE oncekey.idempotency_steps OWNER TO postgres;

--
-- Name: idempotency_turns; Type: SEQUENCE; Schema: oncekey; Owner: postgres
--

CREATE SEQUENCE oncekey.idempotency_turns
    START WITH 0
    INCREMENT BY 1
    MINVALUE 0
    NO MAXVALUE
    CACHE 1;


ALTER TABLE oncekey.idempotency_turns OWNER TO postgres;

--
-- Name: idempotency_turns; Type: SEQUENCE OWNED BY; Schema: oncekey; Owner: postgres
--

ALTER SEQUENCE oncekey.idempotency_turns OWNED BY oncekey.idempotency_queue.turn;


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

COPY oncekey.idempotency_audit (seq, created_at, action, id, namespace, scope_source, account_id, idempotency_key, route, before, after, response_status, deleted, marked_unknown, operator_name, interface, source_address, reason, call_id) FROM stdin;
\.


--
-- Data for Name: idempotency_keys; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_keys (id, claim_no, created_at, started_at, deadline, completed_at, expires_at, claim_ttl_micros, ttl_micros, unknown_ttl_micros, replays, attempts, response_status, transactional, status, token, owner, namespace, scope_source, account_id, idempotency_key, request_hash, recipe, route, method, path, cause, response_headers, response_body) FROM stdin;
27380c4f-3e79-8563-be0a-d0e392813d47	1	2024-01-01 00:00:01.101059+00	2024-01-01 00:00:01.101059+00	2273-11-01 00:00:01.101059+00	\N	\N	630000000	172800000000	2592000000000	\N	0	\N	f	processing	\\x0b6b5fb44dbab39151aa6daea97b1db2	\\x61636365707465642c20717565756564	default	header:X-Account-Id	acc-1	queued	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\N	\N
42084474-97ab-8541-b302-00487cf31b00	2	2024-01-01 00:00:01.108359+00	2024-01-01 00:00:01.108359+00	2024-01-01 00:10:31.108359+00	2024-01-01 00:00:01.112743+00	2024-01-03 00:00:01.112743+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x5ee791dc56ede864789e14bd1fedd0a1	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	failed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203432392073746f7265640a782d73657269616c3a310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226661696c6564222c2273636f7065223a226163632d31222c2273657269616c223a317d
64796f64-4ed7-89db-9b22-c3f9ab7c787c	3	2024-01-01 00:00:01.114738+00	2024-01-01 00:00:01.114738+00	2024-01-01 00:10:31.114738+00	2024-01-01 00:00:01.11896+00	2024-01-31 00:00:01.11896+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x273e28357b04bc99520ca10a1c8f2583	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	unknown	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	upstream status 502	\N	\N
273fd428-81ce-87a8-9baf-339aef04309a	4	2024-01-01 00:00:01.120899+00	2024-01-01 00:00:01.120899+00	2024-01-01 00:10:31.120899+00	2024-01-01 00:00:01.126653+00	2024-01-03 00:00:01.126653+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6163ff6eed587d399d1efb5f151d1329	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	too-large	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x3120323031206e6f742d73746f7265640a782d73657269616c3a330a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\N
6feccad7-becc-884d-9633-16c83401a462	5	2024-01-01 00:00:01.129621+00	2024-01-01 00:00:01.129621+00	2024-01-01 00:10:31.129621+00	2024-01-01 00:00:01.132358+00	2024-01-03 00:00:01.132358+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2e06a5c2964adaf0153ff5ef0b960361	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	json	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a347d
6c8eae25-c603-80de-bdf7-468a2a923bb0	6	2024-01-01 00:00:01.134053+00	2024-01-01 00:00:01.134053+00	2024-01-01 00:10:31.134053+00	2024-01-01 00:00:01.136165+00	2024-01-03 00:00:01.136165+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x50e8da209759148fedffe626bfa2d4f4	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	server-error	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203530302073746f7265640a782d73657269616c3a350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365727665722d6572726f72222c2273636f7065223a226163632d31222c2273657269616c223a357d
1f537646-7988-83e0-a935-80fb9643c075	7	2024-01-01 00:00:01.137733+00	2024-01-01 00:00:01.137733+00	2024-01-01 00:10:31.137733+00	2024-01-01 00:00:01.140355+00	2024-01-03 00:00:01.140355+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xbdb673d8a7ea7545e05546d62b04333c	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	binary	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a360a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\\x000000060405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c
b790a84f-5c4a-868f-8242-8a8b91fce074	8	2024-01-01 00:00:01.142094+00	2024-01-01 00:00:01.142094+00	2024-01-01 00:10:31.142094+00	2024-01-01 00:00:01.144638+00	2024-01-03 00:00:01.144638+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x573b70b9d0e4a3c3e3d4fd33d53134c5	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	empty	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a370a7669613a312e31206f6e63656b65790a0a	\\x
7b378bb9-6b20-82b3-8aa5-e94de05c085d	9	2024-01-01 00:00:01.146332+00	2024-01-01 00:00:01.146332+00	2024-01-01 00:10:31.146332+00	2024-01-01 00:00:01.148782+00	2024-01-03 00:00:01.148782+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\xf11de7d9259baa93ea3206652d094bce	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	no-content	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230342073746f7265640a782d73657269616c3a380a7669613a312e31206f6e63656b65790a0a	\\x
c125ca7b-43c6-84c1-8cfb-813fe062b4d8	10	2024-01-01 00:00:01.150474+00	2024-01-01 00:00:01.150474+00	2024-01-01 00:10:31.150474+00	2024-01-01 00:00:01.153038+00	2024-01-03 00:00:01.153038+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x11332870f76072820ce69ed148dfed07	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	repeated-headers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e3b207469746c653dc3a90a782d656d7074793a0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a2272657065617465642d68656164657273222c2273636f7065223a226163632d31222c2273657269616c223a397d
ed12a203-18a0-8375-b4ab-62110e796045	11	2024-01-01 00:00:01.154652+00	2024-01-01 00:00:01.154652+00	2024-01-01 00:10:31.154652+00	2024-01-01 00:00:01.157507+00	2024-01-03 00:00:01.157507+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x32348465aeafdedb9b8c36d2fa877561	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	trailers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x32203230312073746f7265640a782d73657269616c3a31300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a782d636865636b73756d3a310a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261696c657273222c2273636f7065223a226163632d31222c2273657269616c223a31307d
c8de5694-4fbf-8226-bd30-43f634e1dc13	12	2024-01-01 00:00:01.159373+00	2024-01-01 00:00:01.159373+00	2024-01-01 00:10:31.159373+00	2024-01-01 00:00:01.162052+00	2024-01-03 00:00:01.162052+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa6511d10eb24112a5cee9ea0cf2b0a6a	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	traced	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x33203230312073746f7265642031313131313131313131313131313131313131313131313131313131313131312d386664303635653638323636323533610a782d73657269616c3a31310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261636564222c2273636f7065223a226163632d31222c2273657269616c223a31317d
c9fa99c0-44ab-8692-9215-5916178d7f58	13	2024-01-01 00:00:01.164512+00	2024-01-01 00:00:01.164512+00	2024-01-01 00:10:31.164512+00	2024-01-01 00:00:01.167316+00	2024-01-03 00:00:01.167316+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2371ff1a8fc216e727b9ae2439757ecd	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	compressed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31320a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a636f6e74656e742d656e636f64696e673a677a69700a7669613a312e31206f6e63656b65790a0a	\\x1f8b08000000000000ff15cc310e80201044d1ab6ca646b36aa59de7100b4c88858889b015e1ee2ce5bc647e417a041b61b7c2ec5718827b3f8959711a67f68b4a7677d27d4409c150fec51b2ab89406ee871eb011f5ac0d31f0bcf550000000
be231067-70e1-848a-a988-cb1790595043	14	2024-01-01 00:00:01.168958+00	2024-01-01 00:00:01.168958+00	2024-01-01 00:10:31.168958+00	2024-01-01 00:00:01.171487+00	2024-01-03 00:00:01.171487+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa8c62e0e68b87397e1cde391f1ca7883	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	query	\\x428dd6b69c657c9514780128083b3c1aa2adb2558d1bb06677074d39a2c3929a	v3	/orders	POST	/Orders/	\N	\\x31203230312073746f7265640a782d73657269616c3a31330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227175657279222c2273636f7065223a226163632d31222c2273657269616c223a31337d
f8912922-df75-8b06-828d-a91a193c9969	15	2024-01-01 00:00:01.17306+00	2024-01-01 00:00:01.17306+00	2024-01-01 00:10:31.17306+00	2024-01-01 00:00:01.175648+00	2024-01-03 00:00:01.175648+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x20363dbf21e659122e057d1c64bd580b	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	form	\\x62bd0ba298025d96d708e4c269a72bae210284173a86c99253663e6f6e2f168c	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31347d
eae8e5eb-1e45-822c-b5e1-75ed797e9a7a	16	2024-01-01 00:00:01.178368+00	2024-01-01 00:00:01.178368+00	2024-01-01 00:10:31.178368+00	2024-01-01 00:00:01.181623+00	2024-01-03 00:00:01.181623+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6cc75d72e073884259fb6c77d36d163a	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	multipart	\\x012678edc07b36257ba48e02aeed7bc8b790088938bdd4c70dd4066ef3bda3fc	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d756c746970617274222c2273636f7065223a226163632d31222c2273657269616c223a31357d
46224a5f-0c54-8453-a9a3-bee8b2d0f368	17	2024-01-01 00:00:01.183164+00	2024-01-01 00:00:01.183164+00	2024-01-01 00:10:31.183164+00	2024-01-01 00:00:01.1857+00	2024-01-03 00:00:01.1857+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x832fd5703b68cbefe551746014ff2ab7	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	invalid-json	\\x05da7e92657eb028416645871eeb5cd561f8152470f25fe48a050d410331bef9	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31360a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22696e76616c69642d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31367d
4c5865a2-75f2-80b1-9b34-f4e9b1b086ef	18	2024-01-01 00:00:01.187956+00	2024-01-01 00:00:01.187956+00	2024-01-01 00:10:31.187956+00	2024-01-01 00:00:01.191256+00	2024-01-03 00:00:01.191256+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x83aae590c5cbec6615081a5b120c18bf	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	method-override	\\xaa1df34906573f03e333b735da955a83134a230a52d251b8d8b60f76be428c8a	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d6574686f642d6f76657272696465222c2273636f7065223a226163632d31222c2273657269616c223a31377d
d0156199-2a5d-86a6-ac98-6a2d01eaeb54	19	2024-01-01 00:00:01.193651+00	2024-01-01 00:00:01.193651+00	2024-01-01 00:10:31.193651+00	2024-01-01 00:00:01.197361+00	2024-01-03 00:00:01.197361+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xd2467ff9671043aefe3c15881a8d1d76	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	recipe-json	\\x9a5bbe1876a6ebb117027ee5c862ad02398d30be7151f1315ccb82ea3ba64d91	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31387d
243bcd39-0784-8cde-89ed-89016dc2fc12	20	2024-01-01 00:00:01.199661+00	2024-01-01 00:00:01.199661+00	2024-01-01 00:10:31.199661+00	2024-01-01 00:00:01.20281+00	2024-01-03 00:00:01.20281+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe1bab1cded1305477beb6805511749a7	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	recipe-form	\\xd6a1f806fa6b21c0ee521af09bef97f42f8304b3dfda6cafff4ba0bd66bec2d8	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31397d
c96f6806-a1ed-8385-bfa3-5001610efd44	21	2024-01-01 00:00:01.204392+00	2024-01-01 00:00:01.204392+00	2024-01-01 00:10:31.204392+00	2024-01-01 00:00:01.20759+00	2024-01-03 00:00:01.20759+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x013acb85a5368052ed7e898ba73eeb17	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	quoted,"key"	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a225c2271756f7465642c5c5c5c226b65795c5c5c225c22222c2273636f7065223a226163632d31222c2273657269616c223a32307d
6b35e308-75f2-86fd-8d9d-ed42ed651859	22	2024-01-01 00:00:01.209568+00	2024-01-01 00:00:01.209568+00	2024-01-01 00:10:31.209568+00	2024-01-01 00:00:01.212592+00	2024-01-03 00:00:01.212592+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2b5e10072ceb7db4ff39421e9c3cb781	\\x6680ca110ba9599be5d22db5bda4e227	default	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0c09500be867825779fc3ef8b4d0ceca34b07c7bb66d1948ee7c3452b0dc5721	v3	/composite	POST	/composite	\N	\\x31203230312073746f7265640a782d73657269616c3a32310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6d706f73697465222c2273636f7065223a226163632d31222c2273657269616c223a32317d
9d96cb5a-0c92-85e6-a07c-e7388c31ccee	23	2024-01-01 00:00:01.214528+00	2024-01-01 00:00:01.214528+00	2024-01-01 00:10:31.214528+00	2024-01-01 00:00:01.217137+00	2024-01-03 00:00:01.217137+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xec2296a0acdaf67ecde5a8565b5eb523	\\x6680ca110ba9599be5d22db5bda4e227	default	path	/webhook	evt_1	\\x264a9a46b3fbd0766f35067f1a23441e8d01dd750c31a7f38e3546a018edcd44	v3-no-payload	/webhook	POST	/Webhook/	\N	\\x31203230312073746f7265640a782d73657269616c3a32320a7669613a312e31206f6e63656b65790a0a	\\x
1497765b-864d-8055-a793-06c64d2049c4	24	2024-01-01 00:00:01.221554+00	2024-01-01 00:00:01.221554+00	2024-01-01 00:10:31.221554+00	2024-01-01 00:00:01.224513+00	2024-01-03 00:00:01.224513+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x001e255e489f910b125cada645181875	\\x6680ca110ba9599be5d22db5bda4e227	default	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22617574686f72697a6174696f6e222c2273636f7065223a22222c2273657269616c223a32337d
405cdef4-54e9-8d74-84fb-b72b36f835b0	25	2024-01-01 00:00:01.227117+00	2024-01-01 00:00:01.227117+00	2024-01-01 00:10:31.227117+00	2024-01-01 00:00:01.23042+00	2024-01-03 00:00:01.23042+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x26515134323ffb46ae7331c3f905fe89	\\x6680ca110ba9599be5d22db5bda4e227	default	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6f6b6965222c2273636f7065223a22222c2273657269616c223a32347d
1e16e6de-b62a-8a06-ae5f-f6f639a41c1f	26	2024-01-01 00:00:01.231949+00	2024-01-01 00:00:01.231949+00	2024-01-01 00:10:31.231949+00	2024-01-01 00:00:01.235192+00	2024-01-03 00:00:01.235192+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x28400f14d9348615786fc5e49d5e60c9	\\x6680ca110ba9599be5d22db5bda4e227	default	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365637265742d686561646572222c2273636f7065223a22222c2273657269616c223a32357d
4412d929-ec7e-83b1-ba8b-335d6dc5a46a	27	2024-01-01 00:00:01.424331+00	2024-01-01 00:00:01.424331+00	2273-11-01 00:00:01.424331+00	\N	\N	630000000	172800000000	2592000000000	\N	0	\N	f	processing	\\x76ff4ebc270c12066974f96ff704e989	\\x61636365707465642c20717565756564	encrypted	header:X-Account-Id	acc-1	queued	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127b90c507e765ac6f87899be6709b2d0dc9419ac7ee8f4cf4527ec0ddf82f0abf25c2fbe8fd34ddc6139b9dbbdcade5652184baeb9ab1156e20cdf4186ef8d1e8833603f66271f9526a34fe712296cc70ef3b4	/orders	POST	/orders	\N	\N	\N
d7a8aff7-554f-8854-8458-0939cdff4f0a	28	2024-01-01 00:00:01.433995+00	2024-01-01 00:00:01.433995+00	2024-01-01 00:10:31.433995+00	2024-01-01 00:00:01.439871+00	2024-01-03 00:00:01.439871+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\xf26b9ec40dc1558282f01f32c2938eb9	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	failed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f63626696c01822084518950e767dbfcdd40ef6f92b74297c51dd1e97356699fd7277530fb04d5cbad08287a29c28e8bb59b4bca678484fc57a3ce04c57409072611e3af276aff0ddebebdf072ffc248a9e3	/orders	POST	/orders	\N	\\x3420343239207365616c65640a0a	\\x01e5299fea6bf8c12721e8647b5cf62cf86333bbd3a00d8941f65b3cdda0288bed1fd85d738001b894548ca337d409667ac8b101917ff599649d7ae9b67b22e902cfc3c4cd6fe7d681eb7ddd6bae6977c544fcc96f27a4727ebb593ebcf14f385f93e4ddfefd8214fba2df6b04a53d3926dc1382fe2b7d4dbf6a471156b5db799968223663cee2e197f71c390e220192094f0ccf86276e890dde0e212041ffe58a1ad6ece3ab9846a56d824bfb7642a2939525fa493db83bb8e5df8c46eb23fc66
08bc744a-fff2-8102-b2eb-d951f7f32170	29	2024-01-01 00:00:01.442555+00	2024-01-01 00:00:01.442555+00	2024-01-01 00:10:31.442555+00	2024-01-01 00:00:01.448188+00	2024-01-31 00:00:01.448188+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\x22a8871ce0e9d78fdf1352ae298efae3	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	unknown	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1277cc9d1a6cddfb48b319f68e27494a110cc3d3e5c387112fa4ca58a61f15dc42bf1b69707de570475c6947e08c602665371547191fa40839ead0d644b0eb5803f5ede6923e9a9dc8945ce2c143670bf81c160	/orders	POST	/orders	upstream status 502	\N	\N
b5dfabd4-f905-80e4-b7a9-13f42f66c015	30	2024-01-01 00:00:01.450376+00	2024-01-01 00:00:01.450376+00	2024-01-01 00:10:31.450376+00	2024-01-01 00:00:01.453496+00	2024-01-03 00:00:01.453496+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf350a10326dd13351cb2f94f18de5736	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	too-large	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127195b33eb93ff4c6bda4c2796ca6765304dfc18174ef76a2e1f6097624c45e53ea046ff9ccb968415f5998b81f19dfe2bb6e1a3b2037571748fe973f7751578a6bd5451c2016e9aacca1605f420c14a30e87b	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1279bf1c5c427163bf4b18312c1557df73622a92df2b0f5d3de84e07d0ad4af3f79300ab05b39274663d13096e9b6cf7a3ce2c58fbfa83b1da9d5f395f6cd7e59151e670e6dade4e90fc9268fe38fa8b25d051b8d35d2f6506750f1709ad178947e42201e05390c90fc23e5725f0b3da0532e6b07cce87d80f20bb19a0a4e640a1d010f4cf329891c0501c85e
91f47bf5-760b-8759-9bab-ea2f10b0fa9e	31	2024-01-01 00:00:01.457393+00	2024-01-01 00:00:01.457393+00	2024-01-01 00:10:31.457393+00	2024-01-01 00:00:01.463638+00	2024-01-03 00:00:01.463638+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6dac22204a4c9097ef863ddfbe24e704	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12738fe8a5cda0f9df10bb9aca2562ca18f55b1cc0a2aafc700b6156e5b6056dac76570edd22bcb2c4d6fdfb5f8db27da61bdb42c0f9d89c0831bdc1b426e26257332d3c978d1428c148cff6a696ac8ec69cff8	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1277515612aa50616171911ea7431c24a6332d155ae8fcc08176046bdbf7f4f1581d4e70e91e8e6a8a8a0cd817f41ab5877068e43dff980711d2bba40eeb3530c992b4360241e75064fdc99eb85f3bc291bc491cf65d2d2fb129b882b7227fd271d72426854547779413aea445e4fcb632f53f7564d06007997c4f0816388abe0b3538aab3011ae482c210376726699036a91ae954b1e477a0646e0662f378b5c3cf4734d969e4b30ce14216f7461ee99384b2c4c1b1357
066acb87-45f3-80a6-b98f-27897e57e08a	32	2024-01-01 00:00:01.477635+00	2024-01-01 00:00:01.477635+00	2024-01-01 00:10:31.477635+00	2024-01-01 00:00:01.483297+00	2024-01-03 00:00:01.483297+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x6a4c93f6e0828855ac5d07e48032f99c	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	server-error	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1275f812d6fb0a6306e6e8b46385d9712799632b3eca80ee15bed8597cd1048d2544c6c255c69b018a0c50911214b8cc7a7ec805ef918140491f91dc9bb68d05380be74be486e90ee10e86f08bc7254cf1a1b15	/orders	POST	/orders	\N	\\x3420353030207365616c65640a0a	\\x01e5299fea6bf8c1275e38982bd66505d7352f7f13cd65240e5e19c6da1671786d197dbeb137bddcc7ca8f037c178f82bd6563ff3c174ecafe8a45d0aa3ff96c08ec0e25202a2a2008d094f8b74670f25a5770e7fd096b80960cedeb18eaf3e7bbac98e712917277e9f068e51b0eac663cfa021a3d274801ee914aa308f90bd58967592c449b4652c4601365842001edb310c332991efe79fa5c99fb1f40845e208ce801861d12c6f7cc485c1f5e03e7543c4ffa28f98e293029274edc16d3c3320ac9316317db
9e455e45-c860-8e44-86a5-b0c27a15a3ad	33	2024-01-01 00:00:01.486715+00	2024-01-01 00:00:01.486715+00	2024-01-01 00:10:31.486715+00	2024-01-01 00:00:01.490698+00	2024-01-03 00:00:01.490698+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x72877285687455c6f5939626b7690a49	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	binary	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c6e26a72f17b95791f6cf2c7b15a77659af6dd3e9d1d211fef96a606b48064e5dbf3529e953c18e5cb8133205b86d80138959cf4414f78c140bea9a82ca4dddc5747326e35507d5b4b45718bcfbeab82f7a2	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12746eee9859600f97db0032093c51d098427e36d804c2860c0efb7eac623e51bc38e95832e6fee141eb5541d7dfa636674436bbfba840940d8b0e4d0755735130296f0d088640047957451a72d84c885dd82e353638d7d732abae8d546aac240418520cb9d5a852698267194611f54e0af5249ee606aaa8abde2986e30a46410f0fabe64fbbcd004a4dae2b53b2372374cace27df6e706b7a4d16783bd0942fe59180e4a31bd15f97bee2368e5926e2e6f04e16897220dc6dea934d20cab6a49c7c88e03e21ae6e32bc2debfe94bf80b48f49ef2e320b458d4221cdd9a9471025810245581c38d2106661ec3106ce85d8466d929f5281262e39da8f70bb6635209a941969f04b51b6983ae881e52c1a600fc37f84e8c21e740b70c38f540972d634a12d053e305bc40dd75f275fa6dab1799e664bff719c9031eba6feec08d65795c5113189986b85b3165e16b61a6ae47facc986cfc5501c96c6dddf5c6d42e882a6ea3ecbc334a56c6001ce28999e12711e638ac801846e778577c37922eb8e4d081bae0efae391e5be0d4d87ec4ea08886a006ff1d96bb2a6ab940e1a3f58fee57ba1ea558efa6deebd31a68e62d48c5a4eeb
de9d186b-a74c-8e9a-87c1-0c1f7be30259	34	2024-01-01 00:00:01.496875+00	2024-01-01 00:00:01.496875+00	2024-01-01 00:10:31.496875+00	2024-01-01 00:00:01.50045+00	2024-01-03 00:00:01.50045+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2571c03a6e52c11ad6e68fc5fee14506	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	empty	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f9491aeffe5baa82fe12cee98905849a785a8f19bcf6367a53deec67cde6bf2d99a5a48c47e3cd74b052f413f94f4874783d56a30b45659545d57565efcc6ae58a6314a0c4b6cc06e9efeb0721179264e4e4	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127bf539cbb32a1697861cebc5874234526ed6c458bd2765c49b123287f404cdcd60844638a93e91d55b4a103a88fdcf1d9e2f94924d68810a6e467b9c7f24bec1515068f0c62e6dca8d9309d6ddf6c81948cade3ce8491dd5b4d6c4a14e1980dd0e6
c67ce43d-117e-8c70-8844-db15a81e76c0	35	2024-01-01 00:00:01.507614+00	2024-01-01 00:00:01.507614+00	2024-01-01 00:10:31.507614+00	2024-01-01 00:00:01.51732+00	2024-01-03 00:00:01.51732+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\x854d3e8850a4dfde9da4047bf1319394	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	no-content	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127d5e4c27d1da5d58de1d33cd3c52a7f3b9a6e4803e5a044f887e167e508e6cacfa43ba27f958814abaf7addc7450874000bf0bc1bdee77c33cec8c5b2b2691bda4cf643e60d38de46a3b5805df3022bd45bc2	/orders	POST	/orders	\N	\\x3420323034207365616c65640a0a	\\x01e5299fea6bf8c12738fb4bfd86530e64c231ec3d89a5f305899897277099cc41608c9920070d1e13eff2e8426a5b643cdf132c6c2e976535262b0fdd4b1213f601fb4924f05562005feff6d61a1a6fb557bdb86ac01d148fb6b95cb9e24dcd27ca42a51c3314e5b97d
568526bd-7da4-877d-8881-183b3ebe276d	36	2024-01-01 00:00:01.521097+00	2024-01-01 00:00:01.521097+00	2024-01-01 00:10:31.521097+00	2024-01-01 00:00:01.528158+00	2024-01-03 00:00:01.528158+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8d5965c3b51b6229b60d6727a06912cf	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	repeated-headers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12704e3f3429f535c8305fdd10ac74162104fbacd1c8cdc83a0a8ea1e09f2325d2483aaa842d6dae08ff4dd9c29b7779e3d393fbd3b921f1e7902ce98694acc58f0eadecdd68bea053106650e2bcbb0a5b7ca0b	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1276d92dc99ed76bf60882d12d5465e072d45a8d59493b192ff67dd5a1c6a2938d27d818e81014aba94ffe05ccd74187ea442592be66b46b42fa849a309d106ea2e624e65a610556ade98069663031ccb309209b454d4e9697d4cb865b3deb885a1ceaf8d8b2be5cfeb0a0aed14af105ff05a046b86673a6513ecf725990c937ca3d6524405a2e79e7a29122cdd4004619215d38270b6731b45700c477a4c4172620a559a26c2f0c1967b8633fae3e8b23f8b513f2fcc304928ab26b0a64efde5d48062055a6825ecb8070e5d7c6bdafb1c0b396d4ff5a68c31b73c2d5f25378c5c79c7da67d1fbb5f922
325c14f7-1f12-84d6-aa0b-d6e7631dad04	37	2024-01-01 00:00:01.532199+00	2024-01-01 00:00:01.532199+00	2024-01-01 00:10:31.532199+00	2024-01-01 00:00:01.536402+00	2024-01-03 00:00:01.536402+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe7a494602e3eb3f772e86bc7df442568	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	trailers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127bb601481bc7fab3faff5ea20e6865ba0605169c1e3f542e3f199930db2954e8d1f526528e97ff2090a0a599146d8c73fe4b3adda3c33b9f1fe3b7d5c576251cfb88d31c9f84464054ba321955f291f5ed66b	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12715978e1dbd27cd5c3a9a4dd5897d92475420e02c8feb3db2ec37b124c9e1e6c992914da6a315fc72e78e9f89da305d3be6595a4cf32884f4a82fd8a761a078e05a5421d8673d247fccf75f82194fdc97ce2a82699cff0a5834043d555f6fbb96d7d1174560e2404ce2dc67be31a2ab814c758d4b2f01c15a3d2b85e45ba3c2a1de49f14246e937810f18dd627f1da340c117aaa465df9b54d9547969c02ea551dcde09eded607257a6d7f9b6dee120bab0334aa287aa5712a2d6958b30553efa7bbc79fb798c3730bc9b
3778ec08-95cc-8c2f-99bb-91a2246cfbd1	38	2024-01-01 00:00:01.539653+00	2024-01-01 00:00:01.539653+00	2024-01-01 00:10:31.539653+00	2024-01-01 00:00:01.543692+00	2024-01-03 00:00:01.543692+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4b7f8c3ab3b9ba10badffc86d449e29e	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	traced	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127fc201e6f43a0aeca2efec83449fb0dc3cce806cfd8f3bbd5f87d26d34288ca219aee6140fd63cea954843b9ebd2b26be1a2e88b57cf19ed02cee73d52435230e20090ec9650990c8e7f46eb12e6af2ab69c6	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d39c691f2892bdd3b6ea141a139bf03e7d7ba7488c20d77c434b5d4e7a22d61ae72c9b465d3cb66036e50fe12de40263dfd890c2c67f4498375deae20748b24c63ef6839b204cf1873ed9a841cb1bb07f78200488478a8d10fd5734af3df0a1a242f05eee8f32a6c72b4e4fe6979b5380f40c3237aba2ac7e5c7fedeb5ffafd682a3b41d3f1a774de7bd6e2b449613d11b54f7aa21e06001dcc2df67d13fec839c18337c65d5ce1a7eb12d117475e003042b070c0c4c71ab079a30d95a422a6b7f0382f1ea90cbbc78e1608537d3130cfac4edebfd9ee3671f5bd77f05e7cb003a6d1cfab31ab2532ff72a5644
80e756c7-3495-896a-9253-d663b76e64c4	39	2024-01-01 00:00:01.552285+00	2024-01-01 00:00:01.552285+00	2024-01-01 00:10:31.552285+00	2024-01-01 00:00:01.556573+00	2024-01-03 00:00:01.556573+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8e713de905b1d8a239505aa61fb69fd1	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	compressed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c2ddf71b535892f1198fa875fa84f72f2fe72162c14bf29803b24fb89dd5234ea8eb3a21273d46363916e7d32ca23f0a894fd697f77779feaec33ec0fb5c15b7e5790e6ddb4c1a6bfe6e87df25628de1a477	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127845822c8c00888871bb58a12ac0a262f2a00118c6bfd550f63b77086b1909c6d4802c730a13637d49e1a9df79b50cb2712f911efa6931f4370ef8af7cc96dd1d97bdd30317f33da89228334236063e10109283270e187dc8309ebb360941a65a2a8e48f45599ca5141366e3fd9622468478698ba9bdf80425c3ed28af64d357fb68396f8f1c8af867eac4f5106b42dd328b96e0a397e4ecdb9bb7c6ed31a1d02331153babbeee2d4e127429a30bd205b55bcd96f176d29b78af1f2bfe39b0a52381fa9c06044c410b8c3701679c0e91f812bf97b4ff72f5848c60be45a498d733a47732a2579ba2656e1e1dd044676bb4cbc7f66020fabdb5b48b6eca56d
4b941da2-52be-80e9-a0ce-6d1758317ba1	40	2024-01-01 00:00:01.55949+00	2024-01-01 00:00:01.55949+00	2024-01-01 00:10:31.55949+00	2024-01-01 00:00:01.562604+00	2024-01-03 00:00:01.562604+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf0f93142b4035c39b21cbc4ca48336c2	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	query	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12716abc91798b1bc53a86f82152523ac81eb341725da637d17af6ca8c033038b5bef1b88314d8c5130b2e45a932ba9854bb05080667e63c000f1e4e5b69ccdf4720c5cbfb049c70c7fac552e8e064db6944c41	/orders	POST	/Orders/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12712a2c092ff4901accefc639189164efd58f9b60daff6be4fc83796b93dde5002ef86281b3647acec19097c35103e9edba73b1ef7c0e237d09fe738ff9e59126f0ca5e191e7504dd2c7e845c1508a42a8ad7af2ea6f519b49f28a75a4a6c3955c3957d2fb5b84834ed2a15ade325877fe14bf938103e5023ba4259f9c1bba1671990cb92c54d9a0910bf3f14798fcc813b67a6a824a45a689dc6a597de9ab73837963b08b97c28ff533b2a256296bfb237cee7df3b3bcfa6267
c711e0af-ba27-8cfb-a477-dc06dad4b287	41	2024-01-01 00:00:01.565133+00	2024-01-01 00:00:01.565133+00	2024-01-01 00:10:31.565133+00	2024-01-01 00:00:01.568567+00	2024-01-03 00:00:01.568567+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc1b213cf09d922f8e52d87c95a86fe42	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12734613c3d6afc9d9104e1f0ef5ba790dee1e142a8bd77e3f6a45fccf735e873d9541fe242b29217a8501a0c68d4220b25822b1df917ee642098ffaed84ec479d9191f64e927c2e192001c815626ad8228cbce	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127fd753a052846eabe172e2b465d102a5e2f7b45159f0abc3f987a63132cceb1d4e601f0783242959528177025220bcbc96fcd17dcd46ef8d468f963cdae2237f4a9ee296c68e88dc7582fd2b3e22739fe2135f327315f4fa81b42630ebaecb8bba80eabfd505359700687cae638b55b3c40c8134ca4f9128c2a77ff6221ebcd36fb2bb69a0d3d29a1b3dfc5549210646532544415aeb15284bc4e4ecb75beac23eeb7d3fe5652503800002e42093b3a14f39a5a8436489bc5
8812a293-f421-8c65-99d3-1ad05b848c0f	42	2024-01-01 00:00:01.572622+00	2024-01-01 00:00:01.572622+00	2024-01-01 00:10:31.572622+00	2024-01-01 00:00:01.579317+00	2024-01-03 00:00:01.579317+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x20dba3b9fa9209eed23c6502c70d52ea	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	multipart	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12774f54a1f5ac99f9c30d57170cae5486df2f1cd0ef47d4112cf5cc304601c449c9352c83fbd322494f0592091321c745dacf2d43a7cbf4a046a9025f6e84231579e2f85f4572f33fe5262a1be859f35e60d90	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127b562db9b56b90eb551357e6621eee48820d3c551e93cc84a8b629df9355f9ca5b91c3a32ba90a8b31b27d0a76172596e99a0b1b9c4bc889dce7a26ee0359ac5cb6bf056b884e848f83ff467ec3464c807b85d9d9cb16163e0301a58b0eb524627d2a9f3970851b5776bac44758ac81d68a96b66b1779747e67acfb4126743274b0dadfa2fc97c32f970cabf1a7888d7051e99019eba5225a23457cb18c49fa171b4b6d61fa7884187aed36b3faebf4844272253feb4fcd6c04b7ff7f97
1e2aec87-9564-850a-904d-fb4cf91da49a	43	2024-01-01 00:00:01.581263+00	2024-01-01 00:00:01.581263+00	2024-01-01 00:10:31.581263+00	2024-01-01 00:00:01.585507+00	2024-01-03 00:00:01.585507+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8ae13d22c529c0c097f6960511360a6f	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	invalid-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127a06f133081dd5b32f8bef0c06293a324d69624a32a225f9ca2b9672ee99b2f58a5721c9ef00206739670104066fc89d9dfcea178fbffb012e18ce2bbb023ac5575cd6110b92e2b919f1bc4c3ba7f8d316e1d	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12747aef6da264ce61462b4a3747e979bb0393be88067016f78f0097324b8f27a838f8493f67ec8101bfc359c6deeb324c1e6f01bc79d2015a79173804baf224fac78a4c5ce3b5e3c6909827880655d1892fe378621b6d3d3a9f1f24d89cb9ee4540dcc762c92cb50036b4681bb4b2e8f222080ed80d53b409864ab5fcd88b3969ed26fe23f1be362c8fc4ba57d46866c823b1319d244710ceb33d4a8daa19961cd17d1d8d8ea65a244d40d2c726f044759931c26bf615f29916fb0ade202ee4e76
12756b0c-5286-8590-bfd8-07be15e565ac	44	2024-01-01 00:00:01.589859+00	2024-01-01 00:00:01.589859+00	2024-01-01 00:10:31.589859+00	2024-01-01 00:00:01.594256+00	2024-01-03 00:00:01.594256+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x39141aa2da06556edac14f2ed9c6f223	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	method-override	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1275147a0749bbfb43ff02dceb1cd57d06e56324b17e27e22b53d5b774a835185c7d90e089710e3b139e945346cea3b7ea1616fd47ac1687775cc826b1ef000a9c835070f127f0cc4001e50745967a0bec0b4fd	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127396d6159af23aef756dc482a9caf69883bf7bcbc1781d3957b9e89cb7647e94a418cca8fe1f877b3d632d2dc9c522d79614312e26ea4b3c0ec2ddc47ff76f6783bd5c215a06caf8ca4080c54615e0c015e5063d594c195c812558ac7b7f720784a5f6596849c7a1ad843e8a7be60c0036f73d08c5250207adc872e253b6305ccdc00352959948c2d5903619c578b49bddb204b0e45d1ddccb11cf5487589d9e78c19da64e95774b6857827d7d3a9b3d419eaeb8cb1f05499a806e20e32dbe6a38081fe
8c7bd95f-97eb-89de-a3ca-8b1c8eec7c6c	45	2024-01-01 00:00:01.59596+00	2024-01-01 00:00:01.59596+00	2024-01-01 00:10:31.59596+00	2024-01-01 00:00:01.599977+00	2024-01-03 00:00:01.599977+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0da16b331660600d8078fbba3258ef35	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	recipe-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127bb818cac313c53f2880e208da58fe9c4fb8743cbdbb90547afac6f30465e4cdfca30b99ee57a4ea7c207df5ad32b5d240d8a85c8dc9f8d36ae808f1377b195bafe7b375b42e6756aa9830f547ce7b724c7cd98848a831c49b08f71341e7dd7649549b41a42aa9e3d85718755b68264be0782e3cfed09d316ebb364fe1d322fca2bbb2fa263c326d99131bd4d86	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127482e0c40aff031bed5edaeec102cdcf79cde91afc9e33d293bbc2176b02ba5b480636e72c7d90f2355998f8c68d42debf024c8b2e6443df6fe87460d00ec1a9fbaac820d3c7af9f9cf207f9f0034e9f47f4e400d0223e3916593c4eb52805d3c81ebca5104193df316a00c6560f8b0f171f479bfa03c922fc6fdf0de5410710952560bf32642177ccfb666617acc7e9f88eeb5416f24e75ee7c9b0d2252feda96432a0ce8813234f63fccf05142e0d8332ef7abbbf56fa7ea67cb4564ecd84
b74ea7e3-5462-8f58-a4f8-c7db1ee843a2	46	2024-01-01 00:00:01.602838+00	2024-01-01 00:00:01.602838+00	2024-01-01 00:10:31.602838+00	2024-01-01 00:00:01.607107+00	2024-01-03 00:00:01.607107+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4ec62957373a78a95d70850e00849a8d	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	recipe-form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127c5e5d16b744719d606f036cd5197ff1f786ab5a3096e32a2aaac26742b1ed6ba76e1262b4f702d66b26befc7f1adf39a625615a517b76a2df852368e368bc28a4ef31984fcb200a005502df0032f95b52450c6281d9a5d4f7568cc8e8e3129ec798a2e05bb330686eae0b8b537870db025c46aa36893f4d4077d508910049c4e3660dba6cbc2cfa5da71e2e7d0	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127d978d395bef5bf43436088d6577fd21d7f0ed7d1620f4eded232affeb780b0be52c1f8d2dee8a2b3a51b0c09f905588ceba3ef3d1257ce5f8e9fd031aaca1e5ae4bd75e705f8ee90008ef4f8ee465483c04be7fe96ce997de9006189acb5da1f9ab8a86c0de67a52051a246a5a87755ccc6b9c991b54691d69c1a03cfe0c113ea83782d42b63906433b7ee8da22ecc1a422c8bffe74c50dd8d1a950bcafb886c4234acb0105d839629e43c0aeaa2150af1300814cbf055c47d4045b5a4ef27
84c9bbbf-51bf-81dd-b7d7-0d967010b77e	47	2024-01-01 00:00:01.610903+00	2024-01-01 00:00:01.610903+00	2024-01-01 00:10:31.610903+00	2024-01-01 00:00:01.618033+00	2024-01-03 00:00:01.618033+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9a25597f66ccb13117e791b61adc55d5	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	quoted,"key"	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1277ba068972d1352fd0160a318aaf21097e5fd8345450d0e7842224538c12e9452eff8daab3b5a1e33a877385e4bcbd9c4122cd841c76b501b1b4d7c2fd41ed5bb2e0e79e1a1647def48f482bfe3a560785d47	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c12761aac7babbfd851fbcdeb310baf099660f7aab37255d0cd1d833cfdaa4be6766dc7bcc535b0c8d563a673aa0d5bbafcffebf36eefe43be8325b5de5d4282f4866db32be1d8ac73841ae6e84d2b09c02714d413e22436c0840c30740321df6aea3e4415d6a1491bcda5b55993625c918b22cb10c0bbe04b2b2a8edbfd0ceba68ce918ec1a8cc5111140c3f3b425845308af5c0ad6246440d2612fa1dd3b25f6d9d8254f703d4e7a90b3691b55f5a082dd57e66bc4aa33b49bb816139e7c83917550e20a9639201cc6a829
3f469ca2-9e0f-8f2a-9593-cdac1b6ef8fb	48	2024-01-01 00:00:01.62307+00	2024-01-01 00:00:01.62307+00	2024-01-01 00:10:31.62307+00	2024-01-01 00:00:01.626366+00	2024-01-03 00:00:01.626366+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xcdd3fca473ab6cfe4243640bcf0f4471	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127847c36a42286df842d6aa777e3cd051958bf1ec0337c099580afacd45f32730c372ecb22696749cc10ba5275bafbadcfdecc79687fa0e6045c4b15b1c2f74e6d65514882fd449013d4393a72200f797d30b8	/composite	POST	/composite	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1270f86c9b7eb5b0a2fbc5ccf429950662f7c25592bb0f04087148f46302eadbdefe5f793ac1c7a22d723ab5782e5861a593feabf3f84afe9d3f9424836e79ad7d1a0b6e558b43bdf07d3a037ee0b720d85788c615f0b2da02fcbc9a75bce2b57b48a9efc38ddc1d049a971383e59efa160e311028c08a255b98d91cbfad1515af508505849a426bd40478db33a09cdd6eae2350f15816700ed97a8daabe9686898222d59c5475ab949027365713e928dcada73aa03bb576930a16592fdba
1c433178-db59-8602-af70-c5e36de985b0	49	2024-01-01 00:00:01.631291+00	2024-01-01 00:00:01.631291+00	2024-01-01 00:10:31.631291+00	2024-01-01 00:00:01.634513+00	2024-01-03 00:00:01.634513+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xdb67927d14b674e3292283ea8737b657	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	path	/webhook	evt_1	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127aadccebac38f79c9bb34e41a082aa7e617179c8161d40cb27ca8b1103766203a3a7e517e8f243e1d156cafb2701cd990317ce5badb25efa361f9d4d3844c5b630c633b4fdebf1853085db8e84bd4d1b01163063caa0ad3416fc79c8073	/webhook	POST	/Webhook/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127ee863a13af70336441729efcdc612690dc191b9086c989fe8d45f3f46381451be8352d1277487442a43c5cf742c3696faa2cfe255725c5ddb9ac618b88c37e2a031dfa7f8a1485c3fee38c59995558a7261f479d4f49d9b19bcdd7700a9b727cc7ad
0a5d143a-02a9-8b5b-88cd-161f531775b4	50	2024-01-01 00:00:01.642733+00	2024-01-01 00:00:01.642733+00	2024-01-01 00:10:31.642733+00	2024-01-01 00:00:01.647149+00	2024-01-03 00:00:01.647149+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x3112e21a2312b38754a2fad9144ed33e	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127ae6c8c3f91f19447612e5d350d99c0740411157f0cbdec1cfab9cc8ce27a220e0e6437302f66cf224d3afd02f264a78fcdbfa87e088e1f38405a07705ba932d46d9156f82cfd92a9b135996a40c3fbe1bbfd	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127077aaaa8feeceb1636ad09b8fe30cb66afc00b624ea5845bc6adf89cc33bc770148365cd0a3aa874861bfe021c218542a594c97b3746848c10f66212280ffe487ffdf43dc95dfe69d9046e5bcc8dfa30df7f75180737bf89e1cdc4d00a326efa33b07c4d810ba3aa36e5175d296d982844ef4af205c508c76a6aae75733b7a4570c4ccaf9c2700f624124c07c95662985bd89e980ce13ade02cc6f49957ee347a962fc5e851b166413f187ea79b0d80c81a6e0ac8c2b92ca682e8bf7
a36eaf54-85af-89c4-b623-19b9d21ff4fe	51	2024-01-01 00:00:01.651202+00	2024-01-01 00:00:01.651202+00	2024-01-01 00:10:31.651202+00	2024-01-01 00:00:01.655709+00	2024-01-03 00:00:01.655709+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xec7887b51c9c1b35cfe2b20e29eea080	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1275e6e867efe72b1e698d0d15663aaddc808d0cdac93e96898687de1825d64235e76ef949573929e6a449b10bbc7af1364b1ef27edcf084098b3f7ded405799daa32fa81a36664244e999d8bcd1aa7866ca335	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1275e45f423ec5f068013fc7613e509ddd5302729f11a710ffdc428ed3ca729cebfdbd61084e4e3516aa305e6a808e17b1acab97351c8614e220fe7c4a567ce561214385d72394fdca6da3e19e3ce7cc44dc4f998cbde8efbc790ca1a0a3524d28df416c71152e606c4ae9ac8fe9b815065ee4c41cf52fedf0eb1676bde725dccd352ea547a6b005772b380c014f2c4b3d053541a15a71e211e25e07b182764d18888bf7c9eb87f72846765708f0fcf33fc690b007e89
516e798e-ce91-84bd-a2d9-f01973999c79	52	2024-01-01 00:00:01.658249+00	2024-01-01 00:00:01.658249+00	2024-01-01 00:10:31.658249+00	2024-01-01 00:00:01.661944+00	2024-01-03 00:00:01.661944+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x769ed3a5f8d22fb5e442e5a68df70190	\\x2e36ab19028fb4279ce06b4e6e040a0c	encrypted	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127711363e95e6d2727d7a64e51524c0e454368bb8beb5eb456727f1413feea2a3cf910eb6b963643722243083781b996a19ed286e41870c449eea5774da05bb3fe004f801b46f28941009ca532b6f4fb1f79ba	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1275f4527d614feb6e01f6baebb8b12a6139f033f48f29a0790f01e62772d256242218d29c22ac6c003af28a7a89f2126de2c1879ebcaf9f1b89ea224e7e8b22273f7a53f219fe0e3f45dc947149a1fb62e47143cf277d4bbd5a486ffd5f71e586807a411a36f00c612b357629bc1224d6738a93d20052be4fb16346f1a6f0c09de76d8d4e270a2df085448568f2694cf51203deb8ad208f34b78c4ee16ddf7ac45fd42b6dd83e18a50c41ee2e3d957d52a2d1e61738d6f8918fc473a42
697a878d-893a-82b0-8c69-30d7e267bef7	53	2024-01-01 00:00:01.699108+00	2024-01-01 00:00:01.699108+00	2024-01-01 00:00:01.699108+00	2024-01-01 00:00:01.701119+00	2024-01-03 00:00:01.701119+00	0	172800000000	172800000000	\N	1	201	t	completed	\\x6d7b2fe83fde4e73a8963fbaea777119	\\x00000000000000000000000000000000	default	sql	acc-1	sql-interface	\\x3eeb7e96e59ce40f9cb1a089daba079fd699f6867a30f6634af8570967b2375a	v3				\N	\\x31203230312073746f7265640a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e0a0a	\\x6f72646572
\.


--
-- Data for Name: idempotency_nodes; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_nodes (owner, alive_until) FROM stdin;
\.


--
-- Data for Name: idempotency_queue; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_queue (id, token, request, enqueued_at, scope, turn, due_at, namespace) FROM stdin;
27380c4f-3e79-8563-be0a-d0e392813d47	\\x0b6b5fb44dbab39151aa6daea97b1db2	\\x010100000004504f5354000000072f6f72646572730000000a00000004686f73740000000b6170692e6578616d706c650000000f6964656d706f74656e63792d6b6579000000067175657565640000000c782d6163636f756e742d6964000000056163632d310000000c636f6e74656e742d74797065000000106170706c69636174696f6e2f6a736f6e0000000d617574686f72697a6174696f6e0000000d426561726572207175657565640000000b782d746573742d626f6479000000046563686f0000000e636f6e74656e742d6c656e6774680000000238300000000f782d666f727761726465642d666f72000000093132372e302e302e3100000011782d666f727761726465642d70726f746f000000046874747000000010782d666f727761726465642d686f73740000000b6170692e6578616d706c657b22736b75223a2022415c7530306539222c2022616d6f756e74223a20312e323065332c202274616773223a205b6e756c6c2c20747275652c207b2262223a202d302c202261223a20225c6e227d5d7d	2024-01-01 00:00:01.101059+00	9159785888781486379	0	\N	default
4412d929-ec7e-83b1-ba8b-335d6dc5a46a	\\x76ff4ebc270c12066974f96ff704e989	\\x01e5299fea6bf8c1275f62a08c00eca9e86eafa33f7163e3ebd98586e568fb9560e4ad567dc9561ee3dee471f6a080b3742fc16e38962f7196c1ca2d5241695c8036a6b94a8b25d75e9ae11a060df481f87b02a58bc5a6f060d4bc33cc945568e2bf3353c9c3219fe1485b84a735cfc239e38d9acce864598da9f7b47c2ca4d403c15f2923f0271e9c92e2bdbeea3638fd262bb3877d0029c89019ff175ba5f91db294866e8c5ee2d8c3e0a34a22994408af3c3560c0f39d86dbfd6bd07178410896d0bcb23e21cc94981c9448350867c02cffa5930542652deb111769aa32b657439c0d1881417bde15bb858f18538a108ac7fe23a0d8c25a7bd2922057ee64ab53506af893f27c30fd1651278a358795ac12c0b4e82d3207d67a0f81e751d3ead4baf7e601b4ed637498e730aaf110398c01183ba2da067ec44d0a38347f00d6ce8626db0a75be8196a7d5431ca25a192b82bf0ad4cc44ef4eae16782a337125fa545269fcb8c330feefc9705d9d53ebe307c5674851a6deab33a88c7a9596d308f50a7d0cbbe2c057cf040f6dfce144ee307c7fe1a9a6fea328e6d93ff14f179346890e0838f80f6a8e2d32b132c2d90d8796eb8150ceb1b5074c491304cac8d3e551	2024-01-01 00:00:01.424331+00	-1027002988059785800	0	\N	encrypted
\.


--
-- Data for Name: idempotency_steps; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.idempotency_steps (id, record_created_at, name, attempt, value, created_at) FROM stdin;
\.


--
-- Data for Name: oncekey_schema; Type: TABLE DATA; Schema: oncekey; Owner: postgres
--

COPY oncekey.oncekey_schema (one, version, copy_marker) FROM stdin;
t	11	\N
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
-- Name: idempotency_turns; Type: SEQUENCE SET; Schema: oncekey; Owner: postgres
--

SELECT pg_catalog.setval('oncekey.idempotency_turns', 0, false);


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
    ADD CONSTRAINT idempotency_steps_pkey PRIMARY KEY (id, record_created_at, name);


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
-- Name: idempotency_queue_scope; Type: INDEX; Schema: oncekey; Owner: postgres
--

CREATE INDEX idempotency_queue_scope ON oncekey.idempotency_queue USING btree (scope, turn) WHERE (turn IS NOT NULL);


--
-- Name: idempotency_queue_turn; Type: INDEX; Schema: oncekey; Owner: postgres
--

CREATE INDEX idempotency_queue_turn ON oncekey.idempotency_queue USING btree (namespace, turn, enqueued_at) WITH (deduplicate_items=off) WHERE (turn IS NOT NULL);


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

\unrestrict Way0FeHEE4y06QUcjUoV0bXkjdXXHBdeNtlEpGW0NmwLGL72gC8fcR9gtkfJGUP

