//! Databases in temporary directories.

use std::path::PathBuf;
use std::sync::Arc;

use oncekey_sqlite::{SqliteOptions, SqliteStore, migrate};
use oncekey_store::{Clock, ManualClock, StoreHandle};
use oncekey_testkit::store::{Fixture, START};
use rusqlite::Connection;
use tempfile::TempDir;

/// A database directory that is deleted on drop.
pub(crate) struct TestDatabase(TempDir);

impl TestDatabase {
    /// Creates the directory without a database.
    pub(crate) fn empty() -> Self {
        Self(tempfile::tempdir().expect("create directory"))
    }

    /// Creates an empty database with the current schema.
    pub(crate) fn migrated() -> Self {
        let database = Self::empty();
        migrate(&database.options()).expect("create database");
        database
    }

    pub(crate) fn path(&self) -> PathBuf {
        self.0.path().join("records.db")
    }

    pub(crate) fn wal_path(&self) -> PathBuf {
        self.0.path().join("records.db-wal")
    }

    pub(crate) fn options(&self) -> SqliteOptions {
        SqliteOptions::new(self.path())
    }

    pub(crate) fn open(&self, clock: Arc<dyn Clock>) -> StoreHandle {
        StoreHandle::from(SqliteStore::open(self.options(), clock).expect("open database"))
    }

    /// Returns the first column of each row.
    pub(crate) fn strings(&self, select: &str) -> Vec<String> {
        let connection = self.raw();
        let mut select = connection.prepare(select).expect("prepare statement");
        select.query_map([], |row| row.get(0)).and_then(Iterator::collect).expect("read rows")
    }

    /// Opens a connection that bypasses the store.
    pub(crate) fn raw(&self) -> Connection {
        Connection::open(self.path()).expect("connection should be available")
    }
}

/// Opens a store on a new database.
pub(crate) fn new_store() -> (TestDatabase, StoreHandle) {
    let database = TestDatabase::migrated();
    let store = database.open(clock());
    (database, store)
}

/// Like [`new_store`], and also returns a function that counts the store's commits.
pub(crate) fn counted_store() -> (TestDatabase, StoreHandle, impl Fn() -> u64) {
    let database = TestDatabase::migrated();
    let store = Arc::new(SqliteStore::open(database.options(), clock()).expect("open database"));
    (database, store.clone().into(), move || store.commits())
}

pub(crate) fn clock() -> Arc<ManualClock> {
    Arc::new(ManualClock::at(START))
}

/// Opens two stores on one database, to simulate two processes.
pub(crate) fn fixture() -> Fixture {
    Fixture::shared(TestDatabase::migrated(), TestDatabase::open)
}

pub(crate) fn two_namespaces() -> Fixture {
    Fixture::with_two_namespaces(TestDatabase::migrated(), |database, clock, namespace| {
        StoreHandle::from(
            SqliteStore::open(database.options().with_namespace(namespace), clock).expect("open database"),
        )
    })
}
