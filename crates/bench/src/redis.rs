//! Compares the gateway on Redis with a plain proxy, with and without replica acknowledgement.
//!
//! Targets are interleaved as in the gateway benchmark. Redis uses the common `appendfsync everysec` setting.

use std::fmt::Write as _;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use oncekey_testkit::{Process, RedisRelease, RedisServer};
use serde_json::json;
use tokio::task::spawn_blocking;

use super::gateway::{start_gateway, start_gateway_with_env, start_plain};
use super::load::{Clients, Keys};
use super::postgres::{CACHE_EXPIRY, Config, HOT_KEYS, PRELOAD_TIMEOUT};
use super::report::{Outcome, Sample, command_line, cpus, median};
use crate::Result;

const SETTINGS: &str = "appendonly yes\nappendfsync everysec\n";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Target {
    Plain,
    First,
    FirstAcknowledged,
    ReplayHot,
    ReplayCold,
}

impl Target {
    const ALL: [Self; 5] = [Self::Plain, Self::First, Self::FirstAcknowledged, Self::ReplayHot, Self::ReplayCold];

    fn name(self) -> &'static str {
        match self {
            Self::Plain => "plain proxy",
            Self::First => "gateway, first execution",
            Self::FirstAcknowledged => "gateway, first execution, wait_replicas = 1",
            Self::ReplayHot => "gateway, replay of hot keys",
            Self::ReplayCold => "gateway, replay from the store",
        }
    }
}

/// All measurements of a target at a number of clients, one per round.
struct Row {
    clients: usize,
    target: Target,
    samples: Vec<Sample>,
}

struct Harness {
    plain: (Process, SocketAddr),
    gateway: (Process, SocketAddr),
    acknowledged: (Process, SocketAddr),
    _upstream: Process,
    _servers: [RedisServer; 3],
}

/// Runs the benchmark against a build of the gateway.
pub(super) async fn run(gateway: &Path, config: &Config) -> Result<Outcome> {
    let harness = Harness::start(gateway).await?;
    for keys in [Keys::hot_once(HOT_KEYS), Keys::cold_once(config.cold_keys)] {
        Clients::connect(harness.gateway.1, 32, false).await?.drive(&Arc::new(keys), PRELOAD_TIMEOUT).await?;
    }
    tokio::time::sleep(CACHE_EXPIRY).await;
    let mut rows: Vec<Row> = Vec::new();
    for clients in config.clients {
        rows.extend(Target::ALL.map(|target| Row { clients: *clients, target, samples: Vec::new() }));
    }
    for round in 0..config.rounds {
        eprintln!("round {} of {}", round + 1, config.rounds);
        for clients in config.clients {
            for index in 0..Target::ALL.len() {
                let target = Target::ALL[(index + round) % Target::ALL.len()];
                let sample = harness.measure(target, *clients, config, round).await?;
                let row = rows.iter_mut().find(|row| row.clients == *clients && row.target == target);
                row.ok_or("missing row for target")?.samples.push(sample);
            }
        }
    }
    Ok(report(&rows, config))
}

impl Harness {
    async fn start(program: &Path) -> Result<Self> {
        let servers = spawn_blocking(|| {
            let standalone = RedisServer::start_with(RedisRelease::Redis7, SETTINGS, &[])?;
            let master = RedisServer::start_with(RedisRelease::Redis7, SETTINGS, &[])?;
            let replica_settings = format!("{SETTINGS}replicaof 127.0.0.1 {}\n", master.address().port());
            let replica = RedisServer::start_with(RedisRelease::Redis7, &replica_settings, &[])?;
            master.wait_for("replication", "state=online")?;
            Ok::<_, std::io::Error>([standalone, master, replica])
        });
        let servers = servers.await??;
        let exe = std::env::current_exe()?;
        let (upstream, address) = start_plain(Command::new(&exe).arg("plain-upstream")).await?;
        let plain = start_plain(Command::new(&exe).args(["plain-proxy", &address.to_string()])).await?;
        let gateway = start_gateway(program, address, &servers[0].url()).await?;
        let acknowledged =
            start_gateway_with_env(program, address, &servers[1].url(), &[("ONCEKEY_WAIT_REPLICAS", "1")]).await?;
        Ok(Self { plain, gateway, acknowledged, _upstream: upstream, _servers: servers })
    }

    async fn measure(&self, target: Target, clients: usize, config: &Config, round: usize) -> Result<Sample> {
        let (process, address) = match target {
            Target::Plain => &self.plain,
            Target::FirstAcknowledged => &self.acknowledged,
            Target::First | Target::ReplayHot | Target::ReplayCold => &self.gateway,
        };
        let keys = Arc::new(match target {
            Target::Plain => Keys::none(),
            Target::First | Target::FirstAcknowledged => Keys::fresh(format!("{round}-{clients}")),
            Target::ReplayHot => Keys::hot(HOT_KEYS),
            Target::ReplayCold => Keys::cold_once(config.cold_keys),
        });
        let replayed = matches!(target, Target::ReplayHot | Target::ReplayCold);
        let warm_up = if target == Target::ReplayCold { Arc::new(Keys::hot(HOT_KEYS)) } else { Arc::clone(&keys) };
        let mut clients = Clients::connect(*address, clients, replayed).await?;
        clients.drive(&warm_up, config.warm_up).await?;
        let before = process.cpu_time()?;
        let measured = clients.drive(&keys, config.duration).await?;
        let cpu = process.cpu_time()?.saturating_sub(before);
        Sample::new(&measured, cpu).ok_or_else(|| format!("{}: nothing was measured", target.name()).into())
    }
}

/// Returns the median of the per-round ratios between a target and the plain proxy.
fn median_ratio(rows: &[Row], clients: usize, subject: Target, field: fn(&Sample) -> f64) -> f64 {
    let samples =
        |target| rows.iter().find(|row| row.clients == clients && row.target == target).map(|row| &row.samples[..]);
    let (subject, baseline) = (samples(subject).unwrap_or_default(), samples(Target::Plain).unwrap_or_default());
    median(subject.iter().zip(baseline).map(|(subject, baseline)| field(subject) / field(baseline)))
}

fn report(rows: &[Row], config: &Config) -> Outcome {
    let mut text = format!(
        "`{}`: Redis 7.0 with `appendfsync everysec` on the same machine, {} CPUs shared by load, proxies, upstream and servers. \
         Medians of {} rounds of {} s, interleaved; ratios are taken within a round.{}\n\n",
        command_line(),
        cpus(),
        config.rounds,
        config.duration.as_secs_f64(),
        if cfg!(debug_assertions) { " **Debug build: these results are not meaningful.**" } else { "" },
    );
    text.push_str(
        "| clients | target | requests/s | vs. plain proxy | p50 ms | p99 ms | CPU µs/request | CPU ratio |\n",
    );
    text.push_str("|---:|---|---:|---:|---:|---:|---:|---:|\n");
    let mut results = Vec::new();
    for Row { clients, target, samples } in rows {
        let median_of = |field: fn(&Sample) -> f64| median(samples.iter().map(field));
        let rate = median_ratio(rows, *clients, *target, |sample| sample.per_second);
        let cpu_share = median_ratio(rows, *clients, *target, |sample| sample.cpu);
        let (per_second, cpu) = (median_of(|sample| sample.per_second), median_of(|sample| sample.cpu));
        let (p50, p99) = (median_of(|sample| sample.p50), median_of(|sample| sample.p99));
        let _ = writeln!(
            text,
            "| {clients} | {} | {per_second:.0} | {:.0} % | {:.2} | {:.2} | {cpu:.1} | {cpu_share:.2} |",
            target.name(),
            rate * 100.0,
            p50 / 1e3,
            p99 / 1e3,
        );
        results.push(json!({
            "target": target.name(), "clients": clients, "requests_per_second": per_second, "share_of_plain_proxy": rate,
            "p50_us": p50, "p99_us": p99, "cpu_us_per_request": cpu, "share_of_plain_proxys_cpu": cpu_share,
        }));
    }
    text.push_str(
        "\nGoals: a first execution uses at most twice the plain proxy's CPU, and replays match its throughput.\n",
    );
    Outcome {
        json: json!({ "benchmark": "redis", "command": command_line(), "release_build": !cfg!(debug_assertions),
            "rounds": config.rounds, "cpus": cpus(), "results": results }),
        markdown: text,
    }
}
