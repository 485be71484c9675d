//! Dispatches a request to the service, then leaves the connection reusable or closes it (protocol rule H3).
//!
//! If the service responds without reading the whole request body, the dispatcher drains (reads and
//! discards) the rest to reach the next request. If that fails on HTTP/1, it closes the connection. It
//! then tells the socket to linger, discarding input for a while first, because closing with unread
//! input resets the connection and the client could lose the response.

use std::convert::Infallible;
use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use http::header::{CONNECTION, EXPECT, HeaderValue};
use http::{Extensions, Method, Request, Response, StatusCode, Version};
use http_body::Body;
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::upgrade::OnUpgrade;
use oncekey_tower::NotExecuted;
use oncekey_tower::ResponseBody;

use super::activity::ActivityTracker;
use super::body::ClientBody;
use super::handler::{HandlerSource, HttpHandler, RequestErrors};
use super::progress::{TrackedBody, WriteProgress};
use super::state::{ConnectionState, UnreadBody};
use super::validate;

/// Maximum number of unread body bytes to drain. Beyond this, closing the connection is cheaper.
const MAX_DRAIN_BYTES: u64 = 64 * 1024;

/// Maximum time that draining may delay the response.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

/// Dispatches the requests of one connection. Each request is boxed so that it does not enlarge the
/// futures that it passes through.
pub(super) struct Dispatcher {
    pub(super) handler: HandlerSource,
    pub(super) activity: Arc<ActivityTracker>,
    /// Client information added to every request.
    pub(super) extensions: Extensions,
    /// Maximum time between two chunks of a request body.
    pub(super) body_read_timeout: Duration,
    pub(super) max_headers: usize,
}

struct ServiceOutput {
    response: Response<ResponseBody>,
    has_body: bool,
    /// The request body was truncated or incorrectly framed.
    body_failed: bool,
    upgrade: Option<OnUpgrade>,
}

impl Dispatcher {
    pub(super) async fn dispatch_http1(
        self: Arc<Self>,
        mut request: Box<Request<Incoming>>,
        state: Arc<ConnectionState>,
        progress: Arc<WriteProgress>,
    ) -> Result<Response<TrackedBody>, Infallible> {
        let handler = (self.handler)();
        let version = request.version();
        let respond =
            |response: Response<ResponseBody>| Ok(response.map(|body| TrackedBody::new(body, Arc::clone(&progress))));
        if let Err(reason) = validate::validate_http1(&mut request) {
            state.set_linger();
            if let Some(upgrade) = request.extensions_mut().remove::<OnUpgrade>() {
                state.set_unused_upgrade(upgrade);
            }
            let response = handler.errors.for_request(&request).request_invalid(reason);
            return respond(prepare_http1(response, version, Persistence::Close));
        }
        let awaits_continue = request.headers().contains_key(EXPECT);
        let is_head = request.method() == Method::HEAD;
        let ServiceOutput { response, has_body, body_failed, upgrade } =
            self.call_service(&handler, request, &state).await;
        if response.status() == StatusCode::SWITCHING_PROTOCOLS {
            state.set_tunnel();
            return respond(response);
        }
        if let Some(upgrade) = upgrade {
            state.set_unused_upgrade(upgrade);
        }
        let close = has_body && (body_failed || !drain_body(state.take_unread_body(), awaits_continue).await);
        if close {
            state.set_linger();
        }
        // HTTP/1.0 has no chunked encoding, so only closing can end a body of unknown length.
        if version == Version::HTTP_10 && !is_head && response.body().size_hint().exact().is_none() {
            state.set_close_delimited();
            return respond(prepare_http1(response, version, Persistence::Close));
        }
        let persistence = if close { Persistence::Close } else { Persistence::KeepAlive };
        respond(prepare_http1(response, version, persistence))
    }

    /// Handles an HTTP/2 request.
    ///
    /// HTTP/2 does not require draining, since the stream is reset after the response. Short bodies
    /// are drained anyway because some clients (curl up to 7.88) treat a reset during an upload as
    /// a failure.
    pub(super) async fn dispatch_http2(
        self: Arc<Self>,
        mut request: Box<Request<Incoming>>,
        progress: Arc<WriteProgress>,
    ) -> Result<Response<TrackedBody>, Infallible> {
        let handler = (self.handler)();
        let response = match validate::validate_http2(&mut request, self.max_headers) {
            Ok(()) => {
                let state = Arc::new(ConnectionState::new(&self.activity));
                let awaits_continue = request.headers().contains_key(EXPECT);
                let output = self.call_service(&handler, request, &state).await;
                drain_body(state.take_unread_body(), awaits_continue).await;
                output.response
            }
            Err(reason) => handler.errors.for_request(&request).request_invalid(reason),
        };
        let mut response = response.map(|body| TrackedBody::new(body, progress));
        *response.version_mut() = Version::HTTP_2;
        Ok(response)
    }

    async fn call_service(
        &self,
        handler: &HttpHandler,
        mut request: Box<Request<Incoming>>,
        state: &Arc<ConnectionState>,
    ) -> ServiceOutput {
        let is_safe_method = [Method::GET, Method::HEAD, Method::OPTIONS, Method::TRACE].contains(request.method());
        let version = request.version();
        let has_body = !request.body().is_end_stream();
        let upgrade = request.extensions().get::<OnUpgrade>().cloned();
        request.extensions_mut().extend(self.extensions.clone());
        let errors = handler.errors.for_request(&request);
        let with_timeout = |incoming| ClientBody::new(incoming, version, state, self.body_read_timeout);
        let response = handler.service.call(request.map(with_timeout));
        let output = response.await;
        let body_failed = has_body && state.has_body_failed();
        let response = output.unwrap_or_else(|error| error_response(&errors, &error, body_failed, is_safe_method));
        ServiceOutput { response, has_body, body_failed, upgrade }
    }
}

/// Whether an HTTP/1 connection may stay open after a response.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Persistence {
    KeepAlive,
    Close,
}

/// Sets the HTTP version of a response, and makes it close the connection if required. `version` is the
/// version of the request.
///
/// Responses are marked as HTTP/1.1, which hyper lowers for an HTTP/1.0 client. To close such a
/// client's connection, the response is marked as HTTP/1.0 instead, where closing is the default. An
/// explicit `Connection: close` would not work, because hyper would add `keep-alive` next to it.
fn prepare_http1(
    mut response: Response<ResponseBody>,
    version: Version,
    persistence: Persistence,
) -> Response<ResponseBody> {
    let close = persistence == Persistence::Close;
    *response.version_mut() = Version::HTTP_11;
    if close && version == Version::HTTP_10 {
        *response.version_mut() = Version::HTTP_10;
    } else if close {
        response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    }
    response
}

/// Discards the unread part of a request body. Returns `false` if the connection cannot be reused.
async fn drain_body(unread: Option<UnreadBody>, awaits_continue: bool) -> bool {
    let Some(UnreadBody { mut body, started }) = unread else { return true };
    // Reading would send `100 Continue` and make the client upload a body that is not needed.
    if (awaits_continue && !started) || body.size_hint().lower() > MAX_DRAIN_BYTES {
        return false;
    }
    let drain = async {
        let mut read = 0;
        while let Some(frame) = body.frame().await {
            let Ok(frame) = frame else { return false };
            read += frame.data_ref().map_or(0, |data| data.len() as u64);
            if read > MAX_DRAIN_BYTES {
                return false;
            }
        }
        true
    };
    Box::pin(tokio::time::timeout(DRAIN_TIMEOUT, drain)).await.unwrap_or(false)
}

/// Converts a service error to a problem response. This only applies to requests without a key,
/// because the layer handles errors for keyed requests.
fn error_response(
    errors: &RequestErrors<'_>,
    error: &(dyn Error + 'static),
    body_failed: bool,
    is_safe_method: bool,
) -> Response<ResponseBody> {
    if body_failed {
        return errors.body_incomplete();
    }
    let not_executed = NotExecuted::find(error).is_some();
    let causes: Vec<String> =
        std::iter::successors(Some(error), |&error| error.source()).map(ToString::to_string).collect();
    tracing::debug!(error = causes.join(": "), proven = not_executed, "upstream request failed");
    if not_executed || is_safe_method { errors.upstream_unreachable() } else { errors.outcome_unknown() }
}
