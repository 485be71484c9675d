//! The counting upstream's request history, counters and gates.
//!
//! An execution is counted when a request arrives. Its effect, which stands for a database write, is
//! counted after the body is read.

use std::collections::{HashMap, HashSet};

use http::request::Parts;
use http::{HeaderMap, Method};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::Options;

/// A request received by the upstream.
#[derive(Clone, Debug)]
pub struct RecordedRequest {
    /// The position among all requests, starting at 1.
    pub serial: u32,
    /// The position among requests with the same scope and key, starting at 1.
    pub execution: u32,
    /// The scope header's value; empty when absent.
    pub scope: String,
    /// The key header's value as it arrived; empty when absent.
    pub key: String,
    /// The method.
    pub method: Method,
    /// The request target as sent: path and query.
    pub target: String,
    /// The request headers.
    pub headers: HeaderMap,
}

#[derive(Debug, Default)]
pub(super) struct State {
    pub(super) options: Options,
    history: Mutex<History>,
    pub(super) request_count: watch::Sender<u32>,
    pub(super) body_count: watch::Sender<u32>,
    pub(super) refusal_count: watch::Sender<u32>,
    pub(super) effect_count: watch::Sender<u32>,
    gates: Mutex<HashMap<String, watch::Sender<bool>>>,
}

#[derive(Debug, Default)]
struct History {
    executions: HashMap<(String, String), u32>,
    refused: HashSet<(String, String)>,
    effects: HashMap<(String, String), Vec<RecordedRequest>>,
    requests: Vec<RecordedRequest>,
}

impl State {
    pub(super) fn new(options: Options) -> Self {
        Self { options, ..Self::default() }
    }

    /// Records an execution.
    pub(super) fn record(&self, head: &Parts) -> RecordedRequest {
        let (scope, key) = scope_and_key(head);
        let mut history = self.history.lock();
        let execution = history.executions.entry((scope.clone(), key.clone())).or_default();
        *execution += 1;
        let recorded = RecordedRequest {
            execution: *execution,
            serial: to_u32(history.requests.len() + 1),
            scope,
            key,
            method: head.method.clone(),
            target: head.uri.to_string(),
            headers: head.headers.clone(),
        };
        history.requests.push(recorded.clone());
        drop(history);
        self.request_count.send_modify(|count| *count += 1);
        recorded
    }

    /// Returns `true` only for the first request with this scope and key.
    pub(super) fn refuse_once(&self, head: &Parts) -> bool {
        let first = self.history.lock().refused.insert(scope_and_key(head));
        if first {
            self.refusal_count.send_modify(|count| *count += 1);
        }
        first
    }

    /// Returns the execution to build the response from, which is the first one in idempotent mode.
    pub(super) fn take_effect(&self, recorded: RecordedRequest) -> RecordedRequest {
        let mut history = self.history.lock();
        let effects = history.effects.entry((recorded.scope.clone(), recorded.key.clone())).or_default();
        if let Some(first) = effects.first().filter(|_| self.options.idempotent) {
            return first.clone();
        }
        effects.push(recorded.clone());
        drop(history);
        self.effect_count.send_modify(|count| *count += 1);
        recorded
    }

    pub(super) fn body_received(&self) {
        self.body_count.send_modify(|count| *count += 1);
    }

    pub(super) fn executions(&self, scope: &str, key: &str) -> u32 {
        self.history.lock().executions.get(&(scope.to_owned(), key.to_owned())).copied().unwrap_or(0)
    }

    pub(super) fn effects(&self, scope: &str, key: &str) -> u32 {
        self.history.lock().effects.get(&(scope.to_owned(), key.to_owned())).map_or(0, |effects| to_u32(effects.len()))
    }

    pub(super) fn total(&self) -> u32 {
        to_u32(self.history.lock().requests.len())
    }

    pub(super) fn requests_after(&self, count: u32) -> Vec<RecordedRequest> {
        self.history.lock().requests.iter().skip(count as usize).cloned().collect()
    }

    pub(super) fn open_gate(&self, name: &str) {
        self.gate(name).send_replace(true);
    }

    /// Waits without a timeout until the test opens the gate.
    pub(super) async fn wait_for_gate(&self, name: &str) {
        let mut state = self.gate(name).subscribe();
        // This cannot fail because `self` owns the sender.
        let _ = state.wait_for(|open| *open).await;
    }

    fn gate(&self, name: &str) -> watch::Sender<bool> {
        self.gates.lock().entry(name.to_owned()).or_default().clone()
    }
}

fn scope_and_key(head: &Parts) -> (String, String) {
    let text = |name| head.headers.get(name).map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned());
    (text("x-account-id").unwrap_or_default(), text("idempotency-key").unwrap_or_default())
}

fn to_u32(requests: usize) -> u32 {
    u32::try_from(requests).expect("a test sends fewer than 2^32 requests")
}
