//! Stores, upstreams and gateway processes for fault tests.
//!
//! Stores are SQLite unless a constructor says otherwise. A `script` is a list of `x-test-*` request
//! headers that tell `CountingUpstream` how to respond. `oncekey_store::fault` lists the fault points.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use oncekey_testkit::{
    Client, CountingUpstream, Options, Process, TEST_TIMEOUT, TempDir, TestRequest, TestResponse, free_address,
    scratch_dir, wait_until,
};
use rustix::process::Signal;
use serde_json::Value;

use super::history::{History, SCOPE, Stats};
use crate::command::{ADMIN_TOKEN, ANY_STORE, authorized};
use crate::command::{run, stdout_json};
use crate::server::{RedisVariant, postgres_url, redis};

/// One store, one upstream and the responses that clients received.
pub(super) struct Fixture {
    directory: TempDir,
    /// `None` selects a SQLite file in `directory`.
    store_url: Option<String>,
    /// Value of the `redis_lock` setting.
    pub(super) lock_url: Option<String>,
    pub(super) upstream: CountingUpstream,
    pub(super) history: History,
    /// Value of the `upstream_http` setting.
    http_version: &'static str,
}

impl Fixture {
    pub(super) async fn new() -> Self {
        Self::with_upstream(CountingUpstream::start().await, "1.1")
    }

    pub(super) async fn http2() -> Self {
        Self::with_upstream(CountingUpstream::start_http2().await, "2")
    }

    fn with_upstream(upstream: CountingUpstream, http_version: &'static str) -> Self {
        Self {
            directory: scratch_dir().expect("create directory"),
            store_url: None,
            lock_url: None,
            history: History::default(),
            upstream,
            http_version,
        }
    }

    pub(super) async fn on_postgres() -> Self {
        Self::on_store(postgres_url().await).await
    }

    pub(super) async fn on_redis(variant: RedisVariant) -> Self {
        Self::on_store(redis(variant).await).await
    }

    /// Creates a fixture on PostgreSQL with locks in Redis.
    pub(super) async fn on_locked_postgres(variant: RedisVariant) -> Self {
        Self::on_postgres().await.with_redis_lock(redis(variant).await)
    }

    pub(super) async fn on_store(url: String) -> Self {
        Self { store_url: Some(url), ..Self::new().await }
    }

    pub(super) fn with_redis_lock(self, url: String) -> Self {
        Self { lock_url: Some(url), ..self }
    }

    /// Allows up to `executions` executions per key.
    pub(super) fn with_max_executions(self, executions: u32) -> Self {
        Self { history: History::with_max_executions(executions), ..self }
    }

    /// Creates a fixture whose upstream has one effect per key, however often it is called.
    pub(super) async fn idempotent() -> Self {
        let options = Options { idempotent: true, ..Options::default() };
        let upstream = CountingUpstream::start_with(options).await.expect("bind loopback port");
        Self::with_upstream(upstream, "1.1")
    }

    /// Configures a gateway with a one-second lease, a `duplicate_wait` long enough to see claims expire, and
    /// no background sweeps during the test.
    pub(super) fn gateway(&self) -> GatewayBuilder {
        let builder = GatewayBuilder { environment: BTreeMap::new(), shell: None };
        let builder = match &self.lock_url {
            Some(lock_url) => builder.set("redis_lock", lock_url),
            None => builder,
        };
        builder
            .set("scope", "header:X-Account-Id")
            .set("admin_token", ADMIN_TOKEN.1)
            .set("min_guarantee", ANY_STORE.1)
            .set("store", &self.store())
            .set("upstream", &self.upstream.url())
            .set("upstream_http", self.http_version)
            .set("node_lease", "1s")
            .set("duplicate_wait", "20s")
            .set("sweep_interval", "1d")
    }

    fn database_file(&self) -> PathBuf {
        self.directory.path().join("records.db")
    }

    /// Pauses a gateway at a moment when it does not hold SQLite's write lock, which would block its peers.
    pub(super) fn pause(&self, gateway: &mut Gateway) {
        let _lock = self.lock_database(TEST_TIMEOUT).expect("lock database");
        gateway.process.pause().expect("SIGSTOP");
    }

    /// Waits until a `stop` fault has paused the gateway, and ensures that it holds no write lock.
    pub(super) async fn wait_for_pause(&self, gateway: &mut Gateway) {
        gateway.wait_for_pause().await;
        if self.store_url.is_none() && self.lock_database(Duration::from_millis(50)).is_err() {
            // The process stopped in the middle of a heartbeat, whose write lock would block every
            // peer. Resume it so that the heartbeat commits, then pause it again. The request cannot
            // advance meanwhile, because it stays at its fault point for one second.
            gateway.process.resume().expect("SIGCONT");
            self.pause(gateway);
        }
    }

    /// Takes SQLite's write lock until the connection is dropped.
    fn lock_database(&self, timeout: Duration) -> rusqlite::Result<rusqlite::Connection> {
        let connection = rusqlite::Connection::open(self.database_file())?;
        connection.busy_timeout(timeout)?;
        connection.execute_batch("BEGIN IMMEDIATE")?;
        Ok(connection)
    }

    pub(super) fn store(&self) -> String {
        self.store_url.clone().unwrap_or_else(|| format!("sqlite:{}", self.database_file().display()))
    }

    /// Sends a request on a new connection and adds the result to the history.
    pub(super) async fn send(&self, address: SocketAddr, key: &str, script: &[(&str, &str)]) -> Option<TestResponse> {
        self.history.send_on(&Client::new(address), key, script).await
    }

    /// Checks the history against the upstream and `records`.
    pub(super) fn check(&self, records: &Records) -> Result<Stats, String> {
        self.history.check(&self.upstream, records)
    }

    /// Reads the records directly from the store.
    pub(super) fn records(&self) -> Records {
        Records::parse(&stdout_json(&run(&["records", "list", "--json", "--store", &self.store()])))
    }
}

/// Configures and starts gateway processes.
#[derive(Clone)]
pub(super) struct GatewayBuilder {
    environment: BTreeMap<String, String>,
    /// Shell commands to run before `exec`.
    shell: Option<&'static str>,
}

impl GatewayBuilder {
    /// Sets a setting through its environment variable.
    pub(super) fn set(mut self, name: &str, value: &str) -> Self {
        self.environment.insert(format!("ONCEKEY_{}", name.to_uppercase()), value.to_owned());
        self
    }

    /// Injects a fault, written as `POINT[@N]=ACTION`. For example, `after_claim@2=kill` kills the
    /// process the second time that it reaches `after_claim`.
    pub(super) fn fault(mut self, fault: &str) -> Self {
        self.environment.insert("ONCEKEYTEST_FAULT".to_owned(), fault.to_owned());
        self
    }

    /// Runs shell commands in the gateway's process before `exec`.
    pub(super) fn shell_setup(mut self, commands: &'static str) -> Self {
        self.shell = Some(commands);
        self
    }

    /// Starts a gateway and waits until it is ready.
    pub(super) async fn start(&self) -> Gateway {
        let (address, admin) = (allocate_address(), allocate_address());
        let mut process = Process::start(&mut self.command(address, admin)).expect("start oncekey");
        process.wait_until_ready(admin, "/readyz").await.expect("start gateway");
        Gateway { process, address, admin }
    }

    fn command(&self, address: SocketAddr, admin: SocketAddr) -> Command {
        let program = env!("CARGO_BIN_EXE_oncekey");
        let mut command = match self.shell {
            None => Command::new(program),
            Some(commands) => {
                let mut shell = Command::new("/bin/sh");
                shell.args(["-c", &format!("{commands}; exec \"$0\" \"$@\""), program]);
                shell
            }
        };
        command.args(["serve", "--listen", &address.to_string(), "--admin", &admin.to_string()]);
        command.env_clear().envs(&self.environment);
        command
    }
}

fn allocate_address() -> SocketAddr {
    free_address().expect("allocate port")
}

/// A running gateway.
pub(super) struct Gateway {
    pub(super) process: Process,
    pub(super) address: SocketAddr,
    admin: SocketAddr,
}

impl Gateway {
    /// Waits until a fault has killed the process.
    pub(super) async fn wait_for_kill(&mut self) {
        let status = self.process.wait_for_exit(TEST_TIMEOUT).await.expect("fault should kill the gateway");
        assert_eq!(status.signal(), Some(Signal::KILL.as_raw()), "{:?}", self.process.stderr().all());
    }

    /// Waits until a fault has paused the process, which is visible only in `/proc`.
    async fn wait_for_pause(&self) {
        let stat = format!("/proc/{}/stat", self.process.id());
        wait_until("the fault to pause the gateway", async || {
            let text = std::fs::read_to_string(&stat).expect("read process state");
            // The state follows the parenthesized process name. `T` means stopped by a signal.
            text.rsplit(')').next()?.trim_start().starts_with('T').then_some(())
        })
        .await;
    }

    /// Waits until the admin endpoint `path` returns `status`.
    pub(super) async fn wait_for_status(&self, path: &str, status: u16) {
        let description = format!("{path} to return {status}");
        wait_until(&description, async || (self.admin(&TestRequest::get(path)).await.status == status).then_some(()))
            .await;
    }

    pub(super) async fn admin(&self, request: &TestRequest) -> TestResponse {
        Client::new(self.admin).call(&authorized(request)).await.expect("admin response")
    }

    /// Reads the records through the admin API.
    pub(super) async fn records(&self) -> Records {
        let response = self.admin(&TestRequest::get("/api/v1/records?limit=1000")).await;
        assert_eq!(response.status, 200);
        Records::parse(&response.json())
    }

    /// Runs a sweep, which marks expired claims unknown.
    pub(super) async fn sweep(&self) {
        let response = self.admin(&TestRequest::post("/api/v1/sweep").json("")).await;
        assert_eq!(response.status, 200, "{:?}", response.body);
    }

    /// Resolves the key's record as failed through the admin API.
    pub(super) async fn resolve_failed(&self, key: &str) {
        let id = self.records().await.by_key[key].id.clone();
        let request = TestRequest::post(format!("/api/v1/records/{id}/resolve")).json(r#"{"as":"failed"}"#);
        assert_eq!(self.admin(&request).await.status, 200);
    }
}

/// A record listing.
#[derive(Debug)]
pub(super) struct Records {
    pub(super) by_key: BTreeMap<String, RecordRow>,
}

#[derive(Debug, Default)]
pub(super) struct RecordRow {
    pub(super) id: String,
    pub(super) attempts: u64,
    pub(super) state: String,
    pub(super) response_status: Option<u64>,
}

impl Records {
    fn parse(listing: &Value) -> Self {
        assert_eq!(listing["next"], Value::Null, "listing should fit on one page");
        let rows = listing["records"].as_array().expect("records array").iter().map(|row| {
            assert_eq!(row["scope"], SCOPE);
            let text = |name: &str| row[name].as_str().unwrap_or_default().to_owned();
            let parsed = RecordRow {
                id: text("id"),
                attempts: row["attempts"].as_u64().unwrap_or_default(),
                state: text("state"),
                response_status: row["response_status"].as_u64(),
            };
            (text("key"), parsed)
        });
        Self { by_key: rows.collect() }
    }

    /// Returns the state of the key's record, or `absent`.
    pub(super) fn state(&self, key: &str) -> &str {
        self.by_key.get(key).map_or("absent", |row| &row.state)
    }
}
