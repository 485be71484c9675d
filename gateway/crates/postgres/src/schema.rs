//! Installs the schema and checks its version. [`oncekey_core::sql`] has its definition.

pub(crate) mod functions;
pub(crate) mod preflight;

use oncekey_core::sql::VERSION;
use oncekey_store::StoreError;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::Type;

use crate::PostgresOptions;
use crate::connection::{Server, Session};
use crate::error::{PgError, SchemaError};

/// The tables that hold the store's data.
const TABLES: [&str; 3] = ["idempotency_keys", "idempotency_nodes", "idempotency_audit"];

/// Describes what the database has in place of schema `$1`, whose tables are `$2`:
///
/// - whether the role can use the schema, or NULL if it is not installed;
/// - any table in the schema that has one of our names.
///
/// It reads only the catalog, so it also finds tables that the role cannot use.
const SURVEY: &str = "\
    WITH tables AS (SELECT relname, relnamespace, nspname FROM pg_class JOIN pg_namespace AS n ON n.oid = relnamespace \
        WHERE relname = 'oncekey_schema' OR relname = ANY ($2)) \
    SELECT (SELECT has_schema_privilege(relnamespace, 'USAGE') FROM tables WHERE relname = 'oncekey_schema' AND nspname = $1), \
        (SELECT min(relname::text) FROM tables WHERE nspname = $1)";

/// Identifies the cluster, database and table. By default, every role can run this query.
const IDENTITY: &str = "\
    SELECT concat_ws('-', control.system_identifier, here.oid, 'oncekey.idempotency_keys'::regclass::oid) \
    FROM pg_control_system() AS control, pg_database AS here WHERE here.datname = current_database()";

/// See [`PostgresStore::identity`](crate::PostgresStore::identity).
pub(crate) async fn identity(session: &Session) -> Result<String, PgError> {
    let rows = session.read(IDENTITY, &[]).await?;
    Ok(rows.first().ok_or(PgError::Other("database identity query returned no rows"))?.try_get(0)?)
}

/// The result of [`migrate`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct MigrationReport {
    /// The previous schema version, or 0 if there was no schema.
    pub from: u32,
    /// The current schema version.
    pub to: u32,
}

/// Returns the SQL that [`migrate`] runs, for manual use. It is one statement and is safe to repeat.
pub fn migration_sql(options: &PostgresOptions) -> String {
    format!("{};\n", options.schema.install_statement())
}

/// Installs or upgrades the schema. It leaves a later version alone.
///
/// Repeated and concurrent calls are safe. If the schema is up to date, the role needs only read access.
///
/// # Errors
///
/// Returns `Misconfigured` with a [`SchemaError`], and changes nothing, if another program uses one
/// of the table names, a later version has ended support for this one, the schema belongs to another role
/// that is no superuser, or the role cannot create or use the schema.
pub async fn migrate(options: &PostgresOptions) -> Result<MigrationReport, StoreError> {
    let server = Server::new(options.clone()).map_err(PgError::into_open_error)?;
    install(&Session::without_timeout(&server)).await.map_err(PgError::into_open_error)
}

async fn install(session: &Session) -> Result<MigrationReport, PgError> {
    let schema = &session.server().options().schema;
    let owners = schema.untrusted_owner_query();
    let roles = format!(
        "SELECT pg_catalog.quote_ident(owner), pg_catalog.quote_ident(session_user) FROM ({owners}) AS owners (owner)"
    );
    if let Some(row) = session.read(&roles, &[]).await?.first() {
        let (owner, login) = (row.try_get(0)?, row.try_get(1)?);
        return Err(PgError::Schema(SchemaError::Untrusted { schema: schema.to_string(), owner, login }));
    }
    let from = current_version(session).await?;
    if from >= VERSION {
        // A restore without privileges leaves the version current, but lets every role call the functions.
        let rows = session.read(&schema.revocations_query(), &[]).await?;
        if let Some(revocations) = rows.first().map_or(Ok(None), |row| row.try_get(0))? {
            session.batch(revocations).await?;
        }
        return Ok(MigrationReport { from, to: from });
    }
    session.batch(&schema.install_statement()).await.map_err(|failure| match failure.rejection_code() {
        Some(&SqlState::INSUFFICIENT_PRIVILEGE) => PgError::Schema(SchemaError::NotCreatable(schema.to_string())),
        Some(&SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE) => PgError::Schema(SchemaError::Refused(failure.to_string())),
        _ => failure,
    })?;
    Ok(MigrationReport { from, to: current_version(session).await? })
}

/// Fails unless the database has the required schema version, or a later one that supports it.
pub(crate) async fn check(session: &Session) -> Result<(), PgError> {
    match current_version(session).await? {
        VERSION.. => Ok(()),
        found => Err(PgError::Schema(SchemaError::Older { found, known: VERSION })),
    }
}

/// Returns the schema version, or 0 if there is no schema.
async fn current_version(session: &Session) -> Result<u32, PgError> {
    let schema = session.server().options().schema.to_string();
    let rows = session.read(SURVEY, &[(&schema, Type::TEXT), (&&TABLES[..], Type::TEXT_ARRAY)]).await?;
    let row = rows.first().ok_or(PgError::Other("schema query returned no rows"))?;
    let error = match (row.try_get(0)?, row.try_get::<_, Option<&str>>(1)?) {
        (Some(true), _) => match stored_version(session, "version").await? {
            found if stored_version(session, "oldest_supported_version").await? <= VERSION => return Ok(found),
            found => SchemaError::Newer { found, known: VERSION },
        },
        (Some(false), _) => SchemaError::Inaccessible(schema),
        (None, Some(table)) => SchemaError::Foreign(format!("{schema}.{table}")),
        (None, None) => return Ok(0),
    };
    Err(PgError::Schema(error))
}

async fn stored_version(session: &Session, column: &str) -> Result<u32, PgError> {
    let rows = session.read(&format!("SELECT {column} FROM oncekey.oncekey_schema"), &[]).await?;
    let found = rows.first().map_or(Ok(0), |row| row.try_get::<_, i32>(0))?;
    Ok(u32::try_from(found).unwrap_or(0))
}
