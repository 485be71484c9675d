//! Liveness and readiness checks.

use std::sync::Arc;

use axum::extract::{Query, State};
use axum::response::{IntoResponse, Response};
use http::StatusCode;
use oncekey_core::RecordId;

use crate::admin::options::{AdminState, Readiness};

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
pub(crate) async fn ready(State(admin): State<Arc<AdminState>>, query: Query<Vec<(String, String)>>) -> Response {
    let readiness = *admin.options.readiness.borrow();
    match readiness {
        Readiness::Starting => return starting(),
        Readiness::Draining => return (StatusCode::SERVICE_UNAVAILABLE, "draining\n").into_response(),
        Readiness::Ready => {}
    }
    if query.iter().any(|(name, _)| name == "store") && !is_store_available(&admin).await {
        return (StatusCode::SERVICE_UNAVAILABLE, "store unavailable\n").into_response();
    }
    "ready\n".into_response()
}

/// The response until the node first becomes ready.
pub(crate) fn starting() -> Response {
    (StatusCode::SERVICE_UNAVAILABLE, "starting\n").into_response()
}

/// Looks up a nonexistent record, which is the cheapest call that reaches the stored data.
async fn is_store_available(admin: &AdminState) -> bool {
    admin.call_store(admin.store().get(RecordId::from_bytes([0; 16]))).await.is_ok()
}
