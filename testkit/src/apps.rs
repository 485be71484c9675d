//! Upstreams built on common frameworks: FastAPI (uvicorn or Hypercorn), Express and `node:http2`.
//!
//! Each counts executions per key and closes connections after five idle seconds, as in a typical
//! deployment. `cargo xtask setup` installs their dependencies.

use std::io;
use std::net::SocketAddr;
use std::process::Command;

use crate::tools::{node, python};
use crate::{Client, Process, TEST_TIMEOUT, TestRequest};

const APPS_DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/apps");

/// Starts the FastAPI application.
#[derive(Debug)]
pub struct PythonUpstream;

/// Starts the Express application.
#[derive(Debug)]
pub struct NodeUpstream;

/// Starts the FastAPI application with both HTTP/2 and HTTP/1.1.
#[derive(Debug)]
pub struct PythonHttp2Upstream;

/// Starts the Node.js application that supports only HTTP/2.
#[derive(Debug)]
pub struct NodeHttp2Upstream;

/// A running application that serves `POST /orders` and `GET /count?key=`. Killed on drop.
#[derive(Debug)]
pub struct AppUpstream {
    _process: Process,
    address: SocketAddr,
}

impl PythonUpstream {
    /// Starts `fastapi_app.py` under uvicorn on a free port and waits until it listens.
    pub async fn start() -> io::Result<AppUpstream> {
        let mut command = Command::new(python()?);
        command.args(["-m", "uvicorn", "fastapi_app:app", "--app-dir", APPS_DIR, "--host", "127.0.0.1", "--port", "0"]);
        command.args(["--timeout-keep-alive", "5"]).env("PYTHONDONTWRITEBYTECODE", "1");
        // Hide uvicorn's name. The gateway would otherwise reuse no connection, and never meet the keep-alive timeout.
        command.arg("--no-server-header");
        let process = Process::start(&mut command)?;
        let line = process.stderr().wait_for("running on http://127.0.0.1:").await?;
        AppUpstream::new(process, &line)
    }
}

impl NodeUpstream {
    /// Starts `node_app.js` on a free port and waits until it listens.
    pub async fn start() -> io::Result<AppUpstream> {
        let mut command = node()?;
        command.arg(format!("{APPS_DIR}/node_app.js"));
        let process = Process::start(&mut command)?;
        let line = process.stdout().wait_for("running on http://127.0.0.1:").await?;
        AppUpstream::new(process, &line)
    }
}

impl PythonHttp2Upstream {
    /// Starts `fastapi_app.py` under Hypercorn on a free port and waits until it listens.
    pub async fn start() -> io::Result<AppUpstream> {
        let mut command = Command::new(python()?);
        command.args(["-m", "hypercorn", "fastapi_app:app", "--bind", "127.0.0.1:0", "--keep-alive", "5"]);
        // A worker process would outlive the killed parent.
        command.args(["--workers", "0"]);
        command.current_dir(APPS_DIR).env("PYTHONDONTWRITEBYTECODE", "1");
        let process = Process::start(&mut command)?;
        let line = process.stderr().wait_for("Running on http://127.0.0.1:").await?;
        AppUpstream::new(process, &line)
    }
}

impl NodeHttp2Upstream {
    /// Starts `node_http2_app.js` on a free port and waits until it listens. [`AppUpstream::count`]
    /// uses HTTP/1.1 and does not work with this application.
    pub async fn start() -> io::Result<AppUpstream> {
        let process = Process::start(node()?.arg(format!("{APPS_DIR}/node_http2_app.js")))?;
        let line = process.stdout().wait_for("running on http://127.0.0.1:").await?;
        AppUpstream::new(process, &line)
    }
}

impl AppUpstream {
    /// Takes the address from the `line` in which the application announced its URL.
    fn new(process: Process, line: &str) -> io::Result<Self> {
        let after_scheme = line.split_once("http://").map_or("", |(_, rest)| rest);
        let address = after_scheme.split_whitespace().next().and_then(|text| text.parse().ok());
        let address = address.ok_or_else(|| io::Error::other(format!("no address in {line:?}")))?;
        Ok(Self { _process: process, address })
    }

    /// Returns the listening address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns `http://ADDRESS`, for use with `--upstream`.
    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Returns the number of `POST /orders` executions for `key`, which must be URL-safe.
    pub async fn count(&self, key: &str) -> io::Result<u64> {
        let response = Client::new(self.address).call(&TestRequest::get(format!("/count?key={key}"))).await?;
        response.json()["count"].as_u64().ok_or_else(|| io::Error::other("the response has no count"))
    }
}

/// Runs a Python script from `apps` and returns its stdout. Fails on a nonzero exit status or after
/// [`TEST_TIMEOUT`]. Dropping the future kills the script.
pub async fn run_python(program: &str, arguments: &[&str]) -> io::Result<String> {
    let mut command = tokio::process::Command::new(python()?);
    command.arg(format!("{APPS_DIR}/{program}")).args(arguments).env("PYTHONDONTWRITEBYTECODE", "1").kill_on_drop(true);
    let output = tokio::time::timeout(TEST_TIMEOUT, command.output()).await.map_err(|_| io::ErrorKind::TimedOut)??;
    if output.status.success() {
        Ok(String::from_utf8_lossy_owned(output.stdout))
    } else {
        Err(io::Error::other(String::from_utf8_lossy_owned(output.stderr)))
    }
}
