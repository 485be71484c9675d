//! Completes a transactional route's claim in the application's transaction (protocol rule X2).

use std::fmt;

use bytes::Bytes;
use http::{Extensions, HeaderName, HeaderValue, Response, StatusCode, response};
use http_body::Body;
use http_body_util::BodyExt as _;
use oncekey_core::OperationId;
use oncekey_core::response::{RecordedBody, RecordedResponse, strip_reserved};
use oncekey_core::sql::Schema;

use super::error::{BoxError, Error};
use super::transaction::{Expression, Transaction};
use crate::engine::Attempt;
use crate::response::{ClaimsSuccess, REQUEST_DIGEST, header_value};

/// Takes the claim, the status, the encoded head and the body.
const COMPLETE: &str = "boolsend(CASE \
    WHEN oncekey._complete_attempt(convert_from($1, 'UTF8'), convert_from($2, 'UTF8')::integer, $3, $4) THEN true \
    ELSE oncekey._reject_claim() END)";

/// Records the response of a request on a [transactional route](crate::Route::transactional).
///
/// It is an axum extractor. Other frameworks use [`from_extensions`](Self::from_extensions).
#[must_use = "a success must be recorded with `complete`"]
pub struct Claim {
    header: HeaderValue,
    attempt: Attempt,
    schema: Schema,
    allow_empty: bool,
}

impl Claim {
    /// Returns the claim of a request.
    ///
    /// # Errors
    ///
    /// [`Error::NoClaim`] if the request has not passed through the layer, on a transactional route.
    pub fn from_extensions(extensions: &Extensions) -> Result<Self, Error> {
        let attempt = extensions.get::<Attempt>().ok_or(Error::NoClaim)?;
        let (header, schema) = attempt.claim_header().zip(attempt.sql_schema()).ok_or(Error::NoClaim)?;
        Ok(Self { header, attempt: attempt.clone(), schema: schema.clone(), allow_empty: false })
    }

    /// Returns the operation ID, which is the same for every attempt.
    pub fn operation_id(&self) -> OperationId {
        self.attempt.id
    }

    /// Returns an idempotency key for a call to another service. See [`Attempt::derive_key`].
    pub fn derive_key(&self, name: &str) -> String {
        self.attempt.derive_key(name)
    }

    /// Accepts a transaction that has written nothing. That is otherwise an error, because it usually means that
    /// the handler wrote its rows on another connection.
    pub fn allow_empty(self) -> Self {
        Self { allow_empty: true, ..self }
    }

    /// Records `response` in `transaction` and returns it. Commit the transaction, and then send the response.
    /// From here on, the transaction may be idle for at most 30 seconds, because it holds the key.
    ///
    /// Once committed, the response is final whatever its status, and retries get a replay. Its body is read into
    /// memory, and trailers are dropped. To respond without committing, roll the transaction back instead.
    ///
    /// The layer looks for the commit on a connection of its own. If there was none, for example because only a
    /// savepoint was released, it logs an error, and the client gets 504 `outcome-unknown` instead of a 2xx or 3xx.
    ///
    /// # Errors
    ///
    /// [`Error::NoWrites`] or [`Error::NotInTransaction`] if `transaction` is not the one that wrote your rows.
    /// [`Error::InvalidResponse`] if the body exceeds the route's `max_response_size`, and [`Error::Database`] if the
    /// attempt has ended. After any error, or if the future is dropped, roll back.
    ///
    /// # Example
    ///
    #[cfg_attr(all(feature = "axum", feature = "sqlx"), doc = "```")]
    #[cfg_attr(not(all(feature = "axum", feature = "sqlx")), doc = "```ignore")]
    /// use axum::extract::State;
    /// use axum::http::StatusCode;
    /// use axum::response::{IntoResponse, Response};
    /// use oncekey_tower::postgres::{Claim, Error};
    /// use sqlx::PgPool;
    ///
    /// async fn create_order(State(pool): State<PgPool>, claim: Claim, sku: String) -> Result<Response, Error> {
    ///     let mut tx = pool.begin().await?;
    ///     sqlx::query("INSERT INTO orders (sku) VALUES ($1)").bind(sku).execute(&mut *tx).await?;
    ///     let response = claim.complete(&mut tx, StatusCode::CREATED.into_response()).await?;
    ///     tx.commit().await?;
    ///     Ok(response)
    /// }
    /// # let _: axum::routing::MethodRouter<PgPool> = axum::routing::post(create_order);
    /// ```
    pub async fn complete<B>(
        self,
        transaction: &mut impl Transaction,
        response: Response<B>,
    ) -> Result<Response<B>, Error>
    where
        B: Body<Error: Into<BoxError>> + From<Bytes>,
    {
        let (mut head, body) = response.into_parts();
        let body = body.collect().await.map_err(|error| Error::InvalidResponse(error.into()))?.to_bytes();
        let (stored_head, stored_body) = self.encode(&head, &body)?;
        let params = [self.header.as_bytes(), head.status.as_str().as_bytes(), &stored_head, &stored_body];
        let complete = Expression { sql: COMPLETE, schema: &self.schema, params: &params };
        if self.allow_empty {
            complete.in_transaction(transaction).await?;
        } else {
            complete.after_writes(transaction).await?;
        }
        if head.status.is_redirection() {
            head.extensions.insert(ClaimsSuccess);
        }
        Ok(Response::from_parts(head, body.into()))
    }

    /// Returns the stored forms of the head and the body.
    fn encode(&self, head: &response::Parts, body: &Bytes) -> Result<(Vec<u8>, Bytes), Error> {
        let recording = &self.attempt.policy.recording;
        let (status, size, limit) = (head.status, body.len() as u64, recording.max_response_size);
        if !(200..600).contains(&status.as_u16()) {
            return Err(Error::InvalidResponse(format!("its status is {status}, and must be 200 to 599").into()));
        }
        if size > limit {
            let reason = format!("its body has {size} bytes; raise the route's `max_response_size` from {limit}");
            return Err(Error::InvalidResponse(reason.into()));
        }
        let has_no_body = matches!(status, StatusCode::NO_CONTENT | StatusCode::NOT_MODIFIED);
        let body = if has_no_body { Bytes::new() } else { body.clone() };
        let mut recorded = RecordedResponse::new(status, &head.headers, RecordedBody::Stored(body.clone()), recording);
        strip_reserved(&mut recorded.headers, &HeaderName::from_static("idempotency-key"));
        recorded
            .headers
            .extend(self.attempt.request_digest.iter().map(|digest| (REQUEST_DIGEST, header_value(digest))));
        Ok((recorded.encode_head(), body))
    }
}

impl fmt::Debug for Claim {
    /// Omits the header, which allows its holder to record a response.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Claim").field("attempt", &self.attempt).finish_non_exhaustive()
    }
}

#[cfg(feature = "axum")]
impl<S: Sync> axum_core::extract::FromRequestParts<S> for Claim {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut http::request::Parts, _: &S) -> Result<Self, Error> {
        Self::from_extensions(&parts.extensions)
    }
}
