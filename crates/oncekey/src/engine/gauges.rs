//! Gauges that are updated by polling the store.

use std::time::Duration;

use metrics::{Gauge, gauge};
use oncekey_core::State;
use oncekey_store::{Gauges, StoreHandle};
use tokio::time::{sleep, timeout};

use crate::engine::recorder::Recorder;

const POLL_INTERVAL: Duration = Duration::from_secs(10);

/// Generous, because the query may have to wait for a long sweep.
const QUERY_TIMEOUT: Duration = Duration::from_mins(1);

pub(crate) struct GaugeUpdater {
    records: [(State, Gauge); 4],
    bytes: Gauge,
    oldest_processing: Gauge,
    sweep_lag: Gauge,
    /// The number of unfinished queued operations.
    backlog: Gauge,
    oldest_queued: Gauge,
}

impl GaugeUpdater {
    pub(crate) fn new() -> Self {
        Self {
            backlog: gauge!("oncekey_queue_length"),
            oldest_queued: gauge!("oncekey_queue_oldest_age_seconds"),
            records: State::ALL.map(|state| (state, gauge!("oncekey_records", "state" => state.name()))),
            bytes: gauge!("oncekey_store_size_bytes"),
            oldest_processing: gauge!("oncekey_processing_oldest_age_seconds"),
            sweep_lag: gauge!("oncekey_sweep_lag_seconds"),
        }
    }

    /// Polls forever. The gauges retain their last values while the store is unavailable.
    pub(crate) async fn run(&self, store: &StoreHandle, recorder: &Recorder) {
        loop {
            let oldest_in_store = self.poll(store).await;
            // Include local claims, because the store may be unavailable or only sample its records.
            let oldest = oldest_in_store.max(recorder.oldest_claim()).unwrap_or_default();
            self.oldest_processing.set(oldest.as_secs_f64());
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Publishes the store's gauges and returns the age of its oldest claim.
    async fn poll(&self, store: &StoreHandle) -> Option<Duration> {
        match timeout(QUERY_TIMEOUT, store.stats()).await {
            Ok(Ok(gauges)) => {
                self.publish(&gauges);
                gauges.oldest_processing
            }
            Ok(Err(error)) => {
                tracing::debug!(%error, "cannot read store gauges");
                None
            }
            Err(_) => {
                tracing::debug!("reading store gauges timed out");
                None
            }
        }
    }

    fn publish(&self, gauges: &Gauges) {
        for (state, gauge) in &self.records {
            gauge.set(to_f64(gauges.stats.records.get(state.name()).copied().unwrap_or(0)));
        }
        self.bytes.set(to_f64(gauges.stats.bytes));
        self.backlog.set(to_f64(gauges.backlog));
        self.oldest_queued.set(gauges.oldest_queued.unwrap_or_default().as_secs_f64());
        self.sweep_lag.set(gauges.oldest_expired.unwrap_or_default().as_secs_f64());
    }
}

#[expect(clippy::cast_precision_loss, reason = "metrics are floating-point numbers; exact up to 2^53")]
fn to_f64(count: u64) -> f64 {
    count as f64
}
