//! Completes or releases a claim in the application's transaction (protocol rules X2, Q4 and Q5).

use std::collections::BTreeMap;
use std::fmt;

use crate::engine::Attempt;
use bytes::Bytes;
use http::{Extensions, HeaderMap, Response};
use http_body::Body;
use http_body_util::BodyExt as _;
use oncekey_core::OperationId;
use oncekey_core::sql::Schema;

use super::driver::{Param, Transaction};
use super::error::{BoxError, Error};

/// The right to record the response of an operation.
///
/// On a transactional route, it is an axum extractor. Other frameworks use
/// [`from_extensions`](Self::from_extensions). Without the layer, it comes from
/// [`Operation::claim`](super::Operation::claim).
#[must_use = "the transaction must complete the claim before it commits"]
pub struct Claim {
    value: String,
    operation_id: OperationId,
    schema: Schema,
    allow_empty: bool,
}

impl Claim {
    pub(super) fn new(value: String, operation_id: OperationId, schema: Schema) -> Self {
        Self { value, operation_id, schema, allow_empty: false }
    }

    /// Returns the claim of a request on a transactional route, or [`Error::NoClaim`].
    pub fn from_extensions(extensions: &Extensions) -> Result<Self, Error> {
        let attempt = extensions.get::<Attempt>().ok_or(Error::NoClaim)?;
        let (header, schema) = attempt.claim_header().zip(attempt.sql_schema()).ok_or(Error::NoClaim)?;
        Ok(Self::new(String::from_utf8_lossy(header.as_bytes()).into_owned(), attempt.id, schema.clone()))
    }

    /// Returns the operation ID, which is the same for every attempt. [`OperationId::step_key`] derives
    /// idempotency keys for other services from it.
    pub fn operation_id(&self) -> OperationId {
        self.operation_id
    }

    /// Accepts a transaction that has written nothing. On a route, that is otherwise an error, because
    /// it usually means that the handler wrote its rows on another connection.
    pub fn allow_empty(self) -> Self {
        Self { allow_empty: true, ..self }
    }

    /// Records `response` in `transaction`, commits, and returns the response for the handler to send.
    ///
    /// The response is final whatever its status, and retries get a replay. Its body is read into
    /// memory, and trailers are dropped. To respond without committing, drop the transaction instead.
    ///
    /// If the future is dropped, the transaction either commits with the response or rolls back.
    ///
    #[cfg_attr(feature = "axum", doc = "```")]
    #[cfg_attr(not(feature = "axum"), doc = "```ignore")]
    /// use axum::extract::State;
    /// use axum::http::StatusCode;
    /// use axum::response::{IntoResponse, Response};
    /// use deadpool_postgres::Pool;
    /// use oncekey::postgres::{Claim, Error};
    ///
    /// async fn create_order(State(pool): State<Pool>, claim: Claim, sku: String) -> Result<Response, Error> {
    ///     let mut client = pool.get().await?;
    ///     let transaction = client.transaction().await?;
    ///     transaction.execute("INSERT INTO orders (sku) VALUES ($1)", &[&sku]).await?;
    ///     claim.commit(transaction, StatusCode::CREATED.into_response()).await
    /// }
    /// # let _: axum::routing::MethodRouter<Pool> = axum::routing::post(create_order);
    /// ```
    pub async fn commit<B>(self, mut transaction: impl Transaction, response: Response<B>) -> Result<Response<B>, Error>
    where
        B: Body<Error: Into<BoxError>> + From<Bytes>,
    {
        let (head, body) = response.into_parts();
        let body = body.collect().await.map_err(|error| Error::InvalidResponse(error.into()))?.to_bytes();
        let response = Response::from_parts(head, body);
        self.complete(&mut transaction, &response).await?;
        transaction.commit_transaction().await?;
        Ok(response.map(B::from))
    }

    /// Records `response` in `transaction`, which the caller must then commit.
    pub async fn complete(
        self,
        transaction: &mut impl Transaction,
        response: &Response<impl AsRef<[u8]>>,
    ) -> Result<(), Error> {
        const COMPLETE: &str =
            "SELECT oncekey.complete($1, $2::integer, $3::jsonb, $4, $5::boolean)::text, NULL::bytea";
        let (status, headers) = (response.status(), encode_headers(response.headers())?);
        let params = [
            Param::Text(&self.value),
            Param::Text(status.as_str()),
            Param::Text(&headers),
            Param::Bytes(response.body().as_ref()),
            Param::Text(if self.allow_empty { "true" } else { "false" }),
        ];
        transaction.fetch_row(&self.schema.qualify(COMPLETE), &params).await.map(drop)
    }

    /// Lets `transaction` commit without a record, so that a retry executes again.
    ///
    /// This does nothing on a route, where the status of the handler's response decides.
    pub async fn release(self, transaction: &mut impl Transaction) -> Result<(), Error> {
        const RELEASE: &str = "SELECT oncekey.release($1)::text, NULL::bytea";
        transaction.fetch_row(&self.schema.qualify(RELEASE), &[Param::Text(&self.value)]).await.map(drop)
    }
}

/// Returns a JSON object with an array of values for each name.
fn encode_headers(headers: &HeaderMap) -> Result<String, Error> {
    let mut object = BTreeMap::<_, Vec<_>>::new();
    for (name, value) in headers {
        let value = str::from_utf8(value.as_bytes())
            .map_err(|_| Error::InvalidResponse(format!("the value of the header {name} is not UTF-8").into()))?;
        object.entry(name.as_str()).or_default().push(value);
    }
    Ok(serde_json::json!(object).to_string())
}

impl fmt::Debug for Claim {
    /// Omits the claim's value, which allows its holder to record a response.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Claim").field("operation_id", &self.operation_id).finish_non_exhaustive()
    }
}

#[cfg(feature = "axum")]
impl<S: Sync> axum_core::extract::FromRequestParts<S> for Claim {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut http::request::Parts, _: &S) -> Result<Self, Error> {
        Self::from_extensions(&parts.extensions)
    }
}
