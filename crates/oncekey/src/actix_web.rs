//! The extractor for actix-web 4.

mod body;

use std::fmt;
use std::ops::Deref;
use std::pin::Pin;

use actix_web::body::{BodySize, MessageBody as _, to_bytes};
use actix_web::dev::Payload;
use actix_web::error::{ErrorBadRequest, ErrorInternalServerError};
use actix_web::http::{StatusCode, header};
use actix_web::{FromRequest, HttpRequest, HttpResponse, Responder};
use bytes::Bytes;
use oncekey_core::Problem;

use self::body::BodyCopy;
use crate::database::{Connection, Database};
use crate::once::Once;
use crate::request::{Attempt, Reply, Request, Substitute};
use crate::scope::{self, Scope};

/// A request that takes effect once for each `Idempotency-Key`. It wraps the extractor of the body, such as
/// `web::Json<T>`, whose configuration and limit still apply. A handler without a body takes a plain `Idempotent`.
///
/// Extracting it does not touch the database. So the other extractors, such as your authentication, run before every
/// replay, and an error of `T` is not recorded. It dereferences to `T`, and [`run`](Self::run) does the work.
///
#[cfg_attr(feature = "sqlx-0_9", doc = "```")]
#[cfg_attr(not(feature = "sqlx-0_9"), doc = "```ignore")]
/// use actix_web::error::ErrorInternalServerError;
/// use actix_web::{HttpResponse, web};
/// use oncekey::Once;
/// use oncekey::actix_web::Idempotent;
///
/// # #[derive(Clone)] struct User { id: i64 }
/// async fn create_order(
///     user: web::ReqData<User>,
///     once: web::Data<Once<sqlx::PgPool>>,
///     request: Idempotent<web::Json<String>>,
/// ) -> HttpResponse {
///     request.run(&once, user.id, async |tx, web::Json(item)| {
///         let insert = sqlx::query("INSERT INTO orders (item) VALUES ($1)").bind(item);
///         insert.execute(tx).await.map_err(ErrorInternalServerError)?;
///         Ok::<_, actix_web::Error>(HttpResponse::Created())
///     }).await
/// }
/// # let _ = web::post().to(create_order);
/// ```
#[must_use = "the request is protected only inside `run`"]
pub struct Idempotent<T = ()> {
    original: HttpRequest,
    request: Request,
    body: BodyCopy,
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
    /// Dropping the future rolls back and frees the key, unless the commit has already been sent. A retry is safe
    /// either way.
    pub async fn run<D: Database, R: Responder, E: Into<actix_web::Error>>(
        self,
        once: &Once<D>,
        scope: impl Scope,
        handler: impl AsyncFnOnce(&mut Connection<D>, T) -> Result<R, E>,
    ) -> HttpResponse {
        let Self { original, mut request, body, payload } = self;
        match body.finish(once.settings.max_request_size).await {
            Some(bytes) => request.body = bytes,
            None => return to_actix(request.reject(&Problem::body_incomplete("the body ended early"))),
        }
        let (attempt, mut transaction) = match Attempt::begin(once, request, scope::encode(scope)).await {
            Ok(begun) => begun,
            Err(substitute) => return to_actix(substitute),
        };
        let result = handler(&mut transaction, payload).await;
        let is_ok = result.is_ok();

        let (mut head, mut body) = result.respond_to(&original).map_into_boxed_body().into_parts();
        let mut stored_body = None;
        match body.size() {
            BodySize::None => stored_body = Some(Bytes::new()),
            BodySize::Sized(size) if size <= once.settings.recording.max_response_size => match to_bytes(body).await {
                Ok(bytes) => body = stored_body.insert(bytes).clone().boxed(),
                Err(error) => return ErrorInternalServerError(error).into(),
            },
            BodySize::Sized(_) | BodySize::Stream => {}
        }
        let (status, mut headers) = (from_actix_status(head.status()), from_actix_headers(head.headers()));
        let reply = Reply { is_ok, status, headers: &mut headers, body: stored_body.as_deref() };
        match attempt.finish(transaction, reply).await {
            Ok(()) => {
                *head.headers_mut() = to_actix_headers(&headers);
                head.set_body(body)
            }
            Err(substitute) => to_actix(substitute),
        }
    }
}

impl<T: FromRequest + 'static> FromRequest for Idempotent<T> {
    type Error = actix_web::Error;
    type Future = Pin<Box<dyn Future<Output = actix_web::Result<Self>>>>;

    fn from_request(original: &HttpRequest, payload: &mut Payload) -> Self::Future {
        let original = original.clone();
        let body = BodyCopy::new(payload.take());
        let payload = T::from_request(&original, &mut body.payload());
        Box::pin(async move {
            let request = Request {
                route: original.match_pattern().as_deref().unwrap_or("*").into(),
                method: original.method().as_str().parse().map_err(ErrorBadRequest)?,
                uri: original.uri().to_string().parse().map_err(ErrorBadRequest)?,
                headers: from_actix_headers(original.headers()),
                body: Bytes::new(),
            };
            Ok(Self { original, request, body, payload: payload.await.map_err(Into::into)? })
        })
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
        let mut debug = f.debug_struct("Idempotent");
        debug.field("request", &self.request).field("payload", &self.payload).finish_non_exhaustive()
    }
}

// actix-web uses version 0.2 of the crate `http`, and oncekey version 1. The rest converts between them.

#[expect(clippy::boxed_local, reason = "every caller has the box")]
fn to_actix(substitute: Substitute) -> HttpResponse {
    let (head, body) = substitute.into_parts();
    let status = StatusCode::from_u16(head.status.as_u16()).expect("both versions allow the same statuses");
    let mut response = HttpResponse::with_body(status, body.boxed());
    *response.headers_mut() = to_actix_headers(&head.headers);
    response
}

fn from_actix_status(status: StatusCode) -> http::StatusCode {
    http::StatusCode::from_u16(status.as_u16()).expect("both versions allow the same statuses")
}

fn from_actix_headers(headers: &header::HeaderMap) -> http::HeaderMap {
    let convert = |(name, value): (&header::HeaderName, &header::HeaderValue)| {
        Some((name.as_str().parse::<http::HeaderName>().ok()?, http::HeaderValue::from_bytes(value.as_bytes()).ok()?))
    };
    headers.iter().filter_map(convert).collect()
}

fn to_actix_headers(headers: &http::HeaderMap) -> header::HeaderMap {
    let convert = |(name, value): (&http::HeaderName, &http::HeaderValue)| {
        Some((name.as_str().parse().ok()?, header::HeaderValue::from_bytes(value.as_bytes()).ok()?))
    };
    headers.iter().filter_map(convert).collect()
}
