//! The README's scenarios, its clients and crash tests. Each payment must charge the card once.

mod clients;
mod crashes;
mod interruptions;

use std::net::SocketAddr;
use std::process::Command;

use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{Client, FaultProxy, Process, TestRequest, TestResponse, wait_until};
use oncekey_verify::{Status, Verifier};
use sqlx::PgPool;

/// Makes the task for abandoned payments run often. By default, it does not run during a test.
const WITH_TASK: &[(&str, &str)] = &[("RETRY_INTERVAL_MS", "100")];

/// A database and a provider that survive restarts of the example.
struct Fixture {
    url: String,
    pool: PgPool,
    _provider: Process,
    provider: SocketAddr,
    /// Sits between the example and the provider.
    proxy: FaultProxy,
}

impl Fixture {
    async fn new() -> Self {
        Self::with_provider_args(&[]).await
    }

    async fn with_provider_args(args: &[&str]) -> Self {
        let url = POSTGRES_15.url(&POSTGRES_15.database().await.unwrap());
        let pool = PgPool::connect(&url).await.unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_provider"));
        let (process, provider) = start_server(command.arg("127.0.0.1:0").args(args)).await;
        Self { url, pool, _provider: process, provider, proxy: FaultProxy::start(provider).await }
    }

    async fn start(&self, settings: &[(&str, &str)]) -> (Process, SocketAddr) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_example-payment"));
        command.env("PORT", "0").env("DATABASE_URL", &self.url).env("PROVIDER_URL", self.proxy.url());
        command.env("RETRY_INTERVAL_MS", "3600000").env("PROVIDER_TIMEOUT_MS", "3600000");
        start_server(command.envs(settings.iter().copied())).await
    }

    /// Returns the amount, the payment's ID and the charge's ID of each of the provider's charges, sorted.
    async fn charges(&self) -> Vec<(i64, String, String)> {
        let list = Client::new(self.provider).call(&TestRequest::get("/charges")).await.unwrap().json();
        let fields = list.as_array().unwrap().iter().map(|charge| {
            let text = |name| charge[name].as_str().unwrap().to_owned();
            (charge["amount"].as_i64().unwrap(), text("payment"), text("id"))
        });
        let mut charges: Vec<_> = fields.collect();
        charges.sort();
        charges
    }

    /// Returns the same fields as [`charges`](Self::charges) for each payment that is not declined.
    async fn payments(&self) -> Vec<(i64, String, String)> {
        let select = "SELECT amount, id::text, coalesce(charge, '') FROM payments WHERE status <> 'declined'";
        let mut payments: Vec<_> = sqlx::query_as(select).fetch_all(&self.pool).await.unwrap();
        payments.sort();
        payments
    }

    /// Asserts that the provider has `count` charges, and that they are exactly the example's payments.
    async fn assert_paid(&self, count: usize) {
        let charges = self.charges().await;
        assert_eq!((charges.len(), charges), (count, self.payments().await));
    }

    async fn wait_for_charge(&self) {
        wait_until("a charge", async || (!self.charges().await.is_empty()).then_some(())).await;
    }

    /// Polls until `query` returns true.
    async fn wait_for_sql(&self, query: &'static str) {
        let is_true = async || sqlx::query_scalar::<_, bool>(query).fetch_one(&self.pool).await.unwrap().then_some(());
        wait_until(query, is_true).await;
    }
}

async fn start_server(command: &mut Command) -> (Process, SocketAddr) {
    let process = Process::start(command).unwrap();
    let line = process.stderr().wait_for("listening on http://").await.unwrap();
    let address = line.rsplit('/').next().unwrap().parse().unwrap();
    (process, address)
}

fn payment(key: &str, amount: i64, card: &str) -> TestRequest {
    TestRequest::post("/payments").scope("acc-1").key(key).json(format!(r#"{{"amount":{amount},"card":"{card}"}}"#))
}

/// Sends a payment whose key is the name of its card.
async fn pay(address: SocketAddr, card: &str) -> TestResponse {
    Client::new(address).call(&payment(card, 1250, card)).await.unwrap()
}

async fn poll(address: SocketAddr, account: &str, accepted: &TestResponse) -> u16 {
    let request = TestRequest::get(accepted.header("location").unwrap()).scope(account);
    Client::new(address).call(&request).await.unwrap().status.as_u16()
}

#[tokio::test]
async fn only_a_decision_of_the_provider_ends_a_payment() {
    let fixture = Fixture::new().await;
    let (_process, address) = fixture.start(&[]).await;
    let (_impatient, impatient) = fixture.start(&[("PROVIDER_TIMEOUT_MS", "500")]).await;
    for (card, status, polled) in [
        ("hangs", 201, 200),
        ("fails", 201, 200),
        ("busy", 201, 200),
        ("changed", 201, 200),
        ("declined-later", 402, 402),
    ] {
        let accepted = pay(if card == "hangs" { impatient } else { address }, card).await;
        assert_eq!((accepted.status.as_u16(), poll(address, "acc-1", &accepted).await), (202, 202), "{card}");
        fixture.wait_for_charge().await;
        for is_replay in [false, true] {
            let retry = pay(address, card).await;
            assert_eq!((retry.status.as_u16(), retry.is_replay()), (status, is_replay), "{card}");
            assert_eq!(retry.json()["id"], accepted.json()["id"], "{card}");
        }
        assert_eq!((poll(address, "acc-1", &accepted).await, poll(address, "acc-2", &accepted).await), (polled, 404));
    }
    assert_eq!(Client::new(address).call(&payment("invalid", 0, "visa")).await.unwrap().status, 422);
    fixture.assert_paid(4).await;
}

#[tokio::test]
async fn payment_that_the_provider_may_have_forgotten_is_reported_instead_of_sent() {
    let fixture = Fixture::with_provider_args(&["ignore-keys"]).await;
    let (_process, address) = fixture.start(&[]).await;
    assert_eq!(pay(address, "fails").await.status, 202);
    sqlx::query("UPDATE payments SET created_at = now() - interval '24 hours'").execute(&fixture.pool).await.unwrap();

    let (with_task, _) = fixture.start(WITH_TASK).await;
    with_task.stdout().wait_for("too old to send again").await.unwrap();
    assert_eq!(pay(address, "fails").await.status, 202);

    sqlx::query("UPDATE payments SET status = 'paid', charge = 'ch_1'").execute(&fixture.pool).await.unwrap();
    assert_eq!(pay(address, "fails").await.status, 201);
    fixture.assert_paid(1).await;
}

#[tokio::test]
async fn invalid_card_is_a_final_refusal() {
    let fixture = Fixture::new().await;
    let (_process, address) = fixture.start(&[]).await;
    for is_replay in [false, true] {
        let response = pay(address, "invalid").await;
        assert_eq!((response.status.as_u16(), response.is_replay()), (402, is_replay));
    }
    fixture.assert_paid(0).await;
}

#[tokio::test]
async fn age_of_the_oldest_pending_payment_is_published() {
    const SERIES: &str = r#"oncekey_processing_oldest_age_seconds{table="payments"}"#;
    let fixture = Fixture::new().await;
    let (_process, address) = fixture.start(WITH_TASK).await;
    for (change, expected) in [
        (
            "INSERT INTO payments (account, amount, card, created_at) VALUES ('a', 1, 'visa', now() - interval '24 hours')",
            86_400.0..90_000.0,
        ),
        ("UPDATE payments SET status = 'declined'", 0.0..1.0),
    ] {
        sqlx::query(change).execute(&fixture.pool).await.unwrap();
        let is_published = async || {
            let metrics = Client::new(address).call(&TestRequest::get("/metrics")).await.unwrap();
            assert_eq!(metrics.status, 200);
            let age = str::from_utf8(&metrics.body).unwrap().lines().find_map(|line| line.strip_prefix(SERIES))?;
            expected.contains(&age.trim().parse::<f64>().unwrap()).then_some(())
        };
        wait_until(change, is_published).await;
    }
}

#[tokio::test]
async fn example_passes_verify() {
    let fixture = Fixture::new().await;
    let (_process, address) = fixture.start(WITH_TASK).await;
    let request = axum::http::Request::post("/payments").header("Content-Type", "application/json");
    let request = request.body(r#"{"amount":1250,"card":"visa"}"#.into()).unwrap();
    let report = Verifier::builder(format!("http://{address}")).request(request).build().unwrap().run().await;
    assert_eq!((report.checks[0].status, report.count(Status::Fail)), (Status::Pass, 0), "{report}");
    fixture.wait_for_sql("SELECT bool_and(status = 'paid') FROM payments").await;
    assert_eq!(fixture.charges().await, fixture.payments().await);
}
