//! A write that waits for its synchronous standby while that standby is promoted (protocol rule E2).
//!
//! The old primary then has a commit that the new one lacks. The store must report success only for a write that the
//! new primary holds.

use std::sync::Arc;
use std::time::Duration;

use oncekey_postgres::PostgresStore;
use oncekey_store::{State, StoreHandle};
use oncekey_testkit::store::samples::claim_for;
use oncekey_testkit::store::{existing_record, granted, samples, written};
use oncekey_testkit::{PostgresServer, Release, TEST_TIMEOUT, wait_until};

use crate::fixture::{SqlClient, StoreExt, clock, configure, migrated, open, options, run_blocking, start_server};

const CANCEL: &str = "pg_cancel_backend(pid)";
const TERMINATE: &str = "pg_terminate_backend(pid, 60000)";

/// A primary and its synchronous standby, and a store whose URL lists both.
struct Failover {
    old: Arc<PostgresServer>,
    new: Arc<PostgresServer>,
    database: String,
    store: StoreHandle,
}

impl Failover {
    async fn start(release: Release) -> Self {
        let old = start_server(release, "");
        let database = migrated(&old).await;
        let new = Arc::new(old.standby("new").expect("the standby starts"));
        configure(&old.url(&database), "synchronous_standby_names", "new").await;
        let options = options(&format!("postgres://postgres@{},{}/{database}", old.address(), new.address()));
        let store = PostgresStore::open(options.with_clock(clock()).with_timeout(TEST_TIMEOUT)).await;
        let store = StoreHandle::from(store.expect("the store opens"));
        // Open the connections for lookups, so that they stay on the old primary.
        let claim = store.grant("before").await;
        for _ in 0..8 {
            store.snapshot(&claim).await;
        }
        Self { old, new, database, store }
    }

    async fn old_primary(&self) -> SqlClient {
        SqlClient::connect_to(&self.old.url(&self.database)).await
    }

    async fn disconnect_standby(&self) {
        for sql in ["ALTER SYSTEM SET primary_conninfo = ''", "SELECT pg_reload_conf()"] {
            self.new.execute(&self.database, sql).await.expect(sql);
        }
        self.old_primary().await.wait_for_count("SELECT count(*) FROM pg_stat_replication", 0).await;
    }

    /// Waits for a commit to block, makes the old primary read-only and promotes the standby.
    async fn promote_during_commit(&self) {
        self.old_primary().await.wait_for_session("wait_event = 'SyncRep'").await;
        configure(&self.old.url(&self.database), "default_transaction_read_only", "on").await;
        run_blocking(&self.new, PostgresServer::promote).await;
    }

    /// Sends heartbeats until a refusal has made the store replace its connections.
    async fn follow_primary(&self) {
        let heartbeat = async || self.store.heartbeat(samples::owner(), Duration::from_secs(1)).await.ok();
        wait_until("a heartbeat", heartbeat).await;
    }

    async fn end_wait(&self, action: &str) {
        let sql = format!("SELECT count({action}) FROM pg_stat_activity WHERE wait_event = 'SyncRep'");
        assert_eq!(self.old_primary().await.count(&sql).await, 1);
    }

    async fn other_node(&self) -> StoreHandle {
        open(&self.new.url(&self.database), clock()).await
    }
}

#[tokio::test]
async fn new_primary_does_not_confirm_a_claim_on_the_old_one() {
    for release in Release::for_tier() {
        for action in [CANCEL, TERMINATE] {
            let failover = Failover::start(release).await;
            failover.disconnect_standby().await;
            let claim = claim_for("k");
            let (result, ()) = tokio::join!(failover.store.claim_until_definite(&claim), async {
                failover.promote_during_commit().await;
                failover.follow_primary().await;
                failover.end_wait(action).await;
            });
            granted(&result);
            let retry = failover.other_node().await.claim(samples::claim(&claim.identity, samples::owner())).await;
            assert_eq!(existing_record(retry).record.token, claim.token, "{release:?} {action}");
        }
    }
}

#[tokio::test]
async fn old_primary_does_not_grant_a_key_that_is_claimed_on_the_new_one() {
    for release in Release::for_tier() {
        for action in [TERMINATE, CANCEL] {
            let failover = Failover::start(release).await;
            failover.disconnect_standby().await;
            let claim = claim_for("k");
            let retry = samples::claim(&claim.identity, samples::owner());
            let (result, ()) = tokio::join!(failover.store.claim_until_definite(&claim), async {
                failover.promote_during_commit().await;
                granted(&failover.other_node().await.claim(retry.clone()).await);
                failover.end_wait(action).await;
            });
            assert_eq!(existing_record(result).record.token, retry.token, "{release:?} {action}");
        }
    }
}

#[tokio::test]
async fn new_primary_does_not_confirm_an_outcome_on_the_old_one() {
    for release in Release::for_tier() {
        let failover = Failover::start(release).await;
        let claim = failover.store.grant("k").await;
        failover.disconnect_standby().await;
        let (result, ()) = tokio::join!(failover.store.end(&claim, samples::completed("x")), async {
            failover.promote_during_commit().await;
            failover.follow_primary().await;
            failover.end_wait(CANCEL).await;
        });
        written(&result);
        assert_eq!(failover.other_node().await.snapshot(&claim).await.record.state, State::Completed, "{release:?}");
    }
}
