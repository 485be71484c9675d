-- Converts legacy rows into records, keeping account, key, state, response and expiry. Rows that
-- are still processing or lack a valid result may have taken effect, so they become `unknown`.
DO $legacy$
DECLARE skipped BIGINT;
BEGIN
    IF to_regclass('pg_temp.idempotency_legacy') IS NULL THEN
        RETURN;
    END IF;
    -- Skip invalid keys and accounts, which no request can match.
    DELETE FROM pg_temp.idempotency_legacy
    WHERE NOT coalesce(idempotency_key COLLATE "C" ~ '^[!-~]{1,255}$', false)
        OR NOT coalesce(length(account_id) BETWEEN 1 AND 255 AND account_id !~ '[\x01-\x1f\x7f-\x9f]', false);
    GET DIAGNOSTICS skipped = ROW_COUNT;
    IF skipped > 0 THEN
        RAISE NOTICE 'skipped % rows with an invalid key or account', skipped;
    END IF;
    INSERT INTO idempotency_keys (id, namespace, scope_source, account_id, idempotency_key, token, owner, claim_no,
        request_hash, recipe, route, method, path, claim_ttl_micros, ttl_micros, unknown_ttl_micros,
        created_at, started_at, deadline,
        attempts, status, completed_at, expires_at, response_status, response_headers, response_body)
    -- The `set_byte` calls set the version and variant bits of the UUID.
    SELECT encode(set_byte(set_byte(name, 6, get_byte(name, 6) & 15 | 128), 8, get_byte(name, 8) & 63 | 128), 'hex')::uuid,
        'default', 'header:X-Account-Id', account_id, idempotency_key, uuid_send(gen_random_uuid()), decode(repeat('00', 16), 'hex'),
        nextval('idempotency_claims'), digest, 'seed ' || encode(digest, 'hex'), '*', '', '',
        0, 172800000000, 2592000000000, created_at, created_at, created_at, 1,
        state, ended, expires, http_status,
        CASE WHEN http_status IS NOT NULL THEN convert_to(format(E'1 %s %s\n%s\n', http_status,
            CASE WHEN body IS NULL THEN 'not-stored' ELSE 'stored' END,
            CASE WHEN body <> '' THEN E'content-type:application/json\n' END), 'UTF8') END,
        convert_to(body, 'UTF8')
    FROM (
        SELECT *,
            -- An invalid hash becomes a digest that matches no request.
            CASE WHEN request_hash ~ '^[0-9A-Fa-f]{64}$' THEN decode(request_hash, 'hex')
                ELSE sha256(convert_to('no fingerprint: ' || coalesce(request_hash, ''), 'UTF8')) END AS digest,
            -- Same derivation as RecordId: length-prefixed namespace, source, account and key.
            substring(sha256('oncekey/operation/v1'::bytea || int8send(7) || 'default' || int8send(19) || 'header:X-Account-Id'
                || int8send(octet_length(convert_to(account_id, 'UTF8'))) || convert_to(account_id, 'UTF8')
                || int8send(octet_length(idempotency_key)) || convert_to(idempotency_key, 'UTF8')) FROM 1 FOR 16) AS name,
            CASE state WHEN 'unknown' THEN now() ELSE updated_at END AS ended,
            CASE state WHEN 'unknown' THEN greatest(expires_at, now() + interval '30 days')
                ELSE coalesce(expires_at, now() + interval '48 hours') END AS expires,
            CASE WHEN state <> 'unknown' AND is_status THEN response_status END AS http_status,
            -- 204 and 304 have empty bodies. Otherwise NULL means that the body was not stored.
            CASE WHEN state <> 'unknown' AND is_status THEN
                CASE WHEN response_status IN (204, 304) THEN '' ELSE response_body END END AS body
        FROM (
            SELECT *, CASE WHEN status = 'completed' AND is_status OR status = 'failed' THEN status ELSE 'unknown' END AS state
            FROM (SELECT *, coalesce(response_status BETWEEN 200 AND 599, false) AS is_status FROM pg_temp.idempotency_legacy) AS s
        ) AS s
        ORDER BY created_at
    ) AS s;
    RAISE NOTICE 'imported % records', (SELECT count(*) FROM idempotency_keys);
END $legacy$;
