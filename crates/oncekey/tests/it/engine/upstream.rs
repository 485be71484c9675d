//! A scripted upstream that counts its executions.
//!
//! Each execution, or *run*, takes the next `Behavior` from the script. Runs are numbered from 1
//! across all keys, and include refused connections. A `Gate` pauses a run until the test opens it.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use futures_util::FutureExt;
use oncekey::engine::{Attempt, Call, ExecutionMode, ExecutionResult, FailOpenResult, Handler, NotExecuted};
use oncekey_core::policy::{Policy, ResponseClass};
use oncekey_core::record::Origin;
use oncekey_core::{Cause, Fingerprint, Recipe};
use oncekey_testkit::store::{Gate, samples};
use parking_lot::Mutex;

/// The behavior of one execution.
#[derive(Clone)]
pub(crate) enum Behavior {
    /// Responds with `run N` and this classification.
    Respond(ResponseClass),
    /// Refuses the connection, so nothing is executed.
    Refuse,
    /// Loses the connection, so the outcome is unknown.
    Disconnect,
    Panic,
    Hang,
    /// Responds and holds the rest of the stream at the gate.
    Stream(Gate),
}

impl Behavior {
    pub(crate) const COMPLETE: Self = Self::Respond(ResponseClass::Completed);
    pub(crate) const FAIL: Self = Self::Respond(ResponseClass::Failed);
    pub(crate) const RELEASE: Self = Self::Respond(ResponseClass::Released);
}

/// Completes immediately unless scripted otherwise. The original response is the run number.
#[derive(Default)]
pub(crate) struct Upstream {
    runs: AtomicU32,
    finished: AtomicU32,
    attempts: Mutex<Vec<u32>>,
    script: Mutex<VecDeque<(Gate, Behavior)>>,
    skips_claim_check: AtomicBool,
}

impl Upstream {
    pub(crate) fn new() -> Arc<Self> {
        Arc::default()
    }

    /// Appends a behavior to the script.
    pub(crate) fn push(&self, behavior: Behavior) {
        self.push_gated(behavior).open();
    }

    /// Like [`Upstream::push`], but the started execution waits at the returned gate.
    pub(crate) fn push_gated(&self, behavior: Behavior) -> Gate {
        let gate = Gate::default();
        self.script.lock().push_back((gate.clone(), behavior));
        gate
    }

    /// Skips the claim check before sending, for negative controls.
    pub(crate) fn send_unchecked(&self) {
        self.skips_claim_check.store(true, Ordering::SeqCst);
    }

    pub(crate) fn runs(&self) -> u32 {
        self.runs.load(Ordering::SeqCst)
    }

    /// Returns the number of runs that passed their gate and finished any stream.
    pub(crate) fn finished(&self) -> u32 {
        self.finished.load(Ordering::SeqCst)
    }

    /// Returns the attempt numbers received, in order.
    pub(crate) fn attempts(&self) -> Vec<u32> {
        self.attempts.lock().clone()
    }

    pub(crate) fn handler(self: &Arc<Self>) -> Handler<u32> {
        let upstream = Arc::clone(self);
        Arc::new(move |attempt| Box::pin(Arc::clone(&upstream).run(attempt)))
    }

    /// A call for `key` in the scope `acc-1`.
    pub(crate) fn call(self: &Arc<Self>, key: &str) -> Call<u32> {
        self.call_with_policy(key, Policy::default())
    }

    /// Unless `policy` sets `duplicate_wait`, a duplicate gives up after one second, long before the original.
    pub(crate) fn call_with_policy(self: &Arc<Self>, key: &str, mut policy: Policy) -> Call<u32> {
        policy.timing.duplicate_wait.get_or_insert(Duration::from_secs(1));
        Call {
            identity: samples::identity("acc-1", key),
            fingerprint: fingerprint(1),
            refingerprint: Arc::new(|recipe: &Recipe| Fingerprint::from_parts([1; 32], recipe.clone())),
            origin: Origin { route: "/orders".into(), method: "POST".into(), path: "/orders".into() },
            policy: Arc::new(policy),
            handler: self.handler(),
            fail_open: None,
            mode: ExecutionMode::Immediate,
            wait_timer: Arc::default(),
        }
    }

    pub(crate) fn fail_open_call(self: &Arc<Self>, key: &str) -> Call<u32> {
        self.gated_fail_open_call(key, &open_gate())
    }

    /// Returns a call that fails open. `gate` holds its response.
    pub(crate) fn gated_fail_open_call(self: &Arc<Self>, key: &str, gate: &Gate) -> Call<u32> {
        let (upstream, gate) = (Arc::clone(self), gate.clone());
        let handler = move || {
            let (upstream, gate) = (Arc::clone(&upstream), gate.clone());
            async move {
                let number = upstream.runs.fetch_add(1, Ordering::SeqCst) + 1;
                gate.pass().await;
                FailOpenResult::Responded(number)
            }
            .boxed()
        };
        Call { fail_open: Some(Arc::new(handler)), ..self.call(key) }
    }

    pub(crate) fn mismatched_call(self: &Arc<Self>, key: &str) -> Call<u32> {
        mismatched(self.call(key))
    }

    async fn run(self: Arc<Self>, attempt: Attempt) -> ExecutionResult<u32> {
        let (gate, behavior) = self.script.lock().pop_front().unwrap_or_else(|| (open_gate(), Behavior::COMPLETE));
        if !self.skips_claim_check.load(Ordering::SeqCst)
            && let Err(error) = attempt.begin().await
        {
            return ExecutionResult::NotExecuted(error);
        }
        let number = self.runs.fetch_add(1, Ordering::SeqCst) + 1;
        self.attempts.lock().push(attempt.number);
        let response = Arc::unwrap_or_clone(samples::with_body(format!("run {number}").into()));
        gate.pass().await;
        let result = match behavior {
            Behavior::Respond(class) => ExecutionResult::Responded {
                original: number,
                response,
                class,
                conclusive: class == ResponseClass::Completed,
            },
            Behavior::Refuse => ExecutionResult::NotExecuted(NotExecuted::because("connection refused")),
            Behavior::Disconnect => {
                ExecutionResult::Ambiguous(Cause::ConnectionLost, "the connection was lost".to_owned())
            }
            Behavior::Panic => panic!("test panic"),
            Behavior::Hang => std::future::pending().await,
            Behavior::Stream(continuation) => {
                let response = response.without_body();
                let continuation = Box::pin(async move {
                    continuation.pass().await;
                    self.finished.fetch_add(1, Ordering::SeqCst);
                });
                return ExecutionResult::Streaming {
                    original: number,
                    response,
                    class: ResponseClass::Completed,
                    conclusive: true,
                    continuation,
                    capture: None,
                };
            }
        };
        self.finished.fetch_add(1, Ordering::SeqCst);
        result
    }
}

pub(crate) fn fingerprint(byte: u8) -> Fingerprint {
    Fingerprint::from_parts([byte; 32], Recipe::default())
}

/// Turns a call into a different request with the same key.
pub(crate) fn mismatched(call: Call<u32>) -> Call<u32> {
    let refingerprint = Arc::new(|recipe: &Recipe| Fingerprint::from_parts([2; 32], recipe.clone()));
    Call { fingerprint: fingerprint(2), refingerprint, ..call }
}

pub(crate) fn open_gate() -> Gate {
    let gate = Gate::default();
    gate.open();
    gate
}
