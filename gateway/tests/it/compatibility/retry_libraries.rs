//! Runs the guide's settings for retry libraries against the gateway, the layer and the Rust library.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use http::StatusCode;
use oncekey_store::MemoryStore;
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{Process, TestRequest, free_address};
use oncekey_tower::{Oncekey, Route, ScopeExtractor};
use serde_json::Value;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio_postgres::NoTls;

use super::applications::{Application, Framework, LocalServer};
use super::clients::{AXIOS_RETRY, HTTPX_RETRIES, KY, Order, URLLIB3};
use super::ingress::Fate::{self, Answered, Held, Lost};
use super::ingress::Ingress;
use crate::gateway::harness::Gateway;

mod reqwest_example {
    include!("../../compatibility/reqwest_retry.rs");

    pub(super) async fn create_order(base_url: &str, key: &str) -> std::result::Result<String, String> {
        let client = with_retries(reqwest::Client::builder().no_proxy().build().expect("build client"));
        let response = post(&client, &format!("{base_url}/orders"), key, super::BODY.to_owned()).await;
        let response = response.map_err(|error| error.to_string())?;
        if response.status() != 200 {
            return Err(format!("status code {}", response.status()));
        }
        let order: super::Value = serde_json::from_slice(&response.bytes().await.expect("body")).expect("JSON");
        Ok(order["id"].as_str().expect("ID").to_owned())
    }
}

const BODY: &str = r#"{"amount":1200}"#;

/// What the first attempt of each key meets. `Held` lasts until the library's own timeout.
const FAULTS: [(&str, Fate); 5] = [
    ("lost", Lost),
    ("timeout", Held),
    ("rate-limited", Answered(429, &[("retry-after", "1")])),
    ("unrecorded-error", Answered(500, &[])),
    ("proxy-error", Answered(502, &[])),
];

struct Deployment {
    application: Application,
    _replica: Process,
    gateway: Gateway,
    /// Gateways on the same store with an `in_progress_status` that the libraries do not retry.
    controls: Vec<(&'static str, Gateway)>,
}

impl Deployment {
    async fn start() -> Self {
        let (application, address) = (Application::new(Framework::Express), free_address().expect("allocate port"));
        let replica = application.start_replica(address).await;
        let upstream = format!("http://{address}");
        let settings = "[defaults]\nscope = ['static:shop']\nduplicate_wait = '0s'";
        let gateway = Gateway::start(&upstream, settings).await;
        let mut controls = Vec::new();
        for status in ["202", "409"] {
            let settings = format!("{settings}\nin_progress_status = {status}");
            controls.push((status, gateway.start_peer(&upstream, &settings).await));
        }
        Self { application, _replica: replica, gateway, controls }
    }

    /// `create` takes a base URL and a key, and returns the order's ID.
    async fn check(&self, library: &str, create: impl AsyncFn(&str, &str) -> Result<String, String>) {
        let recovers = async |(name, fate): (&str, Fate)| {
            let key = format!("{name}-{library}");
            let ingress = Ingress::start(self.gateway.address, &[fate]).await;
            create(&ingress.url, &key).await.expect(&key);
            assert_eq!(self.application.executions(&key), 1, "{key}");
        };
        tokio::join!(join_all(FAULTS.map(recovers)), self.check_in_progress(library, &create));
    }

    async fn check_in_progress(&self, library: &str, create: &impl AsyncFn(&str, &str) -> Result<String, String>) {
        let key = format!("slow-{library}");
        let request = TestRequest::post("/orders").key(&key).json(BODY);
        let _original = self.gateway.send_in_background(&request);
        self.application.wait_for_execution(&key).await;
        for (status, gateway) in &self.controls {
            let error = create(&format!("http://{}", gateway.address), &key).await.expect_err(library);
            assert!(error.contains(&format!("status code {status}")), "{library}: {error}");
        }
        let ingress = Ingress::start(self.gateway.address, &[]).await;
        let (result, ()) = tokio::join!(create(&ingress.url, &key), async {
            ingress.wait_for_responses(1).await;
            self.application.finish(&key);
        });
        assert_eq!(Value::from(result.expect(library)), self.gateway.send(&request).await.json()["id"]);
        assert_eq!(self.application.executions(&key), 1, "{key}");
    }
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn each_library_gets_its_one_order_and_needs_503() {
    let deployment = Deployment::start().await;
    let others = [URLLIB3, HTTPX_RETRIES, KY, AXIOS_RETRY].map(async |library| {
        let client = library.start(None).await;
        deployment.check(library.name, async |url, key| client.create_as_printed(Order::new(url, key)).await).await;
    });
    let reqwest = deployment.check("reqwest-retry", async |url, key| reqwest_example::create_order(url, key).await);
    tokio::join!(join_all(others), Box::pin(reqwest));
}

/// Sends a slow order twice at once with urllib3, and awaits `finish` after the first `in-progress`. Returns the status
/// and the body with which each call ends.
async fn send_slow_order_twice(server: SocketAddr, finish: impl Future<Output = ()>) -> [String; 2] {
    const CALLER: &str = "
def create_order(base_url, key, amount):
    session.headers['X-Account'] = 'alice'
    response = post(f'{base_url}/orders', key, {'item': 'tea'})
    return f'{response.status_code} {response.text}'
";
    let client = URLLIB3.start_variant(&(URLLIB3.example() + CALLER)).await;
    let ingress = Ingress::start(server, &[]).await;
    let create = async || client.create_as_printed(Order::new(&ingress.url, "slow")).await.expect("a response");
    let (first, second, ()) = tokio::join!(create(), create(), async {
        ingress.wait_for_responses(1).await;
        finish.await;
    });
    [first, second]
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn library_gets_a_slow_decline_from_the_layer() {
    let route = Route::post("/orders").duplicate_wait(Duration::ZERO);
    let oncekey = Oncekey::builder(MemoryStore::default(), ScopeExtractor::fixed("shop")).route(route).build();
    let (oncekey, gate) = (oncekey.await.expect("layer"), Arc::new(Notify::new()));
    let handlers_gate = Arc::clone(&gate);
    let decline = async move || {
        handlers_gate.notified().await;
        (StatusCode::PAYMENT_REQUIRED, "declined")
    };
    let router = axum::Router::new().route("/orders", axum::routing::post(decline)).layer(oncekey.layer());
    let server = LocalServer::start(router).await;
    let address = server.url.trim_start_matches("http://").parse().expect("address");
    assert_eq!(send_slow_order_twice(address, async { gate.notify_one() }).await, ["402 declined"; 2]);
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn library_gets_a_slow_order_from_the_axum_tutorial() {
    let url = POSTGRES_15.url(&POSTGRES_15.database().await.expect("database"));
    let address = free_address().expect("allocate port");
    let mut command = Command::new(Path::new(env!("CARGO_BIN_EXE_oncekey")).with_file_name("shop"));
    command.env("DATABASE_URL", &url).env("ADDRESS", address.to_string());
    let mut shop = Process::start(&mut command).expect("start the shop");
    shop.wait_until_ready(address, "/orders").await.expect("the shop should become ready");
    let (lock, connection) = tokio_postgres::connect(&url, NoTls).await.expect("connect");
    let _connection = JoinSet::from_iter([connection]);
    lock.batch_execute("BEGIN; LOCK TABLE orders").await.expect("lock");
    let unlock = async { lock.batch_execute("COMMIT").await.expect("unlock") };
    assert_eq!(send_slow_order_twice(address, unlock).await, [r#"201 {"id":1,"item":"tea"}"#; 2]);
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn axios_interceptor_must_keep_the_key() {
    const KEEPS: &str = r#"config.headers["Idempotency-Key"] ??= crypto.randomUUID()"#;
    assert!(oncekey_testkit::docs::read("docs/clients/retry-libraries.md").contains(KEEPS));
    let deployment = Deployment::start().await;
    for (statement, orders) in [(KEEPS.to_owned(), 1), (KEEPS.replace("??=", "="), 2)] {
        let interceptor = format!("api.interceptors.request.use((config) => {{ {statement}; return config; }});");
        let client = AXIOS_RETRY.start_variant(&(AXIOS_RETRY.example() + &interceptor)).await;
        let ingress = Ingress::start(deployment.gateway.address, &[Lost]).await;
        client.create_as_printed(Order::new(&ingress.url, "")).await.expect("order");
        let keys: BTreeSet<_> = ingress.requests().into_iter().map(|(key, _)| key).collect();
        assert_eq!(keys.iter().map(|key| deployment.application.executions(key)).sum::<usize>(), orders, "{statement}");
    }
}
