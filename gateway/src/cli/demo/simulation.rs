//! The parts of the sample API that only generated traffic uses: more endpoints, slow responses and
//! failures.

use std::time::Duration;

use axum::extract::{Request, State};
use axum::http::{StatusCode, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use axum::{Json, Router};
use serde_json::json;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

/// How many milliseconds the API takes to respond. Every generated request has this header.
pub(super) const DELAY_HEADER: &str = "x-demo-delay-ms";
/// An error status for the API to respond with: 502, 503 or 504.
pub(super) const FAILURE_HEADER: &str = "x-demo-failure";

const MAX_DELAY: Duration = Duration::from_secs(5);

/// Extends the orders API. Cancelling `stopping` ends all delays, so that they do not prolong the drain.
pub(super) fn extend(orders: Router, stopping: CancellationToken) -> Router {
    let create = |prefix: &'static str| {
        post(move || async move {
            (StatusCode::CREATED, Json(json!({ "id": format!("{prefix}_{:016x}", fastrand::u64(..)) })))
        })
    };
    orders
        .route("/orders/{id}/payments", create("pay"))
        .route("/orders/{id}/cancel", create("can"))
        .route("/refunds", create("ref"))
        .layer(from_fn_with_state(stopping, simulate))
}

async fn simulate(State(stopping): State<CancellationToken>, request: Request, next: Next) -> Response {
    let headers = request.headers();
    let number = |name: &str| headers.get(name)?.to_str().ok()?.parse::<u16>().ok();
    let (delay, failure) = (number(DELAY_HEADER), number(FAILURE_HEADER));
    if let Some(milliseconds) = delay {
        stopping.run_until_cancelled(sleep(Duration::from_millis(milliseconds.into()).min(MAX_DELAY))).await;
    }
    let error = Json(json!({ "error": "simulated failure" }));
    match failure {
        // `Retry-After` tells the gateway that nothing was executed. The other two leave the outcome unknown.
        Some(503) => (StatusCode::SERVICE_UNAVAILABLE, [(header::RETRY_AFTER, "1")], error).into_response(),
        Some(502) => (StatusCode::BAD_GATEWAY, error).into_response(),
        Some(504) => (StatusCode::GATEWAY_TIMEOUT, error).into_response(),
        _ => next.run(request).await,
    }
}

#[cfg(test)]
mod tests {
    use axum::body::Body;
    use tokio::time::Instant;
    use tower::ServiceExt as _;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn delay_is_limited_and_ends_at_shutdown() {
        let stopping = CancellationToken::new();
        let router = extend(Router::new(), stopping.clone());
        let measure = async || {
            let request = Request::post("/refunds").header(DELAY_HEADER, 60_000).body(Body::empty()).unwrap();
            let started = Instant::now();
            assert_eq!(router.clone().oneshot(request).await.unwrap().status(), StatusCode::CREATED);
            started.elapsed()
        };
        assert_eq!(measure().await, MAX_DELAY);
        stopping.cancel();
        assert_eq!(measure().await, Duration::ZERO);
    }
}
