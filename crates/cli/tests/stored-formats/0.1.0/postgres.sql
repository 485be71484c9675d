--
-- PostgreSQL database dump
--

\restrict 5pT0NDyzpo1XSXDNhbSq5RpkhZ1fG1LThEJOUVDItmI88JpwSvkypvw6mLk3n75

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
-- Name: oncekey_complete(text, integer, jsonb, bytea, boolean); Type: FUNCTION; Schema: public; Owner: postgres
--

CREATE FUNCTION public.oncekey_complete(claim text, status integer, headers jsonb, body bytea, allow_empty boolean DEFAULT false) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $_$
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
        IF header.name !~ '^[-!#$%&''*+.^_`|~0-9a-z]+$' OR header.type <> 'string'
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
    UPDATE public.idempotency_keys AS k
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
$_$;


ALTER FUNCTION public.oncekey_complete(claim text, status integer, headers jsonb, body bytea, allow_empty boolean) OWNER TO postgres;

SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: idempotency_audit; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.idempotency_audit (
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


ALTER TABLE public.idempotency_audit OWNER TO postgres;

--
-- Name: idempotency_audit_seq_seq; Type: SEQUENCE; Schema: public; Owner: postgres
--

ALTER TABLE public.idempotency_audit ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.idempotency_audit_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: idempotency_keys; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.idempotency_keys (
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
ALTER TABLE ONLY public.idempotency_keys ALTER COLUMN response_body SET STORAGE EXTERNAL;


ALTER TABLE public.idempotency_keys OWNER TO postgres;

--
-- Name: idempotency_claims; Type: SEQUENCE; Schema: public; Owner: postgres
--

CREATE SEQUENCE public.idempotency_claims
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


ALTER TABLE public.idempotency_claims OWNER TO postgres;

--
-- Name: idempotency_claims; Type: SEQUENCE OWNED BY; Schema: public; Owner: postgres
--

ALTER SEQUENCE public.idempotency_claims OWNED BY public.idempotency_keys.claim_no;


--
-- Name: idempotency_nodes; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.idempotency_nodes (
    owner bytea NOT NULL,
    alive_until timestamp with time zone NOT NULL,
    CONSTRAINT idempotency_nodes_owner_check CHECK ((octet_length(owner) = 16))
)
WITH (fillfactor='50');


ALTER TABLE public.idempotency_nodes OWNER TO postgres;

--
-- Name: idempotency_queue; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.idempotency_queue (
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
ALTER TABLE ONLY public.idempotency_queue ALTER COLUMN request SET STORAGE EXTERNAL;


ALTER TABLE public.idempotency_queue OWNER TO postgres;

--
-- Name: idempotency_steps; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.idempotency_steps (
    id uuid NOT NULL,
    record_created_at timestamp with time zone NOT NULL,
    name text NOT NULL COLLATE pg_catalog."C",
    attempt integer NOT NULL,
    value text NOT NULL COLLATE pg_catalog."C",
    created_at timestamp with time zone NOT NULL,
    CONSTRAINT idempotency_steps_name_check CHECK (((octet_length(name) >= 1) AND (octet_length(name) <= 64))),
    CONSTRAINT idempotency_steps_value_check CHECK ((octet_length(value) <= 65536))
);


ALTER TABLE public.idempotency_steps OWNER TO postgres;

--
-- Name: idempotency_turns; Type: SEQUENCE; Schema: public; Owner: postgres
--

CREATE SEQUENCE public.idempotency_turns
    START WITH 0
    INCREMENT BY 1
    MINVALUE 0
    NO MAXVALUE
    CACHE 1;


ALTER TABLE public.idempotency_turns OWNER TO postgres;

--
-- Name: idempotency_turns; Type: SEQUENCE OWNED BY; Schema: public; Owner: postgres
--

ALTER SEQUENCE public.idempotency_turns OWNED BY public.idempotency_queue.turn;


--
-- Name: oncekey_schema; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.oncekey_schema (
    one boolean DEFAULT true NOT NULL,
    version integer NOT NULL,
    copy_marker text,
    CONSTRAINT oncekey_schema_one_check CHECK (one)
);


ALTER TABLE public.oncekey_schema OWNER TO postgres;

--
-- Data for Name: idempotency_audit; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.idempotency_audit (seq, created_at, action, id, namespace, scope_source, account_id, idempotency_key, route, before, after, response_status, deleted, marked_unknown, operator_name, interface, source_address, reason, call_id) FROM stdin;
\.


--
-- Data for Name: idempotency_keys; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.idempotency_keys (id, claim_no, created_at, started_at, deadline, completed_at, expires_at, claim_ttl_micros, ttl_micros, unknown_ttl_micros, replays, attempts, response_status, transactional, status, token, owner, namespace, scope_source, account_id, idempotency_key, request_hash, recipe, route, method, path, cause, response_headers, response_body) FROM stdin;
27380c4f-3e79-8563-be0a-d0e392813d47	1	2024-01-01 00:00:00.871136+00	2024-01-01 00:00:00.871136+00	2273-11-01 00:00:00.871136+00	\N	\N	630000000	172800000000	2592000000000	\N	0	\N	f	processing	\\x0565c68c92b4e9d793c674b9d7d3dbe4	\\x61636365707465642c20717565756564	default	header:X-Account-Id	acc-1	queued	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\N	\N
42084474-97ab-8541-b302-00487cf31b00	2	2024-01-01 00:00:00.889241+00	2024-01-01 00:00:00.889241+00	2024-01-01 00:10:30.889241+00	2024-01-01 00:00:00.897696+00	2024-01-03 00:00:00.897696+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x03e610e66243b68d53d90d12f7c17dcd	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	failed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203432392073746f7265640a782d73657269616c3a310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226661696c6564222c2273636f7065223a226163632d31222c2273657269616c223a317d
64796f64-4ed7-89db-9b22-c3f9ab7c787c	3	2024-01-01 00:00:00.902157+00	2024-01-01 00:00:00.902157+00	2024-01-01 00:10:30.902157+00	2024-01-01 00:00:00.908141+00	2024-01-31 00:00:00.908141+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\xb33a88b1025f8b5e6246a2f9daef5a2d	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	unknown	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	upstream status 502	\N	\N
273fd428-81ce-87a8-9baf-339aef04309a	4	2024-01-01 00:00:00.910987+00	2024-01-01 00:00:00.910987+00	2024-01-01 00:10:30.910987+00	2024-01-01 00:00:00.914009+00	2024-01-03 00:00:00.914009+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x039076df2c505120b7ea217a56d424d6	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	too-large	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x3120323031206e6f742d73746f7265640a782d73657269616c3a330a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\N
6feccad7-becc-884d-9633-16c83401a462	5	2024-01-01 00:00:00.916371+00	2024-01-01 00:00:00.916371+00	2024-01-01 00:10:30.916371+00	2024-01-01 00:00:00.919365+00	2024-01-03 00:00:00.919365+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xf79530f3b64ab9c75f218c987d627c59	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	json	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a347d
6c8eae25-c603-80de-bdf7-468a2a923bb0	6	2024-01-01 00:00:00.923515+00	2024-01-01 00:00:00.923515+00	2024-01-01 00:10:30.923515+00	2024-01-01 00:00:00.931368+00	2024-01-03 00:00:00.931368+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x850e5c4fac4b9125977667c564bd7cf6	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	server-error	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203530302073746f7265640a782d73657269616c3a350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365727665722d6572726f72222c2273636f7065223a226163632d31222c2273657269616c223a357d
1f537646-7988-83e0-a935-80fb9643c075	7	2024-01-01 00:00:00.934005+00	2024-01-01 00:00:00.934005+00	2024-01-01 00:10:30.934005+00	2024-01-01 00:00:00.936786+00	2024-01-03 00:00:00.936786+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x330b4ccc091db7fc8de65fb06e048cf8	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	binary	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a360a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a7669613a312e31206f6e63656b65790a0a	\\x000000060405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c
b790a84f-5c4a-868f-8242-8a8b91fce074	8	2024-01-01 00:00:00.94242+00	2024-01-01 00:00:00.94242+00	2024-01-01 00:10:30.94242+00	2024-01-01 00:00:00.948569+00	2024-01-03 00:00:00.948569+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5ccc5f928688ff93cf38ef1dec613a2a	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	empty	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a370a7669613a312e31206f6e63656b65790a0a	\\x
7b378bb9-6b20-82b3-8aa5-e94de05c085d	9	2024-01-01 00:00:00.955736+00	2024-01-01 00:00:00.955736+00	2024-01-01 00:10:30.955736+00	2024-01-01 00:00:00.959602+00	2024-01-03 00:00:00.959602+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\x931d02cd9c2489d4dc96c6124801be29	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	no-content	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230342073746f7265640a782d73657269616c3a380a7669613a312e31206f6e63656b65790a0a	\\x
c125ca7b-43c6-84c1-8cfb-813fe062b4d8	10	2024-01-01 00:00:00.962299+00	2024-01-01 00:00:00.962299+00	2024-01-01 00:10:30.962299+00	2024-01-01 00:00:00.972927+00	2024-01-03 00:00:00.972927+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa8403bf8a3d70b06107c6a730c2c81c0	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	repeated-headers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a6c696e6b3a3c2f623e0a6c696e6b3a3c2f613e3b207469746c653dc3a90a782d656d7074793a0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a2272657065617465642d68656164657273222c2273636f7065223a226163632d31222c2273657269616c223a397d
ed12a203-18a0-8375-b4ab-62110e796045	11	2024-01-01 00:00:00.985171+00	2024-01-01 00:00:00.985171+00	2024-01-01 00:10:30.985171+00	2024-01-01 00:00:00.992908+00	2024-01-03 00:00:00.992908+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x353ca609a2e1080c2ba5ddacae3ebfa8	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	trailers	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x32203230312073746f7265640a782d73657269616c3a31300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a782d636865636b73756d3a310a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261696c657273222c2273636f7065223a226163632d31222c2273657269616c223a31307d
c8de5694-4fbf-8226-bd30-43f634e1dc13	12	2024-01-01 00:00:00.995864+00	2024-01-01 00:00:00.995864+00	2024-01-01 00:10:30.995864+00	2024-01-01 00:00:01.003366+00	2024-01-03 00:00:01.003366+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0cc391ea47da6240894d8ae35bfaa294	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	traced	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x33203230312073746f7265642031313131313131313131313131313131313131313131313131313131313131312d623662396239363266636361633466660a782d73657269616c3a31310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a0a	\\x7b22657865637574696f6e223a312c226b6579223a22747261636564222c2273636f7065223a226163632d31222c2273657269616c223a31317d
c9fa99c0-44ab-8692-9215-5916178d7f58	13	2024-01-01 00:00:01.017495+00	2024-01-01 00:00:01.017495+00	2024-01-01 00:10:31.017495+00	2024-01-01 00:00:01.028854+00	2024-01-03 00:00:01.028854+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe3807f34341c7dde480e1a20a4f5c2d3	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	compressed	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31320a636f6e74656e742d747970653a6170706c69636174696f6e2f6f637465742d73747265616d0a636f6e74656e742d656e636f64696e673a677a69700a7669613a312e31206f6e63656b65790a0a	\\x1f8b08000000000000ff15cc310e80201044d1ab6ca646b36aa59de7100b4c88858889b015e1ee2ce5bc647e417a041b61b7c2ec5718827b3f8959711a67f68b4a7677d27d4409c150fec51b2ab89406ee871eb011f5ac0d31f0bcf550000000
be231067-70e1-848a-a988-cb1790595043	14	2024-01-01 00:00:01.03154+00	2024-01-01 00:00:01.03154+00	2024-01-01 00:10:31.03154+00	2024-01-01 00:00:01.035304+00	2024-01-03 00:00:01.035304+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2b435a4505647e2626d5d2ff1377cdbd	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	query	\\x428dd6b69c657c9514780128083b3c1aa2adb2558d1bb06677074d39a2c3929a	v3	/orders	POST	/Orders/	\N	\\x31203230312073746f7265640a782d73657269616c3a31330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227175657279222c2273636f7065223a226163632d31222c2273657269616c223a31337d
f8912922-df75-8b06-828d-a91a193c9969	15	2024-01-01 00:00:01.053324+00	2024-01-01 00:00:01.053324+00	2024-01-01 00:10:31.053324+00	2024-01-01 00:00:01.058191+00	2024-01-03 00:00:01.058191+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2577ea2936dc85b10832ca144185e7d3	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	form	\\x62bd0ba298025d96d708e4c269a72bae210284173a86c99253663e6f6e2f168c	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31347d
eae8e5eb-1e45-822c-b5e1-75ed797e9a7a	16	2024-01-01 00:00:01.062523+00	2024-01-01 00:00:01.062523+00	2024-01-01 00:10:31.062523+00	2024-01-01 00:00:01.068238+00	2024-01-03 00:00:01.068238+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0704537fd60625fdfefb0e17aa7d5ef1	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	multipart	\\x012678edc07b36257ba48e02aeed7bc8b790088938bdd4c70dd4066ef3bda3fc	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d756c746970617274222c2273636f7065223a226163632d31222c2273657269616c223a31357d
46224a5f-0c54-8453-a9a3-bee8b2d0f368	17	2024-01-01 00:00:01.081255+00	2024-01-01 00:00:01.081255+00	2024-01-01 00:10:31.081255+00	2024-01-01 00:00:01.095511+00	2024-01-03 00:00:01.095511+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xc37ff109ded45d5db9ac9cb60cdccebd	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	invalid-json	\\x05da7e92657eb028416645871eeb5cd561f8152470f25fe48a050d410331bef9	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31360a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22696e76616c69642d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31367d
4c5865a2-75f2-80b1-9b34-f4e9b1b086ef	18	2024-01-01 00:00:01.098824+00	2024-01-01 00:00:01.098824+00	2024-01-01 00:10:31.098824+00	2024-01-01 00:00:01.104381+00	2024-01-03 00:00:01.104381+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x006252ed9bf9de39a3ceb57aea6b15d9	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	method-override	\\xaa1df34906573f03e333b735da955a83134a230a52d251b8d8b60f76be428c8a	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a31370a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a226d6574686f642d6f76657272696465222c2273636f7065223a226163632d31222c2273657269616c223a31377d
d0156199-2a5d-86a6-ac98-6a2d01eaeb54	19	2024-01-01 00:00:01.106834+00	2024-01-01 00:00:01.106834+00	2024-01-01 00:10:31.106834+00	2024-01-01 00:00:01.11463+00	2024-01-03 00:00:01.11463+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x2a190a75e298bda2199b04abc943573d	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	recipe-json	\\x9a5bbe1876a6ebb117027ee5c862ad02398d30be7151f1315ccb82ea3ba64d91	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31380a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d6a736f6e222c2273636f7065223a226163632d31222c2273657269616c223a31387d
243bcd39-0784-8cde-89ed-89016dc2fc12	20	2024-01-01 00:00:01.117023+00	2024-01-01 00:00:01.117023+00	2024-01-01 00:10:31.117023+00	2024-01-01 00:00:01.12477+00	2024-01-03 00:00:01.12477+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa534a27c2376727b86fa345c403278af	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	recipe-form	\\xd6a1f806fa6b21c0ee521af09bef97f42f8304b3dfda6cafff4ba0bd66bec2d8	v3 headers=x-tenant ignore=/sent_at,form%3Acsrf,query%3Anonce	/recipe	POST	/recipe	\N	\\x31203230312073746f7265640a782d73657269616c3a31390a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227265636970652d666f726d222c2273636f7065223a226163632d31222c2273657269616c223a31397d
c96f6806-a1ed-8385-bfa3-5001610efd44	21	2024-01-01 00:00:01.127659+00	2024-01-01 00:00:01.127659+00	2024-01-01 00:10:31.127659+00	2024-01-01 00:00:01.134436+00	2024-01-03 00:00:01.134436+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xec66ea6e1924e84c6c39fffb507103af	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	quoted,"key"	\\xdbb6b0146004a893080082698c7986668f03091d6033e7c9052a0057de7ce202	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32300a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a225c2271756f7465642c5c5c5c226b65795c5c5c225c22222c2273636f7065223a226163632d31222c2273657269616c223a32307d
6b35e308-75f2-86fd-8d9d-ed42ed651859	22	2024-01-01 00:00:01.136654+00	2024-01-01 00:00:01.136654+00	2024-01-01 00:10:31.136654+00	2024-01-01 00:00:01.143738+00	2024-01-03 00:00:01.143738+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x49843eaceeaaba75af02b3758d5538e2	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0c09500be867825779fc3ef8b4d0ceca34b07c7bb66d1948ee7c3452b0dc5721	v3	/composite	POST	/composite	\N	\\x31203230312073746f7265640a782d73657269616c3a32310a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6d706f73697465222c2273636f7065223a226163632d31222c2273657269616c223a32317d
9d96cb5a-0c92-85e6-a07c-e7388c31ccee	23	2024-01-01 00:00:01.146204+00	2024-01-01 00:00:01.146204+00	2024-01-01 00:10:31.146204+00	2024-01-01 00:00:01.159394+00	2024-01-03 00:00:01.159394+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x53dc5127c80b95d1f7e225899923e1d9	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	path	/webhook	evt_1	\\x264a9a46b3fbd0766f35067f1a23441e8d01dd750c31a7f38e3546a018edcd44	v3-no-payload	/webhook	POST	/Webhook/	\N	\\x31203230312073746f7265640a782d73657269616c3a32320a7669613a312e31206f6e63656b65790a0a	\\x
1497765b-864d-8055-a793-06c64d2049c4	24	2024-01-01 00:00:01.179449+00	2024-01-01 00:00:01.179449+00	2024-01-01 00:10:31.179449+00	2024-01-01 00:00:01.193303+00	2024-01-03 00:00:01.193303+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfdc5e6f8b3e5469caa042bfd553ecf9a	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32330a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22617574686f72697a6174696f6e222c2273636f7065223a22222c2273657269616c223a32337d
405cdef4-54e9-8d74-84fb-b72b36f835b0	25	2024-01-01 00:00:01.205117+00	2024-01-01 00:00:01.205117+00	2024-01-01 00:10:31.205117+00	2024-01-01 00:00:01.221372+00	2024-01-03 00:00:01.221372+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xfa5cc454f55a2d20d8fafbb5a5e79819	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32340a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a22636f6f6b6965222c2273636f7065223a22222c2273657269616c223a32347d
1e16e6de-b62a-8a06-ae5f-f6f639a41c1f	26	2024-01-01 00:00:01.231409+00	2024-01-01 00:00:01.231409+00	2024-01-01 00:10:31.231409+00	2024-01-01 00:00:01.241083+00	2024-01-03 00:00:01.241083+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe55dab86b6f50ecaf674f73bd4f37dc2	\\xbc2fc7a2e0467db13c235e9da432a4b0	default	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\xfc312013345fbf7d27391950e72e832904dd25e880b2906c3c92796a15a69b18	v3	/orders	POST	/orders	\N	\\x31203230312073746f7265640a782d73657269616c3a32350a636f6e74656e742d747970653a6170706c69636174696f6e2f6a736f6e0a7669613a312e31206f6e63656b65790a0a	\\x7b22657865637574696f6e223a312c226b6579223a227365637265742d686561646572222c2273636f7065223a22222c2273657269616c223a32357d
4412d929-ec7e-83b1-ba8b-335d6dc5a46a	27	2024-01-01 00:00:01.601169+00	2024-01-01 00:00:01.601169+00	2273-11-01 00:00:01.601169+00	\N	\N	630000000	172800000000	2592000000000	\N	0	\N	f	processing	\\x0650ecd589db7de2f55ba79b5ffb1b70	\\x61636365707465642c20717565756564	encrypted	header:X-Account-Id	acc-1	queued	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1275bb410ba11950004b0790b6404df430c8e011d6354d3ad697bd95bebe48060e8c6818d696a5f8c35f4c879d8d3508eebd641647ddcb39590a34f557b936f8f1c0d676751d7ad6680fca120d8c1b5ede29f65	/orders	POST	/orders	\N	\N	\N
d7a8aff7-554f-8854-8458-0939cdff4f0a	28	2024-01-01 00:00:01.629689+00	2024-01-01 00:00:01.629689+00	2024-01-01 00:10:31.629689+00	2024-01-01 00:00:01.634336+00	2024-01-03 00:00:01.634336+00	630000000	172800000000	2592000000000	\N	1	429	f	failed	\\x764094dcc94ea6d50004344c9590e129	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	failed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1272a50f4bd4a119d21366acd8817993ce6700bbe28e8d69fd7d69e5c7a1525dd2d172f1b321ec3ee11535cc4ed88adb554799de5560bb03cd11f50f616e1464b12fba18c2ec1d8ce6f5b1439d490a94ff0e8ca	/orders	POST	/orders	\N	\\x3420343239207365616c65640a0a	\\x01e5299fea6bf8c12734abb24f58f48f3cc2d5cde5bfbb0d3976740a5a768003ef3393c41b83d1d0a9d0ffe52fbe0e2e71e3c94ab671cc7353fc0caa1ddddce605be8ef2c4976528ad0d2d634c9ab24cd9346cdda4545283316ceb54c699f9ef6fb89b41cad8c86fd202e2e4eec4692bf5c7b4daa61a5ebd3ef285a8682aa10047d04c721c07c0023b161a0bdabd86524eb40c54ed902858e14adf3bfd119ca6c98b6f3cd5bdf704a5ac2f8cd15f1b6d22191c4578c009d63e4767649898fedca4
08bc744a-fff2-8102-b2eb-d951f7f32170	29	2024-01-01 00:00:01.636984+00	2024-01-01 00:00:01.636984+00	2024-01-01 00:10:31.636984+00	2024-01-01 00:00:01.643109+00	2024-01-31 00:00:01.643109+00	630000000	172800000000	2592000000000	\N	1	\N	f	unknown	\\xa2670d7f9b46f31f3af631d7844033d5	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	unknown	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12794133b5f6278aaccbdd756b51d24fd2192feb25708cad65bff413938a75ffe1ea38080b551d6e9b97de9e1b011a5142ecb18d1cf4a0ae5c6aab27caea4a3e706fe0abcec64c1949640eab360a81080a999fc	/orders	POST	/orders	upstream status 502	\N	\N
b5dfabd4-f905-80e4-b7a9-13f42f66c015	30	2024-01-01 00:00:01.646283+00	2024-01-01 00:00:01.646283+00	2024-01-01 00:10:31.646283+00	2024-01-01 00:00:01.649453+00	2024-01-03 00:00:01.649453+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xdff2d46efd36706c732545c7db439b6a	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	too-large	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127f9ab9e210aa655832b255f91be17e4385eeb999777343e5734145934d571b5b1959ca978336563dd0ec1bf542005ec5059b706af063b82baed56e1ea9a1b8c5c0b2d8ee9ccafd4da1cefa071558cc9c41ac0	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1275dfa2a50ff4f036247161eca87fe654920982bdf331f5e366a22feb38a07318b531669dd1149876ee2eb0f537fd5977a91739977e16b7f07f4c87d8c50435d8d192dc17b2d591bdf5f0b84b0a949c79ae7149a37c4ae28914b87976b6ebe6a9a12cd2d1e869ef99ed249d64fec65ddfac31ce8df8436d83387d6fbfc667996f07888202bc5ab5792c0a59c
91f47bf5-760b-8759-9bab-ea2f10b0fa9e	31	2024-01-01 00:00:01.651739+00	2024-01-01 00:00:01.651739+00	2024-01-01 00:10:31.651739+00	2024-01-01 00:00:01.659711+00	2024-01-03 00:00:01.659711+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xce9e4a5f95e7bca30643b506915424c2	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e5d9c7a77dcaeb70828a29ff2cf07638e5b5ec7829f92192810a6b79c9d0d31937677c01461d4c3734ee8d2086599d64f09232a91204b6643fe57c2b98310fd569a216fafaf4816748d3b19203c26799123e	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1278dfcfad2241c6cb6c00fd43f37307468bb1c53a79f0247af278f69c76d019d0e7c6a61f74c1605579fb259b7740dc11e7ce69703cee014d598a221e0330f4b441f81c558efb745759169a290c6028f8fbe4f5edc1861d4b3d39ae0065f4f946882960c37d352c8eefa070477e5cb7de9923d54a792be9235201bbebc2f68de99fc7975eaa81ee0bae6b2582333e1c7e4c184a45155373c67f0f0249f9881c6661bd0a5669678c08aacf6b015280557a06110da697ecc
066acb87-45f3-80a6-b98f-27897e57e08a	32	2024-01-01 00:00:01.663094+00	2024-01-01 00:00:01.663094+00	2024-01-01 00:10:31.663094+00	2024-01-01 00:00:01.676913+00	2024-01-03 00:00:01.676913+00	630000000	172800000000	2592000000000	\N	1	500	f	completed	\\x53542d28d44967c6db930980d35eef96	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	server-error	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127519b6f71109af3d680e8c70e2e980f6f15324efc3a8498b8f6f1e92fa7fe43c938bc54c3b9b6cbb9946306852e4999c70cdd75e9455b8cf7de1740a9eecb5a2fbe6e5acd460d2ef1b5ed198877cdb86132fc	/orders	POST	/orders	\N	\\x3420353030207365616c65640a0a	\\x01e5299fea6bf8c127e5bb8dd91cd9d1f1e5c2e6250b30d43b60fd20433154ad62c95c9ee18ec100903b4af1acbd369d18d354bea6f2243f557f1f31d7de60be0b641df371f8f7ce10102f96733baaf74893406fce684089045ef0dc3c27a26739e68fe937b06208278c9b14fa47c22909392d49ef08f48b6ff76c18edf0b73f3fc04f59d9640c3408fe7067d553f781c7f08dca8557ef8440fa400480ecc4cf38146dc34cc7864052f4cd3c0b030684173c36e1b9f407339ef662179ec6f14596be63226d266a
9e455e45-c860-8e44-86a5-b0c27a15a3ad	33	2024-01-01 00:00:01.680215+00	2024-01-01 00:00:01.680215+00	2024-01-01 00:10:31.680215+00	2024-01-01 00:00:01.686747+00	2024-01-03 00:00:01.686747+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x9d47e2176cce377aca4a8ddb5dc395b3	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	binary	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12782f47dd8cc365647bea31e6dc06a83de9e13f668bf62da587c10760bd04fd67b057a045a9a740b3abe630d686f9724001a4d139b8218e3e7016ac0d074d968b8670af83eb21b9808af3f2c12d620320d3049	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127a8487697412987eaf0f214a8cf4e4c813314c9cdbac443db137c33c306f20e643613814d33c286210db388aba7eb6df9adc04f5b37a4cc5a30a9943980823a4edceacdea8cd62d78b3d07902b906cd6ab278277fa1baf0df3f40874644a040e1d6d0000a02340e8aac2a566d9279c30204535eafc6641e5c481c574450a5c8f30d3f34a5d5b5ef3539d3620ee9c6ef2d2b04b6a7999a663211393749c78c2150f94f523121123c49a75da3954a3f5ce1c83fae87f887a9020459d5d8d4d91f6fa39a152681ccb7675d2381c0a69ec592facb5b9a3407d5127b7f4bd8ba98f701f111b1b3b96cc26cae3ac5ece9c14b0360ab7d3c1a506be9336e6cea86e0b1811c9f62e7b8816f625c3114d2eddeffbaa5dc867d67488075f936f9a97adc6e462701e3920a854d5e36078732657e9ff531d15edd2f69ebec96b51b2ca0b2ee68df810dbfa7fcb0d7df096aaa5708091b2b66bce600ac996eef9ff46adfa0739e7dca18221b9eae4d84915a131dbc119b28a888fc8f839c3197ffcc2a1ae4450078590d108b6563ce81045ad913468ecdeff23f0dab39795480776e206503d9ba8d2cca2912421a657afba4ad8171bb453bc279
de9d186b-a74c-8e9a-87c1-0c1f7be30259	34	2024-01-01 00:00:01.68897+00	2024-01-01 00:00:01.68897+00	2024-01-01 00:10:31.68897+00	2024-01-01 00:00:01.696638+00	2024-01-03 00:00:01.696638+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xbef6ff4b1b5d68c2ea44e72b1abfa0ea	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	empty	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1270e821dc711fe35360734a74f5d93d1fe9c23b75aab959a013cb290e97c3df2ee1a53019ad3581fab234f514030810ce1a25c5358e7e73187c001a1a4941b1dccd4d8188eac519dd5a719ac37b429f34c106a	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127b5dcd603a7a024f1dd459c78694231471e0e24d8fc22d50ab1511ef89bafe2047ec487fd4cc7ebc003cb221625de7b459fae805c3ca0ecabe508e03ee71f8ccf84d9bc68b02f49d12814ce4c4be1dcce98b7390d0224e7040278b8e135f3868c6d
c67ce43d-117e-8c70-8844-db15a81e76c0	35	2024-01-01 00:00:01.698461+00	2024-01-01 00:00:01.698461+00	2024-01-01 00:10:31.698461+00	2024-01-01 00:00:01.701876+00	2024-01-03 00:00:01.701876+00	630000000	172800000000	2592000000000	\N	1	204	f	completed	\\x828f0f1b3e1c441204f6ff77ffb4c2f7	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	no-content	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12730bb175fa02f43c36994f5bd5d233b66bad704dda5e1d65435c65672b73baaa649cfac9c3088f15abd6d34a5ba9666cd758b62906bff198e450f7f2248373185d8e8dd21bc9f4664e4148527ee91dad942e6	/orders	POST	/orders	\N	\\x3420323034207365616c65640a0a	\\x01e5299fea6bf8c127e78d57ca62eb16af5876d49d1b1a062ba13bf5554ac48535068f20146a3b5d4a14ada57a54e78a20cf07e980fc9e2102fcfe1f18aaa9942cc3b1d1f719f0a1bf31377f6f6629fd01f69a72be964add6c8218c93f1b756a6af0fd60e3aa54adf9f0
568526bd-7da4-877d-8881-183b3ebe276d	36	2024-01-01 00:00:01.703484+00	2024-01-01 00:00:01.703484+00	2024-01-01 00:10:31.703484+00	2024-01-01 00:00:01.704825+00	2024-01-03 00:00:01.704825+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe4c48aa5f0161e14341dc0884017655b	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	repeated-headers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12714526f495c21171bd2b45592b344bf7bd5bb72bf21b14d6a3a472f33527fa0a9cf188a2a7215cd65cdad724064cea6d8f373b72f1d80f4134fbfe3aaf00c51f6477f1db166dc8538c7a0e2d56b9525bfd894	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127ab02311b0eda0a5d82a680353c50d08f14536ef95729743091684a0cf8556d3d85c68681a25cde9f0241f7562994546af0370b74498e99a912152ff85cc0333c897d251879e1df6730715b8d1ea16125c88e600484bdf28742c9d897b534e00bb7f587f2ef9b30d8fe427afcc72a3bc6ee5098c16d2dbb1d7a21953472a8c3372cb7ccec5908ffdbcff9215077be0fbc7129027a0cbf606003223e041b0464102d408f2573ca31c8b0d6a75202f6d9b8503bef536bdd7391c46b834008355f31079a675a75781503550083c9778a237ba85d07038c66ac5a725ffec3109ae543327a89781635d314b1
325c14f7-1f12-84d6-aa0b-d6e7631dad04	37	2024-01-01 00:00:01.706237+00	2024-01-01 00:00:01.706237+00	2024-01-01 00:10:31.706237+00	2024-01-01 00:00:01.708615+00	2024-01-03 00:00:01.708615+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x5c5f921e5bdbea85b91dd80ae15de050	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	trailers	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e657fe842eeef8f67aef7e81aad730241d7a2ddd949c6ca04db4ef3192fdb9eaf23ed39ea3502ee95aa6527aae9a3c1973f946527ce6e3d2885564540f7aba8ca9225a560c8a8690aac8468caa3a48fff3cd	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127f8bd39e2c4b7770b1a4c4b45e802930f1a701d31cd6e2c752e9dc3d7470df52066edb74786b975f7259eb248a90d861808a4c86c5d6bd74a4def00b3fbf2109b3bbc7017e2b00a6df19e67122f72e158e8fe3cb7252c1f7c02f5a18de97930ba95aa002e9c31c916a529b614f2b74b66a18e7e5b861056b6849d01bcf1c6b7d5cf11c2483065d307848629c26b3e05efc55b16f81551d783d38263f06604f1a1d35d7d64fbb20e10aaa6b0aa6d0e238ebd837d62e8c3dcf3461c6305df798da254a46cfee50620e5810b
3778ec08-95cc-8c2f-99bb-91a2246cfbd1	38	2024-01-01 00:00:01.710205+00	2024-01-01 00:00:01.710205+00	2024-01-01 00:10:31.710205+00	2024-01-01 00:00:01.712656+00	2024-01-03 00:00:01.712656+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x885f166f2b915778e7e8b8e399713e8d	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	traced	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12785363791416388fc4348fb5c390f0b4cfd5bb9a753a0d25009cedbdbeecadae7309b6958405face6375b7a879832c1c0c63f5a95644d910f6819eccf8304b369f438ba73bca3e3bb1b0e201c59ef72ec8a4f	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1272f7f43a96461a80672aaae891e589a6061adf659b0f6b028e909e1a3fd999227b00679d99a07f77a4b546b98451f04e2b12c538d916f82becdd5ecac367a118d9608bb678218040f0a86ca7a2ebdf50e099ba13d00d75aecc3cbda0eadbee87721680da0e8fe1fa23cde473b66d8978e40d83f609cfa065218999e9095d750a42b35faec83200fcf17b179e7af5475f704d7b99c5ac00a824f961a1d77aff2c9030620eefb2d0fa420e7a867e804dec67df81c343aa98a7da950ed79f139396080020f59848094b2fc10a8a5cdf20b5348afd30e99dc688cb1a502586cd72e2d7b83809e447c75acc792b3debc
80e756c7-3495-896a-9253-d663b76e64c4	39	2024-01-01 00:00:01.714581+00	2024-01-01 00:00:01.714581+00	2024-01-01 00:10:31.714581+00	2024-01-01 00:00:01.720622+00	2024-01-03 00:00:01.720622+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xed58cb9c90846e04dce13a3d0b24e465	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	compressed	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127788b50bab36ec7e3b5e2c58c63c0c1e13b4847236e253dcf314518264f5e873f1c71429982e63f50867639ba02981be9037e45bdf0380fd8f69da50c00b893258dd0429a638f5d78a75b76b718daf447befb	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127909a661eeab5323c4148f712162b9ba9a07b2b3827b3c34c5005754fb483ae837903eb5b5448a5b3e1c4ce4e7ca1d7d9162d2f91a90813a7d986d6b304dd4580f516c46a7b92a678412efba58793e4b308a7bc8f0ce4557495689ac5c809da419ac2b45e1ba197337ad66258f6a627e719e78485b04f5ea942a92462dc590b877e1b8fee1f040b9273a213acf66c7baf134e02a5d850d1c2c53239e390a49e277890fb2357347c8c9cda00f2db05f8df954f187e3c1a9e2141f1df451df4e1af4434fd1f12e72545294773264600ba23189d32d1abb77add08acbc3f6e481385f11a0c984c9ee747fed6d643c11251992202635b74f7cfe087aa13c908f0
4b941da2-52be-80e9-a0ce-6d1758317ba1	40	2024-01-01 00:00:01.723252+00	2024-01-01 00:00:01.723252+00	2024-01-01 00:10:31.723252+00	2024-01-01 00:00:01.730563+00	2024-01-03 00:00:01.730563+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x67c9b59478220ee2b07af5c6304b6a6c	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	query	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127503ef064e14ce67a2465a2b86894b9450a2b2054269fb6303d2ff1b8089cf7371303cf7039bf7198d8eb7971fac6843f3ec4f6d1debf42f219f538c72aaf7a03ccb0e19ae652177b82461a5bf87a7a1fdd8d	/orders	POST	/Orders/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127b175967a02c6ee5f862dc9b79a8741241806fdb332ea73a9ffb492ff420be15c1374bd6359e07d22de63b82f13ac55828ad321dcfa7d08c6fb6c05b99ffae01d539abe08c30132e5edbbe15f1d992939323182c528726228eb2c0bcc0f2039e4eee6756554d8b24289669adbee213752bee54452f2ee1f87cfefc8f1952ad9c6e49b2cc8ad8452a95f501361ddb4b71b656ae86175c8113fca9fb52657262d42eb99a7bd1bfdf910b2585b47f0a5c075334537d8704b385a39
c711e0af-ba27-8cfb-a477-dc06dad4b287	41	2024-01-01 00:00:01.733071+00	2024-01-01 00:00:01.733071+00	2024-01-01 00:10:31.733071+00	2024-01-01 00:00:01.735923+00	2024-01-03 00:00:01.735923+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x0cbfe0c2e30680fa23e8c0b3f3c47dd8	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127224e39680dcdd0809a70999636d42897ff6291ff7fb6b84b5ded979c46ecdbfb333dec1495d095e2e99cc45c9be130317f9e7f76266a99d2774093d13af5bd697b34b38a4836f2f053ea005b5d0ba67d200e	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1279514939fb8446b1641725911878be5beddaf8bbb15f61caf398dc1a1bef92b0c2d298960741466a6e6de83c41f7b8a60fc86ca4f7a360ed3f4222ba1f8fba274d4eb1ee9b48a86c71ba73bf02ce762e5755113204a9742a3c843ec28d6707a272d612e2c5b65dbda09a595ec2a4d424dd7b9186739d6743382300cceb12364908f13bc58009a0ca9d7aaec3913da16afb1b29df2835acf5e18e8d1adb3092bc7556dff55a3ef6b43cfda1e2528040e99ef28a86f59150b67
8812a293-f421-8c65-99d3-1ad05b848c0f	42	2024-01-01 00:00:01.737782+00	2024-01-01 00:00:01.737782+00	2024-01-01 00:10:31.737782+00	2024-01-01 00:00:01.740315+00	2024-01-03 00:00:01.740315+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x6d9119143066dee0963a99219a9620a9	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	multipart	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1272ee79dc8614ba0f343a9d5e95ef29fe917343484744dd616d88b76d89e6d6b4ba9c547a6f012ec8323e56b9b518543a40d4da8456f7213123212189acb835d20b8848582436d4d89fbe397756f37e06631f7	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1277baccd596c893157528a7b1247c958e71d9e748fafaea7aa0c0fa4dd93fcea2b23f709fafbaf4d57e70fecc6a28e8b1b153c8c4e86a9a290c7269afac3132dd8912ff116d4946473b28b5442980ef7cb2c30635bce8082e5d02396dd871bb1f7dd2c02cfb22cad5aae448e1e43986ff16a15352434eaf1c1b989a6431e29c920e5e24c55f16aa865529dc43b767ff0a518dad52f36c5a5a20338b2b2c97a190f304bc3a96d821507efbfff21e49b7660d38e883b9968e40b770dffb63f
1e2aec87-9564-850a-904d-fb4cf91da49a	43	2024-01-01 00:00:01.741837+00	2024-01-01 00:00:01.741837+00	2024-01-01 00:10:31.741837+00	2024-01-01 00:00:01.744234+00	2024-01-03 00:00:01.744234+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x4e51eed53f7a00d59661cba1e04dcb9d	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	invalid-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127adb6170457a02dd8af1acde9bb23f01d24442617de0b675282de8e3fa3eb69ce4e9d84c21c90186cbbbbc9f3982d7071d0f06a3770f0a8c46c27c9136b1af5c26b0dad0860aade9520cc329fd35d9656018d	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127a5ab8d99ab8e681171aa1be5c94c57643e4459afa8db5bdfb2ce109999cfe093256f24075e91c639eba8f2d63ddf75a5707f01060a95ff1342c0bef4c761319eb5db3185aefdac1a353cb4ee9cf08b050a3e291ebd950d6e2230a8de22500c75e869edacaa68f265fc4aeaed5d07057a5cf60096d314ad6d8ab1c57a3fa3263151d2d8040cb7d47578f9ef69b6e806edbfb69457a5e34528e275d5031daca9f55d25032908a3be1a9396e61fe30aa5b54ea1a199dd84270effe80aff3abe47bf
12756b0c-5286-8590-bfd8-07be15e565ac	44	2024-01-01 00:00:01.745695+00	2024-01-01 00:00:01.745695+00	2024-01-01 00:10:31.745695+00	2024-01-01 00:00:01.748237+00	2024-01-03 00:00:01.748237+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x347a5073438496814d3dcbd5845b66a6	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	method-override	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127e0497ef2d7a1c2cfbd8948b89352024168ca1b9535b3c3435df0ec6c196a49c8aa95f4779bc44813c4912182b64ea679f7c4a7d52437593448517e0fd971d1b53c1e377127ae5bdf06c6c5fca4217678dc34	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127dccba1297d5362724a995f022863af4d3a432adb37173d463939e86149e3464709e7b1c0a018012006032687a460b80c9d3d6dea08990e477076ee7371c5d436b0e772e93ccf7db1440a75cfb648b5c7cf7a25a97474b6451b178acff794318bfb7b9e5ba3a93f6bbdf9c9b11aa31defe8921ed737a03b3a1bb393dcb60e0354a2c81920116774d019037e5808d23743fbed05e8f1ed3c810b27b67be67c2562f86ed7a2722011d2cbbfd71d8d92a4070c5ce23c710db37f0b302a1a49d2bcef7e4133
8c7bd95f-97eb-89de-a3ca-8b1c8eec7c6c	45	2024-01-01 00:00:01.749747+00	2024-01-01 00:00:01.749747+00	2024-01-01 00:10:31.749747+00	2024-01-01 00:00:01.75215+00	2024-01-03 00:00:01.75215+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xcec3313bbfdda9599fc221c9b915586f	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	recipe-json	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127443f906679d87fd3e88d9918c81f1e449b9e622a65472b8c32e6de3e937cfbf8c8b9b303371fe3929c4f1af1bc65179f412fa6eab73fbc4a13331eefec080031f2e82ca95845e266f1cca951b16c54d553562ba64df12d35a73cda6f7b1a2d6ae4e13ffe8332d2029e120a4845d6bef92ec17e24eb5cf27541d499ad8614be66e29aaab09369080cb3892a9505	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127c1d70242e63fdec5d345bde291dc822dabe636126dbb62ce1d15382e572758f1b42a9c0a8ba4862dc4230645b3fcfce4399c6419554ca3c51bff0a5d4e011f9630203ea0ce5afd8f8c9d6c1eb41868b79c7d97be1b3adabd27c6fef22f87fe580420464d3d71f8a673703a93c1d383b21938e4afc5ca2bf357b60712f74a77bf9a9d5455a1ae6f856634c6227126b9d6c62e53132549df2fbb4268ec2aa52fb49f327ae112acba2e7901dee491da580e09f4fdb218ed0cbe06f82578aecbef
b74ea7e3-5462-8f58-a4f8-c7db1ee843a2	46	2024-01-01 00:00:01.753563+00	2024-01-01 00:00:01.753563+00	2024-01-01 00:10:31.753563+00	2024-01-01 00:00:01.755861+00	2024-01-03 00:00:01.755861+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe4dd2a1216f631f195b4d9eb55c8b223	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	recipe-form	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1276b88a447c762c3369a4191ac7de7253255c0305de80ee6718245913b9c4778f3439f678d0f3972972b6af1125ba6824a9ad362b4bb9f22dfebc5a3a958f98ca3b8a7523288fd619762c816a321ef7f918f211accdca82ab08f1988713f753804735448f5582631d4340afa0c947e699d2aa0588538b62294494c6aafd3bbbac4ddcb16ff4a22c6bbcd6bfca06a	/recipe	POST	/recipe	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127cb7c258bf02e9fc4869f7abb6ed79b2d8e47139c26d6a277a9b796f37074eb9c95f86bd3cc18c2f18459b98cf2159477a6f4c681b2130ded4efbe471691994df3eebceac6480bb307531771a3f297298f3a2b408422717b244fa7c2bf71408089bc20d6425659b15e9478a3e9f85d0f2083068d22c3d5a005bbe96e099e2a250cef733ee33ac7045d5395bbaad5f89e5fa8150cc12528d57c2acc5d286a36eef023911fa59815d3873e80fc3d2cc67d867ab99ce4dc4999544fd7a8729c449
84c9bbbf-51bf-81dd-b7d7-0d967010b77e	47	2024-01-01 00:00:01.757457+00	2024-01-01 00:00:01.757457+00	2024-01-01 00:10:31.757457+00	2024-01-01 00:00:01.759975+00	2024-01-03 00:00:01.759975+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\x8d3bb731713f3583254e73c05147c104	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	quoted,"key"	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1278dde79622767c11e71bfd20b7e9e0ada2431868be63dd76f714df4cec8a329f9eab01b3e5af681b7a8cd915613ef1f3e9168a1c48fe3a3a5974b8918a65f4cf67e28f8354e59ae63b9b4e26406016e259aa3	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127b07069fab198733463c22f516fc5045eeb3379577e59313923ed5c3997ecc8ec99b761b6b8efca2395833bfba764721a82a95264fc4e4277094ece555af98a3a2507768e7ac744bbf5b1f8e92dfa008796b7fbb778d29fa38b37af4487cbd95b0cb633b77d0c8167103cf822e55f1d08bc80e15289a7ee0d38954797c19572f1dc581641d29e7eb7a0edf8e1c202d06f9d2632c5737b28e5e51f42e8e65790e3907b2a67b9affa38a943f5c59afdfb3870d274e4af9cd4a39f5f5d2d89fd436c82a90ea83bf457325944
3f469ca2-9e0f-8f2a-9593-cdac1b6ef8fb	48	2024-01-01 00:00:01.761619+00	2024-01-01 00:00:01.761619+00	2024-01-01 00:10:31.761619+00	2024-01-01 00:00:01.764152+00	2024-01-03 00:00:01.764152+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xefcf06117576f897e108b0513c77f9ec	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	header:X-Account-Id	acc-1	a%3Ab%25:7	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c12762d9df93cfd9d8c47a5ff84cfeebdffa711f9640f923adb40272d9b1e7c316000c46860e8f5e384037780a6caa994218fec31276972ea9f145cc69cbc44f84ba55788ffe6123d4e68143671419c38af9df4d	/composite	POST	/composite	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127c2079d77c7e00c371cae5cd522ed1b4a75a43c65b2c92ac0d6f478ad3836d813b39a84b77f4d23fdc3c1c254472239056e2fd7cb09f3614ea7f459e1c5c9d623bfb282abd4686b81c3983ed89ac482e1d7afbd6b60e385b27e62df4f793816566f44a7d076a17e54a96f302f66d26b0d5c542bf45226badc89d42c64c7a333e79190b8a5e0c7c1292afe5a5dddbb8cbb7ec548d69eb4d8cfefb41708bbd443ff80b93fcb67a2520b27ed5cbbb5acc53c75fd347631de18f4c363578c73
1c433178-db59-8602-af70-c5e36de985b0	49	2024-01-01 00:00:01.765752+00	2024-01-01 00:00:01.765752+00	2024-01-01 00:10:31.765752+00	2024-01-01 00:00:01.768253+00	2024-01-03 00:00:01.768253+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xe1c8ee93bf6987db6e7157d33ab8d6ba	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	path	/webhook	evt_1	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127a9927fac2b59c93dda01e570a8b8875678c94973ba6ef79905c37cee5b51db9ebc83ad5e0438f63fe2b05d634f8d9d87ff72b91b163a85405337af0d5424205e62298a24b277a7dd88a82fa4f8200e57a6f241832dfb1f9aa36c414511	/webhook	POST	/Webhook/	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1273b4324e3fd0379b3b5093e9fbd88a45fef6c2f11261c039a2f7dd22df5376ad25fc8a9b6ffdc006c04833aa73425e805bd65cd1741fb21023179a41cb9f3daa8378d285e8cc93c576dd4f856641d9792e885a50f4700079328320a974c457a7732c3
0a5d143a-02a9-8b5b-88cd-161f531775b4	50	2024-01-01 00:00:01.769865+00	2024-01-01 00:00:01.769865+00	2024-01-01 00:10:31.769865+00	2024-01-01 00:00:01.772563+00	2024-01-03 00:00:01.772563+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xcc287587dae7ce32239a2141871ccc0d	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	authorization	bffde20413347b7a00e1363de3f97ca69e419dc0aea55f4a4a75018fab3a0e8e	authorization	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1277403d991983b63bee73a7cb90394b34429991359283307b0b679924ff013c81be2c8272e1f92d0c374d6b885473a677e01d59e69d67761220ac3e113601f61cdcb99c2eb22050971aed8f59063e5aec3ba92	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127087a7e2fc8a4c361777e1e128f8ea9ad62736b965d716540aeb9f9faff83e65f7b649753994d5458847bb4a85dec74ebf57a0b280f2374b20bbc1b5c60c7ec9bdfb322875a840fc7be8d4853d674a62d33c4932612854ce2322ab5ffdabf022aca4b7453751f7af60c0cd07e8fcc8a5f8762c485537cde12f92bcd0a9f43473a0d3a4abd17aac7b37349ca0cea304ccd861ef27d0d363a1e06cd4c7975e032cca306e6e23d1897e1ff1318d47fa2ae87455f36c4c675888d439fbf75
a36eaf54-85af-89c4-b623-19b9d21ff4fe	51	2024-01-01 00:00:01.774174+00	2024-01-01 00:00:01.774174+00	2024-01-01 00:10:31.774174+00	2024-01-01 00:00:01.778499+00	2024-01-03 00:00:01.778499+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xdcb4b987b632bb5a2a19c2aa5453c2cf	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	cookie:session	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	cookie	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c1277782966015a480297574202532c94529cbede5dd34283d96ad4f07118d6aa776589ec0c3909de0a865004a24ad4f72133d0ebe9ec580fe55ecddcdb529e5f5e690ad713e55a5cd87923ed5195089f5d7a740	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c127457394a724996f275a760634b3c408a55f1aa7fc44a053c68014c154843afa3f3947f3b15680cdf4ec5b914541484b3e81674718e556d88be209bf415c800e3b8219b8944f9a7af1eced175e3ba20c3d9481c407494fc68abaafb9ce92962a986fcb5329e25e4fc8c1e0f5169e7ff22cfc7d350a865a7289edcbcacb979f3dd8599ba76aede736976f8e86fafdbbe9edd32b39f6c1b9431aa56a1645ecbe29917510ea4b46edaf8752d8bc652d974d89294b5eb57f
516e798e-ce91-84bd-a2d9-f01973999c79	52	2024-01-01 00:00:01.781216+00	2024-01-01 00:00:01.781216+00	2024-01-01 00:10:31.781216+00	2024-01-01 00:00:01.784101+00	2024-01-03 00:00:01.784101+00	630000000	172800000000	2592000000000	\N	1	201	f	completed	\\xa18e5fa1ca0914c68c95c969582d185b	\\x5f2f30a520469aa4b8bd5ae78f130e17	encrypted	secret-header:X-Api-Key	2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b	secret-header	\\x0000000000000000000000000000000000000000000000000000000000000000	sealed 01e5299fea6bf8c127fd50c8e53859a20c04df44c2ca424d6c379ad0c071dd47f4990e0d2cdc0b9caab89e3d236ec2926c0b2b799d0a45b0c451bdee10ba148b33b6109342ddb321760b96766e9a1e93ddfc7a6e9eaca4969df992	/orders	POST	/orders	\N	\\x3420323031207365616c65640a0a	\\x01e5299fea6bf8c1270eaef2e06f7807e859f7fa70a4fe17f69f71c2762a92669e266f4693a4d55f6c97561e4583d7dc9ccf6a3433f7b732d643fcb61315ee2c52382508340c51e681bc1f27c47b7c408f4fd074b5fc08d3384e29c5c810cc43022172f6510d289713fc40e515db0366156f266ca1f8d7da1a3b46a3163fdc92253005d7a05170c1ebe275c011e29334f8f809a0d84ec970726ee33b258546ac2c03ebd0a241d99045b1ed187198b6a645c07847c568458a9d6bc14c019b91df62b137cc5a
\.


--
-- Data for Name: idempotency_nodes; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.idempotency_nodes (owner, alive_until) FROM stdin;
\.


--
-- Data for Name: idempotency_queue; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.idempotency_queue (id, token, request, enqueued_at, scope, turn, due_at, namespace) FROM stdin;
27380c4f-3e79-8563-be0a-d0e392813d47	\\x0565c68c92b4e9d793c674b9d7d3dbe4	\\x010100000004504f5354000000072f6f72646572730000000a00000004686f73740000000b6170692e6578616d706c650000000f6964656d706f74656e63792d6b6579000000067175657565640000000c782d6163636f756e742d6964000000056163632d310000000c636f6e74656e742d74797065000000106170706c69636174696f6e2f6a736f6e0000000d617574686f72697a6174696f6e0000000d426561726572207175657565640000000b782d746573742d626f6479000000046563686f0000000e636f6e74656e742d6c656e6774680000000238300000000f782d666f727761726465642d666f72000000093132372e302e302e3100000011782d666f727761726465642d70726f746f000000046874747000000010782d666f727761726465642d686f73740000000b6170692e6578616d706c657b22736b75223a2022415c7530306539222c2022616d6f756e74223a20312e323065332c202274616773223a205b6e756c6c2c20747275652c207b2262223a202d302c202261223a20225c6e227d5d7d	2024-01-01 00:00:00.871136+00	9159785888781486379	0	\N	default
4412d929-ec7e-83b1-ba8b-335d6dc5a46a	\\x0650ecd589db7de2f55ba79b5ffb1b70	\\x01e5299fea6bf8c127bacc7f894146fe0dadeac797c1188d860ec6659cb5dcdf4b287eafc4025cd9723f7300062cd0ba191a6ac68d9d376deedd05aa1816c5b4a44a158e383082ee64e4215072be60ebfa2d5735d637f57519ddb3b2a898afbb9f31519e7a6bc93cf026bf7b7c9be1e24a075704699b81123217c8b7671e19ec213356f4de0263d9848b23cd159b7a269a56325fb9d0130bbdd3385bd696c4af34ec4b7e3d1900c94dc7c8f61c3188da46c94f63b0737b4da025c775a6a0462419feae0e867cafb2a493bfe478032301910c3db32dd176091d9843827458cae05e122296c9db45d215f3cf5be058535374c404a04477a8160afefb36aee9b5fe1bd97de8b385ee5f4c42466405e2d217710814f23ecfe9930989460fa2876d53a18d3b296519be5c893d73ac4a7f60182088755f031fa33772286cef20eca9e70f8156f8c11d228cbd935280ce229b3fc370d5de2f4d2ed7ccf0eef771969b03f268f6018ccede44640b4d6deddf8d90ea0f3f30249f67daf7bc5f218d445d66b6c0fd22b2fe78bfcd6726d4a3cbe74cb6b3f2c00054df828e5ca09daa17732dbee7548a2755c563895b67cda05e45c7870eb030b48fb7bbc1d3e7524b545871a288f0b1	2024-01-01 00:00:01.601169+00	-1027002988059785800	0	\N	encrypted
\.


--
-- Data for Name: idempotency_steps; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.idempotency_steps (id, record_created_at, name, attempt, value, created_at) FROM stdin;
\.


--
-- Data for Name: oncekey_schema; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.oncekey_schema (one, version, copy_marker) FROM stdin;
t	10	\N
\.


--
-- Name: idempotency_audit_seq_seq; Type: SEQUENCE SET; Schema: public; Owner: postgres
--

SELECT pg_catalog.setval('public.idempotency_audit_seq_seq', 1, false);


--
-- Name: idempotency_claims; Type: SEQUENCE SET; Schema: public; Owner: postgres
--

SELECT pg_catalog.setval('public.idempotency_claims', 52, true);


--
-- Name: idempotency_turns; Type: SEQUENCE SET; Schema: public; Owner: postgres
--

SELECT pg_catalog.setval('public.idempotency_turns', 0, false);


--
-- Name: idempotency_audit idempotency_audit_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.idempotency_audit
    ADD CONSTRAINT idempotency_audit_pkey PRIMARY KEY (seq);


--
-- Name: idempotency_keys idempotency_keys_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.idempotency_keys
    ADD CONSTRAINT idempotency_keys_pkey PRIMARY KEY (id);


--
-- Name: idempotency_nodes idempotency_nodes_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.idempotency_nodes
    ADD CONSTRAINT idempotency_nodes_pkey PRIMARY KEY (owner);


--
-- Name: idempotency_queue idempotency_queue_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.idempotency_queue
    ADD CONSTRAINT idempotency_queue_pkey PRIMARY KEY (id);


--
-- Name: idempotency_steps idempotency_steps_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.idempotency_steps
    ADD CONSTRAINT idempotency_steps_pkey PRIMARY KEY (id, record_created_at, name);


--
-- Name: oncekey_schema oncekey_schema_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.oncekey_schema
    ADD CONSTRAINT oncekey_schema_pkey PRIMARY KEY (one);


--
-- Name: idempotency_audit_record; Type: INDEX; Schema: public; Owner: postgres
--

CREATE INDEX idempotency_audit_record ON public.idempotency_audit USING btree (id) WHERE (id IS NOT NULL);


--
-- Name: idempotency_keys_expiry; Type: INDEX; Schema: public; Owner: postgres
--

CREATE INDEX idempotency_keys_expiry ON public.idempotency_keys USING btree (expires_at) WHERE (expires_at IS NOT NULL);


--
-- Name: idempotency_keys_not_running; Type: INDEX; Schema: public; Owner: postgres
--

CREATE INDEX idempotency_keys_not_running ON public.idempotency_keys USING btree (claim_no) WHERE ((status <> 'processing'::text) OR (owner = '\x61636365707465642c20717565756564'::bytea));


--
-- Name: idempotency_keys_running; Type: INDEX; Schema: public; Owner: postgres
--

CREATE INDEX idempotency_keys_running ON public.idempotency_keys USING btree (deadline) WHERE ((status = 'processing'::text) AND (owner <> '\x61636365707465642c20717565756564'::bytea));


--
-- Name: idempotency_keys_unknown; Type: INDEX; Schema: public; Owner: postgres
--

CREATE INDEX idempotency_keys_unknown ON public.idempotency_keys USING btree (claim_no) WHERE (status = 'unknown'::text);


--
-- Name: idempotency_queue_due; Type: INDEX; Schema: public; Owner: postgres
--

CREATE INDEX idempotency_queue_due ON public.idempotency_queue USING btree (namespace, due_at) WITH (deduplicate_items=off) WHERE (due_at IS NOT NULL);


--
-- Name: idempotency_queue_scope; Type: INDEX; Schema: public; Owner: postgres
--

CREATE INDEX idempotency_queue_scope ON public.idempotency_queue USING btree (scope, turn) WHERE (turn IS NOT NULL);


--
-- Name: idempotency_queue_turn; Type: INDEX; Schema: public; Owner: postgres
--

CREATE INDEX idempotency_queue_turn ON public.idempotency_queue USING btree (namespace, turn, enqueued_at) WITH (deduplicate_items=off) WHERE (turn IS NOT NULL);


--
-- Name: FUNCTION oncekey_complete(claim text, status integer, headers jsonb, body bytea, allow_empty boolean); Type: ACL; Schema: public; Owner: postgres
--

REVOKE ALL ON FUNCTION public.oncekey_complete(claim text, status integer, headers jsonb, body bytea, allow_empty boolean) FROM PUBLIC;


--
-- PostgreSQL database dump complete
--

\unrestrict 5pT0NDyzpo1XSXDNhbSq5RpkhZ1fG1LThEJOUVDItmI88JpwSvkypvw6mLk3n75

