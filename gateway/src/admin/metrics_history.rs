//! Up to 24 hours of this node's metrics, for the dashboard's charts and tables.
//!
//! The history is a few ring buffers of equal length and different resolutions. Its size depends only
//! on the number of routes that have had traffic.

pub(super) mod reading;

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use serde::Serialize;
use utoipa::ToSchema;

use self::reading::{NodeCounts, NodeGauges, Reading, RequestCounts, RouteKey, StoreGauges};
use crate::admin::view::Guarantees;

pub(crate) const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);

/// Each buffer keeps every Nth reading. They cover 10 minutes, 20 minutes, and 1, 6 and 24 hours.
const STRIDES: [u32; 5] = [1, 2, 6, 36, 144];
/// The readings per buffer, which delimit 120 intervals.
const MAX_READINGS: usize = 121;

/// The default range, and the period of [`MetricsView::recent`].
pub(crate) const RECENT: Duration = Duration::from_mins(15);

/// Readings of this node's metrics since startup, with less detail for older ones.
pub(crate) struct MetricsHistory {
    started: Duration,
    recorded: u64,
    /// Indexed like [`STRIDES`]. No buffer is ever empty.
    buffers: [VecDeque<Arc<Reading>>; STRIDES.len()],
}

/// The metrics of a time range.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Metrics)]
pub(crate) struct MetricsView {
    /// Consecutive intervals that cover the range, oldest first. The last one ends now.
    intervals: Vec<Interval>,
    /// The whole range. It is shorter than requested if the node started later.
    total: Interval,
    /// The last 15 minutes, regardless of the range.
    recent: Interval,
    /// The last hour, which is how long the alert for recorded 5xx responses lasts.
    last_hour: Interval,
    /// The configured routes, and former routes that had keyed requests in the range.
    routes: Vec<RouteView>,
    /// The current state of this node.
    node: NodeGauges,
}

/// This node's activity between two points in time.
#[derive(Debug, Serialize, ToSchema)]
struct Interval {
    /// The end of the interval, in Unix seconds.
    end: f64,
    /// The length of the interval.
    seconds: f64,
    /// Requests on enforcing routes.
    requests: RequestCounts,
    #[serde(flatten)]
    node: NodeCounts,
    /// The store at the end of the interval. Null if it was unavailable.
    #[schema(required)]
    store: Option<StoreGauges>,
}

/// The requests of one route.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = RouteMetrics)]
struct RouteView {
    /// The route's configured path.
    route: String,
    /// Whether these requests were only observed. Their counts are the outcomes that they would have had.
    shadow: bool,
    /// False if a reload has removed the route or changed its mode.
    configured: bool,
    /// The guarantee level. Null unless the route is enforcing now.
    #[schema(required)]
    guarantee: Option<&'static str>,
    requests: RequestCounts,
}

impl MetricsHistory {
    pub(crate) fn new(started: Duration) -> Self {
        let initial = Arc::new(Reading::initial(started));
        Self { started, recorded: 0, buffers: STRIDES.map(|_| VecDeque::from([Arc::clone(&initial)])) }
    }

    /// Adds a reading. Call it once per [`SAMPLE_INTERVAL`].
    pub(crate) fn record(&mut self, reading: &Arc<Reading>) {
        // The initial reading stands in for a sample taken at startup, when the store's gauges are not
        // yet known.
        if reading.at < self.started + SAMPLE_INTERVAL / 2 {
            return;
        }
        self.recorded += 1;
        for (buffer, stride) in self.buffers.iter_mut().zip(STRIDES) {
            if self.recorded.is_multiple_of(stride.into()) {
                if buffer.len() == MAX_READINGS {
                    buffer.pop_front();
                }
                buffer.push_back(Arc::clone(reading));
            }
        }
    }

    /// Summarizes the `range` that ends with `current`, which was read at the Unix time `now`.
    pub(crate) fn view(
        &self,
        current: &Reading,
        now: Duration,
        range: Duration,
        guarantees: &Guarantees,
    ) -> MetricsView {
        let interval = |start: &Reading, end: &Reading| Interval {
            end: now.saturating_sub(current.at.saturating_sub(end.at)).as_secs_f64(),
            seconds: end.at.saturating_sub(start.at).as_secs_f64(),
            requests: end.requests.since(&start.requests),
            node: end.node.since(&start.node),
            store: end.store,
        };
        let readings = self.readings(range, current);
        MetricsView {
            intervals: readings.windows(2).map(|pair| interval(pair[0], pair[1])).collect(),
            total: interval(readings[0], current),
            recent: interval(self.readings(RECENT, current)[0], current),
            last_hour: interval(self.readings(Duration::from_hours(1), current)[0], current),
            routes: route_views(readings[0], current, guarantees),
            node: current.gauges,
        }
    }

    /// Returns two or more readings that span `range` and end with `current`, in the finest resolution
    /// available.
    fn readings<'a>(&'a self, range: Duration, current: &'a Reading) -> Vec<&'a Reading> {
        let start = current.at.saturating_sub(range).max(self.started);
        let index = self.buffers.iter().position(|buffer| buffer[0].at <= start).unwrap_or(STRIDES.len() - 1);
        let buffer = &self.buffers[index];
        let first = buffer.partition_point(|reading| reading.at <= start).saturating_sub(1);
        // A short last interval would make the rates at the end of a chart jump.
        let latest = current.at.saturating_sub(SAMPLE_INTERVAL * STRIDES[index]);
        let later = buffer.range(first + 1..).filter(|reading| reading.at <= latest);
        [&buffer[first]].into_iter().chain(later).map(Arc::as_ref).chain([current]).collect()
    }
}

fn route_views(start: &Reading, end: &Reading, guarantees: &Guarantees) -> Vec<RouteView> {
    let enforcing = guarantees.routes.keys().map(|route| (route.clone(), false));
    let shadow = guarantees.shadow.iter().map(|route| (route.clone(), true));
    let configured: BTreeSet<RouteKey> = enforcing.chain(shadow).collect();
    let keys: BTreeSet<&RouteKey> = configured.iter().chain(end.routes.iter().map(|(key, _)| key)).collect();
    let views = keys.into_iter().map(|key @ (route, shadow)| RouteView {
        route: route.clone(),
        shadow: *shadow,
        configured: configured.contains(key),
        guarantee: guarantees.routes.get(route).filter(|_| !shadow).map(|level| level.name()),
        requests: end.route(key).since(&start.route(key)),
    });
    views.filter(|view| view.configured || view.requests.keyed > 0.0).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use oncekey_store::GuaranteeLevel;
    use serde_json::{Value, json};

    use super::*;

    const UNIX_START: Duration = Duration::from_secs(1_000_000);

    fn requests(route: &str, outcome: &str, count: u32) -> String {
        format!("oncekey_requests_total{{route=\"{route}\",outcome=\"{outcome}\"}} {count}\n")
    }

    fn enforcing(routes: &[&str]) -> Guarantees {
        let level = GuaranteeLevel::AtMostOnce;
        Guarantees::new(level, routes.iter().map(|route| ((*route).to_owned(), level)).collect::<BTreeMap<_, _>>())
    }

    fn view(history: &MetricsHistory, elapsed: Duration, text: &str, range: Duration, routes: &Guarantees) -> Value {
        json!(history.view(&Reading::parse(elapsed, text), UNIX_START + elapsed, range, routes))
    }

    /// Returns the view of a node that started a minute ago.
    fn first_minute(text: &str, routes: &Guarantees) -> Value {
        view(&MetricsHistory::new(Duration::ZERO), Duration::from_mins(1), text, RECENT, routes)
    }

    #[test]
    fn outcomes_are_grouped_like_the_recording_rules() {
        let outcomes = [
            ("executed", 1),
            ("accepted", 2),
            ("replayed", 4),
            ("waited", 8),
            ("in_progress", 16),
            ("key_reused", 32),
            ("unknown", 64),
            ("store_error", 128),
            ("no_key", 256),
            ("fail_open", 512),
            ("shadow_replayed", 1024),
        ];
        let mut text = outcomes.map(|(outcome, count)| requests("/orders", outcome, count)).concat();
        text += &requests("-", "unmatched", 2048);
        text += "oncekey_problems_total{route=\"/orders\",code=\"in-progress\"} 15\n\
                 oncekey_problems_total{route=\"/orders\",code=\"key-reused\"} 32\n";
        let total = &first_minute(&text, &enforcing(&[]))["total"];
        let expected = [
            ("keyed", 255.0),
            ("executed", 3.0),
            ("repeats", 28.0),
            ("replayed", 12.0),
            ("key_reused", 32.0),
            ("in_progress", 15.0),
            ("accepted", 2.0),
            ("unknown", 64.0),
            ("errors", 128.0),
            ("no_key", 256.0),
            ("fail_open", 512.0),
        ];
        for (name, count) in expected {
            assert_eq!(total["requests"][name], count, "{name}");
        }
        assert_eq!(total["shadow"], 1024.0);
    }

    #[test]
    fn every_range_is_covered_in_bounded_memory() {
        // The node executes one request per second for 25 hours.
        let text = |seconds| requests("/orders", "executed", seconds);
        let mut history = MetricsHistory::new(Duration::ZERO);
        let uptime = 25 * 3600;
        for seconds in (0..=uptime).step_by(5) {
            history.record(&Arc::new(Reading::parse(Duration::from_secs(seconds.into()), &text(seconds))));
        }
        assert!(history.buffers.iter().all(|buffer| buffer.len() == MAX_READINGS));
        let now = Duration::from_secs(uptime.into());
        for (minutes, intervals) in [(5, 60), (15, 90), (60, 120), (360, 120), (1440, 120)] {
            let range = Duration::from_mins(minutes);
            let view = view(&history, now, &text(uptime), range, &enforcing(&["/orders"]));
            assert_eq!(view["total"]["seconds"], range.as_secs_f64());
            assert_eq!(view["routes"][0]["requests"]["keyed"], range.as_secs_f64());
            assert_eq!(view["recent"]["requests"]["keyed"], RECENT.as_secs_f64());
            let actual = view["intervals"].as_array().unwrap();
            assert_eq!(actual.len(), intervals, "{minutes} minutes");
            assert!(actual.iter().all(|interval| interval["requests"]["keyed"] == interval["seconds"]));
            assert_eq!(actual[intervals - 1]["end"], (UNIX_START + now).as_secs_f64());
        }
    }

    #[test]
    fn young_node_shows_a_long_range_in_full_detail() {
        let mut history = MetricsHistory::new(Duration::ZERO);
        for seconds in [0, 5, 10, 15] {
            history.record(&Arc::new(Reading::initial(Duration::from_secs(seconds))));
        }
        let view = view(&history, Duration::from_secs(16), "", Duration::from_hours(24), &enforcing(&[]));
        let lengths: Vec<_> = view["intervals"].as_array().unwrap().iter().map(|item| &item["seconds"]).collect();
        assert_eq!(lengths, [5.0, 5.0, 6.0]);
    }

    #[test]
    fn routes_follow_reloads_and_keep_modes_apart() {
        let text = [
            requests("/enforced-now", "shadow_executed", 1),
            requests("/enforced-now", "executed", 2),
            requests("/observed", "shadow_executed", 3),
            requests("/observed", "no_key", 4),
            requests("/removed", "executed", 5),
            requests("/removed-unused", "executed", 0),
        ];
        let routes = Guarantees { shadow: vec!["/observed".to_owned()], ..enforcing(&["/enforced-now", "/idle"]) };
        let view = first_minute(&text.concat(), &routes);
        let summarize = |row: &Value| {
            let counts = &row["requests"];
            json!([row["route"], row["shadow"], row["configured"], row["guarantee"], counts["keyed"], counts["no_key"]])
        };
        let expected = [
            json!(["/enforced-now", false, true, "at_most_once", 2.0, 0.0]),
            json!(["/enforced-now", true, false, null, 1.0, 0.0]),
            json!(["/idle", false, true, "at_most_once", 0.0, 0.0]),
            json!(["/observed", true, true, null, 3.0, 4.0]),
            json!(["/removed", false, false, null, 5.0, 0.0]),
        ];
        assert_eq!(view["routes"].as_array().unwrap().iter().map(summarize).collect::<Vec<_>>(), expected);
    }

    #[test]
    fn recorded_errors_are_reported_for_an_hour() {
        let text = "oncekey_recorded_errors_total 6\n";
        let mut history = MetricsHistory::new(Duration::ZERO);
        let mut reported = Vec::new();
        for seconds in (5..=3900).step_by(5) {
            let now = Duration::from_secs(seconds);
            history.record(&Arc::new(Reading::parse(now, text)));
            if [300, 3300, 3900].contains(&seconds) {
                reported
                    .push(view(&history, now, text, RECENT, &enforcing(&[]))["last_hour"]["recorded_errors"].take());
            }
        }
        assert_eq!(reported, [6.0, 6.0, 0.0]);
    }

    #[test]
    fn store_gauges_are_withheld_while_the_store_is_down() {
        let gauges = "oncekey_records{state=\"completed\"} 5\noncekey_records{state=\"unknown\"} 2\n";
        let store =
            |up| first_minute(&format!("{gauges}oncekey_store_up {up}\n"), &enforcing(&[]))["total"]["store"].take();
        assert_eq!((&store(1)["records"], &store(1)["unknown"]), (&json!(7.0), &json!(2.0)));
        assert_eq!(store(0), Value::Null);
    }
}
