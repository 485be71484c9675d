//! Sends a request on an HTTP/2 stream.

use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;

use http::header::CONTENT_LENGTH;
use http::uri::Scheme;
use http::{HeaderMap, Request, Response};
use http_body::Body;
use oncekey_engine::NotExecuted;
use oncekey_tower::RequestBody;
use tokio_util::task::{AbortOnDropHandle, TaskTracker};

use super::body::{RecvBody, StreamResources};
use super::connection::StreamPermit;
use super::{classify, request, upload};
use crate::upstream::transport::SendError;

/// Sends a request and waits for the response head, with no timeout. Dropping the future resets the
/// stream, but the upstream may still execute the request.
pub(in crate::upstream) async fn send(
    permit: StreamPermit,
    request: Request<RequestBody>,
    scheme: &Scheme,
    tasks: &TaskTracker,
) -> Result<Response<RecvBody>, SendError> {
    let (parts, body) = request.into_parts();
    let head =
        request::convert_head(&parts, scheme).map_err(|reason| SendError::NotExecuted(NotExecuted::because(reason)))?;
    let Ok((future, stream)) = permit.sender().send_request(head, body.is_end_stream()) else {
        return Err(SendError::Unsent(Box::new(Request::from_parts(parts, body))));
    };
    let permit = Arc::new(permit);
    let upload = if body.is_end_stream() {
        None
    } else {
        let mut upload = Box::pin(upload::send(stream, body, Arc::clone(&permit)));
        // Most uploads finish in one poll and need no task.
        let pending = futures_util::poll!(&mut upload).is_pending();
        pending.then(|| AbortOnDropHandle::new(tasks.spawn(upload)))
    };
    let response = receive_head(future).await?;
    permit.mark_alive();
    let length = content_length(response.headers());
    Ok(response.map(|stream| RecvBody::new(stream, length, StreamResources { permit, upload })))
}

/// Waits for the final response head, skipping 1xx responses.
async fn receive_head(mut future: h2::client::ResponseFuture) -> Result<Response<h2::RecvStream>, SendError> {
    let mut got_informational = false;
    let received = poll_fn(|cx| {
        while let Poll::Ready(Some(Ok(_))) = future.poll_informational(cx) {
            got_informational = true;
        }
        Pin::new(&mut future).poll(cx)
    });
    let received = received.await;
    received.map_err(|error| match classify::not_executed(&error, got_informational) {
        Some(proof) => SendError::NotExecuted(proof),
        None => SendError::Interrupted(error.into()),
    })
}

fn content_length(headers: &HeaderMap) -> Option<u64> {
    headers.get(CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
}
