//! Transactional mode: handler callbacks, their rows and their records.
//!
//! A callback runs a handler's SQL inside a batch, the SQLite transaction that concurrent writes
//! share. It returns `Commit` to keep its rows and the record, `CommitRecord` to keep only the
//! record, or `RollBack` to keep neither.

mod batched;

use std::any::Any;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use oncekey_core::{Event, State};
use oncekey_store::{
    BeforeCommit, BeginResult, Claim, ExpectedRecord, ManualClock, Outcome, RecordSnapshot, Store, StoreError,
    Transaction, TransactionAction, TransactionResult, TransactionalStore,
};
use oncekey_store_sqlite::SqliteStore;
use oncekey_store_test::{expect_open, granted, samples};
use rusqlite::Connection;
use tokio::task::JoinSet;

use crate::fixture::{TestDatabase, clock};

pub(crate) const CREATE_ORDERS: &str = "CREATE TABLE IF NOT EXISTS orders (
    id INTEGER PRIMARY KEY, key TEXT NOT NULL UNIQUE, parent INTEGER REFERENCES orders (id) DEFERRABLE INITIALLY DEFERRED
) STRICT";

/// Creates a database with an application table.
async fn open_store(clock: Arc<ManualClock>) -> (TestDatabase, SqliteStore) {
    let database = TestDatabase::migrated();
    let store = database.open(clock);
    store.create_tables(CREATE_ORDERS).await.expect("create table");
    (database, store)
}

fn commit() -> TransactionAction {
    TransactionAction::Commit(samples::completed("done"))
}

async fn begin(store: &SqliteStore, claim: Claim) -> Box<dyn Transaction> {
    expect_open(store.begin(claim).await).1
}

async fn transact(store: &SqliteStore, key: &str, action: TransactionAction) -> Result<TransactionResult, StoreError> {
    begin(store, samples::claim_for(key)).await.finish(action).await
}

fn callback(work: impl FnOnce(&Connection) -> TransactionAction + Send + 'static) -> TransactionAction {
    let boxed: BeforeCommit =
        Box::new(|connection: &dyn Any| work(connection.downcast_ref().expect("SQLite's connection")));
    TransactionAction::BeforeCommit(boxed)
}

fn insert(connection: &Connection, key: &str) -> rusqlite::Result<usize> {
    connection.execute("INSERT INTO orders (key) VALUES (?1)", [key])
}

fn insert_and_commit(key: &'static str) -> TransactionAction {
    callback(move |connection| {
        insert(connection, key).expect("insert row");
        commit()
    })
}

#[expect(clippy::needless_pass_by_value, reason = "used with `for_each`")]
fn assert_recorded(result: Result<TransactionResult, StoreError>) {
    assert!(matches!(result, Ok(TransactionResult::Recorded { .. })), "{result:?}");
}

fn expect_existing(result: Result<TransactionResult, StoreError>) -> RecordSnapshot {
    match result {
        Ok(TransactionResult::RecordExists(found)) => *found,
        result => panic!("{result:?}"),
    }
}

/// Checks the keys of the application's rows and of completed records, from a new connection.
#[track_caller]
fn assert_committed(database: &TestDatabase, rows: &[&str], records: &[&str]) {
    assert_eq!(database.strings("SELECT key FROM orders ORDER BY key"), rows);
    assert_eq!(database.strings("SELECT key FROM records WHERE state = 'completed' ORDER BY key"), records);
}

/// Submits all actions while the writer is blocked, and returns their results in order.
async fn finish_in_one_batch(
    store: &SqliteStore,
    actions: Vec<(&'static str, TransactionAction)>,
) -> Vec<Result<TransactionResult, StoreError>> {
    let mut transactions = Vec::new();
    for (key, action) in actions {
        transactions.push((begin(store, samples::claim_for(key)).await, action));
    }
    let futures = transactions.into_iter().map(|(transaction, action)| transaction.finish(action));
    while_writer_is_busy(store, futures_util::future::join_all(futures)).await
}

/// Blocks the writer until `calls` has been polled once, so that its writes share a batch.
async fn while_writer_is_busy<T>(store: &SqliteStore, calls: impl Future<Output = T>) -> T {
    let (notify_started, started) = tokio::sync::oneshot::channel();
    let (release, released) = std::sync::mpsc::channel::<()>();
    let busy = begin(store, samples::claim_for("busy")).await.finish(callback(move |_| {
        notify_started.send(()).expect("signal test");
        released.recv().expect("wait for release");
        TransactionAction::RollBack
    }));
    let batch = async {
        started.await.expect("the writer is busy");
        let release = async { release.send(()).expect("the writer is busy") };
        tokio::join!(biased; calls, release).0
    };
    tokio::join!(busy, batch).1
}

#[tokio::test]
async fn rows_and_record_share_one_commit() {
    let (database, store) = open_store(clock()).await;
    let claim = samples::claim_for("k");
    let before = store.commits();
    let transaction = begin(&store, claim.clone()).await;
    assert_eq!((store.commits(), store.get(claim.identity.id()).await.unwrap().is_none()), (before, true));
    assert_recorded(transaction.finish(insert_and_commit("k")).await);
    assert_eq!(store.commits(), before + 1);
    assert_committed(&database, &["k"], &["k"]);
    let found = store.get(claim.identity.id()).await.unwrap().expect("record outcome");
    assert_eq!((found.record.state, found.record.token, found.record.attempts), (State::Completed, claim.token, 1));
    assert!(found.response.is_some());
    assert!(matches!(store.begin(samples::claim(&claim.identity, claim.owner)).await, Ok(BeginResult::Exists(_))));
}

#[tokio::test]
async fn finish_without_callback_records_outcome() {
    let (database, store) = open_store(clock()).await;
    for (key, action) in [("a", commit()), ("b", TransactionAction::CommitRecord(samples::completed("done")))] {
        assert_recorded(transact(&store, key, action).await);
    }
    let rolled_back = transact(&store, "c", TransactionAction::RollBack).await;
    assert!(matches!(rolled_back, Ok(TransactionResult::RolledBack)), "{rolled_back:?}");
    assert_committed(&database, &[], &["a", "b"]);
}

/// Each forbidden statement fails by itself, and the callback can continue.
#[tokio::test]
async fn callback_is_limited_to_application_rows() {
    let (database, store) = open_store(clock()).await;
    let action = callback(|connection| {
        for rejected in [
            "COMMIT",
            "END",
            "ROLLBACK",
            "BEGIN",
            "RELEASE oncekey",
            "ROLLBACK TO OnceKey",
            "ATTACH 'elsewhere.db' AS elsewhere",
            "PRAGMA synchronous = OFF",
            "PRAGMA journal_mode = DELETE",
            "PRAGMA defer_foreign_keys = ON",
            "CREATE TABLE more (id)",
            "CREATE TEMP TABLE more (id)",
            "DROP TABLE orders",
            "DELETE FROM records",
            "UPDATE Responses SET body = NULL",
            "INSERT INTO main.nodes VALUES (zeroblob(16), 1)",
            "SELECT count(*) FROM records",
            "INSERT INTO orders (key) SELECT key FROM records",
            "REINDEX",
            "ANALYZE",
        ] {
            let error = connection.execute_batch(rejected).expect_err(rejected);
            let code = error.sqlite_error_code();
            assert_eq!(code, Some(rusqlite::ErrorCode::AuthorizationForStatementDenied), "{rejected}: {error}");
        }
        // The statement cache must not bypass the authorizer.
        assert!(connection.prepare_cached("COMMIT").is_err());
        assert!(connection.prepare_cached("BEGIN IMMEDIATE").is_err());
        connection.execute_batch("VACUUM").expect_err("VACUUM inside a transaction");
        connection.unchecked_transaction().expect_err("nested transaction");
        connection.execute_batch("SAVEPOINT mine; INSERT INTO orders (key) VALUES ('no'); ROLLBACK TO mine").unwrap();
        insert(connection, "k").unwrap();
        commit()
    });
    assert_recorded(transact(&store, "k", action).await);
    assert_committed(&database, &["k"], &["k"]);
    granted(&store.claim(samples::claim_for("later")).await);
}

/// A query prefix that takes enough steps for SQLite to check the timeout while it runs.
const LONG_QUERY: &str = "WITH RECURSIVE n(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM n LIMIT 200000) ";

/// Returns a callback that advances the clock to just before or after the default `work_timeout` of
/// one second, then runs `sql`.
fn slow_callback(clock: &Arc<ManualClock>, times_out: bool, sql: String) -> TransactionAction {
    let clock = clock.clone();
    callback(move |connection| {
        insert(connection, "slow").expect("insert row");
        let mut statement = connection.prepare(&sql).expect("prepare statement");
        clock.advance(Duration::from_millis(if times_out { 1100 } else { 900 }));
        if times_out {
            connection.prepare("SELECT 1").expect_err("timed out");
        }
        match statement.query_row([], |_| Ok(())) {
            Ok(()) | Err(rusqlite::Error::QueryReturnedNoRows) => commit(),
            Err(error) => {
                assert_eq!(error.sqlite_error_code(), Some(rusqlite::ErrorCode::OperationInterrupted), "{error}");
                TransactionAction::RollBack
            }
        }
    })
}

#[tokio::test]
async fn callback_is_interrupted_after_timeout() {
    let clock = clock();
    let (database, store) = open_store(clock.clone()).await;
    let reading = format!("{LONG_QUERY} SELECT max(n) FROM n");
    let writing = format!("{LONG_QUERY} INSERT INTO orders (key) SELECT 'n-' || n FROM n WHERE n > 199990 RETURNING 1");
    for (sql, next) in [(reading, "next-0"), (writing, "next-1")] {
        let result = finish_in_one_batch(
            &store,
            vec![("slow", slow_callback(&clock, true, sql)), (next, insert_and_commit(next))],
        )
        .await;
        let [slow, next] = result.try_into().expect("two results");
        assert!(matches!(slow, Ok(TransactionResult::RolledBack)), "{slow:?}");
        assert_recorded(next);
    }
    assert_committed(&database, &["next-0", "next-1"], &["next-0", "next-1"]);
}

#[tokio::test]
async fn callback_within_timeout_commits() {
    let clock = clock();
    let (database, store) = open_store(clock.clone()).await;
    let slow = slow_callback(&clock, false, format!("{LONG_QUERY} SELECT max(n) FROM n"));
    assert_recorded(transact(&store, "slow", slow).await);
    assert_committed(&database, &["slow"], &["slow"]);
}

/// Both processes run the handler, and the loser receives the winner's response.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_one_of_two_processes_commits() {
    let (database, store) = open_store(clock()).await;
    let stores = [store, database.open(clock())];
    let (mut transactions, mut expected) = (Vec::new(), Vec::new());
    for n in 0..40 {
        let key: &'static str = format!("key-{n:02}").leak();
        expected.push(key);
        for store in &stores {
            transactions.push((key, begin(store, samples::claim_for(key)).await));
        }
    }
    let mut tasks = JoinSet::new();
    for (key, transaction) in transactions {
        tasks.spawn(async move { transaction.finish(insert_and_commit(key)).await });
    }
    let (mut committed, mut others) = (0, 0);
    while let Some(result) = tasks.join_next().await {
        match result.expect("join task") {
            Ok(TransactionResult::Recorded { .. }) => committed += 1,
            result => {
                assert_eq!(expect_existing(result).response.as_deref(), Some(&*samples::response("done")));
                others += 1;
            }
        }
    }
    assert_eq!((committed, others), (40, 40));
    assert_committed(&database, &expected, &expected);
}

#[tokio::test]
async fn existing_record_includes_large_response() {
    let (database, store) = open_store(clock()).await;
    let other = database.open(clock());
    let first = begin(&store, samples::claim_for("k")).await;
    let second = begin(&other, samples::claim_for("k")).await;
    // Too large for the writer thread to read, so `finish` must load it separately.
    let large = samples::with_body(vec![7; 100_000].into());
    let outcome = Outcome { event: Event::Complete, response: Some(large.clone()) };
    assert_recorded(first.finish(TransactionAction::Commit(outcome)).await);
    let found = expect_existing(second.finish(callback(|_| panic!("the callback must not run"))).await);
    assert_eq!(found.response, Some(large));
}

#[tokio::test]
async fn expired_record_is_replaced_only_once() {
    let (database, store) = open_store(clock()).await;
    let first = samples::claim_for("k");
    assert_recorded(begin(&store, first.clone()).await.finish(insert_and_commit("one")).await);
    let expected = ExpectedRecord { token: first.token, state: State::Completed, expired: true };
    let retry = || samples::retry(&first.identity, samples::owner(), expected);
    let other = database.open(clock());
    let (second, third) = (begin(&store, retry()).await, begin(&other, retry()).await);
    assert_recorded(second.finish(insert_and_commit("two")).await);
    expect_existing(third.finish(insert_and_commit("three")).await);
    assert_committed(&database, &["one", "two"], &["k"]);
}

#[tokio::test]
async fn cancelled_finish_still_commits() {
    let (database, store) = open_store(clock()).await;
    let other = database.raw();
    other.execute_batch("BEGIN IMMEDIATE").expect("take write lock");
    let mut finish = begin(&store, samples::claim_for("k")).await.finish(insert_and_commit("k"));
    assert!((&mut finish).now_or_never().is_none(), "the call should wait for the lock");
    drop(finish);
    other.execute_batch("COMMIT").expect("release write lock");
    store.heartbeat(samples::owner(), Duration::from_secs(1)).await.expect("wait for the writer");
    assert_committed(&database, &["k"], &["k"]);
}

#[tokio::test]
async fn create_tables_is_atomic_and_sandboxed() {
    let (database, store) = open_store(clock()).await;
    for rejected in [
        "CREATE TABLE IF NOT EXISTS records (id)",
        "ALTER TABLE records ADD COLUMN mine",
        "CREATE INDEX mine ON Records (key)",
        "CREATE TRIGGER mine AFTER INSERT ON records BEGIN DELETE FROM orders; END",
        "DROP INDEX records_open",
        "DROP TABLE audit",
        "SELECT request FROM queued_requests",
        "DELETE FROM nodes",
        "PRAGMA user_version = 7",
        "BEGIN; CREATE TABLE elsewhere (id); COMMIT",
        "ATTACH 'elsewhere.db' AS elsewhere",
        "CREATE TABLE half (id); CREATE TABLE half (id)",
        "CREATE TABLE half (id); DROP TABLE responses",
    ] {
        let error = store.create_tables(rejected).await.expect_err(rejected);
        assert!(matches!(error, StoreError::NotApplied(_)), "{rejected}: {error}");
    }
    for allowed in [
        CREATE_ORDERS,
        "ALTER TABLE orders ADD COLUMN amount TEXT CHECK (amount <> '')",
        "CREATE INDEX orders_amount ON orders (amount); CREATE VIEW amounts AS SELECT amount FROM orders",
        "CREATE TRIGGER loud AFTER INSERT ON orders BEGIN UPDATE orders SET amount = '1' WHERE id = new.id; END",
        "CREATE VIRTUAL TABLE words USING fts5 (word)",
        "INSERT INTO orders (key) VALUES ('first'); INSERT INTO words VALUES ('tea')",
        "DROP TRIGGER loud; DROP VIEW amounts; DROP INDEX orders_amount; DROP TABLE words",
    ] {
        store.create_tables(allowed).await.expect(allowed);
    }
    assert!(database.raw().prepare("SELECT id FROM half").is_err(), "the table should be rolled back");
}

#[tokio::test]
async fn query_only_reads_application_tables() {
    let (_database, store) = open_store(clock()).await;
    assert_recorded(transact(&store, "k", insert_and_commit("k")).await);
    let query =
        |sql: &'static str| store.query(move |connection| connection.query_row(sql, [], |row| row.get::<_, String>(0)));
    assert_eq!(query("SELECT key FROM orders").await.expect("run query"), Ok("k".to_owned()));
    for rejected in
        ["SELECT key FROM records", "INSERT INTO orders (key) VALUES ('x') RETURNING key", "PRAGMA journal_mode"]
    {
        query(rejected).await.expect("run query").expect_err(rejected);
    }
}
