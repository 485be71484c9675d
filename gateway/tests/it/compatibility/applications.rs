//! The servers around the gateway: applications and an authentication service.
//!
//! Every application creates an order with a random ID and logs the execution. The start of the key
//! selects other behavior: `slow` waits for [`Application::finish`], `invalid` gets 422, and
//! `redirect` gets a 307 to the same path with a trailing slash.

use std::net::SocketAddr;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::Router;
use axum::response::{Html, IntoResponse};
use axum::routing::get;
use http::{HeaderMap, StatusCode};
use oncekey_testkit::{Process, TEST_TIMEOUT, TempDir, node, python, scratch_dir, wait_until};
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use super::PROGRAMS;

#[derive(Clone, Copy, Debug)]
pub(super) enum Framework {
    FastApi,
    /// Like `FastApi`, with the routes `/raises/STATUS` and `/background`, which raise an exception.
    FailingFastApi,
    Django,
    Express,
    Mcp,
}

impl Framework {
    /// The frameworks that serve the orders API.
    pub(super) const ALL: [Self; 3] = [Self::FastApi, Self::Django, Self::Express];

    pub(super) fn name_and_packages(self) -> (&'static str, &'static [&'static str]) {
        match self {
            Self::FastApi | Self::FailingFastApi => ("FastAPI", &["pypi:fastapi", "pypi:uvicorn"]),
            Self::Django => ("Django", &["pypi:Django", "pypi:gunicorn"]),
            Self::Express => ("Express", &["npm:express"]),
            Self::Mcp => ("MCP SDKs", &["pypi:mcp", "npm:@modelcontextprotocol/client"]),
        }
    }

    fn command(self, port: u16) -> Command {
        let python = || Command::new(python().expect("Python is installed"));
        let (mut command, arguments) = match self {
            Self::FastApi => (python(), format!("-B -m uvicorn fastapi_app:app --port {port}")),
            Self::FailingFastApi => (python(), format!("-B -m uvicorn failing_app:app --port {port}")),
            Self::Mcp => (python(), format!("-B -m uvicorn mcp_app:app --port {port}")),
            Self::Django => {
                let options = "--threads 8 --no-control-socket";
                (python(), format!("-B -m gunicorn django_app:app --bind 127.0.0.1:{port} {options}"))
            }
            Self::Express => (node().expect("Node.js is installed"), "express_app.cjs".to_owned()),
        };
        command.args(arguments.split(' ')).env("PORT", port.to_string()).current_dir(PROGRAMS);
        command
    }
}

/// An application whose replicas share one execution log.
pub(super) struct Application {
    framework: Framework,
    /// Holds the execution log and the files that [`Self::finish`] creates.
    state: TempDir,
}

impl Application {
    pub(super) fn new(framework: Framework) -> Self {
        Self { framework, state: scratch_dir().expect("create directory") }
    }

    pub(super) async fn start_replica(&self, address: SocketAddr) -> Process {
        let mut command = self.framework.command(address.port());
        let mut replica = Process::start(command.env("STATE", self.state.path())).expect("start application");
        replica.wait_until_ready(address, "/health").await.expect("application should become ready");
        replica
    }

    /// Returns the key of each execution, one per line.
    pub(super) fn log(&self) -> String {
        std::fs::read_to_string(self.state.path().join("executions")).unwrap_or_default()
    }

    pub(super) fn executions(&self, key: &str) -> usize {
        self.log().lines().filter(|line| *line == key).count()
    }

    pub(super) async fn wait_for_execution(&self, key: &str) {
        wait_until(key, async || (self.executions(key) > 0).then_some(())).await;
    }

    /// Lets the executions of a slow key respond.
    pub(super) fn finish(&self, key: &str) {
        std::fs::write(self.state.path().join(key), "").expect("write file");
    }
}

/// Stops a program gracefully, so that it also stops its child processes.
pub(super) async fn stop(mut process: Process) {
    process.terminate().expect("SIGTERM");
    process.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit");
}

/// A server inside the test process, stopped on drop.
pub(super) struct LocalServer {
    pub(super) url: String,
    _task: JoinSet<std::io::Result<()>>,
}

impl LocalServer {
    pub(super) async fn start(router: Router) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("bind");
        let url = format!("http://{}", listener.local_addr().expect("local address"));
        Self { url, _task: JoinSet::from_iter([axum::serve(listener, router).into_future()]) }
    }

    /// Serves an empty page, which gives the browser an origin.
    pub(super) async fn page() -> Self {
        Self::start(Router::new().route("/", get(Html("<title>Shop</title>")))).await
    }
}

/// An authentication service that maps every token except `revoked` to one account.
pub(super) struct AuthService {
    pub(super) server: LocalServer,
    requests: Arc<AtomicUsize>,
}

impl AuthService {
    pub(super) async fn start() -> Self {
        let requests = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&requests);
        let authenticate = move |headers: HeaderMap| async move {
            counter.fetch_add(1, Ordering::Relaxed);
            if headers["authorization"] == "Bearer revoked" {
                (StatusCode::UNAUTHORIZED, r#"{"error":{"message":"401: revoked token"}}"#).into_response()
            } else {
                [("x-account-id", "acc-1")].into_response()
            }
        };
        Self { server: LocalServer::start(Router::new().fallback(authenticate)).await, requests }
    }

    /// Returns a future that resolves once the gateway has received `count` further keyed requests.
    /// The gateway authenticates each of them, so this service can count them.
    pub(super) fn next_requests(&self, count: usize) -> impl Future<Output = ()> {
        let target = self.requests.load(Ordering::Relaxed) + count;
        let has_arrived = move || self.requests.load(Ordering::Relaxed) >= target;
        async move { wait_until("the client's requests", async || has_arrived().then_some(())).await }
    }
}
