//! Records outcomes, retrying with the same token within time and memory limits (protocol rule D3).
//!
//! It also ends *abandoned* claims, which the node gave up on without recording an outcome. A *late
//! copy* is an unacknowledged write of a claim that reaches the store after the claim has ended (see
//! `late_claims.rs`).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use metrics::{Counter, counter};
use oncekey_core::{Event, RecordId, Token};
use oncekey_store::{Outcome, RetrySchedule, StoreError, StoreHandle, WriteResult};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tokio_util::task::TaskTracker;

use crate::engine::late_claims::{LateClaim, LateClaims};

const INITIAL_DELAY: Duration = Duration::from_millis(20);
const MAX_DELAY: Duration = Duration::from_secs(1);

/// Limits memory use during a store outage, when every request can leave an abandoned claim.
const MAX_ABANDON_TASKS: usize = 10_000;

pub(crate) struct Recorder {
    pub(crate) late_claims: LateClaims,
    store: StoreHandle,
    tasks: TaskTracker,
    retry_for: Duration,
    max_bytes: usize,
    unrecorded_bytes: AtomicUsize,
    /// The start times of claims whose outcome is neither recorded nor abandoned.
    open_claims: Mutex<BTreeMap<ExecutionId, Instant>>,
    next_execution_id: AtomicU64,
    fenced: Counter,
    abandon_tasks: Arc<AtomicUsize>,
}

/// Identifies an open claim. IDs increase in start order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ExecutionId(u64);

impl Recorder {
    pub(crate) fn new(store: StoreHandle, tasks: TaskTracker, retry_for: Duration, max_bytes: usize) -> Self {
        Self {
            late_claims: LateClaims::new(store.clone()),
            store,
            tasks,
            retry_for,
            max_bytes,
            unrecorded_bytes: AtomicUsize::new(0),
            open_claims: Mutex::default(),
            next_execution_id: AtomicU64::new(0),
            // Registered at startup so that alerts see zero instead of a missing series.
            fenced: counter!("oncekey_fenced_writes_total"),
            abandon_tasks: Arc::default(),
        }
    }

    pub(crate) fn execution_started(&self) -> ExecutionId {
        let id = ExecutionId(self.next_execution_id.fetch_add(1, Ordering::Relaxed));
        self.open_claims.lock().insert(id, Instant::now());
        id
    }

    pub(crate) fn execution_finished(&self, id: ExecutionId) {
        self.open_claims.lock().remove(&id);
    }

    /// Returns the age of the oldest open claim.
    pub(crate) fn oldest_claim(&self) -> Option<Duration> {
        self.open_claims.lock().first_key_value().map(|(_, started)| started.elapsed())
    }

    /// Returns the number of executions without a recorded outcome.
    pub(crate) fn open_claims(&self) -> usize {
        self.open_claims.lock().len()
    }

    /// Retries until the write succeeds or is fenced. Returns `None` if it was given up, in which
    /// case the record becomes unknown when its claim expires.
    pub(crate) async fn write(&self, id: RecordId, token: Token, outcome: Outcome) -> Option<WriteResult> {
        let event = outcome.event;
        let result = retry_write(id, self.retry_for, || self.store.finish(id, token, outcome.clone())).await;
        // A release deletes the record, so retrying one that already succeeded also returns
        // `Fenced`. That is not a lost claim and is not counted.
        if matches!(result, Some(WriteResult::Fenced(_))) && event != Event::Release {
            self.fenced.increment(1);
            tracing::warn!(operation = %id, ?event, "outcome rejected: the record no longer belongs to this claim");
        }
        result
    }

    /// Like [`Self::write`], but does not log or count a fenced write. On a transactional route,
    /// fencing is normal: it happens whenever the application commits first.
    pub(crate) async fn try_write(&self, id: RecordId, token: Token, outcome: Outcome) -> Option<WriteResult> {
        retry_write(id, self.retry_for, || self.store.finish(id, token, outcome.clone())).await
    }

    /// Requeues an operation, retrying on errors. Returns `Some(false)` if the claim was fenced, and
    /// `None` if the store did not confirm the write. The node then keeps trying in the background.
    pub(crate) async fn reschedule(&self, id: RecordId, token: Token, schedule: RetrySchedule) -> Option<bool> {
        let rescheduled = retry_write(id, self.retry_for, || self.store.reschedule(id, token, schedule)).await;
        if rescheduled.is_none() {
            self.late_claims.watch(LateClaim::abandoned(id, token, AbandonAction::Requeue(schedule)));
        }
        rescheduled
    }

    /// Watches for late copies of a claim whose outcome was written with this result.
    pub(crate) fn watch_finished(&self, id: RecordId, token: Token, event: Event, result: Option<&WriteResult>) {
        let written_at = if let Some(WriteResult::Written { now, .. }) = result { Some(*now) } else { None };
        if let Some(late) = LateClaim::finished(id, token, event, written_at) {
            self.late_claims.watch(late);
        }
    }

    /// Reserves memory for an outcome that is still unrecorded after its response was sent. Over
    /// the limit, the body is dropped. That is safe, because a retry gets `response-not-stored` and
    /// does not execute.
    pub(crate) fn reserve_bytes(&self, outcome: &mut Outcome) -> ByteReservation<'_> {
        let bytes = outcome.response.as_deref().and_then(|response| response.body.stored_bytes()).map_or(0, Bytes::len);
        let before = self.unrecorded_bytes.fetch_add(bytes, Ordering::AcqRel);
        if before + bytes <= self.max_bytes {
            return ByteReservation { recorder: self, bytes, stripped: false };
        }
        self.unrecorded_bytes.fetch_sub(bytes, Ordering::AcqRel);
        tracing::warn!("too many bytes are waiting to be recorded; recording an outcome without its body");
        if let Some(response) = &mut outcome.response {
            *response = Arc::new(response.without_body());
        }
        ByteReservation { recorder: self, bytes: 0, stripped: true }
    }

    /// Ends a claim in the background.
    pub(crate) fn abandon_claim(&self, id: RecordId, token: Token, action: AbandonAction) {
        self.abandon_claim_after(std::future::ready(()), id, token, action);
    }

    /// Ends a claim in the background once its pending store call has finished.
    pub(crate) fn abandon_claim_after(
        &self,
        pending: impl Future + Send + 'static,
        id: RecordId,
        token: Token,
        action: AbandonAction,
    ) {
        if self.abandon_tasks.fetch_add(1, Ordering::AcqRel) >= MAX_ABANDON_TASKS {
            self.abandon_tasks.fetch_sub(1, Ordering::AcqRel);
            tracing::warn!(operation = %id, "too many abandoned claims to release; leaving this one to expire");
            return;
        }
        let store = self.store.clone();
        let abandon_tasks = Arc::clone(&self.abandon_tasks);
        let retry_for = self.retry_for;
        self.tasks.spawn(async move {
            let _ = timeout(retry_for, pending).await;
            retry_write(id, retry_for, || action.apply(&store, id, token)).await;
            abandon_tasks.fetch_sub(1, Ordering::AcqRel);
        });
    }
}

/// How to clean up an abandoned claim.
#[derive(Clone, Copy)]
pub(crate) enum AbandonAction {
    /// Record `Fail` or `Revert` if nothing was executed, or `MarkUnknown` if the execution was lost.
    Record(Event),
    /// Return the operation to the queue.
    Requeue(RetrySchedule),
}

impl AbandonAction {
    /// Writes the action once. It has no effect unless the record has `token`.
    pub(crate) async fn apply(self, store: &StoreHandle, id: RecordId, token: Token) -> Result<(), StoreError> {
        match self {
            Self::Record(event) => store.finish(id, token, Outcome { event, response: None }).await.map(drop),
            Self::Requeue(schedule) => store.reschedule(id, token, schedule).await.map(drop),
        }
    }
}

/// A share of `unrecorded_bytes`, released on drop.
pub(crate) struct ByteReservation<'a> {
    recorder: &'a Recorder,
    bytes: usize,
    /// Whether the body was dropped. An earlier write with the body may have succeeded, so only the
    /// store knows which version is replayed.
    pub(crate) stripped: bool,
}

impl Drop for ByteReservation<'_> {
    fn drop(&mut self) {
        self.recorder.unrecorded_bytes.fetch_sub(self.bytes, Ordering::AcqRel);
    }
}

/// Retries `write` until it succeeds. Returns `None` after `retry_for` or if the record is corrupt.
async fn retry_write<T, F>(id: RecordId, retry_for: Duration, write: impl Fn() -> F) -> Option<T>
where
    F: Future<Output = Result<T, StoreError>>,
{
    let deadline = Instant::now() + retry_for;
    let mut delay = INITIAL_DELAY;
    loop {
        match timeout_at(deadline, write()).await {
            Ok(Ok(value)) => return Some(value),
            // Only corruption is permanent. A revoked privilege or a changed role may be fixed in time.
            Ok(Err(error @ StoreError::Corrupt(_))) => {
                tracing::error!(operation = %id, %error, "cannot record outcome");
                return None;
            }
            Ok(Err(error)) => tracing::warn!(operation = %id, %error, "failed to record outcome; retrying"),
            Err(_) => break,
        }
        // `timeout_at` ignores the deadline if the call is ready at once. Without this check, a store
        // that fails immediately would be retried forever.
        if Instant::now() + delay >= deadline {
            break;
        }
        sleep(delay).await;
        delay = MAX_DELAY.min(delay * 2);
    }
    tracing::error!(operation = %id, "outcome not recorded within record_retry_timeout; giving up");
    None
}
