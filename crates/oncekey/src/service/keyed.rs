//! Handles a keyed request: buffers and fingerprints it, runs it through the engine, and builds the response.
//!
//! Every keyed request allocates a future for these steps, so its size matters. To keep it small, the
//! request head is boxed, and steps that never wait are synchronous functions.

use std::sync::Arc;
use std::time::Duration;

use crate::engine::{
    Call, CallOutcome, ExecutionMode, FailOpenHandler, FailOpenResult, Handler, ScopeId, SharedOutcome, Stopwatch,
};
use http::{Request, Response, request};
use oncekey_core::fingerprint::decode_buffer_size;
use oncekey_core::policy::ResponseClass;
use oncekey_core::problem::{Code, Problem};
use oncekey_core::response::RecordedBody;
use oncekey_core::{Fingerprint, Identity, Key, RecordId, RecordedResponse, Scope};
use oncekey_store::ReservedOperation;
use parking_lot::Mutex;
use tokio::time::Instant;
use tower::ServiceExt;

use crate::body::budget::MemoryPermit;
use crate::body::buffer::{self, BodyLimits, BufferedBody};
use crate::body::{InnerBody, RequestBody, ResponseBody, trailers};
use crate::request::auth::{AuthError, denied_response};
use crate::request::key::{extract_scope, read_body_key};
use crate::request::queue::{decode_request, encode_request, preference};
use crate::request::uri::{find_route, outer_uri};
use crate::request::{INLINE_LIMIT, KeyedRequest, compute_fingerprint, forwarded_key_headers, parse_in_background};
use crate::response::{
    RESPOND_ASYNC, SentKey, accepted_response, add_fail_open_marker, add_identity_headers, fail_open_unknown, grpc,
    problem_response, replay_response, without_body,
};
use crate::route::{AsyncMode, Route};
use crate::service::execute::Executor;
use crate::service::{InnerService, LayerState, pass_through};
use crate::telemetry::metrics::{OutcomeLabel, RouteMetrics};
use crate::telemetry::spans::{ReplaySpan, RequestSpan};

pub(crate) struct RequestContext {
    pub(crate) shared: Arc<LayerState>,
    pub(crate) route_index: usize,
    pub(crate) is_grpc: bool,
    pub(crate) span: RequestSpan,
}

/// A complete request and the memory that is reserved for decompressing its body.
struct BufferedRequest {
    head: Box<request::Parts>,
    body: BufferedBody,
    decode_bytes: u64,
    decode_permit: Option<MemoryPermit>,
}

/// The details of a request that are needed for its response, after the engine has consumed the rest.
struct ResponseInputs<'a> {
    identity: Identity,
    fingerprint_digest: [u8; 32],
    /// The path that the client sent.
    path: Arc<str>,
    /// Whether an outer router has changed the path. See [`outer_uri`].
    is_nested: bool,
    prefers_async: bool,
    sent_key: &'a SentKey,
}

/// Counts a request exactly once, even if the client disconnects and the future is dropped.
struct MetricsGuard<'a> {
    metrics: &'a RouteMetrics,
    span: &'a RequestSpan,
    outcome: OutcomeLabel,
}

impl Drop for MetricsGuard<'_> {
    fn drop(&mut self) {
        self.metrics.record_request(self.outcome, self.span);
    }
}

impl RequestContext {
    fn route(&self) -> &Route {
        self.shared.routes.get(self.route_index)
    }

    fn metrics(&self) -> &RouteMetrics {
        &self.shared.metrics[self.route_index]
    }

    /// Handles a request whose key was found in its head. Errors are returned as problem responses.
    pub(crate) async fn handle<S: InnerService>(
        self,
        inner: S,
        mut head: Box<request::Parts>,
        body: impl InnerBody,
        key: Key,
        sent_key: SentKey,
    ) -> Result<Response<ResponseBody>, S::Error> {
        let mut metrics_guard = self.metrics_guard();
        let identity = match self.identify(&mut head, key, &sent_key).await {
            Ok(identity) => identity,
            Err(rejection) => return Ok(*rejection),
        };
        let request = match self.buffer(head, body, identity.scope().into()).await {
            Ok(request) => request,
            Err(problem) => return Ok(self.problem(&problem, Some(&sent_key))),
        };
        Ok(self.run(inner, request, identity, &sent_key, &mut metrics_guard).await)
    }

    /// Handles a request that must be buffered to find out whether it has a key.
    pub(crate) async fn handle_body_key<S: InnerService>(
        self,
        mut inner: S,
        head: Box<request::Parts>,
        body: impl InnerBody,
    ) -> Result<Response<ResponseBody>, S::Error> {
        let mut metrics_guard = self.metrics_guard();
        // Buffered memory is charged to a scope, but this request may have none yet: it may turn out to
        // have no key, and forward authentication has not run. Such requests share the default
        // `ScopeId`.
        let scope = self.route().scope.extract(&head).as_ref().map(ScopeId::from).unwrap_or_default();
        let request = match self.buffer(head, body, scope).await {
            Ok(request) => request,
            Err(problem) => return Ok(self.problem(&problem, None)),
        };
        // Parsing a large body here would block the other tasks on this runtime thread.
        let is_small = request.decode_bytes.max(request.body.bytes.len() as u64) <= INLINE_LIMIT;
        let (shared, route_index) = (Arc::clone(&self.shared), self.route_index);
        let read_key = move || {
            let route = shared.routes.get(route_index);
            (read_body_key(&request.head, &request.body.bytes, route), request)
        };
        let (key_result, mut request) =
            if is_small { read_key() } else { parse_in_background(&self.shared.budget, read_key).await };
        match key_result {
            Ok(Some((key, sent_key))) => match self.identify(&mut request.head, key, &sent_key).await {
                Ok(identity) => Ok(self.run(inner, request, identity, &sent_key, &mut metrics_guard).await),
                Err(rejection) => Ok(*rejection),
            },
            Ok(None) => {
                metrics_guard.outcome = OutcomeLabel::NoKey;
                drop(request.decode_permit);
                let body = RequestBody::budgeted(request.body.bytes, request.body.permit);
                inner.ready().await?;
                pass_through(inner, Request::from_parts(*request.head, body)).await
            }
            Err(problem) => Ok(self.problem(&problem, None)),
        }
    }

    /// Authenticates the sender of a keyed request and determines its scope.
    async fn identify(
        &self,
        head: &mut request::Parts,
        key: Key,
        sent_key: &SentKey,
    ) -> Result<Identity, Box<Response<ResponseBody>>> {
        if let Some(auth) = &self.shared.auth {
            // Unboxed, this future would enlarge the future of every request, even without
            // authentication.
            Box::pin(auth.authorize(head, self.route())).await.map_err(|error| self.auth_response(error, sent_key))?;
        }
        let scope = extract_scope(head, self.route()).map_err(|problem| self.problem(&problem, Some(sent_key)))?;
        Ok(Identity::new(self.shared.namespace.clone(), scope, key))
    }

    fn auth_response(&self, error: AuthError, sent_key: &SentKey) -> Response<ResponseBody> {
        let AuthError::Denied(denial) = error else {
            return self.problem(&Problem::new(Code::AuthUnavailable), Some(sent_key));
        };
        let mut response = denied_response(*denial, self.route());
        sent_key.echo(response.headers_mut());
        response
    }

    fn metrics_guard(&self) -> MetricsGuard<'_> {
        MetricsGuard { metrics: self.metrics(), span: &self.span, outcome: OutcomeLabel::Rejected }
    }

    async fn buffer(
        &self,
        head: Box<request::Parts>,
        body: impl InnerBody,
        scope: ScopeId,
    ) -> Result<BufferedRequest, Problem> {
        let route = self.route();
        let read_timeout = route.policy.timing.response_timeout;
        let max = route.max_request_size;
        let limits = BodyLimits { max, decoding: decode_buffer_size(&head.headers, max) };
        let new_permit = || self.shared.budget.requests.for_scope(scope).empty_permit();
        let (body, decode_permit) = buffer::read(body, limits, new_permit, read_timeout).await?;
        Ok(BufferedRequest { head, body, decode_bytes: limits.decoding, decode_permit })
    }

    async fn run(
        &self,
        inner: impl InnerService,
        request: BufferedRequest,
        identity: Identity,
        sent_key: &SentKey,
        metrics_guard: &mut MetricsGuard<'_>,
    ) -> Response<ResponseBody> {
        let BufferedRequest { head, body, decode_bytes, decode_permit } = request;
        let route = self.route();
        let max = route.max_request_size;
        if self.is_grpc
            && let Some(problem) = grpc::check_single_message(&body.bytes)
        {
            return self.problem(&problem, Some(sent_key));
        }
        let started = Instant::now();
        let forwarded = forwarded_key_headers(&route.forward_key_as, &identity);
        // While the guard is alive, concurrent duplicates can share this body instead of keeping a copy.
        let (request, _sharing_guard) =
            self.shared.bodies.share(identity.id(), KeyedRequest { head, body, max_decoded: max, forwarded });
        let Ok(fingerprint) =
            compute_fingerprint(&request, &route.recipe, decode_bytes, decode_permit, &self.shared.budget).await
        else {
            return self.problem(&Problem::decoded_too_large(max), Some(sent_key));
        };
        self.span.record_operation(identity.id());
        let announce_trailers = trailers::needs_announcement(&request.head);
        if let Some(replay) = self.shared.engine.cached_replay(identity.id(), &fingerprint) {
            let (outcome, response) = self.build_response(replay.into(), sent_key, identity.id(), identity.scope());
            metrics_guard.outcome = outcome;
            self.metrics().record_overhead(started.elapsed(), Duration::ZERO, Duration::ZERO);
            return Self::finish_response(response, announce_trailers);
        }
        // If the client disconnects while the engine runs, the request is counted with this label.
        metrics_guard.outcome = OutcomeLabel::InProgress;
        let (wait_timer, execution_timer) = self.metrics().stopwatches();
        // The block drops its variables before the next `await`, which keeps this future small.
        let (inputs, engine_future) = {
            let is_nested = outer_uri(&request.head).is_some();
            let prefers_async = self.can_enqueue() && preference(&request.head.headers, RESPOND_ASYNC).is_some();
            let mode = self.execution_mode(&request, prefers_async);
            let fingerprint_digest = *fingerprint.digest();
            let timers = (Arc::clone(&wait_timer), Arc::clone(&execution_timer));
            let call = self.build_call(inner, request, identity.clone(), fingerprint, timers);
            let path = Arc::clone(&call.origin.path);
            let inputs = ResponseInputs { identity, fingerprint_digest, path, is_nested, prefers_async, sent_key };
            (inputs, self.shared.engine.run(Call { mode, ..call }))
        };
        let (outcome, response) = self.respond(engine_future.await, &inputs);
        metrics_guard.outcome = outcome;
        self.metrics().record_overhead(started.elapsed(), execution_timer.elapsed(), wait_timer.elapsed());
        Self::finish_response(response, announce_trailers)
    }

    /// Names the trailers for a client that needs that.
    fn finish_response(mut response: Response<ResponseBody>, announce_trailers: bool) -> Response<ResponseBody> {
        if announce_trailers {
            trailers::announce(&mut response);
        }
        response
    }

    /// Builds the response to a call that the engine has run.
    fn respond(
        &self,
        mut result: CallOutcome<Response<ResponseBody>>,
        inputs: &ResponseInputs<'_>,
    ) -> (OutcomeLabel, Response<ResponseBody>) {
        let ResponseInputs { identity, path, sent_key, .. } = inputs;
        let (route, id) = (self.route(), identity.id());
        // A redirect from `/orders` to `/orders/` frees the key, and the record is then created for
        // the second path. A retry starts at the first path and would be a mismatch, so repeat the
        // redirect.
        let request_id = (id, inputs.fingerprint_digest);
        match &result {
            CallOutcome::Executed { original, class: ResponseClass::Released } => {
                self.shared.redirects.remember(request_id, path, original, &route.policy.recording);
            }
            CallOutcome::Shared(SharedOutcome::KeyReused) => {
                if let Some(response) = self.shared.redirects.get(request_id) {
                    result = CallOutcome::Shared(SharedOutcome::Replayed { response, waited: false, retryable: false });
                }
            }
            _ => {}
        }
        let (outcome, response) = match result {
            CallOutcome::Shared(SharedOutcome::Accepted { newly_queued }) => {
                let location = self.shared.status_url(inputs.is_nested.then_some(path), id);
                let mut response = accepted_response(route, &location, id, inputs.prefers_async);
                add_identity_headers(response.headers_mut(), sent_key, id);
                let outcome = if newly_queued { OutcomeLabel::Accepted } else { OutcomeLabel::InProgress };
                (outcome, response)
            }
            result => self.build_response(result, sent_key, id, identity.scope()),
        };
        if outcome == OutcomeLabel::Mismatch {
            self.shared.observers.mismatches.record(identity.scope());
        }
        (outcome, response)
    }

    /// gRPC has no equivalent of 202, so its calls are never queued.
    fn can_enqueue(&self) -> bool {
        self.route().is_async() && !self.is_grpc
    }

    fn execution_mode(&self, request: &KeyedRequest, prefers_async: bool) -> ExecutionMode {
        let enqueue = self.can_enqueue() && (prefers_async || self.route().async_mode == AsyncMode::Always);
        if !enqueue {
            return ExecutionMode::Immediate;
        }
        let mut head = request::Parts::clone(&request.head);
        (self.shared.before_enqueue)(&mut head);
        ExecutionMode::Enqueue(encode_request(&head, &request.body.bytes))
    }

    fn build_call(
        &self,
        inner: impl InnerService,
        request: Arc<KeyedRequest>,
        identity: Identity,
        fingerprint: Fingerprint,
        (wait_timer, execution_timer): (Arc<Stopwatch>, Arc<Stopwatch>),
    ) -> Call<Response<ResponseBody>> {
        let Route { policy, .. } = self.route();
        let origin = request.origin(self.route());
        let original = Arc::clone(&request);
        let executor = Arc::new(Executor {
            service: Mutex::new(inner),
            shared: Arc::clone(&self.shared),
            route_index: self.route_index,
            identity: identity.clone(),
            request,
            timer: execution_timer,
        });
        let fail_open = policy.fail_open.then(|| -> FailOpenHandler<_> {
            let executor = Arc::clone(&executor);
            Arc::new(move || Box::pin(Arc::clone(&executor).execute_fail_open()))
        });
        let handler: Handler<_> = Arc::new(move |attempt| Box::pin(Arc::clone(&executor).execute(attempt)));
        Call {
            identity,
            fingerprint,
            refingerprint: Arc::new(move |recipe| {
                original.fingerprint(recipe).expect("the body was already decoded within the same limit")
            }),
            origin,
            policy: Arc::clone(policy),
            handler,
            fail_open,
            mode: ExecutionMode::Immediate,
            wait_timer,
        }
    }

    /// Converts the engine's outcome to a response. The operation ID is included even after a store
    /// error, because it is derived from the key and a record may exist.
    fn build_response(
        &self,
        result: CallOutcome<Response<ResponseBody>>,
        sent_key: &SentKey,
        id: RecordId,
        scope: &Scope,
    ) -> (OutcomeLabel, Response<ResponseBody>) {
        let (outcome, problem) = match result {
            CallOutcome::Executed { mut original, class } => {
                add_identity_headers(original.headers_mut(), sent_key, id);
                return (outcome_label(class), original);
            }
            CallOutcome::Shared(SharedOutcome::Replayed { response: recorded, waited, retryable }) => {
                let outcome = if waited { OutcomeLabel::Waited } else { OutcomeLabel::Replayed };
                let replay = ReplaySpan::new(id, &self.route().policy.route, recorded.trace);
                let (outcome, mut response) = match self.replay(&recorded, retryable, sent_key, id, scope) {
                    Ok(response) => (outcome, response),
                    Err(problem) => {
                        let outcome = match problem.code {
                            Code::Overloaded => OutcomeLabel::Rejected,
                            Code::InProgress => OutcomeLabel::InProgress,
                            _ => outcome,
                        };
                        (outcome, self.problem(&problem.with_operation_id(id), Some(sent_key)))
                    }
                };
                replay.attach(&mut response);
                return (outcome, response);
            }
            CallOutcome::FailOpen(result) => {
                return (OutcomeLabel::FailOpen, self.fail_open_response(result, sent_key));
            }
            CallOutcome::Shared(SharedOutcome::InProgress | SharedOutcome::Accepted { .. }) => {
                (OutcomeLabel::InProgress, Problem::new(Code::InProgress))
            }
            CallOutcome::Shared(SharedOutcome::KeyReused) => (OutcomeLabel::Mismatch, Problem::new(Code::KeyReused)),
            CallOutcome::Shared(SharedOutcome::Unknown { recoverable: true }) => {
                (OutcomeLabel::Unknown, Problem::recoverable_unknown())
            }
            CallOutcome::Shared(SharedOutcome::Unknown { recoverable: false }) => {
                (OutcomeLabel::Unknown, Problem::new(Code::OutcomeUnknown))
            }
            CallOutcome::Shared(SharedOutcome::NotExecuted) => {
                (OutcomeLabel::Failed, Problem::new(Code::UpstreamUnreachable))
            }
            CallOutcome::Shared(SharedOutcome::Overloaded) => (OutcomeLabel::Rejected, Problem::new(Code::Overloaded)),
            CallOutcome::Shared(SharedOutcome::NotCommitted) => {
                (OutcomeLabel::Failed, Problem::new(Code::NotCommitted))
            }
            CallOutcome::Shared(SharedOutcome::StoreUnavailable) if self.route().policy.transactional => {
                let detail = "The result of this request could not be confirmed; retry shortly with the same key.";
                (OutcomeLabel::StoreError, Problem::with_detail(Code::StoreUnavailable, detail))
            }
            CallOutcome::Shared(SharedOutcome::StoreUnavailable) => {
                (OutcomeLabel::StoreError, Problem::new(Code::StoreUnavailable))
            }
            CallOutcome::Shared(SharedOutcome::Unreadable) => {
                (OutcomeLabel::StoreError, Problem::new(Code::RecordUnreadable))
            }
        };
        (outcome, self.problem(&problem.with_operation_id(id), Some(sent_key)))
    }

    fn replay(
        &self,
        recorded: &RecordedResponse,
        retryable: bool,
        sent_key: &SentKey,
        id: RecordId,
        scope: &Scope,
    ) -> Result<Response<ResponseBody>, Problem> {
        let pool = &self.shared.budget.responses;
        // Webhook replays have no body. A response that is still encrypted skips this branch, so that
        // it is reported as unreadable instead of acknowledging the webhook.
        if self.route().is_webhook() && !matches!(recorded.body, RecordedBody::Encrypted(_)) {
            return replay_response(&without_body(recorded), pool, scope, Some(sent_key), id);
        }
        // This request waited for an attempt that failed, and that attempt's body was not stored.
        // `response-not-stored` would tell the client to give up, although a retry can execute again.
        if recorded.body == RecordedBody::NotStored && retryable {
            return Err(Problem::new(Code::InProgress));
        }
        replay_response(recorded, pool, scope, Some(sent_key), id)
    }

    fn fail_open_response(
        &self,
        result: FailOpenResult<Response<ResponseBody>>,
        sent_key: &SentKey,
    ) -> Response<ResponseBody> {
        let mut response = match result {
            FailOpenResult::Responded(response) => response,
            FailOpenResult::NotExecuted(_) => self.problem(&Problem::new(Code::UpstreamUnreachable), None),
            FailOpenResult::Ambiguous(_) => self.problem(&fail_open_unknown(), None),
        };
        add_fail_open_marker(response.headers_mut(), sent_key);
        response
    }

    /// Rejects a request whose key is missing or invalid.
    pub(crate) fn reject(&self, problem: &Problem) -> Response<ResponseBody> {
        let response = self.problem(problem, None);
        self.metrics().record_request(OutcomeLabel::Rejected, &self.span);
        response
    }

    fn problem(&self, problem: &Problem, sent_key: Option<&SentKey>) -> Response<ResponseBody> {
        self.metrics().record_problem(problem.code);
        let Route { response_options, policy, .. } = self.route();
        let retry_after = policy.timing.retry_after;
        let mut response = if self.is_grpc {
            grpc::problem_response(problem, response_options, retry_after)
        } else {
            problem_response(problem, response_options, Some(retry_after))
        };
        if let Some(sent_key) = sent_key {
            sent_key.echo(response.headers_mut());
        }
        self.span.record_problem(problem.code);
        response
    }
}

const fn outcome_label(class: ResponseClass) -> OutcomeLabel {
    match class {
        ResponseClass::Completed => OutcomeLabel::Executed,
        ResponseClass::Failed | ResponseClass::Released => OutcomeLabel::Failed,
        ResponseClass::Unknown => OutcomeLabel::Unknown,
    }
}

/// Rebuilds the engine call for a queued request.
pub(crate) fn resume(
    shared: &Arc<LayerState>,
    inner: impl InnerService,
    reserved: &ReservedOperation,
) -> Result<Call<Response<ResponseBody>>, String> {
    let record = &reserved.snapshot.record;
    let (head, body) = decode_request(&reserved.request).ok_or("the queued request has an unsupported format")?;
    // Under a nested router, the route may have matched a path built from the router's prefix. The
    // queue does not store that prefix, so matching again could miss the route. For such a request,
    // first look for the route that is named in the record.
    let route_index = outer_uri(&head)
        .and_then(|_| shared.routes.find_by_name(&head.method, &record.origin.route))
        .or_else(|| find_route(&shared.routes, &head))
        .ok_or("the queued request no longer matches a route")?;
    let route = shared.routes.get(route_index);
    let forwarded = forwarded_key_headers(&route.forward_key_as, &record.identity);
    let body = BufferedBody { bytes: body, permit: None };
    let request = Arc::new(KeyedRequest { head: Box::new(head), body, max_decoded: route.max_request_size, forwarded });
    let context = RequestContext { shared: Arc::clone(shared), route_index, is_grpc: false, span: RequestSpan::none() };
    let timers = context.metrics().stopwatches();
    Ok(context.build_call(inner, request, record.identity.clone(), record.fingerprint.clone(), timers))
}
