//! Lazy creation of the index for scope counts.
//!
//! Only quotas need to count the records of a scope, so the first `count_scope` call builds the
//! index.

use std::sync::Arc;

use oncekey_store::Store;
use oncekey_testkit::shared::{PGBOUNCER, POSTGRES_15};
use tokio::task::JoinSet;

use crate::fixture::{SqlClient, StoreExt, clock, migrated, open, store_and_client};

const VALID_INDEXES: &str =
    "SELECT count(*) FROM pg_index WHERE indexrelid = to_regclass('oncekey.idempotency_keys_scope') AND indisvalid";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn first_count_creates_index() {
    let database = migrated(&POSTGRES_15).await;
    let db = SqlClient::connect(&database).await;
    let store = open(&POSTGRES_15.url(&database), clock()).await;
    let claim = store.grant("k").await;
    assert_eq!(db.count(VALID_INDEXES).await, 0);
    let mut counts = JoinSet::new();
    for n in 0..4 {
        let url = if n % 2 == 0 { POSTGRES_15.url(&database) } else { PGBOUNCER.url(&database) };
        let store = Arc::new(open(&url, clock()).await);
        let claim = claim.clone();
        counts.spawn(async move { store.count_scope(claim.identity.scope(), 5).await });
    }
    for count in counts.join_all().await {
        assert_eq!(count.expect("counted"), 1);
    }
    assert_eq!(db.count(VALID_INDEXES).await, 1);
}

#[tokio::test]
async fn invalid_index_is_rebuilt() {
    let (store, db) = store_and_client().await;
    let claim = store.grant("k").await;
    // Building a unique index over duplicate values fails and leaves an invalid index.
    store.grant("other").await;
    let broken = "CREATE UNIQUE INDEX CONCURRENTLY idempotency_keys_scope ON oncekey.idempotency_keys (account_id)";
    db.client.batch_execute(broken).await.expect_err("duplicate account_id");
    let exists = "SELECT count(*) FROM pg_index WHERE indexrelid = to_regclass('oncekey.idempotency_keys_scope')";
    assert_eq!((db.count(exists).await, db.count(VALID_INDEXES).await), (1, 0));
    let count = store.count_scope(claim.identity.scope(), 5).await;
    assert_eq!(count.expect("counted"), 2);
    assert_eq!(db.count(VALID_INDEXES).await, 1);
}
