//! The record state machine (protocol rules E4, E5 and A3).
//!
//! `transition` decides whether a write may change a record. Most writes come from the *owner*, the
//! process that claimed the record. An owner can outlive its claim and then write a *late outcome*.
//! That write is accepted as long as the record has the owner's token, because it tells what really
//! happened.

use crate::{Cause, State};

/// An event that can change the state of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// A claim is granted, provided the token and state are still those that the claimant observed.
    Claim,
    /// The owner records an outcome that will be replayed.
    Complete,
    /// The owner records that nothing took effect, or a response that allows a retry.
    Fail,
    /// The owner frees the key for any request. This is allowed wherever [`Event::Fail`] is, but the
    /// store deletes the record.
    Release,
    /// The owner records that the outcome is unknown.
    MarkUnknown(Cause),
    /// The owner claimed a record whose outcome was unknown, but never sent the request, or the upstream
    /// rejected it as in progress. The record becomes unknown again, and the attempt is not counted.
    Revert(Cause),
    /// Any node detects that the owner is dead or that the claim's deadline has passed.
    ExpireClaim,
    /// An operator supplies the outcome. The token is replaced to fence late writes.
    ResolveCompleted,
    /// An operator declares that nothing took effect. The token is retained, so a late outcome is
    /// accepted until a retry claims the record.
    ResolveFailed,
}

impl Event {
    /// Returns whether an owner can finish its claim with this event.
    pub const fn is_outcome(self) -> bool {
        matches!(self, Self::Complete | Self::Fail | Self::Release | Self::MarkUnknown(_) | Self::Revert(_))
    }

    /// Returns the cause that the record has after this event.
    pub const fn cause(self) -> Option<Cause> {
        match self {
            Self::MarkUnknown(cause) | Self::Revert(cause) => Some(cause),
            Self::ExpireClaim => Some(Cause::OwnerLost),
            _ => None,
        }
    }
}

/// The reason an event was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransitionError {
    /// The writer no longer holds the record's token. Counted as a fenced write.
    Fenced,
    /// An earlier attempt at the same write already succeeded.
    AlreadyWritten,
    /// The event is not allowed in the record's state.
    InvalidState,
}

/// Returns the state after `event`, or the reason it is rejected.
///
/// `from` is the stored state, or `None` if there is no record. A `Processing` record whose claim
/// has expired needs [`Event::ExpireClaim`] before it can be resolved.
///
/// `token_matches` tells whether the writer's token equals the record's. For a claim, the observed state
/// must also match. Otherwise the claim could overwrite a late outcome written with the same token.
pub fn transition(from: Option<State>, event: Event, token_matches: bool) -> Result<State, TransitionError> {
    use State::{Completed, Failed, Processing, Unknown};
    let Some(from) = from else {
        return if event == Event::Claim { Ok(Processing) } else { Err(TransitionError::InvalidState) };
    };
    if !token_matches {
        return Err(TransitionError::Fenced);
    }
    match (event, from) {
        // The claimant has already decided that the record may be replaced, and the matching token
        // and state prove that it has not changed since. `Processing` is replaced only after its claim
        // has expired.
        (Event::Claim, Completed | Failed | Unknown | Processing) => Ok(Processing),
        // A late outcome is accepted until the record is reclaimed, even if an operator resolved it
        // as `failed`.
        (Event::Complete, Processing | Unknown | Failed) | (Event::ResolveCompleted, Unknown) => Ok(Completed),
        (Event::Fail | Event::Release, Processing | Unknown) | (Event::ResolveFailed, Unknown) => Ok(Failed),
        (Event::MarkUnknown(_) | Event::Revert(_) | Event::ExpireClaim, Processing) => Ok(Unknown),
        (Event::Complete, Completed)
        | (Event::Fail | Event::Release, Failed)
        | (Event::MarkUnknown(_) | Event::Revert(_) | Event::ExpireClaim, Unknown) => {
            Err(TransitionError::AlreadyWritten)
        }
        (Event::Fail | Event::Release, Completed)
        | (Event::MarkUnknown(_) | Event::Revert(_) | Event::ExpireClaim, Completed | Failed)
        | (Event::ResolveCompleted | Event::ResolveFailed, Processing | Completed | Failed) => {
            Err(TransitionError::InvalidState)
        }
    }
}
