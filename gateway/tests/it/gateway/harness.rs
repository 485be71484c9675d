//! The gateway process under test and common requests.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};

use oncekey_testkit::{
    Client, CountingUpstream, Process, RawClient, RawResponse, TEST_TIMEOUT, TempDir, TestRequest, TestResponse,
    block_until, free_address, wait_until,
};
use serde_json::Value;
use tokio::net::{TcpSocket, TcpStream};
use tokio::task::JoinSet;

use crate::command::{ADMIN_TOKEN, ANY_STORE, authorized, oncekey, run, run_with_env};

/// The `upstream` argument for a gateway whose settings name the upstream.
pub(crate) const UPSTREAM_FROM_SETTINGS: &str = "";

/// A running `oncekey serve` process, killed on drop. Uses SQLite by default.
pub(crate) struct Gateway {
    pub(crate) process: Process,
    pub(crate) address: SocketAddr,
    pub(crate) admin: SocketAddr,
    /// Path of the configuration file.
    pub(crate) file: PathBuf,
    /// Holds the configuration file and, by default, the SQLite database.
    _directory: TempDir,
    store: String,
}

impl Gateway {
    /// Starts a gateway with TOML `settings` and waits until it is ready.
    pub(crate) async fn start(upstream: &str, settings: &str) -> Self {
        Self::start_with_env(&[], upstream, settings).await
    }

    /// Starts a gateway with environment variables.
    pub(crate) async fn start_with_env(environment: &[(&str, &str)], upstream: &str, settings: &str) -> Self {
        let directory = oncekey_testkit::scratch_dir().expect("create directory");
        let store = format!("sqlite:{}", directory.path().join("oncekey.db").display());
        Self::spawn(&store, directory, upstream, settings, environment).await
    }

    /// Starts a gateway on the store at the given URL.
    pub(crate) async fn on_store(store: &str, upstream: &str, settings: &str) -> Self {
        Self::on_store_with_env(&[], store, upstream, settings).await
    }

    /// Like [`Self::on_store`], with environment variables.
    pub(crate) async fn on_store_with_env(
        environment: &[(&str, &str)],
        store: &str,
        upstream: &str,
        settings: &str,
    ) -> Self {
        let directory = oncekey_testkit::scratch_dir().expect("create directory");
        Self::spawn(store, directory, upstream, settings, environment).await
    }

    /// Starts another gateway on the same store.
    pub(crate) async fn start_peer(&self, upstream: &str, settings: &str) -> Self {
        self.start_peer_with_env(&[], upstream, settings).await
    }

    /// Like [`Self::start_peer`], with environment variables.
    pub(crate) async fn start_peer_with_env(
        &self,
        environment: &[(&str, &str)],
        upstream: &str,
        settings: &str,
    ) -> Self {
        Self::on_store_with_env(environment, &self.store, upstream, settings).await
    }

    async fn spawn(
        store: &str,
        directory: TempDir,
        upstream: &str,
        settings: &str,
        environment: &[(&str, &str)],
    ) -> Self {
        let file = directory.path().join("oncekey.toml");
        std::fs::write(&file, with_scope(settings)).expect("write file");
        let (address, admin) = (free_address().expect("allocate port"), free_address().expect("allocate port"));
        let mut command = oncekey();
        command.arg("serve").arg("--config").arg(&file).args(["--store", store]);
        // The flag would override an upstream set in the file, even after a reload.
        if upstream != UPSTREAM_FROM_SETTINGS {
            command.args(["--upstream", upstream]);
        }
        command.args(["--listen", &address.to_string(), "--admin", &admin.to_string()]);
        command.envs(default_environment(settings)).envs(environment.iter().copied());
        let mut process = Process::start(&mut command).expect("start oncekey");
        process.wait_until_ready(admin, "/readyz").await.expect("oncekey should become ready");
        Self { process, address, admin, file, _directory: directory, store: store.to_owned() }
    }

    /// Reloads with `settings`, asserts success and returns the reload's log.
    pub(crate) async fn reload(&mut self, settings: &str) -> String {
        let (reloaded, log) = self.try_reload(settings).await;
        assert!(reloaded, "{log:?}");
        log.join("\n")
    }

    /// Reloads with `settings` and waits for the result. Returns whether the reload succeeded and
    /// its log lines.
    pub(crate) async fn try_reload(&mut self, settings: &str) -> (bool, Vec<String>) {
        let before = self.process.stderr().all().len();
        // Replace the file atomically, as an editor or a mounted volume does.
        let temporary = self.file.with_extension("new");
        std::fs::write(&temporary, with_scope(settings)).expect("write file");
        std::fs::rename(&temporary, &self.file).expect("rename file");
        self.process.hang_up().expect("SIGHUP");
        let poll = || {
            let lines = self.process.stderr().all().split_off(before);
            let last = lines.iter().position(|line| line.contains("the configuration was "))?;
            let reloaded = !lines[last].contains("was not reloaded");
            Some((reloaded, lines[..=last].to_vec()))
        };
        wait_until("the reload to finish", async || poll()).await
    }

    /// Returns the path of the configuration file.
    pub(crate) fn config_file(&self) -> &str {
        self.file.to_str().expect("UTF-8 path")
    }

    /// Returns the path of the SQLite database.
    pub(crate) fn store_file(&self) -> &Path {
        Path::new(self.store.strip_prefix("sqlite:").expect("SQLite store"))
    }

    pub(crate) fn client(&self) -> Client {
        Client::new(self.address)
    }

    pub(crate) async fn raw(&self) -> RawClient {
        RawClient::connect(self.address).await.expect("connect")
    }

    /// Sends one request on a new connection. The future borrows nothing, so it can be spawned.
    pub(crate) fn send(&self, request: &TestRequest) -> impl Future<Output = TestResponse> + use<> {
        let client = self.client();
        let request = request.clone();
        async move { client.call(&request).await.expect("response") }
    }

    /// Like [`Self::send`], but starts without being awaited. Dropping the future disconnects.
    ///
    /// The timeout starts when the future is awaited, so the test's work in between may take any time.
    pub(crate) fn send_in_background(&self, request: &TestRequest) -> impl Future<Output = TestResponse> + use<> {
        let (client, request) = (self.client(), request.clone());
        let task = JoinSet::from_iter([async move { client.call_without_timeout(&request).await.expect("response") }]);
        async move { tokio::time::timeout(TEST_TIMEOUT, task.join_all()).await.expect("response").remove(0) }
    }

    /// Sends raw bytes on a new connection and reads one response.
    pub(crate) async fn exchange(&self, request: impl AsRef<[u8]>) -> RawResponse {
        let mut client = self.raw().await;
        client.write(request).await.expect("send");
        client.read_response().await.expect("response")
    }

    /// Sends a request to the admin listener.
    pub(crate) async fn admin_send(&self, request: &TestRequest) -> TestResponse {
        Client::new(self.admin).call(&authorized(request)).await.expect("response")
    }

    pub(crate) async fn admin_get(&self, path: &str) -> TestResponse {
        self.admin_send(&TestRequest::get(path)).await
    }

    pub(crate) async fn stats(&self) -> Value {
        self.admin_get("/api/v1/stats").await.json()
    }

    pub(crate) async fn metrics(&self) -> String {
        String::from_utf8(self.admin_get("/metrics").await.body.into()).expect("UTF-8")
    }

    /// Waits until `/metrics` contains exactly this line.
    pub(crate) async fn wait_for_metric(&self, expected: &str) {
        wait_until(expected, async || self.metrics().await.lines().any(|line| line == expected).then_some(())).await;
    }

    /// Waits until the effective guarantee level is `level`.
    pub(crate) async fn wait_for_guarantee(&self, level: &str) {
        wait_until(level, async || (self.stats().await["guarantee"] == level).then_some(())).await;
        self.wait_for_metric(&format!("oncekey_guarantee_level{{level=\"{level}\"}} 1")).await;
    }

    /// Waits for a log line that contains `text` and returns it.
    pub(crate) async fn wait_for_log(&self, text: &str) -> String {
        self.process.stderr().wait_for(text).await.expect(text)
    }

    /// Runs an `oncekey` subcommand on this gateway's store.
    pub(crate) fn run_cli(&self, arguments: &[&str]) -> Output {
        run(&[arguments, &["--store", &self.store]].concat())
    }

    /// Like [`Self::run_cli`], with the gateway's configuration file and the given environment.
    pub(crate) fn run_cli_with_env(&self, environment: &[(&str, &str)], arguments: &[&str]) -> Output {
        run_with_env(&[arguments, &["--config", self.config_file(), "--store", &self.store]].concat(), environment)
    }

    /// Sends SIGTERM and asserts a successful exit.
    pub(crate) async fn stop(mut self) {
        self.terminate().await;
    }

    /// Like [`Self::stop`], but keeps the store and the log.
    pub(crate) async fn terminate(&mut self) {
        self.process.terminate().expect("SIGTERM");
        let status = self.process.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit");
        assert!(status.success(), "{status}; {:?}", self.process.stderr().all());
    }
}

/// Returns the variables that most gateways need, except for those that would override `settings`.
pub(crate) fn default_environment(settings: &str) -> Vec<(&'static str, &'static str)> {
    let variables = [("token =", ADMIN_TOKEN), ("min_guarantee", ANY_STORE)];
    variables.into_iter().filter(|(name, _)| !settings.contains(name)).map(|(_, variable)| variable).collect()
}

/// Adds the scope that `TestRequest::scope` sends to `[defaults]`, unless that section or a profile has a scope.
/// A variable or a flag would override the scope of a later reload.
pub(crate) fn with_scope(settings: &str) -> String {
    let Ok(file) = settings.parse::<toml::Table>() else { return settings.to_owned() };
    let default = |name: &str| file.get("defaults")?.get(name);
    let profile = default("profile").or(file.get("profile")).and_then(toml::Value::as_str);
    let line = format!("scope = ['{}']\n", crate::command::SCOPE.1);
    if default("scope").is_some() || matches!(profile, Some("stripe" | "yookassa" | "webhook")) {
        settings.to_owned()
    } else if settings.contains("[defaults]\n") {
        settings.replace("[defaults]\n", &format!("[defaults]\n{line}"))
    } else {
        format!("defaults.{line}{settings}")
    }
}

/// Starts an upstream and a gateway in front of it, on SQLite.
pub(crate) async fn setup(settings: &str) -> (CountingUpstream, Gateway) {
    let upstream = CountingUpstream::start().await;
    let gateway = Gateway::start(&upstream.url(), settings).await;
    (upstream, gateway)
}

/// Runs `serve` in `directory` and expects it to exit.
pub(crate) fn serve_in(directory: &Path, settings: &str, arguments: &[&str], environment: &[(&str, &str)]) -> Output {
    let file = directory.join("oncekey.toml");
    std::fs::write(&file, with_scope(settings)).expect("write file");
    let mut command = oncekey();
    command.current_dir(directory).envs(default_environment(settings)).envs(environment.iter().copied());
    command.arg("serve").arg("--config").arg(&file).args(arguments);
    for flag in ["--listen", "--admin"].into_iter().filter(|flag| !arguments.contains(flag)) {
        command.args([flag, &free_address().expect("allocate port").to_string()]);
    }
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("run oncekey");
    if block_until("the process to exit", || child.try_wait().expect("poll child process").is_some()).is_err() {
        let _ = child.kill();
        panic!("startup should have failed: {settings}");
    }
    child.wait_with_output().expect("run oncekey")
}

/// Runs `serve` on `store` and expects it to exit.
pub(crate) fn serve_to_exit(store: &str, settings: &str) -> Output {
    let directory = oncekey_testkit::scratch_dir().expect("create directory");
    serve_in(directory.path(), settings, &["--store", store], &[])
}

#[track_caller]
pub(crate) fn assert_problem(response: &TestResponse, status: u16, code: &str) {
    assert_eq!((response.status.as_u16(), response.problem()), (status, Some(code)), "{response:?}");
}

/// Asserts that large unprotected uploads and downloads barely increase peak memory.
///
/// A smaller transfer warms up the allocator first. Its multi-megabyte blocks would otherwise
/// dominate the measurement.
pub(crate) async fn assert_bodies_are_streamed(gateway: &Gateway) {
    const MEBIBYTE: usize = 1024 * 1024;
    transfer(gateway, 16 * MEBIBYTE).await;
    let before = gateway.process.memory().expect("read memory usage").peak;
    transfer(gateway, 96 * MEBIBYTE).await;
    // The kernel's peak is approximate and can decrease slightly.
    let growth = gateway.process.memory().expect("read memory usage").peak.saturating_sub(before);
    assert!(growth < 8 * MEBIBYTE as u64, "peak memory grew by {growth} bytes between 16 MiB and 96 MiB bodies");
}

/// Uploads and downloads a body of the given size.
async fn transfer(gateway: &Gateway, bytes: usize) {
    let mut client = gateway.raw().await;
    client.write(format!("PUT /files/1 HTTP/1.1\r\nHost: a\r\nContent-Length: {bytes}\r\n\r\n")).await.expect("send");
    let chunk = vec![7; 1024 * 1024];
    for _ in 0..bytes / chunk.len() {
        client.write(&chunk).await.expect("send");
    }
    assert_eq!(client.read_response().await.expect("response").status, 200);

    client
        .write(format!("GET /files/1 HTTP/1.1\r\nHost: a\r\nX-Test-Body-Bytes: {bytes}\r\n\r\n"))
        .await
        .expect("send");
    let head = client.read_until("\r\n\r\n").await.expect("response head");
    assert!(String::from_utf8_lossy(&head).to_lowercase().contains(&format!("content-length: {bytes}\r\n")));
    client.write("GET /last HTTP/1.1\r\nHost: a\r\n\r\n").await.expect("send");
    client.read_until("HTTP/1.1 200 OK\r\n").await.expect("next response after the full body");
}

/// Builds a keyed `POST /orders` request for account `acc-1`, without a body.
pub(crate) fn keyed(key: &str) -> TestRequest {
    TestRequest::post("/orders").scope("acc-1").key(key)
}

/// Like [`keyed`], with a JSON body.
pub(crate) fn order(key: &str) -> TestRequest {
    keyed(key).json(r#"{"amount":1200}"#)
}

/// Returns a poll for the result of the operation that `response` belongs to.
pub(crate) fn response_poll(response: &TestResponse) -> TestRequest {
    let id = response.header("oncekey-operation-id").expect("operation ID");
    TestRequest::get(format!("/oncekey/operations/{id}"))
}

/// Like [`order`], as raw bytes with extra header lines.
pub(crate) fn raw_order(key: &str, lines: &[&str]) -> Vec<u8> {
    let mut request = format!(
        "POST /orders HTTP/1.1\r\nHost: api.example\r\nX-Account-Id: acc-1\r\nIdempotency-Key: {key}\r\n\
         Content-Type: application/json\r\nContent-Length: 15\r\n"
    );
    for line in lines {
        request.push_str(line);
        request.push_str("\r\n");
    }
    request.push_str("\r\n{\"amount\":1200}");
    request.into_bytes()
}

/// Opens a connection on which the server's writes block after kilobytes instead of megabytes.
pub(crate) async fn connect_with_small_buffers(address: SocketAddr) -> TcpStream {
    let socket = TcpSocket::new_v4().expect("create socket");
    socket.set_recv_buffer_size(8192).expect("set buffer size");
    // Linux sizes the server's send buffer from the segment size, which is 64 KiB on loopback.
    socket2::SockRef::from(&socket).set_tcp_mss(1024).expect("set segment size");
    socket.connect(address).await.expect("connect")
}
