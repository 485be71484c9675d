//! Reconstructs a record's history from the record and the audit log. No history is stored separately,
//! so earlier attempts are known only by their count.

use oncekey_core::response::RecordedBody;
use oncekey_store::{AuditChange, AuditEntry, OwnerId, Record, RecordSnapshot, State, Timestamp};

use crate::admin::view::{EventView, is_value};

/// The number of most recent audit entries to include in a history.
pub(crate) const MAX_AUDIT_ENTRIES: u32 = 50;

/// Returns a record's events, oldest first, followed by those without a time.
///
/// `state` is the state as of now, which may be ahead of the stored one. `entries` are the record's audit
/// entries, newest first. If the record was purged and recreated, operator actions on the earlier record
/// are included.
pub(crate) fn history(found: &RecordSnapshot, state: State, entries: &[AuditEntry]) -> Vec<EventView> {
    let record = &found.record;
    // If an operator set the outcome, the audit entry describes the same event in more detail.
    let set_by_operator = entries.iter().any(|entry| entry.set_outcome_of(record));
    let mut events = claim_events(record);
    events.extend(outcome_event(found).filter(|_| !set_by_operator));
    events.extend(entries.iter().filter_map(operator_event));
    // The times have a fixed width, so their text sorts correctly. The sort is stable, so the record's events
    // precede audit entries with the same time.
    events.sort_by(|a, b| a.at.cmp(&b.at));
    // The claim has expired, but the store has not marked the record unknown yet, so the event has no
    // time.
    if record.state == State::Processing && state == State::Unknown {
        let detail = "The node is gone or the claim expired; the operation may have taken effect.".to_owned();
        events.push(EventView { at: None, event: "unknown", detail });
    }
    if record.replays > 0 {
        let count = if record.replays == 1 { "once".to_owned() } else { format!("{} times", record.replays) };
        let detail = if is_response_not_stored(found) {
            format!("A retry got 409 response-not-stored {count}.")
        } else {
            format!("The recorded response was replayed {count}.")
        };
        events.push(EventView { at: None, event: "replayed", detail });
    }
    events
}

/// Returns whether the record has a response without its body, which cannot be replayed.
pub(crate) fn is_response_not_stored(found: &RecordSnapshot) -> bool {
    found.response.as_ref().is_some_and(|response| matches!(response.body, RecordedBody::NotStored))
}

fn event(at: Timestamp, event: &'static str, detail: impl Into<String>) -> EventView {
    EventView { at: Some(at.to_string()), event, detail: detail.into() }
}

fn claim_events(record: &Record) -> Vec<EventView> {
    let Record { owner, times, attempts, .. } = record;
    let is_application = *owner == OwnerId::APPLICATION;
    let claimant = if is_application { "the application".to_owned() } else { format!("node {owner}") };
    if is_application && record.transactional && record.lifetimes.run.is_zero() {
        vec![event(times.started, "claimed", "Claimed in the application's own transaction.")]
    } else if *attempts <= 1 {
        vec![event(times.created, "claimed", format!("Claimed by {claimant}."))]
    } else {
        let detail = format!(
            "Attempt {attempts} by {claimant}. Each earlier attempt failed, or had an unknown outcome that an \
             operator or the route's on_unknown setting allowed to be retried."
        );
        vec![event(times.created, "claimed", "Claimed for the first time."), event(times.started, "attempted", detail)]
    }
}

fn outcome_event(found: &RecordSnapshot) -> Option<EventView> {
    let record = &found.record;
    let detail = match record.state {
        State::Processing => return None,
        State::Completed if is_value(found) => {
            "The first closure of run_then committed its value. There is no final response, so a \
            retry runs the second closure. Only the application knows whether the work is still pending."
                .to_owned()
        }
        State::Completed => {
            let status = record.response_status.map_or_else(String::new, |status| format!(" with status {status}"));
            format!("The outcome was recorded{status}.")
        }
        State::Failed => "The operation had no effect or may be retried; the next retry executes it.".to_owned(),
        State::Unknown => "The outcome is unknown; the operation may have taken effect.".to_owned(),
    };
    Some(event(record.times.ended?, record.state.name(), detail))
}

fn operator_event(entry: &AuditEntry) -> Option<EventView> {
    let AuditChange::Record { before, after, .. } = &entry.change else { return None };
    let operator = &entry.operator;
    let from = operator.address.as_deref().map_or_else(String::new, |from| format!(" from {from}"));
    let reason_suffix = operator.reason.as_deref().map_or_else(String::new, |reason| format!(": {reason}"));
    let attribution = format!("by {} ({}{from}){reason_suffix}", operator.name, operator.via);
    Some(match after {
        Some(after) => event(entry.at, "resolved", format!("Resolved from {before} as {after} {attribution}")),
        None => event(entry.at, "purged", format!("Purged while {before} {attribution}")),
    })
}
