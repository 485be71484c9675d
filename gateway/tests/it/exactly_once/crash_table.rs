//! Measures the README's table of what a crash leaves behind. Each test checks one row.

use futures_util::future::join_all;
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{Client, FaultProxy, PostgresServer, docs, free_address, wait_until};

use super::application::Example;
use super::{Sql, order};
use crate::gateway::harness::Gateway;
use crate::server;

const ORDERS: i64 = 10;

/// The transactions that [`close_gate`] has stopped.
const AT_GATE: &str = "pg_locks WHERE relation = 'gate'::regclass AND NOT granted \
                       AND database = (SELECT oid FROM pg_database WHERE datname = current_database())";

/// When the application is killed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kill {
    /// Each order has been inserted, and none has committed.
    BeforeCommit,
    /// Each order has committed, and none has been answered.
    AfterCommit,
}

/// What stands between the clients and the application.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Front {
    Nothing,
    Gateway,
    TransactionalGateway,
}

/// Stops each order's transaction until `sql` commits: in its INSERT, or with [`Kill::AfterCommit`] in its COMMIT.
async fn close_gate(sql: &Sql, kill: Kill) {
    let timing = if kill == Kill::AfterCommit { "DEFERRED" } else { "IMMEDIATE" };
    let trigger = format!(
        "CREATE TABLE gate ();
         CREATE FUNCTION pass_gate() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM FROM gate; RETURN NULL; END';
         CREATE CONSTRAINT TRIGGER gate AFTER INSERT ON orders INITIALLY {timing} FOR EACH ROW EXECUTE FUNCTION pass_gate()"
    );
    sql.execute(&trigger).await;
    sql.execute("BEGIN; LOCK TABLE gate").await;
}

/// Kills the application during its orders, restarts it, and retries each order. Returns the table's cell.
async fn crash_and_retry(example: Example, front: Front, kill: Kill) -> String {
    let (name, address) = (server::database().await, free_address().expect("allocate port"));
    let database = POSTGRES_15.url(&name);
    let is_transactional = front == Front::TransactionalGateway;
    let variables: &[_] = if is_transactional { &[("GATEWAY_URL", "http://gateway.invalid")] } else { &[] };
    let link = FaultProxy::start(POSTGRES_15.address()).await;
    let application = example.start_at(address, &PostgresServer::url_at(link.address(), &name), variables).await;
    let gateway = if front == Front::Nothing {
        None
    } else {
        let settings = format!("defaults.transactional = {is_transactional}");
        Some(Gateway::on_store(&database, &format!("http://{address}"), &settings).await)
    };
    let client = Client::new(gateway.as_ref().map_or(address, |gateway| gateway.address));
    let place = async |key: i64| client.call(&order("/orders", &key.to_string())).await;

    let sql = Sql::connect(&database).await;
    let wait_for_all = async |rows| wait_until(rows, async || (sql.count(rows).await == ORDERS).then_some(())).await;
    close_gate(&sql, kill).await;
    let crash = async {
        wait_for_all(AT_GATE).await;
        // Hold back PostgreSQL's replies before opening the gate. The application would otherwise go on to commit or
        // to respond before it is killed.
        link.hold_responses();
        sql.execute("COMMIT").await;
        if kill == Kill::AfterCommit {
            wait_for_all("orders").await;
        }
        drop(application);
        link.release();
    };
    tokio::join!(join_all((0..ORDERS).map(&place)), crash);
    if example.is_at_most_once() {
        // End the leases, which would take five minutes.
        sql.execute("UPDATE oncekey.idempotency_keys SET deadline = now()").await;
    }

    let _restarted = example.start_at(address, &database, variables).await;
    assert_eq!(sql.count("orders").await, if kill == Kill::AfterCommit { ORDERS } else { 0 }, "{kill:?}");
    let mut blocked = 0;
    for retry in join_all((0..ORDERS).map(&place)).await {
        let retry = retry.expect("response");
        if retry.problem() == Some("outcome-unknown") {
            blocked += 1;
        } else {
            assert_eq!(retry.status, 201, "{kill:?}");
        }
    }
    let orders = sql.count("orders").await;
    let distinct = sql.count(&format!("(SELECT DISTINCT {} FROM orders) AS items", example.sku())).await;
    match (orders - distinct, blocked) {
        (0, 0) => format!("{orders} orders"),
        (0, _) => format!("{orders} orders, {blocked} keys blocked"),
        (duplicates, _) => format!("**{orders} orders, {duplicates} of them duplicates**"),
    }
}

async fn assert_row(setup: &str, example: Example, front: Front) {
    let before = crash_and_retry(example, front, Kill::BeforeCommit).await;
    let after = crash_and_retry(example, front, Kill::AfterCommit).await;
    let row = format!("| {setup} | {before} | {after} |");
    assert!(docs::read("README.md").contains(&row), "README.md must contain: {row}");
}

#[tokio::test]
async fn control_without_oncekey_places_each_order_twice() {
    assert_row("**Without oncekey**", Example::UnprotectedFastApi, Front::Nothing).await;
}

#[tokio::test]
async fn rust_library_places_each_order_once() {
    assert_row("Rust library", Example::Axum, Front::Nothing).await;
}

#[tokio::test]
async fn transactional_python_route_places_each_order_once() {
    assert_row("Python package, transactional route", Example::FastApi, Front::Nothing).await;
}

#[tokio::test]
async fn gateway_with_a_shared_transaction_places_each_order_once() {
    let setup = "Gateway, with [one SQL call](docs/gateway/exactly-once.md) in your handler";
    assert_row(setup, Example::FastApi, Front::TransactionalGateway).await;
}

#[tokio::test]
async fn at_most_once_python_route_blocks_the_keys() {
    assert_row("Python package, at-most-once route", Example::AtMostOnceFastApi, Front::Nothing).await;
}

#[tokio::test]
async fn gateway_without_a_shared_transaction_blocks_the_keys() {
    assert_row("Gateway, with an unchanged handler", Example::UnprotectedFastApi, Front::Gateway).await;
}
