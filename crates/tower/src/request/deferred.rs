//! Support for handlers that respond before their work is finished.

use std::sync::Arc;

use bytes::Bytes;
use http::Response;
use parking_lot::Mutex;
use tokio::sync::oneshot;

/// A request extension that lets a handler respond now and finish in the background.
///
/// The handler calls [`begin`](Self::begin), moves the [`CompletionHandle`] to a task and returns
/// an interim response, usually a 202 with a status URL. The interim response is not recorded, and
/// retries receive an in-progress response.
///
/// The final response is classified and recorded as usual. It must arrive within `upstream_timeout`
/// of the start of the request. If the process exits or the handle is dropped first, the outcome is
/// unknown.
///
/// Use [`AsyncMode`](crate::AsyncMode) for work that must survive a restart. This extension is
/// absent in transactional mode, because the transaction cannot stay open.
///
/// ```
/// use axum::Extension;
/// use axum::http::{Response, StatusCode};
/// # use oncekey_tower::DeferredResponse;
/// # async fn render_report() -> String { String::new() }
///
/// async fn create_report(Extension(deferred): Extension<DeferredResponse>) -> StatusCode {
///     let completion = deferred.begin();
///     tokio::spawn(async move { completion.complete(Response::new(render_report().await)) });
///     StatusCode::ACCEPTED
/// }
/// ```
#[derive(Clone, Debug, Default)]
pub struct DeferredResponse(Arc<Mutex<Option<oneshot::Receiver<Response<Bytes>>>>>);

/// Supplies the final response of a deferred operation.
#[derive(Debug)]
#[must_use = "dropping the handle leaves the outcome unknown"]
pub struct CompletionHandle(oneshot::Sender<Response<Bytes>>);

impl DeferredResponse {
    /// Marks the handler's response as interim. Calling this again invalidates the previous
    /// [`CompletionHandle`].
    pub fn begin(&self) -> CompletionHandle {
        let (sender, receiver) = oneshot::channel();
        *self.0.lock() = Some(receiver);
        CompletionHandle(sender)
    }

    pub(crate) fn take(&self) -> Option<oneshot::Receiver<Response<Bytes>>> {
        self.0.lock().take()
    }
}

impl CompletionHandle {
    /// Finishes the operation with the response to replay to retries.
    pub fn complete(self, response: Response<impl Into<Bytes>>) {
        // The receiver is gone if the operation timed out.
        let _ = self.0.send(response.map(Into::into));
    }
}
