//! Enforces `max_records_per_scope` before claiming.

use oncekey_core::{EffectiveState, effective_state};
use oncekey_store::ExpectedRecord;
use tokio::time::timeout;

use super::Leader;
use crate::quota::Quota;

pub(super) enum QuotaCheck {
    Allowed,
    Exceeded,
    StoreUnavailable,
}

impl<A: Send + 'static> Leader<A> {
    /// The quota applies only to new records. Existing operations can always be replayed or retried.
    pub(super) async fn check_quota(&self, replaces: Option<&ExpectedRecord>) -> QuotaCheck {
        let Some(quota) = self.node.quota.as_ref().filter(|_| replaces.is_none_or(|expected| expected.expired)) else {
            return QuotaCheck::Allowed;
        };
        match timeout(self.node.settings.store_timeout, self.quota_allows(quota)).await {
            Ok(Ok(true)) => QuotaCheck::Allowed,
            Ok(Ok(false)) => QuotaCheck::Exceeded,
            Ok(Err(error)) => {
                tracing::warn!(operation = %self.guard.id, %error, "cannot count records in scope");
                QuotaCheck::StoreUnavailable
            }
            Err(_) => {
                tracing::warn!(operation = %self.guard.id, "counting records in scope exceeded store_timeout");
                QuotaCheck::StoreUnavailable
            }
        }
    }

    async fn quota_allows(&self, quota: &Quota) -> Result<bool, oncekey_store::StoreError> {
        let identity = &self.call().identity;
        if quota.has_capacity(&*self.node.store, identity, self.node.clock.elapsed()).await? {
            return Ok(true);
        }
        let requested_at = self.node.clock.elapsed();
        let snapshot = self.node.store.get(self.guard.id).await?;
        Ok(snapshot.is_some_and(|snapshot| {
            let trusted = self.node.observe_store_time(snapshot.now, requested_at);
            effective_state(&snapshot.record, snapshot.now, snapshot.owner_alive, trusted) != EffectiveState::Absent
        }))
    }

    pub(super) fn count_new_record(&self) {
        if let Some(quota) = &self.node.quota {
            quota.increment(&self.call().identity);
        }
    }
}
