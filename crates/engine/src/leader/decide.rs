//! Decides what a leader does about an existing record.

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::policy::{OnUnknown, RecoveryAction};
use oncekey_core::{EffectiveState, RecordedResponse, effective_state};
use oncekey_store::{ExpectedRecord, RecordSnapshot};

use super::Leader;
use crate::engine::same_operation;
use crate::probe::is_takeover;
use crate::replay_cache::RecordLifetime;
use crate::single_flight::SharedOutcome;
use crate::{ExecutionMode, fault};

pub(super) enum Decision {
    /// Reply without executing.
    Reply(SharedOutcome),
    /// The record belongs to a different request. If the recipes differ, waiters that match the
    /// leader may still match the record.
    Mismatch { recipe_differs: bool },
    /// Replace the record with a new claim.
    Reclaim(ExpectedRecord),
    /// Probe the upstream, then reclaim if the operation did not run.
    Probe { expected: ExpectedRecord, may_execute: bool },
    /// Another node is executing the operation.
    WaitForOwner,
}

impl Decision {
    /// Returns whether the operation is running or may have taken effect. If so, the call must not fail open.
    pub(super) fn may_have_run(&self) -> bool {
        match self {
            Self::WaitForOwner | Self::Probe { .. } => true,
            Self::Reclaim(expected) => is_takeover(expected),
            Self::Reply(_) | Self::Mismatch { .. } => false,
        }
    }
}

impl<A: Send + 'static> Leader<A> {
    /// `requested_at` is this node's elapsed time from before the record was read. `waited` is
    /// whether this flight waited for the record's execution.
    pub(super) fn decide(&self, snapshot: &RecordSnapshot, requested_at: Duration, waited: bool) -> Decision {
        let record = &snapshot.record;
        let trusted = self.node.observe_store_time(snapshot.now, requested_at);
        let state = effective_state(record, snapshot.now, snapshot.owner_alive, trusted);
        let expected = |expired| ExpectedRecord { token: record.token, state: record.state, expired };
        if state == EffectiveState::Absent {
            return Decision::Reclaim(expected(true));
        }
        if snapshot.is_encrypted() {
            tracing::error!(operation = %self.guard.id, "cannot read record: its encryption key is missing or it is corrupt");
            return Decision::Reply(SharedOutcome::Unreadable);
        }
        if let Some(decision) = self.decide_dequeued(state, expected(false)) {
            return decision;
        }
        if !same_operation(self.call(), &record.fingerprint) {
            // Leave the flight's fingerprint unchanged. Otherwise calls that match the record would
            // join and receive this mismatch.
            return Decision::Mismatch {
                recipe_differs: self.call().fingerprint.recipe() != record.fingerprint.recipe(),
            };
        }
        self.guard.flight.set_fingerprint(&record.fingerprint);
        match (state, &snapshot.response) {
            (EffectiveState::Completed, Some(response)) => {
                self.cache_response(snapshot, response, requested_at);
                Decision::Reply(SharedOutcome::Recorded { response: Arc::clone(response), waited, retryable: false })
            }
            (EffectiveState::Completed, None) => Decision::Reply(SharedOutcome::Unreadable),
            // Waiters share the failed response. Later calls execute again.
            (EffectiveState::Failed, Some(response)) if waited => {
                Decision::Reply(SharedOutcome::Recorded { response: Arc::clone(response), waited, retryable: true })
            }
            (EffectiveState::Failed, _) => Decision::Reclaim(expected(false)),
            (EffectiveState::Unknown, _) if fault::broken("execute_lapsed") => Decision::Reclaim(expected(false)),
            (EffectiveState::Unknown, _) if waited => {
                Decision::Reply(SharedOutcome::Unknown { recoverable: self.policy.can_recover(record.attempts) })
            }
            (EffectiveState::Unknown, _) => self.decide_unknown(snapshot, trusted),
            (EffectiveState::Queued, _) => Decision::Reply(SharedOutcome::Accepted { newly_queued: false }),
            // Enqueue calls never wait.
            (EffectiveState::Processing, _) if matches!(self.call().mode, ExecutionMode::Enqueue(_)) => {
                Decision::Reply(SharedOutcome::Accepted { newly_queued: false })
            }
            (EffectiveState::Processing | EffectiveState::Absent, _) => Decision::WaitForOwner,
        }
    }

    /// Decides for a worker, which starts queued records and leaves others alone. Returns `None`
    /// for unknown records and other modes, where the normal rules apply.
    fn decide_dequeued(&self, state: EffectiveState, expected: ExpectedRecord) -> Option<Decision> {
        match (&self.call().mode, state) {
            (ExecutionMode::Dequeued, EffectiveState::Queued) => Some(Decision::Reclaim(expected)),
            (ExecutionMode::Dequeued, EffectiveState::Unknown)
            | (ExecutionMode::Immediate | ExecutionMode::Enqueue(_), _) => None,
            (ExecutionMode::Dequeued, _) => Some(Decision::Reply(SharedOutcome::InProgress)),
        }
    }

    /// Applies the `on_unknown` policy (protocol rule E7).
    fn decide_unknown(&self, snapshot: &RecordSnapshot, trusted: bool) -> Decision {
        let record = &snapshot.record;
        let expected = ExpectedRecord { token: record.token, state: record.state, expired: false };
        match self.policy.recovery_action(record, snapshot.now, trusted) {
            RecoveryAction::Execute => Decision::Reclaim(expected),
            RecoveryAction::Probe { may_execute } => Decision::Probe { expected, may_execute },
            RecoveryAction::Wait => Decision::Reply(SharedOutcome::Unknown { recoverable: true }),
            RecoveryAction::Hold if self.retries_unknown() && fault::broken("endless_attempts") => {
                Decision::Reclaim(expected)
            }
            RecoveryAction::Hold => Decision::Reply(SharedOutcome::Unknown { recoverable: false }),
        }
    }

    fn retries_unknown(&self) -> bool {
        self.policy.on_unknown == OnUnknown::Retry
    }

    fn cache_response(&self, snapshot: &RecordSnapshot, response: &Arc<RecordedResponse>, requested_at: Duration) {
        let Some(expires) = snapshot.record.times.expires else { return };
        let ttl = RecordLifetime { remaining: expires.since(snapshot.now), read_at: requested_at };
        self.node.cache.put(self.guard.id, snapshot.record.fingerprint.clone(), Arc::clone(response), ttl);
    }
}
