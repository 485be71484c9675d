//! Shadow mode: forwards requests unchanged and determines the outcome they would have had.
//!
//! The request body is copied for fingerprinting as it streams, and the response is observed until it
//! ends. Neither is delayed, except briefly by forward authentication. A request that cannot be
//! evaluated, for example because the copy exceeds the memory budget, is counted as *missed*.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use http::{HeaderMap, Request, Response, StatusCode, request, response};
use http_body::{Body, Frame, SizeHint};
use oncekey_core::Identity;
use oncekey_core::fingerprint::decode_buffer_size;
use oncekey_core::policy::ResponseClass;
use oncekey_core::problem::{Code, Problem};
use oncekey_engine::{NotExecuted, PendingObservation, ShadowOutcome, ShadowRequest};
use parking_lot::Mutex;
use tower::Service;

use crate::body::budget::{MemoryPermit, SMALL_BODY_LIMIT};
use crate::body::buffer::{BodyBuffer, BufferedBody};
use crate::body::{BodyError, InnerBody, RequestBody, ResponseBody};
use crate::request::auth::AuthError;
use crate::request::key::{BodyKey, KeyExtraction, extract_key, has_body_key, read_head_key};
use crate::request::uri::original_uri;
use crate::request::{KeyedRequest, compute_fingerprint};
use crate::response::{grpc, remove_own_headers};
use crate::route::Route;
use crate::service::{LayerState, execute, pass_through};
use crate::telemetry::tap::EventBuilder;

/// The longest that forward authentication may delay a request. A slower check counts as missed.
const AUTH_TIMEOUT: Duration = Duration::from_millis(250);

/// A request extension that lets the inner service report in shadow mode that nothing executed.
///
/// Use it if the service's error is not a [`BodyError`] that contains [`NotExecuted`]. Such errors
/// otherwise count as unknown outcomes.
#[derive(Clone, Debug, Default)]
pub struct NotExecutedFlag(Arc<AtomicBool>);

impl NotExecutedFlag {
    /// Reports that the request was not executed.
    pub fn mark(&self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

#[derive(Clone)]
pub(crate) struct ShadowContext {
    pub(crate) shared: Arc<LayerState>,
    pub(crate) route_index: usize,
    pub(crate) event: Option<Arc<EventBuilder>>,
}

impl ShadowContext {
    /// Counts an outcome that needs no store lookup.
    fn count(&self, outcome: ShadowOutcome) {
        self.report(outcome);
        let Self { shared, route_index, .. } = self;
        shared.engine.count_shadow(shared.routes.get(*route_index).name(), outcome);
    }

    fn set_identity(&self, identity: &Identity) {
        if let Some(event) = &self.event {
            event.set_identity(identity);
        }
    }

    /// Reports an outcome to metrics and taps. Unlike `count`, it does not update the engine's
    /// counters.
    fn report(&self, outcome: ShadowOutcome) {
        self.shared.metrics[self.route_index].record_shadow(outcome, self.event.as_ref());
    }
}

/// Identifies a request and forwards it, whatever the result of authentication.
pub(crate) fn handle<S, R: InnerBody>(
    inner: S,
    mut head: request::Parts,
    body: impl InnerBody,
    context: ShadowContext,
) -> BoxFuture<'static, Result<Response<ResponseBody>, S::Error>>
where
    S: Service<Request<RequestBody>, Response = Response<R>> + Send + 'static,
    S::Future: Send,
{
    let route = context.shared.routes.get(context.route_index);
    let may_have_key = || has_body_key(route) || matches!(read_head_key(&head, route), Ok(Some(_)));
    let Some(auth) = context.shared.auth.as_ref().filter(|_| may_have_key()).cloned() else {
        let extraction = extract_key(&head, route, &context.shared.namespace);
        return forward(inner, Request::from_parts(head, body), extraction, context);
    };
    Box::pin(async move {
        let route = context.shared.routes.get(context.route_index);
        let extraction = match tokio::time::timeout(AUTH_TIMEOUT, auth.authorize(&mut head, route)).await {
            Ok(Ok(())) => extract_key(&head, route, &context.shared.namespace),
            Ok(Err(error)) => {
                let problem = Problem::new(match error {
                    AuthError::Denied(_) => Code::ScopeInvalid,
                    AuthError::Unavailable => Code::AuthUnavailable,
                });
                // Only keyed requests must authenticate. If the key would be in the body, keep the
                // problem until the body shows whether there is one.
                if has_body_key(route) {
                    KeyExtraction::InBody(BodyKey { scope: Err(problem) })
                } else {
                    KeyExtraction::Rejected(problem, None)
                }
            }
            Err(_) => {
                context.count(ShadowOutcome::Missed);
                return pass_through(inner, Request::from_parts(head, body)).await;
            }
        };
        forward(inner, Request::from_parts(head, body), extraction, context).await
    })
}

/// Forwards a request, and observes it if it is keyed.
fn forward<S, B: InnerBody, R: InnerBody>(
    mut inner: S,
    request: Request<B>,
    extraction: KeyExtraction,
    context: ShadowContext,
) -> BoxFuture<'static, Result<Response<ResponseBody>, S::Error>>
where
    S: Service<Request<RequestBody>, Response = Response<R>> + 'static,
    S::Future: Send,
{
    let key = match extraction {
        KeyExtraction::Keyed(identity) => {
            context.set_identity(&identity);
            ObservedKey::Known(identity)
        }
        KeyExtraction::InBody(key) => ObservedKey::InBody(key),
        KeyExtraction::NoKey => {
            context.count(ShadowOutcome::Pass);
            return pass_through(inner, request);
        }
        KeyExtraction::Rejected(problem, _) => {
            context.count(ShadowOutcome::Reject(problem.code));
            return pass_through(inner, request);
        }
    };
    let (head, body) = request.into_parts();
    let observer = RequestObserver::new(context, key, &head);
    let not_executed = NotExecutedFlag::default();
    let mut request = Request::from_parts(head, TeeBody::wrap(body, Arc::clone(&observer)));
    request.extensions_mut().insert(not_executed.clone());
    let response = inner.call(request);
    async move {
        match response.await {
            Ok(response) => {
                let (mut head, body) = response.into_parts();
                remove_own_headers(&mut head.headers);
                let body = ObservedBody::wrap(&head, body, observer);
                Ok(Response::from_parts(head, body))
            }
            Err(error) => {
                let nothing_ran = not_executed.0.load(Ordering::Relaxed) || proves_not_executed(&error);
                if nothing_ran {
                    // A service that could not connect may never have read the request body. Count the
                    // failure now, or `on_response_end` would count the request as missed.
                    observer.finish_early(ShadowOutcome::Fail);
                }
                observer.on_response_end(if nothing_ran { ResponseClass::Failed } else { ResponseClass::Unknown });
                Err(error)
            }
        }
    }
    .boxed()
}

fn proves_not_executed<E: 'static>(error: &E) -> bool {
    let error: &dyn std::any::Any = error;
    error.downcast_ref::<BodyError>().is_some_and(|error| NotExecuted::find(&**error).is_some())
        || error.is::<NotExecuted>()
}

/// Tracks a keyed request and its response as they stream through the layer.
struct RequestObserver {
    context: ShadowContext,
    key: ObservedKey,
    head: request::Parts,
    /// The maximum memory needed to decode the body, in bytes.
    decoding: u64,
    state: Mutex<State>,
}

enum ObservedKey {
    Known(Identity),
    InBody(BodyKey),
}

enum State {
    ReadingRequest,
    AwaitingResponse(PendingObservation),
    Done,
}

impl RequestObserver {
    fn new(context: ShadowContext, key: ObservedKey, request: &request::Parts) -> Arc<Self> {
        let (mut head, ()) = Request::new(()).into_parts();
        head.method = request.method.clone();
        head.uri = original_uri(request).clone();
        head.headers = request.headers.clone();
        let decoding = decode_buffer_size(&head.headers, context.shared.routes.get(context.route_index).max_request);
        Arc::new(Self { context, key, head, decoding, state: Mutex::new(State::ReadingRequest) })
    }

    fn route(&self) -> &Route {
        self.context.shared.routes.get(self.context.route_index)
    }

    /// Returns the identity of the request, or its outcome if it has none.
    fn identify(&self, body: &[u8]) -> Result<Identity, ShadowOutcome> {
        match &self.key {
            ObservedKey::Known(identity) => Ok(identity.clone()),
            ObservedKey::InBody(key) => {
                let resolved = key.resolve(&self.head, body, self.route(), &self.context.shared.namespace);
                let identity =
                    resolved.map_err(|problem| ShadowOutcome::Reject(problem.code))?.ok_or(ShadowOutcome::Pass)?;
                self.context.set_identity(&identity);
                Ok(identity)
            }
        }
    }

    /// Submits the complete request to the engine. `permit` covers the copied body.
    fn on_request_end(&self, bytes: Bytes, permit: Option<MemoryPermit>) {
        if grpc::is_grpc(&self.head.headers)
            && let Some(problem) = grpc::check_single_message(&bytes)
        {
            return self.finish_early(ShadowOutcome::Reject(problem.code));
        }
        // The copied headers stay in memory until the engine evaluates the request. Charge them too, or
        // a backlog of requests with large headers could exceed the budget.
        let header_bytes: usize = self.head.headers.iter().map(|(name, value)| name.as_str().len() + value.len()).sum();
        let Ok(decode_permit) = self.context.shared.budget.shadow.try_acquire(self.decoding + header_bytes as u64)
        else {
            return self.finish_early(ShadowOutcome::Missed);
        };
        let identity = match self.identify(&bytes) {
            Ok(identity) => identity,
            Err(outcome) => return self.finish_early(outcome),
        };
        let mut state = self.state.lock();
        if !matches!(*state, State::ReadingRequest) {
            return;
        }
        let request = self.shadow_request(identity, BufferedBody { bytes, permit }, decode_permit);
        let pending = self.context.shared.engine.observe(request);
        *state = pending.map_or(State::Done, State::AwaitingResponse);
    }

    fn shadow_request(
        &self,
        identity: Identity,
        body: BufferedBody,
        decode_permit: Option<MemoryPermit>,
    ) -> ShadowRequest {
        let route = self.route();
        let policy = &route.policy;
        let head = Box::new(self.head.clone());
        let request = Arc::new(KeyedRequest { head, body, max_decoded: route.max_request, forwarded: Vec::new() });
        let original = Arc::clone(&request);
        let recipe = route.recipe.clone();
        let budget = self.context.shared.budget.clone();
        let decoding = self.decoding;
        let origin = request.origin(route);
        let context = self.context.clone();
        ShadowRequest {
            identity,
            origin,
            policy: Arc::clone(policy),
            fingerprint: Box::pin(async move {
                let result = compute_fingerprint(&request, &recipe, decoding, decode_permit, &budget).await;
                result.map_err(|_| Code::BodyTooLarge)
            }),
            refingerprint: Arc::new(move |recipe| {
                original.fingerprint(recipe).expect("the body was already decoded within the same limit")
            }),
            on_outcome: Arc::new(move |outcome| context.report(outcome)),
        }
    }

    /// Reports the class of the response. If the request body has not fully arrived, there is no
    /// fingerprint, so the request counts as missed.
    fn on_response_end(&self, class: ResponseClass) {
        let state = std::mem::replace(&mut *self.state.lock(), State::Done);
        match state {
            State::AwaitingResponse(pending) => pending.finish(class),
            State::ReadingRequest => self.context.count(ShadowOutcome::Missed),
            State::Done => {}
        }
    }

    /// Counts `outcome` unless the request was already submitted or counted.
    fn finish_early(&self, outcome: ShadowOutcome) {
        let mut state = self.state.lock();
        if matches!(*state, State::ReadingRequest) {
            *state = State::Done;
            self.context.count(outcome);
        }
    }

    fn classify(&self, status: StatusCode, headers: &HeaderMap, trailers: Option<&HeaderMap>) -> ResponseClass {
        let recording = &self.route().policy.recording;
        let status = recording.effective_status(status, headers, original_uri(&self.head).path());
        let classify_status = |status, may_retry| recording.classify(status, may_retry);
        self.declared_outcome(headers).unwrap_or_else(|| grpc::classify(status, headers, trailers, classify_status))
    }

    /// Returns the outcome that the upstream declared in `Oncekey-Outcome`.
    fn declared_outcome(&self, headers: &HeaderMap) -> Option<ResponseClass> {
        self.route().policy.recording.declared_class(headers).ok().flatten()
    }

    /// Returns whether the response would be streamed, in which case its head alone determines the
    /// outcome.
    fn should_stream(&self, headers: &HeaderMap, body: &impl Body) -> bool {
        execute::should_stream(&self.route().policy.recording, headers, body)
    }
}

impl Drop for RequestObserver {
    fn drop(&mut self) {
        // If the client disconnected during the upload, nothing has counted the request yet. Outside
        // shadow mode, its incomplete body would have been rejected.
        self.finish_early(ShadowOutcome::Reject(Code::RequestInvalid));
    }
}

/// Copies a request body as it streams, unless it exceeds the size limit or the memory budget.
struct TeeBody<B> {
    inner: Pin<Box<B>>,
    observer: Arc<RequestObserver>,
    copy: Option<BodyCopy>,
}

struct BodyCopy {
    buffer: BodyBuffer,
    permit: Option<MemoryPermit>,
    max: u64,
    /// The length that the sender declared.
    exact: Option<u64>,
    /// The lower bound of the body's size hint. A body that ends below it was truncated.
    min: u64,
}

impl<B: InnerBody> TeeBody<B> {
    fn wrap(body: B, observer: Arc<RequestObserver>) -> RequestBody {
        if body.is_end_stream() {
            observer.on_request_end(Bytes::new(), None);
            return RequestBody::whole(Bytes::new());
        }
        let hint = body.size_hint();
        let max = observer.route().max_request;
        let copy =
            BodyCopy { buffer: BodyBuffer::new(None, max), permit: None, max, exact: hint.exact(), min: hint.lower() };
        RequestBody::streaming(Self { inner: Box::pin(body), observer, copy: Some(copy) })
    }
}

impl<B> TeeBody<B> {
    fn on_data(&mut self, chunk: &[u8]) {
        let Some(copy) = &mut self.copy else { return };
        if let Err(outcome) = copy.push(chunk, &self.observer) {
            self.copy = None;
            self.observer.finish_early(outcome);
        }
    }

    fn on_end(&mut self) {
        let Some(mut copy) = self.copy.take() else { return };
        if copy.permit.is_none()
            && let Err(outcome) = copy.reserve(copy.buffer.len(), &self.observer)
        {
            return self.observer.finish_early(outcome);
        }
        if copy.buffer.len() < copy.min {
            return self.observer.finish_early(ShadowOutcome::Reject(Code::RequestInvalid));
        }
        self.observer.on_request_end(copy.buffer.into_bytes(), copy.permit);
    }
}

impl BodyCopy {
    fn reserve(&mut self, bytes: u64, observer: &RequestObserver) -> Result<(), ShadowOutcome> {
        self.permit = observer.context.shared.budget.shadow.try_acquire(bytes).map_err(|_| ShadowOutcome::Missed)?;
        Ok(())
    }

    fn is_complete(&self) -> bool {
        self.exact == Some(self.buffer.len())
    }

    fn push(&mut self, chunk: &[u8], observer: &RequestObserver) -> Result<(), ShadowOutcome> {
        let len = self.buffer.len() + chunk.len() as u64;
        if len.max(self.min) > self.max {
            return Err(ShadowOutcome::Reject(Code::BodyTooLarge));
        }
        // Memory is reserved only once. A body of unknown length therefore reserves `max` when it
        // becomes large. If it stays small, `on_end` reserves its actual size.
        if self.permit.is_none() && (self.exact.is_some() || len > SMALL_BODY_LIMIT) {
            self.reserve(self.exact.unwrap_or(self.max), observer)?;
        }
        self.buffer.push(chunk);
        Ok(())
    }
}

impl<B> Body for TeeBody<B>
where
    B: Body<Data = Bytes>,
{
    type Data = Bytes;
    type Error = B::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, B::Error>>> {
        let frame = ready!(self.inner.as_mut().poll_frame(cx));
        match &frame {
            Some(Ok(frame)) => {
                if let Some(data) = frame.data_ref() {
                    self.on_data(data);
                }
                // An inner service that knows the length may stop polling after the last byte. Waiting
                // for `None` would then leave the request unevaluated.
                if self.inner.is_end_stream() || self.copy.as_ref().is_some_and(BodyCopy::is_complete) {
                    self.on_end();
                }
            }
            None => self.on_end(),
            Some(Err(_)) => {
                self.copy = None;
                self.observer.finish_early(ShadowOutcome::Reject(Code::RequestInvalid));
            }
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.inner.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.inner.size_hint()
    }
}

/// Notifies the observer when a response body ends.
struct ObservedBody<R> {
    inner: Pin<Box<R>>,
    /// The bytes remaining, according to the declared length.
    remaining: Option<u64>,
    pending: Option<PendingResponse>,
}

struct PendingResponse {
    observer: Arc<RequestObserver>,
    status: StatusCode,
    headers: HeaderMap,
}

impl<R: InnerBody> ObservedBody<R> {
    fn wrap(head: &response::Parts, body: R, observer: Arc<RequestObserver>) -> ResponseBody {
        let is_streamed = observer.should_stream(&head.headers, &body);
        let pending = PendingResponse { observer, status: head.status, headers: head.headers.clone() };
        if is_streamed || body.is_end_stream() {
            pending.finish(None);
            return ResponseBody::streaming(body);
        }
        let remaining = body.size_hint().exact();
        ResponseBody::streaming(Self { inner: Box::pin(body), remaining, pending: Some(pending) })
    }
}

impl PendingResponse {
    fn finish(self, trailers: Option<&HeaderMap>) {
        self.observer.on_response_end(self.observer.classify(self.status, &self.headers, trailers));
    }
}

impl<R> Body for ObservedBody<R>
where
    R: Body<Data = Bytes>,
{
    type Data = Bytes;
    type Error = R::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, R::Error>>> {
        let frame = ready!(self.inner.as_mut().poll_frame(cx));
        if let (Some(remaining), Some(Ok(frame))) = (&mut self.remaining, &frame) {
            *remaining = remaining.saturating_sub(frame.data_ref().map_or(0, Bytes::len) as u64);
        }
        let ended = match &frame {
            Some(Ok(frame)) => frame.is_trailers() || self.remaining == Some(0) || self.inner.is_end_stream(),
            None | Some(Err(_)) => true,
        };
        // Report before yielding the last frame, so that an immediate retry sees the outcome.
        if ended && let Some(pending) = self.pending.take() {
            match &frame {
                Some(Err(_)) => {
                    let declared = pending.observer.declared_outcome(&pending.headers);
                    let class = pending.observer.classify(pending.status, &pending.headers, None);
                    let is_known = declared.is_some() || execute::is_rejection(pending.status, class);
                    pending.observer.on_response_end(if is_known { class } else { ResponseClass::Unknown });
                }
                Some(Ok(frame)) => pending.finish(Some(frame.trailers_ref().unwrap_or(&HeaderMap::new()))),
                None => pending.finish(Some(&HeaderMap::new())),
            }
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.inner.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.inner.size_hint()
    }
}

impl<R> Drop for ObservedBody<R> {
    fn drop(&mut self) {
        // The client disconnected before the body ended. Outside shadow mode that would not make the
        // outcome unknown, so classify the response by its head.
        if let Some(pending) = self.pending.take() {
            pending.finish(None);
        }
    }
}
