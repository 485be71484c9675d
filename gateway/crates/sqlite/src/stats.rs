//! Record counts and other values for monitoring.
//!
//! Running records are few and are counted by index. Finished records are counted up to a limit and estimated from
//! samples beyond it. Exact stored counters would add a page to every commit.

use oncekey_core::Namespace;
use oncekey_store::{Gauges, Stats, Timestamp};
use rusqlite::{Connection, params};

use crate::error::Error;
use crate::row::{IS_OPEN, Statement};

/// The maximum number of index entries that a bounded count reads.
pub(crate) const SCAN_LIMIT: i64 = 50_000;

/// Selects the columns that [`read`] lists, for the namespace `?1` at the time `?2`. Each count reads at
/// most `?3` index entries.
///
/// All namespaces share the expiry index. Reading only its first 1000 entries for the earliest expiry
/// bounds the cost when other namespaces have many older records.
static COUNT: Statement = Statement::new(|| {
    format!(
        "WITH running AS (
             SELECT started, deadline > ?2 AND ifnull(alive_until > ?2, FALSE) AS is_live
             FROM records INDEXED BY records_open LEFT JOIN nodes USING (owner)
             WHERE {IS_OPEN} AND state = 'processing' AND namespace = ?1 LIMIT ?3
         ), unknown AS (
             SELECT 1 FROM records INDEXED BY records_open
             WHERE {IS_OPEN} AND state = 'unknown' AND namespace = ?1 LIMIT ?3
         ), finished AS (
             SELECT iif(namespace = ?1, state, NULL) AS state FROM records INDEXED BY records_expiry
             WHERE expires IS NOT NULL LIMIT ?3
         ), expiring AS (
             SELECT expires, namespace FROM records INDEXED BY records_expiry
             WHERE expires <= ?2 ORDER BY expires LIMIT 1000
         )
         SELECT * FROM
             (SELECT count(*) FILTER (WHERE is_live), count(*) FILTER (WHERE NOT is_live),
                  min(started) FILTER (WHERE is_live) FROM running),
             (SELECT count(*) FROM unknown),
             (SELECT count(*) FILTER (WHERE state = 'completed'), count(*) FILTER (WHERE state = 'failed'), count(*)
              FROM finished),
             (SELECT min(expires) FROM expiring WHERE namespace = ?1),
             (SELECT page_count * page_size FROM pragma_page_count, pragma_page_size)"
    )
});

/// Estimates the completed and failed records of the namespace `?1`. It divides the row IDs into
/// 200 equal ranges and counts among the first 50 of each.
const ESTIMATE: &str = "\
    WITH RECURSIVE bounds (first, last) AS (
        SELECT (SELECT min(seq) FROM records), (SELECT max(seq) FROM records)
    ), ranges (start, length) AS (
        SELECT first, max((last - first) / 200 + 1, 50) FROM bounds
        UNION ALL SELECT start + length, length FROM ranges, bounds WHERE start + length <= last
    )
    SELECT ifnull(sum(length) FILTER (WHERE state = 'completed'), 0) / 50,
           ifnull(sum(length) FILTER (WHERE state = 'failed'), 0) / 50
    FROM ranges CROSS JOIN records NOT INDEXED WHERE seq >= start AND seq < start + 50 AND namespace = ?1";

/// See [`oncekey_store::Store::stats`]. Counts are exact below `limit`.
///
/// The size is that of the database's pages, including those that await a checkpoint. It leaves out the file of the
/// write-ahead log, which grows to tens of megabytes even if the store holds only a few records.
pub(crate) fn read(
    connection: &Connection,
    namespace: &Namespace,
    now: Timestamp,
    limit: i64,
) -> Result<Gauges, Error> {
    let mut count = connection.prepare_cached(&COUNT)?;
    let columns = count.query_row(params![namespace.as_str(), now.as_micros(), limit], |row| row.try_into())?;
    let (live, expired_claims, first_started, unknown, mut completed, mut failed, finished, first_expiry, bytes): (
        i64,
        i64,
        _,
        i64,
        i64,
        i64,
        i64,
        _,
        i64,
    ) = columns;
    if finished >= limit {
        (completed, failed) = connection.query_row(ESTIMATE, [namespace.as_str()], |row| row.try_into())?;
    }
    let bytes = bytes.unsigned_abs();
    let age = |time: Option<i64>| time.map(|time| now.since(Timestamp::from_micros(time)));
    Ok(Gauges {
        stats: Stats::new([live, completed, failed, unknown + expired_claims].map(i64::unsigned_abs), bytes),
        oldest_processing: age(first_started),
        oldest_expired: age(first_expiry),
    })
}

#[cfg(test)]
mod tests {
    use oncekey_store::State;

    use super::*;
    use crate::SqliteOptions;

    /// Uses 200,000 records, a tenth of them failed, with a gap as left by a sweep.
    #[test]
    fn estimates_are_close_and_unknown_count_is_exact() {
        let directory = tempfile::tempdir().expect("create directory");
        let path = directory.path().join("records.db");
        crate::migrate(&SqliteOptions::new(&path)).expect("open database");
        let connection = Connection::open(&path).expect("open store");
        let fill = "WITH RECURSIVE series(value) AS (SELECT 1 UNION ALL SELECT value + 1 FROM series LIMIT 240000) \
            INSERT INTO records SELECT value, randomblob(16), 'default', 's', 's', value, \
            CASE WHEN value % 40000 = 7 THEN 'unknown' WHEN value % 10 = 0 THEN 'failed' ELSE 'completed' END, \
            zeroblob(16), zeroblob(16), zeroblob(32), 'v3', '/', 'POST', '/', 1, 1, 1, 1, 1, 1, 1, 1000 + value, NULL, 1, 0, NULL \
            FROM series WHERE value NOT BETWEEN 60001 AND 100000";
        connection.execute_batch(fill).expect("insert records");
        let gauges = read(&connection, &Namespace::default(), Timestamp::from_micros(0), 10_000).expect("gauges");
        let count = |state: State| gauges.stats.records[state.name()];
        // Five records are unknown, which leaves 179,995 completed. The limit of 10,000 forces
        // estimates, which may be off by 5% for completed records and by 10% for the rarer failed
        // ones.
        assert!(count(State::Completed).abs_diff(179_995) < 180_000 / 20, "{gauges:?}");
        assert!(count(State::Failed).abs_diff(20_000) < 20_000 / 10, "{gauges:?}");
        assert_eq!((count(State::Unknown), count(State::Processing)), (5, 0));
        let exact = read(&connection, &Namespace::default(), Timestamp::from_micros(0), 1_000_000).expect("gauges");
        assert_eq!((exact.stats.records["completed"], exact.stats.records["failed"]), (179_995, 20_000));
    }
}
