//! Measures first executions, replays and sweeps on PostgreSQL as the database grows tenfold per step.
//!
//! All records are created through the gateway, so this scenario does not depend on the table layout.

use std::fmt::Write as _;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use oncekey_testkit::{PostgresServer, Release};
use tokio::time::sleep;

use super::sizing;
use crate::Result;
use crate::database::{Database, POSTGRES_DATABASE, POSTGRES_SETTINGS};
use crate::format::integer;
use crate::load::{CACHE_EXPIRY, Keys, Load};
use crate::report::Report;
use crate::server::Server;
use crate::target::Target;
use crate::upstream::Payload;

const CLIENTS: usize = 32;
/// More clients fill the database faster.
const FILL_CLIENTS: usize = 256;

/// Measures at `sample_size` records and at each tenfold size up to `max_records`. Each measurement
/// covers `sample_size` requests or swept records.
pub(crate) async fn run(program: &Path, sample_size: u64, max_records: u64) -> Result<Report> {
    let settings = format!("{POSTGRES_SETTINGS}shared_buffers = 1GB\nmax_wal_size = 8GB\n");
    let database = Database::Postgres(PostgresServer::start_with(Release::V15, &settings, &[])?);
    let upstream = Server::upstream(Payload::Order).await?;
    // Only `oncekey sweep` may delete records. The second gateway creates records that expire at once.
    let no_sweeps = ("ONCEKEY_SWEEP_INTERVAL", "1d");
    let server = Server::gateway(program, upstream.address, &database.url(), &[no_sweeps]).await?;
    let expiring =
        Server::gateway(program, upstream.address, &database.url(), &[no_sweeps, ("ONCEKEY_TTL", "1s")]).await?;
    let target = Target { server, database };
    let empty = target.database.usage().await?;

    let mut text = format!(
        "{CLIENTS} clients, {} requests per measurement.\n\n\
         | Records | Bytes per record | First execution CPU µs | WAL bytes | Replay CPU µs | Sweep CPU µs |\n\
         |---:|---:|---:|---:|---:|---:|\n",
        integer(sample_size as f64),
    );
    let mut wal_table = String::new();
    Load::execute(Keys::COLD, sample_size).send(target.server.address, FILL_CLIENTS).await?;
    let mut stored = sample_size;
    let sizes = std::iter::successors(Some(sample_size), |records| Some(records * 10));
    for records in sizes.take_while(|&records| records <= max_records.max(sample_size)) {
        eprintln!("{records} records");
        Load::execute(Keys::fresh(), records - stored).send(target.server.address, FILL_CLIENTS).await?;
        vacuum_and_checkpoint(&target.database).await?;

        let before = target.database.usage().await?;
        let execution_cpu = cpu_per_request(&target, Load::execute(Keys::fresh(), sample_size)).await?;
        let wal = target.database.usage().await?.per_request(before, sample_size).log;
        stored = records + sample_size;

        Load::execute(Keys::fresh(), sample_size).send(expiring.address, FILL_CLIENTS).await?;
        // Both these records and the entries of the replay cache expire during this wait.
        sleep(CACHE_EXPIRY).await;
        let sweep_cpu = sweep(program, &target.database, sample_size)?.as_secs_f64() * 1e6 / sample_size as f64;
        let replay_cpu = cpu_per_request(&target, Load::replay(Keys::COLD, sample_size)).await?;

        let size = before.per_request(empty, records).size;
        let cells = [records as f64, size, execution_cpu, wal, replay_cpu, sweep_cpu].map(integer);
        let _ = writeln!(text, "| {} |", cells.join(" | "));
        wal_table = sizing::wal_table(records, wal);
    }
    Ok(Report::new("growth", text).section("sizing-wal", wal_table))
}

/// Runs a vacuum and a checkpoint now, so that neither runs during a measurement.
async fn vacuum_and_checkpoint(database: &Database) -> Result {
    if let Database::Postgres(server) = database {
        server.execute(POSTGRES_DATABASE, "VACUUM ANALYZE").await?;
        server.execute(POSTGRES_DATABASE, "CHECKPOINT").await?;
    }
    Ok(())
}

/// Returns the CPU time of the gateway and PostgreSQL, in microseconds.
async fn cpu_per_request(target: &Target, load: Load) -> Result<f64> {
    let cpu_time = || -> Result<_> { Ok(target.server.process.cpu_time()? + target.database.cpu_time()?) };
    let before = cpu_time()?;
    let measured = load.send(target.server.address, CLIENTS).await?;
    Ok(measured.micros_per_request(cpu_time()?.saturating_sub(before)))
}

/// Runs `oncekey sweep` and returns the CPU time of PostgreSQL.
fn sweep(program: &Path, database: &Database, expected_records: u64) -> Result<Duration> {
    let before = database.cpu_time()?;
    let output = Command::new(program).args(["sweep", "--json", "--store", &database.url()]).output()?;
    let stats: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
    if stats["deleted"] != expected_records {
        let stderr = String::from_utf8_lossy(&output.stderr);
        return Err(format!("expected the sweep to delete {expected_records} records: {stats} {stderr}").into());
    }
    Ok(database.cpu_time()?.saturating_sub(before))
}
