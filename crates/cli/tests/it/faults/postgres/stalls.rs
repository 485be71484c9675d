//! The server hangs for longer than `store_timeout`. No request runs without a claim, abandoned
//! claims never execute, and no outcome is lost.

use std::sync::Arc;

use futures_util::future::join_all;
use oncekey_testkit::{PostgresServer, Release, wait_until};
use tokio::task::spawn_blocking;

use crate::faults::fixture::Fixture;
use crate::faults::history::{History, Stats, assert_caught};

const RUNNING: u32 = 8;

async fn pause(server: &Arc<PostgresServer>, paused: bool) {
    let server = Arc::clone(server);
    spawn_blocking(move || server.pause(paused)).await.expect("join task").expect("signal server");
}

async fn stall_server(broken_rules: &str) -> Result<Stats, String> {
    let server =
        spawn_blocking(|| PostgresServer::start(Release::V15)).await.expect("join task").expect("start server");
    let server = Arc::new(server);
    let fixture = Fixture::on_store(server.url(&server.database().await.expect("create database"))).await;
    let history = History::default();
    let builder = fixture.gateway().set("lease", "5m").set("record_timeout", "300ms").break_rules(broken_rules);
    let (one, two) = (builder.start().await, builder.set("store_timeout", "500ms").start().await);
    let names = |prefix: &str| (0..RUNNING).map(|number| format!("{prefix}-{number}")).collect::<Vec<_>>();
    let (running, claimed) = (names("running"), names("claimed"));

    let first = join_all(running.iter().map(|key| history.send(one.address, key, &[("x-test-gate", "shut")])));
    let stall = async {
        fixture.upstream.wait_for_requests(RUNNING).await;
        pause(&server, true).await;
        let rejected = join_all(claimed.iter().map(|key| history.send(two.address, key, &[]))).await;
        let executed = fixture.upstream.total();
        fixture.upstream.open_gate("shut");
        (rejected, executed)
    };
    let (responses, (rejected, executed)) = tokio::join!(first, stall);
    pause(&server, false).await;
    if executed > RUNNING {
        return Err("executed without a claim".to_owned());
    }
    assert!(
        responses.iter().all(|response| response.as_ref().is_some_and(|response| response.status == 201)),
        "responses should be sent: {responses:?}"
    );
    for response in rejected {
        let response = response.expect("response");
        assert_eq!((response.status.as_u16(), response.problem()), (503, Some("store-unavailable")), "{response:?}");
    }
    one.wait_for_status("/readyz?store", 200).await;
    two.wait_for_status("/readyz?store", 200).await;
    for key in running.iter().chain(&claimed) {
        let retry = async || history.send(two.address, key, &[]).await.filter(|response| response.status == 201);
        wait_until("the abandoned claim to be released", retry).await;
        history.send(one.address, key, &[]).await;
    }
    let stats = history.check(&fixture.upstream, &fixture.records())?;
    eprintln!("stalled server: {stats}, {} rejected", stats.unavailable);
    assert!(stats.unavailable >= RUNNING as usize, "{stats:?}");
    stats.all_completed()
}

#[tokio::test]
async fn stall_rejects_claims_and_preserves_outcomes() {
    let stats = stall_server("").await.expect("history should be consistent");
    assert_eq!(stats.executions as usize, stats.keys);
}

#[tokio::test]
async fn control_executing_without_claim() {
    assert_caught(stall_server("execute_unclaimed").await, "executed without a claim");
}
