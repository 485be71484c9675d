//! Reads this node's metrics every five seconds, to extend their history and to derive the health of the
//! upstream and the store.

use std::sync::Arc;
use std::time::Duration;

use metrics_exporter_prometheus::PrometheusHandle;
use oncekey_store::Clock;
use parking_lot::Mutex;
use serde::Serialize;
use tokio::sync::watch;
use tokio::time::{MissedTickBehavior, interval};
use utoipa::ToSchema;

use crate::admin::metrics_history::reading::Reading;
use crate::admin::metrics_history::{MetricsHistory, MetricsView, SAMPLE_INTERVAL};
use crate::admin::view::Guarantees;

/// Whether a node accepts traffic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Readiness {
    /// The node has not finished starting.
    Starting,
    /// The node accepts traffic.
    Ready,
    /// The node is shutting down.
    Draining,
}

/// A state and the time it was entered.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub(crate) struct TimedState<T> {
    state: T,
    /// Unix time in seconds, from this node's clock. Accurate to one sample interval.
    since: u64,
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

/// The state of each component.
#[derive(Clone, Serialize, ToSchema)]
pub(crate) struct Health {
    node: TimedState<Readiness>,
    upstream: TimedState<DependencyStatus>,
    store: TimedState<DependencyStatus>,
    /// The lowest effective guarantee level.
    #[schema(required, value_type = Option<TimedState<String>>)]
    guarantee: Option<TimedState<&'static str>>,
    /// The process start time, in Unix seconds.
    started: u64,
}

/// The history of this node's metrics, and its health.
pub struct Monitor {
    clock: Arc<dyn Clock>,
    history: Mutex<MetricsHistory>,
    latest: Mutex<Arc<Reading>>,
    health: Mutex<Health>,
}

impl Monitor {
    /// Creates an empty history that starts now.
    pub fn new(clock: Arc<dyn Clock>) -> Arc<Self> {
        let started = unix_time(&*clock).as_secs();
        let unseen = TimedState { state: DependencyStatus::Unseen, since: started };
        let node = TimedState { state: Readiness::Starting, since: started };
        let health = Mutex::new(Health { node, upstream: unseen.clone(), store: unseen, guarantee: None, started });
        let history = Mutex::new(MetricsHistory::new(clock.elapsed()));
        Arc::new(Self { clock, history, latest: Mutex::default(), health })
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
            self.update_health(*readiness.borrow(), &guarantees.borrow());
        }
    }

    /// Returns the current Unix time on this node.
    pub(crate) fn now(&self) -> Duration {
        unix_time(&*self.clock)
    }

    /// Records the states that are not derived from metrics, and returns the health.
    pub(crate) fn update_health(&self, node: Readiness, guarantees: &Guarantees) -> Health {
        let (now, level) = (self.now().as_secs(), guarantees.lowest.name());
        let mut health = self.health.lock();
        health.node.update(node, now);
        health.guarantee.get_or_insert(TimedState { state: level, since: now }).update(level, now);
        health.clone()
    }

    /// Summarizes the `range` that ends now. `text` is the current text of `/metrics`.
    pub(crate) fn view(&self, text: &str, range: Duration, guarantees: &Guarantees) -> MetricsView {
        let history = self.history.lock();
        history.view(&Reading::parse(self.clock.elapsed(), text), self.now(), range, guarantees)
    }

    /// Adds a sample, read from the text of `/metrics`.
    fn record_sample(&self, text: &str) {
        let current = Arc::new(Reading::parse(self.clock.elapsed(), text));
        self.history.lock().record(&current);
        let previous = std::mem::replace(&mut *self.latest.lock(), Arc::clone(&current));
        let Health { store, upstream, .. } = &mut *self.health.lock();
        for (status, is_ok) in [(store, current.is_store_up), (upstream, is_upstream_ok(&previous, &current))] {
            if let Some(is_ok) = is_ok {
                status
                    .update(if is_ok { DependencyStatus::Ok } else { DependencyStatus::Failing }, self.now().as_secs());
            }
        }
    }
}

/// Infers the upstream's health from the counters that increased between two readings. Returns `None`
/// if they show neither a success nor a failure.
fn is_upstream_ok(previous: &Reading, current: &Reading) -> Option<bool> {
    if current.upstream_responses > previous.upstream_responses {
        return Some(true);
    }
    // Retries of an unknown record are also counted as `unknown`, but never call the upstream.
    let requests = current.requests.since(&previous.requests);
    let execution_ended_unknown = requests.execution_count > 0.0 && requests.unknown > 0.0;
    (execution_ended_unknown || current.upstream_unreachable > previous.upstream_unreachable).then_some(false)
}

fn unix_time(clock: &dyn Clock) -> Duration {
    Duration::from_micros(u64::try_from(clock.now().as_micros()).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use oncekey_store::ManualClock;
    use oncekey_store::Timestamp;

    use super::*;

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
    fn status_records_time_of_last_change() {
        use DependencyStatus::{Failing, Ok, Unseen};

        let clock = Arc::new(ManualClock::at(Timestamp::from_micros(1_000_000_000_000_000)));
        let monitor = Monitor::new(clock.clone());
        let start = monitor.health.lock().clone().started;
        // Each sample is taken five seconds after the previous one.
        let sample = |text: &str| {
            clock.advance(Duration::from_secs(5));
            monitor.record_sample(text);
            monitor.health.lock().clone()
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
}
