//! Compares the FastAPI example behind a gateway with the same application storing its own keys.
//!
//! The latter is the baseline, labeled "own table" in the report. A hot replay repeats a few keys,
//! which the gateway serves from its in-memory replay cache. A cold replay uses each recorded key once,
//! so the gateway must read the store.

use std::fmt::Write as _;
use std::path::Path;
use std::process::Command;

use oncekey_testkit::{PostgresServer, Process, Release, free_address, python};

use crate::compare::{self, COLD_REPLAY, Comparison, Config, FIRST, HOT_REPLAY, Sample, Workload};
use crate::database::POSTGRES_SETTINGS;
use crate::report::Report;
use crate::server::Server;
use crate::{Result, workspace};

const CLIENTS: usize = 32;
const MAX_COLD_KEYS: u64 = 4000;

const OWN_FIRST: &str = "own table, first execution";
const OWN_REPLAY: &str = "own table, replay";

/// The table in which the baseline application, `apps/own_keys.py`, stores its idempotency keys.
const OWN_TABLE: &str = "\
    CREATE TABLE own_keys (account_id TEXT, key TEXT, request_hash BYTEA NOT NULL, status INTEGER, location TEXT, \
        body BYTEA, expires_at TIMESTAMPTZ NOT NULL DEFAULT now() + '48 hours', PRIMARY KEY (account_id, key)); \
    CREATE INDEX ON own_keys (expires_at)";

pub(crate) async fn run(program: &Path, config: Config) -> Result<Report> {
    let config = Config { clients: CLIENTS, cold_keys: config.cold_keys.min(MAX_COLD_KEYS), ..config };
    let postgres = PostgresServer::start_with(Release::V15, POSTGRES_SETTINGS, &[])?;
    let database = postgres.database().await?;
    let orders = std::fs::read_to_string(workspace::root().join("examples/fastapi/schema.sql"))?;
    postgres.execute(&database, &format!("{orders}{OWN_TABLE}")).await?;
    let url = postgres.url(&database);

    let own = uvicorn("own_keys:app", &url).await?;
    let example = uvicorn("main:app", &url).await?;
    let gateway = Server::gateway(program, example.address, &url, &[("ONCEKEY_TRANSACTIONAL", "true")]).await?;
    compare::preload(&own, &Config { cold_keys: 0, ..config }).await?;
    compare::preload(&gateway, &config).await?;

    let targets = [
        (OWN_FIRST, (&own, Workload::FirstExecution)),
        (FIRST, (&gateway, Workload::FirstExecution)),
        (OWN_REPLAY, (&own, Workload::HotReplay)),
        (HOT_REPLAY, (&gateway, Workload::HotReplay)),
        (COLD_REPLAY, (&gateway, Workload::ColdReplay)),
    ];
    let comparison =
        Comparison::run(config, &targets, async |config, &(server, load)| config.measure(server, load).await);
    Ok(report(&comparison.await?))
}

async fn uvicorn(application: &str, database: &str) -> Result<Server> {
    let address = free_address()?;
    let mut command = Command::new(python()?);
    command.args(["-B", "-m", "uvicorn", application, "--no-access-log", "--port", &address.port().to_string()]);
    command.current_dir(workspace::root().join("examples/fastapi"));
    command.env("PYTHONPATH", workspace::root().join("crates/bench/apps")).env("DATABASE_URL", database);
    let mut process = Process::start(&mut command)?;
    process.wait_until_ready(address, "/docs").await?;
    Ok(Server { process, address })
}

fn report(comparison: &Comparison) -> Report {
    let mut text = format!(
        "{}\n\n\
         | target | requests/s | vs. own table | goal | p50 ms | p99 ms | CPU µs/request |\n\
         |---|---:|---:|---:|---:|---:|---:|\n",
        comparison.method(),
    );
    // The goal is the target's throughput as a multiple of the baseline's.
    for (target, baseline, goal) in [
        (OWN_FIRST, OWN_FIRST, ""),
        (FIRST, OWN_FIRST, "≥ 0.8"),
        (OWN_REPLAY, OWN_REPLAY, ""),
        (HOT_REPLAY, OWN_REPLAY, "≥ 10"),
        (COLD_REPLAY, OWN_REPLAY, "≥ 10"),
    ] {
        let series = comparison.get(target);
        let ratio = series.throughput_ratio(comparison.get(baseline));
        let Sample { per_second, p50, p99, cpu, .. } = series.median();
        let latencies = format!("{:.2} | {:.2}", p50 / 1e3, p99 / 1e3);
        let _ = writeln!(text, "| {target} | {per_second:.0} | {ratio:.2} | {goal} | {latencies} | {cpu:.0} |");
    }
    Report::new("fastapi", text)
}
