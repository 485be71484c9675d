//! Concurrent requests on two gateways execute once per key, even with few server connections.

use futures_util::future::join_all;
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{Client, Pooler, by_tier};

use crate::faults::concurrency::{Workload, assert_executes_once};
use crate::faults::fixture::Fixture;
use crate::server::{blocking, database};

/// Returns the number of keys, which `ONCEKEYTEST_KEYS` overrides. `by_tier` picks the larger number
/// under `cargo xtask test --full`.
#[expect(clippy::disallowed_methods, reason = "test-only variable")]
fn key_count() -> usize {
    std::env::var("ONCEKEYTEST_KEYS")
        .map_or(by_tier(20, 300), |keys| keys.parse().expect("ONCEKEYTEST_KEYS is a number"))
}

#[tokio::test]
async fn concurrent_requests_execute_once() {
    let workload = Workload { gateways: 2, clients: 128, rounds: key_count() };
    assert_executes_once(&Fixture::on_postgres().await, workload).await;
}

#[tokio::test]
async fn store_deduplicates_with_one_client_per_gateway() {
    let workload = Workload { gateways: 6, clients: 6, rounds: by_tier(6, 20) };
    assert_executes_once(&Fixture::on_postgres().await, workload).await;
}

/// Half of the clients share one key. All get a response, and new claims do not starve outcome writes.
#[tokio::test]
#[ignore = "needs PgBouncer"]
async fn two_connections_serve_500_clients() {
    const CLIENTS: usize = 500;
    let pooler = blocking(|| Pooler::start_with(&POSTGRES_15, 2)).await.expect("start server");
    let database = database().await;
    let fixture = Fixture::on_store(pooler.url(&database)).await;
    let builder = fixture.gateway().set("node_lease", "30s").set("max_waiters_per_key", "1000");
    let (gateway_a, gateway_b) = tokio::join!(builder.start(), builder.start());
    let requests = (0..CLIENTS).map(|number| {
        // Switch gateways every two clients, so that both receive the shared key and unique keys.
        let address = if number / 2 % 2 == 0 { gateway_a.address } else { gateway_b.address };
        let key = if number % 2 == 0 { "shared".to_owned() } else { format!("unique-{number}") };
        let history = &fixture.history;
        async move {
            let client = Client::new(address);
            let first = history.send_on(&client, &key, &[("x-test-delay-ms", "10")]).await;
            (first, history.send_on(&client, &key, &[]).await)
        }
    });
    let check_connections = async {
        // Count the connections once the load is under way.
        fixture.upstream.wait_for_requests(50).await;
        POSTGRES_15
            .execute(
                &database,
                "DO $$ BEGIN ASSERT (SELECT count(*) FROM pg_stat_activity \
            WHERE datname = current_database() AND application_name = 'oncekey') BETWEEN 1 AND 2; END $$",
            )
            .await
    };
    let (responses, connection_check) = tokio::join!(join_all(requests), check_connections);
    connection_check.expect("at most two connections");
    for (first, retry) in responses {
        for response in [first, retry] {
            assert_eq!(response.map(|response| response.status.as_u16()), Some(201));
        }
    }
    let stats = fixture.check(&fixture.records()).expect("history should be consistent");
    let distinct_keys = CLIENTS / 2 + 1;
    assert_eq!(stats.completed, distinct_keys);
    assert_eq!(stats.executions as usize, distinct_keys);
}
