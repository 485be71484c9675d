//! Effective record states.
//!
//! The effective state is the stored state adjusted for expiry and for the death of the claim's owner.
//! Times are in microseconds since the claim. The store's clock is untrusted after it has jumped ahead.

use std::time::Duration;

use oncekey_core::{Fingerprint, Identity, Key, Namespace, Recipe, Scope};
use oncekey_store::record::{Lifetimes, Origin, Times};
use oncekey_store::{Cause, EffectiveState, OwnerId, Record, State, Timestamp, Token, effective_state};
use proptest::prelude::*;

/// When the claim expires, even if its owner is alive.
const DEADLINE: i64 = 1_000;
const UNKNOWN_TTL: u64 = 500;
/// When a record that was left in `processing` expires: `DEADLINE` + `UNKNOWN_TTL`.
const ABANDONED_EXPIRY: i64 = 1_500;

fn record(state: State, expires: Option<i64>) -> Record {
    let at = Timestamp::from_micros;
    Record {
        identity: Identity::new(
            Namespace::default(),
            Scope::new("header:X-Account-Id", "acc-1").expect("valid scope"),
            Key::from_decoded("abc").expect("valid key"),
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
fn causes_round_trip() {
    use Cause::*;
    for cause in [Timeout, ConnectionLost, Status(503), Reported, OwnerLost, Shutdown, HandlerFailed, NotCommitted] {
        assert_eq!(Cause::from_stored(&cause.to_string()), cause);
    }
    assert_eq!(Cause::from_stored("from a later version"), Unspecified);
}
