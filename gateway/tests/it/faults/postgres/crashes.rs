//! Server crashes during execution (`pg_ctl restart -m immediate`). Acknowledged writes survive unless
//! `synchronous_commit` is off.
//!
//! Every key is retried after the restart. The `control_*` test turns `synchronous_commit` off, to show
//! that lost claims would be noticed.

use std::sync::Arc;

use futures_util::future::join_all;
use oncekey_testkit::PostgresServer;

use crate::command::{EXIT_USAGE, assert_failure};
use crate::faults::fixture::Fixture;
use crate::faults::history::{Stats, assert_eventually_duplicates};
use crate::gateway::harness::serve_to_exit;
use crate::server::{blocking, start_postgres};

/// Starts a server with `fsync` on and additional settings.
async fn start_server(settings: &'static str) -> Arc<PostgresServer> {
    start_postgres(&format!("fsync = on\n{settings}")).await
}

async fn crash(server: &Arc<PostgresServer>) {
    let server = Arc::clone(server);
    blocking(move || server.crash()).await.expect("crash and restart server");
}

async fn new_fixture(server: &PostgresServer) -> Fixture {
    Fixture::on_store(server.url(&server.database().await.expect("create database"))).await
}

/// Acknowledges commits before flushing and delays the flush as long as possible.
const ASYNC_COMMIT: &str = "synchronous_commit = off\nwal_writer_delay = 10s\nwal_writer_flush_after = 1GB\n";

#[tokio::test]
async fn async_commit_fails_required_guarantee() {
    let server = start_server(ASYNC_COMMIT).await;
    let fixture = new_fixture(&server).await;
    let output = serve_to_exit(&fixture.store(), "[defaults]\nmin_guarantee = \"at_most_once\"\n");
    assert_failure(&output, EXIT_USAGE, &["`synchronous_commit` is off"]);
}

/// Number of operations running when the server crashes.
const RUNNING: u32 = 64;

/// Crashes the server during execution and retries after it restarts.
async fn crash_during_execution(settings: &'static str) -> Result<Stats, String> {
    let server = start_server(settings).await;
    let fixture = new_fixture(&server).await;
    let builder = fixture.gateway().set("node_lease", "1m").set("record_timeout", "1m");
    let (gateway_a, gateway_b) = (builder.start().await, builder.start().await);
    let keys: Vec<_> = (0..RUNNING).map(|number| format!("key-{number}")).collect();
    // The upstream holds these requests until the gate opens, so all are running at the crash.
    let requests =
        join_all(keys.iter().map(|key| fixture.send(gateway_a.address, key, &[("x-test-gate", "response")])));
    let retries = async {
        fixture.upstream.wait_for_requests(RUNNING).await;
        crash(&server).await;
        let retries = join_all(keys.iter().map(|key| fixture.send(gateway_b.address, key, &[])));
        let open = async {
            // After these round trips, each retry is either waiting or has executed again.
            gateway_b.wait_for_status("/readyz?store", 200).await;
            fixture.send(gateway_b.address, "other", &[]).await;
            fixture.upstream.open_gate("response");
        };
        tokio::join!(retries, open);
    };
    tokio::join!(requests, retries);
    for key in keys.iter().chain([&"other".to_owned()]) {
        fixture.send(gateway_b.address, key, &[]).await;
    }
    fixture.check(&fixture.records())?.all_completed()
}

#[tokio::test]
async fn crash_during_execution_causes_no_duplicates() {
    let stats = crash_during_execution("").await.expect("history should be consistent");
    // The interrupted keys and `other`.
    assert_eq!(stats.executions, RUNNING + 1);
}

#[tokio::test]
#[ignore = "slow"]
async fn control_losing_claims_in_crash() {
    assert_eventually_duplicates(async || crash_during_execution(ASYNC_COMMIT).await).await;
}
