//! Measures the size of a record in each store, and PostgreSQL's WAL. In a table of a million records, most requests
//! write a whole index page to the WAL.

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

/// A cycle replaces a tenth of the table, which is the share of dead rows at which oncekey's table is vacuumed.
const CHECKPOINTS_PER_CYCLE: u64 = 10;

/// A table of records, and the changes that make a copy of a row the record of another key.
type Table = (&'static str, &'static str);

const HANDWRITTEN_TABLE: Table = ("handwritten_keys", "key = gen_random_uuid()");
const ONCEKEY_TABLE: Table = (
    "oncekey.idempotency_keys",
    "id = gen_random_uuid(), idempotency_key = gen_random_uuid(), claim_no = nextval('oncekey.idempotency_claims')",
);

pub(crate) async fn run(gateway: &Path, quick: bool) -> Result<Report> {
    let (records, requests) = if quick { (2000, 20) } else { (1_000_000, 10_000) };
    let cycle = CHECKPOINTS_PER_CYCLE * requests;
    let mut text = format!(
        "PostgreSQL's table starts with {} copies of real records. After each {} requests, as many old records are \
         deleted and a checkpoint runs. After each {cycle}, the table is vacuumed. The WAL is that of the second such \
         cycle, and includes the deletions, the vacuum and the row that each handler inserts. SQLite and Redis \
         receive {cycle} requests.\n\n\
         | Protection | Bytes per record | WAL bytes per request |\n|---|---:|---:|\n",
        integer(records as f64),
        integer(requests as f64),
        cycle = integer(cycle as f64),
    );
    let package = python::build_package()?;
    for protection in HANDWRITTEN_AND_ONCEKEY {
        let table = if protection.compared_with.is_some() { ONCEKEY_TABLE } else { HANDWRITTEN_TABLE };
        let [size, log] = measure(&ASYNCPG.start(protection.keys, &package).await?, table, records, requests).await?;
        writeln!(text, "| {} | {size} | {log} |", protection.name)?;
    }
    let upstream = Server::upstream().await?;
    let start_gateway = async |store| -> Result<Target> {
        let database = Database::start(store)?;
        Ok(Target::new(Server::gateway(gateway, upstream.address, &database.url()).await?, database))
    };
    let [size, log] = measure(&start_gateway(Store::Postgres).await?, ONCEKEY_TABLE, records, requests).await?;
    writeln!(text, "| Gateway, PostgreSQL | {size} | {log} |")?;
    for store in [Store::Sqlite, Store::Redis] {
        let size = measure_growth(&start_gateway(store).await?, cycle).await?;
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

/// Returns the bytes of a record and the WAL of a request, once the table has reached its steady state.
async fn measure(target: &Target, (table, changes): Table, records: u64, requests: u64) -> Result<[String; 2]> {
    const SAMPLES: u64 = 100;
    let server = target.database.postgres()?;
    Load::execute(Keys::fresh(), 2 * SAMPLES).send(target.server.address, CLIENTS).await?;
    // Turn autovacuum off, or the speed of the machine would decide how many vacuums a cycle has.
    let fill = format!(
        "ALTER TABLE {table} SET (autovacuum_enabled = off); \
         CREATE TEMPORARY TABLE copies AS SELECT samples.* FROM generate_series(1, {records} / {SAMPLES}), \
             (SELECT * FROM {table} WHERE expires_at IS NOT NULL LIMIT {SAMPLES}) AS samples; \
         UPDATE copies SET {changes}, expires_at = clock_timestamp() + '47 hours'; INSERT INTO {table} TABLE copies"
    );
    for statement in [&fill, &format!("VACUUM ANALYZE {table}")] {
        server.execute(POSTGRES_DATABASE, statement).await?;
    }
    // Do not count the first cycle. The copy leaves a gap in every page, which traffic fills only once, and each
    // record that goes into such a gap writes a whole page to the WAL.
    run_cycle(target, table, requests).await?;
    let log = run_cycle(target, table, requests).await?;
    let size = format!("SELECT pg_total_relation_size('{table}') / count(*) FROM {table}");
    Ok([server.number(POSTGRES_DATABASE, &size).await? as f64, log].map(integer))
}

/// Replaces the oldest records with new ones, `requests` at a time, and then vacuums the table. Returns the WAL bytes
/// per request.
async fn run_cycle(target: &Target, table: &str, requests: u64) -> Result<f64> {
    let server = target.database.postgres()?;
    let log_position = || server.number(POSTGRES_DATABASE, "SELECT (pg_current_wal_insert_lsn() - '0/0')::int8");
    let sweep = format!(
        "DELETE FROM {table} WHERE ctid = ANY (ARRAY(\
             SELECT ctid FROM {table} WHERE expires_at IS NOT NULL ORDER BY expires_at LIMIT {requests}))"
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
