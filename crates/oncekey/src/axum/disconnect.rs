//! Lets a handler finish after its client has disconnected.

use std::time::Duration;

use axum::extract::Request;
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use http::StatusCode;
use tokio::runtime::Handle;
use tokio::task::{JoinError, JoinHandle};
use tokio::time::timeout;
use tracing::Instrument as _;

/// How long a handler may still run once nobody waits for it. One that hangs would otherwise keep its connection
/// forever, and a few of them would exhaust the application's pool.
const GRACE_PERIOD: Duration = Duration::from_mins(1);

/// Middleware that runs the handler in a task of its own, so that it finishes even if its client disconnects.
///
/// Without it, axum cancels the handler, and the transaction rolls back. An order that always takes longer than its
/// client's timeout is then never placed. With it, the order commits, and the client's retry gets the response. A
/// handler that still runs a minute after the disconnect is cancelled, with a warning.
///
/// ```
/// use axum::{Router, middleware::from_fn, routing::post};
/// use oncekey::axum::finish_after_disconnect;
///
/// # async fn create_order() {}
/// let app: Router = Router::new().route("/orders", post(create_order)).layer(from_fn(finish_after_disconnect));
/// ```
///
/// Add it only to protected routes. It also finishes a request without a key, whose retry then repeats the writes.
///
/// The handler keeps the request's tracing span, and its panic reaches the outer layers as it does without this
/// middleware. A request with a safe method, such as GET, gets no task.
///
/// Layers that you add to the router earlier run inside the task, and those that you add later run outside it. A
/// `ServiceBuilder` or a tuple reverses that order.
///
/// - **Task-locals** do not reach the task, so add a layer that sets one before this middleware.
/// - **A timeout layer** that you add before this middleware still cancels the handler. One that you add after it only
///   responds early, and the handler has another minute to commit. Likewise, a later concurrency limit stops counting
///   a handler whose client has left.
/// - **A graceful shutdown** waits only for clients that are still connected. When the runtime then stops, any other
///   handler is cancelled and rolls back, and its retry runs again.
#[expect(clippy::disallowed_methods, reason = "the application's shutdown has no way to wait for this task")]
pub async fn finish_after_disconnect(request: Request, next: Next) -> Response {
    if request.method().is_safe() {
        return next.run(request).await;
    }
    let mut guard = CancelLater(None);
    let handler = guard.0.insert(tokio::spawn(next.run(request).in_current_span()));
    match handler.await.map_err(JoinError::try_into_panic) {
        Ok(response) => response,
        Err(Ok(panic)) => std::panic::resume_unwind(panic),
        // The runtime is shutting down, and has cancelled the task.
        Err(Err(_)) => StatusCode::SERVICE_UNAVAILABLE.into_response(),
    }
}

/// Gives a handler's task the [`GRACE_PERIOD`] if it is dropped unfinished, and then cancels it.
struct CancelLater(Option<JoinHandle<Response>>);

impl Drop for CancelLater {
    fn drop(&mut self) {
        if let Some(mut handler) = self.0.take().filter(|handler| !handler.is_finished())
            && let Ok(runtime) = Handle::try_current()
        {
            runtime.spawn(async move {
                if timeout(GRACE_PERIOD, &mut handler).await.is_err() {
                    tracing::warn!("cancelling a handler that still runs a minute after its client has left");
                    handler.abort();
                }
            });
        }
    }
}
