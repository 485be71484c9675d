//! Measures the README's table of keys that a crash blocks.

use futures_util::future::join_all;
use oncekey_testkit::{Client, docs, free_address, wait_until};

use super::application::Example;
use super::{Sql, order};
use crate::gateway::harness::Gateway;
use crate::server::postgres_url;

const ORDERS: i64 = 10;

#[tokio::test]
async fn keys_blocked_by_a_crash() {
    let behind_gateway = [("GATEWAY_URL", "http://gateway.invalid")];
    for (setup, example, variables, settings) in [
        ("Gateway, no shared transaction", Example::UnprotectedFastApi, &[][..], Some("")),
        ("Gateway, shared transaction", Example::FastApi, &behind_gateway, Some("defaults.transactional = true")),
        ("Python package, at-most-once route", Example::AtMostOnceFastApi, &[], None),
        ("Python package, transactional route", Example::FastApi, &[], None),
    ] {
        let (database, address) = (postgres_url().await, free_address().unwrap());
        let application = example.start_at(address, &database, variables).await;
        let gateway = match settings {
            Some(settings) => Some(Gateway::on_store(&database, &format!("http://{address}"), settings).await),
            None => None,
        };
        let client = Client::new(gateway.as_ref().map_or(address, |gateway| gateway.address));
        let place = async |key: i64| client.call(&order("/orders", &key.to_string())).await;

        let sql = Sql::connect(&database).await;
        sql.execute("BEGIN; LOCK TABLE orders").await;
        let crash = async {
            let waiting = "pg_locks WHERE relation = 'orders'::regclass AND NOT granted \
                           AND database = (SELECT oid FROM pg_database WHERE datname = current_database())";
            wait_until("open transactions", async || (sql.count(waiting).await == ORDERS).then_some(())).await;
            drop(application);
        };
        tokio::join!(join_all((0..ORDERS).map(&place)), crash);
        sql.execute("COMMIT").await;
        if example.is_at_most_once() {
            // Ends the leases, which would take five minutes.
            sql.execute("UPDATE oncekey.idempotency_keys SET deadline = now()").await;
        }

        let _restarted = example.start_at(address, &database, variables).await;
        let retries = join_all((0..ORDERS).map(&place)).await;
        let blocked = retries.iter().filter(|retry| retry.as_ref().unwrap().problem() == Some("outcome-unknown"));
        let row = format!("| {setup} | {} | {} |", blocked.count(), sql.count("orders").await);
        assert!(docs::read("README.md").contains(&row), "README.md must contain: {row}");
    }
}
