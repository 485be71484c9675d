//! `oncekey demo --traffic`: simulated clients that retry, race each other and make mistakes.

use std::f64::consts::TAU;
use std::net::SocketAddr;
use std::time::Duration;

use axum::http::{StatusCode, header};
use reqwest::Client;
use serde_json::json;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::simulation::{DELAY_HEADER, FAILURE_HEADER};
use crate::error::Error;
use crate::http_client;

/// The gateway's routes and record lifetimes.
pub(super) const CONFIG: &str = include_str!("traffic.toml");

/// The mean number of operations that start per second.
const MEAN_RATE: f64 = 8.0;
/// The rate rises and falls in this period, so that the charts have a shape.
const WAVE_PERIOD: Duration = Duration::from_secs(140);
/// No operation starts while this many are running.
const MAX_OPERATIONS: usize = 64;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_DELAY: Duration = Duration::from_millis(500);
const MAX_RETRIES: usize = 5;

/// What happens to one operation.
#[derive(Clone, Copy, Debug)]
enum Scenario {
    /// The first request succeeds.
    Success,
    /// The client misses the response and retries.
    Retry,
    /// A double click sends the request twice at once.
    ConcurrentDuplicate,
    /// The API is slow, so a duplicate gets a 202 and polls for the result.
    Slow,
    /// A faulty client reuses the key for a different amount.
    KeyReuse,
    /// The API is briefly unavailable, and the retry executes.
    Unavailable,
    /// A proxy in front of the API fails, which leaves the outcome unknown.
    UnknownOutcome,
    /// The client sends a key to a path that has no route.
    Unprotected,
}

/// The scenarios and their relative frequencies. An outcome is unknown about every four minutes.
const SCENARIOS: [(Scenario, u32); 8] = [
    (Scenario::Success, 1600),
    (Scenario::Retry, 150),
    (Scenario::ConcurrentDuplicate, 110),
    (Scenario::Slow, 45),
    (Scenario::KeyReuse, 40),
    (Scenario::Unavailable, 24),
    (Scenario::UnknownOutcome, 1),
    (Scenario::Unprotected, 30),
];

impl Scenario {
    fn random() -> Self {
        let mut remaining = fastrand::u32(..SCENARIOS.iter().map(|(_, weight)| weight).sum::<u32>());
        for (scenario, weight) in SCENARIOS {
            if remaining < weight {
                return scenario;
            }
            remaining -= weight;
        }
        Self::Success
    }
}

/// Sends traffic to a gateway.
pub(super) struct Generator {
    client: Client,
    gateway: SocketAddr,
}

impl Generator {
    pub(super) fn new(gateway: SocketAddr) -> Result<Self, Error> {
        let client = http_client::build(false, |client| client.no_proxy().timeout(REQUEST_TIMEOUT));
        Ok(Self { client: client.map_err(Error::failed)?, gateway })
    }

    /// Runs until the future is dropped, which also aborts the running requests.
    pub(super) async fn run(self) {
        let mut operations = JoinSet::new();
        let started = Instant::now();
        // Every scenario runs once at the start, so that the dashboard has something to show everywhere.
        let first = SCENARIOS.into_iter().map(|(scenario, _)| scenario);
        for scenario in first.chain(std::iter::repeat_with(Scenario::random)) {
            while operations.try_join_next().is_some() {}
            if operations.len() == MAX_OPERATIONS {
                operations.join_next().await;
            }
            operations.spawn(self.operation(scenario).run(scenario));
            let phase = TAU * started.elapsed().div_duration_f64(WAVE_PERIOD);
            let rate = MEAN_RATE * (1.0 + 0.35 * phase.sin());
            sleep(Duration::from_secs_f64(2.0 * fastrand::f64() / rate)).await;
        }
    }

    fn operation(&self, scenario: Scenario) -> Operation {
        let order = format!("/orders/ord_{}", fastrand::u32(100_000..1_000_000));
        let path = match (scenario, fastrand::u8(..10)) {
            (Scenario::Unprotected, _) => format!("{order}/cancel"),
            (Scenario::Slow | Scenario::UnknownOutcome, _) | (_, 0..3) => format!("{order}/payments"),
            (_, 3) => "/refunds".to_owned(),
            _ => "/orders".to_owned(),
        };
        // A few faulty clients cause all key reuse.
        let account = match scenario {
            Scenario::KeyReuse => [117, 117, 117, 117, 104, 104, 131][fastrand::usize(..7)],
            _ => fastrand::u32(100..140),
        };
        Operation {
            client: self.client.clone(),
            url: format!("http://{}{path}", self.gateway),
            account: format!("acc-{account}"),
            key: format!("{:016x}", fastrand::u64(..)),
            amount: 100 * fastrand::u32(5..500),
            delay_ms: match scenario {
                Scenario::Slow => fastrand::u16(1500..2800),
                Scenario::ConcurrentDuplicate => fastrand::u16(80..400),
                _ => fastrand::u16(15..90),
            },
        }
    }
}

/// One logical write, which the client may send several times.
struct Operation {
    client: Client,
    url: String,
    account: String,
    key: String,
    amount: u32,
    delay_ms: u16,
}

impl Operation {
    async fn run(mut self, scenario: Scenario) {
        match scenario {
            Scenario::Success | Scenario::Unprotected => drop(self.send(None).await),
            Scenario::ConcurrentDuplicate | Scenario::Slow => drop(tokio::join!(self.finish(), self.finish())),
            Scenario::Retry => self.retry_after(None).await,
            Scenario::Unavailable => self.retry_after(Some(503)).await,
            Scenario::UnknownOutcome => self.retry_after(Some(if fastrand::bool() { 502 } else { 504 })).await,
            Scenario::KeyReuse => {
                self.send(None).await;
                self.amount += 100;
                self.send(None).await;
            }
        }
    }

    /// Sends a first attempt, which the API fails with the given status, and then retries.
    async fn retry_after(&self, failure: Option<u16>) {
        self.send(failure).await;
        sleep(RETRY_DELAY).await;
        self.finish().await;
    }

    /// Sends the request until it is no longer in progress.
    async fn finish(&self) {
        for _ in 0..MAX_RETRIES {
            if self.send(None).await != Some(StatusCode::ACCEPTED) {
                return;
            }
            sleep(RETRY_DELAY).await;
        }
    }

    /// Returns the response's status, or `None` if the gateway did not respond.
    async fn send(&self, failure: Option<u16>) -> Option<StatusCode> {
        let body = json!({ "items": [{ "sku": "SKU-1", "qty": 1 }], "amount": self.amount, "currency": "EUR" });
        let mut request = self
            .client
            .post(&self.url)
            .header("x-account-id", &self.account)
            .header("idempotency-key", &self.key)
            .header(header::CONTENT_TYPE, "application/json")
            .header(DELAY_HEADER, self.delay_ms)
            .body(body.to_string());
        if let Some(status) = failure {
            request = request.header(FAILURE_HEADER, status);
        }
        let response = request.send().await.ok()?;
        let status = response.status();
        // Reading the body lets the client reuse the connection.
        response.bytes().await.ok()?;
        Some(status)
    }
}
