//! Encrypted memory and SQLite stores.

use std::sync::Arc;

use oncekey_sqlite::{SqliteOptions, SqliteStore, migrate};
use oncekey_store::encryption::{Keys, PlaintextPolicy};
use oncekey_store::{Clock, ManualClock, MemoryStore, StoreHandle};
use oncekey_testkit::store::{Fixture, START};
use rusqlite::Connection;
use tempfile::TempDir;

pub(crate) const OLD_KEY: &str = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=";
pub(crate) const NEW_KEY: &str = "ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4NzY1NDMyMTA=";

pub(crate) fn keys(texts: &[&str]) -> Arc<Keys> {
    Arc::new(Keys::parse(texts.iter().copied()).expect("keys"))
}

pub(crate) fn encrypted(inner: impl Into<StoreHandle>, texts: &[&str]) -> StoreHandle {
    inner.into().with_encryption(keys(texts), PlaintextPolicy::Allow)
}

/// Encrypts the fixture's two handles with different primary keys, like two nodes during a key rotation.
fn with_key_rotation(mut fixture: Fixture) -> Fixture {
    fixture.store = encrypted(fixture.store, &[OLD_KEY, NEW_KEY]);
    fixture.other = encrypted(fixture.other, &[NEW_KEY, OLD_KEY]);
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

    pub(crate) fn open(&self, clock: Arc<dyn Clock>) -> StoreHandle {
        StoreHandle::from(SqliteStore::open(self.options(), clock).expect("the database opens"))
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
