DO $install$
DECLARE
    -- These types are resolved on the caller's search path, so they name their schema. `integer` is a keyword.
    callers_path pg_catalog.text := pg_catalog.current_setting('search_path');
    callers_lock_timeout pg_catalog.text := pg_catalog.current_setting('lock_timeout');
    installed integer;
    oldest_supported integer;
    other pg_catalog.name;
    revocation pg_catalog.text;
BEGIN
-- Other roles could put functions on the caller's path, and have them run with the caller's privileges.
PERFORM pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true);
PERFORM pg_advisory_xact_lock({INSTALL_LOCK});

-- The checks query the catalog, because `to_regclass` could answer from a cache that is older than the lock.
-- CREATE SCHEMA IF NOT EXISTS would need the CREATE privilege on the database even if the schema exists.
IF NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = '{NAME}') THEN
    CREATE SCHEMA "{NAME}";
END IF;
other := ({UNTRUSTED_OWNER});
IF other IS NOT NULL THEN
    RAISE object_not_in_prerequisite_state USING MESSAGE = concat(
        'oncekey: the schema {NAME} belongs to the role ', other, ', which would gain the privileges of ',
        current_user, '; install as that role, or use another schema');
END IF;

IF EXISTS (
    SELECT FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
    WHERE relname = 'oncekey_schema' AND nspname = '{NAME}'
) THEN
    -- An application's role may only be allowed to call the functions, and a gateway's only to read the tables.
    IF has_table_privilege('oncekey.oncekey_schema', 'SELECT') THEN
        SELECT version, oldest_supported_version INTO STRICT installed, oldest_supported FROM oncekey.oncekey_schema;
    ELSE
        installed := oncekey._schema_version();
        IF installed > {VERSION} THEN
            oldest_supported := oncekey._oldest_supported_version();
        END IF;
    END IF;
    IF oldest_supported > {VERSION} THEN
        RAISE object_not_in_prerequisite_state USING MESSAGE = concat(
            'oncekey: the schema {NAME} has version ', installed, ', which no longer supports version {VERSION}; upgrade oncekey');
    END IF;
END IF;

IF installed IS NULL OR installed < {VERSION} THEN
    -- A function of another role could be chosen instead of one of ours with the same name.
    other := ({UNTRUSTED_CREATOR});
    IF other IS NOT NULL THEN
        RAISE object_not_in_prerequisite_state USING MESSAGE = concat(
            'oncekey: the role ', other, ' has functions in the schema {NAME} or can create some, and would gain the '
            'privileges of ', current_user, '; revoke that, or use another schema');
    END IF;
END IF;

IF installed IS NULL THEN
{OBJECTS}
installed := {FIRST_VERSION};
-- Default privileges may let other roles create triggers, which would run with the privileges of our functions.
FOR revocation IN
    SELECT concat('REVOKE TRIGGER ON ', c.oid::regclass, ' FROM ', coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'))
    FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace, aclexplode(relacl)
    WHERE nspname = '{NAME}' AND privilege_type = 'TRIGGER' AND grantee <> relowner
        AND relname ~ '^(oncekey_schema|idempotency_(keys|nodes|abandoned|steps|audit|copy))$'
LOOP
    EXECUTE revocation;
END LOOP;
END IF;

-- While an upgrade waits for a table, so does every request. It therefore waits briefly, and tries again.
FOR attempt IN 1..60 LOOP
    EXIT WHEN installed >= {VERSION};
    BEGIN
        PERFORM set_config('lock_timeout', '200ms', true);
{UPGRADES}
        EXIT;
    EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
        IF attempt = 60 THEN
            RAISE;
        END IF;
        PERFORM pg_sleep(1);
    END;
END LOOP;
PERFORM set_config('lock_timeout', callers_lock_timeout, true), set_config('search_path', callers_path, true);
END $install$
