//! The endpoints for monitoring systems: liveness, readiness and Prometheus metrics.

use axum::extract::Query;
use http::StatusCode;
use http::header::CONTENT_TYPE;
use oncekey_core::OperationId;

use crate::admin::monitor::Readiness;
use crate::admin::options::Admin;

/// The response until the node first becomes ready.
pub(crate) const STARTING: (StatusCode, &str) = (StatusCode::SERVICE_UNAVAILABLE, "starting\n");

/// Checks that the process is running.
#[utoipa::path(
    get, path = "/healthz", security(()),
    responses((status = 200, description = "The process is running.", body = String)),
)]
pub(crate) async fn live() -> &'static str {
    "ok\n"
}

/// Checks that this node accepts traffic.
///
/// The store is not checked by default, so that a brief outage does not take every node out of service.
#[utoipa::path(
    get, path = "/readyz", security(()),
    params(("store" = Option<String>, Query, description = "If present, also checks the store.")),
    responses(
        (status = 200, description = "The node is ready.", body = String),
        (status = 503, description = "The node is starting, draining or cannot reach the store.", body = String),
    ),
)]
pub(crate) async fn ready(admin: Admin, query: Query<Vec<(String, String)>>) -> (StatusCode, &'static str) {
    let readiness = *admin.readiness.borrow();
    match readiness {
        Readiness::Starting => STARTING,
        Readiness::Draining => (StatusCode::SERVICE_UNAVAILABLE, "draining\n"),
        Readiness::Ready if admin.store.is_out_of_service() => (StatusCode::SERVICE_UNAVAILABLE, "store retired\n"),
        Readiness::Ready if query.iter().any(|(name, _)| name == "store") && !is_store_available(&admin).await => {
            (StatusCode::SERVICE_UNAVAILABLE, "store unavailable\n")
        }
        Readiness::Ready => (StatusCode::OK, "ready\n"),
    }
}

/// Looks up a nonexistent record, which is the cheapest call that reaches the stored data.
async fn is_store_available(admin: &Admin) -> bool {
    let result = admin.session().call(admin.store.get(OperationId::from_bytes([0; 16]))).await;
    result.inspect_err(|error| tracing::warn!(%error, "store call failed in readiness check")).is_ok()
}

/// Returns metrics in the Prometheus text format.
#[utoipa::path(
    get, path = "/metrics", operation_id = "metrics", security(()),
    responses(
        (status = 200, description = "The current values.", body = String),
        (status = 403, description = "The `Host` or `Origin` header is not allowed."),
    ),
)]
pub(crate) async fn metrics(admin: Admin) -> ([(http::HeaderName, &'static str); 1], String) {
    ([(CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")], admin.metrics.render())
}
