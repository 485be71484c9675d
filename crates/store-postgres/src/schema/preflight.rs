//! Read-only inspection of a database's privileges and clock.

use oncekey_core::Timestamp;
use oncekey_store::StoreError;

use crate::PostgresOptions;
use crate::connection::{Server, Session};
use crate::error::PgError;
use crate::schema::row::PgTimestamp;

/// Lists the required privileges that the role lacks on existing tables and sequences.
const MISSING_PRIVILEGES: &str = "SELECT wanted || ' on ' || name \
    FROM (VALUES ('idempotency_keys', ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']), \
                 ('idempotency_nodes', ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']), \
                 ('idempotency_sweeps', ARRAY['SELECT', 'UPDATE']), \
                 ('idempotency_audit', ARRAY['SELECT', 'INSERT', 'DELETE']), \
                 ('idempotency_accepted', ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']), \
                 ('idempotency_steps', ARRAY['SELECT', 'DELETE']), \
                 ('oncekey_schema', ARRAY['SELECT'])) AS tables (name, rights), unnest(rights) AS wanted \
    WHERE NOT has_table_privilege(to_regclass(name), wanted) \
    UNION ALL SELECT wanted || ' on ' || name \
    FROM (VALUES ('idempotency_claims', 'USAGE'), ('idempotency_turns', 'SELECT'), ('idempotency_turns', 'UPDATE')) \
        AS sequences (name, wanted) \
    WHERE NOT has_sequence_privilege(to_regclass(name), wanted)";

const CLOCK_AND_CREATE: &str = "SELECT coalesce($1, clock_timestamp()), \
    coalesce(has_schema_privilege(current_schema(), 'CREATE'), false)";

/// The result of [`preflight()`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PreflightReport {
    /// The server's current time.
    pub now: Timestamp,
    /// Whether the role can create tables, as the first start and some upgrades require.
    pub may_create: bool,
    /// Required privileges that the role lacks on existing tables, such as `DELETE on idempotency_keys`.
    pub missing: Vec<String>,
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
    let rows = session.read(CLOCK_AND_CREATE, &[(&clock_override, tokio_postgres::types::Type::TIMESTAMPTZ)]).await?;
    let row = rows.first().ok_or(PgError::Other("clock query returned no rows"))?;
    let now = row.try_get::<_, PgTimestamp>(0)?.0;
    let may_create = row.try_get(1)?;
    let missing =
        session.read(MISSING_PRIVILEGES, &[]).await?.iter().map(|row| row.try_get(0)).collect::<Result<_, _>>()?;
    Ok(PreflightReport { now, may_create, missing })
}
