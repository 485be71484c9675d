//! Starts the processes that a benchmark sends requests to.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use oncekey_testkit::{Client, Process, free_address};

use crate::Result;
use crate::upstream::READY;

/// A running HTTP server. Killed on drop.
pub(crate) struct Server {
    pub(crate) process: Process,
    pub(crate) address: SocketAddr,
}

impl Server {
    /// Starts a program that prints [`READY`] and its address.
    pub(crate) async fn start(command: &mut Command) -> Result<Self> {
        let process = Process::start(command)?;
        let ready = process.stdout().wait_for(READY).await;
        let line = ready.map_err(|error| format!("{error}; stderr:\n{}", process.stderr().all().join("\n")))?;
        let address = line.trim_start_matches(READY).parse()?;
        Ok(Self { process, address })
    }

    pub(crate) async fn upstream() -> Result<Self> {
        Self::start(Command::new(std::env::current_exe()?).arg("serve-upstream")).await
    }

    /// Starts the baseline, the minimal gateway in `baseline.rs`.
    pub(crate) async fn baseline(upstream: SocketAddr, store: &str) -> Result<Self> {
        let mut command = Command::new(std::env::current_exe()?);
        Self::start(command.args(["serve-baseline", &upstream.to_string(), store])).await
    }

    /// Starts the gateway with default settings.
    pub(crate) async fn gateway(program: &Path, upstream: SocketAddr, store: &str) -> Result<Self> {
        let (address, admin) = (free_address()?, free_address()?);
        let mut command = Command::new(program);
        command.args(["serve", "--upstream", &format!("http://{upstream}"), "--store", store]);
        command.args(["--scope", "header:X-Account-Id"]);
        command.args(["--listen", &address.to_string(), "--admin", &admin.to_string()]);
        // The user's settings must not affect the measurement.
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("ONCEKEY_")) {
            command.env_remove(name);
        }
        // Raise the time that a request may wait for an outcome, so that a stalled store shows up as
        // latency. An `in-progress` response would count as unexpected and fail the benchmark.
        command.env("ONCEKEY_DUPLICATE_WAIT", "20s");
        // Accept SQLite on any file system. If the target directory is on tmpfs, `cargo xtask dist` would fail.
        command.env("ONCEKEY_MIN_GUARANTEE", "best_effort");
        let started = Process::start(&mut command);
        let mut process = started.map_err(|error| format!("cannot start {}: {error}", program.display()))?;
        process.wait_until_ready(admin, "/readyz").await?;
        Ok(Self { process, address })
    }

    /// Sends an application the same order twice, and checks whether the second response is that of the first.
    pub(crate) async fn check_retry(&self, is_replayed: bool) -> Result {
        let client = Client::new(self.address);
        let send = || client.post("/orders", "acc-1", "check", r#"{"items":[],"amount":1,"currency":"EUR"}"#);
        let (first, retry) = (send().await?, send().await?);
        if retry.status != 201 || (first.body == retry.body) != is_replayed {
            return Err(format!("it answered {first:?}, then {retry:?}").into());
        }
        Ok(())
    }
}
