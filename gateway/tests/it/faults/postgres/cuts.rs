//! Connections are cut under load, just before or after claims, outcomes and sweeps commit. The
//! runtime is multi-threaded so that the proxy keeps running while a test blocks on `records list`.
//!
//! After a cut, the gateway cannot tell whether its write committed. It must still execute each key once
//! and record the outcome.

use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{CommitFaultProxy, CutPoint, by_tier};

use super::load;
use crate::faults::fixture::Fixture;
use crate::faults::history::{Stats, assert_caught};
use crate::server::database;

/// SQL fragments that identify each statement.
const CLAIM: &str = "ON CONFLICT (id) DO NOTHING";
const OUTCOME: &str = "state = outcome.state";
/// The sweep statement that marks expired claims unknown.
const MARK_UNKNOWN: &str = "FROM expired_claims";
/// The sweep statement that deletes expired records.
const DELETE_EXPIRED: &str = "SELECT count(*) FROM expired";

/// `by_tier` picks the larger number under `cargo xtask test --full`.
fn cut_count() -> u32 {
    by_tier(8, 24)
}

/// Runs load on two gateways and cuts every third matching statement.
async fn cut_under_load(statements: &[&'static str], at: CutPoint) -> Result<Stats, String> {
    let proxy = CommitFaultProxy::start(POSTGRES_15.address()).await;
    let fixture = Fixture::on_store(proxy.url(&database().await)).await;
    let builder = fixture.gateway().set("node_lease", "30s").set("sweep_interval", "100ms");
    // Start the gateways sequentially, before any cuts are enabled.
    let (gateway_a, gateway_b) = (builder.start().await, builder.start().await);
    for statement in statements {
        proxy.cut_every(3, statement, at);
    }
    let keys =
        load::run_during(&fixture, &[gateway_a.address, gateway_b.address], proxy.wait_for_cuts(cut_count())).await;
    proxy.clear_faults();
    let retried = load::retry(&fixture, &[&gateway_a, &gateway_b], &keys).await;
    // A history violation is a more useful error than a missing response.
    let stats = fixture.check(&fixture.records())?;
    retried?;
    stats.all_completed()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn interrupted_claim_executes_once() {
    for at in [CutPoint::BeforeCommit, CutPoint::AfterCommit] {
        let stats = cut_under_load(&[CLAIM], at).await.expect("history should be consistent");
        assert_eq!(stats.executions as usize, stats.keys, "{at:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn interrupted_outcome_is_recorded() {
    for at in [CutPoint::BeforeCommit, CutPoint::AfterCommit] {
        let stats = cut_under_load(&[OUTCOME], at).await.expect("history should be consistent");
        assert_eq!(stats.executions as usize, stats.keys, "{at:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn interrupted_sweep_preserves_records() {
    for at in [CutPoint::BeforeCommit, CutPoint::AfterCommit] {
        let stats = cut_under_load(&[MARK_UNKNOWN, DELETE_EXPIRED], at).await.expect("history should be consistent");
        assert_eq!(stats.executions as usize, stats.keys, "{at:?}");
    }
}

/// Simulates a faulty sweep with a direct `DELETE`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn control_sweeping_live_records() {
    let database = database().await;
    let fixture = Fixture::on_store(POSTGRES_15.url(&database)).await;
    // Disable the in-memory replay cache, which could serve retries and hide the deletion.
    let builder = fixture.gateway().set("node_lease", "30s").set("replay_cache_ttl", "0s");
    let (gateway_a, gateway_b) = (builder.start().await, builder.start().await);
    let sweep = async {
        fixture.upstream.wait_for_requests(40).await;
        POSTGRES_15
            .execute(&database, "DELETE FROM oncekey.idempotency_keys WHERE state = 'completed'")
            .await
            .expect("delete records");
    };
    let keys = load::run_during(&fixture, &[gateway_a.address, gateway_b.address], sweep).await;
    load::retry(&fixture, &[&gateway_a, &gateway_b], &keys).await.expect("retries should get a final response");
    assert_caught(fixture.check(&fixture.records()), "executed 2 times");
}
