//! Compares the figures of the Grafana dashboard with traffic whose true numbers are known.

use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::Path;
use std::process::Command;

use futures_util::future::join_all;
use oncekey_testkit::{
    Client, CountingUpstream, TestRequest, free_address, python_with_oncekey, scratch_dir, wait_until,
};
use tokio::time::Instant;

use super::prometheus::{Figures, Prometheus, wait_for};
use super::{dashboard, panels};
use crate::exactly_once::application::{Application, Example};
use crate::exactly_once::{Sql, order};
use crate::gateway::harness::Gateway;
use crate::server::{RedisVariant, postgres_url, redis};

/// About four times as many records as are counted without sampling.
const RECORDS: u32 = 25_000;

/// The libraries' default for `duplicate_wait`, in seconds.
const DUPLICATE_WAIT: f64 = 10.0;

const GATEWAY_SETTINGS: &str = "[sweep]\ninterval = '1s'\n[[route]]\npath = '/orders'\nduplicate_wait = '10s'\n";

/// An integration that serves `POST /orders`, and a Prometheus that scrapes it.
struct Shop {
    client: Client,
    prometheus: Prometheus,
    /// The connection to the store, if that is PostgreSQL.
    sql: Option<Sql>,
    server: Server,
}

enum Server {
    Gateway(Box<Gateway>, CountingUpstream),
    Library(Application),
}

impl Shop {
    async fn gateway(store: &str) -> Self {
        let upstream = CountingUpstream::start().await;
        let gateway = Gateway::on_store(store, &upstream.url(), GATEWAY_SETTINGS).await;
        let database = store.starts_with("postgres").then_some(store);
        Self::watch(gateway.address, gateway.admin, database, Server::Gateway(Box::new(gateway), upstream)).await
    }

    async fn library(example: Example) -> Self {
        let database = postgres_url().await;
        let application = example.start(&database).await;
        Self::watch(application.address, application.address, Some(&database), Server::Library(application)).await
    }

    async fn watch(address: SocketAddr, metrics: SocketAddr, database: Option<&str>, server: Server) -> Self {
        let mut sql = None;
        if let Some(database) = database {
            add_records(sql.insert(Sql::connect(database).await), "old", RECORDS).await;
        }
        Self { client: Client::new(address), prometheus: Prometheus::scraping(metrics).await, sql, server }
    }

    fn sql(&self) -> &Sql {
        self.sql.as_ref().expect("the store is PostgreSQL")
    }

    /// Sends a request, and returns the seconds until its response.
    async fn send(&self, request: TestRequest, problem: Option<&str>) -> f64 {
        let started = Instant::now();
        let response = self.client.call_without_timeout(&request).await.expect("response");
        assert_eq!(response.problem(), problem, "{response:?}");
        assert!(problem.is_some() || response.status == 201, "{response:?}");
        started.elapsed().as_secs_f64()
    }

    /// Sends an order that runs until three duplicates have given up, and two more are waiting. Returns the mean time
    /// that the clients of those five waited.
    async fn send_slow_order_with_duplicates(&self) -> f64 {
        let slow = || order("/orders", "slow").header("x-test-gate", "slow");
        if let Server::Library(_) = self.server {
            self.sql().execute("BEGIN; LOCK TABLE orders").await;
        }
        let release = async {
            self.prometheus.wait_for_series("oncekey_waiters == 2").await;
            match &self.server {
                Server::Gateway(_, upstream) => upstream.open_gate("slow"),
                Server::Library(_) => self.sql().execute("COMMIT").await,
            }
        };
        let duplicates = async {
            self.prometheus.wait_for_series("oncekey_executions_in_flight == 1").await;
            let refused = join_all((0..3).map(|_| self.send(slow(), Some("in-progress")))).await;
            self.prometheus.wait_for_series("oncekey_waiters == 0").await;
            let (answered, ()) = tokio::join!(join_all((0..2).map(|_| self.send(slow(), None))), release);
            refused.iter().chain(&answered).sum::<f64>() / 5.0
        };
        tokio::join!(self.send(slow(), None), duplicates).1
    }

    /// Returns the true size of the records' table.
    async fn size(&self) -> f64 {
        let query = "SELECT pg_total_relation_size('oncekey.idempotency_keys')::float8";
        self.sql().client.query_one(query, &[]).await.expect(query).get(0)
    }
}

/// Adds completed records, by copying one that the SQL functions have made.
async fn add_records(sql: &Sql, scope: &str, count: u32) {
    sql.execute(&format!(
        "BEGIN;
         SELECT oncekey.complete_text(claim, 201, '{{}}', repeat('x', 400)) FROM oncekey.claim('{scope}', '0', sha256(''));
         INSERT INTO oncekey.idempotency_keys
         SELECT copy.*
         FROM oncekey.idempotency_keys AS k, generate_series(2, {count}) AS n,
             jsonb_populate_record(k, jsonb_build_object('id', gen_random_uuid(), 'idempotency_key', n)) AS copy
         WHERE k.scope = '{scope}';
         COMMIT"
    ))
    .await;
}

/// Returns the values within 5% of `value`. Prometheus extrapolates a rate beyond its first and last samples.
fn about(value: f64) -> RangeInclusive<f64> {
    value * 0.95..=value * 1.05
}

/// Sends 40 requests to a process that has had none, so that the first events of each kind have to count too.
async fn check_shares(shop: Shop) {
    let mean_wait = shop.send_slow_order_with_duplicates().await;
    for key in 0..24 {
        shop.send(order("/orders", &key.to_string()), None).await;
    }
    join_all((0..6).map(|_| shop.send(order("/orders", "0"), None))).await;
    join_all((0..4).map(|_| shop.send(order("/orders?gift=true", "1"), Some("key-reused")))).await;

    let prometheus = &shop.prometheus;
    prometheus.wait_for_figure("Keyed requests", "", about(40.0 / 300.0)).await;
    prometheus.wait_for_figure("Duplicate rate", "/orders", about(11.0 / 40.0)).await;
    prometheus.wait_for_figure("Key reuse", "/orders", about(4.0 / 40.0)).await;
    prometheus.wait_for_figure("In-progress and 202 responses", "/orders in progress", about(3.0 / 40.0)).await;
    // The clients' time also includes their connections and their claims, which are slow on a busy machine.
    prometheus.wait_for_figure("Mean wait of duplicates", "/orders", 0.6 * mean_wait..=1.05 * mean_wait).await;
    let waits = prometheus.panel("Mean wait of duplicates").await;
    assert!(waits.values().all(|seconds| *seconds <= DUPLICATE_WAIT * 1.05), "{waits:?}");
    prometheus.wait_for_figure("Store up", "", 1.0..=1.0).await;
    // A scrape that times out on a busy machine makes `OncekeyDown` pending for a moment.
    wait_for("no alert", async || prometheus.query("ALERTS").await, Vec::is_empty).await;

    let dashboard = dashboard();
    for panel in panels(&dashboard).iter().filter(|panel| panel["type"] != "row") {
        // `noValue` is the text that Grafana shows instead of "No data".
        if panel["fieldConfig"]["defaults"]["noValue"].is_null() {
            let description = format!("data in {}, which does not say why it is empty", panel["title"]);
            wait_for(&description, async || prometheus.figures(panel).await, |figures| !figures.is_empty()).await;
        }
    }

    drop(shop.server);
    for title in ["Store up", "Unknown outcomes", "Oldest execution", "Guarantee level", "Sweep lag"] {
        wait_for(&format!("no data in {title}"), async || prometheus.panel(title).await, Figures::is_empty).await;
    }
}

#[tokio::test]
#[ignore = "needs Prometheus"]
async fn shares_of_the_gateway_on_postgres() {
    check_shares(Shop::gateway(&postgres_url().await).await).await;
}

#[tokio::test]
#[ignore = "needs Prometheus"]
async fn shares_of_the_gateway_on_sqlite() {
    let directory = scratch_dir().expect("create directory");
    check_shares(Shop::gateway(&format!("sqlite:{}", directory.path().join("oncekey.db").display())).await).await;
}

#[tokio::test]
#[ignore = "needs Prometheus"]
async fn shares_of_the_gateway_on_redis() {
    check_shares(Shop::gateway(&redis(RedisVariant::Redis).await).await).await;
}

#[tokio::test]
#[ignore = "needs Prometheus"]
async fn shares_of_the_rust_library() {
    check_shares(Shop::library(Example::Axum).await).await;
}

#[tokio::test]
#[ignore = "needs Prometheus"]
async fn shares_of_the_python_package() {
    check_shares(Shop::library(Example::FastApi).await).await;
}

/// Follows the table while it is unchanged and its sweeps fail, and then while it grows and they succeed.
async fn check_store(shop: Shop) {
    // The size that the gateway reports includes two small tables, and autovacuum adds a few pages.
    const MARGIN: f64 = 300_000.0;
    let near = |bytes: f64| bytes * 0.95 - MARGIN..=bytes * 1.05 + MARGIN;
    let keep_sweeping = async || shop.send(order("/orders", "first"), None).await;
    keep_sweeping().await;
    let before = shop.size().await;
    shop.prometheus.wait_for_figure("Store size", "shop", near(before)).await;
    let records = f64::from(RECORDS);
    shop.prometheus.wait_for_figure("Records by state (estimated)", "completed", 0.7 * records..=1.3 * records).await;
    // Start another Prometheus, because the first may have seen the table before it was filled.
    let metrics = match &shop.server {
        Server::Gateway(gateway, _) => gateway.admin,
        Server::Library(application) => application.address,
    };
    let prometheus = Prometheus::scraping(metrics).await;
    prometheus.wait_for_figure("Sweep lag", "shop", 0.0..=0.0).await;

    // A foreign key makes each sweep fail.
    let obstacle = "CREATE TABLE obstacle (id uuid REFERENCES oncekey.idempotency_keys);
        INSERT INTO obstacle SELECT id FROM oncekey.idempotency_keys WHERE scope = 'old' LIMIT 1;
        UPDATE oncekey.idempotency_keys SET expires_at = now() - interval '1 hour' WHERE id = (TABLE obstacle)";
    shop.sql().execute(obstacle).await;
    keep_sweeping().await;
    prometheus.wait_for_figure("Sweep lag", "shop", 3600.0..=3900.0).await;
    prometheus.wait_for_series("ALERTS{alertname='OncekeySweepLag'}").await;
    prometheus.wait_for_figure("Store growth", "shop", near(0.0)).await;

    add_records(shop.sql(), "new", RECORDS / 2).await;
    shop.sql().execute("DROP TABLE obstacle").await;
    prometheus.wait_for_figure("Sweep lag", "shop", 0.0..=0.0).await;
    prometheus.wait_for_figure("Store growth", "shop", near(shop.size().await - before)).await;
    prometheus.wait_for_figure("Records swept", "shop", about(1.0)).await;
}

#[tokio::test]
#[ignore = "needs Prometheus"]
async fn store_of_the_gateway() {
    check_store(Shop::gateway(&postgres_url().await).await).await;
}

/// The libraries refresh their gauges only every 30 seconds, so the full tier runs these tests.
mod slow {
    use super::*;

    #[tokio::test]
    #[ignore = "needs Prometheus"]
    async fn store_of_the_rust_library() {
        check_store(Shop::library(Example::Axum).await).await;
    }

    #[tokio::test]
    #[ignore = "needs Prometheus"]
    async fn store_of_the_python_package() {
        check_store(Shop::library(Example::FastApi).await).await;
    }
}

#[tokio::test]
#[ignore = "needs Prometheus"]
async fn gateways_agree_on_the_estimate_for_an_unchanged_table() {
    let (database, upstream) = (postgres_url().await, CountingUpstream::start().await);
    let first = Gateway::on_store(&database, &upstream.url(), "").await;
    add_records(&Sql::connect(&database).await, "old", RECORDS).await;
    let mut estimates = Vec::new();
    for _ in 0..3 {
        let gateway = first.start_peer(&upstream.url(), "").await;
        let is_estimate =
            |line: &&str| line.starts_with("oncekey_records{state=\"completed\"}") && !line.ends_with(" 0");
        let estimate = async || gateway.metrics().await.lines().find(is_estimate).map(str::to_owned);
        estimates.push(wait_until("the estimate", estimate).await);
    }
    assert!(estimates.iter().all(|estimate| *estimate == estimates[0]), "{estimates:?}");
    let counted = crate::command::stdout(&first.run_cli(&["stats", "--json"])).to_string();
    assert_eq!(serde_json::from_str::<serde_json::Value>(&counted).expect("JSON")["records"]["completed"], RECORDS);
}

/// Checks the panel for three 202s among ten requests. They are normal, so they must raise no alert.
async fn check_accepted(prometheus: &Prometheus, route: &str) {
    let title = "In-progress and 202 responses";
    prometheus.wait_for_figure(title, &format!("{route} accepted"), about(0.3)).await;
    prometheus.wait_for_figure(title, &format!("{route} in progress"), 0.0..=0.0).await;
}

#[tokio::test]
#[ignore = "needs Prometheus"]
async fn share_of_202_on_the_gateway() {
    let upstream = CountingUpstream::start().await;
    let gateway = Gateway::start(&upstream.url(), "[[route]]\npath = '/orders'\nresponse_timeout = '5s'\n").await;
    let prometheus = Prometheus::scraping(gateway.admin).await;
    let slow = (0..3).map(|key| order("/orders", &key.to_string()).header("x-test-gate", "never"));
    let quick = (3..10).map(|key| order("/orders", &key.to_string()));
    let responses = join_all(slow.chain(quick).map(|request| gateway.send(&request))).await;
    assert_eq!(responses.iter().filter(|response| response.status == 202).count(), 3);
    check_accepted(&prometheus, "/orders").await;
    let own = &gateway.admin_get("/api/v1/metrics").await.json()["total"]["requests"];
    assert_eq!([&own["keyed"], &own["accepted"], &own["in_progress"]], [10.0, 3.0, 3.0]);
}

#[tokio::test]
#[ignore = "needs Prometheus"]
async fn share_of_202_in_the_payment_example() {
    // `cargo xtask test` builds the programs of all packages into one directory.
    let program = |name: &str| Command::new(Path::new(env!("CARGO_BIN_EXE_oncekey")).with_file_name(name));
    let [provider, address] = [(); 2].map(|()| free_address().expect("allocate port"));
    let _provider = Application::start(program("provider").arg(provider.to_string()), provider).await;
    let mut command = program("example-payment");
    command.env("PORT", address.port().to_string()).env("PROVIDER_URL", format!("http://{provider}"));
    let _application = Application::start(command.env("DATABASE_URL", postgres_url().await), address).await;
    let prometheus = Prometheus::scraping(address).await;
    for key in 0..10 {
        let (card, status) = if key < 3 { ("fails", 202) } else { ("visa", 201) };
        let body = format!(r#"{{"amount":100,"card":"{card}"}}"#);
        let request = TestRequest::post("/payments").scope("acc-1").key(&key.to_string()).json(body);
        assert_eq!(Client::new(address).call(&request).await.expect("response").status, status);
    }
    check_accepted(&prometheus, "/payments").await;
}

#[tokio::test]
#[ignore = "needs Prometheus"]
async fn overview_does_not_count_steps_as_requests() {
    let [provider, address] = [(); 2].map(|()| free_address().expect("allocate port"));
    let mut command = python_with_oncekey().expect("Python");
    command.args(["-B", "provider.py"]).current_dir(Example::FastApi.directory());
    command.env("PORT", provider.port().to_string()).env("WEBHOOK_URL", format!("http://{address}/webhooks/stripe"));
    let _provider = Application::start(&mut command, provider).await;
    let variables = [("PROVIDER_URL", &*format!("http://{provider}"))];
    let _application = Example::FastApi.start_at(address, &postgres_url().await, &variables).await;
    let prometheus = Prometheus::scraping(address).await;
    for key in 0..8 {
        let body = r#"{"sku":"book","cents":100,"payment_method":"pm_card_visa"}"#;
        let request = TestRequest::post("/payments").scope("acc-1").key(&key.to_string()).json(body);
        assert_eq!(Client::new(address).call(&request).await.expect("response").status, 201);
    }
    // Each payment has one step, and both its handler and its webhook call `once`.
    prometheus.wait_for_series("sum(oncekey_requests_total) == 32").await;
    prometheus.wait_for_figure("Requests by outcome", "once replayed", about(8.0 / 300.0)).await;
    prometheus.wait_for_figure("Requests by outcome", "executed", about(8.0 / 300.0)).await;
    prometheus.wait_for_figure("Keyed requests", "", about(8.0 / 300.0)).await;
}
