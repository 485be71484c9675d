//! Detects the legacy table and provides the SQL that imports it when the schema is created.
//!
//! The *legacy table* is a hand-written `idempotency_keys` table that an application used before it
//! adopted oncekey. See "Legacy import" in `docs/design/postgresql.md`.
//!
//! Imported records get a TTL of 48 hours and an unknown TTL of 30 days, both written in
//! microseconds. The `seed` prefix in their `recipe` column marks a fingerprint that the application
//! computed.

use crate::connection::Session;
use crate::error::{PgError, SchemaError};

/// The name of both the legacy table and the current one.
pub(crate) const TABLE: &str = "idempotency_keys";

/// An SQL expression that describes why the table cannot be imported, or NULL if it can.
const DIFFERENCE: &str = include_str!("legacy/check.sql");

/// Converts the rows saved by [`stage_sql`] into records, once the new tables exist.
pub(crate) const IMPORT: &str = include_str!("legacy/import.sql");

/// Returns SQL that saves the legacy rows and drops the table, or raises [`INCOMPATIBLE`].
pub(crate) fn stage_sql() -> String {
    include_str!("legacy/stage.sql").replace(":differs", DIFFERENCE.trim_end())
}

/// The SQLSTATE raised for a table that cannot be imported.
pub(crate) const INCOMPATIBLE: &str = "OKDIF";

/// Fails unless the existing table has the legacy layout.
pub(crate) async fn check(session: &Session) -> Result<(), PgError> {
    let rows = session.read(&format!("SELECT {DIFFERENCE}"), &[]).await?;
    match rows.first().map(|row| row.try_get::<_, Option<String>>(0)).transpose()?.flatten() {
        Some(difference) => Err(PgError::Schema(SchemaError::Incompatible { table: TABLE.to_owned(), difference })),
        None => Ok(()),
    }
}
