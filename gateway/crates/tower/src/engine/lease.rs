//! The lease, which keeps all of a node's claims valid while the node sends heartbeats (protocol rule E4).

use std::sync::Arc;
use std::time::Duration;

use metrics::{Gauge, gauge};
use oncekey_store::{Clock, OwnerId, StoreError, StoreHandle, Timestamp};
use parking_lot::Mutex;
use tokio::time::{MissedTickBehavior, interval, timeout};

use super::random;
use super::store_time::StoreTime;

pub(super) struct Lease {
    pub(super) store: StoreHandle,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) owner: OwnerId,
    pub(super) duration: Duration,
    pub(super) store_time: StoreTime,
    /// When the last successful heartbeat was sent, according to [`Clock::elapsed`].
    renewed_at: Mutex<Duration>,
    /// Whether the last heartbeat succeeded.
    store_up: Gauge,
}

impl Lease {
    /// Registers a new owner with the store.
    pub(super) async fn acquire(
        store: StoreHandle,
        clock: Arc<dyn Clock>,
        duration: Duration,
    ) -> Result<Self, StoreError> {
        gauge!("oncekey_store_clock_ahead").set(0.0);
        let lease = Self {
            store,
            clock,
            owner: OwnerId::from_bytes(random::bits()),
            duration,
            store_time: StoreTime::default(),
            renewed_at: Mutex::default(),
            store_up: gauge!("oncekey_store_up"),
        };
        lease.heartbeat().await?;
        Ok(lease)
    }

    /// Returns when the last successful heartbeat was sent, according to [`Clock::elapsed`]. Making a claim does not
    /// renew the lease, so even a new claim is only known to be valid for one lease period from this time.
    pub(super) fn renewed_at(&self) -> Duration {
        *self.renewed_at.lock()
    }

    /// Returns whether the last heartbeat is recent enough to keep this node's claims valid.
    pub(super) fn is_valid(&self) -> bool {
        self.is_recent(self.renewed_at())
    }

    /// Returns whether less than one lease period has passed since `elapsed`, an earlier value of [`Clock::elapsed`].
    /// Time for which the machine was suspended counts too.
    pub(super) fn is_recent(&self, elapsed: Duration) -> bool {
        self.clock.elapsed().saturating_sub(elapsed) < self.duration
    }

    /// Sends a heartbeat, and logs a warning if it fails. Returns the store's current time, or `None` if the store's
    /// clock has jumped ahead and must not be used to expire records.
    pub(super) async fn renew(&self) -> Result<Option<Timestamp>, StoreError> {
        // Give up after a third of the lease. If the reply is lost, there is then time for another heartbeat before the
        // lease expires.
        let result = timeout(self.duration / 3, self.heartbeat()).await;
        let result =
            result.unwrap_or_else(|_| Err(StoreError::NotApplied("timed out after a third of the lease".into())));
        if let Err(error) = &result {
            tracing::warn!(%error, "heartbeat failed");
            self.store_up.set(0.0);
        }
        result
    }

    async fn heartbeat(&self) -> Result<Option<Timestamp>, StoreError> {
        let requested_at = self.clock.elapsed();
        let now = self.store.heartbeat(self.owner, self.duration).await?;
        self.store_up.set(1.0);
        *self.renewed_at.lock() = requested_at;
        Ok(self.store_time.observe(now, requested_at).then_some(now))
    }

    /// Sends three heartbeats per lease period, so that the lease survives one failed heartbeat. A failed heartbeat
    /// does not stop running executions, whose outcomes can still be recorded.
    pub(super) async fn keep_renewing(self: Arc<Self>) {
        let mut ticks = interval(self.duration / 3);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            let _ = self.renew().await;
        }
    }
}
