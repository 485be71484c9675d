//! Marks expired claims as unknown and deletes expired records, in limited batches.
//!
//! A claim expires when its deadline passes or its node's lease runs out. The sweep runs on the
//! writer thread, so each call does a limited amount of work to avoid delaying new claims.

use oncekey_core::{Event, Namespace, State, Timestamp, transition};
use oncekey_store::SweepStats;
use rusqlite::{Connection, params};

use crate::admin::audit_log;
use crate::connection::writer::{Operation, Transaction};
use crate::error::Error;
use crate::queue::discard_for_row;
use crate::sql::{IS_OPEN, Statement};

/// Limits the body bytes deleted per call. Deleting a body reads all its pages and blocks claims.
const MAX_SWEEP_BYTES: u64 = 8 * 1024 * 1024;

/// See [`oncekey_store::Store::sweep`]. It reads columns instead of decoding records, so that a
/// corrupt record cannot block the sweep.
pub(crate) struct Sweep {
    pub(crate) namespace: Namespace,
    pub(crate) now: Timestamp,
    pub(crate) limit: u32,
}

impl Operation for Sweep {
    type Output = SweepStats;

    fn run(&self, transaction: &mut Transaction<'_>) -> Result<SweepStats, Error> {
        let limit = u64::from(self.limit);
        // Expire claims first, so that a very old claim is also deleted in the same sweep.
        let expired_claims = find_expired_claims(transaction.connection(), self)?;
        if !expired_claims.is_empty() {
            transaction.write(None, |connection| mark_unknown(connection, &expired_claims))?;
        }
        let (expired, hit_byte_limit) = find_expired_records(transaction.connection(), self)?;
        if !expired.is_empty() {
            transaction.write(None, |connection| delete(connection, &expired))?;
        }
        let any_expired_lease = "SELECT EXISTS (SELECT 1 FROM nodes WHERE alive_until <= ?1)";
        let now = self.now.as_micros();
        if transaction.connection().prepare_cached(any_expired_lease)?.query_row([now], |row| row.get(0))? {
            // Every process start adds a lease, so expired ones must be deleted. Later sweeps still
            // find those nodes' claims, because a missing lease also counts as expired.
            transaction.write(None, |connection| {
                Ok(connection.prepare_cached("DELETE FROM nodes WHERE alive_until <= ?1")?.execute([now])?)
            })?;
        }
        let deleted = expired.len() as u64;
        let expired_claims = expired_claims.len() as u64;
        // Trimming a full audit log requires a scan, so it is postponed until no expired records
        // remain.
        let has_more = hit_byte_limit
            || deleted == limit
            || expired_claims == limit
            || audit_log::trim(transaction, &self.namespace, self.now, self.limit)? == limit;
        Ok(SweepStats { deleted, marked_unknown: expired_claims, has_more })
    }
}

struct ExpiredClaim {
    seq: i64,
    ended: Timestamp,
    expires: Timestamp,
}

/// Finds claims that are past their deadline or their node's lease (`alive_until`). `is_queued = 0`
/// excludes queued records, which belong to no node and would otherwise look expired.
fn find_expired_claims(connection: &Connection, sweep: &Sweep) -> Result<Vec<ExpiredClaim>, Error> {
    static SELECT: Statement = Statement::new(|| {
        format!(
            "SELECT seq, deadline, unknown_ttl FROM records INDEXED BY records_open LEFT JOIN nodes USING (owner)
             WHERE {IS_OPEN} AND state = 'processing' AND is_queued = 0
                 AND (deadline <= ?1 OR alive_until IS NULL OR alive_until <= ?1)
             LIMIT ?2"
        )
    });
    let mut select = connection.prepare_cached(&SELECT)?;
    let rows = select.query_map(params![sweep.now.as_micros(), sweep.limit], |row| {
        let (deadline, unknown_ttl): (i64, i64) = (row.get(1)?, row.get(2)?);
        // Backdate to the deadline, so that the expiry does not depend on how late the sweep runs.
        let ended = sweep.now.min(Timestamp::from_micros(deadline));
        let expires = Timestamp::from_micros(ended.as_micros().saturating_add(unknown_ttl));
        Ok(ExpiredClaim { seq: row.get(0)?, ended, expires })
    })?;
    Ok(rows.collect::<Result<_, _>>()?)
}

fn mark_unknown(connection: &Connection, expired_claims: &[ExpiredClaim]) -> Result<(), Error> {
    let Ok(state) = transition(Some(State::Processing), Event::ExpireClaim, true) else { return Ok(()) };
    let mut update = connection.prepare_cached(
        "UPDATE records SET state = ?2, ended = ?3, expires = ?4, cause = 'owner lost' WHERE seq = ?1",
    )?;
    for ExpiredClaim { seq, ended, expires } in expired_claims {
        update.execute(params![seq, state.name(), ended.as_micros(), expires.as_micros()])?;
    }
    Ok(())
}

/// Returns the rows to delete, and whether [`MAX_SWEEP_BYTES`] truncated the list.
fn find_expired_records(connection: &Connection, sweep: &Sweep) -> Result<(Vec<i64>, bool), Error> {
    let mut select = connection.prepare_cached(
        "SELECT records.seq, coalesce(length(body), 0) FROM records INDEXED BY records_expiry \
         LEFT JOIN responses USING (seq) WHERE expires <= ?1 ORDER BY expires LIMIT ?2",
    )?;
    let mut rows = select.query(params![sweep.now.as_micros(), sweep.limit])?;
    let mut expired = Vec::new();
    let mut bytes = 0_u64;
    while let Some(row) = rows.next()? {
        if bytes >= MAX_SWEEP_BYTES {
            return Ok((expired, true));
        }
        expired.push(row.get(0)?);
        bytes = bytes.saturating_add(u64::try_from(row.get::<_, i64>(1)?).unwrap_or(0));
    }
    Ok((expired, false))
}

/// Deletes records with their responses and queued requests.
pub(super) fn delete(connection: &Connection, rows: &[i64]) -> Result<(), Error> {
    let mut delete = connection.prepare_cached("DELETE FROM records WHERE seq = ?1")?;
    for seq in rows {
        discard_for_row(connection, *seq)?;
        delete.execute([seq])?;
    }
    Ok(())
}
