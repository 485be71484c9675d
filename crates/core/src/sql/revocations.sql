-- Builds the statements that revoke the functions of oncekey from PUBLIC, or NULL if there is nothing to revoke.
-- PostgreSQL lets every role call a new function, and one that was restored from a dump without privileges.
--
-- The schema may hold other functions, even with a name such as `release`. So one that is not private also needs
-- oncekey's search path. The lock keeps two processes from changing the same privileges at once, which would fail.
SELECT 'SELECT pg_catalog.pg_advisory_xact_lock({INSTALL_LOCK}); REVOKE ALL ON FUNCTION '
    || pg_catalog.string_agg(p.oid::pg_catalog.regprocedure::pg_catalog.text, ', ')
    || ' FROM PUBLIC'
FROM pg_catalog.pg_proc AS p
JOIN pg_catalog.pg_namespace AS n ON n.oid = pronamespace
WHERE nspname = '{NAME}'
    AND pg_catalog.pg_has_role(proowner, 'USAGE')
    AND pg_catalog.has_function_privilege('public', p.oid, 'EXECUTE')
    AND (pg_catalog.starts_with(proname, '_') OR 'search_path=pg_catalog, pg_temp' = ANY (proconfig))
    AND proname IN (
        {FUNCTION_NAMES}
    )
