//! Recovery from unknown outcomes, and guarantee limits.
//!
//! A route's `on_unknown` policy decides what a retry does: `Hold` leaves the record to an operator,
//! and `Retry` executes again. A guarantee limit is a setting
//! that could allow a second execution and so lowers the route's guarantee level. The store's clock is
//! untrusted after it has jumped ahead.

use std::time::Duration;

use oncekey_store::change::{ClaimChange, on_claim};
use oncekey_store::{GuaranteeLevel, Record, State, Timestamp};
use oncekey_testkit::store::samples;
use oncekey_testkit::with;
use oncekey_tower::policy::{OnUnknown, Policy, RecordingPolicy, RecoveryAction, StatusSet, Timing};

fn policy_with(on_unknown: OnUnknown) -> Policy {
    with!(Policy::default(), on_unknown = on_unknown, max_attempts = 3)
}

fn record_with(attempts: u32, state: State) -> Record {
    let ClaimChange::Put(record) = on_claim(None, &samples::claim_for("k"), Timestamp::from_micros(0)) else {
        panic!("a free key can be claimed");
    };
    Record { state, attempts, ..*record }
}

/// Returns the recovery action when the store's clock is trusted.
fn trusted_action(policy: &Policy, record: &Record) -> RecoveryAction {
    policy.recovery_action(record, record.times.created, true)
}

#[test]
fn hold_never_recovers() {
    let policy = policy_with(OnUnknown::Hold);
    assert_eq!(trusted_action(&policy, &record_with(1, State::Unknown)), RecoveryAction::Hold);
    assert!(!policy.can_recover(1, Duration::ZERO));
}

#[test]
fn retry_executes_until_max_attempts() {
    let policy = policy_with(OnUnknown::Retry);
    for (attempts, expected) in [
        (1, RecoveryAction::Execute),
        (2, RecoveryAction::Execute),
        (3, RecoveryAction::Hold),
        (9, RecoveryAction::Hold),
    ] {
        assert_eq!(trusted_action(&policy, &record_with(attempts, State::Unknown)), expected, "{attempts}");
        assert_eq!(policy.can_recover(attempts, Duration::ZERO), expected == RecoveryAction::Execute, "{attempts}");
    }
}

#[test]
fn retry_executes_only_within_the_window_from_the_first_claim() {
    let policy = policy_with(OnUnknown::Retry);
    let mut record = record_with(2, State::Unknown);
    let end = record.times.created.after(Duration::from_hours(23));
    let just_before = Timestamp::from_micros(end.as_micros() - 1);
    record.times.started = just_before;
    assert_eq!(policy.recovery_action(&record, just_before, true), RecoveryAction::Execute);
    assert_eq!(policy.recovery_action(&record, end, true), RecoveryAction::Hold);
    assert_eq!(policy.recovery_action(&record, end, false), RecoveryAction::Wait, "the clock may be ahead");
}

#[test]
fn untrusted_clock_prevents_takeover_of_expired_claim() {
    let policy = policy_with(OnUnknown::Retry);
    let trust_clock = false;
    let action = |state| policy.recovery_action(&record_with(1, state), Timestamp::from_micros(0), trust_clock);
    assert_eq!(action(State::Processing), RecoveryAction::Wait);
    assert_eq!(action(State::Unknown), RecoveryAction::Execute);
}

#[test]
fn reexecution_policies_limit_guarantee() {
    let level = |on_unknown| policy_with(on_unknown).guarantee_limits().first().map(|limit| limit.level);
    assert_eq!(level(OnUnknown::Hold), None);
    assert_eq!(level(OnUnknown::Retry), Some(GuaranteeLevel::BestEffort));
    let open = with!(policy_with(OnUnknown::Retry), fail_open = true);
    let levels: Vec<_> = open.guarantee_limits().iter().map(|limit| limit.level).collect();
    assert_eq!(levels, [GuaranteeLevel::BestEffort; 2]);
}

#[test]
fn executing_again_after_success_or_gateway_error_limits_guarantee() {
    let lowest_level = |release: &[u16], retry: &[u16], unknown: &[u16]| {
        let [release_status, retry_status, unknown_status] = [release, retry, unknown].map(StatusSet::new);
        let recording = with!(
            RecordingPolicy::default(),
            release_status = release_status,
            retry_status = retry_status,
            unknown_status = unknown_status
        );
        with!(Policy::default(), recording = recording).guarantee_limits().iter().map(|limit| limit.level).min()
    };
    for code in [200, 202, 299, 502, 504] {
        assert_eq!(lowest_level(&[code], &[], &[]), Some(GuaranteeLevel::BestEffort));
        assert_eq!(lowest_level(&[], &[code], &[]), Some(GuaranteeLevel::BestEffort));
        assert_eq!(lowest_level(&[422], &[500, code], &[code]), None, "`unknown_status` takes precedence");
    }
}

#[test]
fn deadline_is_upstream_timeout_plus_lease() {
    let lifetimes = Timing::default().lifetimes(Duration::from_secs(30));
    assert_eq!(lifetimes.run, Duration::from_secs(630));
    assert_eq!(lifetimes.ttl, Duration::from_hours(48));
    assert_eq!(lifetimes.unknown_ttl, Duration::from_hours(720));
}
