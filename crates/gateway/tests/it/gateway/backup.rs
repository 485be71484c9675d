//! Follows the backup guide on each store.

use std::path::Path;

use oncekey_testkit::{CountingUpstream, RedisRelease, RedisServer, scratch_dir, wait_until};

use super::copy::sqlite_url;
use super::harness::{Gateway, order};
use crate::command::{guide_block, run_guide};
use crate::server::{postgres_url, start_redis};

const GUIDE: &str = "operations/backup.md";
const ROUTE: &str = "[[route]]\npath = '/orders'\nasync = 'allowed'\n";

/// Backs up one completed and two queued operations, restores them, and cancels a queued one.
///
/// `kind` is the store's name in the guide's headings.
/// `prepare` receives the backup file and returns the URL to restore to.
async fn back_up_and_restore(kind: &str, store: &str, prepare: impl FnOnce(&Path) -> String) {
    let directory = scratch_dir().expect("create directory");
    let file = directory.path().join("backup");
    let backup_variable = ("BACKUP", file.to_str().expect("UTF-8 path"));
    let without_workers = guide_block(GUIDE, "Cancel operations that already ran", "toml") + ROUTE;
    let queued = |key| order(key).header("prefer", "respond-async");
    let upstream = CountingUpstream::start().await;

    let gateway = Gateway::on_store(store, &upstream.url(), &without_workers).await;
    let original = gateway.send(&order("completed")).await;
    let cancelled = gateway.send(&queued("cancelled")).await;
    gateway.send(&queued("pending")).await;
    run_guide(GUIDE, &format!("Back up {kind}"), &[("STORE", store), backup_variable]);
    drop(gateway);

    let restored = prepare(&file);
    run_guide(GUIDE, &format!("Restore {kind}"), &[("RESTORED", &restored), backup_variable]);
    let gateway = Gateway::on_store(&restored, &upstream.url(), &without_workers).await;
    let replay = gateway.send(&order("completed")).await;
    assert_eq!((replay.is_replay(), replay.body), (true, original.body));
    let id = cancelled.header("oncekey-operation-id").expect("operation ID");
    let listing = run_guide(GUIDE, "Cancel operations that already ran", &[("RESTORED", &restored), ("ID", id)]);
    assert!(listing.contains("cancelled") && listing.contains("pending"), "{listing}");
    gateway.stop().await;
    assert_eq!(upstream.total(), 1, "restored operations must wait for workers");

    let gateway = Gateway::on_store(&restored, &upstream.url(), ROUTE).await;
    wait_until("the queued operation", async || gateway.send(&queued("pending")).await.is_replay().then_some(())).await;
    gateway.stop().await;
    for (key, executions) in [("completed", 1), ("cancelled", 0), ("pending", 1)] {
        assert_eq!(upstream.executions("acc-1", key), executions, "{key}");
    }
}

#[tokio::test]
async fn restored_sqlite_queue_waits_for_the_operator() {
    let directory = scratch_dir().expect("create directory");
    back_up_and_restore("SQLite", &sqlite_url(&directory, "old.db"), |_| sqlite_url(&directory, "new.db")).await;
}

#[tokio::test]
async fn restored_postgres_queue_waits_for_the_operator() {
    let restored = postgres_url().await;
    back_up_and_restore("PostgreSQL", &postgres_url().await, |_| restored).await;
}

#[tokio::test]
async fn restored_redis_queue_waits_for_the_operator() {
    let original = start_redis("").await;
    let mut restored = None;
    back_up_and_restore("Redis", &original.url(), |backup| {
        let backup = std::fs::read(backup).expect("read backup");
        let server = RedisServer::start_with(RedisRelease::Redis7, "", &[("dump.rdb", &backup)]);
        restored.insert(server.expect("start Redis")).url()
    })
    .await;
}
