//! The server clock jumps by days while gateways sweep. No record may expire or be deleted early.
//!
//! A `control_*` test makes the scenario unsafe on purpose, to show that the violation is detected.

use std::sync::Arc;

use oncekey_testkit::{PostgresServer, Release, TestRequest, wait_until};
use tokio::task::spawn_blocking;

use crate::command::run;
use crate::faults::fixture::{Fixture, Gateway};
use crate::faults::history::{Stats, assert_caught};

const DAY: i64 = 24 * 60 * 60;

const KEYS: usize = 20;

/// The source of sweeps while the clock is wrong.
#[derive(Clone, Copy, PartialEq)]
enum Sweeper {
    /// Only the gateways, which detect clock jumps.
    Gateways,
    /// Also the `sweep` command, which trusts the server clock.
    Operator,
}

impl Gateway {
    /// Waits until the background sweep has set the clock gauge to `ahead`.
    async fn wait_for_clock_ahead(&self, ahead: bool) {
        wait_until("the clock gauge to update", async || {
            let metrics = self.admin(&TestRequest::get("/metrics")).await;
            let text = String::from_utf8_lossy(&metrics.body).into_owned();
            (text.lines().any(|line| line == "oncekey_store_clock_ahead 1") == ahead).then_some(())
        })
        .await;
    }
}

async fn jump_clock(release: Release, sweeper: Sweeper) -> Result<Stats, String> {
    let server = spawn_blocking(move || PostgresServer::start_with_clock(release));
    let server = Arc::new(server.await.expect("join task").expect("start server"));
    let url = server.url(&server.database().await.expect("create database"));
    let fixture = Fixture::on_store(url.clone()).await;
    // Disable the in-memory replay cache, which could serve retries and hide a deleted record.
    let builder =
        fixture.gateway().set("node_lease", "1m").set("sweep_interval", "100ms").set("replay_cache_ttl", "0s");
    let (gateway_a, gateway_b) = (builder.start().await, builder.start().await);
    let keys: Vec<_> = (0..KEYS).map(|number| format!("key-{number}")).collect();
    for key in &keys {
        fixture.send(gateway_a.address, key, &[]).await;
    }
    let mut fresh_keys = Vec::new();
    // Jump ahead by more than `ttl`, back to the present, then into the past.
    for offset in [3 * DAY, 0, -3 * DAY] {
        server.set_clock(offset).expect("set clock");
        // While the clock is ahead, every record looks expired, so the sweep must refuse to run.
        // Request it at once, to show that it does not depend on a heartbeat having noticed the jump.
        let rejected = offset > 0;
        let sweep = TestRequest::post("/api/v1/sweep").json("");
        for gateway in [&gateway_a, &gateway_b] {
            let response = gateway.admin(&sweep).await;
            assert_eq!(response.status.as_u16(), if rejected { 503 } else { 200 }, "{offset}: {response:?}");
            gateway.wait_for_clock_ahead(rejected).await;
            for key in &keys {
                fixture.send(gateway.address, key, &[]).await;
            }
        }
        if offset > 0 && sweeper == Sweeper::Operator {
            assert!(run(&["sweep", "--store", &url]).status.success());
        }
        if offset >= 0 {
            // Add a key unless the clock is behind. A record created then would get an expiry time in
            // the real past, and would expire as soon as the clock was corrected.
            let key = format!("fresh-{offset}");
            for gateway in [&gateway_a, &gateway_b] {
                fixture.send(gateway.address, &key, &[]).await;
            }
            fresh_keys.push(key);
        }
    }
    server.set_clock(0).expect("set clock");
    for key in keys.iter().chain(&fresh_keys) {
        fixture.send(gateway_b.address, key, &[]).await;
    }
    let stats = fixture.check(&gateway_b.records().await)?;
    stats.all_completed()
}

#[tokio::test]
#[ignore = "needs faketime"]
async fn clock_jump_does_not_expire_records() {
    for release in Release::for_tier() {
        let stats = jump_clock(release, Sweeper::Gateways).await.expect("history should be consistent");
        // The scenario adds two `fresh-*` keys.
        assert_eq!((stats.executions as usize, stats.keys), (KEYS + 2, KEYS + 2), "{release:?}");
    }
}

#[tokio::test]
#[ignore = "needs faketime"]
async fn control_sweep_trusting_clock() {
    assert_caught(jump_clock(Release::V15, Sweeper::Operator).await, "executed 2 times");
}
