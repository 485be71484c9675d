//! The leader, which claims and executes an operation on behalf of its *flight*: all concurrent
//! calls for that record on this node.
//!
//! Each round takes a permit and asks the store for a claim. A granted claim is executed and
//! recorded. If a record exists instead, [`decide`] chooses between replying, waiting and claiming
//! again.
//!
//! The leader executes the request of one call, its *caller*, and shares the outcome with the others,
//! the *waiters*. If the outcome applies only to the caller, as a 401 does, the leader *hands over*:
//! the oldest waiter becomes the leader and executes its own request.
//!
//! The leader's future is allocated for every request, and is as large as the largest future that it
//! awaits. To keep it small, the leader boxes the steps that an ordinary first execution does not need.

mod context;
mod execute;
mod fail_open;
mod lock;
mod sql_completion;

use std::ops::ControlFlow::{self, Break, Continue};
use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{Cause, OwnerId, State, Token};
use oncekey_store::{
    Claim, ClaimResult, ExpectedRecord, QueuedRequest, RecordSnapshot, RetrySchedule, StoreError, fault,
};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tracing::{Instrument as _, Span};

use self::context::{Caller, Context, Next, Replies};
use self::execute::Granted;
use crate::engine::attempt::{Attempt, ConfirmedClaim};
use crate::engine::call::{Call, CallOutcome, ExecutionMode, Handler, SharedOutcome};
use crate::engine::claim::{ClaimError, ClaimGuard, ClaimPurpose, ClaimReply, acquire_claim};
use crate::engine::decide::{Decision, DecisionContext, decide, is_takeover};
use crate::engine::limiter::{FairPermit, OVERLOAD_TIMEOUT};
use crate::engine::node::Node;
use crate::engine::poller::PollResult;
use crate::engine::replay_cache::RecordLifetime;
use crate::engine::single_flight::{LeaderGuard, Phase};
use crate::engine::{backoff, random, spans};

/// The number of claims after which a leader reports "in progress". Each lost claim means that
/// another node made progress on the record.
const MAX_CLAIMS: u32 = 100;

/// How long a poll of another node's record may take before the leader checks on its waiters.
const POLL_TIMEOUT: Duration = Duration::from_millis(500);

const POLL_RETRY_DELAY: Duration = Duration::from_millis(100);

pub(crate) struct Leader<A> {
    cx: Context<A>,
    /// Dropped after the last execution to free the body, because recording can take a long time.
    call: Option<Box<Call<A>>>,
}

/// A record reserved by a worker. The leader starts from it as if a claim had returned it.
pub(crate) struct Reservation {
    pub(crate) snapshot: Box<RecordSnapshot>,
    /// This node's elapsed time from before the record was read.
    pub(crate) requested_at: Duration,
}

/// Whether the leader read a record before or after waiting for another node's execution.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ReadTime {
    BeforeWait,
    AfterWait,
}

/// State carried over from earlier claim attempts.
#[derive(Default)]
struct RetryState {
    claims: u32,
    /// The record that the next claim replaces.
    replaces: Option<ExpectedRecord>,
    /// Why an earlier attempt of that record may have taken effect.
    cause: Option<Cause>,
    /// Whether the last record found was queued.
    was_queued: bool,
    /// See [`oncekey_core::Record::is_safe_to_retry`].
    was_safe_to_retry: bool,
    /// The attempt count of the last record found.
    attempts: u32,
    /// See [`Decision::may_have_run`]. Once set, it is never cleared.
    may_have_run: bool,
    /// The token of the record that a worker reserved. The worker may claim no other record.
    reserved: Option<Token>,
}

impl RetryState {
    /// Returns whether the next claim starts a new operation instead of retrying one.
    fn creates_record(&self) -> bool {
        self.replaces.is_none_or(|expected| expected.expired)
    }
}

impl<A: Send + 'static> Leader<A> {
    /// Returns the leader and the receiver for the outcome of `call`.
    pub(crate) fn new(
        node: Arc<Node>,
        guard: LeaderGuard<A>,
        call: Box<Call<A>>,
        arrived: Instant,
        span: Span,
    ) -> (Self, oneshot::Receiver<CallOutcome<A>>) {
        let (reply, receiver) = oneshot::channel();
        let caller = Caller { reply: Some(reply), arrived, wait_timer: Arc::clone(&call.wait_timer) };
        let cx = Context { node, guard, policy: Arc::clone(&call.policy), caller, span };
        (Self { cx, call: Some(call) }, receiver)
    }

    /// Drives the flight until it ends or is handed over, and returns the shareable form of the outcome.
    /// Must run in a task that callers cannot cancel.
    pub(crate) async fn run(mut self, mut reservation: Option<Reservation>) -> SharedOutcome {
        let reserved = reservation.as_ref().map(|reservation| reservation.snapshot.record.token);
        let mut retry = RetryState { reserved, ..RetryState::default() };
        if self.cx.node.store.locks().is_some()
            && let Break(replies) = Box::pin(self.wait_if_locked(&mut retry)).await
        {
            return self.finish(replies);
        }
        while retry.claims < MAX_CLAIMS {
            retry.claims += 1;
            if let Break(replies) = self.round(&mut retry, reservation.take()).await {
                return self.finish(replies);
            }
        }
        self.finish(SharedOutcome::InProgress.into())
    }

    async fn round(&mut self, retry: &mut RetryState, reservation: Option<Reservation>) -> ControlFlow<Replies<A>> {
        let mut permit = self.cx.node.inflight.empty_permit(self.call().identity.scope().into());
        if !permit.try_grow(1, 1) {
            Box::pin(self.wait_for_permit(&mut permit, retry)).await?;
        }
        if self.cx.guard.flight.is_awaiting_permit() {
            self.cx.guard.flight.set_phase(Phase::Claiming);
        }
        let next = match reservation {
            Some(Reservation { snapshot, requested_at }) => Next::Decide { snapshot, requested_at },
            None => self.claim(retry).await,
        };
        match next {
            Next::Finish(replies) => Break(replies),
            Next::Decide { snapshot, requested_at } => {
                Box::pin(self.on_existing(&snapshot, requested_at, retry, permit)).await
            }
            Next::TryFailOpen if retry.may_have_run => Break(SharedOutcome::StoreUnavailable.into()),
            Next::TryFailOpen => Break(Box::pin(fail_open::run_if_allowed(&self.cx, self.call())).await),
        }
    }

    fn finish(mut self, Replies { caller, waiters, hand_over }: Replies<A>) -> SharedOutcome {
        if caller.is_none() && self.cx.caller.needs_reply() && matches!(waiters, SharedOutcome::Replayed { .. }) {
            self.cx.node.replays.count(self.cx.id());
        }
        // End the flight before replying. After a released key, the client may send a different
        // request at once, which would be a mismatch if it joined this flight.
        if hand_over {
            self.cx.guard.hand_over();
        } else {
            self.cx.guard.finish(waiters.clone());
        }
        self.cx.caller.send(caller.unwrap_or_else(|| waiters.clone().into()));
        waiters
    }

    fn call(&self) -> &Call<A> {
        self.call.as_ref().expect("the call is dropped only after its last execution")
    }

    /// Waits without claiming if a lock shows that another node is executing the same request.
    async fn wait_if_locked(&mut self, retry: &mut RetryState) -> ControlFlow<Replies<A>> {
        let call = self.call();
        if !matches!(call.mode, ExecutionMode::Immediate)
            || !lock::is_held_for(&self.cx.node.store, self.cx.id(), &call.fingerprint).await
        {
            return Continue(());
        }
        retry.may_have_run = true;
        // Not `Running`: followers answer from that phase, and the lock may be stale.
        self.cx.guard.flight.set_phase(Phase::Claiming);
        self.wait_for_owner().await
    }

    /// Waits for an execution permit. It reads the record first, because replays and mismatches must
    /// not wait for one.
    async fn wait_for_permit(&self, permit: &mut FairPermit, retry: &mut RetryState) -> ControlFlow<Replies<A>> {
        let node = &self.cx.node;
        let mut deadline = self.cx.caller.arrived + self.cx.policy.timing.response_timeout;
        // Only clients get the short overload timeout. If a worker gave up, its operation would stay
        // reserved, and no other worker could start it until the reservation expired.
        if !matches!(self.call().mode, ExecutionMode::Dequeued) {
            deadline = deadline.min(Instant::now() + OVERLOAD_TIMEOUT);
        }
        let requested_at = node.clock.elapsed();
        if let Ok(Ok(Some(snapshot))) = timeout_at(deadline, node.read(self.cx.id())).await {
            match self.decide_and_cache(&snapshot, requested_at, ReadTime::BeforeWait) {
                Decision::Reply(outcome) => return Break(outcome.into()),
                Decision::Mismatch { recipe_differs } => return Break(Self::mismatch(recipe_differs)),
                decision => retry.may_have_run |= decision.may_have_run(),
            }
        }
        match timeout_at(deadline, permit.grow(1)).await {
            Ok(true) => Continue(()),
            Ok(false) | Err(_) => Break(SharedOutcome::Overloaded.into()),
        }
    }

    /// Requests a claim. If it is granted, enqueues or executes the operation.
    async fn claim(&mut self, retry: &mut RetryState) -> Next<A> {
        let call = self.call();
        fault::point("before_claim").await;
        let ExecutionMode::Enqueue(request) = &call.mode else { return self.execute(retry).await };
        // If this node's lease has expired, `oncekey copy` may have moved the records to another store,
        // and a write to the old store would be lost. An execution checks the lease in `Attempt::begin`.
        if !self.cx.node.confirm_store_in_service().await {
            return Next::TryFailOpen;
        }
        Box::pin(self.enqueue(request.clone(), retry)).await
    }

    /// Stores the record and its request for a worker (protocol rule L2).
    async fn enqueue(&self, request: QueuedRequest, retry: &RetryState) -> Next<A> {
        let accepted = SharedOutcome::Accepted { newly_queued: true };
        let node = &self.cx.node;
        let Some(space) = node.backlog.reserve(&node.store, self.call().identity.scope(), request.0.len() as u64).await
        else {
            return self.on_full_queue(retry).await;
        };
        let claim = Box::new(Claim { owner: OwnerId::UNASSIGNED, ..self.new_claim(retry) });
        let requested_at = self.cx.node.clock.elapsed();
        match self.request_claim(claim, ClaimPurpose::Enqueue(request)).await.map(|reply| reply.result) {
            Ok(ClaimResult::Granted { .. }) => space.keep(),
            Ok(ClaimResult::Exists(snapshot)) => return Next::Decide { snapshot, requested_at },
            Err(error) => return error.into(),
        }
        self.publish_fingerprint(retry);
        self.cx.node.enqueued.notify_one();
        Next::reply(accepted)
    }

    /// Rejects a request that needs queue space. A duplicate needs none and is served from its record.
    async fn on_full_queue(&self, retry: &RetryState) -> Next<A> {
        let requested_at = self.cx.node.clock.elapsed();
        match self.cx.node.read(self.cx.id()).await {
            Ok(Some(found)) if retry.replaces.is_none() => Next::Decide { snapshot: Box::new(found), requested_at },
            Ok(_) => Next::reply(SharedOutcome::Overloaded),
            Err(StoreError::Corrupt(_)) => Next::reply(SharedOutcome::Unreadable),
            Err(_) => Next::reply(SharedOutcome::StoreUnavailable),
        }
    }

    /// Makes the claim durable, runs the handler and records the outcome.
    async fn execute(&mut self, retry: &RetryState) -> Next<A> {
        let is_dequeued = matches!(self.call().mode, ExecutionMode::Dequeued);
        let purpose = if is_dequeued {
            ClaimPurpose::Dequeue(RetrySchedule { delay: backoff::after_unreachable(), attempts: retry.attempts })
        } else {
            ClaimPurpose::Execute
        };
        let claim = Box::new(Claim { transactional: self.cx.policy.transactional, ..self.new_claim(retry) });
        let (token, claim_lifetime) = (claim.token, claim.lifetimes.run);
        let abandon_action = purpose.abandon_action(&claim);
        let heartbeat_at = self.cx.node.last_heartbeat();
        let requested_at = self.cx.node.clock.elapsed();
        let (number, was_resent) = match self.request_claim(claim, purpose).await {
            Ok(ClaimReply { result: ClaimResult::Granted { attempt, .. }, was_resent }) => (attempt, was_resent),
            Ok(ClaimReply { result: ClaimResult::Exists(snapshot), .. }) => {
                return Next::Decide { snapshot, requested_at };
            }
            Err(error) => return error.into(),
        };

        let node = Arc::clone(&self.cx.node);
        let mut claim_guard = ClaimGuard::executing(&node.recorder, self.cx.id(), token);
        self.cx.guard.recoverable = self.cx.policy.can_recover(number);
        if self.cx.policy.transactional {
            // If the leader is dropped, the guard normally marks the record unknown. On this route,
            // ending the claim stops the application's transaction from committing. The attempt then
            // has no effect, so the guard can end it as if it had never started.
            claim_guard.set_action(abandon_action);
            self.cx.guard.recoverable = true;
        }
        let confirmed = ConfirmedClaim {
            store: node.store.clone(),
            clock: Arc::clone(&node.clock),
            token,
            owner: node.owner,
            heartbeat_at,
            lease: node.settings.lease,
        };
        let attempt = self.start_attempt(number, Arc::new(confirmed), retry).await;
        let handler = Arc::clone(&self.call().handler);
        let granted = Granted { token, number, cause: retry.cause, is_dequeued, was_resent };
        let next = match node.store.locks() {
            None => self.run_attempt(granted, handler, attempt).await,
            Some(locks) => {
                let value = lock::new_value(&node.store, &self.cx.guard.flight.fingerprint());
                let is_claim_valid =
                    || node.has_lease() && node.clock.elapsed().saturating_sub(requested_at) < claim_lifetime;
                let id = self.cx.id();
                Box::pin(lock::hold(locks, id, &value, is_claim_valid, self.run_attempt(granted, handler, attempt)))
                    .await
            }
        };
        claim_guard.disarm();
        fault::point("before_reply").await;
        next
    }

    async fn run_attempt(&mut self, granted: Granted, handler: Handler<A>, attempt: Attempt) -> Next<A> {
        if self.cx.policy.transactional {
            Box::pin(self.run_and_find_commit(granted, handler, attempt)).await
        } else {
            self.run_and_record(granted, handler, attempt).await
        }
    }

    async fn run_and_record(&mut self, granted: Granted, handler: Handler<A>, attempt: Attempt) -> Next<A> {
        let completion = execute::run(&mut self.cx, granted, handler, attempt).await;
        self.call = None;
        // `reschedule` returns `Some(false)` if the claim was fenced, and `None` if the store did not
        // confirm the write. Treat `None` as requeued: if the write was applied, recording a failure
        // would cancel the queued operation.
        if granted.is_dequeued
            && let Some(schedule) = completion.retry_schedule(granted.number, &self.cx.policy)
            && self.cx.node.recorder.reschedule(self.cx.id(), granted.token, schedule).await != Some(false)
        {
            tracing::info!(operation = %self.cx.id(), attempts = schedule.attempts, "queued operation rescheduled");
            Next::Finish(completion.into_requeued())
        } else {
            execute::record(&mut self.cx, granted, completion).await
        }
    }

    async fn run_and_find_commit(&mut self, granted: Granted, handler: Handler<A>, attempt: Attempt) -> Next<A> {
        let uncommitted = sql_completion::run(&self.cx, granted, handler, attempt).await;
        self.call = None;
        Next::Finish(sql_completion::finish(&mut self.cx, granted, uncommitted).await)
    }

    fn new_claim(&self, retry: &RetryState) -> Claim {
        let call = self.call();
        Claim {
            identity: call.identity.clone(),
            token: random::token(),
            owner: self.cx.node.owner,
            fingerprint: call.fingerprint.clone(),
            origin: call.origin.clone(),
            lifetimes: call.policy.timing.lifetimes(self.cx.node.settings.lease),
            replaces: retry.replaces,
            cause: retry.cause,
            must_exist: retry.reserved.is_some(),
            request: None,
            transactional: false,
        }
    }

    async fn request_claim(&self, claim: Box<Claim>, purpose: ClaimPurpose) -> Result<ClaimReply, ClaimError> {
        let node = &self.cx.node;
        let span = spans::claim(&self.cx.span, self.cx.id());
        let pending = acquire_claim(&node.store, &node.recorder, claim, purpose, node.settings.store_timeout);
        let result = pending.instrument(span.clone()).await;
        spans::on_claim(&span, result.as_ref().map(|reply| &reply.result));
        result
    }

    /// Tells the waiters that a claim was granted, and describes the attempt for the handler.
    async fn start_attempt(&self, number: u32, claim: Arc<ConfirmedClaim>, retry: &RetryState) -> Attempt {
        let id = self.cx.id();
        let mut previous_state = retry.replaces.filter(|expected| !expected.expired).map(|expected| expected.state);
        if retry.was_queued || retry.was_safe_to_retry {
            // The replaced record may say `processing`, but no attempt can still take effect: the
            // operation was waiting in the queue, or this claim has stopped the previous transaction
            // from committing. So report how the previous attempt ended, and do not warn about an
            // unknown outcome.
            previous_state = if number <= 1 {
                None
            } else if retry.cause.is_some() {
                Some(State::Unknown)
            } else {
                Some(State::Failed)
            };
        } else if retry.replaces.as_ref().is_some_and(is_takeover) {
            self.cx.node.takeovers.increment(1);
            tracing::warn!(
                parent: &self.cx.span, operation = %id, attempt = number,
                "taking over an operation with an unknown outcome and executing it again"
            );
        }
        fault::point("after_claim").await;
        self.publish_fingerprint(retry);
        self.cx.guard.flight.set_phase(Phase::Running);
        Attempt { id, number, previous_state, policy: Arc::clone(&self.cx.policy), claim }
    }

    /// Sets the flight's fingerprint if the claim created a record. A retried record keeps its original one.
    fn publish_fingerprint(&self, retry: &RetryState) {
        if retry.creates_record() {
            self.cx.guard.flight.set_fingerprint(&self.call().fingerprint);
        }
    }

    /// Acts on the record that prevented a claim.
    async fn on_existing(
        &mut self,
        snapshot: &RecordSnapshot,
        requested_at: Duration,
        retry: &mut RetryState,
        permit: FairPermit,
    ) -> ControlFlow<Replies<A>> {
        // A different token means that the record changed after the worker reserved it. It may have
        // been purged and its key reused. Claiming it would then execute the purged request, which the
        // worker still has in memory.
        if retry.reserved.is_some_and(|token| token != snapshot.record.token) {
            return Break(SharedOutcome::InProgress.into());
        }
        let decision = self.decide_and_cache(snapshot, requested_at, ReadTime::BeforeWait);
        retry.may_have_run |= decision.may_have_run();
        retry.was_queued = snapshot.record.is_queued();
        retry.was_safe_to_retry = snapshot.record.is_safe_to_retry();
        retry.attempts = snapshot.record.attempts;
        // If an earlier attempt may have taken effect, the next claim must carry that fact. Otherwise a
        // failed retry would turn an `unknown` record into a `failed` one. This does not apply if the
        // record has expired.
        let is_retry = matches!(decision, Decision::Reclaim(ExpectedRecord { expired: false, .. }));
        retry.cause = if is_retry { snapshot.record.uncertainty() } else { None };
        retry.replaces = match decision {
            Decision::Reply(outcome) => return Break(outcome.into()),
            Decision::Mismatch { recipe_differs } => return Break(Self::mismatch(recipe_differs)),
            // The store refused to replace an unchanged record, so the application's open
            // transaction must have locked its row.
            Decision::Reclaim(expected) if snapshot.record.transactional && retry.replaces == Some(expected) => {
                drop(permit);
                // This round does not count towards `MAX_CLAIMS`. The wait ends when the caller times out.
                retry.claims -= 1;
                self.wait_for_application().await?;
                Some(expected)
            }
            Decision::Reclaim(expected) => Some(expected),
            Decision::WaitForOwner => {
                drop(permit); // Nothing executes on this node.
                self.cx.guard.flight.set_phase(Phase::Running);
                self.wait_for_owner().await?;
                None
            }
        };
        Continue(())
    }

    /// Calls [`decide`] and updates the flight and the replay cache from the record.
    /// `requested_at` is this node's elapsed time from before the record was read.
    fn decide_and_cache(&self, snapshot: &RecordSnapshot, requested_at: Duration, read_time: ReadTime) -> Decision {
        let Context { node, guard, policy, .. } = &self.cx;
        let call = self.call();
        let record = &snapshot.record;
        let trust_clock = node.store_time.observe(snapshot.now, requested_at);
        let waited = read_time == ReadTime::AfterWait;
        let facts = DecisionContext { request: call.matcher(), mode: &call.mode, trust_clock, waited };
        let decision = decide(snapshot, &facts, policy);
        match &decision {
            Decision::Reply(SharedOutcome::Unreadable) if snapshot.is_encrypted() => {
                tracing::error!(operation = %guard.id, "cannot read record: its encryption key is missing or it is corrupt");
            }
            // The record is not known to match this call. If the flight adopted its fingerprint,
            // calls that match the record would join and receive an outcome that is not theirs.
            Decision::Mismatch { .. }
            | Decision::Reclaim(ExpectedRecord { expired: true, .. })
            | Decision::Reply(SharedOutcome::InProgress) => {}
            _ => guard.flight.set_fingerprint(&record.fingerprint),
        }
        if let Decision::Reply(SharedOutcome::Replayed { response, retryable: false, .. }) = &decision
            && let Some(expires) = record.times.expires
        {
            let lifetime = RecordLifetime { remaining: expires.since(snapshot.now), read_at: requested_at };
            node.cache.put(guard.id, record.fingerprint.clone(), Arc::clone(response), lifetime);
        }
        decision
    }

    /// Rejects the caller as a mismatch. `recipe_differs` means that the record was fingerprinted with
    /// other settings than the route now uses. A waiter that equals the caller under the new settings
    /// may still match the record under the old ones, so the leader hands over instead of rejecting it
    /// too.
    fn mismatch(recipe_differs: bool) -> Replies<A> {
        Replies { hand_over: recipe_differs, ..SharedOutcome::KeyReused.into() }
    }

    /// Pauses before another attempt to replace a record that an application has locked. Workers do
    /// not wait, because they reserve the operation again later.
    async fn wait_for_application(&mut self) -> ControlFlow<Replies<A>> {
        if matches!(self.call().mode, ExecutionMode::Dequeued)
            || self.cx.node.abort.is_cancelled()
            || self.cx.expire_caller()
        {
            return Break(Replies::hand_over(SharedOutcome::InProgress));
        }
        self.cx.guard.flight.set_phase(Phase::Running);
        let _timer = self.cx.caller.wait_timer.start();
        sleep(POLL_RETRY_DELAY).await;
        Continue(())
    }

    /// Waits for another node's execution (protocol rule W1). Continues if the record can be
    /// claimed again and the caller is still waiting.
    async fn wait_for_owner(&mut self) -> ControlFlow<Replies<A>> {
        let span = spans::wait(&self.cx.span, self.cx.id());
        let outcome = self.poll_until_finished().instrument(span.clone()).await;
        spans::on_wait(&span, outcome.as_ref());
        match outcome {
            Some(outcome) => Break(outcome.into()),
            None if self.cx.caller.is_listening() => Continue(()),
            None => Break(Replies::hand_over(SharedOutcome::InProgress)),
        }
    }

    /// Polls while any local call is waiting. Returns `None` if the record can be claimed again.
    async fn poll_until_finished(&mut self) -> Option<SharedOutcome> {
        let mut timer = Some(self.cx.caller.wait_timer.start());
        let mut next_read = Instant::now() + lock::READ_INTERVAL;
        loop {
            let deadline = self.cx.caller.needs_reply().then(|| self.cx.wait_deadline());
            let is_locked = lock::wait_for_unlock(&self.cx.node.store, self.cx.id(), deadline).await;
            // The lock may be stale, so the record is also read at intervals and when the caller's wait ends.
            let is_due = Instant::now() >= deadline.map_or(next_read, |deadline| deadline.min(next_read));
            // An application can commit its response long before its attempt ends and frees the lock.
            if !is_locked || is_due || self.cx.policy.transactional {
                next_read = Instant::now() + lock::READ_INTERVAL;
                let requested_at = self.cx.node.clock.elapsed();
                match timeout(POLL_TIMEOUT, self.cx.node.poller.poll(self.cx.id())).await {
                    Ok(PollResult::Unavailable) | Err(_) => sleep(POLL_RETRY_DELAY).await,
                    Ok(PollResult::Missing) => return None,
                    Ok(PollResult::Found(snapshot)) => {
                        match self.decide_and_cache(&snapshot, requested_at, ReadTime::AfterWait) {
                            Decision::WaitForOwner => self.cx.guard.flight.set_phase(Phase::Running),
                            _ => return self.read_final_outcome().await,
                        }
                    }
                }
                if self.cx.expire_caller() {
                    drop(timer.take());
                }
            }
            let is_awaited = self.cx.caller.needs_reply() || self.cx.guard.flight.has_waiters();
            if !is_awaited || self.cx.node.abort.is_cancelled() {
                return Some(SharedOutcome::InProgress);
            }
        }
    }

    /// Reads the record again, because polls do not load the response.
    async fn read_final_outcome(&self) -> Option<SharedOutcome> {
        let requested_at = self.cx.node.clock.elapsed();
        match self.cx.node.read(self.cx.id()).await {
            Ok(snapshot) => match self.decide_and_cache(&snapshot?, requested_at, ReadTime::AfterWait) {
                Decision::Reply(outcome) => Some(outcome),
                Decision::Mismatch { recipe_differs: false } => Some(SharedOutcome::KeyReused),
                Decision::Mismatch { recipe_differs: true } | Decision::Reclaim(_) | Decision::WaitForOwner => None,
            },
            Err(StoreError::Corrupt(_)) => Some(SharedOutcome::Unreadable),
            Err(_) => Some(SharedOutcome::StoreUnavailable),
        }
    }
}
