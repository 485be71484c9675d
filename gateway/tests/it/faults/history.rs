//! Records client responses and checks them against upstream executions and stored records.
//!
//! An *execution* is a request that reached the upstream, and an *effect* is the change that it made
//! there. An idempotent upstream has one effect for several executions. For each key, the checker
//! requires at most one effect, no more executions than allowed (one by default), replays that equal
//! the original response, and a final record that agrees with the last response.

mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};

use http::{HeaderMap, StatusCode};
use oncekey_testkit::{Client, CountingUpstream, Http2Client, RawResponse, TestRequest, TestResponse};
use parking_lot::Mutex;

use super::fixture::{RecordRow, Records};

/// The scope of every request in the fault tests.
pub(super) const SCOPE: &str = "acc-1";

/// The body of every request, so that retries have the same fingerprint.
pub(super) const BODY: &str = r#"{"amount":1200}"#;

/// The responses that clients received in one scenario.
#[derive(Default)]
pub(super) struct History {
    events: Mutex<BTreeMap<String, Vec<Event>>>,
    /// Logical clock that orders requests and responses.
    clock: AtomicU64,
    /// Additional executions per key that the policy allows.
    extra_executions: u32,
}

/// Upstream executions and side effects for one key.
#[derive(Clone, Copy, Debug)]
struct Counts {
    executions: u32,
    effects: u32,
    /// Limits executions only. More than one effect is always a violation.
    max_executions: u32,
}

/// A response, or `None` if the connection closed without one.
type Observation = Option<TestResponse>;

/// An observation with its logical time.
struct Event {
    time: u64,
    observation: Observation,
}

/// Builds a request. The `script` headers control the upstream and are not fingerprinted.
pub(super) fn request(key: &str, script: &[(&str, &str)]) -> TestRequest {
    let request = TestRequest::post("/orders").scope(SCOPE).key(key).json(BODY);
    script.iter().fold(request, |request, (name, value)| request.header(name, value))
}

impl History {
    /// Creates a history that allows up to `executions` executions per key.
    pub(super) fn with_max_executions(executions: u32) -> Self {
        Self { extra_executions: executions - 1, ..Self::default() }
    }

    /// Sends a request on the client's connection and records the result.
    pub(super) async fn send_on(&self, client: &Client, key: &str, script: &[(&str, &str)]) -> Option<TestResponse> {
        let sent_at = self.tick();
        let response = client.call(&request(key, script)).await.ok();
        self.record(key, sent_at, response.clone());
        response
    }

    /// Sends a request on a new HTTP/2 stream and records the result.
    pub(super) async fn send_on_stream(
        &self,
        client: &Http2Client,
        key: &str,
        script: &[(&str, &str)],
    ) -> Option<TestResponse> {
        let sent_at = self.tick();
        let response = client.call(&request(key, script)).await.ok();
        self.record(key, sent_at, response.clone());
        response
    }

    /// Records a response read by a raw client.
    pub(super) fn record_raw(&self, key: &str, response: &RawResponse) {
        let sent_at = self.tick();
        let mut headers = HeaderMap::new();
        for (name, value) in &response.headers {
            let name = http::HeaderName::from_bytes(name.as_bytes()).expect("header name");
            headers.append(name, value.parse().expect("header value"));
        }
        let status = StatusCode::from_u16(response.status).expect("status");
        let body = response.body.clone().into();
        self.record(key, sent_at, Some(TestResponse { status, headers, body, trailers: HeaderMap::new() }));
    }

    /// Records that a client disconnected without a response.
    pub(super) fn record_disconnect(&self, key: &str) {
        self.record(key, self.tick(), None);
    }

    fn tick(&self) -> u64 {
        self.clock.fetch_add(1, Ordering::Relaxed)
    }

    /// Adds an observation to the history. A problem response is dated by when its request was sent,
    /// and anything else by when it arrived. Otherwise, a correct `outcome-unknown` that was slow to
    /// arrive could sort after another client's 201, which `check_key` would report as a violation.
    fn record(&self, key: &str, sent_at: u64, observation: Observation) {
        let is_problem = observation.as_ref().is_some_and(|response| response.problem().is_some());
        let time = if is_problem { sent_at } else { self.tick() };
        self.events.lock().entry(key.to_owned()).or_default().push(Event { time, observation });
    }

    /// Checks all keys. Each must have been retried until its response was final.
    pub(super) fn check(&self, upstream: &CountingUpstream, records: &Records) -> Result<Stats, String> {
        let mut events = self.events.lock();
        let executed_keys: Vec<_> = upstream.requests().iter().map(|arrival| arrival.key.clone()).collect();
        if let Some(unexpected) = executed_keys.iter().find(|key| !events.contains_key(*key)) {
            return Err(format!("the upstream executed {unexpected:?}, which no client sent"));
        }
        let mut stats = Stats { keys: events.len(), executions: upstream.total(), ..Stats::default() };
        // Report duplicates first (`false` sorts before `true`), so that a lesser violation on another
        // key cannot hide them.
        let mut keys: Vec<_> = events.iter_mut().collect();
        keys.sort_by_cached_key(|(key, _)| upstream.effects(SCOPE, key) <= 1);
        for (key, key_events) in keys {
            key_events.sort_by_key(|event| event.time);
            let observations: Vec<_> = key_events.iter().map(|event| event.observation.clone()).collect();
            let (executions, effects) = (upstream.executions(SCOPE, key), upstream.effects(SCOPE, key));
            let counts = Counts { executions, effects, max_executions: self.extra_executions + 1 };
            let record = records.by_key.get(key).ok_or_else(|| format!("{key}: no record"))?;
            check_key(&observations, counts, record, &mut stats).map_err(|error| format!("{key}: {error}"))?;
        }
        Ok(stats)
    }
}

fn check_key(
    observations: &[Observation],
    counts: Counts,
    record: &RecordRow,
    stats: &mut Stats,
) -> Result<(), String> {
    if counts.effects > 1 {
        return Err(format!("took effect {} times, executed {} times", counts.effects, counts.executions));
    }
    if counts.executions > counts.max_executions {
        return Err(format!("executed {} times", counts.executions));
    }
    let mut first: Option<ReplayedParts> = None;
    let mut originals = 0;
    for observation in observations {
        let Some(response) = observation else {
            stats.no_response += 1;
            continue;
        };
        if let Some(problem) = response.problem() {
            if problem == "outcome-unknown" && first.is_some() {
                return Err("reported unknown after a response was sent".to_owned());
            }
            stats.count_problem(problem)?;
            continue;
        }
        if response.status != StatusCode::CREATED {
            return Err(format!("response did not come from the upstream: {response:?}"));
        }
        if response.is_replay() {
            stats.replays += 1;
        } else {
            originals += 1;
        }
        let parts = ReplayedParts::new(response);
        if first.get_or_insert_with(|| parts.clone()) != &parts {
            return Err(format!("response changed: first {first:?}, then {parts:?}"));
        }
    }
    if originals > 1 {
        return Err(format!("{originals} responses are not marked as replays"));
    }
    check_final_state(observations.last(), counts.executions, record, first.is_some())?;
    stats.count_state(&record.state)
}

/// Checks that the record agrees with the last response.
fn check_final_state(
    last: Option<&Observation>,
    executions: u32,
    record: &RecordRow,
    responded: bool,
) -> Result<(), String> {
    let Some(Some(last)) = last else { return Err("the last retry got no response".to_owned()) };
    let consistent = match (record.state.as_str(), last.problem()) {
        ("completed", None) => executions >= 1 && last.is_replay() && record.response_status == Some(201),
        ("unknown", Some("outcome-unknown")) => !responded,
        ("failed", Some("upstream-unreachable")) => executions == 0 && !responded,
        _ => false,
    };
    if consistent {
        return Ok(());
    }
    Err(format!("{record:?} after {executions} executions, responded: {responded}, last response: {last:?}"))
}

/// The parts that must be identical in the original response and all its replays.
#[derive(Clone, Debug, PartialEq)]
struct ReplayedParts {
    headers: BTreeSet<(String, Vec<u8>)>,
    body: bytes::Bytes,
}

impl ReplayedParts {
    fn new(response: &TestResponse) -> Self {
        let ignored = ["date", "idempotent-replayed", "connection"];
        let headers = response.headers.iter().filter(|(name, _)| !ignored.contains(&name.as_str()));
        let headers = headers.map(|(name, value)| (name.to_string(), value.as_bytes().to_vec()));
        Self { headers: headers.collect(), body: response.body.clone() }
    }
}

/// Totals for histories that passed the check.
#[derive(Clone, Debug, Default)]
pub(super) struct Stats {
    pub(super) keys: usize,
    pub(super) executions: u32,

    // Records, by their final state.
    pub(super) completed: usize,
    pub(super) failed: usize,
    pub(super) unknown: usize,

    // Requests, by what the client received.
    pub(super) replays: usize,
    pub(super) in_progress: usize,
    pub(super) unknown_responses: usize,
    pub(super) unavailable: usize,
    pub(super) not_executed: usize,
    pub(super) no_response: usize,
}

impl Stats {
    fn count_problem(&mut self, code: &str) -> Result<(), String> {
        match code {
            "in-progress" => self.in_progress += 1,
            "outcome-unknown" => self.unknown_responses += 1,
            "store-unavailable" => self.unavailable += 1,
            "upstream-unreachable" => self.not_executed += 1,
            other => return Err(format!("unexpected problem: {other}")),
        }
        Ok(())
    }

    fn count_state(&mut self, state: &str) -> Result<(), String> {
        match state {
            "completed" => self.completed += 1,
            "failed" => self.failed += 1,
            "unknown" => self.unknown += 1,
            other => return Err(format!("unexpected final state: {other}")),
        }
        Ok(())
    }

    /// Returns an error unless every operation completed.
    pub(super) fn all_completed(self) -> Result<Self, String> {
        if self.completed == self.keys { Ok(self) } else { Err(format!("some did not complete: {self:?}")) }
    }
}

/// Returns whether every request got the upstream's response.
pub(super) fn all_created(responses: &[Observation]) -> bool {
    responses.iter().all(|response| response.as_ref().is_some_and(|response| response.status == 201))
}

/// Asserts that an operation takes effect more than once, in a negative control whose fault hits the
/// vulnerable moment by chance. The number of duplicates depends on timing.
///
/// Repeats the scenario, up to five times, until it reports a violation. Do not repeat an ordinary test
/// in this way, because that would hide a bug that appears only in some runs.
pub(super) async fn assert_eventually_duplicates(scenario: impl AsyncFn() -> Result<Stats, String>) {
    const ATTEMPTS: u32 = 5;
    for attempt in 1..=ATTEMPTS {
        let result = scenario().await;
        if result.is_err() || attempt == ATTEMPTS {
            return assert_caught(result, "took effect");
        }
    }
}

/// Asserts that a negative control reported a violation containing `expected`.
#[track_caller]
pub(super) fn assert_caught(result: Result<Stats, String>, expected: &str) {
    match result {
        Err(error) => assert!(error.contains(expected), "expected violation `{expected}`, got: {error}"),
        Ok(stats) => panic!("negative control reported no violation: {stats:?}"),
    }
}
