//! Creates the schema and checks its version.
//!
//! `schema/tables.sql` defines the tables and `schema/complete.sql` the function `oncekey_complete`.
//!
//! The *legacy table* is a hand-written `idempotency_keys` table that an application used before it
//! adopted oncekey. It is imported when the schema is created.

pub(crate) mod function;
mod legacy;
pub(crate) mod preflight;
pub(crate) mod row;

use oncekey_store::StoreError;

use crate::PostgresOptions;
use crate::connection::{Server, Session};
use crate::error::{PgError, SchemaError};

/// The schema version. Versions 1 to 9 belong to development builds and are refused.
pub(crate) const VERSION: u32 = 10;

/// Stores the version. Its presence also identifies the other tables as oncekey's.
const VERSION_TABLE: &str = "CREATE TABLE oncekey_schema (
    one BOOLEAN NOT NULL PRIMARY KEY DEFAULT TRUE CHECK (one),
    version INTEGER NOT NULL,
    -- NULL unless the store has taken part in `oncekey copy`.
    copy_marker TEXT
);";

/// The advisory lock that serializes migrations across nodes ("oncekey" in ASCII).
pub(crate) const MIGRATION_LOCK: i64 = 0x006f_6e63_656b_6579;

/// The tables of `schema/tables.sql`.
const TABLES: [&str; 5] =
    ["idempotency_keys", "idempotency_nodes", "idempotency_audit", "idempotency_steps", "idempotency_queue"];

/// Finds the first schema in the search path that contains the tables, if the role lacks `USAGE` on
/// it. PostgreSQL silently skips such a schema, which would make the store look empty. A legacy table
/// counts only if no schema has a version table, because other programs use its name too.
const INACCESSIBLE_SCHEMA: &str = "SELECT nspname::text FROM ( \
        SELECT n.oid, nspname \
        FROM unnest(string_to_array(current_setting('search_path'), ',')) WITH ORDINALITY AS path (name, ordinal) \
        JOIN pg_namespace AS n ON nspname = replace( \
            btrim(CASE WHEN name LIKE '%\"%' THEN name ELSE lower(name) END, ' \"'), '$user', current_user) \
        JOIN pg_class ON relnamespace = n.oid AND relname IN ('oncekey_schema', 'idempotency_keys') \
        ORDER BY relname <> 'oncekey_schema', ordinal LIMIT 1) AS first \
    WHERE NOT has_schema_privilege(oid, 'USAGE')";

/// Identifies the cluster, database and table. By default, every role can run this query.
const IDENTITY: &str = "\
    SELECT concat_ws('-', control.system_identifier, here.oid, 'idempotency_keys'::regclass::oid) \
    FROM pg_control_system() AS control, pg_database AS here WHERE here.datname = current_database()";

/// See [`PostgresStore::identity`](crate::PostgresStore::identity).
pub(crate) async fn identity(session: &Session) -> Result<String, PgError> {
    let rows = session.read(IDENTITY, &[]).await?;
    Ok(rows.first().ok_or(PgError::Other("database identity query returned no rows"))?.try_get(0)?)
}

/// The result of [`migrate`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MigrationReport {
    /// The previous schema version, or 0 if there was no schema.
    pub from: u32,
    /// The current schema version.
    pub to: u32,
}

/// Returns the SQL that creates the schema, for manual use.
pub fn migration_sql() -> String {
    format!("BEGIN;\n\n{}\nCOMMIT;\n", create_schema_sql())
}

/// Returns the statements that create the schema and import a legacy table, if there is one.
fn create_schema_sql() -> String {
    [
        VERSION_TABLE,
        &format!("INSERT INTO oncekey_schema (version) VALUES ({VERSION});\n"),
        &legacy::stage_sql(),
        include_str!("schema/tables.sql"),
        include_str!("schema/complete.sql"),
        legacy::IMPORT,
    ]
    .join("\n")
}

/// Creates the schema if it does not exist.
///
/// All steps run in one transaction, so repeated and concurrent calls are safe. Rows of a legacy
/// `idempotency_keys` table are imported as records. If the schema is up to date, the role needs
/// only read access.
///
/// # Errors
///
/// Returns `Misconfigured` with a [`SchemaError`], and changes nothing, if another program uses one
/// of the table names, the schema has another version, or the role cannot use the schema.
pub async fn migrate(options: &PostgresOptions) -> Result<MigrationReport, StoreError> {
    let server = Server::new(options.clone()).map_err(PgError::into_open_error)?;
    create_schema(&Session::without_timeout(&server)).await.map_err(PgError::into_open_error)
}

async fn create_schema(session: &Session) -> Result<MigrationReport, PgError> {
    let from = current_version(session).await?;
    if from == VERSION {
        return Ok(MigrationReport { from, to: VERSION });
    }
    // The migration is one message, so that a pooler cannot split it across server connections.
    // Another node may have created the schema meanwhile, so it checks again under the advisory lock.
    // The check queries `pg_class` because `to_regclass` could answer from an outdated cache. The lock
    // timeout is short because waiting for a legacy table blocks all its other users.
    let sql = format!(
        "DO $migration$ BEGIN
            PERFORM pg_advisory_xact_lock({MIGRATION_LOCK});
            SET LOCAL lock_timeout = '5s';
            IF NOT EXISTS (
                SELECT FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
                WHERE relname = 'oncekey_schema' AND nspname = ANY (current_schemas(false))
            ) THEN
                EXECUTE $schema${}$schema$;
            END IF;
        END $migration$",
        create_schema_sql()
    );
    session.batch(&sql).await.map_err(|failure| match failure.rejection_code() {
        // An incompatible table appeared after the initial check.
        Some(code) if code.code() == legacy::INCOMPATIBLE => {
            PgError::Other("an incompatible table idempotency_keys was created during the migration")
        }
        _ => failure,
    })?;
    Ok(MigrationReport { from, to: current_version(session).await? })
}

/// Fails unless the database has exactly the required schema version.
pub(crate) async fn check(session: &Session) -> Result<(), PgError> {
    match current_version(session).await? {
        VERSION => Ok(()),
        found => Err(PgError::Schema(SchemaError::Older { found, known: VERSION })),
    }
}

/// Returns the schema version, or 0 if there is no schema.
async fn current_version(session: &Session) -> Result<u32, PgError> {
    if let Some(row) = session.read(INACCESSIBLE_SCHEMA, &[]).await?.first() {
        return Err(PgError::Schema(SchemaError::Inaccessible(row.try_get(0)?)));
    }
    match read_version(session).await {
        // If another node migrates between the version check and the column check, its new table looks
        // like an incompatible legacy table. A second read finds the new version instead.
        Err(PgError::Schema(SchemaError::Incompatible { .. })) => read_version(session).await,
        result => result,
    }
}

async fn read_version(session: &Session) -> Result<u32, PgError> {
    let sql = "SELECT to_regclass('oncekey_schema') IS NOT NULL, to_regclass(name)::text, name \
                   FROM unnest($1::text[]) AS name";
    let rows = session.read(sql, &[(&&TABLES[..], tokio_postgres::types::Type::TEXT_ARRAY)]).await?;
    let mut has_schema = false;
    for row in &rows {
        has_schema = row.try_get(0)?;
        let table_exists = row.try_get::<_, Option<&str>>(1)?.is_some();
        if !has_schema && table_exists {
            let table: &str = row.try_get(2)?;
            if table != legacy::TABLE {
                return Err(PgError::Schema(SchemaError::Foreign(table.to_owned())));
            }
            legacy::check(session).await?;
        }
    }
    if !has_schema {
        return Ok(0);
    }
    let rows = session.read("SELECT version FROM oncekey_schema", &[]).await?;
    let found = rows.first().map_or(Ok(0), |row| row.try_get::<_, i32>(0))?;
    match u32::try_from(found).unwrap_or(0) {
        VERSION => Ok(VERSION),
        found if found > VERSION => Err(PgError::Schema(SchemaError::Newer { found, known: VERSION })),
        found => Err(PgError::Schema(SchemaError::Unsupported { found })),
    }
}
