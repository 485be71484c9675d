//! An upgrade of the schema while this release's processes serve requests (protocol rule Q13).

use std::cell::Cell;
use std::net::SocketAddr;

use futures_util::future::join_all;
use oncekey_core::sql::{Schema, Upgrade, VERSION};
use oncekey_testkit::{Client, CountingUpstream, wait_until};

use super::application::Example;
use super::{Sql, order};
use crate::gateway::harness::Gateway;
use crate::server::postgres_url;

/// What a later release might do: add a column and an index. The installer then replaces every function.
const NEXT: Upgrade = Upgrade {
    statements: "
        ALTER TABLE oncekey.idempotency_keys ADD COLUMN region TEXT DEFAULT 'eu';
        CREATE INDEX ON oncekey.idempotency_keys (region) WHERE region <> 'eu';",
    oldest_supported_version: VERSION,
};

/// Upgrades while four clients place and repeat orders at `address`. Returns the keys.
async fn upgrade_under_load(database: &str, address: SocketAddr) -> Vec<String> {
    let (placed, is_done) = (Cell::new(0), Cell::new(false));
    let clients = (0..4).map(async |number| {
        let (client, mut keys) = (Client::new(address), Vec::new());
        while !is_done.get() {
            keys.push(format!("{number}-{}", keys.len()));
            let request = order("/orders", &keys[keys.len() - 1]);
            let first = client.call(&request).await.expect("response");
            let retry = client.call(&request).await.expect("response");
            assert!(first.status == 201 && !first.is_replay(), "{first:?}");
            assert!(retry.is_replay() && retry.body == first.body, "{retry:?}");
            placed.set(placed.get() + 1);
        }
        keys
    });
    let wait_for_orders = async || {
        let goal = placed.get() + 20;
        wait_until("more orders", async || (placed.get() >= goal).then_some(())).await;
    };
    let operator = async {
        let (installer, slow_handler) = (Sql::connect(database).await, Sql::connect(database).await);
        wait_for_orders().await;
        // The upgrade has to wait for this transaction. It must not make the requests wait with it.
        slow_handler.execute("BEGIN; SELECT oncekey.claim('acc-2', 'slow', sha256(''))").await;
        let statement = Schema::default().install_statement_with(&[NEXT]);
        tokio::join!(installer.execute(&statement), async {
            Sql::connect(database).await.wait_for_any("pg_stat_activity WHERE wait_event = 'PgSleep'").await;
            wait_for_orders().await;
            slow_handler.execute("ROLLBACK").await;
        });
        assert_eq!(installer.count(&format!("oncekey.oncekey_schema WHERE version = {VERSION} + 1")).await, 1);
        wait_for_orders().await;
        is_done.set(true);
    };
    tokio::join!(join_all(clients), operator).0.concat()
}

async fn assert_serves(address: SocketAddr, old_key: &str) {
    let client = Client::new(address);
    for (key, is_replay) in [(old_key, true), ("new", false)] {
        let response = client.call(&order("/orders", key)).await.expect("response");
        assert_eq!((response.status.as_u16(), response.is_replay()), (201, is_replay));
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn gateways_serve_during_and_after_an_upgrade() {
    let (database, upstream) = (postgres_url().await, CountingUpstream::start().await);
    let running = Gateway::on_store(&database, &upstream.url(), "").await;
    let keys = upgrade_under_load(&database, running.address).await;
    let restarted = Gateway::on_store(&database, &upstream.url(), "").await;
    assert_serves(restarted.address, &keys[0]).await;
    assert_eq!(upstream.total() as usize, keys.len() + 1);
}

#[tokio::test]
#[ignore = "slow"]
async fn python_workers_serve_during_and_after_an_upgrade() {
    for example in [Example::FastApi, Example::AtMostOnceDjango] {
        let database = postgres_url().await;
        example.migrate(&database).await;
        let running = example.start(&database).await;
        let keys = upgrade_under_load(&database, running.address).await;
        let restarted = example.start(&database).await;
        assert_serves(restarted.address, &keys[0]).await;
        assert_eq!(Sql::connect(&database).await.count("orders").await, i64::try_from(keys.len()).unwrap() + 1);
    }
}
