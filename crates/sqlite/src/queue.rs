//! Enqueues, reserves, reschedules and discards requests.
//!
//! Each operation has a small row in `queue`, and its request in `queued_requests` under the same row
//! number, `seq`. Reserving or rescheduling an operation sets its `due_at`. Other workers skip it until
//! then, and can take it afterwards if the first worker has died.

use oncekey_core::{Identity, Namespace, OperationId, Scope, Timestamp, Token};
use oncekey_store::{QueueEntry, QueuedRequest, ReservedOperation, RetrySchedule, change};
use rusqlite::{Connection, OptionalExtension, Row, params};

use crate::connection::erase;
use crate::error::Error;
use crate::row::{self, COLUMN_COUNT, IS_OPEN, RECORD_COLUMNS, Statement};

/// Selects up to `?2` operations of the namespace `?3`: those that are due again at the time `?1`, and
/// then new ones, oldest first.
const NEXT: &str = "\
    SELECT * FROM (SELECT id, token FROM queue INDEXED BY queue_order
        WHERE namespace = ?3 AND due_at <= ?1 ORDER BY due_at LIMIT ?2)
    UNION ALL SELECT * FROM (SELECT id, token FROM queue INDEXED BY queue_order
        WHERE namespace = ?3 AND due_at IS NULL ORDER BY enqueued_at LIMIT ?2)
    LIMIT ?2";

/// Like [`NEXT`], but selects only new operations, and none of the scope `?1`.
///
/// Filtering the queue in order could read the skipped scope's entire backlog before it finds a
/// match. The first branch of the union therefore stops after 64 rows. The other two find operations
/// further back by reading the scope index on either side of the skipped scope.
const NEXT_EXCEPT: &str = "\
    WITH by_scope AS NOT MATERIALIZED (
        SELECT * FROM queue INDEXED BY queue_scope WHERE namespace = ?3 AND due_at IS NULL)
    SELECT id, token FROM (
        SELECT * FROM (SELECT * FROM queue INDEXED BY queue_order
            WHERE namespace = ?3 AND due_at IS NULL ORDER BY enqueued_at LIMIT 64) WHERE scope <> ?1
        UNION SELECT * FROM (SELECT * FROM by_scope WHERE scope < ?1 ORDER BY scope, enqueued_at LIMIT ?2)
        UNION SELECT * FROM (SELECT * FROM by_scope WHERE scope > ?1 ORDER BY scope, enqueued_at LIMIT ?2))
    ORDER BY enqueued_at, seq LIMIT ?2";

/// Returns the value of the `scope` column.
pub(crate) fn scope_name(scope: &Scope) -> String {
    format!("{} {}", scope.source(), scope.value())
}

/// Stores the request of a record, replacing any earlier one.
pub(crate) fn enqueue(connection: &Connection, identity: &Identity, entry: &QueueEntry) -> Result<(), Error> {
    discard(connection, identity.id())?;
    let mut insert = connection.prepare_cached(
        "INSERT INTO queue (id, token, enqueued_at, namespace, scope, bytes, due_at) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)",
    )?;
    let seq = insert.insert(params![
        identity.id().as_bytes(),
        entry.token.as_bytes(),
        entry.since.as_micros(),
        identity.namespace().as_str(),
        scope_name(identity.scope()),
        i64::try_from(entry.request.0.len()).unwrap_or(i64::MAX),
        entry.due.map(Timestamp::as_micros),
    ])?;
    connection
        .prepare_cached("INSERT INTO queued_requests (seq, request) VALUES (?1, ?2)")?
        .execute(params![seq, &entry.request.0[..]])?;
    Ok(())
}

/// Deletes and erases a record's request. Most records have none, which costs one index lookup.
pub(crate) fn discard(connection: &Connection, id: OperationId) -> Result<(), Error> {
    if connection.prepare_cached("SELECT 1 FROM queue WHERE id = ?1")?.exists([id.as_bytes()])? {
        erase::enable(connection)?;
        connection.prepare_cached("DELETE FROM queue WHERE id = ?1")?.execute([id.as_bytes()])?;
    }
    Ok(())
}

/// Prevents an operation from being reserved before `until`. Returns `false` if it has no request or no
/// unfinished record.
fn defer(connection: &Connection, id: OperationId, until: Timestamp) -> Result<bool, Error> {
    static UPDATE: Statement = Statement::new(|| {
        format!("UPDATE queue SET due_at = ?2 WHERE id = ?1 AND (SELECT {IS_OPEN} FROM records WHERE id = ?1)")
    });
    Ok(connection.prepare_cached(&UPDATE)?.execute(params![id.as_bytes(), until.as_micros()])? > 0)
}

/// The first step of [`oncekey_store::Store::reserve`], which hides operations from other workers until
/// `until`. `except` is a [`scope_name`]. Returns their IDs and the tokens that queued them.
pub(crate) fn reserve(
    connection: &Connection,
    namespace: &Namespace,
    limit: u32,
    until: Timestamp,
    except: Option<&str>,
    now: Timestamp,
) -> Result<Vec<(OperationId, Token)>, Error> {
    let mut select = connection.prepare_cached(if except.is_some() { NEXT_EXCEPT } else { NEXT })?;
    let rows = match except {
        Some(scope) => select.query(params![scope, limit, namespace.as_str()])?,
        None => select.query(params![now.as_micros(), limit, namespace.as_str()])?,
    };
    let next = rows.mapped(|row| Ok((OperationId::from_bytes(row.get(0)?), Token::from_bytes(row.get(1)?))));
    let next = next.collect::<Result<Vec<_>, _>>()?;
    for (id, _) in &next {
        if !defer(connection, *id, until)? {
            discard(connection, *id)?;
        }
    }
    Ok(next)
}

/// The second step, which runs on a reader thread because requests can be large. It skips operations
/// that have finished in between.
///
/// It selects by record ID and by the token that queued the request. SQLite can reuse the row ID of a
/// finished operation, so selecting by row ID could load another operation's request.
pub(crate) fn load(
    connection: &Connection,
    reserved: &[(OperationId, Token)],
    now: Timestamp,
) -> Result<Vec<ReservedOperation>, Error> {
    static LOAD: Statement = Statement::new(|| {
        format!(
            "SELECT {RECORD_COLUMNS}, request
             FROM queue JOIN queued_requests USING (seq) JOIN records USING (id) LEFT JOIN nodes USING (owner)
             WHERE queue.id = ?2 AND queue.token = ?3"
        )
    });
    let mut select = connection.prepare_cached(&LOAD)?;
    let mut operations = Vec::with_capacity(reserved.len());
    for &(id, queue_token) in reserved {
        let mut rows = select.query(params![now.as_micros(), id.as_bytes(), queue_token.as_bytes()])?;
        let Some(row) = rows.next()? else { continue };
        let request = QueuedRequest(row.get::<_, Vec<u8>>(COLUMN_COUNT)?.into());
        match row::decode(row) {
            Ok((_, snapshot)) => operations.push(ReservedOperation { snapshot, request, queue_token }),
            Err(error) => tracing::error!(%error, "skipping a queued operation that cannot be decoded"),
        }
    }
    Ok(operations)
}

/// See [`oncekey_store::Store::reschedule`].
pub(crate) fn reschedule(
    connection: &Connection,
    id: OperationId,
    token: Token,
    schedule: RetrySchedule,
    now: Timestamp,
) -> Result<bool, Error> {
    let Some((seq, found)) = row::find(connection, id, now)? else { return Ok(false) };
    let Some(record) = change::on_reschedule(&found.record, token, schedule, now) else { return Ok(false) };
    if !defer(connection, id, now.after(schedule.delay))? {
        return Ok(false);
    }
    let (started, deadline) = (record.times.started.as_micros(), record.times.deadline.as_micros());
    connection
        .prepare_cached("UPDATE records SET owner = ?2, started = ?3, deadline = ?4, attempts = ?5 WHERE seq = ?1")?
        .execute(params![seq, record.owner.as_column(), started, deadline, record.attempts])?;
    Ok(true)
}

/// See [`oncekey_store::Store::queue_entry`].
pub(crate) fn entry(
    connection: &Connection,
    namespace: &Namespace,
    id: OperationId,
) -> Result<Option<QueueEntry>, Error> {
    let mut select = connection.prepare_cached(
        "SELECT request, token, enqueued_at, due_at FROM queue JOIN queued_requests USING (seq)
         WHERE id = ?1 AND namespace = ?2",
    )?;
    let decode = |row: &Row<'_>| {
        Ok(QueueEntry {
            request: QueuedRequest(row.get::<_, Vec<u8>>(0)?.into()),
            token: Token::from_bytes(row.get(1)?),
            since: Timestamp::from_micros(row.get(2)?),
            due: row.get::<_, Option<i64>>(3)?.map(Timestamp::from_micros),
        })
    };
    Ok(select.query_row(params![id.as_bytes(), namespace.as_str()], decode).optional()?)
}

/// Returns the total that triggers keep for a [`scope_name`], or for the namespace if `scope` is empty.
pub(crate) fn bytes(connection: &Connection, namespace: &Namespace, scope: &str) -> Result<u64, Error> {
    let mut select = connection.prepare_cached("SELECT bytes FROM queued_bytes WHERE namespace = ?1 AND scope = ?2")?;
    let bytes = select.query_row([namespace.as_str(), scope], |row| row.get::<_, i64>(0)).optional()?;
    Ok(bytes.map_or(0, i64::unsigned_abs))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU64, Ordering};
    use std::time::Duration;

    use oncekey_core::OwnerId;
    use oncekey_store::Claim;
    use oncekey_store::queue::FOREVER;
    use oncekey_testkit::store::{START, samples};
    use tempfile::TempDir;

    use super::*;
    use crate::records::{claims, sweep};
    use crate::{SqliteOptions, migrate};

    fn reserve_ten(connection: &Connection) -> Vec<(OperationId, Token)> {
        reserve(connection, &Namespace::default(), 10, START.after(Duration::from_secs(10)), None, START)
            .expect("reserve")
    }

    fn enqueue(connection: &Connection, key: &str) {
        let claim = samples::claim(&samples::identity(key, key), OwnerId::UNASSIGNED);
        let claim = Claim { request: Some(QueuedRequest(key.to_owned().into())), ..claim };
        claims::claim(connection, &claim, START).expect("enqueue");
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
        fn steps(&self, work: impl FnOnce(&Connection)) -> u64 {
            let mut connection = self.open();
            let steps = Arc::new(AtomicU64::new(0));
            let counter = steps.clone();
            // Returning `true` would interrupt the statement. This comparison is always false.
            let count = move || counter.fetch_add(1, Ordering::Relaxed) == u64::MAX;
            connection.progress_handler(1, Some(count)).expect("progress handler should be set");
            connection.execute_batch("BEGIN").expect("begin");
            work(&connection);
            connection.execute_batch("COMMIT").expect("commit");
            steps.load(Ordering::Relaxed)
        }
    }

    /// Returns the VM steps needed to reserve ten operations, to enqueue one, and to sweep.
    fn steps_with_backlog(backlog: u32) -> [u64; 3] {
        let database = TestDatabase::new();
        database.steps(|connection| {
            for n in 0..20 {
                enqueue(connection, &format!("key-{n}"));
            }
        });
        // The backlog spans two namespaces and 100 scopes. Half of it is ready and half is delayed.
        // A record without an owner is queued.
        let fill = format!(
            "WITH RECURSIVE n(n) AS (SELECT 1000 UNION ALL SELECT n + 1 FROM n LIMIT {backlog})
             INSERT INTO records SELECT n, randomblob(16), 'n', 's', 's', n, 'processing', zeroblob(16), \
                 NULL, zeroblob(32), 'v3', '/', 'POST', '/', 1, 1, 1, 1, 1, NULL, {far}, \
                 NULL, NULL, 0, 0, NULL FROM n;
             INSERT INTO queue SELECT seq, id, token, {far}, iif(seq % 3, 'default', 'n'), seq % 100, 0, \
                 iif(seq % 2, NULL, {far} + seq) FROM records WHERE seq >= 1000;",
            far = START.after(FOREVER).as_micros(),
        );
        database.open().execute_batch(&fill).expect("backlog should be inserted");
        [
            database.steps(|connection| {
                let reserved = reserve_ten(connection);
                assert_eq!(load(connection, &reserved, START).expect("read").len(), 10);
            }),
            database.steps(|connection| enqueue(connection, "another")),
            database.steps(|connection| {
                let stats = sweep::sweep(connection, &Namespace::default(), START, 100).expect("sweep");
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
        TestDatabase::new().steps(|connection| {
            enqueue(connection, "first");
            let reserved = reserve_ten(connection);
            assert_eq!(reserved.len(), 1);
            discard(connection, reserved[0].0).expect("discard");
            enqueue(connection, "second");
            let row_id = connection.query_row("SELECT seq FROM queue", [], |row| row.get(0));
            assert_eq!(row_id, Ok(1), "the row ID should be reused");
            assert!(load(connection, &reserved, START).expect("read").is_empty());
        });
    }
}
