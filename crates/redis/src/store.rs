//! The store type and its trait implementations, which delegate to `records`, `admin` and `queue`.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::join;
use oncekey_core::{Namespace, OwnerId, RecordId, Scope, Timestamp, Token};
use oncekey_store::transfer::StoreTransfer as _;
use oncekey_store::{
    ActionResult, AdminCommand, AuditFilter, AuditPage, Claim, ClaimResult, Cursor, Filter, Gauges, Guarantee,
    OperationQueue, Operator, Outcome, Page, QueuedRequest, RecordSnapshot, ReservedOperation, Resolution,
    ResolveResult, RetrySchedule, Stats, Store, StoreAdmin, StoreError, StoreHandle, SweepStats, WriteResult,
    resolve_as_admin,
};

use crate::admin::{self, audit_log, gauges, listing};
use crate::connection::{Call, RedisClient};
use crate::options::RedisOptions;
use crate::queue::{self, Scheduler};
use crate::records::batch::Batcher;
use crate::records::notifications::CompletionListener;
use crate::records::{self, claims, outcomes, sweep};
use crate::schema::keys;
use crate::scripts::{CLAIM, SETTLE};
use crate::{guarantee, schema};

/// A store backed by Redis or Valkey. Dropping it closes its connections, but does not cancel
/// commands that were already sent.
pub struct RedisStore {
    pub(crate) client: Arc<RedisClient>,
    claims: Batcher,
    outcomes: Batcher,
    listener: CompletionListener,
    scheduler: Scheduler,
    /// Serves `reserve_except`, whose queue lengths leave out one scope.
    except_scheduler: Scheduler,
}

impl RedisStore {
    /// Connects and checks the layout version without writing. See also [`migrate`](crate::migrate).
    ///
    /// Returns `NotApplied` if no master is available, and `Misconfigured` if the credentials,
    /// certificate file or layout version are invalid.
    pub async fn open(options: RedisOptions) -> Result<Self, StoreError> {
        let client = Arc::new(RedisClient::new(options)?);
        schema::check(&client).await?;
        Ok(Self {
            // A claim is not sent again after a lost reply. The lost command could still reach Redis
            // after the key has been released, and would then claim the key again. The engine removes
            // such a claim only if it has seen the error.
            claims: Batcher::start(&client, |client, bucket| Call {
                wait_for_replicas: true,
                at_most_once: true,
                ..client.script(&CLAIM, bucket)
            }),
            outcomes: Batcher::start(&client, |client, bucket| client.script(&SETTLE, bucket)),
            client,
            listener: CompletionListener::default(),
            scheduler: Scheduler::default(),
            except_scheduler: Scheduler::default(),
        })
    }

    /// Atomically deletes a claim and its index entries, for callers that record the outcome in
    /// another store. Does nothing if the claim has been taken over.
    pub async fn withdraw(&self, id: RecordId, token: Token) -> Result<(), StoreError> {
        Ok(outcomes::withdraw(&self.client, &self.outcomes, id, token).await?)
    }
}

impl std::fmt::Debug for RedisStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RedisStore").field("url", &self.describe()).finish_non_exhaustive()
    }
}

#[async_trait]
impl Store for RedisStore {
    async fn claim(&self, claim: Claim) -> Result<ClaimResult, StoreError> {
        claim.check_namespace(self.namespace())?;
        claims::claim(&self.client, &self.claims, &claim).await
    }

    async fn record_outcome(&self, id: RecordId, token: Token, outcome: Outcome) -> Result<WriteResult, StoreError> {
        Ok(outcomes::record_outcome(&self.client, &self.outcomes, id, token, &outcome).await?)
    }

    async fn get(&self, id: RecordId) -> Result<Option<RecordSnapshot>, StoreError> {
        Ok(records::get(&self.client, id).await?)
    }

    async fn get_metadata(&self, ids: &[RecordId]) -> Result<Vec<RecordSnapshot>, StoreError> {
        Ok(records::get_metadata(&self.client, ids).await?)
    }

    fn watch_completion(&self, ids: &[RecordId]) -> Option<Pin<Box<dyn Future<Output = ()> + Send>>> {
        Some(self.listener.watch(&self.client, ids))
    }

    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError> {
        let renewal = records::heartbeat(&self.client, owner, lease);
        let restore = join(schema::restore_marker(&self.client), schema::register(&self.client, self.namespace()));
        let (now, _) = join(renewal, restore).await;
        let now = now?;
        // A node must not use a store that is being copied. `oncekey copy` sets a marker in the store
        // and then checks for leases. Writing the lease before reading the marker ensures that at
        // least one side notices the other.
        if let Some(Err(refusal)) = self.copy_marker().await?.map(|marker| marker.check_in_service()) {
            self.release_lease(owner).await?;
            return Err(refusal);
        }
        Ok(now)
    }

    async fn release_lease(&self, owner: OwnerId) -> Result<(), StoreError> {
        Ok(records::release_lease(&self.client, owner).await?)
    }

    async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError> {
        Ok(sweep::sweep(&self.client, now, limit).await?)
    }

    async fn add_replays(&self, replays: &[(RecordId, u32)]) -> Result<(), StoreError> {
        Ok(records::add_replays(&self.client, replays).await?)
    }

    async fn resolve(&self, id: RecordId, resolution: Resolution) -> Result<ResolveResult, StoreError> {
        resolve_as_admin(self, id, resolution).await
    }

    async fn guarantee(&self) -> Result<Guarantee, StoreError> {
        Ok(guarantee::guarantee(&self.client).await?)
    }

    fn namespace(&self) -> &Namespace {
        self.client.keys().namespace()
    }

    fn describe(&self) -> String {
        self.client.options().location()
    }

    fn into_handle(self: Arc<Self>) -> StoreHandle {
        StoreHandle::full(self)
    }
}

#[async_trait]
impl StoreAdmin for RedisStore {
    async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError> {
        Ok(listing::list(&self.client, filter, cursor, limit).await?)
    }

    async fn apply(&self, ids: &[RecordId], command: &AdminCommand) -> Result<Vec<ActionResult>, StoreError> {
        Ok(admin::apply(&self.client, ids, command).await?)
    }

    async fn audit_log(
        &self,
        filter: &AuditFilter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<AuditPage, StoreError> {
        Ok(audit_log::list(&self.client, filter, cursor, limit).await?)
    }

    async fn log_sweep(&self, stats: SweepStats, operator: &Operator) -> Result<(), StoreError> {
        Ok(audit_log::log_sweep(&self.client, stats, operator).await?)
    }

    async fn stats(&self) -> Result<Stats, StoreError> {
        Ok(gauges::stats(&self.client).await?)
    }

    async fn gauges(&self) -> Result<Gauges, StoreError> {
        Ok(gauges::gauges(&self.client).await?)
    }
}

#[async_trait]
impl OperationQueue for RedisStore {
    async fn enqueue(&self, claim: Claim, request: QueuedRequest) -> Result<ClaimResult, StoreError> {
        claim.check_namespace(self.namespace())?;
        claims::read_and_claim(&self.client, &claim, Some(&request)).await
    }

    async fn reserve_due(&self, limit: u32, reserve_for: Duration) -> Result<Vec<ReservedOperation>, StoreError> {
        Ok(self.scheduler.reserve_due(&self.client, &[], limit, reserve_for).await?)
    }

    async fn reschedule(&self, id: RecordId, token: Token, schedule: RetrySchedule) -> Result<bool, StoreError> {
        Ok(queue::reschedule(&self.client, id, token, schedule).await?)
    }

    async fn discard(&self, id: RecordId, queue_token: Token) -> Result<(), StoreError> {
        Ok(queue::discard(&self.client, id, queue_token).await?)
    }

    async fn load_request(&self, id: RecordId) -> Result<Option<(Token, QueuedRequest)>, StoreError> {
        Ok(queue::load_request(&self.client, id).await?)
    }

    async fn reserve_except(
        &self,
        scope: &Scope,
        limit: u32,
        reserve_for: Duration,
    ) -> Result<Vec<ReservedOperation>, StoreError> {
        let except = keys::scope_digest(self.namespace(), scope);
        Ok(self.except_scheduler.reserve_due(&self.client, &except, limit, reserve_for).await?)
    }

    async fn queued_bytes(&self, scope: Option<&Scope>) -> Result<u64, StoreError> {
        let scope = scope.map(|scope| keys::scope_digest(self.namespace(), scope));
        Ok(queue::queued_bytes(&self.client, scope).await?)
    }
}
