//! Store gauges, at a cost that does not grow with the database.
//!
//! Running records are few and are counted by index. Finished and queued records are counted up to
//! a limit and estimated from samples beyond it. Exact stored counters would add a page to every
//! commit.
//!
//! Queued and running records are both stored as `processing`, and the `is_queued` column is true for the
//! queued ones.

use std::path::Path;
use std::time::Duration;

use oncekey_core::{Namespace, State, Timestamp};
use oncekey_store::{Gauges, Stats};
use rusqlite::{Connection, params};

use crate::admin::listing;
use crate::error::Error;
use crate::sql::{IS_OPEN, Statement};

/// The maximum number of index entries read per count.
const SCAN_LIMIT: i64 = 50_000;

/// The number of samples. Each covers [`SAMPLE_SIZE`] consecutive row IDs (`seq`).
const SAMPLES: i64 = 200;
const SAMPLE_SIZE: i64 = 50;

/// Selects the earliest expiry in the namespace `?1`. All namespaces share the expiry index. Reading only
/// its first 1000 entries bounds the cost when other namespaces have many older records.
const FIRST_EXPIRY: &str = "SELECT min(expires) FROM (
             SELECT expires, namespace FROM records INDEXED BY records_expiry
             WHERE expires IS NOT NULL ORDER BY expires LIMIT 1000
         ) WHERE namespace = ?1";

/// See [`oncekey_store::StoreAdmin::gauges`]. The size includes the write-ahead log.
pub(crate) fn gauges(
    connection: &Connection,
    namespace: &Namespace,
    database: &Path,
    now: Timestamp,
) -> Result<Gauges, Error> {
    gauges_with_limit(connection, namespace, database, now, SCAN_LIMIT)
}

fn gauges_with_limit(
    connection: &Connection,
    namespace: &Namespace,
    database: &Path,
    now: Timestamp,
    limit: i64,
) -> Result<Gauges, Error> {
    let (live, expired, oldest) = count_running(connection, namespace, now, limit)?;
    let ([completed, failed, unknown], [queued, backlog]) = count_inactive(connection, namespace, limit)?;
    let records = [
        (State::Processing, live + queued),
        (State::Completed, completed),
        (State::Failed, failed),
        (State::Unknown, unknown + expired),
    ];
    let records = records.map(|(state, count)| (state.name(), u64::try_from(count).unwrap_or(0))).into();
    let time = |select: &str| {
        let time =
            connection.prepare_cached(select)?.query_row([namespace.as_str()], |row| row.get::<_, Option<i64>>(0))?;
        Ok::<_, Error>(time.map(Timestamp::from_micros))
    };
    let first_expiry = time(FIRST_EXPIRY)?;
    let queued_since = time("SELECT min(enqueued_at) FROM queue INDEXED BY queue_age WHERE namespace = ?1")?;
    Ok(Gauges {
        stats: Stats { records, bytes: listing::size(connection, database)? },
        oldest_processing: oldest,
        oldest_expired: first_expiry.filter(|expires| *expires <= now).map(|expires| now.since(expires)),
        backlog: u64::try_from(backlog).unwrap_or(0),
        oldest_queued: queued_since.map(|since| now.since(since)),
    })
}

/// Returns the number of live claims and of expired claims, and the age of the oldest live claim. A
/// claim is live until its `deadline` passes or its node's lease ends (`alive_until`).
fn count_running(
    connection: &Connection,
    namespace: &Namespace,
    now: Timestamp,
    limit: i64,
) -> Result<(i64, i64, Option<Duration>), Error> {
    static COUNT: Statement = Statement::new(|| {
        format!(
            "SELECT count(*) FILTER (WHERE is_live), count(*) FILTER (WHERE NOT is_live),
                 min(started) FILTER (WHERE is_live)
             FROM (
                 SELECT started, deadline > ?1 AND ifnull(alive_until > ?1, FALSE) AS is_live
                 FROM records INDEXED BY records_open LEFT JOIN nodes USING (owner)
                 WHERE {IS_OPEN} AND state = 'processing' AND is_queued = 0 AND namespace = ?3 LIMIT ?2
             )"
        )
    });
    let mut select = connection.prepare_cached(&COUNT)?;
    Ok(select.query_row(params![now.as_micros(), limit, namespace.as_str()], |row| {
        let started: Option<i64> = row.get(2)?;
        Ok((row.get(0)?, row.get(1)?, started.map(|started| now.since(Timestamp::from_micros(started)))))
    })?)
}

/// Returns `([completed, failed, unknown], [queued, backlog])`. The backlog also includes dequeued
/// operations that have not finished.
fn count_inactive(connection: &Connection, namespace: &Namespace, limit: i64) -> Result<([i64; 3], [i64; 2]), Error> {
    let (mut ended, reached_limit) = count_ended(connection, namespace, limit)?;
    let [mut queued, mut backlog] = count_queued(connection, namespace, limit)?;
    if reached_limit || backlog >= limit {
        let [completed, failed, estimated_queued] = estimate_counts(connection, namespace)?;
        if reached_limit {
            // Unknown records are rare, so samples would miss them. Count them by their index.
            ended = [completed, failed, count_unknown(connection, namespace, limit)?];
        }
        if backlog >= limit {
            // The counts stopped at the limit, so use the estimate. It omits running operations,
            // which are a negligible part of a backlog this large.
            queued = queued.max(estimated_queued);
            backlog = backlog.max(queued);
        }
    }
    Ok((ended, [queued, backlog]))
}

/// Returns `[queued, backlog]`, each capped at `limit`. The backlog is every row of the `queue`
/// table. A row with a `turn` has not been reserved, so it is queued. A row with `not_before`
/// may be running or waiting for a retry, and only its record tells which.
fn count_queued(connection: &Connection, namespace: &Namespace, limit: i64) -> Result<[i64; 2], Error> {
    let mut count = connection.prepare_cached(
        "SELECT count(*) FILTER (WHERE is_queued), count(*) FROM ( \
             SELECT 1 AS is_queued FROM queue INDEXED BY queue_turn WHERE namespace = ?2 AND turn IS NOT NULL \
             UNION ALL SELECT is_queued FROM queue INDEXED BY queue_delayed CROSS JOIN records USING (id) \
             WHERE queue.namespace = ?2 AND not_before IS NOT NULL LIMIT ?1)",
    )?;
    Ok(count.query_row(params![limit, namespace.as_str()], |row| Ok([row.get(0)?, row.get(1)?]))?)
}

/// Returns `[completed, failed, unknown]` among the first `limit` finished records of all
/// namespaces, and whether that limit was reached.
fn count_ended(connection: &Connection, namespace: &Namespace, limit: i64) -> Result<([i64; 3], bool), Error> {
    const COUNT: &str = "SELECT count(*) FILTER (WHERE state = 'completed'), count(*) FILTER (WHERE state = 'failed'),
                 count(*) FILTER (WHERE state = 'unknown'), count(*) >= ?1
             FROM (
                 SELECT iif(namespace = ?2, state, NULL) AS state FROM records INDEXED BY records_expiry
                 WHERE expires IS NOT NULL LIMIT ?1
             )";
    let mut count = connection.prepare_cached(COUNT)?;
    Ok(count.query_row(params![limit, namespace.as_str()], |row| {
        Ok(([row.get(0)?, row.get(1)?, row.get(2)?], row.get(3)?))
    })?)
}

fn count_unknown(connection: &Connection, namespace: &Namespace, limit: i64) -> Result<i64, Error> {
    static COUNT: Statement = Statement::new(|| {
        format!(
            "SELECT count(*) FROM (
                 SELECT 1 FROM records INDEXED BY records_open
                 WHERE {IS_OPEN} AND state = 'unknown' AND namespace = ?2 LIMIT ?1
             )"
        )
    });
    let mut count = connection.prepare_cached(&COUNT)?;
    Ok(count.query_row(params![limit, namespace.as_str()], |row| row.get(0))?)
}

/// Estimates `[completed, failed, queued]` by dividing the table into equal ranges and
/// sampling each. The sample's offset varies between ranges, so that a repeating pattern in the
/// data does not bias the result.
fn estimate_counts(connection: &Connection, namespace: &Namespace) -> Result<[i64; 3], Error> {
    const COUNT: &str = "SELECT count(*) FILTER (WHERE state = 'completed'), count(*) FILTER (WHERE state = 'failed'),
                 count(*) FILTER (WHERE is_queued)
             FROM records WHERE seq >= ?1 AND seq < ?2 AND namespace = ?3";
    let bounds = "SELECT (SELECT min(seq) FROM records), (SELECT max(seq) FROM records)";
    let bounds: (Option<i64>, Option<i64>) =
        connection.prepare_cached(bounds)?.query_row([], |row| Ok((row.get(0)?, row.get(1)?)))?;
    let (Some(first), Some(last)) = bounds else { return Ok([0; 3]) };
    let span = last - first + 1;
    let range_len = (span / SAMPLES).max(SAMPLE_SIZE);
    let mut count = connection.prepare_cached(COUNT)?;
    let mut total = [0; 3];
    let mut scanned = 0;
    for sample in 0..span.div_euclid(range_len).min(SAMPLES) {
        // Steps of 0.618 (the golden ratio's fraction) spread the offsets evenly.
        let offset = (sample * 618 % 1000) * (range_len - SAMPLE_SIZE) / 1000;
        let from = first + sample * range_len + offset;
        let counts: [i64; 3] = count.query_row(params![from, from + SAMPLE_SIZE, namespace.as_str()], |row| {
            Ok([row.get(0)?, row.get(1)?, row.get(2)?])
        })?;
        total = std::array::from_fn(|column| total[column] + counts[column]);
        scanned += SAMPLE_SIZE;
    }
    let scaled = |total: i64| i64::try_from(i128::from(total) * i128::from(span) / i128::from(scanned.max(1)));
    Ok(total.map(|total| scaled(total).unwrap_or(i64::MAX)))
}

#[cfg(test)]
mod tests {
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
        let gauges = gauges_with_limit(&connection, &Namespace::default(), &path, Timestamp::from_micros(0), 10_000)
            .expect("gauges");
        let count = |state: State| gauges.stats.records[state.name()];
        // Five records are unknown, which leaves 179,995 completed. The limit of 10,000 forces
        // estimates, which may be off by 5% for completed records and by 10% for the rarer failed
        // ones.
        assert!(count(State::Completed).abs_diff(179_995) < 180_000 / 20, "{gauges:?}");
        assert!(count(State::Failed).abs_diff(20_000) < 20_000 / 10, "{gauges:?}");
        assert_eq!((count(State::Unknown), count(State::Processing)), (5, 0));
        let exact = gauges_with_limit(&connection, &Namespace::default(), &path, Timestamp::from_micros(0), 1_000_000)
            .expect("gauges");
        assert_eq!((exact.stats.records["completed"], exact.stats.records["failed"]), (179_995, 20_000));

        // Turn every sixth record into a queued operation. The owner's bytes are
        // `OwnerId::UNASSIGNED`.
        connection
            .execute_batch(
                "UPDATE records SET state = 'processing', ended = NULL, expires = NULL, \
                     owner = CAST('accepted, queued' AS BLOB) WHERE seq % 6 = 1;
                 INSERT INTO queue SELECT seq, id, token, 1, 'default', 's', 's', seq, NULL FROM records WHERE is_queued",
            )
            .expect("enqueue");
        let gauges = gauges_with_limit(&connection, &Namespace::default(), &path, Timestamp::from_micros(0), 10_000)
            .expect("gauges");
        assert!(gauges.stats.records["processing"].abs_diff(33_333) < 33_333 / 10, "{gauges:?}");
        assert_eq!((gauges.backlog, gauges.oldest_processing), (gauges.stats.records["processing"], None));
    }
}
