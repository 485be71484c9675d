//! Read-only inspection of a database's privileges, settings and clock.

use oncekey_core::sql::VERSION;
use oncekey_store::{Guarantee, StoreError, Timestamp};
use tokio_postgres::types::Type;

use crate::connection::{Server, Session};
use crate::error::PgError;
use crate::schema::{TABLES, current_version};
use crate::types::PgTimestamp;
use crate::{PostgresOptions, guarantee};

/// Precedes the queries that return lists. `$1` is the store's schema, and `$2` lists its tables.
///
/// `own` has the relations in the schema. Looking them up by name would fail if the role lacks `USAGE`.
const OWN_RELATIONS: &str = "WITH own AS \
    (SELECT c.* FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace WHERE nspname = $1)";

/// Lists the required privileges that the role lacks on the schema and its existing tables and sequences.
const MISSING_PRIVILEGES: &str = "SELECT 'USAGE on schema ' || nspname FROM pg_namespace \
    WHERE nspname = $1 AND NOT has_schema_privilege(oid, 'USAGE') \
    UNION ALL SELECT 'a row security policy on ' || relname FROM own \
    WHERE relname = ANY ($2) AND row_security_active(oid) AND NOT EXISTS (SELECT FROM pg_policy WHERE polrelid = own.oid) \
    UNION ALL SELECT wanted || ' on ' || relname FROM own, unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) AS wanted \
    WHERE (relname = ANY ($2) OR relname = 'oncekey_schema' AND wanted = 'SELECT') AND NOT has_table_privilege(oid, wanted) \
    UNION ALL SELECT 'USAGE on idempotency_claims' \
    WHERE NOT has_sequence_privilege((SELECT oid FROM own WHERE relname = 'idempotency_claims'), 'USAGE')";

/// Lists the tables that do not exist.
const ABSENT_TABLES: &str =
    "SELECT 'the table ' || name FROM unnest($2) AS name WHERE name NOT IN (SELECT relname FROM own)";

/// Names the privilege that the role lacks to create tables in the schema, which may not exist yet.
const MISSING_TO_CREATE: &str = "SELECT 'CREATE on schema ' || nspname FROM pg_namespace \
    WHERE nspname = $1 AND NOT has_schema_privilege(oid, 'CREATE') \
    UNION ALL SELECT format('CREATE on database %s (to create the schema %s)', current_database(), $1) \
    WHERE NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = $1) AND NOT has_database_privilege(current_database(), 'CREATE')";

/// Lists direct grants, and the members of the predefined roles that can access every table.
const OTHER_ROLES: &str = "SELECT DISTINCT coalesce(rolname::text, 'PUBLIC') \
    FROM own, LATERAL (SELECT grantee FROM aclexplode(relacl) \
            UNION SELECT grantee FROM pg_attribute, aclexplode(attacl) WHERE attrelid = own.oid \
            UNION SELECT member FROM pg_auth_members \
                WHERE roleid IN (to_regrole('pg_read_all_data'), to_regrole('pg_write_all_data'))) AS grants \
        LEFT JOIN pg_roles AS r ON r.oid = grantee \
    WHERE relname = ANY ($2) AND grantee <> relowner AND rolname IS DISTINCT FROM current_user AND rolsuper IS NOT TRUE \
    ORDER BY 1";

/// Lists the other schemas that contain oncekey's tables.
const OTHER_SCHEMAS: &str = "SELECT nspname::text FROM pg_class JOIN pg_namespace AS n ON n.oid = relnamespace \
    WHERE relname = 'oncekey_schema' AND nspname <> $1 ORDER BY 1";

/// Selects the current time. Here `$1` is a test's simulated time, or NULL.
const CLOCK: &str = "SELECT coalesce($1, clock_timestamp())";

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
    let rows = session.read(CLOCK, &[(&clock_override, Type::TIMESTAMPTZ)]).await?;
    let row = rows.first().ok_or(PgError::Other("clock query returned no rows"))?;
    let now = row.try_get::<_, PgTimestamp>(0)?.0;
    let missing_to_create = list(&session, MISSING_TO_CREATE).await?;
    let may_create = missing_to_create.is_empty();
    let mut missing = list(&session, MISSING_PRIVILEGES).await?;
    let mut missing_for_migration = Vec::new();
    match current_version(&session).await {
        Ok(VERSION..) => missing.extend(list(&session, ABSENT_TABLES).await?),
        Ok(_) => missing_for_migration = missing_to_create,
        // Opening the store reports an unreadable or incompatible schema.
        Err(_) => {}
    }
    Ok(PreflightReport {
        now,
        may_create,
        missing,
        missing_for_migration,
        other_roles: list(&session, OTHER_ROLES).await?,
        other_schemas: list(&session, OTHER_SCHEMAS).await?,
        guarantee: guarantee::read(&session).await?.guarantee(),
    })
}

/// Returns the first column of each row.
async fn list(session: &Session, sql: &str) -> Result<Vec<String>, PgError> {
    let schema = session.server().options().schema.to_string();
    let sql = format!("{OWN_RELATIONS} {sql}");
    let rows = session.read(&sql, &[(&schema, Type::TEXT), (&&TABLES[..], Type::TEXT_ARRAY)]).await?;
    Ok(rows.iter().map(|row| row.try_get(0)).collect::<Result<_, _>>()?)
}
