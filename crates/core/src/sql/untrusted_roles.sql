-- Lists the untrusted roles that control the schema. Such a role could put its own code there, and that code would run
-- with the privileges of the current role. Only the current role and superusers are trusted.
--
-- This query reads only the catalog, because even reading a view in the schema could run the code of its owner.
SELECT coalesce(r.rolname::text, 'PUBLIC') AS role_name,
    controller.kind,
    n.oid AS schema_id
FROM pg_namespace AS n
CROSS JOIN LATERAL (
    -- An owner owns the schema, or the view that holds its version.
    SELECT 'owner', n.nspowner
    UNION ALL
    SELECT 'owner', relowner FROM pg_class WHERE relnamespace = n.oid AND relname = 'oncekey_schema'
    UNION ALL
    -- A creator can create functions in the schema, or already owns one there.
    SELECT 'creator', grantee FROM aclexplode(n.nspacl) WHERE privilege_type = 'CREATE'
    UNION ALL
    SELECT 'creator', proowner FROM pg_proc WHERE pronamespace = n.oid
) AS controller (kind, role_id)
-- Look up each role. PUBLIC has no row in `pg_roles`, and `pg_database_owner` stands for the owner of this database.
LEFT JOIN pg_roles AS r ON r.oid = CASE
    WHEN controller.role_id = 'pg_database_owner'::regrole::oid
        THEN (SELECT datdba FROM pg_database WHERE datname = current_database())
    ELSE controller.role_id
END
WHERE n.nspname = '{NAME}'
    AND r.rolname IS DISTINCT FROM current_user
    AND r.rolsuper IS NOT TRUE
