//! Compares transactional mode with the same handler, table and pool without oncekey.
//!
//! Each variant runs the `transactions_bench` example in its own process. PostgreSQL has two
//! baselines: a single INSERT, and an INSERT between BEGIN and COMMIT as in a multi-statement
//! handler. Variants are interleaved, and ratios are computed within a round.

use std::fmt::Write as _;
use std::net::SocketAddr;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use oncekey_testkit::{PostgresServer, Process, Release, TempDir};
use serde_json::json;
use tokio::task::spawn_blocking;

use super::gateway::start_plain;
use super::load::{Clients, Keys};
use super::plain::ORDER;
use super::postgres::SETTINGS;
use super::report::{Outcome, Sample, command_line, cpus, median};
use crate::{Result, workspace};

#[derive(Debug)]
pub(super) struct Config {
    rounds: usize,
    clients: usize,
    duration: Duration,
    warm_up: Duration,
}

/// The configuration for real measurements.
pub(super) const FULL: Config =
    Config { rounds: 7, clients: 32, duration: Duration::from_secs(3), warm_up: Duration::from_millis(500) };

/// The configuration for a smoke test.
pub(super) const QUICK: Config =
    Config { rounds: 3, clients: 32, duration: Duration::from_secs(1), warm_up: Duration::from_millis(200) };

/// The throughput goal relative to the unprotected handler.
const GOAL: &str = "≥ 70 %";

/// A running variant and its samples, one per round.
struct Target {
    database: &'static str,
    mode: &'static str,
    name: &'static str,
    process: Process,
    address: SocketAddr,
    samples: Vec<Sample>,
}

/// The database, the example's mode argument and the report label of each variant.
const VARIANTS: [(&str, &str, &str); 5] = [
    ("PostgreSQL", "statement", "one INSERT"),
    ("PostgreSQL", "transaction", "BEGIN, INSERT, COMMIT"),
    ("PostgreSQL", "guarded", "transactional mode, first execution"),
    ("SQLite", "statement", "one INSERT"),
    ("SQLite", "guarded", "transactional mode, first execution"),
];

pub(super) async fn run(config: &Config, release: bool) -> Result<Outcome> {
    let example = ["--package", "oncekey", "--example", "transactions_bench", "--features", "postgres,sqlite"];
    let program = workspace::build(&example, release)?.join("examples/transactions_bench");
    let server = spawn_blocking(|| PostgresServer::start_with(Release::V15, SETTINGS, &[])).await??;
    let database = server.database().await?;
    // Use the workspace's disk, because the temporary directory is often in memory.
    let dir = workspace::target("bench");
    std::fs::create_dir_all(&dir)?;
    let dir = TempDir::new_in(dir)?;
    let mut targets = Vec::new();
    for (kind, mode, name) in VARIANTS {
        let store = match kind {
            "SQLite" => format!("sqlite:{}", dir.path().join(format!("{mode}.db")).display()),
            _ => server.url(&database),
        };
        let mut command = Command::new(&program);
        let (process, address) =
            start_plain(command.args([mode, &store]).arg(String::from_utf8_lossy(ORDER).as_ref())).await?;
        targets.push(Target { database: kind, mode, name, process, address, samples: Vec::new() });
    }
    for round in 0..config.rounds {
        eprintln!("round {} of {}", round + 1, config.rounds);
        for index in 0..targets.len() {
            let number = (index + round) % targets.len();
            targets[number].measure(config, &format!("{round}-{number}")).await?;
        }
    }
    Ok(report(&targets, config))
}

impl Target {
    async fn measure(&mut self, config: &Config, name: &str) -> Result {
        let keys = Arc::new(Keys::fresh(name.to_owned()));
        let mut clients = Clients::connect(self.address, config.clients, false).await?;
        clients.drive(&keys, config.warm_up).await?;
        let before = self.process.cpu_time()?;
        let measured = clients.drive(&keys, config.duration).await?;
        let cpu = self.process.cpu_time()?.saturating_sub(before);
        let sample = Sample::new(&measured, cpu).ok_or_else(|| format!("{}: nothing was measured", self.name))?;
        self.samples.push(sample);
        Ok(())
    }

    fn median(&self, field: fn(&Sample) -> f64) -> f64 {
        median(self.samples.iter().map(field))
    }
}

/// Returns transactional mode's throughput relative to `baseline` on the same database.
fn median_ratio(targets: &[Target], baseline: &Target) -> f64 {
    let protected = targets.iter().find(|target| target.database == baseline.database && target.mode == "guarded");
    let samples = protected.map_or(&[][..], |protected| &protected.samples);
    median(
        samples.iter().zip(&baseline.samples).map(|(protected, baseline)| protected.per_second / baseline.per_second),
    )
}

fn report(targets: &[Target], config: &Config) -> Outcome {
    let mut text = format!(
        "`{}`: {} clients, PostgreSQL 15 with fsync and SQLite with `synchronous=FULL` on the same machine, {} CPUs shared by load, \
         handler and server. Medians of {} rounds of {} s, interleaved; ratios are taken within a round. Goal: transactional mode reaches \
         {GOAL} of the rate without oncekey.{}\n\n\
         | database | handler | requests/s | transactional mode vs. this | p50 ms | p99 ms | CPU µs/request |\n\
         |---|---|---:|---:|---:|---:|---:|\n",
        command_line(),
        config.clients,
        cpus(),
        config.rounds,
        config.duration.as_secs_f64(),
        if cfg!(debug_assertions) { " **Debug build: these results are not meaningful.**" } else { "" },
    );
    let mut results = Vec::new();
    for target in targets {
        let (ratio, per_second) = (median_ratio(targets, target), target.median(|it| it.per_second));
        let (p50, p99, cpu) = (target.median(|it| it.p50), target.median(|it| it.p99), target.median(|it| it.cpu));
        let _ = writeln!(
            text,
            "| {} | {} | {per_second:.0} | {:.0} % | {:.2} | {:.2} | {cpu:.1} |",
            target.database,
            target.name,
            ratio * 100.0,
            p50 / 1e3,
            p99 / 1e3,
        );
        results.push(json!({
            "database": target.database, "handler": target.name, "requests_per_second": per_second,
            "transactional_mode_has_of_it": ratio, "p50_us": p50, "p99_us": p99, "cpu_us_per_request": cpu,
        }));
    }
    Outcome {
        json: json!({ "benchmark": "transactions", "command": command_line(), "release_build": !cfg!(debug_assertions),
            "rounds": config.rounds, "clients": config.clients, "cpus": cpus(), "results": results }),
        markdown: text,
    }
}
