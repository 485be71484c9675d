//! A tower layer that executes each operation once.
//!
//! A client that receives no response cannot know whether its request took effect, so retrying
//! risks a duplicate. With oncekey, the client sends the same `Idempotency-Key` header on every
//! attempt. The first request executes and retries receive the recorded response, even after a
//! crash, disconnect or timeout.
//!
//! If a handler writes only to PostgreSQL, use the crate `oncekey` instead. It is smaller, and lets a retry run
//! immediately after a crash. This layer is for handlers with other side effects, such as a payment, and for other
//! stores.
//!
//! ```no_run
//! use std::time::Duration;
//!
//! use axum::{Router, routing::post};
//! use oncekey_tower::{MemoryStore, Oncekey, Route, ScopeExtractor};
//! use tokio::signal::unix::{SignalKind, signal};
//!
//! #[tokio::main]
//! async fn main() -> Result<(), Box<dyn std::error::Error>> {
//!     let oncekey = Oncekey::builder(MemoryStore::default(), ScopeExtractor::authorization())
//!         .route(Route::post("/orders").require_key().ttl(Duration::from_hours(24)))
//!         .build()
//!         .await?;
//!     let app = Router::new().route("/orders", post(async || "order 1")).layer(oncekey.layer());
//!
//!     let listener = tokio::net::TcpListener::bind("127.0.0.1:3000").await?;
//!     let mut sigterm = signal(SignalKind::terminate())?;
//!     let stop = async move {
//!         tokio::select! { _ = sigterm.recv() => {}, _ = tokio::signal::ctrl_c() => {} }
//!     };
//!     axum::serve(listener, app).with_graceful_shutdown(stop).await?;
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
//! **By default, an operation that may have taken effect is never executed again.** Before the handler runs, the layer
//! *claims* the key by writing a durable record to the store. It adds the response to that record before the client
//! receives it. If the process dies between those writes, the outcome is unknown. Retries then receive 504
//! `outcome-unknown` until an operator resolves the record or it expires.
//!
//! This costs two durable writes per execution, buffering of responses until they are recorded, and
//! an occasional manual resolution.
//!
//! # Behavior
//!
//! - A request is protected if it matches a [`Route`]. The default route matches every POST, PUT,
//!   PATCH and DELETE. A request without a key passes through unless the route requires one.
//! - Each key belongs to a scope, such as an account. A [`ScopeExtractor`] reads it from your
//!   session or token, and a keyed request without a scope is rejected.
//! - Reusing a key for a different request returns 409 `key-reused`. A duplicate of a running
//!   request waits for its response, and receives 503 if that takes over a minute (by default).
//! - Responses are recorded and replayed, including most errors. By default, the exceptions are:
//!   - 401, 403 and 415 free the key for any request.
//!   - 425, 429, and a 503 with `Retry-After` let a retry execute again.
//!   - 408, 502, 504, and a 503 without `Retry-After` leave the outcome unknown.
//! - If a client follows a 301, 307 or 308 with the same key, the redirected request executes once. If your server
//!   terminates TLS, add `http::uri::Scheme::HTTPS` to the request extensions. Without that extension or
//!   `X-Forwarded-Proto`, a redirect to the `https` form of the request's own URL frees the key.
//! - A handler runs to completion even if its client disconnects. The [`Attempt`] request extension
//!   holds the operation ID and the attempt number.
//! - gRPC calls send the key as `idempotency-key` metadata and receive oncekey's errors as gRPC statuses.
//! - Processes with the same store and namespace share their records, which the CLI's `oncekey records` commands can
//!   list and resolve.
//! - On a transactional route, the handler commits its rows and its response in one PostgreSQL
//!   transaction, so a crash leaves no unknown outcome. See [`Route::transactional`].
//!
//! # Caveats
//!
//! - Authenticate requests before this layer. A replay does not reach the inner service.
//! - The handler of a keyed request runs in its own task. Task-local values from outer middleware do not
//!   reach it, and only a timeout inside this layer can stop it.
//! - A keyed request is buffered before it executes (up to 1 MiB by default). A response body over 1 MiB is delivered
//!   but not stored. A transactional route rejects such a body before the commit.
//! - A panic or error in the inner service leaves the outcome unknown, unless the error's source
//!   chain contains [`NotExecuted`].
//! - oncekey does not authenticate the scope. A client that can choose its scope can read other
//!   clients' responses.
//! - The trailers of keyed requests are dropped. Response trailers are recorded.
//! - A keyed gRPC call must send exactly one message. Its status is classified like the closest HTTP status.
//!
//! # Tracing
//!
//! The layer emits `tracing` spans with the target [`SPAN_TARGET`] as
//! children of the current span. It also fills in `oncekey.route`, `oncekey.outcome` and
//! `oncekey.operation_id` if the current span declares them. Use [`ReplaySpan`] to link a replay to
//! the original execution.
//!
//! # Features
//!
//! - `axum` (default): the full path inside nested routers of axum 0.8. Without it, the
//!   layer matches and fingerprints only the path after the router's prefix.
//! - `sqlite`: the embedded store. It cannot be combined with sqlx 0.8, which links another SQLite.
//! - `postgres`: a store shared by multiple nodes, and transactional routes.
//! - `redis`: the Redis store, which has a weaker guarantee, and Redis locks in front of PostgreSQL.
//! - `aws-lc-rs`: the cryptography for TLS to PostgreSQL and Redis. Leave it off if your application has another
//!   rustls provider, such as `ring`, and install that as the process's default before you open a store. With
//!   `?sslmode=disable` in its URL, PostgreSQL needs no provider.
//! - `encryption`: encrypts recorded responses and fingerprints in any store.
//!
//! `sqlite`, `aws-lc-rs` and `encryption` compile C code. The memory store is always available.
//!
//! Items that are hidden from this documentation exist for the gateway, and may change in any release.

// Each module imports only the modules before it in this order:
// policy, shutdown, limiter, body, engine, route, telemetry, response, request, service, layer, builder.
mod body;
mod builder;
mod engine;
mod future;
mod layer;
mod limiter;
mod request;
mod response;
mod route;
mod service;
mod shutdown;
mod telemetry;

pub mod policy;

pub use body::{BodyError, RequestBody, ResponseBody};
pub use builder::{BuildError, Oncekey, OncekeyBuilder};
pub use engine::{Attempt, NotExecuted, SPAN_TARGET, Settings};
pub use layer::{Idempotency, IdempotencyLayer};
pub use oncekey_core::{InvalidNamespace, InvalidOperationId, Namespace, OperationId, TraceContext};
pub use oncekey_store::{MemoryStore, State, StoreError, StoreHandle};
pub use request::auth::ForwardAuth;
pub use response::cors::{AllowedOrigin, Cors, InvalidOrigin};
pub use route::scope::{InvalidScope, ScopeExtractor};
pub use route::table::RouteError;
pub use route::{ResponseOptions, Route};
pub use telemetry::spans::ReplaySpan;

/// What the gateway needs besides the layer's API. Like every hidden item, it may change in any release.
#[doc(hidden)]
pub mod internal {
    pub use crate::engine::*;
    pub use crate::request::key::Inspection;
    pub use crate::response::{problem_response, show_problem_as_page};
    pub use crate::route::table::Routes;
    pub use crate::telemetry::observers::{Observed, Observers};
}

/// Encryption at rest for any store. See [`StoreHandle::with_encryption`].
#[cfg(feature = "encryption")]
pub mod encryption {
    pub use oncekey_store::encryption::{Keys, KeysError, PlaintextPolicy};
}

#[cfg(feature = "postgres")]
pub mod postgres;
#[cfg(feature = "redis")]
pub mod redis;
#[cfg(feature = "sqlite")]
pub mod sqlite;

/// Compiles the examples in the layer's guide.
#[cfg(all(doctest, feature = "axum", feature = "postgres"))]
#[doc = include_str!("../../../../docs/rust/layer.md")]
mod guide {}
