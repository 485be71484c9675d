//! Per-route metrics. Each request is counted under exactly one route and outcome.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use http::Method;
use metrics::{Counter, Histogram, counter, histogram};
use oncekey_core::problem::{Code, Problem};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::engine::Timers;
use crate::route::Route;
use crate::telemetry::spans::RequestSpan;

/// The `outcome` label of `oncekey_requests_total`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OutcomeLabel {
    /// The request executed and its response was recorded.
    Executed,
    /// The recorded response was replayed.
    Replayed,
    /// The request waited for a running duplicate and received its response.
    Waited,
    /// The key was already used for a different request.
    KeyReused,
    /// The client received an in-progress response with a `Location` to poll. That is normal on its route, so it must
    /// not raise the alert for `InProgress`.
    Accepted,
    /// The client received another in-progress response, or disconnected before the response was ready.
    InProgress,
    /// The operation may or may not have taken effect.
    Unknown,
    /// The operation had no effect or could not start. A retry executes again.
    Failed,
    /// The request was rejected or abandoned during upload. Nothing executed.
    Rejected,
    /// The request matched a route but had no key.
    NoKey,
    /// The request matched no route. Only counted for the route `-`.
    Unmatched,
    /// The request was forwarded without a claim because the store was unavailable.
    FailOpen,
    /// The store failed.
    StoreError,
}

impl OutcomeLabel {
    const ALL: [Self; 12] = [
        Self::Executed,
        Self::Replayed,
        Self::Waited,
        Self::KeyReused,
        Self::Accepted,
        Self::InProgress,
        Self::Unknown,
        Self::Failed,
        Self::Rejected,
        Self::NoKey,
        Self::FailOpen,
        Self::StoreError,
    ];

    pub(crate) const fn label(self) -> &'static str {
        match self {
            Self::Executed => "executed",
            Self::Replayed => "replayed",
            Self::Waited => "waited",
            Self::KeyReused => "key_reused",
            Self::Accepted => "accepted",
            Self::InProgress => "in_progress",
            Self::Unknown => "unknown",
            Self::Failed => "failed",
            Self::Rejected => "rejected",
            Self::NoKey => "no_key",
            Self::Unmatched => "unmatched",
            Self::FailOpen => "fail_open",
            Self::StoreError => "store_error",
        }
    }
}

/// The `outcome` label for a request on a shadow route.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ShadowOutcome {
    /// This node has not seen the key in this scope.
    First,
    /// The request repeats an earlier one.
    Repeat,
    /// The key was already used for a different request.
    KeyReused,
    /// Enforcement would reject the request before claiming its key.
    Rejected,
    /// The request has no key and needs none.
    NoKey,
    /// The request could not be evaluated.
    Missed,
}

impl ShadowOutcome {
    const ALL: [Self; 6] = [Self::First, Self::Repeat, Self::KeyReused, Self::Rejected, Self::NoKey, Self::Missed];

    /// The labels mirror those of enforced routes, so that one dashboard serves both modes.
    pub(crate) const fn label(self) -> &'static str {
        match self {
            Self::First => "shadow_executed",
            Self::Repeat => "shadow_replayed",
            Self::KeyReused => "shadow_key_reused",
            Self::Rejected => "shadow_rejected",
            Self::NoKey => OutcomeLabel::NoKey.label(),
            Self::Missed => "shadow_missed",
        }
    }
}

/// With more routes than this, a route registers most of its 90 series at its first request.
const MAX_EAGER_ROUTES: usize = 10;

/// The metrics of one route.
#[derive(Default)]
pub(crate) struct RouteMetrics {
    route: String,
    series: OnceLock<Series>,
    has_logged_missing_scope: AtomicBool,
    has_logged_invalid_key: AtomicBool,
    has_logged_large_body: AtomicBool,
}

struct Series {
    requests: Vec<(OutcomeLabel, Counter)>,
    shadow: Vec<(ShadowOutcome, Counter)>,
    problems: Vec<(Code, Counter)>,
    wait: Histogram,
    execution: Histogram,
    overhead: Histogram,
}

impl RouteMetrics {
    /// `rate()` sees an event only after a sample of zero, so series should exist before they count anything.
    /// With many routes, that holds only for the usual outcome and for the counters that raise an alert at once.
    pub(crate) fn new(route: &Route, route_count: usize) -> Self {
        let metrics = Self { route: route.name().to_owned(), ..Self::default() };
        if route_count <= MAX_EAGER_ROUTES {
            metrics.series();
        }
        let usual = if route.is_shadow() { ShadowOutcome::First.label() } else { OutcomeLabel::Executed.label() };
        for outcome in std::iter::once(usual).chain(route.policy.fail_open.then_some(OutcomeLabel::FailOpen.label())) {
            request_counter(route.name(), outcome).increment(0);
        }
        failed_attempts(route.name()).increment(0);
        metrics
    }

    /// Creates the metrics for requests that match no route. Their `route` label is `-`.
    pub(crate) fn unprotected() -> Self {
        let series = Series {
            requests: vec![(OutcomeLabel::Unmatched, request_counter("-", OutcomeLabel::Unmatched.label()))],
            shadow: Vec::new(),
            problems: Vec::new(),
            wait: Histogram::noop(),
            execution: Histogram::noop(),
            overhead: Histogram::noop(),
        };
        Self { route: "-".to_owned(), series: series.into(), ..Self::default() }
    }

    fn series(&self) -> &Series {
        let route = &*self.route;
        let seconds = |name: &'static str| histogram!(name, "route" => route.to_owned());
        self.series.get_or_init(|| Series {
            requests: OutcomeLabel::ALL.map(|outcome| (outcome, request_counter(route, outcome.label()))).into(),
            shadow: ShadowOutcome::ALL.map(|outcome| (outcome, request_counter(route, outcome.label()))).into(),
            problems: Code::ALL.map(|code| (code, problem_counter(route, code))).into(),
            wait: seconds("oncekey_wait_duration_seconds"),
            execution: seconds("oncekey_execution_duration_seconds"),
            overhead: seconds("oncekey_overhead_duration_seconds"),
        })
    }

    /// Counts a request and records the outcome on its span.
    pub(crate) fn record_request(&self, outcome: OutcomeLabel, span: &RequestSpan) {
        increment(&self.series().requests, outcome);
        span.finish(&self.route, outcome.label());
    }

    /// Counts a shadow outcome, which may only be known after the response was sent.
    pub(crate) fn record_shadow(&self, outcome: ShadowOutcome) {
        increment(&self.series().shadow, outcome);
    }

    /// Counts a problem, and logs the route's first `scope-missing`, `key-invalid` and `body-too-large`. Their sender may
    /// be unable to change its requests, as a webhook's is, and would otherwise be rejected forever without anyone
    /// noticing.
    pub(crate) fn record_problem(&self, Problem { code, detail, .. }: &Problem) {
        const OWN_ROUTE: &str = "give its path a route of its own";
        increment(&self.series().problems, *code);
        let (has_logged, cause, fix) = match code {
            Code::ScopeMissing => (&self.has_logged_missing_scope, "scope", OWN_ROUTE),
            Code::KeyInvalid => (&self.has_logged_invalid_key, "key", OWN_ROUTE),
            Code::BodyTooLarge => (&self.has_logged_large_body, "size", "raise the route's `max_request_size`"),
            _ => return,
        };
        if !has_logged.swap(true, Ordering::Relaxed) {
            tracing::warn!(
                code = code.as_str(),
                route = self.route,
                detail,
                "rejected a request because of its {cause}; if the sender cannot change that, as with a webhook or a \
                 login, {fix}; further such rejections on this route are only counted, in oncekey_problems_total"
            );
        }
    }

    /// Logs the route's first webhook that is forwarded although its key cannot be read. A wrong `key_from` would
    /// otherwise leave every delivery unprotected without anyone noticing.
    pub(crate) fn log_unreadable_key(&self, Problem { detail, .. }: &Problem) {
        if !self.has_logged_invalid_key.swap(true, Ordering::Relaxed) {
            tracing::warn!(
                route = self.route,
                detail,
                "forwarded a webhook whose key cannot be read, so its redeliveries run the handler again; check the \
                 route's `key_from`; further such deliveries on this route are only counted, as `no_key` in \
                 oncekey_requests_total"
            );
        }
    }

    pub(crate) fn timers(&self) -> Arc<Timers> {
        Arc::new(Timers::new(self.series().execution.clone(), self.series().wait.clone()))
    }

    /// Records the time that a keyed request spent neither executing nor waiting for an execution.
    pub(crate) fn record_overhead(&self, total: Duration, timers: &Timers) {
        self.series().overhead.record(total.saturating_sub(timers.elapsed()));
    }
}

/// Reports writes that carry a key but match no route. They usually point to a missing route.
pub(crate) struct UnmatchedKeys {
    counter: Counter,
    last_logged: Mutex<Option<Instant>>,
}

impl UnmatchedKeys {
    const LOG_INTERVAL: Duration = Duration::from_mins(1);

    pub(crate) fn new() -> Self {
        Self { counter: counter!("oncekey_unmatched_keys_total"), last_logged: Mutex::default() }
    }

    pub(crate) fn record(&self, method: &Method, path: &str) {
        self.counter.increment(1);
        let mut last_logged = self.last_logged.lock();
        if last_logged.is_none_or(|last| last.elapsed() >= Self::LOG_INTERVAL) {
            *last_logged = Some(Instant::now());
            drop(last_logged);
            tracing::warn!(%method, path, "a request with an idempotency key matches no route and is not protected");
        }
    }
}

/// With so few counters, a linear search is faster than hashing.
fn increment<T: Copy + PartialEq>(counters: &[(T, Counter)], label: T) {
    if let Some((_, counter)) = counters.iter().find(|(candidate, _)| *candidate == label) {
        counter.increment(1);
    }
}

fn request_counter(route: &str, outcome: &'static str) -> Counter {
    counter!("oncekey_requests_total", "route" => route.to_owned(), "outcome" => outcome)
}

/// Returns the counter of a route's attempts that got a 5xx or no response, and whose retry executes again.
pub(crate) fn failed_attempts(route: &str) -> Counter {
    counter!("oncekey_failed_attempts_total", "route" => route.to_owned())
}

fn problem_counter(route: &str, code: Code) -> Counter {
    counter!("oncekey_problems_total", "route" => route.to_owned(), "code" => code.as_str())
}
