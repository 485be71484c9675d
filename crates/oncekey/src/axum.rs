//! The extractor for axum 0.8.

use std::fmt;
use std::ops::Deref;

use axum::body::{Body, Bytes, HttpBody as _, to_bytes};
use axum::extract::{FromRequest, MatchedPath, OriginalUri};
use axum::response::{IntoResponse, Response};
use http::StatusCode;
use oncekey_core::Problem;
use oncekey_core::problem::Code;

use crate::database::{Connection, Database};
use crate::once::Once;
use crate::request::{Attempt, Reply, Request};
use crate::scope::{self, Scope};

/// A request that takes effect once for each `Idempotency-Key`. It wraps the extractor of the body, such as `Json<T>`,
/// so it must be the handler's last argument. A handler without a body takes a plain `Idempotent`.
///
/// Extracting it does not touch the database. So the other extractors, such as your authentication, run before every
/// replay, and a rejection of `T` is not recorded. It dereferences to `T`, and [`run`](Self::run) does the work.
///
/// The body is read into memory, up to axum's `DefaultBodyLimit`.
#[must_use = "the request is protected only inside `run`"]
pub struct Idempotent<T = Bytes> {
    request: Request,
    payload: T,
}

impl<T> Idempotent<T> {
    /// Calls `handler` in a transaction that also records its response, unless `scope` has already used the request's
    /// key. Then it returns the recorded response, or a problem such as 409 `key-reused`.
    ///
    /// Write the closure as `async |tx, payload| { … }`, and name its error type. It runs in the caller's task, at most
    /// once for each call. [The crate's documentation](crate#what-commits) says which results commit.
    ///
    /// # Cancel safety
    ///
    /// axum drops a handler if its client disconnects. That rolls back and frees the key, unless the commit has
    /// already been sent. A retry is safe either way.
    pub async fn run<D: Database, R: IntoResponse, E: IntoResponse>(
        self,
        once: &Once<D>,
        scope: impl Scope,
        handler: impl AsyncFnOnce(&mut Connection<D>, T) -> Result<R, E>,
    ) -> Response {
        let (attempt, mut transaction) = match Attempt::begin(once, self.request, scope::encode(scope)).await {
            Ok(begun) => begun,
            Err(substitute) => return substitute.map(Body::from),
        };
        // The block keeps `R` and `E` from living across an await, which would require them to be `Send`.
        let (is_ok, response) = {
            let result = handler(&mut transaction, self.payload).await;
            (result.is_ok(), result.into_response())
        };

        let (mut head, mut body) = response.into_parts();
        let mut stored_body = None;
        if body.size_hint().exact().is_some_and(|size| size <= once.settings.recording.max_response_size) {
            match to_bytes(body, usize::MAX).await {
                Ok(bytes) => body = stored_body.insert(bytes).clone().into(),
                Err(error) => {
                    tracing::error!(%error, "cannot read the response's body, so the transaction was rolled back");
                    return StatusCode::INTERNAL_SERVER_ERROR.into_response();
                }
            }
        }
        let reply = Reply { is_ok, status: head.status, headers: &mut head.headers, body: stored_body.as_deref() };
        match attempt.finish(transaction, reply).await {
            Ok(()) => Response::from_parts(head, body),
            Err(substitute) => substitute.map(Body::from),
        }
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

impl<T: fmt::Debug> fmt::Debug for Idempotent<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Idempotent").field("request", &self.request).field("payload", &self.payload).finish()
    }
}
