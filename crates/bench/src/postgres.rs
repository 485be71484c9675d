//! Compares the gateway on PostgreSQL with a plain proxy, a naive two-commit proxy, and pgbench
//! running the same two commits.
//!
//! Targets are interleaved as in the gateway benchmark. The server has `fsync` on and stores its
//! data in the temporary directory.

use std::fmt::Write as _;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use oncekey_testkit::{PostgresServer, Process, Release, TempDir, scratch_dir};
use serde_json::json;
use tokio::task::{JoinSet, spawn_blocking};
use tokio_postgres::{Client, NoTls};

use super::gateway::{start_gateway, start_plain};
use super::load::{Clients, Keys};
use super::naive;
use super::report::{Outcome, Sample, command_line, cpus, median};
use crate::Result;

#[derive(Debug)]
pub(super) struct Config {
    pub(super) rounds: usize,
    pub(super) clients: &'static [usize],
    pub(super) duration: Duration,
    pub(super) warm_up: Duration,
    pub(super) cold_keys: u64,
}

/// The configuration for real measurements.
pub(super) const FULL: Config = Config {
    rounds: 5,
    clients: &[32, 128],
    duration: Duration::from_secs(2),
    warm_up: Duration::from_millis(300),
    cold_keys: 60_000,
};

/// The configuration for a smoke test.
pub(super) const QUICK: Config = Config {
    rounds: 1,
    clients: &[8],
    duration: Duration::from_secs(1),
    warm_up: Duration::from_millis(50),
    cold_keys: 500,
};

pub(super) const HOT_KEYS: u64 = 64;
/// Slightly longer than the gateway's `cache_for`.
pub(super) const CACHE_EXPIRY: Duration = Duration::from_millis(1200);
pub(super) const PRELOAD_TIMEOUT: Duration = Duration::from_mins(5);

/// Typical settings for a durable server.
pub(super) const SETTINGS: &str = "fsync = on\nsynchronous_commit = on\nshared_buffers = 256MB\nmax_wal_size = 2GB\n";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Target {
    Plain,
    Naive,
    Pgbench,
    First,
    ReplayHot,
    ReplayCold,
}

impl Target {
    const ALL: [Self; 6] = [Self::Plain, Self::Naive, Self::Pgbench, Self::First, Self::ReplayHot, Self::ReplayCold];

    fn name(self) -> &'static str {
        match self {
            Self::Plain => "plain proxy",
            Self::Naive => "plain proxy with two commits",
            Self::Pgbench => "pgbench, the two commits alone",
            Self::First => "gateway, first execution",
            Self::ReplayHot => "gateway, replay of hot keys",
            Self::ReplayCold => "gateway, replay from the store",
        }
    }
}

/// One target, measured once.
#[derive(Clone, Copy, Debug)]
struct Cell {
    sample: Sample,
    /// Write transactions per request.
    commits: f64,
}

/// All cells of a target at a number of clients, one per round.
struct Row {
    clients: usize,
    target: Target,
    cells: Vec<Cell>,
}

/// A connection for setup and statistics queries.
pub(super) struct DbClient {
    pub(super) client: Client,
    _driver: JoinSet<std::result::Result<(), tokio_postgres::Error>>,
}

impl DbClient {
    pub(super) async fn connect(server: &PostgresServer, database: &str) -> Result<Self> {
        let (client, connection) = tokio_postgres::connect(&server.url(database), NoTls).await?;
        let mut driver = JoinSet::new();
        driver.spawn(connection);
        Ok(Self { client, _driver: driver })
    }

    pub(super) async fn query_i64(&self, sql: &str) -> Result<i64> {
        Ok(self.client.query_one(sql, &[]).await?.try_get(0)?)
    }
}

/// Counts write transactions by their IDs. `xact_commit` would include reads and lags by up to ten seconds.
pub(super) const WRITE_TRANSACTIONS: &str = "SELECT pg_snapshot_xmax(pg_current_snapshot())::text::bigint";

struct Harness {
    server: Arc<PostgresServer>,
    db: DbClient,
    plain: (Process, SocketAddr),
    naive: (Process, SocketAddr),
    gateway: (Process, SocketAddr),
    _upstream: Process,
    pgbench: Pgbench,
}

const SCRIPT: &str = "two-commits.sql";

/// A pgbench script that makes the two commits with a random key.
struct Pgbench {
    dir: TempDir,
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
        rows.extend(Target::ALL.map(|target| Row { clients: *clients, target, cells: Vec::new() }));
    }
    for round in 0..config.rounds {
        eprintln!("round {} of {}", round + 1, config.rounds);
        for clients in config.clients {
            for index in 0..Target::ALL.len() {
                let target = Target::ALL[(index + round) % Target::ALL.len()];
                let cell = harness.measure(target, *clients, config, round).await?;
                let row = rows.iter_mut().find(|row| row.clients == *clients && row.target == target);
                row.ok_or("missing row for target")?.cells.push(cell);
            }
        }
    }
    Ok(report(&rows, config))
}

impl Harness {
    async fn start(program: &Path) -> Result<Self> {
        let server = spawn_blocking(|| PostgresServer::start_with(Release::V15, SETTINGS, &[])).await??;
        let database = server.database().await?;
        server.execute(&database, naive::TABLE).await?;
        let exe = std::env::current_exe()?;
        let (upstream, address) = start_plain(Command::new(&exe).arg("plain-upstream")).await?;
        let (upstream_address, store) = (address.to_string(), server.url(&database));
        let plain = start_plain(Command::new(&exe).args(["plain-proxy", &upstream_address])).await?;
        let naive = start_plain(Command::new(&exe).args(["plain-proxy", &upstream_address, "--naive", &store])).await?;
        let gateway = start_gateway(program, address, &store).await?;
        let db = DbClient::connect(&server, &database).await?;
        let pgbench = Pgbench::write()?;
        Ok(Self { server: Arc::new(server), db, plain, naive, gateway, _upstream: upstream, pgbench })
    }

    async fn measure(&self, target: Target, clients: usize, config: &Config, round: usize) -> Result<Cell> {
        let (process, address) = match target {
            Target::Pgbench => return self.measure_pgbench(clients, config).await,
            Target::Plain => &self.plain,
            Target::Naive => &self.naive,
            Target::First | Target::ReplayHot | Target::ReplayCold => &self.gateway,
        };
        let keys = Arc::new(match target {
            Target::Plain | Target::Pgbench => Keys::none(),
            Target::Naive | Target::First => Keys::fresh(format!("{round}-{clients}")),
            Target::ReplayHot => Keys::hot(HOT_KEYS),
            Target::ReplayCold => Keys::cold_once(config.cold_keys),
        });
        let replayed = matches!(target, Target::ReplayHot | Target::ReplayCold);
        let warm_up = if target == Target::ReplayCold { Arc::new(Keys::hot(HOT_KEYS)) } else { Arc::clone(&keys) };
        let mut clients = Clients::connect(*address, clients, replayed).await?;
        clients.drive(&warm_up, config.warm_up).await?;
        let (before, written) = (process.cpu_time()?, self.db.query_i64(WRITE_TRANSACTIONS).await?);
        let measured = clients.drive(&keys, config.duration).await?;
        let cpu = process.cpu_time()?.saturating_sub(before);
        let written = self.db.query_i64(WRITE_TRANSACTIONS).await? - written;
        let sample = Sample::new(&measured, cpu).ok_or_else(|| format!("{}: nothing was measured", target.name()))?;
        Ok(Cell { sample, commits: per(written, measured.requests) })
    }

    /// One run of the script counts as a request. Percentiles and CPU time are not measured.
    async fn measure_pgbench(&self, clients: usize, config: &Config) -> Result<Cell> {
        let mut command =
            self.pgbench.command(&self.server, self.db.client_database().await?.as_str(), clients, config.duration);
        let before = self.db.query_i64(WRITE_TRANSACTIONS).await?;
        let output = spawn_blocking(move || command.output()).await??;
        let written = self.db.query_i64(WRITE_TRANSACTIONS).await? - before;
        let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
        let number = |prefix: &str| -> Result<f64> {
            let line = stdout.lines().find_map(|line| line.strip_prefix(prefix));
            let number = line.and_then(|rest| rest.split_whitespace().next()).and_then(|word| word.parse().ok());
            number.ok_or_else(|| format!("pgbench: {stdout} {}", String::from_utf8_lossy(&output.stderr)).into())
        };
        let requests = number("number of transactions actually processed: ")?;
        let (per_second, latency) = (number("tps = ")?, number("latency average = ")? * 1e3);
        let sample = Sample { per_second, p50: latency, p99: f64::NAN, cpu: f64::NAN };
        Ok(Cell { sample, commits: to_f64(written) / requests })
    }
}

impl DbClient {
    async fn client_database(&self) -> Result<String> {
        Ok(self.client.query_one("SELECT current_database()::text", &[]).await?.try_get(0)?)
    }
}

impl Pgbench {
    fn write() -> Result<Self> {
        let dir = scratch_dir()?;
        let insert = naive::INSERT.replace("$1", "'bench'").replace("$2", "'pgbench-' || :a || '-' || :b");
        let update = naive::UPDATE
            .replace("$1", "'bench'")
            .replace("$2", "'pgbench-' || :a || '-' || :b")
            .replace("$3", "201")
            .replace("$4", "convert_to(repeat('x', 192), 'UTF8')");
        let random = "\\set a random(0, 2000000000)\n\\set b random(0, 2000000000)\n";
        std::fs::write(dir.path().join(SCRIPT), format!("{random}{insert};\n{update};\n"))?;
        Ok(Self { dir })
    }

    fn command(&self, server: &PostgresServer, database: &str, clients: usize, duration: Duration) -> Command {
        let mut command = Command::new(server.program("pgbench"));
        command.args(["-n", "-M", "prepared", "-j", "2", "-h", "127.0.0.1", "-U", "postgres"]);
        command.args(["-p", &server.address().port().to_string(), "-c", &clients.to_string()]);
        command
            .args(["-T", &duration.as_secs().max(1).to_string(), "-f"])
            .arg(self.dir.path().join(SCRIPT))
            .arg(database);
        command
    }
}

#[expect(clippy::cast_precision_loss, reason = "counts far below 2^52")]
fn to_f64(count: i64) -> f64 {
    count as f64
}

pub(super) fn per(count: i64, requests: u64) -> f64 {
    to_f64(count) / to_f64(i64::try_from(requests).unwrap_or(i64::MAX))
}

/// Returns the median of the per-round ratios between two targets.
fn median_ratio(rows: &[Row], clients: usize, [subject, baseline]: [Target; 2], field: fn(&Cell) -> f64) -> f64 {
    let cells =
        |target| rows.iter().find(|row| row.clients == clients && row.target == target).map(|row| &row.cells[..]);
    let (subject, baseline) = (cells(subject).unwrap_or_default(), cells(baseline).unwrap_or_default());
    median(subject.iter().zip(baseline).map(|(subject, baseline)| field(subject) / field(baseline)))
}

fn report(rows: &[Row], config: &Config) -> Outcome {
    let mut text = format!(
        "`{}`: PostgreSQL 15 with fsync on the same machine, {} CPUs shared by load, proxies, upstream and server. Medians of {} \
         rounds of {} s, interleaved; ratios are taken within a round. Commits count only write transactions.{}\n\n",
        command_line(),
        cpus(),
        config.rounds,
        config.duration.as_secs_f64(),
        if cfg!(debug_assertions) { " **Debug build: these results are not meaningful.**" } else { "" },
    );
    text.push_str(
        "| clients | target | requests/s | vs. plain proxy | p50 ms | p99 ms | CPU µs/request | commits/request |\n",
    );
    text.push_str("|---:|---|---:|---:|---:|---:|---:|---:|\n");
    let mut results = Vec::new();
    for Row { clients, target, cells } in rows {
        let median_of = |field: fn(&Cell) -> f64| median(cells.iter().map(field));
        let rate = median_ratio(rows, *clients, [*target, Target::Plain], |cell| cell.sample.per_second);
        let (per_second, commits) = (median_of(|cell| cell.sample.per_second), median_of(|cell| cell.commits));
        let (p50, p99, cpu) =
            (median_of(|cell| cell.sample.p50), median_of(|cell| cell.sample.p99), median_of(|cell| cell.sample.cpu));
        let _ = writeln!(
            text,
            "| {clients} | {} | {per_second:.0} | {:.0} % | {:.2} | {} | {} | {commits:.3} |",
            target.name(),
            rate * 100.0,
            p50 / 1e3,
            format_or_blank(p99 / 1e3, 2),
            format_or_blank(cpu, 1),
        );
        results.push(json!({
            "target": target.name(), "clients": clients, "requests_per_second": per_second, "share_of_plain_proxy": rate,
            "p50_us": p50, "p99_us": p99, "cpu_us_per_request": cpu, "commits_per_request": commits,
        }));
    }
    text.push_str("\n| clients | metric | measured | goal |\n|---:|---|---:|---:|\n");
    for clients in config.clients {
        let rate = |pair| median_ratio(rows, *clients, pair, |cell| cell.sample.per_second);
        let cpu = median_ratio(rows, *clients, [Target::First, Target::Plain], |cell| cell.sample.cpu);
        let first = rows.iter().find(|row| row.clients == *clients && row.target == Target::First);
        let commits = median(first.into_iter().flat_map(|row| &row.cells).map(|cell| cell.commits));
        for (metric, measured, goal) in [
            ("first execution throughput vs. two-commit proxy", rate([Target::First, Target::Naive]), "≥ 2"),
            ("first execution throughput vs. pgbench", rate([Target::First, Target::Pgbench]), ""),
            ("first execution throughput vs. plain proxy", rate([Target::First, Target::Plain]), ""),
            ("first execution CPU vs. plain proxy", cpu, "≤ 2.5"),
            ("commits per first execution", commits, "≤ 0.125 at 128"),
            ("hot replay throughput vs. plain proxy", rate([Target::ReplayHot, Target::Plain]), "≥ 1"),
            ("store replay throughput vs. plain proxy", rate([Target::ReplayCold, Target::Plain]), "≥ 1"),
        ] {
            let _ = writeln!(text, "| {clients} | {metric} | {measured:.3} | {goal} |");
        }
    }
    Outcome {
        json: json!({ "benchmark": "postgres", "command": command_line(), "release_build": !cfg!(debug_assertions),
            "rounds": config.rounds, "cpus": cpus(), "results": results }),
        markdown: text,
    }
}

fn format_or_blank(number: f64, digits: usize) -> String {
    if number.is_nan() { String::new() } else { format!("{number:.digits$}") }
}
