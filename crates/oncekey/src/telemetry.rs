//! Metrics, with the names and labels of the gateway and the Python package. They go to the application's `metrics`
//! recorder, if it has installed one.

use std::sync::Arc;

use metrics::{Counter, Gauge, Histogram, counter, gauge, histogram};
use oncekey_core::problem::Code;
use tokio::time::Instant;

/// Sets the gauge from which the alerts learn that a process is up.
pub(crate) fn declare_build() {
    gauge!("oncekey_build_info", "version" => env!("CARGO_PKG_VERSION")).set(1);
}

pub(crate) fn count_request(route: &Arc<str>, outcome: &'static str) {
    counter!("oncekey_requests_total", "route" => Arc::clone(route), "outcome" => outcome).increment(1);
}

/// Starts the counters that the alerts use at zero, because Prometheus sees no increase in a series's first value.
pub(crate) fn declare_route(route: &Arc<str>) {
    for code in [Code::KeyReused, Code::InProgress] {
        problems(route, code).increment(0);
    }
    counter!("oncekey_store_errors_total").increment(0);
}

pub(crate) fn problems(route: &Arc<str>, code: Code) -> Counter {
    counter!("oncekey_problems_total", "route" => Arc::clone(route), "code" => code.as_str())
}

/// Returns the `outcome` label of a request that gets a problem.
pub(crate) fn problem_outcome(code: Code) -> &'static str {
    match code {
        Code::InProgress => "in_progress",
        Code::KeyReused => "key_reused",
        Code::NotCommitted => "failed",
        Code::OutcomeUnknown => "unknown",
        Code::ResponseNotStored => "replayed",
        Code::StoreUnavailable => "store_error",
        _ => "rejected",
    }
}

/// Measures one call to the database, such as `claim`.
pub(crate) async fn time_store_call<T>(op: &'static str, call: impl Future<Output = T>) -> T {
    let started = Instant::now();
    let result = call.await;
    histogram!("oncekey_store_duration_seconds", "op" => op).record(started.elapsed());
    result
}

/// An execution or a wait. It counts in a gauge until it is dropped, and then records its duration.
pub(crate) struct Activity {
    gauge: Gauge,
    histogram: Histogram,
    started: Instant,
}

impl Activity {
    pub(crate) fn execution(route: &Arc<str>) -> Self {
        let histogram = histogram!("oncekey_execution_duration_seconds", "route" => Arc::clone(route));
        Self::start(gauge!("oncekey_executions_in_flight"), histogram)
    }

    pub(crate) fn wait(route: &Arc<str>) -> Self {
        Self::start(
            gauge!("oncekey_waiters"),
            histogram!("oncekey_wait_duration_seconds", "route" => Arc::clone(route)),
        )
    }

    fn start(gauge: Gauge, histogram: Histogram) -> Self {
        gauge.increment(1);
        Self { gauge, histogram, started: Instant::now() }
    }
}

impl Drop for Activity {
    fn drop(&mut self) {
        self.gauge.decrement(1);
        self.histogram.record(self.started.elapsed());
    }
}
