//! Metrics, with the names and labels of the gateway and the Python package. They go to the application's `metrics`
//! recorder, if it has installed one.

use std::sync::Arc;

use oncekey_core::problem::Code;
use tokio::time::Instant;

/// Runs a statement such as `counter!("name").increment(1)` with each enabled version of `metrics`. A recorder gets
/// nothing from another version than its own.
macro_rules! report {
    ($($statement:tt)+) => {
        #[cfg(feature = "metrics-0_24")]
        {
            metrics_0_24::$($statement)+;
        }
        #[cfg(feature = "metrics-0_25")]
        {
            metrics::$($statement)+;
        }
    };
}
pub(crate) use report;

/// Sets the gauge from which the alerts learn that a process is up.
pub(crate) fn declare_build() {
    report!(gauge!("oncekey_build_info", "version" => env!("CARGO_PKG_VERSION")).set(1));
}

/// How a request or a consumer's call has ended. It is the label `outcome` of `oncekey_requests_total`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum RequestOutcome {
    Executed,
    Replayed,
    Waited,
    InProgress,
    Accepted,
    KeyReused,
    Failed,
    Unknown,
    StoreError,
    Rejected,
    NoKey,
}

impl RequestOutcome {
    /// Returns the outcome of a request that gets a problem.
    pub(crate) const fn of_problem(code: Code) -> Self {
        match code {
            Code::InProgress => Self::InProgress,
            Code::KeyReused => Self::KeyReused,
            Code::NotCommitted => Self::Failed,
            Code::OutcomeUnknown => Self::Unknown,
            Code::ResponseNotStored => Self::Replayed,
            Code::StoreUnavailable => Self::StoreError,
            _ => Self::Rejected,
        }
    }

    const fn label(self) -> &'static str {
        match self {
            Self::Executed => "executed",
            Self::Replayed => "replayed",
            Self::Waited => "waited",
            Self::InProgress => "in_progress",
            Self::Accepted => "accepted",
            Self::KeyReused => "key_reused",
            Self::Failed => "failed",
            Self::Unknown => "unknown",
            Self::StoreError => "store_error",
            Self::Rejected => "rejected",
            Self::NoKey => "no_key",
        }
    }
}

pub(crate) fn count_request(route: &Arc<str>, outcome: RequestOutcome) {
    let outcome = outcome.label();
    report!(counter!("oncekey_requests_total", "route" => Arc::clone(route), "outcome" => outcome).increment(1));
}

/// Starts the counters that alerts and charts use for an HTTP route at zero, because Prometheus sees no increase in a
/// series's first value.
pub(crate) fn declare_route(route: &Arc<str>) {
    for code in [Code::KeyReused, Code::InProgress] {
        count_problems(route, code, 0);
    }
    count_failed_attempts(route, 0);
    declare_outcomes(route);
}

/// Like [`declare_route`], for the counters that also apply without HTTP.
pub(crate) fn declare_outcomes(route: &Arc<str>) {
    use RequestOutcome::{Accepted, Executed, InProgress, KeyReused, Replayed, Waited};
    for outcome in [Executed, Replayed, Waited, InProgress, Accepted, KeyReused].map(RequestOutcome::label) {
        report!(counter!("oncekey_requests_total", "route" => Arc::clone(route), "outcome" => outcome).increment(0));
    }
    report!(counter!("oncekey_store_errors_total").increment(0));
}

pub(crate) fn count_problems(route: &Arc<str>, code: Code, count: u64) {
    report!(counter!("oncekey_problems_total", "route" => Arc::clone(route), "code" => code.as_str()).increment(count));
}

pub(crate) fn count_failed_attempts(route: &Arc<str>, count: u64) {
    report!(counter!("oncekey_failed_attempts_total", "route" => Arc::clone(route)).increment(count));
}

/// Measures one call to the database, such as `claim`.
pub(crate) async fn time_store_call<T>(op: &'static str, call: impl Future<Output = T>) -> T {
    let started = Instant::now();
    let result = call.await;
    report!(histogram!("oncekey_store_duration_seconds", "op" => op).record(started.elapsed()));
    result
}

/// An execution or a wait. It counts in a gauge until it is dropped, and then records its duration.
pub(crate) struct Activity {
    // Keep the gauge that was incremented. In a recorder that is installed meanwhile, it would otherwise fall below zero.
    #[cfg(feature = "metrics-0_24")]
    gauge_0_24: metrics_0_24::Gauge,
    #[cfg(feature = "metrics-0_25")]
    gauge_0_25: metrics::Gauge,
    histogram: &'static str,
    route: Arc<str>,
    started: Instant,
}

impl Activity {
    pub(crate) fn execution(route: &Arc<str>) -> Self {
        Self::start("oncekey_executions_in_flight", "oncekey_execution_duration_seconds", route)
    }

    pub(crate) fn wait(route: &Arc<str>) -> Self {
        Self::start("oncekey_waiters", "oncekey_wait_duration_seconds", route)
    }

    fn start(gauge: &'static str, histogram: &'static str, route: &Arc<str>) -> Self {
        let activity = Self {
            #[cfg(feature = "metrics-0_24")]
            gauge_0_24: metrics_0_24::gauge!(gauge),
            #[cfg(feature = "metrics-0_25")]
            gauge_0_25: metrics::gauge!(gauge),
            histogram,
            route: Arc::clone(route),
            started: Instant::now(),
        };
        activity.add_to_gauge(1);
        activity
    }

    fn add_to_gauge(&self, change: i32) {
        #[cfg(feature = "metrics-0_24")]
        self.gauge_0_24.increment(change);
        #[cfg(feature = "metrics-0_25")]
        self.gauge_0_25.increment(change);
    }
}

impl Drop for Activity {
    fn drop(&mut self) {
        self.add_to_gauge(-1);
        report!(histogram!(self.histogram, "route" => Arc::clone(&self.route)).record(self.started.elapsed()));
    }
}
