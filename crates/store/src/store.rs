//! The [`Store`] trait and its argument and result types.
//!
//! A claim is *live* until its deadline passes or the lease of its *owner*, the node that made it,
//! expires. An expired *claim* leaves its record in place. An expired *record* has outlived its TTL,
//! so its key can be used again.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncekey_core::record::{Lifetimes, Origin};
use oncekey_core::{
    Cause, Event, Fingerprint, Identity, Namespace, OwnerId, Record, RecordId, RecordedResponse, State, Timestamp,
    Token,
};

use crate::{Guarantee, Resolution, ResolveResult, StoreError, StoreHandle};

/// The storage operations needed to execute and replay requests. A store is shared by all tasks of a
/// process, and usually by other processes too.
///
/// Every call can be retried with the same arguments after an error. Writes compare tokens, so a
/// repeated write takes effect once and reports success. Dropping a future neither cancels nor
/// undoes a submitted write.
///
/// A store is bound to one [namespace](Self::namespace) when it is opened. This trait and the
/// capability traits read and change only that namespace, so callers need no filter. An ID from
/// another namespace is absent, and a claim in one fails with `Misconfigured`. Only
/// [`sweep`](Self::sweep) may affect other namespaces, by clearing their expired data.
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
    ///
    /// A store must report a lost reply as `MayHaveBeenApplied` instead of sending the claim again,
    /// so that the caller can watch for the first copy to arrive late.
    async fn claim(&self, claim: Claim) -> Result<ClaimResult, StoreError>;

    /// Writes the outcome of the claim `token` if [`oncekey_core::transition`] allows it. `Written`
    /// means that the outcome is durable.
    ///
    /// [`Event::Release`] deletes the record and any queued request. Repeating it therefore yields
    /// `Fenced`, unlike other outcomes.
    async fn record_outcome(&self, id: RecordId, token: Token, outcome: Outcome) -> Result<WriteResult, StoreError>;

    /// Returns a record with its response, even if it has expired but has not been deleted yet.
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
    ///
    /// Fails with `Misconfigured` if a [copy](crate::transfer) has taken the store out of service.
    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError>;

    /// Ends the lease of `owner` immediately. From then on, readers treat its `processing` records
    /// as unknown.
    async fn release_lease(&self, owner: OwnerId) -> Result<(), StoreError>;

    /// Runs one sweep batch: marks expired claims `unknown`, deletes expired records and prunes the
    /// audit log. Each step affects at most `limit` items.
    ///
    /// `now` must be a reading of the store's clock that the caller trusts. If the store read its
    /// clock itself, a forward jump would delete records early.
    ///
    /// A store with *native expiry*, such as Redis, leaves completed and failed records to its
    /// database, which deletes them by its own clock. Sweeps neither delete nor report those.
    async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError>;

    /// Adds to the replay counts of records, ignoring IDs that do not exist.
    async fn add_replays(&self, replays: &[(RecordId, u32)]) -> Result<(), StoreError>;

    /// Resolves a record that is `unknown` or whose claim has expired, without an audit entry.
    ///
    /// A store that implements [`StoreAdmin`](crate::StoreAdmin) can delegate to
    /// [`resolve_as_admin`](crate::resolve_as_admin).
    async fn resolve(&self, id: RecordId, resolution: Resolution) -> Result<ResolveResult, StoreError>;

    /// Determines the guarantee level from the store's current settings. The result is not cached.
    async fn guarantee(&self) -> Result<Guarantee, StoreError>;

    /// Returns the namespace that this store is bound to.
    fn namespace(&self) -> &Namespace;

    /// Returns the store's type and location for display, without credentials.
    fn describe(&self) -> String;

    /// Returns a handle that exposes this store's capabilities. See [`StoreHandle`] for its constructors.
    fn into_handle(self: Arc<Self>) -> StoreHandle;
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
    /// Why an earlier attempt of the replaced record may have taken effect. It becomes
    /// [`Record::cause`], so that a worker still knows it after the operation is queued again.
    pub cause: Option<Cause>,
    /// If there is no record, fails with [`StoreError::record_missing`] instead of inserting one.
    ///
    /// Workers set this so that they never start an operation that was purged after they reserved it.
    /// Repeating an unacknowledged enqueue with this flag reveals whether the first call was applied,
    /// without writing anything.
    pub must_exist: bool,
    /// See [`Record::transactional`]. Only valid if the store
    /// [supports it](StoreHandle::supports_sql_completion).
    pub transactional: bool,
}

impl Claim {
    /// Fails with `Misconfigured` unless a store that is bound to `namespace` may accept this claim.
    pub fn check_namespace(&self, namespace: &Namespace) -> Result<(), StoreError> {
        if self.identity.namespace() == namespace {
            return Ok(());
        }
        let (claimed, bound) = (self.identity.namespace().as_str(), namespace.as_str());
        let message = format!("cannot claim a key in the namespace `{claimed}`; the store was opened for `{bound}`");
        Err(StoreError::Misconfigured(message.into()))
    }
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
    /// Returns whether a store that is bound to `namespace` may return this record.
    pub fn belongs_to(&self, namespace: &Namespace) -> bool {
        self.record.identity.namespace() == namespace
    }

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
    /// An event for which [`Event::is_outcome`] is true.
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
    /// The write was rejected because the record is missing or has a different token or an incompatible state.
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
