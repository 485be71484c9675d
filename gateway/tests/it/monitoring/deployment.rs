//! A deployment stops the application together with its connections to the database. The 500s of the running
//! at-most-once handlers are recorded by a process that Prometheus never scrapes again, so only retries can raise the alert.

use std::net::SocketAddr;

use futures_util::future::join_all;
use oncekey_testkit::{Client, Process, TEST_TIMEOUT, TestResponse, wait_until};

use super::prometheus::Prometheus;
use crate::exactly_once::application::Example;
use crate::exactly_once::{Sql, order};
use crate::gateway::harness::Gateway;
use crate::server::postgres_url;

const ORDERS: i64 = 6;

async fn send_orders(address: SocketAddr) -> Vec<TestResponse> {
    let client = Client::new(address);
    let send = async |key: i64| client.call(&order("/orders", &key.to_string())).await.expect("response");
    join_all((0..ORDERS).map(send)).await
}

/// Makes the orders fail while `process`, which runs oncekey and takes them at `address`, shuts down gracefully.
async fn fail_during_shutdown(database: &str, process: &mut Process, address: SocketAddr) {
    const HELD: &str = "pg_stat_activity WHERE datname = current_database() AND wait_event = 'relation'";
    let (locker, sql) = (Sql::connect(database).await, Sql::connect(database).await);
    locker.execute("BEGIN; LOCK TABLE orders").await;
    let (responses, ()) = tokio::join!(send_orders(address), async {
        wait_until("the handlers", async || (sql.count(HELD).await == ORDERS).then_some(())).await;
        process.terminate().expect("SIGTERM");
        sql.execute(&format!("SELECT pg_terminate_backend(pid) FROM {HELD}")).await;
    });
    assert!(responses.iter().all(|response| response.status == 500), "{responses:?}");
    process.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit");
}

/// The new process takes orders at `address`, and serves its metrics at `metrics`.
async fn assert_retries_raise_the_alert([address, metrics]: [SocketAddr; 2]) {
    let prometheus = Prometheus::scraping(metrics).await;
    prometheus.wait_for_series("oncekey_recorded_errors_total == 0").await;
    let replays = send_orders(address).await;
    assert!(replays.iter().all(|replay| replay.status == 500 && replay.is_replay()), "{replays:?}");
    prometheus.wait_for_series("ALERTS{alertname='OncekeyRecordedErrors', alertstate='firing'}").await;
    prometheus.wait_for_series(&format!("oncekey_recorded_errors_total == {ORDERS}")).await;
}

async fn check_package(example: Example) {
    let database = postgres_url().await;
    example.migrate(&database).await;
    let mut old = example.start(&database).await;
    fail_during_shutdown(&database, &mut old.process, old.address).await;
    let new = example.start(&database).await;
    assert_retries_raise_the_alert([new.address; 2]).await;
}

#[tokio::test]
#[ignore = "needs Prometheus"]
async fn fastapi() {
    check_package(Example::AtMostOnceFastApi).await;
}

#[tokio::test]
#[ignore = "needs Prometheus"]
async fn django() {
    check_package(Example::AtMostOnceDjango).await;
}

#[tokio::test]
#[ignore = "needs Prometheus"]
async fn gateway() {
    let database = postgres_url().await;
    let application = Example::UnprotectedFastApi.start(&database).await;
    let upstream = format!("http://{}", application.address);
    let mut old = Gateway::start(&upstream, "").await;
    fail_during_shutdown(&database, &mut old.process, old.address).await;
    let new = old.start_peer(&upstream, "").await;
    assert_retries_raise_the_alert([new.address, new.admin]).await;
}
