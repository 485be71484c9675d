//! Shorthands for store calls that tests make often.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncekey_core::OperationId;
use oncekey_store::{ActionResult, AdminAction, OwnerId, Resolution, Store, StoreError, StoreHandle};

use crate::store::samples;

/// Calls on a handle or a shared store. Operator actions are made by [`samples::operator`].
#[async_trait]
pub trait Actions: Sync {
    /// Returns a handle to the store.
    fn handle(&self) -> StoreHandle;

    /// Ends a lease.
    async fn release_lease(&self, owner: OwnerId) -> Result<(), StoreError> {
        self.handle().heartbeat(owner, Duration::ZERO).await.map(drop)
    }

    /// Resolves one record.
    async fn resolve(&self, id: OperationId, resolution: Resolution) -> Result<ActionResult, StoreError> {
        Ok(self.handle().apply(&[id], &samples::command(AdminAction::Resolve(resolution))).await?[0])
    }

    /// Purges one record.
    async fn purge(&self, id: OperationId) -> Result<ActionResult, StoreError> {
        Ok(self.handle().apply(&[id], &samples::command(AdminAction::Purge)).await?[0])
    }
}

impl Actions for StoreHandle {
    fn handle(&self) -> StoreHandle {
        self.clone()
    }
}

impl<S: Store> Actions for Arc<S> {
    fn handle(&self) -> StoreHandle {
        Arc::clone(self).into()
    }
}
