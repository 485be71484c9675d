//! Gauges that are updated by polling the store.

use std::time::Duration;

use metrics::gauge;
use oncekey_store::{State, StoreHandle};
use tokio::time::{sleep, timeout};

use super::flight::Flights;

const POLL_INTERVAL: Duration = Duration::from_secs(10);

/// The time limit for reading the gauges. It is generous, because the query may have to wait for a long sweep.
const QUERY_TIMEOUT: Duration = Duration::from_mins(1);

/// Registers the gauges, and returns the task that updates them. They retain their last values while the
/// store is unavailable.
pub(super) fn updater(store: StoreHandle, flights: Flights) -> impl Future<Output = ()> + Send {
    let records = State::ALL.map(|state| (state, gauge!("oncekey_records", "state" => state.name())));
    let size = gauge!("oncekey_store_size_bytes");
    let oldest_processing = gauge!("oncekey_processing_oldest_age_seconds");
    let sweep_lag = gauge!("oncekey_sweep_lag_seconds");
    async move {
        loop {
            let mut oldest_claim = None;
            match timeout(QUERY_TIMEOUT, store.stats()).await {
                Ok(Ok(stats)) => {
                    for (state, gauge) in &records {
                        gauge.set(to_f64(stats.stats.records.get(state.name()).copied().unwrap_or(0)));
                    }
                    size.set(to_f64(stats.stats.bytes));
                    sweep_lag.set(stats.oldest_expired.unwrap_or_default());
                    oldest_claim = stats.oldest_processing;
                }
                Ok(Err(error)) => tracing::debug!(%error, "cannot read store gauges"),
                Err(_) => tracing::debug!("reading store gauges timed out"),
            }
            // Also consider the claims that this node is executing. The store's answer may lack them, because the query
            // can fail or read only a sample of the records.
            let oldest_local = flights.executions().into_iter().min().map(|started| started.elapsed());
            oldest_processing.set(oldest_claim.max(oldest_local).unwrap_or_default());
            sleep(POLL_INTERVAL).await;
        }
    }
}

#[expect(clippy::cast_precision_loss, reason = "metrics are floating-point numbers; exact up to 2^53")]
fn to_f64(count: u64) -> f64 {
    count as f64
}
