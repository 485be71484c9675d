//! Recovery points: named steps that a handler saves so that its next attempt can resume.
//!
//! A step is a row keyed by the record's ID and creation time. Each write checks the claim token
//! and locks the record until commit. An attempt that was taken over therefore cannot write, and a
//! later attempt sees every earlier step.

mod error;
mod statements;

use std::sync::Arc;

use axum_core::extract::{FromRef, FromRequestParts};
use http::Extensions;
use http::request::Parts;
use oncekey_store::{Fence, StoreError};
use serde::Serialize;
use serde::de::DeserializeOwned;
use statements::{PendingStep, SETUP, StepId};
use tokio::time::timeout;
use tokio_postgres::Row;

use super::context::TransactionContext;
use super::driver::{BorrowedConnection, Connection, Pool};
use super::error::TransactionError;
use super::handle::PgTransaction;
use super::pooled::{ClientPool, PooledClient};
use super::{TransactionOptions, protocol};
use crate::connection::Param;
use crate::store::PostgresStore;

pub use error::PgStepsError;

/// Stores handler steps in the store's database through a tokio-postgres pool. Clones share the pool.
///
/// Intended for routes with `OnUnknown::Retry`, whose handlers run again after a crash. Put it in
/// the axum state to use the [`PgSteps`] extractor, or call [`PgRecoveryPoints::steps_for`].
///
/// ```
/// use oncekey_store_postgres::{PgRecoveryPoints, TransactionOptions};
///
/// # async fn run(store: oncekey_store_postgres::PostgresStore, fence: oncekey_store::Fence)
/// # -> Result<(), Box<dyn std::error::Error>> {
/// # async fn charge_card(_key: String) -> String { String::new() }
/// let recovery_points = PgRecoveryPoints::open(&store, 4, TransactionOptions::default()).await?;
///
/// // In a handler or job:
/// let steps = recovery_points.steps(fence);
/// if steps.saved::<String>("charge").await?.is_none() {
///     let charge_id = charge_card(steps.key("charge")).await;
///     steps.save("charge", &charge_id).await?;
/// }
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct PgRecoveryPoints(Arc<Shared>);

struct Shared {
    context: Arc<TransactionContext>,
    pool: ClientPool,
}

impl PgRecoveryPoints {
    /// Creates a pool of up to `size` connections to the store's database.
    ///
    /// Fails with `NotApplied` if the server is unreachable.
    pub async fn open(store: &PostgresStore, size: usize, options: TransactionOptions) -> Result<Self, StoreError> {
        Self::new(store, ClientPool::owned(store, size, options.clone())?, options).await
    }

    /// Uses an existing pool, without resetting session state.
    ///
    /// Fails with `Misconfigured` if the pool cannot see or write the store's tables.
    pub async fn with_pool(
        store: &PostgresStore,
        pool: deadpool_postgres::Pool,
        options: TransactionOptions,
    ) -> Result<Self, StoreError> {
        Self::new(store, ClientPool::external(pool, options.clone()), options).await
    }

    async fn new(store: &PostgresStore, pool: ClientPool, options: TransactionOptions) -> Result<Self, StoreError> {
        let context = TransactionContext::new(store, options, &pool).await?;
        let sql = "SELECT (has_table_privilege('oncekey.idempotency_steps', 'SELECT') \
                           AND has_table_privilege('oncekey.idempotency_steps', 'INSERT'))::text";
        let sql = context.server.qualify(sql).into_owned();
        let rows = context.with_pool_timeout(pool.query_text(sql)).await.map_err(TransactionError::not_applied)?;
        if rows != [[Some("true".to_owned())]] {
            let error = TransactionError::Misconfigured("the pool's role needs SELECT and INSERT on idempotency_steps");
            return Err(StoreError::Misconfigured(error.into()));
        }
        Ok(Self(Arc::new(Shared { context, pool })))
    }

    /// Returns the steps of a request's operation, for hyper, tonic or handlers without the extractor.
    ///
    /// Fails with [`PgStepsError::Unclaimed`] if the request is unprotected or transactional.
    pub fn steps_for(&self, extensions: &Extensions) -> Result<PgSteps, PgStepsError> {
        extensions.get::<Fence>().map(|fence| self.steps(*fence)).ok_or(PgStepsError::Unclaimed)
    }

    /// Returns the steps of an attempt. Jobs get the fence from their `Attempt`.
    pub fn steps(&self, fence: Fence) -> PgSteps {
        PgSteps { shared: Arc::clone(&self.0), fence }
    }
}

impl std::fmt::Debug for PgRecoveryPoints {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("PgRecoveryPoints")
    }
}

/// The saved progress of an operation, from which a later attempt can resume.
///
/// A step has a name of 1 to 64 bytes and a JSON value of at most 64 KiB, and can be saved once.
/// Steps last as long as the record, so a key reused after expiry starts with none.
///
/// After an error, the handler must not report success. Return the [`PgStepsError`] as the axum
/// response: it leaves the outcome unknown, so a retry resumes the operation.
#[derive(Clone)]
pub struct PgSteps {
    shared: Arc<Shared>,
    fence: Fence,
}

impl PgSteps {
    /// Returns the value saved under `name` by this or an earlier attempt.
    ///
    /// Fails with [`PgStepsError::TakenOver`] if this attempt no longer owns the operation.
    pub async fn saved<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>, PgStepsError> {
        let value = self.value(name).await?;
        Ok(value.map(|value| serde_json::from_str(&value)).transpose()?)
    }

    /// Durably saves `value` under `name`. Saving the same value again has no effect.
    ///
    /// # Errors
    ///
    /// Returns [`PgStepsError::AlreadySaved`] if the step has a different value. Returns
    /// [`PgStepsError::TakenOver`], without saving, if this attempt no longer owns the operation.
    /// After any other error, or if the future is dropped, the step may have been saved.
    pub async fn save<T: Serialize + ?Sized>(&self, name: &str, value: &T) -> Result<(), PgStepsError> {
        let step = PendingStep::new(StepId::new(&self.fence, name), value, self.shared.context.now())?;
        match self.shared.query(&statements::SAVE, &step.params()).await {
            Ok(_) => Ok(()),
            // `query` resends the statement after a lost connection, so the existing step may be this
            // call's own write. An equal value therefore counts as success.
            Err(error) if error.is_already_saved() => match self.value(name).await? {
                Some(saved) if saved == step.value() => Ok(()),
                _ => Err(PgStepsError::AlreadySaved),
            },
            Err(error) => Err(error::from_save_error(error)),
        }
    }

    /// Runs `body` in a transaction and saves its value as a step. Both commit atomically, and so
    /// at most once even across crashes. If the step exists, returns its value, deserialized from
    /// JSON, without running `body`.
    ///
    /// The transaction uses the configured [`TransactionOptions`] and rolls back if `body` fails.
    /// Wrap application errors with [`PgStepsError::rolled_back`]. `body` is not retried
    /// automatically, even after a deadlock. It should wait only for the database, because the
    /// transaction is aborted after one idle minute.
    ///
    /// # Errors
    ///
    /// Returns [`PgStepsError::TakenOver`], without committing, if this attempt no longer owns the
    /// operation. After [`StoreError::MayHaveBeenApplied`], or if the future is dropped, the
    /// transaction may have committed. The next attempt finds out.
    pub async fn transaction<T, W, F>(&self, name: &str, body: W) -> Result<T, PgStepsError>
    where
        T: Serialize + DeserializeOwned,
        W: FnOnce(PgTransaction) -> F,
        F: Future<Output = Result<T, PgStepsError>>,
    {
        if let Some(saved) = self.saved(name).await? {
            return Ok(saved);
        }
        let context = &self.shared.context;
        let borrowed = self.shared.begin().await?.lend();
        let result = body(PgTransaction(Arc::clone(&borrowed))).await;
        // `body` may have passed the transaction to a task that is still using it, so limit the wait.
        let taken = timeout(context.options.lock_timeout, borrowed.take_back()).await.ok().flatten();
        let connection = taken.ok_or_else(|| TransactionError::StillInUse.not_applied())?;
        let step = result
            .and_then(|value| Ok((PendingStep::new(StepId::new(&self.fence, name), &value, context.now())?, value)));
        let (step, value) = match step {
            Ok(step) => step,
            Err(error) => {
                context.roll_back(connection).await;
                return Err(error);
            }
        };
        let commit = step.commit(&connection, &context.server);
        timeout(context.timeout(), commit).await.map_err(|_| TransactionError::Timeout.into_write_error())??;
        connection.release().await;
        Ok(value)
    }

    /// Returns an idempotency key for calling another service in `step`. The key is the same for
    /// every attempt and differs between steps. See `RecordId::step_key`.
    pub fn key(&self, step: &str) -> String {
        self.fence.id.step_key(step)
    }

    async fn value(&self, name: &str) -> Result<Option<String>, PgStepsError> {
        let rows = self.shared.query(&statements::READ, &StepId::new(&self.fence, name).params()).await;
        let rows = rows.map_err(TransactionError::not_applied)?;
        let row = rows.first().ok_or(PgStepsError::TakenOver)?;
        row.try_get(0).map_err(|error| TransactionError::from(error).not_applied().into())
    }
}

impl std::fmt::Debug for PgSteps {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PgSteps").field("operation", &self.fence.id).finish_non_exhaustive()
    }
}

impl<S> FromRequestParts<S> for PgSteps
where
    S: Send + Sync,
    PgRecoveryPoints: FromRef<S>,
{
    type Rejection = PgStepsError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, PgStepsError> {
        PgRecoveryPoints::from_ref(state).steps_for(&parts.extensions)
    }
}

impl Shared {
    /// Runs a standalone statement that is safe to retry.
    async fn query(&self, sql: &str, params: &[Param<'_>]) -> Result<Vec<Row>, TransactionError> {
        let sql = self.context.server.qualify(sql);
        self.context.with_reconnect(|| self.pool.query(&sql, params)).await
    }

    async fn begin(&self) -> Result<PooledClient, StoreError> {
        let sql = format!("{}; {}", protocol::begin(&self.context.options, statements::IDLE_TIMEOUT), *SETUP);
        self.context.with_reconnect(|| self.pool.acquire_with(&sql)).await.map_err(TransactionError::not_applied)
    }
}
