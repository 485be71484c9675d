//! PostgreSQL restarts under running at-most-once handlers, whose 500s are then recorded. An operator follows the alert
//! and its runbook until every order is placed.

use std::cell::Cell;
use std::net::SocketAddr;
use std::sync::Arc;

use futures_util::future::join_all;
use oncekey_testkit::{Client, PostgresServer, Process, TestRequest, wait_until};

use super::prometheus::{Prometheus, wait_for};
use crate::command::{run, stdout};
use crate::exactly_once::application::Example;
use crate::exactly_once::{Sql, order};
use crate::gateway::harness::Gateway;
use crate::server::{blocking, start_postgres};

const ORDERS: i64 = 6;

/// Starts a server that the test may restart, and returns it with the URL of its database.
async fn private_database() -> (Arc<PostgresServer>, String) {
    let server = start_postgres("").await;
    let url = server.url("postgres");
    (server, url)
}

/// `process` is the one that runs oncekey. It takes orders at `address`, and serves its metrics at `metrics`.
async fn check(server: Arc<PostgresServer>, database: &str, process: &Process, [address, metrics]: [SocketAddr; 2]) {
    let (client, prometheus) = (Client::new(address), Prometheus::scraping(metrics).await);
    let errors = Cell::new(0);
    let send = async |key: i64| {
        let response = client.call(&order("/orders", &key.to_string())).await.expect("response");
        errors.set(errors.get() + i64::from(response.status == 500));
        response
    };
    let send_all = async || join_all((0..ORDERS).map(send)).await;
    prometheus.wait_for_series("oncekey_recorded_errors_total == 0").await;

    let (locker, sql) = (Sql::connect(database).await, Sql::connect(database).await);
    locker.execute("BEGIN; LOCK TABLE orders").await;
    let restart = async {
        let blocked = async || sql.count("pg_locks WHERE relation = 'orders'::regclass AND NOT granted").await;
        wait_until("the handlers", async || (blocked().await == ORDERS).then_some(())).await;
        blocking(move || server.crash().map(|()| server)).await.expect("restart PostgreSQL")
    };
    let (responses, _server) = tokio::join!(send_all(), restart);
    assert!(responses.iter().all(|response| response.status == 500), "{responses:?}");

    prometheus.wait_for_series("ALERTS{alertname='OncekeyRecordedErrors', alertstate='firing'}").await;
    prometheus.wait_for_series(&format!("oncekey_recorded_errors_total == {ORDERS}")).await;
    let sql = Sql::connect(database).await;
    let replays = send_all().await;
    assert!(replays.iter().all(|replay| replay.status == 500 && replay.is_replay()), "{replays:?}");
    assert_eq!(sql.count("orders").await, 0);

    let listing = stdout(&run(&["records", "list", "--status", "5xx", "--store", database])).to_string();
    for id in listing.lines().skip(1).filter_map(|line| line.split_whitespace().next()) {
        let log = process.stderr().all();
        assert_eq!(log.iter().filter(|line| line.contains("recorded a 5xx") && line.contains(id)).count(), 1, "{id}");
        let resolved = run(&["records", "resolve", id, "--as", "failed", "--reason", "no order", "--store", database]);
        assert!(resolved.status.success(), "{resolved:?}");
    }
    // A gateway replays the error from its cache for up to a second.
    let statuses = async || send_all().await.iter().map(|response| response.status.as_u16()).collect::<Vec<_>>();
    wait_for("the orders", statuses, |statuses| statuses.iter().all(|status| *status == 201)).await;
    assert_eq!(sql.count("orders").await, ORDERS);
    let scrape = Client::new(metrics).call(&TestRequest::get("/metrics")).await.expect("response").body;
    let scrape = String::from_utf8_lossy(&scrape);
    let count = scrape.lines().find_map(|line| line.strip_prefix("oncekey_recorded_errors_total "));
    assert_eq!(count.map(|count| count.trim_end_matches(".0").parse()), Some(Ok(errors.get())), "each 500 counts");
}

async fn check_package(example: Example) {
    let (server, database) = private_database().await;
    example.migrate(&database).await;
    let application = example.start(&database).await;
    check(server, &database, &application.process, [application.address; 2]).await;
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
    let (server, database) = private_database().await;
    let application = Example::UnprotectedFastApi.start(&database).await;
    let gateway = Gateway::on_store(&database, &format!("http://{}", application.address), "").await;
    check(server, &database, &gateway.process, [gateway.address, gateway.admin]).await;
}
