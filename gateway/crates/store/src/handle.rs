//! The client through which everything uses a store.

use std::error::Error;
use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use metrics::{Counter, Histogram, counter, histogram};
use oncekey_core::{Namespace, OperationId, RecordedResponse};
use tokio::time::Instant;

use crate::audit::{AuditFilter, AuditPage};
use crate::claim::{ClaimRequest, ClaimResult, FullRecord, Outcome, RecordSnapshot, WriteResult};
use crate::error::StoreError;
use crate::guarantee::Guarantee;
use crate::listing::{Counting, Cursor, Filter, Gauges, Page, Stats};
use crate::locks::OperationLocks;
use crate::store::{Expected, Steps, Store, SweepStats, Update};
use crate::{Event, OwnerId, State, Timestamp, Token};

/// The client of a [`Store`]. It adds metrics, operator actions and, optionally, encryption and locks.
/// It is cheap to clone.
///
/// Any store, or `Arc` of a store, converts into a handle:
///
/// ```
/// use oncekey_store::{MemoryStore, StoreHandle};
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), oncekey_store::StoreError> {
/// let store = StoreHandle::from(MemoryStore::default());
/// assert_eq!(store.describe(), "memory");
/// assert_eq!(store.stats().await?.oldest_processing, None);
/// # Ok(())
/// # }
/// ```
///
/// The conversion registers the store's metrics, so install the metrics recorder first.
#[derive(Clone)]
pub struct StoreHandle(Arc<Parts>);

#[derive(Clone)]
struct Parts {
    store: Arc<dyn Store>,
    cipher: Option<Arc<dyn Cipher>>,
    locks: Option<Arc<dyn OperationLocks>>,
    is_out_of_service: Arc<AtomicBool>,
    /// The duration of each [`CallKind`].
    durations: [Histogram; 5],
    errors: Counter,
    deleted: Counter,
    marked_unknown: Counter,
}

/// The values of the label `op`. Calls that are rare or may scan are not timed.
#[derive(Clone, Copy)]
pub(crate) enum CallKind {
    Claim,
    Renew,
    Complete,
    Lookup,
    Sweep,
    Untimed,
}

/// Times a store call. A call that is dropped early has timed out and counts as an error.
struct CallTimer<'a> {
    parts: &'a Parts,
    call: CallKind,
    started: Instant,
    failed: bool,
}

impl Drop for CallTimer<'_> {
    fn drop(&mut self) {
        if let Some(duration) = self.parts.durations.get(self.call as usize) {
            duration.record(self.started.elapsed());
        }
        if self.failed {
            self.parts.errors.increment(1);
        }
    }
}

/// Encrypts and decrypts stored values. The `encryption` feature provides the only implementation.
pub(crate) trait Cipher: Send + Sync {
    /// Encrypts the fingerprint.
    fn encrypt_claim(&self, claim: &mut ClaimRequest) -> Result<(), StoreError>;

    /// Encrypts a response so that only a record with this ID, token and state can decrypt it.
    fn encrypt_response(
        &self,
        id: OperationId,
        token: Token,
        state: State,
        response: &RecordedResponse,
    ) -> Result<RecordedResponse, StoreError>;

    /// On error, the record stays [marked as encrypted](RecordSnapshot::is_encrypted).
    fn decrypt_record(&self, found: &mut RecordSnapshot) -> Result<(), Box<dyn Error>>;
}

#[doc(hidden)]
impl StoreHandle {
    /// Creates a handle without encryption and locks.
    pub fn new(store: Arc<dyn Store>) -> Self {
        Self(Arc::new(Parts {
            store,
            cipher: None,
            locks: None,
            is_out_of_service: Arc::default(),
            durations: ["claim", "renew", "complete", "lookup", "sweep"]
                .map(|op| histogram!("oncekey_store_duration_seconds", "op" => op)),
            errors: counter!("oncekey_store_errors_total"),
            deleted: counter!("oncekey_records_deleted_total"),
            marked_unknown: counter!("oncekey_claims_expired_total"),
        }))
    }

    /// Adds locks, on which duplicates wait instead of querying the store.
    #[must_use]
    pub fn with_locks(mut self, locks: impl OperationLocks) -> Self {
        Arc::make_mut(&mut self.0).locks = Some(Arc::new(locks));
        self
    }

    #[cfg(feature = "encryption")]
    pub(crate) fn with_cipher(mut self, cipher: Arc<dyn Cipher>) -> Self {
        Arc::make_mut(&mut self.0).cipher = Some(cipher);
        self
    }

    /// Returns the backend. Calls to it bypass encryption and metrics.
    pub fn backend(&self) -> &Arc<dyn Store> {
        &self.0.store
    }

    /// Returns the locks, if there are any.
    pub fn locks(&self) -> Option<&dyn OperationLocks> {
        self.0.locks.as_deref()
    }

    /// Returns the namespace that the store is bound to.
    pub fn namespace(&self) -> &Namespace {
        &self.0.store.info().namespace
    }

    /// Returns the store's type and location for display, without credentials.
    pub fn describe(&self) -> String {
        self.0.store.info().location.clone()
    }

    /// Returns whether this handle encrypts its records.
    pub fn is_encrypted(&self) -> bool {
        self.0.cipher.is_some()
    }

    /// Returns whether applications can call `oncekey.complete`. It cannot write encrypted records.
    pub fn supports_sql_completion(&self) -> bool {
        self.0.store.info().has_sql_interface && !self.is_encrypted()
    }

    /// See [`Store::claim`]. Fails with `Misconfigured` for a claim in another namespace.
    pub async fn claim(&self, mut claim: ClaimRequest) -> Result<ClaimResult, StoreError> {
        if claim.identity.namespace() != self.namespace() {
            let (claimed, bound) = (claim.identity.namespace().as_str(), self.namespace().as_str());
            let message =
                format!("cannot claim a key in the namespace `{claimed}`; the store was opened for `{bound}`");
            return Err(StoreError::Misconfigured(message.into()));
        }
        if let Some(cipher) = &self.0.cipher {
            cipher.encrypt_claim(&mut claim)?;
        }
        let mut result = self.measure(CallKind::Claim, self.0.store.claim(claim)).await?;
        if let ClaimResult::Exists(found) = &mut result {
            self.decrypt(found);
        }
        Ok(result)
    }

    /// See [`Store::finish`]. Fails with `NotApplied` for an event that is not an outcome.
    pub async fn finish(&self, id: OperationId, token: Token, mut outcome: Outcome) -> Result<WriteResult, StoreError> {
        if !outcome.event.is_outcome() {
            return Err(StoreError::NotApplied(format!("{:?} is not an outcome event", outcome.event).into()));
        }
        // Only `Complete` and `Fail` have a response.
        let state = if outcome.event == Event::Complete { State::Completed } else { State::Failed };
        outcome.response = outcome.response.map(|response| self.encrypt(id, token, state, response)).transpose()?;
        let mut result = self.measure(CallKind::Complete, self.0.store.finish(id, token, outcome)).await?;
        if let WriteResult::Fenced(Some(found)) = &mut result {
            self.decrypt(found);
        }
        Ok(result)
    }

    /// See [`Store::get`].
    pub async fn get(&self, id: OperationId) -> Result<Option<RecordSnapshot>, StoreError> {
        let mut found = self.measure(CallKind::Lookup, self.0.store.get(id)).await?;
        if let Some(found) = &mut found {
            self.decrypt(found);
        }
        Ok(found)
    }

    /// See [`Store::get_many`].
    pub async fn get_many(&self, ids: &[OperationId]) -> Result<Vec<RecordSnapshot>, StoreError> {
        let mut found = self.measure(CallKind::Lookup, self.0.store.get_many(ids)).await?;
        self.decrypt_quietly(&mut found);
        Ok(found)
    }

    /// See [`Store::watch_completion`].
    pub fn watch_completion(&self, ids: &[OperationId]) -> Option<Pin<Box<dyn Future<Output = ()> + Send>>> {
        self.0.store.watch_completion(ids)
    }

    /// See [`Store::heartbeat`].
    pub async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError> {
        let call = if lease.is_zero() { CallKind::Untimed } else { CallKind::Renew };
        let result = self.measure(call, self.0.store.heartbeat(owner, lease)).await;
        if !lease.is_zero() && result.as_ref().err().is_none_or(StoreError::is_out_of_service) {
            self.0.is_out_of_service.store(result.is_err(), Ordering::Relaxed);
        }
        result
    }

    /// Returns whether the latest answer to a heartbeat was that a [copy](crate::transfer) has taken the
    /// store out of service.
    pub fn is_out_of_service(&self) -> bool {
        self.0.is_out_of_service.load(Ordering::Relaxed)
    }

    /// Reads the store's clock.
    pub async fn now(&self) -> Result<Timestamp, StoreError> {
        // No node has this ID, so ending its lease changes nothing.
        self.heartbeat(OwnerId::from_bytes([0xff; 16]), Duration::ZERO).await
    }

    /// See [`Store::sweep`].
    pub async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError> {
        let stats = self.measure(CallKind::Sweep, self.0.store.sweep(now, limit)).await?;
        self.0.deleted.increment(stats.deleted);
        self.0.marked_unknown.increment(stats.marked_unknown);
        Ok(stats)
    }

    /// See [`Store::add_replays`].
    pub async fn add_replays(&self, replays: &[(OperationId, u32)]) -> Result<(), StoreError> {
        if replays.is_empty() {
            return Ok(());
        }
        self.measure(CallKind::Untimed, self.0.store.add_replays(replays)).await
    }

    /// See [`Store::guarantee`].
    pub async fn guarantee(&self) -> Result<Guarantee, StoreError> {
        self.measure(CallKind::Untimed, self.0.store.guarantee()).await
    }

    /// Changes when a completed record expires. Returns `false` unless it is completed and has `token`.
    pub async fn set_expiry(&self, id: OperationId, token: Token, expires: Timestamp) -> Result<bool, StoreError> {
        let store = &self.0.store;
        let update = async {
            let Some(RecordSnapshot { mut record, response, .. }) = store.get(id).await? else {
                return Ok(false);
            };
            if (record.token, record.state) != (token, State::Completed) {
                return Ok(false);
            }
            record.times.expires = Some(expires);
            let expected = Expected::of(&record);
            let put = Some(FullRecord { record, response });
            Ok(store.update(vec![Update::new(id, expected, put)]).await? == [true])
        };
        self.measure(CallKind::Complete, update).await
    }

    /// See [`Store::list`].
    pub async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError> {
        let mut page = self.measure(CallKind::Untimed, self.0.store.list(filter, cursor, limit)).await?;
        self.decrypt_quietly(&mut page.records);
        Ok(page)
    }

    /// See [`Store::find_steps`].
    pub async fn find_steps(&self, operations: &[OperationId]) -> Result<Steps, StoreError> {
        if operations.is_empty() {
            return Ok(Steps::new());
        }
        self.measure(CallKind::Untimed, self.0.store.find_steps(operations)).await
    }

    /// See [`Store::audit_log`].
    pub async fn audit_log(
        &self,
        filter: &AuditFilter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<AuditPage, StoreError> {
        self.measure(CallKind::Untimed, self.0.store.audit_log(filter, cursor, limit)).await
    }

    /// Returns values for monitoring. It is cheap enough for every node to call every few seconds, so
    /// large counts are estimates.
    pub async fn stats(&self) -> Result<Gauges, StoreError> {
        self.measure(CallKind::Untimed, self.0.store.stats(Counting::Bounded)).await
    }

    /// Counts the records as exactly as the store can, possibly by a full scan.
    pub async fn count(&self) -> Result<Stats, StoreError> {
        Ok(self.measure(CallKind::Untimed, self.0.store.stats(Counting::Exact)).await?.stats)
    }

    /// See [`Store::update`]. It takes records in their stored form.
    pub(crate) async fn update(&self, updates: Vec<Update>) -> Result<Vec<bool>, StoreError> {
        if updates.is_empty() {
            return Ok(Vec::new());
        }
        self.measure(CallKind::Untimed, self.0.store.update(updates)).await
    }

    /// Records the duration and any failure of a call.
    pub(crate) async fn measure<T>(
        &self,
        call: CallKind,
        future: impl Future<Output = Result<T, StoreError>>,
    ) -> Result<T, StoreError> {
        let mut timer = CallTimer { parts: &self.0, call, started: Instant::now(), failed: true };
        let result = future.await;
        timer.failed = result.is_err();
        result
    }

    /// Returns the form in which a record with this ID, token and state stores `response`.
    pub(crate) fn encrypt(
        &self,
        id: OperationId,
        token: Token,
        state: State,
        response: Arc<RecordedResponse>,
    ) -> Result<Arc<RecordedResponse>, StoreError> {
        match &self.0.cipher {
            Some(cipher) => cipher.encrypt_response(id, token, state, &response).map(Arc::new),
            None => Ok(response),
        }
    }

    /// A record that cannot be decrypted is returned as unreadable. Reporting it as absent would let its
    /// operation execute again.
    fn decrypt(&self, found: &mut RecordSnapshot) {
        if let Some(Err(error)) = self.0.cipher.as_ref().map(|cipher| cipher.decrypt_record(found)) {
            tracing::error!(operation = %found.record.identity.id(), %error, "cannot read record: decryption failed");
        }
    }

    /// Does not log failures, because waiting duplicates would repeat them on every poll.
    fn decrypt_quietly(&self, records: &mut [RecordSnapshot]) {
        if let Some(cipher) = &self.0.cipher {
            for found in records {
                let _ = cipher.decrypt_record(found);
            }
        }
    }
}

impl<S: Store> From<S> for StoreHandle {
    fn from(store: S) -> Self {
        Self::new(Arc::new(store))
    }
}

impl<S: Store> From<Arc<S>> for StoreHandle {
    fn from(store: Arc<S>) -> Self {
        Self::new(store)
    }
}

impl From<Arc<dyn Store>> for StoreHandle {
    fn from(store: Arc<dyn Store>) -> Self {
        Self::new(store)
    }
}

impl fmt::Debug for StoreHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("StoreHandle").field(&self.describe()).finish()
    }
}
