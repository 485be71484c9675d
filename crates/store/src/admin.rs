//! Administrative actions and the audit log.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{RecordId, RecordedResponse, State, Timestamp, Token};

use crate::{Cursor, Filter};

/// The maximum number of records per admin command. It limits how long the transaction blocks other writers.
pub const MAX_ADMIN_BATCH: usize = 100;

/// The maximum number of audit entries that sweeping retains.
pub const MAX_AUDIT_ENTRIES: u64 = 100_000;

/// How long audit entries are retained.
pub const AUDIT_RETENTION: Duration = Duration::from_hours(400 * 24);

/// The actual outcome of an `unknown` operation, as determined by an operator or a probe.
#[derive(Clone, Debug)]
pub enum Resolution {
    /// The operation took effect.
    Completed {
        /// The response to replay.
        response: Arc<RecordedResponse>,
        /// A new random token for the record, which fences off a late outcome.
        token: Token,
    },
    /// The operation did not take effect. The next retry executes it.
    Failed,
}

/// The result of a resolution.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ResolveResult {
    /// The record was resolved.
    Done,
    /// There is no such record, or it has expired.
    NotFound,
    /// The record is in this state and cannot be resolved.
    NotUnknown(State),
}

/// The result of a purge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PurgeResult {
    /// The record was deleted.
    Done,
    /// There is no such record.
    NotFound,
    /// The record is `processing` under a live claim.
    Live,
}

/// An administrative action on records.
#[derive(Clone, Debug)]
pub enum AdminAction {
    /// Resolves records whose effective state is `unknown`. All of them get the same token.
    Resolve(Resolution),
    /// Deletes records unless they are `processing` under a live claim.
    Purge,
}

/// An administrative action and the operator who requested it.
#[derive(Clone, Debug)]
pub struct AdminCommand {
    /// The action to apply.
    pub action: AdminAction,
    /// Skips records that do not match. Evaluated in the same transaction as the change.
    pub filter: Option<Filter>,
    /// The operator to name in each changed record's audit entry. `None` writes no entries.
    pub operator: Option<Operator>,
}

impl AdminCommand {
    /// Creates a command without an operator or a filter.
    pub const fn unaudited(action: AdminAction) -> Self {
        Self { action, filter: None, operator: None }
    }
}

/// The result of an admin command for one record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ActionResult {
    /// The action was applied.
    Done,
    /// The record does not exist or, when resolving, has expired.
    NotFound,
    /// The record cannot be purged because it is `processing` under a live claim.
    Live,
    /// The record cannot be resolved because it is in this state.
    NotUnknown(State),
    /// The record is encrypted but the new response is not: the caller has no encryption keys.
    Encrypted,
    /// The record does not match [`AdminCommand::filter`] or was modified concurrently.
    Unmatched,
}

/// The author of a manual change. All fields are free text and used only for display.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operator {
    /// The authenticated role or the operating system user.
    pub name: String,
    /// The interface used: `api` or `cli`.
    pub via: String,
    /// The origin of the request, if known.
    pub address: Option<String>,
    /// The reason given by the operator.
    pub reason: Option<String>,
    /// A unique ID shared by all changes from one API call or command.
    pub call_id: String,
}

/// An audit log entry for a manual change, written in the same transaction as the change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuditEntry {
    /// The time of the change, by the store's clock.
    pub at: Timestamp,
    /// The operator who made the change.
    pub operator: Operator,
    /// The change.
    pub change: AuditChange,
}

/// The change described by an audit entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AuditChange {
    /// A change to one record.
    Record {
        /// The affected record.
        subject: AuditSubject,
        /// The effective state before the change.
        before: State,
        /// The new state, or `None` if the record was deleted.
        after: Option<State>,
        /// The status of the response that is replayed after the change.
        response_status: Option<u16>,
    },
    /// A manual sweep. It changes no effective state, so its entry is written after the sweep.
    Sweep {
        /// The number of expired records deleted.
        deleted: u64,
        /// The number of expired claims marked `unknown`.
        marked_unknown: u64,
    },
}

/// The identity of an audited record at the time of the change.
#[derive(Clone, PartialEq, Eq)]
pub struct AuditSubject {
    /// The operation id.
    pub id: RecordId,
    /// The namespace.
    pub namespace: String,
    /// The source that the scope was extracted from.
    pub scope_source: String,
    /// The scope value.
    pub scope: String,
    /// The idempotency key.
    pub key: String,
    /// The route's configured path.
    pub route: String,
}

impl fmt::Debug for AuditSubject {
    /// Prints only the ID, because keys must not appear in logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "AuditSubject({})", self.id)
    }
}

/// A filter for audit entries. The default matches all entries.
#[derive(Clone, Debug, Default)]
pub struct AuditFilter {
    /// Only this record.
    pub id: Option<RecordId>,
    /// Only this namespace.
    pub namespace: Option<String>,
    /// Only this scope value, of any source.
    pub scope: Option<String>,
    /// Only this key.
    pub key: Option<String>,
}

impl AuditFilter {
    /// Returns whether `entry` matches. Sweep entries match only the empty filter.
    pub fn matches(&self, entry: &AuditEntry) -> bool {
        let AuditChange::Record { subject, .. } = &entry.change else {
            return self.id.is_none() && self.namespace.is_none() && self.scope.is_none() && self.key.is_none();
        };
        let accepts = |wanted: &Option<String>, text: &str| wanted.as_deref().is_none_or(|wanted| wanted == text);
        self.id.is_none_or(|id| id == subject.id)
            && accepts(&self.namespace, &subject.namespace)
            && accepts(&self.scope, &subject.scope)
            && accepts(&self.key, &subject.key)
    }
}

/// A page of the audit log.
#[derive(Clone, Debug)]
pub struct AuditPage {
    /// The entries, newest first.
    pub entries: Vec<AuditEntry>,
    /// The cursor for the next page, or `None` on the last page.
    pub next: Option<Cursor>,
}
