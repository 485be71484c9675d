//! Collects the data for a tap event while a request is handled.

use std::sync::Arc;

use http::{Method, Request, StatusCode};
use oncekey_core::Identity;
use oncekey_core::problem::Code;
use oncekey_engine::{Attempt, Stopwatch};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::{ExecutionSummary, RequestEvent, ResponseSummary, Taps, Timings};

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
    /// Wait time and execution time.
    stopwatches: Option<[Arc<Stopwatch>; 2]>,
}

impl EventBuilder {
    /// Returns `None` if no tap is open.
    pub(crate) fn start<B>(request: &Request<B>, taps: &Taps) -> Option<Arc<Self>> {
        taps.is_any_open().then(|| {
            Arc::new(Self {
                taps: taps.clone(),
                started: Instant::now(),
                method: request.method().clone(),
                path: request.uri().path().to_owned(),
                partial: Mutex::default(),
            })
        })
    }

    pub(crate) fn set_identity(&self, identity: &Identity) {
        self.partial.lock().identity = Some(identity.clone());
    }

    pub(crate) fn set_stopwatches(&self, waited: &Arc<Stopwatch>, executed: &Arc<Stopwatch>) {
        self.partial.lock().stopwatches = Some([Arc::clone(waited), Arc::clone(executed)]);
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
        let spent = |index: usize| partial.stopwatches.as_ref().map(|both| both[index].elapsed()).unwrap_or_default();
        let timings = Timings { total: self.started.elapsed(), waited: spent(0), executed: spent(1) };
        let event = RequestEvent {
            at: self.taps.now(),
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
