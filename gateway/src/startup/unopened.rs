//! A stand-in for a store that could not be opened yet.

use std::time::Duration;

use async_trait::async_trait;
use oncekey_core::OperationId;
use oncekey_store::{
    AuditFilter, AuditPage, ClaimRequest, ClaimResult, Clock as _, Counting, Cursor, Filter, Gauges, Guarantee,
    Outcome, OwnerId, Page, RecordSnapshot, Store, StoreError, StoreInfo, SweepStats, SystemClock, Timestamp, Token,
    Update, WriteResult,
};

use crate::config::{Settings, StoreUrl};

/// Fails every call, so that the layer answers as in any other outage. Only heartbeats succeed, because an engine
/// needs one to start.
pub(super) struct UnopenedStore(StoreInfo);

impl UnopenedStore {
    pub(super) fn new(settings: &Settings) -> Self {
        Self(StoreInfo {
            namespace: settings.namespace.clone(),
            location: settings.store.to_string(),
            // Transactional routes require a schema. They never use it without a claim.
            has_sql_interface: matches!(settings.store, StoreUrl::Postgres(_)),
        })
    }
}

fn unavailable<T>() -> Result<T, StoreError> {
    Err(StoreError::NotApplied("the store has been unavailable since startup".into()))
}

#[async_trait]
impl Store for UnopenedStore {
    fn info(&self) -> &StoreInfo {
        &self.0
    }

    async fn heartbeat(&self, _: OwnerId, _: Duration) -> Result<Timestamp, StoreError> {
        Ok(SystemClock.now())
    }

    async fn claim(&self, _: ClaimRequest) -> Result<ClaimResult, StoreError> {
        unavailable()
    }

    async fn finish(&self, _: OperationId, _: Token, _: Outcome) -> Result<WriteResult, StoreError> {
        unavailable()
    }

    async fn get(&self, _: OperationId) -> Result<Option<RecordSnapshot>, StoreError> {
        unavailable()
    }

    async fn get_many(&self, _: &[OperationId]) -> Result<Vec<RecordSnapshot>, StoreError> {
        unavailable()
    }

    async fn sweep(&self, _: Timestamp, _: u32) -> Result<SweepStats, StoreError> {
        unavailable()
    }

    async fn add_replays(&self, _: &[(OperationId, u32)]) -> Result<(), StoreError> {
        unavailable()
    }

    async fn guarantee(&self) -> Result<Guarantee, StoreError> {
        unavailable()
    }

    async fn list(&self, _: &Filter, _: Option<Cursor>, _: u32) -> Result<Page, StoreError> {
        unavailable()
    }

    async fn update(&self, _: Vec<Update>) -> Result<Vec<bool>, StoreError> {
        unavailable()
    }

    async fn audit_log(&self, _: &AuditFilter, _: Option<Cursor>, _: u32) -> Result<AuditPage, StoreError> {
        unavailable()
    }

    async fn stats(&self, _: Counting) -> Result<Gauges, StoreError> {
        unavailable()
    }
}
