//! The server's disk is full (SQLSTATE 53100). Claims are rejected, and pending outcomes are
//! written once space is available. Only the tables are on the small file system, because a full
//! WAL disk would crash the server.
//!
//! The `x-test-gate` header keeps a request running at the upstream until the test opens the gate, so that
//! the disk fills between its claim and its outcome.

use futures_util::future::join_all;
use oncekey_testkit::{PostgresServer, Release, TEST_TIMEOUT};
use tokio::task::spawn_blocking;

use crate::faults::fixture::{Fixture, Gateway};
use crate::faults::history::{Stats, all_created, assert_caught};
use crate::gateway::harness::assert_problem;

/// Leaves room for a new database, which uses 7 MiB, but is quick to fill.
const DISK_BYTES: u64 = 24 << 20;

/// Number of operations running when the disk fills.
const RUNNING: u32 = 8;
/// Requests a response too large for the free space in existing pages, so that recording it fails.
const LARGE_RESPONSE: &[(&str, &str)] =
    &[("x-test-gate", "response"), ("x-test-status", "201"), ("x-test-body-bytes", "65536")];

/// Claims to try before giving up. Even on a full disk, claims succeed until the table's existing pages
/// are full.
const MAX_CLAIMS: usize = 400;

/// Sends new keys until a claim is rejected. Returns the keys.
async fn claim_until_rejected(fixture: &Fixture, gateway: &Gateway) -> Result<Vec<String>, String> {
    let mut keys = Vec::new();
    for number in 0..MAX_CLAIMS {
        let key = format!("claimed-{number}");
        let executions_before = fixture.upstream.total();
        let response = fixture.send(gateway.address, &key, &[]).await.expect("response");
        if fixture.upstream.total() > executions_before && gateway.records().await.state(&key) == "absent" {
            return Err("executed without a claim".to_owned());
        }
        keys.push(key);
        if response.status != 201 {
            assert_problem(&response, 503, "store-unavailable");
            assert!(response.header("retry-after").is_some());
            return if fixture.upstream.total() > executions_before {
                Err("rejected request was executed".to_owned())
            } else {
                Ok(keys)
            };
        }
    }
    Err(format!("all {MAX_CLAIMS} claims succeeded"))
}

/// Gateway A is running operations when the disk fills, and gateway B receives new ones afterwards.
async fn run_with_full_disk(release: Release, fail_open: bool) -> Result<Stats, String> {
    let server = spawn_blocking(move || PostgresServer::start_on_small_disk(release, DISK_BYTES));
    let server = server.await.expect("join task").expect("start server");
    let fixture = Fixture::on_store(server.url(&server.database_on_small_disk().await.expect("create database"))).await;
    // The short `record_timeout` lets the gateway respond while it cannot record the outcome.
    let builder = fixture.gateway().set("node_lease", "1m").set("record_timeout", "300ms");
    let gateway_a = builder.start().await;
    let gateway_b = builder.set("fail_open", &fail_open.to_string()).start().await;

    let mut keys: Vec<_> = (0..RUNNING).map(|number| format!("running-{number}")).collect();
    let requests = join_all(keys.iter().map(|key| fixture.send(gateway_a.address, key, LARGE_RESPONSE)));
    let fill = async {
        fixture.upstream.wait_for_requests(RUNNING).await;
        server.fill_disk(true).await.expect("fill disk");
        let claimed = claim_until_rejected(&fixture, &gateway_b).await;
        fixture.upstream.open_gate("response");
        claimed
    };
    let (responses, claimed) = tokio::join!(requests, fill);
    keys.extend(claimed?);
    assert!(all_created(&responses), "responses should be sent");
    let records = gateway_b.records().await;
    let pending = keys.iter().take(RUNNING as usize).filter(|key| records.state(key) == "processing").count();
    assert_eq!(pending, RUNNING as usize, "no outcome should be recorded yet");

    server.fill_disk(false).await.expect("free disk space");
    for key in &keys {
        let retry = async {
            loop {
                let response = fixture.send(gateway_b.address, key, &[]).await;
                if response.is_some_and(|response| response.status != 503) {
                    break;
                }
            }
        };
        tokio::time::timeout(TEST_TIMEOUT, retry).await.map_err(|_| format!("{key}: no final response"))?;
        fixture.send(gateway_b.address, key, &[]).await;
    }
    let stats = fixture.check(&fixture.records())?;
    stats.all_completed()
}

#[tokio::test]
#[ignore = "needs a private mount"]
async fn full_disk_rejects_claims_and_preserves_outcomes() {
    for release in Release::for_tier() {
        let stats = run_with_full_disk(release, false).await.expect("history should be consistent");
        assert_eq!(stats.executions as usize, stats.keys, "{release:?}");
    }
}

#[tokio::test]
#[ignore = "needs a private mount"]
async fn control_failing_open() {
    assert_caught(run_with_full_disk(Release::V15, true).await, "executed without a claim");
}
