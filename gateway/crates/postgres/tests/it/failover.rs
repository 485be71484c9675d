//! A write that waits for its synchronous standby while that standby is promoted (protocol rule E2).
//!
//! The old primary then has a commit that the new one lacks. The store must report success only for a write that the
//! new primary holds.

use std::sync::Arc;
use std::time::Duration;

use oncekey_postgres::PostgresStore;
use oncekey_store::{Cause, ClaimRequest, Event, Outcome, State, StoreHandle};
use oncekey_testkit::store::samples::claim_for;
use oncekey_testkit::store::{existing_record, granted, samples, written};
use oncekey_testkit::{PostgresServer, Release, TEST_TIMEOUT, wait_until};

use crate::fixture::{
    SqlClient, StoreExt, cancelling_waits, clock, configure, migrated, open, options, retry_of, run_blocking,
    start_server,
};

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

/// Ends `claim` with `event` while the standby is cut off, and lets another node try the claim `retry`. Repeats the
/// outcome until the store answers, as the engine does. Returns the record's state after the failover.
async fn state_after_refused_outcome(
    release: Release,
    claim: &ClaimRequest,
    event: Event,
    retry: Option<ClaimRequest>,
) -> Option<State> {
    let failover = Failover::start(release).await;
    let url = failover.old.url(&failover.database);
    granted(&failover.store.claim(claim.clone()).await);
    failover.disconnect_standby().await;
    let end = || failover.store.end(claim, Outcome { event, response: None });
    let before_failover = async {
        end().await.expect_err("no standby has the outcome");
        if let Some(retry) = retry {
            open(&url, clock()).await.claim(retry).await.expect_err("no standby has the claim");
        }
        end().await
    };
    let answer = cancelling_waits(&url, before_failover).await;
    run_blocking(&failover.old, PostgresServer::kill).await;
    run_blocking(&failover.new, PostgresServer::promote).await;
    if answer.is_err() {
        wait_until("the outcome", async || end().await.ok()).await;
    }
    failover.other_node().await.get(claim.identity.id()).await.expect("read").map(|found| found.record.state)
}

/// A claim that stayed `processing` would become unknown, and block a key whose request had no effect.
#[tokio::test]
async fn freed_key_stays_free_although_a_retry_claimed_it_on_the_old_primary() {
    for release in Release::for_tier() {
        let claim = claim_for("k");
        for (event, retry, expected) in [
            (Event::Fail, retry_of(&claim, State::Failed), Some(State::Failed)),
            (Event::Release, claim_for("k"), None),
        ] {
            let state = state_after_refused_outcome(release, &claim, event, Some(retry)).await;
            assert_eq!(state, expected, "{release:?} {event:?}");
        }
    }
}

/// A transactional claim that stayed `processing` would count as safe to retry, and its handler would run again.
#[tokio::test]
async fn success_without_a_commit_stays_unknown_after_a_failover() {
    for release in Release::for_tier() {
        let claim = ClaimRequest { transactional: true, ..claim_for("k") };
        let state = state_after_refused_outcome(release, &claim, Event::MarkUnknown(Cause::NotCommitted), None).await;
        assert_eq!(state, Some(State::Unknown), "{release:?}");
    }
}
