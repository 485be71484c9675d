//! An in-memory store for tests, trials and the `memory:` URL.

mod audit_log;
mod queue;
mod table;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncekey_core::{GuaranteeLevel, Namespace, OwnerId, Record, RecordId, Scope, State, Timestamp, Token};
use parking_lot::Mutex;

use crate::change::{self, ClaimChange, OutcomeChange};
use crate::{
    ActionResult, AdminCommand, AuditChange, AuditEntry, AuditFilter, AuditPage, Claim, ClaimResult, Clock, Cursor,
    Filter, Gauges, Guarantee, ListedRecord, MAX_ADMIN_BATCH, OperationQueue, Operator, Outcome, Page, QueuedRequest,
    RecordSnapshot, ReservedOperation, Resolution, ResolveResult, RetrySchedule, Stats, Store, StoreAdmin, StoreError,
    StoreHandle, SweepStats, SystemClock, WriteResult, resolve_as_admin,
};
use table::{EncodedResponse, Entry, Table};

/// A non-durable store whose records are lost when the process exits.
///
/// Share it with an `Arc`. Calls wait only for a mutex and take full effect on the first poll.
pub struct MemoryStore {
    clock: Arc<dyn Clock>,
    namespace: Namespace,
    table: Mutex<Table>,
}

impl MemoryStore {
    /// Creates an empty store that uses `clock`.
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self { clock, namespace: Namespace::default(), table: Mutex::default() }
    }

    /// Returns an empty store with the same clock that is bound to `namespace` instead of `default`.
    #[must_use]
    pub fn with_namespace(self, namespace: Namespace) -> Self {
        Self { namespace, ..Self::new(self.clock) }
    }
}

impl Default for MemoryStore {
    /// Creates an empty store that uses the system clock.
    fn default() -> Self {
        Self::new(Arc::new(SystemClock))
    }
}

impl std::fmt::Debug for MemoryStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("MemoryStore").finish_non_exhaustive()
    }
}

impl MemoryStore {
    /// Makes a claim and enqueues `request`, if given.
    fn make_claim(&self, claim: &Claim, request: Option<QueuedRequest>) -> Result<ClaimResult, StoreError> {
        claim.check_namespace(&self.namespace)?;
        let id = claim.identity.id();
        let mut table = self.table.lock();
        let now = self.clock.now();
        let entry = table.get(id);
        if entry.is_some_and(|entry| entry.record.identity != claim.identity) {
            return Err(StoreError::Corrupt(format!("two operations share the id {id}").into()));
        }
        let existing = entry.map(|entry| (&*entry.record, table.is_alive(entry.record.owner, now)));
        match change::on_claim(existing, claim, now) {
            ClaimChange::Put(record) => {
                let attempt = record.attempts;
                if claim.replaces.is_some_and(|expected| expected.expired) {
                    table.queue.remove(id); // The queued request expired with its record.
                }
                if let Some(request) = request {
                    table.queue.add(id, claim.token, request, record.identity.scope().clone(), now);
                }
                table.put_claim(id, record);
                Ok(ClaimResult::Granted { attempt, now })
            }
            ClaimChange::AlreadyGranted { attempt } => Ok(ClaimResult::Granted { attempt, now }),
            ClaimChange::Exists => match entry {
                Some(entry) => Ok(ClaimResult::Exists(Box::new(snapshot(&table, entry, now)))),
                None => Err(StoreError::record_missing()),
            },
        }
    }
}

fn snapshot(table: &Table, entry: &Entry, now: Timestamp) -> RecordSnapshot {
    let response = entry.response.as_ref().map(|response| Arc::new(response.decode()));
    RecordSnapshot { response, ..metadata(table, entry, now) }
}

/// Returns a snapshot without the response.
fn metadata(table: &Table, entry: &Entry, now: Timestamp) -> RecordSnapshot {
    RecordSnapshot {
        record: Record::clone(&entry.record),
        response: None,
        owner_alive: table.is_alive(entry.record.owner, now),
        now,
    }
}

/// Returns the exclusive upper sequence number of a page.
fn parse_cursor(cursor: Option<Cursor>) -> Result<u64, StoreError> {
    let Some(Cursor(text)) = cursor else { return Ok(u64::MAX) };
    text.parse().map_err(|_| StoreError::NotApplied("invalid cursor for this store".into()))
}

#[async_trait]
impl Store for MemoryStore {
    async fn claim(&self, claim: Claim) -> Result<ClaimResult, StoreError> {
        self.make_claim(&claim, None)
    }

    async fn record_outcome(&self, id: RecordId, token: Token, outcome: Outcome) -> Result<WriteResult, StoreError> {
        if !outcome.event.is_outcome() {
            return Err(StoreError::NotApplied(format!("{:?} is not an outcome event", outcome.event).into()));
        }
        let response = outcome.response.as_deref().map(EncodedResponse::new);
        let mut table = self.table.lock();
        let now = self.clock.now();
        let Some(entry) = table.get(id) else { return Ok(WriteResult::Fenced(None)) };
        let status = outcome.response.as_ref().map(|response| response.status.as_u16());
        match change::on_outcome(&entry.record, token, outcome.event, status, now) {
            OutcomeChange::Put(record) => {
                let expires = record.times.expires.unwrap_or(now);
                if matches!(record.state, State::Completed | State::Failed) {
                    table.queue.remove(id);
                }
                table.put(id, *record, response);
                Ok(WriteResult::Written { expires, now })
            }
            OutcomeChange::Delete => {
                table.queue.remove(id);
                table.remove(id);
                Ok(WriteResult::Written { expires: now, now })
            }
            OutcomeChange::AlreadyWritten(expires) => Ok(WriteResult::Written { expires, now }),
            OutcomeChange::Fenced => Ok(WriteResult::Fenced(Some(Box::new(snapshot(&table, entry, now))))),
        }
    }

    async fn get(&self, id: RecordId) -> Result<Option<RecordSnapshot>, StoreError> {
        let table = self.table.lock();
        let now = self.clock.now();
        Ok(table.get(id).map(|entry| snapshot(&table, entry, now)))
    }

    async fn get_metadata(&self, ids: &[RecordId]) -> Result<Vec<RecordSnapshot>, StoreError> {
        let table = self.table.lock();
        let now = self.clock.now();
        let entries = ids.iter().filter_map(|id| table.get(*id));
        Ok(entries.map(|entry| metadata(&table, entry, now)).collect())
    }

    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError> {
        let mut table = self.table.lock();
        let now = self.clock.now();
        table.owners.insert(owner, now.after(lease));
        Ok(now)
    }

    async fn release_lease(&self, owner: OwnerId) -> Result<(), StoreError> {
        self.table.lock().owners.remove(&owner);
        Ok(())
    }

    async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError> {
        Ok(self.table.lock().sweep(now, limit))
    }

    async fn add_replays(&self, replays: &[(RecordId, u32)]) -> Result<(), StoreError> {
        let mut table = self.table.lock();
        for (id, count) in replays {
            table.add_replays(*id, *count);
        }
        Ok(())
    }

    async fn resolve(&self, id: RecordId, resolution: Resolution) -> Result<ResolveResult, StoreError> {
        resolve_as_admin(self, id, resolution).await
    }

    async fn guarantee(&self) -> Result<Guarantee, StoreError> {
        let mut guarantee = Guarantee::default();
        guarantee.limit(GuaranteeLevel::BestEffort, "the `memory:` store loses all records when the process exits");
        Ok(guarantee)
    }

    fn namespace(&self) -> &Namespace {
        &self.namespace
    }

    fn describe(&self) -> String {
        "memory".to_owned()
    }

    fn into_handle(self: Arc<Self>) -> StoreHandle {
        StoreHandle::full(self)
    }
}

#[async_trait]
impl StoreAdmin for MemoryStore {
    async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError> {
        let table = self.table.lock();
        let now = self.clock.now();
        let before = parse_cursor(cursor)?;
        let limit = usize::try_from(limit).unwrap_or(usize::MAX);
        let mut page = Page { records: Vec::new(), next: None };
        let mut last = None;
        for (seq, entry) in table.newest_before(before) {
            let owner_alive = table.is_alive(entry.record.owner, now);
            if !filter.matches(&entry.record, owner_alive, now) {
                continue;
            }
            if page.records.len() == limit {
                page.next = last.map(|seq: u64| Cursor(seq.to_string()));
                break;
            }
            page.records.push(ListedRecord { record: Record::clone(&entry.record), owner_alive, now });
            last = Some(seq);
        }
        Ok(page)
    }

    async fn apply(&self, ids: &[RecordId], command: &AdminCommand) -> Result<Vec<ActionResult>, StoreError> {
        if ids.len() > MAX_ADMIN_BATCH {
            return Err(StoreError::NotApplied("too many records for one admin command".into()));
        }
        let mut table = self.table.lock();
        let now = self.clock.now();
        Ok(ids.iter().map(|id| table.apply(*id, command, now)).collect())
    }

    async fn audit_log(
        &self,
        filter: &AuditFilter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<AuditPage, StoreError> {
        let before = parse_cursor(cursor)?;
        Ok(self.table.lock().audit_log.page(filter, before, usize::try_from(limit).unwrap_or(usize::MAX)))
    }

    async fn log_sweep(&self, stats: SweepStats, operator: &Operator) -> Result<(), StoreError> {
        let mut table = self.table.lock();
        let change = AuditChange::Sweep { deleted: stats.deleted, marked_unknown: stats.marked_unknown };
        table.audit_log.add(AuditEntry { at: self.clock.now(), operator: operator.clone(), change });
        Ok(())
    }

    async fn stats(&self) -> Result<Stats, StoreError> {
        let now = self.clock.now();
        Ok(self.table.lock().gauges(now).stats)
    }

    async fn gauges(&self) -> Result<Gauges, StoreError> {
        let now = self.clock.now();
        Ok(self.table.lock().gauges(now))
    }
}

#[async_trait]
impl OperationQueue for MemoryStore {
    async fn enqueue(&self, claim: Claim, request: QueuedRequest) -> Result<ClaimResult, StoreError> {
        self.make_claim(&claim, Some(request))
    }

    async fn reserve_due(&self, limit: u32, reserve_for: Duration) -> Result<Vec<ReservedOperation>, StoreError> {
        let mut table = self.table.lock();
        let now = self.clock.now();
        Ok(table.reserve_due(None, limit, reserve_for, now))
    }

    async fn reschedule(&self, id: RecordId, token: Token, schedule: RetrySchedule) -> Result<bool, StoreError> {
        let mut table = self.table.lock();
        let now = self.clock.now();
        let rescheduled = table.get(id).and_then(|entry| change::on_reschedule(&entry.record, token, schedule, now));
        // An operation cannot be requeued without its request.
        let Some(record) = rescheduled.filter(|_| table.queue.get(id).is_some()) else { return Ok(false) };
        table.put(id, record, None);
        table.queue.delay_until(id, now.after(schedule.delay));
        Ok(true)
    }

    async fn discard(&self, id: RecordId, queue_token: Token) -> Result<(), StoreError> {
        let mut table = self.table.lock();
        let is_unknown = table.get(id).is_some_and(|entry| entry.record.state == State::Unknown);
        if is_unknown && table.queue.get(id).is_some_and(|(token, _)| token == queue_token) {
            table.queue.remove(id);
        }
        Ok(())
    }

    async fn load_request(&self, id: RecordId) -> Result<Option<(Token, QueuedRequest)>, StoreError> {
        Ok(self.table.lock().queue.get(id).map(|(token, request)| (token, request.clone())))
    }

    async fn reserve_except(
        &self,
        scope: &Scope,
        limit: u32,
        reserve_for: Duration,
    ) -> Result<Vec<ReservedOperation>, StoreError> {
        Ok(self.table.lock().reserve_due(Some(scope), limit, reserve_for, self.clock.now()))
    }

    async fn queued_bytes(&self, scope: Option<&Scope>) -> Result<u64, StoreError> {
        Ok(self.table.lock().queue.bytes(scope))
    }
}
