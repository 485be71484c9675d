//! Compares the Rust library with handwritten tables on two drivers, for new keys and for replays.

use std::fmt::Write as _;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use oncekey_testkit::PostgresServer;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_postgres::NoTls;

use crate::compare::{Comparison, Config, Workload};
use crate::database::{Database, POSTGRES_DATABASE, Store};
use crate::format::{bytes, integer};
use crate::load::{Keys, Load};
use crate::protection::{DRIVERS, Protection, UNPREPARED};
use crate::report::Report;
use crate::target::Target;
use crate::{Result, axum, callgrind, link};

const CLIENTS: usize = 64;

/// How many different keys are replayed.
const REPLAYED_KEYS: u64 = 1000;

/// With the relay's own latency, this gives a round trip of about 1 ms.
const LINK_DELAY: Duration = Duration::from_micros(800);

/// Enough requests for PostgreSQL to cache the plan of every statement.
const WARM_UP: u64 = 50;

/// Measures throughput and memory, over loopback and over a slower link.
pub(crate) async fn throughput(config: Config) -> Result<Report> {
    let (program, config) = (axum::build()?, Config { clients: CLIENTS, ..config });
    let mut text = format!("{} Shares are relative to the same driver's handwritten table.\n", config.method());
    for delay in [None, Some(LINK_DELAY)] {
        text += &compare(&program, config, delay).await?;
    }
    Ok(Report::new("drivers", text))
}

async fn compare(program: &Path, config: Config, delay: Option<Duration>) -> Result<String> {
    let replayed = Keys::repeating(REPLAYED_KEYS);
    let (mut targets, mut round_trips) = (Vec::new(), Vec::new());
    for Protection { keys, .. } in DRIVERS {
        let database = Database::start(Store::Postgres)?;
        let direct = database.postgres()?.address();
        let address = delay.map_or(Ok(direct), |delay| link::start(direct, delay))?;
        round_trips.extend(time_round_trips(address).await?);
        let target = axum::start_with(program, keys, database, address, axum::POOL_SIZE).await?;
        Load::execute(replayed, REPLAYED_KEYS).send(target.server.address, CLIENTS).await?;
        targets.push((keys, target));
    }
    let measure = async |workload| {
        let trial =
            async |config: Config, target: &Target| config.measure(&target.server, &target.database, workload).await;
        Comparison::run(config, &targets, trial).await
    };
    let new_keys = measure(Workload::FullLoad).await?;
    let replays = measure(Workload::Replays(replayed)).await?;

    round_trips.sort();
    let mut text = format!(
        "\n{}, with a round trip of {:.2} ms when idle:\n\n\
         | Protection | New keys/s | Share | Replays/s | Share | Peak memory |\n|---|---:|---:|---:|---:|---:|\n",
        if delay.is_some() { "Through a relay" } else { "Over loopback" },
        round_trips[round_trips.len() / 2].as_secs_f64() * 1e3,
    );
    for (Protection { name, keys, compared_with }, (_, target)) in DRIVERS.into_iter().zip(&targets) {
        let operations = REPLAYED_KEYS + new_keys.get(keys).median().requests;
        axum::check_orders(target, operations).await.map_err(|error| format!("{keys}: {error}"))?;
        write!(text, "| {name} |")?;
        for comparison in [&new_keys, &replays] {
            let series = comparison.get(keys);
            let share = compared_with.map(|other| series.throughput_ratios(comparison.get(other)).to_string());
            write!(text, " {} | {} |", integer(series.median().per_second), share.unwrap_or_default())?;
        }
        writeln!(text, " {} |", bytes(target.server.process.memory()?.peak as f64))?;
    }
    Ok(text)
}

/// Returns the durations of a hundred empty queries.
async fn time_round_trips(address: SocketAddr) -> Result<Vec<Duration>> {
    let url = PostgresServer::url_at(address, POSTGRES_DATABASE);
    let (client, connection) = tokio_postgres::connect(&url, NoTls).await?;
    let _task = JoinSet::from_iter([connection]);
    let mut durations = Vec::new();
    for _ in 0..100 {
        let started = Instant::now();
        client.batch_execute("").await?;
        durations.push(started.elapsed());
    }
    Ok(durations)
}

/// Counts PostgreSQL's instructions for a whole request, on a warm connection.
pub(crate) async fn instructions(quick: bool) -> Result<Report> {
    let program = axum::build()?;
    let counted = if quick { 20 } else { 300 };
    let mut text = "PostgreSQL's instructions on a warm connection, in thousands, including the handler's insert.\n\n\
        | Protection | New key | Replay |\n|---|---:|---:|\n"
        .to_owned();
    for Protection { name, keys, .. } in DRIVERS.into_iter().chain([UNPREPARED]) {
        // Subtract a run that only warms up, to leave out the cost of starting.
        let start = count(&program, keys, 0, 0).await?;
        let totals = [count(&program, keys, counted, 0).await?, count(&program, keys, 0, counted).await?];
        let [new_key, replay] = totals.map(|total| integer((total - start) / counted as f64 / 1e3));
        writeln!(text, "| {name} | {new_key} | {replay} |")?;
    }
    Ok(Report::new("driver-instructions", text))
}

/// Returns the instructions of a server that handles the warm-up and these requests, on one connection.
async fn count(program: &Path, keys: &str, new_keys: u64, replays: u64) -> Result<f64> {
    let (database, profiles) = callgrind::start_postgres()?;
    let address = database.postgres()?.address();
    let target = axum::start_with(program, keys, database, address, 1).await?;
    let replayed = Keys::repeating(WARM_UP);
    for load in [
        Load::execute(replayed, WARM_UP),
        Load::replay(replayed, WARM_UP + replays),
        Load::execute(Keys::fresh(), new_keys),
    ] {
        load.send(target.server.address, 1).await?;
    }
    let profiles = callgrind::stop_postgres(&target.database, &profiles)?;
    Ok(profiles.iter().map(|profile| profile.instructions().unwrap_or(0) as f64).sum())
}
