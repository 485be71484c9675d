//! The leader's main loop: claim, decide what to do about an existing record, execute and reply.

mod admission;
mod decide;
mod fail_open;
mod queue;
mod remote_wait;
mod transactional;

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::policy::Policy;
use oncekey_core::{OwnerId, State, Token};
use oncekey_store::{Claim, ExpectedRecord, RecordSnapshot, RetrySchedule};
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout, timeout_at};
use tracing::{Instrument as _, Span};

use admission::QuotaCheck;
use decide::Decision;
use transactional::BusyWait;

use crate::attempt::ConfirmedClaim;
use crate::claim::{ClaimGuard, ClaimOutcome, ClaimPurpose, acquire_claim};
use crate::execute::{Execution, send_reply};
use crate::limiter::ExecutionPermit;
use crate::node::Node;
use crate::probe::{ProbeOutcome, is_takeover};
use crate::single_flight::{LeaderGuard, Phase, SharedOutcome};
use crate::worker::unreachable_backoff;
use crate::{Call, CallOutcome, ExecutionMode, Stopwatch, fault, random, spans};

/// The number of claims after which a leader reports "in progress". Each lost claim means that
/// another node made progress on the record.
const MAX_CLAIMS: u32 = 100;

pub(crate) type Reply<A> = oneshot::Sender<CallOutcome<A>>;

pub(crate) struct Leader<A> {
    pub(crate) node: Arc<Node<A>>,
    pub(crate) guard: LeaderGuard<A>,
    pub(crate) policy: Arc<Policy>,
    /// Dropped after the last execution to free the body, because recording can take a long time.
    pub(crate) call: Option<Call<A>>,
    /// When the current caller arrived or took over as successor.
    arrived: Instant,
    /// The parent of this leader's spans. It is never entered, so that it ends with the response.
    pub(crate) span: Span,
    /// The original caller's timer. Waiters have their own.
    wait_timer: Option<Arc<Stopwatch>>,
    is_dequeued: bool,
    /// Whether the record to replace is queued. `attempts` is that record's attempt count.
    replaces_queued: bool,
    attempts: u32,
    /// The state of the replaced record, unless it had expired.
    pub(crate) previous_state: Option<State>,
    /// Set while another open transaction holds the claim.
    busy: Option<BusyWait>,
    conflict_retries: u32,
    /// The record reserved by a worker, and [`oncekey_store::Clock::elapsed`] from before it was read.
    reserved: Option<(Box<RecordSnapshot>, Duration)>,
}

enum AttemptResult<A> {
    Executed(Execution<A>),
    /// A record exists. `requested_at` is this node's elapsed time from before it was read.
    Exists {
        snapshot: Box<RecordSnapshot>,
        requested_at: Duration,
    },
    /// Another open transaction holds the claim.
    Busy,
    /// The transaction was rolled back after a serialization failure or deadlock.
    RetryableConflict,
    /// The store failed without revealing anything about the record.
    StoreUnavailable,
    /// Reply without executing.
    Reply(SharedOutcome),
}

impl<A: Send + 'static> Leader<A> {
    pub(crate) fn new(node: Arc<Node<A>>, guard: LeaderGuard<A>, call: Call<A>, arrived: Instant, span: Span) -> Self {
        Self {
            node,
            guard,
            policy: Arc::clone(&call.policy),
            wait_timer: Some(Arc::clone(&call.wait_timer)),
            is_dequeued: matches!(call.mode, ExecutionMode::Dequeued),
            call: Some(call),
            arrived,
            span,
            replaces_queued: false,
            attempts: 0,
            previous_state: None,
            busy: None,
            conflict_retries: 0,
            reserved: None,
        }
    }

    /// Starts from a record reserved by a worker, as if a claim had returned it.
    pub(crate) fn with_reserved(self, snapshot: RecordSnapshot, requested_at: Duration) -> Self {
        Self { reserved: Some((Box::new(snapshot), requested_at)), ..self }
    }

    /// Drives the flight to completion. Runs in its own task.
    pub(crate) async fn run(mut self, reply: Reply<A>) {
        let mut reply = Some(reply);
        let mut replaces = None;
        let mut may_have_run = false; // See `Decision::may_have_run`.
        let mut claims = 0;
        while claims < MAX_CLAIMS {
            claims += 1;
            let permit = match self.node.inflight.try_acquire() {
                Some(permit) => permit,
                // Only execution needs a permit. Replays and mismatches must not wait for one.
                None => match self.decide_without_claim().await {
                    Some(Decision::Reply(shared)) => return self.finish(reply, shared),
                    Some(Decision::Mismatch { recipe_differs }) => return self.finish_mismatch(reply, recipe_differs),
                    decision => {
                        may_have_run |= decision.is_some_and(|decision| decision.may_have_run());
                        match self.acquire_permit().await {
                            Some(permit) => permit,
                            None => return self.finish(reply, SharedOutcome::Overloaded),
                        }
                    }
                },
            };
            if self.guard.flight.is_awaiting_permit() {
                self.guard.flight.set_phase(Phase::Claiming);
            }
            let result = match self.reserved.take() {
                Some((snapshot, requested_at)) => AttemptResult::Exists { snapshot, requested_at },
                None => self.attempt(replaces, &mut reply).await,
            };
            match result {
                AttemptResult::Executed(execution) => {
                    drop(permit);
                    match execution {
                        Execution::Finished { caller, shared } => {
                            send_reply(&mut reply, caller);
                            return self.guard.finish(shared);
                        }
                        Execution::Released(failed) => {
                            send_reply(&mut reply, Some(CallOutcome::NotExecuted));
                            reply = self.next_successor();
                            if reply.is_none() {
                                return self.guard.finish(SharedOutcome::NotExecuted);
                            }
                            replaces = failed;
                        }
                    }
                }
                AttemptResult::StoreUnavailable if !may_have_run => return self.finish_unclaimed(reply).await,
                AttemptResult::StoreUnavailable => return self.finish(reply, SharedOutcome::StoreUnavailable),
                AttemptResult::Reply(shared) => return self.finish(reply, shared),
                AttemptResult::RetryableConflict => {
                    drop(permit);
                    self.back_off().await;
                }
                AttemptResult::Busy => {
                    drop(permit);
                    claims -= 1; // Nothing was claimed. The waiters' timeouts limit this loop.
                    if !self.wait_busy(&mut reply).await {
                        return self.finish(reply, SharedOutcome::InProgress);
                    }
                }
                AttemptResult::Exists { snapshot, requested_at } => {
                    replaces = None;
                    (self.replaces_queued, self.attempts) = (snapshot.record.is_queued(), snapshot.record.attempts);
                    let decision = self.decide(&snapshot, requested_at, false);
                    may_have_run |= decision.may_have_run();
                    match decision {
                        Decision::Reply(shared) => return self.finish(reply, shared),
                        Decision::Mismatch { recipe_differs } => return self.finish_mismatch(reply, recipe_differs),
                        Decision::Reclaim(expected) => replaces = Some(expected),
                        Decision::Probe { expected, may_execute } => {
                            // The fingerprint is now known, so followers can detect mismatches.
                            self.guard.flight.set_phase(Phase::Running);
                            match self.probe_upstream(may_execute).await {
                                ProbeOutcome::Reply(shared) => return self.finish(reply, shared),
                                ProbeOutcome::Absent => replaces = Some(expected),
                                ProbeOutcome::Changed => {}
                            }
                        }
                        Decision::WaitForOwner => {
                            drop(permit); // Nothing executes on this node.
                            self.guard.flight.set_phase(Phase::Running);
                            if let Some(shared) = self.wait_for_owner(&mut reply).await {
                                return self.finish(reply, shared);
                            }
                        }
                    }
                }
            }
        }
        self.finish(reply, SharedOutcome::InProgress);
    }

    /// Checks the quota, then claims and executes or enqueues.
    async fn attempt(&mut self, replaces: Option<ExpectedRecord>, reply: &mut Option<Reply<A>>) -> AttemptResult<A> {
        match self.check_quota(replaces.as_ref()).await {
            QuotaCheck::Allowed => {}
            QuotaCheck::Exceeded => return AttemptResult::Reply(SharedOutcome::QuotaExceeded),
            QuotaCheck::StoreUnavailable => return AttemptResult::StoreUnavailable,
        }
        let claim = self.new_claim(replaces);
        fault::point("before_claim").await;
        if let ExecutionMode::Enqueue(request) = &self.call().mode {
            let request = request.clone();
            return self.enqueue(claim, request).await;
        }
        match self.call().transactions.clone() {
            Some(transactions) => self.transact(&*transactions, claim, reply).await,
            None => self.claim_and_execute(claim, reply).await,
        }
    }

    fn finish(self, mut reply: Option<Reply<A>>, shared: SharedOutcome) {
        if let SharedOutcome::Recorded { .. } = shared
            && reply.is_some()
        {
            self.node.replays.count(self.guard.id);
        }
        send_reply(&mut reply, Some(shared.clone().into()));
        self.guard.finish(shared);
    }

    /// Finishes a flight whose leader does not match the record.
    fn finish_mismatch(self, mut reply: Option<Reply<A>>, recipe_differs: bool) {
        send_reply(&mut reply, Some(CallOutcome::Mismatch));
        self.guard.finish(if recipe_differs { SharedOutcome::InProgress } else { SharedOutcome::Mismatch });
    }

    /// Promotes the next waiter to be the leader's caller.
    fn next_successor(&mut self) -> Option<Reply<A>> {
        self.arrived = Instant::now();
        self.wait_timer = None;
        self.guard.flight.next_successor()
    }

    /// Makes the claim durable, executes, and records the outcome.
    async fn claim_and_execute(&mut self, claim: Claim, reply: &mut Option<Reply<A>>) -> AttemptResult<A> {
        // A retried record retains its original fingerprint.
        let replaces = claim.replaces;
        let is_new = replaces.is_none_or(|expected| expected.expired);
        let (token, heartbeat_at, requested_at) = (claim.token, self.node.last_heartbeat(), self.node.clock.elapsed());
        let purpose = if self.is_dequeued {
            ClaimPurpose::Dequeue(RetrySchedule { delay: unreachable_backoff(), attempts: self.attempts })
        } else {
            ClaimPurpose::Execute
        };
        match self.request_claim(claim, purpose).await {
            ClaimOutcome::Unavailable => AttemptResult::StoreUnavailable,
            ClaimOutcome::Lost => AttemptResult::Reply(SharedOutcome::StoreUnavailable),
            ClaimOutcome::Unreadable => AttemptResult::Reply(SharedOutcome::Unreadable),
            ClaimOutcome::Exists(snapshot) => AttemptResult::Exists { snapshot, requested_at },
            ClaimOutcome::Granted { attempt } => {
                let node = Arc::clone(&self.node);
                let claim_guard = ClaimGuard::executing(&node.recorder, self.guard.id, token);
                self.on_granted(attempt, replaces);
                fault::point("after_claim").await;
                if is_new {
                    self.count_new_record();
                    self.guard.flight.set_fingerprint(&self.call().fingerprint);
                }
                self.guard.flight.set_phase(Phase::Running);
                let claim = self.confirmed_claim(token, heartbeat_at);
                AttemptResult::Executed(self.execute(attempt, claim, claim_guard, reply).await)
            }
        }
    }

    fn on_granted(&mut self, attempt: u32, replaces: Option<ExpectedRecord>) {
        self.guard.recoverable = self.policy.can_recover(attempt);
        self.previous_state = replaces.filter(|expected| !expected.expired).map(|expected| expected.state);
        if self.replaces_queued {
            // A queued record is not a takeover. Any earlier attempt failed and was requeued.
            self.previous_state = (attempt > 1).then_some(State::Failed);
        } else if replaces.as_ref().is_some_and(is_takeover) {
            self.node.takeovers.increment(1);
            tracing::warn!(parent: &self.span, operation = %self.guard.id, attempt, "taking over an operation with an unknown outcome and executing it again");
        }
    }

    pub(crate) fn call(&self) -> &Call<A> {
        self.call.as_ref().expect("the call is dropped only after its last execution")
    }

    /// Waits for an execution permit. Returns `None` on timeout or shutdown.
    async fn acquire_permit(&self) -> Option<ExecutionPermit> {
        let deadline = self.arrived + self.policy.timing.answer_timeout;
        timeout_at(deadline, self.node.inflight.acquire()).await.ok().flatten()
    }

    /// Decides from a plain read. Returns `None` if there is no record or the read fails.
    async fn decide_without_claim(&self) -> Option<Decision> {
        let requested_at = self.node.clock.elapsed();
        let read = timeout(self.node.settings.store_timeout, self.node.store.get(self.guard.id)).await;
        let snapshot = read.ok().and_then(Result::ok).flatten()?;
        Some(self.decide(&snapshot, requested_at, false))
    }

    fn new_claim(&self, replaces: Option<ExpectedRecord>) -> Claim {
        let call = self.call();
        let is_queued = matches!(call.mode, ExecutionMode::Enqueue(_));
        Claim {
            identity: call.identity.clone(),
            token: Token::from_bytes(random::bits()),
            owner: if is_queued { OwnerId::UNASSIGNED } else { self.node.owner },
            fingerprint: call.fingerprint.clone(),
            origin: call.origin.clone(),
            lifetimes: self.policy.timing.lifetimes(self.node.settings.lease),
            replaces,
        }
    }

    async fn request_claim(&self, claim: Claim, purpose: ClaimPurpose) -> ClaimOutcome {
        let span = spans::claim(&self.span, self.guard.id);
        let pending =
            acquire_claim(&self.node.store, &self.node.recorder, claim, purpose, self.node.settings.store_timeout);
        let outcome = pending.instrument(span.clone()).await;
        spans::on_claim(&span, &outcome);
        outcome
    }

    fn confirmed_claim(&self, token: Token, heartbeat_at: Duration) -> Arc<ConfirmedClaim> {
        Arc::new(ConfirmedClaim {
            store: self.node.store.clone(),
            clock: Arc::clone(&self.node.clock),
            token,
            owner: self.node.owner,
            heartbeat_at,
            lease: self.node.settings.lease,
        })
    }
}
