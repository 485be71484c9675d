//! Decides what a call does about an existing record.
//!
//! The decision uses the record's *effective state*, which adds three cases to the stored states.
//! `Absent` is an expired record, and `Queued` is waiting for a worker. `Abandoned` is an expired
//! claim on a transactional route, whose transaction has not committed.

use std::sync::Arc;

use oncekey_core::policy::{Policy, RecoveryAction, ResponseClass};
use oncekey_core::{Cause, EffectiveState, State, effective_state};
use oncekey_store::{ExpectedRecord, RecordSnapshot};

use crate::engine::call::{ExecutionMode, RequestMatcher, SharedOutcome};

/// The facts about a call that affect its [`Decision`].
#[derive(Clone, Copy)]
pub(crate) struct DecisionContext<'a> {
    pub(crate) request: RequestMatcher<'a>,
    pub(crate) mode: &'a ExecutionMode,
    /// Whether the time in the snapshot may be used to expire the record.
    pub(crate) trust_clock: bool,
    /// Whether the call waited for the record's latest execution.
    pub(crate) waited: bool,
}

#[derive(Debug)]
pub(crate) enum Decision {
    /// Reply without executing.
    Reply(SharedOutcome),
    /// The record belongs to a different request. `recipe_differs` means that it was fingerprinted with
    /// other settings than the route now uses. Under those settings, the calls that wait for this one
    /// may still match the record, so each must be compared separately.
    Mismatch { recipe_differs: bool },
    /// Replace the record with a new claim.
    Reclaim(ExpectedRecord),
    /// Another node is executing the operation.
    WaitForOwner,
}

impl Decision {
    /// Returns whether this decision waits for or takes over an execution that may have
    /// taken effect. If the store fails afterwards, the call must not run without a claim.
    pub(crate) fn may_have_run(&self) -> bool {
        match self {
            Self::WaitForOwner => true,
            Self::Reclaim(expected) => is_takeover(expected),
            Self::Reply(_) | Self::Mismatch { .. } => false,
        }
    }
}

/// Returns whether the last attempt of a record that is being replaced may have taken effect.
pub(crate) fn is_takeover(expected: &ExpectedRecord) -> bool {
    !expected.expired && matches!(expected.state, State::Processing | State::Unknown)
}

/// Chooses the next action for a call that found a record. Does no I/O, clock reads or logging.
///
/// The order of the checks matters. An expired record is replaced even if it is unreadable, an
/// unreadable record is never compared, and a different request learns nothing about the record.
pub(crate) fn decide(found: &RecordSnapshot, cx: &DecisionContext<'_>, policy: &Policy) -> Decision {
    use EffectiveState::{Abandoned, Absent, Completed, Failed, Processing, Queued, Unknown};

    let record = &found.record;
    let state = effective_state(record, found.now, found.owner_alive, cx.trust_clock);
    let expected = ExpectedRecord { token: record.token, state: record.state, expired: state == Absent };
    let is_worker = matches!(cx.mode, ExecutionMode::Dequeued);
    let accepted = Decision::Reply(SharedOutcome::Accepted { newly_queued: false });
    let replay = |response| {
        let response = Arc::clone(response);
        Decision::Reply(SharedOutcome::Replayed { response, waited: cx.waited, retryable: state == Failed })
    };

    match (state, &found.response) {
        // Replacing an expired record starts a new operation. A worker has only the expired operation's
        // request, which may already have run, so it must not do that.
        (Absent, _) if is_worker => Decision::Reply(SharedOutcome::Unknown { recoverable: false }),
        (Absent, _) => Decision::Reclaim(expected),
        _ if found.is_encrypted() => Decision::Reply(SharedOutcome::Unreadable),

        // A worker starts queued records, recovers unknown ones and leaves the rest alone.
        (Queued, _) if is_worker => Decision::Reclaim(expected),
        (Processing | Completed | Failed, _) if is_worker => Decision::Reply(SharedOutcome::InProgress),

        _ if !cx.request.matches(&record.fingerprint) => {
            Decision::Mismatch { recipe_differs: cx.request.fingerprint.recipe() != record.fingerprint.recipe() }
        }

        (Completed, Some(response)) => replay(response),
        (Completed, None) => Decision::Reply(SharedOutcome::Unreadable),

        // A response such as a 401 normally deletes the record. A queued operation keeps it so that
        // its client can poll, but other calls must execute instead of replaying it.
        (Failed, Some(response)) if policy.recording.listed_class(response.status) == Some(ResponseClass::Released) => {
            Decision::Reclaim(expected)
        }
        // Waiters share the failed response. Later calls execute again.
        (Failed, Some(response)) if cx.waited => replay(response),
        // Both are safe to execute again, whatever `on_unknown` says. An abandoned transaction has not
        // committed, and it no longer can once the new claim replaces its token.
        (Failed | Abandoned, _) => Decision::Reclaim(expected),

        (Queued, _) => accepted,
        (Processing, _) if matches!(cx.mode, ExecutionMode::Enqueue(_)) => accepted,
        (Processing, _) => Decision::WaitForOwner,

        // The application sent a 2xx without completing the record, so it may have written outside
        // the transaction. A retry is unsafe whatever `on_unknown` says (protocol rule X5).
        (Unknown, _) if record.cause == Some(Cause::NotCommitted) => {
            Decision::Reply(SharedOutcome::Unknown { recoverable: false })
        }
        // A call that waited for the execution only reports the unknown outcome. Recovery under
        // `on_unknown` is left to the client's next retry (protocol rule E7).
        (Unknown, _) if cx.waited => {
            Decision::Reply(SharedOutcome::Unknown { recoverable: policy.can_recover(record.attempts) })
        }
        (Unknown, _) => match policy.recovery_action(record, cx.trust_clock) {
            RecoveryAction::Execute => Decision::Reclaim(expected),
            RecoveryAction::Wait => Decision::Reply(SharedOutcome::Unknown { recoverable: true }),
            RecoveryAction::Hold => Decision::Reply(SharedOutcome::Unknown { recoverable: false }),
        },
    }
}

#[cfg(test)]
mod tests {

    use oncekey_core::record::Times;
    use oncekey_core::{Fingerprint, OwnerId, Recipe, Record};
    use oncekey_store::QueuedRequest;
    use oncekey_testkit::store::{START, samples};

    use super::*;

    /// A deviation from the base case: a new, matching call finds a fresh record under `hold`.
    #[derive(Clone, Copy, Debug)]
    enum Given {
        Expired,
        Encrypted,
        NoResponse,
        Queued,
        OwnerDead,
        Transactional,
        Uncertain(Cause),
        LastAttempt,
        OtherRequest,
        OtherRecipe,
        Waited,
        ClockAhead,
        Enqueue,
        Worker,
        RetryPolicy,
    }

    fn snapshot(state: State) -> RecordSnapshot {
        let claim = samples::claim(&samples::identity("acc-1", "k"), samples::owner());
        let deadline = START.after(claim.lifetimes.run);
        let record = Record {
            identity: claim.identity,
            state,
            token: claim.token,
            owner: claim.owner,
            fingerprint: claim.fingerprint,
            origin: claim.origin,
            lifetimes: claim.lifetimes,
            times: Times { created: START, started: START, ended: None, deadline, expires: None },
            response_status: None,
            attempts: 1,
            replays: 0,
            cause: None,
            transactional: false,
        };
        RecordSnapshot { record, response: Some(samples::response("ok")), owner_alive: true, now: START }
    }

    fn describe_decision(state: State, given: &[Given]) -> &'static str {
        let mut found = snapshot(state);
        let mut digest = *found.record.fingerprint.digest();
        let mut recipe = found.record.fingerprint.recipe().clone();
        let mut policy = Policy::default();
        let mut mode = ExecutionMode::Immediate;
        let mut trust_clock = true;
        let mut waited = false;
        for given in given {
            match *given {
                Given::Expired => found.record.times.expires = Some(START),
                Given::Encrypted => found.record.fingerprint = Fingerprint::encrypted(b"ciphertext"),
                Given::NoResponse => found.response = None,
                Given::Queued => found.record.owner = OwnerId::UNASSIGNED,
                Given::OwnerDead => found.owner_alive = false,
                Given::Transactional => found.record.transactional = true,
                Given::Uncertain(cause) => found.record.cause = Some(cause),
                Given::LastAttempt => found.record.attempts = policy.max_attempts,
                Given::OtherRequest => digest[0] ^= 1,
                Given::OtherRecipe => recipe = Recipe::default(),
                Given::Waited => waited = true,
                Given::ClockAhead => trust_clock = false,
                Given::Enqueue => mode = ExecutionMode::Enqueue(QueuedRequest("request".into())),
                Given::Worker => mode = ExecutionMode::Dequeued,
                Given::RetryPolicy => policy.on_unknown = oncekey_core::policy::OnUnknown::Retry,
            }
        }
        let refingerprint = |recipe: &Recipe| Fingerprint::from_parts(digest, recipe.clone());
        let request = RequestMatcher { fingerprint: &refingerprint(&recipe), refingerprint: &refingerprint };
        let decision = decide(&found, &DecisionContext { request, mode: &mode, trust_clock, waited }, &policy);
        if let Decision::Reclaim(expected) = &decision {
            assert_eq!((expected.token, expected.state), (found.record.token, state));
        }
        match decision {
            Decision::Reply(SharedOutcome::Replayed { retryable: true, .. }) => "share failure",
            Decision::Reply(SharedOutcome::Replayed { waited: true, .. }) => "share response",
            Decision::Reply(SharedOutcome::Replayed { .. }) => "replay",
            Decision::Reply(SharedOutcome::Accepted { newly_queued: false }) => "accepted",
            Decision::Reply(SharedOutcome::InProgress) => "in progress",
            Decision::Reply(SharedOutcome::Unreadable) => "unreadable",
            Decision::Reply(SharedOutcome::Unknown { recoverable: true }) => "recoverable unknown",
            Decision::Reply(SharedOutcome::Unknown { recoverable: false }) => "unknown",
            Decision::Reply(other) => panic!("unexpected reply {other:?}"),
            Decision::Mismatch { recipe_differs: true } => "mismatch under other recipe",
            Decision::Mismatch { recipe_differs: false } => "mismatch",
            Decision::Reclaim(_) if decision.may_have_run() => "take over",
            Decision::Reclaim(ExpectedRecord { expired: true, .. }) => "new operation",
            Decision::Reclaim(_) => "retry",
            Decision::WaitForOwner => "wait",
        }
    }

    #[test]
    fn decision_table() {
        use Given::*;
        use State::*;

        // Each row is the stored state, the deviations from the base case, and the decision as named
        // by `describe_decision`.
        let table: &[(State, &[Given], &str)] = &[
            (Completed, &[], "replay"),
            (Completed, &[Waited], "share response"),
            (Completed, &[Enqueue], "replay"),
            (Completed, &[NoResponse], "unreadable"),
            (Failed, &[], "retry"),
            (Failed, &[Waited], "share failure"),
            (Failed, &[Waited, NoResponse], "retry"),
            (Processing, &[], "wait"),
            (Processing, &[RetryPolicy], "wait"),
            (Processing, &[Enqueue], "accepted"),
            (Processing, &[Queued], "accepted"),
            // Expiry comes first, but needs a trusted clock and a finished record.
            (Completed, &[Expired, Encrypted, OtherRequest], "new operation"),
            (Unknown, &[Expired], "new operation"),
            (Completed, &[Expired, ClockAhead], "replay"),
            (Processing, &[Expired], "wait"),
            // An unreadable record is neither compared nor executed.
            (Failed, &[Encrypted, OtherRequest], "unreadable"),
            (Processing, &[Encrypted, Queued, Worker], "unreadable"),
            // Requests are compared under the record's recipe, in every state.
            (Completed, &[OtherRecipe], "replay"),
            (Completed, &[OtherRequest, OtherRecipe], "mismatch under other recipe"),
            (Completed, &[OtherRequest], "mismatch"),
            (Failed, &[OtherRequest], "mismatch"),
            (Processing, &[OtherRequest], "mismatch"),
            (Processing, &[OtherRequest, Queued], "mismatch"),
            (Unknown, &[OtherRequest, RetryPolicy], "mismatch"),
            // Unknown outcomes follow the policy.
            (Unknown, &[], "unknown"),
            (Unknown, &[Waited], "unknown"),
            (Unknown, &[RetryPolicy], "take over"),
            (Unknown, &[RetryPolicy, Waited], "recoverable unknown"),
            (Unknown, &[RetryPolicy, LastAttempt], "unknown"),
            (Processing, &[OwnerDead], "unknown"),
            (Processing, &[OwnerDead, RetryPolicy], "take over"),
            (Processing, &[OwnerDead, RetryPolicy, ClockAhead], "recoverable unknown"),
            // A transactional attempt needs no policy, unless the record has another reason to be unknown.
            (Processing, &[Transactional], "wait"),
            (Processing, &[Transactional, OwnerDead, LastAttempt, ClockAhead, Waited], "take over"),
            (Processing, &[Transactional, OwnerDead, Worker], "take over"),
            (Processing, &[Transactional, OwnerDead, OtherRequest], "mismatch"),
            (Processing, &[Transactional, OwnerDead, Uncertain(Cause::Timeout)], "unknown"),
            (Unknown, &[Uncertain(Cause::NotCommitted), RetryPolicy], "unknown"),
            (Unknown, &[Uncertain(Cause::NotCommitted), RetryPolicy, Waited], "unknown"),
            // Workers act only on queued and unknown records.
            (Processing, &[Worker, Queued], "take over"),
            (Processing, &[Worker], "in progress"),
            (Completed, &[Worker], "in progress"),
            (Failed, &[Worker], "in progress"),
            (Unknown, &[Worker], "unknown"),
            (Unknown, &[Worker, Expired], "unknown"),
            (Unknown, &[Worker, RetryPolicy], "take over"),
        ];
        for &(state, given, expected) in table {
            assert_eq!(describe_decision(state, given), expected, "{state} record with {given:?}");
        }
    }
}
