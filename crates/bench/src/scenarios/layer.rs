//! Compares the Rust library and the tower layer with a handwritten table of keys, in the axum application in `apps/axum`.

use std::fmt::Write as _;
use std::process::Command;

use oncekey_testkit::PostgresServer;

use crate::compare::{Comparison, Config, Sample, Workload};
use crate::database::{Database, POSTGRES_DATABASE, Store};
use crate::format::{bytes, integer};
use crate::protection::{AXUM, NONE, Protection};
use crate::report::Report;
use crate::server::Server;
use crate::target::Target;
use crate::{Result, workspace};

const APPLICATION: &str = "oncekey-bench-axum";
const CLIENTS: usize = 64;

/// The size of the application's pool, which is sqlx's default.
const POOL_SIZE: usize = 10;

/// Only a transaction that writes gets an ID, and its commit waits for the disk.
const NEXT_TRANSACTION_ID: &str = "SELECT pg_snapshot_xmax(pg_current_snapshot())::text::int8";

pub(crate) async fn run(config: Config) -> Result<Report> {
    let program = workspace::build(&["--package", APPLICATION])?.join(APPLICATION);
    let mut targets = Vec::new();
    let mut first_transactions = Vec::new();
    for Protection { keys, .. } in AXUM {
        let database = Database::start(Store::Postgres)?;
        let server =
            Server::start(Command::new(&program).args([&database.url(), &POOL_SIZE.to_string(), keys])).await?;
        server.check_retry(keys != NONE.keys).await.map_err(|error| format!("{keys}: {error}"))?;
        let postgres = database.postgres()?;
        postgres.execute(POSTGRES_DATABASE, "TRUNCATE orders").await?;
        first_transactions.push(postgres.number(POSTGRES_DATABASE, NEXT_TRANSACTION_ID).await?);
        targets.push((keys, Target::new(server, database)));
    }
    let comparison = Comparison::run(Config { clients: CLIENTS, ..config }, &targets, async |config, target| {
        config.measure(&target.server, &target.database, Workload::FullLoad).await
    })
    .await?;

    let mut text = format!(
        "{} CPU time and commits are per request.\n\n\
         | Protection | Requests/s | Share of handwritten | Server CPU µs | PostgreSQL CPU µs | Commits | Peak memory |\n\
         |---|---:|---:|---:|---:|---:|---:|\n",
        comparison.method(),
    );
    for ((protection, (_, target)), first_transaction) in AXUM.iter().zip(&targets).zip(first_transactions) {
        let Protection { name, keys, compared_with } = *protection;
        let (series, postgres) = (comparison.get(keys), target.database.postgres()?);
        let Sample { per_second, cpu, database_cpu, requests, .. } = series.median();
        check_orders(postgres, requests).await.map_err(|error| format!("{keys}: {error}"))?;

        let share = compared_with.map(|other| series.throughput_ratios(comparison.get(other)).to_string());
        let share = share.unwrap_or_default();
        let [rate, cpu, database_cpu] = [per_second, cpu, database_cpu].map(integer);
        let transactions = postgres.number(POSTGRES_DATABASE, NEXT_TRANSACTION_ID).await? - first_transaction;
        let commits = transactions as f64 / requests as f64;
        let memory = bytes(target.server.process.memory()?.peak as f64);
        writeln!(text, "| {name} | {rate} | {share} | {cpu} | {database_cpu} | {commits:.2} | {memory} |")?;
    }
    Ok(Report::new("layer", text))
}

/// Checks that each request, which had a key of its own, made exactly one order.
async fn check_orders(postgres: &PostgresServer, requests: u64) -> Result {
    let orders = postgres.number(POSTGRES_DATABASE, "SELECT count(*) FROM orders").await?;
    let keys = postgres.number(POSTGRES_DATABASE, "SELECT count(DISTINCT request_key) FROM orders").await?;
    if [orders, keys] != [requests.cast_signed(); 2] {
        return Err(format!("{requests} requests made {orders} orders with {keys} different keys").into());
    }
    Ok(())
}
