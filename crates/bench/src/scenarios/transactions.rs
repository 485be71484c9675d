//! Compares transactional mode with the same handler, table and pool without oncekey.
//!
//! Each variant runs the `transactions_bench` example in its own process. PostgreSQL has two
//! baselines: a single INSERT, and an INSERT between BEGIN and COMMIT as in a multi-statement
//! handler. It also has a handler that owns its transaction and calls `oncekey.complete`.
//! Variants are interleaved, and ratios are computed within a round.

use std::fmt::Write as _;
use std::process::Command;

use oncekey_testkit::{PostgresServer, Release};

use crate::compare::{Comparison, Config, Sample, Workload};
use crate::database::POSTGRES_SETTINGS;
use crate::report::Report;
use crate::server::Server;
use crate::upstream::ORDER;
use crate::{Result, workspace};

const CLIENTS: usize = 32;

/// The database, the example's mode argument and the report label of each variant.
///
/// The mode `guarded` is transactional mode. Each row of the report shows the throughput of `guarded`
/// on the same database as a percentage of that row's throughput.
const VARIANTS: [(&str, &str, &str); 6] = [
    ("PostgreSQL", "statement", "one INSERT"),
    ("PostgreSQL", "transaction", "BEGIN, INSERT, COMMIT"),
    ("PostgreSQL", "guarded", "transactional mode, first execution"),
    ("PostgreSQL", "function", "BEGIN, INSERT, oncekey.complete, COMMIT"),
    ("SQLite", "statement", "one INSERT"),
    ("SQLite", "guarded", "transactional mode, first execution"),
];

pub(crate) async fn run(config: Config) -> Result<Report> {
    let config = Config { clients: CLIENTS, ..config };
    let example = ["--package", "oncekey", "--example", "transactions_bench", "--features", "postgres,sqlite"];
    let program = workspace::build(&example)?.join("examples/transactions_bench");
    let postgres = PostgresServer::start_with(Release::V15, POSTGRES_SETTINGS, &[])?;
    let dir = workspace::data_dir()?;
    let mut targets = Vec::new();
    for (database, mode, name) in VARIANTS {
        let store = match database {
            "SQLite" => format!("sqlite:{}", dir.path().join(format!("{mode}.db")).display()),
            _ => postgres.url(&postgres.database().await?),
        };
        let mut command = Command::new(&program);
        targets.push((name, Server::start(command.args([mode, &store, ORDER])).await?));
    }
    let comparison = Comparison::run(config, &targets, async |config, server| {
        config.measure(server, Workload::FirstExecution).await
    });
    Ok(report(&comparison.await?))
}

fn report(comparison: &Comparison) -> Report {
    let mut text = format!(
        "{}\n\n\
         | Database | Handler | Requests/s | Relative throughput of transactional mode | p50 ms | p99 ms | CPU µs |\n\
         |---|---|---:|---:|---:|---:|---:|\n",
        comparison.method(),
    );
    for ((database, _, name), (_, series)) in VARIANTS.into_iter().zip(&comparison.series) {
        let guarded = VARIANTS.iter().position(|&(other, mode, _)| other == database && mode == "guarded");
        let (_, guarded_series) = &comparison.series[guarded.expect("each database has a `guarded` variant")];
        let ratio = guarded_series.throughput_ratio(series);
        let Sample { per_second, p50, p99, cpu, .. } = series.median();
        let _ = writeln!(
            text,
            "| {database} | {name} | {per_second:.0} | {:.0}% | {:.2} | {:.2} | {cpu:.1} |",
            ratio * 100.0,
            p50 / 1e3,
            p99 / 1e3
        );
    }
    Report::new("transactions", text)
}
