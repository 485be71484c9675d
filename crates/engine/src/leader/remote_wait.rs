//! Waits for an operation that another node is executing (protocol rule W1).

use std::time::Duration;

use oncekey_store::StoreError;
use tokio::time::{Instant, sleep, timeout};
use tracing::Instrument as _;

use super::{Decision, Leader, Reply};
use crate::execute::send_reply;
use crate::poller::PollResult;
use crate::single_flight::SharedOutcome;
use crate::{CallOutcome, Stopwatch, spans};

/// How long a poll may take before the leader checks on its waiters again.
const POLL_TIMEOUT: Duration = Duration::from_millis(500);

const POLL_RETRY_DELAY: Duration = Duration::from_millis(100);

impl<A: Send + 'static> Leader<A> {
    /// Waits for the other node's outcome. Returns `None` if this leader should claim the record
    /// for a caller that is still waiting.
    pub(super) async fn wait_for_owner(&mut self, reply: &mut Option<Reply<A>>) -> Option<SharedOutcome> {
        let span = spans::wait(&self.span, self.guard.id);
        let shared = self.poll_until_finished(reply).instrument(span.clone()).await;
        spans::on_remote_wait(&span, shared.as_ref());
        drop(span);
        if shared.is_some() {
            return shared;
        }
        if reply.as_ref().is_none_or(Reply::is_closed) {
            *reply = self.next_successor();
        }
        reply.is_none().then_some(SharedOutcome::InProgress)
    }

    /// Polls while any local caller is waiting. Returns `None` if the record can be claimed again.
    async fn poll_until_finished(&self, reply: &mut Option<Reply<A>>) -> Option<SharedOutcome> {
        let deadline = self.arrived + self.policy.timing.wait;
        let mut timer = self.wait_timer.as_ref().map(Stopwatch::start);
        loop {
            let requested_at = self.node.clock.elapsed();
            let result =
                timeout(POLL_TIMEOUT, self.node.poller.poll(self.guard.id)).await.unwrap_or(PollResult::Unavailable);
            match result {
                PollResult::Unavailable => sleep(POLL_RETRY_DELAY).await,
                PollResult::Missing => return None,
                PollResult::Found(snapshot) => match self.decide(&snapshot, requested_at, true) {
                    Decision::WaitForOwner => {}
                    _ => return self.read_final_outcome().await,
                },
            }
            // The leader's caller is a duplicate here, so the `wait` timeout applies.
            if reply.as_ref().is_some_and(|reply| reply.is_closed() || Instant::now() >= deadline) {
                send_reply(reply, Some(CallOutcome::InProgress));
                drop(timer.take());
            }
            if self.node.abort.is_cancelled() || reply.is_none() && !self.guard.flight.has_waiters() {
                return Some(SharedOutcome::InProgress);
            }
        }
    }

    async fn read_final_outcome(&self) -> Option<SharedOutcome> {
        let requested_at = self.node.clock.elapsed();
        let read = timeout(self.node.settings.store_timeout, self.node.store.get(self.guard.id)).await;
        match read {
            Ok(Ok(Some(snapshot))) => match self.decide(&snapshot, requested_at, true) {
                Decision::Reply(shared) => Some(shared),
                Decision::Mismatch { recipe_differs: false } => Some(SharedOutcome::Mismatch),
                Decision::Mismatch { recipe_differs: true } => Some(SharedOutcome::InProgress),
                Decision::Reclaim(_) | Decision::Probe { .. } | Decision::WaitForOwner => None,
            },
            Ok(Ok(None)) => None,
            Ok(Err(StoreError::Corrupt(_))) => Some(SharedOutcome::Unreadable),
            Ok(Err(_)) | Err(_) => Some(SharedOutcome::StoreUnavailable),
        }
    }
}
