//! Shadow mode: forwards requests unchanged and counts the repeats that this node sees.
//!
//! It never uses the store. The request body is copied for fingerprinting as it streams, and nothing is
//! delayed, except briefly by forward authentication. A request that cannot be evaluated, for example
//! because the copy exceeds the memory budget, is counted as *missed*.

mod history;

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use http::{Request, Response, request};
use http_body::{Body, Frame, SizeHint};
use oncekey_core::fingerprint::decode_buffer_size;
use oncekey_core::problem::{Code, Problem};
use oncekey_core::{Identity, Key, Scope};
use tokio::time::timeout;

pub(crate) use self::history::History;
use crate::body::budget::{MemoryPermit, SMALL_BODY_LIMIT};
use crate::body::buffer::{BodyBuffer, BufferedBody};
use crate::body::{InnerBody, ResponseBody};
use crate::request::BufferedRequest;
use crate::request::auth::Rejection;
use crate::request::key::{extract_scope, has_body_key, read_body_key, read_head_key};
use crate::request::uri::original_uri;
use crate::response::grpc;
use crate::route::Route;
use crate::service::{InnerService, MatchedRoute, pass_through};
use crate::telemetry::metrics::ShadowOutcome;

/// The longest that forward authentication may delay a request. A slower check counts as missed.
const AUTH_TIMEOUT: Duration = Duration::from_millis(250);

/// Why a request was not compared with earlier ones.
#[derive(Clone, Copy)]
enum Skipped {
    NoKey,
    Rejected(Code),
    Missed,
}

impl From<Problem> for Skipped {
    fn from(problem: Problem) -> Self {
        Self::Rejected(problem.code)
    }
}

fn count(route: &MatchedRoute, result: Result<ShadowOutcome, Skipped>) {
    route.metrics().record_shadow(result.unwrap_or_else(|skipped| match skipped {
        Skipped::NoKey => ShadowOutcome::NoKey,
        Skipped::Missed => ShadowOutcome::Missed,
        Skipped::Rejected(code) => {
            tracing::info!(route = route.name(), problem = code.as_str(), "shadow mode: would reject a request");
            ShadowOutcome::Rejected
        }
    }));
}

/// Forwards a request, whatever the result of authentication, and observes it if it is keyed.
pub(crate) async fn handle<S: InnerService>(
    route: MatchedRoute,
    inner: S,
    mut head: request::Parts,
    body: impl InnerBody,
) -> Result<Response<ResponseBody>, S::Error> {
    let copy = RequestCopy::start(&route, &mut head, body.size_hint()).await;
    let copy = copy.inspect_err(|skipped| count(&route, Err(*skipped))).ok();
    let mut body = TeeBody { inner: Box::pin(body), copy };
    if body.is_end_stream() {
        body.on_end();
    }
    pass_through(inner, Request::from_parts(head, body)).await
}

/// The part of a request that has arrived so far.
struct RequestCopy {
    route: MatchedRoute,
    /// `None` if the key is in the body.
    key: Option<Key>,
    /// Only keyed requests need a scope, so an error counts only if the body turns out to have a key.
    scope: Result<Scope, Skipped>,
    head: Box<request::Parts>,
    buffer: BodyBuffer,
    permit: Option<MemoryPermit>,
    size: SizeHint,
}

impl RequestCopy {
    /// Reads what the head says about the operation.
    async fn start(route: &MatchedRoute, request: &mut request::Parts, size: SizeHint) -> Result<Self, Skipped> {
        let key = if has_body_key(route) {
            None
        } else {
            Some(route.tolerate_unreadable(read_head_key(request, route))?.ok_or(Skipped::NoKey)?.0)
        };
        let authorized = match &route.layer.auth {
            Some(auth) => timeout(AUTH_TIMEOUT, auth.authorize(request, route)).await.map_err(|_| Skipped::Missed)?,
            None => Ok(()),
        };
        let scope = match authorized {
            Ok(()) => extract_scope(request, route).map_err(Skipped::from),
            Err(Rejection::Denied(_)) => Err(Skipped::Rejected(Code::ScopeInvalid)),
            Err(Rejection::Problem(problem)) => Err(problem.into()),
        };
        let scope = if key.is_some() { Ok(scope?) } else { scope };
        let mut head = Box::new(Request::new(()).into_parts().0);
        head.method = request.method.clone();
        head.uri = original_uri(request).clone();
        head.headers = request.headers.clone();
        let buffer = BodyBuffer::new(None, route.max_request_size);
        Ok(Self { route: route.clone(), key, scope, head, buffer, permit: None, size })
    }

    fn is_complete(&self) -> bool {
        self.size.exact() == Some(self.buffer.len())
    }

    fn reserve(&self, bytes: u64) -> Result<Option<MemoryPermit>, Skipped> {
        self.route.layer.budget.shadow.try_acquire(bytes).map_err(|_| Skipped::Missed)
    }

    fn push(&mut self, chunk: &[u8]) -> Result<(), Skipped> {
        let max = self.route.max_request_size;
        let len = self.buffer.len() + chunk.len() as u64;
        if len.max(self.size.lower()) > max {
            return Err(Skipped::Rejected(Code::BodyTooLarge));
        }
        // Memory is reserved only once. A body of unknown length therefore reserves `max` when it
        // becomes large. If it stays small, `evaluate` reserves its actual size.
        if self.permit.is_none() && (self.size.exact().is_some() || len > SMALL_BODY_LIMIT) {
            self.permit = self.reserve(self.size.exact().unwrap_or(max))?;
        }
        self.buffer.push(chunk);
        Ok(())
    }

    /// Compares the complete request with earlier ones, and logs it if its key was seen before.
    async fn evaluate(mut self) -> Result<ShadowOutcome, Skipped> {
        if self.buffer.len() < self.size.lower() {
            return Err(Skipped::Rejected(Code::RequestInvalid));
        }
        if self.permit.is_none() {
            self.permit = self.reserve(self.buffer.len())?;
        }
        let headers = &self.head.headers;
        if grpc::is_grpc(headers) {
            grpc::check_single_message(self.buffer.as_slice()).map_or(Ok(()), Err)?;
        }
        // A large request may wait for its turn to be fingerprinted. Charge its headers too, or a
        // backlog of requests with large headers could exceed the budget.
        let header_bytes: usize = headers.iter().map(|(name, value)| name.as_str().len() + value.len()).sum();
        let decode_permit =
            self.reserve(decode_buffer_size(headers, self.route.max_request_size) + header_bytes as u64)?;
        let Self { route, key, scope, head, buffer, permit, .. } = self;
        let request =
            BufferedRequest { head, body: BufferedBody { bytes: buffer.into_bytes(), permit }, decode_permit };
        let read_key =
            |request: &BufferedRequest, route: &Route| read_body_key(&request.head, &request.decode(route)?, route);
        let key = match key {
            Some(key) => key,
            None => route.tolerate_unreadable(route.parse(&request, read_key).await)?.ok_or(Skipped::NoKey)?.0,
        };
        let identity = Identity::new(route.layer.namespace.clone(), scope?, key);
        let (id, host) = (identity.id(), route.host_of(&request.head));
        let fingerprint = route.parse(&request, |request, route| request.fingerprint(route, &route.recipe)).await;
        drop(request);
        let outcome = route.layer.shadow_history.observe(id, fingerprint?, &host, route.policy.timing.ttl);
        if outcome != ShadowOutcome::First {
            tracing::info!(operation = %id, route = route.name(), outcome = outcome.label(), "shadow mode: repeated key");
        }
        Ok(outcome)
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
            self.skip(skipped);
        }
    }

    #[expect(clippy::disallowed_methods, reason = "the task only updates counters, so shutdown need not wait for it")]
    fn on_end(&mut self) {
        if let Some(copy) = self.copy.take() {
            let route = copy.route.clone();
            tokio::spawn(async move { count(&route, copy.evaluate().await) });
        }
    }

    fn skip(&mut self, skipped: Skipped) {
        if let Some(copy) = self.copy.take() {
            count(&copy.route, Err(skipped));
        }
    }
}

impl<B> Drop for TeeBody<B> {
    fn drop(&mut self) {
        // The client disconnected, or the inner service did not read the whole body.
        self.skip(Skipped::Missed);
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
            Some(Err(_)) => self.skip(Skipped::Rejected(Code::RequestInvalid)),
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
