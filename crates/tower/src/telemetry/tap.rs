//! Live subscriptions to request outcomes. Each subscription is called a *tap*.
//!
//! Without subscribers, the cost is one atomic load per request. A slow subscriber never delays
//! requests. The application is responsible for access control and presentation.
//!
//! ```
//! use oncekey_tower::Observers;
//! use oncekey_tower::tap::{TapError, TapMessage};
//!
//! async fn print_mismatches(observers: &Observers) -> Result<(), TapError> {
//!     let mut tap = observers.taps().open(|event| event.outcome == "key_reused")?;
//!     while let Some(message) = tap.next().await {
//!         if let TapMessage::Event(event) = message {
//!             println!("{} {}", event.method, event.route);
//!         }
//!     }
//!     Ok(())
//! }
//! ```

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use http::{Method, StatusCode};
use oncekey_core::problem::Code;
use oncekey_core::{Identity, State, Timestamp};
use oncekey_engine::{Attempt, Stopwatch};
use oncekey_store::{Clock, SystemClock};
use parking_lot::{Mutex, RwLock};
use tokio::sync::mpsc;
use tokio::time::Instant;

/// Limited because every request runs the filter of every tap.
const MAX_TAPS: usize = 8;

/// Events buffered per tap, at about 1 KiB each. Further events are dropped and counted.
const QUEUE_CAPACITY: usize = 1024;

/// The outcome of one request.
///
/// It contains the scope and key, which may be shown to operators but must never be logged.
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct RequestEvent {
    /// When the outcome was counted, by the local clock.
    pub at: Timestamp,
    /// The route's path pattern, or `-` if no route matched.
    pub route: String,
    /// The outcome label, one of [`outcomes`](crate::outcomes).
    pub outcome: &'static str,
    /// The request's method.
    pub method: Method,
    /// The request's path, without its query.
    pub path: String,
    /// The record's identity. `None` if the request has no record or was rejected before one was identified.
    pub identity: Option<Identity>,
    /// The response sent to the client.
    pub response: ResponseSummary,
    /// The execution that this request started, if any.
    pub execution: Option<ExecutionSummary>,
    /// How long the request took.
    pub timings: Timings,
}

impl fmt::Debug for RequestEvent {
    /// Omits the scope, key and path, because debug output may be logged.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RequestEvent")
            .field("route", &self.route)
            .field("outcome", &self.outcome)
            .finish_non_exhaustive()
    }
}

/// The response sent to a client.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ResponseSummary {
    /// The status, or `None` if the request passed through or the client disconnected first.
    pub status: Option<StatusCode>,
    /// The problem code, if oncekey generated an error.
    pub problem: Option<Code>,
}

/// One execution attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ExecutionSummary {
    /// The attempt number, starting at 1.
    pub attempt: u32,
    /// The state of the record after the previous attempt.
    pub previous_state: Option<State>,
}

/// Request durations, measured from the arrival of the headers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Timings {
    /// The time until the request got a response, passed through or was abandoned.
    pub total: Duration,
    /// The time spent waiting for another request's execution.
    pub waited: Duration,
    /// The time spent executing.
    pub executed: Duration,
}

/// The registry of a layer's taps. Clones share it.
#[derive(Clone)]
pub struct Taps(Arc<Shared>);

struct Shared {
    clock: Arc<dyn Clock>,
    any_open: AtomicBool,
    registry: RwLock<Registry>,
}

#[derive(Default)]
struct Registry {
    taps: Vec<Subscriber>,
    next_id: u64,
    shut_down: bool,
}

type EventFilter = Box<dyn Fn(&RequestEvent) -> bool + Send + Sync>;

struct Subscriber {
    id: u64,
    filter: EventFilter,
    queue: mpsc::Sender<QueuedEvent>,
    skipped: Arc<AtomicU64>,
}

/// An event and the number of events dropped immediately before it.
struct QueuedEvent {
    skipped: u64,
    event: RequestEvent,
}

impl Default for Taps {
    fn default() -> Self {
        Self::new(Arc::new(SystemClock))
    }
}

impl fmt::Debug for Taps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Taps").finish_non_exhaustive()
    }
}

impl Taps {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Self {
        Self(Arc::new(Shared { clock, any_open: AtomicBool::new(false), registry: RwLock::default() }))
    }

    /// Subscribes to future requests that match `filter`. Drop the tap to unsubscribe.
    ///
    /// `filter` runs on the request path, so it must be fast and must not block.
    pub fn open(&self, filter: impl Fn(&RequestEvent) -> bool + Send + Sync + 'static) -> Result<Tap, TapError> {
        let mut registry = self.0.registry.write();
        if registry.shut_down {
            return Err(TapError::ShuttingDown);
        }
        if registry.taps.len() >= MAX_TAPS {
            return Err(TapError::TooMany(MAX_TAPS));
        }
        let (queue, events) = mpsc::channel(QUEUE_CAPACITY);
        let id = registry.next_id;
        let skipped = Arc::default();
        registry.next_id += 1;
        registry.taps.push(Subscriber { id, filter: Box::new(filter), queue, skipped: Arc::clone(&skipped) });
        self.0.any_open.store(true, Ordering::Relaxed);
        Ok(Tap { taps: self.clone(), id, events, skipped, pending: None })
    }

    /// Closes all taps and rejects new ones. Buffered events can still be read.
    pub fn shutdown(&self) {
        let mut registry = self.0.registry.write();
        registry.shut_down = true;
        registry.taps.clear();
        self.0.any_open.store(false, Ordering::Relaxed);
    }

    fn close(&self, id: u64) {
        let mut registry = self.0.registry.write();
        registry.taps.retain(|tap| tap.id != id);
        self.0.any_open.store(!registry.taps.is_empty(), Ordering::Relaxed);
    }

    fn is_any_open(&self) -> bool {
        self.0.any_open.load(Ordering::Relaxed)
    }

    /// Never waits for a subscriber.
    fn publish(&self, event: &RequestEvent) {
        for tap in &self.0.registry.read().taps {
            if (tap.filter)(event) {
                tap.send(event.clone());
            }
        }
    }
}

impl Subscriber {
    fn send(&self, event: RequestEvent) {
        let Ok(permit) = self.queue.try_reserve() else {
            self.skipped.fetch_add(1, Ordering::Relaxed);
            return;
        };
        permit.send(QueuedEvent { skipped: self.skipped.swap(0, Ordering::Relaxed), event });
    }
}

/// An error from [`Taps::open`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TapError {
    /// The limit on open taps was reached.
    #[error("{0} taps are already open")]
    TooMany(usize),
    /// The server is shutting down.
    #[error("the server is shutting down")]
    ShuttingDown,
}

/// A message from a [`Tap`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TapMessage {
    /// The outcome of a request.
    Event(Box<RequestEvent>),
    /// The number of events dropped at this position because the subscriber was too slow.
    Skipped(u64),
}

/// A subscription to request events.
pub struct Tap {
    taps: Taps,
    id: u64,
    events: mpsc::Receiver<QueuedEvent>,
    skipped: Arc<AtomicU64>,
    /// An event that was held back so that the `Skipped` message before it could be returned first.
    pending: Option<Box<RequestEvent>>,
}

impl fmt::Debug for Tap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tap").field("id", &self.id).finish_non_exhaustive()
    }
}

impl Tap {
    /// Returns the next message, or `None` after shutdown. This method is cancel safe.
    pub async fn next(&mut self) -> Option<TapMessage> {
        if let Some(event) = self.pending.take() {
            return Some(TapMessage::Event(event));
        }
        let next = match self.events.try_recv() {
            Ok(next) => Some(next),
            // Dropped events are normally reported with the next event, which may never come, so report
            // them before waiting. The queue is empty, so nothing is dropped until new events fill it.
            Err(_) => match self.skipped.swap(0, Ordering::Relaxed) {
                0 => self.events.recv().await,
                skipped => return Some(TapMessage::Skipped(skipped)),
            },
        };
        let QueuedEvent { skipped, event } = next?;
        let event = Box::new(event);
        if skipped == 0 {
            return Some(TapMessage::Event(event));
        }
        self.pending = Some(event);
        Some(TapMessage::Skipped(skipped))
    }
}

impl Drop for Tap {
    fn drop(&mut self) {
        self.taps.close(self.id);
    }
}

/// Collects the data for an event while a request is handled.
pub(crate) struct EventBuilder {
    taps: Taps,
    started: Instant,
    method: Method,
    path: String,
    partial: Mutex<PartialEvent>,
}

#[derive(Default)]
struct PartialEvent {
    identity: Option<Identity>,
    response: ResponseSummary,
    execution: Option<ExecutionSummary>,
    waited: Option<Arc<Stopwatch>>,
    executed: Option<Arc<Stopwatch>>,
}

impl EventBuilder {
    /// Returns `None` if no tap is open.
    pub(crate) fn start(method: &Method, path: &str, taps: &Taps) -> Option<Arc<Self>> {
        taps.is_any_open().then(|| {
            Arc::new(Self {
                taps: taps.clone(),
                started: Instant::now(),
                method: method.clone(),
                path: path.to_owned(),
                partial: Mutex::default(),
            })
        })
    }

    pub(crate) fn set_identity(&self, identity: &Identity) {
        self.partial.lock().identity = Some(identity.clone());
    }

    pub(crate) fn set_stopwatches(&self, waited: &Arc<Stopwatch>, executed: &Arc<Stopwatch>) {
        let mut partial = self.partial.lock();
        partial.waited = Some(Arc::clone(waited));
        partial.executed = Some(Arc::clone(executed));
    }

    pub(crate) fn set_attempt(&self, attempt: &Attempt) {
        self.partial.lock().execution =
            Some(ExecutionSummary { attempt: attempt.number, previous_state: attempt.previous_state });
    }

    pub(crate) fn set_problem(&self, code: Code, status: StatusCode) {
        self.partial.lock().response = ResponseSummary { status: Some(status), problem: Some(code) };
    }

    pub(crate) fn set_status(&self, status: StatusCode) {
        self.partial.lock().response.status = Some(status);
    }

    pub(crate) fn publish(&self, route: &str, outcome: &'static str) {
        let partial = self.partial.lock();
        let timings = Timings {
            total: self.started.elapsed(),
            waited: partial.waited.as_deref().map(Stopwatch::elapsed).unwrap_or_default(),
            executed: partial.executed.as_deref().map(Stopwatch::elapsed).unwrap_or_default(),
        };
        let event = RequestEvent {
            at: self.taps.0.clock.now(),
            route: route.to_owned(),
            outcome,
            method: self.method.clone(),
            path: self.path.clone(),
            identity: partial.identity.clone(),
            response: partial.response,
            execution: partial.execution,
            timings,
        };
        drop(partial);
        self.taps.publish(&event);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(path: usize) -> RequestEvent {
        RequestEvent {
            at: Timestamp::from_micros(0),
            route: "/orders".to_owned(),
            outcome: "executed",
            method: Method::POST,
            path: path.to_string(),
            identity: None,
            response: ResponseSummary::default(),
            execution: None,
            timings: Timings::default(),
        }
    }

    /// Returns the next event's path, or the number of skipped events.
    async fn next(tap: &mut Tap) -> Result<String, u64> {
        match tap.next().await.expect("tap should be open") {
            TapMessage::Event(event) => Ok(event.path),
            TapMessage::Skipped(skipped) => Err(skipped),
        }
    }

    #[tokio::test]
    async fn slow_subscriber_sees_size_and_position_of_gaps() {
        let taps = Taps::default();
        let mut slow = taps.open(|_| true).expect("tap should open");
        let mut filtered = taps.open(|event| event.path == "1500").expect("tap should open");
        // Overflow the queue of `slow`. Event 1500 is among those that it drops.
        for path in 0..2000 {
            taps.publish(&event(path));
        }
        assert_eq!(next(&mut filtered).await.as_deref(), Ok("1500"), "filtered events use no capacity");
        assert_eq!(next(&mut slow).await.as_deref(), Ok("0"));
        // That read freed one slot, so this event is queued after the gap.
        taps.publish(&event(2000));
        for path in 1..QUEUE_CAPACITY {
            assert_eq!(next(&mut slow).await, Ok(path.to_string()));
        }
        assert_eq!(next(&mut slow).await, Err(2000 - QUEUE_CAPACITY as u64));
        assert_eq!(next(&mut slow).await.as_deref(), Ok("2000"));
        // Overflow by one event, with no later event to carry the count.
        for path in 0..=QUEUE_CAPACITY {
            taps.publish(&event(path));
        }
        taps.shutdown();
        for path in 0..QUEUE_CAPACITY {
            assert_eq!(next(&mut slow).await, Ok(path.to_string()));
        }
        assert_eq!(next(&mut slow).await, Err(1), "the final gap is reported");
        assert_eq!(slow.next().await, None);
        assert_eq!(taps.open(|_| true).map(drop), Err(TapError::ShuttingDown));
    }

    #[test]
    fn dropping_tap_frees_its_slot() {
        let taps = Taps::default();
        assert!(!taps.is_any_open());
        let mut open: Vec<_> = (0..MAX_TAPS).map(|_| taps.open(|_| true).expect("tap should open")).collect();
        assert_eq!(taps.open(|_| true).map(drop), Err(TapError::TooMany(MAX_TAPS)));
        open.pop();
        open.push(taps.open(|_| true).expect("tap should open"));
        assert!(taps.is_any_open());
        drop(open);
        assert!(!taps.is_any_open(), "all taps were dropped");
    }

    #[test]
    fn debug_output_omits_scope_and_key() {
        use oncekey_core::{Key, KeyFormat, Namespace, Scope};
        let identity = Identity::new(
            Namespace::default(),
            Scope::new("header:X-Account-Id", "canary").expect("valid scope"),
            Key::parse(b"canary", KeyFormat::Any).expect("valid key"),
        );
        let event = RequestEvent { identity: Some(identity), path: "/canary".to_owned(), ..event(0) };
        assert!(!format!("{event:?}").contains("canary"));
    }
}
