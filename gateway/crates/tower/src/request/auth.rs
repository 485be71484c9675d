//! Forward authentication (protocol rule S6).

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::header::{AUTHORIZATION, COOKIE, HOST};
use http::uri::PathAndQuery;
use http::{HeaderMap, HeaderName, HeaderValue, Method, Response, request};
use http_body::{Body, Frame, SizeHint};
use oncekey_core::problem::{Code, Problem, Profile};
use oncekey_core::response::{retain, strip_hop_by_hop, strip_reserved};
use pin_project_lite::pin_project;
use serde_json::{Value, json};

use crate::body::{BodyError, ResponseBody};
use crate::request::uri::{method_overrides, original_uri, url_header};
use crate::response::cors::Generated;
use crate::response::original_response;
use crate::route::Route;
use crate::route::scope::AuthHeaders;
use crate::route::table::Routes;

const FORWARDED_METHOD: HeaderName = HeaderName::from_static("x-forwarded-method");
const FORWARDED_HOST: HeaderName = HeaderName::from_static("x-forwarded-host");
const FORWARDED_URI: HeaderName = HeaderName::from_static("x-forwarded-uri");

/// Asks an authentication service about every keyed request and every poll, including replays.
///
/// A 2xx response allows the request, and a 3xx or 4xx is sent to the client. Any other result is
/// 503 `auth-unavailable`. Results are not cached. Requests without a key are not checked.
///
/// An application whose authentication middleware runs before the layer does not need this.
///
/// ```
/// # use http::Response;
/// # use oncekey_tower::*;
/// let auth = ForwardAuth::new(|headers| async move {
///     let response = match headers.get("authorization") {
///         Some(token) if token == "Bearer example" => Response::builder().header("X-User-Id", "7"),
///         _ => Response::builder().status(401),
///     };
///     Ok(response.body("".into())?)
/// });
/// let builder = Oncekey::builder(MemoryStore::default(), ScopeExtractor::auth_header("X-User-Id")).forward_auth(auth);
/// ```
#[derive(Clone)]
#[must_use]
pub struct ForwardAuth {
    send: Arc<SendFn>,
    headers: Vec<HeaderName>,
    timeout: Duration,
    /// Whether the last call failed. Avoids logging an outage for every request.
    is_failing: Arc<AtomicBool>,
}

type SendFn = dyn Fn(HeaderMap) -> BoxFuture<'static, Result<Response<Bytes>, BodyError>> + Send + Sync;

/// The reason why a keyed request is turned away before its key is claimed.
pub(crate) enum Rejection {
    /// The authentication service responded with a 3xx or 4xx.
    Denied(Box<Response<Bytes>>),
    Problem(Problem),
}

impl From<Problem> for Rejection {
    fn from(problem: Problem) -> Self {
        Self::Problem(problem)
    }
}

impl ForwardAuth {
    /// Uses `send` to call the service. It receives the client's `Authorization` and `Cookie` headers,
    /// `X-Forwarded-Method`, `X-Forwarded-Host` and `X-Forwarded-Uri`.
    ///
    /// Its future is dropped after the timeout or if the request is cancelled. Its errors are logged,
    /// so they must not contain credentials.
    pub fn new<F>(send: impl Fn(HeaderMap) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<Response<Bytes>, BodyError>> + Send + 'static,
    {
        Self {
            send: Arc::new(move |headers| Box::pin(send(headers))),
            headers: vec![AUTHORIZATION, COOKIE],
            timeout: Duration::from_secs(5),
            is_failing: Arc::default(),
        }
    }

    /// Also sends these headers of the client's request.
    pub fn headers(mut self, names: impl IntoIterator<Item = HeaderName>) -> Self {
        self.headers.extend(names);
        self
    }

    /// Limits the time for one call. Defaults to five seconds.
    pub fn timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    /// Checks a request. On success, adds the verified values for the route's `auth:` sources to it.
    pub(crate) async fn authorize(&self, head: &mut request::Parts, route: &Route) -> Result<(), Rejection> {
        let target = original_uri(head).path_and_query().map_or("/", PathAndQuery::as_str);
        let verified = self.check(head, head.method.as_str(), target).await?;
        // A header such as `X-HTTP-Method-Override` may make the application use another method. Check
        // that method too, or a caller who may only POST could get a DELETE authorized.
        for method in [Method::GET, Method::POST, Method::PUT, Method::PATCH, Method::DELETE] {
            if method != head.method && method_overrides(head).any(|named| named == method) {
                self.check(head, method.as_str(), target).await?;
            }
        }
        for name in route.scope.auth_headers() {
            if let Some(value) = verified.0.get(name) {
                head.headers.insert(name, value.clone());
            }
        }
        head.extensions.insert(verified);
        Ok(())
    }

    /// Asks whether the sender of `head` may use `method` on `target`.
    pub(crate) async fn check(
        &self,
        head: &request::Parts,
        method: &str,
        target: &str,
    ) -> Result<AuthHeaders, Rejection> {
        let result = self.call(head, method, target).await;
        let was_failing = self.is_failing.swap(result.is_err(), Ordering::Relaxed);
        match (&result, was_failing) {
            (Err(error), false) => tracing::error!(%error, "the authentication service is unavailable"),
            (Ok(_), true) => tracing::info!("the authentication service is available again"),
            _ => {}
        }
        match result {
            Ok(response) if response.status().is_success() => Ok(AuthHeaders(response.into_parts().0.headers)),
            Ok(response) => Err(Rejection::Denied(Box::new(response))),
            Err(_) => Err(Problem::new(Code::AuthUnavailable).into()),
        }
    }

    async fn call(&self, head: &request::Parts, method: &str, target: &str) -> Result<Response<Bytes>, BodyError> {
        let mut headers = head.headers.clone();
        retain(&mut headers, |name| self.headers.contains(name));
        // Always overwrite these headers. Otherwise a client could get one request authorized while
        // sending another.
        let host = match head.headers.get(HOST) {
            Some(host) => host.clone(),
            None => original_uri(head).authority().map_or("", |authority| authority.as_str()).parse()?,
        };
        headers.insert(FORWARDED_HOST, host);
        headers.insert(FORWARDED_METHOD, HeaderValue::from_str(method)?);
        headers.insert(FORWARDED_URI, url_header(target));
        let response = tokio::time::timeout(self.timeout, (self.send)(headers)).await??;
        match response.status().as_u16() {
            200..500 => Ok(response),
            status => Err(format!("unexpected status {status}").into()),
        }
    }
}

impl fmt::Debug for ForwardAuth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ForwardAuth").field("headers", &self.headers).finish_non_exhaustive()
    }
}

/// Prepares the service's 3xx or 4xx for the client.
pub(crate) fn denied_response(response: Response<Bytes>, route: &Route) -> Response<ResponseBody> {
    let (mut head, body) = response.into_parts();
    strip_hop_by_hop(&mut head.headers);
    strip_reserved(&mut head.headers, &route.key_header);
    head.headers.extend(route.response_options.headers().clone());
    head.extensions.insert(Generated);
    let body = if route.response_options.format().profile == Profile::Stripe { with_stripe_error(body) } else { body };
    original_response(head, ResponseBody::whole(body))
}

/// Adds an `error` member to a JSON denial that has none, because stripe-node would report it as a success.
fn with_stripe_error(body: Bytes) -> Bytes {
    let mut document = match serde_json::from_slice::<Value>(&body) {
        Ok(document) if document["error"].is_null() => document,
        _ => return body,
    };
    if !document.is_object() {
        document = json!({ "detail": document });
    }
    document["error"] =
        json!({ "type": "invalid_request_error", "message": "The authentication service denied the request." });
    document.to_string().into()
}

/// Removes the client's copies of the headers that only oncekey may set: `Oncekey-*`, and the `reserved`
/// ones unless `route` reads its key from them.
///
/// Punctuation is not compared, because WSGI and CGI servers may read `X_User_Id` as `X-User-Id`.
pub(crate) fn remove_forged_headers(headers: &mut HeaderMap, routes: &Routes, route: Option<&Route>) {
    fn normalized(name: &HeaderName) -> impl Iterator<Item = u8> {
        name.as_str().bytes().map(|byte| if byte.is_ascii_alphanumeric() { byte } else { b'-' })
    }
    const PREFIX: &str = "oncekey-";
    let is_reserved = |name: &HeaderName| {
        normalized(name).take(PREFIX.len()).eq(PREFIX.bytes())
            || routes.reserved_headers.iter().any(|reserved| normalized(name).eq(normalized(reserved)))
    };
    retain(headers, |name| !is_reserved(name) || route.is_some_and(|route| route.reads_key_from(name)));
}

pin_project! {
    /// A request body that applies [`remove_forged_headers`] to its trailers, because some servers
    /// merge trailers into the headers.
    pub(crate) struct WithoutForgedTrailers<B> {
        #[pin]
        body: B,
        routes: Arc<Routes>,
    }
}

impl<B> WithoutForgedTrailers<B> {
    pub(crate) fn new(body: B, routes: Arc<Routes>) -> Self {
        Self { body, routes }
    }
}

impl<B: Body> Body for WithoutForgedTrailers<B> {
    type Data = B::Data;
    type Error = B::Error;

    fn poll_frame(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<B::Data>, B::Error>>> {
        let this = self.project();
        this.body.poll_frame(cx).map_ok(|mut frame| {
            if let Some(trailers) = frame.trailers_mut() {
                remove_forged_headers(trailers, this.routes, None);
            }
            frame
        })
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
