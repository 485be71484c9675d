//! The audit log of manual changes.

use std::fmt;
use std::time::Duration;

use oncekey_core::OperationId;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::listing::Cursor;
use crate::{Record, State, Timestamp};

/// The maximum number of audit entries that sweeping retains in each namespace.
pub const MAX_AUDIT_ENTRIES: u64 = 100_000;

/// How long audit entries are retained.
pub const AUDIT_RETENTION: Duration = Duration::from_hours(400 * 24);

/// The author of a manual change. All fields are free text and used only for display.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub struct Operator {
    /// The authenticated role or the operating system user.
    pub name: String,
    /// The interface used: `api`, `cli`, or `sql` for the SQL interface.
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

/// The stored form of an entry. Stores query its fields by name.
#[derive(Deserialize, Serialize)]
struct StoredEntry<O, C> {
    operator: O,
    change: C,
}

impl AuditEntry {
    /// Returns the record that was changed, or `None` for a sweep.
    pub const fn subject(&self) -> Option<&AuditSubject> {
        match &self.change {
            AuditChange::Record { subject, .. } => Some(subject),
            AuditChange::Sweep { .. } => None,
        }
    }

    /// Returns whether this entry of `record` describes the resolution that gave it its current outcome.
    pub fn set_outcome_of(&self, record: &Record) -> bool {
        matches!(self.change, AuditChange::Record { after, .. } if after == Some(record.state))
            && record.times.ended == Some(self.at)
    }

    /// Encodes the entry as JSON, without its time, which stores keep separately.
    pub fn encode(&self) -> String {
        serde_json::json!(StoredEntry { operator: &self.operator, change: &self.change }).to_string()
    }

    /// The inverse of [`encode`](Self::encode). Returns `None` if `json` is not a valid entry.
    pub fn decode(at: Timestamp, json: &[u8]) -> Option<Self> {
        let StoredEntry { operator, change } = serde_json::from_slice(json).ok()?;
        Some(Self { at, operator, change })
    }
}

/// The change described by an audit entry.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(tag = "kind", rename_all = "lowercase")]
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

/// The identity of an audited record at the time of the change. For a corrupt record, only the ID and
/// the namespace are known.
#[derive(Clone, PartialEq, Eq, Deserialize, Serialize)]
pub struct AuditSubject {
    /// The operation ID.
    #[serde(serialize_with = "serialize_id", deserialize_with = "deserialize_id")]
    pub id: OperationId,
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

fn serialize_id<S: Serializer>(id: &OperationId, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(id)
}

fn deserialize_id<'de, D: Deserializer<'de>>(deserializer: D) -> Result<OperationId, D::Error> {
    String::deserialize(deserializer)?.parse().map_err(|_| de::Error::custom("invalid operation ID"))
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
    pub id: Option<OperationId>,
    /// Only this scope value, of any source.
    pub scope: Option<String>,
    /// Only this key.
    pub key: Option<String>,
}

impl AuditFilter {
    /// Returns whether `entry` matches. Sweep entries match only the empty filter.
    pub fn matches(&self, entry: &AuditEntry) -> bool {
        let Some(subject) = entry.subject() else {
            return self.id.is_none() && self.scope.is_none() && self.key.is_none();
        };
        let accepts = |wanted: &Option<String>, text: &str| wanted.as_deref().is_none_or(|wanted| wanted == text);
        self.id.is_none_or(|id| id == subject.id)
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
