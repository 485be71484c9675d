//! The [`StoreAdmin`] trait: listings, administrative actions, the audit log and statistics.
//!
//! To *resolve* a record is to replace its unknown outcome with the actual one, and to *purge* it is
//! to delete it. A claim is *live* until its deadline passes or the lease of its *owner*, the node
//! that made it, expires. A record's *effective state* is its stored state adjusted for time: an
//! expired claim normally counts as `unknown`, and an expired record as absent.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncekey_core::{Record, RecordId, RecordedResponse, State, Timestamp, Token};

use crate::{Store, StoreError, SweepStats, change};

/// The maximum number of records per admin command. It limits how long the transaction blocks other writers.
pub const MAX_ADMIN_BATCH: usize = 100;

/// The maximum number of audit entries that sweeping retains in each namespace.
pub const MAX_AUDIT_ENTRIES: u64 = 100_000;

/// How long audit entries are retained.
pub const AUDIT_RETENTION: Duration = Duration::from_hours(400 * 24);

/// Inspection and manual changes, used by the admin API, the command line and monitoring.
#[async_trait]
pub trait StoreAdmin: Store {
    /// Lists up to `limit` matching records from `cursor`, most recently claimed first.
    ///
    /// Records are returned as stored, but the state filter uses the effective state
    /// ([`oncekey_core::effective_state`]).
    ///
    /// In a store with [native expiry](Store::sweep), completed and failed records follow all others
    /// in no particular order. No record is skipped, but a record may be listed twice.
    async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError>;

    /// Applies a command to distinct records and writes its audit entries in one transaction.
    ///
    /// Returns one result per ID, in order. A record that cannot be changed does not affect the
    /// others. Fails with `NotApplied` for more than [`MAX_ADMIN_BATCH`] IDs.
    async fn apply(&self, ids: &[RecordId], command: &AdminCommand) -> Result<Vec<ActionResult>, StoreError>;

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

    /// Lists up to `limit` audit entries from `cursor`, newest first. Sweeps enforce
    /// [`MAX_AUDIT_ENTRIES`] and [`AUDIT_RETENTION`].
    async fn audit_log(
        &self,
        filter: &AuditFilter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<AuditPage, StoreError>;

    /// Adds a manual sweep to the audit log.
    async fn log_sweep(&self, stats: SweepStats, operator: &Operator) -> Result<(), StoreError>;

    /// Returns record counts and the storage size, possibly by a full scan. Expired claims count as
    /// `unknown`, and expired records count until they are swept.
    ///
    /// In a store with [native expiry](Store::sweep), the counts of completed and failed records are
    /// estimates.
    async fn stats(&self) -> Result<Stats, StoreError>;

    /// Returns values for monitoring. Every node may call this every few seconds, so the cost must
    /// not grow with the store. Counts may be estimates.
    async fn gauges(&self) -> Result<Gauges, StoreError>;
}

/// Implements [`Store::resolve`] with [`StoreAdmin::apply`].
pub async fn resolve_as_admin(
    store: &impl StoreAdmin,
    id: RecordId,
    resolution: Resolution,
) -> Result<ResolveResult, StoreError> {
    let command = AdminCommand::unaudited(AdminAction::Resolve(resolution));
    Ok(match single_result(&store.apply(&[id], &command).await?) {
        ActionResult::Done => ResolveResult::Done,
        ActionResult::NotUnknown(state) => ResolveResult::NotUnknown(state),
        ActionResult::NotFound | ActionResult::Live | ActionResult::Encrypted | ActionResult::Unmatched => {
            ResolveResult::NotFound
        }
    })
}

fn single_result(results: &[ActionResult]) -> ActionResult {
    results.first().copied().unwrap_or(ActionResult::NotFound)
}

/// A filter for records. The default matches all records in the store's namespace.
///
/// `older_than` uses the latest claim, so a bulk purge skips operations that were just retried.
#[derive(Clone, Debug, Default)]
pub struct Filter {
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
        accepts(&self.scope, record.identity.scope().value())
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
    /// The records, in the order that [`StoreAdmin::list`] describes.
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
    /// The storage size in bytes. It includes other namespaces if they share the same tables.
    pub bytes: u64,
}

/// A snapshot of a store's monitoring values.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Gauges {
    /// The values of [`StoreAdmin::stats`], possibly estimated.
    pub stats: Stats,
    /// The age of the oldest valid claim found, excluding queued operations.
    pub oldest_processing: Option<Duration>,
    /// The time since the oldest unswept record expired.
    pub oldest_expired: Option<Duration>,
    /// The number of unfinished queued operations, including running ones.
    pub backlog: u64,
    /// The time since the oldest operation in the backlog was accepted. Retries do not reset it.
    pub oldest_queued: Option<Duration>,
}

/// The actual outcome of an `unknown` operation, as determined by an operator.
#[derive(Clone, Debug)]
pub enum Resolution {
    /// The operation took effect.
    Completed {
        /// The response to replay.
        response: Arc<RecordedResponse>,
        /// A new random token for the record, which fences off a late outcome.
        token: Token,
    },
    /// The operation did not take effect. The next retry executes it.
    Failed,
}

/// The result of a resolution.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ResolveResult {
    /// The record was resolved.
    Done,
    /// There is no such record, or it has expired.
    NotFound,
    /// The record is in this state and cannot be resolved.
    NotUnknown(State),
}

/// The result of a purge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PurgeResult {
    /// The record was deleted.
    Done,
    /// There is no such record.
    NotFound,
    /// The record is `processing` under a live claim, or was claimed while the command ran.
    Live,
}

/// An administrative action on records.
#[derive(Clone, Debug)]
pub enum AdminAction {
    /// Resolves records whose effective state is `unknown`. All of them get the same token.
    Resolve(Resolution),
    /// Deletes records unless they are `processing` under a live claim.
    Purge,
}

impl AdminAction {
    /// Returns the response that the action stores, if any.
    pub fn response(&self) -> Option<&Arc<RecordedResponse>> {
        match self {
            Self::Resolve(Resolution::Completed { response, .. }) => Some(response),
            Self::Resolve(Resolution::Failed) | Self::Purge => None,
        }
    }
}

/// An administrative action and the operator who requested it.
#[derive(Clone, Debug)]
pub struct AdminCommand {
    /// The action to apply.
    pub action: AdminAction,
    /// Skips records that do not match. Evaluated in the same transaction as the change.
    pub filter: Option<Filter>,
    /// The operator to name in each changed record's audit entry. `None` writes no entries.
    pub operator: Option<Operator>,
}

impl AdminCommand {
    /// Creates a command without an operator or a filter.
    pub const fn unaudited(action: AdminAction) -> Self {
        Self { action, filter: None, operator: None }
    }
}

/// The result of an admin command for one record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ActionResult {
    /// The action was applied.
    Done,
    /// The record does not exist or, when resolving, has expired.
    NotFound,
    /// The record cannot be purged because it is `processing` under a live claim.
    Live,
    /// The record cannot be resolved because it is in this state.
    NotUnknown(State),
    /// The record is encrypted but the new response is not: the caller has no encryption keys.
    Encrypted,
    /// The record does not match [`AdminCommand::filter`] or was modified concurrently.
    Unmatched,
}

/// The author of a manual change. All fields are free text and used only for display.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operator {
    /// The authenticated role or the operating system user.
    pub name: String,
    /// The interface used: `api` or `cli`.
    pub via: String,
    /// The origin of the request, if known.
    pub address: Option<String>,
    /// The reason given by the operator.
    pub reason: Option<String>,
    /// A unique ID shared by all changes from one API call or command.
    pub call_id: String,
}

/// An audit log entry for a manual change, written in the same transaction as the change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuditEntry {
    /// The time of the change, by the store's clock.
    pub at: Timestamp,
    /// The operator who made the change.
    pub operator: Operator,
    /// The change.
    pub change: AuditChange,
}

/// The change described by an audit entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AuditChange {
    /// A change to one record.
    Record {
        /// The affected record.
        subject: AuditSubject,
        /// The effective state before the change.
        before: State,
        /// The new state, or `None` if the record was deleted.
        after: Option<State>,
        /// The status of the response that is replayed after the change.
        response_status: Option<u16>,
    },
    /// A manual sweep. It changes no effective state, so its entry is written after the sweep.
    Sweep {
        /// The number of expired records deleted.
        deleted: u64,
        /// The number of expired claims marked `unknown`.
        marked_unknown: u64,
    },
}

/// The identity of an audited record at the time of the change.
#[derive(Clone, PartialEq, Eq)]
pub struct AuditSubject {
    /// The operation ID.
    pub id: RecordId,
    /// The namespace.
    pub namespace: String,
    /// The source that the scope was extracted from.
    pub scope_source: String,
    /// The scope value.
    pub scope: String,
    /// The idempotency key.
    pub key: String,
    /// The route's configured path.
    pub route: String,
}

impl fmt::Debug for AuditSubject {
    /// Prints only the ID, because keys must not appear in logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "AuditSubject({})", self.id)
    }
}

/// A filter for audit entries. The default matches all entries.
#[derive(Clone, Debug, Default)]
pub struct AuditFilter {
    /// Only this record.
    pub id: Option<RecordId>,
    /// Only this scope value, of any source.
    pub scope: Option<String>,
    /// Only this key.
    pub key: Option<String>,
}

impl AuditFilter {
    /// Returns whether `entry` matches. Sweep entries match only the empty filter.
    pub fn matches(&self, entry: &AuditEntry) -> bool {
        let AuditChange::Record { subject, .. } = &entry.change else {
            return self.id.is_none() && self.scope.is_none() && self.key.is_none();
        };
        let accepts = |wanted: &Option<String>, text: &str| wanted.as_deref().is_none_or(|wanted| wanted == text);
        self.id.is_none_or(|id| id == subject.id)
            && accepts(&self.scope, &subject.scope)
            && accepts(&self.key, &subject.key)
    }
}

/// A page of the audit log.
#[derive(Clone, Debug)]
pub struct AuditPage {
    /// The entries, newest first.
    pub entries: Vec<AuditEntry>,
    /// The cursor for the next page, or `None` on the last page.
    pub next: Option<Cursor>,
}
