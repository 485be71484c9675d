//! Follows the backup guide on each store.

use std::path::Path;

use oncekey_testkit::{CountingUpstream, RedisRelease, RedisServer, scratch_dir};

use crate::command::run_guide;
use crate::gateway::commands::copy::sqlite_url;
use crate::gateway::harness::{Gateway, order};
use crate::server::{postgres_url, start_redis};

const GUIDE: &str = "gateway/backup.md";

/// Backs up a completed operation, restores it, and expects its replay.
///
/// `kind` is the store's name in the guide's headings.
/// `prepare` receives the backup file and returns the URL to restore to.
async fn back_up_and_restore(kind: &str, store: &str, prepare: impl FnOnce(&Path) -> String) {
    let directory = scratch_dir().expect("create directory");
    let file = directory.path().join("backup");
    let backup_variable = ("BACKUP", file.to_str().expect("UTF-8 path"));
    let upstream = CountingUpstream::start().await;

    let gateway = Gateway::on_store(store, &upstream.url(), "").await;
    let original = gateway.send(&order("completed")).await;
    run_guide(GUIDE, &format!("Back up {kind}"), &[("STORE", store), backup_variable]);
    drop(gateway);

    let restored = prepare(&file);
    run_guide(GUIDE, &format!("Restore {kind}"), &[("RESTORED", &restored), backup_variable]);
    let gateway = Gateway::on_store(&restored, &upstream.url(), "").await;
    let replay = gateway.send(&order("completed")).await;
    assert_eq!((replay.is_replay(), replay.body), (true, original.body));
    gateway.stop().await;
    assert_eq!(upstream.total(), 1);
}

#[tokio::test]
#[ignore = "needs sqlite3"]
async fn restored_sqlite_store_replays() {
    let directory = scratch_dir().expect("create directory");
    back_up_and_restore("SQLite", &sqlite_url(&directory, "old.db"), |_| sqlite_url(&directory, "new.db")).await;
}

#[tokio::test]
async fn restored_postgres_store_replays() {
    let restored = postgres_url().await;
    back_up_and_restore("PostgreSQL", &postgres_url().await, |_| restored).await;
}

#[tokio::test]
async fn restored_redis_store_replays() {
    let original = start_redis("").await;
    let mut restored = None;
    back_up_and_restore("Redis", &original.url(), |backup| {
        let backup = std::fs::read(backup).expect("read backup");
        let server = RedisServer::start_with(RedisRelease::Redis7, "", &[("dump.rdb", &backup)]);
        restored.insert(server.expect("start Redis")).url()
    })
    .await;
}
