//! Shadow mode: forwards requests unchanged and counts the repeats that this node sees.
//!
//! It never uses the store. The request body is copied for fingerprinting as it streams, and nothing is
//! delayed, except briefly by forward authentication. A request that cannot be evaluated, for example
//! because the copy exceeds the memory budget, is counted as *missed*.

mod history;

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::{Request, Response, request};
use http_body::{Body, Frame, SizeHint};
use oncekey_core::fingerprint::decode_buffer_size;
use oncekey_core::problem::{Code, Problem};
use oncekey_core::{Fingerprint, Identity, RecordId};
use tower::Service;

pub(crate) use self::history::History;
use crate::body::budget::{MemoryPermit, SMALL_BODY_LIMIT};
use crate::body::buffer::{BodyBuffer, BufferedBody};
use crate::body::{InnerBody, RequestBody, ResponseBody};
use crate::request::auth::AuthError;
use crate::request::key::{BodyKey, KeyExtraction, extract_key, has_body_key, read_head_key};
use crate::request::uri::original_uri;
use crate::request::{KeyedRequest, compute_fingerprint};
use crate::response::grpc;
use crate::route::Route;
use crate::service::{LayerState, pass_through};
use crate::telemetry::metrics::ShadowOutcome;

/// The longest that forward authentication may delay a request. A slower check counts as missed.
const AUTH_TIMEOUT: Duration = Duration::from_millis(250);

#[derive(Clone)]
pub(crate) struct ShadowContext {
    pub(crate) shared: Arc<LayerState>,
    pub(crate) route_index: usize,
}

impl ShadowContext {
    fn route(&self) -> &Route {
        self.shared.routes.get(self.route_index)
    }

    fn count(&self, outcome: ShadowOutcome) {
        self.shared.metrics[self.route_index].record_shadow(outcome);
    }

    fn reject(&self, code: Code) {
        tracing::info!(route = self.route().name(), problem = code.as_str(), "shadow mode: would reject a request");
        self.count(ShadowOutcome::Rejected);
    }

    fn skip(&self, skipped: &Skipped) {
        match skipped {
            Skipped::NoKey => self.count(ShadowOutcome::NoKey),
            Skipped::Rejected(code) => self.reject(*code),
            Skipped::Missed => self.count(ShadowOutcome::Missed),
        }
    }

    fn reserve(&self, bytes: u64) -> Result<Option<MemoryPermit>, Skipped> {
        self.shared.budget.shadow.try_acquire(bytes).map_err(|_| Skipped::Missed)
    }

    /// Remembers a keyed request, and logs it if its key was seen before.
    fn observe(&self, id: RecordId, fingerprint: Fingerprint) {
        let route = self.route();
        let outcome = self.shared.shadow_history.observe(id, fingerprint, route.policy.timing.ttl);
        if outcome != ShadowOutcome::First {
            tracing::info!(operation = %id, route = route.name(), outcome = outcome.label(), "shadow mode: repeated key");
        }
        self.count(outcome);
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
    let route = context.route();
    let may_have_key = || has_body_key(route) || matches!(read_head_key(&head, route), Ok(Some(_)));
    let Some(auth) = context.shared.auth.as_ref().filter(|_| may_have_key()).cloned() else {
        let extraction = extract_key(&head, route, &context.shared.namespace);
        return forward(inner, Request::from_parts(head, body), extraction, context);
    };
    Box::pin(async move {
        let route = context.route();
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
    inner: S,
    request: Request<B>,
    extraction: KeyExtraction,
    context: ShadowContext,
) -> BoxFuture<'static, Result<Response<ResponseBody>, S::Error>>
where
    S: Service<Request<RequestBody>, Response = Response<R>> + 'static,
    S::Future: Send,
{
    let key = match extraction {
        KeyExtraction::Keyed(identity) => ObservedKey::Known(identity),
        KeyExtraction::InBody(key) => ObservedKey::InBody(key),
        KeyExtraction::NoKey => {
            context.count(ShadowOutcome::NoKey);
            return pass_through(inner, request);
        }
        KeyExtraction::Rejected(problem, _) => {
            context.reject(problem.code);
            return pass_through(inner, request);
        }
    };
    let (head, body) = request.into_parts();
    let copy = RequestCopy::new(context, key, &head, &body.size_hint());
    let mut body = TeeBody { inner: Box::pin(body), copy: Some(copy) };
    if body.is_end_stream() {
        body.on_end();
    }
    pass_through(inner, Request::from_parts(head, body))
}

enum ObservedKey {
    Known(Identity),
    InBody(BodyKey),
}

/// Why a keyed request was not compared with earlier ones.
enum Skipped {
    NoKey,
    Rejected(Code),
    Missed,
}

/// The part of a keyed request that has arrived so far.
struct RequestCopy {
    context: ShadowContext,
    key: ObservedKey,
    head: request::Parts,
    buffer: BodyBuffer,
    permit: Option<MemoryPermit>,
    /// The length that the sender declared.
    exact: Option<u64>,
    /// The lower bound of the body's size hint. A body that ends below it was truncated.
    min: u64,
}

impl RequestCopy {
    fn new(context: ShadowContext, key: ObservedKey, request: &request::Parts, size: &SizeHint) -> Self {
        let (mut head, ()) = Request::new(()).into_parts();
        head.method = request.method.clone();
        head.uri = original_uri(request).clone();
        head.headers = request.headers.clone();
        let buffer = BodyBuffer::new(None, context.route().max_request_size);
        Self { context, key, head, buffer, permit: None, exact: size.exact(), min: size.lower() }
    }

    fn is_complete(&self) -> bool {
        self.exact == Some(self.buffer.len())
    }

    fn push(&mut self, chunk: &[u8]) -> Result<(), Skipped> {
        let max = self.context.route().max_request_size;
        let len = self.buffer.len() + chunk.len() as u64;
        if len.max(self.min) > max {
            return Err(Skipped::Rejected(Code::BodyTooLarge));
        }
        // Memory is reserved only once. A body of unknown length therefore reserves `max` when it
        // becomes large. If it stays small, `evaluate` reserves its actual size.
        if self.permit.is_none() && (self.exact.is_some() || len > SMALL_BODY_LIMIT) {
            self.permit = self.context.reserve(self.exact.unwrap_or(max))?;
        }
        self.buffer.push(chunk);
        Ok(())
    }

    /// Counts the complete request.
    async fn finish(self) {
        let context = self.context.clone();
        match self.evaluate().await {
            Ok((id, fingerprint)) => context.observe(id, fingerprint),
            Err(skipped) => context.skip(&skipped),
        }
    }

    async fn evaluate(self) -> Result<(RecordId, Fingerprint), Skipped> {
        let Self { context, key, head, buffer, permit, min, .. } = self;
        let route = context.route();
        if buffer.len() < min {
            return Err(Skipped::Rejected(Code::RequestInvalid));
        }
        let permit = if permit.is_some() { permit } else { context.reserve(buffer.len())? };
        let bytes = buffer.into_bytes();
        if grpc::is_grpc(&head.headers)
            && let Some(problem) = grpc::check_single_message(&bytes)
        {
            return Err(Skipped::Rejected(problem.code));
        }
        // A large request may wait for its turn to be fingerprinted. Charge its headers too, or a
        // backlog of requests with large headers could exceed the budget.
        let header_bytes: usize = head.headers.iter().map(|(name, value)| name.as_str().len() + value.len()).sum();
        let decode_bytes = decode_buffer_size(&head.headers, route.max_request_size);
        let decode_permit = context.reserve(decode_bytes + header_bytes as u64)?;
        let identity = match key {
            ObservedKey::Known(identity) => identity,
            ObservedKey::InBody(key) => key
                .resolve(&head, &bytes, route, &context.shared.namespace)
                .map_err(|problem| Skipped::Rejected(problem.code))?
                .ok_or(Skipped::NoKey)?,
        };
        let request = Arc::new(KeyedRequest {
            head: Box::new(head),
            body: BufferedBody { bytes, permit },
            max_decoded: route.max_request_size,
            forwarded: Vec::new(),
        });
        let fingerprint =
            compute_fingerprint(&request, &route.recipe, decode_bytes, decode_permit, &context.shared.budget)
                .await
                .map_err(|_| Skipped::Rejected(Code::BodyTooLarge))?;
        Ok((identity.id(), fingerprint))
    }
}

/// Copies a request body as it streams, unless it exceeds the size limit or the memory budget.
struct TeeBody<B> {
    inner: Pin<Box<B>>,
    /// `None` once the request has been counted or handed over for evaluation.
    copy: Option<RequestCopy>,
}

impl<B> TeeBody<B> {
    fn on_data(&mut self, chunk: &[u8]) {
        if let Some(Err(skipped)) = self.copy.as_mut().map(|copy| copy.push(chunk)) {
            self.skip(&skipped);
        }
    }

    #[expect(clippy::disallowed_methods, reason = "the task only updates counters, so shutdown need not wait for it")]
    fn on_end(&mut self) {
        if let Some(copy) = self.copy.take() {
            tokio::spawn(copy.finish());
        }
    }

    fn skip(&mut self, skipped: &Skipped) {
        if let Some(copy) = self.copy.take() {
            copy.context.skip(skipped);
        }
    }
}

impl<B> Drop for TeeBody<B> {
    fn drop(&mut self) {
        // The client disconnected, or the inner service did not read the whole body.
        self.skip(&Skipped::Missed);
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
                if self.inner.is_end_stream() || self.copy.as_ref().is_some_and(RequestCopy::is_complete) {
                    self.on_end();
                }
            }
            None => self.on_end(),
            Some(Err(_)) => self.skip(&Skipped::Rejected(Code::RequestInvalid)),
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
