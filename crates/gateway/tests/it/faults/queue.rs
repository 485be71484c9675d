//! Queued operations on two gateways that are killed repeatedly. No operation is lost or takes
//! effect twice, and retries agree with status polls.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use futures_util::stream::{self, StreamExt as _};
use oncekey_testkit::{Client, TestRequest, TestResponse, try_wait_until};
use tokio::time::{sleep, timeout};

use super::fixture::{Fixture, Gateway, GatewayBuilder};
use super::history::{SCOPE, request};
use crate::server::RedisVariant;

/// Returns the operations per scenario. `ONCEKEYTEST_ACCEPTED=1000` takes several minutes.
fn operation_count() -> usize {
    #[expect(clippy::disallowed_methods, reason = "test-only variable")]
    let value = std::env::var("ONCEKEYTEST_ACCEPTED");
    value.ok().and_then(|count| count.parse().ok()).unwrap_or(120)
}

const KILL_INTERVAL: Duration = Duration::from_millis(900);

#[derive(Debug, Default)]
struct Stats {
    completed: usize,
    unknown: usize,
    kills: usize,
}

enum Outcome {
    Completed,
    Unknown,
}

/// Alternates between the gateways until one responds with a status other than 503.
async fn send_to_any(addresses: [SocketAddr; 2], request: &TestRequest) -> Result<TestResponse, String> {
    let mut targets = addresses.into_iter().cycle();
    let attempt = || {
        let client = targets.next().map(Client::new);
        async move {
            let response = timeout(Duration::from_secs(10), client?.call(request)).await.ok()?.ok()?;
            (response.status.as_u16() != 503).then_some(response)
        }
    };
    try_wait_until(attempt).await.ok_or_else(|| format!("no response to {request:?}"))
}

/// Enqueues operations while the gateways are killed repeatedly, then checks each outcome.
async fn enqueue_under_kills(fixture: &Fixture, on_unknown: &str) -> Result<Stats, String> {
    let builder = fixture.gateway().set("async", "allowed").set("on_unknown", on_unknown);
    // Frequent sweeps mark a killed gateway's claims unknown without waiting for a client's retry.
    // `max_attempts` is high so that an operation interrupted by several kills is not given up.
    let builder = builder.set("sweep_interval", "1s").set("async_workers", "8").set("max_attempts", "100");
    let mut gateways = [builder.start().await, builder.start().await];
    let addresses = [gateways[0].address, gateways[1].address];
    let keys: Vec<_> = (0..operation_count()).map(|number| format!("k-{number}")).collect();
    let done = AtomicBool::new(false);
    let enqueue_all = async {
        let ids = stream::iter(&keys).map(|key| enqueue(addresses, key)).buffer_unordered(16).collect::<Vec<_>>().await;
        done.store(true, Ordering::Release);
        ids.into_iter().collect::<Result<BTreeMap<_, _>, _>>()
    };
    let (kills, ids_by_key) = tokio::join!(kill_repeatedly(&builder, &mut gateways, &done), enqueue_all);
    let ids_by_key = ids_by_key?;

    let outcomes = ids_by_key.iter().map(|(key, id)| wait_for_outcome(fixture, addresses, key, id, on_unknown));
    let mut stats = Stats { kills, ..Stats::default() };
    for outcome in join_all(outcomes).await {
        match outcome? {
            Outcome::Completed => stats.completed += 1,
            Outcome::Unknown => stats.unknown += 1,
        }
    }
    Ok(stats)
}

/// Kills and restarts the gateways in turn. Three more kills follow once `done` says that everything is
/// enqueued, to interrupt the workers as they empty the queue. Returns the number of kills.
async fn kill_repeatedly(builder: &GatewayBuilder, gateways: &mut [Gateway; 2], done: &AtomicBool) -> usize {
    let (mut kills, mut remaining) = (0, 3);
    while remaining > 0 {
        sleep(KILL_INTERVAL).await;
        if done.load(Ordering::Acquire) {
            remaining -= 1;
        }
        let victim = &mut gateways[kills % 2];
        victim.process.kill9().await.expect("SIGKILL");
        *victim = builder.restart(victim).await;
        kills += 1;
    }
    kills
}

/// Enqueues an operation, retrying as needed. Returns its key and ID.
async fn enqueue(addresses: [SocketAddr; 2], key: &str) -> Result<(String, String), String> {
    // The upstream takes 60 ms per request, so that kills are likely to interrupt executions.
    let async_request = request(key, &[("prefer", "respond-async"), ("x-test-delay-ms", "60")]);
    let response = send_to_any(addresses, &async_request).await?;
    let id = response.header("oncekey-operation-id").ok_or_else(|| format!("{key}: no id in {response:?}"))?;
    // If a kill lost the first 202, the retry may find the operation completed (201) or unknown (504).
    match response.status.as_u16() {
        202 | 201 | 504 => Ok((key.to_owned(), id.to_owned())),
        other => Err(format!("{key}: unexpected status {other}")),
    }
}

/// Polls and retries until the operation is completed or unknown.
async fn wait_for_outcome(
    fixture: &Fixture,
    addresses: [SocketAddr; 2],
    key: &str,
    id: &str,
    on_unknown: &str,
) -> Result<Outcome, String> {
    let status_request = TestRequest::get(format!("/oncekey/operations/{id}")).scope(SCOPE);
    let poll = async || match send_to_any(addresses, &status_request).await {
        Err(error) => Some(Err(error)),
        Ok(state) if state.status.as_u16() != 200 => {
            Some(Err(format!("{key} was queued and then lost: {}", state.status)))
        }
        Ok(state) => {
            let status = state.json()["status"].as_str().unwrap_or_default().to_owned();
            // With `retry`, an operation is unknown only until a worker takes it over.
            let is_pending = status == "processing" || (status == "unknown" && on_unknown == "retry");
            if is_pending { None } else { Some(Ok(status)) }
        }
    };
    let mut saw_late_outcome = false;
    loop {
        let state = try_wait_until(poll).await.ok_or_else(|| format!("{key} was queued but never finished"))??;
        let (executions, effects) = (fixture.upstream.executions(SCOPE, key), fixture.upstream.effects(SCOPE, key));
        let retried = send_to_any(addresses, &request(key, &[("prefer", "respond-async")])).await?;
        match (state.as_str(), retried.status.as_u16()) {
            ("completed", 201) if effects == 1 && retried.is_replay() => return Ok(Outcome::Completed),
            ("unknown", 504) if executions <= 1 => return Ok(Outcome::Unknown),
            // On a busy machine, a live gateway's lease can expire. The poll then sees `unknown`, but
            // the gateway records the outcome before the retry. Poll once more, expecting `completed`.
            ("unknown", 201) if !saw_late_outcome => saw_late_outcome = true,
            (state, status) => {
                let summary = format!("{key} is {state}, its retry got {status}");
                return Err(format!("{summary}; executed {executions} times, {effects} effects"));
            }
        }
    }
}

/// With `hold`, each operation runs at most once. Those interrupted by a kill become unknown.
async fn assert_at_most_once(fixture: Fixture) {
    let stats = enqueue_under_kills(&fixture, "hold").await.unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(stats.completed + stats.unknown, operation_count(), "{stats:?}");
    assert_eq!(fixture.upstream.total() as usize, fixture.upstream.requests().len());
    assert!(stats.kills >= 3 && stats.completed > operation_count() / 2, "{stats:?}");
}

#[tokio::test]
async fn queue_survives_kills_on_sqlite() {
    assert_at_most_once(Fixture::new().await).await;
}

#[tokio::test]
async fn queue_survives_kills_on_postgres() {
    assert_at_most_once(Fixture::on_postgres().await).await;
}

#[tokio::test]
async fn queue_survives_kills_on_redis() {
    assert_at_most_once(Fixture::on_redis(RedisVariant::Redis).await).await;
}

#[tokio::test]
async fn queue_survives_kills_with_redis_lock() {
    assert_at_most_once(Fixture::on_locked_postgres(RedisVariant::Valkey).await).await;
}

/// An idempotent upstream can be called again, so no outcome stays unknown.
#[tokio::test]
async fn retry_policy_completes_all_operations() {
    let fixture = Fixture::idempotent().await;
    let stats = enqueue_under_kills(&fixture, "retry").await.unwrap_or_else(|error| panic!("{error}"));
    assert_eq!((stats.completed, stats.unknown), (operation_count(), 0), "{stats:?}");
}

#[tokio::test]
async fn control_queue_in_memory() {
    let error = enqueue_under_kills(&Fixture::on_store("memory:".to_owned()).await, "hold")
        .await
        .expect_err("violation should be detected");
    assert!(error.contains("was queued and then lost"), "unexpected violation: {error}");
}
