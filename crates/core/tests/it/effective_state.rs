//! Effective record states and response classification.
//!
//! The effective state is the stored state adjusted for expiry and for the death of the claim's owner.
//! Times are in microseconds since the claim. The store's clock is untrusted after it has jumped ahead.

use std::time::Duration;

use http::StatusCode;
use oncekey_core::policy::{RecordingPolicy, ResponseClass, StatusSet, Timing};
use oncekey_core::record::{Lifetimes, Origin, Times};
use oncekey_core::{
    Cause, EffectiveState, Fingerprint, Identity, Key, Namespace, OwnerId, Recipe, Record, Scope, State, Timestamp,
    Token, effective_state,
};
use proptest::prelude::*;

/// When the claim expires, even if its owner is alive.
const DEADLINE: i64 = 1_000;
const UNKNOWN_TTL: u64 = 500;
/// When a record that was left in `processing` expires: `DEADLINE` + `UNKNOWN_TTL`.
const ABANDONED_EXPIRY: i64 = 1_500;

pub(crate) fn record(state: State, expires: Option<i64>) -> Record {
    let at = Timestamp::from_micros;
    Record {
        identity: Identity::new(
            Namespace::default(),
            Scope::new("header:X-Account-Id", "acc-1").unwrap(),
            Key::from_decoded("abc").unwrap(),
        ),
        state,
        token: Token::from_bytes([1; 16]),
        owner: OwnerId::from_bytes([2; 16]),
        fingerprint: Fingerprint::from_parts([3; 32], Recipe::default()),
        origin: Origin { route: "*".into(), method: "POST".into(), path: "/orders".into() },
        lifetimes: Lifetimes {
            run: Duration::from_millis(1),
            ttl: Duration::from_millis(2),
            unknown_ttl: Duration::from_micros(UNKNOWN_TTL),
        },
        times: Times { created: at(0), started: at(0), ended: None, deadline: at(DEADLINE), expires: expires.map(at) },
        response_status: None,
        attempts: 1,
        replays: 0,
        cause: None,
        transactional: false,
    }
}

/// Returns the effective state with a trusted clock.
fn state_at(state: State, expires: Option<i64>, now: i64, owner_alive: bool) -> EffectiveState {
    effective_state(&record(state, expires), Timestamp::from_micros(now), owner_alive, true)
}

#[test]
fn only_a_replayed_5xx_is_a_recorded_error() {
    for (state, status, expected) in [
        (State::Completed, Some(500), true),
        (State::Completed, Some(599), true),
        (State::Completed, Some(499), false),
        (State::Completed, None, false),
        // A retry of these executes again, or is blocked.
        (State::Failed, Some(503), false),
        (State::Unknown, Some(502), false),
    ] {
        let record = Record { response_status: status, ..record(state, None) };
        assert_eq!(record.is_recorded_error(), expected, "{state:?} with {status:?}");
    }
}

#[test]
fn claim_requires_live_owner_and_future_deadline() {
    assert_eq!(state_at(State::Processing, None, 0, true), EffectiveState::Processing);
    assert_eq!(state_at(State::Processing, None, DEADLINE - 1, true), EffectiveState::Processing);
    assert_eq!(state_at(State::Processing, None, DEADLINE, true), EffectiveState::Unknown);
    assert_eq!(state_at(State::Processing, None, 0, false), EffectiveState::Unknown);
}

#[test]
fn claim_without_live_owner_is_uncertain_unless_transactional() {
    let (lost, earlier) = (Some(Cause::OwnerLost), Some(Cause::Timeout));
    for (transactional, cause, expected) in [
        (false, None, (EffectiveState::Unknown, lost)),
        (true, None, (EffectiveState::Abandoned, None)),
        (true, earlier, (EffectiveState::Unknown, earlier)),
    ] {
        let record = Record { cause, transactional, ..record(State::Processing, None) };
        let state = |owner_alive| effective_state(&record, Timestamp::from_micros(0), owner_alive, true);
        assert_eq!((state(false), record.uncertainty()), expected);
        assert_ne!(state(true), EffectiveState::Abandoned);
    }
}

#[test]
fn state_names_are_stable() {
    for (state, name) in State::ALL.into_iter().zip(["processing", "completed", "failed", "unknown"]) {
        assert_eq!((state.to_string(), name.parse()), (name.to_owned(), Ok(state)));
    }
}

#[test]
fn abandoned_record_expires_after_deadline_plus_unknown_ttl() {
    for owner_alive in [true, false] {
        assert_eq!(state_at(State::Processing, None, ABANDONED_EXPIRY - 1, owner_alive), EffectiveState::Unknown);
        assert_eq!(state_at(State::Processing, None, ABANDONED_EXPIRY, owner_alive), EffectiveState::Absent);
    }
}

#[test]
fn processing_record_ignores_stored_expiry() {
    assert_eq!(state_at(State::Processing, Some(10), 20, true), EffectiveState::Processing);
    assert_eq!(state_at(State::Processing, Some(10), 20, false), EffectiveState::Unknown);
}

#[test]
fn finished_record_is_absent_at_expiry() {
    let cases = [
        (State::Completed, EffectiveState::Completed),
        (State::Failed, EffectiveState::Failed),
        (State::Unknown, EffectiveState::Unknown),
    ];
    for (state, expected) in cases {
        for owner_alive in [true, false] {
            assert_eq!(state_at(state, Some(5_000), 4_999, owner_alive), expected);
            assert_eq!(state_at(state, Some(5_000), 5_000, owner_alive), EffectiveState::Absent);
            assert_eq!(state_at(state, None, i64::MAX, owner_alive), expected, "record without an expiry is retained");
        }
    }
}

proptest! {
    #[test]
    fn untrusted_clock_expires_nothing(
        state in prop::sample::select(State::ALL.to_vec()),
        expires in any::<Option<i64>>(),
        now in any::<i64>(),
        owner_alive in any::<bool>()
    ) {
        let effective = effective_state(&record(state, expires), Timestamp::from_micros(now), owner_alive, false);
        prop_assert_ne!(effective, EffectiveState::Absent);
    }

    #[test]
    fn absent_record_stays_absent(
        state in prop::sample::select(State::ALL.to_vec()),
        expires in 0..3_000i64,
        now in 0..3_000i64,
        later in 0..3_000i64,
        owner_alive in any::<[bool; 2]>()
    ) {
        if state_at(state, Some(expires), now, owner_alive[0]) == EffectiveState::Absent {
            prop_assert_eq!(state_at(state, Some(expires), now + later, owner_alive[1]), EffectiveState::Absent);
        }
    }
}

#[test]
fn expiry_does_not_overflow() {
    let mut record = record(State::Processing, None);
    record.times.deadline = Timestamp::from_micros(i64::MAX);
    record.lifetimes.unknown_ttl = Duration::MAX;
    assert_eq!(effective_state(&record, Timestamp::from_micros(0), false, true), EffectiveState::Unknown);
}

#[test]
fn deadline_is_upstream_timeout_plus_lease() {
    let lifetimes = Timing::default().lifetimes(Duration::from_secs(30));
    assert_eq!(lifetimes.run, Duration::from_secs(630));
    assert_eq!(lifetimes.ttl, Duration::from_hours(48));
    assert_eq!(lifetimes.unknown_ttl, Duration::from_hours(720));
}

#[test]
fn classifies_responses_by_status() {
    let classify = |code: u16, has_retry_after| {
        RecordingPolicy::default().classify(StatusCode::from_u16(code).unwrap(), has_retry_after)
    };
    for has_retry_after in [true, false] {
        for code in [200, 201, 204, 302, 304, 400, 404, 409, 422, 500, 501] {
            assert_eq!(classify(code, has_retry_after), ResponseClass::Completed, "{code}");
        }
        for code in [401, 403] {
            assert_eq!(classify(code, has_retry_after), ResponseClass::Released, "{code}");
        }
        for code in [425, 429] {
            assert_eq!(classify(code, has_retry_after), ResponseClass::Failed, "{code}");
        }
        for code in [408, 502, 504] {
            assert_eq!(classify(code, has_retry_after), ResponseClass::Unknown, "{code}");
        }
    }
    assert_eq!(classify(503, true), ResponseClass::Failed);
    assert_eq!(classify(503, false), ResponseClass::Unknown);
}

#[test]
fn retry_after_only_affects_unlisted_503() {
    // Returns the class of a 503 with `Retry-After`, and then without it.
    let classes = |recording: &RecordingPolicy| {
        [true, false].map(|has_retry_after| recording.classify(StatusCode::SERVICE_UNAVAILABLE, has_retry_after))
    };
    let mut all = StatusSet::default();
    all.insert_class(5);
    let empty = StatusSet::default();
    let recording = |retry: &StatusSet, unknown: &StatusSet| {
        with!(RecordingPolicy::default(), retry_status = retry.clone(), unknown_status = unknown.clone())
    };
    assert_eq!(classes(&recording(&all, &empty)), [ResponseClass::Failed; 2]);
    assert_eq!(classes(&recording(&empty, &all)), [ResponseClass::Unknown; 2]);
    assert_eq!(classes(&recording(&all, &all)), [ResponseClass::Unknown; 2], "unknown takes precedence");
    assert_eq!(classes(&recording(&empty, &empty)), [ResponseClass::Failed, ResponseClass::Unknown]);
}
