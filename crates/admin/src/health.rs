//! Liveness and readiness checks.

use std::sync::Arc;

use axum::extract::{Query, State};
use axum::response::{IntoResponse, Response};
use http::StatusCode;
use oncekey_core::RecordId;

use crate::options::{AdminState, Readiness};

/// `GET /healthz`.
pub(crate) async fn live() -> &'static str {
    "ok\n"
}

/// `GET /readyz`. Checks the store only with `?store`, so that a brief store outage does not take
/// every node out of service.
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
