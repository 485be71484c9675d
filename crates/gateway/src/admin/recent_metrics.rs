//! Samples this node's metrics every five seconds. The last 30 minutes of samples and the health
//! derived from them are served at `/api/v1/status`. Each sample also extends the [`MetricsHistory`].

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use metrics_exporter_prometheus::PrometheusHandle;
use oncekey_core::GuaranteeLevel;
use oncekey_store::Clock;
use parking_lot::Mutex;
use serde::Serialize;
use tokio::sync::watch;
use tokio::time::{MissedTickBehavior, interval};
use utoipa::ToSchema;

use crate::admin::exposition::{self, Series};
use crate::admin::metrics_history::{MetricsHistory, MetricsView, Now};
use crate::admin::options::Readiness;
use crate::admin::view::Guarantees;

pub(crate) const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);
/// Covers 30 minutes.
const MAX_SAMPLES: usize = 360;

/// Metrics that are summed across routes, and their field names in a sample.
const SUMMED_METRICS: [(&str, &str); 11] = [
    ("oncekey_wait_duration_seconds_sum", "wait_sum"),
    ("oncekey_wait_duration_seconds_count", "wait_count"),
    ("oncekey_execution_duration_seconds_sum", "execution_sum"),
    ("oncekey_execution_duration_seconds_count", "execution_count"),
    ("oncekey_overhead_duration_seconds_sum", "overhead_sum"),
    ("oncekey_overhead_duration_seconds_count", "overhead_count"),
    ("oncekey_store_errors_total", "store_errors"),
    ("oncekey_records_deleted_total", "records_deleted"),
    ("oncekey_fenced_writes_total", "fenced"),
    ("oncekey_executions_in_flight", "inflight"),
    ("oncekey_waiters", "waiters"),
];

/// Metric values at one point in time. Metrics that have no value yet are omitted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, ToSchema)]
pub(crate) struct Sample {
    /// Unix time in seconds, from this node's clock.
    pub(crate) at: u64,
    /// Requests since the start, by outcome.
    pub(crate) requests: BTreeMap<String, f64>,
    /// Problems since the start, by code.
    pub(crate) problems: BTreeMap<String, f64>,
    /// Other metrics, summed across routes.
    #[serde(flatten)]
    pub(crate) sums: BTreeMap<&'static str, f64>,
    /// Whether the last heartbeat succeeded.
    #[schema(required)]
    pub(crate) store_up: Option<bool>,
}

/// A state and the time it was entered.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub(crate) struct TimedState<T> {
    pub(crate) state: T,
    /// Unix time in seconds, from this node's clock. Accurate to one sample interval.
    pub(crate) since: u64,
}

impl<T: PartialEq> TimedState<T> {
    fn update(&mut self, state: T, at: u64) {
        if self.state != state {
            *self = Self { state, since: at };
        }
    }
}

/// The observed health of the upstream or the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum DependencyStatus {
    /// No call has been observed yet.
    Unseen,
    /// It responded in the last interval in which it was called.
    Ok,
    /// No call produced an outcome in the last interval in which it was called.
    Failing,
}

/// A rolling window of this node's metrics and status.
pub struct RecentMetrics {
    clock: Arc<dyn Clock>,
    inner: Mutex<MetricsSnapshot>,
    history: Mutex<MetricsHistory>,
}

#[derive(Clone)]
pub(crate) struct MetricsSnapshot {
    pub(crate) samples: VecDeque<Sample>,
    pub(crate) started: u64,
    pub(crate) upstream: TimedState<DependencyStatus>,
    pub(crate) store: TimedState<DependencyStatus>,
    /// The lowest effective guarantee level, once known.
    pub(crate) guarantee: Option<TimedState<&'static str>>,
    pub(crate) node: TimedState<Readiness>,
}

impl RecentMetrics {
    /// Creates an empty window that starts now.
    pub fn new(clock: Arc<dyn Clock>) -> Arc<Self> {
        let at = unix_seconds(&*clock);
        let inner = MetricsSnapshot {
            samples: VecDeque::with_capacity(MAX_SAMPLES),
            started: at,
            upstream: TimedState { state: DependencyStatus::Unseen, since: at },
            store: TimedState { state: DependencyStatus::Unseen, since: at },
            guarantee: None,
            node: TimedState { state: Readiness::Starting, since: at },
        };
        let history = Mutex::new(MetricsHistory::new(clock.elapsed()));
        Arc::new(Self { clock, inner: Mutex::new(inner), history })
    }

    /// Takes a sample every five seconds. Never returns.
    pub async fn run(
        self: Arc<Self>,
        metrics: PrometheusHandle,
        readiness: watch::Receiver<Readiness>,
        guarantees: watch::Receiver<Guarantees>,
    ) {
        let mut ticks = interval(SAMPLE_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            self.record_sample(&metrics.render());
            self.record_status(*readiness.borrow(), guarantees.borrow().lowest());
        }
    }

    pub(crate) fn record_status(&self, node: Readiness, guarantee: GuaranteeLevel) {
        let at = unix_seconds(&*self.clock);
        let mut inner = self.inner.lock();
        inner.node.update(node, at);
        inner.guarantee.get_or_insert(TimedState { state: guarantee.name(), since: at }).update(guarantee.name(), at);
    }

    pub(crate) fn snapshot(&self) -> MetricsSnapshot {
        self.inner.lock().clone()
    }

    pub(crate) fn unix_seconds(&self) -> u64 {
        unix_seconds(&*self.clock)
    }

    /// Summarizes the `range` that ends now. `text` is the current text of `/metrics`.
    pub(crate) fn view(&self, text: &str, range: Duration, guarantees: &Guarantees) -> MetricsView {
        let history = self.history.lock();
        history.view(Now { elapsed: self.clock.elapsed(), unix: unix_time(&*self.clock) }, text, range, guarantees)
    }

    /// Adds a sample, read from the text of `/metrics`.
    pub(crate) fn record_sample(&self, text: &str) {
        self.history.lock().record(self.clock.elapsed(), text);
        let sample = Sample { at: unix_seconds(&*self.clock), ..parse_sample(text) };
        let mut inner = self.inner.lock();
        let at = sample.at;
        if let Some(up) = sample.store_up {
            inner.store.update(if up { DependencyStatus::Ok } else { DependencyStatus::Failing }, at);
        }
        if let Some(status) = upstream_status(inner.samples.back(), &sample) {
            inner.upstream.update(status, at);
        }
        if inner.samples.len() == MAX_SAMPLES {
            inner.samples.pop_front();
        }
        inner.samples.push_back(sample);
    }
}

/// Infers the upstream's health from the counters that increased between two samples. Returns `None`
/// if they show neither a success nor a failure.
fn upstream_status(previous: Option<&Sample>, current: &Sample) -> Option<DependencyStatus> {
    let increased = |counter: fn(&Sample) -> Option<&f64>| {
        let before = previous.and_then(counter).unwrap_or(&0.0);
        let after = counter(current).unwrap_or(&0.0);
        after > before
    };
    if increased(|sample| sample.requests.get("executed")) {
        return Some(DependencyStatus::Ok);
    }
    let unreachable = increased(|sample| sample.problems.get("upstream-unreachable"));
    // Retries of an unknown record are also counted as `unknown`, but never call the upstream.
    let execution_ended_unknown =
        increased(|sample| sample.sums.get("execution_count")) && increased(|sample| sample.requests.get("unknown"));
    (unreachable || execution_ended_unknown).then_some(DependencyStatus::Failing)
}

fn unix_time(clock: &dyn Clock) -> Duration {
    Duration::from_micros(u64::try_from(clock.now().as_micros()).unwrap_or(0))
}

fn unix_seconds(clock: &dyn Clock) -> u64 {
    unix_time(clock).as_secs()
}

fn parse_sample(text: &str) -> Sample {
    let mut sample = Sample::default();
    for series in exposition::parse(text) {
        let Series { name, value, .. } = series;
        match name {
            "oncekey_requests_total" => add_to_label(&mut sample.requests, series.label("outcome"), value),
            "oncekey_problems_total" => add_to_label(&mut sample.problems, series.label("code"), value),
            "oncekey_store_up" => sample.store_up = Some(value > 0.0),
            _ => {
                if let Some((_, field)) = SUMMED_METRICS.iter().find(|(metric, _)| *metric == name) {
                    *sample.sums.entry(field).or_default() += value;
                }
            }
        }
    }
    sample
}

fn add_to_label(sums: &mut BTreeMap<String, f64>, label: Option<String>, value: f64) {
    if let Some(label) = label {
        *sums.entry(label).or_default() += value;
    }
}

#[cfg(test)]
mod tests {
    use oncekey_core::Timestamp;
    use oncekey_store::ManualClock;

    use super::*;

    const TEXT: &str = "# HELP oncekey_requests_total Requests.\n\
        oncekey_requests_total{route=\"/orders\",outcome=\"executed\"} 3\n\
        oncekey_requests_total{route=\"/refunds\",outcome=\"executed\"} 2\n\
        oncekey_requests_total{route=\"-\",outcome=\"unmatched\"} 7\n\
        oncekey_problems_total{route=\"/orders\",code=\"upstream-unreachable\"} 1\n\
        oncekey_wait_duration_seconds_sum{route=\"/orders\"} 0.5\n\
        oncekey_store_up 1\n";

    /// The counters that determine the upstream's status.
    #[derive(Default)]
    struct Counters {
        executed: u32,
        unreachable: u32,
        unknown: u32,
        executions: u32,
    }

    impl Counters {
        fn render(&self) -> String {
            let Self { executed, unreachable, unknown, executions } = self;
            format!(
                "oncekey_requests_total{{route=\"/\",outcome=\"executed\"}} {executed}\n\
                 oncekey_problems_total{{route=\"/\",code=\"upstream-unreachable\"}} {unreachable}\n\
                 oncekey_requests_total{{route=\"/\",outcome=\"unknown\"}} {unknown}\n\
                 oncekey_execution_duration_seconds_count{{route=\"/\"}} {executions}\n"
            )
        }
    }

    #[test]
    fn sample_sums_across_routes() {
        let sample = parse_sample(TEXT);
        assert_eq!(sample.requests["executed"].to_bits(), 5f64.to_bits());
        assert_eq!(sample.requests["unmatched"].to_bits(), 7f64.to_bits());
        assert_eq!(sample.sums["wait_sum"].to_bits(), 0.5f64.to_bits());
        assert_eq!(sample.store_up, Some(true));
    }

    #[test]
    fn status_records_time_of_last_change() {
        use DependencyStatus::{Failing, Ok, Unseen};

        let clock = Arc::new(ManualClock::at(Timestamp::from_micros(1_000_000_000_000_000)));
        let recent = RecentMetrics::new(clock.clone());
        let start = recent.snapshot().started;
        // Each sample is taken five seconds after the previous one.
        let sample = |text: &str| {
            clock.advance(Duration::from_secs(5));
            recent.record_sample(text);
            recent.snapshot()
        };

        let snapshot = sample("oncekey_store_up 1\n");
        assert_eq!(snapshot.upstream, TimedState { state: Unseen, since: start });
        assert_eq!(snapshot.store, TimedState { state: Ok, since: start + 5 });

        let mut counters = Counters { executed: 1, ..Counters::default() };
        let snapshot = sample(&format!("{}oncekey_store_up 0\n", counters.render()));
        assert_eq!(snapshot.upstream, TimedState { state: Ok, since: start + 10 });
        assert_eq!(snapshot.store, TimedState { state: Failing, since: start + 10 });
        assert_eq!(sample(&counters.render()).upstream.since, start + 10, "the upstream was not called");

        counters.unreachable += 2;
        assert_eq!(sample(&counters.render()).upstream, TimedState { state: Failing, since: start + 20 });
        counters.unreachable += 1;
        assert_eq!(sample(&counters.render()).upstream.since, start + 20, "the upstream is still failing");
        counters.executed += 1;
        assert_eq!(sample(&counters.render()).upstream, TimedState { state: Ok, since: start + 30 });

        counters.unknown += 1;
        let upstream = sample(&counters.render()).upstream;
        assert_eq!(upstream.state, Ok, "a retry of an unknown record does not call the upstream");
        counters.unknown += 1;
        counters.executions += 1;
        assert_eq!(sample(&counters.render()).upstream, TimedState { state: Failing, since: start + 40 });
    }

    #[test]
    fn old_samples_are_dropped() {
        let clock = Arc::new(ManualClock::at(Timestamp::from_micros(1_000_000_000_000_000)));
        let recent = RecentMetrics::new(clock.clone());
        for _ in 0..MAX_SAMPLES + 10 {
            recent.record_sample(TEXT);
        }
        assert_eq!(recent.snapshot().samples.len(), MAX_SAMPLES);
    }
}
