//! Measures claims, replays and sweeps on PostgreSQL as the table grows in steps of 10x.
//!
//! Sending millions of requests would take too long, so the table is grown with filler records inserted
//! by SQL. At each size, the benchmark sends first executions and replays through the gateway, and then
//! times `oncekey sweep` as it deletes expired records. The results call a whole first execution a
//! "claim".
//!
//! A final churn phase alternates executions and sweeps, then reports table statistics that show
//! whether dead rows accumulate.

use std::fmt::Write as _;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use oncekey_testkit::{PostgresServer, Release};
use serde_json::{Value, json};
use tokio::task::spawn_blocking;
use tokio::time::Instant;

use crate::Result;
use crate::load::{CACHE_EXPIRY, Clients, Keys, SEND_ALL_TIMEOUT, send_all};
use crate::postgres::{DbClient, SETTINGS};
use crate::report::{Report, cpus};
use crate::server::Server;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Config {
    /// The first table size, in records.
    from: u64,
    up_to: u64,
    /// How long claims are measured at each size.
    duration: Duration,
    /// How many recorded keys are replayed once each, and how many expired records are swept.
    sample_size: u64,
    /// How long the churn phase lasts.
    churn: Duration,
}

impl Config {
    pub(crate) const fn up_to(self, up_to: u64) -> Self {
        Self { up_to, ..self }
    }
}

/// The configuration for real measurements.
pub(crate) const FULL: Config = Config {
    from: 10_000,
    up_to: 10_000_000,
    duration: Duration::from_secs(10),
    sample_size: 5000,
    churn: Duration::from_secs(30),
};

/// The configuration for a smoke test.
pub(crate) const QUICK: Config = Config {
    from: 1000,
    up_to: 10_000,
    duration: Duration::from_secs(1),
    sample_size: 200,
    churn: Duration::from_secs(2),
};

const CLIENTS: usize = 32;

/// Inserts `$1` realistic completed records with random IDs.
const FILL: &str = "INSERT INTO idempotency_keys (id, namespace, scope_source, account_id, idempotency_key, token, owner, claim_no, \
     request_hash, recipe, route, method, path, run_micros, ttl_micros, unknown_ttl_micros, created_at, started_at, deadline, \
     attempts, status, completed_at, expires_at, response_status, response_headers, response_body) \
 SELECT gen_random_uuid(), 'default', 'header:X-Account-Id', 'filler', 'filler-' || claim_no, \
     uuid_send(gen_random_uuid()), decode(repeat('07', 16), 'hex'), claim_no, sha256(claim_no::text::bytea), 'v2', '*', 'POST', \
     '/orders', 630000000, 172800000000, 2592000000000, at, at, at + interval '630 s', 1, 'completed', at, \
     at + interval '48 h', 201, convert_to(E'1 201 stored\ncontent-type:application/json\n\n', 'UTF8'), \
     convert_to(repeat('x', 192), 'UTF8') \
 FROM (SELECT nextval('idempotency_claims') AS claim_no, clock_timestamp() AS at FROM generate_series(1, $1::bigint)) AS s";

/// The results for one table size. The write-ahead log (WAL), table and index sizes are in bytes.
struct SizeResult {
    records: u64,
    claim: Cost,
    replay: Cost,
    sweep: Cost,
    wal_per_claim: f64,
    table_per_record: f64,
    indexes_per_record: f64,
}

/// The cost of one request or one swept record, in microseconds.
#[derive(Clone, Copy)]
struct Cost {
    /// CPU time of the gateway and PostgreSQL. For a sweep, of PostgreSQL only.
    cpu: f64,
    /// Median latency. For a sweep, the elapsed time divided by the number of records.
    p50: f64,
}

struct Harness<'a> {
    program: &'a Path,
    server: PostgresServer,
    url: String,
    db: DbClient,
    /// For filling the table on two connections at once.
    second_db: DbClient,
    gateway: Server,
    _upstream: Server,
}

/// Runs the benchmark against a build of the gateway.
pub(crate) async fn run(program: &Path, config: &Config) -> Result<Report> {
    let harness = Harness::start(program).await?;
    // Create the records that are replayed at every table size.
    send_all(harness.gateway.address, Keys::cold_once(config.sample_size)).await?;
    let mut sizes = Vec::new();
    let mut records = config.from;
    while records <= config.up_to {
        eprintln!("{records} records");
        harness.fill(records).await?;
        sizes.push(harness.measure(records, config).await?);
        records *= 10;
    }
    let churn = harness.churn(config).await?;
    Ok(report(&sizes, &churn))
}

impl<'a> Harness<'a> {
    async fn start(program: &'a Path) -> Result<Self> {
        let settings = format!("{SETTINGS}shared_buffers = 1GB\nmax_wal_size = 8GB\n");
        let server = PostgresServer::start_with(Release::V15, &settings, &[])?;
        let url = server.url(&server.database().await?);
        let upstream = Server::upstream().await?;
        let gateway = Server::gateway(program, upstream.address, &url, &[]).await?;
        let db = DbClient::connect(&url).await?;
        let second_db = DbClient::connect(&url).await?;
        Ok(Self { program, server, url, db, second_db, gateway, _upstream: upstream })
    }

    /// Grows the table to `records` rows, in batches to keep transactions short.
    async fn fill(&self, records: u64) -> Result {
        let mut missing = i64::try_from(records)? - self.db.query_i64("SELECT count(*) FROM idempotency_keys").await?;
        while missing > 0 {
            let step = missing.min(200_000);
            let halves = [step / 2, step - step / 2];
            let (one, other) = ([&halves[0] as _], [&halves[1] as _]);
            tokio::try_join!(self.db.client.execute(FILL, &one), self.second_db.client.execute(FILL, &other))?;
            missing -= step;
        }
        // Vacuum and checkpoint now so that neither runs during the measurement.
        self.db.client.batch_execute("VACUUM ANALYZE idempotency_keys").await?;
        Ok(self.db.client.batch_execute("CHECKPOINT").await?)
    }

    fn cpu(&self) -> Result<Duration> {
        Ok(self.gateway.process.cpu_time()? + self.server.cpu_time()?)
    }

    async fn measure(&self, records: u64, config: &Config) -> Result<SizeResult> {
        let sizes = "SELECT pg_table_size('idempotency_keys'), pg_indexes_size('idempotency_keys'), count(*) FROM idempotency_keys";
        let row = self.db.client.query_one(sizes, &[]).await?;
        let row_count = u64::try_from(row.try_get::<_, i64>(2)?)?;
        let (table_per_record, indexes_per_record) = (per(row.try_get(0)?, row_count), per(row.try_get(1)?, row_count));
        let wal = "SELECT (pg_current_wal_insert_lsn() - '0/0')::bigint";
        let before = self.db.query_i64(wal).await?;
        let (claim, requests) = self.drive(Keys::fresh(format!("size-{records}")), false, config.duration).await?;
        let wal_per_claim = per(self.db.query_i64(wal).await? - before, requests);
        // Let the replay cache expire, so that the replays read the table.
        tokio::time::sleep(CACHE_EXPIRY).await;
        let (replay, _) = self.drive(Keys::cold_once(config.sample_size), true, SEND_ALL_TIMEOUT).await?;
        let sweep = self.sweep(config).await?;
        Ok(SizeResult { records, claim, replay, sweep, wal_per_claim, table_per_record, indexes_per_record })
    }

    /// Sends requests, and returns the cost of each and their number.
    async fn drive(&self, keys: Keys, replayed: bool, duration: Duration) -> Result<(Cost, u64)> {
        let mut clients = Clients::connect(self.gateway.address, CLIENTS, replayed).await?;
        let before = self.cpu()?;
        let measured = clients.drive(&Arc::new(keys), duration).await?;
        let cpu = self.cpu()?.saturating_sub(before);
        let p50 = per(i64::try_from(measured.latency.value_at_quantile(0.5))?, 1);
        Ok((Cost { cpu: per(i64::try_from(cpu.as_micros())?, measured.requests), p50 }, measured.requests))
    }

    /// Expires and sweeps the newest filler records. Returns the cost per record.
    async fn sweep(&self, config: &Config) -> Result<Cost> {
        let expire = "UPDATE idempotency_keys SET expires_at = now() WHERE claim_no IN \
                      (SELECT claim_no FROM idempotency_keys WHERE account_id = 'filler' ORDER BY claim_no DESC LIMIT $1)";
        let expired = self.db.client.execute(expire, &[&i64::try_from(config.sample_size)?]).await?;
        let mut command = Command::new(self.program);
        command.args(["sweep", "--store", &self.url]);
        let before = self.server.cpu_time()?;
        let started = Instant::now();
        let output = spawn_blocking(move || command.output()).await??;
        if !output.status.success() {
            return Err(format!("sweep: {}", String::from_utf8_lossy(&output.stderr)).into());
        }
        let elapsed = started.elapsed();
        let cpu = self.server.cpu_time()?.saturating_sub(before);
        let per_record =
            |time: Duration| Ok::<_, std::num::TryFromIntError>(per(i64::try_from(time.as_micros())?, expired));
        Ok(Cost { cpu: per_record(cpu)?, p50: per_record(elapsed)? })
    }

    /// Alternates first executions and sweeps, then returns table statistics.
    async fn churn(&self, config: &Config) -> Result<Value> {
        self.db
            .client
            .batch_execute("SELECT pg_stat_reset_single_table_counters('idempotency_keys'::regclass)")
            .await?;
        let started = Instant::now();
        let mut round = 0;
        while started.elapsed() < config.churn {
            self.drive(Keys::fresh(format!("churn-{round}")), false, config.churn / 8).await?;
            self.sweep(config).await?;
            round += 1;
        }
        // PostgreSQL's statistics lag by up to ten seconds, so reading them now would miss the last
        // writes.
        tokio::time::sleep(Duration::from_secs(11)).await;
        // `hot` counts heap-only tuple updates, which add no index entries.
        let stat = "SELECT n_tup_ins, n_tup_upd, n_tup_hot_upd, n_tup_del, n_live_tup, n_dead_tup, autovacuum_count, \
                    pg_table_size(relid), pg_indexes_size(relid) FROM pg_stat_user_tables WHERE relname = 'idempotency_keys'";
        let row = self.db.client.query_one(stat, &[]).await?;
        let number = |column: usize| row.try_get::<_, i64>(column);
        Ok(json!({
            "inserted": number(0)?, "updated": number(1)?, "hot": number(2)?, "deleted": number(3)?, "live": number(4)?,
            "dead": number(5)?, "autovacuums": number(6)?, "table_bytes": number(7)?, "index_bytes": number(8)?,
        }))
    }
}

fn report(sizes: &[SizeResult], churn: &Value) -> Report {
    let mut text = format!(
        "PostgreSQL 15, fsync on, shared_buffers 1 GB, {CLIENTS} clients, {} shared CPUs. CPU time is \
         per request (gateway and server) or per swept record (server only). WAL covers a claim and its \
         outcome, including full-page images after a checkpoint.\n\n",
        cpus(),
    );
    text.push_str(
        "| records | claim CPU µs | claim p50 ms | replay CPU µs | replay p50 ms | sweep CPU µs/record | \
         sweep elapsed µs/record | WAL bytes/claim | table bytes/record | index bytes/record |\n",
    );
    text.push_str("|---:|---:|---:|---:|---:|---:|---:|---:|---:|---:|\n");
    for size in sizes {
        let SizeResult { records, claim, replay, sweep, wal_per_claim, table_per_record, indexes_per_record } = size;
        let _ = writeln!(
            text,
            "| {records} | {:.0} | {:.2} | {:.0} | {:.2} | {:.0} | {:.0} | {wal_per_claim:.0} | {table_per_record:.0} | \
             {indexes_per_record:.0} |",
            claim.cpu,
            claim.p50 / 1e3,
            replay.cpu,
            replay.p50 / 1e3,
            sweep.cpu,
            sweep.p50,
        );
    }
    let _ = writeln!(text, "\nChurn: `{churn}`");
    let results: Vec<_> = sizes
        .iter()
        .map(|size| {
            json!({ "records": size.records, "claim_cpu_us": size.claim.cpu, "claim_p50_us": size.claim.p50,
                "replay_cpu_us": size.replay.cpu, "replay_p50_us": size.replay.p50, "sweep_cpu_us": size.sweep.cpu,
                "sweep_us": size.sweep.p50, "wal_bytes_per_claim": size.wal_per_claim,
                "table_bytes_per_record": size.table_per_record, "index_bytes_per_record": size.indexes_per_record })
        })
        .collect();
    Report::new("growth", json!({ "results": results, "churn": churn }), &text)
}

#[expect(clippy::cast_precision_loss, reason = "counts are far below 2^52")]
fn per(total: i64, count: u64) -> f64 {
    total as f64 / count as f64
}
