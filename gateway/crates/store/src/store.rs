//! The [`Store`] trait, which every backend implements.

use std::collections::HashMap;
use std::pin::Pin;
use std::time::Duration;

use async_trait::async_trait;
use oncekey_core::{Namespace, OperationId};

use crate::audit::{AuditEntry, AuditFilter, AuditPage};
use crate::claim::{ClaimRequest, ClaimResult, FullRecord, Outcome, RecordSnapshot, WriteResult};
use crate::error::StoreError;
use crate::guarantee::Guarantee;
use crate::listing::{Counting, Cursor, Filter, Gauges, Page};
use crate::transfer::Transfer;
use crate::{OwnerId, Record, State, Timestamp, Token};

/// A storage backend. It is shared by all tasks of a process, and usually by other processes too.
/// Callers use it through a [`StoreHandle`](crate::StoreHandle), which validates their arguments.
///
/// Every call can be retried with the same arguments after an error. Writes compare tokens, so a
/// repeated write takes effect once. Dropping a future neither cancels nor undoes a submitted write.
///
/// A store is bound to one [namespace](StoreInfo::namespace) when it is opened, and an ID from another
/// namespace is absent. Only [`sweep`](Self::sweep) and [`transfer`](Self::transfer) affect other namespaces.
///
/// All timestamps come from the store's clock. Results that depend on time include the store's `now`.
#[async_trait]
pub trait Store: Send + Sync + 'static {
    /// Returns the facts that are fixed when the store is opened.
    fn info(&self) -> &StoreInfo;

    /// Inserts a `processing` record or returns the existing one (protocol rule E1). A granted
    /// claim is durable.
    ///
    /// With [`ClaimRequest::replaces`], the claim replaces a record that still has the expected token and
    /// state, unless that record's claim has become valid again. A `processing` record that already
    /// has this claim's token yields `Granted`, since the earlier acknowledgement was lost.
    ///
    /// A store must report a lost reply as `MayHaveBeenApplied` instead of sending the claim again,
    /// so that the caller can watch for the first copy to arrive late.
    async fn claim(&self, claim: ClaimRequest) -> Result<ClaimResult, StoreError>;

    /// Writes the outcome of the claim `token` if [`crate::transition()`] allows it. `Written`
    /// means that the outcome is durable. `Fenced` ends the caller's retries too, so on PostgreSQL it means that the
    /// synchronous standbys have the record that refused the outcome.
    ///
    /// [`Release`](crate::Event::Release) deletes the record. Repeating it therefore yields `Fenced`, unlike
    /// other outcomes.
    async fn finish(&self, id: OperationId, token: Token, outcome: Outcome) -> Result<WriteResult, StoreError>;

    /// Returns a record with its response, even if it has expired but has not been deleted yet.
    async fn get(&self, id: OperationId) -> Result<Option<RecordSnapshot>, StoreError>;

    /// Returns several records without their responses, omitting IDs that do not exist. Used to
    /// poll records owned by other nodes.
    async fn get_many(&self, ids: &[OperationId]) -> Result<Vec<RecordSnapshot>, StoreError>;

    /// Returns a future that completes when one of these records finishes on any node, or `None` if
    /// the store has no notifications.
    ///
    /// Notifications may be lost, late or spurious, so callers must also poll.
    fn watch_completion(&self, _ids: &[OperationId]) -> Option<Pin<Box<dyn Future<Output = ()> + Send>>> {
        None
    }

    /// Keeps the claims of `owner` valid for `lease` from now, and returns the store's time. A zero
    /// `lease` ends the lease, after which readers treat the owner's `processing` records as unknown.
    ///
    /// Any other lease fails with `Misconfigured` if a [copy](crate::transfer) has taken the store out
    /// of service.
    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError>;

    /// Runs one sweep batch: marks expired claims `unknown`, deletes expired records and prunes the
    /// audit log. Each step affects at most `limit` items. An unknown claim ends at [`RecordSnapshot::live_until`], so
    /// expired leases must be kept until a batch has marked the last claim.
    ///
    /// `now` must be a reading of the store's clock that the caller trusts. If the store read its
    /// clock itself, a forward jump would delete records early.
    ///
    /// A store with *native expiry*, such as Redis, leaves completed and failed records to its
    /// database, which deletes them by its own clock. Sweeps neither delete nor report those.
    async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError>;

    /// Adds to the replay counts of records, ignoring IDs that do not exist.
    async fn add_replays(&self, replays: &[(OperationId, u32)]) -> Result<(), StoreError>;

    /// Determines the guarantee level from the store's current settings. The result is not cached.
    async fn guarantee(&self) -> Result<Guarantee, StoreError>;

    /// Lists up to `limit` matching records from `cursor`, most recently claimed first.
    ///
    /// Records are returned as stored, but the state filter uses the effective state
    /// ([`crate::effective_state`]).
    ///
    /// In a store with [native expiry](Store::sweep), completed and failed records follow all others
    /// in no particular order. No record is skipped, but a record may be listed twice.
    async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError>;

    /// Finds the steps of those `operations` that are [resumable](RecordSnapshot::is_resumable). This scans the store
    /// once, unless none of them is.
    async fn find_steps(&self, _operations: &[OperationId]) -> Result<Steps, StoreError> {
        Ok(Steps::new())
    }

    /// Applies each update whose record is as expected and has no live claim, atomically with its audit
    /// entry. Returns whether each was applied. No record may occur twice.
    async fn update(&self, updates: Vec<Update>) -> Result<Vec<bool>, StoreError>;

    /// Lists up to `limit` audit entries from `cursor`, newest first. Sweeps enforce
    /// [`MAX_AUDIT_ENTRIES`](crate::MAX_AUDIT_ENTRIES) and [`AUDIT_RETENTION`](crate::AUDIT_RETENTION).
    async fn audit_log(
        &self,
        filter: &AuditFilter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<AuditPage, StoreError>;

    /// Returns record counts and other values for monitoring. In a store with
    /// [native expiry](Store::sweep), the counts of completed and failed records are always estimates.
    async fn stats(&self, counting: Counting) -> Result<Gauges, StoreError>;

    /// Returns the calls that a [copy](crate::transfer) needs. Fails by default, because only a
    /// store that outlives its process can take part in a copy.
    fn transfer(&self) -> Result<&dyn Transfer, StoreError> {
        Err(StoreError::Misconfigured(
            format!("the store `{}` cannot take part in a copy", self.info().location).into(),
        ))
    }
}

/// The facts about a store that never change.
#[derive(Clone, Debug)]
pub struct StoreInfo {
    /// The namespace that the store is bound to.
    pub namespace: Namespace,
    /// The store's type and location for display, without credentials.
    pub location: String,
    /// Whether the store has the SQL functions that applications call, such as `oncekey.complete`.
    pub has_sql_interface: bool,
}

/// Maps the ID of a resumable operation to the IDs of the records that hold the results of its steps.
pub type Steps = HashMap<OperationId, Vec<OperationId>>;

/// A compare-and-set of one record.
#[derive(Clone, Debug)]
pub struct Update {
    /// The record's ID.
    pub id: OperationId,
    /// What the store must contain for the update to apply.
    pub expected: Expected,
    /// What the store contains afterwards, or `None` to delete the record.
    ///
    /// An existing record can only be, or stay, finished: its state, token, cause, end time, expiry and
    /// response change. A new record is listed as older than all others, because a copy inserts the newest record first.
    pub put: Option<FullRecord>,
    /// The entry to add to the audit log.
    pub audit: Option<AuditEntry>,
    /// The [steps](Store::find_steps) whose results are erased if the update applies.
    ///
    /// Each step keeps its record, but gets another fingerprint. An attempt that is still running then fails at that
    /// step. It would repeat a step that was deleted, and would report a false success with a result that is only empty.
    pub erased_steps: Vec<OperationId>,
}

impl Update {
    /// Returns an update that changes nothing but its record, and has no audit entry.
    pub const fn new(id: OperationId, expected: Expected, put: Option<FullRecord>) -> Self {
        Self { id, expected, put, audit: None, erased_steps: Vec::new() }
    }

    /// Returns an update that only adds `entry` to the audit log. It names an ID that no record has,
    /// so it always applies and may occur many times in one call.
    pub fn log(entry: AuditEntry) -> Self {
        Self { audit: Some(entry), ..Self::new(OperationId::from_bytes([0; 16]), Expected::Absent, None) }
    }
}

/// The condition of an [`Update`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Expected {
    /// There is no record.
    Absent,
    /// The record has this token, stored state and end time. The time tells two outcomes of one attempt apart, such
    /// as the value of `run_then` and the response that replaces it.
    Version(Token, State, Option<Timestamp>),
    /// The record exists and could not be decoded, so its token and state are not known.
    Corrupt,
}

impl Expected {
    /// Returns the condition that `record` is unchanged.
    pub const fn of(record: &Record) -> Self {
        Self::Version(record.token, record.state, record.times.ended)
    }

    /// Returns the expected token, state and end time, if they are known.
    pub const fn version(&self) -> Option<(&Token, State, Option<Timestamp>)> {
        match self {
            Self::Version(token, state, ended) => Some((token, *state, *ended)),
            Self::Absent | Self::Corrupt => None,
        }
    }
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
