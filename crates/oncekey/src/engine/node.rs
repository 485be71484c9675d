//! The state and background tasks shared by all calls of a process.

use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::time::Duration;

use metrics::{Counter, Gauge, counter, gauge};
use oncekey_core::{Cause, OwnerId, RecordId, Timestamp};
use oncekey_store::{Clock, RecordSnapshot, StoreError, StoreHandle, SweepStats};
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep_until, timeout};
use tokio_util::task::TaskTracker;

use crate::engine::backlog::Backlog;
use crate::engine::gauges::GaugeUpdater;
use crate::engine::limiter::FairLimiter;
use crate::engine::poller::Poller;
use crate::engine::random;
use crate::engine::recorder::Recorder;
use crate::engine::replay_cache::ReplayCache;
use crate::engine::replay_counts::ReplayCounts;
use crate::engine::settings::Settings;
use crate::engine::shutdown::ShutdownSignal;
use crate::engine::store_time::StoreTime;
use crate::engine::waiters::WaiterLimit;

/// How often replay counts are written.
const FLUSH_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) struct Node {
    pub(crate) settings: Settings,
    pub(crate) store: StoreHandle,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) owner: OwnerId,
    pub(crate) waiters: WaiterLimit,
    pub(crate) cache: ReplayCache,
    pub(crate) replays: ReplayCounts,
    pub(crate) recorder: Recorder,
    pub(crate) poller: Poller,
    pub(crate) inflight: FairLimiter,
    /// The sweep interval and batch size.
    sweep_config: watch::Sender<(Duration, u32)>,
    /// The tasks that shutdown waits for.
    pub(crate) executions: TaskTracker,
    /// Cancelled when shutdown stops waiting.
    pub(crate) abort: ShutdownSignal,
    /// Notified when this node enqueues an operation.
    pub(crate) enqueued: Notify,
    pub(crate) backlog: Backlog,
    /// The maximum number of queued operations that this node runs at a time.
    pub(crate) workers: AtomicUsize,
    /// Cancelled when shutdown begins, so that workers stop reserving operations.
    pub(crate) draining: ShutdownSignal,
    pub(crate) store_time: Arc<StoreTime>,
    pub(crate) takeovers: Counter,
    pub(crate) integration_errors: Counter,
    pub(crate) repeated_failures: Counter,
    pub(crate) response_differences: Counter,
    /// Whether the last heartbeat succeeded.
    store_up: Gauge,
    /// [`Clock::elapsed`] just before the last successful heartbeat.
    last_heartbeat: Mutex<Duration>,
    background: Background,
}

/// The tasks that run as long as the process lives.
struct Background {
    tasks: TaskTracker,
    stop: ShutdownSignal,
}

impl Node {
    pub(crate) async fn start(
        store: StoreHandle,
        clock: Arc<dyn Clock>,
        settings: Settings,
    ) -> Result<Arc<Self>, StoreError> {
        let store_up = gauge!("oncekey_store_up");
        gauge!("oncekey_store_clock_ahead").set(0.0);
        let owner = OwnerId::from_bytes(random::bits());
        let requested_at = clock.elapsed();
        let now = store.heartbeat(owner, settings.lease).await?;
        store_up.set(1.0);
        let background = Background { tasks: TaskTracker::new(), stop: ShutdownSignal::default() };
        let executions = TaskTracker::new();
        let recorder =
            Recorder::new(store.clone(), executions.clone(), settings.record_time_limit(), settings.unrecorded_bytes);
        let (poller, poll_task) = Poller::new(store.clone());
        let store_time = Arc::new(StoreTime::default());
        store_time.observe(now, requested_at);
        let node = Arc::new(Self {
            waiters: WaiterLimit::new(settings.max_waiters_total, gauge!("oncekey_waiters")),
            cache: ReplayCache::new(settings.replay_cache_ttl, settings.cache_bytes),
            replays: ReplayCounts::default(),
            recorder,
            poller,
            // One scope may use all but 1/128 of the permits, so that its slow operations cannot block
            // every other scope.
            inflight: FairLimiter::new(
                settings.max_inflight as u64,
                |max| max - max / 128,
                gauge!("oncekey_executions_in_flight"),
            ),
            sweep_config: watch::Sender::new((settings.sweep_interval, settings.sweep_batch_size)),
            executions,
            abort: ShutdownSignal::default(),
            enqueued: Notify::new(),
            backlog: Backlog::new(settings.max_queue_size),
            workers: AtomicUsize::new(0),
            draining: ShutdownSignal::default(),
            store_time,
            takeovers: counter!("oncekey_takeovers_total"),
            integration_errors: counter!("oncekey_integration_errors_total"),
            repeated_failures: counter!("oncekey_repeated_failures_total"),
            response_differences: counter!("oncekey_response_differences_total"),
            store_up,
            last_heartbeat: Mutex::new(requested_at),
            settings,
            store,
            clock,
            owner,
            background,
        });
        node.spawn_background(poll_task);
        node.spawn_background(Arc::clone(&node).run_heartbeats());
        if settings.sweeps {
            node.spawn_background(Arc::clone(&node).run_sweeper());
        }
        node.spawn_background(Arc::clone(&node).run_late_claim_checks());
        node.spawn_background(Arc::clone(&node).run_flusher());
        node.spawn_background(Arc::clone(&node).run_gauge_updater(GaugeUpdater::new()));
        Ok(node)
    }

    pub(crate) fn spawn_background(&self, task: impl Future<Output = ()> + Send + 'static) {
        let stop = self.background.stop.clone();
        self.background.tasks.spawn(async move { stop.run_until_cancelled(task).await });
    }

    /// Spawns a task that shutdown waits for and cancels at the drain timeout.
    pub(crate) fn spawn_abortable(&self, task: impl Future<Output = ()> + Send + 'static) {
        let abort = self.abort.clone();
        self.executions.spawn(async move { abort.run_until_cancelled(task).await });
    }

    /// Reads a record within `store_timeout`.
    pub(crate) async fn read(&self, id: RecordId) -> Result<Option<RecordSnapshot>, StoreError> {
        let read = timeout(self.settings.store_timeout, self.store.get(id)).await;
        read.unwrap_or_else(|_| Err(StoreError::NotApplied("reading the record exceeded store_timeout".into())))
    }

    /// See [`crate::engine::Engine::reconfigure`].
    pub(crate) fn reconfigure(&self, settings: &Settings) {
        self.inflight.resize(settings.max_inflight as u64);
        self.waiters.set_max(settings.max_waiters_total);
        self.backlog.set_limit(settings.max_queue_size);
        self.cache.set_ttl(settings.replay_cache_ttl);
        let sweep_config = (settings.sweep_interval, settings.sweep_batch_size);
        self.sweep_config.send_if_modified(|current| {
            let is_changed = *current != sweep_config;
            *current = sweep_config;
            is_changed
        });
    }

    /// Sends a heartbeat. Returns the store's time if it can be trusted for expiry.
    async fn heartbeat(&self) -> Option<Timestamp> {
        let requested_at = self.clock.elapsed();
        // Time out well within the lease, so that one lost reply does not expire the claims.
        match timeout(self.settings.heartbeat_interval(), self.store.heartbeat(self.owner, self.settings.lease)).await {
            Ok(Ok(now)) => {
                self.store_up.set(1.0);
                *self.last_heartbeat.lock() = requested_at;
                return self.store_time.observe(now, requested_at).then_some(now);
            }
            Ok(Err(error)) => tracing::warn!(%error, "heartbeat failed"),
            Err(_) => tracing::warn!("heartbeat timed out after a third of the lease"),
        }
        self.store_up.set(0.0);
        None
    }

    /// Returns [`Clock::elapsed`] just before the last successful heartbeat. Even a new claim is
    /// only known to be valid for one lease period from then.
    pub(crate) fn last_heartbeat(&self) -> Duration {
        *self.last_heartbeat.lock()
    }

    /// Returns whether the last heartbeat is recent enough to keep this node's claims valid.
    pub(crate) fn has_lease(&self) -> bool {
        self.clock.elapsed().saturating_sub(self.last_heartbeat()) < self.settings.lease
    }

    /// Returns whether the store is still in service. Call this before enqueuing, which does not
    /// verify the lease. If the lease has expired, `oncekey copy` may
    /// have moved the records to another store, which would never see a new write.
    pub(crate) async fn confirm_store_in_service(&self) -> bool {
        if !self.has_lease() {
            Box::pin(self.heartbeat()).await;
        }
        self.has_lease()
    }

    /// Renews the lease (protocol rule E4). A failed heartbeat does not stop running executions,
    /// whose outcomes can still be recorded.
    async fn run_heartbeats(self: Arc<Self>) {
        let mut ticks = interval(self.settings.heartbeat_interval());
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            self.heartbeat().await;
        }
    }

    async fn run_late_claim_checks(self: Arc<Self>) {
        self.recorder.late_claims.run(self.settings.lease).await;
    }

    async fn run_sweeper(self: Arc<Self>) {
        let mut sweep_config = self.sweep_config.subscribe();
        let mut next = Instant::now();
        loop {
            tokio::select! {
                () = sleep_until(next) => {}
                // A configuration change triggers an immediate sweep.
                _ = sweep_config.changed() => {}
            }
            let (period, batch) = *sweep_config.borrow_and_update();
            next = Instant::now() + period;
            let Some(now) = self.heartbeat().await else {
                tracing::debug!("skipping sweep: the store's time is unavailable or untrusted");
                continue;
            };
            match sweep(&self.store, now, batch).await {
                Ok(stats) => {
                    if stats.marked_unknown > 0 {
                        tracing::warn!(count = stats.marked_unknown, cause = %Cause::OwnerLost, "marked expired claims unknown");
                    }
                    if stats.deleted > 0 {
                        tracing::info!(deleted = stats.deleted, "swept");
                    }
                }
                Err(error) => tracing::warn!(%error, "sweep failed; retrying at the next interval"),
            }
        }
    }

    async fn run_gauge_updater(self: Arc<Self>, updater: GaugeUpdater) {
        updater.run(&self.store, &self.recorder).await;
    }

    async fn run_flusher(self: Arc<Self>) {
        loop {
            tokio::time::sleep(FLUSH_INTERVAL).await;
            self.flush_replays().await;
        }
    }

    async fn flush_replays(&self) {
        let counts = self.replays.take();
        if !counts.is_empty()
            && let Err(error) = self.store.add_replays(&counts).await
        {
            tracing::debug!(%error, "replay counts were lost");
        }
    }

    /// Waits up to `drain` for running operations, then stops the node. Returns how many were aborted.
    pub(crate) async fn shutdown(&self, drain: Duration) -> usize {
        self.draining.cancel();
        self.executions.close();
        let mut aborted = 0;
        if timeout(drain, self.executions.wait()).await.is_err() {
            aborted = self.recorder.open_claims();
            tracing::warn!(executions = aborted, "drain timeout reached; marking running operations unknown");
            // Reject calls that are waiting for a permit, since they would be aborted immediately.
            self.inflight.close();
            self.abort.cancel();
            let _ = timeout(self.settings.store_timeout, self.executions.wait()).await;
        }
        // Prevent new claims under a lease that is about to be released.
        self.inflight.close();
        self.background.stop.cancel();
        self.background.tasks.close();
        // Wait for the tasks so that no heartbeat renews the lease after its release.
        self.background.tasks.wait().await;
        let _ = timeout(self.settings.store_timeout, self.flush_replays()).await;
        // From here on, all nodes treat unrecorded outcomes as unknown.
        if !matches!(
            timeout(self.settings.store_timeout, self.store.heartbeat(self.owner, Duration::ZERO)).await,
            Ok(Ok(_))
        ) {
            tracing::warn!("cannot release the lease; this node's claims remain until it expires");
        }
        aborted
    }
}

/// Sweeps in batches until nothing is left. `now` must be a reading of the store's clock that the
/// caller trusts.
pub async fn sweep(store: &StoreHandle, now: Timestamp, batch: u32) -> Result<SweepStats, StoreError> {
    let mut total = SweepStats::default();
    loop {
        let step = store.sweep(now, batch).await?;
        total.deleted += step.deleted;
        total.marked_unknown += step.marked_unknown;
        if !step.has_more {
            return Ok(total);
        }
        tokio::task::yield_now().await;
    }
}
