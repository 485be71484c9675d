//! Read-only inspection of a database's privileges, settings and clock.

use oncekey_core::Timestamp;
use oncekey_store::{Guarantee, StoreError};
use tokio_postgres::types::Type;

use crate::connection::{Server, Session};
use crate::error::PgError;
use crate::schema::row::PgTimestamp;
use crate::schema::{TABLES, VERSION, current_version};
use crate::{PostgresOptions, guarantee};

/// Lists the required privileges that the role lacks on existing tables and sequences.
const MISSING_PRIVILEGES: &str = "SELECT wanted || ' on ' || name \
    FROM (VALUES ('idempotency_keys', ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']), \
                 ('idempotency_nodes', ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']), \
                 ('idempotency_audit', ARRAY['SELECT', 'INSERT', 'DELETE']), \
                 ('idempotency_queue', ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']), \
                 ('idempotency_steps', ARRAY['SELECT', 'DELETE']), \
                 ('oncekey_schema', ARRAY['SELECT'])) AS tables (name, rights), unnest(rights) AS wanted \
    WHERE NOT has_table_privilege(to_regclass(name), wanted) \
    UNION ALL SELECT wanted || ' on ' || name \
    FROM (VALUES ('idempotency_claims', 'USAGE'), ('idempotency_turns', 'SELECT'), ('idempotency_turns', 'UPDATE')) \
        AS sequences (name, wanted) \
    WHERE NOT has_sequence_privilege(to_regclass(name), wanted)";

// In the following queries, `$1` lists the store's tables.

/// Finds tables that the role cannot use despite its table privileges. PostgreSQL silently skips a
/// schema in the search path if the role lacks `USAGE` on it.
const HIDDEN_TABLES: &str = "SELECT 'USAGE on schema ' || nspname \
    FROM unnest(string_to_array(current_setting('search_path'), ',')) AS path (name) \
    JOIN pg_namespace AS n ON nspname = replace(btrim(name, ' \"'), '$user', current_user) \
    WHERE NOT has_schema_privilege(n.oid, 'USAGE') AND to_regclass('oncekey_schema') IS NULL \
        AND (current_schema() IS NULL \
            OR EXISTS (SELECT FROM pg_class WHERE relnamespace = n.oid AND relname = 'oncekey_schema')) \
    UNION ALL SELECT 'a row security policy on ' || name FROM unnest($1) AS name \
    WHERE row_security_active(to_regclass(name)) \
        AND NOT EXISTS (SELECT FROM pg_policy WHERE polrelid = to_regclass(name))";

/// Lists the tables that do not exist.
const ABSENT_TABLES: &str = "SELECT 'the table ' || name FROM unnest($1) AS name WHERE to_regclass(name) IS NULL";

/// Lists the existing tables that the role does not own.
const UNOWNED_TABLES: &str = "SELECT 'ownership of ' || name \
    FROM unnest($1) AS name JOIN pg_class ON oid = to_regclass(name) WHERE NOT pg_has_role(relowner, 'USAGE')";

/// Lists the missing privileges for building the scope index, unless it already exists.
const MISSING_FOR_QUOTAS: &str = "SELECT wanted FROM pg_class, LATERAL (VALUES \
        ('ownership of idempotency_keys', pg_has_role(relowner, 'USAGE')), \
        ('CREATE on the schema', has_schema_privilege(relnamespace, 'CREATE'))) AS needs (wanted, held) \
    WHERE oid = to_regclass('idempotency_keys') AND NOT held \
        AND NOT EXISTS (SELECT FROM pg_index WHERE indexrelid = to_regclass('idempotency_keys_scope') AND indisvalid)";

/// Lists the missing privileges for creating and using the table of shadow mode counts.
const MISSING_FOR_SHADOW_MODE: &str = "SELECT wanted || ' on oncekey_shadow_counts' \
    FROM unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) AS wanted \
    WHERE NOT has_table_privilege(to_regclass('oncekey_shadow_counts'), wanted) \
    UNION ALL SELECT 'CREATE on the schema' WHERE to_regclass('oncekey_shadow_counts') IS NULL \
        AND has_schema_privilege(current_schema(), 'CREATE') IS NOT TRUE";

/// Lists direct grants, and the members of the predefined roles that can access every table.
const OTHER_ROLES: &str = "SELECT DISTINCT coalesce(rolname::text, 'PUBLIC') \
    FROM unnest($1) AS name JOIN pg_class AS c ON c.oid = to_regclass(name), \
        LATERAL (SELECT grantee FROM aclexplode(relacl) \
            UNION SELECT grantee FROM pg_attribute, aclexplode(attacl) WHERE attrelid = c.oid \
            UNION SELECT member FROM pg_auth_members \
                WHERE roleid IN (to_regrole('pg_read_all_data'), to_regrole('pg_write_all_data'))) AS grants \
        LEFT JOIN pg_roles AS r ON r.oid = grantee \
    WHERE grantee <> relowner AND rolname IS DISTINCT FROM current_user AND rolsuper IS NOT TRUE ORDER BY 1";

/// Lists the other schemas that contain oncekey's tables.
const OTHER_SCHEMAS: &str = "SELECT nspname::text FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace \
    WHERE relname = 'oncekey_schema' AND c.oid IS DISTINCT FROM to_regclass('oncekey_schema') ORDER BY 1";

/// Selects the current time and whether the role can create tables. Here `$1` is a test's simulated
/// time, or NULL.
const CLOCK_AND_CREATE: &str = "SELECT coalesce($1, clock_timestamp()), \
    coalesce(has_schema_privilege(current_schema(), 'CREATE'), false)";

/// The result of [`preflight()`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PreflightReport {
    /// The server's current time.
    pub now: Timestamp,
    /// Whether the role can create tables, as the first start requires.
    pub may_create: bool,
    /// Required privileges that the role lacks on existing tables, such as `DELETE on idempotency_keys`.
    pub missing: Vec<String>,
    /// Privileges that the role lacks for a pending migration. Empty if the schema is up to date.
    pub missing_for_migration: Vec<String>,
    /// Privileges that the role lacks to build the index that quotas need.
    pub missing_for_quotas: Vec<String>,
    /// Privileges that the role lacks to store shadow mode counts.
    pub missing_for_shadow_mode: Vec<String>,
    /// Other roles with access to the tables, excluding the owner and superusers.
    pub other_roles: Vec<String>,
    /// Other schemas of the database that also contain oncekey's tables.
    pub other_schemas: Vec<String>,
    /// The guarantee level that the server's settings allow.
    pub guarantee: Guarantee,
}

/// Inspects a database over a new connection. Works with any schema version and changes nothing.
///
/// Fails with `Misconfigured` if the server rejects the role, or `NotApplied` if it is unreachable.
pub async fn preflight(options: &PostgresOptions) -> Result<PreflightReport, StoreError> {
    inspect(options).await.map_err(PgError::into_open_error)
}

async fn inspect(options: &PostgresOptions) -> Result<PreflightReport, PgError> {
    let session = Session::for_scans(&Server::new(options.clone())?);
    let clock_override = session.server().clock_override();
    let rows = session.read(CLOCK_AND_CREATE, &[(&clock_override, Type::TIMESTAMPTZ)]).await?;
    let row = rows.first().ok_or(PgError::Other("clock query returned no rows"))?;
    let now = row.try_get::<_, PgTimestamp>(0)?.0;
    let may_create: bool = row.try_get(1)?;
    let mut missing = [list(&session, HIDDEN_TABLES).await?, list(&session, MISSING_PRIVILEGES).await?].concat();
    let mut missing_for_migration = Vec::new();
    match current_version(&session).await {
        Ok(VERSION) => missing.extend(list(&session, ABSENT_TABLES).await?),
        Ok(_) => {
            missing_for_migration = list(&session, UNOWNED_TABLES).await?;
            missing_for_migration.extend((!may_create).then(|| "CREATE on a schema in its search_path".to_owned()));
        }
        // Opening the store reports an unreadable or incompatible schema.
        Err(_) => {}
    }
    Ok(PreflightReport {
        now,
        may_create,
        missing,
        missing_for_migration,
        missing_for_quotas: list(&session, MISSING_FOR_QUOTAS).await?,
        missing_for_shadow_mode: list(&session, MISSING_FOR_SHADOW_MODE).await?,
        other_roles: list(&session, OTHER_ROLES).await?,
        other_schemas: list(&session, OTHER_SCHEMAS).await?,
        guarantee: guarantee::read(&session).await?.guarantee(&options.declared),
    })
}

/// Returns the first column of each row.
async fn list(session: &Session, sql: &str) -> Result<Vec<String>, PgError> {
    let rows = session.read(sql, &[(&&TABLES[..], Type::TEXT_ARRAY)]).await?;
    Ok(rows.iter().map(|row| row.try_get(0)).collect::<Result<_, _>>()?)
}
