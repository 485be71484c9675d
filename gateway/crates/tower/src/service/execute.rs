//! Calls the inner service and classifies its response.
//!
//! The *class* of a response decides whether it is replayed, allows a retry, frees the key or leaves
//! the outcome unknown. It follows from the status, unless the route has `trust_outcome` and the
//! service *declares* it in the `Oncekey-Outcome` header. A webhook is replayed only with that header.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use http::header::{ACCEPT_ENCODING, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE};
use http::{HeaderMap, HeaderName, HeaderValue, Request, Response, StatusCode, response};
use http_body::{Body, Frame};
use http_body_util::BodyExt;
use oncekey_core::policy::{RecordingPolicy, ResponseClass};
use oncekey_core::problem::{Code, PROBLEM};
use oncekey_core::response::{RecordedBody, RecordedResponse, strip_hop_by_hop, strip_reserved};
use oncekey_core::{Fingerprint, Identity, Recipe, TraceContext};
use oncekey_store::redirect::moves_request;
use oncekey_store::{Cause, RecordSnapshot, claim_header};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout, timeout_at};
use tower::ServiceExt;

use crate::body::budget::{MemoryPermit, MemoryPool, SMALL_BODY_LIMIT};
use crate::body::buffer::BodyBuffer;
use crate::body::stream::{BufferedPrefix, CaptureLimits, failed_body, stream, stream_and_capture};
use crate::body::{BodyError, InnerBody, RequestBody, ResponseBody, is_event_stream, trailers};
use crate::engine::{Attempt, AttemptResponse, Classified, Failure, Handler, NotExecuted};
use crate::future::{pin_in_place, with_deadline};
use crate::request::redirect::{self, SentRequest};
use crate::request::{BufferedRequest, jsonrpc, webhook};
use crate::response::{OPERATION_ID, REDIRECT_NOTE, REQUEST_DIGEST, grpc, header_value, original_response};
use crate::service::{InnerService, MatchedRoute};

const ATTEMPT: HeaderName = HeaderName::from_static("oncekey-attempt");
const FIRST_ATTEMPT: HeaderValue = HeaderValue::from_static("1");

/// How many headers a keyed request usually gains on its way to the upstream.
const ADDED_HEADERS: usize = 9;

/// How long before the execution deadline to stop buffering. See `buffer_deadline`.
const DEADLINE_MARGIN: Duration = Duration::from_secs(1);

/// Runs one keyed request on the inner service.
pub(super) struct Executor<S> {
    /// The mutex only makes the service `Sync`, and is never locked.
    pub(super) service: Mutex<S>,
    pub(super) route: MatchedRoute,
    /// The identity of the key's first record, also after a redirect, so that the forwarded key stays the same.
    pub(super) identity: Identity,
    pub(super) request: BufferedRequest,
    /// The route's recipe with the request's host.
    pub(super) recipe: Recipe,
    /// For a webhook, the hash of the request's body.
    pub(super) request_digest: Option<Arc<str>>,
}

impl<S: InnerService> Handler for Executor<S> {
    fn fingerprint(&self, recipe: &Recipe) -> Fingerprint {
        self.request.fingerprint(&self.route, recipe).expect("the body was already decoded within the same limit")
    }

    fn follows(&self, redirects: &[RecordSnapshot]) -> bool {
        redirect::follows(&self.request, &self.route, redirects)
    }

    fn execute(self: Box<Self>, attempt: Attempt) -> BoxFuture<'static, Result<AttemptResponse, Failure>> {
        pin_in_place(|| async move {
            let deadline = Instant::now() + self.route.policy.timing.upstream_timeout;
            // The handler may keep the request's bytes, so they stay charged until it has responded.
            let _permit = self.request.body.permit.clone();
            let (response, body) = self.send(Some(attempt)).await?;
            if response.should_stream(&body) {
                return Ok(response.into_captured_stream(body, deadline));
            }
            response.buffer(Box::pin(body), deadline).await
        })
    }

    fn forward(self: Box<Self>) -> BoxFuture<'static, Result<Response<ResponseBody>, Failure>> {
        Box::pin(async move {
            let _permit = self.request.body.permit.clone();
            let (response, body) = self.send(None).await?;
            let body = trailers::filter_body(body, response.route.key_header.clone());
            Ok(original_response(response.head, ResponseBody::streaming(body)))
        })
    }
}

impl<S: InnerService> Executor<S> {
    /// Sends the request, under the claim of `attempt` if there is one, and returns the response's head and body.
    async fn send(self: Box<Self>, attempt: Option<Attempt>) -> Result<(ResponseHead, S::Body), Failure> {
        let Self { service, route, identity, request, recipe, request_digest } = *self;
        let BufferedRequest { mut head, body, .. } = request;
        let mut service = service.into_inner();
        wait_ready(&mut service, route.policy.timing.wait_limit()).await.map_err(Failure::NotSent)?;
        // The claim may have expired during the wait for readiness, and another node may now be executing
        // the operation. Check it as late as possible to avoid a second execution (protocol rule E10).
        if let Some(attempt) = &attempt {
            attempt.begin().await.map_err(Failure::NotSent)?;
        }

        let sent = SentRequest::new(&head, &body.bytes, recipe);
        let headers = &mut head.headers;
        // This fails only if the map is close to its maximum size.
        let _ = headers.try_reserve(ADDED_HEADERS);
        if let Some(mut attempt) = attempt {
            attempt.first_id = Some(identity.id());
            headers.insert(OPERATION_ID, attempt.id.into());
            headers.insert(ATTEMPT, if attempt.number == 1 { FIRST_ATTEMPT } else { attempt.number.into() });
            // A compressed response could be replayed to a retry that cannot decompress it.
            if !route.policy.recording.preserve_accept_encoding {
                headers.insert(ACCEPT_ENCODING, HeaderValue::from_static("identity"));
            }
            headers.remove(grpc::TIMEOUT);
            headers.extend(attempt.claim_header().map(|claim| (claim_header::NAME, claim)));
            head.extensions.insert(attempt);
        }
        for name in &route.forward_key_as {
            head.headers.insert(name, header_value(identity.forwarded_key()));
        }

        let response = service.call(Request::from_parts(*head, RequestBody::budgeted(body.bytes, body.permit)));
        let (mut head, body) = response.await.map_err(|error| failure(&*error.into()))?.into_parts();
        strip_hop_by_hop(&mut head.headers);
        let declared = declared_class(&head, &route, &identity);
        let is_in_progress = head.headers.get(PROBLEM).is_some_and(|code| code == Code::InProgress.as_str());
        strip_reserved(&mut head.headers, &route.key_header);
        let trace = head.extensions.remove();
        let is_redirect = moves_request(head.status) && route.policy.recording.listed_class(head.status).is_none();
        let redirected = is_redirect.then(|| Box::new(sent.with_upstream_host(head.extensions.remove())));
        Ok((ResponseHead { head, redirected, declared, is_in_progress, trace, route, identity, request_digest }, body))
    }
}

/// Returns the class that `Oncekey-Outcome`, or its absence, gives a response. With `None`, the status decides.
fn declared_class(head: &response::Parts, route: &MatchedRoute, identity: &Identity) -> Option<ResponseClass> {
    let recording = &route.policy.recording;
    if !route.is_webhook() {
        return recording.declared_class(&head.headers).unwrap_or_else(|error| {
            tracing::warn!(operation = %identity.id(), %error, "ignoring invalid Oncekey-Outcome header");
            None
        });
    }
    if webhook::is_confirmed(head) {
        None
    } else if head.status.is_success() {
        tracing::warn!(
            operation = %identity.id(), route = route.name(),
            "a webhook's 2xx has no `Oncekey-Outcome: completed`, so the event's next delivery executes again; the \
             handler must add that header after it has verified the sender"
        );
        Some(ResponseClass::Released)
    } else {
        // Release an error that is in no status list. Otherwise the real event would get the replay of a forgery's 400.
        recording.listed_class(head.status).is_none().then_some(ResponseClass::Released)
    }
}

/// Waits for the service to be ready. It has not been called yet, so a failure proves that nothing executed.
async fn wait_ready(service: &mut impl InnerService, time_limit: Duration) -> Result<(), NotExecuted> {
    match with_deadline(Instant::now() + time_limit, service.ready()).await {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(error)) => {
            let error = error.into();
            let proof = NotExecuted::find(&*error).cloned();
            Err(proof.unwrap_or_else(|| NotExecuted::because(format!("the inner service is not ready: {error}"))))
        }
        Err(_) => Err(NotExecuted::because("timed out waiting for the inner service to be ready")),
    }
}

/// A service error leaves the outcome unknown, unless it proves that nothing executed.
fn failure(error: &(dyn std::error::Error + Send + Sync + 'static)) -> Failure {
    match NotExecuted::find(error) {
        Some(proof) => Failure::NotSent(proof.clone()),
        None => Failure::Lost(Cause::ConnectionLost, error_chain(error)),
    }
}

/// Formats an error and its sources on one line.
fn error_chain(error: &(dyn std::error::Error + 'static)) -> String {
    let causes = std::iter::successors(error.source(), |cause| cause.source());
    causes.fold(error.to_string(), |text, cause| format!("{text}: {cause}"))
}

/// The start of a response, and the request that it answers.
struct ResponseHead {
    /// Excludes hop-by-hop headers and oncekey's own headers.
    head: response::Parts,
    /// The request, if the response is a redirect that no status list covers.
    redirected: Option<Box<SentRequest>>,
    /// The result of [`declared_class`].
    declared: Option<ResponseClass>,
    /// Whether the response had the header `Oncekey-Problem: in-progress`.
    is_in_progress: bool,
    /// The trace context of the execution, if the inner service provided one.
    trace: Option<TraceContext>,
    route: MatchedRoute,
    identity: Identity,
    request_digest: Option<Arc<str>>,
}

/// # Reading the body
impl ResponseHead {
    fn recording(&self) -> &RecordingPolicy {
        &self.route.policy.recording
    }

    /// Returns the response memory pool, which charges the request's scope.
    fn memory_pool(&self) -> MemoryPool {
        self.route.layer.budget.responses.for_scope(self.identity.scope())
    }

    fn declared_len(&self) -> Option<u64> {
        self.head.headers.get(CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
    }

    /// Returns whether to stream the response instead of buffering it (protocol rule R7). An empty one is
    /// never streamed, because the client would have all of it before it was recorded.
    fn should_stream(&self, body: &impl Body) -> bool {
        let is_empty = body.is_end_stream()
            || self.declared_len() == Some(0)
            || matches!(self.head.status, StatusCode::NO_CONTENT | StatusCode::NOT_MODIFIED);
        let is_large = body.size_hint().lower() > self.recording().max_response_size;
        // Only the body tells whether a JSON-RPC call that did not commit claims to have succeeded.
        let needs_body = self.route.is_jsonrpc() && self.route.policy.transactional;
        // A client follows a redirect without waiting for its end, so it must be recorded first.
        let is_live = self.redirected.is_none() && (self.recording().stream || is_event_stream(&self.head.headers));
        !is_empty && !needs_body && (is_large || is_live)
    }

    /// Buffers the body. If it exceeds `max_response_size` or the memory budget, the rest is streamed.
    async fn buffer(self, mut body: impl InnerBody + Unpin, deadline: Instant) -> Result<AttemptResponse, Failure> {
        let max = self.recording().max_response_size;
        let exact = body.size_hint().exact();
        let mut permit = None;
        if let Some(exact) = exact
            && !self.ensure_permit(&mut permit, exact, exact, deadline).await
        {
            return Ok(self.into_stream(BufferedPrefix::default(), body, deadline));
        }
        let mut buffer = BodyBuffer::new(exact, max);
        let mut trailer_map = HeaderMap::new();
        let wait_deadline = self.buffer_deadline(deadline);
        let into_prefix =
            |buffer: BodyBuffer, permit| BufferedPrefix { frames: vec![Frame::data(buffer.into_bytes())], permit };
        loop {
            let next_frame = body.frame().map(|next| next.map(|frame| frame.map_err(Into::into)));
            let next = match wait_deadline {
                Some(wait_deadline) => timeout_at(wait_deadline, next_frame).await,
                None => Ok(next_frame.await),
            };
            let frame = match next {
                Ok(Some(Ok(frame))) => frame,
                Ok(None) => break,
                Ok(Some(Err(error))) => return self.into_truncated(into_prefix(buffer, permit), error, deadline),
                // The head already determines the outcome, so record it now and stream the rest of the body.
                Err(_) => return Ok(self.into_stream(into_prefix(buffer, permit), body, deadline)),
            };
            let frame = match frame.into_trailers() {
                Ok(trailers) => Frame::trailers(trailers::filter(&trailers, &self.route.key_header)),
                Err(frame) => frame,
            };
            let frame_len =
                frame.data_ref().map_or(0, Bytes::len) as u64 + frame.trailers_ref().map_or(0, trailers::len);
            let len = buffer.len() + trailers::len(&trailer_map) + frame_len;
            if len > max || !self.ensure_permit(&mut permit, len, max, deadline).await {
                let mut prefix = into_prefix(buffer, permit);
                prefix.frames.push(frame);
                return Ok(self.into_stream(prefix, body, deadline));
            }
            match frame.into_data() {
                Ok(data) => buffer.push(&data),
                Err(frame) => trailer_map.extend(frame.into_trailers().into_iter().flatten()),
            }
        }
        let bytes = buffer.into_bytes();
        let permit = permit.map(|permit| self.route.layer.budget.responses.register(&bytes, permit));
        Ok(self.into_buffered(bytes, trailer_map, permit))
    }

    /// Returns whether `len` bytes may be buffered. If `len` exceeds `SMALL_BODY_LIMIT` and there is no
    /// permit yet, acquires one for `permit_bytes`, waiting at most half the time until `deadline`.
    ///
    /// If the wait times out, the response is streamed to the client and is not stored. Missing the
    /// deadline would make the outcome unknown, which is worse than `response-not-stored`.
    async fn ensure_permit(
        &self,
        permit: &mut Option<MemoryPermit>,
        len: u64,
        permit_bytes: u64,
        deadline: Instant,
    ) -> bool {
        if permit.is_some() || len <= SMALL_BODY_LIMIT {
            return true;
        }
        let time_limit = deadline.saturating_duration_since(Instant::now()) / 2;
        let pool = self.memory_pool();
        // Box this rarely needed future so that it does not enlarge the future of every execution.
        let Ok(acquired) = Box::pin(timeout(time_limit, pool.acquire(permit_bytes))).await else { return false };
        *permit = acquired;
        true
    }

    /// Returns when to stop waiting for a slow body, if the head alone determines the outcome.
    /// Stopping just before `deadline` lets that outcome be recorded, whereas a timeout would make
    /// it unknown. Returns `None` if the outcome needs the complete body.
    fn buffer_deadline(&self, deadline: Instant) -> Option<Instant> {
        (self.has_declared_outcome() || self.is_rejection()).then(|| {
            let remaining = deadline.saturating_duration_since(Instant::now());
            // Reduce the margin for a short timeout, so that the body still gets most of the time.
            deadline - DEADLINE_MARGIN.min(remaining / 10)
        })
    }

    fn into_buffered(mut self, bytes: Bytes, trailers: HeaderMap, permit: Option<MemoryPermit>) -> AttemptResponse {
        // The server sets it again. Removal moves the last header, so it must precede the copy for the record.
        self.head.headers.remove(CONTENT_LENGTH);
        let classified = self.classified(Some((bytes.clone(), &trailers)));
        let body = ResponseBody::budgeted(bytes, permit).with_trailers(trailers);
        AttemptResponse { original: Box::new(original_response(self.head, body)), classified, stream: None }
    }

    /// Returns the result of a response whose body failed after `prefix`.
    fn into_truncated(
        mut self,
        prefix: BufferedPrefix,
        error: BodyError,
        deadline: Instant,
    ) -> Result<AttemptResponse, Failure> {
        if self.has_declared_outcome() {
            // `Oncekey-Outcome` has already said what happened, so the outcome is not unknown. The client
            // gets the bytes that arrived, followed by the error.
            Ok(self.into_stream(prefix, failed_body(error), deadline))
        } else if self.is_rejection() {
            // Send an empty body instead. Most clients report a truncated body as a network error, so
            // their caller would never see the status.
            self.head.headers.remove(CONTENT_TYPE);
            self.head.headers.remove(CONTENT_ENCODING);
            Ok(self.into_buffered(Bytes::new(), HeaderMap::new(), None))
        } else {
            let reason = format!("the response was truncated: {}", error_chain(&*error));
            Err(Failure::Lost(Cause::ConnectionLost, reason))
        }
    }

    /// Streams the response, and records its body if it ends within `max_response_size`.
    fn into_captured_stream(self, body: impl InnerBody, deadline: Instant) -> AttemptResponse {
        let max = self.recording().max_response_size;
        if body.size_hint().lower() > max {
            return self.into_stream(BufferedPrefix::default(), body, deadline);
        }
        let classified = self.classified(None);
        let head = self.head.clone();
        let limits = CaptureLimits { max, declared: self.declared_len(), pool: self.memory_pool() };
        let body = trailers::filter_body(body, self.route.key_header.clone());
        // A JSON-RPC server starts its stream before it runs the method.
        let decides_outcome = self.route.is_jsonrpc() && !self.has_declared_outcome();
        let to_record = move |bytes, trailers: &HeaderMap| {
            // The record's state follows the class, which was chosen before the trailers arrived. gRPC
            // trailers can contradict it, for example by asking for a retry of a completed operation.
            // Replaying them would make the client retry forever, so store neither body nor trailers.
            let is_consistent = self.class(Some(trailers)) == self.class(None);
            let classified = self.classified(is_consistent.then_some((bytes, trailers)));
            (classified.response, classified.class)
        };
        let (body, stream) = stream_and_capture(body, limits, deadline, decides_outcome, to_record);
        AttemptResponse { original: Box::new(original_response(head, body)), classified, stream: Some(stream) }
    }

    /// Streams the response and records it without its body.
    fn into_stream(self, prefix: BufferedPrefix, body: impl InnerBody, deadline: Instant) -> AttemptResponse {
        let classified = self.classified(None);
        let (body, stream) = stream(prefix, trailers::filter_body(body, self.route.key_header.clone()), deadline);
        AttemptResponse { original: Box::new(original_response(self.head, body)), classified, stream: Some(stream) }
    }
}

/// # Classifying
impl ResponseHead {
    /// Builds the response to record. `content` is the body and its trailers, if they are stored.
    fn classified(&self, content: Option<(Bytes, &HeaderMap)>) -> Classified {
        let (status, headers) = (self.head.status, &self.head.headers);
        let (body, trailers) = content.unzip();
        let class_in_body =
            body.as_ref().filter(|_| self.route.is_jsonrpc()).and_then(|body| jsonrpc::class(headers, body));
        let class = self.declared.or(class_in_body).unwrap_or_else(|| self.class(trailers));
        let body = body.map_or(RecordedBody::NotStored, RecordedBody::Stored);
        let mut response =
            RecordedResponse { trace: self.trace, ..RecordedResponse::new(status, headers, body, self.recording()) };
        if let Some(trailers) = trailers {
            response = response.with_trailers(trailers, self.recording());
        }
        response.headers.extend(self.request_digest.iter().map(|digest| (REQUEST_DIGEST, header_value(digest))));
        if let Some(note) = self.redirected.as_ref().and_then(|sent| sent.note(&self.route)) {
            response.headers.insert(REDIRECT_NOTE, note);
        }
        let by_success =
            |status: StatusCode, _| if status.is_success() { ResponseClass::Completed } else { ResponseClass::Unknown };
        let is_success = grpc::classify(status, headers, trailers, by_success) == ResponseClass::Completed;
        let conclusive = (is_success && class_in_body.is_none()) || self.has_declared_outcome();
        Classified {
            response: Arc::new(response),
            class,
            conclusive,
            is_in_progress: self.is_in_progress && !conclusive,
        }
    }

    fn class(&self, trailers: Option<&HeaderMap>) -> ResponseClass {
        let recording = self.recording();
        let headers = &self.head.headers;
        let is_hidden_upgrade = self.redirected.as_ref().is_some_and(|sent| sent.is_hidden_upgrade(headers));
        let by_status = |status, may_retry| {
            if is_hidden_upgrade || recording.is_payment_challenge(status, headers) {
                ResponseClass::Released
            } else {
                recording.classify(status, may_retry)
            }
        };
        self.declared.unwrap_or_else(|| grpc::classify(self.head.status, headers, trailers, by_status))
    }

    /// Returns whether the upstream declared a definite outcome, which a body error cannot make unknown.
    fn has_declared_outcome(&self) -> bool {
        self.declared.is_some_and(|class| class != ResponseClass::Unknown)
    }

    /// Returns whether the head shows that the request had no effect, even if the body is truncated
    /// (protocol rule E15).
    fn is_rejection(&self) -> bool {
        !self.head.status.is_success() && matches!(self.class(None), ResponseClass::Failed | ResponseClass::Released)
    }
}
