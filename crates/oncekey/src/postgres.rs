//! The PostgreSQL store. See `oncekey-store-postgres` for its guarantees.
//!
//! # Transactional mode
//!
//! Application rows and the record commit atomically in the same database. Each operation has one
//! effect and one response, even after a crash (`exactly_once`). A request needs one commit instead
//! of two, and a crash leaves no unknown outcome because uncommitted work has no effect.
//!
#![cfg_attr(feature = "tower", doc = "```no_run")]
#![cfg_attr(not(feature = "tower"), doc = "```ignore")]
//! use axum::{Router, http::StatusCode, routing::post};
//! use oncekey::postgres::{PgTransaction, PgTransactions, TransactionOptions};
//! use oncekey::{Oncekey, Route, ScopeExtractor};
//!
//! async fn create_order(tx: PgTransaction, order: String) -> Result<(StatusCode, String), StatusCode> {
//!     let inserted = tx.query_one("INSERT INTO orders (content) VALUES ($1) RETURNING id", &[&order]).await;
//!     let id: i64 = inserted.map_err(|_| StatusCode::INTERNAL_SERVER_ERROR)?.get(0);
//!     Ok((StatusCode::CREATED, format!("order {id}\n")))
//! }
//!
//! # async fn run() -> Result<(), Box<dyn std::error::Error>> {
//! let store = oncekey::postgres::open("postgres://app@db.internal/orders?sslmode=verify-full").await?;
//! let transactions = PgTransactions::open(&store, 10, TransactionOptions::default()).await?;
//! let oncekey = Oncekey::builder(store, ScopeExtractor::authorization())
//!     .route(Route::post("/orders").transactional(transactions))
//!     .build()
//!     .await?;
//! let app: Router = Router::new().route("/orders", post(create_order)).layer(oncekey.layer());
//! # Ok(())
//! # }
//! ```
//!
//! To use your own pool, call `PgTransactions::with_pool`. With the `sqlx` feature, use
//! `SqlxTransactions::new` and the `SqlxTransaction` extractor, and run queries with
//! `sqlx::query("…").execute(&mut *tx)`. Without axum, pass the request extensions to
//! `PgTransaction::from_extensions` or `SqlxTransaction::from_extensions`.
//!
//! - The response decides whether the transaction commits. A 2xx or 3xx commits. A 5xx, a retryable
//!   status such as 429, or a panic rolls back everything, so a retry executes again. Any other 4xx
//!   is recorded without the handler's writes.
//! - After a serialization failure or deadlock, the handler runs again regardless of its response.
//!   It should have no effects outside the transaction.
//! - A duplicate of a running request waits without holding a connection. Other requests wait up to
//!   `TransactionOptions::wait` for a pooled connection.
//! - If the handler issues `COMMIT` or `ROLLBACK` itself, the operation is marked `unknown`.
//!
//! # Recovery points
//!
//! A handler that calls another service cannot run as one transaction. With `PgSteps`, it saves its
//! progress so that the next attempt resumes from there, and derives stable idempotency keys for
//! its outgoing calls. Start with `PgRecoveryPoints`.

use std::sync::Arc;

use oncekey_store::StoreError;
#[cfg(feature = "tower")]
pub use oncekey_store_postgres::{
    Isolation, NoTransactionError, PgRecoveryPoints, PgSavepoint, PgSteps, PgStepsError, PgTransaction,
    PgTransactionError, PgTransactions, TransactionOptions,
};
pub use oncekey_store_postgres::{
    MigrationReport, PostgresOptions, PostgresStore, SchemaError, UrlError, migrate, migration_sql,
};
#[cfg(feature = "sqlx")]
pub use oncekey_store_postgres::{SqlxConnection, SqlxTransaction, SqlxTransactions};

/// Creates or migrates the tables and opens the store.
///
/// The URL has the form `postgres://USER@HOST/DATABASE?sslmode=verify-full`. Requires a Tokio
/// runtime for the store's background tasks.
///
/// ```no_run
/// # async fn run() -> Result<(), oncekey::StoreError> {
/// let store = oncekey::postgres::open("postgres://app@127.0.0.1/orders").await?;
/// # Ok(()) }
/// ```
pub async fn open(url: &str) -> Result<Arc<PostgresStore>, StoreError> {
    let options = PostgresOptions::from_url(url).map_err(|error| StoreError::Misconfigured(error.into()))?;
    migrate(&options).await?;
    Ok(Arc::new(PostgresStore::open(options).await?))
}
