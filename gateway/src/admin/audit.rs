//! JSON representations of the audit log, shared by the API and the CLI.

use oncekey_store::{AuditChange, AuditEntry};
use serde::Serialize;
use utoipa::ToSchema;

use crate::admin::schema::{AuditAction, AuditSource, RecordState};

/// An audit log entry. Fields that do not apply are null, such as the record fields of a sweep.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = AuditEntry)]
pub(crate) struct AuditView {
    /// The time of the action, from the store's clock.
    #[schema(format = DateTime)]
    pub(crate) at: String,
    /// `resolve`, `purge` or `sweep`.
    #[schema(value_type = AuditAction)]
    pub(crate) action: &'static str,
    /// The record's operation ID.
    #[schema(required, format = "uuid")]
    pub(crate) id: Option<String>,
    /// The record's namespace.
    #[schema(required)]
    pub(crate) namespace: Option<String>,
    /// The record's scope value.
    #[schema(required)]
    pub(crate) scope: Option<String>,
    /// The source of the scope.
    #[schema(required)]
    pub(crate) scope_source: Option<String>,
    /// The record's key.
    #[schema(required)]
    pub(crate) key: Option<String>,
    /// The record's route.
    #[schema(required)]
    pub(crate) route: Option<String>,
    /// The effective state before the action.
    #[schema(required, value_type = Option<RecordState>)]
    pub(crate) before: Option<&'static str>,
    /// The state after the action. Null for a purge.
    #[schema(required, value_type = Option<RecordState>)]
    pub(crate) after: Option<&'static str>,
    /// The status of the response that the operator supplied for replay.
    #[schema(required)]
    pub(crate) response_status: Option<u16>,
    /// Expired records that a sweep deleted.
    #[schema(required)]
    pub(crate) deleted: Option<u64>,
    /// Expired claims that a sweep marked `unknown`.
    #[schema(required)]
    pub(crate) marked_unknown: Option<u64>,
    /// The API role, or the user who ran the command.
    pub(crate) operator: String,
    /// `api`, `cli`, or `sql` for the SQL interface.
    #[schema(value_type = AuditSource)]
    pub(crate) via: String,
    /// The peer address of an API call.
    #[schema(required)]
    pub(crate) address: Option<String>,
    /// The reason given by the operator.
    #[schema(required)]
    pub(crate) reason: Option<String>,
    /// An ID shared by all entries from the same call or command.
    pub(crate) call_id: String,
}

impl AuditView {
    /// Creates the view of an entry.
    pub(crate) fn new(entry: AuditEntry) -> Self {
        let operator = entry.operator;
        let base = Self {
            at: entry.at.to_string(),
            operator: operator.name,
            via: operator.via,
            address: operator.address,
            reason: operator.reason,
            call_id: operator.call_id,
            ..Self::default()
        };
        match entry.change {
            AuditChange::Sweep { deleted, marked_unknown } => {
                Self { action: "sweep", deleted: Some(deleted), marked_unknown: Some(marked_unknown), ..base }
            }
            AuditChange::Record { subject, before, after, response_status } => Self {
                action: if after.is_some() { "resolve" } else { "purge" },
                id: Some(subject.id.to_string()),
                namespace: Some(subject.namespace),
                scope: Some(subject.scope),
                scope_source: Some(subject.scope_source),
                key: Some(subject.key),
                route: Some(subject.route),
                before: Some(before.name()),
                after: after.map(oncekey_store::State::name),
                response_status,
                ..base
            },
        }
    }
}

/// A page of the audit log.
#[derive(Serialize, ToSchema)]
#[schema(as = AuditList)]
pub(crate) struct AuditListView {
    /// The entries, newest first.
    #[serde(rename = "audit")]
    pub(crate) entries: Vec<AuditView>,
    /// The cursor for the next page. Null on the last page.
    #[schema(required)]
    pub(crate) next: Option<String>,
}
