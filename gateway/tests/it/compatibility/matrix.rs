//! Runs every scenario with every client.
//!
//! The full tier combines each client with each framework, with and without nginx. The default tier
//! gives each client one of those six deployments.
//!
//! A key's prefix controls the application: `slow` waits for `Application::finish`, `invalid` gets 422
//! and `redirect` gets 307.

use std::net::SocketAddr;

use futures_util::future::join_all;
use oncekey_testkit::{Process, TEST_TIMEOUT, by_tier, free_address};

use super::applications::{Application, AuthService, Framework, LocalServer, stop};
use super::clients::{
    AXIOS_RETRY, Driver, FETCH, HTTPX_RETRIES, KY, Library, Order, REQUESTS, STRIPE_NODE, STRIPE_PYTHON, URLLIB3,
    YOOKASSA,
};
use super::docs;
use super::proxies::{Proxy, Software};
use crate::gateway::harness::{Gateway, UPSTREAM_FROM_SETTINGS};

/// How the clients report `key-reused`.
const KEY_REUSED: &[&str] = &["409", "already used for a different request"];

/// The clients that the documentation must show. Each has a test below.
const LIBRARIES: &[Library] = &[STRIPE_PYTHON, STRIPE_NODE, YOOKASSA, REQUESTS, FETCH];

#[tokio::test]
#[ignore = "runs third-party software"]
async fn stripe_python_executes_each_order_once() {
    Box::pin(run_scenarios(STRIPE_PYTHON, (Framework::Django, Ingress::Direct))).await;
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn stripe_node_executes_each_order_once() {
    Box::pin(run_scenarios(STRIPE_NODE, (Framework::Express, Ingress::Direct))).await;
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn yookassa_executes_each_order_once() {
    Box::pin(run_scenarios(YOOKASSA, (Framework::Express, Ingress::Nginx))).await;
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn requests_executes_each_order_once() {
    Box::pin(run_scenarios(REQUESTS, (Framework::FastApi, Ingress::Nginx))).await;
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn chromium_executes_each_order_once() {
    Box::pin(run_scenarios(FETCH, (Framework::Express, Ingress::Direct))).await;
}

/// How clients reach the gateway.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Ingress {
    Direct,
    Nginx,
}

#[derive(Clone, Copy)]
enum Scenario {
    UpstreamDown,
    Timeout,
    Duplicates,
    Redirect,
    TokenRefresh,
    Validation,
    RollingRestart,
}

/// The scenarios in the order they run. The first one starts the application.
const SCENARIOS: [(Scenario, &str); 7] = [
    (Scenario::UpstreamDown, "Upstream down"),
    (Scenario::Timeout, "Timeout and retry"),
    (Scenario::Duplicates, "Concurrent duplicates"),
    (Scenario::Redirect, "Redirect"),
    (Scenario::TokenRefresh, "Token refresh"),
    (Scenario::Validation, "Validation error"),
    (Scenario::RollingRestart, "Rolling restart"),
];

/// Returns the reason why the client cannot pass a scenario, as shown in the reference table.
fn limitation(library: Library, scenario: Scenario) -> Option<&'static str> {
    match scenario {
        Scenario::Timeout if library == YOOKASSA => Some("has no timeout"),
        Scenario::Redirect if [STRIPE_NODE, REQUESTS, FETCH].contains(&library) => Some("does not follow"),
        _ => None,
    }
}

#[test]
#[ignore = "runs third-party software"]
fn reference_lists_the_scenarios() {
    let rows = LIBRARIES.iter().map(|library| {
        let cells = SCENARIOS.map(|(scenario, _)| limitation(*library, scenario).unwrap_or("passes"));
        std::iter::once(library.name).chain(cells).map(str::to_owned).collect()
    });
    docs::assert_table(&[&["Client"][..], &SCENARIOS.map(|(_, title)| title)].concat(), rows);
}

#[test]
#[ignore = "runs third-party software"]
fn reference_lists_the_pinned_versions() {
    let libraries = LIBRARIES.iter().chain(&[URLLIB3, HTTPX_RETRIES, KY, AXIOS_RETRY]);
    let clients = libraries.map(|library| (library.name, library.packages));
    let clients = clients.chain([("reqwest-retry", &["cargo:reqwest-retry", "cargo:reqwest"][..])]);
    let software = clients.chain(Framework::ALL.map(Framework::name_and_packages)).chain([
        Framework::Mcp.name_and_packages(),
        ("Vendor SDKs", &["pypi:openai", "pypi:anthropic", "pypi:google-auth", "pypi:boto3"]),
        ("Proxies", &["conda:nginx", "conda:caddy", "conda:traefik"]),
    ]);
    let rows = software.map(|(name, packages)| {
        vec![name.to_owned(), packages.iter().copied().map(docs::pinned).collect::<Vec<_>>().join(", ")]
    });
    docs::assert_table(&["Software", "Packages"], rows);
}

/// Runs all scenarios with one client: on the `default` deployment, or on all six in the full tier.
async fn run_scenarios(library: Library, default: (Framework, Ingress)) {
    let client = library.start(None).await;
    let all =
        Framework::ALL.into_iter().flat_map(|framework| [(framework, Ingress::Direct), (framework, Ingress::Nginx)]);
    for (framework, ingress) in by_tier(vec![default], all.collect()) {
        let mut deployment = Deployment::start(library, &client, framework, ingress).await;
        for (scenario, title) in SCENARIOS {
            eprintln!("{framework:?}, {ingress:?}: {title}");
            match (scenario, limitation(library, scenario)) {
                (Scenario::UpstreamDown, _) => deployment.upstream_down().await,
                (Scenario::Timeout, None) => deployment.timeout().await,
                (Scenario::Timeout, Some(_)) => {}
                (Scenario::Duplicates, _) => deployment.duplicates().await,
                (Scenario::Redirect, limitation) => deployment.redirect(limitation.is_none()).await,
                (Scenario::TokenRefresh, _) => deployment.token_refresh().await,
                (Scenario::Validation, _) => deployment.validation().await,
                (Scenario::RollingRestart, _) => deployment.rolling_restart().await,
            }
        }
        if [REQUESTS, FETCH].contains(&library) {
            deployment.in_progress().await;
        }
        if library == FETCH {
            deployment.cross_origin().await;
        }
        deployment.gateway.stop().await;
        join_all(deployment.replicas.into_iter().map(stop)).await;
    }
    client.stop().await;
}

struct Deployment<'a> {
    client: &'a Driver,
    /// The origins that `[cors]` allows.
    pages: [LocalServer; 2],
    url: String,
    _nginx: Option<Proxy>,
    gateway: Gateway,
    /// The gateway's settings without `upstream`.
    settings: String,
    auth: AuthService,
    application: Application,
    /// The addresses of the first replica and of the one that replaces it in the rolling restart.
    addresses: [SocketAddr; 2],
    replicas: Vec<Process>,
}

impl<'a> Deployment<'a> {
    async fn start(library: Library, client: &'a Driver, framework: Framework, ingress: Ingress) -> Self {
        let auth = AuthService::start().await;
        let pages = [LocalServer::page().await, LocalServer::page().await];
        let settings = format!("auth.url = '{}/auth'\n{}", auth.server.url, library.settings())
            .replace("https://shop.example", &pages[0].url)
            .replace("https://admin.example", &pages[1].url);
        let old = free_address().expect("allocate port");
        let new = free_address().expect("allocate port");
        let file = format!("upstream = ['http://{old}', 'http://{new}']\n{settings}");
        let gateway =
            Gateway::start_with_env(&[("ONCEKEY_SCOPE", "auth:X-Account-Id")], UPSTREAM_FROM_SETTINGS, &file).await;
        let nginx = match ingress {
            Ingress::Nginx => Some(Proxy::for_server(Software::Nginx, gateway.address).await),
            Ingress::Direct => None,
        };
        let url = format!("http://{}", nginx.as_ref().map_or(gateway.address, |nginx| nginx.address));
        let application = Application::new(framework);
        Self {
            client,
            pages,
            url,
            _nginx: nginx,
            gateway,
            settings,
            auth,
            application,
            addresses: [old, new],
            replicas: Vec::new(),
        }
    }

    fn order(&self, key: &'static str) -> Order<'_> {
        Order { origin: &self.pages[0].url, ..Order::new(&self.url, key) }
    }

    /// Asserts that the order succeeded, that a retry gets the same ID, and that it executed once.
    async fn assert_created_once(&self, key: &'static str, result: Result<String, String>) {
        assert_eq!(Ok(result.expect(key)), self.client.create(self.order(key)).await);
        assert_eq!(self.application.executions(key), 1, "{key}");
    }

    /// Asserts that the client's error contains one of `expected`. Clients word their errors
    /// differently.
    async fn assert_fails(&self, order: Order<'_>, expected: &[&str]) {
        let error = self.client.create(order).await.expect_err(order.key);
        assert!(expected.iter().any(|text| error.contains(text)), "{error}");
    }

    async fn upstream_down(&mut self) {
        // A browser gets no further than its preflight request.
        self.assert_fails(self.order("down"), &["502", "is unreachable", "no response"]).await;
        self.replicas.push(self.application.start_replica(self.addresses[0]).await);
        self.assert_created_once("down", self.client.create(self.order("down")).await).await;
    }

    /// The original and the first retry time out in the client. A later retry gets the response.
    async fn timeout(&self) {
        let attempts = self.auth.next_requests(3);
        let order = Order { timeout: 2, retries: 10, patience: 50, ..self.order("slow") };
        let (result, ()) = tokio::join!(self.client.create(order), async {
            attempts.await;
            self.application.finish("slow");
        });
        self.assert_created_once("slow", result).await;
        // Each retry waited for the original, so it was the client's own timeout that ended it.
        self.gateway.wait_for_metric(r#"oncekey_problems_total{route="*",code="in-progress"} 0"#).await;
    }

    async fn duplicates(&self) {
        let key = "slow-duplicate";
        let arrivals = self.auth.next_requests(4);
        let (results, ()) = tokio::join!(join_all((0..4).map(|_| self.client.create(self.order(key)))), async {
            arrivals.await;
            self.application.finish(key);
        });
        for result in results {
            self.assert_created_once(key, result).await;
        }
    }

    async fn redirect(&self, follows: bool) {
        let result = self.client.create(self.order("redirect")).await;
        if follows {
            self.assert_created_once("redirect", result).await;
        } else {
            assert!(result.is_err());
            assert_eq!(self.application.executions("redirect"), 0);
        }
    }

    async fn token_refresh(&self) {
        let order = self.order("refresh");
        let result = self.client.create(Order { token: "earlier", ..order }).await;
        self.assert_fails(Order { token: "revoked", ..order }, &["401"]).await;
        self.assert_created_once("refresh", result).await;
    }

    /// The error is replayed, and a corrected request needs a new key.
    async fn validation(&self) {
        let order = Order { retries: 2, patience: 10, ..self.order("invalid") };
        self.assert_fails(order, &["422"]).await;
        self.assert_fails(order, &["422"]).await;
        self.assert_fails(Order { amount: 1, ..order }, KEY_REUSED).await;
        assert_eq!(self.application.executions("invalid"), 1);
    }

    /// Replaces the replica while it executes one order, and sends another during the change.
    async fn rolling_restart(&mut self) {
        let key = "slow-restart";
        let order = Order { origin: &self.pages[0].url, ..Order::new(&self.url, key) };
        let mut old = self.replicas.remove(0);
        let (running, during_restart) = tokio::join!(self.client.create(order), async {
            self.application.wait_for_execution(key).await;
            self.replicas.push(self.application.start_replica(self.addresses[1]).await);
            self.gateway.reload(&format!("upstream = 'http://{}'\n{}", self.addresses[1], self.settings)).await;
            old.terminate().expect("SIGTERM");
            let result = self.client.create(Order { key: "during", ..order }).await;
            self.application.finish(key);
            result
        });
        old.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit");
        self.assert_created_once(key, running).await;
        self.assert_created_once("during", during_restart).await;
    }

    /// A duplicate gets the order after `in-progress`, with the default status and with others.
    async fn in_progress(&mut self) {
        for (key, status) in [
            ("slow-503", ""),
            ("slow-202", "defaults.in_progress_status = 202"),
            ("slow-409", "defaults.in_progress_status = 409"),
        ] {
            let upstream = format!("upstream = 'http://{}'", self.addresses[1]);
            let settings = format!("{upstream}\ndefaults.duplicate_wait = '0s'\n{status}\n{}", self.settings);
            self.gateway.reload(&settings).await;
            // The original, the duplicate and the duplicate's retry.
            let attempts = self.auth.next_requests(3);
            let create = || self.client.create_as_printed(self.order(key));
            let (first, second, ()) = tokio::join!(create(), create(), async {
                attempts.await;
                self.application.finish(key);
            });
            assert_eq!(first, second);
            self.assert_created_once(key, first).await;
        }
    }

    /// Each allowed origin can read a replay and a generated error, and no other origin can.
    async fn cross_origin(&self) {
        let order = self.order("origins");
        let id = self.client.create(order).await.expect("order");
        for page in &self.pages {
            let order = Order { origin: &page.url, ..order };
            assert_eq!(self.client.create(order).await.as_ref(), Ok(&id));
            self.assert_fails(Order { amount: 1, ..order }, &["409 key-reused"]).await;
        }
        let other = LocalServer::page().await;
        for amount in [order.amount, 1] {
            self.assert_fails(Order { origin: &other.url, amount, ..order }, &["no response"]).await;
        }
    }
}
