//! The embedded SQLite store. See `oncekey-store-sqlite` for its guarantees.
//!
//! # Transactional mode
//!
//! Application rows and the record commit atomically in the same file. Each operation has one
//! effect and one response, even after a crash (`exactly_once`). No outcome is unknown, because
//! uncommitted work has no effect.
//!
#![cfg_attr(feature = "tower", doc = "```no_run")]
#![cfg_attr(not(feature = "tower"), doc = "```ignore")]
//! use axum::{Router, http::StatusCode, routing::post};
//! use oncekey::sqlite::{SqliteTransaction, rusqlite};
//! use oncekey::{Oncekey, Route, ScopeExtractor};
//!
//! async fn create_order(transaction: SqliteTransaction, order: String) -> axum::response::Response {
//!     // Do slow work here. The closure blocks all other writes, so it should take milliseconds.
//!     transaction.run(move |connection| {
//!         connection.execute("INSERT INTO orders (content) VALUES (?1)", [order])?;
//!         let number = connection.last_insert_rowid();
//!         Ok::<_, rusqlite::Error>((StatusCode::CREATED, format!("order {number}\n")))
//!     })
//! }
//!
//! # async fn run() -> Result<(), Box<dyn std::error::Error>> {
//! let store = oncekey::sqlite::open("orders.db")?;
//! store.create_tables("CREATE TABLE IF NOT EXISTS orders (id INTEGER PRIMARY KEY, content TEXT NOT NULL) STRICT").await?;
//! let oncekey = Oncekey::builder(store.clone(), ScopeExtractor::authorization())
//!     .route(Route::post("/orders").transactional(store))
//!     .build()
//!     .await?;
//! let app: Router = Router::new().route("/orders", post(create_order)).layer(oncekey.layer());
//! # Ok(())
//! # }
//! ```
//!
//! Without axum, pass the request extensions to `SqliteTransaction::from_extensions` and call
//! `SqliteTransaction::respond`.
//!
//! In both cases:
//!
//! - An error from the closure is logged and becomes a 500 response. A 5xx, a retryable status such
//!   as 429, or a panic rolls back everything, so a retry executes again. Any other 4xx is recorded
//!   without the closure's writes.
//! - The closure also produces the status and headers. Changes to the response by middleware
//!   between oncekey and the handler are lost, so apply such middleware outside oncekey.
//! - The closure may only read and write rows; see [`SqliteTransaction`]. To read outside a
//!   transaction, use `query` on [`SqliteStore`].

use std::path::PathBuf;
use std::sync::Arc;

use oncekey_store::{StoreError, SystemClock};
pub use oncekey_store_sqlite::{
    MigrationReport, NoTransactionError, SchemaError, SqliteOptions, SqliteStore, SqliteTransaction, migrate, rusqlite,
};

/// Creates or migrates the database at `path` and opens it.
///
/// This function blocks. Processes on the same host may share the file.
///
/// ```no_run
/// # async fn run() -> Result<(), oncekey::StoreError> {
/// let store = oncekey::sqlite::open("orders.db")?;
/// # Ok(()) }
/// ```
pub fn open(path: impl Into<PathBuf>) -> Result<Arc<SqliteStore>, StoreError> {
    let options = SqliteOptions::new(path);
    migrate(&options)?;
    Ok(Arc::new(SqliteStore::open(options, Arc::new(SystemClock))?))
}
