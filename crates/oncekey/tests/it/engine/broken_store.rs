//! Deliberately buggy stores for negative controls.
//!
//! A negative control repeats a test's scenario with a bug, to show that the test would detect it.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncekey_core::{Namespace, OwnerId, RecordId, Timestamp, Token};
use oncekey_store::{
    Claim, ClaimResult, Guarantee, Outcome, RecordSnapshot, Resolution, ResolveResult, Store, StoreError, StoreHandle,
    SweepStats, WriteResult,
};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum StoreBug {
    GrantsAllClaims,
    /// Acknowledges outcomes without writing them.
    DropsOutcomes,
    IgnoresTokens,
    /// Reports every owner as alive.
    IgnoresLeases,
}

pub(crate) struct BrokenStore {
    inner: Arc<dyn Store>,
    bug: StoreBug,
}

impl BrokenStore {
    pub(crate) fn new(inner: Arc<dyn Store>, bug: StoreBug) -> Self {
        Self { inner, bug }
    }

    fn with_lease_bug(&self, snapshot: RecordSnapshot) -> RecordSnapshot {
        RecordSnapshot { owner_alive: snapshot.owner_alive || self.bug == StoreBug::IgnoresLeases, ..snapshot }
    }
}

#[async_trait]
impl Store for BrokenStore {
    async fn claim(&self, claim: Claim) -> Result<ClaimResult, StoreError> {
        match self.inner.claim(claim).await? {
            ClaimResult::Exists(snapshot) if self.bug == StoreBug::GrantsAllClaims => {
                Ok(ClaimResult::Granted { attempt: 1, now: snapshot.now })
            }
            ClaimResult::Exists(snapshot) => Ok(ClaimResult::Exists(Box::new(self.with_lease_bug(*snapshot)))),
            granted @ ClaimResult::Granted { .. } => Ok(granted),
        }
    }

    async fn record_outcome(&self, id: RecordId, token: Token, outcome: Outcome) -> Result<WriteResult, StoreError> {
        let Some(snapshot) = self.inner.get(id).await? else { return Ok(WriteResult::Fenced(None)) };
        match self.bug {
            StoreBug::DropsOutcomes => {
                let expires = snapshot.now.after(Duration::from_hours(1));
                Ok(WriteResult::Written { expires, now: snapshot.now })
            }
            StoreBug::IgnoresTokens => self.inner.record_outcome(id, snapshot.record.token, outcome).await,
            StoreBug::GrantsAllClaims | StoreBug::IgnoresLeases => self.inner.record_outcome(id, token, outcome).await,
        }
    }

    async fn get(&self, id: RecordId) -> Result<Option<RecordSnapshot>, StoreError> {
        Ok(self.inner.get(id).await?.map(|snapshot| self.with_lease_bug(snapshot)))
    }

    async fn get_metadata(&self, ids: &[RecordId]) -> Result<Vec<RecordSnapshot>, StoreError> {
        Ok(self.inner.get_metadata(ids).await?.into_iter().map(|snapshot| self.with_lease_bug(snapshot)).collect())
    }

    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError> {
        self.inner.heartbeat(owner, lease).await
    }

    async fn release_lease(&self, owner: OwnerId) -> Result<(), StoreError> {
        self.inner.release_lease(owner).await
    }

    async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError> {
        self.inner.sweep(now, limit).await
    }

    async fn add_replays(&self, replays: &[(RecordId, u32)]) -> Result<(), StoreError> {
        self.inner.add_replays(replays).await
    }

    async fn resolve(&self, id: RecordId, resolution: Resolution) -> Result<ResolveResult, StoreError> {
        self.inner.resolve(id, resolution).await
    }

    async fn guarantee(&self) -> Result<Guarantee, StoreError> {
        self.inner.guarantee().await
    }

    fn namespace(&self) -> &Namespace {
        self.inner.namespace()
    }

    fn describe(&self) -> String {
        self.inner.describe()
    }

    fn into_handle(self: Arc<Self>) -> StoreHandle {
        StoreHandle::minimal(self)
    }
}
