//! Reconstructs a record's history from the record and the audit log. No history is stored separately,
//! so earlier attempts are known only by their count.

use oncekey_core::{Record, State, Timestamp};
use oncekey_store::{AuditChange, AuditEntry};
use serde::Serialize;
use utoipa::ToSchema;

use crate::admin::schema::EventKind;
use crate::admin::view::RecordView;

/// The number of most recent audit entries to include in a history.
pub const MAX_AUDIT_ENTRIES: u32 = 50;

/// An event in a record's history.
#[derive(Clone, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = Event)]
pub struct EventView {
    /// The time from the store's clock. Null if it was not recorded.
    #[schema(required, format = DateTime)]
    pub at: Option<String>,
    /// The kind of event.
    #[schema(value_type = EventKind)]
    pub event: &'static str,
    /// A one-sentence description of the event.
    pub detail: String,
}

impl std::fmt::Debug for EventView {
    /// Omits the detail, which may contain an operator's reason.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "EventView({} {:?})", self.event, self.at)
    }
}

/// Returns a record's events, oldest first, followed by those without a time.
///
/// `view` supplies the state as of now, which may be ahead of the stored one. `entries` are the
/// record's audit entries, newest first. If the record was purged and recreated, operator actions on
/// the earlier record are included.
pub fn history(record: &Record, view: &RecordView, entries: &[AuditEntry]) -> Vec<EventView> {
    let mut events = claim_events(record);
    if let Some(outcome) = outcome_event(record) {
        // If an operator set the outcome, the audit entry describes the same event in more detail.
        let set_by_operator = entries.iter().any(|entry| is_resolution(entry) && entry.at == outcome.at);
        if !set_by_operator {
            events.push(outcome);
        }
    }
    events.extend(entries.iter().filter_map(operator_event));
    // The sort is stable, so the record's events precede audit entries with the same time.
    events.sort_by_key(|event| event.at);
    let mut events: Vec<_> = events.into_iter().map(Event::into_view).collect();
    // The claim has expired, but the store has not marked the record unknown yet, so the event has no
    // time.
    if record.state == State::Processing && view.state == State::Unknown.name() {
        let detail = "The node is gone or the claim expired; the operation may have taken effect.".to_owned();
        events.push(EventView { at: None, event: "unknown", detail });
    }
    if record.replays > 0 {
        let detail = format!("The recorded response was replayed {}.", format_count(record.replays));
        events.push(EventView { at: None, event: "replayed", detail });
    }
    events
}

/// An event whose time is known.
struct Event {
    at: Timestamp,
    kind: &'static str,
    detail: String,
}

impl Event {
    fn into_view(self) -> EventView {
        EventView { at: Some(self.at.to_string()), event: self.kind, detail: self.detail }
    }
}

fn claim_events(record: &Record) -> Vec<Event> {
    let Record { owner, times, .. } = record;
    if record.is_queued() {
        let detail = match record.attempts {
            0 => "Queued for execution.".to_owned(),
            attempts => format!("Queued for a retry after attempt {attempts}."),
        };
        return vec![Event { at: times.started, kind: "accepted", detail }];
    }
    if record.identity.scope().source() == oncekey_core::sql::SCOPE_SOURCE {
        let detail = "Claimed in the application's own transaction.".to_owned();
        return vec![Event { at: times.created, kind: "claimed", detail }];
    }
    if record.attempts <= 1 {
        let detail = format!("Claimed and executed by node {owner}.");
        return vec![Event { at: times.created, kind: "claimed", detail }];
    }
    let detail = format!(
        "Attempt {} by node {owner}. Each earlier attempt failed, or had an unknown outcome that an operator \
         or the route's on_unknown setting allowed to be retried.",
        record.attempts
    );
    vec![
        Event { at: times.created, kind: "claimed", detail: "Claimed for the first time.".to_owned() },
        Event { at: times.started, kind: "attempted", detail },
    ]
}

fn outcome_event(record: &Record) -> Option<Event> {
    let detail = match record.state {
        State::Processing => return None,
        State::Completed => {
            let status = record.response_status.map_or_else(String::new, |status| format!(" with status {status}"));
            format!("The outcome was recorded{status}.")
        }
        State::Failed => "The operation had no effect or may be retried; the next retry executes it.".to_owned(),
        State::Unknown => "The outcome is unknown; the operation may have taken effect.".to_owned(),
    };
    Some(Event { at: record.times.ended?, kind: record.state.name(), detail })
}

/// Returns whether an operator resolved the record in this entry.
fn is_resolution(entry: &AuditEntry) -> bool {
    matches!(entry.change, AuditChange::Record { after: Some(_), .. })
}

fn operator_event(entry: &AuditEntry) -> Option<Event> {
    let AuditChange::Record { before, after, .. } = &entry.change else { return None };
    let operator = &entry.operator;
    let from = operator.address.as_deref().map_or_else(String::new, |from| format!(" from {from}"));
    let reason_suffix = operator.reason.as_deref().map_or_else(String::new, |reason| format!(": {reason}"));
    let attribution = format!("by {} ({}{from}){reason_suffix}", operator.name, operator.via);
    let (kind, detail) = match after {
        Some(after) => ("resolved", format!("Resolved from {before} as {after} {attribution}")),
        None => ("purged", format!("Purged while {before} {attribution}")),
    };
    Some(Event { at: entry.at, kind, detail })
}

fn format_count(count: u64) -> String {
    if count == 1 { "once".to_owned() } else { format!("{count} times") }
}
