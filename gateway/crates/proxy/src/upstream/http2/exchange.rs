//! Sends a request on an HTTP/2 stream and classifies failures as "not executed" or "outcome
//! unknown" (protocol rules E6 and E7).

use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;

use bytes::Bytes;
use h2::{Error, Reason, SendStream};
use http::header::{CONNECTION, CONTENT_LENGTH, HOST, TRANSFER_ENCODING, UPGRADE};
use http::request::Parts;
use http::uri::{Authority, PathAndQuery, Scheme};
use http::{HeaderMap, Method, Request, Response, Uri, Version};
use http_body::Body;
use http_body_util::BodyExt;
use oncekey_tower::NotExecuted;
use oncekey_tower::RequestBody;
use tokio_util::task::{AbortOnDropHandle, TaskTracker};

use super::body::{RecvBody, StreamResources};
use super::connection::StreamPermit;
use crate::upstream::error::SendError;

/// Sends a request and waits for the response head, with no timeout. Dropping the future resets the
/// stream, but the upstream may still execute the request.
pub(in crate::upstream) async fn send(
    permit: StreamPermit,
    request: Request<RequestBody>,
    scheme: &Scheme,
    tasks: &TaskTracker,
) -> Result<Response<RecvBody>, SendError> {
    let (parts, body) = request.into_parts();
    let head = convert_head(&parts, scheme).map_err(|reason| SendError::NotExecuted(NotExecuted::because(reason)))?;
    let Ok((future, stream)) = permit.sender().send_request(head, body.is_end_stream()) else {
        return Err(SendError::closed_before(Request::from_parts(parts, body)));
    };
    let permit = Arc::new(permit);
    let upload = if body.is_end_stream() {
        None
    } else {
        let mut upload = Box::pin(send_body(stream, body, Arc::clone(&permit)));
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
    received.map_err(|error| match not_executed(&error, got_informational) {
        Some(proof) => SendError::NotExecuted(proof),
        None => SendError::Interrupted(error.into()),
    })
}

fn content_length(headers: &HeaderMap) -> Option<u64> {
    headers.get(CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
}

/// Returns `Some` if `error` proves that the upstream did not process the request.
///
/// That requires REFUSED_STREAM, or a GOAWAY whose last stream ID is below this stream's. `h2`
/// reports a GOAWAY only to such streams; earlier streams continue and get an I/O error if the
/// connection closes. Local errors and other reset codes prove nothing.
///
/// After a 1xx response (`got_informational`), the upstream has started processing, so no error
/// counts as proof.
fn not_executed(error: &Error, got_informational: bool) -> Option<NotExecuted> {
    if got_informational || !error.is_remote() {
        return None;
    }
    if error.is_reset() && error.reason() == Some(Reason::REFUSED_STREAM) {
        Some(NotExecuted::because("the upstream refused the stream"))
    } else if error.is_go_away() {
        Some(NotExecuted::because("the upstream sent GOAWAY before accepting the stream"))
    } else {
        None
    }
}

/// Moves `Host` to `:authority`, sets `:scheme` and removes connection-specific headers. Keeps
/// `TE: trailers`, which HTTP/2 allows.
///
/// # Errors
///
/// Returns a message if HTTP/2 cannot represent the request.
fn convert_head(parts: &Parts, scheme: &Scheme) -> Result<Request<()>, &'static str> {
    if parts.method == Method::CONNECT {
        return Err("CONNECT is not supported for HTTP/2 upstreams");
    }
    let mut headers = parts.headers.clone();
    let host = headers.remove(HOST).ok_or("an HTTP/2 request requires a Host header")?;
    let authority =
        Authority::try_from(host.as_bytes()).map_err(|_| "the Host header is not a valid HTTP/2 authority")?;
    for header in [CONNECTION, TRANSFER_ENCODING, UPGRADE] {
        headers.remove(header);
    }
    let mut uri = http::uri::Parts::default();
    uri.scheme = Some(scheme.clone());
    uri.authority = Some(authority);
    uri.path_and_query = Some(parts.uri.path_and_query().cloned().unwrap_or(PathAndQuery::from_static("/")));
    let mut request = Request::new(());
    *request.method_mut() = parts.method.clone();
    *request.uri_mut() = Uri::from_parts(uri).map_err(|_| "the request target is not valid in HTTP/2")?;
    *request.version_mut() = Version::HTTP_2;
    *request.headers_mut() = headers;
    Ok(request)
}

/// Sends the body and its trailers. Stops if the peer resets the stream, which the response future reports.
///
/// A body error resets the stream, as does dropping both this future and the response.
async fn send_body(mut stream: SendStream<Bytes>, mut body: RequestBody, permit: Arc<StreamPermit>) {
    let _ = send_frames(&mut stream, &mut body).await;
    // The upstream may finish its response first, but it counts the stream as open until the upload
    // ends. Releasing the permit earlier would let the pool exceed the upstream's stream limit.
    drop(permit);
}

async fn send_frames(stream: &mut SendStream<Bytes>, body: &mut RequestBody) -> Result<(), h2::Error> {
    loop {
        let frame = tokio::select! {
            biased;
            reset = poll_fn(|cx| stream.poll_reset(cx)) => return reset.map(drop),
            frame = body.frame() => frame,
        };
        let frame = match frame {
            None => return stream.send_data(Bytes::new(), true),
            Some(Ok(frame)) => frame,
            Some(Err(_)) => {
                stream.send_reset(Reason::CANCEL);
                return Ok(());
            }
        };
        match frame.into_data() {
            Ok(data) if body.is_end_stream() => return send_chunk(stream, data, true).await,
            Ok(data) => send_chunk(stream, data, false).await?,
            Err(frame) => {
                let Ok(trailers) = frame.into_trailers() else { continue };
                return stream.send_trailers(trailers);
            }
        }
    }
}

/// Sends `data` as the peer's window allows.
async fn send_chunk(stream: &mut SendStream<Bytes>, mut data: Bytes, last: bool) -> Result<(), h2::Error> {
    if data.is_empty() && last {
        return stream.send_data(data, true);
    }
    while !data.is_empty() {
        stream.reserve_capacity(data.len());
        while stream.capacity() == 0 {
            match poll_fn(|cx| stream.poll_capacity(cx)).await {
                Some(Ok(_)) => {}
                Some(Err(error)) => return Err(error),
                // The send side is closed. The response future reports the cause.
                None => return Ok(()),
            }
        }
        let chunk = data.split_to(data.len().min(stream.capacity()));
        let end = last && data.is_empty();
        stream.send_data(chunk, end)?;
    }
    Ok(())
}
