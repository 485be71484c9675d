//! The [`Store`] trait and its argument and result types.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncekey_core::record::{Lifetimes, Origin};
use oncekey_core::{
    Event, Fingerprint, GuaranteeLevel, Identity, Namespace, OwnerId, Record, RecordId, RecordedResponse, Scope, State,
    Timestamp, Token,
};

use crate::admin::{
    ActionResult, AdminAction, AdminCommand, AuditFilter, AuditPage, Operator, PurgeResult, Resolution, ResolveResult,
};
use crate::{QueuedRequest, ReservedOperation, RetrySchedule, ShadowCount, StoreError, change};

/// Record storage, shared by all tasks of a process and usually by other processes too.
///
/// Every call can be retried with the same arguments after an error. Writes compare tokens, so a
/// repeated write takes effect once and reports success. Dropping a future neither cancels nor
/// undoes a submitted write.
///
/// All timestamps come from the store's clock. Results that depend on time include the store's `now`.
#[async_trait]
pub trait Store: Send + Sync + 'static {
    /// Inserts a `processing` record or returns the existing one (protocol rule E1). A granted
    /// claim is durable.
    ///
    /// With [`Claim::replaces`], the claim replaces a record that still has the expected token and
    /// state, unless that record's claim has become valid again. A `processing` record that already
    /// has this claim's token yields `Granted`, since the earlier acknowledgement was lost.
    async fn claim(&self, claim: Claim) -> Result<ClaimResult, StoreError>;

    /// Writes the outcome of the claim `token` if [`oncekey_core::transition`] allows it. `Written`
    /// means that the outcome is durable.
    async fn record_outcome(&self, id: RecordId, token: Token, outcome: Outcome) -> Result<WriteResult, StoreError>;

    /// Returns a record with its response, even if it has expired.
    async fn get(&self, id: RecordId) -> Result<Option<RecordSnapshot>, StoreError>;

    /// Returns several records without their responses, omitting IDs that do not exist. Used to
    /// poll records owned by other nodes.
    async fn get_metadata(&self, ids: &[RecordId]) -> Result<Vec<RecordSnapshot>, StoreError>;

    /// Returns a future that completes when one of these records finishes on any node, or `None` if
    /// the store has no notifications.
    ///
    /// Notifications may be lost, late or spurious, so callers must also poll.
    fn watch_completion(&self, _ids: &[RecordId]) -> Option<Pin<Box<dyn Future<Output = ()> + Send>>> {
        None
    }

    /// Keeps the claims of `owner` valid for `lease` from now. Returns the store's time.
    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError>;

    /// Ends the lease of `owner` immediately. Its `processing` records become effectively unknown.
    async fn release_lease(&self, owner: OwnerId) -> Result<(), StoreError>;

    /// Runs one sweep batch: marks expired claims `unknown`, deletes expired records and prunes the
    /// audit log. Each step affects at most `limit` items.
    ///
    /// `now` must be a reading of the store's clock that the caller trusts.
    async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError>;

    /// Counts the records in a scope, stopping at `limit`. Expired records count until they are swept.
    ///
    /// The cost depends only on `limit`, except that the first call may be slow while the store
    /// builds an index.
    async fn count_scope(&self, namespace: &Namespace, scope: &Scope, limit: u64) -> Result<u64, StoreError>;

    /// Inserts a queued record and its request atomically. Otherwise behaves like [`Store::claim`].
    ///
    /// The owner must be [`OwnerId::UNASSIGNED`]. Such a claim never expires, does not count as an
    /// attempt, and can be replaced by any caller that has read the record. The request is deleted
    /// when the record is deleted or becomes `completed` or `failed`.
    async fn enqueue(&self, claim: Claim, request: QueuedRequest) -> Result<ClaimResult, StoreError> {
        let _ = (claim, request);
        Err(queue_unsupported())
    }

    /// Reserves up to `limit` unfinished operations and hides them from later calls for `reserve_for`.
    ///
    /// Due retries come first, followed by queued operations in an order that is fair across
    /// scopes. The cost depends on `limit`, not on the backlog. Requests whose record is missing or
    /// finished are discarded.
    async fn reserve_due(&self, limit: u32, reserve_for: Duration) -> Result<Vec<ReservedOperation>, StoreError> {
        let _ = (limit, reserve_for);
        Err(queue_unsupported())
    }

    /// Requeues an operation that was started under `token`.
    ///
    /// Returns `true` if this or an earlier call requeued it, and `false` if the record has another
    /// token or has finished.
    async fn reschedule(&self, id: RecordId, token: Token, schedule: RetrySchedule) -> Result<bool, StoreError> {
        let _ = (id, token, schedule);
        Err(queue_unsupported())
    }

    /// Removes the request queued under `queue_token` so that no worker executes it. The record is retained.
    async fn discard(&self, id: RecordId, queue_token: Token) -> Result<(), StoreError> {
        let _ = (id, queue_token);
        Err(queue_unsupported())
    }

    /// Adds to the replay counts of records, ignoring IDs that do not exist.
    async fn add_replays(&self, replays: &[(RecordId, u32)]) -> Result<(), StoreError>;

    /// Saves the shadow mode totals of `owner`. A total replaces the stored one only if it is
    /// larger. Counts older than [`SHADOW_RETENTION_DAYS`](crate::shadow::SHADOW_RETENTION_DAYS)
    /// are deleted.
    ///
    /// The first call may create the required schema, even if `counts` is empty. Shadow mode
    /// requires this method.
    async fn save_shadow_counts(&self, owner: OwnerId, counts: &[ShadowCount]) -> Result<(), StoreError> {
        let _ = (owner, counts);
        Err(StoreError::Misconfigured("this store does not support `mode = \"shadow\"`".into()))
    }

    /// Returns a namespace's shadow counts from day `since` (inclusive), summed over all owners, in
    /// any order.
    async fn load_shadow_counts(&self, namespace: &Namespace, since: u32) -> Result<Vec<ShadowCount>, StoreError> {
        let _ = (namespace, since);
        Err(StoreError::Misconfigured("this store does not support `mode = \"shadow\"`".into()))
    }

    /// Lists up to `limit` matching records from `cursor`, most recently claimed first.
    ///
    /// Records are returned as stored, but the state filter uses the effective state
    /// ([`oncekey_core::standing`]).
    async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError>;

    /// Applies a command to distinct records and writes its audit entries in one transaction.
    ///
    /// Returns one result per ID, in order. A record that cannot be changed does not affect the
    /// others. Fails with `NotApplied` for more than [`MAX_ADMIN_BATCH`](crate::MAX_ADMIN_BATCH)
    /// IDs.
    async fn apply(&self, ids: &[RecordId], command: &AdminCommand) -> Result<Vec<ActionResult>, StoreError>;

    /// Adds a manual sweep to the audit log.
    async fn log_sweep(&self, stats: SweepStats, operator: &Operator) -> Result<(), StoreError>;

    /// Lists up to `limit` audit entries from `cursor`, newest first. Sweeps enforce
    /// [`MAX_AUDIT_ENTRIES`](crate::MAX_AUDIT_ENTRIES) and
    /// [`AUDIT_RETENTION`](crate::AUDIT_RETENTION).
    async fn audit_log(
        &self,
        filter: &AuditFilter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<AuditPage, StoreError>;

    /// Replaces a record's fingerprint and response with newly encrypted equivalents.
    ///
    /// The write requires the expected token and state, which together determine the plaintext.
    /// Returns `true` once it is durable, and `false` if the record has changed or no longer
    /// exists.
    async fn reencrypt(&self, id: RecordId, update: Reencryption) -> Result<bool, StoreError> {
        let _ = (id, update);
        Err(StoreError::Misconfigured("this store does not support reencryption".into()))
    }

    /// Resolves an effectively `unknown` record without an audit entry. Used for probe results.
    async fn resolve(&self, id: RecordId, resolution: Resolution) -> Result<ResolveResult, StoreError> {
        match single_result(&self.apply(&[id], &AdminCommand::unaudited(AdminAction::Resolve(resolution))).await?) {
            ActionResult::Done => Ok(ResolveResult::Done),
            ActionResult::NotUnknown(state) => Ok(ResolveResult::NotUnknown(state)),
            ActionResult::NotFound | ActionResult::Live | ActionResult::Encrypted | ActionResult::Unmatched => {
                Ok(ResolveResult::NotFound)
            }
        }
    }

    /// Deletes a record unless it is `processing` under a live claim. Writes no audit entry.
    async fn purge(&self, id: RecordId) -> Result<PurgeResult, StoreError> {
        match single_result(&self.apply(&[id], &AdminCommand::unaudited(AdminAction::Purge)).await?) {
            ActionResult::Done => Ok(PurgeResult::Done),
            ActionResult::Live => Ok(PurgeResult::Live),
            ActionResult::NotFound
            | ActionResult::NotUnknown(_)
            | ActionResult::Encrypted
            | ActionResult::Unmatched => Ok(PurgeResult::NotFound),
        }
    }

    /// Returns record counts and the storage size, possibly by a full scan. Expired claims count as
    /// `unknown`, and expired records count until they are swept.
    async fn stats(&self) -> Result<Stats, StoreError>;

    /// Returns values for monitoring. Every node may call this every few seconds, so the cost must
    /// not grow with the store. Counts may be estimates.
    async fn gauges(&self) -> Result<Gauges, StoreError>;

    /// Determines the guarantee level from the store's current settings. The result is not cached.
    async fn guarantee(&self) -> Result<Guarantee, StoreError>;

    /// Returns the store's type and location for display, without credentials.
    fn describe(&self) -> String;
}

fn queue_unsupported() -> StoreError {
    StoreError::Misconfigured(
        "this store does not support queued operations; remove `async` from the route or use another store".into(),
    )
}

fn single_result(results: &[ActionResult]) -> ActionResult {
    results.first().copied().unwrap_or(ActionResult::NotFound)
}

/// A request to claim a record. Retries of the call must use the same token.
#[derive(Clone, Debug)]
pub struct Claim {
    /// Namespace, scope and key.
    pub identity: Identity,
    /// 128 random bits, new for each claim.
    pub token: Token,
    /// The claiming process.
    pub owner: OwnerId,
    /// The request's fingerprint.
    pub fingerprint: Fingerprint,
    /// Request details shown to operators.
    pub origin: Origin,
    /// The lifetimes to store in the record. The deadline is the store's time plus `run`.
    pub lifetimes: Lifetimes,
    /// The existing record that this claim may replace.
    pub replaces: Option<ExpectedRecord>,
}

/// The record that a claim expects to replace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExpectedRecord {
    /// The expected token.
    pub token: Token,
    /// The expected state.
    pub state: State,
    /// Whether the record had expired, in which case the claim starts a new operation. Otherwise
    /// `created`, `attempts`, `replays` and the fingerprint with its recipe carry over.
    pub expired: bool,
}

/// Newly encrypted contents for a record.
#[derive(Clone, Debug)]
pub struct Reencryption {
    /// The token that the record had when it was read.
    pub token: Token,
    /// The state that the record had when it was read.
    pub state: State,
    /// The encrypted fingerprint.
    pub fingerprint: Fingerprint,
    /// The encrypted response. `None` leaves the response unchanged.
    pub response: Option<Arc<RecordedResponse>>,
}

/// The result of a claim.
#[derive(Clone, Debug)]
pub enum ClaimResult {
    /// The caller owns the record.
    Granted {
        /// The attempt number, starting at 1.
        attempt: u32,
        /// The store's time of the claim.
        now: Timestamp,
    },
    /// An existing record prevents the claim.
    Exists(Box<RecordSnapshot>),
}

/// A record and its owner's status at one point in time.
#[derive(Clone, Debug)]
pub struct RecordSnapshot {
    /// The record as stored.
    pub record: Record,
    /// The response, if there is one and the call loads it. Shared between waiters.
    pub response: Option<Arc<RecordedResponse>>,
    /// Whether the owner's lease was valid at `now`.
    pub owner_alive: bool,
    /// The store's time of the read.
    pub now: Timestamp,
}

impl RecordSnapshot {
    /// Returns whether the record is still encrypted because its key is missing or its data is
    /// corrupt (`record-unreadable`). It must not be treated as absent before it expires.
    pub fn is_encrypted(&self) -> bool {
        self.record.fingerprint.ciphertext().is_some()
            || self.response.as_ref().is_some_and(|response| response.is_encrypted())
    }
}

/// The outcome that an owner records to finish its claim.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// One of [`Event::Complete`], [`Event::Fail`] and [`Event::MarkUnknown`].
    pub event: Event,
    /// The response. Always present with `Complete`, and present with `Fail` for a retryable response.
    pub response: Option<Arc<RecordedResponse>>,
}

/// The result of writing an outcome.
#[derive(Clone, Debug)]
pub enum WriteResult {
    /// This or an earlier call wrote the outcome.
    Written {
        /// When the record expires.
        expires: Timestamp,
        /// The store's time of the write.
        now: Timestamp,
    },
    /// The write was rejected because the record is missing or has another token or an incompatible state.
    Fenced(Option<Box<RecordSnapshot>>),
}

/// The result of a sweep batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SweepStats {
    /// The number of expired records deleted.
    pub deleted: u64,
    /// The number of expired claims marked `unknown`.
    pub marked_unknown: u64,
    /// Whether the batch reached its limit, so another should follow immediately.
    pub has_more: bool,
}

/// A filter for records. The default matches all records.
///
/// `older_than` uses the latest claim, so a bulk purge skips operations that were just retried.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    /// Only this namespace.
    pub namespace: Option<String>,
    /// Only this scope value, of any source.
    pub scope: Option<String>,
    /// Only this key.
    pub key: Option<String>,
    /// Only records with this effective state.
    pub state: Option<State>,
    /// Only this route.
    pub route: Option<String>,
    /// Only records claimed at least this long ago.
    pub older_than: Option<Duration>,
}

impl Filter {
    /// Returns whether a record matches at `now`. Expired records match no state.
    pub fn matches(&self, record: &Record, owner_alive: bool, now: Timestamp) -> bool {
        let accepts = |wanted: &Option<String>, text: &str| wanted.as_deref().is_none_or(|wanted| wanted == text);
        accepts(&self.namespace, record.identity.namespace().as_str())
            && accepts(&self.scope, record.identity.scope().value())
            && accepts(&self.key, record.identity.key().as_str())
            && accepts(&self.route, &record.origin.route)
            && self.older_than.is_none_or(|age| record.times.started.after(age) <= now)
            && self.state.is_none_or(|state| change::current_state(record, owner_alive, now) == Some(state))
    }
}

/// An opaque, store-specific pagination cursor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cursor(pub String);

/// A page of records.
#[derive(Clone, Debug)]
pub struct Page {
    /// The records, most recently claimed first.
    pub records: Vec<ListedRecord>,
    /// The cursor for the next page, or `None` on the last page.
    pub next: Option<Cursor>,
}

/// A record in a listing.
#[derive(Clone, Debug)]
pub struct ListedRecord {
    /// The record as stored.
    pub record: Record,
    /// Whether the owner's lease was valid at `now`.
    pub owner_alive: bool,
    /// The store's time of the listing.
    pub now: Timestamp,
}

/// Record counts and storage size.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stats {
    /// Record counts by state, including states with no records.
    pub records: BTreeMap<&'static str, u64>,
    /// The storage size in bytes.
    pub bytes: u64,
}

/// A snapshot of a store's monitoring values.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Gauges {
    /// The values of [`Store::stats`], possibly estimated.
    pub stats: Stats,
    /// The age of the oldest valid claim found, excluding queued operations.
    pub oldest_processing: Option<Duration>,
    /// The time since the oldest unswept record expired.
    pub oldest_expired: Option<Duration>,
    /// The number of unfinished queued operations, including running ones.
    pub backlog: u64,
    /// The time since the operation at the head of the queue was enqueued or requeued.
    pub oldest_queued: Option<Duration>,
}

/// The guarantee that a store provides.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Guarantee {
    /// The guarantee level.
    pub level: GuaranteeLevel,
    /// One sentence for each setting that lowers the level below `at_most_once`.
    pub limits: Vec<String>,
    /// Settings that the level depends on and that were declared instead of read from the store.
    pub declared: BTreeMap<&'static str, &'static str>,
}
