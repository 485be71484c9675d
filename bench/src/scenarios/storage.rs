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

/// A table of records, and the changes that make a copy of a row the record of another key.
type Table = (&'static str, &'static str);

const HANDWRITTEN_TABLE: Table = ("handwritten_keys", "key = gen_random_uuid()");
const ONCEKEY_TABLE: Table = (
    "oncekey.idempotency_keys",
    "id = gen_random_uuid(), idempotency_key = gen_random_uuid(), claim_no = nextval('oncekey.idempotency_claims')",
);

pub(crate) async fn run(gateway: &Path, quick: bool) -> Result<Report> {
    let (records, requests) = if quick { (2000, 200) } else { (1_000_000, 10_000) };
    let mut text = format!(
        "PostgreSQL's table starts with {} copies of real records. Its WAL is measured over the first {} requests \
         after a checkpoint, and includes the row that each handler inserts. SQLite and Redis receive {} requests.\n\n\
         | Protection | Bytes per record | WAL bytes per request |\n|---|---:|---:|\n",
        integer(records as f64),
        integer(requests as f64),
        integer((records / 10) as f64),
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
        let size = measure_growth(&start_gateway(store).await?, records / 10).await?;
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

async fn measure(target: &Target, (table, changes): Table, records: u64, requests: u64) -> Result<[String; 2]> {
    const SAMPLES: u64 = 100;
    let server = target.database.postgres()?;
    let send = |count| Load::execute(Keys::fresh(), count).send(target.server.address, CLIENTS);
    send(2 * SAMPLES).await?;
    let fill = format!(
        "CREATE TEMPORARY TABLE copies AS SELECT samples.* FROM generate_series(1, {records} / {SAMPLES}), \
             (SELECT * FROM {table} WHERE expires_at IS NOT NULL LIMIT {SAMPLES}) AS samples; \
         UPDATE copies SET {changes}, expires_at = clock_timestamp() + '47 hours'; INSERT INTO {table} TABLE copies"
    );
    for statement in [&fill, &format!("VACUUM ANALYZE {table}"), "CHECKPOINT"] {
        server.execute(POSTGRES_DATABASE, statement).await?;
    }
    let log_position = || server.number(POSTGRES_DATABASE, "SELECT (pg_current_wal_insert_lsn() - '0/0')::int8");
    let before = log_position().await?;
    send(requests).await?;
    let log = (log_position().await? - before) as f64 / requests as f64;
    let size = format!("SELECT pg_total_relation_size('{table}') / count(*) FROM {table}");
    Ok([server.number(POSTGRES_DATABASE, &size).await? as f64, log].map(integer))
}
