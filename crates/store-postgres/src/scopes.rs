//! Counts the records of a scope for quotas. The index is created on first use, so deployments
//! without quotas do not pay for it.

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{Namespace, Scope};
use tokio_postgres::error::SqlState;
use tokio_postgres::types::Type;

use crate::error::PgError;
use crate::session::{Server, Session};

/// Does not block writes. The indexed columns never change, so outcomes remain HOT updates.
const CREATE: &str = "CREATE INDEX CONCURRENTLY IF NOT EXISTS idempotency_keys_scope \
    ON idempotency_keys (account_id, scope_source, namespace)";

/// Drops the invalid index left by an interrupted build.
const DROP: &str = "DROP INDEX CONCURRENTLY IF EXISTS idempotency_keys_scope";

/// How often to check another node's index build, which sends no notification.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Creates the index, or waits for another node to do so. This can take minutes, so it uses a
/// separate connection. Creating the index requires ownership of the table.
pub(crate) async fn ensure_index(server: &Arc<Server>) -> Result<(), PgError> {
    const INDEX_STATUS: &str = "SELECT i.indisvalid, EXISTS (SELECT FROM pg_stat_progress_create_index AS p \
            WHERE p.relid = i.indrelid AND p.datname = current_database()) \
        FROM pg_index AS i WHERE i.indexrelid = to_regclass('idempotency_keys_scope')";
    let session = Session::without_timeout(server);
    loop {
        let rows = session.read(INDEX_STATUS, &[]).await?;
        let status = rows.first().map(|row| Ok::<_, PgError>((row.try_get(0)?, row.try_get(1)?))).transpose()?;
        match status {
            Some((true, _)) => return Ok(()),
            Some((false, true)) => tokio::time::sleep(POLL_INTERVAL).await,
            Some((false, false)) => alter(&session, DROP).await?,
            None => alter(&session, CREATE).await?,
        }
    }
}

/// Concurrent builds deadlock and the server aborts one. That error is ignored so that the caller
/// checks again.
async fn alter(session: &Session, sql: &str) -> Result<(), PgError> {
    match session.batch(sql).await {
        Err(failure) if failure.rejection_code() == Some(&SqlState::T_R_DEADLOCK_DETECTED) => Ok(()),
        result => result,
    }
}

/// See [`oncekey_store::Store::count_scope`].
pub(crate) async fn count_scope(
    session: &Session,
    namespace: &Namespace,
    scope: &Scope,
    limit: u64,
) -> Result<u64, PgError> {
    const COUNT: &str = "SELECT count(*) FROM (SELECT FROM idempotency_keys \
        WHERE account_id = $1 AND scope_source = $2 AND namespace = $3 LIMIT $4) AS counted";
    let limit = i64::try_from(limit).unwrap_or(i64::MAX);
    let params: &[_] = &[
        (&scope.value() as _, Type::TEXT),
        (&scope.source() as _, Type::TEXT),
        (&namespace.as_str() as _, Type::TEXT),
        (&limit as _, Type::INT8),
    ];
    let rows = session.read(COUNT, params).await?;
    let count = rows.first().map_or(Ok(0), |row| row.try_get::<_, i64>(0))?;
    Ok(u64::try_from(count).unwrap_or(0))
}
