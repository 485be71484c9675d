//! Compares the Rust library and the tower layer with a handwritten table of keys, in the axum application in `apps/axum`.

use std::fmt::Write as _;

use crate::compare::{Comparison, Config, Sample, Workload};
use crate::database::POSTGRES_DATABASE;
use crate::format::{bytes, integer};
use crate::protection::{AXUM, Protection};
use crate::report::Report;
use crate::{Result, axum};

const CLIENTS: usize = 64;

/// Only a transaction that writes gets an ID, and its commit waits for the disk.
const NEXT_TRANSACTION_ID: &str = "SELECT pg_snapshot_xmax(pg_current_snapshot())::text::int8";

pub(crate) async fn run(config: Config) -> Result<Report> {
    let program = axum::build()?;
    let mut targets = Vec::new();
    let mut first_transactions = Vec::new();
    for Protection { keys, .. } in AXUM {
        let target = axum::start(&program, keys).await?;
        first_transactions.push(target.database.postgres()?.number(POSTGRES_DATABASE, NEXT_TRANSACTION_ID).await?);
        targets.push((keys, target));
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
        axum::check_orders(target, requests).await.map_err(|error| format!("{keys}: {error}"))?;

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
