//! The server hangs for longer than `store_timeout`. No request runs without a claim, abandoned
//! claims never execute, and no outcome is lost.
//!
//! The first gateway is executing requests when the server stops, because `x-test-gate` holds them at the
//! upstream. The second receives new keys during the stall and must reject them.

use std::sync::Arc;

use futures_util::future::join_all;
use oncekey_testkit::{PostgresServer, wait_until};

use crate::faults::fixture::Fixture;
use crate::faults::history::{Stats, all_created, assert_caught};
use crate::gateway::harness::assert_problem;
use crate::server::{blocking, start_postgres};

/// Number of operations running when the server stops.
const RUNNING: u32 = 8;

async fn set_paused(server: &Arc<PostgresServer>, paused: bool) {
    let server = Arc::clone(server);
    blocking(move || server.pause(paused)).await.expect("signal server");
}

async fn stall_server(fail_open: bool) -> Result<Stats, String> {
    let server = start_postgres("").await;
    let fixture = Fixture::on_store(server.url(&server.database().await.expect("create database"))).await;
    // The lease outlasts the stall. The short timeouts let both gateways respond during it: the first
    // without having recorded its outcomes, and the second with 503.
    let builder = fixture
        .gateway()
        .set("node_lease", "5m")
        .set("record_timeout", "300ms")
        .set("fail_open", &fail_open.to_string());
    let (gateway_a, gateway_b) = (builder.start().await, builder.set("store_timeout", "500ms").start().await);
    let keys_with_prefix = |prefix: &str| (0..RUNNING).map(|number| format!("{prefix}-{number}")).collect::<Vec<_>>();
    let (running_keys, new_keys) = (keys_with_prefix("running"), keys_with_prefix("new"));

    let requests =
        join_all(running_keys.iter().map(|key| fixture.send(gateway_a.address, key, &[("x-test-gate", "response")])));
    let stall = async {
        fixture.upstream.wait_for_requests(RUNNING).await;
        set_paused(&server, true).await;
        let rejected = join_all(new_keys.iter().map(|key| fixture.send(gateway_b.address, key, &[]))).await;
        let executed = fixture.upstream.total();
        fixture.upstream.open_gate("response");
        (rejected, executed)
    };
    let (responses, (rejected, executed)) = tokio::join!(requests, stall);
    set_paused(&server, false).await;
    if executed > RUNNING {
        return Err("executed without a claim".to_owned());
    }
    assert!(all_created(&responses), "responses should be sent: {responses:?}");
    for response in rejected {
        let response = response.expect("response");
        assert_problem(&response, 503, "store-unavailable");
    }
    gateway_a.wait_for_status("/readyz?store", 200).await;
    gateway_b.wait_for_status("/readyz?store", 200).await;
    // The resumed server may still commit the claims that timed out. Each blocks its key until the
    // gateway releases it, so one retry may not be enough.
    for key in running_keys.iter().chain(&new_keys) {
        let retry = async || fixture.send(gateway_b.address, key, &[]).await.filter(|response| response.status == 201);
        wait_until("the abandoned claim to be released", retry).await;
        fixture.send(gateway_a.address, key, &[]).await;
    }
    let stats = fixture.check(&fixture.records())?;
    assert!(stats.unavailable >= RUNNING as usize, "{stats:?}");
    stats.all_completed()
}

#[tokio::test]
async fn stall_rejects_claims_and_preserves_outcomes() {
    let stats = stall_server(false).await.expect("history should be consistent");
    assert_eq!(stats.executions as usize, stats.keys);
}

#[tokio::test]
async fn control_failing_open() {
    assert_caught(stall_server(true).await, "executed without a claim");
}
