//! Execution attempts, and the check that a claim is still valid just before its request is sent
//! (protocol rule E10).

use std::sync::{Arc, Weak};
use std::time::Duration;

use http::HeaderValue;
use oncekey_core::{Identity, OperationId};
use oncekey_store::{State, Token, claim_header, fault};

use super::decide::is_running;
use super::flight::Flight;
use super::lease::Lease;
use crate::policy::Policy;

/// Proof that no part of the operation was executed. An error with this type in its source chain
/// leaves the record `failed`. Any other error leaves the outcome unknown.
#[derive(Clone, Debug, thiserror::Error)]
#[error("nothing was executed: {reason}")]
pub struct NotExecuted {
    pub(super) reason: String,
}

impl NotExecuted {
    /// Creates the error. `reason` is logged, so it must not contain credentials, bodies or keys.
    pub fn because(reason: impl Into<String>) -> Self {
        Self { reason: reason.into() }
    }

    /// Searches `error` and its sources for a `NotExecuted`.
    #[doc(hidden)]
    pub fn find<'a>(error: &'a (dyn std::error::Error + 'static)) -> Option<&'a Self> {
        std::iter::successors(Some(error), |error| error.source()).find_map(|error| error.downcast_ref())
    }
}

/// One execution of an operation. The HTTP layer adds it to the request extensions.
#[derive(Clone)]
pub struct Attempt {
    /// The operation ID.
    pub id: OperationId,
    /// The attempt number, starting at 1.
    pub number: u32,
    /// The record's state after the previous attempt, or `None` for the first attempt.
    pub previous_state: Option<State>,
    /// The route's policy.
    #[doc(hidden)]
    pub policy: Arc<Policy>,
    pub(crate) identity: Identity,
    /// The operation ID that is derived from the key alone. If this request followed a redirect, it has a separate
    /// record, and `id` differs from this ID. The HTTP layer sets this field.
    pub(crate) first_id: Option<OperationId>,
    pub(super) token: Token,
    pub(super) lease: Arc<Lease>,
    pub(super) flight: Weak<Flight>,
    /// When the node sent its last successful heartbeat before the claim, on the node's monotonic clock. For one lease
    /// period from then, the claim is known to be valid without asking the store.
    pub(super) heartbeat_at: Duration,
}

impl std::fmt::Debug for Attempt {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Attempt").field("id", &self.id).field("number", &self.number).finish_non_exhaustive()
    }
}

impl Attempt {
    /// Returns an idempotency key for a call to another service, such as a payment provider.
    ///
    /// The key is a UUID. It is the same for every attempt of the operation, and differs for each `name`.
    ///
    /// The key prevents a duplicate only while that service remembers it, which Stripe does for 24 hours. A retry of a
    /// failed or transactional attempt can arrive later, and would charge again. To prevent that, commit a row for the
    /// payment before you call the provider, and stop calling the provider before the row reaches that age.
    ///
    /// If a client reuses its key, for example after `ttl`, the new operation gets the same derived key. The provider
    /// may then return the earlier charge instead of making a new one. To avoid crediting that charge twice, save the
    /// provider's charge ID in a unique column. Record the amount that the provider reports.
    pub fn derive_key(&self, name: &str) -> String {
        self.id.derive_key(self.identity.scope().value(), name)
    }

    /// Returns the claim of a [transactional route](crate::Route::transactional), or `None` on any other route.
    ///
    /// Pass it to the SQL function `oncekey.complete` or `oncekey.complete_text` as the last statement of your
    /// transaction. Then commit, and send the response that you recorded. The function fails if another attempt has
    /// taken over the key, so that only one attempt can commit (protocol rule X2).
    ///
    /// The value is ASCII, and the request header `Oncekey-Claim` has it too. Do not log it, because it allows its
    /// holder to record a response.
    pub fn claim_header(&self) -> Option<HeaderValue> {
        self.policy.transactional.then(|| claim_header::encode(self.id, self.token, &self.policy.recording))
    }
}

#[doc(hidden)]
impl Attempt {
    /// Returns whether the engine has finished recording the outcome. A streamed response may continue after that.
    pub fn is_settled(&self) -> bool {
        self.flight.strong_count() == 0
    }

    /// Checks that this attempt may still execute. Call it immediately before sending the first
    /// byte. It can be called more than once.
    ///
    /// The check passes at once if the claim was confirmed less than one lease period ago, including any time for which
    /// the machine was suspended. Otherwise it asks the store whether the claim is still valid.
    ///
    /// A successful check holds only until the lease expires. If the process pauses for longer than that before it
    /// sends the request, other nodes see the outcome as unknown. With `on_unknown = "hold"`, they do not execute the
    /// operation unless an operator resolves the record as `failed`. With `on_unknown = "retry"`, another node may
    /// claim the key, and the operation then executes twice.
    pub async fn begin(&self) -> Result<(), NotExecuted> {
        fault::point("before_send").await;
        if !self.lease.is_recent(self.heartbeat_at) {
            // Box this rarely needed future so that it does not enlarge the future of every execution.
            Box::pin(self.revalidate()).await?;
        }
        fault::point("after_check").await;
        Ok(())
    }

    /// Asks the store whether the claim is still valid. It renews the lease before it reads the record, so that a valid
    /// claim stays valid for a full lease period.
    ///
    /// Fails if the claim has expired, even if the route's `on_unknown` setting forbids a second attempt. An operator,
    /// or a node with newer settings, could still allow one, and the operation would then run twice.
    async fn revalidate(&self) -> Result<(), NotExecuted> {
        let Lease { store, clock, owner, duration, .. } = &*self.lease;
        let requested_at = clock.elapsed();
        let renew_and_read = async {
            store.heartbeat(*owner, *duration).await?;
            store.get(self.id).await
        };
        match tokio::time::timeout(*duration, renew_and_read).await {
            // Trust the result only if the store calls began less than one lease period ago. The process may have been
            // paused while they ran.
            Ok(Ok(found)) if self.lease.is_recent(requested_at) => {
                let is_valid = found.is_some_and(|found| found.record.token == self.token && is_running(&found));
                is_valid
                    .then_some(())
                    .ok_or_else(|| NotExecuted::because("the claim expired before the request was sent"))
            }
            _ => Err(NotExecuted::because("the claim is older than the lease and the store did not revalidate it")),
        }
    }
}
