//! The entry point for calls. A call is served from the replay cache if possible. Otherwise it
//! joins the record's *flight*, the group of concurrent calls in which one leads and the others
//! follow.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{Fingerprint, RecordId, State};
use tokio::time::{Instant, sleep_until, timeout, timeout_at};
use tracing::{Instrument as _, Span};

use crate::engine::call::{Call, CallOutcome, ExecutionMode, SharedOutcome};
use crate::engine::leader::Leader;
use crate::engine::node::Node;
use crate::engine::replay_cache::CachedRecord;
use crate::engine::single_flight::{Flight, LeaderGuard, Phase, Role, SingleFlight};
use crate::engine::spans;

/// How long a follower on a transactional route waits before it first looks for a commit. The delay
/// doubles up to [`MAX_COMMIT_CHECK_DELAY`].
const FIRST_COMMIT_CHECK_DELAY: Duration = Duration::from_millis(100);

const MAX_COMMIT_CHECK_DELAY: Duration = Duration::from_secs(2);

/// How long looking for a commit may delay an "in progress" reply.
const COMMIT_CHECK_TIMEOUT: Duration = Duration::from_millis(500);

/// Runs a node's calls.
pub(crate) struct Dispatcher<A> {
    pub(crate) node: Arc<Node>,
    pub(crate) flights: Arc<SingleFlight<A>>,
}

impl<A> Clone for Dispatcher<A> {
    fn clone(&self) -> Self {
        Self { node: Arc::clone(&self.node), flights: Arc::clone(&self.flights) }
    }
}

/// How a follower's wait ended.
enum FollowResult<A> {
    /// The call has its outcome.
    Finished(SharedOutcome),
    /// The flight has no outcome for this call, which must start again.
    Restart(Box<Call<A>>),
    /// The call is now the leader of the flight.
    Promoted(Box<Call<A>>, LeaderGuard<A>),
}

impl<A: Send + 'static> Dispatcher<A> {
    pub(crate) fn new(node: Arc<Node>) -> Self {
        Self { node, flights: SingleFlight::new() }
    }

    /// Runs a call. The call is boxed so that it does not enlarge each future that it passes through.
    pub(crate) async fn run(&self, mut call: Box<Call<A>>) -> CallOutcome<A> {
        let arrived = Instant::now();
        let deadline = arrived + call.policy.timing.duplicate_wait();
        let id = call.identity.id();
        loop {
            if let Some(outcome) = self.outcome_from_cache(id, &call) {
                return outcome;
            }
            match self.flights.join(id, &call.fingerprint) {
                Role::Leader(guard) => return self.lead(guard, call, arrived).await,
                // Boxed to keep the leader's future small.
                Role::Follower(flight) => match Box::pin(self.follow_traced(&flight, call, deadline)).await {
                    FollowResult::Finished(outcome) => return outcome.into(),
                    FollowResult::Restart(returned) => call = returned,
                    FollowResult::Promoted(call, guard) => return self.lead(guard.accept(), call, arrived).await,
                },
            }
        }
    }

    fn outcome_from_cache(&self, id: RecordId, call: &Call<A>) -> Option<CallOutcome<A>> {
        let cached = self.node.cache.get(id, self.node.clock.elapsed())?;
        if !call.matcher().matches(&cached.fingerprint) {
            return Some(SharedOutcome::KeyReused.into());
        }
        Some(self.replay(id, &cached).into())
    }

    /// See [`crate::engine::Engine::cached_replay`].
    pub(crate) fn cached_replay(&self, id: RecordId, fingerprint: &Fingerprint) -> Option<SharedOutcome> {
        let cached = self.node.cache.get(id, self.node.clock.elapsed())?;
        (cached.fingerprint == *fingerprint).then(|| self.replay(id, &cached))
    }

    fn replay(&self, id: RecordId, cached: &CachedRecord) -> SharedOutcome {
        self.node.replays.count(id);
        SharedOutcome::Replayed { response: Arc::clone(&cached.response), waited: false, retryable: false }
    }

    /// Returns the response that an application has committed in SQL (protocol rule X3). The leader
    /// finds it only when the attempt ends, which takes until `upstream_timeout` if the application hangs.
    async fn find_committed_response(&self, id: RecordId, fingerprint: &Fingerprint) -> Option<SharedOutcome> {
        // Boxed to keep the future small for other routes.
        let read = Box::pin(timeout(COMMIT_CHECK_TIMEOUT, self.node.read(id)));
        let Ok(Ok(Some(found))) = read.await else { return None };
        let is_replayable = found.record.state == State::Completed
            && found.record.fingerprint == *fingerprint
            && found.record.times.expires.is_some_and(|expires| expires > found.now);
        let response = found.response.filter(|_| is_replayable)?;
        self.node.replays.count(id);
        Some(SharedOutcome::Replayed { response, waited: true, retryable: false })
    }

    async fn lead(&self, guard: LeaderGuard<A>, call: Box<Call<A>>, arrived: Instant) -> CallOutcome<A> {
        let deadline = Instant::now() + call.policy.timing.response_timeout;
        let flight = Arc::clone(&guard.flight);
        let recoverable = call.policy.can_recover(0);
        let commit_check = call.policy.transactional.then(|| (guard.id, call.fingerprint.clone()));
        let (leader, mut receiver) = Leader::new(Arc::clone(&self.node), guard, call, arrived, Span::current());
        // Boxed early because spawning would copy this large future several times.
        let leader = Box::pin(leader.run(None));
        self.node.executions.spawn(leader);
        let outcome = match timeout_at(deadline, &mut receiver).await {
            Ok(outcome) => outcome,
            // No permit became available, so nothing was claimed.
            Err(_) if flight.is_awaiting_permit() => return SharedOutcome::Overloaded.into(),
            // A fail-open response cannot be replayed later, so keep waiting, up to `upstream_timeout`.
            Err(_) if flight.is_failing_open() => receiver.await,
            Err(_) => {
                let Some((id, fingerprint)) = commit_check else { return SharedOutcome::InProgress.into() };
                let committed = self.find_committed_response(id, &fingerprint).await;
                return committed.unwrap_or(SharedOutcome::InProgress).into();
            }
        };
        // A closed channel means that the leader panicked. Its guard marks the record unknown.
        outcome.unwrap_or(SharedOutcome::Unknown { recoverable }.into())
    }

    async fn follow_traced(&self, flight: &Flight<A>, call: Box<Call<A>>, deadline: Instant) -> FollowResult<A> {
        let span = spans::wait(&Span::current(), call.identity.id());
        let result = self.follow(flight, call, deadline).instrument(span.clone()).await;
        match &result {
            FollowResult::Finished(outcome) => spans::on_wait(&span, Some(outcome)),
            FollowResult::Restart(_) => spans::on_wait(&span, None),
            FollowResult::Promoted(..) => spans::set_outcome(&span, "promoted"),
        }
        result
    }

    async fn follow(&self, flight: &Flight<A>, call: Box<Call<A>>, deadline: Instant) -> FollowResult<A> {
        let initial_fingerprint = flight.fingerprint();
        if !call.matcher().matches(&initial_fingerprint) || matches!(call.mode, ExecutionMode::Enqueue(_)) {
            return follow_until_claimed(flight, call, deadline).await;
        }
        let id = call.identity.id();
        let per_key = Some((id, call.policy.max_waiters_per_key));
        let Some(slot) = self.node.waiters.try_acquire(call.identity.scope().into(), per_key) else {
            return FollowResult::Finished(SharedOutcome::InProgress);
        };
        let mut slot = pin!(slot.hold());
        let mut waiter = flight.add_waiter();
        let _timer = call.wait_timer.start();
        let mut phase = flight.watch();
        let is_transactional = call.policy.transactional;
        let mut check_delay = FIRST_COMMIT_CHECK_DELAY;
        loop {
            let current = phase.borrow_and_update().clone();
            match current {
                Phase::Finished(shared) if flight.fingerprint().recipe() == initial_fingerprint.recipe() => {
                    if matches!(shared, SharedOutcome::Replayed { .. }) {
                        self.node.replays.count(id);
                    }
                    return FollowResult::Finished(shared);
                }
                // Either there is no outcome, or the record uses other fingerprint settings than
                // this call was compared with. Start again and compare with the record itself.
                Phase::Finished(_) | Phase::EndedWithoutOutcome => return FollowResult::Restart(call),
                _ => {}
            }
            let wake_at = if is_transactional { deadline.min(Instant::now() + check_delay) } else { deadline };
            tokio::select! {
                biased;
                promotion = &mut waiter.promotion => return match promotion {
                    Ok(guard) => FollowResult::Promoted(call, guard),
                    Err(_) => FollowResult::Restart(call),
                },
                // The channel closes only after the flight has finished, which the check above handles.
                _ = phase.changed() => continue,
                never = &mut slot => match never {},
                () = sleep_until(wake_at) => {}
            }
            if is_transactional && let Some(outcome) = self.find_committed_response(id, &initial_fingerprint).await {
                return FollowResult::Finished(outcome);
            }
            if Instant::now() >= deadline {
                return FollowResult::Finished(SharedOutcome::InProgress);
            }
            check_delay = MAX_COMMIT_CHECK_DELAY.min(check_delay * 2);
        }
    }
}

/// Waits on behalf of a call that cannot simply share the leader's outcome.
///
/// A call that differs from the leader is not rejected until the record's fingerprint is known. The
/// record may have been fingerprinted with older settings (its *recipe*), under which the call matches.
/// A call that wants to enqueue returns `Accepted` as soon as the operation is running.
async fn follow_until_claimed<A>(flight: &Flight<A>, call: Box<Call<A>>, deadline: Instant) -> FollowResult<A> {
    let mut phase = flight.watch();
    let _timer = call.wait_timer.start();
    loop {
        // Cloned so that the lock is not held while fingerprinting.
        let current = phase.borrow_and_update().clone();
        match current {
            Phase::Running | Phase::FailOpen if !call.matcher().matches(&flight.fingerprint()) => {
                return FollowResult::Finished(SharedOutcome::KeyReused);
            }
            Phase::Running if matches!(call.mode, ExecutionMode::Enqueue(_)) => {
                return FollowResult::Finished(SharedOutcome::Accepted { newly_queued: false });
            }
            Phase::AwaitingPermit | Phase::Claiming | Phase::Running | Phase::FailOpen => {}
            Phase::Finished(_) | Phase::EndedWithoutOutcome => return FollowResult::Restart(call),
        }
        if timeout_at(deadline, phase.changed()).await.is_err() {
            return FollowResult::Finished(SharedOutcome::InProgress);
        }
    }
}
