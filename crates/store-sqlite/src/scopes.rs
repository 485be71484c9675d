//! Per-scope record counts for quotas.

use oncekey_core::{Namespace, RecordId, Scope};
use rusqlite::{Connection, params};

use crate::error::Error;
use crate::writer::{Operation, Transaction};

/// Creates the index for [`count_scope`], which requires a full table scan.
///
/// The index is not in the schema because quotas are rare and it costs about a quarter of the
/// throughput (see the `sqlite_throughput` example). It is never removed automatically, but
/// `DROP INDEX records_scope` is safe.
pub(crate) struct CreateScopeIndex;

impl Operation for CreateScopeIndex {
    type Output = ();

    fn record_id(&self) -> Option<RecordId> {
        None
    }

    fn run(&self, transaction: &mut Transaction<'_>) -> Result<(), Error> {
        let index = "CREATE INDEX IF NOT EXISTS records_scope ON records (scope, scope_source, namespace)";
        transaction.write(None, |connection| Ok(connection.execute_batch(index)?))
    }
}

/// See [`oncekey_store::Store::count_scope`].
pub(crate) fn count_scope(
    connection: &Connection,
    namespace: &Namespace,
    scope: &Scope,
    limit: u64,
) -> Result<u64, Error> {
    let mut select = connection.prepare_cached(
        "SELECT count(*) FROM (SELECT 1 FROM records INDEXED BY records_scope \
         WHERE scope = ?1 AND scope_source = ?2 AND namespace = ?3 LIMIT ?4)",
    )?;
    let limit = i64::try_from(limit).unwrap_or(i64::MAX);
    let parameters = params![scope.value(), scope.source(), namespace.as_str(), limit];
    let count: i64 = select.query_row(parameters, |row| row.get(0))?;
    Ok(u64::try_from(count).unwrap_or(0))
}
