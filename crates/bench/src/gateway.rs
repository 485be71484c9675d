//! Compares each path through the gateway with a plain proxy and the upstream itself.
//!
//! Every round measures all targets at every client count, so changes in machine speed affect them
//! equally. Ratios are computed within a round, and the report shows medians.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use oncekey_testkit::{Process, TempDir, free_address};

use super::load::{Clients, Keys};
use super::plain::READY;
use super::report::{Outcome, Report, Sample};
use crate::{Result, workspace};

#[derive(Debug)]
pub(super) struct Config {
    pub(super) rounds: usize,
    pub(super) clients: &'static [usize],
    /// How long each target is measured at a time.
    pub(super) duration: Duration,
    /// How long it is warmed up before that.
    pub(super) warm_up: Duration,
    /// How many recorded keys are replayed once each.
    pub(super) cold_keys: u64,
}

/// The configuration for real measurements.
pub(super) const FULL: Config = Config {
    rounds: 5,
    clients: &[1, 32, 128],
    duration: Duration::from_secs(2),
    warm_up: Duration::from_millis(300),
    cold_keys: 60_000,
};

/// The configuration for a smoke test.
pub(super) const QUICK: Config = Config {
    rounds: 1,
    clients: &[1, 8],
    duration: Duration::from_millis(200),
    warm_up: Duration::from_millis(50),
    cold_keys: 300,
};

/// How many keys are replayed from memory.
const HOT_KEYS: u64 = 64;
/// Slightly longer than the gateway's `cache_for`, so that older records come from the store.
const CACHE_EXPIRY: Duration = Duration::from_millis(1200);

/// The time limit for creating the records to replay.
const PRELOAD_TIMEOUT: Duration = Duration::from_mins(5);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Target {
    Direct,
    Plain,
    Unprotected,
    First,
    ReplayHot,
    ReplayCold,
}

impl Target {
    pub(super) const ALL: [Self; 6] =
        [Self::Direct, Self::Plain, Self::Unprotected, Self::First, Self::ReplayHot, Self::ReplayCold];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Direct => "direct upstream",
            Self::Plain => "plain proxy",
            Self::Unprotected => "gateway, no key",
            Self::First => "gateway, first execution",
            Self::ReplayHot => "gateway, replay of hot keys",
            Self::ReplayCold => "gateway, replay from the store",
        }
    }
}

struct Harness {
    upstream: (Process, SocketAddr),
    plain: (Process, SocketAddr),
    gateway: (Process, SocketAddr),
    _store: TempDir,
}

/// Runs the benchmark against a build of the gateway, and writes its report.
pub(super) async fn run(gateway: &Path, config: &Config) -> Result<Outcome> {
    let harness = Harness::start(gateway).await?;
    harness.preload(Keys::hot_once(HOT_KEYS)).await?;
    harness.preload(Keys::cold_once(config.cold_keys)).await?;
    // Cache expiry has no event to wait for.
    tokio::time::sleep(CACHE_EXPIRY).await;

    let mut report = Report::new(config);
    for round in 0..config.rounds {
        eprintln!("round {} of {}", round + 1, config.rounds);
        for clients in config.clients {
            for index in 0..Target::ALL.len() {
                // Rotate the starting target to reduce ordering effects.
                let target = Target::ALL[(index + round) % Target::ALL.len()];
                report.add(target, *clients, harness.measure(target, *clients, config, round).await?);
            }
        }
    }
    Ok(report.outcome())
}

impl Harness {
    async fn start(program: &Path) -> Result<Self> {
        let exe = std::env::current_exe()?;
        let upstream = start_plain(Command::new(&exe).arg("plain-upstream")).await?;
        let plain = start_plain(Command::new(&exe).args(["plain-proxy", &upstream.1.to_string()])).await?;
        // Use the workspace's disk, because the temporary directory is often in memory.
        let dir = workspace::target("bench");
        std::fs::create_dir_all(&dir)?;
        let store = TempDir::new_in(dir)?;
        let gateway =
            start_gateway(program, upstream.1, &format!("sqlite:{}", store.path().join("bench.db").display())).await?;
        Ok(Self { upstream, plain, gateway, _store: store })
    }

    /// Executes each key once. The later replays verify that all were recorded.
    async fn preload(&self, keys: Keys) -> Result {
        let mut clients = Clients::connect(self.gateway.1, 32, false).await?;
        clients.drive(&Arc::new(keys), PRELOAD_TIMEOUT).await.map(|_| ())
    }

    async fn measure(&self, target: Target, clients: usize, config: &Config, round: usize) -> Result<Sample> {
        let (process, address) = match target {
            Target::Direct => &self.upstream,
            Target::Plain => &self.plain,
            _ => &self.gateway,
        };
        let keys = Arc::new(match target {
            Target::Direct | Target::Plain | Target::Unprotected => Keys::none(),
            Target::First => Keys::fresh(format!("{round}-{clients}")),
            Target::ReplayHot => Keys::hot(HOT_KEYS),
            // Each key is used once per measurement. Five other targets run in between, which takes
            // longer than `cache_for`.
            Target::ReplayCold => Keys::cold_once(config.cold_keys),
        });
        let replayed = matches!(target, Target::ReplayHot | Target::ReplayCold);
        let mut clients = Clients::connect(*address, clients, replayed).await?;
        // Cold keys are used only once, so warm up with hot keys.
        let warm_up = if target == Target::ReplayCold { Arc::new(Keys::hot(HOT_KEYS)) } else { Arc::clone(&keys) };
        clients.drive(&warm_up, config.warm_up).await?;
        let before = process.cpu_time()?;
        let measured = clients.drive(&keys, config.duration).await?;
        let cpu = process.cpu_time()?.saturating_sub(before);
        Sample::new(&measured, cpu).ok_or_else(|| format!("{}: no request was measured", target.name()).into())
    }
}

pub(super) async fn start_plain(command: &mut Command) -> Result<(Process, SocketAddr)> {
    let process = Process::start(command)?;
    let line = process.stdout().wait_for(READY).await?;
    let address = line.trim_start_matches(READY).parse()?;
    Ok((process, address))
}

/// Starts the gateway with default settings.
pub(super) async fn start_gateway(program: &Path, upstream: SocketAddr, store: &str) -> Result<(Process, SocketAddr)> {
    start_gateway_with_env(program, upstream, store, &[]).await
}

pub(super) async fn start_gateway_with_env(
    program: &Path,
    upstream: SocketAddr,
    store: &str,
    environment: &[(&str, &str)],
) -> Result<(Process, SocketAddr)> {
    let (listen, admin) = (free_address()?, free_address()?);
    let mut command = Command::new(program);
    command.arg("serve").args(["--upstream", &format!("http://{upstream}")]).args(["--listen", &listen.to_string()]);
    command.args(["--store", store]).args(["--admin", &admin.to_string()]);
    // The user's settings must not affect the measurement.
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("ONCEKEY_")) {
        command.env_remove(name);
    }
    // A stalled store should show up as latency instead of an in-progress response.
    command.env("ONCEKEY_WAIT", "20s").envs(environment.iter().copied());
    let mut process = Process::start(&mut command)?;
    process.wait_until_ready(admin, "/readyz").await?;
    Ok((process, listen))
}
