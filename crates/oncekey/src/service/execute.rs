//! Calls the inner service and classifies its response.
//!
//! The *class* of a response decides whether it is replayed, allows a retry, frees the key or leaves
//! the outcome unknown. It follows from the status, unless the route has `trust_outcome` and the
//! service *declares* it in the `Oncekey-Outcome` header.

use std::sync::Arc;
use std::time::Duration;

use crate::engine::{Attempt, ExecutionResult, FailOpenResult, NotExecuted, Stopwatch};
use bytes::Bytes;
use futures_util::FutureExt;
use http::header::{CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE};
use http::uri::PathAndQuery;
use http::{HeaderMap, HeaderName, Response, StatusCode, response};
use http_body::{Body, Frame};
use http_body_util::{BodyExt, StreamBody};
use oncekey_core::policy::{Policy, RecordingPolicy, ResponseClass, Timing};
use oncekey_core::response::{RecordedBody, RecordedResponse, strip_hop_by_hop, strip_reserved};
use oncekey_core::{Cause, Identity, RecordId, TraceContext};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout, timeout_at};
use tower::ServiceExt;

use crate::body::budget::{MemoryPermit, MemoryPool, SMALL_BODY_LIMIT};
use crate::body::buffer::BodyBuffer;
use crate::body::stream::{BufferedPrefix, CaptureLimits, stream, stream_and_capture};
use crate::body::{BodyError, InnerBody, ResponseBody, trailers};
use crate::request::KeyedRequest;
use crate::request::uri::original_uri;
use crate::response::{grpc, original_response};
use crate::route::Route;
use crate::service::{InnerService, LayerState};

/// How long before the execution deadline to stop buffering. See `buffer_deadline`.
const DEADLINE_MARGIN: Duration = Duration::from_secs(1);

/// Runs one keyed request on the inner service.
pub(crate) struct Executor<S> {
    /// The mutex only makes the service `Sync` and is held just to clone it.
    pub(crate) service: Mutex<S>,
    pub(crate) shared: Arc<LayerState>,
    pub(crate) route_index: usize,
    pub(crate) identity: Identity,
    pub(crate) request: Arc<KeyedRequest>,
    /// Measures the execution time.
    pub(crate) timer: Arc<Stopwatch>,
}

/// How buffering a response body ended.
enum Buffered {
    /// The whole body arrived.
    Complete { bytes: Bytes, trailers: HeaderMap, permit: Option<MemoryPermit> },
    /// The body is too large or too slow, so the rest must be streamed.
    Partial(BufferedPrefix),
    /// The body failed after this prefix.
    Truncated(BufferedPrefix, BodyError),
}

impl<S: InnerService> Executor<S> {
    fn route(&self) -> &Route {
        self.shared.routes.get(self.route_index)
    }

    /// Returns the response memory pool, which charges the request's scope.
    fn memory_pool(&self) -> MemoryPool {
        self.shared.budget.responses.for_scope(self.identity.scope())
    }

    pub(crate) async fn execute(self: Arc<Self>, attempt: Attempt) -> ExecutionResult<Response<ResponseBody>> {
        let _timer = self.timer.start();
        let timing = &self.route().policy.timing;
        let deadline = Instant::now() + timing.upstream_timeout;
        let mut service = self.service.lock().clone();
        if let Err(proof) = wait_ready(&mut service, timing).await {
            return ExecutionResult::NotExecuted(proof);
        }
        // The claim may have expired during the wait for readiness, and another node may now be
        // executing the operation. Check it as late as possible to avoid a second execution (protocol
        // rule E10).
        if let Err(proof) = attempt.begin().await {
            return ExecutionResult::NotExecuted(proof);
        }
        let response_future = service.call(self.request.build(attempt));
        // The block drops its variables before the next `await`, which keeps this future small.
        let (response_head, mut body) = {
            let response = match response_future.await {
                Ok(response) => response,
                Err(error) => return classify_error(&*error.into()),
            };
            let (head, body) = response.into_parts();
            let response_head = ResponseHead::new(head, self.response_context());
            if response_head.should_stream(&body) {
                return response_head.into_captured_stream(body, self.memory_pool(), deadline);
            }
            (response_head, Box::pin(body))
        };
        match self.buffer_body(&response_head, &mut body, deadline).await {
            Buffered::Complete { bytes, trailers, permit } => response_head.into_buffered(bytes, trailers, permit),
            Buffered::Partial(prefix) => response_head.into_streaming(prefix, body, deadline),
            Buffered::Truncated(prefix, error) => response_head.into_truncated(prefix, error, deadline),
        }
    }

    fn response_context(&self) -> ResponseContext {
        ResponseContext {
            id: self.identity.id(),
            target: original_uri(&self.request.head).path_and_query().cloned(),
            policy: Arc::clone(&self.route().policy),
            key_header: self.route().key_header.clone(),
        }
    }

    /// Fails open: sends the request once without a claim and streams the response (protocol rule D1).
    pub(crate) async fn execute_fail_open(self: Arc<Self>) -> FailOpenResult<Response<ResponseBody>> {
        let _timer = self.timer.start();
        let Route { key_header, policy, .. } = self.route();
        let mut service = self.service.lock().clone();
        if let Err(proof) = wait_ready(&mut service, &policy.timing).await {
            return FailOpenResult::NotExecuted(proof);
        }
        let response = match service.call(self.request.build_fail_open()).await {
            Ok(response) => response,
            Err(error) => {
                let error = error.into();
                return match NotExecuted::find(&*error) {
                    Some(proof) => FailOpenResult::NotExecuted(proof.clone()),
                    None => FailOpenResult::Ambiguous(error_chain(&*error)),
                };
            }
        };
        let (mut head, body) = response.into_parts();
        strip_hop_by_hop(&mut head.headers);
        strip_reserved(&mut head.headers, key_header);
        let body = trailers::filter_body(body, key_header.clone());
        FailOpenResult::Responded(original_response(head, ResponseBody::streaming(body)))
    }

    /// Buffers a response body until it ends, fails, or exceeds `max_response_size` or the memory budget.
    async fn buffer_body(
        &self,
        response_head: &ResponseHead,
        body: &mut (impl InnerBody + Unpin),
        deadline: Instant,
    ) -> Buffered {
        let max = response_head.context.policy.recording.max_response_size;
        let exact = body.size_hint().exact();
        let mut permit = None;
        if let Some(exact) = exact
            && !self.ensure_permit(&mut permit, exact, exact, deadline).await
        {
            return Buffered::Partial(BufferedPrefix::default());
        }
        let mut buffer = BodyBuffer::new(exact, max);
        let mut trailer_map = HeaderMap::new();
        let wait_deadline = response_head.buffer_deadline(deadline);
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
                Ok(Some(Err(error))) => return Buffered::Truncated(into_prefix(buffer, permit), error),
                // `buffer_deadline` has passed. The head already determines the outcome, so record it
                // now and stream the rest of the body.
                Err(_) => return Buffered::Partial(into_prefix(buffer, permit)),
            };
            let frame = match frame.into_trailers() {
                Ok(trailers) => Frame::trailers(trailers::filter(&trailers, &response_head.context.key_header)),
                Err(frame) => frame,
            };
            let frame_len =
                frame.data_ref().map_or(0, Bytes::len) as u64 + frame.trailers_ref().map_or(0, trailers::len);
            let len = buffer.len() + trailers::len(&trailer_map) + frame_len;
            if len > max || !self.ensure_permit(&mut permit, len, max, deadline).await {
                let mut prefix = into_prefix(buffer, permit);
                prefix.frames.push(frame);
                return Buffered::Partial(prefix);
            }
            match frame.into_data() {
                Ok(data) => buffer.push(&data),
                Err(frame) => trailer_map.extend(frame.into_trailers().into_iter().flatten()),
            }
        }
        let bytes = buffer.into_bytes();
        let permit = permit.map(|permit| self.shared.budget.responses.register(&bytes, permit));
        Buffered::Complete { bytes, trailers: trailer_map, permit }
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
        let now = Instant::now();
        let wait_deadline = now + deadline.saturating_duration_since(now) / 2;
        let pool = self.memory_pool();
        // Box this rarely needed future so that it does not enlarge the future of every execution.
        let Ok(acquired) = Box::pin(timeout_at(wait_deadline, pool.acquire(permit_bytes))).await else { return false };
        *permit = acquired;
        true
    }
}

/// Waits up to `response_timeout` for the service to be ready. The service has not been called yet,
/// so a failure proves that nothing executed.
async fn wait_ready(service: &mut impl InnerService, timing: &Timing) -> Result<(), NotExecuted> {
    match timeout(timing.response_timeout, service.ready()).await {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(error)) => {
            let error = error.into();
            let proof = NotExecuted::find(&*error).cloned();
            Err(proof.unwrap_or_else(|| NotExecuted::because(format!("the inner service is not ready: {error}"))))
        }
        Err(_) => Err(NotExecuted::because("timed out waiting for the inner service to be ready")),
    }
}

struct ResponseHead {
    /// Excludes hop-by-hop headers and oncekey's own headers.
    head: response::Parts,
    /// The outcome that the upstream declared in `Oncekey-Outcome`.
    declared: Option<ResponseClass>,
    /// The trace context of the execution, if the inner service provided one.
    trace: Option<TraceContext>,
    context: ResponseContext,
}

/// Returns whether to stream the response instead of buffering it (protocol rule R7).
pub(crate) fn should_stream(recording: &RecordingPolicy, headers: &HeaderMap, body: &impl Body) -> bool {
    let media_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let is_event_stream =
        media_type.split(';').next().is_some_and(|name| name.trim().eq_ignore_ascii_case("text/event-stream"));
    recording.stream || body.size_hint().lower() > recording.max_response_size || is_event_stream
}

/// Returns whether a response head shows that the request had no effect, even if the body is truncated
/// (protocol rule E15).
pub(crate) fn is_rejection(status: StatusCode, class: ResponseClass) -> bool {
    !status.is_success() && matches!(class, ResponseClass::Failed | ResponseClass::Released)
}

struct ResponseContext {
    id: RecordId,
    /// The path and query that the client sent.
    target: Option<PathAndQuery>,
    policy: Arc<Policy>,
    key_header: HeaderName,
}

impl ResponseHead {
    fn new(mut head: response::Parts, context: ResponseContext) -> Self {
        strip_hop_by_hop(&mut head.headers);
        let declared = context.policy.recording.declared_class(&head.headers).unwrap_or_else(|error| {
            tracing::warn!(operation = %context.id, %error, "ignoring invalid Oncekey-Outcome header");
            None
        });
        strip_reserved(&mut head.headers, &context.key_header);
        let trace = head.extensions.remove();
        Self { head, declared, trace, context }
    }

    fn declared_len(&self) -> Option<u64> {
        self.head.headers.get(CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
    }

    /// Returns whether to stream this response. An empty one is never streamed, because the client
    /// would have all of it before it was recorded.
    fn should_stream(&self, body: &impl Body) -> bool {
        let is_empty = body.is_end_stream()
            || self.declared_len() == Some(0)
            || matches!(self.head.status, StatusCode::NO_CONTENT | StatusCode::NOT_MODIFIED);
        !is_empty && should_stream(&self.context.policy.recording, &self.head.headers, body)
    }

    /// Returns whether the upstream declared a definite outcome, which a body error cannot make unknown.
    fn has_declared_outcome(&self) -> bool {
        self.declared.is_some_and(|class| class != ResponseClass::Unknown)
    }

    fn is_rejection(&self) -> bool {
        is_rejection(self.head.status, self.classify(None))
    }

    /// Returns the result of a response whose body failed after `prefix`.
    fn into_truncated(
        mut self,
        prefix: BufferedPrefix,
        error: BodyError,
        deadline: Instant,
    ) -> ExecutionResult<Response<ResponseBody>> {
        if self.has_declared_outcome() {
            // `Oncekey-Outcome` has already said what happened, so the outcome is not unknown. The client
            // gets the bytes that arrived, followed by the error.
            let rest = StreamBody::new(futures_util::stream::iter([Err::<Frame<Bytes>, _>(error)]));
            self.into_streaming(prefix, rest, deadline)
        } else if self.is_rejection() {
            // Send an empty body instead. Most clients report a truncated body as a network error, so
            // their caller would never see the status.
            self.head.headers.remove(CONTENT_TYPE);
            self.head.headers.remove(CONTENT_ENCODING);
            self.into_buffered(Bytes::new(), HeaderMap::new(), None)
        } else {
            let reason = format!("the response was truncated: {}", error_chain(&*error));
            ExecutionResult::Ambiguous(Cause::ConnectionLost, reason)
        }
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

    fn classify(&self, trailers: Option<&HeaderMap>) -> ResponseClass {
        let ResponseContext { policy, target, .. } = &self.context;
        let recording = &policy.recording;
        let path = target.as_ref().map_or("/", PathAndQuery::path);
        let status = recording.effective_status(self.head.status, &self.head.headers, path);
        self.declared.unwrap_or_else(|| {
            let classify = |status, may_retry| recording.classify(status, may_retry);
            grpc::classify(status, &self.head.headers, trailers, classify)
        })
    }

    /// Returns whether the response is a success or declares its outcome. Only such a response can
    /// replace the unknown outcome of an earlier attempt (protocol rule E14).
    fn is_conclusive(&self, trailers: Option<&HeaderMap>) -> bool {
        let by_success =
            |status: StatusCode, _| if status.is_success() { ResponseClass::Completed } else { ResponseClass::Unknown };
        self.has_declared_outcome()
            || grpc::classify(self.head.status, &self.head.headers, trailers, by_success) == ResponseClass::Completed
    }

    fn to_recorded(&self, body: RecordedBody) -> RecordedResponse {
        let recorded =
            RecordedResponse::new(self.head.status, &self.head.headers, body, &self.context.policy.recording);
        RecordedResponse { trace: self.trace, ..recorded }
    }

    fn into_buffered(
        self,
        bytes: Bytes,
        trailers: HeaderMap,
        permit: Option<MemoryPermit>,
    ) -> ExecutionResult<Response<ResponseBody>> {
        let class = self.classify(Some(&trailers));
        let conclusive = self.is_conclusive(Some(&trailers));
        let response = self
            .to_recorded(RecordedBody::Stored(bytes.clone()))
            .with_trailers(&trailers, &self.context.policy.recording);
        let body = ResponseBody::budgeted(bytes, permit);
        ExecutionResult::Responded {
            original: original_response(self.head, body.with_trailers(trailers)),
            response,
            class,
            conclusive,
        }
    }

    /// Streams the response, and records its body if it ends within `max_response_size`.
    fn into_captured_stream(
        self,
        body: impl InnerBody,
        pool: MemoryPool,
        deadline: Instant,
    ) -> ExecutionResult<Response<ResponseBody>> {
        let max = self.context.policy.recording.max_response_size;
        if body.size_hint().lower() > max {
            return self.into_streaming(BufferedPrefix::default(), body, deadline);
        }
        let class = self.classify(None);
        let conclusive = self.is_conclusive(None);
        let response = self.to_recorded(RecordedBody::NotStored);
        let head = self.head.clone();
        let limits = CaptureLimits { max, declared: self.declared_len(), pool };
        let body = trailers::filter_body(body, self.context.key_header.clone());
        let to_record = move |bytes, trailers: &HeaderMap| {
            // The record's state follows `class`, which was chosen before the trailers arrived. gRPC
            // trailers can contradict it, for example by asking for a retry of a completed operation.
            // Replaying them would make the client retry forever, so store neither body nor trailers.
            if self.classify(Some(trailers)) != class {
                return self.to_recorded(RecordedBody::NotStored);
            }
            self.to_recorded(RecordedBody::Stored(bytes)).with_trailers(trailers, &self.context.policy.recording)
        };
        let (body, capture, continuation) = stream_and_capture(body, limits, deadline, to_record);
        ExecutionResult::Streaming {
            original: original_response(head, body),
            response,
            class,
            conclusive,
            continuation: Box::pin(continuation),
            capture: Some(capture),
        }
    }

    /// Streams the response and records it without its body.
    fn into_streaming(
        self,
        prefix: BufferedPrefix,
        body: impl InnerBody,
        deadline: Instant,
    ) -> ExecutionResult<Response<ResponseBody>> {
        let class = self.classify(None);
        let conclusive = self.is_conclusive(None);
        let response = self.to_recorded(RecordedBody::NotStored);
        let (body, continuation) = stream(prefix, trailers::filter_body(body, self.context.key_header), deadline);
        ExecutionResult::Streaming {
            original: original_response(self.head, body),
            response,
            class,
            conclusive,
            continuation: Box::pin(continuation),
            capture: None,
        }
    }
}

/// A service error is ambiguous unless it proves that nothing executed.
fn classify_error<A>(error: &(dyn std::error::Error + Send + Sync + 'static)) -> ExecutionResult<A> {
    match NotExecuted::find(error) {
        Some(proof) => ExecutionResult::NotExecuted(proof.clone()),
        None => ExecutionResult::Ambiguous(Cause::ConnectionLost, error_chain(error)),
    }
}

/// Formats an error and its sources on one line.
fn error_chain(error: &(dyn std::error::Error + 'static)) -> String {
    let causes = std::iter::successors(error.source(), |cause| cause.source());
    causes.fold(error.to_string(), |text, cause| format!("{text}: {cause}"))
}
