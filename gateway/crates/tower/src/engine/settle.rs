//! Decides how an attempt ends: what is written to the record, and what the calls receive.
//!
//! [`settle`] and [`settle_fenced`] are pure functions. They cover both at-most-once and transactional attempts.

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::policy::ResponseClass;
use oncekey_core::{Fingerprint, RecordedResponse};
use oncekey_store::{Cause, Event, Outcome, RecordSnapshot, State, Token};

use super::call::{Classified, Failure};
use super::reply::{Replies, Reply};
use crate::policy::Policy;

/// The facts about a granted claim that affect how its attempt ends.
#[derive(Clone, Copy)]
pub(super) struct Granted {
    pub(super) token: Token,
    /// The attempt number, starting at 1.
    pub(super) number: u32,
    /// If an earlier attempt may have taken effect, the reason why its outcome is unknown.
    pub(super) earlier_cause: Option<Cause>,
    /// The time since the operation's first claim.
    pub(super) age: Duration,
}

impl Granted {
    /// Returns a copy whose `age` is greater by `elapsed`.
    pub(super) fn after(self, elapsed: Duration) -> Self {
        Self { age: self.age.saturating_add(elapsed), ..self }
    }

    /// Returns whether it is too late to repeat an attempt whose outcome is unknown, because `retry_window` has passed.
    ///
    /// Repeating such an attempt is safe only while the upstream remembers the idempotency key. After the window, it
    /// may have forgotten the key, and would then perform the operation twice.
    pub(super) fn is_too_late(self, policy: &Policy) -> bool {
        self.earlier_cause.is_some() && self.age >= policy.retry_window
    }
}

/// How an attempt ends, provided that the store accepts the write.
pub(super) struct Settlement {
    pub(super) outcome: Outcome,
    pub(super) replies: Replies,
    /// The response that the upstream sent.
    pub(super) sent: Option<Arc<RecordedResponse>>,
}

/// Chooses the outcome to write and the replies to send, from the result of an attempt.
///
/// On a transactional route, the application records a success itself. The store then accepts the outcome chosen here
/// only if the application has not committed. Once that outcome is written, the application can no longer commit.
pub(super) fn settle(policy: &Policy, claim: Granted, result: Result<&Classified, &Failure>) -> Settlement {
    use ResponseClass::{Completed, Failed, Released, Unknown};

    let is_transactional = policy.transactional;
    // First choose the event as if this were the only attempt. `event`, below, corrects it for earlier attempts.
    let shown = match result {
        // The request was never sent, for example because the connection was refused.
        Err(Failure::NotSent(_)) => Event::Fail,
        // No response arrived, because of a timeout, a lost connection or a panic. A transactional attempt is safe to
        // repeat, because writing `Fail` stops it from committing. Any other attempt may have taken effect.
        Err(Failure::Lost(..)) if is_transactional => Event::Fail,
        Err(Failure::Lost(cause, _)) => Event::MarkUnknown(*cause),
        Ok(Classified { response, class, conclusive, .. }) => match (class, response.status.as_u16()) {
            // The application reported a success, so it should have completed the record itself. If it has not, the
            // outcome is unknown, because the application may have written outside the transaction. If it has, the
            // store rejects this event.
            _ if is_transactional && *conclusive => Event::MarkUnknown(Cause::NotCommitted),
            // By default a 401, 403 or 415. Deleting the record frees the key.
            (Released, _) => Event::Release,
            // On a transactional route, an error means that nothing was committed, so a retry may execute. A 2xx that
            // reaches this arm is an error too, because gRPC sends its errors with status 200.
            (Unknown, _) | (_, 200..300 | 500..600) if is_transactional => Event::Fail,
            // By default a 408, 502, 504, or a 503 without `Retry-After`.
            (Unknown, status @ 400..) => Event::MarkUnknown(Cause::Status(status)),
            (Unknown, _) => Event::MarkUnknown(Cause::Reported),
            // By default a 425, 429, or a 503 with `Retry-After`. A retry executes again.
            (Failed, _) => Event::Fail,
            // Any other response is replayed. That includes a 500, because the handler may have done
            // part of its work.
            (Completed, _) => Event::Complete,
        },
    };

    let responded = result.ok();
    let was_sent = !matches!(result, Err(Failure::NotSent(_)));
    let is_conclusive = responded.is_some_and(|responded| responded.conclusive);
    // If an earlier attempt may have taken effect, keep the record `unknown`, unless this response is a success or
    // declares its outcome. A failure of this attempt says nothing about the earlier one (protocol rule E14).
    let event = match (claim.earlier_cause, shown) {
        // Do not count an attempt that the upstream has turned away because it still holds the earlier one's claim.
        // Retries would otherwise exhaust `max_attempts` before that claim expires, and the order would never finish.
        (Some(cause), _) if responded.is_some_and(|responded| responded.is_in_progress) => Event::Revert(cause),
        (None, _) | (_, Event::MarkUnknown(_)) => shown,
        _ if is_conclusive => shown,
        (Some(cause), _) if was_sent => Event::MarkUnknown(cause),
        (Some(cause), _) => Event::Revert(cause),
    };

    let is_released = responded.is_some_and(|responded| responded.class == Released);
    let sent = responded.map(|responded| Arc::clone(&responded.response));
    let replies = match (event, &sent) {
        // Do not deliver a success that was not committed. Only an operator can resolve the record (protocol rule X5).
        (Event::MarkUnknown(Cause::NotCommitted), _) => Replies::shared(Reply::Unknown { recoverable: false }),
        (Event::MarkUnknown(_) | Event::Revert(_), _) => {
            let attempts = if matches!(event, Event::Revert(_)) { claim.number - 1 } else { claim.number };
            let reply = Reply::Unknown { recoverable: policy.can_recover(attempts, claim.age) };
            Replies { reply, original: responded.map(|_| Unknown), is_shared: true }
        }
        // Share the response with the followers, unless it released the key. A follower may have valid credentials
        // although the leader got a 401, so it sends its own request.
        (_, Some(response)) => Replies {
            reply: replay(response, event != Event::Complete),
            original: Some(if event == Event::Complete {
                Completed
            } else if is_released {
                Released
            } else {
                Failed
            }),
            is_shared: !is_released,
        },
        (_, None) if was_sent => Replies::shared(Reply::NotCommitted),
        (_, None) => Replies::private(Reply::NotExecuted),
    };
    let response = sent.clone().filter(|_| matches!(event, Event::Complete | Event::Fail));
    Settlement { outcome: Outcome { event, response }, replies, sent }
}

/// Chooses new replies after the store has refused to write an attempt's outcome, because the record had changed.
///
/// `fingerprint` is the fingerprint that the record had when it was claimed. `found` is the record as it is now.
pub(super) fn settle_fenced(
    policy: &Policy,
    claim: Granted,
    settlement: Settlement,
    fingerprint: &Fingerprint,
    found: Option<&RecordSnapshot>,
) -> Replies {
    let Settlement { outcome, replies, sent, .. } = settlement;
    // The application committed first. Deliver its HTTP response only if the status and body equal the committed ones,
    // and otherwise replay the committed response.
    if let Some(committed) = committed_response(policy, claim, found) {
        let is_same = sent.is_some_and(|sent| sent.status == committed.status && sent.body == committed.body);
        let original = is_same.then_some(ResponseClass::Completed);
        return Replies { reply: replay(committed, false), original, is_shared: true };
    }
    // If an operator or another attempt has replaced this claim, reply with the record's current result. Do not do so
    // after a response that releases the key, such as a 401, because that client may not be allowed to see the result.
    let successor = found.filter(|found| found.record.token != claim.token && outcome.event != Event::Release);
    let current = successor.and_then(|found| match (found.record.state, &found.response) {
        _ if found.is_encrypted() => Some(Reply::Unreadable),
        _ if found.record.fingerprint != *fingerprint => None,
        (State::Completed, Some(response)) => Some(replay(response, false)),
        _ if policy.transactional => None,
        (State::Failed, Some(response)) => Some(replay(response, true)),
        (State::Unknown, _) => {
            Some(Reply::Unknown { recoverable: policy.can_recover(found.record.attempts, found.record.age(found.now)) })
        }
        _ => Some(Reply::InProgress),
    });
    match current {
        Some(reply) => Replies::shared(reply),
        // Withhold this unrecorded response. Another attempt may still commit a different one, and a key must never
        // have two responses.
        None if policy.transactional && outcome.event == Event::Complete => Replies::private(Reply::NotCommitted),
        // The caller keeps its reply. The followers do not get it as a replay, because it was not recorded.
        None => Replies { is_shared: false, ..replies },
    }
}

/// Returns the response that the application committed under `claim`.
pub(super) fn committed_response<'a>(
    policy: &Policy,
    claim: Granted,
    found: Option<&'a RecordSnapshot>,
) -> Option<&'a Arc<RecordedResponse>> {
    let found = found.filter(|found| found.record.token == claim.token && found.record.state == State::Completed)?;
    found.response.as_ref().filter(|_| policy.transactional)
}

fn replay(response: &Arc<RecordedResponse>, retryable: bool) -> Reply {
    Reply::Replayed { response: Arc::clone(response), waited: true, retryable }
}

#[cfg(test)]
mod tests {
    use crate::policy::OnUnknown;
    use http::{HeaderMap, StatusCode};
    use oncekey_core::response::RecordedBody;
    use oncekey_testkit::store::samples;

    use super::super::attempt::NotExecuted;
    use super::super::decide::tests::snapshot;
    use super::*;

    /// A deviation from the base case: the first attempt of a client's call, with default settings.
    #[derive(Clone, Copy, Debug, PartialEq)]
    enum Given {
        Transactional,
        LastAttempt,
        PastRetryWindow,
        /// The body or the trailers report an error.
        ErrorInBody,
        /// The upstream sends oncekey's own `in-progress`.
        InProgress,
        /// The second attempt, under `on_unknown = "retry"`, after the first lost its owner.
        Takeover,
        /// The record that a fenced write finds has this attempt's token, instead of a successor's.
        SameToken,
        OtherRequest,
        OtherBody,
        Encrypted,
    }

    const NOT_SENT: u16 = 0;
    const TIMEOUT: u16 = 1;

    fn attempt(status: u16, given: &[Given]) -> (Policy, Granted, Settlement) {
        let is_takeover = given.contains(&Given::Takeover);
        let policy = Policy {
            transactional: given.contains(&Given::Transactional),
            on_unknown: if is_takeover { OnUnknown::Retry } else { OnUnknown::Hold },
            ..Policy::default()
        };
        let claim = Granted {
            token: Token::from_bytes([1; 16]),
            number: if given.contains(&Given::LastAttempt) { policy.max_attempts } else { 1 + u32::from(is_takeover) },
            earlier_cause: is_takeover.then_some(Cause::OwnerLost),
            age: if given.contains(&Given::PastRetryWindow) { policy.retry_window } else { Duration::ZERO },
        };
        let result = match StatusCode::from_u16(status) {
            Err(_) if status == NOT_SENT => Err(Failure::NotSent(NotExecuted::because("refused"))),
            Err(_) => Err(Failure::Lost(Cause::Timeout, String::new())),
            Ok(status) => Ok(Classified {
                response: RecordedResponse::new(status, &HeaderMap::new(), RecordedBody::NotStored, &policy.recording)
                    .into(),
                class: policy.recording.classify(status, false),
                conclusive: status.is_success() && !given.contains(&Given::ErrorInBody),
                is_in_progress: given.contains(&Given::InProgress),
            }),
        };
        let settlement = settle(&policy, claim, result.as_ref());
        (policy, claim, settlement)
    }

    /// Describes what the leader's call gets, and what its followers get.
    fn describe(replies: Replies) -> String {
        let reply = match replies.reply {
            Reply::Replayed { retryable: true, .. } => "failure".to_owned(),
            Reply::Replayed { .. } => "replay".to_owned(),
            Reply::Unknown { recoverable } => (if recoverable { "recoverable" } else { "unknown" }).to_owned(),
            other => format!("{other:?}"),
        };
        let leader = if replies.original.is_some() { "original" } else { &reply };
        format!("{leader}; {}", if replies.is_shared { &reply } else { "start again" })
    }

    #[test]
    fn settlement_table() {
        use Given::*;

        // The text is the write, followed by the replies.
        let table: &[(u16, &[Given], &str)] = &[
            (201, &[], "Complete; original; replay"),
            (500, &[], "Complete; original; replay"),
            (429, &[], "Fail; original; failure"),
            (401, &[], "Release; original; start again"),
            (502, &[], "MarkUnknown(Status(502)); original; unknown"),
            (TIMEOUT, &[], "MarkUnknown(Timeout); unknown; unknown"),
            (NOT_SENT, &[], "Fail; NotExecuted; start again"),
            // Only a success ends the uncertainty about an earlier attempt.
            (201, &[Takeover], "Complete; original; replay"),
            (409, &[Takeover], "MarkUnknown(OwnerLost); original; recoverable"),
            (401, &[Takeover], "MarkUnknown(OwnerLost); original; recoverable"),
            (TIMEOUT, &[Takeover, LastAttempt], "MarkUnknown(Timeout); unknown; unknown"),
            (NOT_SENT, &[Takeover, LastAttempt], "Revert(OwnerLost); recoverable; recoverable"),
            (503, &[Takeover, LastAttempt, InProgress], "Revert(OwnerLost); original; recoverable"),
            (409, &[Takeover, PastRetryWindow, InProgress], "Revert(OwnerLost); original; unknown"),
            (429, &[InProgress], "Fail; original; failure"),
            (TIMEOUT, &[Takeover, PastRetryWindow], "MarkUnknown(Timeout); unknown; unknown"),
            // A transaction that has not committed has had no effect.
            (201, &[Transactional], "MarkUnknown(NotCommitted); unknown; unknown"),
            (201, &[Transactional, Takeover], "MarkUnknown(NotCommitted); unknown; unknown"),
            (200, &[Transactional, ErrorInBody], "Fail; original; failure"),
            (422, &[Transactional], "Complete; original; replay"),
            (401, &[Transactional], "Release; original; start again"),
            (500, &[Transactional], "Fail; original; failure"),
            (502, &[Transactional], "Fail; original; failure"),
            (TIMEOUT, &[Transactional], "Fail; NotCommitted; NotCommitted"),
            (TIMEOUT, &[Transactional, Takeover], "MarkUnknown(OwnerLost); recoverable; recoverable"),
        ];
        for (status, given, expected) in table {
            let (.., Settlement { outcome, replies, .. }) = attempt(*status, given);
            assert_eq!(replies.original == Some(ResponseClass::Completed), outcome.event == Event::Complete);
            assert_eq!(format!("{:?}; {}", outcome.event, describe(replies)), *expected, "{status} {given:?}");
        }
    }

    #[test]
    fn takeover_becomes_too_late_while_it_waits() {
        let (policy, claim, _) = attempt(201, &[Given::Takeover]);
        let half = policy.retry_window / 2;
        assert!(!claim.after(half).is_too_late(&policy));
        assert!(claim.after(half).after(half).is_too_late(&policy));
    }

    #[test]
    fn fenced_settlement_table() {
        use Given::*;
        use State::*;

        // The state is that of the record which rejected the write. Its response has the status 201.
        let table: &[(u16, &[Given], State, &str)] = &[
            (201, &[], Completed, "replay; replay"),
            (201, &[], Failed, "failure; failure"),
            (201, &[], Unknown, "unknown; unknown"),
            (201, &[], Processing, "InProgress; InProgress"),
            (201, &[Encrypted], Completed, "Unreadable; Unreadable"),
            (201, &[OtherRequest], Completed, "original; start again"),
            (201, &[SameToken], Completed, "original; start again"),
            (401, &[], Completed, "original; start again"),
            // A client of a transactional route gets a final response only if it is the committed one.
            (201, &[Transactional, SameToken], Completed, "original; replay"),
            (201, &[Transactional, SameToken, OtherBody], Completed, "replay; replay"),
            (500, &[Transactional, SameToken], Completed, "replay; replay"),
            (201, &[Transactional, SameToken], Failed, "unknown; start again"),
            (201, &[Transactional], Completed, "replay; replay"),
            (422, &[Transactional], Processing, "NotCommitted; start again"),
            (500, &[Transactional], Failed, "original; start again"),
        ];
        for &(status, given, state, expected) in table {
            let (policy, claim, settlement) = attempt(status, given);
            let mut found = snapshot(state);
            let fingerprint = found.record.fingerprint.clone();
            found.response = attempt(201, &[]).2.sent;
            for given in given {
                match given {
                    SameToken => found.record.token = claim.token,
                    OtherRequest => found.record.fingerprint = samples::other_fingerprint(),
                    OtherBody => found.response = Some(samples::response("other")),
                    Encrypted => found.record.fingerprint = Fingerprint::encrypted(b"ciphertext"),
                    _ => {}
                }
            }
            let replies = settle_fenced(&policy, claim, settlement, &fingerprint, Some(&found));
            assert_eq!(describe(replies), expected, "{status} {given:?} {state}");
        }
    }
}
