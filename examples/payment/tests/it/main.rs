//! README scenarios and crash tests. Each payment must charge the card once.

#![expect(clippy::unwrap_used, reason = "test helpers may panic")]

mod crashes;
mod interruptions;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::process::Command;
use std::time::Duration;

use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{Client, FaultProxy, Postgres, Process, TestRequest, TestResponse, wait_until};
use oncekey_verify::{Status, Verifier};
use tokio::task::JoinSet;
use tokio_postgres::NoTls;

/// A database and a provider that survive restarts of the example.
struct Fixture {
    url: String,
    database: tokio_postgres::Client,
    _driver: JoinSet<()>,
    _provider: Process,
    provider: SocketAddr,
    /// Sits between the example and the provider.
    proxy: FaultProxy,
}

#[derive(Debug, PartialEq)]
struct Counts {
    charges: usize,
    payments: usize,
    /// Payments that have a charge.
    paid: usize,
    /// Completed records with status 201.
    records: usize,
}

impl Counts {
    /// Returns the counts after `count` successful payments.
    fn all(count: usize) -> Self {
        Self { charges: count, payments: count, paid: count, records: count }
    }
}

impl Fixture {
    async fn new(server: &Postgres) -> Self {
        Self::with_provider_args(server, &[]).await
    }

    async fn with_provider_args(server: &Postgres, args: &[&str]) -> Self {
        let url = server.url(&server.database().await.unwrap());
        let (database, driver) = connect(&url).await;
        let mut command = Command::new(env!("CARGO_BIN_EXE_provider"));
        command.arg("127.0.0.1:0").args(args);
        let (process, provider) = start_server(&mut command).await;
        let proxy = FaultProxy::start(provider).await;
        Self { url, database, _driver: driver, _provider: process, provider, proxy }
    }

    async fn start(&self, lease: Duration) -> (Process, SocketAddr) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_example-payment"));
        command.env("PORT", "0").env("DATABASE_URL", &self.url).env("LEASE_MS", lease.as_millis().to_string());
        start_server(command.env("PROVIDER_URL", self.proxy.url())).await
    }

    /// Returns the operation ID of each charge.
    async fn charged_payments(&self) -> Vec<String> {
        let response = Client::new(self.provider).call(&TestRequest::get("/charges")).await.unwrap();
        response.json().as_array().unwrap().iter().map(|charge| charge["payment"].to_string()).collect()
    }

    async fn counts(&self) -> Counts {
        let counts = "SELECT (SELECT count(*) FROM payments), \
                      (SELECT count(*) FROM payments WHERE state = 'paid'), \
                      (SELECT count(*) FROM oncekey.idempotency_keys WHERE state = 'completed' AND response_status = 201)";
        let row = self.database.query_one(counts, &[]).await.unwrap();
        let count = |column: usize| usize::try_from(row.get::<_, i64>(column)).unwrap();
        Counts { charges: self.charged_payments().await.len(), payments: count(0), paid: count(1), records: count(2) }
    }

    /// Returns a payment that was charged more than once, if any.
    async fn charged_twice(&self) -> Option<String> {
        let mut payments = BTreeSet::new();
        self.charged_payments().await.into_iter().find(|payment| !payments.insert(payment.clone()))
    }

    async fn wait_for_charge(&self) {
        wait_until("a charge", async || (!self.charged_payments().await.is_empty()).then_some(())).await;
    }

    /// Polls until `query` returns true.
    async fn wait_for_sql(&self, query: &str) {
        wait_until(query, async || self.database.query_one(query, &[]).await.unwrap().get::<_, bool>(0).then_some(()))
            .await;
    }
}

async fn connect(url: &str) -> (tokio_postgres::Client, JoinSet<()>) {
    let (client, connection) = tokio_postgres::connect(url, NoTls).await.unwrap();
    let mut driver = JoinSet::new();
    driver.spawn(async move { drop(connection.await) });
    (client, driver)
}

async fn start_server(command: &mut Command) -> (Process, SocketAddr) {
    let process = Process::start(command).unwrap();
    let line = process.stderr().wait_for("listening on http://").await.unwrap();
    let address = line.rsplit('/').next().unwrap().parse().unwrap();
    (process, address)
}

fn payment(key: &str, card: &str) -> TestRequest {
    let order = format!(r#"{{"amount":1250,"card":"{card}"}}"#);
    TestRequest::post("/payments").scope("acc-1").key(key).json(order)
}

/// Retries with the same key until the response is final.
async fn pay(address: SocketAddr, key: &str, card: &str) -> TestResponse {
    let client = Client::new(address);
    wait_until("a final response", async || {
        let response = client.call(&payment(key, card)).await.unwrap();
        (!matches!(response.status.as_u16(), 202 | 500 | 502 | 503)).then_some(response)
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn payment_is_charged_once_and_replayed() {
    let fixture = Fixture::new(&POSTGRES_15).await;
    let (_process, address) = fixture.start(Duration::from_secs(5)).await;
    let client = Client::new(address);
    let first = client.call(&payment("pay-1", "visa")).await.unwrap();
    assert_eq!((first.status.as_u16(), &first.body[..]), (201, &br#"{"payment":1,"charge":"ch_1"}"#[..]));
    let retry = client.call(&payment("pay-1", "visa")).await.unwrap();
    assert_eq!((retry.is_replay(), &retry.body), (true, &first.body));

    // A declined payment is final too.
    for replay in [false, true] {
        let declined = client.call(&payment("pay-2", "declined")).await.unwrap();
        assert_eq!((declined.status.as_u16(), declined.is_replay()), (402, replay));
    }

    // A provider error commits nothing, so the retry calls the provider again.
    let failed = client.call(&payment("pay-3", "fails")).await.unwrap();
    assert_eq!(failed.status, 502);
    assert_eq!(pay(address, "pay-3", "fails").await.status, 201);
    assert_eq!(
        client.call(&TestRequest::post("/payments").scope("acc-1").json("{}")).await.unwrap().problem(),
        Some("key-missing")
    );
    assert_eq!(fixture.counts().await, Counts { charges: 2, payments: 3, paid: 2, records: 2 });
}

#[tokio::test]
async fn example_passes_verify() {
    let fixture = Fixture::new(&POSTGRES_15).await;
    let (_process, address) = fixture.start(Duration::from_mins(1)).await;
    let request = axum::http::Request::post("/payments").header("Content-Type", "application/json");
    let request = request.body(r#"{"amount":1250,"card":"visa"}"#.into()).unwrap();
    let report = Verifier::builder(format!("http://{address}")).request(request).build().unwrap().run().await;
    assert_eq!((report.checks[0].status, report.count(Status::Fail)), (Status::Pass, 0), "{report}");
    assert_eq!(fixture.charged_twice().await, None);
}
