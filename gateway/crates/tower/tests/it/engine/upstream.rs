//! A scripted upstream that counts its executions.
//!
//! Each execution, or *run*, takes the next `Behavior` from the script. Runs are numbered from 1
//! across all keys, and include refused connections. A `Gate` pauses a run until the test opens it.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use futures_util::future::BoxFuture;
use http::Response;
use oncekey_core::policy::ResponseClass;
use oncekey_core::{Fingerprint, Recipe};
use oncekey_store::Cause;
use oncekey_store::record::Origin;
use oncekey_testkit::store::{Gate, samples};
use oncekey_testkit::with;
use oncekey_tower::ResponseBody;
use oncekey_tower::internal::{
    Attempt, AttemptResponse, Call, Classified, Failure, Handler, NotExecuted, ResponseStream,
};
use oncekey_tower::policy::{Policy, Timing};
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

/// Completes immediately unless scripted otherwise. The original response has the run number as an extension.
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

    pub(crate) fn handler(self: &Arc<Self>) -> TestHandler {
        TestHandler { upstream: Arc::clone(self), digest: |_| 1, gate: open_gate(), panics: false, body: None }
    }

    /// A call for `key` in the scope `acc-1`.
    pub(crate) fn call(self: &Arc<Self>, key: &str) -> Call {
        self.call_with_policy(key, Policy::default())
    }

    /// Unless `policy` changes `duplicate_wait`, a duplicate gives up after one second, long before the original.
    pub(crate) fn call_with_policy(self: &Arc<Self>, key: &str, mut policy: Policy) -> Call {
        if policy.timing.duplicate_wait == Timing::default().duplicate_wait {
            policy.timing.duplicate_wait = Duration::from_secs(1);
        }
        Call {
            identity: samples::identity("acc-1", key),
            fingerprint: fingerprint(1),
            host: oncekey_core::fingerprint::Host::Ignored,
            origin: Origin { route: "/orders".into(), method: "POST".into(), path: "/orders".into() },
            policy: Arc::new(policy),
            handler: Box::new(self.handler()),
            timers: Arc::default(),
        }
    }

    pub(crate) fn fail_open_call(self: &Arc<Self>, key: &str) -> Call {
        self.gated_fail_open_call(key, &open_gate())
    }

    /// Returns a call that fails open. `gate` holds its response.
    pub(crate) fn gated_fail_open_call(self: &Arc<Self>, key: &str, gate: &Gate) -> Call {
        let handler = Box::new(TestHandler { gate: gate.clone(), ..self.handler() });
        Call { handler, ..self.call_with_policy(key, with!(Policy::default(), fail_open = true)) }
    }

    pub(crate) fn mismatched_call(self: &Arc<Self>, key: &str) -> Call {
        self.mismatched(self.call(key))
    }

    /// Turns a call into a different request with the same key.
    pub(crate) fn mismatched(self: &Arc<Self>, call: Call) -> Call {
        Call { fingerprint: fingerprint(2), handler: Box::new(TestHandler { digest: |_| 2, ..self.handler() }), ..call }
    }

    async fn run(self: Arc<Self>, attempt: Attempt) -> Result<AttemptResponse, Failure> {
        let (gate, behavior) = self.script.lock().pop_front().unwrap_or_else(|| (open_gate(), Behavior::COMPLETE));
        if !self.skips_claim_check.load(Ordering::SeqCst)
            && let Err(error) = attempt.begin().await
        {
            return Err(Failure::NotSent(error));
        }
        let number = self.runs.fetch_add(1, Ordering::SeqCst) + 1;
        self.attempts.lock().push(attempt.number);
        let response = samples::with_body(format!("run {number}").into());
        let respond = |response, class, stream| {
            let classified =
                Classified { response, class, conclusive: class == ResponseClass::Completed, is_in_progress: false };
            Ok(AttemptResponse { original: original(number).into(), classified, stream })
        };
        gate.pass().await;
        let result = match behavior {
            Behavior::Respond(class) => respond(response, class, None),
            Behavior::Refuse => Err(Failure::NotSent(NotExecuted::because("connection refused"))),
            Behavior::Disconnect => Err(Failure::Lost(Cause::ConnectionLost, "the connection was lost".to_owned())),
            Behavior::Panic => panic!("test panic"),
            Behavior::Hang => std::future::pending().await,
            Behavior::Stream(rest) => {
                let stream = ResponseStream::new(async move {
                    rest.pass().await;
                    self.finished.fetch_add(1, Ordering::SeqCst);
                });
                return respond(response.without_body().into(), ResponseClass::Completed, Some(stream));
            }
        };
        self.finished.fetch_add(1, Ordering::SeqCst);
        result
    }
}

/// Sends one request to an [`Upstream`].
pub(crate) struct TestHandler {
    pub(crate) upstream: Arc<Upstream>,
    /// Returns the byte that fills the request's fingerprint under a recipe.
    pub(crate) digest: fn(&Recipe) -> u8,
    /// Holds an execution before its claim check, or the response of a request without a claim.
    pub(crate) gate: Gate,
    /// Whether to panic before returning a future.
    pub(crate) panics: bool,
    /// Lives as long as the request.
    pub(crate) body: Option<Arc<()>>,
}

impl Handler for TestHandler {
    fn fingerprint(&self, recipe: &Recipe) -> Fingerprint {
        Fingerprint::from_parts([(self.digest)(recipe); 32], recipe.clone())
    }

    fn execute(self: Box<Self>, attempt: Attempt) -> BoxFuture<'static, Result<AttemptResponse, Failure>> {
        assert!(!self.panics, "test panic");
        Box::pin(async move {
            self.gate.pass().await;
            let result = self.upstream.run(attempt).await;
            drop(self.body);
            result
        })
    }

    fn forward(self: Box<Self>) -> BoxFuture<'static, Result<Response<ResponseBody>, Failure>> {
        Box::pin(async move {
            let number = self.upstream.runs.fetch_add(1, Ordering::SeqCst) + 1;
            self.gate.pass().await;
            Ok(original(number))
        })
    }
}

pub(crate) fn original(run: u32) -> Response<ResponseBody> {
    Response::builder().extension(run).body(ResponseBody::whole("".into())).expect("valid response")
}

pub(crate) fn fingerprint(byte: u8) -> Fingerprint {
    Fingerprint::from_parts([byte; 32], Recipe::default())
}

pub(crate) fn open_gate() -> Gate {
    let gate = Gate::default();
    gate.open();
    gate
}
