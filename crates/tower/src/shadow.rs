//! Shadow mode: forwards requests unchanged and works out the outcome they would have had.
//!
//! The request body is copied for fingerprinting as it streams, and the response is observed until
//! it ends. Neither is delayed. If the copy exceeds the memory budget, the request is counted as
//! missed.

mod bodies;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use http::{HeaderMap, Request, Response, StatusCode, request};
use http_body::Body;
use oncekey_core::Identity;
use oncekey_core::fingerprint::decode_buffer_size;
use oncekey_core::policy::ResponseClass;
use oncekey_core::problem::Code;
use oncekey_engine::{NotExecuted, PendingObservation, ShadowOutcome, ShadowRequest};
use parking_lot::Mutex;
use tower::Service;

use crate::body::{BodyError, RequestBody, ResponseBody};
use crate::budget::MemoryPermit;
use crate::execute;
use crate::fail_open;
use crate::fingerprint;
use crate::grpc;
use crate::key::KeyExtraction;
use crate::layer::{self, Shared};
use crate::request::KeyedRequest;
use crate::request_body::BufferedBody;
use crate::route::Route;
use crate::tap::EventBuilder;
use bodies::{ObservedBody, TeeBody};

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
    pub(crate) shared: Arc<Shared>,
    pub(crate) route_index: usize,
    pub(crate) event: Option<Arc<EventBuilder>>,
}

impl ShadowContext {
    /// Counts an outcome that needs no store lookup.
    fn count(&self, outcome: ShadowOutcome) {
        self.report(outcome);
        let Self { shared, route_index, .. } = self;
        shared.engine.count_shadow(&shared.namespace, &shared.routes.get(*route_index).policy.route, outcome);
    }

    fn report(&self, outcome: ShadowOutcome) {
        self.shared.metrics[self.route_index].record_shadow(outcome, self.event.as_ref());
    }
}

/// Forwards a request, and observes it if it is keyed.
pub(crate) fn forward<S, B, R>(
    mut inner: S,
    request: Request<B>,
    extraction: KeyExtraction,
    context: ShadowContext,
) -> BoxFuture<'static, Result<Response<ResponseBody>, S::Error>>
where
    S: Service<Request<RequestBody>, Response = Response<R>> + 'static,
    S::Future: Send,
    B: Body<Data = Bytes> + Send + 'static,
    B::Error: Into<BodyError>,
    R: Body<Data = Bytes> + Send + 'static,
    R::Error: Into<BodyError>,
{
    let identity = match extraction {
        KeyExtraction::Keyed { identity, .. } => identity,
        KeyExtraction::NoKey => {
            context.count(ShadowOutcome::Pass);
            return layer::pass_through(inner, request);
        }
        KeyExtraction::Rejected(problem, _) => {
            context.count(ShadowOutcome::Reject(problem.code));
            return layer::pass_through(inner, request);
        }
    };
    let observer = RequestObserver::new(context, identity, &request);
    let not_executed = NotExecutedFlag::default();
    let mut request = request.map(|body| TeeBody::wrap(body, Arc::clone(&observer)));
    request.extensions_mut().insert(not_executed.clone());
    let response = inner.call(request);
    async move {
        match response.await {
            Ok(response) => {
                let (mut head, body) = response.into_parts();
                fail_open::remove_marker(&mut head.headers);
                let body = ObservedBody::wrap(&head, body, observer);
                Ok(Response::from_parts(head, body))
            }
            Err(error) => {
                let nothing_ran = not_executed.0.load(Ordering::Relaxed) || proves_not_executed(&error);
                if nothing_ran {
                    // The service may never have polled the body.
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
pub(crate) struct RequestObserver {
    context: ShadowContext,
    identity: Identity,
    head: request::Parts,
    /// The maximum memory needed to decode the body, in bytes.
    decoding: u64,
    state: Mutex<State>,
}

enum State {
    ReadingRequest,
    AwaitingResponse(PendingObservation<Response<ResponseBody>>),
    Done,
}

impl RequestObserver {
    fn new<B>(context: ShadowContext, identity: Identity, request: &Request<B>) -> Arc<Self> {
        let (mut head, ()) = Request::new(()).into_parts();
        head.method = request.method().clone();
        head.uri = request.uri().clone();
        head.headers = request.headers().clone();
        let decoding =
            decode_buffer_size(&head.headers, context.shared.routes.get(context.route_index).rules.max_request);
        if let Some(event) = &context.event {
            event.set_identity(&identity);
        }
        Arc::new(Self { context, identity, head, decoding, state: Mutex::new(State::ReadingRequest) })
    }

    fn route(&self) -> &Route {
        self.context.shared.routes.get(self.context.route_index)
    }

    /// Submits the complete request to the engine. `permit` covers the copied body.
    fn on_request_end(&self, bytes: Bytes, permit: Option<MemoryPermit>) {
        if grpc::is_grpc(&self.head.headers)
            && let Some(problem) = grpc::check_single_message(&bytes)
        {
            return self.finish_early(ShadowOutcome::Reject(problem.code));
        }
        // The headers also stay in memory until the request is evaluated.
        let header_bytes: usize = self.head.headers.iter().map(|(name, value)| name.as_str().len() + value.len()).sum();
        let Ok(decode_permit) = self.context.shared.budget.shadow().try_acquire(self.decoding + header_bytes as u64)
        else {
            return self.finish_early(ShadowOutcome::Missed);
        };
        let mut state = self.state.lock();
        if !matches!(*state, State::ReadingRequest) {
            return;
        }
        let pending =
            self.context.shared.engine.observe(self.shadow_request(BufferedBody { bytes, permit }, decode_permit));
        *state = pending.map_or(State::Done, State::AwaitingResponse);
    }

    fn shadow_request(&self, body: BufferedBody, decode_permit: Option<MemoryPermit>) -> ShadowRequest {
        let Route { rules, policy, .. } = self.route();
        let head = self.head.clone();
        let request = Arc::new(KeyedRequest { head, body, max_decoded: rules.max_request, forwarded: Vec::new() });
        let original = Arc::clone(&request);
        let (recipe, budget, decoding) = (rules.recipe.clone(), self.context.shared.budget.clone(), self.decoding);
        let origin = request.origin(&policy.route);
        let context = self.context.clone();
        ShadowRequest {
            identity: self.identity.clone(),
            origin,
            policy: Arc::clone(policy),
            fingerprint: Box::pin(async move {
                let result = fingerprint::compute(&request, &recipe, (decoding, decode_permit), &budget).await;
                result.map_err(|_| Code::BodyTooLarge)
            }),
            refingerprint: Arc::new(move |recipe| {
                original.fingerprint(recipe).expect("the body was already decoded within the same limit")
            }),
            on_outcome: Arc::new(move |outcome| context.report(outcome)),
        }
    }

    /// A response that ends before its request is complete counts as missed, because it predicts
    /// nothing about a retry.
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
        let classify_status = |status, may_retry| recording.classify(status, may_retry);
        self.declared_outcome(headers).unwrap_or_else(|| grpc::classify(status, headers, trailers, classify_status))
    }

    /// Returns the outcome that the upstream declared in `Oncekey-Outcome`.
    fn declared_outcome(&self, headers: &HeaderMap) -> Option<ResponseClass> {
        self.route().policy.recording.declared_class(headers).ok().flatten()
    }

    /// A streamed response would be recorded as soon as its head arrives.
    fn should_stream(&self, headers: &HeaderMap, body: &impl Body) -> bool {
        execute::should_stream(&self.route().policy.recording, headers, body)
    }
}

impl Drop for RequestObserver {
    fn drop(&mut self) {
        // Covers a client that disconnects during the upload.
        self.finish_early(ShadowOutcome::Reject(Code::RequestInvalid));
    }
}
