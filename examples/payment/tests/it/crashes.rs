//! Kills the example at random times under load. The numbers of charges, payments and completed
//! records must agree.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use oncekey_testkit::shared::{POSTGRES_15, POSTGRES_18};
use oncekey_testkit::{Client, Postgres, TEST_TIMEOUT, by_tier};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::{Counts, Fixture, pay, payment};

/// Half of the clients start by retrying keys that got no response.
const CLIENTS: usize = 8;

/// On a busy machine a live process may lose its lease, which must also be safe.
const LEASE: Duration = Duration::from_millis(300);

/// This card delays the provider's response, so many kills fall between a charge and its response.
const CARD: &str = "short-delay";

/// Each key that was sent, with the response body if the client received one.
type ClientLog = BTreeMap<String, Option<String>>;

fn record(sent: &mut ClientLog, key: String, body: Option<String>) {
    let known = sent.entry(key).or_default();
    assert!(known.is_none() || body.is_none() || *known == body, "two responses for one key: {known:?}, {body:?}");
    *known = body.or(known.take());
}

/// Sends `retries` and then new keys until the process dies, adding a `paid` permit per payment.
async fn run_client(
    address: SocketAddr,
    retries: Vec<String>,
    next_key: Arc<AtomicU32>,
    paid: Arc<Semaphore>,
) -> Vec<(String, Option<String>)> {
    let client = Client::new(address);
    let mut sent = Vec::new();
    let mut retries = retries.into_iter();
    loop {
        let key = retries.next().unwrap_or_else(|| format!("pay-{}", next_key.fetch_add(1, Ordering::Relaxed)));
        let body = loop {
            match client.call(&payment(&key, CARD)).await {
                Ok(response) if response.status == 201 => break response.body,
                // Still in progress, or the attempt lost its lease and did not commit.
                Ok(response) => assert!(matches!(response.status.as_u16(), 202 | 500 | 502 | 503), "{response:?}"),
                Err(_) => {
                    sent.push((key, None));
                    return sent;
                }
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        };
        sent.push((key, Some(String::from_utf8_lossy(&body).into_owned())));
        paid.add_permits(1);
    }
}

/// Runs the example under load and kills it after a random number of payments and a random delay.
async fn round(fixture: &Fixture, sent: &mut ClientLog, next_key: &Arc<AtomicU32>) {
    let (mut process, address) = fixture.start(LEASE).await;
    let payments_before_kill = getrandom::u32().unwrap() % 8;
    let delay = Duration::from_micros(250) * (getrandom::u32().unwrap() % 256);
    let paid = Arc::new(Semaphore::new(0));
    let pending_keys: Vec<_> = sent.iter().filter(|(_, body)| body.is_none()).map(|(key, _)| key.clone()).collect();
    let mut clients = JoinSet::new();
    for n in 0..CLIENTS {
        // The even-numbered clients share the pending keys among them.
        let retries = if n % 2 == 0 {
            pending_keys.iter().skip(n / 2).step_by(CLIENTS / 2).cloned().collect()
        } else {
            Vec::new()
        };
        clients.spawn(run_client(address, retries, next_key.clone(), paid.clone()));
    }
    let permits = timeout(TEST_TIMEOUT, paid.acquire_many(payments_before_kill)).await.unwrap().unwrap();
    // Sleep so that the kill is not aligned with any event.
    tokio::time::sleep(delay).await;
    process.kill9().await.unwrap();
    drop(permits);
    for (key, body) in clients.join_all().await.into_iter().flatten() {
        record(sent, key, body);
    }
}

/// Performs `kills` kills and returns the first inconsistency.
async fn run_kills(fixture: &Fixture, kills: u32) -> Result<(), String> {
    let mut sent = ClientLog::new();
    let next_key = Arc::default();
    for n in 0..kills {
        round(fixture, &mut sent, &next_key).await;
        if let Some(payment) = fixture.charged_twice().await {
            return Err(format!("after kill {n}: payment {payment} was charged twice"));
        }
    }
    let (_process, address) = fixture.start(LEASE).await;
    for key in sent.keys().cloned().collect::<Vec<_>>() {
        let response = pay(address, &key, CARD).await;
        record(&mut sent, key, Some(String::from_utf8_lossy(&response.body).into_owned()));
    }
    let counts = fixture.counts().await;
    let keys = sent.len();
    if counts == Counts::all(keys) && fixture.charged_twice().await.is_none() {
        Ok(())
    } else {
        Err(format!("{keys} keys, but found {counts:?}"))
    }
}

/// Returns the number of kills: 12 by default, and 60 under `cargo xtask test --full`.
#[expect(clippy::disallowed_methods, reason = "the environment controls the test length")]
fn kills() -> u32 {
    std::env::var("ONCEKEY_TEST_KILLS").ok().map_or(by_tier(12, 60), |kills| kills.parse().unwrap())
}

async fn assert_consistent(server: &Postgres, kills: u32) {
    let fixture = Fixture::new(server).await;
    assert_eq!(run_kills(&fixture, kills).await, Ok(()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn charges_payments_and_records_agree_after_kills() {
    assert_consistent(&POSTGRES_18, kills()).await;
    assert_consistent(&POSTGRES_15, kills() / 4).await;
}

/// Negative control: the test must detect a double charge if the provider ignores keys, which is
/// equivalent to sending a new key on every attempt.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn control_unstable_key_causes_double_charge() {
    let fixture = Fixture::with_provider_args(&POSTGRES_18, &["ignore-keys"]).await;
    let result = run_kills(&fixture, 60).await;
    assert!(result.is_err(), "none of 60 kills fell between a charge and its commit");
}
