//! The markers that `oncekey copy` leaves in a store.
//!
//! Two stores with the same records must never serve at once, because each would grant its own
//! claims and execute the same operations. A copy therefore leaves a [`CopyMarker`] in both
//! stores, and a store refuses leases while its marker says that it is out of service.

use std::fmt;
use std::str::FromStr;

use async_trait::async_trait;
use oncekey_core::Namespace;

use crate::error::{OutOfServiceError, StoreError};

/// The calls that concern a whole database, with all its namespaces.
#[async_trait]
pub trait Transfer: Sync {
    /// Lists the namespaces that may have data in the underlying database, possibly by a full scan.
    async fn namespaces(&self) -> Result<Vec<Namespace>, StoreError>;

    /// Returns the copy marker, and whether any node uses the database.
    async fn copy_status(&self) -> Result<CopyStatus, StoreError>;

    /// Replaces or removes the copy marker. A concurrent heartbeat either sees the new marker or is
    /// seen by the next call to [`copy_status`](Self::copy_status).
    async fn set_copy_marker(&self, marker: Option<&CopyMarker>) -> Result<(), StoreError>;
}

/// Tells whether a store can take part in a copy. All namespaces share it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CopyStatus {
    /// The marker of the latest copy.
    pub marker: Option<CopyMarker>,
    /// Whether any node or any application's claim holds a valid lease.
    pub has_leases: bool,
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
                "the store is retired, and its copy to {peer} has not finished; run the same `oncekey copy` again, or \
                 abandon the copy with `oncekey copy --reactivate URL` on this store"
            ),
            CopyStage::Incomplete => format!(
                "the store is incomplete, because the copy from {peer} has not finished; run the same \
                 `oncekey copy` again"
            ),
            CopyStage::Retired => format!(
                "the store is retired, because it was copied to {peer}; use that store, or, if no gateway has used \
                 it, switch back by running `oncekey copy --reactivate URL` on this store"
            ),
        };
        Err(StoreError::Misconfigured(OutOfServiceError(message).into()))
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
