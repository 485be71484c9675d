//! Checks the state machine against a handwritten table and its invariants.
//!
//! `Complete`, `Fail` and `MarkUnknown` are outcomes written by the claim's owner. An outcome is late
//! if the claim has already expired. With the `Resolve` events, an operator settles an unknown outcome.

use Event::{Claim, Complete, ExpireClaim, Fail, ResolveCompleted, ResolveFailed};
use State::{Completed, Failed, Processing, Unknown};
use TransitionError::{AlreadyWritten, Fenced, InvalidState};
use oncekey_core::{Cause, Event, State, TransitionError, transition};
use proptest::prelude::*;

const MARK_UNKNOWN: Event = Event::MarkUnknown(Cause::Timeout);
const EVENTS: [Event; 7] = [Claim, Complete, Fail, MARK_UNKNOWN, ExpireClaim, ResolveCompleted, ResolveFailed];

type Row = (Option<State>, Event, Result<State, TransitionError>, Result<State, TransitionError>);

/// Columns: state, event, result if the writer's token matches, result if it does not. A claim must
/// also match the state.
#[rustfmt::skip]
const TABLE: [Row; 35] = [
    (None,             Claim,            Ok(Processing),      Ok(Processing)),
    (None,             Complete,         Err(InvalidState),   Err(InvalidState)),
    (None,             Fail,             Err(InvalidState),   Err(InvalidState)),
    (None,             MARK_UNKNOWN,     Err(InvalidState),   Err(InvalidState)),
    (None,             ExpireClaim,      Err(InvalidState),   Err(InvalidState)),
    (None,             ResolveCompleted, Err(InvalidState),   Err(InvalidState)),
    (None,             ResolveFailed,    Err(InvalidState),   Err(InvalidState)),
    // A claim can replace a `processing` record that expired without being marked unknown.
    (Some(Processing), Claim,            Ok(Processing),      Err(Fenced)),
    (Some(Processing), Complete,         Ok(Completed),       Err(Fenced)),
    (Some(Processing), Fail,             Ok(Failed),          Err(Fenced)),
    (Some(Processing), MARK_UNKNOWN,     Ok(Unknown),         Err(Fenced)),
    (Some(Processing), ExpireClaim,      Ok(Unknown),         Err(Fenced)),
    (Some(Processing), ResolveCompleted, Err(InvalidState),   Err(Fenced)),
    (Some(Processing), ResolveFailed,    Err(InvalidState),   Err(Fenced)),
    // Only a claim on an expired record can replace `completed`.
    (Some(Completed),  Claim,            Ok(Processing),      Err(Fenced)),
    (Some(Completed),  Complete,         Err(AlreadyWritten), Err(Fenced)),
    (Some(Completed),  Fail,             Err(InvalidState),   Err(Fenced)),
    (Some(Completed),  MARK_UNKNOWN,     Err(InvalidState),   Err(Fenced)),
    (Some(Completed),  ExpireClaim,      Err(InvalidState),   Err(Fenced)),
    (Some(Completed),  ResolveCompleted, Err(InvalidState),   Err(Fenced)),
    (Some(Completed),  ResolveFailed,    Err(InvalidState),   Err(Fenced)),
    (Some(Failed),     Claim,            Ok(Processing),      Err(Fenced)),
    // A late outcome overrides an operator's `failed` until a retry claims the record.
    (Some(Failed),     Complete,         Ok(Completed),       Err(Fenced)),
    (Some(Failed),     Fail,             Err(AlreadyWritten), Err(Fenced)),
    (Some(Failed),     MARK_UNKNOWN,     Err(InvalidState),   Err(Fenced)),
    (Some(Failed),     ExpireClaim,      Err(InvalidState),   Err(Fenced)),
    (Some(Failed),     ResolveCompleted, Err(InvalidState),   Err(Fenced)),
    (Some(Failed),     ResolveFailed,    Err(InvalidState),   Err(Fenced)),
    (Some(Unknown),    Claim,            Ok(Processing),      Err(Fenced)),
    // A late outcome is accepted if the record has not been reclaimed.
    (Some(Unknown),    Complete,         Ok(Completed),       Err(Fenced)),
    (Some(Unknown),    Fail,             Ok(Failed),          Err(Fenced)),
    (Some(Unknown),    MARK_UNKNOWN,     Err(AlreadyWritten), Err(Fenced)),
    (Some(Unknown),    ExpireClaim,      Err(AlreadyWritten), Err(Fenced)),
    (Some(Unknown),    ResolveCompleted, Ok(Completed),       Err(Fenced)),
    (Some(Unknown),    ResolveFailed,    Ok(Failed),          Err(Fenced)),
];

#[test]
fn transitions_match_table() {
    for (from, event, on_match, on_mismatch) in TABLE {
        assert_eq!(transition(from, event, true), on_match, "{from:?} {event:?}, token matches");
        assert_eq!(transition(from, event, false), on_mismatch, "{from:?} {event:?}, token differs");
    }
}

#[test]
fn table_is_exhaustive() {
    let states = std::iter::once(None).chain(State::ALL.map(Some));
    for from in states {
        for event in EVENTS {
            let rows = TABLE.iter().filter(|row| row.0 == from && row.1 == event);
            assert_eq!(rows.count(), 1, "{from:?} {event:?}");
        }
    }
}

/// A minimal model of a record in a store.
#[derive(Clone, Copy, Debug, PartialEq)]
struct StoredRecord {
    state: State,
    token: u8,
}

/// An event from the holder of `token`. A claim is conditional on the `observed` record.
#[derive(Clone, Copy, Debug)]
struct Write {
    event: Event,
    token: u8,
    observed: Option<StoredRecord>,
}

/// Returns the record after `write`, which is unchanged if the write is rejected.
fn apply(stored: Option<StoredRecord>, write: Write) -> Option<StoredRecord> {
    let matches = match write.event {
        Event::Claim => stored == write.observed,
        _ => stored.is_some_and(|stored| stored.token == write.token),
    };
    match transition(stored.map(|stored| stored.state), write.event, matches) {
        Err(_) => stored,
        Ok(state) if matches!(write.event, Event::Claim | Event::ResolveCompleted) => {
            Some(StoredRecord { state, token: write.token })
        }
        Ok(state) => Some(StoredRecord { state, token: stored.map_or(write.token, |stored| stored.token) }),
    }
}

fn stored() -> impl Strategy<Value = StoredRecord> {
    (prop::sample::select(State::ALL.to_vec()), 0..3u8).prop_map(|(state, token)| StoredRecord { state, token })
}

fn write() -> impl Strategy<Value = Write> {
    (prop::sample::select(EVENTS.to_vec()), 0..3u8, prop::option::of(stored()))
        .prop_map(|(event, token, observed)| Write { event, token, observed })
}

proptest! {
    #[test]
    fn fenced_write_has_no_effect(stored in stored(), write in write()) {
        if write.event != Event::Claim && write.token != stored.token {
            prop_assert_eq!(apply(Some(stored), write), Some(stored));
        }
    }

    #[test]
    fn only_matching_claim_replaces_completed(token in 0..3u8, write in write()) {
        let completed = StoredRecord { state: State::Completed, token };
        if apply(Some(completed), write) != Some(completed) {
            prop_assert_eq!(write.event, Event::Claim);
            prop_assert_eq!(write.observed, Some(completed));
        }
    }

    #[test]
    fn writes_are_idempotent(stored in prop::option::of(stored()), write in write()) {
        let once = apply(stored, write);
        // A claim that leaves the record exactly as it observed it would be granted again.
        let can_claim_again = write.event == Event::Claim && once == write.observed;
        if !can_claim_again {
            prop_assert_eq!(apply(once, write), once);
        }
    }

    #[test]
    fn only_one_competing_claim_is_granted(
        observed in prop::option::of(stored()),
        // The tokens of stored records are below 3, so these are new.
        tokens in prop::array::uniform2(3..6u8),
    ) {
        prop_assume!(tokens[0] != tokens[1]);
        let claim = |token| Write { event: Event::Claim, token, observed };
        let first = apply(observed, claim(tokens[0]));
        prop_assert_eq!(first, Some(StoredRecord { state: State::Processing, token: tokens[0] }));
        prop_assert_eq!(apply(first, claim(tokens[1])), first);
    }

    #[test]
    fn resolving_as_completed_fences_owner(token in 0..3u8, write in write()) {
        let unknown = StoredRecord { state: State::Unknown, token };
        let resolution = transition(Some(unknown.state), Event::ResolveCompleted, true);
        prop_assert_eq!(resolution, Ok(State::Completed));
        // Resolving replaces the token with one that no writer holds.
        let resolved = StoredRecord { state: State::Completed, token: 9 };
        if write.event != Event::Claim {
            prop_assert_eq!(apply(Some(resolved), write), Some(resolved));
        }
    }

    #[test]
    fn only_claim_enters_processing(stored in prop::option::of(stored()), write in write()) {
        let after = apply(stored, write);
        if after != stored && after.is_some_and(|after| after.state == State::Processing) {
            prop_assert_eq!(write.event, Event::Claim);
        }
    }
}
