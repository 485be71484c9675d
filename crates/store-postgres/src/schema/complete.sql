-- The function with which applications complete records in their own transactions.
--
-- The signature and the SQLSTATE codes of this function are a public interface. Change its body only
-- with CREATE OR REPLACE, which keeps the privileges that operators have granted.
--
-- The function runs with its owner's privileges, so its search path has no schema that another role
-- can write to. `format` inserts the schema of the table instead.
DO $install$ BEGIN EXECUTE format($definition$

CREATE FUNCTION %1$s.oncekey_complete(
    claim text, status integer, headers jsonb, body bytea, allow_empty boolean DEFAULT false
) RETURNS void LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
-- A plan cached while the table is small must not scan it. Under SERIALIZABLE, a scan would also
-- make unrelated requests conflict.
SET enable_seqscan = off
AS $function$
#variable_conflict use_variable
DECLARE
    -- A claim is ID:MAX_RESPONSE:DROPPED_HEADERS:PROOF. The proof is the SHA-256 hash of the fencing
    -- token followed by everything before the proof.
    parts text[] := string_to_array(claim, ':');
    head text := '1 ' || status::text || E' stored\n';
    header record;
    finished timestamptz := clock_timestamp();
    idle_timeout interval := current_setting('idle_in_transaction_session_timeout');
BEGIN
    IF num_nulls(claim, status, headers, body, allow_empty) > 0 THEN
        RAISE invalid_parameter_value USING MESSAGE = 'oncekey_complete: an argument is null',
            HINT = 'Only requests on a gateway route with transactional = true have an Oncekey-Claim header.';
    ELSIF claim !~ '^[0-9a-f]+:[0-9]+:[^:]*:[0-9a-f]+$' OR length(parts[1]) <> 32 OR length(parts[4]) <> 64 THEN
        RAISE invalid_parameter_value USING MESSAGE = 'oncekey_complete: the claim is malformed',
            HINT = 'Pass the Oncekey-Claim request header unchanged.';
    ELSIF status NOT BETWEEN 200 AND 599 THEN
        RAISE invalid_parameter_value USING MESSAGE = 'oncekey_complete: the status must be between 200 and 599';
    ELSIF jsonb_typeof(headers) <> 'object' THEN
        RAISE invalid_parameter_value USING MESSAGE = 'oncekey_complete: the headers must be a JSON object';
    ELSIF octet_length(body) > parts[2]::numeric THEN
        RAISE invalid_parameter_value USING MESSAGE = 'oncekey_complete: the body exceeds the route''s max_response';
    ELSIF NOT allow_empty AND pg_current_xact_id_if_assigned() IS NULL THEN
        RAISE invalid_transaction_state USING MESSAGE = 'oncekey_complete: this transaction has written nothing',
            HINT = 'Call it in the same transaction as your writes, with autocommit off. '
                'If the request needs no writes, pass allow_empty => true.';
    END IF;

    FOR header IN
        SELECT lower(member.key COLLATE "C") AS name, jsonb_typeof(line) AS type, line #>> '{}' AS value
        FROM jsonb_each(headers) AS member, jsonb_array_elements('[]'::jsonb || member.value) AS line
    LOOP
        IF header.name !~ '^[-!#$%%&''*+.^_`|~0-9a-z]+$' OR header.type <> 'string'
            OR header.value ~ E'[\\x01-\\x08\\x0a-\\x1f\\x7f]'
        THEN
            RAISE invalid_parameter_value USING MESSAGE = 'oncekey_complete: invalid header ' || to_json(header.name)::text,
                HINT = 'Use an HTTP header name, and a string or an array of strings without control characters.';
        END IF;
        -- The gateway omits the same headers from the responses that it records.
        CONTINUE WHEN header.name ^@ 'oncekey-' OR header.name ^@ 'proxy-'
            OR header.name = ANY (string_to_array(parts[3], '/'))
            OR header.name IN ('age', 'alt-svc', 'authentication-info', 'connection', 'content-length', 'date',
                'idempotent-replayed', 'keep-alive', 'te', 'trailer', 'transfer-encoding', 'upgrade', 'www-authenticate');
        head := head || header.name || ':' || btrim(header.value, E' \t') || E'\n';
        IF octet_length(head) > 65536 THEN
            RAISE invalid_parameter_value USING MESSAGE = 'oncekey_complete: the headers exceed 64 KiB';
        END IF;
    END LOOP;

    -- The row lock orders this update and the gateway's write that ends the attempt.
    UPDATE %1$s.idempotency_keys AS k
    SET status = 'completed', completed_at = finished, expires_at = finished + k.ttl_micros * interval '1 microsecond',
        response_status = status, response_headers = convert_to(head || E'\n', 'UTF8'), cause = NULL,
        response_body = CASE WHEN status IN (204, 304) THEN '' ELSE body END
    WHERE k.id = parts[1]::uuid AND k.transactional AND k.status = 'processing'
        AND sha256(k.token || convert_to(left(claim, -64), 'UTF8')) = decode(parts[4], 'hex');
    IF NOT FOUND THEN
        RAISE object_not_in_prerequisite_state USING MESSAGE = 'oncekey_complete: the claim is no longer current',
            HINT = 'Roll back. If every request fails like this, check that the gateway uses this database and schema.';
    END IF;

    -- Both settings last until the caller's transaction ends.
    IF current_setting('synchronous_commit') NOT IN ('on', 'remote_apply') THEN
        SET LOCAL synchronous_commit = on;
    END IF;
    IF idle_timeout NOT BETWEEN '1ms' AND '30s' THEN
        SET LOCAL idle_in_transaction_session_timeout = '30s';
    END IF;
END
$function$;

REVOKE ALL ON FUNCTION %1$s.oncekey_complete(text, integer, jsonb, bytea, boolean) FROM PUBLIC;

$definition$, (SELECT relnamespace::regnamespace FROM pg_class WHERE oid = 'idempotency_keys'::regclass)); END $install$;
