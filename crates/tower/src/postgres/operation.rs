//! Claims keys in the application's transaction, without the layer (protocol rules Q1 to Q8).

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use http::{HeaderMap, Response};
use oncekey_core::sql::Schema;
use oncekey_core::{Namespace, OperationId};
use sha2::{Digest as _, Sha256};

use super::error::{BoxError, Error};
use super::transaction::{Expression, Transaction};

/// Work that must take effect once, such as handling a queue message.
///
/// The schema must be installed, for example with [`migrate`](super::migrate). Unless the layer or a gateway uses it too,
/// run `SELECT oncekey.sweep()` regularly, which deletes expired records.
///
/// ```
/// use http::Response;
/// use oncekey_tower::postgres::{ClaimResult, Error, Operation};
///
/// async fn handle(client: &mut tokio_postgres::Client, id: &str, payload: &str) -> Result<(), Error> {
///     let mut transaction = client.transaction().await?;
///     match Operation::new("invoices", id, payload).claim(&mut transaction).await? {
///         ClaimResult::Claimed(claim) => {
///             transaction.execute("INSERT INTO invoices (content) VALUES ($1)", &[&payload]).await?;
///             claim.complete(&mut transaction, &Response::new("sent")).await?;
///             transaction.commit().await?;
///         }
///         // A redelivery. The commit waits until synchronous standbys have the first delivery's writes.
///         ClaimResult::Completed(_) | ClaimResult::CompletedWithoutBody(_) => transaction.commit().await?,
///         ClaimResult::InProgress => { /* deliver it again later */ }
///         ClaimResult::KeyReused | ClaimResult::Unknown => { /* move it to the dead-letter queue */ }
///     }
///     Ok(())
/// }
/// ```
#[derive(Clone)]
#[must_use]
pub struct Operation {
    scope: String,
    key: String,
    fingerprint: [u8; 32],
    ttl: Duration,
    namespace: Namespace,
    route: String,
    schema: Schema,
}

/// The result of [`Operation::claim`]. It is exhaustive, because no default is safe for a result that you do not know.
#[derive(Debug)]
#[must_use]
pub enum ClaimResult {
    /// The transaction holds the key. It cannot commit until it has completed or released the claim.
    Claimed(OperationClaim),
    /// The operation has already taken effect, with this response. Commit before you act on it: that waits until
    /// the synchronous standbys have the operation.
    Completed(Response<Bytes>),
    /// Like `Completed`, but the client that recorded the response did not store its body.
    CompletedWithoutBody(Response<()>),
    /// Another transaction, or a claim with a lease, holds the key. Try again later, in a new transaction.
    InProgress,
    /// The key was used with a different payload.
    KeyReused,
    /// Another client claimed the key with a lease, and the operation may have taken effect. Do not repeat it
    /// until an operator has resolved the record.
    Unknown,
}

impl Operation {
    /// Identifies an operation by its `key` within a `scope`, such as an account or a consumer's name.
    /// A retry must have the same `payload`, byte for byte. Only its hash is stored.
    ///
    /// The scope has 1 to 255 characters without control characters, and the key has 1 to 255 visible
    /// ASCII characters. Otherwise [`claim`](Self::claim) fails with SQLSTATE `22023`.
    pub fn new(scope: impl Into<String>, key: impl Into<String>, payload: impl AsRef<[u8]>) -> Self {
        Self {
            scope: scope.into(),
            key: key.into(),
            fingerprint: Sha256::digest(payload).into(),
            ttl: Duration::from_hours(48),
            namespace: Namespace::default(),
            route: String::new(),
            schema: Schema::default(),
        }
    }

    /// Sets how long the record lasts. A later retry executes again. Defaults to 48 hours.
    pub fn ttl(self, ttl: Duration) -> Self {
        Self { ttl, ..self }
    }

    /// Separates services that share the schema. Defaults to `default`.
    pub fn namespace(self, namespace: Namespace) -> Self {
        Self { namespace, ..self }
    }

    /// Sets the label that operators see as the record's route. It is not part of the identity.
    pub fn route(self, route: impl Into<String>) -> Self {
        Self { route: route.into(), ..self }
    }

    /// Sets the schema that holds oncekey's functions. Defaults to `oncekey`.
    pub fn schema(self, schema: Schema) -> Self {
        Self { schema, ..self }
    }

    /// Claims the key for `transaction`, without waiting for any other transaction. A rollback or a
    /// lost connection frees the key, and so does leaving the transaction idle for ten minutes.
    ///
    /// # Errors
    ///
    /// [`Error::NotInTransaction`] for a pool or an idle connection, and [`Error::Database`] if a statement fails.
    /// After any error, or if the future is dropped, roll back.
    pub async fn claim(&self, transaction: &mut impl Transaction) -> Result<ClaimResult, Error> {
        // The value is a line of JSON, followed by the body. Each header becomes pairs of its name and one value.
        const CLAIM: &str = r"(
            SELECT convert_to(jsonb_build_array(result, claim, operation_id, status, body IS NOT NULL, ARRAY(
                SELECT jsonb_build_array(header.key, line)
                FROM jsonb_each(headers) AS header, jsonb_array_elements('[]'::jsonb || header.value) AS line
            ))::text || E'\n', 'UTF8')
                || coalesce(CASE WHEN result = 'completed' AND oncekey.confirm() IS NOT NULL THEN body END, '')
            FROM oncekey.claim(convert_from($1, 'UTF8'), convert_from($2, 'UTF8'), $3,
                convert_from($4, 'UTF8')::interval, convert_from($5, 'UTF8'), convert_from($6, 'UTF8'))
        )";
        let ttl = format!("{} milliseconds", self.ttl.as_millis());
        let params = [
            self.scope.as_bytes(),
            self.key.as_bytes(),
            &self.fingerprint,
            ttl.as_bytes(),
            self.namespace.as_str().as_bytes(),
            self.route.as_bytes(),
        ];
        let claim = Expression { sql: CLAIM, schema: &self.schema, params: &params };
        self.decode(claim.in_transaction(transaction).await?.into()).map_err(Error::Database)
    }

    fn decode(&self, mut value: Bytes) -> Result<ClaimResult, BoxError> {
        type Columns = (String, Option<String>, String, Option<u16>, bool, Vec<(String, String)>);
        let line_end = value.iter().position(|byte| *byte == b'\n').ok_or("the claim's result is incomplete")?;
        let body = value.split_off(line_end + 1);
        let (result, claim, operation_id, status, has_body, headers): Columns = serde_json::from_slice(&value)?;
        Ok(match (result.as_str(), claim, status) {
            ("claimed", Some(value), _) => ClaimResult::Claimed(OperationClaim {
                value,
                operation_id: operation_id.parse()?,
                scope: self.scope.clone(),
                schema: self.schema.clone(),
            }),
            ("completed", _, Some(status)) => {
                let mut response = Response::builder().status(status);
                for (name, value) in headers {
                    response = response.header(name, value);
                }
                if has_body {
                    ClaimResult::Completed(response.body(body)?)
                } else {
                    ClaimResult::CompletedWithoutBody(response.body(())?)
                }
            }
            ("in_progress", ..) => ClaimResult::InProgress,
            ("key_reused", ..) => ClaimResult::KeyReused,
            ("unknown", ..) => ClaimResult::Unknown,
            _ => return Err(format!("oncekey.claim returned the unexpected result {result}").into()),
        })
    }
}

impl fmt::Debug for Operation {
    /// Omits the scope and key to keep them out of logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Operation")
            .field("namespace", &self.namespace)
            .field("route", &self.route)
            .finish_non_exhaustive()
    }
}

/// A key that a transaction holds, from [`Operation::claim`].
///
/// PostgreSQL refuses to commit that transaction until it has completed or released the claim.
#[must_use = "the transaction must complete or release the claim before it commits"]
pub struct OperationClaim {
    value: String,
    operation_id: OperationId,
    scope: String,
    schema: Schema,
}

impl OperationClaim {
    /// Returns the operation ID, which is the same for every attempt.
    pub fn operation_id(&self) -> OperationId {
        self.operation_id
    }

    /// Returns an idempotency key for a call to another service. See [`Attempt::derive_key`](crate::Attempt::derive_key).
    pub fn derive_key(&self, name: &str) -> String {
        self.operation_id.derive_key(&self.scope, name)
    }

    /// Records `response` in `transaction`, for later claims of the key. Commit afterwards.
    ///
    /// # Errors
    ///
    /// [`Error::Database`] if `transaction` is not the one that made the claim. After any error, or if the future is
    /// dropped, roll back.
    pub async fn complete(
        self,
        transaction: &mut impl Transaction,
        response: &Response<impl AsRef<[u8]>>,
    ) -> Result<(), Error> {
        const COMPLETE: &str = "boolsend(oncekey.complete(convert_from($1, 'UTF8'), \
            convert_from($2, 'UTF8')::integer, convert_from($3, 'UTF8')::jsonb, $4))";
        let (status, headers) = (response.status(), encode_headers(response.headers())?);
        let params = [self.value.as_bytes(), status.as_str().as_bytes(), headers.as_bytes(), response.body().as_ref()];
        self.end(transaction, COMPLETE, &params).await
    }

    /// Lets `transaction` commit without a record, so that a retry executes again. It fails like
    /// [`complete`](Self::complete).
    pub async fn release(self, transaction: &mut impl Transaction) -> Result<(), Error> {
        self.end(transaction, "boolsend(oncekey.release(convert_from($1, 'UTF8')))", &[self.value.as_bytes()]).await
    }

    /// No other transaction can see the claim, so the server refuses those itself.
    async fn end(&self, transaction: &mut impl Transaction, sql: &str, params: &[&[u8]]) -> Result<(), Error> {
        let sql = format!("SELECT {} AS result", self.schema.qualify(sql));
        transaction.query_bytes(&sql, params).await.map(drop).map_err(Error::database)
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

impl fmt::Debug for OperationClaim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OperationClaim").field("operation_id", &self.operation_id).finish_non_exhaustive()
    }
}
