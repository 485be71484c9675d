//! The tiered `Store` implementation. Redis serves duplicates, and the durable tier handles every write.
//!
//! The durable tier is the store behind Redis, such as PostgreSQL. The `fault::broken` branches let
//! tests disable a safety rule, to show that they detect the violation.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::{join_all, select};
use oncekey_core::{Event, Namespace, OwnerId, RecordId, Scope, State, Timestamp, Token};
use oncekey_store::{
    ActionResult, AdminCommand, AuditFilter, AuditPage, Claim, ClaimResult, Clock, Cursor, Filter, Gauges, Guarantee,
    OperationQueue, Operator, Outcome, Page, QueuedRequest, RecordSnapshot, Reencryption, ReservedOperation,
    Resolution, ResolveResult, RetrySchedule, ShadowCount, ShadowStats, Stats, Store, StoreAdmin, StoreError,
    StoreHandle, SweepStats, WriteResult, fault,
};
use oncekey_store_redis::{CacheLookup, RedisOptions};

use crate::cache::{CacheTier, Timeouts};
use crate::durable_time::DurableTime;
use crate::entry;

/// A durable store with a Redis cache. It has the guarantee level of the durable store.
pub struct TieredStore {
    durable: StoreHandle,
    cache: CacheTier,
    time: DurableTime,
}

impl TieredStore {
    /// Puts Redis in front of `durable`. It connects lazily, so Redis need not be available.
    /// `clock` is used only for elapsed time. The cache uses the namespace of `durable`.
    ///
    /// Fails with `Misconfigured` if a file named in the options is unusable.
    pub fn new(
        durable: impl Into<StoreHandle>,
        redis: RedisOptions,
        clock: Arc<dyn Clock>,
    ) -> Result<Self, StoreError> {
        Self::with_timeouts(durable, redis, clock, Timeouts::default())
    }

    /// Like [`TieredStore::new`], with custom timeouts.
    pub fn with_timeouts(
        durable: impl Into<StoreHandle>,
        redis: RedisOptions,
        clock: Arc<dyn Clock>,
        timeouts: Timeouts,
    ) -> Result<Self, StoreError> {
        let durable: StoreHandle = durable.into();
        let cache = CacheTier::new(redis.with_namespace(durable.namespace().clone()), timeouts)?;
        Ok(Self { durable, cache, time: DurableTime::new(clock) })
    }

    /// Looks up a record in Redis. Returns the lookup, whose time is needed to cache a record later,
    /// and the cached record if it is usable.
    ///
    /// An entry with `own_token` is ignored. The caller is resending its claim after a lost reply and
    /// needs `Granted` from the durable tier. A cache hit would report it as a duplicate of itself.
    async fn get_cached(
        &self,
        id: RecordId,
        own_token: Option<Token>,
    ) -> (Option<CacheLookup>, Option<RecordSnapshot>) {
        let lookup = self.cache.get(id).await;
        let entry = lookup.as_ref().and_then(|lookup| lookup.entry.as_ref());
        let entry = entry.filter(|entry| Some(entry.token) != own_token);
        let found = entry.and_then(|entry| entry::to_snapshot(entry, id, self.time.now()?));
        (lookup, found)
    }

    /// Returns the cached record if there is one. Otherwise runs the claim on the durable tier.
    async fn claim_with(
        &self,
        cache_key: Option<(RecordId, Token)>,
        durable_claim: impl Future<Output = Result<ClaimResult, StoreError>> + Send,
    ) -> Result<ClaimResult, StoreError> {
        let (lookup, found) = match cache_key {
            Some((id, own_token)) => self.get_cached(id, Some(own_token)).await,
            None => (None, None),
        };
        if let Some(found) = found {
            return Ok(ClaimResult::Exists(Box::new(found)));
        }
        let now = |result: &ClaimResult| match result {
            ClaimResult::Granted { now, .. } => Some(*now),
            ClaimResult::Exists(found) => Some(found.now),
        };
        let result = self.observe_time(durable_claim, now).await?;
        if let (ClaimResult::Exists(found), Some(lookup)) = (&result, lookup) {
            if lookup.entry.is_none() && fault::broken("grant_on_cache_miss") {
                return Ok(ClaimResult::Granted { attempt: found.record.attempts, now: found.now });
            }
            self.cache.put(lookup.at, found).await;
        }
        Ok(result)
    }

    /// Notifies waiters if an application has completed the record with `oncekey.complete`. That
    /// SQL function cannot reach Redis, so the node that reads the record sends the notification.
    fn announce_commit(&self, found: Option<&RecordSnapshot>) {
        if let Some(RecordSnapshot { record, .. }) = found
            && record.transactional
            && record.state == State::Completed
        {
            self.cache.notify_completion(record.identity.id(), record.token);
        }
    }

    /// Awaits a durable call and updates the clock estimate from its result.
    async fn observe_time<T>(
        &self,
        call: impl Future<Output = Result<T, StoreError>> + Send,
        now: impl FnOnce(&T) -> Option<Timestamp>,
    ) -> Result<T, StoreError> {
        let sent_at = self.time.elapsed();
        let result = call.await?;
        if let Some(now) = now(&result) {
            self.time.observe(now, sent_at);
        }
        Ok(result)
    }

    /// Reads the metadata of cache misses from the durable tier and caches it.
    async fn read_through(
        &self,
        ids: &[RecordId],
        lookups: &[Option<CacheLookup>],
    ) -> Result<Vec<RecordSnapshot>, StoreError> {
        let found =
            self.observe_time(self.durable.get_metadata(ids), |found| found.first().map(|found| found.now)).await?;
        let puts = found.iter().filter_map(|found| {
            let index = ids.iter().position(|id| *id == found.record.identity.id())?;
            Some(self.cache.put(lookups[index].as_ref()?.at, found))
        });
        join_all(puts).await;
        Ok(found)
    }

    /// Runs `change` between two invalidations. The first leaves no stale entry if the process crashes
    /// right after the change. The second removes an old record that another node cached during a slow
    /// change. The change proceeds even if Redis is unavailable.
    async fn with_invalidation<T>(
        &self,
        ids: &[RecordId],
        change: impl Future<Output = Result<T, StoreError>> + Send,
    ) -> Result<T, StoreError> {
        if fault::broken("skip_cache_invalidation") {
            return change.await;
        }
        self.cache.invalidate(ids).await;
        let result = change.await;
        let acknowledged = self.cache.invalidate(ids).await;
        let failed: Vec<_> = ids.iter().filter(|id| !acknowledged.contains(id)).copied().collect();
        if !failed.is_empty() {
            tracing::warn!(
                records = failed.len(),
                "cannot invalidate changed records in Redis; retries may get stale responses for ten seconds"
            );
            self.cache.retry_invalidation(failed);
        }
        result
    }
}

/// Returns the ID and token to look up, or `None` for a claim that replaces a record. A cache hit would
/// keep that claim from reaching the durable tier, which alone can replace the record.
fn cache_key(claim: &Claim) -> Option<(RecordId, Token)> {
    claim.replaces.is_none().then(|| (claim.identity.id(), claim.token))
}

impl std::fmt::Debug for TieredStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TieredStore").field("location", &self.describe()).finish_non_exhaustive()
    }
}

#[async_trait]
impl Store for TieredStore {
    async fn claim(&self, claim: Claim) -> Result<ClaimResult, StoreError> {
        self.claim_with(cache_key(&claim), self.durable.claim(claim)).await
    }

    async fn record_outcome(&self, id: RecordId, token: Token, outcome: Outcome) -> Result<WriteResult, StoreError> {
        let now = |recorded: &WriteResult| match recorded {
            WriteResult::Written { now, .. } => Some(*now),
            WriteResult::Fenced(found) => found.as_ref().map(|found| found.now),
        };
        let is_release = outcome.event == Event::Release;
        let recorded = self.observe_time(self.durable.record_outcome(id, token, outcome), now).await?;
        if is_release {
            // A release frees the key, so the client may reuse it at once for a different request. Wait
            // for the invalidation, or the cached fingerprint would reject that request as
            // `key-reused`.
            self.cache.invalidate(&[id]).await;
        }
        match &recorded {
            WriteResult::Written { .. } => self.cache.notify_completion(id, token),
            WriteResult::Fenced(found) => self.announce_commit(found.as_deref()),
        }
        Ok(recorded)
    }

    /// Bypasses the cache. Callers use the result to decide on writes, so it must not be stale.
    async fn get(&self, id: RecordId) -> Result<Option<RecordSnapshot>, StoreError> {
        let found = self.observe_time(self.durable.get(id), |found| found.as_ref().map(|found| found.now)).await?;
        self.announce_commit(found.as_ref());
        Ok(found)
    }

    async fn get_metadata(&self, ids: &[RecordId]) -> Result<Vec<RecordSnapshot>, StoreError> {
        let mut found = Vec::new();
        let mut misses = Vec::new();
        let mut lookups = Vec::new();
        for (id, (lookup, cached)) in ids.iter().zip(join_all(ids.iter().map(|id| self.get_cached(*id, None))).await) {
            if let Some(cached) = cached {
                found.push(RecordSnapshot { response: None, ..cached });
            } else {
                misses.push(*id);
                lookups.push(lookup);
            }
        }
        if !misses.is_empty() {
            found.extend(self.read_through(&misses, &lookups).await?);
        }
        Ok(found)
    }

    fn watch_completion(&self, ids: &[RecordId]) -> Option<Pin<Box<dyn Future<Output = ()> + Send>>> {
        let from_cache = self.cache.watch_completion(ids);
        Some(match self.durable.watch_completion(ids) {
            Some(from_durable) => Box::pin(async move { drop(select(from_cache, from_durable).await) }),
            None => from_cache,
        })
    }

    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError> {
        self.observe_time(self.durable.heartbeat(owner, lease), |now| Some(*now)).await
    }

    async fn release_lease(&self, owner: OwnerId) -> Result<(), StoreError> {
        self.durable.release_lease(owner).await
    }

    async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError> {
        self.durable.sweep(now, limit).await
    }

    async fn count_scope(&self, scope: &Scope, limit: u64) -> Result<u64, StoreError> {
        self.durable.count_scope(scope, limit).await
    }

    async fn add_replays(&self, replays: &[(RecordId, u32)]) -> Result<(), StoreError> {
        self.durable.add_replays(replays).await
    }

    async fn resolve(&self, id: RecordId, resolution: Resolution) -> Result<ResolveResult, StoreError> {
        self.with_invalidation(&[id], self.durable.resolve(id, resolution)).await
    }

    async fn guarantee(&self) -> Result<Guarantee, StoreError> {
        self.durable.guarantee().await
    }

    fn namespace(&self) -> &Namespace {
        self.durable.namespace()
    }

    fn describe(&self) -> String {
        format!("{} behind {}", self.durable.describe(), self.cache.redacted_url())
    }

    fn into_handle(self: Arc<Self>) -> StoreHandle {
        self.durable.wrap(self.clone())
    }
}

#[async_trait]
impl StoreAdmin for TieredStore {
    async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError> {
        self.durable.admin()?.list(filter, cursor, limit).await
    }

    async fn apply(&self, ids: &[RecordId], command: &AdminCommand) -> Result<Vec<ActionResult>, StoreError> {
        self.with_invalidation(ids, self.durable.admin()?.apply(ids, command)).await
    }

    async fn audit_log(
        &self,
        filter: &AuditFilter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<AuditPage, StoreError> {
        self.durable.admin()?.audit_log(filter, cursor, limit).await
    }

    async fn log_sweep(&self, stats: SweepStats, operator: &Operator) -> Result<(), StoreError> {
        self.durable.admin()?.log_sweep(stats, operator).await
    }

    /// Also invalidates the cache entry. It is encrypted with the old key, and would become unreadable
    /// when the operator removes that key.
    async fn reencrypt(&self, id: RecordId, update: Reencryption) -> Result<bool, StoreError> {
        self.with_invalidation(&[id], self.durable.admin()?.reencrypt(id, update)).await
    }

    async fn stats(&self) -> Result<Stats, StoreError> {
        self.durable.admin()?.stats().await
    }

    async fn gauges(&self) -> Result<Gauges, StoreError> {
        self.durable.admin()?.gauges().await
    }
}

#[async_trait]
impl OperationQueue for TieredStore {
    async fn enqueue(&self, claim: Claim, request: QueuedRequest) -> Result<ClaimResult, StoreError> {
        self.claim_with(cache_key(&claim), self.durable.queue()?.enqueue(claim, request)).await
    }

    async fn reserve_due(&self, limit: u32, reserve_for: Duration) -> Result<Vec<ReservedOperation>, StoreError> {
        self.observe_time(self.durable.queue()?.reserve_due(limit, reserve_for), |reserved| {
            reserved.first().map(|reserved| reserved.snapshot.now)
        })
        .await
    }

    async fn reschedule(&self, id: RecordId, token: Token, schedule: RetrySchedule) -> Result<bool, StoreError> {
        let rescheduled = self.durable.queue()?.reschedule(id, token, schedule).await?;
        if rescheduled {
            self.cache.notify_completion(id, token);
        }
        Ok(rescheduled)
    }

    async fn discard(&self, id: RecordId, queue_token: Token) -> Result<(), StoreError> {
        self.durable.queue()?.discard(id, queue_token).await
    }

    async fn load_request(&self, id: RecordId) -> Result<Option<(Token, QueuedRequest)>, StoreError> {
        self.durable.queue()?.load_request(id).await
    }

    async fn replace_request(
        &self,
        id: RecordId,
        queue_token: Token,
        request: QueuedRequest,
    ) -> Result<bool, StoreError> {
        self.durable.queue()?.replace_request(id, queue_token, request).await
    }

    async fn reserve_except(
        &self,
        scope: &Scope,
        limit: u32,
        reserve_for: Duration,
    ) -> Result<Vec<ReservedOperation>, StoreError> {
        self.durable.queue()?.reserve_except(scope, limit, reserve_for).await
    }

    async fn queued_bytes(&self, scope: Option<&Scope>) -> Result<u64, StoreError> {
        self.durable.queue()?.queued_bytes(scope).await
    }
}

#[async_trait]
impl ShadowStats for TieredStore {
    async fn save_shadow_counts(&self, owner: OwnerId, counts: &[ShadowCount]) -> Result<(), StoreError> {
        self.durable.shadow_stats()?.save_shadow_counts(owner, counts).await
    }

    async fn load_shadow_counts(&self, since: u32) -> Result<Vec<ShadowCount>, StoreError> {
        self.durable.shadow_stats()?.load_shadow_counts(since).await
    }
}
