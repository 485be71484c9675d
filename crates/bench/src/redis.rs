//! The gateway on Redis, beside the plain proxy: first executions and replays, without and with a replica that acknowledges.
//!
//! One run, interleaved as the gateway's own benchmark is. Redis has an AOF that is flushed every second, as it is usually run.

use std::fmt::Write as _;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use oncekey_testkit::{Process, RedisRelease, RedisServer};
use serde_json::json;
use tokio::task::spawn_blocking;

use super::gateway::{start_gateway, start_gateway_within, start_plain};
use super::load::{Clients, Keys};
use super::postgres::{Course, HOT_KEYS, OLD, RECORDING};
use super::report::{Outcome, Sample, command_line, cpus, median};
use crate::Result;

const SETTINGS: &str = "appendonly yes\nappendfsync everysec\n";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Target {
    Plain,
    First,
    FirstAcknowledged,
    ReplayHot,
    ReplayOld,
}

impl Target {
    const ALL: [Self; 5] = [Self::Plain, Self::First, Self::FirstAcknowledged, Self::ReplayHot, Self::ReplayOld];

    fn name(self) -> &'static str {
        match self {
            Self::Plain => "plain proxy",
            Self::First => "gateway, first execution",
            Self::FirstAcknowledged => "gateway, first execution, wait_replicas = 1",
            Self::ReplayHot => "gateway, replay of hot keys",
            Self::ReplayOld => "gateway, replay from the store",
        }
    }
}

/// All measurements of a target at a number of clients, one per round.
struct Row {
    clients: usize,
    target: Target,
    samples: Vec<Sample>,
}

struct Stand {
    plain: (Process, SocketAddr),
    gateway: (Process, SocketAddr),
    acknowledged: (Process, SocketAddr),
    _upstream: Process,
    _servers: [RedisServer; 3],
}

/// Runs the benchmark against a build of the gateway.
pub(super) async fn run(gateway: &Path, course: &Course) -> Result<Outcome> {
    let stand = Stand::start(gateway).await?;
    for keys in [Keys::hot_once(HOT_KEYS), Keys::old_once(course.old_keys)] {
        Clients::connect(stand.gateway.1, 32, false).await?.drive(&Arc::new(keys), RECORDING).await?;
    }
    tokio::time::sleep(OLD).await;
    let mut rows: Vec<Row> = Vec::new();
    for clients in course.clients {
        rows.extend(Target::ALL.map(|target| Row { clients: *clients, target, samples: Vec::new() }));
    }
    for round in 0..course.rounds {
        eprintln!("round {} of {}", round + 1, course.rounds);
        for clients in course.clients {
            for place in 0..Target::ALL.len() {
                let target = Target::ALL[(place + round) % Target::ALL.len()];
                let sample = stand.measure(target, *clients, course, round).await?;
                let row = rows.iter_mut().find(|row| row.clients == *clients && row.target == target);
                row.ok_or("a row for each target")?.samples.push(sample);
            }
        }
    }
    Ok(report(&rows, course))
}

impl Stand {
    async fn start(program: &Path) -> Result<Self> {
        let servers = spawn_blocking(|| {
            let alone = RedisServer::start_with(RedisRelease::Redis7, SETTINGS, &[])?;
            let master = RedisServer::start_with(RedisRelease::Redis7, SETTINGS, &[])?;
            let follow = format!("{SETTINGS}replicaof 127.0.0.1 {}\n", master.address().port());
            let replica = RedisServer::start_with(RedisRelease::Redis7, &follow, &[])?;
            master.wait_for("replication", "state=online")?;
            Ok::<_, std::io::Error>([alone, master, replica])
        });
        let servers = servers.await??;
        let this = std::env::current_exe()?;
        let (upstream, address) = start_plain(Command::new(&this).arg("plain-upstream")).await?;
        let plain = start_plain(Command::new(&this).args(["plain-proxy", &address.to_string()])).await?;
        let gateway = start_gateway(program, address, &servers[0].url()).await?;
        let acknowledged =
            start_gateway_within(program, address, &servers[1].url(), &[("ONCEKEY_WAIT_REPLICAS", "1")]).await?;
        Ok(Self { plain, gateway, acknowledged, _upstream: upstream, _servers: servers })
    }

    async fn measure(&self, target: Target, clients: usize, course: &Course, round: usize) -> Result<Sample> {
        let (process, address) = match target {
            Target::Plain => &self.plain,
            Target::FirstAcknowledged => &self.acknowledged,
            Target::First | Target::ReplayHot | Target::ReplayOld => &self.gateway,
        };
        let keys = Arc::new(match target {
            Target::Plain => Keys::none(),
            Target::First | Target::FirstAcknowledged => Keys::fresh(format!("{round}-{clients}")),
            Target::ReplayHot => Keys::hot(HOT_KEYS),
            Target::ReplayOld => Keys::old_once(course.old_keys),
        });
        let replayed = matches!(target, Target::ReplayHot | Target::ReplayOld);
        let warm_up = if target == Target::ReplayOld { Arc::new(Keys::hot(HOT_KEYS)) } else { Arc::clone(&keys) };
        let mut clients = Clients::connect(*address, clients, replayed).await?;
        clients.drive(&warm_up, course.warm_up).await?;
        let before = process.cpu_time()?;
        let measured = clients.drive(&keys, course.span).await?;
        let cpu = process.cpu_time()?.saturating_sub(before);
        Sample::new(&measured, cpu).ok_or_else(|| format!("{}: nothing was measured", target.name()).into())
    }
}

/// The median of what one target has of the plain proxy's, taken within each round.
fn share(rows: &[Row], clients: usize, of: Target, field: fn(&Sample) -> f64) -> f64 {
    let samples =
        |target| rows.iter().find(|row| row.clients == clients && row.target == target).map(|row| &row.samples[..]);
    let (of, than) = (samples(of).unwrap_or_default(), samples(Target::Plain).unwrap_or_default());
    median(of.iter().zip(than).map(|(of, than)| field(of) / field(than)))
}

fn report(rows: &[Row], course: &Course) -> Outcome {
    let mut text = format!(
        "`{}`: Redis 7.0 with `appendfsync everysec` on the same machine, {} CPUs shared by load, proxies, upstream and servers. \
         Medians of {} rounds of {} s, interleaved; ratios are taken within a round.{}\n\n",
        command_line(),
        cpus(),
        course.rounds,
        course.span.as_secs_f64(),
        if cfg!(debug_assertions) { " **A debug build: these numbers mean nothing.**" } else { "" },
    );
    text.push_str(
        "| clients | target | requests/s | of the plain proxy | p50 ms | p99 ms | CPU µs/request | of its CPU |\n",
    );
    text.push_str("|---:|---|---:|---:|---:|---:|---:|---:|\n");
    let mut results = Vec::new();
    for Row { clients, target, samples } in rows {
        let of = |field: fn(&Sample) -> f64| median(samples.iter().map(field));
        let rate = share(rows, *clients, *target, |sample| sample.per_second);
        let cpu_share = share(rows, *clients, *target, |sample| sample.cpu);
        let (per_second, cpu) = (of(|sample| sample.per_second), of(|sample| sample.cpu));
        let (p50, p99) = (of(|sample| sample.p50), of(|sample| sample.p99));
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
    text.push_str("\nThe aims: a first execution costs the gateway at most twice the plain proxy's CPU, and replays are as many.\n");
    Outcome {
        json: json!({ "benchmark": "redis", "command": command_line(), "release_build": !cfg!(debug_assertions),
            "rounds": course.rounds, "cpus": cpus(), "results": results }),
        markdown: text,
    }
}
