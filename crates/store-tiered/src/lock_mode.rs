//! Lock mode (`fast_mode = "lock"`): Redis grants claims and only outcomes are durable.
//!
//! A running claim exists only in Redis and is written to the durable tier with its outcome. This
//! saves a commit before execution but weakens the guarantee. If Redis loses the claim in a flush,
//! eviction or failover, a duplicate can execute.
//!
//! The durable tier is the store behind Redis, such as PostgreSQL. A claim that Redis grants is checked
//! against it, since the operation may have finished earlier. During a retry, both tiers hold a record,
//! and `effective_record` chooses the one that callers see.
//!
//! A claim whose deadline or lease has expired is abandoned. It is the only evidence that its request
//! may have executed, so the code below takes care not to remove it without a replacement.

mod listing;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::{try_join, try_join_all};
use oncekey_core::{Cause, Event, Namespace, OwnerId, Record, RecordId, Scope, State, Timestamp, Token};
use oncekey_store::change::{self, ClaimChange, CommandChange};
use oncekey_store::{
    ActionResult, AdminAction, AdminCommand, AuditFilter, AuditPage, Claim, ClaimResult, Cursor, ExpectedRecord,
    Filter, Gauges, Guarantee, MAX_ADMIN_BATCH, Operator, Outcome, Page, RecordSnapshot, Reencryption, Resolution,
    ResolveResult, ShadowCount, ShadowStats, Stats, Store, StoreAdmin, StoreError, StoreHandle, SweepStats,
    WriteResult, resolve_as_admin,
};
use oncekey_store_redis::RedisStore;
use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::sleep;

/// Delay between attempts to remove a finished claim from Redis.
const RETRY_DELAY: Duration = Duration::from_millis(250);

/// After this many retries, the claim is left to expire at its deadline.
const MAX_RETRIES: u32 = 240;

/// A store that keeps claims in Redis and outcomes in a durable store.
///
/// If the two disagree, the recorded outcome wins. Losing Redis data can cause duplicate
/// executions, so do not use this store for payments. It has no operation queue.
///
/// ```
/// # use std::sync::Arc;
/// use oncekey_store::StoreHandle;
/// use oncekey_store_tiered::LockModeStore;
///
/// # fn open(postgres: oncekey_store_postgres::PostgresStore, redis: oncekey_store_redis::RedisStore) {
/// let store = StoreHandle::from(LockModeStore::new(Arc::new(postgres), Arc::new(redis)));
/// assert!(store.queue().is_err());
/// # }
/// ```
pub struct LockModeStore {
    durable: Arc<dyn StoreAdmin>,
    shadow_stats: Arc<dyn ShadowStats>,
    redis: Arc<RedisStore>,
    /// The unfinished claims of this process.
    active_claims: Mutex<HashMap<Token, Claim>>,
    tasks: Mutex<JoinSet<()>>,
}

impl LockModeStore {
    /// Creates a store with claims in `redis` and outcomes in `durable`.
    ///
    /// # Panics
    ///
    /// Panics if the two stores are bound to different namespaces.
    pub fn new(durable: Arc<impl StoreAdmin + ShadowStats>, redis: Arc<RedisStore>) -> Self {
        assert_eq!(durable.namespace(), redis.namespace(), "both tiers must use the same namespace");
        Self {
            durable: durable.clone(),
            shadow_stats: durable,
            redis,
            active_claims: Mutex::default(),
            tasks: Mutex::default(),
        }
    }

    /// Removes a finished or rejected claim from Redis, retrying in the background. Removal is
    /// atomic, so a purge sees either a running claim or only its outcome.
    async fn remove_claim(&self, id: RecordId, token: Token) {
        if self.redis.withdraw(id, token).await.is_ok() {
            return;
        }
        tracing::warn!(operation = %id, "cannot remove a finished claim from Redis; retrying");
        let redis = Arc::clone(&self.redis);
        let mut tasks = self.tasks.lock();
        while tasks.try_join_next().is_some() {}
        tasks.spawn(async move {
            for _ in 0..MAX_RETRIES {
                sleep(RETRY_DELAY).await;
                if redis.withdraw(id, token).await.is_ok() {
                    return;
                }
            }
        });
    }

    /// Writes an outcome to the durable tier, preceded by its claim if necessary.
    async fn write_outcome(&self, id: RecordId, token: Token, outcome: Outcome) -> Result<WriteResult, StoreError> {
        // Ignore Redis errors, so that an outage does not lose the outcome. The durable tier still
        // rejects the write if another attempt has recorded an outcome first.
        let running = self.redis.get(id).await.ok().flatten();
        let claim = self.active_claims.lock().get(&token).cloned();
        let claim = match (claim, running) {
            // The claim was taken over, so this outcome is fenced.
            (_, Some(running)) if running.record.token != token => {
                let durable = self.durable.get(id).await?;
                return Ok(WriteResult::Fenced(effective_record(Some(running), durable).map(Box::new)));
            }
            (Some(claim), _) => claim,
            (None, Some(running)) if running.record.state != State::Completed => {
                let durable = self.durable.get(id).await?;
                // This process never saw the claim granted, for example because it reached Redis
                // after a timeout. The claim was therefore not checked against the durable record.
                // Failing or releasing it must not erase another attempt's unknown outcome.
                let is_uncertain =
                    |found: &RecordSnapshot| found.record.token != token && found.record.uncertainty().is_some();
                if matches!(outcome.event, Event::Fail | Event::Release) && durable.as_ref().is_some_and(is_uncertain) {
                    return Ok(WriteResult::Fenced(durable.map(Box::new)));
                }
                rebuild_claim(running.record, durable.as_ref())
            }
            (None, _) => return self.durable.record_outcome(id, token, outcome).await,
        };
        let mut result = self.durable.claim(claim.clone()).await?;
        // This claim took over an abandoned one and expects to find it `processing`. A concurrent admin
        // command may have stored that attempt in the durable tier as `unknown`. Expect that state
        // instead, or the attempt that was replaced would fence this outcome.
        if let (ClaimResult::Exists(found), Some(expected)) = (&result, claim.replaces)
            && (found.record.token, found.record.state) == (expected.token, State::Unknown)
        {
            let replaces = Some(ExpectedRecord { state: State::Unknown, ..expected });
            result = self.durable.claim(Claim { replaces, ..claim }).await?;
        }
        match result {
            ClaimResult::Exists(found) if found.record.token != token => Ok(WriteResult::Fenced(Some(found))),
            ClaimResult::Granted { .. } | ClaimResult::Exists(_) => {
                self.durable.record_outcome(id, token, outcome).await
            }
        }
    }

    /// Applies a command to a record that has a claim in Redis. Returns `None` if it has none.
    ///
    /// An abandoned claim first moves to the durable tier as an unknown record, so that the command's
    /// result survives the loss of Redis. Callers already treat an abandoned claim as unknown, so the
    /// move is harmless if a later step fails, and the command can be repeated.
    async fn apply_to_claim(&self, id: RecordId, command: &AdminCommand) -> Result<Option<ActionResult>, StoreError> {
        let running = match self.redis.get(id).await {
            // Operators must be able to purge a corrupt claim, which cannot be moved.
            Err(StoreError::Corrupt(_)) if matches!(command.action, AdminAction::Purge) => {
                let result = self.redis.apply(&[id], command).await?.pop();
                if result == Some(ActionResult::Done) {
                    self.durable.apply(&[id], command).await?;
                }
                return Ok(result);
            }
            running => running?,
        };
        let Some(running) = running else { return Ok(None) };
        // Returns the result of the command if it would leave this record unchanged.
        let unchanged_result =
            |found: &RecordSnapshot| match change::on_command(&found.record, found.owner_alive, command, found.now) {
                CommandChange::Unchanged(result) => Some(result),
                CommandChange::Put(..) | CommandChange::Delete(_) => None,
            };
        if change::is_live(&running.record, running.owner_alive, running.now) {
            return Ok(unchanged_result(&running));
        }
        let durable = self.durable.get_metadata(&[id]).await?.pop();
        let token = running.record.token;
        // Writing to the durable tier takes two steps: the claim, then its outcome. A record left
        // by the first step alone only duplicates the claim in Redis, so ignore it.
        let is_copy = |found: &RecordSnapshot| found.record.token == token && found.record.state == State::Processing;
        let recorded = durable.filter(|found| !is_copy(found));
        if let Some(result) =
            effective_record(Some(running.clone()), recorded.clone()).as_ref().and_then(unchanged_result)
        {
            return Ok(Some(result));
        }
        self.move_claim(running.record, recorded.as_ref()).await?;
        // A retry may have claimed the key during the move. The command was meant for the abandoned
        // attempt, so it must not change the record now.
        if let Some(retry) = self.redis.get(id).await? {
            return Ok(Some(unchanged_result(&retry).unwrap_or(ActionResult::Unmatched)));
        }
        // Moving the claim reset the record's age, so drop the age filter. It was checked above.
        let filter = command.filter.clone().map(|filter| Filter { older_than: None, ..filter });
        Ok(self.durable.apply(&[id], &AdminCommand { filter, ..command.clone() }).await?.pop())
    }

    /// Stores an abandoned claim in the durable tier as an unknown record, in place of `recorded`, and
    /// removes it from Redis.
    async fn move_claim(&self, abandoned: Record, recorded: Option<&RecordSnapshot>) -> Result<(), StoreError> {
        let (id, token) = (abandoned.identity.id(), abandoned.token);
        if recorded.is_none_or(|found| found.record.token != token) {
            let event = Event::MarkUnknown(abandoned.cause.unwrap_or(Cause::OwnerLost));
            self.durable.claim(rebuild_claim(abandoned, recorded)).await?;
            self.durable.record_outcome(id, token, Outcome { event, response: None }).await?;
        }
        self.redis.withdraw(id, token).await
    }

    /// Prepares a claim that retries an earlier attempt.
    ///
    /// If the durable tier has the earlier attempt, the retry takes its fingerprint. A store normally
    /// keeps the fingerprint across attempts, but Redis no longer has the record to keep it from.
    async fn prepare_retry(&self, mut claim: Claim) -> Result<Claim, StoreError> {
        let Some(expected) = claim.replaces.filter(|expected| !expected.expired) else { return Ok(claim) };
        let id = claim.identity.id();
        let mut earlier = self.durable.get(id).await?;
        // Suppose that attempt 1 is durable, attempt 2 was abandoned in Redis, and this is attempt 3.
        // Redis would overwrite attempt 2. The durable check would then find attempt 1 instead and
        // reject the claim, leaving no evidence that attempt 2 ran. So make attempt 2 durable first.
        if let Some(older) = earlier.as_ref().filter(|found| found.record.token != expected.token)
            && let Some(lost) = self.redis.get(id).await?
            && lost.record.token == expected.token
            && !change::is_live(&lost.record, lost.owner_alive, lost.now)
        {
            self.move_claim(lost.record, Some(older)).await?;
            claim.replaces = Some(ExpectedRecord { state: State::Unknown, ..expected });
            earlier = self.durable.get(id).await?;
        }
        if let Some(earlier) = earlier.filter(|found| found.record.token == expected.token) {
            claim.fingerprint = earlier.record.fingerprint;
        }
        Ok(claim)
    }
}

/// Chooses between the record in Redis (`running`) and the durable one. The durable record wins if it
/// is from the same attempt, or is completed and unexpired. Otherwise Redis has the newer attempt.
fn effective_record(running: Option<RecordSnapshot>, durable: Option<RecordSnapshot>) -> Option<RecordSnapshot> {
    let (mut running, durable) = match (running, durable) {
        (Some(running), Some(durable)) => (running, durable),
        (running, durable) => return running.or(durable),
    };
    let is_unexpired = durable.record.times.expires.is_none_or(|expires| durable.now < expires);
    let is_completed = durable.record.state == State::Completed && is_unexpired;
    if durable.record.token == running.record.token || is_completed {
        return Some(durable);
    }
    if is_unexpired {
        // The running claim is a retry of the durable record. Redis created it from scratch, so add the
        // history of the earlier attempts.
        running.record.attempts = running.record.attempts.saturating_add(durable.record.attempts);
        running.record.replays += durable.record.replays;
        running.record.times.created = durable.record.times.created;
    }
    Some(running)
}

/// Rebuilds the claim of a running record so that it replaces the durable record, if any.
fn rebuild_claim(running: Record, durable: Option<&RecordSnapshot>) -> Claim {
    let replaces = durable.map(|durable| ExpectedRecord {
        token: durable.record.token,
        state: durable.record.state,
        expired: durable.record.times.expires.is_some_and(|expires| expires <= durable.now),
    });
    let Record { identity, token, owner, fingerprint, origin, lifetimes, cause, .. } = running;
    // An unexpired completed record is never replaced.
    let replaces = replaces.filter(|expected| expected.expired || expected.state != State::Completed);
    Claim {
        identity,
        token,
        owner,
        fingerprint,
        origin,
        lifetimes,
        replaces,
        cause,
        must_exist: false,
        transactional: false,
    }
}

impl std::fmt::Debug for LockModeStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LockModeStore").field("location", &self.describe()).finish_non_exhaustive()
    }
}

#[async_trait]
impl Store for LockModeStore {
    async fn claim(&self, claim: Claim) -> Result<ClaimResult, StoreError> {
        let claim = self.prepare_retry(claim).await?;
        let id = claim.identity.id();
        let token = claim.token;
        let (attempt, now) = match self.redis.claim(claim.clone()).await? {
            ClaimResult::Granted { attempt, now } => (attempt, now),
            // The caller waits for a live claim, so no durable read is needed. An abandoned claim may
            // belong to a node that crashed after recording its outcome, so look for that outcome.
            ClaimResult::Exists(found) if change::is_live(&found.record, found.owner_alive, found.now) => {
                return Ok(ClaimResult::Exists(found));
            }
            ClaimResult::Exists(found) => {
                let durable = self.durable.get(id).await?;
                let effective = effective_record(Some(*found.clone()), durable);
                return Ok(ClaimResult::Exists(effective.map_or(found, Box::new)));
            }
        };
        // Redis does not keep finished operations, so it also grants their duplicates. Only the durable
        // record can stop those from executing again.
        let attempt = match self.durable.get(id).await {
            Ok(None) => attempt,
            Ok(Some(found)) => match change::on_claim(Some((&found.record, found.owner_alive)), &claim, found.now) {
                ClaimChange::Put(record) => record.attempts.max(attempt),
                ClaimChange::AlreadyGranted { attempt } => attempt,
                ClaimChange::Exists => {
                    self.remove_claim(id, token).await;
                    return Ok(ClaimResult::Exists(Box::new(found)));
                }
            },
            // A claim with a `cause` retries an attempt whose outcome is unknown, and may have
            // overwritten it in Redis. Removing the claim would make the key look unused, so keep it.
            // This error makes the caller send the claim again or revert the record to `unknown`.
            Err(error) if claim.cause.is_some() => return Err(StoreError::MayHaveBeenApplied(error.into())),
            Err(error) => {
                self.remove_claim(id, token).await;
                return Err(error);
            }
        };
        self.active_claims.lock().insert(token, claim);
        Ok(ClaimResult::Granted { attempt, now })
    }

    async fn record_outcome(&self, id: RecordId, token: Token, outcome: Outcome) -> Result<WriteResult, StoreError> {
        let recorded = self.write_outcome(id, token, outcome).await?;
        self.active_claims.lock().remove(&token);
        // Keep the claim if there is no record to take its place.
        if !matches!(recorded, WriteResult::Fenced(None)) {
            self.remove_claim(id, token).await;
        }
        Ok(recorded)
    }

    async fn get(&self, id: RecordId) -> Result<Option<RecordSnapshot>, StoreError> {
        // A finishing record moves from Redis to the durable tier. Reading in that order cannot miss it.
        let running = self.redis.get(id).await?;
        let durable = self.durable.get(id).await?;
        if let (Some(running), Some(durable)) = (&running, &durable)
            && running.record.token == durable.record.token
            && durable.record.state != State::Processing
        {
            // The outcome is durable, but its claim is still in Redis and would block retries. If
            // removing it fails, the next read tries again.
            let _ = self.redis.withdraw(id, running.record.token).await;
        }
        Ok(effective_record(running, durable))
    }

    async fn get_metadata(&self, ids: &[RecordId]) -> Result<Vec<RecordSnapshot>, StoreError> {
        // The order matters, as in `get`.
        let running = self.redis.get_metadata(ids).await?;
        let durable = self.durable.get_metadata(ids).await?;
        let by_id = |snapshots: Vec<RecordSnapshot>| -> HashMap<_, _> {
            snapshots.into_iter().map(|found| (found.record.identity.id(), found)).collect()
        };
        let mut running = by_id(running);
        let mut durable = by_id(durable);
        Ok(ids.iter().filter_map(|id| effective_record(running.remove(id), durable.remove(id))).collect())
    }

    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError> {
        let (redis, durable) =
            try_join(self.redis.heartbeat(owner, lease), self.durable.heartbeat(owner, lease)).await?;
        // Use the earlier time, so that records expire late instead of early.
        Ok(redis.min(durable))
    }

    async fn release_lease(&self, owner: OwnerId) -> Result<(), StoreError> {
        try_join(self.redis.release_lease(owner), self.durable.release_lease(owner)).await.map(drop)
    }

    async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError> {
        let (redis, durable) = try_join(self.redis.sweep(now, limit), self.durable.sweep(now, limit)).await?;
        Ok(SweepStats {
            deleted: redis.deleted + durable.deleted,
            marked_unknown: redis.marked_unknown + durable.marked_unknown,
            has_more: redis.has_more || durable.has_more,
        })
    }

    async fn count_scope(&self, scope: &Scope, limit: u64) -> Result<u64, StoreError> {
        let running = self.redis.count_scope(scope, limit);
        let (running, durable) = try_join(running, self.durable.count_scope(scope, limit)).await?;
        Ok((running + durable).min(limit))
    }

    async fn add_replays(&self, replays: &[(RecordId, u32)]) -> Result<(), StoreError> {
        try_join(self.redis.add_replays(replays), self.durable.add_replays(replays)).await.map(drop)
    }

    async fn resolve(&self, id: RecordId, resolution: Resolution) -> Result<ResolveResult, StoreError> {
        resolve_as_admin(self, id, resolution).await
    }

    async fn guarantee(&self) -> Result<Guarantee, StoreError> {
        let (running, durable) = try_join(self.redis.guarantee(), self.durable.guarantee()).await?;
        let mut limits =
            vec!["with `fast_mode` = \"lock\", claims are stored only in Redis; do not use it for payments".to_owned()];
        limits.extend(running.limits);
        limits.extend(durable.limits);
        let mut declared = running.declared;
        declared.extend(durable.declared);
        Ok(Guarantee { level: running.level.min(durable.level), limits, declared })
    }

    fn namespace(&self) -> &Namespace {
        self.durable.namespace()
    }

    fn describe(&self) -> String {
        format!("{} with claims in {}", self.durable.describe(), self.redis.describe())
    }

    fn into_handle(self: Arc<Self>) -> StoreHandle {
        StoreHandle::minimal(self.clone()).with_admin(self.clone()).with_shadow_stats(self)
    }
}

#[async_trait]
impl StoreAdmin for LockModeStore {
    async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError> {
        let (mut records, next) = listing::page(filter, &*self.redis, &*self.durable, cursor, limit).await?;
        // Hide durable records that a running retry supersedes.
        let ids: Vec<_> = records.iter().map(|listed| listed.record.identity.id()).collect();
        let running: HashMap<_, _> = self.redis.get_metadata(&ids).await?.iter().map(id_and_token).collect();
        records.retain(|listed| {
            running.get(&listed.record.identity.id()).is_none_or(|token| *token == listed.record.token)
        });
        Ok(Page { records, next })
    }

    /// Makes every change in the durable tier, so that it survives the loss of Redis. A record with a
    /// claim in Redis is changed in a transaction of its own.
    async fn apply(&self, ids: &[RecordId], command: &AdminCommand) -> Result<Vec<ActionResult>, StoreError> {
        if ids.len() > MAX_ADMIN_BATCH {
            return Err(StoreError::NotApplied("too many records in one admin command".into()));
        }
        let results = try_join_all(ids.iter().map(|id| self.apply_to_claim(*id, command))).await?;
        let unclaimed: Vec<_> =
            ids.iter().zip(&results).filter(|(_, result)| result.is_none()).map(|(id, _)| *id).collect();
        let mut durable = self.durable.apply(&unclaimed, command).await?.into_iter();
        Ok(results.into_iter().filter_map(|result| result.or_else(|| durable.next())).collect())
    }

    async fn audit_log(
        &self,
        filter: &AuditFilter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<AuditPage, StoreError> {
        let (entries, next) = listing::page(filter, &*self.redis, &*self.durable, cursor, limit).await?;
        Ok(AuditPage { entries, next })
    }

    async fn log_sweep(&self, stats: SweepStats, operator: &Operator) -> Result<(), StoreError> {
        self.durable.log_sweep(stats, operator).await
    }

    /// Reencrypts the record in the tier that holds it. Returns `false` for a running retry: when it
    /// finishes, the durable record keeps its old fingerprint, which would undo a change in Redis.
    async fn reencrypt(&self, id: RecordId, update: Reencryption) -> Result<bool, StoreError> {
        match self.durable.get_metadata(&[id]).await?.pop() {
            Some(durable) if durable.record.token == update.token => self.durable.reencrypt(id, update).await,
            Some(durable) if durable.record.times.expires.is_none_or(|expires| durable.now < expires) => Ok(false),
            Some(_) | None => self.redis.reencrypt(id, update).await,
        }
    }

    async fn stats(&self) -> Result<Stats, StoreError> {
        let (running, durable) = try_join(self.redis.stats(), self.durable.stats()).await?;
        Ok(add_stats(running, &durable))
    }

    async fn gauges(&self) -> Result<Gauges, StoreError> {
        let (running, durable) = try_join(self.redis.gauges(), self.durable.gauges()).await?;
        Ok(Gauges {
            stats: add_stats(running.stats, &durable.stats),
            oldest_processing: running.oldest_processing.max(durable.oldest_processing),
            oldest_expired: running.oldest_expired.max(durable.oldest_expired),
            backlog: 0,
            oldest_queued: None,
        })
    }
}

#[async_trait]
impl ShadowStats for LockModeStore {
    async fn save_shadow_counts(&self, owner: OwnerId, counts: &[ShadowCount]) -> Result<(), StoreError> {
        self.shadow_stats.save_shadow_counts(owner, counts).await
    }

    async fn load_shadow_counts(&self, since: u32) -> Result<Vec<ShadowCount>, StoreError> {
        self.shadow_stats.load_shadow_counts(since).await
    }
}

fn id_and_token(found: &RecordSnapshot) -> (RecordId, Token) {
    (found.record.identity.id(), found.record.token)
}

fn add_stats(mut total: Stats, other: &Stats) -> Stats {
    for (state, count) in &other.records {
        *total.records.entry(state).or_default() += count;
    }
    total.bytes += other.bytes;
    total
}
