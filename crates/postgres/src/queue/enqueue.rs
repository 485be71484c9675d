//! Enqueues operations in batches. Each claim commits together with its request.
//!
//! Enqueueing has its own writer, so large or numerous requests do not delay immediate claims. The
//! statements are variants of those in `claims`.
//!
//! The queue is the table `idempotency_queue`. A *turn* is an operation's position in arrival order.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use oncekey_core::RecordId;
use oncekey_store::{Claim, QueuedRequest};
use tokio_postgres::types::Type;

use crate::connection::Session;
use crate::connection::writer::{BatchWrite, ItemResult};
use crate::error::PgError;
use crate::records::claims::{
    CLAIM_PARAMS, CLAIMS, ClaimAttempt, EXPECTED_PARAMS, ExpectedColumns, PendingClaim, Purpose, collect_results,
    insert_sql, query_with_claims, replace_ctes,
};
use crate::sql::{FEW_ROWS_HINT, NOW, Statement};

/// See [`oncekey_store::OperationQueue::enqueue`].
pub(crate) struct Enqueue {
    claim: PendingClaim,
    request: QueuedRequest,
}

impl Enqueue {
    pub(crate) fn new(claim: Arc<Claim>, request: QueuedRequest) -> Self {
        Self { claim: PendingClaim::new(claim), request }
    }
}

/// Returns the end of a statement that has the CTEs `claims` and `granted`. It stores the requests of the
/// granted claims, replacing leftover requests, and selects those claims.
///
/// The parameters from number `first_param` are the requests and the namespace.
/// `enqueued_at` is the SQL for the enqueue time.
///
/// `IS TRUE` makes PostgreSQL look up `granted` in a hash table. A join would take quadratic time.
fn store_requests_sql(first_param: usize, enqueued_at: &str) -> String {
    let (requests, namespace) = (first_param, first_param + 1);
    format!(
        "added AS MATERIALIZED (
             SELECT id, token, ordinal, hashtextextended(concat_ws(' ', namespace, scope_source, account_id), 0) AS scope
             FROM claims WHERE (id IN (SELECT id FROM granted)) IS TRUE
         ), stored_requests AS (
             INSERT INTO oncekey.idempotency_queue (namespace, id, token, request, enqueued_at, scope, turn)
             SELECT ${namespace}, id, token, (${requests}::bytea[])[ordinal], {enqueued_at}, scope,
                 nextval('oncekey.idempotency_turns')
             FROM added ORDER BY ordinal
             ON CONFLICT (id) DO UPDATE SET token = excluded.token, request = excluded.request,
                 enqueued_at = excluded.enqueued_at, scope = excluded.scope, turn = excluded.turn, due_at = NULL
         )
         SELECT id, attempts, started_at FROM granted"
    )
}

/// Inserts new records with their requests.
static ENQUEUE: Statement = Statement::new(|| {
    format!(
        "WITH claims AS MATERIALIZED (SELECT * FROM ({CLAIMS}) AS claim WHERE {FEW_ROWS_HINT}),
         granted AS ({insert_claims}),
         {store_requests}",
        insert_claims = insert_sql("claims", Purpose::Enqueue),
        store_requests = store_requests_sql(CLAIM_PARAMS + 1, NOW)
    )
});

/// Replaces existing records and stores their requests.
///
/// The old record's `created_at` may be in the future if a server with a different clock wrote it. The
/// enqueue time is raised to match, because a request that is older than its record is deleted as an
/// orphan.
static REENQUEUE: Statement = Statement::new(|| {
    let enqueued_at = "(SELECT greatest(created_at, started_at) FROM granted WHERE granted.id = added.id)";
    format!(
        "WITH {}, {}",
        replace_ctes(Purpose::Enqueue),
        store_requests_sql(CLAIM_PARAMS + EXPECTED_PARAMS + 1, enqueued_at)
    )
});

impl BatchWrite for Enqueue {
    type Output = ClaimAttempt;
    type State = ();

    fn id(&self) -> RecordId {
        self.claim.id()
    }

    fn size(&self) -> usize {
        self.request.0.len()
    }

    async fn write(
        batch: &[&Self],
        session: &Session,
        lock_timeout: Duration,
        (): &mut (),
    ) -> Result<Vec<ItemResult<Self>>, PgError> {
        let namespace = session.server().namespace().as_str();
        let mut results = HashMap::with_capacity(batch.len());
        let replacing: Vec<&Self> = batch.iter().filter(|item| item.claim.replaces()).copied().collect();
        if !replacing.is_empty() {
            let (claims, requests) = claims_and_requests(&replacing);
            let expected = ExpectedColumns::new(&claims);
            let [token, state, expired, cause] = expected.params();
            let extra_params =
                [token, state, expired, cause, (&requests as _, Type::BYTEA_ARRAY), (&namespace as _, Type::TEXT)];
            let rows = query_with_claims(&REENQUEUE, &claims, &extra_params, session, lock_timeout).await?;
            collect_results(&mut results, &rows)?;
        }
        // A replacement may have failed because the expected record was deleted. The key is then free,
        // so such claims are also tried as inserts.
        let remaining: Vec<&Self> = batch
            .iter()
            .filter(|item| !item.claim.must_exist() && !results.contains_key(&item.id()))
            .copied()
            .collect();
        if !remaining.is_empty() {
            let (claims, requests) = claims_and_requests(&remaining);
            let extra_params = [(&requests as _, Type::BYTEA_ARRAY), (&namespace as _, Type::TEXT)];
            let rows = query_with_claims(&ENQUEUE, &claims, &extra_params, session, lock_timeout).await?;
            collect_results(&mut results, &rows)?;
        }
        Ok(batch.iter().map(|item| results.remove(&item.id())).collect())
    }
}

fn claims_and_requests<'a>(batch: &[&'a Enqueue]) -> (Vec<&'a PendingClaim>, Vec<&'a [u8]>) {
    batch.iter().map(|item| (&item.claim, &item.request.0[..])).unzip()
}
