//! Runs the scenario from the README, followed by a crash.

#![expect(clippy::unwrap_used, reason = "test helpers may panic")]

use std::net::SocketAddr;
use std::process::Command;

use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{Client, PostgresServer, Process, Release, wait_until};
use oncekey_verify::{Status, Verifier};

async fn start(url: &str) -> (Process, Client) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_example-sqlx"));
    let process = Process::start(command.arg("127.0.0.1:0").arg(url)).unwrap();
    let line = process.stderr().wait_for("listening on http://").await.unwrap();
    let address: SocketAddr = line.rsplit('/').next().unwrap().parse().unwrap();
    (process, Client::new(address))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn order_and_response_commit_atomically() {
    let server = PostgresServer::start(Release::V15).unwrap();
    let database = server.database().await.unwrap();
    let url = server.url(&database);
    let (mut process, client) = start(&url).await;
    let first = client.post("/orders", "acc-1", "order-1", "tea").await.unwrap();
    assert_eq!(first.status, 201);
    assert!(!first.is_replay());
    assert_eq!(first.body, "order 1: tea\n");
    let retry = client.post("/orders", "acc-1", "order-1", "tea").await.unwrap();
    assert_eq!(retry.status, first.status);
    assert!(retry.is_replay());
    assert_eq!(retry.body, first.body);
    client.post("/orders", "acc-1", "order-2", "tea").await.unwrap();
    let rejected = client.post("/orders", "acc-1", "order-3", "tea").await.unwrap();
    assert_eq!((rejected.status.as_u16(), rejected.is_replay()), (409, false));
    let rejected = client.post("/orders", "acc-1", "order-3", "tea").await.unwrap();
    assert_eq!((rejected.status.as_u16(), rejected.is_replay()), (409, true));

    // Kill the process while an order waits for a lock. Nothing commits, so the retry executes.
    let lock_sql = "BEGIN; LOCK TABLE stock; SELECT pg_sleep(600)";
    let hold_lock = server.execute(&database, lock_sql);
    let order_and_kill = async {
        wait_for_session(&server, &database, "wait_event = 'PgSleep'").await;
        let request = client.post("/orders", "acc-1", "order-4", "coffee");
        let kill = async {
            wait_for_session(&server, &database, "wait_event_type = 'Lock'").await;
            process.kill9().await.unwrap();
            let release = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'";
            server.execute(&database, release).await.unwrap();
        };
        let (response, ()) = tokio::join!(request, kill);
        response.unwrap_err();
    };
    let (lock_result, ()) = tokio::join!(hold_lock, order_and_kill);
    lock_result.unwrap_err();
    let (_process, client) = start(&url).await;
    let response = loop {
        let response = client.post("/orders", "acc-1", "order-4", "coffee").await.unwrap();
        // 202 means that the old process still has its lease.
        if response.status.as_u16() != 202 {
            break response;
        }
    };
    assert_eq!((response.status.as_u16(), response.is_replay()), (201, false));
    let counts = "DO $$ BEGIN ASSERT (SELECT count(*) FROM orders) = 3; \
                  ASSERT (SELECT count(*) FROM oncekey.idempotency_keys) = 4; \
                  ASSERT (SELECT pieces FROM stock WHERE sku = 'coffee') = 99; END $$";
    server.execute(&database, counts).await.unwrap();
}

#[tokio::test]
async fn example_passes_verify() {
    let url = POSTGRES_15.url(&POSTGRES_15.database().await.unwrap());
    let (process, _client) = start(&url).await;
    let line = process.stderr().wait_for("listening on http://").await.unwrap();
    let origin = line.trim_start_matches("listening on ");
    let request = axum::http::Request::post("/orders").body("coffee".into()).unwrap();
    let report = Verifier::builder(origin).request(request).build().unwrap().run().await;
    assert_eq!((report.checks[0].status, report.count(Status::Fail)), (Status::Pass, 0), "{report}");
}

/// Waits until a row of `pg_stat_activity` matches `condition`.
async fn wait_for_session(server: &PostgresServer, database: &str, condition: &str) {
    let check = format!(
        "DO $$ BEGIN ASSERT EXISTS (SELECT FROM pg_stat_activity WHERE datname = current_database() AND {condition}); END $$"
    );
    wait_until(condition, async || server.execute(database, &check).await.ok()).await;
}
