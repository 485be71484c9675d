//! Moving records between stores, for `oncekey copy`.
//!
//! Two stores with the same records must never serve at once, because each would grant its own
//! claims and run the same queued operations. A copy therefore leaves a [`CopyMarker`] in both
//! stores, and a store refuses leases while its marker says that it is out of service.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use async_trait::async_trait;
use oncekey_core::{Namespace, Record, RecordId, RecordedResponse, Timestamp, Token};

use crate::{AuditEntry, Cursor, QueuedRequest, StoreAdmin, StoreError};

/// The maximum number of records in an [`ExportPage`].
pub const PAGE_RECORDS: u16 = 500;

/// The size at which an [`ExportPage`] is full, in bytes of responses and requests. The last record
/// may exceed it.
pub const PAGE_BYTES: u32 = 4 * 1024 * 1024;

/// Reads and writes records exactly as they are stored.
///
/// Only durable backends implement this trait. Wrappers do not, so encrypted data stays encrypted.
/// Every call can be repeated after an error or a cancellation.
#[async_trait]
pub trait StoreTransfer: StoreAdmin {
    /// Lists the namespaces that may have data in the underlying database, possibly by a full scan.
    async fn namespaces(&self) -> Result<Vec<Namespace>, StoreError>;

    /// Returns whether a node of any namespace holds a valid lease.
    async fn has_leases(&self) -> Result<bool, StoreError>;

    /// Returns the marker, which all namespaces share.
    async fn copy_marker(&self) -> Result<Option<CopyMarker>, StoreError>;

    /// Replaces or removes the marker. A concurrent heartbeat either sees the new marker or is
    /// seen by the next call to [`has_leases`](Self::has_leases).
    async fn set_copy_marker(&self, marker: Option<&CopyMarker>) -> Result<(), StoreError>;

    /// Reads a page of this namespace's records. Fails with `Corrupt` instead of skipping a record.
    /// The store must not change between pages.
    async fn export(&self, cursor: Option<Cursor>) -> Result<ExportPage, StoreError>;

    /// Inserts the records that do not exist yet, each atomically with its response and request.
    /// They must belong to this namespace.
    ///
    /// Existing records are never changed. Returns the IDs of those with a different token or state.
    async fn import(&self, records: Vec<ExportedRecord>) -> Result<Vec<RecordId>, StoreError>;

    /// Appends audit entries in order, skipping those that an earlier call has imported.
    async fn import_audit_log(&self, entries: Vec<AuditEntry>) -> Result<(), StoreError>;
}

/// A page of exported records.
#[derive(Clone, Debug, Default)]
pub struct ExportPage {
    /// The records. A page may be empty without being the last one.
    pub records: Vec<ExportedRecord>,
    /// The cursor for the next page, or `None` on the last page.
    pub next: Option<Cursor>,
}

/// A record and all data that is stored with it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExportedRecord {
    /// The record.
    pub record: Record,
    /// The recorded response.
    pub response: Option<Arc<RecordedResponse>>,
    /// The queue entry of an unfinished queued operation.
    pub queued: Option<QueueEntry>,
}

/// A queued request and its schedule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueueEntry {
    /// The request to execute.
    pub request: QueuedRequest,
    /// The token of the claim that enqueued the operation.
    pub token: Token,
    /// When the operation was accepted.
    pub since: Timestamp,
    /// When a reserved or rescheduled operation is due again.
    pub due: Option<Timestamp>,
}

/// Marks a store as the source or destination of a copy. `Display` and `FromStr`
/// convert to and from the stored form.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CopyMarker {
    /// The store's role and the progress of the copy.
    pub stage: CopyStage,
    /// A random number that both stores of a copy share.
    pub copy_id: u64,
    /// The other store's location, for messages.
    pub peer: String,
}

/// The stages of a copy, in the order in which they are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CopyStage {
    /// The source is being read.
    Retiring,
    /// The destination is being written.
    Incomplete,
    /// All data of the source has been copied.
    Retired,
    /// The destination has all data. This is the only stage in which a store grants leases.
    Complete,
}

impl CopyStage {
    const ALL: [Self; 4] = [Self::Retiring, Self::Incomplete, Self::Retired, Self::Complete];

    const fn name(self) -> &'static str {
        match self {
            Self::Retiring => "retiring",
            Self::Incomplete => "incomplete",
            Self::Retired => "retired",
            Self::Complete => "complete",
        }
    }
}

impl CopyMarker {
    /// Fails with `Misconfigured` and instructions for the operator if the store is out of service.
    pub fn check_in_service(&self) -> Result<(), StoreError> {
        let peer = &self.peer;
        let message = match self.stage {
            CopyStage::Complete => return Ok(()),
            CopyStage::Retiring => format!(
                "the store is retired, and its copy to {peer} has not finished; run the same `oncekey copy` again, \
                 or give up the copy with `oncekey copy --reactivate URL` on this store"
            ),
            CopyStage::Incomplete => format!(
                "the store is incomplete, because the copy from {peer} has not finished; run the same \
                 `oncekey copy` again"
            ),
            CopyStage::Retired => format!(
                "the store is retired, because it was copied to {peer}; use that store, or, if no gateway has \
                 used it, go back with `oncekey copy --reactivate URL` on this store"
            ),
        };
        Err(StoreError::Misconfigured(message.into()))
    }
}

impl fmt::Display for CopyMarker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.stage.name(), self.copy_id, self.peer)
    }
}

impl FromStr for CopyMarker {
    type Err = StoreError;

    fn from_str(text: &str) -> Result<Self, StoreError> {
        let parse = || {
            let (name, rest) = text.split_once(' ')?;
            let (copy_id, peer) = rest.split_once(' ')?;
            let stage = CopyStage::ALL.into_iter().find(|stage| stage.name() == name)?;
            Some(Self { stage, copy_id: copy_id.parse().ok()?, peer: peer.to_owned() })
        };
        parse().ok_or_else(|| StoreError::Misconfigured(format!("invalid copy marker {text:?}").into()))
    }
}

/// Applies [`CopyMarker::check_in_service`] to the stored form of a marker, if there is one.
pub fn check_in_service(marker: Option<&str>) -> Result<(), StoreError> {
    marker.map_or(Ok(()), |marker| marker.parse::<CopyMarker>()?.check_in_service())
}
