//! The extractor and the middleware for axum 0.8.

mod disconnect;

use std::fmt;
use std::ops::Deref;

use axum::body::{Body, Bytes, HttpBody as _, to_bytes};
use axum::extract::{FromRequest, MatchedPath, OriginalUri};
use axum::response::{IntoResponse, Response};
use http::{HeaderMap, StatusCode};
use oncekey_core::Problem;
use oncekey_core::problem::Code;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::attempt::Attempt;
use crate::database::{Connection, Database};
use crate::error::{Error, UsageKind};
use crate::once::Once;
use crate::reply::{FrameworkResponse, Reply};
use crate::request::Request;
use crate::scope::{self, Scope};

pub use disconnect::finish_after_disconnect;

/// An extractor for a request that must take effect once for each `Idempotency-Key`.
///
/// It wraps the body's extractor, such as `Json<T>`, so it must be the handler's last argument. If the request has no
/// body, use `Idempotent` without a type parameter. It dereferences to `T`.
///
/// Extraction does not access the database: oncekey looks up the key only when you call [`run`](Self::run) or
/// [`run_then`](Self::run_then). Your other extractors, such as authentication, therefore run before every replay. If
/// `T` rejects the request, that rejection is not recorded.
///
/// The body is read into memory, up to axum's `DefaultBodyLimit`.
#[must_use = "the request is protected only inside `run` or `run_then`"]
pub struct Idempotent<T = Bytes> {
    request: Request,
    payload: T,
}

impl<T> Idempotent<T> {
    /// Calls `handler` in a transaction, and records the handler's response in the same transaction.
    ///
    /// `scope` is the [owner of the key](crate::Scope), usually the authenticated user. If that scope has already used
    /// the request's key, `handler` does not run. The result is then the recorded response, or an error response such
    /// as 409 `key-reused`.
    ///
    /// Write the closure as `async |tx, payload| { … }`, and specify its error type, for example with
    /// `Ok::<_, AppError>(…)`. The closure runs in the caller's task, at most once for each call.
    /// [The crate's documentation](crate#what-commits) says which results commit.
    ///
    /// Nothing commits before the closure has returned, even if the closure commits a nested transaction. If the
    /// closure starts a background job, that job may run before the new rows are visible:
    ///
    /// ```text
    /// request.run(&once, user.id, async |tx, order| {
    ///     let id = orders::create(tx, &order).await?; // Its `commit` only ends a savepoint.
    ///     worker.notify_one();                        // Wrong: the worker cannot see the order yet.
    ///     Ok(Json(id))
    /// })
    /// ```
    ///
    /// Move such work, and any call to a payment provider, to the second closure of [`run_then`](Self::run_then).
    ///
    /// # Cancel safety
    ///
    /// Without [`finish_after_disconnect`], axum drops a handler's future if the client disconnects. That logs a warning,
    /// rolls back the transaction and frees the key, unless `COMMIT` has already been sent. A retry is safe either way.
    pub async fn run<D: Database, R: IntoResponse, E: IntoResponse>(
        self,
        once: &Once<D>,
        scope: impl Scope,
        handler: impl AsyncFnOnce(&mut Connection<D>, T) -> Result<R, E>,
    ) -> Response {
        let result = match Attempt::new(once, self.request, scope::encode(scope)) {
            Ok(mut attempt) => attempt.run(self.payload, handler, IntoResponse::into_response).await,
            Err(response) => Err(response),
        };
        result.unwrap_or_else(|response| response.map(Body::from))
    }

    /// Runs `first` in a transaction that commits once for each key, and then calls `second`.
    ///
    /// Use this method for work that must follow the commit, such as charging a card. Each retry calls `second` again,
    /// until `second` returns a [final response](crate#work-after-the-commit), which oncekey records and replays.
    ///
    #[cfg_attr(feature = "sqlx-0_9", doc = "```")]
    #[cfg_attr(not(feature = "sqlx-0_9"), doc = "```ignore")]
    /// # use axum::{Extension, Json, extract::State, http::StatusCode, response::Response};
    /// # use oncekey::{Once, axum::Idempotent};
    /// # async fn insert_pending(_: &mut sqlx::PgConnection, _: i64) -> Result<String, StatusCode> { Ok("id".into()) }
    /// # async fn charge(_: &str) -> Result<StatusCode, StatusCode> { Ok(StatusCode::CREATED) }
    /// async fn pay(
    ///     Extension(user_id): Extension<i64>,
    ///     State(once): State<Once<sqlx::PgPool>>,
    ///     request: Idempotent<Json<i64>>,
    /// ) -> Response {
    ///     request.run_then(
    ///         &once,
    ///         user_id,
    ///         async |tx, Json(cents)| insert_pending(tx, cents).await, // Returns the payment's random ID.
    ///         async |payment_id| charge(&payment_id).await,            // Sends that ID as the provider's key.
    ///     ).await
    /// }
    /// # let _: axum::routing::MethodRouter<_> = axum::routing::post(pay);
    /// ```
    ///
    /// - `first` is like the closure of [`run`](Self::run), but returns a value instead of a response. oncekey stores
    ///   that value as JSON in the same transaction. A retry skips `first`, and passes the stored value to `second`.
    /// - `first` must atomically take whatever it checks, such as a balance or stock. The customer could otherwise
    ///   spend the same balance between two attempts. Restore what you took only once, in the transaction that records
    ///   a definite decline or a cancellation, and never after a timeout.
    /// - `second` runs after that commit, while oncekey holds no connection. **It must be idempotent, even if an
    ///   earlier attempt is still running.** Deliver an order only in the transaction that changes its payment from
    ///   pending to paid.
    /// - `second` must use only the stored value, and the rows that the value identifies. The customer's cart or the
    ///   request can change between attempts. If `second` read either, it could charge for one order and deliver
    ///   another.
    /// - Both closures have the same error type.
    ///
    /// To charge a card, read the payment's row in `second`, and call the provider only if the payment is still
    /// pending:
    ///
    /// - Take every parameter from that row, and derive none from the current time. A provider rejects an idempotency
    ///   key that is reused with different parameters.
    /// - Stop calling the provider before its idempotency key expires, often after 24 hours. A later call would charge
    ///   the card again.
    /// - Return 202 while you have no result from the provider, for example after a timeout, or after the provider
    ///   returns 409 for a concurrent duplicate.
    /// - Treat a decline as final only if the provider never declines a key that it has charged, or may still charge.
    ///   Otherwise, you could record a decline for a customer who has paid.
    ///
    /// If the value of `first` cannot be stored, nothing commits, and the response is a 500 that explains the fix. A
    /// retry also gets a 500 if the stored value can no longer be deserialized as `V`, so keep that type compatible
    /// between releases.
    ///
    /// # Cancel safety
    ///
    /// Without [`finish_after_disconnect`], axum drops a handler's future if the client disconnects. Before the commit,
    /// that rolls back the transaction. After the commit, the writes of `first` remain, and only a retry calls `second`
    /// again. If the work must finish even after a crash without a retry, use a background worker to finish it.
    pub async fn run_then<D: Database, V: Serialize + DeserializeOwned, R: IntoResponse, E: IntoResponse>(
        self,
        once: &Once<D>,
        scope: impl Scope,
        first: impl AsyncFnOnce(&mut Connection<D>, T) -> Result<V, E>,
        second: impl AsyncFnOnce(V) -> Result<R, E>,
    ) -> Response {
        let result = match Attempt::new(once, self.request, scope::encode(scope)) {
            Ok(mut attempt) => attempt.run_then(self.payload, first, second, IntoResponse::into_response).await,
            Err(response) => Err(response),
        };
        result.unwrap_or_else(|response| response.map(Body::from))
    }
}

impl FrameworkResponse for Response {
    async fn read(self, is_ok: bool, limit: u64) -> Result<(Self, Reply), Error> {
        let (mut head, mut body) = self.into_parts();
        let mut reply = Reply { is_ok, status: head.status, headers: std::mem::take(&mut head.headers), body: None };
        if body.size_hint().exact().is_some_and(|size| size <= limit) {
            let bytes = to_bytes(body, usize::MAX).await;
            let bytes = bytes.map_err(|error| Error::usage_caused_by(UsageKind::UnreadableBody, error))?;
            body = reply.body.insert(bytes).clone().into();
        }
        Ok((Self::from_parts(head, body), reply))
    }

    fn with_headers(mut self, headers: HeaderMap) -> Self {
        *self.headers_mut() = headers;
        self
    }
}

impl<S: Send + Sync, T: FromRequest<S>> FromRequest<S> for Idempotent<T> {
    type Rejection = Response;

    async fn from_request(request: axum::extract::Request, state: &S) -> Result<Self, Response> {
        let (head, body) = request.into_parts();
        let mut request = Request {
            route: head.extensions.get().map_or("*", MatchedPath::as_str).into(),
            method: head.method.clone(),
            // Use the URI that the client sent. A nested router removes its prefix, which would make different
            // requests look equal.
            uri: head.extensions.get().map_or(&head.uri, |OriginalUri(uri)| uri).clone(),
            headers: head.headers.clone(),
            body: Bytes::new(),
        };

        let declared_length = body.size_hint().lower();
        // Read the body with a copy of the extensions, where `Bytes` finds the application's `DefaultBodyLimit`.
        let mut unread = axum::extract::Request::new(body);
        unread.extensions_mut().clone_from(&head.extensions);
        request.body = Bytes::from_request(unread, state).await.map_err(|rejection| {
            let problem = match rejection.status() {
                StatusCode::PAYLOAD_TOO_LARGE => Problem::new(Code::BodyTooLarge),
                _ => Problem::body_incomplete("the body ended early"),
            };
            request.reject(&problem).map(Body::from)
        })?;
        // Reject a body that is shorter than declared. Before 1.13.1, hyper ends a body without an error if an HTTP/2
        // client resets its stream, so `cents=1200` could arrive as `cents=12`.
        if (request.body.len() as u64) < declared_length {
            let problem = Problem::body_incomplete("the body is shorter than its declared length");
            return Err(request.reject(&problem).map(Body::from));
        }
        if request.body.is_empty() && request.content_length().is_some_and(|length| length > 0) {
            return Err(request.refuse_taken_body().map(Body::from));
        }

        let copy = axum::extract::Request::from_parts(head, request.body.clone().into());
        let payload = T::from_request(copy, state).await.map_err(IntoResponse::into_response)?;
        Ok(Self { request, payload })
    }
}

impl<T> Deref for Idempotent<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.payload
    }
}

impl<T> fmt::Debug for Idempotent<T> {
    /// Omits the body, which may contain credentials. `#[instrument]` would log it.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Idempotent").field("request", &self.request).finish_non_exhaustive()
    }
}
