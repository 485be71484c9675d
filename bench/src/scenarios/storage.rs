//! Measures the size of a record in each store, and PostgreSQL's WAL. In a large table, most requests write a whole
//! index page to the WAL.

use std::fmt::Write as _;
use std::path::Path;

use crate::Result;
use crate::database::{Database, POSTGRES_DATABASE, Store};
use crate::format::integer;
use crate::load::{Keys, Load};
use crate::protection::HANDWRITTEN_AND_ONCEKEY;
use crate::python::{self, ASYNCPG};
use crate::report::Report;
use crate::server::Server;
use crate::target::Target;

const CLIENTS: usize = 32;

/// A cycle adds a tenth of the full table, and ends with a vacuum, which oncekey's table gets about that often.
const CYCLES_TO_FILL: u64 = 10;
const CHECKPOINTS_PER_CYCLE: u64 = 10;

/// The cycles after the table is full. The first ones let new records begin to reuse the space of deleted ones.
const SETTLING_CYCLES: u64 = 2;
const MEASURED_CYCLES: u64 = 2;

const HANDWRITTEN_TABLE: &str = "handwritten_keys";
const ONCEKEY_TABLE: &str = "oncekey.idempotency_keys";

pub(crate) async fn run(gateway: &Path, quick: bool) -> Result<Report> {
    let requests = if quick { 20 } else { 1000 };
    let cycle = CHECKPOINTS_PER_CYCLE * requests;
    let records = CYCLES_TO_FILL * cycle;
    let [total, interval, cycle, settling, measured] =
        [records, requests, cycle, SETTLING_CYCLES * cycle, MEASURED_CYCLES * cycle].map(|count| integer(count as f64));
    let mut text = format!(
        "Each store receives {total} requests. PostgreSQL has a checkpoint after every {interval} requests, and a \
         vacuum after every {cycle}. It then receives {settling} more requests and {measured} measured ones, while \
         as many old records are deleted. The WAL includes the deletions, the vacuums and the row that each handler \
         inserts.\n\n\
         | Protection | Bytes per record | WAL bytes per request |\n|---|---:|---:|\n",
    );
    let package = python::build_package()?;
    for protection in HANDWRITTEN_AND_ONCEKEY {
        let table = if protection.compared_with.is_some() { ONCEKEY_TABLE } else { HANDWRITTEN_TABLE };
        let [size, log] = measure(&ASYNCPG.start(protection.keys, &package).await?, table, requests).await?;
        writeln!(text, "| {} | {size} | {log} |", protection.name)?;
    }
    let upstream = Server::upstream().await?;
    let start_gateway = async |store| -> Result<Target> {
        let database = Database::start(store)?;
        Ok(Target::new(Server::gateway(gateway, upstream.address, &database.url()).await?, database))
    };
    let [size, log] = measure(&start_gateway(Store::Postgres).await?, ONCEKEY_TABLE, requests).await?;
    writeln!(text, "| Gateway, PostgreSQL | {size} | {log} |")?;
    for store in [Store::Sqlite, Store::Redis] {
        let size = measure_growth(&start_gateway(store).await?, records).await?;
        writeln!(text, "| Gateway, {store} | {} | |", integer(size))?;
    }
    Ok(Report::new("storage", text))
}

/// Returns the bytes by which the store grows for each of `requests`.
async fn measure_growth(target: &Target, requests: u64) -> Result<f64> {
    let send = |count| Load::execute(Keys::fresh(), count).send(target.server.address, CLIENTS);
    // Warm the store up first. It allocates some space only once, which must not count as the size of records.
    send(200).await?;
    let before = target.database.size()?;
    send(requests).await?;
    Ok((target.database.size()? - before) / requests as f64)
}

/// Returns the bytes of a record and the WAL of a request, once new records replace the oldest ones.
async fn measure(target: &Target, table: &str, requests: u64) -> Result<[String; 2]> {
    let server = target.database.postgres()?;
    // Turn autovacuum off, or the speed of the machine would decide how many vacuums a cycle has.
    server.execute(POSTGRES_DATABASE, &format!("ALTER TABLE {table} SET (autovacuum_enabled = off)")).await?;
    // Fill the table with requests. A bulk copy would leave a gap in every page, and each record that went into such a
    // gap would write a whole page to the WAL, both when it is inserted and when it is deleted.
    for _ in 0..CYCLES_TO_FILL {
        run_cycle(target, table, requests, 0).await?;
    }
    for _ in 0..SETTLING_CYCLES {
        run_cycle(target, table, requests, requests).await?;
    }
    let mut log = 0.0;
    for _ in 0..MEASURED_CYCLES {
        log += run_cycle(target, table, requests, requests).await? / MEASURED_CYCLES as f64;
    }
    let size = format!("SELECT pg_total_relation_size('{table}') / count(*) FROM {table}");
    Ok([server.number(POSTGRES_DATABASE, &size).await? as f64, log].map(integer))
}

/// Sends `requests` and deletes the `deletions` oldest records after each checkpoint, and finally vacuums the table.
/// Returns the WAL bytes per request.
async fn run_cycle(target: &Target, table: &str, requests: u64, deletions: u64) -> Result<f64> {
    let server = target.database.postgres()?;
    let log_position = || server.number(POSTGRES_DATABASE, "SELECT (pg_current_wal_insert_lsn() - '0/0')::int8");
    let sweep = format!(
        "DELETE FROM {table} WHERE ctid = ANY (ARRAY(\
             SELECT ctid FROM {table} WHERE expires_at IS NOT NULL ORDER BY expires_at LIMIT {deletions}))"
    );
    let before = log_position().await?;
    for _ in 0..CHECKPOINTS_PER_CYCLE {
        server.execute(POSTGRES_DATABASE, "CHECKPOINT").await?;
        Load::execute(Keys::fresh(), requests).send(target.server.address, CLIENTS).await?;
        server.execute(POSTGRES_DATABASE, &sweep).await?;
    }
    server.execute(POSTGRES_DATABASE, &format!("VACUUM ANALYZE {table}")).await?;
    let log = (log_position().await? - before) as f64 / (CHECKPOINTS_PER_CYCLE * requests) as f64;
    eprintln!("{table}: {} WAL bytes per request in this cycle", integer(log));
    Ok(log)
}
