//! Everything that happened in a run: the clients' requests and the faults.

use std::collections::BTreeMap;
use std::fmt::{self, Debug, Display};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use oncekey_store::GuaranteeLevel;
use oncekey_testkit::TestResponse;
use parking_lot::{Mutex, MutexGuard};
use tokio::time::Instant;

use super::clock::Clock;

/// A handle to the log. Its times are real, and measured from the start of the run.
#[derive(Clone)]
pub(super) struct History {
    start: Instant,
    pub(super) clock: Arc<Clock>,
    log: Arc<Mutex<Log>>,
}

#[derive(Default)]
pub(super) struct Log {
    /// The requests for each key, in the order in which they ended.
    pub(super) keys: BTreeMap<Key, Vec<Event>>,
    pub(super) faults: Vec<(Duration, String)>,
    /// The periods from which a failover may have lost unreplicated writes.
    pub(super) failovers: Vec<Range<Duration>>,
    pub(super) slowest_recovery: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key {
    pub(super) number: usize,
    /// Whether its clients use the route that has polls.
    pub(super) is_polled: bool,
}

impl Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", if self.is_polled { "polled" } else { "key" }, self.number)
    }
}

/// One request.
pub(super) struct Event {
    pub(super) node: usize,
    pub(super) time: Range<Duration>,
    /// The level that the node had last reported.
    pub(super) level: Option<GuaranteeLevel>,
    pub(super) seen: Seen,
}

/// What a request got.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Seen {
    /// The upstream's 201.
    Created {
        order: Order,
        is_replay: bool,
    },
    Unknown,
    /// The replay of a handler's 500.
    RecordedError,
    /// A 202 with this `Location`.
    Running(String),
    /// No response, or one that asks for a retry.
    Nothing(String),
    Unexpected(String),
}

/// The parts that must be equal in a response and its replays.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Order {
    /// The execution's entry in the ledger.
    pub(super) id: String,
    headers: [Option<String>; 3],
    body: bytes::Bytes,
}

impl Seen {
    pub(super) fn new(response: &TestResponse) -> Self {
        let header = |name| response.header(name).map(str::to_owned);
        match (response.status.as_u16(), response.problem()) {
            (_, Some("outcome-unknown")) => Self::Unknown,
            (_, Some(problem @ "in-progress")) => {
                header("location").map_or_else(|| Self::Nothing(problem.to_owned()), Self::Running)
            }
            (500.., Some(problem)) => Self::Nothing(problem.to_owned()),
            (500, None) if response.is_replay() => Self::RecordedError,
            (status @ 500.., None) => Self::Nothing(status.to_string()),
            (404, None) => Self::Nothing("not found".to_owned()),
            (201, None) => {
                let id = header("x-serial").or_else(|| response.json()["order_id"].as_str().map(str::to_owned));
                let headers = ["content-type", "location", "x-serial"].map(header);
                let order = Order { id: id.unwrap_or_default(), headers, body: response.body.clone() };
                Self::Created { order, is_replay: response.is_replay() }
            }
            _ => Self::Unexpected(format!("{response:?}")),
        }
    }

    pub(super) fn is_final(&self) -> bool {
        matches!(self, Self::Created { .. } | Self::Unknown | Self::RecordedError | Self::Unexpected(_))
    }
}

impl Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { node, time, level, seen } = self;
        write!(f, "{time:.3?} node {node} ({}): {seen:?}", level.map_or("no level", GuaranteeLevel::name))
    }
}

impl History {
    pub(super) fn new() -> Self {
        Self { start: Instant::now(), clock: Arc::new(Clock::start()), log: Arc::default() }
    }

    pub(super) fn now(&self) -> Duration {
        self.start.elapsed()
    }

    pub(super) fn log(&self) -> MutexGuard<'_, Log> {
        self.log.lock()
    }

    pub(super) fn key_count(&self) -> usize {
        self.log().keys.len()
    }

    pub(super) fn note_fault(&self, target: &str, fault: impl Debug, duration: Duration) {
        self.log().faults.push((self.now(), format!("{target}: {fault:?} for {duration:.1?}")));
    }
}
