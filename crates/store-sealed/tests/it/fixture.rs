//! Encrypted memory and SQLite stores.

use std::sync::Arc;

use async_trait::async_trait;
use oncekey_store::{
    Clock, ManualClock, MemoryStore, StoreError, StoreHandle, Transaction, TransactionAction, TransactionResult,
};
use oncekey_store_sealed::{EncryptedStore, EncryptedTransactions, Keys, PlaintextPolicy};
use oncekey_store_sqlite::{SqliteOptions, SqliteStore, migrate};
use oncekey_store_test::{Fixture, Rows, START, TransactionFixture};
use parking_lot::Mutex;
use rusqlite::Connection;
use tempfile::TempDir;

pub(crate) const OLD_KEY: &str = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=";
pub(crate) const NEW_KEY: &str = "ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4NzY1NDMyMTA=";

pub(crate) fn keys(texts: &[&str]) -> Arc<Keys> {
    Arc::new(Keys::parse(texts.iter().copied()).expect("keys"))
}

pub(crate) fn encrypted(inner: impl Into<StoreHandle>, texts: &[&str]) -> EncryptedStore {
    EncryptedStore::new(inner, keys(texts), PlaintextPolicy::Allow)
}

/// Encrypts the fixture's two handles with different primary keys, like two nodes during a key rotation.
fn with_key_rotation(mut fixture: Fixture) -> Fixture {
    fixture.store = encrypted(fixture.store, &[OLD_KEY, NEW_KEY]).into();
    fixture.other = encrypted(fixture.other, &[NEW_KEY, OLD_KEY]).into();
    fixture
}

pub(crate) fn memory() -> Fixture {
    with_key_rotation(Fixture::new(|clock| Arc::new(MemoryStore::new(clock))))
}

pub(crate) fn sqlite() -> Fixture {
    with_key_rotation(Fixture::shared(TestDatabase::new(), TestDatabase::open))
}

/// A directory with an empty database.
pub(crate) struct TestDatabase(TempDir);

impl TestDatabase {
    pub(crate) fn new() -> Self {
        let database = Self(tempfile::tempdir().expect("temporary directory should be created"));
        migrate(&database.options()).expect("new database should be created");
        database
    }

    fn options(&self) -> SqliteOptions {
        SqliteOptions::new(self.0.path().join("records.db"))
    }

    pub(crate) fn open(&self, clock: Arc<dyn Clock>) -> Arc<SqliteStore> {
        Arc::new(SqliteStore::open(self.options(), clock).expect("the database opens"))
    }

    /// Opens a connection that bypasses the store.
    pub(crate) fn connect(&self) -> Connection {
        Connection::open(self.0.path().join("records.db")).expect("connection should be available")
    }

    /// Returns the contents of all database files.
    pub(crate) fn dump(&self) -> Vec<u8> {
        let files = std::fs::read_dir(self.0.path()).expect("directory should be available");
        files
            .flat_map(|file| std::fs::read(file.expect("entry should be readable").path()).expect("readable"))
            .collect()
    }
}

pub(crate) fn clock() -> Arc<ManualClock> {
    Arc::new(ManualClock::at(START))
}

pub(crate) fn transactions() -> TransactionFixture {
    let database = TestDatabase::new();
    database.connect().execute_batch("CREATE TABLE rows (row TEXT NOT NULL) STRICT").expect("table should exist");
    let rows = Arc::new(BeforeCommitRows(database.0.path().join("records.db")));
    let stores = Mutex::new(Vec::new());
    let base = Fixture::shared(database, |database, clock| {
        let store = database.open(clock);
        stores.lock().push(store.clone());
        store
    });
    let [first, second] = stores.into_inner().try_into().expect("two stores");
    TransactionFixture {
        base: with_key_rotation(base),
        transactions: Arc::new(EncryptedTransactions::new(first, keys(&[OLD_KEY, NEW_KEY]), PlaintextPolicy::Allow)),
        other: Arc::new(EncryptedTransactions::new(second, keys(&[NEW_KEY, OLD_KEY]), PlaintextPolicy::Allow)),
        rows,
    }
}

/// Writes rows in a before-commit callback.
struct BeforeCommitRows(std::path::PathBuf);

#[async_trait]
impl Rows for BeforeCommitRows {
    async fn write_and_finish(
        &self,
        transaction: Box<dyn Transaction>,
        row: &str,
        action: TransactionAction,
    ) -> Result<TransactionResult, StoreError> {
        let row = row.to_owned();
        let before_commit = move |connection: &dyn std::any::Any| {
            let connection: &Connection = connection.downcast_ref().expect("SQLite's connection");
            connection.execute("INSERT INTO rows VALUES (?1)", [row]).expect("query should succeed");
            action
        };
        transaction.finish(TransactionAction::BeforeCommit(Box::new(before_commit))).await
    }

    async fn count(&self, row: &str) -> u64 {
        let connection = Connection::open(&self.0).expect("connection should be available");
        let count = "SELECT count(*) FROM rows WHERE row = ?1";
        let count: i64 = connection.query_row(count, [row], |row| row.get(0)).expect("query should succeed");
        u64::try_from(count).expect("query should succeed")
    }
}
