//! Ends this node's claims whose outcome the store has lost (protocol rule D3).
//!
//! When the store fails over to a replica, the replica may have a claim but lack the outcome that was written later.
//! The record is then `processing` again, and this node's heartbeat would keep the claim valid until its deadline. Only
//! this node, which made the claim, can tell that nothing is running.

use std::time::Duration;

use oncekey_store::{Cause, Event, Filter, Outcome, OwnerId, Record, State, StoreError, StoreHandle};
use tokio::time::sleep;

use super::flight::Flights;
use super::late_claims::LateClaims;

const PAGE_SIZE: u32 = 1000;

/// The parts of a node that tell whether one of its claims is still in use.
pub(super) struct LostOutcomes<'a> {
    pub(super) store: &'a StoreHandle,
    pub(super) owner: OwnerId,
    pub(super) lease: Duration,
    pub(super) flights: &'a Flights,
    pub(super) late_claims: &'a LateClaims,
}

impl LostOutcomes<'_> {
    /// Checks the node's claims twice per lease, until the future is dropped.
    pub(super) async fn run(&self) {
        loop {
            sleep(self.lease / 2).await;
            if let Err(error) = self.check().await {
                tracing::debug!(%error, "cannot check for lost outcomes; retrying at the next interval");
            }
        }
    }

    async fn check(&self) -> Result<(), StoreError> {
        let (owner, older_than) = (Some(self.owner), Some(self.lease / 3));
        let filter = Filter { state: Some(State::Processing), owner, older_than, ..Filter::default() };
        let mut cursor = None;
        loop {
            let mut page = self.store.list(&filter, cursor, PAGE_SIZE).await?;
            page.records.retain(|listed| !self.flights.may_hold_claim(listed.record.identity.id()));
            for listed in page.records {
                // Read the record again, because its attempt may have ended normally since `list` returned it. This
                // node is not executing the operation, so a record that is still `processing` under the same claim has
                // lost its outcome.
                let found = self.store.get(listed.record.identity.id()).await?;
                if let Some(found) =
                    found.filter(|found| found.record.token == listed.record.token && filter.matches(found))
                    && !self.late_claims.will_end(&found.record)
                {
                    self.end(&found.record).await?;
                }
            }
            cursor = page.next;
            if cursor.is_none() {
                return Ok(());
            }
        }
    }

    /// Ends a claim as if it had expired.
    async fn end(&self, record: &Record) -> Result<(), StoreError> {
        let id = record.identity.id();
        tracing::warn!(operation = %id, "ending a claim whose outcome the store has lost");
        let event = if record.is_safe_to_retry() { Event::Fail } else { Event::MarkUnknown(Cause::OwnerLost) };
        self.store.finish(id, record.token, Outcome { event, response: None }).await.map(drop)
    }
}
