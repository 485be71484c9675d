//! Ends this node's claims whose outcome the store has lost (protocol rule D3).
//!
//! A failover can keep a claim but lose its outcome. The record is then `processing` again, and this
//! node's heartbeat would keep it valid until its deadline. Only the owner can tell that nothing is running.

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{Cause, Event, Record, State};
use oncekey_store::{Filter, Outcome, RetrySchedule, StoreError};
use tokio::time::sleep;

use super::node::Node;

const PAGE_SIZE: u32 = 1000;

/// Checks the node's claims twice per lease, until the future is dropped.
pub(super) async fn run(node: Arc<Node>) {
    loop {
        sleep(node.settings.lease / 2).await;
        if let Err(error) = check(&node).await {
            tracing::debug!(%error, "cannot check for lost outcomes; retrying at the next interval");
        }
    }
}

async fn check(node: &Node) -> Result<(), StoreError> {
    let (owner, older_than) = (Some(node.lease.owner), Some(node.settings.lease / 3));
    let filter = Filter { state: Some(State::Processing), owner, older_than, ..Filter::default() };
    let mut cursor = None;
    loop {
        let mut page = node.store.list(&filter, cursor, PAGE_SIZE).await?;
        page.records.retain(|listed| !node.flights.may_hold_claim(listed.record.identity.id()));
        for listed in page.records {
            // The attempt may have ended after the listing. Now that it is over, read what it left.
            let found = node.store.get(listed.record.identity.id()).await?;
            if let Some(found) =
                found.filter(|found| found.record.token == listed.record.token && filter.matches(found))
                && !node.writer.late_claims.will_end(&found.record)
            {
                end(node, &found.record).await?;
            }
        }
        cursor = page.next;
        if cursor.is_none() {
            return Ok(());
        }
    }
}

/// Ends a claim as if it had expired.
async fn end(node: &Node, record: &Record) -> Result<(), StoreError> {
    let id = record.identity.id();
    tracing::warn!(operation = %id, "ending a claim whose outcome the store has lost");
    let schedule = RetrySchedule { delay: Duration::ZERO, attempts: record.attempts };
    if record.is_safe_to_retry() && node.store.reschedule(id, record.token, schedule).await? {
        return Ok(());
    }
    let event = if record.is_safe_to_retry() { Event::Fail } else { Event::MarkUnknown(Cause::OwnerLost) };
    node.store.finish(id, record.token, Outcome { event, response: None }).await.map(drop)
}
