//! Runs the example through killed and frozen workers. Each report must be charged once.

use std::net::SocketAddr;
use std::process::Command;

use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{Client, Process, TestRequest, TestResponse, wait_until};
use sqlx::PgPool;

/// The duration of a report that no test waits for, in seconds.
const FOREVER: &str = "3600";

struct Service {
    url: String,
    pool: PgPool,
    _server: Process,
    address: SocketAddr,
}

fn example(url: &str, role: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_example-reports"));
    command.arg(role).env("DATABASE_URL", url);
    command
}

impl Service {
    async fn start() -> Self {
        let url = POSTGRES_15.url(&POSTGRES_15.database().await.unwrap());
        let server = Process::start(example(&url, "serve").env("PORT", "0")).unwrap();
        let line = server.stderr().wait_for("listening on http://").await.unwrap();
        let address = line.rsplit('/').next().unwrap().parse().unwrap();
        Self { pool: PgPool::connect(&url).await.unwrap(), url, _server: server, address }
    }

    fn worker(&self, seconds: &str) -> Process {
        Process::start(example(&self.url, "work").env("REPORT_SECONDS", seconds)).unwrap()
    }

    async fn create(&self, key: &str) -> TestResponse {
        let request = TestRequest::post("/reports").scope("acc-1").key(key).json(r#"{"topic":"tea"}"#);
        Client::new(self.address).call(&request).await.unwrap()
    }

    async fn poll(&self, account: &str, accepted: &TestResponse) -> TestResponse {
        let request = TestRequest::get(accepted.header("location").unwrap()).scope(account);
        Client::new(self.address).call(&request).await.unwrap()
    }

    async fn wait_for_status(&self, accepted: &TestResponse, status: &str) {
        wait_until(status, async || (self.poll("acc-1", accepted).await.json()["status"] == status).then_some(()))
            .await;
    }

    async fn number(&self, query: &'static str) -> i64 {
        sqlx::query_scalar(query).fetch_one(&self.pool).await.unwrap()
    }

    async fn wait_for_attempts(&self, attempts: i64) {
        let query = "SELECT sum(attempts) FROM reports";
        wait_until("an attempt", async || (self.number(query).await == attempts).then_some(())).await;
    }

    async fn end_leases(&self) {
        sqlx::query("UPDATE reports SET due_at = now()").execute(&self.pool).await.unwrap();
    }

    async fn charges(&self) -> i64 {
        self.number("SELECT count(*) FROM charges").await
    }
}

#[tokio::test]
async fn report_of_a_killed_worker_succeeds_once() {
    let service = Service::start().await;
    let accepted = service.create("report-7").await;
    assert_eq!(accepted.status, 202);
    let mut killed = service.worker(FOREVER);
    service.wait_for_attempts(1).await;
    killed.kill9().await.unwrap();
    assert_eq!(service.poll("acc-1", &accepted).await.json()["status"], "pending");

    service.end_leases().await;
    let _worker = service.worker("0");
    service.wait_for_status(&accepted, "succeeded").await;
    assert_eq!(service.poll("acc-1", &accepted).await.json()["content"], "A report on tea");
    assert_eq!(service.poll("acc-2", &accepted).await.status, 404);

    let retry = service.create("report-7").await;
    assert!(retry.is_replay());
    assert_eq!((retry.status, retry.header("location")), (accepted.status, accepted.header("location")));
    assert_eq!((service.number("SELECT count(*) FROM reports").await, service.charges().await), (1, 1));

    let saved = sqlx::query_scalar::<_, String>("SELECT operation_id::text FROM reports").fetch_one(&service.pool);
    assert_eq!(Some(saved.await.unwrap().as_str()), accepted.header("oncekey-operation-id"));
}

#[tokio::test]
async fn overlapping_attempts_charge_once() {
    let service = Service::start().await;
    let first = service.create("first").await;
    let mut frozen = service.worker("2");
    service.wait_for_attempts(1).await;
    frozen.pause().unwrap();

    service.end_leases().await;
    let mut other = service.worker("0");
    service.wait_for_status(&first, "succeeded").await;
    other.kill9().await.unwrap();

    // The frozen worker takes the second report only after it has ended its attempt of the first.
    frozen.resume().unwrap();
    service.wait_for_status(&service.create("second").await, "succeeded").await;
    assert_eq!(service.charges().await, 2);
}

#[tokio::test]
async fn report_that_kills_every_worker_fails_without_a_charge() {
    let service = Service::start().await;
    let accepted = service.create("report-7").await;
    for attempt in 1..=10 {
        let mut killed = service.worker(FOREVER);
        service.wait_for_attempts(attempt).await;
        killed.kill9().await.unwrap();
        service.end_leases().await;
    }
    let _worker = service.worker(FOREVER);
    service.wait_for_status(&accepted, "failed").await;
    assert_eq!(service.charges().await, 0);
}
