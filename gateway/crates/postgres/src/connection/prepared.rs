//! A per-connection cache of prepared statements.
//!
//! Parsing and planning cost more than finding a record. Statements are prepared only on direct
//! connections (see `direct`): behind a pooler, names could collide and one client could run
//! another's statement. The cache is bounded because its keys are constants.
//!
//! A plan lasts as long as its connection, while the table may grow from empty to millions of
//! unanalyzed rows. The session therefore disables plans that suit only small tables.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use parking_lot::Mutex;
use tokio::sync::OnceCell;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Client, Row, Statement};

use crate::connection::{Server, direct};
use crate::error::PgError;
use crate::types::Param;

/// A connection stops preparing statements after this many invalidations.
const MAX_INVALIDATIONS: u32 = 5;

/// Forces index-based plans that are computed once.
const SETTINGS: &str = "SET enable_seqscan = off; SET enable_hashjoin = off; SET enable_mergejoin = off; \
                        SET enable_material = off; SET plan_cache_mode = force_generic_plan; SET jit = off";

/// Searches only the system catalog. A role that can create functions in `public` could otherwise overload one that our
/// statements call, such as `unnest`, and its code would run with this connection's privileges.
const SEARCH_PATH: &str = "SET search_path = pg_catalog, pg_temp";

/// Disables JIT for infrequent statements. On large tables their cost is overestimated, so the
/// server would spend longer compiling them than running them.
pub(crate) async fn disable_jit(client: &Client) -> Result<(), tokio_postgres::Error> {
    configure_session(client, "SET jit = off").await.map(drop)
}

/// Applies [`SEARCH_PATH`] and other session settings. Behind a pooler, changes nothing and returns `false`.
async fn configure_session(client: &Client, settings: &str) -> Result<bool, tokio_postgres::Error> {
    // A pooler announces a made-up process ID at startup, which differs from the real backend's.
    let Some(startup_pid) = direct::backend_pid(client).await else { return Ok(false) };
    let rows = client.query_typed("SELECT pg_catalog.pg_backend_pid()", &[]).await?;
    if rows.first().and_then(|row| row.try_get::<_, i32>(0).ok()) != Some(startup_pid) {
        return Ok(false);
    }
    client.batch_execute(&format!("{SEARCH_PATH}; {settings}")).await?;
    Ok(true)
}

/// The prepared statements of one connection, keyed by SQL text.
#[derive(Default)]
pub(crate) struct StatementCache {
    statements: Mutex<HashMap<&'static str, Arc<OnceCell<Statement>>>>,
    invalidations: AtomicU32,
}

impl StatementCache {
    /// Configures the session for short statements. Behind a pooler, changes nothing and returns `None`.
    pub(crate) async fn set_up(client: &Client) -> Result<Option<Self>, tokio_postgres::Error> {
        Ok(configure_session(client, SETTINGS).await?.then(Self::default))
    }

    /// Runs a statement, preparing it if the cache is still enabled. A statement that was
    /// deallocated or whose result type changed is rejected before it runs, so it is safe to resend
    /// unprepared.
    pub(crate) async fn query(
        &self,
        server: &Server,
        client: &Client,
        sql: &'static str,
        params: &[Param<'_>],
    ) -> Result<Vec<Row>, PgError> {
        if self.invalidations.load(Ordering::Relaxed) < MAX_INVALIDATIONS {
            let cell = Arc::clone(self.statements.lock().entry(sql).or_default());
            match run(&cell, server, client, sql, params).await {
                Err(failure) if is_stale_statement(&failure) => self.invalidate(sql, &cell),
                result => return result,
            }
        }
        Ok(client.query_typed(&server.qualify(sql), params).await?)
    }

    /// Removes a statement unless it has already been replaced.
    fn invalidate(&self, sql: &'static str, stale: &Arc<OnceCell<Statement>>) {
        let mut statements = self.statements.lock();
        if statements.get(sql).is_some_and(|cell| Arc::ptr_eq(cell, stale)) {
            statements.remove(sql);
            self.invalidations.fetch_add(1, Ordering::Relaxed);
        }
    }
}

async fn run(
    cell: &OnceCell<Statement>,
    server: &Server,
    client: &Client,
    sql: &'static str,
    params: &[Param<'_>],
) -> Result<Vec<Row>, PgError> {
    let prepare = || async {
        let types: Vec<Type> = params.iter().map(|(_, kind)| kind.clone()).collect();
        client.prepare_typed(&server.qualify(sql), &types).await.map_err(|error| PgError::from(error).while_preparing())
    };
    let statement = cell.get_or_try_init(prepare).await?;
    let values: Vec<&(dyn ToSql + Sync)> = params.iter().map(|(value, _)| *value).collect();
    Ok(client.query(statement, &values).await?)
}

/// Whether the statement was rejected only because it was prepared.
fn is_stale_statement(failure: &PgError) -> bool {
    let stale = [SqlState::INVALID_SQL_STATEMENT_NAME, SqlState::DUPLICATE_PSTATEMENT, SqlState::FEATURE_NOT_SUPPORTED];
    failure.rejection_code().is_some_and(|code| stale.contains(code))
}
