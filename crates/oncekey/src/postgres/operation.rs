//! Claims keys in the application's transaction, without the layer (protocol rules Q1 to Q8).

use std::time::Duration;

use bytes::Bytes;
use http::Response;
use oncekey_core::Namespace;
use oncekey_core::sql::Schema;
use sha2::{Digest as _, Sha256};

use super::claim::Claim;
use super::driver::{Param, Row, Transaction};
use super::error::{BoxError, Error};

/// Work that must take effect once, such as handling a queue message.
///
/// ```
/// use http::Response;
/// use oncekey::postgres::{ClaimResult, Error, Operation};
///
/// async fn handle(client: &mut tokio_postgres::Client, id: &str, payload: &str) -> Result<(), Error> {
///     let mut transaction = client.transaction().await?;
///     match Operation::new("invoices", id, payload).claim(&mut transaction).await? {
///         ClaimResult::Claimed(claim) => {
///             transaction.execute("INSERT INTO invoices (content) VALUES ($1)", &[&payload]).await?;
///             claim.complete(&mut transaction, &Response::new("sent")).await?;
///             transaction.commit().await.map_err(|error| Error::Commit(error.into()))?;
///         }
///         // A redelivery. The commit waits until synchronous standbys have the first delivery's writes.
///         ClaimResult::Completed(_) | ClaimResult::CompletedWithoutBody(_) => {
///             transaction.commit().await.map_err(|error| Error::Commit(error.into()))?;
///         }
///         ClaimResult::InProgress => { /* deliver it again later */ }
///         ClaimResult::KeyReused | ClaimResult::Unknown => { /* move it to the dead-letter queue */ }
///     }
///     Ok(())
/// }
/// ```
#[derive(Clone, Debug)]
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

/// The result of [`Operation::claim`].
#[derive(Debug)]
#[must_use]
pub enum ClaimResult {
    /// The transaction holds the key. It cannot commit until it has completed or released the claim.
    Claimed(Claim),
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
    pub async fn claim(&self, transaction: &mut impl Transaction) -> Result<ClaimResult, Error> {
        // Each header becomes pairs of its name and one value. A repeated header is an array.
        const CLAIM: &str = "SELECT jsonb_build_array(result, claim, operation_id, status, ARRAY(
                SELECT jsonb_build_array(header.key, line)
                FROM jsonb_each(headers) AS header, jsonb_array_elements('[]'::jsonb || header.value) AS line
            ))::text, CASE WHEN result = 'completed' AND oncekey.confirm() IS NOT NULL THEN body END
            FROM oncekey.claim($1, $2, $3, $4::interval, $5, $6)";
        let ttl = format!("{} milliseconds", self.ttl.as_millis());
        let params = [
            Param::Text(&self.scope),
            Param::Text(&self.key),
            Param::Bytes(&self.fingerprint),
            Param::Text(&ttl),
            Param::Text(self.namespace.as_str()),
            Param::Text(&self.route),
        ];
        let row = transaction.fetch_row(&self.schema.qualify(CLAIM), &params).await?;
        self.decode(row).map_err(Error::Database)
    }

    fn decode(&self, (json, body): Row) -> Result<ClaimResult, BoxError> {
        type Columns = (String, Option<String>, String, Option<u16>, Vec<(String, String)>);
        let (result, claim, operation_id, status, headers): Columns = serde_json::from_str(&json)?;
        Ok(match (result.as_str(), claim, status) {
            ("claimed", Some(claim), _) => {
                ClaimResult::Claimed(Claim::new(claim, operation_id.parse()?, self.schema.clone()))
            }
            ("completed", _, Some(status)) => {
                let mut response = Response::builder().status(status);
                for (name, value) in headers {
                    response = response.header(name, value);
                }
                match body {
                    Some(body) => ClaimResult::Completed(response.body(body.into())?),
                    None => ClaimResult::CompletedWithoutBody(response.body(())?),
                }
            }
            ("in_progress", ..) => ClaimResult::InProgress,
            ("key_reused", ..) => ClaimResult::KeyReused,
            ("unknown", ..) => ClaimResult::Unknown,
            _ => return Err(format!("oncekey.claim returned the unexpected result {result}").into()),
        })
    }
}

/// Deletes up to `batch_size` expired records of all namespaces, commits, and returns their number.
/// Repeat it while that number is `batch_size`.
///
/// Call this regularly, unless the layer or a gateway uses the same schema.
pub async fn sweep(mut transaction: impl Transaction, schema: &Schema, batch_size: u32) -> Result<u32, Error> {
    const SWEEP: &str = "SELECT oncekey.sweep($1::integer)::text, NULL::bytea";
    let (deleted, _) = transaction.fetch_row(&schema.qualify(SWEEP), &[Param::Text(&batch_size.to_string())]).await?;
    let deleted = deleted.parse::<u32>().map_err(|error| Error::Database(error.into()))?;
    transaction.commit_transaction().await?;
    Ok(deleted)
}
