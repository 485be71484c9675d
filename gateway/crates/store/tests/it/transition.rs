//! Checks the state machine against a handwritten table.
//!
//! `Complete`, `Fail` and `MarkUnknown` are outcomes written by the claim's owner. An outcome is late
//! if the claim has already expired. With the `Resolve` events, an operator settles an unknown outcome.

use Event::{Claim, Complete, ExpireClaim, Fail, ResolveCompleted, ResolveFailed};
use State::{Completed, Failed, Processing, Unknown};
use TransitionError::{AlreadyWritten, Fenced, InvalidState};
use oncekey_store::{Cause, Event, State, TransitionError, transition};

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
        // `Release` and `Revert` have no rows, because each is allowed exactly where another event is.
        let twin = match event {
            Fail => Event::Release,
            MARK_UNKNOWN => Event::Revert(Cause::Timeout),
            _ => event,
        };
        for event in [event, twin] {
            assert_eq!(transition(from, event, true), on_match, "{from:?} {event:?}, token matches");
            assert_eq!(transition(from, event, false), on_mismatch, "{from:?} {event:?}, token differs");
        }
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

#[test]
fn events_report_their_cause_and_whether_an_owner_writes_them() {
    assert_eq!(EVENTS.map(Event::is_outcome), [false, true, true, true, false, false, false]);
    assert_eq!(
        [Fail, MARK_UNKNOWN, ExpireClaim].map(Event::cause),
        [None, Some(Cause::Timeout), Some(Cause::OwnerLost)]
    );
}
