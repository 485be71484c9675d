//! Marks expired claims as unknown and deletes expired records, in limited batches.
//!
//! A claim expires when its deadline passes or its node's lease runs out. The sweep runs on the
//! writer thread, so each call does a limited amount of work to avoid delaying new claims.

use oncekey_core::Namespace;
use oncekey_store::{SweepStats, Timestamp};
use rusqlite::{Connection, params};

use crate::audit_log;
use crate::error::Error;
use crate::row::{self, IS_OPEN, Statement};

/// Limits the body bytes deleted per call. Deleting a body reads all its pages and blocks claims.
const MAX_SWEEP_BYTES: i64 = 8 * 1024 * 1024;

/// Marks up to `?2` claims that are past their deadline or their node's lease (`alive_until`) at the time
/// `?1`.
///
/// A claim ends as of [`live_until`](oncekey_store::RecordSnapshot::live_until), so that its times do not depend on
/// how late the sweep runs. The TTL is capped to prevent an overflow.
static MARK_UNKNOWN: Statement = Statement::new(|| {
    format!(
        "UPDATE records SET state = 'unknown', cause = 'owner lost',
             ended = live_until, expires = live_until + min(unknown_ttl, 1 << 62)
         FROM (
             SELECT seq, min(?1, deadline, iif(alive_until > started, alive_until, ?1)) AS live_until
             FROM records INDEXED BY records_open LEFT JOIN nodes USING (owner)
             WHERE {IS_OPEN} AND state = 'processing'
                 AND (deadline <= ?1 OR alive_until IS NULL OR alive_until <= ?1)
             LIMIT ?2) AS expired
         WHERE records.seq = expired.seq"
    )
});

/// Selects up to `?2` records that have expired at the time `?1`, with the size of their bodies.
const EXPIRED: &str = "\
    SELECT seq, ifnull(length(body), 0) FROM records INDEXED BY records_expiry LEFT JOIN responses USING (seq)
    WHERE expires <= ?1 ORDER BY expires LIMIT ?2";

/// See [`oncekey_store::Store::sweep`]. It reads columns instead of decoding records, so that a
/// corrupt record cannot block the sweep.
pub(crate) fn sweep(
    connection: &Connection,
    namespace: &Namespace,
    now: Timestamp,
    limit: u32,
) -> Result<SweepStats, Error> {
    let params = params![now.as_micros(), limit];
    // Expire claims first, so that a very old claim is also deleted in the same sweep.
    let marked_unknown = connection.prepare_cached(&MARK_UNKNOWN)?.execute(params)? as u64;

    let mut select = connection.prepare_cached(EXPIRED)?;
    let expired = select.query_map(params, |row| <(i64, i64)>::try_from(row))?;
    let (mut deleted, mut bytes) = (0, 0);
    for (seq, size) in expired.collect::<Result<Vec<_>, _>>()? {
        if bytes >= MAX_SWEEP_BYTES {
            break;
        }
        row::delete(connection, seq)?;
        (deleted, bytes) = (deleted + 1, bytes + size);
    }

    // Every process start adds a lease, so expired ones must be deleted. Wait for the last batch of claims, which
    // would otherwise lose their end times.
    if marked_unknown < u64::from(limit) {
        connection.prepare_cached("DELETE FROM nodes WHERE alive_until <= ?1")?.execute([now.as_micros()])?;
    }
    // Trimming a full audit log requires a scan, so it is postponed until no expired records remain.
    let has_more = bytes >= MAX_SWEEP_BYTES
        || deleted.max(marked_unknown) == u64::from(limit)
        || audit_log::trim(connection, namespace, now, limit)? == limit as usize;
    Ok(SweepStats { deleted, marked_unknown, has_more })
}
