//! The oncekey admin server: health checks, metrics, record management and the dashboard.
//!
//! [`router`] builds the service for any [`oncekey_store::StoreAdmin`], and [`serve()`] runs it on a
//! listener separate from application traffic. The embedding program supplies readiness and
//! guarantee levels through [`AdminOptions`].
//!
//! # Access control
//!
//! [`Access`] is checked before any handler runs. There are two optional tokens, read-only and
//! read-write. If neither is set, a loopback listener accepts local programs but not other sites'
//! web pages, and any other listener serves only health checks and metrics. A reverse proxy in
//! front of a loopback listener therefore needs a token.
//!
//! The dashboard at `/` is an ordinary API client. Its static files contain no data and are served
//! without a token. They include a copy of the chart library uPlot, under the MIT license.
//!
//! # Use by the CLI
//!
//! The CLI shares [`view`], [`resolution`], [`audit`] and [`changes`], so that its
//! behavior and `--json` output match the API.

mod access;
pub mod audit;
mod bulk;
pub mod changes;
mod dashboard;
mod exposition;
mod health;
pub mod history;
mod maintenance;
mod metrics;
mod metrics_history;
mod openapi;
mod options;
mod query;
mod recent_metrics;
mod records;
pub mod resolution;
mod response;
mod schema;
mod serve;
mod status;
pub mod view;

use std::sync::Arc;

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::middleware::{from_fn, from_fn_with_state};
use axum::routing::{get, post};

pub use access::{Access, AdminToken, EmptyTokenError, IdenticalTokensError, Tokens};
pub use maintenance::{SweepView, store_now};
pub use metrics::{
    install_metrics, publish_assumed, publish_build, publish_guarantee, publish_reload, run_metrics_upkeep,
};
pub use options::{AdminOptions, NodeHooks, Readiness};
pub use recent_metrics::RecentMetrics;
pub use serve::serve;

/// Builds the router used until the store is open. It reports the process as live but not ready.
pub fn startup_router() -> Router {
    let not_ready = || async { health::starting() };
    Router::new()
        .route("/healthz", get(health::live))
        .fallback(not_ready)
        .layer(from_fn(response::add_security_headers))
}

/// Builds the admin router, including access control.
pub fn router(options: AdminOptions) -> Router {
    let admin = Arc::new(options::AdminState::new(options));
    let resolution_limit = DefaultBodyLimit::max(resolution::MAX_BYTES);
    let api = Router::new()
        .route("/api/v1/records", get(records::list))
        .route("/api/v1/records/{id}", get(records::show).delete(records::purge))
        .route("/api/v1/records/{id}/resolve", post(records::resolve).layer(resolution_limit))
        .route("/api/v1/records/resolve", post(bulk::resolve).layer(resolution_limit))
        .route("/api/v1/records/purge", post(bulk::purge))
        .route("/api/v1/audit", get(audit::list))
        .route("/api/v1/openapi.json", get(openapi::document))
        .route("/api/v1/sweep", post(maintenance::sweep))
        .route("/api/v1/stats", get(maintenance::stats))
        .route("/api/v1/status", get(status::status))
        .route("/api/v1/metrics", get(metrics_history::show))
        .route("/api/v1/key-reuse", get(status::key_reuse))
        .route("/api/v1/unmatched", get(status::unmatched))
        .layer(from_fn_with_state(Arc::clone(&admin), options::limit_calls));
    Router::new()
        .route("/healthz", get(health::live))
        .route("/readyz", get(health::ready))
        .route("/metrics", get(metrics::render))
        .merge(dashboard::routes())
        .merge(api)
        .fallback(response::not_found)
        .method_not_allowed_fallback(response::method_not_allowed)
        .layer(from_fn_with_state(Arc::clone(&admin), access::authorize))
        .layer(from_fn(response::add_security_headers))
        .with_state(admin)
}
