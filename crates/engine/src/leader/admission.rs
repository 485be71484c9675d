//! Enforces `max_records_per_scope` before claiming.

use oncekey_core::{EffectiveState, Identity, effective_state};
use oncekey_store::StoreError;
use tokio::time::timeout;

use crate::node::Node;

/// Returns whether the quota allows a claim. An existing operation is always allowed, so that it
/// can be replayed or retried in a full scope.
pub(super) async fn check_quota(node: &Node, identity: &Identity) -> Result<bool, StoreError> {
    let Some(quota) = &node.quota else { return Ok(true) };
    let check = async {
        Ok(quota.has_capacity(&*node.store, identity, node.clock.elapsed()).await? || exists(node, identity).await?)
    };
    let result = timeout(node.settings.store_timeout, check).await;
    result.unwrap_or_else(|_| Err(StoreError::NotApplied("the quota check exceeded store_timeout".into())))
}

async fn exists(node: &Node, identity: &Identity) -> Result<bool, StoreError> {
    let requested_at = node.clock.elapsed();
    let Some(snapshot) = node.store.get(identity.id()).await? else { return Ok(false) };
    let trust_clock = node.store_time.observe(snapshot.now, requested_at);
    Ok(effective_state(&snapshot.record, snapshot.now, snapshot.owner_alive, trust_clock) != EffectiveState::Absent)
}
