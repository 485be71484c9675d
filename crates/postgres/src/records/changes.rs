//! Writes a mixed batch of claims and outcomes.
//!
//! Concurrent writes share one statement and one commit, because the statement overhead and WAL
//! flush cost as much as writing a dozen records.

use std::collections::HashMap;
use std::time::Duration;

use oncekey_core::RecordId;
use oncekey_store::StoreError;

use crate::connection::Session;
use crate::connection::writer::{BatchWrite, ItemResult, Writer};
use crate::error::PgError;
use crate::records::claims::{self, ClaimAttempt, DuplicateRate, PendingClaim};
use crate::records::outcomes::{self, OutcomeTimes, PendingOutcome};
use crate::sql::Statement;

/// A pending write to one record.
pub(crate) enum Change {
    Claim(PendingClaim),
    Outcome(PendingOutcome),
}

/// The result of a [`Change`] of the same kind.
pub(crate) enum ChangeResult {
    Claim(ClaimAttempt),
    Outcome(OutcomeTimes),
}

/// Writes claims and then outcomes in one statement.
///
/// This order prevents deadlocks between nodes. A row locked for an outcome blocks only other
/// nodes' claims, and a statement that is blocked on a claim has not yet locked any row for its own
/// outcomes.
///
/// `$1` to `$18` are the parameters of `claims::query_with_claims`, and `$19` to `$24` are `outcomes::OutcomeColumns`.
/// Only the result rows of claims have an attempt count.
static CLAIM_AND_FINISH: Statement = Statement::new(|| {
    format!(
        "WITH claimed AS ({insert_claims}), finished AS ({finish_first_attempts})
         SELECT id, attempts, started_at, NULL::timestamptz FROM claimed
         UNION ALL SELECT * FROM finished",
        insert_claims = *claims::INSERT,
        finish_first_attempts = outcomes::finish_first_attempts_sql(claims::CLAIM_PARAMS + 1)
    )
});

impl Writer<Change> {
    /// Writes a claim. Returns `None` if an existing record prevents it.
    pub(crate) async fn claim(&self, claim: PendingClaim) -> Result<Option<ClaimAttempt>, StoreError> {
        let result = self.run(Change::Claim(claim)).await?;
        Ok(result.and_then(|result| if let ChangeResult::Claim(claim) = result { Some(claim) } else { None }))
    }

    /// Writes an outcome. Returns `None` if the record is missing or its token or state does not match.
    pub(crate) async fn record_outcome(&self, outcome: PendingOutcome) -> Result<Option<OutcomeTimes>, StoreError> {
        let result = self.run(Change::Outcome(outcome)).await?;
        Ok(result.and_then(|result| if let ChangeResult::Outcome(recorded) = result { Some(recorded) } else { None }))
    }
}

impl BatchWrite for Change {
    type Output = ChangeResult;
    type State = DuplicateRate;

    fn id(&self) -> RecordId {
        match self {
            Self::Claim(claim) => claim.id(),
            Self::Outcome(outcome) => outcome.id(),
        }
    }

    fn size(&self) -> usize {
        match self {
            Self::Claim(_) => 0,
            Self::Outcome(outcome) => outcome.size(),
        }
    }

    /// Outcomes take priority because a finished response is waiting for them.
    fn is_urgent(&self) -> bool {
        matches!(self, Self::Outcome(_))
    }

    fn can_wait(&self) -> bool {
        matches!(self, Self::Claim(claim) if claim.is_transactional())
    }

    async fn write(
        batch: &[&Self],
        session: &Session,
        lock_timeout: Duration,
        duplicates: &mut DuplicateRate,
    ) -> Result<Vec<ItemResult<Self>>, PgError> {
        let mut claims = Vec::new();
        let mut outcomes = Vec::new();
        let mut other_outcomes = Vec::new();
        for change in batch {
            match change {
                Self::Claim(claim) => claims.push(claim),
                Self::Outcome(outcome) if outcome.has_fast_path() => outcomes.push(outcome),
                Self::Outcome(outcome) => other_outcomes.push(outcome),
            }
        }
        let mut claim_results = HashMap::with_capacity(claims.len());
        let mut recorded = HashMap::with_capacity(outcomes.len());
        // First write the claims that replace a record. New claims then share one statement with the
        // outcomes of ordinary first attempts (the fast path). All other outcomes follow separately.
        let new_claims =
            claims::replace_or_find_existing(&claims, session, lock_timeout, duplicates, &mut claim_results).await?;
        if new_claims.is_empty() {
            outcomes::write_first_attempts(&outcomes, session, lock_timeout, &mut recorded).await?;
        } else {
            let columns = outcomes::OutcomeColumns::new(&outcomes);
            let rows = if outcomes.is_empty() {
                claims::query_with_claims(&claims::INSERT, &new_claims, &[], session, lock_timeout).await?
            } else {
                claims::query_with_claims(&CLAIM_AND_FINISH, &new_claims, &columns.params(), session, lock_timeout)
                    .await?
            };
            claims::collect_results(&mut claim_results, &rows)?;
            outcomes::collect_results(&mut recorded, &rows)?;
        }
        outcomes.append(&mut other_outcomes);
        outcomes::write_remaining(outcomes, session, lock_timeout, &mut recorded).await?;
        duplicates.update(&claims, &claim_results);
        let take_result = |change: &&Self| match change {
            Self::Claim(claim) => claim_results.remove(&claim.id()).map(|result| result.map(ChangeResult::Claim)),
            Self::Outcome(outcome) => {
                recorded.remove(&outcome.id()).map(|recorded| Ok(ChangeResult::Outcome(recorded)))
            }
        };
        Ok(batch.iter().map(take_result).collect())
    }
}
