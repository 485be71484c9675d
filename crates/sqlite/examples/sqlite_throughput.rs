//! Measures throughput and commit batching with 1, 32 and 128 concurrent clients.
//!
//! ```text
//! cargo run -p oncekey-sqlite --release --example sqlite_throughput \
//!     [DIRECTORY [CHECKPOINT_PAGES]]
//! ```
//!
//! `DIRECTORY` selects the disk to measure and defaults to the current directory.

use std::sync::Arc;

use oncekey_sqlite::{SqliteOptions, SqliteStore, migrate};
use oncekey_store::{StoreHandle, SystemClock};
use oncekey_testkit::store::throughput;

#[tokio::main]
async fn main() {
    let argument = |position| std::env::args().nth(position);
    let directory = argument(1).unwrap_or_else(|| ".".to_owned());
    let directory = tempfile::tempdir_in(directory).expect("create temporary directory");
    let mut options = SqliteOptions::new(directory.path().join("throughput.db"));
    if let Some(pages) = argument(2) {
        options = options.with_checkpoint_pages(pages.parse().expect("a number of pages"));
    }
    migrate(&options).expect("create database");
    let store = Arc::new(SqliteStore::open(options, Arc::new(SystemClock)).expect("open database"));
    let measured = StoreHandle::from(store.clone());
    throughput(&measured, "commits", || store.commits()).await;
}
