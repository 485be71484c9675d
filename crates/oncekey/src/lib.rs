//! Executes each operation once.
//!
//! A client that receives no response cannot know whether its request took effect, so retrying
//! risks a duplicate. With oncekey, the client sends the same `Idempotency-Key` header on every
//! attempt. The first request executes and retries receive the recorded response, even after a
//! crash, disconnect or timeout.
//!
//! ```no_run
//! use std::sync::Arc;
//!
//! use axum::{Router, routing::post};
//! use oncekey::{MemoryStore, Oncekey, Options};
//!
//! async fn create_order() -> &'static str {
//!     "order 1"
//! }
//!
//! #[tokio::main]
//! async fn main() -> Result<(), Box<dyn std::error::Error>> {
//!     let oncekey = Oncekey::start(Arc::new(MemoryStore::default()), Options::default()).await?;
//!     let app = Router::new().route("/orders", post(create_order)).layer(oncekey.layer());
//!
//!     let listener = tokio::net::TcpListener::bind("127.0.0.1:3000").await?;
//!     axum::serve(listener, app).await?;
//!     oncekey.shutdown().await;
//!     Ok(())
//! }
//! ```
//!
//! `MemoryStore` loses its records when the process exits. For durable records, enable the `sqlite`
//! feature and use
#![cfg_attr(feature = "sqlite", doc = "[`sqlite::open`].")]
#![cfg_attr(not(feature = "sqlite"), doc = "`sqlite::open`.")]
//! To share records between hosts, enable `postgres` and use
#![cfg_attr(feature = "postgres", doc = "[`postgres::open`].")]
#![cfg_attr(not(feature = "postgres"), doc = "`postgres::open`.")]
//!
//! # Unknown outcomes
//!
//! **By default, an operation that may have taken effect is never executed again.** The claim is
//! durable before the handler runs, and the response is durable before the client receives it. If
//! the process dies in between, the outcome is unknown. Retries then receive 504 `outcome-unknown`
//! until an operator resolves the record or it expires.
//!
//! This costs two durable writes per execution, buffering of responses until they are recorded, and
//! an occasional manual resolution.
//!
//! # Behavior
//!
//! - A request is protected if it matches a [`Route`]. The default route matches every POST, PUT,
//!   PATCH and DELETE. A request without a key passes through unless the route requires one.
//! - Each key belongs to a scope, such as an account. By default the scope comes from
//!   `X-Account-Id`, and a keyed request without that header is rejected. If no trusted proxy sets
//!   the header, use a [`ScopeExtractor`] to read the scope from your session or token.
//! - Reusing a key for a different request returns 409 `key-reused`. A duplicate of a running
//!   request waits for up to one second and then receives 202.
//! - Responses are recorded and replayed unless their status is retryable (401, 403, 408, 425, 429,
//!   or 503 with `Retry-After`) or ambiguous (502, 504, or 503 without `Retry-After`).
//! - A handler runs to completion even if its client disconnects. The [`Attempt`] request extension
//!   holds the operation ID and the attempt number.
//! - gRPC calls send the key as `idempotency-key` metadata and receive oncekey's errors as gRPC statuses.
//! - In [transactional mode](#transactional-mode), the handler's writes and the record commit
//!   atomically, so an outcome never stays unknown for long.
//! - Outside HTTP, [`Jobs::run`] runs any async operation once, such as a job or a queue message.
//!
//! # Transactional mode
//!
//! Give a route a store's [`Transactions`], or set `Options::transactions` for all routes, to run
//! the claim, the handler and the recording in one database transaction. For jobs, use
//! [`Job::transactional`].
//!
//! - A 2xx or 3xx response commits together with the handler's writes.
//! - A 4xx response is recorded, and the handler's writes are rolled back.
//! - A 5xx or retryable response, a panic, an error or a crash rolls back everything. A retry executes again.
//!
//! Effects outside the database, such as a call to a payment provider, survive a rollback and are
//! repeated on retry. Handlers with such effects should use recovery points (`postgres::PgSteps`)
//! instead.
//!
//! # Caveats
//!
//! - Apply the layer outside axum's `nest`, which strips the path prefix. Otherwise the layer
//!   cannot distinguish equal paths in different nested routers.
//! - A keyed request is buffered before it executes (up to 1 MiB by default). A response body over
//!   1 MiB is delivered but not stored.
//! - A panic or error in the inner service leaves the outcome unknown, unless the error's source
//!   chain contains [`NotExecuted`].
//! - oncekey does not authenticate the scope. A client that can choose its scope can read other
//!   clients' responses.
//!
//! # Features
//!
//! - `tower` (default): the HTTP layer.
//! - `sqlite`: the embedded store.
//! - `postgres`: a store shared by multiple nodes.
//! - `sqlx`: PostgreSQL transactional mode with sqlx.
//! - `redis`: the Redis store, which has a weaker guarantee.
//! - `tiered`: Redis as a cache in front of PostgreSQL.
//! - `encryption`: encrypts recorded responses and fingerprints in any store.
//!
//! All features except `tower` compile C code (SQLite or cryptography). The engine and the memory
//! store are always available.

pub use oncekey_core as protocol;
pub use oncekey_engine as engine;
pub use oncekey_store as store;
#[cfg(feature = "encryption")]
pub use oncekey_store_sealed as encryption;
#[cfg(feature = "tower")]
pub use oncekey_tower as tower;

pub use oncekey_core::{Key, Namespace, Scope, ScopeSource};
pub use oncekey_engine::{
    Attempt, Engine, InvalidJobError, Job, JobError, JobOutput, Jobs, JobsBuilder, NotExecuted, Settings,
};
pub use oncekey_store::{Fence, MemoryStore, Store, StoreError, SystemClock, TransactionHandle, TransactionalStore};
#[cfg(feature = "tower")]
pub use oncekey_tower::{
    AsyncMode, CompletionHandle, DeferredResponse, IdempotencyLayer, InvalidScope, Oncekey, Options, RequestBody,
    RequestRules, ResponseBody, Route, RouteError, ScopeExtractor, StartError,
};

#[cfg(feature = "postgres")]
pub mod postgres;
#[cfg(feature = "redis")]
pub mod redis;
#[cfg(feature = "sqlite")]
pub mod sqlite;
#[cfg(feature = "tiered")]
pub mod tiered;
