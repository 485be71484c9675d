//! A purge removes a response from the database's files, and not only from its tables.

use futures_util::future::join_all;
use oncekey_testkit::store::{Actions as _, insert_completed};
use oncekey_testkit::wait_until;

use crate::fixture::new_store;

/// The sizes vary because SQLite stores small values inside shared pages and large ones in overflow
/// pages, and frees the two differently.
#[tokio::test]
async fn purged_responses_are_erased_from_all_files() {
    const SECRET: &str = "a personal detail";
    let (database, store) = new_store();
    let has_secret = || {
        let files = [database.path(), database.wal_path()].map(|path| std::fs::read(path).expect("read file"));
        files.iter().any(|bytes| String::from_utf8_lossy(bytes).contains(SECRET))
    };
    let ids = join_all((0..20).map(async |n| {
        insert_completed(&store, &format!("k-{n}"), SECRET.repeat([1, 20, 90, 30, 900][n % 5]).leak()).await
    }))
    .await;
    assert!(has_secret(), "control");
    for id in ids {
        store.purge(id).await.expect("purge");
    }
    wait_until("the responses to be erased", async || (!has_secret()).then_some(())).await;
}
