//! The gateway process under test and common requests.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Output;

use oncekey_testkit::{
    Client, Process, RawClient, RawResponse, TEST_TIMEOUT, TempDir, TestRequest, TestResponse, free_address, wait_until,
};
use tokio::net::{TcpSocket, TcpStream};

use crate::command::{oncekey, run, run_with_env};

/// A running `oncekey serve` process, killed on drop. Uses SQLite by default.
pub(crate) struct Gateway {
    pub(crate) process: Process,
    pub(crate) address: SocketAddr,
    pub(crate) admin: SocketAddr,
    /// Path of the configuration file.
    pub(crate) file: PathBuf,
    /// Holds the configuration file and, by default, the SQLite database.
    directory: Option<TempDir>,
    store: String,
}

impl Gateway {
    /// Starts a gateway with TOML `settings` and waits until it is ready. If `upstream` is empty,
    /// the settings must provide it.
    pub(crate) async fn start(upstream: &str, settings: &str) -> Self {
        Self::start_broken("", upstream, settings).await
    }

    /// Starts a gateway that breaks the given rules, if any (see `oncekey_engine::fault`).
    pub(crate) async fn start_broken(rules: &str, upstream: &str, settings: &str) -> Self {
        Self::start_with_env(&[("ONCEKEYTEST_BREAK", rules)], upstream, settings).await
    }

    /// Starts a gateway with environment variables.
    pub(crate) async fn start_with_env(environment: &[(&str, &str)], upstream: &str, settings: &str) -> Self {
        let directory = oncekey_testkit::scratch_dir().expect("create directory");
        let store = format!("sqlite:{}", directory.path().join("oncekey.db").display());
        let mut gateway = Self::spawn(&store, directory.path(), upstream, settings, environment).await;
        gateway.directory = Some(directory);
        gateway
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
        let mut gateway = Self::spawn(store, directory.path(), upstream, settings, environment).await;
        gateway.directory = Some(directory);
        gateway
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
        directory: &Path,
        upstream: &str,
        settings: &str,
        environment: &[(&str, &str)],
    ) -> Self {
        let file = directory.join("oncekey.toml");
        std::fs::write(&file, settings).expect("write file");
        let (address, admin) = (free_address().expect("allocate port"), free_address().expect("allocate port"));
        let mut command = oncekey();
        command.arg("serve").arg("--config").arg(&file).args(["--store", store]);
        // The flag would override an upstream set in the file, even after a reload.
        if !upstream.is_empty() {
            command.args(["--upstream", upstream]);
        }
        command.args(["--listen", &address.to_string(), "--admin", &admin.to_string()]);
        command.envs(environment.iter().copied());
        let mut process = Process::start(&mut command).expect("start oncekey");
        process.wait_until_ready(admin, "/readyz").await.expect("oncekey should become ready");
        Self { process, address, admin, file, directory: None, store: store.to_owned() }
    }

    /// Replaces the configuration file and sends SIGHUP.
    pub(crate) fn trigger_reload(&mut self, settings: &str) {
        // Replace the file atomically, as an editor or a mounted volume does.
        let temporary = self.file.with_extension("new");
        std::fs::write(&temporary, settings).expect("write file");
        std::fs::rename(&temporary, &self.file).expect("rename file");
        self.process.hang_up().expect("SIGHUP");
    }

    /// Reloads with `settings` and waits for the result. Returns whether the reload succeeded and
    /// its log lines.
    pub(crate) async fn reload(&mut self, settings: &str) -> (bool, Vec<String>) {
        let before = self.process.stderr().all().len();
        self.trigger_reload(settings);
        let poll = || {
            let lines = self.process.stderr().all().split_off(before);
            let last = lines.iter().position(|line| line.contains("the configuration was "));
            last.map(|last| (!lines[last].contains("was not reloaded"), lines[..=last].to_vec()))
        };
        wait_until("the reload to finish", || std::future::ready(poll())).await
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

    /// Sends one request on a new connection.
    pub(crate) async fn send(&self, call: &TestRequest) -> TestResponse {
        self.client().call(call).await.expect("response")
    }

    /// Sends raw bytes on a new connection and reads one response.
    pub(crate) async fn exchange(&self, request: impl AsRef<[u8]>) -> RawResponse {
        let mut client = self.raw().await;
        client.write(request).await.expect("send");
        client.read_response().await.expect("response")
    }

    /// Sends a GET request to the admin listener.
    pub(crate) async fn admin_get(&self, path: &str) -> TestResponse {
        Client::new(self.admin).call(&TestRequest::get(path)).await.expect("response")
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
        self.process.terminate().expect("SIGTERM");
        let status = self.process.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit");
        assert!(status.success(), "{status}; {:?}", self.process.stderr().all());
    }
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

/// Builds a keyed `POST /orders` request for account `acc-1`.
pub(crate) fn order(key: &str) -> TestRequest {
    TestRequest::post("/orders").scope("acc-1").key(key).json(r#"{"amount":1200}"#)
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
