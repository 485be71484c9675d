//! Enqueues operations and requeues retryable attempts (protocol rules L2, L6).

use std::time::Duration;

use http::header::RETRY_AFTER;
use oncekey_core::{RecordedResponse, Token};
use oncekey_store::{Claim, QueuedRequest, RetrySchedule};

use super::{AttemptResult, Leader};
use crate::claim::{ClaimOutcome, ClaimPurpose};
use crate::completion::Completion;
use crate::fault;
use crate::single_flight::SharedOutcome;
use crate::worker::{backoff_after, unreachable_backoff};

const MAX_RETRY_AFTER: Duration = Duration::from_hours(1);

impl<A: Send + 'static> Leader<A> {
    pub(super) async fn enqueue(&mut self, claim: Claim, request: QueuedRequest) -> AttemptResult<A> {
        if fault::broken("accept_unkept") {
            return AttemptResult::Reply(SharedOutcome::Accepted { newly_queued: true });
        }
        let (is_new, requested_at) =
            (claim.replaces.is_none_or(|expected| expected.expired), self.node.clock.elapsed());
        match self.request_claim(claim, ClaimPurpose::Enqueue(request)).await {
            ClaimOutcome::Granted { .. } => {
                if is_new {
                    self.count_new_record();
                    self.guard.flight.set_fingerprint(&self.call().fingerprint);
                }
                self.node.enqueued.notify_one();
                AttemptResult::Reply(SharedOutcome::Accepted { newly_queued: true })
            }
            ClaimOutcome::Exists(snapshot) => AttemptResult::Exists { snapshot, requested_at },
            ClaimOutcome::Unavailable | ClaimOutcome::Lost => AttemptResult::Reply(SharedOutcome::StoreUnavailable),
            ClaimOutcome::Unreadable => AttemptResult::Reply(SharedOutcome::Unreadable),
        }
    }

    /// Returns when to retry a queued operation after attempt `number`, or `None` if it is finished
    /// or was not queued. Attempts that never reached the upstream are not counted.
    pub(crate) fn retry_schedule(&self, completion: &Completion<A>, number: u32) -> Option<RetrySchedule> {
        match &completion.shared {
            _ if !self.is_dequeued => None,
            SharedOutcome::NotExecuted => Some(RetrySchedule { delay: unreachable_backoff(), attempts: number - 1 }),
            SharedOutcome::Recorded { response, retryable: true, .. } if number < self.policy.max_attempts => {
                Some(RetrySchedule { delay: retry_delay(number, response), attempts: number })
            }
            _ => None,
        }
    }

    /// Returns `false` if the claim expired in the meantime. The caller must then record the outcome instead.
    pub(crate) async fn requeue(&self, token: Token, schedule: RetrySchedule) -> bool {
        let requeued = self.node.recorder.reschedule(self.guard.id, token, schedule).await;
        if requeued {
            tracing::info!(operation = %self.guard.id, attempts = schedule.attempts, "queued operation rescheduled");
        }
        requeued
    }
}

/// Returns the backoff, extended to `Retry-After` if that is given in seconds.
fn retry_delay(attempt: u32, response: &RecordedResponse) -> Duration {
    let retry_after = response.headers.get(RETRY_AFTER).and_then(|value| value.to_str().ok()?.trim().parse().ok());
    backoff_after(attempt).max(Duration::from_secs(retry_after.unwrap_or_default())).min(MAX_RETRY_AFTER)
}

#[cfg(test)]
mod tests {
    use http::{HeaderMap, HeaderValue, StatusCode};
    use oncekey_core::policy::RecordingPolicy;
    use oncekey_core::response::RecordedBody;

    use super::*;

    #[test]
    fn retry_delay_honors_retry_after() {
        let hour = 3600..=3600;
        for (retry_after, seconds) in
            [("30", 30..=30), ("0", 0..=1), ("Wed, 21 Oct 2026 07:28:00 GMT", 0..=1), ("90000", hour)]
        {
            let headers = HeaderMap::from_iter([(RETRY_AFTER, HeaderValue::from_static(retry_after))]);
            let (status, recording) = (StatusCode::TOO_MANY_REQUESTS, RecordingPolicy::default());
            let response = RecordedResponse::new(status, &headers, RecordedBody::NotStored, &recording);
            assert!(seconds.contains(&retry_delay(1, &response).as_secs()), "{retry_after}");
        }
    }
}
