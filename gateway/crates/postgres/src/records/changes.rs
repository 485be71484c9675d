//! Writes a mixed batch of claims and outcomes.
//!
//! Concurrent writes share one statement and one commit, because the statement overhead and WAL
//! flush cost as much as writing a dozen records.
//!
//! The connection can move to another server between two statements. So each result describes only the
//! statement that produced it, and no statement vouches for another.

use std::sync::Arc;
use std::time::Duration;

use foldhash::HashMap;
use oncekey_core::OperationId;
use oncekey_store::{ClaimRequest, Event, RecordSnapshot, Timestamp};
use tokio_postgres::types::Type;

use crate::connection::{Commit, Session};
use crate::error::PgError;
pub(crate) use crate::records::outcomes::Finish;
use crate::records::{self, Found, claims, outcomes};
use crate::row;
use crate::sql::Statement;
use crate::types::{Params, PgTimestamp};

/// A pending write to one record.
pub(crate) enum Change {
    Claim(Arc<ClaimRequest>),
    Finish(Finish),
    /// Reads the record, and waits until the synchronous standbys have it.
    Confirm(OperationId),
}

impl Change {
    pub(super) fn id(&self) -> OperationId {
        match self {
            Self::Claim(claim) => claim.identity.id(),
            Self::Finish(finish) => finish.id,
            Self::Confirm(id) => *id,
        }
    }

    /// Returns the size of the response's body in bytes.
    pub(super) fn size(&self) -> usize {
        match self {
            Self::Claim(_) | Self::Confirm(_) => 0,
            Self::Finish(finish) => finish.outcome.size(),
        }
    }

    /// Outcomes and their confirmations take priority because a finished response is waiting for them.
    pub(super) fn is_urgent(&self) -> bool {
        matches!(self, Self::Finish(_) | Self::Confirm(_))
    }
}

/// The result of a [`Change`].
pub(crate) enum ChangeResult {
    /// The change was written at `now`. Every statement returns these values after the record's ID.
    Written { attempt: u32, now: Timestamp, expires: Timestamp },
    /// The change has committed, but the wait for the synchronous standbys was cancelled, so a failover could lose it.
    Unconfirmed,
    /// The record that a confirmation has read, or because of which a claim was not attempted.
    Exists(Box<RecordSnapshot>),
}

/// The results of a batch. A change has none if its record is missing or prevents it.
pub(super) type Results = HashMap<OperationId, Result<ChangeResult, PgError>>;

/// Writes claims and then outcomes in one statement.
///
/// This order prevents deadlocks between nodes. A row locked for an outcome blocks only other
/// nodes' claims, and a statement that is blocked on a claim has not yet locked any row for its own
/// outcomes.
static CLAIM_AND_FINISH: Statement = Statement::new(|| {
    format!(
        "WITH claimed AS ({insert_claims}), finished AS ({finish_running})
         SELECT * FROM claimed UNION ALL SELECT * FROM finished",
        insert_claims = *claims::INSERT,
        finish_running = outcomes::finish_running_sql(claims::NEXT_PARAM)
    )
});

/// The moving average of duplicates per thousand claims.
///
/// A duplicate normally takes two statements: an insert that does nothing, and a read. While duplicates
/// are frequent, the read runs first, so that they need no write at all.
#[derive(Debug, Default)]
pub(super) struct DuplicateRate(usize);

impl DuplicateRate {
    /// At this rate, reading first is cheaper than attempting the insert.
    const HIGH: usize = 300;

    fn update(&mut self, claims: &[&ClaimRequest], results: &Results) {
        let is_granted =
            |claim: &ClaimRequest| matches!(results.get(&claim.identity.id()), Some(Ok(ChangeResult::Written { .. })));
        let duplicates = claims.iter().filter(|claim| !is_granted(claim)).count();
        if let Some(rate) = (duplicates * 1000).checked_div(claims.len()) {
            // Each batch has a weight of one eighth, so one unusual batch moves the rate only a little.
            self.0 = (self.0 * 7 + rate) / 8;
        }
    }
}

/// Writes a batch that has at most one change per record and is sorted by ID. Waits up to
/// `lock_timeout` for row locks. Each statement commits by itself and can be repeated. Its results are
/// added to `results`, even if a later statement fails.
pub(super) async fn write(
    batch: &[&Change],
    session: &Session,
    lock_timeout: Duration,
    duplicates: &mut DuplicateRate,
    results: &mut Results,
) -> Result<(), PgError> {
    let (mut claims, mut outcomes, mut unconfirmed) = (Vec::<&ClaimRequest>::new(), Vec::<&Finish>::new(), Vec::new());
    for change in batch {
        match change {
            Change::Claim(claim) => claims.push(claim),
            Change::Finish(finish) => outcomes.push(finish),
            Change::Confirm(id) => unconfirmed.push(*id),
        }
    }
    for ids in unconfirmed.chunks(records::MAX_BATCH) {
        add_existing(ids, records::get_confirmed(session, ids).await?, results);
    }
    let new_params = || {
        let mut params = Params::default();
        params.value(Type::TIMESTAMPTZ, session.server().clock_override());
        params.value(Type::TEXT, lock_timeout.as_millis().max(1).to_string());
        params
    };

    let (replacing, first_claims): (Vec<&ClaimRequest>, Vec<&ClaimRequest>) =
        claims.iter().partition(|claim| claim.replaces.is_some());
    if !replacing.is_empty() {
        let mut params = new_params();
        claims::add_columns(&mut params, &replacing);
        claims::add_expected(&mut params, &replacing);
        run(session, &claims::REPLACE, &params, results).await?;
    }
    if duplicates.0 >= DuplicateRate::HIGH {
        let ids: Vec<_> = first_claims.iter().map(|claim| claim.identity.id()).collect();
        for ids in ids.chunks(records::MAX_BATCH) {
            add_existing(ids, records::get_with_responses(session, ids).await?, results);
        }
    }

    // A replacement may have failed because the expected record was deleted. The key is then free, so
    // such claims are also tried as inserts.
    let mut inserts = claims;
    inserts.retain(|claim| !results.contains_key(&claim.identity.id()));

    // New claims share one statement with ordinary outcomes (the fast path).
    let mut common = outcomes.clone();
    common.retain(|finish| matches!(finish.outcome.event, Event::Complete | Event::Fail));
    let mut params = new_params();
    if !inserts.is_empty() {
        claims::add_columns(&mut params, &inserts);
    }
    if !common.is_empty() {
        outcomes::add_columns(&mut params, &common);
    }
    match (inserts.is_empty(), common.is_empty()) {
        (false, false) => run(session, &CLAIM_AND_FINISH, &params, results).await?,
        (false, true) => run(session, &claims::INSERT, &params, results).await?,
        (true, false) => run(session, &outcomes::FINISH_RUNNING, &params, results).await?,
        (true, true) => {}
    }

    outcomes.retain(|finish| !results.contains_key(&finish.id));
    if !outcomes.is_empty() {
        let mut params = new_params();
        outcomes::add_columns(&mut params, &outcomes);
        outcomes::add_transitions(&mut params, &outcomes);
        run(session, &outcomes::FINISH, &params, results).await?;
    }
    duplicates.update(&first_claims, results);
    Ok(())
}

fn add_existing(ids: &[OperationId], found: Found, results: &mut Results) {
    for (id, found) in ids.iter().zip(found) {
        results.extend(found.transpose().map(|found| (*id, found.map(Box::new).map(ChangeResult::Exists))));
    }
}

async fn run(session: &Session, sql: &'static str, params: &Params<'_>, results: &mut Results) -> Result<(), PgError> {
    let Commit { rows, is_confirmed } = session.commit(sql, &params.to_vec()).await?;
    for row in rows {
        let (PgTimestamp(now), PgTimestamp(expires)) = (row.try_get(2)?, row.try_get(3)?);
        let attempt = row.try_get::<_, i32>(1)?.unsigned_abs();
        let result =
            if is_confirmed { ChangeResult::Written { attempt, now, expires } } else { ChangeResult::Unconfirmed };
        results.insert(row::first_id(&row)?, Ok(result));
    }
    Ok(())
}
