//! Execution attempts, and the check that a claim is still valid just before its request is sent
//! (protocol rule E10).

use std::sync::Arc;
use std::time::Duration;

use http::HeaderValue;
use oncekey_core::policy::Policy;
use oncekey_core::sql::Schema;
use oncekey_core::{EffectiveState, OwnerId, RecordId, State, Token, claim_header, effective_state};
use oncekey_store::{Clock, RecordSnapshot, StoreError, StoreHandle, fault};

/// Proof that no part of the operation was executed. An error with this type in its source chain
/// leaves the record `failed`. Any other error leaves the outcome unknown.
#[derive(Clone, Debug, thiserror::Error)]
#[error("nothing was executed: {reason}")]
pub struct NotExecuted {
    reason: String,
}

impl NotExecuted {
    /// Creates the error. `reason` is logged, so it must not contain credentials, bodies or keys.
    pub fn because(reason: impl Into<String>) -> Self {
        Self { reason: reason.into() }
    }

    /// Searches `error` and its sources for a `NotExecuted`.
    pub fn find<'a>(error: &'a (dyn std::error::Error + 'static)) -> Option<&'a Self> {
        std::iter::successors(Some(error), |error| error.source()).find_map(|error| error.downcast_ref())
    }
}

/// One execution of an operation. The HTTP layer adds it to the request extensions.
#[derive(Clone)]
pub struct Attempt {
    /// The operation ID.
    pub id: RecordId,
    /// The attempt number, starting at 1.
    pub number: u32,
    /// The record's state after the previous attempt, or `None` for the first attempt.
    pub previous_state: Option<State>,
    /// The route's policy.
    pub policy: Arc<Policy>,
    pub(crate) claim: Arc<ConfirmedClaim>,
}

impl std::fmt::Debug for Attempt {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Attempt").field("id", &self.id).field("number", &self.number).finish_non_exhaustive()
    }
}

/// A granted claim and the state needed to revalidate it.
pub(crate) struct ConfirmedClaim {
    pub(crate) store: StoreHandle,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) token: Token,
    pub(crate) owner: OwnerId,
    /// [`Clock::elapsed`] just before the last heartbeat that preceded the claim. The claim is
    /// valid for one lease period from this time.
    pub(crate) heartbeat_at: Duration,
    pub(crate) lease: Duration,
}

impl Attempt {
    /// Returns the claim to pass to `oncekey.complete`, or `None` if the route is not transactional.
    pub fn claim_header(&self) -> Option<HeaderValue> {
        self.policy.transactional.then(|| claim_header::encode(self.id, self.claim.token, &self.policy.recording))
    }

    /// Returns the PostgreSQL schema that holds the record, or `None` for any other store.
    pub fn sql_schema(&self) -> Option<&Schema> {
        self.claim.store.sql_schema()
    }

    /// Checks that this attempt may still execute. Call it immediately before sending the first
    /// byte. It can be called more than once.
    ///
    /// The check passes if the claim was confirmed less than one lease ago, counting time in
    /// suspend. Otherwise it revalidates the claim with the store.
    ///
    /// The result holds for the remainder of the lease. If the process pauses for longer before
    /// sending, other nodes see the outcome as unknown. Under `on_unknown = "hold"`, they do not
    /// execute it unless an operator resolves the record as `failed`. Under `retry`,
    /// another node may take over, and the operation then executes twice with the same key.
    pub async fn begin(&self) -> Result<(), NotExecuted> {
        fault::point("before_send").await;
        self.claim.confirm(self.id).await?;
        fault::point("after_check").await;
        Ok(())
    }
}

impl ConfirmedClaim {
    async fn confirm(&self, id: RecordId) -> Result<(), NotExecuted> {
        let since_heartbeat = self.clock.elapsed().saturating_sub(self.heartbeat_at);
        if since_heartbeat < self.lease {
            return Ok(());
        }
        let requested_at = self.clock.elapsed();
        // Box this rarely needed future so that it does not enlarge the future of every execution.
        let read = Box::pin(tokio::time::timeout(self.lease, self.renew_and_read(id))).await;
        // The process can also be paused during the read, so measure freshness from its start.
        let fresh = self.clock.elapsed().saturating_sub(requested_at) < self.lease;
        match read {
            Ok(Ok(Some(snapshot))) if fresh && self.is_valid(&snapshot) => Ok(()),
            Ok(Ok(_)) if fresh => Err(NotExecuted::because("the claim expired before the request was sent")),
            Ok(_) | Err(_) => {
                Err(NotExecuted::because("the claim is older than the lease and the store did not revalidate it"))
            }
        }
    }

    /// Renews the lease before reading, so that a claim found valid stays valid for a full lease.
    /// An expired claim is unsafe under any policy, because an operator or a node with a newer
    /// policy can take it over.
    async fn renew_and_read(&self, id: RecordId) -> Result<Option<RecordSnapshot>, StoreError> {
        self.store.heartbeat(self.owner, self.lease).await?;
        self.store.get(id).await
    }

    fn is_valid(&self, snapshot: &RecordSnapshot) -> bool {
        let record = &snapshot.record;
        // Record expiry is irrelevant here, so the clock need not be trusted.
        let trust_clock = false;
        let state = effective_state(record, snapshot.now, snapshot.owner_alive, trust_clock);
        record.token == self.token && state == EffectiveState::Processing
    }
}
