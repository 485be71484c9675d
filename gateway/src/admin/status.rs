//! Endpoints that describe this node. They work while the store is unavailable.

use std::time::Duration;

use axum::Json;
use axum::extract::Extension;
use http::Uri;
use serde::Serialize;
use utoipa::ToSchema;

use crate::admin::access::Caller;
use crate::admin::metrics_history::{MetricsView, RECENT};
use crate::admin::monitor::Health;
use crate::admin::options::Admin;
use crate::admin::request::Params;
use crate::admin::response::ApiResult;
use crate::admin::schema::CallerRole;
use crate::admin::view::{ScopeKeyReuse, UnmatchedPath};
use crate::config::parse_duration;

#[derive(Serialize, ToSchema)]
pub(crate) struct Status {
    #[serde(flatten)]
    health: Health,
    /// The routes in shadow mode.
    shadow: Vec<String>,
    /// The current time on this node, in Unix seconds.
    now: u64,
    /// The namespace of this node's records.
    namespace: String,
    /// The type and location of the store, without credentials.
    store_description: String,
    version: &'static str,
    /// False for `oncekey dashboard`, which has no routes, upstream or traffic.
    has_proxy: bool,
    /// The caller's role.
    #[schema(value_type = CallerRole)]
    role: &'static str,
}

/// Returns this node's health, even while the store is unavailable.
#[utoipa::path(get, path = "/api/v1/status", responses((status = 200, description = "The status.", body = Status)))]
pub(crate) async fn status(admin: Admin, caller: Extension<Caller>) -> Json<Status> {
    let guarantees = admin.guarantees.borrow();
    Json(Status {
        health: admin.monitor.update_health(*admin.readiness.borrow(), &guarantees),
        shadow: guarantees.shadow.clone(),
        now: admin.monitor.now().as_secs(),
        namespace: admin.store.namespace().as_str().to_owned(),
        store_description: admin.store.describe(),
        version: env!("CARGO_PKG_VERSION"),
        has_proxy: admin.has_proxy,
        role: caller.role,
    })
}

/// Returns this node's metrics for a time range that ends now, even while the store is unavailable.
#[utoipa::path(
    get, path = "/api/v1/metrics", operation_id = "metricsHistory",
    params(("range" = Option<String>, Query, description = "A duration from `1m` to `24h` (default `15m`).")),
    responses((status = 200, description = "The metrics.", body = MetricsView)),
)]
pub(crate) async fn metrics(admin: Admin, uri: Uri) -> ApiResult<MetricsView> {
    let allowed = Duration::from_mins(1)..=Duration::from_hours(24);
    let parse = |text: &str| parse_duration(text).ok().filter(|range| allowed.contains(range));
    let range = Params::from_query(&uri, &["range"])?.parse("range", "a duration from 1m to 24h", parse)?;
    Ok(Json(admin.monitor.view(&admin.metrics.render(), range.unwrap_or(RECENT), &admin.guarantees.borrow())))
}

const MAX_SCOPES: usize = 20;

#[derive(Serialize, ToSchema)]
pub(crate) struct KeyReuse {
    scopes: Vec<ScopeKeyReuse>,
}

/// Lists the scopes with the most `key-reused` responses since this node started.
#[utoipa::path(
    get, path = "/api/v1/key-reuse",
    responses((status = 200, description = "The scopes, highest count first.", body = KeyReuse)),
)]
pub(crate) async fn key_reuse(admin: Admin) -> Json<KeyReuse> {
    Json(KeyReuse { scopes: admin.node.key_reuse(MAX_SCOPES) })
}

#[derive(Serialize, ToSchema)]
pub(crate) struct Unmatched {
    paths: Vec<UnmatchedPath>,
}

/// Lists the 100 most recent paths of writes that carried a key but matched no route on this node.
#[utoipa::path(
    get, path = "/api/v1/unmatched",
    responses((status = 200, description = "The paths, highest count first.", body = Unmatched)),
)]
pub(crate) async fn unmatched(admin: Admin) -> Json<Unmatched> {
    Json(Unmatched { paths: admin.node.unmatched() })
}
