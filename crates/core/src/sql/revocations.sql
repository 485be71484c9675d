-- Builds the statements that revoke the functions of oncekey from PUBLIC, or NULL if there is nothing to revoke.
-- PostgreSQL lets every role call a new function, and one that was restored from a dump without privileges.
--
-- The functions are listed by name, because the schema may hold others. The lock keeps two processes from changing the
-- same privileges at once, which would fail.
SELECT 'SELECT pg_catalog.pg_advisory_xact_lock({INSTALL_LOCK}); REVOKE ALL ON FUNCTION '
    || pg_catalog.string_agg('"{NAME}".' || proname, ', ')
    || ' FROM PUBLIC'
FROM pg_catalog.pg_proc AS p
JOIN pg_catalog.pg_namespace AS n ON n.oid = pronamespace
WHERE nspname = '{NAME}'
    AND pg_catalog.pg_has_role(proowner, 'USAGE')
    AND pg_catalog.has_function_privilege('public', p.oid, 'EXECUTE')
    AND proname IN (
        {FUNCTION_NAMES}
    )
