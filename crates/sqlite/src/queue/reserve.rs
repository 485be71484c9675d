//! Reserves queued operations for workers.
//!
//! The writer only updates the small queue rows. Requests can be large, so a reader thread loads
//! them afterwards.
//!
//! In the `queue` table, ready operations are ordered by `turn`. Reserving one
//! replaces its `turn` with a `not_before` time. Other workers skip it until then, and can take it
//! afterwards if the first worker has died.

use std::time::Duration;

use oncekey_core::{Namespace, RecordId, Scope, State, Timestamp, Token};
use oncekey_store::{QueuedRequest, RecordSnapshot, ReservedOperation};
use rusqlite::{Connection, OptionalExtension, params, params_from_iter};

use crate::connection::writer::{Operation, Transaction};
use crate::error::Error;
use crate::queue::{defer, discard};

/// Reserved or rescheduled operations that are due again. They take priority over [`READY`]. In all
/// three queries, `?1` is the current time, `?2` the limit and `?3` the namespace.
const DELAYED: &str = "SELECT id, token FROM queue INDEXED BY queue_delayed \
    WHERE namespace = ?3 AND not_before <= ?1 ORDER BY not_before LIMIT ?2";

/// New operations, in queue order.
const READY: &str = "SELECT id, token FROM queue INDEXED BY queue_turn \
    WHERE namespace = ?3 AND turn IS NOT NULL ORDER BY turn LIMIT ?2";

/// Like [`READY`], but skips the scope with value `?4` and source `?5`.
///
/// Filtering the queue in order could read the skipped scope's entire backlog before it finds a
/// match. The first branch of the union therefore stops after 64 rows. The other two find operations
/// further back by reading the scope index on either side of the skipped scope.
const READY_EXCEPT: &str = "WITH by_scope AS NOT MATERIALIZED ( \
        SELECT * FROM queue INDEXED BY queue_scope WHERE namespace = ?3 AND turn IS NOT NULL) \
    SELECT id, token FROM ( \
        SELECT * FROM (SELECT * FROM queue INDEXED BY queue_turn \
            WHERE namespace = ?3 AND turn IS NOT NULL ORDER BY turn LIMIT 64) WHERE (scope, scope_source) <> (?4, ?5) \
        UNION SELECT * FROM (SELECT * FROM by_scope WHERE scope < ?4 ORDER BY scope, scope_source, turn LIMIT ?2) \
        UNION SELECT * FROM (SELECT * FROM by_scope WHERE scope > ?4 ORDER BY scope, scope_source, turn LIMIT ?2)) \
    ORDER BY turn, seq LIMIT ?2";

/// The first step of [`oncekey_store::OperationQueue::reserve_due`]: hides operations from other workers for
/// `reserve_for`.
pub(crate) struct ReserveDue {
    pub(crate) namespace: Namespace,
    /// See [`oncekey_store::OperationQueue::reserve_except`].
    pub(crate) except: Option<Scope>,
    pub(crate) limit: u32,
    pub(crate) reserve_for: Duration,
}

/// A reserved operation whose request has not been loaded yet.
pub(crate) struct Reserved {
    snapshot: RecordSnapshot,
    queue_token: Token,
}

impl Operation for ReserveDue {
    type Output = Vec<Reserved>;

    fn run(&self, transaction: &mut Transaction<'_>) -> Result<Vec<Reserved>, Error> {
        let now = transaction.now();
        // With a zero duration, a reserved operation would be due at once and the loop would select
        // it again.
        let until = now.after(self.reserve_for.max(Duration::from_micros(1)));
        let mut reserved = Vec::new();
        let queries: &[&str] = if self.except.is_some() { &[READY_EXCEPT] } else { &[DELAYED, READY] };
        for sql in queries {
            while reserved.len() < self.limit as usize {
                // Every candidate is deferred or discarded, so the next query returns different rows.
                let candidates =
                    select_candidates(transaction.connection(), self, sql, now, self.limit as usize - reserved.len())?;
                if candidates.is_empty() {
                    break;
                }
                for (id, queue_token) in candidates {
                    reserved.extend(reserve_one(transaction, id, queue_token, now, until)?);
                }
            }
        }
        Ok(reserved)
    }
}

/// Runs one of the three queries above and returns the ID and queue token of each operation.
fn select_candidates(
    connection: &Connection,
    ReserveDue { namespace, except, .. }: &ReserveDue,
    sql: &str,
    now: Timestamp,
    limit: usize,
) -> Result<Vec<(RecordId, Token)>, Error> {
    let mut select = connection.prepare_cached(sql)?;
    let limit = i64::try_from(limit).unwrap_or(i64::MAX);
    let (now, namespace) = (now.as_micros(), namespace.as_str());
    let except = except.as_ref().map(|scope| [scope.value(), scope.source()]);
    let mut params = params![now, limit, namespace].to_vec();
    params.extend(except.iter().flatten().map(|text| text as &dyn rusqlite::ToSql));
    let rows = select.query_map(params_from_iter(params), |row| {
        Ok((RecordId::from_bytes(row.get(0)?), Token::from_bytes(row.get(1)?)))
    })?;
    Ok(rows.collect::<Result<_, _>>()?)
}

/// Reserves an operation, or discards its request if the record is finished or missing.
fn reserve_one(
    transaction: &mut Transaction<'_>,
    id: RecordId,
    queue_token: Token,
    now: Timestamp,
    until: Timestamp,
) -> Result<Option<Reserved>, Error> {
    let stored = match transaction.find(id) {
        Err(error @ Error::Corrupt { .. }) => {
            tracing::error!(%error, "skipping a queued operation that cannot be decoded");
            transaction.write(None, |connection| defer(connection, id, until))?;
            return Ok(None);
        }
        stored => stored?,
    };
    let unfinished = stored.filter(|stored| matches!(stored.record.state, State::Processing | State::Unknown));
    transaction.write(None, |connection| match unfinished {
        Some(_) => defer(connection, id, until).map(drop),
        None => discard(connection, id, queue_token),
    })?;
    Ok(unfinished.map(|stored| Reserved { snapshot: stored.into_snapshot(now), queue_token }))
}

/// The second step: loads the requests, skipping operations that have finished in between.
///
/// It selects by record ID and by the token that queued the request. SQLite can reuse the row ID of a
/// finished operation, so selecting by row ID could load another operation's request.
pub(crate) fn load_requests(connection: &Connection, reserved: Vec<Reserved>) -> Result<Vec<ReservedOperation>, Error> {
    let mut select = connection.prepare_cached(
        "SELECT request FROM queue JOIN queued_requests USING (seq) WHERE queue.id = ?1 AND queue.token = ?2",
    )?;
    let mut due = Vec::with_capacity(reserved.len());
    for Reserved { snapshot, queue_token } in reserved {
        let id = snapshot.record.identity.id();
        let request =
            select.query_row([id.as_bytes(), queue_token.as_bytes()], |row| row.get::<_, Vec<u8>>(0)).optional()?;
        due.extend(request.map(|request| ReservedOperation {
            snapshot,
            request: QueuedRequest(request.into()),
            queue_token,
        }));
    }
    Ok(due)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU64, Ordering};

    use oncekey_core::OwnerId;
    use oncekey_store::queue::FOREVER;
    use oncekey_store::{Clock, ManualClock};
    use oncekey_testkit::store::{START, samples};
    use tempfile::TempDir;

    use super::*;
    use crate::records::claims::InsertClaim;
    use crate::records::sweep::Sweep;
    use crate::{SqliteOptions, migrate};

    fn reserve_ten() -> ReserveDue {
        ReserveDue { namespace: Namespace::default(), except: None, limit: 10, reserve_for: Duration::from_secs(10) }
    }

    fn enqueue(key: &str) -> InsertClaim {
        let claim = samples::claim(&samples::identity(key, key), OwnerId::UNASSIGNED);
        InsertClaim::new(claim, Some(QueuedRequest(key.to_owned().into())))
    }

    struct TestDatabase(TempDir);

    impl TestDatabase {
        fn new() -> Self {
            let database = Self(tempfile::tempdir().expect("create directory"));
            migrate(&SqliteOptions::new(database.0.path().join("records.db"))).expect("open database");
            database
        }

        fn open(&self) -> Connection {
            let connection = Connection::open(self.0.path().join("records.db")).expect("open store");
            connection.execute_batch("PRAGMA foreign_keys = ON").expect("enable foreign keys");
            connection
        }

        /// Runs `work` in a transaction and returns the number of SQLite VM steps.
        fn steps(&self, work: impl FnOnce(&mut Transaction<'_>)) -> u64 {
            let mut connection = self.open();
            let steps = Arc::new(AtomicU64::new(0));
            let counter = steps.clone();
            // Returning `true` would interrupt the statement. This comparison is always false.
            let count = move || counter.fetch_add(1, Ordering::Relaxed) == u64::MAX;
            connection.progress_handler(1, Some(count)).expect("progress handler should be set");
            let clock: Arc<dyn Clock> = Arc::new(ManualClock::at(START));
            connection.execute_batch("BEGIN").expect("begin");
            work(&mut Transaction::new(&connection, &*clock));
            connection.execute_batch("COMMIT").expect("commit");
            steps.load(Ordering::Relaxed)
        }
    }

    /// Returns the VM steps needed to reserve ten operations, to enqueue one, and to sweep.
    fn steps_with_backlog(backlog: u32) -> [u64; 3] {
        let database = TestDatabase::new();
        database.steps(|transaction| {
            for n in 0..20 {
                enqueue(&format!("key-{n}")).run(transaction).expect("enqueue");
            }
        });
        // The backlog spans two namespaces and 100 scopes. Half of it is ready and half is delayed.
        // The owner's bytes are `OwnerId::UNASSIGNED`, which marks a record as queued.
        let fill = format!(
            "WITH RECURSIVE n(n) AS (SELECT 1000 UNION ALL SELECT n + 1 FROM n LIMIT {backlog})
             INSERT INTO records SELECT n, randomblob(16), 'n', 's', 's', n, 'processing', zeroblob(16), \
                 CAST('accepted, queued' AS BLOB), zeroblob(32), 'v3', '/', 'POST', '/', 1, 1, 1, 1, 1, NULL, {far}, \
                 NULL, NULL, 0, 0, NULL FROM n;
             INSERT INTO queue SELECT seq, id, token, 1, iif(seq % 3, 'default', 'n'), 's', seq % 100, \
                 iif(seq % 2, seq, NULL), iif(seq % 2, NULL, {far} + seq) FROM records WHERE seq >= 1000;",
            far = START.after(FOREVER).as_micros(),
        );
        database.open().execute_batch(&fill).expect("backlog should be inserted");
        [
            database.steps(|transaction| {
                let reserved = reserve_ten().run(transaction).expect("reserve");
                assert_eq!(load_requests(transaction.connection(), reserved).expect("read").len(), 10);
            }),
            database.steps(|transaction| _ = enqueue("another").run(transaction).expect("enqueue")),
            database.steps(|transaction| {
                let stats =
                    Sweep { namespace: Namespace::default(), now: START, limit: 100 }.run(transaction).expect("sweep");
                assert_eq!((stats.marked_unknown, stats.deleted), (0, 0));
            }),
        ]
    }

    #[test]
    fn cost_is_independent_of_backlog() {
        let few = steps_with_backlog(100);
        // The lower bound shows that steps are counted at all. The upper bound is a loose budget.
        assert!(few.iter().all(|steps| (50..2000).contains(steps)), "{few:?}");
        assert_eq!(few, steps_with_backlog(100_000));
    }

    /// An operation can finish between reserving it and loading its request.
    #[test]
    fn reused_row_id_does_not_load_wrong_request() {
        TestDatabase::new().steps(|transaction| {
            enqueue("first").run(transaction).expect("enqueue");
            let reserved = reserve_ten().run(transaction).expect("reserve");
            assert_eq!(reserved.len(), 1);
            let first = &reserved[0];
            discard(transaction.connection(), first.snapshot.record.identity.id(), first.queue_token).expect("discard");
            enqueue("second").run(transaction).expect("enqueue");
            let row_id = transaction.connection().query_row("SELECT seq FROM queue", [], |row| row.get(0));
            assert_eq!(row_id, Ok(1), "the row ID should be reused");
            assert!(load_requests(transaction.connection(), reserved).expect("read").is_empty());
        });
    }
}
